"""A large log of prose is checked in parts only if that loses no verdict."""

from dataclasses import replace
from pathlib import Path

import pytest

from tracekit.analysis import analyst
from tracekit.analysis.batch import Batch
from tracekit.analysis.parts import undecided_prose
from tracekit.analysis.parts.merging import Merged
from tracekit.analysis.result import RunResult
from tracekit.base.statements import Statement, Why
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files
from tracekit.results import Verdict

pytestmark = pytest.mark.slow

LINE = "2026/03/02 14:00:{:02}.000 Node {} became leader in term {}\n"
ELECTIONS = [LINE.format(term, term % 3, term) for term in range(1, 50)]
DAMAGED = [*ELECTIONS[:5], "2026/03/02 14:00:05.500 No\n", *ELECTIONS[5:]]


@pytest.fixture(autouse=True)
def every_log_is_large(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(analyst, "LARGE_PROSE", 0)
    monkeypatch.setattr(undecided_prose, "START", 1000)


def check(folder: Path, lines: list[str]) -> RunResult:
    log = folder / "run.log"
    log.write_text("".join(lines), encoding="utf-8")
    with analyst.Analyst() as checker:
        inputs = checker.read(Files({str(log): log}, {str(log)}), Config())
        [(_, result)] = Batch(checker, Config()).check(inputs.runs)
    assert isinstance(result, RunResult)
    return result


def test_an_undecided_log_is_split_and_keeps_its_summary(tmp_path: Path) -> None:
    result = check(tmp_path, DAMAGED)
    assert result.verdict is Verdict.UNKNOWN
    assert result.cuts
    assert result.log_summary


@pytest.mark.parametrize(
    ("lines", "verdict"),
    [(ELECTIONS, Verdict.HOLDS), ([*DAMAGED, LINE.format(50, 2, 49)], Verdict.VIOLATED)],
)
def test_a_verdict_comes_from_the_whole_log(
    tmp_path: Path, lines: list[str], verdict: Verdict
) -> None:
    result = check(tmp_path, lines)
    assert result.verdict is verdict
    assert not result.cuts


@pytest.mark.parametrize("why", [Why.OTHER_PART, Why.MEMORY, Why.EVENTS_MISSING])
def test_a_doubt_from_splitting_asks_for_the_whole_log(tmp_path: Path, why: Why) -> None:
    result = check(tmp_path, DAMAGED)
    merged = Merged(result.required[0])
    merged.doubt(Statement(why, "a part lacks something"))
    assert not undecided_prose.stays_undecided(replace(result, checks=(merged.result(),)))
