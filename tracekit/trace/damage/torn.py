"""A last line without its line feed may end in the middle of a value.

For example, ``read 1`` may be the start of ``read 12``.

A reader only marks the events of such a line. The other readings are worked out for the whole run,
because another log may have the value that completes it.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain, islice, product
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.locations import parse_place
from tracekit.base.statements import Assumed
from tracekit.base.words import listed, shorten
from tracekit.trace.columns import Column, numbers_of
from tracekit.trace.provenance.guesses import PASS, VIOLATION, Alternative, Guess
from tracekit.trace.trace import (
    LABEL,
    MAY_BE_TORN,
    OUTCOME_WORD,
    SAME_LINE,
    TIME_IS,
    VALUE_SPELLING,
    Trace,
)

NOT_WRITTEN = frozenset(
    {
        "source",
        "line",
        "index",
        "op",
        "time_ns",
        "true_time_ns",
        LABEL,
        MAY_BE_TORN,
        OUTCOME_WORD,
        SAME_LINE,
        TIME_IS,
        VALUE_SPELLING,
    }
)
"""The columns that readers count or compute."""
SEPARATORS = ",;|=:> \t"
"""A line that ends in one of these may have lost all of its last value."""
RECENT_LINES = 40
# Each reading checks the run again, so a larger run gets fewer.
MIN_READINGS = 4
MAX_READINGS = 64
EVENTS_TO_CHECK = 400_000
READINGS_OF_PASS = 4
"""Nearly any other value takes away a pass, so a few are enough to try. Only the right one explains
a violation."""
MAX_ROWS = 2000
"""Completions are taken from this many events, the nearest first."""
_ATOM = re.compile(r'"[^"]*"|[^\[\],"]+')

Value = str | int


# Marking the line


def with_torn_line(trace: Trace, lines: Int64, recent: Mapping[int, str]) -> Trace:
    """Marks the events of a last line that lacks its line feed.

    It does so only if the line ends in the value of one of their fields.

    lines: the line of each event.
    recent: by number, the text of the last lines. They tell the last field from one that has the
        same value by chance.
    """
    last = max(recent)
    rows = np.flatnonzero((lines >= min(recent)) & (lines <= last))
    near = trace.select(rows)
    lines = lines[rows]
    if not (lines == last).any():
        return trace

    columns = {
        name: column for name in near.columns if (column := _writable(near, name)) is not None
    }
    shares = {name: _share_ending_in(name, near, lines, recent) for name in columns}
    name = max(shares, key=lambda name: (shares[name], name == "value"), default="")
    if not name or shares[name] <= 0.5:
        return trace

    own = np.flatnonzero(lines == last)
    torn = [
        row
        for row in own.tolist()
        if _ends_in(recent[last], _last_atom(name, columns[name].at(row)))
    ]
    has_value = any(_last_atom(name, columns[name].at(row)) for row in torn)
    return _marked(trace, {int(rows[row]): name for row in (torn if has_value else torn[-1:])})


def with_marks_of(pieces: Sequence[Trace], whole: Trace) -> Trace:
    """Carries the marks over from files that were read singly to the log assembled from them."""
    source = whole.get("source")
    line = whole.get("line")
    marks: dict[int, str] = {}
    if source is None or source.texts is None or line is None:
        return whole
    for piece in pieces:
        for row, name in _marks(piece):
            file, number = parse_place(piece.place(row))
            rows = np.flatnonzero((source.array == source.code(file)) & (line.array == number))
            marks |= dict.fromkeys(rows[whole.kind[rows] == piece.kind[row]].tolist(), name)
    return _marked(whole, marks) if marks else whole


def _marked(trace: Trace, marks: Mapping[int, str]) -> Trace:
    names = sorted(set(marks.values()))
    codes = np.full(len(trace), -1, np.int32)
    codes[list(marks)] = [names.index(name) for name in marks.values()]
    return replace(
        trace, columns={**trace.columns, MAY_BE_TORN: Column(codes, codes >= 0, pa.array(names))}
    )


def _marks(trace: Trace) -> list[tuple[int, str]]:
    """Returns each marked row with the name of its last field."""
    marks = trace.get(MAY_BE_TORN)
    rows = [] if marks is None else np.flatnonzero(marks.filled).tolist()
    return [(row, str(marks and marks.at(row))) for row in rows]


def _writable(trace: Trace, name: str) -> Column | None:
    """Returns a column if it has integers or strings that a line may spell out."""
    column = trace.get(name)
    if column is not None and name not in NOT_WRITTEN and column.dtype.kind == "i":
        return column
    return None


def _share_ending_in(name: str, trace: Trace, lines: Int64, texts: Mapping[int, str]) -> float:
    """Returns the share of similar lines that end in a field, or 0 if the last line does not."""
    column = trace.get(name)
    event_type = trace.get("f") or trace.get("name")
    last_line = max(texts)
    assert column is not None, "the trace has the field"

    atoms_by_line: dict[int, set[str]] = {}
    for row, line in enumerate(lines.tolist()):
        atoms_by_line.setdefault(line, set()).add(_last_atom(name, column.at(row)))
    written = {line: atoms - {""} for line, atoms in atoms_by_line.items() if atoms != {""}}
    if not any(_ends_in(texts[last_line], atom) for atom in written.get(last_line, {""})):
        return 0

    # Similar lines have the field and, if any such line does, the same type as the last line.
    of_same_type = set()
    if event_type:
        last_type = event_type.array[lines == last_line][0]
        of_same_type = set(lines[event_type.array == last_type].tolist())
    similar = (of_same_type & written.keys()) or written.keys()

    ending_in_field = [
        line
        for line in similar
        if any(_ends_in(texts[line].rstrip(), atom) for atom in written[line])
    ]
    return len(ending_in_field) / max(len(similar), 1)


def _ends_in(line: str, atom: str) -> bool:
    """Whether a line ends in a value, and not merely in a longer one.

    An empty value follows a separator.
    """
    if not atom:
        return line.endswith(tuple(SEPARATORS))
    before = line.removesuffix(atom)[-1:]
    return line.endswith(atom) and not (before.isdigit() if atom[0].isdigit() else before.isalnum())


def _is_json(name: str, value: object) -> bool:
    return isinstance(value, str) and (name == "value" or (name == "key" and value.startswith('"')))


def _last_atom(name: str, value: object) -> str:
    """Returns a value as a line would spell it, or the last member of a list."""
    if not _is_json(name, value):
        return "" if value is None else str(value)
    atom: str = ["", *_ATOM.findall(str(value))][-1]
    return "" if atom == "null" else atom.strip('"')


# The other readings


class _Completion(NamedTuple):
    """Another value for a field in the events of one line."""

    place: str
    name: str
    rows: tuple[int, ...]
    value: Value


def guess_whole_lines(trace: Trace) -> Guess | None:
    """Returns the guess that the marked lines are whole.

    The result is None if no value of the run completes one.
    """
    lines: dict[tuple[str, str], list[int]] = {}
    for row, name in _marks(trace):
        lines.setdefault((trace.place(row), name), []).append(row)
    limit = min(max(EVENTS_TO_CHECK // max(len(trace), 1), MIN_READINGS), MAX_READINGS)
    choices = []
    for (place, name), rows in lines.items():
        values = islice(_completions(trace, name, rows[-1]), limit)
        if completions := [_Completion(place, name, tuple(rows), value) for value in values]:
            choices.append(completions)

    if not choices:
        return None
    files = listed([parse_place(completions[0].place).file or "the log" for completions in choices])

    # A crash may tear the logs of several processes at once.
    joint = (
        tuple(filter(None, some))
        for some in product(*([*completions, None] for completions in choices))
    )
    singles = ((one,) for completions in choices for one in completions)
    readings = filter(None, dict.fromkeys(chain(singles, islice(joint, limit))))
    for_pass = {(one,) for completions in choices for one in _spread(completions, READINGS_OF_PASS)}
    others = [
        _alternative(trace, reading, files, reverses_pass=reading in for_pass)
        for reading in readings
    ]
    if len(choices) == 1:
        chosen = f"the last line of {files} is whole"
    else:
        chosen = f"the last lines of {files} are whole"
    return Guess(Assumed.READER, chosen, "assumed", f"end {files} with a line feed", others)


def _spread(completions: Sequence[_Completion], number: int) -> Sequence[_Completion]:
    """Returns the nearest few and the farthest few."""
    return [*completions[: number // 2], *completions[-number // 2 :]]


def _alternative(
    trace: Trace, reading: Sequence[_Completion], files: str, *, reverses_pass: bool
) -> Alternative:
    places = listed([one.place for one in reading])
    values = listed([shorten(str(one.value).strip('"')) for one in reading])
    if len(reading) == 1:
        clause = f"it was cut short, and its {reading[0].name} is {values}"
        evidence = f"{places} has no line feed"
    else:
        clause = f"they were cut short, and end in {values}"
        evidence = f"{places} have no line feed"
    return Alternative(
        clause,
        evidence,
        f"complete the last line of {files}",
        partial(_completed, trace, reading),
        reverses=(PASS, VIOLATION) if reverses_pass else (VIOLATION,),
    )


def _completions(trace: Trace, name: str, row: int) -> Iterator[Value]:
    """Yields what a row's field may have been, going by other events' values, nearest first."""
    column = _writable(trace, name)
    if column is None:
        return
    torn = column.at(row)
    seen = set()
    start = _last_atom(name, torn)
    rows = np.flatnonzero(_of_same_key(trace, name, row) & column.filled)
    rows = rows[_contain(column, rows, start)]
    for other in rows[order_by(_distances(trace, rows, row))[:MAX_ROWS]].tolist():
        for value in _completed_by(name, torn, column.at(other)):
            if value not in seen:
                seen.add(value)
                yield value


def _of_same_key(trace: Trace, name: str, row: int) -> Bool:
    key = trace.get("key")
    if name != "value" or key is None or key.at(row) is None:
        return np.ones(len(trace), np.bool_)
    same: Bool = (key.array == key.array[row]) | ~key.filled
    return same


def _contain(column: Column, rows: Int64, text: str) -> Bool:
    """Returns which rows have a value that may be longer than a text and contain it."""
    if column.texts is None:
        written = pa.array(column.array[rows]).cast(pa.string())
        return numbers_of(pc.and_(pc.starts_with(written, text), pc.not_equal(written, text)))
    is_longer = pc.and_(pc.match_substring(column.texts, text), pc.not_equal(column.texts, text))
    contain: Bool = numbers_of(is_longer)[column.array[rows]]
    return contain


def _distances(trace: Trace, rows: Int64, row: int) -> Int64:
    clock = trace.get("time_ns")
    times = None if clock is None or clock.at(row) is None else clock.array
    distances: Int64 = np.abs(
        rows - row if times is None else times[rows].astype(np.int64) - int(times[row])
    )
    return distances


def _completed_by(name: str, torn: object, other: object) -> Iterator[Value]:
    """Yields the ways in which another value continues a torn one.

    A list may also have lost whole members.
    """
    start = _last_atom(name, torn)
    if not _is_json(name, other):
        if isinstance(other, Value) and str(other).startswith(start) and str(other) != start:
            yield other
        return
    head = ""
    tail = ""
    if str(torn).startswith("[") and (atoms := list(_ATOM.finditer(str(torn)))):
        head = str(torn)[: atoms[-1].start()]
        tail = str(torn)[atoms[-1].end() :]
        if other != torn and str(other).startswith(str(torn).rstrip('"]')):
            yield str(other)
    for atom in _ATOM.findall(str(other)):
        if atom != "null" and atom.strip('"').startswith(start) and atom.strip('"') != start:
            yield f"{head}{atom}{tail}"


def _completed(trace: Trace, reading: Sequence[_Completion]) -> Trace:
    columns = {name: column for name, column in trace.columns.items() if name != MAY_BE_TORN}
    for _, name, rows, value in reading:
        column = columns[name]
        assert isinstance(column, Column), "only single values are marked"
        values = column.array.copy()
        present = column.filled.copy()
        texts = column.texts
        if texts is not None and column.code(str(value)) < 0:
            texts = pa.concat_arrays([texts, pa.array([value], texts.type)])
        values[list(rows)] = (
            value if texts is None else replace(column, texts=texts).code(str(value))
        )
        present[list(rows)] = True
        columns[name] = Column(values, None if present.all() else present, texts)
    return replace(trace, columns=columns)
