"""Vector clocks of many processes are judged if they fit in memory, and else refused in advance."""

import json
import mmap
import pickle
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tracekit import read_trace
from tracekit.base import memory
from tracekit.base.memory import ShortageError
from tracekit.cli.main import main
from tracekit.execution import Execution
from tracekit.order import happens_before
from tracekit.trace.building.vectors import Entries
from tracekit.trace.trace import Trace

PROCESSES = 2000
LISTS_SIZE = 4 * PROCESSES * (PROCESSES + 1) // 2
TEMPLATES = ["{process} ticks at {vclock} => event"]
WRITERS = {
    "shiviz": "{0} {1}\nticks\n",
    "jsonl": '{{"process": "{0}", "kind": "internal", "vclock": {1}}}\n',
    "line": "{0} ticks at {1}\n",
}


@pytest.fixture(autouse=True)
def check_small_clocks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tracekit.trace.building.vectors.MIN_CHECKED", 1 << 20)


def write_chain(folder: Path, style: str) -> Path:
    """Every second process has heard of the one before it."""
    lines = []
    for number in range(PROCESSES):
        clock = {f"p{known}": 1 for known in range(number - number % 2, number + 1)}
        lines.append(WRITERS[style].format(f"p{number}", json.dumps(clock, separators=(",", ":"))))
    path = folder / "clocks.log"
    path.write_text("".join(lines))
    return path


def read(path: Path, style: str) -> Trace:
    return read_trace(path, lines=TEMPLATES if style == "line" else None)


@pytest.mark.slow
@pytest.mark.parametrize("style", WRITERS)
def test_clocks_are_refused_only_if_they_do_not_fit(
    style: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = write_chain(tmp_path, style)
    monkeypatch.setattr(memory, "installed", lambda: LISTS_SIZE)
    assert read(path, style).fields(3)["vclock"] == [0, 0, 1, 1]

    monkeypatch.setattr(memory, "installed", lambda: LISTS_SIZE - 1)
    with pytest.raises(ShortageError) as raised:
        read(path, style)
    error = pickle.loads(pickle.dumps(raised.value)).error
    assert error.code == "TK114"
    assert "clocks.log" in error.at
    assert error.found == "2,000 vector clocks of 2,000 processes need another 8 MB"


@pytest.mark.slow
def test_the_command_says_where_what_and_what_to_do(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    path = write_chain(tmp_path, "shiviz")
    monkeypatch.setattr("tracekit.trace.building.vectors.can_allocate", lambda size: False)
    with pytest.raises(SystemExit) as raised:
        main(["analyze", str(path)])
    assert raised.value.code == 2
    message = capsys.readouterr().err
    for part in ("TK114", "clocks.log", "2,000 processes", "record message ids"):
        assert part in message


def test_a_drafted_table_with_too_many_entries_is_not_called_unknown(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "clocks.csv"
    rows = [f'p{number},local,"{{""p{number}"":1}}"\n' for number in range(20)]
    path.write_text("".join(["node,event,vc\n", *rows]))
    monkeypatch.setattr("tracekit.inputs.parse.vector_clocks.MAX_ENTRIES", 100)
    with pytest.raises(SystemExit):
        main(["analyze", str(path)])
    assert "TK205" in capsys.readouterr().err


@pytest.mark.slow
def test_an_order_that_does_not_fit_is_tried_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    execution = Execution(read_trace(write_chain(tmp_path, "shiviz")))
    attempts = []
    recover = happens_before.recover

    def count_attempt(*arguments: Any) -> Any:
        attempts.append(arguments)
        return recover(*arguments)

    monkeypatch.setattr(happens_before, "recover", count_attempt)
    monkeypatch.setattr(memory, "installed", lambda: 2 << 20)
    for _ in range(2):
        with pytest.raises(ShortageError, match="1,000 vector clocks of 2,000 processes"):
            _ = execution.happens_before
    assert len(attempts) == 1


def test_described_clocks_may_repeat_be_missing_or_mix_their_forms(tmp_path: Path) -> None:
    path = tmp_path / "mixed.log"
    path.write_text(
        'a ticks at {"a":1}\nb rests\nb ticks at [1,5000000000]\nc ticks at {"c":1,"b":0}\n'
        'a ticks at {"a":1}\n'
    )
    trace = read_trace(path, lines=[*TEMPLATES, "{process} rests => event"])
    clocks = [trace.fields(row).get("vclock") for row in range(len(trace))]
    assert clocks == [[1], None, [1, 5_000_000_000], [0, 0, 1], [1]]


@pytest.mark.slow
def test_a_clock_that_spans_many_pages_has_zeros_between_its_entries() -> None:
    last = 100 * mmap.PAGESIZE
    entries = Entries(np.array([2]), np.array([3, last]), np.array([7, 9]), np.array([True]))
    assert entries.lists("here").at(0) == [0, 0, 0, 7, *[0] * (last - 4), 9]
