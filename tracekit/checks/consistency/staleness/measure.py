"""Measures how stale each read certainly was, in versions and in time."""

from collections.abc import Iterator
from dataclasses import KW_ONLY
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, factorize, inverse_permutation, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.examined import why_no_real_time
from tracekit.checks.consistency.history import rank_times, unordered_calls
from tracekit.checks.consistency.session_history import SessionHistory, session_history
from tracekit.execution import Execution
from tracekit.history.operations import BEGINNING, NEVER, out_of_turn
from tracekit.history.sessions import INITIAL
from tracekit.kernels.consistency import atomicity
from tracekit.kernels.engine import kernels
from tracekit.order.precedence.real_time import physical_clock

MAX_STEPS = 50
"""The steps per operation that the test for 2-atomicity may take."""


@immutable
class Staleness:
    """The writes that had certainly replaced each read's value when the read began.

    It covers every read whose write is known.

    A write is *done* as soon as it has ended or a read of its value has. A read is behind by those
    writes of its key that began after its own write was done, and that were done before the read
    began. Between calls of one client, its own order counts as well as the clock.

    Attributes
    ----------
    reads: shape (m,): entries of the `Sessions`, without the `early` ones.
    versions: shape (m,): how many writes each read is certainly behind.
    replaced_by: shape (m,): the entry of the first of those writes to be done, or -1.
    done_by: shape (n,): for each write, the entry whose end shows that it was done, or -1.
    start, end, done: shape (n,): the times of the entries. `done` is `NEVER` for reads and if
        nothing shows it.
    early: the reads that ended before their write began, which no order explains.
    clock: the column by which `behind_ns` is measured; None if no time was recorded.
    skew_ns: how far clocks may differ. If it is None, each read is compared with its own client's
        writes only.
    """

    _: KW_ONLY
    history: SessionHistory
    reads: Int64
    versions: Int64
    replaced_by: Int64
    done_by: Int64
    start: Int64
    end: Int64
    done: Int64
    early: Int64
    clock: str | None
    skew_ns: int | None

    @cached_property
    def stale(self) -> Int64:
        """The positions in `reads` of the reads that are behind."""
        return np.flatnonzero(self.versions > 0)

    @cached_property
    def behind_ns(self) -> Int64:
        """Shape (stale reads,): at least how long ago each read's value was replaced, or -1.

        The time is measured at the start of the read.
        """
        column = None if self.clock is None else self.history.execution.trace.get(self.clock)
        if column is None:
            return np.full(len(self.stale), -1)
        begun = self.begun(self.reads[self.stale])
        done = self.ended(self.done_by[self.replaced_by[self.stale]])
        known = (begun >= 0) & (done >= 0)
        known &= column.filled[begun] & column.filled[done]
        ages: Int64 = np.where(known, np.maximum(column.array[begun] - column.array[done], 0), -1)
        return ages

    def begun(self, entries: Int64) -> Int64:
        """The rows of the entries' invocations, or of the bounds that replace them, or -1."""
        operations = self.history.operations
        rows = operations.invoke if operations.start_row is None else operations.start_row
        return rows[self.history.sessions.operation[entries]]

    def ended(self, entries: Int64) -> Int64:
        """The rows of the entries' completions, or -1."""
        return self.history.operations.completion[self.history.sessions.operation[entries]]

    @cached_property
    def operations_behind(self) -> Int64:
        """Shape (stale reads,): the reader's operations begun since the value was replaced.

        The count includes the read.
        """
        sessions = self.history.sessions
        base = np.minimum(self.start, NEVER - 1)
        order = order_by(sessions.session, base)
        wanted_session = sessions.session[self.reads[self.stale]]
        time = self.done[self.replaced_by[self.stale]]
        low = _after(sessions.session[order], base[order], wanted_session, time)
        place = inverse_permutation(order)
        return np.maximum(place[self.reads[self.stale]] - low + 1, 1)

    @cached_property
    def most_versions(self) -> int | None:
        """A k such that some order of the operations gives every read one of the last k writes.

        That order puts each write where it was first seen to be done, and each read as soon as it
        has begun and its write is there. None if some reads cannot be placed. O(n log n).
        """
        sessions = self.history.sessions
        # The write of these reads is unknown or does not exist.
        elsewhere = ~sessions.write & (sessions.source < INITIAL)
        if len(self.early) or not len(self.reads) or self.skew_ns != 0 or elsewhere.any():
            return None
        writes = np.flatnonzero(sessions.write)
        order = writes[order_by(sessions.key[writes], self.done[writes])]
        rank = np.full(len(sessions), -1, np.int64)
        rank[order] = np.arange(len(order))
        source = sessions.source[self.reads].astype(np.int64)
        begins = _begins(sessions.key[order], len(sessions.names))[sessions.key[self.reads]]
        own = np.where(source >= 0, rank[source], begins - 1)
        point = np.maximum(
            self.start[self.reads], np.where(source >= 0, self.done[source], self.start[self.reads])
        )
        until = _after(
            sessions.key[order], self.done[order], sessions.key[self.reads], point, strictly=False
        )
        return int(np.maximum(until - own, 1).max())

    @cached_property
    def k(self) -> tuple[int, int | None]:
        """Lower and upper bounds on the least k for which the reads are k-atomic.

        They are equal if k is at most 2.

        The lower bound is the largest certain lag and the upper one comes from a greedy order.
        Exact tests for k = 1 and k = 2 tighten them. No polynomial algorithm is known for larger k.
        """
        least = 1 + int(self.versions.max(initial=0))
        most = self.most_versions
        if most is not None and most < least:  # The greedy order ignores the clients' own.
            return least, None
        while most is not None and least < most and least <= 2:
            outcome = self._is_atomic(least)
            if outcome == atomicity.UNDECIDED:
                break
            least, most = (least, least) if outcome == atomicity.ATOMIC else (least + 1, most)
        return least, most

    @cached_property
    def rules_out_stale_reads(self) -> bool:
        """Whether the recording shows that no read was stale.

        It is not enough that none is certainly stale.

        A read may be left out because its value was written twice, or be excused by clocks or an
        unknown start.
        """
        operations = self.history.operations
        is_timed = bool((operations.invoke >= 0).all()) and why_no_real_time(operations) is None
        return (
            is_timed
            and not len(self.stale)
            and not len(self.history.sessions.unclear)
            and self.k == (1, 1)
            and self._is_atomic_in_program_order()
        )

    def _is_atomic_in_program_order(self) -> bool:
        """Equal times make a client's consecutive calls look concurrent, which excuses too much."""
        history = self.history
        if not history.execution.derive(unordered_calls).any():
            return True
        start, end = rank_times(history, history.sessions.operation, self.start, self.end)
        return _measure(history, start, end).k == (1, 1)

    def _is_atomic(self, k: int) -> int:
        """Whether the reads of every key are k-atomic.

        The initial value counts as a write before all others.
        """
        sessions = self.history.sessions
        keys = len(sessions.names)

        # Sort the writes by key and start. Each key's initial value is listed before the real ones.
        writes = np.flatnonzero(sessions.write)
        before_all = np.full(keys, BEGINNING - 1)
        key = np.concatenate([np.arange(keys), sessions.key[writes]])
        start = np.concatenate([before_all, self.start[writes]])
        done = np.concatenate([before_all, self.done[writes]])
        order = order_by(key, start)
        place = inverse_permutation(order)
        entry = np.full(len(sessions), -1)
        entry[writes] = place[keys:]

        # Sort the reads likewise, and find the position of the write that each one saw.
        read_key = sessions.key[self.reads]
        begun = self.start[self.reads]
        by_start = order_by(read_key, begun)
        written = sessions.source[self.reads][by_start]
        initial_entry = place[read_key[by_start]]
        source = np.where(written >= 0, entry[written], initial_entry)
        of_first = _begins(source, len(order))
        module = kernels("consistency.atomicity", work=8 * (len(order) + len(source)))
        outcome: int = module.is_atomic(
            k,
            _begins(key, keys),
            _begins(read_key, keys),
            start[order],
            done[order],
            order_by(-key[order], done[order])[::-1],
            begun[by_start],
            source,
            of_first,
            order_by(source),
            MAX_STEPS * (len(order) + len(source)),
        )
        return outcome


def staleness_of(execution: Execution) -> Staleness:
    """Measures the staleness of all reads. Use it through `execution.derive`. O(n log n)."""
    history = execution.derive(session_history)
    sessions = history.sessions
    operations = history.operations
    start = operations.start[sessions.operation]
    end = operations.end[sessions.operation]
    return _measure(history, start, end)


def _measure(history: SessionHistory, start: Int64, end: Int64) -> Staleness:
    sessions = history.sessions
    bound = history.operations.real_time.skew_ns
    source = sessions.source.astype(np.int64)
    skew = bound or 0
    group = sessions.key
    reads = np.flatnonzero(source >= INITIAL)
    if bound is None:
        # Without a bound on skew, only times of the same session can be compared.
        reads_own_write = sessions.session[source[reads]] == sessions.session[reads]
        reads = reads[(source[reads] == INITIAL) | reads_own_write]
        group = _group_by_key_and_session(history)

    too_early = (source[reads] >= 0) & (_later(end[reads], skew) < start[source[reads]])
    early = reads[too_early]
    reads = reads[~too_early]
    done, done_by = _done(source, sessions.write, end, reads)
    versions, replaced_by = _behind(history, group, reads, start, done, skew)
    if skew or history.execution.derive(unordered_calls).any():
        for missed, first_missed in _behind_in_sessions(history, reads, start, done, skew):
            versions += missed
            replaced_by = np.where((replaced_by < 0) & (missed > 0), first_missed, replaced_by)
    return Staleness(
        history=history,
        reads=reads,
        versions=versions,
        replaced_by=replaced_by,
        done_by=done_by,
        start=start,
        end=end,
        done=done,
        early=early,
        clock=_clock(history.execution),
        skew_ns=bound,
    )


def _clock(execution: Execution) -> str | None:
    """The column for measuring time.

    It is the one that orders the history, or a clock recorded along with the index.
    """
    own = execution.operations.real_time.column
    if own == "index":
        return physical_clock(execution.trace) or None
    return own


def _done(source: Int64, write: Bool, end: Int64, reads: Int64) -> tuple[Int64, Int64]:
    """When each write was certainly done, and the entry whose end shows it."""
    # A write is done when it ends, or when a read of its value ends, whichever is first.
    done = np.where(write, end, NEVER)
    reads = reads[source[reads] >= 0]
    np.minimum.at(done, source[reads], end[reads])

    shows_itself = write & (end == done) & (done != NEVER)
    shown_by = np.where(shows_itself, np.arange(len(end)), -1)

    # The last assignment to a position wins, so reversing the reads keeps the first.
    ends_first = end[reads] == done[source[reads]]
    witnesses = reads[ends_first & (shown_by[source[reads]] < 0)][::-1]
    shown_by[source[witnesses]] = witnesses
    return done, shown_by


def _behind(
    history: SessionHistory,
    group: NDArray[np.int32],
    reads: Int64,
    start: Int64,
    done: Int64,
    skew: int,
) -> tuple[Int64, Int64]:
    """How many versions each read is behind, and the first of those writes to be done, or -1.

    group: shape (n,). A read is compared with the writes of its group.
    """
    sessions = history.sessions
    writes = np.flatnonzero(sessions.write)
    versions = np.zeros(len(reads), np.int64)
    replaced_by = np.full(len(reads), -1)
    if not len(writes) or not len(reads):
        return versions, replaced_by
    writes = writes[order_by(group[writes], start[writes])]
    write_group = group[writes]

    # The writes[first:last] began after a read's source was done, so they are certainly newer.
    source = sessions.source[reads].astype(np.int64)
    source_done = np.where(source >= 0, done[source], -(2**63))
    first = _after(write_group, start[writes], group[reads], _later(source_done, skew))
    last = _begins(write_group, int(group.max()) + 1)[group[reads] + 1]

    # The read is stale if one of them was done before it began.
    read_start = start[reads]
    done_first = _first_done(write_group, done[writes])
    newer = np.where(first < last, done_first[np.minimum(first, len(writes) - 1)], -1)
    newer_done = _later(done[writes[np.maximum(newer, 0)]], skew)
    stale = np.flatnonzero((newer >= 0) & (newer_done < read_start))
    replaced_by[stale] = writes[newer[stale]]
    if not len(stale):
        return versions, replaced_by

    stale = stale[order_by(read_start[stale])]
    by_done = order_by(done[writes])
    missed = np.zeros(len(stale), np.int64)
    kernels("consistency.staleness", work=2 * len(sessions)).versions_between(
        _later(done[writes[by_done]], skew),
        by_done,
        read_start[stale],
        first[stale],
        last[stale],
        missed,
        len(writes),
    )
    versions[stale] = missed
    return versions, replaced_by


def _behind_in_sessions(
    history: SessionHistory, reads: Int64, start: Int64, done: Int64, skew: int
) -> Iterator[tuple[Int64, Int64]]:
    """Yields how many more writes each read missed by a client's own order, and the first one.

    A client's writes of a key form a chain, and a read has missed a stretch of it. In the writer's
    chain, that begins right after the read's source. In the reader's, it lasts until the read.
    """
    sessions = history.sessions
    operations = history.operations
    is_unordered = out_of_turn(history.execution.trace, operations, 0)
    is_unordered[sessions.overlapping] = True
    is_sequential = ~isin(sessions.process, operations.process[is_unordered])[sessions.session]
    is_link = sessions.write & ~sessions.open & is_sequential & (start != BEGINNING)
    writes = np.flatnonzero(is_link)
    if not len(writes) or not len(reads):
        return
    chain = _group_by_key_and_session(history)
    writes = writes[order_by(chain[writes])]
    links = chain[writes]
    link_done = _later(done[writes[_first_done(links, done[writes])]], skew)

    source = sessions.source[reads].astype(np.int64)
    source_done = _later(np.where(source >= 0, done[source], -(2**63)), skew)
    has_writer = (source >= 0) & is_link[source]
    has_other_writer = has_writer & (chain[source] != chain[reads])
    for own, counts in ((chain[reads], True), (chain[source], has_other_writer)):
        first = _after(links, start[writes], own, source_done)
        last = _after(links, link_done, own, start[reads], strictly=False)
        by_clock = np.maximum(last - first, 0)
        is_writer = has_writer & (own == chain[source])
        first = np.where(is_writer, _after(links, writes, own, source), first)
        last = np.where(own == chain[reads], _after(links, writes, own, reads), last)
        missed = np.where(counts, np.maximum(last - first - by_clock, 0), 0)
        yield missed, writes.take(first, mode="clip")


def _group_by_key_and_session(history: SessionHistory) -> NDArray[np.int32]:
    sessions = history.sessions
    key_and_session = sessions.key.astype(np.int64) * sessions.count + sessions.session
    return factorize(key_and_session)[1].astype(np.int32)


def _later(time: Int64, skew: int) -> Int64:
    if not skew:
        return time
    return np.where(time > NEVER - skew, NEVER, np.where(time == -(2**63), time, time + skew))


def _after(
    group: NDArray[np.int32],
    time: Int64,
    wanted: NDArray[np.int32],
    when: Int64,
    strictly: bool = True,
) -> Int64:
    """The first position of the wanted group after `when`, or the group's end.

    The list must be sorted by group and time.

    strictly: if false, a time equal to `when` also counts as after it.
    """
    begins = _begins(group, int(wanted.max(initial=-1)) + 1)
    out = np.empty(len(wanted), np.int64)
    run = kernels("consistency.staleness", work=len(wanted) * len(group).bit_length())
    run.first_after(begins, time, wanted, when, strictly, out)
    return out


def _begins(group: NDArray[np.signedinteger[Any]], groups: int) -> Int64:
    """Where each group begins in a sorted list, followed by the end of the last group."""
    begins = np.zeros(max(groups, int(group[-1]) + 1 if len(group) else 0) + 1, np.int64)
    np.cumsum(np.bincount(group, minlength=len(begins) - 1), out=begins[1:])
    return begins


def _first_done(key: NDArray[np.int32], done: Int64) -> Int64:
    """For each position, the write that is done first among those from there to the end of its key.

    O(n log n).
    """
    n = len(done)
    rank = inverse_permutation(order_by(done))
    # Take suffix minima of the ranks. An offset that grows with the key keeps the keys apart.
    shifted = rank + key.astype(np.int64) * n
    least = np.minimum.accumulate(shifted[::-1])[::-1] - key.astype(np.int64) * n
    by_rank = inverse_permutation(rank)
    return by_rank[least]
