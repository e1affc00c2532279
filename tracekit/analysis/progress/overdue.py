"""Decides which open work has waited too long. No other code does that.

A wait begins when the work is opened, when its line last moved, or when the last fault was
repaired, whichever is latest. It ends with the log of its owner, so a log that was cut earlier than
the others accuses nobody. It is too long if the work was retried many times, or if both of these
hold:

- It is much longer than such work used to take: in time, or else in lines.
- The run has meanwhile gone through many rounds of something, such as heartbeats.

Retries that back off make few rounds. So the first condition alone raises a suspicion, if the
pauses between some lines keep growing or the wait exceeds `LONG_WAIT_NS`. It also does if the
latest attempts all failed. A repair does not lift that suspicion; only finished work does.
"""

from collections.abc import Iterator
from functools import cached_property

import numpy as np

from tracekit.analysis.progress.faults import Faults
from tracekit.analysis.progress.lines.logs import Logs, RunLog
from tracekit.analysis.progress.lines.quotes import MIN_REPEATS
from tracekit.base.arrays import Int64, combine_codes, concat, factorize, isin, order_by, unique
from tracekit.base.immutable import amend, immutable
from tracekit.checks.rules.work import MIN_RETRIES, MIN_WAIT_NS, OPEN, Wait, Work, chronology_of

MIN_ROUNDS = 10
"""Twice as many are needed where no such work was ever finished."""
TIMES_USUAL = 10
TIMES_SLOW = 3
"""A wait must be `TIMES_USUAL` the median, and this many times the 90th percentile."""
LONG_WAIT_NS = 20 * 10**9
"""After this long, fewer retries are enough."""
MIN_FAILURES = 2
"""One failed attempt at the end may be a client that crashed."""
MIN_LINES = 3
"""In a log without times, a wait of fewer lines never counts."""
MAX_BATCH = 100
MAX_WAITS = 16
"""Only this many of the oldest waits of a kind of work are examined."""


@immutable
class Overdue:
    """A wait that is too long.

    Attributes
    ----------
    log: that of the owner.
    moved: the event at which its line of work last moved, or -1.
    since: the event from which the work has been owed without progress.
    undisturbed: the same, or the last repair if that is later.
    waited, usual: in ns, or if it is not `is_timed` in lines of the log.
    is_long: false for a wait that is only shown because the user looks for a lead.
    lacks_rounds: only the clock or the progress of others shows that it is long, which is no proof.
    has_only_failed: it counts as long only because the latest attempts all failed.
    is_confirmed: those that wait keep naming this very piece of work.
    """

    work: Work
    wait: Wait
    owner: str
    log: RunLog
    moved: int
    since: int
    undisturbed: int
    is_timed: bool
    waited: int
    usual: int | None
    rounds: int
    retries: int
    is_long: bool
    lacks_rounds: bool
    has_only_failed: bool = False
    is_confirmed: bool = False


def find_overdue(work: Work, logs: Logs, with_short: bool) -> Iterator[Overdue]:
    """Yields the waits that are too long, oldest first. with_short: also the other ones."""
    if not (work.closed == OPEN).any():
        return
    judge = _Judge(work, logs)
    for piece, moved, since in judge.find_waits():
        overdue = judge.judge(piece, moved, since, with_short)
        if overdue and (overdue.is_long or with_short):
            yield overdue


def _has_retried(retries: int, waited: int, is_timed: bool) -> bool:
    """Whether there were so many attempts that the run's pace does not matter."""
    if is_timed and waited > LONG_WAIT_NS:
        return retries > MIN_RETRIES // 2
    return retries >= MIN_RETRIES and (not is_timed or waited > MIN_WAIT_NS)


def _count_mentions(wait: Wait, since: int, logs: Logs) -> int:
    """How often a waiting process repeats a line about its work, if it still does late in the wait."""
    if not wait.named_by:
        return 0
    most = 0
    for log in set(filter(None, map(logs.of, wait.waiting))):
        stretch, start = log.since(since)
        is_mention = stretch.search(wait.named_by) & stretch.subjects.among(wait.waiting)
        repeats = np.bincount(stretch.groups[start:][is_mention[start:]], minlength=len(stretch))
        late = stretch.groups[is_mention & stretch.later_half(start)]
        most = int(repeats[late].max(initial=most))
    return most


class _Judge:
    """Measures the waits of one kind of work against the pace of its finished pieces."""

    def __init__(self, work: Work, logs: Logs) -> None:
        self.work = work
        self.logs = logs
        self.trace = logs.trace
        self.order = logs.execution.derive(chronology_of)
        self.faults = logs.execution.derive(Faults)
        self.finished = np.flatnonzero(work.closed != OPEN)

    def find_waits(self) -> list[tuple[int, int, int]]:
        """The oldest open piece of each line, with its `Overdue.moved` and `Overdue.since`."""
        work = self.work
        rank = self.order.rank
        queue = (
            np.zeros(len(work.opened), np.int64) if work.queue is None else factorize(work.queue)[1]
        )
        stopped = [self.trace.process_code(name) for name in self.faults.stopped]
        owed = np.flatnonzero((work.closed == OPEN) & ~isin(work.owner, stopped))
        owed = owed[order_by(rank[work.opened[owed]])]
        owed = owed[np.unique(queue[owed], return_index=True)[1]]

        in_order = self.finished[order_by(rank[work.closed[self.finished]])]
        last_closed = np.full(len(queue), -1)
        last_closed[queue[in_order]] = work.closed[in_order]
        moved = last_closed[queue[owed]]
        opened = work.opened[owed]
        since = np.where((moved >= 0) & (rank[moved] > rank[opened]), moved, opened)
        oldest = order_by(rank[since])[:MAX_WAITS]
        return [(int(owed[one]), int(moved[one]), int(since[one])) for one in oldest]

    def judge(self, piece: int, moved: int, since: int, with_short: bool) -> Overdue | None:
        """Measures one wait. It returns None for one that plainly does not count."""
        owner = self.trace.processes[self.work.owner[piece]]
        log = self.logs.of(owner)
        if log is None:
            return None
        undisturbed = self._skip_repairs(since, owner)
        run = self.trace.run
        # The simulator has seen that nothing happens any more.
        is_idle = run.marks.is_own_protocol and run.quiescent and "f" not in self.trace
        if not (with_short or is_idle or self.work.may_deadlock) and self._is_recent(log, since):
            return None

        wait = self.work.describe(piece)
        wait = amend(wait, is_certain=True) if is_idle else wait
        if wait.has_lapsed and not with_short:
            return None
        stretch, start = log.since(undisturbed)
        if wait.done_if and (stretch.search(wait.done_if) & stretch.writers.among([owner])).any():
            return None
        if log.is_shut_down(since):
            return None
        mentions = _count_mentions(wait, undisturbed, self.logs)
        is_confirmed = mentions >= MIN_REPEATS
        if wait.may_be_done and not is_confirmed:
            return None

        is_timed = stretch.times is not None
        lengths = self._durations if is_timed else self._count_lines(log)
        usual = int(np.median(lengths)) if len(lengths) else None

        waited = log.measure_rest(stretch, undisturbed)
        rounds = retries = self._count_since(wait.retries, undisturbed)
        is_long = _has_retried(retries, waited, is_timed)
        lacks_rounds = False
        if not is_long:
            echoes = stretch.count_echoes(start, self.work.opened) - self._largest_batch
            rounds = max(echoes, stretch.count_slices(start, usual or 0), wait.overtaken, mentions)
            has_gone_on = rounds >= (MIN_ROUNDS if len(lengths) else 2 * MIN_ROUNDS)
            is_late = waited > self._find_limit(lengths, is_timed, rounds)
            if is_late and is_timed and not has_gone_on:
                lacks_rounds = waited > LONG_WAIT_NS or stretch.backs_off(start)
            elif is_late and wait.is_local and not has_gone_on:
                newer = unique(self.work.opened[self.finished])
                lacks_rounds = self._count_since(newer, undisturbed) >= 2 * MIN_ROUNDS
            is_long = is_late and (has_gone_on or lacks_rounds)
        is_long = is_long or wait.is_certain

        owed_for = log.measure_rest(stretch, since)
        # Each attempt but the last has failed, or there would not be another.
        failures = max(len(wait.failures), self._count_since(wait.retries, since) - 1)
        has_failed = failures >= MIN_FAILURES and owed_for > self._find_limit(
            lengths, is_timed, rounds
        )
        return Overdue(
            work=self.work,
            wait=wait,
            owner=owner,
            log=log,
            moved=moved,
            since=since,
            undisturbed=undisturbed,
            is_timed=is_timed,
            waited=owed_for,
            usual=usual,
            rounds=rounds,
            retries=retries,
            is_long=(is_long or has_failed) and not wait.has_lapsed,
            lacks_rounds=lacks_rounds and not wait.is_certain,
            has_only_failed=has_failed and not is_long,
            is_confirmed=is_confirmed,
        )

    def _count_since(self, rows: Int64, row: int) -> int:
        return int((self.order.rank[rows] >= self.order.rank[row]).sum())

    def _skip_repairs(self, since: int, owner: str) -> int:
        """Returns the repair that starts a wait anew. After very many, only the owner's count."""
        repairs = self.faults.repairs[self.order.are_after(self.faults.repairs, since)]
        if len(repairs) > 2 * MIN_ROUNDS:
            repairs = concat(repairs[2 * MIN_ROUNDS], self.faults.repairs_of(owner))
        return self.order.last(concat(repairs, since))

    def _is_recent(self, log: RunLog, row: int) -> bool:
        """Whether the end is so near that no line needs to be read."""
        time = self.order.time
        if time is None:
            return bool(log.length - log.locate(np.array([row]))[0] < MIN_LINES)
        ends_with_event = log.length == log.numbers[-1]
        return bool(ends_with_event and time[log.rows[-1]] - time[row] <= MIN_WAIT_NS)

    def _find_limit(self, lengths: Int64, is_timed: bool, rounds: int) -> int:
        """Returns the longest wait that is normal, given the lengths of the finished ones."""
        floor = self.work.patience_ns if is_timed else 0
        if not len(lengths):
            return floor
        usual, slow = np.sort(lengths)[[(len(lengths) - 1) // 2, (len(lengths) - 1) * 9 // 10]]
        # Busy lines come faster than those of a wait.
        times_usual = TIMES_USUAL if is_timed else TIMES_SLOW
        # Faults make some waits slow, so after very many rounds it is enough to outlast those.
        times_slow = 1 if rounds >= TIMES_SLOW * MIN_ROUNDS else TIMES_SLOW
        return max(floor, times_usual * int(usual), times_slow * int(slow))

    @cached_property
    def _largest_batch(self) -> int:
        """How many equal lines the messages of the largest batch of work may cause."""
        work = self.work
        sizes = [
            np.unique(combine_codes(rows, work.owner[self.finished]), return_counts=True)[1]
            for rows in (work.opened[self.finished], work.closed[self.finished])
        ]
        if work.measure:
            in_order = work.measure.values[order_by(self.order.rank[work.measure.rows])]
            sizes.append(np.diff(np.maximum.accumulate(in_order)))
        return min(2 * (int(np.concatenate(sizes).max(initial=1)) - 1), MAX_BATCH)

    @cached_property
    def _durations(self) -> Int64:
        work = self.work
        lengths = self.order.between(work.opened[self.finished], work.closed[self.finished])
        return lengths[lengths >= 0]

    def _count_lines(self, log: RunLog) -> Int64:
        work = self.work
        lengths = log.locate(work.closed[self.finished]) - log.locate(work.opened[self.finished])
        return lengths[lengths >= 0]
