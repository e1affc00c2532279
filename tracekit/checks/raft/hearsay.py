"""Leaders that are known because another process names them."""

import re
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import concat, isin
from tracekit.checks.raft.state import CANDIDATE, FOLLOWER, PRE_CANDIDATE, Leaders, ServerStates


def known_leaders(raft: ServerStates) -> Leaders:
    """Each leader of each term once: at its own event, or else where a process first names it."""
    if "raft.leader" not in raft.trace:
        return raft.leaders
    return (raft.leaders + _resolve_aliases(raft, _named_leaders(raft))).first("process", "term")


def _named_leaders(raft: ServerStates) -> Leaders:
    """The events that name the leader of their term.

    Many servers keep the last leader's name when they enter a new term. So a name counts where it
    is new, or where the event says that it was learned.
    """
    nobodies = raft.nobodies("raft.leader")

    def code(name: str) -> int:
        is_null_id = raft.sections.own_name(name) == "0" and raft.trace.process_code(name) < 0
        return -1 if name in nobodies or is_null_id else raft.codes[name]

    leader = raft.texts("raft.leader", code)
    term = raft.numbers("raft.term")
    learns = raft.named("raft.learn_leader")
    term = np.where(learns & (term < 0), raft.numbers("raft.message_term"), term)

    previous_leader = raft.before(raft.carry_forward(leader, raft.present("raft.leader")))
    is_campaigning = isin(raft.role, (PRE_CANDIDATE, CANDIDATE))
    is_new = (leader != previous_leader) & ~is_campaigning & (leader != raft.process)
    at = np.flatnonzero((leader >= 0) & (term >= 0) & (is_new | learns))

    won = np.zeros(len(at), np.bool_)
    stated = np.ones(len(at), np.bool_)
    return raft.in_file_order(Leaders(at, raft.sections.of(at), leader[at], term[at], won, stated))


def _resolve_aliases(raft: ServerStates, named: Leaders) -> Leaders:
    """Treats a name that no process has as an alias of the term's recorded leader.

    It does so only if no other process calls that leader by its own name.

    A log may name leaders by their addresses, and processes by their files. But a follower never
    means itself, and names that differ only in a number or a last letter are of one kind.
    """
    # Pair each name that no process has with a leader of that term whom nobody else names.
    mentioned = concat(named.process, raft.vote[raft.vote != raft.process])
    unmentioned = raft.leaders[~isin(raft.leaders.process, mentioned)].first("group", "term")
    strangers = named[named.process >= len(raft.trace.processes)].first("group", "term")
    stranger, leader = strangers.join(unmentioned, "group", "term")
    aliases = strangers[stranger]
    leader_process = unmentioned.process[leader]

    is_by_leader = raft.process[aliases.at] == leader_process
    is_by_follower = raft.role[aliases.at] == FOLLOWER
    shapes = np.array([_shape(raft.sections.own_name(name)) for name in raft.names])
    is_same_kind = shapes[aliases.process] == shapes[leader_process]
    may_be_alias = ~(is_by_leader & is_by_follower) & ~is_same_kind
    aliases = aliases[may_be_alias]
    leader_process = leader_process[may_be_alias]

    row, alias = named.join(aliases, "process", "term")
    process = named.process.copy()
    process[row] = leader_process[alias]
    return replace(named, process=process)


def _shape(name: str) -> str:
    """The name with ``#`` for each number and for a last letter that counts, as in ``node-a``."""
    return re.sub(r"[0-9a-f]*\d[0-9a-f]*|(?<=[-_])[a-z]$|[A-Z]$", "#", name)
