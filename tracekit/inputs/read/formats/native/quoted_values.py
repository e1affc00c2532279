"""Undoes the second pair of quotes that a value gets when a table is saved as JSON.

In a table, `value` holds JSON text. pandas and DuckDB write that text as a string, so the number
``1`` becomes ``"1"``, and the string ``"a"`` becomes ``"\\"a\\""``.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace

import orjson
import pyarrow as pa

from tracekit.base.statements import Assumed, Statement
from tracekit.trace.columns import AnyColumn, Column, ListColumn, matching
from tracekit.trace.provenance.guesses import Alternative, Guess
from tracekit.trace.trace import Trace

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


def doubt_strings(trace: Trace, unquoted: Mapping[str, AnyColumn]) -> Trace:
    """Lets no verdict rest on strings such as ``"null"``, which may be a read that found nothing."""
    value = unquoted.get("value")
    is_suspect = isinstance(value, Column) and matching(value.texts, r"^null$|^\[").any()
    if not is_suspect and "txn" not in unquoted:
        return trace
    rows = slice(None) if trace.kept is None else trace.kept
    columns = {name: column.take(rows) for name, column in unquoted.items()}
    copy = replace(trace, columns={**trace.columns, **columns})
    advice = "save the table as Parquet or CSV, which keep `value` as it is"
    reading = "the file is a copy of a table, and they are quoted twice"
    other = Alternative(reading, "each holds JSON", advice, lambda: copy)
    guess = Guess(Assumed.READER, "the values are strings", "assumed", advice, [other])
    return replace(trace, inferred=(*trace.inferred, guess))


def _unquote(column: AnyColumn | None) -> Column:
    if not isinstance(column, Column) or not column.texts or not matching(column.texts, '^"').all():
        raise ValueError("not every value is a string")
    texts = []
    for quoted in column.texts:
        texts.append(orjson.loads(quoted.as_py()))
        orjson.loads(texts[-1])
    return column.replace(texts=pa.array(texts, pa.string()))
