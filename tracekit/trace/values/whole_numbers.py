"""A value that a log spells ``1.0`` is 1 in the trace.

The reason is that pandas and many others write integers that way.

The spelling moves to a column of its own. It can count only if the run also writes ``1``
(`tracekit.history.numerals`).
"""

from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import concat, factorize
from tracekit.trace.columns import Column, from_scalars, matching, numbers_of
from tracekit.trace.trace import VALUE_SPELLING, Trace

INTEGER = r"^(?:0|-?[1-9][0-9]{0,17})$"


def without_zero_fractions(texts: pa.Array) -> pa.Array:
    """Rewrites each ``1.0`` in JSON as ``1``.

    Strings, and text that is not JSON, stay as they are.
    """
    # Searching is many times faster than replacing.
    has_zeros = matching(texts, r"(?s)^\s*[\[{].*\.0+\s*(?:$|[,\]}])|^-?(?:0|[1-9]\d*)\.0+$")
    if not has_zeros.any():
        return texts
    shortened = pc.replace_substring_regex(
        texts.filter(has_zeros),
        r'("(?:[^"\\]|\\.)*")|(?:-(0)|(\d))\.0+(\s*(?:$|[,\]}]))',
        r"\1\2\3\4",
    )
    return pc.replace_with_mask(texts, pa.array(has_zeros), shortened)


def with_texts(column: Column, texts: pa.Array, *, as_integers: bool) -> Column:
    """Replaces a column's distinct strings, of which some may become equal.

    as_integers: if that is what all are.
    """
    if as_integers and matching(texts, INTEGER).all():
        return Column(concat(numbers_of(texts.cast(pa.int64())), 0)[column.array], column.mask)
    return from_scalars(replace(column, texts=texts).to_arrow())


def set_spelling_aside(value: Column, *, as_integers: bool) -> dict[str, Column]:
    """Returns `value` without zero fractions, and `VALUE_SPELLING` for the rows that had one."""
    texts = without_zero_fractions(value.texts)
    has_changed = concat(numbers_of(pc.not_equal(texts, value.texts)), False)[value.array]
    if not has_changed.any():
        return {"value": value}
    spelling = Column(np.where(has_changed, value.array, -1), has_changed, value.texts)
    return {"value": with_texts(value, texts, as_integers=as_integers), VALUE_SPELLING: spelling}


def restore_spelling(trace: Trace) -> Trace:
    """Undoes `set_spelling_aside`, except in rows whose value has been changed since."""
    columns = dict(trace.columns)
    spelling = columns.pop(VALUE_SPELLING, None)
    value = trace.get("value")
    if value is not None and isinstance(spelling, Column) and spelling.texts is not None:
        columns["value"] = _respell(value, spelling)
    return replace(trace, columns=columns)


def _respell(value: Column, spelling: Column) -> Column:
    if value.texts is None:
        value = from_scalars(value.to_arrow().cast(pa.string()))
    assert value.texts is not None and spelling.texts is not None, "both hold strings"
    rows = np.flatnonzero(value.filled & spelling.filled)
    used, position = factorize(spelling.array[rows])
    spelled = spelling.texts.take(used).cast(value.texts.type)
    shortened = without_zero_fractions(spelled).take(position)
    is_same = numbers_of(pc.equal(shortened, value.texts.take(value.array[rows])))

    codes = value.array.copy()
    codes[rows[is_same]] = len(value.texts) + position[is_same]
    texts = pa.concat_arrays([value.texts, spelled])
    used, codes[value.filled] = factorize(codes[value.filled])
    return Column(codes, value.mask, texts.take(used))
