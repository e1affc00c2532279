"""Zipkin's spans, version 2: a list of spans, or a list of traces.

See `zipkin-api <https://github.com/openzipkin/zipkin-api>`_, zipkin2-api.yaml. Times are in microseconds. Client and
server may share a call's id, in which case the server's span is marked ``shared``.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np

from tracekit.formats.format import Format
from tracekit.formats.text import Rejects, collector_paused
from tracekit.formats.tracing.json_records import Records, read_records
from tracekit.formats.tracing.spans import Spans, microseconds, no_spans
from tracekit.order.spans import SpanKind
from tracekit.trace.trace import Trace

NAME = "zipkin-v2"
EXAMPLE = (
    '[{"traceId":"5982fe77008310cc","id":"bd7a977555f6b982","parentId":"90394f6bcffb5d13","kind":"SERVER","name":"get",'
    '"timestamp":1502787600000000,"duration":150000,"localEndpoint":{"serviceName":"cart"}}]'
)
KINDS = {kind.name: int(kind) for kind in SpanKind}


def can_read(path: Path, head: bytes) -> bool:
    """Whether the file begins with a list of spans."""
    start = head.lstrip(b"\xef\xbb\xbf \t\r\n")[:8192]
    return start.startswith(b"[") and b'"traceId"' in start and b'"id"' in start


def read(path: Path) -> list[Trace]:
    """Reads all spans in the file as one execution. O(bytes).

    Raises
    ------
    TracekitError: TK101 or TK202 if the file cannot be read, TK201 if it has no span.
    """
    spans = Spans(Rejects(path.name))
    with collector_paused():
        for records in read_records(path, "", lambda value, line: None, spans.rejects):
            _add(spans, records)
    if not spans.count:
        raise no_spans(path, NAME, EXAMPLE)
    return [spans.trace(path, "Zipkin", NAME)]


def _process(value: dict[str, Any]) -> tuple[str, str]:
    endpoint = value.get("localEndpoint")
    if not isinstance(endpoint, dict):
        return "", ""
    return str(endpoint.get("serviceName") or ""), str(endpoint.get("ipv4") or endpoint.get("ipv6") or "")


def _add(spans: Spans, records: Records) -> None:
    values = records.values
    tags: list[dict[str, Any]] = [v["tags"] if isinstance(v.get("tags"), dict) else {} for v in values]
    for k, some in enumerate(tags, spans.count):
        for name, tag in some.items():
            spans.attributes.add(name, [k], [tag])
    start = [microseconds(value.get("timestamp")) for value in values]
    took = [microseconds(value.get("duration")) for value in values]
    spans.add(
        trace=[value.get("traceId") for value in values],
        id=[value.get("id") for value in values],
        parent=[value.get("parentId") for value in values],
        name=[value.get("name") for value in values],
        error=[some.get("error") for some in tags],
        kind=[KINDS.get(str(value.get("kind")).upper(), int(SpanKind.INTERNAL)) for value in values],
        start=start,
        end=[None if a is None or b is None else a + b for a, b in zip(start, took, strict=True)],
        failed=np.where(["error" in some and some["error"] != "false" for some in tags], 1, -1),
        place=[spans.place(*_process(value)) for value in values],
        line=records.line,
    )


FORMAT = Format(
    name=NAME,
    summary="Zipkin's spans, version 2: what its API answers",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
