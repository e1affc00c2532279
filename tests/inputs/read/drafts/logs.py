"""Small logs, and the commands that draft a mapping for one and analyze it.

They write to the current folder.
"""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from click.testing import CliRunner

from tracekit.cli.main import tracekit_command
from tracekit.inputs.read.drafts.infer import draft


def run(line: str, given: str = "") -> str:
    result = CliRunner().invoke(tracekit_command, line.split(), input=given, catch_exceptions=False)
    return " ".join(result.output.split())


def drafted(name: str, lines: list[str]) -> str:
    """The arguments that read a log with its own draft."""
    Path(name).write_text("\n".join(lines).strip() + "\n")
    Path(f"{name}.toml").write_text(draft([Path(name)]).text)
    return f"{name} --from {name}.toml"


def row(**fields: Any) -> str:
    return json.dumps(fields)


def iso(ms: int) -> str:
    return f"2025-03-04T10:00:{ms / 1000:06.3f}Z"


class Call(NamedTuple):
    who: str
    f: str
    key: str
    value: int
    start: int
    end: int

    @property
    def writes(self) -> bool:
        return self.f == "put"

    @property
    def json(self) -> str:
        return row(
            client=self.who,
            op=self.f,
            key=self.key,
            value=self.value,
            took_ms=self.end - self.start,
        )


def calls(*, stale: bool) -> Iterator[Call]:
    """Correct only if keys are told apart, and if a read may end before the write that it saw."""
    for k in range(4):
        at, a, b, c = 1000 * k, *(f"c{(k + n) % 3}" for n in range(3))
        yield Call(a, "put", "x", 1000 + k, at, at + 50)
        yield Call(c, "get", "y", 2000 + k, at + 120, at + 150)
        yield Call(b, "put", "y", 2000 + k, at + 100, at + 200)
        yield Call(b, "get", "x", 1000 + (0 if stale and k == 3 else k), at + 300, at + 340)
