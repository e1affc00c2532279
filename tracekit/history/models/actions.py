"""The integer encoding of operations, which is all a search needs of a history and its model."""

from collections.abc import Sequence
from dataclasses import KW_ONLY, field
from typing import Protocol

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable
from tracekit.history.models.values import Values

ANY = -1
"""As a guard, it accepts every value. As an effect, it leaves the value unchanged."""

COMPUTED = -2
"""As an effect, it means that `Space.successors` gives the next value."""

UNANSWERED = -1
"""The code of an unknown result."""


class Space(Protocol):
    """Interprets state codes and computes their transitions. Code 0 is the initial state."""

    def __len__(self) -> int: ...

    def text(self, code: int) -> str:
        """Describes a state for use in a sentence."""
        ...

    def size(self, code: int) -> int:
        """Estimates a state's memory, in elements."""
        ...

    def successors(self, state: int, argument: int) -> Sequence[int]:
        """The possible states after a call; none if the call is refused."""
        ...

    def refusal(self, state: int, argument: int) -> str:
        """Why a call is refused."""
        ...


@immutable
class Calls:
    """The calls of a model with a step function, one entry for each operation that matters.

    Attributes
    ----------
    function: int64, shape (k,): an index into `functions`.
    given, answered: int64, shape (k,): the argument and result as codes in `values`, `ABSENT`
        (null) or `UNANSWERED`.
    functions: the canonical names of the functions.
    """

    function: Int64
    given: Int64
    answered: Int64
    functions: tuple[str, ...]
    values: Values

    def are_to(self, *names: str) -> Bool:
        """Which calls are to one of some functions, shape (k,)."""
        codes = [code for code, name in enumerate(self.functions) if name in names]
        return isin(self.function, codes)


@immutable
class Actions:
    """What operations do to an object, in state codes.

    There is one entry for each operation that matters.

    Attributes
    ----------
    operation: int64, shape (k,): the index into the `Operations`.
    equals, or_equals: the value must be one of these two, unless both are `ANY`. `or_equals` needs
        `equals`.
    differs: the value must not be this one, unless it is `ANY`.
    effect: the new value, `ANY` if it is unchanged, or `COMPUTED` if the space computes it.
    argument: the appended value or the number of the call, if the space is needed; else `ANY`.
    start, end: the times of the invocation and the completion.
    malformed: operations that the model lacks or whose values do not fit it. They may have done
        anything.
    lost: operations without a recorded invocation that wrote an unknown value.
    values: the meaning of the codes.
    calls: the calls of a model with a step function; None for guarded assignments.
    initial: the code of every object's initial state.
    given: int64, shape (m,): for guarded assignments, the code of the value that each operation
        tried to store.
    contradictory: those of the `malformed` operations whose response does not fit their invocation.
    checked: the operations whose response the model could have refused.
    unread: the functions that return something which the model does not define.
    writes_return_old: whether the result of a write is checked as the value that it replaced.
    """

    operation: Int64
    equals: Int64
    or_equals: Int64
    differs: Int64
    effect: Int64
    argument: Int64
    start: Int64
    end: Int64
    malformed: Int64
    lost: Int64
    values: Space
    calls: Calls | None = None
    initial: int = 0
    given: Int64 | None = None
    _: KW_ONLY
    contradictory: Int64 = field(default_factory=lambda: np.empty(0, np.int64))
    checked: Int64 = field(default_factory=lambda: np.empty(0, np.int64))
    unread: tuple[str, ...] = ()
    writes_return_old: bool = False
