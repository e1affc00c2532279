"""The events that show what state a server is in. They come from its role and its own words."""

from enum import IntEnum

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable
from tracekit.checks.leaders.reigns import Reigns, first_from
from tracekit.checks.leaders.roles import Roles
from tracekit.checks.rules.facts import Facts
from tracekit.trace.schema import Kind
from tracekit.vocabulary import server

NEEDS_LEADER = ("raft.learn_leader", "raft.commit", "zab.diff", "zab.install", "zab.truncate")
"""The events that show a working leader, even if it has no log of its own."""
ELECTION_NS = 20 * 10**9
"""Some systems wait half this long before they try again."""
LASTING = 10
"""A leader has lasted if nobody campaigns for this many times as long as the last candidacy."""


class State(IntEnum):
    """What a server is doing."""

    SERVING = 0
    WAITING = 1
    """It campaigns, or says that it cannot serve. Each such sign is one attempt."""
    UNSURE = 2
    """It has given up a candidacy or the lead, and may or may not have a leader."""
    STARTING = 3
    STOPPED = 4
    DEAD = 5


@immutable
class Signs(Facts):
    """Events that show a state.

    Attributes
    ----------
    shows: the `State` that the event itself shows.
    state: the server's state after it. One that is shutting down stays stopped, whatever it logs.
    previous: the server's state before it, or -1.
    """

    server: Int64
    shows: Int64
    state: Int64
    previous: Int64


def find_signs(roles: Roles, reigns: Reigns, time: Int64) -> Signs:
    """Returns the signs that have a time, server by server. O(n)."""
    view = roles.view
    shows = np.full(len(view.rows), -1, np.int8)
    if roles.leaders_serve:
        is_involved = roles.campaigns | roles.leads
        shows[(view.before(is_involved) == 1) & ~is_involved] = State.UNSURE
        shows[find_candidacies(roles)] = State.WAITING
        shows[_find_lasting_retreats(roles, reigns, shows, time)] = State.SERVING
        shows[view.named(*NEEDS_LEADER) | (roles.leads & view.named("lock.keep"))] = State.SERVING
        shows[_find_blind_returns(roles, time)] = State.UNSURE
    shows[view.kind(Kind.RESTART) | view.named("zab.start", server.STARTED)] = State.STARTING
    shows[view.kind(Kind.CRASH) | view.named(server.FATAL)] = State.DEAD
    shows[view.named(server.STOPPING)] = State.STOPPED
    shows[view.named(server.NOT_SERVING)] = State.WAITING
    shows[view.named(server.SERVING)] = State.SERVING
    shows[reigns.at] = State.SERVING

    at = np.flatnonzero((shows >= 0) & (time >= 0))
    shown = shows[at].astype(np.int64)
    is_first = np.diff(view.process[at], prepend=-1) != 0
    state = _stay_down(shown, is_first, time[at], view.kind(Kind.CRASH)[at])
    previous = np.where(is_first, -1, np.roll(state, 1))
    return Signs(at, view.process[at], shown, state, previous)


def find_candidacies(roles: Roles) -> Bool:
    """Returns the events at which a server tries to become the leader."""
    view = roles.view
    if view.trace.run.protocol or "raft.observed" in view.trace:
        return roles.stands
    # In a server's log, a line that repeats a pre-candidate's state is another attempt.
    repeats = roles.tentative & view.named("raft.state") & view.present("raft.role")
    return roles.stands | repeats


def _find_blind_returns(roles: Roles, time: Int64) -> Int64:
    """Returns where a server follows its old leader again, only to lose it once more.

    After each lost pre-vote, Kafka goes back to its last leader without having heard from it
    (KIP-996). One such return may be real. In a series, none shows that the leader lives.
    """
    view = roles.view
    if view.trace.run.system != "Kafka KRaft":
        return np.empty(0, np.int64)
    is_return = view.named("raft.learn_leader") & (view.before(roles.tentative) == 1)
    returns = np.flatnonzero(is_return & (view.before(roles.term) == roles.term))
    is_repeated = np.diff(view.process[returns]) == 0
    is_repeated &= (np.diff(roles.term[returns]) == 0) & (np.diff(time[returns]) < ELECTION_NS)
    return np.concatenate([returns[:-1][is_repeated], returns[1:][is_repeated]])


def _find_lasting_retreats(
    roles: Roles, reigns: Reigns, shows: NDArray[np.int8], time: Int64
) -> Int64:
    """Returns where a candidate becomes a follower, and nobody campaigns for a long time.

    Many servers do not log that they have found a leader. The silence is then the only sign.
    """
    view = roles.view
    stands = np.flatnonzero(shows == State.WAITING)
    retreats = np.flatnonzero(shows == State.UNSURE)
    retreats = retreats[roles.campaigns[retreats - 1]]
    if not len(stands) or not len(retreats):
        return retreats[:0]
    own_stand = stands[np.searchsorted(stands, retreats) - 1]
    length = time[retreats] - time[own_stand]
    section = view.sections.of(retreats)
    unrest = np.concatenate([stands, reigns.at, np.flatnonzero(view.named(server.NOT_SERVING))])
    following = first_from(view.sections.of(unrest), time[unrest], section, time[retreats], "left")
    quiet = time[unrest[following]] - time[retreats]
    # A server that complains again may have been waiting all along.
    is_new_election = (following >= 0) & (following < len(stands) + len(reigns))
    is_lasting = is_new_election & (quiet > np.maximum(LASTING * length, ELECTION_NS))
    lasting: Int64 = retreats[is_lasting]
    return lasting


def _stay_down(shown: Int64, is_first: Bool, time: Int64, is_crash: Bool) -> Int64:
    """Returns the states, in which a process that is on its way out does not come back to life."""
    is_exit = isin(shown, (State.STOPPED, State.DEAD)) & ~is_crash
    is_hook = (shown == State.STOPPED) & (np.roll(shown, 1) == State.DEAD)
    is_turn = is_first | (shown == State.STARTING) | (is_exit & ~is_hook)
    turn = np.maximum.accumulate(np.where(is_turn, np.arange(len(shown)), 0))
    is_leaving = is_exit[turn] & (time - time[turn] < server.SHUTDOWN_NS)
    # A start need not be marked, but no dying server begins to serve.
    served = np.cumsum(shown == State.SERVING)
    is_leaving &= (shown[turn] == State.STOPPED) | (served == served[turn])
    return np.where(is_leaving, shown[turn], shown)
