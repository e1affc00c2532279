"""A column that only looks like a clock, a process or a Raft log accuses nobody.

Its broken twin must not pass.
"""

import csv
import json
import random

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit

NODES = ("n1", "n2", "n3")
pytestmark = pytest.mark.slow


@pytest.fixture(params=["csv", "jsonl", "parquet"])
def judge(request, tmp_path):
    """Returns a function that gives the verdict on some rows, in each container."""

    def judge(rows, **options):
        path = tmp_path / f"run.{request.param}"
        names = list(dict.fromkeys(name for row in rows for name in row))
        if request.param == "parquet":
            pq.write_table(pa.table({one: [row.get(one) for row in rows] for one in names}), path)
        elif request.param == "jsonl":
            path.write_text("".join(f"{json.dumps(row)}\n" for row in rows))
        else:
            with path.open("w", newline="") as file:
                writer = csv.DictWriter(file, names)
                writer.writeheader()
                writer.writerows(rows)
        return tracekit.analyze(path, **options).verdict.value

    return judge


def exchange(messages=20):
    """Yields the rows of some messages, each with its send's position if it is a receive."""
    rng = random.Random(1)
    for number in range(messages):
        sender, receiver = rng.sample(NODES, 2)
        yield {"node": sender, "event": "send", "msg_id": f"m{number}"}, None
        yield {"node": receiver, "event": "recv", "msg_id": f"m{number}"}, 2 * number


def with_lamport(name="lamport"):
    rows = []
    times = dict.fromkeys(NODES, 0)
    for row, send in exchange():
        node = row["node"]
        times[node] = max(times[node], 0 if send is None else rows[send][name]) + 1
        rows.append(row | {name: times[node]})
    return rows


def with_hybrid(physical, counter, period):
    """Physical time advances after each `period` of events, and n1's is ahead."""
    rows = []
    clocks = dict.fromkeys(NODES, (0, 0))
    for k, (row, send) in enumerate(exchange()):
        node = row["node"]
        now = 1000 + 7 * (k // period) + 10 * (node == "n1")
        carried = (0, 0) if send is None else (rows[send][physical], rows[send][counter])
        time, count = max(clocks[node], carried)
        clocks[node] = (now, 0) if now > time else (time, count + 1)
        rows.append(row | dict(zip((physical, counter), clocks[node], strict=True)))
    return rows


def with_vectors(name, ticks_on_receipt=True):
    rows = []
    vectors = {node: dict.fromkeys(NODES, 0) for node in NODES}
    for row, send in exchange():
        own = vectors[row["node"]]
        if send is not None:
            own |= {node: max(own[node], rows[send][name][node]) for node in NODES}
        own[row["node"]] += send is None or ticks_on_receipt
        rows.append(row | {name: dict(own)})
    return rows


@pytest.mark.parametrize("period", [1, 4, 12])
@pytest.mark.parametrize(
    "names",
    [
        "wall logical",
        "hlc.physical_ns hlc.logical",
        "l c",
        "pt lc",
        "hlc_l hlc_c",
        "hlc_physical hlc_logical",
        "clock counter",
        "ts count",
        "logical_time counter",
        "clock_wall clock_count",
        "wallTime logicalTime",
        "lt c",
        "time clk",
    ],
)
def test_half_of_a_hybrid_clock_is_not_accused(judge, names, period):
    assert judge(with_hybrid(*names.split(), period)) != "violated"


@pytest.mark.parametrize("name", ["clock", "lamport", "logical", "lc"])
def test_a_lamport_clock_that_ignores_the_tick_of_receives_is_accused(judge, name):
    rows = with_lamport(name)
    assert judge(rows) == "holds"
    assert judge([row | {name: k // 2 + 1} for k, row in enumerate(rows)]) == "violated"


def test_a_lamport_clock_that_stays_at_zero_is_accused(judge):
    assert judge([row | {"lamport": 0} for row in with_lamport()]) == "violated"


@pytest.mark.parametrize("as_list", [False, True])
@pytest.mark.parametrize(
    "name",
    ["version_vector", "vv", "vc", "clock", "vector", "version", "vclock", "deps", "seen"],
)
def test_a_vector_that_never_ticks_on_receipt_is_not_accused(judge, name, as_list):
    def hold_last_update_back(rows):
        before = next(row for row in rows[-2::-1] if row["node"] == rows[-1]["node"])
        rows[-1][name] = before[name]
        return [row | {name: list(row[name].values())} for row in rows] if as_list else rows

    assert judge(hold_last_update_back(with_vectors(name, False))) == "unknown"
    assert judge(hold_last_update_back(with_vectors(name))) != "holds"


@pytest.mark.parametrize("name", ["msg_id", "TraceID", "msg_no", "term", "id"])
def test_a_column_with_another_role_is_no_lamport_clock(judge, name):
    rows = [{"node": row["node"], "event": row["event"]} for row, _ in exchange()]
    assert judge([row | {name: k // 2 + 1} for k, row in enumerate(rows)]) != "violated"


def test_an_unreadable_cell_does_not_drop_a_lamport_clock(judge):
    pairs = zip(with_vectors("vector_clock"), with_lamport(), strict=True)
    rows = [row | {"lamport": str(other["lamport"])} for row, other in pairs]
    rows[4]["lamport"] = "n/a"
    assert judge(rows) != "violated"
    rows[-1]["lamport"] = "1"
    assert judge(rows) == "violated"


@pytest.mark.parametrize("name", ["process_id", "procId", "site_name"])
def test_the_id_of_a_process_wins_over_its_peer(judge, name):
    rows = with_lamport()
    peers = [rows[k ^ 1]["node"] for k in range(len(rows))]
    rows = [{name: row.pop("node"), "peer": peers[k], **row} for k, row in enumerate(rows)]
    assert judge(rows) == "holds"


def test_a_lamport_clock_beside_a_lock_is_checked(judge):
    rows = []
    for row in with_lamport():
        rows.append(row)
        if row["event"] == "recv":  # These rows show the time of an earlier request.
            own = {"node": row["node"], "lamport": 1}
            rows += [own | {"event": "enter_cs"}, own | {"event": "exit_cs"}]
    assert judge(rows) == "holds"
    rows[-3]["lamport"] = 2
    assert judge(rows) == "violated"


@pytest.mark.parametrize("calls", ["GenerateTicket Idle", "put get", "acquire_lock release_lock"])
def test_a_row_with_a_vector_clock_is_an_event_whatever_its_kind(judge, calls):
    rows = []
    for k, (row, send) in enumerate(exchange(6)):
        rows.append(row | {"send": send and 5 * send // 2})
        if send is not None:
            own = {"node": row["node"], "key": "x", "value": k} if calls == "put get" else {}
            rows += [own | {"node": row["node"], "event": call} for call in calls.split()]
            rows.append({"node": row["node"], "event": "Bookkeeping"})
    vectors = {node: dict.fromkeys(NODES, 0) for node in NODES}
    for row in rows:
        own = vectors[row["node"]]
        if (send := row.pop("send", None)) is not None:
            own |= {node: max(own[node], rows[send]["vc"][node]) for node in NODES}
        own[row["node"]] += 1
        row |= {"vc": dict(own)} | ({"TraceID": 4400} if "Ticket" in calls else {})

    assert judge(rows) == "holds"
    last = rows[-1]
    last["vc"] = {node: count * (node == last["node"]) for node, count in last["vc"].items()}
    assert judge(rows) != "holds"


@pytest.mark.parametrize(
    "spelling",
    [
        "n1={},n2={},n3={}",
        "n1={} n2={} n3={}",
        "a={} b={} c={}",
        "n1->{}, n2->{}, n3->{}",
        "[(n1,{}),(n2,{}),(n3,{})]",
        "n1: {}, n2: {}, n3: {}",
        "{} / {} / {}",
    ],
)
def test_several_numbers_after_one_label_are_no_lamport_time(tmp_path, spelling):
    rows = with_vectors("clock")
    log = tmp_path / "run.log"
    lines = (
        f"{row['node']} {row['event']} {row['msg_id']} clock {spelling.format(*row['clock'].values())}\n"
        for row in rows
    )
    log.write_text("".join(lines))
    assert tracekit.analyze(log).verdict.value != "violated"


def test_a_constant_host_loses_to_names_that_vary(judge):
    leaders = [{"event": "become_leader", "term": term, "host": "localhost"} for term in (1, 2, 2)]
    assert judge([row | {"id": NODES[k]} for k, row in enumerate(leaders)]) == "violated"
    # These ids number the lines of one server, which prints its victory twice.
    assert judge([row | {"id": k} for k, row in enumerate(leaders)]) != "violated"


def states(log=lambda terms: {"log": terms}, last=(1, 1, 1, 2)):
    """n1 commits three entries, and then n2 leads with the log `last`."""
    steps = [("n1", "leader", 1, 0, [])]
    for size in (1, 2, 3):
        steps += [("n1", "leader", 1, size - 1, [1] * size)]
        steps += [("n2", "follower", 1, size - 1, [1] * size)]
    steps += [("n1", "leader", 1, 3, [1, 1, 1]), ("n2", "leader", 2, 2, list(last[:-1]))]
    steps += [("n2", "leader", 2, 2, list(last))]
    names = ("node", "role", "term", "commit_index")
    return [dict(zip(names, step, strict=False)) | log(step[-1]) for step in steps]


def test_a_placeholder_may_have_the_term_minus_one(judge):
    def log(terms):
        return {"log": [-1, *terms]}

    assert judge(states(log)) == "holds"
    assert judge(states(log, last=(1, 1, 2))) == "violated"


@pytest.mark.parametrize("length", ["log_len", "last_index", "logSize", "nothing"])
@pytest.mark.parametrize("name", ["log", "terms"])
def test_a_log_that_its_row_contradicts_is_unread(judge, name, length):
    def log(terms):
        return {name: terms[-2:], length: len(terms)}

    assert judge(states(log)) == "unknown"
    assert judge(states(log, last=(1, 1, 2))) != "holds"


def test_a_log_beside_its_length_is_read(judge):
    def log(terms):
        return {"log": terms, "log_len": len(terms)}

    assert judge(states(log)) == "holds"
    assert judge(states(log, last=(1, 1, 2))) == "violated"


def steps(first=1, recipient=None, overwrites=False):
    """n1 commits two entries, and then n2 leads and commits a third."""
    rows = []
    for node, term, indexes in (("n1", 1, (1, 2)), ("n2", 2, (3 - overwrites,))):
        own = {"node": node, "term": term}
        rows.append(own | {"event": "become_leader"})
        entries = [
            own | {"event": "append", "index": index + first - 1, "command": f"x={term}{index}"}
            for index in indexes
        ]
        rows += entries
        for other in (other for other in NODES if other != node):
            rows += [one | {recipient or "node": other} for one in entries]
        rows.append(own | {"event": "commit", "index": indexes[-1]})
    return rows


@pytest.mark.parametrize("recipient", ["to", "dst", "peer"])
def test_an_entry_with_a_recipient_does_not_change_the_own_log(judge, recipient):
    assert judge(steps(recipient=recipient)) == "holds"
    assert judge(steps(recipient=recipient, overwrites=True)) != "holds"


def test_commits_that_count_entries_leave_the_log_unread(judge):
    assert judge(steps()) == "holds"
    assert judge(steps(overwrites=True)) == "violated"
    assert judge(steps(first=0)) == "unknown"
    assert judge(steps(first=0, overwrites=True)) == "unknown"


@pytest.mark.parametrize(("label", "verdict"), [("boot", "unknown"), ("status", "violated")])
def test_a_label_that_begins_each_log_may_be_a_restart(judge, label, verdict):
    rows = [{"node": node, "event": "boot", "commit_index": 0} for node in NODES]
    for index in (1, 2, 3):
        rows += [{"node": node, "event": "status", "commit_index": index} for node in NODES]
    rows.append({"node": "n2", "event": label, "commit_index": 0})
    rows = [row | {"role": "follower", "term": 1} for row in rows]
    assert judge(rows, complete=True, check=["raft.commit-index-monotonic"]) == verdict


@pytest.mark.parametrize("clock", ["wall={l} logical={c}", "pt={l} lc={c}", "clock {l}/{c}"])
def test_half_of_a_hybrid_clock_in_prose_is_not_accused(tmp_path, clock):
    line = f"{{node}} {{event}} {{msg_id}} {clock}\n"
    log = tmp_path / "run.log"
    log.write_text("".join(line.format(**row) for row in with_hybrid("l", "c", 1)))
    assert tracekit.analyze(log).verdict.value != "violated"
