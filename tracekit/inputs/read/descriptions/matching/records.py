"""Applies templates to records, whose cells count and whose spelling does not.

    {"event": "leader", "leader": null, "note": "was role=candidate"}
    {"event": "follows", "leader": "n1"}

    event=leader      selects the first record by its cell
    leader            matches only the first too: it is a cell's whole value, so it is not a name
    note              matches a name, since no cell has that value
    role=candidate    is text, since no cell fits

So the *basis* of a template depends on the records. One file of a run may lack those that decide
it, and is then read again with the basis that the others have shown.
"""

import re
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import cached_property

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, unique
from tracekit.inputs.parse.lines import count_of
from tracekit.inputs.parse.regex.captures import bytes_of
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.inputs.read.accounts.damage import hold_any
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import Matcher, Matches
from tracekit.inputs.read.descriptions.matching.templates import Expressions, fixed_words, stem_of
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import EVERY_LINE, Line
from tracekit.inputs.read.language.verbs import IGNORE
from tracekit.inputs.read.records.finding import STARTS_OBJECT, read_json_records
from tracekit.inputs.read.tables.records import SAMPLE
from tracekit.inputs.read.tables.selectors import (
    Selector,
    as_name,
    as_whole_value,
    hide_names,
    parse_members,
    parse_selector,
)
from tracekit.trace.columns import matching
from tracekit.trace.provenance.accounts import BY_CELLS, BY_SPELLING

_BARE_WORD = re.compile(r"\w+(?:[ .-]\w+)*")


class RecordMatcher(Matcher):
    """Applies the templates to a log in which any line may be a record.

    by_cells: the templates that have matched cells in other logs of the run.
    """

    def __init__(
        self,
        log: DescribedLog,
        description: Description,
        by_cells: Collection[str],
        *,
        is_drafted: bool = False,
    ) -> None:
        super().__init__(log, description, is_drafted=is_drafted)
        self._by_cells = by_cells
        self._selectors = {
            line.template: selector
            for line in description.templates
            if (selector := self._find_selector(line))
        }
        self._whole_values: set[str] = set()

    def search(self, line: Line, expression: Expression, among: Bool) -> tuple[Int64, pa.Array]:
        """Finds an expression only in the text that its template can mean."""
        rows, texts = super().search(line, expression, among)
        visible = self.as_seen_by(line, texts)
        if visible is texts:
            return rows, texts
        is_found = expression.found_in(visible)
        return rows[is_found], visible.filter(is_found)

    def as_seen_by(self, line: Line, texts: pa.Array) -> pa.Array:
        """Hides the names that look like a template which stands for a value."""
        stem = stem_of(re.split(r"[\W_]", line.template)[0])
        if line.template in self._whole_values and matching(texts, as_name(stem)).any():
            return hide_names(texts, stem)
        return texts

    def _find_selector(self, line: Line) -> Selector | None:
        records = self.log.records
        if records is None:
            return None
        selector = parse_selector(line.template)
        if records.is_csv and (members := parse_members(line.template)):
            # As in JSON, the key may be at any depth.
            paths = {path.rpartition(".")[2]: path for path in (*records.examples, *records.names)}
            paths |= {name: name for name in records.names}
            selector = Selector(
                tuple((paths.get(name, name), value) for name, value in members.conditions)
            )
        return selector if selector and (selector.fits(records) or self._is_settled(line)) else None

    def _match(self, line: Line, expressions: Expressions, among: Bool) -> Matches:
        if selector := self._selectors.get(line.template):
            matches = self._select(line, selector, expressions)
        elif line.template == EVERY_LINE and (self._selectors or not self.log.has_lines):
            matches = self._select_rest(line)
        else:
            basis = self._choose_basis_of_text(line)
            matches = replace(super()._match(line, expressions, among), basis=basis)
        self._remember_basis(matches)
        return matches

    def _choose_basis_of_text(self, line: Line) -> str:
        word = line.template
        if self.log.records is not None and parse_selector(word):
            return BY_SPELLING
        if not _BARE_WORD.fullmatch(word) or not self._has_keys:
            return ""
        texts = self.log.texts
        value = as_whole_value(re.escape(word))
        is_value = self._is_settled(line) or matching(texts[:SAMPLE], value).any()
        if is_value or matching(texts, value).any():
            self._whole_values.add(word)
            return BY_CELLS
        return BY_SPELLING if matching(texts, as_name(word)).any() else ""

    @cached_property
    def _has_keys(self) -> bool:
        """Whether any line may have JSON. That is far cheaper to rule out than to search."""
        text, _ = bytes_of(self.log.texts)
        return count_of(b'"', text.data) > 0

    def _is_settled(self, line: Line) -> bool:
        """Whether a template has matched cells in another log, or in an earlier chunk."""
        earlier = self.log.scope.memory.get("bases", {}).get(line.template)
        return str(line) in self._by_cells or earlier == BY_CELLS

    def _remember_basis(self, matches: Matches) -> None:
        scope = self.log.scope
        template = matches.line.template
        if scope.is_chunked and matches.basis and len(matches.rows):
            bases = scope.memory.setdefault("bases", {})
            if bases.get(template, matches.basis) != matches.basis:
                scope.doubts.append(f"`{template}` matches a cell only in later records")
            bases[template] = matches.basis

    def _select_rest(self, line: Line) -> Matches:
        """Returns what ``*`` matches, without looking at any text."""
        records = self.log.records
        assert records is not None, "selectors fit them, or there is no text"
        is_taken = records.is_record | (line.has(IGNORE) & ~records.is_damaged)
        rows = np.flatnonzero(self.is_free & is_taken)
        self.is_free[rows] = False
        matches = select_rows(line, Selector(()), rows)
        return matches if self._selectors else replace(matches, basis="")

    def _select(self, line: Line, selector: Selector, expressions: Expressions) -> Matches:
        """Returns the records with the selector's cells, and the other lines that have its text."""
        records = self.log.records
        assert records is not None, "the selector fits them"
        is_selected = selector.select(records)
        rows = np.flatnonzero(is_selected & self.is_free)
        self.is_free[rows] = False

        is_by_cells = is_selected.any() or self._is_settled(line)
        may_be_text = self.is_free & ~records.is_layout
        if is_by_cells:
            may_be_text &= selector.lacks_columns(records)
        as_text = super()._match(line, expressions, may_be_text)
        if len(as_text.rows) and not is_by_cells:
            return replace(as_text, basis=BY_SPELLING)

        matches = select_rows(line, selector, unique(concat(rows, as_text.rows)))
        shared = concat(as_text.shared, self._find_shared_cells(line, selector, rows))
        return replace(matches, glued=as_text.glued, damaged=as_text.damaged, shared=shared)

    # A record that fits several templates

    def _keep_records(
        self, line: Line, rows: Int64, groups: Sequence[pa.Array], is_glued: Bool
    ) -> tuple[Bool, Int64]:
        """Keeps the records, since each is one event however many templates it fits."""
        if line.height > 1 or not is_glued.any():
            return is_glued, rows[:0]
        is_kept = is_glued.copy()
        is_kept[is_glued] = self._are_records(rows[is_glued])
        is_shared = self._have_other_events(line, [group.filter(is_kept) for group in groups])
        return is_glued & ~is_kept, rows[is_kept][is_shared]

    def _are_records(self, rows: Int64) -> Bool:
        records = self.log.records
        if records is not None and not records.is_json:
            return records.is_record[rows]
        texts = self.log.texts_at(rows)
        is_record = matching(texts, STARTS_OBJECT)
        if is_record.any():
            is_record &= read_json_records(texts, ()).is_record
        return is_record

    def _have_other_events(self, line: Line, groups: Sequence[pa.Array]) -> Bool:
        rivals = self._list_rivals(line)
        if line.placeholders and line.has_events:  # Its second match has other values.
            rivals.append(line)
        behind = groups[-2] if line.template.endswith("...}") and line.placeholders else groups[-1]
        rest = pc.binary_join_element_wise(groups[0], behind, pa.scalar("\n", behind.type))
        return self._match_values(rivals, rest)

    def _find_shared_cells(self, line: Line, selector: Selector, rows: Int64) -> Int64:
        """Returns the selected rows in which a later template matches another cell."""
        rivals = self._list_rivals(line)
        if not rivals or line.has(IGNORE):
            return rows[:0]
        texts = self.log.texts_at(rows)
        for _, value in selector.conditions:
            cell = rf'(^|[,;|\t:]) *"?{re.escape(value)}"? *([,;|\t}}]|$)'
            texts = pc.replace_substring_regex(texts, cell, r"\1\2", max_replacements=1)
        return rows[self._match_values(rivals, texts)]

    def _list_rivals(self, line: Line) -> list[Line]:
        """Returns the later text templates whose events would be lost in a row that `line` takes."""
        templates = self.description.templates
        return [
            later
            for later in templates[templates.index(line) + 1 :]
            if any(clause.is_event and clause.name != "event" for clause in later.clauses)
            and later.template not in self._selectors
            and fixed_words(later)
        ]

    def _match_values(self, lines: Sequence[Line], texts: pa.Array) -> Bool:
        """Returns in which records a template matches more than the name of a column."""
        values = hide_names(texts)
        is_matched = np.zeros(len(texts), np.bool_)
        for line in lines:
            names_a_key = '"' in line.template
            expression = self.expressions_of(line).glued.text
            is_matched |= hold_any([expression], texts if names_a_key else values)
        return is_matched


def select_rows(line: Line, selector: Selector, rows: Int64) -> Matches:
    """Returns the matches of a selector, which leave no text unread."""
    nothing = pa.repeat("", len(rows))
    return Matches(line, rows, {}, nothing[:0], nothing, selector=selector, basis=BY_CELLS)
