"""Splits JSON that is not one object per line into records.

It handles arrays, indented objects, and pages of an export.
"""

import json
import re
from collections.abc import Collection, Iterator
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.base.nesting import NestingError
from tracekit.errors import TracekitError
from tracekit.inputs.parse.lines import joined_at, joined_lines, split_lines
from tracekit.trace.columns import numbers_of

_DECODER = json.JSONDecoder()
_GAP = re.compile(r"[\s,\x1e]*")
_OPENS_ARRAY = re.compile(r"\[\s*(?:[{\[\]]|\Z)")
_NEXT_RECORD = re.compile(r'\n(?=[ \t]*[{\[]|[^\s}"])|(?<=\}),\s*(?=\{)|\Z')
_STRING_OR_ARRAY = re.compile(r'"(?:[^"\\]++|\\.)*+"|\[(?=\s*\{)')


def split_documents(
    lines: Int64, texts: pa.Array, names: Collection[str], at: str
) -> tuple[Int64, pa.Array] | None:
    """Returns every record with its line, or None if the text is JSON Lines.

    Text that is not JSON is a record too.

    names: the keys that a row may have. An object with none of them stands for the rows in its
        arrays.

    Raises TracekitError TK117 if a record is too deep to tell whether it has rows inside.
    """
    if not len(texts) or not _has_documents(texts, names):
        return None
    written = [line.rstrip("\n") for line in texts.to_pylist()]
    text = "\n".join(written)
    try:
        ranges = list(_pieces(text, 0, names))
    except NestingError as error:
        hint = "write one event on each line, for example with jq -c"
        raise TracekitError("TK117", str(error), at=at, help=hint) from None

    if len(ranges) == 1 and not names:
        arrays = arrays_in(_parse(text[slice(*ranges[0])]))
        keys = {key for row in max(arrays.values(), key=len, default=()) for key in row}
        ranges = list(_rows_inside(text, *ranges[0], keys)) or ranges

    pieces = [text[start:end] for start, end in ranges]
    if not pieces or pieces == [line.strip() for line in written if line.strip()]:
        return None
    ends = np.cumsum([len(line) + 1 for line in written])
    return lines[np.searchsorted(ends, [start for start, _ in ranges], side="right")], pa.array(
        pieces, texts.type
    )


def one_per_line(records: pa.Array) -> bytes:
    """Returns records as JSON Lines.

    A carriage return is white space between values, and an error within a string.
    """
    return joined_lines(pc.replace_substring(records, "\n", "\r"))


def _has_documents(texts: pa.Array, names: Collection[str]) -> bool:
    def matching(expression: str) -> np.ndarray:
        return numbers_of(pc.match_substring_regex(texts, expression))

    objects = numbers_of(pc.starts_with(texts, "{"))
    if objects.all():
        return len(texts) == 1 or _is_page(_parse(texts[0].as_py()), names)
    if matching(r"^\s*\[\s*(?:[{\[]|$)").any():
        return True
    whole = np.flatnonzero(matching(r"^[\s\x1e]*\{.*\}\s*$"))
    if 2 * len(whole) <= matching('":').sum() or matching(r"^\s*\{\s*$|^\x1e").any():
        return True
    return bool(len(whole)) and _is_page(_parse(texts[int(whole[0])].as_py()), names)


def _parse(text: str) -> Any:
    try:
        return json.loads(text)
    except ValueError, RecursionError:
        return None


def _pieces(
    text: str, position: int, names: Collection[str], *, one_array: bool = False
) -> Iterator[tuple[int, int]]:
    """Yields ranges that cover all the text but white space, commas and brackets around records."""
    depth = 0
    while depth or not one_array or text[position] == "[":
        start = _GAP.match(text, position).end()  # type: ignore[union-attr]  # it matches nothing as well
        if start == len(text):
            return
        if _OPENS_ARRAY.match(text, start) or (depth and text[start] == "]"):
            depth = depth + (1 if text[start] == "[" else -1)
            position = start + 1
            continue
        try:
            if not depth and text[start] != "{":
                raise ValueError(start)
            value, position = _DECODER.raw_decode(text, start)
        except RecursionError:
            raise NestingError from None
        except ValueError:
            position = _end_of_unreadable(text, start)
            value = None
        yield from (
            _rows_inside(text, start, position, names)
            if _is_page(value, names)
            else [(start, position)]
        )


def _end_of_unreadable(text: str, start: int) -> int:
    if text[start] == "{":
        return _NEXT_RECORD.search(text, start + 1).start()  # type: ignore[union-attr]  # it matches the end as well
    end = text.find("\n", start)
    return len(text) if end < 0 else end


def _is_page(value: Any, names: Collection[str]) -> bool:
    """Whether a value is not a row itself, but has an array of rows somewhere inside."""
    if not isinstance(value, dict) or not value.keys().isdisjoint(names):
        return False
    waiting = list(value.values())
    while waiting:
        inner = waiting.pop()
        if isinstance(inner, dict):
            waiting += inner.values()
        elif isinstance(inner, list):
            if any(isinstance(row, dict) and row.keys() & names for row in inner):
                return True
            waiting += inner
    return False


def _rows_inside(
    text: str, start: int, end: int, names: Collection[str]
) -> Iterator[tuple[int, int]]:
    """Yields the members of all arrays of objects in a page."""
    while names and (match := _STRING_OR_ARRAY.search(text, start, end)):
        start = match.end()
        if match[0] == "[":
            for piece in _pieces(text, match.start(), names, one_array=True):
                start = piece[1]
                yield piece


def arrays_in(whole: Any) -> dict[str, list[dict[str, Any]]]:
    """Returns an object's arrays of objects by their paths, even if they are nested.

    An array with a single object stands for the arrays in that, if it has any.
    """
    arrays = {}
    waiting = [("", whole)] if isinstance(whole, dict) else []
    for before, inner in waiting:
        for name, value in inner.items():
            if isinstance(value, dict):
                waiting.append((f"{before}{name}.", value))
            elif _is_array(value) and len(value) == 1 and any(map(_is_array, value[0].values())):
                waiting.append((f"{before}{name}.", value[0]))
            elif _is_array(value):
                arrays[f"{before}{name}"] = value
    return arrays


def _is_array(value: Any) -> bool:
    return isinstance(value, list) and bool(value) and all(isinstance(row, dict) for row in value)


def at_first_lines(data: bytes, names: Collection[str], at: str) -> bytes:
    """Moves each record of indented JSON to its first line.

    The others become blank, so all keep their numbers. names: see `split_documents`.
    """
    records = split_documents(*split_lines(data), names, at)
    if records is None or not np.diff(records[0]).all():
        return data
    numbers, texts = records
    return joined_at(numbers, pc.replace_substring_regex(texts, r"\s*\n\s*", " "))


def is_indented(data: bytes) -> bool:
    """Whether a text starts like JSON with a line for each key."""
    return re.match(rb"\s*(?:\[\s*)?\{[ \r]*\n", data) is not None
