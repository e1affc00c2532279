"""Splitters for the rules of replicated state machines and of Zab. Each rule has its own column."""

from functools import partial

import numpy as np

from tracekit.analysis.parts.splitter import (
    SHARED,
    Labels,
    Partitioner,
    Splitter,
    first_of_each,
    labels_of,
)
from tracekit.analysis.parts.splitters.choosing import by, by_process, columns, stops
from tracekit.base.arrays import Bool
from tracekit.checks.smr.batches import may_have_batches
from tracekit.checks.smr.machines import Machines
from tracekit.execution import Execution
from tracekit.order.program import ProgramOrder
from tracekit.trace.trace import Trace, having


def _stops(chunk: Trace) -> Bool:
    return stops(chunk) | chunk.named("smr.crash", "smr.restart")


def _steps(chunk: Trace) -> Bool:
    return having(chunk, "smr.index", "smr.command", "smr.state") | _stops(chunk)


def _fits(sample: Execution) -> bool:
    """If there are several machines, every event with an index must name its own."""
    trace = sample.trace
    unnamed = (
        having(trace, "smr.index")
        & ~having(trace, "smr.machine")
        & having(trace, "smr.machine").any()
    )
    return not unnamed.any() and not sample.derive(Machines).unreadable()


def _fits_without_batches(sample: Execution) -> bool:
    """A batch is compared with those at other indexes, and recognized by all replicas' lines."""
    return _fits(sample) and not may_have_batches(sample.trace)


def _without_index(chunk: Trace) -> Bool:
    return _stops(chunk) | ~having(chunk, "smr.index")


def _label_by_request(chunk: Trace, final: bool) -> Labels:
    """Every part needs the events that reset a state.

    The first command after a restart shows where it resumed.
    """
    applies = having(chunk, "smr.command") & having(chunk, "smr.index")
    rows = ProgramOrder.of(chunk).rows
    groups = (
        chunk.process[rows],
        np.cumsum(_stops(chunk)[rows]),
        labels_of(chunk, "smr.machine")[rows],
    )
    shared = ~applies | _stops(chunk)
    shared[rows[first_of_each(applies[rows], *groups)]] = True
    return Labels(np.where(shared, SHARED, labels_of(chunk, "smr.request")))


def _logged(chunk: Trace) -> Bool:
    return chunk.named("zab.log")


SMR = columns("smr.*")
ZAB = columns("zab.*")
_of_machines = partial(Partitioner, rows=_steps, columns=SMR, fits=_fits, needs_all_sends=True)
_of_logs = partial(Partitioner, rows=_logged, columns=ZAB, needs_all_sends=True)

SPLITTERS = (
    _of_machines(
        "by index",
        ("smr.slot-agreement", "smr.state"),
        label=by("smr.index", _without_index),
        fits=_fits_without_batches,
    ),
    _of_machines("by request", ("smr.exactly-once",), label=_label_by_request),
    _of_machines(
        "by replica",
        ("smr.prefix", "smr.exactly-once"),
        label=by_process,
        fits=_fits_without_batches,
    ),
    Splitter(
        "in one part, using only the machines' events",
        ("smr.*",),
        _steps,
        SMR,
        needs_all_sends=True,
    ),
    _of_logs(
        "by zxid",
        ("zab.same-transaction",),
        label=by("zab.zxid", lambda chunk: ~having(chunk, "zab.zxid")),
    ),
    _of_logs("by server", ("zab.log-order",), label=by_process),
    Splitter(
        "in one part, using only Zab's leaders",
        ("zab.one-leader",),
        lambda chunk: chunk.named("zab.lead"),
        ZAB,
    ),
    # Neighbors in one log are compared with those in another, so no column keeps both together.
    Splitter(
        "in one part, using only Zab's logs",
        ("zab.*",),
        lambda chunk: chunk.named("zab.log", "zab.snapshot"),
        ZAB,
        needs_all_sends=True,
    ),
)
