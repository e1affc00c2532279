"""Checks recorded vector timestamps (``clock.vector``).

An event's vector counts, for each process, the events in its past (Fidge 1988, "Timestamps in
message-passing systems that preserve the partial ordering"; Mattern 1989, "Virtual time and global
states of distributed systems"). So it must be the maximum of the previous event's vector and that
of the message it receives, plus one in its own component::

    A: [1 0]   [2 0] sends m
    B: [0 1]   [0 2] receives m     a missing merge: it should be [2 2]

The kernel `vector_errors` has that rule, in `own_error` and `other_error`, and `VectorClocks.judge`
applies it. Then `_right_if_unrecorded` asks what the recording shows. A component that is too high
may count events that were not logged, but nothing explains one that is too low. If the send of a
receive is unknown, `check_contradictions` compares the vectors of different processes instead.
"""

from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int8, Int64, difference, isin, mask_of
from tracekit.base.immutable import immutable
from tracekit.base.threads import parallel_map, slices
from tracekit.base.words import count, listed
from tracekit.checks.clock.convention import Convention
from tracekit.checks.clock.lamport import LamportClocks
from tracekit.checks.clock.logical import (
    FROM_THE_FUTURE,
    MISSING_MERGE,
    OWN_JUMPED,
    RESTARTED,
    STOOD_STILL,
    UNKNOWN_PROCESS,
    WENT_BACK,
    Account,
    CountingClocks,
    Errors,
    among,
    errors_of,
    merge_systematic,
)
from tracekit.checks.clock.picture import comparison
from tracekit.checks.clock.runs import judge_each_run
from tracekit.checks.clock.timed import may_have_learned
from tracekit.checks.clock.unpaired import count_sends
from tracekit.checks.rules.facts import Facts, expand_ranges
from tracekit.checks.rules.gaps import logging_of
from tracekit.checks.rules.rule import Finding, rule
from tracekit.execution import Execution
from tracekit.kernels.engine import kernels
from tracekit.kernels.order.clocks import CODES, STARTED
from tracekit.order.vector_clocks.recovered import Contradictions
from tracekit.results import Violation
from tracekit.trace.building.vectors import as_matrix, require_room
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind

SUMMARIES = {
    WENT_BACK: "{event} counts {here} of {name}, but the previous event, {earlier}, counted {known}.",
    STOOD_STILL: "{event} counts {here} of {name}, the same as the previous event, {earlier}. Each event must add one.",
    MISSING_MERGE: "{event} counts {here} of {name}, but the message that it received counted {brought}.",
    FROM_THE_FUTURE: (
        "{event} counts {here} of {name}, but the previous state of {process} and its messages "
        "account for at most {wanted}."
    ),
    OWN_JUMPED: "{event} counts {here} of {name}, but there can have been only {wanted}.",
    RESTARTED: "{event} counts {here} of {name}, but {earlier} counted {known}. A restart must not reset the clock.",
}
"""The summary for each error code. ``{here}`` becomes, for example, ``5 events``."""
MAX_SHOWN = 12
"""A summary spells out vectors of up to this many components."""


class VectorClocks(CountingClocks):
    """Recorded vector timestamps.

    Attributes
    ----------
    clock: shape (n,): each event's own component.
    learned: shape (n,): events that may know anything, because their send is unknown.
    strangers: the rows with a nonzero vector at a process that has no component.
    """

    name = "vclock"
    witnesses = (LamportClocks,)
    merged_early: Int64 = np.empty(0, np.int64)
    """The rows that are left out of `timed`, because a receive in their line has their vector."""

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        trace = self.trace
        column = self.trace.lists("vclock")
        assert column is not None and isinstance(column.items, Column), (
            "asked only where they are recorded"
        )
        self.column = column
        self.values = column.items.array
        present = column.filled & (trace.kind != Kind.FAULT)
        outside = present & (trace.process >= trace.components)
        self.strangers = np.flatnonzero(outside & ~self._all_zero(outside))
        present &= trace.process < trace.components
        self.clock = np.empty(len(trace), np.int64)
        extract = kernels("order.clocks", work=len(trace)).own_components
        parallel_map(
            lambda rows: extract(
                trace.process[rows],
                column.bounds[rows.start :],
                self.values,
                trace.components,
                self.clock[rows],
            ),
            slices(len(trace)),
        )
        self.zero = self._all_zero(present & (self.clock == 0))
        self.link(present)
        self.convention = Convention.of(
            self.ticks(np.empty(0, np.int64), tick=1), self.whole, self.unless_complete
        )
        self.begun_before = self.timed.first[self.clock[self.timed.first] > STARTED + 1]
        self.learned = may_have_learned(execution)
        self.unsent = int(np.count_nonzero(self.timed.present & self.learned))

    @property
    def compared(self) -> bool:
        """Always true, because a single vector can already know too much."""
        return True

    def _leave_out(self, is_left_out: Bool) -> None:
        """Also handles lines such as ``event; receive``, whose vector is that after the merge."""
        kind = self.trace.kind
        early = self._find_shared_lines().before_receives(kind)
        is_message = isin(kind[early], (Kind.SEND, Kind.RECEIVE))
        self.merged_early = early[~is_message]
        is_left_out[self.merged_early] = True
        super()._leave_out(is_left_out)

        # Messages must stay. They follow a merge as if that had not been recorded.
        if is_message.any():
            missed = self.timed.missed.copy()
            missed[early[is_message]] += 1
            self.timed = replace(self.timed, missed=missed)

    def _all_zero(self, among: Bool) -> Bool:
        """Shape (n,): which of these vectors are all zeros."""
        rows = np.flatnonzero(among)
        offsets = self.column.bounds
        owner, at = expand_ranges(offsets[rows], offsets[rows + 1])
        nonzero = np.bincount(owner, weights=self.values[at] != 0, minlength=len(rows)) > 0
        return mask_of(rows[~nonzero], len(among))

    def entries(self, rows: Int64, component: Int64) -> Int64:
        """One component of each vector; zero past the vector's end, and for the row -1."""
        offsets = self.column.bounds
        has = (rows >= 0) & (component < (offsets[rows + 1] - offsets[rows]))
        out = np.zeros(len(rows), np.int64)
        out[has] = self.values[offsets[rows[has]] + component[has]]
        return out

    def has_forgotten(self, rows: Int64) -> Bool:
        """Which vectors have a component below that of the previous one."""
        self._require_room(rows, matrices=4)
        case, component = np.indices((len(rows), self.trace.components)).reshape(2, -1)
        previous = self.entries(self.timed.before[rows[case]], component)
        has_fallen = self.entries(rows[case], component) < previous
        return isin(np.arange(len(rows)), case[has_fallen])

    def _require_room(self, rows: Int64, matrices: int) -> None:
        """Refuses in advance to hold this many matrices with a whole vector for each row."""
        width = self.trace.components
        require_room(8 * matrices * len(rows) * width, len(rows), width, self.trace.path)

    def sends(self, rows: Int64) -> Int64:
        """The row of the send that each event received, if it has a vector; -1 otherwise."""
        send_of = self.messages.send_of[rows]
        return np.where(self.timed.present[send_of], send_of, -1)

    def brought(self, rows: Int64, component: Int64) -> Int64:
        """One component of the vector that each event received, or zero.

        It is taken from the send, or else from the receive.
        """
        brought = self.entries(self.sends(rows), component)
        by_receive = np.flatnonzero(self._has_only_carried(rows))
        if by_receive.size:
            brought[by_receive] = self._carried(rows[by_receive])[
                np.arange(len(by_receive)), component[by_receive]
            ]
        return brought

    def _has_only_carried(self, rows: Int64) -> Bool:
        """Which events record the vector of a message whose send is unknown, or has none."""
        only_carried: Bool = isin(rows, self.carrying) & (self.sends(rows) < 0)
        return only_carried

    def _carried(self, rows: Int64) -> Int64:
        column = self.trace.lists("carried.vclock")
        assert column is not None, "asked only for rows that have one"
        return as_matrix(column, rows, self.trace.components)

    def _may_know_anything(self, rows: Int64) -> Bool:
        """Which events received a message whose vector is unknown."""
        is_unknown = self.learned[rows] | (self.sends(rows) != self.messages.send_of[rows])
        may_know: Bool = is_unknown & ~self._has_only_carried(rows)
        return may_know

    def _compare_with_carried(self, codes: Int64) -> None:
        """Adds the errors of receives that record a vector which no send shows. O(r p).

        Only receives that are right so far are considered.
        """
        rows = self.carrying[self._has_only_carried(self.carrying) & (codes[self.carrying] == 0)]
        if not len(rows):
            return
        self._require_room(rows, matrices=3)
        before = self.timed.before[rows]
        width = self.trace.components
        here = as_matrix(self.column, rows, width)
        carried = self._carried(rows)
        earlier = as_matrix(self.column, np.maximum(before, 0), width) * (before >= 0)[:, None]
        is_own = np.arange(width) == self.trace.process[rows, None]
        follows_directly = (self.timed.missed[rows] == 0)[:, None]
        invented = ~is_own & follows_directly & (here > np.maximum(earlier, carried))
        yet_to_come = is_own & (carried > here - self.must_tick(rows)[:, None]) & (carried > 0)
        code = np.select([invented | yet_to_come, here < carried], [FROM_THE_FUTURE, MISSING_MERGE])
        component = (code > 0).argmax(axis=1)
        codes[rows] = code[np.arange(len(rows)), component] + CODES * component

    def judge(self) -> Errors:
        """Compares each event with the previous one at its process, and with its send. O(n p)."""
        codes = self._compare_with_causes()
        self._compare_with_carried(codes)
        rows = np.flatnonzero(codes)
        errors = errors_of(rows, codes[rows] % CODES, codes[rows] // CODES)

        self._prefer_certain(errors)
        errors = replace(errors, doubtful=self._right_if_unrecorded(errors))
        if len(errors):
            errors = self._link_causes(errors)

        has_no_events = np.diff(self.execution.program_order.starts) == 0
        counts_stranger = (errors.code == FROM_THE_FUTURE) & has_no_events[errors.component]
        errors.code[counts_stranger] = UNKNOWN_PROCESS
        return errors + self._stranger_errors(len(errors))

    def _compare_with_causes(self) -> Int64:
        """Returns each event's error plus `CODES` times the component that shows it, or 0."""
        trace = self.trace
        loops = kernels("order.clocks", work=len(self.values) + len(self.trace))
        codes = np.zeros(len(trace), np.int64)
        walk = self.execution.program_order.walk
        parts = len(slices(len(trace)))
        columns = (
            trace.process,
            self.column.bounds,
            self.values,
            self._state(),
            self.timed.missed,
        )
        shares = [np.arange(trace.components) % parts == part for part in range(parts)]
        parallel_map(
            lambda share: loops.vector_errors(walk, *columns, self.messages.send_of, share, codes),
            shares,
        )
        return codes

    def _prefer_certain(self, errors: Errors) -> None:
        """Prefers an error that unrecorded events cannot explain.

        They may explain a component that is too high, but not a later one that is too low.
        """
        doubtful = np.flatnonzero(
            self._right_if_unrecorded(errors) & ~self.timed.restarted[errors.at]
        )
        rows = errors.at[doubtful]
        for number in reversed(range(self.trace.components if len(rows) else 0)):
            component = np.full(len(rows), number)
            here = self.entries(rows, component)
            went_back = here < self.entries(self.timed.before[rows], component)
            lacks_merge = (here < self.brought(rows, component)) & (
                self.trace.process[rows] != number
            )
            for code, is_wrong in ((MISSING_MERGE, lacks_merge), (WENT_BACK, went_back)):
                errors.code[doubtful[is_wrong]] = code
                errors.component[doubtful[is_wrong]] = number

    def _stranger_errors(self, others: int) -> Errors:
        """Errors for vectors at processes that have no component.

        A process's first one is the cause of the rest.

        others: how many errors precede these.
        """
        rows = self.strangers
        _, first, which = np.unique(
            self.trace.process[rows], return_index=True, return_inverse=True
        )
        leader = others + first[which]
        leader[first] = -1
        return replace(errors_of(rows, np.full(len(rows), UNKNOWN_PROCESS)), cause=leader)

    def _state(self) -> Int8:
        """Shape (n,): the flags that the kernel reads."""
        timed = self.timed
        loops = kernels("order.clocks", work=0)
        of_kind = (
            loops.PRESENT
            + loops.MUST_TICK * self.convention.must
            + loops.MAY_TICK * self.convention.may
        )
        state: Int8 = np.asarray(of_kind, np.int8)[self.ticks_as]
        state += self.learned * np.int8(loops.LEARNED) + timed.restarted * np.int8(loops.RESTARTED)
        state *= timed.present
        state[self.copies] &= ~np.int8(loops.MUST_TICK)
        return state

    def _right_if_unrecorded(self, errors: Errors) -> Bool:
        """Which errors unrecorded events of their process could explain.

        Each event that ticks counts in its process's own component and may have brought news. A
        receive that does not tick leaves no trace. A Lamport clock may show that there was no room
        for that many events. If receives are recorded and no event keeps the clock, nothing points
        to events that do not tick.
        """
        rows = errors.at
        kind = self.ticks_as[errors.at]
        before = self.timed.before[errors.at]
        own = self.trace.process[rows] == errors.component
        high = isin(errors.code, (FROM_THE_FUTURE, OWN_JUMPED))
        ticks = self.convention.must | (
            len(rows) > 0 and self.convention.textbook and self._receives_tick
        )
        grown = self.clock[rows] - np.where(before >= 0, self.clock[before], 0)
        counted = grown - ticks[kind] > self.timed.missed[rows]
        counted &= grown - ticks[kind] <= self.missing_between(before, rows)
        # A message cannot know of its own receipt, or of anything after it.
        brought = self.brought(rows, errors.component)
        yet_to_come = own & (brought > self.clock[rows] - self.convention.must[kind])
        unseen = ~own & (not ticks[Kind.RECEIVE]) & ~self.declared_whole(rows)
        doubtful: Bool = high & ((counted & ~yet_to_come) | unseen)
        return doubtful

    @cached_property
    def undescribed_ticks(self) -> Int64:
        """The rows after a gap in their own component, if the user has chosen the lines to read.

        Such a gap changes no order. All other components must be exact.
        """
        errors = self._judged
        is_own = errors.component == self.trace.process[errors.at]
        rows: Int64 = errors.at[errors.doubtful & is_own]
        if not len(rows) or not logging_of(self.trace).omits_events:
            return rows[:0]
        # A receive that only takes its own count from its message may have failed to tick.
        brought = self.brought(rows, self.trace.process[rows].astype(np.int64))
        rows = rows[brought + self.convention.may[self.ticks_as[rows]] <= self.clock[rows]]
        for component in range(self.trace.components):
            too_low, too_high, _ = self._off(rows, np.full(len(rows), component))
            rows = rows[(self.trace.process[rows] == component) | ~(too_low | too_high)]
        return difference(rows, self.begun_before)

    @property
    def inferences(self) -> tuple[str, ...]:
        """Also names the first of the `undescribed_ticks`."""
        places = (self.trace.place(int(row)) for row in self.undescribed_ticks[:1])
        gaps = [
            f"events that no template describes also tick (first: before {place})"
            for place in places
        ]
        return (*super().inferences, *gaps)

    @property
    def _receives_tick(self) -> bool:
        """Whether receives are recorded, and each advances its process's own component by one."""
        rows = np.flatnonzero((self.trace.kind == Kind.RECEIVE) & self.timed.present)
        before = self.timed.before[rows]
        if not len(rows):
            return False
        steps = self.clock[rows] - np.where(before >= 0, self.clock[before], 0)
        return bool((steps == 1).all())

    def _link_causes(self, errors: Errors) -> Errors:
        """Separates real errors from those that only look wrong next to them.

        An event that is too high only next to one that is too low in the same component, or the
        reverse, follows from that one. A message that credits its receiver with more events than it
        had follows from the first event at another process that claimed to know of them.
        """
        cause = errors.cause.copy()
        component = errors.component
        high = isin(errors.code, (FROM_THE_FUTURE, OWN_JUMPED))
        own = self.trace.process[errors.at] == component
        for reference in (self.sends(errors.at), self.timed.before[errors.at]):
            at = among(errors.at, reference)
            low_there, high_there, right = self._off(np.maximum(reference, 0), component)
            high_there |= high[at] & (component[at] == component)
            high_there &= self.entries(errors.at, component) >= right
            opposite = (at >= 0) & np.where(high, low_there, high_there)
            cause[opposite] = at[opposite]
        claims = np.flatnonzero((errors.code == FROM_THE_FUTURE) & ~own)
        claimed, first = np.unique(component[claims], return_index=True)
        too_much = np.flatnonzero((errors.code == FROM_THE_FUTURE) & own)
        claim = among(claimed, component[too_much])
        cause[too_much[claim >= 0]] = claims[first[claim[claim >= 0]]]
        return self._merge_systematic(errors.caused_by(cause))

    def _off(self, rows: Int64, component: Int64) -> tuple[Bool, Bool, Int64]:
        """Whether each component is certainly too low or too high, and its right value."""
        before = self.timed.before[rows]
        missed = self.timed.missed[rows]
        kind = self.ticks_as[rows]
        here = self.entries(rows, component)
        earlier = self.entries(before, component)
        brought = self.brought(rows, component)
        own = self.trace.process[rows] == component
        stands = own & (here == earlier) & self.must_tick(rows) & (before >= 0)
        sure = own | ~(self._may_know_anything(rows) | (missed > 0))
        right = np.maximum(earlier, brought) + own * self.convention.may[kind]
        most = right + own * (missed + STARTED * (before < 0))
        right -= own & (before < 0)  # Clocks may count from 0.
        return (here < earlier) | (~own & (here < brought)) | stands, sure & (here > most), right

    def _merge_systematic(self, errors: Errors) -> Errors:
        """Merges the errors of two systematic mistakes.

        If a process's own component is off, everyone who hears of it seems wrong by the same
        amount. If a process merges received vectors late or never, it lacks their news at every
        receive.
        """
        rows = errors.at
        component = errors.component
        process = self.trace.process
        send = self.sends(rows)
        before = self.timed.before[rows]
        here = self.entries(rows, component)
        known = self.entries(before, component)
        brought = self.brought(rows, component)
        own = process[rows] == component
        about = (process[send] == component) & (send >= 0)
        jumped = here - np.maximum(known, brought) - self.convention.may[self.ticks_as[rows]]
        late = ~own & (about | ((before >= 0) & (self.trace.kind[before] == Kind.RECEIVE)))
        ways = (
            (
                (about | own) & (~own | (before >= 0)),
                component,
                np.where(own, jumped, brought - here),
            ),
            (late, process[rows], errors.code),
        )

        # Late merges look too low and too high in turn, so each explains the next. Choose the
        # fewest causes.
        apart = errors.caused_by(np.where(late, -1, errors.cause))
        return min(
            (merge_systematic(e, *ways) for e in (errors, apart)), key=lambda e: int(e.root.sum())
        )

    def text(self, row: int) -> str:
        """What an event did, with its vector."""
        return f"{super().text(row)}, vclock {self.column.at(int(row))}"

    def account(self, row: int, code: int, component: int) -> Account:
        """Describes one error."""
        trace = self.trace
        if trace.process[row] >= trace.components:
            return self._describe_missing_component(row)

        # The component should be the larger of what the process knew and what the message brought.
        previous = int(self.timed.before[row])
        send = int(self.sends(np.array([row]))[0])
        causes = [cause for cause in (previous, send) if cause >= 0]
        recorded, known = self.entries(np.array([row, previous]), np.full(2, component)).tolist()
        brought = int(self.brought(np.array([row]), np.array([component]))[0])
        expected = max(known, brought)
        is_own = component == trace.process[row]
        if is_own:
            expected += int(self.convention.may[self.ticks_as[row]])

        name = trace.processes[component]
        if code == FROM_THE_FUTURE and is_own:  # The message is wrong, not this clock.
            sentence = (
                f"{self.event(row)} received a message that counts {count(brought, 'event')} of "
                f"{name}, but there had been only {known}."
            )
            message_facts = {"component": name, "recorded": brought, "expected": known}
            return Account(sentence, causes, message_facts)

        template = SUMMARIES[FROM_THE_FUTURE if code == UNKNOWN_PROCESS else code]
        sentence = template.format(
            event=self.event(row),
            here=count(recorded, "event"),
            name=name,
            process=self.process(row),
            known=known,
            brought=brought,
            wanted=expected,
            earlier=self.event(previous),
        )
        facts = {"component": name, "recorded": recorded, "expected": expected}
        if trace.components > MAX_SHOWN:
            return Account(sentence, causes, facts)

        # A short vector is also shown whole, next to the correct one.
        clock, correct, is_exact = self._corrected(row, component, expected)
        if correct == clock:
            return Account(sentence, causes, facts)
        should_be = correct if is_exact else f"at least {correct}"
        claim = self.should_be(row, "vector clock", clock, should_be)
        predicate = sentence[len(self.event(row)) :]
        facts |= {"recorded clock": clock, "expected clock": correct}
        picture = self._picture(row, causes, correct, is_exact)
        return Account(f"{claim} It{predicate}", causes, facts, picture)

    def _describe_missing_component(self, row: int) -> Account:
        """Describes a vector that has no component for its own process."""
        process = self.process(row)
        components = listed(self.trace.processes[: self.trace.components])
        sentence = (
            f"{self.event(row)} records a vector clock that has components for {components}, "
            f"not for {process}."
        )
        return Account(sentence, [], {"recorded": process, "expected": components})

    def _picture(
        self, row: int, causes: list[int], right: list[int], is_exact: bool
    ) -> dict[str, Any] | None:
        """An event's vector below those of its causes, one column for each process."""
        if len(right) > self.trace.components:
            return None
        every = np.arange(len(right))
        stamps = {
            at: self.entries(np.full(len(every), at), every).tolist() for at in (*causes, row)
        }
        expected = [
            n if is_exact or n == had else f"at least {n}"
            for n, had in zip(right, stamps[row], strict=True)
        ]
        columns = [f"events of {name}" for name in self.trace.processes[: len(right)]]
        return comparison(self.execution, "vector", row, stamps, expected, columns)

    def _corrected(
        self, row: int, component: int, wanted: int
    ) -> tuple[list[int], list[int], bool]:
        """An event's vector, and the nearest right one.

        It also returns whether the recording rules out larger ones.

        component, wanted: the component that is wrong, and its right value.
        """
        clock = self.column.at(row) or []
        every = np.arange(max(len(clock), self.trace.components))
        rows = np.full(len(every), row)
        own = every == self.trace.process[row]
        here = self.entries(rows, every)
        before = self.timed.before[rows]
        least = np.maximum(self.entries(before, every), self.brought(rows, every))
        least += own & self.must_tick(rows) & (before >= 0)
        too_low, too_high, _ = self._off(rows, every)
        right = np.where(too_low | too_high, least, here)
        right[component] = wanted if here[component] > wanted else least[component]
        unseen = self._may_know_anything(rows)[0] or self.timed.missed[row]
        return here.tolist(), right.tolist(), not unseen or bool((right < here).any())


@immutable
class Contradicted(Facts):
    """Events that know of another event whose vector contradicts theirs.

    Attributes
    ----------
    component: the other event's process.
    other: its row; -1 if it is not recorded.
    follows: whether either process has a clock that is already wrong on its own.
    """

    process: Int64
    component: Int64
    other: Int64
    follows: Bool

    @classmethod
    def of(cls, clocks: VectorClocks, pairs: Contradictions) -> Contradicted:
        """The contradictions between events that have usable timestamps."""
        process = clocks.trace.process
        present = clocks.timed.present.copy()
        present[clocks.merged_early] = True
        wrong = np.bincount(process[clocks.errors.at], minlength=len(clocks.trace.processes)) > 0
        own_component = process[pairs.rows].astype(np.int64)
        other_component = pairs.components
        known = cls(
            pairs.rows,
            own_component,
            other_component,
            pairs.others,
            wrong[own_component] | wrong[other_component],
        )
        return known[present[known.at] & ((known.other < 0) | present[known.other])]


def _stamps_only_snapshots(execution: Execution) -> bool:
    """Whether only recorded states have vectors.

    Those give a cut, and leave out every event that ticked.
    """
    trace = execution.trace
    if "snapshot.record" not in trace.names or "vclock" not in trace:
        return False
    is_state = trace.named("snapshot.record", "snapshot.channel_state")
    return bool(is_state[trace.columns["vclock"].filled].all())


@rule(
    VectorClocks,
    "clock.vector",
    "event",
    fields=("vclock", "carried.vclock", "message"),
    allows_for_missing=True,
    applies=VectorClocks.recorded,
    superseded=_stamps_only_snapshots,
)
def vector(clocks: VectorClocks) -> Finding:
    """Recorded vector timestamps match those that follow from program order and messages."""
    return judge_each_run(clocks, _judge)


def _judge(clocks: VectorClocks) -> Finding:
    late = len(clocks.begun_before)
    facts = {"events with unknown sends": clocks.unsent, "processes that had begun before": late}
    others = [check_contradictions(clocks)]
    if not len(others[0].broken):
        others.append(
            count_sends(
                clocks, lambda rows, p: clocks.entries(rows, np.full(len(rows), p)), MISSING_MERGE
            )
        )
    return clocks.finding(*others, facts=facts)


def check_contradictions(clocks: VectorClocks) -> Finding:
    """Compares vectors across processes if some event may have received an unknown message. O(n p).

    Otherwise the rules for single events are enough.
    """
    if not (clocks.learned & clocks.timed.present).any():
        return Finding(0)
    trace = clocks.trace
    program = clocks.execution.program_order
    recovered = clocks.execution.happens_before.recovered
    if recovered and not trace.is_kind(Kind.SEND, Kind.RECEIVE).any():
        certain = possible = recovered.contradictions
    else:
        certain = possible = Contradictions.of(trace, program, np.ones(len(Kind), np.bool_))
    if len(possible.rows):
        certain = Contradictions.of(trace, program, clocks.convention.must)
    known = Contradicted.of(clocks, certain)
    doubtful = Contradicted.of(clocks, possible)
    known = known[known.other >= 0]
    groups = known[~known.follows].per("process", "component")
    following = len(known) - len(groups)
    undecided = difference(doubtful[~doubtful.follows].at, known.at)
    return Finding(
        clocks.timed.count - len(undecided),
        groups,
        lambda group: _violation(clocks, group),
        undecided=undecided,
        why=clocks.unless_complete(
            "its counts of other processes are correct only if events are missing"
        ),
        facts={"contradictions that follow from these": following} if following else {},
    )


def _violation(clocks: VectorClocks, group: Contradicted) -> Violation:
    """Describes the first contradiction between one process and another."""
    trace = clocks.trace
    row = int(group.at[0])
    other_row = int(group.other[0])
    event = clocks.event(row)
    other_event = clocks.event(other_row)
    components = np.arange(trace.components)
    vector = clocks.entries(np.full(len(components), row), components).tolist()
    other_vector = clocks.entries(np.full(len(components), other_row), components).tolist()

    not_merged = [c for c in range(trace.components) if other_vector[c] > vector[c]]
    if not_merged:
        code = MISSING_MERGE
        other_process = int(group.component[0])
        component = not_merged[0]
        name = trace.processes[component]
        recorded = vector[component]
        expected = other_vector[component]
        facts = {"component": name, "recorded": recorded, "expected": expected}
        sentence = (
            f"{event} counts {count(vector[other_process], 'event')} of "
            f"{trace.processes[other_process]}, so it follows {other_event}. "
            f"But {other_event} counts {count(expected, 'event')} of {name}, "
            f"and {event} counts only {recorded}."
        )
    else:
        code = FROM_THE_FUTURE
        component = int(trace.process[row])
        facts = {"component": trace.processes[component], "recorded": other_vector[component]}
        sentence = (
            f"The clocks of {event} and {other_event} each include the other event, "
            "so neither can have happened first."
        )
    return clocks.report(code, Account(sentence, [other_row], facts), row, len(group) - 1)
