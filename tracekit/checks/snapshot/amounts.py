"""The conserved quantity of a system.

This covers how much of it messages and recorded states hold, and its total.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property

import numpy as np
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import listed
from tracekit.checks.snapshot.reading import INIT, Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED
from tracekit.execution import Execution


class Amounts:
    """The amounts in a trace.

    Attributes
    ----------
    carried, is_carried: by message of the computation, its amount and whether either end records
        one.
    """

    def __init__(self, execution: Execution) -> None:
        self.s = s = execution.derive(Snapshots)
        value = s.numbers("snapshot.value")
        stated = s.present("snapshot.value")
        messages = s.computation
        self.is_carried = stated[messages.at] | stated[messages.end]
        self.carried = (
            np.where(stated[messages.at], value[messages.at], value[messages.end]) * self.is_carried
        )

    @cached_property
    def recorded(self) -> tuple[Int64, Bool]:
        """Shape (n,): what each recorded state holds, and whether that is known.

        A channel holds what it lists.
        """
        s = self.s
        value = s.numbers("snapshot.value").copy()
        stated = s.present("snapshot.value").copy()
        at = s.notes["channel_recorded"].at
        at = at[~stated[at] & (s.sizes(at) >= 0)]
        names = s.names_of(s.computation[self.is_carried])
        message = pc.index_in(s.listed_names(at), value_set=names).fill_null(-1).to_numpy()
        note_of = np.repeat(at, s.sizes(at))
        value[at] = 0
        stated[at] = True
        np.add.at(value, note_of, np.append(self.carried[self.is_carried], 0)[message])
        stated[note_of[message < 0]] = False
        return value[self.source], stated[self.source]

    @cached_property
    def source(self) -> Int64:
        """Shape (n,): the event that gives the amount of each state.

        A process may leave that to a collector.
        """
        s = self.s
        alike = s.reports[s.present("snapshot.value")[s.reports.at]].per("snapshot", "sender")
        reports = alike.where(np.diff(alike.bounds) == 1).facts
        states = s.notes["sender_recorded"]
        source = np.arange(len(s.rows))
        state, report = states.join(reports, "snapshot", "sender")
        source[states.at[state]] = reports.at[report]
        return source

    @cached_property
    def never_negative(self) -> bool:
        """Whether no amount is negative, so that an unlogged part can only add to a sum."""
        return bool((self.s.numbers("snapshot.value")[self.s.present("snapshot.value")] >= 0).all())

    def why_no_total(self) -> Iterator[Statement]:
        """Why the total is not known, although the run tries to give it."""
        process = self.unexplained
        if process is not None:
            name = self.s.names[process]
            why = (
                f"the balances of {name} do not follow from what it sends and receives "
                "(snapshot.balance)"
            )
            yield Statement(Why.CONTRADICTORY, f"{why}, so the total is not known (snapshot.total)")
        if len(self.totals) > 1:
            totals = listed([f"{total:,}" for total in self.totals[:3]])
            yield Statement(Why.CONTRADICTORY, f"snapshot.total differs: {totals}")

    @cached_property
    def totals(self) -> Int64:
        """The declared totals, or else the one that the balances give.

        More than one is a contradiction.
        """
        s = self.s
        declared: Int64 = unique(s.numbers("snapshot.total")[s.present("snapshot.total")])
        if len(declared) or self._initial is None:
            return declared
        process, balance = self._initial
        return np.array([balance.sum()]) if len(unique(process)) == len(process) else declared

    @property
    def unexplained(self) -> int | None:
        """A process whose balances do not follow from its messages.

        It is returned only if that leaves the total unknown.
        """
        if len(self.totals) or self._initial is None:
            return None
        process = self._initial[0]
        return int(process[np.argmax(np.diff(process) == 0)])

    @cached_property
    def _initial(self) -> tuple[Int64, Int64] | None:
        """Each process with each initial balance that its events imply.

        The result is None unless all members have one.
        """
        s = self.s
        messages = self.s.computation
        stated = s.present("snapshot.balance")
        if not stated.any() or messages.stray.any():
            return None

        at_start = stated & s.named(INIT)
        members = np.flatnonzero(s.members)
        shows_transfers = len(messages) > 0 and self.is_carried.all()
        if np.array_equal(unique(s.process[at_start]), members):
            stated = at_start
        elif not shows_transfers or not np.array_equal(unique(s.process[stated]), members):
            return None

        change = np.zeros(len(stated), np.int64)
        received = messages.received < UNRECORDED
        change[messages.at] -= self.carried
        change[messages.received[received]] += self.carried[received]
        gained = np.cumsum(change)
        gained -= (gained - change)[s.begin]

        # A line may show the balance after its event, or before it.
        readings = (s.numbers("snapshot.balance") - gained + early for early in (0, change))
        pairs = min(
            (np.unique(np.stack([s.process, r])[:, stated], axis=1) for r in readings), key=np.size
        )
        return pairs[0], pairs[1]
