"""No file hangs or harms us: very many processes, hostile texts and expressions, outputs that
cannot be written.
"""

import json
import os
import subprocess
import sys
import tracemalloc
from dataclasses import dataclass, replace
from itertools import combinations
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from benchmarks import recordings
from benchmarks.workloads.objects import registers
from benchmarks.workloads.schedule import Schedule
from tests.support.manual import run_line
from tests.support.platforms import needs_linux
from tracekit import Execution, Recorder, Run, TracekitError, Verdict, analyze, read_trace
from tracekit.base import memory
from tracekit.checks.consistency.causal.order import chains_of
from tracekit.order.physical_clocks.skew import UNDECLARED, Skew
from tracekit.registry import exports
from tracekit.report.html.charts import messages
from tracekit.report.html.page import render_report
from tracekit.report.html.scripts import page_style
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.columns import Column
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole

HIDDEN = "\x7f\x9b\u202e\u2066"


def shell(line: str, folder: Path) -> subprocess.CompletedProcess[str]:
    line = line.replace("tracekit ", f"{sys.executable} -B -m tracekit ")
    return subprocess.run(
        ["bash", "-c", line], cwd=folder, capture_output=True, text=True, check=False
    )


class TestManyProcesses:
    @pytest.mark.slow
    def test_nothing_is_as_large_as_all_pairs(self, tmp_path: Path) -> None:
        recordings.crowd(tmp_path / "run.parquet", 30_000, 30_000)
        trace = read_trace(tmp_path / "run.parquet")
        execution = Execution(
            replace(trace, columns={**trace.columns, "time_ns": Column(np.arange(len(trace)))})
        )
        tracemalloc.start()
        try:
            result = analyze(execution.trace)
            order = execution.happens_before
            assert result and not any(check.verdict is Verdict.UNKNOWN for check in result.checks)
            assert messages(execution) and len(order.past(len(trace) - 1)) and len(order.future(0))
            beside = order.concurrent(20_000, np.arange(len(trace))).sum()
            assert len(order.past(20_000)) + len(order.future(20_000)) + beside == len(trace) - 1
            assert tracemalloc.get_traced_memory()[1] < 200e6
        finally:
            tracemalloc.stop()

    def test_channels_beyond_32_bits_are_matched(self) -> None:
        names = tuple(f"p{k}" for k in range(50_000))
        builder = TraceBuilder(names, Run(channels={"fifo": True, "reliable": True}))
        builder.add({"process": names[-1], "kind": "send", "peer": "p0"})
        builder.add({"process": "p0", "kind": "receive", "peer": names[-1]})
        assert Execution(builder.build()).messages.send_of.tolist() == [-1, 0]

    @pytest.mark.slow
    def test_sessions_times_events_beyond_32_bits_keep_their_order(self, tmp_path: Path) -> None:
        history = registers(40_000, keys=1000)
        ticks = 2 * np.arange(40_000)
        schedule = Schedule(np.random.default_rng(1).integers(0, 30_000, 40_000), ticks, ticks + 1)
        replace(history, schedule=schedule).parquet(tmp_path / "run.parquet")
        chains = chains_of(Execution(read_trace(tmp_path / "run.parquet")))
        assert (np.diff(chains.operation[chains.as_recorded]) > 0).all()

    @given(
        st.lists(st.sampled_from(["h", "g", None, 1, 5]), min_size=1, max_size=5),
        st.sampled_from([None, 3]),
    )
    def test_bounds_on_skew_against_all_pairs(self, said: list[Any], common: int | None) -> None:
        names = tuple("abcde"[: len(said)])
        every = np.arange(len(said))
        clocks = {
            name: s if isinstance(s, str) else {"skew_ns": s}
            for name, s in zip(names, said, strict=True)
            if s
        }
        run = Run(clocks=clocks, bounds={"skew_ns": common} if common else {})
        skew = Skew.declared(TraceBuilder(names, run).build())

        def bound(one: Any, other: Any) -> int:
            own = max(one, other) if isinstance(one, int) and isinstance(other, int) else UNDECLARED
            return 0 if isinstance(one, str) and one == other else min(own, common or UNDECLARED)

        pairs = {(a, b): bound(said[a], said[b]) for a, b in combinations(every, 2)}
        declared = {pair: ns for pair, ns in pairs.items() if ns < UNDECLARED}
        assert (
            all(skew[a, b] == skew[b, a] == ns for (a, b), ns in pairs.items())
            and not skew[every, every].any()
        )
        assert skew.largest(every) == max(pairs.values(), default=0)
        assert skew.largest_declared(every) == max(declared.values(), default=0)
        assert skew.bounded.tolist() == [any(p in pair for pair in declared) for p in every]

    def test_the_limit_of_a_container_counts(
        self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        (tmp_path / "none").write_text("max\n")
        (tmp_path / "tight").write_text("1000\n")
        monkeypatch.setattr(
            memory, "CONTAINER", [tmp_path / name for name in ("absent", "none", "tight")]
        )
        with pytest.raises(TracekitError, match="TK114"):
            read_trace("raft-healthy")


class TestHostileStrings:
    """Each of the long ones would take far more time than a test has."""

    @pytest.mark.slow
    def test_an_expression_that_looks_to_the_end_for_each_event(
        self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr("tracekit.inputs.read.formats.shiviz.SEARCH_LIMIT_S", 0.2)
        header = r"(?<host>a)(?<clock>)(?<event>(.|\s)*done|)"
        (tmp_path / "x.log").write_text(f"{header}\n\n" + ("a" * 99 + "\n") * 10_000)
        done = run_line("tracekit analyze x.log", tmp_path)
        assert done.returncode == 2 and "TK203" in done.stderr and "timed out" in done.stderr

    @pytest.mark.slow
    def test_a_long_expression(self, tmp_path: Path) -> None:
        (tmp_path / "x.log").write_text(
            "(?<host>a)(?<clock>b)(?<event>c)" + "[" * 10**6 + "\n\nabc"
        )
        with pytest.raises(TracekitError, match="at most 4000 characters"):
            read_trace(tmp_path / "x.log")

    @pytest.mark.slow
    @pytest.mark.parametrize("field", ['vclock = "x"', 'time_ns = { column = "x", unit = "ms" }'])
    def test_a_long_value(self, tmp_path: Path, field: str) -> None:
        values = ["a=1" if "vclock" in field else "5", "1" * 10**6 + "!"]
        (tmp_path / "x.jsonl").write_text(
            "\n".join(json.dumps({"p": "a", "k": "internal", "x": x}) for x in values)
        )
        (tmp_path / "x.toml").write_text(f'[event]\nprocess = "p"\nkind = "k"\n{field}\n')
        assert read_trace(tmp_path / "x.jsonl", str(tmp_path / "x.toml")).set_aside.count == 1

    @pytest.fixture
    def log(self, tmp_path: Path) -> Path:
        with Recorder(
            tmp_path / "x.jsonl", f"p{HIDDEN}", Run(command=f"curl evil{HIDDEN}")
        ) as recorder:
            recorder.event(f"n{HIDDEN}")
        return recorder.path

    @pytest.mark.parametrize("export", ["tracekit-jsonl", "perfetto", "otlp-json"])
    def test_exports_write_controls_as_codes(self, log: Path, export: str) -> None:
        exports()[export].write(read_trace(log), log.with_name("out"))
        text = log.with_name("out").read_text()
        assert not set(text) & set(HIDDEN) and json.dumps(f"n{HIDDEN}") in text

    @pytest.mark.slow
    def test_sql_writes_controls_as_codes(self, log: Path) -> None:
        text = shell(
            "tracekit sql x.jsonl 'select name from events' --format json", log.parent
        ).stdout
        assert not set(text) & set(HIDDEN) and json.loads(text) == [{"name": f"n{HIDDEN}"}]

    def test_the_page_gives_a_command_as_the_words_of_the_trace(self, log: Path) -> None:
        page = render_report(analyze(log), Execution(read_trace(log)))
        assert (
            page.count("<code>curl")
            == page.count("the trace says it was recorded by <code>curl")
            == 1
        )


class TestOutputs:
    @pytest.mark.slow
    @pytest.mark.parametrize(
        "line",
        [
            "ln -s loop loop; {} --report loop",
            "{} --report r.html --assets /dev/null/x",
            "ulimit -f 0; {} --baseline b.json --update-baseline",
            "ulimit -f 0; {} --report r.html --assets .",
        ],
    )
    def test_the_verdict_and_old_files_survive(self, tmp_path: Path, line: str) -> None:
        old = page_style()[:100]
        (tmp_path / "style.css").write_text(old)
        done = shell(line.format("tracekit analyze raft-figure8 --format json"), tmp_path)
        assert (
            done.returncode == 2
            and "TK109" in done.stderr
            and "raft.commit-current-term" in done.stdout
        )
        assert (tmp_path / "style.css").read_text() == old and not list(tmp_path.glob("*.partial"))

    @pytest.mark.slow
    def test_other_outputs_survive_a_full_disk(self, tmp_path: Path) -> None:
        done = shell(
            "tracekit analyze raft-figure8 --format sarif=/dev/full --format junit=/dev/stdout",
            tmp_path,
        )
        assert done.returncode == 2 and "TK109" in done.stderr and "<testsuites" in done.stdout

    @pytest.mark.slow
    @pytest.mark.parametrize("redirected", [">/dev/full", "&>/dev/full"])
    @needs_linux
    def test_a_full_disk_is_not_a_violation(self, tmp_path: Path, redirected: str) -> None:
        assert shell(f"tracekit analyze raft-healthy {redirected}", tmp_path).returncode == 2

    def test_a_private_file_with_a_long_name_stays_private(self, tmp_path: Path) -> None:
        path = tmp_path / ("x" * 255)
        path.touch(0o600)
        write_whole(path, lambda file: file.write(b"new"), kinds.REPORT)
        assert (path.read_text(), path.stat().st_mode & 0o777) == ("new", 0o600)

    def test_a_recorder_closed_right_after_a_full_disk(self, tmp_path: Path) -> None:
        write = os.write
        with Recorder(tmp_path / "x.jsonl", "a") as recorder:
            recorder.event("kept")
            with pytest.MonkeyPatch.context() as full, pytest.raises(OSError, match="space"):
                full.setattr(os, "write", lambda file, data: write(file, data[:20]))
                recorder.event("lost")
        assert analyze(recorder.path) and read_trace(recorder.path).complete

    def test_nan_within_a_dataclass_is_recorded(self, tmp_path: Path) -> None:
        @dataclass
        class Load:
            mean: float

        with Recorder(tmp_path / "x.jsonl", "a") as recorder:
            recorder.event("e", {"demo.load": Load(float("nan"))})
        assert '{"mean":"NaN"}' in recorder.path.read_text()


def test_only_holds_is_truthy() -> None:
    assert list(filter(None, Verdict)) == [Verdict.HOLDS]
