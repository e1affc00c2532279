"""Progress in a log names the work that is going on, and estimates its end from that work alone."""

import itertools
import random
import re
import sys
import threading
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from tests.checks.consistency.histories import trace_of
from tests.oracle.linearizability import Op
from tracekit.cli import text
from tracekit.cli.main import tracekit_command
from tracekit.inputs.whole.workers import count_tasks
from tracekit.trace.parquet import write_parquet


@pytest.mark.slow
def test_a_long_search_shows_its_own_check_and_budget(tmp_path, monkeypatch):
    rng = random.Random(3)
    ops = [Op("write", 0, None, "ok", 0, 1)]
    ops += [Op("cas", [rng.randrange(6), rng.randrange(6)], None, "ok", 2, 3) for _ in range(60)]
    write_parquet(trace_of(ops), tmp_path / "hard.parquet")
    monkeypatch.setattr(text, "PROGRESS_LINE_S", 0)
    done = CliRunner().invoke(
        tracekit_command, ["analyze", str(tmp_path / "hard.parquet"), "--budget", "3s"]
    )
    lines = [line for line in done.stderr.splitlines() if not line.startswith("reading")]
    pattern = r"consistency\.linearizable, searching within its 3 s budget: \d+%, about \d+ s left"
    assert lines and all(re.fullmatch(pattern, line) for line in lines)


def test_an_earlier_stage_does_not_count_toward_the_estimate(monkeypatch, capsys):
    seconds = itertools.chain([0, 0, 100, 130], itertools.repeat(130))
    monkeypatch.setattr(text, "time", SimpleNamespace(monotonic=lambda: next(seconds)))
    with text.stages() as advance:
        advance("reading", 0, 10)
        advance("checking", 1, 10)
        advance("checking", 4, 10)
    assert capsys.readouterr().err == "checking: 40%, about 60 s left\n"


def test_counting_tasks_draws_a_bar_without_a_thread(monkeypatch, capsys):
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(text, "PROGRESS_DELAY_S", 0)
    threads = set(threading.enumerate())
    with text.stages_and_tasks():
        count_tasks("checking 2,000 runs", 1, 2000)
        count_tasks("checking 2,000 runs", 1000, 2000)
        assert set(threading.enumerate()) <= threads, "workers could not be forked"
    assert re.search("checking 2,000 runs.*50%", capsys.readouterr().err)
