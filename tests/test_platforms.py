"""tracekit without the names that only Unix has, with an output that is not UTF-8, and without
LLVM.
"""

import csv
import json
import ntpath
import os
import re
import subprocess
import sys
import tomllib
from pathlib import Path
from xml.etree import ElementTree

import pytest
from packaging.requirements import Requirement

from tracekit.cli.main import main, tracekit_command
from tracekit.inputs.find.paths import relative
from tracekit.trace.recorder import Recorder

ROOT = Path(__file__).parents[1]
CLIENT = "клиент"
KEY = "鍵é"

WITHOUT_UNIX = """
import asyncio, mmap, os, psutil, signal, sys  # On Linux, asyncio and psutil need these names.
for module, names in (
    (os, "O_CLOEXEC O_NOFOLLOW pread pwrite fork register_at_fork sched_getaffinity sysconf sysconf_names "
         "getuid geteuid getgid chown fchmod killpg setsid getpgid mkfifo statvfs getloadavg fdatasync"),
    (signal, "SIGKILL SIGPIPE SIGALRM SIGHUP SIGQUIT SIGSTOP SIGCONT SIGUSR1 setitimer alarm pthread_sigmask"),
    (mmap, "MAP_PRIVATE MAP_SHARED MAP_ANONYMOUS PROT_READ PROT_WRITE"),
):
    for name in names.split():
        vars(module).pop(name, None)
sys.modules.update(dict.fromkeys("fcntl resource pwd grp termios pty tty".split()))
"""
RUN_COMMANDS = """
import json, sys, warnings
from tracekit.cli.main import main
warnings.filterwarnings("error", category=EncodingWarning, module="tracekit|reference_impls")
for expected, *arguments in json.loads(sys.argv[1]):
    try:
        main(arguments)
    except SystemExit as end:
        assert end.code == expected, (arguments, end.code)
"""


def python(
    *arguments: str, setup: str = WITHOUT_UNIX, encoding: str = "cp1252"
) -> subprocess.CompletedProcess[bytes]:
    """Runs Python in the current folder. It and its children run `setup` first."""
    Path("site").mkdir(exist_ok=True)
    Path("site/sitecustomize.py").write_text(setup)
    environment = {
        name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")
    }
    environment |= {
        "PYTHONPATH": f"{Path('site').absolute()}{os.pathsep}{ROOT}",
        "PYTHONIOENCODING": encoding,
    }
    environment |= {"PYTHONWARNDEFAULTENCODING": "1", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(
        [sys.executable, *arguments], input=b"", env=environment, capture_output=True
    )
    assert done.returncode == 0, (done.stdout[-2000:] + done.stderr).decode(
        "ascii", "backslashreplace"
    )
    return done


def run(*commands: tuple[int, str], **options: str) -> subprocess.CompletedProcess[bytes]:
    """Runs commands in one process, each with its exit code. A ~ is a space within an argument."""
    listed = [[code, *(word.replace("~", " ") for word in line.split())] for code, line in commands]
    return python("-c", RUN_COMMANDS, json.dumps(listed), **options)


@pytest.fixture(autouse=True)
def stale_read(in_own_folder: None) -> None:
    Path("logs").mkdir()
    with Recorder("logs/a.jsonl", CLIENT) as a, Recorder("logs/b.jsonl", "b") as b:
        for value in (1, 2):
            a.ok(a.invoke("write", KEY, value), value)
        b.receive(a.send("done", to="b"), "done")
        b.ok(b.invoke("read", KEY), 1)


@pytest.mark.slow
def test_every_command_without_unix() -> None:
    done = run(
        (0, "--help"),
        *((0, f"{name} --help") for name in tracekit_command.list_commands(None)),
        (0, "simulate raft --operations 20 -o run.parquet"),
        (0, "analyze run.parquet --max-memory 1GB --report run.html --format junit=run.xml"),
        (1, "analyze logs/*.jsonl --report logs.html"),
        (1, "analyze logs/*.jsonl --follow --state state"),
        (0, "convert logs/*.jsonl -o logs.csv"),
        (0, "show run.parquet"),
        (0, "show logs.csv --around b:1"),
        (0, "shrink logs.csv -o small.jsonl"),
        (0, "diff run.parquet run.parquet"),
        (0, "sql logs/*.jsonl select~*~from~events"),
        (0, "explain consistency.linearizable"),
        (0, "list checks"),
    )
    text = done.stdout.decode("cp1252")
    assert r"\u043a\u043b" in text and r"\u9375é" in text and r"\u25cf" not in text


@pytest.mark.slow
def test_large_runs_without_unix(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TRACEKIT_CACHE", "cache")
    python(
        "-m",
        "tests.analysis.parts.compare",
        "--seed",
        "1",
        str(ROOT / "sample_traces/raft-figure8.parquet"),
    )
    python(
        "-c",
        "from tracekit.kernels.engine import kernels; assert kernels('order.events', "
        "10**9).extent(b'ab', b'')[1] == 98",
    )
    assert list(Path("cache").rglob("extent-*.kernel"))


@pytest.mark.slow
def test_the_recorder_and_the_plugin_without_unix() -> None:
    Path("test_it.py").write_text("""
import tracekit

def test_restart():
    for events in (1, 3):
        with tracekit.Recorder("n.jsonl", "n") as node:
            node.event("up")
            assert node.events == events

def test_calls(recorder):
    store = recorder.wrap({})
    store["x"] = 1
    store.get("x")
""")
    assert b"2 passed" in python("-m", "pytest", "-p", "tracekit", "test_it.py").stdout


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("encoding", ["cp1252", "ascii"])
def test_output_for_programs_is_utf8(encoding: str) -> None:
    def output(code: int, command: str) -> str:
        return run((code, command), setup="", encoding=encoding).stdout.decode()

    query = "sql logs select~distinct~process,~key~from~events~where~f~=~'write' --format"
    assert list(csv.reader(output(0, f"{query} csv").split("\n")))[1] == [CLIENT, KEY]
    assert json.loads(output(0, f"{query} json")) == [{"process": CLIENT, "key": KEY}]
    assert KEY in str(json.loads(output(1, "analyze logs --format json")))
    assert KEY in "".join(
        ElementTree.fromstring(output(1, "analyze logs --format junit")).itertext()
    )


def test_wildcards_in_options_are_not_expanded_on_windows(monkeypatch: pytest.MonkeyPatch) -> None:
    class Windows:
        name = "nt"

        def __getattr__(self, name: str) -> object:
            return getattr(os, name)

    Path("consistency.txt").touch()
    monkeypatch.setattr("click.core.os", Windows())
    monkeypatch.setattr(
        sys, "argv", ["tracekit", "analyze", "logs/*.jsonl", "--check", "consistency.*"]
    )
    with pytest.raises(SystemExit, match="1"):
        main()


def test_a_file_on_another_drive_has_no_relative_path(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os.path, "relpath", ntpath.relpath)
    assert relative("C:/temp/run.jsonl", "D:/work").endswith("C:/temp/run.jsonl")


@pytest.mark.slow
def test_without_the_private_module_of_arrow() -> None:
    run(
        (1, "analyze logs"),
        setup="import sys, pyarrow.compute; sys.modules['pyarrow._compute'] = None",
    )


@pytest.mark.slow
def test_without_llvm_results_are_the_same() -> None:
    def analyze(setup: str) -> tuple[bytes, int]:
        compile_all = "import sys; from tracekit.kernels import engine; engine.COMPILE_FROM = 0"
        done = run(
            (1, "analyze logs --check consistency.linearizable --format json"),
            setup=f"{compile_all}; {setup}",
        )
        return re.sub(rb'"seconds": .*', b"", done.stdout), done.stderr.count(
            b"It uses Python instead"
        )

    result, notes = analyze("")
    assert notes == 0 and analyze("sys.modules['llvmlite'] = None") == (result, 1)


@pytest.mark.parametrize(("name", "version", "system"), [
    ("pyarrow", "16.1.0", "linux"),  # It crashes.
    ("duckdb", "1.4.0", "linux"),  # It fails on damaged logs.
    ("numpy", "1.26.4", "win32"),  # Its default integer has 32 bits.
    ("psycopg", "3.1.3", "linux"),  # It has no wheel for Python 3.15.
])  # fmt: skip
def test_versions_that_do_not_work_are_excluded(name: str, version: str, system: str) -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    needs = map(Requirement, project["dependencies"] + project["optional-dependencies"]["record"])
    own = [need for need in needs if need.name == name]
    applying = [
        need for need in own if not need.marker or need.marker.evaluate({"sys_platform": system})
    ]
    assert any(version not in need.specifier for need in applying)
