"""The example of ``docs/development/adding-a-check.md`` works, and raises no false alarm on cut
logs.
"""

import importlib
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import combinations, product
from pathlib import Path
from types import ModuleType

import numpy as np
import pytest

from tests.support.deletions import only
from tests.support.examples import recording
from tracekit import vocabulary
from tracekit.execution import Execution, Options
from tracekit.results import CheckResult, Verdict
from tracekit.trace.trace import Trace

EXAMPLE = Path(__file__).parents[2] / "docs/examples/barrier"
VOCABULARY, RULE = ((EXAMPLE / name).read_text("utf-8") for name in ("vocabulary.py", "check.py"))
Judge = Callable[[Trace], CheckResult]


def barrier_round(number: int) -> str:
    return f"""
        a barrier.arrive barrier.round={number}
        a send here message=a{number} peer=b
        b barrier.arrive barrier.round={number}
        b send here message=b{number} peer=a
        a receive here message=b{number} peer=b
        a barrier.leave barrier.round={number}
        b receive here message=a{number} peer=a
        b barrier.leave barrier.round={number}
    """


CORRECT = barrier_round(1) + barrier_round(2)
NEVER_ARRIVES = (
    barrier_round(1) + "a barrier.arrive barrier.round=2\n a barrier.leave barrier.round=2"
)
ARRIVES_LATE = """
    a barrier.arrive barrier.round=1
    a barrier.leave barrier.round=1
    a send go message=1 peer=b
    b receive go message=1 peer=a
    b barrier.arrive barrier.round=1
"""


def declared_whole(events: str) -> Trace:
    trace = recording(events)
    coverage = {name: {"start": True, "end": True} for name in trace.processes}
    return replace(trace, run=replace(trace.run, coverage=coverage))


def cut_logs(indexed: bool) -> Iterator[Trace]:
    """The correct run with each log cut at either end or both, and nothing that says so."""
    trace = recording(CORRECT)
    logs = [np.flatnonzero(trace.process == code) for code in range(len(trace.processes))]
    pieces = [
        [log[start:end] for start, end in combinations(range(0, len(log) + 1, 2), 2)]
        for log in logs
    ]
    for kept in product(*pieces):
        yield only(trace, np.sort(np.concatenate(kept)), indexed)


@pytest.fixture
def load(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Callable[[str], Judge]]:
    """Installs the guide's vocabulary, and loads a rule without leaving it in the registry."""
    caches = [value for value in vars(vocabulary).values() if hasattr(value, "cache_clear")]
    (tmp_path / "barrier.py").write_text(VOCABULARY, "utf-8")
    monkeypatch.setattr(vocabulary, "__path__", [*vocabulary.__path__, str(tmp_path)])
    monkeypatch.setattr(importlib.import_module("tracekit.checks.rules.check"), "REGISTERED", {})
    for cache in caches:
        cache.cache_clear()

    def load_rule(source: str) -> Judge:
        module = ModuleType("barrier")
        monkeypatch.setitem(sys.modules, "barrier", module)
        exec(source, vars(module))
        return lambda trace: module.all_arrived(Execution(trace), Options())

    yield load_rule
    sys.modules.pop("tracekit.vocabulary.barrier", None)
    for cache in caches:
        cache.cache_clear()


def test_it_holds_on_a_correct_run(load: Callable[[str], Judge]) -> None:
    result = load(RULE)(recording(CORRECT))
    assert (result.verdict, result.examined) == (Verdict.HOLDS, {"departures": 4})


@pytest.mark.parametrize(
    ("trace", "number"), [(declared_whole(NEVER_ARRIVES), 2), (recording(ARRIVES_LATE), 1)]
)
def test_it_is_violated_on_a_broken_run(
    load: Callable[[str], Judge], trace: Trace, number: int
) -> None:
    (violation,) = load(RULE)(trace).violations
    assert violation.facts == {"process": "a", "round": number, "late": "b"}
    assert violation.events[-1].text == f"leaves barrier {number}"


@pytest.mark.slow
@pytest.mark.parametrize("indexed", [False, True])
def test_it_is_never_violated_on_a_correct_run_with_cut_logs(
    load: Callable[[str], Judge], indexed: bool
) -> None:
    judge = load(RULE)
    verdicts = {judge(trace).verdict for trace in cut_logs(indexed)}
    assert Verdict.UNKNOWN in verdicts
    assert Verdict.VIOLATED not in verdicts


def test_an_arrival_without_its_round_may_be_the_missing_one(load: Callable[[str], Judge]) -> None:
    assert (
        load(RULE)(declared_whole(NEVER_ARRIVES + "\n b barrier.arrive")).verdict is Verdict.UNKNOWN
    )


def test_the_other_policy_raises_the_false_alarm_that_the_guide_warns_of(
    load: Callable[[str], Judge],
) -> None:
    judge = load(RULE.replace("barriers.records(", "barriers.assumed_whole.records("))
    assert any(judge(trace).verdict is Verdict.VIOLATED for trace in cut_logs(indexed=False))
