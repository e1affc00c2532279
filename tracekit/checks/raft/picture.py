"""What the picture of a Raft violation shows: every server's log, step by step of the story, or the votes of a term."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from tracekit.checks.raft.logs import FARTHEST, SHORT
from tracekit.rules.table import Table

if TYPE_CHECKING:
    from tracekit.checks.raft.state import Raft

BEFORE, BEHIND = 4, 3
"""Entries shown on either side of the one in question."""
SERVERS = 9
"""Servers that have a row."""
ELECTION = {"leaders", "candidates", "votes"}
"""Facts that only a violation in an election has."""


def votes_in(raft: Raft, places: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
    """Who voted for whom in the term in question, and who led it; None unless the violation is about that."""
    if not facts.keys() & ELECTION:
        return None
    table, term = Table(raft, places), facts["term"]
    votes, leaders = raft.votes[raft.votes.term == term].by("voter"), raft.leaders[raft.leaders.term == term]
    for at, voter, candidate in zip(votes.at, votes.voter, votes.candidate, strict=True):
        table.add(at, raft.names[voter], "votes for", raft.names[candidate])
    for at in leaders.at:
        table.add(at, raft.name(at), "becomes", "leader")
    return table.picture(f"The election of term {term}, as recorded")


def logs_at(raft: Raft, places: Sequence[int], facts: Mapping[str, Any]) -> dict[str, Any] | None:
    """The logs as they were at each step; of servers of which no common clock tells, as far as the step knows of them.

    ``terms`` are those of the entries from ``first`` on: None where the log ends before, -1 where it is not known.
    """
    servers = [int(p) for p in raft.members if p < len(raft.trace.processes)]
    involved = {int(raft.process[at]) for at in places}
    servers = sorted(sorted(servers, key=lambda p: p not in involved)[:SERVERS])
    index = facts.get("index")
    last = int(raft.logs.index_of(raft.logs.log[list(places)]).max(initial=0))
    focus = int(index) if isinstance(index, int | np.integer) else last
    if not servers or last <= 0 or focus >= FARTHEST:
        return None
    first = max(1, focus - BEFORE)
    indexes = np.arange(first, focus + BEHIND + 1)
    steps = [[_log(raft, p, _state(raft, at, p), indexes) for p in servers] for at in places]
    logs = [log for step in steps for log in step]
    longest = max(sum(term is not None for term in log["terms"]) for log in logs)
    for log in logs:
        log["terms"] = log["terms"][: max(1, longest)]
    return {"picture": "logs", "first": first, "index": None if index is None else focus, "steps": steps}


def _state(raft: Raft, at: int, process: int) -> int:
    """The place of the last event of a process at or before an event; -1: there is none."""
    begin, end = raft.execution.program_order.starts[process : process + 2].tolist()
    if len(raft.time_rank):
        known = int(np.searchsorted(raft.time_rank[begin:end], raft.time_rank[at], side="right"))
    else:
        known = int(raft.execution.happens_before.frontiers(raft.rows[at])[0][process])
    return begin + known - 1 if known else -1


def _log(raft: Raft, process: int, at: int, indexes: np.ndarray[Any, Any]) -> dict[str, Any]:
    name = raft.names[process]
    if at < 0:
        return {"process": name, "term": None, "leads": False, "commit": 0, "terms": [None] * len(indexes)}
    entries = raft.logs.entries(np.full(len(indexes), at), indexes)
    terms = raft.logs.term_of(entries)
    return {
        "process": name,
        "term": int(raft.term[at]) if raft.term[at] >= 0 else None,
        "leads": bool(raft.leads[at]),
        "commit": max(0, int(raft.known_commit[at])),
        "terms": [None if e == SHORT else int(t) for e, t in zip(entries.tolist(), terms.tolist(), strict=True)],
    }
