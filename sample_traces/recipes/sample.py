"""The definition of a sample, and the two ways to make one: by simulation, or by listing its
events.
"""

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
    """One sample file: what it shows, its check and anomaly, and how it is made."""

    name: str
    about: str
    check: str
    anomaly: str
    make: Callable[[], Trace]
    command: str = "written out in sample_traces/recipes"
    seed: int | None = None


def simulated(
    name: str, about: str, check: str, anomaly: str, settings: Simulation, protocol: str = "raft"
) -> Sample:
    """A run of a reference protocol. The recorded command writes to the sample's file name."""
    words = [
        "tracekit",
        "simulate",
        protocol,
        "--nodes",
        str(settings.nodes),
        "--seed",
        str(settings.seed),
    ]
    words += (
        ["--network", settings.network]
        if settings.network != protocols()[protocol].networks[0]
        else []
    )
    words += ["--mutant", settings.mutant] if settings.mutant else []
    words += (
        ["--faults", ",".join(settings.faults) or "none"] if settings.faults is not None else []
    )
    words += ["--clients", str(settings.clients), "--operations", str(settings.operations)]
    words += [
        word for setting, value in settings.settings.items() for word in (f"--{setting}", value)
    ]
    words += ["-o", f"{name}.parquet"]

    def make() -> Trace:
        with chdir(FOLDER.parent):  # fault schedules are relative to this folder
            return protocols()[protocol].simulate(settings, None)

    return Sample(name, about, check, anomaly, make, shlex.join(words), settings.seed)


def trace(rows: list[Row], processes: Sequence[str] = (), **run: Any) -> Trace:
    """Builds a trace from rows. By default its processes are those that occur in them."""
    builder = TraceBuilder(
        processes or list(dict.fromkeys(row["process"] for row in rows)), Run(**run)
    )
    for row in rows:
        builder.add(row)
    return builder.build()
