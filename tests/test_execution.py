"""`Execution.assuming` accepts the spellings of every release."""

from __future__ import annotations

import pytest

from tracekit.execution import Execution
from tracekit.trace.builder import TraceBuilder


def original(execution: Execution) -> object:
    return "original"


@pytest.fixture
def execution() -> Execution:
    return Execution(TraceBuilder().build())


def test_assuming_a_value_overrides_it_only_in_the_copy(execution: Execution) -> None:
    assert execution.assuming(original, "other").derive(original) == "other"
    assert execution.assuming(function=original, value="other").derive(original) == "other"
    assert execution.assuming(original, value=len).derive(original) is len
    assert execution.derive(original) == "original"


def test_an_assumed_function_receives_the_copy(execution: Execution) -> None:
    for copy in (
        execution.assuming(original, lambda e: e),
        execution.assuming(original, instead=lambda e: e),
    ):
        assert copy.derive(original) is copy is not execution


def test_assuming_refuses_other_keywords(execution: Execution) -> None:
    with pytest.raises(TypeError):
        execution.assuming(original, values="other")
    with pytest.raises(TypeError):
        execution.assuming(original, "one", value="other")
