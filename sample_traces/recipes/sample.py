"""What a sample is, and the two ways to make one: simulate it, or write out its events."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Sequence
from contextlib import chdir
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tracekit.protocols import Simulation, protocols
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

FOLDER = Path(__file__).parents[1]
Row = dict[str, Any]


@dataclass(frozen=True)
class Sample:
    """One file: what it shows, the check and the anomaly that it is about, and how it is made."""

    name: str
    about: str
    check: str
    anomaly: str
    make: Callable[[], Trace]
    command: str = "written out in sample_traces/recipes"
    seed: int | None = None


def simulated(name: str, about: str, check: str, anomaly: str, settings: Simulation, protocol: str = "raft") -> Sample:
    """A run of a reference protocol; file and command are named after each other."""
    words = ["tracekit", "simulate", protocol, "--nodes", str(settings.nodes), "--seed", str(settings.seed)]
    words += ["--network", settings.network] if settings.network != protocols()[protocol].networks[0] else []
    words += ["--mutant", settings.mutant] if settings.mutant else []
    words += ["--faults", ",".join(settings.faults) or "none"] if settings.faults is not None else []
    words += ["--clients", str(settings.clients), "--operations", str(settings.operations)]
    words += [word for setting, value in settings.settings.items() for word in (f"--{setting}", value)]
    words += ["-o", f"{name}.parquet"]

    def make() -> Trace:
        with chdir(FOLDER.parent):  # where schedules of faults are named from
            return protocols()[protocol].simulate(settings, None)

    return Sample(name, about, check, anomaly, make, shlex.join(words), settings.seed)


def trace(rows: list[Row], processes: Sequence[str] = (), **run: Any) -> Trace:
    """Rows as a trace of the processes that occur, unless others are given."""
    builder = TraceBuilder(processes or list(dict.fromkeys(row["process"] for row in rows)), Run(**run))
    for row in rows:
        builder.add(row)
    return builder.build()
