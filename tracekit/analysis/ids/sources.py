"""Fills a journal from a run's text logs and spans, or else from its events."""

import re
from collections import deque
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.ids.converted import describe_dropped
from tracekit.analysis.ids.journal import Journal, LogCells, ServiceLog, is_in_order
from tracekit.analysis.ids.per import Per, append_pairs, parse_per, spell_key
from tracekit.analysis.ids.tables import OpenLog, is_plain_parquet, open_parquet_log, open_text_log
from tracekit.base.arrays import Int64, combine_codes, order_by, split_by_label, unique
from tracekit.base.spelling import letters_of
from tracekit.checks.rules.fields import numbers_or
from tracekit.inputs.find.process_names import name_files
from tracekit.inputs.lines.files import LogFiles, is_text, name_apart
from tracekit.inputs.lines.stacks import find_frames
from tracekit.inputs.lines.table import LineTable, on_one_clock
from tracekit.inputs.lines.texts import open_texts
from tracekit.inputs.lines.times import NEVER
from tracekit.inputs.open.pieces import Text as TextFile
from tracekit.inputs.open.wrappers.lines import concatenate
from tracekit.inputs.open.wrappers.prefixes import has_log_records
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.formats.tracing.attributes import column_name
from tracekit.inputs.read.formats.tracing.sampling import stated_sampling
from tracekit.inputs.read.tables.records import RecordTable
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.columns import Column, matching, numbers_of
from tracekit.trace.schema import KINDS
from tracekit.trace.trace import MAY_BE_TORN, RECORD_KEY, Trace, is_converted
from tracekit.vocabulary import find_field

SAMPLE = 200
WRITER_KEYS = ("service.instance.id", "service.name", "service", "app", "hostname", "host")
"""A file that several services share names the writer of each line by one of these."""
TEXT = pa.large_string()


class _File(NamedTuple):
    name: str
    writer: str
    rows: OpenLog
    is_torn: bool
    losses: str


def read_journal(trace: Trace, pers: Sequence[Per], *, as_written: bool = False) -> Journal:
    """Returns all that a run has logged. Raises TracekitError if a file cannot be read whole.

    as_written: read each file from the top, even if its times fall.
    """
    paths = [path for path in trace.files if is_text(path) or is_plain_parquet(path)]
    logs: list[ServiceLog] = []
    has_spans = "span.name" in trace
    is_all_text = 0 < len(paths) == len(trace.files)
    has_lines = is_all_text or (bool(paths) and trace.run.is_described)
    if len(trace) and (has_spans or is_converted(trace) or not has_lines):
        logs += _read_events(trace, pers)
        with_events = {Path(one.source).name for one in trace.accounts if not one.is_converted}
        paths = [path for path in paths if path.name not in with_events or has_log_records(path)]

    files = list(_open_files(trace, paths, pers))
    if as_written:
        files = [file._replace(rows=file.rows.from_top()) for file in files]
    other_ends = [log.end_ns for log in logs if log.is_timed.all()]
    all_times = on_one_clock([file.rows.lines for file in files], other_ends) if files else []
    for file, times in zip(files, all_times, strict=True):
        logs += _split_by_writer(file, times)
    return Journal.merge(logs)


# Text logs and tables


def _open_files(trace: Trace, paths: Sequence[Path], pers: Sequence[Per]) -> Iterator[_File]:
    writers = name_files(paths, join=True)
    has_runs = any(account.run_bounds for account in trace.accounts)
    for path, name in name_apart(paths).items():
        if not is_text(path):
            rows = open_parquet_log(path, name, pers)
            rows = _of_own_run(rows, trace)
            yield _File(name, writers[str(path)], rows, is_torn=False, losses="")
            continue
        torn_line = _find_torn_line(path)
        if has_runs:
            texts = {name: LogFiles(trace).own_text(path)}
        else:
            texts = open_texts(path, name, is_whole=True)
        for log, text in texts.items():
            rows = open_text_log(text, pers)
            writer = writers[str(path)] if log == name else log.removesuffix(f" in {name}")
            if rows.lines:
                yield _File(name, writer, rows, rows.lines.numbers[-1] == torn_line, text.losses)


def _of_own_run(rows: OpenLog, trace: Trace) -> OpenLog:
    for account in trace.accounts:
        if account.run_bounds and account.source == rows.lines.file:
            numbers = np.abs(rows.lines.numbers)
            is_own = (account.run_bounds[0] <= numbers) & (numbers < account.run_bounds[-1])
            return rows.take(np.flatnonzero(is_own))
    return rows


def _find_torn_line(path: Path) -> int | None:
    """Returns the number of a last line without a line feed.

    Raises TracekitError for a damaged file. A summary makes do with its start, but a verdict cannot.
    """
    if has_log_records(path):
        return None
    text = TextFile(path)
    deque(text.pieces(), maxlen=0)
    return None if text.ends_with_feed else text.lines


def _split_by_writer(file: _File, times: Int64) -> Iterator[ServiceLog]:
    table = file.rows.lines
    is_kept = ~find_frames(table.texts, table.heads)
    is_kept[0] = True
    kept = np.flatnonzero(is_kept)
    names, writer = _find_writers(file.rows, file.writer)
    is_timed = table.times.utc[table.heads] != 0
    if file.rows.cells and not is_timed.any() and _has_one_order(file.rows.cells, writer):
        writer[:] = 0
    ends_together = is_in_order(times)

    for own in map(kept.take, split_by_label(writer[kept]).values()):
        rows = file.rows if len(own) == len(table) else file.rows.take(own)
        yield ServiceLog(
            writer=names[writer[own[0]]],
            table=rows.lines,
            texts=rows.texts,
            cells=rows.cells,
            times=times[own],
            is_timed=is_timed[own],
            parents=np.searchsorted(own, table.heads[own]),
            events=np.full(len(own), -1),
            end_ns=int(times.max() if ends_together else times[own].max()),
            losses=file.losses,
            is_torn=file.is_torn and own[-1] == len(table) - 1,
            file=file.name,
        )


def _find_writers(log: OpenLog, default: str) -> tuple[list[str], Int64]:
    """Returns the names of a file's writers, and that of each line as an index."""
    table = log.lines
    sampled = np.linspace(0, len(table) - 1, SAMPLE).astype(np.int64)
    sample = table.texts.take(sampled)
    columns = set(map(letters_of, log.cells.records.names)) if log.cells else set()
    writer = np.zeros(len(table), np.int64)
    for key in map(parse_per, WRITER_KEYS):
        if log.cells and letters_of(key.text) in columns:
            names = Values.of_texts(log.cells.column(key.text).texts())
            seen = names.take(sampled).without_unused()
            if seen.present.mean() > 0.9 and len(seen.distinct) > 1:
                return [default, *names.labels], names.codes[table.heads].astype(np.int64) + 1
        if matching(sample, key.hint).mean() > 0.9 and len(key.read(sample)[1].unique()) > 1:
            rows, values = key.read(table.texts)
            names = Values.of_texts(values)
            writer[rows[::-1]] = names.codes[::-1] + 1
            return [default, *names.labels], writer[table.heads]
    return [default], writer


def _has_one_order(cells: LogCells, writer: Int64) -> bool:
    """Whether a table without times is in order, as opposed to one JSON log after another."""
    take_turns = np.count_nonzero(np.diff(writer)) >= len(unique(writer))
    return bool(take_turns) or not cells.records.is_json


# Spans and other events


def _read_events(trace: Trace, pers: Sequence[Per]) -> Iterator[ServiceLog]:
    """Yields a log for each instance. Its lines are the spans' names, or those of the events."""
    rows = np.arange(len(trace))
    if "span.name" in trace:
        rows = rows[_values(trace, "name").among(("span.start",))]
    times = numbers_or(trace, "time_ns", NEVER)
    rows = rows[order_by(times[rows])]

    processes = pa.array(trace.processes, TEXT).take(trace.process)
    writers = Values.of_texts(
        pc.coalesce(_texts(trace, "span.instance"), _texts(trace, "span.service"), processes)
    )
    names = pc.coalesce(*(_texts(trace, name) for name in ("span.name", "name", "f"))).fill_null("")
    lacks_wording = "line" in trace and "span.name" not in trace
    if lacks_wording and is_converted(trace):
        names = concatenate(names, *_spell_own_fields(trace, pers))
    pairs = [(per.text, _read_field(trace, per.text)) for per in pers if per.is_key]
    texts = append_pairs(names, pairs)
    sources = _values(trace, "source")
    lines = numbers_or(trace, "line", 0)
    # A span is exported when it ends, so one that began shortly before the end may be missing.
    longest = int(numbers_or(trace, "span.duration_ns", 0).max())
    losses = _describe_losses(trace)
    span_ids = _texts(trace, "span.id")
    parent_ids = _texts(trace, "span.parent")

    logs = split_by_label(combine_codes(writers.codes, sources.codes + 1)[rows])
    for own in map(rows.take, logs.values()):
        source = sources.codes[own[0]]
        file = sources.distinct[source].as_py() if source >= 0 else Path(trace.path or "trace").name
        parents = pc.index_in(parent_ids.take(own), span_ids.take(own), skip_nulls=True)
        yield ServiceLog(
            writer=writers.distinct[writers.codes[own[0]]].as_py(),
            table=LineTable(file, lines[own], names.take(own)),
            texts=texts.take(own),
            times=times[own],
            is_timed=times[own] != NEVER,
            parents=numbers_of(pc.coalesce(parents, np.arange(len(own)))),
            events=own,
            losses=losses,
            lacks_wording=lacks_wording,
            end_ns=int(times[own].max()) - longest,
            file=file if lacks_wording else "",
        )


def as_records(trace: Trace, names: Sequence[str]) -> RecordTable:
    """Returns some columns of the events. A converted log has only its own, and not the schema's."""
    columns = {name: Values.of_texts(_read_field(trace, name)) for name in names}
    columns["process"] = Values.of(trace.process, list(trace.processes))
    columns["kind"] = Values.of(trace.kind.astype(np.int32), list(KINDS))
    if is_converted(trace) and "line" in trace and "span.name" not in trace:
        columns = {name: _values(trace, RECORD_KEY + name) for name in names}
    filled = [name for name, values in columns.items() if values.present.any()]
    table = LogTable(np.arange(len(trace)), pa.nulls(len(trace)), columns)
    return RecordTable(table, filled, np.ones(len(trace), np.bool_))


def _spell_own_fields(trace: Trace, pers: Sequence[Per]) -> Iterator[pa.Array]:
    """Yields the strings that a converted line has kept, such as ``status=refunded``."""
    for name, column in trace.columns.items():
        key = name.removeprefix(RECORD_KEY)
        is_own = not (find_field(name) or name.startswith("tracekit.") or name == MAY_BE_TORN)
        is_id = any(re.fullmatch(spell_key(per.text), key) for per in pers if per.is_key)
        if is_own and not is_id and isinstance(column, Column) and column.texts is not None:
            # The name of a placeholder was not in the line, so no step may match it.
            label = f" {key}=" if name.startswith(RECORD_KEY) else " "
            yield concatenate(label, _texts(trace, name)).fill_null("")


def _describe_losses(trace: Trace) -> str:
    if dropped := describe_dropped(trace):
        return f"{dropped}; analyze the original logs"
    if sampling := stated_sampling(trace):
        return f"the spans are sampled ({sampling})"
    return trace.set_aside.describe_losses() or trace.set_aside.describe_relevant(bool)


def _read_field(trace: Trace, key: str) -> pa.Array:
    any_spelling = f"(?:{RECORD_KEY})?(?:{spell_key(key)})"
    spellings = (name for name in trace.columns if re.fullmatch(any_spelling, name))
    aliases = ["span.trace"] if re.fullmatch(spell_key(key), "trace_id") else []
    return pc.coalesce(
        *(_texts(trace, name) for name in (column_name(key), key, *spellings, *aliases))
    )


def _values(trace: Trace, name: str) -> Values:
    column = trace.columns.get(name)
    return Values.of_column(column if isinstance(column, Column) else None, len(trace))


def _texts(trace: Trace, name: str) -> pa.Array:
    values = _values(trace, name)
    return values.distinct.cast(TEXT).take(pa.array(values.codes, mask=values.codes < 0))
