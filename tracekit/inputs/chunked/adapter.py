"""What reading in chunks must know about a format."""

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

from tracekit.base.arrays import Int64
from tracekit.base.statements import Assumed
from tracekit.inputs.chunked.raw import RawChunk
from tracekit.inputs.parse.lines import after_last_line
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.trace.provenance.guesses import (
    ANY_FIELD,
    PASS,
    READ_WHOLE,
    VIOLATION,
    Alternative,
    Guess,
)
from tracekit.trace.trace import Trace


class Reading(NamedTuple):
    """What a format's reader has made of a raw chunk.

    Attributes
    ----------
    lines: each event's line in the raw chunk.
    made_up: the columns whose values depend on which lines the raw chunk has.
    has_own_lines: whether the log records `source` or `line` itself.
    ended: whether the raw chunk ends with the log's end marker.
    is_provisional: whether only more lines can show what these mean.
    finish: given the chunk with the metadata of the log so far, adds what only the format knows.
    """

    trace: Trace
    lines: Int64
    made_up: frozenset[str] = frozenset()
    has_own_lines: bool = False
    ended: bool = False
    is_provisional: bool = False
    finish: Callable[[Trace], Trace] = lambda chunk: chunk


class Adapter(ABC):
    """Splits the logs of one format into raw chunks, and hands these to its reader.

    It keeps its state in the `ChunkScope`.

    processes: how many recent processes have their last events in the context.
    is_table: whether the log is CSV, where a cell may have line breaks.
    has_intervals: whether one line has both a call and its response.
    """

    processes = 64
    is_table = has_intervals = False

    def chunk_end(self, data: bytes, context: bytes) -> int:
        """Returns the offset after the last record that can be read already, or 0."""
        return after_last_line(data)

    def lookahead(self, size: int) -> int:
        """Returns how many bytes at a raw chunk's end are read only to understand earlier lines."""
        return 0

    @abstractmethod
    def read(self, file: Path, raw: RawChunk, scope: ChunkScope) -> Reading:
        """Reads a file that holds the raw chunk."""

    def is_record(self, line: bytes) -> bool:
        """Whether a line that gave an event does so without the lines around it."""
        return not self.is_table or (
            line.count(b'"') % 2 == 0 and b"\r" not in line.rstrip(b"\r\n")
        )

    def is_inert(self, line: bytes) -> bool:
        """Whether a line that was not understood can safely be repeated.

        Repeating it must not change how its neighbors are read.
        """
        return re.search(rb'["{}]', line) is None

    def number(self, chunk: Trace, reading: Reading, scope: ChunkScope) -> Trace:
        """Continues the ids that the reader makes up, other than `seq` and `index`."""
        return chunk

    def remember(self, reading: Reading, scope: ChunkScope, context: Int64) -> None:
        """Notes what it needs to know about the lines that the next raw chunk repeats."""
        return


def doubt(
    evidence: str,
    reading: str,
    fields: Sequence[str] = (ANY_FIELD,),
    reverses: tuple[str, ...] = (PASS, VIOLATION),
) -> Guess:
    """Returns the guess that reading in chunks changes nothing, with a sign that it does."""
    other = Alternative(reading, evidence, READ_WHOLE, reverses=reverses, fields=tuple(fields))
    return Guess(
        Assumed.READER,
        "reading the log in pieces does not change its meaning",
        "assumed",
        READ_WHOLE,
        [other],
        plain="the log can be read in pieces",
    )
