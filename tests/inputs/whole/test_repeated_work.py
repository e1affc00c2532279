"""A log is not read again for each of its runs, or after its draft has read it."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tracekit import read_traces
from tracekit.analysis.progress.lines import texts
from tracekit.cli.main import main
from tracekit.inputs.assemble import unread_times
from tracekit.inputs.read.drafts import infer

RUNS = 6
TEMPLATES = ["{process} leads term {term} => leader", "starting test {} => new-run"]
CALLS = "".join(
    f"client=c{number % 2} op={op} key=k value={number} status=ok\n"
    for number in range(5)
    for op in ("put", "get")
)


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


def test_the_runs_of_a_log_share_its_lines_and_its_digest(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = write_runs(tmp_path)
    for_times = count_calls(monkeypatch, unread_times, "read_text")
    for_stalls = count_calls(monkeypatch, texts, "read_pieces")
    for_digest = count_calls(monkeypatch, hashlib, "file_digest")
    assert analyze(path, "--line", TEMPLATES[0], "--line", TEMPLATES[1]) == 0
    assert len(for_times) == len(for_stalls) == len(for_digest) == 1


def test_the_digest_follows_a_change_that_keeps_the_size_and_the_time(tmp_path: Path) -> None:
    path = write_runs(tmp_path)
    before = path.stat()
    for name in ("test 3", "test 9"):
        path.write_text(path.read_text().replace("test 3", name))
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
        digests = {trace.digest for trace in read_traces(path, lines=TEMPLATES)}
        assert digests == {hashlib.sha256(path.read_bytes()).hexdigest()}


def test_a_log_that_was_drafted_whole_is_read_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "calls.log"
    path.write_text(CALLS)
    readings = count_calls(monkeypatch, infer, "read_with")
    assert analyze(path) == 0
    assert (
        sum(
            "the draft" in str(mapping.path) and "put" in repr(mapping)
            for _, mapping, _ in readings
        )
        == 1
    )


def test_a_draft_reads_the_lines_that_it_was_not_tried_on(tmp_path: Path) -> None:
    path = tmp_path / "calls.log"
    path.write_text(CALLS)
    draft = infer.draft([path])
    path.write_text(CALLS * 2)
    assert draft.read(path).accounts[0].used == 20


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
