"""Measures each change of leader: how long it took, and how long no client was served."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.base.words import count, duration, listed
from tracekit.checks.leaders.reigns import next_stop
from tracekit.checks.raft.batches import Batch, Batches
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.facts import Facts, expand_ranges
from tracekit.checks.rules.rule import Finding, rule
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.order.real_time import physical_clock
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
    """

    last_seen: Int64
    term: Int64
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
    took = duration(change["duration, ns"])
    return f"{what} (term {change['term']}) took {took} from {old}'s last event"


def _changes_in_all_groups(whole: Raft) -> list[dict[str, Any]]:
    """The changes of leader, group by group."""
    batches = whole.execution.derive(Batches)
    if not batches.groups:
        return list(_describe(whole.trace, leader_changes(whole), whole.rows_at))

    def describe_batch(batch: Batch) -> list[tuple[int, dict[str, Any]]]:
        changes = leader_changes(batch.raft)
        numbers = batch.numbers[batch.sections.of(changes.at)].tolist()
        return list(zip(numbers, _describe(whole.trace, changes, batch.rows_in_run), strict=True))

    numbered = [pair for _, pairs in batches.map(describe_batch) for pair in pairs]
    return [change for _, change in sorted(numbered, key=lambda pair: pair[0])]


def leader_changes(raft: Raft) -> Changes:
    """Each interval from a leader's last event to the election of its successor. O(n)."""
    time = raft.numbers("time_ns")
    leaders = raft.leaders.by("group", "term")
    old = leaders[:-1]
    new = leaders[1:]

    # If terms were skipped, another may have led in between, unless every member has times.
    untimed_members = raft.members[~raft.shows(time >= 0)[raft.members]]
    all_timed = raft.count_by_section(untimed_members) == 0
    terms_apart = new.term - old.term
    is_next = (terms_apart == 1) | ((terms_apart > 1) & all_timed[new.group])
    succeeds = (old.group == new.group) & is_next
    old = old[succeeds]
    new = new[succeeds]

    # Find the old leader's last event as leader that is not later than the election.
    change, in_reign = expand_ranges(old.at, next_stop(raft.still_leads, old.at))
    is_alive = (time[in_reign] >= 0) & (time[in_reign] <= time[new.at[change]])
    last_seen = np.full(len(new), -1)
    np.maximum.at(last_seen, change[is_alive], in_reign[is_alive])
    changes = Changes(new.at, last_seen, new.term, time[new.at] - time[last_seen])
    return changes[last_seen >= 0]


def _describe(
    trace: Trace, changes: Changes, rows_at: Callable[[Int64], Int64]
) -> Iterator[dict[str, Any]]:
    """Each change as JSON. `rows_at` turns positions into rows of the trace."""
    columns = (rows_at(changes.last_seen), rows_at(changes.at), changes.term, changes.duration_ns)
    for old, new, term, duration_ns in zip(*(column.tolist() for column in columns), strict=True):
        yield {
            "from": trace.processes[trace.process[old]],
            "to": trace.processes[trace.process[new]],
            "term": term,
            "last seen": trace.event(old),
            "elected": trace.event(new),
            "duration, ns": duration_ns,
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
    starts = np.append(begin.min(), successes)
    stops = np.append(successes, end.max())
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
