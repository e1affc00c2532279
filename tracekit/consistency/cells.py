"""Cells: the operations of a history by the object that they are about; each is judged by itself.

A history is linearizable if the operations of every object are (Herlihy and Wing, 1990).
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import listed
from tracekit.consistency.history import History
from tracekit.history.models import ABSENT, ANY, COMPUTED, Actions, Calls
from tracekit.history.operations import NEVER, Outcome


@immutable
class Cells:
    """Operations by the object that they are about.

    Attributes
    ----------
    actions: what the operations do, one entry each.
    key: int64, shape (k,): the cell of each entry, in 0..len(names)-1.
    names: what stands for each cell: a value of the column `key`, None where it is absent.
    initial: int64, shape (keys,): codes of the states in which the cells began.
    program: int64, shape (k, 2): where clocks may differ, each operation's client, -1 where its turns are not known,
        and its turn: of one client, it tells what was called first.
    """

    history: History
    actions: Actions
    key: Int64
    names: list[Any]
    initial: Int64
    program: Int64 | None = None

    def __len__(self) -> int:
        return len(self.names)

    @property
    def calls(self) -> Calls:
        """Of a model with a step function."""
        assert self.actions.calls is not None, "containers are models with step functions"
        return self.actions.calls

    @property
    def sizes(self) -> Int64:
        """Shape (keys,): how many operations each has."""
        return np.bincount(self.key, minlength=len(self))

    def name(self, key: int) -> str:
        """For a sentence: ``key k7``, ``the register``."""
        return self.history.key_name(key)

    def listed(self, keys: Iterable[int]) -> str:
        """Some of the cells: ``a, b and 3 more``."""
        names = [self.name(key) for key in keys]
        return listed(names if len(names) <= 5 else [*names[:4], f"{len(names) - 4} more"])

    def having(self, chosen: Any) -> Bool:
        """Shape (keys,): cells that have any of the chosen entries."""
        keys = np.zeros(len(self), np.bool_)
        keys[self.key[chosen]] = True
        return keys


def cells_of(history: History) -> Cells:
    """The operations under the history's model. O(m log m) at worst."""
    actions, (key, names) = history.actions, history.keys
    cells = Cells(history, actions, key[actions.operation], names, np.full(len(names), actions.initial))
    began_anyhow = history.choice is not None and history.choice.initial == "any" and actions.calls is None
    return replace(cells, initial=np.maximum(first_values(cells), ABSENT)) if began_anyhow else cells


def first_values(cells: Cells) -> Int64:
    """Shape (keys,): codes of what registers must have held at first: read before anybody can have written it.

    `ANY`, where every value that was read may have been written before; the first, where there are several such values.
    A value that a write had carried that failed is none. O(n log n).
    """
    a, key, operations = cells.actions, cells.key, cells.history.operations
    size, skew = len(a.values) + 1, cells.history.skew
    writes = np.flatnonzero((a.effect != ANY) & (a.effect != a.equals))  # a cas from 2 to 2 explains no 2
    # Of each value of a key the write that began first. What an append makes may be any value: the last code.
    pair = key[writes] * size + np.where(a.effect == COMPUTED, size - 1, a.effect)[writes]
    order = order_by(pair, a.start[writes])
    pairs, first = np.unique(pair[order], return_index=True)
    reads = np.flatnonzero((a.equals != ANY) & (a.or_equals == ANY) & (a.end != NEVER))
    unseen, never = np.ones((2, len(reads)), np.bool_)
    for value in (a.equals[reads], size - 1) if len(pairs) else ():
        place = np.minimum(np.searchsorted(pairs, key[reads] * size + value), len(pairs) - 1)
        write = writes[order[first[place]]]
        one, other = a.operation[reads], a.operation[write]
        later = (operations.process[one] == operations.process[other]) & (
            operations.completion[one] < operations.row[other]
        )
        if skew is not None:
            later |= a.end[reads] + skew < a.start[write]
        unwritten = pairs[place] != key[reads] * size + value
        unseen, never = unseen & (later | unwritten), never & unwritten
    unseen &= ~refused(cells)[reads]
    # What nobody ever wrote says more than what was written later, by clocks that may be wrong.
    found, initial = np.flatnonzero(unseen), np.full(len(cells), ANY)
    found = reads[found[order_by(never[found], -a.end[reads[found]])]]
    initial[key[found]] = a.equals[found]
    strange = unique(cells.history.keys[0][np.concatenate([a.malformed, a.lost])])  # they may have written anything
    initial[strange if None not in [cells.names[key] for key in strange.tolist()] else slice(None)] = ANY
    return initial


def refused(cells: Cells) -> Bool:
    """Shape (k,): operations that look for a value that a write of their register had carried that failed."""
    a, operations, size = cells.actions, cells.history.operations, len(cells.actions.values) + 1
    assert a.given is not None, "registers are guarded assignments"
    failed = operations.outcome == Outcome.FAIL
    pairs = cells.history.keys[0][failed] * size + a.given[failed]
    found: Bool = (a.equals != ABSENT) & isin(cells.key * size + a.equals, pairs)
    return found


def first_changes(cells: Cells) -> Int64:
    """Shape (keys,): when the first change of each cell had ended; `NEVER` where none did."""
    ended, change = np.full(len(cells), NEVER), cells.actions.effect != ANY
    np.minimum.at(ended, cells.key[change], cells.actions.end[change])
    return ended


def began_with(cells: Cells, initial: Int64, keys: Sequence[int]) -> Statement:
    """What some keys are taken to have begun with, for ASSUMES, where the first reads of all keys agree; else why not.

    initial: shape (keys,): codes of `first_values`, that nothing else speaks for.
    """
    a, key, name = cells.actions, cells.key, cells.history.model.name
    if a.calls is None and len(values := unique(initial[keys])) == 1 and values[0] != ABSENT:
        first = (a.equals == initial[key]) & (a.start <= first_changes(cells)[key])
        if isin(keys, key[first]).all() and not ((a.equals == ABSENT) & ~isin(key, keys)).any():
            value = a.values.text(int(values[0]))
            text = f"initial value: {value} (as first read; --model {name}:initial=VALUE says another)"
            return Statement(Assumed.INITIAL_VALUE, text)
    return initial_value_unknown(cells, keys)


def initial_value_unknown(cells: Cells, keys: Sequence[int]) -> Statement:
    """The reason for UNKNOWN when the verdict depends on the initial values of some keys."""
    name = cells.history.model.name
    why = f"nothing says how {cells.listed(keys)} began, and what was read first may have been there"
    return Statement(Why.UNDECLARED, f"{why}: say it with --model {name}:initial=VALUE, or initial=any")


def without_unobserved(cells: Cells) -> Cells:
    """Leaves out writes that never completed and whose value no operation of the key looks for.

    Such a write need not have happened: take it out of a linearization, and what came after it is still legal, since
    nobody looked at its value before the next write. That fails where an operation demands that the value is *not* a
    certain one, or appends to it; those keys stay whole.
    """
    a, key = cells.actions, cells.key
    open_write = (a.end == NEVER) & (a.effect >= 0) & (a.equals == ANY)
    if not open_write.any():
        return cells
    delicate = cells.having((a.differs != ANY) | (a.effect == COMPUTED))
    size = max(len(a.values), 1)
    looking, either = a.equals != ANY, a.or_equals != ANY
    wanted = unique(np.concatenate([(key * size + a.equals)[looking], (key * size + a.or_equals)[either]]))
    unread = open_write & ~delicate[key] & ~isin(key * size + a.effect, wanted)
    return selected(cells, ~unread)


def with_unknown_beginning(cells: Cells) -> Cells:
    """For recordings that began late: a demand for a value that no recorded operation wrote demands nothing."""
    a, key = cells.actions, cells.key
    size = max(len(a.values), 1)
    written = unique((key * size + a.effect)[a.effect >= 0])
    strange = (a.equals != ANY) & ~isin(key * size + a.equals, written)
    strange &= (a.or_equals == ANY) | ~isin(key * size + a.or_equals, written)
    relaxed = replace(a, equals=np.where(strange, ANY, a.equals), or_equals=np.where(strange, ANY, a.or_equals))
    return selected(replace(cells, actions=relaxed), ~(strange & (a.effect == ANY)))


def alone(cells: Cells, key: int) -> Cells:
    """The operations of one cell, which then is the only one."""
    part = selected(cells, cells.key == key)
    initial = cells.initial[key : key + 1]
    return replace(part, key=np.zeros(len(part.key), np.int64), names=[cells.names[key]], initial=initial)


def of_keys(cells: Cells, chosen: Bool) -> Cells:
    """The operations of some cells; cells keep their numbers."""
    return selected(cells, chosen[cells.key])


def selected(cells: Cells, kept: Bool | Int64) -> Cells:
    """Some of the operations, by mask or by entry; cells keep their numbers."""
    if kept.dtype == np.bool_ and kept.all():
        return cells  # copying nine columns of a million operations costs as much as judging them
    a = cells.actions
    calls = a.calls and replace(
        a.calls, function=a.calls.function[kept], given=a.calls.given[kept], answered=a.calls.answered[kept]
    )
    fields = {
        name: getattr(a, name)[kept]
        for name in ("operation", "equals", "or_equals", "differs", "effect", "argument", "start", "end")
    }
    program = None if cells.program is None else cells.program[kept]
    return replace(cells, actions=replace(a, calls=calls, **fields), key=cells.key[kept], program=program)
