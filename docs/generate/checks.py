"""The lists that follow from the checks' pages: the index, the anomalies and the site's menu."""

from __future__ import annotations

import re
from itertools import groupby
from pathlib import Path

from docs.generate.markdown import table
from tracekit.base.pages import page_file
from tracekit.registry import checks

INTRODUCTION = """# Checks

Each check's page gives its meaning, an example, the fields that it needs, what it cannot see, its cost and its paper.
`tracekit explain NAME` shows the same text. [Verdicts](../../concepts/verdicts.md#required-and-measured-checks)
explains which checks decide a run, and [Anomalies](../anomalies.md) lists the names that violations can have. Checks
that you write yourself are reported as [monitors](monitor.md)."""

ANOMALIES = """# Anomalies

Every violation names an anomaly, which appears in the JSON result and in the HTML report. This page says what each
anomaly means and names a check that finds it. `tracekit explain NAME` prints one entry."""

ROOT = Path(__file__).parents[2]
SITE = ROOT / "mkdocs.yml"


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


def anomalies_page() -> str:
    """Every anomaly that a check's page lists, in alphabetical order."""
    entries: dict[str, str] = {}
    for path in _family_pages():
        # A list above the first check belongs to the whole family.
        sections = f"{path.stem}\n{path.read_text('utf-8')}".split("\n## ")
        for section in sections:
            check = section.partition("\n")[0]
            listing = section.partition("\n### Anomalies\n")[2]
            for name, lines in re.findall(r"(?m)^- `(.+?)`: (.+(?:\n  .+)*)", listing):
                if name in entries:
                    raise ValueError(f"{check} lists the anomaly {name}, which is already listed")
                meaning = " ".join(lines.split())
                entries[name] = f"## {name}\n\n{meaning} Check: `{check}`."
    return "\n\n".join([ANOMALIES, *(entries[name] for name in sorted(entries, key=str.lower))])


def site_configuration() -> str:
    """mkdocs.yml, with every family's page in the menu."""
    names = ["README.md", *(path.name for path in _family_pages())]
    menu = "".join(f"          - reference/checks/{name}\n" for name in names)
    return re.sub(r"(?m)(?:^ +- reference/checks/.+\n)+", menu, SITE.read_text("utf-8"))


def _family_pages() -> list[Path]:
    return sorted(path for path in ROOT.glob("docs/reference/checks/*.md") if path.stem != "README")
