"""Mappings drafted from logs alone: what people's logs look like, and the verdicts that the drafts
lead to.
"""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner
from hypothesis import HealthCheck, given, settings

import tracekit
from tests.inputs.read.fuzz import damaged
from tests.support.guesses import accepting
from tracekit.analysis.whole import analyze
from tracekit.cli.main import tracekit_command
from tracekit.errors import TracekitError
from tracekit.execution import Execution, Options
from tracekit.inputs.read.drafts.infer import draft
from tracekit.inputs.read.mappings.reader import read_mapped
from tracekit.inputs.whole.one_file import read_traces

STALE = [
    ("a", "set", "x", 1, 100, 120),
    ("b", "get", "x", 1, 130, 150),
    ("a", "set", "x", 2, 160, 180),
    ("b", "get", "x", 1, 200, 220),
]
"""Client, call, key, value, start, end: the last read returns what was overwritten before it
began."""
TABLE = "client,operation,key,value,start_ms,end_ms\n" + "".join(
    ",".join(map(str, row)) + "\n" for row in STALE
)
SERVICE = "".join(
    json.dumps(
        {
            "ts": 1797519142 + end / 1000,
            "took_ms": end - start,
            "user": who,
            "method": "PUT" if f == "set" else "GET",
            "path": key,
            "status": 200,
            "body": value if f == "set" else None,
            "reply": value if f == "get" else None,
        }
    )
    + "\n"
    for who, f, key, value, start, end in STALE
)
REQUESTS = "".join(
    json.dumps(
        {
            "t": at,
            "session": who,
            "request_id": f"r-{start}",
            "phase": phase,
            "cmd": f,
            "key": key,
            "value": v,
        }
    )
    + "\n"
    for who, f, key, value, start, end in STALE
    for at, phase, v in (
        (start, "request", value if f == "set" else None),
        (end, "response", value),
    )
)
SENTENCES = """\
2026-12-17 10:00:01.123 [n1] INFO raft: became candidate at term 2
2026-12-17 10:00:01.125 [n1] INFO raft: became leader at term 2
2026-12-17 10:00:01.165 [n1] WARN disk: slow write took 45 ms
2026-12-17 10:00:01.223 [n2] INFO raft: now leader at term 2 after two votes
"""
PAIRS = """\
time=2026-12-17T10:00:01.123Z level=INFO msg="vote granted" node=n1 term=3 to=n2
time=2026-12-17T10:00:01.223Z level=INFO msg="election won" node=n2 term=3 state=leader
time=2026-12-17T10:00:01.323Z level=INFO msg="election won" node=n1 term=3 state=leader
"""
TWO_LEADERS = (
    '{"host":"a","role":"LEADER","currentTerm":7}\n{"host":"b","role":"LEADER","currentTerm":7}\n'
)
ASTRAY = "".join(
    json.dumps({"ts": f"2026-12-17T10:00:0{k}Z", "host": host, "ev": ev, "msg_id": "q1", other: at})
    + "\n"
    for k, (host, ev, other, at) in enumerate(
        [("a", "SEND", "dst", "b"), *((host, "RECV", "src", "a") for host in "bc")]
    )
)


ARGUMENTS = "".join(
    json.dumps(
        {
            "worker": who,
            "call": f,
            "args": [key, value][: 2 if f == "set" else 1],
            "started_at": start / 1000,
            "finished_at": end / 1000,
            "result": value if f == "get" else "OK",
        }
    )
    + "\n"
    for who, f, key, value, start, end in STALE
)
QUEUE = "".join(
    json.dumps({"time_us": 10 * k, "took_us": 2, "worker": who, "op": op, "item": item}) + "\n"
    for k, (who, op, item) in enumerate(
        [("a", "offer", 1), ("a", "offer", 2), ("b", "poll", 2), ("b", "poll", 1)], 1
    )
)
STUDENTS = """\
000100 INFO S0 Initialised at T0
008258 VOTE S1 Converting to Candidate, calling election T1
008300 VOTE S2 Granting vote to S1 at T1
008421 LEAD S1 Achieved majority for T1 (2), converting to Leader
009100 LEAD S2 Achieved majority for T1 (2), converting to Leader
"""
HELD = [
    ("10:00:01", "w1", "acquired"),
    ("10:00:03", "w2", "acquired"),
    ("10:00:05", "w1", "released"),
    ("10:00:07", "w2", "released"),
]
SERVER = "".join(
    json.dumps({"node": "s", "action": what.upper(), "lock": "l", "client": w}) + "\n"
    for _, w, what in HELD
)
COMMIT = """\
[10:00:01.100] coordinator: prepare txn 7
[10:00:01.200] p1: votes yes for txn 7
[10:00:01.300] p2: votes no for txn 7
[10:00:01.400] p1: committed txn 7
[10:00:01.500] p2: aborted txn 7
"""
DECISIONS = "".join(
    json.dumps({"node": "a", "tx": 1} | said) + "\n"
    for said in ({"vote": "yes"}, {"vote": "no"}, {"decision": "abort"})
)
CHATTER = "".join(
    f"[2026-01-01T10:00:00.{k:03d}] [{who}] DEBUG {what}\n"
    for k, (who, what) in enumerate(
        [
            ("n1", "Sent message id=17 to n2"),
            ("n2", "Received message id=17 from n1"),
            ("n3", "Received message id=17 from n1"),
        ]
    )
)
ENDS = [("a", "rpc_sent", "b"), ("b", "rpc_received", "a"), ("c", "rpc_received", "a")]
NESTED = "".join(
    json.dumps(
        {
            "@timestamp": f"2026-01-01T10:00:0{k}Z",
            "service": {"node": {"name": who}},
            "event": {"action": what},
            "rpc": {"id": 1, "peer": peer},
        }
    )
    + "\n"
    for k, (who, what, peer) in enumerate(ENDS)
)
QUOTED = TABLE.replace("x,1", '"a, b",1').replace("x,2", '"a, b",2')
PORCUPINE = json.dumps(
    [
        {
            "ClientId": who,
            "Input": {"Op": f, "Key": key, "Value": value if f == "set" else 0},
            "Call": start,
            "Output": {"Value": value if f == "get" else 0},
            "Return": end,
        }
        for who, f, key, value, start, end in STALE
    ]
)
SPANS = "".join(
    json.dumps(
        {
            "name": f"db {f}",
            "startTimeUnixNano": start,
            "endTimeUnixNano": end,
            "attributes": {"peer.client": who, "db.key": key, "db.value": value},
        }
    )
    + "\n"
    for who, f, key, value, start, end in STALE
)
PHASES = "".join(
    f"t={at} client={who} op={f} key={key} "
    f"{f'val={value} ' if f == 'set' or phase == 'res' else ''}phase={phase}\n"
    for who, f, key, value, start, end in STALE
    for phase, at in (("req", start), ("res", end))
)
PRINTED = "".join(
    f"10:00:00.{end} client {who}: "
    + (f"put({key}, {value})" if f == "set" else f"get({key}) -> {value}")
    + f" took {end - start}ms\n"
    for who, f, key, value, start, end in STALE
)
TASKS = "".join(
    json.dumps({"at_ms": at, "worker": who, "event": what, "task_id": f"t{task}"}) + "\n"
    for at, who, what, task in [
        (1, "web", "publish", 1),
        (2, "web", "publish", 2),
        (5, "w1", "consume", 1),
        (6, "w2", "consume", 2),
        (9, "w1", "consume", 2),
    ]
)
HOMEWORK = """\
P1 (1, 0) send m1 to P2
P2 (0, 1) internal
P2 (0, 2) recv m1 from P1
"""
STREAM = "".join(
    f"2026-12-17 10:00:0{k},5 INFO [{who}] {what} record topic=t partition={part} offset=7\n"
    for k, (who, what, part) in enumerate(
        [
            ("reader-1", "received", 0),
            ("writer-1", "sent", 0),
            ("writer-1", "sent", 1),
            ("reader-1", "received", 1),
        ]
    )
)
SUBJECTS = """\
2026/12/17 10:00:00 INFO: 8e9e05c5 became candidate at term 4
2026/12/17 10:00:00 INFO: 8e9e05c5 [logterm: 3] sent vote request to 91bc3c39 at term 4
2026/12/17 10:00:01 INFO: 8e9e05c5 became leader at term 4
2026/12/17 10:00:01 INFO: the snapshot is complete
2026/12/17 10:00:02 INFO: 91bc3c39 became leader at term 4
"""
COMPOSE = "".join(
    f"kv{n}-1  | 10:00:0{n}.5 INFO {what}\n"
    for n in (1, 2)
    for what in ("election won: term=4 votes=2", "entering leader state", "elections are over")
)
CLIENTS = """\
[2026-12-17 10:00:00.120] client-1: lock orders not acquired, trying again
[2026-12-17 10:00:01.123] client-1: acquired the lock orders for 10 s
[2026-12-17 10:00:04.125] client-2: acquired the lock orders for 10 s
[2026-12-17 10:00:05.123] client-1: released the lock orders
"""
DRAWN = (
    " who | op  | key | value | began_ms | ended_ms \n"
    "-----+-----+-----+-------+----------+----------\n"
    + "".join(
        f" {who}   | {f} | {key}   | {value}     | {start}      | {end} \n"
        for who, f, key, value, start, end in STALE
    )
)
CHANGES = """\
2026/12/17 10:00:00.100000 [S1] term 4: state Candidate -> Leader
2026/12/17 10:00:00.200000 [S2] term 4: state Follower -> Candidate
2026/12/17 10:00:00.300000 [S2] term 4: state Candidate -> Leader
"""
VOTERS = """\
10:00:00.001 boss INFO sending PREPARE for tx 17 to p1
10:00:00.003 p1 INFO tx 17: voted YES
10:00:00.004 p2 INFO tx 17: voted NO
10:00:00.005 boss INFO tx 17: decided COMMIT
10:00:00.007 p2 INFO tx 17: aborted
"""
SECTION = """\
10:00:00,001 P1 wants to enter the critical section
10:00:00,101 P1 enters the critical section
10:00:00,102 P2 enters the critical section
10:00:00,901 P1 leaves the critical section
10:00:00,902 P2 leaves the critical section
"""
POOLS = "".join(
    json.dumps(
        {
            "@timestamp": f"2026-12-17T10:00:0{k}Z",
            "host": host,
            "thread": "pool-1",
            "message": f"{what} 'bills'",
        }
    )
    + "\n"
    for k, (host, what) in enumerate(
        [("a", "Locked"), ("b", "Locked"), ("a", "Unlocked"), ("b", "Unlocked")]
    )
)
KEYED = "".join(
    f"2026-12-17T10:00:0{k}Z INFO {who} - {what} lock; Lock [lockKey={key}]\n"
    for k, (who, what, key) in enumerate(
        [
            ("app-1", "Acquired", "bills"),
            ("app-2", "Acquired", "{other}"),
            ("app-1", "Released", "bills"),
            ("app-2", "Released", "{other}"),
        ]
    )
)
RUNS = "".join(
    f"[2026-12-17 10:00:0{k},5: INFO/MainProcess] {who} Task mail.send[{job}] {what}\n"
    for k, (who, what, job) in enumerate(
        [
            ("w-1", "received", "{0}"),
            ("w-2", "received", "{1}"),
            ("w-1", "succeeded in 2s", "{0}"),
            ("w-2", "succeeded in 2s", "{1}"),
        ]
    )
)
STANDBY = """\
10:00:00.1 web-1 Entering MASTER STATE
10:00:00.2 web-2 Entering BACKUP STATE
10:00:05.1 web-2 Entering MASTER STATE
10:00:09.1 web-1 Entering BACKUP STATE
"""
TICKETS = "".join(
    json.dumps(
        {
            "ts": f"2026-12-17T10:00:0{k}Z",
            "pod": pod,
            "msg": "generated ticket id",
            "id": 1 << 60 | number,
        }
    )
    + "\n"
    for k, (pod, number) in enumerate([("a", 1), ("b", 2), ("b", 1)])
)
RAISED = (
    "who,start_ms,end_ms,command,key,reply\na,1,2,INCR,bill,15\nb,3,4,INCR,bill,16\n"
    "a,5,6,INCR,bill,16\n"
)
PARTICIPANTS = "".join(
    json.dumps({"service": who, "event": what, "txId": "t-17", "decision": said}) + "\n"
    for who, what, said in [("boss", "decided", "commit"), ("stock", "aborted", None)]
)
EDITORS = "".join(
    json.dumps({"peer": who, "event": what, "id": update, "text": text}) + "\n"
    for who, what, update, text in [
        ("l", "local", "u1", None), ("r", "local", "u2", None), ("l", "apply", "u2", None), ("r", "apply", "u1", None),
        ("l", "state", None, "ab"), ("r", "state", None, "ba"),
    ]
)  # fmt: skip
BROKER = "at_ms,process,did,queue,message_id\n" + "".join(
    f"{k},{who},{did},bills,{'' if message is None else message}\n"
    for k, (who, did, message) in enumerate([
        ("web", "published", 1), ("web", "confirmed", 1), ("web", "published", 2), ("web", "published", 3),
        ("web", "confirmed", "{kept}"), ("w1", "consumed", 1), ("w1", "acked", 1), ("w1", "queue empty", None),
    ])
)  # fmt: skip
VOTE = """\
10:00:00.1 n-1 DEBUG Raft{0} - Accepted VoteRequest{term=5, candidate=1, lastLogIndex=7}
10:00:00.2 n-1 DEBUG Raft{0} - voted for 1 in term=5
10:00:00.3 n-1 DEBUG Raft{0} - Accepted VoteRequest{term=5, candidate=2, lastLogIndex=7}
10:00:00.4 n-1 DEBUG Raft{0} - voted for 2 in term=5
"""

SYSLOG = """\
Jun  3 13:40:02 web-a vrrpd[3021]: (VI_1) Entering MASTER STATE
Jun  3 13:41:16 db-b vrrpd[2877]: ({other}) Entering MASTER STATE
Jun  3 13:52:07 web-a vrrpd[3021]: (VI_1) Entering BACKUP STATE
Jun  3 13:53:07 db-b vrrpd[2877]: ({other}) Entering BACKUP STATE
"""
LEASES = """\
I0324 03:40:42.273548       1 election.go:245] m-1 successfully acquired lease manager
I0324 03:40:42.273702       1 event.go:258] m-1 became leader
I0324 03:40:43.501221       1 election.go:245] m-2 successfully acquired lease manager
E0324 03:52:11.102331       1 election.go:281] m-1 failed to renew lease manager: timed out
"""
GAINED = """\
10:00:01,011 c2 GAINED LEADERSHIP in site a
10:00:02,019 c3 GAINED LEADERSHIP in site a
10:00:09,000 c2 LOST LEADERSHIP in site a. Closing
10:00:09,500 c3 LOST LEADERSHIP in site a. Closing
"""
CONVERTED = "".join(
    f"RAFT 168604963{n}901788419 {who} {what}\n"
    for n, (who, what) in enumerate([
        ("n2", "start election for term 11"), ("n2", "quorum reached, convert to leader"), ("n2", "append at term 11"),
        ("n3", "start election for term 11"), ("n3", "quorum reached, convert to leader"), ("n3", "append at term 11"),
    ])
)  # fmt: skip
MOVED = """\
I0324 03:40:42.273702       1 event.go:258] m-1 became leader
I0324 03:50:42.273702       1 event.go:258] m-2 became leader
"""

LINEARIZABLE = "consistency.linearizable"
ELECTION = "raft.election-safety"
EXCLUSION = "lock.mutual-exclusion"
DELIVERY = "channel.delivery"
MODELS = {
    QUEUE: "queue",
    TASKS: "bag",
    TICKETS: "unique-ids",
    BROKER.replace("{kept}", "2"): "bag",
    BROKER.replace("confirmed,bills,{kept}", "closed,bills,"): "bag",
}
"""The logs that are drafted only if a model asks for it."""


@pytest.mark.slow
@pytest.mark.parametrize(("log", "kind", "check"), [
    pytest.param(TABLE, "operation", LINEARIZABLE, id="csv"),
    pytest.param(TABLE.replace(",", ";"), "operation", LINEARIZABLE, id="semicolons"),
    pytest.param(SERVICE, "operation", LINEARIZABLE, id="service"),
    pytest.param(f"[{SERVICE.strip()}]".replace("\n", ",\n"), "operation", LINEARIZABLE, id="one list"),
    pytest.param("server starts\n" + SERVICE, "operation", LINEARIZABLE, id="a stray line"),
    pytest.param(REQUESTS, "invocation or response", LINEARIZABLE, id="requests"),
    pytest.param(SENTENCES, "event", ELECTION, id="sentences"),
    pytest.param(PAIRS, "event", ELECTION, id="pairs"),
    pytest.param(TWO_LEADERS, "event", ELECTION, id="states"),
    pytest.param(ASTRAY, "message", DELIVERY, id="messages"),
    pytest.param(ARGUMENTS, "operation", LINEARIZABLE, id="arguments in a list"),
    pytest.param(QUEUE, "operation", LINEARIZABLE, id="queue"),
    pytest.param(STUDENTS, "event", ELECTION, id="students"),
    pytest.param("".join(f"{at} {who} {what} lock l\n" for at, who, what in HELD), "event", EXCLUSION, id="lock"),
    pytest.param(SERVER, "event", EXCLUSION, id="lock server"),
    pytest.param(COMMIT, "event", "atomic-commit.agreement", id="commit"),
    pytest.param(DECISIONS, "event", "atomic-commit.one-vote", id="votes"),
    pytest.param(CHATTER, "message", DELIVERY, id="messages as sentences"),
    pytest.param(NESTED, "message", DELIVERY, id="nested names"),
    pytest.param(QUOTED, "operation", LINEARIZABLE, id="commas in quotes"),
    pytest.param(PORCUPINE, "operation", LINEARIZABLE, id="one list in one line"),
    pytest.param(f'{{"run": 3, "operations": {PORCUPINE}}}', "operation", LINEARIZABLE, id="a list in an object"),
    pytest.param(SPANS, "operation", LINEARIZABLE, id="names with dots"),
    pytest.param(PHASES, "invocation or response", LINEARIZABLE, id="phases in pairs"),
    pytest.param(PRINTED, "operation", LINEARIZABLE, id="printed calls"),
    pytest.param(TASKS, "operation", LINEARIZABLE, id="a task taken twice"),
    pytest.param(SUBJECTS, "event", ELECTION, id="subjects of sentences"),
    pytest.param(COMPOSE, "event", ELECTION, id="several containers, terms told before"),
    pytest.param(CLIENTS, "event", EXCLUSION, id="clients of a lock"),
    pytest.param(DRAWN + "(4 rows)\n", "operation", LINEARIZABLE, id="a table as psql draws it"),
    pytest.param(CHANGES, "event", ELECTION, id="changes of state"),
    pytest.param(VOTERS, "event", "atomic-commit.validity", id="names before levels"),
    pytest.param(HOMEWORK, "message", "clock.vector", id="printed vector clocks"),
    pytest.param(SECTION, "event", EXCLUSION, id="critical section"),
    pytest.param(SYSLOG.replace("{other}", "VI_1"), "event", EXCLUSION, id="syslog"),
    pytest.param(LEASES, "event", EXCLUSION, id="klog, a lease that is not renewed"),
    pytest.param(GAINED, "event", EXCLUSION, id="leadership gained and lost"),
    pytest.param(CONVERTED, "event", ELECTION, id="terms that lines around it tell"),
    pytest.param(POOLS, "event", EXCLUSION, id="threads of one name"),
    pytest.param(KEYED.replace("{other}", "bills"), "event", EXCLUSION, id="a lock's name elsewhere"),
    pytest.param(RUNS.replace("{0}", "4c23eaf0").replace("{1}", "4c23eaf0"), "event", EXCLUSION, id="a job run twice"),
    pytest.param(STANDBY, "event", EXCLUSION, id="two masters"),
    pytest.param(TICKETS, "operation", LINEARIZABLE, id="an id given twice"),
    pytest.param(RAISED, "operation", LINEARIZABLE, id="a number given twice"),
    pytest.param(PARTICIPANTS, "event", "atomic-commit.agreement", id="participants log what they did"),
    pytest.param(EDITORS, "event", "consistency.strong-eventual", id="replicas that differ"),
    pytest.param(BROKER.replace("{kept}", "2"), "operation", LINEARIZABLE, id="a confirmed message is lost"),
    pytest.param(VOTE, "event", "raft.one-vote-per-term", id="braces that are no clocks"),
])  # fmt: skip
def test_a_draft_leads_to_the_right_verdict(
    tmp_path: Path, log: str, kind: str, check: str
) -> None:
    path = tmp_path / "some.log"
    path.write_text(log)
    model = MODELS.get(log)
    found = draft([path], ["queue"] if model else [])
    lines = len(list(filter(None, log.splitlines()))) - ("[csv]" in found.text)
    assert kind in found.kind and found.total >= lines and found.understood >= 0.6 * found.total
    (tmp_path / "some.toml").write_text(found.text)
    (trace,) = read_mapped(path, tmp_path / "some.toml")
    (result,) = analyze(Execution(trace, Options(model=model)), check=[check]).required
    assert result.verdict == "violated", found.text


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "log",
    [
        "".join(
            f'{{"node":"1","role":"{role}","term":{term},"vote":{vote}}}\n'
            for role, term, vote in (("leader", 1, 1), ("follower", 2, 0), ("follower", 2, 5))
        ),
        "".join(f'{{"node":"{n}","msg":"{n} elected leader c at term 3"}}\n' for n in "abc")
        + '{"node":"c","msg":"became leader at term 3"}\n',
        (
            '{"node":"a","role":"leader","msg":{"term":1}}\n'
            '{"node":"b","role":"leader","msg":{"term":1}}\n'
        ),
        "5 w1: acquired lock 'a'\n6 w2: acquired lock 'b'\n7 w1: released lock 'a'\n",
        "5 w1: acquired lock in 3 ms\n6 w1: released lock\n7 w2: acquired lock in 2 ms\n",
        "".join(
            f"{k} c{k % 2} put x {k}\n{k}.5 c{1 - k % 2} get x -> {k - k % 2}\n"
            for k in range(1, 5)
        ),
        "INFO:sent message 5 to n2\nINFO:received message 5 from n1\n",
        (
            '{"at":1,"node":"a","goal":"leader","epoch":7}\n'
            '{"at":2,"node":"b","goal":"leader","epoch":7}\n'
        ),
        SYSLOG.replace("{other}", "VI_2"),
        MOVED,
        KEYED.replace("{other}", "mails"),
        RUNS.replace("{0}", "17").replace("{1}", "17"),
        BROKER.replace("confirmed,bills,{kept}", "closed,bills,"),
    ],
    ids=[
        "a vote for nobody",
        "what others say of a leader",
        "what a message says",
        "two locks",
        "no name of a lock",
        "calls whose beginning nobody logged",
        "nobody says who",
        "a leader that is no role",
        "masters of two instances",
        "a thread's number is no term",
        "keys of two locks",
        "workers that count their own jobs",
        "a message that no broker confirmed",
    ],
)
def test_a_draft_raises_no_alarm_over_what_a_log_does_not_say(tmp_path: Path, log: str) -> None:
    (tmp_path / "some.log").write_text(log)
    model = MODELS.get(log)
    about = ["queue"] if model else []
    (tmp_path / "some.toml").write_text(draft([tmp_path / "some.log"], about).text)
    (trace,) = read_mapped(tmp_path / "some.log", tmp_path / "some.toml")
    assert not [
        c.check
        for c in analyze(Execution(trace, Options(model=model))).required
        if c.verdict == "violated"
    ]


@pytest.mark.slow
def test_offsets_tell_messages_apart_within_their_partition(tmp_path: Path) -> None:
    (tmp_path / "s.log").write_text(STREAM)
    (tmp_path / "s.toml").write_text(draft([tmp_path / "s.log"]).text)
    (trace,) = read_mapped(tmp_path / "s.log", tmp_path / "s.toml")
    records = [
        (trace.fields(row)["partition.name"], trace.fields(row)["partition.offset"])
        for row in range(4)
    ]
    assert records == [(0, 7), (0, 7), (1, 7), (1, 7)]


@pytest.mark.slow
def test_a_log_of_partitions_with_their_consumers(tmp_path: Path) -> None:
    """What was appended and never came out is found, though the words are the log's own."""
    rows = [("w", "produced", 1), ("w", "produced", 2), ("c", "assigned", None), ("c", "consumed", 1),
            ("w", "produced", 3), ("c", "consumed", 3), ("c", "revoked", None)]  # fmt: skip
    (tmp_path / "p.jsonl").write_text(
        "".join(
            json.dumps(
                {
                    "ts": f"2026-12-17T10:00:0{k}Z",
                    "client": who,
                    "event": what,
                    "topic": "t",
                    "partition": 0,
                }
                | ({} if offset is None else {"offset": offset, "value": f"v{offset}"})
            )
            + "\n"
            for k, (who, what, offset) in enumerate(rows)
        )
    )
    (tmp_path / "p.toml").write_text(draft([tmp_path / "p.jsonl"]).text)
    (trace,) = read_mapped(tmp_path / "p.jsonl", tmp_path / "p.toml")
    verdicts = {result.check: result.verdict for result in analyze(Execution(trace)).required}
    assert verdicts == {
        "partition.durability": "violated",
        "partition.one-record": "holds",
        "partition.order": "holds",
        "partition.ownership": "holds",
    }


@pytest.mark.slow
def test_commands_without_responses_decide_nothing(tmp_path: Path) -> None:
    (tmp_path / "m.log").write_text(
        '1797519142.1 [0 10.0.0.1:50] "SET" "x" "1"\n1797519142.2 [0 10.0.0.2:51] "GET" "x"\n'
    )
    (tmp_path / "m.toml").write_text(draft([tmp_path / "m.log"]).text)
    (trace,) = read_mapped(tmp_path / "m.log", tmp_path / "m.toml")
    assert trace.fields(0)["f"] == "write" and trace.processes == ("0 10.0.0.1:50", "0 10.0.0.2:51")
    assert [result.verdict for result in analyze(Execution(trace)).required] == ["unknown"]


@pytest.mark.slow
def test_logs_of_one_run_share_a_mapping(tmp_path: Path) -> None:
    logs = {
        "a": '"msg": "sent heartbeat", "to": "b"',
        "b": '"msg": "received heartbeat", "from": "a"',
    }
    for name, said in logs.items():
        (tmp_path / f"{name}.log").write_text(
            f'{{"node": "{name}", {said}}}\n{{"node": "{name}", "msg": "became leader", '
            '"term": 4}\n'
        )
    paths = [str(tmp_path / f"{name}.log") for name in logs]
    with accepting(False):
        found = CliRunner().invoke(tracekit_command, ["analyze", *paths]).output
    assert found.count("PROPOSED") == 1 and "a and b both led term 4" in found
    (tmp_path / "both.toml").write_text(draft(list(map(Path, paths))).text)
    found = (
        CliRunner()
        .invoke(tracekit_command, ["analyze", *paths, "--from", str(tmp_path / "both.toml")])
        .output
    )
    assert "a and b both led term 4" in found


@pytest.mark.slow
@pytest.mark.accepting(False)
def test_an_unknown_file_gets_a_suggested_next_step(tmp_path: Path) -> None:
    (tmp_path / "api.log").write_text(SERVICE)
    with pytest.raises(TracekitError, match=r"(?s)unknown file format.*line 1:.*explain lines"):
        read_traces(tmp_path / "api.log")
    in_folder = CliRunner().invoke(tracekit_command, ["analyze", str(tmp_path)]).output
    assert "unknown file format" in in_folder and "add --from infer" in in_folder
    named = " ".join(
        CliRunner().invoke(tracekit_command, ["analyze", str(tmp_path / "api.log")]).output.split()
    )
    assert "api.log as guessed: all 4 lines" in named and "accept them and edit api.toml" in named


def test_the_draft_counts_its_lines_but_quotes_no_example(tmp_path: Path) -> None:
    (tmp_path / "n1.log").write_text(
        "n1 follower in 1\nn1 leader in 2\n" * 3 + "??? leader in 3\nn1 has a full disk\n"
    )
    text = draft([tmp_path / "n1.log"]).text
    assert "Understood 6 of 8 lines" in text and "n1.log:" not in text
    assert '# "has a full disk" = ""' in text


def test_logs_of_a_known_system_get_its_mapping(tmp_path: Path) -> None:
    row = {"process": 1, "type": "invoke", "f": "w", "key": "k", "time": 5, "value": "1", "rev": "2", "term": "2",
           "member": "7", "ep": "x", "error": "none"}  # fmt: skip
    (tmp_path / "h.jsonl").write_text(json.dumps(row) + "\n")
    assert "--from etcd-history" in draft([tmp_path / "h.jsonl"]).kind


@pytest.mark.slow
@settings(
    max_examples=60, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture]
)
@given(
    data=damaged(*(log.encode() for log in (TABLE, SERVICE, REQUESTS, SENTENCES, PAIRS, ASTRAY)))
)
def test_any_file_gets_a_draft_or_an_error(tmp_path: Path, data: bytes) -> None:
    (tmp_path / "some.log").write_bytes(data)
    try:
        draft([tmp_path / "some.log"])
    except TracekitError as error:
        assert error.code.startswith("TK2")


@pytest.mark.slow
@pytest.mark.timeout(60)
@pytest.mark.parametrize("long", ["a-b_", "1.", "abc", "a=", "[", '{"a":'])
def test_very_long_lines_are_drafted_quickly(tmp_path: Path, long: str) -> None:
    path = tmp_path / "long.log"
    path.write_text(long * 50_000 + "\n" + (long * (4000 // len(long)) + "\n") * 100)
    assert not draft([path]).checkable


@pytest.mark.slow
def test_a_long_log_whose_lines_end_in_carriage_returns_is_drafted(tmp_path):
    lines = [f"n{k % 2} became leader in term {min(k, 298)}\r" for k in range(1, 300)]
    (tmp_path / "run.log").write_bytes("".join(lines).encode())
    assert tracekit.analyze(tmp_path / "run.log").exit_code == 1
