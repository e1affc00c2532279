"""Decides which spellings of a number are the same value in a run.

A store may return 1.0 for 1, so two spellings of one number are usually one value. They stay apart
if:

- the run writes both to one key, as with the releases 1.1 and 1.10;
- the run also has values that are text, such as 1.0.3, and they differ by more than a final ``.0``;
  or
- they are different numbers, which only rounding to a float would make equal.

Only the whole run can tell, since each client may have a log of its own. Checks compare canonical
JSON, so a spelling that must stay apart from the canonical one becomes a string.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from decimal import Context, Decimal
from functools import cached_property, partial
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import exact_json
from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.exact_json import NUMBER
from tracekit.base.statements import Assumed, Statement
from tracekit.history.canonical import canonical, json_text
from tracekit.history.operations import pair_calls
from tracekit.order.program import ProgramOrder
from tracekit.trace.columns import Column, ListColumn, matching, numbers_of
from tracekit.trace.guesses import PASS, Alternative, Guess
from tracekit.trace.schema import Kind
from tracekit.trace.steps import recorded_steps
from tracekit.trace.trace import Trace
from tracekit.trace.whole_numbers import restore_spelling, with_texts, without_zero_fractions

WRITES = "w|write|put|update|set|setnx|getset|replace|cas|append|add|broadcast|enq|enqueue|send|publish|push|insert"
ARITHMETIC = r"inc\w*|dec\w*|transfer|poll"
"""Matches the calls that add up or rank their values, which must then stay numbers."""
NOT_TEXT = rf'^\s*(?:[\[{{]|(?:{NUMBER}|true|false|null|nil|"")?\s*$)'


class Uses(NamedTuple):
    """The values of a run's events or micro-operations. All fields have one entry for each.

    key: a number for the key. is_argument, is_result: whether a client passed the value, or got it
        back.
    """

    value: Column
    f: Column | None
    key: Int64
    is_argument: Bool
    is_result: Bool

    def of_calls(self, names: str) -> Bool:
        """Returns the uses by calls whose names match an expression."""
        if self.f is None or self.f.texts is None:
            return np.zeros(len(self.key), np.bool_)
        is_chosen: Bool = np.append(matching(self.f.texts, f"(?i)^:?(?:{names})$"), False)[
            self.f.values
        ]
        return is_chosen


def settle_numerals(trace: Trace, *, are_numbers: bool) -> Trace:
    """Returns the trace with canonical values, which are equal only if they are the same value.

    are_numbers: the model computes with the values, so their spelling never counts.
    """
    trace = restore_spelling(trace)
    columns = dict(trace.columns)
    notes: list[str] = []

    def keep_apart(uses: Uses) -> Column:
        if are_numbers or uses.value.texts is None:
            return uses.value
        spellings = Spellings(uses)
        column = spellings.keep_apart()
        notes.extend(spellings.notes.values())
        if trace.outline is not None:
            notes.extend(_doubt_part(uses._replace(value=column)))
        return column

    partner = _find_partners(trace)
    events = _uses_in_events(trace, partner)
    if events.value.texts is not None:
        columns["value"] = _canonical_column(keep_apart(events))
    steps = recorded_steps(trace.columns)
    if steps is not None and isinstance(steps.items, dict) and "value" in steps.items:
        values = keep_apart(_uses_in_steps(trace, steps, partner))
        if "txn" in columns or values is not steps.items["value"]:
            columns["txn"] = replace(
                steps, items={**steps.items, "value": _canonical_column(values)}
            )
    return replace(trace, columns=columns, inferred=(*trace.inferred, *dict.fromkeys(notes)))


def _doubt_part(uses: Uses) -> Iterator[Guess]:
    """A part of a run cannot know whether another part writes the second spelling, or has text."""
    if Spellings(uses).respelled:
        advice = "analyze the run without --max-memory or --follow"
        evidence = "the run spells a number in two ways, and was not seen as a whole"
        other = Alternative(
            "they are different values", evidence, advice, reverses=(PASS,), fields=("value", "txn")
        )
        yield Guess(
            Assumed.READER, "two spellings of a number are one value", "assumed", advice, [other]
        )


def _find_partners(trace: Trace) -> Int64:
    """Returns the other row of each row's call, or the row itself if there is none."""
    invoke, completion, _, _ = pair_calls(trace, ProgramOrder.of(trace))
    is_paired = (invoke >= 0) & (completion >= 0)
    partner = np.arange(len(trace))
    partner[invoke[is_paired]] = completion[is_paired]
    partner[completion[is_paired]] = invoke[is_paired]
    return partner


def _are_arguments(trace: Trace, has_value: Bool, partner: Int64) -> Bool:
    """A response only echoes what was written, unless the invocation has left it out."""
    is_invoke = trace.is_kind(Kind.INVOKE)
    is_echo = (is_invoke & has_value)[partner]
    return is_invoke | (trace.is_kind(Kind.OK) & ~is_echo)


def _uses_in_events(trace: Trace, partner: Int64) -> Uses:
    rows = np.arange(len(trace))

    def of_call(name: str) -> Column | None:
        """A response may leave out its function and key."""
        column = trace.get(name)
        return None if column is None else column.take(np.where(column.present, rows, partner))

    value = trace.get("value") or Column(rows, np.zeros(len(rows), np.bool_))
    key = _key_numbers(of_call("key"), len(rows))
    return Uses(
        value,
        of_call("f"),
        key,
        _are_arguments(trace, value.present, partner),
        trace.is_kind(Kind.OK),
    )


def _uses_in_steps(trace: Trace, steps: ListColumn, partner: Int64) -> Uses:
    assert isinstance(steps.items, dict), "micro-operations have members"
    sizes = np.diff(steps.offsets)
    is_argument = np.repeat(_are_arguments(trace, sizes > 0, partner), sizes)
    is_result = np.repeat(trace.is_kind(Kind.OK), sizes)
    key = _key_numbers(steps.items.get("key"), len(is_result))
    return Uses(steps.items["value"], steps.items.get("f"), key, is_argument, is_result)


def _key_numbers(key: Column | None, rows: int) -> Int64:
    if key is None:
        return np.zeros(rows, np.int64)
    return np.where(key.present, key.values, -1).astype(np.int64)


def _canonical_column(column: Column) -> Column:
    """Rewrites values as canonical JSON, or as integers if that is what they all are."""
    if column.texts is None:
        return column
    column = canonical(with_texts(column, without_zero_fractions(column.texts), as_integers=True))
    return column if column.texts is None else with_texts(column, column.texts, as_integers=True)


class Spellings:
    """The numbers that a column of values spells in several ways.

    notes: for each reason that has kept two spellings apart, a statement with an example.
    """

    def __init__(self, uses: Uses) -> None:
        self.uses = uses
        self.codes = uses.value.values
        self.texts: pa.Array = uses.value.texts
        self.notes: dict[str, Statement] = {}

    def keep_apart(self) -> Column:
        """Returns the column with a string for each numeral that is not spelled canonically."""
        column = self.uses.value
        if not len(self._rivals):
            return column
        numbers = [number for _, number in self._written_twice] + list(self._differ_anyway)
        rows = np.flatnonzero(self._having(numbers) & ~self._is_arithmetic)
        if not len(rows):
            return column
        pairs, pair_of_row = np.unique(
            np.stack([self.uses.key[rows], self.codes[rows]]), axis=1, return_inverse=True
        )
        rewritten = [self._rewrite(key, code) for key, code in pairs.T.tolist()]
        codes = self.codes.copy()
        codes[rows] = len(self.texts) + pair_of_row.ravel()
        return Column(
            codes, column.valid, pa.concat_arrays([self.texts, pa.array(rewritten, pa.string())])
        )

    @cached_property
    def _rivals(self) -> pa.Table:
        """Each `numeral` whose `number` has another spelling too.

        Each comes with the `code` of a value that contains it.
        """
        codes = unique(self.codes[self.uses.value.present].astype(np.int64))
        texts = self.texts.take(codes)
        tokens = pc.ascii_split_whitespace(
            pc.replace_substring_regex(texts, r'"(?:[^"\\]|\\.)*"|[\[\]{},:]', " ")
        )
        table = pa.table(
            {"code": codes[numbers_of(pc.list_parent_indices(tokens))], "numeral": tokens.flatten()}
        )
        table = table.filter(pc.match_substring_regex(table["numeral"], f"^{NUMBER}$"))
        numbers = pc.add(table["numeral"].cast(pa.float64()), 0.0)  # Adding turns -0.0 into 0.0.
        return _with_several_spellings(
            table.append_column("number", numbers).filter(pc.is_finite(numbers))
        )

    def _having(self, numbers: list[float]) -> Bool:
        """Returns the uses whose values contain one of the numbers."""
        chosen = self._rivals.filter(
            pc.is_in(self._rivals["number"], pa.array(numbers, pa.float64()))
        )
        return isin(self.codes.astype(np.int64), numbers_of(chosen["code"].combine_chunks()))

    @cached_property
    def _is_written(self) -> Bool:
        return self.uses.of_calls(WRITES) & self.uses.is_argument & self.uses.value.present

    @cached_property
    def _is_arithmetic(self) -> Bool:
        uses = self.uses
        has_no_counter = (
            matching(self.texts, r"^\s*\[").any() or uses.of_calls("contains|set").any()
        )
        computes = uses.of_calls(ARITHMETIC if has_no_counter else f"add|{ARITHMETIC}")
        return isin(uses.key, uses.key[computes])

    @cached_property
    def _written_twice(self) -> set[tuple[int, float]]:
        """Each key and number that is written in two spellings at the same position in a value."""
        written_codes = pa.array(self.codes[self._is_written].astype(np.int64))
        written = self._rivals.filter(pc.is_in(self._rivals["code"], written_codes))
        candidates = _with_several_spellings(written)["number"].unique().to_pylist()
        rows = self._is_written & self._having(candidates)
        writes = np.unique(
            np.stack([self.uses.key[rows], self.codes[rows], self.uses.of_calls("cas")[rows]]),
            axis=1,
        )
        spellings = defaultdict(set)
        for key, code, is_swap in writes.T.tolist():
            with suppress(ValueError, RecursionError):
                value = exact_json.loads(self.texts[code].as_py())
                stored = value[-1] if is_swap and isinstance(value, list) else value
                for position, numeral in _numerals_in(stored):
                    spellings[key, float(numeral), position].add(numeral)
        return {
            (key, number) for (key, number, _), numerals in spellings.items() if len(numerals) > 1
        }

    @cached_property
    def _has_text(self) -> bool:
        """Whether some value that is written or read is text.

        A write's "OK" or an error does not count.
        """
        is_data = self._is_written | (self.uses.is_result & self.uses.of_calls("r|read|get"))
        return bool(np.append(~matching(self.texts, NOT_TEXT), False)[self.codes[is_data]].any())

    @cached_property
    def _differ_anyway(self) -> set[float]:
        """The numbers whose spellings may differ although only one is written."""
        rivals = self._rivals
        is_long = pc.match_substring_regex(rivals["numeral"], r"[\d.]{17}|[eE]-\d{3}")
        numbers = set(rivals["number"].filter(is_long).to_pylist())
        return numbers | self.respelled if self._has_text else numbers

    @cached_property
    def respelled(self) -> set[float]:
        """The numbers with spellings that differ by more than a final ``.0``."""
        shortened = pc.replace_substring_regex(self._rivals["numeral"], r"\.0$", "")
        respelled = _with_several_spellings(self._rivals.set_column(1, "numeral", shortened))
        return set(respelled["number"].to_pylist())

    def _rewrite(self, key: int, code: int) -> str:
        text: str = self.texts[code].as_py()
        try:
            rewritten = json_text(
                exact_json.replace_floats(exact_json.loads(text), partial(self._identify, key))
            )
            rewritten.encode()  # A column cannot hold half of a surrogate pair.
        except (ValueError, RecursionError):
            return text
        return rewritten

    def _identify(self, key: int, number: float) -> float | str:
        """Returns the number, or the string that keeps this spelling of it apart."""
        spelling = exact_json.dumps(number)
        usual = json_text(number)
        if (key, number) in self._written_twice:
            reason = "the run writes several spellings of that number"
        elif number not in self._differ_anyway:
            return number
        elif self._has_text:
            reason = "other values are text"
            spelling = spelling.removesuffix(".0")
        else:
            return _exact(number, spelling)
        if spelling == usual:
            return number
        if not isinstance(_exact(number, spelling), str):
            note = Statement(
                Assumed.READER, f"{spelling} and {usual} are different values, since {reason}"
            )
            self.notes.setdefault(reason, note)
        return spelling


def _with_several_spellings(numerals: pa.Table) -> pa.Table:
    """Keeps the rows whose number has more than one numeral."""
    distinct = numerals["numeral"].unique()
    counts = pc.add(distinct.cast(pa.float64()), 0.0).value_counts()
    ambiguous = counts.field("values").filter(pc.greater(counts.field("counts"), 1))
    return numerals.filter(pc.is_in(numerals["number"], ambiguous))


def _numerals_in(
    value: Any, position: tuple[Any, ...] = ()
) -> Iterator[tuple[tuple[Any, ...], str]]:
    """Yields each number in a value as it is spelled, with the keys and indexes that lead to it."""
    if isinstance(value, dict | list):
        for step, member in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _numerals_in(member, (*position, step))
    elif isinstance(value, int | float) and not isinstance(value, bool):
        yield position, exact_json.dumps(value)


def _exact(number: float, spelling: str) -> float | str:
    """Returns the float if the spelling only prints it with more digits, as ``%.17g`` does.

    Otherwise it returns all the digits of the spelling.
    """
    if re.search(r"[eE][-+]?\d{5}", spelling):
        return spelling
    written = Decimal(spelling)
    precision = Context(prec=len(written.as_tuple().digits))
    if written in (Decimal(repr(number)), precision.create_decimal_from_float(number)):
        return number
    return int(written) if written == int(written) else str(precision.normalize(written))
