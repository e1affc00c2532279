"""What objects held before the recording, if nobody declares it.

They are assumed to begin empty until a read speaks against that, by returning a value before any
write of it began::

    the value is ...                            the reading
    never written, and the same for all keys    It is inferred as the initial value.
    anything else                               Both are plausible. `weighing` compares them.

That other keys begin empty decides nothing, since an earlier run may have filled only some. A reader
that knows its store to start empty declares that in the model.

`tracekit.checks.isolation.initial` applies the same rules to transactions.
"""

from collections.abc import Sequence

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Key
from tracekit.checks.consistency.doubts import doubts_of
from tracekit.checks.consistency.subhistories import (
    Subhistories,
    first_update_times,
    infer_initial_values,
)
from tracekit.history.models import ABSENT, Choice
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess

AS_FIRST_READ = "as first read"
"""How the evidence begins of every guess that an object did not start empty."""


@immutable
class FirstReads:
    """The values that registers were seen to hold before any write of them.

    Attributes
    ----------
    values: shape (keys,): their codes, or `ABSENT` for a key that may have begun empty.
    written: shape (keys,): whether the run writes that value too, to any key.
    """

    subhistories: Subhistories
    values: Int64
    written: Bool

    def guess(self, chosen: Bool) -> Guess:
        """The guess that the chosen keys began with these values.

        Unless that is inferred, nil is its alternative.
        """
        actions = self.subhistories.actions
        keys = np.flatnonzero(chosen).tolist()
        choice = self.subhistories.history.choice_or_default
        distinct = unique(self.values[chosen])
        value = actions.values.text(int(distinct[0])) if len(distinct) == 1 else None
        doubts = self.subhistories.history.execution.derive(doubts_of)
        written = bool(self.written[chosen].any())
        if not written and doubts.began_late:
            return inferred(choice, None)

        agreed = (
            value is not None
            and self._are_read_early(chosen)
            and not _began_empty(self.subhistories, ~chosen)
        )
        if agreed and not written and not doubts.missing:
            return inferred(choice, value)

        return doubtful(
            choice,
            self.subhistories.listed(keys),
            value if len(keys) == len(chosen) else None,
            written,
        )

    def _are_read_early(self, chosen: Bool) -> bool:
        """Whether each key showed its value to a read that began before its first update ended."""
        actions = self.subhistories.actions
        key = self.subhistories.key
        early = (actions.equals == self.values[key]) & (
            actions.start <= first_update_times(self.subhistories)[key]
        )
        return bool(self.subhistories.having(early)[chosen].all())


def first_reads(subhistories: Subhistories, by_clock: bool = True) -> FirstReads:
    """Finds the reads that speak against an empty start. O(n log n).

    by_clock: whether times show that a read came before another client's write.
    """
    actions = subhistories.actions
    values = np.maximum(infer_initial_values(subhistories, by_clock), ABSENT)
    distinct, counts = np.unique(values[values != ABSENT], return_counts=True)
    usual = distinct[2 * counts > counts.sum()]
    if len(usual) and not _began_empty(subhistories, values == ABSENT):
        # Other keys may have begun the same way, though a write overlaps their first read.
        values[(values == ABSENT) & subhistories.having(actions.equals == usual[0])] = usual[0]
    written = (values != ABSENT) & isin(values, actions.effect[actions.effect != actions.equals])
    return FirstReads(subhistories, values, written)


def _began_empty(subhistories: Subhistories, keys: Bool) -> bool:
    """Whether one of the keys was found empty."""
    actions = subhistories.actions
    return bool(
        (
            ((actions.equals == ABSENT) | (actions.or_equals == ABSENT)) & keys[subhistories.key]
        ).any()
    )


def assumed_empty(choice: Choice) -> tuple[Guess, ...]:
    """The default as a guess; nothing if the initial value is declared or has no such default."""
    if choice.initial is not None or not choice.model.empty:
        return ()
    empty = choice.model.empty
    declare = choice.option(initial=empty)
    plain = f"values start as {empty}"
    return (
        Guess(Assumed.INITIAL_VALUE, f"initial value: {empty}", "assumed", declare, plain=plain),
    )


def inferred(choice: Choice, value: str | None) -> Guess:
    """The guess that all keys began with a value that the run never writes.

    None: each key began with its own.
    """
    evidence = f"{AS_FIRST_READ}; the run never writes " + ("it" if value else "them")
    chosen = f"initial value: {value}" if value else "initial values: one for each key"
    declare = choice.option(initial=value or "any")
    plain = f"values start as {value} (as first read)" if value else "keys start as first read"
    return Guess(
        Assumed.INITIAL_VALUE,
        chosen,
        evidence,
        declare,
        key=Key.FIRST_READ,
        plain=plain,
        value=value,
    )


def doubtful(choice: Choice, objects: str, value: str | None, written: bool = False) -> Guess:
    """The guess that some objects began with what was read first, though they may have begun empty.

    value: what all objects began with, if that is one value. written: whether the run writes such a
        value too.
    """
    empty = choice.model.empty
    if written:
        evidence = "the run also writes what was read"
    else:
        evidence = "nothing declares an initial value"
    model = choice.spelled(initial=empty)
    other = Alternative(
        f"the initial value is {empty}",
        evidence,
        choice.option(initial=empty),
        options={"model": model},
    )
    chosen = f"initial value of {objects}: {value or 'any value'}"
    return Guess(
        Assumed.INITIAL_VALUE,
        chosen,
        AS_FIRST_READ,
        choice.option(initial=value or "any"),
        [other],
        key=Key.FIRST_READ,
        plain=f"{objects} started as {value or 'any value'} (as first read)",
    )


def empty_or_first_read(choice: Choice, objects: str, values: Sequence[str]) -> Guess:
    """The default as a guess, if the first reads would explain a violation.

    The violation is gone if some objects began with what was read first.
    """
    value = values[0] if len(set(values)) == 1 else None
    other = Alternative(
        f"{objects} began with {value or 'those values'}",
        f"{value or 'values'} {'was' if value else 'were'} read before the run wrote "
        f"{'it' if value else 'them'}",
        choice.option(initial=value or "any"),
        reverses=(VIOLATION,),
    )
    return assumed_empty(choice)[0].with_alternatives([other])


def empty_or_occupied(choice: Choice, objects: str) -> Guess:
    """The default as a guess, if an unread initial value would explain a violation.

    The violation is gone if some objects began with a value that nobody read.
    """
    evidence = f"a call found a value in {objects} before any was written"
    declare = choice.option(initial="VALUE")
    other = Alternative(
        "that value was there from the start", evidence, declare, reverses=(VIOLATION,)
    )
    return assumed_empty(choice)[0].with_alternatives([other])
