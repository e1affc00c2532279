"""Jaeger's JSON, from its UI or API: traces with their spans and the processes that recorded them.

See `jaeger <https://github.com/jaegertracing/jaeger>`_, internal/uimodel/model.go. Times are in
microseconds.
"""

import re
from collections import defaultdict
from itertools import count
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.inputs.open.wrappers.otlp_values import objects_in
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.format import Format
from tracekit.inputs.read.formats.tracing.json_records import Records, read_records
from tracekit.inputs.read.formats.tracing.spans import Spans, end_times, microseconds, no_spans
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
    start = head.lstrip()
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
        for trace in objects_in(traces):
            processes = trace.get("processes")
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
    service = str(process.get("serviceName") or "")
    instance = next((str(tags[name]) for name in INSTANCE if name in tags), "")
    return service, instance


def _tags(value: dict[str, Any]) -> dict[str, Any]:
    return {str(tag.get("key")): tag.get("value") for tag in objects_in(value.get("tags"))}


def _add(spans: Spans, records: Records, owners: defaultdict[tuple[int, str], int]) -> None:
    values = records.values
    tags_by_span = [_tags(value) for value in values]
    parents = []
    for row, (value, tags) in enumerate(zip(values, tags_by_span, strict=True), spans.count):
        references = objects_in(value.get("references"))
        # The parent is the first reference within the span's own trace, preferably a CHILD_OF.
        # The other references become links.
        references.sort(key=lambda reference: reference.get("refType") != "CHILD_OF")
        own_trace = (None, value.get("traceID"))
        parent = next((r for r in references if r.get("traceID") in own_trace), None)
        parents.append(parent.get("spanID") if parent else value.get("parentSpanID"))
        for reference in references:
            if reference is not parent:
                link = (row, str(reference.get("traceID")), str(reference.get("spanID")))
                spans.links.append(link)

        for name, tag in tags.items():
            if name != "span.kind":
                spans.attributes.add(name, [row], [tag])

    starts = [microseconds(value.get("startTime")) for value in values]
    durations = [microseconds(value.get("duration")) for value in values]
    kinds = [
        KINDS.get(str(tags.get("span.kind")).lower(), int(SpanKind.INTERNAL))
        for tags in tags_by_span
    ]
    has_failed = [
        tags.get("error") in (True, "true") or tags.get("otel.status_code") == "ERROR"
        for tags in tags_by_span
    ]
    provisional_places = [
        owners[run, str(value.get("processID"))]
        for run, value in zip(records.run.tolist(), values, strict=True)
    ]
    spans.add(
        trace=[value.get("traceID") for value in values],
        id=[value.get("spanID") for value in values],
        parent=parents,
        name=[value.get("operationName") for value in values],
        error=[tags.get("otel.status_description") for tags in tags_by_span],
        kind=kinds,
        start=starts,
        end=end_times(starts, durations),
        failed=np.where(has_failed, 1, -1),
        place=provisional_places,
        line=records.line,
    )


FORMAT = Format(
    name=NAME,
    summary="Jaeger's JSON, as downloaded from its UI or returned by its API",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
