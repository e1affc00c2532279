"""Splitters for the rules of locks. Locks are independent, so one busy lock stays in one part."""

from __future__ import annotations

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
    return (
        bool(grants.any() or "f" not in trace)
        and bool((locks.lock >= 0).any())
        and keeps_order(trace)
        and not trace.named("lock.keep", "lock.lack").any()
        and "lease_ns" not in trace.run.bounds
        and not any(sample.derive(holdings).vague.any() for holdings in (decided, held))
        and not (locks.mode == UNCLEAR).any()
        and all_or_none(trace, events, "lock.name")
        and evenly_timed(sample, events)
        and all_or_none(
            trace,
            trace.named("lock.grant", "lock.acquire") | having(trace, "lock.mode"),
            "lock.mode",
        )
        and all_or_none(trace, grants, "lock.timestamp")
        and all_or_none(trace, trace.named("lock.accept"), "lock.token")
        and not (stops(trace) & events).any()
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
