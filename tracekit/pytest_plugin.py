"""The entry point of the pytest plugin.

Every project that has tracekit installed loads it, so it imports little.
"""

import sys
from collections.abc import Iterator
from contextlib import suppress
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from tracekit.testing import Recording


def _record(request: pytest.FixtureRequest) -> Iterator[Recording]:
    """Records and checks the calls of `recorder.wrap(client)`.

    This covers all threads, tasks and subprocesses.
    """
    __tracebackhide__ = True
    from tracekit.testing.hooks import RecordedTest

    yield from RecordedTest().run(request.config)


FIXTURES: Any = ModuleType(f"{__name__}.fixtures")
"""A plugin of its own, so that it can be left out."""
FIXTURES.recorder = pytest.fixture(_record, name="recorder")


def __getattr__(name: str) -> Any:
    """Lets a conftest.py import `recorder` from here.

    pytest does not look for fixtures in this way.
    """
    if name != "recorder":
        raise AttributeError(name)
    return FIXTURES.recorder


def pytest_addoption(pluginmanager: pytest.PytestPluginManager) -> None:
    """Offers `recorder`, unless that would hide another plugin's.

    Plugins that are loaded later override it anyway.
    """
    holders = (
        plugin if isinstance(plugin, ModuleType) else type(plugin)
        for plugin in pluginmanager.get_plugins()
    )
    if not any(
        _fixture_name(member) == "recorder"
        for holder in holders
        for member in vars(holder).values()
    ):
        pluginmanager.register(FIXTURES, "tracekit-fixtures")


def _fixture_name(member: Any) -> object:
    """None if it is not a fixture.

    It goes by the type, because some objects do work when asked for an attribute.
    """
    # before pytest 8.4
    if type(member) is FunctionType and (marker := vars(member).get("_pytestfixturefunction")):
        return marker.name or member.__name__
    if type(member).__name__ == "FixtureFunctionDefinition":
        return getattr(member, "name", None)
    return None


def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> None:
    """Writes the report of a check that failed a test."""
    if call.excinfo is not None and "tracekit.api" in sys.modules:
        from tracekit.testing.hooks import write_reports

        write_reports(item, call.excinfo.value)


def pytest_load_initial_conftests(early_config: Any) -> None:
    """Keeps pytest from rewriting our asserts.

    That would recompile hundreds of modules in each fresh environment.
    """
    # There is no public way. If the name changes, the first import is merely slower.
    with suppress(AttributeError):
        early_config.pluginmanager.rewrite_hook._must_rewrite -= {"tracekit", "reference_impls"}
