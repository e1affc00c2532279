"""Measures each change of leader: how long it took, and how long no client was served."""

from collections.abc import Callable, Iterator
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, concat
from tracekit.base.immutable import immutable
from tracekit.base.words import count, duration, duration_between, listed
from tracekit.checks.leaders.availability import Availability
from tracekit.checks.leaders.reigns import reigns_of, times_of
from tracekit.checks.leaders.roles import raft_roles
from tracekit.checks.raft.batches import Batch, Batches
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.rule import Finding, rule
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.order.precedence.real_time import physical_clock
from tracekit.trace.trace import Trace

MAX_LISTED = 3
OUTAGE_FACTOR = 10
"""An outage is a period without a success that lasts this many times as long as the median
operation."""
MIN_OUTAGE_NS = 250_000_000
"""Shorter stalls can also come from a busy disk or scheduler."""


@immutable
class Changes(Facts):
    """Changes of leader.

    `at` is the election of the new leader, and `last_seen` the old one's last event before it.
    The change took between `least_ns` and `duration_ns`.
    """

    last_seen: Int64
    old: Int64
    new: Int64
    term: Int64
    least_ns: Int64
    duration_ns: Int64


def real_elections(execution: Execution) -> bool:
    """Whether the run has elections timed by real clocks.

    A simulated failover only reflects the settings.
    """
    trace = execution.trace
    is_real = physical_clock(trace) == "time_ns"
    return (
        "raft.become_leader" in trace.names
        and is_real
        and not trace.run.may_not_decide("timing.failover")
    )


@rule(
    Raft,
    "timing.failover",
    "failover",
    applies=real_elections,
    measured=True,
    declared=lambda execution: False,
)
def failover(raft: Raft) -> Finding:
    """This check only measures and never fails."""
    changes = _changes_in_all_groups(raft)
    stalls = outages(raft.execution).tolist()
    longest = sorted(changes, key=lambda change: -change["duration, ns"])[:MAX_LISTED]
    in_order = sorted(longest, key=lambda change: change["term"])
    phrases = [_describe_change(change) for change in in_order]
    if len(changes) > MAX_LISTED:
        phrases.append(count(len(changes) - MAX_LISTED, "faster failover"))
    if stalls:
        lengths = [duration(ns) for ns in sorted(stalls, reverse=True)[:MAX_LISTED]]
        if len(stalls) > MAX_LISTED:
            lengths.append(count(len(stalls) - MAX_LISTED, "shorter period"))
        periods = f" ({listed(lengths)})" if len(lengths) > 1 else ""
        phrases.append(f"no operation succeeded for {duration(sum(stalls))}{periods}")
    return Finding(
        0, facts={"failovers": changes, "unavailable, ns": stalls}, remark="; ".join(phrases)
    )


def _describe_change(change: dict[str, Any]) -> str:
    old = change["from"]
    new = change["to"]
    what = f"re-election of {new}" if old == new else f"failover from {old} to {new}"
    took = duration_between(change["at least, ns"], change["duration, ns"])
    return f"{what} (term {change['term']}) took {took}"


def _changes_in_all_groups(whole: Raft) -> list[dict[str, Any]]:
    """The changes of leader, group by group."""
    batches = whole.execution.derive(Batches)
    if not batches.groups:
        return list(_describe(whole.trace, whole, leader_changes(whole), whole.rows_at))

    def describe_batch(batch: Batch) -> list[tuple[int, dict[str, Any]]]:
        changes = leader_changes(batch.raft)
        numbers = batch.numbers[batch.sections.of(changes.at)].tolist()
        described = _describe(whole.trace, batch.raft, changes, batch.rows_in_run)
        return list(zip(numbers, described, strict=True))

    numbered = [pair for _, pairs in batches.map(describe_batch) for pair in pairs]
    return [change for _, change in sorted(numbered, key=lambda pair: pair[0])]


def leader_changes(raft: Raft) -> Changes:
    """Returns the outages that end with the election of a leader's successor. O(n)."""
    time = times_of(raft)
    roles = raft_roles(raft)
    availability = Availability(roles, reigns_of(roles, time), time)
    gaps = availability.gaps[availability.outages.gap]
    is_change = (gaps.new >= 0) & (availability.outages.last_seen >= 0)
    down = availability.outages[is_change]
    old = availability.reigns[gaps.old[is_change]]
    new = availability.reigns[gaps.new[is_change]]

    # The followers' timeout is part of a failover. It began after the old leader's last event.
    last_service = np.maximum(time[down.last_seen], time[gaps.served[is_change]])
    began = np.where(down.is_dated, time[down.at], np.minimum(time[down.at], last_service))
    changes = Changes(
        at=new.at,
        last_seen=down.last_seen,
        old=old.leader,
        new=new.leader,
        term=new.term,
        least_ns=time[new.at] - time[down.latest],
        duration_ns=time[new.at] - began,
    )

    # If terms were skipped, another may have led in between, unless every member has times.
    untimed_members = raft.members[~raft.shows(time >= 0)[raft.members]]
    all_timed = (raft.count_by_section(untimed_members) == 0)[raft.sections.of(new.at)]
    terms_apart = new.term - old.term
    return changes[(terms_apart == 1) | ((terms_apart > 1) & all_timed)]


def _describe(
    trace: Trace, raft: Raft, changes: Changes, rows_at: Callable[[Int64], Int64]
) -> Iterator[dict[str, Any]]:
    """Each change as JSON. `rows_at` turns positions of the view into rows of the trace."""
    last_seen = rows_at(changes.last_seen).tolist()
    elected = rows_at(changes.at).tolist()
    for k in range(len(changes)):
        yield {
            "from": raft.sections.own_name(raft.names[changes.old[k]]),
            "to": raft.sections.own_name(raft.names[changes.new[k]]),
            "term": int(changes.term[k]),
            "last seen": trace.event(last_seen[k]),
            "elected": trace.event(elected[k]),
            "duration, ns": int(changes.duration_ns[k]),
            "at least, ns": int(changes.least_ns[k]),
        }


def outages(execution: Execution) -> Int64:
    """The lengths in ns of the periods in which clients kept trying without success, in time order.

    Idle periods do not count.
    """
    operations = execution.operations
    clock = execution.trace.get("time_ns")
    assert clock is not None, "the check applies only then"
    timed = (
        (operations.completion >= 0)
        & clock.filled[operations.row]
        & clock.filled[operations.completion]
    )
    begin = clock.array[operations.row[timed]]
    end = clock.array[operations.completion[timed]]
    ok = operations.outcome[timed] == Outcome.OK
    if not ok.any():
        return np.empty(0, np.int64)

    successes = np.sort(end[ok])
    # Period k lies between success k - 1 and success k. It runs from its first attempt to its last.
    starts = concat(begin.min(), successes)
    stops = concat(successes, end.max())
    first = stops.copy()
    last = starts.copy()
    opens = np.searchsorted(successes, begin, side="right")
    closes = np.searchsorted(successes, end)
    np.minimum.at(first, opens, begin)
    np.maximum.at(last, closes, end)
    calls_begun = np.searchsorted(np.sort(begin), starts)
    calls_ended = np.searchsorted(np.sort(end), starts, side="right")
    waiting = calls_begun > calls_ended
    lengths: Int64 = last - np.where(waiting, starts, first)
    return lengths[lengths > max(OUTAGE_FACTOR * int(np.median((end - begin)[ok])), MIN_OUTAGE_NS)]
