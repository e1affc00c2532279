"""Compares the final values of one counter, set or list with the updates of its key.

A call is *due* if it was acknowledged before the final read started. It is *open* if it is not due,
but may have taken effect before that read finished. Each mask has an entry for each call of the key.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import filterfalse
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.words import as_int
from tracekit.checks.consistency.convergence.final_reads import SET_CALLS
from tracekit.checks.consistency.convergence.printed_values import (
    Value,
    is_collection,
    parse_result,
    show,
)
from tracekit.checks.consistency.convergence.states.differences import name_some
from tracekit.checks.consistency.history import either
from tracekit.checks.consistency.tally import OUT_OF_RANGE
from tracekit.execution import Budget
from tracekit.history.models import Values
from tracekit.history.models.objects import COUNTING

DECREMENTS = [name for name, f in COUNTING.items() if f == "decrement"]
INSERTIONS = (*SET_CALLS, "append", "insert")
MAX_SHOWN = 3
"""The most elements or updates that a finding shows."""
MAX_SUMS = 100_000
"""Beyond this many possible sums, any number between the smallest and the largest is accepted."""
STEPS_PER_ELEMENT = 10
NONE_ACKNOWLEDGED = "no update was acknowledged, so none could have been lost"
Place = Callable[[], tuple[Bool, Bool]]
"""Returns which calls are due, and which are open."""


class Calls(NamedTuple):
    """A key's updates that did not fail, and its reads that succeeded.

    name: the number that each call's name has in `names`.
    code: that of an update's argument, or of a read's result, among the `values`.
    model: the set or counter that covers all keys, if any. Values are then JSON, and otherwise they
        are as programs print them.
    """

    operation: Int64
    name: Int64
    code: Int64
    names: Mapping[str, int]
    values: Values
    model: str | None

    def parse(self, code: int, *, is_result: bool = False) -> Value:
        """Returns an argument, or the result of a read."""
        if is_result and self.model == "set":
            return tuple(self.values.members(code))
        return self.values.text(code) if self.model else parse_result(self.values.text(code))

    def are(self, *names: str) -> Bool:
        """Returns which calls have one of some names."""
        return isin(self.name, [self.names[name] for name in names if name in self.names])

    def find(self, *names: str) -> Iterator[tuple[int, int]]:
        """Yields the position and the code of each call with one of some names."""
        [positions] = self.are(*names).nonzero()
        return zip(positions.tolist(), self.code[positions].tolist(), strict=True)


class Loss(NamedTuple):
    """What is wrong with a final value, and the positions of the calls that show it."""

    anomaly: str
    clause: str
    shown: Sequence[int]
    facts: dict[str, Any]


class Sum:
    """A counter. `fits` says whether all its updates add a number."""

    def __init__(self, calls: Calls, start: int, budget: Budget) -> None:
        self.start = start
        self.budget = budget
        self.is_update = ~calls.are("read")
        codes = calls.code[self.is_update].tolist()
        texts = {code: show(calls.parse(code)) for code in set(codes)}
        amounts = {code: 1 if text == "nil" else as_int(text) for code, text in texts.items()}
        self.fits = None not in amounts.values() and bool(calls.are("read", "add", *COUNTING).all())
        most = abs(start) + len(codes) * max(map(abs, filter(None, amounts.values())), default=0)
        self.changes = np.zeros(len(calls.code), np.int64 if most < 2**63 else object)
        if self.fits:
            self.changes[self.is_update] = list(map(amounts.get, codes))
            self.changes[calls.are(*DECREMENTS)] *= -1

    def find_loss(self, value: Value, place: Place) -> Loss | None:
        """Returns the loss if no subset of the open updates explains a number, or nil."""
        number = as_int(show(value))
        is_due, is_open = place()
        total = self.start + int(self.changes @ is_due)
        due = np.flatnonzero(is_due & self.is_update)
        if number is not None:
            expected = self._describe_other_totals(number, total, self.changes[is_open])
        else:  # The counter may not exist before its first update.
            expected = str(total) if len(due) or self.start else ""
        if not expected:
            return None
        least, most = _find_range(self.start, self.changes)
        facts = {} if least <= (number or 0) <= most else {OUT_OF_RANGE: True}
        clause = f", but the acknowledged updates add up to {expected}"
        return Loss("lost-updates", clause, due[-MAX_SHOWN:].tolist(), facts)

    def _describe_other_totals(self, number: int, total: int, changes: NDArray[Any]) -> str:
        """Lists the totals that some of the changes lead to. It is empty if the number is one."""
        totals = {total}
        for amount, copies in Counter(changes[changes != 0].tolist()).items():
            # Some of the bundles of 1, 2, 4, ... copies and the rest make up any number of copies.
            bundle = 1
            while copies:
                bundle = min(bundle, copies)
                self.budget.take(STEPS_PER_ELEMENT * len(totals))
                totals |= {one + bundle * amount for one in totals}
                if len(totals) >= MAX_SUMS:
                    low, high = _find_range(total, changes)
                    return "" if low <= number <= high else f"{low} to {high}"
                copies -= bundle
                bundle *= 2
        return "" if number in totals else either(list(map(str, sorted(totals))))


def _find_range(start: int, changes: NDArray[Any]) -> tuple[int, int]:
    """Returns the smallest and the largest number that some of the changes lead to."""
    return start + changes[changes < 0].sum(), start + changes[changes > 0].sum()


class Members:
    """A set or a list. An element that anybody tried to remove need not be there.

    Attributes
    ----------
    fits: whether the calls and the final values spell their elements alike.
    absent: for each final value, the elements that it may lack, and how often it has each.
    """

    def __init__(self, calls: Calls, finals: Collection[Any], budget: Budget) -> None:
        self.calls = calls
        self.budget = budget
        inserted = [calls.parse(code) for _, code in calls.find(*INSERTIONS)]
        most = dict.fromkeys(inserted, 1) if calls.are(*SET_CALLS).any() else Counter(inserted)
        removed = {calls.parse(code) for _, code in calls.find("remove")}
        has_other_calls = not calls.are(*INSERTIONS, "remove", "read").all()
        differs = any(some and most.keys().isdisjoint(some) for some in (removed, *finals))
        self.fits = calls.model is not None or not (has_other_calls or differs)

        self.absent: dict[Value, dict[Value, int]] = {}
        for value in finals:
            budget.take(STEPS_PER_ELEMENT * len(most))
            held = Counter(value)
            differing = filterfalse(held.items().__contains__, most.items())
            short = (one for one, times in differing if held[one] < times and one not in removed)
            self.absent[value] = {one: held[one] for one in short}

    @cached_property
    def inserted(self) -> dict[Value, list[int]]:
        """The positions of each element's insertions."""
        positions = defaultdict(list)
        for at, code in self.calls.find(*INSERTIONS):
            positions[self.calls.parse(code)].append(at)
        return positions

    @cached_property
    def readers(self) -> dict[Value, Int64]:
        """For each element that some final value lacks, the reads that returned it."""
        absent = set[Value]().union(*self.absent.values())
        readers: dict[Value, list[int]] = {element: [] for element in absent}
        for read, code in self.calls.find("read"):
            result = self.calls.parse(code, is_result=True)
            for element in absent.intersection(result if is_collection(result) else ()):
                readers[element].append(read)
        return {element: np.array(reads, np.int64) for element, reads in readers.items()}

    def find_loss(self, value: Value, place: Place) -> Loss | None:
        """Returns the loss if a value lacks an element that a due call inserted or read."""
        if not self.absent[value]:
            return None
        is_due, _ = place()
        proofs = {}
        is_acknowledged = False
        for element, held in self.absent[value].items():
            reads = self.readers[element]
            self.budget.take(10 * STEPS_PER_ELEMENT + len(reads) // 10)
            due = [at for at in self.inserted[element] if is_due[at]]
            seen = reads[is_due[reads]][-1:].tolist()
            if max(len(due), len(seen)) > held:
                proofs[element] = [(due or self.inserted[element])[0], *seen]
                is_acknowledged |= bool(due)
        if not proofs:
            return None

        how = f"had been {'acknowledged' if is_acknowledged else 'read earlier'}"
        clause = f" without {len(proofs):,} elements that {how}: {name_some(proofs)}"
        if len(proofs) == 1:
            clause = f" without {name_some(proofs)}, which {how}"
        shown = [at for element in sorted(proofs, key=show)[:MAX_SHOWN] for at in proofs[element]]
        return Loss("lost-elements", clause, shown, {"elements": list(map(show, proofs))[:100]})
