"""Says in Jepsen's words what `tracekit.order.precedence` decides about a history's order."""

from dataclasses import replace

import numpy as np

from tracekit.base.statements import Assumed, Key
from tracekit.base.words import count
from tracekit.order.precedence.evidence import Evidence
from tracekit.order.precedence.real_time import Winner, choose_winner
from tracekit.trace.columns import Column
from tracekit.trace.provenance.guesses import IN_LINE_ORDER, IS_WRONG, Alternative, Guess
from tracekit.trace.provenance.marks import CLOCK_KEY, SKEW_KEY, UNSURE_KEY
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.parse.times.columns import rank_times
lazy from tracekit.trace.origins.time_sources import with_sources_from

DECLARE = "give every operation an :index"


def real_time(trace: Trace) -> Trace:
    """Gives the history an `index` from its line order, unless its records say otherwise. O(n)."""
    index = trace.get("index")
    if index is not None and index.filled.all():
        return _doubt_restart(trace, index)
    if index is not None and choose_winner(Evidence(trace=trace, times=index)) is not Winner.LINES:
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
        key=Key.LINE_ORDER,
        plain=IN_LINE_ORDER,
    )
    time = trace.get("time_ns") or _ranks(trace.get("jepsen.time"))
    times = Evidence(trace=trace, times=time) if time else None
    if times is None or (winner := choose_winner(times)) is Winner.LINES:
        return _with(trace, Column(np.arange(len(trace))), by_lines)

    evidence = f":time goes back at {trace.place(times.first_fall or 0)}"
    guess = Guess(Assumed.READER, "real time: :time, not the order of the lines", evidence, DECLARE)
    by_time = _with(trace, None if "time_ns" in trace else time, guess)
    if winner is Winner.TIMES:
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


def _ranks(times: Column | None) -> Column | None:
    """Ranks times that are not whole numbers: fractions of an unknown unit, or dates."""
    if times is None or times.texts is None:
        return None
    from tracekit.inputs.parse.values import Values

    return rank_times(Values.of_texts(times.to_arrow()))


def as_exported(history: Trace) -> Trace:
    """Restores the clocks and the doubts of a run that `convert` has written as a history."""
    own_keys = (CLOCK_KEY, SKEW_KEY, UNSURE_KEY)
    clock, skew, unsure = map(history.get, own_keys)
    if not (clock or skew or unsure):
        return history
    dropped = (*own_keys, "index") if clock or skew else own_keys  # The index only sorts the times.
    kept = {name: column for name, column in history.columns.items() if name not in dropped}
    trace = with_sources_from(replace(history, columns=kept), clock)
    if skew and skew.texts is None:
        bounds = {**trace.run.bounds, "skew_ns": int(skew.array.max())}
        trace = replace(trace, run=replace(trace.run, bounds=bounds))
    if not unsure:
        return trace
    advice = "analyze the original logs, or convert them to Parquet"
    evidence = "it was converted from a run with missing or unclear parts"
    other = Alternative(IS_WRONG, evidence, advice)
    guess = Guess(Assumed.READER, "the history is exact", "assumed", advice, [other])
    return replace(trace, inferred=(*trace.inferred, guess))
