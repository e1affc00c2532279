"""What each change of leader cost: how long it took, and for how long no client was served."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.words import count, duration, listed
from tracekit.checks.raft.state import Raft
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.rules.rule import Finding, rule

LISTED = 3
UNUSUAL = 10
"""Clients were without service if none succeeded for so many times as long as the median operation takes."""
NOTICEABLE_NS = 250_000_000
"""Shorter stalls also come from a busy disk or scheduler."""


def real_elections(execution: Execution) -> bool:
    """Whether leaders are elected, timed by real clocks. In a simulation, a failover takes as long as it was set to."""
    trace = execution.trace
    return "raft.become_leader" in trace.names and "time_ns" in trace and "true_time_ns" not in trace


@rule(Raft, "timing.failover", "failover", applies=real_elections, measured=True, declared=lambda execution: False)
def failover(raft: Raft) -> Finding:
    """Measures, and never fails."""
    changes, stalls = list(leader_changes(raft)), outages(raft.execution).tolist()
    longest = sorted(changes, key=lambda change: -change["duration, ns"])[:LISTED]
    said = [
        (f"re-election of {c['to']}" if c["from"] == c["to"] else f"failover from {c['from']} to {c['to']}")
        + f" (term {c['term']}): {duration(c['duration, ns'])} after {c['from']}'s last sign of life"
        for c in sorted(longest, key=lambda change: change["term"])
    ]
    said += [count(len(changes) - LISTED, "faster failover")] * (len(changes) > LISTED)
    if stalls:
        lengths = [duration(ns) for ns in sorted(stalls, reverse=True)[:LISTED]]
        lengths += [count(len(stalls) - LISTED, "shorter period")] * (len(stalls) > LISTED)
        said.append(f"unavailable for {duration(sum(stalls))}: no operation succeeded for {listed(lengths)}")
    return Finding(0, facts={"failovers": changes, "unavailable, ns": stalls}, remark="; ".join(said))


def leader_changes(raft: Raft) -> Iterator[dict[str, Any]]:
    """From each leader's last event before its successor's election, to that election."""
    time, leaders = raft.numbers("time_ns"), raft.leaders.by("term")
    stops = np.append(np.flatnonzero(~raft.still_leads), len(time))
    everybody = bool(raft.shows(time >= 0)[raft.members].all())
    for old, new in pairwise(leaders.at.tolist()):
        terms = raft.term[new] - raft.term[old]
        reign = time[old : stops[np.searchsorted(stops, old, side="right")]]
        alive = np.flatnonzero((reign >= 0) & (reign <= time[new]))
        if len(alive) and (terms == 1 or (terms > 1 and everybody)):  # else another one may have led in between
            last = old + int(alive[-1])
            yield {
                "from": raft.name(old), "to": raft.name(new), "term": int(raft.term[new]),
                "last seen": raft.event(last), "elected": raft.event(new), "duration, ns": int(time[new] - time[last]),
            }  # fmt: skip


def outages(execution: Execution) -> Int64:
    """For how long clients kept trying and none succeeded, in ns, in order of time. Idle periods do not count."""
    operations, clock = execution.operations, execution.trace.get("time_ns")
    assert clock is not None, "the check applies only then"
    timed = (operations.completion >= 0) & clock.present[operations.row] & clock.present[operations.completion]
    begin, end = clock.values[operations.row[timed]], clock.values[operations.completion[timed]]
    ok = operations.outcome[timed] == Outcome.OK
    if not ok.any():
        return np.empty(0, np.int64)
    successes = np.sort(end[ok])
    # Period k lies between success k - 1 and success k. It counts from the first attempt in it to the last.
    starts, stops = np.append(begin.min(), successes), np.append(successes, end.max())
    first, last = stops.copy(), starts.copy()
    opens, closes = np.searchsorted(successes, begin, side="right"), np.searchsorted(successes, end)
    np.minimum.at(first, opens, begin)
    np.maximum.at(last, closes, end)
    waiting = np.searchsorted(np.sort(begin), starts) > np.searchsorted(np.sort(end), starts, side="right")
    lengths: Int64 = last - np.where(waiting, starts, first)
    return lengths[lengths > max(UNUSUAL * int(np.median((end - begin)[ok])), NOTICEABLE_NS)]
