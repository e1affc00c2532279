"""A wrong guess gives UNKNOWN, and the gate that sees to it spares the verdicts that are plain."""

from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.descriptions.support import command
from tests.laws.containers import CONTAINERS, as_csv, as_json_lines
from tracekit.analysis.parts.sample import sample_of
from tracekit.inputs.read.drafts.gate.whole_run import find_read_of_write

pytestmark = [pytest.mark.usefixtures("in_own_folder"), pytest.mark.slow]


def leaders(*terms):
    return [
        {"node": f"n{k}", "event": "become_leader", "term": term} for k, term in enumerate(terms)
    ]


def locks(*steps):
    rows = [dict(zip(("worker", "event"), step.split(), strict=True)) for step in steps]
    return [row | {"lock": "a", "time_ms": 100 * k} for k, row in enumerate(rows)]


TURNS = [f"w{k % 2} lock_{did}" for k in range(4) for did in ("acquired", "released")]


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize("container", CONTAINERS)
@pytest.mark.parametrize(
    ("column", "cells"),
    [
        ("lamport", ["one", "two"]),
        ("vector_clock", ["1 and 0", "2 and 1"]),
        ("channel_state", [[1, 2], [3, 4]]),
        ("replica_state", [["a"], ["a", "b"]]),
        ("replica_state", [{"cart": "a"}, {"cart": "b"}]),
    ],
)
def test_no_pass_while_a_clock_or_a_state_is_unread(container, column, cells):
    rows = leaders(1, 2)
    assert tracekit.analyze(container(rows, "plain")).exit_code == 0
    file = container([row | {column: cell} for row, cell in zip(rows, cells, strict=True)], "run")
    result = tracekit.analyze(file)
    assert result.exit_code == 3 and f"`{column}`" in str(result)
    assert tracekit.analyze(file, check="raft.election-safety").exit_code == 0


@pytest.mark.parametrize(("read", "code"), [("nil", 3), ("2.5", 0), ("2.50", 0)])
def test_no_pass_for_a_store_unless_a_read_returns_what_was_written(read, code):
    rows = [
        {"client": "c1", "op": "put", "key": "x", "value": "2.5", "start_ms": 0, "end_ms": 9},
        {"client": "c2", "op": "get", "key": "x", "value": read, "start_ms": 1, "end_ms": 5},
    ]
    assert tracekit.analyze(as_csv(rows, "run")).exit_code == code


def test_the_sample_of_a_large_store_keeps_a_read_of_a_written_value():
    rows = []
    for step in range(200):
        is_seen = step == 77
        write = {"client": "c1", "op": "put", "key": "x", "value": step}
        read = {"client": "c2", "op": "get", "key": "x" if is_seen else "y"}
        read["value"] = step if is_seen else "nil"
        rows += [write, read]
    rows = [row | {"start_ms": 10 * k, "end_ms": 10 * k + 5} for k, row in enumerate(rows)]
    sample = sample_of(tracekit.read_trace(as_csv(rows, "run")), 4)
    assert len(sample) < 40 and find_read_of_write(sample)


def test_no_accusation_through_a_column_that_is_named_for_another_role():
    rows = [
        {"peer": "n1", "event": "send", "lamport": 5},
        {"peer": "n2", "event": "recv", "lamport": 6},
        {"peer": "n1", "event": "recv", "lamport": 2},
    ]
    file = as_csv(rows, "run")
    code, output = command("analyze", file)
    assert code == 3 and "`peer` is named like the other process" in output
    assert tracekit.analyze(file, lines="* => process={peer}").exit_code == 1


def test_no_accusation_through_values_that_are_named_like_a_sender():
    steps = [("put", "east"), ("put", "west"), ("get", "east")]
    rows = [{"client": "c1", "op": op, "key": "x", "origin": origin} for op, origin in steps]
    code, output = command("analyze", as_json_lines(rows, "run"))
    assert code == 3 and "`origin` is named like a sender" in output


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("container", CONTAINERS)
@pytest.mark.parametrize(("won", "code"), [(4, 3), (3, 1)])
def test_no_accusation_while_the_witness_has_another_column_for_its_role(container, won, code):
    rows = [row | {"new_term": term} for row, term in zip(leaders(3, 3), (3, won), strict=True)]
    assert tracekit.analyze(container(rows, "run")).exit_code == code


def test_an_unused_column_of_other_rows_withholds_nothing():
    rows = [{"node": "n2", "event": "become_follower", "term": 2, "new_term": 3}, *leaders(3, 3)]
    assert tracekit.analyze(as_json_lines(rows, "run")).exit_code == 1


def test_a_clock_from_before_the_event_withholds_nothing():
    steps = [("n1", "send", 4, 5), ("n2", "recv", 0, 1)]
    names = ("node", "event", "lamport_before", "lamport")
    rows = [dict(zip(names, step, strict=True)) | {"msg_id": "m1"} for step in steps]
    assert tracekit.analyze(as_csv(rows, "run")).exit_code == 1


@pytest.mark.parametrize("label", ["gave_up", "lock_gave_up"])
def test_no_accusation_through_a_second_label_with_the_same_meaning(label):
    rows = locks(*TURNS, "w0 lock_acquired", f"w1 {label}", "w0 lock_released")
    rows[-2]["waited_ms"] = 600
    file = as_csv(rows, "run")
    result = tracekit.analyze(file)
    assert result.exit_code == 3
    assert "were taken for the same thing" in " ".join(str(result).split())

    # A converted file does not forget that.
    assert command("convert", file, "-o", "saved.parquet")[0] == 0
    assert command("analyze", "saved.parquet")[0] == 3
    assert tracekit.analyze(tracekit.read_trace(file)).exit_code == 3
    assert tracekit.analyze(file, lines=f"event={label} => ignore").exit_code == 0


def test_a_violation_among_other_labels_stands():
    rows = locks("w1 gave_up", *TURNS, *TURNS[::2][:2], *TURNS[1::2][:2])
    rows[0]["waited_ms"] = 600
    assert tracekit.analyze(as_csv(rows, "run")).exit_code == 1


def test_no_accusation_if_a_second_label_for_recording_shifts_the_snapshots():
    snapshot = ["a state_saved", "a marker_out b", "b marker_in a", "b state_saved"]
    snapshot += ["b marker_out a", "a marker_in b", "a send b", "b recv a"]
    steps = ["a checkpoint_triggered", *snapshot] * 2
    rows = [dict(zip(("node", "event", "peer"), step.split(), strict=False)) for step in steps]
    file = as_json_lines(rows, "run")
    assert tracekit.analyze(file).exit_code == 3
    assert tracekit.analyze(file, lines="event=checkpoint_triggered => ignore").exit_code == 0


def test_no_pass_for_clocks_whose_sends_were_not_recognized():
    steps = [
        ("a", "flung", None, 1),
        ("a", "flung", None, 2),
        ("b", "recv", "a", 1),
        ("b", "recv", "a", 2),
    ]
    rows = [dict(zip(("node", "event", "src", "lamport"), step, strict=True)) for step in steps]
    code, output = command("analyze", as_csv(rows, "run"))
    assert code == 3 and "no recognized sends" in output


def test_a_violation_says_which_columns_and_labels_it_rests_on():
    file = as_csv([row | {"event": "became_leader"} for row in leaders(3, 3)], "run")
    (violation,) = tracekit.analyze(file).violations
    assert "process={node} term={term}; `became_leader` means leader" in violation.guess
    assert "edit the mapping that --accept saves" in violation.guess
    (stated,) = tracekit.analyze(file, lines="* => leader process={node} term={term}").violations
    assert not stated.guess


def test_guessed_templates_name_the_doubts_that_they_would_drop():
    Path("run.log").write_text("c1 writes 1 to x\nc1 writes 2 to x\nc1 reads 1 from x\n")
    _, output = command("analyze", "run.log", "-v")
    assert "still in doubt with these templates: no read returns a value" in output
