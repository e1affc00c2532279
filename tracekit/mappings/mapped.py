"""Applies a mapping to a JSON Lines, CSV or text log."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial, reduce
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base import exact_json
from tracekit.base.arrays import order_by
from tracekit.base.exact_json import Numeral, whole
from tracekit.errors import ErrorKind, TracekitError, nearest
from tracekit.formats.accounting import USED, Ledger
from tracekit.formats.excerpt import Excerpt
from tracekit.formats.numbers import parse_float, parse_integer, parse_integers, without_separators
from tracekit.formats.tables.cells import are_decimals, as_appended_values, as_names, as_values
from tracekit.formats.tables.table import Needs, Table
from tracekit.formats.tallies import CARRIED, Tally
from tracekit.formats.text import (
    Rejects,
    coded,
    collector_paused,
    constant,
    first_line,
    read_bytes,
    strip_colours,
    wrong_format,
)
from tracekit.formats.times import UNITS, as_typed, nanoseconds, resolution, zones_of
from tracekit.formats.values import Values, are_int64, label, parse
from tracekit.formats.vector_clocks import Clocks, order_by_clocks, parse_clock
from tracekit.history.canonical import json_text, value_columns
from tracekit.mappings.blanks import Blanks, Presence
from tracekit.mappings.channels import LISTED, channel_contents, complete_channels
from tracekit.mappings.damage import without_damaged
from tracekit.mappings.events import Events, operations_as_events
from tracekit.mappings.guessing import Guesses
from tracekit.mappings.mapping import MappingFile, Source, at, braces, load_mapping
from tracekit.mappings.patterns import Pattern
from tracekit.mappings.rows import PAIRS, read_table
from tracekit.mappings.runner_headers import Header, strip_headers
from tracekit.mappings.templates import UNFITTED
from tracekit.mappings.timing import (
    INSTANTS,
    Timeline,
    doubt_rounded_times,
    guess_unit,
    without_formula_errors,
    written_times,
)
from tracekit.mappings.unmapped import close_account, keep_understood, only_calls, require_events
from tracekit.trace.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column, from_arrow, from_values, matching, numbers_of
from tracekit.trace.join import index_from_line_order
from tracekit.trace.nil import spell_out_nil
from tracekit.trace.schema import FIELD, KINDS, Type
from tracekit.trace.trace import SkipKind, Trace, skip_kind
from tracekit.trace.vectors import VECTORS
from tracekit.vocabulary import domain_fields

TIMES = ("time_ns", "true_time_ns")
TIME_TARGETS = (*TIMES, "start", "end", "duration")
VALUE_TARGETS = ("value", "argument", "answer")
SHOWN = 6
OP_NAME = "tracekit.op"
"""In the trace of an excerpt, the strings that `op` numbers. The numbers are valid only in that excerpt."""
WANTED = {"jsonl": "one JSON object per line", "csv": "a header and rows", "text": "lines that the pattern matches"}


def read_mapped(path: Path, mapping_path: Path) -> list[Trace]:
    """Reads the file's execution with a mapping.

    A row without a process or a kind is skipped. So is a single value that has the wrong type or no translation.

    Raises
    ------
    TracekitError: TK201 if no line is a row, TK203 or TK204 if the mapping is wrong or does not fit the file.
    """
    return [read_with(path, load_mapping(mapping_path))]


def read_with(
    path: Path, mapping: MappingFile, data: bytes | pa.Table | None = None, excerpt: Excerpt | None = None
) -> Trace:
    """Does what `read_mapped` does with a loaded mapping. `data` can replace the file's contents."""
    if mapping.layout.kind == "spans":
        return read_spans_with([path], mapping)
    with collector_paused():
        data = read_bytes(path, mapping.layout.encoding) if data is None else data
        plain = data if isinstance(data, bytes) else b""
        plain = plain if mapping.layout.keep_colours else strip_colours(plain)
        plain, test_headers = strip_headers(plain) if mapping.tests else (plain, [])
        rejects = Ledger(path.name, "drafted" if mapping.drafted else mapping.name, plain, excerpt=excerpt)
        table = read_table(plain if isinstance(data, bytes) else data, mapping.layout, path, _needs(mapping), rejects)
        guesses = Guesses(mapping, partial(read_with, path, data=data), excerpt)
        if rejects.places is not None:
            guesses.excerpt.require_whole("JSON that is not one object per line", "write one object per line")
        if mapping.layout.kind == "csv" and guesses.excerpt.is_piece and len(table):
            headers = np.flatnonzero(rejects.status[: table.lines[0]] == USED) + 1
            guesses.excerpt.keep += headers[:1].tolist()
        if mapping.servers is not None:
            from tracekit.mappings.servers import Servers

            table = Servers(table, path, rejects, guesses).assign(mapped_columns)
        if not len(table) and set(map(skip_kind, rejects.counts)) == {SkipKind.IGNORED}:
            raise TracekitError(
                "TK201", "the mapping ignores every line of the file", at=str(path), kind=ErrorKind.ALL_IGNORED,
                help="check the mapping's `ignore` and `only`",
            )  # fmt: skip
        if mapping.drafted:
            require_events(path, mapping, table, plain)
            table = without_damaged(table, rejects, guesses.excerpt)
        if not len(table):
            raise wrong_format(path, mapping.layout.kind, first_line(plain), WANTED[mapping.layout.kind])
        return close_account(_apply(path, guesses, table, rejects, test_headers), table, mapping, rejects)


def _needs(mapping: MappingFile) -> Needs:
    paths = [path for source in mapping.sources for path in source.paths]
    verbatim = {path for source in mapping.sources if _is_data(source) for path in source.paths}
    return Needs(paths, _bulk_columns(mapping), verbatim)


def _is_data(source: Source) -> bool:
    """Whether a source has what the system stored, and not a word or a number that describes the event."""
    return source.target in (*VALUE_TARGETS, "key") or source.target.endswith(("value", ".command"))


def _bulk_columns(mapping: MappingFile) -> set[str]:
    """Returns the columns that are only parsed as times, or cut up by templates or into pairs."""
    times = {path for source in mapping.sources if source.target in TIME_TARGETS for path in source.paths}
    others = {path for source in mapping.sources if source.target not in TIME_TARGETS for path in source.paths}
    return set() if mapping.servers else {*times, *mapping.layout.templates, PAIRS} - others


def read_spans_with(paths: Sequence[Path], mapping: MappingFile) -> Trace:
    """Reads files with a ``[spans]`` mapping. They are merged first, since any of them may have the writes."""
    from tracekit.mappings.span_rows import with_span_rows

    path = paths[0] if len(paths) == 1 else Path(", ".join(path.name for path in paths))
    guesses = Guesses(mapping, partial(read_spans_with, paths))
    with collector_paused():
        trace = with_span_rows(paths, mapping, lambda table, ledger: _apply(path, guesses, table, ledger))
    assumed = ["the files record one run (if not, use --separate)"] * (len(paths) > 1)
    return replace(trace, inferred=(*trace.inferred, *assumed))


def _apply(path: Path, guesses: Guesses, table: Table, rejects: Ledger, headers: Sequence[Header] = ()) -> Trace:
    mapping = guesses.mapping
    for source in mapping.sources:
        _require(path, mapping, source, table, guesses.excerpt)
    guesses.add_choices_of_draft()
    reader = _Reader(table, rejects, guesses)
    tables = [reader.calls_or_events(sources) for sources in (*mapping.events, mapping.operation) if sources]
    Timeline(tables, reader.zones, rejects.line_of(table.lines), guesses).settle()
    events = [
        _events(columns, sources, alone=len(mapping.events) == 1 and not sources[0].only)
        for columns, sources in zip(tables, mapping.events, strict=False)
    ]
    if events and not mapping.selects_rows and not any(event.has_kinds for event in events):
        raise _no_kinds(path, mapping, table)
    if mapping.operation and (not events or not mapping.operation[0].only or tables[-1]["f"].present.any()):
        events.append(
            only_calls(
                tables[-1], table,
                lambda columns, calls: operations_as_events(columns, reader.resolutions, calls, rejects, guesses),
            )
        )  # fmt: skip
    every = keep_understood(reduce(Events.merge, events), table, mapping, rejects, mapped_columns)
    every = complete_channels(every, mapping)
    if mapping.tests:
        from tracekit.mappings.separate_tests import separate_tests

        every = separate_tests(every, rejects.line_of(table.lines[every.rows]), headers, guesses)
    return _trace(path, guesses, reader, every.by_time() if len(events) > 1 and not mapping.one_recorder else every)


def _events(columns: dict[str, Values], sources: Sequence[Source], *, alone: bool) -> Events:
    """Returns the events of an [event] table. Unless it is `alone`, rows without a process or kind are omitted."""
    places = (
        np.arange(len(columns["kind"]))
        if alone
        else np.flatnonzero(columns["process"].present & columns["kind"].present)
    )
    events = Events(places, {target: values if alone else values.take(places) for target, values in columns.items()})
    return reduce(Events.for_each, [source.target for source in sources if source.each], events)


def mapped_columns(table: Table, sources: Sequence[Source]) -> dict[str, Values]:
    """Applies sources to a table, and returns the resulting columns by target."""
    if not sources or not sources[0].only:
        return _Reader(table, Rejects("")).columns(sources)
    rows = table.matching(sources[0].only)
    columns = _Reader(table.select(rows), Rejects("")).columns(sources)
    return {target: values.spread(rows) for target, values in columns.items()}


def _require(path: Path, mapping: MappingFile, source: Source, table: Table, excerpt: Excerpt) -> None:
    """Raises TracekitError TK204 if the log lacks a column that the mapping does not mark as optional."""
    seen = excerpt.memory.setdefault("columns", [])
    for name in source.paths:
        if source.optional or name in mapping.layout.slots or name in seen:
            continue
        if table.column(name).present.any() or name in table.names():
            seen.append(name)
            continue
        if not excerpt.is_last:
            excerpt.missing.append(name)
            continue
        near = nearest(re.split(r"[.\[]", name)[0], table.names())
        raise TracekitError(
            "TK204", f"the mapping takes `{source.target}` from a column that no row has",
            at=at(mapping.path, source.line, source.text),
            found=f"{path.name} has {', '.join(table.names())}"[:400], want=name,
            near=near[:1], help="if the column may be absent, add optional = true",
        )  # fmt: skip


HINTS = {
    "send": ("send", "sent", "_out"), "receive": ("recv", "receive", "deliver", "_in"), "ok": ("ok", "success"),
    "invoke": ("invoke", "request"), "crash": ("crash",), "restart": ("restart",),
}  # fmt: skip
"""Substrings that suggest a kind."""


def _no_kinds(path: Path, mapping: MappingFile, table: Table) -> TracekitError:
    """Returns the error for a log in which no row has a kind, with the column's values and a better candidate."""
    source = next(source for source in mapping.sources if source.target == "kind")
    name = next(source.paths, "")
    held = count_values(table.column(name)) if name else Counter([str(source.constant)])
    shown = ", ".join(f"{value} {count:,}" for value, count in held.most_common(SHOWN))
    return TracekitError(
        "TK204", f"the mapping takes `kind` from a {'column' if name else 'constant'} that holds no event kinds",
        at=at(mapping.path, source.line, source.text),
        found=f'{path.name}, "{name}" in {len(table):,} rows: {shown}; 0 rows fit', want=" ".join(KINDS),
        help=_suggest_kind_column(table, name),
    )  # fmt: skip


def count_values(values: Values) -> Counter[str]:
    """Counts how often each value occurs."""
    counts = np.bincount(values.codes[values.present], minlength=len(values.labels))
    totals: Counter[str] = Counter()
    for text, number in zip(values.labels, counts.tolist(), strict=True):
        totals[text] += number
    return totals


def _first_captures(pattern: Pattern, values: Values) -> Values:
    """Returns each value's first capture that is not empty."""
    groups = pattern.extract(values.distinct if values.is_text else pa.array(values.labels, pa.string())).flatten()
    cut = Values.of_texts(pc.coalesce(*(pc.if_else(pc.equal(group, ""), None, group) for group in groups)))
    return Values(np.append(cut.codes, np.int32(-1))[values.codes], cut.distinct, unique=True)


def _suggest_kind_column(table: Table, name: str) -> str | None:
    """Suggests the column whose values look most like kinds."""
    best, most, held = "", 0, Counter[str]()
    for key in table.names():
        values = table.column(key)
        words = count_values(values) if key != name and len(values.distinct) <= 50 else Counter[str]()
        hits = sum(number for word, number in words.items() if kind_like(word))
        if hits > most:
            best, most, held = key, hits, words
    if not best:
        return None
    common = held.most_common(SHOWN)
    fits = ", ".join(f'{json.dumps(word)} = "{kind_like(word)}"' for word, _ in common if kind_like(word))
    return (
        f'did you mean the column "{best}"? Its values are '
        + ", ".join(f"{word} ({number:,})" for word, number in common)
        + f'. If so, write\nkind = {{ column = "{best}", values = {{ {fits} }} }}'
    )


def kind_like(word: str) -> str | None:
    """Returns the kind that a word in a log may stand for."""
    return next((kind for kind, parts in HINTS.items() if any(part in word.lower() for part in parts)), None)


class _Reader:
    """Computes the trace's columns from a table, and records the values that do not fit as skipped."""

    def __init__(self, table: Table, rejects: Rejects, guesses: Guesses | None = None) -> None:
        self.table, self.rejects, self.guesses = table, rejects, guesses
        self.excerpt = guesses.excerpt if guesses else Excerpt()
        self.assumed: list[str] = []
        self.carried_sources: Counter[str] = Counter()
        self.resolutions: dict[str, int] = {}  # the precision of each column of times, in ns
        self.zones: set[int | None] = set()
        self.presence: dict[str, Presence] = {}
        self.states_nil = False

    def calls_or_events(self, sources: Sequence[Source]) -> dict[str, Values]:
        """Returns the columns of one table of the mapping. They are empty in the rows that its `only` leaves out."""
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
            columns[source.target] = columns[source.target].or_else(values) if source.target in columns else values
        return columns

    def read(self, source: Source) -> Values:
        """Computes one source, applying its options in the order in which the page on mappings lists them."""
        values = self.select(source)
        applies, found = np.ones(len(values), np.bool_), values.present
        if source.pattern is not None:
            values = _first_captures(source.pattern, values)
        if source.base is not None or source.bits is not None:
            values = self.transform(
                source, values, lambda item: _unpack(item, source.base or 10, source.bits), "not a number"
            )
        if source.values is not None:
            values = self.translate(source, values)
        if source.absent is not None:
            values = values.or_else(Values.constant(source.absent, len(values)))
        for name, wanted in source.when.items():
            self.table.comparisons.append((f"when.{name}", wanted, self.table.column(name)))
            applies &= self.table.column(name).matching(wanted)
        passed_over = found & ~applies if source.when else np.zeros(len(values), np.bool_)
        for name, unwanted in source.unless.items():
            excluded = self.table.column(name).matching(unwanted)
            applies, passed_over = applies & ~excluded, passed_over & ~excluded
        found &= applies
        presence = Presence(applies, found, passed_over)
        if earlier := self.presence.get(source.target):
            presence = Presence(*map(np.logical_or, presence, earlier))
        self.presence[source.target] = presence
        return self.convert_type(source, values.only(applies))

    def select(self, source: Source) -> Values:
        if source.constant is not None:
            return Values.constant(source.constant, len(self.table))
        if source.members:
            return Values.listed([self.column(member) for member in source.members])
        return reduce(Values.or_else, map(self.column, source.columns))

    def column(self, name: str) -> Values:
        """Returns a column, or fills in a string with columns in braces. A row that lacks one has no value."""
        parts = braces(name)
        if len(parts) == 1 or (name in self.table.columns and self.table.columns[name].present.any()):
            return self.table.column(name)
        return Values.joined([self.table.column(p).texts() if k % 2 else p for k, p in enumerate(parts) if k % 2 or p])

    def transform(self, source: Source, values: Values, change: Callable[[Any], Any], reason: str) -> Values:
        """Applies a function to each distinct value, and skips the values for which it raises."""
        items: list[Any] = []
        for item in values.items:
            try:
                items.append(change(item))
            except (ValueError, TypeError, OverflowError, RecursionError):
                items.append(None)
        return self.replace_values(source, values, items, reason)

    def replace_values(self, source: Source, values: Values, items: list[Any] | pa.Array, reason: str) -> Values:
        """Replaces the distinct values, and records those that become None as skipped."""
        if isinstance(items, pa.Array) and not items.null_count:
            return Values(values.codes, items)
        items = items if isinstance(items, list) else items.to_pylist()
        bad = np.array([*(item is None for item in items), False])[values.codes]
        rows = np.flatnonzero(bad)
        for line, row in zip(self.table.lines[rows].tolist(), rows.tolist(), strict=True):
            self.rejects.add(line, reason, values.labels[values.codes[row]], source.target)
        return Values.of(values.codes, items)

    def translate(self, source: Source, values: Values) -> Values:
        assert source.values is not None, "asked for only then"
        self.table.comparisons.append((f"{source.target}.values", source.values, values))
        # a row of unknown kind is skipped later, as a whole
        kept = source.keep or (source.target == "kind" and source.default is None)
        items = [
            source.values.get(text, item if kept else source.default)
            for text, item in zip(values.labels, values.items, strict=True)
        ]
        return self.replace_values(source, values, items, f"a value of {source.target} is not listed in `values`")

    def convert_type(self, source: Source, values: Values) -> Values:
        """Converts the values to the type that the trace requires."""
        target = source.target
        if target in TIME_TARGETS or source.unit not in ("", "ns"):
            return self.convert_times(source, values)
        wanted = _type(target)
        if target in ("process", "kind", "f"):
            wanted = Type.TEXT
        if target == "kind" and source.values is None and values.is_text:
            return _fold_kinds(values)
        if wanted is None and target not in VALUE_TARGETS and isinstance(values.distinct, list):
            return values.map(lambda item: whole(item) if isinstance(item, Numeral) else item)
        if wanted is None or _fits(wanted, values):
            return values
        if wanted in (Type.INT, Type.FLOAT) and values.is_text:
            values = Values(values.codes, without_separators(values.distinct, self.table.notation))
        if wanted is Type.INT and values.is_text and (numbers := parse_integers(values.distinct)) is not None:
            return Values(values.codes, numbers)
        convert = {**dict.fromkeys(VECTORS, parse_clock), LISTED: channel_contents}.get(target, _CONVERT[wanted])
        return self.transform(source, values, convert, f"not of type {wanted}")

    def convert_times(self, source: Source, values: Values) -> Values:
        target, unit = source.target, source.unit or "ns"
        values = written_times(values, self.table, self.guesses) if UNITS.get(unit) else as_typed(values, None)
        if self.guesses and target in INSTANTS:
            doubt_rounded_times(source, values, self.guesses)
        if self.guesses and _ends_call(source, self.guesses.mapping):
            lines = self.rejects.line_of(self.table.lines)
            values = without_formula_errors(values, lines, self.rejects.source, self.guesses)
        step = resolution(values, unit) if source.constant is None else 1
        if self.excerpt.is_piece and len(values.distinct):  # A few lines may all have round times.
            finest, name = self.excerpt.memory.setdefault("resolutions", {}), f"{target}:{source.columns}"
            step = finest[name] = min(step, finest.get(name, step))
        self.resolutions[target] = max(step, self.resolutions.get(target, 1))
        if target in INSTANTS:
            self.zones |= zones_of(values, unit)
        if self.guesses:
            guess_unit(source, values, self.guesses)
        zone = self.guesses.mapping.zone if self.guesses and target in INSTANTS else None
        return self.replace_values(source, values, nanoseconds(values, unit, zone), "not a time")

    def carry_forward(self, source: Source, values: Values, process: Values | None) -> Values:
        """Fills each row without a value from the previous row of its process.

        A domain's field is state, which may have changed unrecorded. So it is carried only if the next recorded value
        is the same, or there is none.
        """
        of = np.zeros(len(values), np.int32) if process is None else process.codes
        order = order_by(of)
        codes, places = values.codes[order], np.arange(len(values))
        first = np.searchsorted(of[order], of[order])
        last = np.maximum.accumulate(np.where(codes >= 0, places, -1))
        known = last >= first
        if "." in source.target:
            following = np.minimum.accumulate(np.where(codes >= 0, places, len(codes))[::-1])[::-1]
            ends = np.searchsorted(of[order], of[order], side="right")
            alike = np.append(numbers_of(pa.array(values.labels, pa.string()).dictionary_encode().indices), -1)[codes]
            known &= (following >= ends) | (alike[np.minimum(following, len(codes) - 1)] == alike[last])
        filled = np.empty_like(values.codes)
        filled[order] = np.where(known, codes[last], codes)
        lines = self.table.lines
        number = int(((filled != values.codes) & self.excerpt.owns(lines)).sum())
        if self.excerpt.is_piece:
            origins = lines.copy()
            origins[order[known]] = lines[order[last[known]]]
            self.excerpt.needs.append((lines, origins))
            given = np.flatnonzero(values.present & (lines < self.excerpt.own.stop))[::-1]
            self.excerpt.keep += lines[given[np.unique(of[given], return_index=True)[1]]].tolist()
        tally = Tally(CARRIED, source.target, self.carried_sources[source.target])
        self.carried_sources[source.target] += 1
        if number:
            self.assumed.append(tally.statement(number))
        return Values(filled, values.distinct)


def _ends_call(source: Source, mapping: MappingFile) -> bool:
    """Whether a source is needed only for the end of a call, since its start is logged."""
    return source.target in ("end", "duration") and any(other.target == "start" for other in mapping.operation)


def _fold_kinds(words: Values) -> Values:
    """Reads ``INVOKE`` as ``invoke``. If ``INFO`` is the only such word, it is the level of a message."""
    if {word.lower() for word in words.labels if word not in KINDS} & KINDS.keys() <= {"info"}:
        return words
    return words.map(lambda word: word.lower() if word.lower() in KINDS else word)


def _type(target: str) -> Type | None:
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
    is_int = pa.types.is_integer(values.distinct.type)
    return (wanted is Type.TEXT and values.is_text) or (wanted is Type.INT and is_int) or not len(values.distinct)


def _integer(value: Any) -> int:
    if (number := parse_integer(value)) is None:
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
    return number if bits is None else (number >> bits[0]) & ((1 << (bits[1] - bits[0] + 1)) - 1)


def _list_of(convert: Callable[[Any], Any]) -> Callable[[Any], list[Any]]:
    def lists(value: Any) -> list[Any]:
        value = parse(value) if isinstance(value, str) else value
        if not isinstance(value, list):
            raise ValueError(value)
        return [convert(item) for item in value]

    return lists


_CONVERT: dict[Type, Callable[[Any], Any]] = {
    Type.TEXT: label,
    Type.INT: _integer,
    Type.FLOAT: parse_float,
    Type.BOOL: _boolean,
    Type.VECTOR: _list_of(_integer),
    Type.TEXTS: _list_of(label),
}


def _trace(path: Path, guesses: Guesses, reader: _Reader, events: Events) -> Trace:
    mapping, rows = guesses.mapping, events.rows
    columns: dict[str, AnyColumn] = {
        "source": constant(path.name, len(rows)), "line": Column(reader.rejects.line_of(reader.table.lines[rows])),
    }  # fmt: skip
    if mapping.layout.kind == "spans":
        columns["source"] = _column("source", reader.table.column("span.source").take(rows), typed=True, appends=False)
    processes, inferred = mapping.processes, (*guesses.made, *reader.assumed, *events.assumed)
    if UNFITTED in reader.table.columns and reader.table.columns[UNFITTED].present.any():
        inferred += ("messages that fit no template of the mapping matter only if they look like events (assumed)",)
    appends = "f" in events.columns and "append" in events.columns["f"].labels
    for target, values in events.columns.items():
        if target not in VECTORS:
            columns[target] = _column(target, values, typed=reader.table.typed, appends=appends)
    if "value" in columns:
        columns |= value_columns(columns["value"], as_integers=not reader.table.typed)
    if "op" in events.columns and guesses.excerpt.is_piece:
        columns |= _op_names(events.columns["op"], typed=reader.table.typed)
    for target in (name for name in VECTORS if name in events.columns):
        processes, columns[target], conventions = _clocks(target, events.columns, processes, reader, rows)
        inferred += conventions if target == "vclock" else ()
    if "index" not in columns and (mapping.one_recorder or not {"time_ns", "true_time_ns"} & set(columns)):
        columns["index"] = Column(np.arange(len(rows)))
        inferred += (index_from_line_order("the mapping sets one_recorder" if mapping.one_recorder else ""),)
    run = mapping.run
    if events.error_ns:
        run = replace(run, bounds={**run.bounds, "skew_ns": run.bounds.get("skew_ns", 0) + events.error_ns})
    trace = assemble(columns, at=str(path), path=str(path), processes=processes, run=run, inferred=inferred)
    has_values = "value" in events.columns and events.columns["value"].present.any()  # They may all be `null`.
    return spell_out_nil(trace) if reader.states_nil or has_values else trace


_ARROW = {Type.TEXT: pa.string(), Type.INT: pa.int64(), Type.FLOAT: pa.float64(), Type.BOOL: pa.bool_(),
          Type.VECTOR: pa.list_(pa.int64()), Type.TEXTS: pa.list_(pa.string())}  # fmt: skip


def _column(target: str, values: Values, *, typed: bool, appends: bool) -> AnyColumn:
    """Builds a column of the trace. Without a fixed type it holds numbers if possible, and otherwise strings.

    The strings are JSON for `value`, and for keys of mixed types.
    """
    wanted = _type(target)
    if wanted is not None:
        return _expand(values, values.distinct, _ARROW[wanted])
    if not typed and target == "value" and are_decimals(values):
        return _expand(values, values.distinct, pa.string())
    if not typed:  # CSV and text have only strings
        of_values = as_appended_values if appends else as_values
        values = of_values(values) if target == "value" else as_names(values)
    items = values.distinct
    if isinstance(items, pa.Array) and pa.types.is_integer(items.type):
        return _expand(values, items, pa.int64())
    if target == "op":
        labels = values.distinct if values.is_text else pa.array(values.labels, pa.string())
        return _expand(values, labels.dictionary_encode().indices.cast(pa.int64()), pa.int64())
    kinds = {str} if values.is_text and len(items) else set(map(type, values.items))
    if target not in FIELD and target not in domain_fields() and kinds in ({bool}, {float}, {int, float}):
        return _expand(values, values.items, pa.bool_() if kinds == {bool} else pa.float64())
    as_json = target == "value" or (target == "key" and kinds != {str})
    if as_json and values.is_text and not matching(items, r'["\\\x00-\x1f]').any():
        return _expand(values, pc.binary_join_element_wise('"', items, '"', ""), pa.string())
    if as_json or not values.is_text:
        write = exact_json.dumps if target == "value" else json_text
        return _expand(values, list(map(write, values.items)) if as_json else values.labels, pa.string())
    return _expand(values, values.distinct, pa.string())


def _op_names(values: Values, *, typed: bool) -> dict[str, AnyColumn]:
    """Returns the column `OP_NAME`, unless the log numbers its operations itself."""
    items = (values if typed else as_names(values)).distinct
    if not len(items) or (isinstance(items, pa.Array) and pa.types.is_integer(items.type)):
        return {}
    return {OP_NAME: from_arrow(values.texts())}


def _expand(values: Values, distinct: pa.Array | list[Any], kind: pa.DataType) -> AnyColumn:
    """Builds a column by looking up each row's code in `distinct`."""
    present = values.present
    if distinct is values.distinct and isinstance(distinct, pa.Int64Array) and kind == pa.int64():
        return Column(np.require(values.integers(), requirements="W"), None if present.all() else present)
    if values.unique and distinct is values.distinct:
        return Column(values.codes, None if present.all() else present, distinct)
    if isinstance(distinct, list) or not len(distinct):
        column = from_values([*distinct, None] if isinstance(distinct, list) else [None], kind)
    else:
        column = from_arrow(pa.concat_arrays([distinct, pa.nulls(1, distinct.type)]))
    spread = column.take(np.where(present, values.codes, len(column) - 1))
    return replace(spread, valid=None if present.all() else present)


def _clocks(
    target: str, columns: Mapping[str, Values], declared: Sequence[str], reader: _Reader, rows: NDArray[np.int64]
) -> tuple[tuple[str, ...], AnyColumn, tuple[str, ...]]:
    """Returns the processes in component order, the clocks, and what was inferred. Clocks may be lists or objects."""
    hosts = columns["process"]
    recorded = columns[target]
    values = [None if code < 0 else recorded.items[code] for code in recorded.codes.tolist()]
    if not any(isinstance(value, dict) for value in values):
        return tuple(declared), from_values(values, pa.list_(pa.int64())), ()
    for row, value in enumerate(values):
        if isinstance(value, list):
            line = int(reader.table.lines[rows[row]])
            reader.rejects.add(line, "this clock is a list, but the others are objects", str(value), target)
    clocks = [value if isinstance(value, dict) else {} for value in values]
    names = list(dict.fromkeys(name for clock in clocks for name in clock))
    code = {name: k for k, name in enumerate(names)}
    ordered = order_by_clocks(
        coded([*hosts.labels, ""], np.where(hosts.present, hosts.codes, len(hosts.labels))),
        Clocks(
            names,
            np.repeat(np.arange(len(clocks)), [len(clock) for clock in clocks]),
            np.array([code[name] for clock in clocks for name in clock], np.int64),
            np.array([number for clock in clocks for number in clock.values()], np.int64),
            np.array([not isinstance(value, dict) for value in values]),
        ),
        declared,
    )
    return ordered.processes, ordered.vclock, ordered.inferred[1:]
