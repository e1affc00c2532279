"""Every reader accounts for every line or record, whatever is added to its file, repeated or
garbled.
"""

import gzip
import json
from pathlib import Path
from random import Random

import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, ScopeSpans, Span, TracesData

import tracekit
from tests.inputs.read import planted
from tests.inputs.read.formats import sessions
from tests.inputs.read.formats.etcd.files import FAULTS
from tests.inputs.read.formats.tracing import spans
from tests.inputs.read.formats.zookeeper_files import TXNLOG, transactions, txnlog
from tests.inputs.read.logs import LOGS, Log
from tests.support.damages import DAMAGES, FOREIGN, Line, foreign_lines, garble, text_of
from tracekit.errors import TracekitError
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.recognize.catalog import formats
from tracekit.inputs.whole.one_file import read_trace, read_traces
from tracekit.registry import exports
from tracekit.trace.provenance.accounts import Account

BINARY = {"cobra", "dbcop-bincode", "dbcop-json", "etcd-wal", "otlp-protobuf", "zookeeper-txnlog"}
"""The formats without lines, which have tests of their own."""
SERVERS = {"hashicorp-raft", "kubernetes-leader-election", "mongodb", "patroni", "redis-sentinel"}
SERVERS |= {"elasticsearch", "etcd-raft-log", "ratis", "redis-cluster", "redpanda", "sofa-jraft"}
"""The formats in which few lines name their server. They are read like raft-rs, and tested in
tests/inputs/read/mappings."""
SESSIONS: list[sessions.Session] = [[(True, [("w", 1, 1), ("r", 1, 1)])], [(True, [("r", 1, 1)])]]


def account_of(log: Log, lines: list[Line], folder: Path) -> Account:
    path, format = log.store(lines, folder)
    return read_trace(path, format).accounts[0]


def counts(account: Account) -> tuple[int, int, int, int]:
    assert account.not_understood == sum(shape.count for shape in account.shapes)
    return account.total, account.used, account.ignored, account.not_understood


def test_every_reader_is_tested() -> None:
    assert {log.format for log in LOGS.values()} | BINARY | SERVERS == {*formats(), ""}


@pytest.mark.sweep(slow=12)
@pytest.mark.parametrize("name", LOGS)
def test_the_counts_sum_to_the_total(name: str, tmp_path: Path) -> None:
    log = LOGS[name]
    random = Random(name)
    lines = log.write(random, False)
    whole = account_of(log, lines, tmp_path)
    frame = len(lines) - whole.total
    # its bracket and blank line are no records
    assert whole.not_understood == 0 and frame == 2 * (name == "perfetto")
    for turn in range(12):
        at = random.randrange(2, len(lines))
        changed = list(lines)
        added = [[Line(random.choice(FOREIGN[:4])[0])], [lines[at]], []][turn % 3]
        changed[at : at + 1] = (
            [*added, lines[at]] if added else [Line(garble(lines[at].text, random))]
        )
        try:
            account = account_of(log, changed, tmp_path)
            total, used, ignored, others = counts(account)
        except TracekitError as error:
            assert error.code == "TK245" and f"line {at + 1}" in str(error)
            continue
        if account.unit == "line" or (added and (name, turn % 3) != ("perfetto", 0)):
            assert total == len(changed) - frame, changed[at].text
        elif name != "perfetto":  # in one long document, a stray quote joins records
            # a span may survive within a broken document
            assert total - len(changed) in (0, 1), changed[at].text
        assert used + ignored + others == total and used <= whole.used + (turn % 3 == 1)
        if turn % 3 == 0 and name != "perfetto":
            assert (used, ignored + others) == (whole.used, whole.ignored + 1), changed[at].text


def test_a_reader_cannot_lose_a_line() -> None:
    ledger = Ledger("a.log", "careless", b"c1 read 5 from x\nc2 read 6 from x\n\nc1 read 7 from x")
    ledger.use([1, 4])
    account, _ = ledger.settle()
    assert counts(account) == (4, 2, 1, 1)
    assert [(shape.place, shape.fields) for shape in account.shapes] == [("a.log:2", ("*",))]


@pytest.mark.slow
def test_a_damaged_log_with_a_bug_never_passes(tmp_path: Path) -> None:
    codes = [
        (name, *outcome)
        for name in planted.CAN_FAIL
        for outcome in planted.outcomes(name, 0, tmp_path, Random(name).sample(list(DAMAGES), 5))
    ]
    assert not [outcome for outcome in codes if outcome[-1] == planted.PASSED]
    assert sum(code == planted.VIOLATED for _, _, code in codes) >= 0.9 * len(codes)


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(
    "name", [name for name in LOGS if name not in ("awdit", "plume", "dbcop-text")]
)
def test_other_output_is_only_counted(name: str, tmp_path: Path) -> None:
    lines = LOGS[name].write(Random(0), False)
    lines[5:5] = [Line(text) for some in FOREIGN for text in some]
    path, format = LOGS[name].store(foreign_lines(lines, Random(name)), tmp_path)
    trace = read_trace(path, format)
    assert [shape for account in trace.accounts for shape in account.shapes if shape.fields] == []
    assert not trace.set_aside.describe_relevant(lambda field: True)


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    "name", ["jepsen-log", "jepsen-edn", "mapped-text", "shiviz", "zookeeper-log", "ccf-raft-trace"]
)
def test_a_garbled_event_may_matter(name: str, tmp_path: Path) -> None:
    lines = LOGS[name].write(Random(0), False)
    text = lines[5].text
    middle = len(text) * 2 // 3 if name != "shiviz" else 8
    for remains in (text[:middle], text[middle:] if name != "zookeeper-log" else text[75:]):
        account = account_of(LOGS[name], [*lines[:5], Line(remains), *lines[6:]], tmp_path)
        assert [shape.place for shape in account.shapes if shape.fields] == ["run.log:6"], remains


@pytest.mark.slow
@pytest.mark.parametrize("ending", [".parquet", ".jsonl", ".csv"])
def test_converting_does_not_unblock_a_pass(ending: str, tmp_path: Path) -> None:
    log = LOGS["jepsen-log"]
    lines = log.write(Random(0), False)
    export = next(export for export in exports().values() if ending in export.endings)
    for extra, code in ((Line("starting"), 0), (Line("INFO  jepsen.util - 7\t:ok\t:rea"), 3)):
        path, _ = log.store([*lines[:6], extra, *lines[6:]], tmp_path)
        for name in ("once", "twice"):
            export.write(read_trace(path), path := tmp_path / f"{name}{ending}")
            result = tracekit.analyze(path)
            assert result.exit_code == code and ("run.log:7" in str(result)) >= bool(code)


def test_each_execution_accounts_for_its_own_lines(tmp_path: Path) -> None:
    events = 'starts\na {"a":1}\nnoise\nstops\na {"a":2}\n'
    (tmp_path / "log").write_text(
        f"=== one ===\n{events}=== none ===\n=== two ===\n{events}=== none ===\n"
    )
    assert [counts(trace.accounts[0]) for trace in read_traces(tmp_path / "log")] == [
        (6, 5, 0, 1),
        (8, 7, 0, 1),
    ]


def test_all_members_of_a_gzip_file_are_read(tmp_path: Path) -> None:
    for name in ("jepsen-edn", "otlp-json"):
        lines = LOGS[name].write(Random(0), False)
        (tmp_path / "log.gz").write_bytes(
            b"".join(gzip.compress(text_of([line]).encode()) for line in lines)
        )
        assert counts(read_trace(tmp_path / "log.gz").accounts[0]) == (len(lines), len(lines), 0, 0)


@pytest.mark.parametrize(
    ("layout", "expected"),
    [
        ("[{0}\n {1}]\n[{2}\n {3}]\n", (4, 4, 0, 0)),
        ("[{0} {1}] [{2} {3}]", (4, 4, 0, 0)),
        ("; a test\n[\n{0}\n#_\n{1}\n{2}\n{3}\n]\n", (8, 3, 5, 0)),
        ("[{0} {1} {2}] #oops [{3}]", (5, 4, 0, 1)),
        ("[INFO] ready\n{0}\n{1}\n", (3, 2, 0, 1)),
    ],
)
def test_layouts_of_a_jepsen_history(
    layout: str, expected: tuple[int, ...], tmp_path: Path
) -> None:
    maps = [line.text for line in LOGS["jepsen-edn"].write(Random(0), False)]
    (tmp_path / "h.edn").write_text(layout.format(*maps))
    trace = read_trace(tmp_path / "h.edn", "jepsen-edn")
    assert counts(trace.accounts[0]) == expected and not trace.set_aside.describe_relevant(
        lambda field: True
    )


def test_spans_outside_the_lists_are_not_lost(tmp_path: Path) -> None:
    one, other = ([spans.span(number, "client", 0, 5)] for number in (1, 2))
    metrics = {"resourceMetrics": [{"exemplars": [{"spanId": "01"}]}]}
    documents = [spans.otlp(one), metrics, spans.zipkin_v2(other)]
    (tmp_path / "t.json").write_text("\n".join(map(json.dumps, documents)))
    (account,) = read_trace(tmp_path / "t.json").accounts
    assert counts(account) == (3, 1, 1, 1) and account.shapes[0].fields


def test_a_trace_event_of_an_unknown_phase(tmp_path: Path) -> None:
    events = [{"ph": phase, "pid": 1, "ts": 1, "name": "x"} for phase in "iCZ"]
    (tmp_path / "t.json").write_text(json.dumps({"traceEvents": events}))
    assert counts(read_trace(tmp_path / "t.json").accounts[0]) == (3, 1, 1, 1)


@pytest.mark.parametrize(
    ("name", "totals"), [("dbcop-json", [3]), ("dbcop-bincode", [3]), ("cobra", [4, 3])]
)
def test_records_of_transactions(name: str, totals: list[int], tmp_path: Path) -> None:
    for copies in (1, 2):
        path = sessions.write(
            name, [session * copies for session in SESSIONS], tmp_path / str(copies)
        )
        accounts = read_trace(path, name).accounts
        assert [counts(account) for account in accounts] == [
            (copies * n, copies * n, 0, 0) for n in totals
        ]


def test_frames_of_zookeeper(tmp_path: Path) -> None:
    bodies = transactions(TXNLOG)
    random = Random(0)
    for _ in range(10):
        some = [*bodies, random.choice(bodies)]
        data = bytearray(txnlog(some))
        hit = random.randrange(len(some))
        data[len(txnlog(some[:hit])) + 12 + random.randrange(len(some[hit]))] ^= 1
        (tmp_path / "log.1").write_bytes(data)
        assert counts(read_trace(tmp_path / "log.1").accounts[0]) == (
            len(some),
            len(some) - 1,
            0,
            1,
        )


def test_frames_of_etcd(tmp_path: Path) -> None:
    data = gzip.decompress(next(FAULTS.glob("n4/member/wal/*")).read_bytes())
    ends = [0]
    while size := int.from_bytes(data[ends[-1] : ends[-1] + 7], "little"):
        ends.append(ends[-1] + 8 + size + (data[ends[-1] + 7] & 7))
    for frames, rest in ((len(ends) - 1, 0), (20, 11)):
        (tmp_path / "0-0.wal").write_bytes(data[: ends[frames] + rest])
        assert counts(read_trace(tmp_path / "0-0.wal").accounts[0]) == (
            frames + bool(rest),
            frames,
            0,
            bool(rest),
        )


def test_spans_in_protobuf(tmp_path: Path) -> None:
    good = [
        Span(trace_id=bytes(16), span_id=bytes([k] * 8), start_time_unix_nano=k) for k in (1, 2, 2)
    ]
    request = TracesData(
        resource_spans=[ResourceSpans(scope_spans=[ScopeSpans(spans=[*good, Span(name="no id")])])]
    )
    (tmp_path / "t.pb").write_bytes(request.SerializeToString() + b"\n\x7f")
    assert counts(read_trace(tmp_path / "t.pb", "otlp-protobuf").accounts[0]) == (5, 3, 0, 2)


def test_rows_of_tables(tmp_path: Path) -> None:
    frame = pd.DataFrame(
        {"process": ["a", "a", None, "b"], "kind": ["send", "sned", "send", "internal"]}
    )
    pq.write_table(pa.Table.from_pandas(frame), tmp_path / "t.parquet")
    for source in (frame, tmp_path / "t.parquet"):
        assert counts(tracekit.analyze(source).trace.accounts[0]) == (4, 2, 0, 2)
    calls = pd.DataFrame(
        {
            "client": [1, 2],
            "f": ["write", "read"],
            "key": "x",
            "value": 1,
            "start": [0, 2],
            "end": [1, 3],
        }
    )
    assert counts(tracekit.analyze(calls).trace.accounts[0]) == (2, 2, 0, 0)


def test_two_columns_with_one_name_are_an_error(tmp_path: Path) -> None:
    table = pa.table([["a"], ["ok"], [1], [2]], names=["process", "kind", "value", "value"])
    pq.write_table(table, tmp_path / "t.parquet")
    (tmp_path / "t.csv").write_text("process,kind,value,value\na,ok,1,2\n")
    frame = pd.DataFrame([["a", "ok", 1, 2]], columns=table.column_names)
    for source in (table, frame, tmp_path / "t.parquet", tmp_path / "t.csv"):
        with pytest.raises(TracekitError, match="two columns are named value"):
            tracekit.analyze(source)


@pytest.mark.parametrize("name", ["tracekit-csv", "mapped-csv"])
def test_a_second_header(name: str, tmp_path: Path) -> None:
    lines = LOGS[name].write(Random(0), False)
    assert counts(account_of(LOGS[name], [*lines[:5], lines[0], *lines[5:]], tmp_path))[1:] == (
        len(lines) + 1,
        0,
        0,
    )
    swapped = Line(",".join(reversed(lines[0].text.split(","))))
    with pytest.raises(TracekitError, match="a different order"):
        account_of(LOGS[name], [*lines[:5], swapped, *lines[5:]], tmp_path)


@pytest.mark.parametrize(("name", "key"), [("tracekit-jsonl", "value"), ("mapped-jsonl", "v")])
def test_a_key_with_two_values(name: str, key: str, tmp_path: Path) -> None:
    lines = LOGS[name].write(Random(0), False)
    for extra, unreadable in (
        (f'"{key}": 99', 1),
        (f'"inner": {{"{key}": 99}}', 0),
        ('"other": 1, "other": 2', 0),
    ):
        changed = [*lines[:3], Line(f"{lines[3].text[:-1]}, {extra}}}"), *lines[4:]]
        assert account_of(LOGS[name], changed, tmp_path).not_understood == unreadable
