"""Tells real votes and roles from what an unfinished step has left in a server's variables.

A handler that takes the lock twice shows a state that Raft does not have:

    term=3 vote=1
    term=4 vote=1      <- not a vote for server 1 in term 4
    term=4 vote=2

But a server that really votes for server 1 again prints the same line. So a vote that is carried
into a new term counts only if the same handler does not replace it next, and if either its function
also casts other votes, or its candidate goes on to win.

If each server has a file of its own, only their clocks say who had won by then. Clocks may differ,
so a vote for the winner then also counts if it breaks no rule.
"""

from collections.abc import Iterator
from itertools import groupby, pairwise

from tracekit.inputs.read.formats.raft_states.lines import NOBODY, Line, State, TermRuns
from tracekit.inputs.read.formats.raft_states.lives import Cluster, Life

Step = tuple[Line, State]


class Elections:
    """What the states of a whole cluster show about its elections."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._candidates: set[tuple[int, int]] = set()
        self._won_at: dict[tuple[int, int], int] = {}
        self.winners_logs: dict[int, TermRuns] = {}
        last_votes = {}
        for line, state in cluster.states():
            last_votes[state.term, line.server] = state.vote
            if state.role != "follower":
                self._candidates.add((state.term, line.server))
            if state.role == "leader":
                self._won_at.setdefault((state.term, line.server), cluster.moment_of(line))
                self.winners_logs.setdefault(state.term, state.log)

        self._supported = {
            (term, vote) for (term, voter), vote in last_votes.items() if vote != voter
        }

        self._voting_places: set[tuple[str, bool]] = set()
        own_votes = []
        for life in cluster.lives:
            for (_, old), (line, new) in pairwise(life.states()):
                if new.vote not in (old.vote, NOBODY) and not self._names_leader(line, new):
                    self._voting_places.add(_place_of(line, new))
                if new.vote == line.server:
                    own_votes.append((line, new, old.vote == new.vote))

        # Some candidates have no role of their own, but a leftover vote for itself makes none.
        for line, state, is_carried in own_votes:
            campaigns_here = line.functions and _place_of(line, state) in self._voting_places
            if campaigns_here or not is_carried:
                self._candidates.add((state.term, line.server))

        self._real_votes: set[tuple[int, int, int]] = set()

    def settle(self, life: Life) -> Iterator[Step]:
        """Yields a life's states with their real votes and roles. Give the lives in order."""
        before: State | None = None
        for _, group in groupby(life.states(), key=lambda step: step[1].term):
            steps = list(group)
            _, last = steps[-1]
            vote = NOBODY
            has_campaigned = False
            while before and len(steps) > 1 and self._is_unfinished(before, *steps[:2]):
                del steps[0]
            for position, (line, state) in enumerate(steps):
                if state.vote not in self._cluster.servers:
                    vote = NOBODY
                elif state.vote != vote:
                    may_be_in_time = vote == NOBODY and self._may_be_in_time(before, state, last)
                    if may_be_in_time or self._is_real_vote(life, before, line, state, last):
                        vote = state.vote
                        self._real_votes.add((line.server, state.term, vote))

                has_campaigned |= position == 0 and state.role == "candidate"
                is_early = state.role == "candidate" and not has_campaigned and vote != line.server
                role = "follower" if is_early else state.role
                if before and before.term < state.term and vote == line.server and role != "leader":
                    role = "candidate"  # It asks for votes, whatever it calls itself.
                is_as_printed = vote == state.vote and role == state.role
                yield line, state if is_as_printed else state._replace(vote=vote, role=role)
                before = state

    def _is_unfinished(self, before: State, first: Step, second: Step) -> bool:
        """Whether a server enters a term in one step, and takes its role or vote in the next."""
        line, state = first
        next_line, next_state = second
        if (state.log, state.commit) != (before.log, before.commit):
            return False
        if state.role == "follower" and next_state.role == "candidate":
            return next_state.vote == line.server and state.vote in (
                before.vote,
                NOBODY,
                line.server,
            )
        if line.handler != next_line.handler or next_state.role == "leader":
            return False
        if state.role == before.role == "leader":
            return True

        candidacy = state.term, state.vote
        if state.vote == line.server:
            has_counted = candidacy in self._supported
        else:
            moment, next_moment = map(self._cluster.moment_of, (line, next_line))
            has_counted = moment < self._won_at.get(candidacy, moment) < next_moment
        is_leftover = state.vote == before.vote and state.role in (before.role, "follower")
        is_replaced = (state.vote, state.role) != (next_state.vote, next_state.role)
        return is_leftover and is_replaced and not has_counted

    def _names_leader(self, line: Line, state: State) -> bool:
        """Whether the vote is for a server that has already won."""
        moment = self._cluster.moment_of(line)
        return self._won_at.get((state.term, state.vote), moment) < moment

    def _may_be_in_time(self, before: State | None, state: State, last_of_term: State) -> bool:
        """Whether this is a lawful vote for the winner, which only a clock could show to be late."""
        if self._cluster.is_in_line_order or (state.term, state.vote) not in self._won_at:
            return False
        if before is None or before.log != state.log:  # A voter's log stays as it is.
            return False
        winners_log = self.winners_logs[state.term]
        is_up_to_date = winners_log.end_before(state.term) >= state.log.end
        return is_up_to_date and last_of_term.vote == state.vote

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
            may_be_granted = candidacy in self._won_at and not self._names_leader(line, state)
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
