"""Spans: the intervals in which a process worked on a request, as OpenTelemetry, Jaeger and Zipkin record them.

See Sigelman et al. 2010, "Dapper, a Large-Scale Distributed Systems Tracing Infrastructure".
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from tracekit.base.words import duration
from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary

SPAN_ID = "span_id"
"""The column in which a mapping with ``[spans]`` keeps the span of each call, as ``TRACE:SPAN``."""
BEGINS = {"client": "calls", "server": "handles", "producer": "sends", "consumer": "takes"}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``calls GET /cart``, ``GET /cart failed after 12 ms``."""
    what, peer = fields.get("span.name", "a span"), fields.get("peer")
    if name == "span.start":
        verb = BEGINS.get(str(fields.get("span.kind")), "begins")
        way = {"send": "to", "receive": "from"}.get(str(fields.get("kind")))
        return f"{verb} {what}" + (f", {way} {peer}" if way and peer is not None else "")
    if name == "span.end":
        took = fields.get("span.duration_ns")
        verb = "failed" if fields.get("span.status") == "error" else "ended"
        return f"{what} {verb}" + ("" if took is None else f" after {duration(took)}")
    if name == "span.receive":
        return f"{what} takes a message" + ("" if peer is None else f" from {peer}")
    return f"{what} sends a message" if name == "span.send" else name


VOCABULARY = Vocabulary(
    domain="span",
    summary="Spans of requests, as OpenTelemetry, Jaeger and Zipkin record them",
    fields=(
        Field("span.trace", Type.TEXT, "The request that the span belongs to: its trace id."),
        Field("span.id", Type.TEXT, "The span's id, unique in its request but for the two halves of a call."),
        Field("span.parent", Type.TEXT, "Beginning: the id of the span that caused it, be it recorded or not."),
        Field("span.links", Type.TEXT, "Beginning: the spans that it links to, each TRACE-SPAN, separated by spaces."),
        Field("span.name", Type.TEXT, "The operation: GET /cart."),
        Field("span.kind", Type.TEXT, "client, server, producer, consumer or internal."),
        Field("span.service", Type.TEXT, "The service; where spans of it overlap, it has several processes."),
        Field("span.instance", Type.TEXT, "Which instance of the service; each has a clock of its own."),
        Field("span.status", Type.TEXT, "End: error, or ok. Absent: nobody said."),
        Field("span.error", Type.TEXT, "End: what went wrong."),
        Field("span.duration_ns", Type.INT, "End: how long it took.", unit="ns"),
    ),
    events={
        "span.start": "A span begins: a call is sent, or received by its server.",
        "span.end": "A span ends: an answer is sent, or received by its caller.",
        "span.send": "A span that was itself caused by a message causes one in another process.",
        "span.receive": "A span takes one more message: a consumer's batch.",
    },
    describe=describe,
)  # fmt: skip
