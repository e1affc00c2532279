"""The entry point of the pytest plugin. Every project that has tracekit installed loads it, so it imports little."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from importlib.machinery import ModuleSpec, PathFinder
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from tracekit.testing import Recording


@pytest.fixture
def recorder(request: pytest.FixtureRequest) -> Iterator[Recording]:
    """Records the calls of `recorder.wrap(client)` from all threads, tasks and subprocesses, and checks them."""
    __tracebackhide__ = True
    from tracekit.testing.hooks import RecordedTest

    yield from RecordedTest().run(request.config)


def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> None:
    """Writes the report of a check that failed a test."""
    if call.excinfo is not None and "tracekit.api" in sys.modules:
        from tracekit.testing.hooks import write_reports

        write_reports(item, call.excinfo.value)


class PlainImports:
    """Finds our modules before pytest does, so that it does not rewrite their asserts.

    pytest does that for every package with a plugin, and would recompile hundreds of modules in each fresh environment.
    """

    def find_spec(self, name: str, path: Sequence[str] | None, target: object = None) -> ModuleSpec | None:
        return PathFinder.find_spec(name, path) if name.startswith(("tracekit.", "reference_impls.")) else None


def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    """Runs before a conftest.py can import tracekit."""
    finder = PlainImports()
    sys.meta_path.insert(0, finder)
    early_config.add_cleanup(lambda: sys.meta_path.remove(finder) if finder in sys.meta_path else None)
