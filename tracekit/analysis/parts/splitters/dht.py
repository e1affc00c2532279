"""Splitters for the rules of distributed hash tables. Every part has all changes of the ring."""

from dataclasses import replace

import numpy as np

from tracekit.analysis.parts.splitter import (
    SHARED,
    UNREAD,
    Labels,
    Partitioner,
    Splitter,
    labels_of,
)
from tracekit.analysis.parts.splitters.choosing import by, columns, evenly_timed, keeps_order, stops
from tracekit.base.arrays import Bool, concat
from tracekit.base.statements import Statement, Why
from tracekit.checks.dht.ring import Ring
from tracekit.execution import Execution
from tracekit.order.program import ProgramOrder
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, having

FIELDS = columns("dht.*")
OF_KEYS = ("dht.put", "dht.delete", "dht.store", "dht.drop")
CLOCKS_DIFFER = Statement(
    Why.ORDER_UNKNOWN, "the clocks differ, and the messages that order hosts are in other parts"
)


def _is_timed(sample: Execution) -> bool:
    """A clock must order the hosts, because a part lacks most messages."""
    ring = sample.derive(Ring)
    about = having(sample.trace, "dht.node", "dht.call", "dht.key", "dht.owner")
    has_clock = (ring.time.total or ring.time.assumed) and evenly_timed(sample, about)
    return has_clock and keeps_order(sample.trace) and not ring.unreadable()


def _has_ends(sample: Execution) -> bool:
    """Whether the run is timed and every host is declared recorded to its end.

    Without the declaration, that follows only from the last change of any key.
    """
    ring = sample.derive(Ring)
    return _is_timed(sample) and bool(ring.declared_to_end[ring.states.process].all())


def _of_ring(chunk: Trace) -> Bool:
    changes = chunk.named("dht.state", "dht.init", "dht.crash", "dht.restart", "dht.reset")
    return changes | stops(chunk) | chunk.is_kind(Kind.FAULT)


def _if_timed(labels: Labels, chunk: Trace) -> Labels:
    if chunk.outline and chunk.outline.clocks_differ:
        return replace(labels, doubts=(CLOCKS_DIFFER,))
    return labels


def _label_by_key(chunk: Trace, final: bool) -> Labels:
    labels = by("dht.key", lambda chunk: _of_ring(chunk) | ~having(chunk, "dht.key"))(chunk, final)
    return _if_timed(labels, chunk)


def _label_by_call(chunk: Trace, final: bool) -> Labels:
    """A lookup may begin at its host's first event; a node stays away until its host's last."""
    labels = np.where(
        chunk.named("dht.lookup", "dht.found"), labels_of(chunk, "dht.call", 0), UNREAD
    )
    program = ProgramOrder.of(chunk)
    ends = concat(program.starts[:-1], program.starts[1:] - 1)[
        np.tile(np.diff(program.starts) > 0, 2)
    ]
    labels[program.rows[ends]] = SHARED
    return _if_timed(Labels(np.where(_of_ring(chunk), SHARED, labels)), chunk)


SPLITTERS = (
    Partitioner(
        "by key, with the ring",
        ("dht.replication", "dht.durability"),
        lambda chunk: _of_ring(chunk) | chunk.named(*OF_KEYS),
        FIELDS,
        _has_ends,
        needs_all_sends=True,
        label=_label_by_key,
    ),
    Partitioner(
        "by lookup, with the ring",
        ("dht.lookup",),
        columns=FIELDS,
        fits=_is_timed,
        needs_all_sends=True,
        label=_label_by_call,
    ),
    Splitter(
        "in one part, using only the ring",
        ("dht.ring",),
        _of_ring,
        FIELDS,
        _has_ends,
        needs_all_sends=True,
    ),
    Splitter("in one part, using only the ring, keys and messages", ("dht.*",), columns=FIELDS),
)
