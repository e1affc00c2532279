"""Says what became of each line of a described log, to reveal a wrong or too narrow template."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, isin, order_by
from tracekit.base.words import shorten
from tracekit.english.outcomes import TROUBLE_WORDS
from tracekit.inputs.parse.regex.prefilter import have_words
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.damage import hold_any
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.leftovers import mask
from tracekit.inputs.read.accounts.rejects import DAMAGED, Clues
from tracekit.inputs.read.descriptions.doubts.cut_values import Tails
from tracekit.inputs.read.descriptions.doubts.unmatched_lines import Leftovers
from tracekit.inputs.read.descriptions.doubts.unused_templates import STEM, closeness, resembles
from tracekit.inputs.read.descriptions.fields import Batch
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.descriptions.matching.templates import fixed_words
from tracekit.inputs.read.language.line import Line
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.language.verbs import IGNORE
from tracekit.inputs.read.tables.records import RecordTable
from tracekit.inputs.read.tables.selectors import Selector
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.provenance.accounts import (
    BROKEN,
    GLUED,
    NEAR,
    NEAR_MISS,
    NEW_KIND,
    SAME_START,
    SHARED,
    Shape,
    TemplateUse,
)
from tracekit.trace.trace import Trace

MAX_SHAPES = 20
MAX_COMPARED = 200
MANY_ROWS = 20_000
MAX_PREFIX = 200
_LETTERS = r"a-z\x{c0}-\x{1fff}\x{3040}-\x{d7ff}"
"""Roughly all letters but A to Z. Unicode's own class takes milliseconds to compile, at each use."""
LETTER = f"[{_LETTERS}]"
NO_LETTER = f"[^{_LETTERS}]"
LEADING_VALUES = 2
"""A template may begin with placeholders, such as the process, that take this many words."""
ERROR_STATUS = r'(HTTP/[\d.]+"|[Ss]tatus\W?\W?|[Cc]ode\W?\W?) ?[45]\d\d\b'


class Shapes:
    """Some rows of a log, grouped by what remains of them without their numbers.

    Grouping is slow, so of many rows it takes only those that share a long word with one of the
    templates.
    """

    def __init__(self, log: DescribedLog, rows: Int64, lines: Sequence[Line]) -> None:
        self.log = log
        stems = sorted(
            {word[:STEM] for line in lines for word in fixed_words(line) if len(word) >= STEM}
        )
        if len(rows) > MANY_ROWS and stems:
            stems += [words[-1] for words in _first_words(lines) if words[-1][:STEM] not in stems]
            related = rows[have_words(stems, log.texts)[rows]]
            rows = related if len(related) else rows[:1]
        texts = log.texts_at(rows)
        if len(rows) <= MANY_ROWS:  # Without its numbers, a 404 would count as one of many 200s.
            texts = pc.replace_substring_regex(texts, ERROR_STATUS, r"\1 error")
        shapes = mask(texts)
        self.texts = pc.utf8_lower(shapes.distinct)
        self.counts = np.bincount(shapes.codes, minlength=len(self.texts))
        self.firsts = np.zeros(len(self.texts), np.int64)
        self.firsts[shapes.codes[::-1]] = rows[::-1]

    def likeness(self, line: Line) -> NDArray[np.float64]:
        """Returns the share of a template's words that each shape has.

        Long words count for more.
        """
        words = fixed_words(line)
        shared = np.zeros(len(self.texts))
        for word in words:
            shared += len(word) * numbers_of(pc.match_substring(self.texts, word[:STEM]))
        return shared / max(sum(map(len, words)), 1)

    def most_like(self, lines: Sequence[Line], starts: Sequence[str] = ()) -> list[Shape]:
        """Returns the shapes that are most like any of the templates, as `rank_unmatched` does."""
        likeness = np.max([self.likeness(line) for line in lines], axis=0)
        has_same_start = hold_any(starts, self.texts)
        bonus = (likeness + matching(self.texts, rf"\b(?:{TROUBLE_WORDS})")) / 3
        group = np.where(has_same_start, SAME_START, likeness)
        likeness = np.where(has_same_start, SAME_START + bonus, likeness)
        best = np.lexsort((-likeness, self.counts, -group))[:MAX_SHAPES]
        return [
            self.log.shape(row, int(number), float(share))
            for row, number, share in zip(
                self.firsts[best], self.counts[best], likeness[best], strict=True
            )
        ]

    def nearest(self, line: Line, is_free: Bool) -> TemplateUse:
        """Returns the use of a template that matches nothing. An unmatched look-alike is nearest."""
        rows = self.firsts[np.lexsort((self.firsts, -self.likeness(line)))]
        for row in rows[is_free[rows]][:MAX_COMPARED]:
            if resembles(line, self.log.text(row)):
                return TemplateUse(str(line), 0, self.log.place(row), self.log.text(row))
        shape = max(
            self.most_like([line]), key=lambda shape: closeness(line, shape.example), default=None
        )
        if shape:
            return TemplateUse(str(line), 0, shape.place, shape.example)
        return TemplateUse(str(line), 0)


def _first_words(lines: Sequence[Line]) -> list[list[str]]:
    """Returns each template's words up to the first that tells it from another, as "client get"."""
    wordings = list(filter(None, map(fixed_words, lines)))
    differ = [len(set(words)) > 1 for words in zip(*wordings, strict=False)]
    shared = differ.index(True) if any(differ) else 0
    return [words[: shared + 1] for words in wordings]


def _find_starts(lines: Sequence[Line], example: str) -> list[str]:
    """Returns expressions for the shapes that begin like a template.

    example: the text before some match. A shape may have about as many words before it begins.
    """
    prefix_words = len(re.findall(r"[^\W\d_]+", example[:MAX_PREFIX]))
    prefix = f"^{NO_LETTER}*(?:{LETTER}+{NO_LETTER}+){{0,{prefix_words + LEADING_VALUES}}}"
    return [f"{prefix}{'.*'.join(words)}(?:{NO_LETTER}|$)" for words in _first_words(lines)]


class Accountant:
    """Draws up the account of one log.

    is_free: the rows that no template matched.
    """

    def __init__(
        self,
        log: DescribedLog,
        ledger: Ledger,
        matches: Sequence[Matches],
        is_free: Bool,
        leftovers: Leftovers,
        announcements: Int64,
    ) -> None:
        self.log = log
        self.ledger = ledger
        self.matches = matches
        self.is_free = is_free
        self.breaks = leftovers.breaks
        is_other = is_free.copy()
        is_other[leftovers.misfits] = False
        is_other[leftovers.undecoded] = False
        is_other[leftovers.broken] = False
        is_other[leftovers.new_kinds] = False
        self.others = np.flatnonzero(is_other)
        self.near_misses = np.setdiff1d(leftovers.near_rows, announcements)
        ledger.undecoded = log.numbers[leftovers.undecoded] - 1
        ledger.use(log.numbers[~is_free])
        for some in matches:
            if some.line.has(IGNORE):
                ledger.ignore(log.numbers[some.covered])
            self._skip(some.glued, GLUED)
            self._skip(some.damaged, DAMAGED)
            self._skip(some.shared, SHARED)
        self._skip(leftovers.misfits, NEAR)
        self._skip(leftovers.broken, BROKEN)
        self._skip(leftovers.new_kinds, NEW_KIND)

    def close(
        self, trace: Trace, mapping: MappingFile, batches: Sequence[Batch], tails: Tails
    ) -> Trace:
        """Adds the account to a trace.

        Nobody chose a draft's question, so any of its other lines may matter.
        """
        if mapping.drafted:
            trace = self.ledger.close(
                trace, Clues(by_words=True, dismissed=mapping.harmless), rows=()
            )
            account = trace.accounts[-1]
        else:
            self.ledger.ignore(self.log.numbers[self.others])
            trace = self.ledger.close(trace, Clues(by_likeness=False), rows=())
            account = trace.accounts[-1]
            others = self._new(self.others)
            is_near = isin(others, self.near_misses)
            alike = [
                *(replace(one, likeness=NEAR_MISS) for one in self._most_like(others[is_near])),
                *self._most_like(others[~is_near]),
            ]
            shapes = tuple(
                replace(shape, breaks_at=self.breaks.get(shape.place, ""))
                for shape in (*account.shapes, *alike)
            )
            account = replace(account, ignored=account.ignored - len(others), shapes=shapes)
        uses = tuple(
            replace(self._use(some, batches), tails=tails.sample(some, batches), basis=some.basis)
            for some in self.matches
        )
        return replace(trace, accounts=(replace(account, templates=uses),))

    def _most_like(self, rows: Int64) -> list[Shape]:
        lines = [some.line for some in self.matches if not some.line.has(IGNORE)]
        if not len(rows):
            return []
        selected = [name for some in self.matches if some.selector for name in some.selector.names]
        if selected and all(some.selector for some in self.matches):
            firsts, counts = self._group_by_cells(selected, rows)
            rarest = order_by(counts, firsts)[:MAX_SHAPES]
            return [
                self.log.shape(row, int(number))
                for row, number in zip(firsts[rarest], counts[rarest], strict=True)
            ]
        prefixes = (some.before[0].as_py() for some in self.matches if len(some.before))
        starts = _find_starts(lines, max(prefixes, key=len, default=""))
        return Shapes(self.log, rows, lines).most_like(lines, starts)

    def _group_by_cells(self, names: Sequence[str], rows: Int64) -> tuple[Int64, Int64]:
        """Returns the first row and the size of each group of rows that agree in some columns."""
        records = self.log.records
        assert records is not None, "selectors have chosen among them"
        cells = [deduplicate(records.cells(name)).codes[rows] + 1 for name in set(names)]
        kinds = combine_codes(records.is_record[rows].view(np.int8), *cells)
        _, firsts, counts = np.unique(kinds, return_index=True, return_counts=True)
        return rows[firsts], counts

    def _nearest_cells(self, line: Line, selector: Selector, records: RecordTable) -> TemplateUse:
        """Returns the use of a selector that chooses nothing, with the cells most like its own."""
        firsts, _ = self._group_by_cells(selector.names, np.flatnonzero(records.is_record))
        rows = concat(np.flatnonzero(selector.select(records))[:1], np.sort(firsts)[:MAX_COMPARED])
        uses = [
            TemplateUse(
                str(line), 0, self.log.place(row), shorten(str(selector.as_in(records, row)))
            )
            for row in rows
        ]
        unused = TemplateUse(str(line), 0)
        return max(uses, key=lambda use: closeness(line, use.example), default=unused)

    def _skip(self, rows: Int64, reason: str) -> None:
        self.ledger.add_many(
            self.log.numbers[rows].tolist(), reason, lambda k: self.log.text(rows[k])
        )

    def _new(self, rows: Int64) -> Int64:
        return rows[self.log.scope.owns(self.log.numbers[rows])]

    @cached_property
    def _all_shapes(self) -> Shapes:
        return Shapes(
            self.log,
            np.arange(len(self.log)),
            [some.line for some in self.matches if not len(some.rows)],
        )

    def _use(self, some: Matches, batches: Sequence[Batch]) -> TemplateUse:
        rows = np.concatenate([some.rows, some.glued, some.damaged])
        if not len(rows):
            is_needed = len(self.log) and not some.line.is_optional
            if is_needed and some.selector and self.log.records:
                return self._nearest_cells(some.line, some.selector, self.log.records)
            if is_needed:
                return self._all_shapes.nearest(some.line, self.is_free)
            return TemplateUse(str(some.line), 0)
        own = [
            {"process": self.log.writers.take(rows[:1]), **batch.fields}
            for batch in batches
            if batch.line is some.line
        ]
        understood = _describe_first(own or [dict(some.values)])
        return TemplateUse(
            str(some.line),
            len(self._new(rows)),
            self.log.place(rows[0]),
            self.log.text(rows[0]),
            understood,
        )


def _describe_first(clauses: Sequence[Mapping[str, Values]]) -> str:
    """Lists the fields of the first match. Each further verb adds only those that differ."""
    phrases = []
    earlier: list[str] = []
    for fields in clauses:
        given = {
            name: values for name, values in fields.items() if len(values) and values.codes[0] >= 0
        }
        settings = [
            _as_setting(name, values.distinct[int(values.codes[0])])
            for name, values in given.items()
        ]
        phrases.append(" ".join(setting for setting in settings if setting not in earlier))
        earlier = settings
    return "; ".join(filter(None, phrases))


def _as_setting(name: str, value: pa.Scalar) -> str:
    text = shorten(value.as_py(), 40)
    return f'{name}="{text}"' if " " in text or not text else f"{name}={text}"
