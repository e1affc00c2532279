"""Registers whose store numbers its changes (etcd's revisions): the one order that the numbers leave, in O(n log n).

Changes of a key stand by revision, everything else behind the last change that is not newer than what it saw. The key
is linearizable in that order if every answer is right there and nothing stands behind what began after its end. Such an
order is a linearization, whoever numbered it. If it is none, the numbers may be wrong: the key then goes to the other
methods, unless the caller has the revisions asserted.

A change that was never answered has no revision. It has happened if somebody read what only it can have written, and
then stands right before the first who did.
"""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by, unique
from tracekit.base.statements import Link, Statement
from tracekit.consistency.cells import Cells
from tracekit.consistency.findings import Broken, Findings, broken_by
from tracekit.history.models import ABSENT, ANY, COMPUTED
from tracekit.history.models.alarm import OutOfTime
from tracekit.history.operations import NEVER

BEFORE_ALL = -(2**63)
"""The revision of a read of the initial value that has none."""


def decide(cells: Cells) -> Findings:
    """Judges keys in the order of revisions; declines those that lack some or, unless it is asserted, do not fit it."""
    history, keys = cells.history, unique(cells.key).tolist()
    column, completion = history.execution.trace.get("history.revision"), history.operations.completion
    if not keys or column is None or column.texts is not None or column.values.dtype.kind != "i":
        return Findings(declined=frozenset(keys))
    number, known = column.values[completion].astype(np.int64), (completion >= 0) & column.present[completion]
    by_key = order_by(cells.key)
    bounds = np.searchsorted(cells.key[by_key], np.arange(len(cells) + 1))
    broken, orders, declined = dict[int, Broken](), dict[int, Int64](), set[int]()
    for key in keys:
        entries = by_key[bounds[key] : bounds[key + 1]]
        of = cells.actions.operation[entries]
        found = _judged(cells, entries, number[of], known[of])
        if found is None:
            declined.add(key)
        elif isinstance(found, Broken):
            broken[key] = found
        else:
            orders[key] = cells.actions.operation[found]
    if history.choice is None or not history.choice.revision_asserts:
        against = {"against_revisions": [cells.names[key] for key in list(broken)[:100]]} if broken else {}
        return Findings(orders=orders, declined=frozenset(declined | broken.keys()), facts=against)
    return Findings(broken, orders=orders, declined=frozenset(declined))


def _judged(cells: Cells, entries: Int64, revision: Int64, known: Bool) -> Broken | Int64 | None:
    a = cells.actions
    ended = a.end[entries] != NEVER
    change = a.effect[entries] != ANY
    initial = ~change & ~known & (a.equals[entries] == cells.initial[cells.key[entries[0]]])
    revision = np.where(initial, BEFORE_ALL, revision)
    if (a.differs[entries] != ANY).any() or (ended & ~known & ~initial).any():
        return None
    numbers = np.sort(revision[ended & change])
    if (numbers[1:] == numbers[:-1]).any():
        return None
    done = np.flatnonzero(ended)
    order = entries[done[order_by(revision[done], ~change[done], a.start[entries[done]])]]
    return _replayed(cells, order, entries[~ended])


def _replayed(cells: Cells, order: Int64, unanswered: Int64) -> Broken | Int64 | None:
    """Plays the operations in order, with writes that were never answered where somebody saw them; looks at times."""
    a = cells.actions
    equals, either, effect, argument = (c.tolist() for c in (a.equals, a.or_equals, a.effect, a.argument))
    writes: dict[int, list[int]] = {}
    for entry in unanswered[order_by(-a.start[unanswered])].tolist():
        if equals[entry] == ANY and effect[entry] >= 0:
            writes.setdefault(effect[entry], []).append(entry)  # that which began first is taken first
    state, last = int(cells.initial[cells.key[order[0]]]) if len(order) else ABSENT, -1
    placed: list[int] = []
    for entry in order.tolist():
        wanted = equals[entry]
        if wanted != ANY and state != wanted and (either[entry] == ANY or state != either[entry]):
            if not writes.get(wanted):
                # Another change that was never answered may have made what was seen; that is not followed here.
                return None if len(unanswered) else _misread(cells, entry, last, state)
            last = writes[wanted].pop()
            placed.append(last)
            state = wanted
        placed.append(entry)
        if effect[entry] == COMPUTED:
            try:
                after = a.values.successors(state, argument[entry])
            except OutOfTime:
                return None
            if not after:
                return None
            state, last = after[0], entry
        elif effect[entry] != ANY:
            state, last = effect[entry], entry
    sequence = np.array(placed, np.int64)
    late = _late(a.start[sequence], a.end[sequence])
    if late is None:
        return sequence
    return None if len(unanswered) else _against(cells, int(sequence[late[0]]), int(sequence[late[1]]))


def _late(start: Int64, end: Int64) -> tuple[int, int] | None:
    """Places of two operations of which the one that stands first began after the end of the other."""
    latest = np.maximum.accumulate(start)
    wrong = np.flatnonzero(end < latest)
    if not len(wrong):
        return None
    later = int(wrong[np.argmin(end[wrong])])
    return int(np.argmax(start[: later + 1])), later


def _misread(cells: Cells, entry: int, last: int, state: int) -> Broken:
    history, operation = cells.history, cells.actions.operation[entry]
    was = cells.actions.values.text(state)
    text = f"{history.did(operation)}, but {history.place(operation)} was {was} in the order of revisions."
    ties = () if last < 0 else ((last, entry, Statement(Link.REVISION, "has a later revision than that")),)
    return broken_by(cells, "against-revisions", text, {last, entry} - {-1}, breaks=entry, ties=ties)


def _against(cells: Cells, first: int, second: int) -> Broken:
    name = cells.history.name
    one, other = cells.actions.operation[[second, first]]
    text = f"{name(one)} ended before {name(other)} began, but has the later revision."
    return broken_by(cells, "against-revisions", text, (second, first), breaks=first)
