"""The cells of some records, which are the same in every container.

    node,granted,data.to        {"node": 2, "granted": true, "data": {"to": null}}
    2,true,

Both records have ``2`` in `node`, ``true`` in `granted`, and an empty cell in `data.to`. Cells are
strings, because CSV has nothing else.
"""

import re
import textwrap
from collections.abc import Collection, Iterator
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import exact_json
from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.spelling import letters_of
from tracekit.base.words import clean, shorten
from tracekit.inputs.parse.json.records import parse_object
from tracekit.inputs.parse.values import Values, spell_instants, with_strings
from tracekit.inputs.read.tables.table import LogTable, parse_embedded
from tracekit.trace.columns import matching

NULL = "null"
EMPTY = ("", NULL, "NULL")
SAMPLE = 200
MAX_DEPTH = 4
MAX_COLUMNS = 200


class RecordTable:
    """The records among the rows of a log. Other rows, such as a header, have only empty cells.

    Attributes
    ----------
    table: the records alone.
    names: the outermost columns.
    is_damaged: which of the other rows look like a record that could not be read.
    is_layout: which are part of the table all the same, as the rest of a long cell is.
    header, delimiter: how the rows of a CSV file are split.
    """

    def __init__(self, table: LogTable, names: Collection[str], is_record: Bool) -> None:
        self.table = table
        self.names = list(names)
        self.is_record = is_record
        self.is_damaged = np.zeros(len(is_record), np.bool_)
        self.is_layout = np.zeros(len(is_record), np.bool_)
        self.header: list[str] = []
        self.delimiter = ""
        self._cells: dict[str, Values] = {}

    def __len__(self) -> int:
        return len(self.is_record)

    @property
    def is_csv(self) -> bool:
        """Whether only a header names the cells."""
        return not self.table.typed

    @property
    def is_json(self) -> bool:
        """Whether each record has keys of its own."""
        return self.table.typed and self.table.has_lines

    def has(self, name: str) -> bool:
        """Whether a column exists."""
        return self.spell(name) in self.names or bool(self.cells(name).present.any())

    def cells(self, name: str) -> Values:
        """Returns each row's cell. A null is absent, and a list or an object is JSON."""
        if name not in self._cells:
            column = as_strings(self.table.column(self.spell(name)))
            self._cells[name] = self._nest(name) or column.spread(self.is_record)
        return self._cells[name]

    def _nest(self, name: str) -> Values | None:
        """Rebuilds an object of numbers that was flattened, as `clock.a` and `clock.b` are."""
        parts = sorted(part for part in self.names if part.startswith(f"{name}."))
        if not parts or name in self.names:
            return None
        members = []
        for part in parts:
            key = exact_json.dumps(part.removeprefix(f"{name}."))
            numbers = as_ids(self.cells(part)).texts()
            members.append(pc.binary_join_element_wise(f",{key}:", numbers, "").fill_null(""))
        joined = Values.joined(members)
        return joined.map(lambda text: f"{{{text[1:]}}}" if text else None)

    def is_empty(self, name: str) -> Bool:
        """Returns which rows have nothing in a column."""
        cells = self.cells(name)
        return ~cells.present | cells.among(EMPTY)

    def is_null(self, name: str, rows: Int64) -> Bool:
        """Returns which of some empty cells say that they are null, as opposed to nothing at all."""
        is_null = self.cells(name).take(rows).among((NULL,))
        if self.is_csv or not len(rows):
            return is_null
        name = self.spell(name)
        if not self.is_json and (name in self.names or "." not in name):
            return np.full(len(rows), name in self.names)
        return is_null | have_null(self.table.texts_at(self._positions[rows]), name)

    def sample(self, rows: Int64) -> list[dict[str, Any]]:
        """Returns the filled cells of a few of some records, by their paths."""
        rows = rows[self.is_record[rows]]
        if len(rows) > SAMPLE:  # Even steps could miss a kind of row that takes turns with others.
            rows = rows[unique(np.arange(SAMPLE) ** 2 * (len(rows) - 1) // (SAMPLE - 1) ** 2)]
        if self.is_csv:
            columns = {name: self.cells(name).take(rows).texts() for name in self.names}
            records = pa.table(columns).to_pylist()
        else:
            texts = self.table.texts_at(self._positions[rows]).to_pylist()
            records = [parse_object(text.encode()) or {} for text in texts]
        return [dict(flatten(record)) for record in records]

    def list_filled(self, rows: Int64) -> list[str]:
        """Returns the paths of the columns that a sample of some records fills."""
        paths = dict.fromkeys(path for record in self.sample(rows) for path in record)
        return list(paths)[:MAX_COLUMNS]

    @cached_property
    def sampled(self) -> list[dict[str, Any]]:
        """The `sample` of all records."""
        return self.sample(np.arange(len(self)))

    @cached_property
    def examples(self) -> dict[str, list[Any]]:
        """Some cells of each column that a sample of all records fills."""
        examples: dict[str, list[Any]] = {}
        for record in self.sampled:
            for path, cell in record.items():
                if path in examples or len(examples) < MAX_COLUMNS:
                    examples.setdefault(path, []).append(cell)
        return examples

    @cached_property
    def _positions(self) -> Int64:
        return np.cumsum(self.is_record) - 1

    def spell(self, name: str) -> str:
        """Returns the table's own spelling of a name, such as ``Node ID`` for ``node_id``."""
        outer = re.split(r"[.\[]", name)[0]
        if name in self.names or outer in self.names:
            return name
        spellings = {letters_of(own): own for own in reversed(self.names)}
        is_in_list = "[" in name
        if not is_in_list and letters_of(name) in spellings:
            return spellings[letters_of(name)]
        return spellings.get(letters_of(outer), outer) + name.removeprefix(outer)


def flatten(record: dict[str, Any], *outer: str) -> Iterator[tuple[str, Any]]:
    """Yields the filled cells of a record, each with its path."""
    for name, written in record.items():
        cell = parse_embedded(written, exact=True)
        if isinstance(cell, dict) and len(outer) < MAX_DEPTH:
            yield from flatten(cell, *outer, name)
        elif cell is not None and cell not in EMPTY:
            yield ".".join([*outer, name]), cell


def describe_filled(columns: Collection[str]) -> str:
    """Lists the columns from which some rows could get a field."""
    text = shorten(f"such rows fill these columns: {', '.join(columns)}", 500)
    return "\n".join(textwrap.wrap(clean(text), 88))


def have_null(objects: pa.Array, path: str) -> Bool:
    """Returns which JSON objects have null under the last key of a path."""
    return matching(objects, rf'"{re.escape(path.rpartition(".")[2])}\\?"\s*:\s*null')


def as_strings(values: Values) -> Values:
    """Writes the values of a column as a log would."""
    if values.is_text:
        return values
    if values.are_instants:
        return Values(values.codes, spell_instants(values.distinct))
    if isinstance(values.distinct, pa.Array):
        texts = values.distinct.cast(pa.string())
        if pa.types.is_integer(values.distinct.type) or not matching(texts, "e").any():
            return Values(values.codes, texts)
    return values.map(lambda item: item if isinstance(item, str) else exact_json.dumps(item))


def as_ids(cells: Values) -> Values:
    """Undoes how pandas writes values: ``2.0`` is ``2``, and ``True`` is ``true``."""
    texts = cells.distinct
    if pc.ends_with(texts, ".0").true_count:
        texts = pc.replace_substring_regex(texts, r"^(-?\d+)\.0$", r"\1")
    is_truth = pc.is_in(texts, pa.array(["True", "False", "TRUE", "FALSE"]))
    if is_truth.true_count:
        texts = pc.if_else(is_truth, pc.ascii_lower(texts), texts)
    return cells if texts is cells.distinct else with_strings(cells, texts)
