"""Measures how many receives get their true send without ids: ``python -m benchmarks.links``.

Every reference protocol runs on FIFO channels without faults, and on its usual network with the
faults that the seed chooses. The last table shows how the time grows on one busy channel.
"""

import time
from collections import Counter
from dataclasses import replace
from unittest.mock import patch

import numpy as np
import pyarrow as pa

from reference_impls.runtime.plan import Plan
from tracekit.execution import Execution
from tracekit.protocols import Simulation, protocols
from tracekit.trace.columns import Column, from_arrow
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

SEEDS = range(5)
REMOVED = {
    "vector": (),
    "Lamport": ("vclock",),
    "times": ("vclock", "lamport"),
    "no clock": ("vclock", "lamport", "time_ns"),
}
"""By the best clock that is left, the columns that are removed with the ids."""


def simulate(name: str, seed: int, *, is_calm: bool, operations: int = 100) -> Trace:
    """Runs a protocol. A calm run neither loses nor reorders messages."""
    protocol = protocols()[name]
    run = Simulation(protocol.default_nodes, seed, protocol.networks[0], operations=operations)
    if not is_calm:
        return protocol.simulate(run, None)
    with patch.object(Plan, "fifo", True):
        return protocol.simulate(replace(run, faults=()), None)


def strip(trace: Trace, clock: str) -> Trace:
    """Removes the ids, the simulator's time, what is declared of channels, and better clocks."""
    removed = {"message", "true_time_ns", "index", *REMOVED[clock]}
    columns = {name: column for name, column in trace.columns.items() if name not in removed}
    return replace(trace, columns=columns, run=replace(trace.run, channels={}))


def score(trace: Trace, clock: str) -> Counter[str]:
    """Counts the receives, and their right, certain and wrongly certain links."""
    # One log follows another, so that the order of rows gives nothing away.
    trace = trace.select(Execution(trace).program_order.rows)
    truth = Execution(trace).messages.send_of
    order = Execution(strip(trace, clock)).happens_before
    certain = order.edges()
    wrong = int((truth[certain.targets] != certain.sources).sum())
    guessed_right = int((truth[order.guesses.targets] == order.guesses.sources).sum())
    return Counter(
        receives=int((truth >= 0).sum()),
        right=len(certain) - wrong + guessed_right,
        certain=len(certain),
        wrong=wrong,
    )


def heartbeats(count: int, loss: float = 0.1) -> Trace:
    """One process sends equal messages to another, and a share of them is lost."""
    random = np.random.default_rng(0)
    sent = 1000 * np.arange(count)
    received = (sent + random.integers(100, 300, count))[random.random(count) >= loss]
    process = np.repeat(np.arange(2, dtype=np.int32), [count, len(received)])
    seq = np.concatenate([np.arange(count), np.arange(len(received))])
    kind = np.where(process == 0, Kind.SEND, Kind.RECEIVE).astype(np.int8)
    columns = {
        "peer": from_arrow(pa.array(["b", "a"]).take(process)),
        "time_ns": Column(np.concatenate([sent, received])),
    }
    return Trace(("a", "b"), 0, process, seq, kind, columns).declaring(True, None)


def print_accuracy(*, is_calm: bool) -> None:
    """Prints the share of right links by protocol and clock."""

    def print_shares(label: str, scores: list[Counter[str]], key: str = "right") -> None:
        print(f"{label:<20}", *(f"{one[key] / one['receives']:>9.1%}" for one in scores))

    print(f"{'calm' if is_calm else 'with faults':<20}", *(f"{clock:>9}" for clock in REMOVED))
    totals: list[Counter[str]] = [Counter() for _ in REMOVED]
    for name in protocols():
        traces = [simulate(name, seed, is_calm=is_calm) for seed in SEEDS]
        scores = [sum((score(one, clock) for one in traces), Counter[str]()) for clock in REMOVED]
        print_shares(name, scores)
        totals = [total + one for total, one in zip(totals, scores, strict=True)]
    print_shares(f"all {totals[0]['receives']:,}", totals)
    print_shares("certain", totals, "certain")
    print(f"{'certain but wrong':<20}", *(f"{total['wrong']:>9}" for total in totals), "\n")


def main() -> None:
    """Prints all tables."""
    print_accuracy(is_calm=True)
    print_accuracy(is_calm=False)
    len(Execution(heartbeats(100_000)).happens_before.guesses)  # This compiles the kernels.
    for count in (250_000, 500_000, 1_000_000):
        execution = Execution(heartbeats(count))
        start = time.process_time()
        links = len(execution.happens_before.guesses)
        print(f"{count:>9,} heartbeats {links:>9,} links {time.process_time() - start:6.2f} s")


if __name__ == "__main__":
    main()
