"""What Lamport, vector and hybrid clocks have in common: events judged by what they must be later than, and one cause
told from what follows from it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, difference, order_by
from tracekit.base.immutable import immutable, immutable_value
from tracekit.checks.clock.convention import CLASSES, ENOUGH, PLAIN, SEND, Convention
from tracekit.checks.clock.timed import Timed
from tracekit.execution import Execution
from tracekit.kernels.engine import kernels
from tracekit.results import Violation
from tracekit.rules.facts import Facts
from tracekit.rules.gaps import DeclaredWhole, Gaps
from tracekit.rules.rows import RowView
from tracekit.rules.rule import Finding, together

WENT_BACK, STOOD_STILL, NOT_AFTER_SEND, MISSING_MERGE, FROM_THE_FUTURE, OWN_JUMPED, RESTARTED = range(1, 8)
UNKNOWN_PROCESS, DUPLICATE, MISSING, WRONG_COUNT, BEHIND, AHEAD = range(8, 14)
ANOMALIES = {
    WENT_BACK: ("clock-went-back", "a process's clock only grows"),
    STOOD_STILL: ("missing-increment", "each event advances its process's clock"),
    NOT_AFTER_SEND: ("receive-not-after-send", "a receive is later than its send"),
    MISSING_MERGE: ("missing-merge", "a receive knows all that its message knew"),
    FROM_THE_FUTURE: ("knowledge-from-the-future", "no event knows more than its past"),
    OWN_JUMPED: ("own-component-jumped", "an event advances its own component by one"),
    RESTARTED: ("restart-reset-clock", "a restart keeps the clock"),
    UNKNOWN_PROCESS: ("unknown-process", "no event knows more than its past"),
    DUPLICATE: ("duplicate-event", "each event has its own place (process, seq)"),
    MISSING: ("missing-event", "the places of a process that is recorded from start to end have no gap"),
    WRONG_COUNT: ("wrong-count", "c is one more than the largest c that came with the same l, and 0 with a new l"),
    BEHIND: ("behind-own-clock", "l is at least the process's own physical reading"),
    AHEAD: ("ahead-of-every-clock", "l is the process's own physical reading, or one that it heard of"),
}
"""By code its name, and the rule."""
DECLARE = "; if all were, declare it (`coverage` in tracekit.run)"
FAR = 1 << 40
"""More events than are ever missing between two others."""


@immutable
class Errors(Facts):
    """Wrong timestamps, and wrong places (seq); the same event has at most one of each.

    Attributes
    ----------
    code: which it is, of `ANOMALIES`.
    component: the vector's component that shows it; 0 where there is none.
    cause: the error that may explain it, as its number among these; -1 where there is none.
    doubtful: whether it is none if events were not recorded.
    """

    code: Int64
    component: Int64
    cause: Int64
    doubtful: Bool

    @cached_property
    def root(self) -> Bool:
        """Which are causes, and no consequences."""
        role = np.zeros(len(self), np.int8)
        loops = kernels("clocks", work=len(self))
        loops.separate(self.cause, role)
        found: Bool = role == loops.ROOT
        return found

    @cached_property
    def consequences(self) -> Int64:
        """How many others follow from each."""
        return np.bincount(self.cause[~self.root], minlength=len(self))

    def caused_by(self, cause: Int64) -> Errors:
        """The same with other causes."""
        return replace(self, cause=cause)

    def certain(self) -> Errors:
        """Without those that are doubtful, unless what follows from them is not."""
        numbers = np.arange(len(self))
        cause = np.where(self.root, numbers, self.cause)
        kept = (np.bincount(cause[~self.doubtful], minlength=len(self)) > 0)[cause]
        number = np.append(np.where(kept, np.cumsum(kept) - 1, -1), -1)
        return self[kept].caused_by(number[self.cause[kept]])

    @property
    def facts(self) -> dict[str, int]:
        """How many of each anomaly, all of them counted; and how many are consequences of others."""
        facts = {name: n for code, (name, _) in ANOMALIES.items() if (n := int((self.code == code).sum()))}
        following = int((~self.root).sum())
        return {**facts, **({"of these, consequences of others": following} if following else {})}

    def causes(self, execution: Execution) -> Int64:
        """Numbers of the causes: first those that explain many errors, then so that none depends on a later one. By
        file order where there are many."""
        numbers = np.flatnonzero(self.root)
        if len(numbers) > 10_000:
            return numbers
        rows, count = self.at[numbers], self.consequences[numbers]
        many, clock = np.where(count >= ENOUGH, -count, 0), execution.happens_before.lamport(rows)
        return numbers[order_by(many, clock, execution.program_order.index[rows])]


def errors_of(rows: Int64, code: Int64, component: Int64 | None = None) -> Errors:
    """Errors that nothing explains yet."""
    component = np.zeros(len(rows), np.int64) if component is None else component
    return Errors(rows, code, component, np.full(len(rows), -1), np.zeros(len(rows), np.bool_))


def among(rows: Int64, wanted: Int64) -> Int64:
    """Where rows stand in an ascending array of rows; -1 where they do not."""
    if not len(rows):
        return np.full(len(wanted), -1)
    at = np.minimum(np.searchsorted(rows, wanted), len(rows) - 1)
    return np.where(rows[at] == wanted, at, -1)


def systematic(errors: Errors, *ways: tuple[Bool, NDArray[Any], NDArray[Any]]) -> Errors:
    """Where at least `ENOUGH` errors that nothing explains are of one mistake, the first of them explains the others,
    and what these explain.

    ways: in which errors may be of one mistake: those concerned, and two columns in which they agree. Of several the
    one with the most errors counts.
    """
    free, best, most = errors.cause < 0, np.full(len(errors), -1), np.zeros(len(errors), np.int64)
    for number, (concerned, *columns) in enumerate(ways):
        some = np.flatnonzero(concerned & free)
        pairs = np.stack([column[some].astype(np.int64) for column in columns])
        _, key, count = np.unique(pairs, axis=1, return_inverse=True, return_counts=True)
        key, count = key.reshape(-1), count[key.reshape(-1)]
        larger = count > most[some]
        best[some[larger]], most[some[larger]] = (key * len(ways) + number)[larger], count[larger]
    some = np.flatnonzero(most >= ENOUGH)
    _, first, which, count = np.unique(best[some], return_index=True, return_inverse=True, return_counts=True)
    leader = np.arange(len(errors))
    leader[some] = np.where(count[which] >= ENOUGH, some[first[which]], some)
    cause = np.where(free, leader, leader[errors.cause])
    return errors.caused_by(np.where(cause == np.arange(len(errors)), -1, cause))


def explained_by_falls(errors: Errors, before: Int64, sends: Int64) -> Errors:
    """A receive not later than its send follows from the fall of the sender's next timestamp, where it falls: the send
    was stamped too high, or the sender's clock lost what it had told.

    before, sends: rows of the timestamp before each error's and of its send's.
    """
    falls = np.flatnonzero((errors.code == WENT_BACK) | (errors.code == RESTARTED))
    falls = falls[np.argsort(before[falls])]
    late = errors.code == NOT_AFTER_SEND
    fall = among(before[falls], sends[late])
    cause = errors.cause.copy()
    cause[late] = np.where(fall >= 0, falls[fall] if len(falls) else -1, cause[late])
    return errors.caused_by(cause)


@immutable_value
class Account:
    """What is wrong with an event's timestamp.

    Attributes
    ----------
    events: rows of those that show it, beside the event itself.
    facts: what was recorded and expected.
    """

    sentence: str
    events: Sequence[int]
    facts: Mapping[str, Any]


class LogicalClocks(RowView):
    """Recorded timestamps of one sort, read by their recorder's convention. A subclass judges them."""

    timed: Timed
    convention: Convention
    witnesses: tuple[type[CountingClocks], ...] = ()
    """Other clocks, which would have counted events that were not recorded."""
    begun_before: Int64 = np.empty(0, np.int64)
    """Rows of first events whose clock shows that they are not the first."""

    def judge(self) -> Errors:
        """Every wrong timestamp, in order of rows."""
        raise NotImplementedError

    def account(self, row: int, code: int, component: int) -> Account:
        """Puts an error into words."""
        raise NotImplementedError

    @cached_property
    def _judged(self) -> Errors:
        return self.judge()

    @cached_property
    def errors(self) -> Errors:
        """Wrong timestamps, then places that two events take and that are missing; a duplicate's timestamp follows."""
        errors, again = self._judged.certain(), self.execution.program_order.repeated(self.trace)
        duplicate = among(again, errors.at)
        errors = errors.caused_by(np.where(duplicate >= 0, len(errors) + duplicate, errors.cause))
        for code, rows in ((DUPLICATE, again), (MISSING, self._gaps(declared_whole=True))):
            errors += errors_of(rows, np.full(len(rows), code))
        return errors

    @cached_property
    def unrecorded(self) -> Int64:
        """Rows of timestamps that are right only if events before them were not recorded, but for processes that had
        begun before the recording."""
        return difference(self._judged.at[self._judged.doubtful], np.concatenate([self.errors.at, self.begun_before]))

    def _gaps(self, declared_whole: bool) -> Int64:
        """Rows before which events are missing, of processes that are declared recorded whole, or that are not."""
        rows = self.execution.derive(Gaps).rows_after_gap
        rows = rows[self.execution.program_order.index[rows] > 0]
        found: Int64 = rows[self.declared_whole(rows) == declared_whole]
        return found

    def declared_whole(self, rows: Int64) -> Bool:
        """Which events belong to a process that is declared recorded from start to end."""
        return self.execution.derive(DeclaredWhole).nothing_skipped[self.trace.process[rows]]

    @property
    def whole(self) -> bool:
        """Whether every process with a timestamp is declared recorded from start to end."""
        return bool(self.declared_whole(self.timed.first).all())

    def missing_between(self, before: Int64, rows: Int64) -> Int64:
        """How many events that advance the clock can have happened at most between pairs of a process, though they are
        not recorded: none where the process is declared recorded from start to end. Other clocks that advance at the
        same sorts of events would have counted them. before: -1: from the start."""
        most, must = np.full(len(rows), FAR), self.convention.must
        for kind in self.witnesses if len(rows) else ():
            if kind.recorded(self.execution):
                other = self.execution.derive(kind)
                if not (other.convention.doubts or (self.convention.may & ~other.convention.may).any()):
                    itself = (must & other.convention.must)[self.trace.kind[rows]]
                    np.minimum(most, other.between(before, rows, itself), out=most)
        most[self.declared_whole(rows)] = 0
        return most

    @property
    def compared(self) -> bool:
        """Whether some timestamp has another one, before it at its process or at its send, that it could contradict."""
        send_of, present = self.messages.send_of, self.timed.present
        return bool((self.timed.before >= 0).any() or (present & (send_of >= 0) & present[send_of]).any())

    @property
    def words(self) -> tuple[str, ...]:
        """What was inferred of the recorder."""
        return (self.convention.words,)

    def finding(
        self, *others: Finding, facts: Mapping[str, int] | None = None, reasons: tuple[str, ...] = ()
    ) -> Finding:
        """What is wrong with them, causes first; then what other rules say."""
        missing = {"gaps in seq": len(self._gaps(False)), "zeros taken as no timestamp": self.timed.absent}
        facts = {**self.errors.facts, **{name: n for name, n in {**missing, **(facts or {})}.items() if n}}
        causes, count = self.errors.causes(self.execution).tolist(), self.timed.count
        why = f"its clock is right only if events before it were not recorded{DECLARE}"
        own = Finding(count - len(self.unrecorded), causes, self.describe, undecided=self.unrecorded, why=why)
        compared = self.compared or causes or any(found.examined for found in others)
        for found in others:
            facts |= found.facts
        return together(
            self, "event", own, *others, examined=count if compared else 0, facts=facts,
            method="; ".join(["local: previous event and send", *self.words]),
            reasons=(*self.convention.doubts, *reasons), remark="".join(found.remark for found in others),
            rests_on=tuple(f"clocks: {words}" for words in self.words if words != PLAIN),
        )  # fmt: skip

    def describe(self, number: int) -> Violation:
        """One error in words, with its witness."""
        row, code = int(self.errors.at[number]), int(self.errors.code[number])
        following = int(self.errors.consequences[number])
        if code in (DUPLICATE, MISSING):
            told = self._misplaced(row, code)
        else:
            told = self.account(row, code, int(self.errors.component[number]))
        return self.reported(code, told, row, following)

    def reported(self, code: int, told: Account, row: int, following: int) -> Violation:
        """A violation at an event. following: how many other errors it explains."""
        more = f" {following:,} more error{'s have' if following > 1 else ' has'} the same cause." if following else ""
        (anomaly, rule), at = ANOMALIES[code], self.trace.place(row)
        facts = {"rule": rule, **told.facts, "at": at, "consequences": following}
        return self.violation(anomaly, told.sentence + more, (*told.events, row), facts)

    def not_greater(self, row: int, cause: int, noun: str, stamp: Callable[[int], Any], expected: Any) -> Account:
        """An event whose timestamp does not exceed that of its cause."""
        whose = f"{self.event(cause)} before it"
        if cause == self.messages.send_of[row]:
            whose = f"its send, {self.event(cause)}"
        elif self.timed.restarted[row]:
            whose += f", even though {self.process(row)} restarted in between"
        same = "also " if stamp(row) == stamp(cause) else ""
        sentence = f"{self.event(row)} has {noun} time {stamp(row)}. It must be greater than that of {whose}, which is "
        facts = {"recorded": stamp(row), "expected": f"at least {expected}"}
        return Account(f"{sentence}{same}{stamp(cause)}.", [cause], facts)

    def _misplaced(self, row: int, code: int) -> Account:
        """A place that two events have, or that none has."""
        trace, program = self.trace, self.execution.program_order
        earlier = int(program.rows[program.starts[trace.process[row]] + program.index[row] - 1])
        process, seq, last = self.process(row), int(trace.seq[row]), int(trace.seq[earlier])
        if code == DUPLICATE:
            sentence = f"Two rows claim to be event {seq} of {process}: {trace.place(earlier)} and {trace.place(row)}."
        else:
            missing = f"event {last + 1}" if seq == last + 2 else f"events {last + 1} to {seq - 1}"
            sentence = f"{process} is declared recorded from start to end, but lacks {missing}."
        return Account(sentence, [earlier], {"recorded": seq, "expected": last + 1})


class CountingClocks(LogicalClocks):
    """Clocks that count events: Lamport's, and each process's own component of its vectors.

    Attributes
    ----------
    name: the column. clock: shape (n,), what it showed.
    """

    name: str
    clock: Int64

    @classmethod
    def recorded(cls, execution: Execution) -> bool:
        """Whether the trace has such timestamps."""
        return cls.name in execution.trace

    def ticks(self, send_of: Int64, tick: int = FAR) -> Int64:
        """How many events kept, and how many advanced, the clock of their process: shape (3, 2), by class.
        Sends always do.

        send_of: the sends that receives must pass anyway; empty: none. tick: by how much an event advances it at most.
        """
        counts, timed = np.zeros((len(CLASSES), 2), np.int64), self.timed
        kernels("clocks", work=len(self.trace)).ticks(
            self.trace.kind, self.clock, timed.present, timed.before, timed.missed, timed.restarted, send_of, tick,
            counts,
        )  # fmt: skip
        counts[SEND] = 0, FAR
        return counts

    def between(self, before: Int64, rows: Int64, itself: Bool) -> Int64:
        """How many events there can have been at most between two timestamps of a process, since each advances the
        clock; `FAR` where it does not tell. before: -1: from the start. itself: whether the later one did, too."""
        known = self.timed.present[rows] & ((before < 0) | self.timed.present[before])
        known &= np.abs(self.clock[rows]) < FAR
        earlier = np.where(before >= 0, self.clock[before], -1)
        between: Int64 = np.where(known & (np.abs(earlier) < FAR), self.clock[rows] - earlier - itself, FAR)
        return between
