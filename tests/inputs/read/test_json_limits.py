"""What JSON allows but a parser or a column may not hold: long numbers, deep lists, odd strings."""

import json
from pathlib import Path
from random import Random

import pytest

import tracekit
from tests.inputs.read.logs import LOGS
from tests.support.damages import text_of
from tracekit.base import exact_json
from tracekit.base.nesting import MAX_PARSED_DEPTH, NestingError, parse_json
from tracekit.errors import TracekitError
from tracekit.inputs.open.wrappers.otlp_logs import read_log_records
from tracekit.inputs.parse.json.records import FEW_LINES, parse_lines, parse_object, write_json

LONG = 2**64 + 1


def nested(depth: int, inside: bytes = b"") -> bytes:
    return b"[" * depth + inside + b"]" * depth


def parse_among_many(line: bytes) -> object:
    return parse_lines([line] + [b"{}"] * FEW_LINES)[0]


UNREADABLE = {
    "too many digits": b"9" * 5001,
    "beyond all floats": b"1e999",
    "half a pair": rb'"\ud800"',
    "not UTF-8": b'"\xff"',
    "NaN": b"NaN",
    "deep": nested(MAX_PARSED_DEPTH + 1),
    "deeper than the stack": nested(500_000),
}


@pytest.mark.parametrize("name", UNREADABLE)
def test_what_cannot_be_parsed_is_a_value_error(name: str) -> None:
    with pytest.raises(ValueError):
        parse_json(UNREADABLE[name])


@pytest.mark.parametrize("string", ["", "[[{", "]]}", '"]', "\\", '\\"]'])
def test_brackets_in_strings_do_not_count_as_depth(string: str) -> None:
    quoted = json.dumps(string).encode()

    def document(depth: int) -> bytes:
        return b'{%b:[%b,[],%b],"z":%b}' % (quoted, quoted, nested(depth - 2, quoted), quoted)

    assert parse_json(document(MAX_PARSED_DEPTH))["z"] == string
    with pytest.raises(NestingError):
        parse_json(document(MAX_PARSED_DEPTH + 1))


@pytest.mark.parametrize("name", UNREADABLE)
def test_lines_mean_the_same_in_bulk_and_alone(name: str) -> None:
    line = b'{"a":%b}' % UNREADABLE[name]
    assert parse_among_many(line) == parse_object(line)


@pytest.mark.parametrize("number", [str(LONG), str(-LONG), "9" * 400, "1e+16", "1e16", "1.10"])
def test_a_number_keeps_its_spelling(number: str) -> None:
    line = f'{{"b":[{number}],"a":1}}'.encode()
    row = parse_among_many(line)
    assert row == exact_json.loads(line)
    assert write_json(row) == line


@pytest.mark.sweep(quick=4)
@pytest.mark.parametrize("depth", [30_000, 500_000])
@pytest.mark.parametrize(
    ("log", "key"),
    [
        ("jaeger-json", "operationName"),
        ("zipkin-v2", "name"),
        ("otlp-json", "stringValue"),
        ("perfetto", "pid"),
        ("tlc-ndjson", "type"),
        ("etcd-raft-trace", "nid"),
        ("ccf-raft-trace", "function"),
        ("etcd-robustness", "Key"),
    ],
)
def test_a_record_with_a_very_deep_member_is_skipped(
    tmp_path: Path, log: str, key: str, depth: int
) -> None:
    *lines, last = text_of(LOGS[log].write(Random(0), False)[:5]).encode().splitlines()
    before, member, after = last.partition(f'"{key}":'.encode())
    assert member
    deep = before + member + nested(depth) + b',"other":' + after
    (tmp_path / "run.json").write_bytes(b"\n".join([*lines, deep, b""]))
    assert tracekit.read_trace(tmp_path / "run.json", LOGS[log].format).set_aside.count == 1


def test_a_span_keeps_an_integer_beyond_64_bits(tmp_path: Path) -> None:
    span = {"traceId": "a", "id": "b", "timestamp": 1, "duration": 1, "tags": {"demo.id": LONG}}
    (tmp_path / "spans.json").write_text(json.dumps([span]))
    trace = tracekit.read_trace(tmp_path / "spans.json", "zipkin-v2")
    assert trace.fields(0)["demo.id"] == str(LONG)


def export_request(body: bytes) -> bytes:
    return b'{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":%b}]}]}]}\n' % body


def test_a_log_record_keeps_an_integer_beyond_64_bits(tmp_path: Path) -> None:
    (tmp_path / "logs.json").write_bytes(export_request(b'{"intValue":"%d"}' % LONG))
    records = read_log_records(tmp_path / "logs.json")
    assert records.lines.texts.to_pylist() == [f'{{"message":"{LONG}"}}']
    assert not records.losses


def test_a_very_deep_log_record_is_a_loss(tmp_path: Path) -> None:
    body = b'{"arrayValue":{"values":[' * 2000 + b"]}}" * 2000
    (tmp_path / "logs.json").write_bytes(export_request(body))
    assert len(read_log_records(tmp_path / "logs.json").losses) == 1


def test_a_syntax_error_in_a_history_of_dbcop_has_its_line(tmp_path: Path) -> None:
    (tmp_path / "history.json").write_text('[\n[\n{"events": oops}\n]\n]\n')
    with pytest.raises(TracekitError, match="line 3 column 12"):
        tracekit.read_trace(tmp_path / "history.json", "dbcop-json")


@pytest.mark.parametrize(("read", "verdict"), [("\ud800", "holds"), ("\ud801", "violated")])
def test_halves_of_surrogate_pairs_stay_apart_in_a_jepsen_history(tmp_path, read, verdict):
    steps = [("write", "\ud800"), ("read", read)]
    history = [
        {"process": 0, "type": kind, "f": f, "value": value}
        for f, value in steps
        for kind in ("invoke", "ok")
    ]
    (tmp_path / "history.json").write_text(json.dumps(history))
    assert tracekit.analyze(tmp_path / "history.json").verdict == verdict
