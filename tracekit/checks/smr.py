"""Replicated state machines: applying the same commands in the same order gives the same states.

A replica is one machine at one process. See Schneider 1990, "Implementing fault-tolerant services
using the state machine approach", and for exactly-once execution Lampson 1996, "How to build a
highly available system using consensus".
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import both, count
from tracekit.checks.rules.answers import answer
from tracekit.checks.rules.facts import Facts, first_difference
from tracekit.checks.rules.fields import is_recorded, missing_fields
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.rule import Finding, every, one, rule
from tracekit.checks.rules.timeline import Timeline
from tracekit.kernels.engine import kernels
from tracekit.results import Violation
from tracekit.trace.schema import Kind

FIELDS = ("smr.machine", "smr.index", "smr.command", "smr.request", "smr.executed", "smr.state")


# How many indices a picture shows on each side of the one in question, and the most commands that
# it shows.
NEARBY_INDICES = 2
MAX_PICTURED = 500

# People describe the lines that apply commands, but seldom those of no-ops, restarts and snapshots.
UNDESCRIBED_STEPS = Statement(
    Assumed.CONVENTION,
    "an index that no replica applies has no command, and a replica that starts over has restarted "
    "(assumed)",
)
MAY_HAVE_JUMPED = Statement(
    Why.EVENTS_MISSING,
    "the replica skipped or repeated a command, unless it restarted or installed a snapshot "
    "(describe such lines with `restart` or `install`)",
    excusable=False,
    jumps=True,
)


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
            at,
            events.process,
            events.machine,
            events.codes("process", "machine"),
            index,
            slots,
            command[at],
            request[at],
            state[at],
            executed[at],
            (self._restart | self._crash)[at],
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
        relevant |= stops & isin(self.process, self.process[relevant])
        at = np.flatnonzero(relevant & ~self.kind(Kind.FAULT) & self.honest[self.process])
        again = np.append(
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
        same = np.append(False, steps.replica[1:] == steps.replica[:-1])[: len(steps)]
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


@smr_rule(
    "smr.slot-agreement",
    "applied command",
    method="commands applied, by index",
    reads=("smr.command", "smr.index"),
)
def slot_agreement(machines: Machines) -> Finding:
    """No two replicas apply different commands at the same index."""
    applied = machines.in_file_order(machines.steps[machines.applied])
    reasons = machines.without_index("command") or machines.merely_counts(
        "smr.command", "smr.index"
    )
    return one(
        "command",
        per=["slot"],
        of=applied,
        among=(applied.process, "index"),
        describe=partial(_describe_different_commands, machines),
        certain=np.full(len(applied), True),
        examined=len(applied),
        reasons=reasons,
    )


def _describe_different_commands(machines: Machines, steps: ReplicaSteps) -> Violation:
    _, pair = first_difference(steps, "command")
    commands = [machines.value("smr.command", at) for at in pair.at]
    names = [machines.name(at) for at in pair.at]
    index = pair.index[0]
    labels = [f"applies command {index}: {command}" for command in commands]
    return machines.violation(
        "different-commands-applied",
        f"{both(names)} applied different commands at {machines.where(pair)}: "
        f"{commands[0]} and {commands[1]}. All replicas must apply the same command there.",
        zip(pair.at, labels, strict=True),
        facts={"index": index, "processes": names, "commands": commands},
        rivals=pair.at,
    )


@smr_rule("smr.state", "state", method="digests of states, by index", reads=("smr.state",))
def state(machines: Machines) -> Finding:
    """All replicas have the same state after the same index."""
    steps = machines.in_file_order(machines.steps)
    states = steps[(steps.index >= 0) & (steps.state >= 0)]

    reasons = machines.without_index("state")
    if not reasons and not len(states) and machines.applied.any():
        reasons = missing_fields(machines.execution, "smr.state")
    return one(
        "state",
        per=["slot"],
        of=states,
        among=(states.process, "index"),
        describe=partial(_describe_different_states, machines),
        certain=np.full(len(states), True),
        examined=len(states),
        reasons=reasons,
    )


def _describe_different_states(machines: Machines, steps: ReplicaSteps) -> Violation:
    _, pair = first_difference(steps, "state")
    digests = [machines.value("smr.state", at) for at in pair.at]
    names = [machines.name(at) for at in pair.at]
    have = "has" if names[0] == names[1] else "have"
    summary = (
        f"{both(names)} {have} different states after {machines.where(pair)}: "
        f"{digests[0]} and {digests[1]}"
    )
    same_command = bool(pair.command[0] == pair.command[1] >= 0)
    if same_command:
        summary += f", although both applied {machines.value('smr.command', pair.at[0])}"

    events = [
        (at, f"{machines.text(at)}, state {digest}")
        for at, digest in zip(pair.at, digests, strict=True)
    ]
    return machines.violation(
        "states-differ",
        f"{summary}.",
        events,
        facts={
            "index": pair.index[0],
            "processes": names,
            "states": digests,
            "same_command": same_command,
        },
        rivals=pair.at,
    )


@smr_rule(
    "smr.prefix",
    "applied command",
    method="each command applied, against the state before it",
    reads=("smr.command", "smr.index"),
)
def prefix(machines: Machines) -> Finding:
    """A replica applies command i + 1 only to the state after command i."""
    steps = np.flatnonzero(machines.applied & (machines.index_before >= 0))
    cases = machines.steps[steps]
    before = machines.index_before[steps]
    is_in_order = cases.index == before + 1
    is_known = np.full(len(cases), True)
    rests_on = machines.rests_on
    if machines.trace.run.is_described and not is_in_order.all():
        is_usual = _skips_no_command(machines, cases, before)
        if not machines.gaps.declared_complete:
            run = machines.trace.whole
            shows_restarts = (run.is_kind(Kind.RESTART) & (run.seq > 0)).any()
            is_known = np.where(cases.index > before, "smr.install" in run.names, shows_restarts)
            is_usual |= _starts_over(cases, before) & ~shows_restarts
        if (is_usual & ~is_in_order).any():
            rests_on += (UNDESCRIBED_STEPS,)
        is_in_order |= is_usual
    answers = answer(is_in_order, known=is_in_order | is_known)

    reasons = machines.without_index("command")
    whole_run = machines.of_run
    nothing_to_compare = machines.applied.any() and not len(cases)
    if nothing_to_compare and not (whole_run.index_before[whole_run.applied] >= 0).any():
        missing = "the state before a command is not recorded anywhere (smr.index)"
        reasons += (Statement(Why.FIELD_MISSING, missing),)

    def describe(case: int) -> Violation:
        return _describe_out_of_order(machines, steps[case])

    return every(cases, answers, describe, MAY_HAVE_JUMPED, reasons=reasons, rests_on=rests_on)


def _skips_no_command(machines: Machines, cases: ReplicaSteps, before: Int64) -> Bool:
    """Returns which steps pass over only indices that no replica applies, such as Raft's no-ops."""
    if machines.trace.outline is not None:  # Another part of the run may apply them.
        return np.zeros(len(cases), np.bool_)
    slots = machines.steps[machines.applied].first("slot").by("machine", "index")
    has_lower = np.append(False, np.diff(slots.machine) == 0)
    lower_index = np.where(has_lower, np.roll(slots.index, 1), -1)
    case, slot = cases.join(slots, "slot")
    skips_none = cases.index > before
    skips_none[case] &= lower_index[slot] <= before[case]
    return skips_none


def _starts_over(cases: ReplicaSteps, before: Int64) -> Bool:
    """Returns which steps go back to the first command, and then go on with the second."""
    goes_on = np.append((np.diff(cases.index) == 1) & (np.diff(cases.replica) == 0), False)
    starts_over: Bool = (cases.index <= 1) & (cases.index < before) & goes_on
    return starts_over


def _describe_out_of_order(machines: Machines, step: int) -> Violation:
    steps = machines.steps
    at = int(steps.at[step])
    index = int(steps.index[step])
    previous = int(machines.index_before[step])
    replica = machines.name(at)
    command = machines.value("smr.command", at)

    if index <= previous:
        anomaly = "applied-again"
        objection = f"again, although its state already included commands up to {previous}"
        missing_line = f"{replica} restarts from the state after command {index - 1}"
    elif index == previous + 2:
        anomaly = "applied-too-early"
        objection = f"without command {previous + 1}"
        missing_line = f"{replica} applies command {previous + 1}"
    else:
        anomaly = "applied-too-early"
        objection = f"without commands {previous + 1} to {index - 1}"
        missing_line = f"{replica} installs the state after command {index - 1}"

    return machines.violation(
        anomaly,
        f"{replica} applied command {index} ({command}) {objection}. "
        "Commands must be applied in order, each once.",
        [(event, machines.text(event)) for event in (steps.at[step - 1], at)],
        facts={"process": replica, "index": index, "state": previous},
        missing=missing_line,
    )


@smr_rule(
    "smr.exactly-once",
    "applied request",
    method="each executed request against its replica's state",
    reads=("smr.command", "smr.index"),
)
def exactly_once(machines: Machines) -> Finding:
    """A replica never executes a client request that its state already contains."""
    steps = machines.steps
    if not machines.applied.any():
        return Finding(0)
    applies_request = machines.applied & (steps.request >= 0)
    if not applies_request.any():
        return Finding(0, reasons=missing_fields(machines.execution, "smr.request"))

    earlier_step = _executed_again(machines, applies_request & steps.executed)
    repeats = np.flatnonzero(earlier_step >= 0)
    originals = earlier_step[repeats]

    rests_on = machines.rests_on
    if not is_recorded(machines.execution, "smr.executed"):
        assumption = "every command applied was executed (assumed: smr.executed is not recorded)"
        rests_on += (Statement(Assumed.CONVENTION, assumption),)
    return Finding(
        examined=int(applies_request.sum()),
        broken=range(len(repeats)),
        describe=lambda case: _describe_repeat(machines, int(originals[case]), int(repeats[case])),
        locate=steps.at[repeats].take,
        reasons=machines.without_index("command"),
        rests_on=rests_on,
    )


def _describe_repeat(machines: Machines, first: int, second: int) -> Violation:
    """Describes two rows of `Machines.steps` that execute the same request."""
    steps = machines.steps
    replica = machines.name(steps.at[second])
    request = machines.value("smr.request", steps.at[second])
    summary = (
        f"{replica} executed request {request} again, as command {steps.index[second]}, "
        f"although its state already included it (command {steps.index[first]})."
    )

    last_restart = first + 1 + np.flatnonzero(steps.restart[first + 1 : second])[-1:]
    restarted = len(last_restart) > 0
    missing_line = ""
    if restarted:
        restart = last_restart[0]
        summary += f" It had restarted ({machines.event(steps.at[restart])})"
        if steps.index[restart] >= 0:
            summary += f" from the state after command {steps.index[restart]}"
        summary += "."
    else:
        missing_line = f"{replica} restarts from a state before command {steps.index[first]}"

    return machines.violation(
        "executed-again",
        summary,
        [(at, machines.text(at)) for at in steps.at[[first, *last_restart, second]]],
        facts={
            "process": replica,
            "request": request,
            "index": steps.index[second],
            "before": steps.index[first],
            "restarted": restarted,
        },
        missing=missing_line,
    )


def _executed_again(machines: Machines, executed: Bool) -> Int64:
    """For each step, the earlier step whose request it repeats; -1 if there is none.

    The state must still contain that request.
    """
    steps = machines.steps
    applied = machines.applied
    n = len(machines.steps)

    # A restart that does not state its index resumes just before the next applied command.
    following = np.minimum.accumulate(np.where(applied, np.arange(n), n)[::-1])[::-1]
    there = np.minimum(following, n - 1)
    recovered = np.where(
        (following < n) & (steps.replica[there] == steps.replica), steps.index[there] - 1, 1 << 62
    )
    state = np.where(steps.restart & (steps.index < 0), recovered, steps.index)
    chosen = np.flatnonzero(executed | (~applied & ((steps.index >= 0) | steps.restart)))
    request = np.where(executed, steps.codes("replica", "request"), -1)[chosen]
    again = np.empty(len(chosen), np.int64)
    earlier = np.full(n, -1)
    loops = kernels("smr", work=len(machines.rows))
    loops.executed_again(
        steps.replica[chosen], request, state[chosen], int(request.max(initial=-1)) + 1, again
    )
    earlier[chosen[again >= 0]] = chosen[again[again >= 0]]
    return earlier
