"""The file systems behind paths and addresses such as ``s3://bucket/run``."""

from __future__ import annotations

from typing import Any


def file_system(location: str) -> tuple[Any, str]:
    """Returns the Arrow file system of a path or an address, and the path within it."""
    import pyarrow.fs

    return pyarrow.fs.FileSystem.from_uri(location) if "://" in location else (pyarrow.fs.LocalFileSystem(), location)
