"""What a recording has and what it lacks, whatever the protocol: fields, rows, ends."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.execution import Execution
from tracekit.sets import isin, unique
from tracekit.trace.assemble import describe, fits
from tracekit.vocabulary import domain_fields

ORDER_FIELDS = frozenset({"message", "peer", "index"})
"""Fields beside a protocol's own that its checks are built from."""


def domain_occurs(execution: Execution, domain: str) -> bool:
    """Whether the trace has any event or field of a domain."""
    trace, prefix = execution.trace, f"{domain}."
    return any(name.startswith(prefix) for name in (*trace.names, *trace.columns))


def recorded(execution: Execution, name: str) -> bool:
    """Whether any row has a value in a domain's column, of the type that the vocabulary gives it."""
    column = execution.trace.columns.get(name)
    return column is not None and bool(column.present.any()) and fits(column, domain_fields()[name].type)


def not_recorded(execution: Execution, *names: str) -> tuple[str, ...]:
    """One reason for each field that no event has, or that has another type than the vocabulary gives it."""
    return tuple(_why_not(execution, name) for name in names if not recorded(execution, name))


def _why_not(execution: Execution, name: str) -> str:
    columns = execution.trace.columns
    column = columns.get(name)
    if column is not None and column.present.any():
        return f"{name} is not recorded as {domain_fields()[name].type}, but as {describe(column)}"
    return f"{name} is not recorded{_spelled(name, columns)}"


def _spelled(name: str, columns: Iterable[str]) -> str:
    """`` (raft.lastIndex is)`` where a field differs in capitals and underscores only."""
    plain = _plain(name)
    near = [column for column in columns if column != name and _plain(column) == plain]
    return f" ({near[0]} is)" if near else ""


def _plain(name: str) -> str:
    return name.replace("_", "").replace("-", "").lower()


def gaps_in_seq(execution: Execution, processes: NDArray[np.integer[Any]] | None = None) -> str:
    """Where places (seq) show that events were not recorded; empty where none do. processes: codes; None: all."""
    trace = execution.trace
    rows = execution.program_order.gaps(trace)
    if processes is not None:
        rows = rows[isin(trace.process[rows], processes)]
    if not len(rows):
        return ""
    where = f"before {trace.event(int(rows[0]))}" + (f" and in {len(rows) - 1:,} more places" if len(rows) > 1 else "")
    return f"events {where} are not recorded (gaps in seq)"


def missing_rows(execution: Execution) -> int | None:
    """How many events are visibly missing: set aside, or left out of places (seq). None: fields were set aside."""
    trace, program = execution.trace, execution.program_order
    if any(entry.field is not None for entry in trace.set_aside.first):
        return None
    left_out = 0 if program.counted else int(np.maximum(program.steps(trace) - 1, 0).sum())
    return trace.set_aside.count + left_out


def cut_off(execution: Execution) -> str:
    """Why some process's last events may be missing though later ones of others are there; empty where that cannot be.

    A file without the mark of its end may have lost that. One that was written as things happened has then lost what
    nothing recorded follows from; not so several logs behind each other. They show by each process's rows standing
    together, or by a receive before its send.
    """
    trace = execution.trace
    if trace.complete:
        return ""
    blocks = np.count_nonzero(np.diff(trace.process)) + 1 == len(unique(trace.process)) > 1
    rows = execution.messages.receives
    if blocks or bool((execution.messages.send_of[rows] > rows).any()):
        return "the file is not marked complete, and does not stand in the order in which things happened"
    return ""


def may_miss_events(execution: Execution) -> str:
    """Why any event may be missing from the recording; empty where none can be. See also `tracekit.checks.silence`."""
    trace = execution.trace
    if trace.set_aside.count:
        return f"{trace.set_aside.count:,} rows or fields were set aside"
    if not trace.complete:
        return "the file is not marked complete"
    if trace.run.partial:
        return f"the start or end of {', '.join(sorted(trace.run.partial)[:3])} is not recorded"
    return gaps_in_seq(execution)
