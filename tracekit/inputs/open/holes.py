"""Finds the hole at the start of a log.

After logrotate's ``copytruncate``, a writer that does not append goes on at its old offset, so its
file starts with zero bytes. Binary formats may start with zeros too. Zeros are therefore a hole
only if text follows them.
"""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import IO

STEP = 1 << 20
MAX_IN_HEADER = 64
"""No known binary format starts with more zeros than this. dbcop's may have 48."""
LONG_SAMPLE = 256
SHORT_SAMPLE = 16
"""How much text must follow zeros that could be a binary header, and zeros that are too many for
that."""
CONTROL = rb"[\x00-\x08\x0e-\x1a\x1c-\x1f]"


def measure_hole(file: IO[bytes]) -> int:
    """Returns the length of the hole at the start of a seekable file, or 0.

    The file's position changes.
    """
    file.seek(0)
    if file.read(1) != b"\0":
        return 0
    unstored = _skip_unstored(file)
    stored, following = _read_zeros(iter(partial(file.read, STEP), b""))
    zeros = unstored + stored
    return zeros if _is_hole(zeros, following) else 0


def skip_hole(blocks: Iterator[bytes]) -> Iterator[bytes]:
    """Yields the blocks of a stream without the hole at its start."""
    zeros, following = _read_zeros(blocks)
    if not _is_hole(zeros, following):
        for start in range(0, zeros, STEP):
            yield bytes(min(STEP, zeros - start))
    if following:
        yield following
    yield from blocks


def _is_all_zeros(block: bytes) -> bool:
    """Whether a block consists of zero bytes. This is many times faster than stripping them."""
    return block.startswith(b"\0") and block == bytes(len(block))


def _skip_unstored(file: IO[bytes]) -> int:
    """Seeks past the start of a sparse file, which may be terabytes long.

    Returns the new position.
    """
    if whence := getattr(os, "SEEK_DATA", None):
        with suppress(OSError, ValueError):  # Only some files on disk support it.
            return file.seek(0, whence)
    return file.seek(0)


def _read_zeros(blocks: Iterator[bytes]) -> tuple[int, bytes]:
    """Returns the number of leading zeros, and enough of what follows them for `_is_hole`."""
    zeros = 0
    following = b""
    for block in blocks:
        if not _is_all_zeros(block):
            following = block.lstrip(b"\0")
            zeros += len(block) - len(following)
            break
        zeros += len(block)
    while zeros and len(following) < LONG_SAMPLE and (block := next(blocks, b"")):
        following += block
    return zeros, following


def _is_hole(zeros: int, following: bytes) -> bool:
    if not zeros or not following:  # A file with nothing but zeros is damaged, not empty.
        return False
    sample = SHORT_SAMPLE if zeros > MAX_IN_HEADER else LONG_SAMPLE
    return re.search(CONTROL, following[:sample]) is None
