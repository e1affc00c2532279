"""When kernels are compiled, and that machine code answers as the interpreter does, also in a later run."""

from __future__ import annotations

import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tracekit.kernels import engine
from tracekit.kernels.compiled import machine_code

MUCH = engine.COMPILE_FROM
VALUES, ALL = np.array([5, -7, 2**62, 1]), np.zeros(0, np.bool_)


@pytest.fixture(autouse=True)
def nothing_compiled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TRACEKIT_CACHE", str(tmp_path))
    monkeypatch.setattr(engine, "_loaded", {})
    monkeypatch.setattr(engine, "_cache_misses", set())
    monkeypatch.setattr(engine, "_interpreted", Counter())


def runs_compiled(work: int) -> bool:
    """As in a run of its own."""
    engine._loaded.clear()
    assert engine.kernels("order", work).extent(VALUES, ALL) == (-7, 2**62)
    return bool(engine._loaded)


def test_kernels_are_compiled_where_that_pays() -> None:
    assert [runs_compiled(work) for work in (MUCH - 1, MUCH, MUCH - 1)] == [False, True, False]


def test_many_smaller_tasks_add_up_but_tiny_ones_do_not() -> None:
    assert not any(runs_compiled(MUCH // 200) for _ in range(400 * engine.MANY_TASKS))
    compiled = [runs_compiled(MUCH // 2) for _ in range(2 * engine.MANY_TASKS)]
    assert compiled[-1] and not any(compiled[:-1])


def test_after_the_first_kernel_little_work_is_compiled_too_but_never_waits() -> None:
    little, out = engine.kernels("order", engine.COMPILE_FROM // engine.LATER_LOAD_SPEEDUP), np.empty(4, np.int64)
    assert runs_compiled(MUCH)
    little.dense(VALUES, ALL, 1, out)
    assert len(engine._loaded) == 1
    engine.kernels("order", MUCH).dense(VALUES, ALL, 1, out)
    assert runs_compiled(MUCH)
    little.dense(VALUES, ALL, 1, out)
    assert len(engine._loaded) == 2


LATER = """
import sys, numpy as np
from tracekit.kernels.engine import kernels
starts = np.zeros(3, np.int64)
kernels("order", 10**9).program_order(np.int32([1, 0, 1]), np.arange(3), starts)  # it allocates
print(*starts, "tracekit.kernels.compiled.translator" in sys.modules)
"""


def test_a_later_run_loads_what_the_first_has_compiled() -> None:
    runs = [subprocess.check_output([sys.executable, "-c", LATER], text=True).strip() for _ in range(2)]
    assert runs == ["0 1 3 True", "0 1 3 False"]


@pytest.mark.parametrize("kept", [0, 40, -1])
def test_a_damaged_file_is_made_again(tmp_path: Path, kept: int) -> None:
    assert runs_compiled(MUCH)
    (file,) = tmp_path.rglob("*.kernel")
    whole = file.read_bytes()
    file.write_bytes(whole[:kept])
    assert runs_compiled(MUCH) and file.read_bytes() == whole


def test_code_for_another_processor_is_not_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert runs_compiled(MUCH)
    triple = machine_code._processor()[0]
    monkeypatch.setattr(machine_code, "_processor", lambda: (triple, "generic", ""))
    assert runs_compiled(MUCH) and len(list(tmp_path.rglob("*.kernel"))) == 2


def test_without_a_folder_kernels_are_compiled_all_the_same(tmp_path: Path) -> None:
    (tmp_path / "tracekit").touch()
    assert engine.cache_folder() is None and runs_compiled(MUCH) and not runs_compiled(MUCH - 1)


@pytest.mark.parametrize("values", [
    VALUES[::-2], np.int32([3, -4]), b"\xff\x02", np.broadcast_to(7, 3), np.frombuffer(b"abcdefgh" * 9, "i8", 8, 1),
], ids=["strided", "narrow", "bytes", "broadcast", "unaligned"])  # fmt: skip
def test_every_layout_is_read_rightly(values: Any) -> None:
    assert engine.kernels("order", MUCH).extent(values, ALL) == (min(values), max(values))


def test_one_compilation_serves_all_integers_and_read_only_arrays() -> None:
    out = np.empty(4, np.int64)
    for values, low in ((VALUES, 1), (np.frombuffer(VALUES.tobytes(), np.int64), np.int8(-1))):
        engine.kernels("order", MUCH).dense(values, ALL, low, out)
        assert (out == VALUES - low).all()
    assert len(engine._loaded) == 1


@pytest.mark.parametrize(("low", "error"), [(2**63, OverflowError), (0.5, TypeError), ([1], TypeError)])
def test_what_is_no_machine_integer_is_refused(low: Any, error: type[Exception]) -> None:
    with pytest.raises(error):
        engine.kernels("order", MUCH).dense(VALUES, ALL, low, np.empty(4, np.int64))


def test_a_kernel_without_memory_raises() -> None:
    with pytest.raises(MemoryError):
        engine.kernels("etcd_wal", MUCH).repeated(np.broadcast_to(0, (2**55, 4)), ALL)


def test_a_repeated_call_sees_new_contents_and_new_arrays() -> None:
    run, values = engine.kernels("order", MUCH), np.arange(3)
    assert run.extent(values, ALL) == (0, 2)
    values[0] = 9
    assert run.extent(values, ALL) == (1, 9)
    assert [run.extent(np.arange(n), ALL)[1] for n in (2, 3, 4)] == [1, 2, 3]  # each in the memory of the last
