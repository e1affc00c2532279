"""docs/guides/what-to-log.md: its Go and Java compile, and their logs need no options.

The programs in `clients` plant their timeouts and their bug after the concurrent clients have
finished, so no verdict depends on scheduling.
"""

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.manual import ROOT, blocks, shell

pytestmark = pytest.mark.slow

PAGE = (ROOT / "docs/guides/what-to-log.md").read_text("utf-8")
CLIENTS = Path(__file__).with_name("clients")
AWKWARD = '"\\\n\t\x01%s é😀\u2028'


def write_sources(language: str, recorder: Path, main: Path) -> None:
    snippet, write, read = blocks(PAGE, language)
    recorder.write_text(snippet, "utf-8")
    source = (CLIENTS / main.name).read_text("utf-8")
    source = source.replace("// WRITE", write)
    source = source.replace("// READ", read)
    main.write_text(source, "utf-8")


def build_go(folder: Path) -> list[str]:
    write_sources("go", folder / "history.go", folder / "main.go")
    subprocess.run(["go", "build", "-o", "main", "history.go", "main.go"], cwd=folder, check=True)
    return [str(folder / "main")]


def build_java(folder: Path) -> list[str]:
    write_sources("java", folder / "History.java", folder / "Main.java")
    options = ["--release", "17", "-encoding", "UTF-8"]
    subprocess.run(["javac", *options, "History.java", "Main.java"], cwd=folder, check=True)
    # The log must not depend on the default encoding, or on the digits of the locale.
    settings = ["-Dfile.encoding=US-ASCII", "-Duser.language=fa"]
    return ["java", *settings, "-cp", str(folder), "Main"]


BUILDERS = {"go": build_go, "javac": build_java}


@pytest.fixture(scope="module", params=BUILDERS)
def program(request, tmp_path_factory) -> list[str]:
    compiler = request.param
    if not shutil.which(compiler):
        pytest.skip(f"{compiler} is not installed")
    return BUILDERS[compiler](tmp_path_factory.mktemp(compiler))


def record(program: list[str], store: str, folder: Path) -> Path:
    subprocess.run([*program, store], cwd=folder, check=True)
    return folder / "history.jsonl"


def analyze(log: Path) -> subprocess.CompletedProcess[str]:
    return shell(f"tracekit analyze {log.name}", log.parent)


def test_a_correct_store_holds(program, tmp_path):
    done = analyze(record(program, "correct", tmp_path))
    assert done.returncode == 0, done.stdout + done.stderr
    assert "HOLDS" in done.stdout
    assert "linearizable" in done.stdout


def test_a_store_that_drops_a_write_is_violated(program, tmp_path):
    done = analyze(record(program, "buggy", tmp_path))
    assert done.returncode == 1, done.stdout + done.stderr
    assert "VIOLATED" in done.stdout
    assert "c1 read nil from cart" in done.stdout


def test_logging_timeouts_as_failures_would_accuse_a_correct_store(program, tmp_path):
    log = record(program, "correct", tmp_path)
    log.write_bytes(log.read_bytes().replace(b'"info"', b'"fail"'))
    done = analyze(log)
    assert done.returncode == 1, done.stdout + done.stderr
    assert '"late"' in done.stdout


def test_every_line_is_json_and_keeps_awkward_strings(program, tmp_path):
    log = record(program, "correct", tmp_path)
    events = [json.loads(line) for line in log.read_bytes().splitlines()]
    concurrent = [event for event in events if event["key"] == "shared"]
    assert len(concurrent) == 3200

    *_, response = (event for event in events if event["process"] == AWKWARD)
    assert response["key"] == AWKWARD
    assert response["value"] == AWKWARD
