"""Encodes the calls of a model with a step function as integers, and discovers its states as a
search needs them.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.errors import TracekitError
from tracekit.history.canonical import json_text
from tracekit.history.models.actions import ANY, COMPUTED, UNANSWERED, Actions, Calls
from tracekit.history.models.alarm import OutOfTime, time_limit
from tracekit.history.models.model import UNKNOWN, Fits, Model, Refused, Specification
from tracekit.history.models.responses import (
    ACKNOWLEDGEMENTS,
    all_repeat,
    contradicting,
    yes_and_no,
)
from tracekit.history.models.values import (
    ABSENT,
    Values,
    coded,
    compared_by_identity,
    shown,
    written,
)
from tracekit.history.operations import Operations, Outcome


class States:
    """The states of one kind of object, numbered in order of discovery. State 0 is the initial one.

    Parameters
    ----------
    name: the model's name.
    radix: the base in which a call's number has its function, argument and result plus 1 as digits.

    Attributes
    ----------
    seconds_left: returns the seconds that a user's code may still take; None if it is trusted to
        end.
    seconds_taken: the seconds that it has taken.
    """

    seconds_left: Callable[[], float] | None = None
    seconds_taken = 0.0

    def __init__(
        self,
        name: str,
        specification: Specification,
        functions: Sequence[str],
        values: Values,
        radix: int,
    ):
        self.name = name
        self.specification = specification
        self.values = values
        self.states: list[Hashable] = [specification.initial]
        self.codes: dict[Hashable, int] = {specification.initial: 0}
        self._known: dict[tuple[int, int], tuple[int, ...]] = {}
        self._functions = functions
        self._radix = radix

    def __len__(self) -> int:
        return len(self.states)

    def _call(self, argument: int) -> tuple[str, Hashable, Any]:
        """Decodes a call's name, argument and result.

        This is lazy, because most calls are never needed.
        """
        asked, answer = divmod(argument, self._radix)
        f, given = divmod(asked, self._radix)
        result = UNKNOWN if answer - 1 == UNANSWERED else self.values.value(answer - 1)
        return self._functions[f], self.values.value(given), result

    def without_result(self, calls: Int64) -> Int64:
        """For each call, the same call with an unknown result."""
        return calls - calls % self._radix

    def text(self, code: int) -> str:
        """Describes a state for use in a sentence."""
        try:
            return str(self.specification.describe(self.states[code]))
        except Exception as error:
            raise self._model_error(
                f"describe raised {type(error).__name__}: {error}", code, ""
            ) from error

    def successors(self, state: int, argument: int) -> tuple[int, ...]:
        """The possible states after a call; none if the call is refused.

        Raises
        ------
        TracekitError: TK306 if the step function raises an error or returns something that is not a
            state.
        OutOfTime: if a user's step function is still running when the time is up.
        """
        known = self._known.get((state, argument))
        if known is not None:
            return known
        foreign = self.specification.is_user_defined
        before = hash(self.states[state]) if foreign else 0
        result = self._step(state, argument)
        if foreign and hash(self.states[state]) != before:
            raise self._model_error(
                "step modified the state that it was given, instead of returning a new one",
                state,
                self.call_text(argument),
            )
        if isinstance(result, Refused) or result is Refused:
            self._known[state, argument] = ()
            return ()
        codes = tuple(
            self._code(s, state, argument)
            for s in (result if isinstance(result, list) else [result])
        )
        if self._functions[argument // self._radix**2] in self.specification.observers and set(
            codes
        ) - {state}:
            raise self._model_error(
                "a call that is declared an observer changed the state",
                state,
                self.call_text(argument),
            )
        self._known[state, argument] = codes
        return codes

    def refusal(self, state: int, argument: int) -> str:
        """Why a call is refused, in the model's own words."""
        try:
            result = self._step(state, argument)
        except OutOfTime:
            result = Refused()
        return (
            result.reason
            if isinstance(result, Refused) and result.reason
            else f"it was {self.text(state)}"
        )

    def call_text(self, argument: int) -> str:
        """Describes a call for an error message, as in ``enqueue(3) returning nil``."""
        f, given, answer = self._call(argument)
        result = "without a response" if answer is UNKNOWN else f"returning {shown(answer)}"
        return f"{f}({'' if given is None else shown(given)}) {result}"

    def _step(self, state: int, argument: int) -> Any:
        foreign = self.specification.is_user_defined
        alarm = time_limit(self.seconds_left()) if self.seconds_left and foreign else nullcontext()
        started = time.monotonic()
        try:
            with alarm:
                return self.specification.step(self.states[state], *self._call(argument))
        except OutOfTime:
            raise OutOfTime(
                f"in the model's step for {self.call_text(argument)}, in the state "
                f"{written(self.states[state])}"
            ) from None
        except (Exception, SystemExit) as error:
            what = f"step raised {type(error).__name__}: {error}"
            raise self._model_error(what, state, self.call_text(argument)) from error
        finally:
            self.seconds_taken += time.monotonic() - started if foreign else 0.0

    def _code(self, state: Hashable, before: int, argument: int) -> int:
        try:
            code = self.codes.get(state)
        except TypeError as error:
            what = (
                f"step returned a {type(state).__name__}, which is not hashable; use tuples, "
                "frozensets or numbers"
            )
            raise self._model_error(what, before, self.call_text(argument)) from error
        if code is None:
            if self.specification.is_user_defined and compared_by_identity(state):
                what = (
                    f"step returned a {type(state).__name__}, which is compared by identity; "
                    "define __eq__ and __hash__"
                )
                raise self._model_error(what, before, self.call_text(argument))
            code = self.codes[state] = len(self.states)
            self.states.append(state)
        return code

    def _model_error(self, summary: str, state: int, call: str) -> TracekitError:
        return TracekitError(
            "TK306",
            summary,
            at=f"model {self.name}",
            help="tracekit explain models describes what step must return",
            found=f"{call} in the state {written(self.states[state])}".strip(),
        )


def calls_of(operations: Operations, model: Model, specification: Specification) -> Actions:
    """Encodes every operation as a numbered call. O(m).

    Failed operations and observers without a response are dropped, because they neither change nor
    constrain the state.
    """
    column = operations.f
    outcome = operations.outcome
    n = len(operations)
    texts = [] if column is None or column.texts is None else column.texts.to_pylist()
    names = [model.canonical(text) for text in texts]
    for name, others in specification.aliases_if_present.items():
        names = [others.get(str(n), n) for n in names] if name in names else names
    functions = tuple(
        sorted({name for name in names if name is not None} | set(specification.drains.values()))
    )
    table = np.array(
        [*(-1 if name is None else functions.index(name) for name in names), -1], np.int64
    )
    function = (
        np.full(n, -1, np.int64)
        if column is None
        else table[np.where(column.present, column.values, -1)]
    )
    invoked, returned, values = coded(operations)
    # Most recorders repeat the argument in the completion. Use that if the invocation is missing.
    given = np.where((operations.invoke < 0) & (invoked == ABSENT), returned, invoked)
    empty = (outcome == Outcome.FAIL) & _among(function, functions, specification.fails_if_empty)
    if empty.any():
        outcome = np.where(empty, Outcome.OK, outcome)
        returned = np.where(empty, ABSENT, returned)
    ok = outcome == Outcome.OK
    masks = {name: function == place for place, name in enumerate(functions)}
    returned, values = _plain_results(specification, masks, ok, given, returned, values)
    answered = np.where(ok, returned, UNANSWERED)
    happened = outcome != Outcome.FAIL
    observer, argued = (
        _among(function, functions, some)
        for some in (specification.observers, specification.needs_argument)
    )
    wrong = happened & (function < 0)
    contradictory = np.zeros(n, np.bool_)
    unread = []
    for name in sorted(specification.acknowledged & masks.keys()):
        unfit, ignored = contradicting(masks[name] & ok, given, returned, values)
        contradictory |= unfit
        unread += [name] if ignored else []
    wrong |= contradictory
    for name, fits in specification.arguments.items():
        asked = (
            happened
            & ((given != ABSENT) | (operations.invoke >= 0))
            & (function == _place(functions, name))
        )
        wrong |= _has_wrong_type(given, asked, fits, values)
    for name, fits in specification.answers.items():
        returned_by = (outcome == Outcome.OK) & (function == _place(functions, name))
        wrong |= _has_wrong_type(returned, returned_by, fits, values)
    lost = (
        happened
        & (operations.invoke < 0)
        & (given == ABSENT)
        & ~wrong
        & (argued | (model.functions is None))
    )
    kept = np.flatnonzero(happened & ~wrong & ~lost & ~(observer & (outcome == Outcome.INFO)))
    # Most histories keep every operation, and need no copies.
    chosen = kept if len(kept) < n else slice(None)
    calls = Calls(function[chosen], given[chosen], answered[chosen], functions, values)
    for whole, one in specification.drains.items():
        kept, calls = _expand_drains(kept, calls, _place(functions, whole), _place(functions, one))
        chosen = kept
    # If it is odd, all digits affect the low bits, which the search hashes.
    radix = (len(values) + 1) | 1
    if specification.narrow is not None:
        returned_by = unique(answered[kept][observer[kept]])
        specification = specification.narrow(
            values.value(code) for code in returned_by.tolist() if code != UNANSWERED
        )
    checked = ok & ~wrong & ~lost & ~_among(function, functions, specification.acknowledged)
    silent = isin(
        returned, [ABSENT, *(() if specification.yes_or_no else values.find(*ACKNOWLEDGEMENTS))]
    )
    checked &= ~(silent & _among(function, functions, specification.optional_results))
    anything = np.broadcast_to(np.int64(ANY), len(kept))
    return Actions(
        operation=kept,
        equals=anything,
        or_equals=anything,
        differs=anything,
        effect=np.where(observer[chosen], ANY, COMPUTED),
        argument=(calls.function * radix + calls.given) * radix + calls.answered + 1,
        start=operations.start[chosen],
        end=operations.end[chosen],
        malformed=np.flatnonzero(wrong),
        lost=np.flatnonzero(lost),
        values=States(model.name, specification, functions, values, radix),
        calls=calls,
        contradictory=np.flatnonzero(contradictory),
        checked=np.flatnonzero(checked)[int(specification.needs_two) :],
        unread=tuple(unread),
    )


def _plain_results(
    specification: Specification,
    masks: Mapping[str, Bool],
    ok: Bool,
    given: Int64,
    returned: Int64,
    values: Values,
) -> tuple[Int64, Values]:
    """The results as the step function gets them; see `Specification.yes_or_no` and
    `Specification.may_repeat`.
    """
    for name in sorted((specification.may_repeat | specification.ignored_results) & masks.keys()):
        if name in specification.ignored_results or all_repeat(masks[name] & ok, given, returned):
            returned = np.where(masks[name], ABSENT, returned)
    for name in sorted(specification.yes_or_no & masks.keys()):
        calls = masks[name] & ok
        yes, no = yes_and_no(calls, given, returned, values)
        if name not in specification.observers:
            returned = np.where(calls, ABSENT, returned)
        if yes.any() or no.any():
            values = values.as_texts()
            returned = np.where(
                yes, values.code("true"), np.where(no, values.code("false"), returned)
            )
    return returned, values


def _among(function: Int64, functions: Sequence[str], some: Iterable[str]) -> NDArray[np.bool_]:
    return isin(function, [_place(functions, name) for name in some])


def _expand_drains(kept: Int64, calls: Calls, drain: int, single: int) -> tuple[Int64, Calls]:
    """Expands each drain into one call of the function `single` per element, followed by one that
    found nothing.
    """
    values = calls.values
    whole = (calls.function == drain) & (calls.answered != UNANSWERED)
    singles = []
    for operation, answer in zip(kept[whole].tolist(), calls.answered[whole].tolist(), strict=True):
        members: Any = values.value(answer) or ()
        codes = [*(values.code(json_text(member)) for member in members), ABSENT]
        singles += [(operation, single, ABSENT, code) for code in codes]
    others = np.stack([kept, calls.function, calls.given, calls.answered])[:, ~whole]
    every = np.concatenate([others, np.array(singles, np.int64).reshape(-1, 4).T], axis=1)
    kept, function, given, answered = every.take(order_by(every[0]), axis=1)
    return kept, replace(calls, function=function, given=given, answered=answered)


def _place(functions: Sequence[str], name: str) -> int:
    return functions.index(name) if name in functions else -2


def _has_wrong_type(
    codes: Int64, chosen: NDArray[np.bool_], fits: Fits, values: Values
) -> NDArray[np.bool_]:
    """Which of the chosen operations have a value of the wrong type.

    It loops over the distinct values in Python.
    """
    wrong = np.zeros(len(codes), np.bool_)
    # If all values are integers, of which there may be a million, only null can have another type.
    numbers = values.numbers is not None and fits(1)
    distinct = np.array([ABSENT], np.int64) if numbers else unique(codes[chosen])
    bad = [code for code in distinct.tolist() if not fits(values.value(code))]
    wrong[chosen] = isin(codes[chosen], bad)
    return wrong
