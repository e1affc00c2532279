"""One browser and one tab for all tests of the page."""

from collections.abc import Iterator
from typing import Any

import pytest

from tests.report.browser import Tab, chromium


@pytest.fixture(scope="package")
def browser() -> Iterator[Any]:
    with chromium() as found:
        yield found


@pytest.fixture(scope="package")
def shared_tab(browser: Any) -> Tab:
    return Tab(browser)


@pytest.fixture
def tab(shared_tab: Tab) -> Iterator[Tab]:
    """At the end nothing may have been requested, and no console message may have come."""
    shared_tab.console.clear()
    shared_tab.requests.clear()
    yield shared_tab
    shared_tab.leave()
    assert (shared_tab.console, shared_tab.requests) == ([], [])
