"""OpenTelemetry's spans as protobuf export requests.

The requests are either concatenated as they were sent over HTTP, or each prefixed with a four-byte
length, as the collector's file exporter writes them.

See `opentelemetry-proto <https://github.com/open-telemetry/opentelemetry-proto>`_,
trace/v1/trace.proto. Its classes parse only whole messages, so this module walks the outer messages
itself, and parses a file of any size in pieces.
"""

import re
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import IO

import numpy as np
lazy from google.protobuf.message import DecodeError
lazy from opentelemetry.proto.common.v1.common_pb2 import AnyValue
lazy from opentelemetry.proto.logs.v1.logs_pb2 import ScopeLogs
lazy from opentelemetry.proto.metrics.v1.metrics_pb2 import ScopeMetrics
lazy from opentelemetry.proto.resource.v1.resource_pb2 import Resource
lazy from opentelemetry.proto.trace.v1.trace_pb2 import ScopeSpans

from tracekit.inputs.open.files import open_binary, read_block
from tracekit.inputs.open.wrappers.otlp_requests import ProtobufStream
from tracekit.inputs.open.wrappers.otlp_values import (
    occurs_in,
    protobuf_attributes,
    protobuf_value,
    service_of,
)
from tracekit.inputs.open.wrappers.prefixes import OTLP_PROTOBUF
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.format import Format
from tracekit.inputs.read.formats.tracing.messages import Field, ProtobufMessages
from tracekit.inputs.read.formats.tracing.otlp import BATCH, add_spans
from tracekit.inputs.read.formats.tracing.spans import Spans, no_spans
from tracekit.trace.trace import Trace

NAME = "otlp-protobuf"
EXAMPLE = "the body of a POST to /v1/traces"
# Field numbers: one of a request, two of ResourceSpans, and one of ScopeSpans.
RESOURCE_SPANS = 1
RESOURCE = 1
SCOPE_SPANS = 2
SPANS = 2
PIECE = 1 << 20
"""Bytes of spans parsed at once."""
DAMAGED = "the protobuf message at this byte is damaged"
LOSS = "tracekit.spans_lost"
"""The attribute of an empty resource, with which tracekit's receiver notes that it has refused
spans."""
_ATTRIBUTE = re.compile(rb"\n[\x01-\x40][a-z][a-z._]+\x12[\x02-\xff][\x01\n]")
_SPAN_ID = rb"\x12\x08(?!\n\x06[ -~]{6})"  # An attribute's value of six characters starts alike.
_IDS = re.compile(rb"\n\x10.{16}%b|%b.{8}\n\x10" % (_SPAN_ID, _SPAN_ID), re.DOTALL)


def can_read(path: Path, head: bytes) -> bool:
    """Whether the file begins like an export request, and a trace id and a span id follow."""
    if not re.match(OTLP_PROTOBUF, head):
        return False
    return bool(_IDS.search(head)) or (
        _ATTRIBUTE.search(head) is not None and occurs_in(path, _IDS)
    )


def read(path: Path) -> list[Trace]:
    """Reads all requests in the file as one execution. O(bytes).

    It skips damaged parts, and notes their offsets.

    Raises
    ------
    TracekitError: TK101 or TK202 if the file cannot be read, TK201 if it has no span.
    """
    spans = Spans(Rejects(path.name))
    with closing(open_binary(path)) as stream, collector_paused():
        _Reader(stream, path, spans).read()
    if not spans.count:
        raise no_spans(path, NAME, EXAMPLE)
    return [spans.trace(path, "OpenTelemetry", NAME)]


class _Reader(ProtobufStream):
    """Walks through requests, resources and scopes, and collects their spans."""

    def __init__(self, stream: IO[bytes], path: Path, spans: Spans) -> None:
        super().__init__(stream, path)
        self.spans = spans
        self.places: list[int] = []  # one per resource, which may be written after its spans
        self.waiting = bytearray()  # concatenated scopes parse as one scope with all their spans
        self.owners: list[int] = []

    def read(self) -> None:
        try:
            while first := read_block(self.stream, 1, self.path):
                self.offset += 1
                if first[0] == RESOURCE_SPANS << 3 | 2:
                    self._resource(self.varint())
                    continue
                for number, size in self._fields(int.from_bytes(first + self.take(3))):
                    if number == RESOURCE_SPANS:
                        self._resource(size)
                    else:
                        self._skip(
                            self.offset, "a part of the request at this byte has an unknown type"
                        )
        except EOFError:
            self._skip(self.offset, "the file is cut off or damaged from this byte on")
        self._flush()
        self.spans.resolve_places(np.array(self.places, np.int64))

    def _resource(self, length: int) -> None:
        self.places.append(-1)
        for number, size in self._fields(length):
            if number == RESOURCE:
                self._name_resource(self.take(size))
            elif number == SCOPE_SPANS and size <= PIECE:
                self._scope(self.take(size))
            elif number == SCOPE_SPANS:
                for inner, part in self._fields(size):
                    if inner == SPANS:
                        self._scope(_as_field(SPANS, self.take(part)))

    def _name_resource(self, data: bytes) -> None:
        start = self.offset - len(data)
        try:
            named = protobuf_attributes(Resource.FromString(data))
        except DecodeError:
            self._skip(start, DAMAGED)
            return
        if LOSS in named:
            self._skip(start, "the receiver refused a request, so spans are missing")
        self.places[-1] = self.spans.place(*service_of(named))

    def _scope(self, data: bytes) -> None:
        """Gathers a scope's spans.

        Logs and metrics come in the same outer messages, and are ignored.
        """
        try:
            scope = ScopeSpans.FromString(data)
        except DecodeError:
            scope = None
        timed = scope is not None and any(span.start_time_unix_nano for span in scope.spans)
        logs, metrics = (0, 0) if timed else _count_other_signals(data)
        if others := logs + metrics:
            self.spans.has_log_records |= logs > 0
            self.spans.rejects.total += others
            self.spans.rejects.ignored += others
        elif scope is None:
            self._skip(self.offset - len(data), DAMAGED)
        else:
            self._gather(scope)

    def _fields(self, length: int) -> Iterator[tuple[int, int]]:
        """Yields the number and size of each field of a message.

        It skips whatever the caller does not read.
        """
        end = self.offset + length
        while self.offset < end:
            tag = self.varint()
            size = self.varint()
            after = self.offset + size
            if tag & 7 != 2 or after > end:  # all fields of the outer messages are length-delimited
                raise EOFError
            yield tag >> 3, size
            self.take(after - self.offset)

    def _skip(self, offset: int, reason: str) -> None:
        self.spans.rejects.total += 1
        self.spans.rejects.add(offset, reason)

    def _gather(self, scope: ScopeSpans) -> None:
        # after this, serializing writes only fields of the right types
        scope.DiscardUnknownFields()
        self.spans.rejects.total += len(scope.spans)
        self.waiting += scope.SerializeToString()
        self.owners += [len(self.places) - 1] * len(scope.spans)
        if len(self.waiting) >= BATCH:
            self._flush()

    def _flush(self) -> None:
        scope = ProtobufMessages(bytes(self.waiting), np.array([0]), np.array([len(self.waiting)]))
        _, batch = scope.children(Field("spans", SPANS))
        place = np.array(self.owners, np.int64)
        line = np.full(len(batch), -1)
        add_spans(
            self.spans, batch, place, line, lambda data: protobuf_value(AnyValue.FromString(data))
        )
        self.waiting = bytearray()
        self.owners = []


def _as_field(number: int, data: bytes) -> bytes:
    """Encodes a message as a field of another. The length is padded to five bytes."""
    tag = (number << 3) | 2  # wire type 2 is followed by a length

    # A varint has seven bits per byte, lowest first. The top bit says that another byte follows.
    low_bytes = [((len(data) >> shift) & 0x7F) | 0x80 for shift in range(0, 28, 7)]
    last_byte = len(data) >> 28
    return bytes([tag, *low_bytes, last_byte]) + data


def _count_other_signals(data: bytes) -> tuple[int, int]:
    """Returns the numbers of log records and of metrics in a scope."""
    with suppress(DecodeError):
        logs = ScopeLogs.FromString(data).log_records
        if all(
            log.time_unix_nano or log.observed_time_unix_nano or log.body.WhichOneof("value")
            for log in logs
        ):
            return len(logs), 0
    with suppress(DecodeError):
        metrics = ScopeMetrics.FromString(data).metrics
        if all(metric.name.isprintable() and metric.WhichOneof("data") for metric in metrics):
            return 0, len(metrics)
    return 0, 0


FORMAT = Format(
    name=NAME,
    summary=(
        "OpenTelemetry spans as protobuf, from tracekit record otlp or the collector's file "
        "exporter"
    ),
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
