"""Spans in protobuf, in several files, through a mapping, and with values of wrong types."""

import gzip
import json
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner
from google.protobuf.json_format import MessageToJson
from hypothesis import HealthCheck, example, given
from hypothesis import strategies as st

import tracekit
from tests.inputs.read.formats.tracing.otlp_request import REQUEST, SPANS
from tests.inputs.read.formats.tracing.spans import KINDS, WRITERS, events, otlp, span, trace_of
from tests.inputs.read.fuzz import damaged, mistyped, survives
from tests.support.corpora import corpus
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze
from tracekit.cli.main import tracekit_command
from tracekit.errors import TracekitError
from tracekit.inputs.read.formats.tracing import otlp_protobuf
from tracekit.inputs.read.formats.tracing.span_files import merge_traced
from tracekit.inputs.recognize.catalog import formats
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record.otlp import PROTOBUF, parse_request
from tracekit.registry import exports
from tracekit.results import Verdict
from tracekit.trace.join import join
from tracekit.trace.trace import Trace

FRAMED = len(REQUEST).to_bytes(4) + REQUEST


def contents(trace: Trace) -> list[Any]:
    """All but where the events stand in their files."""
    return [
        events(trace),
        *(trace.fields(row) | {"source": 0, "line": 0} for row in range(len(trace))),
    ]


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("piece", [0, otlp_protobuf.PIECE])
@pytest.mark.parametrize(
    "data", [REQUEST, FRAMED * 2, gzip.compress(REQUEST * 2)], ids=["plain", "framed", "gzip"]
)
def test_protobuf_says_the_same_as_json(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, data: bytes, piece: int
) -> None:
    monkeypatch.setattr(otlp_protobuf, "PIECE", piece)
    (tmp_path / "spans").write_bytes(data)
    trace = read_trace(tmp_path / "spans")
    assert contents(trace) == contents(trace_of(tmp_path, SPANS)) and not trace.set_aside.count


@pytest.mark.parametrize(
    "data", [REQUEST[:-5], REQUEST.replace(b"s4", b"\xff\xff")], ids=["cut", "damaged"]
)
def test_damage_costs_only_its_own_spans(tmp_path: Path, data: bytes) -> None:
    (trace,) = survives(otlp_protobuf.FORMAT, tmp_path, data)
    assert (trace.processes, trace.set_aside.count) == (("a", "b"), 1)


@examples(100, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(damaged(REQUEST, FRAMED))
def test_damaged_protobuf(tmp_path: Path, data: bytes) -> None:
    survives(otlp_protobuf.FORMAT, tmp_path, data)


@pytest.mark.slow
@pytest.mark.parametrize("name", WRITERS)
def test_values_of_wrong_types(tmp_path: Path, name: str) -> None:
    write, format = WRITERS[name]
    for document in mistyped(write([span(1, "client", 1, 9, 2, links=[3], failed=True, rows=1)])):
        survives(format, tmp_path, json.dumps(document).encode())


@pytest.mark.sweep(quick=10)
@pytest.mark.parametrize("junk", ["[", '{"a":', '"\\', "00-", 'msg="', "9"])
@pytest.mark.parametrize(
    "name", ["otlp-json", "jaeger-json", "zipkin-v2", "perfetto", "traceparent"]
)
def test_long_and_deeply_nested_lines(tmp_path: Path, name: str, junk: str) -> None:
    format = formats()[name]
    closing = {"[": "]", "{": "}"}.get(junk[0], "")
    value = junk * 5000 + "1" + closing * 5000
    survives(
        format, tmp_path, (format.example.replace('ame":', f'ame":{value},"x":') + value).encode()
    )


def test_a_missing_parent_is_no_span_of_another_request(tmp_path: Path) -> None:
    spans = [span(1, "server", 2, 3, 9), span(1, "client", 1, 4, 0, "b", trace=2)]
    assert events(trace_of(tmp_path, spans)) == ["b (s1", "a (s1", "a )s1", "b )s1"]


def test_a_file_for_each_service_is_the_same_as_one_for_all(tmp_path: Path) -> None:
    parts = [trace_of(tmp_path, [s for s in SPANS if s["service"] == service]) for service in "abc"]
    (merged,) = merge_traced(parts, always=False)
    assert contents(merged) == contents(trace_of(tmp_path, SPANS))
    assert len(merge_traced(parts[1:], always=False)) == 1, "a link ties them"
    with pytest.raises(TracekitError, match="TK240"):
        join(parts)


def test_tools_that_write_ids_differently_are_merged(tmp_path: Path) -> None:
    parts = [trace_of(tmp_path, [one], writer) for one, writer in zip(SPANS, WRITERS, strict=False)]
    (merged,) = merge_traced(parts, always=False)
    assert events(merged) == events(trace_of(tmp_path, SPANS[:3]))


@pytest.mark.parametrize("snake_case", [False, True])
def test_json_as_protobuf_writes_it(tmp_path: Path, snake_case: bool) -> None:
    text = MessageToJson(parse_request(REQUEST, PROTOBUF), preserving_proto_field_name=snake_case)
    (tmp_path / "spans").write_text(text)
    assert contents(read_trace(tmp_path / "spans")) == contents(trace_of(tmp_path, SPANS))


def test_files_without_a_common_request_are_separate_runs(tmp_path: Path) -> None:
    parts = [trace_of(tmp_path, [span(1, "server", 1, 2, trace=request)]) for request in (1, 2)]
    assert merge_traced(parts, always=False) == parts


def test_exported_spans_come_back(tmp_path: Path) -> None:
    trace = trace_of(tmp_path, SPANS)
    exports()["otlp-json"].write(trace, tmp_path / "again")
    assert contents(read_trace(tmp_path / "again")) == contents(trace)


MAPPING = str(Path(__file__).parents[5] / "docs/examples/shop.toml")


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("writer", WRITERS)
@pytest.mark.parametrize(
    ("failed", "start", "read", "verdict"),
    [
        (False, 7, 2, Verdict.HOLDS),
        (False, 7, 1, Verdict.VIOLATED),
        (False, 5, 1, Verdict.HOLDS),
        (True, 7, 1, Verdict.HOLDS),
        (True, 7, 2, Verdict.HOLDS),
    ],
)
def test_spans_as_a_history(
    tmp_path: Path, writer: str, failed: bool, start: int, read: int, verdict: Verdict
) -> None:
    spans = [
        span(1, "server", 1, 10),
        span(2, "client", 2, 3, 1, **{"db.operation.name": "SET", "db.key": "x", "db.value": 1}),
        span(
            3,
            "client",
            4,
            6,
            1,
            failed=failed,
            **{"db.operation.name": "SET", "db.key": "x", "db.value": 2},
        ),
        span(
            4,
            "client",
            start,
            9,
            1,
            **{"db.operation.name": "GET", "db.key": "x", "db.result": str(read)},
        ),
    ]
    result = analyze(read_trace(str(trace_of(tmp_path, spans, writer).path), MAPPING))
    assert result.verdict is verdict
    assert any(check.violations for check in result.checks) == (verdict is Verdict.VIOLATED)


def access(id: int, name: str, value: int, service: str = "a") -> dict[str, Any]:
    said = {
        "db.operation.name": name,
        "db.key": "x",
        "db.value" if name == "SET" else "db.result": value,
    }
    return span(id, "client", 2 * id, 2 * id + 1, service=service, trace=id, **said)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("read", "code"), [(2, 0), (1, 1)])
def test_a_history_in_several_files(tmp_path: Path, read: int, code: int) -> None:
    parts = (
        [access(1, "SET", 1), access(3, "GET", read)],
        [access(2, "SET", 2, "b")],
        [span(4, "server", 1, 9)],
    )
    files = [
        str(trace_of(tmp_path, spans, writer).path)
        for spans, writer in zip(parts, WRITERS, strict=True)
    ]
    done = CliRunner().invoke(
        tracekit_command,
        ["analyze", *files, "--from", MAPPING, "--skew", "0"],
        standalone_mode=False,
    )
    assert done.return_value == code and "sampling" in done.output
    assert ("(jaeger.json:" in done.output) == bool(code)


@pytest.mark.parametrize(("second", "verdict"), [("m2", Verdict.HOLDS), ("m1", Verdict.VIOLATED)])
def test_messages_as_a_queue(tmp_path: Path, second: str, verdict: Verdict) -> None:
    reference = (Path(MAPPING).parents[1] / "reference/mapping.md").read_text("utf-8")
    page = reference.partition("### Spans")[2]
    (tmp_path / "queue.toml").write_text(page.split("```toml")[2].partition("```")[0])
    spans = [
        span(k, "client", 2 * k, 2 * k + 1)
        | {
            "messaging.operation.type": what,
            "messaging.destination.name": "jobs",
            "messaging.message.id": id,
        }
        for k, (what, id) in enumerate(
            [("send", "m1"), ("send", "m2"), ("receive", "m1"), ("receive", second)], 1
        )
    ]
    assert (
        analyze(
            read_trace(str(trace_of(tmp_path, spans).path), str(tmp_path / "queue.toml"))
        ).verdict
        is verdict
    )


def test_a_run_is_not_judged_without_one_of_its_files(tmp_path: Path) -> None:
    arguments = ["analyze", "--join", "history-two-cas", str(tmp_path / "missing")]
    done = CliRunner().invoke(tracekit_command, arguments, standalone_mode=False)
    assert done.return_value == 2 and "TK101" in done.output and "required" not in done.output


def test_starts_that_are_rounded_to_milliseconds_make_no_stale_read(tmp_path: Path) -> None:
    document = otlp([access(1, "SET", 1), access(2, "SET", 2), access(3, "GET", 1)])
    document["resourceSpans"][0]["scopeSpans"][0]["spans"][1]["endTimeUnixNano"] = (
        10**18 + 5_700_000
    )
    (tmp_path / "node.json").write_text(json.dumps(document))
    assert analyze(read_trace(tmp_path / "node.json", MAPPING)).verdict is Verdict.HOLDS


def test_a_mapping_that_does_not_fit(tmp_path: Path) -> None:
    with pytest.raises(TracekitError, match="selects none of the spans"):
        read_trace(str(trace_of(tmp_path, SPANS).path), MAPPING)
    with pytest.raises(TracekitError, match="the file has none"):
        read_trace(MAPPING, MAPPING)


FEW = st.integers(0, 2)


@pytest.mark.slow
@examples(100, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(
    st.lists(
        st.tuples(st.sampled_from(KINDS), FEW, FEW, FEW, FEW, st.sampled_from("ab")),
        min_size=3,
        max_size=9,
    )
)
@example([("internal", 0, 0, up, 0, "a") for up in (0, 0, 0, 2)] + [("consumer", 0, 0, 0, 2, "a")])
@example([("client", 0, 0, 0, 0, "b"), ("client", 0, 0, 0, 0, "a"), ("internal", 0, 0, 0, 0, "b")])
def test_coarse_or_skewed_clocks_are_never_a_violation(
    tmp_path: Path, drawn: list[tuple[Any, ...]]
) -> None:
    spans = [
        span(
            k,
            kind,
            start + 1,
            start + 1 + took,
            max(k - 1 - up, 0),
            service,
            links=[max(k - link, 0)] * bool(link),
        )
        for k, (kind, start, took, up, link, service) in enumerate(drawn, 1)
    ]
    assert analyze(trace_of(tmp_path, spans[::-1])).verdict is not Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(("name", "spans"), [
    ("otlp-example", 1), ("jaeger-ui-otlp-in", 1), ("jaeger-export", 1), ("zipkin-skew", 4),
    ("zipkin-messaging-kafka", 28), ("zipkin-smartthings-oauth", 175),
])  # fmt: skip
def test_exports_of_real_tools(name: str, spans: int) -> None:
    trace = read_trace(corpus(f"spans/{name}.json"))
    assert (trace.named("span.start").sum(), trace.set_aside.count) == (spans, 0)
    assert analyze(trace).verdict is not Verdict.VIOLATED


def test_each_file_of_spans_is_a_source_of_times(tmp_path: Path) -> None:
    files = []
    for number, name, service in ((1, "SET", "a"), (2, "GET", "b")):
        (tmp_path / service).mkdir()
        files.append(str(trace_of(tmp_path / service, [access(number, name, 1, service)]).path))
    expected = {f"{service}/otlp.json" for service in "ab"}
    (merged,) = merge_traced(list(map(read_trace, files)))
    assert set(merged.run.sources.values()) == expected
    mapped = tracekit.read_trace(files, format=MAPPING)
    assert set(mapped.run.sources.values()) == expected
