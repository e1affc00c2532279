"""The tour of the theory, docs/theory: its commands run, and below each stands what it prints.

``python -m tests.tour [PAGE...]`` writes into the pages what the commands print today: read the difference.

    ```console 3-5      a command after $, and paragraphs 3 to 5 of its output
    ```console READ     the same with the lines under some labels, separated by commas
    ```sh               commands that only have to work; what they write is there for those below
"""

from __future__ import annotations

import io
import os
import re
import runpy
import shlex
import sys
import tempfile
from contextlib import chdir, redirect_stdout
from functools import cache
from pathlib import Path
from unittest.mock import patch

from tracekit.cli.main import main as tracekit

PAGES = Path(__file__).parents[1] / "docs/theory"
SHOWN = re.compile(r"```console ([\w,-]+)\n\$ (.*)\n(?:.*\n)*?```")
RUN = re.compile(r"```sh\n((?:.*\n)*?)```")


def written(page: str) -> str:
    """The page with what its commands print today."""
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        Path("sample_traces").symlink_to(PAGES.parents[1] / "sample_traces")
        output = cache(printed)
        parts = re.split(r"(?=```(?:sh|console))", page)
        return "".join(_written(part, output) for part in parts)


def _written(part: str, output: cache[str]) -> str:  # type: ignore[valid-type]
    if ran := RUN.match(part):
        for command in ran[1].splitlines():
            output(command)
        return part
    if not (shown := SHOWN.match(part)):
        return part
    command = shown[2]
    head = part[: part.index("\n") + 1]
    return f"{head}$ {command}\n{_chosen(output(command), shown[1])}\n```{part[shown.end() :]}"


def _chosen(text: str, which: str) -> str:
    if which[0].isdigit():
        first, _, last = which.partition("-")
        return "\n\n".join(text.split("\n\n")[int(first) - 1 : int(last or first)])
    blocks = [re.search(rf"^{label} .*(?:\n {{14}}.*)*", text, re.MULTILINE) for label in which.split(",")]
    assert all(blocks), f"{which} is not in\n{text}"
    return "\n".join(block[0] for block in blocks if block)


def printed(command: str) -> str:
    """What a command prints on a terminal of 100 columns."""
    text, (program, *words) = io.StringIO(), shlex.split(command)
    with redirect_stdout(text), patch.dict(os.environ, COLUMNS="100"):
        try:
            if program == "tracekit":
                tracekit(words)
            else:  # python -m MODULE
                with patch.object(sys, "argv", words[1:]):
                    runpy.run_module(words[1], run_name="__main__")
        except SystemExit as end:
            assert end.code in (0, 1, 3), f"{command}: exit code {end.code}"
    return "\n".join(line.rstrip() for line in text.getvalue().rstrip().splitlines())


def main(*names: str) -> None:
    """Writes today's output into some pages, or into all."""
    for path in sorted(PAGES.glob("*.md")):
        if not names or path.stem in names:
            path.write_text(written(path.read_text("utf-8")), "utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
