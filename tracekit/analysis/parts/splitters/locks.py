"""Splitters for the rules of locks. Locks are independent, so one busy lock stays in one part."""

import numpy as np

from tracekit.analysis.parts.splitter import SHARED, Labels, Partitioner, Splitter, labels_of
from tracekit.analysis.parts.splitters.choosing import (
    all_or_none,
    columns,
    evenly_timed,
    keeps_order,
    stops,
    unlabelled,
)
from tracekit.base.arrays import Bool
from tracekit.checks.lock.events import DECIDED, HELD, UNCLEAR, Locks
from tracekit.checks.lock.holdings import decided, held
from tracekit.execution import Execution
from tracekit.trace.trace import Trace, having

EVENTS = (*DECIDED, *HELD, "lock.accept")


def _fits(sample: Execution) -> bool:
    """Services must record their grants, and all locks must be recorded alike.

    Holders that repeat their state or fall silent are judged by all their events, whatever lock
    those are about.
    """
    trace = sample.trace
    locks = sample.derive(Locks)
    events = trace.named(*EVENTS)
    grants = trace.named("lock.grant")

    has_grants = grants.any() or "f" not in trace
    if not (has_grants and (locks.lock >= 0).any() and keeps_order(trace)):
        return False
    if trace.named("lock.keep", "lock.lack").any() or "lease_ns" in trace.run.bounds:
        return False
    if any(sample.derive(holdings).vague.any() for holdings in (decided, held)):
        return False
    if (locks.mode == UNCLEAR).any() or (stops(trace) & events).any():
        return False

    may_have_mode = trace.named("lock.grant", "lock.acquire") | having(trace, "lock.mode")
    return (
        all_or_none(trace, events, "lock.name")
        and evenly_timed(sample, events)
        and all_or_none(trace, may_have_mode, "lock.mode")
        and all_or_none(trace, grants, "lock.timestamp")
        and all_or_none(trace, trace.named("lock.accept"), "lock.token")
    )


def _rows(chunk: Trace) -> Bool:
    return having(chunk, "lock.name") | chunk.named(*EVENTS) | stops(chunk)


def _label(chunk: Trace, final: bool) -> Labels:
    labels = np.where(stops(chunk), SHARED, labels_of(chunk, "lock.name"))
    return Labels(labels, doubts=unlabelled(chunk, chunk.named(*EVENTS), "lock.name"))


SPLITTERS = (
    Partitioner(
        "by lock", ("lock.*",), _rows, columns("lock.*"), _fits, needs_all_sends=True, label=_label
    ),
    Splitter(
        "in one part, using only locks and messages",
        ("lock.*",),
        columns=columns("lock.*", "op", "f", "key", "value"),
    ),
)
