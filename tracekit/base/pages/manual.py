"""The manual's pages, under the names that ``tracekit explain`` gives them."""

import os
import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from tracekit.base.shipped import shipped

LINK = re.compile(r"\[([^\]]+)\]\((?!https?:)([^)#]*)[^)]*\)")
"""A link within the manual: its text, and the path without the anchor."""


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
    """The full names of the pages whose path ends with this name, nearest to the top first."""
    name = name.removeprefix("docs/").removesuffix(".md").removesuffix("/README")
    matches = (full for full in manual() if f"/{full}".endswith(f"/{name}"))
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
