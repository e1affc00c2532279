"""The meaning of OpenTelemetry's spans, in either encoding.

See `opentelemetry-proto <https://github.com/open-telemetry/opentelemetry-proto>`_,
trace/v1/trace.proto.
"""

from collections.abc import Callable
from typing import Any

import numpy as np
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, isin, order_by
from tracekit.inputs.read.formats.tracing.messages import Field, Messages, spread
from tracekit.inputs.read.formats.tracing.sampling import TRACE_STATE
from tracekit.inputs.read.formats.tracing.spans import NO_TIME, Spans
from tracekit.order.spans import SpanKind
from tracekit.trace.columns import numbers_of

TRACE = Field("traceId", 1)
ID = Field("spanId", 2)
PARENT = Field("parentSpanId", 4)
NAME = Field("name", 5)
STATE = Field("traceState", 3)
KIND = Field("kind", 6, {f"SPAN_KIND_{kind.name}": int(kind) for kind in SpanKind})
START = Field("startTimeUnixNano", 7)
END = Field("endTimeUnixNano", 8)
ATTRIBUTES = Field("attributes", 9)
LINKS = Field("links", 13)
STATUS = Field("status", 15)
MESSAGE = Field("message", 2)
CODE = Field("code", 3, {"STATUS_CODE_OK": 1, "STATUS_CODE_ERROR": 2})
KEY = Field("key", 1)
VALUE = Field("value", 2)
STRING = Field("stringValue", 1)
INTEGER = Field("intValue", 3)
BATCH = 1 << 21
"""Bytes of spans decoded at once."""


def add_spans(
    spans: Spans, batch: Messages, place: Int64, line: Int64, decode: Callable[[bytes], Any]
) -> None:
    """Adds Span messages.

    `decode` converts an AnyValue to Python, and is used for the rarer types of attribute.
    """
    _add_attributes(spans, batch, decode)
    states = batch.texts(STATE)
    stated = np.flatnonzero(numbers_of(pc.not_equal(states.fill_null(""), "")))
    if len(stated):
        spans.attributes.add_array(TRACE_STATE, spans.count + stated, states.take(stated))

    link_owners, links = batch.children(LINKS)
    linked = zip(
        (spans.count + link_owners).tolist(),
        links.ids(TRACE).to_pylist(),
        links.ids(ID).to_pylist(),
        strict=True,
    )
    spans.links += [(owner, trace, span) for owner, trace, span in linked if trace and span]

    # The status code is 0 if unset, 1 for success and 2 for an error.
    status_owners, status = batch.children(STATUS)
    error = spread(status.texts(MESSAGE), status_owners, len(batch))
    code = numbers_of(spread(status.integers(CODE), status_owners, len(batch)).fill_null(0))

    kind, start, end = (
        numbers_of(batch.integers(field).fill_null(0)) for field in (KIND, START, END)
    )
    spans.add_columns(
        {
            "trace": batch.ids(TRACE),
            "id": batch.ids(ID),
            "parent": batch.ids(PARENT),
            "name": batch.texts(NAME),
            "error": pc.if_else(pc.equal(error, ""), None, error),
        },
        {
            "kind": np.where(isin(kind, list(SpanKind)), kind, int(SpanKind.INTERNAL)),
            "start": np.where(start > 0, start, NO_TIME),
            "end": np.where(end > 0, end, NO_TIME),
            "failed": np.where(isin(code, (1, 2)), code - 1, -1),
            "place": place,
            "line": line,
        },
    )


def _add_attributes(spans: Spans, batch: Messages, decode: Callable[[bytes], Any]) -> None:
    owners, pairs = batch.children(ATTRIBUTES)
    which, values = pairs.children(VALUE)
    owners = spans.count + owners[which]
    names = pairs.texts(KEY).take(which).dictionary_encode()
    codes = numbers_of(names.indices.fill_null(-1))
    usual = (values.texts(STRING), values.integers(INTEGER))
    order = order_by(codes)
    _, *groups = np.split(order, np.searchsorted(codes[order], np.arange(len(names.dictionary))))
    for name, rows in zip(names.dictionary.to_pylist(), groups, strict=True):
        column = next((some for typed in usual if not (some := typed.take(rows)).null_count), None)
        if column is None:
            places = zip(values.starts[rows].tolist(), values.stops[rows].tolist(), strict=True)
            spans.attributes.add(
                name, owners[rows].tolist(), [decode(values.data[a:b]) for a, b in places]
            )
        else:
            spans.attributes.add_array(name, owners[rows], column)
