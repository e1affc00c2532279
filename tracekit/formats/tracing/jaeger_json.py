"""Jaeger's JSON, from its UI or its API: traces with their spans and the processes that recorded
them.

See `jaeger <https://github.com/jaegertracing/jaeger>`_, internal/uimodel/model.go. Times are in
microseconds.
"""

from __future__ import annotations

import re
from collections import defaultdict
from itertools import count
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.formats.format import Format
from tracekit.formats.text import Rejects, collector_paused
from tracekit.formats.tracing.json_records import Records, read_records
from tracekit.formats.tracing.spans import Spans, microseconds, no_spans
from tracekit.order.spans import SpanKind
from tracekit.trace.trace import Trace

NAME = "jaeger-json"
EXAMPLE = (
    '{"data":[{"traceID":"83a9efd1","spans":[{"traceID":"83a9efd1","spanID":"e127af99","operationName":"GET",'
    '"references":[],"startTime":1706678909209712,"duration":123,"tags":[],"processID":"p1"}],'
    '"processes":{"p1":{"serviceName":"cart"}}}]}'
)
KINDS = {kind.name.lower(): int(kind) for kind in SpanKind}
_SPANS = re.compile(rb'"spans"\s*:\s*\[')
INSTANCE = ("service.instance.id", "hostname", "host.name", "ip")


def can_read(path: Path, head: bytes) -> bool:
    """Whether the file starts with Jaeger's field names."""
    start = head.lstrip(b"\xef\xbb\xbf \t\r\n")
    return (
        start.startswith((b"{", b"["))
        and b'"traceID"' in start
        and _SPANS.search(start) is not None
    )


def read(path: Path) -> list[Trace]:
    """Reads all traces in the file as one execution. O(bytes).

    Raises
    ------
    TracekitError: TK101 or TK202 if the file cannot be read, TK201 if it has no span.
    """
    spans = Spans(Rejects(path.name))
    # numbers each (run, process id)
    owners: defaultdict[tuple[int, str], int] = defaultdict(count().__next__)
    places_of_run: dict[int, dict[str, int]] = {}

    def document(value: Any, line: int) -> None:
        traces = value.get("data", [value]) if isinstance(value, dict) else value
        for trace in traces if isinstance(traces, list) else ():
            processes = trace.get("processes") if isinstance(trace, dict) else None
            if isinstance(processes, dict) and isinstance(trace.get("spans"), list):
                places = {
                    name: spans.place(*_process(process)) for name, process in processes.items()
                }
                places_of_run.update({run: places for run in trace["spans"] if type(run) is int})

    with collector_paused():
        for records in read_records(path, "spans", document, spans.rejects):
            _add(spans, records, owners)
    if not spans.count:
        raise no_spans(path, NAME, EXAMPLE)

    spans.resolve_places(
        np.array([places_of_run.get(run, {}).get(name, -1) for run, name in owners], np.int64)
    )
    return [spans.trace(path, "Jaeger", NAME)]


def _process(process: Any) -> tuple[str, str]:
    if not isinstance(process, dict):
        return "", ""
    tags = _tags(process)
    return str(process.get("serviceName") or ""), next(
        (str(tags[name]) for name in INSTANCE if name in tags), ""
    )


def _tags(value: dict[str, Any]) -> dict[str, Any]:
    tags = value.get("tags")
    objects = [tag for tag in tags if isinstance(tag, dict)] if isinstance(tags, list) else []
    return {str(tag.get("key")): tag.get("value") for tag in objects}


def _add(spans: Spans, records: Records, owners: defaultdict[tuple[int, str], int]) -> None:
    values = records.values
    first = spans.count
    tags = [_tags(value) for value in values]
    parents = []
    for k, value in enumerate(values, first):
        references = value.get("references")
        known = (
            [r for r in references if isinstance(r, dict)] if isinstance(references, list) else []
        )
        known.sort(key=lambda reference: reference.get("refType") != "CHILD_OF")
        parent = next((r for r in known if r.get("traceID") in (None, value.get("traceID"))), None)
        parents.append(parent.get("spanID") if parent else value.get("parentSpanID"))
        spans.links += [
            (k, str(r.get("traceID")), str(r.get("spanID"))) for r in known if r is not parent
        ]
        for name, tag in tags[k - first].items():
            if name != "span.kind":
                spans.attributes.add(name, [k], [tag])

    start = [microseconds(value.get("startTime")) for value in values]
    took = [microseconds(value.get("duration")) for value in values]
    failed = [
        tag.get("error") in (True, "true") or tag.get("otel.status_code") == "ERROR" for tag in tags
    ]
    spans.add(
        trace=[value.get("traceID") for value in values],
        id=[value.get("spanID") for value in values],
        parent=parents,
        name=[value.get("operationName") for value in values],
        error=[tag.get("otel.status_description") for tag in tags],
        kind=[KINDS.get(str(tag.get("span.kind")).lower(), int(SpanKind.INTERNAL)) for tag in tags],
        start=start,
        end=[None if a is None or b is None else a + b for a, b in zip(start, took, strict=True)],
        failed=np.where(failed, 1, -1),
        place=[
            owners[run, str(v.get("processID"))]
            for run, v in zip(records.run.tolist(), values, strict=True)
        ],
        line=records.line,
    )


FORMAT = Format(
    name=NAME,
    summary="Jaeger's JSON, as downloaded from its UI or returned by its API",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
