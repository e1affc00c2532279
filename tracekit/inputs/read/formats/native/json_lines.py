"""Splits the lines of a Recorder's log into fields in bulk.

Only the odd lines become Python objects.
"""

from collections.abc import Collection
from typing import Any, NamedTuple

import numpy as np

from tracekit.base.arrays import Int64, concat, unique
from tracekit.inputs.open.pieces import Piece
from tracekit.inputs.parse.json.cells import Cells
from tracekit.inputs.parse.json.records import parse_lines, repeated_keys, split_records

DECLARES = "tracekit."
COMPLETE = "tracekit.complete"


class ParsedLines(NamedTuple):
    """Some lines, parsed one by one.

    Attributes
    ----------
    rows: the value of each line, or None if it is not valid JSON.
    ambiguous: by line number, a field that the line gives two values.
    """

    numbers: list[int]
    texts: list[bytes]
    rows: list[Any]
    ambiguous: dict[int, str]


class Events(NamedTuple):
    """The events of a piece.

    Attributes
    ----------
    fields: in order of appearance.
    others: the lines that are not events, the events next to them, and the first and the last
        event. That is all that it takes to read the metadata and to tell which lines were torn.
    """

    numbers: Int64
    fields: dict[str, Cells]
    others: ParsedLines


def split_events(piece: Piece, guarded: Collection[str], work: int) -> Events | None:
    """Returns the events of a piece, or None if it must be read line by line. O(bytes).

    guarded: the fields that make a line ambiguous if it has two values for one. work: as for
        `kernels`.
    """
    starts = concat(0, piece.feeds + 1)
    ends = concat(piece.feeds, len(piece.data))
    spans = np.stack([starts, ends], axis=1)[: piece.lines]
    split = split_records(piece.data, spans, work)
    if split is None:
        return None

    table = split.members
    is_event = table.has("kind")
    is_event[split.refused] = False

    # The other non-empty lines are parsed one by one, and may still turn out to be events.
    odd = np.flatnonzero(~is_event & (spans[:, 1] > spans[:, 0]))
    lines = _lines_at(piece, spans, odd)
    repeated = repeated_keys(piece.texts().take(odd), guarded) if len(odd) else {}
    ambiguous = {lines.numbers[row]: name for row, name in repeated.items()}
    is_event[odd] = [
        position not in repeated and _is_event(row) for position, row in enumerate(lines.rows)
    ]
    event_rows = np.flatnonzero(is_event)

    # Add the first and the last event, and the events on both sides of each odd line.
    other_rows = odd
    if len(event_rows):
        last = len(event_rows) - 1
        following = np.searchsorted(event_rows, odd)
        neighbors = np.clip(np.concatenate([[0, last], following - 1, following]), 0, last)
        other_rows = concat(odd, event_rows[neighbors])
    others = _lines_at(piece, spans, unique(other_rows))

    # The first event with each field is parsed to find the order in which the fields appear.
    first_uses = []
    for name in table.names:
        has_field = table.has(name) & is_event
        if has_field.any():
            first_uses.append(has_field.argmax())
    examples = _lines_at(piece, spans, unique(np.array(first_uses, np.int64))).rows
    names = dict.fromkeys(name for example in examples for name in example)

    rows = None if is_event.all() else event_rows
    fields = {name: table.column(name, rows) for name in names}
    return Events(event_rows + piece.line, fields, others._replace(ambiguous=ambiguous))


def _lines_at(piece: Piece, spans: Int64, places: Int64) -> ParsedLines:
    texts = [piece.data[start:end] for start, end in spans[places].tolist()]
    return ParsedLines((places + piece.line).tolist(), texts, parse_lines(texts), {})


def _is_event(row: Any) -> bool:
    return type(row) is dict and not is_header(row)


def is_header(row: dict[str, Any]) -> bool:
    """Whether a line is metadata and not an event."""
    return "kind" not in row and any(key.startswith(DECLARES) for key in row)
