"""Runs protocols over many seeds and judges every run.

For example: ``python -m reference_impls.sweep raft --seeds 300``.

Every run must hold, with all of its claims decided. Each seed draws its faults from those that the
protocol tolerates. The seeds cycle through all supported networks and several cluster sizes, unless
you name one. The exit code is 0 if all runs hold. ``all`` runs every protocol.

``--fault mid-step-crash`` gives every run that fault: alone with an even seed, and beside the drawn
ones with an odd seed. ``all`` then means the protocols that tolerate it.
"""

import argparse
import sys
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial

from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.schedule import draw_faults
from tracekit.base.usercode import safe_child_imports
from tracekit.protocols import NETWORKS, Protocol, Simulation, protocols
from tracekit.trace.run import PROGRESS


def main() -> int:
    """Parses the arguments and runs the sweep."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("protocol", choices=["all", *sorted(protocols())])
    parser.add_argument("--seeds", type=int, default=300)
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--operations", type=int, default=300)
    parser.add_argument(
        "--network", choices=NETWORKS, help="the network model (default: each in turn)"
    )
    parser.add_argument("--nodes", type=int, help="the number of nodes (default: several sizes)")
    parser.add_argument("--jobs", type=int, default=1, help="the number of parallel processes")
    parser.add_argument("--fault", choices=FAULTS, metavar="NAME", help="a fault for every run")
    arguments = parser.parse_args()
    names = sorted(protocols()) if arguments.protocol == "all" else [arguments.protocol]
    if arguments.fault:
        names = [name for name in names if arguments.fault in protocols()[name].faults]
    if not names:
        parser.error(f"no chosen protocol tolerates the fault {arguments.fault}")
    return max(_sweep(name, arguments) for name in names)


def judge(name: str, simulation: Simulation) -> tuple[int, str, list[str], list[str]]:
    """Simulates one run.

    Returns its event count, its verdict, and its violated and unknown required checks.
    """
    from tracekit.analysis.whole import analyze

    trace = protocols()[name].simulate(simulation, None)
    # No protocol claims progress, since a finite run cannot prove it.
    hanging = [mutant.name for mutant in protocols()[name].mutants if mutant.caught_by == PROGRESS]
    result = analyze(trace, check=[PROGRESS] if simulation.mutant in hanging else [])
    by_verdict = {
        verdict: [c.check for c in result.required if str(c.verdict) == verdict]
        for verdict in VERDICTS
    }
    return len(trace), str(result.verdict), by_verdict["violated"], by_verdict["unknown"]


VERDICTS = ("violated", "unknown")


def _sweep(name: str, arguments: argparse.Namespace) -> int:
    protocol = protocols()[name]
    simulations = list(_simulations(protocol, arguments))
    verdicts: Counter[str] = Counter()
    events = 0
    began = time.perf_counter()
    with safe_child_imports(), ProcessPoolExecutor(arguments.jobs) as pool:
        map_runs = map if arguments.jobs == 1 else pool.map
        runs = map_runs(partial(judge, name), simulations)
        for simulation, (count, verdict, violated, unknown) in zip(simulations, runs, strict=True):
            events += count
            verdicts[verdict] += 1
            if verdict != "holds":
                print(f"{simulation}: {verdict} {' '.join(violated + unknown)}", flush=True)
            elif sys.stderr.isatty():
                print(f"\r{name}: seed {simulation.seed}", end="", file=sys.stderr)

    seconds = time.perf_counter() - began
    summary = ", ".join(f"{count} {verdict}" for verdict, count in sorted(verdicts.items()))
    print(
        f"{name}: {len(simulations)} runs, {events:,} events, {seconds:.0f} s: {summary}",
        flush=True,
    )
    return 0 if set(verdicts) <= {"holds"} else 1


def _simulations(protocol: Protocol, arguments: argparse.Namespace) -> Iterator[Simulation]:
    sizes = [n for n in (protocol.default_nodes, 3, 1, 7) if n >= protocol.minimum_nodes]
    for seed in range(arguments.first, arguments.first + arguments.seeds):
        yield Simulation(
            nodes=arguments.nodes or sizes[seed // 3 % len(sizes)],
            seed=seed,
            network=arguments.network or protocol.networks[seed % len(protocol.networks)],
            faults=faults_with(arguments.fault, protocol, seed) if arguments.fault else None,
            operations=arguments.operations,
        )


def faults_with(fault: str, protocol: Protocol, seed: int) -> tuple[str, ...]:
    """Returns a fault alone, or with the drawn ones if the seed is odd."""
    drawn = draw_faults(seed, protocol.faults) if seed % 2 else ()
    return (fault, *drawn)


if __name__ == "__main__":
    sys.exit(main())
