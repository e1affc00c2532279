"""Hands on the sends that may still arrive.

It also hands on the messages by which processes have heard of what is kept.
"""

import numpy as np

from tracekit.analysis.parts.splitter import first_of_each, last_of_each
from tracekit.analysis.parts.splitters.raft import forgotten
from tracekit.analysis.parts.splitters.raft.handover import Handover, rank_from_top
from tracekit.base.arrays import Bool, Int64, combine_codes, concat, factorize, mask_of, unique
from tracekit.checks.raft.state import CARRY_ENTRIES, MESSAGES, ServerStates
from tracekit.trace.schema import Kind

# How many sends of each channel are kept in case they arrive twice. The channels between servers
# are the busy ones.
LAST_SENDS = 8
LAST_OF_RAFT = 48
OVERTAKEN = 16
"""How many undelivered sends of each channel are kept although a later one has arrived."""
WAITING = 1000
"""How many other undelivered sends are kept for each receiver. It may be slow, or else it is
down."""


def hand_on_messages(handover: Handover) -> None:
    """Chooses the messages. Call it when the events about elections and logs are chosen."""
    raft = handover.raft
    send_of = handover.send_of
    positions = handover.positions

    # The checks trust the absence of an event only where others of its sort are recorded.
    name = raft.texts("name")
    name = np.where(
        raft.named(*(known for known in raft.trace.names if known.startswith("raft."))), name, -1
    )
    handover.keep(
        last_of_each(np.ones(len(name), np.bool_), raft.process, raft.trace.kind[raft.rows], name)
    )
    handover.keep(
        last_of_each(raft.named(*MESSAGES) & raft.kind(Kind.SEND), raft.process, raft.peer, name)
    )
    if raft.execution.messages.identified and not handover.window.final:
        _keep_in_flight(handover, send_of)
        _keep_news(handover, positions)
    _hand_on_unmatched(handover, send_of, name, positions)
    _doubt_recorder_order(handover)


def _keep_in_flight(handover: Handover, send_of: Int64) -> None:
    raft = handover.raft
    is_send = raft.kind(Kind.SEND)
    delivered = mask_of(send_of, len(send_of) + 1)
    sends = np.flatnonzero(is_send)
    channels, channel = factorize(combine_codes(raft.process[sends], raft.peer[sends]))
    newest = np.full(len(channels), -1)

    # Of several assignments to a cell, the last one stays.
    newest[channel[delivered[sends]]] = sends[delivered[sends]]
    most = np.where(raft.named(*MESSAGES)[sends], LAST_OF_RAFT, LAST_SENDS)
    handover.keep(
        sends[(rank_from_top(sends, channel) < most) | handover.window.recent[raft.rows[sends]]]
    )
    lost = sends[~delivered[sends]]
    channel = channel[~delivered[sends]]
    is_overtaken = lost < newest[channel]
    overtaken = lost[is_overtaken]
    waiting = lost[~is_overtaken]
    handover.keep(overtaken[rank_from_top(overtaken, channel[is_overtaken]) < OVERTAKEN])
    handover.keep(waiting[rank_from_top(raft.rows[waiting], raft.peer[waiting]) < WAITING])

    # Without its receive, a send would pass for undelivered in the next window, and crowd out those
    # that are.
    handover.keep(last_of_each((send_of >= 0) & handover.kept[send_of], send_of))
    handover.keep(last_of_each(send_of >= 0, raft.process, raft.peer))


def _keep_news(handover: Handover, positions: Int64) -> None:
    """Keeps the receives at which a process first hears of an event of `known_by`.

    With their sends they are a path.
    """
    raft = handover.raft
    order = handover.raft.execution.happens_before
    starts = raft.execution.program_order.starts
    receives = positions[order.receives]
    begins = np.diff(raft.process[receives], prepend=-1) != 0
    for process in unique(raft.process[handover.known_by]).tolist():
        counts = concat(0, np.cumsum(handover.known_by[starts[process] : starts[process + 1]]))
        heard = counts[order.vectors[:, process]]
        is_news = np.where(begins, heard, np.diff(heard, prepend=0)) > 0
        handover.keep(receives[is_news & (raft.process[receives] != process)])


def _hand_on_unmatched(handover: Handover, send_of: Int64, name: Int64, positions: Int64) -> None:
    """Keeps one receive of each sort that has no certain send, for good.

    Such a receive makes the checks distrust the run.
    """
    raft = handover.raft
    messages = handover.raft.execution.messages
    handover.keep(
        last_of_each(raft.kind(Kind.RECEIVE) & (send_of < 0), raft.process, raft.peer, name)
    )
    for receive in (*messages.uncertain[:1], *messages.ambiguous[:1]):
        same = (messages.identity[raft.rows] == messages.identity[receive]) & raft.kind(Kind.SEND)
        handover.keep(
            positions[[receive]],
            first_of_each(same, raft.process, raft.peer),
            last_of_each(same, raft.process, raft.peer),
        )

    if not handover.is_partial:
        return

    # The send may be in another window. A client that records no sends is no such case.
    orphans = positions[messages.orphans]
    sends = raft.shows_in_run(lambda view: view.kind(Kind.SEND))
    may_have_send = concat(sends, sends.any())[raft.peer[orphans]]

    # The first entries that arrive in a message show that those of earlier windows arrived without
    # a record.
    appends = raft.named(CARRY_ENTRIES[0])
    if (
        handover.window.forgot
        and not (appends & ~handover.new).any()
        and (raft.logs.all.index > 1).any()
    ):
        may_have_send |= appends[orphans]
    orphans = orphans[may_have_send]
    cycles = positions[raft.execution.happens_before.unordered]
    handover.doubt(forgotten.SEND, concat(orphans, cycles))


def _doubt_recorder_order(handover: Handover) -> None:
    """The checks use `index` if receipts seem unrecorded.

    That is too lenient if the receipts are in other windows.
    """
    raft = handover.raft
    if (
        raft.sample is None
        or not raft.one_recorder
        or not raft.sample.execution.messages.identified
    ):
        return
    if _receipts(raft.sample) <= _receipts(raft):
        return
    installs = raft.snapshots.at[~raft.snapshots.taken]
    for rule, past, at in (
        ("raft.leader-quorum", raft.past_votes, raft.leaders.at),
        ("raft.commit-quorum", raft.logs.past, raft.logs.commits.at),
        ("raft.snapshot-safety", raft.logs.past, installs),
    ):
        seems_unrecorded = (at >= past.receipts_unrecorded_from[raft.process[at]]) | (
            not past.by_messages
        )
        # Each of these rules asks only about its own sort of event.
        others = tuple(other for other in forgotten.BY_ORDER if other != rule)
        handover.doubt(forgotten.RECEIPTS, at[seems_unrecorded], others)


def _receipts(raft: ServerStates) -> set[tuple[str, str]]:
    """Who records receiving which messages."""
    receives: Bool = raft.kind(Kind.RECEIVE)
    return {
        (raft.names[p], name)
        for name in MESSAGES
        for p in unique(raft.process[receives & raft.named(name)])
    }
