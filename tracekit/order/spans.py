"""The structure of tracing spans.

This covers their parents, calls between processes, and each process's work for a request.
"""

from enum import IntEnum
from functools import cached_property

import numpy as np

from tracekit.base.arrays import (
    Bool,
    Int64,
    combine_codes,
    concat,
    factorize,
    mask_of,
    ordinals,
)
from tracekit.base.immutable import immutable
from tracekit.trace.trace import Trace


class SpanKind(IntEnum):
    """The kinds of spans, numbered as in OpenTelemetry."""

    INTERNAL = 1
    SERVER = 2
    CLIENT = 3
    PRODUCER = 4
    CONSUMER = 5


@immutable
class Family:
    """Spans and their parents.

    Attributes
    ----------
    trace, id, parent: int64, shape (n,): the ids as numbers. A parent is -1 if there is none, and
        may name no span.
    kind: the `SpanKind`.
    place: the process instance, which has its own clock.
    """

    trace: Int64
    id: Int64
    parent: Int64
    kind: Int64
    place: Int64

    def __len__(self) -> int:
        return len(self.id)

    @cached_property
    def keys(self) -> tuple[Int64, Int64]:
        """The distinct (trace, id) pairs in ascending order, and the index of each span's pair."""
        return factorize(self.trace * (int(self.id.max(initial=0)) + 1) + self.id)

    def find(self, trace: Int64, ids: Int64) -> Int64:
        """The span with each id, or -1.

        If both halves of a call share the id, it is the caller's half.
        """
        distinct, _ = self.keys
        size = int(self.id.max(initial=0)) + 1
        wanted = np.where((trace < 0) | (ids < 0) | (ids >= size), -1, trace * size + ids)
        at = np.minimum(np.searchsorted(distinct, wanted), max(len(distinct) - 1, 0))
        if not len(distinct):
            return np.full(len(ids), -1)
        return np.where(distinct[at] == wanted, self._first[at], -1)

    @cached_property
    def served(self) -> Bool:
        """Shape (n,): the server halves of calls whose two halves share one id, as in Zipkin."""
        distinct, key = self.keys
        called = mask_of(key[self.kind == SpanKind.CLIENT], len(distinct))
        served: Bool = called[key] & (self.kind == SpanKind.SERVER)
        return served

    @cached_property
    def _first(self) -> Int64:
        distinct, key = self.keys
        return _first_of(key, np.flatnonzero(~self.served), len(distinct))

    @cached_property
    def caused_by(self) -> Int64:
        """Shape (n,): each span's parent; -1 if it has none or the parent is not recorded."""
        parent = self.find(self.trace, self.parent)
        distinct, key = self.keys
        if self.served.any():
            half = concat(_first_of(key, np.flatnonzero(self.served), len(distinct)), -1)
            # The server's work for a call names the call's id as its parent.
            other = np.where(parent >= 0, half[key[parent]], -1)
            parent = np.where((other >= 0) & (self.place[other] == self.place), other, parent)
            parent = np.where(self.served, self._first[key], parent)
        return np.where(parent == np.arange(len(self)), -1, parent)

    @cached_property
    def is_remote(self) -> Bool:
        """Shape (n,): the spans caused by another process, or by a network call from their own."""
        parent = self.caused_by
        caller = self.kind[parent]
        own = self.kind
        called = (caller == SpanKind.CLIENT) & (own == SpanKind.SERVER)
        called |= (caller == SpanKind.PRODUCER) & (own == SpanKind.CONSUMER)
        remote: Bool = (parent >= 0) & (called | (self.place[parent] != self.place))
        return remote

    @cached_property
    def roots(self) -> tuple[Int64, Int64]:
        """For each span, its process's first span for the same request, and its depth below it."""
        return roots(np.where(self.is_remote, -1, self.caused_by))

    def unconsumed(self, senders: Int64) -> Bool:
        """Returns which spans are producers whose message nobody received.

        senders: the spans from which a message was received. Two libraries may each record the
            same send, one span within the other.
        """
        is_producer = self.kind == SpanKind.PRODUCER
        is_inner = is_producer[self.caused_by] & ~self.is_remote
        outermost, _ = roots(np.where(is_inner & is_producer, self.caused_by, -1))
        is_open: Bool = is_producer & (outermost == np.arange(len(self)))
        is_open[outermost[senders]] = False
        return is_open


def find_instances(trace: Trace) -> dict[str, str]:
    """Returns the recorded instance of each numbered process, such as ``worker/1``."""
    column = trace.get("span.instance")
    if column is None:
        return {}
    names = trace.processes
    rows = _first_of(trace.process.astype(np.int64), np.flatnonzero(column.filled), len(names))
    return {
        name: str(column.at(row))
        for name, row in zip(names, rows.tolist(), strict=True)
        if "/" in name and row >= 0 and column.at(row)
    }


def _first_of(key: Int64, rows: Int64, keys: int) -> Int64:
    """The first row of each key, or -1."""
    first = np.full(keys, -1)
    first[key[rows[::-1]]] = rows[::-1]
    return first


def roots(parent: Int64) -> tuple[Int64, Int64]:
    """The root above every node, and the node's depth.

    Nodes on or below a cycle become roots. O(n log depth).
    """
    rows = np.arange(len(parent))
    for _ in range(2):
        up = np.where(parent >= 0, parent, rows)
        depth = (parent >= 0).astype(np.int64)
        for _ in range(len(parent).bit_length() + 1):
            above = up[up]
            if np.array_equal(above, up):
                if not (parent[up] >= 0).any():
                    return up, depth
                break
            depth = depth + depth[up]
            up = above
        parent = np.where(parent[up] >= 0, -1, parent)
    raise AssertionError("without cycles every node has a root")


def span_rows(trace: Trace) -> tuple[Int64, Int64]:
    """The rows at which spans start and end; -1 if the end is not recorded. O(n log n).

    Within a process, the k-th end with given ids belongs to the k-th start with those ids.
    """
    starts = np.flatnonzero(trace.named("span.start"))
    ends = np.flatnonzero(trace.named("span.end"))
    rows = np.concatenate([starts, ends])
    ids = (text_codes(trace, name, rows) for name in ("span.trace", "span.id", "span.kind"))
    keys = np.split(combined(*ids, trace.process[rows].astype(np.int64)), [len(starts)])
    opened = keys[0] * len(rows) + ordinals(keys[0], trace.seq[starts])
    closed = keys[1] * len(rows) + ordinals(keys[1], trace.seq[ends])
    _, here, there = np.intersect1d(opened, closed, assume_unique=True, return_indices=True)
    end_of = np.full(len(starts), -1)
    end_of[here] = ends[there]
    return starts, end_of


def text_codes(trace: Trace, name: str, rows: Int64) -> Int64:
    """The codes of a string column at some rows; -1 for a missing value."""
    column = trace.get(name)
    if column is None or column.texts is None:
        return np.full(len(rows), -1)
    return np.where(column.filled[rows], column.array[rows], -1).astype(np.int64)


def combined(*columns: Int64) -> Int64:
    """A dense code for each distinct combination of values. The values must be at least -1."""
    return factorize(combine_codes(*columns))[1]
