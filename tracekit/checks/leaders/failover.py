"""Measures each change of leader: how long it took, and how long no client was served."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.words import count, duration, listed
from tracekit.checks.leaders.reigns import next_stop
from tracekit.checks.raft.groups import groups_of
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.rule import Finding, rule
from tracekit.execution import Execution
from tracekit.history.operations import Outcome

MAX_LISTED = 3
OUTAGE_FACTOR = 10
"""An outage is a period without a success that lasts this many times as long as the median operation."""
MIN_OUTAGE_NS = 250_000_000
"""Shorter stalls can also come from a busy disk or scheduler."""


def real_elections(execution: Execution) -> bool:
    """Whether the run has elections timed by real clocks. A simulated failover only reflects the settings."""
    trace = execution.trace
    is_real = "time_ns" in trace and "true_time_ns" not in trace
    return "raft.become_leader" in trace.names and is_real and not trace.run.may_not_decide("timing.failover")


@rule(Raft, "timing.failover", "failover", applies=real_elections, measured=True, declared=lambda execution: False)
def failover(raft: Raft) -> Finding:
    """This check only measures and never fails."""
    groups = [group.raft for group in raft.execution.derive(groups_of)] or [raft]
    changes, stalls = [c for group in groups for c in leader_changes(group)], outages(raft.execution).tolist()
    longest = sorted(changes, key=lambda change: -change["duration, ns"])[:MAX_LISTED]
    phrases = [
        (f"re-election of {c['to']}" if c["from"] == c["to"] else f"failover from {c['from']} to {c['to']}")
        + f" (term {c['term']}) took {duration(c['duration, ns'])} from {c['from']}'s last event"
        for c in sorted(longest, key=lambda change: change["term"])
    ]
    if len(changes) > MAX_LISTED:
        phrases.append(count(len(changes) - MAX_LISTED, "faster failover"))
    if stalls:
        lengths = [duration(ns) for ns in sorted(stalls, reverse=True)[:MAX_LISTED]]
        if len(stalls) > MAX_LISTED:
            lengths.append(count(len(stalls) - MAX_LISTED, "shorter period"))
        periods = f" ({listed(lengths)})" if len(lengths) > 1 else ""
        phrases.append(f"no operation succeeded for {duration(sum(stalls))}{periods}")
    return Finding(0, facts={"failovers": changes, "unavailable, ns": stalls}, remark="; ".join(phrases))


def leader_changes(raft: Raft) -> Iterator[dict[str, Any]]:
    """Each interval from a leader's last event to the election of its successor."""
    time, leaders = raft.numbers("time_ns"), raft.leaders.by("term")
    stops = next_stop(raft.still_leads, leaders.at).tolist()
    all_timed = bool(raft.shows(time >= 0)[raft.members].all())
    for (old, new), stop in zip(pairwise(leaders.at.tolist()), stops, strict=False):
        terms = raft.term[new] - raft.term[old]
        reign = time[old:stop]
        alive = np.flatnonzero((reign >= 0) & (reign <= time[new]))
        if len(alive) and (terms == 1 or (terms > 1 and all_timed)):  # Otherwise another may have led in between.
            last = old + int(alive[-1])
            yield {
                "from": raft.name(old), "to": raft.name(new), "term": int(raft.term[new]),
                "last seen": raft.event(last), "elected": raft.event(new), "duration, ns": int(time[new] - time[last]),
            }  # fmt: skip


def outages(execution: Execution) -> Int64:
    """The lengths, in ns and in time order, of periods in which clients kept trying without success.

    Idle periods do not count.
    """
    operations, clock = execution.operations, execution.trace.get("time_ns")
    assert clock is not None, "the check applies only then"
    timed = (operations.completion >= 0) & clock.present[operations.row] & clock.present[operations.completion]
    begin, end = clock.values[operations.row[timed]], clock.values[operations.completion[timed]]
    ok = operations.outcome[timed] == Outcome.OK
    if not ok.any():
        return np.empty(0, np.int64)
    successes = np.sort(end[ok])
    # Period k lies between success k - 1 and success k. It runs from its first attempt to its last.
    starts, stops = np.append(begin.min(), successes), np.append(successes, end.max())
    first, last = stops.copy(), starts.copy()
    opens, closes = np.searchsorted(successes, begin, side="right"), np.searchsorted(successes, end)
    np.minimum.at(first, opens, begin)
    np.maximum.at(last, closes, end)
    waiting = np.searchsorted(np.sort(begin), starts) > np.searchsorted(np.sort(end), starts, side="right")
    lengths: Int64 = last - np.where(waiting, starts, first)
    return lengths[lengths > max(OUTAGE_FACTOR * int(np.median((end - begin)[ok])), MIN_OUTAGE_NS)]
