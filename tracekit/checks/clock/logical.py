"""What Lamport, vector and hybrid clocks share.

That is judging timestamps, and separating root causes from consequences.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int8, Int64, concat, difference, isin, order_by, unique
from tracekit.base.immutable import immutable, immutable_value
from tracekit.base.statements import Assumed, Key, Statement, Why, facts_of
from tracekit.base.threads import parallel_map, slices
from tracekit.checks.clock.convention import CLASSES, MIN_EVIDENCE, SEND, Convention
from tracekit.checks.clock.picture import comparison
from tracekit.checks.clock.shared_lines import SharedLines
from tracekit.checks.clock.timed import Timed
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.gaps import DeclaredWhole, Gaps
from tracekit.checks.rules.rows import RowView
from tracekit.checks.rules.rule import Finding, together
from tracekit.execution import Execution
from tracekit.kernels.engine import kernels
from tracekit.order.vector_clocks.swapped import may_be_swapped
from tracekit.results import Violation
from tracekit.trace.schema import Kind
lazy from tracekit.checks.clock.printed import find_notes, find_printed
lazy from tracekit.order.messages.multicasts import find_copies, find_possible_copies

WENT_BACK, STOOD_STILL, NOT_AFTER_SEND, MISSING_MERGE, FROM_THE_FUTURE, OWN_JUMPED, RESTARTED = (
    range(1, 8)
)
UNKNOWN_PROCESS, DUPLICATE, MISSING, WRONG_COUNT, BEHIND, AHEAD = range(8, 14)
ANOMALIES = {
    WENT_BACK: ("clock-went-back", "a process's clock never decreases"),
    STOOD_STILL: ("missing-increment", "each event advances its process's clock"),
    NOT_AFTER_SEND: ("receive-not-after-send", "a receive is later than its send"),
    MISSING_MERGE: ("missing-merge", "a receive merges the clock of its message"),
    FROM_THE_FUTURE: ("knowledge-from-the-future", "a clock counts only events in its causal past"),
    OWN_JUMPED: ("own-component-jumped", "an event advances its own component by one"),
    RESTARTED: ("restart-reset-clock", "a restart preserves the clock"),
    UNKNOWN_PROCESS: ("unknown-process", "a clock counts only events in its causal past"),
    DUPLICATE: ("duplicate-event", "each event has a unique sequence number in its process"),
    MISSING: ("missing-event", "a complete log has no gaps in its sequence numbers"),
    WRONG_COUNT: (
        "wrong-count",
        "c is one more than the largest c seen with the same l, and 0 with a new l",
    ),
    BEHIND: ("behind-own-clock", "l is at least the process's own physical reading"),
    AHEAD: (
        "ahead-of-every-clock",
        "l is the process's own physical reading, or one that it received",
    ),
}
"""By error code, the name of the anomaly and the rule that it breaks."""
BY_CONVENTION = tuple(
    ANOMALIES[code][0] for code in (STOOD_STILL, OWN_JUMPED, WRONG_COUNT, BEHIND, AHEAD)
)
"""The anomalies that another convention would allow."""
NO_ADDRESSEE = Statement(
    Why.FIELD_MISSING,
    "it has the timestamp of the previous send, which is right only in a multicast",
).with_step("record the addressees as `peer`")
MAY_BE_NOTE = Statement(
    Why.AMBIGUOUS,
    "it is the only event of its name and keeps the clock, which is right only if it is not a step",
)
UNLIMITED = 1 << 40
"""Stands for an unlimited number of missing events."""


@immutable
class Errors(Facts):
    """Wrong timestamps and wrong sequence numbers. An event has at most one of each.

    Attributes
    ----------
    code: a key of `ANOMALIES`.
    component: the vector component that shows the error; 0 if there is none.
    cause: the row, among these errors, of one that may explain it; -1 if there is none.
    doubtful: whether unrecorded events could explain it.
    """

    code: Int64
    component: Int64
    cause: Int64
    doubtful: Bool

    @cached_property
    def root(self) -> Bool:
        """Which errors are root causes."""
        role = np.zeros(len(self), np.int8)
        loops = kernels("order.clocks", work=len(self))
        loops.separate(self.cause, role)
        is_root: Bool = role == loops.ROOT
        return is_root

    @cached_property
    def consequences(self) -> Int64:
        """How many other errors follow from each."""
        return np.bincount(self.cause[~self.root], minlength=len(self))

    def caused_by(self, cause: Int64) -> Errors:
        """The same errors with different causes."""
        return replace(self, cause=cause)

    def certain(self) -> Errors:
        """Drops the doubtful errors, unless they have a consequence that is certain."""
        numbers = np.arange(len(self))
        cause = np.where(self.root, numbers, self.cause)
        kept = (np.bincount(cause[~self.doubtful], minlength=len(self)) > 0)[cause]
        number = concat(np.where(kept, np.cumsum(kept) - 1, -1), -1)
        return self[kept].caused_by(number[self.cause[kept]])

    @property
    def facts(self) -> dict[str, int]:
        """How many errors there are of each anomaly, and how many of them are consequences."""
        facts = {
            name: n
            for code, (name, _) in ANOMALIES.items()
            if (n := int((self.code == code).sum()))
        }
        following = int((~self.root).sum())
        return {**facts, **({"of these, consequences of others": following} if following else {})}

    def causes(self, execution: Execution) -> Int64:
        """The rows of the root causes, in the order in which to report them.

        Those that explain many errors come first, and the rest follow in causal order. Very many
        stay in file order.
        """
        numbers = np.flatnonzero(self.root)
        if len(numbers) > 10_000:
            return numbers
        rows = self.at[numbers]
        count = self.consequences[numbers]
        many = np.where(count >= MIN_EVIDENCE, -count, 0)
        clock = execution.happens_before.lamport(rows)
        return numbers[order_by(many, clock, execution.program_order.index[rows])]


def errors_of(rows: Int64, code: Int64, component: Int64 | None = None) -> Errors:
    """Builds errors that have no cause yet."""
    component = np.zeros(len(rows), np.int64) if component is None else component
    return Errors(rows, code, component, np.full(len(rows), -1), np.zeros(len(rows), np.bool_))


def among(rows: Int64, wanted: Int64) -> Int64:
    """The index of each of `wanted` in the ascending array `rows`; -1 if it is not there."""
    if not len(rows):
        return np.full(len(wanted), -1)
    at = np.minimum(np.searchsorted(rows, wanted), len(rows) - 1)
    return np.where(rows[at] == wanted, at, -1)


def merge_systematic(errors: Errors, *ways: tuple[Bool, NDArray[Any], NDArray[Any]]) -> Errors:
    """Merges unexplained errors that stem from one mistake, if there are at least `MIN_EVIDENCE`.

    The first becomes the cause of the others and of their consequences. Each of `ways` describes
    one possible mistake: a mask of the errors concerned, and two columns in which they agree. The
    way with the most errors wins.
    """
    free = errors.cause < 0
    best = np.full(len(errors), -1)
    most = np.zeros(len(errors), np.int64)
    for number, (concerned, *columns) in enumerate(ways):
        some = np.flatnonzero(concerned & free)
        pairs = np.stack([column[some].astype(np.int64) for column in columns])
        _, key, count = np.unique(pairs, axis=1, return_inverse=True, return_counts=True)
        key, count = key.reshape(-1), count[key.reshape(-1)]
        larger = count > most[some]
        best[some[larger]] = (key * len(ways) + number)[larger]
        most[some[larger]] = count[larger]

    some = np.flatnonzero(most >= MIN_EVIDENCE)
    _, first, which, count = np.unique(
        best[some], return_index=True, return_inverse=True, return_counts=True
    )
    leader = np.arange(len(errors))
    leader[some] = np.where(count[which] >= MIN_EVIDENCE, some[first[which]], some)
    cause = np.where(free, leader, leader[errors.cause])
    return errors.caused_by(np.where(cause == np.arange(len(errors)), -1, cause))


def link_to_falls(errors: Errors, before: Int64, sends: Int64) -> Errors:
    """Blames the sender for a receive that is not later than its send, if its next timestamp falls.

    Either the send was stamped too high, or the sender's clock was lost afterward.

    before, sends: for each error, the row of the previous timestamp and of its send.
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
    """Describes what is wrong with an event's timestamp.

    Attributes
    ----------
    events: the rows of the other events that show it.
    facts: what was recorded and what was expected.
    picture: see `Violation.moment`.
    """

    sentence: str
    events: Sequence[int]
    facts: Mapping[str, Any]
    picture: Mapping[str, Any] | None = None


class LogicalClocks(RowView):
    """Recorded timestamps of one sort, read under their recorder's convention.

    A subclass judges them.
    """

    timed: Timed
    convention: Convention
    clock: Int64
    """Shape (n,): the count at each event, or the physical part of a hybrid timestamp."""
    zero: Bool
    """Shape (n,): the timestamps that are zero, which may mean that there is none."""
    witnesses: tuple[type[CountingClocks], ...] = ()
    """Other clocks that would have counted unrecorded events."""
    begun_before: Int64 = np.empty(0, np.int64)
    """The rows of first events whose clocks show that earlier events exist."""

    still: Int64
    """The rows whose `clock` is not above their process's previous one."""
    printed: Int64 = np.empty(0, np.int64)
    """The rows that only print the clock. They are left out of `timed`."""

    def _find_shared_lines(self) -> SharedLines:
        before = self.timed.before[self.still]
        is_same = self.has_same_stamp(self.still, before)
        return SharedLines.of(self.trace, self.still[is_same], before[is_same])

    @cached_property
    def _shared_lines(self) -> SharedLines:
        return self._find_shared_lines()

    @cached_property
    def ticks_as(self) -> Int8:
        """Shape (n,): the kind of event by whose convention each row ticks."""
        return self._shared_lines.ticking_kinds(self.trace.kind)

    @cached_property
    def _repeats(self) -> tuple[Int64, Int64]:
        """The rows of the sends that continue a multicast.

        It also returns those that may do so but do not record an addressee.
        """
        rows = self.still
        before = self.timed.before[self.still]
        is_same = self.has_same_stamp(rows, before) & ~self.timed.restarted[rows]
        if not is_same.any():
            return rows[:0], rows[:0]
        rows = rows[is_same]
        before = before[is_same]
        possible = find_possible_copies(self.trace, rows, before)
        unclear = possible[~isin(possible, self._shared_lines.rows)]
        return find_copies(self.trace, rows, before)[0], unclear

    @cached_property
    def _notes(self) -> tuple[Int64, Int64]:
        """The rows that show the clock between two steps, such as restarts, and those that may."""
        rows = self.still[self.has_same_stamp(self.still, self.timed.before[self.still])]
        rows = rows[~isin(self.trace.kind[rows], (Kind.SEND, Kind.RECEIVE))]
        rows = difference(rows, self._shared_lines.rows)
        if not len(rows):
            return rows, rows
        return find_notes(self.trace, self.timed, self.clock, rows)

    @property
    def notes(self) -> Int64:
        """The rows that are not judged as steps, because they may only show the clock."""
        return concat(*self._notes)

    @cached_property
    def copies(self) -> Int64:
        """The rows that need not tick: `notes`, and those that may continue a line or a multicast."""
        return unique(np.concatenate([*self._repeats, self._shared_lines.rows, self.notes]))

    def has_same_stamp(self, rows: Int64, others: Int64) -> Bool:
        """Whether each of some rows has the timestamp of its counterpart."""
        is_same: Bool = self.clock[rows] == self.clock[others]
        return is_same

    def must_tick(self, rows: Int64) -> Bool:
        """Which of some events must advance their process's clock."""
        is_exempt = isin(rows, concat(self.copies, self.printed))
        must: Bool = self.convention.must[self.ticks_as[rows]] & ~is_exempt
        return must

    def judge(self) -> Errors:
        """Every wrong timestamp, in row order."""
        raise NotImplementedError

    def account(self, row: int, code: int, component: int) -> Account:
        """Describes one error."""
        raise NotImplementedError

    @cached_property
    def _judged(self) -> Errors:
        return self.judge()

    @cached_property
    def errors(self) -> Errors:
        """Wrong timestamps, then duplicate and missing sequence numbers.

        A duplicate explains its own timestamp.
        """
        errors = self._judged.certain()
        again = self.execution.program_order.repeated(self.trace)
        duplicate = among(again, errors.at)
        errors = errors.caused_by(np.where(duplicate >= 0, len(errors) + duplicate, errors.cause))
        for code, rows in ((DUPLICATE, again), (MISSING, self._gaps(declared_whole=True))):
            errors += errors_of(rows, np.full(len(rows), code))
        return errors

    @cached_property
    def unrecorded(self) -> Int64:
        """The rows of timestamps that are right only if earlier events are unrecorded.

        Processes that started before the recording are not included.
        """
        explained = np.concatenate([self.errors.at, self.begun_before, self.undescribed_ticks])
        return difference(self._judged.at[self._judged.doubtful], explained)

    @cached_property
    def undescribed_ticks(self) -> Int64:
        """The rows of timestamps that only count events whose lines the user has left out."""
        return np.zeros(0, np.int64)

    def _gaps(self, declared_whole: bool) -> Int64:
        """The rows after a gap in `seq`, either at processes declared whole or at the others."""
        rows = self.execution.derive(Gaps).rows_after_gap
        rows = rows[self.execution.program_order.index[rows] > 0]
        if self.execution.deferred is not None:  # An earlier window had the events before these.
            rows = rows[~self.execution.deferred[rows]]
        chosen: Int64 = rows[self.declared_whole(rows) == declared_whole]
        return chosen

    def declared_whole(self, rows: Int64) -> Bool:
        """Which events belong to a process that is declared recorded from start to end."""
        return self.execution.derive(DeclaredWhole).nothing_skipped[self.trace.process[rows]]

    @property
    def whole(self) -> bool:
        """Whether every process with a timestamp is declared recorded from start to end."""
        return bool(self.declared_whole(self.timed.first).all())

    def unless_complete(self, sentence: str, code: Why = Why.EVENTS_MISSING) -> Statement:
        """A reason that says how to rule out missing events, unless the user has done so."""
        if self.whole or self.execution.derive(Gaps).declared_complete:
            return Statement(code, sentence)
        how = "if the log is complete, declare that with --complete or `coverage` in tracekit.run"
        return Statement(code, f"{sentence}; {how}", plain=sentence, key=Key.NOT_DECLARED_COMPLETE)

    def missing_between(self, before: Int64, rows: Int64) -> Int64:
        """The most unrecorded ticks that can lie between each pair of events of one process.

        There are none if the process is declared whole. Other clocks that tick at the same sorts of
        events would have counted them. A `before` of -1 means the start of the process.
        """
        most = np.full(len(rows), UNLIMITED)
        for kind in self.witnesses if len(rows) else ():
            if kind.recorded(self.execution):
                other = self.execution.derive(kind)
                if not (
                    other.convention.doubts or (self.convention.may & ~other.convention.may).any()
                ):
                    itself = self.must_tick(rows) & other.must_tick(rows)
                    np.minimum(most, other.between(before, rows, itself), out=most)
        most[self.declared_whole(rows)] = 0
        return most

    @property
    def compared(self) -> bool:
        """Whether some timestamp has a predecessor or a send that it could contradict."""
        send_of = self.messages.send_of
        present = self.timed.present
        return bool(
            (self.timed.before >= 0).any() or (present & (send_of >= 0) & present[send_of]).any()
        )

    @property
    def inferences(self) -> tuple[str, ...]:
        """What was inferred about the recorder, apart from which events tick."""
        return ()

    def finding(self, *others: Finding, facts: Mapping[str, int] | None = None) -> Finding:
        """The errors in these timestamps, causes first, followed by the findings of other rules."""
        if len(self.errors) and may_be_swapped(self.trace):
            sentence = (
                "threads may have swapped some lines, and a run that is not analyzed whole keeps "
                "their order"
            )
            return Finding(0, reasons=(Statement(Why.OTHER_PART, sentence),))

        all_facts = self._facts(facts or {})
        for other in others:
            all_facts |= other.facts

        events = self.timed.count
        root_causes = self.errors.causes(self.execution).tolist()
        why = self.unless_complete("its clock is correct only if earlier events are missing")
        timestamps = Finding(
            examined=events - len(self.unrecorded),
            broken=root_causes,
            describe=self.describe,
            undecided=self.unrecorded,
            why=why,
        )
        unaddressed = self._repeats[1]
        multicasts = Finding(events - len(unaddressed), undecided=unaddressed, why=NO_ADDRESSEE)
        lone = self._notes[1]
        lone_notes = Finding(events - len(lone), undecided=lone, why=MAY_BE_NOTE)

        compared_any = self.compared or root_causes or any(other.examined for other in others)
        method = "each event against its predecessor and its send"
        return together(
            self,
            "event",
            timestamps,
            multicasts,
            lone_notes,
            *others,
            examined=events if compared_any else 0,
            facts=all_facts,
            method="; ".join([method, self.convention.words, *self.inferences]),
            reasons=self.convention.doubts,
            remark="".join(other.remark for other in others),
            rests_on=self._assumptions(),
        )

    def _facts(self, more_counts: Mapping[str, int]) -> dict[str, Any]:
        """The facts about the errors, and the counts that are not zero."""
        counts = {
            "gaps in seq": len(self._gaps(False)),
            "zeros taken as no timestamp": self.timed.absent,
            "further sends of a multicast": len(self._repeats[0]),
            "lines that only print the clock": len(self.printed) + len(self.notes),
            **more_counts,
        }
        return {**self.errors.facts, **{name: n for name, n in counts.items() if n}}

    def _assumptions(self) -> tuple[Statement, ...]:
        """What was inferred about the recorder, including which events tick if that is unusual."""
        convention = self.convention
        inferences = self.inferences
        if not convention.textbook:
            ticks = Statement(Assumed.CONVENTION, convention.words, choice=convention.choice)
            inferences = (ticks, *inferences)
        notes = self.notes[self.trace.kind[self.notes] == Kind.INTERNAL]
        if len(notes):
            first = self.trace.place(int(notes[0]))
            inferences += (f"kinds of events that never tick are not steps (first: {first})",)
        return tuple(
            Statement(Assumed.CONVENTION, f"clocks: {inference}", **facts_of(inference))
            for inference in inferences
        )

    def describe(self, number: int) -> Violation:
        """Builds the violation for one error."""
        row = int(self.errors.at[number])
        code = int(self.errors.code[number])
        following = int(self.errors.consequences[number])
        if code in (DUPLICATE, MISSING):
            account = self._describe_seq(row, code)
        else:
            account = self.account(row, code, int(self.errors.component[number]))
        return self.report(code, account, row, following)

    def report(self, code: int, account: Account, row: int, following: int) -> Violation:
        """Builds a violation at an event.

        `following` is the number of other errors that it explains.
        """
        if following:
            more = (
                f" {following:,} more error{'s have' if following > 1 else ' has'} the same cause."
            )
        else:
            more = ""
        anomaly, rule = ANOMALIES[code]
        at = self.trace.place(row)
        facts = {"rule": rule, **account.facts, "at": at, "consequences": following}
        violation = self.violation(anomaly, account.sentence + more, (*account.events, row), facts)
        return replace(violation, moment=account.picture)

    def not_greater(
        self, row: int, cause: int, noun: str, stamp: Callable[[int], Any], expected: Any
    ) -> Account:
        """Describes an event whose timestamp does not exceed that of its cause."""
        is_send = cause == self.messages.send_of[row]
        same = "also " if stamp(row) == stamp(cause) else ""
        if is_send:
            relation = "Its send"
        elif self.trace.seq[cause] + 1 == self.trace.seq[row]:
            relation = "The previous event"
        else:
            relation = "An earlier event"
        why = f"{relation}, {self.event(cause)}, {same}has {stamp(cause)}."
        if not is_send and self.timed.restarted[row]:
            why += " A restart must not reset the clock."
        facts = {"recorded": stamp(row), "expected": f"at least {expected}"}
        stamps = {at: [stamp(at)] for at in (cause, row)}
        picture = comparison(
            self.execution, noun, row, stamps, [facts["expected"]], [f"{noun} time"]
        )
        return Account(
            f"{self.should_be(row, f'{noun} time', *facts.values())} {why}", [cause], facts, picture
        )

    def should_be(self, row: int, noun: str, recorded: object, expected: object) -> str:
        """``The vector clock of b:0 is [1, 1], but should be [2, 1].``"""
        return f"The {noun} of {self.event(row)} is {recorded}, but should be {expected}."

    def _describe_seq(self, row: int, code: int) -> Account:
        """Describes a sequence number that two events have, or that none has."""
        trace = self.trace
        program = self.execution.program_order
        earlier = int(program.rows[program.starts[trace.process[row]] + program.index[row] - 1])
        process = self.process(row)
        seq = int(trace.seq[row])
        last = int(trace.seq[earlier])
        if code == DUPLICATE:
            sentence = (
                f"Two rows claim to be event {seq} of {process}: {trace.place(earlier)} and "
                f"{trace.place(row)}."
            )
        else:
            missing = f"event {last + 1}" if seq == last + 2 else f"events {last + 1} to {seq - 1}"
            sentence = f"{process} has a log that is declared complete, but it lacks {missing}."
        return Account(sentence, [earlier], {"recorded": seq, "expected": last + 1})


class CountingClocks(LogicalClocks):
    """Clocks that count events: Lamport clocks, and a process's own component of a vector clock.

    Attributes
    ----------
    name: the column.
    carrying: the rows of the receives that record the timestamp of their message.
    """

    name: str
    carrying: Int64

    @classmethod
    def recorded(cls, execution: Execution) -> bool:
        """Whether the trace has such timestamps."""
        return cls.name in execution.trace

    def link(self, present: Bool) -> None:
        """Sets `timed`, `still`, `printed` and `carrying`.

        It needs `clock`, `zero` and the rows that have a timestamp.
        """
        self.timed = Timed.known(self.execution, present, self.clock, self.zero)
        self.still = self.timed.not_advancing(self.clock)
        if len(self.still):
            self._leave_out(self._find_printed())
        self.carrying = self.still[:0]
        if not self.execution.unusable(field := f"carried.{self.name}"):
            is_receive = self.trace.is_kind(Kind.RECEIVE) & self.timed.present
            self.carrying = np.flatnonzero(is_receive & self.trace.columns[field].filled)

    def has_forgotten(self, rows: Int64) -> Bool:
        """Which timestamps count fewer events of another process than the previous one did."""
        return np.full(len(rows), False)

    def _find_printed(self) -> Bool:
        printed = find_printed(self.trace, self.timed, self.clock, self.zero)
        rows = np.flatnonzero(printed & (self.clock == self.clock[self.timed.before]))
        printed[rows] = ~self.has_forgotten(rows)
        self.printed = np.flatnonzero(printed)
        return printed

    def _leave_out(self, is_left_out: Bool) -> None:
        """Removes some timestamps that are not those of events of their own."""
        if is_left_out.any():
            self.timed = self.timed.without(self.execution, is_left_out)
            self.still = self.timed.not_advancing(self.clock)

    def ticks(self, send_of: Int64, tick: int = UNLIMITED) -> Int64:
        """Shape (3, 2): how many events of each class kept, and how many advanced, their clock.

        Sends always advance.

        send_of: the send that each receive must exceed anyway; empty to ignore sends.
        tick: the most by which one event advances the clock.
        """
        timed = self.timed
        loops = kernels("order.clocks", work=len(self.trace))
        kind = self.ticks_as
        before = timed.before
        # Only steps show the convention, and of a line only its first event.
        if len(no_steps := concat(self._shared_lines.rows, self.notes)):
            before = before.copy()
            before[no_steps] = -1

        def count_ticks(rows: slice) -> tuple[int, Int64]:
            counts = np.zeros((len(CLASSES), 2), np.int64)
            smallest = loops.ticks(
                kind,
                self.clock,
                timed.present,
                before,
                timed.missed,
                timed.restarted,
                send_of,
                rows.start,
                rows.stop,
                tick,
                counts,
            )
            return smallest, counts

        parts = parallel_map(count_ticks, slices(len(self.trace)))
        smallest = min(step for step, _ in parts)
        counts: Int64 = np.sum([part * (1, step == smallest) for step, part in parts], axis=0)
        counts[SEND] = 0, UNLIMITED
        return counts

    def between(self, before: Int64, rows: Int64, itself: Bool) -> Int64:
        """The most events that can lie between two timestamps of a process.

        The result is `UNLIMITED` if the clock does not tell.

        before: the earlier row, or -1 for the start of the process.
        itself: whether the later event ticked too.
        """
        shows_clock = self.timed.present.copy()
        shows_clock[self.printed] = True
        known = shows_clock[rows] & ((before < 0) | shows_clock[before])
        known &= np.abs(self.clock[rows]) < UNLIMITED
        earlier = np.where(before >= 0, self.clock[before], -1)
        between: Int64 = np.where(
            known & (np.abs(earlier) < UNLIMITED), self.clock[rows] - earlier - itself, UNLIMITED
        )
        return between
