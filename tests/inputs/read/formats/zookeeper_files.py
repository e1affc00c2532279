"""Splits a real ZooKeeper transaction log into transactions, and builds new logs from them."""

import struct
import zlib
from pathlib import Path

ENSEMBLE = Path(__file__).parents[4] / "docs/examples/zookeeper"
FIRST = "zk1/version-2/log.100000001"
TXNLOG = (ENSEMBLE / FIRST).read_bytes().rstrip(b"\0")


def transactions(data: bytes) -> list[bytes]:
    found = []
    at = 16
    while size := int.from_bytes(data[at + 8 : at + 12]):
        found.append(data[at + 12 : at + 12 + size])
        at += size + 13
    return found


def txnlog(bodies: list[bytes]) -> bytes:
    return TXNLOG[:16] + b"".join(
        struct.pack(">qi", zlib.adler32(b), len(b)) + b + b"B" for b in bodies
    )
