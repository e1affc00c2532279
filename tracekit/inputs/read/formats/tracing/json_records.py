"""Streams the records in long JSON arrays block by block.

A gigabyte document is thus never in memory at once.
"""

import re
from collections.abc import Callable, Iterator, Sized
from contextlib import closing
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.immutable import immutable
from tracekit.base.nesting import parse_json
from tracekit.base.words import SHOWN
from tracekit.inputs.open.files import read_block
from tracekit.inputs.open.text import open_stream, valid_utf8
from tracekit.inputs.parse.lines import numbered_lines
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.kernels.engine import kernels
from tracekit.kernels.json.json_records import DOCUMENT, LINE, PLACE, TORN
from tracekit.trace.trace import NO_EVENT

# Bytes read at once, and bytes parsed at once. A batch that fits the processor's cache parses five
# times as fast.
BLOCK = 1 << 22
BATCH = 1 << 16
TRUNCATED = "the document is cut off"
NOT_JSON = "not JSON"
STRAY = "a record outside the lists that the format defines"
SPAN_KEYS = (b'"spanId"', b'"spanID"', b'"span_id"', b'"traceId"')
OTHER_SIGNALS = (
    "resourceMetrics",
    "resourceLogs",
    "resourceProfiles",
    "resource_metrics",
    "resource_logs",
)
"""OpenTelemetry's metrics and logs may be in the same file, and refer to spans."""
STRINGS = re.compile(rb'"(?:[^"\\]|\\.)*"?', re.DOTALL)
CLOSING = {b"{": b"}", b"[": b"]"}


@immutable
class Batch[T: Sized]:
    """Consecutive records.

    Attributes
    ----------
    values: the parsed objects.
    run: int64, shape (n,): the run of adjacent records that each belongs to. Its number replaces it
        in the document.
    line: int64, shape (n,): the line on which each record starts, counted from 1.
    """

    values: T
    run: NDArray[np.int64]
    line: NDArray[np.int64]


Records = Batch[list[dict[str, Any]]]


def loads(text: bytes) -> Any:
    """Parses JSON, or returns None if it is invalid."""
    try:
        return parse_json(text)
    except ValueError:
        decoded = valid_utf8(text)
        return loads(decoded) if decoded != text else None


def read_records[T: Sized = list[dict[str, Any]]](
    path: Path,
    key: str,
    document: Callable[[Any, int], object],
    rejects: Rejects,
    block: int = BLOCK,
    *,
    may_be_unclosed: bool = False,
    parse: Callable[[bytes], T | None] = loads,
    batch: int = BATCH,
) -> Iterator[Batch[T]]:
    """Yields batches of the objects in all arrays named `key`. O(bytes).

    It skips what is invalid or truncated.

    Parameters
    ----------
    key: an empty key selects the arrays that are not inside an object.
    document: called at the end of each document with its value and line. The records in it are
        replaced by the numbers of their runs: ``{"spans": [0, 1]}``.
    may_be_unclosed: a document that lacks its end is not reported.
    parse: gets a JSON array of about `batch` bytes, and returns None if it is invalid.

    Raises
    ------
    TracekitError: TK101 if the file cannot be read, TK202 if its compressed data are damaged.
    """
    reader = _Reader(key.encode(), document, rejects, may_be_unclosed)
    with closing(open_stream(path)) as stream:
        text = read_block(stream, block, path)
        reader.by_line = _is_by_line(text)
        while text:
            rest = reader.take(text)
            yield from reader.parse_waiting(parse, batch)
            size = max(block, 2 * len(rest))  # doubling avoids rescanning a huge record many times
            more = read_block(stream, size, path)
            if not more:
                reader.end(rest)
                break
            text = rest + more
    yield from reader.parse_waiting(parse, batch, last=True)


class _Reader:
    """Consumes text, and keeps the unparsed records and the document around them."""

    def __init__(
        self,
        key: bytes,
        document: Callable[[Any, int], object],
        rejects: Rejects,
        may_be_unclosed: bool,
    ) -> None:
        self.key = np.frombuffer(key, np.uint8)
        self.document = document
        self.rejects = rejects
        self.may_be_unclosed = may_be_unclosed
        self.marks = (b'"ph"',) if may_be_unclosed or key == b"traceEvents" else SPAN_KEYS
        self.by_line = False
        self.state = np.zeros(6, np.int64)
        self.state[LINE] = self.line = 1
        self.around = bytearray()
        self.safe = self.broken_line = 0
        self.runs = 0
        self.waiting: list[tuple[bytes, int, NDArray[np.int64]]] = []

    def take(self, text: bytes) -> bytes:
        """Scans more text, and returns the tail that must be scanned again with the next block."""
        # Allocating for the worst case is free, because pages that are never written are never
        # mapped.
        runs = np.empty((len(text) + 2, 3), np.int64)
        lines = np.empty(len(text) // 2 + 1, np.int64)
        self.state[PLACE] = 0
        kernel = kernels("json.json_records", work=len(text)).record_runs
        run_count = kernel(
            np.frombuffer(text, np.uint8),
            self.key,
            int(self.by_line),
            BATCH,
            self.state,
            runs,
            lines,
        )
        done = records = 0
        for start, end, held in runs[:run_count].tolist():
            self.around += text[done:start]
            done = end
            if held in (DOCUMENT, TORN):
                self._close(torn=held == TORN)
                continue
            self.around += b"%d" % self.runs
            self.safe = len(self.around)
            self.waiting.append(
                (text[start:end], self.runs, lines[records : records + held].copy())
            )
            records += held
            self.rejects.total += held
            self.runs += 1
        rest = int(self.state[PLACE])
        self.around += text[done:rest]
        return text[rest:]

    def _close(self, torn: bool = False) -> None:
        """Ends the current document. `torn` means that it is incomplete."""
        text = bytes(self.around)
        line = self.line
        safe = self.safe
        self.line += text.count(b"\n")
        self.around.clear()
        self.safe = 0
        if self.by_line:  # earlier lines are not part of the document
            start = text.rstrip().rfind(b"\n") + 1
            before = text[:start]
            text = text[start:]
            safe = safe - start
            for number, noise in numbered_lines(before, first=line):
                if noise.strip():
                    self._skip_text(number, noise.decode("utf-8", "replace"))
            line += before.count(b"\n")

        shown = text.strip()[:SHOWN].decode("utf-8", "replace")
        if torn and shown:
            if shown[0] not in "{[":
                self._skip_text(line, text.strip().decode("utf-8", "replace"))
            elif not self.may_be_unclosed or b"{" in text[max(safe, 0) :]:
                self._skip(line, TRUNCATED, shown)
            text = _close_brackets(text[: max(safe, 0)])
        if text.strip():
            value = loads(text)
            if value is None:
                self._skip_text(line, text.strip().decode("utf-8", "replace"))
            else:
                self._count_others(text, value, line, has_records=safe > 0)
                self.document(value, line)

    def _skip(self, line: int, reason: str, text: str) -> None:
        """Skips something that is not one of the records found."""
        self.rejects.total += 1
        self.rejects.add(line, reason, text)

    def _skip_text(self, line: int, text: str) -> None:
        is_json = re.search(r'[{}]|": ?|^\[\d+[],]', text) is not None
        if not is_json or line != self.broken_line:
            self._skip(line, NOT_JSON if is_json else NO_EVENT, text[:SHOWN])
        self.broken_line = line if is_json else self.broken_line

    def _count_others(self, text: bytes, value: Any, line: int, *, has_records: bool) -> None:
        """Counts the records that a document has outside the arrays that were read.

        It finds them by the keys that every record has.
        """
        other_signal = isinstance(value, dict) and not value.keys().isdisjoint(OTHER_SIGNALS)
        strays = 0 if other_signal else max(text.count(key) for key in self.marks)
        for _ in range(strays):
            self._skip(line, STRAY, text.strip()[:SHOWN].decode("utf-8", "replace"))
        if not strays and not has_records:
            self.rejects.total += 1
            self.rejects.ignored += 1

    def end(self, rest: bytes) -> None:
        """Handles the end of the file."""
        self.around += rest
        if self.around.strip():
            self._close(torn=True)

    def parse_waiting[T: Sized](
        self, parse: Callable[[bytes], T | None], batch: int, last: bool = False
    ) -> Iterator[Batch[T]]:
        """Parses the waiting runs in full batches. With `last`, also parses the remainder."""
        first = 0
        size = 0
        for k, (piece, _, _) in enumerate(self.waiting, 1):
            size += len(piece)
            if size >= batch or (last and k == len(self.waiting)):
                yield self._parse_runs(self.waiting[first:k], parse)
                first = k
                size = 0
        self.waiting = self.waiting[first:]

    def _parse_runs[T: Sized](
        self, runs: list[tuple[bytes, int, NDArray[np.int64]]], parse: Callable[[bytes], T | None]
    ) -> Batch[T]:
        """Parses the records of some runs, and skips the invalid ones."""
        line = np.concatenate([lines for _, _, lines in runs])
        run = np.repeat([number for _, number, _ in runs], [len(lines) for _, _, lines in runs])
        values = parse(b"[%b]" % b",".join([piece for piece, _, _ in runs]))
        if values is None or len(values) != len(run):
            texts = [text for piece, _, lines in runs for text in _split_records(piece, len(lines))]
            good = np.array([text is not None for text in texts], np.bool_)
            self.rejects.add_many(line[~good].tolist(), NOT_JSON, lambda k: "")
            values = parse(b"[%b]" % b",".join(filter(None, texts)))
            run = run[good]
            line = line[good]
            assert values is not None, "each record is JSON"
        return Batch(values, run, line)


def _split_records(piece: bytes, records: int) -> list[bytes | None]:
    """Splits a run into records.

    An invalid record is None, and all are if their boundaries are unclear.
    """
    count = piece.count(b"}")
    runs = np.empty((2 * count + 2, 3), np.int64)
    lines = np.empty(count + 1, np.int64)
    state = np.zeros(6, np.int64)
    text = b"[" + piece + b"]"
    kernel = kernels("json.json_records", work=len(text)).record_runs
    run_count = kernel(
        np.frombuffer(text, np.uint8), np.empty(0, np.uint8), 0, 0, state, runs, lines
    )
    texts = [
        valid_utf8(text[start:end]) for start, end, held in runs[:run_count].tolist() if held > 0
    ]
    if len(texts) == records:
        return [text if loads(b"[%b]" % text) else None for text in texts]
    return [None] * records


def _close_brackets(text: bytes) -> bytes:
    """Closes the open brackets of a document that is cut off after a record."""
    brackets = re.findall(rb"[\[\]{}]", STRINGS.sub(b"", text))
    opened: list[bytes] = []
    for bracket in brackets:
        if bracket in CLOSING:
            opened.append(CLOSING[bracket])
        elif opened:
            opened.pop()
    return text + b"".join(reversed(opened))


def _is_by_line(text: bytes) -> bool:
    """Whether each line is a document.

    That is assumed if the first line is a whole document, or not JSON at all.
    """
    first, _, rest = text.lstrip().partition(b"\n")
    return bool(rest.strip()) and (first[:1] not in (b"{", b"[") or loads(first) is not None)
