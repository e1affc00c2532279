"""Zipkin's spans, version 2: a list of spans, or a list of traces.

See `zipkin-api <https://github.com/openzipkin/zipkin-api>`_, zipkin2-api.yaml. Times are in
microseconds. Client and server may share a call's id, in which case the server's span is marked
``shared``. A span may be reported
in parts, which Zipkin merges by id and endpoint.
"""

from collections import defaultdict
from itertools import compress
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.format import Format
from tracekit.inputs.read.formats.tracing.json_records import read_records
from tracekit.inputs.read.formats.tracing.spans import Spans, end_times, microseconds, no_spans
from tracekit.order.spans import SpanKind
from tracekit.trace.trace import Trace

Span = dict[str, Any]
Key = tuple[str, str]
Part = tuple[Span, int]
"""A record with its line."""

NAME = "zipkin-v2"
EXAMPLE = (
    '[{"traceId":"5982fe77008310cc","id":"bd7a977555f6b982","parentId":"90394f6bcffb5d13","kind":"SERVER","name":"get",'
    '"timestamp":1502787600000000,"duration":150000,"localEndpoint":{"serviceName":"cart"}}]'
)
KINDS = {kind.name: int(kind) for kind in SpanKind}


def can_read(path: Path, head: bytes) -> bool:
    """Whether the file begins with a list of spans."""
    start = head.lstrip()[:8192]
    return start.startswith(b"[") and b'"traceId"' in start and b'"id"' in start


def read(path: Path) -> list[Trace]:
    """Reads all spans in the file as one execution. O(bytes).

    Raises
    ------
    TracekitError: TK101 or TK202 if the file cannot be read, TK201 if it has no span.
    """
    with collector_paused():
        spans, partial = _read(path, set())
        if partial:  # rare, and a part may be anywhere in the file
            spans, _ = _read(path, partial)
    if not spans.count:
        raise no_spans(path, NAME, EXAMPLE)
    return [spans.trace(path, "Zipkin", NAME)]


def _read(path: Path, in_parts: set[Key]) -> tuple[Spans, set[Key]]:
    """Returns the spans, and the ids of the records that lack a time.

    Records with the ids `in_parts` are merged.
    """
    spans = Spans(Rejects(path.name))
    partial: set[Key] = set()
    held = defaultdict[Key, list[Part]](list)
    for records in read_records(path, "", lambda value, line: None, spans.rejects):
        values = records.values
        lines = records.line
        partial.update(_key(value) for value in values if not _is_timed(value))
        if in_parts:
            waits = np.array([_key(value) in in_parts for value in values], np.bool_)
            for row in np.flatnonzero(waits).tolist():
                held[_key(values[row])].append((values[row], int(lines[row])))
            values = list(compress(values, ~waits))
            lines = lines[~waits]
        _add(spans, values, lines)

    merged = [span for parts in held.values() for span in _merge(parts)]
    spans.merged = sum(map(len, held.values())) - len(merged)
    _add(spans, [value for value, _ in merged], np.array([line for _, line in merged], np.int64))
    return spans, partial


def _key(value: Span) -> Key:
    """Some tracers shorten a trace id to its lower half."""
    return str(value.get("traceId"))[-16:], str(value.get("id"))


def _is_timed(value: Span) -> bool:
    return bool(value.get("timestamp") and value.get("duration"))


def _merge(parts: list[Part]) -> list[Part]:
    """Merges the records of one id into spans. A call's client and server may share the id."""
    spans: list[Part] = []
    for part, line in sorted(
        parts, key=lambda one: (not _is_timed(one[0]), not one[0].get("timestamp"))
    ):
        fitting = [span for span, _ in spans if _may_be_one(span, part)]
        if not fitting:
            spans.append((part, line))
            continue
        span = min(fitting, key=lambda span: bool(span.get("shared")) != bool(part.get("shared")))
        for name, value in part.items():
            if isinstance(value, dict) and isinstance(span.get(name), dict):
                span[name] = value | span[name]
            elif not span.get(name):
                span[name] = value
    return spans


def _may_be_one(span: Span, part: Span) -> bool:
    """Whether two records agree on the endpoint, kind and start, as far as both have them."""
    one, other = (
        (*_process(value), value.get("kind"), value.get("timestamp")) for value in (span, part)
    )
    return all(a == b or not a or not b for a, b in zip(one, other, strict=True))


def _process(value: dict[str, Any]) -> tuple[str, str]:
    endpoint = value.get("localEndpoint")
    if not isinstance(endpoint, dict):
        return "", ""
    service = endpoint.get("serviceName") or ""
    address = endpoint.get("ipv4") or endpoint.get("ipv6") or ""
    return str(service), str(address)


def _add(spans: Spans, values: list[Span], lines: Int64) -> None:
    tags_by_span: list[dict[str, Any]] = [
        value["tags"] if isinstance(value.get("tags"), dict) else {} for value in values
    ]
    for row, tags in enumerate(tags_by_span, spans.count):
        for name, tag in tags.items():
            spans.attributes.add(name, [row], [tag])

    starts = [microseconds(value.get("timestamp") or None) for value in values]
    durations = [microseconds(value.get("duration")) for value in values]
    kinds = [KINDS.get(str(value.get("kind")).upper(), int(SpanKind.INTERNAL)) for value in values]
    has_failed = ["error" in tags and tags["error"] != "false" for tags in tags_by_span]
    spans.add(
        trace=[value.get("traceId") for value in values],
        id=[value.get("id") for value in values],
        parent=[value.get("parentId") for value in values],
        name=[value.get("name") for value in values],
        error=[tags.get("error") for tags in tags_by_span],
        kind=kinds,
        start=starts,
        end=end_times(starts, durations),
        failed=np.where(has_failed, 1, -1),
        place=[spans.place(*_process(value)) for value in values],
        line=lines,
    )


FORMAT = Format(
    name=NAME,
    summary="Zipkin v2 spans, as returned by its API",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
