"""Terms and indexes are kept in 32 bits if they all fit, which changes no result."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tracekit.analysis.whole import analyze
from tracekit.checks.raft.state import ServerStates
from tracekit.execution import Execution
from tracekit.trace.builder import TraceBuilder

SAMPLES = sorted((Path(__file__).parents[3] / "sample_traces").glob("raft*.parquet"))


def findings(path: Path) -> list[Any]:
    return [
        (c.check, c.verdict, c.examined, c.reasons, c.violations)
        for c in analyze(path, check="raft.*").checks
    ]


@pytest.mark.sweep(slow=11)
@pytest.mark.parametrize("path", SAMPLES, ids=lambda path: path.stem)
def test_wide_integers_give_the_same_results(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    usual = findings(path)
    monkeypatch.setattr(ServerStates, "narrow", np.int64)
    assert findings(path) == usual


@pytest.mark.parametrize("field", ["raft.term", "raft.entry_terms"])
@pytest.mark.parametrize(
    ("value", "kind"), [(7, np.int32), (2**31, np.int64), (-(2**40), np.int64)]
)
def test_one_large_number_makes_all_arrays_wide(field: str, value: int, kind: type[Any]) -> None:
    builder = TraceBuilder()
    recorded = [value] if field == "raft.entry_terms" else value
    builder.add({"process": "n1", "kind": "internal", "raft.commit": 1, field: recorded})
    assert ServerStates(Execution(builder.build())).commit.dtype == kind
