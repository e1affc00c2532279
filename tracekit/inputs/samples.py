"""Finds the sample traces and the tour of the theory.

In a checkout they have top-level folders. An installed package has them inside it (`pyproject.toml`).
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

PACKAGE = Path(__file__).parents[1]


def _folder(installed: str, checkout: str) -> Path:
    return PACKAGE / installed if (PACKAGE / installed).is_dir() else PACKAGE.parent / checkout


def find_sample(name: str) -> Path | None:
    """The file of a sample trace."""
    path = _folder("sample_traces", "sample_traces") / f"{name}.parquet"
    return path if Path(name).name == name and path.is_file() else None


def samples() -> list[dict[str, Any]]:
    """Every sample's entry in the manifest, with its name and summary."""
    import tomllib

    manifest = tomllib.loads((_folder("sample_traces", "sample_traces") / "MANIFEST.toml").read_text("utf-8"))
    return [{"name": entry["path"].removesuffix(".parquet"), "summary": entry["about"], **entry}
            for entry in manifest["sample"]]  # fmt: skip


def tour() -> Mapping[str, Path]:
    """The pages of the tour as ``tracekit explain`` names them: ``tour``, then ``tour/raft`` and others."""
    pages = sorted(_folder("tour", "docs/theory").glob("*.md"))
    return {"tour" if page.stem == "README" else f"tour/{page.stem}": page for page in pages}
