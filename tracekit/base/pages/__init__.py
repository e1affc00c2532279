"""What each check means: a Markdown page per family, shown by ``tracekit explain`` and reports."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from tracekit.base.immutable import immutable_value
from tracekit.base.shipped import shipped

HEADINGS = ("Meaning", "Example", "Needs", "Cannot see", "Cost", "Reference")
"""The parts of every check's page, in this order."""


@immutable_value
class Page:
    """One check's part of its family's page.

    Attributes
    ----------
    summary: the rule in one sentence.
    parts: the text below each of the `HEADINGS`; the example without its fence.
    """

    summary: str
    parts: Mapping[str, str]


def page_file(family: str) -> Path:
    """The file that describes a family of checks, or the list of "anomalies" or "errors"."""
    return (
        shipped("docs")
        / ("reference" if family in ("anomalies", "errors") else "reference/checks")
        / f"{family}.md"
    )


@cache
def pages(family: str) -> Mapping[str, Page]:
    """The page of every check of a family, by check name; empty if the family has no file."""
    path = page_file(family)
    if not path.is_file():
        return {}
    checks = re.split(r"^## ", path.read_text("utf-8"), flags=re.MULTILINE)[1:]
    return dict(map(_page, checks))


@cache
def page_names() -> frozenset[str]:
    """The names of all checks that have a page."""
    files = (shipped("docs") / "reference/checks").glob("*.md")
    titles = (
        (path.stem, title.decode())
        for path in files
        for title in re.findall(rb"\n## (\S+)", path.read_bytes())
    )
    return frozenset(title for family, title in titles if title.startswith(f"{family}."))


def _page(text: str) -> tuple[str, Page]:
    title, *parts = re.split(r"^### ", text, flags=re.MULTILINE)
    name, _, summary = title.partition("\n")
    sections = {}
    for part in parts:
        heading, _, body = part.partition("\n")
        sections[heading] = re.sub(r"^```.*\n?", "", body, flags=re.MULTILINE).strip()
    sections.pop("Anomalies", None)  # They are shown from the generated list of anomalies.
    return name, Page(summary.strip(), sections)
