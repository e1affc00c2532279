"""etcd's write-ahead log: the entries, terms, votes and commit indexes a member wrote to disk."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY
from itertools import pairwise
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, concat, factorize
from tracekit.base.immutable import immutable
from tracekit.errors import TracekitError
from tracekit.inputs.open.files import read_binary
from tracekit.inputs.open.text import first_line
from tracekit.inputs.parse.columns import coded, constant
from tracekit.inputs.read.accounts.ledger import count_records
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.format import wrong_format
from tracekit.kernels.binary.etcd_wal import (
    ENTRY,
    INDEX,
    SMALLEST_FRAME,
    SNAPSHOT,
    STATE,
    TYPE,
    VALUE,
)
from tracekit.kernels.engine import kernels
from tracekit.trace.columns import AnyColumn, Column, ListColumn
from tracekit.trace.provenance.accounts import Account
from tracekit.trace.trace import TORN, SetAsides

SEGMENT_START = rb"[\x04-\x08]\0{6}[\0\x81-\x84]\x08\x04\x10"
"""A segment begins with a record that holds only a checksum."""
SECTOR = 512
CASTAGNOLI = 0x82F63B78
FRAME = re.compile(rb"\0\0\0[\0\x81-\x87]\x08[\x02\x03\x05]\x10")
PUBLISHED = re.compile(
    rb'/0/members/([0-9a-f]{1,16})/attributes".{1,2}\{"name":"([\w.-]{1,64})"', re.DOTALL
)
"""Matches the command by which a member tells the cluster its name, up to etcd 3.5."""
PUBLISHED_V3 = re.compile(
    rb"\xaa\x51[\x80-\xff]?[\0-\x7f]\x08([\x80-\xff]{0,9}[\0-\x7f])\x12[\x80-\xff]?[\0-\x7f]\n([\x01-\x40])"
)
"""Matches that command from 3.6 on, up to the name's length. It is field 1301, a
``ClusterMemberAttrSetRequest``."""


@immutable
class Segment:
    """One file of the log. Ids are hexadecimal, as etcd prints them.

    Attributes
    ----------
    records: shape (n, 4); see ``kernels/binary/etcd_wal.py``.
    checksums: the running checksum at its start and at its end. The next segment starts with the
        latter.
    names: the members' names, by id.
    """

    _: KW_ONLY
    path: Path
    member: str
    cluster: str
    records: Int64
    checksums: tuple[int, int]
    names: Mapping[str, str]
    set_aside: SetAsides
    accounts: tuple[Account, ...] = ()


def hexadecimal(number: int) -> str:
    """Formats a 64-bit id as etcd prints it."""
    return f"{int(number) % 2**64:x}"


def read_segment(path: Path) -> Segment:
    """Decodes a segment and verifies its checksums. O(bytes).

    Raises
    ------
    TracekitError: TK201 if the file is not a segment, TK230 if a record has damage that an
        interrupted write cannot explain.
    """
    data = read_binary(path)
    if not re.match(SEGMENT_START, data):
        raise wrong_format(
            path,
            "etcd-wal",
            first_line(data),
            "a file from the folder member/wal of an etcd server",
        )

    used = _used_length(data)
    records = np.empty((len(data) // SMALLEST_FRAME, 4), np.int64)
    count, end, checksum = kernels("binary.etcd_wal", work=used // 8).decode(
        data, _crc_table(), records
    )
    rejects = Rejects(str(path))
    rejects.total = count + (end < used)
    if end < used or count < 2:
        reason = _why_unfinished(data, end, used)
        if not reason or count < 2:
            raise TracekitError(
                "TK230",
                "the write-ahead log is damaged",
                at=f"{path}, record {count + 1:,} at byte {end:,}",
                found="a record that is malformed or does not match its checksum (CRC-32C)",
                help=(
                    "copy the file again, or analyze only its intact part, which is the first "
                    f"{end} bytes after decompression"
                ),
            )
        rejects.add(count + 1, reason, f"{used - end:,} bytes starting at byte {end:,}")

    names = _published_names(data, end)
    member = hexadecimal(records[1, VALUE])
    cluster = hexadecimal(records[1, INDEX])
    checksums = int(records[0, VALUE]), checksum
    account = count_records(rejects, "etcd-wal", count)
    return Segment(
        path=path,
        member=member,
        cluster=cluster,
        records=records[:count],
        checksums=checksums,
        names=names,
        set_aside=rejects.result(),
        accounts=(account,),
    )


def _published_names(data: bytes, end: int) -> dict[str, str]:
    """Returns the names that members have announced, by id."""
    names = {member.decode(): name.decode() for member, name in PUBLISHED.findall(data, 0, end)}
    for match in PUBLISHED_V3.finditer(data, 0, end):
        name = data[match.end() : match.end() + match[2][0]]
        if re.fullmatch(rb"[\w.-]+", name):
            names[hexadecimal(sum((byte & 0x7F) << 7 * k for k, byte in enumerate(match[1])))] = (
                name.decode()
            )
    return names


def _used_length(data: bytes) -> int:
    """Returns the length without the zeros that etcd preallocates, which may be 64 MB."""
    end = len(data)
    zeros = bytes(1 << 16)
    while data.endswith(zeros, 0, end):
        end -= len(zeros)
    start = max(end - len(zeros), 0)
    return start + len(data[start:end].rstrip(b"\0"))


def _crc_table() -> memoryview:
    table = np.arange(256, dtype=np.int64)
    for _ in range(8):
        table = (table >> 1) ^ (table & 1) * CASTAGNOLI
    return table.data


def _why_unfinished(data: bytes, start: int, used: int) -> str:
    """Returns how an interrupted write explains a bad frame, or "" if it does not.

    Sectors are written atomically.
    """
    end = start + 8 + int.from_bytes(data[start : start + 7], "little")
    written = min(used + -used % SECTOR, len(data))
    if end > written:
        return "" if FRAME.search(data, start + 8, used) else TORN
    cuts = [start, *range(start - start % SECTOR + SECTOR, end + SECTOR, SECTOR)]
    if any(not data[begin:stop].strip(b"\0") for begin, stop in pairwise(cuts)):
        return "records after a sector that was never written"
    return ""


class Wal:
    """The entries, states and snapshots in one member's segments, in the order of writing.

    Arrays have shape (n,).

    Attributes
    ----------
    type, term, index, value: see ``kernels/binary/etcd_wal.py``.
    segment, number: each record's segment, and its position there, counted from 1.
    gaps: the first record after each missing segment.
    """

    def __init__(self, segments: Sequence[Segment]) -> None:
        self.segments = segments
        sizes = np.array([len(segment.records) for segment in segments], np.int64)
        starts = np.cumsum(sizes) - sizes
        records = np.concatenate(
            [np.empty((0, 4), np.int64), *(segment.records for segment in segments)]
        )
        kept = _effective_records(records)
        self.type, self.term, self.index, self.value = (column[kept] for column in records.T)
        self.segment = np.repeat(np.arange(len(sizes), dtype=np.int32), sizes)[kept]
        self.number = kept - starts[self.segment] + 1
        expected = [0, *(segment.checksums[1] for segment in segments)]
        late = [i for i, segment in enumerate(segments) if segment.checksums[0] != expected[i]]
        self.gaps = np.searchsorted(kept, starts[late])

    def __len__(self) -> int:
        return len(self.type)

    def highest(self, values: Int64) -> Int64:
        """Returns the running maximum of `values` over the state records."""
        return np.maximum.accumulate(np.where(self.type == STATE, values, 0))

    def columns(self, name: str, names: Mapping[str, str]) -> dict[str, AnyColumn]:
        """Returns an event for each record.

        `name` is this member's name, and `names` has all names by id.
        """
        entry, state, snapshot = (self.type == kind for kind in (ENTRY, STATE, SNAPSHOT))

        # The value of a state record is its vote, and 0 means none.
        candidates = np.unique(self.value[state])
        vote = np.full(len(self), -1)
        vote[state] = np.searchsorted(candidates, self.value[state])
        voted_for = [names.get(hexadecimal(c), hexadecimal(c)) if c else "" for c in candidates]

        # A snapshot counts as taken by this member if it covers only what the member had committed.
        taken = snapshot & (self.index <= self.highest(self.index))
        events = ["raft.persist", "raft.take_snapshot"] if taken.any() else ["raft.persist"]

        # A leader writes only entries of its own term, and a new term is written after the entries
        # that came with it.
        is_follower = entry & (self.term < self.highest(self.term))

        sources = [f"{name}/{segment.path.name}" for segment in self.segments]
        offsets = concat(0, np.cumsum(entry))
        columns: dict[str, AnyColumn] = {
            "process": constant(name, len(self)),
            "kind": constant("internal", len(self)),
            "name": coded(events, taken.astype(np.int8)),
            "source": coded(sources, self.segment),
            "line": Column(self.number),
            "raft.term": Column(self.term, state),
            "raft.vote": coded(voted_for, vote),
            "raft.commit": Column(self.index, state),
            "raft.role": coded(["follower"], np.where(is_follower, 0, -1)),
            "raft.log_from": Column(self.index, entry),
            "raft.log_known_from": self._known_from(),
            "raft.entry_terms": ListColumn(offsets, Column(self.term[entry]), entry),
            "raft.entry_digests": ListColumn(offsets, _digests(self.value[entry]), entry),
            "raft.snapshot_index": Column(self.index, snapshot),
            "raft.snapshot_term": Column(self.term, snapshot),
        }
        return {field: column for field, column in columns.items() if column.filled.any()}

    def _known_from(self) -> Column:
        """After a missing segment, the log is known only from the next entry on."""
        known = np.zeros(len(self), np.int64)
        entries = np.flatnonzero(self.type == ENTRY)
        gaps = self.gaps[self.gaps <= entries.max(initial=-1)]
        known[gaps] = self.index[entries[np.searchsorted(entries, gaps)]]
        return Column(known, known > 0)


def _effective_records(records: Int64) -> Int64:
    """Returns the records that took effect.

    Like etcd, this ignores a snapshot that was never committed.
    """
    kind = records[:, TYPE]
    index = records[:, INDEX]
    again = np.zeros(len(records), np.bool_)
    kernels("binary.etcd_wal", work=len(records)).repeated(records, again)
    kept = ((kind == ENTRY) & ~again) | (kind == STATE)
    states = np.flatnonzero(kind == STATE)
    snapshots = np.flatnonzero((kind == SNAPSHOT) & (index > 0))
    if len(states):
        following = states[np.minimum(np.searchsorted(states, snapshots), len(states) - 1)]
        kept[snapshots] = index[snapshots] <= index[following]
    return np.flatnonzero(kept)


def _digests(checksums: Int64) -> Column:
    """Formats checksums as eight hexadecimal digits."""
    distinct, codes = factorize(checksums)
    digits = distinct.astype(">u4").tobytes().hex().encode()
    offsets = np.arange(0, len(digits) + 1, 8, dtype=np.int32)
    texts = pa.StringArray.from_buffers(len(distinct), pa.py_buffer(offsets), pa.py_buffer(digits))
    return Column(codes.astype(np.int32), None, texts)
