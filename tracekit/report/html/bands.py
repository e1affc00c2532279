"""Intervals drawn as bands: each process's term and leadership, and the faults."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Rows, order_by
from tracekit.base.immutable import immutable
from tracekit.execution import Execution
from tracekit.report.html.axis import Numbering, last_recorded
from tracekit.report.html.packing import numbers, plain
from tracekit.trace.schema import Kind
from tracekit.vocabulary import vocabularies

if TYPE_CHECKING:
    from tracekit.report.html.columns import Columns

MAX_FAULTS = 5_000
FAULTS = (Kind.FAULT, Kind.CRASH, Kind.RESTART)


@immutable
class Changes:
    """The events at which a process entered a phase (`Vocabulary.phase`), or started or stopped leading one.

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
    phase, column = next(((p, c) for p, c in known.items() if c is not None and c.texts is None), (None, None))
    if phase is None or column is None:
        return None
    roles = trace.get(phase.role)
    rows = execution.program_order.rows
    at = last_recorded(execution, column.present)[rows]
    number = np.where(at >= 0, column.values[at], -1)
    leads = np.zeros(len(rows), np.bool_)
    if roles is not None and roles.texts is not None:
        role_row = last_recorded(execution, roles.present | trace.is_kind(Kind.CRASH, Kind.RESTART))[rows]
        code = roles.code(phase.leader)
        leads = (role_row >= 0) & roles.present[role_row] & (roles.values[role_row] == code) & (code >= 0)
        before = np.where(role_row >= 0, last_recorded(execution, column.present)[role_row], -1)
        leads &= np.where(before >= 0, column.values[before], -1) == number  # Entering another phase ends leadership.
    down = trace.kind[rows] == Kind.CRASH
    number, leads = np.where(down, -1, number), leads & ~down
    process = trace.process[rows]
    new = np.ones(len(rows), np.bool_)
    new[1:] = (process[1:] != process[:-1]) | (number[1:] != number[:-1]) | (leads[1:] != leads[:-1])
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
    return numbering.rows[np.sort(numbering.position[execution.trace.is_kind(*FAULTS)])[:MAX_FAULTS]]


def faults(columns: Columns) -> dict[str, Any]:
    """The faults, each with the numbers of the events at which it started and ended.

    A crash lasts until its process restarts. A fault event is instantaneous, unless its name starts a state that a
    later
    event ends (``partition`` and ``heal``, ``slow`` and ``slow-end``, ``start-x`` and ``stop-x``). ``end`` is None if
    the
    fault never ended.
    """
    trace = columns.trace
    name, victim, groups = trace.get("name"), trace.get("fault.process"), trace.lists("fault.groups")
    spans: list[dict[str, Any]] = []
    pending: dict[tuple[str, str], dict[str, Any]] = {}
    chosen = columns.number[columns.execution.derive(fault_rows)].tolist()
    rows = {at: int(columns.rows[at]) for at in chosen}
    fault_names = {str(name.at(row)) for row in rows.values() if name is not None and trace.kind[row] == Kind.FAULT}
    ended = {state for begins, state in map(_parse_fault_name, fault_names) if begins is False}
    for at, row in rows.items():
        kind = Kind(trace.kind[row])
        process = trace.processes[trace.process[row]]
        what = kind.label
        if kind is Kind.FAULT:
            what = str(name.at(row) or what) if name is not None else what
            process = str(victim.at(row) or "") if victim is not None else ""
            begins, state = _parse_fault_name(what)
            if begins is None and state in ended:
                begins = True
            if groups is not None and (sides := groups.at(row)):
                what += f": {' | '.join(map(str, sides))}"
        else:
            begins, state = kind is Kind.CRASH, "crash"
        earlier = pending.pop((process, state), None)
        if earlier is not None:
            earlier["end"] = at
        if begins is False:
            continue
        span = {"what": what, "process": process, "start": at, "end": None if begins else at, "kind": kind.label}
        spans.append(span)
        if begins:
            pending[process, state] = span
    omitted = int(trace.is_kind(*FAULTS).sum()) - len(chosen)
    for span in pending.values() if omitted else ():  # An omitted event may have ended it.
        span["end"] = chosen[-1]
    return {"spans": [{key: plain(v) for key, v in span.items()} for span in spans], "omitted": omitted}


def _parse_fault_name(name: str) -> tuple[bool | None, str]:
    """Whether the fault starts a state (True), ends one (False) or does neither (None), and which state."""
    word = name.lower().rpartition(".")[2].replace("_", "-").lstrip(":")
    if word == "heal" or (word.endswith("partition") and not word.startswith(("start", "stop", "begin", "end"))):
        return word != "heal", "partition"
    first, _, rest = word.partition("-")
    if first in ("start", "begin", "stop", "end", "heal"):
        return first in ("start", "begin"), rest
    rest, _, last = word.rpartition("-")
    if last in ("start", "begin", "stop", "end", "heal"):
        return last in ("start", "begin"), rest
    return None, word
