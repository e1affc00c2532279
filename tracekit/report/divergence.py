"""Where two runs diverge, and how: for the terminal and for the page."""

from __future__ import annotations

import math
from functools import cached_property

from tracekit.base.immutable import immutable_value
from tracekit.base.words import count
from tracekit.execution import Execution
from tracekit.order.beginning import INCIDENTAL, common_beginning
from tracekit.report.times import Times
from tracekit.results import WitnessEvent
from tracekit.trace.schema import NEMESIS, Kind

FIELDS = 4
"""Differing fields that are named."""


@immutable_value
class Fork:
    """One process at the end of the common beginning.

    Attributes
    ----------
    common: how many of its events both runs have. last: the last of them, in the first run.
    following: its next event in each run; None: it has no more.
    inherited: whether one of these receives something that was sent after the runs had diverged elsewhere.
    when: the earlier of them happened, as of `_when`.
    fields: in what they differ, if they are events of one kind and name.
    """

    process: str
    common: int
    last: WitnessEvent | None
    following: tuple[WitnessEvent | None, ...]
    inherited: bool
    when: tuple[float, int]
    fields: tuple[str, ...]


class Divergence:
    """Two runs, aligned by the last state that both went through. O(n log n).

    Parameters
    ----------
    names: what to call them.
    """

    def __init__(self, runs: tuple[Execution, Execution], names: tuple[str, str]) -> None:
        self.runs, self.names = runs, names
        common = common_beginning(runs[0].happens_before, runs[1].happens_before)
        self.common = {name: common.get(name, 0) for run in runs for name in run.trace.processes if name != NEMESIS}
        self.total = sum(common.values())
        self.forks = [self._fork(process, number) for process, number in self.common.items()]

    @cached_property
    def first(self) -> Fork | None:
        """The earliest difference that no other one caused; None where the runs are the same."""
        forks = [fork for fork in self.forks if any(fork.following)]
        return min(forks, key=lambda fork: (fork.inherited, fork.when), default=None)

    @property
    def headline(self) -> str:
        """How much is the same."""
        both = " and ".join(self.names)
        if self.first is None:
            return f"The processes of {both} do the same: {count(self.total, 'event')}. Times are not compared."
        if not self.total:
            return f"{both} have no beginning in common."
        return f"{both} begin with the same {count(self.total, 'event')}. Then they diverge."

    @property
    def explanation(self) -> str:
        """The first difference in words; empty where there is none."""
        if (fork := self.first) is None:
            return ""
        did = [
            f"In {name}: {event.text if event else 'no more events'}."
            for name, event in zip(self.names, fork.following, strict=True)
        ]
        fields = f" They differ in {', '.join(fork.fields[:FIELDS])}." if fork.fields else ""
        return f"The first difference is at {fork.process}. {' '.join(did)}{fields}"

    def steps(self, side: int) -> list[WitnessEvent]:
        """The next events of one run that no other difference caused; the first difference is the last of them."""
        own = [fork for fork in self.forks if not fork.inherited and fork is not self.first]
        forks = [*own[:8], self.first] if self.first else []
        return [event for fork in forks if (event := fork.following[side])]

    def _fork(self, process: str, number: int) -> Fork:
        rows = [_row(run, process, number) for run in self.runs]
        there = [(run, row) for run, row in zip(self.runs, rows, strict=True) if row is not None]
        return Fork(
            process,
            number,
            _event(self.runs[0], _row(self.runs[0], process, number - 1)),
            tuple(map(_event, self.runs, rows)),
            inherited=any(self._caused_later(run, row) for run, row in there),
            when=min((_when(run, row) for run, row in there), default=(0, 0)),
            fields=_differing(*there) if len(there) == 2 else (),
        )

    def _caused_later(self, run: Execution, row: int) -> bool:
        trace = run.trace
        return any(
            run.program_order.index[sent] >= self.common.get(trace.processes[trace.process[sent]], 0)
            for sent in run.happens_before.senders(row)
        )


def _row(run: Execution, process: str, number: int) -> int | None:
    if process not in run.trace.processes:
        return None
    rows = run.program_order.of_process(run.trace.process_code(process))
    return int(rows[number]) if 0 <= number < len(rows) else None


def _when(run: Execution, row: int) -> tuple[float, int]:
    """Nanoseconds since the run began, where they are recorded, and the Lamport time."""
    times = run.derive(Times)
    since = times.at(row) if times.unit else None
    return math.inf if since is None else since, int(run.happens_before.lamport([row])[0])


def _event(run: Execution, row: int | None) -> WitnessEvent | None:
    return None if row is None else run.witness([row])[0]


def _differing(*events: tuple[Execution, int]) -> tuple[str, ...]:
    """``raft.term (2 vs. 3)``. Events of different kinds differ in everything, which says nothing."""
    one, other = (run.trace.fields(row) | {"kind": Kind(run.trace.kind[row])} for run, row in events)
    names = [name for name in one | other if name not in INCIDENTAL and one.get(name) != other.get(name)]
    if {"kind", "name"} & set(names):
        return ()
    return tuple(f"{name} ({one.get(name, 'none')!s:.40} vs. {other.get(name, 'none')!s:.40})" for name in names)
