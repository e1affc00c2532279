"""tracekit analyze --follow, in real processes and on real files."""

import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import jsonschema
import pytest

from tests.analysis.follow.command import SCHEMA, following
from tests.analysis.follow.logs import END, TEXT, append, as_text, call, header, line, only, rounds
from tests.record.support import ROOT, tracekit

LOG = Path("n1.jsonl")


@pytest.fixture(autouse=True)
def _apart(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "home"))


def states():
    return list(Path("home").glob("tracekit/*"))


@pytest.mark.slow
def test_a_log_appears_is_rotated_and_ends():
    lines = rounds(1, 9, stale=[3, 7])
    with following(LOG, "--format", "junit=junit.xml") as run:
        run.until("waiting for n1.jsonl, which does not exist yet")
        append(LOG, lines[:-600])
        run.until("c2 read 2")
        append(LOG.rename("n1.jsonl.1"), lines[-600:])
        append(LOG, rounds(9, 12, stale=[10]))
        run.until("c2 read 9")
        append(LOG, END)
        assert run.end() == 1
    assert [run.text.count(f"c2 read {value} from") for value in (2, 6, 9)] == [1, 1, 1]
    assert "3 violations in 22 operations" in run.text
    assert "c2 read 2" in Path("junit.xml").read_text() and not states()


@pytest.mark.slow
def test_a_silent_log_is_named_and_ctrl_c_gives_the_verdict():
    Path("m.toml").write_text(TEXT)
    append(Path("c1.log"), as_text(only("c1", rounds(1, 5))))
    append(Path("c2.log"), as_text(only("c2", rounds(1, 2))))
    with following(
        "c1.log", "c2.log", "--from", "m.toml", "--format", "jsonl", "--skew", "0"
    ) as run:
        run.until("6 events are waiting for")
        assert "c2.log" in run.text.splitlines()[-1] and "silent for" in run.text.splitlines()[-1]
        assert run.end(signal.SIGINT) == 0
    assert (
        any(note.startswith("c2.log had been silent") for note in run.objects[-1]["notes"])
        and not states()
    )


@pytest.mark.slow
def test_a_terminal_gets_one_status_line_and_a_run_without_events_is_unknown():
    controller, terminal = os.openpty()
    command = [
        sys.executable,
        "-m",
        "tracekit",
        "analyze",
        "--follow",
        str(LOG),
        "--format",
        "json",
    ]
    env = {**os.environ, "PYTHONPATH": str(ROOT)}
    shown = b""
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, stderr=terminal) as process:
        os.close(terminal)
        try:
            while (
                shown.count(b"\rfollowing: 0 events, no violations; waiting for n1.jsonl\x1b[K") < 3
            ):
                shown += os.read(controller, 1000)
        finally:
            process.send_signal(signal.SIGINT)
        result = json.loads(process.stdout.read())
    os.close(controller)
    jsonschema.validate(result, SCHEMA)
    assert (process.returncode, result["notes"], shown.count(b"\n")) == (
        3,
        ["n1.jsonl did not exist"],
        1,
    )


@pytest.mark.slow
def test_standard_input_can_be_followed():
    with following("-", "--format", "jsonl") as run:
        run.process.stdin.write(rounds(1, 4, stale=[3]).decode())
        run.process.stdin.flush()
        run.until("tracekit.finding/1")
        run.process.stdin.write(rounds(4, 6, stale=[5]).decode())
        run.process.stdin.close()
        assert run.end() == 1
    assert run.culprits == ["c2:5", "c2:9"] and run.objects[-1]["trace"]["events"] == 20


@pytest.mark.slow
def test_it_resumes_after_a_kill_and_a_rotation():
    arguments = LOG, "--format", "jsonl", "--horizon", 6
    append(LOG, rounds(1, 40, stale=[5, 38]))
    with following(*arguments) as first:
        first.until("156 events, 2 violations")
        append(LOG, rounds(40, 60, stale=[59]) + b'{"process"')
        first.until("236 events, 3 violations")
        first.end(signal.SIGKILL)
    append(LOG, rounds(60, 70, stale=[60])[len(b'{"process"') :])
    LOG.rename("n1.jsonl.1")
    append(LOG, rounds(70, 80, stale=[75]))
    with following(*arguments) as second:
        second.until("316 events, 5 violations")
        assert second.end(signal.SIGTERM) == 1
    append(LOG, rounds(80, 90, stale=[80]) + END)
    with following(*arguments) as third:
        assert third.end() == 1
    assert [run.culprits for run in (first, second, third)] == [
        ["c2:9", "c2:75", "c2:117"],
        ["c2:119", "c2:149"],
        ["c2:159"],
    ]
    result = third.objects[-1]
    assert "resuming after 316 events and 5 violations" in result["notes"][0]
    assert result["trace"]["events"] == 356 and not states()
    assert [check["violations_total"] for check in result["checks"] if check["required"]] == [6]


@pytest.mark.slow
@pytest.mark.parametrize(("is_numbered", "code"), [(False, 3), (True, 0)])
def test_after_a_truncation_only_seq_can_show_that_nothing_is_lost(is_numbered, code):
    lines = [line("n1", time=k, lamport=k + 1, seq=k if is_numbered else None) for k in range(9)]
    append(LOG, b"".join(lines[:3]))
    with following(LOG) as run:
        run.until("following: 3 events")
        append(LOG, b"".join(lines[3:6]))
        shutil.copy(LOG, "n1.jsonl.1")
        LOG.write_bytes(b"".join(lines[6:]) + END)
        assert run.end() == code
    assert "9 events" in run.text and ("lines may have been lost" in run.text) != is_numbered


@pytest.mark.slow
def test_a_state_belongs_to_its_logs_and_settings(capsys):
    append(LOG, rounds(1, 4))
    with following(LOG, "--state", "state") as run:
        run.until("following: 12 events")
        assert tracekit("analyze", "--follow", LOG, "--state", "state") == 2
        assert "another tracekit process is using" in capsys.readouterr().err
        assert run.end(signal.SIGINT) == 0
    assert Path("state").stat().st_mode & 0o077 == 0, "it has lines of the log"
    saved = Path("state").read_bytes()
    for contents, arguments, words in [
        (saved, ["n2.jsonl"], "for other logs"),
        (saved, [LOG, "--skew", "5ms"], "with other settings"),
        (saved.replace(b"state/2", b"state/3"), [LOG], "in another format"),
        (saved[:-20], [LOG], "is damaged"),
        (b"my notes\n", [LOG], "is not a state"),
    ]:
        Path("state").write_bytes(contents)
        assert tracekit("analyze", "--follow", *arguments, "--state", "state") == 2
        assert words in capsys.readouterr().err and Path("state").read_bytes() == contents
    Path("state").write_bytes(saved + b'["torn')
    LOG.write_bytes(rounds(7, 9) + END)
    assert tracekit("analyze", "--follow", LOG, "--state", "state") == 3
    assert "was gone after the restart" in capsys.readouterr().err
    assert not list(Path().glob("state*"))


@pytest.mark.slow
def test_a_new_run_does_not_resume_from_the_default_state(capsys):
    append(LOG, rounds(1, 4, stale=[2]))
    with following(LOG) as run:
        run.until("following: 12 events")
        assert run.end(signal.SIGTERM) == 1
    LOG.write_bytes(rounds(1, 6) + END)
    assert tracekit("analyze", "--follow", LOG) == 0
    assert "starting from the beginning" in capsys.readouterr().err and not states()


@pytest.mark.slow
def test_the_baseline_accepts_what_it_lists(capsys):
    append(LOG, rounds(1, 9, stale=[3]) + END)
    assert (
        tracekit("analyze", "--follow", LOG, "--baseline", "known.json", "--update-baseline") == 0
    )
    capsys.readouterr()
    assert tracekit("analyze", "--follow", LOG, "--baseline", "known.json") == 0
    assert "c2 read" not in capsys.readouterr().out
    LOG.write_bytes(rounds(1, 9, stale=[3, 5]) + END)
    assert tracekit("analyze", "--follow", LOG, "--baseline", "known.json") == 1
    assert capsys.readouterr().out.count("c2 read") == 1


@pytest.mark.slow
def test_control_sequences_from_a_log_are_not_printed(capsys):
    name = "\x1b[2J##[error]c"
    append(
        LOG,
        call(name, "write", 1, 10) + call(name, "write", 2, 20) + call(name, "read", 1, 30) + END,
    )
    assert tracekit("analyze", "--follow", LOG) == 1
    out = capsys.readouterr().out
    assert "read 1" in out and "\x1b" not in out and "##[" not in out


@pytest.mark.slow
def test_a_log_with_only_an_end_marker_counts_as_ended(capsys):
    append(LOG, rounds(1, 3) + END)
    append(Path("idle.jsonl"), header() + END.strip())
    assert tracekit("analyze", "--follow", LOG, "idle.jsonl") == 0
    assert tracekit("analyze", "--follow", "idle.jsonl") == 3


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (["--follow", LOG, "--report", "r.html"], "--report cannot be used with --follow"),
        (["--follow", LOG, "--engine", "dask"], "--engine cannot be used"),
        (["--follow", LOG, "--separate"], "--separate cannot be used"),
        (["--follow", LOG, "--horizon", -1], "negative"),
        (["--follow", LOG, "--state", LOG], "would overwrite an input file"),
        (["--follow", "-", "--state", "state"], "cannot be resumed"),
        (["--follow", "."], "a folder cannot be followed"),
        (["--follow", LOG, "n1.jsonl.1"], "looks like a rotated file of n1.jsonl"),
        (["--follow", "*.log"], "no file matches"),
        (
            ["--follow", ROOT / "sample_traces/raft-figure8.parquet"],
            "Parquet cannot be read while it grows",
        ),
        ([LOG, "--state", "state"], "add --follow"),
    ],
)
def test_inputs_and_options_that_cannot_be_followed_are_refused(arguments, words, capsys):
    append(LOG, rounds(1, 3) + END)
    assert tracekit("analyze", *arguments) == 2
    assert words in capsys.readouterr().err and not states()


@pytest.mark.slow
@pytest.mark.parametrize(("stale", "code"), [([], 3), ([2], 1)])
def test_deleting_a_log_prevents_a_pass_but_keeps_its_violation(stale, code):
    append(LOG, rounds(1, 4, stale=stale))
    with following(LOG) as run:
        run.until("following: 12 events")
        LOG.unlink()
        assert run.end(signal.SIGINT) == code
    assert "n1.jsonl was deleted" in run.text
