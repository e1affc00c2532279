"""The manual's pages, under the names that ``tracekit explain`` gives them."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from tracekit.base.shipped import shipped


def manual() -> Mapping[str, Path]:
    """Every page by its path without the suffix, such as ``guides/pytest``. A folder's name stands for its index."""
    folder = shipped("docs")
    paths = {page.relative_to(folder).with_suffix("").as_posix(): page for page in sorted(folder.rglob("*.md"))}
    return {"manual" if name == "README" else name.removesuffix("/README"): page for name, page in paths.items()}


def find_page(name: str) -> Path | None:
    """The page whose path ends with this name."""
    pages, name = manual(), name.removeprefix("docs/").removesuffix(".md").removesuffix("/README")
    return pages.get(name) or next((page for full, page in pages.items() if full.endswith(f"/{name}")), None)
