"""Finds what is left of a described line that was torn, or that another writer broke into."""

import re
from functools import cached_property

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.damage import hold_any
from tracekit.inputs.read.descriptions.matching.templates import (
    NUMBER,
    fixed_words,
    forms_of,
    parts_of,
)
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import Line
from tracekit.inputs.read.language.template_parts import JOINT, Part

ANY_VALUE = r"""(?:\S+|\S*[\[({][^\])}]*\S*|"[^"]*"?|\d[\d\W]+)"""
"""Matches a value, even if its end is missing."""
ANY_NUMBER = rf"\W?\d+(?:{JOINT}\d+)*\W?"


class Fragments:
    """Recognizes the starts of one template's lines, or their ends.

    matched: some whole lines of all templates.
    """

    def __init__(
        self, line: Line, description: Description, matched: pa.Array, *, are_ends: bool
    ) -> None:
        self.matched = matched
        self.are_ends = are_ends
        self.words = fixed_words(line)
        self.forms = forms_of(line, description)
        self.parts = parts_of(line)[:: -1 if are_ends else 1]

    def find(self, texts: pa.Array, is_cut: Bool) -> Bool:
        """Returns which strings are fragments.

        A string must show most of the template. A little is enough if it is known to have been cut
        off, or if a whole line has the same text.
        """
        little, most = self._lengths
        is_fragment = hold_any(self._compile(little), texts)
        rows = np.flatnonzero(is_fragment)
        if len(rows):
            suspects = texts.take(rows)
            is_fragment = np.zeros(len(texts), np.bool_)
            is_fragment[rows] = hold_any(self._compile(most), suspects) | self._are_known(suspects)
            if self.words and not any(map(_is_any_text, self.parts[:-1])):
                is_fragment[rows] |= is_cut[rows]
        return is_fragment

    @cached_property
    def signs(self) -> list[str]:
        """An expression for what each fragment has, even if another line follows it."""
        little, _ = self._lengths
        if self.are_ends or little == len(self.parts):
            return self._compile(little)
        return ["".join(map(self._translate, self.parts[:little]))]

    @property
    def sign_word(self) -> str:
        """The longest piece of fixed text that each of the `signs` has. It may be empty."""
        little, _ = self._lengths
        shown = self.parts[:little][:: -1 if self.are_ends else 1]
        pieces = "".join(part["text"] or " " for part in shown).split()
        return max(pieces, key=len, default="")

    @cached_property
    def _lengths(self) -> tuple[int, int]:
        """How many parts are a little of the template, and how many are most of it."""
        outline = "".join(map(_outline_of, self.parts))
        whole = len(outline)
        # Two letters after a value tell a fragment from a heading, such as "Server 1".
        after_value = re.search("[v*][^a]*a[^a]*a", outline)
        if "a" not in outline:  # Only a whole line with the same text can confirm such a fragment.
            after_value = re.search("[v*] +[v*]", outline)
        little = after_value.end() if after_value else whole
        most = next((n for n in range(whole) if _shows_most(outline[:n], outline[n:])), whole)
        return min(little, most), most

    def _compile(self, length: int) -> list[str]:
        """Returns an expression for the fragments that have at least so many parts, if any do."""
        if length == len(self.parts):
            return []
        pieces = [self._translate(part) for part in self.parts]
        edge = "^" if self.are_ends else "$"
        pieces[length:] = [f"(?:{piece}|{edge})" for piece in pieces[length:]]
        boundary = r"\b" if re.fullmatch(r"\w", self.parts[0][0], re.ASCII) else ""
        pieces = [boundary, *pieces, edge]
        return ["".join(pieces[:: -1 if self.are_ends else 1])]

    def _translate(self, part: Part) -> str:
        if _is_any_text(part):
            return ".*"
        if part["slot"] is not None:
            return ANY_NUMBER if self.forms.get(part["slot"]) == NUMBER else ANY_VALUE
        return r"\s+" if part["blank"] else rf"\x{{{ord(part[0]):x}}}"

    def _are_known(self, texts: pa.Array) -> Bool:
        """Returns which strings are the start or end of a whole line, apart from its numbers."""
        lines = "\n".join(["", *_without_numbers(self.matched).labels, ""])
        plain = _without_numbers(texts)
        edges = map(self._as_edge, plain.labels)
        are_known: Bool = np.array([edge in lines for edge in edges])[plain.codes]
        return are_known

    def _as_edge(self, text: str) -> str:
        if self.are_ends:
            return f"{text}\n"
        # The template vouches for a word of its own, which no whole line need have.
        start, blank, last = text.rpartition(" ")
        is_own = bool(start and last) and any(word.startswith(last.lower()) for word in self.words)
        return f"\n{start}{blank}" if is_own else f"\n{text}"


def _is_any_text(part: Part) -> bool:
    return bool(part["gap"] or part["many"])


def _outline_of(part: Part) -> str:
    """Returns ``*`` for any text, ``v`` for a value, ``a`` for a letter, and otherwise a blank."""
    if _is_any_text(part):
        return "*"
    if part["slot"] is not None:
        return "v"
    return "a" if part[0].isalpha() else " "


def _shows_most(shown: str, lost: str) -> bool:
    """Whether a part of an outline has a value and half of the words, or several values and a word."""
    if "*" in lost[:-1] or "a" not in shown.rpartition("*")[2]:
        return False
    values = shown.count("v")
    has_half = len(re.findall("a+", shown)) > 1 and shown.count("a") >= lost.count("a")
    return (has_half and values > 0) or (values > 1 and "v" not in lost)


def _without_numbers(texts: pa.Array) -> Values:
    return Values.of_texts(pc.replace_substring_regex(texts, r"\d+", "0"))
