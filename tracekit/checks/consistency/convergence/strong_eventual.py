"""Strong eventual consistency: replicas that delivered the same updates are in the same state."""

from __future__ import annotations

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


def _updates_before(replicas: Replicas, at: int) -> list[str]:
    """The names of the updates that were delivered before one state."""
    deliveries = replicas.deliveries
    is_earlier = (deliveries.incarnation == replicas.incarnation[at]) & (deliveries.at < at)
    return [str(replicas.value("replica.update", own)) for own in deliveries[is_earlier].at]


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

    def describe(states: States) -> Violation:
        _, pair = first_difference(replicas.in_file_order(states), "value")
        first, second = (replicas.name(at) for at in pair.at)
        updates = sorted(_updates_before(replicas, pair.at[0]))
        named = ", ".join(updates[:MAX_SHOWN]) + (", ..." if len(updates) > MAX_SHOWN else "")
        same = "update" if len(updates) == 1 else count(len(updates), "update")
        had = f"the same {same} ({named})" if updates else "no updates"
        how = replicas.difference(*pair.at)
        if not replicas.key_name(pair.at[0]) and isinstance(replicas.state(pair.at[0]), str):
            how = " and ".join(map(replicas.written, pair.at))
        if first != second:
            text = f"{first} and {second} received {had}, but are in different states: {how}."
        else:
            text = f"{first} had received {had} at two points, but was in different states: {how}."

        facts = {"updates": len(updates), "replicas": sorted({first, second})}
        steps = replicas.steps(pair.at.tolist())
        missing = f"the delivery of another update at {listed(sorted({first, second}), 'or')}"
        return replicas.violation(
            "states-differ", text, steps, facts, rivals=pair.at, missing=missing
        )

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
        describe=describe,
        examined=compared,
        undecided=unclear,
        why=why,
        reasons=() if compared or len(unclear) else (alone,),
        facts={"deliveries": len(replicas.deliveries)},
    )
