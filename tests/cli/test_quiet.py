"""What the terminal shows unasked, the time in its last line, and Ctrl-C."""

import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

import tracekit as library
from tracekit.base.statements import plain_of
from tracekit.inputs.find.samples import samples
from tracekit.report.terminal import render
from tracekit.trace.provenance.guesses import guesses_among

WAITING = """
import sys, time
import tracekit.analysis.whole
from tracekit.cli.main import main

run = tracekit.analysis.whole._run

def wait(*arguments):
    tracekit.analysis.whole._run = run
    print("checking", file=sys.stderr, flush=True)
    for _ in range(600):  # A signal just before one long sleep would not end it.
        time.sleep(0.1)

tracekit.analysis.whole._run = wait
main()
"""
SLOW_READER = """
import time
import tracekit.cli.checking as checking
from tracekit.cli.main import main

read = checking.read_with_progress
checking.read_with_progress = lambda *arguments: time.sleep(3) or read(*arguments)
main()
"""
ENVIRONMENT = {**os.environ, "PYTHONPATH": str(Path(__file__).parents[2])}


@pytest.mark.slow
def test_the_first_command_of_the_readme_prints_ten_lines(tracekit):
    tracekit("simulate", "raft", "--nodes", "5", "--seed", "7", "-o", "run.parquet")
    lines = tracekit("analyze", "run.parquet").stdout.splitlines()
    assert len(lines) <= 10
    assert re.findall(r"^[A-Z]{4,}", "\n".join(lines), re.MULTILINE) == [
        "HOLDS",
        "NOTABLE",
        "READ",
        "ASSUMES",
    ]
    assert "messages overtaken" in tracekit("analyze", "run.parquet", "-v").stdout


@pytest.mark.slow
def test_every_healthy_sample_fits_in_ten_lines():
    healthy = [sample["name"] for sample in samples() if sample["verdict"] == "holds"]
    healthy.remove("spans-slow-checkout")  # Spans are read for their waterfall.
    shown = {name: render(library.analyze(name)) for name in healthy}
    assert len(shown) > 15
    assert {name: text for name, text in shown.items() if len(text.splitlines()) > 8} == {}


def test_only_a_routine_guess_is_left_out_of_a_pass():
    result = library.analyze([("a", "write", "x", 1, 0, 1), ("b", "read", "x", 1, 2, 3)])
    guesses = [guess["chosen"] for guess in result.to_json()["guesses"]]
    assert result and guesses
    assert all(guess in " ".join(render(result, verbose=True).split()) for guess in guesses)
    shown = " ".join(render(result).split())
    left_out = [one for one in guesses_among(result.rests_on) if plain_of(one) not in shown]
    assert [guess.chosen for guess in left_out] == ["the recording is complete"]


@pytest.mark.slow
def test_the_time_includes_reading(tmp_path):
    command = [sys.executable, "-c", SLOW_READER, "analyze", "raft-healthy"]
    done = subprocess.run(
        command, cwd=tmp_path, env=ENVIRONMENT, capture_output=True, text=True, timeout=120
    )
    assert float(re.search(r"([\d.]+) s, exit 0", done.stdout)[1]) >= 3


@pytest.mark.slow
def test_ctrl_c_ends_all_runs(tracekit, tmp_path):
    tracekit("simulate", "raft", "--operations", "5", "-o", "a.parquet")
    for name in "bcd":
        (tmp_path / f"{name}.parquet").write_bytes((tmp_path / "a.parquet").read_bytes())
    command = [sys.executable, "-c", WAITING, "analyze", ".", "--format", "json=result.json"]
    with subprocess.Popen(
        command,
        cwd=tmp_path,
        env=ENVIRONMENT,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.default_int_handler),
    ) as process:
        assert process.stderr.readline() == "checking\n"
        process.send_signal(signal.SIGINT)
        out, err = process.communicate(timeout=60)
    assert process.returncode == 3
    assert "interrupted: 3 runs not checked" in err and "4 runs: 4 unknown" in out
    runs = json.loads((tmp_path / "result.json").read_text())["runs"]
    assert [[check["check"] for check in run["checks"]] for run in runs[1:]] == [
        ["not-checked"]
    ] * 3
