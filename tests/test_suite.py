"""The suite's own rules, tried on a small project: no test is lost between the two runs, and none
writes files.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

CONFTEST = """
from suite import checkout, selection

def pytest_configure(config):
    config.pluginmanager.register(checkout)
    config.pluginmanager.register(selection)
"""
TESTS = """
import pytest
from hypothesis import given, settings, strategies

def test_plain(): pass

@pytest.mark.slow
def test_marked(): pass

@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("case", range(4))
def test_sweep(case): pass

@pytest.mark.sweep(quick=1, slow=2)
@pytest.mark.parametrize("case", range(9))
def test_long_sweep(case):
    print("swept")

def test_loop(search):
    print("trial " * len(search.trials(100)))

@settings(max_examples=30, database=None)
@given(strategies.integers())
def test_drawn(number):
    print("drawn")
"""


def run_pytest(project, tests, *options):
    (project / "suite").mkdir(exist_ok=True)
    for name in ("checkout.py", "selection.py"):
        shutil.copy(Path(__file__).with_name(name), project / "suite")
    (project / "conftest.py").write_text(CONFTEST)
    (project / "test_it.py").write_text(tests)
    command = [sys.executable, "-m", "pytest", "-q", "-rA", *options]
    environment = {**os.environ, "TRACEKIT_CI": "1"}
    return subprocess.run(command, cwd=project, env=environment, capture_output=True, text=True)


@pytest.mark.parametrize(
    ("selection", "own_tests", "trials", "examples", "swept"),
    [
        ("not slow", {"plain", "sweep[0]", "sweep[2]"}, 4, 6, 1),
        ("slow", {"marked", "sweep[1]", "sweep[3]"}, 33, 10, 2),
        ("", {"plain", "marked", *(f"sweep[{case}]" for case in range(4))}, 100, 30, 9),
    ],
)
def test_searches_are_in_both_runs_and_other_tests_in_one(
    tmp_path, selection, own_tests, trials, examples, swept
):
    done = run_pytest(tmp_path, TESTS, "-m", selection)
    assert done.returncode == 0, done.stdout
    assert set(re.findall(r"PASSED test_it.py::test_(?!long)(\S+)", done.stdout)) == own_tests | {
        "loop",
        "drawn",
    }
    words = done.stdout.split()
    assert (words.count("trial"), words.count("drawn")) == (trials, examples)
    assert words.count("swept") == swept


def test_a_test_that_writes_into_the_checkout_fails_the_run(tmp_path):
    done = run_pytest(tmp_path, "def test_it(): open('n1.jsonl', 'w').close()")
    assert done.returncode == 1
    assert "The tests wrote into the checkout: n1.jsonl" in done.stdout
