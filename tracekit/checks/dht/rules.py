"""The rules of distributed hash tables; ``pages/dht.md`` has what they mean.

Karger et al. 1997, "Consistent Hashing and Random Trees"; Stoica et al. 2003, "Chord: A Scalable Peer-to-Peer Lookup
Protocol for Internet Applications"; Zave 2017, "Reasoning about Identifier Spaces: How to Make Chord Correct".
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from math import log, sqrt
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, isin
from tracekit.base.words import count, listed
from tracekit.checks.dht.ring import MAYBE_IN, OUT, Copies, Ring, Stays
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.rules.answers import MAYBE, NO, YES, Answers, answer, unless
from tracekit.rules.facts import Facts, expand_ranges
from tracekit.rules.rule import Finding, every, rule
from tracekit.trace.schema import Kind

dht_rule = partial(rule, Ring)


def occurs(name: str) -> Callable[[Execution], bool]:
    """Whether there are such events."""
    return lambda execution: name in execution.trace.names


def on_the_way(nodes: Stays, start: Int64, end: Int64) -> tuple[Int64, Int64]:
    """The nodes from each start on and before each end, as places in `nodes`, which are in the order of the ring;
    places beyond the last go on with the first."""
    low, high = np.searchsorted(nodes.node, start), np.searchsorted(nodes.node, end)
    return low, np.where(end < start, high + len(nodes), high)


# A position belongs to the first node from there on (Karger et al. 1997; Stoica et al. 2003, IV-B)


@dht_rule("dht.lookup", "lookup", "dht.position", "dht.owner", applies=occurs("dht.found"))
def lookup(ring: Ring) -> Finding:
    """A lookup finds the successor of its position, with each node on the ring or not as it was at some moment."""
    calls, nodes, gone = ring.lookups, ring.inside, ring.outside
    judged = (calls.position >= 0) & (calls.node >= 0)
    absent, skipped, answers = *np.full((2, len(calls)), -1), answer(True, judged & calls.among(ring.states, "node"))
    case, span = calls.join(gone, "node")
    whole = ring.time.before(gone.at[span], calls.began[case]) & ring.time.before(calls.at[case], gone.until[span])
    absent[case[whole]] = span[whole]
    low, high = on_the_way(nodes, calls.position, calls.node)
    for step in range(int((high - low).max(initial=0))):  # from one node to the next: most lookups have none to skip
        left = np.flatnonzero(judged & (skipped < 0) & (low + step < high))
        which = (low[left] + step) % len(nodes)
        there = ring.throughout(nodes[which], calls.began[left], calls.at[left])
        skipped[left[there == YES]] = which[there == YES]
        answers[left[there == MAYBE]] = MAYBE

    def describe(i: int) -> Violation:
        at, began = int(calls.at[i]), int(calls.began[i])
        position, owner = ring.value("dht.position", at), ring.value("dht.owner", at)
        other = int(nodes.at[skipped[i]] if skipped[i] >= 0 else gone.at[absent[i]])
        node = f"{ring.value('dht.node', other)} of {ring.name(other)}"
        why = f"although node {node} is nearer, and was on the ring all the time"
        if skipped[i] < 0:
            why = "which was not on the ring at any time of the lookup"
        begins = [began] if ring.named("dht.lookup")[began] else []
        return ring.violation(
            "nearer-node-skipped" if skipped[i] >= 0 else "absent-node-found",
            f"{ring.name(at)} found node {owner} for position {position}, {why}. A position belongs to the first node "
            "from there on.",
            [(place, ring.text(place)) for place in (other, *begins, at)],
            facts={"position": position, "found": owner},
        )  # fmt: skip

    wrong = judged & ((skipped >= 0) | (absent >= 0))
    answers[wrong] = np.where(calls.bounded[wrong], NO, MAYBE)
    why = "dht.state of the node that was found is not recorded, or a nearer one may still have been on the ring"
    if (wrong & ~calls.bounded).any():
        why = f"a lookup may have begun before its log (record dht.lookup or dht.init), or {why}"
    return every(calls, answers, describe, why, rests_on=(f"order between hosts: {ring.time.text}",) * (NO in answers))


# The ring is one cycle in the order of positions (Zave 2017, "ideal state")


@dht_rule("dht.ring", "node", "dht.node", "dht.successor", applies=occurs("dht.state"))
def one_ring(ring: Ring) -> Finding:
    """Once the ring is settled, every node's successor is the next node."""
    nodes, final = ring.members, ring.final
    following = nodes[np.roll(np.arange(len(nodes)), -1)]
    right = nodes.successor == following.node
    place = np.minimum(np.searchsorted(final.node, nodes.successor), len(final) - 1)
    # A successor that is not recorded, or about to join, may be the next node
    known = (final.node[place] == nodes.successor) & (final.member[place] != MAYBE_IN) & (not ring.unsettled)
    for among in (nodes, following, final[place]):
        known &= ring.recorded_to_end[among.process]

    def describe(i: int) -> Violation:
        at, after, other = int(nodes.at[i]), int(following.at[i]), int(final.at[place[i]])
        node, successor, missed = (ring.value("dht.node", p) for p in (at, other, after))
        gone = final.node[place[i]] not in nodes.node
        why = "which is not on the ring any more" if gone else f"and skips node {missed} of {ring.name(after)}"
        end = int(ring.last[final.process[place[i]]])
        shown = [end if ring.kind(Kind.CRASH)[end] else other] if final.member[place[i]] == OUT else []
        return ring.violation(
            "successor-gone" if gone else "node-skipped",
            f"Node {node} of {ring.name(at)} has node {successor} as its successor, {why}. On a settled ring, every "
            f"node's successor is the next node{f', here {missed}' * gone}.",
            [(p, ring.text(p)) for p in (*shown, after, at)],
            facts={"node": node, "successor": successor, "next": missed},
        )  # fmt: skip

    why = ring.unsettled or "nodes may have changed after their last event, or their links are not recorded"
    answers = answer(right, right | known)
    return every(nodes, answers, describe, why, rests_on=ring.assumed_ends(answers))


# Copies are at the nodes that follow a key (Stoica et al. 2003, IV-E), on different hosts (DeCandia et al. 2007, 4.3)


@dht_rule("dht.replication", "key", "dht.key", "dht.replicas", applies=occurs("dht.put"))
def replication(ring: Ring) -> Finding:
    """Once the ring is settled, every key has its copies, or one on every host if there are fewer."""
    on_ring = ring.held[isin(ring.held.process, ring.hosts)]
    puts = ring.puts[ring.puts.among(ring.held, "key") | (ring.unseen > 0)]  # what is lost is the next rule's concern
    copies, most = _number(on_ring, puts), _number(ring.held[~ring.gone[ring.held.process]], puts) + ring.unseen
    needed = np.minimum(puts.replicas, len(ring.hosts))
    answers = answer(copies >= needed, (puts.replicas >= 0) & ((copies >= needed) | (most < needed)))
    answers = unless(bool(ring.unsettled), answers)

    def describe(i: int) -> Violation:
        at, key = int(puts.at[i]), ring.value("dht.key", puts.at[i])
        mine = on_ring[on_ring.key == puts.key[i]]
        names = [ring.name(place) for place in mine.at]
        dropped = ring.copies[(ring.copies.key == puts.key[i]) & ~ring.copies.held].at.tolist()[-1:]
        return ring.violation(
            "too-few-copies",
            f"{key} ended with {count(len(names), 'copy')}{f' (on {listed(names)})' * bool(names)}, although "
            f"{len(ring.hosts)} hosts were on the ring. It must be on {needed[i]} of them.",
            [(place, ring.text(place)) for place in (at, *mine.at, *dropped)],
            facts={"key": key, "copies": names, "needed": needed[i]},
        )  # fmt: skip

    why = ring.unsettled or "it may have copies that are not recorded, or dht.replicas is not recorded"
    return every(puts, answers, describe, why, rests_on=ring.assumed_ends(answers))


def _number(copies: Copies, keys: Facts) -> Int64:
    """How many copies each of some keys has."""
    return np.bincount(keys.join(copies, "key")[0], minlength=len(keys))


@dht_rule("dht.durability", "key", "dht.key", applies=occurs("dht.put"))
def durability(ring: Ring) -> Finding:
    """No acknowledged key is lost while fewer of its hosts fail than it has copies, between two rebalancings."""
    gone = ring.puts[~ring.puts.among(ring.held, "key")]
    key, copy = gone.join(ring.copies, "key")
    failed, at = ring.failed[copy] >= 0, np.maximum(ring.failed, ring.copies.at)[copy]
    stored = ring.stored[ring.stored.held]
    last_copy, end = _latest(ring, len(gone), *_at(gone, stored)), _latest(ring, len(gone), key, at)
    repaired = (last_copy[key] >= 0) & ring.time.before(at, last_copy[key])
    failures = np.bincount(key[failed & ~repaired], minlength=len(gone))
    spared, keeper = _spared(ring, last_copy, end)
    too_many = answer((failures > 0) & (failures >= gone.replicas), (gone.replicas >= 0) | (failures == 0))
    excused = np.where((last_copy >= 0) & (ring.unseen == 0), np.maximum(too_many, YES - spared), MAYBE)

    def describe(i: int) -> Violation:
        at_once = failed & ~repaired & (key == i)
        name, who = ring.value("dht.key", gone.at[i]), [ring.name(place) for place in at[at_once]]
        return ring.violation(
            "acknowledged-key-lost",
            f"{name} is lost: {ring.name(gone.at[i])} acknowledged it, and no host holds it any more, although "
            f"{f'only {listed(who)}' if who else 'no host'} failed since its last copy was made. A key must survive as "
            "long as fewer hosts fail than it has copies.",
            [(int(place), ring.text(place)) for place in (gone.at[i], last_copy[i], *at[key == i], end[i])],
            facts={"key": name, "failed": who, "could have kept it": ring.names[ring.inside.process[keeper[i]]]},
        )  # fmt: skip

    return every(
        gone, excused, describe,
        "other hosts may hold it, or may have left, or dht.replicas is not recorded", examined=len(ring.puts),
        facts={"lost": len(gone), "lost as too many hosts failed": int((excused == YES).sum())},
        rests_on=ring.assumed_ends(excused),
    )  # fmt: skip


def _at(keys: Facts, copies: Copies) -> tuple[Int64, Int64]:
    """The copies of some keys: which key, and where it was stored."""
    key, copy = keys.join(copies, "key")
    return key, copies.at[copy]


def _latest(ring: Ring, cases: int, case: Int64, at: Int64) -> Int64:
    """Shape (cases,): of the events of each case the last one; -1 where there is none."""
    latest, order = np.full(cases, -1), ring.time.in_order(at)
    latest[case[order]] = at[order]
    return latest


def _spared(ring: Ring, start: Int64, end: Int64) -> tuple[Answers, Int64]:
    """For each time whether some node was on the ring all the while, so that its host could have kept a key; and which
    one, as a row of `Ring.inside`."""
    spared, keeper = np.full(len(start), NO), np.full(len(start), -1)
    for node in range(len(ring.inside)):
        left = np.flatnonzero((spared < YES) & (start >= 0))
        if not len(left):
            break
        there = ring.throughout(ring.inside[np.full(len(left), node)], start[left], end[left])
        better = there > spared[left]
        spared[left[better]], keeper[left[better]] = there[better], node
    return spared, keeper


# A node that comes or goes moves the keys of its own arcs only (Karger et al. 1997; Stoica et al. 2003, Theorem 1)

ODDS = 1e-6
"""How rarely chance moves more than the bound that is stated."""


@dht_rule("dht.movement", "moved copy", applies=occurs("dht.rebalance"))
def movement(ring: Ring) -> Finding:
    """Copies move only to hosts where their keys belong."""
    nodes, replicas = ring.inside, int(ring.puts.replicas.max(initial=-1))
    moved = ring.moved[::-1].first("call", "process", "arc")  # keys between the same two nodes belong together
    low, high = on_the_way(nodes, moved.position, moved.node)
    case, which = expand_ranges(low, high)
    which %= max(len(nodes), 1)
    there = ring.throughout(nodes[which], moved.began[case], moved.at[case])
    there[nodes.process[which] == moved.process[case]] = NO

    def nearer(least: np.int8) -> Int64:
        """Hosts with a nearer node, each once: rows of `moved`, and the hosts."""
        return np.unique(np.stack([case, nodes.process[which]])[:, there >= least], axis=1)

    certain, possible = (np.bincount(nearer(least)[0], minlength=len(moved)) for least in (YES, MAYBE))
    answers = answer(certain < replicas, (replicas > 0) & ((certain >= replicas) | (possible < replicas)))

    def describe(i: int) -> Violation:
        at, began = int(moved.at[i]), int(moved.began[i])
        key, position = ring.value("dht.key", at), ring.value("dht.position", at)
        of, host = nearer(YES)
        hosts = [ring.names[p] for p in host[of == i]]
        return ring.violation(
            "moved-to-wrong-host",
            f"{ring.name(began)} moved {key} to {ring.name(at)}, where it does not belong: {listed(hosts)} "
            f"{'has a node' if len(hosts) == 1 else 'have nodes'} nearer to its position {position}. When a node comes "
            "or goes, only keys of its own arcs may move.",
            [(place, ring.text(place)) for place in (began, at)],
            facts={"key": key, "position": position, "nearer": hosts},
        )  # fmt: skip

    return every(
        moved, answers, describe, "nearer nodes may still have been on the ring, or dht.replicas is not recorded",
        examined=len(ring.moved), **_share(ring, replicas),
        rests_on=("placement: copies belong to the first hosts that follow a key (assumed)",) * (NO in answers),
    )  # fmt: skip


def _share(ring: Ring, replicas: int) -> dict[str, Any]:
    """How much of all keys moved for each node that came or went. Of each copy, the n-th part is expected; Hoeffding's
    inequality bounds the average of independent shares."""
    moved, puts, nodes = ring.moved, ring.puts, len(ring.members)
    if not len(puts) or not len(moved) or not nodes or replicas < 1:
        return {}
    came = ring.time.before(np.full(len(ring.inside), puts.at[0]), ring.inside.at)
    changes = max(int(came.sum()) + len(ring.outside), 1)
    places = np.concatenate([puts.at, moved.at])
    order = ring.time.in_order(places)
    keys = np.empty(len(places), np.int64)
    keys[order] = np.cumsum(order < len(puts))  # how many there were at each event
    share = float((1 / np.maximum(keys[len(puts) :], 1)).sum()) / changes
    expected = min(replicas / nodes, 1.0)
    most = min(expected + sqrt(log(1 / ODDS) / (2 * changes)), 1.0)
    words = f"each node that came or went moved {share:.0%} of the keys on average; expected: {expected:.0%}"
    uneven = f"even hashing: {words}, and at most {most:.0%} by chance"
    return {
        "facts": {"changes": changes, "share moved": share, "share expected": expected, "share at most": most},
        "remark": words,
        "broken_assumptions": (uneven,) * (share > most),
    }


@dht_rule("dht.load-balance", "host", applies=occurs("dht.store"), measured=True)
def load_balance(ring: Ring) -> Finding:
    """How evenly keys are spread over the hosts (measured, never a failure)."""
    held = np.bincount(ring.held.process, minlength=len(ring.names))[ring.hosts]
    if not held.sum():
        return Finding(0)
    most, average = int(held.argmax()), float(held.mean())
    names, share = [ring.names[p] for p in ring.hosts], float(held[most]) / average
    return Finding(
        len(held),
        facts={"keys": dict(zip(names, held.tolist(), strict=True)), "average": average, "largest share": share},
        remark=f"{names[most]} holds {count(int(held[most]), 'key')}, {share:.2g} times the average",
    )
