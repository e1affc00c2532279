"""Writes files atomically, so that a full disk never destroys an earlier file."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO

from tracekit.errors import TracekitError


def write_whole(
    path: str | os.PathLike[str], write: Callable[[BinaryIO], object], what: str = "the trace"
) -> None:
    """Writes a temporary file next to `path` and then renames it.

    A pipe or a device is written directly.

    Parameters
    ----------
    write: writes the contents to an open file.
    what: names the contents in an error.

    Raises
    ------
    TracekitError: TK109 if the file cannot be written. An existing file is left untouched.
    """
    try:
        if Path(path).exists() and not Path(path).is_file():
            with Path(path).open("wb") as file:
                write(file)
        else:
            # replace a symbolic link's target, not the link
            _replace(Path(os.path.realpath(path)), write)
    except OSError as error:
        raise unwritable(what, path, error) from None


def _replace(target: Path, write: Callable[[BinaryIO], object]) -> None:
    partial = target.with_name(f"{target.name[:50]}.{os.urandom(4).hex()}.partial")
    try:
        with partial.open("xb") as file:
            with suppress(FileNotFoundError, PermissionError):  # some file systems have no modes
                shutil.copymode(target, partial)
            write(file)
        partial.replace(target)
    finally:
        partial.unlink(missing_ok=True)


def unwritable(what: str, path: str | os.PathLike[str], error: OSError) -> TracekitError:
    """Returns error TK109."""
    found = error.strerror or str(error).partition("\n")[0]
    return TracekitError("TK109", f"cannot write {what}", at=str(path), found=found)


def same_file(path: str | os.PathLike[str], other: str | os.PathLike[str]) -> bool:
    """Whether two paths refer to the same file, including through symbolic or hard links."""
    try:
        return Path(path).samefile(other)
    except OSError:
        return os.path.realpath(path) == os.path.realpath(other)
