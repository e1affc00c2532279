"""Recordings as text, one event a line, and the examples on the checks' pages, which are such a
text and its finding.

    run n=3                                                     facts of the run, if any
    n1 raft.become_leader  raft.term=1 raft.role=leader         process, name, fields
    n1 send raft.append_entries  message=7 peer=n2              a kind other than internal stands before the name
    --never 'up["n1"]'                                          an option of the analysis, as on the command line

``python -m tests.support.examples [FAMILY...]`` writes into the pages what the checks find today: read the
difference.
"""

import json
import re
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

from tracekit.base import pages
from tracekit.base.words import wrapped
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult, finding
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

WIDTH = 100
KINDS = {kind.label for kind in Kind}


def recording(text: str, complete: bool = True) -> Trace:
    """The trace that a text describes; processes in the order in which they appear."""
    run = Run()
    rows = []
    for line in filter(None, map(str.strip, text.splitlines())):
        if line.startswith("--"):
            continue
        process, *words = re.findall(r"(?:\[.*?\]|\S)+", line)  # a list may have spaces
        values = {
            key: _value(value) for key, eq, value in (word.partition("=") for word in words) if eq
        }
        if process == "run":
            marks = {key: values.pop(key) for key in values.keys() - Run.__dataclass_fields__}
            run = Run(**values, other=marks)
            continue
        plain = [word for word in words if "=" not in word]
        kind = plain.pop(0) if plain and plain[0] in KINDS else "internal"
        rows.append(
            {"process": process, "kind": kind, **({"name": plain[0]} if plain else {}), **values}
        )
    builder = TraceBuilder(
        tuple(dict.fromkeys(row["process"] for row in rows if row["kind"] != "fault")), run
    )
    for row in rows:
        builder.add(row)
    return builder.build(complete=complete)


def _value(text: str) -> Any:
    try:
        return json.loads(text)
    except ValueError:
        return text


def options(text: str) -> Options:
    """The options that a text sets: one expression each."""
    lines = (
        line.strip().partition(" ") for line in text.splitlines() if line.strip().startswith("--")
    )
    return Options(
        **{option.removeprefix("--"): (value.strip().strip("'"),) for option, _, value in lines}
    )


def found(name: str, events: str) -> str:
    """What a check finds in a recording, as the terminal shows it: its first violation, or what it
    measured.
    """
    trace = recording(events)
    result: CheckResult = checks()[name].run(Execution(trace), options(events))
    if result.violations:
        # Every example could say which missing line would explain it.
        lines = finding(replace(result.violations[0], unless=""), WIDTH)
    else:
        lines = wrapped(result.remark, WIDTH)
    return "\n".join(line.rstrip() for line in lines)


def main(*families: str) -> None:
    """Writes today's findings into the pages of some families, or of all."""
    for path in sorted((Path(__file__).parents[2] / "docs/reference/checks").glob("*.md")):
        if families and path.stem not in families:
            continue
        text = path.read_text("utf-8")
        for name, page in pages.pages(path.stem).items():
            if "Example" not in page.parts:
                continue
            events = page.parts["Example"].partition("\n\n")[0]
            fence = f"```text\n{page.parts['Example']}\n```"
            text = text.replace(fence, f"```text\n{events}\n\n{found(name, events)}\n```")
        text = re.sub(r"\n\n\n```", "\n```", text)
        if text != path.read_text("utf-8"):
            path.write_text(text, "utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
