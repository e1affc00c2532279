"""Clocks in described logs: lines with several events, unlogged ticks and unnamed components."""

import json
from random import Random

import pytest

import tracekit
from tests.analysis.parts.compare import compare, outcomes
from tests.inputs.read.descriptions.support import command
from tests.support.case_manifests import FOLDERS

HOLDS, VIOLATED, UNKNOWN = 0, 1, 3
CLOCKS = ["lamport", "vclock"]
NAMES = ["n1", "n2", "n3"]
VERBS = {
    "writes": "write key=x value={step} took=0; read key=x value={step} took=0",
    "works": "event; event",
    "posts": "event; send message={step}",
    "takes": "event; receive message={got}",
    "relays": "receive message={got}; send message={step}",
    "trades": "send message={step}; receive message={got}",
}


def simulate(seed, actions, names=NAMES, steps=40, hub=None):
    """Returns the lines of a correct run, each of which ticks once."""
    random = Random(seed)
    lamport = dict.fromkeys(names, 0)
    vector = {name: [0] * len(names) for name in names}
    flying = []
    rows = []
    while len(rows) < steps:
        name = random.choice(names)
        action = random.choice(actions)
        row = {"process": name, "action": action, "step": len(rows), "got": "none"}
        if action in ("takes", "relays", "trades"):
            offered = [sent for sent in flying if sent["process"] != name]
            offered = [sent for sent in offered if hub in (None, name, sent["process"])]
            if not offered:
                continue
            sent = random.choice(offered)
            flying.remove(sent)
            lamport[name] = max(lamport[name], sent["lamport"])
            vector[name] = list(map(max, vector[name], sent["vclock"], strict=True))
            row |= {"got": sent["step"], "stamp": sent["vclock"]}
        lamport[name] += 1
        vector[name][names.index(name)] += 1
        rows.append(row | {"lamport": lamport[name], "vclock": list(vector[name])})
        if action in ("posts", "relays", "trades"):
            flying.append(rows[-1])
    return rows


def write(path, rows, clock, verbs=VERBS):
    """Writes the rows as JSON Lines, and returns their description."""
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    actions = dict.fromkeys(row["action"] for row in rows)
    lines = [f"{action} => {verbs[action]}" for action in actions]
    return [f"* => process={{process}} {clock}={{{clock}}}", *lines]


@pytest.fixture
def analyze(tmp_path):
    def analyze(rows, clock, verbs=VERBS, **settings):
        path = tmp_path / "run.jsonl"
        return tracekit.analyze(path, lines=write(path, rows, clock, verbs), **settings)

    return analyze


def only(rows, *fields, actions=VERBS):
    kept = ("process", "action", *fields)
    return [
        {name: row[name] for name in kept if name in row}
        for row in rows
        if row["action"] in actions
    ]


def until(rows, action):
    """Returns the rows up to the last with this action, and its process's row before that."""
    end = max(step for step, row in enumerate(rows) if row["action"] == action)
    earlier = [row for row in rows[:end] if row["process"] == rows[end]["process"]]
    return rows[: end + 1], earlier[-1]


def run_of(action, clock):
    rows = simulate(1, ["posts", "takes", action])
    return only(rows, "step", "got", clock)


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize("complete", [False, True])
@pytest.mark.parametrize("clock", CLOCKS)
@pytest.mark.parametrize("action", VERBS)
def test_a_line_ticks_once_for_all_its_events(action, clock, complete, analyze):
    assert analyze(run_of(action, clock), clock, complete=complete).exit_code == HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("clock", CLOCKS)
@pytest.mark.parametrize("action", ["writes", "works", "posts", "relays"])
def test_a_line_that_does_not_tick_is_one_violation(action, clock, analyze):
    rows, earlier = until(run_of(action, clock), action)
    if clock == "lamport":
        rows[-1][clock] = earlier[clock]
    else:
        rows[-1][clock][NAMES.index(earlier["process"])] -= 1
    check = "clock.lamport" if clock == "lamport" else "clock.vector"
    assert analyze(rows, clock, complete=True)[check].violations_total == 1


@pytest.mark.slow
@pytest.mark.parametrize("clock", CLOCKS)
@pytest.mark.parametrize("action", ["takes", "relays", "trades"])
def test_a_receive_must_merge_wherever_it_is_in_its_line(action, clock, analyze):
    rows = [
        {"process": "n1", "action": "posts", "got": "none", "lamport": 1, "vclock": [1, 0]},
        {"process": "n2", "action": action, "got": 0, "lamport": 1, "vclock": [0, 1]},
    ]
    rows = [row | {"step": step} for step, row in enumerate(rows)]
    assert analyze(only(rows, "step", "got", clock), clock).exit_code == VIOLATED


@pytest.mark.slow
def test_a_receive_at_the_end_of_its_line_must_not_know_too_much(analyze):
    rows, earlier = until(run_of("takes", "vclock"), "takes")
    rows[-1]["vclock"][NAMES.index(earlier["process"]) - 1] += 1
    assert analyze(rows, "vclock", complete=True).exit_code == VIOLATED


@pytest.mark.slow
def test_lines_that_send_must_tick_even_if_none_does(analyze):
    rows = [{"process": "n1", "action": "posts", "step": step, "lamport": 1} for step in range(6)]
    assert analyze(rows, "lamport").exit_code == VIOLATED


def test_a_recorded_place_in_the_code_is_not_a_shared_line(tmp_path):
    row = {"process": "a", "kind": "send", "lamport": 1, "source": "node.py", "line": 7}
    path = tmp_path / "run.jsonl"
    path.write_text("".join(json.dumps(row | {"message": step}) + "\n" for step in range(2)))
    assert tracekit.analyze(path).exit_code == VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "{process} sent {message} at {lamport} => send",
        "a sent {x} at {s}; a sent {y} at {t} => send message={x} lamport={s}; send message={y} lamport={t}",
    ],
)
def test_two_timestamps_in_one_line_must_each_tick(line, tmp_path):
    path = tmp_path / "run.log"
    path.write_text("a sent m1 at 1; a sent m2 at 1\n")
    assert tracekit.analyze(path, lines=[line]).exit_code == VIOLATED


@pytest.mark.slow
def test_lines_in_one_record_of_a_collector_must_each_tick(tmp_path):
    record = {"log": "a sent m1 at 1\na sent m2 at 1\n", "time": "2026-01-01T10:00:00Z"}
    path = tmp_path / "run.log"
    path.write_text(json.dumps(record | {"stream": "stdout"}) + "\n")
    line = "{process} sent {message} at {lamport} => send"
    assert tracekit.analyze(path, lines=[line]).exit_code == VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("suffix", ["parquet", "csv", "jsonl"])
def test_shared_lines_are_stored(suffix, tmp_path):
    log = tmp_path / "run.jsonl"
    path = tmp_path / f"stored.{suffix}"
    lines = write(log, run_of("relays", "lamport"), "lamport")
    options = [f"--line={line}" for line in lines]
    assert command("convert", str(log), "-o", str(path), *options)[0] == 0
    assert tracekit.analyze(path).exit_code == HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("clock", CLOCKS)
def test_split_runs_agree_on_shared_lines(clock, tmp_path):
    rows = only(simulate(2, list(VERBS), steps=80), "step", "got", clock)
    path = tmp_path / "run.jsonl"
    trace = tracekit.read_trace(path, lines=write(path, rows, clock))
    pairs = compare(trace.declaring(True, None), 20, 0)
    outcomes(pairs)
    assert any(pair.check.startswith("clock.") and pair.outcome == "equal" for pair in pairs)


RECEIPTS = {"takes": "receive stamp={stamp}", "posts": "send"}


def receipts(seed, names=NAMES):
    rows = simulate(seed, ["posts", "takes", "works"], names)
    return only(rows, "stamp", "vclock", actions=["takes"])


@pytest.mark.slow
@pytest.mark.parametrize("names", [NAMES, ["server", "bob", "ann"]])
@pytest.mark.parametrize("seed", range(5))
def test_receipts_are_judged_by_their_stamps(seed, names, analyze):
    rows = receipts(seed, names)
    assert analyze(rows, "vclock", RECEIPTS).exit_code == HOLDS
    other = names.index(rows[-1]["process"]) - 1
    rows[-1]["stamp"] = list(rows[-1]["stamp"])
    rows[-1]["stamp"][other] = rows[-1]["vclock"][other] + 1
    assert analyze(rows, "vclock", RECEIPTS).exit_code == VIOLATED


@pytest.mark.slow
def test_a_receipt_that_knows_more_than_its_stamp_does_not_pass(analyze):
    rows = receipts(0)
    rows[-1]["vclock"][NAMES.index(rows[-1]["process"]) - 1] += 1
    assert analyze(rows, "vclock", RECEIPTS).exit_code != HOLDS


@pytest.mark.slow
def test_a_receipt_that_does_not_pass_its_stamp_is_not_an_unlogged_tick(analyze):
    rows = [
        {"process": "n2", "action": "takes", "stamp": [1, 0], "vclock": [1, 1]},
        {"process": "n2", "action": "takes", "stamp": [2, 7], "vclock": [2, 7]},
    ]
    assert analyze(rows, "vclock", RECEIPTS).exit_code == UNKNOWN


@pytest.mark.slow
def test_a_stamp_beyond_a_log_that_has_all_other_sends_does_not_pass(analyze):
    rows = [
        {"process": "n1", "action": "posts", "vclock": [1, 0]},
        {"process": "n2", "action": "takes", "stamp": [1, 0], "vclock": [1, 1]},
        {"process": "n2", "action": "takes", "stamp": [9, 0], "vclock": [9, 2]},
    ]
    assert analyze(rows, "vclock", RECEIPTS).exit_code == UNKNOWN


@pytest.mark.slow
@pytest.mark.parametrize("clients", [2, 5, 11])
@pytest.mark.parametrize("position", [0, 1])
def test_components_take_the_order_that_explains_most_ticks(position, clients, analyze):
    names = [f"client{number}" for number in range(clients)]
    names.insert(position, "server")
    rows = simulate(0, ["posts", "takes"], names, steps=20 * clients, hub="server")
    rows = only(rows, "step", "got", "vclock")
    verbs = VERBS | {"casts": "send message={step} peer={peer}"}

    # The server ends with a multicast, whose second line does not tick.
    last = [row for row in rows if row["process"] == "server"][-1]
    vector = [count + (at == position) for at, count in enumerate(last["vclock"])]
    send = last | {"action": "casts", "vclock": vector}
    multicast = [send | {"step": 1000 + at, "peer": f"client{at}"} for at in range(2)]
    result = analyze(rows + multicast, "vclock", verbs)
    assert result.exit_code == HOLDS
    assert list(result.trace.processes) == names

    rows, earlier = until(rows, "takes")
    rows[-1]["vclock"] = [0] * len(names)
    rows[-1]["vclock"][names.index(earlier["process"])] = max(earlier["vclock"]) + 1
    result = analyze(rows, "vclock", verbs)
    assert result.exit_code == VIOLATED
    assert list(result.trace.processes) == names


@pytest.mark.slow
def test_components_are_ordered_even_if_receives_do_not_tick(analyze):
    rows = []
    for step in range(1, 5):
        rows.append({"process": "server", "action": "posts", "step": step, "vclock": [step, 0]})
        rows.append({"process": "client", "action": "takes", "step": step, "vclock": [step, 0]})
    verbs = {"posts": "send message={step}", "takes": "receive message={step}"}
    assert analyze(rows, "vclock", verbs).exit_code == HOLDS


NOTE_LINES = [
    "{process} steps L={lamport} => event",
    "{process} drops a message L={lamport} => event",
]


def log_with_notes(folder, notes):
    """A clock ticks thirty times, and is printed again after the ticks in `notes`."""
    lines = []
    for tick in range(1, 31):
        lines.append(f"a steps L={tick}")
        if tick in notes:
            lines.append(f"a drops a message L={tick}")
    path = folder / "run.log"
    path.write_text("\n".join(lines) + "\n")
    return path


@pytest.mark.slow
@pytest.mark.parametrize(("notes", "exit_code"), [({10, 20}, 0), ({10}, 1)])
def test_a_template_whose_lines_recur_and_never_tick_is_no_step(notes, exit_code, tmp_path):
    result = tracekit.analyze(log_with_notes(tmp_path, notes), lines=NOTE_LINES)
    assert result.exit_code == exit_code


@pytest.mark.slow
def test_a_guessed_restart_may_keep_the_clock_but_not_reset_it():
    keeps, resets = (
        FOLDERS[0] / name / "run.csv"
        for name in ("restart-keeps-the-clock", "control-restart-resets-the-clock")
    )
    assert tracekit.analyze(keeps).exit_code == 0
    assert tracekit.analyze(resets).exit_code == 1
