"""Finds the first template that each line of a log matches, and the lines that leave a doubt."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import reduce

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.inputs.open.encodings import UNDECODED
from tracekit.inputs.parse.regex.captures import SLICE, bytes_of
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.inputs.parse.values import Values, with_strings
from tracekit.inputs.read.accounts.ledger import sample
from tracekit.inputs.read.descriptions.log import Log
from tracekit.inputs.read.descriptions.misreadings import as_misread
from tracekit.inputs.read.descriptions.templates import Expressions, compile_line, fixed_words
from tracekit.inputs.read.language.description import TIME_FIELD, Description
from tracekit.inputs.read.language.line import Line
from tracekit.inputs.read.language.verbs import IGNORE
from tracekit.inputs.read.tables.cells import build_columns
from tracekit.trace.columns import matching, numbers_of

_WRAPPING = np.isin(np.arange(256), list(b"\"' \t"))


@immutable
class Matches:
    """The lines that one template matched.

    Attributes
    ----------
    rows: the first row of each match.
    values: by placeholder, its text in each match.
    behind: the text that follows each match.
    glued: more rows that it matched, but in which some template matches another part too.
    """

    line: Line
    rows: Int64
    values: Mapping[str, Values]
    behind: pa.Array
    glued: Int64

    @property
    def covered(self) -> Int64:
        """All rows of all matches."""
        return (self.rows[:, None] + np.arange(self.line.height)).ravel()


class Matcher:
    """Applies the templates to a log, in order. O(templates × bytes).

    Attributes
    ----------
    is_free: which rows no template has taken.
    is_drafted: whether the optional templates are unreviewed guesses.
    """

    def __init__(self, log: Log, description: Description, *, is_drafted: bool = False) -> None:
        self.log = log
        self.is_drafted = is_drafted
        self.compiled = [(line, compile_line(line, description)) for line in description.templates]
        self.is_free = np.ones(len(log), np.bool_)
        self._may_match = _find_candidates(log, description.templates)

    def match_all(self) -> list[Matches]:
        """Returns the matches of each template."""
        return [self._match(line, expressions) for line, expressions in self.compiled]

    def near_matches(self) -> tuple[Bool, list[Matches]]:
        """Returns the free rows that nearly match.

        It also returns the matches among them that have a word in place of a number.
        """
        is_near = np.zeros(len(self.log), np.bool_)
        mistyped = []
        unusual, normalized = self._normalize_free_rows()
        for line, expressions in self.compiled:
            if line.has(IGNORE):
                continue
            rows, texts = self._search(line, expressions.near)
            is_near[rows] = True
            if len(unusual):
                is_near[unusual[expressions.near.found_in(normalized)]] = True
            if len(rows):
                fits = expressions.untyped.found_in(texts)
                _, *groups, behind = expressions.untyped.extract(texts.filter(fits)).flatten()
                mistyped.append(
                    Matches(line, rows[fits], _as_values(line, groups), behind, rows[:0])
                )
        return is_near, mistyped

    def find_undecoded(self, among: Bool) -> Int64:
        """Returns the rows that are not text, or that may match a template in another encoding."""
        wordings = [fixed_words(line) for line, _ in self.compiled if not line.has(IGNORE)]
        misreadings = {".*".join(words): as_misread(words) for words in wordings if words}
        # One pass rules out nearly all lines.
        rows = np.flatnonzero(among & _any_in([UNDECODED, *misreadings.values()], self.log.texts))
        texts = self.log.texts_at(rows)
        is_undecoded = matching(texts, UNDECODED)
        for intact, misread in misreadings.items():
            is_misread = matching(texts, misread) & ~matching(texts, f"(?i){intact}")
            is_undecoded = is_undecoded | is_misread
        return rows[is_undecoded]

    def _normalize_free_rows(self) -> tuple[Int64, pa.Array]:
        """Returns the free rows that are not ASCII, and their normalized texts.

        Those texts have no wide forms or invisible characters.
        """
        rows = np.flatnonzero(self.is_free)
        if len(rows):
            rows = rows[~numbers_of(pc.string_is_ascii(self.log.texts))[rows]]
        return rows, pc.replace_substring_regex(
            pc.utf8_normalize(self.log.texts_at(rows), "NFKC"), r"\p{Cf}", ""
        )

    def _match(self, line: Line, expressions: Expressions) -> Matches:
        rows, texts = self._search(line, expressions.found)
        if self.is_drafted and line.is_optional and len(rows):
            is_plain = ~_say_more(line, expressions, texts)
            rows = rows[is_plain]
            texts = texts.filter(is_plain)
        if line.height > 1:
            is_apart = _without_overlaps(rows, line.height)
            rows = rows[is_apart]
            texts = texts.filter(is_apart)

        for offset in range(line.height):
            self.is_free[rows + offset] = False
        groups = expressions.exact.extract(texts).flatten()
        is_glued = self._is_glued(line, expressions, groups)
        if is_glued.any():
            groups = [group.filter(~is_glued) for group in groups]
        return Matches(
            line, rows[~is_glued], _as_values(line, groups[1:-1]), groups[-1], rows[is_glued]
        )

    def _search(self, line: Line, expression: Expression) -> tuple[Int64, pa.Array]:
        """Returns the free rows at which an expression is found, and their texts.

        Each text has as many lines as the expression spans.
        """
        rows = np.flatnonzero(
            (self.is_free & self._may_match)[: max(len(self.log) - line.height + 1, 0)]
        )
        # Searching all lines is cheaper than copying most.
        if line.height == 1 and 2 * len(rows) > len(self.log):
            rows = np.flatnonzero(expression.found_in(self.log.texts) & self.is_free)
            return rows, self.log.texts_at(rows)
        texts = self.log.texts_at(rows)
        if line.height > 1:
            below = [self.log.texts_at(rows + offset) for offset in range(1, line.height)]
            texts = pc.binary_join_element_wise(texts, *below, pa.scalar("\n", texts.type))
        is_found = expression.found_in(texts)
        return rows[is_found], texts if is_found.all() else texts.filter(is_found)

    def _may_hold_match(self, texts: pa.Array) -> bool:
        """Whether any of the strings has the longest word of a template.

        That is far cheaper than matching each.
        """
        text = bytes_of(texts)[0].tobytes().lower()
        return any(
            _longest_word(line).encode() in text for line, _ in self.compiled if line.has_events
        )

    def _is_glued(self, line: Line, expressions: Expressions, groups: Sequence[pa.Array]) -> Bool:
        """Returns which matches share a line with another, as when two processes print at once."""
        before = groups[0]
        behind = groups[-1]
        if not len(before) or line.has(IGNORE) or not (line.placeholders or fixed_words(line)):
            return np.zeros(len(before), np.bool_)
        if not line.template.endswith("...}") and not any(
            map(self._may_hold_match, (before, behind))
        ):
            return np.zeros(len(before), np.bool_)

        # A template without words would be found in almost any text.
        others = [
            found.glued.text
            for other, found in self.compiled
            if other.has_events and fixed_words(other)
        ]
        own = [expressions.glued.text] if line.has_events else []
        if line.template.endswith("...}") and line.placeholders:
            behind = groups[-2]

        # A value that has merged with the next line leaves only the fixed text of the first match.
        remains = [expressions.near.text] if own and len(fixed_words(line)) > 1 else []
        is_second = _any_in([*others, *remains], before)
        if expressions.takes_rest:
            return is_second | _any_in(own if fixed_words(line) else [], behind)
        return is_second | _any_in([*own, *others], behind)


def _longest_word(line: Line) -> str:
    return max(filter(str.isascii, fixed_words(line)), key=len, default="")


def _find_candidates(log: Log, lines: Sequence[Line]) -> Bool:
    """Returns the rows with the longest word of some template.

    If most lines are chatter, that saves many passes.
    """
    words = list(map(_longest_word, lines))
    if len(log) > SLICE and all(words) and all(line.height == 1 for line in lines):
        expression = Expression(f"(?i){'|'.join(words)}", ())
        if expression.found_in(log.texts_at(sample(np.arange(len(log))))).mean() < 0.5:
            return expression.found_in(log.texts)
    return np.ones(len(log), np.bool_)


def _say_more(line: Line, expressions: Expressions, texts: pa.Array) -> Bool:
    """Returns which matches have words that a draft has not seen.

    Examples are "n1 released it late" and "n1 never released it".
    """
    before, *groups, behind = expressions.exact.extract(texts).flatten()
    says_more = np.zeros(len(texts), np.bool_)
    if not expressions.takes_rest:  # A quotation mark ends the message, and other columns follow.
        says_more |= matching(behind, r'^[^"]*[\pL\d]')
    if line.template.startswith("{process}"):
        follows_name = matching(before, r"(?:^|[\s\[])\pL[\w-]*\d\]?:?\s+$")
        says_more |= matching(groups[0], r"^\pL+$") & follows_name
    return says_more


def _any_in(expressions: Sequence[str], texts: pa.Array) -> Bool:
    _, offsets = bytes_of(texts)
    if not expressions or offsets[0] == offsets[-1]:
        return np.zeros(len(texts), np.bool_)
    distinct = list(dict.fromkeys(expressions))
    unions = ("|".join(distinct[start : start + 8]) for start in range(0, len(distinct), 8))
    return reduce(np.logical_or, (Expression(union, ()).found_in(texts) for union in unions))


def _without_overlaps(rows: Int64, height: int) -> Bool:
    """Returns which matches begin after the previous one has ended."""
    is_apart = np.ones(len(rows), np.bool_)
    end = 0
    for match in (np.flatnonzero(np.diff(rows) < height) + 1).tolist():
        if is_apart[match - 1]:
            end = rows[match - 1] + height
        is_apart[match] = rows[match] >= end
    return is_apart


def _as_values(line: Line, groups: Sequence[pa.Array]) -> dict[str, Values]:
    captures = dict(zip(line.placeholders, groups, strict=True))

    def build(name: str) -> Values:
        encode = Values.of_bulk if TIME_FIELD.fullmatch(name) else Values.of_texts
        return unquote(encode(captures[name]))

    return build_columns(build, captures, len(groups[0]) if groups else 0)


def unquote(values: Values) -> Values:
    """Removes the blanks and quotation marks around strings."""
    text, offsets = bytes_of(values.distinct)
    if (
        not len(text)
        or not _WRAPPING[text.take(np.append(offsets[:-1], offsets[1:] - 1), mode="clip")].any()
    ):
        return values
    trimmed = pc.utf8_trim_whitespace(values.distinct)
    return with_strings(
        values, pc.replace_substring_regex(trimmed, r"""^"(.*)"$|^'(.*)'$""", r"\1\2")
    )
