"""Writes the lists of a column as JSON for the page.

A long list is cut short, and says how many entries it has.
"""

import json
from collections.abc import Mapping
from itertools import islice, pairwise

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, Rows, concat, factorize
from tracekit.base.arrow_functions import call_function, cast, from_integers, from_strings
from tracekit.checks.rules.facts import expand_ranges
from tracekit.report.html.packing import MAX_LIST_LENGTH, SAFE_INTEGER, plain
from tracekit.trace.columns import Column, ListColumn

_ENCODER = json.JSONEncoder(ensure_ascii=False)


def lists_as_json(column: ListColumn, rows: Rows) -> list[str]:
    """The JSON of the lists in some rows, as `plain` bounds them."""
    items = column.items
    begins = column.bounds[rows]
    lengths = column.bounds[rows + 1] - begins
    shown = np.minimum(lengths, MAX_LIST_LENGTH)
    _, chosen = expand_ranges(begins, begins + shown)
    if isinstance(items, Column) and _are_counts(items):
        contents = _write_counts(items.array[chosen], shown)
    else:
        members = _write_members(items, chosen)
        ends = np.cumsum(shown).tolist()
        contents = [",".join(members[begin:end]) for begin, end in pairwise([0, *ends])]
    return [
        f'[{content},"… ({length:,} entries)"]' if length > MAX_LIST_LENGTH else f"[{content}]"
        for content, length in zip(contents, lengths.tolist(), strict=True)
    ]


def _write_members(items: Column | Mapping[str, Column], chosen: Rows) -> list[str]:
    """The JSON of some members, which are scalars or objects."""
    if isinstance(items, Column):
        return _write_scalars(items, chosen)
    fields = [
        _write_scalars(column, chosen, prefix=f"{_to_json(name)}:")
        for name, column in islice(items.items(), MAX_LIST_LENGTH)
    ]
    if not fields:
        return ["{}"] * len(chosen)
    return [f"{{{','.join(member)}}}" for member in zip(*fields, strict=True)]


def _write_scalars(column: Column, chosen: Rows, prefix: str = "") -> list[str]:
    """Each distinct value is written once."""
    is_filled = column.filled[chosen]
    filled = chosen[is_filled]
    values = column.array[filled]
    # Floats are told apart by their bits, since 0.0 equals -0.0.
    distinct, codes = factorize(values.view(np.int64) if values.dtype == np.float64 else values)
    example = np.empty(len(distinct), np.int64)
    example[codes] = filled

    texts = [prefix + _to_json(column.at(row)) for row in example.tolist()]
    written = np.full(len(chosen), f"{prefix}null", object)
    written[is_filled] = np.array(texts, object)[codes]
    return list(written)


def _to_json(value: object) -> str:
    return _ENCODER.encode(plain(value))


def _write_counts(numbers: Int64, shown: Int64) -> list[str]:
    """The numbers of each list, separated by commas."""
    starts = from_integers(concat(0, np.cumsum(shown)))
    lists = pa.LargeListArray.from_arrays(starts, cast(from_integers(numbers), pa.string()))
    joined: list[str] = call_function("binary_join", [lists, from_strings([","])[0]]).to_pylist()
    return joined


def _are_counts(items: Column) -> bool:
    """Whether all members are integers that are not negative, and that JavaScript reads exactly."""
    if items.texts is not None or items.dtype.kind != "i" or not items.filled.all():
        return False
    return int(items.array.min(initial=0)) >= 0 and int(items.array.max(initial=0)) <= SAFE_INTEGER
