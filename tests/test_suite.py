"""The suite's own rules, tried on a small project: no test is lost between the two runs, each one
asserts something, and none writes files.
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
from suite.support import checkout, selection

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


def run_pytest(project, tests, *options, conftest=CONFTEST, seed=""):
    (project / "suite/support").mkdir(parents=True, exist_ok=True)
    for name in ("assertions.py", "checkout.py", "selection.py"):
        shutil.copy(Path(__file__).parent / "support" / name, project / "suite/support")
    (project / "conftest.py").write_text(conftest)
    (project / "test_it.py").write_text(tests)
    command = [sys.executable, "-m", "pytest", "-q", "-rA", *options]
    environment = {**os.environ, "TRACEKIT_CI": "1", "TRACEKIT_SWEEP_SEED": seed}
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


LONG_SWEEP = """
import pytest

@pytest.mark.sweep(quick=2, slow=10)
@pytest.mark.parametrize("case", range(100))
def test_it(case): pass
"""


def passed_in(done):
    return set(re.findall(r"PASSED test_it.py::test_(\S+)", done.stdout))


def test_each_commit_has_its_own_slow_sample_which_can_be_repeated(tmp_path):
    git = ["git", "-C", tmp_path, "-c", "user.name=test", "-c", "user.email=test@example.org"]
    subprocess.run([*git, "init", "-q"], check=True)
    quick = []
    slow = []
    for message in ("first", "second"):
        subprocess.run(
            [*git, "commit", "--allow-empty", "--no-gpg-sign", "-qm", message], check=True
        )
        quick.append(run_pytest(tmp_path, LONG_SWEEP, "-m", "not slow"))
        slow.append(run_pytest(tmp_path, LONG_SWEEP, "-m", "slow"))
    assert passed_in(quick[0]) == passed_in(quick[1]) == {"it[0]", "it[50]"}
    assert passed_in(slow[0]) != passed_in(slow[1])

    seed = re.search(r"TRACEKIT_SWEEP_SEED=(\w+) pytest -m slow", slow[0].stdout)[1]
    again = run_pytest(tmp_path, LONG_SWEEP, "-m", "slow", "-n", "2", seed=seed)
    assert passed_in(again) == passed_in(slow[0])


GUARDED = """
from suite.support import assertions

assertions.install()

def pytest_configure(config):
    config.pluginmanager.register(assertions)
"""
LAWS = """
import pytest

@pytest.fixture
def checked():
    assert True

@pytest.mark.parametrize("size", [0, 1])
def test_law(size, checked):
    for number in range(size):
        assert number == 0

def test_error():
    with pytest.raises(ValueError):
        int("x")
"""


def test_a_case_that_asserts_nothing_fails(tmp_path):
    assert run_pytest(tmp_path, LAWS).returncode == 0  # This leaves cached code without marks.
    done = run_pytest(tmp_path, LAWS, conftest=GUARDED)
    assert passed_in(done) == {"law[1]", "error"}
    assert done.returncode == 1 and "this case asserted nothing" in done.stdout
