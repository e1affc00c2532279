"""A value that a log spells ``1.0`` is 1 in the trace.

The reason is that pandas and many others write integers that way.

The spelling moves to a column of its own. It counts only if the run also writes ``1``
(`tracekit.history.numerals`).
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.trace.columns import Column, from_arrow, matching, numbers_of
from tracekit.trace.trace import VALUE_SPELLING, Trace

INTEGER = r"^(?:0|-?[1-9][0-9]{0,17})$"


def without_zero_fractions(texts: pa.Array) -> pa.Array:
    """Rewrites each ``1.0`` in JSON as ``1``.

    Strings, and text that is not JSON, stay as they are.
    """
    shortened = pc.replace_substring_regex(
        texts, r'("(?:[^"\\]|\\.)*")|(?:-(0)|(\d))\.0+(\s*(?:$|[,\]}]))', r"\1\2\3\4"
    )
    return pc.if_else(
        pc.match_substring_regex(texts, r"^\s*[\[{]|^-?(?:0|[1-9]\d*)\.0+$"), shortened, texts
    )


def with_texts(column: Column, texts: pa.Array, *, as_integers: bool) -> Column:
    """Replaces a column's distinct strings, of which some may become equal.

    as_integers: if that is what all are.
    """
    if as_integers and matching(texts, INTEGER).all():
        return Column(np.append(numbers_of(texts.cast(pa.int64())), 0)[column.values], column.valid)
    return _column_of(replace(column, texts=texts).to_arrow())


def set_spelling_aside(value: Column, *, as_integers: bool) -> dict[str, Column]:
    """Returns `value` without zero fractions, and `VALUE_SPELLING` for the rows that had one."""
    texts = without_zero_fractions(value.texts)
    has_changed = np.append(numbers_of(pc.not_equal(texts, value.texts)), False)[value.values]
    if not has_changed.any():
        return {"value": value}
    spelling = Column(np.where(has_changed, value.values, -1), has_changed, value.texts)
    return {"value": with_texts(value, texts, as_integers=as_integers), VALUE_SPELLING: spelling}


def restore_spelling(trace: Trace) -> Trace:
    """Undoes `set_spelling_aside`, except in rows whose value has been changed since."""
    columns = dict(trace.columns)
    spelling = columns.pop(VALUE_SPELLING, None)
    value = trace.get("value")
    if value is not None and isinstance(spelling, Column) and spelling.texts is not None:
        texts = value.to_arrow().cast(pa.string())
        shortened = (
            replace(spelling, texts=without_zero_fractions(spelling.texts))
            .to_arrow()
            .cast(pa.string())
        )
        is_same = pc.equal(shortened, texts).fill_null(False)
        columns["value"] = _column_of(
            pc.if_else(is_same, spelling.to_arrow().cast(pa.string()), texts)
        )
    return replace(trace, columns=columns)


def _column_of(texts: pa.Array) -> Column:
    column = from_arrow(texts)
    assert isinstance(column, Column), "strings are not lists"
    return column
