"""Sorts the rows of a sample into kinds, each of which one line of a description selects."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import field, replace

import numpy as np

from tracekit.base.arrays import Int64, isin
from tracekit.base.immutable import immutable
from tracekit.inputs.parse.lines import split_lines
from tracekit.inputs.read.drafts.line_shapes import message_of
from tracekit.inputs.read.drafts.translation import (
    WORDED,
    find_status,
    spell_settings,
    translate_cells,
    translate_templates,
)
from tracekit.inputs.read.language.corrections import parse_corrections
from tracekit.inputs.read.language.description import ONLY_IF_SET
from tracekit.inputs.read.language.line import REFERENCE
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.inputs.read.tables.records import RecordTable
from tracekit.inputs.read.tables.selectors import spell_condition
from tracekit.inputs.whole.row_kinds.sample import Sample
from tracekit.trace.provenance.proposals import IGNORED, OPEN, RowKind
from tracekit.trace.schema import Kind

FIRST_WORDS = 3
BEFORE_SECRET = r"(?i:password|passphrase|secret|token|key|bearer)\w*"
MAX_STATUSES = 8
"""A column with more words for the rows of one kind holds messages, which are not shown."""


@immutable
class Entry:
    """One line of a description, and the lines of the sample that it selects.

    verb: for prose, with its settings.
    """

    template: str
    verb: str
    lines: Int64
    settings: Mapping[str, str] = field(default_factory=dict)

    @property
    def is_read(self) -> bool:
        """Whether it makes events."""
        return self.verb not in (IGNORED, OPEN)

    @property
    def meaning(self) -> str:
        """The verb with its settings."""
        return " ".join([self.verb, *spell_settings(self.settings)])


def is_prose(mapping: MappingFile) -> bool:
    """Whether a draft takes values out of sentences, and not only out of cells."""
    columns = mapping.layout.templates
    has_slots = any(re.search(r"\{|\.\.\.", one.text) for some in columns.values() for one in some)
    return has_slots or (bool(columns) and mapping.layout.kind == "text" and not mapping.label)


def group_sentences(sample: Sample, *, mark_time: bool) -> list[Entry]:
    """Returns an entry for each template of a draft that makes events."""
    lines: dict[tuple[str, str], list[int]] = defaultdict(list)
    for line, rows in translate_templates(sample.mapping, sample.table, mark_time=mark_time):
        template, _, meaning = line.rpartition(" => ")
        lines[template, meaning] += sample.table.lines[rows].tolist()
    entries = (Entry(template, verb, np.array(own)) for (template, verb), own in lines.items())
    return [one for one in entries if one.is_read and sample.has_content[one.lines].any()]


def group_cells(sample: Sample) -> list[Entry]:
    """Returns an entry for each label of a table, split by the other cells that change its meaning.

    An entry comes before those with fewer conditions, which would take its rows.
    """
    table = sample.table
    corrections = parse_corrections(sample.mapping.layout.corrections)
    records = RecordTable(table, table.names(), np.ones(len(table), np.bool_))
    is_free = np.ones(len(table), np.bool_)
    entries = []
    for selector in corrections.ignored:
        is_ignored = is_free & selector.select(records)
        entries.append(Entry(str(selector), IGNORED, table.lines[is_ignored]))
        is_free &= ~is_ignored

    groups = _group_by_cells(sample, np.flatnonzero(is_free))
    for cells in sorted(groups, key=len, reverse=True):
        rows = np.array(groups[cells])
        lines = table.lines[rows]
        template = " ".join(_spell_cell(sample.mapping, *cell) for cell in cells) or "*"
        if not sample.has_content[lines].any():
            entries.append(Entry(template, _judge_unread(sample, lines), lines))
            continue
        verb, settings = translate_cells(sample.mapping, table.take(rows), dict(cells))
        own = {name: in_own_names(sample.mapping, one) for name, one in settings.items()}
        entries.append(Entry(template, verb, lines, own))
    return entries


def _group_by_cells(sample: Sample, rows: Int64) -> dict[tuple[tuple[str, str], ...], list[int]]:
    """Returns the rows by the cells that select them. Unread rows go by their label alone."""
    status = find_status(sample.mapping)
    status_column = status.columns[0] if status else ""
    names = [name for name in _list_selecting(sample.mapping) if name != status_column]
    columns = [sample.table.column(name).take(rows).texts().to_pylist() for name in names]
    statuses = sample.table.column(status_column).take(rows).texts().to_pylist()
    lines = sample.table.lines[rows]
    # A response is not selected by its status, since another run may have other ones.
    is_call = (sample.outcomes[lines] == Kind.INVOKE) & bool(status and status.target == "kind")
    labels = columns[0] if columns else [None] * len(rows)
    read = {label for label, has in zip(labels, sample.has_content[lines], strict=True) if has}

    groups = defaultdict(list)
    for place, (row, *values) in enumerate(zip(rows.tolist(), *columns, strict=True)):
        label = labels[place]
        cells = list(zip(names, values, strict=True))
        if is_call[place]:
            cells.append((status_column, statuses[place]))
        cells[1:] = [(name, value) for name, value in cells[1:] if value and label in read]
        if cells:
            is_plain = label in read and not re.search(r"[\d{}]", label or "")
            cells[0] = (cells[0][0], label or "" if is_plain else _shorten_label(label or ""))
        groups[tuple(cells)].append(row)
    return groups


def _list_selecting(mapping: MappingFile) -> list[str]:
    """Returns the columns whose words decide what a row means, beginning with the label."""
    names = [mapping.label, *mapping.layout.templates]
    for source in mapping.sources:
        if source.target in WORDED and (source.values or source.target in ("f", "kind")):
            names += source.columns[:1]
    for source in mapping.sources:
        conditions = (*source.when.items(), *source.unless.items(), *source.only.items())
        names += [name for name, words in conditions if "*" not in words]
    names += [rule.column for rule in mapping.layout.filters if not rule.keep]
    return [name for name in dict.fromkeys(names) if name not in ("", MEANING)]


def _shorten_label(label: str) -> str:
    is_name = len(label.split()) <= 1 and len(label) <= 40 and "=" not in label
    return label if is_name or first_words(label) == f"{label} ..." else first_words(label)


def _spell_cell(mapping: MappingFile, column: str, value: str) -> str:
    if value.endswith(" ..."):
        return value
    return spell_condition(in_own_names(mapping, f"{{{column}}}").strip("{}"), value)


def in_own_names(mapping: MappingFile, setting: str) -> str:
    """Returns a setting with the table's own columns in place of the corrected ones."""
    if not mapping.layout.corrections:
        return setting
    columns = parse_corrections(mapping.layout.corrections).columns
    return REFERENCE.sub(lambda column: columns.get(column[1], column[0]), setting)


def group_other_lines(sample: Sample, entries: Sequence[Entry]) -> list[Entry]:
    """Returns an entry for the lines that no other selects, by their first words."""
    table = sample.table
    messages = {}
    if sample.mapping.layout.kind == "text":
        numbers, texts = split_lines(sample.data)
        messages = dict(zip(numbers.tolist(), texts.to_pylist(), strict=True))
    for column in sample.mapping.layout.templates:
        own = zip(table.lines.tolist(), table.column(column).texts().to_pylist(), strict=True)
        messages |= {line: text for line, text in own if text}

    taken = {line for entry in entries for line in entry.lines.tolist()}
    groups = defaultdict(list)
    for line, message in messages.items():
        if line not in taken and message.strip():
            groups[first_words(message), sample.has_content[line]].append(line)
    return [
        Entry(words, "event" if has_content else _judge_unread(sample, lines), np.array(lines))
        for (words, has_content), lines in groups.items()
    ]


def first_words(line: str) -> str:
    """Returns a template for the start of a line, without any value. The rest may be secret."""
    masked = re.sub(r"[^\s=]*[\d@/][^\s=]*", "{}", message_of(line[:200]))
    start = re.split(r"""[=,;"|\t]|(?<!\w)'|(?<=\w):|\{(?!\})""", masked)[0]
    start = re.sub(rf"({BEFORE_SECRET}).*", r"\1", start)
    words = re.match(rf"(?:(?:\{{\}}\s*)*\S+\s*){{,{FIRST_WORDS}}}", start)
    return f"{words[0].strip()} ..." if words and re.search(r"\w", words[0]) else "..."


def _judge_unread(sample: Sample, lines: Int64 | list[int]) -> str:
    return OPEN if sample.may_matter[lines].any() else IGNORED


def share_settings(entries: Sequence[Entry]) -> tuple[dict[str, str], list[Entry]]:
    """Returns the settings that all entries with events have, and the entries without those."""
    read = [entry.settings for entry in entries if entry.is_read]
    if not read or any(entry.template == "*" for entry in entries):
        return {}, list(entries)
    shared = {name: one for name, one in read[0].items() if all(s.get(name) == one for s in read)}
    shared = _without(shared, ("f", *ONLY_IF_SET))
    return shared, [replace(one, settings=_without(one.settings, shared)) for one in entries]


def _without(settings: Mapping[str, str], fields: Collection[str]) -> dict[str, str]:
    return {name: value for name, value in settings.items() if name not in fields}


def split_by_outcome(sample: Sample, entry: Entry) -> Iterator[RowKind]:
    """Yields a kind for each way in which an entry's calls ended, with one of its rows retold."""
    if not entry.is_read:
        yield RowKind(entry.template, entry.meaning, len(entry.lines))
        return
    status = find_status(sample.mapping)
    column = status.columns[0] if status else ""
    lines = np.sort(entry.lines)
    words = sample.table.column(column).take(np.flatnonzero(isin(sample.table.lines, lines)))
    words = words.without_unused()
    statuses = words.texts().to_pylist()
    is_selected = not is_prose(sample.mapping) and f" {column}=" in f" {entry.template}"
    if len(words.labels) > MAX_STATUSES or len(words) != len(lines) or is_selected:
        statuses = [None] * len(lines)

    groups = defaultdict(list)
    outcomes = sample.outcomes[lines].tolist()
    for line, word, outcome in zip(lines.tolist(), statuses, outcomes, strict=True):
        groups[_shorten_label(word or ""), outcome].append(line)
    for (word, outcome), own in sorted(groups.items(), key=lambda group: -len(group[1])):
        rows = entry.template
        if word and "{outcome}" in rows:
            rows = rows.replace("{outcome}", word)
        elif word and not is_prose(sample.mapping):
            rows = f"{rows} {_spell_cell(sample.mapping, column, word)}".removeprefix("* ")
        example = next((line for line in own if sample.has_content[line]), None)
        retold = "could not be read" if example is None else sample.retell(example)
        settings = dict(entry.settings)
        if outcome in (Kind.FAIL, Kind.INFO) and entry.verb not in ("fail", "info"):
            settings["outcome"] = Kind(outcome).label
        yield RowKind(rows, replace(entry, settings=settings).meaning, len(own), retold)
