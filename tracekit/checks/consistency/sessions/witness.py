"""Describes violations of session guarantees: who read what, and why no write order explains it."""

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable_value
from tracekit.base.words import count
from tracekit.checks.consistency.history import READS_FROM, Tie, contradiction
from tracekit.checks.consistency.session_history import SessionHistory
from tracekit.checks.consistency.sessions.order import Axiom, Constraints
from tracekit.order.happens_before import SAME_PROCESS
from tracekit.results import Violation

MAX_CLAUSES = 4
MAX_WRITES = 10
"""The most writes of a cycle that are shown. The sentence gives the total."""


def initial_read(history: SessionHistory, axiom: Axiom, read: int, shown: int) -> Violation:
    """The violation for reading the initial value after writing the key or reading another value.

    Both operations are in the same session.

    read, shown: the entries of the read and of that earlier operation.
    """
    operation_of = history.sessions.operation
    source = int(history.sessions.source[shown])
    own = axiom is Axiom.READ_YOUR_WRITES
    if own:
        done = f"written {history.value(operation_of[shown])} itself"
    else:
        done = f"read {history.value(operation_of[shown])}"
    text = f"{history.did(operation_of[read])}, the initial value, although it had already {done}."
    ties: list[Tie] = [] if own else [(operation_of[source], operation_of[shown], READS_FROM)]
    ties.append((operation_of[shown], operation_of[read], SAME_PROCESS))
    return _violation(history, "own-write-not-seen" if own else "value-lost", text, ties, {})


def cycle_of_writes(history: SessionHistory, constraints: Constraints, edges: Int64) -> Violation:
    """The violation for a cycle of writes, each of which must precede the next."""
    steps = _steps(history, constraints, edges)
    guarantees = [
        axiom.name.lower().replace("_", "-") for axiom in sorted({step.axiom for step in steps})
    ]
    ties = [tie for step in steps[:MAX_WRITES] for tie in step.ties()]

    # A long cycle is told up to the read that the witness blames.
    culprit = history.tied("", "", ties, {}).culprit
    end = MAX_CLAUSES
    for number, step in enumerate(steps[:MAX_WRITES], 1):
        if step.read >= 0 and history.event(step.read, completed=True) == culprit:
            end = max(end, number)
    clauses = [step.why(history) for step in steps[end - MAX_CLAUSES : end]]
    if len(steps) > MAX_CLAUSES:
        clauses.append(count(len(steps) - MAX_CLAUSES, "more step"))
    text = contradiction(clauses, "no single order of the writes allows that")
    return _violation(
        history, "write-order-cycle", text, ties, {"writes": len(steps), "guarantees": guarantees}
    )


@immutable_value
class WritePair:
    """Two writes that a guarantee puts in order, and the read that forces this.

    before: for monotonic reads, the earlier of the two reads.
    """

    start: int
    end: int
    axiom: Axiom
    read: int
    before: int

    def why(self, history: SessionHistory) -> str:
        """Says who saw or made the writes in this order, as in ``c1 read 1 and later 2 from x``."""
        first = history.value(self.start)
        second = history.value(self.end)
        before = history.object_name(self.start)
        place = history.object_name(self.end)
        if self.axiom is Axiom.READ_YOUR_WRITES:
            return f"{history.who(self.read)} wrote {first} and then read {second} from {place}"
        if self.axiom is Axiom.MONOTONIC_READS:
            return f"{history.who(self.read)} read {first} and later {second} from {place}"
        did = (
            f"{history.who(self.end)} "
            f"{'read' if self.axiom is Axiom.WRITES_FOLLOW_READS else 'wrote'} {first}"
        )
        if before == place:
            where = ""
        else:
            where = f" {'from' if self.axiom is Axiom.WRITES_FOLLOW_READS else 'to'} {before}"
        return f"{did}{where} and then wrote {second} to {place}"

    def ties(self) -> list[Tie]:
        """The witness edges that put the writes in order."""
        if self.axiom is Axiom.MONOTONIC_WRITES:
            return [(self.start, self.end, SAME_PROCESS)]
        if self.axiom is Axiom.WRITES_FOLLOW_READS:
            return [(self.start, self.read, READS_FROM), (self.read, self.end, SAME_PROCESS)]
        if self.axiom is Axiom.READ_YOUR_WRITES:
            return [(self.start, self.read, SAME_PROCESS), (self.end, self.read, READS_FROM)]
        reads: list[Tie] = [
            (self.start, self.before, READS_FROM),
            (self.before, self.read, SAME_PROCESS),
        ]
        return [*reads, (self.end, self.read, READS_FROM)]


def _steps(history: SessionHistory, constraints: Constraints, edges: Int64) -> list[WritePair]:
    """Converts a cycle into steps from write to write, merging the edges through gatherers."""
    operation_of = history.sessions.operation
    n = len(history.sessions)
    around = [int(e) for e in edges]
    first = next(i for i, e in enumerate(around) if constraints.start[e] < n)
    steps = []
    start = -1
    read = -1
    before = -1
    for e in around[first:] + around[:first]:
        start = int(constraints.start[e]) if constraints.start[e] < n else start
        read = max(read, int(constraints.read[e]))
        before = max(before, int(constraints.before[e]))
        if constraints.end[e] < n:
            index = (start, int(constraints.end[e]), read, before)
            one, other, by, earlier = (
                int(operation_of[place]) if place >= 0 else -1 for place in index
            )
            steps.append(WritePair(one, other, Axiom(int(constraints.axiom[e])), by, earlier))
            read = before = -1
    return steps


def _violation(
    history: SessionHistory, anomaly: str, text: str, ties: list[Tie], facts: dict[str, object]
) -> Violation:
    key, names = history.keys
    keys = sorted({int(key[operation]) for one, other, _ in ties for operation in (one, other)})
    return history.tied(anomaly, text, ties, {"keys": [names[k] for k in keys[:10]], **facts})
