"""Converts the types that Go, DuckDB, Spark and pandas write into those that a trace has."""

import json
from collections import Counter
from collections.abc import Collection, Sequence
from contextlib import suppress

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc

from tracekit.base.arrays import concat
from tracekit.base.spelling import letters_of
from tracekit.trace.columns import AnyColumn, from_arrow, is_list, is_text, supported
from tracekit.trace.schema import FIELD, REQUIRED

UUID_BYTES = 16
INSTANTS = ("time_ns", "true_time_ns")
ROW_LABELS = r"Unnamed: [\d.]+|__index_level_\d+__"
"""Matches what pandas calls the numbers of a frame's rows once it has saved them."""


def schema_spelling(names: Sequence[str], known: Collection[str] = FIELD) -> list[str]:
    """Respells headings such as ``Process`` or ``Time NS``.

    It does not if the required columns are spelled exactly.
    """
    if set(REQUIRED) <= set(names):
        return list(names)
    by_letters = {letters_of(name): name for name in known}
    spelled = [by_letters.get(letters_of(name), name) for name in names]
    uses = Counter(spelled)
    return [new if uses[new] == 1 else old for old, new in zip(names, spelled, strict=True)]


def needs_conversion(name: str, kind: pa.DataType) -> bool:
    """Whether `as_field` may change a column."""
    return _is_unusual(kind) or _wanted(name, kind) is not None


def as_field(name: str, array: pa.Array) -> pa.Array:
    """Returns a column in the type that the schema gives its name, if no value changes by that."""
    array = plain(array)
    wanted = _wanted(name, array.type)
    if wanted is not None:
        with suppress(pa.ArrowException):
            return _without_nan(array).cast(wanted)
    return array


def without_views(table: pa.Table) -> pa.Table:
    """Converts the strings that polars hands over as views, for which Arrow lacks most functions."""
    for position, field in enumerate(table.schema):
        if "_view" in str(field.type):
            chunks = [plain(chunk) for chunk in table[position].chunks or [pa.nulls(0)]]
            table = table.set_column(position, field.name, pa.chunked_array(chunks))
    return table


def as_column(array: pa.Array) -> AnyColumn:
    """Converts an array of any type to a column."""
    array = plain(array)
    return from_arrow(array if supported(array.type) else as_strings(array))


def as_strings(array: pa.Array) -> pa.Array:
    """Converts a type that no check reads, such as a date or a nested one, so it can be shown."""
    if pa.types.is_temporal(array.type):
        return array.cast(pa.string())
    return pa.array(
        [None if v is None else json.dumps(v, default=repr) for v in array.to_pylist()], pa.string()
    )


def _wanted(name: str, kind: pa.DataType) -> pa.DataType | None:
    types = pa.types
    if (
        name in INSTANTS
        and (types.is_timestamp(kind) or types.is_duration(kind))
        and kind.unit != "ns"
    ):
        return pa.timestamp("ns", kind.tz) if types.is_timestamp(kind) else pa.duration("ns")
    if name == "value" and (types.is_floating(kind) or types.is_boolean(kind)):
        return pa.string()
    return None


def _is_unusual(kind: pa.DataType) -> bool:
    types = pa.types
    if types.is_dictionary(kind):
        return not is_text(kind)
    if types.is_nested(kind):
        return any(_is_unusual(kind.field(position).type) for position in range(kind.num_fields))
    return (
        _is_binary(kind)
        or types.is_decimal(kind)
        or types.is_string_view(kind)
        or hasattr(kind, "storage_type")
    )


def _is_binary(kind: pa.DataType) -> bool:
    types = pa.types
    is_bytes = (
        types.is_binary,
        types.is_large_binary,
        types.is_binary_view,
        types.is_fixed_size_binary,
    )
    return any(test(kind) for test in is_bytes)


def plain(array: pa.Array) -> pa.Array:
    """Converts bytes and UUIDs to strings, and decimals to integers or to lossless strings."""
    kind = array.type
    types = pa.types
    if not _is_unusual(kind):
        return array
    if hasattr(kind, "storage_type"):
        return plain(array.storage)
    if types.is_dictionary(kind):
        return plain(array.dictionary).take(array.indices)
    if types.is_nested(kind):
        return _plain_members(pa.concat_arrays([array]))
    if types.is_decimal(kind):
        return _from_decimals(array)
    if types.is_fixed_size_binary(kind) and kind.byte_width == UUID_BYTES:
        return _from_uuids(array)

    try:
        return array.cast(pa.string())
    except pa.ArrowInvalid:
        encoded = array.cast(pa.large_binary()).dictionary_encode()
        texts = [
            value.decode("utf-8", "backslashreplace") for value in encoded.dictionary.to_pylist()
        ]
        return pa.array(texts, pa.string()).take(encoded.indices)


def _plain_members(array: pa.Array) -> pa.Array:
    kind = array.type
    absent = array.is_null()
    if pa.types.is_struct(kind):
        return pa.StructArray.from_arrays(
            [*map(plain, array.flatten())], [field.name for field in kind], mask=absent
        )
    if pa.types.is_map(kind):
        offsets = pa.array(np.asarray(array.offsets), mask=concat(np.asarray(absent), False))
        return pa.MapArray.from_arrays(offsets, plain(array.keys), plain(array.items))
    if is_list(kind):
        lists = array.cast(pa.large_list(kind.value_type))
        return pa.LargeListArray.from_arrays(lists.offsets, plain(lists.values), mask=absent)
    return array


def _from_decimals(array: pa.Array) -> pa.Array:
    try:
        return array.cast(pa.int64())
    except pa.ArrowInvalid:
        return pc.replace_substring_regex(array.cast(pa.string()), r"\.0+$|(\.\d*[1-9])0+$", r"\1")


def _from_uuids(array: pa.Array) -> pa.Array:
    data = np.frombuffer(array.buffers()[1] or b"", np.uint8)[array.offset * UUID_BYTES :][
        : len(array) * UUID_BYTES
    ]
    digits = np.frombuffer(data.tobytes().hex().encode(), np.uint8).reshape(-1, 2 * UUID_BYTES)
    written = np.insert(digits, [8, 12, 16, 20], ord("-"), axis=1)
    texts = pa.Array.from_buffers(
        pa.binary(written.shape[1]), len(array), [None, pa.py_buffer(written.tobytes())]
    )
    return texts.cast(pa.string()).take(
        pa.array(np.arange(len(array)), mask=np.asarray(array.is_null()))
    )


def _without_nan(array: pa.Array) -> pa.Array:
    return pc.if_else(pc.is_nan(array), None, array) if pa.types.is_floating(array.type) else array
