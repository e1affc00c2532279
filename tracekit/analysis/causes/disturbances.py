"""The faults, restarts and elections that lie between a write and the read that missed it."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.analysis.causes.calls import Call, clock_of
from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.words import duration
from tracekit.checks.leaders.check import leaders
from tracekit.checks.leaders.roles import has_leaders
from tracekit.execution import Execution
from tracekit.order.episodes import FAULTS, Episode, episodes
from tracekit.trace.schema import Kind

STATES = {"crash": "down", "kill": "down", "pause": "paused", "slow": "slow", "delay": "behind a slow link"}
NOUNS = {"kill": "crash", "slow": "slowdown"}
MAX_EVENTS = 100_000
MAX_NAMED = 3


class Disturbances:
    """The faults and elections of a run, on the clock of the calls or else in the recorder's order."""

    def __init__(self, execution: Execution) -> None:
        self.execution, self.trace = execution, execution.trace
        clock = clock_of(self.trace)
        self.is_timed = clock is not None
        self.clock = clock if clock is not None else self.trace.get("index")

    @cached_property
    def episodes(self) -> list[Episode]:
        """The faults that last, in the order of their starts. Single lost messages are not among them."""
        return episodes(self.trace, self._in_order(self.trace.is_kind(*FAULTS) & ~self.trace.named("fault.drop")))

    def _in_order(self, chosen: Bool) -> list[int]:
        if self.clock is None:
            return []
        rows = np.flatnonzero(chosen & self.clock.present)[:MAX_EVENTS]
        ordered: list[int] = rows[order_by(self.clock.values[rows], rows)].tolist()
        return ordered

    def between(self, first: int, last: int, servers: Collection[str]) -> list[tuple[int, str]]:
        """What disturbed some servers between two events: the row at which each thing began, and a clause."""
        if self.clock is None or not self.clock.has(np.array([first, last])).all():
            return []
        since, until = self.clock.values[[first, last]]
        faults = [one for one in self.episodes if affects(one, servers) and self.overlaps(one, since, until)]
        last_of_each = {(one.state, one.process): one for one in faults}
        clauses = [(one.start, _clause(one)) for one in last_of_each.values()]
        elected = [reign for reign in self.reigns if since <= reign["from, ns"] <= until]
        clauses += [(self._row(one), f"{one['leader']} became the leader{self._term(one)}") for one in elected[-1:]]
        return list({clause: (row, clause) for row, clause in clauses}.values())[-MAX_NAMED:]

    def overlaps(self, episode: Episode, since: Int64, until: Int64) -> Bool:
        """Whether a fault was in force at some time between two times, elementwise."""
        assert self.clock is not None, "without a clock there are no episodes"
        began: Bool = self.clock.values[episode.start] <= until
        return began if episode.end is None else began & (self.clock.values[episode.end] >= since)

    def name(self, episode: Episode) -> str:
        """``the partition at 4.2 s``, or ``the pause of n2 at n2:17`` if there are no times."""
        assert self.clock is not None, "without a clock there are no episodes"
        noun = NOUNS.get(episode.state, episode.state.replace("-", " ")) or "fault"
        since_start = int(self.clock.values[episode.start] - self.clock.values[self.clock.present].min())
        when = duration(since_start) if self.is_timed else self.trace.source(episode.start)
        whose = f" of {episode.process}" if episode.process else ""
        return f"the {noun}{whose} at {when or self.trace.event(episode.start)}"

    @cached_property
    def _leadership(self) -> Mapping[str, Any]:
        return leaders(self.execution, self.execution.options).facts if has_leaders(self.execution) else {}

    @cached_property
    def reigns(self) -> list[dict[str, Any]]:
        """Who led when, as `timing.leaders` lists it. With several groups it is unknown which one has the key."""
        reigns = self._leadership.get("leaders", []) if self.is_timed else []
        timed = [reign for reign in reigns if None not in (reign["from, ns"], reign["to, ns"])]
        return timed if len({reign["group"] for reign in reigns}) == 1 else []

    def deposed(self, server: str, read: Call) -> tuple[int, str] | None:
        """If a server served a read as the leader after another had replaced it: that election, and a sentence."""
        if read.start is None or read.end is None:
            return None
        begun = [reign for reign in self.reigns if reign["from, ns"] < read.start and reign["term"] is not None]
        own = next((reign for reign in reversed(begun) if reign["leader"] == server), None)
        if own is None or (own["to, ns"] < read.end and own["ended"] != "still leading"):
            return None
        new = next((reign for reign in begun if reign["term"] > own["term"]), None)
        if new is None:
            return None
        replaced = f"{new['leader']} had been elected{self._term(new)}"
        return self._row(new), f"{server} still acted as the leader{self._term(own)}, although {replaced}."

    def _row(self, reign: Mapping[str, Any]) -> int:
        row = self.trace.find(reign["from"])
        assert row is not None, "a reign begins at an event"
        return row

    def _term(self, reign: Mapping[str, Any]) -> str:
        return "" if reign["term"] is None else f" in {self._leadership['term is called']} {reign['term']}"

    def restart_between(self, first: int, last: int) -> int | None:
        """The last event between two of one process at which it restarted or lost its state."""
        trace = self.trace
        lost = (trace.is_kind(Kind.RESTART) | trace.named("replica.reset")) & (trace.process == trace.process[first])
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


def _clause(episode: Episode) -> str:
    if "partition" in episode.state:
        return "the network was partitioned" + (f" ({' | '.join(episode.groups)})" if episode.groups else "")
    if episode.process and episode.state in STATES:
        return f"{episode.process} was {STATES[episode.state]}"
    name = episode.name.removeprefix("fault.")
    return f"the fault {name} was injected" + (f" at {episode.process}" if episode.process else "")
