"""Orders the rows of a table's parts, and doubts the order where nothing proves it.

If a replica applies `index` 3 before 2, sorting by that column erases the bug. So a counter decides
only if it has no other role, and otherwise a time interleaves the parts without reordering them.
"""

import re
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, combine_codes, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.spelling import letters_of
from tracekit.base.statements import Assumed
from tracekit.inputs.open.memory_files import Origin
from tracekit.inputs.parse.times.columns import rank_times
from tracekit.inputs.read.language.line import REFERENCE
from tracekit.inputs.read.records.finding import read_arrow_records
from tracekit.inputs.read.records.roles import find_process, list_times
from tracekit.inputs.read.tables.records import RecordTable
from tracekit.inputs.recognize.choice import Choice
from tracekit.inputs.recognize.choose_reader import mapping_for
from tracekit.order.precedence.reordering import BY_TIMES, in_no_order, rearrange, with_statement
from tracekit.trace.join import without_line_order
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess, in_every_reading
from tracekit.trace.schema import FIELD, REQUIRED
from tracekit.trace.trace import ROW_NUMBER, Trace, rests_on_row_order

COUNTERS = (ROW_NUMBER, "index", "seq", "sequence", "seq_no")
NOT_A_MOMENT = re.compile(r"(?i)lamport|logical|vector|hlc|^date$")
RANDOM_ID = re.compile(r"[\da-f]{8}(?:-?[\da-f]{4}){3}-?[\da-f]{12}")
SHUFFLED = re.compile(r".+/data_\d+\.parquet")
"""Matches the parts of DuckDB's PARTITION_BY, which may shuffle even a few dozen rows."""
ADVICE = "add a `seq` column that numbers each process's rows"


@immutable
class RewrittenOrigin(Origin):
    """The origin of rows of which some were copied to other parts, in any order.

    rewritten: the numbers of those parts.
    """

    rewritten: Sequence[int] = ()


def order_rows(
    table: pa.Table, origin: Origin, roles: dict[str, str], rewritten: Collection[str] = ()
) -> tuple[pa.Table, Origin]:
    """Returns the concatenated parts in their best order, with the origin of each row.

    rewritten: the names of the parts whose own order proves nothing.
    """
    if rewritten:
        numbers = [number for number, name in enumerate(origin.names) if name in rewritten]
        origin = RewrittenOrigin(**vars(origin), rewritten=numbers)
    records = read_arrow_records(table, (), origin.title)
    process = next((name for name in roles if roles[name] == "process"), find_process(records))
    processes = records.cells(process or "").codes
    streams = combine_codes(origin.files, processes)

    times = [name for name in roles if roles[name].startswith(("time", "start"))]
    times += [name for name in list_times(records) if name not in roles]
    column = next((name for name in times if not NOT_A_MOMENT.search(name)), "")
    ranks = _rank(records, column)
    can_sort = bool(column) and not _falls(ranks, streams)

    is_own = not roles and all(map(records.has, REQUIRED))
    taken = {letters_of(name) for name in roles if roles[name] != "seq"}
    for name in (name for name in COUNTERS if letters_of(name) not in taken and records.has(name)):
        counts = _rank(records, name)
        is_counter = len(unique(combine_codes(processes, counts))) == len(counts)
        # If the parts and their times agree against it, it counts something other than rows.
        is_counter &= not (can_sort and _falls(counts, streams))
        if counts.min() >= 0 and (is_counter or (is_own and name in FIELD)):
            column, ranks, can_sort = name, counts, True
            break

    can_sort |= bool(column and (rewritten or SHUFFLED.match(origin.names[0])))
    needs_sorting = can_sort and _falls(ranks, processes)
    if not needs_sorting and not rewritten and not _number_writes(origin.names).any():
        return table, origin
    order = order_by(ranks) if can_sort else np.arange(len(table))
    note = f"the rows of all parts are ordered by `{column}`" if can_sort else ""
    origin = replace(origin, files=origin.files[order], lines=origin.lines[order])
    return table.take(order), replace(origin, note=note, ranks=ranks[order])


def find_roles(path: Path, choices: Sequence[Choice]) -> dict[str, str]:
    """Returns the field that each column fills, by the user's description or by the draft."""
    roles: dict[str, str] = {}
    for mapping in filter(None, (mapping_for(path, choice) for choice in choices)):
        for source in mapping.sources:
            names = [*source.columns, *REFERENCE.findall(" ".join(source.columns))]
            roles |= dict.fromkeys(names, "seq" if source.target == "index" else source.target)
        for clause in (clause for line in mapping.lines for clause in line.clauses):
            for field, written in clause.settings.items():
                roles |= dict.fromkeys(REFERENCE.findall(written), field)
    return roles


def _rank(records: RecordTable, name: str) -> Int64:
    """Ranks the times or numbers in a column. An empty cell gets -1."""
    values = records.table.column(name)  # Unlike strings, these keep all digits of a large integer.
    is_typed = isinstance(values.distinct, pa.Array) and values.present.any()
    ranks = rank_times(values if is_typed else records.cells(name))
    return np.where(ranks.filled, ranks.array, -1) if ranks else np.full(len(records), -1)


def _falls(ranks: Int64, groups: np.ndarray) -> bool:
    return bool((np.diff(combine_codes(groups, ranks)[order_by(groups)]) < 0).any())


def _number_writes(names: Sequence[str]) -> Int64:
    """Gives one number to parts that their names order: those with one folder and random id."""
    writes = [f"{name.rpartition('/')[0]} {RANDOM_ID.findall(name)}" for name in names]
    return np.asarray(pa.array(writes).dictionary_encode().indices, np.int64)


def without_false_order(trace: Trace, origin: Origin, ranks: Int64) -> Trace:
    """Takes back what a reader concluded from an order of rows that only the parts have made."""
    line = trace.get("line")
    rows = np.arange(len(trace)) if trace.kept is None else trace.kept
    rows = line.array - 1 if line is not None and trace.accounts[-1].reader != "parquet" else rows
    writes = _number_writes(origin.names)  # A single write is merged only if its names mislead.
    sources = writes[origin.files] if writes.any() else origin.files
    may_be_shuffled = ranks.max() < 0 or _falls(origin.lines, origin.files)
    if may_be_shuffled and SHUFFLED.match(origin.names[0]):
        sources = np.arange(len(ranks))
    if isinstance(origin, RewrittenOrigin):  # Each of those rows is like a part of its own.
        is_copy = np.isin(origin.files, origin.rewritten)
        sources = np.where(is_copy, len(origin.names) + np.arange(len(ranks)), sources)

    trace = in_every_reading(without_line_order, trace)
    if rests_on_row_order(trace) and (np.diff(ranks) <= 0).any():
        trace = in_every_reading(partial(in_no_order, why="they are in several parts"), trace)
    others = [] if trace.numbered else _offer_orders(trace, ranks[rows], sources[rows])
    streams = combine_codes(writes[origin.files[rows]], trace.process)
    was_written_otherwise = _falls(combine_codes(origin.files, origin.lines)[rows], streams)
    if was_written_otherwise and not trace.numbered:
        as_written = partial(rearrange, trace, order_by(origin.files[rows], origin.lines[rows]))
        reading = "they are in the order of the parts"
        others.append(
            Alternative(
                reading, "a clock may be set back", ADVICE, as_written, reverses=(VIOLATION,)
            )
        )
    guess = Guess(Assumed.READER, "each process's rows are in order", "assumed", ADVICE, others)
    return with_statement(trace, guess) if others else trace


def _offer_orders(trace: Trace, ranks: Int64, sources: Int64) -> list[Alternative]:
    """Returns the other orders that the events of a process may have."""
    rows = order_by(trace.process, trace.seq)
    is_seam = (np.diff(trace.process[rows]) == 0) & (np.diff(sources[rows]) != 0)
    ties = (is_seam & (np.diff(ranks[rows]) == 0)).sum()
    timed = rows[ranks[rows] >= 0]
    falls = _falls(ranks[timed], trace.process[timed])
    untried = Alternative("they are out of order", "no counter or time proves it", ADVICE)
    if is_seam.any() and (ties > 1 or falls or len(timed) < len(rows)):  # too many orders to try
        return [untried]
    tried = replace(untried, reread=partial(rearrange, trace, order_by(ranks, -sources)))
    if falls:  # A clock may be set back, but the rows may also have been shuffled.
        return [replace(tried, declare=BY_TIMES, reverses=(VIOLATION,))]
    return [tried] if ties else []
