"""What a mapping did not understand: which shapes may matter, how to dismiss them, and values that
match nothing.
"""

import json
from pathlib import Path
from random import Random

import pyarrow as pa
import pytest

import tracekit
from tests.inputs.read.logs import LOGS, OPERATION, Log, as_row, calls, clock
from tests.support.damages import Line, text_of
from tracekit.api.result import Result
from tracekit.base.spelling import is_near_miss
from tracekit.errors import TracekitError
from tracekit.inputs.read.accounts.leftovers import dismissal, mask

RAFT = LOGS["mapped-templates"]
CALLS = LOGS["mapped-text"]
VERBS = ("acquired", "released")
LOCKS = Log(
    "",
    lambda random, bug: [
        Line(f"{clock(k)} INFO [w{k // 2}] {VERBS[k % 2]} lock db") for k in range(8)
    ],
    RAFT.mapping.partition("[templates")[0]
    + """[templates.text]
"acquired lock {lock}" = "lock.grant"
"released lock {lock}" = "lock.release"
[event]
process = "node"
kind = { constant = "internal" }
time_ns = { column = "time", unit = "iso" }
name = "meaning"
"lock.name" = "lock"
""",
)
EVENTS = [
    *(
        (RAFT, text)
        for text in (
            "LEAD S0 taking over in T2",
            "I am the leader now",
            "won the election with 2 votes",
            "promoted to primary",
            "stepping down",
            "FOLLOWER -> LEADER (term 3)",
            "becameLeader term=3",
            "role=leader term=3",
            "elected for term 3",
            "assuming leadership",
            "no longer the leader",
            "becme leader at term 3",
            "n2 leads term 3",
            "LeaderElected(term=3)",
            "raft.become_leader term=3",
            "self-appointed leader",
            "promoting myself",
        )
    ),
    *(
        (LOCKS, text)
        for text in (
            "stole lock db from w1",
            "took over the lease",
            "lock db is now mine",
            "lease expired",
            "force-released db",
            "entering critical section",
            "lock handed over to w3",
            "w2 owns db",
            "acquired after waiting 5ms",
        )
    ),
    *(
        (CALLS, text)
        for text in (
            "delete key=x",
            "read value=7 TIMEOUT",
            "FLUSHALL",
            "get x -> 5",
            "cas value=3",
        )
    ),
    *((CALLS, text) for text in ("PUT x 5", "DEL x", "write 9 timed out")),
]
CHATTER = (
    "listening on 0.0.0.0:8080", "loaded config from /etc/leader/lock.yaml", "sending heartbeat to follower 2",
    "election timeout is 150ms", "waiting for lock db", "connected to primary at 10.0.0.1", "set log level to debug",
    "current leader is n1", "compaction finished in 3 ms", "released connection 7", "shutting down",
    "received vote from n2", "heartbeat from leader n1 at term 1", "n3 unreachable at term 1", "granted vote to n2",
    "n1 elected leader n2 at term 3", "discovered leader n2", "GET /health 200", "read timeout 5s", "checking lock db",
)  # fmt: skip


def analyze(log: Log, messages: list[str], folder: Path, more: str = "") -> Result:
    lines = log.write(Random(0), False)
    lines[4:4] = [Line(f"{lines[3].text.split()[0]} INFO [n1] {message}") for message in messages]
    path, format = log._replace(mapping=log.mapping + more).store(lines, folder)
    return tracekit.analyze(path, format=format)


def harmless(message: str) -> str:
    return dismissal(mask(pa.array([message])).labels[0])


@pytest.mark.slow
@pytest.mark.parametrize(("log", "message"), EVENTS, ids=[message for _, message in EVENTS])
def test_a_possible_event_blocks_a_pass_until_it_is_dismissed(
    log: Log, message: str, tmp_path: Path
) -> None:
    result = analyze(log, [message], tmp_path)
    (shape,) = result.trace.accounts[0].shapes
    assert result.exit_code == 3 and shape.place == "run.log:5"
    assert not shape.dismiss and "harmless." not in str(result), (
        "an event is never suggested to be harmless"
    )
    result = analyze(log, [message], tmp_path, f"{harmless('... ' + message)}\n")
    assert result.exit_code == 0 and result.trace.accounts[0].ignored == 1


def test_a_line_about_another_lock_is_suggested_to_be_harmless(tmp_path: Path) -> None:
    message = "lease watchdog expired after 3 samples"
    assert harmless(message) in str(analyze(LOCKS, [message], tmp_path))


@pytest.mark.parametrize("log", [RAFT, LOCKS, CALLS], ids=["raft", "locks", "calls"])
def test_chatter_is_only_counted(log: Log, tmp_path: Path) -> None:
    result = analyze(
        log, [*CHATTER, "shutting down", "compaction finished in 71 ms", "shutting down"], tmp_path
    )
    shapes = result.trace.accounts[0].shapes
    assert [shape.example for shape in shapes if shape.fields] == [] and result.exit_code == 0
    assert [shape.count for shape in shapes] == [1] * (len(CHATTER) - 2) + [2, 3]


def test_any_shape_can_be_dismissed_anywhere(tmp_path: Path) -> None:
    messages = ['it\'s "key" \\ write\x7f é', "delete key=x ... done", "evicted key=y"]
    pasted = [f"{harmless('... ' + message)}\n" for message in messages]
    log = CALLS._replace(
        mapping=pasted[0] + CALLS.mapping.replace("[operation]", pasted[1] + "[operation]")
    )
    assert (
        analyze(log, messages, tmp_path, "harmless.'... evicted ...' = true\n")
        .trace.accounts[0]
        .ignored
        == 3
    )


@pytest.mark.slow
def test_many_shapes_are_listed_together(tmp_path: Path) -> None:
    messages = [
        f"user {a}{b} logged on" for a in "abcdefghijklmnopqrst" for b in "abcdefghijklmnopqrst"
    ]
    (account,) = analyze(CALLS, [*messages, "delete key=x"], tmp_path).trace.accounts
    assert len(account.shapes) == 201 and account.shapes[0].fields == ("f",)
    assert sum(shape.count for shape in account.shapes) == account.not_understood == 401


ROWS = [as_row(call, call.ms) for call in calls(Random(0), True)]
FIRST = ROWS[:2]
REST = ROWS[2:]
LAYOUTS = {
    "two arrays": json.dumps(FIRST) + json.dumps(REST),
    "indented arrays": json.dumps(FIRST, indent=1) + "\n" + json.dumps(REST, indent=1),
    "nested arrays": json.dumps([FIRST, REST]),
    "pages": "\n".join(json.dumps({"page": 1, "items": rows}) for rows in (FIRST, REST)),
    "indented pages": "".join(
        json.dumps({"data": {"items": rows}}, indent=2) for rows in (FIRST, REST)
    ),
    "an array of pages": json.dumps([{"items": FIRST}, {"items": REST}]),
    "two arrays in a page": json.dumps(
        {"note": 'a "[{" b', "items": FIRST, "more": {"items": REST}}
    ),
    "an array, then lines": json.dumps(FIRST) + "\n" + "\n".join(map(json.dumps, REST)),
    "lines, then an array": "\n".join(map(json.dumps, FIRST)) + "\n" + json.dumps(REST),
    "objects on one line": "".join(map(json.dumps, ROWS)),
    "text around": (
        f"[export] begins\n{json.dumps(FIRST)}\n-- page 2 --\n{json.dumps(REST, indent=1)}\ndone"
    ),
}


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("layout", LAYOUTS)
def test_all_of_a_json_file_is_read(layout: str, tmp_path: Path) -> None:
    path, format = LOGS["mapped-jsonl"].store([Line(LAYOUTS[layout])], tmp_path)
    result = tracekit.analyze(path, format=format)
    (account,) = result.trace.accounts
    assert (result.exit_code, account.used, account.not_understood) == (
        1,
        len(ROWS),
        3 * (layout == "text around"),
    )


@pytest.mark.parametrize("cut", [1, 30, 200])
def test_an_export_that_is_cut_off_within_a_record(cut: int, tmp_path: Path) -> None:
    path, format = LOGS["mapped-jsonl"].store(
        [Line(json.dumps(FIRST) + "\n" + json.dumps(ROWS[2:4])[: cut + 1])], tmp_path
    )
    assert tracekit.analyze(path, format=format).exit_code == 3


def test_a_stray_quote_does_not_swallow_rows(tmp_path: Path) -> None:
    log = LOGS["mapped-csv"]
    lines = [Line(f"{line.text},note") for line in log.write(Random(0), False)]
    lines[3] = Line(lines[3].text.replace("note", '"two\nlines"'))
    assert (
        tracekit.analyze(log.store(lines, tmp_path)[0], format=str(tmp_path / "run.toml")).exit_code
        == 0
    )
    lines[-3] = Line(lines[-3].text.replace("note", '"open'))
    result = tracekit.analyze(log.store(lines, tmp_path)[0], format=str(tmp_path / "run.toml"))
    assert (result.exit_code, result.trace.accounts[0].not_understood) == (3, 2)


def test_a_table_with_two_columns_of_one_name(tmp_path: Path) -> None:
    path, format = LOGS["mapped-csv"].store(
        [Line("who,op,v,v,start,end"), Line("a,read,1,2,3,4")], tmp_path
    )
    with pytest.raises(TracekitError, match="two columns are named v"):
        tracekit.analyze(path, format=format)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("wanted", "code", "noted"),
    [
        (["write", "read", "scan"], 0, '"scan"'),
        (["write", "read", "Peek"], 3, '"Peek"'),
        (["write", "read"], 0, None),
    ],
)
def test_a_filter_value_that_matches_no_line_is_noted(
    wanted: list[str], code: int, noted: str | None, tmp_path: Path
) -> None:
    rows = [as_row(call, call.ms) | {"who": call.f} for call in calls(Random(0), False)]
    for name in ("write", "read"):
        own = [row for row in rows if row["op"] == name]
        (tmp_path / f"{name}.log").write_text(
            text_of([Line(json.dumps(row)) for row in (*own, own[0] | {"op": "peek"})])
        )
    (tmp_path / "m.toml").write_text(f"only = {{ op = {json.dumps(wanted)} }}\n{OPERATION}")
    result = tracekit.analyze(
        [tmp_path / "write.log", tmp_path / "read.log"], format=str(tmp_path / "m.toml")
    )
    notes = {note for account in result.trace.accounts for note in account.notes}
    assert result.exit_code == code and notes == (
        {f"{noted} in `only.op` matches no line"} if noted else set()
    )


@pytest.mark.parametrize(("wanted", "found", "near"), [
    ("put", "PUT", True), ("lock_granted", "lockGranted", True), ("acquire", "acquired", True), ("raed", "read", True),
    ("leadr", "leader", True), ("200", "200.0", True), ("200", "201", False), ("n1", "n2", False),
    ("get", "set", False),
    ("lock", "unlock", False), ("1", "-1", False),
])  # fmt: skip
def test_near_misses_are_recognized(wanted: str, found: str, near: bool) -> None:
    assert is_near_miss(wanted, found) == near


def test_a_line_that_only_leaves_out_by_its_letter_case_blocks_the_pass(tmp_path: Path) -> None:
    rows = ["client,op,value,start,end", "a,put,1,0,1", "a,get,1,2,3", "a,put,2,4,5", "b,GET,1,6,7"]
    (tmp_path / "calls.csv").write_text("\n".join(rows) + "\n")
    mapping = (
        'only = { op = ["put", "get"] }\n[csv]\n[operation]\nprocess = "client"\nf = "op"\n'
        'argument = "value"\n'
        'answer = "value"\nstart = "start"\nend = "end"\n'
    )
    for text, verdict in ((mapping, "unknown"), (f"ignore = 'GET'\n{mapping}", "holds")):
        (tmp_path / "calls.toml").write_text(text)
        assert (
            tracekit.analyze(tmp_path / "calls.csv", format=str(tmp_path / "calls.toml")).verdict
            == verdict
        )


@pytest.mark.parametrize(("entry", "code"), [('"Vote ..." = ""', 0), ("", 3)])
def test_an_empty_template_dismisses_a_line_that_still_gives_an_event(entry, code, tmp_path):
    (tmp_path / "run.log").write_text(
        "tm: Vote YES from db-1 for XID-1\ntm: Vote NO from db-1 for XID-2\ntm: XID-1 committed\n"
        "db: XID-1 prepared, voting YES\ndb: XID-1 committed\n"
    )
    (tmp_path / "run.toml").write_text(f"""
        [text]
        pattern = '^(?<node>\\w+): (?<text>.*)'
        [templates.text]
        "{{txn}} prepared, voting YES" = "yes"
        "{{txn}} committed" = "commit"
        {entry}
        [event]
        process = "node"
        kind = {{ constant = "internal" }}
        "commit.decision" = {{ column = "meaning", pattern = "^(commit)$" }}
        "commit.vote" = {{ column = "meaning", pattern = "^(yes)$" }}
        "commit.txn" = "txn"
    """)
    result = tracekit.analyze(
        tmp_path / "run.log", format=str(tmp_path / "run.toml"), checks="atomic-commit.agreement"
    )
    assert result.exit_code == code
