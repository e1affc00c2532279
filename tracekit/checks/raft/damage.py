"""The consequences, actual or possible, of committing an entry against the rules."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import isin
from tracekit.base.words import listed
from tracekit.checks.raft.logs import SHORT
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.answers import NO, YES
from tracekit.kernels.raft import DEPTH, TERM


def damage_of(raft: Raft, at: int, entry: int) -> str:
    """Describes the consequence of the commit at `at`.

    Actual damage comes first: a later leader lacks the entry, or a server removed it. Otherwise
        this looks for a server that lacked the entry at the time of the commit and could still have
        won an election.
    """
    return _actual_damage(raft, at, entry) or _possible_damage(raft, at, entry)


def _actual_damage(raft: Raft, at: int, entry: int) -> str:
    logs = raft.logs
    index = int(raft.logs.nodes[entry, DEPTH])
    later = raft.leaders[raft.leaders.term > raft.term[at]].by("term")
    held = logs.entries(later.at, index)
    other = logs.term_of(held)
    lacking = later[(held == SHORT) | ((other >= 0) & (other != logs.nodes[entry, TERM]))]
    if len(lacking):
        leads = lacking.at[0]
        return (
            f"{raft.name(leads)} led term {lacking.term[0]} without entry {index} "
            f"({raft.event(leads)}), so a committed entry was lost."
        )

    cuts = logs.changes.at[(logs.changes.replaced > 0) & (logs.changes.replaced <= index)]
    lost = (logs.entries(cuts - 1, index) == entry) & (logs.entries(cuts, index) != entry)
    for cut in cuts[lost & (raft.term[cuts] >= raft.term[at])]:
        return (
            f"{raft.name(cut)} removed entry {index} ({raft.event(cut)}), "
            "so a committed entry was lost."
        )
    return ""


def _possible_damage(raft: Raft, at: int, entry: int) -> str:
    logs = raft.logs
    index = int(raft.logs.nodes[entry, DEPTH])
    group = raft.voters.at(at)
    until = raft.logs.past.until(np.array([at]))[0]
    starts = raft.execution.program_order.starts
    seen = {v: int(until[v] - 1) for v in group.members if v < len(until) and until[v] > starts[v]}
    last = {v: (int(logs.last_term[p]), int(logs.last_index[p])) for v, p in seen.items()}
    last = {v: end for v, end in last.items() if min(end) >= 0}
    for rival in sorted(last, key=lambda v: last[v], reverse=True):
        if (
            int(logs.entries(seen[rival], index)[0]) in (entry, -1)
            or last[rival][0] <= logs.nodes[entry, TERM]
        ):
            continue
        electors = [v for v in sorted(last) if v != rival and last[v] <= last[rival]]
        votes = np.where(isin(np.arange(len(raft.names)), [rival, *electors]), YES, NO)
        if raft.voters.quorum(np.array([at]), votes[None, :])[0] == YES:
            name = raft.names[rival]
            others = listed([raft.names[v] for v in electors])
            return (
                f"Nothing was lost in this run. But {name}'s log ended in term {last[rival][0]}, "
                f"so {others} could still elect {name}, and it would overwrite this committed "
                "entry."
            )
    return "Nothing was lost in this run."
