"""What a run itself shows about the offsets between its clocks."""

from collections.abc import Iterable

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, concat, order_by
from tracekit.checks.consistency.history import history_of, transactional
from tracekit.execution import Execution
from tracekit.history.models import ABSENT
from tracekit.history.operations import NEVER
from tracekit.order.physical_clocks.clock_sources import MAX_OFFSET_NS, Sources, are_uptimes
from tracekit.order.physical_clocks.offset_search import Demand, Lead
from tracekit.order.physical_clocks.shared_clock import Basis, compare_clocks
from tracekit.results import Violation

EFFECT_BEFORE_CAUSE = (
    "read-before-write",
    "removed-before-inserted",
    "G0-realtime",
    "G1c-realtime",
)
"""The anomalies in which a call has ended before another began that it depends on."""


def limit_offsets(execution: Execution, violations: Iterable[Violation]) -> int | None:
    """Returns how far two clocks may differ, or None if the run shows that nothing limits that."""
    outline = execution.trace.outline
    is_unlimited = (
        are_uptimes(execution.trace)
        or (outline is not None and outline.may_hide_offsets)
        or any(violation.anomaly in EFFECT_BEFORE_CAUSE for violation in violations)
        or messages_refute_one_clock(execution)
        or execution.derive(reads_before_writes)
    )
    return None if is_unlimited else MAX_OFFSET_NS


def messages_refute_one_clock(execution: Execution) -> bool:
    """Whether a message is stamped as received before it was sent."""
    trace = execution.trace
    processes = np.arange(len(trace.processes))
    clocks = compare_clocks(trace, processes, None, lambda: execution.happens_before)
    return clocks.basis is Basis.REFUTED


def reads_before_writes(execution: Execution) -> bool:
    """Whether a call sees a value before another source first passes that value to its key."""
    if not len(execution.operations) or execution.derive(transactional):
        return False
    history = execution.derive(history_of)
    if history.choice is None:
        return False
    actions = history.actions
    calls = actions.calls
    given, seen = (calls.given, calls.answered) if calls else (actions.effect, actions.equals)
    writes = np.flatnonzero(given > ABSENT)
    writes = writes[order_by(actions.start[writes])]
    reads = np.flatnonzero((seen > ABSENT) & (actions.end != NEVER))

    # The writes come first, so the first entry with a read's key and value is the earliest write.
    key = history.keys[0][actions.operation]
    codes = combine_codes(key[concat(writes, reads)], concat(given[writes], seen[reads]))
    _, first, group = np.unique(codes, return_index=True, return_inverse=True)
    earliest = first[group[len(writes) :]]
    is_written = earliest < len(writes)
    read, write = reads[is_written], writes[earliest[is_written]]

    source = Sources.of(execution.trace).of_process[history.operations.process[actions.operation]]
    is_early = actions.end[read] < actions.start[write]
    return bool((is_early & (source[read] != source[write])).any())


def demands_of_messages(execution: Execution, source: Int64, offsets: Int64) -> list[Demand]:
    """Returns what messages demand that would arrive before they were sent, given some offsets.

    The worst message between each pair of sources stands for the others.

    source, offsets: shape (n,): those of each row.
    """
    time = execution.trace.get("time_ns")
    assert time is not None, "the check compared times"
    edges = execution.happens_before.edges()
    is_timed = time.filled[edges.sources] & time.filled[edges.targets]
    sends, receives = edges.sources[is_timed], edges.targets[is_timed]
    needed = time.array[sends].astype(np.int64) - time.array[receives]
    shortfall = needed - (offsets[sends] - offsets[receives])

    early = np.flatnonzero(shortfall > 0)
    early = early[order_by(-shortfall[early])]
    pairs = combine_codes(source[sends[early]], source[receives[early]])
    worst = early[np.unique(pairs, return_index=True)[1]]
    leads = np.column_stack([sends[worst], receives[worst], needed[worst]]).tolist()
    return [(Lead(*lead),) for lead in leads]
