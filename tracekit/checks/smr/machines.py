"""The steps of each replica, which all rules of state machines read."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, replace
from functools import cached_property, partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, unique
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


# How many indices a picture shows on each side of the one in question, and the most commands that
# it shows.
NEARBY_INDICES = 2
MAX_PICTURED = 500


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


class Machines(Timeline):
    """The replicated machines of a run."""

    @cached_property
    def steps(self) -> ReplicaSteps:
        """See `ReplicaSteps`."""
        index = self.numbers("smr.index")
        executed = self.flags("smr.executed", absent=True)
        command, request, state = (
            self.values(f"smr.{name}") for name in ("command", "request", "state")
        )
        events = self._events
        at = events.at

        # When a process stops, all its machines stop.
        own = self.values("smr.machine")[at] == events.machine
        index = np.where(own, index[at], -1)
        slots = replace(events, process=index).codes("machine", "process")
        return ReplicaSteps(
            at=at,
            process=events.process,
            machine=events.machine,
            replica=events.codes("process", "machine"),
            index=index,
            slot=slots,
            command=command[at],
            request=request[at],
            state=state[at],
            executed=executed[at],
            restart=(self._restart | self._crash)[at],
        )

    @cached_property
    def _restart(self) -> Bool:
        return self.kind(Kind.RESTART) | self.named("smr.restart")

    @cached_property
    def _crash(self) -> Bool:
        return self.kind(Kind.CRASH) | self.named("smr.crash")

    @property
    def _events(self) -> _MachineEvents:
        """The events about machines, and their processes' stops, repeated for each machine."""
        stops = self._restart | self._crash
        relevant = (self.numbers("smr.index") >= 0) | (self.values("smr.command") >= 0)
        relevant &= self.numbers("smr.batch_size") != 0
        relevant |= stops & isin(self.process, self.process[relevant])
        at = np.flatnonzero(relevant & ~self.kind(Kind.FAULT) & self.honest[self.process])
        again = concat(
            self._restart[at[1:]] & (self.process[at[1:]] == self.process[at[:-1]]), False
        )
        # A crash whose restart is recorded adds nothing.
        at = at[~(self._crash[at] & again[: len(at)])]
        events = _MachineEvents(at, self.process[at], self.values("smr.machine")[at])
        unnamed = (events.machine < 0) & stops[at]
        kept = events[events.machine >= 0].first("process", "machine")
        which, kept_row = events[unnamed].join(kept, "process")
        if len(which):
            each = replace(events[unnamed][which], machine=kept.machine[kept_row])
            events = events[~unnamed | ~events.among(kept, "process")] + each
        return events.by("process", "machine", "at")

    @cached_property
    def applied(self) -> Bool:
        """Which steps apply a command and state its index."""
        return (self.steps.command >= 0) & (self.steps.index >= 0)

    @cached_property
    def index_before(self) -> Int64:
        """The index of the state before each step.

        It is -1 at the first step, and after a restart that does not state it.
        """
        steps = self.steps
        same = concat(False, steps.replica[1:] == steps.replica[:-1])[: len(steps)]
        return np.where(same & ~steps.restart, np.roll(steps.index, 1), -1)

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
        """A reason if it is unknown what some event applied. Such an event is not a step."""
        rows = self.rows[self.numbers("smr.batch_size") == 0]
        if not len(rows):
            return None
        place = self.trace.place(int(rows.min()))
        why = f"the range of indexes at {place} runs backward (expected FIRST..LAST)"
        return Statement(Why.CONTRADICTORY, why, excusable=False)

    def without_index(self, what: str) -> tuple[Statement, ...]:
        """A reason if commands, or states, are recorded without their index."""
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
        relevant = (self.numbers("smr.index") >= 0) | (self.values("smr.command") >= 0)
        relevant &= ~self.kind(Kind.CRASH, Kind.RESTART, Kind.FAULT)
        unnamed = np.flatnonzero(relevant & (self.values("smr.machine") < 0))
        if self.trace.get("smr.machine") is None or not 0 < len(unnamed) < relevant.sum():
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
        """What each replica applied, at the indices around the one in question."""
        steps = self.steps
        table = PictureTable(self, positions)
        last = steps[steps.at == positions[-1]]
        own = self.applied & isin(steps.machine, last.machine)
        indices = unique(steps.index[own])
        middle = int(np.searchsorted(indices, last.index.max(initial=-1)))
        indices = indices[max(0, middle - NEARBY_INDICES) : middle + NEARBY_INDICES + 1]
        states = {"states", "state"} & facts.keys()
        for step in np.flatnonzero(own & isin(steps.index, indices))[:MAX_PICTURED]:
            at = steps.at[step]
            what = self.value(
                "smr.state" if states and self.present("smr.state")[at] else "smr.command", at
            )
            table.add(at, self.name(at), f"index {steps.index[step]}", what, value=what)
        title = f"{'States' if states else 'Commands applied'}, by index"
        return table.picture(title, [f"index {index}" for index in indices])

    def where(self, steps: ReplicaSteps) -> str:
        """Names a slot: ``index 8``, or ``index 8 of machine shard-1``."""
        machine = self.value("smr.machine", steps.at[0]) if "smr.machine" in self.trace else ""
        return f"index {steps.index[0]}" + (f" of machine {machine}" if machine else "")


smr_rule = partial(rule, Machines)
