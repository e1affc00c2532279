"""The design of the distributed hash table: its claims, faults, mutants and workload."""

from collections.abc import Mapping
from typing import Any

from reference_impls.protocols.dht.churn import clients_and_churn, founders
from reference_impls.protocols.dht.host import DhtHost
from reference_impls.protocols.dht.mutants import BUGS
from reference_impls.protocols.dht.ring import first_ring
from reference_impls.runtime.network import MILLISECOND
from reference_impls.runtime.plan import Design
from tracekit.protocols import Setting, Simulation

TIMEOUTS = {"sim": 25 * MILLISECOND, "tcp": 250 * MILLISECOND}
"""A host is considered failed after this long without an answer. A simulated round trip takes at
most 20 ms."""

SETTINGS = {
    "replicas": Setting("Store each key on this many hosts.", ("3", "2", "1")),
    "virtual": Setting("Give each host this many virtual nodes on the ring.", ("2", "1", "4")),
    "bits": Setting(
        "Use this many bits for positions on the ring. "
        "With 6, two nodes may join at one position, which breaks the ring.",
        ("16", "6", "32"),
    ),
}


def _arguments(simulation: Simulation, index: int) -> Mapping[str, Any]:
    copies, virtual, bits = (int(simulation.settings[name]) for name in SETTINGS)
    hosts = founders([f"n{i + 1}" for i in range(simulation.nodes)], copies)
    return {
        "ring": first_ring(simulation.seed, hosts, virtual, bits),
        "bits": bits,
        "copies": copies,
        "virtual": virtual,
        "timeout": TIMEOUTS[simulation.transport],
    }


DESIGN = Design(
    name="dht",
    summary=(
        "A Chord-style distributed hash table with consistent hashing, "
        "virtual nodes and replication"
    ),
    reference=(
        "Karger et al., Consistent Hashing and Random Trees, 1997; Stoica et al., Chord, 2003; "
        "Zave, Reasoning about Identifier Spaces: How to Make Chord Correct, 2017"
    ),
    domain="dht",
    claims=("clock.*", "channel.delivery", "dht.*"),
    node=DhtHost,
    workload=clients_and_churn,
    bugs=BUGS,
    # Silence must mean failure (Zave 2017), so no message may be lost or exceed the delay bound.
    tolerates=("duplication", "reordering", "crash", "mid-step-crash", "clock-drift", "clock-step"),
    not_tolerated=lambda settings: (
        ("crash", "mid-step-crash") if settings["replicas"] == "1" else ()
    ),
    networks=("sync",),
    f=lambda nodes: min(2, nodes - 1),
    repair_ns=600 * MILLISECOND,
    model="kv",
    quiescent=True,
    arguments=_arguments,
    settings=SETTINGS,
    default_nodes=6,
    minimum_nodes=3,
)
