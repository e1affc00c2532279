"""The conserved quantity of a system.

This covers how much of it messages and recorded states hold, and its total.

Amounts are added as whole units, such as cents. But a program may round what it prints: three
shares of 100 read 33.33 each. So a difference that rounding can explain decides nothing.
"""

from collections.abc import Iterator
from functools import cached_property

import numpy as np
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import listed
from tracekit.checks.rules.answers import Answers, answer, unless
from tracekit.checks.snapshot.reading import INIT, RECORD, Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED
from tracekit.execution import Execution
from tracekit.trace.values.fixed_point import FixedPoint, decimal_places

TERMS_IN_CHANNEL = 8
"""A channel's amount may be the sum of rounded ones. Their errors mostly cancel, so this many worst
cases cover dozens of messages."""
SHORT_FLOAT = 1e-5
"""The relative precision of ``%g`` and C++ streams, and of a sum of 32-bit floats."""
COINCIDENCE = 1e-4
MAY_BE_ROUNDED = (
    "rounding may explain the difference; print amounts with all their digits, or as whole cents"
)


class Amounts:
    """The amounts in a trace, in the units of `scale`.

    Attributes
    ----------
    carried, is_carried: by message of the computation, its amount and whether either end records
        one.
    """

    def __init__(self, execution: Execution) -> None:
        self.s = s = execution.derive(Snapshots)
        self.scale = FixedPoint(s.trace)
        value, stated = self._read("snapshot.value")
        messages = s.computation
        self.is_carried = stated[messages.at] | stated[messages.end]
        self.carried = (
            np.where(stated[messages.at], value[messages.at], value[messages.end]) * self.is_carried
        )

    def _read(self, field: str) -> tuple[Int64, Bool]:
        units, stated = self.scale.units(field)
        return units[self.s.rows], stated[self.s.rows]

    def show(self, units: int) -> str:
        """Writes an amount for a message."""
        return f"{self.scale.amount(units):,}"

    def is_zero(self, difference: Int64, terms: Int64 | int) -> Answers:
        """Whether two sums are equal, given how many printed amounts went into them."""
        excess = np.abs(difference) - self.scale.noise
        return unless(excess < terms * self._rounding / 2, answer(excess <= 0))

    def terms(self, at: Int64) -> Int64:
        """How many printed amounts each part of a snapshot brings to a comparison with the total.

        A state counts twice, because the total may be the sum of other states.
        """
        in_channel = np.where(self.recorded[0][at] != 0, TERMS_IN_CHANNEL, 0)
        return np.where(self.s.named(RECORD)[at], 2, in_channel)

    @cached_property
    def _rounding(self) -> float:
        """The step to which the program may have rounded its amounts, in units."""
        places = self.scale.places
        if not places:
            return 0
        value, stated = self._read("snapshot.value")

        # Rounding does not make many different amounts end in 0 or 5.
        fractional = unique(value[value % 10**places != 0])
        if not (fractional % 5).any() and 0.2 ** len(fractional) < COINCIDENCE and places <= 2:
            return 0

        # Each sort of line may have its own format.
        steps = [1.0, self.scale.largest * SHORT_FLOAT if places > 2 else 0]
        name = self.s.texts("name")
        for sort in unique(name[stated]):
            own_places = decimal_places(value[stated & (name == sort)] / 10**places)
            if own_places:
                steps.append(10 ** (places - max(own_places, 2)))
        return max(steps)

    @cached_property
    def recorded(self) -> tuple[Int64, Bool]:
        """Shape (n,): what each recorded state holds, and whether that is known.

        A channel holds what it lists.
        """
        s = self.s
        value, stated = self._read("snapshot.value")
        at = s.notes["channel_recorded"].at
        at = at[~stated[at] & (s.sizes(at) >= 0)]
        names = s.names_of(s.computation[self.is_carried])
        message = pc.index_in(s.listed_names(at), value_set=names).fill_null(-1).to_numpy()
        note_of = np.repeat(at, s.sizes(at))
        value[at] = 0
        stated[at] = True
        np.add.at(value, note_of, concat(self.carried[self.is_carried], 0)[message])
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
        return bool((self._read("snapshot.value")[0] >= 0).all())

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
            totals = listed([self.show(total) for total in self.totals[:3]])
            yield Statement(Why.CONTRADICTORY, f"snapshot.total differs: {totals}")

    @cached_property
    def totals(self) -> Int64:
        """The declared totals, or else the one that the balances give.

        More than one is a contradiction.
        """
        total, stated = self._read("snapshot.total")
        declared: Int64 = unique(total[stated])
        if len(declared) and int(declared[-1]) - int(declared[0]) <= self.scale.noise:
            return declared[:1]
        if len(declared) or self.initial is None:
            return declared
        process, balance = self.initial
        return np.array([balance.sum()]) if len(unique(process)) == len(process) else declared

    @property
    def unexplained(self) -> int | None:
        """A process whose balances do not follow from its messages.

        It is returned only if that leaves the total unknown.
        """
        if len(self.totals) or self.initial is None:
            return None
        process = self.initial[0]
        return int(process[np.argmax(np.diff(process) == 0)])

    @cached_property
    def initial(self) -> tuple[Int64, Int64] | None:
        """Each process with each initial balance that its events imply.

        The result is None unless all members have one.
        """
        s = self.s
        messages = self.s.computation
        balance, stated = self._read("snapshot.balance")
        if not stated.any() or messages.stray.any():
            return None

        at_start = stated & s.named(INIT)
        members = np.flatnonzero(s.members)
        shows_transfers = len(messages) > 0 and self.is_carried.all()
        if np.array_equal(unique(s.process[at_start]), members):
            stated = at_start
        elif not shows_transfers or not np.array_equal(unique(s.process[stated]), members):
            return None

        # A line may show the balance after its event, or before it.
        readings = (balance - self.gained - late for late in (self._change, 0))
        pairs = min((self._distinct(s.process[stated], r[stated]) for r in readings), key=np.size)
        return pairs[0], pairs[1]

    def _distinct(self, process: Int64, balance: Int64) -> Int64:
        """Shape (2, k): the pairs of a process and a balance that differ by more than noise."""
        pairs = np.unique(np.stack([process, balance]), axis=1)
        is_new = (np.diff(pairs[0]) > 0) | (np.diff(pairs[1]) > self.scale.noise)
        return pairs[:, concat(True, is_new)]

    @cached_property
    def _change(self) -> Int64:
        """Shape (n,): what each event adds to its process's balance."""
        messages = self.s.computation
        change = np.zeros(len(self.s.rows), np.int64)
        received = messages.received < UNRECORDED
        change[messages.at] -= self.carried
        change[messages.received[received]] += self.carried[received]
        return change

    @cached_property
    def gained(self) -> Int64:
        """Shape (n,): what the process has received before each event, less what it has sent."""
        running = np.cumsum(self._change) - self._change
        gained: Int64 = running - running[self.s.begin]
        return gained
