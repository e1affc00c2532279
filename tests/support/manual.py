"""Follows a page of the manual as a reader would: saves its files, runs its code, and compares the
output it shows.

``python -m tests.support.manual PAGE...`` updates output that has changed. Read the difference before you
commit it.

The blocks of a page run in order, in one empty folder with a copy of ``docs/examples`` and a link
to ``sample_traces``.

    ```toml title="a.toml"   is saved under that name, whatever its language
    ```sh                    has commands, one on each line
    ```console               has commands after "$ ", each followed by some of its output; "..." matches any text
    ```python                runs after the page's earlier Python blocks
    ```py                    is an excerpt of a file in docs/examples, in which a line of "..." skips some code
    ```pycon                 runs as a doctest

A command must exit with the code in its comment, as in ``# exit 1``. Without a comment it must exit
with 0, or, if its output is shown, with any verdict's code.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from difflib import SequenceMatcher
from itertools import zip_longest
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

from tests.support.commands import expand_arguments, run_here

ROOT = Path(__file__).parents[2]
BLOCK = re.compile(r'^```(\w*)(?: title="(.*)")?\n((?:.*\n)*?)```$', re.MULTILINE)
PYTHON = ("python", "pycon")
RUNNABLE = ("sh", "console", *PYTHON)


class Command(NamedTuple):
    line: str
    shown: str

    def accepts(self, code: int) -> bool:
        if stated := re.search(r"# exit (\d+)", self.line):
            return code == int(stated[1])
        return code in ((0, 1, 3) if self.shown.strip() else (0,))


def shell(command: str, folder: Path) -> subprocess.CompletedProcess[str]:
    """Runs a command line in which ``tracekit`` and ``python`` are this checkout's, on a terminal
    of 100 columns.
    """
    with tempfile.TemporaryDirectory() as programs:
        script = Path(programs, "tracekit")
        script.write_text(
            f"#!{sys.executable}\nfrom tracekit.__main__ import run\nif __name__ == '__main__':\n"
            "    run()\n"
        )
        script.chmod(0o755)
        path = os.pathsep.join([programs, str(Path(sys.executable).parent), os.environ["PATH"]])
        env = {**os.environ, "PATH": path, "PYTHONPATH": str(ROOT), "COLUMNS": "100"}
        return subprocess.run(
            ["bash", "-c", command],
            cwd=folder,
            env=env,
            capture_output=True,
            text=True,
            timeout=280,
        )


def run_line(command: str, folder: Path) -> subprocess.CompletedProcess[str]:
    """Does what `shell` does, but runs a plain ``tracekit`` command in this process."""
    arguments = expand_arguments(command, folder)
    if arguments is None:
        return shell(command, folder)
    with patch.dict(os.environ, COLUMNS="100"):
        return run_here(arguments, folder)


def blocks(page: str, language: str) -> list[str]:
    """The contents of a page's blocks in one language."""
    return [body for kind, _, body in BLOCK.findall(page) if kind == language]


def commands(page: str) -> list[Command]:
    """Every command on a page."""
    return [
        command
        for kind, title, body in BLOCK.findall(page)
        if not title
        for command in _commands(kind, body)
    ]


def _commands(kind: str, body: str) -> list[Command]:
    if kind == "sh":
        return [Command(line, "") for line in re.findall(r"^(?:.*\\\n)*.+", body, re.MULTILINE)]
    steps = (
        re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", body, re.MULTILINE)
        if kind == "console"
        else []
    )
    return [Command(*step) for step in steps]


def follow(page: str, folder: Path) -> Iterator[tuple[Command, str]]:
    """Runs a page's blocks. Yields each command with its standard error and output."""
    shutil.copytree(ROOT / "docs/examples", folder / "docs/examples")
    (folder / "sample_traces").symlink_to(ROOT / "sample_traces")
    program = session = ""
    runnable = [
        (kind, title, body)
        for kind, title, body in BLOCK.findall(page)
        if title or kind in RUNNABLE
    ]
    for (kind, title, body), following in zip_longest(runnable, runnable[1:], fillvalue=()):
        steps = []
        if title:
            (folder / title).parent.mkdir(parents=True, exist_ok=True)
            (folder / title).write_text(body, "utf-8")
        elif kind == "python":
            (folder / ".program").write_text(program := program + body, "utf-8")
            steps = [Command("python .program", "")]
        elif kind == "pycon":
            (folder / ".session").write_text(session := f"{session}\n{body}", "utf-8")
            steps = [Command("python -m doctest -o ELLIPSIS -o NORMALIZE_WHITESPACE .session", "")]
        else:
            steps = _commands(kind, body)
        if kind in PYTHON and following[:2] == (kind, ""):
            continue  # The next block's run includes this one.
        for command in steps:
            done = run_line(command.line, folder)
            assert command.accepts(done.returncode), (
                f"{command.line}\nexit code {done.returncode}\n{done.stderr}{done.stdout}"
            )
            yield command, done.stderr + done.stdout


def shows(shown: str, output: str) -> bool:
    """Whether the output has the shown text. Line breaks and spacing do not matter."""
    rest = " ".join(output.split())
    for piece in shown.split("..."):
        if piece := " ".join(piece.split()):
            _, matched, rest = rest.partition(piece)
            if not matched:
                return False
    return True


def updated(shown: str, output: str) -> str:
    """Replaces each outdated passage with the lines of the output that are most like it."""
    lines = [line.rstrip() + "\n" for line in output.splitlines()]
    passages = re.split(r"(?m)(^ *\.\.\.\n)", shown)
    return "".join(
        passage if shows(passage, output) else _closest(passage, lines) for passage in passages
    )


def _closest(passage: str, lines: list[str]) -> str:
    size = passage.count("\n")
    lengths = range(max(size - 3, 1), size + 4)
    candidates = (
        "".join(lines[start : start + length]) for start in range(len(lines)) for length in lengths
    )
    best = max(
        candidates,
        key=lambda text: SequenceMatcher(None, passage.split(), text.split(), False).ratio(),
    )
    return best.strip("\n") + passage[len(passage.rstrip("\n")) :]


def main(*paths: str) -> None:
    for path in map(Path, paths):
        page = path.read_text("utf-8")
        with tempfile.TemporaryDirectory() as folder:
            for (line, shown), output in list(follow(page, Path(folder))):
                page = page.replace(f"$ {line}\n{shown}", f"$ {line}\n{updated(shown, output)}")
        if page != path.read_text("utf-8"):
            path.write_text(page, "utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
