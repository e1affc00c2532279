"""Strong eventual consistency: replicas that delivered the same updates are in the same state."""

from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.consistency.convergence.states.replicas import DELIVER, RESET, STATE, Replicas
from tracekit.checks.rules.facts import Facts, first_difference
from tracekit.checks.rules.rule import Finding, one, rule
from tracekit.checks.rules.timeline import splitmix64
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.trace.schema import Kind
lazy from tracekit.checks.consistency.convergence.states.divergence import Divergences

MAX_SHOWN = 3
"""The number of updates that a sentence names."""


@immutable
class States(Facts):
    """Recorded states. `delivered` is a fingerprint of the set of updates applied before each."""

    key: Int64
    value: Int64
    delivered: Int64


def _fingerprints(replicas: Replicas) -> Int64:
    """Sums a pseudorandom number for each delivered update. Two sets collide with chance 2^-64."""
    drawn = splitmix64(int(replicas.update.max(initial=0)) + 1)
    added = np.zeros(len(replicas.rows), np.int64)
    added[replicas.deliveries.at] = drawn[replicas.deliveries.update]
    total = concat(0, np.cumsum(added))
    since_reset: Int64 = total[:-1] - total[replicas.incarnation]
    return since_reset


def _by_value(replicas: Replicas, at: Int64, delivered: Int64) -> States:
    """The states at some positions. Those with the same deliveries are compared by value."""
    states = States(at, replicas.key[at], replicas.spelling[at], delivered[at])
    groups = states.per("delivered", "key")
    unlike = groups.where(groups.differ("value")).facts.at
    states.value[np.searchsorted(at, unlike)] = replicas.meanings(unlike)
    return states


def _may_lack_deliveries(replicas: Replicas, initial: States) -> Bool:
    """Shape (names,): the replicas that may have applied more updates than they record."""
    gaps = replicas.gaps
    lacks = replicas.shows(replicas.is_delivery & (replicas.update < 0))
    lacks |= replicas.among(gaps.late_starts)
    if initial.per("key").differ("value").any():
        # States differ before any update, so a replica that records no delivery may still have
        # applied some.
        lacks |= ~replicas.shows(replicas.is_delivery)
        # Messages show that logs lack their start, and the first deliveries with it.
        if gaps.lost_send:
            lacks |= ~replicas.among(gaps.declared_starts)
    return lacks


def _describe(replicas: Replicas, states: States) -> Violation:
    """Returns the violation of some states that have the same updates, but not the same value."""
    _, pair = first_difference(replicas.in_file_order(states), "value")
    first, second = (replicas.name(at) for at in pair.at)
    deliveries = replicas.deliveries.at
    since, until = deliveries.searchsorted([replicas.incarnation[pair.at[0]], pair.at[0]])
    updates = deliveries[since:until]
    facts: dict[str, Any] = {"updates": len(updates), "replicas": sorted({first, second})}

    divergence = replicas.execution.derive(Divergences).explain(*pair.at.tolist())
    had = _describe_updates(replicas, updates, are_named=not (divergence and divergence.cause))
    if first != second:
        opening = f"{first} and {second} received {had}, but are in different states"
    else:
        opening = f"{first} had received {had} at two points, but was in different states"

    how = replicas.difference(*pair.at)
    steps = replicas.steps(pair.at.tolist())
    if divergence and (divergence.key or replicas.has_digest[pair.at].any()):
        how = divergence.clause
        steps = divergence.states
    elif isinstance(replicas.state(pair.at[0]), str):
        how = " and ".join(map(replicas.written, pair.at))
    text = f"{opening}: {how}."
    if divergence:
        text = f"{text} {divergence.cause}".strip()
        steps = [*divergence.updates, *steps]
        facts["key"] = divergence.key or None

    missing = f"the delivery of another update at {listed(sorted({first, second}), 'or')}"
    return replicas.violation("states-differ", text, steps, facts, rivals=pair.at, missing=missing)


def _describe_updates(replicas: Replicas, deliveries: Int64, *, are_named: bool) -> str:
    """Returns ``the same 4 updates (a, b, c, ...)``."""
    if not len(deliveries):
        return "no updates"
    same = (
        "the same update"
        if len(deliveries) == 1
        else f"the same {count(len(deliveries), 'update')}"
    )
    if not are_named:
        return same
    names = sorted(str(replicas.value("replica.update", at)) for at in deliveries[:MAX_SHOWN])
    if len(deliveries) > MAX_SHOWN:
        names.append("...")
    return f"{same} ({', '.join(names)})"


def _applies(execution: Execution) -> bool:
    """Values without any deliveries are for `consistency.eventual` alone."""
    trace = execution.trace
    has_only_values = "replica.value" in trace and "replica.digest" not in trace
    return bool(trace.named(STATE).any()) and (DELIVER in trace.names or not has_only_values)


def _nothing_else(execution: Execution) -> bool:
    """Whether only updates and states are recorded, so that this check decides the verdict."""
    trace = execution.trace
    return trace.names <= {DELIVER, STATE, RESET} and bool(trace.is_kind(Kind.INTERNAL).all())


@rule(
    Replicas,
    "consistency.strong-eventual",
    "compared state",
    "replica.update",
    "replica.digest",
    domain="replica",
    applies=_applies,
    measured=True,
    method="states by delivered set",
    decides=_nothing_else,
)
def strong_eventual(replicas: Replicas) -> Finding:
    """Replicas that have received the same updates are in the same state."""
    at = np.flatnonzero(replicas.is_state & (replicas.spelling >= 0))
    states = _by_value(replicas, at, _fingerprints(replicas))
    is_doubtful = _may_lack_deliveries(replicas, states[states.delivered == 0])[replicas.process]
    unclear = np.flatnonzero(replicas.is_state & (is_doubtful | (replicas.spelling < 0)))
    states = states[~is_doubtful[states.at]]

    sizes = np.diff(states.per("delivered", "key").bounds)
    compared = int(sizes[sizes > 1].sum())
    alone = Statement(
        Why.NOTHING_EXAMINED,
        "no two recorded states have the same set of delivered updates, so nothing was compared",
    )
    why = Statement(Why.EVENTS_MISSING, "its digest or an earlier delivery is not recorded")
    return one(
        "value",
        per=("delivered", "key"),
        of=states,
        describe=partial(_describe, replicas),
        examined=compared,
        undecided=unclear,
        why=why,
        reasons=() if compared or len(unclear) else (alone,),
        facts={"deliveries": len(replicas.deliveries)},
    )
