"""The columns that a line's right side can use: those of JSON, a table, or ``key=value`` pairs."""

from __future__ import annotations

import re
from collections.abc import Collection
from functools import cached_property

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import exact_json
from tracekit.base.arrays import Int64
from tracekit.base.spelling import letters_of
from tracekit.inputs.parse.lines import joined_lines
from tracekit.inputs.parse.regex.captures import extract_groups, values_of_key
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.descriptions.log import DescribedLog, scatter
from tracekit.inputs.read.descriptions.matching import unquote
from tracekit.inputs.read.language.mapping import Layout
from tracekit.inputs.read.mappings.rows.csv_table import read_csv
from tracekit.inputs.read.tables.cells import column_of
from tracekit.inputs.read.tables.csv_rows import cells_of
from tracekit.inputs.read.tables.dialect import DELIMITERS, MAX_TITLE_LINES
from tracekit.inputs.read.tables.json_table import columns_in
from tracekit.inputs.read.tables.table import LogTable, Needs
from tracekit.trace.columns import matching

COLUMN_NAME = re.compile(r"(?:[A-Za-z_@#][A-Za-z_@.()/-]*(?: [A-Za-z_()/-]+){0,3}\d?)?")
OBJECT = r'(?P<object>\{\s*".*\})'
FEW_LINES = 1000
MAX_KEYS = 64
NULL = "null"


class Columns:
    """Looks up some names in the lines of a log. All values are strings."""

    def __init__(self, log: DescribedLog, names: Collection[str]) -> None:
        self.log = log
        self.names = list(names)

    @cached_property
    def header(self) -> int | None:
        """The row that looks like a table's header, if there is one."""
        texts = [text[:10_000] for text in self.log.texts[: MAX_TITLE_LINES + 1].to_pylist()]
        for row, text in enumerate(texts):
            names = _cells(text, text)
            is_named = sum(map(bool, names)) > 1 and all(map(COLUMN_NAME.fullmatch, names))
            widths = (
                [len(_cells(below, text)) for below in texts[row + 1 : row + 4]] if is_named else []
            )
            if is_named and (len(names) in widths or not widths):
                return row
        return None

    @cached_property
    def table(self) -> LogTable | None:
        """The log as a table, if its header has one of the names.

        Its `lines` count from the header.
        """
        if self.header is None:
            return None
        text = self.log.texts[self.header].as_py()
        cells = set(map(letters_of, _cells(text, text)))
        wanted = [name for name in self.names if letters_of(name) in cells]
        if not wanted:
            return None
        self.log.scope.keep.append(int(self.log.numbers[self.header]))
        data = joined_lines(self.log.texts[self.header :])
        return read_csv(data, Layout("csv"), Needs(wanted), Rejects(self.log.name))

    def at(self, rows: Int64, names: Collection[str]) -> dict[str, Values]:
        """Returns the values in some rows, by name. JSON's null is the string `NULL`."""
        if not names or not len(rows):
            return {name: Values.absent(len(rows)) for name in names}
        if self.table is not None:
            return {
                name: self._from_table(self.table, name).take(rows).without_unused()
                for name in names
            }

        texts = self.log.texts_at(rows)
        is_json = matching(texts, r'^\s*\{\s*"')
        if is_json.all():
            return _from_json(texts, names)
        objects = extract_groups(texts, OBJECT).flatten()[0]
        pairs = {name: _from_pairs(texts, name).only(~is_json) for name in names}
        if objects.null_count == len(objects):
            return pairs

        return {
            name: own.or_else(pairs[name])
            for name, own in _from_json(objects.fill_null("{}"), names).items()
        }

    def list_keys(self, rows: Int64) -> list[str]:
        """Returns the names that some rows may have values for."""
        names = []
        if self.header is not None:
            text = self.log.texts[self.header].as_py()
            names = _cells(text, text)
        texts = self.log.texts_at(rows)
        names += [*_list_json_keys(texts), *_list_pair_keys(texts)]
        return list(filter(str.isidentifier, dict.fromkeys(names)))[:MAX_KEYS]

    def exists(self, name: str) -> bool:
        """Whether the header or any line has a column."""
        if self.table is not None and letters_of(name) in map(letters_of, self.table.names()):
            return True
        return bool(self.at(np.arange(len(self.log)), [name])[name].present.any())

    def _from_table(self, table: LogTable, name: str) -> Values:
        spelled = next(
            (other for other in table.names() if letters_of(other) == letters_of(name)), name
        )
        column = table.column(name if name in table.names() else spelled)
        return scatter([(table.lines - 1 + (self.header or 0), as_strings(column))], len(self.log))


def as_strings(values: Values) -> Values:
    """Writes the values of a column as a log would."""
    if values.is_text:
        return values
    if isinstance(values.distinct, pa.Int64Array):
        return Values(values.codes, values.distinct.cast(pa.string()))
    return values.map(lambda item: item if isinstance(item, str) else exact_json.dumps(item))


def _cells(text: str, header: str) -> list[str]:
    return [cell.strip() for cell in cells_of(text, max(DELIMITERS, key=header.count))]


def _list_json_keys(texts: pa.Array) -> list[str]:
    """Returns the strings that a colon follows, at any depth."""
    pieces = pc.split_pattern(texts, '"').flatten()
    is_after_key = pc.starts_with(pc.ascii_ltrim_whitespace(pieces[1:]), ":")
    return list(pieces[:-1].filter(is_after_key).unique().to_pylist())


def _list_pair_keys(texts: pa.Array) -> list[str]:
    """Returns the words that an equals sign follows."""
    words = pc.ascii_split_whitespace(texts.filter(pc.match_substring(texts, "="))).flatten()
    pairs = words.filter(pc.match_substring(words, "="))
    starts = pc.list_element(pc.split_pattern(pairs, "=", max_splits=1), 0).unique()
    return list(pc.replace_substring_regex(starts, r"^.*\W", "").unique().to_pylist())


def _from_json(objects: pa.Array, names: Collection[str]) -> dict[str, Values]:
    columns = {}
    for name, values in columns_in(objects, Needs(list(names), verbatim=names)).items():
        is_null = np.zeros(len(values), np.bool_)
        if not values.present.all():
            is_null = matching(objects, rf'"{re.escape(name.rpartition(".")[2])}"\s*:\s*null')
        columns[name] = as_strings(values).or_else(Values.constant(NULL, len(values)).only(is_null))
    return columns


def _from_pairs(texts: pa.Array, name: str) -> Values:
    # A sample of every log is searched for each name of a time, and lacks nearly all of them.
    if len(texts) <= FEW_LINES and not pc.match_substring(texts, name).true_count:
        return Values.absent(len(texts))
    cells = pc.cast(values_of_key(texts, name), pa.string())
    values = unquote(column_of(cells, is_bulk=False, keeps_spaces=True))
    if values.present.all():
        return values
    is_empty = matching(texts, rf'(?:^|\s){re.escape(name)}=""')
    return values.or_else(Values.constant("", len(values)).only(is_empty))
