"""Quotes the lines of one log that has been counted."""

import re
from dataclasses import replace
from functools import cached_property

import numpy as np
import pyarrow.compute as pc

from tracekit.analysis.stall import Quote
from tracekit.analysis.summary.digest import Digest, column
from tracekit.analysis.summary.panics import (
    MAX_DUMP,
    MAX_STACK,
    find_blocked,
    quote_frame,
    read_stack,
)
from tracekit.analysis.summary.testers import (
    MAX_FAILURES,
    ends_with_pass,
    find_failures,
    select_failures,
)
from tracekit.base.arrays import Bool, Int64, concat, inverse_permutation, order_by
from tracekit.english import trouble
from tracekit.english.trouble import Gravity
from tracekit.inputs.lines.gravity import find_complaints
from tracekit.inputs.lines.levels import Level
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.lines.texts import Text
from tracekit.inputs.lines.times import in_order
from tracekit.trace.columns import numbers_of
from tracekit.vocabulary.server import SHUTDOWN_NS

NEAR_END = 200
"""Shapes are compared by how many of these last entries they have."""
RECENT = 40
MAX_DUMPS = 3
"""The stacks of single panics may follow the dump that matters."""
HEADING = 3
MAX_STACK_LINES = 4
"""This many lines that look like the program's own may belong to a panic or a verdict."""


class CountedLog:
    """A log and its digest. A *row* is one of the digest's groups.

    Attributes
    ----------
    last_lines: the last head of each row.
    first_ns, last_ns: the times of each row's first and last head as they are written, or 0.
    """

    def __init__(self, name: str, text: Text, digest: Digest) -> None:
        self.name = name
        self.text = text
        self.digest = digest
        self.gravity = column(digest.groups, "gravity")
        self.counts = column(digest.groups, "count")
        self.last_lines = self._lines("").reuse(levels=column(digest.groups, "level"))
        self._complains = find_complaints(self.last_lines)
        self._first_lines = self._lines("first_")
        self._causes = self._lines("cause_")
        self._ending_rows = numbers_of(pc.index_in(digest.ending_shapes, digest.groups["shape"]))

        self._timed = self._first_lines.followed_by(self.last_lines).followed_by(digest.ending)
        self.first_ns, self.last_ns, _ = self._split(self._timed.times.local)

    def _lines(self, prefix: str) -> LineTable:
        groups = self.digest.groups
        texts = groups[f"{prefix}text"].combine_chunks()
        return self.text.table(column(groups, f"{prefix}number"), texts)

    def _split(self, of_timed: Int64) -> list[Int64]:
        return np.split(of_timed, [len(self.counts), 2 * len(self.counts)])

    @property
    def is_timed(self) -> bool:
        """Whether any line has a time."""
        return bool(self.last_ns.any())

    def find_moments(self, end: int = 0) -> list[Int64]:
        """Returns numbers that order the rows' first heads, their last heads, and the ending.

        They are times, less a nanosecond for each later line. A log without times ends at `end`.
        """
        numbers = self._timed.numbers
        moments = numbers - numbers.max()
        order = order_by(numbers)
        moments[order] += in_order(self._timed.times.local[order]) if self.is_timed else end
        return self._split(moments)

    # The end of the log

    @cached_property
    def _signal(self) -> int:
        """The position in the ending at which a final shutdown begins, or else its length."""
        ending = self.digest.ending
        *_, moments = self.find_moments()
        is_signal = ending.search(f"{trouble.SIGNAL}|{trouble.CTRL_C}")
        is_late = moments[-1] - moments < (SHUTDOWN_NS if self.is_timed else RECENT)
        return int(np.flatnonzero(is_signal & is_late).min(initial=len(ending)))

    @property
    def is_of_shutdown(self) -> Bool:
        """Which rows first appear during a final shutdown."""
        numbers = self.digest.ending.numbers
        is_later: Bool = self._first_lines.numbers >= concat(numbers, numbers[-1] + 1)[self._signal]
        return is_later

    def count_near_end(self) -> Int64:
        """Counts each row among the last entries before a final shutdown."""
        rows = self._ending_rows[: self._signal][-NEAR_END:]
        return np.bincount(rows, minlength=len(self.counts))

    @cached_property
    def is_recent(self) -> Bool:
        """Which rows occur at the very end, or just before a final shutdown."""
        rows = self._ending_rows[max(self._signal - RECENT, 0) :]
        return np.bincount(rows, minlength=len(self.counts)) > 0

    @property
    def has_passed(self) -> bool:
        """Whether the log ends with a tester's PASS, and no test has failed."""
        has_tester = bool((self.gravity == Gravity.TESTER).any())
        return (
            has_tester and not len(self.digest.failed_tests) and ends_with_pass(self.digest.ending)
        )

    @property
    def is_fragment(self) -> Bool:
        """Which rows seem to be the later lines of a message that has several.

        Some loggers repeat the time and the level in each, and others leave both out.
        """
        order = order_by(self._first_lines.numbers)
        has_same_time = np.diff(self.first_ns[order], prepend=0) == 0
        has_same_level = np.diff(self.gravity[order], prepend=-1) == 0
        repeats_header = (has_same_time & has_same_level)[inverse_permutation(order)]
        repeats_header &= (self.first_ns % 10**9 != 0) & ~self._complains
        lacks_header = (self.last_ns == 0) & (self.last_lines.levels == Level.NONE)
        has_headers = ((self.last_ns != 0) & (self.last_lines.levels != Level.NONE)).any()
        lacks_header &= has_headers & (self.gravity < Gravity.ERROR)
        is_later_line: Bool = (repeats_header & (self.gravity >= Gravity.WARNING)) | lacks_header
        return is_later_line

    # Quoting

    def quote(self, row: int) -> Quote:
        """Quotes the last line of a row, with the root cause in its stack trace."""
        line = replace(_quote_line(self.last_lines, row), first=_quote_line(self._first_lines, row))
        if self._causes.texts[row].is_valid:
            cause = _quote_line(self._causes, row)
            is_related = self._complains[row] or self.last_lines.levels[row] >= Level.WARN
            line = replace(line, details=(cause,)) if is_related else cause
        return replace(
            line,
            count=int(self.counts[row]),
            first_ns=int(self.first_ns[row]),
            last_ns=int(self.last_ns[row]),
            log=self.name,
            shape=self.digest.groups["shape"][row].as_py(),
            is_recent=bool(self.is_recent[row]),
            complains=bool(
                self._complains[row] or line.details or self.gravity[row] >= Gravity.ERROR
            ),
        )

    def quote_last(self, most: int, shown: set[str]) -> list[Quote]:
        """Quotes the program's last lines from the end backward, apart from those `shown` anyway."""
        ending = self.digest.ending
        rows = self._ending_rows
        is_own = (self.gravity[rows] < Gravity.PANIC) & ending.search(r"[\pL\d]")
        *_, moments = self.find_moments()
        quotes: dict[int, Quote] = {}
        for at in np.flatnonzero(is_own)[::-1][: 2 * most + MAX_STACK_LINES].tolist():
            if rows[at] not in quotes:
                line = self.quote(rows[at])
                quotes[rows[at]] = replace(line, count=1, first_ns=0, order=int(moments[at]))
        return [line for line in quotes.values() if line.source not in shown][:most]

    def quote_failed_tests(self) -> list[Quote]:
        """Quotes each failed test's verdict and reason, from the end backward."""
        verdicts = self.digest.failed_tests[-MAX_FAILURES:]
        if not len(verdicts):
            return []
        table = select_failures(self.text, verdicts)
        failures = [self._quote_lines(table, lines) for lines in reversed(find_failures(table))]
        # pytest's title of a failure has only the name, amid a row of underscores.
        return [
            replace(one, text=re.sub(r"^_+ (.*) _+$", r"FAILED \1", one.text)) for one in failures
        ]

    def quote_panic(self, row: int) -> Quote:
        """Quotes a panic with its frames."""
        number = int(self.last_lines.numbers[row])
        stack = self.text.between(number, number + MAX_STACK).whole()
        # The first goroutine of such a dump has only noticed the hang, or got the signal.
        if not stack or stack.search(f"{trouble.HANG}|SIGQUIT")[0]:
            return self.quote(row)
        lines = self._quote_lines(stack, read_stack(stack, 0))
        return replace(self.quote(row), text=lines.text, source=lines.source, details=lines.details)

    def quote_blocked(self) -> list[Quote]:
        """Quotes the goroutines that the last dump shows blocked, whatever its heading is."""
        starts = self.digest.goroutines
        dumps = np.split(starts, np.flatnonzero(np.diff(starts) > 2 * MAX_STACK) + 1)
        for dump in (dump for dump in dumps[::-1][:MAX_DUMPS] if len(dump)):
            stop = min(int(dump[-1]) + MAX_STACK, int(dump[0]) + MAX_DUMP)
            if blocked := find_blocked(self.text.between(int(dump[0]) - HEADING, stop).whole()):
                return blocked
        return []

    def _quote_lines(self, table: LineTable, positions: list[int]) -> Quote:
        first, *others = (_quote_line(table, at) for at in positions)
        return replace(first, details=tuple(others), log=self.name)


def _quote_line(table: LineTable, at: int) -> Quote:
    return Quote("error", quote_frame(table, at), table.place(at), table.place(at))
