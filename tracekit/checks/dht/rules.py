"""The rules of distributed hash tables. ``docs/reference/checks/dht.md`` explains them.

Karger et al. 1997, "Consistent Hashing and Random Trees"; Stoica et al. 2003, "Chord: A Scalable
Peer-to-Peer Lookup Protocol for Internet Applications"; Zave 2017, "Reasoning about Identifier
Spaces: How to Make Chord Correct".
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from math import log, sqrt
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, concat, isin
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count
from tracekit.checks.dht.lookups import (
    find_suspect_results,
    find_wrong_results,
    is_wrong_on_stable_ring,
)
from tracekit.checks.dht.picture import DrawnRing
from tracekit.checks.dht.ring import MAYBE_IN, OUT, Copies, Ring, on_the_way
from tracekit.checks.dht.violations import (
    describe_absent_node,
    describe_lost_key,
    describe_misplaced_key,
    describe_skipped_node,
    describe_too_few_copies,
    describe_wrong_move,
    describe_wrong_predecessor,
    describe_wrong_successor,
)
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, answer, unless
from tracekit.checks.rules.facts import Facts, expand_ranges
from tracekit.checks.rules.rule import Finding, every, rule
from tracekit.execution import Execution
from tracekit.order.physical_clocks.sources import assume_order
from tracekit.results import Violation
from tracekit.vocabulary.dht import EVENTUAL

dht_rule = partial(rule, DrawnRing)


def occurs(name: str) -> Callable[[Execution], bool]:
    """A test for whether a trace has events with this name."""
    return lambda execution: name in execution.trace.names


# A position belongs to the first node at or after it (Karger et al. 1997; Stoica et al. 2003, IV-B)


@dht_rule(
    "dht.lookup",
    "lookup",
    "dht.position",
    "dht.owner",
    applies=occurs("dht.found"),
    reads=("dht.node", "dht.call", "index"),
    selects=("dht.state", "dht.lookup", "dht.found"),
)
def lookup(ring: Ring) -> Finding:
    """A lookup finds the successor of its position, counting each node as it was at some time
    during the lookup.
    """
    lookups = ring.lookups
    is_complete = (lookups.position >= 0) & (lookups.node >= 0)
    answers = answer(True, known=is_complete & lookups.among(ring.states, "node"))

    # The node that was found must have been on the ring, and no closer node may have been.
    throughout, may_have_skipped = find_wrong_results(ring, lookups, is_complete)
    is_wrong = is_complete & (throughout.evidence >= 0)
    is_proven = is_wrong & lookups.bounded & (not ring.is_eventual)
    if not ring.is_eventual:
        answers[may_have_skipped | is_wrong] = MAYBE

    is_only_result = ~lookups.has_start | ring.is_eventual
    at_result = find_suspect_results(ring, lookups, is_complete & is_only_result & ~is_proven)
    is_suspect = at_result.evidence >= 0
    answers[is_suspect] = MAYBE
    answers[is_proven | is_wrong_on_stable_ring(ring, lookups, at_result)] = NO

    def describe(case: int) -> Violation:
        objections = at_result if is_suspect[case] else throughout
        explain = describe_skipped_node if objections.skipped[case] >= 0 else describe_absent_node
        evidence = int(objections.evidence[case])
        return explain(ring, lookups[[case]], evidence, throughout=not is_suspect[case])

    missing = (
        "dht.state of the node that was found is not recorded, or a closer one may still have been "
        "on the ring"
    )
    if ring.is_eventual:
        missing = "no line says that the node that was found is on the ring"
    why = Statement(Why.EVENTS_MISSING, missing)
    order = assume_order("order between hosts", ring.time.text)
    if NO in answers or not is_suspect.any():
        return every(lookups, answers, describe, why, rests_on=(order,) if NO in answers else ())
    answers[is_suspect] = NO  # With a doubt, the first is shown as a suspicion.
    return every(lookups, answers, describe, why, doubt=_excuse_results(ring))


def _excuse_results(ring: Ring) -> Statement:
    """Returns why suspect results are not violations."""
    if not ring.is_eventual:
        sentence = "the start of the lookup is not recorded"
        return Statement(Why.EVENTS_MISSING, sentence).with_step(
            "record dht.lookup or dht.init", in_brackets=True
        )
    sentence = "no times show that the ring had been stable for as long as --settle says"
    return ring.excuse or Statement(Why.NOT_SETTLED, sentence)


# The ring is one cycle in the order of positions (Zave 2017, "ideal state")


@dht_rule(
    "dht.ring",
    "node",
    "dht.node",
    "dht.successor",
    applies=occurs("dht.state"),
    selects=("dht.state",),
)
def one_ring(ring: Ring) -> Finding:
    """Once the ring is settled, every node's successor is the next node."""
    successors = _judge_neighbors(ring, "successor", 1)
    if not ring.is_eventual:
        return successors
    finding = successors
    if ring.present("dht.predecessor").any() and not len(successors.broken):
        predecessors = _judge_neighbors(ring, "predecessor", -1)
        if len(predecessors.broken) or not len(successors.undecided):
            finding = predecessors
    return _once_settled(ring, finding)


def _judge_neighbors(ring: Ring, side: str, step: int) -> Finding:
    """Compares the successor or predecessor of each node with the node that is `step` ahead."""
    nodes = ring.members
    expected = nodes[np.roll(np.arange(len(nodes)), -step)]
    named = nodes.columns[side]
    is_alone = ring.is_eventual and len(nodes) == 1
    is_correct = (named == expected.node) | (is_alone & (named < 0))

    # A neighbor that is not recorded, or is about to join, may be the right one.
    final = ring.final
    neighbors = final[np.minimum(np.searchsorted(final.node, named), len(final) - 1)]
    is_certain = (neighbors.node == named) & (neighbors.member != MAYBE_IN)
    why = Statement(Why.EVENTS_MISSING, f"it names no {side} that is known to be on the ring")
    if not ring.is_eventual:
        is_certain &= not ring.unsettled
        for involved in (nodes, expected, neighbors):
            is_certain &= ring.recorded_to_end[involved.process]
        why = ring.unsettled or Statement(
            Why.EVENTS_MISSING,
            "nodes may have changed after their last event, or their links are not recorded",
        )

    def describe(case: int) -> Violation:
        at = int(nodes.at[case])
        if side == "predecessor":
            return describe_wrong_predecessor(ring, at, int(expected.at[case]))
        return describe_wrong_successor(ring, at, int(expected.at[case]), neighbors[[case]])

    answers = answer(is_correct, known=is_correct | is_certain)
    return every(nodes, answers, describe, why, rests_on=ring.assumed_ends(answers))


def _once_settled(ring: Ring, finding: Finding) -> Finding:
    """Makes mere suspicions of the violations, unless the ring is declared settled and complete."""
    if not len(finding.broken):
        return finding
    doubt = ring.excuse
    if ring.is_shut_down:
        doubt = Statement(Why.NOT_SETTLED, "the nodes were shutting down")
    return replace(finding, doubt=doubt, rests_on=())


# A key is stored at the first node at or after it (Stoica et al. 2003, IV-B)


@dht_rule(
    "dht.placement",
    "key",
    "dht.position",
    "dht.node",
    applies=lambda execution: EVENTUAL in execution.trace and occurs("dht.store")(execution),
    selects=("dht.state", "dht.store"),
)
def placement(ring: Ring) -> Finding:
    """Once the ring is settled, the owner of every key has stored it. Others may have replicas."""
    if ring.unreadable():
        return Finding(0)
    members = ring.members.node
    position = ring.rank("dht.position")
    node = ring.rank("dht.node")
    stores = ring.stored[ring.stored.held & ring.stored.among(ring.held, "key")]
    at_strangers = stores.at[~isin(node[stores.at], ring.states.node)]
    # A node that leaves hands its keys over. Without replication, one that crashes loses them.
    states = ring.states
    departed = states.node[(states.member == OUT) & (len(members) > 0)]
    stores = stores[(position[stores.at] >= 0) & isin(node[stores.at], concat(members, departed))]
    stores = stores[~isin(stores.key, ring.key[ring.named("dht.delete")])]

    def find_owners(at: Int64) -> Int64:
        return np.searchsorted(members, position[at]) % max(len(members), 1)

    keys = stores.first("key")
    at_owner = stores[members[find_owners(stores.at)] == node[stores.at]]
    owners = ring.members.at[find_owners(keys.at)]

    def describe(case: int) -> Violation:
        return describe_misplaced_key(ring, int(keys.at[case]), int(owners[case]))

    # A node without states may be the true owner.
    named = concat(ring.members.successor, ring.members.predecessor)
    has_strangers = len(at_strangers) > 0 or not isin(named[named >= 0], ring.states.node).all()
    answers = unless(has_strangers, answer(keys.among(at_owner, "key")))
    why = Statement(Why.EVENTS_MISSING, "some nodes have no line that puts them on the ring")
    is_lost = ~keys.among(stores[isin(node[stores.at], members)], "key")
    answers[is_lost] = MAYBE
    if is_lost.any() and not has_strangers:
        sentence = "its node left, and no other stored it (for a node that failed, use `crash`)"
        why = Statement(Why.EVENTS_MISSING, sentence)
    finding = every(keys, answers, describe, why, reasons=(why,) if len(at_strangers) else ())
    return _once_settled(ring, finding)


# Copies are at the nodes that follow a key (Stoica et al. 2003, IV-E), on different hosts (DeCandia
# et al. 2007, 4.3)


@dht_rule(
    "dht.replication",
    "key",
    "dht.key",
    "dht.replicas",
    applies=occurs("dht.put"),
    reads=("dht.node",),
)
def replication(ring: Ring) -> Finding:
    """Once the ring is settled, every key has its copies, or one on every host if there are
    fewer.
    """
    # The next rule handles lost keys.
    puts = ring.puts[ring.puts.among(ring.held, "key") | (ring.unseen > 0)]
    needed = np.minimum(puts.replicas, len(ring.hosts))

    on_ring = ring.held[isin(ring.held.process, ring.hosts)]
    at_least = _count_copies(on_ring, puts)
    at_most = _count_copies(ring.held[~ring.gone[ring.held.process]], puts) + ring.unseen
    has_enough = at_least >= needed
    answers = answer(has_enough, known=(puts.replicas >= 0) & (has_enough | (at_most < needed)))
    answers = unless(bool(ring.unsettled), answers)

    def describe(case: int) -> Violation:
        copies = on_ring[on_ring.key == puts.key[case]]
        return describe_too_few_copies(ring, puts[[case]], copies, needed[case])

    why = ring.unsettled or Statement(
        Why.EVENTS_MISSING, "it may have unrecorded replicas, or dht.replicas is not recorded"
    )
    return every(puts, answers, describe, why, rests_on=ring.assumed_ends(answers))


def _count_copies(copies: Copies, keys: Facts) -> Int64:
    """How many copies each key has."""
    return np.bincount(keys.join(copies, "key")[0], minlength=len(keys))


@dht_rule("dht.durability", "key", "dht.key", applies=occurs("dht.put"), reads=())
def durability(ring: Ring) -> Finding:
    """No acknowledged key is lost if fewer of its hosts fail between two rebalancings than it has
    copies.
    """
    lost = ring.puts[~ring.puts.among(ring.held, "key")]

    # Each copy of a lost key ended when its host failed, or else with the last event about it.
    key, copy = lost.join(ring.copies, "key")
    ended_at = np.maximum(ring.failed, ring.copies.at)[copy]
    stores = ring.stored[ring.stored.held]
    last_stored_at = _latest(ring, len(lost), *_copy_events(lost, stores))
    lost_at = _latest(ring, len(lost), key, ended_at)

    # The loss is excused if as many hosts failed since the last new copy as the key has replicas.
    was_repaired = (last_stored_at[key] >= 0) & ring.time.before(ended_at, last_stored_at[key])
    is_unrepaired_failure = (ring.failed[copy] >= 0) & ~was_repaired
    failures = np.bincount(key[is_unrepaired_failure], minlength=len(lost))
    too_many_failed = answer(
        (failures > 0) & (failures >= lost.replicas), known=(lost.replicas >= 0) | (failures == 0)
    )

    # It is also excused if no node stayed on the ring that could have kept the key.
    some_node_stayed, survivor = _surviving_node(ring, last_stored_at, lost_at)
    excused = np.maximum(too_many_failed, YES - some_node_stayed)
    all_copies_known = (last_stored_at >= 0) & (ring.unseen == 0)
    answers = np.where(all_copies_known, excused, MAYBE)

    def describe(case: int) -> Violation:
        of_key = key == case
        history = [last_stored_at[case], *ended_at[of_key], lost_at[case]]
        failed_at = ended_at[of_key & is_unrepaired_failure]
        return describe_lost_key(ring, lost.at[case], history, failed_at, survivor[case])

    why = Statement(
        Why.EVENTS_MISSING,
        "other hosts may hold it, or may have left, or dht.replicas is not recorded",
    )
    return every(
        lost,
        answers,
        describe,
        why,
        examined=len(ring.puts),
        facts={"lost": len(lost), "lost as too many hosts failed": int((answers == YES).sum())},
        rests_on=ring.assumed_ends(answers),
    )


def _copy_events(keys: Facts, copies: Copies) -> tuple[Int64, Int64]:
    """The copies of these keys: the row of the key, and the event that stored the copy."""
    key, copy = keys.join(copies, "key")
    return key, copies.at[copy]


def _latest(ring: Ring, cases: int, case: Int64, at: Int64) -> Int64:
    """Shape (cases,): the last event of each case; -1 if it has none."""
    latest = np.full(cases, -1)
    order = ring.time.in_order(at)
    latest[case[order]] = at[order]
    return latest


def _surviving_node(ring: Ring, start: Int64, end: Int64) -> tuple[Answers, Int64]:
    """Whether some node stayed on the ring in each interval, so its host could have kept a key.

    Also returns that node, as a row of `Ring.inside`.
    """
    survives = np.full(len(start), NO)
    keeper = np.full(len(start), -1)
    for node in range(len(ring.inside)):
        left = np.flatnonzero((survives < YES) & (start >= 0))
        if not len(left):
            break
        there = ring.throughout(ring.inside[np.full(len(left), node)], start[left], end[left])
        better = there > survives[left]
        survives[left[better]] = there[better]
        keeper[left[better]] = node
    return survives, keeper


# A node that joins or leaves moves only the keys of its own arcs (Karger et al. 1997; Stoica et al.
# 2003, Theorem 1)

TAIL_PROBABILITY = 1e-6
"""The probability that even hashing moves more keys than the stated bound."""


@dht_rule(
    "dht.movement",
    "moved copy",
    applies=occurs("dht.rebalance"),
    reads=("dht.*", "index"),
    selects=("dht.state", "dht.rebalance", "dht.store"),
)
def movement(ring: Ring) -> Finding:
    """Copies move only to hosts where their keys belong."""
    nodes = ring.inside
    replicas = int(ring.puts.replicas.max(initial=-1))
    moves = ring.moved[::-1].first("call", "process", "arc")  # Keys on the same arc move together.

    # Pair each move with the nodes of other hosts that lie between its key and its destination.
    move, node = expand_ranges(*on_the_way(nodes, moves.position, moves.node))
    node %= max(len(nodes), 1)
    host = nodes.process[node]
    is_closer = ring.throughout(nodes[node], moves.began[move], moves.at[move])
    is_closer[host == moves.process[move]] = NO

    def closer_hosts(at_least: np.int8) -> Int64:
        """Shape (2, pairs): distinct pairs of a row of `moves` and a host with a closer node."""
        return np.unique(np.stack([move, host])[:, is_closer >= at_least], axis=1)

    # A copy belongs at its destination if fewer hosts are closer than the key has replicas.
    certainly_closer = np.bincount(closer_hosts(YES)[0], minlength=len(moves))
    possibly_closer = np.bincount(closer_hosts(MAYBE)[0], minlength=len(moves))
    is_misplaced = certainly_closer >= replicas
    is_decided = (replicas > 0) & (is_misplaced | (possibly_closer < replicas))
    answers = answer(~is_misplaced, known=is_decided)

    def describe(case: int) -> Violation:
        of_move, hosts = closer_hosts(YES)
        return describe_wrong_move(ring, moves[[case]], hosts[of_move == case])

    why = Statement(
        Why.EVENTS_MISSING,
        "closer nodes may still have been on the ring, or dht.replicas is not recorded",
    )
    placement = Statement(
        Assumed.CONVENTION, "placement: replicas belong on the first hosts after a key (assumed)"
    )
    return every(
        moves,
        answers,
        describe,
        why,
        examined=len(ring.moved),
        rests_on=(placement,) if NO in answers else (),
        **_measure_share(ring, replicas),
    )


def _measure_share(ring: Ring, replicas: int) -> dict[str, Any]:
    """Measures the share of keys that moved for each node that joined or left.

    With n nodes, 1/n of the copies are expected to move. Hoeffding's inequality bounds the average
    of independent shares.
    """
    moved = ring.moved
    puts = ring.puts
    nodes = len(ring.members)
    if not len(puts) or not len(moved) or not nodes or replicas < 1:
        return {}

    came = ring.time.before(np.full(len(ring.inside), puts.at[0]), ring.inside.at)
    changes = max(int(came.sum()) + len(ring.outside), 1)
    events = np.concatenate([puts.at, moved.at])
    order = ring.time.in_order(events)
    keys = np.empty(len(events), np.int64)
    keys[order] = np.cumsum(order < len(puts))  # How many keys existed at each event.
    share = float((1 / np.maximum(keys[len(puts) :], 1)).sum()) / changes
    expected = min(replicas / nodes, 1.0)
    most = min(expected + sqrt(log(1 / TAIL_PROBABILITY) / (2 * changes)), 1.0)
    words = f"each join or leave moved {share:.0%} of the keys on average ({expected:.0%} expected)"
    measured = f"A node that joined or left moved {share:.0%} of the keys on average"
    uneven = Statement(
        Assumed.CONVENTION, f"{measured}, but uniform hashing moves at most {most:.0%}."
    )
    return {
        "facts": {
            "changes": changes,
            "share moved": share,
            "share expected": expected,
            "share at most": most,
        },
        "remark": words,
        "remarkable": False,
        "broken_assumptions": (uneven,) if share > most else (),
    }


@dht_rule("dht.load-balance", "host", applies=occurs("dht.store"), measured=True)
def load_balance(ring: Ring) -> Finding:
    """How evenly keys are spread over the hosts (measured, never a failure)."""
    held = np.bincount(ring.held.process, minlength=len(ring.names))[ring.hosts]
    if not held.sum():
        return Finding(0)
    most = int(held.argmax())
    average = float(held.mean())
    names = [ring.names[p] for p in ring.hosts]
    share = float(held[most]) / average
    return Finding(
        len(held),
        facts={
            "keys": dict(zip(names, held.tolist(), strict=True)),
            "average": average,
            "largest share": share,
        },
        remark=(
            f"{names[most]} holds {count(int(held[most]), 'key')}, {share:.2g} times the average"
        ),
        remarkable=share >= 2,
    )
