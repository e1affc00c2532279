"""JSON documents whose records lie in long arrays, read block by block: one of a gigabyte is never held whole."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sized
from contextlib import closing
from pathlib import Path
from typing import Any, Generic, TypeVar

import numpy as np
import orjson
from numpy.typing import NDArray

from tracekit.base.immutable import immutable
from tracekit.base.words import SHOWN
from tracekit.formats.text import (
    Rejects,
    as_utf8,
    numbered_lines,
    open_stream,
    read_block,
)
from tracekit.kernels.engine import kernels
from tracekit.kernels.json_records import DOCUMENT, LINE, PLACE, TORN

BLOCK, BATCH = 1 << 22, 1 << 16
"""Bytes that are read at a time; that are parsed at a time: what fits into the processor's cache is parsed five times
as fast."""
CUT, NO_JSON = "the document is cut off", "not JSON"
STRINGS = re.compile(rb'"(?:[^"\\]|\\.)*"?', re.DOTALL)
CLOSING = {b"{": b"}", b"[": b"]"}

T = TypeVar("T", bound=Sized)


@immutable
class Batch(Generic[T]):
    """Some records, in their order.

    Attributes
    ----------
    values: the parsed objects.
    run: int64, shape (n,): the number of the run that each lies in; it stands in its place in the document.
    line: int64, shape (n,): the line that each begins in, from 1.
    """

    values: T
    run: NDArray[np.int64]
    line: NDArray[np.int64]


Records = Batch[list[dict[str, Any]]]


def read_records(
    path: Path, key: str, document: Callable[[Any, int], object], rejects: Rejects, block: int = BLOCK,
    *, may_be_unclosed: bool = False,
) -> Iterator[Records]:  # fmt: skip
    """The objects in all arrays named `key`, in batches; with "" those in arrays that lie in no object.

    document: called with each document when it has ended, and with its line; in the place of the records it has the
        numbers of their runs: ``{"spans": [0, 1]}``.

    What is no JSON, or is cut off, is rejected. O(bytes).

    Raises
    ------
    TracekitError: TK101 no such file, TK202 broken gzip.
    """
    return read_batches(path, key, document, rejects, loads, BATCH, block, may_be_unclosed=may_be_unclosed)


def read_batches(
    path: Path, key: str, document: Callable[[Any, int], object], rejects: Rejects,
    parse: Callable[[bytes], T | None], batch: int, block: int = BLOCK, *, may_be_unclosed: bool = False,
) -> Iterator[Batch[T]]:  # fmt: skip
    """As `read_records`. parse: takes an array of records, of about `batch` bytes; None: it is no JSON."""
    reader = _Reader(key.encode(), document, rejects, may_be_unclosed)
    with closing(open_stream(path)) as stream:
        text, size = read_block(stream, block, path), block
        reader.by_line = _is_by_line(text)
        while text:
            rest = reader.take(text)
            yield from reader.parsed(parse, batch)
            size = max(block, 2 * len(rest))  # a huge record is not looked at again and again
            more = read_block(stream, size, path)
            if not more:
                reader.end(rest)
                break
            text = rest + more
    yield from reader.parsed(parse, batch, last=True)


class _Reader:
    """Takes text and keeps what is not done with: the records that are not parsed, and the document around them."""

    def __init__(
        self, key: bytes, document: Callable[[Any, int], object], rejects: Rejects, may_be_unclosed: bool
    ) -> None:
        self.key = np.frombuffer(key, np.uint8)
        self.document, self.rejects, self.may_be_unclosed = document, rejects, may_be_unclosed
        self.by_line = False
        self.state = np.zeros(6, np.int64)
        self.state[LINE] = self.line = 1
        self.around = bytearray()
        self.safe = 0
        self.runs = 0
        self.waiting: list[tuple[bytes, int, NDArray[np.int64]]] = []

    def take(self, text: bytes) -> bytes:
        """Reads on; what has to be read again with the next text."""
        # Room for the worst case costs nothing: memory that is never written is never mapped.
        runs, lines = np.empty((len(text) + 2, 3), np.int64), np.empty(len(text) // 2 + 1, np.int64)
        self.state[PLACE] = 0
        kernel = kernels("json_records", work=len(text)).record_runs
        found = kernel(
            np.frombuffer(text, np.uint8), self.key, int(self.by_line), BATCH, self.state, runs, lines
        )  # fmt: skip
        done = records = 0
        for start, end, held in runs[:found].tolist():
            self.around += text[done:start]
            done = end
            if held in (DOCUMENT, TORN):
                self._close(torn=held == TORN)
                continue
            self.around += b"%d" % self.runs
            self.safe = len(self.around)
            self.waiting.append((text[start:end], self.runs, lines[records : records + held].copy()))
            records += held
            self.runs += 1
        rest = int(self.state[PLACE])
        self.around += text[done:rest]
        return text[rest:]

    def _close(self, torn: bool = False) -> None:
        """The document ends here; torn: in the middle of it."""
        text, line, safe = bytes(self.around), self.line, self.safe
        self.line += text.count(b"\n")
        self.around.clear()
        self.safe = 0
        if self.by_line:  # lines before it are no documents
            start = text.rstrip().rfind(b"\n") + 1
            before, text, safe = text[:start], text[start:], safe - start
            for number, noise in numbered_lines(before, first=line):
                if noise.strip():
                    self.rejects.add(number, NO_JSON, noise[:SHOWN].decode("utf-8", "replace"))
            line += before.count(b"\n")
        shown = text.strip()[:SHOWN].decode("utf-8", "replace")
        if torn and shown:
            if shown[0] not in "{[":
                self.rejects.add(line, NO_JSON, shown)
            elif not self.may_be_unclosed:
                self.rejects.add(line, CUT, shown)
            text = _completed(text[: max(safe, 0)])
        if text.strip():
            value = loads(text)
            if value is None:
                self.rejects.add(line, NO_JSON, shown)
            else:
                self.document(value, line)

    def end(self, rest: bytes) -> None:
        """No text follows."""
        self.around += rest
        if self.around.strip():
            self._close(torn=True)

    def parsed(self, parse: Callable[[bytes], T | None], batch: int, last: bool = False) -> Iterator[Batch[T]]:
        """The runs that were waiting, as many at a time as make a batch; last: those as well that make none."""
        first, size = 0, 0
        for k, (piece, _, _) in enumerate(self.waiting, 1):
            size += len(piece)
            if size >= batch or (last and k == len(self.waiting)):
                yield self._parsed(self.waiting[first:k], parse)
                first, size = k, 0
        self.waiting = self.waiting[first:]

    def _parsed(self, runs: list[tuple[bytes, int, NDArray[np.int64]]], parse: Callable[[bytes], T | None]) -> Batch[T]:
        """The records of some runs; those that are no JSON are left out."""
        line = np.concatenate([lines for _, _, lines in runs])
        run = np.repeat([number for _, number, _ in runs], [len(lines) for _, _, lines in runs])
        values = parse(b"[%b]" % b",".join([piece for piece, _, _ in runs]))
        if values is None or len(values) != len(run):
            texts = [text for piece, _, lines in runs for text in _one_by_one(piece, len(lines))]
            good = np.array([text is not None for text in texts], np.bool_)
            self.rejects.add_many(line[~good].tolist(), NO_JSON, lambda k: "")
            values, run, line = parse(b"[%b]" % b",".join(filter(None, texts))), run[good], line[good]
            assert values is not None, "each record is JSON"
        return Batch(values, run, line)


def _one_by_one(piece: bytes, records: int) -> list[bytes | None]:
    """The text of each record of a run; None for those that are no JSON, or for all where their ends are unclear."""
    count = piece.count(b"}")
    runs, lines, state = np.empty((2 * count + 2, 3), np.int64), np.empty(count + 1, np.int64), np.zeros(6, np.int64)
    text = b"[" + piece + b"]"
    kernel = kernels("json_records", work=len(text)).record_runs
    found = kernel(np.frombuffer(text, np.uint8), np.empty(0, np.uint8), 0, 0, state, runs, lines)
    texts = [as_utf8(text[start:end]) for start, end, held in runs[:found].tolist() if held > 0]
    return [text if loads(b"[%b]" % text) else None for text in texts] if len(texts) == records else [None] * records


def loads(text: bytes) -> Any:
    """The value; None where it is no JSON."""
    try:
        return orjson.loads(text)
    except orjson.JSONDecodeError:
        decoded = as_utf8(text)
        return loads(decoded) if decoded != text else None


def _completed(text: bytes) -> bytes:
    """A document that is cut off behind a record, with all that is open closed."""
    brackets = re.findall(rb"[\[\]{}]", STRINGS.sub(b"", text))
    opened: list[bytes] = []
    for bracket in brackets:
        if bracket in CLOSING:
            opened.append(CLOSING[bracket])
        elif opened:
            opened.pop()
    return text + b"".join(reversed(opened))


def _is_by_line(text: bytes) -> bool:
    """Whether each line is a document: the first one is, or is none because it is no JSON at all."""
    first, _, rest = text.lstrip().partition(b"\n")
    return bool(rest.strip()) and (first[:1] not in (b"{", b"[") or loads(first) is not None)
