"""Pictures a snapshot: its cut, and the events that recorded its states."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Int64, concat
from tracekit.checks.snapshot.ledger import Ledgers
from tracekit.checks.snapshot.reading import MAX_PICTURED_MARKERS, Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.trace.schema import Kind

MAX_STATES = 12
"""The most recorded states that are numbered."""


def snapshot_picture(ledgers: Ledgers, number: int) -> Violation:
    """One snapshot in the form of a finding, so that the report can draw it like one."""
    s = ledgers.s
    states = ledgers.catalog.select(ledgers.r.states, number)
    rows = s.rows[states.at[:MAX_STATES]]
    rows = rows[s.execution.happens_before.lamport(rows).argsort(kind="stable")]
    cut = ledgers.find_cut(states)
    counts = _count_included(s, cut)
    markers = _find_crossing_markers(s, cut)
    moment = None
    if counts and len(markers) <= MAX_PICTURED_MARKERS:
        name = ledgers.catalog.names[number]
        moment = {
            "picture": "cut",
            "cut": counts,
            "snapshot": name,
            "markers": list(map(s.event, markers)),
        }
    return Violation("snapshot", "", s.execution.witness(rows), moment=moment)


def cut_before_markers(ledgers: Ledgers, number: int) -> dict[str, int]:
    """Returns how many events each recorded state includes, without the marker that prompted it.

        A: | record  send marker
        B:                        receive marker | record

    This snapshot is correct, but its cut has a receive without its send. A marker changes no
    state, so B's side moves in front of it. It never moves past a message of the computation.
    """
    s = ledgers.s
    cut = ledgers.find_cut(ledgers.catalog.select(ledgers.r.states, number))
    sent, received, _ = s.execution.derive(_list_markers)
    receiver = s.process[received]
    computes = s.kind(Kind.SEND, Kind.RECEIVE) & ~s.own
    computes[concat(sent, received)] = False
    steps = np.flatnonzero(computes)
    is_adjacent = np.searchsorted(steps, received) == np.searchsorted(steps, cut[receiver])
    may_move = is_adjacent & (cut[receiver] < UNRECORDED)

    # A process may forward markers before it records, so one move can call for another.
    while True:
        moves = may_move & (received < cut[receiver]) & (sent >= cut[s.process[sent]])
        if not moves.any():
            return _count_included(s, cut)
        np.minimum.at(cut, receiver[moves], received[moves])


def _count_included(s: Snapshots, cut: Int64) -> dict[str, int]:
    starts = s.execution.program_order.starts
    return {
        s.names[process]: int(cut[process] - starts[process])
        for process in np.flatnonzero(cut < UNRECORDED)
    }


def _find_crossing_markers(s: Snapshots, cut: Int64) -> Int64:
    """Finds the sends of the algorithm's own messages that cross a cut.

    They are not part of any state.
    """
    sent, received, lost = s.execution.derive(_list_markers)
    sender_cut = cut[s.process[sent]]
    receiver_cut = cut[s.process[received]]
    crosses = (sent < sender_cut) != (received < receiver_cut)
    crosses &= np.maximum(sender_cut, receiver_cut) < UNRECORDED
    return concat(sent[crosses], lost[lost < cut[s.process[lost]]])


def _list_markers(execution: Execution) -> tuple[Int64, Int64, Int64]:
    """Returns the positions of both ends of the algorithm's messages.

    It also returns those of its sends that were never received.
    """
    s = execution.derive(Snapshots)
    edges = execution.happens_before.edges()
    sent = s.positions[edges.sources]
    received = s.positions[edges.targets]
    is_marker = s.own & s.kind(Kind.SEND, Kind.RECEIVE)
    is_own = is_marker[sent] | is_marker[received]
    lost = s.positions[execution.messages.undelivered]
    return sent[is_own], received[is_own], lost[is_marker[lost]]
