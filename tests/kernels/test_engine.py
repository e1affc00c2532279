"""When kernels are compiled, and that machine code answers as the interpreter does, also in a later
run.
"""

import itertools
import logging
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import llvmlite.binding as llvm
import numpy as np
import pytest

import tracekit
from tests.support.platforms import needs_unix
from tracekit.kernels import engine
from tracekit.kernels.compiled import cache, compiler, machine_code, self_test
from tracekit.kernels.compiled.signatures import signature
from tracekit.kernels.compiled.symbols import ENTRY, undefined_symbols
from tracekit.kernels.edn.forms import skip_form
from tracekit.kernels.order import events

MUCH = engine.COMPILE_FROM
LITTLE = MUCH // engine.LOAD_SPEEDUP
MEDIUM = MUCH // engine.JOBS_PER_RUN
VALUES = np.array([5, -7, 2**62, 1])
ALL = np.zeros(0, np.bool_)


@pytest.fixture(autouse=True)
def nothing_compiled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(self_test, "TESTED_PLATFORMS", {compiler.processor()[0]})
    monkeypatch.setattr(self_test, "TESTED_VERSIONS", ("",))
    monkeypatch.setenv("TRACEKIT_CACHE", str(tmp_path))
    monkeypatch.setattr(engine, "_loaded", {})
    monkeypatch.setattr(engine, "_cache_misses", set())
    monkeypatch.setattr(engine, "_interpreted_ms", {})
    monkeypatch.setattr(engine, "_small_jobs_ms", 0.0)
    monkeypatch.setattr(logging.getLogger("tracekit.kernels"), "filters", [])
    cache.say_once.cache_clear()
    yield
    cache.say_once.cache_clear()
    engine._has_llvm.cache_clear()


def runs_compiled(work: int) -> bool:
    """As in a run of its own."""
    engine._loaded.clear()
    engine._cache_misses.clear()
    assert engine.kernels("order.events", work).extent(VALUES, ALL) == (-7, 2**62)
    return any(isinstance(kernel, machine_code.MachineCode) for kernel in engine._loaded.values())


def test_kernels_are_compiled_where_that_pays() -> None:
    assert [runs_compiled(work) for work in (MUCH - 1, MUCH, MUCH - 1)] == [False, True, False]


def test_a_long_kernel_needs_a_larger_job_but_is_loaded_for_a_smaller_one():
    def is_compiled(work):
        engine._loaded.clear()
        engine._cache_misses.clear()
        stack = np.zeros(100, np.int64)
        assert engine.kernels("edn.forms", work).skip_form(b"[1 [2]] 3", 0, 9, 0, stack) == 7
        return bool(engine._loaded)

    enough = engine.repaying_work(skip_form)
    assert enough > MUCH
    assert [is_compiled(work) for work in (enough - 1, enough, MUCH)] == [False, True, True]


def test_once_llvm_has_started_a_kernel_need_only_repay_its_own_compilation():
    out = np.empty(4, np.int64)
    assert runs_compiled(MUCH)
    engine._interpreted_ms[events.dense] = engine.repaying_work(events.dense) / engine.WORK_PER_MS
    assert engine._interpreted_ms[events.dense] < engine.COMPILE_AFTER_MS
    engine.kernels("order.events", LITTLE).dense(VALUES, ALL, 1, out)
    assert len(engine._loaded) == 2


def test_a_short_kernel_needs_a_smaller_job_once_llvm_has_started():
    enough = engine.repaying_work(events.dense)
    assert enough < MUCH
    out = np.empty(4, np.int64)
    engine.kernels("order.events", enough).dense(VALUES, ALL, 1, out)
    assert not engine._loaded
    assert runs_compiled(MUCH)
    engine.kernels("order.events", enough).dense(VALUES, ALL, 1, out)
    assert len(engine._loaded) == 2


@pytest.mark.parametrize("in_one_run", [True, False])
def test_many_smaller_tasks_add_up_but_tiny_ones_do_not(in_one_run, monkeypatch) -> None:
    ticks = itertools.count(step=engine.COMPILE_AFTER_MS / 9_500)
    monkeypatch.setattr(engine, "time", SimpleNamespace(thread_time=lambda: next(ticks)))
    assert not any(runs_compiled(LITTLE - 1) for _ in range(100))
    compiled = []
    for _ in range(11):
        compiled.append(runs_compiled(MEDIUM))
        if not in_one_run:
            engine._interpreted_ms.clear()
    assert compiled[-1] and not any(compiled[:-1])


@pytest.mark.parametrize("is_cache_used", [True, False])
def test_small_jobs_start_llvm_only_after_they_took_as_long_as_that(is_cache_used, monkeypatch):
    job_ms = 27
    ticks = itertools.count(step=job_ms / 1000)
    monkeypatch.setattr(engine, "time", SimpleNamespace(thread_time=lambda: next(ticks)))
    interpreted_jobs = engine.START_MS // job_ms + 1
    if is_cache_used:
        engine._add_interpreted(events.extent, engine.COMPILE_AFTER_MS)
        assert runs_compiled(MEDIUM)
    else:
        interpreted_jobs += engine.COMPILE_AFTER_MS // job_ms + 1
    assert not any(runs_compiled(LITTLE) for _ in range(interpreted_jobs))
    assert runs_compiled(LITTLE)


def test_a_worker_uses_the_cache_for_its_first_small_job():
    engine._add_interpreted(events.extent, engine.COMPILE_AFTER_MS)
    assert not runs_compiled(LITTLE)
    engine._expect_many_jobs()
    assert runs_compiled(LITTLE)


def test_a_small_history_never_opens_the_cache(tmp_path, monkeypatch):
    monkeypatch.setattr(engine, "time", SimpleNamespace(thread_time=lambda: 0))
    path = tmp_path / "history.edn"
    calls = [("write", "1"), ("cas", "[1 2]"), ("read", "2")] * 20
    lines = [
        f"{{:process 0, :type :{kind}, :f :{function}, :value {value}}}\n"
        for function, value in calls
        for kind in ("invoke", "ok")
    ]
    path.write_text("".join(lines))
    assert tracekit.analyze(path).exit_code == 0
    assert list(tmp_path.iterdir()) == [path]


def test_one_threshold_forces_either_way_whatever_the_cache_holds(monkeypatch):
    """Tests of both ways to run a kernel rely on this."""
    monkeypatch.setattr(engine, "COMPILE_FROM", 0)
    assert runs_compiled(0)
    monkeypatch.setattr(engine, "COMPILE_FROM", 1 << 60)
    assert not runs_compiled(MUCH)


def test_after_the_first_kernel_little_work_is_compiled_too_but_never_waits() -> None:
    little = engine.kernels("order.events", LITTLE)
    out = np.empty(4, np.int64)
    assert runs_compiled(MUCH)
    little.dense(VALUES, ALL, 1, out)
    assert len(engine._loaded) == 1
    engine.kernels("order.events", MUCH).dense(VALUES, ALL, 1, out)
    assert runs_compiled(MUCH)
    little.dense(VALUES, ALL, 1, out)
    assert len(engine._loaded) == 2


LATER = """
import sys, numpy as np
from tracekit.kernels.engine import kernels
starts = np.zeros(3, np.int64)
kernels("order.events", 10**9).program_order(np.int32([1, 0, 1]), np.arange(3), starts)  # it allocates
print(*starts, "tracekit.kernels.compiled.translator" in sys.modules)
"""


@pytest.mark.slow
def test_a_later_run_loads_what_the_first_has_compiled() -> None:
    runs = [
        subprocess.check_output([sys.executable, "-c", LATER], text=True).strip() for _ in range(2)
    ]
    assert runs == ["0 1 3 True", "0 1 3 False"]


def test_loaded_code_finds_its_constants_and_calls_and_is_not_writable():
    assert self_test.passes()
    code = compiler.compile_kernel(events.extent, signature((VALUES, ALL)))
    address, _owner = compiler.load(code)
    if sys.platform == "linux":
        spans = [line.split()[:2] for line in Path("/proc/self/maps").read_text().splitlines()]
        modes = [
            mode
            for span, mode in spans
            if address in range(*(int(end, 16) for end in span.split("-")))
        ]
        assert modes == ["r-xp"]


@pytest.mark.parametrize("kept", [0, 40, -1])
def test_a_damaged_file_is_made_again(tmp_path: Path, kept: int) -> None:
    assert runs_compiled(MUCH)
    (file,) = tmp_path.rglob("*.kernel")
    whole = file.read_bytes()
    file.write_bytes(whole[:kept])
    assert runs_compiled(MUCH) and file.read_bytes() == whole


def test_code_for_another_processor_is_not_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert runs_compiled(MUCH)
    triple = compiler.processor()[0]
    monkeypatch.setattr(compiler, "processor", lambda: (triple, "generic", ""))
    assert runs_compiled(MUCH) and len(list(tmp_path.rglob("*.kernel"))) == 2


def test_without_a_folder_kernels_are_compiled_all_the_same(tmp_path: Path) -> None:
    (tmp_path / "tracekit").touch()
    assert cache.folder() is None and runs_compiled(MUCH) and not runs_compiled(MUCH - 1)


def test_a_file_under_another_kernels_name_is_not_run(tmp_path: Path) -> None:
    engine.kernels("order.events", MUCH).extent(np.int8([1]), ALL)
    (other,) = tmp_path.rglob("*.kernel")
    assert runs_compiled(MUCH)
    (own,) = set(tmp_path.rglob("*.kernel")) - {other}
    own.write_bytes(other.read_bytes())
    assert runs_compiled(MUCH)


def object_file(body: str, triple: str | None = None, entry: str = ENTRY) -> bytes:
    llvm.initialize_native_target()
    llvm.initialize_native_asmprinter()
    target = llvm.Target.from_triple(triple or llvm.get_process_triple())
    machine = target.create_target_machine(
        reloc="static", codemodel="default" if triple else "jitdefault"
    )
    code = (
        f"declare void @absent()\ndefine i64 @{entry}(ptr %to, i64 %size) {{\n{body}\nret i64 0\n}}"
    )
    return bytes(machine.emit_object(llvm.parse_assembly(code)))


@pytest.mark.parametrize("system", ["unknown-linux-gnu", "apple-darwin"])
def test_symbols_include_those_that_the_code_generator_adds(system: str) -> None:
    body = """call void @absent()
        call void @llvm.memset.p0.i64(ptr %to, i8 1, i64 %size, i1 0)
        call void @llvm.memcpy.p0.p0.i64(ptr %to, ptr inttoptr (i64 8 to ptr), i64 %size, i1 0)"""
    code = object_file(body, f"{llvm.get_process_triple().partition('-')[0]}-{system}")
    assert undefined_symbols(code) == {"absent", "memcpy", "memset"}


@pytest.mark.parametrize("flaw", ["no object file", "missing symbol", "no kernel"])
def test_code_that_cannot_be_loaded_is_compiled_again_or_interpreted(
    flaw: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    flawed = {
        "missing symbol": object_file("call void @absent()"),
        "no kernel": object_file("", entry="other"),
    }
    code = flawed.get(flaw, b"text")
    cache.write(machine_code.cache_name(events.extent, signature((VALUES, ALL))), code)
    with monkeypatch.context() as patch:
        patch.setattr(compiler, "compile_kernel", lambda *_: code)
        assert not runs_compiled(MUCH) and not runs_compiled(MUCH)
    assert runs_compiled(MUCH)
    assert caplog.text.count("cannot use machine code") == 1


@pytest.mark.parametrize("step", ["parse_assembly", "check_jit_execution"])
def test_if_llvm_fails_kernels_are_interpreted(
    step: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def fail(*arguments: object) -> None:
        raise OSError("not permitted")

    monkeypatch.setattr(llvm, step, fail)
    assert not runs_compiled(MUCH) and "(not permitted). It uses Python instead" in caplog.text


@pytest.mark.slow
@pytest.mark.parametrize("tested", ["TESTED_PLATFORMS", "TESTED_VERSIONS"])
def test_elsewhere_a_child_process_tries_machine_code_first(
    tested: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def runs_compiled_if_children(fail: bool) -> bool:
        (tmp_path / "sitecustomize.py").write_text("import os; os._exit(134)" if fail else "")
        engine._has_llvm.cache_clear()
        return runs_compiled(MUCH)

    monkeypatch.setattr(self_test, tested, ())
    monkeypatch.syspath_prepend(tmp_path)
    assert (
        not runs_compiled_if_children(fail=True)
        and "the self-test failed: exit code 134" in caplog.text
    )
    assert runs_compiled_if_children(fail=False)
    assert runs_compiled_if_children(fail=True)  # Only a pass is remembered.


def test_the_self_test_notices_wrong_code(monkeypatch: pytest.MonkeyPatch) -> None:
    parse = llvm.parse_assembly
    monkeypatch.setattr(llvm, "parse_assembly", lambda text: parse(text.replace("sext", "zext")))
    assert not self_test.passes()


@pytest.mark.sweep(quick=2)
@needs_unix
@pytest.mark.parametrize("mode", [0o777, 0o770])
@pytest.mark.parametrize("level", [0, 1, 2])
def test_a_folder_that_others_can_write_to_is_not_used(
    level: int,
    mode: int,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    monkeypatch.setattr("grp.getgrgid", lambda number: SimpleNamespace(gr_name="staff", gr_mem=[]))
    assert runs_compiled(MUCH)
    (file,) = tmp_path.rglob("*.kernel")
    file.parents[level].chmod(mode)
    cache._private_folder.cache_clear()
    assert cache.read(file.name) is None
    file.unlink()
    assert runs_compiled(MUCH) and runs_compiled(MUCH) and not file.exists()
    assert caplog.text.count(f"another user can write to {file.parents[level]},") == 1


@needs_unix
def test_a_sticky_folder_may_hold_the_cache(tmp_path: Path) -> None:
    tmp_path.chmod(0o1777)
    assert cache.folder() is not None


@needs_unix
def test_only_the_user_root_and_a_personal_group_may_write(monkeypatch: pytest.MonkeyPatch) -> None:
    groups = {1: ("ann", []), 2: ("ann", ["bob"]), 3: ("staff", [])}
    monkeypatch.setattr(os, "geteuid", lambda: 1)
    monkeypatch.setattr("pwd.getpwuid", lambda number: SimpleNamespace(pw_name="ann"))
    monkeypatch.setattr(
        "grp.getgrgid", lambda n: SimpleNamespace(gr_name=groups[n][0], gr_mem=groups[n][1])
    )

    def is_shared(owner: int, group: int, mode: int) -> bool:
        return cache._is_shared(os.stat_result((mode, 0, 0, 1, owner, group, 0, 0, 0, 0)))

    assert [is_shared(owner, 1, 0o700) for owner in (0, 1, 2)] == [False, False, True]
    assert [is_shared(1, group, 0o775) for group in (1, 2, 3, 4)] == [False, True, True, True]


@needs_unix
def test_a_file_that_others_can_write_to_is_replaced(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    assert runs_compiled(MUCH)
    (file,) = tmp_path.rglob("*.kernel")
    file.chmod(0o666)
    assert cache.read(file.name) is None
    assert runs_compiled(MUCH) and file.stat().st_mode & 0o777 == 0o600
    assert caplog.text.count("other users can write") == 1


@pytest.mark.parametrize(
    "values",
    [
        VALUES[::-2],
        np.int32([3, -4]),
        b"\xff\x02",
        np.broadcast_to(7, 3),
        np.frombuffer(b"abcdefgh" * 9, "i8", 8, 1),
    ],
    ids=["strided", "narrow", "bytes", "broadcast", "unaligned"],
)
def test_every_layout_is_read_rightly(values: Any) -> None:
    assert engine.kernels("order.events", MUCH).extent(values, ALL) == (min(values), max(values))


def test_one_compilation_serves_all_integers_and_read_only_arrays() -> None:
    out = np.empty(4, np.int64)
    for values, low in ((VALUES, 1), (np.frombuffer(VALUES.tobytes(), np.int64), np.int8(-1))):
        engine.kernels("order.events", MUCH).dense(values, ALL, low, out)
        assert (out == np.maximum(VALUES - low, -1)).all()
    assert len(engine._loaded) == 1


@pytest.mark.parametrize(
    ("low", "error"), [(2**63, OverflowError), (0.5, TypeError), ([1], TypeError)]
)
def test_a_value_that_is_not_a_machine_integer_is_refused(low: Any, error: type[Exception]) -> None:
    with pytest.raises(error):
        engine.kernels("order.events", MUCH).dense(VALUES, ALL, low, np.empty(4, np.int64))


def test_a_kernel_without_memory_raises() -> None:
    with pytest.raises(MemoryError):
        engine.kernels("binary.etcd_wal", MUCH).repeated(np.broadcast_to(0, (2**55, 4)), ALL)


def test_a_repeated_call_sees_new_contents_and_new_arrays() -> None:
    run = engine.kernels("order.events", MUCH)
    values = np.arange(3)
    assert run.extent(values, ALL) == (0, 2)
    values[0] = 9
    assert run.extent(values, ALL) == (1, 9)
    # each in the memory of the last
    assert [run.extent(np.arange(n), ALL)[1] for n in (2, 3, 4)] == [1, 2, 3]
