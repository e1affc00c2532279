"""A brief analysis does less work, but gives a run the same verdicts for the same reasons."""

import pytest

from benchmarks.workloads.objects import appended_texts, causal_store, registers
from tests.support.samples import FOLDER, NAMES
from tracekit.analysis.whole import analyze
from tracekit.base.statements import code_of
from tracekit.execution import counting_budgets
from tracekit.inputs.whole.one_file import read_trace

HISTORIES = {
    "appends": lambda: appended_texts(200, clients=3, keys=4, stale_share=0.2),
    "registers": lambda: registers(400, keys=2, stale=True),
    "sessions": lambda: causal_store(3000, sessions=10, keys=5, broken=True),
}


def outline(result):
    verdicts = {
        check.check: (check.verdict, list(map(code_of, check.reasons))) for check in result.required
    }
    first = [(one.check, one.anomaly, one.culprit) for one in result.violations[:1]]
    return verdicts, first, result.stall


def record(name, folder):
    HISTORIES[name]().parquet(folder / "run.parquet")
    return read_trace(folder / "run.parquet")


@pytest.mark.sweep(quick=1, slow=33)
@pytest.mark.parametrize("name", NAMES)
def test_a_sample_keeps_its_verdicts_and_its_first_finding(name):
    trace = read_trace(FOLDER / f"{name}.parquet")
    assert outline(analyze(trace, brief=True)) == outline(analyze(trace))


@pytest.mark.slow
@pytest.mark.parametrize("expect", [None, "causal", "linearizable"])
@pytest.mark.parametrize("name", HISTORIES)
def test_a_history_keeps_its_verdicts_and_its_first_finding(name, expect, tmp_path):
    trace = record(name, tmp_path)
    full = analyze(trace, expect=expect)
    assert outline(analyze(trace, expect=expect, brief=True)) == outline(full)


def test_witnesses_are_neither_minimized_nor_drawn(tmp_path):
    trace = record("appends", tmp_path)
    with counting_budgets() as full:
        assert analyze(trace).violations[0].moment
    with counting_budgets() as brief:
        violations = analyze(trace, brief=True).violations
    assert not any(one.moment or one.facts["minimal"] for one in violations)
    assert sum(budget.steps for budget in brief) < sum(budget.steps for budget in full) / 2


def test_optional_models_run_only_if_everything_is_asked_for(tmp_path):
    trace = record("registers", tmp_path)
    assert "consistency.causal" not in analyze(trace, brief=True)
    assert "consistency.causal" in analyze(trace, brief=True, everything=True)
