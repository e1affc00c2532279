"""Regular expressions that come with a file or a mapping: matched by RE2, in linear time whatever they say."""

from __future__ import annotations

import re
from collections.abc import Collection

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base.immutable import immutable_value
from tracekit.errors import TracekitError
from tracekit.trace.columns import numbers_of

MAX_LENGTH = 4000
_TOKEN = re.compile(
    r"\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]\\])*\]"  # an escaped character, a class: a bracket in them is none
    r"|\((?P<named>\?P?<(?P<name>[A-Za-z_]\w*)>)|\((?!\?)",
    re.DOTALL,
)
_REPEATED = re.compile(r"(?:.*\))?(?:[*+]|\{\d)")
"""What repeats the atom before it, or a group that it may be in."""
NOT_IN_RE2 = re.compile(r"\(\?<?[=!>]|\\[1-9]|[*+?}]\+")
"""What RE2 leaves out, for no engine that has it ends in linear time."""


@immutable_value
class Expression:
    """An expression that RE2 takes.

    Attributes
    ----------
    text: as RE2 has it, ``^`` and ``$`` meaning lines; groups without a name keep nothing.
    groups: the names of the others, in order.
    """

    text: str
    groups: tuple[str, ...]

    @property
    def local(self) -> bool:
        """Whether a match evidently depends on a few lines only: nothing that takes a line feed is repeated."""
        if re.search(r"\(\?[^P:]|\\[AzQxpP0-9]", self.text.removeprefix("(?m)")):  # flags, ends of the text, codes
            return False
        atoms = (token for token in _TOKEN.finditer(self.text) if token[0][0] != "(")
        feeds = [atom for atom in atoms if Expression(atom[0], ()).found_in(pa.array(["\n"]))[0]]
        return not any(_REPEATED.match(self.text, atom.end()) for atom in feeds)

    def found_in(self, texts: pa.Array) -> NDArray[np.bool_]:
        """Shape (n,): which texts have a match; false for an absent one."""
        return numbers_of(pc.match_substring_regex(texts, self.text).fill_null(False))

    def extract(self, texts: pa.Array) -> pa.StructArray:
        """What each group finds at the first match in each text; null where there is no match. O(characters)."""
        return pc.extract_regex(texts, self.text)


def compile_expression(text: str, wanted: Collection[str], at: str, *, unnamed: bool = False) -> Expression:
    """An expression in the syntax of RE2, JavaScript or Python, as far as they agree.

    Parameters
    ----------
    wanted: names of groups that it must have.
    unnamed: where no group has a name, those without one count, as ``_0``, ``_1``, ...; without any, the whole match.

    Raises
    ------
    TracekitError: TK203 where RE2 does not take it, or a group is missing.
    """
    groups: list[str] = []
    count_all = unnamed and not any(token["name"] for token in _TOKEN.finditer(text[:MAX_LENGTH]))

    def group(token: re.Match[str]) -> str:
        if token[0][0] != "(":
            return token[0]
        if not token["name"] and not count_all:
            return "(?:"
        groups.append(token["name"] or f"_{len(groups)}")
        return f"(?P<{groups[-1]}>"

    written = _TOKEN.sub(group, text[:MAX_LENGTH])
    if count_all and not groups:
        groups, written = ["_0"], f"(?P<_0>{written})"
    expression = Expression(f"(?m){written}", tuple(groups))
    problem = f"longer than {MAX_LENGTH} characters" if len(text) > MAX_LENGTH else re2_problem(expression)
    if problem:
        missing = NOT_IN_RE2.search(text)
        advice = f"{missing[0]} is left out of RE2, which answers in linear time; say it without" if missing else None
        raise unusable(text, at, problem, advice)
    lacking = [name for name in wanted if name not in groups]
    if lacking:
        raise TracekitError(
            "TK203", "the regular expression lacks a named group", at=at, found=text[:200],
            want=", ".join(f"(?<{name}>...)" for name in lacking),
        )  # fmt: skip
    return expression


def unusable(text: str, at: str, problem: str, help: str | None = None) -> TracekitError:
    """Returns error TK203 for an expression that cannot be compiled."""
    summary = "the regular expression cannot be used"
    return TracekitError("TK203", summary, at=at, found=text[:200], want=problem, help=help)


def re2_problem(expression: Expression) -> str:
    """Why RE2 does not take it; empty where it does."""
    if len(set(expression.groups)) < len(expression.groups):
        return "each name for one group only"
    try:
        expression.found_in(pa.array([""]))
    except (pa.ArrowInvalid, UnicodeEncodeError) as error:
        return str(error).removeprefix("Invalid regular expression: ")
    return ""
