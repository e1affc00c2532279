"""Finds the first template that each line of a log matches."""

from collections.abc import Mapping, Sequence
from dataclasses import field, replace
from functools import cached_property
from itertools import dropwhile, takewhile

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.immutable import immutable
from tracekit.inputs.parse.regex.captures import SLICE, bytes_of
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.inputs.parse.regex.lists import split_items
from tracekit.inputs.parse.regex.prefilter import have_words
from tracekit.inputs.parse.values import Values, with_strings
from tracekit.inputs.read.accounts.damage import Damage, hold_any
from tracekit.inputs.read.accounts.ledger import sample
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate, scatter
from tracekit.inputs.read.descriptions.matching.templates import (
    MIN_STEM,
    Expressions,
    compile_across_seams,
    compile_line,
    find_quoted,
    fixed_words,
    parts_of,
    stem_of,
)
from tracekit.inputs.read.language.description import TIME_FIELD, Description
from tracekit.inputs.read.language.line import Line
from tracekit.inputs.read.language.template_parts import without_joints
from tracekit.inputs.read.language.verbs import IGNORE
from tracekit.inputs.read.tables.cells import build_columns
from tracekit.inputs.read.tables.selectors import Selector
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.provenance.accounts import BY_CELLS

_WRAPPING = np.isin(np.arange(256), list(b"\"' \t"))
_SEPARATOR = r"^[\s\pZ\pP\pS]*$"
_COMMA_IN_QUOTES = r'^[^"]*(?:"[^"]*"[^"]*)*"[^"]*\d,\d'
_ENDS_VALUE = r"^[^\[({<]"
"""A bracket right behind a value may be the start of a line that has cut the value short."""


@immutable
class Matches:
    """The lines that one template matched.

    Attributes
    ----------
    rows: the first row of each match. The items of a list share their row.
    values: by placeholder, its text in each match.
    before: the text that precedes some of the matches.
    behind: the text that follows each match.
    glued: more rows that it matched, but in which some template matches another part too, and
        which are not lists.
    damaged: more rows that it matched, but into which another line has run.
    shared: those of `rows` that are records in which a template matches another part too.
    selector: what has chosen the rows, if their cells have.
    basis: see `TemplateUse`.
    """

    line: Line
    rows: Int64
    values: Mapping[str, Values]
    before: pa.Array
    behind: pa.Array
    glued: Int64 = field(default_factory=lambda: np.zeros(0, np.int64))
    damaged: Int64 = field(default_factory=lambda: np.zeros(0, np.int64))
    shared: Int64 = field(default_factory=lambda: np.zeros(0, np.int64))
    selector: Selector | None = None
    basis: str = ""

    @property
    def is_by_cells(self) -> bool:
        """Whether a null in its rows is an empty cell, as opposed to the text ``null``."""
        return self.selector is not None and self.basis == BY_CELLS

    @property
    def covered(self) -> Int64:
        """All rows of all matches."""
        return (self.rows[:, None] + np.arange(self.line.height)).ravel()


class Matcher:
    """Applies the templates to a log, in order. O(templates × bytes).

    Attributes
    ----------
    is_free: which rows no template has taken.
    lead_ins: rows with the text before their match, if that has room for the remains of a line.
    is_drafted: whether the optional templates are unreviewed guesses.
    """

    def __init__(
        self, log: DescribedLog, description: Description, *, is_drafted: bool = False
    ) -> None:
        self.log = log
        self.description = description
        self.is_drafted = is_drafted
        self.compiled = [(line, compile_line(line, description)) for line in description.templates]
        self.is_free = np.ones(len(log), np.bool_)
        self.lead_ins: list[tuple[Int64, pa.Array]] = []

    @cached_property
    def damage(self) -> Damage:
        """The judge of damaged lines."""
        return Damage(self.log.texts, self.log.scope)

    @cached_property
    def _may_match(self) -> Bool:
        return _find_candidates(self.log, self.description.templates)

    def match_all(self) -> list[Matches]:
        """Returns the matches of each template."""
        matches = [self._match(line, own, self.is_free) for line, own in self.compiled]
        return list(map(self._with_quoted_texts, matches))

    def expressions_of(self, line: Line) -> Expressions:
        """Returns the expressions of one of the templates."""
        return next(expressions for own, expressions in self.compiled if own is line)

    def _with_quoted_texts(self, some: Matches) -> Matches:
        """Adds the lines whose text in quotes is empty or more than a word, if they are still free."""
        line = some.line
        if not find_quoted(line, self.description):
            return some
        expressions = compile_line(line, self.description, fills_quotes=True)
        more = self._match(line, expressions, self.is_free)
        return replace(
            merge_matches(some, more) if len(more.rows) else some,
            before=some.before if len(some.rows) else more.before,
            glued=concat(some.glued, more.glued),
            damaged=concat(some.damaged, more.damaged),
            shared=concat(some.shared, more.shared),
        )

    def _match(self, line: Line, expressions: Expressions, among: Bool) -> Matches:
        rows, texts = self.search(line, expressions.found, among)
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
        groups = self._extract(expressions.exact, texts).flatten()
        is_glued = self._match_again(line, expressions, groups)
        origins, items = self._read_lists(line, expressions, groups, is_glued)
        is_glued[origins] = False
        is_glued, shared = self._keep_records(line, rows, groups, is_glued)
        is_damaged = self.have_seams(line, texts, groups) & ~is_glued
        if self.log.has_lines and self.damage.is_usual(
            str(line), self.log.numbers[rows], is_damaged
        ):
            is_damaged[:] = False
        is_whole = ~is_glued & ~is_damaged
        if not is_whole.all():
            groups = [group.filter(is_whole) for group in groups]
        whole = as_matches(line, rows[is_whole], groups)
        if len(whole.rows) and not line.has(IGNORE):
            self.lead_ins.append(_unusual_parts(whole.rows, groups[0]))
        if is_whole[origins].any():
            items = [group.filter(is_whole[origins]) for group in items]
            whole = _add_items(whole, as_matches(line, rows[origins[is_whole[origins]]], items))
        return replace(whole, glued=rows[is_glued], damaged=rows[is_damaged], shared=shared)

    def _extract(self, expression: Expression, texts: pa.Array) -> pa.StructArray:
        """Returns the groups of some matches. In CSV, a comma outside of quotes ends a number."""
        if self.log.header is None or self.log.header.delimiter != "," or not self.log.has_lines:
            return expression.extract(texts)
        in_cells = replace(expression, text=without_joints(expression.text, ",")).extract(texts)
        is_joined = matching(texts, _COMMA_IN_QUOTES) | numbers_of(in_cells.is_null())
        if not is_joined.any():
            return in_cells
        return pc.if_else(is_joined, expression.extract(texts), in_cells)

    def _keep_records(
        self, line: Line, rows: Int64, groups: Sequence[pa.Array], is_glued: Bool
    ) -> tuple[Bool, Int64]:
        """Returns which rows with a second match are left out, and `Matches.shared`."""
        return is_glued, rows[:0]

    def as_seen_by(self, line: Line, texts: pa.Array) -> pa.Array:
        """Returns the text of some lines that a template can match."""
        return texts

    def _read_lists(
        self, line: Line, expressions: Expressions, groups: Sequence[pa.Array], has_more: Bool
    ) -> tuple[Int64, list[pa.Array]]:
        """Finds the matches that follow a first one with only blanks or punctuation in between.

        Returns the position of the first match that each follows, and their groups. A line is read
        as a list completely or not at all.
        """
        candidates = np.flatnonzero(has_more)
        if not len(candidates) or self.is_drafted or not _may_be_item(line):
            return candidates[:0], []
        first = [group.take(candidates) for group in groups]
        items = split_items(first[-1], expressions.glued)
        found = [group.fill_null("") for group in expressions.exact.extract(items.texts).flatten()]
        fits = expressions.found.found_in(items.texts) & matching(found[0], _SEPARATOR)
        if not _ends_in_punctuation(line):
            fits &= matching(found[0], _ENDS_VALUE)

        is_list = ~self._match_again(line, expressions, [*first[:-1], items.rests])
        # Leaving out an item that is cut off or garbled would falsify a sum.
        is_list &= ~numbers_of(pc.match_substring(items.rests, _first_fixed_text(line)))
        is_list[items.origins[~fits]] = False
        is_read = is_list[items.origins]
        found[-1] = items.rests.take(items.origins)
        return candidates[items.origins[is_read]], [group.filter(is_read) for group in found]

    def search(self, line: Line, expression: Expression, among: Bool) -> tuple[Int64, pa.Array]:
        """Returns the rows at which an expression is found, and their texts.

        Each text has as many lines as the expression spans.
        """
        if not among.any():
            return np.zeros(0, np.int64), pa.array([], pa.large_string())
        rows = np.flatnonzero((among & self._may_match)[: max(len(self.log) - line.height + 1, 0)])
        if not len(rows):
            return rows, self.log.texts_at(rows)
        # Searching all lines is cheaper than copying most.
        if line.height == 1 and 2 * len(rows) > len(self.log):
            rows = np.flatnonzero(expression.found_in(self.log.texts) & among)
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

    def have_seams(self, line: Line, texts: pa.Array, groups: Sequence[pa.Array]) -> Bool:
        """Returns which matches may have taken a value or a time from another line."""
        if line.has(IGNORE) or not len(texts) or not self.log.has_lines:
            return np.zeros(len(texts), np.bool_)
        has_seam = self.damage.find_glued(texts)
        if has_seam.any():
            broken = self.damage.break_at_seams(texts.filter(has_seam))
            has_seam[has_seam] = ~compile_across_seams(line, self.description).found_in(broken)
        last = line.placeholders[-1] if line.placeholders else "time"
        if line.template.endswith(f"{{{last}}}") and not TIME_FIELD.fullmatch(last):
            longer = np.flatnonzero(numbers_of(pc.binary_length(groups[-1])))
            value, behind = (group.take(longer) for group in groups[-2:])
            ends = pc.binary_join_element_wise(value, behind, pa.scalar("", behind.type))
            has_seam[longer] |= self.damage.start_like_lines(ends)
            has_seam[longer] |= self.damage.run_into_lines(ends)
        return has_seam

    def _match_again(
        self, line: Line, expressions: Expressions, groups: Sequence[pa.Array]
    ) -> Bool:
        """Returns in which lines the text that a match leaves unread holds another match."""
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
        is_second = hold_any([*others, *remains], before)
        if expressions.takes_rest:
            return is_second | hold_any(own if fixed_words(line) else [], behind)
        return is_second | hold_any([*own, *others], behind)


def _may_be_item(line: Line) -> bool:
    """Whether a template can match the items of a list. With ``...``, it could skip any words."""
    is_bounded = line.height == 1 and "..." not in line.template
    return is_bounded and line.has_events and bool(_first_fixed_text(line))


def _first_fixed_text(line: Line) -> str:
    characters = dropwhile(lambda text: not text, (part["text"] for part in parts_of(line)))
    return "".join(takewhile(bool, characters))


def _ends_in_punctuation(line: Line) -> bool:
    last = parts_of(line)[-1]["text"]
    return bool(last) and not last.isalnum()


def _add_items(firsts: Matches, others: Matches) -> Matches:
    """Adds the later items of lists. Only the last item of each leaves text unread."""
    merged = merge_matches(firsts, others)
    is_last = np.diff(merged.rows, append=-1) != 0
    return replace(merged, behind=pc.if_else(is_last, merged.behind, ""))


def _unusual_parts(rows: Int64, lead_ins: pa.Array) -> tuple[Int64, pa.Array]:
    """Returns the rows with more text before their match than the least, and that extra text."""
    if len(rows) == 1:
        return rows, lead_ins
    lengths = numbers_of(pc.binary_length(lead_ins))
    is_long = lengths > lengths.min() + MIN_STEM
    usual = lead_ins[int(lengths.argmin())].as_py()
    longer = lead_ins.filter(is_long)
    if usual and len(longer):
        extra = pc.utf8_slice_codeunits(longer, 0, -len(usual))
        longer = pc.if_else(pc.ends_with(longer, usual), extra, longer)
    return rows[is_long], longer


def _longest_word(line: Line) -> str:
    return max(filter(str.isascii, fixed_words(line)), key=len, default="")


def _find_candidates(log: DescribedLog, lines: Sequence[Line]) -> Bool:
    """Returns the rows with the stem of the longest word of some template.

    If most lines are chatter, that saves many passes.
    """
    is_long_text = len(log) > SLICE and log.has_lines
    if is_long_text and all(_longest_word(line) and line.height == 1 for line in lines):
        stems = [stem_of(_longest_word(line)) for line in lines]
        if have_words(stems, log.texts_at(sample(np.arange(len(log))))).mean() < 0.5:
            return have_words(stems, log.texts)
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


def _without_overlaps(rows: Int64, height: int) -> Bool:
    """Returns which matches begin after the previous one has ended."""
    is_apart = np.ones(len(rows), np.bool_)
    end = 0
    for match in (np.flatnonzero(np.diff(rows) < height) + 1).tolist():
        if is_apart[match - 1]:
            end = rows[match - 1] + height
        is_apart[match] = rows[match] >= end
    return is_apart


def as_matches(line: Line, rows: Int64, groups: Sequence[pa.Array]) -> Matches:
    """Returns the matches at some rows, given the groups of an expression for the template."""
    before, *values, behind = groups
    captures = dict(zip(line.placeholders, values, strict=True))

    def build(name: str) -> Values:
        encode = Values.of_bulk if TIME_FIELD.fullmatch(name) else Values.of_texts
        return unquote(encode(captures[name]))

    before = before.take(sample(np.arange(len(rows))))
    return Matches(line, rows, build_columns(build, captures, len(rows)), before, behind)


def merge_matches(some: Matches, more: Matches) -> Matches:
    """Returns the matches of one template in two sets of rows."""
    rows = concat(some.rows, more.rows)
    order = np.argsort(rows, kind="stable")
    own, others = np.split(np.argsort(order), [len(some.rows)])
    values = {
        name: deduplicate(scatter([(own, column), (others, more.values[name])], len(rows)))
        for name, column in some.values.items()
    }
    behind = pa.concat_arrays([some.behind, more.behind.cast(some.behind.type)]).take(order)
    return replace(some, rows=rows[order], values=values, behind=behind)


def unquote(values: Values) -> Values:
    """Removes the blanks and quotation marks around strings."""
    text, offsets = bytes_of(values.distinct)
    if (
        not len(text)
        or not _WRAPPING[text.take(concat(offsets[:-1], offsets[1:] - 1), mode="clip")].any()
    ):
        return values
    trimmed = pc.utf8_trim_whitespace(values.distinct)
    return with_strings(
        values, pc.replace_substring_regex(trimmed, r"""^"(.*)"$|^'(.*)'$""", r"\1\2")
    )
