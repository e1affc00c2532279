"""Decides whether a replica's last recorded state is the one in which it ended.

Logs show states now and then, at each change, or once at the end. So a difference between last
states proves nothing until each of them is known to be final::

    east   {fig} ---- {fig, plum} ---------------- {fig, plum}
    west   {plum} ------------------ {plum}                       final, if it came late enough
    north  {plum}                                                 may have changed unseen
                      |<- settle ->|
"""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, inverse_permutation, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.convergence.final_reads import SETTLE, find_writes
from tracekit.checks.consistency.convergence.members import TOGETHER_NS, find_departures, find_gone
from tracekit.checks.consistency.convergence.states.replicas import RESET, Replicas
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.real_time import RealTime
from tracekit.order.faults.episodes import FAULTS, episodes
from tracekit.order.physical_clocks.shared_clock import MAX_READING
from tracekit.trace.schema import Kind

LONG_AGO = -2 * MAX_READING
LASTING = ("kill", "pause", "disconnect")
"""Faults that last until the end, in a run that never repairs one."""


@immutable
class LastStates(Facts):
    """Each replica's last state for each key.

    Attributes
    ----------
    key: a dense code. Whole states have one of their own.
    value: a code that is equal for equal states of a key.
    since: the position from which the replica has recorded this state.
    before: the position of its record before that, or -1.
    """

    key: Int64
    value: Int64
    since: Int64
    before: Int64


class Settling:
    """When the last states were recorded, compared with whatever could change them.

    Attributes
    ----------
    time: by position, the reading of a clock that all replicas share within `skew`; else None.
    rank: by position, the order of the events. All are 0 if it is not known.
    """

    def __init__(self, replicas: Replicas, last: LastStates) -> None:
        self.replicas = replicas
        self.last = last
        self.key_count = int(last.key.max()) + 1
        self.ends_idle = bool(replicas.trace.run.quiescent)
        self.settle = replicas.trace.run.bounds.get(SETTLE)
        self.real_time = RealTime(replicas, np.flatnonzero(replicas.is_state))
        self.skew = self.real_time.skew.largest(np.arange(len(replicas.trace.processes)))

        self.time: Int64 | None = None
        self.rank = np.zeros(len(replicas.rows), np.int64)
        source = replicas.trace.get("source")
        if self.real_time.clock and self.skew < MAX_READING:
            self.time = np.where(self.real_time.known, self.real_time.reading, LONG_AGO)
            self.rank = inverse_permutation(order_by(self.time, replicas.rows))
        elif source is None or len(unique(source.array[replicas.rows[last.at]])) < 2:
            self.rank = replicas.rows

    @property
    def is_declared(self) -> bool:
        """Whether the run says that the replicas had time to converge."""
        return self.ends_idle or self.settle is not None

    @cached_property
    def is_outdated(self) -> Bool:
        """Which states the replica's own log shows to be stale."""
        replicas = self.replicas
        at = self.last.at
        forgets = replicas.named(RESET) | replicas.kind(Kind.RESTART)
        changes = replicas.is_delivery & (replicas.update < 0)
        changes[replicas.deliveries.at] = True

        # An update need not touch every key, so any later state accounts for it.
        latest = np.full(len(replicas.names), -1)
        np.maximum.at(latest, replicas.process[at], at)
        has_changed = replicas.next_event(changes, latest[replicas.process[at]]) >= 0
        ends_early = replicas.among(replicas.gaps.early_ends)[replicas.process[at]]
        return has_changed | ends_early | (replicas.next_event(forgets, at) >= 0)

    @cached_property
    def has_every_change(self) -> Bool:
        """Which states are of a replica that is declared to record all its changes."""
        replicas = self.replicas
        return replicas.among(replicas.gaps.declared_all)[replicas.process[self.last.at]]

    def follows_writes(self) -> Bool:
        """Which states were recorded after the last write of their key had begun."""
        key = self.last.key
        rank = self.rank[self.last.at]
        last_write = self._last_write(self.rank, ended=False)[key]
        is_answered = self._by_key(key, rank)[key] >= last_write
        return (rank >= last_write) | (self.has_every_change & is_answered)

    def lasting_fault(self) -> int | None:
        """The row of a fault that is never repaired, and may keep the replicas apart."""
        at = self._faults[order_by(self.rank[self._faults])]
        for episode in episodes(self.replicas.trace, self.replicas.rows[at].tolist()):
            if episode.end is None or (episode.end == episode.start and episode.state in LASTING):
                return episode.start
        return None

    def is_final(self) -> Bool:
        """Which states were recorded late enough for a difference to be a violation."""
        return self.is_late() & (self.lasting_fault() is None)

    def is_late(self) -> Bool:
        """Which states were recorded after the replicas had had their time to settle."""
        if not self.is_declared:
            return np.zeros(len(self.last), np.bool_)
        if self.time is not None and self.settle is not None:
            is_late = self._is_late_by_clock(self.time, min(self.settle, MAX_READING))
        else:
            is_late = self._is_late_by_order() & self.ends_idle
        return (is_late | (self.has_every_change & self.ends_idle)) & ~self.is_outdated

    def find_gone(self) -> set[str]:
        """Returns the replicas that crashed for good or left before they had to agree."""
        replicas = self.replicas
        moment = self.rank if self.time is None else self.time
        departures = find_departures(replicas.trace, moment[replicas.positions])
        if not departures:
            return set()
        at = self.last.at[order_by(moment[self.last.at])]
        last_seen = dict(zip(map(replicas.name, at.tolist()), moment[at].tolist(), strict=True))
        gone = find_gone(departures, last_seen, is_timed=self.time is not None)
        if self.time is None or self.settle is None:
            return gone

        last_change = max(moment[self.last.since].max(), self._last_write(moment, ended=True).max())
        due = int(last_change) + self.settle
        if self.has_every_change.all():  # A replica then holds its last state until it departs.
            return {
                name
                for name, time in departures.items()
                if last_seen.get(name, LONG_AGO) <= time < due
            }
        return {name for name in gone if last_seen.get(name, LONG_AGO) < due}

    def _is_late_by_clock(self, time: Int64, settle: int) -> Bool:
        last = self.last
        settled = time[last.at] - settle - self.skew

        # A change happened after the record before it, and before the record that shows it.
        change_seen = self._by_key(last.key, time[last.since])[last.key]
        change_began = self._by_key(last.key, concat(time, LONG_AGO)[last.before])[last.key]
        last_write = self._last_write(time, ended=True)[last.key]
        disturbed = np.where(last_write > LONG_AGO, last_write, change_began)
        disturbed = np.maximum(disturbed, time[self._faults].max(initial=LONG_AGO))

        # Only the declaration says that the system was idle before the very last records.
        end = time[last.at].max()
        is_at_end = time >= end - min(settle, TOGETHER_NS)
        was_busy = (time[last.since[~is_at_end[last.since]]] > end - settle).any()
        is_believed = self.ends_idle & ((last_write > LONG_AGO) | ~was_busy)
        is_current = (settled >= change_seen) | (is_at_end[last.at] & is_believed)
        is_late: Bool = is_current & (settled >= disturbed)
        return is_late

    def _is_late_by_order(self) -> Bool:
        """Without a clock, a state is late if only other last states of its key follow it."""
        replicas = self.replicas
        last = self.last
        is_earlier = replicas.is_state.copy()
        is_earlier[last.at] = False
        key_of = np.zeros(int(replicas.key.max()) + 2, np.int64)
        key_of[replicas.key[last.at]] = last.key
        earlier = self._by_key(key_of[replicas.key[is_earlier]], self.rank[is_earlier])
        disturbed = np.maximum(earlier, self._last_write(self.rank, ended=True))
        last_fault = self.rank[self._faults].max(initial=LONG_AGO)
        is_late: Bool = self.rank[last.at] >= np.maximum(disturbed[last.key], last_fault)
        return is_late

    @cached_property
    def _faults(self) -> Int64:
        return np.flatnonzero(self.replicas.kind(*FAULTS))

    def _last_write(self, moments: Int64, *, ended: bool) -> Int64:
        """Shape (keys,): when the last write that may affect each key began or ended."""
        replicas = self.replicas
        operations = replicas.execution.operations
        writes = np.flatnonzero(find_writes(operations)[0])
        latest = np.full(self.key_count, LONG_AGO)
        if not len(writes):
            return latest

        rows = np.stack([operations.invoke[writes], operations.completion[writes]])
        at = replicas.positions[rows]
        is_known = rows >= 0
        if self.time is not None:
            is_known &= self.real_time.known[at]
        start, end = np.where(is_known, moments[at], LONG_AGO)
        moment = np.maximum(start, end) if ended else np.where(is_known[0], start, end)

        key_of, names = operations.keys
        by_written_key = np.full(len(names), LONG_AGO)
        np.maximum.at(by_written_key, key_of[writes], moment)
        by_name = dict(zip(map(str, names), by_written_key.tolist(), strict=True))
        for key, example in enumerate(self.last.first("key").at.tolist()):
            name = replicas.key_name(example)
            latest[key] = by_name.get(name, LONG_AGO) if name else moment.max()
        without_key = by_name.get(str(None), LONG_AGO)
        return latest.clip(min=without_key)

    def _by_key(self, key: Int64, values: Int64) -> Int64:
        """Shape (keys,): the largest value for each key."""
        largest = np.full(self.key_count, LONG_AGO)
        np.maximum.at(largest, key, values)
        return largest
