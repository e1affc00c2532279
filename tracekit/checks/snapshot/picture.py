"""Pictures a snapshot: its cut, and the events that recorded its states."""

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
    cut = _move_before_markers(s, ledgers.find_cut(states))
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
    """Returns how many events each recorded state includes, without the marker that prompted it."""
    cut = ledgers.find_cut(ledgers.catalog.select(ledgers.r.states, number))
    return _count_included(ledgers.s, _move_before_markers(ledgers.s, cut))


def _move_before_markers(s: Snapshots, cut: Int64) -> Int64:
    """Moves a cut, in place, so that no marker crosses it backwards.

        A: | record  send marker
        B:                        receive marker | record

    This snapshot is correct, but its cut has a receive without its send. A marker changes no
    state, so B's side moves in front of it. It never moves past a message of the computation.
    """
    sent, received, next_step, _ = s.execution.derive(_list_markers)
    receiver = s.process[received]
    may_move = (cut[receiver] <= next_step) & (cut[receiver] < UNRECORDED)

    # A process may forward markers before it records, so one move can call for another.
    while True:
        moves = may_move & (received < cut[receiver]) & (sent >= cut[s.process[sent]])
        if not moves.any():
            return cut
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
    sent, received, _, lost = s.execution.derive(_list_markers)
    sender_cut = cut[s.process[sent]]
    receiver_cut = cut[s.process[received]]
    crosses = (sent < sender_cut) != (received < receiver_cut)
    crosses &= np.maximum(sender_cut, receiver_cut) < UNRECORDED
    return concat(sent[crosses], lost[lost < cut[s.process[lost]]])


def _list_markers(execution: Execution) -> tuple[Int64, Int64, Int64, Int64]:
    """Returns the positions of both ends of the algorithm's messages.

    It also returns the computation's next send or receive after each, and the sends that were lost.
    """
    s = execution.derive(Snapshots)
    edges = execution.happens_before.edges()
    sent = s.positions[edges.sources]
    received = s.positions[edges.targets]
    is_marker = s.own & s.kind(Kind.SEND, Kind.RECEIVE)
    is_own = is_marker[sent] | is_marker[received]
    lost = s.positions[execution.messages.undelivered]
    computes = s.kind(Kind.SEND, Kind.RECEIVE) & ~s.own
    computes[concat(sent[is_own], received[is_own])] = False
    steps = concat(np.flatnonzero(computes), np.array([UNRECORDED]))
    next_step = steps[np.searchsorted(steps, received[is_own])]
    return sent[is_own], received[is_own], next_step, lost[is_marker[lost]]
