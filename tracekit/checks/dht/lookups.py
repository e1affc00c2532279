"""Compares the results of lookups with the ring.

A result is wrong if it was wrong from the start of its lookup to the end. But most programs print
only the result, and an early start would excuse nearly any. So such a result is compared with the
ring at the time of its line, allowing that Chord needs a while to learn of a change:

    1  node 12 has successor 77
    2  node 40 joins
    3  position 33 is found at 77       outdated, but explained: node 12 does not know better yet
    4  node 12 has successor 40
    5  position 33 is found at 77       suspect

A suspect result blocks a pass. It is a violation only if the ring had been stable for as long as
the run says that it needs to settle.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.immutable import immutable
from tracekit.checks.dht.ring import IN, OUT, Lookups, Ring, Stays, on_the_way
from tracekit.checks.rules.answers import MAYBE, YES


@immutable
class Objections:
    """For each lookup, an event that speaks against its result, or else -1.

    Attributes
    ----------
    skipped: a state of a closer node.
    absence: where the node that was found had left.
    """

    skipped: Int64
    absence: Int64

    @property
    def evidence(self) -> Int64:
        """The event that a violation would cite."""
        return np.where(self.skipped >= 0, self.skipped, self.absence)


# Lookups with a start


def find_wrong_results(ring: Ring, lookups: Lookups, among: Bool) -> tuple[Objections, Bool]:
    """Returns what spoke against each result throughout, and whether a closer node may have."""
    skipped, may_have_skipped = _skipped_nodes(ring, lookups, among)
    return Objections(skipped, _absence_of_result(ring, lookups)), may_have_skipped


def _absence_of_result(ring: Ring, lookups: Lookups) -> Int64:
    """For each lookup, the event from which its result was off the ring throughout.

    It is -1 if there is none.
    """
    absences = ring.outside
    case, span = lookups.join(absences, "node")
    left_before = ring.time.before(absences.at[span], lookups.began[case])
    returned_after = ring.time.before(lookups.at[case], absences.until[span])
    throughout = left_before & returned_after

    absence = np.full(len(lookups), -1)
    absence[case[throughout]] = absences.at[span[throughout]]
    return absence


def _skipped_nodes(ring: Ring, lookups: Lookups, is_complete: Bool) -> tuple[Int64, Bool]:
    """Finds nodes between a lookup's position and its result that were on the ring throughout.

    Returns the first for each lookup, as the event of its joining or -1, and whether the lookup
    passed a node that may have been.
    """
    nodes = ring.inside
    skipped = np.full(len(lookups), -1)
    may_have_skipped = np.zeros(len(lookups), np.bool_)
    low, high = on_the_way(nodes, lookups.position, lookups.node)
    # One node at a time; most lookups pass none.
    for step in range(int((high - low).max(initial=0))):
        case = np.flatnonzero(is_complete & (skipped < 0) & (low + step < high))
        node = (low[case] + step) % len(nodes)
        on_ring = ring.throughout(nodes[node], lookups.began[case], lookups.at[case])
        skipped[case[on_ring == YES]] = nodes.at[node[on_ring == YES]]
        may_have_skipped[case[on_ring == MAYBE]] = True
    return skipped, may_have_skipped


# Results alone


def find_suspect_results(ring: Ring, lookups: Lookups, among: Bool) -> Objections:
    """Returns what speaks against some of the results, unless an outdated successor explains it."""
    objections = Objections(np.full(len(lookups), -1), np.full(len(lookups), -1))
    chosen = np.flatnonzero(among)
    if not len(chosen) or not len(ring.states):
        return objections
    # A node that says that it is joining or leaving may be found, but need not be.
    states = ring.states
    to_be_found = _find_stays(ring, (states.member == IN) | ~ring.present("dht.status")[states.at])
    may_be_found = _find_stays(ring, states.member != OUT)
    objections.skipped[chosen] = _find_closer_nodes(ring, lookups[chosen], to_be_found)
    objections.absence[chosen] = _find_departures(ring, lookups[chosen], may_be_found)

    doubted = np.flatnonzero(objections.evidence >= 0)
    explained = doubted[_follow_outdated_successors(ring, lookups[doubted])]
    objections.skipped[explained] = -1
    objections.absence[explained] = -1
    return objections


def _find_stays(ring: Ring, is_there: Bool) -> Stays:
    """Returns the runs of chosen states. Each lasts until the node's next state, or until it stops."""
    states = ring.states
    has_next = np.diff(states.codes("node", "incarnation"), append=-1) == 0
    goes_on = has_next & is_there & np.roll(is_there, -1)
    first = states[is_there & ~np.roll(goes_on, 1)]
    is_last = is_there & ~goes_on
    gone = np.where(has_next, np.roll(states.at, -1), ring.next_event(ring.stops, states.at))
    return Stays(first.at, states.at[is_last], first.node, first.process, gone[is_last])


def _has_ended(ring: Ring, stays: Stays, at: Int64) -> Bool:
    return (stays.gone >= 0) & ring.time.before(stays.gone, at)


def _is_yet_to_begin(ring: Ring, stays: Stays, at: Int64) -> Bool:
    """Only a status marks the start of a stay. Some programs print the ring just once, at the end."""
    return ring.present("dht.status")[stays.at] & ring.time.before(at, stays.at)


def _find_closer_nodes(ring: Ring, lookups: Lookups, stays: Stays) -> Int64:
    closer = np.full(len(lookups), -1)
    low, high = on_the_way(stays, lookups.position, lookups.node)
    # One node at a time; most lookups pass none.
    for step in range(int((high - low).max(initial=0))):
        case = np.flatnonzero((closer < 0) & (low + step < high))
        passed = stays[(low[case] + step) % len(stays)]
        at = lookups.at[case]
        is_there = ~_has_ended(ring, passed, at) & ~_is_yet_to_begin(ring, passed, at)
        closer[case[is_there]] = passed.at[is_there]
    return closer


def _find_departures(ring: Ring, lookups: Lookups, stays: Stays) -> Int64:
    departure = np.full(len(lookups), -1)
    case, stay = lookups.join(stays, "node")
    has_ended = _has_ended(ring, stays[stay], lookups.at[case])
    departure[case[has_ended]] = stays.gone[stay[has_ended]]
    is_back = ~has_ended & ~_is_yet_to_begin(ring, stays[stay], lookups.at[case])
    departure[case[is_back]] = -1
    return departure


def _follow_outdated_successors(ring: Ring, lookups: Lookups) -> Bool:
    """Returns which results were the successor of a node before the position, which it later changed."""
    states = ring.states
    links = states[np.diff(states.codes("node", "successor"), prepend=-1) != 0]
    is_replaced = np.diff(links.node, append=-1) == 0
    replaced_at = np.roll(links.at, -1)[is_replaced]
    links = links[is_replaced]

    case, link = lookups.join(links, node="successor")
    start = links.node[link]
    end = links.successor[link]
    is_after_start = start < lookups.position[case]
    is_up_to_end = lookups.position[case] <= end
    covers = np.where(start < end, is_after_start & is_up_to_end, is_after_start | is_up_to_end)
    at = lookups.at[case]
    is_current = ring.time.before(links.at[link], at) & ring.time.before(at, replaced_at[link])
    return np.bincount(case[covers & is_current], minlength=len(lookups)) > 0


def is_wrong_on_stable_ring(ring: Ring, lookups: Lookups, objections: Objections) -> Bool:
    """Returns which suspect results are violations."""
    is_wrong = (objections.evidence >= 0) & ring.is_eventual
    if not is_wrong.any() or ring.excuse:
        return np.zeros(len(lookups), np.bool_)
    is_wrong &= ring.time.before(objections.evidence, lookups.at)
    return is_wrong & _is_stable_at(ring, lookups.at)


def _is_stable_at(ring: Ring, at: Int64) -> Bool:
    """Returns at which events no change of the ring is nearer than its declared time to settle."""
    settle = ring.trace.run.bounds.get("settle_ns")
    changes = concat(ring.states.at[ring.states.changed], np.flatnonzero(ring.stops))
    events = concat(at, changes)
    moments = ring.time.moments(events)
    if settle is None or moments is None or (settle and not ring.time.known[events].all()):
        return np.zeros(len(at), np.bool_)
    times, skew = moments
    own_times, change_times = np.split(ring.time.reading[events] if settle else times, [len(at)])
    change_times = np.sort(change_times)
    first = np.searchsorted(change_times, own_times - settle - skew, "left")
    is_stable: Bool = first == np.searchsorted(change_times, own_times + settle + skew, "right")
    return is_stable
