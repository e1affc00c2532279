"""Lists the tests by processor time, costliest first, in the file that TRACEKIT_COSTS names.

A test's time includes all its cases, its fixtures and the processes that it waited for. It is there
to be read: no test fails for being slow.
"""

import os
from collections import Counter
from collections.abc import Generator
from pathlib import Path

import pytest

FILE = "TRACEKIT_COSTS"
STARTED = pytest.StashKey[float]()

seconds: Counter[str] = Counter()
cases: Counter[str] = Counter()


def processor_seconds() -> float:
    used = os.times()
    return used.user + used.system + used.children_user + used.children_system


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    item.stash[STARTED] = processor_seconds()
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """The report carries the time from a worker to the main process."""
    report = yield
    report.processor_seconds = processor_seconds() - item.stash[STARTED]
    return report


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    if report.when == "teardown":
        test = report.nodeid.partition("[")[0]
        seconds[test] += report.processor_seconds
        cases[test] += 1


def pytest_sessionfinish(session: pytest.Session) -> None:
    is_worker = hasattr(session.config, "workerinput")
    if not is_worker:
        rows = (f"{cost:7.2f} s {cases[test]:4} × {test}\n" for test, cost in seconds.most_common())
        Path(os.environ[FILE]).write_text("".join(rows), "utf-8")
