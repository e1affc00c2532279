"""Partitions: append-only logs with offsets, each read by one consumer of a group at a time.

Kreps, Narkhede & Rao 2011, "Kafka: a Distributed Messaging System for Log Processing". The
definition of a lost record follows Jepsen's Kafka workload, from its analysis of Redpanda 21.10.1
(2022).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.rules.answers import MAYBE, NO, answer
from tracekit.checks.rules.facts import Facts, expand_ranges, first_difference
from tracekit.checks.rules.real_time import RealTime
from tracekit.checks.rules.rule import Finding, every, one, rule
from tracekit.checks.rules.table import Table
from tracekit.checks.rules.timeline import Timeline
from tracekit.results import Violation
from tracekit.trace.schema import Kind
from tracekit.vocabulary.partition import RECORDS

HANDED_OVER = Statement(
    Why.AMBIGUOUS,
    "no consumer got it, but the one that took over the partition may have started after it on "
    "purpose",
)
UNASSIGNED = Statement(
    Why.EVENTS_MISSING,
    "the consumer may have started over; record partition.assign where it is assigned the "
    "partition or seeks",
)
OVERTAKEN = Statement(
    Why.EVENTS_MISSING,
    "the consumer skipped this record and got it later, which only an unrecorded seek or consumer "
    "explains (--complete declares that no event is missing)",
)


@immutable
class Records(Facts):
    """Records at their offsets."""

    partition: Int64
    offset: Int64
    record: Int64


@immutable
class Deliveries(Records):
    """Records that consumers receive, sorted by consumer, then by partition, then in program order.

    Attributes
    ----------
    consumer: a code for the process and its start. A process in several groups is a consumer in
        each.
    since: where the consumer was last assigned the partition, or gave it up; -1 if that is not
        recorded.
    held: whether that event was an assignment.
    """

    consumer: Int64
    group: Int64
    since: Int64
    held: Bool


@immutable
class Assignments(Facts):
    """Events at which partitions are assigned or revoked."""

    partition: Int64
    group: Int64


class Partitions(Timeline):
    """The partition events of a run."""

    @cached_property
    def partition(self) -> Int64:
        """The partition that each event is about."""
        return self.values("partition.name")

    @cached_property
    def appended(self) -> Records:
        """Acknowledged records."""
        return self.records_at(self.named("partition.append") & self.has_offset)

    @cached_property
    def delivered(self) -> Deliveries:
        """See `Deliveries`."""
        got = self.named("partition.deliver")
        taken = self.named("partition.assign")
        of = self.records_at(got | taken | self.named("partition.revoke"))
        consumer: Int64 = np.cumsum(self.first | self.kind(Kind.CRASH, Kind.RESTART))
        group = self.values("partition.group")[of.at]
        steps = Deliveries(
            **of.columns, consumer=consumer[of.at], group=group, since=of.at, held=taken[of.at]
        )
        groups = steps.per("consumer", "group", "partition")
        steps = groups.facts
        turn = np.maximum.accumulate(np.where(got[steps.at], -1, np.arange(len(steps))))
        # An event that names no partition or offset may be about any.
        known = (turn >= groups.bounds[groups.of]) & ~isin(
            self.process[steps.at], self.process[self.nameless]
        )
        steps = replace(
            steps, since=np.where(known, steps.at[turn], -1), held=known & steps.held[turn]
        )
        return steps[(got & self.has_offset)[steps.at]]

    @cached_property
    def follows(self) -> Bool:
        """Whether each delivery after the first belongs to the same assignment as the previous
        one.
        """
        same: Bool = np.diff(self.delivered.codes("consumer", "group", "partition", "since")) == 0
        return same

    @cached_property
    def has_offset(self) -> Bool:
        """Which events name their partition and offset."""
        has_offset: Bool = (self.partition >= 0) & (self.numbers("partition.offset") >= 0)
        return has_offset

    @cached_property
    def nameless(self) -> Int64:
        """Events that lack the partition or offset that they need. Assignments need no offset."""
        records = self.named("partition.append", "partition.deliver") & ~self.has_offset
        assignments = self.named("partition.assign", "partition.revoke") & (self.partition < 0)
        return np.flatnonzero(records | assignments)

    def assignments(self, at: Int64) -> Assignments:
        """The assignments or revocations at these positions."""
        return Assignments(at, self.partition[at], self.values("partition.group")[at])

    def records_at(self, chosen: Bool) -> Records:
        """The records that some events are about."""
        at = np.flatnonzero(chosen)
        offset = self.numbers("partition.offset")
        record = self.values("partition.record")
        return Records(at, self.partition[at], offset[at], record[at])

    def offset(self, at: int) -> str:
        """Names the offset of an event's record: ``offset 3 of orders/0``."""
        return f"offset {self.value('partition.offset', at)} of {self.value('partition.name', at)}"

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """Who appended and who received each record, at and next to the offsets in question."""
        table = Table(self, positions)
        offset = self.numbers("partition.offset")
        near = sorted(
            {
                int(offset[at]) + step
                for at in positions
                if self.has_offset[at]
                for step in (-1, 0, 1)
            }
        )
        if not near:
            return None
        for records, verb in ((self.appended, "appends"), (self.delivered, "gets")):
            for at in records.at[
                (records.partition == self.partition[positions[-1]]) & isin(records.offset, near)
            ]:
                record = (
                    self.value("partition.record", at) if "partition.record" in self.trace else None
                )
                table.add(
                    at,
                    f"{self.name(at)} {verb}",
                    f"offset {offset[at]}",
                    "✓" if record is None else record,
                )
        return table.picture(
            f"Records of {self.value('partition.name', positions[-1])}",
            (f"offset {k}" for k in near),
        )


@rule(
    Partitions,
    "partition.one-record",
    "offset",
    "partition.name",
    "partition.offset",
    "partition.record",
    reads=(),
    selects=RECORDS,
)
def one_record(p: Partitions) -> Finding:
    """An offset of a partition has one record, whoever appends or receives it."""
    records = p.appended + p.delivered
    records = p.in_file_order(records[records.record >= 0])

    def describe(alike: Records) -> Violation:
        first, second = first_difference(alike, "record")[1].at.tolist()
        one, other = (str(p.value("partition.record", at)) for at in (first, second))
        return p.violation(
            "two-records-at-one-offset",
            f"Two different records are at {p.offset(first)}: {p.name(first)} recorded {one}, "
            f"and {p.name(second)} recorded {other}. An offset must hold only one record.",
            [(at, p.text(at)) for at in (first, second)],
            facts={"records": [one, other]},
            rivals=(first, second),
        )

    return one(
        "record",
        per=["partition", "offset"],
        of=records,
        describe=describe,
        certain=np.full(len(records), True),
    )


@rule(
    Partitions,
    "partition.durability",
    "acknowledged record",
    "partition.name",
    "partition.offset",
    reads=("partition.group",),
)
def durability(p: Partitions) -> Finding:
    """No consumer skips an acknowledged record that nobody ever receives."""
    appended = p.appended.first("partition", "offset")
    got = p.delivered
    received = appended.among(got, "partition", "offset")
    missing = appended[~received]
    steps = np.flatnonzero(p.follows & (np.diff(got.offset) > 1))
    whose = got.codes("group", "partition")
    by = order_by(whose, got.offset)  # What a group received, across its consumers.
    gaps = np.flatnonzero((np.diff(whose[by]) == 0) & (np.diff(got.offset[by]) > 1))
    low = np.append(steps, by[gaps])
    high = np.append(steps + 1, by[gaps + 1])
    # Find the missing records between two deliveries by coding all three in one order of partition
    # and offset.
    codes = (missing + got[low] + got[high]).codes("partition", "offset")
    positions, before, after = np.split(codes, [len(missing), len(missing) + len(low)])
    step, case = expand_ranges(
        np.searchsorted(positions, before), np.searchsorted(positions, after)
    )
    sure = got.held[low[step]] & (step < len(steps))
    by = order_by(case, ~sure, step)
    passed, which = np.unique(case[by], return_index=True)
    step = step[by[which]]
    sure = sure[by[which]]
    why = UNASSIGNED if (~sure & (step < len(steps))).any() else HANDED_OVER

    def describe(i: int) -> Violation:
        at = int(missing.at[passed[i]])
        before, after = got.at[[low[step[i]], high[step[i]]]].tolist()
        offsets = [p.value("partition.offset", position) for position in (before, after)]
        return p.violation(
            "acknowledged-record-lost",
            f"The record at {p.offset(at)} is lost. It was acknowledged at {p.name(at)}, "
            f"but {p.name(after)} jumped from offset {offsets[0]} to {offsets[1]}, "
            "and no consumer got it. Acknowledged records must be delivered.",
            [(position, p.text(position)) for position in (at, before, after)],
            facts={"passed by": p.name(after)},
        )

    return every(
        missing[passed],
        answer(False, sure),
        describe,
        why,
        examined=int(received.sum()) + len(passed),
        rests_on=(
            Statement(
                Assumed.CONVENTION, "records: none is removed by compaction or retention (assumed)"
            ),
        )
        if sure.any()
        else (),
    )


def _overtaken(p: Partitions, back: Int64) -> Bool:
    """Which backward steps fetch a record that the consumer had skipped and that its group receives
    only there.

    No rebalance explains that, because a group resumes after what it has received.
    """
    got = p.delivered
    if not len(back) or len(p.nameless):
        return np.zeros(len(back), np.bool_)
    _, same, times = np.unique(
        got.codes("group", "partition", "offset"), return_inverse=True, return_counts=True
    )
    first = np.maximum.accumulate(np.where(np.append(False, p.follows), 0, np.arange(len(got))))
    refetched: Bool = (times[same] == 1) & (got.offset[first] < got.offset) & (got.since < 0)
    return refetched[back]


@rule(
    Partitions,
    "partition.order",
    "delivery",
    "partition.name",
    "partition.offset",
    reads=("partition.group",),
)
def order(p: Partitions) -> Finding:
    """Between assignments, a consumer receives the records of a partition in offset order."""
    got = p.delivered
    back = np.flatnonzero(p.follows & (np.diff(got.offset) < 0)) + 1
    overtaken = _overtaken(p, back)
    proven = overtaken & p.gaps.declared_whole.issuperset(p.trace.processes)
    sure = got.held[back] | proven

    def describe(i: int) -> Violation:
        before, at = got.at[back[i] - 1 : back[i] + 1].tolist()
        return p.violation(
            "went-back",
            f"{p.name(at)} got {p.offset(at)} after offset {p.value('partition.offset', before)}, "
            "without a new assignment in between. Records of a partition must be delivered in "
            "offset order.",
            [
                (position, p.text(position))
                for position in (int(got.since[back[i]]), before, at)
                if position >= 0
            ],
            facts={"consumer": p.name(at)},
        )

    return every(
        got[back],
        answer(False, sure),
        describe,
        OVERTAKEN if overtaken[~sure][:1].any() else UNASSIGNED,
        examined=len(got),
        rests_on=(Statement(Assumed.COVERAGE, "consumers: every seek is recorded (assumed)"),)
        if proven.any()
        else (),
    )


@rule(
    Partitions,
    "partition.ownership",
    "delivery",
    "partition.name",
    "partition.offset",
    reads=("partition.group",),
)
def ownership(p: Partitions) -> Finding:
    """A consumer that gave up a partition receives nothing more from it once another of its group
    has it.
    """
    assigned = p.named("partition.assign")
    late = p.delivered[(p.delivered.since >= 0) & ~p.delivered.held]
    late = late[::-1].first("since")  # The last one after each revocation is late if any is.
    given = p.assignments(late.since)
    taken = p.assignments(np.flatnonzero(assigned))
    case, other = given.join(taken, "partition", "group")
    time = RealTime(p, np.concatenate([late.at, given.at, taken.at]))
    assigns = p.in_run(lambda run: run.shows(run.named("partition.assign")))
    proven = assigns[p.process[late.at[case]]] & (
        p.process[late.at[case]] != p.process[taken.at[other]]
    )
    proven &= time.before(given.at[case], taken.at[other]) & time.before(
        taken.at[other], late.at[case]
    )
    answers = np.full(len(late), MAYBE)
    answers[case[proven]] = NO

    def describe(i: int) -> Violation:
        at = int(late.at[i])
        revoked = int(given.at[i])
        new = int(taken.at[other[proven & (case == i)][0]])
        return p.violation(
            "work-after-revocation",
            f"{p.name(at)} got {p.offset(at)} after it had given up the partition and "
            f"{p.name(new)} had been assigned it. Only the consumer that owns a partition may get "
            "its records.",
            [(position, p.text(position)) for position in (revoked, new, at)],
            facts={"consumers": [p.name(at), p.name(new)]},
        )

    why = Statement(
        Why.ORDER_UNKNOWN,
        "its consumer had given up the partition, but it is not known whether another owned it by "
        "then",
    )
    return every(
        late,
        answers,
        describe,
        why,
        examined=len(p.delivered),
        rests_on=(Statement(Assumed.REAL_TIME, f"order between consumers: {time.text}"),)
        if len(late)
        else (),
    )
