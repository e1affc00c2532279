"""A template without a match is an error, unless there is a violation that it could not excuse."""

import pytest

import tracekit
from tests.inputs.read.descriptions.support import ERROR, LEADER, VIOLATED, analyze, write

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
        (STALE, [READ, WRITE, "{process} stored {value} => write took=0"]),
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
