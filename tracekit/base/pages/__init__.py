"""What each check means: a Markdown page per family, shown by ``tracekit explain`` and reports."""

import re
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path

from tracekit.base.immutable import immutable_value
from tracekit.base.shipped import shipped

HEADINGS = ("Meaning", "Example", "Needs", "Cannot see", "Cost", "Reference")
"""The parts of every check's page, in this order."""
USUAL_COST = "About as much as sorting the events that it reads."
"""The Cost of a check whose page gives none."""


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
    """The file that describes a family of checks, or the list of "errors"."""
    folder = "reference" if family == "errors" else "reference/checks"
    return shipped("docs") / folder / f"{family}.md"


def family_files() -> list[Path]:
    """The files of all families of checks, in alphabetical order."""
    files = (shipped("docs") / "reference/checks").glob("*.md")
    return sorted(path for path in files if path.stem != "README")


@cache
def pages(family: str) -> Mapping[str, Page]:
    """The page of every check of a family, by check name; empty if the family has no file.

    "errors" and "anomalies" count as families, whose pages have only a summary.
    """
    if family == "anomalies":
        return _anomaly_pages()
    path = page_file(family)
    if not path.is_file():
        return {}
    introduction, *checks = re.split(r"^## ", path.read_text("utf-8"), flags=re.MULTILINE)
    _, shared = _split_parts(introduction)
    return dict(_page(check, shared) for check in checks)


def listed_anomalies() -> Iterator[tuple[str, str, str]]:
    """Yields the name, the meaning and the check of each anomaly that a check's page lists.

    One that is listed without a meaning is any violation of its check's rule.
    """
    for path in family_files():
        # A list above the first check belongs to the whole family.
        sections = f"{path.stem}\n{path.read_text('utf-8')}".split("\n## ")
        for section in sections:
            check, _, text = section.partition("\n")
            rule = text.strip().partition("\n")[0]
            listing = text.partition("\n### Anomalies\n")[2]
            for name, lines in re.findall(r"(?m)^- `(.+?)`(?:: (.+(?:\n  .+)*))?", listing):
                yield name, " ".join(lines.split()) or f"This rule is broken: {rule}", check


@cache
def page_names() -> frozenset[str]:
    """The names of all checks that have a page."""
    titles = (
        (path.stem, title.decode())
        for path in family_files()
        for title in re.findall(rb"\n## (\S+)", path.read_bytes())
    )
    return frozenset(title for family, title in titles if title.startswith(f"{family}."))


def _anomaly_pages() -> dict[str, Page]:
    anomalies = sorted(listed_anomalies(), key=lambda anomaly: anomaly[0].lower())
    return {name: Page(f"{meaning} Check: `{check}`.", {}) for name, meaning, check in anomalies}


def _split_parts(text: str) -> tuple[str, dict[str, str]]:
    """Returns the text above the first part, and the text of each part by its heading."""
    title, *sections = re.split(r"^### ", text, flags=re.MULTILINE)
    parts = {}
    for section in sections:
        heading, _, body = section.partition("\n")
        parts[heading] = re.sub(r"^```.*\n?", "", body, flags=re.MULTILINE).strip()
    return title, parts


def _page(text: str, shared: Mapping[str, str]) -> tuple[str, Page]:
    """Parses one check's section. Each part ends with what the whole family has under its heading."""
    title, own = _split_parts(text)
    name, _, summary = title.partition("\n")
    if own and "Cost" not in shared:
        own.setdefault("Cost", USUAL_COST)
    parts = {}
    for heading in HEADINGS:
        if paragraphs := [each[heading] for each in (own, shared) if heading in each]:
            parts[heading] = "\n\n".join(paragraphs)
    return name, Page(summary.strip(), parts)
