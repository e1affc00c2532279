"""Splits JSON Lines, CSV and text logs into rows and columns, and skips the lines that are not rows."""

from __future__ import annotations

import csv
import json
import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache, partial, reduce
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.csv as pa_csv
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, difference, isin
from tracekit.base.nesting import NestingError
from tracekit.base.spelling import letters_of
from tracekit.base.threads import Task, parallel_map
from tracekit.errors import TracekitError
from tracekit.formats.accounting import Ledger
from tracekit.formats.captures import SLICE, bytes_of, values_of_key
from tracekit.formats.json_fields import REPEATED_KEY, repeated_keys
from tracekit.formats.text import (
    CLOSES_QUOTE,
    DAMAGED,
    DELIMITERS,
    EMPTY_ROW,
    INSIDE_QUOTES,
    MAX_TITLE_LINES,
    Rejects,
    is_prose,
    joined_lines,
    split_lines,
    strip_colours,
)
from tracekit.formats.values import Values, number_or_text, parse
from tracekit.mappings.json_documents import split_documents
from tracekit.mappings.mapping import Layout
from tracekit.mappings.second_records import SecondRecords
from tracekit.mappings.templates import UNFITTED, Template, apply_templates
from tracekit.mappings.unmatched import Comparisons
from tracekit.trace.assemble import other_header, validate_columns
from tracekit.trace.columns import numbers_of
from tracekit.trace.trace import IGNORED

PathSteps = list[tuple[str, str | None]]

FILE, PATH = "@file", "@path"
PAIRS = "pairs"
"""The ``key=value`` pairs in a pattern's group of this name also become columns."""
_SPACES = np.isin(np.arange(256), list(b"\t\n\f\r "))
_STEP = re.compile(r"(?:^|\.)([^.\[\]]+)|\[(\d{0,9}|#)\]")


class Table:
    """The rows of a log, stored by column.

    A path leads into nested values: ``term``, ``msg.term``, ``ents[0].i``, ``ents[].t`` (all of them, as a list) and
    ``ents[#]`` (their number). A column whose name is the whole path takes precedence. ``@file`` is the file's name
    without extensions.

    Attributes
    ----------
    lines: int64, shape (n,): the line on which each row starts.
    texts: the source text of each row.
    columns: the columns loaded so far, by path.
    comparisons: the values that the mapping has looked for in them.
    """

    typed = False
    """Whether the log distinguishes numbers from strings."""
    decimal_comma = False
    """Whether it was saved where numbers are written so, as the semicolons between its cells show."""

    def __init__(self, lines: Int64, texts: pa.Array, columns: dict[str, Values]) -> None:
        self.lines, self.texts, self.columns = lines, texts, columns
        self._names = sorted(columns)
        self.comparisons = Comparisons()

    def __len__(self) -> int:
        return len(self.lines)

    def names(self) -> list[str]:
        """Returns the names of the log's columns."""
        return self._names

    def column(self, path: str) -> Values:
        """Returns each row's value at a path."""
        if path not in self.columns:
            steps = _steps(path)
            whole = self.columns.get(steps[0][0] if steps else "", Values.absent(len(self)))
            self.columns[path] = whole.map(lambda value: _follow(_parse_embedded(value), steps[1:]))
        return self.columns[path]

    def load_embedded(self, paths: Sequence[str]) -> None:
        """Loads columns from JSON objects that are embedded in a string, as in Docker's logs."""
        for outer in dict.fromkeys(path.partition(".")[0] for path in paths):
            whole = self.column(outer)
            if not whole.is_text or not _matches(whole.distinct, r"^\{").any():
                continue
            objects = _query(whole.distinct, "SELECT if(json_valid(text), text, '{}') FROM log").column(0)
            inner = JsonTable(self.lines, objects.combine_chunks(), {})
            names = [path.partition(".")[2] for path in paths if path.startswith(f"{outer}.")]
            inner.load(names)
            self.columns |= {f"{outer}.{n}": inner.columns[n].take(whole.codes).only(whole.present) for n in names}

    def add_templates(self, path: str, templates: Sequence[Template]) -> list[str]:
        """Adds the columns that templates extract, and returns their names. They take precedence over the log's own."""
        extracted = apply_templates(templates, self.column(path))
        self.columns[UNFITTED] = extracted.pop(UNFITTED)
        for name, values in extracted.items():
            typed = values.map(number_or_text) if self.typed else values
            self.columns[name] = typed.or_else(self.column(name))
        return list(extracted)

    def take(self, rows: Int64) -> Table:
        """Returns a table of the given rows."""
        table = type(self)(self.lines[rows], self.texts.take(pa.array(rows)), {})
        table.columns = {path: values.take(rows) for path, values in self.columns.items()}
        table._names, table.comparisons, table.decimal_comma = self._names, self.comparisons, self.decimal_comma
        return table

    def select(self, rows: Bool) -> Table:
        """Does what `take` does for a mask, and forgets the values that only the other rows have."""
        places = np.flatnonzero(rows)
        table = self.take(places)
        table.columns = {path: values.only(rows).take(places) for path, values in self.columns.items()}
        return table

    def matching(self, condition: Mapping[str, Collection[str]]) -> Bool:
        """Returns the rows that have one of the given values in each column. ``*`` matches any value."""
        rows = np.ones(len(self), np.bool_)
        for name, wanted in condition.items():
            rows &= self.column(name).matching(wanted)
        return rows


class JsonTable(Table):
    """Rows that are JSON objects. DuckDB extracts only the requested paths."""

    typed = True

    def names(self) -> list[str]:
        """Returns the keys of all objects, which takes another pass over them."""
        return sorted(_query(self.texts, "SELECT DISTINCT unnest(json_keys(text)) FROM log").column(0).to_pylist())

    def column(self, path: str) -> Values:
        """Returns each row's value at a path."""
        self.load([path])
        return self.columns[path]

    def load(self, paths: Iterable[str], bulk: Collection[str] = ()) -> None:
        """Loads several columns in one pass, which is much faster. Raises ValueError if a row is not JSON."""
        wanted = {path: _split(path) for path in dict.fromkeys(paths) if path not in self.columns}
        readings = {
            path: [
                (reading, _shape(rest) if reading == _pointer(names) else "")
                for reading in dict.fromkeys(_pointers(path, names))
            ]
            for path, (names, rest) in wanted.items()
        }
        if not readings:
            return
        every = list(dict.fromkeys(reading for choices in readings.values() for reading in choices))
        compared = {reading for path, choices in readings.items() if path not in bulk for reading in choices}
        found = zip(_extract(self.texts, every), (reading not in compared for reading in every), strict=True)
        columns = dict(zip(every, _each_column(Values.of_json, list(found)), strict=True))
        for path, (_, rest) in wanted.items():
            *dotted, nested = (columns[reading] for reading in readings[path])
            if rest:
                nested = nested.map(lambda value, rest=rest: _follow(value, rest))  # type: ignore[misc]
            self.columns[path] = reduce(Values.or_else, [*dotted, nested])
        missing = [path for path in wanted if "." in path and not self.columns[path].present.any()]
        if missing and _matches(self.texts, r'"\{ ?\\"').any():
            self.load_embedded(missing)


def _shape(steps: PathSteps) -> str:
    """Returns the `json_transform` structure for a path. Dropping everything else leaves few distinct values."""
    shape: Any = "JSON"
    for name, index in reversed(steps):
        shape = {name: shape} if index is None else ["BOOLEAN" if index == "#" else shape]
    return json.dumps(shape) if steps else ""


def _extract(texts: pa.Array, readings: Sequence[tuple[str, str]]) -> list[pa.ChunkedArray]:
    """Extracts the values at JSON pointers, each reduced to its structure if one is given."""
    pointers = ", ".join(_quoted(pointer) for pointer, _ in readings)
    chosen = ", ".join(
        (f"to_json(json_transform(found[{k}], {_quoted(shape)}))" if shape else f"found[{k}]") + f" AS c{k}"
        for k, (_, shape) in enumerate(readings, 1)
    )
    table = _query(texts, f"SELECT {chosen} FROM (SELECT json_extract(text, [{pointers}]) AS found FROM log)")
    return list(table.columns)


def _each_column(build: Callable[[Any, bool], Values], columns: Sequence[tuple[Any, bool]]) -> list[Values]:
    """Builds columns from their strings and whether they are bulk. Long ones are built in parallel."""
    is_long = any(len(texts) > SLICE for texts, _ in columns)
    return list((parallel_map if is_long else map)(lambda column: build(*column), columns))


def json_strings(texts: pa.Array, pointers: Sequence[str]) -> list[pa.Array]:
    """Returns the string at each JSON pointer, which is null where a text lacks it or is not JSON."""
    chosen = ", ".join(f"json_extract_string(if(json_valid(text), text, NULL), {_quoted(p)})" for p in pointers)
    return [column.combine_chunks().cast(pa.large_string()) for column in _query(texts, f"SELECT {chosen} FROM log")]


def json_objects(names: Sequence[str], columns: Sequence[pa.Array], at: str) -> pa.Array:
    """Returns each row of some columns as a JSON object. Raises TracekitError TK104 if a type has no such form."""
    import duckdb

    validate_columns(names, at)
    keys = (_quoted(name.replace("\0", "")) for name in names)
    members = ", ".join(f"{key}, c{position}" for position, key in enumerate(keys))
    with _database().cursor() as session:
        try:
            session.register("log", pa.table({f"c{position}": column for position, column in enumerate(columns)}))
            return session.sql(f"SELECT json_object({members}) FROM log").to_arrow_table()[0].combine_chunks()
        except duckdb.Error as error:
            raise TracekitError("TK104", "a column has a type that cannot be read", at=at, found=str(error)) from None


def _quoted(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def _query(texts: pa.Array, query: str) -> pa.Table:
    """Runs a query on the column `text` of the table `log`. Raises ValueError if a string is not JSON."""
    import duckdb

    pieces = [texts.slice(start, SLICE) for start in range(0, len(texts), SLICE)]
    with _database().cursor() as session:
        session.register("log", pa.table({"text": pa.chunked_array(pieces, texts.type)}))
        try:
            return session.sql(query).to_arrow_table()
        except duckdb.InvalidInputException as error:
            raise ValueError(str(error)) from None


@cache
def _database() -> Any:
    """Returns one in-memory database for all files, since opening it takes longer than reading a small log."""
    import duckdb

    return duckdb.connect()


def _steps(path: str) -> PathSteps:
    """Splits a path such as ``a.b[0]`` into names and indexes."""
    return [(step[1] or "", step[2]) for step in _STEP.finditer(path)]


def _split(path: str) -> tuple[list[str], PathSteps]:
    """Returns the names at the start of a path, and the steps from its first index on."""
    steps = _steps(path)
    count = next((place for place, (_, index) in enumerate(steps) if index is not None), len(steps))
    return [name for name, _ in steps[:count]], steps[count:]


def _pointer(names: Sequence[str]) -> str:
    """Returns a JSON pointer (RFC 6901)."""
    return "".join("/" + name.replace("~", "~0").replace("/", "~1") for name in names)


def _pointers(path: str, names: Sequence[str]) -> Iterator[str]:
    """Yields a path's readings, most likely first. A name may contain dots, as in ``{"tags": {"db.key": 1}}``."""
    yield _pointer([path])
    for place in range(1, len(names) - 1):
        yield _pointer([*names[:place], ".".join(names[place:])])
    yield _pointer(names)


def _parse_embedded(value: Any) -> Any:
    """Parses a string that holds a JSON object or array, and returns anything else unchanged."""
    try:
        return parse(value) if isinstance(value, str) and value[:1] in ("{", "[") else value
    except (ValueError, RecursionError):
        return value


def _follow(value: Any, steps: PathSteps) -> Any:
    """Returns the value at the end of a path, or None."""
    for place, (name, index) in enumerate(steps):
        if index is None:
            value = value.get(name) if isinstance(value, dict) else None
        elif not isinstance(value, list):
            return None
        elif index == "":
            return [_follow(member, steps[place + 1 :]) for member in value]
        else:
            value = len(value) if index == "#" else value[int(index)] if int(index) < len(value) else None
    return value


def read_table(
    data: bytes, layout: Layout, file: Path, paths: Sequence[str], rejects: Rejects, bulk: Collection[str] = ()
) -> Table:
    """Reads the rows of a log, except those that the mapping ignores.

    paths: the columns that will be needed. Loading others later is slower.
    bulk: the columns whose codes are never compared; see `Values.of_bulk`.
    """
    keep_ends = layout.kind == "jsonl" and not any(rule.expression for rule in layout.filters)
    lines, texts = split_lines(data if layout.keep_colours else strip_colours(data), keep_ends=keep_ends)
    wanted = [*paths, *layout.templates, *(kept.column for kept in layout.filters if kept.column)]
    try:
        records = split_documents(lines, texts, _first_names(wanted)) if layout.kind == "jsonl" else None
    except NestingError as error:
        hint = "write one event on each line, for example with jq -c"
        raise TracekitError("TK117", str(error), at=str(file), help=hint) from None
    if records:
        lines, texts = rejects.in_records(*records), records[1]
    if layout.kind == "text":
        return select_rows(_text(lines, texts, layout, wanted, bulk, rejects), layout, file, rejects)
    lines, texts = _select_lines(_pass_filters(texts, layout), lines, texts, rejects, IGNORED)
    read = {"jsonl": _jsonl, "csv": _csv}[layout.kind]
    return select_rows(read(lines, texts, layout, wanted, bulk, rejects), layout, file, rejects)


def _pass_filters(texts: pa.Array, layout: Layout) -> Bool:
    """Returns which lines the patterns of `only` and `ignore` leave in."""
    passes = np.ones(len(texts), np.bool_)
    for kept in layout.filters:
        if kept.expression is not None:
            passes[passes] = kept.expression.found_in(_only(texts, passes)) == kept.keep
    return passes


def _only(texts: pa.Array, rows: Bool) -> pa.Array:
    return texts if rows.all() else texts.filter(pa.array(rows))


def _first_names(paths: Sequence[str]) -> set[str]:
    """Returns the names that a row must have for the paths to lead anywhere."""
    return {*paths, *(name for path in paths for name, _ in _steps(path)[:1])}


def select_rows(table: Table, layout: Layout, file: Path, rejects: Rejects) -> Table:
    """Adds the columns of templates, and removes the ignored rows and the values that mean "absent"."""
    for column, templates in layout.templates.items():
        table.add_templates(column, templates)
    if layout.absent:
        table.columns = {path: values.only(~values.among(layout.absent)) for path, values in table.columns.items()}
    for kept in layout.filters:
        if kept.column and kept.keep:
            table.comparisons.add(f"only.{kept.column}", kept.wanted, table.column(kept.column))
    for kept in layout.filters:
        if kept.column:
            rows = table.column(kept.column).matching(kept.wanted) == kept.keep
            _select_lines(rows, table.lines, table.texts, rejects, IGNORED)
            table = table if rows.all() else table.take(np.flatnonzero(rows))
    name = layout.file_names.get(file.name) or stem(file)
    table.columns |= {FILE: Values.constant(name, len(table)), PATH: Values.constant(str(file), len(table))}
    return table


def stem(file: Path) -> str:
    """Returns a file's name without any extensions."""
    return re.sub(r"(?<=.)\..*", "", file.name)


def _select_lines(rows: Bool, lines: Int64, texts: pa.Array, rejects: Rejects, reason: str) -> tuple[Int64, pa.Array]:
    """Returns the selected lines, and records the others as skipped."""
    if rows.all():
        return lines, texts
    _skip_lines(~rows, lines, texts, rejects, reason)
    return lines[rows], texts.filter(pa.array(rows))


def _skip_lines(chosen: Bool, lines: Int64, texts: pa.Array, rejects: Rejects, reason: str) -> None:
    rows = np.flatnonzero(chosen)
    rejects.add_many(lines[rows].tolist(), reason, lambda k: texts[int(rows[k])].as_py().rstrip("\n"))


def _matches(texts: pa.Array, expression: str) -> Bool:
    return numbers_of(pc.match_substring_regex(texts, expression))


def _jsonl(
    lines: Int64, texts: pa.Array, layout: Layout, paths: Sequence[str], bulk: Collection[str], rejects: Rejects
) -> Table:
    """Reads one object per line or record, and skips those that give two values to a key that the mapping reads."""
    search = Task(partial(repeated_keys, texts, _first_names(paths)))
    table = _objects(lines, texts, paths, bulk, rejects)
    repeated = search.result()
    for row, key in repeated.items():
        rejects.add(int(lines[row]), REPEATED_KEY.format(key), texts[row].as_py().strip())
    return table.take(np.flatnonzero(~isin(table.lines, lines[list(repeated)]))) if repeated else table


def _objects(lines: Int64, texts: pa.Array, paths: Sequence[str], bulk: Collection[str], rejects: Rejects) -> Table:
    objects = numbers_of(pc.starts_with(texts, "{"))
    if not objects.all():
        filled = ~_matches(texts, r"^\s*$")
        lines, texts = lines[filled], texts.filter(pa.array(filled))
    table = JsonTable(lines, texts, {})
    try:
        table.load(paths, bulk)
    except ValueError:
        good = numbers_of(_query(texts, "SELECT json_valid(text) FROM log").column(0).combine_chunks())
        rejects.doubt(lines[~good])
        lines, texts = _select_lines(good, lines, texts, rejects, "not JSON")
        table = JsonTable(lines, texts, {})
        table.load(paths, bulk)
    if not objects.all():
        objects = _matches(texts, r"^\s*\{")
        rejects.doubt(lines[~objects & ~_matches(texts, r"^\s*\[")])
        _select_lines(objects, lines, texts, rejects, "not a JSON object")
        return table.take(np.flatnonzero(objects))
    return table


def _text(
    lines: Int64, texts: pa.Array, layout: Layout, paths: Sequence[str], bulk: Collection[str], rejects: Rejects
) -> Table:
    assert layout.pattern is not None, "text has a pattern"
    ignored = ~_pass_filters(texts, layout)
    captures = layout.pattern.extract(_only(texts, ~ignored))
    matched = ~ignored
    matched[~ignored] = numbers_of(captures.is_valid())
    others = ~matched & ~ignored
    others[others] = ~_matches(_only(texts, others), r"^\s*$")
    if layout.ignore_rest is not None:
        ignored[others] = layout.ignore_rest.found_in(_only(texts, others))
        others &= ~ignored
    records = _only(texts, matched)
    captures = _only(captures, numbers_of(captures.is_valid()))
    damaged = np.zeros(len(lines), np.bool_)
    if isinstance(rejects, Ledger):  # Otherwise a mapping is being drafted, and uses no column yet.
        search = SecondRecords(layout, _first_names([*paths, PAIRS]), records, rejects.excerpt)
        damaged[matched] = search.in_records(lines[matched])
        damaged[ignored] = search.in_ignored(_only(texts, ignored))
    _skip_lines(ignored & ~damaged, lines, texts, rejects, IGNORED)
    _skip_lines(damaged, lines, texts, rejects, DAMAGED)
    rejects.doubt(lines[others])
    _skip_lines(others, lines, texts, rejects, "the pattern does not match")
    is_whole = ~damaged[matched]
    lines, texts, captures = lines[matched][is_whole], _only(records, is_whole), _only(captures, is_whole)
    groups = dict(zip(layout.pattern.groups, captures.flatten(), strict=True))
    columns = _columns(groups, bulk)
    if PAIRS in columns:
        keys = dict.fromkeys(name for path in paths for name in (path, path.partition(".")[0]) if name not in columns)
        found = _columns({key: values_of_key(groups[PAIRS], key) for key in keys}, bulk)
        columns |= {key: values for key, values in found.items() if values.present.any()}
    table = Table(lines, texts, columns)
    table.load_embedded([path for path in paths if "." in path and path not in columns])
    return table


def _columns(cells: Mapping[str, pa.Array | pa.ChunkedArray], bulk: Collection[str]) -> dict[str, Values]:
    return dict(zip(cells, _each_column(_cells, [(texts, name in bulk) for name, texts in cells.items()]), strict=True))


def _cells(texts: pa.Array | pa.ChunkedArray, bulk: bool) -> Values:
    """Builds a column from strings, trimming whitespace. An empty string is absent."""
    build = Values.of_bulk if bulk else Values.of_texts
    values = build(texts)
    text, offsets = bytes_of(values.distinct)
    starts, stops = offsets[:-1], offsets[1:]
    filled = starts < stops
    if _SPACES[text[starts[filled]]].any() or _SPACES[text[stops[filled] - 1]].any():
        values = build(pc.utf8_trim_whitespace(texts))
    elif filled.all():
        return values
    return values.only(~values.among(("",)))


def _csv(
    lines: Int64, texts: pa.Array, layout: Layout, paths: Sequence[str], bulk: Collection[str], rejects: Rejects
) -> Table:
    filled = ~_matches(texts, EMPTY_ROW)
    rejects.ignore(lines[~filled])
    lines, texts = lines[filled], texts.filter(pa.array(filled))
    written = texts[: 2 * MAX_TITLE_LINES].to_pylist()
    begin = 0 if layout.columns else _header(written, layout, paths)
    delimiter = _delimiter(written[begin : begin + MAX_TITLE_LINES], layout, paths) if written else ","
    replacements = {0: "\ufffd", 13: " "}  # csv rejects NUL and carriage returns within a line
    rest = (f"{line.translate(replacements)}\n" for line in _each(texts[begin:]))
    rows = csv.reader(rest, delimiter=delimiter, skipinitialspace=True)
    try:
        names = list(layout.columns) or _column_names(next(rows, []), paths)
    except csv.Error as error:
        raise TracekitError(
            "TK201", "cannot read the table's header", at=f"{rejects.source}, line {lines[begin]}",
            found=str(error), help="look for a quotation mark that is not closed",
        ) from None  # fmt: skip
    _require_distinct([name for name in names if name in paths] if layout.columns else names, lines, begin, rejects)
    rejects.use(lines[begin : begin + rows.line_num])
    lines, texts = lines[begin:], texts[begin:]
    cells = _read_with_arrow(texts[rows.line_num :], len(names), delimiter)
    places = np.arange(rows.line_num, len(lines))
    if cells is None:
        cells, places = _read_with_csv(rows, lines, len(names), rejects)
        _account_for_long_rows(places, cells, lines, texts, delimiter, rejects)
    columns = _columns(dict(zip(names, cells, strict=True)), bulk)
    table = Table(lines[places], texts.take(pa.array(places)), columns)
    table.decimal_comma = delimiter == ";"
    return _without_headers(table, rejects) if len(columns) == len(names) > 1 else table


def _each(texts: pa.Array) -> Iterator[str]:
    """Yields the strings, and converts only about as many as are taken."""
    for start in range(0, len(texts), 1000):
        yield from texts[start : start + 1000].to_pylist()


def _require_distinct(names: Sequence[str], lines: Int64, header: int, rejects: Rejects) -> None:
    at = f"{rejects.source}, line {lines[header]}" if len(lines) else rejects.source
    validate_columns([name for name in names if name], at)


def _without_headers(table: Table, rejects: Rejects) -> Table:
    """Removes the copies of the header that concatenating files leaves. Raises TracekitError TK104 if one differs."""
    names = [letters_of(name) for name in table.columns]
    first = next(iter(table.columns.values()))
    words = first.distinct.filter(pa.array(~_matches(first.distinct, r"^[\d\W]|\d\d$"))).to_pylist()
    headers = []
    for row in np.flatnonzero(first.among([word for word in words if letters_of(word) in names])).tolist():
        cells = [
            letters_of(v.distinct[v.codes[row]].as_py()) if v.codes[row] >= 0 else "" for v in table.columns.values()
        ]
        if cells == names:
            headers.append(row)
        elif sorted(cells) == sorted(names):
            raise other_header(f"{rejects.source}, line {table.lines[row]}")
    rejects.use(table.lines[headers])
    return table.take(difference(np.arange(len(table)), headers)) if headers else table


def _account_for_long_rows(
    places: Int64, cells: Sequence[pa.Array], lines: Int64, texts: pa.Array, delimiter: str, rejects: Rejects
) -> None:
    """Enters the further lines of cells with line breaks. A stray quote can make such a cell of whole rows."""
    breaks = sum(numbers_of(pc.count_substring(column, "\n")) for column in cells) + np.zeros(len(places), np.int64)
    further = np.repeat(places + 1 - (np.cumsum(breaks) - breaks), breaks) + np.arange(breaks.sum())
    further = further[further < len(lines)]
    is_row = numbers_of(pc.count_substring(texts.take(further), delimiter)) == len(cells) - 1
    is_row &= ~_matches(texts.take(further), CLOSES_QUOTE)
    rejects.use(lines[further])
    _select_lines(~is_row, lines[further], texts.take(further), rejects, INSIDE_QUOTES)


def _delimiter(lines: Sequence[str], layout: Layout, paths: Sequence[str]) -> str:
    """Returns the mapping's delimiter, or else the one that is most frequent in the first line.

    Commas take precedence if they give the columns that the mapping names: a cell may be full of semicolons.
    """
    frequent = layout.delimiter or max(DELIMITERS, key=lines[0].count)
    if layout.delimiter or frequent == ",":
        return frequent
    wanted = {letters_of(name) for path in paths for name in (path, *(name for name, _ in _steps(path)[:1]))} - {""}

    def fit(delimiter: str) -> int:
        try:
            rows = list(csv.reader(lines if layout.columns else lines[:1], delimiter=delimiter, skipinitialspace=True))
        except csv.Error:
            return 0
        if layout.columns:
            return sum(len(row) == len(layout.columns) for row in rows)
        return len(wanted & set(map(letters_of, rows[0])))

    return "," if fit(",") >= max(fit(frequent), 1) else frequent


def _header(written: list[str], layout: Layout, paths: Sequence[str]) -> int:
    """Returns the index of the header line, which may be below a title."""
    wanted = {letters_of(path) for path in paths}
    for place, line in enumerate(written[:MAX_TITLE_LINES]):
        cells = line.split(_delimiter([line], layout, paths))
        if len(wanted & {letters_of(cell) for cell in cells}) * 2 > len(wanted):
            return place
    return 0


def _column_names(cells: list[str], paths: Sequence[str]) -> list[str]:
    """Returns the column names, in the mapping's spelling where that is unambiguous."""
    names = [cell.strip() for cell in cells]
    folded = [letters_of(name) for name in names]
    spelled = {letters_of(path): path for path in paths if path not in names}
    uses = Counter(folded)
    return [spelled.get(fold, name) if uses[fold] == 1 else name for name, fold in zip(names, folded, strict=True)]


def _read_with_arrow(written: pa.Array, columns: int, delimiter: str) -> list[pa.ChunkedArray] | None:
    """Reads the columns with Arrow. Returns None if a row has the wrong number of cells or spans lines."""
    data = joined_lines(written)
    if not len(written) or not columns or f'{delimiter} "'.encode() in data:
        return None
    names = [str(place) for place in range(columns)]
    try:
        table = pa_csv.read_csv(
            pa.BufferReader(data),
            pa_csv.ReadOptions(column_names=names),
            pa_csv.ParseOptions(delimiter=delimiter),
            pa_csv.ConvertOptions(column_types=dict.fromkeys(names, pa.string())),
        )
    except pa.ArrowInvalid:
        return None
    return table.columns if len(table) == len(written) else None


def _read_with_csv(
    rows: Any, lines: Int64, columns: int, rejects: Rejects
) -> tuple[list[pa.Array], NDArray[np.int64]]:  # fmt: skip
    """Reads the columns with `csv`, skipping bad rows. Also returns the index of each row's first line."""
    kept: list[list[str]] = []
    places: list[int] = []
    while True:
        place = rows.line_num
        try:
            cells = next(rows)
        except StopIteration:
            break
        except csv.Error as error:
            rejects.add(int(lines[place]), "not CSV", str(error))
            continue
        if len(cells) == columns:
            kept.append(cells)
            places.append(place)
        elif cells:
            if is_prose(rows.dialect.delimiter.join(cells), rows.dialect.delimiter, columns):
                rejects.doubt([int(lines[place])])
            reason = "wrong number of columns"
            rejects.add(int(lines[place]), reason, rows.dialect.delimiter.join(cells))
    columns_of = list(zip(*kept, strict=True)) if kept else [()] * columns
    return [pa.array(column, pa.string()) for column in columns_of], np.array(places, np.int64)
