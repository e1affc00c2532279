"""What isolation checkers' formats share: sessions of transactions on registers, without times.

Damaged input is an error here and is never skipped, because it may have separated two transactions
or two sessions. Transactions get no invocations, because the order of the lines would then be
mistaken for real time.
"""

import re
from collections.abc import Sequence
from dataclasses import KW_ONLY, replace
from itertools import accumulate, pairwise
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Bytes, Int64, concat, isin
from tracekit.base.immutable import immutable, immutable_value
from tracekit.base.threads import parallel_map
from tracekit.errors import TracekitError
from tracekit.inputs.open.text import first_line
from tracekit.inputs.parse.columns import coded, constant
from tracekit.inputs.parse.lines import all_lines, count_of
from tracekit.inputs.read.accounts.ledger import Ledger, count_records
from tracekit.inputs.read.accounts.rejects import Clues, Rejects
from tracekit.kernels.engine import kernels
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_scalars
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

PIECE_BYTES = 1 << 21
"""The size of the pieces of a text that are parsed in parallel."""


@immutable
class Accesses:
    """Reads and writes, as arrays of shape (n,).

    A transaction's are adjacent, and a session's are in order.

    Attributes
    ----------
    session: counted from 0.
    txn: a number that changes from one transaction to the next.
    aborted: whether the access's transaction aborted. None if none did.
    line: None if the file has no lines.
    """

    _: KW_ONLY
    session: Int64
    txn: Int64
    write: Bool
    key: Column
    value: Column
    aborted: Bool | None = None
    line: Int64 | None = None

    def trace_from_zero(self, path: Path, usual: str, sessions: Sequence[str] = ()) -> Trace:
        """Like `trace`, for a format in which 0 is a key's initial value. O(n).

        That does not apply if a transaction commits 0 to the key.

        A value names its writer, so a read of a written 0 cannot be of the initial state. If 0 has
        both meanings, or nil occurs too, reads of the initial state become reads of nil.

        usual: the initial value if the history has no 0.
        """
        zero = self.value.filled & (
            self.value.array == (0 if self.value.texts is None else self.value.code("0"))
        )
        written = zero & self.write & (True if self.aborted is None else ~self.aborted)
        if not written.any() and self.value.filled.all():
            return self.trace(path, "0" if zero.any() else usual, sessions)
        known = self.value.filled & (
            self.write | ~zero | isin(self.key.array, self.key.array[written])
        )
        if self.value.texts is None:
            values = self.value.array
        else:
            values = np.where(known, self.value.array, -1)
        return replace(self, value=Column(values, known, self.value.texts)).trace(
            path, "nil", sessions
        )

    def trace(self, path: Path, initial: str, sessions: Sequence[str] = ()) -> Trace:
        """Returns one completion per transaction.

        Invocations would invent a real-time order, so there are none. O(n).

        initial: the value of a key before its first write.
        sessions: the names of the sessions. The default is s1, s2, ...

        Raises
        ------
        TracekitError: TK201 if there is no read or write.
        """
        if not len(self.txn):
            raise TracekitError(
                "TK201", "the history has no transactions", at=str(path), want="a read or a write"
            )
        first = np.flatnonzero(concat(True, self.txn[1:] != self.txn[:-1]))
        if self.aborted is None:
            aborted = np.zeros(len(first), np.int8)
        else:
            aborted = self.aborted[first].astype(np.int8)

        items = {
            "f": coded(["r", "w"], self.write.astype(np.int8)),
            "key": self.key,
            "value": self.value,
        }
        columns: dict[str, AnyColumn] = {
            "process": coded(
                sessions or [f"s{n + 1}" for n in range(self.session.max() + 1)],
                self.session[first],
            ),
            "kind": coded(["ok", "fail"], aborted),
            "f": constant("txn", len(first)),
            "txn": ListColumn(concat(first, len(self.txn)), items),
        }
        if self.line is not None:
            columns |= {"source": constant(path.name, len(first)), "line": Column(self.line[first])}
        return assemble(
            columns,
            at=str(path),
            path=str(path),
            run=Run().inferring(f"rw-register:initial={initial}"),
        )


def with_lines(
    trace: Trace, steps: Accesses, name: str, data: bytes, separators: str = ""
) -> Trace:
    """Adds the account of a text.

    Every line in it has an access, matches `separators`, or is a comment.
    """
    ledger = Ledger(Path(trace.path or "").name, name, data)
    assert steps.line is not None, "a text has lines"
    ledger.use(steps.line)
    if separators:
        ledger.use(ledger.unexplained(separators))
        ledger.ignore(ledger.unexplained(r"^\s*//"))
    return ledger.close(trace, Clues(suspect="."))


def with_records(
    trace: Trace, source: str, name: str, total: int, used: int, ignored: int = 0
) -> Trace:
    """Adds the account of a file without lines."""
    rejects = Rejects(source)
    rejects.total = total
    rejects.ignored = ignored
    return replace(trace, accounts=(*trace.accounts, count_records(rejects, name, used)))


@immutable_value
class Text:
    """Text that is known to be well-formed, so single characters suffice to find its parts."""

    data: bytes

    @classmethod
    def of_lines(cls, path: Path, data: bytes, line: str, want: str) -> Text:
        """Validates every non-blank line.

        Raises TracekitError TK245 if one fails; `want` is the expected form.
        """
        lines = all_lines(data)
        wrong = pc.index(pc.match_substring_regex(lines, rf"^\s*(?:{line})?\s*$"), False).as_py()
        if wrong >= 0:
            raise _malformed_line(path, data, wrong, want)
        return cls(data)

    def find(self, characters: bytes) -> Int64:
        """Returns the offsets of all occurrences of the characters."""
        table = bytes(byte in characters for byte in range(256))
        return np.flatnonzero(np.frombuffer(self.data.translate(table), np.bool_))

    def count(self, characters: bytes, before: Int64) -> Int64:
        """Counts the occurrences of the characters before each offset."""
        return np.searchsorted(self.find(characters), before)

    def has(self, character: bytes, at: Int64) -> Bool:
        """Returns which offsets hold the character."""
        matches: Bool = np.frombuffer(self.data + b"\n", np.uint8)[at] == ord(character)
        return matches

    def fields(self, separators: bytes, width: int) -> list[pa.Array]:
        """Splits the text at separators and whitespace into `width` columns of fields."""
        blanked = self.data.translate(bytes.maketrans(separators, b" " * len(separators))).strip()
        text = pa.array([blanked] if blanked else [], pa.large_string())
        words = pc.ascii_split_whitespace(text).values
        return [words.take(np.arange(k, len(words), width)) for k in range(width)]


def parse_lines(
    path: Path, data: bytes, brackets: bool, want: str
) -> tuple[Bytes, Int64, list[Column]]:
    """Parses the text of Plume, which has `brackets`, or of AWDIT.

    Raises TracekitError like `Text.of_lines`.

    Returns the first character of every line, the indexes of the lines with an access, and the
    numbers in those.
    """
    text = data if data.endswith(b"\n") else data + b"\n"
    pieces = _split_at_lines(text)
    first_lines = [0, *accumulate(count_of(b"\n", piece) for piece in pieces)]
    lines = first_lines[-1]
    width = 4 if brackets else 2
    marks = np.empty(lines, np.uint8)
    numbers = np.empty((width, lines), np.int64)
    run = kernels("text.accesses", work=len(text))

    def parse(index: int) -> tuple[int, bool]:
        rows = slice(first_lines[index], first_lines[index + 1])
        parsed, fit = run.parse_lines(pieces[index], brackets, marks[rows], numbers[:, rows])
        return parsed, fit

    results = parallel_map(parse, range(len(pieces)))
    for (start, stop), (parsed, _) in zip(pairwise(first_lines), results, strict=True):
        if start + parsed < stop:
            raise _malformed_line(path, data, start + parsed, want)
    at = np.flatnonzero((marks == ord("r")) | (marks == ord("w")))
    if not all(fit for _, fit in results):
        return (
            marks,
            at,
            [*map(integers, Text(data).fields(b"rw(,)" if brackets else b"rw-=", width))],
        )
    return marks, at, [Column(field.copy() if len(at) == lines else field[at]) for field in numbers]


def _split_at_lines(text: bytes) -> list[memoryview]:
    """Splits a text that ends with a line feed into pieces that do."""
    pieces = []
    start = 0
    while start < len(text):
        stop = text.index(b"\n", min(start + PIECE_BYTES, len(text)) - 1) + 1
        pieces.append(memoryview(text)[start:stop])
        start = stop
    return pieces


def _malformed_line(path: Path, data: bytes, index: int, want: str) -> TracekitError:
    return TracekitError(
        "TK245",
        "a line of the history is malformed",
        at=f"{path}, line {index + 1}",
        found=first_line(all_lines(data)[index].as_py()),
        want=want,
        help="correct the line, or copy the file again",
    )


def starts_with_match(pattern: str, head: bytes) -> bool:
    """Whether the text starts with a match of the pattern, after any whitespace."""
    return re.match(rb"\s*+" + pattern.encode(), head) is not None


def integers(array: pa.Array) -> Column:
    """Converts numbers of up to 20 digits.

    They stay strings if one exceeds int64, as a hash may.
    """
    try:
        return from_scalars(array.cast(pa.int64()))
    except pa.ArrowInvalid:
        return from_scalars(array.cast(pa.decimal128(20)).cast(pa.string()))


def runs(numbers: Int64) -> Int64:
    """Returns, for each number, how many runs of equal numbers end before it."""
    return np.cumsum(np.diff(numbers, prepend=numbers[:1]) != 0)


def unpack_at(data: bytes, at: Int64, dtype: str) -> NDArray[np.int64]:
    """Reads the binary numbers at the offsets, and returns them in native byte order."""
    kind = np.dtype(dtype)
    every = np.ndarray((max(0, len(data) - kind.itemsize + 1),), kind, data, strides=(1,))
    return every[at].astype(kind.newbyteorder("="))


def malformed(at: str, found: str, want: str) -> TracekitError:
    """Returns error TK246: a history that is not line-based is malformed."""
    return TracekitError(
        "TK246",
        "the history is malformed",
        at=at,
        found=found,
        want=want,
        help="copy the file again; tracekit explain transaction-histories describes the format",
    )
