"""Times that go back, that lack a date or a zone, or that are rounded."""

from datetime import datetime, timedelta
from pathlib import Path
from random import Random

import pytest

from tests.inputs.read.drafts.logs import run
from tests.inputs.read.mappings.tables import CALLS, HEADER, check, mapping
from tracekit.errors import TracekitError
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.provenance.guesses import guesses_among

pytestmark = pytest.mark.usefixtures("in_own_folder")

HOUR = timedelta(hours=1)
TURNS = {
    "midnight": ("%H:%M:%S.%f", "%H:%M:%S.%f", datetime(2026, 3, 5), 0),
    "New Year": ("%b %d %H:%M:%S.%f", "%b %d %H:%M:%S.%f", datetime(2026, 1, 1), 0),
    "noon": ("%I:%M:%S.%f", "%I:%M:%S.%f", datetime(2026, 3, 5, 12), 0),
    "one o'clock": ("%H:%M:%S.%f", "%I:%M:%S.%f", datetime(2026, 3, 5, 13), 0),
    "the full hour": ("%M:%S.%f", "%M:%S.%f", datetime(2026, 3, 5, 9), 0),
    "summer time in Europe": ("iso", "%Y-%m-%d %H:%M:%S.%f", datetime(2026, 10, 25, 3), 1),
    "summer time in syslog": (
        "%b %d %H:%M:%S.%f",
        "%b %d %H:%M:%S.%f",
        datetime(2025, 11, 2, 2),
        1,
    ),
}
"""The mapping's unit, how the log writes times, when its clock turns, and by how many hours it is
then set back."""


def rows(turn: str, *, stale: bool, at: float) -> list[str]:
    """Calls of one second each. The clock turns `at` seconds after the first begins."""
    _, written, moment, hours = TURNS[turn]
    calls = [
        "ann,put,x,1",
        "bob,get,x,1",
        "ann,put,x,2",
        "bob,get,x,2",
        "ann,put,x,3",
        f"cy,get,x,{3 - stale}",
    ]

    def stamp(seconds: float) -> str:
        return (
            f"{moment + timedelta(seconds=seconds - at) - hours * HOUR * (seconds >= at):{written}}"
        )

    return [f"{call},{stamp(2 * k)},{stamp(2 * k + 1)}" for k, call in enumerate(calls)]


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("turn", TURNS)
@pytest.mark.parametrize(
    "at", [3.5, 8.5, 9.5], ids=["between calls", "within a call", "before a new client"]
)
def test_clocks_that_wrap_around_keep_the_verdict(turn: str, at: float) -> None:
    text = mapping(TURNS[turn][0])
    for stale in (False, True):
        lines = rows(turn, stale=stale, at=at)
        by_client = [
            [line for line in lines if line.startswith(name)] for name in ("ann", "bob", "cy")
        ]
        assert check(text, lines).exit_code == stale
        if at < 9:  # otherwise no client's own times go back
            assert check(text, *by_client).exit_code == stale
            assert check(text, [line for own in by_client for line in own]).exit_code == stale


@pytest.mark.slow
@pytest.mark.parametrize("turn", ["midnight", "New Year"])
def test_the_order_of_lines_does_not_matter_if_they_have_none(turn: str) -> None:
    for stale in (False, True):
        lines = rows(turn, stale=stale, at=5.5)
        for order in (lines[::-1], [lines[k] for k in (4, 3, 5, 2, 1, 0)]):
            assert check(mapping(TURNS[turn][0]), order).exit_code == stale


@pytest.mark.slow
def test_a_run_of_several_days() -> None:
    calls = [f"ann,put,x,{k},{k * 7 % 24:02}:00,{k * 7 % 24:02}:01" for k in range(12)]
    assert check(mapping("%H:%M"), [*calls, "ann,get,x,11,12:00,12:01"]).exit_code == 0
    assert check(mapping("%H:%M"), [*calls, "ann,get,x,1,12:00,12:01"]).exit_code == 1
    assert check(mapping("%H:%M"), calls, ["bob,get,x,1,08:00,08:01"]).exit_code == 3, (
        "on which day?"
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("unit", "times"),
    [
        ("%H:%M:%S", ["10:00:00", "10:00:10", "10:00:05"]),
        ("s", [100, 110, 105]),
        ("%H:%M:%S", ["02:59:40", "02:59:50", "02:00:05"]),
        ("iso", ["2026-03-04T10:00:00Z", "2026-03-04T10:00:10Z", "2026-03-04T10:00:05Z"]),
    ],
)
def test_any_other_backward_step_in_time_raises_a_question(unit: str, times: list[object]) -> None:
    value = 1 if unit == "s" or "10:00" in str(times[0]) else ""
    lines = [
        f"ann,{call},{t},{t}"
        for call, t in zip(("put,x,1", "put,x,2", f"get,x,{value}"), times, strict=True)
    ]
    result = check(mapping(unit), lines)
    assert (
        result.exit_code == 3
        and "in_order = true" in str(result)
        and "in_order = false" in str(result)
    )
    assert check(mapping(unit, "in_order = true"), lines).exit_code == 1
    assert check(mapping(unit, "in_order = false"), lines).exit_code == 0


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("unit", "times"),
    [
        ("%d %H:%M:%S", ["31 23:59:50", "01 00:00:03"]),
        ("%H:%M", ["18:00", "09:00"]),
        ("iso", ["2026-03-01 12:59:50", "2026-03-01 01:00:03"]),
        ("iso", ["2026-10-25 02:50:00", "2026-10-25 02:25:00"]),
    ],
)
def test_a_long_backward_step_before_a_new_client_raises_a_question(
    unit: str, times: list[str]
) -> None:
    lines = [
        f"{call},{t},{t}" for call, t in zip(("ann,put,x,1", "bob,get,x,"), times, strict=True)
    ]
    assert check(mapping(unit), lines).exit_code == 3


def test_a_backward_step_that_changes_no_verdict_raises_no_question() -> None:
    assert (
        check(mapping("s"), ["a,put,x,1,10,11", "a,get,x,1,20,21", "a,get,x,1,15,16"]).exit_code
        == 0
    )


def test_shuffled_lines_are_sorted() -> None:
    lines = [f"a,{'get' if k % 2 else 'put'},x,{k // 2},{10 * k},{10 * k + 5}" for k in range(30)]
    Random(1).shuffle(lines)
    assert check(mapping("s"), lines).exit_code == 0


@pytest.mark.slow
def test_times_with_and_without_a_zone() -> None:
    lines = [
        "a,put,x,1,2026-03-04T10:00:00+02:00,2026-03-04T10:00:01+02:00",
        "a,put,x,2,2026-03-04T10:00:04+02:00,2026-03-04T10:00:05+02:00",
        "b,get,x,1,2026-03-04T10:00:02,2026-03-04T10:00:03",
    ]
    for logs in ([lines], [lines[:2], lines[2:]]):
        assert check(mapping("iso"), *logs).exit_code == 3
        assert check(mapping("iso", 'zone = "+02:00"'), *logs).exit_code == 0
        assert check(mapping("iso", 'zone = "UTC"'), *logs).exit_code == 1


def test_the_day_and_the_zone_are_guesses_until_they_are_declared() -> None:
    lines = rows("midnight", stale=False, at=3.5)
    guessed = " ".join(
        guess.declare for guess in guesses_among(check(mapping("%H:%M:%S.%f"), lines).rests_on)
    )
    assert "date = " in guessed and "zone = " in guessed
    declared = check(mapping("%H:%M:%S.%f", 'date = 2026-03-04\nzone = "+01:00"'), lines)
    assert declared.exit_code == 0 and "times without" not in str(declared)
    for wrong in ('date = "yesterday"', 'zone = "Berlin"', "in_order = 1"):
        with pytest.raises(TracekitError, match=f"invalid value for `{wrong.split()[0]}`"):
            check(mapping("iso", wrong), lines)


def test_a_column_whose_name_gives_another_unit() -> None:
    text = (
        f'[csv]\n[operation]\n{CALLS}start = {{ column = "start", unit = "ms" }}\n'
        'duration = "took_ms"\n'
    )
    result = check(
        text,
        ["a,put,x,1,0,5", "a,put,x,2,10,50", "b,get,x,1,30,5"],
        header=HEADER.replace("end", "took_ms"),
    )
    assert result.exit_code == 3 and 'unit = "ms"' in str(result)


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("times", "cells"), [
    ('end = { column = "start", unit = "ms" }\nduration = "end"', ["10,5.0ms", "15,5.4ms", "20,5.4ms"]),
    ('start = { column = "start", unit = "ms" }\nduration = "end"', ["10,5.4ms", "15,5.4ms", "20,5.4ms"]),
    ('end = { column = "start", unit = "s" }\nduration = "end"', ["7,5ms", "7,9ms", "7,2ms"]),
    ('start = { column = "start", unit = "s" }\nduration = "end"', ["7,9ms", "7,5ms", "7,2ms"]),
    ('start = { column = "start", unit = "s" }\nend = { column = "end", unit = "s" }', ["7,7", "7,7", "7,7"]),
    ('start = { column = "start", unit = "ms" }\nend = { column = "end", unit = "ms" }', ["7,8", "7,8", "7,9"]),
])  # fmt: skip
def test_calls_that_overlap_by_rounding_follow_each_other(times: str, cells: list[str]) -> None:
    for read, expected in ((2, 0), (1, 1)):
        lines = [
            f"a,{call},{t}"
            for call, t in zip(("put,x,1", "put,x,2", f"get,x,{read}"), cells, strict=True)
        ]
        result = check(f"[csv]\n[operation]\n{CALLS}{times}", lines)
        assert result.exit_code == expected
        assert {one.check: one.verdict for one in result.checks}[
            "consistency.pram"
        ] == result.verdict


def test_a_process_with_overlapping_calls_is_not_made_sequential() -> None:
    lines = ["a,put,x,1,0,10", "a,get,x,,9,12", "a,get,x,1,20,40", "a,get,x,1,25,30"]
    assert check(mapping("ms"), lines).exit_code == 0
    assert check(mapping("ms"), lines[:2]).exit_code == 1
    assert check(mapping("ms", "sequential = false"), [*lines[:2], lines[2]]).exit_code == 0


@pytest.mark.slow
def test_logs_on_both_sides_of_midnight_are_one_run() -> None:
    Path("a.log").write_text(
        "23:59:58.100 became candidate in term 4\n23:59:58.200 became leader in term 4\n"
    )
    Path("b.log").write_text(
        "00:00:01.100 became candidate in term 4\n00:00:01.200 became leader in term 4\n"
    )
    assert "both led term 4" in run("analyze a.log b.log --from infer")


def test_a_built_in_reader_keeps_the_order_of_lines_when_summer_time_ends() -> None:
    context = "00-5b8efff798038103d269b633813fc60c-eee19b7ec3c1b174-01"
    times = ("02:59:58", "02:59:59", "02:00:01")
    Path("shop.log").write_text(
        "".join(f"2026-10-25 {time} step {k} {context}\n" for k, time in enumerate(times))
    )
    trace = read_trace("shop.log")
    assert [trace.fields(row)["line"] for row in range(3)] == [1, 2, 3]
