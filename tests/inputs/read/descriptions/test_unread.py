"""Unmatched lines and unread fields put a verdict in doubt only if they show a sign of mattering."""

import random

import pytest

import tracekit
from tests.inputs.read.descriptions.support import HOLDS, UNKNOWN, VIOLATED, analyze, verdict
from tests.support.commands import run_here

STORE = (
    "{process} put {key} {value} => write took=0",
    "{process} get {key} {value} => read took=0",
)
LOCK = ("{process} acquired {lock} => grant", "{process} released {lock} => release")
LEADER = "{process} leads term {term} => leader"
STALE = "ann put x 1 / ann put x 2 / {} / bob get x 1"
LOST = "ann put x 1 / {} / bob get x nil"


@pytest.mark.parametrize(("line", "right"), [
    ("bob del x", UNKNOWN),
    ("bob frobs x", UNKNOWN),
    ("evicted x=1", UNKNOWN),
    ("DELETE /kv/x", UNKNOWN),
    ("ann applied a patch to x", UNKNOWN),
    ("bob del y", HOLDS),
    ("pool warmed up", HOLDS),
    ("n1 applied x=1", HOLDS),
    ("n1 applied x=1 from ann", HOLDS),
    ("replica-2 stored x", HOLDS),
    ("replica-2 forwarding x to n3", HOLDS),
    ("replica-2 applied delete x", UNKNOWN),
])  # fmt: skip
def test_a_line_that_names_a_key_prevents_a_pass(line, right):
    assert verdict(f"ann put x 1 / {line} / bob get x 1", *STORE) == right


def test_a_replica_may_apply_a_delete_that_is_described():
    log = "ann put x 1 / bob get x 1 / ann put x nil / n1 applied delete x"
    assert verdict(log, *STORE) == HOLDS


@pytest.mark.parametrize(("second", "right"), [("2", HOLDS), ("1", UNKNOWN), ("3", UNKNOWN)])
def test_each_write_may_have_a_second_line(second, right):
    log = f"ann put x 1 / ann wrote x=1 / ann put x 2 / ann wrote x={second} / bob get x 2"
    assert verdict(log, *STORE) == right


def test_a_row_names_a_key_in_the_column_of_keys():
    rows = "k,who,op,v / 7,a,put,1 / {},b,del,7 / 7,b,get,nil"
    lines = ("* => process={who} key={k} value={v} took=0", "op=put => write", "op=get => read")
    assert verdict({"run.csv": rows.format(7)}, *lines) == UNKNOWN
    assert verdict({"run.csv": rows.replace("del,7", "del,").format(8)}, *lines) == VIOLATED


@pytest.mark.parametrize("joint", ["/", ":", " "])
def test_a_line_may_name_a_key_that_is_made_of_two_fields(joint):
    key = f'key="{{tenant}}{joint}{{key}}"'
    lines = [f"{line.replace(' =>', ' in {tenant} =>')} {key}" for line in STORE]
    start = "a put x 1 in red / b get x 1 in red"
    assert verdict(start, *lines) == HOLDS
    assert verdict(f"{start} / b misses x in red", *lines) == UNKNOWN
    lost = f"{start} / {{}} / a put x 2 in blue / a put x 3 in blue / b get x nil in red"
    assert verdict(lost.format("b del x in red"), *lines) == UNKNOWN
    assert verdict(lost.format("b del y in red"), *lines) == VIOLATED


def test_a_line_may_name_a_lock_by_the_end_of_its_path():
    log = (
        "w1 acquired /l/db / {} expired / w2 acquired /l/db / w2 released /l/db / w1 released /l/db"
    )
    assert verdict(log.format("db"), *LOCK) == UNKNOWN
    assert verdict(log.format("cache"), *LOCK) == VIOLATED


def test_a_name_may_end_like_a_verb():
    assert verdict("ann put billing 1 / billing is gone / bob get billing 1", *STORE) == UNKNOWN


@pytest.mark.parametrize("key", ["7", "a"])
def test_a_number_or_a_small_word_names_a_key_only_after_a_verb(key):
    log = f"ann put {key} 1 / {{}} / bob get {key} 1"
    assert verdict(log.format(f"bob del {key}"), *STORE) == UNKNOWN
    assert verdict(log.format(f"waited {key} second"), *STORE) == HOLDS


@pytest.mark.parametrize(("log", "line", "right"), [
    (LOST, "cy del x", UNKNOWN),
    (LOST, "cy frobs x", UNKNOWN),
    (LOST, "cy fetch of x is slow", VIOLATED),
    (STALE, "cy del x", VIOLATED),
    (STALE, "cy writing 1 to x", UNKNOWN),
    (STALE, "cy writing 2 to x", VIOLATED),
    (STALE, "cy decrements x", UNKNOWN),
    ("{} / ann put x 0 / ann put x 1 / bob get x nil", "cy del x", VIOLATED),
    ("{} / ann put x 0 / ann put x 1 / bob get x nil", "cy del x timed out", UNKNOWN),
    ("ann put y 1 / ann put x 1 / {} / bob get x nil", "cy del y", VIOLATED),
])  # fmt: skip
def test_a_line_blocks_only_the_violations_that_it_could_remove(log, line, right):
    assert verdict(log.format(line), *STORE) == right


@pytest.mark.parametrize(("log", "right"), [
    ("w1 acquired db / lease of db expired / w2 acquired db / w2 released db", UNKNOWN),
    ("w1 acquired db / w2 waiting for db / w2 acquired db / w1 released db / w2 released db", VIOLATED),
    ("w1 acquired db / w2 acquired db / w1 released db / w2 released db / w3 dropped db", VIOLATED),
])  # fmt: skip
def test_a_line_may_have_ended_a_hold(log, right):
    assert verdict(log, *LOCK) == right


@pytest.mark.parametrize(("line", "right"), [
    ("n2 now leads the term 1", UNKNOWN),
    ("n1 applied index 1 cmd 7", UNKNOWN),
    ("n1 appended entry 4", UNKNOWN),
    ("n1 commit index is 4", UNKNOWN),
    ("n2 voted for n1", UNKNOWN),
    ("n1 sends heartbeat with commit 4", HOLDS),
    ("n2 requests a vote", HOLDS),
    ("n1 opened its log", HOLDS),
])  # fmt: skip
def test_evidence_about_the_subject_prevents_a_pass_unless_a_rule_is_named(line, right):
    log = f"n1 leads term 1 / {line} / n2 leads term 2"
    assert verdict(log, LEADER) == right
    if "leads" not in line:
        assert verdict(log, LEADER, options="--check raft.election-safety") == HOLDS
        assert verdict(log.replace("term 2", "term 1"), LEADER) == VIOLATED


@pytest.mark.parametrize("stamp", ["L={}", "[{}]", "{}"])
def test_a_line_with_the_clock_in_the_same_place_prevents_a_pass(stamp):
    start = f"{{process}} {stamp.format('{lamport}')}"
    lines = (f"{start} sends {{message}} => send", f"{start} gets {{message}} => receive")
    log = f"a {stamp.format(5)} sends m / b {stamp.format(6)} gets m"
    assert verdict(f"{log} / a {stamp.format(1)} thinks", *lines) == UNKNOWN
    assert verdict(f"{log} / the pool now has 4 threads", *lines) == HOLDS


@pytest.mark.parametrize(("served", "right"), [
    ("POST /x / POST /x", VIOLATED),
    ("got set x=1 / got set x=2", VIOLATED),
    ("got set x=1 / got set x=2 / got set x=1", UNKNOWN),
])  # fmt: skip
def test_a_server_that_only_repeats_each_write_explains_no_stale_read(served, right):
    logs = {"app.log": "ann put x 1 / ann put x 2 / bob get x 1", "web.log": served}
    assert verdict(logs, *STORE) == right


def test_one_log_may_name_the_keys_of_another(tmp_path):
    (tmp_path / "app.log").write_text("ann put x 1\nbob get x nil\n")
    (tmp_path / "janitor.log").write_text("removed x\n")
    paths = sorted(tmp_path.iterdir())
    lines = dict(line.split(" => ") for line in STORE)
    assert tracekit.analyze(paths[0], lines=lines).exit_code == 1
    assert tracekit.analyze(paths, lines=lines).exit_code == 3
    assert tracekit.analyze(paths, lines={**lines, "removed": "ignore"}).exit_code == 1


@pytest.mark.parametrize(("rest", "right"), [
    ("status=error", UNKNOWN),
    ("code=503", UNKNOWN),
    ('error="no quorum"', UNKNOWN),
    ("(timed out)", UNKNOWN),
    ("status=ok", VIOLATED),
    ("err=<nil>", VIOLATED),
    ("cached=false", VIOLATED),
])  # fmt: skip
def test_an_unread_failure_may_explain_a_stale_read(rest, right):
    assert verdict(f"ann put x 1 / ann put x 2 {rest} / bob get x 1", *STORE) == right


@pytest.mark.parametrize(("why", "right"), [("timed out", UNKNOWN), ("denied", VIOLATED)])
def test_a_failure_that_timed_out_may_have_taken_effect(why, right):
    lines = (
        "{process} tries {value} => call f=write",
        "{process} failed => fail",
        "{process} done => ok",
    )
    read = ("{process} asks => call f=read", "{process} sees {value} => ok")
    log = f"a tries 1 / a done / a tries 2 / a failed: {why} / b asks / b sees 2"
    assert verdict(log, *lines, *read) == right


def test_an_unread_flag_may_say_that_a_cas_failed():
    swap = "{process} cas {key} {old} {value} => cas took=0"
    assert verdict("a put x 1 / a cas x 5 6 swapped=false", STORE[0], swap) == UNKNOWN
    assert verdict("a put x 1 / a cas x 5 6 swapped=true", STORE[0], swap) == VIOLATED


@pytest.mark.parametrize(("word", "if_seen"), [("QUOTA_EXCEEDED", UNKNOWN), ("timeout", HOLDS)])
def test_a_column_that_only_reads_select_may_be_the_outcome_of_writes(word, if_seen):
    rows = f"who,op,v,result / a,put,1,OK / a,put,2,{word} / a,get,{{}},OK"
    lines = ("* => process={who} value={v} took=0", "op=put => write", "op=get result=OK => read")
    assert verdict({"run.csv": rows.format(1)}, *lines) == UNKNOWN
    assert verdict({"run.csv": rows.format(2)}, *lines) == if_seen


def test_a_value_may_have_leaked_from_another_tenant():
    log = "a put x 0 tenant=red / a put x 1 tenant=blue / b get x 1 tenant=red"
    assert verdict(log, *STORE) == UNKNOWN
    assert verdict("a put x 1 shard=1 / a put y 2 shard=2 / b get x 1 shard=1", *STORE) == HOLDS


def test_two_threads_of_one_process_may_hold_a_lock():
    steps = ("acquired db thread=t1", "acquired db thread=t2", "released db thread=t1")
    log = " / ".join(f"w1 {step}" for step in (*steps, "released db thread=t2"))
    log += " / w2 acquired db thread=t1 / w2 released db thread=t1"
    assert verdict(log, *LOCK) == UNKNOWN
    assert verdict(log.replace("t2", "t1"), *LOCK) == HOLDS


def test_an_unread_result_may_be_what_a_read_returned():
    assert verdict("a put x 1 / a put x 2 / b get x 2 result=1", *STORE) == UNKNOWN
    assert verdict("a put x 1 / a put x 2 / b get x 2 result=2", *STORE) == HOLDS


@pytest.mark.parametrize(
    ("name", "right"), [("tenant", UNKNOWN), ("realm", UNKNOWN), ("node", VIOLATED)]
)
def test_an_unread_field_may_be_a_part_of_the_key(name, right):
    calls = ("a put x 1 {}=red", "b put x 2 {}=blue", "b get x 1 {}=red", "a get x 2 {}=blue")
    log = " / ".join(call.format(name) for call in calls)
    assert verdict(log, *STORE) == right
    assert verdict(log, *STORE, f"* => note={{{name}}}") == VIOLATED
    assert verdict(log, *(f"{line} key={{{name}}}/{{key}}" for line in STORE)) == HOLDS


def test_a_field_across_which_reads_see_writes_is_not_a_key():
    log = "a put x 1 via=red / b get x 1 via=blue / b put x 2 via=red / a get x 1 via=blue"
    assert verdict(log, *STORE) == VIOLATED


def print_store(draw, *, has_bug):
    """Returns the lines of a sequential store, with calls that no template describes."""
    state = {}
    lines = []
    for value in range(1, 25):
        client, key = draw.choice(["ann", "bob"]), draw.choice("xy")
        action = draw.choice(["put", "get", "get", "del", "bump", "slow"])
        if action == "get":
            lines.append(f"{client} get {key} {state.get(key, 'nil')}")
        elif action == "del":
            state.pop(key, None)
            lines.append(f"{client} removed {key}")
        else:
            state[key] = value
            wordings = {"put": f"put {key} {value}", "bump": f"bumps {key}"}
            lines.append(f"{client} {wordings.get(action, f'timed out writing {value} to {key}')}")
    # The clients take turns at first, or their lines might look like buffered blocks.
    opening = ["ann put z 0", "bob put z 3", "ann put z 1", "bob get z 1", "ann put z 2"]
    return [*opening, *lines, f"bob get z {1 if has_bug else 2}"]


@pytest.mark.sweep(quick=2, slow=20)
@pytest.mark.parametrize("seed", range(200))
def test_undescribed_calls_neither_accuse_nor_hide_a_bug_on_another_key(seed):
    for has_bug, wrong in ((False, {VIOLATED}), (True, {HOLDS, UNKNOWN})):
        lines = print_store(random.Random(seed), has_bug=has_bug)
        assert verdict(" / ".join(lines), *STORE) not in wrong


@pytest.mark.slow
@pytest.mark.parametrize(("log", "code"), [
    (LOST.format("cy del x"), 3),
    (STALE.format("cy del x"), 1),
    ("ann put x 1 / bob get x 1 / bob get x: gone", 3),
    ("ann put x 1 / ann put x 2 status=error / bob get x 1", 3),
    ("ann put x 1 / ann put x 2 status=denied / bob get x 2", 3),
])  # fmt: skip
def test_a_converted_log_keeps_the_doubts_that_decide(log, code, tmp_path):
    (tmp_path / "app.log").write_text(log.replace(" / ", "\n") + "\n")
    options = [word for line in STORE for word in ("--line", line)]
    assert run_here(["convert", "app.log", *options, "-o", "run.parquet"], tmp_path).returncode == 0
    assert run_here(["analyze", "run.parquet"], tmp_path).returncode == code


def test_the_reason_quotes_the_line():
    _, output = analyze("ann put x 1 / bob get x 1 / bob lost track of x", *STORE)
    assert "such as run.log:3: bob lost track of x" in output
