"""Builds the expressions that find a template anywhere in a line, with the types of its fields."""

import re
from collections.abc import Mapping

from tracekit.base.immutable import immutable_value
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.inputs.parse.times.finding import TIMESTAMP
from tracekit.inputs.read.language.description import TIME_FIELD, Description
from tracekit.inputs.read.language.line import EVERY_LINE, Line
from tracekit.inputs.read.language.template_parts import (
    BLANK,
    BRACKETED,
    JOINT,
    MARKS,
    NUMERAL,
    PART,
    QUOTED,
    STATE,
    UP_TO_QUOTE,
    VALUE,
    VALUE_OR_NOTHING,
    Part,
    escape,
    is_word,
    translate_part,
    up_to,
)
from tracekit.inputs.read.language.verbs import HEADER
from tracekit.trace.building.vectors import VECTORS
from tracekit.vocabulary import find_field
from tracekit.vocabulary.paxos import BALLOT

BEFORE = "before"
BEHIND = "behind"
"""The groups with the text on either side of a match."""
MIN_STEM = 3
MAX_ENDING = 2
NUMBER = rf"""-?{NUMERAL}|["'\[(<]-?{NUMERAL}["'\])>]"""
MEASURE = rf"-?{NUMERAL}(?: ?(?:ns|us|µs|μs|ms|s)\b)?"
WHOLE_BALLOT = rf"\d+(?:{JOINT}\d+)+[A-Za-z]*\b|\d+[xXeE][\da-fA-F]+\b|{BALLOT}"
VECTOR = (
    rf"[A-Za-z]*(?:{BRACKETED})|{QUOTED}|\w+[:=] ?\d+(?:[,; ] ?\w+[:=] ?\d+)+|\d+(?:[,;| \t] *\d+)*"
)
_IN_QUOTES = re.compile(r"""(["'])\{([^{}]+?)(?:\.\.\.)?\}\\?\1""")
_TAKES_REST = re.compile(r"\.\.\.$|[^,]\.\.\.\}$")


@immutable_value
class Expressions:
    """The expressions of one template, from the strictest to the loosest.

    Attributes
    ----------
    exact: its groups are `BEFORE`, one for each placeholder, and `BEHIND`.
    found: the same lines, without groups.
    untyped: like `exact`, but any value can take the place of a number.
    glued: like `found`, but it may directly follow a digit, as after a lost line feed.
    near: its fixed text in order, in any letter case.
    takes_rest: whether it ends in ``...`` or ``{name...}``.
    """

    exact: Expression
    found: Expression
    untyped: Expression
    glued: Expression
    near: Expression
    takes_rest: bool


def compile_line(
    line: Line, description: Description, *, fills_quotes: bool = False
) -> Expressions:
    """Compiles the template of a line.

    fills_quotes: whether the placeholders of `find_quoted` take any text up to the quote, or none.
    """
    parts = parts_of(line)
    forms = forms_of(line, description)
    if fills_quotes:
        forms |= dict.fromkeys(find_quoted(line, description), UP_TO_QUOTE)
    untyped = {
        name: VALUE if form in (NUMBER, MEASURE, VECTOR, WHOLE_BALLOT) else form
        for name, form in forms.items()
    }
    body = re.sub(r"\(\?P<_\d+>", "(?:", _translate(parts, forms)) + _end(parts, forms)
    return Expressions(
        exact=with_groups(parts, forms, _translate(parts, forms)),
        found=Expression(f"^{_start(parts, forms)}{body}", ()),
        untyped=with_groups(parts, untyped, _translate(parts, untyped)),
        glued=Expression(_after_no_letter(parts) + body, ()),
        near=Expression(f"(?i:{_after_no_letter(parts)}{_fixed_text(parts)})", ()),
        takes_rest=line.template == EVERY_LINE or _TAKES_REST.search(line.template) is not None,
    )


def compile_across_seams(line: Line, description: Description) -> Expression:
    """Matches a line with a line feed at each seam, if the template itself accounts for them all.

    It does for a seam within its fixed text, before a ``{}``, or between placeholders that touch.
    """
    parts = parts_of(line)
    forms = forms_of(line, description)
    pieces = []
    for position, part in enumerate(parts):
        follows_value = parts[position - 1]["slot"] is not None
        may_start_line = part["slot"] == "" or (part["slot"] and follows_value)
        if position and (part["text"] or may_start_line):
            pieces.append(r"\n?")
        pieces.append(translate_part(parts, position, forms))
    body = re.sub(r"\(\?P<_\d+>", "(?:", "".join(pieces))
    return Expression(f"^.*{body}.*$", ())


def parts_of(line: Line) -> list[Part]:
    """Returns the parts of a template, without ``...`` at either end."""
    parts = list(PART.finditer("..." if line.template == EVERY_LINE else line.template))
    if parts[-1]["gap"]:
        parts = parts[:-1]
    return parts[1:] if parts and parts[0]["gap"] else parts


def forms_of(line: Line, description: Description) -> dict[str, str]:
    """Returns what each placeholder of a template matches."""
    return {name: _form_of(name, line, description) for name in line.placeholders}


def find_quoted(line: Line, description: Description) -> list[str]:
    """Returns the placeholders for text that a template has in quotes, which JSON may escape."""
    forms = forms_of(line, description)
    quoted = (name for _, name in _IN_QUOTES.findall(line.template))
    return [name for name in quoted if name != "process" and forms.get(name) in (VALUE, STATE)]


def has_letters(line: Line) -> bool:
    """Whether a template's fixed text is more than punctuation and digits."""
    return any(part[0].isalpha() for part in parts_of(line))


def fixed_words(line: Line) -> list[str]:
    """Returns the words of a template's fixed text, in lower case."""
    text = PART.sub(lambda part: part["text"] or " ", line.template)
    return list(dict.fromkeys(re.findall(r"[^\W\d_]{2,}", text.lower())))


def _form_of(name: str, line: Line, description: Description) -> str:
    """Returns what a placeholder matches.

    A number ends with its digits, so ``{term}`` finds 5 in ``5:leader``.
    """
    if time := TIME_FIELD.fullmatch(name):
        return MEASURE if time["unit"] else f"{TIMESTAMP}|{VALUE}"
    for other, clause in description.events:
        if (other is not line and not line.has(HEADER)) or name in clause.settings:
            continue
        column = description.column_of(other, clause, name)
        field = find_field(column) if column else None
        if column == "raft.vote" and f"={{{name}}}" in line.template:
            return VALUE_OR_NOTHING
        if column in ("replica.value", "replica.digest"):
            return STATE
        if column in VECTORS:
            return VECTOR
        if field and field.unit == "ns":
            return MEASURE
        if field and field.is_ballot:
            return WHOLE_BALLOT
        if description.is_numeric(other, clause, name):
            return NUMBER
    for clause in line.clauses:
        if f"{{{name}}}" in " ".join(description.calculations_of(line, clause).values()):
            return NUMBER
    return VALUE


def with_groups(parts: list[Part], forms: Mapping[str, str], body: str) -> Expression:
    """Adds the groups on either side to the translation of some parts."""
    text = f"^(?P<{BEFORE}>{_start(parts, forms)}){body}{_end(parts, forms)}(?P<{BEHIND}>.*)"
    return Expression(text, (BEFORE, *(f"_{number}" for number in range(len(forms))), BEHIND))


def _start(parts: list[Part], forms: Mapping[str, str]) -> str:
    """Returns the expression for the text before a match."""
    if not parts or parts[0]["many"] == "...":
        return ""
    if parts[0]["slot"] is None:
        return up_to(parts[0]) if parts[0]["text"] else ".*?"
    if forms.get(parts[0]["slot"], VALUE) not in (VALUE, STATE):
        return r"(?:.*?[^\w.\n])??"
    return rf"(?:[^{MARKS}]*[{MARKS}])*?"


def _translate(parts: list[Part], forms: Mapping[str, str]) -> str:
    return "".join(translate_part(parts, position, forms) for position in range(len(parts)))


def _end(parts: list[Part], forms: Mapping[str, str]) -> str:
    if parts and is_word(parts[-1]):
        return r"\b"
    is_number = parts and forms.get(parts[-1]["slot"]) in (NUMBER, MEASURE, VECTOR)
    return r"(?:\b|\W|$)" if is_number else ""


def _fixed_text(parts: list[Part]) -> str:
    """Returns an expression in which each placeholder is any text or none.

    That includes the blanks around the placeholder.
    """
    pieces = []
    for position, part in enumerate(parts):
        neighbors = parts[max(position - 1, 0) : position + 2]
        boundary = r"\b" if any(map(is_word, neighbors)) else ""
        if part["text"]:
            pieces.append(escape(part))
        elif part["blank"]:
            is_beside_value = any(other["slot"] is not None for other in neighbors)
            pieces.append(boundary if is_beside_value else f"{BLANK}*")
        elif part["gap"]:
            left = r"\b" if is_word(neighbors[0]) else ""
            right = r"\b" if is_word(neighbors[-1]) else ""
            pieces.append(f"{left}.*{right}")
        else:
            pieces.append(r".*\n.*" if part["feed"] else ".*")

    ends_in_letter = bool(parts) and is_word(parts[-1]) and parts[-1][0].isalpha()
    ending = "(?:[^a-z_]|$)" if ends_in_letter else _end(parts, {})
    return "".join(pieces) + ending


def _after_no_letter(parts: list[Part]) -> str:
    if not parts or not is_word(parts[0]):
        return ""
    return "(?:^|[^A-Za-z_])" if parts[0][0].isalpha() else r"\b"


def stem_of(word: str) -> str:
    """Returns what all near misses of a word begin with."""
    stem = word[: max(len(word) - MAX_ENDING, MIN_STEM)]
    # A consonant may be doubled before an ending.
    return stem[:-1] if len(stem) > MIN_STEM and stem[-1] == stem[-2] else stem
