"""Decodes the records in a segment of etcd's write-ahead log.

A frame has an eight-byte length (little endian, with the padding in the top byte) and a protobuf
message whose fields are 1 type, 2 checksum and 3 payload. The checksum is the CRC-32C of all
payloads so far, including earlier segments.
"""

from typing import Any

import numpy as np

from tracekit.kernels.engine import kernel

Array = Any

METADATA, ENTRY, STATE, CHECKSUM, SNAPSHOT = range(1, 6)
"""The record types."""
TYPE, TERM, INDEX, VALUE = range(4)
"""The columns of a decoded record. For a state, INDEX is the commit index and VALUE the vote. For
an entry, VALUE is the digest of its command. For metadata, INDEX is the cluster's id and VALUE the
member's.
"""
SMALLEST_FRAME = 12
SIGN = -(2**63)


@kernel
def varint(data: bytes, at: int, end: int) -> tuple[int, int]:
    """Reads a varint as a signed 64-bit number.

    Also returns the offset after it, past `end` if it is malformed.
    """
    value = 0
    for i in range(min(10, end - at)):
        byte = data[at + i]
        value |= (byte & 127) << (7 * i) if i < 9 else SIGN * (byte & 1)
        if byte < 128:
            return value, at + i + 1
    return 0, end + 1


@kernel
def message(data: bytes, at: int, end: int) -> tuple[bool, int, int, int, int, int]:
    """Parses a protobuf message.

    It returns its validity, its numeric fields 1 to 3, and the span of its bytes field.
    """
    first = 0
    second = 0
    third = 0
    start = 0
    stop = 0
    while at < end:
        tag = data[at]
        value, at = varint(data, at + 1, end)
        if tag & 7 == 2 and 0 <= value <= end - at:
            start = at
            stop = at + value
            at = stop
        elif tag == 8:
            first = value
        elif tag == 16:
            second = value
        elif tag == 24:
            third = value
        else:
            at = end + 1
    return at == end, first, second, third, start, stop


@kernel
def crc(data: bytes, start: int, stop: int, before: int, table: Array) -> int:
    """Continues a checksum over some bytes (Sarwate 1988)."""
    value = before ^ 0xFFFFFFFF
    for at in range(start, stop):
        value = table[(value ^ data[at]) & 255] ^ (value >> 8)
    return value ^ 0xFFFFFFFF


@kernel
def decode(data: bytes, table: Array, out: Array) -> tuple[int, int, int]:
    """Decodes records up to the first empty or damaged frame.

    Returns their count, that offset and the checksum.

    table: int64, shape (256,). out: int64, shape (len(data) // SMALLEST_FRAME, 4).
    """
    count = 0
    at = 0
    checksum = 0
    while at + SMALLEST_FRAME <= len(data):
        size = 0
        for i in range(7):
            size |= (data[at + i] & 255) << (8 * i)
        padding = data[at + 7] & 7
        frame_end = at + 8 + size
        if not at + SMALLEST_FRAME <= frame_end <= len(data):
            break

        is_record, kind, stated, _, start, stop = message(data, at + 8, frame_end)
        # The first record carries over the checksum of the earlier segments.
        computed = stated & 0xFFFFFFFF if count == 0 else crc(data, start, stop, checksum, table)
        has_payload, term, index, value = decode_payload(data, start, stop, kind, stated, table)
        if not (is_record and has_payload and computed == stated):
            break
        if not is_in_place(count, kind, term, index):
            break

        out[count, TYPE] = kind
        out[count, TERM] = term
        out[count, INDEX] = index
        out[count, VALUE] = value
        count += 1
        at = frame_end + padding
        checksum = computed
    return count, at, checksum


@kernel
def decode_payload(
    data: bytes, at: int, end: int, kind: int, checksum: int, table: Array
) -> tuple[bool, int, int, int]:
    """Returns whether a record's payload is valid, and its TERM, INDEX and VALUE."""
    is_valid, first, second, third, start, stop = message(data, at, end)
    if kind == ENTRY:
        return is_valid, second, third, crc(data, start, stop, first & 255, table)
    if kind == STATE:
        return is_valid, first, third, second
    if kind == SNAPSHOT:
        return is_valid, second, first, 0
    if kind == METADATA:
        return is_valid, 0, second, first
    return is_valid, 0, second, checksum


@kernel
def is_in_place(number: int, kind: int, term: int, index: int) -> bool:
    """A segment starts with a checksum and the metadata. The other types follow."""
    if number == 0:
        return kind == CHECKSUM
    if number == 1:
        return kind == METADATA
    return kind in (ENTRY, STATE, SNAPSHOT) and min(term, index) >= 0


@kernel
def repeated(records: Array, out: Array) -> None:
    """Marks the entries that the log already has.

    When etcd replaces an entry, it may write earlier ones again.
    """
    log = np.empty(len(records), np.int64)
    size = 0
    for i in range(len(records)):
        if records[i, TYPE] != ENTRY:
            continue
        place = records[i, INDEX] - records[log[0], INDEX] if size else 0
        if not 0 <= place <= size:
            place = 0
            size = 0
        old = log[place]
        if (
            place < size
            and records[old, TERM] == records[i, TERM]
            and records[old, VALUE] == records[i, VALUE]
        ):
            out[i] = True
        else:
            log[place] = i
            size = place + 1
