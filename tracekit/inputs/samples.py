"""Finds the sample traces."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from tracekit.base.shipped import shipped


def find_sample(name: str) -> Path | None:
    """The file of a sample trace."""
    path = shipped("sample_traces") / f"{name}.parquet"
    return path if Path(name).name == name and path.is_file() else None


def find_schedule(path: Path) -> Path:
    """The file of a fault schedule. The samples name theirs as ``sample_traces/NAME.toml``, which works anywhere."""
    own = shipped("sample_traces") / path.name
    return own if path.parent == Path("sample_traces") and not path.exists() and own.is_file() else path


def samples() -> list[dict[str, Any]]:
    """Every sample's entry in the manifest, with its name and summary."""
    import tomllib

    manifest = tomllib.loads((shipped("sample_traces") / "MANIFEST.toml").read_text("utf-8"))
    return [{"name": entry["path"].removesuffix(".parquet"), "summary": entry["about"], **entry}
            for entry in manifest["sample"]]  # fmt: skip
