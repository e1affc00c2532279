"""The rows of JSON Lines, CSV and text logs as columns; lines that are no rows are set aside."""

from __future__ import annotations

import csv
import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cache, reduce
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.csv as pa_csv
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64
from tracekit.base.threads import parallel_map
from tracekit.formats.expressions import Expression
from tracekit.formats.text import Rejects, split_lines, strip_colours
from tracekit.formats.values import Values, number_or_text, parse
from tracekit.mappings.mapping import Layout
from tracekit.mappings.templates import UNFITTED, Template, apply_templates
from tracekit.trace.columns import numbers_of
from tracekit.trace.trace import IGNORED

Steps = list[tuple[str, str | None]]

SLICE = 1 << 16
"""Rows that one thread takes at a time."""
FILE, PATH = "@file", "@path"
PAIRS = "pairs"
"""The group of a text's pattern whose ``key=value`` pairs are columns as well."""
DELIMITERS = ",;\t|"
TITLE = 20
"""Lines that may stand above a table."""
_STEP = re.compile(r"(?:^|\.)([^.\[\]]+)|\[(\d{0,9}|#)\]")


class Table:
    """Rows of a log, with their columns.

    Paths into nested values: ``term``, ``msg.term``, ``ents[0].i``, ``ents[].t`` (a list of all), ``ents[#]`` (how
    many). A column that is called like a whole path comes first. ``@file`` is the file's name, without its endings.

    Attributes
    ----------
    lines: int64, shape (n,): the line on which each row begins.
    texts: the rows as they are written.
    columns: those that are known, by path.
    """

    typed = False
    """Whether the log tells numbers from texts."""

    def __init__(self, lines: Int64, texts: pa.Array, columns: dict[str, Values]) -> None:
        self.lines, self.texts, self.columns = lines, texts, columns
        self._names = sorted(columns)

    def __len__(self) -> int:
        return len(self.lines)

    def names(self) -> list[str]:
        """The columns of the log."""
        return self._names

    def column(self, path: str) -> Values:
        """The value at the path in each row."""
        if path not in self.columns:
            steps = _steps(path)
            whole = self.columns.get(steps[0][0] if steps else "", Values.absent(len(self)))
            self.columns[path] = whole.map(lambda value: _follow(_opened(value), steps[1:]))
        return self.columns[path]

    def load_embedded(self, paths: Sequence[str]) -> None:
        """Takes columns out of JSON objects that stand within a text, as in the logs that Docker keeps."""
        for outer in dict.fromkeys(path.partition(".")[0] for path in paths):
            whole = self.column(outer)
            if not whole.is_text or not _matching(whole.distinct, r"^\{").any():
                continue
            objects = _query(whole.distinct, "SELECT if(json_valid(text), text, '{}') FROM log").column(0)
            inner = JsonTable(self.lines, objects.combine_chunks(), {})
            names = [path.partition(".")[2] for path in paths if path.startswith(f"{outer}.")]
            inner.load(names)
            self.columns |= {f"{outer}.{n}": inner.columns[n].take(whole.codes).only(whole.present) for n in names}

    def add_templates(self, path: str, templates: Sequence[Template]) -> list[str]:
        """Adds the columns that templates find in a column, and names them. The log's own values come second."""
        found = apply_templates(templates, self.column(path))
        self.columns[UNFITTED] = found.pop(UNFITTED)
        for name, values in found.items():
            typed = values.map(number_or_text) if self.typed else values
            self.columns[name] = typed.or_else(self.column(name))
        return list(found)

    def take(self, rows: Int64) -> Table:
        """The table of some rows."""
        made = type(self)(self.lines[rows], self.texts.take(pa.array(rows)), {})
        made.columns = {path: values.take(rows) for path, values in self.columns.items()}
        made._names = self._names
        return made


class JsonTable(Table):
    """Rows that are JSON objects; DuckDB takes only what is asked for out of them."""

    typed = True

    def names(self) -> list[str]:
        """The keys of all objects; found by reading them again."""
        return sorted(_query(self.texts, "SELECT DISTINCT unnest(json_keys(text)) FROM log").column(0).to_pylist())

    def column(self, path: str) -> Values:
        """The value at the path in each row."""
        self.load([path])
        return self.columns[path]

    def load(self, paths: Iterable[str]) -> None:
        """Takes several columns at once, which is much faster. ValueError where a row is not JSON."""
        wanted = {path: _split(path) for path in dict.fromkeys(paths) if path not in self.columns}
        ways = {
            path: [
                (way, _shape(rest) if way == _pointer(names) else "") for way in dict.fromkeys(_pointers(path, names))
            ]
            for path, (names, rest) in wanted.items()
        }
        if not ways:
            return
        columns = _extract(self.texts, list(dict.fromkeys(way for found in ways.values() for way in found)))
        for path, (_, rest) in wanted.items():
            *dotted, nested = (columns[way] for way in ways[path])
            if rest:
                nested = nested.map(lambda value, rest=rest: _follow(value, rest))  # type: ignore[misc]
            self.columns[path] = reduce(Values.or_else, [*dotted, nested])
        missing = [path for path in wanted if "." in path and not self.columns[path].present.any()]
        if missing and _matching(self.texts, r'"\{ ?\\"').any():
            self.load_embedded(missing)


def _shape(steps: Steps) -> str:
    """What some steps need of a value, for `json_transform`. Without the rest, few distinct values are left."""
    shape: Any = "JSON"
    for name, index in reversed(steps):
        shape = {name: shape} if index is None else ["BOOLEAN" if index == "#" else shape]
    return json.dumps(shape) if steps else ""


def _extract(texts: pa.Array, ways: Sequence[tuple[str, str]]) -> dict[tuple[str, str], Values]:
    """The values at JSON pointers, each cut down to its shape if it has one."""

    def quoted(text: str) -> str:
        return "'" + text.replace("'", "''") + "'"

    pointers = ", ".join(quoted(pointer) for pointer, _ in ways)
    chosen = ", ".join(
        (f"to_json(json_transform(found[{k}], {quoted(shape)}))" if shape else f"found[{k}]") + f" AS c{k}"
        for k, (_, shape) in enumerate(ways, 1)
    )
    found = _query(texts, f"SELECT {chosen} FROM (SELECT json_extract(text, [{pointers}]) AS found FROM log)")
    return dict(zip(ways, (parallel_map if len(texts) > SLICE else map)(Values.of_json, found.columns), strict=True))


def _query(texts: pa.Array, query: str) -> pa.Table:
    """A query over the column `text` of the table `log`. ValueError where a text is not JSON."""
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
    """One in memory for all files: opening it takes longer than reading a small log."""
    import duckdb

    return duckdb.connect()


def _steps(path: str) -> Steps:
    """``a.b[0]`` as names and indices."""
    return [(step[1] or "", step[2]) for step in _STEP.finditer(path)]


def _split(path: str) -> tuple[list[str], Steps]:
    """The names that a path begins with, and the steps from its first index on."""
    steps = _steps(path)
    count = next((place for place, (_, index) in enumerate(steps) if index is not None), len(steps))
    return [name for name, _ in steps[:count]], steps[count:]


def _pointer(names: Sequence[str]) -> str:
    """A JSON pointer (RFC 6901)."""
    return "".join("/" + name.replace("~", "~0").replace("/", "~1") for name in names)


def _pointers(path: str, names: Sequence[str]) -> Iterator[str]:
    """Where a path may lead, the likelier first: names may have dots, as in ``{"attributes": {"db.key": 1}}``."""
    yield _pointer([path])
    for place in range(1, len(names) - 1):
        yield _pointer([*names[:place], ".".join(names[place:])])
    yield _pointer(names)


def _opened(value: Any) -> Any:
    """What is written as JSON inside a text."""
    try:
        return parse(value) if isinstance(value, str) and value[:1] in ("{", "[") else value
    except (ValueError, RecursionError):
        return value


def _follow(value: Any, steps: Steps) -> Any:
    """What stands at the end of a path; None where nothing does."""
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


def read_table(data: bytes, layout: Layout, file: Path, paths: Sequence[str], rejects: Rejects) -> Table:
    """The rows of a log; what the mapping ignores is left out.

    paths: of the columns that will be asked for; all others cost more.
    """
    keep_ends = layout.kind == "jsonl" and not any(rule.expression for rule in layout.filters)
    lines, texts = split_lines(data if layout.keep_colours else strip_colours(data), keep_ends=keep_ends)
    for kept in layout.filters:
        if kept.expression is not None:
            lines, texts = _only(kept.expression.found_in(texts) == kept.keep, lines, texts, rejects, IGNORED)
    read = {"jsonl": _jsonl, "csv": _csv, "text": _text}[layout.kind]
    wanted = [*paths, *layout.templates, *(kept.column for kept in layout.filters if kept.column)]
    return chosen_rows(read(lines, texts, layout, wanted, rejects), layout, file, rejects)


def chosen_rows(table: Table, layout: Layout, file: Path, rejects: Rejects) -> Table:
    """With the columns of templates; without the rows that the mapping ignores, and the values that it calls absent."""
    for column, templates in layout.templates.items():
        table.add_templates(column, templates)
    if layout.absent:
        table.columns = {path: values.only(~values.among(layout.absent)) for path, values in table.columns.items()}
    for kept in layout.filters:
        if kept.column:
            values = table.column(kept.column)
            rows = values.matching(kept.wanted) == kept.keep
            _only(rows, table.lines, table.texts, rejects, IGNORED)
            table = table if rows.all() else table.take(np.flatnonzero(rows))
    table.columns |= {FILE: Values.constant(stem(file), len(table)), PATH: Values.constant(str(file), len(table))}
    return table


def stem(file: Path) -> str:
    """A file's name without its endings."""
    return re.sub(r"(?<=.)\..*", "", file.name)


def _only(rows: Bool, lines: Int64, texts: pa.Array, rejects: Rejects, reason: str) -> tuple[Int64, pa.Array]:
    """Some lines; the others are set aside, each shown as it is written."""
    if rows.all():
        return lines, texts
    others = np.flatnonzero(~rows)
    rejects.add_many(lines[others].tolist(), reason, lambda k: texts[int(others[k])].as_py().rstrip("\n"))
    return lines[rows], texts.filter(pa.array(rows))


def _matching(texts: pa.Array, expression: str) -> Bool:
    return numbers_of(pc.match_substring_regex(texts, expression))


def _jsonl(lines: Int64, texts: pa.Array, layout: Layout, paths: Sequence[str], rejects: Rejects) -> Table:
    """One object a line; a file that is one list, or has objects over several lines, is taken apart first."""
    objects = numbers_of(pc.starts_with(texts, "{"))
    if not objects.all() or len(texts) == 1:
        lines, texts = _documents(lines, texts, paths) or (lines, texts)
        filled = ~_matching(texts, r"^\s*$")
        lines, texts = lines[filled], texts.filter(pa.array(filled))
    table = JsonTable(lines, texts, {})
    try:
        table.load(paths)
    except ValueError:
        good = numbers_of(_query(texts, "SELECT json_valid(text) FROM log").column(0).combine_chunks())
        lines, texts = _only(good, lines, texts, rejects, "not JSON")
        table = JsonTable(lines, texts, {})
        table.load(paths)
    if not objects.all():
        objects = _matching(texts, r"^\s*\{")
        _only(objects, lines, texts, rejects, "not a JSON object")
        return table.take(np.flatnonzero(objects))
    return table


def _documents(lines: Int64, texts: pa.Array, paths: Sequence[str]) -> tuple[Int64, pa.Array] | None:
    """The objects of a list, or written one after the other over several lines; None where there are none.

    A file that is one object with a list of objects inside is that list, unless a path leads into the object itself.
    """
    if not len(texts) or texts[0].as_py().lstrip()[:1] not in ("[", "{"):
        return None
    written = texts.to_pylist()
    if len(written) > 1 and _is_object(written[0]):
        return None  # JSON Lines, some of them bad
    text = "\n".join(written)
    found = _members(text, text.index("[") + 1 if text.lstrip()[0] == "[" else 0)
    if len(found) == 1 and (rows := _inside(json.loads(text[slice(*found[0])]), paths)):
        lists = (_members(text, match.end()) for match in re.finditer(r"\[(?=\s*\{)", text))
        found = next(some for some in lists if len(some) == len(rows) and json.loads(text[slice(*some[0])]) == rows[0])
    ends = np.cumsum([len(line) + 1 for line in written])
    numbers = lines[np.searchsorted(ends, [start for start, _ in found], side="right")]
    return (numbers, pa.array([text[start:end] for start, end in found], pa.large_string())) if found else None


def _inside(whole: Any, paths: Sequence[str]) -> list[Any]:
    """The only list of objects in an object, or in its only member; none where a path leads into the object itself."""
    rows: list[Any] = []
    while isinstance(whole, dict) and not whole.keys() & {name for path in paths for name, _ in _steps(path)[:1]}:
        lists = [v for v in whole.values() if isinstance(v, list) and v and all(isinstance(row, dict) for row in v)]
        if len(lists) != 1:
            break
        rows, whole = lists[0], lists[0][0] if len(lists[0]) == 1 else None
    return rows


def _is_object(text: str) -> bool:
    try:
        return isinstance(json.loads(text), dict)
    except (ValueError, RecursionError):
        return False


def _members(text: str, place: int) -> list[tuple[int, int]]:
    """Where JSON values stand that follow one another up to the end, or that of a list; none if anything else does."""
    decoder, gap = json.JSONDecoder(), re.compile(r"[\s,]*")
    found: list[tuple[int, int]] = []
    while True:
        start = gap.match(text, place).end()  # type: ignore[union-attr]  # it matches nothing as well
        if start == len(text) or text[start] == "]":
            return found
        try:
            _, place = decoder.raw_decode(text, start)
        except (ValueError, RecursionError):
            return []
        found.append((start, place))


def _text(lines: Int64, texts: pa.Array, layout: Layout, paths: Sequence[str], rejects: Rejects) -> Table:
    assert layout.pattern is not None, "text has a pattern"
    parallel = isinstance(layout.pattern, Expression)  # backtracking has one time limit for the whole log
    found = _by_slices(layout.pattern.extract, texts) if parallel else layout.pattern.extract(texts)
    matched = numbers_of(found.is_valid())
    others = ~matched & ~_matching(texts, r"^\s*$")
    if layout.ignore_rest is not None:
        ignored = others & layout.ignore_rest.found_in(texts)
        _only(~ignored, lines, texts, rejects, IGNORED)
        others &= ~ignored
    _only(~others, lines, texts, rejects, "the pattern does not match")
    found = found.filter(pa.array(matched))
    columns = {name: _cells(pc.struct_field(found, [k])) for k, name in enumerate(layout.pattern.groups)}
    if PAIRS in columns:
        pairs = pc.struct_field(found, [layout.pattern.groups.index(PAIRS)])
        for name in dict.fromkeys(name for path in paths for name in (path, path.partition(".")[0])):
            values = Values.absent(len(found)) if name in columns else _paired(pairs, name)
            if values.present.any():
                columns[name] = values
    table = Table(lines[matched], texts.filter(pa.array(matched)), columns)
    table.load_embedded([path for path in paths if "." in path and path not in columns])
    return table


def _by_slices(extract: Callable[[pa.Array], pa.Array], texts: pa.Array) -> pa.Array:
    """What an expression finds in each text, by several threads."""
    pieces = [texts.slice(start, SLICE) for start in range(0, len(texts), SLICE)]
    with ThreadPoolExecutor() as threads:
        return pa.concat_arrays(list(threads.map(extract, pieces or [texts])))


def _paired(pairs: pa.Array, key: str) -> Values:
    """The value behind ``key=`` or ``key:``, wherever it stands: in quotes, a list, an object, or one word.

    A number may also stand behind the key alone: ``took 5ms``.
    """
    value = r"""(?:"(?P<quoted>[^"]*)"|'(?P<single>[^']*)'|(?P<plain>\[[^\]]*\]|\{[^}]*\}|[^\s,;)\]}]*))"""
    expression = rf"(?:^|[^\w.-]){re.escape(key)}(?:(?:=|'?: ?){value}| (?P<number>\d[\w.]*))"
    found = _by_slices(lambda texts: pc.extract_regex(texts, expression), pairs)
    return reduce(Values.or_else, (_cells(pc.struct_field(found, [group])) for group in range(4)))


def _cells(texts: pa.Array | pa.ChunkedArray) -> Values:
    """A column of texts, in which an empty one stands for no value."""
    values = Values.of_texts(texts)
    if len(values) and pc.any(pc.match_substring_regex(values.distinct, r"^\s|\s$")).as_py():
        values = Values.of_texts(pc.utf8_trim_whitespace(texts))
    return values.only(~values.among(("",)))


def _csv(lines: Int64, texts: pa.Array, layout: Layout, paths: Sequence[str], rejects: Rejects) -> Table:
    filled = ~_matching(texts, r"^\s*$")
    lines, texts = lines[filled], texts.filter(pa.array(filled))
    written = texts.to_pylist()
    begin = 0 if layout.columns else _header(written, layout, paths)
    delimiter = _delimiter(written[begin : begin + TITLE], layout, paths) if written else ","
    refused = {0: "\ufffd", 13: " "}  # csv takes neither NUL nor a carriage return within a line
    rows = csv.reader(
        (f"{line.translate(refused)}\n" for line in written[begin:]), delimiter=delimiter, skipinitialspace=True
    )
    names = list(layout.columns) or _named(next(rows, []), paths)
    lines, texts, begin = lines[begin:], texts[begin:], begin + rows.line_num
    cells = _plain_cells(written[begin:], len(names), delimiter)
    places = np.arange(rows.line_num, len(lines))
    if cells is None:
        cells, places = _any_cells(rows, lines, len(names), rejects)
    columns = {name: _cells(column) for name, column in zip(names, cells, strict=True)}
    return Table(lines[places], texts.take(pa.array(places)), columns)


def _delimiter(lines: Sequence[str], layout: Layout, paths: Sequence[str]) -> str:
    """Returns the mapping's delimiter, or else the one that is most frequent in the first line.

    Commas take precedence if they give the columns that the mapping names: a cell may be full of semicolons.
    """
    frequent = layout.delimiter or max(DELIMITERS, key=lines[0].count)
    if layout.delimiter or frequent == ",":
        return frequent
    wanted = {_folded(name) for path in paths for name in (path, *(name for name, _ in _steps(path)[:1]))} - {""}

    def fit(delimiter: str) -> int:
        try:
            rows = list(csv.reader(lines if layout.columns else lines[:1], delimiter=delimiter, skipinitialspace=True))
        except csv.Error:
            return 0
        if layout.columns:
            return sum(len(row) == len(layout.columns) for row in rows)
        return len(wanted & set(map(_folded, rows[0])))

    return "," if fit(",") >= max(fit(frequent), 1) else frequent


def _folded(name: str) -> str:
    """A column's name without what people and spreadsheets change: ``Start Ms`` is start_ms."""
    return re.sub(r"[\W_]+", "", name).lower()


def _header(written: list[str], layout: Layout, paths: Sequence[str]) -> int:
    """The line with the columns' names, which may stand below a title."""
    wanted = {_folded(path) for path in paths}
    for place, line in enumerate(written[:TITLE]):
        cells = line.split(_delimiter([line], layout, paths))
        if len(wanted & {_folded(cell) for cell in cells}) * 2 > len(wanted):
            return place
    return 0


def _named(cells: list[str], paths: Sequence[str]) -> list[str]:
    """The columns' names, as the mapping spells them where only one can be meant."""
    names = [cell.strip() for cell in cells]
    folded = [_folded(name) for name in names]
    spelled = {_folded(path): path for path in paths if path not in names}
    return [
        spelled.get(fold, name) if folded.count(fold) == 1 else name for name, fold in zip(names, folded, strict=True)
    ]


def _plain_cells(written: list[str], columns: int, delimiter: str) -> list[pa.ChunkedArray] | None:
    """The cells by column, read by Arrow; None where a row has too many or too few, or spans lines."""
    if not written or not columns or any(f'{delimiter} "' in line for line in written):
        return None
    names = [str(place) for place in range(columns)]
    try:
        table = pa_csv.read_csv(
            pa.BufferReader("\n".join(written).encode()),
            pa_csv.ReadOptions(column_names=names),
            pa_csv.ParseOptions(delimiter=delimiter),
            pa_csv.ConvertOptions(column_types=dict.fromkeys(names, pa.string())),
        )
    except pa.ArrowInvalid:
        return None
    return table.columns if len(table) == len(written) else None


def _any_cells(
    rows: Any, lines: Int64, columns: int, rejects: Rejects
) -> tuple[list[pa.Array], NDArray[np.int64]]:  # fmt: skip
    """The cells by column, and the place of the line on which each row begins; rows that do not fit are set aside."""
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
            reason = "the row has not as many cells as there are columns"
            rejects.add(int(lines[place]), reason, rows.dialect.delimiter.join(cells))
    columns_of = list(zip(*kept, strict=True)) if kept else [()] * columns
    return [pa.array(column, pa.string()) for column in columns_of], np.array(places, np.int64)
