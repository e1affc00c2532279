"""Finds the lines that match a rule's step."""

from __future__ import annotations

import re
from functools import cached_property

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.ids.rules import Step, spell_step
from tracekit.analysis.ids.stories import Stories
from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.spelling import is_near_miss
from tracekit.base.words import count
from tracekit.english.grammar import DONE_BEFORE, IS_FALSE, NEGATION
from tracekit.trace.columns import matching

SHOWN_WORDINGS = 3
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
    """

    def __init__(self, stories: Stories, step: Step, *, is_counted: bool) -> None:
        """is_counted: ``already charged`` shows that there was a charge, but not another one."""
        self.stories = stories
        self.step = step
        self.name = spell_step(step)
        self.unmatched: list[str] = []
        journal = stories.journal
        denial = f"(?:{NEGATION}|{DONE_BEFORE})" if is_counted else NEGATION

        has_phrase = np.zeros(len(journal), np.bool_)
        is_step = has_phrase.copy()
        for phrase in step:
            rows = np.flatnonzero(matching(journal.messages, _as_whole_words(phrase)))
            has_phrase[rows] = True
            is_step[rows] |= _affirms(journal.messages.take(rows), phrase, denial)
            if not len(rows):
                self.unmatched.append(phrase)

        self.denials = np.flatnonzero(has_phrase & ~is_step)
        if is_counted:
            # An exception often repeats the message above it.
            has_id = stories.owners.count_ids() > 0
            is_step &= ~(journal.is_continuation & (is_step & has_id)[journal.parents])
        self.mentions = stories.mentions[is_step[stories.mentions.rows]]
        self.strays = np.flatnonzero(is_step & (stories.owners.count_ids() == 0))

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
    vocabulary = pc.utf8_split_whitespace(pc.utf8_lower(stories.shapes.distinct)).flatten().unique()
    choices = []
    for word in re.findall(r"[^\W_]+", phrase.lower()):
        has_same_end = pc.or_(
            pc.starts_with(vocabulary, word[0]), pc.ends_with(vocabulary, word[-2:])
        )
        similar = vocabulary.filter(has_same_end).to_pylist()
        # "mailed" is a word of its own, and not a slip for "failed".
        near = [other for other in similar if is_near_miss(word, other) and word[1:] != other[1:]]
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
