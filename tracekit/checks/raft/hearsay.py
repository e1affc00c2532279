"""Leaders that are known because another process names them."""

from __future__ import annotations

import re
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import isin
from tracekit.checks.raft.state import CANDIDATE, FOLLOWER, PRE_CANDIDATE, Leaders, ServerStates

NO_LEADER = ("", "0", "-1", "none", "nil", "null", "unknown")
"""What logs write for an unknown leader. A process may still have such a name."""


def known_leaders(raft: ServerStates) -> Leaders:
    """Each leader of each term once: at its own event if there is one, or else where a process
    first names it.
    """
    if "raft.leader" not in raft.trace:
        return raft.leaders
    return (raft.leaders + _resolve_aliases(raft, _named_leaders(raft))).first("process", "term")


def _named_leaders(raft: ServerStates) -> Leaders:
    """The events that name the leader of their term.

    Many servers keep the last leader's name when they enter a new term. So a name counts where it
    is new, or where the event says that it was learned.
    """

    def code(name: str) -> int:
        if raft.sections.own_name(name).lower() in NO_LEADER and raft.trace.process_code(name) < 0:
            return -1
        return raft.codes[name]

    leader = raft.texts("raft.leader", code)
    term = raft.numbers("raft.term")
    learns = raft.named("raft.learn_leader")
    term = np.where(learns & (term < 0), raft.numbers("raft.message_term"), term)
    stated = raft.present("raft.leader")
    is_new = leader != raft.before(raft.carry_forward(leader, stated))
    is_new &= ~isin(raft.role, (PRE_CANDIDATE, CANDIDATE)) & (leader != raft.process)
    at = np.flatnonzero((leader >= 0) & (term >= 0) & (is_new | learns))
    return raft.in_file_order(
        Leaders(at, raft.sections.of(at), leader[at], term[at], at < 0, at >= 0)
    )


def _resolve_aliases(raft: ServerStates, named: Leaders) -> Leaders:
    """Takes a name that no process has for the term's recorded leader, if no other calls that one
    by its own.

    A log may name leaders by their addresses, and processes by their files. But a follower never
    means itself, and names that differ only in a number or a last letter are of one kind.
    """
    spoken = np.append(named.process, raft.vote[raft.vote != raft.process])
    unspoken = raft.leaders[~isin(raft.leaders.process, spoken)].first("group", "term")
    foreign = named[named.process >= len(raft.trace.processes)].first("group", "term")
    alias, own = foreign.join(unspoken, "group", "term")
    follows = (raft.process[foreign.at[alias]] == unspoken.process[own]) & (
        raft.role[foreign.at[alias]] == FOLLOWER
    )
    names = map(raft.sections.own_name, raft.names)
    shapes = np.array(
        [re.sub(r"[0-9a-f]*\d[0-9a-f]*|(?<=[-_])[a-z]$|[A-Z]$", "#", name) for name in names]
    )
    may_be_alias = ~follows & (shapes[foreign.process[alias]] != shapes[unspoken.process[own]])
    alias = alias[may_be_alias]
    own = own[may_be_alias]
    row, pair = named.join(foreign[alias], "process", "term")
    process = named.process.copy()
    process[row] = unspoken.process[own[pair]]
    return replace(named, process=process)
