"""Writes the native Parquet file."""

from pathlib import Path

from tracekit.exports.export import Export
from tracekit.trace.files import kinds
from tracekit.trace.parquet import write_parquet
from tracekit.trace.trace import Trace


def write(trace: Trace, path: Path) -> tuple[str, ...]:
    """Writes the trace; nothing is left out."""
    write_parquet(trace, path)
    return ()


EXPORT = Export(
    name="parquet",
    summary="tracekit's own trace format (lossless)",
    endings=(".parquet",),
    kind=kinds.PARQUET,
    write=write,
)
