"""Defines sequential specifications.

Each is a pure step function over states, or guarded assignments to one value.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import KW_ONLY, field
from typing import Any, Final

from tracekit.base.immutable import public_value
from tracekit.history.models.values import shown


class Unknown:
    """The result of a call that never returned. It compares equal to every value.

    So ``if answer != state: refuse`` accepts such a call. A step function that does more with the
    result than compare it should test ``answer is UNKNOWN``.
    """

    def __eq__(self, other: object) -> bool:
        return True

    def __ne__(self, other: object) -> bool:
        return False

    def __hash__(self) -> int:
        return 0

    def __repr__(self) -> str:
        return "UNKNOWN"


UNKNOWN: Final = Unknown()


@public_value
class Refused:
    """What a step function returns if the object would have responded differently.

    The witness shows the reason.
    """

    reason: str = ""


Step = Callable[[Any, str, Any, Any], Any]
"""``step(state, f, argument, answer)`` returns the next state, a list of possible states, or
`Refused`."""


Fits = Callable[[Any], bool]
"""Tests whether a value has the right type for a call."""


@public_value
class Specification:
    """The behavior of an arbitrary object.

    Attributes
    ----------
    initial: the state before the first call. States are hashable, and equal if they behave the
        same.
    step: a pure function; see `Step`.
    observers: the calls that never change the state. Naming them saves a search most of its work.
    needs_argument: the calls that mean nothing without their argument.
    arguments, answers: for each call that restricts its values, a test of them. An operation that
        fails the test is not refused. It is treated as malformed, with an unknown effect.
    describe: describes a state for use in a sentence.
    narrow: given all results of the observers in a history, returns the same object with the
        states merged that none of them distinguishes.
    fails_if_empty: the calls whose failure means "empty", which others express by returning null.
    drains: the calls that stand for several others: one per member of the result, and one that
        found nothing.
    aliases_if_present: for some calls, the renaming of other calls that applies if this one occurs
        in the history.
    is_user_defined: whether a user wrote it, so that a step may never end or may mutate its state.
    unknown_initial: the state that represents an unknown initial state. With it, no call is an
        observer.
    acknowledged: the calls that the object never refuses, and whose response only acknowledges
        them.
    yes_or_no: the calls that may return true or false. The step function gets 1 and 0 as those, and
        null for a response that repeats the argument.
    optional_results: the calls that the object never refuses if their response is null.
    may_repeat: the calls whose responses count as null if all of them repeat their arguments.
    ignored_results: the calls whose responses always count as null.
    needs_two: whether the first response only sets the state, so that it takes a second one to
        compare anything.
    checks_only: what a pass shows, if that is less than that the object is linearizable:
        ``a constant total``.
    """

    initial: Hashable
    step: Step
    observers: frozenset[str] = frozenset()
    needs_argument: frozenset[str] = frozenset()
    arguments: Mapping[str, Fits] = field(default_factory=dict)
    answers: Mapping[str, Fits] = field(default_factory=dict)
    describe: Callable[[Any], str] = shown
    narrow: Callable[[Iterable[Any]], Specification] | None = None
    fails_if_empty: frozenset[str] = frozenset()
    drains: Mapping[str, str] = field(default_factory=dict)
    aliases_if_present: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    is_user_defined: bool = False
    unknown_initial: Hashable = None
    _: KW_ONLY
    acknowledged: frozenset[str] = frozenset()
    yes_or_no: frozenset[str] = frozenset()
    optional_results: frozenset[str] = frozenset()
    may_repeat: frozenset[str] = frozenset()
    ignored_results: frozenset[str] = frozenset()
    needs_two: bool = False
    checks_only: str = ""


@public_value
class Model:
    """A named sequential specification.

    Attributes
    ----------
    name: as given to ``--model``.
    functions: the canonical name for each recorded name of a call; None to accept every name as it
        is.
    keyed: whether each key is a separate object. If not, the model is never inferred for a history
        with keys.
    weaker: a model with the same calls and weaker guarantees, which may be meant if the user named
        neither.
    by_answer: whether each result identifies a separate object.
    empty_is_absent: whether an absent value also reads as "".
    options: the allowed values of each option other than ``fail`` and ``nil``, with the default
        first. A lone ``1`` allows any positive integer.
    make: builds the specification for given options; None if the calls are guarded assignments.
    begins: converts the VALUE of ``initial=VALUE`` to a state, and raises an error if it has the
        wrong type. None if the model has no such option.
    inferred: whether the calls alone are enough to infer this model.
    valued: whether calls have values. If not, a history needs no column `value`.
    values: the description of arguments and results for users.
    empty: the VALUE of ``initial=VALUE`` that is the default, if there is one.
    """

    name: str
    summary: str
    functions: Mapping[str, str] | None
    keyed: bool = False
    weaker: str = ""
    by_answer: bool = False
    empty_is_absent: bool = False
    options: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    make: Callable[[Mapping[str, str]], Specification] | None = None
    begins: Callable[[Any], Hashable] | None = None
    inferred: bool = True
    valued: bool = True
    values: str = ""
    empty: str = field(default="", kw_only=True)

    def canonical(self, recorded: str) -> str | None:
        """The model's name for a call; None if it has no such call."""
        return recorded if self.functions is None else self.functions.get(recorded)

    def knows(self, recorded: frozenset[str]) -> bool:
        """Whether the model has all of these calls."""
        return self.functions is None or recorded <= self.functions.keys()
