"""Reduces micro-operations to the four kinds the checks know: read, write, append and increment.

A cas is a read and a write. An insert reads nil and writes, and a delete writes nil. Each element
of a set becomes a register of its own, and a read of the set reads them all. Scans are handled in
`scans`.
"""

from array import array
from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import chain

import numpy as np

from tracekit.base.arrays import Bool, isin
from tracekit.base.statements import Why
from tracekit.checks.isolation.dictionary import NIL
from tracekit.checks.isolation.transactions import F, MicroOps, Transactions
from tracekit.execution import STEPS_PER_SECOND
from tracekit.history.canonical import json_text

MAX_READS = 5_000_000
"""The most reads into which scans or reads of sets may be expanded."""
STEPS_PER_READ = 100
"""The budget steps that one such read takes."""
MIN_READS = 10_000
"""This many are expanded with any budget."""

MicroOp = tuple[int, int, int]
"""A micro-operation as (f, key, value)."""


class TooManyReadsError(Exception):
    """More reads would be needed than `most_reads` allows."""


def most_reads(txns: Transactions) -> int:
    """The number of reads into which the budget allows scans or reads of sets to be expanded."""
    affordable = txns.execution.options.budget_s * STEPS_PER_SECOND / STEPS_PER_READ
    return int(min(max(affordable, MIN_READS), MAX_READS))


def rewrite(txns: Transactions) -> MicroOps:
    """Reduces the steps to the four kinds, plus scans and unknown steps.

    O(steps + reads of sets × elements).
    """
    steps = txns.steps
    looks = (steps.f == F.READ) | (steps.f == F.SCAN)
    answered = txns.answered.take(steps.txn) & ~(txns.nil_is_unknown & (steps.value == NIL))
    steps = steps[(answered | ~looks) & ((steps.key != NIL) | (steps.f == F.SCAN))]
    return _sets(txns, _conditional(txns, steps)) if (steps.f > F.INCREMENT).any() else steps


def without_unknown(txns: Transactions, steps: MicroOps) -> MicroOps:
    """Drops the keys that an unknown step may have changed."""
    unknown = steps.f == F.UNKNOWN
    if not unknown.any():
        return steps
    return steps[~unknown & ~isin(steps.key, steps.key[unknown & ~txns.failed[steps.txn]])]


def expand_steps(
    txns: Transactions, steps: MicroOps, chosen: Bool, expand: Callable[..., Iterable[MicroOp]]
) -> MicroOps:
    """Replaces each chosen step by ``expand(at, f, key, value)``.

    That function raises an error if the step is malformed.
    """
    old = steps[chosen]
    made = array("i")
    malformed = []
    looking = (F.READ, F.SCAN)
    sizes = np.zeros(len(old), np.int64)
    most = most_reads(txns)
    for row, (at, txn, f, key, value) in enumerate(
        zip(*(c.tolist() for c in old.columns.values()), strict=True)
    ):
        looks = f in looking
        try:
            if looks and len(made) > 3 * most:
                raise TooManyReadsError
            new = list(expand(at, f, key, value))
        except TooManyReadsError:
            why = f"whose scans or set reads exceed the limit of {most:,} comparisons"
            if most < MAX_READS:
                txns.skip(old.txn[row:], f"{why}, which a larger --budget raises", Why.BUDGET)
            else:
                txns.skip(old.txn[row:], why)
            break
        except TypeError, ValueError:
            new = [] if looks else [(F.UNKNOWN, key, value)]
            malformed += [] if txns.failed[txn] else [txn]
        made.extend(chain.from_iterable(new))
        sizes[row] = len(new)

    txns.skip(np.array(malformed), "with a cas, scan or set read in an unknown form")
    new_columns = np.asarray(made).reshape(-1, 3).T
    return steps[~chosen] + MicroOps(old.at.repeat(sizes), old.txn.repeat(sizes), *new_columns)


def _conditional(txns: Transactions, steps: MicroOps) -> MicroOps:
    def expand(at: int, f: int, key: int, value: int) -> list[MicroOp]:
        if f == F.DELETE:
            return [(F.WRITE, key, NIL)]
        old, new = (NIL, value) if f == F.INSERT else map(txns.values.code, _members(txns, value))
        return [(F.READ, key, old), (F.WRITE, key, new)]

    return expand_steps(txns, steps, isin(steps.f, (F.INSERT, F.DELETE, F.CAS)), expand)


def _members(txns: Transactions, value: int) -> list[str]:
    members = [] if value == NIL else txns.values.parsed(value)
    if not isinstance(members, list):
        raise TypeError("no list")
    return [*map(json_text, members)]


def _sets(txns: Transactions, steps: MicroOps) -> MicroOps:
    """Expands the steps on sets.

    On a key that is read as a number, `add` is an increment instead.
    """
    numbers = (steps.f == F.READ) & txns.values.matching(r"^-?\d", steps.value)
    steps = replace(
        steps,
        f=np.where((steps.f == F.ADD) & isin(steps.key, steps.key[numbers]), F.INCREMENT, steps.f),
    )
    changes = steps[(steps.f == F.ADD) | (steps.f == F.REMOVE)]
    mixed = isin(steps.key, changes.key) & ~isin(steps.f, (F.READ, F.ADD, F.REMOVE, F.SCAN))
    txns.skip(steps.txn[mixed], "that change a set other than by add or remove")
    steps = replace(steps, f=np.where(isin(steps.key, steps.key[mixed]), F.UNKNOWN, steps.f))
    elements: dict[int, dict[str, int]] = defaultdict(dict)

    def register(key: int, element: str) -> int:
        if element not in elements[key]:
            elements[key][element] = txns.keys.code(f"{txns.keys.text(key)}\0{element}")
        return elements[key][element]

    def expand(at: int, f: int, key: int, value: int) -> list[MicroOp]:
        there = txns.values.code("true")
        if f != F.READ:
            return [(F.WRITE, register(key, txns.values.text(value)), there if f == F.ADD else NIL)]
        members = _members(txns, value)
        present = {register(key, element) for element in members}
        if len(present) < len(members):
            raise ValueError("a set has each element once")
        return [
            (F.READ, element, there if element in present else NIL)
            for element in elements[key].values()
        ]

    steps = expand_steps(txns, steps, (steps.f == F.ADD) | (steps.f == F.REMOVE), expand)
    return expand_steps(txns, steps, (steps.f == F.READ) & isin(steps.key, changes.key), expand)
