"""Templates for log messages, such as ``became leader at term {term}``.

Their meanings and slots become columns.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property, lru_cache, partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable_value
from tracekit.base.threads import parallel_map
from tracekit.errors import TracekitError
from tracekit.inputs.open.escape_codes import SEQUENCE
from tracekit.inputs.parse.regex.captures import SLICE, bytes_of
from tracekit.inputs.parse.regex.expressions import Expression, unusable
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.language.patterns import Pattern
from tracekit.inputs.read.language.template_parts import (
    BLANK,
    EDGE,
    ENCLOSED_VALUE,
    LIMITS,
    MESSAGE_PART,
    is_too_long,
    translate_part,
)

MEANING = "meaning"
"""The column that holds the meaning of the template that a message matches."""
UNFITTED = "@unfitted"
"""The column that holds the messages that match no template."""
_VARIABLE = "\0"


# Arrow compiles an expression anew on each call, which takes longer than matching a small log. A
# draft may have hundreds of templates and reads its log many times, so their matches are kept.
FEW_MESSAGES = 8192
FEW_PER_TEMPLATE = 250
MANY_TEMPLATES = 8
MAX_REMEMBERED = 50_000
Captures = tuple[str | None, ...]
Parts = dict[str, list[tuple[Int64, pa.Array]]]
"""By column, some strings and the numbers of the messages that they belong to."""
_remembered: dict[tuple[str, str], Captures | None] = {}
"""By expression and message, the values of the slots, or None if it does not match."""


@immutable_value
class Template:
    """The meaning of messages of one shape. An empty meaning says that they do not matter.

    words: those that each of the messages has between spaces.
    fragments: the other strings that each of them contains, longest first.
    """

    text: str
    meaning: str
    expression: Pattern
    words: tuple[str, ...] = ()
    fragments: tuple[str, ...] = ()


class Matcher:
    """Matches many templates against a few messages, of which RE2 sees only the likely ones."""

    def __init__(self, messages: Sequence[str]) -> None:
        self._messages = messages

    @cached_property
    def _by_word(self) -> dict[str, set[int]]:
        positions = defaultdict(set)
        for position, message in enumerate(self._messages):
            for word in message.split():
                positions[word].add(position)
        return positions

    def match(self, template: Template, among: set[int] | None = None) -> dict[int, Captures]:
        """Returns the captures of the messages that match, by their ascending positions.

        among: the positions to try, if not all.
        """
        assert isinstance(template.expression, Expression), "patterns that backtrack go by columns"
        required = [self._by_word[word] for word in template.words]
        if among is not None:
            required.append(among)
        required.sort(key=len)
        candidates = sorted(set.intersection(*required)) if required else range(len(self._messages))
        if not candidates:
            return {}

        texts = {position: self._messages[position] for position in candidates}
        for fragment in template.fragments:
            texts = {position: text for position, text in texts.items() if fragment in text}
        captures = _capture(template.expression, texts.values())
        return {k: values for k, text in texts.items() if (values := captures[text]) is not None}


def _capture(expression: Expression, texts: Iterable[str]) -> dict[str, Captures | None]:
    """Returns each string's captures, or None. It matches only the strings that are new."""
    captures = {}
    new = []
    for text in texts:
        try:
            captures[text] = _remembered[expression.text, text]
        except KeyError:
            new.append(text)
    if len(_remembered) > MAX_REMEMBERED:
        _remembered.clear()
    if new:
        for text, values in zip(new, _capture_anew(expression, new), strict=True):
            captures[text] = _remembered[expression.text, text] = values
    return captures


def _capture_anew(expression: Expression, texts: Sequence[str]) -> Iterator[Captures | None]:
    """Yields each string's captures without their quotes, or None."""
    for groups in pc.extract_regex(pa.array(texts, pa.string()), expression.text).to_pylist():
        if groups is None:
            yield None
        else:
            yield tuple(value.strip("\"'") if value else None for value in groups.values())


def compile_template(text: str, meaning: str, at: str = "") -> Template:
    """Compiles a template.

    ``{name}`` captures a value, ``{name,...}`` a list of values, and ``{name...}`` any text. ``{}``
    skips a value, and ``...`` skips any text.

    Raises
    ------
    TracekitError: TK203 if two slots have the same name or the template is too long.
    """
    text = re.sub(SEQUENCE, "", text)  # The log loses them too.
    try:
        return Template(text, meaning, *_compile(text))
    except TracekitError as error:
        error.at = at
        raise


@lru_cache(maxsize=2048)
def _compile(text: str) -> tuple[Expression, tuple[str, ...], tuple[str, ...]]:
    """Returns a template's expression, words and fragments."""
    parts = list(MESSAGE_PART.finditer(text))
    slots = tuple(part["slot"] for part in parts if part["slot"])
    if len(set(slots)) < len(slots):
        raise unusable(text, "", "a different name for each placeholder")
    if is_too_long(text):
        raise unusable(text, "", LIMITS)

    forms = dict.fromkeys([*slots, ""], ENCLOSED_VALUE)
    pieces = [translate_part(parts, position, forms) for position in range(len(parts))]
    if parts and parts[0]["gap"]:
        pieces[0] = f"(?:|.*?{EDGE})"
    if parts and parts[-1]["gap"]:
        pieces[-1] = r"(?:\W.*)?"
    body = "".join(pieces).replace(BLANK, r"[\s\xa0]")  # A message may have line breaks.
    return Expression(rf"(?m)\A\s*{body}\s*$", slots), *_fixed_parts(text)


def _fixed_parts(text: str) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Returns the whole words of a template, and the fragments that touch its variable parts."""

    def mark(part: re.Match[str]) -> str:
        return _VARIABLE if part["slot"] is not None or part["gap"] else part[0]

    words = []
    fragments: list[str] = []
    for chunk in MESSAGE_PART.sub(mark, text).split():
        if _VARIABLE in chunk:
            fragments += filter(None, chunk.split(_VARIABLE))
        else:
            words.append(chunk)
    return tuple(words), tuple(sorted(fragments, key=len, reverse=True))


def _extract(expression: Pattern, texts: pa.Array, work: int) -> list[pa.Array]:
    """Returns each group's captures without their quotes.

    A group that takes no part in a match has no value. work: see `extract_groups`.
    """
    if not len(texts):
        return [texts] * len(expression.groups)
    groups = expression.extract(texts, work).flatten()
    return list((parallel_map if len(texts) > SLICE else map)(_unquoted, groups))


def _unquoted(group: pa.Array) -> pa.Array:
    text, offsets = bytes_of(group)
    filled = offsets[:-1] < offsets[1:]
    if filled.all() and not isin(text, list(b"\"'")).any():
        return group
    return pc.if_else(pa.array(filled), pc.utf8_trim(group, "\"'"), None)


def apply_templates(templates: Sequence[Template], messages: Values) -> dict[str, Values]:
    """Returns `MEANING`, `UNFITTED` and the slots of the first matching template.

    O(templates × distinct messages).
    """
    texts = messages.distinct if messages.is_text else pa.array(messages.labels, pa.string())
    are_linear = all(isinstance(template.expression, Expression) for template in templates)
    most = max(FEW_MESSAGES, FEW_PER_TEMPLATE * len(templates))
    are_few = len(texts) <= most and not texts.null_count
    if are_linear and are_few and len(templates) >= MANY_TEMPLATES:
        parts, unfitted_codes = _match_few(templates, texts)
    else:
        parts, unfitted_codes = _match_column(templates, texts)

    map_parts = parallel_map if len(texts) > SLICE else map
    columns = map_parts(partial(_spread, messages), list(parts.values()))
    is_unfitted = isin(messages.codes, unfitted_codes)
    rest = Values(np.where(is_unfitted, messages.codes, -1), texts, messages.unique)
    return {**dict(zip(parts, columns, strict=True)), UNFITTED: rest.without_unused()}


def _match_few(templates: Sequence[Template], texts: pa.Array) -> tuple[Parts, Int64]:
    """Does what `_match_column` does, with the matches that are remembered."""
    matcher = Matcher(texts.to_pylist())
    unfitted = set(range(len(texts)))
    columns: dict[str, dict[int, str | None]] = {MEANING: {}}
    for template in templates:
        slots = [columns.setdefault(name, {}) for name in template.expression.groups]
        for code, captures in matcher.match(template, unfitted).items():
            unfitted.remove(code)
            if template.meaning:
                columns[MEANING][code] = template.meaning
            for slot, value in zip(slots, captures, strict=True):
                slot[code] = value
    parts = {
        name: [(np.fromiter(cells, np.int64), pa.array(cells.values(), pa.string()))]
        for name, cells in columns.items()
    }
    return parts, np.fromiter(sorted(unfitted), np.int64)


def _match_column(templates: Sequence[Template], texts: pa.Array) -> tuple[Parts, Int64]:
    """Returns what the templates take from some messages, and the numbers of the other messages."""
    # Each template sees only the messages that no earlier one has matched.
    unfitted = texts
    unfitted_codes = np.arange(len(texts))
    parts: Parts = {MEANING: []}
    for template in templates:
        fits = template.expression.found_in(unfitted) if len(unfitted) else np.zeros(0, np.bool_)
        fitted = _select(unfitted, fits)
        if template.meaning:
            meanings = pa.repeat(template.meaning, len(fitted))
            parts[MEANING].append((unfitted_codes[fits], meanings))
        if names := template.expression.groups:
            groups = _extract(template.expression, fitted, texts.nbytes)
            for name, captured in zip(names, groups, strict=True):
                parts.setdefault(name, []).append((unfitted_codes[fits], captured))
        if len(fitted):
            unfitted_codes = unfitted_codes[~fits]
            unfitted = unfitted.filter(pa.array(~fits))
    return parts, unfitted_codes


def _select(texts: pa.Array, chosen: Bool) -> pa.Array:
    """Filters strings, without a copy if all or none are chosen."""
    if chosen.all():
        return texts
    if chosen.any():
        return texts.filter(pa.array(chosen))
    return texts[:0]


def _spread(messages: Values, parts: list[tuple[Int64, pa.Array]]) -> Values:
    """Builds a column from strings that each belong to a distinct message.

    Later parts replace earlier ones.
    """
    position = np.full(len(messages.distinct) + 1, -1)
    count = 0
    for owners, strings in parts:
        position[owners] = np.arange(count, count + len(strings))
        count += len(strings)
    rows = position[messages.codes]
    has_value = rows >= 0
    every = pa.concat_arrays([pa.array([], pa.string()), *(strings for _, strings in parts)])
    return Values.of_texts(every.take(rows[has_value])).spread(has_value)
