"""The result as text: it fits the terminal, however wide that is."""

from __future__ import annotations

from pathlib import Path

import pytest

from tracekit.analysis.whole import analyze
from tracekit.execution import Execution
from tracekit.report.lanes import lanes
from tracekit.report.overview import overview
from tracekit.report.terminal import render
from tracekit.trace.parquet import read_parquet

SAMPLES = Path(__file__).parents[2] / "sample_traces"


@pytest.mark.parametrize("name", ["raft-healthy", "lock-extended-after-expiry"])
def test_lines_fit_the_terminal(name: str) -> None:
    execution = Execution(read_parquet(SAMPLES / f"{name}.parquet"))
    result = analyze(execution)
    for width in (60, 61, 80, 137, 200):
        shown = [render(result, verbose=verbose, width=width) for verbose in (False, True)]
        shown += [overview(execution, width), lanes(execution, range(3), width=width)]
        lines = [
            line
            for text in shown
            for line in text.splitlines()
            if not line.startswith("RECORDED BY")
        ]
        assert max(map(len, lines)) <= width


def test_no_width_is_too_odd() -> None:
    execution = Execution(read_parquet(SAMPLES / "raft-figure8.parquet"))
    result = analyze(execution, check=("raft",))
    for width in (0, 1, 20, 59, 5000):
        assert render(result, verbose=True, width=width) and overview(execution, width), width


def test_of_many_violations_the_cause_is_explained_and_the_others_are_named() -> None:
    result = analyze(SAMPLES / "raft-lost-entry.parquet")
    brief = render(result)
    whole = render(result, verbose=True)
    wrong = [check for check in result.required if check.violations]
    named = [line.split()[1] for line in brief.splitlines() if line.startswith("VIOLATED")][1:]
    assert len(brief.splitlines()) <= 35
    assert named[0] == "raft.commit-current-term"
    assert sorted(named) == [check.check for check in wrong]
    assert brief.count("rule broken here") == 1
    assert whole.count("rule broken here") == sum(check.violations_total for check in wrong)
