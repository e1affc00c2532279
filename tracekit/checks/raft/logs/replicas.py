"""Which servers had stored an entry when its leader committed it."""

from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, unique
from tracekit.checks.raft.logs.commits import Commits, Logs
from tracekit.checks.raft.logs.recording import MAX_INDEX
from tracekit.checks.raft.state import CARRY_ENTRIES
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, equal, unless
from tracekit.checks.rules.past import Past
from tracekit.trace.schema import Kind

MAX_MATCH_INDEX = 1 << 36
"""Like `MAX_INDEX`, for the indexes that followers acknowledge."""
CELLS_PER_BLOCK = 4_000_000
"""How many (commit, process) pairs are examined at once. This bounds memory."""


def stored_before(logs: Logs, commits: Commits, past: Past) -> Answers:
    """Shape (commits, names): whether each process held the entry before the commit.

    Its last state before the commit decides.
    """
    raft = logs.raft
    bounds = logs.raft.execution.program_order.starts
    starts = bounds[:-1]
    recorded = np.diff(bounds) > 0
    held = np.full((len(commits), len(raft.names)), MAYBE)
    for part in np.array_split(np.arange(len(commits)), 1 + held.size // CELLS_PER_BLOCK):
        until = past.until(commits.at[part])
        # Before its first event, a process had the state that this event shows.
        seen = np.maximum(until - starts, recorded)
        out: Any = np.empty_like(seen)
        entry = commits.entry[part]
        index = commits.index[part]
        logs.loops.stored_by(logs.nodes, entry, index, logs.log, logs.floor, starts, seen, out)
        out[(out == YES) & (until == starts)] = MAYBE
        held[part, : len(starts)] = unless(~recorded | ~logs.settled[starts + seen - 1], out)
    held[commits.entry < 0] = MAYBE
    return held


def add_removed_entries(
    logs: Logs, held: Answers, commits: Commits, doubtful: Bool, past: Past
) -> None:
    """Updates `held` with entries stored before a commit and removed again.

    O(removals) per doubtful commit.
    """
    removals = logs.changes[logs.changes.replaced > 0]
    lowest_removed = removals.replaced.min(initial=MAX_INDEX)
    for case in np.flatnonzero(doubtful & (commits.index >= lowest_removed)):
        cut = removals.at[removals.replaced <= commits.index[case]]
        cut = cut[past.includes(cut, commits.at[case])]
        entry = logs.entries(cut - 1, commits.index[case])
        had = equal(logs.term_of(entry), logs.term_of(commits.entry[[case]]))
        np.maximum.at(held[case], logs.raft.process[cut], np.where(entry < 0, NO, had))


def add_acknowledgements(logs: Logs, held: Answers, commits: Commits, doubtful: Bool) -> Answers:
    """Raises `held` by one step for voters that acknowledged the entry.

    NO becomes MAYBE, and MAYBE becomes YES.
    """
    raft = logs.raft
    cases = np.flatnonzero(doubtful)
    response_names = [f"{name}_response" for name in CARRY_ENTRIES]
    responses = raft.named(*response_names) & raft.kind(Kind.RECEIVE)
    responses &= (raft.numbers("raft.message_reject") == 0) & (raft.peer >= 0)

    # Responses count within one term.
    term_run = np.cumsum(raft.first | (raft.term != raft.before(raft.term)))
    voters = unique(raft.peer[responses])
    for voter in voters[raft.sections.having(commits.at[cases])[raft.section_of_name[voters]]]:
        match = np.where(
            responses & (raft.peer == voter), raft.numbers("raft.message_index"), np.int64(-1)
        )
        best = np.maximum.accumulate(
            term_run * MAX_MATCH_INDEX + np.clip(match, -1, MAX_MATCH_INDEX - 2) + 1
        )
        matched = best[commits.at[cases]] % MAX_MATCH_INDEX - 1 >= commits.index[cases]
        held[cases, voter] = np.minimum(held[cases, voter] + matched, YES)
    return held
