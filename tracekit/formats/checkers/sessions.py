"""What the formats of isolation checkers share: sessions of transactions that read and write registers, without time.

A damaged place is an error here, and is not set aside: it may have divided two transactions or two sessions.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable, immutable_value
from tracekit.errors import TracekitError
from tracekit.formats.text import all_lines, coded, constant, first_line
from tracekit.trace.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_arrow
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace


@immutable
class Steps:
    """Reads and writes, all of shape (n,). Those of a transaction stand together, and a session's in its order.

    Attributes
    ----------
    session: counted from 0.
    txn: a number that differs from one transaction to the next.
    aborted: whether its transaction did; None: none did.
    line: None where the file has no lines.
    """

    session: Int64
    txn: Int64
    write: Bool
    key: Column
    value: Column
    aborted: Bool | None = None
    line: Int64 | None = None

    def trace(self, path: Path, initial: str, sessions: Sequence[str] = ()) -> Trace:
        """One completion for each transaction. No invocations: they would make up an order in real time. O(n).

        initial: the value of a key that nobody has written. sessions: their names; without any, s1, s2, ...

        Raises
        ------
        TracekitError: TK201 where there is no read or write.
        """
        if not len(self.txn):
            raise TracekitError("TK201", "the history has no transaction", at=str(path), want="a read or a write")
        first = np.flatnonzero(np.append(True, np.diff(self.txn) != 0))
        aborted = np.zeros(len(first), np.int8) if self.aborted is None else self.aborted[first].astype(np.int8)
        items = {"f": coded(["r", "w"], self.write.astype(np.int8)), "key": self.key, "value": self.value}
        columns: dict[str, AnyColumn] = {
            "process": coded(sessions or [f"s{n + 1}" for n in range(self.session.max() + 1)], self.session[first]),
            "kind": coded(["ok", "fail"], aborted),
            "f": constant("txn", len(first)),
            "txn": ListColumn(np.append(first, len(self.txn)), items),
        }
        if self.line is not None:
            columns |= {"source": constant(path.name, len(first)), "line": Column(self.line[first])}
        return assemble(columns, at=str(path), path=str(path), run=Run(model=f"rw-register:initial={initial}"))


@immutable_value
class Text:
    """A text that is known to be well-formed, so that single characters tell its parts apart."""

    data: bytes

    @classmethod
    def of_lines(cls, path: Path, data: bytes, line: str, want: str) -> Text:
        """Raises TracekitError TK245 at the first line that is not blank and does not match; `want` says what would."""
        lines = all_lines(data)
        wrong = pc.index(pc.match_substring_regex(lines, rf"^\s*(?:{line})?\s*$"), False).as_py()
        if wrong >= 0:
            raise TracekitError(
                "TK245", "a line of the history is malformed", at=f"{path}, line {wrong + 1}",
                found=first_line(lines[wrong].as_py()), want=want, help="correct the line, or copy the file again",
            )  # fmt: skip
        return cls(data)

    def find(self, characters: bytes) -> Int64:
        """The offsets at which any of the characters stands."""
        table = bytes(byte in characters for byte in range(256))
        return np.flatnonzero(np.frombuffer(self.data.translate(table), np.bool_))

    def count(self, characters: bytes, before: Int64) -> Int64:
        """How many of the characters stand before each offset."""
        return np.searchsorted(self.find(characters), before)

    def has(self, character: bytes, at: Int64) -> Bool:
        """Whether the character stands at each offset."""
        found: Bool = np.frombuffer(self.data + b"\n", np.uint8)[at] == ord(character)
        return found

    def fields(self, separators: bytes, width: int) -> list[pa.Array]:
        """What stands between separators and blanks, as a table of so many columns."""
        blanked = self.data.translate(bytes.maketrans(separators, b" " * len(separators))).strip()
        words = pc.ascii_split_whitespace(pa.array([blanked] if blanked else [], pa.large_string())).values
        return [words.take(np.arange(k, len(words), width)) for k in range(width)]


def begins_with(pattern: str, head: bytes) -> bool:
    """Whether the first thing in a text matches an expression."""
    return re.match(rb"(?:\xef\xbb\xbf)?\s*+" + pattern.encode(), head) is not None


def column(array: pa.Array) -> Column:
    """Numbers or texts as a column."""
    found = from_arrow(array)
    assert isinstance(found, Column), "no lists are given"
    return found


def integers(array: pa.Array) -> Column:
    """Numbers of up to 20 digits; as texts where one does not fit int64, as hashes may not."""
    try:
        return column(array.cast(pa.int64()))
    except pa.ArrowInvalid:
        return column(array.cast(pa.decimal128(20)).cast(pa.string()))


def runs(numbers: Int64) -> Int64:
    """For each number, how many runs of equal numbers end before it."""
    return np.cumsum(np.diff(numbers, prepend=numbers[:1]) != 0)


def unpacked(data: bytes, at: Int64, dtype: str) -> NDArray[np.int64]:
    """The binary numbers that begin at these offsets, in the machine's byte order."""
    kind = np.dtype(dtype)
    every = np.ndarray((max(0, len(data) - kind.itemsize + 1),), kind, data, strides=(1,))
    return every[at].astype(kind.newbyteorder("="))


def damaged(at: str, found: str, want: str) -> TracekitError:
    """TK246: a history that is not made of lines does not keep to its format."""
    return TracekitError(
        "TK246", "the history is malformed", at=at, found=found, want=want,
        help="copy the file again; docs/formats/transactions.md describes the format",
    )  # fmt: skip
