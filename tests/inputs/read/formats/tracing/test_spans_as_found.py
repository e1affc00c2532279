"""Spans as the real tools write them: in parts, without wrappers, among other signals, and
sampled.
"""

import json
from pathlib import Path
from typing import Any

import pytest
from opentelemetry.proto.logs.v1.logs_pb2 import LogsData
from opentelemetry.proto.metrics.v1.metrics_pb2 import MetricsData

from tests.inputs.read.formats.tracing.otlp_request import REQUEST, SPANS
from tests.inputs.read.formats.tracing.spans import events, jaeger, otlp, span, trace_of, zipkin_v2
from tracekit import analyze
from tracekit.inputs.read.formats.tracing import otlp_json, otlp_protobuf
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.trace import Trace

CALL = [span(1, "client", 0, 9), span(2, "server", 2, 5, 1, "b")]
SHOP = Path(__file__).parents[5] / "docs/examples/shop.toml"


def read(folder: Path, *documents: Any) -> Trace:
    (folder / "spans").write_text("".join(json.dumps(document) + "\n" for document in documents))
    trace = read_trace(folder / "spans")
    assert not trace.set_aside.count and not any(account.shapes for account in trace.accounts)
    return trace


@pytest.mark.parametrize("moved", [("tags",), ("duration", "tags"), ("kind", "parentId", "tags")])
@pytest.mark.parametrize("endpoint", [{"serviceName": "b"}, None])
def test_zipkin_merges_the_parts_of_a_span(
    moved: tuple[str, ...], endpoint: Any, tmp_path: Path
) -> None:
    client, server = zipkin_v2([CALL[0], CALL[1] | {"db.rows": 3}])
    part = {"traceId": "1", "id": "2", "localEndpoint": endpoint} | {
        name: server.pop(name) for name in moved
    }
    trace = read(tmp_path, [part, client, server])
    assert events(trace) == events(trace_of(tmp_path, CALL)) and trace.fields(1)["db.rows"] == "3"


def test_a_part_goes_to_its_own_half_of_a_shared_span(tmp_path: Path) -> None:
    client, server = zipkin_v2([CALL[0], span(1, "server", 2, 5, 0, "b")])
    part = {
        "traceId": "1",
        "id": "1",
        "localEndpoint": {"serviceName": "b"},
        "tags": {"db.rows": "3"},
    }
    trace = read(tmp_path, [client, server | {"shared": True}, part])
    assert [trace.fields(row).get("db.rows") for row in (0, 1)] == [None, "3"]


def test_jaeger_with_any_wrapper_and_with_times_from_zero(tmp_path: Path) -> None:
    expected = events(trace_of(tmp_path, CALL))
    (bare,) = jaeger(CALL)["data"]
    assert events(read(tmp_path, {"result": otlp(CALL)})) == expected
    for one in bare["spans"]:
        one["startTime"] -= 10**15
    for document in (bare, [bare], {"data": [bare]}):
        assert events(read(tmp_path, document)) == expected


def test_zero_is_not_a_start_time_among_dates(tmp_path: Path) -> None:
    document = jaeger(CALL)
    document["data"][0]["spans"][0]["startTime"] = 0
    (tmp_path / "spans").write_text(json.dumps(document))
    assert read_trace(tmp_path / "spans").set_aside.count == 1


def test_a_collectors_json_may_start_with_many_logs(tmp_path: Path) -> None:
    logs = {
        "resourceLogs": [
            {
                "scopeLogs": [
                    {"logRecords": [{"body": {"stringValue": "x" * 70_000}, "spanId": "01"}]}
                ]
            }
        ]
    }
    assert events(read(tmp_path, logs, {"resourceMetrics": []}, otlp(CALL))) == events(
        trace_of(tmp_path, CALL)
    )
    (tmp_path / "logs").write_text(json.dumps(logs))
    assert not otlp_json.can_read(tmp_path / "logs", json.dumps(logs).encode())


@pytest.mark.parametrize("piece", [0, otlp_protobuf.PIECE])
def test_a_collectors_protobuf_may_have_logs_and_metrics(
    piece: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(otlp_protobuf, "PIECE", piece)
    resource: Any = {"attributes": [{"key": "service.name", "value": {"string_value": "a"}}]}
    records: Any = [
        {"time_unix_nano": 5, "body": {"string_value": "x" * size}} for size in (3, 70_000)
    ]
    gauges: Any = [
        {"name": "up", "gauge": {"data_points": [{"as_int": 1}]}},
        {"name": "n", "sum": {"data_points": [{}]}},
    ]
    logs: Any = [
        {
            "resource": resource,
            "scope_logs": [{"log_records": records[:1]}, {"log_records": records[1:]}],
        }
    ]
    metrics: Any = [{"resource": resource, "scope_metrics": [{"metrics": gauges}]}]
    others = [LogsData(resource_logs=logs), MetricsData(resource_metrics=metrics)]
    requests = [*(other.SerializeToString() for other in others), REQUEST]
    (tmp_path / "all").write_bytes(
        b"".join(len(request).to_bytes(4) + request for request in requests)
    )
    trace = read_trace(tmp_path / "all")
    assert events(trace) == events(trace_of(tmp_path, SPANS))
    assert (trace.set_aside.count, trace.accounts[0].ignored) == (0, 4)


def calls(read: int, parent: int = 0, **attributes: str) -> dict[str, Any]:
    """Writes 1 and then 2, and reads."""
    steps = [("SET", "db.value", 1), ("SET", "db.value", 2), ("GET", "db.result", read)]
    tags: list[Any] = [
        {"db.operation.name": f, "db.key": "x", name: value, **attributes}
        for f, name, value in steps
    ]
    return otlp(
        [span(k, "client", 10 * k, 10 * k + 5, parent, **some) for k, some in enumerate(tags, 1)]
    )


@pytest.mark.slow
@pytest.mark.parametrize(("signs", "code"), [
    ({}, 1), ({"sampler.type": "const", "sampler.param": "1"}, 1), ({"w3c.tracestate": "ot=th:0"}, 1),
    ({"sampler.type": "probabilistic", "sampler.param": "0.1"}, 3), ({"sampler.type": "ratelimiting"}, 3),
    ({"SampleRate": 10}, 3), ({"w3c.tracestate": "a=b,ot=rv:1;th:08"}, 3), ({"parent": 9}, 3),
])  # fmt: skip
def test_sampling_excuses_a_read_of_a_missing_write(
    signs: dict[str, Any], code: int, tmp_path: Path
) -> None:
    for value, expected in ((7, code), (2, 0)):
        (tmp_path / "spans").write_text(json.dumps(calls(value, **signs)))
        assert analyze(tmp_path / "spans", format=str(SHOP)).exit_code == expected


def test_the_trace_state_shows_sampling(tmp_path: Path) -> None:
    document = otlp(CALL)
    document["resourceSpans"][0]["scopeSpans"][0]["spans"][0]["traceState"] = "ot=th:8"
    assert (
        "only some requests are recorded (w3c.tracestate is ot=th:8)"
        in read(tmp_path, document).inferred
    )
