"""`Execution.assuming` replaces a derived result in a copy."""

import pytest

from tracekit.execution import Execution
from tracekit.trace.builder import TraceBuilder


def original(execution: Execution) -> object:
    return "original"


@pytest.fixture
def execution() -> Execution:
    return Execution(TraceBuilder().build())


def test_assuming_a_value_overrides_it_only_in_the_copy(execution: Execution) -> None:
    assert execution.assuming(original, lambda _: "other").derive(original) == "other"
    assert execution.derive(original) == "original"


def test_an_assumed_function_receives_the_copy(execution: Execution) -> None:
    copy = execution.assuming(original, lambda e: e)
    assert copy.derive(original) is copy is not execution
