"""A template without a match is an error, unless a violation is certain or all lines match."""

import pytest

import tracekit
from tests.analysis.follow.compare import Script, follow_lines
from tests.inputs.read.descriptions.support import ERROR, LEADER, UNKNOWN, VIOLATED, analyze, write

COMMIT = "{process} commitIndex is {index} => commit"
RESTART = "{process} restarted => restart"
GRANT = "{process} enters => grant"
RELEASE = "{process} leaves => release"
READ = "{process} got {value} => read took=0"
WRITE = "{process} put {value} => write took=0"
HEALTHY = "a started / a leads term 1 / a sends leaderCommit=0 prevIndex=0"
SPLIT = f"{HEALTHY} / b leads term 1"
STALE = "a put 1 / a put 2 / b got 1"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("log", "lines"),
    [
        (SPLIT, [LEADER, COMMIT]),
        (SPLIT, [LEADER, RESTART]),
        (STALE, [READ, WRITE, COMMIT]),
        (
            "a enters / b enters / a leaves / b leaves",
            [GRANT, RELEASE, "{process} asks => request"],
        ),
    ],
)
def test_a_certain_violation_is_reported(log, lines):
    code, output = analyze(log, *lines)
    assert code == VIOLATED
    assert f"0 × {lines[-1]}" in output


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("log", "lines"),
    [
        (HEALTHY, [LEADER, COMMIT]),
        (f"{SPLIT} / a comitIndex is 3", [LEADER, COMMIT]),
        (f"{SPLIT} / a commit index: 3", [LEADER, COMMIT]),
        (SPLIT, [LEADER, "b leads term {term} => candidate"]),
        (SPLIT, [LEADER, "=== RUN => new-run"]),
        ("a commitIndex is 5 / a is back / a commitIndex is 1", [COMMIT, RESTART]),
        ("a enters / a is done / b enters", [GRANT, RELEASE]),
        (f"{STALE} / a has saved 1", [READ, WRITE, "{process} stored {value} => write took=0"]),
    ],
    ids=["healthy", "typo", "spacing", "shadowed", "new-run", "restart", "release", "write"],
)
def test_otherwise_it_is_an_error(log, lines):
    code, output = analyze(log, *lines, options="--complete")
    assert code == ERROR
    assert "TK212" in output
    assert "VIOLATED" not in output


@pytest.mark.slow
def test_no_run_passes_beside_a_violated_one():
    logs = {"1.log": f"{HEALTHY} / b leads term 2", "2.log": SPLIT}
    code, output = analyze(logs, LEADER, COMMIT, options="--separate")
    assert code == VIOLATED
    assert "UNKNOWN" in output
    assert "HOLDS" not in output


@pytest.mark.slow
def test_python_gets_the_same_outcomes():
    lines = [LEADER, COMMIT]
    files = write({"a.log": HEALTHY, "b.log": "b leads term 1"})
    assert tracekit.analyze(files, lines=lines).exit_code == VIOLATED
    with pytest.raises(tracekit.TracekitError, match="TK212"):
        tracekit.analyze(files[0], lines=lines)
    with pytest.raises(tracekit.TracekitError, match="TK212"):
        tracekit.read_trace(*write(SPLIT), lines=lines)


VOTING = [
    "{process} agrees to {txn} => prepared",
    "{process} objects to {txn} => refused",
    "{process} commits {txn} => committed",
    "{process} rolls back {txn} => aborted",
]
NOBODY_ABORTS = "a agrees to T1 / b objects to T1 / a commits T1 / b commits T1"
SUSPICION = "a committed T1 although b voted no"
SELECTORS = [
    f"step={step} => {verb} process={{node}} txn={{id}}"
    for step, verb in zip("ynca", ("prepared", "refused", "committed", "aborted"), strict=True)
]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("logs", "lines", "suspicion"),
    [
        (NOBODY_ABORTS, VOTING, SUSPICION),
        (f"up / {NOBODY_ABORTS}", [*VOTING, "up => ignore"], SUSPICION),
        (
            {"a.log": "a agrees to T1 / a commits T1", "b.log": "b objects to T1 / b commits T1"},
            VOTING,
            "although b voted no",
        ),
        ({"run.csv": "node,step,id / a,y,T1 / b,n,T1 / a,c,T1 / b,c,T1"}, SELECTORS, SUSPICION),
        ("a commitIndex is 5 / a commitIndex is 1", [COMMIT, RESTART], "suspected:"),
        (
            "a sent 5 / a sent 3",
            ["{process} sent {lamport} => send", "{process} got {lamport} => receive"],
            "should be at least 6",
        ),
    ],
    ids=["text", "ignored", "files", "table", "raft", "clock"],
)
def test_if_all_lines_match_the_violation_is_suspected(logs, lines, suspicion):
    code, output = analyze(logs, *lines, options="--complete")
    assert code == UNKNOWN
    assert suspicion in output
    assert "add a question mark" in output


@pytest.mark.slow
def test_the_question_mark_confirms_the_suspicion():
    assert analyze(NOBODY_ABORTS, *VOTING[:-1], f"{VOTING[-1]}?")[0] == VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("log", ["a enters", "a enters / b enters"])
def test_without_a_suspicion_the_template_is_still_named(log):
    code, output = analyze(log, GRANT, RELEASE)
    assert code == UNKNOWN
    assert f"a template matches no line: {RELEASE}" in output


@pytest.mark.slow
@pytest.mark.parametrize("more", [[], ["* => ignore"]])
def test_an_unmatched_line_keeps_the_error_which_shows_the_suspicion(more):
    code, output = analyze(f"{NOBODY_ABORTS} / b undoes T1", *VOTING, *more)
    assert code == ERROR
    assert SUSPICION in output
    assert "question mark" not in output


@pytest.mark.slow
def test_a_followed_log_shows_the_suspicion():
    script = Script([f"{NOBODY_ABORTS}\n".replace(" / ", "\n").encode()])
    result, _ = follow_lines({"live.log": script}, VOTING)
    assert result.exit_code == UNKNOWN
    assert SUSPICION in result["atomic-commit.validity"].suspected[0].summary
