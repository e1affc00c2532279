"""The columns that a line's right side can use: those of JSON, a table, or ``key=value`` pairs."""

import re
from collections.abc import Collection
from dataclasses import replace
from functools import cached_property

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64
from tracekit.inputs.parse.regex.captures import bytes_of, extract_groups, values_of_key
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import unquote
from tracekit.inputs.read.records.finding import OBJECT, STARTS_OBJECT, Rows, read_csv_records
from tracekit.inputs.read.tables.cells import column_of
from tracekit.inputs.read.tables.json_table import columns_in
from tracekit.inputs.read.tables.records import NULL, RecordTable, as_strings, have_null
from tracekit.inputs.read.tables.table import Needs
from tracekit.trace.columns import matching

FEW_LINES = 1000
MAX_KEYS = 64


class Columns:
    """Looks up some names in the lines of a log. All values are strings."""

    def __init__(self, log: DescribedLog) -> None:
        self.log = log

    def at(self, rows: Int64, names: Collection[str]) -> dict[str, Values]:
        """Returns the values in some rows, by name. A null is the string `NULL`."""
        if not names or not len(rows):
            return {name: Values.absent(len(rows)) for name in names}
        if records := self._find_records(rows):
            return {name: _with_nulls(records, name, rows) for name in names}

        texts = self.log.texts_at(rows)
        if b"{" not in bytes_of(texts)[0].tobytes():  # That spares two slow searches.
            return {name: _from_pairs(texts, name) for name in names}
        is_json = matching(texts, STARTS_OBJECT)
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

    def cells_at(self, rows: Int64, names: Collection[str]) -> dict[str, Values]:
        """Does what `at` does, but leaves out nulls, which not every container can write."""
        if records := self._find_records(rows):
            columns = {name: records.cells(name).take(rows).without_unused() for name in names}
        else:
            columns = self.at(rows, names)
        return {name: cells.only(~cells.among((NULL,))) for name, cells in columns.items()}

    def list_names(self, rows: Int64) -> list[str]:
        """Returns the names of the columns that some rows may have."""
        log = self.log
        names = list(log.header.names) if log.header else []
        if log.has_lines or log.records is None:
            texts = log.texts_at(rows)
            names += [*_list_json_keys(texts), *_list_pair_keys(texts)]
        else:
            names += log.records.names
        return list(filter(str.isidentifier, dict.fromkeys(names)))[:MAX_KEYS]

    def others_at(self, rows: Int64, known: Collection[str]) -> dict[str, Values]:
        """Returns the columns that some rows have beside the known ones."""
        log = self.log
        keys = [key for key in self.list_names(rows) if key not in known]
        if log.header and log.records is None:
            lines = Rows(log.numbers, log.texts)
            log = replace(log, records=read_csv_records(lines, log.header, keys, log.name))
        return Columns(log).at(rows, keys)

    def exists(self, name: str) -> bool:
        """Whether the header or any line has a column."""
        if self.log.records is not None and self.log.records.has(name):
            return True
        return bool(self.at(np.arange(len(self.log)), [name])[name].present.any())

    def _find_records(self, rows: Int64) -> RecordTable | None:
        """Returns the log's records, unless some rows have pairs outside of a JSON object."""
        records = self.log.records
        if records is not None and records.is_json:
            return records if self._is_bare_object[rows].all() else None
        return records

    @cached_property
    def _is_bare_object(self) -> Bool:
        assert self.log.records is not None, "it has objects"
        return self.log.records.is_record & matching(self.log.texts, STARTS_OBJECT)


def _with_nulls(records: RecordTable, name: str, rows: Int64) -> Values:
    cells = records.cells(name).take(rows).without_unused()
    is_null = ~cells.present
    is_null[is_null] = records.is_null(name, rows[is_null])
    return cells.or_else(Values.constant(NULL, len(rows)).only(is_null))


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
            is_null = have_null(objects, name)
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
