"""Reads a ZooKeeper transaction log.

A record is a big-endian checksum (8 bytes), length (4), transaction and "B".
"""

from typing import Any

from tracekit.kernels.engine import kernel

Array = Any

# The bytes before a transaction, and those of its header: session (8), cxid (4), zxid (8), time
# (8), type (4).
FRAME = 12
HEADER = 32
END_OF_RECORD = 0x42
TREE_DIGEST = 12
TREE_DIGEST_VERSION = 2
CLOSE_SESSION = 2**32 - 11


@kernel
def uint32(data: Array, at: int) -> int:
    """The big-endian 32-bit number at an offset."""
    high = int(data[at]) * 256 + int(data[at + 1])
    low = int(data[at + 2]) * 256 + int(data[at + 3])
    return high * 65536 + low


@kernel
def adler32(data: Array, start: int, end: int) -> int:
    """Adler-32 (RFC 1950, 8.2).

    A block's sums fit in 64 bits, so one reduction per block is enough.
    """
    low = 1
    high = 0
    for block in range(start, end, 1 << 20):
        for at in range(block, min(block + (1 << 20), end)):
            low += int(data[at])
            high += low
        low = low % 65521
        high = high % 65521
    return high << 16 | low


@kernel
def digest(data: Array, start: int, end: int) -> int:
    """A 40-bit hash that ignores what only servers from 3.6 on log.

    That is the tree digest and a closed session's znodes.
    """
    if uint32(data, start + HEADER - 4) == CLOSE_SESSION:
        end = start + HEADER
    # Repeat, so that a transaction whose own end looks like a digest hashes the same with and
    # without one.
    while (
        end - TREE_DIGEST >= start + HEADER
        and uint32(data, end - TREE_DIGEST) == TREE_DIGEST_VERSION
    ):
        end -= TREE_DIGEST
    value = 1
    for at in range(start, end):
        value = (value * 1_000_003 + int(data[at])) & ((1 << 40) - 1)
    return value


@kernel
def records(data: Array, offsets: Array, digests: Array) -> int:
    """Reads records from ``offsets[0]`` up to the first incomplete one, and returns their number.

    O(bytes).

    Parameters
    ----------
    data: uint8: the file.
    offsets: int64, output: where each record begins, followed by the end of the last.
    digests: int64, output: see `digest`; -1 if the checksum is wrong.
    """
    count = 0
    at = int(offsets[0])
    while at + FRAME <= len(data):
        start = at + FRAME
        end = start + uint32(data, at + 8)
        if end < start + HEADER or end >= len(data) or data[end] != END_OF_RECORD:
            break
        digests[count] = (
            digest(data, start, end) if adler32(data, start, end) == uint32(data, at + 4) else -1
        )
        count += 1
        at = end + 1
        offsets[count] = at
    return count
