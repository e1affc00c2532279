"""Counts the entries of one log by shape, in one pass and in bounded memory.

Finding shapes is the only work that is done for every line. A *group* keeps its count and its first
and last line, and only those lines are searched for levels, times and words of failure.
"""

from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.summary.panics import MAX_DUMP
from tracekit.analysis.summary.tally import Tally
from tracekit.base.arrays import Int64, combine_codes, concat, factorize, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.threads import parallel_stream
from tracekit.english import trouble
from tracekit.english.trouble import Gravity
from tracekit.inputs.lines.gravity import rate_lines
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.lines.texts import Text
from tracekit.inputs.parse.runners.headers import FAILS
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import matching, numbers_of

MAX_GROUPS = 5000
"""Of each gravity, only the latest groups are kept. A shape that comes back is counted anew."""
MAX_BYTES = 16 << 20
"""The same goes for this many bytes of their lines."""
ENDING = 500


@immutable
class Digest:
    """What is kept of a log.

    Attributes
    ----------
    groups: for each shape of entries, its `shape`, `count` and `gravity`; the `level`, `number`
        and `text` of its last head; and the latter two of its first head (`first_...`) and of its
        last root cause (`cause_...`). They are sorted by `number`.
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


def count_entries(text: Text, harmless: Int64) -> Digest | None:
    """Reads a log. Returns None if it has no lines.

    harmless: the numbers of lines that are `ROUTINE`, however they sound.
    """
    total = None
    for digest in parallel_stream(partial(_count_piece, harmless=harmless), text.tables()):
        total = _add(total, digest) if total else digest
    return total


def column(groups: pa.Table, name: str) -> Int64:
    """Returns a column of numbers."""
    return numbers_of(groups[name].combine_chunks())


def _count_piece(table: LineTable, harmless: Int64) -> Digest:
    heads = np.flatnonzero(table.is_head)
    causes = table.causes[heads]
    codes = table.shapes.codes
    _, group_of = factorize(combine_codes(codes[heads], np.where(causes >= 0, codes[causes], -1)))
    tally = Tally(group_of)
    first = tally.first
    last = tally.last

    examples = table.take(heads[last]).reuse(shapes=table.shapes.take(heads[last]))
    has_cause = causes[last] >= 0
    cause = pa.array(causes[last], mask=~has_cause)
    cause_shapes = table.shapes.distinct.take(pa.array(codes).take(cause))
    head_shapes = table.shapes.distinct.take(codes[heads[last]])
    shapes = pc.binary_join_element_wise(head_shapes, cause_shapes.fill_null(""), "\n")
    gravity = rate_lines(examples, has_cause)
    gravity[matching(cause_shapes.fill_null(""), trouble.STOPPED_BY_USER)] = Gravity.ROUTINE
    gravity[isin(examples.numbers, harmless) & (gravity < Gravity.FATAL)] = Gravity.ROUTINE
    groups = pa.table(
        {
            "shape": shapes,
            "count": tally.after,
            "gravity": gravity,
            "level": examples.levels,
            "number": examples.numbers,
            "text": examples.texts,
            "first_number": table.numbers[heads[first]],
            "first_text": table.texts.take(heads[first]),
            "cause_number": table.numbers[causes[last]],
            "cause_text": table.texts.take(cause),
        }
    )
    testers = table.take(heads[gravity[group_of] == Gravity.TESTER])
    return Digest(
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


def _add(earlier: Digest, later: Digest) -> Digest:
    both = pa.concat_tables([earlier.groups, later.groups])
    codes = Values.of_texts(both["shape"]).codes.astype(np.int64)
    tally = Tally(codes)
    columns = {
        name: both[name].take(tally.first if name.startswith("first_") else tally.last)
        for name in both.column_names
    }
    columns["count"] = np.bincount(codes, column(both, "count")).astype(np.int64)
    return Digest(
        last_line=max(earlier.last_line, later.last_line),
        groups=_keep_latest(pa.table(columns).take(order_by(tally.last))),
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
