"""What Jepsen's kafka workload demands beyond the other rules of partitions.

They apply only if a run claims them. ``--check`` also runs one that it names in full.
"""

from collections.abc import Callable

import numpy as np

from tracekit.base.arrays import concat, order_by
from tracekit.base.statements import Statement, Why
from tracekit.checks.partition.rules import Partitions, Records
from tracekit.checks.rules.rule import Finding, never, one, rule, together
from tracekit.execution import Execution
from tracekit.results import Violation

NEEDS = ("partition.name", "partition.offset")
MISSED = Statement(
    Why.EVENTS_MISSING,
    "no delivery of this record is recorded, but a poll without a result may have returned it",
)


def _claimed(name: str) -> Callable[[Execution], bool]:
    """A glob is not enough: many correct systems deliver a record twice or sample a partition."""
    return lambda execution: name in (execution.trace.run.claims or ())


@rule(
    Partitions,
    "partition.contiguous",
    "delivery",
    *NEEDS,
    applies=_claimed("partition.contiguous"),
    measured=True,
    reads=("partition.group",),
)
def contiguous(p: Partitions) -> Finding:
    """Consumers read a partition from its beginning, and neither skip nor repeat a record within an
    assignment.
    """
    return together(p, "delivery", _gaps(p), _unread(p), examined=len(p.delivered))


def _gaps(p: Partitions) -> Finding:
    """The deliveries that are not of the next known record after the previous one or a seek."""
    got = p.delivered
    known = (p.appended + p.delivered).first("partition", "offset")

    # A delivery is due at the offset after the previous delivery, or at that of the last seek.
    follows = concat(False, p.follows)[: len(got)]
    before = np.where(follows, np.roll(got.at, 1), got.since)
    start = p.numbers("partition.offset")[before] + follows
    judged = got.held & (start >= 0)

    # Offsets may have gaps, so only a known record can have been skipped.
    due = Records(got.at, got.partition, start, got.record)
    codes = (known + due).codes("partition", "offset")
    first_known = np.searchsorted(codes[: len(known)], codes[len(known) :])
    skipped = np.minimum(first_known, len(known) - 1)
    skips = (start < got.offset) & (known.offset[skipped] < got.offset)
    repeats = follows & (got.offset == start - 1)
    wrong = np.flatnonzero(judged & (skips | repeats))

    def describe(case: int) -> Violation:
        row = wrong[case]
        at = int(got.at[row])
        earlier = int(before[row])
        proof = int(known.at[skipped[row]])
        if repeats[row]:
            anomaly = "record-repeated"
            did = f"got {p.offset(at)} twice in a row"
            steps = [earlier, at]
        else:
            anomaly = "record-skipped"
            did = f"skipped the record at {p.offset(proof)}"
            steps = [proof, earlier, at]

        return p.violation(
            anomaly,
            f"{p.name(at)} {did}. A consumer must get each record of its partitions once, in order.",
            [(step, p.text(step)) for step in steps],
            facts={"consumer": p.name(at)},
        )

    return never(got[wrong], describe)


def _unread(p: Partitions) -> Finding:
    """The acknowledged records that nobody got, although somebody got a later one."""
    missing = p.appended[~p.appended.among(p.delivered, "partition", "offset")].first(
        "partition", "offset"
    )
    last = p.delivered.by("offset")[::-1].first("partition")
    record, delivery = missing.join(last, "partition")
    passed = missing.offset[record] < last.offset[delivery]
    lost = missing[record[passed]]
    later = last.at[delivery[passed]]

    def describe(case: int) -> Violation:
        at = int(lost.at[case])
        other = int(later[case])
        return p.violation(
            "record-never-read",
            f"No consumer got the acknowledged record at {p.offset(at)}, "
            f"although {p.name(other)} got offset {p.value('partition.offset', other)}. "
            "Consumers read a partition from its beginning.",
            [(step, p.text(step)) for step in (at, other)],
            facts={"passed by": p.name(other)},
        )

    return never(lost, describe, bool(p.named("partition.miss").any()), MISSED)


@rule(
    Partitions,
    "partition.producer",
    "record",
    *NEEDS,
    "partition.record",
    applies=_claimed("partition.producer"),
    measured=True,
)
def producer(p: Partitions) -> Finding:
    """A producer's records are stored once each, in the order of sending, and not at all if they
    were rejected.
    """
    stored = p.appended + p.delivered
    stored = p.in_file_order(stored[stored.record >= 0])

    def describe(alike: Records) -> Violation:
        first, second = alike.first("offset").at[:2].tolist()
        return p.violation(
            "record-stored-twice",
            f"The record {p.value('partition.record', first)} is at {p.offset(first)}, "
            f"and also at offset {p.value('partition.offset', second)}. "
            "A record that was sent once must be stored once.",
            [(at, p.text(at)) for at in (first, second)],
            facts={"record": str(p.value("partition.record", first))},
            rivals=(first, second),
        )

    once = one("offset", per=["partition", "record"], of=stored, describe=describe)
    return together(p, "record", once, _reordered(p), _rejected(p), examined=once.examined)


def _reordered(p: Partitions) -> Finding:
    sent = p.appended[order_by(p.process[p.appended.at], p.appended.partition)]
    same = (np.diff(p.process[sent.at]) == 0) & (np.diff(sent.partition) == 0)
    back = np.flatnonzero(same & (np.diff(sent.offset) < 0))

    def describe(case: int) -> Violation:
        before, at = sent.at[back[case] : back[case] + 2].tolist()
        return p.violation(
            "records-reordered",
            f"{p.name(at)} appended a record at {p.offset(at)} after one at offset "
            f"{p.value('partition.offset', before)}. A producer's records must be stored in the "
            "order in which they were sent.",
            [(step, p.text(step)) for step in (before, at)],
            facts={"producer": p.name(at)},
        )

    return never(sent[back + 1], describe)


def _rejected(p: Partitions) -> Finding:
    rejected = p.records_at(p.named("partition.reject"))
    rejected = rejected[(rejected.record >= 0) & ~rejected.among(p.appended, "partition", "record")]
    got = p.delivered.first("partition", "record")
    delivery, rejection = got.join(rejected.first("partition", "record"), "partition", "record")
    proof = rejected.first("partition", "record").at[rejection]

    def describe(case: int) -> Violation:
        at = int(got.at[delivery[case]])
        other = int(proof[case])
        return p.violation(
            "rejected-record-delivered",
            f"{p.name(at)} got the record {p.value('partition.record', at)}, "
            f"but {p.name(other)} was told that sending it had failed. "
            "A rejected record must not be delivered.",
            [(step, p.text(step)) for step in (other, at)],
            facts={"consumer": p.name(at)},
        )

    return never(got[delivery], describe)
