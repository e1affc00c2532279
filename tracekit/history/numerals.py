"""Decides which spellings of a number are the same value in a run.

Two spellings of one number are one value, since a store may return 2.50 for 2.5. That is only a
guess for a key that is written in both, as with the releases 1.1 and 1.10, or that also holds text,
such as 1.0.3. Numbers that only rounding to a float would make equal are always different.

Only the whole run can tell, since each client may have a log of its own. Checks compare canonical
JSON, so a spelling that must stay apart from the canonical one becomes a string.
"""

import math
import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from decimal import Context, Decimal
from functools import cached_property, partial
from itertools import compress

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import exact_json
from tracekit.base.arrays import Bool, Int64, combine_codes, concat, factorize, isin, unique
from tracekit.base.exact_json import NUMBER
from tracekit.base.statements import Assumed, Key
from tracekit.english.calls import ARITHMETIC, READS, WRITES
from tracekit.history.canonical import canonical, has_unusual_numbers, json_text
from tracekit.history.value_uses import Uses, uses_by_column
from tracekit.trace.building.steps import recorded_steps
from tracekit.trace.columns import Column, ListColumn, matching, numbers_of
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.trace import VALUE_SPELLING, Trace
from tracekit.trace.values.whole_numbers import restore_spelling, with_texts, without_zero_fractions

NOT_TEXT = rf'^\s*(?:[\[{{]|(?:{NUMBER}|true|false|null|nil|"")?\s*$)'
MEMBER = rf'(?:^|\[|(?P<name>"[^"]*")\s*:)\s*(?P<numeral>{NUMBER})[\s\]}}]*$'
"""Finds the number at the end of a piece of JSON, and its name if it is a member of an object."""
MAY_BE_ROUNDED = r"[\d.]{17}|[eE]-\d{3}"
ONE_VALUE = "set assume.spelling_matters = false in tracekit.toml"
TWO_VALUES = "set assume.spelling_matters = true in tracekit.toml"


def settle_numerals(trace: Trace, *, are_numbers: bool) -> Trace:
    """Returns the trace with canonical numbers, which are equal only if they are the same value.

    are_numbers: the model computes with the values, so their spelling never counts.
    """
    spelled = restore_spelling(trace)
    steps = recorded_steps(spelled.columns)
    by_column = {
        name: Spellings(uses, is_whole_run=trace.outline is None)
        for name, uses in uses_by_column(spelled, steps).items()
        if uses.value.texts is not None and not are_numbers
    }
    declared = trace.run.spelling_matters

    def read(heed_doubts: bool) -> Trace:
        apart = {
            name: spellings.keep_apart(spellings.is_doubtful if heed_doubts else bool(declared))
            for name, spellings in by_column.items()
        }
        return _with_values(trace, steps, apart)

    doubtful = next((one for one in by_column.values() if one.has_doubts), None)
    if doubtful is None or declared is not None:
        return read(heed_doubts=False)

    # The checks of lists and sets need distinct members, so the first reading keeps them apart.
    are_members = doubtful.uses.of_calls("add|append")[doubtful.row[doubtful.is_doubtful]].any()
    settled = read(heed_doubts=are_members)
    guess = _guess(doubtful.describe_doubt(), are_members, partial(read, not are_members))
    return replace(settled, inferred=(*settled.inferred, guess))


def _guess(evidence: str, are_apart: bool, reread: Callable[[], Trace]) -> Guess:
    if are_apart:
        chosen = "two spellings of a number are different values"
        doubt = "a store may respell numbers"
        other = Alternative("they are one value", doubt, ONE_VALUE, reread, reverses=(VIOLATION,))
        return Guess(Assumed.READER, chosen, evidence, TWO_VALUES, [other], key=Key.SPELLING)
    chosen = "two spellings of a number are one value"
    other = Alternative("they are different values", evidence, TWO_VALUES, reread)
    return Guess(Assumed.READER, chosen, "assumed", ONE_VALUE, [other], key=Key.SPELLING)


def _with_values(trace: Trace, steps: ListColumn | None, new: Mapping[str, Column | None]) -> Trace:
    """Replaces the values of events or of micro-operations, and makes all numbers canonical."""
    columns = {name: column for name, column in trace.columns.items() if name != VALUE_SPELLING}
    if value := new.get("value") or trace.get("value"):
        columns["value"] = _canonical_numbers(value)
    if steps is not None and isinstance(steps.items, dict):
        recorded = steps.items.get("value") if "txn" in columns else None
        if value := new.get("txn") or recorded:
            columns["txn"] = replace(
                steps, items=steps.items | {"value": _canonical_numbers(value)}
            )
    return replace(trace, columns=columns)


def _canonical_numbers(column: Column) -> Column:
    """Gives each number its usual spelling. If all values are integers, so is the column."""
    if has_unusual_numbers(column):
        shortened = with_texts(column, without_zero_fractions(column.texts), as_integers=True)
        column = canonical(shortened)
    return column if column.texts is None else with_texts(column, column.texts, as_integers=True)


class Spellings:
    """The occurrences of the numbers that a column of values spells in several ways.

    Attributes
    ----------
    row: for each occurrence, the use whose value contains it.
    numeral: its spelling.
    group: a code for its key, its number, and its name if it is a member of an object.
    """

    def __init__(self, uses: Uses, *, is_whole_run: bool) -> None:
        self.uses = uses
        self.is_whole_run = is_whole_run
        self.texts: pa.Array = uses.value.texts

        rows = np.flatnonzero(uses.value.filled & ~is_arithmetic(uses))
        by_row = _find_rivals(self.texts).take(uses.value.array[rows])
        rivals = by_row.flatten()
        self.row = rows[numbers_of(pc.list_parent_indices(by_row))]
        self.key = uses.key[self.row]
        self.numeral: pa.Array = rivals.field("numeral")
        self.is_rounded: Bool = numbers_of(rivals.field("is_rounded"))
        self.group = combine_codes(self.key, numbers_of(rivals.field("number")))

        is_expected = uses.of_calls("cas")[self.row] & numbers_of(rivals.field("is_first"))
        self.is_written = (uses.of_calls(WRITES) & uses.is_argument)[self.row] & ~is_expected

    @cached_property
    def is_doubtful(self) -> Bool:
        """The occurrences whose key gives a reason to think that their spelling matters."""
        uses = self.uses
        spelling = numbers_of(self.numeral.indices)
        shortened = _codes_of(without_zero_fractions(self.numeral.dictionary))[spelling]

        # A part of a run cannot know what else was written to a key.
        may_be_text = isin(self.key, self._keys_with_text()) | (not self.is_whole_run)
        is_seen = (uses.is_argument | uses.is_result)[self.row]
        digits_differ = _vary(self.group, shortened, self.is_written | (may_be_text & is_seen))

        # A key that returns 2.0, although only 2 was written, shows that a final .0 means nothing.
        is_read = (uses.of_calls(READS) & uses.is_result)[self.row]
        is_respelled = is_read & self._was_written(shortened) & ~self._was_written(spelling)
        ignores_zeros = isin(self.key, self.key[is_respelled]) & ~may_be_text
        return digits_differ | (_vary(self.group, spelling, self.is_written) & ~ignores_zeros)

    def _was_written(self, spelling: Int64) -> Bool:
        spelled = combine_codes(self.group, spelling)
        return isin(spelled, spelled[self.is_written])

    def _keys_with_text(self) -> Int64:
        """A write's "OK" or an error does not count."""
        uses = self.uses
        is_data = uses.of_calls(WRITES) & uses.is_argument
        is_data |= uses.of_calls(READS) & uses.is_result
        is_text = concat(~matching(self.texts, NOT_TEXT), False)[uses.value.array]
        return unique(uses.key[is_data & is_text])

    @property
    def has_doubts(self) -> bool:
        """Whether any occurrence is doubtful."""
        return len(self.row) > 0 and bool(self.is_doubtful.any())

    def describe_doubt(self) -> str:
        """Returns the evidence about the first doubtful number."""
        in_group = self.group == self.group[self.is_doubtful.argmax()]
        written = self.numeral.filter(in_group & self.is_written).unique().to_pylist()
        if len(written) > 1:
            return f"both {written[0]} and {written[1]} were written to one key"
        first, second, *_ = self.numeral.filter(in_group).unique().to_pylist()
        reason = "also holds text" if self.is_whole_run else "was checked in parts"
        return f"a key that {reason} has both {first} and {second}"

    def keep_apart(self, is_text: Bool | bool) -> Column | None:
        """Returns the values with strings for the chosen and the rounded occurrences, if any."""
        column = self.uses.value
        is_text = np.broadcast_to(is_text, len(self.row))
        rows = unique(self.row[is_text | self.is_rounded])
        if not len(rows):
            return None

        # Each distinct value of a key is rewritten once.
        pairs = combine_codes(self.uses.key[rows], column.array[rows])
        _, first, variant = np.unique(pairs, return_index=True, return_inverse=True)
        rewritten = []
        for row in rows[first]:
            own = slice(*np.searchsorted(self.row, [row, row + 1]))
            rivals = self.numeral[own].to_pylist()
            quoted = set(compress(rivals, is_text[own]))
            rewritten.append(_rewrite(self.texts[column.array[row]].as_py(), set(rivals), quoted))

        codes = column.array.copy()
        codes[rows] = len(self.texts) + variant
        texts = pa.concat_arrays([self.texts, pa.array(rewritten, self.texts.type)])
        return Column(codes, column.mask, texts)


def is_arithmetic(uses: Uses) -> Bool:
    """Returns the uses on keys whose values are added up or ranked."""
    has_sets = matching(uses.value.texts, r"^\s*\[").any() or uses.of_calls("contains|set").any()
    computes = uses.of_calls(ARITHMETIC if has_sets else f"add|{ARITHMETIC}")
    return isin(uses.key, uses.key[computes])


def _find_rivals(texts: pa.Array) -> pa.ListArray:
    """Lists, for each JSON text, the numerals whose number has another spelling too. O(bytes).

    Each has a code for its `number` and its member's name, and says whether it `is_first` in its
    text and whether it `is_rounded` as a float.
    """
    # Between two commas there is at most one number, and most such pieces occur many times.
    by_text = pc.split_pattern(texts, ",")
    pieces = by_text.flatten().dictionary_encode()
    has_number = matching(pieces.dictionary, MEMBER)
    name, numeral = pc.extract_regex(pieces.dictionary.filter(has_number), MEMBER).flatten()

    spelling = _codes_of(numeral)
    as_float = _codes_of(pc.add(numeral.cast(pa.float64()), 0.0))  # Adding turns -0.0 into 0.0.
    is_long = matching(numeral, MAY_BE_ROUNDED) & _vary(as_float, spelling)
    exact = [_exact(text) for text in numeral.filter(is_long).to_pylist()]
    lost_digits = np.full(len(numeral), -1)
    lost_digits[is_long] = _codes_of(pa.array(exact, pa.string()))
    number = combine_codes(_codes_of(name), as_float, lost_digits)
    is_rival = np.zeros(len(has_number), np.bool_)
    is_rival[has_number] = isin(as_float, as_float[is_long | _vary(number, spelling)])

    piece = numbers_of(pieces.indices)
    positions = np.flatnonzero(is_rival[piece])
    chosen = (np.cumsum(has_number) - 1)[piece[positions]]
    starts = numbers_of(by_text.offsets)
    rivals = pa.record_batch(
        {
            "numeral": numeral.dictionary_encode().take(chosen),
            "number": number[chosen],
            "is_first": isin(positions, starts),
            "is_rounded": lost_digits[chosen] >= 0,
        }
    )
    return pa.ListArray.from_arrays(np.searchsorted(positions, starts), rivals.to_struct_array())


def _codes_of(values: pa.Array) -> Int64:
    return numbers_of(values.dictionary_encode().indices.fill_null(-1)).astype(np.int64)


def _vary(group: Int64, spelling: Int64, among: Bool | slice = slice(None)) -> Bool:
    """Returns whether each entry's group has several spellings among the chosen entries."""
    groups, position = factorize(group[among])
    any_spelling = np.empty(len(groups), np.int64)
    any_spelling[position] = spelling[among]
    is_other = spelling[among] != any_spelling[position]
    return isin(group, groups[position[is_other]])


def _rewrite(text: str, rivals: set[str], quoted: set[str]) -> str:
    """Rewrites the rivals in a JSON text: the quoted ones as strings, others with all digits."""

    def identify(number: float) -> float | str:
        spelling = exact_json.dumps(number)
        if spelling not in rivals or spelling == json_text(number):
            return number
        if spelling in quoted:
            return spelling
        digits = _exact(spelling)
        if digits is None:
            return number
        return int(digits) if digits.lstrip("-").isdecimal() else digits

    try:
        rewritten = json_text(exact_json.replace_floats(exact_json.loads(text), identify))
        rewritten.encode()  # A column cannot hold half of a surrogate pair.
    except ValueError, RecursionError:
        return text
    return rewritten


def _exact(spelling: str) -> str | None:
    """Returns all digits of a number, or None if it only prints a float, as ``%.17g`` does."""
    number = float(spelling)
    if math.isinf(number) or re.search(r"[eE][-+]?\d{5}", spelling):
        return spelling
    written = Decimal(spelling)
    precision = Context(prec=len(written.as_tuple().digits))
    if written in (Decimal(repr(number)), precision.create_decimal_from_float(number)):
        return None
    return str(int(written) if written == int(written) else precision.normalize(written))
