"""The format of Plume (Liu et al. 2024) and PolySI (Huang et al. 2023).

Its lines have the form ``r(KEY,VALUE,SESSION,TRANSACTION)``.

A key starts at 0, unless a transaction writes 0 to it. All aborted transactions have the number -1.
"""

from pathlib import Path
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, factorize, order_by, starts_run
from tracekit.inputs.open.text import read_text
from tracekit.inputs.read.format import Format
from tracekit.inputs.read.formats.checkers.sessions import (
    Accesses,
    parse_lines,
    starts_with_match,
    with_lines,
)
from tracekit.trace.trace import Trace

STEP = r"[rw]\((?: *-?\d{1,20} *,){3} *-?\d{1,20} *\)"
ABORTED = -1


def read(path: Path) -> list[Trace]:
    """Reads the file's history.

    O(n log n). Raises TracekitError like `parse_lines` and `Accesses.trace`.

    The lines of different transactions may interleave, and a session's transactions are ordered by
    their first lines. Nothing says which aborted accesses belong together, so each becomes its own
    transaction.
    """
    data = read_text(path)
    want = "r(KEY,VALUE,SESSION,TRANSACTION) or w(...), with integers"
    marks, at, (key, value, session, number) = parse_lines(path, data, True, want)
    aborted = number.array == (ABORTED if number.texts is None else number.code(str(ABORTED)))

    # Adjacent lines usually belong to one transaction, so only the first of each such run is looked
    # up.
    begins_run = starts_run(session.array, number.array)
    starts = np.flatnonzero(begins_run | aborted)
    sizes = np.diff(starts, append=len(at))

    # A transaction is identified by its first run. An aborted access is a run of its own.
    sessions, session_of_run = factorize(session.array[starts])
    first_run = _first_alike(combine_codes(session_of_run, number.array[starts]))
    txn = np.where(aborted[starts], np.arange(len(starts)), first_run).repeat(sizes)
    session_of = session_of_run.repeat(sizes)

    are_interleaved = (txn[1:] < txn[:-1]).any()
    order: Any = order_by(txn) if are_interleaved else slice(None)
    at = at[order]
    steps = Accesses(
        session=session_of[order],
        txn=txn[order],
        write=marks[at] == ord("w"),
        key=key.take(order),
        value=value.take(order),
        aborted=aborted[order],
        line=at + 1,
    )
    names = [
        f"s{code if session.texts is None else session.text(code)}" for code in sessions.tolist()
    ]
    trace = steps.trace_from_zero(path, "0", names)
    return [with_lines(trace, steps, "plume", data)]


def _first_alike(numbers: Int64) -> Int64:
    """For each number, the index at which it first occurs."""
    _, first, codes = np.unique(numbers, return_index=True, return_inverse=True)
    return first[codes]


FORMAT = Format(
    name="plume",
    summary="Plume's and PolySI's transaction histories, as text",
    can_read=lambda path, head: starts_with_match(STEP, head),
    read=read,
    example="w(7,1,0,0)\nr(7,1,1,1)",
)
