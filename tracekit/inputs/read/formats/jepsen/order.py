"""Decides what orders a Jepsen history in real time.

That is `:index`, or else `:time` if it contradicts the lines, or else the order of the lines.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.statements import Assumed
from tracekit.base.words import count
from tracekit.trace.columns import Column, numbers_of
from tracekit.trace.guesses import Alternative, Guess
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

DECLARE = "give every operation an :index"


def real_time(trace: Trace) -> Trace:
    """Gives the history an `index` from its line order, unless its records say otherwise. O(n)."""
    index = trace.get("index")
    client = ~trace.is_kind(Kind.FAULT)
    if index is not None and index.filled.all():
        return _doubt_restart(trace, index)
    if index is not None and _first_step_back(index, client) is not None:
        return _with(
            trace,
            index,
            Guess(
                Assumed.READER,
                "real time: :index",
                "it differs from the order of the lines",
                DECLARE,
            ),
        )
    if index is None:
        why = "no :index"
    else:
        why = f"{count(int((~index.filled).sum()), 'operation')} without :index"

    by_lines = Guess(
        Assumed.READER,
        "real time: the order of the operations in the file",
        why,
        DECLARE,
        about="index",
    )
    time = trace.get("time_ns") or _ranks(trace.get("jepsen.time"))
    if time is None or (row := _first_step_back(time, client)) is None:
        return _with(trace, Column(np.arange(len(trace))), by_lines)

    evidence = f":time goes back at {trace.place(row)}"
    guess = Guess(Assumed.READER, "real time: :time, not the order of the lines", evidence, DECLARE)
    by_time = _with(trace, None if "time_ns" in trace else time, guess)
    if not _goes_back_in_a_process(trace, time, client):
        return by_time

    other = Alternative(
        ":time orders the operations", evidence, "sort the lines by :time", lambda: by_time
    )
    return _with(trace, Column(np.arange(len(trace))), by_lines.with_alternatives([other]))


def _doubt_restart(trace: Trace, index: Column) -> Trace:
    """Questions a history whose index starts again at another operation.

    A file that was sent twice does not.
    """
    again = np.flatnonzero(index.array[1:] == index.array[0]) + 1
    for row in again[index.array[again - 1] > index.array[0]][:1].tolist():
        if all(
            trace.fields(row).get(name) == value
            for name, value in trace.fields(0).items()
            if name != "line"
        ):
            break
        evidence = f":index starts again at {trace.place(row)}"
        other = Alternative("another history starts there", evidence, "split the file at that line")
        guess = Guess(
            Assumed.READER, "the file is one history", "assumed", "renumber its operations", [other]
        )
        return replace(trace, inferred=(*trace.inferred, guess))
    return trace


def _with(trace: Trace, index: Column | None, guess: Guess) -> Trace:
    columns = {name: column for name, column in trace.columns.items() if name != "index"}
    return replace(
        trace,
        columns=columns | ({"index": index} if index else {}),
        inferred=(*trace.inferred, guess),
    )


def _first_step_back(column: Column, among: Bool) -> int | None:
    rows = np.flatnonzero(among & column.filled)
    back = rows[1:][np.diff(column.array[rows]) < 0]
    return int(back[0]) if len(back) else None


def _goes_back_in_a_process(trace: Trace, time: Column, among: Bool) -> bool:
    """Whether the times contradict one client's own line order, and so cannot be trusted either."""
    rows: Int64 = np.flatnonzero(among & time.filled)
    rows = rows[order_by(trace.process[rows])]
    return bool(((np.diff(time.array[rows]) < 0) & (np.diff(trace.process[rows]) == 0)).any())


def _ranks(times: Column | None) -> Column | None:
    """Ranks times that are not whole numbers: fractions of an unknown unit, or dates."""
    if times is None or times.texts is None:
        return None
    for kind in (pa.float64(), pa.timestamp("ns", "UTC"), pa.timestamp("ns")):
        try:
            numbers = times.texts.cast(kind)
        except pa.ArrowInvalid:
            continue
        if kind != pa.float64():
            numbers = numbers.cast(pa.int64())
        _, ranks = np.unique(numbers_of(numbers), return_inverse=True)
        return Column(ranks[times.array].astype(np.int64), times.mask)
    return None
