"""The table of signatures agrees with the readers: it lists them all, and rejects nothing that one
of them accepts.
"""

import gzip
import json
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from random import Random

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, ScopeSpans, Span, TracesData

from tests.inputs.read.formats import sessions
from tests.inputs.read.formats.etcd.files import FAULTS
from tests.inputs.read.formats.zookeeper_files import TXNLOG, transactions, txnlog
from tests.inputs.read.logs import LOGS
from tests.support.damages import text_of
from tracekit.inputs.recognize.catalog import find_format, format_of_folder, formats, formats_for
from tracekit.inputs.recognize.signatures import SIGNATURES
from tracekit.registry import _import_all

SESSIONS: list[sessions.Session] = [[(True, [("w", 1, 1), ("r", 1, 1)])], [(True, [("r", 1, 1)])]]
UNUSUAL = (
    b'{"process": "a", "\\u006bind": "send"}\n',
    b'{"tracekit.version": 1}\n',
    b'{"event": "Send", "node": 1, "\\u0070kt": {"vc": {"1": 1}}}\n',
    b'My table\r\n\xef\xbb\xbf"Process"; K_I_N_D \r\na;send\r\n',
    "0\u00a0:invoke\u00a0:read\u00a0nil\n".encode(),
    b"INFO jepsen.core - Running test:\n",
    b"(?P<host>\\S+) (?P<clock>.*) (?P<event>.*)\n\n",
    b'starts\na {"a":1}',
    b'{"a":1} a starts\n',
    b'[a] starts {"a" : 1}\r\n',
    b"---\nw 1 1\n",
    b"// a comment\n[x:=1]\n",
)
INSERTED = (
    b" ",
    b"\n",
    b"\r",
    b"\t",
    b"\xef\xbb\xbf",
    b"\xc2\xa0",
    b"-",
    b"[",
    b"{",
    b"}",
    b'"',
    b",",
    b"\0",
)


@cache
def samples() -> list[bytes]:
    span = Span(trace_id=b"t" * 16, span_id=b"s" * 8, name="get")
    request = TracesData(resource_spans=[ResourceSpans(scope_spans=[ScopeSpans(spans=[span])])])
    binary = [
        *(write(SESSIONS) for write in sessions.FILES.values()),
        sessions.cobra_log(SESSIONS[0]),
        txnlog(transactions(TXNLOG)),
        gzip.decompress(next(FAULTS.glob("n4/member/wal/*")).read_bytes()),
        request.SerializeToString(),
    ]
    texts = [text_of(log.write(Random(0), False)).encode() for log in LOGS.values()]
    return [sample[:1500] for sample in (*binary, *texts, *UNUSUAL)]


def variations(sample: bytes, random: Random) -> Iterator[bytes]:
    yield sample
    yield from sample.splitlines()[:2]
    yield sample.replace(b": ", b":").replace(b", ", b",")
    yield sample.replace(b",", b" ")
    yield from (piece + sample for piece in INSERTED)
    for _ in range(20):
        at = random.randrange(min(len(sample), 200))
        yield sample[:at] + random.choice(INSERTED) + sample[at + random.randrange(2) :]


def test_the_table_lists_every_reader() -> None:
    defined = {
        format.name: format
        for module in _import_all("tracekit.inputs.read.formats")
        for format in (
            *getattr(module, "FORMATS", ()),
            *filter(None, [getattr(module, "FORMAT", None)]),
        )
    }
    assert {name: find_format(name) for name in SIGNATURES} == defined
    reads_folders = {
        name
        for name, format in defined.items()
        if format.can_read_folder.__module__ != type(format).__module__
    }
    assert {name for name, signature in SIGNATURES.items() if signature.in_folder} == reads_folders


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("name", SIGNATURES)
def test_a_signature_accepts_all_that_its_reader_accepts(name: str, tmp_path: Path) -> None:
    path = tmp_path / "empty"
    random = Random(0)
    path.touch()
    can_read = formats()[name].can_read
    own = [sample for sample in samples() if can_read(path, sample)]
    assert own, "add a sample of this format"
    for sample in own:
        for head in variations(sample, random):
            assert SIGNATURES[name].fits(head) or not can_read(path, head), head


@pytest.mark.slow
def test_detection_finds_what_asking_every_reader_finds(tmp_path: Path) -> None:
    path = tmp_path / "empty"
    path.touch()
    for head in samples():
        expected = [format for format in formats().values() if format.can_read(path, head)]
        assert [
            format for format in formats_for(head) if format.can_read(path, head)
        ] == expected, head


@pytest.mark.parametrize(
    ("name", "file"),
    [
        ("dbcop-bincode", "history.bincode"),
        ("etcd-robustness", "client-1/watch.json.gz"),
        ("etcd-wal", "0-0.wal"),
        ("etcd-wal", "0-0.wal.gz"),
        ("etcd-wal", "wal/0-0.wal"),
        ("etcd-wal", "member/wal/0-0.wal"),
        ("zookeeper-txnlog", "log.1"),
        ("zookeeper-txnlog", "version-2/log.1"),
        ("zookeeper-txnlog", "data/version-2/log.1"),
        ("cobra", "T1.log"),
    ],
)
def test_folders_are_recognized(name: str, file: str, tmp_path: Path) -> None:
    (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / file).write_bytes(
        sessions.cobra_log(SESSIONS[0]) if name == "cobra" else txnlog([])
    )
    assert format_of_folder(tmp_path) is formats()[name]


def test_json_lines_with_vector_clocks_are_not_shown_to_other_readers() -> None:
    line = (
        json.dumps({"process": "a", "seq": 1, "kind": "send", "vclock": {"a": 1}}).encode() + b"\n"
    )
    assert [name for name, signature in SIGNATURES.items() if signature.fits(line * 2)] == [
        "tracekit-jsonl"
    ]
