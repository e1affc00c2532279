"""The wording and the witness of each violation of a hash table's rules."""

from collections.abc import Iterable

from tracekit.base.arrays import Int64
from tracekit.base.words import count, listed
from tracekit.checks.dht.ring import OUT, Copies, Lookups, Moves, Puts, Ring, States
from tracekit.results import Violation
from tracekit.trace.schema import Kind


def describe_skipped_node(
    ring: Ring, lookup: Lookups, joined_at: int, *, throughout: bool
) -> Violation:
    """Describes a lookup that passed over the node that was on the ring from `joined_at` on.

    throughout: whether that is known for the whole lookup, and not only for its end.
    """
    objection = f"although node {_name_node(ring, joined_at)} is closer"
    if throughout:
        objection += " and was on the ring the whole time"
    return _lookup_violation(ring, "nearer-node-skipped", lookup, objection, joined_at)


def describe_absent_node(
    ring: Ring, lookup: Lookups, left_at: int, *, throughout: bool
) -> Violation:
    """Describes a lookup that found a node that was off the ring from `left_at` on."""
    objection = "which had left the ring"
    if throughout:
        objection = "which was not on the ring at any time during the lookup"
    return _lookup_violation(ring, "absent-node-found", lookup, objection, left_at)


def _lookup_violation(
    ring: Ring, anomaly: str, lookup: Lookups, objection: str, evidence_at: int
) -> Violation:
    at = int(lookup.at[0])
    began = int(lookup.began[0])
    position = ring.value("dht.position", at)
    owner = ring.value("dht.owner", at)
    request = [began] if ring.named("dht.lookup")[began] else []
    return ring.violation(
        anomaly,
        f"{ring.name(at)} found node {owner} for position {position}, {objection}. "
        "A position belongs to the first node at or after it.",
        _witness(ring, [evidence_at, *request, at]),
        facts={"position": position, "found": owner},
    )


def describe_wrong_successor(ring: Ring, at: int, next_at: int, successor: States) -> Violation:
    """Describes a node whose successor is not the next node.

    `at` and `next_at` are the final states of the node and of the next one.
    """
    successor_at = int(successor.at[0])
    node = ring.value("dht.node", at)
    actual = ring.value("dht.node", successor_at)
    expected = ring.value("dht.node", next_at)

    rule = "On a stable ring, every node's successor is the next node"
    if successor.node[0] in ring.members.node:
        anomaly = "node-skipped"
        objection = f"skipping node {_name_node(ring, next_at)}"
    else:
        anomaly = "successor-gone"
        objection = "which is no longer on the ring"
        rule += f", here {expected}"

    departure = []
    if successor.member[0] == OUT:
        last_event = int(ring.last[successor.process[0]])
        departure.append(last_event if ring.kind(Kind.CRASH)[last_event] else successor_at)
    return ring.violation(
        anomaly,
        f"Node {_name_node(ring, at)} has node {actual} as its successor, {objection}. {rule}.",
        _witness(ring, [*departure, next_at, at]),
        facts={"node": node, "successor": actual, "next": expected},
    )


def describe_wrong_predecessor(ring: Ring, at: int, previous_at: int) -> Violation:
    """Describes a node whose predecessor is not the previous node, given their final states."""
    actual = ring.value("dht.predecessor", at)
    return ring.violation(
        "wrong-predecessor",
        f"Node {_name_node(ring, at)} has node {actual} as its predecessor instead of node "
        f"{_name_node(ring, previous_at)}. "
        "On a stable ring, every node's predecessor is the previous node.",
        _witness(ring, [previous_at, at]),
        facts={"node": ring.value("dht.node", at), "predecessor": actual},
    )


def describe_misplaced_key(ring: Ring, at: int, owner_at: int) -> Violation:
    """Describes a key that was stored at `at`, but never by the node whose state is `owner_at`."""
    position = ring.value("dht.position", at)
    return ring.violation(
        "key-not-at-owner",
        f"Node {_name_node(ring, at)} stored the key at position {position}, but its owner, node "
        f"{_name_node(ring, owner_at)}, never did. A key belongs to the first node at or after it.",
        _witness(ring, [owner_at, at]),
        facts={"position": position, "owner": ring.value("dht.node", owner_at)},
    )


def describe_too_few_copies(ring: Ring, put: Puts, copies: Copies, needed: int) -> Violation:
    """Describes a key that ended with only these copies."""
    at = int(put.at[0])
    key = ring.value("dht.key", at)
    hosts = [ring.name(event) for event in copies.at]
    replicas = count(len(hosts), "replica")
    if hosts:
        replicas += f" (on {listed(hosts)})"
    drops = ring.copies.at[(ring.copies.key == put.key[0]) & ~ring.copies.held]
    return ring.violation(
        "too-few-copies",
        f"{key} ended with {replicas}, although {len(ring.hosts)} hosts were on the ring. "
        f"It must be on {needed} of them.",
        _witness(ring, [at, *copies.at, *drops[-1:]]),
        facts={"key": key, "copies": hosts, "needed": needed},
    )


def describe_lost_key(
    ring: Ring, at: int, history: Iterable[int], failures: Int64, survivor: int
) -> Violation:
    """Describes the loss of the key that was acknowledged at `at`.

    history: the events that show what became of its copies.
    failures: where its hosts failed since it was last replicated.
    survivor: the row in `Ring.inside` of a node that could have kept it.
    """
    key = ring.value("dht.key", at)
    failed = [ring.name(event) for event in failures]
    who = f"only {listed(failed)}" if failed else "no host"
    survivor_host = ring.names[ring.inside.process[survivor]]
    return ring.violation(
        "acknowledged-key-lost",
        f"{key} is lost. {ring.name(at)} acknowledged it, but no host holds it anymore, "
        f"although {who} failed since it was last replicated. "
        "A key must survive as long as fewer hosts fail than it has replicas.",
        _witness(ring, [at, *history]),
        facts={"key": key, "failed": failed, "could have kept it": survivor_host},
    )


def describe_wrong_move(ring: Ring, move: Moves, closer_hosts: Int64) -> Violation:
    """Describes a copy that moved past the hosts where it belongs."""
    at = int(move.at[0])
    began = int(move.began[0])
    key = ring.value("dht.key", at)
    position = ring.value("dht.position", at)
    hosts = [ring.names[host] for host in closer_hosts]
    have_nodes = "has a node" if len(hosts) == 1 else "have nodes"
    return ring.violation(
        "moved-to-wrong-host",
        f"{ring.name(began)} moved {key} to {ring.name(at)}, where it does not belong: "
        f"{listed(hosts)} {have_nodes} closer to its position {position}. "
        "When a node joins or leaves, only the keys in its own ranges may move.",
        _witness(ring, [began, at]),
        facts={"key": key, "position": position, "nearer": hosts},
    )


def _name_node(ring: Ring, at: int) -> str:
    """Returns a node's position, with its host unless that is named after it or is the only one."""
    position = str(ring.value("dht.node", at))
    if position == ring.name(at) or len(ring.trace.processes) == 1:
        return position
    return f"{position} of {ring.name(at)}"


def _witness(ring: Ring, events: Iterable[int]) -> list[tuple[int, str]]:
    return [(int(at), ring.text(at)) for at in events]
