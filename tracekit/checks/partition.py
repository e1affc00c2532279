"""Partitions: append-only logs with offsets, each read by one consumer of a group at a time.

Kreps, Narkhede & Rao 2011, "Kafka: a Distributed Messaging System for Log Processing"; what it means that a record is
lost: Jepsen's workload for Kafka, in its analysis of Redpanda 21.10.1 (2022).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.words import count
from tracekit.results import Violation
from tracekit.rules.answers import MAYBE, NO, answer
from tracekit.rules.facts import Facts, expand_ranges, first_difference
from tracekit.rules.fields import missing_fields
from tracekit.rules.real_time import RealTime
from tracekit.rules.rule import Finding, every, one, rule
from tracekit.rules.table import Table
from tracekit.rules.timeline import Timeline
from tracekit.trace.schema import Kind

HANDED_OVER = "nobody got it, but the consumer that took the partition over may have begun behind it on purpose"
UNASSIGNED = "the consumer may have begun anew: record partition.assign where it is assigned the partition or seeks"
OVERTAKEN = (
    "the consumer passed this record and got it later, which only an unrecorded seek or consumer explains "
    "(--complete: no event is missing)"
)


@immutable
class Records(Facts):
    """Records at their offsets."""

    partition: Int64
    offset: Int64
    record: Int64


@immutable
class Deliveries(Records):
    """Records that consumers get: consumer after consumer, partition after partition, each in program order.

    Attributes
    ----------
    consumer: a number for the process and its start; one that is of several groups is a consumer in each.
    since: where the consumer was last assigned the partition, or gave it up; -1: not recorded.
    held: whether it was assigned the partition there.
    """

    consumer: Int64
    group: Int64
    since: Int64
    held: Bool


@immutable
class Turns(Facts):
    """Where partitions are assigned or given up."""

    partition: Int64
    group: Int64


class Partitions(Timeline):
    """What events say of partitions."""

    @cached_property
    def partition(self) -> Int64:
        """Which partition each event is about."""
        return self.values("partition.name")

    @cached_property
    def appended(self) -> Records:
        """Acknowledged records."""
        return self._records(self.named("partition.append") & self.placed)

    @cached_property
    def delivered(self) -> Deliveries:
        """See `Deliveries`."""
        got, taken = self.named("partition.deliver"), self.named("partition.assign")
        of = self._records(got | taken | self.named("partition.revoke"))
        consumer: Int64 = np.cumsum(self.first | self.kind(Kind.CRASH, Kind.RESTART))
        group = self.values("partition.group")[of.at]
        steps = Deliveries(**of.columns, consumer=consumer[of.at], group=group, since=of.at, held=taken[of.at])
        groups = steps.per("consumer", "group", "partition")
        steps = groups.facts
        turn = np.maximum.accumulate(np.where(got[steps.at], -1, np.arange(len(steps))))
        # An event that does not say of which partition or offset may be of any
        known = (turn >= groups.bounds[groups.of]) & ~isin(self.process[steps.at], self.process[self.nameless])
        steps = replace(steps, since=np.where(known, steps.at[turn], -1), held=known & steps.held[turn])
        return steps[(got & self.placed)[steps.at]]

    @cached_property
    def follows(self) -> Bool:
        """Whether each delivery but the first belongs to the same assignment as the one before it."""
        same: Bool = np.diff(self.delivered.codes("consumer", "group", "partition", "since")) == 0
        return same

    @cached_property
    def placed(self) -> Bool:
        """Which events say of which partition and offset they are."""
        placed: Bool = (self.partition >= 0) & (self.numbers("partition.offset") >= 0)
        return placed

    @cached_property
    def nameless(self) -> Int64:
        """Events that should say so, and do not; those of assignments need no offset."""
        records = self.named("partition.append", "partition.deliver") & ~self.placed
        turns = self.named("partition.assign", "partition.revoke") & (self.partition < 0)
        return np.flatnonzero(records | turns)

    def turns(self, at: Int64) -> Turns:
        """Assignments or revocations at some places."""
        return Turns(at, self.partition[at], self.values("partition.group")[at])

    def _records(self, chosen: Bool) -> Records:
        at = np.flatnonzero(chosen)
        offset, record = self.numbers("partition.offset"), self.values("partition.record")
        return Records(at, self.partition[at], offset[at], record[at])

    def offset(self, at: int) -> str:
        """The place of an event's record, for a sentence: ``offset 3 of orders/0``."""
        return f"offset {self.value('partition.offset', at)} of {self.value('partition.name', at)}"

    def picture(self, places: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """Who appended and who got which record, at the offsets in question and next to them."""
        table, offset = Table(self, places), self.numbers("partition.offset")
        near = sorted({int(offset[at]) + step for at in places if self.placed[at] for step in (-1, 0, 1)})
        if not near:
            return None
        for records, verb in ((self.appended, "appends"), (self.delivered, "gets")):
            for at in records.at[(records.partition == self.partition[places[-1]]) & isin(records.offset, near)]:
                record = self.value("partition.record", at) if "partition.record" in self.trace else None
                table.add(at, f"{self.name(at)} {verb}", f"offset {offset[at]}", "✓" if record is None else record)
        return table.picture(f"Records of {self.value('partition.name', places[-1])}", (f"offset {k}" for k in near))

    def unreadable(self, *needs: str) -> tuple[str, ...]:
        """Events that do not say where."""
        found = self.nameless
        why = f"{count(len(found), 'event')} without partition.name or partition.offset"
        return missing_fields(self.execution, *needs) or tuple(f"{why} (first: {self.event(at)})" for at in found[:1])


@rule(Partitions, "partition.one-record", "offset", "partition.name", "partition.offset", "partition.record")
def one_record(p: Partitions) -> Finding:
    """An offset of a partition has one record, whoever appends or gets it."""
    records = p.appended + p.delivered
    records = p.in_file_order(records[records.record >= 0])

    def describe(alike: Records) -> Violation:
        first, second = first_difference(alike, "record")[1].at.tolist()
        one, other = (str(p.value("partition.record", at)) for at in (first, second))
        return p.violation(
            "two-records-at-one-offset",
            f"Two records are at {p.offset(first)}: {one} as {p.name(first)} recorded it, and {other} as "
            f"{p.name(second)} did. An offset must have one record.",
            [(at, p.text(at)) for at in (first, second)], facts={"records": [one, other]},
            rivals=(first, second),
        )  # fmt: skip

    return one(
        "record", per=["partition", "offset"], of=records, describe=describe, certain=np.full(len(records), True)
    )


@rule(Partitions, "partition.durability", "acknowledged record", "partition.name", "partition.offset")
def durability(p: Partitions) -> Finding:
    """No consumer passes an acknowledged record that nobody ever gets."""
    appended, got = p.appended.first("partition", "offset"), p.delivered
    found = appended.among(got, "partition", "offset")
    missing, steps = appended[~found], np.flatnonzero(p.follows & (np.diff(got.offset) > 1))
    whose = got.codes("group", "partition")
    by = order_by(whose, got.offset)  # what a group got, whichever consumer it was
    gaps = np.flatnonzero((np.diff(whose[by]) == 0) & (np.diff(got.offset[by]) > 1))
    low, high = np.append(steps, by[gaps]), np.append(steps + 1, by[gaps + 1])
    # Which of the missing records lie between two deliveries: all three in one order of partitions and offsets
    codes = (missing + got[low] + got[high]).codes("partition", "offset")
    places, before, after = np.split(codes, [len(missing), len(missing) + len(low)])
    step, case = expand_ranges(np.searchsorted(places, before), np.searchsorted(places, after))
    sure = got.held[low[step]] & (step < len(steps))
    by = order_by(case, ~sure, step)
    passed, which = np.unique(case[by], return_index=True)
    step, sure = step[by[which]], sure[by[which]]
    why = UNASSIGNED if (~sure & (step < len(steps))).any() else HANDED_OVER

    def describe(i: int) -> Violation:
        at, (before, after) = int(missing.at[passed[i]]), got.at[[low[step[i]], high[step[i]]]].tolist()
        offsets = [p.value("partition.offset", place) for place in (before, after)]
        return p.violation(
            "acknowledged-record-lost",
            f"The record at {p.offset(at)} is lost: it was acknowledged at {p.name(at)}, but {p.name(after)} went on "
            f"from offset {offsets[0]} to {offsets[1]}, and nobody got it. Acknowledged records must be delivered.",
            [(place, p.text(place)) for place in (at, before, after)], facts={"passed by": p.name(after)},
        )  # fmt: skip

    return every(
        missing[passed], answer(False, sure), describe, why, examined=int(found.sum()) + len(passed),
        rests_on=("records: none is removed by compaction or retention (assumed)",) * bool(sure.any()),
    )  # fmt: skip


def _overtaken(p: Partitions, back: Int64) -> Bool:
    """Which steps back fetch a record that the consumer had passed and that its group gets only there. No rebalance
    explains that, since a group resumes behind what it has got."""
    got = p.delivered
    if not len(back) or len(p.nameless):
        return np.zeros(len(back), np.bool_)
    _, same, times = np.unique(got.codes("group", "partition", "offset"), return_inverse=True, return_counts=True)
    first = np.maximum.accumulate(np.where(np.append(False, p.follows), 0, np.arange(len(got))))
    found: Bool = (times[same] == 1) & (got.offset[first] < got.offset) & (got.since < 0)
    return found[back]


@rule(Partitions, "partition.order", "delivery", "partition.name", "partition.offset")
def order(p: Partitions) -> Finding:
    """From one assignment to the next, a consumer gets the records of a partition in the order of their offsets."""
    got = p.delivered
    back = np.flatnonzero(p.follows & (np.diff(got.offset) < 0)) + 1
    overtaken = _overtaken(p, back)
    proven = overtaken & p.gaps.declared_whole.issuperset(p.trace.processes)
    sure = got.held[back] | proven

    def describe(i: int) -> Violation:
        before, at = got.at[back[i] - 1 : back[i] + 1].tolist()
        return p.violation(
            "went-back",
            f"{p.name(at)} got {p.offset(at)} after offset {p.value('partition.offset', before)}, without a new "
            "assignment in between. Records of a partition must be delivered in the order of their offsets.",
            [(place, p.text(place)) for place in (int(got.since[back[i]]), before, at) if place >= 0],
            facts={"consumer": p.name(at)},
        )  # fmt: skip

    return every(
        got[back], answer(False, sure), describe, OVERTAKEN if overtaken[~sure][:1].any() else UNASSIGNED,
        examined=len(got), rests_on=("consumers: no seek is left unrecorded (assumed)",) * bool(proven.any()),
    )  # fmt: skip


@rule(Partitions, "partition.ownership", "delivery", "partition.name", "partition.offset")
def ownership(p: Partitions) -> Finding:
    """A consumer that gave a partition up gets nothing more of it once another of its group has it."""
    assigned = p.named("partition.assign")
    late = p.delivered[(p.delivered.since >= 0) & ~p.delivered.held]
    late = late[::-1].first("since")  # the last after each revocation: if any came too late, it did
    given, taken = p.turns(late.since), p.turns(np.flatnonzero(assigned))
    case, other = given.join(taken, "partition", "group")
    time = RealTime(p, np.concatenate([late.at, given.at, taken.at]))
    proven = p.shows(assigned)[p.process[late.at[case]]] & (p.process[late.at[case]] != p.process[taken.at[other]])
    proven &= time.before(given.at[case], taken.at[other]) & time.before(taken.at[other], late.at[case])
    answers = np.full(len(late), MAYBE)
    answers[case[proven]] = NO

    def describe(i: int) -> Violation:
        at, revoked, new = int(late.at[i]), int(given.at[i]), int(taken.at[other[proven & (case == i)][0]])
        return p.violation(
            "work-after-revocation",
            f"{p.name(at)} got {p.offset(at)} after it had given the partition up and {p.name(new)} had been assigned "
            "it. Only the consumer that has a partition may get its records.",
            [(place, p.text(place)) for place in (revoked, new, at)], facts={"consumers": [p.name(at), p.name(new)]},
        )  # fmt: skip

    why = "its consumer had given the partition up, but it is not known whether another had got it by then"
    return every(
        late, answers, describe, why, examined=len(p.delivered),
        rests_on=(f"order between consumers: {time.text}",) * bool(len(late)),
    )  # fmt: skip
