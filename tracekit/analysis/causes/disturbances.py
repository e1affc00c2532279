"""The faults, restarts and elections that lie between a write and the read that missed it."""

from collections.abc import Collection
from functools import cached_property
from typing import NamedTuple

import numpy as np

from tracekit.analysis.causes.calls import Call
from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.words import duration, listed
from tracekit.checks.leaders.check import leaderships
from tracekit.checks.leaders.reigns import Reign
from tracekit.checks.leaders.roles import has_leaders
from tracekit.execution import Execution
from tracekit.order.faults.episodes import FAULTS, Episode, episodes
from tracekit.order.precedence.real_time import axis_clock, physical_clock
from tracekit.trace.schema import Kind

STATES = {
    "disconnect": "disconnected",
    "crash": "down",
    "kill": "down",
    "pause": "paused",
    "slow": "slow",
    "delay": "behind a slow link",
}
OUTAGES = ("crash", "kill")
NOUNS = {"kill": "crash", "slow": "slowdown"}
MAX_EVENTS = 100_000
MAX_NAMED = 3


class Disturbance(NamedTuple):
    """A fault or an election.

    Attributes
    ----------
    row: the event at which it began.
    clause: what happened, such as ``n2 was paused``.
    down: the process that it took down, if any.
    """

    row: int
    clause: str
    down: str | None = None


class Disturbances:
    """A run's faults and elections, on the calls' clock or else in the recorder's order."""

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        self.trace = execution.trace
        self.is_timed = bool(physical_clock(self.trace))
        self.clock = self.trace.get(axis_clock(self.trace))

    @cached_property
    def episodes(self) -> list[Episode]:
        """The faults that last, in the order of their starts.

        Single lost messages are not among them.
        """
        return episodes(
            self.trace,
            self._in_order(self.trace.is_kind(*FAULTS) & ~self.trace.named("fault.drop")),
        )

    def _in_order(self, chosen: Bool) -> list[int]:
        if self.clock is None:
            return []
        rows = np.flatnonzero(chosen & self.clock.filled)[:MAX_EVENTS]
        ordered: list[int] = rows[order_by(self.clock.array[rows], rows)].tolist()
        return ordered

    def between(self, first: int, last: int, servers: Collection[str]) -> list[Disturbance]:
        """What disturbed some servers between two events."""
        if self.clock is None or not self.clock.has(np.array([first, last])).all():
            return []
        since, until = self.clock.array[[first, last]]
        if since > until:
            return []
        faults = [
            one
            for one in self.episodes
            if affects(one, servers) and self.overlaps(one, since, until)
        ]
        last_of_each = {(one.state, one.process): one for one in faults}
        disturbances = [_fault(one) for one in last_of_each.values()]
        elected = [reign for reign in self.reigns if reign.began_between(since, until)]
        disturbances += [_election(reign) for reign in elected[-1:]]
        without_repeats = {one.clause: one for one in disturbances}
        return list(without_repeats.values())[-MAX_NAMED:]

    def by_phase(
        self, write: Call, read: Call, servers: Collection[str]
    ) -> dict[str, list[Disturbance]]:
        """What disturbed some servers between a write's start and a read's end.

        The result is keyed by the words that say when.
        """
        everything = self.between(write.invoke, read.completion, servers)
        phases = {
            "Between the write and the read": (write.completion, read.invoke),
            "During the write": (write.invoke, write.completion),
            "During the read": (read.invoke, read.completion),
        }
        left = {one.clause for one in everything}
        by_phase = {}
        for words, (first, last) in phases.items():
            by_phase[words] = [
                one for one in self.between(first, last, servers) if one.clause in left
            ]
            left -= {one.clause for one in by_phase[words]}
        return by_phase

    def list_all(self) -> list[tuple[Disturbance, int | None, bool]]:
        """Lists each election, fault and end of a fault.

        Each comes with the row up to which it lasts, and whether it is an election.
        """
        starts = {one.start for one in self.episodes}
        faults = [(_fault(one), one.end, False) for one in self.episodes]
        ends = {
            one.end: _ending(one)
            for one in self.episodes
            if one.end is not None and one.end not in starts
        }
        faults += [(Disturbance(row, clause), row, False) for row, clause in ends.items()]
        return faults + [(_election(reign), reign.first_row, True) for reign in self.reigns]

    def overlaps(self, episode: Episode, since: Int64, until: Int64) -> Bool:
        """Whether a fault was in force at some time between two times, elementwise."""
        assert self.clock is not None, "without a clock there are no episodes"
        began: Bool = self.clock.array[episode.start] <= until
        return began if episode.end is None else began & (self.clock.array[episode.end] >= since)

    def name(self, episode: Episode) -> str:
        """``the partition at 4.2 s``, or ``the pause of n2 at n2:17`` if there are no times."""
        assert self.clock is not None, "without a clock there are no episodes"
        since_start = int(
            self.clock.array[episode.start] - self.clock.array[self.clock.filled].min()
        )
        when = duration(since_start) if self.is_timed else self.trace.source(episode.start)
        return f"{_noun(episode)} at {when or self.trace.event(episode.start)}"

    @cached_property
    def reigns(self) -> list[Reign]:
        """Who led when, where both times are known.

        With several groups it is unknown which one has the key.
        """
        if not self.is_timed or not has_leaders(self.execution):
            return []
        reigns = [reign for group in leaderships(self.execution) for reign in group.first_reigns()]
        if len({reign.group for reign in reigns}) != 1:
            return []
        return [reign for reign in reigns if None not in (reign.from_ns, reign.to_ns)]

    def deposed(self, server: str, read: Call) -> tuple[int, str] | None:
        """Checks whether a server served a read as the leader after another had replaced it.

        If so, it returns that election and a sentence.
        """
        if read.start is None or read.end is None:
            return None
        begun = [
            (one.term, one)
            for one in self.reigns
            if one.term is not None and one.began_before(read.start)
        ]
        own_reigns = [(term, reign) for term, reign in begun if reign.leader == server]
        if not own_reigns:
            return None

        own_term, own = own_reigns[-1]
        if own.ended_before(read.end):
            return None
        new = next((reign for term, reign in begun if term > own_term), None)
        if new is None:
            return None

        replaced = f"{new.leader} had been elected{_in_term(new)}"
        return (
            new.first_row,
            f"{server} still acted as the leader{_in_term(own)}, although {replaced}.",
        )

    def restart_between(self, first: int, last: int) -> int | None:
        """The last event between two of one process at which it restarted or lost its state."""
        trace = self.trace
        lost = (trace.is_kind(Kind.RESTART) | trace.named("replica.reset")) & (
            trace.process == trace.process[first]
        )
        rows = np.flatnonzero(lost & (trace.seq > trace.seq[first]) & (trace.seq < trace.seq[last]))
        return int(rows[trace.seq[rows].argmax()]) if len(rows) else None


def affects(episode: Episode, servers: Collection[str]) -> bool:
    """Whether a fault concerns one of some servers, or may do so because it names nobody.

    A partition that leaves several of them together on one side does not.
    """
    if episode.process:
        return episode.process in servers
    sides = [set(group.split()).intersection(servers) for group in episode.groups]
    named = sum(map(len, sides))
    return not sides or named == 1 or sum(map(bool, sides)) > 1


def _in_term(reign: Reign) -> str:
    return "" if reign.term is None else f" in {reign.term_word} {reign.term}"


def _election(reign: Reign) -> Disturbance:
    return Disturbance(reign.first_row, f"{reign.leader} became the leader{_in_term(reign)}")


def _fault(episode: Episode) -> Disturbance:
    down = episode.process if episode.state in OUTAGES else None
    return Disturbance(episode.start, _clause(episode), down)


def _ending(episode: Episode) -> str:
    if episode.process and episode.state in OUTAGES:
        return f"{episode.process} restarted"
    return f"{_noun(episode)} ended"


def _noun(episode: Episode) -> str:
    noun = NOUNS.get(episode.state, episode.state.replace("-", " ")) or "fault"
    return f"the {noun} of {episode.process}" if episode.process else f"the {noun}"


def _clause(episode: Episode) -> str:
    if episode.is_one_way:
        senders, receivers = (listed(group.split()) for group in episode.groups)
        return f"the network was cut from {senders} to {receivers}"
    if episode.messages:
        verb = "dropping" if episode.state == "drop-messages" else "holding"
        return f"the network was {verb} {episode.messages}"
    if "partition" in episode.state:
        return "the network was partitioned" + (
            f" ({' | '.join(episode.groups)})" if episode.groups else ""
        )
    if episode.process and episode.state in STATES:
        return f"{episode.process} was {STATES[episode.state]}"
    if episode.process and episode.state == "promote":
        return f"{episode.process} was promoted"
    name = episode.name.removeprefix("fault.")
    return f"the fault {name} was injected" + (f" at {episode.process}" if episode.process else "")
