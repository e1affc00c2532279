"""Files that appear under their name only when they are whole: a full disk costs no earlier file."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO

from tracekit.errors import TracekitError


def write_whole(path: str | os.PathLike[str], write: Callable[[BinaryIO], object], what: str = "the trace") -> None:
    """Writes a file beside its place and then moves it there; a pipe or a device is written to as it stands.

    Parameters
    ----------
    write: writes to the open file that it is given.
    what: what is written, for the error.

    Raises
    ------
    TracekitError: TK109 where the file cannot be written; what stood there before is untouched.
    """
    try:
        if Path(path).exists() and not Path(path).is_file():
            with Path(path).open("wb") as file:
                write(file)
        else:
            _replace(Path(os.path.realpath(path)), write)  # a link keeps pointing to it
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
    """TK109."""
    found = error.strerror or str(error).partition("\n")[0]
    return TracekitError("TK109", f"{what} cannot be written", at=str(path), found=found)


def same_file(path: str | os.PathLike[str], other: str | os.PathLike[str]) -> bool:
    """Whether two paths are one file: by another name, a symbolic or a hard link."""
    try:
        return Path(path).samefile(other)
    except OSError:
        return os.path.realpath(path) == os.path.realpath(other)
