"""Finds the sends that fit each receive: those that agree with it wherever both record a value."""

from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import product

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, concat, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import is_shared

ABSENT = -1
"""The code of a value that is not recorded. It fits any other."""
STRANGER = -2
"""The code of a peer that is not in the trace."""
MAX_SHAPES = 32
"""The most combinations of recorded and absent fields. A field that would add more is not compared,
which keeps the work linear and only lets more sends fit."""


@immutable
class Envelopes:
    """What sends and receives say about their messages. Each array has a code for every row."""

    name: Int64
    sender: Int64
    receiver: Int64
    contents: tuple[Int64, ...]

    @classmethod
    def of(cls, trace: Trace) -> Envelopes:
        """Reads the peers, the names, and the fields that both ends of a message share."""
        shared = filter(is_shared, sorted(trace.columns))
        contents = tuple(encode(trace.get(name), len(trace)) for name in shared)
        return cls(encode(trace.get("name"), len(trace)), *read_ends(trace), contents)

    def fit(self, sends: Int64, receives: Int64, *more: Int64) -> Fits:
        """Compares some rows by their envelopes, and by any further codes."""
        fields = [self.name, self.sender, self.receiver, *more, *self.contents]
        return Fits.of(fields, sends, receives)


def read_ends(trace: Trace) -> tuple[Int64, Int64]:
    """Returns the sender and the receiver of each row's message."""
    column = trace.get("peer")
    peer = np.full(len(trace), ABSENT) if column is None else trace.process_codes(column)
    process = trace.process.astype(np.int64)
    is_send = trace.kind == Kind.SEND
    return np.where(is_send, process, peer), np.where(is_send, peer, process)


def encode(column: Column | None, length: int) -> Int64:
    """Returns a non-negative code for each value of a column, or `ABSENT`."""
    codes = np.full(length, ABSENT, np.int64)
    if column is not None:
        codes[column.filled] = factorize(column.array[column.filled])[1]
    return codes


@immutable
class Fits:
    """The sends that fit some receives.

    Sends that a receive cannot tell apart form a *group*, so that a million equal heartbeats are
    listed once and not for each receive. The groups of one receive have no send in common.

    Attributes
    ----------
    sends, send_starts: the rows of each group in the given order, and where each group begins.
    groups, group_starts: the groups that fit each receive, and where each receive begins.
    """

    sends: Int64
    send_starts: Int64
    groups: Int64
    group_starts: Int64

    @classmethod
    def of(cls, fields: Sequence[Int64], sends: Int64, receives: Int64) -> Fits:
        """Joins the rows on fields that have a code for every row. O(m log m)."""
        members = [np.empty((2, 0), np.int64)]
        matches = [np.empty((2, 0), np.int64)]
        total = 0
        for rows, at, common in _pair_shapes(fields, sends, receives):
            both = concat(rows, receives[at])
            keys = combine_codes(np.zeros_like(both), *(field[both] for field in common))
            distinct, group = factorize(keys)
            sent, received = np.split(total + group, [len(rows)])
            members.append(np.stack([sent, rows])[:, isin(sent, received)])
            matches.append(np.stack([at, received])[:, isin(received, sent)])
            total += len(distinct)
        return cls(*_list_by_key(members, total), *_list_by_key(matches, len(receives)))

    @cached_property
    def counts(self) -> Int64:
        """How many sends fit each receive."""
        return _sum_ranges(np.diff(self.send_starts)[self.groups], self.group_starts)

    @cached_property
    def only(self) -> Int64:
        """The send of each receive that exactly one fits, or -1."""
        return np.where(self.counts == 1, self.sum_rows(), -1)

    def sum_rows(self) -> Int64:
        """Adds up the rows of the sends that fit each receive."""
        by_group = _sum_ranges(self.sends, self.send_starts)
        return _sum_ranges(by_group[self.groups], self.group_starts)


def _sum_ranges(values: Int64, starts: Int64) -> Int64:
    return np.diff(concat(0, np.cumsum(values))[starts])


def _pair_shapes(
    fields: Sequence[Int64], sends: Int64, receives: Int64
) -> Iterator[tuple[Int64, Int64, list[Int64]]]:
    """Yields rows of sends, positions of receives, and the fields that all of them record."""
    both = concat(sends, receives)
    shape = np.zeros_like(both)
    compared = []
    for field in fields:
        distinct, refined = factorize(2 * shape + (field[both] != ABSENT))
        if len(distinct) <= MAX_SHAPES:
            shape = refined
            compared.append(field)

    sent, received = np.split(shape, [len(sends)])
    alike_sends = [sends[sent == code] for code in unique(sent)]
    alike_receives = [np.flatnonzero(received == code) for code in unique(received)]
    for rows, at in product(alike_sends, alike_receives):
        examples = [rows[0], receives[at[0]]]
        common = [field for field in compared if ABSENT not in field[examples]]
        # Most shapes belong to different types of message, which the first field shows.
        if not common or isin(common[0][rows], common[0][receives[at]]).any():
            yield rows, at, common


def _list_by_key(pairs: list[Int64], key_count: int) -> tuple[Int64, Int64]:
    """Sorts pairs of key and value. Returns the values, and where each key begins in them."""
    keys, values = np.concatenate(pairs, axis=1)
    starts = concat(0, np.cumsum(np.bincount(keys, minlength=key_count)))
    return values[order_by(keys)], starts
