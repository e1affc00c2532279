"""Runs the command line in this process, which saves a second of start-up for each command."""

import io
import os
import re
import subprocess
import sys
from collections.abc import Sequence
from contextlib import chdir, redirect_stderr, redirect_stdout
from pathlib import Path
from unittest.mock import patch

QUOTED = r"""'[^']*'|"[^"$`\\]*"|\\\n| #.*"""
NEEDS_PROCESS = re.compile(r"[|&;<>$`(\n]|^tracekit record|--follow|--transport|--engine|/dev/")
"""Finds what only a shell can do, and the commands that use signals, sockets or workers."""


def run_here(arguments: Sequence[object], folder: Path) -> subprocess.CompletedProcess[str]:
    """Runs ``tracekit ARGUMENTS`` in a folder, and returns its exit code and its output."""
    from tracekit.cli.main import main

    command = ["tracekit", *map(str, arguments)]
    stdin, stdout, stderr = (io.TextIOWrapper(io.BytesIO(), "utf-8") for _ in range(3))
    with (
        chdir(folder),
        patch.multiple(sys, argv=command, stdin=stdin),
        redirect_stdout(stdout),
        redirect_stderr(stderr),
    ):
        try:
            main(command[1:])
        except SystemExit as end:
            code = end.code
    stdout.seek(0)
    stderr.seek(0)
    return subprocess.CompletedProcess(command, code, stdout.read(), stderr.read())


def expand_arguments(line: str, folder: Path) -> list[str] | None:
    """Returns what bash would pass to tracekit, or None if the line needs a process of its own."""
    if not line.startswith("tracekit ") or NEEDS_PROCESS.search(re.sub(QUOTED, " ", line)):
        return None
    printed = subprocess.check_output(["bash", "-c", f"printf '%s\\0' {line}"], cwd=folder)
    return os.fsdecode(printed).split("\0")[1:-1]
