"""Regular expressions that come from a file or a mapping.

RE2 matches them, so any expression takes linear time.
"""

import re
from collections.abc import Collection
from functools import partial

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrow_functions import match_regex
from tracekit.base.immutable import immutable_value
from tracekit.errors import TracekitError
from tracekit.inputs.parse.regex.captures import by_slices, extract_groups
from tracekit.trace.columns import numbers_of

MAX_LENGTH = 4000
_TOKEN = re.compile(
    # a parenthesis that is escaped or in a set does not open a group
    r"\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]\\])*\]"
    r"|\((?P<named>\?P?<(?P<name>[A-Za-z_]\w*)>)|\((?!\?)",
    re.DOTALL,
)
_REPEATED = re.compile(r"(?:.*\))?(?:[*+]|\{\d)")
"""Matches a repetition of the preceding atom, or of a group that may contain it."""
NOT_IN_RE2 = re.compile(r"\(\?<?[=!>]|\\[1-9]|[*+?}]\+")
"""Features that RE2 omits because they cannot be matched in linear time."""


@immutable_value
class Expression:
    """An expression that RE2 accepts.

    Attributes
    ----------
    text: in RE2's syntax. ``^`` and ``$`` match at line breaks, and only named groups capture.
    groups: the names of the groups, in order.
    """

    text: str
    groups: tuple[str, ...]

    @property
    def local(self) -> bool:
        """Whether a match clearly depends on only a few lines.

        It does if nothing that matches a line feed is repeated.
        """
        # flags, anchors, character codes
        if re.search(r"\(\?[^P:]|\\[AzQxpP0-9]", self.text.removeprefix("(?m)")):
            return False
        atoms = (token for token in _TOKEN.finditer(self.text) if token[0][0] != "(")
        feeds = [atom for atom in atoms if Expression(atom[0], ()).found_in(pa.array(["\n"]))[0]]
        return not any(_REPEATED.match(self.text, atom.end()) for atom in feeds)

    def found_in(self, texts: pa.Array) -> NDArray[np.bool_]:
        """Returns which strings contain a match. A null does not."""
        pieces = by_slices(partial(match_regex, pattern=self.text), texts)
        return np.concatenate([numbers_of(piece.fill_null(False)) for piece in pieces])

    def extract(self, texts: pa.Array, work: int = 0) -> pa.StructArray:
        """Returns the groups of each string's first match, or null if it has none.

        O(characters). work: see `extract_groups`.
        """
        return extract_groups(texts, self.text, work)


def compile_expression(
    text: str, wanted: Collection[str], at: str, *, unnamed: bool = False
) -> Expression:
    """Compiles an expression in the syntax that RE2, JavaScript and Python have in common.

    Parameters
    ----------
    wanted: the names of groups that it must have.
    unnamed: if no group has a name, capture the unnamed ones as ``_0``, ``_1``, ..., or the whole
        match if there are none.

    Raises
    ------
    TracekitError: TK203 if RE2 rejects the expression or a group is missing.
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
        groups = ["_0"]
        written = f"(?P<_0>{written})"
    expression = Expression(f"(?m){written}", tuple(groups))
    if len(text) > MAX_LENGTH:
        problem = f"at most {MAX_LENGTH} characters"
    else:
        problem = re2_problem(expression)
    if problem:
        missing = NOT_IN_RE2.search(text)
        advice = (
            f"rewrite it without {missing[0]}, which the linear-time engine RE2 does not support"
            if missing
            else None
        )
        raise unusable(text, at, problem, advice)

    lacking = [name for name in wanted if name not in groups]
    if lacking:
        raise TracekitError(
            "TK203",
            "the regular expression lacks a named group",
            at=at,
            found=text[:200],
            want=", ".join(f"(?<{name}>...)" for name in lacking),
        )
    return expression


def unusable(text: str, at: str, problem: str, help: str | None = None) -> TracekitError:
    """Returns error TK203 for an expression that cannot be compiled."""
    summary = "invalid regular expression"
    return TracekitError("TK203", summary, at=at, found=text[:200], want=problem, help=help)


def re2_problem(expression: Expression) -> str:
    """Returns why RE2 rejects the expression, or an empty string if it accepts it."""
    if len(set(expression.groups)) < len(expression.groups):
        return "a different name for each group"
    try:
        expression.found_in(pa.array([""]))
    except (pa.ArrowInvalid, UnicodeEncodeError) as error:
        return f"valid syntax ({str(error).removeprefix('Invalid regular expression: ')})"
    return ""
