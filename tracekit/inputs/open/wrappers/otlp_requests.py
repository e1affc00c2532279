"""Finds the log records in a file of OpenTelemetry's export requests, as JSON or protobuf.

See `opentelemetry-proto <https://github.com/open-telemetry/opentelemetry-proto>`_,
logs/v1/logs.proto. The same file may have spans and metrics.
"""

import io
import re
from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import IO, Any, NamedTuple

lazy from google.protobuf.message import DecodeError
lazy from opentelemetry.proto.logs.v1.logs_pb2 import ResourceLogs
lazy from opentelemetry.proto.metrics.v1.metrics_pb2 import ResourceMetrics
lazy from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans

from tracekit.base.nesting import parse_json
from tracekit.inputs.open.files import open_binary, read_block
from tracekit.inputs.open.wrappers.otlp_values import (
    hexadecimal,
    json_attributes,
    objects_in,
    protobuf_attributes,
    protobuf_value,
    value_of,
)

SCOPES = ("scopeLogs", "scope_logs", "instrumentationLibraryLogs")
RESOURCE_TAG = b"\n"
MAX_MESSAGE = 1 << 28
"""A greater length in bytes is considered damaged."""


class Record(NamedTuple):
    """A log record. Its time is in ns since 1970, or 0 if it is not known."""

    time: int
    level: Any
    severity: Any
    body: Any
    event: Any
    attributes: dict[str, Any]
    trace: str
    span: str


class Batch(NamedTuple):
    """What one request has from one resource.

    damage: if it cannot be read, where it is in the file.
    """

    resource: dict[str, Any]
    records: list[Record]
    damage: str = ""


# JSON


def read_json(data: bytes, start_pattern: bytes) -> Iterator[Batch]:
    """Yields the batches in a text, given an expression for the start of a request."""
    # A string cannot contain the start of a request, because its quotes would be escaped.
    starts = [match.start() for match in re.finditer(start_pattern, data)]
    line = 1
    for start, stop in pairwise([0, *starts, len(data)]):
        text = data[start:stop]
        request, rest = _parse_request(text)
        for logs in objects_in(request.get("resourceLogs") or request.get("resource_logs")):
            yield _json_batch(logs)
        if b'{"' in rest or b'":' in rest:
            yield Batch({}, [], f"line {line}")
        line += text.count(b"\n")


def _parse_request(text: bytes) -> tuple[dict[str, Any], bytes]:
    """Returns the request with which a text starts, and what could not be parsed."""
    without_closing = text.rstrip(b",]` \t\r\n")  # It may be in an array or a code block.
    for end in (len(without_closing), text.find(b"\n") + 1):
        with suppress(ValueError, TypeError):
            return dict(parse_json(text[:end])), text[end:]
    return {}, text


def _json_batch(logs: dict[str, Any]) -> Batch:
    scopes = [scope for name in SCOPES for scope in objects_in(logs.get(name))]
    records = [
        _json_record(record)
        for scope in scopes
        for record in objects_in(scope.get("logRecords") or scope.get("log_records"))
    ]
    return Batch(json_attributes(logs.get("resource")), records)


def _json_record(record: dict[str, Any]) -> Record:
    get = record.get
    time = _as_time(get("timeUnixNano") or get("time_unix_nano"))
    return Record(
        time=time or _as_time(get("observedTimeUnixNano") or get("observed_time_unix_nano")),
        level=get("severityText") or get("severity_text"),
        severity=get("severityNumber") or get("severity_number"),
        body=value_of(get("body")),
        event=get("eventName") or get("event_name"),
        attributes=json_attributes(record),
        trace=hexadecimal(str(get("traceId") or get("trace_id") or "")).lower(),
        span=hexadecimal(str(get("spanId") or get("span_id") or "")).lower(),
    )


def _as_time(value: Any) -> int:
    try:
        time = int(value)
    except TypeError, ValueError:
        return 0
    return time if 0 < time < 1 << 63 else 0


# Protobuf


def read_protobuf(path: Path) -> Iterator[Batch]:
    """Yields the batches in a file. Those of spans and metrics have no records."""
    number = 1
    with open_binary(path) as stream:
        try:
            for data in _split_resources(stream, path):
                yield _protobuf_batch(data) or Batch({}, [], f"batch {number}")
                number += 1
        except EOFError:
            yield Batch({}, [], f"from batch {number} on")


class ProtobufStream:
    """Reads a file of protobuf messages piece by piece.

    Its methods raise EOFError if the file is cut off, or so damaged that nothing more can be found.
    """

    def __init__(self, stream: IO[bytes], path: Path) -> None:
        self.stream = stream
        self.path = path
        self.offset = 0

    def take(self, size: int) -> bytes:
        """Returns the next bytes."""
        if size > MAX_MESSAGE or len(data := read_block(self.stream, size, self.path)) < size:
            raise EOFError
        self.offset += size
        return data

    def varint(self) -> int:
        """Returns the next number."""
        number = 0
        for shift in range(0, 64, 7):
            (byte,) = self.take(1)
            number |= (byte & 0x7F) << shift
            if byte < 0x80:
                return number
        raise EOFError


def _split_resources(stream: IO[bytes], path: Path, may_frame: bool = True) -> Iterator[bytes]:
    """Yields each resource with its records. Raises EOFError if the next one cannot be found."""
    reader = ProtobufStream(stream, path)
    while first := read_block(stream, 1, path):
        if first == RESOURCE_TAG:
            yield reader.take(reader.varint())
        elif may_frame:  # The collector writes the length of each request in four bytes.
            request = reader.take(int.from_bytes(first + reader.take(3)))
            yield from _split_resources(io.BytesIO(request), path, may_frame=False)
        else:
            raise EOFError


def _protobuf_batch(data: bytes) -> Batch | None:
    """Returns a resource's log records, or None if it is damaged."""
    try:
        logs = ResourceLogs.FromString(data)
    except DecodeError:
        return Batch({}, []) if _is_other_signal(data) else None
    messages = [record for scope in logs.scope_logs for record in scope.log_records]

    # Nothing says which signal a message is, but only a log record has numbers in these fields.
    has_times = any(one.time_unix_nano or one.observed_time_unix_nano for one in messages)
    if not has_times and _is_other_signal(data):
        return Batch({}, [])
    records = [
        Record(
            time=_as_time(record.time_unix_nano or record.observed_time_unix_nano),
            level=record.severity_text,
            severity=record.severity_number,
            body=protobuf_value(record.body),
            event=record.event_name,
            attributes=protobuf_attributes(record),
            trace=record.trace_id.hex(),
            span=record.span_id.hex(),
        )
        for record in messages
    ]
    return Batch(protobuf_attributes(logs.resource), records)


def _is_other_signal(data: bytes) -> bool:
    with suppress(DecodeError):
        scopes = ResourceSpans.FromString(data).scope_spans
        if any(span.span_id for scope in scopes for span in scope.spans):
            return True
    with suppress(DecodeError):
        groups = ResourceMetrics.FromString(data).scope_metrics
        return any(metric.name for group in groups for metric in group.metrics)
    return False
