"""Describes a snapshot that does not add up.

A sum does not say which of its parts is wrong. A state is blamed only if its process's transfers
show that it held another amount.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, unique
from tracekit.checks.rules.answers import NO
from tracekit.checks.snapshot.amounts import Amounts
from tracekit.checks.snapshot.reading import RECORD
from tracekit.checks.snapshot.traffic import Notes
from tracekit.checks.snapshot.violations import describe_violation
from tracekit.results import PARTS_OF_SUM, Violation

MAX_SHOWN = 8
"""The most parts of a snapshot that a violation shows."""
ANOMALY = "total-not-conserved"


def describe_sum(
    amounts: Amounts, parts: Int64, total: int, right_parts: Int64, model: int | str | None = None
) -> Violation:
    """Describes the snapshot whose states and channel states are at the positions `parts`.

    right_parts: those of a snapshot that adds up, if there is one.
    model: the snapshot that gives the total, if none is declared.
    """
    s = amounts.s
    value = amounts.recorded[0]
    held = int(value[parts].sum())
    sentence = f"Snapshot {{s}} adds up to {amounts.show(held)}, but "
    if model is None:
        sentence += f"the system always holds {amounts.show(total)} in total."
    else:
        sentence += f"snapshot {{model}} adds up to {amounts.show(total)}. "
        sentence += "Every snapshot must have the same total."

    wrong_state = _find_wrong_state(amounts, parts, held - total, right_parts)
    if wrong_state:
        at, balance = wrong_state
        sentence += f" {{p}} recorded {amounts.show(value[at])}, "
        sentence += f"but its transfers had left it with {amounts.show(balance)}."
        parts = np.array([at])
    elif len(parts) > MAX_SHOWN and value[parts].any():
        parts = parts[value[parts] != 0]

    owner = s.owner(parts[:1])
    snapshot = Notes(parts[:1], s.coded("snapshot.id")[parts[:1]], owner, owner)
    shown = np.sort(amounts.source[parts[:MAX_SHOWN]])
    violation = describe_violation(s, ANOMALY, snapshot, "snapshot", sentence, shown, model=model)
    if wrong_state:
        return violation
    return replace(violation, facts={**violation.facts, PARTS_OF_SUM: len(parts)})


def _find_wrong_state(
    amounts: Amounts, parts: Int64, surplus: int, right_parts: Int64
) -> tuple[int, int] | None:
    """Returns a state and the amount that it should have, if wrong states explain the surplus."""
    s = amounts.s
    messages = s.computation
    shows_transfers = len(messages) and amounts.is_carried.all() and not messages.stray.any()
    if not shows_transfers or s.trace.outline is not None:
        return None

    states, implied = _implied_starts(amounts, parts)
    right_states, initial = _implied_starts(amounts, right_parts)
    process = s.process[right_states]
    if not len(process) and amounts.initial:
        process, initial = amounts.initial
    if not np.array_equal(process, s.process[states]):
        return None

    # Errors that cancel each other may be transfers that are not logged.
    error = implied - initial
    terms = int(amounts.terms(parts).sum())
    is_wrong = amounts.is_zero(error, terms) == NO
    unexplained = np.array([error[is_wrong].sum() - surplus])
    if len(unique(np.sign(error[is_wrong]))) != 1 or amounts.is_zero(unexplained, terms)[0] == NO:
        return None
    worst = np.abs(error).argmax()
    return int(states[worst]), int(amounts.recorded[0][states[worst]] - error[worst])


def _implied_starts(amounts: Amounts, parts: Int64) -> tuple[Int64, Int64]:
    """Returns a snapshot's states, and the initial balance that each implies."""
    s = amounts.s
    states = np.sort(parts[s.named(RECORD)[parts] & ~s.is_reported(parts)])
    return states, amounts.recorded[0][states] - amounts.gained[s.end_of_state(states)]
