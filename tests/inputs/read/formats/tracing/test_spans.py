"""Spans of all tools become the same events: calls and answers, lanes, what consumers take."""

import base64
import gzip
import json
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import HealthCheck, given
from hypothesis import strategies as st

from tests.inputs.read.formats.tracing.spans import (
    WRITERS,
    events,
    jaeger,
    otlp,
    span,
    trace_of,
    zipkin_v2,
)
from tests.inputs.read.fuzz import damaged, survives
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.formats.tracing import json_records, otlp_json
from tracekit.kernels import lanes
from tracekit.order.spans import roots
from tracekit.results import Verdict

CALL = [
    span(1, "server", 0, 100, service="shop"),
    span(2, "client", 10, 90, 1, "shop"),
    span(3, "server", 20, 80, 2, "bank"),
    span(4, "internal", 30, 70, 3, "bank"),
]


@pytest.mark.parametrize("writer", WRITERS)
def test_a_call_is_a_message_and_so_is_its_response(tmp_path: Path, writer: str) -> None:
    trace = trace_of(tmp_path, CALL, writer)
    assert events(trace) == [
        "shop (s1", "shop (s2 to bank", "bank (s3 from shop", "bank (s4",
        "bank )s4", "bank )s3 to shop", "shop )s2 from bank", "shop )s1",
    ]  # fmt: skip
    assert analyze(trace, check="channel.delivery").verdict is Verdict.HOLDS


@pytest.mark.parametrize("writer", WRITERS)
def test_a_server_that_outlives_its_caller_sends_no_response(tmp_path: Path, writer: str) -> None:
    trace = trace_of(
        tmp_path, [span(1, "client", 0, 50, service="a"), span(2, "server", 10, 60, 1, "b")], writer
    )
    assert events(trace) == ["a (s1 to b", "b (s2 from a", "a )s1", "b )s2"]


def test_a_caller_that_gave_up_got_no_response(tmp_path: Path) -> None:
    call = [span(1, "client", 0, 50, service="a", failed=True), span(2, "server", 10, 40, 1, "b")]
    assert events(trace_of(tmp_path, call)) == ["a (s1 to b", "b (s2 from a", "b )s2", "a )s1"]


def test_requests_that_overlap_have_a_lane_each_and_parts_of_one_request_share_it(
    tmp_path: Path,
) -> None:
    trace = trace_of(
        tmp_path,
        [
            span(1, "server", 0, 50),
            span(2, "internal", 10, 40, 1),
            span(3, "internal", 20, 45, 1),
            span(4, "server", 30, 60),
            span(5, "server", 50, 70),
        ],
    )
    assert events(trace) == [
        "a/1 (s1", "a/1 (s2", "a/1 (s3", "a/2 (s4", "a/1 )s2", "a/1 )s3", "a/1 )s1", "a/1 (s5", "a/2 )s4", "a/1 )s5",
    ]  # fmt: skip


def test_a_consumer_takes_all_messages_that_it_links_to(tmp_path: Path) -> None:
    sent = [span(1, "producer", 0, 1, service="p"), span(2, "producer", 2, 3, service="p")]
    trace = trace_of(tmp_path, [*sent, span(3, "consumer", 10, 20, service="c", links=[1, 2])])
    assert events(trace) == [
        "p (s1 to c",
        "p )s1",
        "p (s2 to c",
        "p )s2",
        "c (s3 from p",
        "c span.receives3 from p",
        "c )s3",
    ]


def test_several_calls_of_one_span_are_several_messages(tmp_path: Path) -> None:
    calls = [
        span(1, "internal", 0, 9),
        span(2, "server", 1, 2, 1, "b"),
        span(3, "server", 3, 4, 1, "b"),
    ]
    trace = trace_of(tmp_path, calls)
    assert events(trace) == [
        "a (s1 to b",
        "a span.sends1 to b",
        "b (s2 from a",
        "b )s2",
        "b (s3 from a",
        "b )s3",
        "a )s1",
    ]


def test_skewed_clocks_do_not_violate_delivery(tmp_path: Path) -> None:
    early = [span(1, "client", 50, 90, service="a"), span(2, "server", 0, 20, 1, "b")]
    trace = trace_of(tmp_path, early)
    assert events(trace)[0] == "b (s2 from a"
    assert analyze(trace, check="channel.delivery").verdict is Verdict.HOLDS


def test_clocks_that_contradict_each_other_order_nothing(tmp_path: Path) -> None:
    """b's two instances have one name and different clocks: in b's order the second call came
    first.
    """
    calls = [
        span(1, "client", 10, 20, service="a"),
        span(2, "server", 15, 16, 1, "b"),
        span(3, "client", 30, 40, service="a"),
        span(4, "server", 5, 6, 3, "b"),
    ]
    trace = trace_of(tmp_path, calls)
    assert analyze(trace, check="channel.delivery").verdict is Verdict.HOLDS
    assert "1 call with contradictory timestamps, not used to order events" in trace.inferred


def test_both_halves_of_a_call_may_share_an_id(tmp_path: Path) -> None:
    half = span(2, "server", 20, 80, 1, "bank")
    trace = trace_of(
        tmp_path, [CALL[0], CALL[1], half, span(4, "internal", 30, 70, 2, "bank")], "zipkin"
    )
    assert "bank (s2 from shop" in events(trace) and "bank (s4" in events(trace)


def test_a_span_exported_twice_counts_once(tmp_path: Path) -> None:
    trace = trace_of(tmp_path, [*CALL, CALL[2]])
    assert len(trace) == 8 and "1 span recorded more than once, counted once" in trace.inferred


def written(folder: Path, text: str | bytes) -> Any:
    path = folder / "spans.json"
    path.write_bytes(text.encode() if isinstance(text, str) else text)
    (trace,) = otlp_json.read(path)
    return trace


def test_other_spellings_of_otlp_are_the_same(tmp_path: Path) -> None:
    plain = otlp(CALL)
    expected = events(written(tmp_path, json.dumps(plain)))
    mapped = json.loads(json.dumps(plain))
    for resource in mapped["resourceSpans"]:
        for one in resource["scopeSpans"][0]["spans"]:
            for name in ("traceId", "spanId", "parentSpanId"):
                one[name] = base64.b64encode(bytes.fromhex(one[name])).decode()
            one["kind"] = ["", "SPAN_KIND_INTERNAL", "SPAN_KIND_SERVER", "SPAN_KIND_CLIENT"][
                one["kind"]
            ]
            one["startTimeUnixNano"] = int(one["startTimeUnixNano"])
        resource["instrumentationLibrarySpans"] = resource.pop("scopeSpans")
    lines = [json.dumps({"resourceSpans": [resource]}) for resource in plain["resourceSpans"]]
    for text in (
        json.dumps({"batches": mapped["resourceSpans"]}), json.dumps({"trace": mapped}), "\n".join(lines),
        b"\xef\xbb\xbf" + json.dumps(plain).encode(), gzip.compress(json.dumps(plain).encode()),
        json.dumps(plain).encode("utf-16"),
    ):  # fmt: skip
        assert events(written(tmp_path, text)) == expected


def test_only_damaged_spans_are_skipped(tmp_path: Path) -> None:
    one, two = (json.dumps(otlp([s])) for s in (CALL[0], {**CALL[1], "id": 9}))
    trace = written(tmp_path, f"{one}\nstarted\n{one[:-200]}\n{two}\n")
    assert len(trace) == 4
    assert trace.set_aside.count == 2 and trace.set_aside.first[0].place == "spans.json:2"
    whole = json.dumps(otlp([CALL[0], CALL[1]]), indent=1)
    cut = written(tmp_path, whole[: whole.rindex('"name"')])
    assert events(cut) == ["shop (s1", "shop )s1"] and cut.set_aside.counts == {
        json_records.TRUNCATED: 1
    }


def test_attributes_are_columns_but_for_names_that_mean_something_else(tmp_path: Path) -> None:
    trace = trace_of(
        tmp_path,
        [span(1, "client", 0, 5, **{"http.status": 200, "raft.term": "x", "message_id": True})],
    )
    fields = trace.fields(0)
    assert fields["http.status"] == 200
    assert fields["span.attribute.raft.term"] == "x" and fields["span.attribute.message_id"] is True


SAMPLES = [json.dumps(write(CALL)).encode() for write in (otlp, jaeger, zipkin_v2)]


@pytest.mark.parametrize("name", WRITERS)
@examples(150, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(
    data=damaged(
        *SAMPLES,
        b'[{"traceId":{},"id":[],"tags":7}]',
        b'{"spans":[{"spanId":1,"links":[3],"attributes":[[]]}]}',
    )
)
def test_damaged_files(tmp_path: Path, name: str, data: bytes) -> None:
    survives(WRITERS[name][1], tmp_path, data)


json_values = st.recursive(
    st.none() | st.integers(-5, 5) | st.text('a"\\s{}[]\n', max_size=4),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(st.sampled_from(["s", "t", '"s"']), inner, max_size=2)
    ),
    max_leaves=12,
)


@examples(300, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(
    value=st.dictionaries(st.sampled_from("st"), json_values, max_size=2),
    block=st.integers(1, 40),
    pretty=st.booleans(),
)
def test_records_are_the_objects_in_the_named_arrays(
    tmp_path: Path, value: Any, block: int, pretty: bool
) -> None:
    def expected(inner: Any, name: str = "") -> list[Any]:
        """By definition: the outermost ones."""
        if isinstance(inner, dict):
            return [found for key, member in inner.items() for found in expected(member, key)]
        if isinstance(inner, list) and name == "s":
            return [one for one in inner if isinstance(one, dict)]
        return (
            [found for member in inner for found in expected(member)]
            if isinstance(inner, list)
            else []
        )

    path = tmp_path / "records.json"
    path.write_text(json.dumps(value, indent=1 if pretty else None))
    documents: list[Any] = []
    read = json_records.read_records(
        path, "s", lambda document, line: documents.append(document), Rejects("x"), block
    )
    assert [one for records in read for one in records.values] == expected(value)
    assert len(documents) == 1


@examples(200)
@given(st.lists(st.integers(-1, 7), max_size=8))
def test_roots_and_depths_agree_with_following_the_parents(parents: list[int]) -> None:
    parent = np.array([p if p < len(parents) else -1 for p in parents], np.int64)
    root, depth = roots(parent)
    for node in range(len(parent)):
        path = [node]
        while parent[path[-1]] >= 0 and len(path) <= len(parent):
            path.append(int(parent[path[-1]]))
        expected = (
            (path[-1], len(path) - 1) if parent[path[-1]] < 0 else (node, 0)
        )  # else it is on a cycle, or below one
        assert (root[node], depth[node]) == expected


@examples(200)
@given(st.lists(st.tuples(st.integers(0, 9), st.integers(1, 5), st.integers(0, 1)), max_size=8))
def test_lanes_hold_no_two_intervals_at_a_time_and_are_as_few_as_can_be(
    intervals: list[tuple[int, int, int]],
) -> None:
    ends = sorted(
        (at, 1 - k % 2, k)
        for i, (a, n, _) in enumerate(intervals)
        for k, at in ((2 * i, a), (2 * i + 1, a + n))
    )
    order = np.array([k for _, _, k in ends], np.int64)
    owner = np.array([o for _, _, o in intervals], np.int64)
    lane = np.empty(len(intervals), np.int64)
    found = lanes.lanes(order, owner, lane, np.full(2, -1), np.full(len(intervals), -1))
    open_at = [[i for i, (a, n, _) in enumerate(intervals) if a <= t < a + n] for t in range(15)]
    assert all(len({int(lane[i]) for i in some}) == len(some) for some in open_at)
    assert found == sum(max(sum(owner[i] == o for i in some) for some in open_at) for o in (0, 1))
