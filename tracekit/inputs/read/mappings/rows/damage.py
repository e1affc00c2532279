"""Finds damaged lines. A draft's patterns are loose, and would read nonsense from them."""

from __future__ import annotations

import re

import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool
from tracekit.inputs.open.encodings import GARBAGE
from tracekit.inputs.read.accounts.rejects import DAMAGED, Rejects
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.mappings.rows.table import keep_rows
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.columns import numbers_of

_UP_TO_TIME = re.compile(r".{0,40}?\d\d:\d\d:\d\d")


def are_damaged(lines: pa.Array) -> Bool:
    """Returns which lines have binary garbage, or run into another line.

    That other line must start like the one in the middle of the log.
    """
    expression = GARBAGE
    if len(lines) and (start := _UP_TO_TIME.match(lines[len(lines) // 2].as_py())):
        shape = re.sub(r"\d", r"\\d", re.escape(start[0]))
        expression += rf"|\d:\d\d:\d\d.*[a-zA-SU-Z\d)\]}}]{shape}"
    return numbers_of(pc.match_substring_regex(lines, expression))


def without_damaged(table: LogTable, rejects: Rejects, scope: ChunkScope) -> LogTable:
    """Skips the rows whose lines are damaged."""
    if not table.has_lines:
        return table
    damaged = are_damaged(table.texts)
    is_usual = 2 * scope.tally("damaged", table.lines[damaged]) > scope.tally("rows", table.lines)
    if not damaged.any() or is_usual:  # then it is how the log is written
        return table
    return keep_rows(table, ~damaged, rejects, DAMAGED)
