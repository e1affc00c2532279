"""Formats columns as JSON in batches, without a Python loop over rows."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, BinaryIO

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray
lazy import msgspec

from tracekit.base.arrays import Bool, Int64
from tracekit.base.words import clean_json
from tracekit.inputs.parse.lines import joined_lines
from tracekit.trace.columns import AnyColumn, Column, from_arrow, matching

BATCH = 1 << 16
NOT_FINITE = {"nan": "NaN", "inf": "Infinity", "-inf": "-Infinity"}
"""The strings for the floats that JSON lacks, by Arrow's spelling."""

Texts = Callable[[int, int], pa.Array]
"""Returns the JSON for the rows in [start, end), with null for a row without a value."""


def batches(rows: int) -> Iterator[tuple[int, int]]:
    """Yields the ranges of rows that are written at once."""
    for start in range(0, rows, BATCH):
        yield start, min(start + BATCH, rows)


def quote_all(texts: Sequence[str]) -> pa.Array:
    """Formats each string as JSON."""
    # msgspec refuses subclasses of str, which a caller's names may be.
    return pa.array([msgspec.json.encode(str(text)).decode() for text in texts], pa.string())


def json_texts(column: AnyColumn, embedded: bool = False) -> Texts:
    """Returns a formatter for a column. `embedded` means that its strings are already JSON."""
    if isinstance(column, Column):
        return _scalars(column, embedded)
    offsets = column.bounds
    present = column.filled
    if isinstance(column.items, Column):
        inside = _scalars(column.items, False)
    else:
        inside = json_objects(
            {name: json_texts(member, name == "value") for name, member in column.items.items()}
        )

    def texts(start: int, end: int) -> pa.Array:
        bounds = offsets[start : end + 1]
        members = pc.fill_null(inside(int(bounds[0]), int(bounds[-1])), "null")
        return enclose("[", join_lists(members, bounds, present[start:end]), "]")

    return texts


def join_lists(members: pa.Array, bounds: Int64, present: Bool) -> pa.Array:
    """Joins the members of each list with commas. bounds: as in a `ListColumn`, from any offset."""
    lists = pa.LargeListArray.from_arrays(bounds - bounds[0], members, mask=pa.array(~present))
    return pc.binary_join(lists, ",")


def _scalars(column: Column, embedded: bool) -> Texts:
    values = column.array
    valid = column.filled
    words = column.texts
    if words is not None and not embedded:
        words = quote_all(words.to_pylist())

    def texts(start: int, end: int) -> pa.Array:
        numbers = pa.array(values[start:end], mask=~valid[start:end])
        if words is not None:
            return words.take(numbers)
        written = numbers.cast(pa.string())
        if values.dtype != np.float64:
            return written
        # keep 1.0 a float, and -0.0 distinct from 0
        whole = pc.match_substring_regex(written, "^-?[0-9]+$")
        written = pc.if_else(whole, pc.binary_join_element_wise(written, ".0", ""), written)
        which = pc.index_in(written, pa.array(list(NOT_FINITE)))
        return pc.coalesce(quote_all(list(NOT_FINITE.values())).take(which), written)

    return texts


def json_objects(members: Mapping[str, Texts]) -> Texts:
    """Returns a formatter for objects of each row's values.

    A row without any gives an empty object.
    """
    labels = {name: msgspec.json.encode(str(name)).decode() + ":" for name in members}

    def texts(start: int, end: int) -> pa.Array:
        parts = [enclose(labels[name], member(start, end), "") for name, member in members.items()]
        return enclose("{", comma_separated(parts, end - start), "}")

    return texts


def enclose(before: str, texts: pa.Array, after: str) -> pa.Array:
    """Adds a prefix and a suffix to each string. Nulls stay null."""
    return pc.binary_join_element_wise(pa.scalar(before), texts, pa.scalar(after), "")


def write_lines(file: BinaryIO, lines: pa.Array) -> None:
    """Writes each string followed by a line feed. None may be null."""
    file.write(joined_lines(lines))


def write_json_lines(file: BinaryIO, lines: pa.Array) -> None:
    """Like `write_lines`, but escapes the characters that control a terminal or reverse text."""
    if matching(lines, r"[\x7f-\x9f\p{Cf}\p{Zl}\p{Zp}]").any():
        lines = pa.array(map(clean_json, lines.to_pylist()), pa.string())
    write_lines(file, lines)


def concatenate(*parts: str | pa.Array | NDArray[Any]) -> pa.Array:
    """Concatenates constants and columns row by row. The result is null if any part is."""
    texts = (part if isinstance(part, str) else pc.cast(part, pa.string()) for part in parts)
    return pc.binary_join_element_wise(*texts, "")


def as_json(values: pa.Array) -> pa.Array:
    """Formats each value as JSON. Nulls stay null."""
    return json_texts(from_arrow(values))(0, len(values))


def comma_separated(parts: Sequence[pa.Array], rows: int) -> pa.Array:
    """Joins each row's non-null parts with commas."""
    joined = pc.binary_join_element_wise(pa.repeat("", rows), *parts, ",", null_handling="skip")
    return pc.utf8_slice_codeunits(joined, 1)
