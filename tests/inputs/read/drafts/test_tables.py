"""How a draft reads a table with plain names, and what keeps it from passing one."""

import json
from pathlib import Path

import pytest

import tracekit
from tests.support.guesses import accepting
from tracekit.cli.main import main

pytestmark = pytest.mark.slow

ELECTIONS = "node,event,term,index,note / n1,become_leader,1,, / n2,become_leader,2,,"
CLOCKS = [
    {"node": "a", "event": "send", "msg_id": "m1", "lamport": 1},
    {"node": "a", "event": "local", "lamport": 2},
    {"node": "b", "event": "recv", "msg_id": "m1", "lamport": 2},
]
STORE = "client,op,key,value,start,end / c1,write,x,1,0,1 / c1,write,x,2,2,3 / c2,read,x,{},4,5"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(table, name="run.csv"):
    """Writes rows with ` / ` between them as CSV, and anything else as JSON."""
    name = name if isinstance(table, str) else "run.json"
    text = table.replace(" / ", "\n") if isinstance(table, str) else json.dumps(table)
    Path(name).write_text(f"{text}\n", "utf-8")
    return name


def exit_code(table, **options):
    return tracekit.analyze(save(table), **options).exit_code


def run(capsys, *arguments):
    with pytest.raises(SystemExit) as exit_of:
        main(["analyze", *arguments])
    return exit_of.value.code, " ".join("".join(capsys.readouterr()).split())


# A guess passes only what it read.


@pytest.mark.parametrize(
    ("row", "unread"),
    [
        ("n2,log_append,2,,x=1", "log entries that are not read: the `log_append` rows"),
        ("n2,commit,2,,", "commits that are not read: the `commit` rows"),
        ("n1,vote_received,2,,", "votes that are not read: the `vote_received` rows"),
    ],
)
def test_unread_rows_of_the_subject_block_a_pass_and_are_named(row, unread, capsys):
    code, output = run(capsys, save(f"{ELECTIONS} / {row}"))
    assert code == 3
    assert unread in output
    with accepting(False):
        assert f"event={row.split(',')[1]} => " in run(capsys, "run.csv")[1]


@pytest.mark.parametrize(
    "label", ["heartbeat", "election_timeout", "append_entries", "request_vote"]
)
def test_heartbeats_timers_and_requests_block_nothing(label):
    assert exit_code(f"{ELECTIONS} / n2,{label},2,,") == 0


@pytest.mark.parametrize(
    "more",
    [
        {"log": ["x=1"]},
        {"log": [7, 8]},
        {"log": [2], "snapshot_index": 4},
        {"more": {"granted": True}},
    ],
    ids=["commands", "numbers above the term", "a compacted log", "a nested vote"],
)
def test_an_unread_list_or_nested_field_blocks_a_pass(more):
    rows = [{"node": f"n{term}", "role": "leader", "term": term} for term in (1, 2)]
    assert exit_code(rows) == 0
    assert exit_code([rows[0], rows[1] | more]) == 3


def test_a_snapshot_does_not_pass_on_its_total_while_its_transfers_are_unread():
    states = "a,record_state,,90,,200 / b,record_state,,100,,200 / b,channel_state,a,,10,"
    table = f"node,event,peer,balance,amount,total / {states} / a,channel_state,b,,0,"
    assert exit_code(table) == 0
    assert exit_code(f"{table} / a,debit,b,,10,") == 3


def test_entries_do_not_pass_on_their_terms_alone_if_no_leader_is_known():
    first = "n1,crowned,1,, / n1,append,1,1,a / n1,commit,1,1,"
    second = "n2,crowned,2,, / n2,append,2,1,b / n2,commit,2,1,"
    table = f"node,event,term,index,command / {first} / {second}"
    assert exit_code(table) == 3
    assert exit_code(table.replace("crowned", "elected")) == 1


def test_a_stamp_that_fits_no_send_blocks_a_pass():
    table = "node,event,peer,msg_lamport,lamport / a,send,b,,1 / b,recv,a,{},2"
    assert exit_code(table.format(1)) == 0
    assert exit_code(table.format(9)) == 3


@pytest.mark.parametrize(
    ("check", "code"), [("raft.election-safety", 0), ("raft.log-matching", 3), ("raft", 3)]
)
def test_a_named_check_decides_unless_the_unread_evidence_is_its_own(check, code):
    assert exit_code(f"{ELECTIONS} / n2,log_append,2,,x=1", check=check) == code


def test_read_names_the_unused_columns(capsys):
    rows = [row | {"cpu": 5, "place": {"rack": 1, "row": 2}} for row in CLOCKS]
    code, output = run(capsys, save(rows))
    assert code == 0
    assert "unused columns: cpu and place " in output


# A guess must fit the values.


def test_no_role_is_taken_from_inside_a_clock():
    rows = [
        {"who": "client", "event": "send", "vector_clock": {"client": 1, "server": None}},
        {"who": "server", "event": "recv", "vector_clock": {"client": 1, "server": 1}},
    ]
    result = tracekit.analyze(save(rows))
    assert result.execution.trace.processes == ("client", "server")
    assert result.exit_code != 1


def test_the_copies_of_a_broadcast_may_share_an_id():
    rows = "a,send,b,m1,1 / a,send,c,m1,2 / b,recv,a,m1,2 / c,recv,a,m1,{}"
    assert exit_code(f"node,event,peer,msg_id,lamport / {rows.format(3)}") == 0
    assert exit_code(f"node,event,peer,msg_id,lamport / {rows.format(1)}") == 1


def test_commits_that_contradict_each_other_never_pass_on_their_applies():
    rows = "n1,become_leader,1,, / n1,commit,1,1,a / n1,apply,1,1,a / n2,commit,1,1,{}"
    assert exit_code(f"node,event,term,index,command / {rows.format('a')}") == 0
    assert exit_code(f"node,event,term,index,command / {rows.format('b')}") == 3


def test_the_term_of_an_old_entry_or_a_stale_message_is_not_the_servers():
    rows = [
        "n1,become_leader,1,,, / n1,append,1,1,a, / n1,send,1,,,n2",
        "n2,become_follower,2,,, / n1,become_leader,2,,, / n2,recv,1,,,n1 / n2,append,1,1,a,",
    ]
    assert exit_code(" / ".join(["node,event,term,index,command,peer", *rows])) == 0


def test_the_term_of_a_commit_shows_that_a_later_leader_lost_its_entry():
    rows = "n1,become_leader,1,, / n1,propose,1,1,a / n2,become_leader,2,, / n1,commit,1,1,"
    assert exit_code(f"node,event,term,index,command / {rows} / n2,propose,2,1,b") == 1


def test_the_row_numbers_of_pandas_change_nothing():
    first = ["n1,become_leader,1,,", "n1,append,1,1,a"]
    second = ["n2,become_leader,2,,", "n2,append,2,1,b", "n1,truncate,2,1,", "n1,append,2,1,b"]
    rows = [*first, *second, "n2,commit,2,1,"]
    numbered = [f"{number},{row}" for number, row in enumerate(rows)]
    assert exit_code(" / ".join(["node,event,term,index,command", *rows])) == 0
    assert exit_code(" / ".join([",node,event,term,index,command", *numbered])) == 0


def test_a_proposal_may_be_followed_by_its_own_entry():
    rows = "n1,become_leader,1,, / n1,client_request,1,1,a / n1,append,1,1,a / n2,append,1,1,a"
    assert exit_code(f"node,event,term,index,command / {rows} / n1,commit,1,1,") == 0


def test_a_rejected_entry_is_not_taken_for_a_stored_one():
    rows = "n1,become_leader,1,,, / n1,append,1,1,a,true / n2,append,1,1,b,{}"
    assert exit_code(f"node,event,term,index,command,success / {rows.format('true')}") == 1
    assert exit_code(f"node,event,term,index,command,success / {rows.format('false')}") == 3


def test_commands_are_compared_although_a_no_op_has_none():
    rows = (
        "n1,become_leader,1,, / n1,append,1,1, / n1,append,1,2,a / n2,append,1,1, / n2,append,1,2,"
    )
    assert exit_code(f"node,event,term,index,command / {rows}a") == 0
    assert exit_code(f"node,event,term,index,command / {rows}b") == 1


@pytest.mark.parametrize(("between", "code"), [("revived", 3), ("heartbeat", 1)])
def test_an_unknown_row_may_be_the_restart_that_explains_a_replay(between, code):
    applies = "n1,apply,1,1,a / n1,apply,1,2,b"
    rows = f"n1,become_leader,1,, / {applies} / n1,{between},1,, / {applies} / n2,apply,1,1,a"
    assert exit_code(f"node,event,term,index,command / {rows}") == code


@pytest.mark.parametrize(
    "log",
    [
        lambda terms: terms,
        lambda terms: [0, *terms],
        lambda terms: [[term, f"c{term}"] for term in terms],
        lambda terms: [{"term": term, "index": k} for k, term in enumerate(terms, 1)],
    ],
    ids=["terms", "a placeholder", "pairs", "entries"],
)
@pytest.mark.parametrize(("later", "code"), [([1, 2], 0), ([2], 1)])
def test_whole_logs_are_compared(log, later, code):
    states = [
        ("n1", "leader", 1, [1], 0),
        ("n2", "follower", 1, [1], 0),
        ("n1", "leader", 1, [1], 1),
        ("n2", "leader", 2, later, 0),
    ]
    rows = [
        {"node": node, "role": role, "term": term, "log": log(terms), "commit_index": commit}
        for node, role, term, terms, commit in states
    ]
    assert exit_code(rows) == code


# Subjects add up.


def test_a_version_is_not_judged_as_the_clock_of_events():
    rows = "c1,write,x,1,5 / c1,write,y,2,6 / c1,read,x,1,5 / c1,read,x,1,5 / c2,read,y,2,6"
    assert exit_code(f"client,op,key,value,lamport / {rows}", expect="causal") == 0


def test_a_faulty_clock_is_found_beside_a_correct_store():
    rows = "a,write,x,1,,1 / a,write,x,2,,2 / a,send,,,m,3 / b,recv,,,m,1 / b,read,x,2,,2"
    result = tracekit.analyze(save(f"node,op,key,value,msg_id,lamport / {rows}"), expect="causal")
    assert [check.check for check in result.checks if check.violations] == ["clock.lamport"]


def test_states_that_are_not_read_block_a_pass():
    rows = "0,a,write,x,1, / 30,a,read,x,1, / 30,b,read,x,1,"
    table = f"time_s,node,event,key,value,blob / {rows}"
    assert exit_code(table, expect="eventual", settle="5s") == 0
    assert exit_code(f"{table} / 31,b,state,,,x:2", expect="eventual", settle="5s") == 3


def test_a_session_is_no_lock_if_a_store_is_expected():
    rows = "s1,acquire,, / s1,write,x,1 / s2,acquire,, / s2,read,x,1 / s1,release,, / s2,release,,"
    assert exit_code(f"session,event,key,value / {rows}", expect="causal") == 0


def test_a_folder_does_not_pass_without_one_of_its_tables(tmp_path, capsys):
    (tmp_path / "runs").mkdir()
    save(STORE.format(2), "runs/a.csv")
    save(STORE.format(2), "runs/b.csv")
    assert run(capsys, "runs", "--separate")[0] == 0

    save("who,what / c1,repriced / c2,quoted", "runs/c.csv")
    code, output = run(capsys, "runs", "--separate")
    assert code == 2
    assert "1 × what=quoted => VERB" in output


@pytest.mark.parametrize(("lamport", "code"), [(2, 0), (0, 1)])
def test_arrays_with_like_keys_are_one_table(lamport, code):
    assert exit_code({"a": CLOCKS[:2], "b": [CLOCKS[2] | {"lamport": lamport}]}) == code


def test_arrays_that_share_a_process_accuse_nobody():
    assert exit_code({"later": CLOCKS[1:], "earlier": CLOCKS[:1]}) == 3


@pytest.mark.parametrize(("name", "code"), [("hosts", 0), ("snapshots", 3)])
def test_another_array_is_named_and_blocks_a_pass_if_it_looks_like_evidence(name, code, capsys):
    got, output = run(capsys, save({"events": CLOCKS, name: [{"node": "a", "size": 1}]}))
    assert got == code
    assert f"unused array: {name}" in output


@pytest.mark.usefixtures("in_own_folder")
def test_an_unused_flag_may_say_that_a_cas_failed():
    Path("calls.csv").write_text(
        "client,op,key,expected,value,swapped,start_ms,end_ms\n"
        "c1,write,x,,1,,10,11\n"
        "c1,cas,x,1,2,true,20,21\n"
        "c2,cas,x,1,3,false,30,31\n"
        "c2,read,x,,2,,40,41\n"
    )
    result = tracekit.analyze("calls.csv")
    assert result.exit_code == 3 and "Does `swapped` say whether a cas succeeded?" in str(result)
