"""A table that already has columns: Parquet or a data frame.

Only rows to quote, and nested columns other than plain lists and clocks, become JSON.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import cache
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
lazy import duckdb
lazy import msgspec

from tracekit.base.arrays import Int64, concat
from tracekit.base.exact_json import EXACT
from tracekit.errors import TracekitError
from tracekit.inputs.parse.json.steps import EACH, Step, enters_variant, first_names, steps_of
from tracekit.inputs.parse.values import Values, spell_instants
from tracekit.inputs.read.tables.cells import build_columns
from tracekit.inputs.read.tables.json_table import columns_in
from tracekit.inputs.read.tables.table import LogTable, Needs
from tracekit.trace.building.assemble import validate_columns
from tracekit.trace.building.printed import NAMED_CLOCKS
from tracekit.trace.columns import is_list, is_text, matching, numbers_of
from tracekit.trace.tables.arrow_types import plain

SAMPLE = 10_000
"""This many rows show whether a dictionary of a column's numbers would pay."""


class ArrowTable(LogTable):
    """Each row means what it would mean as a JSON object.

    at: the location to name in errors.
    """

    typed = True
    has_lines = False

    def __init__(self, table: pa.Table, at: str, needs: Needs) -> None:
        require_rows(table, at)
        super().__init__(np.arange(1, len(table) + 1), table, {}, needs)
        self._at = at
        self._names = sorted(table.column_names)
        self._load(needs.paths)

    @property
    def texts(self) -> pa.Array:
        """Each row as JSON."""
        return json_objects(self._records, self._at)

    def texts_at(self, rows: Int64) -> pa.Array:
        """Returns some rows as JSON."""
        return json_objects(self._records.take(rows), self._at)

    def column(self, path: str) -> Values:
        """Returns each row's value at a path."""
        if not self.is_corrected(path):
            self._load([path])
        return super().column(path)

    def _load(self, paths: Iterable[str]) -> None:
        missing = [path for path in dict.fromkeys(paths) if path not in self.columns]
        self.columns |= build_columns(self._build, missing, len(self))

    def _build(self, path: str) -> Values:
        table = self._records
        names = sorted(first_names([path]).intersection(self._names))
        if not names and enters_variant(path):
            names = self._names
        if not names:
            return Values.absent(len(self))
        if names == [path] and (values := self._hand_over(path)) is not None:
            return values
        if path in self.needs.lists and len(names) == 1 and table[names[0]].type.num_fields:
            steps = () if names == [path] else steps_of(path)[1:]
            lists = _as_lists(plain(_in_one_chunk(table[names[0]])), steps)
            if lists is not None:
                return Values.of_lists(lists)
        # Floats have no spelling here, so only JSON inside a string is taken verbatim.
        has_spelling = all(is_text(table[name].type) for name in names)
        needs = Needs([path], self.needs.bulk, self.needs.verbatim if has_spelling else ())
        return columns_in(json_objects(table.select(names), self._at), needs)[path]

    def _hand_over(self, name: str) -> Values | None:
        """Returns a column of strings, numbers or times without a detour through JSON."""
        cells = self._records[name]
        is_bulk = name in self.needs.bulk
        if is_bulk and pa.types.is_timestamp(cells.type):
            return Values.of_numbers(_in_one_chunk(cells), bulk=True)
        cells = cells if is_text(cells.type) else _simplify(cells)
        if is_text(cells.type):
            return Values.of_texts(cells).without_unused()
        if cells.type == pa.int64() or (cells.type == pa.float64() and _are_small(cells)):
            is_varied_data = (
                name in self.needs.verbatim and len(cells[:SAMPLE].unique()) > SAMPLE // 10
            )
            return Values.of_numbers(cells, bulk=is_bulk or is_varied_data)
        return None


def _as_lists(cells: pa.Array, steps: Sequence[Step]) -> pa.Array | None:
    """Follows a path such as ``log[].term`` to lists, or to clocks as maps.

    Returns None if the cells are anything else.
    """
    kind = cells.type
    if pa.types.is_struct(kind) and steps:
        is_member = kind.get_field_index(steps[0].name) >= 0
        return _as_lists(pc.struct_field(cells, [steps[0].name]), steps[1:]) if is_member else None
    with suppress(pa.ArrowException):
        if pa.types.is_struct(kind) and all(map(_is_number, kind)) and kind.num_fields:
            counts = np.stack([one.cast(pa.int64()).fill_null(0) for one in cells.flatten()], 1)
            names = pa.array([field.name for field in kind])
            names = names.take(np.tile(np.arange(kind.num_fields), len(cells)))
            offsets = np.arange(len(cells) + 1, dtype=np.int32) * kind.num_fields
            maps = pa.MapArray.from_arrays(offsets, names, counts.ravel())
            return maps.take(pa.array(np.arange(len(cells)), mask=numbers_of(cells.is_null())))
        if pa.types.is_map(kind) and not steps and _is_number(kind.item_field):
            return cells.cast(NAMED_CLOCKS)
        if not is_list(kind) or (steps and steps[0].place != EACH):
            return None

        members = cells.flatten()
        if pa.types.is_struct(members.type) and not steps:
            return cells
        for step in steps[1:]:
            members = pc.struct_field(members, [step.name])
        if is_text(members.type) or _is_number(members):
            members = members.cast(pa.string() if is_text(members.type) else pa.int64())
            lengths = numbers_of(pc.list_value_length(cells).fill_null(0))
            offsets = pa.array(concat(0, np.cumsum(lengths)), pa.int32())
            return pa.ListArray.from_arrays(offsets, members, mask=cells.is_null())
    return None


def _is_number(typed: pa.Field | pa.Array) -> bool:
    return bool(pa.types.is_integer(typed.type) or pa.types.is_floating(typed.type))


def _in_one_chunk(cells: pa.ChunkedArray) -> pa.Array:
    return cells.chunk(0) if cells.num_chunks == 1 else cells.combine_chunks()


def _are_small(numbers: pa.Array) -> bool:
    return bool((pc.max(pc.abs(numbers)).as_py() or 0) < EXACT)


def require_rows(table: pa.Table, at: str) -> None:
    """Raises TracekitError TK201 if a table is empty, and like `validate_columns`."""
    if not table.num_rows or not table.num_columns:
        raise TracekitError(
            "TK201", "the table is empty", at=at, want="a row for each event or operation"
        )
    validate_columns(table.column_names, at)


def _simplify(column: pa.ChunkedArray) -> pa.Array:
    """Spells times with all their digits, widens numbers, and removes those JSON cannot hold."""
    array = plain(_in_one_chunk(column))
    kind = array.type
    if pa.types.is_timestamp(kind):
        return spell_instants(array)
    if pa.types.is_duration(kind):
        return pc.binary_join_element_wise(array.cast(pa.int64()).cast(pa.string()), kind.unit, "")
    if pa.types.is_floating(kind):
        array = array.cast(pa.float64())
        array = pc.if_else(pc.is_finite(array), array, None)
    elif not pa.types.is_integer(kind):
        return array
    try:
        return array.cast(pa.int64())  # pandas turns integers with gaps into floats
    except pa.ArrowInvalid:
        return array


def json_objects(table: pa.Table, at: str) -> pa.Array:
    """Returns each row as a JSON object. Raises TracekitError TK104 if a type has no such form."""
    parts: list[pa.Array | pa.Scalar] = []
    for name, column in zip(table.column_names, table.columns, strict=True):
        opening = "," if parts else "{"
        parts.append(_large(f"{opening}{msgspec.json.encode(name).decode()}:"))
        parts.append(_json_values(_simplify(column), at).cast(pa.large_string()).fill_null("null"))
    return pc.binary_join_element_wise(*parts, _large("}"), _large(""))


def _large(text: str) -> pa.Scalar:
    return pa.scalar(text, pa.large_string())


def _json_values(array: pa.Array, at: str) -> pa.Array:
    kind = array.type
    if pa.types.is_integer(kind) or pa.types.is_floating(kind) or pa.types.is_boolean(kind):
        return array.cast(pa.large_string())
    if is_text(kind):
        array = array.cast(pa.large_string())
        if not matching(array.drop_null(), r"[\x00-\x1f]").any():
            escaped = pc.replace_substring(pc.replace_substring(array, "\\", "\\\\"), '"', '\\"')
            return pc.binary_join_element_wise(_large('"'), escaped, _large('"'), _large(""))
    if is_list(kind) and pa.types.is_integer(kind.value_type) and not array.flatten().null_count:
        # Casting a slice would convert the members of all other rows too.
        lists = pa.concat_arrays([array]).cast(pa.large_list(pa.large_string()))
        members = pc.binary_join(lists, _large(","))
        return pc.binary_join_element_wise(_large("["), members, _large("]"), _large(""))
    with _database().cursor() as session:
        try:
            session.register("log", pa.table({"cell": array}))
            return session.sql("SELECT to_json(cell) FROM log").to_arrow_table()[0].combine_chunks()
        except duckdb.Error as error:
            raise TracekitError(
                "TK104", "a column has a type that cannot be read", at=at, found=str(error)
            ) from None


@cache
def _database() -> Any:
    """Returns one in-memory database for all tables.

    Opening it takes longer than reading a small table.
    """
    return duckdb.connect()
