"""Builds a history from a list of calls, and checks it."""

from typing import Any

from tracekit.analysis.whole import analyze
from tracekit.execution import Options
from tracekit.results import CheckResult
from tracekit.trace.builder import TraceBuilder

Call = tuple[Any, ...]
"""Client, call, argument, answer; a fifth is the kind of the completion, a sixth says that the read
is final."""


def judged(
    calls: list[Call], model: str | None = None, name: str = "consistency.linearizable", **more: Any
) -> CheckResult:
    """One call after another; with `together`, all of them at once."""
    builder = TraceBuilder()
    together = more.pop("together", False)
    rows: tuple[list[dict[str, Any]], list[dict[str, Any]]] = ([], [])
    for number, (client, f, argument, answer, *others) in enumerate(calls):
        common = {"process": client, "f": f, "op": number} | (
            {"final?": "true"} if others[1:] else {}
        )
        said, told = (None if value is None else str(value) for value in (argument, answer))
        rows[0].append(common | {"kind": "invoke", "value": said})
        rows[1].append(common | {"kind": others[0] if others else "ok", "value": told})
    ordered = (
        rows[0] + rows[1] if together else [row for pair in zip(*rows, strict=True) for row in pair]
    )
    for row in ordered:
        builder.add({name: value for name, value in row.items() if value is not None})
    result = analyze(builder.build(), options=Options(model=model), **more)
    return next(found for found in result.checks if found.check == name)


DURABLE = "consistency.durability"
