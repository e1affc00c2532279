"""The index of checks."""

from __future__ import annotations

from itertools import groupby

from docs.generate.markdown import table
from tracekit.base.pages import page_file
from tracekit.registry import checks

INTRODUCTION = """# Checks

Each check's page gives its meaning, an example, the fields that it needs, what it cannot see, its cost and its paper.
`tracekit explain NAME` shows the same text. [Verdicts](../../concepts/verdicts.md#required-and-measured-checks)
explains which checks decide a run, and [Anomalies](../anomalies.md) lists the names that violations can have. Checks
that you write yourself are reported as [monitors](monitor.md)."""


def page() -> str:
    """A table of checks for each family."""
    parts = [INTRODUCTION]
    for family, members in groupby(checks().values(), lambda check: check.family):
        title = page_file(family).read_text("utf-8").partition("\n")[0].lstrip("# ")
        rows = (
            (f"[{check.name}]({family}.md#{check.name.replace('.', '')})", check.summary)
            for check in members
        )
        parts += [f"## {title}", table(("Check", "Rule"), rows)]
    return "\n\n".join(parts)
