"""Finds the lines that match a rule's step."""

import re
from collections.abc import Sequence
from functools import cached_property, partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.ids.journal import Journal
from tracekit.analysis.ids.rules import Step, spell_step
from tracekit.analysis.ids.sources import as_records
from tracekit.analysis.ids.stories import Stories
from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.spelling import is_near_miss
from tracekit.base.words import count
from tracekit.english.grammar import DONE_BEFORE, IS_FALSE, NEGATION
from tracekit.inputs.read.tables.records import RecordTable
from tracekit.inputs.read.tables.selectors import (
    Fold,
    Selector,
    as_name,
    as_whole_value,
    hide_names,
    parse_members,
    parse_selector,
    spell_condition,
)
from tracekit.trace.columns import matching

SHOWN_WORDINGS = 3
MAX_COMPARED = 1000
_FRAME = r"""\\n(?: +File (?:[^\\"]|\\[^n]|\\n {4})*|(?: +|\\t)at [^\\"]*)"""
"""Matches the program's code in a stack trace that is a JSON string."""


class StepLines:
    """The lines that match a step.

    Attributes
    ----------
    mentions: those of each id.
    strays: those without an id.
    denials: those that only say that it did not happen, as ``not charged`` does. They do not count.
    unmatched: the phrases that are in no line.
    gaps: a sentence for each reason why a selector may have missed records.
    """

    def __init__(self, stories: Stories, step: Step, *, is_counted: bool) -> None:
        """is_counted: ``already charged`` shows that there was a charge, but not another one."""
        self.stories = stories
        self.step = step
        self.name = spell_step(step)
        self.unmatched: list[str] = []
        self.gaps: list[str] = []
        journal = stories.journal
        denial = f"(?:{NEGATION}|{DONE_BEFORE})" if is_counted else NEGATION

        has_phrase = np.zeros(len(journal), np.bool_)
        is_step = has_phrase.copy()
        for phrase in step:
            is_selected, may_be_text = self._select(phrase)
            rows, lines = _find_text(journal, phrase, may_be_text)
            has_phrase[rows] = True
            is_step[rows] |= _affirms(lines, phrase, denial)
            is_step |= is_selected
            if not len(rows) and not is_selected.any():
                self.unmatched.append(phrase)

        self.denials = np.flatnonzero(has_phrase & ~is_step)
        if is_counted:
            # An exception often repeats the message above it.
            has_id = stories.owners.count_ids() > 0
            is_step &= ~(journal.is_continuation & (is_step & has_id)[journal.parents])
        self.mentions = stories.mentions[is_step[stories.mentions.rows]]
        self.strays = np.flatnonzero(is_step & (stories.owners.count_ids() == 0))

    def _select(self, phrase: str) -> tuple[Bool, Bool]:
        """Returns which lines have the cells that a phrase names, and in which it may be text."""
        journal = self.stories.journal
        nowhere = np.zeros(len(journal), np.bool_)
        selector = parse_selector(phrase) or parse_members(phrase)
        if selector is None:
            return nowhere, ~nowhere
        fold = pc.utf8_lower if phrase == phrase.lower() else None
        is_selected = self._select_rows(phrase, selector, fold) | self._select_events(
            selector, fold
        )
        if not is_selected.any() or parse_members(phrase):  # A quoted key may be at any depth.
            return is_selected, ~nowhere
        return is_selected, journal.ask_tables(lambda table: ~selector.lacks_columns(table)) == 0

    def _select_rows(self, phrase: str, selector: Selector, fold: Fold | None) -> Bool:
        journal = self.stories.journal
        if any(map(selector.fits, journal.tables)):
            damaged = np.flatnonzero(journal.ask_tables(lambda records: records.is_damaged))
            self.gaps += [f"the record at {journal.place(row)} is damaged" for row in damaged[:1]]
            return journal.ask_tables(partial(selector.select, fold=fold)) > 0
        for missing in map(selector.list_missing, journal.tables):
            has_others = len(missing) < len(selector.names)
            if has_others and not matching(journal.messages, _as_expression(phrase)).any():
                self.gaps.append(f"the table has no column {missing[0]}")
        return np.zeros(len(journal), np.bool_)

    def _select_events(self, selector: Selector, fold: Fold | None) -> Bool:
        rows = self.stories.journal.events
        is_event = rows >= 0
        if not is_event.any():
            return is_event
        events = as_records(self.stories.trace, selector.names)
        return is_event & selector.fits(events) & selector.select(events, fold)[rows]

    @cached_property
    def near_spellings(self) -> dict[str, str]:
        """For each unmatched phrase that the logs spell a little differently, that spelling."""
        spellings = {phrase: _find_near_spelling(self.stories, phrase) for phrase in self.unmatched}
        return {phrase: near for phrase, near in spellings.items() if near}

    def describe(self) -> str:
        """Says what the step matched."""
        rows = unique(self.mentions.rows)
        text = f"{self.name} matches {count(len(self.mentions.firsts), 'id')}"
        if len(rows):
            text += f": {self._list_wordings(rows)}"
        if len(self.strays):
            text += f"; without an id: {self._list_wordings(self.strays)}"
        if len(self.denials):
            text += f"; not counted: {self._list_wordings(self.denials)}"
        return text

    def _list_wordings(self, rows: Int64) -> str:
        steps = self.stories.steps
        codes, first, sizes = np.unique(steps.codes[rows], return_index=True, return_counts=True)
        wordings = [
            f"{sizes[at]:,} × {steps.distinct[codes[at]]} ({self.stories.journal.place(rows[first[at]])})"
            for at in np.argsort(-sizes, kind="stable")[:SHOWN_WORDINGS]
        ]
        return ", ".join(wordings) + (", …" if len(codes) > SHOWN_WORDINGS else "")


def _find_text(journal: Journal, phrase: str, among: Bool) -> tuple[Int64, pa.Array]:
    """Returns the rows that have a phrase, and their texts. A cell's whole value is not a name."""
    expression = _as_whole_words(phrase)
    rows = np.flatnonzero(among & matching(journal.messages, expression))
    lines = journal.messages.take(rows)
    is_name = bool(journal.tables) and matching(lines, as_name(phrase)).any()
    if not is_name or not matching(lines, as_whole_value(_as_expression(phrase))).any():
        return rows, lines
    lines = hide_names(lines, phrase)
    is_found = matching(lines, expression)
    return rows[is_found], lines.filter(is_found)


def _find_near_cells(selector: Selector, tables: Sequence[RecordTable]) -> str:
    """Looks for a slip in a value, or for the value in another column if its own is missing."""
    for name, value in selector.conditions:
        alone = Selector(((name, value),))
        if not value or any(alone.select(records, pc.utf8_lower).any() for records in tables):
            continue
        exists = any(records.has(name) for records in tables)
        for records in tables:
            for column in [name] if exists else sorted(records.examples):
                if not exists and is_near_miss(name, column):
                    return spell_condition(column, value)
                is_word = not re.fullmatch(r"(?i)[\d.-]+|true|false", value)
                cells = records.cells(column).distinct[:MAX_COMPARED].to_pylist() if is_word else []
                for cell in cells:
                    if _is_slip(value, cell):
                        return spell_condition(column, cell)
    return ""


def _is_slip(word: str, other: str) -> bool:
    """Whether a word may be meant as another. "mailed" is not a slip for "failed"."""
    is_rhyme = word[1:] == other[1:] and word[:1].lower() != other[:1].lower()
    return is_near_miss(word, other) and not is_rhyme


def _as_expression(phrase: str) -> str:
    """A phrase without capitals matches any letter case."""
    words = r"\s+".join(map(re.escape, phrase.split()))
    return f"(?i:{words})" if phrase == phrase.lower() else words


def _as_whole_words(phrase: str) -> str:
    return _boundary(phrase[0], "^") + _as_expression(phrase) + _boundary(phrase[-1], "$")


def _boundary(character: str, anchor: str) -> str:
    if re.match(r"\w", character, re.ASCII):
        return r"\b"
    # Scripts without letter case, such as Chinese, may have no spaces between their words.
    return rf"(?:{anchor}|\PL)" if character.lower() != character.upper() else ""


def _affirms(lines: pa.Array, phrase: str, denial: str) -> Bool:
    """Returns which of the lines that have a phrase also have it outside of a denial."""
    denied = f"{denial}{_as_expression(phrase)}|{_as_expression(phrase)}{IS_FALSE}|{_FRAME}"
    affirms = ~matching(lines, denied)
    rest = pc.replace_substring_regex(lines.filter(~affirms), denied, " ")
    affirms[~affirms] = matching(rest, _as_whole_words(phrase))
    return affirms


def _find_near_spelling(stories: Stories, phrase: str) -> str:
    """Looks for a phrase with another letter case, other separators, or a slip in some words."""
    tables = stories.journal.tables
    if selector := parse_selector(phrase):
        cells = _find_near_cells(selector, tables)
        if cells or any(map(selector.fits, tables)):
            return cells
    vocabulary = pc.utf8_split_whitespace(pc.utf8_lower(stories.shapes.distinct)).flatten().unique()
    choices = []
    for word in re.findall(r"[^\W_]+", phrase.lower()):
        has_same_end = pc.or_(
            pc.starts_with(vocabulary, word[0]), pc.ends_with(vocabulary, word[-2:])
        )
        similar = vocabulary.filter(has_same_end).to_pylist()
        near = [other for other in similar if _is_slip(word, other)]
        choices.append(f"(?:{'|'.join([word, *near])})")
    if not choices:
        return ""
    words = r"[\W_]*".join(choices)
    in_camel_case = rf"(?-i:\w*{re.escape(phrase.title().replace(' ', ''))}(?:[A-Z]\w*)?)"
    in_snake_case = rf"(?:\w*_)?{words}(?:_\w*)?"
    expression = rf"(?i)(?:^|[^\pL\w])(?P<near>{in_snake_case}|{in_camel_case})(?:$|[^\pL\w])"
    lines = stories.journal.messages
    rows = np.flatnonzero(matching(lines, expression))
    return str(pc.extract_regex(lines.take(rows[:1]), expression)[0]["near"]) if len(rows) else ""
