"""Trace validation of 100,000 events and more: ``python -m benchmarks.monitors``.

Times are CPU seconds.
"""

import runpy
import time
from pathlib import Path

from tracekit import Trace, analyze
from tracekit.monitors import Specification
from tracekit.protocols import Simulation, protocols

EXAMPLES = Path(__file__).parents[1] / "docs/examples/monitors"
FIXED = {"membership": "none", "compaction": "never"}
RUNS = (
    (
        "two-phase-commit",
        "two_phase_commit.py",
        "TwoPhaseCommit",
        Simulation(4, 1, operations=22000),
    ),
    ("raft", "raft.py", "Raft", Simulation(3, 1, operations=6500, settings=FIXED)),
)


def variants(exact: type[Specification], trace: Trace) -> dict[str, type[Specification]]:
    """The specification with several time windows, and a variant that rejects the last hundredth of
    the run.
    """
    late = int(trace.columns["true_time_ns"].array[len(trace) * 99 // 100])

    class Windows(exact):
        def window(self, event):
            return event.true_time_ns - 5_000_000, event.true_time_ns + 5_000_000

    class Untimed(exact):
        def window(self, event):
            return None

    class Rejecting(Windows):
        def recorded(self, event):
            return {"process": "nobody"} if event.true_time_ns > late else super().recorded(event)

    return {
        "exact times": exact,
        "10 ms windows": Windows,
        "no clocks": Untimed,
        "10 ms, fails late": Rejecting,
    }


def main() -> None:
    """Prints a line for each protocol and variant."""
    for protocol, file, name, simulation in RUNS:
        trace = protocols()[protocol].simulate(simulation, None)
        for title, specification in variants(
            runpy.run_path(str(EXAMPLES / file))[name], trace
        ).items():
            started = time.process_time()
            (result,) = analyze(trace, checks="monitor", monitors=specification).checks
            seconds = time.process_time() - started
            actions = result.examined["events"]
            print(
                f"{protocol}, {title}: {len(trace):,} events, {actions:,} actions, "
                f"{result.verdict}, {seconds:.1f} s"
            )


if __name__ == "__main__":
    main()
