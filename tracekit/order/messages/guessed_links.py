"""Guesses the sends of the receives that nothing links for certain. No check may use them.

1. A logical timestamp, or a field of the user's own, may single out one of the sends that fit.
2. The other receives take theirs in channel order, passing over sends that seem to be lost.
3. Guesses that contradict the known order, or each other, are dropped.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, factorize, isin, order_by
from tracekit.kernels.engine import kernels
from tracekit.order.messages.carried import MOST, read_stamps
from tracekit.order.messages.fitting import ABSENT, Envelopes, Fits, encode
from tracekit.order.messages.matching import Messages
from tracekit.order.precedence.evidence import may_have_seams
from tracekit.order.precedence.real_time import axis_clock
from tracekit.order.program import ProgramOrder
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import find_field, find_vocabulary

PATIENCE = 2
"""A message seems lost once it is this many typical delays later than its channel's fast ones."""


def guess_sends(
    messages: Messages,
    program: ProgramOrder,
    *,
    edge_sources: Int64,
    edge_targets: Int64,
    precedes: Callable[[Int64, Int64], Bool] | None,
) -> Int64:
    """Shape (n,): the likeliest send of each receive that has no edge, or -1. O(m log m).

    edge_sources, edge_targets: the rows at the two ends of each known edge between processes.
    precedes: the order that vector clocks give, which must confirm each guess. If it is None,
        guesses only have to avoid cycles.
    """
    trace = messages.trace
    time = _read_times(trace, program)
    receives = program.rows[trace.kind[program.rows] == Kind.RECEIVE]
    sends = program.rows[trace.kind[program.rows] == Kind.SEND]
    sends = sends[order_by(time[sends])]
    envelopes = _read_envelopes(messages, sends, receives)

    send_of = np.full(len(trace), -1, np.int64)
    send_of[edge_targets] = edge_sources
    is_open = send_of < 0

    fits = envelopes.fit(sends, receives)
    for hint in _list_hints(trace, program):
        _follow_hint(hint, envelopes, sends, receives[fits.counts > 0], send_of)
    if len(fits.groups):
        _follow_channels(trace, time, envelopes, fits, receives, send_of)

    if precedes is None:
        kernels("order.links", work=len(trace)).break_cycles(
            program.rows, program.starts, trace.process, program.index, is_open, send_of
        )
    else:
        linked = np.flatnonzero(send_of >= 0)
        send_of[linked[~precedes(send_of[linked], linked)]] = -1
    return np.where(is_open, send_of, -1)


def _read_times(trace: Trace, program: ProgramOrder) -> Int64:
    """Returns a time for each row that never falls within a process, or 0 if there is none."""
    clock = trace.get(axis_clock(trace))
    if clock is not None:
        time = np.where(clock.filled, clock.array - clock.array[clock.filled].min(), 0)
    elif may_have_seams(trace.process):
        return np.zeros(len(trace), np.int64)
    else:
        time = np.arange(len(trace))
    for start, end in pairwise(program.starts.tolist()):
        rows = program.rows[start:end]
        time[rows] = np.maximum.accumulate(time[rows])
    widened: Int64 = time.astype(np.int64)
    return widened


def _read_envelopes(messages: Messages, sends: Int64, receives: Int64) -> Envelopes:
    envelopes = Envelopes.of(messages.trace)
    name = envelopes.name
    # Names such as "sent" and "got" are not types of messages.
    domains = {text.partition(".")[0] for text in messages.trace.names if "." in text}
    has_types = any(map(find_vocabulary, domains - {"fault"}))
    if not has_types and np.ptp(name[sends]) == 0 and np.ptp(name[receives]) == 0:
        name = np.full_like(name, ABSENT)
    return replace(envelopes, name=name, contents=(messages.identity, *envelopes.contents))


def _list_hints(trace: Trace, program: ProgramOrder) -> Iterator[Int64]:
    """Yields codes that may be equal at both ends of a message, the most reliable first."""
    if (stamps := read_stamps(trace)) is not None:
        yield stamps

    # A Lamport clock that jumps at a receive lands just after the timestamp of the send.
    if (lamport := trace.get("lamport")) is not None:
        clock = np.where(lamport.filled, lamport.array, ABSENT).astype(np.int64)
        previous = np.zeros_like(clock)
        previous[program.rows[1:]] = clock[program.rows[:-1]]
        previous[program.index == 0] = 0
        jumps = (previous != ABSENT) & (clock - 1 > previous)
        yield np.select([trace.kind == Kind.SEND, jumps], [clock, clock - 1], ABSENT)

    for name in sorted(trace.columns):
        is_users = find_field(name) is None and not name.startswith("tracekit.")
        if is_users or name in ("key", "value"):
            yield encode(trace.get(name), len(trace))


def _follow_hint(
    hint: Int64, envelopes: Envelopes, sends: Int64, receives: Int64, send_of: Int64
) -> None:
    """Links the receives for which a hint leaves one send, unless it fits only by coincidence."""
    receives = receives[hint[receives] != ABSENT]
    needed = MOST * len(receives)
    if (send_of[receives] >= 0).all() or isin(hint[receives], hint[sends]).sum() < needed:
        return
    fits = envelopes.fit(sends[hint[sends] != ABSENT], receives, hint)
    if np.count_nonzero(fits.counts) >= needed:
        is_remote = envelopes.sender[fits.only] != envelopes.receiver[receives]
        is_new = (send_of[receives] < 0) & is_remote
        send_of[receives[is_new]] = fits.only[is_new]


def _follow_channels(
    trace: Trace, time: Int64, envelopes: Envelopes, fits: Fits, receives: Int64, send_of: Int64
) -> None:
    """Links the remaining receives by channel order and time."""
    clock = np.full(len(trace), ABSENT, np.int64)
    if (lamport := trace.get("lamport")) is not None:
        clock[lamport.filled] = lamport.array[lamport.filled]
    events = np.column_stack([envelopes.sender, envelopes.receiver, trace.seq, time, clock])
    kernels("order.links", work=len(trace)).follow_channels(
        events,
        receives,
        np.searchsorted(trace.process[receives], np.arange(len(trace.processes) + 1)),
        _estimate_send_times(time, envelopes, fits, receives),
        fits.sends,
        fits.send_starts,
        fits.groups,
        fits.group_starts,
        send_of,
    )


def _estimate_send_times(time: Int64, envelopes: Envelopes, fits: Fits, receives: Int64) -> Int64:
    """Shape (r, 2): between which times, by its sender's clock, each message was probably sent."""
    ends = combine_codes(envelopes.sender[receives], envelopes.receiver[receives])
    channels, channel = factorize(ends)
    sampled, delays = _sample_delays(fits, time[fits.sends], time[receives], channel)
    typical = int(np.median(np.abs(delays)))

    # A channel's short delays show the offset of its clocks. The very shortest may be wrong pairs.
    sizes = np.bincount(sampled, minlength=len(channels))
    ranked = concat(delays[order_by(sampled, delays)], 0)
    shortest = ranked[np.cumsum(sizes) - sizes + sizes // 4][channel]
    earliest = time[receives] - shortest - PATIENCE * typical
    latest = time[receives] + np.where(shortest < 0, typical - shortest, 0)
    return np.column_stack([earliest, latest])


def _sample_delays(fits: Fits, sent: Int64, received: Int64, channel: Int64) -> tuple[Int64, Int64]:
    """Returns the channel and the likely delay of the first receive of each group.

    sent, received: the times of `fits.sends` and of the receives.
    """
    at = np.flatnonzero(fits.counts)
    starts = fits.group_starts[at]
    first_sent = np.minimum.reduceat(sent[fits.send_starts[fits.groups]], starts)
    queue = combine_codes(fits.groups[starts], channel[at])
    _, firsts, counts = np.unique(queue, return_index=True, return_counts=True)
    arrival = received[at[firsts]]
    delays = arrival - first_sent[firsts]

    # If pairing in order makes the delays grow, messages are lost. The first may be one of them.
    group = fits.groups[starts[firsts]]
    lasts = order_by(queue)[np.cumsum(counts) - 1]
    partner = np.minimum(fits.send_starts[group] + counts, fits.send_starts[group + 1]) - 1
    is_lossy = received[at[lasts]] - sent[partner] > (1 + PATIENCE) * delays

    # The latest send before the receive is then the better estimate.
    group_of_send = np.repeat(np.arange(len(fits.send_starts) - 1), np.diff(fits.send_starts))
    keys = combine_codes(concat(group_of_send, group), concat(sent, arrival))
    latest = np.searchsorted(keys[: len(sent)], keys[len(sent) :], side="right") - 1
    is_lossy &= latest >= fits.send_starts[group]
    return channel[at[firsts]], np.where(is_lossy, arrival - sent[latest], delays)
