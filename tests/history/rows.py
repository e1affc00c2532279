"""Short ways to build a trace of operations."""

from typing import Any

from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace


def made(rows: list[dict[str, Any]], run: Run | None = None) -> Trace:
    builder = TraceBuilder(run=run)
    for row in rows:
        builder.add(row)
    return builder.build()


def row(process: str, kind: str, f: str = "read", **more: Any) -> dict[str, Any]:
    return {"process": process, "kind": kind, "f": f} | more
