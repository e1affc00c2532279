"""Templates for log messages, such as ``became leader at term {term}``.

Their meanings and slots become columns.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable_value
from tracekit.base.threads import parallel_map
from tracekit.inputs.open.escape_codes import SEQUENCE
from tracekit.inputs.parse.regex.captures import SLICE, bytes_of
from tracekit.inputs.parse.regex.expressions import compile_expression
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.language.patterns import Pattern

MEANING = "meaning"
"""The column that holds the meaning of the template that a message matches."""
UNFITTED = "@unfitted"
"""The column that holds the messages that match no template."""
DURATION = r"\d+(?:\.\d+)? ?(?:ns|us|µs|ms|s)\b"
QUOTED = r""""[^"]*"|'[^']*'"""
_NARROW_MARKS = r"""\s,;=()\[\]{}<>"'|#→"""
MARKS = _NARROW_MARKS + "\u3000，；＝（）［］｛｝＜＞＂＇｜＃、。"
"""The characters that end a value, and their full-width forms."""
WORD = rf"[^{MARKS}]*[^{MARKS}．：！？－.:!?-]"
MORE_WORDS = rf"(?:[,，、] ?{WORD})*"
PHRASE = rf"[^{_NARROW_MARKS}]*[^{_NARROW_MARKS}.:!?-]"
"""Matches a value with full-width punctuation in it. It is for templates that say where it ends."""
_VALUE = rf"{DURATION}|{QUOTED}|\[[^\]]*\]|\{{[^}}]*\}}|\([^)]*\)|<[^>]*>|{WORD}|{PHRASE}"
_PART = re.compile(
    r"\{(?P<slot>[A-Za-z_]\w*|)(?P<many>,?\.\.\.)?\}|(?P<any>\s*\.\.\.\s*)|(?P<space>\s+)|.",
    re.DOTALL,
)


@immutable_value
class Template:
    """The meaning of messages of one shape. An empty meaning says that they do not matter."""

    text: str
    meaning: str
    expression: Pattern


def compile_template(text: str, meaning: str, at: str = "") -> Template:
    """Compiles a template.

    ``{name}`` captures a value, ``{name,...}`` a list of values, and ``{name...}`` any text. ``{}``
    skips a value, and ``...`` skips any text.

    Raises
    ------
    TracekitError: TK203 if two slots have the same name or the template is too long.
    """
    text = re.sub(SEQUENCE, "", text)  # The log loses them too.

    def translate(part: re.Match[str]) -> str:
        if part["slot"] is not None:
            value = {",...": f"(?:{_VALUE}){MORE_WORDS}", "...": ".+?"}.get(part["many"], _VALUE)
            return f"(?<{part['slot']}>{value})" if part["slot"] else f"(?:{value})"
        if part["any"]:  # never split a word: "locked ..." does not match "lockedOut"
            if part.end() == len(text):
                return r"(?:\W.*)?"
            if part.start():
                return r"\W(?:.*?\W)?"
            return r"(?:.*?\W)?"
        return r"\s+" if part["space"] else re.escape(part[0])

    return Template(
        text, meaning, compile_expression(rf"\A\s*{_PART.sub(translate, text)}\s*$", (), at)
    )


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
    # Each template sees only the messages that no earlier one has matched.
    unfitted = texts
    unfitted_codes = np.arange(len(texts))
    parts: dict[str, list[tuple[Int64, pa.Array]]] = {MEANING: []}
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

    map_parts = parallel_map if len(texts) > SLICE else map
    columns = map_parts(partial(_spread, messages), list(parts.values()))
    is_unfitted = isin(messages.codes, unfitted_codes)
    rest = Values(np.where(is_unfitted, messages.codes, -1), texts, messages.unique)
    return {**dict(zip(parts, columns, strict=True)), UNFITTED: rest.without_unused()}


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
