"""A log is not read again for each of its runs, or drafted in vain."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tracekit import read_traces
from tracekit.cli.main import main
from tracekit.inputs.assemble import unread_times
from tracekit.inputs.lines import texts
from tracekit.inputs.read.drafts import infer

RUNS = 6
TEMPLATES = ["{process} leads term {term} => leader", "starting test {} => new-run"]


def count_calls(monkeypatch: pytest.MonkeyPatch, owner: object, name: str) -> list[Any]:
    calls = []
    function: Callable[..., Any] = getattr(owner, name)

    def call(*arguments: Any, **options: Any) -> Any:
        calls.append(arguments)
        return function(*arguments, **options)

    monkeypatch.setattr(owner, name, call)
    return calls


def analyze(*arguments: object) -> object:
    with pytest.raises(SystemExit) as raised:
        main(["analyze", *map(str, arguments)])
    return raised.value.code


def write_runs(folder: Path) -> Path:
    run = "starting test {}\nn1 leads term 1\nn2 leads term 2\n" + "a heartbeat went out\n" * 1000
    path = folder / "tests.log"
    path.write_text("".join(map(run.format, range(RUNS))))
    return path


@pytest.mark.slow
@pytest.mark.parametrize("kept_share", [texts.KEPT_SHARE, 0])
def test_a_panic_belongs_to_its_run_whether_or_not_the_lines_are_kept(
    kept_share: float,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    path = write_runs(tmp_path)
    panic = "panic: index out of range\n\ngoroutine 1 [running]:\nstarting test 3"
    path.write_text(path.read_text().replace("starting test 3", panic))
    monkeypatch.setattr(texts, "KEPT_SHARE", kept_share)
    analyze(path, "--line", TEMPLATES[0], "--line", TEMPLATES[1])
    assert capsys.readouterr().out.count("hit a fatal error") == 1


@pytest.mark.slow
def test_the_runs_of_a_log_share_its_lines_and_its_digest(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = write_runs(tmp_path)
    for_times = count_calls(monkeypatch, unread_times, "read_text")
    for_stalls = count_calls(monkeypatch, texts, "read_pieces")
    for_digest = count_calls(monkeypatch, hashlib, "file_digest")
    assert analyze(path, "--line", TEMPLATES[0], "--line", TEMPLATES[1], "--format", "json") == 0
    assert len(for_times) == len(for_stalls) == len(for_digest) == 1


def test_the_digest_follows_a_change_that_keeps_the_size_and_the_time(tmp_path: Path) -> None:
    path = write_runs(tmp_path)
    before = path.stat()
    for name in ("test 3", "test 9"):
        path.write_text(path.read_text().replace("test 3", name))
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
        digests = {trace.digest for trace in read_traces(path, lines=TEMPLATES)}
        assert digests == {hashlib.sha256(path.read_bytes()).hexdigest()}


@pytest.mark.slow
def test_a_draft_that_no_check_can_use_is_written_only_on_request(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "web.log"
    path.write_text("".join(f"12:00:0{n} INFO web{n % 2} resized image {n}\n" for n in range(9)))
    written = count_calls(monkeypatch, infer.Writer, "write")
    assert analyze(path) == 2
    assert not written
    analyze(path, "--from", "infer")
    assert written
