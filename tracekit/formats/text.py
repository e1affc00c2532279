"""What readers of text files share: contents, lines, what was set aside, and the error for a file of another format."""

from __future__ import annotations

import codecs
import gc
import zlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.words import shorten
from tracekit.errors import TracekitError
from tracekit.trace.columns import Column
from tracekit.trace.memory import installed, too_large
from tracekit.trace.trace import SetAside, SetAsides

BINARY = "no text, but binary data"
BYTE_ORDER_MARKS = {b"\xef\xbb\xbf": "utf-8-sig", b"\xff\xfe": "utf-16", b"\xfe\xff": "utf-16"}


@contextmanager
def collector_paused() -> Iterator[None]:
    """Rows become millions of small dicts that all live to the end: scanning them again and again frees nothing."""
    was_on = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_on:
            gc.enable()


def read_bytes(path: Path, encoding: str = "") -> bytes:
    """The file's contents, decompressed where it is gzip, as valid UTF-8 without a byte-order mark.

    encoding: as declared; without one UTF-8, or UTF-16 where the file begins with its byte-order mark. A byte that is
        not UTF-8 is read as Latin-1, so that two names that differ in it stay two.

    Raises
    ------
    TracekitError: TK101 no such file, TK202 broken gzip.
    """
    return as_utf8(read_binary(path), encoding)


def read_binary(path: Path) -> bytes:
    """The file's contents, decompressed where it is gzip. Raises TracekitError like `read_bytes`."""
    try:
        data = path.read_bytes()
    except OSError as error:
        raise TracekitError("TK101", "the file cannot be read", at=str(path), found=str(error.strerror)) from None
    return _gunzip(data, path) if data.startswith(b"\x1f\x8b") else data


def offsets_of(byte: bytes, data: bytes | memoryview) -> NDArray[np.int64]:
    """Where a byte stands in a text, ascending. O(bytes), in pieces that fit the processor's cache."""
    text, piece = np.frombuffer(data, np.uint8), 1 << 18
    starts = range(0, len(text) + 1, piece)
    return np.concatenate([at + np.flatnonzero(text[at : at + piece] == byte[0]) for at in starts])


def as_utf8(data: bytes, encoding: str = "") -> bytes:
    """A text in the encoding that is declared, or that its first bytes tell, as UTF-8 without a byte-order mark."""
    marked = next((name for mark, name in BYTE_ORDER_MARKS.items() if data.startswith(mark)), "")
    if encoding or marked:
        return data.decode(marked or encoding, "replace").removeprefix("\ufeff").encode("utf-8", "replace")
    try:
        if not data.isascii():
            data.decode()
    except UnicodeDecodeError:
        data = data.decode("utf-8", "tracekit.latin-1").encode()
    return data


def _as_latin_1(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeDecodeError), "only asked when decoding"
    return error.object[error.start : error.end].decode("latin-1"), error.end


codecs.register_error("tracekit.latin-1", _as_latin_1)


def _gunzip(data: bytes, path: Path) -> bytes:
    """All members of a gzip file; one that is cut off or damaged is an error, for nobody knows what is missing."""
    parts: list[bytes] = []
    while data:
        member = zlib.decompressobj(wbits=31)
        try:
            parts.append(member.decompress(data, installed() // 2 - sum(map(len, parts))))
        except zlib.error as error:
            raise TracekitError("TK202", "the gzip data are damaged", at=str(path), found=str(error)) from None
        if member.unconsumed_tail:
            raise too_large(str(path), "a small file that becomes a huge one")
        if not member.eof:
            raise TracekitError("TK202", "the gzip data end too early", at=str(path), help="the copy may be incomplete")
        data = member.unused_data.lstrip(b"\0")
    return b"".join(parts)


def wrong_format(path: Path, name: str, found: str, want: str) -> TracekitError:
    """TK201: the file as a whole is not of the format."""
    return TracekitError(
        "TK201",
        f"the file is not of the format {name}",
        at=str(path),
        found=found,
        want=want,
        help="without --from the format is recognised by content; tracekit list formats shows all of them",
    )


def first_line(data: bytes) -> str:
    """The first line that is not blank, shortened: what an error says was found."""
    for line in data[:4096].split(b"\n"):
        if line.strip():
            text = line.strip().decode("utf-8", "replace")
            strange = sum(not c.isprintable() or c == "\ufffd" for c in text.replace("\t", " "))
            return shorten(text) if strange * 10 <= len(text) else BINARY
    return "an empty file" if not data else "only blank lines"


class Rejects:
    """Rows and fields set aside while a file is read, each with its line."""

    def __init__(self, source: str) -> None:
        self.source = source
        self.counts: dict[str, int] = {}
        self.first: list[SetAside] = []

    def add(self, line: int, reason: str, text: str = "", field: str | None = None) -> None:
        """One row, or one field of a row."""
        self.counts[reason] = self.counts.get(reason, 0) + 1
        if len(self.first) < SetAsides.KEPT:
            self.first.append(SetAside(f"{self.source}:{line}", reason, shorten(text), field))

    def add_many(self, lines: Sequence[int], reason: str, text: Callable[[int], str], field: str | None = None) -> None:
        """Many rows, or one field of each, for one reason; `text` is asked for the k-th only where it is shown."""
        shown = max(0, SetAsides.KEPT - len(self.first))
        for k, line in enumerate(lines[:shown]):
            self.add(line, reason, text(k), field)
        if len(lines) > shown:
            self.counts[reason] = self.counts.get(reason, 0) + len(lines) - shown

    def result(self) -> SetAsides:
        """What `assemble` takes."""
        return SetAsides(dict(self.counts), tuple(self.first))


def constant(text: str, rows: int) -> Column:
    """A column that says the same in every row."""
    return Column(np.zeros(rows, np.int32), None, pa.array([text], pa.string()))


def coded(texts: Sequence[str], codes: NDArray[Any]) -> Column:
    """A text column from codes, -1 where absent; the texts need not be distinct."""
    distinct: dict[str, int] = {}
    table = np.array([distinct.setdefault(text, len(distinct)) for text in texts] + [-1], np.int32)
    values = table[codes]
    present = values >= 0
    return Column(values, None if present.all() else present, pa.array(list(distinct), pa.string()))
