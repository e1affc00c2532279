"""Each verb passes a correct log, and catches a bug that is planted in the log's own words."""

import random

import pytest

from tests.checks.raft.judging import RAFT
from tests.inputs.read.descriptions.planted import CASES, LOCK, as_files
from tests.inputs.read.descriptions.support import (
    HOLDS,
    LEADER,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
    verdict,
    write,
)


@pytest.mark.sweep(slow=17)
@pytest.mark.parametrize("name", CASES)
def test_a_correct_log_holds_and_a_planted_bug_is_caught(name):
    logs, lines, bug = CASES[name]
    assert verdict(logs, *lines) == HOLDS
    assert (
        verdict({file: text.replace(*bug) for file, text in as_files(logs).items()}, *lines)
        == VIOLATED
    )


@pytest.mark.sweep(quick=1, slow=17)
@pytest.mark.parametrize("name", CASES)
def test_a_converted_log_keeps_its_verdict(name):
    logs, lines, _ = CASES[name]
    options = [word for line in lines for word in ("--line", line)]
    assert command("convert", *write(logs), *options, "-o", "run.parquet")[0] == 0
    assert command("analyze", "run.parquet")[0] == HOLDS


@pytest.mark.slow
def test_elections_get_the_verdict_of_their_definition_however_the_log_is_split():
    rng = random.Random(3)
    for _ in range(25):
        wins = sorted((rng.randint(1, 6), rng.choice("abc")) for _ in range(3))
        expected = HOLDS if len(set(wins)) == len({term for term, _ in wins}) else VIOLATED
        assert (
            verdict(" / noise / ".join(f"{node} leads term {term}" for term, node in wins), LEADER)
            == expected
        )
        apart = {
            f"{own}/out.txt": " / ".join(f"won {term}" for term, node in wins if node == own)
            for own in "abc"
        }
        assert verdict(apart, "won {term} => leader") == expected


@pytest.mark.slow
def test_a_commit_index_may_fall_at_a_restart_that_is_not_described():
    line = "{process} at {index} => commit"
    assert verdict("a at 2 / a at 3", line) == HOLDS
    assert verdict("a at 2 / a at 1", line) == UNKNOWN
    assert verdict("a at 2 / a at 1", line, options="--complete") == VIOLATED


def test_one_log_after_another_does_not_order_their_events():
    lines = ("== {process} => header", "enters => grant", "leaves => release")
    assert verdict("== a / enters / leaves / == b / enters / leaves", *lines) == UNKNOWN


@pytest.mark.slow
def test_a_file_that_may_have_been_sorted_shows_no_violation_within_a_second():
    turns = ("a leaves", "b enters"), ("a enters", "b leaves")
    lines = [f"10:00:{second} {text}" for second in range(10, 22) for text in turns[second % 2]]
    assert verdict(" / ".join(["10:00:09 a enters", *lines]), *LOCK) == UNKNOWN


@pytest.mark.slow
def test_naming_the_order_of_channels_requires_it():
    lines = ("{process} sends {message} => send", "{process} gets {message} => receive")
    assert (
        verdict(
            "a sends 1 / a sends 2 / b gets 1 / b gets 2", *lines, options="--check channel.fifo"
        )
        == HOLDS
    )
    assert (
        verdict(
            "a sends 1 / a sends 2 / b gets 2 / b gets 1", *lines, options="--check channel.fifo"
        )
        == VIOLATED
    )


@pytest.mark.slow
def test_a_jump_in_a_vector_passes_only_if_the_log_may_leave_events_out():
    logs, lines, _ = CASES["undescribed tick"]
    assert (
        "events that no template describes also tick (first: before a.log:2)"
        in analyze(logs, *lines)[1]
    )
    assert verdict(logs, *lines, options="--complete") == VIOLATED
    ends_after_jump = {**logs, "a.log": "sent [1,0] / got [0,1] now [9,1]"}
    assert verdict(ends_after_jump, *lines) == HOLDS
    assert verdict(ends_after_jump, *lines, options="--complete") == VIOLATED
    assert verdict({**logs, "a.log": "sent [1,0] / got [0,1] now [9,2]"}, *lines) == UNKNOWN


@pytest.mark.slow
def test_the_output_names_the_rules_and_the_verbs_that_would_add_others():
    output = analyze("a leads term 1 / a leads term 2", LEADER)[1]
    # A third rule holds too, but is not required.
    held = "Raft: election safety, and 1 further rule"
    assert f"{held} (2 elections; {len(RAFT) - 3} other rules not checked)" in output
    verbose = analyze("a leads term 1 / a leads term 2", LEADER, options="-v")[1]
    assert "HOLDS raft.election-safety" in verbose
    assert "HOLDS raft.term-monotonic" in verbose
    assert (
        "raft.one-vote-per-term (describe `vote`)"
        in analyze("a leads term 1", LEADER, options="-v")[1]
    )
