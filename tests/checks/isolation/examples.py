"""Builds a history of transactions from one line of text, and checks an isolation level."""

import json
from pathlib import Path

from tests.support.examples import recording
from tracekit import analyze
from tracekit.results import CheckResult
from tracekit.trace.trace import Trace


def history(text: str) -> Trace:
    """``a: w x 1, r y null; b fail: w y 2``: transactions one after the other."""
    lines = []
    for txn in text.split(";"):
        who, _, told = txn.partition(":")
        client, kind = [*who.split(), "ok"][:2]
        steps = [
            [f, key, json.loads(value)]
            for f, key, value in map(str.split, filter(str.strip, told.split(", ")))
        ]
        field = f"txn={json.dumps(steps, separators=(',', ':'))}" if steps else ""
        lines += [f"{client} invoke f=txn", f"{client} {kind} f=txn {field}"]
    return recording("\n".join(lines))


def judged(
    source: str | Trace | Path, level: str, model: str | None = None, budget_s: float = 60
) -> CheckResult:
    trace = history(source) if isinstance(source, str) else source
    (found,) = analyze(trace, checks=f"isolation.{level}", model=model, budget=budget_s).checks
    return found


WRITE_SKEW = "a: r x null, w y 1; b: r y null, w x 2"
