"""Chooses the method that decides each key, and records which one it was and why."""

from collections.abc import Callable
from functools import partial

from tracekit.base.arrays import Bool
from tracekit.base.immutable import amend
from tracekit.checks.consistency.findings import Findings
from tracekit.checks.consistency.linearizability import appends, registers, revisions
from tracekit.checks.consistency.linearizability.containers import distinct, growing
from tracekit.checks.consistency.linearizability.repeated import beam, queues, stacks
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.checks.consistency.subhistories import Subhistories, of_keys
from tracekit.execution import Budget

LONG = 60
"""Queues and stacks with more operations use the sweeps. Shorter ones are searched, which gives
better evidence."""

SWEEPS = {
    "queue": ("queues", "sweep of queues (a value enqueued twice)", queues.Queue),
    "stack": (
        "stacks",
        "dynamic programming over frontiers (a value pushed twice, or a peek)",
        stacks.Stack,
    ),
}
"""For each model: the method's name in the facts, its description, and the class that judges one
key."""


def judge(subhistories: Subhistories, budget: Budget) -> Findings:
    """Judges every key with the first method that accepts it.

    The store's own revisions may already be a linearization. Zones and containers need values that
    are written or inserted only once. Reads of a string or a log show the order of its appends.
    Other long queues and stacks are swept, and everything else is searched.
    """
    choice = subhistories.history.choice
    left = subhistories.sizes > 0
    findings = Findings()

    def take(
        name: str, method: str, chosen: Bool, decide: Callable[[Subhistories], Findings]
    ) -> None:
        nonlocal findings, left
        kept = chosen & left
        if not kept.any():
            findings = amend(findings, methods={**findings.methods, name: (method, 0)})
            return
        judged = decide(of_keys(subhistories, kept))
        kept[list(judged.declined)] = False
        left = left & ~kept
        findings |= amend(judged, methods={name: (method, int(kept.sum()))})

    unique = registers.written_once(subhistories)
    asserted = choice is not None and choice.revision_asserts
    by_number = (~unique | asserted) & (subhistories.actions.calls is None)
    take("revisions", "the store's revision order", by_number, revisions.decide)
    take("zones", "zones (unique values)", unique, registers.decide)
    spelled = "chains of appends (reads show their order)"
    take(
        "appends", spelled, appends.decidable(subhistories), partial(appends.decide, budget=budget)
    )
    by_size = "reads by size (a set that only grows)"
    take("growing sets", by_size, growing.decidable(subhistories), growing.decide)
    contained = "decrease and conquer (no value inserted twice)"
    take("containers", contained, distinct.decidable(subhistories), distinct.decide)
    if subhistories.history.model.name in SWEEPS and (choice is None or not choice.filled):
        name, method, sweep = SWEEPS[subhistories.history.model.name]
        take(
            name,
            method,
            subhistories.sizes > LONG,
            partial(beam.decide, budget=budget, sweep=sweep),
        )
    return findings | exhaustive.decide(of_keys(subhistories, left), budget)
