"""The ledger of a snapshot: what it recorded for each process and channel.

The messages that cross its cut are shown alongside.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from decimal import Decimal
from functools import cached_property

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable_value
from tracekit.checks.snapshot.catalog import RESULTS, Catalog
from tracekit.checks.snapshot.cuts import are_logged_last, possible_triggers
from tracekit.checks.snapshot.recorded import EVERY_SENDER, Parts
from tracekit.checks.snapshot.totals import Sums
from tracekit.checks.snapshot.traffic import UNRECORDED, Notes
from tracekit.results import CheckResult

MAX_EXPLAINED = 20
"""The most surplus messages of a channel that are looked up in the run."""
MISSING = "is missing: it was in flight, but the channel's state leaves it out"
LOST = "is missing: it was sent before the cut and never received"
IN_BOTH_STATES = (
    "is counted twice: the receiver's state has it, but the sender's state has not sent it"
)
ALREADY_RECEIVED = "is counted twice: in the channel and in the receiver's state"
NOT_YET_SENT = "is counted twice: in the channel and in the sender's state"
LISTED_AGAIN = "is counted twice: the channel's state lists it again"
NEVER_SENT = "is in the channel's state, but no send on this channel is recorded"


@immutable_value
class Entry:
    """A process or a message with its amount, or None if that is not logged.

    `flaw` says how it is miscounted.
    """

    name: str
    amount: int | Decimal | None
    flaw: str = ""


@immutable_value
class Channel:
    """One channel in a snapshot.

    Attributes
    ----------
    sender: None if the state is that of all channels to the receiver.
    is_logged, amount: whether the log has its state, and the amount that the state gives.
    is_listed: whether the state lists its messages. If not, `messages` has those that cross the
        cut.
    flawed: the messages that the snapshot miscounts.
    """

    sender: str | None
    receiver: str
    is_logged: bool
    amount: int | Decimal | None
    is_listed: bool
    messages: tuple[Entry, ...]
    flawed: tuple[Entry, ...] = ()


@immutable_value
class Ledger:
    """What a snapshot recorded.

    Attributes
    ----------
    logged_states: how many of the states are logged.
    in_flight: the sum of the channels, or None if an amount may be missing.
    held: the sum of everything, or None if an amount may be missing or repeated.
    total: what the system always holds, if that is known.
    """

    states: tuple[Entry, ...]
    channels: tuple[Channel, ...]
    logged_states: int
    in_flight: int | Decimal | None
    held: int | Decimal | None
    total: int | Decimal | None


class Ledgers:
    """Builds the ledgers of a run's snapshots from the tables that its checks use."""

    def __init__(self, catalog: Catalog, checks: Sequence[CheckResult]) -> None:
        self.catalog = catalog
        self.r = catalog.r
        self.s = s = catalog.s
        self.sums = Sums(self.r)
        self.scale = self.sums.amounts.scale
        self.has_algorithm = any(check.check != RESULTS for check in checks)
        by_clocks = (
            any(check.method == "vector clocks" for check in checks) and len(s.computation) > 0
        )
        is_printed_at_exit = by_clocks and are_logged_last(s, s.notes["sender_recorded"].at)
        self._is_placed = ~s.present("snapshot.process") & (not is_printed_at_exit)

    def find_cut(self, states: Parts) -> Int64:
        """Shape (names,): the first event that each process's state excludes.

        It is `UNRECORDED` if that is unknown.
        """
        placed = states[self._is_placed[states.at]].by("at").first("sender")
        cut = np.full(len(self.s.names), UNRECORDED)
        cut[placed.sender] = self.s.end_of_state(placed.at)
        return cut

    def build(self, number: int, is_violated: bool) -> Ledger:
        """Builds one ledger. Messages are blamed only in a snapshot that a check found violated."""
        r = self.r
        row = self.catalog.row[number]
        states = self.catalog.select(r.states, number)
        entries = []
        for process in np.flatnonzero(r.members):
            positions = states.at[states.sender == process].tolist() or [UNRECORDED]
            entries += [Entry(self.s.names[process], self._amount_at(at)) for at in positions]
        channel_states = self.catalog.select(r.channel_states, number)
        channels = tuple(self._list_channels(channel_states, self.find_cut(states), is_violated))

        omits_empty = not self.has_algorithm and self.sums.omits_empty_channels
        amounts = [channel.amount for channel in channels if channel.is_logged or not omits_empty]
        in_flight = None
        held = None
        if self.s.logs_channels and None not in amounts and row >= 0:
            in_flight = sum(filter(None, amounts))
            if self.sums.is_summed[row]:
                held = self.scale.amount(self.sums.held[row])
        totals = self.sums.amounts.totals
        total = self.scale.amount(totals[0]) if len(totals) == 1 else None
        return Ledger(tuple(entries), channels, len(states), in_flight, held, total)

    def _amount_at(self, at: int) -> int | Decimal | None:
        return (
            self.scale.amount(self.sums.value[at])
            if at < UNRECORDED and self.sums.stated[at]
            else None
        )

    def _list_channels(self, logged: Parts, cut: Int64, is_violated: bool) -> Iterator[Channel]:
        has_all_sends = not self.s.computation.stray.any()
        forward, backward = self._find_crossings(cut)
        for sender, receiver in zip(self.r.sender.tolist(), self.r.receiver.tolist(), strict=True):
            in_flight = self._keep_channel(forward, sender, receiver)
            early = self._keep_channel(backward, sender, receiver)
            has_cut = (
                sender not in (EVERY_SENDER, receiver)
                and max(cut[sender], cut[receiver]) < UNRECORDED
            )
            positions = logged.at[(logged.sender == sender) & (logged.receiver == receiver)]
            for at in positions.tolist() or [UNRECORDED]:
                channel = self._read_channel(sender, receiver, at, in_flight)
                flawed = [self._enter(message, IN_BOTH_STATES) for message in early if is_violated]
                if is_violated and has_cut and self._is_comparable(channel, receiver, in_flight):
                    flawed += self._find_missing(channel, in_flight)
                    if channel.is_listed and has_all_sends:
                        flawed += self._find_surplus(channel, in_flight, cut)
                yield replace(channel, flawed=tuple(flawed))

    def _find_crossings(self, cut: Int64) -> tuple[Int64, Int64]:
        """Returns the messages in flight at a cut, and those it has as received but not sent."""
        s = self.s
        sender, receiver = s.channel_ends
        c = Notes(sender, sender, sender, receiver)[
            np.maximum(cut[sender], cut[receiver]) < UNRECORDED
        ]
        early = s.traffic.early(c, cut[c.sender], cut[c.receiver])[1]
        if not self.has_algorithm:
            early = early[~self._may_trigger[s.computation.received[early]]]
        return s.in_flight(c, cut[c.sender], cut[c.receiver])[1], early

    def _keep_channel(self, numbers: Int64, sender: int, receiver: int) -> Int64:
        messages = self.s.computation
        is_from_sender = (messages.sender[numbers] == sender) | (sender == EVERY_SENDER)
        kept: Int64 = numbers[is_from_sender & (messages.receiver[numbers] == receiver)]
        return kept

    def _read_channel(self, sender: int, receiver: int, at: int, in_flight: Int64) -> Channel:
        s = self.s
        is_logged = at < UNRECORDED
        is_listed = is_logged and bool(s.sizes(np.array([at]))[0] >= 0)
        if is_listed:
            by_name = {entry.name: entry for entry in map(self._enter, in_flight)}
            names = s.listed_names(np.array([at])).fill_null("").to_pylist()
            messages = [by_name.get(name, Entry(name, None)) for name in names]
        else:  # A message whose receipt is not logged may have arrived before the cut.
            messages = list(
                map(self._enter, in_flight[s.computation.received[in_flight] < UNRECORDED])
            )
        name = None if sender == EVERY_SENDER else s.names[sender]
        return Channel(
            name, s.names[receiver], is_logged, self._amount_at(at), is_listed, tuple(messages)
        )

    def _is_comparable(self, channel: Channel, receiver: int, in_flight: Int64) -> bool:
        """Whether a channel's state is empty, or names its messages as the run does."""
        if not channel.is_listed:
            return channel.amount == 0 and bool((self.sums.amounts.carried[in_flight] > 0).all())
        if not channel.messages:
            return True
        return bool(self.s.lists_names[receiver] and self._has_name[in_flight].all())

    def _find_missing(self, channel: Channel, in_flight: Int64) -> Iterator[Entry]:
        listed = Counter(entry.name for entry in channel.messages if channel.is_listed)
        for message, is_lost in zip(in_flight, isin(in_flight, self.s.lost), strict=True):
            entry = self._enter(message, LOST if is_lost else MISSING)
            listed[entry.name] -= 1
            if listed[entry.name] < 0 and (
                is_lost or self.s.computation.received[message] < UNRECORDED
            ):
                yield entry

    def _find_surplus(self, channel: Channel, in_flight: Int64, cut: Int64) -> Iterator[Entry]:
        sender = self.s.codes[str(channel.sender)]
        receiver = self.s.codes[channel.receiver]
        present = Counter(self._enter(message).name for message in in_flight)
        surplus = Counter(entry.name for entry in channel.messages) - present
        for name in list(surplus)[:MAX_EXPLAINED]:
            named = np.flatnonzero(pc.equal(self._names, name).to_numpy(zero_copy_only=False))
            named = self._keep_channel(named, sender, receiver)
            if not len(named):
                yield Entry(name, None, NEVER_SENT)
            elif name in present:
                yield self._enter(named[0], LISTED_AGAIN)
            elif self.s.computation.at[named[0]] >= cut[sender]:
                yield self._enter(named[0], NOT_YET_SENT)
            else:
                yield self._enter(named[0], ALREADY_RECEIVED)

    def _enter(self, message: int, flaw: str = "") -> Entry:
        amounts = self.sums.amounts
        name = (
            self._names[message].as_py()
            or f"sent at {self.s.event(self.s.computation.at[message])}"
        )
        return Entry(
            name,
            self.scale.amount(amounts.carried[message]) if amounts.is_carried[message] else None,
            flaw,
        )

    @cached_property
    def _names(self) -> pa.StringArray:
        return self.s.names_of(self.s.computation).fill_null("")

    @cached_property
    def _has_name(self) -> Bool:
        return self.s.has_name(self.s.computation)

    @cached_property
    def _may_trigger(self) -> Bool:
        return possible_triggers(self.s)
