"""Judges objects of which the recording leaves open how they began, or which of two models they keep.

Each is judged as it is understood first: it began empty, and elements leave a queue in order. What only that breaks is
no violation; what is broken under every reading is one.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.consistency.cells import (
    Cells,
    began_with,
    cells_of,
    first_changes,
    first_values,
    of_keys,
    refused,
    selected,
    with_unknown_beginning,
    without_unobserved,
)
from tracekit.consistency.findings import Findings
from tracekit.consistency.linearizability import registers, skewed
from tracekit.consistency.linearizability.methods import judge
from tracekit.consistency.linearizability.search import judge as search
from tracekit.execution import Budget
from tracekit.history.models import ANY, Choice, parse_model
from tracekit.history.models.choice import Chosen
from tracekit.history.models.steps import States

PATIENCE_S = 3.0
"""What may be spent on other beginnings of registers, as seconds of a budget."""

ONLY_READS = Statement(
    Why.EVENTS_MISSING,
    "only reads are recorded, and they differ: who wrote is not known (--model NAME judges them all the same)",
)
"""Why nothing follows from reads alone, where nobody said what was read."""


@immutable
class Judged:
    """What was found of the cells.

    Attributes
    ----------
    reasons: why what holds is not certain. assumes: what it rests on.
    others: the cells as they were read later, and at which keys (a mask).
    """

    cells: Cells
    found: Findings
    reasons: tuple[Statement, ...] = ()
    assumes: tuple[Statement, ...] = ()
    others: tuple[tuple[Cells, Bool], ...] = ()

    def at(self, key: int) -> Cells:
        """The cells as the key was judged in the end."""
        return next((cells for cells, keys in self.others[::-1] if keys[key]), self.cells)

    def read_as(
        self, choice: Choice, keys: Bool, budget: Budget, only_excused: bool = False
    ) -> tuple[Judged, list[int]]:
        """With some keys judged anew under another choice, or only those that are not broken then; and these."""
        cells = cells_of(replace(self.cells.history, choice=choice))
        again = _once(of_keys(cells, keys), budget, began_late=False)
        excused = [key for key in np.flatnonzero(keys).tolist() if key not in again.found.broken]
        if only_excused:
            keys = isin(np.arange(len(cells)), excused)
            again = replace(again, found=replace(again.found, broken={}))
        others = (*self.others, (again.cells, keys))
        return replace(self, found=self.found.instead(keys, again.found), others=others), excused


def judged(cells: Cells, budget: Budget, began_late: bool) -> Judged:
    """Judges every key. began_late: the first events are not recorded, so that nothing is known of the beginning."""
    result, choice = _once(cells, budget, began_late), cells.history.choice
    assert choice is not None, "judged under a model"
    if result.found.broken and choice.initial is None and not began_late:
        keys = _first_broken(result)
        if keys.any():
            result, excused = result.read_as(replace(choice, initial="any"), keys, budget)
            if excused:
                statement = began_with(result.cells, result.others[-1][0].initial, excused)
                if statement.code is Assumed.INITIAL_VALUE:
                    result = replace(result, assumes=(statement,))
                else:
                    result = replace(result, reasons=(*result.reasons, statement))
    if result.found.broken and cells.history.only_read:
        return replace(result, found=replace(result.found, broken={}), reasons=(*result.reasons, ONLY_READS))
    weaker, keys = choice.model.weaker, isin(np.arange(len(cells)), list(result.found.broken))
    if keys.any() and weaker and choice.origin is Chosen.INFERRED and _consumers(cells) > 1:
        result, excused = result.read_as(parse_model(weaker, origin=Chosen.INFERRED), keys, budget, only_excused=True)
        if excused:
            name = choice.model.name
            why = f"what came out of {cells.listed(excused)} fits a {weaker}, but no {name}: say which it is,"
            reason = Statement(Why.AMBIGUOUS, f"{why} --model {weaker} or --model {name}")
            result = replace(result, reasons=(*result.reasons, reason))
    return result


def _consumers(cells: Cells) -> int:
    """How many clients took elements out: several rarely care for the order."""
    calls, of = cells.calls, cells.actions.operation
    takes = calls.function == (calls.functions.index("dequeue") if "dequeue" in calls.functions else -1)
    return len(unique(cells.history.operations.process[of[takes]]))


def _once(cells: Cells, budget: Budget, began_late: bool) -> Judged:
    choice = cells.history.choice
    if isinstance(cells.actions.values, States):
        cells.actions.values.left = lambda: budget.left
    if began_late:
        cells = with_unknown_beginning(cells)
    cells = without_unobserved(cells)
    found = judge(cells, budget, numbered=not began_late)
    if choice is not None and choice.initial == "any" and cells.actions.calls is None:
        found = _begun_with_any(cells, found)
    confirmed, reasons = skewed.confirmed(cells, found, cells.history.skew, budget)
    return Judged(cells, confirmed, tuple(reasons))


def _begun_with_any(cells: Cells, found: Findings) -> Findings:
    """Tries for broken registers what they may have begun with, though it was written as well."""
    a, key, first, budget = cells.actions, cells.key, first_values(cells), Budget(PATIENCE_S)
    early = (a.equals != ANY) & (a.start <= first_changes(cells)[key]) & ~refused(cells)
    by_key = order_by(key)
    bounds = np.searchsorted(key[by_key], np.arange(len(cells) + 1))
    orders = dict[int, Int64]()
    for one in [key for key in found.broken if first[key] == ANY]:
        if budget.left < 0:
            break
        entries = by_key[bounds[one] : bounds[one + 1]]
        part = replace(selected(cells, entries), key=np.zeros(len(entries), np.int64), names=[cells.names[one]])
        for value in unique(a.equals[entries[early[entries]]]):
            again = search.decide(replace(part, initial=np.array([value])), budget)
            if not again.broken and not again.undecided:
                orders[one] = again.orders.get(0, entries[:0])
                break
    return found.instead(isin(np.arange(len(cells)), list(orders)), Findings(orders=orders))


def _first_broken(result: Judged) -> Bool:
    """Shape (keys,): which keys are broken by what was looked at before anybody can have changed it."""
    cells, operations = result.cells, result.cells.history.operations
    keys: Bool = np.zeros(len(cells), np.bool_)
    if cells.actions.calls is None:
        keys[list(result.found.broken)] = True
        keys &= _may_begin_otherwise(of_keys(cells, keys))
        return keys
    if cells.history.model.begins is None:
        return keys
    changed, changes = first_changes(cells), cells.actions.effect != ANY
    for key, broken in result.found.broken.items():
        if cells.history.skew is None or operations.start[broken.breaks] <= changed[key]:
            of = cells.actions.operation[changes & (cells.key == key)]
            own = of[operations.process[of] == operations.process[broken.breaks]]
            keys[key] = not (operations.row[own] < operations.row[broken.breaks]).any()
    return keys


def _may_begin_otherwise(cells: Cells) -> Bool:
    """Shape (keys,): broken registers of which another initial value may explain something."""
    a, first = cells.actions, first_values(cells)
    early = (a.equals != ANY) & (a.start <= first_changes(cells)[cells.key])
    doubtful = (first == ANY) & cells.having(early & (a.equals != cells.initial[cells.key]) & ~refused(cells))
    if cells.history.skew == 0:
        # Only early reads can see an initial value: what is broken without them needs no search for one.
        late = (doubtful & registers.written_once(cells))[cells.key] & ~early
        doubtful[list(registers.decide(selected(cells, late)).broken)] = False
    other: Bool = np.where(first != ANY, first != cells.initial, doubtful)
    return other
