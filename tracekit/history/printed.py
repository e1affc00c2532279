"""Reads the values whose meaning only the calls of the whole run show.

    add 500      add 750      read "1,250"      a counter, so this is a number
    append x     append y     read "[x y]"      no piece has a bracket, so this is a list

A reader cannot tell, since the updates and the reads may be in different files.
"""

import re
from collections.abc import Callable
from dataclasses import replace
from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, concat
from tracekit.base.statements import Assumed
from tracekit.english.calls import ARITHMETIC, READS
from tracekit.history.canonical import BARE_LIST, GROUPED, LOCAL_NUMBER, json_text, value_columns
from tracekit.history.numerals import is_arithmetic
from tracekit.history.value_uses import Uses, uses_by_column
from tracekit.trace.building.printed import as_scalar_or_string
from tracekit.trace.columns import Column, matching
from tracekit.trace.provenance.guesses import IS_WRONG, VIOLATION, Alternative, Guess
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.trace.values.whole_numbers import restore_spelling, with_texts

MAY_BE_DECIMAL = r'^"?-?\d+[.,]\d{3}"?$'
PLAIN_NUMBER = r"(?:^|[\[,])-?(?:\d{4}|\d+\.\d)"
"""Finds a number that a spreadsheet may spell in another way."""
ADVICE = "write the values as plain numbers, without thousands separators or final zeros"
LIST_ADVICE = "print the lists as JSON"


def settle_printed(trace: Trace, *, has_start: bool) -> Trace:
    """Returns the trace with the lists and numbers that some of its values stand for.

    has_start: whether the model declares an initial value.
    """
    spelled = restore_spelling(trace)
    uses = uses_by_column(spelled, None)["value"]
    value, is_unclear = _with_lists(uses)
    trace = trace if value is uses.value else _with_value(spelled, value)
    if is_unclear:
        evidence = "an appended value has a space or a comma"
        trace = _doubt(trace, "commas separate a list's members", None, evidence, LIST_ADVICE)

    is_grouped = _rows_like(value, GROUPED)
    if (_rows_like(value, r"^-?\d+\.") & ~is_grouped).any():  # Then a point marks decimals.
        is_grouped &= ~_rows_like(value, r"^-?\d+\.\d+$")
    if not is_grouped.any():
        return trace

    ungrouped = _ungroup(value.texts)
    is_amount = is_grouped & is_arithmetic(uses)
    if is_amount.any() and not _may_list_members(value, is_amount):
        is_bare = uses.of_calls(ARITHMETIC) & trace.is_kind(Kind.INVOKE) & ~value.filled
        can_scale = not has_start and not is_bare.any()
        return _settle_amounts(spelled, value, ungrouped, is_amount, can_scale=can_scale)

    # Other values are only compared, so their spelling matters only if the run has both.
    if not _rows_like(value, PLAIN_NUMBER)[~is_grouped].any():
        return trace
    as_numbers = _replace_rows(value, is_grouped, ungrouped)
    chosen = f"{_quote(value, is_grouped)} differs from {_quote(as_numbers, is_grouped)}"
    return _doubt(trace, chosen, partial(_with_value, spelled, as_numbers))


def _ungroup(texts: pa.Array) -> pa.Array:
    """Rewrites each `LOCAL_NUMBER` that is a whole value, or a string in a list, as JSON."""

    def rewrite(number: re.Match[str]) -> str:
        whole, *fraction = re.split(r"[.,](?=\d\d?$)", number[0].strip('"'))
        return ".".join([re.sub(r"[^-\d]", "", whole), *fraction])

    numbers = re.compile(f'"{LOCAL_NUMBER}"|^{LOCAL_NUMBER}$')
    is_grouped = matching(texts, GROUPED)
    rewritten = [numbers.sub(rewrite, text) for text in texts.filter(is_grouped).to_pylist()]
    return pc.replace_with_mask(texts, pa.array(is_grouped), pa.array(rewritten, texts.type))


def _settle_amounts(
    trace: Trace, value: Column, ungrouped: pa.Array, is_amount: Bool, *, can_scale: bool
) -> Trace:
    """Reads a counter. Unless it shows what ``1.250`` is, a violation needs both readings.

    can_scale: whether all amounts are in `value`, so that they can be counted in thousandths.
    """
    likely = _replace_rows(value, is_amount, ungrouped)
    if not _rows_like(value, MAY_BE_DECIMAL)[is_amount].all():
        return _with_value(trace, likely)

    if _rows_like(value, r'000"?$')[is_amount].all():
        whole = pc.replace_substring_regex(value.texts, r'^"?(-?\d+)[.,]000"?$', r"\1")
        other = _replace_rows(value, is_amount, whole)
    elif not can_scale:
        chosen = f"{_quote(value, is_amount)} means {_quote(likely, is_amount)}"
        return _doubt(_with_value(trace, likely), chosen, None)
    else:  # A counter holds only integers, so decimals are counted in thousandths.
        scaled = pc.replace_substring_regex(value.texts, r"^(-?[1-9]\d*)$", r"\1000")
        other = _replace_rows(
            value, value.filled, pc.if_else(matching(value.texts, GROUPED), ungrouped, scaled)
        )
    if _rows_like(value, r"\.000$")[is_amount].all():  # Databases print integers in this way.
        likely, other = other, likely
    chosen = f"{_quote(value, is_amount)} means {_quote(likely, is_amount)}"
    return _doubt(_with_value(trace, likely), chosen, partial(_with_value, trace, other))


def _may_list_members(value: Column, rows: Bool) -> bool:
    """Whether a value is like ``100,200`` beside ``100`` and ``200``, which may be a set's."""
    assert value.texts is not None, "the values are strings"
    written = set(value.texts.to_pylist())
    grouped = value.texts.take(np.unique(value.array[rows])).to_pylist()
    return any(written.issuperset(re.findall(r"\d+", text)) for text in grouped)


def _doubt(
    settled: Trace,
    chosen: str,
    reread: Callable[[], Trace] | None,
    evidence: str = "a point or a comma may separate thousands or decimals",
    advice: str = ADVICE,
) -> Trace:
    """Notes a guess. Without `reread`, no violation that depends on the values stands."""
    other = Alternative(
        IS_WRONG, evidence, advice, reread, reverses=(VIOLATION,), fields=("value",)
    )
    guess = Guess(Assumed.READER, chosen, "assumed", advice, [other])
    return replace(settled, inferred=tuple(dict.fromkeys((*settled.inferred, guess))))


def _with_lists(uses: Uses) -> tuple[Column, bool]:
    """Reads ``[x y]`` and ``[x, y]`` as lists, if they are read after appends without a bracket.

    It also returns whether a piece may contain the separator, so that the split may be wrong.
    """
    value = uses.value
    is_read = uses.of_calls(READS)
    is_list = is_read & _rows_like(value, BARE_LIST)
    is_piece = uses.of_calls("append") & uses.is_argument
    if not is_list.any() or not is_piece.any() or _rows_like(value, r"\[")[~is_read].any():
        return value, False

    assert value.texts is not None, "the values are strings"
    have_spaces = _rows_like(value, " ")[is_piece].any()
    lists = []
    for text in value.texts.to_pylist():
        words = re.split(", ?" if have_spaces or "," in text else " ", text[2:-2])
        lists.append(json_text([as_scalar_or_string(word) for word in words]))
    has_comma = _rows_like(value, ",")
    is_unclear = has_comma[is_piece].any() or (have_spaces and not has_comma[is_list].any())
    return _replace_rows(value, is_list, pa.array(lists)), bool(is_unclear)


def _rows_like(value: Column, pattern: str) -> Bool:
    is_like: Bool = concat(matching(value.texts, pattern), False)[value.array]
    return value.filled & is_like


def _quote(value: Column, rows: Bool) -> str:
    """Returns the value of the first of some rows."""
    return str(value.at(int(rows.argmax()))).strip('"')


def _replace_rows(value: Column, rows: Bool, new_texts: pa.Array) -> Column:
    """Gives some rows the new form of their value. new_texts: one for each distinct string."""
    assert value.texts is not None, "the values are strings"
    texts = pa.concat_arrays([value.texts, new_texts.cast(value.texts.type)])
    codes = np.where(rows, value.array + len(value.texts), value.array)
    return Column(codes, value.mask, texts).compacted()


def _with_value(spelled: Trace, value: Column) -> Trace:
    columns = value_columns(with_texts(value, value.texts, as_integers=True), as_integers=True)
    return replace(spelled, columns={**spelled.columns, **columns})
