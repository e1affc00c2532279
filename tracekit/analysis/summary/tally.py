"""Counts the entries of one log by shape, in one pass and in bounded memory.

Finding shapes is the only work that is done for every line. A *group* keeps its count and its first
and last line, and only those lines are searched for levels, times and words of failure.
"""

from __future__ import annotations

from enum import IntEnum
from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.summary.complaints import find_complaints
from tracekit.analysis.summary.panics import MAX_DUMP
from tracekit.base.arrays import Bool, Int64, combine_codes, concat, factorize, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.threads import parallel_stream
from tracekit.english import trouble
from tracekit.inputs.lines.levels import Level
from tracekit.inputs.lines.stacks import find_causes
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.lines.texts import Text
from tracekit.inputs.parse.runners.headers import FAILS, OF_TESTER
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import matching, numbers_of

MAX_GROUPS = 5000
"""Of each gravity, only the latest groups are kept. A shape that comes back is counted anew."""
MAX_BYTES = 16 << 20
"""The same goes for this many bytes of their lines."""
ENDING = 500


class Gravity(IntEnum):
    """How bad a line sounds."""

    ROUTINE = 0
    COMPLAINT = 1
    """It has words of failure, but its level is INFO."""
    WARNING = 2
    FAILURE = 3
    """It has words of failure, and no level."""
    ERROR = 4
    FATAL = 5
    PANIC = 6
    TESTER = 7


@immutable
class Tally:
    """What is kept of a log.

    Attributes
    ----------
    groups: for each shape of entries, its `shape`, `count` and `gravity`, and whether it
        `complains` in words; the `number` and `text` of its last head; those of its first head
        (`first_...`) and of its last root cause (`cause_...`). They are sorted by `number`.
    ending: the last heads, each with the `ending_shapes` of its entry.
    failed_tests: the line numbers of a tester's FAIL lines.
    goroutines: those of the lines that begin a goroutine's stack.
    """

    last_line: int
    groups: pa.Table
    ending: LineTable
    ending_shapes: pa.Array
    failed_tests: Int64
    goroutines: Int64


def count_entries(text: Text, harmless: Int64) -> Tally | None:
    """Reads a log. Returns None if it has no lines.

    harmless: the numbers of lines that are `ROUTINE`, however they sound.
    """
    total = None
    for tally in parallel_stream(partial(_count_piece, harmless=harmless), text.tables()):
        total = _add(total, tally) if total else tally
    return total


def column(groups: pa.Table, name: str) -> Int64:
    """Returns a column of numbers."""
    return numbers_of(groups[name].combine_chunks())


def _count_piece(table: LineTable, harmless: Int64) -> Tally:
    heads = np.flatnonzero(table.is_head)
    causes = find_causes(table.texts, table.heads)[heads]
    codes = table.shapes.codes
    _, group_of = factorize(combine_codes(codes[heads], np.where(causes >= 0, codes[causes], -1)))
    first, last = find_ends(group_of)

    examples = table.take(heads[last])
    has_cause = causes[last] >= 0
    cause = pa.array(causes[last], mask=~has_cause)
    cause_shapes = table.shapes.distinct.take(pa.array(codes).take(cause))
    head_shapes = table.shapes.distinct.take(codes[heads[last]])
    shapes = pc.binary_join_element_wise(head_shapes, cause_shapes.fill_null(""), "\n")
    complains = find_complaints(_without_levels(examples))
    gravity = _rate(examples, complains, has_cause)
    gravity[matching(cause_shapes.fill_null(""), trouble.STOPPED_BY_USER)] = Gravity.ROUTINE
    gravity[isin(examples.numbers, harmless) & (gravity < Gravity.FATAL)] = Gravity.ROUTINE
    groups = pa.table(
        {
            "shape": shapes,
            "count": np.bincount(group_of),
            "gravity": gravity,
            "complains": complains,
            "number": examples.numbers,
            "text": examples.texts,
            "first_number": table.numbers[heads[first]],
            "first_text": table.texts.take(heads[first]),
            "cause_number": table.numbers[causes[last]],
            "cause_text": table.texts.take(cause),
        }
    )
    testers = table.take(heads[gravity[group_of] == Gravity.TESTER])
    return Tally(
        last_line=int(np.abs(table.numbers).max()),
        groups=groups.take(order_by(last)),
        ending=table.take(heads[-ENDING:]),
        ending_shapes=shapes.take(group_of[-ENDING:]),
        failed_tests=testers.numbers[testers.search(FAILS)],
        goroutines=_find_goroutines(table),
    )


def _find_goroutines(table: LineTable) -> Int64:
    shapes = table.shapes
    lines = table.take(np.flatnonzero(matching(shapes.distinct, "goroutine")[shapes.codes]))
    return lines.numbers[lines.search(trouble.GOROUTINE)]


def find_ends(codes: Int64) -> tuple[Int64, Int64]:
    """Returns the first and the last position of each code from 0 up. All must occur."""
    positions = np.arange(len(codes))
    first, last = np.zeros((2, int(codes.max(initial=-1)) + 1), np.int64)
    first[codes[::-1]] = positions[::-1]  # The last assignment wins.
    last[codes] = positions
    return first, last


def _without_levels(heads: LineTable) -> pa.Array:
    """The level ERROR is no word of the message."""
    messages = pc.replace_substring_regex(
        heads.texts, r"(?i)\berr(?:or)?\b", "", max_replacements=1
    )
    return pc.if_else(heads.levels == Level.ERROR, messages, heads.texts)


def _rate(heads: LineTable, complains: Bool, has_cause: Bool) -> Int64:
    levels = heads.levels
    conditions = {  # The first one that holds counts.
        Gravity.TESTER: heads.search(OF_TESTER),
        Gravity.PANIC: heads.search(trouble.CRASH),
        Gravity.FATAL: levels == Level.FATAL,
        Gravity.WARNING: levels == Level.WARN,
        Gravity.ERROR: (levels == Level.ERROR) | has_cause,
        Gravity.FAILURE: complains & (levels == Level.NONE),
        Gravity.COMPLAINT: complains & (levels == Level.INFO),
    }
    return np.select(list(conditions.values()), list(conditions), Gravity.ROUTINE)


def _add(earlier: Tally, later: Tally) -> Tally:
    both = pa.concat_tables([earlier.groups, later.groups])
    codes = Values.of_texts(both["shape"]).codes.astype(np.int64)
    first, last = find_ends(codes)
    columns = {
        name: both[name].take(first if name.startswith("first_") else last)
        for name in both.column_names
    }
    columns["count"] = np.bincount(codes, column(both, "count")).astype(np.int64)
    return Tally(
        last_line=max(earlier.last_line, later.last_line),
        groups=_keep_latest(pa.table(columns).take(order_by(last))),
        ending=earlier.ending.followed_by(later.ending).take(slice(-ENDING, None)),
        ending_shapes=pa.concat_arrays([earlier.ending_shapes, later.ending_shapes])[-ENDING:],
        failed_tests=concat(earlier.failed_tests, later.failed_tests)[-ENDING:],
        goroutines=concat(earlier.goroutines, later.goroutines)[-MAX_DUMP:],
    )


def _keep_latest(groups: pa.Table) -> pa.Table:
    gravity = column(groups, "gravity")
    sizes = numbers_of(pc.binary_length(groups["text"]).combine_chunks())
    is_kept = np.zeros(len(groups), np.bool_)
    is_kept[-ENDING:] = True
    for value in Gravity:
        latest = np.flatnonzero(gravity == value)[::-1][:MAX_GROUPS]
        is_kept[latest[np.cumsum(sizes[latest]) <= MAX_BYTES]] = True
    return groups.filter(is_kept)
