"""For each built-in format, the module of its reader, and a cheap test that all its files pass.

Importing every reader, and asking each about a file, takes longer than checking a small history. So
a reader is asked only about files that have its signature. A signature may accept too much, since
the reader's `can_read` decides. It must never reject a file that `can_read` accepts.
"""

import re
import string
from collections.abc import Callable, Mapping
from typing import NamedTuple

Test = Callable[[bytes], bool]

BLANK = string.whitespace.encode()
ESCAPE = b"\\u00"
"""In JSON, this may spell any letter of a key."""
DELIMITERS = b",;\t|\r\n"
_TO_COMMAS = bytes.maketrans(DELIMITERS, b"," * len(DELIMITERS))
_DECORATION = bytes(set(range(256)) - set(string.ascii_letters.encode() + DELIMITERS))


class Signature(NamedTuple):
    """Where a format is defined, and how its files look.

    Attributes
    ----------
    module: the module in ``read/formats`` that has it as ``FORMAT``, or among its ``FORMATS``.
    fits: tests the start of a file.
    in_folder: if the format reads whole folders, such a folder has a match of one of these globs.
    """

    module: str
    fits: Test
    in_folder: tuple[str, ...] = ()


def _contains(*phrases: bytes) -> Test:
    return lambda head: any(phrase in head for phrase in phrases)


def _starts_with(*prefixes: bytes, after: bytes = BLANK) -> Test:
    return lambda head: head.lstrip(after).startswith(prefixes)


def _matches(pattern: bytes) -> Test:
    return lambda head: re.search(pattern, head) is not None


def _both(first: Test, second: Test) -> Test:
    return lambda head: first(head) and second(head)


def _has_required_cells(head: bytes) -> bool:
    """Whether the names of the required columns occur between delimiters, in any spelling."""
    cells = b",%s," % head.translate(_TO_COMMAS, _DECORATION).lower()
    return b",process," in cells and b",kind," in cells


def _has_vector_clock(head: bytes) -> bool:
    """Whether ShiViz's group `clock` occurs, or something that looks like a vector clock.

    That is an object with a number, which a space separates from other text.
    """
    if b"<clock>" in head:
        return True
    if b'"' not in head or not re.search(rb'"\s*:\s*\d', head):
        return False
    return b"} " in head or re.search(rb" \{[^{}]*+\}(?!\S)", head) is not None


def _has_jepsen_line(head: bytes) -> bool:
    """Whether Jepsen's logger occurs, or the type of an operation outside a map.

    A no-break space may follow it.
    """
    return (
        b"jepsen.c" in head
        or re.search(rb":(?<!:type :)(?:invoke|ok|fail|info)[ \t\xc2]", head) is not None
    )


SIGNATURES: Mapping[str, Signature] = {
    "awdit": Signature("checkers.awdit", _starts_with(b"r", b"w", after=BLANK + b"-=")),
    "ccf-raft-trace": Signature("ccf_raft_trace", _contains(b'"raft_trace"', b'"tla"')),
    "cobra": Signature("checkers.cobra", _both(_starts_with(b"S"), _contains(b"\0")), ("*.log",)),
    "dbcop-bincode": Signature("checkers.dbcop", _contains(b"\0"), ("history.bincode",)),
    "dbcop-json": Signature("checkers.dbcop", _contains(b'"events"', b'"committed"')),
    "dbcop-text": Signature(
        "checkers.dbcop", _both(_starts_with(b"/", b"-", b"["), _contains(b":=", b"=="))
    ),
    "etcd-raft-trace": Signature("etcd_raft.trace", _contains(b'"trace"')),
    "etcd-robustness": Signature(
        "etcd.robustness", _contains(b'"ClientId":', b'"Responses":'), ("client-*",)
    ),
    "etcd-server-log": Signature(
        "etcd.readers",
        _contains(b'"caller":', b'"local-member-id"', b" at term ", b" | etcd", b" | rafthttp: "),
    ),
    "etcd-wal": Signature(
        "etcd.readers", _contains(b"\x08\x04\x10"), ("member", "wal", "*.wal", "*.wal.gz")
    ),
    "fastlin": Signature("checkers.fastlin", _starts_with(b"#")),
    "jaeger-json": Signature("tracing.jaeger_json", _contains(b'"traceID"')),
    "jepsen-edn": Signature("jepsen.history", _contains(b":type", b'"type"')),
    "jepsen-log": Signature("jepsen.log", _has_jepsen_line),
    "otlp-json": Signature(
        "tracing.otlp_json", _both(_starts_with(b"{"), _contains(b'"resource', b'"batches"'))
    ),
    "otlp-protobuf": Signature("tracing.otlp_protobuf", lambda head: head[:1] <= b"\n"),
    "perfetto": Signature("tracing.perfetto", _contains(b'"ph"')),
    "plume": Signature("checkers.plume", _starts_with(b"r(", b"w(")),
    "raft-states": Signature("raft_states.reader", _contains(b"tracekit-raft/")),
    "shiviz": Signature("shiviz", _has_vector_clock),
    "tlc-ndjson": Signature("tlc_ndjson", _contains(b'"pkt"', ESCAPE)),
    "tracekit-csv": Signature("native.recording_csv", _has_required_cells),
    "tracekit-jsonl": Signature("native.recording", _contains(b'"kind"', b'"tracekit.', ESCAPE)),
    "traceparent": Signature("tracing.traceparent", _matches(rb"-[0-9a-f]{32}-")),
    "zipkin-v2": Signature("tracing.zipkin", _contains(b'"traceId"')),
    "zookeeper-log": Signature(
        "zookeeper.server_log",
        _contains(b"QuorumPeer", b"ZooKeeperServer", b".zookeeper.", b"o.a.z.s"),
    ),
    "zookeeper-txnlog": Signature(
        "zookeeper.txnlog", _starts_with(b"ZKLG"), ("log.*", "version-2", "*/version-2")
    ),
}
