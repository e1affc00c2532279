"""Small exports of spans, as each tool writes them."""

import json
from pathlib import Path
from typing import Any

from tracekit.inputs.read.formats.tracing import jaeger_json, otlp_json, zipkin
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

KINDS = ("internal", "server", "client", "producer", "consumer")


def span(
    id: int, kind: str, start: int, end: int, parent: int = 0, service: str = "a", **more: Any
) -> dict[str, Any]:
    """A span; times in milliseconds. more: `failed`, `links` (ids), and attributes."""
    return {
        "id": id,
        "kind": kind,
        "start": start,
        "end": end,
        "parent": parent,
        "service": service,
        **more,
    }


def _attributes(of: dict[str, Any]) -> dict[str, Any]:
    own = {"id", "kind", "start", "end", "parent", "service", "failed", "links", "name", "trace"}
    return {name: value for name, value in of.items() if name not in own}


def otlp(spans: list[dict[str, Any]]) -> dict[str, Any]:
    """An export request with a resource for each service."""
    resources = []
    for service in dict.fromkeys(s["service"] for s in spans):
        own = [_otlp(s) for s in spans if s["service"] == service]
        named = [{"key": "service.name", "value": {"stringValue": service}}]
        resources.append(
            {"resource": {"attributes": named}, "scopeSpans": [{"scope": {}, "spans": own}]}
        )
    return {"resourceSpans": resources}


def _otlp(s: dict[str, Any]) -> dict[str, Any]:
    types = {int: "intValue", str: "stringValue", bool: "boolValue"}
    return {
        "traceId": f"{s.get('trace', 1):032x}", "spanId": f"{s['id']:016x}",
        "parentSpanId": f"{s['parent']:016x}" if s["parent"] else "", "name": s.get("name", f"s{s['id']}"),
        "kind": KINDS.index(s["kind"]) + 1, "startTimeUnixNano": f"{10**18 + s['start'] * 10**6}",
        "endTimeUnixNano": f"{10**18 + s['end'] * 10**6}" if s["end"] else "0",
        "attributes": [{"key": k, "value": {types[type(v)]: v}} for k, v in _attributes(s).items()],
        "links": [{"traceId": f"{1:032x}", "spanId": f"{link:016x}"} for link in s.get("links", ())],
        "status": {"code": 2, "message": "boom"} if s.get("failed") else {},
    }  # fmt: skip


def jaeger(spans: list[dict[str, Any]]) -> dict[str, Any]:
    """What Jaeger's page downloads: processes behind the spans."""
    services = list(dict.fromkeys(s["service"] for s in spans))
    out = []
    for s in spans:
        parents = [("CHILD_OF", s["parent"])] if s["parent"] else []
        references = parents + [("FOLLOWS_FROM", link) for link in s.get("links", ())]
        tags = {
            "span.kind": s["kind"],
            **_attributes(s),
            **({"error": True} if s.get("failed") else {}),
        }
        out.append({
            "traceID": "1", "spanID": f"{s['id']:x}", "operationName": f"s{s['id']}",
            "references": [{"refType": t, "traceID": "1", "spanID": f"{p:x}"} for t, p in references],
            "startTime": 10**15 + s["start"] * 1000, "duration": (s["end"] - s["start"]) * 1000,
            "tags": [{"key": k, "value": v} for k, v in tags.items()], "processID": f"p{services.index(s['service'])}",
        })  # fmt: skip
    processes = {f"p{k}": {"serviceName": service} for k, service in enumerate(services)}
    return {"data": [{"traceID": "1", "spans": out, "processes": processes}]}


def zipkin_v2(spans: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """A list of spans; links are unknown there."""
    return [
        {
            "traceId": "1",
            "id": f"{s['id']:x}",
            "name": f"s{s['id']}",
            **({"kind": s["kind"].upper()} if s["kind"] != "internal" else {}),
            **({"parentId": f"{s['parent']:x}"} if s["parent"] else {}),
            "timestamp": 10**15 + s["start"] * 1000,
            "duration": (s["end"] - s["start"]) * 1000,
            "localEndpoint": {"serviceName": s["service"]},
            "tags": {k: str(v) for k, v in _attributes(s).items()}
            | ({"error": "boom"} if s.get("failed") else {}),
        }
        for s in spans
    ]


WRITERS = {
    "otlp": (otlp, otlp_json.FORMAT),
    "jaeger": (jaeger, jaeger_json.FORMAT),
    "zipkin": (zipkin_v2, zipkin.FORMAT),
}


def trace_of(folder: Path, spans: list[dict[str, Any]], writer: str = "otlp") -> Trace:
    """The spans, written and read again."""
    write, format = WRITERS[writer]
    path = folder / f"{writer}.json"
    path.write_text(json.dumps(write(spans), indent=1))
    assert format.can_read(path, path.read_bytes())
    (trace,) = format.read(path)
    return trace


def events(trace: Trace) -> list[str]:
    """``a sends s1``: in the order of the trace, with the process at the other end."""
    rows = []
    for row in range(len(trace)):
        fields = trace.fields(row)
        what = {"span.start": "(", "span.end": ")"}.get(fields["name"], fields["name"])
        kind = {Kind.SEND: " to ", Kind.RECEIVE: " from "}.get(Kind(trace.kind[row]), "")
        process = trace.processes[trace.process[row]]
        rows.append(f"{process} {what}{fields['span.name']}{kind}{fields.get('peer', '')}")
    return rows
