"""Finds the folders that ship with tracekit: the manual and the sample traces."""

from pathlib import Path

PACKAGE = Path(__file__).parents[1]


def shipped(name: str) -> Path:
    """A top-level folder of a checkout.

    An installed package contains it instead (see `pyproject.toml`).
    """
    return PACKAGE / name if (PACKAGE / name).is_dir() else PACKAGE.parent / name
