"""The input chooses the checks: neither a claim nor a line that was left out makes a subject
optional.
"""

import tomllib
from dataclasses import replace

import pytest

import tracekit
from tests.laws.drafted import PROSE, STYLES, analyze, at, calls, election, like, planted
from tracekit.inputs.read.mappings.shipped import FORMATS

ALWAYS = {
    "f": "answered that the key basket is gone, deleted by itself",
    "smr.command": "has just executed whatever lay in slot 99",
    "raft.vote": "my vote goes elsewhere",
    "lamport": "woke up at logical time 0",
    "vclock": "woke up with vc=[0, 0, 0]",
}
NAMING = {
    "stale_read": "peeked at x",
    "split_decision": "trouble with tx-3",
    "other_command": "rewrote index 3",
}


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("name", PROSE)
def test_a_call_an_entry_a_vote_or_a_clock_that_is_left_out_prevents_a_pass(name, tmp_path):
    lines = planted(name)
    model = "bag" if name.startswith("job") else None
    harmless = like(lines[-1], "shutting down")
    assert analyze(tmp_path, {"run.log": [*lines, harmless]}, model=model).exit_code == 0
    for message in ALWAYS.values():
        result = analyze(tmp_path, {"run.log": [*lines, like(lines[-1], message)]}, model=model)
        is_left_out = result.trace.accounts[0].not_understood > 0
        assert result.exit_code != 0 or not is_left_out, message


@pytest.mark.slow
@pytest.mark.parametrize("story", NAMING)
def test_a_line_that_names_a_thing_of_the_run_prevents_a_pass_but_no_violation(story, tmp_path):
    for faulty, expected in ((False, 3), (True, 1)):
        lines = planted(f"{story} as python", faulty=faulty)
        assert (
            analyze(tmp_path, {"run.log": [*lines, like(lines[-1], NAMING[story])]}).exit_code
            == expected
        )


@pytest.mark.slow
def test_the_doubt_stays_with_the_check_that_would_read_the_line(tmp_path):
    files = {"run.log": [*election(), f"{at(5)} INFO [n1] {ALWAYS['smr.command']}"]}
    result = analyze(tmp_path, files)
    assert (result["raft.election-safety"].verdict, result["smr.slot-agreement"].verdict) == (
        "holds",
        "unknown",
    )
    assert analyze(tmp_path, files, checks="raft.election-safety").exit_code == 0


@pytest.mark.slow
def test_servers_may_repeat_a_call_or_its_replication(tmp_path):
    applied = [
        f"{at(1.0 + k * 0.6)} INFO [n{n}] applied key=cart value={k + 1}"
        for k in (0, 1)
        for n in (1, 2)
    ]
    assert analyze(tmp_path, {"run.log": sorted(calls(STYLES["pairs"]) + applied)}).exit_code == 0
    passed_on = [
        "received client request set x=1",
        "sending AppendEntries to n2 index=1",
        "received vote from n2",
    ]
    assert (
        analyze(
            tmp_path, {"run.log": election() + [f"{at(2)} INFO [n1] {text}" for text in passed_on]}
        ).exit_code
        == 0
    )


@pytest.mark.slow
def test_an_unused_column_that_names_another_key_prevents_a_pass(tmp_path):
    rows = [
        "client,op,key,value,start,end,onto",
        "a,put,x,1,1,2,",
        "a,put,y,2,3,4,x",
        "a,get,x,1,5,6,",
    ]
    assert analyze(tmp_path, {"run.csv": rows}).exit_code == 3


FIELDS = {
    "an entry in a table": [
        "node,term,role,index,command",
        "n1,1,leader,,",
        "n1,1,leader,7,a",
        "n2,1,follower,7,b",
    ],
    "an entry after a role": [
        f"{at(1)} [n1] [term 1] [LEADER] elected",
        f"{at(2)} [n1] [term 1] [LEADER] ran command x=1 at index 7",
        f"{at(3)} [n2] [term 1] [FOLLOWER] ran command x=2 at index 7",
    ],
    "a step of a transaction": [
        '{"node":"s2","txn":6,"msg":"could not write the prepare record"}',
        '{"node":"s1","txn":6,"msg":"committed"}',
        '{"node":"s2","txn":6,"msg":"committed"}',
    ],
}


@pytest.mark.slow
def test_a_clock_that_falls_beside_a_tables_locks_is_violated(tmp_path):
    rows = [
        f"{at(k)},w{k // 2},lock {'released' if k % 2 else 'acquired'},db,{9 - k}" for k in range(4)
    ]
    result = analyze(tmp_path, {"run.log": ["time,worker,event,lock,lamport", *rows]})
    assert [check.check for check in result.checks if check.violations] == ["clock.lamport"]
    assert result.exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize("what", FIELDS)
def test_a_line_that_is_only_partly_understood_prevents_a_pass(what, tmp_path):
    assert analyze(tmp_path, {"run.log": FIELDS[what]}).exit_code == 3


def test_no_shipped_mapping_turns_off_a_default_check():
    for known in FORMATS:
        claims = tomllib.loads(known.example).get("run", {}).get("claims")
        assert (
            claims is None or "defaults" in claims or all(claim.endswith(".*") for claim in claims)
        ), known.name


@pytest.mark.slow
@pytest.mark.parametrize("claims", [("raft.term-monotonic",), ("raft.term-monotonic", "defaults")])
def test_the_claim_of_the_defaults_requires_the_other_rules(claims, tmp_path):
    trace = analyze(tmp_path, {"run.log": election(two_leaders=True)}).execution.trace
    result = tracekit.analyze(replace(trace, run=replace(trace.run, claims=claims)))
    assert result.exit_code == ("defaults" in claims)
