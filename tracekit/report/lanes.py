"""Draws a few events in a terminal, with a column per process and a line per event.

Causes are above their effects.
"""

from collections.abc import Sequence

import numpy as np

from tracekit.base.arrays import Rows, isin, ordinals
from tracekit.base.words import Style, clean, plain, shorten
from tracekit.execution import Execution
from tracekit.order.messages.matching import Origin
from tracekit.trace.schema import Kind

MARKS = {Kind.SEND: "▶", Kind.RECEIVE: "◀", Kind.CRASH: "×", Kind.RESTART: "↻", Kind.FAULT: "!"}
MAX_LANES = 12
"""Maximum number of lanes. Further processes share the last one."""
MAX_LINKS = 6
"""Maximum number of certain links that are described, and of guessed ones."""
MAX_NAME_LENGTH = 8
"""Maximum length of a process name above its lane."""
MIN_TEXT_WIDTH = 24
"""Minimum width of an event's description, however narrow the terminal is."""


def neighbourhood(execution: Execution, row: int, before: int = 12, after: int = 8) -> Rows:
    """The rows of an event and its neighbors, in causal order.

    The neighbors are the last `before` events in its past, and the first `after` in its future.

    Events are ranked by Lamport timestamp. O(events in the past and the future).
    """
    order = execution.happens_before.with_guesses()
    past = order.linearized(_first_of_each(execution, order.past(row)[::-1], before))
    future = order.linearized(_first_of_each(execution, order.future(row), after))
    return np.concatenate([past[max(len(past) - before, 0) :], [row], future[:after]]).astype(
        np.int64
    )


def _first_of_each(execution: Execution, rows: Rows, count: int) -> Rows:
    """The first `count` rows of each process."""
    return rows[ordinals(execution.trace.process[rows]) < count]


def lanes(
    execution: Execution,
    rows: Sequence[int] | Rows,
    centre: int = -1,
    style: Style = plain,
    width: int = 100,
) -> str:
    """Draws the events as lanes.

    Parameters
    ----------
    rows: the events, in an order that respects happens-before.
    centre: the row to highlight.
    style: colors a string according to its role.
    width: the terminal's width in characters.
    """
    trace = execution.trace
    rows = [int(row) for row in rows]
    used = sorted({int(trace.process[row]) for row in rows})
    lane = {code: min(i, MAX_LANES - 1) for i, code in enumerate(used)}
    names = _shorten_names([clean(trace.processes[code]) for code in used[:MAX_LANES]])
    if len(used) > MAX_LANES:
        names[-1] = "others"
    lane_of_line = [lane[int(trace.process[row])] for row in rows]
    events = [clean(trace.event(row)) for row in rows]

    lane_width = max(map(len, names)) + 2
    label_width = max(map(len, events)) + 2
    text_width = max(width - label_width - 2 - lane_width * len(names), MIN_TEXT_WIDTH)

    def side_by_side(cells: list[str]) -> str:
        return "".join(cell.ljust(lane_width) for cell in cells)

    lines = [" " * (label_width + 2) + side_by_side(names).rstrip()]
    for line, (row, event) in enumerate(zip(rows, events, strict=True)):
        # A lane is drawn between its first and its last event.
        passing = set(lane_of_line[:line]) & set(lane_of_line[line + 1 :])
        cells = ["│" if other in passing else " " for other in range(len(names))]
        cells[lane_of_line[line]] = _mark(execution, row, centre)

        label = style(event, "name") if row == centre else event
        padding = " " * (label_width - len(event))
        text = _describe(execution, row, rows, text_width)
        lines.append(f"  {label}{padding}{side_by_side(cells)}{text}".rstrip())
    return "\n".join(lines)


def _shorten_names(names: Sequence[str]) -> list[str]:
    """Shortens names to fit above a lane.

    Keeps their ends if their beginnings would be ambiguous.
    """
    cut = [shorten(name, MAX_NAME_LENGTH) for name in names]
    if len(set(cut)) < len(set(names)):
        cut = [
            name if len(name) <= MAX_NAME_LENGTH else f"…{name[1 - MAX_NAME_LENGTH :]}"
            for name in names
        ]
    return cut


def _mark(execution: Execution, row: int, centre: int) -> str:
    return "◆" if row == centre else MARKS.get(Kind(execution.trace.kind[row]), "●")


def _describe(execution: Execution, row: int, shown: Sequence[int], room: int) -> str:
    """Describes an event. A receive also names its send, unless that is on the line above."""
    order = execution.happens_before
    text = execution.text(row)

    senders = order.senders(row).tolist()
    if senders and shown:
        row_above = shown[max(shown.index(row) - 1, 0)]
        senders = [sender for sender in senders if sender != row_above]
    if senders:
        text += "   from " + ", ".join(map(execution.trace.event, senders[:3]))

    # A guess is always named, and never cut off.
    guess = ""
    for send in order.guesses.sources[order.guesses.targets == row]:
        guess = clean(f"   probably from {execution.trace.event(send)}")
    room = max(room - len(guess), MIN_TEXT_WIDTH)

    text = clean(text)
    if len(text) > room:
        text = text[: room - 4] + " ..."
    return text + guess


def describe_links(execution: Execution, rows: Sequence[int]) -> list[str]:
    """Returns a sentence for each of the first messages without an id that these events have."""
    order = execution.happens_before
    trace = execution.trace

    def cite(row: int) -> str:
        source = trace.source(row)
        return f"{trace.event(row)} ({source})" if source else trace.event(row)

    links = []
    verb = "received the message sent at"
    known = "learned of" if order.origin is Origin.CAUSAL else verb
    for edges, words in ((order.edges(), known), (order.guesses, f"probably {verb}")):
        is_asked = isin(edges.sources, rows) | isin(edges.targets, rows)
        shown = np.flatnonzero(is_asked & (edges.origin != Origin.DECLARED))[:MAX_LINKS]
        links += [f"{cite(edges.targets[at])} {words} {cite(edges.sources[at])}." for at in shown]
    return list(map(clean, links))
