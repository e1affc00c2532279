"""Writes files atomically, and never in the place of a file of another kind."""

import os
import shutil
import signal
import stat
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import BinaryIO

from tracekit.base.signals import handling
from tracekit.errors import TracekitError
lazy from tracekit.trace.files.kinds import HEAD, FileKind, describe_mismatch, read_head

_empty_streams: set[tuple[int, int]] = set()
"""The device and inode of each file that a shell has emptied for our standard output or error. With
``--report /dev/stdout > run.html``, the report may replace the text that we have printed since."""


def write_whole(
    path: str | os.PathLike[str],
    write: Callable[[BinaryIO], object],
    kind: FileKind,
    what: str = "the trace",
) -> None:
    """Writes a temporary file next to `path` and then renames it.

    A pipe or a device is written directly.

    Parameters
    ----------
    write: writes the contents to an open file.
    what: names the contents in an error.

    Raises
    ------
    TracekitError: TK109 if the file cannot be written, TK305 if it holds something of another kind.
        An existing file is left untouched.
    """
    require_replaceable(path, kind)
    try:
        if is_device(path):
            with Path(path).open("wb") as file:
                write(file)
        else:
            # replace a symbolic link's target, not the link
            _replace(Path(os.path.realpath(path)), write)
    except OSError as error:
        raise unwritable(what, path, error) from None


def is_device(path: str | os.PathLike[str]) -> bool:
    """Whether a path exists and is not a regular file."""
    try:
        return not stat.S_ISREG(Path(path).stat().st_mode)
    except OSError:
        return False


def require_replaceable(path: str | os.PathLike[str], kind: FileKind, option: str = "") -> bool:
    """Raises TracekitError TK305 if a file has contents that are not of some kind.

    Call it before the work whose result the file would hold. Returns whether it has contents.
    """
    file = Path(path)
    try:
        if not file.is_file() or _was_emptied_for_us(file):
            return False
        head = read_head(file)
        if len(head) < HEAD and not head.strip():
            return False
        if kind.includes(file):
            return True
        found = describe_mismatch(file, kind)
    except OSError as error:
        raise unwritable("the file", path, error) from None
    raise TracekitError(
        "TK305",
        "the output would overwrite a file of another kind",
        at=f"{option} {path}".lstrip(),
        found=found,
        help="give the output another name, or delete that file if you do not need it",
    )


def _was_emptied_for_us(file: Path) -> bool:
    status = file.stat()
    identity = (status.st_dev, status.st_ino)
    for stream in () if status.st_size else (1, 2):
        with suppress(OSError):  # It may be closed.
            if os.path.samestat(status, os.fstat(stream)):
                _empty_streams.add(identity)
    return identity in _empty_streams


def _replace(target: Path, write: Callable[[BinaryIO], object]) -> None:
    partial = target.with_name(f"{target.name[:50]}.{os.urandom(4).hex()}.partial")
    with _removing(partial):
        with partial.open("xb") as file:
            with suppress(FileNotFoundError, PermissionError):  # some file systems have no modes
                shutil.copymode(target, partial)
            write(file)
        partial.replace(target)


@contextmanager
def _removing(path: Path) -> Iterator[None]:
    """Removes a file after the block, even if a signal ends the process within it."""

    def remove_and_die(number: int) -> None:
        path.unlink(missing_ok=True)
        signal.signal(number, signal.SIG_DFL)
        signal.raise_signal(number)

    # A signal that has a handler ends the block with an exception, or not at all.
    numbers = [getattr(signal, name) for name in ("SIGTERM", "SIGHUP") if hasattr(signal, name)]
    fatal = [number for number in numbers if signal.getsignal(number) == signal.SIG_DFL]
    with handling(fatal, remove_and_die):
        try:
            yield
        finally:
            path.unlink(missing_ok=True)


@contextmanager
def unused_name(stem: str, *endings: str) -> Iterator[str]:
    """Yields the first of ``stem``, ``stem-2`` and so on that no file has, with any of the endings.

    A recording is saved when it ends. Until the block ends, a hidden file therefore keeps other
    processes from choosing the same name.
    """
    for number in count(1):
        name = Path(stem if number == 1 else f"{stem}-{number}")
        reservation = name.with_name(f".{name.name}.reserved")
        try:
            reservation.touch(exist_ok=False)
        except FileExistsError:
            continue
        except OSError as error:
            raise unwritable("the recording", f"{name}{endings[0]}", error) from None
        with _removing(reservation):
            if not any(os.path.lexists(f"{name}{ending}") for ending in endings):
                yield str(name)
                return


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
