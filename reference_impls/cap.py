"""What stores give up while the network is partitioned: ``python -m reference_impls.cap``.

Every protocol with reading and writing clients runs with partitions as its only fault. `theory.cap`
then measures what the clients got: unanswered requests, or stale reads. The exit code is 0.
"""

import argparse
from collections import Counter

from tracekit.analysis.whole import analyze
from tracekit.protocols import Protocol, Simulation, protocols

CLIENT_CLAIMS = ("consistency.", "session.", "dht.")
"""The prefixes of claims about what clients see."""


def measure(protocol: Protocol, seeds: int, operations: int) -> Counter[str]:
    """Sums the counts over all runs of a protocol."""
    total: Counter[str] = Counter()
    for seed in range(seeds):
        simulation = Simulation(
            protocol.default_nodes, seed, faults=("partition",), operations=operations
        )
        result = analyze(protocol.simulate(simulation, None), check="theory.cap")
        # a short run may end before any partition begins
        facts = result.checks[0].facts if result.checks else {}
        total.update(
            {
                name: facts.get(name) or 0
                for name in ("partitions", "requests", "unanswered", "stale_reads")
            }
        )
    return total


def main() -> None:
    """Prints the table."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--seeds", type=int, default=4)
    parser.add_argument("--operations", type=int, default=300)
    arguments = parser.parse_args()
    print(
        f"{'':<16}{'partitions':>10}{'requests':>10}{'unanswered':>12}{'stale reads':>13}   gives "
        "up"
    )
    for name, protocol in protocols().items():
        if not any(claim.startswith(CLIENT_CLAIMS) for claim in protocol.claims):
            continue
        sums = measure(protocol, arguments.seeds, arguments.operations)
        lost = [
            what
            for what, number in (
                ("availability", sums["unanswered"]),
                ("consistency", sums["stale_reads"]),
            )
            if number
        ]
        counts = f"{sums['partitions']:>10}{sums['requests']:>10}{sums['unanswered']:>12}{sums['stale_reads']:>13}"
        print(f"{name:<16}{counts}   {' and '.join(lost) or 'nothing'}")


if __name__ == "__main__":
    main()
