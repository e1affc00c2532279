"""Writes etcd's file formats. It shares no code with their readers, so tests use it too."""

import json
from collections.abc import Iterable
from datetime import UTC, datetime
from functools import reduce
from pathlib import Path

Record = tuple[int, bytes]
"""A record's type and payload."""

TABLE = [
    reduce(lambda c, _: c >> 1 ^ (0x82F63B78 if c & 1 else 0), range(8), byte)
    for byte in range(256)
]


def crc32c(data: bytes, before: int = 0) -> int:
    """CRC-32C, as in RFC 3720, appendix B.4."""
    value = before ^ 0xFFFFFFFF
    for byte in data:
        value = TABLE[(value ^ byte) & 255] ^ value >> 8
    return value ^ 0xFFFFFFFF


def _varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + _varint(number >> 7)


def _protobuf(*fields: int | bytes) -> bytes:
    return b"".join(
        bytes([n << 3]) + _varint(value)
        if isinstance(value, int)
        else bytes([n << 3 | 2]) + _varint(len(value)) + value
        for n, value in enumerate(fields, 1)
        if value != b""
    )


def entry(term: int, index: int, command: bytes = b"put") -> Record:
    """An entry of the Raft log."""
    return 2, _protobuf(0, term, index, command)


def state(term: int, vote: int, commit: int) -> Record:
    """What etcd calls the hard state."""
    return 3, _protobuf(term, vote, commit)


def snapshot(term: int, index: int) -> Record:
    """The last entry of a snapshot."""
    return 5, _protobuf(index, term)


def frames(records: Iterable[Record], checksum: int = 0) -> bytes:
    """Encodes records as they are stored on disk."""
    out = bytearray()
    for kind, payload in records:
        checksum = crc32c(payload, checksum)
        record = _protobuf(kind, checksum, payload)
        padding = -len(record) % 8
        out += (
            len(record).to_bytes(7, "little")
            + bytes([padding and 128 | padding])
            + record
            + bytes(padding)
        )
    return bytes(out)


def header(member: int, cluster: int = 7) -> list[Record]:
    """The records that every segment starts with."""
    return [(4, b""), (1, _protobuf(member, cluster))]


def line(second: float, text: str, **fields: str) -> str:
    """A line of the server log."""
    time = datetime.fromtimestamp(1.8e9 + second, UTC).isoformat(timespec="milliseconds")
    record = {"level": "info", "ts": time, "caller": "raft/raft.go:700", "msg": text, **fields}
    return json.dumps(record, separators=(",", ":")) + "\n"


def write_ahead_log(path: Path, size: int) -> None:
    """Writes a log of 100-byte commands, each committed separately."""
    pairs = ((entry(2, i, b"%0100d" % i), state(2, 1, i - 1)) for i in range(1, size // 160))
    path.write_bytes(frames([*header(1), *(record for pair in pairs for record in pair)]))


def server_log(path: Path, size: int) -> None:
    """Writes a server log with a vote after every hundred requests."""
    with path.open("w") as file:
        for term in range(2, size // 30_000):
            ends = f"logterm: {term - 1}, index: {100 * term}"
            file.write(line(term, f"a became follower at term {term}"))
            file.write(
                line(term, f"a [{ends}, vote: 0] cast MsgVote for b [{ends}] at term {term}")
            )
            file.write(line(term, "request stats", content="x" * 182) * 100)
