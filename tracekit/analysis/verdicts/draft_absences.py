"""Finds the line that a draft did not understand, and that may be the event that a violation lacks.

    c1 bumps x to 27        not understood
    c2 read x 27            "no recorded operation wrote it"

Not every such line excuses a violation, or no busy log would ever show one. For a value from
nowhere, a process of the run must name that value. For a step that a process skipped, it must write
something unusual at that point.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.locations import parse_place
from tracekit.inputs.lines.files import LogFiles, as_quoted
from tracekit.inputs.read.accounts.leftovers import mask
from tracekit.inputs.read.drafts.line_shapes import message_of
from tracekit.inputs.read.drafts.witnesses.misreadings import Witness
from tracekit.results import Violation
from tracekit.trace.columns import matching
from tracekit.trace.trace import Trace

WITHOUT_ORIGIN = ("unwritten-value", "never-inserted")
WITHOUT_STEP = ("applied-too-early", "applied-again", "delivered-again")
"""The anomalies that say that something did not happen between two events of one process."""
MAX_SHAPES = 50


class Absences:
    """The lines that may refute one check's violations.

    total: the number of violations.
    is_understood: whether the draft has a meaning for a line.
    """

    def __init__(self, trace: Trace, total: int, is_understood: Callable[[str], bool]) -> None:
        self.trace = trace
        self.total = total
        self.is_understood = is_understood
        self.files = LogFiles(trace)

    def doubt(self, violation: Violation, witnesses: Sequence[Witness]) -> str:
        """Returns a clause that names such a line, or an empty string."""
        if not any(account.not_understood for account in self.trace.accounts):
            return ""
        if not witnesses or not witnesses[-1].line.is_prose:
            return ""
        if violation.anomaly in WITHOUT_ORIGIN:
            lines = self._naming_value(witnesses[-1])
        elif violation.anomaly in WITHOUT_STEP:
            lines = self._unusual_before(witnesses)
        else:
            return ""
        place = next((place for place, text in lines if not self.is_understood(text)), "")
        return place and f"{place} was not understood, and may record the missing event"

    def _naming_value(self, culprit: Witness) -> Iterator[tuple[str, str]]:
        """Yields the lines with the value that a call returned, except its client's later ones."""
        value = _as_word(str(culprit.fields.get("value")).strip('"'))
        for path in self.files.with_other_lines():
            numbers, texts = self.files.search(path, value)
            messages = pa.array(map(message_of, texts.to_pylist()), pa.string())
            chosen = matching(messages, value) & self._are_by(self.trace.processes, path, texts)
            if own_line := self._line_in(path, culprit):
                chosen &= (numbers < own_line) | ~self._are_by([culprit.process], path, texts)
            yield from self._one_per_shape(path, numbers[chosen], texts.filter(chosen))

    def _unusual_before(self, witnesses: Sequence[Witness]) -> Iterator[tuple[str, str]]:
        """Yields the rare lines that the culprit wrote between its last two events."""
        *earlier, culprit = (one for one in witnesses if one.process == witnesses[-1].process)
        for path in self.files.with_other_lines():
            end = self._line_in(path, culprit)
            if not end:
                continue
            start = self._line_in(path, earlier[-1]) if earlier else 0
            numbers, texts = self.files.search(path, ".")
            is_own = self._are_by([culprit.process], path, texts)
            numbers = numbers[is_own]
            texts = texts.filter(is_own)

            # The line may also occur at each other violation, and when the process first starts.
            shapes = mask(texts).codes
            is_between = (start < numbers) & (numbers < end)
            elsewhere = np.bincount(shapes, ~is_between)[shapes]
            chosen = is_between & (elsewhere <= self.total)
            yield from self._one_per_shape(path, numbers[chosen], texts.filter(chosen))

    def _are_by(self, processes: Sequence[str], path: Path, texts: pa.Array) -> Bool:
        """Returns which lines name one of some processes, or are in a file of its own."""
        source = self.trace.get("source")
        assert source is not None, "the witnesses have their places from it"
        writers = unique(self.trace.process[source.array == source.code(self.files.name(path))])
        if len(writers) == 1:
            return np.full(len(texts), self.trace.processes[writers[0]] in processes)
        return matching(texts, _as_word(*processes))

    def _line_in(self, path: Path, witness: Witness) -> int:
        """Returns the number of an event's line, or 0 if it is in another file."""
        source, line = parse_place(witness.place)
        return line if line and source in (self.files.name(path), str(path)) else 0

    def _one_per_shape(
        self, path: Path, numbers: Int64, texts: pa.Array
    ) -> Iterator[tuple[str, str]]:
        """Yields the place and the text of the first line of each shape."""
        _, firsts = np.unique(mask(texts).codes, return_index=True)
        for row in sorted(firsts.tolist())[:MAX_SHAPES]:
            yield f"{self.files.name(path)}:{numbers[row]}", as_quoted(texts[row].as_py())


def _as_word(*texts: str) -> str:
    """Returns an expression for any of some strings, unless it is part of a longer word."""
    return rf"(?:^|\W)(?:{'|'.join(map(re.escape, texts))})(?:\W|$)"
