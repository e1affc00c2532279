"""Chooses the tests for plain ``pytest``, for ``pytest -m slow``, and for ``pytest -m ""``.

A test is slow if it is marked so, or needs a browser. The quick and the slow run together have
every test, but only the full run has every case and every example:

                                 quick run        slow run        full run
    sweep(quick=2)               2 cases          the others      all
    sweep(quick=2, slow=10)      2 cases          10 others       all
    a random search              a few examples   a third         all

A random search is a Hypothesis test, or one that takes the fixture `search`.

The quick run always has the same cases. The slow run draws its share of a sweep with the commit as
the seed, so that every case gets its turn. TRACEKIT_SWEEP_SEED replaces that seed.
"""

import os
import re
import subprocess
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from random import Random

import pytest
from hypothesis import is_hypothesis_test, settings

QUICK = "not slow"
"""The expression that pyproject.toml passes to ``-m``."""
SLOW = "slow"
FEW_EXAMPLES = 6
SHORTENING = {QUICK: 25, SLOW: 3}
SEED = "TRACEKIT_SWEEP_SEED"


def current_commit(root: Path) -> str:
    """Returns a constant if there is no repository, as in a source archive."""
    try:
        command = ["git", "rev-parse", "HEAD"]
        return subprocess.check_output(command, cwd=root, stderr=subprocess.DEVNULL, text=True)[:8]
    except OSError, subprocess.CalledProcessError:
        return "0"


def pytest_configure(config: pytest.Config) -> None:
    """Workers inherit the seed, so they agree even if somebody commits while they start."""
    if not os.environ.get(SEED):
        os.environ[SEED] = current_commit(config.rootpath)


def run_of(config: pytest.Config) -> str:
    return config.getoption("markexpr")


def draws_examples(item: pytest.Item) -> bool:
    return is_hypothesis_test(getattr(item, "obj", None))


@dataclass(frozen=True)
class Search:
    """The length of a seeded random search."""

    shortening: int

    @property
    def is_full(self) -> bool:
        """Only a full search can assert that it has met enough cases of each kind."""
        return self.shortening == 1

    def trials(self, number: int) -> range:
        return range(max(2, number // self.shortening))

    def share(self, inputs: list) -> list:
        """Returns evenly spaced inputs. The commit chooses the first."""
        first = Random(os.environ[SEED]).randrange(self.shortening)
        return inputs[first :: self.shortening]


@pytest.fixture
def search(request: pytest.FixtureRequest) -> Search:
    return Search(SHORTENING.get(run_of(request.config), 1))


def evenly_spaced(cases: Sequence[pytest.Item], number: int) -> set[pytest.Item]:
    return {cases[len(cases) * step // number] for step in range(number)}


def divide_sweeps(items: Sequence[pytest.Item]) -> set[pytest.Item]:
    """Marks the cases that are not quick, and returns those that only the full run has."""
    sweeps = defaultdict(list)
    for item in items:
        if item.get_closest_marker("sweep"):
            sweeps[item.nodeid.partition("[")[0]].append(item)

    left_out = set()
    for function, cases in sweeps.items():
        sizes = cases[0].get_closest_marker("sweep").kwargs
        quick = evenly_spaced(cases, sizes.get("quick", 0))
        others = [case for case in cases if case not in quick]
        for case in others:
            case.add_marker(pytest.mark.slow)
        # Each test has its own seed, so sweeps over the same samples take different ones.
        Random(f"{os.environ[SEED]} {function}").shuffle(others)
        left_out.update(others[sizes.get("slow", len(others)) :])
    return left_out


def draw_fewer_examples(items: Sequence[pytest.Item], run: str) -> None:
    """Hypothesis has no public way to change a decorated test's settings. pyproject.toml pins its
    version.
    """
    for test in {item.function for item in items if draws_examples(item)}:
        usual = test._hypothesis_internal_use_settings
        fewer = FEW_EXAMPLES
        if run == SLOW:
            fewer = max(fewer, usual.max_examples // SHORTENING[SLOW])
        test._hypothesis_internal_use_settings = settings(
            usual, max_examples=min(usual.max_examples, fewer)
        )


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """The quick run does not even import a module whose tests are all slow."""
    if run_of(config) == QUICK and collection_path.match("test_*.py"):
        source = collection_path.read_text("utf-8")
        if re.search(r"(?m)^pytestmark = \[?pytest\.mark\.slow\b", source):
            return True
    return None


@pytest.hookimpl(tryfirst=True)
def pytest_pycollect_makeitem(collector: pytest.Collector, name: str, obj: object) -> list | None:
    """Nor does it build the thousands of cases of tests that have no quick one."""
    if run_of(collector.config) != QUICK or not name.startswith("test_"):
        return None
    for mark in getattr(obj, "pytestmark", ()):
        if mark.name == SLOW or (mark.name == "sweep" and not mark.kwargs.get("quick")):
            return []
    return None


@pytest.hookimpl(tryfirst=True)  # before -m deselects
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    run = run_of(config)
    left_out = divide_sweeps(items)
    for item in items:
        is_search = draws_examples(item) or "search" in item.fixturenames
        if "browser" in item.fixturenames or (is_search and run != QUICK):
            item.add_marker(pytest.mark.slow)
    if run in (QUICK, SLOW):
        draw_fewer_examples(items, run)
        config.hook.pytest_deselected(items=list(left_out))
        items[:] = [item for item in items if item not in left_out]


def pytest_terminal_summary(
    terminalreporter: pytest.TerminalReporter, config: pytest.Config
) -> None:
    if run_of(config) == QUICK:
        terminalreporter.write_line(
            'These were the quick tests. Add -m slow for the others, or -m "" for every case of both.'
        )
    elif run_of(config) == SLOW:
        terminalreporter.write_line(
            f"Costly sweeps were sampled. For the same cases: {SEED}={os.environ[SEED]} pytest -m slow"
        )
