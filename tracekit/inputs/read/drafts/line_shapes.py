"""Groups the lines of any log into shapes, and writes each shape as a template for ``--line``.

Nothing here depends on what a word means. A value is recognized by its digits, by the quotes or
brackets around it, or by how it varies between lines.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import cache, cached_property

from tracekit.english.lists import word_list
from tracekit.inputs.parse.times.spellings import TIMES
from tracekit.inputs.read.language.template_parts import (
    BRACKETED,
    GROUPED,
    MAX_PLACEHOLDERS,
    PART,
    QUOTED,
)

VALUE = "{}"
ANY_TEXT = "..."
MAX_LINE = 600
MAX_TOKENS = 80
MAX_SHAPES_TO_MERGE = 3000
MAX_ROUNDS = 12
MANY_WORDS = 8
"""This many different words in one position of one shape are values, without further evidence."""

_TIME = "|".join(expression for expression, _ in TIMES)
_LEVEL = "|".join(word_list("levels"))
_PREFIX = re.compile(
    rf"(?:(?:\[ *(?:{_TIME}|(?i:{_LEVEL})) *\]|(?:[IWEF]?(?:{_TIME})|{_LEVEL.upper()})(?=[:,|]?\s))"
    r"(?:\s|[-:,|](?=\s))*)*"
)
_ENTRY = r"""(?:["']?[\w.-]*\d["']?[:=] ?|["']?\w["']?[:=] ?)\d+"""
_NUMBERS = r" ?\d+(?:(?:, ?| +)\d+)* ?"
_TOKEN = re.compile(
    rf"(?P<enclosed>\[(?=[^\]]*[, ]){_NUMBERS}\]|\{{{_ENTRY}(?:,? ?{_ENTRY})*\}})"
    r"|(?P<syntax>\.{3,}|=>|\\n\w*)"
    rf"|(?P<word>(?:(?<![\w-])-(?=\d))?(?:{GROUPED}\b|\w+)(?:(?:[-./@+]|(?<=\d):(?=\d))\w+)*)"
    r"|\S"
)
_ENCLOSED = re.compile(rf"(?P<enclosed>(?!<)(?:{BRACKETED})|(?<!\w)(?:{QUOTED})(?!\w))")
_TAG = re.compile(r"[\[(] *[^\W\d]+(?:[:=] ?\d+)? *[\])]")
"""Matches brackets whose contents matter, as in ``[LEADER]`` and ``(clock: 3)``."""
_BEFORE_MESSAGE = re.compile(r"(?:msg|message|event)=$|\] \[?$")
_WORD_WITH_DIGIT = re.compile(
    r"\b(?:(?![A-Fa-f]+[-_\d])[A-Za-z]{4,}[-_]?\d[A-Za-z]+|\d[A-Z]+[-_][A-Z]{2,})\b"
)
"""Matches a word whose digit is not a value, as in ``Phase2b`` and ``3PC-ABORT``."""
_ZEROS = str.maketrans("123456789", "0" * 9)
# These begin with a character instead of \b, which lets the engine skip ahead to it.
_NUMBER = re.compile(r"0(?<!\w0)0+\b")
_HEX_ID = re.compile(r"[0a-f](?<!\w.)[0a-f]{5,}\b")

Tokens = tuple[str, ...]
"""The parts of a template. Each begins with a space if there is one before it."""
Context = tuple[Tokens, Tokens]
"""The tokens before and after one position. The first part ends with the space before that
position, or with ""."""


@dataclass
class LineShape:
    """Lines that differ only in their values.

    Attributes
    ----------
    lines: their positions among all lines.
    words: the values without digits that a placeholder stands for. They may have meanings of their
        own.
    """

    tokens: Tokens
    lines: list[int] = field(default_factory=list)
    words: set[str] = field(default_factory=set)

    @cached_property
    def template(self) -> str:
        """A template that matches all of the lines."""
        return _as_template(self.tokens)


def find_shapes(lines: Iterable[str]) -> list[LineShape]:
    """Returns the shapes of the lines that have a word or a value, commonest first.

    O(characters). If there are too many messages to merge their names, the rarest are left out.
    """
    examples: dict[tuple[str, ...], str] = {}
    positions: dict[tuple[str, ...], list[int]] = defaultdict(list)
    for position, line in enumerate(lines):
        message = message_of(line)
        key = (shorten_values(message), *_WORD_WITH_DIGIT.findall(message))
        examples.setdefault(key, message)
        positions[key].append(position)

    commonest_first = sorted(positions, key=lambda key: -len(positions[key]))
    shapes: dict[Tokens, LineShape] = {}
    for key in commonest_first[:MAX_SHAPES_TO_MERGE]:
        tokens = _tokenize(examples[key])
        shapes.setdefault(tokens, LineShape(tokens)).lines += positions[key]
    for shape in shapes.values():
        shape.lines.sort()
    ranked = _rank(shape for shape in shapes.values() if re.search(r"\w|\{\}", shape.template))
    return _rank(_merge_names(ranked))


def template_of(line: str) -> str:
    """Returns a template for one line. If the line was shortened, its last word is incomplete."""
    if line.endswith("…"):
        line = line.rpartition(" ")[0]
    return _as_template(_tokenize(message_of(line)))


def is_sentence(line: str) -> bool:
    """Whether a line is made of words, unlike JSON or the row of a table."""
    is_json = line.lstrip(" [").startswith(("{", '"'))
    return not is_json and line.count(" ") > max(map(line.count, ",;\t"))


def _rank(shapes: Iterable[LineShape]) -> list[LineShape]:
    return sorted(shapes, key=lambda shape: (-len(shape.lines), min(shape.lines)))


def message_of(line: str) -> str:
    """Removes the time and level from a line's start, and cuts a long line between two words."""
    line = line.rstrip().lstrip(" \t")
    if len(line) > MAX_LINE:
        last_gap = max(line.rfind(mark, 0, MAX_LINE) for mark in ' ,;"')
        line = line[: last_gap + 1]
    return _PREFIX.sub("", line, count=1)


def shorten_values(message: str) -> str:
    """Returns a message with the same tokens, which is equal for most lines of a shape."""
    with_short_numbers = _NUMBER.sub("0", message.translate(_ZEROS))
    return _HEX_ID.sub(_shorten_id, with_short_numbers)


def _shorten_id(match: re.Match[str]) -> str:
    """Where a token ends depends on whether an id begins or ends with a digit."""
    if "0" not in match[0]:
        return match[0]
    first = "0" if match[0].startswith("0") else "a"
    last = "0" if match[0].endswith("0") else "a"
    return f"{first}a0{last}"


def _tokenize(message: str) -> Tokens:
    """Returns the parts of a message's template."""
    # What happened is inside the quotes or brackets if no word is outside, as in JSON.
    outside = _ENCLOSED.sub(" ", message)
    has_word_outside = re.search(r"\b[^\W\d]{2,}\b", outside) and not message.startswith('{"')
    may_enclose = has_word_outside and outside != message
    tokens: list[str] = []
    end = 0
    while len(tokens) < MAX_TOKENS and (match := _TOKEN.search(message, end)):
        if may_enclose:
            match = _enclosed_value(message, match.start()) or match
        gap = message[end : match.start()]
        if gap.strip(" \t\xa0"):  # A template's blank does not match the blanks of other scripts.
            tokens.append(ANY_TEXT)
        tokens.append(f" {_generalize(match)}" if gap else _generalize(match))
        end = match.end()
    return tuple(tokens)


def _enclosed_value(message: str, start: int) -> re.Match[str] | None:
    """Matches the text in quotes or brackets at a position, unless it may say what happened."""
    enclosed = _ENCLOSED.match(message, start)
    if enclosed is None or _TAG.fullmatch(enclosed[0]):
        return None
    is_quoted = enclosed[0].startswith(('"', '["'))
    return None if is_quoted and _BEFORE_MESSAGE.search(message, 0, start) else enclosed


def _generalize(token: re.Match[str]) -> str:
    """Returns what stands for a token in a template."""
    text = token[0]
    if text.isalpha():
        return text
    if text.isdecimal():
        return VALUE
    if token.lastgroup == "syntax" or not text.isprintable():
        return ANY_TEXT
    if token.lastgroup == "enclosed":
        # A placeholder must not begin inside a word.
        return ANY_TEXT if _touches_skipped_text(token) else VALUE
    if text == "{" and next(PART.finditer(token.string, token.start()))["slot"] is not None:
        return ANY_TEXT  # It would begin a placeholder.
    if re.fullmatch(r"[A-Z]\d{1,4}", text):
        return text[0] + VALUE  # In T3, only the number is the term.
    return VALUE if re.search(r"\d", text) and not _WORD_WITH_DIGIT.fullmatch(text) else text


def _touches_skipped_text(token: re.Match[str]) -> bool:
    before = token.string[: token.start()].replace("\t", " ")
    return not before[-1:].isprintable() or re.search(r"(?:\.|\\n\w*)$", before) is not None


def _as_template(tokens: Tokens) -> str:
    """Joins the tokens.

    A template matches anywhere in a line, so it needs no ``...`` at its ends.
    """
    placeholders = [position for position, token in enumerate(tokens) if "{" in token]
    if len(placeholders) > MAX_PLACEHOLDERS:
        tokens = tokens[: placeholders[MAX_PLACEHOLDERS]]
    parts = re.split(r"[ .]*\.\.\.[ .]*", "".join(tokens))
    return f" {ANY_TEXT} ".join(filter(None, parts)).strip()


def _merge_names(shapes: list[LineShape]) -> list[LineShape]:
    """Merges the shapes that differ in one name.

    Each round takes only the likeliest set of names. In "ann locks" and "bob unlocks" both
    positions vary, but once the names are merged, nothing suggests that the verbs are names too.
    """
    contexts = cache(lambda tokens: list(_contexts(tokens)))  # Most shapes outlast a round.
    for _ in range(MAX_ROUNDS):
        fillers: dict[Context, dict[str, LineShape]] = defaultdict(dict)
        for shape in shapes:
            for context, word in contexts(shape.tokens):
                fillers[context][word] = shape
        varying = {
            context: frozenset(words) for context, words in fillers.items() if len(words) > 1
        }
        with_values = [context for context in varying if _are_values(fillers[context])]
        chosen = with_values or _recurring_names(varying)
        if not chosen:
            break
        remaining = {shape.tokens: shape for shape in shapes}
        for context in chosen:
            _merge(context, fillers[context], remaining)
        shapes = list(remaining.values())
    return shapes


def _contexts(tokens: Tokens) -> Iterator[tuple[Context, str]]:
    """Yields each word or value that may vary, with its context.

    A shape keeps its labels, its only word, and words in capitals, which often say what happened.
    """
    words = {position for position, token in enumerate(tokens) if token[-1].isalpha()}
    for position, token in enumerate(tokens):
        is_value = token.endswith(VALUE)
        if not is_value and position not in words:
            continue
        after = tokens[position + 1 :]
        is_label = after[:1] == ("=",) or after[:2] == ('"', ":")
        is_fixed = is_label or len(words) == 1 or (token.isupper() and len(token.strip()) > 2)
        if is_value or not is_fixed:
            gap = " " if token.startswith(" ") else ""
            yield ((*tokens[:position], gap), after), token.lstrip()


def _are_values(members: dict[str, LineShape]) -> bool:
    """Whether a position holds values rather than fixed text.

    It does if it holds single letters, many different words, or numbers in a good part of its lines
    and one word such as ``nil`` in the rest.
    """
    if len(members) >= MANY_WORDS or all(len(word) == 1 for word in members):
        return True
    total = sum(len(shape.lines) for shape in members.values())
    return VALUE in members and len(members) == 2 and len(members[VALUE].lines) * 5 >= total


def _recurring_names(varying: dict[Context, frozenset[str]]) -> list[Context]:
    """Finds the positions of a set of words that replace each other in several shapes."""
    uses = Counter(varying.values())
    frames = defaultdict(set)
    for (before, after), words in varying.items():
        frames[words].add((len(before), len(after)))
    # Two words are often opposites, such as "sent" and "received", so they need more evidence.
    candidates = [
        words for words in uses if (len(words) > 2 and uses[words] > 1) or len(frames[words]) > 2
    ]
    if not candidates:
        return []
    names = max(candidates, key=lambda words: (len(frames[words]), len(words)))
    return [context for context, words in varying.items() if len(words & names) > 1]


def _merge(
    context: Context, members: dict[str, LineShape], shapes: dict[Tokens, LineShape]
) -> None:
    """Replaces some of the shapes by one, unless one of them has just been merged elsewhere."""
    if any(shapes.get(member.tokens) is not member for member in members.values()):
        return
    for member in members.values():
        del shapes[member.tokens]
    (*before, gap), after = context
    tokens = (*before, gap + VALUE, *after)
    merged = shapes.setdefault(tokens, LineShape(tokens))
    for member in members.values():
        merged.lines += member.lines
        merged.words |= member.words
    merged.words |= {word for word in members if VALUE not in word}
