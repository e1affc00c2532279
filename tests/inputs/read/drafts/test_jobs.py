"""A queue may deliver a job again. Only attempts that are seen to overlap are a violation."""

from pathlib import Path

import pytest

from tracekit import analyze

pytestmark = pytest.mark.slow
PROSE = "2026-04-07 10:00:%02d INFO job j%d %s\n"
JSON = '{"time": "2026-04-07T10:00:%02dZ", "job_id": "j%d", "event": "%s"}\n'


def write_logs(folder: Path, line: str, start: str, rest: list[tuple[int, int, str]]) -> list[Path]:
    first = [(1, 1, start), (2, 1, "finished"), (3, 2, start), *rest]
    second = [(1, 3, start), (2, 3, "finished"), (10, 2, start), (12, 2, "finished")]
    paths = [folder / "w1.log", folder / "w2.log"]
    for path, steps in zip(paths, (first, second), strict=True):
        path.write_text("".join(line % step for step in steps))
    return paths


@pytest.mark.parametrize("line", [PROSE, JSON])
@pytest.mark.parametrize(
    ("rest", "verdict"),
    [
        ([], "unknown"),
        ([(20, 2, "started"), (21, 2, "finished")], "unknown"),
        ([(20, 2, "finished")], "violated"),
    ],
)
def test_only_an_attempt_that_ends_can_overlap(tmp_path: Path, line, rest, verdict) -> None:
    assert analyze(write_logs(tmp_path, line, "started", rest)).verdict == verdict


def test_a_task_that_is_received_again_is_accused_only_if_both_attempts_end(tmp_path: Path) -> None:
    line = "[2026-04-07 10:00:%02d,000: INFO/MainProcess] Task shop.charge[2d9c3b9%d] %s\n"
    result = analyze(write_logs(tmp_path, line, "received", []))
    assert result.verdict == "unknown"
    assert analyze(write_logs(tmp_path, line, "received", [(20, 2, "finished")])).exit_code == 1


@pytest.mark.parametrize(("period", "verdict"), [(2, "unknown"), (11, "violated")])
def test_a_count_is_not_an_id_that_was_issued_twice(tmp_path: Path, period, verdict) -> None:
    lines = (f"2026-04-07 10:00:{n:02} INFO n1 allocated id {n % period}\n" for n in range(12))
    (tmp_path / "a.log").write_text("".join(lines))
    assert analyze(tmp_path / "a.log", model="unique-ids").verdict == verdict
