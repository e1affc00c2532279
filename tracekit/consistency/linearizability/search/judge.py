"""Cells of any shape: every order that may explain a key is followed at once, until none is left."""

from __future__ import annotations

import itertools
from functools import partial

import numpy as np

from tracekit.base.arrays import Int64, order_by, unique
from tracekit.consistency.cells import Cells, of_keys
from tracekit.consistency.findings import CERTIFIED, Broken, Findings, Undecided
from tracekit.consistency.history import BEFORE, Tie, either
from tracekit.consistency.linearizability.search.core import core_of
from tracekit.consistency.linearizability.search.narrow import follow
from tracekit.consistency.linearizability.search.sweep import MEMORY, Stuck, Sweep, open_at_once, words_of
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, ANY, COMPUTED
from tracekit.order.happens_before import SAME_PROCESS
from tracekit.results import Violation
from tracekit.trace.memory import installed

SHOWN = 12
"""A core of more operations is shown by its last ones; its facts name all."""

LOGGED = 10_000
"""Histories of up to so many searched operations keep the path of every configuration, for certificates."""


def decide(cells: Cells, budget: Budget, memory: int = MEMORY, scale: int = 1) -> Findings:
    """Judges every key of the cells. Exponential in the operations that are open at once.

    memory: bytes that configurations may take; a budget of more than a minute lets them take more, up to half of what
    the machine has. scale multiplies the work that decides whether kernels run compiled; tests set it.
    """
    widths, total = open_at_once(cells), len(cells.key)
    memory = max(memory, min(int(memory * budget.seconds / 60), installed() // 2))
    broken: dict[int, Broken] = {}
    undecided: dict[int, Undecided] = {}
    orders: dict[int, Int64] = {}
    peak = 1
    words = np.where(widths > 0, words_of(widths), 0)
    for chosen in (words == width for width in unique(words[words > 0])):
        part = of_keys(cells, chosen)
        sweep = Sweep(part, int(widths[chosen].max()), memory, total <= LOGGED)
        for key, found in sweep.run(budget, scale):
            of_key = part
            if found is None:
                of_key = of_keys(part, np.arange(len(cells)) == key)
                alone = Sweep(of_key, int(widths[key]), memory, total <= LOGGED)
                found = follow(alone, budget, scale)
                if total <= CERTIFIED:
                    orders.update(alone.orders())
                peak = max(peak, alone.peak)
            if isinstance(found, Undecided):
                undecided[key] = found
            elif found is not None:
                broken[key] = Broken(int(of_key.actions.operation[found.entry]), partial(_stuck, of_key, found, total))
        if total <= CERTIFIED:
            orders.update(sweep.orders())
        peak = max(peak, sweep.peak)
    method = f"search ({_why(cells)}; {int(widths.max(initial=0))} open at once)"
    return Findings(
        broken,
        undecided,
        orders,
        {"search": (method, int((widths > 0).sum()))},
        facts={"configurations": peak} if total else {},
    )


def _why(cells: Cells) -> str:
    actions = cells.actions
    if actions.calls is not None:
        return "a model with a step function"
    reasons = []
    if ((actions.equals != ANY) & (actions.effect != ANY)).any() or (actions.differs != ANY).any():
        reasons.append("cas")
    if (actions.argument != ANY).any():
        reasons.append("append")
    return " and ".join(reasons) or "a value written twice"


def _stuck(cells: Cells, found: Stuck, scale: int, budget: Budget) -> Violation:
    """An operation that had no place between its invocation and its completion."""
    a, values, history = cells.actions, cells.actions.values, cells.history
    operation, wanted = int(a.operation[found.entry]), int(a.equals[found.entry])
    written = (cells.key == cells.key[found.entry]) & ((a.effect == wanted) | (a.effect == COMPUTED))
    if (
        wanted not in (ANY, ABSENT, cells.initial[cells.key[found.entry]])
        and a.effect[found.entry] == ANY
        and not written.any()
    ):
        return history.unwritten(operation)
    core, possible = core_of(cells, found, budget, scale), [values.text(state) for state in found.values]
    if a.calls is None:
        why = f"{history.place(operation)} was {either(possible)} by then"
    else:
        why = either([values.refusal(state, int(a.argument[found.entry])) for state in found.values[:50]])
    orders = ", in every order that fits the other answers" if found.open or len(possible) > 1 else ""
    text = f"{history.did(operation)}, but {why}{orders}."
    facts = history.facts(operation) | {
        f"possible_{'values' if a.calls is None else 'states'}": possible[:20],
        "operations_before": found.before,
        "open_then": [history.event(a.operation[e]) for e in found.open[:20]],
        "open_then_total": len(found.open),
        "minimal": core is not None and core.minimal,
    }
    if core is None:
        sources = _last_writes(cells, [wanted] if wanted != ANY else [], found.entry, 2)
        sources += _last_writes(cells, list(found.values[:4]), found.entry, 1)
        return history.violation("no-linearization", text, operation, a.operation[sources].tolist(), (), facts)
    facts |= {
        "core": [history.event(a.operation[e]) for e in core.entries],
        "states_before": [values.text(s) for s in core.states[:20]],
        "states_before_total": len(core.states),
        "completed_before": core.completed,
        "relaxed": len(core.relaxed),
    }
    shown = core.entries[-SHOWN:]
    if len(shown) == 1 and a.calls is None:  # what was there before contradicts it: the last writes of that
        shown = (*_last_writes(cells, list(found.values[:4]), found.entry, 1), *shown)
    return history.violation(
        "no-linearization", text, operation, a.operation[list(shown)].tolist(), _ties(cells, shown), facts
    )


def _ties(cells: Cells, shown: tuple[int, ...]) -> list[Tie]:
    """The order between the operations of a core: by the clock, only from the last before each; of one client."""
    a, of, ties = cells.actions, cells.actions.operation, list[Tie]()
    for later in shown:
        before = [e for e in shown if a.end[e] < a.start[later]]
        latest = max((a.start[e] for e in before), default=0)
        ties += [(of[e], of[later], BEFORE) for e in before if a.end[e] >= latest]
    if cells.program is not None:
        calls = sorted((tuple(cells.program[e].tolist()), e) for e in shown if cells.program[e, 0] >= 0)
        pairs = itertools.pairwise(calls)
        ties += [(of[one], of[other], SAME_PROCESS) for (x, one), (y, other) in pairs if x[0] == y[0]]
    return ties


def _last_writes(cells: Cells, codes: list[int], entry: int, count: int) -> list[int]:
    """For each value the writes of it at the key that began last before the entry completed."""
    a, key = cells.actions, cells.key
    found: list[int] = []
    for code in codes:
        places = np.flatnonzero((a.effect == code) & (key == key[entry]) & (a.start <= a.end[entry]))
        found += places[order_by(a.start[places])][-count:].tolist()
    return found
