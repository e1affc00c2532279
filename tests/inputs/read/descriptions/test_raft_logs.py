"""Logs that count from 0, commits that a log does not back, and commands at the wrong index."""

import itertools
import re

import pytest

import tracekit
from tests.inputs.read.descriptions.support import HOLDS, UNKNOWN, VIOLATED, analyze, command, write

MEANINGS = {
    "leads": "{term} => leader",
    "follows": "{term} => follower",
    "votes": "{candidate} {term} => vote",
    "asks": "{peer} {term} => request-vote",
    "takes": "#{index} {command} => propose",
    "stores": "#{index} {term} {command} => entry",
    "commits": "#{index} => commit",
    "applies": "#{index} {command} => apply",
    "installs": "#{index} => install",
}
ONE = "c follows 1 / a leads 1 / a takes #1 x / b stores #1 1 x / c stores #1 1 x / a commits #1"
TWO = f"{ONE} / a takes #2 y / b stores #2 1 y / a commits #2"
RIVAL = f"{ONE} / a takes #2 y / b leads 2 / b takes #2 z / c stores #2 2 z / b commits #2"
STALE = f"{RIVAL} / a follows 2 / a commits #2"
LOST = "a leads 1 / a takes #1 x / a commits #1 / b leads 2 / b takes #1 y / a stores #1 2 y"


def templates(log, prefix="{process}"):
    return [f"{prefix} {word} {meaning}" for word, meaning in MEANINGS.items() if word in log]


def judge(log, options=""):
    return analyze(log, *templates(log), options=options)


def from_zero(log):
    return re.sub(r"#(\d+)", lambda index: f"#{int(index[1]) - 1}", log)


def both_apply(*steps):
    return " / ".join([TWO, *(f"{server} applies {step}" for server in "ab" for step in steps)])


@pytest.mark.sweep(slow=13)
@pytest.mark.parametrize("form", ["plain", "from 0", "groups from 0"])
@pytest.mark.parametrize(
    ("log", "expected", "says"),
    [
        (f"{TWO} / c commits #2", UNKNOWN, "c committed up to entry {two}"),
        (f"{TWO} / c commits #2 / c stores #2 1 y", HOLDS, ""),
        (f"{TWO} / c commits #2 / c installs #2", HOLDS, ""),
        (f"{TWO} / c commits #3 / c stores #2 1 y", UNKNOWN, "ended at entry {one}"),
        (f"{ONE} / a takes #2 y / a commits #2 / b commits #2", VIOLATED, "only a had stored"),
        (both_apply("#1 x", "#2 y"), HOLDS, ""),
        (both_apply("#1 X", "#2 Y"), HOLDS, ""),
        (both_apply("#1 x", "#2 y").replace(" y", " x"), HOLDS, ""),
        (both_apply("#1 nil", "#2 x"), UNKNOWN, "a applied x at index {two}"),
        (both_apply("#1 y"), UNKNOWN, "the command of entry {two}"),
        (STALE, VIOLATED, "a committed its stale entry {two} of term 1"),
        (f"{RIVAL} / a follows 2 / a stores #2 2 z / a commits #2", HOLDS, ""),
        (LOST, VIOLATED, "lacks entry {one} of term 1"),
    ],
    ids=itertools.count(),
)
def test_the_verdict_on_a_complete_log(log, expected, says, form):
    first = int(form == "plain")
    lines = templates(log)
    if form == "groups from 0":
        healthy = both_apply("#1 x", "#2 y").translate(str.maketrans("xy", "yx"))
        logs = {"g1": healthy, "g2": log, "g3": healthy}
        log = " / ".join(f"{name} {line}" for name in logs for line in logs[name].split(" / "))
        lines = templates(log, "{group} {process}")
    code, output = analyze(log if first else from_zero(log), *lines, options="--complete")
    assert code == expected, output
    assert says.format(one=first, two=first + 1) in output


@pytest.mark.slow
@pytest.mark.parametrize(
    "sequel", ["a stores #2 2 z", "c leads 3", "b applies #2 z / a applies #2 y"]
)
def test_a_stale_commit_is_the_cause_of_what_follows(sequel):
    log = f"{STALE} / {sequel}"
    result = tracekit.analyze(*write(log), lines=templates(log), complete=True)
    causes = [check.consequence_of for check in result.checks if check.violations]
    assert set(causes) == {None, "raft.state-machine-safety"}
    assert "a committed its stale entry 2" in result.violations[0].summary


@pytest.mark.slow
def test_one_stale_commit_among_many_casts_no_doubt_on_the_template():
    log = STALE + " / c commits #2" * 10 + " / c applies #1 x"
    assert "template may be wrong" not in judge(log, "--complete")[1]


@pytest.mark.slow
def test_a_stale_commit_is_only_suspected_until_its_command_is_applied():
    assert judge(STALE)[0] == UNKNOWN
    log = f"{STALE} / b applies #2 z / a applies #2 y"
    assert "a consequence of raft.state-machine-safety" in judge(log)[1]


@pytest.mark.slow
def test_a_placeholder_is_no_entry():
    code, output = judge(f"a stores #0 0 nil / b stores #0 0 nil / {TWO}", "--complete -v")
    assert code == HOLDS
    assert "are compared" not in output


@pytest.mark.slow
def test_a_commit_index_may_start_at_0_although_entries_do():
    log = from_zero(LOST.replace(" / a commits #1", ""))
    assert judge(f"a commits #0 / b commits #0 / {log}", "--complete")[0] == HOLDS


@pytest.mark.slow
def test_a_converted_log_keeps_its_own_numbers():
    options = [word for line in templates(LOST) for word in ("--line", line)]
    command("convert", *write(from_zero(LOST)), "-o", "run.parquet", *options)
    assert "lacks entry 0 of term 1" in command("analyze", "run.parquet", "--complete")[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("log", "expected"),
    [
        ("n2 votes 0 1 / n2 votes 1 1", UNKNOWN),
        ("n2 votes n0 1 / n2 votes n1 1", UNKNOWN),
        ("n2 votes 0 1 / n2 votes 1 2", HOLDS),
        ("n2 votes 0 1 / n2 votes 1 1 / n0 votes 0 1", VIOLATED),
        ("n2 votes 0 1 / n2 votes 1 1 / n2 asks 0 2", VIOLATED),
        ("n2 votes 0 1 / n2 votes 1 1 / n2 votes 3 1", VIOLATED),
        ("n2 votes 10 1 / n2 votes 1 1", VIOLATED),
    ],
)
def test_a_vote_for_0_is_read_both_ways_unless_that_server_appears(log, expected):
    assert judge(log)[0] == expected


def observe(*states):
    """Judges states of the form (server, role, term, commit index, the log's terms)."""
    clock = itertools.count(1)
    run = tracekit.Run(protocol="raft", n=3)
    recorders = {
        name: tracekit.Recorder(f"{name}.jsonl", name, run, time_ns=clock.__next__)
        for name in "abc"
    }
    starts = [(name, "follower", 0, 0, []) for name in "abc"]
    for name, role, term, commit, terms in [*starts, *states]:
        log = [(one, f"c{one}") for one in terms]
        recorders[name].raft_state(term=term, vote=None, role=role, commit=commit, log=log)
        if commit:
            fields = {"raft.apply_index": 1, "raft.apply_term": 1}
            recorders[name].event("raft.apply", fields=fields)
    for recorder in recorders.values():
        recorder.close()
    result = tracekit.analyze([f"{name}.jsonl" for name in "abc"])
    return {check.check.removeprefix("raft."): check for check in result.checks}


def test_an_observed_commit_beyond_the_log_neither_passes_nor_hides_other_faults():
    checks = observe(
        ("a", "leader", 1, 0, [1, 1]),
        ("b", "follower", 1, 0, [1]),
        ("a", "leader", 1, 2, [1, 1]),
        ("b", "follower", 1, 2, [1]),
        ("b", "follower", 2, 2, [1]),
        ("c", "follower", 2, 0, []),
    )
    assert "b committed up to entry 2" in checks["commit-stability"].reasons[0]
    assert checks["commit-quorum"].violations


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("commit", [2, 3])
def test_an_observed_commit_is_stale_unless_it_is_beyond_the_log(commit):
    checks = observe(
        ("a", "leader", 1, 0, [1, 1]),
        ("b", "leader", 2, 0, [1, 2, 2]),
        ("c", "follower", 2, 0, [1, 2, 2]),
        ("b", "leader", 2, 3, [1, 2, 2]),
        ("a", "follower", 2, commit, [1, 1]),
        ("a", "follower", 2, commit, [1, 2, 2]),
    )
    blamed = [one.facts["follower"] for one in checks["state-machine-safety"].violations]
    assert blamed == (["a"] if commit == 2 else [])
    assert bool(checks["commit-stability"].violations) == (commit == 2)
