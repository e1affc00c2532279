"""Compares the final values of one counter, set or list with the updates of its key.

A call is *due* if it was acknowledged before the final read started. It is *open* if it is not due,
but may have taken effect before that read finished. Each mask has an entry for each call of the key.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from functools import cached_property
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

SIGNS = {"add": 1, **{name: -1 if f == "decrement" else 1 for name, f in COUNTING.items()}}
INSERTIONS = (*SET_CALLS, "append", "insert")
MAX_SHOWN = 3
"""The most elements or updates that a finding shows."""
MAX_SUMS = 100_000
"""Beyond this many possible sums, any number between the smallest and the largest is accepted."""
STEPS_PER_ELEMENT = 10
NONE_ACKNOWLEDGED = "no update was acknowledged, so none could have been lost"


class Calls(NamedTuple):
    """A key's updates that did not fail, and its reads that succeeded.

    code: that of an update's argument, or of a read's result, among the `values`.
    model: the set or counter that covers all keys, if any. Values are then JSON, and otherwise they
        are as programs print them.
    """

    operation: Int64
    name: NDArray[np.str_]
    code: Int64
    values: Values
    model: str | None

    def parse(self, at: int) -> Value:
        """Returns the argument or the result of the call at a position."""
        code = self.code.item(at)
        if self.model == "set" and self.name[at] == "read":
            return tuple(self.values.members(code))
        return self.values.text(code) if self.model else parse_result(self.values.text(code))

    def find(self, *names: str) -> list[int]:
        """Returns the positions of the calls with some names."""
        return list(np.flatnonzero(isin(self.name, names)).tolist())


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
        self.is_update = calls.name != "read"
        updates = np.array(calls.find(*SIGNS), np.int64)
        _, first, index = np.unique(calls.code[updates], return_index=True, return_inverse=True)
        arguments = [show(calls.parse(at)) for at in updates[first].tolist()]
        amounts = [1 if text == "nil" else as_int(text) for text in arguments]
        self.fits = None not in amounts and len(updates) == self.is_update.sum()
        self.changes = np.zeros(len(calls.code), object)
        if self.fits:
            signs = [SIGNS[name] for name in calls.name[updates].tolist()]
            self.changes[updates] = np.array(amounts, object)[index] * signs

    def find_loss(self, value: Value, is_due: Bool, is_open: Bool) -> Loss | None:
        """Returns the loss if no subset of the open updates explains a number, or nil."""
        number = as_int(show(value))
        total = self.start + self.changes[is_due].sum()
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
        for amount, copies in Counter(filter(None, changes)).items():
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
    inserted: the positions of each element's insertions.
    fits: whether the calls and the final values spell their elements alike.
    absent: for each final value, the elements that it may lack, and how often it has each.
    """

    def __init__(self, calls: Calls, finals: Collection[Any], budget: Budget) -> None:
        self.calls = calls
        self.budget = budget
        self.inserted = defaultdict[Value, list[int]](list)
        for at in calls.find(*INSERTIONS):
            self.inserted[calls.parse(at)].append(at)
        removed = set(map(calls.parse, calls.find("remove")))
        has_other_calls = len(calls.find(*INSERTIONS, "remove", "read")) < len(calls.code)
        differs = any(some and self.inserted.keys().isdisjoint(some) for some in (removed, *finals))
        self.fits = calls.model is not None or not (has_other_calls or differs)

        is_set = bool(calls.find(*SET_CALLS))
        most = {one: 1 if is_set else len(some) for one, some in self.inserted.items()}
        self.absent: dict[Value, dict[Value, int]] = {}
        for value in finals:
            budget.take(STEPS_PER_ELEMENT * len(most))
            held = Counter(value)
            short = (one for one in most if held[one] < most[one] and one not in removed)
            self.absent[value] = {one: held[one] for one in short}

    @cached_property
    def readers(self) -> dict[Value, Int64]:
        """For each element that some final value lacks, the reads that returned it."""
        absent = set[Value]().union(*self.absent.values())
        readers: dict[Value, list[int]] = {element: [] for element in absent}
        for read in self.calls.find("read"):
            result = self.calls.parse(read)
            for element in absent.intersection(result if is_collection(result) else ()):
                readers[element].append(read)
        return {element: np.array(reads, np.int64) for element, reads in readers.items()}

    def find_loss(self, value: Value, is_due: Bool, is_open: Bool) -> Loss | None:
        """Returns the loss if a value lacks an element that a due call inserted or read."""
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
