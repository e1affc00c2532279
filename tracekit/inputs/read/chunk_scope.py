"""What a reader needs to know if its text is only a chunk of a log (`tracekit.inputs.chunked`)."""

import sys
from dataclasses import dataclass, field
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64
from tracekit.errors import ErrorKind, TracekitError
from tracekit.trace.provenance.guesses import READ_WHOLE


@dataclass(eq=False)
class ChunkScope:
    """Some new lines of a log, with a few earlier ones before them and perhaps later ones.

    The default is a whole log.

    The other lines are there so that the reader decides as it did before. They are accounted for
    elsewhere.

    Attributes
    ----------
    is_chunked: whether the log is read in pieces. Even a last one may be followed by others, after a
        rotation.
    own: the numbers of the new lines in the text.
    is_start: whether the text has all the earlier lines. is_last: whether the log ends with it.
    memory: plain JSON that is handed from each chunk to the next.
    keep: the reader adds the lines that the next chunk must repeat.
    needs: it adds lines, and for each another line without which it means something else.
    doubts: it adds a clause for each sign that the whole log would be read differently.
    missing: it adds the columns that a mapping requires and that no line has had so far.
    shifts: it sets the lines that have a time, and what it has added to each of the times.
    counters: by name, the lines that `count_on` has numbered, and their numbers.
    """

    at: str = ""
    is_chunked: bool = False
    own: range = range(1, sys.maxsize)
    is_start: bool = True
    is_last: bool = True
    memory: dict[str, Any] = field(default_factory=dict)
    keep: list[int] = field(default_factory=list)
    needs: list[tuple[Int64, Int64]] = field(default_factory=list)
    doubts: list[str] = field(default_factory=list)
    missing: list[str] = field(default_factory=list)
    shifts: tuple[Int64, Int64] | None = None
    counters: dict[str, tuple[Int64, Int64]] = field(default_factory=dict)

    @property
    def is_whole(self) -> bool:
        """Whether all the lines of the log are new."""
        return self.is_start and self.is_last and self.own.start == 1

    def owns(self, lines: Int64) -> Bool:
        """Returns which lines are new."""
        return (lines >= self.own.start) & (lines < self.own.stop)

    def tally(self, name: str, lines: Int64) -> int:
        """Counts lines of some sort, and returns how many the log has had so far."""
        total: int = self.memory.get(name, 0) + int(np.count_nonzero(self.owns(lines)))
        self.memory[name] = total
        return total

    def count_on(self, name: str, lines: Int64, groups: NDArray[Any], numbers: Int64) -> Int64:
        """Turns numbers that count each group's lines in the text into counts in the whole log."""
        earlier = np.array(self.memory.get("counters", {}).get(name, ()), np.int64)
        distinct, group = np.unique(groups, return_inverse=True)
        left_out = np.zeros(len(distinct), np.int64)
        np.maximum.at(left_out, group[: len(earlier)], earlier - numbers[: len(earlier)])
        numbers = numbers + left_out[group]
        numbers[: len(earlier)] = earlier
        self.counters[name] = lines, numbers

        last_lines = np.zeros(len(distinct), np.int64)
        np.maximum.at(last_lines, group, np.where(lines < self.own.stop, lines, 0))
        self.keep += last_lines[last_lines > 0].tolist()
        return numbers

    def finest(self, name: str, step: int) -> int:
        """Returns the finest precision that a column of times has had so far.

        A few lines may all have round times.
        """
        if not self.is_chunked:
            return step
        steps: dict[str, int] = self.memory.setdefault("resolutions", {})
        steps[name] = min(step, steps.get(name, step))
        return steps[name]

    def require_whole(self, what: str, step: str = "") -> None:
        """Raises `not_in_chunks` unless this is the whole log."""
        if not self.is_whole:
            raise not_in_chunks(self.at, what, step)


def not_in_chunks(at: str, what: str, step: str = "") -> TracekitError:
    """Returns error TK114 for a log that can only be read as a whole.

    step: another way out.
    """
    return TracekitError(
        "TK114",
        "this log cannot be read in pieces",
        at=at,
        found=what,
        kind=ErrorKind.NOT_IN_PIECES,
        help=f"{step or 'convert it to Parquet on a machine with enough memory'}, or {READ_WHOLE}",
    )
