"""Computes the columns of a trace from the table of a log, as a mapping's sources say."""

import re
from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial, reduce
from itertools import chain
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, concat, order_by
from tracekit.base.exact_json import Numeral, whole
from tracekit.inputs.parse.numbers import (
    as_ballot,
    parse_float,
    parse_integer,
    parse_integers,
    parse_number,
    shortened_example,
    without_separators,
)
from tracekit.inputs.parse.regex.captures import bytes_of
from tracekit.inputs.parse.times.dates import UNITS, as_typed, nanoseconds, resolution, zones_of
from tracekit.inputs.parse.values import Values, are_int64, label, trim_names, with_strings
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.accounts.tallies import CARRIED, Tally
from tracekit.inputs.read.authors import neighbours
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.language.mapping import MappingFile, Source, braces
from tracekit.inputs.read.language.patterns import Pattern
from tracekit.inputs.read.mappings.events.blanks import Blanks, Presence
from tracekit.inputs.read.mappings.events.channels import LISTED, channel_contents
from tracekit.inputs.read.mappings.events.timing import (
    INSTANTS,
    doubt_short_serial_dates,
    guess_unit,
    without_formula_errors,
    written_times,
)
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.building.printed import (
    ReadWord,
    as_scalar,
    as_scalar_or_string,
    parse_clock,
    parse_plain_clocks,
    parse_printed,
)
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.columns import is_list, matching, numbers_of
from tracekit.trace.schema import FIELD, KINDS, NAMES, NUMERIC, Type
from tracekit.vocabulary import domain_fields
from tracekit.vocabulary.paxos import BALLOTS
lazy from tracekit.inputs.parse.times.spellings import in_order

TIMES = ("time_ns", "true_time_ns")
TIME_TARGETS = (*TIMES, "start", "end", "duration")
VALUE_TARGETS = ("value", "argument", "answer")


class ColumnReader:
    """Computes the trace's columns from a table, and records values that do not fit as skipped."""

    def __init__(self, table: LogTable, rejects: Rejects, guesses: Guesses | None = None) -> None:
        self.table = table
        self.rejects = rejects
        self.guesses = guesses
        self.scope = guesses.scope if guesses else ChunkScope()
        self.assumed: list[str] = []
        self.carried_sources: Counter[str] = Counter()
        self.resolutions: dict[str, int] = {}  # the precision of each column of times, in ns
        self.zones: set[int | None] = set()
        self.shortened_time = ""
        self.presence: dict[str, Presence] = {}
        self.states_nil = False

    def calls_or_events(self, sources: Sequence[Source]) -> dict[str, Values]:
        """Returns the columns of one table of the mapping.

        They are empty in the rows that its `only` leaves out.
        """
        if not sources[0].only:
            return self._calls_or_events(sources)
        whole = self.table
        rows = whole.matching(sources[0].only)
        if not rows.any():
            return {source.target: Values.absent(len(whole)) for source in sources}
        self.table = whole.select(rows)
        columns = self._calls_or_events(sources)
        self.table = whole
        return {target: values.spread(rows) for target, values in columns.items()}

    def _calls_or_events(self, sources: Sequence[Source]) -> dict[str, Values]:
        """Calls that lack a value are not understood."""
        assert self.guesses is not None, "a whole mapping is being applied"
        self.presence = {}
        columns = self.columns(sources)
        blanks = Blanks(self.table, self.presence, self.rejects, self.guesses)
        if sources is self.guesses.mapping.operation:
            columns = blanks.of_operations(columns)
        elif "f" in columns and "txn" not in columns:
            columns = blanks.of_events(columns)
        self.states_nil |= blanks.states_nil
        return columns

    def columns(self, sources: Sequence[Source]) -> dict[str, Values]:
        """Returns the log's values by column of the trace."""
        columns: dict[str, Values] = {}
        for source in sorted(sources, key=lambda source: source.carry):
            values = self.read(source)
            if source.carry:
                before = columns.get("process") if source.target != "process" else None
                values = self.carry_forward(source, values, before)
            columns[source.target] = (
                columns[source.target].or_else(values) if source.target in columns else values
            )
        return columns

    def read(self, source: Source) -> Values:
        """Computes one source.

        A value that does not fit is skipped only in the rows to which the source applies.
        """
        values = self.select(source)
        presence = self._find_presence(source, values)
        applies = presence.applies
        if earlier := self.presence.get(source.target):
            presence = Presence(*map(np.logical_or, presence, earlier, strict=True))
        self.presence[source.target] = presence

        if source.pattern is not None:
            values = _first_captures(source.pattern, values)
        if source.base is not None or source.bits is not None:
            unpack = partial(_unpack, base=source.base or 10, bits=source.bits)
            values = self.transform(source, values, unpack, "not a number", applies)
        if source.values is not None:
            values = self.translate(source, values, applies)
        if source.absent is not None:
            values = values.or_else(Values.constant(source.absent, len(values)))
        return self.convert_type(source, values.only(applies))

    def _find_presence(self, source: Source, values: Values) -> Presence:
        """Applies `when` and `unless`."""
        is_wanted = np.ones(len(values), np.bool_)
        for name, wanted in source.when.items():
            self.table.comparisons.append((f"when.{name}", wanted, self.table.column(name)))
            is_wanted &= self.table.column(name).matching(wanted)
        is_allowed = np.ones(len(values), np.bool_)
        for name, unwanted in source.unless.items():
            is_allowed &= ~self.table.column(name).matching(unwanted)
        has_value = values.present & is_allowed
        return Presence(is_wanted & is_allowed, has_value & is_wanted, has_value & ~is_wanted)

    def select(self, source: Source) -> Values:
        if source.constant is not None:
            return Values.constant(source.constant, len(self.table))
        if source.members:
            return Values.listed([self.column(member) for member in source.members])
        return reduce(Values.or_else, map(self.column, source.columns))

    def column(self, name: str) -> Values:
        """Returns a column, or fills in a string with columns in braces.

        A row that lacks one has no value.
        """
        parts = braces(name)
        if len(parts) == 1:
            return self.table.column(name)
        if name in self.table.columns and self.table.columns[name].present.any():
            return self.table.column(name)

        pieces = []
        for position, part in enumerate(parts):
            is_column = position % 2 == 1
            if is_column:
                pieces.append(self.table.column(part).texts())
            elif part:
                pieces.append(part)
        return Values.joined(pieces)

    def transform(
        self,
        source: Source,
        values: Values,
        change: Callable[[Any], Any],
        reason: str,
        applies: Bool | None = None,
    ) -> Values:
        """Applies a function to each distinct value, and skips the values for which it raises."""
        items: list[Any] = []
        for item in values.items:
            try:
                items.append(change(item))
            except ValueError, TypeError, OverflowError, RecursionError:
                items.append(None)
        return self.replace_values(source, values, items, reason, applies)

    def replace_values(
        self,
        source: Source,
        values: Values,
        items: list[Any] | pa.Array,
        reason: str,
        applies: Bool | None = None,
    ) -> Values:
        """Replaces the distinct values.

        Where the source `applies`, it records those that become None as skipped.
        """
        if isinstance(items, pa.Array) and not items.null_count:
            return Values(values.codes, items)
        items = items if isinstance(items, list) else items.to_pylist()
        bad = np.array([*(item is None for item in items), False])[values.codes]
        rows = np.flatnonzero(bad if applies is None else bad & applies)
        for line, row in zip(self.table.lines[rows].tolist(), rows.tolist(), strict=True):
            self.rejects.add(line, reason, values.labels[values.codes[row]], source.target)
        return Values.of(values.codes, items)

    def translate(self, source: Source, values: Values, applies: Bool) -> Values:
        assert source.values is not None, "asked for only then"
        self.table.comparisons.append((f"{source.target}.values", source.values, values))
        # a row of unknown kind is skipped later, as a whole
        kept = source.keep or (source.target == "kind" and source.default is None)
        items = [
            source.values.get(text, item if kept else source.default)
            for text, item in zip(values.labels, values.items, strict=True)
        ]
        reason = f"a value of {source.target} is not listed in `values`"
        return self.replace_values(source, values, items, reason, applies)

    def convert_type(self, source: Source, values: Values) -> Values:
        """Converts the values to the type that the trace requires."""
        target = source.target
        if target in TIME_TARGETS or source.unit not in ("", "ns"):
            return self.convert_times(source, values)
        is_name = target in ("process", *NAMES) and values.is_text
        if is_name:
            values = trim_names(values)
        if is_name and matching(values.distinct, r"^-?\d+\.0$").all():  # pandas' ids with gaps
            values = with_strings(values, pc.utf8_slice_codeunits(values.distinct, 0, -2))
        wanted = type_of(target)
        if target in ("process", "kind", "f"):
            wanted = Type.TEXT
        if target == "kind" and source.values is None and values.is_text:
            return _fold_kinds(values)
        if target in BALLOTS and isinstance(values.distinct, list):  # 1.10 is not 1.1.
            return values.map(as_ballot)
        if wanted is None and target not in VALUE_TARGETS and isinstance(values.distinct, list):
            return values.map(lambda item: whole(item) if isinstance(item, Numeral) else item)
        if wanted is None or _fits(wanted, values) or (target in VECTORS and _are_maps(values)):
            return values
        if wanted in NUMERIC and values.is_text:
            values = Values(values.codes, without_separators(values.distinct, self.table.notation))
        if wanted is Type.INT and values.is_text:
            values = _without_thousands_points(values)
        if (
            wanted in (Type.INT, Type.NUMBER)
            and values.is_text
            and (numbers := parse_integers(values.distinct)) is not None
        ):
            return Values(values.codes, numbers)
        if target in VECTORS and values.is_text and (clocks := parse_plain_clocks(values.distinct)):
            return Values(values.codes, clocks)

        convert = {**dict.fromkeys(VECTORS, parse_clock), LISTED: channel_contents}.get(
            target, _CONVERT[wanted]
        )
        return self.transform(source, values, convert, f"not of type {wanted}")

    def convert_times(self, source: Source, values: Values) -> Values:
        target = source.target
        unit = source.unit or "ns"
        if self.guesses and self.guesses.mapping.date_order:
            unit = in_order(unit, self.guesses.mapping.date_order)
        if UNITS.get(unit):
            values = written_times(values, self.table, self.guesses)
        else:
            values = as_typed(values, None)
        if self.guesses and target in INSTANTS:
            doubt_short_serial_dates(source, values, self.guesses)
        if self.guesses and _ends_call(source, self.guesses.mapping):
            lines = self.rejects.line_of(self.table.lines)
            values = without_formula_errors(values, lines, self.rejects.source, self.guesses)
        step = resolution(values, unit) if source.constant is None else 1
        if len(values.distinct):
            step = self.scope.finest(f"{target}:{source.columns}", step)
        self.resolutions[target] = max(step, self.resolutions.get(target, 1))
        if target in INSTANTS:
            self.zones |= zones_of(values, unit)
            self.shortened_time = self.shortened_time or shortened_example(values.distinct)
        if self.guesses:
            guess_unit(source, values, self.guesses)
        zone = self.guesses.mapping.zone if self.guesses and target in INSTANTS else None
        return self.replace_values(source, values, nanoseconds(values, unit, zone), "not a time")

    def carry_forward(self, source: Source, values: Values, process: Values | None) -> Values:
        """Fills each row without a value from the previous row of its process.

        A domain's field is state, which may have changed unrecorded. So it is carried only if the
        next recorded value is the same, or there is none.
        """
        # Sort the rows by process. All positions below refer to that order.
        owner = np.zeros(len(values), np.int32) if process is None else process.codes
        order = order_by(owner)
        codes = values.codes[order]
        previous, following = neighbours(codes >= 0, owner[order].astype(np.int64))
        is_known = previous >= 0
        if "." in source.target:
            # Different codes may have the same label.
            label_codes = pa.array(values.labels, pa.string()).dictionary_encode().indices
            label = concat(numbers_of(label_codes), np.int64(-1))[codes]
            is_known &= (following < 0) | (label[following] == label[previous])
        filled = np.empty_like(values.codes)
        filled[order] = np.where(is_known, codes[previous], codes)

        lines = self.table.lines
        carried = int(((filled != values.codes) & self.scope.owns(lines)).sum())
        if self.scope.is_chunked:
            origins = lines.copy()
            origins[order[is_known]] = lines[order[previous[is_known]]]
            self.scope.needs.append((lines, origins))
            # The next piece needs each process's last value.
            newest_first = np.flatnonzero(values.present & (lines < self.scope.own.stop))[::-1]
            _, firsts = np.unique(owner[newest_first], return_index=True)
            self.scope.keep += lines[newest_first[firsts]].tolist()

        tally = Tally(CARRIED, source.target, self.carried_sources[source.target])
        self.carried_sources[source.target] += 1
        if carried:
            self.assumed.append(tally.statement(carried))
        return Values(filled, values.distinct)


def _ends_call(source: Source, mapping: MappingFile) -> bool:
    """Whether a source is needed only for the end of a call, since its start is logged."""
    return source.target in ("end", "duration") and any(
        other.target == "start" for other in mapping.operation
    )


def _fold_kinds(words: Values) -> Values:
    """Reads ``INVOKE`` as ``invoke``.

    If ``INFO`` is the only such word, it is the level of a message.
    """
    if {word.lower() for word in words.labels if word not in KINDS} & KINDS.keys() <= {"info"}:
        return words
    return words.map(lambda word: word.lower() if word.lower() in KINDS else word)


def type_of(target: str) -> Type | None:
    """Returns the type that a column must have, or None if its values decide."""
    field = FIELD.get(target) or domain_fields().get(target)
    free = field is None or field.type is Type.TEXT_OR_INT or target == "op"
    return None if free or field is None else field.type


def _fits(wanted: Type, values: Values) -> bool:
    """Whether the values already have the type."""
    if isinstance(values.distinct, list):
        if set(map(type, values.distinct)) != {list}:
            return not values.distinct
        members = list(chain.from_iterable(values.distinct))
        kinds = set(map(type, members))
        of_texts = wanted is Type.TEXTS and kinds <= {str}
        return of_texts or (wanted is Type.VECTOR and kinds <= {int} and are_int64(members))
    if is_list(values.distinct.type):
        members = values.distinct.flatten()
        member = {Type.VECTOR: pa.int64(), Type.TEXTS: pa.string()}.get(wanted)
        return bool(member is not None and members.type == member and not members.null_count)
    is_int = pa.types.is_integer(values.distinct.type)
    return (
        (wanted is Type.TEXT and values.is_text)
        or (wanted in (Type.INT, Type.NUMBER) and is_int)
        or not len(values.distinct)
    )


def _are_maps(values: Values) -> bool:
    return isinstance(values.distinct, pa.MapArray)


def _without_thousands_points(values: Values) -> Values:
    """Reads ``1.008``, and ``1.000`` beside ``999``, as thousands, where all numbers must be whole."""
    texts = values.distinct
    if b"." not in bytes_of(texts)[0].tobytes():
        return values
    has_point = matching(texts, r"\.")
    if (
        matching(texts, r"\.000$").all()
        or not matching(texts, r"^[1-9]\d{0,2}\.\d{3}$")[has_point].all()
    ):
        return values
    return Values(values.codes, pc.replace_substring(texts, ".", ""))


def _integer(value: Any) -> int:
    if isinstance(value, str) and re.fullmatch(r"0[xX][0-9a-fA-F]{1,15}", value):
        return int(value, 16)
    number = parse_integer(value)
    if number is None:
        raise ValueError(value)
    return number


def _boolean(value: Any) -> bool:
    if value in ("true", "false"):
        return bool(value == "true")
    if type(value) is not bool:
        raise ValueError(value)
    return value


def _unpack(value: Any, base: int, bits: tuple[int, int] | None) -> int:
    """Parses a number in a base, and extracts a range of its bits if one is given."""
    number = int(value, base) if isinstance(value, str) else _integer(value)
    if bits is None:
        return number
    lowest, highest = bits
    mask = (1 << (highest - lowest + 1)) - 1
    return (number >> lowest) & mask


def _list_of(convert: Callable[[Any], Any], read_word: ReadWord) -> Callable[[Any], list[Any]]:
    def lists(value: Any) -> list[Any]:
        value = parse_printed(value, read_word) if isinstance(value, str) else value
        if not isinstance(value, list):
            raise ValueError(value)
        return [convert(item) for item in value]

    return lists


_CONVERT: dict[Type, Callable[[Any], Any]] = {
    Type.TEXT: label,
    Type.INT: _integer,
    Type.FLOAT: parse_float,
    Type.NUMBER: parse_number,
    Type.BOOL: _boolean,
    Type.VECTOR: _list_of(_integer, as_scalar),
    Type.TEXTS: _list_of(label, as_scalar_or_string),
}


def _first_captures(pattern: Pattern, values: Values) -> Values:
    """Returns each value's first capture that is not empty."""
    texts = values.distinct if values.is_text else pa.array(values.labels, pa.string())
    groups = pattern.extract(texts).flatten()
    non_empty = (pc.if_else(pc.equal(group, ""), None, group) for group in groups)
    captures = Values.of_texts(pc.coalesce(*non_empty))
    codes = concat(captures.codes, np.int32(-1))[values.codes]
    return Values(codes, captures.distinct, unique=True)
