"""Recognizes and reads the server logs and write-ahead logs of etcd."""

import re
from itertools import chain
from pathlib import Path

from tracekit.inputs.read.format import Format
from tracekit.inputs.read.formats.etcd.cluster import as_fragment
from tracekit.inputs.read.formats.etcd.marks import MESSAGES
from tracekit.inputs.read.formats.etcd.server_log import read_logs
from tracekit.inputs.read.formats.etcd.wal import SEGMENT_START, read_segment
from tracekit.trace.trace import Trace

LOG_LINE = rb'"caller": ?"(?:(?:embed|etcdmain|etcdserver|rafthttp|v3rpc|mvcc|raft)/\w+\.go:)|"local-member-id"'
TEXT_LINE = (
    rb"(?:\b[0-9a-f]{12,16}|(?: \| raft|raft20[\d/ :]+ INFO):(?: raft\.node:)? [0-9a-f]+) "
    rb"(?:became [a-z-]+|(?:elected leader|changed leader from \w+ to) \w+|\[logterm: [^\n]{0,200}) at term \d"
)
"""Short member ids count only after the library's own prefix, since many programs have copied its
sentences."""
PACKAGES = (" | etcdmain: ", " | etcdserver: ", " | rafthttp: ")
TEXT_MARK = rf"(?:{'|'.join(map(re.escape, PACKAGES))})(?:{'|'.join(chain(*MESSAGES.values()))})"


def is_server_log(path: Path, head: bytes) -> bool:
    """Whether an etcd package wrote a line, and the file is not the Raft library's state trace."""
    is_etcd = re.search(LOG_LINE, head) or (b" at term " in head and re.search(TEXT_LINE, head))
    if not is_etcd and any(package.encode() in head for package in PACKAGES):
        is_etcd = re.search(TEXT_MARK.encode(), head)
    return b"\0" not in head[:16] and bool(is_etcd) and not re.search(rb'"tag": ?"trace"', head)


def segments_in(folder: Path) -> list[Path]:
    """The segments in a data folder, in its ``member`` folder, or in the folder that holds them."""
    for place in (folder / "member" / "wal", folder / "wal", folder):
        if segments := sorted([*place.glob("*.wal"), *place.glob("*.wal.gz")]):
            return segments
    return []


def read_server_log(path: Path) -> list[Trace]:
    """The elections that a server logged.

    Raises TracekitError TK233 if there is no line about Raft or the state of the server.
    """

    return [as_fragment(path, read_logs(path))]


def read_wal(path: Path) -> list[Trace]:
    """What a server stored, from a segment or a folder.

    Raises TracekitError TK230 if a record is damaged.
    """

    return [as_fragment(path, [read_segment(file) for file in segments_in(path) or [path]])]


FORMATS = (
    Format(
        name="etcd-server-log",
        summary="log of an etcd server, as JSON or text: terms, votes, leaders, restarts",
        can_read=is_server_log,
        read=read_server_log,
        example='{"level":"info","ts":"2026-01-05T09:30:00.062Z","caller":"raft/raft.go:765",'
        '"msg":"8e9e05c52164694d became leader at term 2"}',
        refines="kubernetes-leader-election",  # k3s writes both into one log
        scattered=True,
        phrases=('"caller":', '"local-member-id"', " at term ", *PACKAGES),
    ),
    Format(
        name="etcd-wal",
        summary="write-ahead log of an etcd server: a segment, or the data folder",
        can_read=lambda path, head: bool(re.match(SEGMENT_START, head)),
        read=read_wal,
        can_read_folder=lambda folder: bool(segments_in(folder)),
    ),
)
