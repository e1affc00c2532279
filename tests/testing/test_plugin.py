"""The pytest plugin, loaded by its entry point in a project of its own, with all examples of
docs/guides/pytest.md.
"""

import os
import re
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

import tracekit
from tests.support.platforms import needs_unix

pytestmark = pytest.mark.slow

PAGE = (Path(__file__).parents[2] / "docs/guides/pytest.md").read_text()

UNUSED = """
import sys

def test_nothing_is_loaded():
    assert {m for m in sys.modules if m.startswith(("tracekit", "numpy"))} == {"tracekit", "tracekit.pytest_plugin"}
    assert not [finder for finder in sys.meta_path if type(finder).__module__.startswith("tracekit")]
    import tracekit.base.words
    assert "@pytest_ar" in globals() and "@pytest_ar" not in vars(tracekit.base.words)
"""

MORE_EXAMPLES = '''
import asyncio

def test_a_queue(recorder):
    recorder.require(model="queue")
    jobs = recorder.wrap(asyncio.Queue())

    async def work():
        await asyncio.gather(jobs.get(), jobs.put(1), jobs.put(2), jobs.get())

    asyncio.run(work())

import shelve, subprocess, sys

WRITER = """
import shelve, sys
from tracekit.testing import Recording
with Recording.inherited().wrap(shelve.open(sys.argv[1])) as store:
    store["x"] = 2
"""

def test_another_program(recorder, tmp_path):
    path = str(tmp_path / "store")
    with recorder.wrap(shelve.open(path)) as store:
        store["x"] = 1
    subprocess.run([sys.executable, "-c", WRITER, path], check=True)
    with recorder.wrap(shelve.open(path)) as store:
        store["x"]

def test_messages(recorder):
    n1, n2 = recorder.process("n1"), recorder.process("n2")
    n2.receive(n1.send("ping", to="n2"), "ping")
'''

ENDINGS = """
import pytest

class Forgetful(dict):
    def __setitem__(self, key, value): pass

@pytest.fixture
def store(recorder):
    store = recorder.wrap(Forgetful())
    store["x"] = 1
    yield store
    store.get("x")

def test_late(store): pass
def test_own_failure(store): assert store.get("x") == 1
def test_skipped(store): pytest.skip()
def test_idle(recorder): pass
"""

FORKSERVER = """
import multiprocessing, pytest
from tracekit.testing import Recording

def write():
    Recording.inherited().wrap({})["x"] = 1

@pytest.mark.parametrize("attempt", range(2))
def test_a_child(recorder, attempt):
    child = multiprocessing.get_context("forkserver").Process(target=write)
    child.start()
    child.join()
    assert child.exitcode == 0 and recorder.succeeded
"""


def run_pytest(folder: Path, *options: str, **files: str) -> subprocess.CompletedProcess[str]:
    for name, code in files.items():
        (folder / f"{name}.py").write_text(code)
    command = [
        sys.executable,
        "-m",
        "pytest",
        *options,
        "-p",
        "tracekit",
        "--junitxml=out/junit.xml",
    ]
    environment = {
        name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")
    }
    environment["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)


def test_a_project_that_does_not_use_it(tmp_path: Path) -> None:
    done = run_pytest(tmp_path, test_unused=UNUSED)
    assert done.returncode == 0, done.stdout + done.stderr


@needs_unix
def test_a_child_of_the_fork_server_inherits_the_current_recording(tmp_path: Path) -> None:
    done = run_pytest(tmp_path, test_children=FORKSERVER)
    assert "2 passed" in done.stdout, done.stdout + done.stderr


def test_asserts_of_an_installed_tracekit_are_not_rewritten(tmp_path: Path) -> None:
    # as pytest does for a package with a plugin
    marks = 'import pytest\npytest.register_assert_rewrite("tracekit")'
    done = run_pytest(tmp_path, "-p", "marks", marks=marks, test_unused=UNUSED)
    assert done.returncode == 0, done.stdout + done.stderr


def test_another_plugins_fixture_of_the_same_name_wins(tmp_path: Path) -> None:
    other = (
        'import pytest\n@pytest.fixture(name="recorder", scope="session")\n'
        'def audio(): return "tape"'
    )
    done = run_pytest(
        tmp_path,
        "-p",
        "other",
        other=other,
        test_it='def test(recorder): assert recorder == "tape"',
    )
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_conftest_can_extend_the_fixture(tmp_path: Path) -> None:
    conftest = "import pytest\n@pytest.fixture\ndef recorder(recorder): return recorder.wrap({})"
    done = run_pytest(
        tmp_path,
        conftest=conftest,
        test_it='def test(recorder): recorder["x"] = 1; recorder.get("x")',
    )
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_conftest_can_import_the_fixture(tmp_path: Path) -> None:
    test = 'def test(recorder): store = recorder.wrap({}); store["x"] = 1; store.get("x")'
    done = run_pytest(
        tmp_path, conftest="from tracekit.pytest_plugin import recorder", test_it=test
    )
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_project_that_does(tmp_path: Path) -> None:
    counter, *passing, cache = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)
    mended = cache.replace("self.cache[key] = value", "self.cache[key] = self.disk.get(key)")
    mended = mended.replace("derandomize=True", "derandomize=True, max_examples=15")
    files = {
        "test_counter": counter,
        "test_cache": cache,
        "test_rest": "\n".join([*passing, MORE_EXAMPLES, mended, ENDINGS]),
    }
    done = run_pytest(tmp_path, **files)
    assert "3 failed, 9 passed, 1 skipped, 2 errors" in done.stdout, done.stdout + done.stderr
    for line in "".join(re.findall(r"```text\n(.*?)```", PAGE, re.DOTALL)).splitlines():
        assert re.sub(r"^ +\d +|\.\.\.", "", line) in done.stdout
    cases = ElementTree.parse(tmp_path / "out/junit.xml").iter("testcase")
    told = {(case.attrib["name"], end.tag): end.text or "" for case in cases for end in case}
    assert re.findall(r"state\.(\w+)\(", told["runTest", "failure"]) == [
        "get",
        "put",
        "tick",
        "get",
        "teardown",
    ]
    assert "main read nil from x" in told["test_own_failure", "failure"]
    assert "nothing was recorded" in told["test_idle", "error"]
    for case in ("test_counter", "failure"), ("runTest", "failure"), ("test_late", "error"):
        report = Path(re.findall(r"HTML report: (.*)", told[case])[0])
        assert (
            report.parent == tmp_path / "out" and "consistency.linearizable" in report.read_text()
        )
        assert tracekit.analyze(report.with_suffix(".parquet")).verdict == "violated"
    # none of the examples on the way to the smallest
    assert len(list(tmp_path.glob("out/*.html"))) == 3


@pytest.mark.slow
def test_a_second_failure_keeps_the_recording_of_the_first(tmp_path):
    test = "import tracekit\ndef test_it():\n    tracekit.assert_holds('history-stale-read')\n"
    for _ in range(2):
        assert "1 failed" in run_pytest(tmp_path, test_it=test).stdout
    assert len(list(tmp_path.glob("out/*.parquet"))) == len(list(tmp_path.glob("out/*.html"))) == 2
