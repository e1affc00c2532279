"""The same records give the same events and verdict in every container and order of columns."""

import random
from datetime import datetime, timedelta

import pytest

import tracekit
from tests.laws.containers import CONTAINERS, FILES, as_json_lines, shuffle_columns

pytestmark = [pytest.mark.usefixtures("in_own_folder"), pytest.mark.slow]


def moment(seconds):
    start = datetime.fromisoformat("2026-05-01T10:00:00")
    return (start + timedelta(seconds=seconds)).isoformat(timespec="milliseconds")


def election(has_bug):
    """Words of one column are the names and the values of others."""
    rows = []
    for term, leader in enumerate((1, 2, 3), 1):
        voter = leader % 3 + 1
        rival = voter % 3 + 1
        votes_twice = has_bug and term == 2
        rows += [
            {"node": leader, "event": "stand", "term": term},
            {"node": rival, "event": "stand", "term": term, "note": 'no "leader",\n\nevent=leader'},
            {"node": voter, "event": "vote", "term": term, "granted": True, "data": {"to": leader}},
            {
                "node": voter,
                "event": "vote",
                "term": term,
                "granted": votes_twice,
                "data": {"to": rival},
            },
            {"node": leader, "event": "leader", "term": term},
            {"node": voter, "event": "follows", "term": term, "leader": leader},
        ]
    return rows, [
        "* => process={node} term={term}",
        "event=stand => candidate",
        "granted=true event=vote => vote candidate={data.to}",
        "event=leader => leader",
    ]


def clocks(has_bug):
    rows = []
    for number in range(4):
        sender = number % 2 + 1
        tick = 4 * number + 1
        stamp = tick + 1 if has_bug and number == 3 else tick + 2
        rows += [
            {"pid": sender, "kind": "local", "clock": tick},
            {"pid": sender, "kind": "out", "clock": tick + 1, "peer": 3 - sender, "n": number},
            {"pid": 3 - sender, "kind": "in", "clock": stamp, "peer": sender, "n": number},
        ]
    return rows, [
        "* => process={pid} lamport={clock} peer={peer}",
        "kind=out => send message={pid}/{n}",
        "kind=in => receive message={peer}/{n}",
        "* => event",
    ]


def vectors(has_bug):
    rows = [
        {"who": "a", "what": "send", "id": "m1", "clock": {"a": 1}},
        {"who": "b", "what": "step", "clock": {"b": 1}},
        {"who": "b", "what": "got", "id": "m1", "clock": {"b": 2} if has_bug else {"a": 1, "b": 2}},
    ]
    return rows, [
        "* => process={who} vclock={clock} message={id}",
        "what=send => send",
        "what=got => receive",
        "what=step => event",
    ]


def store(has_bug):
    calls = [
        {"op": "get"},
        {"op": "cas", "arg": "tea,"},
        {"op": "put", "arg": "tea, "},
        {"op": "put", "arg": "jam", "error": "timeout"},
        {"op": "get", "error": "timeout"},
        {"op": "get", "out": "tea," if has_bug else "tea, "},
        {"op": "cas", "was": "tea, ", "arg": "rice"},
    ]
    rows = [
        {"client": f"c{at % 3}", "key": 7, "t0": 10 * at, "t1": 10 * at + 2.5, **call}
        for at, call in enumerate(calls)
    ]
    return rows, [
        "* => process={client} key={key} start_ms={t0} time_ms={t1} value={arg} err={error}",
        "op=put => write",
        "op=cas was= => cas old={was}",
        "op=cas => cas old={was}",
        "op=get => read result={out}",
    ]


def requests(has_bug):
    calls = [
        ("read", None, None),
        ("write", 1, None),
        ("write", 2, None),
        ("read", None, 2 - has_bug),
    ]
    rows = []
    for number, (f, argument, result) in enumerate(calls):
        rows += [
            {
                "Timestamp": moment(2 * number),
                "phase": 0,
                "id": number,
                "client": "a",
                "f": f,
                "v": argument,
            },
            {"Timestamp": moment(2 * number + 1), "phase": 1, "id": number, "v": result},
        ]
    return rows, [
        "phase=0 => call process={client} f={f} request={id} value={v}",
        "phase=1 => ok request={id} value={v}",
    ]


def commands(has_bug):
    rows = []
    for node in "ab":
        last = "y" if has_bug and node == "b" else "x"
        rows += [
            {"node": node, "type": "boot"},
            {"node": node, "type": "run", "slot": 0, "op": "put", "key": "x", "value": 5},
            {"node": node, "type": "run", "slot": 1, "op": "del", "key": last},
        ]
    return rows, ['type=run => apply process={node} index={slot}+1 command="{op} {key} {value}"']


def paxos(has_bug):
    rows = [{"node": node, "type": "boot"} for node in (1, 2, 3)]
    for ballot, value, earlier in ((1, 5, {}), (2, 5 + has_bug, {"had": 1, "had_value": 5})):
        rows += [{"node": node, "type": "promise", "n": ballot, **earlier} for node in (1, 2)]
        rows += [{"node": node, "type": "accept", "n": ballot, "v": value} for node in (1, 2)]
        rows.append({"node": ballot, "type": "learn", "v": value})
    return rows, [
        "* => process={node} instance=1",
        "type=learn => learn value={v}",
        "type=promise => promise ballot={n} last_ballot={had} last_value={had_value}",
        "type=accept => accept ballot={n} value={v} acceptors=3",
    ]


def lists(has_bug):
    rows = [{"who": "a", "op": "add", "item": item} for item in (1, 2)]
    seen = [2, 1] if has_bug else [1, 2]
    rows.append({"who": "b", "op": "list", "log": [{"item": item} for item in seen]})
    return rows, [
        "* => process={who} key=cart took=0",
        "op=add => append value={item}",
        "op=list => read value={log[].item}",
    ]


def locks(has_bug):
    """The rows are grouped by process, and only a column that no field names has their order."""
    holds = [("a", 0, 1), ("a", 4, 5), ("b", 2, 4.5 if has_bug else 3), ("b", 6, 7)]
    rows = [
        {"who": who, "created_at": moment(0), "what": what, "at": moment(at)}
        for who, start, end in holds
        for what, at in (("took", start), ("gave", end))
    ]
    return rows, ["* => process={who}", "what=took => grant", "what=gave => release"]


def newest_first(has_bug):
    """The order of the rows numbers the commands."""
    applied = [("a", "x"), ("b", "x"), ("a", "y"), ("b", "z" if has_bug else "y"), ("a", "z")]
    rows = [
        {"who": who, "created_at": moment(0), "what": "ran", "cmd": command, "logged": moment(at)}
        for at, (who, command) in enumerate(applied)
    ]
    return rows[::-1], ["what=ran => apply process={who} index={#} command={cmd}"]


STORIES = (election, clocks, vectors, store, requests, commands, paxos, lists, locks, newest_first)


def list_events(result):
    trace = result.execution.trace
    events = []
    for row in range(len(trace)):
        cells = {name: column.at(row) for name, column in trace.columns.items()}
        fields = {name: str(cell) for name, cell in cells.items() if cell is not None}
        fields["vclock"] = fields.get("vclock", "").replace(", 0]", "]")
        del fields["source"], fields["line"]
        events.append((trace.event(row), int(trace.kind[row]), fields))
    return sorted(events)


@pytest.mark.sweep(slow=23)
@pytest.mark.parametrize("has_bug", [False, True])
@pytest.mark.parametrize("story", STORIES)
@pytest.mark.parametrize("container", CONTAINERS)
def test_a_description_by_cells_reads_every_container_alike(container, story, has_bug):
    rows, lines = story(has_bug)
    expected = tracekit.analyze(as_json_lines(rows, "plain"), lines=lines)
    for seed in range(2):
        table = container(shuffle_columns(rows, random.Random(seed)), f"run{seed}")
        result = tracekit.analyze(table, lines=lines)
        assert result.exit_code == int(has_bug), str(result)
        assert list_events(result) == list_events(expected)


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("has_bug", [False, True])
@pytest.mark.parametrize("container", FILES)
def test_a_file_for_each_process_gives_the_same_verdict(container, has_bug):
    rows, lines = election(has_bug)
    rows.append({"node": 4, "event": "follows", "term": 1, "note": "saw event=leader"})
    files = [container([row for row in rows if row["node"] == n], f"n{n}") for n in (1, 2, 3, 4)]
    assert tracekit.analyze(files, lines=lines).exit_code == int(has_bug)


def orders(steps):
    """Five healthy orders, and a sixth with the given steps, joined with each order's own row."""
    rows = [{"service": "api", "what": "probe", "logged": moment(0)}]
    for number in range(6):
        own = steps if number == 3 else {0: "placed", 0.2: "charged", 0.4: "shipped"}
        order = {"orderId": 70 + number, "created_at": moment(10 * number), "status": "shipped"}
        for delay, what in own.items():
            service = "api" if what == "placed" else "worker"
            step = {"service": service, "what": what, "logged": moment(10 * number + delay)}
            rows.append(order | step | {"charged": 12, "card": {"ok": what != "declined"}})
    return rows


RULES = {
    "what=shipped only after what=charged": {0: "placed", 0.2: "shipped", 0.4: "charged"},
    "what=placed followed by what=shipped within 1s": {0: "placed", 0.2: "charged", 5: "shipped"},
    "charged at most once": {0: "placed", 0.2: "charged", 0.3: "charged"},
    "never service=worker card.ok=false": {0: "placed", 0.2: "declined"},
}


@pytest.mark.sweep(slow=5)
@pytest.mark.parametrize("direction", [1, -1])
@pytest.mark.parametrize("has_bug", [False, True])
@pytest.mark.parametrize("container", CONTAINERS)
def test_a_rule_reads_every_container_alike(container, has_bug, direction):
    for seed, (rule, broken) in enumerate(RULES.items()):
        rows = orders(broken if has_bug else {})[::direction]
        table = container(shuffle_columns(rows, random.Random(seed)), f"run{seed}")
        result = tracekit.analyze(table, per="order_id", rule=rule, complete=True)
        assert result.exit_code == int(has_bug), str(result)
        assert len(result.violations) == int(has_bug)
        assert result.ids.groups[0].steps == ("placed", "charged", "shipped")
        assert "a step's time is `logged`" in result.rests_on
