"""A column that no check reads cannot leave a verdict standing that it could overturn."""

import json
import random
from dataclasses import replace
from pathlib import Path

import pandas as pd
import pytest

import tracekit
from tests.analysis.parts.compare import in_parts
from tests.inputs.read.descriptions.support import (
    ERROR,
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
)
from tests.support.examples import recording
from tracekit.trace.join import join

pytestmark = pytest.mark.usefixtures("in_own_folder")


@pytest.fixture
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def call(process, f, value, kind="ok", *, both=None, **response):
    """Returns the two rows of a call on x. `both` has the further columns of both."""
    common = {"process": process, "f": f, "key": "x", **(both or {})}
    argument = {} if f == "read" else {"value": value}
    return [
        {**common, "kind": "invoke", **argument},
        {**common, "kind": kind, "value": value, **response},
    ]


def leader(process, term, **columns):
    event = {"process": process, "kind": "internal", "name": "raft.become_leader"}
    return [{**event, "raft.term": term, **columns}]


def in_turn(*steps):
    rows = [row for step in steps for row in step]
    return [{**row, "time_ns": 1_000_003 * (position + 1)} for position, row in enumerate(rows)]


def judge(*steps, options=()):
    Path("run.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in in_turn(*steps)))
    return command("analyze", "run.jsonl", *options)


def read_of_failed_write(**response):
    return (
        call("ann", "write", 2),
        call("ann", "write", 1, "fail", **response),
        call("bob", "read", 1),
    )


@pytest.mark.parametrize(("column", "error", "right"), [
    ("error", "timeout", UNKNOWN),
    ("err", "context deadline exceeded", UNKNOWN),
    ("exception", "SocketTimeoutException", UNKNOWN),
    ("error_message", "connection reset by peer", UNKNOWN),
    ("status", 504, UNKNOWN),
    ("error", "permission denied", VIOLATED),
    ("error", "connect timed out", VIOLATED),
    ("error", "unknown key", VIOLATED),
    ("setting", "timeout", VIOLATED),
])  # fmt: skip
def test_a_failure_whose_response_was_lost_may_have_taken_effect(column, error, right):
    assert judge(*read_of_failed_write(**{column: error}))[0] == right


def test_a_timeout_excuses_no_other_violation_and_blocks_no_pass():
    start = (call("ann", "write", 1), call("ann", "write", 2))
    timeout = call("cy", "write", 3, "fail", error="timeout")
    assert judge(*start, timeout, call("bob", "read", 1))[0] == VIOLATED
    assert judge(*start, timeout, call("bob", "read", 2))[0] == HOLDS


@pytest.mark.parametrize("check", [(), ("consistency.linearizable",)])
def test_a_timeout_in_an_earlier_part_is_not_forgotten(check):
    refusals = [call("cy", "write", -n, "fail", error="denied") for n in range(1, 300)]
    writes = [call("ann", "write", n) for n in range(2, 40)]
    timeout = call("cy", "write", 1, "fail", error="timeout")
    judge(*refusals, timeout, *refusals[:20], *writes, call("bob", "read", 1))
    result = in_parts(tracekit.read_trace("run.jsonl"), 30, horizon=4, check=check)
    assert result.verdict == "unknown"


def test_the_advised_setting_decides():
    steps = read_of_failed_write(error="timeout")
    code, output = judge(*steps)
    setting = 'assume.ignored_columns = ["error"]'
    assert code == UNKNOWN and setting in output and "bob read 1 from x" in output
    Path("tracekit.toml").write_text(setting)
    assert judge(*steps)[0] == VIOLATED


@pytest.mark.parametrize("container", ["frame", "run.csv", "run.parquet"])
@pytest.mark.parametrize("steps", [
    read_of_failed_write(error="timeout"),
    (call("ann", "write", 1), call("bob", "read", None, result=1)),
    (leader("n1", 1, shard=1), leader("n2", 1, shard=2)),
])  # fmt: skip
def test_the_container_changes_nothing(steps, container):
    frame = pd.DataFrame(in_turn(*steps))
    frame.to_csv("run.csv", index=False)
    frame.to_parquet("run.parquet")
    result = tracekit.analyze(frame if container == "frame" else container)
    assert result.verdict == "unknown" and any(check.suspected for check in result.checks)


@pytest.mark.parametrize(("error", "right"), [("timeout", UNKNOWN), ("denied", VIOLATED)])
def test_a_mapping_need_not_name_the_error(error, right):
    Path("calls.csv").write_text(
        "who,what,data,how,why_error,t0,t1\n"
        "ann,write,2,ok,,10,20\n"
        f"ann,write,1,fail,{error},30,40\n"
        "bob,read,1,ok,,50,60\n"
    )
    Path("calls.toml").write_text(
        '[csv]\n[operation]\nprocess = "who"\nf = "what"\noutcome = "how"\n'
        'argument = { column = "data", when = { what = "write" } }\n'
        'answer = { column = "data", when = { what = "read" } }\n'
        'start = { column = "t0", unit = "ms" }\nend = { column = "t1", unit = "ms" }\n'
    )
    code, output = command("analyze", "calls.csv", "--from", "calls.toml")
    assert code == right, output


@pytest.mark.parametrize(("column", "word", "right"), [
    ("status", "error", UNKNOWN),
    ("http_status", 503, UNKNOWN),
    ("success", False, UNKNOWN),
    ("error", True, UNKNOWN),
    ("error", False, VIOLATED),
    ("status", 200, VIOLATED),
    ("status", "INFO", VIOLATED),
    ("level", "error", VIOLATED),
])  # fmt: skip
def test_a_status_may_contradict_a_success(column, word, right):
    status = {column: word}
    calls = (call("ann", "write", 1), call("ann", "write", 2, **status), call("bob", "read", 1))
    assert judge(*calls)[0] == right
    assert judge(leader("n1", 1), leader("n2", 1, **status))[0] == right


@pytest.mark.parametrize("column", ["result", "got"])
@pytest.mark.parametrize(("old", "new"), [(1, 2), ("red", "blue")])
def test_a_column_may_hold_the_results_of_reads(column, old, new):
    writes = (call("ann", "write", old), call("ann", "write", new))
    assert judge(*writes, call("bob", "read", None, **{column: new}))[0] == UNKNOWN
    assert judge(*writes, call("bob", "read", None, **{column: old}))[0] == VIOLATED


def test_a_pass_does_not_rest_on_an_invented_nil():
    early_read = call("bob", "read", None, result=1)
    assert judge(call("bob", "read", None), early_read, call("ann", "write", 1))[0] == UNKNOWN
    assert judge(call("bob", "read", None, result="ok"), call("ann", "write", 1))[0] == HOLDS


def test_a_column_beside_real_values_is_not_their_result():
    reads = (call("bob", "read", 1, result=1), call("bob", "read", None, result=1))
    assert judge(call("ann", "write", 1), *reads)[0] == VIOLATED


@pytest.mark.parametrize("seed", range(3))
def test_independent_stores_are_not_accused_but_a_stale_read_in_one_is(seed):
    choose = random.Random(seed).choice
    steps = []
    for value in range(1, 9):
        for zone, own in (("a", value), ("b", -value)):
            steps.append(call(choose(["ann", "bob"]), "write", own, both={"zone": zone}))
        steps.append(call(choose(["ann", "bob"]), "read", value, both={"zone": "a"}))
    assert judge(*steps)[0] == UNKNOWN
    assert judge(*steps, call("bob", "read", 1, both={"zone": "a"}))[0] == VIOLATED


@pytest.mark.parametrize(("column", "values", "right"), [
    ("ring", "abab", UNKNOWN),
    ("shard", "abba", UNKNOWN),
    ("ring", "aabb", VIOLATED),
    ("address", "abba", VIOLATED),
    ("id", "abcd", VIOLATED),
    ("level", "abab", VIOLATED),
])  # fmt: skip
def test_a_column_may_be_the_group_unless_it_is_unique_or_follows_the_process(
    column, values, right
):
    elections = zip(("n1", "n2", "n2", "n1"), (1, 1, 2, 2), values, strict=True)
    steps = [leader(process, term, **{column: value}) for process, term, value in elections]
    assert judge(*steps)[0] == right


@pytest.mark.parametrize(("line", "is_advised"), [
    ("get x: not found", True),
    ("get x -> <nil>", True),
    ("get x result=1", False),
    ("get x", False),
])  # fmt: skip
def test_nil_is_advised_only_for_a_line_that_says_so(line, is_advised):
    code, output = analyze(line, "get x => read")
    assert code == ERROR and ("value=nil" in output) == is_advised


def test_logs_join_although_only_one_ignores_a_column():
    first, second = (recording(f"{name} tick") for name in "ab")
    first = replace(first, run=replace(first.run, ignored_columns=("error",)))
    assert join([first, second]).run.ignored_columns == ("error",)
