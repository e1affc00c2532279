"""Sorts the rows that wait to be judged by time, and finds out how far all logs have come."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

import numpy as np

from tracekit.analysis.follow.logs import FollowedLog, sample_of_run
from tracekit.analysis.follow.state import Mode, Waiting
from tracekit.analysis.parts.clocks import arrives_early
from tracekit.analysis.parts.large_run import (
    Numbering,
    has_moved_times,
    outline_of,
    with_lost_counts,
)
from tracekit.analysis.parts.linking import Meanings, find_meanings, has_changed, link_chunk
from tracekit.analysis.parts.ordering import EARLIEST, best_clock, moments, must_wait, readings
from tracekit.analysis.parts.rows import compacted, conform, stack, where
from tracekit.analysis.parts.stats import ChunkStats, largest
from tracekit.analysis.parts.traffic import without_send
from tracekit.base.arrays import Bool, Int64, mask_of, order_by
from tracekit.base.statements import Statement, Why
from tracekit.errors import TracekitError
from tracekit.execution import Execution, Options
from tracekit.history.operations import client_rows
from tracekit.inputs.chunked.adapter import doubt
from tracekit.inputs.config import Config
from tracekit.inputs.recognize.catalog import formats
from tracekit.order.messages.matching import Messages, may_deduce
from tracekit.order.physical_clocks.shared_clock import compare_clocks
from tracekit.trace.join import in_folder
from tracekit.trace.provenance.guesses import guesses_among
from tracekit.trace.schema import Kind
from tracekit.trace.trace import WEIGHT, Trace, without_columns

LATEST = int(np.iinfo(np.int64).max)
LOGICAL = ("lamport", "vclock")
MESSAGE_COLUMNS = ("message", "name", "time_ns")
UNKNOWN_SKEW_NS = 10**9
"""How far the clocks of servers are allowed to differ, if neither a declaration nor messages say
more."""
ENOUGH = 50
"""It takes this many events to show what a log records, and this many cases to show a habit of a
system."""
PATIENCE = 10
"""A client that has logged nothing for this many horizons is taken to have no call open."""


@dataclass
class Past:
    """What is remembered of the rows that have been handed to the windows.

    Attributes
    ----------
    sample: that of the run when the last rows were handed on.
    clock: the column by which they were ordered.
    messages: the latest sends, and receives without a send.
    clocks_differ, lost_send: see `Outline`.
    """

    sample: Trace | None = None
    stats: ChunkStats | None = None
    clock: str | None = None
    messages: Trace | None = None
    clocks_differ: bool = False
    lost_send: Statement | None = None


class Backlog:
    """The rows of all logs that have not been handed to the windows.

    At least one log must have a summary.

    Attributes
    ----------
    rows: in the order of time, with the columns and processes of the run.
    moment: the time by which each row is sorted.
    clock: the column that orders them. With None, a single log keeps its order, and several take
        turns.
    outline: the run so far, with the metadata that its logs would have if they ended here.
    weights: how many rows each row of its sample stands for.
    """

    def __init__(
        self,
        logs: Sequence[FollowedLog],
        past: Past,
        config: Config,
        options: Options,
        horizon: int,
    ) -> None:
        self.logs = logs
        self.past = past
        self.options = options
        self.horizon = horizon
        self._read = [log for log in logs if log.summary]

        # The samples of the logs decide on the run's processes, columns and names.
        joined = sample_of_run(logs, config)
        _refuse_moved_times(joined, self._read)
        weights = joined.get(WEIGHT)
        assert weights is not None, "samples have weights"
        self.weights = weights.array
        sample = without_columns(joined, [WEIGHT])
        meanings = find_meanings([log.sample for log in self._read], sample)
        if past.sample is not None:
            sample = _doubt_earlier_links(sample, past.sample, meanings)

        self._rows_by_log = [
            conform(link_chunk(self._named(log), meanings), sample, sample.columns)
            for log in self._read
        ]
        rows = stack(self._rows_by_log)
        self._traffic = self._messages_of(rows)

        # The order of a single log beats a clock that does not measure real time.
        clock = best_clock(sample)
        clocks_differ = clock == "time_ns" and (past.clocks_differ or self._clocks_differ(sample))
        keeps_line_order = len(logs) == 1 and (clock in LOGICAL or clocks_differ)
        self.clock = None if keeps_line_order else clock

        self._moments = [self._moments_of(own) for own in self._rows_by_log]
        self.moment = np.concatenate(self._moments)
        if (self.moment[1:] >= self.moment[:-1]).all():
            self._order = np.arange(len(rows))
        else:
            self._order = order_by(self.moment)
            rows = rows.select(self._order)
            self.moment = self.moment[self._order]
        sizes = list(map(len, self._rows_by_log))
        self._log_of_row = np.repeat(np.arange(len(sizes)), sizes)[self._order]

        stats = ChunkStats.of(rows)
        self.numbering = _numbering_after(past, stats)
        if self.numbering.positions:
            rows = with_lost_counts(rows, stats.processes, self.numbering.positions[-1])
        self.rows = rows

        overlap = largest([log.summary.stats.overlap for log in logs if log.summary])
        outline = outline_of(sample, self.numbering, len(logs) > 1, overlap)
        self.outline = replace(outline, clocks_differ=clocks_differ, lost_send=past.lost_send)

    def __len__(self) -> int:
        return len(self.rows)

    @property
    def has_reread_logs(self) -> bool:
        """Whether later readings may still replace some rows, so that no window can have them."""
        return any(Mode.REREAD in log.state for log in self.logs)

    def _named(self, log: FollowedLog) -> Trace:
        """Returns a log's rows, with its folder if another log has the same file name."""
        names = [Path(other.sample.path or "").name for other in self._read]
        is_ambiguous = names.count(Path(log.sample.path or "").name) > 1
        return in_folder(log.rows()) if is_ambiguous else log.rows()

    def _moments_of(self, rows: Trace) -> Int64:
        if self.clock is None:
            return (np.arange(len(rows)) << 30) // max(1, len(rows))
        return moments(rows, readings(rows, self.clock), np.full(len(rows.processes), EARLIEST))

    # Messages

    def _messages_of(self, rows: Trace) -> Trace:
        """Returns the remembered messages and then all rows, with only the columns of messages."""
        names = [name for name in MESSAGE_COLUMNS if name in rows]
        rows = without_columns(rows, rows.columns.keys() - names)
        if self.past.messages is None:
            return rows
        return stack([conform(self.past.messages, rows, names), rows])

    @cached_property
    def _messages(self) -> Messages:
        return Execution(self._traffic).messages

    def _clocks_differ(self, sample: Trace) -> bool:
        """As in `tracekit.analysis.parts.clocks`."""
        time = self._traffic.get("time_ns")
        if "message" not in sample or time is None:
            if "vclock" in sample or may_deduce(sample):
                return True
            return bool(sample.run.channels and sample.is_kind(Kind.RECEIVE).any())
        return arrives_early(self._messages, time)

    @cached_property
    def _awaits_send(self) -> Bool:
        """The receives whose send has not come, although the run records such sends."""
        awaits = np.zeros(len(self._traffic), np.bool_)
        sample = self.outline.sample
        if "message" in sample:
            awaits[without_send(self._traffic, self._messages, sample)] = True
        return awaits[len(awaits) - len(self) :][self._order]

    # Time

    @cached_property
    def skew(self) -> int | None:
        """How far the clocks may differ. None if nothing bounds that."""
        if self.clock != "time_ns":
            return None if self.outline.clocks_differ else 0
        sample = Execution(replace(self.outline.sample, outline=self.outline), self.options)
        processes = np.arange(len(sample.trace.processes))
        clocks = compare_clocks(
            sample.trace, processes, self.options.skew_ns, lambda: sample.happens_before
        )
        return clocks.bound_ns

    @cached_property
    def watermarks(self) -> dict[str, int]:
        """By log, the earliest time that its next lines may have."""
        watermarks = {log.name: EARLIEST for log in self.logs}
        for log, rows, moment in zip(self._read, self._rows_by_log, self._moments, strict=True):
            watermarks[log.name] = self._watermark(log, rows, moment)
        return watermarks | {log.name: LATEST for log in self.logs if log.state.has_ended}

    def _watermark(self, log: FollowedLog, rows: Trace, moment: Int64) -> int:
        if log.is_of_server:  # Its next line may change how earlier ones are read.
            return EARLIEST
        if self.clock is None:
            return LATEST if len(self.logs) == 1 else EARLIEST

        reached = int(readings(log.sample, self.clock).max(initial=EARLIEST))
        timed = moment > EARLIEST
        if not log.logs_calls_at_end:
            # The next line may be as far out of order as any that waits.
            disorder = np.maximum.accumulate(moment[timed]) - moment[timed]
            return max(EARLIEST, reached - int(disorder.max(initial=0)))
        if log.events < 2 * ENOUGH:
            return EARLIEST

        # A call that is still open has no line yet. It may have begun as soon as its client's last
        # one ended.
        lookback = PATIENCE * max(self.horizon, ENOUGH)
        recent = np.flatnonzero(timed & client_rows(rows))[-lookback:]
        last_of_client = np.full(len(rows.processes), EARLIEST)
        np.maximum.at(last_of_client, rows.process[recent], moment[recent])
        return int(last_of_client[last_of_client > EARLIEST].min(initial=reached))

    def _before(self, logs: Collection[str], margin: int) -> int:
        """How many of the first rows are earlier than all that these logs may still record."""
        return min((self._before_watermark(name, margin) for name in logs), default=len(self))

    def _before_watermark(self, name: str, margin: int) -> int:
        watermark = self.watermarks[name]
        if watermark == LATEST:
            return len(self)
        if watermark == EARLIEST:
            return 0

        limit = max(EARLIEST, watermark - margin)
        first_tie = int(self.moment.searchsorted(limit))
        after_ties = int(self.moment.searchsorted(limit, "right"))
        if self.clock in LOGICAL:
            return after_ties

        # A coarse clock may give the log's next line the same time as a later event of another log.
        is_foreign = self._log_of_row[first_tie:after_ties] != self._log_numbers.get(name, -1)
        return first_tie + int(is_foreign.argmax()) if is_foreign.any() else after_ties

    @cached_property
    def _log_numbers(self) -> dict[str, int]:
        return {log.name: number for number, log in enumerate(self._read)}

    @property
    def _margin(self) -> int:
        """How much later than its effect a cause may be stamped, unless their message shows it."""
        sample = self.outline.sample
        is_blind = self.clock == "time_ns" and len(self.logs) > 1 and "message" not in sample
        return self.skew or (UNKNOWN_SKEW_NS if is_blind and not client_rows(sample).all() else 0)

    def settled(self) -> int:
        """How many of the first rows no line that is still on its way can precede."""
        awaiting = np.flatnonzero(self._awaits_send)[:1]
        return int(awaiting.min(initial=self._before(self.watermarks, self._margin)))

    def settled_calls(self) -> int:
        """The same for clients' operations. They do not wait for the log of a server."""
        sample = self.outline.sample
        if self.skew is None or not sample.is_kind(Kind.INVOKE).any() or self.clock in LOGICAL:
            return 0
        return self._before([log.name for log in self.logs if may_have_calls(log)], self.skew)

    def holding_back(self) -> dict[str, int]:
        """By log, how many rows of the other logs wait for it."""
        waiting = {}
        for name in self.watermarks:
            later = self._log_of_row[self._before_watermark(name, 0) :]
            count = int(np.count_nonzero(later != self._log_numbers.get(name, -1)))
            if count:
                waiting[name] = count
        return waiting

    def ahead(self) -> set[str]:
        """The logs that need not be read for now, because others have to catch up with them."""
        behind = [log.name for log in self.logs if log.state.is_behind]
        reached = self._before(behind, 0) if self.clock else len(self)
        rows_beyond = np.bincount(self._log_of_row[reached:], minlength=len(self._read))
        slowest = min((self.watermarks[name] for name in behind), default=LATEST)
        return {
            log.name
            for log, count in zip(self._read, rows_beyond, strict=True)
            if count > 2 * self.horizon and self.watermarks[log.name] > slowest
        }

    # Handing on

    def ready(self) -> int:
        """How many of the first rows can make a window.

        The last ones stay, because they show what comes next.
        """
        awaited = [log.name for log in self.logs if Waiting.AWAITED in log.state]
        return max(0, min(self._before(awaited, self._margin), len(self) - self.horizon))

    def consistent(self, count: int) -> Bool:
        """Chooses the first rows, except those that happen after a send among the others."""
        chosen = np.arange(len(self)) < count
        rows = self.rows
        rows = without_columns(rows, rows.columns.keys() - {"message"})
        chosen[:count] = ~must_wait(
            where(rows, chosen), where(rows, ~chosen), max(self.horizon, len(self) - count)
        )
        return chosen

    def hand_on(self, chosen: Bool, window: Trace) -> None:
        """Removes a window's rows from their logs, and remembers what later rows need of them."""
        chosen_in_log_order = np.zeros(len(self), np.bool_)
        chosen_in_log_order[self._order] = chosen
        ends = np.cumsum(list(map(len, self._rows_by_log)))
        for log, own in zip(self._read, np.split(chosen_in_log_order, ends[:-1]), strict=True):
            log.chunks = [compacted(where(log.rows(), ~own))]

        past = self.past
        past.stats = _numbering_after(past, ChunkStats.of(window)).total
        past.sample = self.outline.sample
        past.clock = self.clock
        past.clocks_differ = self.outline.clocks_differ

        if "message" in self.rows:
            self._remember_lost_send(chosen)
            self._remember_messages(chosen_in_log_order)

    def _remember_lost_send(self, chosen: Bool) -> None:
        # In a numbered log, `seq` shows what is lost.
        if self.rows.numbered or self.past.lost_send:
            return
        receives = np.flatnonzero(chosen & self._awaits_send)
        if len(receives):
            event = self.rows.event(int(receives[0]))
            why = f"the send of the message that {event} received is missing"
            self.past.lost_send = Statement(Why.EVENTS_MISSING, why)

    def _remember_messages(self, chosen_in_log_order: Bool) -> None:
        wanted = mask_of(self._messages.sends, len(self._traffic))
        wanted[self._messages.orphans] = True
        # The backlog's rows follow the remembered ones. Those that stay need no remembering.
        wanted[len(wanted) - len(self) :] &= chosen_in_log_order
        latest = np.flatnonzero(wanted)[-2 * max(self.horizon, 1000) :]
        self.past.messages = compacted(self._traffic.select(latest))


def _numbering_after(past: Past, stats: ChunkStats) -> Numbering:
    return Numbering([past.stats, stats] if past.stats else [stats])


def may_have_calls(log: FollowedLog) -> bool:
    """Whether a log is a client's, or is too short to tell."""
    if log.has_calls:
        return True
    if log.events >= ENOUGH:
        return False
    if not log.is_of_server:
        return True
    readers = (formats().get(account.reader) for account in log.sample.accounts)
    return not any(reader and reader.scattered for reader in readers)


def _doubt_earlier_links(sample: Trace, earlier: Trace, meanings: Meanings) -> Trace:
    """The windows that have been judged cannot be linked again."""
    evidence = "later lines change which process a name means, or whether the order of lines counts"
    doubts = (
        other.evidence for guess in guesses_among(earlier.inferred) for other in guess.alternatives
    )
    if evidence not in doubts and not has_changed(earlier, sample, meanings):
        return sample
    return replace(sample, inferred=(*sample.inferred, doubt(evidence, "that matters")))


def _refuse_moved_times(joined: Trace, logs: Sequence[FollowedLog]) -> None:
    if has_moved_times(joined, [log.sample for log in logs]):
        raise TracekitError(
            "TK346",
            "these logs cannot be followed together",
            at=", ".join(log.name for log in logs),
            found="times that lack a date or a zone, and that begin on different days",
            help="give `date` and `zone` in their mapping",
        )
