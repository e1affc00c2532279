"""Matches receives to sends, and distinguishes multicast, duplicate, lost and orphaned messages."""

from __future__ import annotations

from dataclasses import KW_ONLY, replace
from enum import IntEnum
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import factorize, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.threads import parallel_map, slices
from tracekit.kernels.engine import kernels
from tracekit.order.program import ProgramOrder
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NOBODY = -1
"""The code of a peer that is not recorded, and so may be any process."""
CARRIED = ("carried.lamport", "carried.vclock")


class Origin(IntEnum):
    """The evidence for an edge between two events."""

    DECLARED = 0
    """Both events carry the same message id."""
    MATCHED = 1
    """They are the k-th send and the k-th receive on a channel that is declared FIFO and
    reliable."""
    CAUSAL = 2
    """The edge is inferred from recorded vector clocks."""
    STAMPED = 3
    """The receive records the timestamp that its message carried, and only this send has it."""
    DEDUCED = 4
    """Only this send fits the receive, and all sends of its process are recorded."""
    GUESSED = 5
    """This send is the likeliest. Such an edge is only shown, and is not part of the order."""


@immutable
class Messages:
    """A trace's sends and receives, matched by message id, by position or by carried timestamp.

    Attributes
    ----------
    send_of: int64, shape (n,): the row of each receive's send; -1 for unmatched receives and all
        other events.
    identity: int64, shape (n,): dense message ids; -1 for rows without one.
    ambiguous: the rows of receives whose id several processes sent, so that their send is unknown.
    resent: the rows of receives whose id one process sent several times.
    origin: how receives were matched.
    doubtful: how many sends and receives were not matched by position, because earlier ones may be
        missing.
    """

    _: KW_ONLY
    trace: Trace
    send_of: NDArray[np.int64]
    identity: NDArray[np.int64]
    ambiguous: NDArray[np.int64]
    resent: NDArray[np.int64]
    origin: Origin = Origin.DECLARED
    doubtful: int = 0

    @cached_property
    def identified(self) -> bool:
        """Whether any send or receive has a message id. A part of a run has ids if the run does."""
        if len(self.sends) or len(self.receives):
            return True
        whole = self.trace.whole
        ids = whole.get("message") if whole is not self.trace and "message" in self.trace else None
        if ids is None:
            return False
        return bool((ids.filled & whole.is_kind(Kind.SEND, Kind.RECEIVE)).any())

    @cached_property
    def receives(self) -> NDArray[np.int64]:
        """Rows of all receives with a message id."""
        return np.flatnonzero((self.trace.kind == Kind.RECEIVE) & (self.identity >= 0))

    @cached_property
    def sends(self) -> NDArray[np.int64]:
        """Rows of all sends with a message id."""
        return np.flatnonzero((self.trace.kind == Kind.SEND) & (self.identity >= 0))

    @cached_property
    def sent_above(self) -> bool:
        """Whether the file lists every matched send before its receives."""
        if self.origin is Origin.DECLARED:
            rows = self.receives
        else:
            rows = np.flatnonzero(self.send_of >= 0)
        return bool((self.send_of[rows] < rows).all())

    @cached_property
    def nameless(self) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """The rows of the sends, and of the receives, that have no message id."""
        return self._without_id(Kind.SEND, len(self.sends)), self._without_id(
            Kind.RECEIVE, len(self.receives)
        )

    def _without_id(self, kind: Kind, named: int) -> NDArray[np.int64]:
        of_kind = self.trace.kind == kind
        some = np.count_nonzero(of_kind) > named
        return np.flatnonzero(of_kind & (self.identity < 0)) if some else np.empty(0, np.int64)

    @cached_property
    def orphans(self) -> NDArray[np.int64]:
        """Rows of receives whose message nobody sent."""
        unmatched = self.receives[self.send_of[self.receives] < 0]
        return np.setdiff1d(unmatched, self.ambiguous, assume_unique=True)

    @cached_property
    def undelivered(self) -> NDArray[np.int64]:
        """The rows of sends without a receive. They were lost, or still in flight at the end."""
        # The last one takes the -1 of unmatched events.
        received = np.zeros(len(self.trace) + 1, np.bool_)
        is_declared = self.origin is Origin.DECLARED
        received[self.send_of[self.receives] if is_declared else self.send_of] = True
        if len(self.ambiguous):
            maybe = isin(self.identity[self.sends], self.identity[self.ambiguous])
            received[self.sends[maybe]] = True
        return self.sends[~received[self.sends]]

    @cached_property
    def repeated(self) -> NDArray[np.int64]:
        """The rows of receives of a message that the same process had already received.

        O(n log n) for ids that were received more than once, and O(n) for the rest.
        """
        rows = self.receives
        times = np.zeros(int(self.identity.max(initial=-1)) + 1, np.int8)
        if kernels("order.events", work=len(rows)).times_taken(rows, self.identity, times) < 2:
            return rows[:0]
        rows = rows[times[self.identity[rows]] > 1]
        order = order_by(self.identity[rows], self.trace.process[rows], self.trace.seq[rows])
        rows = rows[order]
        identity = self.identity[rows]
        process = self.trace.process[rows]
        is_repeat = (identity[1:] == identity[:-1]) & (process[1:] == process[:-1])
        again: NDArray[np.int64] = rows[1:][is_repeat]
        return again

    @cached_property
    def uncertain(self) -> NDArray[np.int64]:
        """The rows of receives that could belong to any of several sends by one process.

        O(m log m).

        `send_of` gives the earliest of them, which is right for ordering but not for timing.
        """
        rows = self.resent
        if not len(rows):
            return rows
        peer = self.trace.get("peer")
        if peer is not None:
            to = self.trace.process_codes(peer)
        else:
            to = np.full(len(self.trace), -1, np.int32)

        wide = len(self.trace.processes) + 2
        codes, counts = np.unique(
            self.identity[self.sends] * wide + to[self.sends] + 2, return_counts=True
        )
        possible = np.zeros(len(rows), np.int64)
        for receiver in (self.trace.process[rows].astype(np.int64), np.full(len(rows), -1)):
            key = self.identity[rows] * wide + receiver + 2
            at = np.minimum(np.searchsorted(codes, key), len(codes) - 1)
            possible += np.where(codes[at] == key, counts[at], 0)

        # Exactly one candidate means a multicast that was logged as one send per receiver.
        several: NDArray[np.int64] = rows[possible != 1]
        return several

    def name(self, row: int) -> str:
        """The message id of a row, as recorded."""
        column = self.trace.get("message")
        return "?" if column is None else str(column.at(int(row)))


def match(trace: Trace, program: ProgramOrder) -> Messages:
    """Matches receives to sends by message id. O(n), or O(m log m) for m messages without ids.

    If no row has an id and channels are declared FIFO and reliable, it matches the k-th send with
    the k-th receive between two processes. Failing that, it uses the timestamps that messages
    carried.

    A resent message is matched to its earliest send that fits the receiver, since that send came
    first whichever copy arrived. An id that several processes sent is ambiguous and matches
    nothing.
    """
    n = len(trace)
    if "message" not in trace:
        by_position = trace.run.channels.get("fifo") and trace.run.channels.get("reliable")
        if not (by_position and "peer" in trace) and (by_timestamp := _match_by_timestamp(trace)):
            return by_timestamp
        if by_position:
            return _match_by_position(trace, program)

    identity, count = _dense(trace.get("message"), n)
    send = np.full(count, -1, np.int64)
    state = np.zeros(count, np.int8)
    loops = kernels("order.events", work=n)
    loops.matching(trace.kind, trace.process, program.index, identity, send, state)
    send_of = np.empty(n, np.int64)
    parallel_map(
        lambda rows: loops.delivered(trace.kind[rows], identity[rows], send, state, send_of[rows]),
        slices(n),
    )
    ambiguous = resent = np.empty(0, np.int64)
    if state.any():
        receives = np.flatnonzero((trace.kind == Kind.RECEIVE) & (identity >= 0))
        sent = state[identity[receives]]
        ambiguous = receives[sent == loops.AMBIGUOUS]
        resent = receives[sent == loops.RESENT]
        _prefer_addressed(trace, program, identity, resent, send_of)
    return Messages(
        trace=trace, send_of=send_of, identity=identity, ambiguous=ambiguous, resent=resent
    )


def deduce(messages: Messages, program: ProgramOrder) -> Messages | None:
    """Links receives by peer, type and shared fields, if `match` had nothing to go by.

    Returns None if no link is certain. These links order events, but the checks of messages and
    clocks do not judge them: their ends agree only because they were chosen to.
    """
    trace = messages.trace
    if messages.identified or not may_deduce(trace) or (messages.send_of >= 0).any():
        return None
    from tracekit.order.messages.certain_links import find_certain_sends

    send_of = find_certain_sends(trace, program)
    if (send_of < 0).all():
        return None
    return replace(messages, send_of=send_of, origin=Origin.DEDUCED)


def may_deduce(trace: Trace) -> bool:
    """Whether `deduce` may find links in a run without ids, judging by a sample of it."""
    if not any(ends.get("start") and ends.get("end") for ends in trace.run.coverage.values()):
        return False
    return bool(trace.is_kind(Kind.SEND).any() and trace.is_kind(Kind.RECEIVE).any())


def _dense(column: Column | None, n: int) -> tuple[NDArray[np.int64], int]:
    """Dense non-negative message ids (-1 if missing), and an upper bound on their number."""
    if column is None:
        return np.full(n, -1, np.int64), 0
    if column.texts is not None:
        return column.array.astype(np.int64), len(column.texts)
    values = column.array
    dense = np.empty(n, np.int64)
    valid = np.empty(0, np.bool_) if column.mask is None else column.mask
    loops = kernels("order.events", work=n)
    extents = parallel_map(lambda rows: loops.extent(values[rows], valid[rows]), slices(n))
    low = int(min(low for low, _ in extents))
    high = int(max(high for _, high in extents))
    if high - low < 4 * n + 1024:
        parallel_map(
            lambda rows: loops.dense(values[rows], valid[rows], low, dense[rows]), slices(n)
        )
        return dense, max(high - low + 1, 0)

    # Only the ids far below the highest are sorted. In a window of a long run, those are a few old
    # messages.
    low = max(low, high - 3 * n)
    parallel_map(lambda rows: loops.dense(values[rows], valid[rows], low, dense[rows]), slices(n))
    far = np.flatnonzero(column.filled & (values < low))
    close = high - low + 1 if 2 * len(far) < np.count_nonzero(column.filled) else 0
    far = far if close else np.flatnonzero(column.filled)
    distinct, codes = factorize(values[far])
    np.add(dense, len(distinct), out=dense, where=column.filled)
    dense[far] = codes
    return dense, len(distinct) + close


def _prefer_addressed(
    trace: Trace,
    program: ProgramOrder,
    identity: NDArray[np.int64],
    receives: NDArray[np.int64],
    send_of: NDArray[np.int64],
) -> None:
    """Matches each receive of a resent id to the earliest send that can be meant for it.

    That send is addressed to its process, or to nobody in particular.

    Any of those sends may have arrived, so whatever precedes the earliest also precedes the
    receive.
    """
    peer = trace.get("peer")
    if peer is None or not len(receives):
        return
    to = trace.process_codes(peer)
    index = program.index

    def code_of(rows: NDArray[np.int64], receiver: NDArray[np.integer]) -> NDArray[np.int64]:
        # Receivers start at -2, so the offset keeps the codes of different ids apart.
        codes: NDArray[np.int64] = identity[rows] * (len(trace.processes) + 2) + receiver + 2
        return codes

    # Find the earliest send of each id to each receiver.
    sends = np.flatnonzero((trace.kind == Kind.SEND) & isin(identity, identity[receives]))
    sends = sends[order_by(index[sends])]
    codes, first = np.unique(code_of(sends, to[sends]), return_index=True)
    earliest_sends = sends[first]

    best = np.full(len(receives), -1, np.int64)
    for receiver in (trace.process[receives], np.full(len(receives), NOBODY)):
        wanted = code_of(receives, receiver)
        at = np.minimum(np.searchsorted(codes, wanted), len(codes) - 1)
        send = earliest_sends[at]
        is_better = (codes[at] == wanted) & ((best < 0) | (index[send] < index[best]))
        best[is_better] = send[is_better]
    send_of[receives[best >= 0]] = best[best >= 0]


def _match_by_timestamp(trace: Trace) -> Messages | None:
    if trace.columns.keys().isdisjoint(CARRIED):
        return None
    from tracekit.order.messages.carried import find_sends

    send_of = find_sends(trace)
    none = np.empty(0, np.int64)
    if send_of is None:
        return None
    return Messages(
        trace=trace,
        send_of=send_of,
        identity=np.full(len(trace), -1),
        ambiguous=none,
        resent=none,
        origin=Origin.STAMPED,
    )


def _match_by_position(trace: Trace, program: ProgramOrder) -> Messages:
    """Matches the k-th send to the k-th receive on each channel.

    The channels must lose, repeat and reorder nothing.

    Events without a known peer match nothing. Nor do those whose position is unknown because
    earlier events of their process may be missing.
    """
    n = len(trace)
    processes = len(trace.processes)
    doubtful = 0
    send_of = np.full(n, -1, np.int64)
    none = np.empty(0, np.int64)
    peer = trace.get("peer")
    if peer is not None:
        codes = trace.process_codes(peer).astype(np.int64)
        rows = program.rows[codes[program.rows] >= 0]
        known = program.index[rows] < _whole_until(trace, program, codes)[trace.process[rows]]
        doubtful = int(trace.is_kind(Kind.SEND, Kind.RECEIVE)[rows[~known]].sum())
        rows = rows[known]
        sends = rows[trace.kind[rows] == Kind.SEND]
        receives = rows[trace.kind[rows] == Kind.RECEIVE]
        sends, sent = _number_on_channel(
            sends, trace.process[sends].astype(np.int64) * processes + codes[sends], n
        )
        receives, received = _number_on_channel(
            receives, codes[receives] * processes + trace.process[receives], n
        )
        _, here, there = np.intersect1d(sent, received, assume_unique=True, return_indices=True)
        send_of[receives[there]] = sends[here]
    return Messages(
        trace=trace,
        send_of=send_of,
        identity=np.full(n, -1, np.int64),
        ambiguous=none,
        resent=none,
        origin=Origin.MATCHED,
        doubtful=doubtful,
    )


def _whole_until(trace: Trace, program: ProgramOrder, peer: NDArray[np.int64]) -> NDArray[np.int64]:
    """Shape (processes,): the length of each process's prefix that can lack no message event.

    Events may be missing before a start that is declared unrecorded, in a gap in `seq`, or among
    skipped rows. A send or receive without a peer, and a sequence number used twice, also end the
    prefix.
    """
    until = np.diff(program.starts)
    if (
        trace.set_aside.describe_relevant(lambda name: name in ("seq", "peer"))
        or trace.set_aside.losses.count
    ):
        return np.zeros_like(until)
    rows = program.rows
    step = program.steps(trace)
    nameless = trace.is_kind(Kind.SEND, Kind.RECEIVE)[rows] & (peer[rows] == NOBODY)
    doubts = rows[(step != 1) | nameless]
    np.minimum.at(until, trace.process[doubts], program.index[doubts])
    for code, name in enumerate(trace.processes):
        if trace.run.coverage.get(name, {}).get("start") is False:
            until[code] = 0
    return until


def _number_on_channel(
    rows: NDArray[np.int64], channel: NDArray[np.int64], n: int
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Sorts rows by channel, and gives each a number that encodes its channel and its position."""
    order = order_by(channel)
    channel = channel[order]
    return rows[order], channel * n + np.arange(len(channel)) - np.searchsorted(channel, channel)
