"""The textbook logs in many styles.

``python -m tests.inputs.read.drafts.textbook [FOLDER [NAME]]`` scores them.

A style prints one event as a line of text, a row or nothing. Its correct run must hold, and its
buggy run must violate the check that is named.
"""

import csv
import io
import json
import sys
import tempfile
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

import pyarrow as pa
import pyarrow.parquet as pq

import tracekit
from tests.inputs.read.drafts.runs import bank, clocks, raft, store

LAMPORT = "clock.lamport"
VECTOR = "clock.vector"
SNAPSHOT = "snapshot.chandy-lamport"
LINEARIZABLE = "consistency.linearizable"


class Style(NamedTuple):
    run: object
    bug: str
    check: str
    file: str  # with {p}, one for each process
    show: object
    head: str = ""


STYLES: dict[str, Style] = {}


def style(run, check, file, bug="yes", head=""):
    def register(show):
        STYLES[show.__name__] = Style(run, bug, check, file, show, head)

    return register


def write(name, folder, *, buggy, seed=1, parquet=False):
    """Writes a run in a style, and returns the files.

    With `parquet`, a style of rows is saved as Parquet.
    """
    chosen = STYLES[name]
    files = defaultdict(list)
    for event in chosen.run(seed, buggy and chosen.bug):
        shown = chosen.show(event)
        files[chosen.file.format(p=event.p)] += (
            shown if isinstance(shown, list) else [shown] if shown else []
        )
    folder.mkdir(parents=True, exist_ok=True)
    for file, rows in files.items():
        if parquet:
            names = dict.fromkeys(name for row in rows for name in row)
            pq.write_table(
                pa.table({n: [row.get(n) for row in rows] for n in names}),
                folder / f"{file}.parquet",
            )
        else:
            (folder / file).write_text(chosen.head + _text(file, rows))
    return sorted(folder / (file + ".parquet" * parquet) for file in files)


def _text(file, rows):
    if file.endswith(".csv"):
        table = csv.DictWriter(
            text := io.StringIO(), dict.fromkeys(name for row in rows for name in row)
        )
        table.writeheader()
        table.writerows(rows)
        return text.getvalue()
    return "".join(f"{row if isinstance(row, str) else json.dumps(row)}\n" for row in rows)


def at(ms):
    return f"10:15:{ms // 1000:02}.{ms % 1000:03}"


def some(**fields):
    return {name: value for name, value in fields.items() if value is not None}


def named(form, number, first=0):
    return None if number is None else form.format(number + first)


def tight(numbers, between=","):
    return between.join(map(str, numbers))


# Lamport timestamps


@style(clocks, LAMPORT, "events.jsonl")
def lamport_json(e):
    return some(pid=e.p, seq=e.seq, type=e.kind.upper(), msg=named("m{}", e.id), clock=e.lamport)


@style(clocks, LAMPORT, "events.csv")
def lamport_table_without_ids(e):
    peer = named("P{}", e.peer, 1)
    return {
        "Process": f"P{e.p + 1}",
        "Event": e.kind.title(),
        "Partner": peer,
        "Logical Time": e.lamport,
    }


@style(clocks, LAMPORT, "out.txt", head="Starting simulation with 3 processes\n")
def lamport_prose(e):
    if e.kind == "send":
        return f"Process {e.p} sent message to Process {e.peer}. Lamport clock: {e.lamport}"
    if e.kind == "receive":
        stamp = f"with timestamp {e.send.lamport}"
        return (
            f"Process {e.p} received message from Process {e.peer} {stamp}. "
            f"Lamport clock: {e.lamport}"
        )
    return f"Process {e.p} performed an internal event. Lamport clock: {e.lamport}"


@style(clocks, LAMPORT, "node{p}.log")
def lamport_file_for_each_process(e):
    what = {
        "send": f"SEND to=node{e.peer} id={e.id}",
        "receive": f"RECV from=node{e.peer} id={e.id}",
    }
    return f"2026-03-01 {at(e.ms)} INFO [LC={e.lamport}] {what.get(e.kind, 'LOCAL')}"


# Vector timestamps


@style(clocks, VECTOR, "trace.jsonl")
def vector_list(e):
    return some(proc=f"p{e.p}", action=e.kind, mid=e.id, other=named("p{}", e.peer), vc=e.vector)


NAMES = ("alice", "bob", "carol")


@style(clocks, VECTOR, "{p}.jsonl")
def vector_map_without_ids(e):
    if e.peer is None:
        ends = {}
    else:
        ends = {"to" if e.kind == "send" else "from": NAMES[e.peer]}
    clock = {name: n for name, n in zip(NAMES, e.vector, strict=True) if n}
    return {
        "time": f"2026-03-01T{at(e.ms)}Z",
        "host": NAMES[e.p],
        "event": e.kind,
        **ends,
        "timestamp": clock,
    }


@style(clocks, VECTOR, "run.csv")
def vector_as_json_text(e):
    clock = json.dumps(dict(zip("ABC", e.vector, strict=True)))
    kind = {"receive": "recv"}.get(e.kind, e.kind)
    return {
        "node_id": "ABC"[e.p],
        "seq": e.seq,
        "event_type": kind,
        "msg_id": named("m{}", e.id),
        "lamport_ts": e.lamport,
        "vts": clock,
    }


@style(clocks, VECTOR, "run.csv")
def vector_column_for_each_process(e):
    ends = {"send": (e.p, e.peer), "receive": (e.peer, e.p)}.get(e.kind, (None, None))
    row = {
        "step": e.ms,
        "process": f"P{e.p + 1}",
        "event": e.kind,
        "src": named("P{}", ends[0], 1),
        "dst": named("P{}", ends[1], 1),
    }
    return row | {f"vc_P{q + 1}": n for q, n in enumerate(e.vector)}


@style(clocks, VECTOR, "out.log")
def vector_prose(e):
    what = {
        "send": f"sends m{e.id} to {named('P{}', e.peer, 1)}",
        "receive": f"receives m{e.id} from {named('P{}', e.peer, 1)}",
    }
    return f"P{e.p + 1} {what.get(e.kind, 'does a local step')} with clock [{tight(e.vector)}]"


@style(clocks, VECTOR, "out.txt")
def vector_before_and_after(e):
    what = {"send": f"SEND -> Process {e.peer}", "receive": f"RECEIVE <- Process {e.peer}"}
    return f"[Process {e.p}] {what.get(e.kind, 'INTERNAL EVENT')} | VC: {e.before} -> {e.vector}"


# Chandy-Lamport


@style(bank, SNAPSHOT, "bank.jsonl", "omits")
def snapshot_json(e):
    row = {"node": f"N{e.p}"}
    if e.kind == "record":
        return row | {"event": "record_state", "balance": e.balance}
    if e.kind == "channel":
        return row | {
            "event": "channel_state",
            "from": f"N{e.peer}",
            "messages": [f"m{m.id}" for m in e.held],
        }
    peer = {"to" if e.kind == "send" else "from": f"N{e.peer}"}
    return row | some(
        event=e.kind, **peer, msg_id=f"m{e.id}", msg_type=e.what.upper(), amount=e.amount
    )


@style(bank, SNAPSHOT, "bank.csv", "wrong")
def snapshot_table(e):
    kind = {"record": "SNAPSHOT", "channel": "CHANNEL_STATE"}.get(
        e.kind
    ) or f"{e.kind[:4]}_{e.what}".upper()
    amount = sum(m.amount for m in e.held) if e.kind == "channel" else e.amount
    row = {
        "time": e.ms,
        "branch": e.p + 1,
        "event": kind.replace("RECE", "RECV"),
        "peer": named("{}", e.peer, 1),
    }
    return row | {
        "amount": amount,
        "balance": e.balance,
        "total": 300 if e.kind == "record" else None,
    }


@style(bank, SNAPSHOT, "out.txt", "overtakes")
def snapshot_prose(e):
    if e.kind == "record":
        return f"P{e.p} records its state: balance={e.balance}"
    if e.kind == "channel":
        return f"P{e.p} records channel P{e.peer}->P{e.p}: {[m.amount for m in e.held]}"
    what = "MARKER" if e.what == "marker" else f"${e.amount}"
    return (
        f"P{e.p} sends {what} to P{e.peer}"
        if e.kind == "send"
        else f"P{e.p} receives {what} from P{e.peer}"
    )


@style(bank, SNAPSHOT, "branch{p}.log", "omits")
def snapshot_file_for_each_process(e):
    if e.kind == "record":
        text = f"Recorded local state {e.balance} for snapshot 1"
    elif e.kind == "channel":
        text = (
            f"Channel from branch{e.peer} recorded for snapshot 1, in transit: "
            f"{sum(m.amount for m in e.held)}"
        )
    elif e.what == "marker":
        text = (
            f"Sent marker to branch{e.peer}"
            if e.kind == "send"
            else f"Received marker from branch{e.peer}"
        )
        text += " for snapshot 1"
    else:
        text = f"Transferred {e.amount} to" if e.kind == "send" else f"Received {e.amount} from"
        text += f" branch{e.peer}, balance is now {e.balance}"
    return f"2026/03/01 {at(e.ms)} {text}"


# Reads and writes


@style(store, LINEARIZABLE, "ops.jsonl")
def store_json(c):
    call = {"client": f"c{c.p}", "op": "PUT" if c.writes else "GET", "key": c.key, "value": c.value}
    return call | {"served_by": f"r{c.replica}", "start_ms": c.ms, "end_ms": c.ms + c.took}


@style(store, LINEARIZABLE, "ops.csv")
def store_table(c):
    call = {
        "timestamp": f"2026-03-01 {at(c.ms)}",
        "replica": f"replica-{c.replica}",
        "client_id": c.p,
    }
    return call | {
        "operation": "W" if c.writes else "R",
        "variable": c.key,
        "val": c.value,
        "latency_ms": c.took,
    }


@style(store, LINEARIZABLE, "client.log")
def store_prose(c):
    what = f"wrote {c.key}={c.value} to" if c.writes else f"read {c.key}={c.value} from"
    return f"[{at(c.ms + c.took)}] Client {c.p} {what} replica {c.replica} (took {c.took}ms)"


# Raft


@style(raft, "raft.election-safety", "raft.log", "leader")
def raft_prose(e):
    text = {
        "candidate": f"election timeout, starting election for term {e.term}",
        "follower": f"stepping down to follower in term {e.term}",
        "vote": f"granted vote to Node {e.peer} in term {e.term}",
        "leader": f"won the election and became LEADER for term {e.term}",
        "heartbeat": f"sending heartbeat to Node {e.peer}",
        "follows": f"following Node {e.peer} in term {e.term}",
        "commit": f"advanced commitIndex to {e.index}",
        "apply": f"applied entry {e.index}: {e.command}",
    }
    return f"{at(e.ms)} [Node {e.p}] {text[e.kind]}"


@style(raft, "raft.one-vote-per-term", "raft.jsonl", "vote")
def raft_json(e):
    kind = {"vote": "vote_granted", "follows": "append_entries"}.get(e.kind, e.kind)
    kind = "state_change" if kind == e.role else kind
    voted = e.peer if e.kind == "vote" else None
    return some(
        ts=e.ms,
        id=e.p,
        state=e.role.title(),
        currentTerm=e.term,
        event=kind,
        votedFor=voted,
        index=e.index,
    )


@style(raft, "smr.slot-agreement", "raft.log", "apply")
def raft_terse(e):
    text = {
        "vote": f"VOTE S{e.p} Granting Vote to S{e.peer} at T{e.term}",
        "heartbeat": f"TIMR S{e.p} Leader, checking heartbeats",
        "follows": f"TIMR S{e.p} Resetting ELT, received AppEnt T{e.term}",
        "commit": f"CMIT S{e.p} commitIndex={e.index}",
        "apply": f"APLY S{e.p} Applying index={e.index} cmd='{e.command}'",
    }
    return f"{e.ms:06} " + text.get(
        e.kind, f"TERM S{e.p} Converting to {e.kind.title()} at T{e.term}"
    )


# All of these, in other styles


@style(clocks, LAMPORT, "lab.txt")
def lamport_with_the_process_last(e):
    what = {"send": f"Msg {e.id} sent from proc", "receive": f"Message {e.id} recv at proc"}.get(
        e.kind, "Event in proc"
    )
    return (
        f"{what:25} {e.p + 1} ({3700 + 41 * e.p})   (LAMPORT_TIME={e.lamport}, "
        f"LOCAL_TIME=2026-03-01 {at(e.ms)})"
    )


@style(clocks, LAMPORT, "trace.csv")
def lamport_with_ends_only(e):
    sender, receiver = {"send": (e.p, e.peer), "receive": (e.peer, e.p)}.get(e.kind, (e.p, None))
    row = {
        "type": e.kind[0].upper(),
        "sender": NAMES[sender],
        "receiver": None if receiver is None else NAMES[receiver],
    }
    return row | {"msg_ts": e.send and e.send.lamport, "before": e.was, "after": e.lamport}


@style(clocks, VECTOR, "out.log", head="=== Vector clock demo ===\n")
def vector_from_go(e):
    def shown(vector):
        return "map[" + " ".join(f"{name}:{n}" for name, n in zip("ABC", vector, strict=True)) + "]"

    text = "tick"
    if e.kind == "send":
        text = f'sending "hello {e.id}" to {"ABC"[e.peer]}'
    elif e.kind == "receive":
        text = f'got "hello {e.id}" from {"ABC"[e.peer]} stamped {shown(e.send.vector)}'
    return f"2026/03/01 {at(e.ms)[:8]} node {'ABC'[e.p]}: {text}, clock is now {shown(e.vector)}"


@style(clocks, VECTOR, "events.json")
def vector_nested(e):
    message = None if e.id is None else {"uuid": f"{e.id * 7919:08x}", "peer": e.peer + 1}
    return {
        "rank": e.p + 1,
        "op": {"local": "compute"}.get(e.kind, e.kind),
        "message": message,
        "time": {"vector": e.vector, "wall": 1772360100 + e.ms / 1000},
    }


@style(
    bank,
    SNAPSHOT,
    "out.txt",
    "omits",
    head="".join(f"[Bank {p}] starting with balance 100\n" for p in range(3)),
)
def snapshot_noting_each_message(e):
    if e.kind == "record":
        lines = ["Initiating snapshot"] * (e.p == 0) + [
            f"Saved local state: ${e.balance}",
            "Broadcasting marker to all peers",
        ]
    elif e.kind == "channel":
        lines = [
            f"Stopped recording channel {e.peer} -> {e.p}, state = {[m.amount for m in e.held]}"
        ]
    elif e.what == "marker":
        lines = [f"Got marker from Bank {e.peer}"] * (e.kind == "receive")
    else:
        lines = [
            f"Sending ${e.amount} to Bank {e.peer}"
            if e.kind == "send"
            else f"Got ${e.amount} from Bank {e.peer}"
        ]
    return [f"[Bank {e.p}] {line}" for line in lines]


@style(bank, SNAPSHOT, "run.jsonl", "wrong")
def snapshot_with_clocks(e):
    row = {"pid": e.p, "vc": e.vector, "balance": e.balance}
    if e.kind == "record":
        return row | {"type": "take_snapshot", "snapshot_id": "s1"}
    if e.kind == "channel":
        held = [{"id": m.id, "amount": m.amount} for m in e.held]
        return row | {
            "type": "channel_recorded",
            "snapshot_id": "s1",
            "channel": f"{e.peer}->{e.p}",
            "recorded": held,
        }
    ends = (e.p, e.peer) if e.kind == "send" else (e.peer, e.p)
    body = {"kind": e.what, "id": e.id} | (
        {"amount": e.amount} if e.amount else {"snapshot_id": "s1"}
    )
    return row | {"type": e.kind, "src": ends[0], "dst": ends[1], "msg": body}


@style(bank, SNAPSHOT, "run.log", "overtakes")
def snapshot_in_pairs(e):
    if e.kind == "record":
        text = f"event=state_recorded tokens={e.balance}"
    elif e.kind == "channel":
        text = f"event=channel_closed from=n{e.peer} in_flight={sum(m.amount for m in e.held)}"
    else:
        text = f"event={e.what} dir={'out' if e.kind == 'send' else 'in'} peer=n{e.peer}"
        text += f" tokens={e.amount}" * bool(e.amount)
    return f"ts=2026-03-01T{at(e.ms)}Z level=info node=n{e.p} {text}"


@style(store, LINEARIZABLE, "client{p}.log")
def store_requests_and_replies(c):
    request = f"WRITE {c.key}={c.value}" if c.writes else f"READ {c.key}"
    reply = f"WRITE {c.key}={c.value} OK" if c.writes else f"READ {c.key} returned {c.value}"
    return [
        f"{at(c.ms)} sending {request} to server s{c.replica}",
        f"{at(c.ms + c.took)} {reply} (served by s{c.replica})",
    ]


@style(store, LINEARIZABLE, "history.txt")
def store_in_textbook_notation(c):
    return (
        f"t={c.ms}..{c.ms + c.took} P{c.p + 1}: {'W' if c.writes else 'R'}({c.key})={c.value} "
        f"@R{c.replica + 1}"
    )


@style(raft, "raft.election-safety", "server{p}.log", "leader")
def raft_with_the_state_in_front(e):
    text = {
        "candidate": "Timed out, requesting votes",
        "follower": "Saw a higher term",
        "vote": f"Voting for server{e.peer}",
        "leader": "Got a majority!",
        "heartbeat": "Sending heartbeats",
        "follows": f"Heartbeat from leader server{e.peer}",
        "commit": f"Committed up to {e.index}",
        "apply": f"Applying log[{e.index}] = {e.command!r}",
    }
    return (
        f"2026-03-01 {at(e.ms).replace('.', ',')} - raft - INFO - [term {e.term}] "
        f"[{e.role.upper()}] {text[e.kind]}"
    )


def judge(name, folder, seed=1, *, parquet=False):
    """Returns `right`, `wrong` (a false pass or a false alarm) or `undecided` for a style, with
    what was seen.
    """
    seen = []
    for buggy in (False, True):
        paths = write(
            name,
            folder / name / ("buggy" if buggy else "correct"),
            buggy=buggy,
            seed=seed,
            parquet=parquet,
        )
        try:
            result = tracekit.analyze(paths, accept=True)
        except tracekit.TracekitError as error:
            seen.append((2, error.code))
        else:
            seen.append(
                (
                    result.exit_code,
                    {c.check: str(c.verdict) for c in result.checks}.get(STYLES[name].check),
                )
            )
    if seen == [(0, "holds"), (1, "violated")]:
        return "right", seen
    return "wrong" if seen[0][0] == 1 or seen[1][0] == 0 else "undecided", seen


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        for name in (name for name in STYLES if sys.argv[2:] == [] or sys.argv[2] in name):
            for parquet in (False, True)[
                : 1 + STYLES[name].file.endswith((".csv", ".json", ".jsonl"))
            ]:
                verdict, seen = judge(
                    name, Path(sys.argv[1] if sys.argv[1:] else scratch), parquet=parquet
                )
                sys.stdout.write(f"{name + ' as Parquet' * parquet:50} {verdict} {seen}\n")
