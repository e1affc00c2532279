"""Puts the rows that wait to be judged in the order of time, and finds out how far all logs have
come.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

import numpy as np

from tracekit.analysis.follow.logs import Log, sample_of_run
from tracekit.analysis.follow.state import Mode, Waiting
from tracekit.analysis.parts.clocks import arrives_early
from tracekit.analysis.parts.large_run import Numbering, has_moved_times, outline_of
from tracekit.analysis.parts.linking import Meanings, find_meanings, has_changed, link_chunk
from tracekit.analysis.parts.ordering import EARLIEST, best_clock, moments, must_wait, readings
from tracekit.analysis.parts.rows import (
    LOST,
    compacted,
    conform,
    stack,
    where,
    with_columns,
    without_columns,
)
from tracekit.analysis.parts.sample import WEIGHT
from tracekit.analysis.parts.stats import ChunkStats, by_row, largest
from tracekit.analysis.parts.traffic import without_send
from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.statements import Statement, Why
from tracekit.errors import TracekitError
from tracekit.execution import Execution, Options
from tracekit.history.operations import client_rows
from tracekit.inputs.chunked.adapter import doubt
from tracekit.inputs.config import Config
from tracekit.order.matching import Messages
from tracekit.order.program import ProgramOrder
from tracekit.order.real_time import compare_clocks
from tracekit.registry import formats
from tracekit.trace.columns import Column
from tracekit.trace.guesses import guesses_among
from tracekit.trace.join import in_folder
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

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
        self, logs: Sequence[Log], past: Past, config: Config, options: Options, horizon: int
    ) -> None:
        self.logs = logs
        self.past = past
        self.options = options
        self.horizon = horizon
        self._read = [log for log in logs if log.summary]
        joined = sample_of_run(logs, config)
        _refuse_moved_times(joined, self._read)
        weights = joined.get(WEIGHT)
        assert weights is not None, "samples have weights"
        self.weights = weights.values
        sample = without_columns(joined, [WEIGHT])
        meanings = find_meanings([log.sample for log in self._read], sample)
        if past.sample is not None:
            sample = _doubt_earlier_links(sample, past.sample, meanings)
        self._own = [
            conform(link_chunk(self._named(log), meanings), sample, sample.columns)
            for log in self._read
        ]
        rows = stack(self._own)
        clock = best_clock(sample)
        self._traffic = self._messages_of(rows)
        clocks_differ = clock == "time_ns" and (past.clocks_differ or self._clocks_differ(sample))
        self.clock = None if len(logs) == 1 and (clock in LOGICAL or clocks_differ) else clock
        self._moments = [self._moments_of(own) for own in self._own]
        moment = np.concatenate(self._moments)
        self._order = (
            np.arange(len(rows)) if (moment[1:] >= moment[:-1]).all() else order_by(moment)
        )
        if (self._order[1:] < self._order[:-1]).any():
            rows = rows.select(self._order)
            moment = moment[self._order]
        self._log = np.repeat(np.arange(len(self._own)), list(map(len, self._own)))[self._order]
        chunk_stats = [*([past.stats] if past.stats else []), ChunkStats.of(rows)]
        self.numbering = Numbering(chunk_stats)
        if self.numbering.positions:
            position = ProgramOrder.of(rows).index + by_row(
                rows, chunk_stats[-1].processes, self.numbering.positions[-1]
            )
            rows = with_columns(rows, **{LOST: Column(rows.seq - position)})
        self.rows = rows
        self.moment = moment
        overlap = largest([log.summary.stats.overlap for log in logs if log.summary])
        outline = outline_of(sample, self.numbering, len(logs) > 1, overlap)
        self.outline = replace(outline, clocks_differ=clocks_differ, lost_send=past.lost_send)

    def __len__(self) -> int:
        return len(self.rows)

    @property
    def has_reread_logs(self) -> bool:
        """Whether later readings may still replace some rows, so that no window can have them."""
        return any(Mode.REREAD in log.state for log in self.logs)

    def _named(self, log: Log) -> Trace:
        names = [Path(other.sample.path or "").name for other in self._read]
        return (
            in_folder(log.rows())
            if names.count(Path(log.sample.path or "").name) > 1
            else log.rows()
        )

    def _moments_of(self, rows: Trace) -> Int64:
        if self.clock is None:
            return (np.arange(len(rows)) << 30) // max(1, len(rows))
        return moments(rows, readings(rows, self.clock), np.full(len(rows.processes), EARLIEST))

    # Messages

    def _messages_of(self, rows: Trace) -> Trace:
        """The messages that are remembered, followed by all rows with only their messages'
        columns.
        """
        names = [name for name in MESSAGE_COLUMNS if name in rows]
        rows = without_columns(rows, rows.columns.keys() - names)
        return (
            rows
            if self.past.messages is None
            else stack([conform(self.past.messages, rows, names), rows])
        )

    @cached_property
    def _messages(self) -> Messages:
        return Execution(self._traffic).messages

    def _clocks_differ(self, sample: Trace) -> bool:
        """As in `tracekit.analysis.parts.clocks`."""
        time = self._traffic.get("time_ns")
        if "message" not in sample or time is None:
            return "vclock" in sample or bool(
                sample.run.channels and sample.is_kind(Kind.RECEIVE).any()
            )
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
        return compare_clocks(
            sample.trace, processes, self.options.skew_ns, lambda: sample.happens_before
        ).bound_ns

    @cached_property
    def watermarks(self) -> dict[str, int]:
        """By log, the earliest time that its next lines may have."""
        read = zip(self._read, self._own, self._moments, strict=True)
        own = {log.name: self._watermark(log, rows, moment) for log, rows, moment in read}
        return {
            log.name: LATEST if log.state.has_ended else own.get(log.name, EARLIEST)
            for log in self.logs
        }

    def _watermark(self, log: Log, rows: Trace, moment: Int64) -> int:
        if log.is_of_server:  # Its next line may change how earlier ones are read.
            return EARLIEST
        if self.clock is None:
            return LATEST if len(self.logs) == 1 else EARLIEST
        reached = int(readings(log.sample, self.clock).max(initial=EARLIEST))
        timed = moment > EARLIEST
        if not log.logs_calls_at_end:
            disorder = np.maximum.accumulate(moment[timed]) - moment[timed]
            return max(EARLIEST, reached - int(disorder.max(initial=0)))
        # A call that is still open has no line yet. It may have begun as soon as its client's last
        # one ended.
        recent = np.flatnonzero(timed & client_rows(rows))[-PATIENCE * max(self.horizon, ENOUGH) :]
        last = np.full(len(rows.processes), EARLIEST)
        np.maximum.at(last, rows.process[recent], moment[recent])
        return (
            int(last[last > EARLIEST].min(initial=reached))
            if log.events >= 2 * ENOUGH
            else EARLIEST
        )

    def _before(self, logs: Collection[str], margin: int) -> int:
        """How many of the first rows are earlier than all that these logs may still record."""
        count = len(self)
        numbers = {log.name: number for number, log in enumerate(self._read)}
        for name in logs:
            watermark = self.watermarks[name]
            if watermark == LATEST:
                continue
            limit = max(EARLIEST, watermark - margin)
            first = int(self.moment.searchsorted(limit))
            last = int(self.moment.searchsorted(limit, "right"))
            # A coarse clock may give the log's next line the same time as a later event of another
            # log.
            others = (self._log[first:last] != numbers.get(name, -1)) & (self.clock not in LOGICAL)
            count = min(
                count,
                0
                if watermark == EARLIEST
                else first + int(others.argmax())
                if others.any()
                else last,
            )
        return count

    @property
    def _margin(self) -> int:
        """How much later than its effect a cause may be stamped, unless the message between them
        shows it.
        """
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
        numbers = {log.name: number for number, log in enumerate(self._read)}
        later = {
            name: self._log[self._before([name], 0) :] != numbers.get(name, -1)
            for name in self.watermarks
        }
        return {
            name: count for name, rows in later.items() if (count := int(np.count_nonzero(rows)))
        }

    def ahead(self) -> set[str]:
        """The logs that need not be read for now, because others have to catch up with them."""
        reached = (
            self._before([log.name for log in self.logs if log.state.is_behind], 0)
            if self.clock
            else len(self)
        )
        counts = np.bincount(self._log[reached:], minlength=len(self._read))
        behind = min(
            (self.watermarks[log.name] for log in self.logs if log.state.is_behind), default=LATEST
        )
        return {
            log.name
            for log, count in zip(self._read, counts, strict=True)
            if count > 2 * self.horizon and self.watermarks[log.name] > behind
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
        """Removes the rows of a window from their logs, and remembers what later rows need to know
        of them.
        """
        past = self.past
        in_logs = np.zeros(len(self), np.bool_)
        in_logs[self._order] = chosen
        for log, own in zip(
            self._read, np.split(in_logs, np.cumsum(list(map(len, self._own)))[:-1]), strict=True
        ):
            log.chunks = [compacted(where(log.rows(), ~own))]
        past.stats = Numbering([*([past.stats] if past.stats else []), ChunkStats.of(window)]).total
        past.sample = self.outline.sample
        past.clock = self.clock
        past.clocks_differ = self.outline.clocks_differ
        if "message" not in self.rows:
            return
        # In a numbered log, `seq` shows what is lost.
        if not (self.rows.numbered or past.lost_send) and len(
            lost := np.flatnonzero(chosen & self._awaits_send)
        ):
            why = (
                f"the send of the message that {self.rows.event(int(lost[0]))} received is missing"
            )
            past.lost_send = Statement(Why.EVENTS_MISSING, why)
        wanted = np.zeros(len(self._traffic), np.bool_)
        wanted[self._messages.sends] = wanted[self._messages.orphans] = True
        wanted[len(wanted) - len(self) :] &= in_logs
        past.messages = compacted(
            self._traffic.select(np.flatnonzero(wanted)[-2 * max(self.horizon, 1000) :])
        )


def may_have_calls(log: Log) -> bool:
    """Whether a log is a client's, or is too short to tell."""
    readers = (
        [formats().get(account.reader) for account in log.sample.accounts]
        if log.is_of_server
        else []
    )
    return log.has_calls or (
        log.events < ENOUGH and not any(reader and reader.scattered for reader in readers)
    )


def _doubt_earlier_links(sample: Trace, earlier: Trace, meanings: Meanings) -> Trace:
    """The windows that have been judged cannot be linked again."""
    evidence = "later lines change which process a name means, or whether the order of lines counts"
    doubts = (
        other.evidence for guess in guesses_among(earlier.inferred) for other in guess.alternatives
    )
    if evidence not in doubts and not has_changed(earlier, sample, meanings):
        return sample
    return replace(sample, inferred=(*sample.inferred, doubt(evidence, "that matters")))


def _refuse_moved_times(joined: Trace, logs: Sequence[Log]) -> None:
    if has_moved_times(joined, [log.sample for log in logs]):
        raise TracekitError(
            "TK346",
            "these logs cannot be followed together",
            at=", ".join(log.name for log in logs),
            found="times that lack a date or a zone, and that begin on different days",
            help="give `date` and `zone` in their mapping",
        )
