"""The consequences, actual or possible, of committing an entry against the rules."""

import numpy as np

from tracekit.base.arrays import isin
from tracekit.base.words import listed
from tracekit.checks.raft.logs import SHORT
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.answers import NO, YES
from tracekit.kernels.replication.raft import DEPTH, TERM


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
            f"{raft.name(leads)} led term {lacking.term[0]} without entry {raft.shown(index)} "
            f"({raft.event(leads)}), so a committed entry was lost."
        )

    cuts = logs.changes.at[(logs.changes.replaced > 0) & (logs.changes.replaced <= index)]
    lost = (logs.entries(cuts - 1, index) == entry) & (logs.entries(cuts, index) != entry)
    for cut in cuts[lost & (raft.term[cuts] >= raft.term[at])]:
        return (
            f"{raft.name(cut)} removed entry {raft.shown(index)} ({raft.event(cut)}), "
            "so a committed entry was lost."
        )
    return ""


def _possible_damage(raft: Raft, at: int, entry: int) -> str:
    logs = raft.logs
    index = int(raft.logs.nodes[entry, DEPTH])
    group = raft.voters.at(at)
    until = raft.logs.past.until(np.array([at]))[0]
    starts = raft.execution.program_order.starts
    # Each voter's latest event in the past of `at`, and the term and index at which its log ended.
    latest = {}
    log_ends = {}
    for voter in group.members:
        if voter >= len(until) or until[voter] <= starts[voter]:
            continue
        position = int(until[voter] - 1)
        end = (int(logs.last_term[position]), int(logs.last_index[position]))
        if min(end) >= 0:
            latest[voter] = position
            log_ends[voter] = end

    # A rival lacks the entry, but has a later term in its log, so it can still win votes.
    for rival in sorted(log_ends, key=lambda voter: log_ends[voter], reverse=True):
        rival_term, _ = log_ends[rival]
        rival_entry = int(logs.entries(latest[rival], index)[0])
        if rival_entry in (entry, -1) or rival_term <= logs.nodes[entry, TERM]:
            continue
        electors = [
            voter
            for voter in sorted(log_ends)
            if voter != rival and log_ends[voter] <= log_ends[rival]
        ]
        votes_yes = isin(np.arange(len(raft.names)), [rival, *electors])
        votes = np.where(votes_yes, YES, NO)
        if raft.voters.quorum(np.array([at]), votes[None, :])[0] == YES:
            name = raft.names[rival]
            others = listed([raft.names[voter] for voter in electors])
            return (
                f"Nothing was lost in this run. But {name}'s log ended in term {rival_term}, "
                f"so {others} could still elect {name}, and it would overwrite this committed "
                "entry."
            )
    return "Nothing was lost in this run."
