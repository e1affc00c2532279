"""What Raft's short verbs prove, what they leave suspected, and what they never accuse."""

import pytest

import tracekit
from tests.inputs.read.descriptions.support import (
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    column,
    command,
    verdict,
    write,
)

MEANINGS = {
    "leads": "{term} => leader",
    "stands": "{term} => candidate",
    "follows": "{term} => follower",
    "votes": "{candidate} {term} => vote",
    "asks": "{term} {last_index} {last_term} => request-vote",
    "proposes": "{index} => propose",
    "stores": "{index} {term} => entry",
    "cuts": "{index} => truncate",
    "commits": "{index} => commit",
    "applies": "{index} {command} => apply",
    "compacts": "{index} => compact",
    "installs": "{index} => install",
    "rejects": "{peer} {reason...} => reject-entries",
    "restarts": "=> restart",
}
ONE = "b follows 1 / c follows 1 / a leads 1 / a proposes 1 / b stores 1 1"
TWO = f"{ONE} / a proposes 2 / b stores 2 1"
RIVAL = f"{ONE} / c stores 1 1 / a proposes 2 / c leads 2 / c proposes 2 / a follows 2"
OLD = f"{TWO} / a commits 1 / c stores 1 1 / c commits 1 / b leads 2"


def templates(log):
    return [f"{{process}} {word} {meaning}" for word, meaning in MEANINGS.items() if word in log]


def judge(log, **options):
    return tracekit.analyze(*write(log), lines=templates(log), **options)


@pytest.mark.slow
@pytest.mark.parametrize(
    "log",
    [
        f"{RIVAL} / a cuts 2 / a stores 2 2",
        f"{RIVAL} / a cuts 2 / a rejects c no match",
        f"{RIVAL} / a stores 2 2",
        f"{TWO} / b commits 2 / b stores 1 1",
        f"{TWO} / b commits 2 / b cuts 1 / b stores 1 1 / b stores 2 1",
        f"{OLD} / b proposes 3 / a follows 2 / a stores 3 2 / b commits 2 / b commits 3",
        f"{ONE} / b commits 1 / a proposes 2 / b cuts 1 / b stores 2 1",
        f"{TWO} / b cuts 2 / b stores 2 1 / b cuts 2",
        f"{ONE} / a asks 1 0 0",
        f"{TWO} / a commits 2 / a compacts 2 / c installs 2 / c leads 2 / c proposes 3",
        "a leads 1 / a proposes 0 / b stores 0 1 / a proposes 1 / b stores 1 1 / a commits 1",
    ],
    ids=[
        "conflict",
        "failed consistency check",
        "overwritten",
        "printed again",
        "rewritten",
        "commits one by one",
        "only the last of a batch",
        "ends in a rewrite",
        "request printed late",
        "snapshot",
        "counts from 0",
    ],
)
def test_correct_habits_pass_even_if_the_log_is_complete(log):
    result = judge(log, complete=True)
    assert result.exit_code == HOLDS
    assert not any(check.violations for check in result.checks)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("log", "check"),
    [
        (f"{TWO} / b cuts 2", "truncate-on-conflict"),
        (f"{TWO} / b cuts 2 / b rejects a no match / b stores 2 1", "truncate-on-conflict"),
        (f"{TWO} / a cuts 2", "leader-append-only"),
        (f"{OLD} / b commits 2", "commit-current-term"),
        (f"{ONE} / c asks 2 0 0 / b votes c 2", "vote-up-to-date"),
        (f"{ONE} / a commits 1 / c asks 2 0 0 / c leads 2", "leader-completeness"),
        (
            f"{TWO} / b commits 1 / b restarts / b commits 0 / b compacts 2 / b commits 1",
            "snapshot-safety",
        ),
    ],
)
def test_a_violation_that_no_other_line_could_explain_stands(log, check):
    assert judge(log).violations[0].check == f"raft.{check}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("log", "check"),
    [
        (f"{ONE} / a proposes 2 / a commits 2", "commit-quorum"),
        ("a leads 1 / a proposes 1 / b stores 1 1 / a proposes 2 / a commits 2", "commit-quorum"),
        (f"{OLD} / b proposes 3 / b commits 2", "commit-current-term"),
        (f"{ONE} / c stands 2 / b votes c 2", "vote-up-to-date"),
        (f"{RIVAL} / c proposes 3 / a stores 3 2", "log-matching"),
        (f"{TWO} / b commits 1 / b compacts 2", "snapshot-safety"),
    ],
)
def test_any_other_is_suspected_until_the_log_is_declared_complete(log, check):
    result = judge(log)
    assert result.exit_code == UNKNOWN
    assert "add --complete" in result[f"raft.{check}"].reasons[-1]
    assert judge(log, complete=True)[f"raft.{check}"].violations


@pytest.mark.slow
def test_a_rule_does_not_hold_on_the_leaders_entries_alone():
    log = "b follows 1 / a leads 1 / a proposes 1 / a commits 1 / b leads 2 / b proposes 2"
    code, output = analyze(log, *templates(log))
    assert code == HOLDS
    assert "describe such lines with `entry`" in output
    assert judge(log)["raft.leader-completeness"].verdict is tracekit.Verdict.UNKNOWN


def test_a_symptom_names_the_lines_to_describe_next():
    log = "a leads 1 / a applies 1 x / b applies 1 y"
    code, output = analyze(log, *templates(log), "{process} stored {index} => entry?")
    assert code == VIOLATED
    assert "a leader appends a command: '... {index} => propose'" in output
    assert "a follower stores" not in output


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("nobody", ["-1", "S-1", "nil", "<nil>", "None", "null", '""', "[]", ""])
def test_a_word_for_nobody_is_no_vote(nobody):
    line = "{process} T{term} votedFor={candidate} => vote"
    log = f"S1 T1 votedFor=S0 / S2 T1 votedFor={nobody} / S2 T1 votedFor=S0 / S0 T1 votedFor=S0"
    assert verdict(log, line) == HOLDS
    assert verdict(f"{log} now".replace(" / ", " now / "), line.replace("=>", "now =>")) == HOLDS
    assert verdict(f"{log} / S2 T1 votedFor={nobody} / S2 T1 votedFor=S1", line) == VIOLATED


def test_a_server_may_have_such_a_word_for_its_name():
    log = "nil stands 1 / b stands 1 / a votes nil 1 / a votes b 1"
    assert judge(log).exit_code == VIOLATED


@pytest.mark.parametrize(
    ("lines", "terms"),
    [
        (["now={} of={term} at={index} => entry"], [2]),
        (["now={term} of={entry_term} at={index} => entry"], [2]),
        (["* => term={now}", "at={index} => entry"], [-1]),
        (["now={term} ... at={index} => propose"], [5]),
    ],
)
def test_the_servers_term_is_not_taken_for_that_of_a_stored_entry(lines, terms):
    assert list(*column("now=5 of=2 at=1", "raft.entry_terms", *lines)) == terms


@pytest.mark.slow
def test_zero_may_be_nobody_if_servers_count_from_one():
    log = "n1 stands 1 / n2 votes 0 1 / n2 votes 1 1 / n3 stands 1"
    assert judge(log).exit_code == UNKNOWN
    assert judge(f"{log} / n2 votes 3 1").exit_code == VIOLATED


@pytest.mark.slow
def test_a_candidacy_just_before_a_restart_may_not_have_been_saved():
    log = "a stands 2 / a restarts / b stands 2 / a votes b 2"
    assert judge(log).exit_code == UNKNOWN
    assert judge(f"{log} / c votes a 2").exit_code == VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(("term", "expected"), [(12, UNKNOWN), (5, VIOLATED)])
def test_a_server_of_the_previous_test_may_still_print(term, expected):
    log = f"test / a stands 11 / a leads 11 / test / a stands {term} / a stands 1 / b leads 1"
    assert verdict(log, "test => new-run", *templates(log)) == expected


@pytest.mark.slow
def test_the_tester_may_log_crashes_in_its_own_file():
    logs = {
        "n1.log": "10:00:01 leads 1 / 10:00:04 leads 3",
        "n2.log": "10:00:03 leads 2",
        "tester.log": "10:00:02 kill n1",
    }
    lines = ("leads {term} => leader", "kill {process} => crash")
    assert verdict(logs, *lines) == HOLDS
    assert verdict(logs | {"n2.log": "10:00:03 leads 3"}, *lines) == VIOLATED


def test_the_tester_disconnects_a_server():
    log = "S1 leads 1 / unplug 1 / S2 leads 2"
    lines = (*templates(log), "unplug {process} => disconnect")
    assert column(log, "process", *lines) == ["S1", "nemesis", "S2"]
    assert column(log, "fault.process", *lines) == [None, "S1", None]


@pytest.mark.slow
@pytest.mark.parametrize("stored", ["run.parquet", "run.jsonl"])
def test_a_converted_run_has_the_same_findings(stored):
    log = f"{TWO} / b cuts 2 / b rejects a no match"
    options = [word for line in templates(log) for word in ("--line", line)]
    assert command("convert", *write(log), *options, "-o", stored)[0] == 0
    (violation,) = tracekit.analyze(stored).violations
    assert violation.summary == judge(log).violations[0].summary


@pytest.mark.slow
def test_storing_an_entry_of_a_snapshot_again_removes_nothing():
    committed = f"{TWO} / a commits 2 / b commits 2"
    again = judge(f"{committed} / b installs 2 / b stores 1 1", complete=True)
    assert again.exit_code == HOLDS
    another = judge(f"{committed} / b installs 2 / b stores 1 2", complete=True)
    assert another["raft.commit-stability"].verdict == "violated"


@pytest.mark.slow
@pytest.mark.parametrize(("again", "expected"), [("x", HOLDS), ("z", VIOLATED)])
def test_an_entry_of_a_snapshot_keeps_its_command(again, expected):
    stored = "a leads 1 / a proposes 1 / b has 1 1 x / a proposes 2 / b has 2 1 y"
    log = f"b follows 1 / {stored} / a commits 2 / b commits 2 / b installs 2 / b has 1 1 {again}"
    entry = "{process} has {index} {term} {command} => entry"
    assert verdict(log, *templates(log), entry) == expected
