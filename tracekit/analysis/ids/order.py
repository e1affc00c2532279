"""Decides whether a line has a partner before or after it, among the lines of its id.

    web.log      07:44:27,074  queued ord-1
    worker.log   07:44:27,072  received ord-1

This job was not received before it was queued: the producer logged after it had sent it. So the
order of one log is exact, but between logs, lines that are close in time count as being in either
order. Rounded times widen that margin, which prevents a violation but earns no pass. As the journal
is sorted by time, each question is a count within a range of rows.

With ``--order lines``, the order of a whole file is exact, even if several services share it.
"""

import re
from functools import cached_property

import numpy as np
import pyarrow.compute as pc

from tracekit.analysis.ids.journal import Journal
from tracekit.analysis.ids.labels import find_tags
from tracekit.analysis.ids.owners import ROW_BITS, Mentions
from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, min_by_group, unique
from tracekit.base.statements import Assumed, Key, Statement, Why
from tracekit.base.words import duration, long_duration
from tracekit.inputs.lines.times import NEVER
from tracekit.order.precedence.evidence import LOGGING_DELAY_NS
from tracekit.trace.columns import numbers_of

MIN_MISSED = 3
ZONE_STEP_NS = 1800 * 10**9
ZONE_MARGIN_NS = 60 * 10**9


class Order:
    """Compares the lines of a rule's first step with those of its second, their *partners*.

    Attributes
    ----------
    slack_ns: how far the lines of different logs may seem out of order.
    has_one_log: whether all lines of the journal count as one log.
    """

    def __init__(
        self,
        journal: Journal,
        lines: Mentions,
        partners: Mentions,
        skew_ns: int | None,
        declared: str | None,
    ) -> None:
        """declared: the value of ``--order``."""
        self.journal = journal
        self.lines = lines
        self.partners = partners
        self._skew_ns = skew_ns
        rows = concat(lines.rows, partners.rows)
        self._logs = [journal.logs[number] for number in unique(journal.log[rows])]
        self._resolution_ns = max(log.resolution_ns for log in self._logs)
        self._tolerance_ns = skew_ns or LOGGING_DELAY_NS
        self.slack_ns = self._resolution_ns + self._tolerance_ns

        # A strand is the lines of one id whose order is exact. Their ranks give that order.
        if declared == "lines":
            log_of_row = journal.file
            ranks = journal.rank[rows]
            is_in_order = np.ones(len(rows), np.bool_)
        else:
            log_of_row = journal.log
            ranks = rows
            is_in_order = journal.spread([log.is_in_order for log in journal.logs])[rows] > 0
            is_in_order &= declared != "times"
        self.has_one_log = log_of_row.min() == log_of_row.max()
        log = np.where(is_in_order, log_of_row[rows], len(journal.logs) + rows)
        self._is_exact = is_in_order.all() and log.min() == log.max()
        _, strands = factorize(concat(lines.ids, partners.ids) << ROW_BITS | log)
        self._strands = strands[: len(lines)]
        self._ranks = ranks[: len(lines)]

        by_row = strands[len(lines) :] << ROW_BITS | partners.rows
        by_rank = strands[len(lines) :] << ROW_BITS | ranks[len(lines) :]
        sorting = np.argsort(by_row)
        self._by_strand = by_row[sorting]
        self._partner_ranks = by_rank[sorting]
        self._by_id = partners.ids << ROW_BITS | partners.rows
        self._times = journal.times[lines.rows]

    def has_earlier(self) -> Bool:
        """Returns which lines have a partner before them."""
        return self._is_above() | self._in_comparable_log(0, self._find_row_after(self.slack_ns))

    def _is_above(self) -> Bool:
        """Returns which lines have a partner of a lower rank in their strand."""
        return _count(np.sort(self._partner_ranks), self._strands, 0, self._ranks) > 0

    def has_later(self, within_ns: int | None) -> Bool:
        """Returns which lines have a partner after them, and not later than a deadline."""
        own_stop = other_stop = np.full(len(self.lines), len(self.journal))
        if within_ns is not None:
            own_stop = self._find_row_after(within_ns + self._resolution_ns)
            other_stop = self._find_row_after(within_ns + self.slack_ns)
        earliest = self._find_row_after(-self.slack_ns - 1)
        return self._is_below(own_stop) | self._in_comparable_log(earliest, other_stop)

    def _is_below(self, stop: Int64) -> Bool:
        """Returns which lines have a partner of a higher rank in their strand, before a row."""
        # The strand is in the high bits, so the running maximum starts over with each one.
        highest_so_far = concat(-1, np.maximum.accumulate(self._partner_ranks))
        passed = np.searchsorted(self._by_strand, self._strands << ROW_BITS | stop)
        is_below: Bool = highest_so_far[passed] > self._strands << ROW_BITS | self._ranks
        return is_below

    def is_broken_as_written(self, within_ns: int | None, *, needs_earlier: bool) -> Bool:
        """Returns which lines lack their partner both by their file's order and by their times.

        Times in whole seconds give a second of slack, which must not excuse such a line.
        """
        are_tables = all(log.cells for log in self._logs)
        if self._resolution_ns < LOGGING_DELAY_NS and not are_tables:
            return np.zeros(len(self.lines), np.bool_)
        by_rows = self
        if are_tables and not self._is_exact:
            by_rows = Order(self.journal, self.lines, self.partners, self._skew_ns, "lines")

        # A finer time within the same tick of the coarsest clock contradicts nothing.
        into_tick = self._times % self._resolution_ns
        ahead_ns = np.maximum(self._resolution_ns - into_tick - 1, self._tolerance_ns)
        start: Int64 | int = 0
        stop = np.full(len(self.lines), len(self.journal))
        if needs_earlier:
            stop = self._find_row_after(ahead_ns)
            fits_rows = by_rows._is_above()
        else:
            start = self._find_row_after(-np.maximum(into_tick, self._tolerance_ns) - 1)
            if within_ns is not None:
                stop = self._find_row_after(within_ns + ahead_ns)
            fits_rows = by_rows._is_below(stop)
        return ~fits_rows & (_count(self._by_id, self.lines.ids, start, stop) == 0)

    def has_unordered(self) -> Bool:
        """Returns which lines have a partner in a log whose times cannot be compared with theirs."""
        return self._in_other_log(0, len(self.journal)) & bool(self.obstacle)

    def has_close_stranger(self, is_broken: Bool, *, below: bool) -> Bool:
        """Returns which lines have a partner just above or below them that has another tag.

        Then two processes may share the file, and the order of its lines is not that of the steps.
        """
        rows = self.lines.rows
        nearest = np.searchsorted(self._by_strand, self._strands << ROW_BITS | rows)
        if below:
            is_close = self._in_own_log(rows + 1, self._find_row_after(self.slack_ns))
        else:
            is_close = self._in_own_log(self._find_row_after(-self.slack_ns - 1), rows)
            nearest -= 1
        # Several processes may append to a log. A table without times has only its rows' order.
        is_in_table = self.journal.spread(
            [bool(log.cells and not log.cells.records.is_json) for log in self.journal.logs]
        )
        is_close &= is_broken & (self.journal.is_timed | (is_in_table == 0))[rows]
        others = self._by_strand[nearest[is_close]] % (1 << ROW_BITS)
        tags = (find_tags(self.journal.texts.take(some)) for some in (rows[is_close], others))
        is_close[is_close] = numbers_of(pc.not_equal(*tags))
        return is_close

    def has_swappable(self) -> Bool:
        """Returns which lines have a partner at the same time, in a table that was rearranged."""
        by_log = [bool(log.cells and log.cells.is_rearranged) for log in self.journal.logs]
        is_tied = self._in_own_log(self._find_row_after(-1), self._find_row_after(0))
        return is_tied & (self.journal.spread(by_log)[self.lines.rows] > 0)

    def is_covered(self, after_ns: int) -> Bool:
        """Returns for which lines every log that may have a partner goes on for some time."""
        journal = self.journal
        ends = dict.fromkeys(self._list_workers(), 0)
        for log in journal.logs:
            if log.writer in ends:
                ends[log.writer] = max(ends[log.writer], log.end_ns)
        is_covered: Bool = self._times + after_ns + self.slack_ns < min(ends.values())
        return is_covered & (not self.obstacle)

    def _list_workers(self) -> list[str]:
        """Returns the writers of partners and their namesakes, which may be cut off before any."""
        journal = self.journal
        services = [re.sub(r"\d+", "", name) for name in journal.writers]
        serving = set(unique(journal.writer[self.partners.rows]).tolist())
        only_asking = set(unique(journal.writer[self.lines.rows]).tolist()) - serving
        wanted = {services[code] for code in serving}
        return [
            name
            for code, name in enumerate(journal.writers)
            if services[code] in wanted and code not in only_asking
        ]

    def may_precede_logs(self, within_ns: int, mentions: Mentions) -> Bool:
        """Returns which lines may have partners in the part of a log that was rotated away.

        Such a log begins after the first deadline, or after several lines of which it serves none.
        An id that another log has taken up is not meant, since a worker that replaces a killed one
        begins late too.
        """
        journal = self.journal
        starts = min_by_group(journal.writer, journal.times, len(journal.writers), NEVER)
        served = self.partners[isin(self.partners.ids, self.lines.ids)]
        asked = self._times[np.searchsorted(self.lines.ids, served.ids)]
        np.minimum.at(starts, journal.writer[served.rows], asked)

        writers = unique(journal.writer[self.partners.rows])
        missed = np.searchsorted(np.sort(self._times), starts[writers] - self.slack_ns)
        is_late = starts[writers] > self._times.min() + within_ns + self.slack_ns
        is_late |= missed >= MIN_MISSED
        taken_up = mentions.ids[isin(journal.writer[mentions.rows], writers[~is_late])]
        is_older: Bool = self._times < starts[writers[is_late]].max(initial=0)
        return is_older & ~isin(self.lines.ids, concat(taken_up, self.partners.ids))

    @cached_property
    def untimed(self) -> Statement | None:
        """Names a line of either step that has no time, if there is one."""
        rows = concat(self.lines.rows, self.partners.rows)
        untimed = rows[~self.journal.is_timed[rows]]
        if not len(untimed):
            return None
        return Statement(
            Why.ORDER_UNKNOWN,
            f"no time was found at {self.journal.place(untimed[0])}",
            key=Key.NEEDS_TIMES,
        )

    @cached_property
    def obstacle(self) -> Statement | None:
        """Why the times of different logs cannot be compared, or None."""
        if self.untimed or self._skew_ns is not None:
            return self.untimed
        journal = self.journal
        lines = self.lines.firsts
        partners = self.partners.firsts
        rows = lines.rows[isin(lines.ids, partners.ids)]
        others = partners.rows[isin(partners.ids, lines.ids)]

        gaps = np.abs(journal.times[others] - journal.times[rows])
        zones, rest = np.divmod(gaps + ZONE_MARGIN_NS, ZONE_STEP_NS)
        fits_zone = (
            (zones > 0)
            & (rest < 2 * ZONE_MARGIN_NS)
            & (journal.writer[rows] != journal.writer[others])
        )
        _, pair = factorize(journal.writer[rows] << ROW_BITS | journal.writer[others])
        is_shifted = 2 * np.bincount(pair, fits_zone) > np.bincount(pair)
        for at in np.flatnonzero(fits_zone & is_shifted[pair])[:1]:
            first, second = (journal.writers[journal.writer[row]] for row in (rows[at], others[at]))
            shift = long_duration(int(zones[at]) * ZONE_STEP_NS)
            text = f"the steps of {first} and {second} are usually {shift} apart, so their time zones may differ"
            return Statement(Why.CLOCKS_DIFFER, text)
        return None

    @property
    def assumptions(self) -> tuple[Statement, ...]:
        """What the answers rest on."""
        if self.obstacle or self._is_exact:
            return ()
        text = f"between logs, steps within {duration(self._tolerance_ns)} count as in order (set with --skew)"
        return (Statement(Assumed.REAL_TIME, text),)

    def _find_row_after(self, offset_ns: Int64 | int) -> Int64:
        return np.searchsorted(self.journal.times, self._times + offset_ns, "right")

    def _in_own_log(self, start: Int64 | int, stop: Int64 | int) -> Bool:
        return _count(self._by_strand, self._strands, start, stop) > 0

    def _in_other_log(self, start: Int64 | int, stop: Int64 | int) -> Bool:
        in_any_log = _count(self._by_id, self.lines.ids, start, stop)
        return in_any_log > _count(self._by_strand, self._strands, start, stop)

    def _in_comparable_log(self, start: Int64 | int, stop: Int64 | int) -> Bool:
        return self._in_other_log(start, stop) & (not self.obstacle)


def _count(pairs: Int64, keys: Int64, start: Int64 | int, stop: Int64 | int) -> Int64:
    """Counts, for each key, its sorted pairs with a row from `start` up to `stop`."""
    return np.searchsorted(pairs, keys << ROW_BITS | stop) - np.searchsorted(
        pairs, keys << ROW_BITS | start
    )
