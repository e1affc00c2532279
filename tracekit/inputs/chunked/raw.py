"""The text that a reader is given: some earlier lines of a log, and then new ones."""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from tracekit.base.arrays import concat
from tracekit.base.locations import parse_place
from tracekit.base.statements import facts_of
from tracekit.inputs.parse.columns import constant
from tracekit.inputs.parse.lines import offsets_of
from tracekit.trace.columns import Column
from tracekit.trace.provenance.guesses import with_evidence
from tracekit.trace.provenance.marks import SAMPLED, left_out_at
from tracekit.trace.trace import SetAsides, Trace


class Line(NamedTuple):
    """A line of a log.

    text: its bytes as Latin-1, so that JSON can hold them.
    """

    file: str
    number: int
    text: str


class RawChunk:
    """Earlier lines and new ones.

    Lines count from 1 in the raw chunk, and the methods find them in the log's files.

    Parameters
    ----------
    name: what the reader calls the text.
    file, before: the file that the new lines are in, and how many lines precede them there.
    mark: the byte-order mark of that file, if any.
    """

    def __init__(
        self,
        name: str,
        context: Sequence[Line],
        new: bytes | memoryview,
        file: str,
        before: int,
        mark: bytes,
    ) -> None:
        self.name = name
        self.context = context
        self.file = file
        self.text = b"".join([mark, *(line.text.encode("latin-1") for line in context), new])
        self.starts = concat(len(mark), offsets_of(b"\n", self.text) + 1)
        self.shift = before - len(context)

    @property
    def lines(self) -> int:
        """How many lines it has. The last may lack its line feed."""
        return len(self.starts) - int(self.starts[-1] == len(self.text))

    def bytes_of(self, line: int) -> bytes:
        """Returns a line with its line feed."""
        data = self.text[
            self.starts[line - 1] : self.starts[line] if line < len(self.starts) else None
        ]
        return data if data.endswith(b"\n") else data + b"\n"

    def line(self, line: int) -> Line:
        """Returns a line with its place in the log."""
        return Line(*self.place_of(line), self.bytes_of(line).decode("latin-1"))

    def line_at(self, place: str) -> int:
        """Returns the line that a reader's ``file:line`` names, or 0 if it names another file."""
        name, line = parse_place(place)
        return line if line and name == self.name else 0

    def place_of(self, line: int) -> tuple[str, int]:
        """Returns the file of the log that has a line, and the line's number there."""
        if 0 < line <= len(self.context):
            earlier = self.context[line - 1]
            return earlier.file, earlier.number
        return self.file, line + self.shift

    def relocate_text(self, text: str) -> str:
        """Makes each ``file:line`` that a reader has written point at the log."""
        place = rf"(?<!\S){re.escape(self.name)}:(\d{{1,18}})"
        return re.sub(place, lambda match: "{}:{}".format(*self.place_of(int(match[1]))), text)

    def relocate(self, trace: Trace, *, has_own_lines: bool) -> Trace:
        """Makes the events of the new lines, and the metadata, point at the log."""
        columns = dict(trace.columns)
        moved = self.relocate_text
        if not has_own_lines and (line := trace.get("line")) is not None:
            columns["line"] = Column(line.array.astype(np.int64) + self.shift)
            columns["source"] = constant(self.file, len(trace))
        accounts = tuple(
            replace(one.with_places(moved), source=self.file) for one in trace.accounts
        )
        skipped = tuple(replace(entry, place=moved(entry.place)) for entry in trace.set_aside.first)
        run = trace.run
        if left_out := facts_of(run.other.get(SAMPLED, "")).get("line"):
            run = run.with_mark(SAMPLED, left_out_at(self.place_of(left_out)[1]))
        return replace(
            trace,
            columns=columns,
            accounts=accounts,
            set_aside=SetAsides(trace.set_aside.counts, skipped),
            run=run,
            inferred=with_evidence(trace.inferred, moved),
        )
