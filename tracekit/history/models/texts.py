"""The strings of a dictionary of values.

A history may have millions, so they stay in Arrow's buffers.
"""

from collections.abc import Iterable, Iterator
from itertools import chain

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bytes, Int64


class Texts:
    """A list of strings that can only grow.

    Parameters
    ----------
    first: the strings that it begins with.
    recorded: the strings that follow them, without nulls.
    """

    def __init__(self, first: Iterable[str], recorded: pa.StringArray | None = None) -> None:
        self._first = list(first)
        self._added: list[str] = []
        self._recorded = recorded if recorded is not None and len(recorded) else None
        self._data = memoryview(b"")
        self._offsets = np.zeros(1, np.int32)
        if self._recorded is not None:
            _, offsets, data = self._recorded.buffers()
            kind = np.int64 if pa.types.is_large_string(self._recorded.type) else np.int32
            self._offsets = np.frombuffer(
                offsets, kind, self._recorded.offset + len(self._recorded) + 1
            )
            self._data = memoryview(data or b"")
            self._offsets = self._offsets[self._recorded.offset :]
        # It gives Python integers, much faster than the array would.
        self._starts = self._offsets.data

    def __len__(self) -> int:
        return len(self._first) + len(self._starts) - 1 + len(self._added)

    def __getitem__(self, code: int) -> str:
        at = (int(code) if code >= 0 else len(self) + int(code)) - len(self._first)
        if at < 0:
            return self._first[at]
        if at < len(self._starts) - 1:
            return str(self._data[self._starts[at] : self._starts[at + 1]], "utf-8")
        return self._added[at - len(self._starts) + 1]

    def __iter__(self) -> Iterator[str]:
        return chain(
            self._first, [] if self._recorded is None else self._recorded.to_pylist(), self._added
        )

    def append(self, text: str) -> None:
        """Adds a string at the end."""
        self._added.append(text)

    def positions(self, text: str) -> list[int]:
        """Returns where a string occurs, in ascending order. O(n)."""
        wanted = text.encode(errors="surrogatepass")
        data = np.frombuffer(self._data, np.uint8)
        rows = np.flatnonzero(np.diff(self._offsets) == len(wanted))
        for at, byte in enumerate(wanted if len(rows) else b""):
            rows = rows[data[self._offsets[rows] + at] == byte]
        first = [code for code, other in enumerate(self._first) if other == text]
        added = [
            code
            for code, other in enumerate(self._added, len(self) - len(self._added))
            if other == text
        ]
        return [*first, *(rows + len(self._first)).tolist(), *added]

    def encode(self) -> tuple[Bytes, Int64]:
        """Returns all strings in UTF-8, and the offset of each one and of their end."""
        first, added = (
            [text.encode(errors="surrogatepass") for text in part]
            for part in (self._first, self._added)
        )
        data = b"".join([*first, self._data[self._starts[0] : self._starts[-1]], *added])
        offsets = np.zeros(len(self) + 1, np.int64)
        end = len(offsets) - len(added)
        offsets[1 : len(first) + 1] = list(map(len, first))
        offsets[end:] = list(map(len, added))
        offsets[len(first) + 1 : end] = np.diff(self._offsets)
        return np.frombuffer(data, np.uint8), np.cumsum(offsets, out=offsets)
