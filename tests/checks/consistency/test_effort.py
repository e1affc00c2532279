"""The allowance for optional work: what it limits, what it names, and what it never changes."""

from pathlib import Path

import pytest

from benchmarks import everyday
from benchmarks.workloads.objects import appended_texts, causal_store, registers
from tracekit.analysis.whole import analyze
from tracekit.checks.consistency import effort, ladder
from tracekit.checks.consistency.linearizability.check import EXCUSING_SKEW, LATER_WITNESSES
from tracekit.execution import STEPS_PER_SECOND, Budget, Options, counting_budgets
from tracekit.inputs.whole.one_file import read_trace
from tracekit.report.terminal import render
from tracekit.results import CheckResult, Verdict

SAMPLES = sorted((Path(__file__).parents[3] / "sample_traces").glob("*.parquet"))
LINEARIZABLE = "consistency.linearizable"


@pytest.fixture
def no_allowance(monkeypatch):
    monkeypatch.setattr(effort, "MIN_ALLOWANCE_S", 0.0)
    monkeypatch.setattr(effort, "SHARE", 0.0)


def answers(result):
    """What a baseline and an exit code depend on."""
    return result.exit_code, {
        check.check: (
            check.verdict,
            check.violations_total,
            sorted((one.anomaly, one.culprit or "") for one in check.violations),
        )
        for check in result.required
    }


def skipped(result):
    return [phrase for phrase in result.not_checked if "(expensive" in phrase]


def written(history, folder):
    history.parquet(folder / "run.parquet")
    return read_trace(folder / "run.parquet")


def search(seconds):
    Budget(seconds).take(round(seconds * STEPS_PER_SECOND))


def test_the_allowance_is_a_share_of_the_required_work_but_at_least_the_floor():
    allowance = effort.Allowance(floor_s=1.0)
    with allowance.in_force():
        assert allowance.left() == 1.0
        allowance.earn(10.0)
        search(30.0)
        assert allowance.left() == pytest.approx(40.0 * effort.SHARE)


def test_optional_searches_earn_nothing_and_nested_ones_are_charged_once():
    allowance = effort.Allowance(floor_s=100.0)
    with allowance.in_force(), counting_budgets() as outer:
        with allowance.spending(1.0):
            search(2.0)
            with effort.OptionalSearches("a remark", 5.0).next() as budget:
                budget.take(4 * STEPS_PER_SECOND)
        assert allowance.left() == pytest.approx(93.0)
        assert len(outer) == 2
    assert not allowance.cut_short


def test_remarks_leave_something_for_the_checks_even_if_they_overshoot():
    allowance = effort.Allowance(floor_s=1.0)
    with allowance.in_force():
        for _ in range(3):
            with effort.OptionalSearches("a remark", 5.0).next() as budget:
                budget.take(9 * STEPS_PER_SECOND)
        assert allowance.left() == pytest.approx(1 - effort.FOR_REMARKS)
    assert allowance.cut_short == ["a remark"]


def test_outside_an_analysis_only_the_limit_of_a_search_applies():
    with effort.OptionalSearches("a remark", 5.0).next() as budget:
        assert budget.seconds == 5.0


@pytest.mark.sweep(quick=1, slow=33)
@pytest.mark.parametrize("sample", SAMPLES, ids=lambda path: path.stem)
def test_a_sample_loses_nothing_and_needs_no_allowance_for_its_verdicts(sample, request):
    trace = read_trace(sample)
    usual = analyze(trace)
    assert not skipped(usual)
    request.getfixturevalue("no_allowance")
    assert answers(analyze(trace)) == answers(usual)


@pytest.mark.slow
def test_without_an_allowance_only_the_first_witness_is_minimized(tmp_path, no_allowance):
    trace = written(appended_texts(200, clients=3, keys=4, stale_share=0.2), tmp_path)
    hurried = analyze(trace)
    thorough = analyze(trace, everything=True)
    assert answers(hurried) == answers(thorough)

    def minimal(result):
        return [one.facts["minimal"] for one in result[LINEARIZABLE].violations]

    assert minimal(thorough) == [True] * 4
    assert minimal(hurried) == [True, False, False, False]
    assert hurried[LINEARIZABLE].violations[0].events == thorough[LINEARIZABLE].violations[0].events
    assert any(phrase.startswith(LATER_WITNESSES) for phrase in skipped(hurried))
    assert not skipped(thorough)


@pytest.mark.slow
def test_a_hard_search_for_skew_is_given_up_and_named(tmp_path):
    everyday.set_that_loses_members(tmp_path / "set.jsonl", 200, is_timed=True)
    with counting_budgets() as budgets:
        result = analyze(tmp_path / "set.jsonl", options=Options(model="set"))
    assert result.exit_code == 1
    assert sum(budget.steps for budget in budgets) < STEPS_PER_SECOND / 2
    assert f"SKIPPED       {EXCUSING_SKEW}; use --all" in render(result)


def test_all_finds_the_skew_that_was_skipped(tmp_path, no_allowance):
    trace = written(registers(400, keys=2, stale=True), tmp_path)
    assert "skew" not in analyze(trace).violations[0].unless
    assert "Clock skew cannot explain it" in analyze(trace, everything=True).violations[0].unless


def test_skipped_checks_get_one_line_and_their_names_on_request(tmp_path, no_allowance):
    result = analyze(written(registers(400, keys=2, stale=True), tmp_path))
    assert "SKIPPED       10 optional checks (consistency, session); " in render(result)
    assert "session.monotonic-reads" in render(result, verbose=True)


def test_a_model_that_settles_an_undecided_required_one_is_not_optional(
    tmp_path, no_allowance, monkeypatch
):
    trace = written(causal_store(3000, sessions=10, keys=5, broken=True), tmp_path)
    gives_up = CheckResult(reasons=(Budget(60).spent,))
    monkeypatch.setattr(
        "tracekit.checks.consistency.linearizability.check._judge", lambda *_: gives_up
    )
    result = analyze(trace)
    assert answers(analyze(trace, brief=True)) == answers(result)
    assert result[LINEARIZABLE].verdict is Verdict.VIOLATED
    assert result[LINEARIZABLE].implied_by in ladder.implied(LINEARIZABLE)
