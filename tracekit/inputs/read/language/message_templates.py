"""Templates for log messages, such as ``became leader at term {term}``.

Their meanings and slots become columns.
"""

import re
from collections.abc import Sequence
from functools import lru_cache, partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable_value
from tracekit.base.threads import parallel_map
from tracekit.errors import TracekitError
from tracekit.inputs.open.escape_codes import SEQUENCE
from tracekit.inputs.parse.regex.captures import SLICE, bytes_of
from tracekit.inputs.parse.regex.expressions import MAX_LENGTH, Expression, unusable
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.language.patterns import Pattern
from tracekit.inputs.read.language.template_parts import (
    BLANK,
    EDGE,
    ENCLOSED_VALUE,
    MAX_PLACEHOLDERS,
    MESSAGE_PART,
    narrow_to_ascii,
    translate_part,
)
from tracekit.trace.columns import numbers_of

MEANING = "meaning"
"""The column that holds the meaning of the template that a message matches."""
UNFITTED = "@unfitted"
"""The column that holds the messages that match no template."""
FEW_MESSAGES = 8192
"""Up to this many, RE2 may take longer to compile an expression than to match it."""
Parts = dict[str, list[tuple[Int64, pa.Array]]]
"""By column, some strings and the numbers of the messages that they belong to."""


@immutable_value
class Template:
    """The meaning of messages of one shape. An empty meaning says that they do not matter.

    hint: a string that each of the messages contains, if the expression is made from a template.
    """

    text: str
    meaning: str
    expression: Pattern
    hint: str | None = None

    def matches(self, texts: pa.Array, *, roughly: bool = False) -> Bool:
        """Returns which messages have this shape. roughly: it may include some that do not."""
        if self.hint is None or len(texts) > FEW_MESSAGES:
            return self.expression.found_in(texts)
        is_match = np.array(pc.match_substring(texts, self.hint).fill_null(False))
        if not roughly and is_match.any():
            expression, likely = self._narrow(texts.filter(is_match))
            is_match[is_match] = expression.found_in(likely)
        return is_match

    def extract(self, texts: pa.Array, work: int) -> tuple[Bool, list[pa.Array]]:
        """Returns which messages have this shape, and each group's captures without their quotes.

        A group that takes no part in a match has no value. work: see `extract_groups`.
        """
        names = self.expression.groups
        fits = self.matches(texts, roughly=bool(names)) if len(texts) else np.zeros(0, np.bool_)
        if not names or not fits.any():
            return fits, [texts[:0]] * len(names)
        expression, likely = self._narrow(texts if fits.all() else texts.filter(fits))
        captures = expression.extract(likely, work)
        fits[fits] = numbers_of(captures.is_valid())
        groups = [group.cast(texts.type) for group in captures.drop_null().flatten()]
        return fits, list((parallel_map if len(likely) > SLICE else map)(_unquoted, groups))

    def _narrow(self, texts: pa.Array) -> tuple[Pattern, pa.Array]:
        """Returns the expression and the messages in the form that RE2 compiles fastest.

        For a few messages in ASCII, that is bytes and only the forms of values that they may have.
        """
        is_cheap = self.hint is not None and self.text.isascii() and len(texts) <= FEW_MESSAGES
        if not is_cheap or not (text := bytes_of(texts)[0].tobytes()).isascii():
            return self.expression, texts
        assert isinstance(self.expression, Expression), "a template is translated for RE2"
        narrowed = narrow_to_ascii(self.expression.text, text)
        return Expression(narrowed, self.expression.groups), texts.cast(pa.binary())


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
def _compile(text: str) -> tuple[Expression, str]:
    """Returns a template's expression and hint."""
    parts = list(MESSAGE_PART.finditer(text))
    slots = tuple(part["slot"] for part in parts if part["slot"])
    if len(set(slots)) < len(slots):
        raise unusable(text, "", "a different name for each placeholder")
    if len(text) > MAX_LENGTH or sum(part["slot"] is not None for part in parts) > MAX_PLACEHOLDERS:
        limits = f"at most {MAX_LENGTH:,} characters and {MAX_PLACEHOLDERS} placeholders"
        raise unusable(text, "", limits)

    forms = dict.fromkeys([*slots, ""], ENCLOSED_VALUE)
    pieces = [translate_part(parts, position, forms) for position in range(len(parts))]
    if parts and parts[0]["gap"]:
        pieces[0] = f"(?:|.*?{EDGE})"
    if parts and parts[-1]["gap"]:
        pieces[-1] = r"(?:\W.*)?"
    body = "".join(pieces).replace(BLANK, r"[\s\xa0]")  # A message may have line breaks.
    fixed_text = "".join(part["text"] or " " for part in parts)
    return Expression(rf"(?m)\A\s*{body}\s*$", slots), max(fixed_text.split(), key=len, default="")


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
    parts, unfitted_codes = _match_column(templates, texts)
    map_parts = parallel_map if len(texts) > SLICE else map
    columns = map_parts(partial(_spread, messages), list(parts.values()))
    is_unfitted = isin(messages.codes, unfitted_codes)
    rest = Values(np.where(is_unfitted, messages.codes, -1), texts, messages.unique)
    return {**dict(zip(parts, columns, strict=True)), UNFITTED: rest.without_unused()}


def _match_column(templates: Sequence[Template], texts: pa.Array) -> tuple[Parts, Int64]:
    """Returns what the templates take from some messages, and the numbers of the other messages."""
    # Each template sees only the messages that no earlier one has matched.
    unfitted = texts
    unfitted_codes = np.arange(len(texts))
    parts: Parts = {MEANING: []}
    for template in templates:
        fits, groups = template.extract(unfitted, texts.nbytes)
        fitted = unfitted_codes[fits]
        if template.meaning:
            parts[MEANING].append((fitted, pa.repeat(template.meaning, len(fitted))))
        for name, captured in zip(template.expression.groups, groups, strict=True):
            parts.setdefault(name, []).append((fitted, captured))
        if len(fitted):
            unfitted_codes = unfitted_codes[~fits]
            unfitted = unfitted.filter(pa.array(~fits))
    return parts, unfitted_codes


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
