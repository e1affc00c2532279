"""Chooses, key by key, the method that decides whether it is linearizable, and says which and why."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial

from tracekit.base.arrays import Bool
from tracekit.consistency.cells import Cells, of_keys
from tracekit.consistency.findings import Findings
from tracekit.consistency.linearizability import registers, revisions
from tracekit.consistency.linearizability.containers import growing as containers_growing
from tracekit.consistency.linearizability.containers import judge as containers
from tracekit.consistency.linearizability.repeated import judge as sweeps
from tracekit.consistency.linearizability.repeated import queues, stacks
from tracekit.consistency.linearizability.search import judge as search
from tracekit.execution import Budget

LONG = 60
"""Queues and stacks of more operations have methods of their own; the search gives shorter ones an order or a core."""

SWEEPS = {
    "queue": ("queues", "sweep of queues (a value enqueued twice)", queues.Queue),
    "stack": ("stacks", "dynamic programming over frontiers (a value pushed twice, or a peek)", stacks.Stack),
}
"""By model: a name for facts, the method and why, and what judges one key."""


def judge(cells: Cells, budget: Budget, numbered: bool = True) -> Findings:
    """Judges every key by the first method that takes it.

    Where a store numbered its changes, that order may be one. Zones and containers need values that are written, or
    inserted, once; of other queues and stacks no order of members is fixed before one leaves; all others are searched.

    numbered: whether the store's numbers may be used.
    """
    choice, left = cells.history.choice, cells.sizes > 0
    found = Findings()

    def take(name: str, method: str, chosen: Bool, decide: Callable[[Cells], Findings]) -> None:
        nonlocal found, left
        judged = decide(of_keys(cells, chosen & left))
        kept = chosen & left
        kept[list(judged.declined)] = False
        left = left & ~kept
        found |= replace(judged, methods={name: (method, int(kept.sum()))})

    unique = registers.written_once(cells)
    asserted = choice is not None and choice.revision_asserts
    by_number = (~unique | asserted) & numbered & (cells.actions.calls is None)
    take("revisions", "order of revisions (the store's own)", by_number, revisions.decide)
    take("zones", "zones (unique values)", unique, registers.decide)
    by_size = "reads by size (a set that only grows)"
    take("growing sets", by_size, containers_growing.decidable(cells), containers_growing.decide)
    contained = "decrease and conquer (no value inserted twice)"
    take("containers", contained, containers.decidable(cells), containers.decide)
    if cells.history.model.name in SWEEPS and (choice is None or not choice.filled):
        name, method, sweep = SWEEPS[cells.history.model.name]
        take(name, method, cells.sizes > LONG, partial(sweeps.decide, budget=budget, sweep=sweep))
    return found | search.decide(of_keys(cells, left), budget)
