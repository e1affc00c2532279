"""Strong eventual consistency: replicas that delivered the same updates are in the same state."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Int64, isin, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.rules.facts import Facts, first_difference
from tracekit.checks.rules.gaps import Gaps
from tracekit.checks.rules.rule import Finding, one, rule
from tracekit.checks.rules.timeline import Timeline, splitmix64
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.trace.schema import Kind

DELIVER = "replica.deliver"
STATE = "replica.state"
RESET = "replica.reset"
MAX_SHOWN = 3
"""The number of updates that a sentence names."""


@immutable
class Deliveries(Facts):
    """Updates that a replica applied.

    `incarnation` is the position of the replica's start or last reset.
    """

    update: Int64
    incarnation: Int64


@immutable
class States(Facts):
    """Recorded states. `delivered` is a fingerprint of the set of updates applied before each."""

    digest: Int64
    delivered: Int64
    incarnation: Int64


class Replicas(Timeline):
    """The deliveries and states of all replicas.

    Attributes
    ----------
    deliveries: the first delivery of each update in each incarnation.
    """

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        update = self.values("replica.update")
        digest = self.values("replica.digest")
        places = np.arange(len(self.rows))
        incarnation = np.maximum.accumulate(np.where(self.first | self.named(RESET), places, 0))
        delivered = self.named(DELIVER)
        at = places[delivered & (update >= 0)]
        self.deliveries = (
            Deliveries(at, update[at], incarnation[at]).first("incarnation", "update").by("at")
        )

        # The fingerprint is a sum of pseudorandom numbers. Two sets collide with probability 2^-64.
        drawn = splitmix64(int(update.max(initial=0)) + 1)
        added = np.zeros(len(places), np.int64)
        added[self.deliveries.at] = drawn[self.deliveries.update]
        total = np.append(0, np.cumsum(added))
        gaps = execution.derive(Gaps)
        late = gaps.late_starts
        unknown = isin(
            self.process,
            [*self.process[delivered & (update < 0)], *(self.codes.get(name, -1) for name in late)],
        )
        states = self.named(STATE)
        if len(unique(digest[states & (digest >= 0) & (total[:-1] == total[incarnation])])) > 1:
            # States differ before any update, so a replica that records no delivery may still have
            # applied some.
            unknown |= ~self.shows(delivered)[self.process]
            # Messages show that logs lack their start, and the first deliveries with it.
            if gaps.lost_send:
                unknown |= ~isin(
                    self.process, [self.codes.get(name, -1) for name in gaps.declared_starts]
                )
        self.unclear = places[states & (unknown | (digest < 0))]
        at = places[states & ~unknown & (digest >= 0)]
        self.states = States(at, digest[at], total[at] - total[incarnation[at]], incarnation[at])

    def updates(self, state: States) -> list[str]:
        """The names of the updates that were delivered before one state."""
        before = (self.deliveries.incarnation == state.incarnation) & (
            self.deliveries.at < state.at
        )
        return [str(self.value("replica.update", at)) for at in self.deliveries[before].at]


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
    applies=lambda execution: bool(execution.trace.named(STATE).any()),
    measured=True,
    method="states by delivered set",
    decides=_nothing_else,
)
def strong_eventual(replicas: Replicas) -> Finding:
    """Replicas that have received the same updates are in the same state."""

    def describe(states: States) -> Violation:
        _, pair = first_difference(replicas.in_file_order(states), "digest")
        first, second = (replicas.name(at) for at in pair.at)
        updates = sorted(replicas.updates(pair[:1]))
        named = ", ".join(updates[:MAX_SHOWN]) + (", ..." if len(updates) > MAX_SHOWN else "")
        same = "update" if len(updates) == 1 else count(len(updates), "update")
        had = f"the same {same} ({named})" if updates else "no updates"
        digests = " and ".join(str(replicas.value("replica.digest", at)) for at in pair.at)
        if first != second:
            text = f"{first} and {second} received {had}, but are in different states: {digests}."
        else:
            text = (
                f"{first} had received {had} at two points, but was in different states: {digests}."
            )

        facts = {"updates": len(updates), "replicas": sorted({first, second})}
        steps = [(at, replicas.text(at)) for at in pair.at]
        missing = f"the delivery of another update at {listed(sorted({first, second}), 'or')}"
        return replicas.violation(
            "states-differ", text, steps, facts, rivals=pair.at, missing=missing
        )

    sizes = np.diff(replicas.states.per("delivered").bounds)
    compared = int(sizes[sizes > 1].sum())
    alone = Statement(
        Why.NOTHING_EXAMINED,
        "no two recorded states have the same set of delivered updates, so nothing was compared",
    )
    why = Statement(Why.EVENTS_MISSING, "its digest or an earlier delivery is not recorded")
    return one(
        "digest",
        per=("delivered",),
        of=replicas.states,
        describe=describe,
        examined=compared,
        undecided=replicas.unclear,
        why=why,
        reasons=() if compared or len(replicas.unclear) else (alone,),
        facts={"deliveries": len(replicas.deliveries)},
    )
