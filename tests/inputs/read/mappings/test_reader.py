"""Logs through a mapping: recorded systems with the project's own mappings, every option, every
mistake's message.
"""

import json
from collections import Counter
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings

from tests.inputs.read.fuzz import damaged, survives
from tests.inputs.read.mappings.support import fields, read
from tests.support.corpora import corpus
from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.inputs.read.mappings.reader import read_mapped
from tracekit.registry import Format
from tracekit.trace.building.assemble import UNKNOWN_KIND
from tracekit.trace.join import join
from tracekit.trace.schema import Kind

MAPPINGS = Path(__file__).parents[4] / "tracekit/inputs/read/mappings/library"


@pytest.mark.slow
@pytest.mark.parametrize(("name", "mapping", "kinds", "aside"), [
    ("raft/etcd-raft-ok.jsonl.gz", "etcd-raft",
     {"internal": 18074, "send": 14598, "receive": 9159, "crash": 199, "restart": 198}, 0),
    ("raft/etcd-raft-fig8.jsonl.gz", "etcd-raft",
     {"internal": 20409, "send": 13652, "receive": 8391, "crash": 210, "restart": 209}, 0),
    ("raft/etcd-raft-losevote.jsonl.gz", "etcd-raft",
     {"internal": 20369, "send": 14588, "receive": 9406, "crash": 217, "restart": 215}, 0),
    ("pysyncobj/pysyncobj-0.3.10.jsonl", "pysyncobj", {"internal": 437, "send": 1154, "receive": 1154}, 0),
    ("pysyncobj/pysyncobj-0.3.17.jsonl", "pysyncobj", {"internal": 350, "send": 1093, "receive": 1093}, 0),
    ("etcd-run/history.jsonl", "etcd-history", {"invoke": 5393, "ok": 3561, "fail": 1218, "info": 1162}, 0),
    ("lock/lock_1_happy.txt.gz", "lock-server", {"invoke": 10000, "ok": 1675, "fail": 8325}, 1),
    ("lock/lock_1_error.txt.gz", "lock-server", {"invoke": 10000, "ok": 1677, "fail": 8326}, 4),
])  # fmt: skip
def test_recorded_systems_are_read_whole(
    name: str, mapping: str, kinds: dict[str, int], aside: int
) -> None:
    (trace,) = read_mapped(corpus(name), MAPPINGS / f"{mapping}.toml")
    assert Counter(Kind(code).label for code in trace.kind) == kinds
    assert trace.set_aside.count == aside


@pytest.mark.slow
def test_the_raft_recording_says_what_the_checks_need() -> None:
    (trace,) = read_mapped(corpus("raft/etcd-raft-ok.jsonl.gz"), MAPPINGS / "etcd-raft.toml")
    change = trace.find("etcd-raft-ok.jsonl.gz:6")
    assert change is not None
    assert {
        name: value for name, value in trace.fields(change).items() if name.startswith("raft.")
    } == {
        "raft.term": 1,
        "raft.role": "follower",
        "raft.vote": "",
        "raft.commit": 5,
        "raft.last_index": 5,
        "raft.log_from": 1,
        "raft.entry_terms": [1] * 5,
        "raft.entry_digests": [
            f"bd08{c}0c35e6{d}"
            for c, d in zip(
                ("8d", "8c", "8b", "8a", "89"),
                ("f18a", "efd7", "ee24", "ec71", "eabe"),
                strict=True,
            )
        ],
    }
    vote = trace.find("etcd-raft-ok.jsonl.gz:31")
    assert (
        vote is not None
        and trace.fields(vote)["peer"] == "5"
        and trace.fields(vote)["raft.message_index"] == 5
    )
    assert "message" not in trace


BASE = '[event]\nprocess = "node"\nkind = "what"\n'
ROW = '{"node":"a","what":"send","n":{"x":[{"t":1,"u":[7]},{"t":2}]},"ms":1.5,"to":"b","id":4}\n'


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(("source", "want"), [
    ('"n.x[0].t"', 1), ('"n.x[1].t"', 2), ('"n.x[#]"', 2), ('{ constant = 5 }', 5),
    ('{ column = ["none", "id"], optional = true }', 4), ('{ column = "id", values = { 4 = 9 } }', 9),
    ('{ column = "id", values = { 5 = 9 }, default = 3 }', 3),
    ('{ column = "id", values = { 5 = 9 }, keep = true }', 4),
    ('{ column = "id", when = { to = "b" } }', 4), ('{ column = "id", when = { to = ["c", "d"] } }', None),
    ('{ column = "none", optional = true, absent = 8 }', 8), ('[{ column = "id", when = { to = "c" } }, "ms"]', "1.5"),
    ('{ join = ["node", "id"] }', "a:4"), ('{ column = "n.x[9].t", optional = true }', None),
    ('{ column = "to", pattern = "^(b)" }', "b"), ('{ column = "to", pattern = "^(?<x>c)" }', None),
    ('"n.x[].u[0]"', "[7,null]"), ('"n.x[].t"', "[1,2]"),
])  # fmt: skip
def test_a_field_can_come_from_each_kind_of_source(tmp_path: Path, source: str, want: Any) -> None:
    (event,) = fields(read(tmp_path, ROW, BASE + f"message = {source}\n"))
    assert event.get("message") == want


@pytest.mark.parametrize(("target", "source", "want"), [
    ("time_ns", '{ column = "ms", unit = "ms" }', 1_500_000), ("lamport", '"id"', 4),
    ("value", '"n.x[0]"', '{"t":1,"u":[7]}'), ("value", '"to"', '"b"'), ("value", '"id"', 4), ("key", '"to"', "b"),
    ('"raft.entry_terms"', '"n.x[].t"', [1, 2]), ('"raft.message_reject"', '{ constant = true }', True),
    ('"my.own"', '"ms"', 1.5), ("peer", '"id"', "4"),
])  # fmt: skip
def test_values_are_converted_to_the_type_of_their_field(
    tmp_path: Path, target: str, source: str, want: Any
) -> None:
    (event,) = fields(read(tmp_path, ROW, BASE + f"{target} = {source}\n"))
    assert event[target.strip('"')] == want


def test_a_key_written_like_a_path_comes_first(tmp_path: Path) -> None:
    (event,) = fields(
        read(tmp_path, '{"node":1,"what":"ok","a.b":7,"a":{"b":8}}', BASE + 'message = "a.b"\n')
    )
    assert event["message"] == 7 and event["event"] == "1:0"


def test_clocks_may_be_objects_or_lists(tmp_path: Path) -> None:
    rows = (
        '{"node":"b","what":"send","vc":{"b":1,"c":3}}\n'
        '{"node":"a","what":"send","vc":{"a":1,"b":1}}\n'
    )
    trace = read(tmp_path, rows, BASE + 'vclock = "vc"\n')
    assert trace.processes == ("b", "a", "c")
    assert [event["vclock"] for event in fields(trace)] == [[1, 0, 3], [1, 1]]
    lists = read(
        tmp_path,
        '{"node":"b","what":"send","vc":[0,1]}',
        BASE + 'vclock = "vc"\n[run]\nprocesses = ["a", "b"]\n',
    )
    assert lists.processes == ("a", "b") and fields(lists)[0]["vclock"] == [0, 1]


def test_csv(tmp_path: Path) -> None:
    mapping = (
        'absent = ["-"]\n[csv]\ndelimiter = ";"\n'
        + BASE
        + 'value = "v"\ntime_ns = { column = "at", unit = "iso" }\n'
    )
    log = "node;what;v;at\na;invoke;3;1970-01-01T00:00:01\n\nb;ok;-;1970-01-01 00:00:02.5+00:00\n"
    log += '"x;y";send\na;ok;4;nonsense\n'
    trace = read(tmp_path, log, mapping)
    assert fields(trace) == [
        {"kind": "invoke", "event": "a:0", "value": 3, "time_ns": 1_000_000_000},
        {"kind": "ok", "event": "b:0", "time_ns": 2_500_000_000},
        {"kind": "ok", "event": "a:1", "value": 4},
    ]
    assert [(aside.place, aside.reason, aside.field) for aside in trace.set_aside.first] == [
        ("node.jsonl:5", "wrong number of columns", None),
        ("node.jsonl:6", "not a time", "time_ns"),
    ]


def test_text_lines(tmp_path: Path) -> None:
    mapping = (
        "[text]\npattern = '^(?<node>\\w+) (?<what>\\w+)(?: to (?<to>\\w+))?$'\n"
        + BASE
        + 'peer = "to"\n'
    )
    trace = read(tmp_path, "a send to b\nb receive\n--- noise ---\n\na ponders\n", mapping)
    assert fields(trace) == [
        {"kind": "send", "event": "a:0", "peer": "b", "index": 0},
        {"kind": "receive", "event": "b:0", "index": 1},
    ]
    assert trace.set_aside.counts == {"other output": 1, UNKNOWN_KIND: 1}
    assert trace.inferred == ("events are in the order of their lines",)


def test_lines_to_ignore_spoil_nothing(tmp_path: Path) -> None:
    pattern = (
        "[text]\npattern = '^(?<node>\\w+) (?<what>\\w+)(?: to (?<to>\\w+))?$'\nignore = '^---'\n"
    )
    trace = read(
        tmp_path, "a send to b\n--- noise ---\nb receive\n", pattern + BASE + 'peer = "to"\n'
    )
    assert trace.set_aside.counts == {"ignored, as the mapping says": 1}
    assert str(trace.set_aside) == "1 line ignored"
    assert not trace.set_aside.describe_relevant(lambda name: True)


def test_reads_without_a_beginning_decide_nothing(tmp_path: Path) -> None:
    (tmp_path / "x.csv").write_text("who,f,v,at\na,write,1,5\na,write,2,9\nb,read,1,12\n")
    (tmp_path / "x.toml").write_text(
        '[csv]\n[operation]\nprocess = "who"\nf = "f"\nargument = "v"\nanswer = "v"\nend = "at"\n'
    )
    (trace,) = read_mapped(tmp_path / "x.csv", tmp_path / "x.toml")
    (result,) = analyze(Execution(trace)).required
    assert result.verdict == "unknown" and any(
        "no invocation is recorded" in reason for reason in result.reasons
    )


def test_one_recorder_orders_lines_that_have_times(tmp_path: Path) -> None:
    mapping = BASE + 'time_ns = "t"\n'
    row = '{"node":"a","what":"send","to":"b","t":7}\n'
    assert "index" not in read(tmp_path, row + row, mapping)
    trace = read(tmp_path, row + row, "one_recorder = true\n" + mapping)
    assert [event["index"] for event in fields(trace)] == [0, 1]
    assert trace.inferred == (
        "events are in the order of their lines (the mapping sets one_recorder)",
    )


def test_run_facts_are_kept_and_bad_rows_are_skipped(tmp_path: Path) -> None:
    rows = (
        ROW
        + '{"node":"a"\n[1]\n{"what":"send"}\n{"node":"c","what":"sleeps"}\n{"node":"a","what":"ok","id":"x"}\n'
    )
    trace = read(tmp_path, rows, BASE + 'lamport = "id"\n[run]\nmodel = "kv"\nn = 3\n')
    assert (trace.run.model, trace.run.n, len(trace)) == ("kv", 3, 2)
    assert sorted((aside.place, aside.reason, aside.text) for aside in trace.set_aside.first) == [
        ("node.jsonl:2", "not JSON", '{"node":"a"'),
        ("node.jsonl:3", "not a JSON object", "[1]"),
        ("node.jsonl:4", "the row has no process", '{"what":"send"}'),
        ("node.jsonl:5", UNKNOWN_KIND, '{"node":"c","what":"sleeps"}'),
        ("node.jsonl:6", "not of type int64", "x"),
    ]


def test_values_without_translation_are_skipped(tmp_path: Path) -> None:
    trace = read(
        tmp_path,
        ROW + ROW.replace('"b"', '"c"'),
        BASE + 'peer = { column = "to", values = { b = "B" } }\n',
    )
    assert [event.get("peer") for event in fields(trace)] == ["B", None]
    assert trace.set_aside.counts == {"a value of peer is not listed in `values`": 1}


def test_a_column_without_kinds_is_explained(tmp_path: Path) -> None:
    log = (
        '{"node":"a","level":"INFO","event":"rpc_out"}\n' * 3
        + '{"node":"b","level":"WARN","event":"rpc_in"}\n'
    )
    with pytest.raises(TracekitError) as caught:
        read(tmp_path, log, '# mine\n[event]\nprocess = "node"\nkind = "level"\n')
    assert str(caught.value).splitlines() == [
        "error[TK204]: the mapping takes `kind` from a column that holds no event kinds",
        f'  at:       {tmp_path}/node.toml, line 4:  kind = "level"',
        '  found:    node.jsonl, "level" in 4 rows: INFO 3, WARN 1; 0 rows fit',
        "  expected: internal send receive invoke ok fail info crash restart fault",
        (
            '  help:     did you mean the column "event"? Its values are rpc_out (3), rpc_in (1). '
            "If so, write"
        ),
        (
            '            kind = { column = "event", values = { "rpc_out" = "send", '
            '"rpc_in" = "receive" } }'
        ),
    ]


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(("mapping", "code", "words"), [
    ("[event\n", "TK204", "valid TOML"), ("", "TK204", "`process`"), ('[event]\nprocess = "node"\n', "TK204", "`kind`"),
    (BASE + "[evnt]\n", "TK204", "no key `evnt`"), (BASE + "peer = 3\n", "TK204", "`peer`"),
    (BASE + 'peer = { colum = "to" }\n', "TK204", "no option `colum`"), (BASE + "peer = {}\n", "TK204", "`peer`"),
    (BASE + 'peer = { column = "to", join = ["a"] }\n', "TK204", "`peer`"),
    (BASE + 'time_ns = { column = "ms", unit = "h" }\n', "TK204", "`time_ns`"),
    (BASE + 'peer = "tto"\n', "TK204", "from a column that no row has"),
    (BASE + 'peer = "to.x"\n', "TK204", "no row has"),
    (BASE + 'peer = { column = "to", pattern = "(" }\n', "TK203", "regular expression"),
    ("one_recorder = 1\n" + BASE, "TK204", "`one_recorder`"),
    ("[text]\npattern = '(?<node>x)'\nignore = 1\n" + BASE, "TK204", "`ignore`"),
    ("[text]\npattern = '(?<node>x)'\nignore = '('\n" + BASE, "TK203", "regular expression"),
    ("[text]\npattern = 'x'\n" + BASE, "TK204", "`pattern`"), ("[text]\n" + BASE, "TK204", "`text`"),
    ("[csv]\ndelimiter = ',,'\n" + BASE, "TK204", "`csv`"), (BASE + "[run]\nn = 'x'\n", "TK107", "wrong type"),
    ('[event]\nprocess = "node"\nkind = { constant = "x" }\n', "TK204", "constant that holds no event kinds"),
    ("event = 3\n", "TK204", "`event`"), ("run = 3\n" + BASE, "TK204", "`run`"),
    (BASE + "peer = []\n", "TK204", "`peer`"),
    ("csv = 3\n" + BASE, "TK204", "`csv`"), (BASE + 'txn = "n"\n', "TK204", "`txn`"),
    (BASE + 'source = "n"\n', "TK204", "`source`"),
])  # fmt: skip
def test_a_wrong_mapping_is_explained(tmp_path: Path, mapping: str, code: str, words: str) -> None:
    with pytest.raises(TracekitError) as caught:
        read(tmp_path, ROW, mapping)
    assert caught.value.code == code and words in str(caught.value)


@pytest.mark.parametrize(("target", "value", "good"), [
    ("time_ns", "99999999999h", 1), ("time_ns", 2**64, 1), ("lamport", 2**64, 1), ("lamport", "9" * 30, 1),
    ("vclock", {"a": 2**64}, {"a": 1}), ("raft.entry_terms", [1, 2**64], [1]),
])  # fmt: skip
def test_a_number_beyond_64_bits_is_skipped_with_its_line(
    tmp_path: Path, target: str, value: Any, good: Any
) -> None:
    log = calls({"node": "a", "what": "send", "n": value}, {"node": "a", "what": "send", "n": good})
    trace = read(tmp_path, log, BASE + f'"{target}" = "n"\n')
    assert len(trace) == 2
    assert [(aside.place, aside.field) for aside in trace.set_aside.first] == [
        ("node.jsonl:1", target)
    ]


def test_a_date_beyond_64_bits_is_skipped(tmp_path: Path) -> None:
    trace = read(
        tmp_path,
        calls({"node": "a", "what": "send", "n": "9999-01-01T00:00:00"}),
        BASE + 'time_ns = { column = "n", unit = "iso" }\n',
    )
    assert trace.set_aside.counts == {"not a time": 1}


def test_missing_files_are_errors(tmp_path: Path) -> None:
    for path, mapping in (
        (tmp_path / "none", MAPPINGS / "pysyncobj.toml"),
        (MAPPINGS / "pysyncobj.toml", tmp_path / "none"),
    ):
        with pytest.raises(TracekitError) as caught:
            read_mapped(path, mapping)
        assert caught.value.code in ("TK101", "TK201")


def test_deep_nesting_stays_text(tmp_path: Path) -> None:
    deep = "[" * 5000 + "]" * 5000
    trace = read(tmp_path, ROW + ROW.replace('"id":4', f'"id":{deep}'), BASE + 'value = "id"\n')
    assert [event["value"] for event in fields(trace)] == ["4", f'"{deep}"']


FUZZED = {
    "etcd-raft": b'{"commit":5,"msg":{"commit":0,"ents":[{"h":"a","i":1,"t":1}],"from":1,"index":5,"logTerm":1,'
    b'"reject":false,"term":2,"to":2,"type":"MsgApp"},"name":"send","nid":1,"plast":5,"role":"StateLeader","seq":28,'
    b'"term":2,"vote":1,"i":1,"t":1,"h":"x","ents":[{"h":"a","i":1,"t":1}]}\n' * 2,
    "lock-server": b"2023-12-01 16:10:34.000921 [main] INFO  StructuredLogger - : MessageType=REQUEST, ClientID=0, "
    b"LockID=0, TransactionType=LOCK, TransactionID=0, Result=null, LockStatus=null, Message=null\n"
    * 2,
    "csv": b'node,what,n\na,send,1\n"b,c",receive,"2\n3"\n',
    "pairs": b'node=a what=send n=1\nn=[2, 3] what=receive node="b c"\n',
}


@pytest.mark.slow
@settings(
    max_examples=120, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture]
)
@given(data=damaged(*FUZZED.values()))
def test_damaged_files_are_survived(tmp_path: Path, data: bytes) -> None:
    for kind in ("csv", "text"):
        mapping = (
            "pattern = '^(?<pairs>.*)'\n" * (kind == "text")
            + BASE
            + 'value = { column = "n", optional = true }\n'
        )
        (tmp_path / f"{'pairs' if kind == 'text' else kind}.toml").write_text(
            f"[{kind}]\n{mapping}"
        )
    for name in FUZZED:
        mapping = (tmp_path if name in ("csv", "pairs") else MAPPINGS) / f"{name}.toml"
        as_format = Format(
            name,
            "",
            lambda path, head: True,
            lambda path, mapping=mapping: read_mapped(path, mapping),
        )  # type: ignore[misc]
        survives(as_format, tmp_path, data)


@settings(
    max_examples=100, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture]
)
@given(mapping=damaged(*(path.read_bytes() for path in sorted(MAPPINGS.glob("*.toml")))))
def test_damaged_mappings_are_survived(tmp_path: Path, mapping: bytes) -> None:
    (tmp_path / "m.toml").write_bytes(mapping)
    as_format = Format(
        "mapped", "", lambda path, head: True, lambda path: read_mapped(path, tmp_path / "m.toml")
    )
    survives(as_format, tmp_path, FUZZED["etcd-raft"])


OPERATION = '[operation]\nprocess = "who"\nf = "call"\nargument = "v"\nanswer = "v"\n'


def calls(*rows: dict[str, Any]) -> str:
    return "".join(json.dumps(row) + "\n" for row in rows)


def test_an_operation_becomes_a_call_and_a_response_in_the_order_of_time(tmp_path: Path) -> None:
    log = calls(
        {"who": "a", "call": "write", "v": 1, "s": 5, "e": 9},
        {"who": "b", "call": "read", "v": 1, "s": 2, "e": 12},
        {"who": "a", "call": "write", "v": 2, "s": 9, "e": 9},
        {"who": "a", "call": "write", "v": 3, "s": 9},
        {"who": "a", "call": "write", "v": 4},
    )
    trace = read(tmp_path, log, OPERATION + 'start = "s"\nend = "e"\n')
    told = [(e["event"], e["kind"], e.get("value"), e["time_ns"]) for e in fields(trace)]
    assert told == [
        ("b:0", "invoke", 1, 2), ("a:0", "invoke", 1, 5), ("a:1", "ok", 1, 9), ("a:2", "invoke", 2, 9),
        ("a:3", "ok", 2, 9),
        ("a:4", "invoke", 3, 9), ("b:1", "ok", 1, 12),
    ]  # fmt: skip
    assert [trace.fields(row)["line"] for row in range(7)] == [2, 1, 1, 3, 3, 4, 2]
    assert trace.set_aside.counts == {"the operation has no start": 1}


@pytest.mark.parametrize(("times", "bound"), [
    ('start = { column = "s", unit = "ms" }\nduration = "took"\n', 1_000_001),
    ('end = { column = "e", unit = "ms" }\nduration = { column = "text" }\n', 1_000_000 + 1),
    ('end = { column = "at", unit = "iso" }\nduration = { column = "text" }\n', 1_000_000 + 1),
])  # fmt: skip
def test_a_time_from_a_duration_is_as_exact_as_both_are_written(
    tmp_path: Path, times: str, bound: int
) -> None:
    log = calls({"who": "a", "call": "write", "v": 1, "s": 3, "e": 8, "took": 5_000_001, "text": "5.000001ms",
                 "at": "1970-01-01T00:00:00.010Z"})  # fmt: skip
    trace = read(tmp_path, log, OPERATION + times)
    begun, ended = (event["time_ns"] for event in fields(trace))
    assert ended - begun == 5_000_001 and trace.run.bounds == {"skew_ns": bound}
    assert any("accurate to 1 ms" in phrase for phrase in trace.inferred)


def test_outcomes_and_responses_that_nobody_recorded(tmp_path: Path) -> None:
    log = calls(
        *(
            {"who": "a", "call": f, "s": k, "e": k, "how": how}
            for k, (f, how) in enumerate(
                [
                    ("write", "success"),
                    ("write", "fail"),
                    ("write", "timeout"),
                    ("read", "ok"),
                    ("write", None),
                ]
            )
        )
    )
    mapping = '[operation]\nprocess = "who"\nf = "call"\nstart = "s"\nend = "e"\noutcome = "how"\n'
    trace = read(tmp_path, log, mapping)
    assert [event["kind"] for event in fields(trace)[1::2]] == ["ok", "fail", "info", "info", "ok"]
    assert [(aside.field, aside.place) for aside in trace.set_aside.first] == [
        ("value", "node.jsonl:4")
    ]
    assert analyze(trace).exit_code == 3, "only a read's answer could have been wrong"


@pytest.mark.parametrize(("source", "want"), [
    ('"{node}/{id}/answer"', "a/4/answer"), ('{ list = ["id", "to"] }', '[4,"b"]'), ('"@file"', "node"),
    ('{ column = "hex", base = 16 }', 0x300000005), ('{ column = "hex", base = 16, bits = [32, 63] }', 3),
    ('{ column = "hex", base = 16, bits = [0, 31] }', 5), ('"{none}/x"', None),
])  # fmt: skip
def test_values_can_be_combined_and_split(tmp_path: Path, source: str, want: Any) -> None:
    row = ROW.replace('"id":4', '"id":4,"hex":"0x300000005"')
    mapping = BASE + (
        f"message = {source}\n"
        if source != '"{none}/x"'
        else "message = { column = '{none}/x', optional = true }\n"
    )
    (event,) = fields(read(tmp_path, row, mapping))
    assert event.get("message") == want


def test_a_value_can_be_carried_over_from_an_earlier_line(tmp_path: Path) -> None:
    rows = [{"node": "a", "term": 1, "req": "x"}, {"node": "b"}, {"node": "a"}, {"node": "a", "term": 1, "req": "y"},
            {"node": "a"}, {"node": "a", "term": 2}, {"node": "a"}]  # fmt: skip
    carried = (
        '"raft.term" = { column = "term", carry = true }\nkey = { column = "req", carry = true }\n'
    )
    trace = read(
        tmp_path,
        calls(*rows),
        '[event]\nprocess = "node"\nkind = { constant = "internal" }\n' + carried,
    )
    events = fields(trace)
    assert [event.get("raft.term") for event in events] == [
        1,
        None,
        1,
        1,
        None,
        2,
        2,
    ]  # 1 or 2 at the fifth: nobody knows
    assert [event.get("key") for event in events] == ["x", None, "x", "y", "y", "y", "y"]
    assert "raft.term is carried over from an earlier line in 2 rows" in trace.inferred


@pytest.mark.parametrize(
    "way",
    [
        "ignore = 'noise'",
        "only = 'what'",
        'ignore = { level = ["DEBUG"] }',
        'only = { what = "*" }',
    ],
)
def test_ignored_rows_are_counted_and_put_nothing_in_doubt(tmp_path: Path, way: str) -> None:
    trace = read(tmp_path, ROW + '{"level":"DEBUG","x":"noise"}\n', f"{way}\n{BASE}")
    assert trace.set_aside.counts == {"ignored, as the mapping says": 1} and len(trace) == 1
    assert not trace.set_aside.describe_relevant(lambda name: True)


def test_numbers_stay_exact_and_ids_may_be_strings(tmp_path: Path) -> None:
    big = 123456789012345678901234567890
    log = calls(
        *(
            {"node": "a", "what": "ok", "id": name, "v": v}
            for name, v in (("r1", big), ("r2", 1.0), ("r1", 1))
        )
    )
    events = fields(read(tmp_path, log, BASE + 'op = "id"\nvalue = "v"\n"commit.txn" = "id"\n'))
    assert [(event["op"], event["value"], event["commit.txn"]) for event in events] == [
        (0, str(big), "r1"),
        (1, "1", "r2"),
        (0, "1", "r1"),
    ]


@pytest.mark.parametrize("encoding", ["utf-16", "utf-8-sig", "cp1252"])
def test_encodings(tmp_path: Path, encoding: str) -> None:
    (tmp_path / "n.csv").write_bytes("node,what\r\nzoë,send\r\n".encode(encoding))
    (tmp_path / "n.toml").write_text(
        'encoding = "cp1252"\n[csv]\n' + BASE if encoding == "cp1252" else "[csv]\n" + BASE
    )
    (trace,) = read_mapped(tmp_path / "n.csv", tmp_path / "n.toml")
    assert trace.processes == ("zoë",)


def test_quick_and_careful_reading_of_tables_agree(tmp_path: Path) -> None:
    plain = 'node,what,n\n"a ""x""",send,"1,5"\nb,ok,\n5" disk,ok," 7"\n'
    # a cell over two lines
    careful = read(tmp_path, plain + 'c,"ok\n",x\n', "[csv]\n" + BASE + 'key = "n"\n')
    quick = read(tmp_path, plain, "[csv]\n" + BASE + 'key = "n"\n')
    assert fields(careful)[:3] == fields(quick) and len(quick) == 3


TABLE = "node,what,my_key\na,send,x\nzoë,ok,y z\n"


@pytest.mark.sweep(quick=9)
@pytest.mark.parametrize("saved", [
    TABLE.replace(",", ";"), TABLE.replace(",", "\t"), TABLE.replace(",", ", "), TABLE.replace("\n", "\r\n"),
    "Exported today\n\n" + TABLE, "sep=;\n" + TABLE.replace(",", ";"),
    TABLE.replace("node,what,my_key", "Node,WHAT,My Key"),
    TABLE + "   \n", TABLE.replace("x", '"x"'), TABLE.replace("a,", "\x1b[32ma\x1b[0m,"), TABLE.replace("\n", "\r"),
    TABLE.encode("latin-1"), TABLE.encode("utf-16"), 'node, what, my_key\na, send, "x"\nzoë, ok, "y z"\n',
], ids=str)  # fmt: skip
def test_a_table_as_people_and_spreadsheets_save_it(tmp_path: Path, saved: str | bytes) -> None:
    (tmp_path / "t.csv").write_bytes(saved.encode() if isinstance(saved, str) else saved)
    (tmp_path / "t.toml").write_text("[csv]\n" + BASE + 'key = "my_key"\n')
    (trace,) = read_mapped(tmp_path / "t.csv", tmp_path / "t.toml")
    assert [(event["event"], event["key"]) for event in fields(trace)] == [
        ("a:0", "x"),
        ("zoë:0", "y z"),
    ]
    assert not trace.set_aside.count


def test_a_row_without_a_string_has_the_null_code(tmp_path: Path) -> None:
    """Whoever reads codes alone would see the last text of all in it."""
    rows = calls(
        *(
            {"node": "p", "what": "ok", "says": says}
            for says in ("commit", "thinks", "abort", "thinks")
        )
    )
    trace = read(
        tmp_path,
        rows,
        BASE + '"commit.decision" = { column = "says", pattern = \'(commit|abort)\' }\n',
    )
    column = trace.get("commit.decision")
    assert column is not None and column.array.tolist() == [0, -1, 1, -1]


@pytest.mark.parametrize(("line", "want"), [
    ("node=a what=send key=x", "x"), ('key="x y" what=send node=a', "x y"), ("node: a, what: send, key: x", "x"),
    ("node=a what=send my_key=z my.key=z key=x", "x"), ("node=a what=send (key=x)", "x"),
    ("key= node=a what=send", None), ("node=a what=send key=[1,2]", "[1,2]"), ("what=send node=a", None),
])  # fmt: skip
def test_pairs_in_any_order_are_columns(tmp_path: Path, line: str, want: str | None) -> None:
    mapping = (
        "[text]\npattern = '^(?<pairs>.*)'\n" + BASE + 'key = { column = "key", optional = true }\n'
    )
    (event,) = fields(read(tmp_path, line + "\n", mapping))
    assert (event["event"], event["kind"], event.get("key")) == ("a:0", "send", want)


def test_a_pair_that_no_line_has_is_a_mistake(tmp_path: Path) -> None:
    with pytest.raises(TracekitError, match="from a column that no row has"):
        read(
            tmp_path,
            "node=a what=send key=x\n",
            "[text]\npattern = '^(?<pairs>.*)'\n" + BASE + 'key = "kye"\n',
        )


@pytest.mark.parametrize(("last", "want"), [
    ("7", [1, 2, 7]), ("-0", [1, 2, 0]), (" 7", [1, 2, 7]), ("7.0", [1, 2, 7]), ("007", [1, 2, None]),
    ("9223372036854775807", [1, 2, 2**63 - 1]), ("9223372036854775808", [1, 2, None]), ("x", [1, 2, None]),
])  # fmt: skip
def test_strings_parse_as_the_same_numbers_in_bulk_and_one_by_one(
    tmp_path: Path, last: str, want: list[int | None]
) -> None:
    mapping = (
        '[csv]\n[event]\nprocess = "node"\nkind = { constant = "internal" }\n"raft.term" = "term"'
    )
    trace = read(tmp_path, f"node,term\na,1\na,2\na,{last}\n", mapping)
    assert [trace.fields(row).get("raft.term") for row in range(3)] == want
    assert trace.set_aside.count == want.count(None)


@pytest.mark.timeout(60)
def test_a_pattern_with_catastrophic_backtracking_terminates(tmp_path: Path) -> None:
    event = '[event]\nprocess = "node"\nkind = { constant = "internal" }'
    mapping = f"[text]\npattern = '^(?<node>\\w+) (.|\\s)*done$'\n{event}"
    trace = read(tmp_path, "n1 all done\n" + f"n1 {'x ' * 50}\n" * 5, mapping)
    assert (len(trace), trace.set_aside.count) == (1, 5)


@pytest.mark.parametrize(("log", "columns"), [
    ("a,send,peers=b;c;d;e;f\nb,send,peers=a\n", '["node", "what", "note"]'),
    ("a,send\tb\tc\td\na,send,x\nb,send,x\n", '["node", "what", "note"]'),
    ('a,send,"b|c|d|e,\nf"\nb,send,x\n', '["node", "what", "note"]'),
    ("node,what,b;c;d;e\na,send,1;2;3;4\nb,send,1\n", "[]"),
    ("A title\nnode,what,b|c|d|e\na,send,1\nb,send,1\n", "[]"),
    ("a;send;1,5\nb;send;2,5\n", '["node", "what", "note"]'),
    ("node;what;note, or what\na;send;1,5\nb;send;2,5\n", "[]"),
])  # fmt: skip
def test_commas_are_the_delimiter_if_they_give_the_columns(
    tmp_path: Path, log: str, columns: str
) -> None:
    trace = read(
        tmp_path, log, f'[csv]\ncolumns = {columns}\n[event]\nprocess = "node"\nkind = "what"\n'
    )
    assert trace.processes == ("a", "b")


def test_joining_drops_the_index_together_with_its_assumption(tmp_path: Path) -> None:
    mapping = '[event]\nprocess = "node"\nkind = { constant = "internal" }\n'
    joined = join([read(tmp_path, json.dumps({"node": node}), mapping) for node in "ab"])
    assert "index" not in joined
    assert joined.inferred == (
        "each log numbers its own events, so `index` does not order events across logs",
    )
