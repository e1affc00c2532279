"""Conditions on the global states of an execution. `binder` creates them from expressions.

State k of a process is the state after its first k events, starting with state 0. The `changes` of
a condition are masks over the states of each process that it depends on. They mark the states in
which its inputs change.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from operator import eq, ge, gt, le, lt, ne
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import concat
from tracekit.base.immutable import immutable

Truth = NDArray[np.bool_]
Counts = Sequence[int]
Levels = Mapping[int, NDArray[np.int64]]
"""For each process, what its events have added to a total in each state. Shape (events + 1,)."""
OPERATORS: dict[str, Callable[[Any, Any], Any]] = {
    "==": eq,
    "!=": ne,
    "<": lt,
    "<=": le,
    ">": gt,
    ">=": ge,
}


@immutable
class Local:
    """A condition on one process, given as its truth value in each state of that process."""

    process: int
    truth: Truth

    def holds(self, counts: Counts) -> bool:
        return bool(self.truth[counts[self.process]])

    def changes(self) -> Iterator[tuple[int, Truth]]:
        yield self.process, changed(self.truth)


@immutable
class Number:
    """Compares a number with how many processes satisfy a condition."""

    parts: tuple[Local, ...]
    operator: str
    number: int

    def holds(self, counts: Counts) -> bool:
        return bool(
            OPERATORS[self.operator](sum(part.holds(counts) for part in self.parts), self.number)
        )

    def changes(self) -> Iterator[tuple[int, Truth]]:
        return _of_all(self.parts)


@immutable
class Sum:
    """Compares a total with a number.

    Attributes
    ----------
    levels: each process's contribution in each of its states.
    doubt: why the total may be wrong; empty if it is certain.
    """

    levels: Levels
    operator: str
    number: int
    doubt: str

    def holds(self, counts: Counts) -> bool:
        total = sum(int(level[counts[p]]) for p, level in self.levels.items())
        return bool(OPERATORS[self.operator](total, self.number))

    def changes(self) -> Iterator[tuple[int, Truth]]:
        return ((p, changed(level)) for p, level in self.levels.items())


@immutable
class Pair:
    """Compares fields of two processes. See `related`.

    Because of missing values, a negation is not the comparison with the opposite operator.
    """

    first: int
    second: int
    left: States
    right: States
    operator: str
    is_negated: bool

    def holds(self, counts: Counts) -> bool:
        left = self.left.at(counts[self.first])
        right = self.right.at(counts[self.second])
        return bool(related(left, right, self.operator)[0]) != self.is_negated

    def changes(self) -> Iterator[tuple[int, Truth]]:
        for process, states in ((self.first, self.left), (self.second, self.right)):
            yield process, changed(states.known) | changed(states.values)


@immutable
class All:
    """Every part holds."""

    parts: tuple[Condition, ...]

    def holds(self, counts: Counts) -> bool:
        return all(part.holds(counts) for part in self.parts)

    def changes(self) -> Iterator[tuple[int, Truth]]:
        return _of_all(self.parts)


@immutable
class Some:
    """Some part holds."""

    parts: tuple[Condition, ...]

    def holds(self, counts: Counts) -> bool:
        return any(part.holds(counts) for part in self.parts)

    def changes(self) -> Iterator[tuple[int, Truth]]:
        return _of_all(self.parts)


Condition = Local | Number | Sum | Pair | All | Some


def _of_all(parts: Sequence[Condition]) -> Iterator[tuple[int, Truth]]:
    for part in parts:
        yield from part.changes()


def changed(states: NDArray[Any]) -> Truth:
    """Which states differ from the previous one. The first does not."""
    return concat(False, states[1:] != states[:-1])


def changes(condition: Condition) -> Mapping[int, Truth]:
    """For each process that the condition depends on, the states in which its inputs change."""
    masks: dict[int, Truth] = {}
    for process, changed in condition.changes():
        masks[process] = masks[process] | changed if process in masks else changed
    return masks


def doubt(condition: Condition) -> str:
    """Why the condition's totals may be wrong; empty if they are certain."""
    if isinstance(condition, All | Some):
        return next((reason for part in condition.parts if (reason := doubt(part))), "")
    return condition.doubt if isinstance(condition, Sum) else ""


@immutable
class States:
    """The latest value of a field in every state of a process, and whether it has one yet."""

    values: NDArray[Any]
    known: Truth

    def at(self, state: int) -> States:
        """One state."""
        return States(self.values[state : state + 1], self.known[state : state + 1])


def related(left: States, right: States, operator: str) -> Truth:
    """Compares two fields state by state.

    If one lacks a value, only ``!=`` is true; if both do, only ``==``.
    """
    truth: Truth = left.known & right.known & OPERATORS[operator](left.values, right.values)
    if operator == "==":
        truth |= ~left.known & ~right.known
    if operator == "!=":
        truth |= left.known ^ right.known
    return truth
