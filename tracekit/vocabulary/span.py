"""Spans: the intervals in which a process worked on a request.

OpenTelemetry, Jaeger and Zipkin record them.

See Sigelman et al. 2010, "Dapper, a Large-Scale Distributed Systems Tracing Infrastructure".
"""

from collections.abc import Mapping
from typing import Any

from tracekit.base.words import duration
from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.state import Collection, State

SPAN_ID = "span_id"
"""The column in which a mapping with ``[spans]`` keeps the span of each call, as ``TRACE:SPAN``."""
BEGINS = {"client": "calls", "server": "handles", "producer": "sends", "consumer": "takes"}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``calls GET /cart``, ``GET /cart failed after 12 ms``."""
    what = fields.get("span.name", "a span")
    peer = fields.get("peer")
    if name == "span.start":
        verb = BEGINS.get(str(fields.get("span.kind")), "begins")
        way = {"send": "to", "receive": "from"}.get(str(fields.get("kind")))
        return f"{verb} {what}" + (f", {way} {peer}" if way and peer is not None else "")
    if name == "span.end":
        took = fields.get("span.duration_ns")
        verb = "failed" if fields.get("span.status") == "error" else "ended"
        return f"{what} {verb}" + ("" if took is None else f" after {duration(took)}")
    if name == "span.receive":
        return f"{what} receives a message" + ("" if peer is None else f" from {peer}")
    return f"{what} sends a message" if name == "span.send" else name


_IN_PROGRESS = Collection(
    "in progress", ("span.start",), ("span.end",), ("span.trace", "span.id"), ("{span.name}",)
)
STATE = State("Spans", collections=(_IN_PROGRESS,))

VOCABULARY = Vocabulary(
    domain="span",
    summary="Spans of requests, as OpenTelemetry, Jaeger and Zipkin record them",
    fields=(
        Field("span.trace", Type.TEXT, "The request that the span belongs to: its trace id."),
        Field(
            "span.id",
            Type.TEXT,
            "The span's id. It is unique in its request, except that the two halves of a call may "
            "share one.",
        ),
        Field(
            "span.parent",
            Type.TEXT,
            "At the start, the id of the parent span, whether or not that span is recorded.",
        ),
        Field(
            "span.links",
            Type.TEXT,
            "At the start, the linked spans, each as TRACE-SPAN, separated by spaces.",
        ),
        Field("span.name", Type.TEXT, "The operation, such as GET /cart."),
        Field("span.kind", Type.TEXT, "client, server, producer, consumer or internal."),
        Field(
            "span.service",
            Type.TEXT,
            "The service. If its spans overlap, it has several processes.",
        ),
        Field("span.instance", Type.TEXT, "The instance of the service. Each has its own clock."),
        Field("span.status", Type.TEXT, "At the end, error or ok. If absent, no status was set."),
        Field("span.error", Type.TEXT, "At the end, what went wrong."),
        Field("span.duration_ns", Type.INT, "At the end, how long the span took.", unit="ns"),
    ),
    events={
        "span.start": "A span begins: a call is sent, or received by its server.",
        "span.end": "A span ends: a response is sent, or received by its caller.",
        "span.send": "A span that was itself caused by a message causes one in another process.",
        "span.receive": "A span receives another message, as in a consumer's batch.",
    },
    describe=describe,
    expected=(),  # Spans differ in their attributes, and the checks of requests only measure.
    state=STATE,
)
