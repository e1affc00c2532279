"""Tells real votes and roles from what an unfinished step has left in a server's variables.

A handler that takes the lock twice shows a state that Raft does not have:

    term=3 vote=1
    term=4 vote=1      <- not a vote for server 1 in term 4
    term=4 vote=2

But a server that really votes for server 1 again prints the same line. The function tells them
apart: a vote that is carried into a new term counts in a function that also casts other votes.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby, pairwise

from tracekit.inputs.read.formats.raft_states.lines import NOBODY, Line, State
from tracekit.inputs.read.formats.raft_states.lives import Cluster, Life

Step = tuple[Line, State]


class Elections:
    """What the states of a whole cluster show about its elections."""

    def __init__(self, cluster: Cluster) -> None:
        self._size = cluster.size
        self._candidates: set[tuple[int, int]] = set()
        self._won_at: dict[tuple[int, int], int] = {}
        for line, state in cluster.states():
            if state.role != "follower" or state.vote == line.server:
                self._candidates.add((state.term, line.server))
            if state.role == "leader":
                self._won_at.setdefault((state.term, line.server), line.number)

        self._voting_places: set[tuple[str, bool]] = set()
        for life in cluster.lives:
            for (_, old), (line, new) in pairwise(life.states()):
                if new.vote not in (old.vote, NOBODY) and not self._names_leader(line, new):
                    self._voting_places.add(_place_of(line, new))

        self._real_votes: set[tuple[int, int, int]] = set()

    def settle(self, life: Life) -> Iterator[Step]:
        """Yields a life's states with their real votes and roles. Give the lives in order."""
        before: State | None = None
        for _, group in groupby(life.states(), key=lambda step: step[1].term):
            steps = list(group)
            vote = NOBODY
            has_campaigned = False
            has_stale_role = before is not None and _is_stepping_down(before, steps)
            for position, (line, state) in enumerate(steps):
                if not 0 <= state.vote < self._size:
                    vote = NOBODY
                elif self._is_real_vote(life, before, line, state, steps[-1][1]):
                    vote = state.vote
                    self._real_votes.add((line.server, state.term, vote))

                has_campaigned |= position == 0 and state.role == "candidate"
                is_early = state.role == "candidate" and not has_campaigned and vote != line.server
                is_late = has_stale_role and position == 0 and vote != line.server
                role = "follower" if is_early or is_late else state.role
                yield line, state._replace(vote=vote, role=role)
                before = state

    def _names_leader(self, line: Line, state: State) -> bool:
        """Whether the vote is for a server that has already won."""
        return self._won_at.get((state.term, state.vote), line.number) < line.number

    def _is_real_vote(
        self, life: Life, before: State | None, line: Line, state: State, last_of_term: State
    ) -> bool:
        candidacy = state.term, state.vote
        if before is None:
            is_known = (line.server, *candidacy) in self._real_votes
            return is_known or (life.previous is None and state.term > 1)
        is_new_term = state.term != before.term
        is_voting_place = _place_of(line, state) in self._voting_places

        if state.vote == before.vote:
            # Granting the request would change nothing, so no later line can show that.
            may_be_granted = self._won_at.get(candidacy, 0) >= line.number
            if may_be_granted and last_of_term.vote == state.vote:
                return True
            return is_new_term and is_voting_place and candidacy in self._candidates
        if state.vote == line.server and not is_new_term:
            # It may set its vote first, and raise its term next.
            return candidacy in self._won_at or before.role == "candidate"
        # Many servers keep their leader in the variable for their vote.
        return is_voting_place or not self._names_leader(line, state)


def _place_of(line: Line, state: State) -> tuple[str, bool]:
    """The stack at a vote, and whether the vote is the server's own."""
    return line.functions, state.vote == line.server


def _is_stepping_down(before: State, steps: list[Step]) -> bool:
    """Whether a handler takes the server's role into a new term, and gives it up in its next step."""
    if len(steps) < 2:
        return False
    (first_line, first), (second_line, second) = steps[:2]
    is_one_handler = first_line.handler == second_line.handler
    return is_one_handler and before.role == first.role and second.role == "follower"
