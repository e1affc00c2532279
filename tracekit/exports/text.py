"""Formats columns as JSON in batches, without a Python loop over rows."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, BinaryIO

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray
lazy import msgspec

from tracekit.base.words import clean_json
from tracekit.trace.columns import AnyColumn, Column, from_arrow, matching

BATCH = 1 << 16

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
        low = int(offsets[start])
        high = int(offsets[end])
        members = pc.fill_null(inside(low, high), "null")
        lists = pa.ListArray.from_arrays(
            pa.array((offsets[start : end + 1] - low).astype(np.int32)),
            members,
            mask=pa.array(~present[start:end]),
        )
        return enclose("[", pc.binary_join(lists, ","), "]")

    return texts


def _scalars(column: Column, embedded: bool) -> Texts:
    values = column.array
    valid = column.mask
    if column.texts is not None:
        words = column.texts if embedded else quote_all(column.texts.to_pylist())
        return lambda start, end: pc.take(words, _to_arrow(column, start, end))

    def texts(start: int, end: int) -> pa.Array:
        numbers = _to_arrow(column, start, end)
        written = numbers.cast(pa.string())
        if values.dtype != np.float64:
            return written

        # keep 1.0 a float, and -0.0 distinct from 0
        whole = pc.match_substring_regex(written, "^-?[0-9]+$")
        written = pc.if_else(whole, pc.binary_join_element_wise(written, ".0", ""), written)
        if np.isfinite(values[start:end]).all():
            return written
        stretch = values[start:end]
        for mask, word in (
            (np.isnan(stretch), "NaN"),
            (stretch == np.inf, "Infinity"),
            (stretch == -np.inf, "-Infinity"),
        ):
            chosen = mask if valid is None else mask & valid[start:end]
            written = pc.if_else(pa.array(chosen), f'"{word}"', written)
        return written

    return texts


def _to_arrow(column: Column, start: int, end: int) -> pa.Array:
    mask = None if column.mask is None else ~column.mask[start:end]
    return pa.array(column.array[start:end], mask=mask)


def json_objects(members: Mapping[str, Texts]) -> Texts:
    """Returns a formatter for objects of each row's values.

    A row without any gives an empty object.
    """
    labels = {name: msgspec.json.encode(str(name)).decode() + ":" for name in members}

    def texts(start: int, end: int) -> pa.Array:
        parts = [enclose(labels[name], member(start, end), "") for name, member in members.items()]
        empty = pa.array([""] * (end - start), pa.string())
        if not parts:
            return enclose("{", empty, "}")
        joined = pc.binary_join_element_wise(*parts, ",", null_handling="skip")
        return enclose("{", joined, "}")

    return texts


def enclose(before: str, texts: pa.Array, after: str) -> pa.Array:
    """Adds a prefix and a suffix to each string. Nulls stay null."""
    return pc.binary_join_element_wise(pa.scalar(before), texts, pa.scalar(after), "")


def write_lines(file: BinaryIO, lines: pa.Array) -> None:
    """Writes each string followed by a line feed. None may be null."""
    ended = enclose("", lines, "\n").cast(pa.large_binary())
    offsets = np.frombuffer(ended.buffers()[1], np.int64)
    if len(ended):
        file.write(
            memoryview(ended.buffers()[2])[
                offsets[ended.offset] : offsets[ended.offset + len(ended)]
            ]
        )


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
