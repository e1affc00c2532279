"""The replacement of each string and number in an anonymous excerpt.

Equal ones stay equal, and orders stay.

`Aliases` is used twice on the same data: it first notes what occurs, and after `settle` it replaces
it.
"""

import hashlib
import json
import math
from collections import defaultdict
from enum import Enum, auto
from typing import Any

from tracekit.base.words import as_int
from tracekit.history.canonical import json_text
from tracekit.history.models.responses import ACKNOWLEDGEMENTS

KEPT = frozenset({"", *(text.strip('"') for text in ACKNOWLEDGEMENTS), "false", "null"})
"""Strings that say only yes, no or nothing."""


class Strings(Enum):
    """What the replacements of strings preserve."""

    ORDER_BY_SORT = auto()
    """The order among keys, and among all other strings."""
    ORDER = auto()
    PREFIXES = auto()
    """Which string starts with which, and what remains. So appends still add up."""


class Aliases:
    """Replaces strings, numbers and JSON values.

    Parameters
    ----------
    processes: the new name of each process.
    """

    def __init__(self, processes: dict[str, str], strings: Strings) -> None:
        self.processes = processes
        self.strings = strings
        self._keys: set[str] = set()
        self._texts: dict[str, str] = {}
        self._numbers: dict[int | float, int] = {}
        self._amounts: set[int] = set()
        self._labels: dict[str, dict[str, str]] = defaultdict(dict)
        self._scale = (1, 1)
        self._is_settled = False

    def text(self, text: str, is_key: bool = False) -> str:
        """A string. One that spells an integer is replaced like that integer."""
        number = as_int(text)
        if number is not None and str(number) == text and self.strings is not Strings.PREFIXES:
            return str(self.number(number))
        if text in KEPT:
            return text
        if not self._is_settled:
            self._keys.update([text] if is_key else [])
            self._texts[text] = "?"
        return self._texts[text]

    def name(self, text: str) -> str:
        """A string that may be the name of a process."""
        return self.processes.get(text) or self.text(text)

    def label(self, sort: str, text: str) -> str:
        """A string whose order does not matter, such as the name of a column: ``field1``."""
        return self._labels[sort].setdefault(text, f"{sort}{len(self._labels[sort]) + 1}")

    def number(self, number: int | float) -> int | float:
        """A number that is only compared. 0 and 1 stay, since they also mean no and yes."""
        if number in (0, 1):
            return number
        return self._numbers[number] if self._is_settled else self._numbers.setdefault(number, 0)

    def amount(self, amount: int) -> int:
        """A number that is added to others. All of them are scaled alike."""
        self._amounts.update([] if self._is_settled else [amount])
        return amount // self._scale[0] * self._scale[1]

    def value(self, value: Any, are_amounts: bool = False, is_key: bool = False) -> Any:
        """Any JSON value. The names in an object count as keys."""
        if isinstance(value, str):
            return self.text(value, is_key)
        if isinstance(value, list):
            return [self.value(member, are_amounts, is_key) for member in value]
        if isinstance(value, dict):
            return {
                self.text(name, True): self.value(member, are_amounts)
                for name, member in value.items()
            }
        if value is None or isinstance(value, bool):
            return value
        return self.amount(value) if are_amounts and isinstance(value, int) else self.number(value)

    def settle(self) -> None:
        """Chooses the replacements of everything that has been noted."""
        below = sorted(n for n in self._numbers if n < 0)
        above = sorted(n for n in self._numbers if n > 0)
        self._numbers = {n: at - len(below) for at, n in enumerate(below)} | {
            n: at for at, n in enumerate(above, 2)
        }
        texts = sorted(self._texts)
        if self.strings is Strings.PREFIXES:
            self._texts = _by_prefix(texts)
        elif self.strings is Strings.ORDER:
            self._texts = _numbered("s", texts)
        else:
            keys = [text for text in texts if text in self._keys]
            others = [t for t in texts if t not in self._keys]
            self._texts = _numbered("k", keys) | _numbered("v", others)

        # Dividing by the common divisor discards the unit. The factor keeps amounts without one
        # from staying the same.
        divisor = math.gcd(*self._amounts) or 1
        factor = 2 + hashlib.sha256(json_text(sorted(self._amounts)).encode()).digest()[0] % 8
        self._scale = (divisor, factor + (factor == divisor))
        self._is_settled = True

    @property
    def has_amounts(self) -> bool:
        """Whether any amount was scaled."""
        return any(self._amounts)


def _numbered(prefix: str, texts: list[str]) -> dict[str, str]:
    """Names of equal length, so that they sort as the strings do."""
    return {
        text: f"{prefix}{number:0{len(str(len(texts)))}}" for number, text in enumerate(texts, 1)
    }


def _by_prefix(texts: list[str]) -> dict[str, str]:
    """Splits each string into the shortest known ones that it is made of, and replaces those."""
    atoms: dict[str, None] = {}
    pieces: dict[str, list[str]] = {}
    for text in sorted(texts, key=len):
        rest = text
        pieces[text] = []
        while rest:
            piece = max((atom for atom in atoms if rest.startswith(atom)), key=len, default=None)
            if piece is None:  # It ends where a known string begins.
                piece = rest[
                    : min((at for atom in atoms if (at := rest.find(atom)) > 0), default=len(rest))
                ]
                piece = piece if pieces[text] else rest
                atoms[piece] = None
            pieces[text].append(piece)
            rest = rest[len(piece) :]
    names = _numbered("s", sorted(atoms))
    return {text: "".join(names[piece] for piece in some) for text, some in pieces.items()}


def parsed(text: str) -> tuple[Any, bool]:
    """The value that a string spells in JSON and true, or else the string and false."""
    try:
        return json.loads(text, parse_constant=str), True
    except ValueError, RecursionError:
        return text, False
