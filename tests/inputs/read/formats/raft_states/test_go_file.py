"""Compiles the file of ``tracekit record raft``, and checks what it prints."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import tracekit
from tests.support.manual import ROOT
from tracekit.trace.origins.runner_tests import marked_test

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(
        not shutil.which("go") and not os.environ.get("TRACEKIT_CI"), reason="needs Go"
    ),
]


@pytest.fixture
def lab(tmp_path):
    folder = shutil.copytree(ROOT / "docs/examples/lab", tmp_path / "lab")
    shutil.copy(Path(__file__).with_name("hard_test.go"), folder)
    source = subprocess.check_output([sys.executable, "-m", "tracekit", "record", "raft"])
    (folder / "tracekit.go").write_bytes(source)
    return folder


def run(lab, *command):
    done = subprocess.run(command, cwd=lab, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


def test_the_file_is_formatted_and_passes_vet(lab):
    assert run(lab, "gofmt", "-l", ".") == ""
    assert run(lab, "go", "vet") == ""


@pytest.mark.parametrize("options", [(), ("-v", "-race")])
def test_each_test_gets_its_own_verdict(lab, options):
    output = run(lab, "go", "test", *options)
    assert "DATA RACE" not in output
    (lab / "out.log").write_text(output)
    traces = {marked_test(one.run).name: one for one in tracekit.read_traces(lab / "out.log")}
    results = {name: tracekit.analyze(trace) for name, trace in traces.items()}

    failed = {name for name, trace in traces.items() if marked_test(trace.run).has_failed}
    assert failed == {"TestCatchUp", "TestDeadlock"}
    (violation,) = results.pop("TestLateMessage").violations
    assert "This happened in AppendEntries, in raft.go." in violation.summary
    assert [str(result.verdict) for result in results.values()] == ["holds"] * 6
    notes = [note.text for note in results["TestDeadlock"].stall.notes]
    assert "S2 never released its lock. It took it in CommitNext, in raft.go." in notes
