"""The global state that a snapshot records, whatever the algorithm.

This covers its consistency, its total and its certificate.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.rules.facts import expand_ranges
from tracekit.checks.rules.rule import Finding, find_earliest, suspect, together
from tracekit.checks.snapshot.amounts import Amounts
from tracekit.checks.snapshot.reading import Snapshots
from tracekit.checks.snapshot.recorded import FirstRecorded
from tracekit.checks.snapshot.totals import CHANNELS_UNCHECKED, TOTAL_MAY_CHANGE, judge_totals
from tracekit.checks.snapshot.traffic import UNRECORDED, Channels, Notes, Pairs
from tracekit.checks.snapshot.violations import (
    Describer,
    Subject,
    describe_violation,
    forbid,
    snapshot_name,
)
from tracekit.order.cuts import Cut
from tracekit.results import CUT_UNCHECKED, Violation
from tracekit.trace.schema import Kind

MAX_CERTIFICATE_EVENTS = 3_000
"""The most events in a certificate."""
ONCE = {
    "sender_recorded": (
        "recorded-twice",
        "{p} recorded its state {times} times for snapshot {s}. It must do so only once.",
    ),
    "marker_sent": (
        "two-markers",
        "{p} sent {q} {times} markers of snapshot {s}. Each channel must carry exactly one.",
    ),
    "channel_recorded": (
        "channel-recorded-twice",
        (
            "{q} recorded the channel from {p} {times} times for snapshot {s}. "
            "It must do so only once."
        ),
    ),
}
"""What happens only once per snapshot, with the anomaly and the summary for a repeat."""


def once(s: Snapshots, c: Channels) -> Iterator[Finding]:
    """In each snapshot, a process records its state once.

    Likewise, each channel has one marker and one recorded state.
    """
    return (_once(s, c, sort) for sort in ONCE)


def _once(s: Snapshots, c: Channels, sort: str) -> Finding:
    anomaly, sentence = ONCE[sort]
    notes = s.notes[sort][s.notes[sort].among(c, "snapshot")]
    subject: Subject = "sender" if sort == "sender_recorded" else "channel"
    alike = notes.per("snapshot", "sender", "receiver")
    several = alike.where(np.diff(alike.bounds) > 1)

    def describe(notes: Notes) -> Violation:
        return describe_violation(
            s, anomaly, notes, subject, sentence, notes.at[:3], times=len(notes)
        )

    return Finding(
        len(alike), several, Describer(describe, lambda notes: notes.snapshot[0]), lambda: several
    )


def consistent(s: Snapshots, c: Channels) -> Finding:
    """No recorded state includes a receipt whose send is missing from the sender's state."""
    c = c[(c.sender_recorded < UNRECORDED) & (c.receiver_recorded < UNRECORDED)]
    return forbid_crossings(s, c, s.traffic.early(c, *s.cut(c)))


def forbid_crossings(
    s: Snapshots,
    c: Channels,
    crossings: Pairs,
    doubt: Bool | bool = False,
    why: Statement | None = None,
) -> Finding:
    """The violations of messages that cross a cut backward. For `doubt` and `why`, see `forbid`."""
    return forbid(
        s,
        c,
        "inconsistent-cut",
        "In snapshot {s}, the state of {q} includes the receipt of {messages}, "
        "but the state of {p} lacks the send. The system cannot have been in such a state.",
        "sender_recorded sent received receiver_recorded",
        crossings,
        doubt=doubt,
        why=why,
    )


def total_conserved(s: Snapshots, whole: Channels) -> Finding:
    """The finished snapshots add up to the total. Without one, they are expected to agree."""
    r = s.execution.derive(FirstRecorded)
    finding = judge_totals(r, finished=unique(whole.snapshot)) or Finding(0)
    if len(finding.broken) and not len(s.execution.derive(Amounts).totals):
        return suspect(finding, TOTAL_MAY_CHANGE)
    return finding


def _why_channels_matter(s: Snapshots, whole: Channels) -> Iterator[Statement]:
    """A reason if no channel is recorded although messages were in flight."""
    if s.logs_channels:
        return
    channel, _ = s.in_flight(whole, *s.cut(whole))
    if not len(channel):
        return
    first = whole[channel[:1]]
    sentence = (
        f"a message from {s.names[first.sender[0]]} to {s.names[first.receiver[0]]} was in "
        f"flight in snapshot {snapshot_name(s, first.snapshot[0])}, but no channel is recorded. "
        "Either the snapshot loses such messages, or the log leaves out what it records."
    )
    why = Statement(Why.EVENTS_MISSING, sentence, excusable=False)
    yield why.with_step("log the state of each channel")


def judge(s: Snapshots, c: Channels, *rules: Finding, reasons: Sequence[Statement] = ()) -> Finding:
    """Combines the findings of an algorithm's rules with those about the global state.

    Only the first violations are described, so the earliest of each broken rule comes first.
    Causes precede their effects.
    """
    if s.cyclic:
        return Finding(0)
    amounts = s.execution.derive(Amounts)
    totals = amounts.totals
    whole = c[~isin(c.snapshot, s.unfinished(c))]
    complete = len(unique(whole.snapshot))
    in_flight = _count_in_flight(s, whole)
    facts: dict[str, float | None] = {
        "unfinished": len(unique(c.snapshot)) - complete,
        "messages recorded in channels": in_flight,
    }
    if len(totals) == 1:
        facts["conserved total"] = amounts.scale.as_json(totals[0])
    remarks = [count(complete, "complete snapshot")]
    if s.logs_each_channel and complete and in_flight is not None:
        remarks.append(f"{count(in_flight, 'message')} recorded in channels")
    if s.logs_each_channel and complete and len(totals) == 1:
        remarks.append(f"expected total {amounts.show(totals[0])}")
    if not len(s.computation) and s.trace.outline is None:
        remarks.append(CUT_UNCHECKED)

    cuts = consistent(s, c)
    sums = total_conserved(s, whole)
    ordered = [_earliest_first(s, rule) for rule in (*rules, cuts)]
    finding = together(
        s,
        "channel",
        *map(_first_case, ordered),
        *map(_other_cases, ordered),
        sums,
        examined=complete,
        by_unit={
            "snapshots": complete,
            "recorded states": int(s.notes["sender_recorded"].among(c, "snapshot").sum()),
            "channel states": int(s.notes["channel_recorded"].among(c, "snapshot").sum()),
            "cuts": complete if len(s.computation) else 0,
            "totals": sums.examined if s.logs_each_channel else 0,
        },
        reasons=(*reasons, *_why_undecided(s, c, whole)),
        suspected=sums.suspected,
        facts=facts,
        remark=", ".join(remarks),
        rests_on=tuple(_assumptions(s)),
        broken_assumptions=_crashes(s),
    )
    holds = not (len(finding.broken) or finding.reasons or s.unreadable())
    return replace(finding, certificate=certificate(s, whole)) if holds else finding


def _earliest_first(s: Snapshots, rule: Finding) -> Finding:
    """Moves a rule's earliest case to the front, so that its effects are not shown without it."""
    if len(rule.broken) < 2 or rule.locate is None:
        return rule
    broken = list(rule.broken)
    broken.insert(0, broken.pop(find_earliest(s, rule)))
    return replace(rule, broken=broken)


def _first_case(rule: Finding) -> Finding:
    return Finding(
        0, rule.broken[:1], rule.describe, lambda: rule.certain()[:1], locate=rule.locate
    )


def _other_cases(rule: Finding) -> Finding:
    return replace(rule, broken=rule.broken[1:], certain=lambda: rule.certain()[1:])


def _count_in_flight(s: Snapshots, whole: Channels) -> int | None:
    """How many messages the channel states list; None if one has no list, but only an amount."""
    if not s.logs_each_channel:
        return 0
    sizes = s.sizes(whole.channel_recorded)
    return None if (sizes < 0).any() else int(sizes.sum())


def _assumptions(s: Snapshots) -> Iterator[Statement]:
    if not len(s.declared[0]):
        yield Statement(
            Assumed.MEMBERS,
            "channels: those that carried a message (assumed)",
            plain="every channel carried a recorded message",
        )
    if not s.logs_each_channel:
        yield CHANNELS_UNCHECKED


def _why_undecided(s: Snapshots, c: Channels, whole: Channels) -> Iterator[Statement]:
    """Why the snapshots cannot be judged in full."""
    if not len(whole):
        # Another part may have one.
        code = Why.EVENTS_MISSING if s.trace.outline is None else Why.NOTHING_EXAMINED
        lacking = "or of a channel" if s.logs_each_channel else "or a marker"
        yield Statement(
            code, f"no snapshot is complete: each lacks the state of a process {lacking}"
        )

    amounts = s.execution.derive(Amounts)
    states = c.channel_recorded[c.channel_recorded < UNRECORDED]
    stated = amounts.recorded[1]
    summed = (
        stated[states] & amounts.is_carried.all() & isin(s.coded("snapshot.id")[states], s.marked)
    )
    silent = int(((s.sizes(states) < 0) & ~summed).sum())
    yield from amounts.why_no_total()
    if silent:
        yield Statement(
            Why.FIELD_MISSING,
            f"{count(silent, 'recorded channel')} without a list of messages (snapshot.messages)",
        )
    yield from _why_channels_matter(s, whole)


def _crashes(s: Snapshots) -> tuple[Statement, ...]:
    crashed = unique(s.process[s.kind(Kind.CRASH, Kind.RESTART)])
    names = [s.names[p] for p in crashed[s.members[crashed]]]
    if not names:
        return ()
    return (
        Statement(
            Assumed.FAULTS, f"{listed(names)} crashed, which the algorithm does not tolerate."
        ),
    )


def certificate(s: Snapshots, whole: Channels) -> list[dict[str, Any]]:
    """For the first complete snapshots, an order of events that passes through the recorded state.

    It covers the computation from the state in which the algorithm began to the one in which it
    ended: first the events in the recorded state, then the others. Because the cut is consistent,
    they can have happened in that order (Chandy & Lamport 1985, section 4, theorem 1).
    """
    proofs: list[dict[str, Any]] = []
    left = MAX_CERTIFICATE_EVENTS
    for snapshot in unique(whole.snapshot):
        c = whole[whole.snapshot == snapshot]
        states = unique(concat(c.sender_recorded, c.receiver_recorded))
        ends = s.end_of_state(states)
        before, after = _linearize(s, states, ends, s.last_step(c))
        left -= len(before) + len(after)
        if left < 0:
            break
        included = zip(states, (ends - s.begin[states]).tolist(), strict=True)
        proofs.append(
            {
                "snapshot": snapshot_name(s, snapshot),
                "events in the recorded state": {s.name(at): number for at, number in included},
                "before": [s.event(at) for at in before],
                "after": [s.event(at) for at in after],
            }
        )
    return proofs


def _linearize(s: Snapshots, states: Int64, ends: Int64, channels: Int64) -> tuple[Int64, Int64]:
    order = s.execution.happens_before
    begin = s.begin[states]
    process = s.process[states]
    first = states[[np.argmin(order.lamport(s.rows[states]))]]
    begun, ended = (
        Cut.past(order, s.rows[at]).counts[process] for at in (first, concat(states, channels))
    )
    number, at = expand_ranges(np.minimum(begin + begun, ends), begin + ended)
    own = s.own[at] | (s.trace.kind[s.rows[at]] == Kind.FAULT)
    number = number[~own]
    at = at[~own]
    order_of = order_by(order.lamport(s.rows[at]), s.rows[at])
    number = number[order_of]
    at = at[order_of]
    inside = at < ends[number]
    return at[inside], at[~inside]
