"""Finds servers that apply an entry before a majority has stored it, whatever their commit index.

This needs every state of every server in one order, which state lines give.
"""

import numpy as np

from tracekit.base.words import listed
from tracekit.checks.raft.observed import PastByValue
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.answers import NO, answer
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.rule import Finding, never
from tracekit.results import Violation


def find_early_applications(raft: Raft) -> Finding:
    """Returns the applications of an index that no server has committed and too few have reached."""
    run = raft.trace.run
    has_all_states = run.marks.has_only_changes and run.n == len(raft.trace.processes)
    if not has_all_states or raft.trace.has_other_parts or not len(raft.time_rank):
        return Finding(0)

    # A server may apply an entry in the step that commits it, and print its state afterward.
    index = raft.numbers("smr.index")
    at = np.flatnonzero(raft.named("smr.apply"))
    following = raft.next_event(raft.present("raft.commit"), at)
    at = at[(following < 0) | (raft.commit[following] < index[at])]

    # Shape (cases, servers): each server's last event before the application.
    latest = PastByValue(raft, raft.time_rank).until(at) - 1
    has_started = latest >= raft.execution.program_order.starts[:-1]
    knows_commit = raft.running_max(raft.commit)[latest] >= index[at, None]
    is_committed = (has_started & knows_commit).any(axis=1)
    has_entry = raft.running_max(raft.numbers("raft.last_index"))[latest] >= index[at, None]
    has_entry &= has_started
    has_entry[np.arange(len(at)), raft.process[at]] = True

    # The applier's voters may be out of date, so those of any leader will do too.
    stored = answer(has_entry)
    has_quorum = raft.voters.quorum(at, stored)
    case, leader = np.nonzero(has_started & raft.leads[latest])
    np.maximum.at(has_quorum, case, raft.voters.quorum(latest[case, leader], stored[case]))
    early = np.flatnonzero(~is_committed & (has_quorum == NO))

    def describe(case: int) -> Violation:
        applied_at = int(at[early[case]])
        server = raft.name(applied_at)
        entry = raft.shown(index[applied_at])
        holders = [raft.names[holder] for holder in np.flatnonzero(has_entry[early[case]])]
        configuration = raft.voters.at(applied_at)
        enough = f"{configuration.needed} servers"
        if configuration.outgoing:
            enough = configuration.needs(raft.names)
        elif len(configuration.voters) < len(raft.trace.processes):
            enough = f"{configuration.needs(raft.names)} voters"
        return raft.violation(
            "committed-without-quorum",
            f"{server} applied entry {entry} when only {listed(holders)} had stored it. "
            f"It must wait until {enough} have it, and it is committed.",
            [(applied_at, raft.text(applied_at))],
            facts={
                "process": server,
                "index": entry,
                "term": raft.term[applied_at],
                "stored_on": holders,
                "needed": configuration.needed,
            },
        )

    return never(Facts(at[early]), describe)
