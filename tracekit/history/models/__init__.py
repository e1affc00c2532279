"""Sequential specifications: what an object would return if operations came one at a time.

There are two forms. Guarded assignments to one value (register, cas-register and kv, in
`assignments`) are handled in columns. Any other object is an initial state and a pure step function
(`model`, `objects`, `user`). `actions_of` encodes a history of either form as integers, so one
search serves both.
"""

from tracekit.history.models.actions import ANY, COMPUTED, UNANSWERED, Actions, Calls
from tracekit.history.models.assignments import assignments_of
from tracekit.history.models.choice import (
    MODELS,
    Choice,
    choose,
    has_known_call,
    parse_model,
    why_none,
)
from tracekit.history.models.model import UNKNOWN, Model, Refused
from tracekit.history.models.steps import States, calls_of
from tracekit.history.models.values import ABSENT, Values
from tracekit.history.operations import Operations

__all__ = [
    "ABSENT", "ANY", "COMPUTED", "MODELS", "UNANSWERED", "UNKNOWN", "Actions", "Calls", "Choice", "Model", "Refused",
    "States", "Values", "actions_of", "choose", "has_known_call", "parse_model", "why_none",
]  # fmt: skip


def actions_of(operations: Operations, choice: Choice) -> Actions:
    """What every operation does under a model. O(m log m), plus a loop over the distinct calls."""
    if choice.specification is not None:
        return calls_of(operations, choice.model, choice.specification)
    return assignments_of(
        operations,
        choice.model,
        fail_asserts=choice.fail_asserts,
        nil_any=choice.nil_any,
        initial=choice.initial,
        result=choice.settings.get("result", "auto"),
    )
