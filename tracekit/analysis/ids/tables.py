"""Prepares a log that is a table: finds its records, and the column that says when each happened.

    order_id  created_at  event     ts
    7         09:00:00    accepted  09:00:00
    7         09:00:00    shipped   09:04:10

Both columns are times. But `created_at` is the order's, and by it every step would be on time. So
a column that varies within an id goes first.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.ids.journal import LogCells
from tracekit.analysis.ids.per import Per, append_pairs, spell_key
from tracekit.analysis.ids.wide_rows import recover_ids
from tracekit.base.arrays import Int64, combine_codes, concat, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import worded
from tracekit.errors import TracekitError
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.lines.texts import Text
from tracekit.inputs.lines.times import NO_DATE
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.text import head_of
from tracekit.inputs.parse.times.columns import parse_times, rank_times
from tracekit.inputs.parse.times.looks import CLOCK, COLUMNS
from tracekit.inputs.parse.values import Codes, Values, spell_instants
from tracekit.inputs.read.records import finding
from tracekit.inputs.read.records.roles import list_times, names_own_time, unit_of
from tracekit.inputs.read.tables.as_text import as_json_lines
from tracekit.inputs.read.tables.dialect import EMPTY_ROW
from tracekit.inputs.read.tables.header import Header
from tracekit.inputs.read.tables.records import SAMPLE, RecordTable, as_ids
from tracekit.inputs.recognize.detection import is_declared, own_reader
from tracekit.order.precedence.real_time import Direction, direction_of_steps
from tracekit.trace.columns import matching
from tracekit.trace.parquet import MAGIC, open_parquet, read_encoded_table

TEXT = pa.large_string()
TAG_KEYS = ("pid", "process", "thread", "logger")
"""The columns in which `labels.find_tags` can tell the processes of one writer apart."""


@immutable
class OpenLog:
    """A whole log, oldest first, with a line for each record. See `ServiceLog` for `texts`."""

    lines: LineTable
    texts: pa.Array
    cells: LogCells | None = None

    def take(self, positions: Int64) -> OpenLog:
        """Returns some of the lines."""
        lines = self.lines.take(positions)
        texts = lines.texts if self.texts is self.lines.texts else self.texts.take(positions)
        cells = self.cells and replace(self.cells, rows=self.cells.rows[positions])
        return OpenLog(lines, texts, cells)

    def turn_around(self) -> OpenLog:
        """Returns the lines in the opposite order, as `Text.oldest_first` does."""
        turned = self.take(np.arange(len(self.lines))[::-1])
        return replace(turned, lines=replace(turned.lines, numbers=-turned.lines.numbers))

    def from_top(self) -> OpenLog:
        """Undoes `turn_around`, if it was done."""
        return self.turn_around() if self.lines.numbers[0] < 0 else self


def is_plain_parquet(path: Path) -> bool:
    """Whether a file is Parquet with the user's own columns, and not a known kind of recording."""
    if not path.is_file() or not head_of(path).startswith(MAGIC) or is_declared(path):
        return False
    with open_parquet(path) as file:
        start = pa.Table.from_batches(islice(file.iter_batches(SAMPLE), 1), file.schema_arrow)
    sample = as_json_lines(path, start)
    return own_reader(sample, head_of(sample)) is None


def open_parquet_log(path: Path, name: str, pers: Sequence[Per]) -> OpenLog:
    """Reads a Parquet file."""
    records = finding.read_arrow_records(read_encoded_table(path), (), str(path))
    lines = LineTable(name, records.table.lines, records.table.texts)
    has_parts = isinstance(path, MemoryPath) and path.origin is not None
    cells = LogCells(records, np.arange(len(lines)), "row", is_rearranged=has_parts)
    return _prepare(lines, cells, pers)


def open_text_log(text: Text, pers: Sequence[Per]) -> OpenLog:
    """Reads any text. Raises TracekitError TK201 if its records cannot be found."""
    lines = text.whole()
    log = _find_table(lines, pers) or OpenLog(lines, lines.texts)
    is_settled = log.cells and (log.cells.time_note or log.cells.is_rearranged)
    return log.turn_around() if not is_settled and text.is_newest_first() else log


def _find_table(lines: LineTable, pers: Sequence[Per]) -> OpenLog | None:
    """Returns None unless some lines are CSV or JSON."""
    names = [per.text for per in pers if per.is_key]
    rows = finding.Rows(lines.numbers, lines.texts)
    header = finding.find_header_in(lines.texts, names)
    if header and (header.has_any(names) or _is_header_of_csv(header, lines.file)):
        records = _read_csv(rows, header, lines.file)
        lines, kept = _join_long_cells(lines, records, header.row)
        return _prepare(lines, LogCells(records, kept, "line"), pers)

    if not lines.wrapper_times:
        rows = finding.split_records(rows, _spell_as_keys(lines, pers), lines.file)
    is_document = rows.texts is not lines.texts
    if not is_document and not matching(rows.texts, finding.STARTS_OBJECT).any():
        return None
    records = finding.read_json_records(rows.texts, COLUMNS)
    lines = replace(lines, numbers=rows.numbers, texts=rows.texts)
    if is_document and records.is_damaged.any():
        place = lines.place(int(records.is_damaged.argmax()))
        raise _refuse("a JSON record is cut off or damaged", place)
    if len(lines) == 1 and lines.search(r'\}, *\{ *"').any():
        raise _refuse("the records are inside another JSON object", lines.file)
    return _prepare(lines, LogCells(records, np.arange(len(lines)), rows.unit), pers)


def _is_header_of_csv(header: Header, file: str) -> bool:
    """A first row with a digit may well be a step of some id."""
    return file.lower().endswith((".csv", ".tsv")) and not re.search(r"\d", "".join(header.names))


def _read_csv(rows: finding.Rows, header: Header, at: str) -> RecordTable:
    """Reads a table. A join may have repeated a name, which gets a number as it does in pandas."""
    repeats = [header.names[:place].count(name) for place, name in enumerate(header.names)]
    if any(repeats):
        names = [
            f"{name}.{n}" if n else name for name, n in zip(header.names, repeats, strict=True)
        ]
        written = rows.texts[header.row].as_py()
        renamed = header.delimiter.join(f'"{name}"' for name in names)
        rows = rows._replace(texts=pc.if_else(pc.equal(rows.texts, written), renamed, rows.texts))
        header = header._replace(names=names)
    return finding.read_csv_records(rows, header, (), at)


def _refuse(summary: str, at: str) -> TracekitError:
    advice = "write one record per line, as jq -c '.events[]' does"
    return TracekitError("TK201", summary, at=at, help=advice)


def _spell_as_keys(lines: LineTable, pers: Sequence[Per]) -> list[str]:
    """Returns the keys of ``--per`` as the first lines spell them."""
    start = " ".join(pc.utf8_slice_codeunits(lines.texts[:100], 0, 10_000).to_pylist())
    outer = (per.text.partition(".")[0] for per in pers if per.is_key)
    return [key for name in outer for key in re.findall(rf'"({spell_key(name)})"\s*:', start)[:1]]


def _join_long_cells(
    lines: LineTable, records: RecordTable, header: int
) -> tuple[LineTable, Int64]:
    """Puts a row whose cells have line breaks on one line. Also returns the lines that are left."""
    kept = np.flatnonzero(~records.is_layout)
    if len(kept) == len(lines) - 1:
        return lines.take(kept), kept
    is_header = pc.equal(lines.texts, lines.texts[header])
    is_empty = records.is_layout & matching(lines.texts, EMPTY_ROW)
    texts = pc.if_else(pc.or_(is_header, is_empty), "", lines.texts)
    parts = pa.LargeListArray.from_arrays(concat(kept, len(lines)), texts)
    joined = pc.ascii_rtrim_whitespace(pc.binary_join(parts, pa.scalar(" ", TEXT)))
    return replace(lines, numbers=lines.numbers[kept], texts=joined), kept


def _prepare(lines: LineTable, cells: LogCells, pers: Sequence[Per]) -> OpenLog:
    texts = _name_cells(lines.texts, cells, [*(per.text for per in pers if per.is_key), *TAG_KEYS])
    is_mostly_prose = cells.records.is_json and not finding.are_objects(lines.texts)
    if lines.wrapper_times or is_mostly_prose:
        return OpenLog(lines, texts, cells)
    stamps = {name: _spell_times(cells, name) for name in list_times(cells.records)}
    usual = {name: own for name, own in stamps.items() if 2 * own.null_count < len(own)}
    name = None
    if usual:
        name, note = _choose_time(usual, partial(pers[0].read, texts))
        cells = replace(cells, time_note=note)
        times = _complete_times(stamps, name, lines.texts)
        lines = replace(lines, wrapper_times=partial(_look_up, lines.numbers, times))

    if name:
        readings = lines.times.comparable[lines.times.utc != 0]
    else:  # A column that cannot time the steps may still show how the rows are sorted.
        sorting = next(iter(usual or filter(names_own_time, stamps)), None)
        ranks = rank_times(cells.column(sorting)) if sorting else None
        readings = ranks.array[ranks.filled] if ranks else lines.numbers
    if direction_of_steps(np.diff(readings)) is not Direction.BACKWARD:
        return OpenLog(lines, texts, cells)
    return OpenLog(lines, texts, replace(cells, is_rearranged=True)).turn_around()


def _name_cells(texts: pa.Array, cells: LogCells, keys: Sequence[str]) -> pa.Array:
    """Appends ``key="cell"`` for each key that the text of the records does not spell out."""
    records = cells.records
    pairs = []
    for key in dict.fromkeys(keys):
        spelling = re.compile(rf"(?:.*\.)?{spell_key(key)}")
        for name in dict.fromkeys([*records.names, *records.examples]):
            is_spelled_out = records.is_json and name not in records.names
            is_spelled_out |= not records.is_csv and name.isidentifier()
            if not is_spelled_out and spelling.fullmatch(name.replace(" ", "_")):
                pairs.append((key, _read_ids(texts, cells, name)))
    return append_pairs(texts, pairs)


def _read_ids(texts: pa.Array, cells: LogCells, column: str) -> pa.Array:
    ids = as_ids(cells.column(column)).texts().cast(TEXT)
    is_damaged = cells.records.is_damaged[cells.rows]
    if column not in cells.records.header or not is_damaged.any():
        return ids
    recovered = recover_ids(cells.records, column, texts.filter(is_damaged))
    return pc.replace_with_mask(ids, is_damaged, recovered.texts().cast(TEXT))


def _spell_times(cells: LogCells, name: str) -> pa.Array:
    """Returns a column of times as a logger would write them. Numbers without a unit are null."""
    written = cells.column(name)
    sample = written.distinct[:10]
    if matching(sample, f"^{CLOCK}").all() and cells.records.has("date"):
        days = pc.replace_substring_regex(cells.column("date").texts(), r"[T ]\d\d:.*", "")
        return pc.binary_join_element_wise(days, written.texts(), " ")
    if matching(sample, r"[^\d.eE+-]").any():
        return written.texts()
    times = parse_times(written, unit_of(name) if names_own_time(name) else None)
    if times is None:
        return pa.nulls(len(written), pa.string())
    ns = times.ns.integers()
    ns = np.where(ns < NO_DATE, ns + NO_DATE, ns)
    return spell_instants(pa.array(ns, pa.timestamp("ns"), mask=~times.ns.present))


def _choose_time(
    stamps: dict[str, pa.Array], read_ids: Callable[[], tuple[Int64, pa.Array]]
) -> tuple[str | None, str]:
    """Returns the column with the time of each step, if there is one, and a clause that says so."""
    names = list(stamps)
    if len(names) > 1 or not names_own_time(names[0]):
        rows, written = read_ids()
        ids = Values.of_texts(written).codes
        varying = [name for name in names if _varies(stamps[name].take(rows), ids)]
        have_several_steps = _varies(pa.array(rows).cast(pa.string()), ids)
        if not varying and have_several_steps and not names_own_time(names[0]):
            return None, f"`{names[0]}` is not a step's time, since it never varies within an id"
        names = varying or names
    return names[0], worded(f"a step's time is `{names[0]}`", f"times come from `{names[0]}`")


def _varies(cells: pa.Array, ids: Codes) -> bool:
    values = Values.of_texts(cells)
    own = ids[values.present]
    return len(unique(combine_codes(own, values.codes[values.present]))) > len(unique(own))


def _complete_times(stamps: dict[str, pa.Array], name: str | None, lines: pa.Array) -> pa.Array:
    """Returns the text with each line's time. Another logger's lines have theirs somewhere else."""
    if name is None:
        return pa.nulls(len(lines), TEXT)
    for other in stamps.values():
        is_rival = pc.and_(other.is_valid(), stamps[name].is_valid()).true_count
        if is_rival:
            lines = pc.if_else(other.is_valid(), None, lines)
    return pc.coalesce(stamps[name].cast(TEXT), lines)


def _look_up(all_numbers: Int64, times: pa.Array, numbers: Int64) -> pa.Array:
    return times.take(np.searchsorted(all_numbers, np.abs(numbers)))
