"""A run keeps its verdicts when another tool saves it again: ours, a described one or a guessed one."""

import json
from functools import cache

import pandas as pd
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.laws.containers import as_csv, as_parquet
from tests.laws.saving import CLOCK_TRIPS, TRIPS
from tracekit.trace.parquet import to_table

pytestmark = pytest.mark.usefixtures("in_own_folder")

RUNS = {
    "raft": ("raft", None),
    "snapshot": ("chandy-lamport", None),
    "lost channel state": ("chandy-lamport", "lost-channel-state"),
    "register": ("abd", None),
    "transactions": ("txn-store", None),
    "commit": ("two-phase-commit", None),
}


def verdicts(source, **options):
    result = tracekit.analyze(source, **options)
    return {check.check: check.verdict for check in result.checks if check.required}


@cache
def reference(run):
    """Returns a run that declares only its components, which is all that its rows show."""
    protocol, mutant = RUNS[run]
    for seed in range(1, 40):
        trace = tracekit.simulate(protocol, mutant=mutant, seed=seed, operations=12)
        names = json.dumps(trace.processes[: trace.components])
        table = to_table(trace).replace_schema_metadata({"tracekit.processes": names})
        expected = verdicts(table)
        if set(expected.values()) - {"holds"} == ({"violated"} if mutant else set()):
            return table, expected
    raise AssertionError(f"no seed decides {run}")


@pytest.mark.sweep(slow=22)
@pytest.mark.parametrize("run", RUNS)
@pytest.mark.parametrize("trip", [*TRIPS, *CLOCK_TRIPS])
def test_a_reference_run_keeps_its_verdicts(run, trip):
    table, expected = reference(run)
    pq.write_table(table, "run.parquet")
    assert verdicts((TRIPS | CLOCK_TRIPS)[trip]("run.parquet", "copy")) == expected


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("trip", ["pandas Parquet", "pandas CSV", "DuckDB JSON"])
@pytest.mark.parametrize("run", ["snapshot", "lost channel state", "register"])
def test_a_file_for_each_process_names_the_components_of_the_others(run, trip):
    table, _ = reference(run)
    table = table.filter(pc.field("process") != "nemesis")
    table = table.drop_columns("peer") if run == "register" else table
    expected = verdicts(table)
    copies = []
    for process in table["process"].unique().to_pylist():
        pq.write_table(table.filter(pc.field("process") == process), "one.parquet")
        copies.append(TRIPS[trip]("one.parquet", process))
    assert verdicts(copies) == expected


def gossip(has_bug, spell):
    """The components are not in the order of the names, and only messages have a peer."""
    steps = [
        (1, "send", 3, "m1", [0, 0, 1]),
        (2, "local", None, None, [1, 0, 0]),
        (3, "recv", 1, "m1", [0, 1, 1]),
        (3, "send", 2, "m2", [0, 2, 1]),
        (2, "recv", 3, "m2", [2, 2, 0 if has_bug else 1]),
        (2, "send", 1, "m3", [3, 2, 0 if has_bug else 1]),
        (1, "recv", 2, "m3", [3, 2, 2]),
    ]
    names = ("node", "event", "peer", "msg_id", "vector_clock")
    rows = [dict(zip(names, (*step, spell(clock)), strict=True)) for *step, clock in steps]
    return rows, [
        "* => process={node} peer={peer} message={msg_id} vclock={vector_clock}",
        "event=send => send",
        "event=recv => receive",
        "event=local => event",
    ]


def listed_clocks(has_bug):
    return gossip(has_bug, list)


def float_clocks(has_bug):
    return gossip(has_bug, lambda clock: list(map(float, clock)))


def named_clocks(has_bug):
    return gossip(has_bug, lambda clock: {n: c for n, c in zip("231", clock, strict=True) if c})


def whole_logs(has_bug):
    """The entries have older terms than their rows, and a vote is a number with gaps."""
    first = {"term": 1, "command": "set x 1"}
    other = {"term": 1, "command": "set x 2"} if has_bug else first
    states = [
        (2, "follower", 0, None, 0, []),
        (1, "candidate", 1, 1, 0, []),
        (2, "follower", 1, 1, 0, []),
        (1, "leader", 1, 1, 0, []),
        (1, "leader", 1, 1, 0, [first]),
        (2, "follower", 1, 1, 0, [other]),
        (1, "leader", 1, 1, 1, [first]),
        (2, "follower", 1, 1, 1, [other]),
        (2, "candidate", 2, 2, 1, [other]),
        (1, "follower", 2, 2, 1, [first]),
        (2, "leader", 2, 2, 1, [other]),
        (2, "leader", 2, 2, 1, [other, {"term": 2, "command": "set y 1"}]),
    ]
    names = ("node", "role", "term", "voted_for", "commit_index", "log")
    return [dict(zip(names, state, strict=True)) for state in states], None


@pytest.mark.sweep(quick=1, slow=30)
@pytest.mark.parametrize("trip", TRIPS)
@pytest.mark.parametrize("has_bug", [False, True])
@pytest.mark.parametrize(
    ("make", "is_described"),
    [
        *((make, how) for make in (listed_clocks, float_clocks, named_clocks) for how in (0, 1)),
        (whole_logs, 0),
    ],
)
def test_a_table_with_other_names_keeps_its_verdict(make, is_described, has_bug, trip):
    rows, lines = make(has_bug)
    copy = TRIPS[trip](as_parquet(rows, "run"), "copy")
    assert tracekit.analyze(copy, lines=lines if is_described else None).exit_code == has_bug


@pytest.mark.slow
def test_a_damaged_cell_does_not_make_sentences_of_the_other_logs():
    rows, _ = whole_logs(has_bug=False)
    rows[0]["log"] = "<b>lost</b>"
    assert tracekit.analyze(as_csv(rows, "run")).exit_code == 3


@pytest.mark.sweep(slow=9)
@pytest.mark.parametrize("trip", TRIPS)
@pytest.mark.parametrize("run", ["snapshot", "lost channel state", "register", "raft"])
def test_a_foreign_column_adds_a_field_and_changes_no_other(run, trip):
    table, expected = reference(run)
    other_names = {"message": "msg_id", "vclock": "vector_clock"}
    table = table.rename_columns([other_names.get(name, name) for name in table.column_names])
    pq.write_table(table.replace_schema_metadata(None), "run.parquet")
    assert verdicts(TRIPS[trip]("run.parquet", "copy")) == expected


EVENTS = {"process": ["a", "b"], "seq": [0, 0], "kind": ["send", "receive"], "message": [1, 1]}


@pytest.mark.parametrize(
    ("column", "cells", "code", "cause"),
    [
        ("lamport", ["1.a", "2.b"], "TK104", "string, such as 1.a"),
        ("vclock", [[4, 4], [5, 5]], "TK106", "do not show which process raises which"),
    ],
)
def test_a_table_of_ours_is_refused_and_not_guessed(column, cells, code, cause):
    pq.write_table(pa.table(EVENTS | {column: cells}), "run.parquet")
    with pytest.raises(tracekit.TracekitError) as refusal:
        tracekit.analyze("run.parquet")
    assert refusal.value.code == code
    assert cause in refusal.value.found


def test_a_column_that_supplies_no_field_does_not_make_a_table_a_guess():
    table = pa.table(EVENTS | {"peer": ["b", "a"], "lamport": [1, 2], "note": ["x", "y"]})
    pq.write_table(table.drop_columns("message"), "run.parquet")
    (account,) = tracekit.read_trace(["run.parquet"]).accounts
    assert account.reader == "parquet"


def test_another_column_may_have_the_kinds_if_all_of_ours_are_internal():
    columns = {"kind": ["internal"] * 2, "event": ["send", "receive"], "lamport": [3, 1]}
    assert tracekit.analyze(pa.table(EVENTS | columns)).exit_code == 1


def calls(values):
    rows = []
    for number, (f, value) in enumerate(zip(("read", "write", "read"), values, strict=True)):
        for kind in ("invoke", "ok"):
            row = {"process": "a", "seq": len(rows), "kind": kind, "op": number, "f": f}
            rows.append(row | {"time_ns": len(rows), "value": value})
    return pd.DataFrame(rows)


def test_values_are_unquoted_only_beside_unnamed_lists():
    frame = calls(["null", "1", "1"])
    frame.to_json("plain.json", orient="records")
    frame.assign(vclock=[[seq + 1] for seq in frame.seq]).to_json("copy.json", orient="records")
    assert tracekit.read_trace("plain.json").get("value").at(2) == '"1"'
    copy = tracekit.read_trace("copy.json")
    assert copy.get("value").at(2) == "1"
    assert any('"1" is the number 1' in statement for statement in copy.inferred)


def test_a_value_that_may_be_quoted_twice_accuses_nobody():
    frame = calls(["null", "null", "null"]).assign(f="read")
    frame.loc[[2, 3], "value"] = None
    frame.to_json("run.json", orient="records")
    result = tracekit.analyze("run.json")
    assert result.exit_code == 3
    assert "quoted twice" in " ".join(str(result).split())


@pytest.mark.parametrize("orient", ["columns", "index", "split"])
def test_a_frame_that_is_one_json_object_is_named(orient):
    calls(["null", "1", "1"]).to_json("run.json", orient=orient)
    with pytest.raises(tracekit.TracekitError) as refusal:
        tracekit.analyze("run.json")
    assert 'orient="records"' in refusal.value.help


def test_an_index_that_pandas_saves_as_a_range_is_a_column():
    frame = calls(["null", "1", "1"]).drop(columns="time_ns")
    frame.index = pd.RangeIndex(10, 70, 10, name="time_ns")
    frame.to_parquet("run.parquet")
    assert "time_ns" not in pq.read_schema("run.parquet").names
    assert tracekit.read_trace("run.parquet").get("time_ns").array.tolist() == [*frame.index]
