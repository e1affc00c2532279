"""Correct clocks of which events or fields are not recorded are never violated; what only such
events could explain is unknown, unless the recording is declared whole.
"""

from dataclasses import replace
from random import Random
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.clock.recorders import EVIDENCE, RECORDERS, WHOLE, run, stamps
from tests.oracle.clocks import Recorder, recorded
from tests.support.deletions import blank, correct_run, selections, shorter, violated, without
from tests.support.strategies import PROCESSES, examples, executions, with_seq
from tracekit.results import Verdict
from tracekit.trace.run import Run

Row = dict[str, Any]


@pytest.mark.slow
@examples(15)
@given(
    st.sampled_from(["abd", "lock", "two-phase-commit"]),
    st.integers(0, 15),
    st.integers(0, 2**32),
    st.booleans(),
)
def test_no_false_alarm_with_parts_of_a_run_left_out(
    protocol: str, seed: int, drawn: int, indexed: bool
) -> None:
    trace = correct_run(protocol, seed, 3)
    draw = Random(drawn)
    trace = replace(trace, run=replace(trace.run, coverage={}))  # what is left is not whole
    for left_out in selections(trace, draw, 4):
        assert not violated(without(trace, left_out, indexed), "clock"), left_out
    assert not violated(shorter(trace, draw, indexed), "clock")
    process = draw.choice(trace.processes)
    field = draw.choice(("lamport", "vclock", "message", "time_ns"))
    assert not violated(blank(trace, process, field), "clock"), (process, field)


@pytest.mark.slow
@examples(300)
@given(
    executions(40),
    st.sampled_from(RECORDERS),
    st.booleans(),
    st.booleans(),
    st.randoms(use_true_random=False),
)
def test_no_false_alarm_with_any_events_of_a_plain_log_left_out(
    rows: list[Row], recorder: Recorder, numbered: bool, shown: bool, draw: Random
) -> None:
    """shown: whether there are enough events to tell what the recorder does."""
    stamped = recorded(with_seq([*rows, *EVIDENCE * shown]), recorder, PROCESSES)
    share = draw.choice((0.3, 0.6, 0.9))
    skew = Run(bounds={"skew_ns": 0})
    kept = [{**row, "time_ns": time} for time, row in enumerate(stamped) if draw.random() < share]
    for check, *fields in (
        ("clock.lamport", "lamport", "message"),
        ("clock.vector", "vclock", "message"),
        ("clock.vector", "vclock"),
        ("clock.vector", "vclock", "lamport", "message"),
        ("clock.physical", "vclock", "time_ns"),
    ):
        only = [{k: v for k, v in row.items() if k in ("process", "kind", *fields)} for row in kept]
        if only:
            assert (
                run(with_seq(only) if numbered else only, check, skew).verdict
                is not Verdict.VIOLATED
            )


def event(process: str, kind: str, *vclock: int, **fields: Any) -> Row:
    return {"process": process, "kind": kind, "vclock": list(vclock), **fields}


SENT = [event("d", "send", 0, 0, 0, 2, message=1), event("c", "receive", 0, 0, 2, 2, message=1)]
"""So messages have ids."""


@pytest.mark.parametrize(
    ("check", "rows"),
    [
        # Receives do not tick, but must pass their sends.
        ("lamport", [{"process": "b", "kind": "receive", "message": n, "lamport": min(n, 4)} for n in range(1, 6)]),
        # b heard of the send by which a's clock came to 2, and not of what a received then.
        ("vector", [event("a", "receive", 2, 0, 1), event("b", "receive", 2, 1, 0), event("c", "internal", 0, 0, 2)]),
        # Internal events do not tick: the receive before the second one did.
        ("vector", [*SENT, event("a", "internal", 1), event("a", "internal", 2, 0, 0, 3)]),
        # Clocks count from 1, and receives do not tick.
        ("vector", [*SENT, event("a", "internal", 1, 0, 0, 2)]),
        # A receive between the two brought l, and ticked in neither clock.
        (
            "hybrid",
            [
                *SENT, event("a", "internal", 1, **{"hlc.physical_ns": 10, "hlc.logical": 0}),
                *(event("b", "internal", 0, n, **{"hlc.physical_ns": n, "hlc.logical": 0}) for n in range(1, 10)),
                event("a", "internal", 2, 0, 0, 2, **{"hlc.physical_ns": 50, "hlc.logical": 1}),
            ],
        ),
        # b heard of the send before a's second event.
        (
            "physical",
            [
                event("a", "internal", 2, 0, time_ns=0), event("b", "receive", 3, 2, time_ns=1),
                event("a", "internal", 3, 0, time_ns=2),
            ],
        ),
    ],
)  # fmt: skip
def test_clocks_that_do_not_tick_at_every_event(check: str, rows: list[Row]) -> None:
    assert run(rows, f"clock.{check}", Run(bounds={"skew_ns": 0})).verdict is not Verdict.VIOLATED


JUMP: list[Row] = [{"process": "a", "kind": "internal", "vclock": [own]} for own in (1, 2, 3, 6, 7)]


def test_a_jump_is_an_error_where_the_recording_is_declared_whole() -> None:
    found = run(JUMP, "clock.vector")
    assert found.verdict is Verdict.UNKNOWN
    assert (
        "(first: a:3): its clock is correct only if earlier events are missing" in found.reasons[0]
    )
    assert "`coverage`" in found.reasons[0], "what to do next"
    declared = run(JUMP, "clock.vector", WHOLE)
    assert [v.anomaly for v in declared.violations] == ["own-component-jumped"]


@pytest.mark.parametrize(("last", "expected"), [(4, Verdict.VIOLATED), (6, Verdict.UNKNOWN)])
def test_a_second_clock_shows_whether_missing_events_could_explain_a_jump(
    last: int, expected: Verdict
) -> None:
    rows = [
        {**row, "lamport": stamp}
        for row, stamp in zip(JUMP, (1, 2, 3, last, last + 1), strict=True)
    ]
    assert run(rows, "clock.vector").verdict is expected
    assert run(rows, "clock.vector", WHOLE).verdict is Verdict.VIOLATED


def test_jumps_by_more_than_one_do_not_show_that_a_kind_of_event_ticks() -> None:
    """Only sends tick, and no send is recorded."""
    found = run(stamps("a", 3, 3, 7, 9, 9, 15, 21, 22, 30), "clock.lamport")
    assert found.verdict is Verdict.UNKNOWN and "unless events are missing" in found.reasons[0]


def test_an_unrecorded_receive_explains_a_merge_only_if_receives_do_not_tick() -> None:
    """b knows an event of a though no receive was recorded; receives tick where others show that
    they do.
    """
    rows: list[Row] = [{"process": "a", "kind": "send", "message": "x", "vclock": [1, 0, 0, 0]}]
    rows += [
        {"process": "b", "kind": "internal", "vclock": [int(own > 1), own, 0, 0]}
        for own in range(1, 10)
    ]
    assert run(rows, "clock.vector").verdict is Verdict.UNKNOWN
    assert run(rows, "clock.vector", WHOLE).verdict is Verdict.VIOLATED
    rows += [
        {"process": "c", "kind": "receive", "message": "x", "vclock": [1, 0, own, 0]}
        for own in range(1, 10)
    ]
    assert run(rows, "clock.vector").verdict is Verdict.VIOLATED
