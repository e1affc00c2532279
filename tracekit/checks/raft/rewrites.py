"""Finds the appends that belong to a truncation, since programs log them in separate lines."""

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.checks.raft.state import ServerStates
from tracekit.trace.schema import Kind

MAX_STEP_NS = 5_000_000
"""Lines that are further apart in time belong to one step only if no other line separates them."""


def find_step_ends(raft: ServerStates, at: Int64, is_append: Bool) -> Int64:
    """For each log change, the position of the last append that directly follows it, or its own."""
    continues = is_append[1:] & _are_one_step(raft, at[:-1], at[1:])
    lasts = np.flatnonzero(concat(~continues, True))
    return at[lasts[np.searchsorted(lasts, np.arange(len(at)))]]


def _are_one_step(raft: ServerStates, first: Int64, second: Int64) -> Bool:
    begins_step = raft.first | raft.restart | raft.kind(Kind.RECEIVE) | raft.flags("raft.observed")
    if not raft.logging.prints_apart:
        are_adjacent: Bool = (second == first + 1) & ~begins_step[second]
        return are_adjacent

    # A program may log the request, or what another thread applies, in the middle of a step.
    is_other_step = raft.states_role | raft.present("raft.vote") | raft.flags("raft.message_reject")
    other_steps = np.cumsum(is_other_step | raft.first | raft.restart)
    is_interrupted = other_steps[second - 1] > other_steps[first]

    # The lines of the steps in between may have no template.
    time = raft.numbers("time_ns")
    line = raft.numbers("line")
    is_late = (time[second] - time[first] > MAX_STEP_NS) & (line[second] > line[first] + 1)
    are_one_step: Bool = ~(begins_step[second] | is_interrupted | is_late)
    return are_one_step
