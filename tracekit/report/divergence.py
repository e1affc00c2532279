"""Finds where and how two runs diverge, for the terminal and the HTML report.

The runs are aligned at the last global state that both passed through. The first difference is the
earliest one that no other difference caused. Later events are not aligned.
"""

import math
from functools import cached_property

from tracekit.base.immutable import immutable_value
from tracekit.base.words import count
from tracekit.execution import Execution
from tracekit.order.global_states.beginning import INCIDENTAL, common_beginning
from tracekit.report.times import Times
from tracekit.results import WitnessEvent
from tracekit.trace.schema import NEMESIS, Kind

MAX_FIELDS = 4
"""Maximum number of differing fields to name."""


@immutable_value
class Fork:
    """The state of one process at the end of the common prefix.

    Attributes
    ----------
    common: how many of its events both runs have.
    last: the last of those events, in the first run.
    following: its next event in each run, or None if it has no more.
    inherited: whether a next event receives a message that was sent after the runs had diverged
        elsewhere.
    when: the time of the earlier next event; see `_event_time`.
    fields: the fields in which the next events differ, if they have the same kind and name.
    """

    process: str
    common: int
    last: WitnessEvent | None
    following: tuple[WitnessEvent | None, ...]
    inherited: bool
    when: tuple[float, int]
    fields: tuple[str, ...]


class Divergence:
    """Two runs, aligned at the last global state that both passed through. O(n log n).

    Parameters
    ----------
    names: what to call the runs in messages.
    """

    def __init__(self, runs: tuple[Execution, Execution], names: tuple[str, str]) -> None:
        self.runs = runs
        self.names = names
        common = common_beginning(runs[0].happens_before, runs[1].happens_before)
        self.common = {
            name: common.get(name, 0)
            for run in runs
            for name in run.trace.processes
            if name != NEMESIS
        }
        self.total = sum(common.values())
        self.forks = [self._fork(process, number) for process, number in self.common.items()]

    @cached_property
    def first(self) -> Fork | None:
        """The earliest difference that no other one caused, or None if the runs are identical."""
        forks = [fork for fork in self.forks if any(fork.following)]
        return min(forks, key=lambda fork: (fork.inherited, fork.when), default=None)

    @property
    def headline(self) -> str:
        """A sentence that says how much of the two runs is the same."""
        both = " and ".join(self.names)
        if self.first is None:
            return f"{both} have the same {count(self.total, 'event')}. Times are not compared."
        if not self.total:
            return f"{both} differ from their first events."
        return f"{both} begin with the same {count(self.total, 'event')}. Then they diverge."

    @property
    def explanation(self) -> str:
        """The first difference in words, or an empty string if there is none."""
        fork = self.first
        if fork is None:
            return ""
        next_events = [
            f"In {name}: {event.text if event else 'no more events'}."
            for name, event in zip(self.names, fork.following, strict=True)
        ]
        fields = f" They differ in {', '.join(fork.fields[:MAX_FIELDS])}." if fork.fields else ""
        return f"The first difference is at {fork.process}. {' '.join(next_events)}{fields}"

    def steps(self, side: int) -> list[WitnessEvent]:
        """The next events of one run that no other difference caused.

        The first difference comes last.
        """
        independent = [fork for fork in self.forks if not fork.inherited and fork is not self.first]
        forks = [*independent[:8], self.first] if self.first else []
        return [event for fork in forks if (event := fork.following[side])]

    def _fork(self, process: str, number: int) -> Fork:
        rows = [_row(run, process, number) for run in self.runs]
        present = [(run, row) for run, row in zip(self.runs, rows, strict=True) if row is not None]

        first_run = self.runs[0]
        last_common = _event(first_run, _row(first_run, process, number - 1))
        following = tuple(map(_event, self.runs, rows, strict=True))
        return Fork(
            process,
            number,
            last_common,
            following,
            inherited=any(self._is_inherited(run, row) for run, row in present),
            when=min((_event_time(run, row) for run, row in present), default=(0, 0)),
            fields=_differing_fields(*present) if len(present) == 2 else (),
        )

    def _is_inherited(self, run: Execution, row: int) -> bool:
        trace = run.trace
        return any(
            run.program_order.index[sent]
            >= self.common.get(trace.processes[trace.process[sent]], 0)
            for sent in run.happens_before.senders(row)
        )


def _row(run: Execution, process: str, number: int) -> int | None:
    if process not in run.trace.processes:
        return None
    rows = run.program_order.of_process(run.trace.process_code(process))
    return int(rows[number]) if 0 <= number < len(rows) else None


def _event_time(run: Execution, row: int) -> tuple[float, int]:
    """The nanoseconds since the run began (infinite if not recorded), and the Lamport time."""
    times = run.derive(Times)
    since = times.at(row) if times.unit else None
    return math.inf if since is None else since, int(run.happens_before.lamport([row])[0])


def _event(run: Execution, row: int | None) -> WitnessEvent | None:
    return None if row is None else run.witness([row])[0]


def _differing_fields(*events: tuple[Execution, int]) -> tuple[str, ...]:
    """Describes each differing field: ``raft.term (2 vs. 3)``.

    Events of different kinds are not compared.
    """
    one, other = (
        run.trace.fields(row) | {"kind": Kind(run.trace.kind[row])} for run, row in events
    )
    names = [
        name for name in one | other if name not in INCIDENTAL and one.get(name) != other.get(name)
    ]
    if {"kind", "name"} & set(names):
        return ()
    return tuple(
        f"{name} ({one.get(name, 'none')!s:.40} vs. {other.get(name, 'none')!s:.40})"
        for name in names
    )
