"""Collects the input that a reader skips."""

from collections.abc import Callable, Sequence

import pyarrow as pa

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable_value
from tracekit.base.words import shorten
from tracekit.trace.trace import SetAside, SetAsides

DAMAGED = "the line is garbled, or contains the start of another line"


@immutable_value
class Clues:
    """What a reader knows about the lines that it does not use.

    Attributes
    ----------
    harmless, suspect: expressions for lines that certainly are not events, and for lines that may
        be. The first wins.
    by_words: whether the system's events can have any wording. If not, only damaged lines matter.
    by_likeness: whether only events look like the lines that were used.
    may_be_torn: whether a last line without its line feed hides nothing, because its writer was
        stopped.
    dismissed: the shapes that the mapping declares harmless, or None if no mapping is in use.
    """

    harmless: str = ""
    suspect: str = ""
    by_words: bool = False
    by_likeness: bool = True
    may_be_torn: bool = False
    dismissed: tuple[str, ...] | None = None


class Rejects:
    """Collects the rows and fields that a reader skips, with their line numbers.

    A `Ledger` also accounts for all other lines. The methods that only serve this purpose do
    nothing here.

    Attributes
    ----------
    total, ignored: for `count_records`, the records in the file, counted apart from their reader,
        and those that no check needs.
    """

    def __init__(self, source: str) -> None:
        self.source = source
        self.total = self.ignored = 0
        self.counts: dict[str, int] = {}
        self.whole: dict[str, int] = {}  # the counts without single fields
        self.first: list[SetAside] = []

    def add(self, line: int, reason: str, text: str = "", field: str | None = None) -> None:
        """Records one skipped row, or one skipped field."""
        self._count(reason, 1, field)
        if len(self.first) < SetAsides.KEPT:
            self.first.append(SetAside(f"{self.source}:{line}", reason, shorten(text), field))

    def add_many(
        self,
        lines: Sequence[int],
        reason: str,
        text: Callable[[int], str],
        field: str | None = None,
    ) -> None:
        """Records many rows or fields with one reason.

        `text(k)` is called only for those that are kept as examples.
        """
        shown = max(0, SetAsides.KEPT - len(self.first))
        for k, line in enumerate(lines[:shown]):
            self.add(line, reason, text(k), field)
        if len(lines) > shown:
            self._count(reason, len(lines) - shown, field)

    def _count(self, reason: str, number: int, field: str | None) -> None:
        self.counts[reason] = self.counts.get(reason, 0) + number
        if field is None:
            self.whole[reason] = self.whole.get(reason, 0) + number

    def use(self, lines: Int64 | Sequence[int]) -> None:
        """Records lines that were understood although no event names them."""

    def ignore(self, lines: Int64 | Sequence[int]) -> None:
        """Records lines that the format defines and no check needs."""

    def doubt(self, lines: Int64 | Sequence[int]) -> None:
        """Says that skipped lines may be other output."""

    def in_records(self, lines: Int64, texts: pa.Array) -> Int64:
        """Returns the numbers by which to refer to records that are not lines."""
        return lines

    def line_of(self, numbers: Int64) -> Int64:
        """Returns the lines on which records start."""
        return numbers

    def result(self) -> SetAsides:
        """Returns what was collected, in the form that `assemble` takes."""
        return SetAsides(dict(self.counts), tuple(self.first))
