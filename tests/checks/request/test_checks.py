"""What is said of requests: by definition on small ones, and in words on those that an operator
would ask about.
"""

from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.inputs.read.formats.tracing.spans import span, trace_of
from tests.oracle import request as oracle
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze
from tracekit.checks.request.path import Timed, critical_path
from tracekit.checks.request.rules import retried
from tracekit.report.terminal import render
from tracekit.results import CheckResult
from tracekit.trace.parquet import read_parquet, write_parquet


@st.composite
def requests(draw: st.DrawFn) -> tuple[dict[int, tuple[int, int]], dict[int, int]]:
    """Spans that lie within their parents, or go on after them."""
    spans = {0: (0, draw(st.integers(1, 12)))}
    parent = {}
    for child in range(1, draw(st.integers(1, 7))):
        parent[child] = draw(st.integers(0, child - 1))
        start = draw(st.integers(*spans[parent[child]]))
        spans[child] = (start, start + draw(st.integers(0, 12)))
    return spans, parent


@examples(400)
@given(requests())
def test_the_critical_path_agrees_with_the_oracle(
    request: tuple[dict[int, tuple[int, int]], dict[int, int]],
) -> None:
    spans, parent = request
    children = {p: [c for c, q in parent.items() if q == p] for p in spans}
    shares = critical_path({s: Timed(*times) for s, times in spans.items()}, children, [0])
    assert {s: share.own for s, share in shares.items() if share.own} == dict(
        oracle.own_times(spans, parent, 0)
    )
    assert sum(share.own for share in shares.values()) == spans[0][1]


def test_a_server_with_another_clock_lies_within_its_call() -> None:
    spans = {
        0: Timed(0, 100),
        1: Timed(10, 90),
        2: Timed(1010, 1070, serves_call=True),
        3: Timed(1020, 1060),
    }
    shares = critical_path(spans, {0: [1], 1: [2], 2: [3]}, [0])
    assert [shares[s].own for s in range(4)] == [20, 20, 20, 40]
    assert (shares[3].start, shares[3].end) == (30, 70)


@examples(200)
@given(
    st.lists(
        st.tuples(st.integers(0, 1), st.integers(0, 6), st.integers(0, 4), st.booleans()),
        max_size=7,
    )
)
def test_retries_agree_with_the_oracle(drawn: list[tuple[int, int, int, bool]]) -> None:
    calls = [(group, start, start + took, failed) for group, start, took, failed in drawn]
    columns = [np.array([call[k] for call in calls], np.int64) for k in range(4)]
    again = retried(*columns[:3], columns[3].astype(np.bool_))
    assert set(np.flatnonzero(again).tolist()) == oracle.retries(calls)


def measured(folder: Path, spans: list[dict[str, Any]]) -> dict[str, CheckResult]:
    """The results by name; those of the recording written and read again are the same."""
    trace = trace_of(folder, spans)
    write_parquet(trace, folder / "run.parquet")
    found, again = (
        {c.check.partition(".")[2]: c for c in analyze(t).checks if c.check.startswith("request.")}
        for t in (trace, read_parquet(folder / "run.parquet"))
    )
    assert {name: c.facts for name, c in found.items()} == {
        name: c.facts for name, c in again.items()
    }
    return found


SHOP = [
    span(1, "server", 0, 100, service="shop", failed=True),
    span(2, "client", 10, 30, 1, "shop", name="pay", failed=True), span(3, "server", 12, 28, 2, "bank", failed=True),
    span(4, "client", 40, 95, 1, "shop", name="pay", failed=True), span(5, "server", 45, 90, 4, "bank", failed=True),
    span(6, "server", 200, 210, service="shop"), span(7, "server", 300, 320, 99, "bank", **{"client.address": "till"}),
]  # fmt: skip


def test_failures_retries_and_missing_parents_are_summarized(tmp_path: Path) -> None:
    found = measured(tmp_path, SHOP)
    told = "1 of 3 requests failed (first: shop:0): 1 × bank s3: boom, 1 × bank s5: boom"
    assert found["failures"].remark == told
    assert found["retries"].facts["retries"] == 1 and found["retries"].facts["fan_out"] == 2
    assert (
        found["parents"].remark
        == "1 span names a parent that is not recorded: 1 × bank (caller: till)"
    )
    assert found["clocks"].remark == "" and found["repeated"].remark == ""
    assert found["time"].facts["slowest"] == "shop:0"
    text = render(analyze(trace_of(tmp_path, SHOP)), width=80)
    assert (
        "shop s1 (5 spans) failed after 100 ms." in text
        and "    shop pay " in text
        and "█  " in text
    )


def test_only_identical_calls_count_as_repeated(tmp_path: Path) -> None:
    def ask(id: int, text: str, trace: int = 1, **more: Any) -> dict[str, Any]:
        return span(
            id,
            "client",
            id,
            id + 1,
            1,
            name="SELECT",
            trace=trace,
            **{"db.query.text": text},
            **more,
        )

    asked = [
        span(1, "server", 0, 50),
        ask(2, "a"),
        ask(3, "b"),
        ask(4, "c", failed=True),
        ask(5, "c"),
    ]
    assert measured(tmp_path, asked)["repeated"].facts == {"repeated": 0}
    assert measured(tmp_path, [*asked, ask(6, "a")])["repeated"].facts == {
        "repeated": 1,
        "requests": 1,
        "most": 2,
        "first": "a:1",
    }


def test_clocks_that_differ_are_reported_and_not_corrected(tmp_path: Path) -> None:
    early = [span(1, "client", 50, 90, service="a"), span(2, "server", 20, 40, 1, "b")]
    (remark,) = [c.remark for name, c in measured(tmp_path, early).items() if name == "clocks"]
    assert remark == (
        "1 call was received before being sent, which shows clock skew: "
        "at b from a (up to 30 ms early)"
    )


def test_unfinished_requests_are_reported(tmp_path: Path) -> None:
    assert (
        measured(tmp_path, [span(1, "server", 5, 0)])["time"].remark
        == "1 request, none of which finished"
    )


def test_work_that_outlasts_its_request_is_not_part_of_its_duration(tmp_path: Path) -> None:
    chain = [span(k, "internal", k, k + 1, k - 1) for k in range(1, 20)]
    trace = trace_of(
        tmp_path,
        [*chain, span(20, "internal", 20, 101, 19), span(21, "internal", 200, 200, trace=2)],
    )
    (check,) = (check for check in analyze(trace).checks if check.check == "request.time")
    assert check.remark.endswith(
        "took 1 ms and started work that finished after 100 ms, 81 ms of it in a s20"
    )
    assert check.facts["p99_ns"] == 10**6


def test_a_timeout_shows_what_the_server_was_doing(tmp_path: Path) -> None:
    spans = [
        span(1, "server", 0, 110, failed=True),
        span(2, "client", 5, 105, 1, failed=True),
        span(3, "server", 10, 900, 2, "b"),
        span(4, "internal", 15, 800, 3, "b"),
        span(5, "internal", 800, 890, 3, "b"),
    ]
    (story,) = measured(tmp_path, spans)["failures"].suspected
    assert [bar["own"] // 10**6 for bar in story.moment["spans"]] == [10, 5, 5, 90]
    assert story.summary.endswith(f"Trace id: {1:032x}")


def test_a_call_of_another_url_is_not_a_retry(tmp_path: Path) -> None:
    calls = [
        span(k, "client", k, k + 1, 1, name="GET", failed=True, **{"url.full": u})
        for k, u in enumerate("xyx", 2)
    ]
    assert measured(tmp_path, [span(1, "server", 0, 9), *calls])["retries"].facts["retries"] == 1


@pytest.mark.slow
def test_many_services_are_all_counted(tmp_path: Path) -> None:
    servers = [span(k, "server", 200 - k, 300, 1, f"b{k}", failed=True) for k in range(2, 122)]
    found = measured(tmp_path, [span(1, "client", 200, 400), *servers])
    assert found["failures"].remark.endswith(", 117 others")
    assert "clock skew: at b121 from a (up to 121 ms early)" in found["clocks"].remark
