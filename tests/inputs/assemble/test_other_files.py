"""A verdict must survive the files that were checked apart from a run, or skipped beside it."""

import json
from pathlib import Path
from random import Random

import pytest

from tests.report.logs import calls
from tracekit.cli.main import main

LOCK = ("[{process}] acquired {lock} => grant", "[{process}] releasing {lock} => release")
STORE = (
    "[{process}] put {key} {value} took {took_ms}ms => write",
    "[{process}] get {key} {value} took {took_ms}ms => read",
)
HOSTS = [("web1.log", "web2.log"), ("east/app.log", "west/app.log")]


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(path, text):
    Path(path).parent.mkdir(exist_ok=True)
    Path(path).write_text(text)


def run(*arguments):
    with pytest.raises(SystemExit) as stop:
        main(["analyze", *arguments])
    return stop.value.code


def analyze(logs, templates, *options):
    """Returns the exit code for some logs, whose lines are pairs of a second and a text."""
    for path, lines in logs.items():
        stamped = (f"2026-03-04 10:00:{second:02}.113 [T-1] {text}\n" for second, text in lines)
        write(path, "".join(stamped))
    described = [word for template in templates for word in ("--line", template)]
    return run(*logs, *described, *options)


def held(*periods):
    verbs = ("acquired jobs", "releasing jobs")
    return [line for period in periods for line in zip(period, verbs, strict=True)]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("seed", range(6))
def test_a_correct_store_on_two_hosts_is_never_accused(seed):
    draw = Random(seed)
    files = HOSTS[seed % 2]
    logs = {file: [] for file in files}
    for value in range(8):
        logs[files[value % 2]].append((2 * value, f"put x {value} took 2ms"))
        logs[draw.choice(files)].append((2 * value + 1, f"get x {value} took 2ms"))
    assert analyze(logs, STORE) in (0, 3)
    assert analyze(logs, STORE, "--join") == 0


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("files", HOSTS)
@pytest.mark.parametrize(("second", "apart", "joined"), [
    ([(2, 7), (12, 13)], 3, 1),
    ([(10, 15), (16, 30)], 3, 1),
    ([(6, 7), (12, 13)], 0, 0),
])  # fmt: skip
def test_a_lock_must_also_hold_across_hosts(files, second, apart, joined):
    logs = {files[0]: held((0, 5), (8, 11)), files[1]: held(*second)}
    assert analyze(logs, LOCK) == apart
    assert analyze(logs, LOCK, "--join") == joined


def test_a_violation_on_one_host_stands():
    stale = [(0, "put x 1 took 2ms"), (2, "put x 2 took 2ms"), (4, "get x 1 took 2ms")]
    assert analyze({"web1.log": stale, "web2.log": [(3, "get x 2 took 2ms")]}, STORE) == 1


def test_joining_does_not_split_a_process_that_logs_to_two_files():
    grants = [(0, "acquired jobs"), (4, "acquired jobs")]
    releases = [(2, "releasing jobs"), (6, "releasing jobs")]
    assert analyze({"out.log": grants, "err.log": releases}, LOCK, "--join") == 2


@pytest.mark.parametrize(("stray", "text", "read", "exit_code"), [
    ("bob.log", "something else\n", 2, 3),
    ("below/bob.log", "something else\n", 2, 3),
    ("bob.log", "something else\n", 1, 1),
    ("bob.log", "", 2, 0),
    ("bob.md", "something else\n", 2, 0),
    ("README.log", "something else\n", 2, 0),
])  # fmt: skip
def test_a_skipped_file_with_the_extension_of_a_log_blocks_a_pass(stray, text, read, exit_code):
    events = [
        {"process": "ann", "kind": kind, "f": f, "key": "x", "value": value}
        for f, value in (("write", 1), ("write", 2), ("read", read))
        for kind in ("invoke", "ok")
    ]
    write("run/ann.log", "".join(f"{json.dumps(event)}\n" for event in events))
    write(f"run/{stray}", text)
    assert run("run") == exit_code


@pytest.mark.slow
def test_a_guessed_log_says_which_skipped_file_prevents_its_pass(capsys):
    write("logs/api.log", "\n".join(calls(3)) + "\n")
    write("logs/tls.log", "certificate renewed\n")
    assert run("logs/api.log", "logs") == 3
    assert "tls.log could not be read" in " ".join(capsys.readouterr().out.split())
