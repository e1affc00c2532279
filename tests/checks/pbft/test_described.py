"""PBFT in logs that are read with templates."""

from random import Random

import pytest

import tracekit
from tests.inputs.read.descriptions.support import (
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
    verdict,
    write,
)

RUNS = "{process} runs {sequence} {digest} => execute"
NO_DIGEST = "{process} runs {sequence} {} => execute"
NO_SEQUENCE = "{process} runs {} {digest} => execute"
COMMIT = "{process} hears {peer} on {sequence} {digest} => receive-commit"
RESUMES = ("{process} reboots => restart?", "{process} fetches => install-state?")
FIRST_REQUEST = " / ".join(
    f"r{r} hears r{(r + 1) % 4} on 1 a / r{r} hears r{(r + 2) % 4} on 1 a / r{r} runs 1 a"
    for r in range(4)
)


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def verdicts(log, *lines):
    return verdict(log, *lines), verdict(log, *lines, options="--complete")


@pytest.mark.sweep(slow=16)
@pytest.mark.parametrize(
    ("rest", "line", "expected"),
    [
        ("r1 runs 2 b / r1 runs 5 c", RUNS, (HOLDS, HOLDS)),
        ("r1 runs 2 c", RUNS, (VIOLATED, VIOLATED)),
        ("r1 runs 1 a", RUNS, (UNKNOWN, VIOLATED)),
        ("r1 runs 5 c", RUNS, (UNKNOWN, VIOLATED)),
        ("r1 reboots / r1 runs 1 a", RUNS, (HOLDS, HOLDS)),
        ("r1 fetches / r1 runs 5 c", RUNS, (HOLDS, HOLDS)),
        ("r1 runs 2 b", NO_DIGEST, (UNKNOWN, UNKNOWN)),
        ("r1 runs 1 a", NO_DIGEST, (UNKNOWN, VIOLATED)),
        ("r0 runs 5 d", NO_DIGEST, (UNKNOWN, UNKNOWN)),
        ("r1 runs 2 b", NO_SEQUENCE, (HOLDS, HOLDS)),
        ("r1 runs 5 c", NO_SEQUENCE, (UNKNOWN, UNKNOWN)),
        ("r0 runs 5 c", NO_SEQUENCE, (UNKNOWN, UNKNOWN)),
    ],
)
def test_executions_alone(rest, line, expected):
    log = f"r0 runs 1 a / r0 runs 2 b / r0 runs 5 c / r1 runs 1 a / {rest}"
    assert verdicts(log, line, *RESUMES) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("commits", "expected"),
    [
        ("r0 hears r1 on 2 b / r0 hears r2 on 2 b", (HOLDS, HOLDS)),
        ("r0 hears r1 on 2 b / r0 hears r1 on 2 b", (UNKNOWN, VIOLATED)),
        ("r0 hears r1 on 2 b / r0 hears r0 on 2 b", (UNKNOWN, VIOLATED)),
        ("r0 hears r1 on 2 b / r0 hears r2 on 2 c", (UNKNOWN, VIOLATED)),
        ("r0 hears r3 on 1 a", (UNKNOWN, UNKNOWN)),
    ],
)
def test_a_quorum_needs_different_senders_and_one_request(commits, expected):
    log = f"{FIRST_REQUEST} / {commits} / r0 runs 2 b"
    assert verdicts(log, COMMIT, NO_DIGEST) == expected


@pytest.mark.slow
def test_two_quorums_for_different_requests_do_not_pass():
    first = "r0 hears r1 on 2 b / r0 hears r2 on 2 b / r0 runs 2 b"
    second = "r3 hears r1 on 2 c / r3 hears r2 on 2 c / r3 runs 2 c"
    assert verdict(f"{FIRST_REQUEST} / {first} / {second}", COMMIT, NO_DIGEST) == UNKNOWN


@pytest.mark.slow
def test_the_advice_to_count_executions_starts_where_the_commits_do():
    log = f"{FIRST_REQUEST.replace(' 1 a', ' 0 a')} / r0 hears r1 on 1 b / r0 runs 1 b"
    assert "sequence={#}-1 " in analyze(log, COMMIT, "{process} runs => execute")[1]
    counted = "{process} runs => execute sequence={#}-1"
    assert verdict(log, COMMIT, counted, options="--complete") == VIOLATED


@pytest.mark.slow
def test_defaults_earn_no_pass():
    lines = ("{process} hears {peer} => receive-commit", "{process} runs => execute")
    assert verdicts(FIRST_REQUEST, *lines) == (UNKNOWN, UNKNOWN)


@pytest.mark.slow
@pytest.mark.parametrize("target", ["run.parquet", "run.csv"])
def test_full_names_and_converted_logs_get_the_same_verdicts(target):
    commit = COMMIT.replace("receive-commit", "pbft.commit kind=receive")
    runs = RUNS.replace("execute", "pbft.execute")
    assert verdict(FIRST_REQUEST, commit, runs) == HOLDS
    [path] = write(f"{FIRST_REQUEST} / r0 hears r1 on 2 b / r0 runs 2 b")
    command("convert", path, "-o", target, "--line", commit, "--line", runs)
    assert command("analyze", target)[0] == UNKNOWN
    assert command("analyze", target, "--complete")[0] == VIOLATED


def count_disorders(logs):
    """The definition of `pbft.execution-order`, by brute force. A 0 stands for a restart."""
    executed = {number for log in logs for number in log}
    disorders = 0
    for log in logs:
        earlier = []
        for number in log:
            if number and earlier:
                skips = any(max(earlier) < other < number for other in executed)
                disorders += skips or number <= max(earlier)
            earlier = [*earlier, number] if number else []
    return disorders


@pytest.mark.sweep(quick=1, slow=22)
@pytest.mark.parametrize("seed", range(80))
def test_the_order_of_executions_agrees_with_brute_force(seed):
    draw = Random(seed)
    logs = [[1, 2, *draw.choices(range(8), k=draw.randrange(6))] for _ in range(3)]
    text = " / ".join(
        f"r{replica} runs {number} d{number}" if number else f"r{replica} reboots"
        for replica, log in enumerate(logs)
        for number in log
    )
    options = {"lines": [RUNS, *RESUMES], "checks": ["pbft.execution-order"], "complete": True}
    (check,) = tracekit.analyze(*write(text), **options).required
    assert check.violations_total == count_disorders(logs)


@pytest.mark.slow
def test_a_complete_log_must_not_skip_the_first_request():
    assert verdicts("r0 runs 1 a / r0 runs 2 b / r1 runs 2 b", RUNS) == (HOLDS, VIOLATED)
