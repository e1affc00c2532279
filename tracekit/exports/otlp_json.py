"""Writes OTLP/JSON, one export request per line.

In a run without spans, each event becomes a zero-length span.
"""

import hashlib
from pathlib import Path
from typing import BinaryIO

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
lazy import msgspec

from tracekit.base.arrays import concat
from tracekit.base.immutable import immutable_value
from tracekit.base.words import count
from tracekit.exports.export import Export
from tracekit.exports.text import (
    as_json,
    comma_separated,
    concatenate,
    join_lists,
    json_texts,
    write_json_lines,
)
from tracekit.exports.window import DECLARATIONS, MEANING, Window
from tracekit.inputs.read.formats.tracing.span_table import SpanTable, cells
from tracekit.order.spans import SpanKind
from tracekit.trace.columns import Column, numbers_of
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole
from tracekit.trace.trace import Trace

REQUEST = 2048
"""Spans per line. Collectors refuse large requests."""
VALUES = {
    pa.string(): "stringValue",
    pa.int64(): "intValue",
    pa.float64(): "doubleValue",
    pa.bool_(): "boolValue",
}
YEAR_2000 = 946_684_800 * 10**9


@immutable_value
class _Spans:
    """Columns with one row per span, under OTLP's names.

    The members in `nested` are already JSON.
    """

    resource: dict[str, pa.Array]
    members: dict[str, pa.Array]
    nested: dict[str, pa.Array]
    attributes: dict[str, pa.Array]
    left_out: list[str]


def write(trace: Trace, path: Path) -> tuple[str, ...]:
    """Writes lines that can each be posted to a collector's ``/v1/traces``. O(n log n)."""
    table = SpanTable(trace)
    if len(table) and "span.id" in trace and "time_ns" in trace:
        spans = _of_spans(table)
    else:
        spans = _of_events(Window(trace))

    def lines(file: BinaryIO) -> None:
        for start in range(0, len(spans.members["spanId"]), REQUEST):
            write_json_lines(file, pa.array([_request(spans, slice(start, start + REQUEST))]))

    write_whole(path, lines, kinds.OTLP_JSON)
    return (*spans.left_out, DECLARATIONS)


def _request(spans: _Spans, some: slice) -> str:
    size = len(spans.members["spanId"][some])
    members = {name: as_json(values[some]) for name, values in spans.members.items()}
    members |= {name: texts[some] for name, texts in spans.nested.items()}
    members["attributes"] = _attributes(spans.attributes, some, size)
    objects = concatenate(
        "{", comma_separated([concatenate(f'"{k}":', v) for k, v in members.items()], size), "}"
    )
    table = pa.table({"resource": _attributes(spans.resource, some, size), "span": objects})
    groups = table.group_by("resource", use_threads=False).aggregate([("span", "list")])
    resources = concatenate(
        '{"resource":{"attributes":',
        groups["resource"],
        '},"scopeSpans":[{"spans":[',
        pc.binary_join(groups["span_list"], ","),
        "]}]}",
    )
    return '{"resourceSpans":[' + ",".join(resources.to_pylist()) + "]}"


def _attributes(columns: dict[str, pa.Array], some: slice, size: int) -> pa.Array:
    pairs = []
    for name, values in columns.items():
        if values.type == pa.int64():
            text = concatenate('"', values[some], '"')
        else:
            text = as_json(values[some])
        head = f'{{"key":{msgspec.json.encode(name).decode()},"value":{{"{VALUES.get(values.type, "intValue")}":'
        pairs.append(concatenate(head, text, "}}"))
    return concatenate("[", comma_separated(pairs, size), "]")


def _of_spans(table: SpanTable) -> _Spans:
    trace = table.trace
    left_out = ["span events, scopes, and attributes of resources other than service and instance"]
    is_of_span = trace.named("span.start", "span.end", "span.send", "span.receive")
    others = int((~is_of_span).sum())
    if others:
        left_out.append(f"{count(others, 'event')} outside of spans, and the messages between them")

    start, end = _since_1970(*table.times(), left_out)
    members = {
        "traceId": _ids(table.text("span.trace").fill_null("1"), 32),
        "spanId": _ids(table.text("span.id"), 16),
        "parentSpanId": _ids(table.text("span.parent"), 16),
        "name": table.text("span.name"),
        "kind": pa.array(table.kinds()),
        "startTimeUnixNano": start,
        "endTimeUnixNano": end,
    }

    links = table.links()
    owners = pa.array([owner for owner, _, _ in links], pa.int64())
    requests = pa.array([request for _, request, _ in links], pa.string())
    span_ids = pa.array([span_id for _, _, span_id in links], pa.string())
    error = concatenate(',"message":', as_json(table.text("span.error"))).fill_null("")
    nested = {
        "status": concatenate('{"code":', table.failed() + 1, error, "}"),
        "links": _links(len(table), owners, requests, span_ids),
    }

    process = pa.array(trace.processes).take(trace.process[table.starts])
    instance = table.text("span.instance")
    resource = {
        "service.name": pc.coalesce(table.text("span.service"), process),
        "service.instance.id": pc.if_else(pc.equal(instance, ""), None, instance),
    }
    return _Spans(resource, members, nested, table.attributes(), left_out)


def _of_events(window: Window) -> _Spans:
    """Presents the run as one request.

    A receive is a consumer span that links to its message's producer.
    """
    trace = window.trace
    rows = window.rows
    time = pa.array(window.times()[rows])
    place = np.argsort(rows)
    left_out = [MEANING, *window.left_out]
    start, end = _since_1970(time, time, left_out)
    request = hashlib.sha256(trace.process.tobytes() + numbers_of(time).tobytes()).hexdigest()[:32]
    kind = np.full(len(trace), int(SpanKind.INTERNAL))
    kind[window.sends] = SpanKind.PRODUCER
    kind[window.receives] = SpanKind.CONSUMER
    members = {
        "traceId": pa.repeat(request, len(rows)),
        "spanId": _ids(concatenate(rows + 1), 16),
        "name": window.labels(rows),
        "kind": pa.array(kind[rows]),
        "startTimeUnixNano": start,
        "endTimeUnixNano": end,
    }
    senders = concatenate(window.sends + 1)
    links = _links(
        len(rows), pa.array(place[window.receives]), pa.repeat(request, len(senders)), senders
    )
    attributes = {"tracekit.event": window.events(rows)} | {
        name: cells(trace, name, rows)
        if isinstance(column, Column)
        else json_texts(column.take(rows))(0, len(rows))
        for name, column in trace.columns.items()
    }
    resource = {"service.name": pa.array(trace.processes, pa.string()).take(trace.process[rows])}
    return _Spans(resource, members, {"links": links}, attributes, left_out)


def _since_1970(start: pa.Array, end: pa.Array, left_out: list[str]) -> tuple[pa.Array, pa.Array]:
    """Formats times as strings, shifting those without a date.

    OTLP reads 0 as missing, and has no negative times.
    """
    first = pc.min(start).as_py()
    if first is not None and first < YEAR_2000:
        left_out.append(
            "the date, which is not recorded (the run is shown as starting on 1 January 2000)"
        )
        start, end = (pc.add(pc.subtract(times, first), YEAR_2000) for times in (start, end))
    return concatenate(start.view(pa.uint64())), concatenate(end.view(pa.uint64()))


def _ids(texts: pa.Array, digits: int) -> pa.Array:
    """Gives ids the length that OTLP requires.

    Hexadecimal ones are padded, and others are hashed.
    """
    other = pc.invert(pc.match_substring_regex(texts, f"^[0-9a-f]{{1,{digits}}}$")).fill_null(False)
    hashed = [
        hashlib.sha256(text.encode()).hexdigest()[:digits]
        for text in texts.filter(other).to_pylist()
    ]
    return pc.ascii_lpad(
        pc.replace_with_mask(texts, other, pa.array(hashed, pa.string())), digits, "0"
    )


def _links(spans: int, owners: pa.Array, requests: pa.Array, ids: pa.Array) -> pa.Array:
    """Returns each span's links as a JSON list, or null if it has none."""
    links = concatenate('{"traceId":"', _ids(requests, 32), '","spanId":"', _ids(ids, 16), '"}')
    sizes = np.bincount(numbers_of(owners), minlength=spans)
    in_order = links.take(pc.sort_indices(owners))
    return concatenate("[", join_lists(in_order, concat(0, np.cumsum(sizes)), sizes > 0), "]")


EXPORT = Export(
    name="otlp-json",
    summary="OpenTelemetry spans as JSON, with one export request per line",
    endings=(".otlp.json",),
    kind=kinds.OTLP_JSON,
    write=write,
    next_step="open {} in Jaeger, or post each of its lines to a collector's /v1/traces",
)
