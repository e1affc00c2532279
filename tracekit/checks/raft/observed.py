"""The order of events where servers record their whole state after each change (`raft.observed`).

Such an event comes after the change that it shows, and maybe after the response that announced the
change. So its position can show that a server acted in time, but does not by itself show that it
acted too late.
"""

from functools import cached_property
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.statements import Assumed, Statement
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.rules.past import Past
from tracekit.trace.schema import Kind

OBSERVED = "raft.observed"
ENTRIES_ACKNOWLEDGED = Statement(
    Assumed.ORDER,
    "an entry counts as acknowledged from the timestamp at which a server's state shows it",
    routine=True,
)


class PastOfSteps(Past):
    """A past in which an observed state counts from the sends directly before it.

    Those sends are part of the same step.
    """

    @cached_property
    def _counts_from(self) -> Int64:
        timeline = self.timeline
        position = np.arange(len(timeline.rows))
        # If the server was killed in that step, its first state after the restart shows the change.
        follows_send = timeline.before(timeline.kind(Kind.SEND, Kind.RESTART)) == 1
        first_send = np.maximum.accumulate(np.where(follows_send, 0, position))
        return np.where(timeline.flags(OBSERVED), first_send, position)

    def until(self, at: Int64) -> Int64:
        until = super().until(at)
        if OBSERVED not in self.timeline.trace:
            return until
        earliest_from_here = np.minimum.accumulate(self._counts_from[::-1])[::-1]
        return np.searchsorted(earliest_from_here, until)

    def precedes(self, first: Int64, second: Int64) -> Bool:
        if OBSERVED in self.timeline.trace:
            first = self._counts_from[first]
        return super().precedes(first, second)


class PastByValue(Past):
    """A past that holds each process's events until a value exceeds the event's own.

    The value may be the time or the term, for example.
    """

    def __init__(self, raft: ServerStates, values: Int64) -> None:
        super().__init__(raft, raft.members, {})
        self._values = values

    @cached_property
    def _highest(self) -> list[Int64]:
        bounds = self.timeline.execution.program_order.starts
        return [np.maximum.accumulate(self._values[start:end]) for start, end in pairwise(bounds)]

    def until(self, at: Int64) -> Int64:
        lengths = [
            np.searchsorted(highest, self._values[at], side="right") for highest in self._highest
        ]
        until: Int64 = self.timeline.execution.program_order.starts[:-1] + np.stack(lengths, axis=1)
        until[np.arange(len(at)), self.timeline.process[at]] = at + 1
        return until


def are_logs_observed(raft: ServerStates) -> bool:
    """Whether every log change is an observed state with a timestamp."""
    if OBSERVED not in raft.trace:
        return False
    is_usable = raft.flags(OBSERVED) & raft.present("time_ns")
    return not raft.sections.any(raft.present("raft.log_from") & ~is_usable)


def is_seen_leaving_term(raft: ServerStates, at: Int64) -> Bool:
    """Shape (cases, names): who is seen leaving the term of each event.

    Such a process recorded all that it did in that term, and then entered a later one.
    """
    exits = _find_exits(raft, at)
    is_seen: Bool = (exits >= 0) & ~raft.restart[exits] & raft.assumed_whole.intact
    return is_seen


def may_have_died_unobserved(raft: ServerStates, at: Int64) -> Bool:
    """Shape (cases, names): who may have acted in the term of each event without a record.

    Such a process was killed before it recorded what it did.

    Its state after the restart would show the action, unless that state is already in a later term.
    """
    exits = _find_exits(raft, at)
    died: Bool = (exits >= 0) & raft.restart[exits] & raft.flags(OBSERVED)[exits]
    return died


def is_seen_through_election(raft: ServerStates, at: Int64) -> Bool:
    """Shape (cases, names): whose states span each election.

    They begin before the election's term, and go on to store an entry of that term.
    """
    term = raft.term[at][:, None]
    states = np.flatnonzero(raft.flags(OBSERVED))
    first_term = np.full(len(raft.names), np.iinfo(np.int64).max)
    np.minimum.at(first_term, raft.process[states], raft.term[states])
    highest_stored = np.full(len(raft.names), -1)
    later = states[~has_first_log(raft, states)]
    np.maximum.at(highest_stored, raft.process[later], raft.numbers("raft.last_term")[later])
    is_seen: Bool = (first_term < term) & (highest_stored >= term) & raft.assumed_whole.intact
    return is_seen


def has_first_log(raft: ServerStates, at: Int64) -> Bool:
    """Whether each state shows the log that its server was created with, before any term."""
    begin = raft.begin[at]
    index = raft.numbers("raft.last_index")
    term = raft.numbers("raft.last_term")
    is_unchanged = (index[at] == index[begin]) & (term[at] == term[begin])
    has_first: Bool = raft.flags(OBSERVED)[at] & is_unchanged & (raft.term[begin] == 0)
    return has_first


def _find_exits(raft: ServerStates, at: Int64) -> Int64:
    """Shape (cases, names): each process's first event in a later term than each event's, or -1."""
    ends = raft.execution.program_order.starts[1:]
    until = PastByValue(raft, raft.term).until(at)
    exits = np.full((len(at), len(raft.names)), -1)
    exits[:, : len(ends)] = np.where(until < ends, until, -1)
    return exits
