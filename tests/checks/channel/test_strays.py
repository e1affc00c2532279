"""Messages that were never received, or received more than once, are named."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.inputs.read.formats.tracing.spans import otlp, span, trace_of
from tracekit import analyze
from tracekit.order.spans import find_instances
from tracekit.report.measurements import notable

LINES = ["queued {message} => send", "took {message} => receive"]


@pytest.mark.slow
@pytest.mark.parametrize(("sent", "first", "second", "remarks"), [
    ("123456", "123", "456", []),
    ("1123456", "123", "456", []),
    ("123", "123", "123", []),
    ("123456", "123", "46", ["1 message was never received: o5"]),
    ("123456", "1232", "456", ["1 message was received more than once: o2"]),
    ("123456", "123", "3456", ["1 message was received more than once: o3"]),
    ("123456789", "1", "2", ["7 messages were never received: o3, o4, o5, o6, o7 and 2 more"]),
])  # fmt: skip
def test_described_logs(
    tmp_path: Path, sent: str, first: str, second: str, remarks: list[str]
) -> None:
    for name, verb, ids in (("shop", "queued", sent), ("a", "took", first), ("b", "took", second)):
        (tmp_path / f"{name}.log").write_text("".join(f"{verb} o{one}\n" for one in ids))
    assert notable(analyze(tmp_path, lines=LINES)) == remarks


def send(number: int, parent: int = 0, **more: Any) -> dict[str, Any]:
    fields = {"name": "send", "messaging.message.id": f"o{number}"} | more
    return span(number, "producer", 10 * number, 10 * number + 1, parent, **fields)


def take(number: int, parent: int, **more: Any) -> dict[str, Any]:
    fields = {"name": "take", "service": "b"} | more
    return span(number, "consumer", 10 * number, 10 * number + 1, parent, **fields)


@pytest.mark.sweep(quick=4)
@pytest.mark.parametrize(("spans", "remark"), [
    ([send(3)], "1 message was never received: o3 from a:2"),
    ([take(3, 0, links=[1])], "1 message was received more than once: o1 at b:0 and b:2"),
    ([send(3, name="mail")], "no consumer is recorded for 1 × a mail"),
    ([send(3, failed=True)], ""),
    ([send(3), send(4, 3), take(5, 4)], ""),
    ([send(3), take(4, 0) | {"messaging.message.id": "o3"}], ""),
    ([take(3, 1, service="audit"), take(4, 1, name="settle")], ""),
    ([take(3, 1) | {"messaging.kafka.offset": 4}], ""),
    ([send(3) | {"messaging.batch.message_count": 2}, take(4, 3), take(5, 3)], ""),
])  # fmt: skip
def test_spans(tmp_path: Path, spans: list[dict[str, Any]], remark: str) -> None:
    result = analyze(trace_of(tmp_path, [send(1), take(2, 1), *spans]))
    assert result["request.messages"].remark == remark


def test_a_producer_without_a_consumer_counts_as_sent(tmp_path: Path) -> None:
    result = analyze(trace_of(tmp_path, [send(1), take(2, 1), send(3)]))
    assert result["channel.delivery"].examined == {"sent": 2, "received": 1}
    assert result.exit_code == 0


def test_the_instance_is_shown_beside_a_numbered_process(tmp_path: Path) -> None:
    requests = [otlp([one]) for one in (send(1), take(2, 1), take(3, 1))]
    for request, pod in zip(requests, ("a-1", "b-2", "b-1"), strict=True):
        instance = {"key": "service.instance.id", "value": {"stringValue": pod}}
        request["resourceSpans"][0]["resource"]["attributes"].append(instance)
    (tmp_path / "spans.json").write_text("\n".join(map(json.dumps, requests)))
    result = analyze(tmp_path / "spans.json")
    assert result["request.messages"].remark.endswith("b/1:0 (b-2) and b/2:0 (b-1)")
    assert find_instances(result.execution.trace) == {"b/1": "b-2", "b/2": "b-1"}
