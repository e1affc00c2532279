"""The rules of distributed hash tables. ``docs/reference/checks/dht.md`` explains them.

Karger et al. 1997, "Consistent Hashing and Random Trees"; Stoica et al. 2003, "Chord: A Scalable
Peer-to-Peer Lookup Protocol for Internet Applications"; Zave 2017, "Reasoning about Identifier
Spaces: How to Make Chord Correct".
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from math import log, sqrt
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, isin
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.dht.picture import DrawnRing
from tracekit.checks.dht.ring import MAYBE_IN, OUT, Copies, Ring, Stays
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, answer, unless
from tracekit.checks.rules.facts import Facts, expand_ranges
from tracekit.checks.rules.rule import Finding, every, rule
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.trace.schema import Kind

dht_rule = partial(rule, DrawnRing)


def occurs(name: str) -> Callable[[Execution], bool]:
    """A test for whether a trace has events with this name."""
    return lambda execution: name in execution.trace.names


def on_the_way(nodes: Stays, start: Int64, end: Int64) -> tuple[Int64, Int64]:
    """The nodes in each arc [start, end), as a range of indices into `nodes`, which are in ring
    order.

    Indices past the last node wrap around to the first.
    """
    low = np.searchsorted(nodes.node, start)
    high = np.searchsorted(nodes.node, end)
    return low, np.where(end < start, high + len(nodes), high)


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
    calls = ring.lookups
    nodes = ring.inside
    gone = ring.outside
    judged = (calls.position >= 0) & (calls.node >= 0)
    absent, skipped, answers = (
        *np.full((2, len(calls)), -1),
        answer(True, judged & calls.among(ring.states, "node")),
    )
    case, span = calls.join(gone, "node")
    whole = ring.time.before(gone.at[span], calls.began[case]) & ring.time.before(
        calls.at[case], gone.until[span]
    )
    absent[case[whole]] = span[whole]
    low, high = on_the_way(nodes, calls.position, calls.node)
    # One node at a time; most lookups pass none.
    for step in range(int((high - low).max(initial=0))):
        left = np.flatnonzero(judged & (skipped < 0) & (low + step < high))
        which = (low[left] + step) % len(nodes)
        there = ring.throughout(nodes[which], calls.began[left], calls.at[left])
        skipped[left[there == YES]] = which[there == YES]
        answers[left[there == MAYBE]] = MAYBE

    def describe(i: int) -> Violation:
        at = int(calls.at[i])
        began = int(calls.began[i])
        position = ring.value("dht.position", at)
        owner = ring.value("dht.owner", at)
        other = int(nodes.at[skipped[i]] if skipped[i] >= 0 else gone.at[absent[i]])
        node = f"{ring.value('dht.node', other)} of {ring.name(other)}"
        why = f"although node {node} is closer and was on the ring the whole time"
        if skipped[i] < 0:
            why = "which was not on the ring at any time during the lookup"
        begins = [began] if ring.named("dht.lookup")[began] else []
        return ring.violation(
            "nearer-node-skipped" if skipped[i] >= 0 else "absent-node-found",
            f"{ring.name(at)} found node {owner} for position {position}, {why}. "
            "A position belongs to the first node at or after it.",
            [(event, ring.text(event)) for event in (other, *begins, at)],
            facts={"position": position, "found": owner},
        )

    wrong = judged & ((skipped >= 0) | (absent >= 0))
    answers[wrong] = np.where(calls.bounded[wrong], NO, MAYBE)
    sentence = (
        "dht.state of the node that was found is not recorded, or a closer one may still have been "
        "on the ring"
    )
    if (wrong & ~calls.bounded).any():
        sentence = (
            "a lookup may have started before its log begins (record dht.lookup or dht.init), "
            f"or {sentence}"
        )
    why = Statement(Why.EVENTS_MISSING, sentence)
    order = Statement(Assumed.REAL_TIME, f"order between hosts: {ring.time.text}")
    return every(calls, answers, describe, why, rests_on=(order,) if NO in answers else ())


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
    nodes = ring.members
    final = ring.final
    following = nodes[np.roll(np.arange(len(nodes)), -1)]
    right = nodes.successor == following.node
    row = np.minimum(np.searchsorted(final.node, nodes.successor), len(final) - 1)
    # A successor that is not recorded, or is about to join, may be the next node.
    known = (
        (final.node[row] == nodes.successor)
        & (final.member[row] != MAYBE_IN)
        & (not ring.unsettled)
    )
    for among in (nodes, following, final[row]):
        known &= ring.recorded_to_end[among.process]

    def describe(i: int) -> Violation:
        at = int(nodes.at[i])
        after = int(following.at[i])
        other = int(final.at[row[i]])
        node, successor, missed = (ring.value("dht.node", p) for p in (at, other, after))
        gone = final.node[row[i]] not in nodes.node
        why = (
            "which is no longer on the ring"
            if gone
            else f"skipping node {missed} of {ring.name(after)}"
        )
        end = int(ring.last[final.process[row[i]]])
        if final.member[row[i]] == OUT:
            shown = [end if ring.kind(Kind.CRASH)[end] else other]
        else:
            shown = []
        return ring.violation(
            "successor-gone" if gone else "node-skipped",
            f"Node {node} of {ring.name(at)} has node {successor} as its successor, {why}. "
            "On a stable ring, every node's successor is the next "
            f"node{f', here {missed}' * gone}.",
            [(p, ring.text(p)) for p in (*shown, after, at)],
            facts={"node": node, "successor": successor, "next": missed},
        )

    why = ring.unsettled or Statement(
        Why.EVENTS_MISSING,
        "nodes may have changed after their last event, or their links are not recorded",
    )
    answers = answer(right, right | known)
    return every(nodes, answers, describe, why, rests_on=ring.assumed_ends(answers))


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
    on_ring = ring.held[isin(ring.held.process, ring.hosts)]
    # The next rule handles lost keys.
    puts = ring.puts[ring.puts.among(ring.held, "key") | (ring.unseen > 0)]
    copies = _count_copies(on_ring, puts)
    most = _count_copies(ring.held[~ring.gone[ring.held.process]], puts) + ring.unseen
    needed = np.minimum(puts.replicas, len(ring.hosts))
    answers = answer(
        copies >= needed, (puts.replicas >= 0) & ((copies >= needed) | (most < needed))
    )
    answers = unless(bool(ring.unsettled), answers)

    def describe(i: int) -> Violation:
        at = int(puts.at[i])
        key = ring.value("dht.key", puts.at[i])
        mine = on_ring[on_ring.key == puts.key[i]]
        names = [ring.name(event) for event in mine.at]
        dropped = ring.copies[(ring.copies.key == puts.key[i]) & ~ring.copies.held].at.tolist()[-1:]
        return ring.violation(
            "too-few-copies",
            f"{key} ended with "
            f"{count(len(names), 'replica')}{f' (on {listed(names)})' * bool(names)}, "
            f"although {len(ring.hosts)} hosts were on the ring. "
            f"It must be on {needed[i]} of them.",
            [(event, ring.text(event)) for event in (at, *mine.at, *dropped)],
            facts={"key": key, "copies": names, "needed": needed[i]},
        )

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
    gone = ring.puts[~ring.puts.among(ring.held, "key")]
    key, copy = gone.join(ring.copies, "key")
    failed = ring.failed[copy] >= 0
    at = np.maximum(ring.failed, ring.copies.at)[copy]
    stored = ring.stored[ring.stored.held]
    last_copy = _latest(ring, len(gone), *_copy_events(gone, stored))
    end = _latest(ring, len(gone), key, at)
    repaired = (last_copy[key] >= 0) & ring.time.before(at, last_copy[key])
    failures = np.bincount(key[failed & ~repaired], minlength=len(gone))
    survives, keeper = _surviving_node(ring, last_copy, end)
    too_many = answer(
        (failures > 0) & (failures >= gone.replicas), (gone.replicas >= 0) | (failures == 0)
    )
    excused = np.where(
        (last_copy >= 0) & (ring.unseen == 0), np.maximum(too_many, YES - survives), MAYBE
    )

    def describe(i: int) -> Violation:
        at_once = failed & ~repaired & (key == i)
        name = ring.value("dht.key", gone.at[i])
        who = [ring.name(event) for event in at[at_once]]
        return ring.violation(
            "acknowledged-key-lost",
            f"{name} is lost. {ring.name(gone.at[i])} acknowledged it, "
            "but no host holds it anymore, although "
            f"{f'only {listed(who)}' if who else 'no host'} failed since it was last replicated. "
            "A key must survive as long as fewer hosts fail than it has replicas.",
            [
                (int(event), ring.text(event))
                for event in (gone.at[i], last_copy[i], *at[key == i], end[i])
            ],
            facts={
                "key": name,
                "failed": who,
                "could have kept it": ring.names[ring.inside.process[keeper[i]]],
            },
        )

    return every(
        gone,
        excused,
        describe,
        Statement(
            Why.EVENTS_MISSING,
            "other hosts may hold it, or may have left, or dht.replicas is not recorded",
        ),
        examined=len(ring.puts),
        facts={"lost": len(gone), "lost as too many hosts failed": int((excused == YES).sum())},
        rests_on=ring.assumed_ends(excused),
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
    """Whether some node stayed on the ring for each interval, so that its host could have kept a
    key.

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
    moved = ring.moved[::-1].first("call", "process", "arc")  # Keys on the same arc move together.
    low, high = on_the_way(nodes, moved.position, moved.node)
    case, which = expand_ranges(low, high)
    which %= max(len(nodes), 1)
    there = ring.throughout(nodes[which], moved.began[case], moved.at[case])
    there[nodes.process[which] == moved.process[case]] = NO

    def nearer(least: np.int8) -> Int64:
        """Distinct pairs of a row of `moved` and a host that has a nearer node."""
        return np.unique(np.stack([case, nodes.process[which]])[:, there >= least], axis=1)

    certain, possible = (
        np.bincount(nearer(least)[0], minlength=len(moved)) for least in (YES, MAYBE)
    )
    answers = answer(
        certain < replicas, (replicas > 0) & ((certain >= replicas) | (possible < replicas))
    )

    def describe(i: int) -> Violation:
        at = int(moved.at[i])
        began = int(moved.began[i])
        key = ring.value("dht.key", at)
        position = ring.value("dht.position", at)
        of, host = nearer(YES)
        hosts = [ring.names[p] for p in host[of == i]]
        return ring.violation(
            "moved-to-wrong-host",
            f"{ring.name(began)} moved {key} to {ring.name(at)}, where it does not belong: "
            f"{listed(hosts)} {'has a node' if len(hosts) == 1 else 'have nodes'} closer to its "
            f"position {position}. When a node joins or leaves, only the keys in its own ranges "
            "may move.",
            [(event, ring.text(event)) for event in (began, at)],
            facts={"key": key, "position": position, "nearer": hosts},
        )

    return every(
        moved,
        answers,
        describe,
        Statement(
            Why.EVENTS_MISSING,
            "closer nodes may still have been on the ring, or dht.replicas is not recorded",
        ),
        examined=len(ring.moved),
        **_measure_share(ring, replicas),
        rests_on=(
            Statement(
                Assumed.CONVENTION,
                "placement: replicas belong on the first hosts after a key (assumed)",
            ),
        )
        if NO in answers
        else (),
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
