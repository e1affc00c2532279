"""Translates a template into regular expressions.

RE2 matches them, so no template can take more than linear time.
"""

import re
from collections.abc import Mapping

from tracekit.base.immutable import immutable_value
from tracekit.english.outcomes import PHRASES
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.inputs.parse.times.finding import TIMESTAMP
from tracekit.inputs.read.language.description import TIME_FIELD, Description, stands_for_outcome
from tracekit.inputs.read.language.line import EVERY_LINE, PART, Line
from tracekit.inputs.read.language.message_templates import (
    DURATION,
    MARKS,
    MORE_WORDS,
    PHRASE,
    WORD,
)
from tracekit.inputs.read.language.verbs import HEADER
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.schema import Type
from tracekit.vocabulary import find_field
from tracekit.vocabulary.paxos import BALLOT

Part = re.Match[str]
BEFORE = "before"
BEHIND = "behind"
"""The groups with the text on either side of a match."""
MIN_STEM = 3
MAX_ENDING = 2


def _nested(opening: str, closing: str, depth: int) -> str:
    plain = rf"[^\{opening}\{closing}\n]*"
    inner = f"(?:{_nested(opening, closing, depth - 1)}{plain})*" if depth > 1 else ""
    return rf"\{opening}{plain}{inner}\{closing}"


BLANK = r"[ \t\xa0]"
BRACKETED = "|".join(
    [_nested("[", "]", 3), _nested("{", "}", 3), _nested("(", ")", 2), _nested("<", ">", 1)]
)
QUOTED = r""""[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\n]*'"""
FULL_WIDTH_BRACKETED = r"（[^）\n]*）|［[^］\n]*］|｛[^｝\n]*｝|＜[^＞\n]*＞|＂[^＂\n]*＂"
VALUE = f"{DURATION}|{WORD}|{QUOTED}|{BRACKETED}|{FULL_WIDTH_BRACKETED}"
VALUE_OR_NOTHING = f"{VALUE}|$"
UP_TO_QUOTE = r"""[^"'\\\n]*"""
STATE = (
    rf"[\w.#%]*(?:\(\d+\) )?(?:{_nested('{', '}', 5)}|{_nested('[', ']', 5)}|{BRACKETED})|{VALUE}"
)
"""Matches a replica's state, whose brackets may follow a name, as in ``map[k:v]`` or ``set()``."""
NUMBER = r"""-?\d+(?:\.\d+)?|["'\[(<]-?\d+["'\])>]"""
_DECIMAL = r"-?(?:\d{1,3}(?:,\d{3})+\.\d+|\d+(?:\.\d+)?(?:[eE][-+]?\d+)?)"
AMOUNT = rf"""{_DECIMAL}|["'\[(<]{_DECIMAL}["'\])>]"""
MEASURE = r"-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?(?: ?(?:ns|us|µs|μs|ms|s)\b)?"
VECTOR = (
    rf"[A-Za-z]*(?:{BRACKETED})|{QUOTED}|\w+[:=] ?\d+(?:[,; ] ?\w+[:=] ?\d+)+|\d+(?:[,;| \t] *\d+)*"
)
EDGE = r"(?:\b|[^\w\n])"
GAP = rf"{EDGE}(?:|.*?{EDGE})"
"""Matches any text that neither begins nor ends inside a word."""
_IN_QUOTES = re.compile(r"""(["'])\{([^{}]+?)(?:\.\.\.)?\}\\?\1""")
_JSON_KEY = re.compile(r'(,\s*)?"[\w@.-]+"(\s*:\s*)')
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
        name: VALUE if form in (NUMBER, AMOUNT, MEASURE, VECTOR, BALLOT) else form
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
            return BALLOT
        if description.is_numeric(other, clause, name):
            return AMOUNT if field and field.type is Type.NUMBER else NUMBER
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
        return _up_to(parts[0]) if parts[0]["text"] else ".*?"
    if forms.get(parts[0]["slot"], VALUE) not in (VALUE, STATE):
        return r"(?:.*?[^\w.\n])??"
    return rf"(?:[^{MARKS}]*[{MARKS}])*?"


def _translate(parts: list[Part], forms: Mapping[str, str]) -> str:
    return "".join(translate_part(parts, position, forms) for position in range(len(parts)))


def translate_part(parts: list[Part], position: int, forms: Mapping[str, str]) -> str:
    """Returns the expression for one of the parts."""
    part = parts[position]
    neighbors = parts[max(position - 1, 0) : position + 2]
    if part["slot"] is not None:
        is_last = part is parts[-1] or bool(neighbors[-1]["feed"])
        if is_last and position and part[0] == "{...}" and neighbors[0]["slot"]:
            return ".*"  # In `{value}{...}`, the value keeps its last letter if nothing follows.
        return _placeholder(part, forms, is_first=position == 0, is_last=is_last)
    if part["feed"]:
        return rf"(?:{EDGE}.*|)\n(?:|.*?{EDGE})"
    if part["gap"]:
        return _gap(neighbors[0], neighbors[-1])
    if _is_json_separator(part):
        return "" if part["blank"] else f"{BLANK}*{_escape(part)}{BLANK}*"
    return f"{BLANK}+" if part["blank"] else _escape(part)


def _is_json_separator(part: Part) -> bool:
    """Whether a part is the comma or colon beside a quoted key, or a blank around them."""
    if '"' not in part.string:
        return False
    spans = (key.span(side) for key in _JSON_KEY.finditer(part.string) for side in (1, 2))
    return any(start <= part.start() < end for start, end in spans)


def _gap(previous: Part, following: Part) -> str:
    gap = EDGE + _up_to(following) if following["text"] else GAP
    may_be_empty = any(part["text"] and not _is_word(part) for part in (previous, following))
    return f"(?:|{gap})" if may_be_empty else gap


def _up_to(character: Part) -> str:
    """Returns the same as ``.*?`` before a character, in a form that jumps between occurrences."""
    others = rf"[^{_escape(character)}\n]*"
    boundary = r"\b" if _is_word(character) else ""
    return f"{others}(?:{_escape(character)}{others})*?{boundary}"


def _placeholder(part: Part, forms: Mapping[str, str], *, is_first: bool, is_last: bool) -> str:
    form = forms.get(part["slot"], VALUE)
    if part["many"] == "..." and form != UP_TO_QUOTE:
        form = r"\S.*" if is_last else ".+?"
    elif part["many"] == ",...":
        form = f"(?:{VALUE}){MORE_WORDS}"
    elif form in (VALUE, STATE) and not is_first and not is_last:
        form = f"{form}|{PHRASE}"
    elif form == VALUE_OR_NOTHING and not is_last:
        form = f"{VALUE}|{PHRASE}|"
    elif form == VALUE and is_last and stands_for_outcome(part["slot"]):
        form = f"{PHRASES}|{VALUE}"
    return f"(?P<_{list(forms).index(part['slot'])}>{form})" if part["slot"] else f"(?:{form})"


def _end(parts: list[Part], forms: Mapping[str, str]) -> str:
    if parts and _is_word(parts[-1]):
        return r"\b"
    is_number = parts and forms.get(parts[-1]["slot"]) in (NUMBER, AMOUNT, MEASURE, VECTOR)
    return r"(?:\b|\W|$)" if is_number else ""


def _fixed_text(parts: list[Part]) -> str:
    """Returns an expression in which each placeholder is any text or none.

    That includes the blanks around the placeholder.
    """
    pieces = []
    for position, part in enumerate(parts):
        neighbors = parts[max(position - 1, 0) : position + 2]
        boundary = r"\b" if any(map(_is_word, neighbors)) else ""
        if part["text"]:
            pieces.append(_escape(part))
        elif part["blank"]:
            is_beside_value = any(other["slot"] is not None for other in neighbors)
            pieces.append(boundary if is_beside_value else f"{BLANK}*")
        elif part["gap"]:
            left = r"\b" if _is_word(neighbors[0]) else ""
            right = r"\b" if _is_word(neighbors[-1]) else ""
            pieces.append(f"{left}.*{right}")
        else:
            pieces.append(r".*\n.*" if part["feed"] else ".*")

    ends_in_letter = bool(parts) and _is_word(parts[-1]) and parts[-1][0].isalpha()
    ending = "(?:[^a-z_]|$)" if ends_in_letter else _end(parts, {})
    return "".join(pieces) + ending


def _after_no_letter(parts: list[Part]) -> str:
    if not parts or not _is_word(parts[0]):
        return ""
    return "(?:^|[^A-Za-z_])" if parts[0][0].isalpha() else r"\b"


def _is_word(part: Part) -> bool:
    """Whether a part is a character of a word, as RE2 defines them."""
    return re.fullmatch(r"\w", part["text"] or "", re.ASCII) is not None


def _escape(part: Part) -> str:
    return part[0] if _is_word(part) else rf"\x{{{ord(part[0]):x}}}"


def stem_of(word: str) -> str:
    """Returns what all near misses of a word begin with."""
    stem = word[: max(len(word) - MAX_ENDING, MIN_STEM)]
    # A consonant may be doubled before an ending.
    return stem[:-1] if len(stem) > MIN_STEM and stem[-1] == stem[-2] else stem
