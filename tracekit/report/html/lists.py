"""Writes the lists of a column as JSON for the page.

A long list is cut short, and says how many entries it has.
"""

from __future__ import annotations

import json
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Rows
from tracekit.kernels.engine import kernels
from tracekit.report.html.packing import MAX_LIST_LENGTH, SAFE_INTEGER, plain
from tracekit.trace.columns import Column, ListColumn


def lists_as_json(column: ListColumn, rows: Rows) -> list[str]:
    """The JSON of the lists in some rows, as `plain` bounds them.

    Vector clocks and their like are written in bulk.
    """
    items = column.items
    if not isinstance(items, Column) or not _are_counts(items):
        return [
            json.dumps(plain(column.at(row)), ensure_ascii=False, separators=(",", ":"))
            for row in rows.tolist()
        ]

    begins = column.bounds[rows]
    lengths = column.bounds[rows + 1] - begins
    shown = np.minimum(lengths, MAX_LIST_LENGTH)
    members = int(shown.sum())
    widest = len(str(items.array.max(initial=0)))
    buffer = np.empty(members * (widest + 1), np.uint8)
    ends = np.zeros(len(rows) + 1, np.int64)
    kernels("number_lists", members).write_lists(items.array, begins, shown, buffer, ends[1:])
    text = str(buffer[: ends[-1]].data, "ascii")
    return [
        f'[{text[begin:end]},"… ({length:,} entries)"]'
        if length > MAX_LIST_LENGTH
        else f"[{text[begin:end]}]"
        for (begin, end), length in zip(pairwise(ends.tolist()), lengths.tolist(), strict=True)
    ]


def _are_counts(items: Column) -> bool:
    """Whether all members are integers that are not negative, and that JavaScript reads exactly."""
    if items.texts is not None or items.dtype.kind != "i" or not items.filled.all():
        return False
    return int(items.array.min(initial=0)) >= 0 and int(items.array.max(initial=0)) <= SAFE_INTEGER
