"""Demos that break real servers in a fixed sequence of steps.

docs/reference/real-anomalies.md describes them.

Each module has ``run(folder, say)``, which writes its recordings to the folder and returns a list
of `Analysis`. Every step waits for a condition instead of a fixed time, so the verdicts are the
same on any machine.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

lazy from tracekit.trace.origins.stamp import Writer
lazy from tracekit.trace.parquet import write_parquet
lazy from tracekit.trace.trace import Trace

NAMES = ("etcd", "redis", "zookeeper", "pysyncobj", "postgres")


@dataclass(frozen=True)
class Analysis:
    """One call of ``tracekit analyze``: its report's name, arguments and expected verdict."""

    name: str
    arguments: Sequence[str | Path]
    violated: bool


def prepare_to_save(path: Path) -> Callable[[Trace], None]:
    """Returns a function that saves a recording. Raises TK305 first if it may not go there."""
    writer = Writer("record demo", path)
    writer.require_own()
    return lambda trace: write_parquet(writer.stamp(trace), path)
