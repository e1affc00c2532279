"""Undoes the second pair of quotes that a value gets when a table is saved as JSON.

In a table, `value` holds JSON text. pandas and DuckDB write that text as a string, so the number
``1`` becomes ``"1"``, and the string ``"a"`` becomes ``"\\"a\\""``.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

import orjson
import pyarrow as pa

from tracekit.base.statements import Assumed, Statement
from tracekit.trace.columns import AnyColumn, Column, ListColumn, matching

UNQUOTED = Statement(
    Assumed.READER, 'the file is a copy of a table, so the value "1" is the number 1 (assumed)'
)


def unquote_values(columns: Mapping[str, AnyColumn]) -> dict[str, AnyColumn]:
    """Returns `value` and `txn`, each if all its values are strings that hold JSON."""
    unquoted: dict[str, AnyColumn] = {}
    with suppress(ValueError):
        unquoted["value"] = _unquote(columns.get("value"))
    steps = columns.get("txn")
    if isinstance(steps, ListColumn) and not isinstance(steps.items, Column):
        with suppress(ValueError):
            values = _unquote(steps.items["value"])
            unquoted["txn"] = steps.replace(items={**steps.items, "value": values})
    return unquoted


def _unquote(column: AnyColumn | None) -> Column:
    if not isinstance(column, Column) or not column.texts or not matching(column.texts, '^"').all():
        raise ValueError("not every value is a string")
    texts = list(map(orjson.loads, column.texts.to_pylist()))
    for text in texts:
        orjson.loads(text)
    return column.replace(texts=pa.array(texts, pa.string()))
