"""Reads a log with a mapping, and lists the fields of the trace's events."""

from pathlib import Path
from typing import Any

from tracekit.inputs.read.mappings.reader import read_mapped
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace


def read(folder: Path, log: str, mapping: str) -> Trace:
    (folder / "node.jsonl").write_text(log)
    (folder / "node.toml").write_text(mapping)
    (trace,) = read_mapped(folder / "node.jsonl", folder / "node.toml")
    return trace


def fields(trace: Trace) -> list[dict[str, Any]]:
    return [
        {"kind": Kind(trace.kind[row]).label, "event": trace.event(row)}
        | {
            name: value
            for name, value in trace.fields(row).items()
            if name not in ("source", "line")
        }
        for row in range(len(trace))
    ]
