"""Collects the lines of a log that can only be read whole, except those that cannot matter.

A server writes a few lines about elections among millions of others. Its mapping ignores the rest,
except that their times, captions and headings show where one log ends and another was pasted in
(`tracekit.inputs.read.mappings.servers`).
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.inputs.chunked.choose_adapter import choose_from_start, mapping_of
from tracekit.inputs.chunked.reader import SAMPLE, bytes_in_chunks
from tracekit.inputs.find.rotation import JoinedPath
from tracekit.inputs.open.memory_files import MemoryPath, Origin
from tracekit.inputs.open.text import clean_lines
from tracekit.inputs.open.undecoded import UNDECODED, may_be_undecoded
from tracekit.inputs.open.wrappers.losses import LOSS
from tracekit.inputs.parse.lines import after_last_line, all_lines, split_lines
from tracekit.inputs.parse.regex.captures import bytes_of
from tracekit.inputs.parse.times.stamps import find_stamps
from tracekit.inputs.read import authors
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.language.patterns import any_found_in
from tracekit.inputs.recognize.choice import Choice, restore_choice
from tracekit.inputs.whole.one_file import read_file
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.parquet import Progress
from tracekit.trace.provenance.guesses import in_every_reading
from tracekit.trace.trace import IGNORED, SetAsides, Trace

MIN_SIFTED = 1 << 20
"""Lines are sifted once they have this many bytes."""
TICK_NS = authors.SECOND // 2
"""The first and the last line of each tick are kept, so no step back in time of a second is lost or
made up."""


@dataclass
class KeptLines:
    """The text of one log, which may be spread over several files.

    Attributes
    ----------
    choices: as for `read_file`.
    sieve: the name of the mapping by which lines are dropped. It is empty if there is none, and
        None until that is known.
    sifted: how many bytes at the start of the text have passed the sieve.
    numbers: the numbers of their lines in the whole log, from 0, as int64.
    dropped: how many lines have not passed it. ignored: those of them that are not empty.
    files: the name of each file, and how many lines precede it.
    """

    path: Path
    choices: Sequence[Choice]
    sieve: str | None = None
    text: bytearray = field(default_factory=bytearray)
    sifted: int = 0
    numbers: bytearray = field(default_factory=bytearray)
    dropped: int = 0
    ignored: int = 0
    files: list[tuple[str, int]] = field(default_factory=list)

    def checkpoint(self) -> dict[str, Any]:
        """Returns plain JSON for `restored`."""
        checkpoint = {
            name: getattr(self, name) for name in ("sieve", "sifted", "dropped", "ignored")
        }
        return checkpoint | {
            "text": self.text.decode("latin-1"),
            "numbers": self.numbers.hex(),
            "files": list(self.files),
        }

    @classmethod
    def restored(
        cls, path: Path, choices: Sequence[Choice], checkpoint: Mapping[str, Any]
    ) -> KeptLines:
        """Does the opposite of `checkpoint`."""
        buffers = {
            "text": bytearray(checkpoint["text"], "latin-1"),
            "numbers": bytearray.fromhex(checkpoint["numbers"]),
        }
        return cls(path, choices, **{**checkpoint, **buffers})

    @property
    def unfinished(self) -> bytes:
        """The bytes after the last line feed."""
        return bytes(self.text[self.text.rfind(b"\n") + 1 :])

    def drop_unfinished(self) -> None:
        """Forgets the bytes after the last line feed."""
        del self.text[self.text.rfind(b"\n") + 1 :]

    def start_file(self, name: str) -> None:
        """Says that the next bytes are the start of a file."""
        self.text += b"\n" if self.unfinished else b""
        lines = self.text.count(b"\n") + self.dropped
        self.files = [*(file for file in self.files if file[1] < lines), (name, lines)]

    def add(self, data: bytes, *, can_open: bool = False) -> None:
        """Takes the next bytes.

        can_open: see `choose_from_start`.
        """
        self.text += data
        if len(self.text) - self.sifted < MIN_SIFTED:
            return
        if self.sieve is None:
            self.sieve = _choose_sieve(self.path, self.choices, bytes(self.text[:SAMPLE]), can_open)
        if self._mapping:
            self._sift(bytes(self.text[self.sifted : self.text.rfind(b"\n") + 1]), self._mapping)

    @cached_property
    def _mapping(self) -> MappingFile | None:
        return mapping_of(restore_choice(self.sieve)) if self.sieve else None

    def _sift(self, raw: bytes, mapping: MappingFile) -> None:
        clean = clean_lines(raw)
        filled, texts = split_lines(clean)
        is_kept = _may_matter(texts, mapping)
        if may_be_undecoded(clean):
            is_kept |= matching(texts, UNDECODED)
        kept = filled[is_kept] - 1
        text, bounds = bytes_of(all_lines(raw).take(kept))
        self.text[self.sifted : self.sifted + len(raw)] = text[: bounds[-1]].tobytes()
        self.numbers += (len(self.numbers) // 8 + self.dropped + kept).astype(np.int64).tobytes()
        self.sifted += int(bounds[-1])
        self.dropped += raw.count(b"\n") - len(kept)
        self.ignored += len(filled) - len(kept)

    def read(self, *, is_last: bool = True) -> list[Trace]:
        """Reads the log so far, like `read_traces`.

        Only the last reading includes a line without a line feed.
        """
        text = bytes(memoryview(self.text)[: None if is_last else self.text.rfind(b"\n") + 1])
        choices = [restore_choice(self.sieve)] if self.sieve else self.choices
        traces = read_file(MemoryPath.of_file(self.path, text, self._origin(text)), choices)
        return [
            in_every_reading(partial(_with_dropped, self.dropped, self.ignored), trace)
            for trace in traces
        ]

    def _origin(self, text: bytes) -> Origin | None:
        if not self.dropped and len(self.files) < 2:
            return None
        sifted = np.frombuffer(bytes(self.numbers), np.int64)
        numbers = concat(
            sifted, len(sifted) + self.dropped + np.arange(text.count(b"\n", self.sifted) + 1)
        )
        names, starts = zip(*self.files or [(self.path.name, 0)], strict=True)
        files = np.searchsorted(starts, numbers, "right") - 1
        if len(names) > 1:
            title = f"{self.path.name} ({count(len(names), 'file')})"
        else:
            title = self.path.name
        return Origin(title, names, files, numbers - np.array(starts)[files] + 1)


def read_sifted(
    path: Path, choices: Sequence[Choice], size: int, progress: Progress | None = None
) -> list[Trace] | None:
    """Reads a plain or compressed log `size` bytes at a time.

    Returns None if none of its lines can be left out.
    """
    files = path.files if isinstance(path, JoinedPath) else [path]
    lines = KeptLines(path.live if isinstance(path, JoinedPath) else path, choices)
    for file in files:
        lines.start_file(file.name)
        for data, _ in bytes_in_chunks(file, size, progress):
            lines.add(data, can_open=len(files) == 1)
            if lines.sieve == "":
                return None
    return lines.read() if lines.sieve else None


def _choose_sieve(path: Path, choices: Sequence[Choice], start: bytes, can_open: bool) -> str:
    try:
        choice = choose_from_start(
            path, choices, start[: after_last_line(start)], can_open=can_open
        )
    except TracekitError:  # Reading will report it, unless it only needs the whole log.
        return ""
    mapping = mapping_of(choice)
    return choice.name if mapping and mapping.servers and not mapping.layout.encoding else ""


def _with_dropped(dropped: int, ignored: int, trace: Trace) -> Trace:
    if not dropped:
        return trace
    first, *others = trace.accounts
    first = replace(first, total=first.total + dropped, ignored=first.ignored + dropped)
    return replace(
        trace, accounts=(first, *others), set_aside=trace.set_aside + SetAsides({IGNORED: ignored})
    )


def _may_matter(texts: pa.Array, mapping: MappingFile) -> Bool:
    """The lines that the mapping does not ignore, and those that show how they are arranged."""
    assert mapping.servers is not None, "other mappings read a log in pieces"
    keep = np.ones(len(texts), np.bool_)
    for rule in mapping.layout.filters:
        if rule.expression is not None:
            keep &= rule.expression.found_in(texts) == rule.keep
    keep |= any_found_in([mark.expression for mark in mapping.servers.marks], texts)

    own_pattern = mapping.servers.own
    is_own = own_pattern.found_in(texts) if own_pattern else np.zeros(len(texts), np.bool_)
    own = np.flatnonzero(is_own)
    others = np.flatnonzero(~is_own)
    stamps = find_stamps(texts.take(own))
    # Whether the newest line comes first is decided by counting them all.
    if np.sign(np.diff(stamps.ns)).sum() < 0:
        keep[own] = True
    keep[_borders(own[stamps.present], stamps.ns[stamps.present], np.cumsum(keep))] = True

    other_texts = texts.take(others)
    keep[others[list(authors.captions_in(other_texts))]] = True
    shows_gap = pc.match_substring_regex(other_texts, f"{authors.BREAK}|{LOSS}")
    keep[others[numbers_of(shows_gap)]] = True
    return keep


def _borders(lines: Int64, time: Int64, kept_so_far: Int64) -> Int64:
    """The first and last of each run of lines that are in one tick and include no kept line."""
    is_border = np.ones(len(lines) + 1, np.bool_)
    is_border[1:-1] = (np.diff(time // TICK_NS) != 0) | (np.diff(kept_so_far[lines]) != 0)
    return lines[is_border[:-1] | is_border[1:]]
