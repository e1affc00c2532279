"""Opening, locking and appending to files in the ways that differ between Unix and Windows.

filelock does not fit. It either leaves a second file among the user's logs, or locks the first byte
of the log itself, which on Windows keeps everybody from reading a log that is being recorded.
"""

import io
import os
import sys
import time
from contextlib import suppress
from pathlib import Path

O_BINARY: int = getattr(os, "O_BINARY", 0)
"""Without this flag, Windows translates line ends and stops reading at Ctrl-Z."""
LOCKED_BYTE = 1 << 40
"""Nobody else can read a byte that Windows has locked, so the lock is far beyond the end of the
file."""

if sys.platform == "win32":
    import ctypes
    import msvcrt
    from ctypes import wintypes

    def try_lock(file: int) -> bool:
        """Locks a file until `unlock` or the end of the process.

        Returns False if somebody else holds the lock.
        """
        os.lseek(file, LOCKED_BYTE, os.SEEK_SET)
        try:
            msvcrt.locking(file, msvcrt.LK_NBLCK, 1)
        except PermissionError:
            return False
        return True

    def unlock(file: int) -> None:
        """Releases the lock."""
        os.lseek(file, LOCKED_BYTE, os.SEEK_SET)
        msvcrt.locking(file, msvcrt.LK_UNLCK, 1)

    def append(file: int, data: bytes) -> None:
        """Appends to a file that others append to.

        Windows seeks and then writes, so they must take turns.
        """
        while not try_lock(file):
            time.sleep(0)
        try:
            os.write(file, data)
        finally:
            unlock(file)

    def open_shared(path: Path) -> io.FileIO:
        """Opens a file for reading.

        Unlike with `open`, its writer can still rename or delete it.
        """
        generic_read = 0x80000000
        share_all = 7
        open_existing = 3
        create = ctypes.WinDLL("kernel32", use_last_error=True).CreateFileW
        create.restype = ctypes.c_ssize_t
        handle = create(
            str(path), wintypes.DWORD(generic_read), share_all, None, open_existing, 0, None
        )
        if handle == -1:
            error = ctypes.WinError(ctypes.get_last_error())
            error.filename = str(path)
            raise error
        return io.FileIO(msvcrt.open_osfhandle(handle, os.O_RDONLY | os.O_NOINHERIT))

else:

    def try_lock(file: int) -> bool:
        """Locks a file until `unlock` or the end of the process.

        Returns False if somebody else holds the lock.
        """
        try:
            _flock(file, "LOCK_EX")
        except BlockingIOError:
            return False
        return True

    def unlock(file: int) -> None:
        """Releases the lock.

        Closing the file is not enough, because a child that was just forked may have it open.
        """
        _flock(file, "LOCK_UN")

    def _flock(file: int, operation: str) -> None:
        with suppress(ImportError):  # A system without fcntl has no locks.
            import fcntl

            fcntl.flock(file, getattr(fcntl, operation) | fcntl.LOCK_NB)

    def append(file: int, data: bytes) -> None:
        """Appends to a file that others append to. With O_APPEND, that is atomic."""
        os.write(file, data)

    def open_shared(path: Path) -> io.FileIO:
        """Opens a file for reading. Its writer can still rename or delete it."""
        return io.FileIO(path)
