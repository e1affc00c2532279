"""Gives a column of cells its type. Until then, each cell is the string that the file has."""

import re
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import concat
from tracekit.base.exact_json import NUMBER
from tracekit.base.threads import parallel_map
from tracekit.inputs.parse.regex.captures import SLICE, bytes_of
from tracekit.inputs.parse.values import Values, parse
from tracekit.trace.building.printed import parse_printed
from tracekit.trace.columns import matching

_SPACES = np.isin(np.arange(256), list(b"\t\n\f\r "))
_NUMBER = re.compile(r"-?(?:0|[1-9][0-9]{0,999})(?:\.[0-9]+(?:[eE][-+]?[0-9]+)?|[eE][-+][0-9]+)?")


def build_columns(
    build: Callable[[str], Values], names: Collection[str], rows: int
) -> dict[str, Values]:
    """Builds a column for each name. Long ones are built in parallel."""
    columns = parallel_map(build, list(names)) if rows > SLICE else map(build, names)
    return dict(zip(names, columns, strict=True))


def column_of(cells: pa.Array | pa.ChunkedArray, *, is_bulk: bool, keeps_spaces: bool) -> Values:
    """Builds a column of strings. An empty cell is absent.

    is_bulk: see `Values.of_bulk`.
    """
    build = Values.of_bulk if is_bulk else Values.of_texts
    values = build(cells)
    text, offsets = bytes_of(values.distinct)
    is_filled = offsets[:-1] < offsets[1:]
    first = text[offsets[:-1][is_filled]]
    last = text[offsets[1:][is_filled] - 1]
    if not keeps_spaces and (_SPACES[first].any() or _SPACES[last].any()):
        values = build(pc.utf8_trim_whitespace(cells))
    elif is_filled.all():
        return values
    return values.only(~values.among(("",)))


def plain_integers(cells: pa.Array) -> pa.Array | None:
    """Converts cells if there are some and all are integers that would be written back the same."""
    text, bounds = bytes_of(cells)
    characters = text[bounds[0] : bounds[-1]]
    if not len(characters) or characters.max() > ord("9") or characters.min() < ord("-"):
        return None
    try:
        numbers = cells.cast(pa.int64())
    except pa.ArrowInvalid:
        return None
    first_digit = text.take(bounds[:-1], mode="clip")
    signed = np.flatnonzero(first_digit == ord("-"))
    first_digit[signed] = text.take(bounds[signed] + 1, mode="clip")
    has_leading_zero = (first_digit == ord("0")) & (np.diff(bounds) > 1)
    return None if has_leading_zero.any() else numbers


def number_or_text(text: str, *, exact: bool = False) -> Any:
    """Parses a number, and returns any other string unchanged: ``007`` and ``1e5`` may be names.

    exact: see `parse`.
    """
    return parse(text, exact=exact) if _NUMBER.fullmatch(text) else text


def as_names(cells: Values) -> Values:
    """Types a column of keys or ids: integers if all cells are whole numbers, or else strings."""
    numbers = _as_integers(cells)
    if numbers is not None:
        return numbers
    parsed = _parse_all(cells, exact=False)
    are_whole = parsed is not None and all(type(item) is int for item in parsed)
    return Values.of(cells.codes, parsed) if parsed and are_whole else cells


def as_appended_values(cells: Values) -> Values:
    """Types values that may be the pieces of strings. They are JSON only if all of them are.

    If reads return lists, as in ``["a", "b"]``, the other values are elements, and not pieces.
    """
    numbers = _as_integers(cells)
    if numbers is not None:
        return numbers
    parsed = _parse_all(cells, exact=True)
    if parsed is not None:
        return Values.of(cells.codes, parsed)
    if cells.is_text:
        has_bracket = concat(matching(cells.distinct, r"\["), False)[cells.codes]
        lists = map(_value_of, cells.only(has_bracket).without_unused().labels)
        if has_bracket.any() and all(isinstance(one, list) for one in lists):
            return as_values(cells)
    return cells.only(~cells.among(("null",)))


def are_decimals(cells: Values) -> bool:
    """Whether all cells are numbers, and some have a point. They are then JSON as they stand."""
    decimal = r"^(?:-?(?:0|[1-9]\d{0,99})\.\d+(?:[eE][-+]?\d\d?)?|0|-?[1-9]\d{0,99})$"
    if not cells.is_text or not matching(cells.distinct[:1], decimal).all():
        return False
    return bool(
        (bytes_of(cells.distinct)[0] == ord(".")).any() and matching(cells.distinct, decimal).all()
    )


def as_values(cells: Values) -> Values:
    """Types each recorded value by itself, so that 5 means the same in every file and list."""
    numbers = _as_integers(cells)
    if numbers is not None:
        return numbers
    if cells.is_text:
        cells = cells.only(~cells.among(("null",)))
        if not matching(cells.distinct, rf'^(?:[\[{{"]|(?:{NUMBER}|true|false)$)').any():
            return cells
    numbers = _as_integers(cells)
    return cells.map(_value_of) if numbers is None else numbers


def _as_integers(cells: Values) -> Values | None:
    if not cells.is_text:
        return cells if isinstance(cells.distinct, pa.Int64Array) else None
    numbers = plain_integers(cells.distinct) if len(cells.distinct) else pa.array([], pa.int64())
    return None if numbers is None else Values(cells.codes, numbers)


def _parse_all(cells: Values, *, exact: bool) -> list[Any] | None:
    """Parses every cell as JSON, or returns None.

    JSON would drop the spaces that were quoted around a number.
    """
    if cells.is_text and matching(cells.distinct, r"^\s|\s$").any():
        return None
    try:
        return [parse(text, exact=exact) for text in cells.labels]
    except ValueError, RecursionError:
        return None


def _value_of(cell: Any) -> Any:
    """Returns the value that a cell, or a list of cells, stands for."""
    if isinstance(cell, list):
        return list(map(_value_of, cell))
    if not isinstance(cell, str):
        return cell
    with suppress(ValueError, RecursionError):
        is_json = cell[:1] in '[{"' or cell in ("true", "false", "null")
        return parse(cell, exact=True) if is_json else number_or_text(cell, exact=True)
    with suppress(ValueError):
        if cell.startswith("["):
            return parse_printed(cell)
    return cell
