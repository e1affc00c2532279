"""What a page carries: the order of all events, phases, faults, and values that come through
unchanged.
"""

import json
import math
from dataclasses import replace
from typing import Any

import numpy as np
import pytest
from hypothesis import given

import tracekit
from tests.report.page_data import SCHEMA, executions
from tests.report.runs import Script, figure8, hostile, quiet
from tests.support.strategies import examples
from tracekit.analysis.result import TraceSummary
from tracekit.api.result import Result
from tracekit.execution import Execution
from tracekit.report.headline import tally, what_holds
from tracekit.report.html.axis import Numbering, in_order
from tracekit.report.html.bands import faults, phase_changes
from tracekit.report.html.columns import Columns
from tracekit.report.html.data import Report
from tracekit.report.html.packing import plain, visible
from tracekit.report.html.page import inert
from tracekit.report.times import Times
from tracekit.results import CheckResult, Violation
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.schema import Kind


def result_of(*checks: CheckResult) -> Result:
    trace = TraceSummary(
        path="x",
        digest="",
        events=0,
        processes=(),
        set_aside=0,
        set_aside_counts={},
        set_aside_first=(),
        title="",
    )
    return Result(trace, checks, ())


def headline(result: Result) -> str:
    return tally(result.required)


def test_a_pass_names_what_holds() -> None:
    names = [
        "channel.delivery",
        "clock.vector",
        "consistency.causal",
        "consistency.linearizable",
        "raft.a",
        "raft.b",
    ]
    held = [CheckResult(check=name) for name in names]
    assert what_holds(held) == "linearizable, 2 Raft rules, message delivery, vector clocks"


def test_headline_says_what_decides() -> None:
    wrong = CheckResult(check="a.b", required=True, violations_total=2)
    doubt = CheckResult(check="a.c", required=True, reasons=("why",))
    held = CheckResult(check="a.d", required=True, examined={"x": 1})
    assert headline(result_of(wrong, doubt, held)) == "1 of 3 required checks violated, 1 unknown"
    assert headline(result_of(doubt, held)) == "1 of 2 required checks unknown"
    assert headline(result_of(held)) == "a.d"
    assert "no required check found anything" in headline(
        result_of(CheckResult(check="a.b", required=True, applicable=False))
    )


@pytest.mark.parametrize("run", [figure8, hostile, quiet])
def test_embedded_json_is_inert_and_reads_back_the_same(run: Any) -> None:
    data = Report(*run()).data()
    text = inert(data)
    assert text.isascii()
    assert not set(text) & set("<>&")
    assert json.loads(text) == data
    SCHEMA.validate({"window": 0, "runs": [data]})


def test_values_that_javascript_would_change_are_kept_as_text() -> None:
    assert plain(2**53) == str(2**53)
    assert plain(2**53 - 1) == 2**53 - 1
    assert plain(math.nan) == "nan"
    assert plain([1, math.inf, {"k": 2**60}]) == [1, "inf", {"k": str(2**60)}]
    assert plain("x" * 3000).endswith("… (3,000 characters)")
    assert plain(list(range(1000)))[-1] == "… (1,000 entries)"
    assert visible("a\u202eb\ud800") == "a⟨U+202E⟩b⟨U+D800⟩"


@examples(80)
@given(executions())
def test_causes_come_first_whatever_the_clocks_say(execution: Execution) -> None:
    rows = in_order(execution, Times(execution))
    n = len(execution.trace)
    assert sorted(rows.tolist()) == list(range(n))
    later, earlier = np.tril_indices(n, -1)
    assert not execution.happens_before.surely_precedes(rows[later], rows[earlier]).any()


def test_where_clocks_agree_events_stand_in_time() -> None:
    _, execution = figure8()
    times = Times(execution)
    assert (np.diff(times.values[in_order(execution, times)]) >= 0).all()


def test_the_time_axis_is_named() -> None:
    for column, label in (
        ("true_time_ns", "simulator"),
        ("time_ns", "own clock"),
        ("index", "index"),
    ):
        builder = TraceBuilder(["a"])
        builder.add({"process": "a", "kind": "internal", column: 100})
        builder.add({"process": "a", "kind": "internal", column: 350})
        builder.add({"process": "a", "kind": "internal"})
        times = Times(Execution(builder.build()))
        assert label in times.label
        assert [times.at(0), times.at(1), times.at(2)] == [0, 250, None]


def test_fault_spans() -> None:
    s = Script(("n1",))
    script = (
        "partition",
        "heal",
        "one_way_partition",
        "heal",
        "slow",
        "slow-end",
        "start-kill",
        "stop-kill",
        "clock-step",
    )
    for name in script:
        s.event("nemesis", "fault", f"fault.{name}")
    for kind in ("crash", "restart", "crash"):
        s.event("n1", kind)
    columns = Columns(Execution(s.builder.build()))
    spans = faults(columns.execution, columns.number)["spans"]
    assert [(x["what"], None if x["end"] is None else x["end"] - x["start"]) for x in spans] == [
        ("fault.partition", 1), ("fault.one_way_partition", 1), ("fault.slow", 1), ("fault.start-kill", 1),
        ("fault.clock-step", 0), ("crash", 1), ("crash", None),
    ]  # fmt: skip


@pytest.mark.slow
def test_events_that_do_not_fit_are_omitted_and_listed() -> None:
    _result, execution = quiet(300)
    whole = Columns(execution).pack([], 10**9)
    small = Columns(execution).pack([], 6_000)
    assert whole["omitted"] == []
    assert small["count"] == whole["count"] == len(execution.trace)
    assert small["omitted"]
    assert {f["name"] for f in small["fields"]} | set(small["omitted"]) == {
        f["name"] for f in whole["fields"]
    }


def test_a_finding_keeps_the_steps_whose_events_are_there() -> None:
    result, execution = figure8()
    report = Report(result, execution)
    findings = report.data()["findings"]
    steps = findings["raft.commit-current-term/1"]["steps"]
    trace = execution.trace
    rows = in_order(execution, Times(execution))
    assert [trace.event(int(rows[s["event"]])) for s in steps] == [
        e.event for e in result.checks[0].violations[0].events
    ]
    sent, received = next(s["message"] for s in steps if s["message"])
    assert trace.kind[rows[sent]] == Kind.SEND
    assert trace.kind[rows[received]] == Kind.RECEIVE


def test_a_run_too_large_for_the_page_keeps_what_is_around_findings() -> None:
    result, execution = quiet(600)
    event = execution.trace.event(5000)
    check = CheckResult(
        check="a.b", required=True, violations=(Violation("x", "s", execution.witness([5000])),)
    )
    data = Report(replace(result, checks=(check,)), execution).data(size=10_000)
    events = data["events"]
    assert 1000 < events["count"] <= 2000
    assert events["place"]["top"] == len(execution.trace) - 1
    assert data["findings"]["a.b/1"]["steps"][0]["event"] > 0, event
    assert events["unsent"]["count"] == 0  # sends outside of the page are no missing ones
    SCHEMA.validate({"window": 0, "runs": [data]})


def test_a_leader_that_restarts_leads_no_more() -> None:
    script = Script(("n1",))
    script.event("n1", "internal", raft__term=2, raft__role="leader")
    script.event("n1", "crash")
    script.event("n1", "restart")
    changes = phase_changes(Execution(script.builder.build()))
    assert changes is not None
    assert changes.leads.tolist() == [True, False, False]


def test_a_fault_whose_end_is_left_out_does_not_last_forever(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("tracekit.report.html.bands.MAX_FAULTS", 3)
    script = Script(("n1",))
    for kind in ("crash", "restart") * 2:
        script.event("n1", kind)
    columns = Columns(Execution(script.builder.build()))
    found = faults(columns.execution, columns.number)
    assert ([span["end"] for span in found["spans"]], found["omitted"]) == ([1, 2], 1)


def test_a_delivery_follows_its_broadcast_despite_the_clocks(tmp_path):
    log = tmp_path / "run.log"
    log.write_text("12:00:01 a gets m\n12:00:05 b casts m\n")
    lines = ["{process} gets {message} => deliver", "{process} casts {message} => broadcast"]
    numbering = Numbering(Execution(tracekit.read_trace(log, lines=lines)))
    assert numbering.positions(["b:0", "a:0"]).tolist() == [0, 1]
