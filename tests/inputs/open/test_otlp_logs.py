"""OpenTelemetry's log records are read one by one, in every encoding and beside spans."""

import gzip
import json
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest
from google.protobuf.json_format import MessageToJson

from tests.inputs.read.formats.tracing.spans import otlp, span
from tracekit import analyze, read_trace
from tracekit.inputs.lines.files import LogFiles, open_logs
from tracekit.inputs.open.wrappers.otlp_logs import read_log_records
from tracekit.inputs.open.wrappers.prefixes import UNREAD_LOG_RECORDS, has_log_records
from tracekit.record.otlp import JSON, LOGS, TRACES, Receiver, parse_request

LINES = ["card charged => deliver message={order.id}"]
SPANS = otlp([span(1, "client", 0, 9, name="card charged"), span(2, "server", 2, 5, 1, "b")])


def pairs(named: dict[str, str]) -> list[dict[str, Any]]:
    return [{"key": key, "value": {"stringValue": value}} for key, value in named.items()]


def charge(second: int, order: str, **more: Any) -> dict[str, Any]:
    return {
        "timeUnixNano": str((1_800_000_000 + second) * 10**9 + 7),
        "severityNumber": 9,
        "body": {"stringValue": "card charged"},
        # In protobuf, the second attribute looks like the ids of a span.
        "attributes": pairs({"order.id": order, "messaging.system": "pulsar"}),
        "traceId": "ab" * 16,
    } | more


def logs(*records: dict[str, Any], instance: str = "a") -> dict[str, Any]:
    resource = {"attributes": pairs({"service.name": "billing", "service.instance.id": instance})}
    return {"resourceLogs": [{"resource": resource, "scopeLogs": [{"logRecords": records}]}]}


def message(request: dict[str, Any]) -> Any:
    signal = LOGS if "resourceLogs" in request else TRACES
    return parse_request(json.dumps(request).encode(), JSON, signal)


ENCODINGS = {
    "lines": lambda one: json.dumps(one).encode() + b"\n",
    "indented": lambda one: json.dumps(one, indent=2).encode(),
    "snake": lambda one: MessageToJson(message(one), preserving_proto_field_name=True).encode(),
    "protobuf": lambda one: message(one).SerializeToString(),
    "framed": lambda one: message(one).ByteSize().to_bytes(4) + message(one).SerializeToString(),
    "gzip": lambda one: gzip.compress(message(one).SerializeToString()),
}
BOTH = pytest.mark.parametrize("encoding", ["lines", "protobuf"])
ONCE = logs(charge(2, "o2"), charge(1, "o1"))
QUEUED = logs(
    *(charge(0, order, body={"stringValue": "queued"}) for order in ("o1", "o2")), instance="b"
)
BOTH_ENDS = [*LINES, "queued => broadcast message={order.id}"]
AGAIN = logs(charge(3, "o1"))


def post(receiver: Receiver, path: str, request: dict[str, Any], compression: str = "") -> None:
    headers = {"Content-Type": JSON, "Content-Encoding": compression}
    with closing(HTTPConnection("127.0.0.1", receiver.server_port)) as connection:
        connection.request("POST", path, json.dumps(request), headers)
        connection.getresponse().read()


def write(path: Path, encoding: str, *requests: dict[str, Any]) -> Path:
    path.write_bytes(b"".join(map(ENCODINGS[encoding], requests)))
    return path


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_every_encoding_gives_the_same_lines_in_time_order(tmp_path: Path, encoding: str) -> None:
    (text,) = open_logs([write(tmp_path / "all", encoding, SPANS, AGAIN, ONCE)]).values()
    records = list(map(json.loads, text.whole().texts.to_pylist()))
    assert [record["order.id"] for record in records] == ["o1", "o2", "o1"]
    assert records[0] == {
        "time": "2027-01-15T08:00:01.000000007Z", "level": "INFO", "message": "card charged",
        "order.id": "o1", "messaging.system": "pulsar", "service": "billing", "instance": "a",
        "trace_id": "ab" * 16,
    }  # fmt: skip
    assert not has_log_records(write(tmp_path / "spans", encoding, SPANS))


@pytest.mark.slow
@BOTH
def test_records_in_a_file_of_spans_are_read_or_mentioned(tmp_path: Path, encoding: str) -> None:
    path = write(tmp_path / "all", encoding, SPANS, ONCE, AGAIN)
    assert analyze(path, lines=LINES).exit_code == 1
    assert UNREAD_LOG_RECORDS in read_trace(path).accounts[0].notes[0]


@pytest.mark.slow
@BOTH
def test_records_in_a_folder_of_spans_are_read_or_mentioned(tmp_path: Path, encoding: str) -> None:
    write(tmp_path / "spans.jsonl", "lines", SPANS)
    write(tmp_path / "logs", encoding, ONCE)
    assert len(analyze(tmp_path, lines=LINES).execution.trace) == 2
    assert UNREAD_LOG_RECORDS in analyze(tmp_path).execution.trace.notes[0]


@pytest.mark.slow
@BOTH
def test_a_damaged_batch_prevents_a_pass(tmp_path: Path, encoding: str) -> None:
    path = write(tmp_path / "logs", encoding, QUEUED, ONCE)
    assert analyze(path, lines=BOTH_ENDS).exit_code == 0
    path.write_bytes(path.read_bytes() + ENCODINGS[encoding](AGAIN)[:-9])
    assert analyze(path, lines=BOTH_ENDS).exit_code == 3


@pytest.mark.slow
@BOTH
def test_rotated_files_are_cited_by_their_own_records(tmp_path: Path, encoding: str) -> None:
    write(tmp_path / "otel.log.1", encoding, ONCE)
    write(tmp_path / "otel.log", encoding, AGAIN)
    result = analyze(tmp_path, lines=LINES)
    assert result.exit_code == 1
    assert result.execution.trace.columns["line"].array.tolist() == [1, 2, 1]
    assert '"o2"' in LogFiles(result.execution.trace).quote(["otel.log.1:2"])["otel.log.1:2"]


def test_a_batch_that_was_exported_twice_counts_once(tmp_path: Path) -> None:
    assert (
        analyze(write(tmp_path / "logs", "lines", QUEUED, ONCE, ONCE), lines=BOTH_ENDS).exit_code
        == 0
    )
    coarse = logs(charge(1, "o1", timeUnixNano=str(10**18)))
    assert len(read_log_records(write(tmp_path / "logs", "lines", coarse, coarse)).lines.texts) == 2


@pytest.mark.parametrize("form", ["[%s, %s]", "# saved\n%s\n%s", "```json\n%s\n%s\n```\n"])
def test_requests_may_be_in_an_array_or_pasted(tmp_path: Path, form: str) -> None:
    (tmp_path / "logs").write_text(form % (json.dumps(ONCE), json.dumps(AGAIN)))
    trace = read_trace(tmp_path / "logs", lines=LINES)
    assert (len(trace), trace.set_aside.count) == (3, 0)


def test_requests_in_a_wrapper_count_as_unread(tmp_path: Path) -> None:
    (tmp_path / "logs").write_text(f"otel-1  | {json.dumps(ONCE)}\n")
    trace = read_trace(tmp_path / "logs", lines=["card charged => event name=charge"])
    assert "without a wrapper" in trace.set_aside.first[0].reason


def test_each_instance_is_a_process(tmp_path: Path) -> None:
    path = write(tmp_path / "logs", "lines", ONCE, logs(charge(3, "o1"), instance="b"))
    assert list(read_trace(path, lines=LINES).processes) == ["billing-a", "billing-b"]


def test_a_template_may_spell_out_the_json_of_a_request(tmp_path: Path) -> None:
    line = '"order.id", "value": ... "stringValue": "{message}" => deliver'
    assert len(read_trace(write(tmp_path / "logs", "lines", AGAIN), lines=[line])) == 1


@pytest.mark.parametrize("body", [
    {"stringValue": '{"msg": "paid", "service": "visa"}'},
    {"kvlistValue": {"values": pairs({"message": "paid", "service": "visa"})}},
])  # fmt: skip
def test_a_structured_body_gives_keys_and_overwrites_none(tmp_path: Path, body: Any) -> None:
    path = write(tmp_path / "logs", "protobuf", logs({"body": body}))
    assert json.loads(read_log_records(path).lines.texts[0].as_py()) == {
        "message": "paid", "attribute.service": "visa", "service": "billing", "instance": "a",
    }  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize(("compression", "exit_code"), [("identity", 1), ("zstd", 3)])
def test_the_receiver_keeps_records_and_notes_refusals(
    tmp_path: Path, compression: str, exit_code: int
) -> None:
    with Receiver(tmp_path / "spans.pb", 0) as receiver:
        post(receiver, LOGS, AGAIN, compression)
        post(receiver, LOGS, ONCE)
        post(receiver, LOGS, QUEUED)
        post(receiver, TRACES, SPANS)
    assert analyze(tmp_path / "spans-logs.pb", lines=BOTH_ENDS).exit_code == exit_code
    assert analyze(receiver.path).exit_code == 0


@pytest.mark.slow
@BOTH
def test_rules_see_the_records_beside_spans_and_their_damage(tmp_path: Path, encoding: str) -> None:
    keywords = {"per": "order.id", "rules": "charged at most once"}
    assert analyze(write(tmp_path / "all", encoding, SPANS, ONCE, AGAIN), **keywords).exit_code == 1
    path = write(tmp_path / "logs", encoding, QUEUED, ONCE)
    assert analyze(path, **keywords).exit_code == 0
    path.write_bytes(path.read_bytes() + ENCODINGS[encoding](AGAIN)[:-9])
    assert analyze(path, **keywords).exit_code == 3
