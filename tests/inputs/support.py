"""Small logs with a known verdict, and the command line in this process."""

from pathlib import Path

import click
from click.testing import CliRunner

from tracekit.cli.main import main

CALLS = r"""[text]
pattern = '^(?<time>\S+) (?<client>[a-z]+) (?<op>put|get) (?<value>\d+)$'
[operation]
process = "client"
f = "op"
key = { constant = "x" }
argument = "value"
answer = "value"
end = { column = "time", unit = "iso" }
duration = { constant = 5, unit = "ms" }
"""
ROLES = r"""[text]
pattern = 'became (?<role>\w+) in term (?<term>\d+)'
[event]
process = "@file"
kind = { constant = "internal" }
"raft.role" = "role"
"raft.term" = "term"
[run]
claims = ["raft.election-safety"]
"""


def run(line: str, given: str | bytes = "", *, whole: bool = False) -> tuple[int, str]:
    """The exit code, and the output with single spaces. whole: standard output as it is."""
    result = CliRunner().invoke(click.command()(lambda: main(line.split())), [], input=given)
    return result.exit_code, result.stdout if whole else " ".join(result.output.split())


def save(files: dict[str, str | bytes]) -> None:
    for name, contents in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(contents.encode() if isinstance(contents, str) else contents)


def events(*, stale: bool) -> list[dict[str, object]]:
    """a writes 1 and 2, and then b reads."""
    calls = (("a", "write", 1), ("a", "write", 2), ("b", "read", 1 if stale else 2))
    return [
        {
            "process": client,
            "kind": kind,
            "f": f,
            "key": "x",
            "time_ns": 1000 * k + 500 * (kind == "ok"),
            "value": None if (kind, f) == ("invoke", "read") else value,
        }
        for k, (client, f, value) in enumerate(calls)
        for kind in ("invoke", "ok")
    ]
