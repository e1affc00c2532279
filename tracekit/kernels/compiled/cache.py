"""The folder for compiled kernels. They are run as they are, so it must be safe from other users.

A file's name depends on the sources of the kernels and the translator, the argument types, the
processor and LLVM's version. A file that is damaged or cannot be loaded is compiled again.
"""

import hashlib
import os
import stat
from contextlib import suppress
from functools import cache
from pathlib import Path

from tracekit.base.installation import digest_sources


@cache
def say_once(message: str) -> None:
    """Writes a note to standard error, or wherever the program sends its log."""
    import logging

    logging.getLogger("tracekit.kernels").warning("note: %s", message)


def read(name: str) -> bytes | None:
    """Reads what `write` wrote under this name.

    The result is None if it is missing or damaged, or if others can write to it.
    """
    home = folder()
    if home is None:
        return None
    try:
        with (home / name).open("rb") as file:
            if _is_shared(os.fstat(file.fileno())):
                say_once(
                    f"other users can write to files in {home}, so these kernels are compiled "
                    "again."
                )
                return None
            checksum = file.read(32)
            data = file.read()
    except OSError:
        return None
    return data if checksum == _checksum(name, data) else None


def write(name: str, data: bytes) -> None:
    """Writes data with a checksum. No lock is needed, because a damaged file is simply rebuilt."""
    home, shared = _private_folder(_base())
    if shared:
        say_once(
            f"another user can write to {shared}, so compiled kernels are not cached there. "
            "Set TRACEKIT_CACHE to a folder that only you can write to."
        )
    if home:
        with suppress(OSError):
            (home / name).unlink(missing_ok=True)  # It would keep its owner and mode.
            with open(
                home / name, "xb", opener=lambda path, flags: os.open(path, flags, 0o600)
            ) as file:
                file.write(_checksum(name, data) + data)


def tally(name: str) -> int:
    """The sum of what all runs have passed to `add_to_tally`."""
    if home := folder():
        with suppress(OSError):
            return (home / name).stat().st_size
    return 0


def add_to_tally(name: str, amount: int) -> None:
    """Adds to a small number.

    It is kept as the size of a file, so runs can append to it without a lock.
    """
    if home := folder():
        with suppress(OSError), (home / name).open("ab") as file:
            file.write(bytes(amount))


def _checksum(name: str, data: bytes) -> bytes:
    """The checksum covers the name too.

    Code for another kernel or processor would crash the process, as damaged code does.
    """
    return hashlib.sha256(name.encode() + b"\0" + data).digest()


def folder() -> Path | None:
    """The folder for this version of the kernels, created if needed; None if none is private."""
    return _private_folder(_base())[0]


def _base() -> str:
    return os.environ.get("TRACEKIT_CACHE") or os.environ.get("XDG_CACHE_HOME") or "~/.cache"


@cache
def _private_folder(base: str) -> tuple[Path | None, Path | None]:
    """The folder, or else the one on the way to it that others can write to."""
    digest = digest_sources(Path(__file__).parents[1])
    with suppress(OSError, RuntimeError):  # The user may have no home folder.
        own = Path(base).expanduser().absolute() / "tracekit" / f"kernels-{digest}"
        for path in (own.parents[1], own.parent, own):
            path.mkdir(parents=True, exist_ok=True, mode=0o700)
            if _is_shared(path.stat(), may_be_sticky=path != own):
                return None, path
        return own, None
    return None, None


def _is_shared(status: os.stat_result, may_be_sticky: bool = False) -> bool:
    """Whether anybody but this user and root can write.

    In a sticky folder such as /tmp, they cannot replace ours.
    """
    if not hasattr(os, "geteuid"):  # The modes on Windows do not show its access lists.
        return False
    if status.st_uid not in (os.geteuid(), 0):
        return True
    if may_be_sticky and status.st_mode & stat.S_ISVTX:
        return False
    by_group = bool(status.st_mode & stat.S_IWGRP) and not _is_personal_group(status.st_gid)
    return by_group or bool(status.st_mode & stat.S_IWOTH)


def _is_personal_group(number: int) -> bool:
    """Whether this is the user's own group.

    Systems that give each user one often let it write to every new folder.
    """
    import grp
    import pwd

    with suppress(KeyError):
        group = grp.getgrgid(number)
        user = pwd.getpwuid(os.geteuid())
        # Containers often run their users in the group root.
        return number != 0 and group.gr_name == user.pw_name and set(group.gr_mem) <= {user.pw_name}
    return False
