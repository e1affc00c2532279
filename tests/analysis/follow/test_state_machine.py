"""The state machine of `--follow` allows what can happen, and refuses the rest."""

from copy import deepcopy

import pytest

from tracekit.analysis.follow.state import (
    TRANSITIONS,
    Activity,
    Checkpoint,
    CollectedChecks,
    Event,
    InputState,
    LogState,
    Loss,
    Mode,
    Phase,
    Reading,
    RefusedEventError,
    RunState,
    Waiting,
    WindowedChecks,
)


def after(kind, events):
    machine = kind()
    for name in events.split():
        machine.handle(Event[name])
    return machine


def explore(kind):
    """Returns a machine in each combination of states that events can lead to."""
    reached = {}
    pending = [kind()]
    while pending:
        machine = pending.pop()
        if machine.states in reached:
            continue
        reached[machine.states] = machine
        for event in Event:
            successor = deepcopy(machine)
            reason = ["a reason"] if kind is LogState else []
            try:
                successor.handle(event, *reason)
            except RefusedEventError:
                continue
            pending.append(successor)
    return list(reached.values())


@pytest.mark.parametrize(
    ("kind", "events", "expected"),
    [
        (InputState, "GOT_BYTES REACHED_END", Activity.IDLE),
        (InputState, "REACHED_END GOT_BYTES REACHED_END", Activity.GROWING),
        (LogState, "ENDED CAUGHT_UP", Reading.CAUGHT_UP),
        (LogState, "ENDED RESUMED", Reading.BEHIND),
        (LogState, "BACKLOG_FULL CAUGHT_UP", Waiting.LEFT_BEHIND),
        (LogState, "BACKLOG_FULL GOT_ROWS", Waiting.AWAITED),
        (LogState, "REREAD OUTGREW_MEMORY", Mode.FROZEN),
        (LogState, "REREAD OUTGREW_MEMORY", Loss.CONFIRMED),
        (LogState, "GAP_POSSIBLE", Loss.NONE),
        (LogState, "LOSS_SUSPECTED SEQ_CONTINUED", Loss.NONE),
        (LogState, "LOSS_SUSPECTED GAP_POSSIBLE", Loss.CONFIRMED),
        (RunState, "JUDGED_WINDOWED", CollectedChecks.STALE),
        (RunState, "POSTPONED LOG_CHANGED", WindowedChecks.STALE),
        (RunState, "SAVED POSITION_MOVED", Checkpoint.STALE),
        (RunState, "STOPPED FINISHED", Phase.FINISHED),
    ],
)
def test_events_lead_to_the_expected_state(kind, events, expected):
    assert expected in after(kind, events)


@pytest.mark.parametrize(
    ("kind", "events", "refused"),
    [
        (InputState, "CLOSED", Event.GOT_BYTES),
        (InputState, "", Event.SAVED),
        (LogState, "", Event.OUTGREW_MEMORY),
        (LogState, "REREAD OUTGREW_MEMORY", Event.REREAD),
        (LogState, "LINES_LOST", Event.SEQ_CONTINUED),
        (RunState, "", Event.FINISHED),
        (RunState, "ALL_LOGS_ENDED", Event.STOPPED),
        (RunState, "JUDGED_COLLECTED", Event.JUDGED_COLLECTED),
    ],
)
def test_an_impossible_event_is_refused_and_changes_nothing(kind, events, refused):
    machine = after(kind, events)
    before = machine.states
    with pytest.raises(RefusedEventError, match=refused.name):
        machine.handle(refused)
    assert machine.states == before


def test_every_state_is_reachable_and_in_the_table():
    machines = [*explore(InputState), *explore(LogState), *explore(RunState)]
    reached = {state for machine in machines for state in machine.states}
    declared = {state for known in reached for state in type(known)}
    assert reached == declared == TRANSITIONS.keys()


def test_every_event_is_allowed_somewhere():
    assert {event for allowed in TRANSITIONS.values() for event in allowed} == set(Event)


def test_a_loss_keeps_the_reason_for_which_it_was_first_suspected():
    state = LogState()
    state.handle(Event.LOSS_SUSPECTED, "truncated")
    state.handle(Event.LOSS_SUSPECTED, "deleted")
    assert state.lost == ""

    state.handle(Event.GAP_POSSIBLE)
    state.handle(Event.LINES_LOST, "too large")
    assert state.lost == "truncated"


def test_every_state_of_a_log_survives_a_checkpoint():
    for state in explore(LogState):
        restored = LogState.from_stored(state.to_stored())
        assert (restored.states, restored.lost) == (state.states, state.lost)
