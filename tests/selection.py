"""Divides the tests between plain ``pytest``, which takes minutes, and ``pytest -m slow``.

A test is slow if it is marked so, or needs a browser. A test marked ``sweep`` has many similar
cases: a few are quick, and the others are slow. A random search runs in both, with a few examples
in the quick run. That is a Hypothesis test, or one that takes the fixture `search`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import pytest
from hypothesis import is_hypothesis_test, settings

QUICK = "not slow"
"""The expression that pyproject.toml passes to ``-m``."""
FEW_EXAMPLES = 6
SHORTENING = 25


def is_quick_run(config: pytest.Config) -> bool:
    return config.getoption("markexpr") == QUICK


def draws_examples(item: pytest.Item) -> bool:
    return is_hypothesis_test(getattr(item, "obj", None))


@dataclass(frozen=True)
class Search:
    """The length of a seeded random search.

    Only a full one can assert that it has met enough cases of each kind.
    """

    is_full: bool

    def trials(self, number: int) -> range:
        return range(number if self.is_full else max(2, number // SHORTENING))


@pytest.fixture
def search(request: pytest.FixtureRequest) -> Search:
    return Search(is_full=not is_quick_run(request.config))


def evenly_spaced(cases: Sequence[pytest.Item], number: int) -> set[pytest.Item]:
    return {cases[len(cases) * step // number] for step in range(number)}


def slow_cases_of_sweeps(items: Sequence[pytest.Item]) -> Iterator[pytest.Item]:
    sweeps = defaultdict(list)
    for item in items:
        if marker := item.get_closest_marker("sweep"):
            function = item.nodeid.partition("[")[0]
            sweeps[function, marker.kwargs["quick"]].append(item)
    for (_, number), cases in sweeps.items():
        quick = evenly_spaced(cases, number)
        yield from (case for case in cases if case not in quick)


def draw_few_examples(item: pytest.Item) -> None:
    """Hypothesis has no public way to change a decorated test's settings. pyproject.toml pins its
    version.
    """
    test = getattr(item.obj, "__func__", item.obj)
    usual = test._hypothesis_internal_use_settings
    test._hypothesis_internal_use_settings = settings(
        usual, max_examples=min(usual.max_examples, FEW_EXAMPLES)
    )


@pytest.hookimpl(tryfirst=True)  # before -m deselects
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for item in slow_cases_of_sweeps(items):
        item.add_marker(pytest.mark.slow)
    for item in items:
        is_search = draws_examples(item) or "search" in item.fixturenames
        if "browser" in item.fixturenames or (is_search and not is_quick_run(config)):
            item.add_marker(pytest.mark.slow)
        elif draws_examples(item):
            draw_few_examples(item)


def pytest_terminal_summary(
    terminalreporter: pytest.TerminalReporter, config: pytest.Config
) -> None:
    if is_quick_run(config):
        terminalreporter.write_line(
            'These were the quick tests. Add -m slow for the others, or -m "" for all.'
        )
