"""Compiles a regular expression in RE2's syntax for `kernels/text/captures.py`.

Only the structure is parsed here. RE2 itself says which characters each atom matches.
"""

import re
from functools import lru_cache
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64
from tracekit.kernels.text.captures import ACCEPT, BEGIN, BOUNDARY, END, JUMP, RUN, SAVE, SPLIT
from tracekit.trace.columns import matching

MAX_INSTRUCTIONS = 5000
UNBOUNDED = 1 << 40
_COUNT = r"(?:0|[1-9][0-9]*)"
_TOKEN = re.compile(
    rf"(?P<repeat>(?:[*+?]|\{{(?P<least>{_COUNT})(?P<comma>,(?P<most>{_COUNT})?)?\}})(?P<lazy>\?)?)"
    r"|(?P<open>\(\?(?:P<(?P<name>\w+)>|(?P<on>[ims]*)(?:-(?P<off>[ims]+))?(?P<scope>[:)])))"
    r"|(?P<anchor>[\^$]|\\[Azb])"
    r"|(?P<atom>\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]|\\[xpP]\{[^}]*\}|\\x..|\\[pP].|\\[dDsSwWtnrfv\W_]|[^\\()|\[])"
    r"|.",
    re.DOTALL | re.ASCII,
)
_ANCHORS = {"^": BEGIN, r"\A": BEGIN, "$": END, r"\z": END, r"\b": BOUNDARY}
"""The kernel knows only the start and end of a line. In a string without line feeds, these are all
the same."""
_CHARACTERS = pa.array([chr(min(byte, 128)) for byte in range(256)])

Code = list[tuple[int, int, int, int]]


class Program(NamedTuple):
    """Instructions, the sets of bytes that they refer to, and the names of the groups."""

    instructions: Int64
    sets: Bool
    groups: list[str]

    @property
    def counts_characters(self) -> bool:
        """Whether it counts characters that may take several bytes, and so fits only ASCII."""
        _, which, least, most = self.instructions[self.instructions[:, 0] == RUN].T
        return bool((self.sets[which, 128] & ((least > 1) | (most < UNBOUNDED))).any())


class _Piece(NamedTuple):
    code: Code
    may_be_empty: bool


class _Unsupported(Exception):
    """The expression is left to RE2."""


@lru_cache(maxsize=1024)
def compile_program(expression: str) -> Program | None:
    """Compiles an expression that RE2 accepts.

    Returns None if it has a construct that the kernel lacks.
    """
    parser = _Parser(expression)
    try:
        code = parser.alternatives(ignore_case=False).code
    except _Unsupported, RecursionError:
        return None
    if not code or code[0][0] != BEGIN:
        code = [*_repeat(parser.atom("."), 0, UNBOUNDED, lazy=True).code, *code]
    return parser.program(code)


def compile_search(expression: str) -> Program | None:
    """Like `compile_program`, for the kernel `search`. The first group is the whole match.

    expression: it must be `Expression.local`, which rules out flags, character codes and the
        anchors of a whole text.
    """
    parser = _Parser(expression)
    try:
        if not expression.isascii():
            return None
        return parser.program(parser.group("", ignore_case=False).code)
    except _Unsupported, RecursionError:
        return None


class _Parser:
    def __init__(self, expression: str) -> None:
        self.tokens = _TOKEN.finditer(expression)
        self.atoms: dict[str, int] = {}
        self.groups: list[str] = []

    def program(self, code: Code) -> Program:
        """Completes the code.

        The bytes beyond ASCII are in a set if the first character beyond it is.
        """
        sets = np.array(list(map(_members_of, self.atoms)), np.bool_).reshape(-1, 256)
        return Program(np.array([*code, (ACCEPT, 0, 0, 0)], np.int64), sets, self.groups)

    def atom(self, text: str) -> _Piece:
        return _Piece(
            [(RUN, self.atoms.setdefault(text, len(self.atoms)), 1, 1)], may_be_empty=False
        )

    def alternatives(self, ignore_case: bool) -> _Piece:
        """Reads up to the end of the current group."""
        branches: list[list[_Piece]] = [[]]
        can_repeat = False
        for token in self.tokens:
            pieces = branches[-1]
            if token[0] == ")":
                break
            if token[0] == "|":
                branches.append([])
            elif token["atom"]:
                pieces.append(self.atom(f"(?i){token[0]}" if ignore_case else token[0]))
            elif token["anchor"]:
                pieces.append(_Piece([(_ANCHORS[token[0]], 0, 0, 0)], may_be_empty=True))
            elif token["repeat"] and can_repeat:
                pieces.append(_repeat(pieces.pop(), *_counts(token), lazy=bool(token["lazy"])))
            elif token["name"]:
                pieces.append(self.group(token["name"], ignore_case))
            elif token["open"]:
                turns_on = "i" in token["on"]
                turns_off = "i" in (token["off"] or "")
                now_ignores_case = (ignore_case or turns_on) and not turns_off
                if token["scope"] == ":":
                    pieces.append(self.alternatives(now_ignores_case))
                else:
                    ignore_case = now_ignores_case
            else:
                raise _Unsupported
            can_repeat = bool(token["atom"] or token["name"] or token["scope"] == ":")
        return _either([_sequence(pieces) for pieces in branches])

    def group(self, name: str, ignore_case: bool) -> _Piece:
        slot = 2 * len(self.groups)
        self.groups.append(name)
        body = self.alternatives(ignore_case)
        return _Piece([(SAVE, slot, 0, 0), *body.code, (SAVE, slot + 1, 0, 0)], body.may_be_empty)


@lru_cache(maxsize=1024)
def _members_of(atom: str) -> Bool:
    return matching(_CHARACTERS, rf"\A(?:{atom})\z")


def _counts(repeat: re.Match[str]) -> tuple[int, int]:
    if not repeat["least"]:
        return {"*": (0, UNBOUNDED), "+": (1, UNBOUNDED), "?": (0, 1)}[repeat[0][0]]
    return int(repeat["least"]), int(
        repeat["most"] or (UNBOUNDED if repeat["comma"] else repeat["least"])
    )


def _sequence(pieces: list[_Piece]) -> _Piece:
    code = [instruction for piece in pieces for instruction in piece.code]
    return _Piece(code, all(piece.may_be_empty for piece in pieces))


def _either(branches: list[_Piece]) -> _Piece:
    code = branches[-1].code
    for branch in reversed(branches[:-1]):
        code = [
            (SPLIT, 1, len(branch.code) + 2, 0),
            *branch.code,
            (JUMP, len(code) + 1, 0, 0),
            *code,
        ]
    return _Piece(code, any(branch.may_be_empty for branch in branches))


def _repeat(body: _Piece, least: int, most: int, *, lazy: bool) -> _Piece:
    def optional(code: Code) -> Code:
        take = 1
        skip = len(code) + 1
        split = (SPLIT, skip, take, 0) if lazy else (SPLIT, take, skip, 0)
        return [split, *code]

    may_be_empty = body.may_be_empty or not least
    size = len(body.code)
    if size == 1 and not lazy:
        operation, byte_set, body_least, body_most = body.code[0]
        if operation == RUN and body_least == body_most == 1:
            return _Piece([(RUN, byte_set, least, most)], may_be_empty)

    # Engines disagree about what a loop over an empty match captures.
    if body.may_be_empty:
        raise _Unsupported
    copies = least + 1 if most == UNBOUNDED else most
    if (size + 1) * copies > MAX_INSTRUCTIONS:
        raise _Unsupported

    # The required copies are followed by a loop, or by nested optional copies.
    rest: Code = []
    if most == UNBOUNDED:
        back_to_split = (JUMP, -size - 1, 0, 0)
        rest = optional([*body.code, back_to_split])
    else:
        for _ in range(most - least):
            rest = optional([*body.code, *rest])
    required = body.code * least
    return _Piece(required + rest, may_be_empty)
