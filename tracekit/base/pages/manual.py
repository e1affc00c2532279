"""The manual's pages, under the names that ``tracekit explain`` gives them."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Mapping
from functools import cache
from pathlib import Path

from tracekit.base.shipped import shipped

LINK = re.compile(r"\[([^\]]+)\]\((?!https?:)([^)#]*)[^)]*\)")
"""A link within the manual: its text, and the path without the anchor."""
MOVED = {
    "guides/databases": "guides/real-systems",
    "guides/json-logs": "guides/tables",
    "guides/large-runs": "reference/large-runs",
    "guides/lines": "reference/lines",
    "guides/log-formats": "reference/mapping",
    "guides/plugins": "reference/plugins",
    "guides/predicates": "reference/predicates",
    "guides/progress": "reference/progress",
    "guides/python": "reference/python",
    "guides/recording": "reference/recording",
    "guides/shrink": "guides/inspecting",
    "guides/simulating": "learn/simulating",
    "guides/sql": "reference/sql",
    "guides/transactions": "start/isolation",
    "learn/case-studies": "reference/real-anomalies",
    "learn/tour": "manual",
    "learn/tour/cap": "learn/impossibility",
    "learn/tour/commit": "start/commit",
    "learn/tour/consistency": "start/consistency",
    "learn/tour/flp": "learn/impossibility",
    "learn/tour/generals": "learn/impossibility",
    "learn/tour/order": "start/clocks",
    "learn/tour/raft": "start/raft",
    "learn/tour/snapshots": "start/snapshots",
    "reference/anomalies": "reference/checks",
    "reference/log-formats": "reference/mapping",
    "reference/mutants": "learn/simulating",
    "reference/order-rules": "concepts/order",
    "reference/outages": "reference/progress",
    "reference/summary": "reference/progress",
    "reference/verdict-rules": "concepts/verdicts",
}
"""The full names that pages had in a release, with their current full names."""


@cache
def manual() -> Mapping[str, Path]:
    """Every page by its path without the suffix, such as ``guides/pytest``.

    A folder's name stands for its index.
    """
    folder = shipped("docs")
    paths = {
        page.relative_to(folder).with_suffix("").as_posix(): page
        for page in sorted(folder.rglob("*.md"))
    }
    return {
        "manual" if name == "README" else name.removesuffix("/README"): page
        for name, page in paths.items()
    }


def find_pages(name: str) -> list[str]:
    """The full names of the pages whose path ends with this name, nearest to the top first.

    If there is none, the name may be the end of a path that a page had in a release.
    """
    name = name.removeprefix("docs/").removesuffix(".md").removesuffix("/README")
    if current := _ending_with(name, manual()):
        return current
    return [MOVED[former] for former in _ending_with(name, MOVED)[:1]]


def _ending_with(name: str, full_names: Iterable[str]) -> list[str]:
    matches = (full for full in full_names if f"/{full}".endswith(f"/{name}"))
    return sorted(matches, key=lambda full: full.count("/"))


def read_page(name: str) -> str:
    """A page's Markdown, without the note that it is generated."""
    return re.sub(r"\A<!--.*?-->", "", manual()[name].read_text("utf-8")).strip()


def linked_pages(text: str, page: Path) -> dict[str, str]:
    """The other pages that some text of a page links to, in order.

    The result maps each page's full name to the link's text.
    """
    names = {path: name for name, path in manual().items() if path != page}
    targets = (
        (Path(os.path.normpath(page.parent / target)), label)
        for label, target in LINK.findall(text)
    )
    return {names[path]: label for path, label in targets if path in names}


def contents() -> dict[str, dict[str, str]]:
    """The pages that each section of the index lists, as `linked_pages` gives them."""
    sections = (section.partition("\n") for section in read_page("manual").split("\n## ")[1:])
    return {title: linked_pages(text, manual()["manual"]) for title, _, text in sections}
