r"""The regular expressions in a user's mapping: Python's syntax, matched by RE2 wherever that is
possible.

RE2 takes linear time and works on whole columns, but it lacks some of Python's features and reads
others differently: to RE2, ``a{,8}`` is five literal characters. So a pattern is parsed by Python's
own parser, and written out again in a form that has only one meaning:

    (?x) (?<id> \d{,8} ) \Z        becomes        (?m)(?P<id>[\d]{0,8})\z

If RE2 cannot match the result, as with look-around, a backtracking engine does, under a time limit.
A pattern that only RE2 understands, such as ``\pL`` or ``[[:alpha:]]``, goes to RE2 unchanged.
"""

import re
import sys
import time
import warnings
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache
from re import _constants as op  # type: ignore[attr-defined]
from re import _parser  # type: ignore[attr-defined]  # the only way to learn how Python reads a pattern
from typing import Any

import numpy as np
import pyarrow as pa
lazy import regex

from tracekit.base.arrays import Bool
from tracekit.base.immutable import immutable_value
from tracekit.base.words import shorten
from tracekit.errors import TracekitError
from tracekit.inputs.parse.regex.expressions import (
    MAX_LENGTH,
    NOT_IN_RE2,
    Expression,
    compile_expression,
    re2_problem,
    unusable,
)

TIME_LIMIT_S = 5.0
"""The processor time that backtracking may spend on one string."""
# A whole column gets `TIME_LIMIT_S` plus these allowances, which are over ten times what a typical
# pattern needs.
SECONDS_PER_STRING = 5e-5
SECONDS_PER_CHARACTER = 1e-6
MAX_UNROLLED = 100_000
"""The backtracking engine compiles ``x{n}`` to n copies of x. This bounds the size of the
result."""

_CLASS = r"\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\\n])*\]"
_SYNTAX = re.compile(
    r"(?P<bytes>(?:\\x[89a-fA-F][0-9a-fA-F]){2,})|\\."
    rf"|(?P<set>{_CLASS})|(?P<named>\(\?<(?=[A-Za-z_]))|(?P<flags>\(\?[a-zL]+[-:)])",
    re.DOTALL,
)
_ESCAPE_CHARACTER = re.compile(r"\x1b|\\(?:x1[bB]|x\{0*1[bB]\}|u001[bB]|033)")
_ANCHORS = {
    op.AT_BEGINNING: "^",
    op.AT_END: "$",
    op.AT_BEGINNING_STRING: r"\A",
    op.AT_BOUNDARY: r"\b",
    op.AT_NON_BOUNDARY: r"\B",
}
_STARTS = (op.AT_BEGINNING, op.AT_BEGINNING_STRING)
_ENDS = (op.AT_END, op.AT_END_STRING)
_CATEGORIES = {
    op.CATEGORY_DIGIT: r"\d",
    op.CATEGORY_NOT_DIGIT: r"\D",
    op.CATEGORY_WORD: r"\w",
    op.CATEGORY_NOT_WORD: r"\W",
    op.CATEGORY_SPACE: r"\t-\r ",
    op.CATEGORY_NOT_SPACE: "\\x00-\\x08\\x0e-\\x1f!-\U0010ffff",  # RE2's \s lacks \v
}
_REPEATS = {op.MAX_REPEAT: "", op.MIN_REPEAT: "?", op.POSSESSIVE_REPEAT: "+"}
_FLAGS = {re.IGNORECASE: "i", re.MULTILINE: "m", re.DOTALL: "s"}


@immutable_value
class Backtracking:
    """A pattern that RE2 cannot match. It offers the same methods as `Expression`.

    Attributes
    ----------
    groups: the names of the groups whose matches are returned.
    numbers: the numbers of those groups in `compiled`.
    at: where the pattern is in the mapping, for errors.
    """

    compiled: Any
    groups: tuple[str, ...]
    numbers: tuple[int, ...]
    at: str

    def found_in(self, texts: pa.Array) -> Bool:
        """Returns which strings contain a match. Raises TracekitError TK203 if time runs out."""
        return np.array([groups is not None for groups in self._search(texts)], np.bool_)

    def extract(self, texts: pa.Array, work: int = 0) -> pa.StructArray:
        """Returns the groups of each string's first match, or null.

        Raises TracekitError TK203 if time runs out.
        """
        return pa.array(
            self._search(texts), pa.struct([(name, texts.type) for name in self.groups])
        )

    def _search(self, texts: pa.Array) -> list[tuple[str, ...] | None]:
        budget = (
            TIME_LIMIT_S + len(texts) * SECONDS_PER_STRING + texts.nbytes * SECONDS_PER_CHARACTER
        )
        deadline = time.process_time() + budget
        results: list[tuple[str, ...] | None] = []
        for text in texts.to_pylist():
            timeout = min(TIME_LIMIT_S, max(deadline - time.process_time(), 0))
            try:
                match = None if text is None else self.compiled.search(text, timeout=timeout)
            except TimeoutError, MemoryError:
                raise TracekitError(
                    "TK203",
                    "the regular expression takes too long",
                    at=self.at,
                    found=shorten(text),
                    help=(
                        "the pattern needs backtracking, and timed out on this text. "
                        "Anchor it with ^, and avoid nested repetitions such as (a+)+, "
                        "or write it without look-around and back-references"
                    ),
                ) from None
            results.append(match and tuple([match[number] or "" for number in self.numbers]))
        return results


Pattern = Expression | Backtracking


def compile_pattern(text: str, at: str, *, unnamed: bool = False) -> Pattern:
    """Compiles a pattern of a mapping.

    ``^`` and ``$`` match at line breaks, and ``(?<name>...)`` names a group.

    unnamed: if no group has a name, return the unnamed groups, or the whole match if there are
        none.

    Raises
    ------
    TracekitError: TK203 if the pattern is invalid or too large.
    """
    if len(text) > MAX_LENGTH or _has_posix_class(text):
        return compile_expression(text, (), at, unnamed=unnamed)
    try:
        tree = _parse(text)
    except (re.error, ValueError, OverflowError, RecursionError) as error:
        if NOT_IN_RE2.search(text) and not re.search(r"\\[pPQz]|\\x\{", text):
            # RE2 would complain about the wrong part
            raise unusable(text, at, f"valid syntax ({error})") from None
        return compile_expression(text, (), at, unnamed=unnamed)
    names = {number: name for name, number in tree.state.groupdict.items()}
    if unnamed and not names:
        names = {number: f"_{number - 1}" for number in range(1, tree.state.groups)} or {0: "_0"}
    try:
        return _for_re2(tree, names) or _for_backtracking(tree, names, at)
    except (ValueError, RecursionError) as error:
        raise unusable(text, at, str(error)) from None


def any_found_in(patterns: Sequence[Pattern], texts: pa.Array) -> Bool:
    """Returns which strings contain a match of any pattern, in one pass if RE2 can do that."""
    branches = [f"(?:{one.text})" for one in patterns if isinstance(one, Expression)]
    union = Expression(re.sub(r"\(\?P<\w+>", "(?:", "|".join(branches)), ())
    if len(branches) == len(patterns) > 1 and not re2_problem(union):
        return union.found_in(texts)
    is_found = np.zeros(len(texts), np.bool_)
    for pattern in patterns:
        is_found |= pattern.found_in(texts)
    return is_found


@immutable_value
class SecondMatch:
    """Finds the lines in which a pattern matches again, behind its first match.

    Attributes
    ----------
    twice: the pattern twice in a row, or None if it needs backtracking.
    first: its last group is the text behind the first match.
    again: the pattern without its anchors.
    """

    twice: Pattern | None
    first: Pattern
    again: Pattern

    def may_be_in(self, lines: pa.Array) -> Bool:
        """Returns which lines can be split so that the pattern matches both parts.

        The result may include other lines too.
        """
        return self.twice.found_in(lines) if self.twice else np.ones(len(lines), np.bool_)

    def found_in(self, lines: pa.Array) -> Bool:
        """Returns which lines have a second match."""
        behind = self.first.extract(lines).flatten()[-1]
        return self.again.found_in(behind.fill_null(""))


@lru_cache(maxsize=64)
def is_open(text: str) -> bool:
    """Whether a pattern may pass over any text in a line.

    It may if it has a wildcard or lacks an anchor.
    """
    tree = _tree_of(text)
    if not tree:
        return True
    first_operator, first_argument = tree[0]
    last_operator, last_argument = tree[-1]
    anchors_start = first_operator is op.AT and first_argument in _STARTS
    anchors_end = last_operator is op.AT and last_argument in _ENDS
    return not (anchors_start and anchors_end) or _has_wildcard(tree)


@lru_cache(maxsize=64)
def compile_second_match(text: str, used: frozenset[str], at: str) -> SecondMatch | None:
    """Compiles the search for a second match of a valid pattern.

    `used` names the groups whose text is needed.

    Returns None if it ends in a used group that takes any text, so that nothing shows where a match
    ends.
    """
    tree = _tree_of(text)
    if not tree:
        return None
    numbers = {number for name, number in tree.state.groupdict.items() if name in used}
    if _ends_in_any_text(tree, numbers):
        return None

    first = _ShortWriter(_ENDS).pattern(tree)
    again = _ShortWriter((*_STARTS, *_ENDS, op.AT_BOUNDARY)).pattern(tree)
    body = again.partition(")")[2]  # without the flags
    try:
        search = SecondMatch(
            None, compile_pattern(f"{first}(?P<behind>.*)", at), compile_pattern(again, at)
        )
        if isinstance(search.first, Backtracking):
            return search
        twice = compile_pattern(f"{first}.*{body}", at)
    except TracekitError:  # It is too large.
        return None
    return replace(search, twice=twice)


def _ends_in_any_text(tree: Any, groups: Collection[int]) -> bool:
    """Whether one of some groups has a wildcard, and nothing needs to follow it."""
    for place in reversed(range(len(tree))):
        node = tree[place : place + 1]
        if any(
            kind is op.SUBPATTERN and part[0] in groups and _has_wildcard(part[3])
            for kind, part in _walk(node)
        ):
            return True
        if node.getwidth()[0]:
            break
    return False


def _tree_of(text: str) -> Any:
    """Returns None for a pattern that only RE2 understands."""
    try:
        return None if _has_posix_class(text) else _parse(text)
    except re.error, ValueError, OverflowError, RecursionError:
        return None


def _walk(part: Any) -> Iterator[tuple[Any, Any]]:
    """Yields all the nodes in a tree, or in the argument of a node."""
    if isinstance(part, _parser.SubPattern):
        for kind, argument in part:
            yield kind, argument
            yield from _walk(argument)
    elif isinstance(part, tuple | list):
        for member in part:
            yield from _walk(member)


def _has_wildcard(nodes: Any) -> bool:
    return any(kind in _REPEATS and _is_wildcard(*argument[1:]) for kind, argument in _walk(nodes))


def _is_wildcard(most: int, body: Any) -> bool:
    r"""Whether a repetition takes any number of words, as ``.*``, ``[^,]+`` and ``(?: \S+)*``
    do.
    """
    if most != op.MAXREPEAT:
        return False
    words = Expression(rf"^(?:{_Writer({}, other_groups='?:', end='$').sequence(body)})+$", ())
    if re2_problem(words):
        return False
    return bool(words.found_in(pa.array(["a 1", " a 1", "a 1 ", " a=1 b=1"])).any())


def mentions_escape(text: str) -> bool:
    """Whether a pattern names the character ESC, and so expects color codes to be left in place."""
    return _ESCAPE_CHARACTER.search(text) is not None


def _has_posix_class(text: str) -> bool:
    """Whether a pattern has a POSIX class, such as ``[[:alpha:]]``.

    Python would read that as a set of six characters followed by a bracket, which nobody means.
    """
    return any(
        re.search(r".\[:\^?\w+:\]", token["set"])
        for token in _SYNTAX.finditer(text)
        if token["set"]
    )


def _parse(text: str) -> Any:
    # about sets such as [[a], which a later Python may read differently
    with warnings.catch_warnings(action="ignore"):
        return _parser.parse(_SYNTAX.sub(_for_python, text), re.MULTILINE | re.ASCII)


def _for_python(token: re.Match[str]) -> str:
    """Rewrites the syntax of JavaScript's named groups, and of patterns written for UTF-8 bytes."""
    if token["bytes"]:
        with suppress(UnicodeDecodeError):
            return bytes.fromhex(token[0].replace(r"\x", "")).decode()
    if token["named"]:
        return "(?P<"
    if token["flags"]:
        return token[0].replace("L", "a")
    return token[0]


def _for_re2(tree: Any, names: dict[int, str]) -> Expression | None:
    writer = _Writer(
        {number: f"?P<{name}>" for number, name in names.items()}, other_groups="?:", end=r"\z"
    )
    text = writer.pattern(tree)
    expression = Expression(
        f"(?P<{names[0]}>{text})" if 0 in names else text, tuple(names.values())
    )
    return None if re2_problem(expression) else expression


def _for_backtracking(tree: Any, names: dict[int, str], at: str) -> Backtracking:
    writer = _Writer({}, other_groups="", end=r"\Z")
    text = writer.pattern(tree)
    if writer.unrolled > MAX_UNROLLED:
        raise ValueError("smaller counts in {...}")
    try:
        return Backtracking(
            regex.compile(text, regex.ASCII), tuple(names.values()), tuple(names), at
        )
    except regex.error as error:
        raise ValueError(f"valid syntax ({error})") from None


class _Writer:
    """Writes out a tree from Python's parser.

    Parameters
    ----------
    groups: what follows the opening parenthesis of a group, by its number. `other_groups` applies
        to the rest.
    end: how the engine spells the end of the string.
    """

    def __init__(self, groups: dict[int, str], other_groups: str, end: str) -> None:
        self.groups = groups
        self.other_groups = other_groups
        self.anchors = _ANCHORS | {op.AT_END_STRING: end}
        self.unrolled = 0

    def pattern(self, tree: Any) -> str:
        return f"(?{_flags(tree.state.flags)}){self.sequence(tree)}"

    def sequence(self, nodes: Any) -> str:
        self.unrolled += len(nodes)
        return "".join(self.node(kind, argument) for kind, argument in nodes)

    def node(self, kind: Any, argument: Any) -> str:
        if kind in _REPEATS:
            return self.repeat(*argument) + _REPEATS[kind]
        match kind, argument:
            case op.LITERAL, _:
                return _character(argument)
            case op.NOT_LITERAL, _:
                return f"[^{_character(argument)}]"
            case op.IN, _:
                return f"[{''.join(_set_member(*member) for member in argument)}]"
            case op.ANY, _:
                return "."
            case op.AT, _:
                return self.anchors[argument]
            case op.BRANCH, (_, branches):
                return f"(?:{'|'.join(map(self.sequence, branches))})"
            case op.SUBPATTERN, (None, added, removed, body):
                return f"(?{_flags(added)}{'-' if _flags(removed) else ''}{_flags(removed)}:{self.sequence(body)})"
            case op.SUBPATTERN, (number, _, _, body):
                return f"({self.groups.get(number, self.other_groups)}{self.sequence(body)})"
        return self.backtracking_node(kind, argument)

    def backtracking_node(self, kind: Any, argument: Any) -> str:
        """Writes the constructs that RE2 rejects."""
        match kind, argument:
            case op.ASSERT | op.ASSERT_NOT, (direction, body):
                return f"(?{'<' if direction < 0 else ''}{'=' if kind is op.ASSERT else '!'}{self.sequence(body)})"
            case op.ATOMIC_GROUP, body:
                return f"(?>{self.sequence(body)})"
            case op.GROUPREF, number:
                return rf"\g<{number}>"
            case op.GROUPREF_EXISTS, (number, then, otherwise):
                return f"(?({number}){self.sequence(then)}|{self.sequence(otherwise or ())})"
            case op.FAILURE, _:
                return "(?!)"
        raise ValueError(f"a pattern without {kind}")

    def repeat(self, least: int, most: int, body: Any) -> str:
        before = self.unrolled
        text = self.sequence(body)
        self.unrolled += (self.unrolled - before) * max(least - 1, 0)
        counts = f"{{{least},{'' if most == op.MAXREPEAT else most}}}"
        is_atom = len(body) == 1 and body[0][0] in (
            op.LITERAL,
            op.NOT_LITERAL,
            op.IN,
            op.ANY,
            op.SUBPATTERN,
        )
        return f"{text}{counts}" if is_atom else f"(?:{text}){counts}"


class _ShortWriter(_Writer):
    """Writes a pattern without some anchors and without names.

    Its wildcards take as little text as they can.
    """

    def __init__(self, dropped: Collection[Any]) -> None:
        super().__init__({}, other_groups="", end=r"\Z")
        self.anchors |= dict.fromkeys(dropped, "")

    def node(self, kind: Any, argument: Any) -> str:
        is_wildcard = kind in _REPEATS and _is_wildcard(*argument[1:])
        return super().node(op.MIN_REPEAT if is_wildcard else kind, argument)


def _set_member(kind: Any, argument: Any) -> str:
    if kind is op.RANGE:
        low, high = argument
        # A set that covers the bytes 0x80 to 0xff means every character outside of ASCII.
        return f"{_character(low)}-{_character(sys.maxunicode if low <= 0x80 and high == 0xFF else high)}"
    if kind is op.NEGATE:
        return "^"
    if kind is op.CATEGORY:
        return _CATEGORIES[argument]
    return _character(argument)


def _character(code: int) -> str:
    return chr(code) if code > 0x7F or chr(code).isalnum() else rf"\x{code:02x}"


def _flags(flags: int) -> str:
    return "".join(letter for flag, letter in _FLAGS.items() if flags & flag)
