"""Lists the steps of each replica of a state machine, which all rules of this family read.

The rules compare replicas: all apply the same command at an index, and each applies its commands in
order. But a trace has processes, and one process may hold a replica of several *machines*, such as
shards. So its events are dealt out to its replicas::

    events of n1                  its replica of A          its replica of B
    applies x to A at index 1     index 1
    applies y to B at index 1                               index 1
    restarts                      restart, index unknown    restart, index unknown
    applies x to A at index 1     index 1
    applies z to A at index 2     index 2, after index 1

A restart names no machine, but it stops them all, so it is a step of each. Without it, n1 would
seem to apply index 1 of A twice. With it, a rule can compare each step with the one before it, and
need not know about processes at all. An unknown index is -1.
"""

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, replace
from functools import cached_property, partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, starts_run, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.fields import missing_fields
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.rule import rule
from tracekit.checks.rules.timeline import Timeline
from tracekit.trace.schema import Kind

FIELDS = (
    "smr.machine",
    "smr.index",
    "smr.command",
    "smr.request",
    "smr.executed",
    "smr.state",
    "smr.batch_size",
)
NEARBY_INDICES = 2
"""How many indices a picture shows on each side of the one in question."""
MAX_PICTURED = 500
"""The most commands that a picture shows."""


@immutable
class ReplicaSteps(Facts):
    """What happens to replicas, one replica after another and each in program order.

    Attributes
    ----------
    replica: a code for the process and the machine.
    index: the index of the last command that the state contains after the event.
    slot: a code for the machine and the index.
    command, request, state: codes of the applied command, its client request, and the resulting
        state.
    executed: whether the command took effect, rather than being skipped as a duplicate.
    restart: the process restarts here, or crashes with no recorded restart.
    """

    _: KW_ONLY
    process: Int64
    machine: Int64
    replica: Int64
    index: Int64
    slot: Int64
    command: Int64
    request: Int64
    state: Int64
    executed: Bool
    restart: Bool


@immutable
class _MachineEvents(Facts):
    """The machine of its process that each event is about; -1 if it names none."""

    process: Int64
    machine: Int64


@immutable
class _Slots(Facts):
    """The machine and the index of each step."""

    machine: Int64
    index: Int64


class Machines(Timeline):
    """The replicated machines of a run."""

    @cached_property
    def steps(self) -> ReplicaSteps:
        """The steps of all replicas."""
        events = self._find_events()
        at = events.at
        # If a stop states an index, that is true only of the machine that it names.
        names_machine = self.values("smr.machine")[at] == events.machine
        index = np.where(names_machine, self.numbers("smr.index")[at], -1)
        return ReplicaSteps(
            at=at,
            process=events.process,
            machine=events.machine,
            replica=events.codes("process", "machine"),
            index=index,
            slot=_Slots(at, events.machine, index).codes("machine", "index"),
            command=self.values("smr.command")[at],
            request=self.values("smr.request")[at],
            state=self.values("smr.state")[at],
            executed=self.flags("smr.executed", absent=True)[at],
            restart=(self._is_restart | self._is_crash)[at],
        )

    @cached_property
    def _is_restart(self) -> Bool:
        return self.kind(Kind.RESTART) | self.named("smr.restart")

    @cached_property
    def _is_crash(self) -> Bool:
        return self.kind(Kind.CRASH) | self.named("smr.crash")

    @property
    def _has_index_or_command(self) -> Bool:
        return (self.numbers("smr.index") >= 0) | (self.values("smr.command") >= 0)

    def _find_events(self) -> _MachineEvents:
        """Returns the events about machines, and the *stops* (crashes and restarts) of their hosts.

        They are sorted by replica, and then by program order.
        """
        is_stop = self._is_restart | self._is_crash
        is_step = self._has_index_or_command & (self.numbers("smr.batch_size") != 0)
        is_step |= is_stop & isin(self.process, self.process[is_step])
        at = np.flatnonzero(is_step & ~self.kind(Kind.FAULT) & self.honest[self.process])

        # A crash whose restart is recorded adds nothing.
        process = self.process[at]
        restarts_next = np.zeros(len(at), np.bool_)
        restarts_next[:-1] = self._is_restart[at[1:]] & (process[1:] == process[:-1])
        at = at[~(self._is_crash[at] & restarts_next)]
        events = _MachineEvents(at, self.process[at], self.values("smr.machine")[at])

        # A stop that names no machine is repeated for each machine of its process.
        stops_all = is_stop[at] & (events.machine < 0)
        stops = events[stops_all]
        replicas = events[events.machine >= 0].first("process", "machine")
        stop_row, replica_row = stops.join(replicas, "process")
        if len(stop_row):
            repeated = replace(stops[stop_row], machine=replicas.machine[replica_row])
            is_replaced = stops_all & events.among(replicas, "process")
            events = events[~is_replaced] + repeated
        return events.by("process", "machine", "at")

    @cached_property
    def applied(self) -> Bool:
        """Which steps apply a command and state its index."""
        return (self.steps.command >= 0) & (self.steps.index >= 0)

    @cached_property
    def index_before(self) -> Int64:
        """The index of the state before each step.

        It is -1 at a replica's first step, at a restart, and after one that states no index.
        """
        steps = self.steps
        has_previous = ~starts_run(steps.replica)
        return np.where(has_previous & ~steps.restart, np.roll(steps.index, 1), -1)

    @property
    def rests_on(self) -> tuple[Statement, ...]:
        """The assumption about restarts that do not state their index, if there are any."""
        steps = self.steps
        restarts_without_index = steps.restart & (steps.index < 0)
        applies_next = self.applied[1:] & (steps.replica[1:] == steps.replica[:-1])
        if not (restarts_without_index[:-1] & applies_next).any():
            return ()
        assumption = (
            "a restarted replica resumes from the state just before the next command that it "
            "applies (assumed)"
        )
        return (Statement(Assumed.INITIAL_VALUE, assumption),)

    @property
    def backward_range(self) -> Statement | None:
        """A reason if some batch ends before it begins. Such an event is not a step."""
        rows = self.rows[self.numbers("smr.batch_size") == 0]
        if not len(rows):
            return None
        place = self.trace.place(int(rows.min()))
        why = f"the range of indexes at {place} runs backward (expected FIRST..LAST)"
        return Statement(Why.CONTRADICTORY, why, excusable=False)

    def without_index(self, what: str) -> tuple[Statement, ...]:
        """Returns a reason if some ``command`` or ``state`` is recorded without its index."""
        is_stated = (self.values(f"smr.{what}") >= 0) & ~self.kind(Kind.FAULT)
        number = int((is_stated & (self.numbers("smr.index") < 0)).sum())
        if not number:
            return ()
        applied = " applied" if what == "command" else ""
        missing = f"the index of {count(number, what)}{applied} is not recorded (smr.index)"
        return (Statement(Why.FIELD_MISSING, missing),)

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Reports fields of the wrong type, and events that do not name their machine."""
        return self._unreadable

    @cached_property
    def _unreadable(self) -> tuple[Statement, ...]:
        present = [name for name in FIELDS if self.present(name).any()]
        reasons = missing_fields(self.execution, *present)
        is_step = self._has_index_or_command & ~self.kind(Kind.CRASH, Kind.RESTART, Kind.FAULT)
        unnamed = np.flatnonzero(is_step & (self.values("smr.machine") < 0))
        is_mixed = 0 < len(unnamed) < is_step.sum()
        if self.trace.get("smr.machine") is None or not is_mixed:
            return reasons
        first = self.event(unnamed[np.argmin(self.rows[unnamed])])
        why = Statement(
            Why.FIELD_MISSING,
            f"some events name their machine (smr.machine) and others, such as {first}, do not",
        )
        return (*reasons, why)

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """Returns a table of what each replica applied, around the index of a violation."""
        steps = self.steps
        culprit = steps[steps.at == positions[-1]]
        is_of_machine = self.applied & isin(steps.machine, culprit.machine)
        indices = unique(steps.index[is_of_machine])
        middle = int(np.searchsorted(indices, culprit.index.max(initial=-1)))
        indices = indices[max(0, middle - NEARBY_INDICES) : middle + NEARBY_INDICES + 1]

        table = PictureTable(self, positions)
        shows_states = "states" in facts or "state" in facts
        for step in np.flatnonzero(is_of_machine & isin(steps.index, indices))[:MAX_PICTURED]:
            at = steps.at[step]
            has_state = shows_states and self.present("smr.state")[at]
            text = self.value("smr.state" if has_state else "smr.command", at)
            table.add(at, self.name(at), f"index {steps.index[step]}", text, value=text)
        title = f"{'States' if shows_states else 'Commands applied'}, by index"
        return table.picture(title, [f"index {index}" for index in indices])

    def where(self, steps: ReplicaSteps) -> str:
        """Names a slot: ``index 8``, or ``index 8 of machine shard-1``."""
        machine = self.value("smr.machine", steps.at[0]) if "smr.machine" in self.trace else ""
        return f"index {steps.index[0]}" + (f" of machine {machine}" if machine else "")


smr_rule = partial(rule, Machines)
