"""Shows what some tables hold, by their kinds of rows.

what       rows   also filled, with an example
took_over     3   epoch=2
stored      412   epoch=2  slot=7  cmd="x=1"
every row         who (5 values), at (a time)
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.words import clean, count, shorten
from tracekit.errors import TracekitError
from tracekit.inputs.open.text import head_of
from tracekit.inputs.open.wrappers.prefixes import is_otlp, is_wrapped
from tracekit.inputs.parse.json.messages import MESSAGE_KEYS
from tracekit.inputs.parse.values import label, with_strings
from tracekit.inputs.read.language.corrections import in_own_columns
from tracekit.inputs.read.language.mapping import MappingFile, braces
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.inputs.read.records.finding import TableFile, open_table
from tracekit.inputs.read.records.roles import (
    find_id,
    find_kind,
    find_process,
    list_times,
    names_kind,
)
from tracekit.inputs.read.tables.records import RecordTable, as_ids
from tracekit.inputs.read.tables.selectors import spell_condition

Rows = list[dict[str, object]]
MAX_BYTES = 32 << 20
MAX_FILES = 64
MAX_LINES = 20
WIDTH = 90
MAX_KIND = 32
MAX_EXAMPLE = 24
SHARED = "every row"


class Overview:
    """The kinds of rows in the tables of one run.

    Attributes
    ----------
    process, kind: the columns that seem to say who wrote a row, and what happened.
    counts: the number of rows of each kind.
    examples: some rows of each kind.
    largest, times: the largest table, and its columns of times.
    draft: what was guessed for the tables, if anything.
    """

    def __init__(
        self, files: Sequence[TableFile], draft: MappingFile | None, *, is_whole: bool
    ) -> None:
        self.draft = draft
        self.tables = [file.records for file in files]
        self.is_whole = is_whole and all(file.is_whole for file in files)
        self.largest = max(self.tables, key=len)
        self.times = list_times(self.largest)
        self.process = self._find_guessed("process") or find_process(self.largest)
        self.kind = self._find_guessed("kind") or find_kind(self.largest, [self.process])
        self.counts: Counter[str] = Counter()
        self.examples: dict[str, Rows] = {}
        for records in self.tables:
            self._add(records)

    def _find_guessed(self, target: str) -> str | None:
        """Returns the column that the draft takes a target from, if it is one for all rows."""
        sources = in_own_columns(self.draft) if self.draft else []
        columns = {name for one in sources if one.target == target for name in one.columns}
        if self.draft and target == "kind" and len(columns - {MEANING}) != 1:
            columns = {self.draft.label}
        columns.discard(MEANING)
        rows = self.largest.sampled
        parts = {part for name in columns for part in braces(name)[1::2] or [name]}
        fills_all = len(columns) == 1 and all(parts <= row.keys() for row in rows)
        return columns.pop() if fills_all else None

    def _add(self, records: RecordTable) -> None:
        cells = as_ids(records.cells(self.kind or ""))
        kinds = with_strings(cells, cells.distinct).only(~records.is_empty(self.kind or ""))
        for code, kind in enumerate(["", *kinds.labels], -1):
            rows = np.flatnonzero((kinds.codes == code) & records.is_record)
            if len(rows):
                self.counts[kind] += len(rows)
                self.examples.setdefault(kind, []).extend(records.sample(rows))

    @property
    def has_sentences(self) -> bool:
        """Whether the values are in the text of messages, so that only templates can mark them."""
        messages = [cell for key in MESSAGE_KEYS for cell in self.largest.examples.get(key, ())]
        are_sentences = 2 * sum(" " in label(cell) for cell in messages) > len(messages)
        return are_sentences and not names_kind(self.kind or "")

    @property
    def id_column(self) -> str | None:
        """The column that ``--per`` could follow."""
        return find_id(self.largest, [self.process, self.kind])

    @property
    def summary(self) -> str:
        """Says how many rows there are."""
        rows = count(self.counts.total(), "row")
        size = rows if self.is_whole else f"the first {rows}"
        return f"{size}; tracekit could not tell what they mean"

    def __str__(self) -> str:
        return "\n".join(map(clean, self._lay_out()))

    def _lay_out(self) -> list[str]:
        """Returns the table. If it is too long, the most common kinds share a line."""
        kinds = self.list_kinds()
        left = max(len(shorten(name, MAX_KIND)) for name in (SHARED, self.kind or "", *kinds))
        digits = max(len(f"{self.counts.total():,}"), len("rows"))
        room = WIDTH - left - digits - 6

        def as_line(name: str, rows: str, text: str) -> str:
            return f"{shorten(name, MAX_KIND):<{left}}   {rows:>{digits}}   {text}".rstrip()

        shared = self.list_shared()
        first, *more = _wrap(map(self._describe_column, shared), ", ", room, 4)
        footer = [as_line(SHARED, "", first), *(as_line("", "", text) for text in more)]
        footer = footer if shared else []
        space = MAX_LINES - len(footer) - 1
        shown = kinds if len(kinds) <= space else kinds[: space - 1]
        filled = "also filled" if self.kind else "filled"
        scope = "" if self.is_whole else f" (of the first {self.counts.total():,} rows)"
        lines = [as_line(self.kind or "", "rows", f"{filled}, with an example{scope}")]
        for kind in shown:
            first, *more = _wrap(self._list_examples(kind, shared), "  ", room, space // len(shown))
            name = kind or ("(empty)" if self.kind else "all")
            lines.append(as_line(name, f"{self.counts[kind]:,}", first))
            lines += [as_line("", "", text) for text in more]
        if rest := kinds[len(shown) :]:
            rows = sum(self.counts[kind] for kind in rest)
            lines.append(as_line(f"{len(rest):,} more", f"{rows:,}", *_wrap(rest, ", ", room, 1)))
        return lines + footer

    def list_kinds(self) -> list[str]:
        """Returns the kinds, rarest first. What matters is often rare, as an election is."""
        return sorted(self.counts, key=lambda kind: (self.counts[kind], kind))

    def list_shared(self) -> list[str]:
        """Returns the columns that every row of every kind fills, the outer ones first."""
        rows = [row for kind, own in self.examples.items() for row in own if kind]
        names = [name for name in self.largest.examples if rows and name != self.kind]
        shared = [name for name in names if all(name in row for row in rows)]
        return sorted(shared, key=lambda name: (name != self.process, name.count(".")))

    def _list_examples(self, kind: str, shared: Sequence[str]) -> Iterator[str]:
        cells = {name: cell for row in self.examples[kind][::-1] for name, cell in row.items()}
        for name in sorted(cells, key=lambda name: name.count(".")):
            if name != self.kind and name not in shared:
                yield _as_example(name, cells[name])

    def _describe_column(self, name: str) -> str:
        if name in self.times:
            return f"{name} (a time)"
        example = self.largest.examples[name][-1]
        if isinstance(example, list):
            return f"{name} (a list)"
        distinct = [records.cells(name).distinct for records in self.tables]
        values = pa.concat_arrays(distinct).unique()
        if len(values) == 1:
            return _as_example(name, example)
        if len(values) == 2 and name != self.process:  # These may tell more kinds apart.
            first, second = (shorten(value, MAX_EXAMPLE) for value in sorted(values.to_pylist()))
            return f"{name} ({first} or {second})"
        return f"{name} ({count(len(values), 'value')})"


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


def survey_tables(
    paths: Sequence[Path], max_bytes: int = MAX_BYTES, draft: MappingFile | None = None
) -> Overview | None:
    """Returns the overview of some files, unless most are not tables of cells."""
    tables = open_tables(paths, max_bytes)
    if 2 * len(tables) <= len(paths[:MAX_FILES]):
        return None
    overview = Overview(tables, draft, is_whole=len(paths) <= MAX_FILES)
    return None if overview.has_sentences and tables[0].records.table.has_lines else overview


def _as_example(name: str, cell: object) -> str:
    text = shorten(label(cell), MAX_EXAMPLE)
    return f"{name}={text}" if isinstance(cell, list) else spell_condition(name, text)


def _wrap(items: Iterable[str], gap: str, width: int, most: int) -> list[str]:
    """Fills at most some lines with whole items, and ends in an ellipsis if any are left out."""
    lines = [""]
    for item in (shorten(item, width - 3) for item in items):
        if not lines[-1]:
            lines[-1] = item
        elif len(lines[-1] + gap + item) <= width - 3:
            lines[-1] += gap + item
        elif len(lines) < most:
            lines[-1] += gap.strip()
            lines.append(item)
        else:
            lines[-1] += f"{gap}…"
            break
    return lines
