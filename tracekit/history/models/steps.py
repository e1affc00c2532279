"""Encodes the calls of a model with a step function as integers.

It discovers the model's states as a search needs them.
"""

import time
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.errors import TracekitError
from tracekit.history.canonical import json_text
from tracekit.history.models.actions import ANY, COMPUTED, UNANSWERED, Actions, Calls
from tracekit.history.models.alarm import OutOfTime, time_limit
from tracekit.history.models.model import UNKNOWN, Fits, Model, Refused, Specification
from tracekit.history.models.responses import (
    ACKNOWLEDGEMENTS,
    all_repeat,
    find_contradictions,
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

    def size(self, code: int) -> int:
        """Estimates a state's memory, in elements."""
        state = self.states[code]
        return len(state) if isinstance(state, tuple | frozenset) else 1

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
        is_observer = self._functions[argument // self._radix**2] in self.specification.observers
        if is_observer and set(codes) - {state}:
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
        if isinstance(result, Refused) and result.reason:
            return result.reason
        return f"it was {self.text(state)}"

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


@immutable
class _Decoded:
    """Some values, which are decoded whenever they are iterated over."""

    values: Values
    codes: Int64

    def __iter__(self) -> Iterator[Hashable]:
        return map(self.values.value, self.codes.tolist())


def calls_of(operations: Operations, model: Model, specification: Specification) -> Actions:
    """Encodes every operation as a numbered call. O(m).

    Failed operations and observers without a response are dropped, because they neither change nor
    constrain the state.
    """
    functions, function = _number_functions(operations, model, specification)
    calls_to = partial(_among, function, functions)
    invoked, returned, values = coded(operations)
    # Most recorders repeat the argument in the completion. Use that if the invocation is missing.
    lacks_invocation = operations.invoke < 0
    given = np.where(lacks_invocation & (invoked == ABSENT), returned, invoked)

    outcome = operations.outcome
    found_empty = (outcome == Outcome.FAIL) & calls_to(specification.fails_if_empty)
    if found_empty.any():
        outcome = np.where(found_empty, Outcome.OK, outcome)
        returned = np.where(found_empty, ABSENT, returned)
    ok = outcome == Outcome.OK
    may_have_happened = outcome != Outcome.FAIL

    masks = {name: function == code for code, name in enumerate(functions)}
    returned, values = _plain_results(specification, masks, ok, given, returned, values)
    answered = np.where(ok, returned, UNANSWERED)

    # Find the operations that cannot be judged.
    acknowledged = sorted(specification.acknowledged & masks.keys())
    contradictory, unread = find_contradictions(
        {name: masks[name] & ok for name in acknowledged}, given, returned, values
    )
    lacks_argument = lacks_invocation & (given == ABSENT)
    malformed = (may_have_happened & (function < 0)) | contradictory
    for name, fits in specification.arguments.items():
        if name in masks:
            has_argument = masks[name] & may_have_happened & ~lacks_argument
            malformed |= _has_wrong_type(given, has_argument, fits, values)
    for name, fits in specification.answers.items():
        if name in masks:
            malformed |= _has_wrong_type(returned, masks[name] & ok, fits, values)
    needs_argument = calls_to(specification.needs_argument) | (model.functions is None)
    lost = may_have_happened & lacks_argument & needs_argument & ~malformed

    is_observer = calls_to(specification.observers)
    is_open_observer = is_observer & (outcome == Outcome.INFO)
    kept = np.flatnonzero(may_have_happened & ~malformed & ~lost & ~is_open_observer)
    # Most histories keep every operation, and need no copies.
    chosen = kept if len(kept) < len(operations) else slice(None)
    calls = Calls(function[chosen], given[chosen], answered[chosen], functions, values)
    for drain, single in specification.drains.items():
        kept, calls = _expand_drains(kept, calls, _code(functions, drain), _code(functions, single))
        chosen = kept

    # If it is odd, all digits affect the low bits, which the search hashes.
    radix = (len(values) + 1) | 1
    if specification.narrow is not None:
        observed = unique(answered[kept][is_observer[kept]])
        specification = specification.narrow(_Decoded(values, observed[observed != UNANSWERED]))

    # An operation is checked if its response could have been refused.
    acknowledgments = () if specification.yes_or_no else values.find(*ACKNOWLEDGEMENTS)
    says_nothing = isin(returned, [ABSENT, *acknowledgments])
    checked = ok & ~malformed & ~lost & ~calls_to(specification.acknowledged)
    checked &= ~(says_nothing & calls_to(specification.optional_results))

    unconstrained = np.broadcast_to(np.int64(ANY), len(kept))
    return Actions(
        operation=kept,
        equals=unconstrained,
        or_equals=unconstrained,
        differs=unconstrained,
        effect=np.where(is_observer[chosen], ANY, COMPUTED),
        argument=(calls.function * radix + calls.given) * radix + calls.answered + 1,
        start=operations.start[chosen],
        end=operations.end[chosen],
        malformed=np.flatnonzero(malformed),
        lost=np.flatnonzero(lost),
        values=States(model.name, specification, functions, values, radix),
        calls=calls,
        contradictory=np.flatnonzero(contradictory),
        checked=np.flatnonzero(checked)[int(specification.needs_two) :],
        unread=unread,
    )


def _number_functions(
    operations: Operations, model: Model, specification: Specification
) -> tuple[tuple[str, ...], Int64]:
    """Returns the model's names for the recorded calls, and each operation's index there, or -1."""
    column = operations.f
    recorded = [] if column is None or column.texts is None else column.texts.to_pylist()
    names = [model.canonical(text) for text in recorded]
    for trigger, aliases in specification.aliases_if_present.items():
        if trigger in names:
            names = [aliases.get(str(name), name) for name in names]

    known = {name for name in names if name is not None}
    functions = tuple(sorted(known | set(specification.drains.values())))
    if column is None:
        return functions, np.full(len(operations), -1, np.int64)
    codes = [-1 if name is None else functions.index(name) for name in names]
    code_of_text = np.array([*codes, -1], np.int64)
    return functions, code_of_text[np.where(column.filled, column.array, -1)]


def _plain_results(
    specification: Specification,
    masks: Mapping[str, Bool],
    ok: Bool,
    given: Int64,
    returned: Int64,
    values: Values,
) -> tuple[Int64, Values]:
    """The results as the step function gets them.

    See `Specification.yes_or_no` and `Specification.may_repeat`.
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


def _among(function: Int64, functions: Sequence[str], names: Iterable[str]) -> NDArray[np.bool_]:
    return isin(function, [_code(functions, name) for name in names])


def _expand_drains(kept: Int64, calls: Calls, drain: int, single: int) -> tuple[Int64, Calls]:
    """Expands each drain into one call of `single` per element, then one that found nothing."""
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


def _code(functions: Sequence[str], name: str) -> int:
    """The index of a name, or a code that no operation has."""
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
