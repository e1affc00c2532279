"""Finds what a table declares, also after pandas has saved it, and notices removed rows.

pandas and Arrow keep a table's metadata when they filter its rows. The metadata therefore says how
many rows it was written for.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

import numpy as np
import pyarrow as pa

from tracekit.errors import TracekitError
from tracekit.trace.building.cell_types import as_integers
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.provenance.marks import SAMPLED
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import FILTERED, ROW_COUNT, SetAsides, Trace

PANDAS_ATTRS = "PANDAS_ATTRS"
"""The key under which pandas saves a frame's `attrs` in a Parquet file, and looks for them."""
INTEGERS = "tracekit.integers"
"""The entry of `attrs` that lists the integer columns with gaps, which pandas reads as floats."""
DECODED = "tracekit.decoded"
"""The entry of `attrs` that says that `value` holds the values themselves, and not their JSON."""
MAX_DIGITS = 18


def with_pandas_attrs(table: pa.Table, declared: Mapping[str, str]) -> pa.Table:
    """Sets a table's metadata, with a copy that `pandas.read_parquet` puts into `attrs`."""
    integers = [field.name for field in table.schema if pa.types.is_integer(field.type)]
    with_gaps = [name for name in integers if table[name].null_count]
    attrs = {**declared, INTEGERS: json.dumps(with_gaps)}
    return table.replace_schema_metadata({**declared, PANDAS_ATTRS: json.dumps(attrs)})


def restore_integers(
    declared: Mapping[str, str], columns: Mapping[str, AnyColumn]
) -> dict[str, AnyColumn]:
    """Returns the columns that pandas made floats as integers, unless it may have rounded them."""
    restored: dict[str, AnyColumn] = {}
    for name in map(str, _parse(declared.get(INTEGERS), list)):
        column = columns.get(name)
        if isinstance(column, Column) and column.dtype == np.float64:
            with suppress(ValueError):
                restored[name] = as_integers(column)
    return restored


def restore_quotes(
    declared: Mapping[str, str], columns: Mapping[str, AnyColumn]
) -> dict[str, AnyColumn]:
    """Returns decoded strings as JSON, so that the string ``1`` does not become a number."""
    value = columns.get("value")
    if DECODED not in declared or not isinstance(value, Column) or value.texts is None:
        return {}
    quoted = [json.dumps(text, ensure_ascii=False) for text in value.texts.to_pylist()]
    return {"value": replace(value, texts=pa.array(quoted, pa.string()))}


def range_indexes(schema: pa.Schema) -> dict[str, range]:
    """Returns the named index of a frame if its numbers are evenly spaced.

    pandas then saves only their range, and no column.
    """
    saved = _parse((schema.metadata or {}).get(b"pandas", b"").decode("utf-8", "replace"), dict)
    with suppress(KeyError, TypeError, ValueError):
        (index,) = saved["index_columns"]
        if isinstance(index["name"], str) and index["name"] not in schema.names:
            return {index["name"]: range(index["start"], index["stop"], index["step"])}
    return {}


def declarations_in(schema: pa.Schema) -> dict[str, str]:
    """Returns tracekit's entries in a schema's metadata, or else in the `attrs` of its frame."""
    metadata = {
        key.decode(): text.decode("utf-8", "replace")
        for key, text in (schema.metadata or {}).items()
    }
    if declared := own_entries(metadata):
        return declared

    saved_by_pandas = _parse(metadata.get(PANDAS_ATTRS), dict)
    attrs = saved_by_pandas or _parse(metadata.get("pandas"), dict).get("attributes")
    declared = own_entries(attrs) if isinstance(attrs, dict) else {}
    if ROW_COUNT not in declared:  # Nothing would show that the frame was filtered.
        declared.pop("tracekit.complete", None)
    return declared


def own_entries(entries: Mapping[Any, Any]) -> dict[str, str]:
    """Returns the entries whose keys are tracekit's. Values other than strings become JSON."""
    return {
        _as_string(key): _as_string(value)
        for key, value in entries.items()
        if str(key).startswith("tracekit.")
    }


def _as_string(value: object) -> str:
    if isinstance(value, str):
        value = value.encode("utf-8", "replace")  # Arrow refuses lone surrogates.
    if isinstance(value, bytes):
        return value.decode("utf-8", "replace")
    return json.dumps(value, default=str)


def _parse(text: str | None, kind: type) -> Any:
    """Parses a JSON list or object that came through pandas. Anything else counts as empty."""
    try:
        parsed = json.loads(text or "null")
    except ValueError, RecursionError:
        return kind()
    return parsed if isinstance(parsed, kind) else kind()


def removed_rows(declared: Mapping[str, str], rows: int, place: str) -> SetAsides:
    """Counts the rows that a table has lost since its metadata was written.

    Raises TracekitError TK107 if the declared number is damaged.
    """
    text = declared.get(ROW_COUNT, "0")
    if not text.isdecimal() or len(text) > MAX_DIGITS:
        raise TracekitError(
            "TK107", f"the metadata entry {ROW_COUNT} is not a count", at=place, found=text[:80]
        )
    removed = int(text) - rows
    return SetAsides({FILTERED: removed}) if removed > 0 else SetAsides()


def as_filtered(trace: Trace) -> Trace:
    """Withdraws every claim that the trace is complete, since any of its events may be missing."""
    names = [name for name in (*trace.processes, *trace.run.coverage) if name != NEMESIS]
    run = replace(
        trace.run,
        coverage={name: {"start": False, "end": False} for name in names},
        other={SAMPLED: "rows were filtered out of the table", **trace.run.other},
    )
    return replace(trace, run=run, complete=False)
