"""A description that is wrong, or that does not fit the log, never gives a pass."""

import json
from pathlib import Path

import jsonschema
import pytest

import tracekit
from tests.inputs.read.descriptions.support import (
    ERROR,
    HOLDS,
    LEADER,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
    verdict,
    write,
)

VOTE = "{process} voted for {candidate} ... term {term} => vote"
WON = "won {term} => leader"


@pytest.mark.sweep(quick=4)
@pytest.mark.parametrize(("log", "lines", "phrases"), [
    ("a", ["a leads"], ["TK211", "TEMPLATE => VERB"]),
    ("a", ["a => leeder"], ["unknown verb `leeder`", "did you mean: leader"]),
    ("a", ["a => paxos.learned"], ["paxos.learn,"]),
    ("a", ["{process} leads => leader"], ["needs the field `term`", "header"]),
    ("a", ["{proces} won {term} => leader"], ["no field `proces`", "write `process`"]),
    ("a", ["{raft.trem} => event"], ["unknown field", "raft.term"]),
    ("a", ["{x} {x} => event"], ["{x} twice"]),
    ("a", ["a => send receive"], ["separate verbs with `;`"]),
    ("a", ['a => event x="1'], ["not closed"]),
    ("a", ["a => ;"], ["no verb"]),
    ("a", ["a => ignore"], ["no line has a verb that makes an event"]),
    ("a", ["a" * 2000 + " => event"], ["too long"]),
    ("a", ["take {lock} => grant", "drop => release"], ["`release` needs the field `lock`"]),
    ("up / n1 led term 2", [LEADER], ["TK212", "run.log:2 n1 led term 2", "leave the template out"]),
    ("n1 leads term 2", ["leads => ignore", LEADER], ["an earlier template takes such lines"]),
    ("n1 leads term two", [LEADER], ["TK213", '`term` is "two"', "run.log:1"]),
    ("n1 leads term 99999999999999999999", [LEADER], ["not a whole number"]),
    ("n1 voted for Node 2 in term 1", [VOTE], ['"Node", which names no process']),
    ("n1 voted for n2 in term 1 / n2 voted for itself in term 1", [VOTE], ["candidate={process}"]),
    ("at 17", ["at {time} => event"], ["time_ms"]),
    ("at 17 / 10:00:00 b", ["at {time_ms} => event", "b => event"], ["times of different kinds"]),
    ("won x=1", ["won => leader term={y}"], ["{y} is neither a placeholder"]),
    ("won 1 / == a", ["== {process} => header", WON], ["needs the field `process`", "run.log:1"]),
    ("put / get", ["put => write", "get => read"], ["the write has no `value`"]),
    ("get / not found", ["get => call f=read", "found => ok"], ["the read has no `value`", "value=nil"]),
    ("a [1,0,0] / b [0,1,0]", ["{} {vclock} => event"], ["3 components", "mark {process}"]),
])  # fmt: skip
def test_a_mistake_is_an_error_that_says_what_to_do(log, lines, phrases):
    code, output = analyze(log, *lines)
    assert code == ERROR
    assert [phrase for phrase in phrases if phrase not in output] == []


@pytest.mark.slow
@pytest.mark.parametrize("line", [
    "n2 LEADS term 1", "n2 leads term", "leads term 1", "n2 leads term -", "n3 leads term 2 and n2 leads term 1",
    "n3 leads term 2n2 leads term 1", "n2 ｌｅａｄｓ term 1",
])  # fmt: skip
def test_a_line_that_nearly_matches_or_matches_twice_blocks_a_pass(line):
    code, output = analyze(f"n1 leads term 1 / {line}", LEADER)
    assert code == UNKNOWN
    assert f"such as run.log:2: {line}" in output or f"may matter: run.log:2 {line}" in output
    assert "=> ignore" in output


@pytest.mark.slow
def test_a_near_match_counts_in_a_file_without_events():
    assert verdict({"a.log": "won 1", "b.log": "WON 1"}, WON) == UNKNOWN


@pytest.mark.slow
def test_a_near_match_does_not_hide_a_certain_violation():
    assert verdict("a leads term 1 / b leads term 1 / c LEADS term 2", LEADER) == VIOLATED


def test_a_pass_shows_how_lines_were_understood_and_which_are_similar():
    code, output = analyze("n1 leads term 1 / n2 now leads in round 1 / listening", LEADER)
    assert code == HOLDS
    assert (
        f"1 × {LEADER} run.log:1 process=n1 term=1 not matched: run.log:2 n2 now leads in round 1"
        in output
    )
    assert "listening" not in output


@pytest.mark.slow
def test_much_chatter_hides_no_line():
    chatter = " / ".join(["heartbeat"] * 70_000)
    code, output = analyze(f"n1 leads term 1 / {chatter} / n2 LEADS term 1 / n3 led term 1", LEADER)
    assert code == UNKNOWN
    assert "may matter: run.log:70002" in output
    assert "not matched: run.log:70003" in output


@pytest.mark.slow
def test_the_json_result_lists_the_templates():
    output = analyze("n1 leads term 1", LEADER, options="--format json")[1]
    schema = Path(tracekit.__file__).with_name("result.schema.json")
    jsonschema.validate(json.loads(output), json.loads(schema.read_text("utf-8")))
    assert f'"line": {json.dumps(LEADER)}, "count": 1, "place": "run.log:1"' in output


@pytest.mark.slow
def test_a_forgotten_process_blocks_a_pass():
    code, output = analyze("n1 won 1 / n2 won 1", "{node} won {term} => leader")
    assert code == UNKNOWN
    assert "mark {process}" in output


@pytest.mark.slow
def test_a_process_that_is_the_same_word_in_every_line_blocks_a_pass():
    assert verdict("n1 now leads term 1 / n2 now leads term 1", LEADER) == UNKNOWN
    assert verdict("n1 leads term 1 / n1 leads term 2", LEADER) == HOLDS


@pytest.mark.slow
def test_a_command_that_is_cut_short_blocks_a_pass():
    line = "{process} applies {index} {command} => apply"
    code, output = analyze("a applies 1 set x=1 / b applies 1 set x=2", line)
    assert code == UNKNOWN
    assert "replace {command} with {command...}" in output
    assert verdict("a applies 1 set x=1 / b applies 1 set x=1", line) == HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(
    ("names", "expected"), [(("0-run7", "1-run7"), VIOLATED), (("ann", "bob"), UNKNOWN)]
)
def test_peers_that_name_no_process_do_not_hide_a_wrong_clock(names, expected):
    logs = dict(zip(names, ("tick 1 / tick 2 / to 1 at 3", "got at 1 / tick 2"), strict=True))
    lines = (
        "tick {lamport} => event",
        "to {peer} at {lamport} => send",
        "got at {lamport} => receive",
    )
    assert verdict(logs, *lines, options="--complete") == expected


@pytest.mark.slow
def test_transactions_without_ids_can_be_counted():
    logs = dict.fromkeys(("a.log", "b.log"), "begin / commit / begin / abort")
    lines = ("commit => committed", "abort => aborted")
    assert "there is one transaction" in analyze(logs, *lines)[1]
    assert verdict(logs, "begin => header txn={#}", *lines) == HOLDS


def test_a_description_that_checks_nothing_names_the_missing_verbs():
    code, output = analyze("a saves / b saves", "{process} saves => record")
    assert code == UNKNOWN
    assert "`send-marker`" in output


@pytest.mark.slow
def test_one_kind_of_decision_passes_only_if_everyone_has_it():
    line = "{process} commits {txn} => committed"
    assert verdict("a commits t1 / b commits t1", line) == HOLDS
    code, output = analyze("a commits t1 / b commits t1 / a commits t2 / b rolls t2 back", line)
    assert code == UNKNOWN
    assert "=> aborted?" in output


@pytest.mark.slow
def test_many_runs_that_hold_still_show_how_they_were_read():
    code, output = analyze(" / ".join(["start / n1 leads term 1"] * 12), "start => new-run", LEADER)
    assert code == HOLDS
    assert "12 runs: 12 hold" in output
    assert output.count(f"12 × {LEADER}") == 1


def test_optional_templates_that_match_nothing_prove_nothing():
    assert verdict("hello", f"{LEADER}?") == UNKNOWN


@pytest.mark.slow
def test_calls_whose_responses_are_not_described_do_not_pass():
    lines = (
        "{process} put {value} => call f=write",
        "{process} get => call f=read",
        "{process} done => ok",
    )
    assert verdict("a put 1 / a done / b get / b got 7", *lines) == UNKNOWN


@pytest.mark.slow
def test_a_last_line_that_may_be_torn_does_not_pass():
    Path("run.log").write_text("a leads term 1\na leads term 11\nb leads term 1")
    assert command("analyze", "run.log", "--line", LEADER)[0] != HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("names", [
    ("a.log", "b.log"), ("a/dump.txt", "b/dump.txt"), ("a/logs/out", "b/logs/out"), ("10.0.0.1.log", "10.0.0.2.log"),
    ("raft.log.1", "raft.log.2"), ("out.1", "out.2"),
])  # fmt: skip
def test_each_file_is_a_process(names):
    assert verdict(dict.fromkeys(names, "won 1"), WON) == VIOLATED


@pytest.mark.slow
def test_places_tell_files_of_one_name_apart():
    assert (
        "may matter: b/out.log:1" in analyze({"a/out.log": "won 1", "b/out.log": "WON 1"}, WON)[1]
    )
    assert "b/out.log:1 won it" in analyze({"a/out.log": "won 1", "b/out.log": "won it"}, WON)[1]


@pytest.mark.slow
def test_the_files_of_a_rotated_log_are_one_process():
    logs = {"a.log.1": "10:00:00 won 1", "a.log": "10:00:05 won 3", "b.log": "10:00:02 won 2"}
    code, output = analyze(logs, WON)
    assert code == HOLDS
    assert "2 processes" in output


@pytest.mark.slow
def test_each_container_is_a_process():
    assert verdict("db-1  | up / db-2  | up / db-1  | won 1 / db-2  | won 1", WON) == VIOLATED


@pytest.mark.slow
def test_folders_with_the_same_files_are_runs():
    logs = {"one/a.log": "won 1", "one/b.log": "up", "two/a.log": "up", "two/b.log": "won 1"}
    assert verdict(logs, WON) == HOLDS
    assert verdict(logs | {"two/a.log": "won 1"}, WON) == VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("n{}/part{}.log", UNKNOWN),
        ("zone{}/day{}.log", UNKNOWN),
        ("host{}/p{}.log", UNKNOWN),
        ("run{}/raft{}.log", HOLDS),
        ("day{}/node{}.log", HOLDS),
    ],
)
def test_folders_that_may_be_servers_do_not_pass_apart(path, expected):
    logs = {path.format(folder, file): f"won {file}" for folder in (1, 2) for file in (1, 2)}
    assert verdict(logs, WON) == expected
    assert verdict(logs, WON, options="--join") == VIOLATED


@pytest.mark.slow
def test_a_folder_for_each_server_may_have_other_files():
    write(
        {
            "logs/n1/dump.txt": "won 1",
            "logs/n1/meta.txt": "x",
            "logs/n2/dump.txt": "won 1",
            "logs/n2/meta.txt": "x",
        }
    )
    assert command("analyze", "logs", "--line", WON)[0] == VIOLATED


@pytest.mark.slow
def test_files_that_share_a_process_do_not_pass_apart_if_they_fail_together():
    logs = {
        "a.log": "n1 leads term 1 / n3 leads term 2",
        "b.log": "n1 leads term 1 / n2 leads term 2",
    }
    assert verdict(logs, LEADER) == UNKNOWN
    assert verdict(logs, LEADER, options="--separate") == HOLDS


@pytest.mark.slow
def test_the_same_new_run_line_of_each_file_starts_one_run():
    lines = ("start => new-run", WON)
    assert (
        verdict({"a.log": "start / won 1 / start", "b.log": "start / start / won 1"}, *lines)
        == HOLDS
    )
    assert (
        verdict(
            {"a.log": "start / won 1 / start / won 1", "b.log": "start / start / won 1"}, *lines
        )
        == VIOLATED
    )
    assert verdict({"a.log": "start / won 1", "b.log": "won 1"}, *lines) == UNKNOWN


@pytest.mark.slow
def test_a_history_beside_the_logs_is_still_checked():
    calls = [
        ("invoke", "write", 1),
        ("ok", "write", 1),
        ("invoke", "read", "nil"),
        ("ok", "read", 2),
    ]
    history = " / ".join(
        f"{{:process 0, :type :{kind}, :f :{f}, :value {value}}}" for kind, f, value in calls
    )
    assert verdict({"a.log": "a leads term 1", "history.edn": history}, LEADER) == VIOLATED


def test_a_mapping_with_lines_refuses_the_tables_that_it_would_not_apply():
    write(
        {
            "run.log": "won 1",
            "map.toml": '[lines] / "won {term}" = "leader" / [event] / process = "a"',
        }
    )
    assert "cannot have `event`" in command("analyze", "run.log", "--from", "map.toml")[1]
