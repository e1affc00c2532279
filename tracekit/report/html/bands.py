"""Intervals drawn as bands: each process's term and leadership, and the faults."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Rows, order_by, starts_run
from tracekit.base.immutable import immutable
from tracekit.execution import Execution
from tracekit.order.faults.episodes import FAULTS, episodes
from tracekit.report.html.axis import Numbering, last_recorded
from tracekit.report.html.packing import numbers, plain
from tracekit.trace.schema import Kind
from tracekit.vocabulary import vocabularies
from tracekit.vocabulary.server import ENDS_ROLE
lazy from tracekit.report.html.servers import find_vanished_leaders

MAX_FAULTS = 5_000


@immutable
class Changes:
    """The events at which a process entered a phase, or started or stopped leading one.

    See `Vocabulary.phase`.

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
    declared = [vocabulary.phase for vocabulary in vocabularies().values() if vocabulary.phase]
    for phase in declared:
        column = trace.get(phase.number)
        if column is not None and column.texts is None:
            break
    else:
        return None

    # Each event is in the phase that its process recorded last.
    rows = execution.program_order.rows
    phase_row = last_recorded(execution, column.filled)[rows]
    number = np.where(phase_row >= 0, column.array[phase_row], -1)

    roles = trace.get(phase.role)
    leads = np.zeros(len(rows), np.bool_)
    if roles is not None and roles.texts is not None:
        sets_role = roles.filled | trace.is_kind(Kind.CRASH, Kind.RESTART) | trace.named(*ENDS_ROLE)
        role_row = last_recorded(execution, sets_role)[rows]
        leader = roles.code(phase.leader)
        leads = (role_row >= 0) & roles.filled[role_row]
        leads &= (roles.array[role_row] == leader) & (leader >= 0)

        # Entering another phase ends leadership.
        phase_row_of_role = np.where(
            role_row >= 0, last_recorded(execution, column.filled)[role_row], -1
        )
        leads &= np.where(phase_row_of_role >= 0, column.array[phase_row_of_role], -1) == number

    is_crash = trace.kind[rows] == Kind.CRASH
    number = np.where(is_crash, -1, number)
    leads = leads & ~is_crash
    if "server" in execution.topics:
        leads &= ~find_vanished_leaders(execution)[rows]

    process = trace.process[rows]
    is_change = starts_run(process, number)
    is_change[1:] |= leads[1:] != leads[:-1]

    changes = np.flatnonzero(is_change & ((number >= 0) | is_crash))
    position = execution.derive(Numbering).position
    changes = changes[order_by(position[rows[changes]])]
    return Changes(phase.word, rows[changes], number[changes], leads[changes])


def phases(execution: Execution, number: Rows) -> dict[str, Any] | None:
    """Packs the phase changes. `number` has the number of each event on the page."""
    changes = execution.derive(phase_changes)
    if changes is None:
        return None
    return {
        "word": changes.word,
        "at": numbers(number[changes.rows]),
        "phase": numbers(changes.phase),
        "leads": numbers(changes.leads.astype(np.int64)),
    }


def fault_rows(execution: Execution) -> Rows:
    """The first `MAX_FAULTS` faults, crashes and restarts."""
    numbering = execution.derive(Numbering)
    return numbering.rows[
        np.sort(numbering.position[execution.trace.is_kind(*FAULTS)])[:MAX_FAULTS]
    ]


def faults(execution: Execution, number: Rows) -> dict[str, Any]:
    """The faults, each with the numbers of the events that start and end it.

    ``end`` is None if none does.
    """
    trace = execution.trace
    rows = execution.derive(fault_rows).tolist()
    omitted = int(trace.is_kind(*FAULTS).sum()) - len(rows)
    unended = int(number[rows[-1]]) if omitted else None  # An omitted event may have ended it.

    spans = []
    for episode in episodes(trace, rows):
        what = episode.name
        if episode.is_one_way:
            what += ": from " + " to ".join(episode.groups)
        elif episode.groups:
            what += ": " + " | ".join(episode.groups)
        elif episode.messages:
            what += f": {episode.messages}"
        spans.append(
            {
                "what": plain(what),
                "state": plain(episode.state),
                "process": plain(episode.process),
                "start": int(number[episode.start]),
                "end": unended if episode.end is None else int(number[episode.end]),
                "kind": Kind(trace.kind[episode.start]).label,
            }
        )
    return {"spans": spans, "omitted": omitted}
