"""Small random histories of a sloppy store, and the comparison of every level with its definition.

python -m tests.checks.isolation.histories --histories 100000 --seed 1
"""

import argparse
import json
import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import count
from random import Random
from typing import Any

from tests.checks.consistency.histories import vacuous
from tests.oracle import isolation as oracle
from tests.oracle.isolation import Step, Txn
from tracekit.base.pages import pages
from tracekit.checks.consistency.ladder import implied
from tracekit.checks.isolation.levels import LEVELS
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

WORKLOADS = {
    "registers": ("r", "w"),
    "lists": ("r", "append"),
    "repeated values": ("r", "w"),
    "guards": ("r", "r", "w", "cas", "insert", "delete"),
    "scans": ("scan", "scan", "r", "w", "w", "delete"),
    "sets": ("r", "r", "add", "add", "remove"),
    "counters": ("r", "r", "r", "increment", "increment", "increment", "w"),
}
EXACT = ("registers", "lists")
"""Here every level has a definition, and is always decided."""


def drawn(random: Random, workload: str) -> list[Txn]:
    """Each transaction sees some of the earlier ones; now and then a read sees something else."""
    history: list[Txn] = []
    values = (
        count(1)
        if workload in (*EXACT, "guards", "scans")
        else iter(lambda: random.randint(1, 2), 0)
    )
    keys = "xyz"[: random.randint(1, 3)]
    sloppy = random.choice([0, 0, 0.2, 0.4])
    free = Counter[str]()
    for number in range(random.randint(2, 5)):
        client = f"c{random.randint(1, 4)}"
        start = max(free[client], random.randint(0, 3) + number)
        free[client] = start + random.randint(1, 4)
        outcome = random.choice(["ok"] * 10 + ["fail", "info"])
        steps = _steps(random, workload, history, keys, values, sloppy)
        history.append(
            Txn(client, 100 * start + 10 + number, 100 * free[client] + number, outcome, steps)
        )
    if workload in EXACT and random.random() < 0.25:
        _falsify(random, history)
    return history


def _steps(
    random: Random,
    workload: str,
    before: list[Txn],
    keys: str,
    values: Iterator[int],
    sloppy: float,
) -> list[Step]:
    def some() -> list[Txn]:
        return [
            txn for txn in before if random.random() < (sloppy if txn.outcome == "fail" else 0.75)
        ]

    seen = some()
    own = Txn("", 0, 0, "ok", [])
    for _ in range(random.randint(1, 4)):
        seen = some() if random.random() < sloppy else seen
        state = oracle.after({}, [*seen, own])
        f = random.choice(WORKLOADS[workload])
        key: Any = random.choice(keys)
        value: Any = None if f == "delete" else state.get(key) if f == "r" else next(values)
        if f == "scan":
            key = {"to": key, "min": random.choice([0, 0, 4])}
            value = oracle.scanned(state, key)
            value = value if random.random() < 0.5 else [name for name, _ in value]
        elif f == "cas" or (f == "insert" and state.get(key)):
            f = "cas"
            value = [state.get(key), value]
        elif f == "increment" and random.random() < 0.2:
            value = -value
        own.steps.append((f, key, value))
    return own.steps


def _falsify(random: Random, history: list[Txn]) -> None:
    """One read returns whatever is written at any time, or nowhere."""
    reads = [(txn, at) for txn in history for at, step in enumerate(txn.steps) if step[0] == "r"]
    for txn, at in random.sample(reads, min(len(reads), 1)):
        key = txn.steps[at][1]
        changes = [
            step for other in history for step in other.steps if step[0] != "r" and step[1] == key
        ]
        if changes:
            values = [step[2] for step in changes] + random.choice(
                [[]] * 8 + [[99], [changes[0][2]]]
            )
            some = random.sample(values, random.randint(0, len(values)))
            txn.steps[at] = (
                "r",
                key,
                some if changes[0][0] == "append" else some[0] if some else None,
            )


def recorded(history: Sequence[Txn]) -> tuple[Trace, dict[str, Txn]]:
    """The trace, and the transactions by the names of their events."""
    events = [(txn.start, "invoke", txn) for txn in history] + [
        (txn.end, txn.outcome, txn) for txn in history
    ]
    events.sort(key=lambda event: event[0])
    builder = TraceBuilder(
        tuple(sorted({txn.client for txn in history})), Run(model="rw-register:initial=nil")
    )
    for index, (_, kind, txn) in enumerate(events):
        steps = [
            [f, key, None if kind != "ok" and f in ("r", "scan") else value]
            for f, key, value in txn.steps
        ]
        builder.add({"process": txn.client, "kind": kind, "f": "txn", "index": index, "txn": steps})
    trace = builder.build()
    return trace, {trace.event(row): txn for row, (_, _, txn) in enumerate(events)}


def compare(history: Sequence[Txn], workload: str) -> dict[str, CheckResult]:
    """Asserts that verdicts, certificates and explanations are right.

    Returns the results by level.
    """
    trace, named = recorded(history)
    execution = Execution(trace)
    found = {level: checks()[f"isolation.{level}"].run(execution, Options()) for level in LEVELS}
    for level, result in found.items():
        told = f"{level}: {result.verdict} {result.reasons} {result.violations[:1]}\n" + "\n".join(
            map(str, history)
        )
        json.dumps(result.to_json())
        if result.verdict is Verdict.UNKNOWN:
            ambiguous = workload == "guards" or not (workload in EXACT or LEVELS[level].strong)
            assert ambiguous or (vacuous(result) and oracle.holds(level, history)), told
            continue
        defined = LEVELS[level].strong or workload in (*EXACT, "repeated values")
        if result.verdict is Verdict.HOLDS:
            assert all(
                found[name.partition(".")[2]].violations == ()
                for name in implied(f"isolation.{level}")
            ), told
            assert not defined or _certified(level, result.certificate, named), told
            continue
        assert result.violations and not (defined and oracle.holds(level, history)), told
        for violation in result.violations:
            assert violation.anomaly in pages("anomalies"), told
            assert not any(
                found[name.partition(".")[2]] for name in violation.facts.get("rules_out", ())
            ), told
    return found


def _certified(level: str, certificate: dict[str, Any], named: dict[str, Txn]) -> bool:
    """Replays a commit order."""
    order = [named[event] for event in certificate["commit_order"]]
    if any(txn.outcome == ("fail" if txn in order else "ok") for txn in named.values()):
        return False
    if level == "read-uncommitted":
        return oracle.holds(level, list(dict.fromkeys(named.values())))
    if "snapshot" in level:
        return all(
            oracle.fits(level, order, *place) for place in enumerate(certificate["snapshots"])
        )
    return oracle.allows(level, order)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--histories",
        type=int,
        default=1000,
        help="of registers and lists; a tenth as many of others",
    )
    parser.add_argument("--seed", type=int, default=0)
    chosen = parser.parse_args()
    tally = Counter[tuple[str, Verdict]]()
    for workload in WORKLOADS:
        for number in range(chosen.histories // (2 if workload in EXACT else 50)):
            found = compare(drawn(Random(f"{chosen.seed} {number}"), workload), workload)
            tally.update((level, result.verdict) for level, result in found.items())
        sys.stdout.write(f"{workload}: all agree\n")
    for level in LEVELS:
        sys.stdout.write(
            f"{level:<30}{', '.join(f'{tally[level, v]:,} {v}' for v in list(Verdict)[:3])}\n"
        )


if __name__ == "__main__":
    main()
