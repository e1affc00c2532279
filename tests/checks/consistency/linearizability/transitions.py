"""State transitions that tests compare the search with."""

from typing import Any

from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.history.models import ANY, COMPUTED


def follows(subhistories: Subhistories, state: int, entry: int) -> set[int]:
    """The states after an operation, by its guard and effect."""
    a = subhistories.actions
    if a.calls is not None:
        after = a.values.successors(state, int(a.argument[entry]))
        if a.effect[entry] == COMPUTED:
            return set(after)
        if after:
            return {state}
        return set()
    if a.equals[entry] not in (ANY, state):
        return set()
    return {state if a.effect[entry] == ANY else int(a.effect[entry])}


def register(state: Any, f: str, argument: Any, answers: list[Any] | None) -> list[Any]:
    if f == "read":
        return [state] if answers is None or answers[0] == state else []
    if f == "cas":
        old, new = argument
        return [new] if state == old else []
    return [argument]
