"""The check `consistency.sequential`: one order of all operations that keeps session order."""

from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import isin
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.consistency.causal.certificate import omission
from tracekit.checks.consistency.causal.order import ALL, Chains, chains_with_clocks
from tracekit.checks.consistency.causal.saturation import saturate
from tracekit.checks.consistency.causal.sequential_search import Outcome, search
from tracekit.checks.consistency.causal.witness import WitnessBuilder
from tracekit.checks.consistency.session_history import (
    DISTINCT,
    MAX_LISTED,
    RETRY,
    SessionFindings,
    SessionHistory,
)
from tracekit.execution import Budget, Options
from tracekit.results import Violation

MAX_SHOWN = 5
"""The number of operations that a sentence names."""


def sequential(history: SessionHistory, options: Options) -> SessionFindings:
    """One order of all operations preserves each client's program order and explains every read."""
    if len(history.thin_air()):
        return SessionFindings(method="reads of unwritten values")
    chains = chains_with_clocks(history, np.ones(len(history.sessions), np.bool_))
    if large := chains.too_large():
        return SessionFindings(reasons=(large,))

    budget = Budget(options.budget_s)
    # Saturation gets only half of the budget, because the search may succeed without it being
    # complete.
    half = Budget(options.budget_s / 2)
    saturated = saturate(chains, chains.readers, ALL, chains.branches, half, total=True)
    if saturated.cyclic:
        why = "no single order of all operations allows that"
        builder = WitnessBuilder(chains, saturated.edges)
        return SessionFindings(
            (partial(builder.cycle, "CyclicOrder", why, saturated.cursor, saturated.waits),), 1
        )

    outcome = search(chains, saturated, budget)
    method = f"ordering constraints, then {'a search' if outcome.states else 'a greedy order'}"
    if outcome.found:
        return SessionFindings(method=method, certificate=_certificate(chains, outcome))
    if outcome.exhausted:
        return SessionFindings((partial(_describe_exhaustion, chains, outcome),), 1, method=method)

    facts = {
        "states": outcome.states,
        "longest": outcome.longest,
        "rounds": saturated.rounds,
        "stopped_at": _blocked_operations(chains, outcome),
    }
    reasons = (_why_given_up(chains, outcome),)
    tried = _advice(history, outcome, options)
    return SessionFindings(reasons=reasons, tried=tried, method=method, facts=facts)


def _certificate(chains: Chains, outcome: Outcome) -> dict[str, Any]:
    sessions = chains.history.sessions
    entries = chains.entry[outcome.order]
    # A compare-and-set takes effect at its write.
    order = sessions.operation[entries[~isin(entries, sessions.swaps)]]
    return omission("sequence", len(order)) or {
        "kind": "sequence",
        "order": [chains.history.event(operation) for operation in order],
    }


def _describe_exhaustion(chains: Chains, outcome: Outcome) -> Violation:
    """The violation when every order was ruled out. It shows where the longest prefix ended."""
    history = chains.history
    stopped = chains.operation[list(outcome.stopped)]
    text = (
        "No single order of all operations explains the reads. "
        f"The longest valid order has {outcome.longest} of "
        f"{count(len(chains.entry), 'operation')}, and none of these can come next: "
        f"{listed([history.name(o) for o in stopped[:MAX_SHOWN]])}."
    )
    *others, last = stopped[:MAX_LISTED].tolist()
    facts = {"states": outcome.states, "longest": outcome.longest}
    return history.violation("no-sequential-order", text, last, others, (), facts)


def _why_given_up(chains: Chains, outcome: Outcome) -> Statement:
    """Says why the search gave up and how far it got."""
    history = chains.history
    sessions = chains.history.sessions
    sizes = listed(
        [
            count(len(sessions), "operation"),
            count(sessions.count, "client"),
            count(len(sessions.names), "key"),
        ]
    )
    waiting = listed([history.name(chains.operation[u]) for u in outcome.stopped[:MAX_SHOWN]])
    assert outcome.reason is not None, "the search gave up"
    return outcome.reason.reworded(
        f"{outcome.reason} after {outcome.steps:,} steps ({sizes}). The longest order found has "
        f"{count(outcome.longest, 'operation')}, and none of these can come next: {waiting}"
    )


def _blocked_operations(chains: Chains, outcome: Outcome) -> list[dict[str, Any]]:
    """The operations that were next when the longest prefix ended, with their keys."""
    names = chains.history.sessions.names
    return [
        {"event": chains.history.event(chains.operation[u]), "key": names[int(chains.nodes[u, 1])]}
        for u in outcome.stopped[:MAX_LISTED]
    ]


def _advice(history: SessionHistory, outcome: Outcome, options: Options) -> tuple[str, ...]:
    tried = []
    if outcome.reason is not None and outcome.reason.code is Why.BUDGET:
        tried.append(
            f"--check consistency.sequential --budget {max(10 * options.budget_s, 600):g}s"
        )
    if history.ambiguity:
        tried.append(DISTINCT)
    if history.sessions.open.any():
        tried.append(RETRY)
    tried.append("--check consistency.causal, which is weaker but much faster to decide")
    return tuple(tried)
