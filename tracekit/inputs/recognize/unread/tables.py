"""Lists the kinds of row in tables, and the columns whose names leave no doubt about their roles."""

import re
import textwrap
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from itertools import chain
from pathlib import Path

import numpy as np

from tracekit.base import shell
from tracekit.base.arrays import Int64, unique
from tracekit.base.spelling import letters_of
from tracekit.base.words import count, listed, shorten
from tracekit.english.labels import FIELD_COLUMNS, SECRET_LABEL
from tracekit.errors import TracekitError
from tracekit.inputs.open.text import head_of
from tracekit.inputs.open.wrappers.prefixes import is_otlp, is_wrapped
from tracekit.inputs.parse.json.messages import MESSAGE_KEYS
from tracekit.inputs.parse.values import label, with_strings
from tracekit.inputs.read.descriptions.matching.templates import compile_line
from tracekit.inputs.read.drafts.guesses import (
    has_word,
    is_named,
    lacks_unit,
    name_clock,
    outcome_of,
)
from tracekit.inputs.read.drafts.line_shapes import template_of
from tracekit.inputs.read.language.corrections import spell_setting
from tracekit.inputs.read.language.description import (
    TIME_COLUMNS,
    TIME_FIELD,
    Description,
    MissingFieldError,
)
from tracekit.inputs.read.language.line import parse_line
from tracekit.inputs.read.records.finding import TableFile, open_table
from tracekit.inputs.read.records.roles import (
    find_id,
    find_kind,
    find_process,
    list_times,
    list_variants,
    names_kind,
    names_own_time,
    unit_of,
)
from tracekit.inputs.read.tables.records import RecordTable, as_ids, describe_filled
from tracekit.inputs.read.tables.selectors import (
    Selector,
    parse_members,
    parse_selector,
    spell_condition,
)
from tracekit.trace.provenance.proposals import OPEN, RowKind

MAX_BYTES = 32 << 20
MAX_FILES = 64
MAX_VARIANTS = 4
MAX_COLUMNS = 12
MAX_CELL = 24
MIN_EXAMPLE = 36
KIND_WIDTH = 66
"""The room for a selector and its example, if they share a line in an error's help."""
VARIANT_ROLES = ("label", "f", "raft.role", "commit.vote", "outcome")
"""The roles of the columns that tell apart the rows of one kind, such as markers from transfers."""


class TableSample:
    """The tables of one run. Only the start of a large table is read.

    kind: the column that seems to say what happened, or the empty string.
    """

    def __init__(self, files: Sequence[TableFile], *, is_whole: bool) -> None:
        self.tables = [file.records for file in files]
        self.rows = sum(len(records.table) for records in self.tables)
        is_whole = is_whole and all(file.is_whole for file in files)
        self.size = count(self.rows, "row") if is_whole else f"the first {count(self.rows, 'row')}"
        self.largest = max(self.tables, key=len)
        self._times = list_times(self.largest)
        self._process = find_process(self.largest)
        self.kind = find_kind(self.largest, [self._process]) or ""

    @property
    def has_sentences(self) -> bool:
        """Whether the values are in the text of messages, so that only templates can mark them."""
        messages = [cell for key in MESSAGE_KEYS for cell in self.largest.examples.get(key, ())]
        are_sentences = 2 * sum(" " in label(cell) for cell in messages) > len(messages)
        return are_sentences and not names_kind(self.kind)

    @cached_property
    def _columns(self) -> dict[str, list[str]]:
        """Some cells of each column but that of the kinds. A vector clock is one column."""
        columns: dict[str, list[str]] = {}
        for records in self.tables:
            for path, cells in records.examples.items():
                outer = path.partition(".")[0]
                name = outer if letters_of(outer) in FIELD_COLUMNS["vclock"].split() else path
                columns.setdefault(name, []).extend(map(label, cells))
        return {name: columns[name] for name in sorted(columns) if name != self.kind}

    @cached_property
    def _fields(self) -> dict[str, str]:
        """By field, the only column that is plainly named like it."""
        fields = {}
        for field in FIELD_COLUMNS:
            names = [name for name, cells in self._columns.items() if _is_plain(field, name, cells)]
            if len(names) == 1:
                fields[field] = names[0]
        if ("start" in fields) == ("time" in fields):  # A row's own time may be either end.
            fields.pop("took", None)
        return fields

    @property
    def shared(self) -> str:
        """The fields of every row, as after ``* =>``."""
        settings = []
        for field, name in self._fields.items():
            unit = unit_of(name) if TIME_FIELD.fullmatch(field) else None
            settings.append(spell_setting(f"{field}_{unit}" if unit else field, name))
        return " ".join(settings)

    @property
    def remarks(self) -> list[str]:
        """The roles that no column fills, and the columns that fill no role."""
        remarks = []
        if "process" not in self._fields and len(self.tables) == 1:
            remarks.append("No column is plainly the process. Add process={COLUMN} after *.")
        if "key" in self._fields and len(self._fields.keys() & set(TIME_COLUMNS)) < 2:
            remarks.append("If a row is a whole call, add start_ms={START} time_ms={END} after *.")
        # A row's own time is read without a setting.
        used = {*self._fields.values(), *filter(names_own_time, self._times[:1])}
        used.update(name for selector, _, _ in self._selections for name in selector.names)
        names = [shorten(name, 40) for name in self._columns if name not in used]
        if len(names) > MAX_COLUMNS + 1:
            names[MAX_COLUMNS:] = [f"{len(names) - MAX_COLUMNS:,} more"]
        if names:
            remarks.append(
                f"No check reads {listed(names, 'or')}, unless you add FIELD={{COLUMN}}."
            )
        return remarks

    def suggest_per(self) -> str:
        """Says how to follow the ids in a column, if there is such a column."""
        name = find_id(self.largest, [self._process, self.kind]) or ""
        return (
            name and f"To follow each id instead: {shell.quoted('--per', name.replace(' ', '_'))}"
        )

    def list_kinds(self) -> tuple[RowKind, ...]:
        """Returns the kinds, rarest first. What matters is often rare, as an election is."""
        counts = Counter[str]()
        examples: dict[str, str] = {}
        for selector, records, rows in self._selections:
            template = _spell(selector)
            counts[template] += len(rows)
            if template not in examples:
                examples[template] = self._retell(max(records.sample(rows), key=len), selector)

        room = max(KIND_WIDTH - max(map(len, counts), default=0), MIN_EXAMPLE)
        rarest_first = sorted(counts, key=lambda template: (counts[template], template))
        return tuple(
            RowKind(one, OPEN, counts[one], textwrap.shorten(examples[one], room, placeholder=" …"))
            for one in rarest_first
        )

    @cached_property
    def _selections(self) -> list[tuple[Selector, RecordTable, Int64]]:
        return list(self._select_kinds())

    def _select_kinds(self) -> Iterator[tuple[Selector, RecordTable, Int64]]:
        """Yields each table's rows of each kind, or of each variant such as a failed call."""
        by_kind: dict[str, list[tuple[RecordTable, Int64]]] = {}
        for records in self.tables:
            for kind, rows in _group(records, self.kind, np.flatnonzero(records.is_record)):
                by_kind.setdefault(kind, []).append((records, rows))
        free = [name for name in self._columns if name not in self._fields.values()]
        outer_variants = list_variants(self.largest)[-2:-1]  # as in {"Start": {"Append": ...}}
        for kind, parts in by_kind.items():
            condition = [(self.kind, kind)] if self.kind else []
            telling = (name for name in free if self._divides(name, kind, parts))
            divider = next(chain(outer_variants, telling), "")
            for records, rows in parts:
                for variant, own in _group(records, divider, rows):
                    conditions = [*condition, (divider, variant)] if divider else condition
                    yield Selector(tuple(conditions)), records, own

    def _divides(self, name: str, kind: str, parts: Sequence[tuple[RecordTable, Int64]]) -> bool:
        """Whether a column has a few words that say more about what the rows of a kind are."""
        if has_word(name, "role state"):  # Only a change of role depends on the new one.
            is_telling = has_word(kind, "role state")
        else:
            has_markers = any(has_word(cell, "@marker") for cell in set(self._columns[name][:200]))
            is_telling = has_markers or has_word(name, "phase") or is_named(name, *VARIANT_ROLES)
        if not is_telling:
            return False
        words = {word for records, rows in parts for word, _ in _group(records, name, rows)}
        are_words = all(outcome_of(word) or not re.search(r"\d", word) for word in words)
        return 1 < len(words) <= MAX_VARIANTS and are_words

    def _retell(self, row: dict[str, object], selector: Selector) -> str:
        """Lists the cells that a selector does not show. Those that have no role yet come first."""
        hidden = {*selector.names, *self._times, *map(self._fields.get, TIME_COLUMNS)}
        names = [name for name in row if name not in hidden and not SECRET_LABEL.search(f"{name}=")]
        names.sort(key=lambda name: (name.partition(".")[0] in self._fields.values(), name))
        cells = (spell_condition(name, shorten(label(row[name]), MAX_CELL)) for name in names)
        return " ".join(cells)


def _is_plain(field: str, name: str, cells: Sequence[str]) -> bool:
    """Whether a column is named like a field, and its cells fit that."""
    is_time = TIME_FIELD.fullmatch(field)
    stem = letters_of(name).removesuffix((is_time and unit_of(name)) or "")
    if stem not in FIELD_COLUMNS[field].split():
        return False
    if is_time:
        return not lacks_unit(name, cells)
    if field == "lamport":
        return name_clock(name, cells) == field
    return field != "outcome" or all(map(outcome_of, set(cells)))


def _group(records: RecordTable, name: str, rows: Int64) -> Iterator[tuple[str, Int64]]:
    """Yields each cell of a column, with those of some rows that have it."""
    if not name:
        yield "", rows
        return
    cells = as_ids(records.cells(name))
    values = with_strings(cells, cells.distinct).only(~records.is_empty(name))
    codes = values.codes[rows]
    for code in unique(codes).tolist():
        yield values.labels[code] if code >= 0 else "", rows[codes == code]


def _spell(selector: Selector) -> str:
    """Writes a selector, or else a template for the text of its cell."""
    if not selector.conditions:
        return "COLUMN=VALUE"
    text = str(selector)
    is_valid = text.isprintable() and parse_selector(text)
    return text if is_valid else template_of(selector.conditions[0][1]) or "COLUMN=VALUE"


def open_tables(paths: Sequence[Path], max_bytes: int = MAX_BYTES) -> list[TableFile]:
    """Reads the tables among the first of some files, or the start of each if they are large."""
    tables = []
    some = paths[:MAX_FILES]
    for file in some:
        with suppress(TracekitError, OSError):
            table = open_table(file, max_bytes=max_bytes // len(some))
            head = head_of(file)
            # The keys of such JSON are those of the wrapper.
            if table and not (table.records.is_json and (is_wrapped(head) or is_otlp(head))):
                tables.append(table)
    return tables


def sample_tables(paths: Sequence[Path], max_bytes: int = MAX_BYTES) -> TableSample | None:
    """Reads the start of some files, unless most are not tables of cells."""
    tables = open_tables(paths, max_bytes)
    if 2 * len(tables) <= len(paths[:MAX_FILES]):
        return None
    sample = TableSample(tables, is_whole=len(paths) <= MAX_FILES)
    return None if sample.has_sentences and tables[0].records.table.has_lines else sample


def suggest_columns(error: TracekitError, files: Iterable[Path]) -> TracekitError:
    """If an error says that a verb lacks a field, lists the columns that its rows fill."""
    if not isinstance(error, MissingFieldError):
        return error
    selector = parse_selector(error.template) or parse_members(error.template)
    line = parse_line(f"{error.template} => event")
    expression = compile_line(line, Description((line,))).found
    for table in open_tables(list(files)):
        records = table.records
        if selector and selector.fits(records):
            rows = np.flatnonzero(selector.select(records))
        else:
            rows = np.flatnonzero(records.is_record)[expression.found_in(records.table.texts)]
        if filled := records.list_filled(rows):
            advice = f"add {error.field}={{COLUMN}} after the verb" if selector else error.help
            error.help = f"{advice}\n{describe_filled(filled)}"
            break
    return error
