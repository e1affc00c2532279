"""Intervals drawn as bands: each process's term and leadership, and the faults."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Rows, order_by
from tracekit.base.immutable import immutable
from tracekit.execution import Execution
from tracekit.order.episodes import FAULTS, episodes
from tracekit.report.html.axis import Numbering, last_recorded
from tracekit.report.html.packing import numbers, plain
from tracekit.trace.schema import Kind
from tracekit.vocabulary import vocabularies

if TYPE_CHECKING:
    from tracekit.report.html.columns import Columns

MAX_FAULTS = 5_000


@immutable
class Changes:
    """The events at which a process entered a phase (`Vocabulary.phase`), or started or stopped
    leading one.

    Attributes
    ----------
    word: what the protocol calls a phase, such as ``term``.
    rows: shape (k,): the events, in causal order.
    phase: the process's phase from that event on, or -1 if it stopped.
    leads: whether it leads that phase.
    """

    word: str
    rows: Rows
    phase: Rows
    leads: NDArray[np.bool_]


def phase_changes(execution: Execution) -> Changes | None:
    """The recorded phase changes, or None if no phases are recorded. O(n)."""
    trace = execution.trace
    declared = [v.phase for v in vocabularies().values() if v.phase]
    known = {phase: trace.get(phase.number) for phase in declared}
    phase, column = next(
        ((p, c) for p, c in known.items() if c is not None and c.texts is None), (None, None)
    )
    if phase is None or column is None:
        return None

    roles = trace.get(phase.role)
    rows = execution.program_order.rows
    at = last_recorded(execution, column.present)[rows]
    number = np.where(at >= 0, column.values[at], -1)
    leads = np.zeros(len(rows), np.bool_)
    if roles is not None and roles.texts is not None:
        sets_role = roles.present | trace.is_kind(Kind.CRASH, Kind.RESTART)
        role_row = last_recorded(execution, sets_role)[rows]
        code = roles.code(phase.leader)
        leads = (
            (role_row >= 0)
            & roles.present[role_row]
            & (roles.values[role_row] == code)
            & (code >= 0)
        )
        before = np.where(role_row >= 0, last_recorded(execution, column.present)[role_row], -1)
        # Entering another phase ends leadership.
        leads &= np.where(before >= 0, column.values[before], -1) == number

    down = trace.kind[rows] == Kind.CRASH
    number = np.where(down, -1, number)
    leads = leads & ~down
    process = trace.process[rows]
    new = np.ones(len(rows), np.bool_)
    new[1:] = (
        (process[1:] != process[:-1]) | (number[1:] != number[:-1]) | (leads[1:] != leads[:-1])
    )
    first = np.flatnonzero(new & ((number >= 0) | down))
    first = first[order_by(execution.derive(Numbering).position[rows[first]])]
    return Changes(phase.word, rows[first], number[first], leads[first])


def phases(columns: Columns) -> dict[str, Any] | None:
    """Packs the phase changes. ``at`` holds their event numbers."""
    changes = columns.execution.derive(phase_changes)
    if changes is None:
        return None
    return {
        "word": changes.word,
        "at": numbers(columns.number[changes.rows]),
        "phase": numbers(changes.phase),
        "leads": numbers(changes.leads.astype(np.int64)),
    }


def fault_rows(execution: Execution) -> Rows:
    """The first `MAX_FAULTS` faults, crashes and restarts."""
    numbering = execution.derive(Numbering)
    return numbering.rows[
        np.sort(numbering.position[execution.trace.is_kind(*FAULTS)])[:MAX_FAULTS]
    ]


def faults(columns: Columns) -> dict[str, Any]:
    """The faults, each with the numbers of the events that start and end it.

    ``end`` is None if none does.
    """
    trace = columns.trace
    number = columns.number
    rows = columns.execution.derive(fault_rows).tolist()
    omitted = int(trace.is_kind(*FAULTS).sum()) - len(rows)
    unended = int(number[rows[-1]]) if omitted else None  # An omitted event may have ended it.
    spans = [
        {
            "what": plain(
                episode.name + (f": {' | '.join(episode.groups)}" if episode.groups else "")
            ),
            "state": plain(episode.state),
            "process": plain(episode.process),
            "start": int(number[episode.start]),
            "end": unended if episode.end is None else int(number[episode.end]),
            "kind": Kind(trace.kind[episode.start]).label,
        }
        for episode in episodes(trace, rows)
    ]
    return {"spans": spans, "omitted": omitted}
