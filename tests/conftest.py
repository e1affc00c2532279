"""Ordinary tests draw the same examples every time; `tests.support.search` draws new ones. In CI a skipped
test is a failure, unless it needs recordings that are not part of the project.
"""

import gc
import logging
import os
from collections.abc import Generator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

from tests.support import assertions, checkout, costs, guesses, selection, sharing
from tests.support.corpora import CORPORA
from tests.support.strategies import EXAMPLES

assertions.install()

# texts are wrapped alike in any terminal, and with or without workers
os.environ["COLUMNS"] = "100"
# they would spin in each of the hundreds of processes that tests start
os.environ["OPENBLAS_NUM_THREADS"] = "1"
# a compiled kernel raises IndexError instead of corrupting memory
os.environ["TRACEKIT_CHECK_INDICES"] = "1"
gc.set_threshold(50_000)  # thousands of collected tests are very many objects to search

SEARCHING = EXAMPLES in os.environ
settings.register_profile(
    "same every time",
    derandomize=True,
    database=None,
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow],
)
if not SEARCHING:
    settings.load_profile("same every time")
    # Hypothesis also draws constants from the modules imported so far, which depend on the tests
    # that ran before. It has no setting against that; pyproject.toml pins its version, which
    # decides the examples too.
    providers.is_local_module_file = lambda path: False


def forbid_fallback(record: logging.LogRecord) -> bool:
    """Without this, a kernel that cannot be compiled would pass all its tests in Python."""
    assert "cannot use machine code" not in record.getMessage(), record.getMessage()
    return True


logging.getLogger("tracekit.kernels").addFilter(forbid_fallback)


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(assertions)
    config.pluginmanager.register(checkout)
    if costs.FILE in os.environ:
        config.pluginmanager.register(costs)
    config.pluginmanager.register(guesses)
    config.pluginmanager.register(selection)
    config.pluginmanager.register(sharing)


@pytest.fixture
def in_own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Runs a test in an empty folder."""
    monkeypatch.chdir(tmp_path)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol() -> Generator[None, object, object]:
    """Hides what earlier tests left from the garbage collector.

    Large and live runs collect garbage after each part, and would otherwise search pytest's objects
    every time. They end by unfreezing all objects, which would undo this.
    """
    gc.collect()
    gc.freeze()
    with patch.object(gc, "unfreeze", lambda: None):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Collecting tests creates millions of objects, and next to no garbage."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.enable()


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """A search runs comparisons only."""
    if SEARCHING:
        items[:] = [item for item in items if selection.draws_examples(item)]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[Any]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Turns a skip into a failure where everything that tests need was installed."""
    report = yield
    if (
        report.skipped
        and not hasattr(report, "wasxfail")
        and os.environ.get("TRACEKIT_CI")
        and "the recorded executions are not here" not in str(report.longrepr)
        and "TRACEKIT_MYSQLD" not in str(report.longrepr)  # Debian has no MySQL.
        # one for each of them
        and (CORPORA.is_dir() or "empty parameter set" not in str(report.longrepr))
    ):
        report.outcome = "failed"
        report.longrepr = f"skipped in CI: {report.longrepr}"
    return report
