"""Pictures of Raft violations: every server's log at each step, or the votes of a term."""

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from tracekit.checks.raft.logs import MAX_INDEX, SHORT, Logs
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.raft.votes import Votes
from tracekit.checks.rules.picture_table import PictureTable

# How many entries are shown before and after the one in question.
BEFORE = 4
AFTER = 3
MAX_SERVERS = 9
"""The most servers that are shown."""
ELECTION_FACTS = {"leaders", "candidates", "votes"}
"""Facts that only violations in an election have."""


def votes_in(
    raft: ServerStates, votes: Votes, positions: Sequence[int], facts: Mapping[str, Any]
) -> Mapping[str, Any] | None:
    """Who voted for whom in the term, and who led it; None unless an election is at issue."""
    if not facts.keys() & ELECTION_FACTS:
        return None
    table = PictureTable(raft, positions)
    term = facts["term"]
    votes = votes[votes.term == term].by("voter", "at")
    leaders = raft.leaders[raft.leaders.term == term]
    for at, voter, candidate in zip(votes.at, votes.voter, votes.candidate, strict=True):
        table.add(at, raft.names[voter], "votes for", raft.names[candidate], value=candidate)
    for at in leaders.at:
        table.add(at, raft.name(at), "becomes", "leader")
    return table.picture(f"The election of term {term}, as recorded")


def logs_at(
    logs: Logs, positions: Sequence[int], facts: Mapping[str, Any]
) -> dict[str, Any] | None:
    """The logs at each step.

    Without a common clock, another server's log is its last state in the step's past, or with an
    earlier timestamp.

    ``terms`` lists the term of each entry from index ``first`` on: None past the end of the log, -1
    if unknown. ``last`` is the index at which the log ends.
    """
    raft = logs.raft
    servers = [int(p) for p in raft.members if p < len(raft.trace.processes)]
    involved = {int(raft.process[at]) for at in positions}
    servers = sorted(sorted(servers, key=lambda p: p not in involved)[:MAX_SERVERS])
    index = facts.get("index")
    last = int(logs.index_of(logs.log[list(positions)]).max(initial=0))
    focus = int(index) + raft.shift if isinstance(index, int | np.integer) else last
    if not servers or last <= 0 or focus >= MAX_INDEX:
        return None

    first = max(1, focus - BEFORE)
    indexes = np.arange(first, focus + AFTER + 1)
    steps = [[_log(logs, p, _state(raft, at, p), indexes) for p in servers] for at in positions]
    shown = [log for step in steps for log in step]
    known = (k for log in shown for k, term in enumerate(log["terms"], 1) if term not in (None, -1))
    longest = max(known, default=focus - first + 1)
    for log in shown:
        log["terms"] = log["terms"][: max(1, longest)]

    return {
        "picture": "logs",
        "first": raft.shown(first),
        "index": None if index is None else raft.shown(focus),
        "events": [raft.event(at) for at in positions],
        "steps": steps,
    }


def _state(raft: ServerStates, at: int, process: int) -> int:
    """The position of a process's last event at or before the event `at`; -1 if there is none."""
    begin, end = raft.execution.program_order.starts[process : process + 2].tolist()
    if len(raft.time_rank):
        known = int(np.searchsorted(raft.time_rank[begin:end], raft.time_rank[at], side="right"))
    else:
        known = int(raft.execution.happens_before.frontiers(raft.rows[at])[0][process])
        if process != raft.process[at]:
            known = max(known, _count_earlier(raft, range(begin, end), at))
    return begin + known - 1 if known else -1


def _count_earlier(raft: ServerStates, positions: range, at: int) -> int:
    """How many events of one process have an earlier timestamp than the event `at`."""
    time = raft.value("time_ns", at) if "time_ns" in raft.trace else None
    if time is None:
        return 0
    return bisect_left(positions, time, key=lambda other: raft.value("time_ns", other) or 0)


def _log(logs: Logs, process: int, at: int, indexes: np.ndarray[Any, Any]) -> dict[str, Any]:
    raft = logs.raft
    name = raft.names[process]
    if at < 0:
        return {
            "process": name,
            "term": None,
            "leads": False,
            "commit": raft.shown(0),
            "last": None,
            "terms": [-1] * len(indexes),
        }

    entries = logs.entries(np.full(len(indexes), at), indexes)
    terms = logs.term_of(entries)
    return {
        "process": name,
        "term": int(raft.term[at]) if raft.term[at] >= 0 else None,
        "leads": bool(raft.leads[at]),
        "commit": raft.shown(max(0, int(raft.known_commit[at]))),
        "last": raft.shown(int(logs.index_of(logs.log[[at]])[0])),
        "terms": [
            None if e == SHORT else int(t)
            for e, t in zip(entries.tolist(), terms.tolist(), strict=True)
        ],
    }
