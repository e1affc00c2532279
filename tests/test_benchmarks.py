"""The recordings of ``python -m benchmarks``, made small: they are what the table says, for tracekit and its peers."""

from __future__ import annotations

from pathlib import Path

import pytest

from benchmarks import recordings
from benchmarks.__main__ import ONE, Line, compare
from tracekit.analysis import analyze
from tracekit.execution import Options
from tracekit.results import Verdict

LINEARIZABLE = "consistency.linearizable"


@pytest.mark.parametrize(("effect", "model"), [
    (recordings.registers(3), "register"), (recordings.cas_registers(3), "cas-register"),
    (recordings.container("enq", "deq"), "queue"), (recordings.container("push", "pop"), "stack"),
])  # fmt: skip
def test_calls_are_linearizable(tmp_path: Path, effect: recordings.Effect, model: str) -> None:
    recordings.calls(tmp_path / "run", 1000, 10, effect)
    assert analyze(tmp_path / "run.parquet", check=LINEARIZABLE, options=Options(model=model))
    if model in ("queue", "stack"):
        assert analyze(tmp_path / "run.fastlin", check=LINEARIZABLE)


def test_a_stale_read_is_none(tmp_path: Path) -> None:
    recordings.calls(tmp_path / "run", 1000, 10, recordings.registers(3), stale=True)
    result = analyze(tmp_path / "run.parquet", check=LINEARIZABLE, options=Options(model="register"))
    assert result.verdict is Verdict.VIOLATED


def test_stores_and_clocks_are_right(tmp_path: Path) -> None:
    recordings.causal(tmp_path / "run", 1000, 5)
    assert analyze(tmp_path / "run.parquet", check="consistency.causal-convergence")
    assert (tmp_path / "run.awdit").read_text().count("=====") == 4
    recordings.crowd(tmp_path / "crowd.parquet", 1000, 200)
    assert analyze(tmp_path / "crowd.parquet")


@pytest.mark.parametrize("name", ["nested.jsonl", "pairs.log", "shiviz.log"])
def test_logs_are_read(tmp_path: Path, name: str) -> None:
    make = recordings.RECORDINGS[name]
    make.func(tmp_path / name, 1000, **{key: value for key, value in make.keywords.items() if key != "n"})  # type: ignore[attr-defined]
    from tracekit.inputs.reading import read_trace

    trace = read_trace(tmp_path / name, None if name == "shiviz.log" else str((tmp_path / name).with_suffix(".toml")))
    assert len(trace) == 1000 and not trace.set_aside.count


@pytest.mark.parametrize(
    ("peer", "told"), [("cat", "GiB"), ("sh -c 'kill -9 $$'", "ended with -9"), ("", "is not set")]
)
def test_a_line_beside_a_peer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, peer: str, told: str) -> None:
    recordings.calls(tmp_path / "run", 100, 2, recordings.registers(3))
    monkeypatch.setenv("PORCUPINE", peer)
    ours, theirs = compare(Line("registers", "run", ONE, "PORCUPINE"), tmp_path).split("PORCUPINE")
    assert "holds" in ours and told in theirs
