"""OpenTelemetry's spans as OTLP/JSON.

A file has one request per line, as the collector's file exporter writes, or one document.

See `opentelemetry-proto <https://github.com/open-telemetry/opentelemetry-proto>`_,
docs/specification.md, "JSON Protobuf Encoding": ids are hexadecimal, enumerations are numbers, and
long integers are strings. Writers that use protobuf's own JSON mapping have base64 and names
instead. Tempo writes ``batches`` for ``resourceSpans``.
"""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.base.nesting import too_deep
from tracekit.inputs.open.wrappers.otlp_values import (
    json_attributes,
    objects_in,
    occurs_in,
    service_of,
    value_of,
)
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.format import Format
from tracekit.inputs.read.formats.tracing.json_records import OTHER_SIGNALS, loads, read_records
from tracekit.inputs.read.formats.tracing.messages import JsonMessages
from tracekit.inputs.read.formats.tracing.otlp import BATCH, add_spans
from tracekit.inputs.read.formats.tracing.spans import Spans, no_spans
from tracekit.trace.trace import Trace

NAME = "otlp-json"
EXAMPLE = (
    '{"resourceSpans":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"cart"}}]},'
    '"scopeSpans":[{"spans":[{"traceId":"5b8efff798038103d269b633813fc60c","spanId":"eee19b7ec3c1b174","name":"GET",'
    '"kind":2,"startTimeUnixNano":"1544712660000000000","endTimeUnixNano":"1544712661000000000"}]}]}]}'
)
RESOURCES = ("resourceSpans", "batches", "resource_spans")
SCOPES = ("scopeSpans", "instrumentationLibrarySpans", "scope_spans")
_SPANS = re.compile(rb'"resource(?:S|_s)pans"\s*:')


def can_read(path: Path, head: bytes) -> bool:
    """Whether the file starts with OTLP's name for spans.

    It may also start with OTLP's logs or metrics, and have spans later.
    """
    start = head.lstrip()[:4096]
    if not start.startswith(b"{"):
        return False
    if any(f'"{name}"'.encode() in start for name in RESOURCES):
        return True
    starts_with_other = any(f'"{name}"'.encode() in start[:64] for name in OTHER_SIGNALS)
    return starts_with_other and occurs_in(path, _SPANS)


def read(path: Path) -> list[Trace]:
    """Reads all requests in the file as one execution. O(bytes).

    Raises
    ------
    TracekitError: TK101 or TK202 if the file cannot be read, TK201 if it has no span.
    """
    spans = Spans(Rejects(path.name))
    place_of_run: dict[int, int] = {}
    runs = 0

    def document(value: Any, line: int) -> None:
        if isinstance(value, dict) and (value.get("resourceLogs") or value.get("resource_logs")):
            spans.has_log_records = True
        for resource in _resources(value):
            place = spans.place(*service_of(json_attributes(resource.get("resource"))))
            for name in SCOPES:
                for scope in objects_in(resource.get(name)):
                    place_of_run.update(dict.fromkeys(_numbers(scope.get("spans")), place))

    with collector_paused():
        for records in read_records(
            path, "spans", document, spans.rejects, parse=JsonMessages.parse, batch=BATCH
        ):
            add_spans(spans, records.values, records.run, records.line, _decode)
            runs = max(runs, int(records.run.max(initial=-1)) + 1)

    if not spans.count:
        raise no_spans(path, NAME, EXAMPLE)
    spans.resolve_places(np.array([place_of_run.get(k, -1) for k in range(runs)], np.int64))
    return [spans.trace(path, "OpenTelemetry", NAME)]


def _numbers(value: Any) -> list[int]:
    return [entry for entry in value if type(entry) is int] if isinstance(value, list) else []


def _resources(document: Any) -> Iterable[dict[str, Any]]:
    if isinstance(document, dict):
        # from Tempo's API v2, Jaeger's API v3
        document = document.get("trace") or document.get("result", document)
    if isinstance(document, dict):
        for name in RESOURCES:
            yield from objects_in(document.get(name))


def _decode(text: bytes) -> Any:
    """A value that is nested too deeply stays a string.

    Cutting it would make different values equal.
    """
    written = text.decode("utf-8", "replace")
    return written if too_deep(written) else value_of(loads(text))


FORMAT = Format(
    name=NAME,
    summary="OpenTelemetry spans as JSON, from the collector's file exporter, Tempo or Jaeger",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
