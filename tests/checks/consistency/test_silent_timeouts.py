"""A client gives up on a call without a line and goes on.

The rows do not say which call a response belongs to.
"""

from pathlib import Path
from random import Random

import pytest

from tests.analysis.follow.compare import compare
from tests.analysis.parts.compare import in_parts
from tests.support.examples import recording
from tracekit.analysis.whole import analyze
from tracekit.checks.consistency.abandoned import TIMED_OUT
from tracekit.report.terminal import render
from tracekit.results import CheckResult, Verdict
from tracekit.trace.parquet import write_parquet
from tracekit.trace.trace import Trace

HOLDS = Verdict.HOLDS
VIOLATED = Verdict.VIOLATED
UNKNOWN = Verdict.UNKNOWN
LINEARIZABLE = "consistency.linearizable"
ASK = ["r invoke f=read"]


def write(value: int, client: str = "w") -> list[str]:
    return [f"{client} invoke f=write value={value}", f"{client} ok f=write value={value}"]


def read(value: int) -> list[str]:
    return [*ASK, f"r ok f=read value={value}"]


def history(lines: list[str], clock: str = "time_ns") -> Trace:
    return recording(
        "\n".join(f"{line} {clock}={10 * number}" for number, line in enumerate(lines))
    )


def judge(lines: list[str], clock: str = "time_ns") -> CheckResult:
    return analyze(history(lines, clock), check=LINEARIZABLE)[LINEARIZABLE]


@pytest.mark.sweep(quick=7)
@pytest.mark.parametrize("clock", ["time_ns", "index"])
@pytest.mark.parametrize(
    ("later", "verdict"),
    [
        ([*ASK, *read(2), *write(3), *read(3)], HOLDS),
        ([*ASK, *read(1)], VIOLATED),
        ([*ASK, *read(2), *write(3), *read(2)], VIOLATED),
        ([*ASK, *write(3), *read(2)], UNKNOWN),
        ([*ASK, *write(3), *read(3), *write(4), *read(3), "r ok f=read value=4"], UNKNOWN),
        (
            [
                "r invoke f=write value=5",
                "r invoke f=write value=6",
                "r ok f=write",
                *read(5),
                *read(6),
            ],
            UNKNOWN,
        ),
        (
            [
                "r invoke f=write value=5",
                "r invoke f=write value=6",
                "r ok f=write value=5",
                *read(5),
            ],
            UNKNOWN,
        ),
    ],
)
def test_a_violation_must_not_depend_on_a_late_response(
    later: list[str], clock: str, verdict: Verdict
) -> None:
    result = judge([*write(1), *read(1), *write(2), *later], clock)
    assert result.verdict is verdict
    assert (TIMED_OUT in result.rests_on) == (verdict is not UNKNOWN)


def test_a_response_that_may_be_late_is_named_with_the_next_step() -> None:
    result = judge([*write(1), *ASK, *write(2), *read(1)])
    assert "may belong to an earlier call that is still open (first: r:0)" in result.reasons[0]
    assert "(op)" in result.tried[-1]
    assert result.suspected


def test_a_pass_says_that_the_client_is_taken_to_have_timed_out() -> None:
    assert TIMED_OUT in render(analyze(history([*write(1), *ASK, *read(1)])), width=400)


def simulate(seed: int, style: str, stale: bool = False) -> Trace:
    """One register, whose client r times out, keeps two calls open, or is two threads.

    Writes do not echo.
    """
    draw = Random(seed)
    lines: list[str] = []
    value = 0
    time = 0
    pending: list[str] = []

    def log(line: str, takes: int) -> None:
        nonlocal time
        time += takes
        lines.append(f"{line} time_ns={time}")

    for step in range(1, 60):
        log(f"w invoke f=write value={step}", 1)
        log("w ok f=write", 1)
        value = step
        for _ in range(2 if style == "pipeline" and not pending else 1):
            log("r invoke f=read", 1)
            pending.append(f"r ok f=read value={value - 1 if stale and step == 50 else value}")
        if style == "timeouts" and step < 45 and draw.random() < 0.2:
            pending.clear()
            time += 100
        elif style != "threads" or len(pending) == 2 or draw.random() < 0.5:
            log(pending.pop(0 if style == "pipeline" else draw.randrange(len(pending))), 10)
    return recording("\n".join(lines))


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("seed", range(10))
def test_a_correct_register_holds_and_a_stale_read_is_caught_despite_timeouts(seed: int) -> None:
    assert analyze(simulate(seed, "timeouts"))[LINEARIZABLE].verdict is HOLDS
    assert analyze(simulate(seed, "timeouts", stale=True))[LINEARIZABLE].verdict is VIOLATED


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("seed", range(10))
@pytest.mark.parametrize("style", ["pipeline", "threads"])
def test_a_client_with_several_open_calls_raises_no_alarm(style: str, seed: int) -> None:
    assert not [
        check.check for check in analyze(simulate(seed, style)).checks if check.verdict is VIOLATED
    ]


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("style", ["timeouts", "pipeline", "threads"])
@pytest.mark.parametrize("stale", [False, True])
def test_a_split_or_followed_run_gets_the_same_verdict_or_none(
    style: str, stale: bool, seed: int, tmp_path: Path
) -> None:
    trace = simulate(seed, style, stale)
    whole = analyze(trace)[LINEARIZABLE].verdict
    assert in_parts(trace, 60, horizon=20)[LINEARIZABLE].verdict in (whole, UNKNOWN)
    write_parquet(trace, tmp_path / "run.parquet")
    assert not compare(tmp_path / "run.parquet", seed, horizon=20, split=False)[1]
