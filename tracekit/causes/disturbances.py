"""The faults, restarts and elections that lie between a write and the read that missed it."""

from __future__ import annotations

from collections.abc import Collection
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.words import duration
from tracekit.causes.calls import clock_of
from tracekit.execution import Execution
from tracekit.order.episodes import FAULTS, Episode, episodes
from tracekit.trace.schema import Kind

ELECTIONS = {"raft.become_leader": "raft.term", "paxos.lead": "paxos.ballot"}
"""The events with which a server starts to lead, and the field that numbers its reign."""
STATES = {"crash": "down", "kill": "down", "pause": "paused", "slow": "slow", "delay": "behind a slow link"}
NOUNS = {"kill": "crash", "slow": "slowdown"}
MAX_EVENTS = 100_000
MAX_NAMED = 3


class Disturbances:
    """The faults and elections of a run, on the clock of the calls or else in the recorder's order."""

    def __init__(self, execution: Execution) -> None:
        self.trace = execution.trace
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
        clauses = [(one.start, _clause(one)) for one in faults]
        elections = self.trace.named(*ELECTIONS) & (self.clock.values >= since) & (self.clock.values <= until)
        clauses += [(row, self._election(row)) for row in self._in_order(elections)[-1:]]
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

    def _election(self, row: int) -> str:
        fields = self.trace.fields(row)
        field = ELECTIONS[fields["name"]]
        reign = f" in {field.partition('.')[2]} {fields[field]}" if field in fields else ""
        return f"{self.trace.processes[self.trace.process[row]]} became the leader{reign}"

    def restart_between(self, first: int, last: int) -> int | None:
        """The last event between two of one process at which it restarted or lost its state."""
        trace = self.trace
        lost = (trace.is_kind(Kind.RESTART) | trace.named("replica.reset")) & (trace.process == trace.process[first])
        rows = np.flatnonzero(lost & (trace.seq > trace.seq[first]) & (trace.seq < trace.seq[last]))
        return int(rows[trace.seq[rows].argmax()]) if len(rows) else None


def affects(episode: Episode, servers: Collection[str]) -> bool:
    """Whether a fault concerns one of some servers, or may do so because it names nobody."""
    if episode.process:
        return episode.process in servers
    named = {name for group in episode.groups for name in group.split()}
    return not named or not named.isdisjoint(servers)


def _clause(episode: Episode) -> str:
    if "partition" in episode.state:
        return "the network was partitioned" + (f" ({' | '.join(episode.groups)})" if episode.groups else "")
    if episode.process and episode.state in STATES:
        return f"{episode.process} was {STATES[episode.state]}"
    name = episode.name.removeprefix("fault.")
    return f"the fault {name} was injected" + (f" at {episode.process}" if episode.process else "")
