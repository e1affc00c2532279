"""Tells chatter from the lines that may be events although no template has read them."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import field, replace
from functools import cached_property, partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.immutable import immutable
from tracekit.inputs.open.undecoded import UNDECODED, may_be_undecoded
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.inputs.parse.regex.prefilter import search_with_words
from tracekit.inputs.read.accounts.damage import GLUE, hold_any
from tracekit.inputs.read.accounts.ledger import sample
from tracekit.inputs.read.descriptions.doubts.fragments import Fragments
from tracekit.inputs.read.descriptions.doubts.misreadings import as_misread
from tracekit.inputs.read.descriptions.doubts.near_misses import compile_near
from tracekit.inputs.read.descriptions.matching.lines import Matcher, Matches, as_matches
from tracekit.inputs.read.descriptions.matching.templates import fixed_words, has_letters, stem_of
from tracekit.inputs.read.language.verbs import IGNORE, NEW_RUN
from tracekit.trace.columns import matching, numbers_of

_WORDS_BEFORE = r"(?P<words>(?:\b[A-Za-z]\w*\s+)*)$"
_WORDS_BEHIND = r"^(?P<words>(?:\s+[A-Za-z]\w*)*)"


@immutable
class Leftovers:
    """The rows that no template has read, but that may be events.

    Attributes
    ----------
    near_misses: what the templates would match if they were a little looser.
    misfits: rows that have all of a template's fixed text, but not its values, or that hold the
        remains of a described line.
    mistyped: those of them that have a word in place of a number.
    undecoded: rows that are not text.
    breaks: by place, where a line breaks off that may be a shorter message (`Shape.breaks_at`).
    broken: rows that are damaged records, which any selector might have chosen.
    new_kinds: rows of a table that no line of a saved guess selects.
    """

    near_misses: Sequence[Matches]
    misfits: Int64
    mistyped: Sequence[Matches]
    undecoded: Int64
    breaks: Mapping[str, str]
    broken: Int64 = field(default_factory=lambda: np.zeros(0, np.int64))
    new_kinds: Int64 = field(default_factory=lambda: np.zeros(0, np.int64))

    @property
    def rows(self) -> Int64:
        """All of them, in no order."""
        near = [some.covered for some in self.near_misses]
        return np.concatenate([*near, self.misfits, self.undecoded, self.broken, self.new_kinds])

    @property
    def near_rows(self) -> Int64:
        """The rows of all near misses, in order."""
        return unique(np.concatenate([self.misfits[:0], *(some.rows for some in self.near_misses)]))


class UnmatchedLines:
    """The lines of a log that are free or ignored after all templates have been applied."""

    def __init__(self, matcher: Matcher, matches: Sequence[Matches]) -> None:
        self.matcher = matcher
        self.log = matcher.log
        self.matches = [some for some in matches if not some.selector]
        self.breaks: dict[str, str] = {}
        # Sharing only punctuation with a template means nothing.
        self.worded = [
            some for some in self.matches if not some.line.has(IGNORE) and has_letters(some.line)
        ]

    def sort(self, data: bytes) -> Leftovers:
        """Returns those that are not chatter, given the log's text if it has any.

        The ledger judges most lines of a drafted log, since any of them may matter.
        """
        if all(some.line.has(IGNORE) for some in self.matches):
            nothing = np.zeros(0, np.int64)
            return Leftovers([], nothing, [], nothing, {})
        is_drafted = self.matcher.is_drafted
        is_left = self.matcher.is_free.copy()
        near_misses = [] if is_drafted else self._find_near_misses()
        for some in near_misses:
            is_left[some.covered] = False
        is_ascii = self.log.has_lines and data.isascii()
        is_misfit, mistyped = self._find_misfits(is_left, is_ascii=is_ascii)
        is_left &= ~is_misfit
        for some in near_misses:  # A second reading would take only the first record of these.
            is_misfit[some.glued] = True

        undecoded = np.zeros(0, np.int64)
        if may_be_undecoded(data):
            undecoded = self._find_undecoded(is_left)
            is_left[undecoded] = False
        if self.log.has_lines and not is_drafted:
            damaged = self._find_damaged(is_left, ends_with_feed=data.endswith((b"\n", b"\r")))
            is_misfit[damaged] = True
        return Leftovers(near_misses, np.flatnonzero(is_misfit), mistyped, undecoded, self.breaks)

    def _find_near_misses(self) -> list[Matches]:
        """Returns what the templates would match if case, punctuation and endings did not count."""
        is_left = self.matcher.is_free.copy()
        near_misses = []
        # "marked: by" is nearer to "marked by" than to "marks".
        for some in sorted(self.worded, key=lambda some: -len(fixed_words(some.line))):
            line = some.line
            if line.has(NEW_RUN):  # The other reading would have other runs.
                continue
            stems = ".*".join(map(stem_of, fixed_words(line)))
            rows, texts = self.matcher.search(line, Expression(f"(?is){stems}", ()), is_left)
            if not len(rows):
                continue
            expression = compile_near(line, self.matcher.description)
            groups = expression.extract(texts)
            is_found = numbers_of(groups.is_valid())
            if not is_found.any():
                continue
            rows = rows[is_found]
            parts = groups.filter(is_found).flatten()
            is_damaged = self.matcher.have_seams(line, texts.filter(is_found), parts)
            is_near = ~is_damaged & ~self._add_words(some, parts)
            near = as_matches(line, rows[is_near], [part.filter(is_near) for part in parts])
            near_misses.append(
                replace(near, glued=near.rows[hold_any([expression.text], near.behind)])
            )
            is_left[near.covered] = False
        return near_misses

    def _find_misfits(self, among: Bool, *, is_ascii: bool) -> tuple[Bool, list[Matches]]:
        """Returns which rows have all of a template's fixed text, and the mistyped among them."""
        is_misfit = np.zeros(len(self.log), np.bool_)
        mistyped = []
        unusual, normalized = self._normalize(among & (not is_ascii))
        for some in self.worded:
            expressions = self.matcher.expressions_of(some.line)
            rows, texts = self.matcher.search(some.line, expressions.near, among)
            is_misfit[rows] = True
            if len(unusual):
                visible = self.matcher.as_seen_by(some.line, normalized)
                is_misfit[unusual[expressions.near.found_in(visible)]] = True
            if len(rows):
                fits = expressions.untyped.found_in(texts)
                groups = expressions.untyped.extract(texts.filter(fits)).flatten()
                mistyped.append(as_matches(some.line, rows[fits], groups))
        return is_misfit, mistyped

    def _find_damaged(self, among: Bool, *, ends_with_feed: bool) -> Int64:
        """Returns the rows that hold a part of a described line."""
        if among.sum() > len(among) // 2:  # Searching all lines is cheaper than copying most.
            among = among & self._have_signs(self.log.texts)
        rows = np.flatnonzero(among)
        is_cut = (rows == len(self.log) - 1) & (not ends_with_feed)
        texts = self.log.texts_at(rows)
        damaged = [rows[:0], *self._find_cut_off("lines", rows, texts, is_cut)]
        if is_cut.any():  # Writers that are killed together may stop at the same word.
            self.breaks.pop(self.log.place(rows[-1]), None)
        for own, lead_ins in self.matcher.lead_ins:
            is_cut = np.zeros(len(own), np.bool_)
            damaged += self._find_cut_off("lead-ins", own, lead_ins, is_cut)
        damaged += self._find_hidden()
        return unique(np.concatenate(damaged))

    def _find_cut_off(
        self, sort: str, rows: Int64, texts: pa.Array, is_cut: Bool
    ) -> Iterator[Int64]:
        """Yields the rows whose text is a fragment, or is one up to the start of another line."""
        has_sign = self._have_signs(texts)
        if not has_sign.any():
            return
        rows = rows[has_sign]
        texts = texts.filter(has_sign)
        yield from self._find_fragments(sort, rows, texts, is_cut[has_sign])
        seams, heads, _ = self.matcher.damage.split(texts, after=".")
        is_glued = hold_any([f"{GLUE}$"], heads)
        yield from self._find_fragments(f"heads of {sort}", rows[seams], heads, is_glued)

    def _have_signs(self, texts: pa.Array) -> Bool:
        """Rules out nearly all strings that hold no fragment, in few passes."""
        fragments = self._fragments if len(texts) else ()
        signs = [sign for some in fragments for sign in some.signs]
        words = [some.sign_word for some in fragments if some.signs]
        return search_with_words(partial(hold_any, signs), words, texts)

    def _find_undecoded(self, among: Bool) -> Int64:
        """Returns the rows that are not text, or that may match a template in another encoding."""
        wordings = [fixed_words(some.line) for some in self.worded]
        misreadings = {".*".join(words): as_misread(words) for words in wordings if words}
        # One pass rules out nearly all lines.
        rows = np.flatnonzero(among & hold_any([UNDECODED, *misreadings.values()], self.log.texts))
        texts = self.log.texts_at(rows)
        is_undecoded = matching(texts, UNDECODED)
        for intact, misread in misreadings.items():
            is_misread = matching(texts, misread) & ~matching(texts, f"(?i){intact}")
            is_undecoded = is_undecoded | is_misread
        return rows[is_undecoded]

    def _find_hidden(self) -> Iterator[Int64]:
        """Yields the rows in which an ignored line is glued to a described one.

        A template that spans the seam was written for just such lines, and is believed.
        """
        ignored = [some for some in self.matches if some.line.has(IGNORE) and len(some.rows)]
        ignoring = [self.matcher.expressions_of(some.line).found.text for some in ignored]
        wordings = [self.matcher.expressions_of(some.line).near.text for some in self.worded]
        for some in ignored:
            seams, heads, tails = self.matcher.damage.split(self.log.texts_at(some.rows), after=".")
            rows = some.rows[seams]
            is_glued = hold_any([f"{GLUE}$"], heads)
            ignores_head = hold_any(ignoring, heads)
            ignores_tail = hold_any(ignoring, tails)
            # After a blank, an ignored line may merely quote a described one.
            yield rows[ignores_head & ~ignores_tail & is_glued & hold_any(wordings, tails)]
            is_hidden = ignores_tail & ~ignores_head
            yield rows[is_hidden & hold_any(wordings, heads)]
            yield from self._find_fragments(
                "ignored", rows[is_hidden], heads.filter(is_hidden), is_glued[is_hidden]
            )

    def _find_fragments(
        self, sort: str, rows: Int64, texts: pa.Array, is_cut: Bool
    ) -> Iterator[Int64]:
        for number, fragments in enumerate(self._fragments if len(rows) else ()):
            is_own_cut = is_cut & (not fragments.are_ends)
            is_fragment = fragments.find(texts, is_own_cut)
            if is_fragment.any():
                suspects = rows[is_fragment]
                yield self._only_rare(f"{sort} {number}", suspects, texts.filter(is_fragment))

    def _only_rare(self, sort: str, rows: Int64, texts: pa.Array) -> Int64:
        """Keeps the fragments whose number of words no other has.

        Tearing is an accident. Lines that end at the same point are a shorter message.
        """
        scope = self.log.scope
        lengths = numbers_of(pc.count_substring_regex(texts, r"\S+"))
        rare = []
        for length in unique(lengths).tolist():
            alike = rows[lengths == length]
            numbers = self.log.numbers[alike]
            name = f"fragments of {length} words in {sort}"
            if sort.startswith("lines"):
                self.breaks[self.log.place(alike[0])] = name
            if scope.tally(name, numbers) != 1:
                continue
            scope.keep += numbers.tolist()
            if scope.is_last and scope.owns(numbers).any():
                rare.append(alike[0])
            elif scope.is_last:
                scope.doubts.append(f'the line "{self.log.text(alike[0])}" may be torn')
        return np.array(rare, np.int64)

    @cached_property
    def _fragments(self) -> list[Fragments]:
        described = [some for some in self.matches if not some.line.has(IGNORE)]
        matched = self.log.texts_at(unique(np.concatenate([sample(one.rows) for one in described])))
        return [
            Fragments(some.line, self.matcher.description, matched, are_ends=are_ends)
            for some in described
            if some.line.height == 1
            for are_ends in (False, True)
        ]

    def _add_words(self, own: Matches, groups: Sequence[pa.Array]) -> Bool:
        """Returns which near misses have more words beside them than any match has.

        An example is "could not acquire lock" for ``acquired lock``.
        """
        models = [some for some in ([own] if len(own.rows) else self.worded) if len(some.rows)]
        adds_words = np.zeros(len(groups[0]), np.bool_)
        if models:
            usual = max(_count_words(some.before, _WORDS_BEFORE).max() for some in models)
            adds_words |= _count_words(groups[0], _WORDS_BEFORE) > usual
        if len(own.rows) and not self.matcher.expressions_of(own.line).takes_rest:
            behind = own.behind.take(sample(np.arange(len(own.rows))))
            usual = _count_words(behind, _WORDS_BEHIND).max()
            adds_words |= _count_words(groups[-1], _WORDS_BEHIND) > usual
        return adds_words

    def _normalize(self, among: Bool) -> tuple[Int64, pa.Array]:
        """Returns the rows that are not ASCII, without wide forms or invisible characters."""
        rows = np.flatnonzero(among)
        if len(rows):
            rows = rows[~numbers_of(pc.string_is_ascii(self.log.texts))[rows]]
        texts = pc.utf8_normalize(self.log.texts_at(rows), "NFKC")
        return rows, pc.replace_substring_regex(texts, r"\p{Cf}", "")


def _count_words(texts: pa.Array, expression: str) -> Int64:
    (words,) = pc.extract_regex(texts, expression).flatten()
    return numbers_of(pc.count_substring_regex(words, r"\S+"))
