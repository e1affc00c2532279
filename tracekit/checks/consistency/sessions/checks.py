"""The four session guarantees.

Each has its own notion of visibility, and needs one order of all writes.
"""

from collections.abc import Callable
from functools import partial

import numpy as np

from tracekit.base.arrays import Int32, inverse_permutation, order_by
from tracekit.checks.consistency.causal.certificate import omission, topological_sort
from tracekit.checks.consistency.session_history import (
    SessionFindings,
    SessionHistory,
    session_history,
)
from tracekit.checks.consistency.sessions.order import (
    Axiom,
    Constraints,
    SessionKeyIndex,
    constraints_of,
    could_break,
    cycles,
    missed,
    stale_own_reads,
)
from tracekit.checks.consistency.sessions.witness import cycle_of_writes, initial_read
from tracekit.execution import Execution, Options
from tracekit.results import Violation

OWN_ORDER = "monotonic-writes"

NEEDED = {
    Axiom.READ_YOUR_WRITES: "no client read a key after writing it",
    Axiom.MONOTONIC_READS: "no client read a key again after it had read a written value",
    Axiom.MONOTONIC_WRITES: "no client wrote twice, or none read a key twice",
    Axiom.WRITES_FOLLOW_READS: "no client wrote after it had read a written value",
}
"""What a history lacks if it cannot break a guarantee."""


def read_your_writes(history: SessionHistory, options: Options) -> SessionFindings:
    """A client's reads reflect its own earlier writes."""
    return _judge(history, (Axiom.READ_YOUR_WRITES,), Axiom.MONOTONIC_WRITES, OWN_ORDER)


def monotonic_reads(history: SessionHistory, options: Options) -> SessionFindings:
    """A client's later reads of a key never return an older value than its earlier reads."""
    return _judge(history, (Axiom.MONOTONIC_READS,), Axiom.MONOTONIC_WRITES, OWN_ORDER)


def monotonic_writes(history: SessionHistory, options: Options) -> SessionFindings:
    """Clients with monotonic reads see each client's writes in the order in which they were
    issued.
    """
    return _judge(history, (Axiom.MONOTONIC_READS, Axiom.MONOTONIC_WRITES))


def writes_follow_reads(history: SessionHistory, options: Options) -> SessionFindings:
    """A write is ordered after every write that its client had read."""
    return _judge(history, (Axiom.WRITES_FOLLOW_READS,), Axiom.MONOTONIC_READS, "monotonic-reads")


def index_of(execution: Execution) -> SessionKeyIndex:
    """The operations sorted by session and key. Use it through `execution.derive`."""
    return SessionKeyIndex.of(execution.derive(session_history).sessions)


def recorded_ranks(execution: Execution) -> Int32:
    """The rank of each session entry in the recording. Use it through `execution.derive`."""
    operation = execution.derive(session_history).sessions.operation
    # Operations are numbered in the order of their first rows.
    return inverse_permutation(order_by(operation)).astype(np.int32)


def _find_violations(
    history: SessionHistory, axioms: tuple[Axiom, ...], most: int
) -> tuple[Constraints, list[Callable[[], Violation]], int]:
    """Returns the constraints that some guarantees put on the order of writes.

    It also returns the first violations, and the number of all violations.
    """
    sessions = history.sessions
    derive = history.execution.derive
    index = derive(index_of)
    constraints = constraints_of(sessions, index, axioms[0])
    for axiom in axioms[1:]:
        constraints += constraints_of(sessions, index, axiom)
    broken: list[Callable[[], Violation]] = []
    components, short_cycles = cycles(constraints, derive(recorded_ranks), most)
    for axiom in axioms:
        pairs = missed(sessions, index, axiom)
        components += len(pairs)
        broken += [partial(initial_read, history, axiom, *pair) for pair in pairs[:most].tolist()]
    return (
        constraints,
        broken + [partial(cycle_of_writes, history, constraints, cycle) for cycle in short_cycles],
        components,
    )


def _judge(
    history: SessionHistory, axioms: tuple[Axiom, ...], besides: Axiom | None = None, what: str = ""
) -> SessionFindings:
    """Judges some guarantees together.

    besides: another guarantee. The facts say whether adding it would change the verdict.
    """
    derive = history.execution.derive
    constraints, broken, total = _find_violations(history, axioms, history.execution.options.listed)
    facts: dict[str, object] = {"constraints": len(constraints.start)}
    if total or len(history.thin_air()):
        return SessionFindings(broken, total, facts=facts)
    if not could_break(history.sessions, derive(index_of), axioms[-1]):
        return SessionFindings(
            facts=facts, vacuous=f"{NEEDED[axioms[-1]]}, so the guarantee was never tested"
        )

    remark = ""
    if besides is not None:
        both = constraints + constraints_of(history.sessions, derive(index_of), besides)
        components, cycle = cycles(both, derive(recorded_ranks), 1)
        # Violations of the other guarantee alone are reported by its own check.
        apart = components and not _find_violations(history, (besides,), 0)[2]
        facts["holds_with_" + besides.name.lower()] = not apart
        if apart:
            facts["with_" + besides.name.lower()] = cycle_of_writes(history, both, cycle[0]).summary
            words = axioms[0].name.lower().replace("_", "-")
            remark = f"{words} holds alone, but not together with {what}"
            remark += _overwritten(history, axioms, facts)
    return SessionFindings(
        facts=facts, remark=remark, certificate=_certificate(history, axioms, constraints)
    )


def _overwritten(
    history: SessionHistory, axioms: tuple[Axiom, ...], facts: dict[str, object]
) -> str:
    """The remark about reads of the client's own overwritten writes.

    Read your writes alone allows such reads.
    """
    if Axiom.READ_YOUR_WRITES not in axioms:
        return ""
    reads = stale_own_reads(history.sessions, history.execution.derive(index_of))
    facts["reads_of_own_overwritten_writes"] = len(reads)
    if not len(reads):
        return ""
    if len(reads) > 1:
        what = "reads return values that the same client"
    else:
        what = "read returns a value that the same client"
    first = history.name(history.sessions.operation[reads[0]])
    return f"; {len(reads):,} {what} had overwritten (first: {first})"


def _certificate(
    history: SessionHistory, axioms: tuple[Axiom, ...], constraints: Constraints
) -> dict[str, object]:
    """An order of all writes in which each read returns the last of the writes that it must see."""
    sessions = history.sessions
    names = [axiom.name.lower().replace("_", "-") for axiom in axioms]
    if left_out := omission("write-order", len(sessions)):
        return left_out
    before: dict[int, list[int]] = {}
    for start, end in zip(constraints.start.tolist(), constraints.end.tolist(), strict=True):
        before.setdefault(end, []).append(start)
    writes = np.flatnonzero(sessions.write)
    writes = writes[order_by(history.execution.derive(recorded_ranks)[writes])]
    order = [
        u
        for u in topological_sort(writes.tolist(), lambda u: before.get(u, ()))
        if u < len(sessions)
    ]
    events = [history.event(operation) for operation in sessions.operation[order]]
    return {"kind": "write-order", "guarantees": names, "order": events}
