"""A near miss differs from a template only in case, punctuation, or the endings of words.

It is not read, but the run is checked a second time as if it had been.
"""

from collections.abc import Callable, Mapping
from itertools import groupby

import numpy as np

from tracekit.base.arrays import Int64, isin
from tracekit.base.statements import Assumed, Key, key_of, worded
from tracekit.base.words import clean, listed
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.inputs.read.accounts.leftovers import mask
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.templates import (
    MAX_ENDING,
    MIN_STEM,
    forms_of,
    parts_of,
    stem_of,
    with_groups,
)
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import Line
from tracekit.inputs.read.language.template_parts import VALUE, Part, translate_part
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.trace import Trace

QUOTED_LINES = 3
SEPARATOR = r"[ \t\xa0[:punct:]\x{2010}-\x{2027}\x{2190}-\x{21ff}\x{3000}-\x{3011}\x{ff01}-\x{ff0f}\x{ff1a}-\x{ff20}]"
AFTER_VALUE = r"(?:\b:|[ \t\xa0!#-/;<>?@\[-`{-~，：；。（）→])"
"""Matches punctuation that does not make a label of the word before it, as ``op=`` or ``"op":`` do."""
LETTERS, DIGITS, PUNCTUATION, OTHER = range(4)


def compile_near(line: Line, description: Description) -> Expression:
    """Returns an expression for a template's near misses, with the groups of the exact one."""
    parts = parts_of(line)
    kept = [position for position, part in enumerate(parts) if _sort_of(part) != PUNCTUATION]
    parts = parts[kept[0] : kept[-1] + 1]
    forms = forms_of(line, description)
    pieces = []
    for sort, group in groupby(range(len(parts)), lambda position: _sort_of(parts[position])):
        positions = list(group)
        text = "".join(parts[position][0] for position in positions)
        if sort == LETTERS:
            pieces.append(_with_any_ending(text))
        elif sort == PUNCTUATION:
            pieces[-1] += _separator(parts[positions[0] - 1], text, parts[positions[-1] + 1], forms)
        else:
            pieces += [translate_part(parts, position, forms) for position in positions]
    exact = with_groups(parts, forms, f"{SEPARATOR}*?".join(pieces))
    return Expression(f"(?i){exact.text}", exact.groups)


def doubt_near_misses(
    log: DescribedLog, rows: Int64, announcements: Int64, reread: Callable[[], Trace]
) -> Guess:
    """Returns the guess that the near misses in some rows mean nothing."""
    advice = worded("give them a template", "give them a template, as in --line 'TEXT => VERB'")
    doubtful = rows[~isin(rows, announcements)]
    if len(doubtful):
        other = Alternative("such lines are read too", _quote_rarest(log, doubtful), advice, reread)
    else:
        # An announced step may take effect before it is logged, which can explain a violation.
        reading = "steps take effect when they are announced"
        evidence = _quote_rarest(log, rows)
        other = Alternative(reading, evidence, advice, reread, reverses=(VIOLATION,))
    chosen = "lines that only nearly match a template are not events"
    declare = worded("describe them with => ignore", "add --line 'TEXT => ignore'")
    return Guess(Assumed.READER, chosen, "assumed", declare, [other], key=Key.NEAR_MISSES)


def _quote_rarest(log: DescribedLog, rows: Int64) -> str:
    shapes = mask(log.texts_at(rows)).codes
    _, firsts, counts = np.unique(shapes, return_index=True, return_counts=True)
    rarest = rows[firsts[np.argsort(counts, kind="stable")[:QUOTED_LINES]]]
    quotes = [f'{log.place(row)} says "{log.text(row)}"' for row in rarest]
    return clean(listed(quotes))


def doubts_of_near_misses(log: Trace) -> tuple[str, ...]:
    """Returns a log's guess about near misses, if it has one."""
    return tuple(phrase for phrase in log.inferred if key_of(phrase) == Key.NEAR_MISSES)


def _sort_of(part: Part) -> int:
    if not (part["text"] or part["blank"]):
        return OTHER
    if part[0].isalnum():
        return LETTERS if part[0].isalpha() else DIGITS
    return PUNCTUATION if part[0].isascii() or part[0] in "，：；。（）→" else OTHER


def _with_any_ending(word: str) -> str:
    if len(word) < MIN_STEM:
        return word
    stem = stem_of(word)
    lengths = range(len(word), len(stem) - 1, -1)
    starts = (f"{word[:length]}{word[length - 1]}??" for length in lengths)
    return f"(?:{'|'.join(starts)})[a-z]{{0,{MAX_ENDING}}}?"


def _separator(left: Part, text: str, right: Part, forms: Mapping[str, str]) -> str:
    """Returns what is needed between two parts. Only a number shows by itself where it begins."""
    is_after_word = left["slot"] is not None and forms.get(left["slot"], VALUE) == VALUE
    if is_after_word and text.isascii() and set(text).isdisjoint('=:"'):
        return AFTER_VALUE
    values = [forms.get(part["slot"], VALUE) for part in (left, right) if part["slot"] is not None]
    return SEPARATOR if len(values) == 2 or VALUE in values else ""
