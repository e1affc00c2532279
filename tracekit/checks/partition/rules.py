"""Partitions: append-only logs with offsets, each read by one consumer of a group at a time.

Kreps, Narkhede & Rao 2011, "Kafka: a Distributed Messaging System for Log Processing". The
definition of a lost record follows Jepsen's Kafka workload, from its analysis of Redpanda 21.10.1
(2022).
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Key, Statement, Why
from tracekit.checks.rules.answers import MAYBE, NO, answer
from tracekit.checks.rules.facts import Facts, expand_ranges, first_difference
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.real_time import RealTime
from tracekit.checks.rules.rule import Finding, every, one, rule
from tracekit.checks.rules.timeline import Timeline
from tracekit.order.physical_clocks.sources import assume_order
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
    "the consumer may have started over",
).with_step("record partition.assign where it is assigned the partition or seeks")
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


@immutable
class Jumps(Facts):
    """Pairs of consecutive deliveries that leave out some offsets. `at` is the second of each.

    Attributes
    ----------
    before, after: their rows in `Partitions.delivered`.
    by_one_consumer: whether they are consecutive for one consumer, rather than for its group.
    """

    before: Int64
    after: Int64
    by_one_consumer: Bool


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
        delivers = self.named("partition.deliver")
        assigns = self.named("partition.assign")
        records = self.records_at(delivers | assigns | self.named("partition.revoke"))
        consumer: Int64 = np.cumsum(self.first | self.kind(Kind.CRASH, Kind.RESTART))
        steps = Deliveries(
            **records.columns,
            consumer=consumer[records.at],
            group=self.values("partition.group")[records.at],
            since=records.at,
            held=assigns[records.at],
        )
        streams = steps.per("consumer", "group", "partition")
        steps = streams.facts

        # Find the last assignment or revocation up to each step.
        last_change = np.maximum.accumulate(np.where(delivers[steps.at], -1, np.arange(len(steps))))
        in_same_stream = last_change >= streams.bounds[streams.of]
        # An event that names no partition or offset may be about any.
        has_vague_events = isin(self.process[steps.at], self.process[self.nameless])
        is_known = in_same_stream & ~has_vague_events

        since = np.where(is_known, steps.at[last_change], -1)
        steps = replace(steps, since=since, held=is_known & steps.held[last_change])
        return steps[(delivers & self.has_offset)[steps.at]]

    @cached_property
    def follows(self) -> Bool:
        """Whether each delivery after the first is in the same assignment as the previous one."""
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
        table = PictureTable(self, positions)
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
            in_partition = records.partition == self.partition[positions[-1]]
            for at in records.at[in_partition & isin(records.offset, near)]:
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
    is_delivered = appended.among(p.delivered, "partition", "offset")
    undelivered = appended[~is_delivered]

    # Find the undelivered records that lie within a jump, by coding them and both ends of each jump
    # in one order of partition and offset.
    jumps = _find_jumps(p)
    ends = p.delivered[jumps.before] + p.delivered[jumps.after]
    codes = (undelivered + ends).codes("partition", "offset")
    records, low, high = np.split(codes, [len(undelivered), len(undelivered) + len(jumps)])
    jump, record = expand_ranges(np.searchsorted(records, low), np.searchsorted(records, high))

    # A jump proves a loss only within one recorded assignment. For each record, prefer such a jump.
    is_proof = p.delivered.held[jumps.before[jump]] & jumps.by_one_consumer[jump]
    by_preference = order_by(record, ~is_proof, jump)
    skipped, first = np.unique(record[by_preference], return_index=True)
    best_jumps = jumps[jump[by_preference[first]]]
    is_lost = is_proof[by_preference[first]]

    def describe(case: int) -> Violation:
        before, after = p.delivered.at[[best_jumps.before[case], best_jumps.after[case]]].tolist()
        return _describe_lost_record(p, int(undelivered.at[skipped[case]]), before, after)

    lacks_assignment = ~is_lost & best_jumps.by_one_consumer
    no_retention = Statement(
        Assumed.CONVENTION, "records: none is removed by compaction or retention (assumed)"
    )
    return every(
        undelivered[skipped],
        answer(False, known=is_lost),
        describe,
        UNASSIGNED if lacks_assignment.any() else HANDED_OVER,
        examined=int(is_delivered.sum()) + len(skipped),
        rests_on=(no_retention,) if is_lost.any() else (),
    )


def _find_jumps(p: Partitions) -> Jumps:
    """The jumps of single consumers, followed by those of groups across their consumers."""
    delivered = p.delivered
    in_consumer = np.flatnonzero(p.follows & (np.diff(delivered.offset) > 1))

    stream = delivered.codes("group", "partition")
    by_offset = order_by(stream, delivered.offset)
    same_stream = np.diff(stream[by_offset]) == 0
    in_group = np.flatnonzero(same_stream & (np.diff(delivered.offset[by_offset]) > 1))

    before = concat(in_consumer, by_offset[in_group])
    after = concat(in_consumer + 1, by_offset[in_group + 1])
    by_one_consumer = np.arange(len(before)) < len(in_consumer)
    return Jumps(delivered.at[after], before, after, by_one_consumer)


def _describe_lost_record(p: Partitions, at: int, before: int, after: int) -> Violation:
    """Describes the record appended at `at`, which a consumer skipped between two deliveries."""
    from_offset = p.value("partition.offset", before)
    to_offset = p.value("partition.offset", after)
    return p.violation(
        "acknowledged-record-lost",
        f"The record at {p.offset(at)} is lost. It was acknowledged at {p.name(at)}, "
        f"but {p.name(after)} jumped from offset {from_offset} to {to_offset}, "
        "and no consumer got it. Acknowledged records must be delivered.",
        [(event, p.text(event)) for event in (at, before, after)],
        facts={"passed by": p.name(after)},
    )


def _overtaken(p: Partitions, backward: Int64) -> Bool:
    """Which backward steps fetch a record that the consumer skipped and its group gets only there.

    No rebalance explains that, because a group resumes after what it has received.
    """
    delivered = p.delivered
    if not len(backward) or len(p.nameless):
        return np.zeros(len(backward), np.bool_)
    codes = delivered.codes("group", "partition", "offset")
    _, record, deliveries = np.unique(codes, return_inverse=True, return_counts=True)
    is_only_delivery = deliveries[record] == 1

    continues = concat(False, p.follows)
    first_row = np.maximum.accumulate(np.where(continues, 0, np.arange(len(delivered))))
    started_before_it = delivered.offset[first_row] < delivered.offset
    was_overtaken: Bool = is_only_delivery & started_before_it & (delivered.since < 0)
    return was_overtaken[backward]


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
    delivered = p.delivered
    backward = np.flatnonzero(p.follows & (np.diff(delivered.offset) < 0)) + 1

    # Without a recorded assignment, a step back is wrong only if no rebalance explains it and the
    # logs are complete.
    overtaken = _overtaken(p, backward)
    proven_by_coverage = overtaken & p.gaps.declared_whole.issuperset(p.trace.processes)
    is_certain = delivered.held[backward] | proven_by_coverage

    seeks_recorded = Statement(Assumed.COVERAGE, "consumers: every seek is recorded (assumed)")
    return every(
        delivered[backward],
        answer(False, known=is_certain),
        lambda case: _describe_step_back(p, backward[case]),
        OVERTAKEN if overtaken[~is_certain][:1].any() else UNASSIGNED,
        examined=len(delivered),
        rests_on=(seeks_recorded,) if proven_by_coverage.any() else (),
    )


def _describe_step_back(p: Partitions, delivery: int) -> Violation:
    previous, at = p.delivered.at[delivery - 1 : delivery + 1].tolist()
    assigned_at = int(p.delivered.since[delivery])
    events = [assigned_at, previous, at] if assigned_at >= 0 else [previous, at]
    return p.violation(
        "went-back",
        f"{p.name(at)} got {p.offset(at)} after offset {p.value('partition.offset', previous)}, "
        "without a new assignment in between. Records of a partition must be delivered in "
        "offset order.",
        [(event, p.text(event)) for event in events],
        facts={"consumer": p.name(at)},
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
    # If any delivery after a revocation is too late, then the last one is.
    after_revocation = p.delivered[(p.delivered.since >= 0) & ~p.delivered.held]
    deliveries = after_revocation[::-1].first("since")
    revocations = p.assignments(deliveries.since)
    assignments = p.assignments(np.flatnonzero(p.named("partition.assign")))
    time = RealTime(p, np.concatenate([deliveries.at, revocations.at, assignments.at]))

    # Look for an assignment to another consumer between the revocation and the delivery.
    case, assignment = revocations.join(assignments, "partition", "group")
    revoked_at = revocations.at[case]
    assigned_at = assignments.at[assignment]
    delivered_at = deliveries.at[case]
    consumer = p.process[delivered_at]
    to_another = consumer != p.process[assigned_at]
    in_between = time.before(revoked_at, assigned_at) & time.before(assigned_at, delivered_at)
    # A consumer that records no assignments may have gotten the partition back.
    records_assignments = p.logs_sort(lambda run: run.named("partition.assign"))
    is_proof = to_another & in_between & records_assignments[consumer]

    answers = np.full(len(deliveries), MAYBE)
    answers[case[is_proof]] = NO

    def describe(row: int) -> Violation:
        proof = np.flatnonzero(is_proof & (case == row))[0]
        return _describe_late_delivery(
            p, revoked_at[proof], assigned_at[proof], delivered_at[proof]
        )

    why = Statement(
        Why.ORDER_UNKNOWN,
        "its consumer had given up the partition, but it is not known whether another owned it by "
        "then",
        key=Key.NEEDS_FINER_TIMES,
    )
    order = assume_order("order between consumers", time.text)
    rests_on = (order,) if len(deliveries) else ()
    return every(deliveries, answers, describe, why, examined=len(p.delivered), rests_on=rests_on)


def _describe_late_delivery(p: Partitions, revoked_at: int, assigned_at: int, at: int) -> Violation:
    old_owner = p.name(at)
    new_owner = p.name(assigned_at)
    return p.violation(
        "work-after-revocation",
        f"{old_owner} got {p.offset(at)} after it had given up the partition and {new_owner} had "
        "been assigned it. Only the consumer that owns a partition may get its records.",
        [(event, p.text(event)) for event in (revoked_at, assigned_at, at)],
        facts={"consumers": [old_owner, new_owner]},
    )
