"""Reads a text whose newest line comes first."""

from collections.abc import Callable
from functools import partial
from pathlib import Path

from tracekit.base.statements import Key, has_key
from tracekit.errors import TracekitError
from tracekit.inputs.open.reversed_text import ReversedText
from tracekit.order.precedence.reordering import (
    OLDEST_FIRST,
    guess_backwards,
    guess_forwards,
    offer_sorted,
    with_statement,
)
from tracekit.trace.provenance.guesses import Alternative
from tracekit.trace.trace import Trace

Read = Callable[[Path], list[Trace]]


def read_reversed(text: ReversedText, read: Read) -> list[Trace]:
    """Returns the runs in the text. If its direction is unclear, their events may show it."""
    if text.is_certain:
        return _read_backwards(text, read)
    traces = read(text.file)
    if any(has_key(trace.inferred, Key.NEWEST_FIRST) for trace in traces):
        return _read_backwards(text, read)
    return [
        _doubt_direction(trace, text, partial(_read_run, read, number, trace, text.oldest_first))
        for number, trace in enumerate(traces)
    ]


def _doubt_direction(trace: Trace, text: ReversedText, backwards: Callable[[], Trace]) -> Trace:
    """The log of a server is only a fragment, whose events cannot be rearranged."""
    if not trace.fragment:
        return trace
    guess = guess_forwards(f"the time goes back at {text.first_fall()}", backwards)
    return with_statement(trace, guess)


def _read_backwards(text: ReversedText, read: Read) -> list[Trace]:
    """Returns the runs in the text, with the other orders that its lines may have had."""
    traces = []
    for number, trace in enumerate(read(text.oldest_first())):
        reread = partial(_read_run, read, number, trace)
        others = []
        if place := text.first_exception():
            others.append(offer_sorted(place, partial(reread, text.by_time)))
        line = trace.get("line")
        if line and (place := text.first_untimed(line.array)):
            reading = "it belongs to the line below"
            as_by_tac = partial(reread, text.line_by_line)
            others.append(Alternative(reading, f"{place} has no time", OLDEST_FIRST, as_by_tac))
        guess = guess_backwards("the time falls", partial(reread, lambda: text.file), *others)
        traces.append(with_statement(trace, guess))
    return traces


def _read_run(read: Read, number: int, chosen: Trace, arrange: Callable[[], Path]) -> Trace:
    try:
        traces = read(arrange())
    except TracekitError:  # The lines make no sense in that order.
        return chosen
    return traces[min(number, len(traces) - 1)]
