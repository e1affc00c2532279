"""What orders a Jepsen history in real time, and who is a client."""

from collections.abc import Callable
from pathlib import Path

import pytest

import tracekit

TOGETHER = [(0, "write", 1, 1, 2), (0, "write", 2, 4, 6), (1, "read", 1, 3, 7)]
"""Each call is written with its response, so the read only seems to start after the second
write."""
LATE = [(0, "write", 1, 1, 2), (1, "read", 1, 7, 8), (0, "write", 2, 4, 6)]
"""The lines hide a stale read."""
TIMES: dict[str, Callable[[int], str]] = {
    "ns": lambda t: f":time {t}",
    "seconds": lambda t: f":time {t}.5",
    "dates": lambda t: f':time #inst "2026-01-01T10:00:0{t}Z"',
}


def exit_code(
    calls: list[tuple[int | str, str, int, int, int]], time: Callable[[int], str], folder: Path
) -> int:
    lines = [
        f"{{:type :{kind} :f :{f} :process {client} {time(at)} "
        f":value {'nil' if (kind, f) == ('invoke', 'read') else value}}}\n"
        for client, f, value, start, end in calls
        for kind, at in (("invoke", start), ("ok", end))
        if at
    ]
    (folder / "history.edn").write_text("".join(lines))
    return tracekit.analyze(folder / "history.edn").exit_code


@pytest.mark.parametrize("time", TIMES)
def test_what_is_recorded_wins_over_the_lines(time: str, tmp_path: Path) -> None:
    assert (exit_code(TOGETHER, TIMES[time], tmp_path), exit_code(LATE, TIMES[time], tmp_path)) == (
        0,
        1,
    )


def test_times_that_go_back_within_a_client_decide_nothing(tmp_path: Path) -> None:
    assert (
        exit_code(
            [*TOGETHER, (2, "write", 3, 30, 31), (2, "write", 4, 20, 21)], TIMES["ns"], tmp_path
        )
        == 3
    )


def test_an_index_that_some_lack_still_contradicts_the_lines(tmp_path: Path) -> None:
    assert [
        exit_code(calls, lambda t: f":index {t}" * (t > 1), tmp_path) for calls in (TOGETHER, LATE)
    ] == [3, 3]


def test_a_named_client_without_invocations_is_not_the_nemesis(tmp_path: Path) -> None:
    exit_code(
        [(0, "write", 1, 1, 2), (0, "read", 1, 3, 4), (":bob", "read", 9, 0, 6)],
        TIMES["ns"],
        tmp_path,
    )
    assert tracekit.read_trace(tmp_path / "history.edn").processes == ("0", "bob")


def test_an_index_that_starts_again_may_be_another_history(tmp_path: Path) -> None:
    first = [(0, "write", 1, 1, 2), (0, "write", 2, 3, 4), (0, "read", 2, 5, 6)]
    second = [(1, "write", 7, 1, 2), (1, "read", 7, 5, 6)]
    assert exit_code(first + second, lambda t: f":index {t}", tmp_path) == 3
    assert exit_code(first + first, lambda t: f":index {t}", tmp_path) == 0
