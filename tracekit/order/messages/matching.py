"""Finds the send that each receive in a recording belongs to.

Each match becomes an edge of happens-before, so a wrong one would invent an order between events.
Message ids make most matches easy, but messages are also multicast, resent, duplicated and lost::

    A: a1 send m1      a2 send m1      a3 send m2
    B: b1 receive m1   b2 receive m1   b3 receive m3

Nothing shows whether b1 got the copy from a1 or from a2. It happened after a1 in both cases, so b1
is matched to a1, and so is b2, which is a *repeated* receive. No receive is matched to a2 or a3, so
they count as *undelivered*, and b3 is an *orphan*. If a third process had also sent m1, no one send
would be sure to precede b1 and b2. They would be *ambiguous*, and stay unmatched.

A recording without ids is matched by the first of these that applies:

1. Position. If channels are declared FIFO and reliable, the k-th receive on a channel belongs to
   its k-th send. One missing event would shift all later pairs, so counting stops where an event
   may be missing.
2. The logical timestamp that the message carried, if only one send has it (`carried`).
3. Elimination: only one send fits the peer, type and fields of the receive, and all sends of its
   process are recorded (`deduce`).

In every case, a receive stays unmatched if the evidence does not decide. The order may therefore
lack edges, so that related events look concurrent.

Start with `match`. Events are identified by their *row* in the trace, and -1 means none.
"""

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
lazy from tracekit.order.messages.carried import find_sends
lazy from tracekit.order.messages.certain_links import find_certain_sends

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

    def _without_id(self, kind: Kind, count_with_id: int) -> NDArray[np.int64]:
        of_kind = self.trace.kind == kind
        some_lack_id = np.count_nonzero(of_kind) > count_with_id
        return (
            np.flatnonzero(of_kind & (self.identity < 0)) if some_lack_id else np.empty(0, np.int64)
        )

    @cached_property
    def orphans(self) -> NDArray[np.int64]:
        """Rows of receives whose message nobody sent."""
        unmatched = self.receives[self.send_of[self.receives] < 0]
        return np.setdiff1d(unmatched, self.ambiguous, assume_unique=True)

    @cached_property
    def undelivered(self) -> NDArray[np.int64]:
        """The rows of sends without a receive. They were lost, or still in flight at the end."""
        # Unmatched events have the send -1, which indexes the spare last element.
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
            addressee = self.trace.process_codes(peer)
        else:
            addressee = np.full(len(self.trace), NOBODY, np.int32)

        # Count the sends of each receive's id that are addressed to its process or to `NOBODY`. One
        # code stands for an id and an addressee, and addressees start at -2.
        codes_per_id = len(self.trace.processes) + 2
        codes, counts = np.unique(
            self.identity[self.sends] * codes_per_id + addressee[self.sends] + 2, return_counts=True
        )
        candidates = np.zeros(len(rows), np.int64)
        for receiver in (self.trace.process[rows].astype(np.int64), np.full(len(rows), NOBODY)):
            key = self.identity[rows] * codes_per_id + receiver + 2
            at = np.minimum(np.searchsorted(codes, key), len(codes) - 1)
            candidates += np.where(codes[at] == key, counts[at], 0)

        # Exactly one candidate means a multicast that was logged as one send per receiver.
        several: NDArray[np.int64] = rows[candidates != 1]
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

    # One pass finds the first send of each id, and whether the id is resent or ambiguous. A second
    # pass looks up each receive.
    identity, count = _number_ids(trace.get("message"), n)
    first_send = np.full(count, -1, np.int64)
    id_status = np.zeros(count, np.int8)
    loops = kernels("order.events", work=n)
    loops.matching(trace.kind, trace.process, program.index, identity, first_send, id_status)
    send_of = np.empty(n, np.int64)
    parallel_map(
        lambda rows: loops.delivered(
            trace.kind[rows], identity[rows], first_send, id_status, send_of[rows]
        ),
        slices(n),
    )
    ambiguous = resent = np.empty(0, np.int64)
    if id_status.any():
        receives = np.flatnonzero((trace.kind == Kind.RECEIVE) & (identity >= 0))
        status = id_status[identity[receives]]
        ambiguous = receives[status == loops.AMBIGUOUS]
        resent = receives[status == loops.RESENT]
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
    send_of = find_certain_sends(trace, program)
    if (send_of < 0).all():
        return None
    return replace(messages, send_of=send_of, origin=Origin.DEDUCED)


def may_deduce(trace: Trace) -> bool:
    """Whether `deduce` may find links in a run without ids, judging by a sample of it."""
    if not any(ends.get("start") and ends.get("end") for ends in trace.run.coverage.values()):
        return False
    return bool(trace.is_kind(Kind.SEND).any() and trace.is_kind(Kind.RECEIVE).any())


def _number_ids(column: Column | None, n: int) -> tuple[NDArray[np.int64], int]:
    """Renumbers message ids so that they can index an array.

    Returns each row's number, or -1 if it has no id, and the size that such an array needs.
    """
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
    # If the ids are close together, subtracting the lowest is enough, and avoids a sort.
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
    if 2 * len(far) < np.count_nonzero(column.filled):
        near_span = high - low + 1
    else:  # The ids are scattered, so all of them are sorted.
        near_span = 0
        far = np.flatnonzero(column.filled)
    distinct, codes = factorize(values[far])
    np.add(dense, len(distinct), out=dense, where=column.filled)
    dense[far] = codes
    return dense, len(distinct) + near_span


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
    """Matches by the timestamps that messages carried. Returns None if they identify no send."""
    if trace.columns.keys().isdisjoint(CARRIED):
        return None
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
        peers = trace.process_codes(peer).astype(np.int64)
        rows = program.rows[peers[program.rows] >= 0]
        has_position = (
            program.index[rows]
            < _complete_prefix_lengths(trace, program, peers)[trace.process[rows]]
        )
        doubtful = int(trace.is_kind(Kind.SEND, Kind.RECEIVE)[rows[~has_position]].sum())
        rows = rows[has_position]
        sends = rows[trace.kind[rows] == Kind.SEND]
        receives = rows[trace.kind[rows] == Kind.RECEIVE]
        sends, sent = _number_on_channel(
            sends, trace.process[sends].astype(np.int64) * processes + peers[sends], n
        )
        receives, received = _number_on_channel(
            receives, peers[receives] * processes + trace.process[receives], n
        )
        _, send_at, receive_at = np.intersect1d(
            sent, received, assume_unique=True, return_indices=True
        )
        send_of[receives[receive_at]] = sends[send_at]
    return Messages(
        trace=trace,
        send_of=send_of,
        identity=np.full(n, -1, np.int64),
        ambiguous=none,
        resent=none,
        origin=Origin.MATCHED,
        doubtful=doubtful,
    )


def _complete_prefix_lengths(
    trace: Trace, program: ProgramOrder, peer: NDArray[np.int64]
) -> NDArray[np.int64]:
    """Shape (processes,): for how many events each process's sends and receives can be counted.

    Events may be missing before a start that is declared unrecorded, in a gap in `seq`, or among
    skipped rows. A send or receive without a peer, and a sequence number used twice, also end the
    count.
    """
    lengths = np.diff(program.starts)
    if (
        trace.set_aside.describe_relevant(lambda name: name in ("seq", "peer"))
        or trace.set_aside.losses.count
    ):
        return np.zeros_like(lengths)
    rows = program.rows
    step = program.steps(trace)
    lacks_peer = trace.is_kind(Kind.SEND, Kind.RECEIVE)[rows] & (peer[rows] == NOBODY)
    doubts = rows[(step != 1) | lacks_peer]
    np.minimum.at(lengths, trace.process[doubts], program.index[doubts])
    for code, name in enumerate(trace.processes):
        if trace.run.coverage.get(name, {}).get("start") is False:
            lengths[code] = 0
    return lengths


def _number_on_channel(
    rows: NDArray[np.int64], channel: NDArray[np.int64], n: int
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Sorts rows by channel, and gives each a number that encodes its channel and its position."""
    order = order_by(channel)
    channel = channel[order]
    return rows[order], channel * n + np.arange(len(channel)) - np.searchsorted(channel, channel)
