"""Collects what one window of a Raft run hands on.

Everything here is by position in the timeline, and not by row.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.analysis.parts.splitter import Carry, Forgotten, Window
from tracekit.base.arrays import Bool, Int64, combine_codes, concat, mask_of, order_by
from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.view import Raft
from tracekit.trace.schema import Kind


class Handover:
    """The choices so far.

    Attributes
    ----------
    new: which events no earlier window had.
    last: each process's last event.
    positions: the position of each row.
    send_of: the send of each receive; -1 elsewhere.
    kept: the events to hand on.
    known_by: kept events of which it also matters who has heard of them.
    blank: see `Carry`.
    """

    def __init__(self, window: Window) -> None:
        self.window = window
        self.raft = window.execution.derive(Raft)
        self.new = window.new[self.raft.rows]
        self.last = np.flatnonzero(np.roll(self.raft.first, -1))
        self.positions = self.raft.positions
        sent = window.execution.messages.send_of[self.raft.rows]
        self.send_of = np.where(sent >= 0, self.positions[sent], -1)
        self.kept, self.known_by = np.zeros((2, len(self.new)), np.bool_)
        self.blank: dict[str, Bool] = {}
        self._touches: dict[Forgotten, Bool] = {}
        self._retract: dict[str, Bool | None] = {}
        self._doubts: dict[str, Statement] = {}
        self.keep(self.last, self.raft.first)

    @property
    def is_partial(self) -> bool:
        """Whether some event of the run is not in this window."""
        return self.window.forgot or not self.window.final

    def keep(self, *events: Int64 | Bool) -> None:
        """Hands on events, given as positions or as masks."""
        for some in events:
            self.kept[some] = True

    def keep_with_future(self, *events: Int64 | Bool) -> None:
        """Hands on events, and the messages by which each process has heard of them."""
        for some in events:
            self.kept[some] = self.known_by[some] = True

    def keep_context(self, changes: Bool) -> None:
        """Hands on, for each kept event, the latest of these changes.

        Its state then stays what it was.
        """
        self.keep(self.latest(changes, np.flatnonzero(self.kept)))

    def keep_causes(self) -> None:
        """Adds the sends of the kept receives, and the events that give all kept ones their state.

        Call it last.
        """
        raft = self.raft
        self.keep(self.send_of[self.kept & (self.send_of >= 0)])
        needs_commit = self.kept & (
            ~raft.kind(Kind.SEND)
            | raft.present("raft.commit")
            | raft.named("raft.install_snapshot")
        )
        self.keep(self.latest(self.changes(raft.commit), np.flatnonzero(needs_commit)))
        for changes in (raft.restart, self.changes(raft.role), self.changes(raft.term)):
            self.keep_context(changes)
        self.keep(self.send_of[self.kept & (self.send_of >= 0)])

    def latest(self, events: Bool, at: Int64 | None = None) -> Int64:
        """The last of `events` in the process of each of `at`, up to that position.

        By default, up to its end.
        """
        at = self.last if at is None else at
        among = np.flatnonzero(events)
        positions = concat(among, -1)[np.searchsorted(among, at, side="right") - 1]
        latest: Int64 = positions[
            (positions >= 0) & (self.raft.process[positions] == self.raft.process[at])
        ]
        return latest

    def peaks(self, values: Int64) -> Int64:
        """Where each process first has its highest value, unless that is negative."""
        starts = np.flatnonzero(self.raft.first)
        highest = np.repeat(np.maximum.reduceat(values, starts), self.last + 1 - starts)
        at = np.flatnonzero((values == highest) & (highest >= 0))
        peaks: Int64 = at[np.diff(self.raft.process[at], prepend=-1) != 0]
        return peaks

    def changes(self, values: NDArray[Any]) -> Bool:
        """Where a value differs from the one before."""
        changes: Bool = values != self.raft.before(values)
        return changes

    def highest(self, values: Int64, events: Bool | None = None) -> Int64:
        """Shape (names,): each process's highest value, at these events or at all; -1 if none."""
        values = values if events is None else np.where(events, values, -1)
        highest = np.full(len(self.raft.names), -1)
        highest[self.raft.process[self.last]] = np.maximum.reduceat(
            values, np.flatnonzero(self.raft.first)
        )
        return highest

    def doubt(self, forgotten: Forgotten, at: Int64, also_exempt: tuple[str, ...] = ()) -> None:
        """Notes that the new ones among some events touch something that the window lacks.

        also_exempt: further rules that can do without it, in this run.
        """
        at = at[self.new[at]]
        if len(at):
            forgotten = replace(forgotten, exempt=(*forgotten.exempt, *also_exempt))
            touching = self._touches.setdefault(forgotten, np.zeros(len(self.new), np.bool_))
            touching[self.raft.rows[at]] = True

    def doubt_forgotten(
        self, forgotten: Forgotten, at: Int64, also_exempt: tuple[str, ...] = ()
    ) -> None:
        """Like `doubt`, for events that refer to something old.

        It cannot be missing before anything is forgotten.
        """
        if self.window.forgot:
            self.doubt(forgotten, at, also_exempt)

    def give_up(self, rules: Iterable[str], why: str) -> None:
        """Notes that windows cannot show that these rules hold. They may still find violations."""
        self._doubts |= {rule: Statement(Why.OTHER_PART, why) for rule in rules}

    def retract(self, rules: Iterable[str], events: Bool | None = None) -> None:
        """Notes that the new events may explain earlier violations of these rules.

        They may do so at some events, or anywhere.
        """
        for rule in rules:
            if self._retract.get(rule, True) is not None:
                self._retract[rule] = None if events is None else self._by_row(events)

    def carry(self) -> Carry:
        """The result, by row."""
        blank = {name: self._by_row(events & self.kept) for name, events in self.blank.items()}
        return Carry(
            self._by_row(self.kept),
            touches=self._touches,
            blank=blank,
            retract=self._retract,
            doubts=self._doubts,
        )

    def _by_row(self, events: Bool) -> Bool:
        return mask_of(self.raft.rows[events], len(events))


def rank_from_top(values: Int64, *groups: Int64) -> Int64:
    """For each value, how many distinct higher ones its group has. O(n log n)."""
    group = combine_codes(*groups) if groups else np.zeros(len(values), np.int64)
    order = order_by(group, values)[::-1]
    rank = np.empty(len(values), np.int64)
    begins = np.diff(group[order], prepend=-1) != 0
    distinct = np.cumsum(begins | (np.diff(values[order], prepend=-1) != 0))
    rank[order] = distinct - np.maximum.accumulate(np.where(begins, distinct, 0))
    return rank
