"""Undoes the second pair of quotes that a value gets when a table is saved as JSON.

In a table, `value` holds JSON text. pandas and DuckDB write that text as a string, so the number
``1`` becomes ``"1"``, and the string ``"a"`` becomes ``"\\"a\\""``.
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial

import pyarrow as pa
lazy import msgspec

from tracekit.base.nesting import parse_json
from tracekit.base.statements import Assumed, Statement
from tracekit.trace.columns import AnyColumn, Column, ListColumn, matching
from tracekit.trace.provenance.guesses import Alternative, Guess
from tracekit.trace.trace import Trace

UNQUOTED = Statement(
    Assumed.READER, 'the file is a copy of a table, so the value "1" is the number 1 (assumed)'
)


def unquote_values(columns: Mapping[str, AnyColumn], *, is_copy: bool) -> dict[str, AnyColumn]:
    """Returns `value` and `txn`, each if all its values are strings that hold JSON.

    Unless the file is known to be a copy, one of them must hold null or a list. Others compare
    alike in both readings.
    """
    sign = '^"' if is_copy else r'^"(?:null"|\[)'
    unquoted: dict[str, AnyColumn] = {}
    with suppress(ValueError):
        unquoted["value"] = _unquote(columns.get("value"), sign)
    steps = columns.get("txn")
    if isinstance(steps, ListColumn) and not isinstance(steps.items, Column):
        with suppress(ValueError):
            values = _unquote(steps.items.get("value"), sign)
            unquoted["txn"] = replace(steps, items={**steps.items, "value": values})
    return unquoted


def doubt_strings(trace: Trace, unquoted: Mapping[str, AnyColumn]) -> Trace:
    """Lets no verdict rest on strings such as ``"null"``, which may be a read that found nothing."""
    rows = slice(None) if trace.kept is None else trace.kept
    columns = {name: column.take(rows) for name, column in unquoted.items()}
    as_copy = partial(replace, trace, columns={**trace.columns, **columns})
    advice = "save the table as Parquet or CSV, which keep `value` as it is"
    reading = "the file is a copy of a table, and they are quoted twice"
    other = Alternative(reading, "each holds JSON", advice, as_copy)
    guess = Guess(Assumed.READER, "the values are strings", "assumed", advice, [other])
    return replace(trace, inferred=(*trace.inferred, guess))


def _unquote(column: AnyColumn | None, sign: str) -> Column:
    if not isinstance(column, Column) or not column.texts or column.text(0)[:1] != '"':
        raise ValueError("the values are not strings")
    if not matching(column.texts, sign).any() or not matching(column.texts, '^"').all():
        raise ValueError("the values are not quoted twice")
    texts = []
    for quoted in column.texts:
        texts.append(msgspec.json.decode(quoted.as_py()))
        parse_json(texts[-1].encode())
    return replace(column, texts=pa.array(texts, pa.string()))
