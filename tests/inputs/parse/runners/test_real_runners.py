"""Runs go test, pytest and unittest, and checks what they print."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

import tracekit
from tests.inputs.read.descriptions.support import HOLDS, LEADER, UNKNOWN, VIOLATED, command
from tracekit.cli.main import main

pytestmark = pytest.mark.slow

SOURCE = Path(__file__).with_name("depot_test.go")
SUITE = """
import itertools, logging, os, unittest

clusters = itertools.count(1)
logging.basicConfig(format="%(levelname)s %(message)s")
say = print if os.environ.get("SAY") == "print" else logging.warning

def work():
    n = next(clusters)
    lines = [f"n{n} leads term 1", "c1 got nil", f"c1 put {n}"]
    lines += ["queued order=ord-1", f"charged order=ord-1 card={n}"]
    if os.environ.get("BUG") and n == 2:
        lines += ["n9 leads term 1", "c1 got nil", "charged order=ord-1 card=9"]
    for line in lines:
        say(line)

class Depot(unittest.TestCase):
    def test_a(self):
        work()

    def test_b(self):
        if not os.environ.get("FAILURE"):
            work()
        self.assertFalse(os.environ.get("FAILURE"), "shelf 3 is empty")  # fails
"""
QUESTIONS = {
    "leaders": ["--line", LEADER],
    "store": [
        *("--line", "{process} put {value} => write took=0"),
        *("--line", "{process} got {value} => read took=0"),
    ],
    "rule": ["--per", "order", "--rule", "charged at most once"],
}
STAMPS = ["", "2027-01-03T07:09:00.1234567Z ", "[2027-01-03T07:09:00.123Z] ", "07:09:00  "]


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def record(line, **environment):
    """Runs a command, and saves its output as ``run.log``."""
    program, *options = line.split()
    if program == "go":
        if not shutil.which("go") and not os.environ.get("TRACEKIT_CI"):
            pytest.skip("needs Go")
        shutil.copy(SOURCE, ".")
        Path("go.mod").write_text("module depot\n\ngo 1.15\n")
        words = ["go", *options, "-parallel=2"]
    else:
        Path("test_depot.py").write_text(SUITE)
        words = [sys.executable, "-m", program, *options]
    plain = {"PYTEST_ADDOPTS": "", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONUNBUFFERED": "1"}
    with Path("run.log").open("wb") as log:
        subprocess.run(
            words, stdout=log, stderr=log, env=os.environ | plain | environment, check=False
        )


def add_stamps(stamp):
    lines = Path("run.log").read_text().splitlines(keepends=True)
    Path("run.log").write_text("".join(stamp + line for line in lines))


def verdict(*options):
    return command("analyze", "run.log", *options)[0]


def first_screen(*options):
    analyze = click.command()(lambda: main(["analyze", "run.log", *options]))
    output = CliRunner().invoke(analyze, []).output
    return " ".join(" ".join(output.splitlines()[:40]).split())


def place_of(remark):
    name, text = (SOURCE.name, SOURCE.read_text()) if "//" in remark else ("test_depot.py", SUITE)
    return f"{name}:{text[: text.index(remark)].count(chr(10)) + 1}"


SEPARABLE = [
    ("go test -v -run Plain -count 2", "log"),
    ("go test -v -run Subtests", "log"),
    ("go test -v -run Subtests -race -count 2", "t.Logf"),
    ("go test -v -run Parallel", "t.Logf"),
    ("go test -v -run Together", "t.Logf"),
    ("go test -json -run Parallel", "t.Logf"),
    ("pytest -v -s", "print"),
    ("pytest -rA", "log"),
    ("pytest -o log_cli=true -rA", "log"),
    ("unittest -v", "log"),
]


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize(("line", "say"), SEPARABLE)
def test_passing_tests_are_not_accused_and_each_reading_has_its_option(line, say):
    record(line, SAY=say)
    add_stamps("" if "json" in line else STAMPS[len(line) % len(STAMPS)])
    for name, options in QUESTIONS.items():
        if "json" in line and name != "leaders":
            continue
        code, answer = command("analyze", "run.log", *options)
        if code != HOLDS or "Plain" not in line or name != "leaders":
            assert code == UNKNOWN, answer
            assert "--join" in answer
            assert "--separate-tests" in answer
        assert verdict(*options, "--join") == VIOLATED
        assert verdict(*options, "--separate-tests") == HOLDS


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(("line", "say"), SEPARABLE)
def test_a_bug_within_one_test_is_violated_and_told_by_its_own_lines(line, say):
    record(line, SAY=say, BUG="1")
    code, answer = command("analyze", "run.log", *QUESTIONS["leaders"])
    assert code == VIOLATED
    assert "n2 and n9 both led term 1" in answer
    if "json" not in line:
        assert verdict(*QUESTIONS["store"]) == verdict(*QUESTIONS["rule"]) == VIOLATED


@pytest.mark.parametrize("tests", ["Plain -count 2", "Subtests"])
def test_following_ids_does_not_say_that_tests_share_their_servers(tests):
    options = [*QUESTIONS["leaders"], "--per", "order"]
    record(f"go test -v -run {tests}")
    assert verdict(*options) == UNKNOWN
    assert "--separate-tests without --per" in first_screen(*options)
    assert verdict(*options, "--join") == VIOLATED
    record(f"go test -v -run {tests}", BUG="1")
    assert verdict(*options) == VIOLATED


def test_naming_several_logs_does_not_say_that_tests_share_their_servers():
    record("go test -v -run Subtests")
    Path("proxy.log").write_text("listening\n")
    command("convert", "run.log", "proxy.log", "--line", LEADER, "-o", "run.parquet")
    assert command("analyze", "run.parquet")[0] == UNKNOWN
    for source in ("run.log", ["run.log", "proxy.log"]):
        assert tracekit.analyze(source, lines=LEADER).exit_code == UNKNOWN
        assert tracekit.analyze(source, lines=LEADER, join=True).exit_code == VIOLATED
    assert tracekit.analyze(tracekit.read_trace("run.parquet"), join=True).exit_code == VIOLATED


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("prefix", ["#12 3.456 ", "2027-01-03T07:09:00.123456Z 01O ", "[unit] "])
@pytest.mark.parametrize("line", ["go test -v -run Subtests", "pytest -v -s", "unittest -v"])
@pytest.mark.parametrize(("bug", "expected"), [("", UNKNOWN), ("1", VIOLATED)])
def test_a_prefix_before_every_line_changes_no_verdict(prefix, line, bug, expected):
    record(line, SAY="print", BUG=bug)
    add_stamps(prefix)
    for options in QUESTIONS.values():
        assert verdict(*options) == expected


@pytest.mark.parametrize("tests", ["Parallel", "Together"])
def test_mixed_lines_neither_pass_nor_accuse(tests):
    record(f"go test -v -run {tests}")
    for options in QUESTIONS.values():
        assert verdict(*options) == verdict(*options, "--separate-tests") == UNKNOWN


@pytest.mark.parametrize(("bug", "expected"), [("", UNKNOWN), ("1", VIOLATED)])
def test_converting_changes_no_verdict(bug, expected):
    record("go test -v -run Subtests", BUG=bug)
    command("convert", "run.log", *QUESTIONS["store"], "-o", "run.parquet")
    assert command("analyze", "run.parquet")[0] == expected
    assert command("analyze", "run.parquet", "--separate-tests")[0] == (expected if bug else HOLDS)


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("verbose", ["", "-v"])
@pytest.mark.parametrize(
    ("failure", "shown"),
    [
        ("fatal", "shelf 3 is empty"),
        ("error", "shelf count is 3, want 4"),
        ("block", "Not equal"),
        ("exit", "the disk is gone"),
        ("panic", "// panics"),
        ("hang", "// hangs"),
        ("abort", "// hangs"),
        ("watchdog", "// hangs"),
        ("race", "// races"),
    ],
)
def test_a_failure_of_go_has_its_reason_or_place_on_the_first_screen(failure, shown, verbose):
    options = {"race": "-race", "hang": "-timeout 1s"}.get(failure, "")
    record(f"go test -run Fails {verbose} {options}", FAILURE=failure)
    add_stamps(STAMPS[len(failure + verbose) % len(STAMPS)])
    shown = place_of(shown) if "//" in shown else shown
    assert shown in first_screen()
    described = first_screen(*QUESTIONS["leaders"])
    assert shown in described
    assert "all is well" not in re.search(r"FAILED (.*?) HOLDS", described)[1]
    assert verdict(*QUESTIONS["leaders"]) == HOLDS


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    "line",
    [
        "pytest -s",
        "pytest -q -s --tb=short",
        "pytest -v -rA --tb=native",
        "unittest",
        "unittest -v",
    ],
)
def test_a_failure_of_python_is_stated_once_and_changes_no_exit_code(line):
    record(line, SAY="print", FAILURE="1")
    add_stamps(STAMPS[len(line) % len(STAMPS)])
    assert "shelf 3 is empty" in first_screen()
    described = first_screen(*QUESTIONS["leaders"])
    assert re.search(rf"FAILED \S*test_b: {place_of('# fails')}: AssertionError", described)
    assert described.count("shelf 3 is empty") == 1
    assert "STUCK" not in described
    assert verdict(*QUESTIONS["leaders"]) == HOLDS


def test_pytest_ids_with_brackets_and_other_letters_are_tests():
    ids = ["[1, 2]", "[[1], [2]]", "a] b", "[a", "{'x': [1]}", "[1] [2]"]
    Path("test_ids.py").write_text(
        "import itertools, pytest\n"
        "numbers = itertools.count()\n"
        f"@pytest.mark.parametrize('rows', {ids!r})\n"
        "def test_größe(rows):\n"
        "    print(f'n{next(numbers)} leads term 1 [ok]')\n",
        "utf-8",
    )
    record("pytest -v -s test_ids.py")
    assert verdict("--line", LEADER) == UNKNOWN
    assert verdict("--line", LEADER, "--separate-tests") == HOLDS
    assert tracekit.analyze("run.log", lines=[LEADER], join=True).trace.events == len(ids)
