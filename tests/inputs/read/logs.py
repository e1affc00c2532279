"""For every reader of text, a correct log and its twin with a planted bug.

To add one, add an entry to `LOGS`.
"""

import json
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

from tests.inputs.read.formats.etcd.robustness import get, put
from tests.inputs.read.formats.raft_states.printing import STARTS, print_script
from tests.inputs.read.formats.tracing import spans
from tests.support.damages import Line, text_of


class Log(NamedTuple):
    """How to write and read one kind of log.

    write: returns the lines, with the bug or without.
    mapping: the text of a mapping, if the format needs one.
    can_fail: whether any required check judges this format.
    """

    format: str
    write: Callable[[Random, bool], list[Line]]
    mapping: str = ""
    can_fail: bool = True

    def store(self, lines: list[Line], folder: Path) -> tuple[Path, str]:
        """Writes the log, and returns its path and the value of ``--from``."""
        (folder / "run.log").write_text(text_of(lines))
        (folder / "run.toml").write_text(self.mapping)
        return folder / "run.log", str(folder / "run.toml") if self.mapping else self.format


def timed(write: Callable[[int], str], process: str, sort: str, spared: bool) -> Line:
    return Line(write(0), process, sort, spared, write)


def clock(ms: int) -> str:
    return f"2026-03-04T10:00:{ms // 1000:02}.{ms % 1000:03}Z"


# Clients of a register. The bug is a stale read.


class Call(NamedTuple):
    client: int
    f: str
    value: int
    ms: int
    shows_bug: bool


def calls(random: Random, bug: bool) -> Iterator[Call]:
    stale = random.randrange(3, 10)
    for k in range(1, 12):
        yield Call(random.randrange(4), "write", k, 600 * k, k in (stale - 1, stale))
        yield Call(random.randrange(4), "read", k - (bug and k == stale), 600 * k + 300, k == stale)


def per_call(
    line: Callable[[Call, int], str], head: str = ""
) -> Callable[[Random, bool], list[Line]]:
    def write(random: Random, bug: bool) -> list[Line]:
        lines = [
            timed(partial(shift, call), f"c{call.client}", call.f, call.shows_bug)
            for call in calls(random, bug)
        ]
        return [Line(head, spared=True), *lines] if head else lines

    def shift(call: Call, ahead: int) -> str:
        return line(call, call.ms + ahead)

    return write


def per_event(
    line: Callable[[Call, str, int | None, int], str], head: str = ""
) -> Callable[[Random, bool], list[Line]]:
    def write(random: Random, bug: bool) -> list[Line]:
        lines = [
            timed(partial(shift, call, kind), f"c{call.client}", f"{call.f} {kind}", call.shows_bug)
            for call in calls(random, bug)
            for kind in ("invoke", "ok")
        ]
        return [Line(head, spared=True), *lines] if head else lines

    def shift(call: Call, kind: str, ahead: int) -> str:
        value = None if (call.f, kind) == ("read", "invoke") else call.value
        return line(call, kind, value, call.ms + ahead + 100 * (kind == "ok"))

    return write


def edn(call: Call, kind: str, value: int | None, ms: int) -> str:
    return (
        f"{{:type :{kind}, :f :{call.f}, :value {value or 'nil'}, :process {call.client}, "
        f":time {ms * 10**6}}}"
    )


def jepsen_json(call: Call, kind: str, value: int | None, ms: int) -> str:
    return json.dumps(
        {"type": kind, "f": call.f, "value": value, "process": call.client, "time": ms * 10**6}
    )


def jepsen_log(call: Call, kind: str, value: int | None, ms: int) -> str:
    return f"INFO  jepsen.util - {call.client}\t:{kind}\t:{call.f}\t{value or 'nil'}"


def native(call: Call, kind: str, value: int | None, ms: int) -> str:
    return json.dumps(
        {
            "process": f"c{call.client}",
            "kind": kind,
            "f": call.f,
            "value": value,
            "time_ns": ms * 10**6,
        }
    )


def native_csv(call: Call, kind: str, value: int | None, ms: int) -> str:
    return f"c{call.client},{kind},{call.f},{value or ''},{ms * 10**6}"


def etcd_history(call: Call, kind: str, value: int | None, ms: int) -> str:
    row = {"process": call.client, "type": kind, "f": call.f[0], "key": "x", "time": ms * 10**6}
    answer = {"rev": call.value + 1, "member": 7} if kind == "ok" else {}
    return json.dumps(row | answer | ({"value": f"v{value}"} if value else {}))


def robustness(call: Call, ms: int) -> str:
    request, output = (put if call.f == "write" else get)(f"v{call.value}", call.value + 1)
    times = {"Call": ms * 10**6, "Output": output, "Return": (ms + 100) * 10**6}
    return json.dumps({"ClientId": call.client, "Input": request, **times})


def as_span(call: Call, ms: int) -> list[dict[str, Any]]:
    return [
        spans.span(
            call.ms, "client", ms, ms + 100, service=f"c{call.client}", op=call.f, v=call.value
        )
    ]


def as_row(call: Call, ms: int) -> dict[str, Any]:
    return {
        "who": f"c{call.client}",
        "op": call.f,
        "v": call.value,
        "start": clock(ms),
        "end": clock(ms + 100),
    }


OPERATION = """[operation]
process = "who"
f = "op"
argument = "v"
answer = "v"
start = { column = "start", unit = "iso" }
end = { column = "end", unit = "iso" }
"""
TEXT = r"""[text]
pattern = '^(?<end>\S+Z) INFO \[(?<who>\w+)\] (?<op>read|write) value=(?<v>\d+) since=(?<start>\S+Z)$'
"""
SPANS = 'only = { op = "*" }\n[spans]\n[operation]\nf = "op"\nargument = "v"\nanswer = "v"\n'


# Servers that elect leaders. The bug is a second leader in one term.


def elections(
    line: Callable[[int, str, int, int, int], str], first: Any = None
) -> Callable[[Random, bool], list[Line]]:
    def write(random: Random, bug: bool) -> list[Line]:
        lines = [Line(json.dumps(first), spared=True)] if first else []
        split = random.randrange(2, 6)
        for term in range(1, 8):
            one, two, three = random.sample([1, 2, 3], 3)
            wrong = "leader" if bug and term == split else "follower"
            for step, (node, role) in enumerate(
                [(one, "candidate"), (one, "leader"), (two, wrong), (three, "follower")]
            ):
                ms = 1000 * term + 100 * step
                number = len(lines) + 1
                text = partial(shift, node, role, term, ms, number)
                lines.append(timed(text, f"n{node}", role, term == split and step in (1, 2)))
        return lines

    def shift(node: int, role: str, term: int, ms: int, number: int, ahead: int) -> str:
        return line(node, role, term, ms + ahead, number)

    return write


def raft_states(random: Random, bug: bool) -> list[Line]:
    steps = [STARTS]
    split = random.randrange(2, 6)
    for term in range(1, 8):
        one, two, three = random.sample(range(3), 3)
        wrong = "leader" if bug and term == split else "follower"
        roles = [(one, "candidate"), (two, "follower"), (one, "leader"), (three, wrong)]
        steps += [f"{node} term={term} role={role} vote={one}" for node, role in roles]
    lines = []
    for text in print_script(" / ".join(steps)):
        _, _, event, server, term, *_ = text.split()
        lines.append(Line(text, server, event, event == "start" or term == f"term={split}"))
    return lines


def etcd_log(node: int, role: str, term: int, ms: int, number: int) -> str:
    message = f"8e9e05c52164694{node} became {role} at term {term}"
    return json.dumps(
        {"level": "info", "ts": clock(ms), "caller": "raft/raft.go:765", "msg": message}
    )


def etcd_raft_trace(node: int, role: str, term: int, ms: int, number: int) -> str:
    state = {"term": term, "vote": "0" if role == "follower" else str(node), "commit": 0}
    event = {
        "name": f"Become{role.title()}",
        "nid": str(node),
        "state": state,
        "role": f"State{role.title()}",
    }
    return json.dumps(
        {
            "ts": 1 + ms / 1000,
            "tag": "trace",
            "event": event | {"log": 0, "conf": [["1", "2", "3"], []]},
        }
    )


def ccf(node: int, role: str, term: int, ms: int, number: int) -> str:
    state = {
        "node_id": str(node),
        "leadership_state": role.title(),
        "current_view": term,
        "last_idx": 0,
    }
    return json.dumps(
        {
            "tag": "raft_trace",
            "msg": {"function": f"become_{role}", "state": state | {"commit_idx": 0}},
        }
    )


ETCD_RAFT_START = {
    "nid": 1, "seq": 1, "name": "init", "i": 0, "t": 0, "h": "", "ents": [{"i": 1, "t": 1, "h": ""}],
    "msg": {"to": 2, "from": 1, "term": 0, "type": "MsgApp", "index": 0, "logTerm": 0,
            "ents": [], "commit": 0, "reject": False},
}  # fmt: skip
PYSYNCOBJ_START = {
    "node": "n1", "seq": 1, "ts": 0, "name": "init", "to": "n2", "frm": "n2",
    "msg": {"type": "init", "term": 0, "last_log_index": 0, "last_log_term": 0, "prevLogIdx": 0, "prevLogTerm": 0,
            "entries": [], "commit_index": 0, "success": True},
}  # fmt: skip
"""These mappings require every column to occur."""


def etcd_raft(node: int, role: str, term: int, ms: int, number: int) -> str:
    row = {
        "nid": node,
        "seq": number,
        "name": "state",
        "role": f"State{role.title()}",
        "term": term,
        "commit": 0,
    }
    return json.dumps(row | {"plast": 0, "vote": 0 if role == "follower" else node})


def pysyncobj(node: int, role: str, term: int, ms: int, number: int) -> str:
    row = {
        "seq": number,
        "ts": ms * 10**6,
        "node": f"n{node}",
        "name": "state",
        "term": term,
        "role": role[0].upper(),
    }
    return json.dumps(
        row
        | {
            "vote": None if role == "follower" else f"n{node}",
            "commit": 1,
            "last": 1,
            "lastTerm": 0,
        }
    )


def zookeeper(node: int, role: str, term: int, ms: int, number: int) -> str:
    message = {
        "candidate": f"New election. My id = {node}, proposed zxid=0x{term - 1:x}00000000",
        "leader": (
            "Have quorum of supporters, sids: [1, 2]; starting up and setting last processed zxid: "
            f"0x{term:x}00000000"
        ),
        "follower": "FOLLOWING - LEADER ELECTION TOOK - 20 MS",
    }[role]
    return (
        f"{clock(ms)[:-1]} [myid:{node}] - INFO  [QuorumPeer[myid={node}]:Leader@100] - {message}"
    )


def raft_rs(node: int, role: str, term: int, ms: int, number: int) -> str:
    return (
        f'[{clock(ms)}] [INFO] [raft.rs:9] ["became {role} at term {term}"] [raft_id={node}] '
        "[region_id=2]"
    )


def kraft(node: int, role: str, term: int, ms: int, number: int) -> str:
    state = {"leader": "Leader", "candidate": "CandidateState", "follower": "Unattached"}[role]
    return (
        f"[{clock(ms)}] INFO [RaftManager id={node}] Completed transition to {state}(epoch={term}, "
        "retries=1)"
    )


def sentence(node: int, role: str, term: int, ms: int, number: int) -> str:
    return f"{clock(ms)} INFO [n{node}] became {role} at term {term}"


TEMPLATES = r"""[text]
pattern = '^(?<time>\S+Z) \w+ \[(?<node>\w+)\] (?<text>.*)'
[templates.text]
"became {role} at term {term}" = "role"
[event]
process = "node"
kind = { constant = "internal" }
time_ns = { column = "time", unit = "iso" }
"raft.role" = "role"
"raft.term" = "term"
[run]
claims = ["raft.election-safety", "raft.term-monotonic"]
"""


# Processes that pass messages around. The bug is a vector clock that forgets what it knew.


def ring(
    line: Callable[[int, str, int, dict[str, int], int], str], head: str = ""
) -> Callable[[Random, bool], list[Line]]:
    def write(random: Random, bug: bool) -> list[Line]:
        lines = []
        clocks = [dict[str, int]() for _ in range(3)]
        forgets = random.randrange(4, 9)
        for k in range(12):
            sender = k % 3
            receiver = (k + 1) % 3
            for node, kind, peer in ((sender, "send", receiver), (receiver, "receive", sender)):
                known = clocks[node]
                if kind == "receive":
                    known |= {
                        name: max(number, known.get(name, 0))
                        for name, number in clocks[sender].items()
                    }
                known[str(node)] = known.get(str(node), 0) + 1
                shown = (
                    {str(node): known[str(node)]}
                    if bug and (k, kind) == (forgets, "send")
                    else known
                )
                shows_bug = (k, kind) in ((forgets, "send"), (forgets - 1, "receive"))
                lines.append(Line(line(node, kind, peer, shown, k), str(node), kind, shows_bug))
        return [Line(head, spared=True), Line("", spared=True), *lines] if head else lines

    return write


def shiviz(node: int, kind: str, peer: int, vclock: dict[str, int], k: int) -> str:
    return f"{node} {json.dumps(vclock)} {kind}s message {k}"


def tlc(node: int, kind: str, peer: int, vclock: dict[str, int], k: int) -> str:
    ends = {"snd": node, "rcv": peer} if kind == "send" else {"snd": peer, "rcv": node}
    return json.dumps(
        {
            "event": "><"[kind == "receive"],
            "node": node,
            "pkt": {**ends, "msg": {"type": "pl"}, "vc": vclock},
        }
    )


def native_clocks(node: int, kind: str, peer: int, vclock: dict[str, int], k: int) -> str:
    return json.dumps(
        {
            "process": str(node),
            "kind": kind,
            "peer": str(peer),
            "message": f"m{k}",
            "vclock": vclock,
        }
    )


def traceparent(node: int, kind: str, peer: int, vclock: dict[str, int], k: int) -> str:
    return (
        f"{clock(10 * k + (kind == 'receive'))} service=s{node} {kind} "
        f"00-{'5b' * 16}-{k + 1:016x}-01"
    )


def perfetto(node: int, kind: str, peer: int, vclock: dict[str, int], k: int) -> str:
    return (
        json.dumps(
            {
                "ph": "sf"[kind == "receive"],
                "id": k,
                "pid": node,
                "ts": 10 * k + (kind == "receive"),
            }
        )
        + ","
    )


# Sessions of transactions. The bug is a transaction that misses its own write.


def transactions(
    lines_of: Callable[[int, int, int], list[str]], between: str
) -> Callable[[Random, bool], list[Line]]:
    def write(random: Random, bug: bool) -> list[Line]:
        lines = []
        wrong = random.randrange(2, 12)
        for k in range(1, 13):
            texts = lines_of(k // 4, k, k - (bug and k == wrong))
            lines += [Line(text, f"s{k // 4}", text[0], k in (wrong - 1, wrong)) for text in texts]
            lines += [Line(between, spared=True)] if between else []
        return lines

    return write


# A queue. The bug is an element that comes out twice.


def queue(random: Random, bug: bool) -> list[Line]:
    lines = [Line("# queue", spared=True)]
    again = random.randrange(3, 10)
    for k in range(1, 12):
        lines.append(Line(f"enq {k} {10 * k} {10 * k + 1}", "producer", "enq", k == again - 1))
        out = k - (bug and k == again)
        lines.append(
            Line(f"deq {out} {10 * k + 4} {10 * k + 5}", "consumer", "deq", k in (again - 1, again))
        )
    return lines


# A lock server. The bug is a grant to a second client.


def lock_server(random: Random, bug: bool) -> list[Line]:
    steps = []
    early = random.randrange(2, 7)
    for k in range(9):
        steps += [
            (k, "LOCK", "REQUEST"),
            (k, "LOCK", "RESPONSE"),
            (k, "RELEASE", "REQUEST"),
            (k, "RELEASE", "RESPONSE"),
        ]
    if bug:
        at = 4 * early
        steps[at - 2 : at + 2] = [*steps[at : at + 2], *steps[at - 2 : at]]
    return [
        Line(
            f"2026-03-04 10:00:00.{number:06} [main] INFO  StructuredLogger - : "
            f"MessageType={kind}, ClientID={k % 4}, LockID=0, TransactionType={what}, "
            f"TransactionID={2 * k + (what == 'RELEASE')}, "
            f"Result={'null' if kind == 'REQUEST' else 'SUCCESS'}, LockStatus=null, Message=null",
            f"c{k % 4}",
            what,
            k in (early - 1, early),
        )
        for number, (k, what, kind) in enumerate(steps)
    ]


LOGS = {
    "jepsen-edn": Log("jepsen-edn", per_event(edn)),
    "jepsen-json": Log("jepsen-edn", per_event(jepsen_json)),
    "jepsen-log": Log("jepsen-log", per_event(jepsen_log)),
    "tracekit-jsonl": Log("tracekit-jsonl", per_event(native)),
    "tracekit-jsonl-clocks": Log("tracekit-jsonl", ring(native_clocks)),
    "tracekit-csv": Log("tracekit-csv", per_event(native_csv, "process,kind,f,value,time_ns")),
    "etcd-history": Log("etcd-history", per_event(etcd_history)),
    "etcd-robustness": Log("etcd-robustness", per_call(robustness)),
    "mapped-jsonl": Log("", per_call(lambda call, ms: json.dumps(as_row(call, ms))), OPERATION),
    "mapped-pages": Log("", per_call(lambda call, ms: json.dumps({"items": [as_row(call, ms)]})), OPERATION),
    "mapped-csv": Log(
        "", per_call(lambda call, ms: "{who},{op},{v},{start},{end}".format(**as_row(call, ms)), "who,op,v,start,end"),
        "[csv]\n" + OPERATION,
    ),
    "mapped-text": Log(
        "", per_call(lambda call, ms: "{end} INFO [{who}] {op} value={v} since={start}".format(**as_row(call, ms))),
        TEXT + OPERATION,
    ),
    "mapped-templates": Log("", elections(sentence), TEMPLATES),
    "otlp-json": Log("otlp-json", per_call(lambda call, ms: json.dumps(spans.otlp(as_span(call, ms)))), SPANS),
    "jaeger-json": Log("jaeger-json", per_call(lambda call, ms: json.dumps(spans.jaeger(as_span(call, ms)))), SPANS),
    "zipkin-v2": Log("zipkin-v2", per_call(lambda call, ms: json.dumps(spans.zipkin_v2(as_span(call, ms)))), SPANS),
    "etcd-server-log": Log("etcd-server-log", elections(etcd_log)),
    "etcd-raft-trace": Log("etcd-raft-trace", elections(etcd_raft_trace)),
    "ccf-raft-trace": Log("ccf-raft-trace", elections(ccf)),
    "etcd-raft": Log("etcd-raft", elections(etcd_raft, ETCD_RAFT_START)),
    "pysyncobj": Log("pysyncobj", elections(pysyncobj, PYSYNCOBJ_START)),
    "raft-rs": Log("raft-rs", elections(raft_rs)),
    "kafka-kraft": Log("kafka-kraft", elections(kraft)),
    "zookeeper-log": Log("zookeeper-log", elections(zookeeper)),
    "raft-states": Log("raft-states", raft_states),
    "shiviz": Log("shiviz", ring(shiviz, r"^(?<host>\d) (?<clock>{.*}) (?<event>.*)")),
    "tlc-ndjson": Log("tlc-ndjson", ring(tlc)),
    "traceparent": Log("traceparent", ring(traceparent), can_fail=False),
    "perfetto": Log("perfetto", ring(perfetto, "["), can_fail=False),
    "awdit": Log("awdit", transactions(lambda s, k, read: [f"w 0 {k}", f"r 0 {read}"], "-----")),
    "plume": Log("plume", transactions(lambda s, k, read: [f"w(0,{k},{s},{k})", f"r(0,{read},{s},{k})"], "")),
    "dbcop-text": Log("dbcop-text", transactions(lambda s, k, read: [f"[x:={k} x=={read}]"], "")),
    "fastlin": Log("fastlin", queue),
    "lock-server": Log("lock-server", lock_server),
}  # fmt: skip
