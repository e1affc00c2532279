"""Compares the paths of simulated calls with the simulator's own steps."""

from dataclasses import dataclass
from itertools import pairwise

import numpy as np
import pytest

import tracekit
from reference_impls.runtime.effects import SetTimer
from reference_impls.runtime.simulator import Simulator
from tracekit.execution import Execution
from tracekit.explain.paths.causes import NONE
from tracekit.explain.paths.steps import Paths, StepKind
from tracekit.trace.schema import CAUSE, TIMER, Kind
from tracekit.trace.trace import without_columns

PROTOCOLS = ["raft", "abd", "txn-store", "multi-paxos", "pbft", "dht", "primary-backup"]


@dataclass(eq=False)
class Handled:
    """One call of a handler, with the one that sent its message or set its timer."""

    cause: Handled | None
    is_timer: bool
    rows: range = range(0)


def simulate(monkeypatch, protocol, seed, **settings):
    """Returns a run, and the step of each row as an observer of the simulator saw it."""
    step_of = {}
    senders = {}
    setters = {}
    perform = Simulator._perform

    def observe(simulator, host, kind, effects, envelope):
        is_timer = isinstance(simulator.cause, str)
        cause = setters[host.name, simulator.cause] if is_timer else None
        step = Handled(senders[envelope.id] if envelope else cause, is_timer)
        first_row = len(simulator.recording)
        first_message = simulator.messages + 1
        perform(simulator, host, kind, effects, envelope)
        step.rows = range(first_row, len(simulator.recording))
        step_of.update(dict.fromkeys(step.rows, step))
        senders.update(dict.fromkeys(range(first_message, simulator.messages + 1), step))
        for effect in effects:
            if isinstance(effect, SetTimer):
                setters[host.name, effect.name] = step

    monkeypatch.setattr(Simulator, "_perform", observe)
    return tracekit.simulate(protocol, seed=seed, operations=40, **settings), step_of


def ancestors(step):
    while step:
        yield step
        step = step.cause


def assert_follows_causes(rows, step_of, trace):
    """The rows must visit every step of the true chain, except for timers that left no cause."""
    visited = list(dict.fromkeys(step_of[row] for row in reversed(rows)))
    true_chain = []
    for step in ancestors(visited[0]):
        is_silent = step.is_timer and not any(
            trace.kind[row] in (Kind.INTERNAL, Kind.INVOKE) for row in step.rows[:1]
        )
        if step in visited or not is_silent:
            true_chain.append(step)
        if step is visited[-1]:
            break
    assert visited == true_chain


@pytest.mark.sweep(quick=3, slow=28)
@pytest.mark.parametrize(("seed", "protocol"), [(s, p) for s in range(4) for p in PROTOCOLS])
def test_every_path_is_the_simulators_chain_of_causes(monkeypatch, seed, protocol):
    trace, step_of = simulate(monkeypatch, protocol, seed)
    execution = Execution(trace)
    paths = Paths(execution)
    time = trace.get("true_time_ns").array
    assert len(paths.complete) >= 30

    for call in paths.complete:
        invoke = execution.operations.invoke[call]
        completion = execution.operations.completion[call]
        steps = paths.list_steps(call)
        rows = [invoke, *(step.end for step in steps)]
        assert [step.start for step in steps] == rows[:-1]
        assert rows[-1] == completion
        assert execution.happens_before.surely_precedes(rows[:-1], rows[1:]).all()
        assert [step.took_ns for step in steps] == np.diff(time[rows]).tolist()
        assert not any(step.is_inferred or step.shared_with for step in steps)

        # The chain may break, but only if the simulator's own does not lead to the invoke.
        breaks = [
            k
            for k, (start, end) in enumerate(pairwise(rows), 1)
            if step_of[start] not in ancestors(step_of[end])
        ]
        is_caused_by_invoke = step_of[invoke] in ancestors(step_of[completion])
        assert bool(breaks) != is_caused_by_invoke
        for first, last in pairwise([0, *breaks, len(rows)]):
            assert_follows_causes(rows[first:last], step_of, trace)

        callers = {step_of[row] for row in rows if trace.process[row] == trace.process[invoke]}
        for step in steps:
            if step.call == invoke and step.kind is StepKind.MESSAGE:
                assert not callers.isdisjoint(ancestors(step_of[step.end]))


@pytest.mark.sweep(quick=3, slow=28)
@pytest.mark.parametrize(
    ("seed", "protocol", "clients"),
    [(s, p, clients) for s in range(2) for p in PROTOCOLS for clients in (4, 1)],
)
def test_an_inferred_path_has_no_message_of_another_call(seed, protocol, clients):
    trace = tracekit.simulate(protocol, seed=seed, operations=60, clients=clients)
    known = Execution(trace)
    true_paths = Paths(known)
    trigger = true_paths._causes.trigger
    paths = Paths(Execution(without_columns(trace, (CAUSE, TIMER))))

    messages = 0
    for call in paths.complete:
        invoke = known.operations.invoke[call]
        on_true_path = {step.end for step in true_paths.list_steps(call)}
        steps = paths.list_steps(call)
        rows = [invoke, *(step.end for step in steps)]
        assert known.happens_before.surely_precedes(rows[:-1], rows[1:]).all()
        for step in steps:
            if step.kind is StepKind.MESSAGE and step.call == invoke:
                messages += 1
                owner = true_paths.call_at[trigger[step.end]]
                assert owner in (call, NONE) or step.end in on_true_path, trace.event(step.end)
    assert messages >= 30
