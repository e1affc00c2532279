"""The output of ``go test`` is split where the servers start anew, and nowhere else."""

import json
import random
from pathlib import Path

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
from tracekit.inputs.lines.files import LogFiles

LINES = {
    "leads": "{process} leads {term} => leader",
    "stands": "{process} stands {term} => candidate",
    "follows": "{process} follows {term} => follower",
    "votes": "{process} votes {candidate} {term} => vote",
    "takes": "{process} takes {command} {index} => propose",
    "stores": "{process} stores {command} {index} {term} => entry",
    "commits": "{process} commits {index} => commit",
    "applies": "{process} applies {command} {index} => apply",
    "starts": "{process} starts => restart",
    "puts": "{process} puts {value} => write took=0",
    "gets": "{process} gets {value} => read took=0",
}
SERVERS = ("S0", "S1", "S2")


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def output(tests, *, verbose=False, failed=None):
    """Returns what the runner prints around some tests, which " | " separates."""
    lines = []
    for number, test in enumerate(tests.split(" | "), 1):
        lines += [f"=== RUN   Test{number}" if verbose else f"Test (3A): case {number} ...", test]
        if number == failed:
            lines += [f"--- FAIL: Test{number} (1.00s)", "    config.go:9: no agreement"]
        else:
            lines.append(f"--- PASS: Test{number} (1.00s)" if verbose else "  ... Passed -- 1.0")
    return " / ".join(lines)


def templates(log):
    return [line for word, line in LINES.items() if word in log]


def all_do(text):
    return " / ".join(f"{server} {text}" for server in SERVERS)


X1, Y1, X2 = map(all_do, ("applies x 1", "applies y 1", "applies x 2"))


@pytest.mark.sweep(slow=16)
@pytest.mark.parametrize("verbose", [False, True])
@pytest.mark.parametrize(
    ("tests", "runs", "expected"),
    [
        ("S0 leads 1 | S1 leads 1", 2, HOLDS),
        ("S0 leads 2 / S1 leads 7 | S1 leads 2", 2, HOLDS),
        (f"{X1} | {Y1}", 2, HOLDS),
        ("S0 leads 1 | S1 leads 1 / S2 leads 1", 2, VIOLATED),
        ("S0 leads 1 | S0 leads 1 / S2 leads 1", 2, VIOLATED),
        # These hold as one run.
        ("S0 leads 1 | S0 leads 1", 1, HOLDS),
        ("S0 leads 3 | S1 leads 1", 1, HOLDS),
        (f"{X1} | {X2}", 1, HOLDS),
        # The servers go on.
        ("S0 leads 5 | S1 leads 5", 1, VIOLATED),
        (f"S0 leads 1 / {X1} | S1 leads 1 / {X2}", 1, VIOLATED),
        (f"{all_do('follows 5')} | {all_do('follows 5')} / S2 stands 1", 1, VIOLATED),
        (f"{X1} | S0 applies x 2 / S1 applies x 2 / S2 applies y 1", 1, VIOLATED),
        (f"{X1} / S0 applies x 2 | S1 applies y 2 / S2 applies y 2", 1, VIOLATED),
        ("S0 leads 5 / ann puts 1 | S0 leads 5 / ann gets nil", 1, VIOLATED),
        # Nothing shows that the store is the same.
        ("ann puts 1 | ann gets nil", 1, UNKNOWN),
        ("S0 leads 1 / ann puts 1 | S0 leads 1 / ann gets nil", 1, UNKNOWN),
        ("S0 leads 1 / S1 leads 2 | S2 leads 2", 1, UNKNOWN),
        # A late line accuses nobody, and excuses nobody.
        ("S0 leads 1 / S0 leads 1 | S0 leads 1 / S1 stands 1 / S1 leads 1", 2, HOLDS),
        ("S0 leads 1 / S0 leads 1 | S0 stands 1 / S0 leads 1 / S1 leads 1", 2, VIOLATED),
        ("S0 leads 1 / S0 leads 1 | S0 leads 1 / S1 leads 1", 2, UNKNOWN),
        ("S0 leads 1 / S0 leads 1 | S0 leads 1 / S1 leads 1 / S2 leads 1", 2, VIOLATED),
        ("S0 leads 4 | S0 stands 5 / S0 leads 1 / S2 leads 1", 2, VIOLATED),
        (f"S0 leads 1 / S0 applies x 1 | S2 applies x 1 / S1 leads 1 / {Y1}", 2, UNKNOWN),
    ],
)
def test_only_a_fresh_start_splits(tests, runs, expected, verbose):
    log = output(tests, verbose=verbose)
    assert verdict(log, *templates(log)) == expected
    assert len(tracekit.read_traces("run.log", lines=templates(log))) == runs


@pytest.mark.slow
def test_servers_stop_and_start_before_the_next_banner():
    log = f"{output('S0 leads 4')} / {all_do('follows 4')} / {all_do('follows 0')}"
    log += f" / {output('S1 leads 1')}"
    assert verdict(log, *templates(log)) == HOLDS


@pytest.mark.slow
def test_a_test_may_elect_its_leader_before_its_banner():
    log = f"{output('S0 leads 3')} / {all_do('follows 3')} / S1 leads 2 / {output('S2 leads 3')}"
    assert verdict(log, *templates(log)) == HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(("last", "expected"), [("S0 leads 2", UNKNOWN), ("S0 leads 1", VIOLATED)])
def test_a_late_line_accuses_nobody_in_a_draft(last, expected):
    log = output(f"S0 leads 1 / S1 leads 2 | S2 leads 3 / S2 leads 1 / {last}")
    assert verdict(log.replace("leads", "became leader for term")) == expected


def test_a_run_has_only_its_own_lines():
    write(output("S0 leads 1 / oops | S1 leads 1 / oops"))
    _, second = tracekit.read_traces("run.log", lines=[LINES["leads"]])
    numbers, _ = LogFiles(second).search(Path("run.log"), "oops")
    assert numbers.tolist() == [7]


@pytest.mark.slow
def test_join_and_new_run_overrule():
    log = output("S0 leads 1 | S1 leads 1")
    assert verdict(log, LINES["leads"], options="--join") == VIOLATED
    assert verdict(log, LINES["leads"], "case 1 => new-run") == VIOLATED
    code, text = analyze(output("S0 leads 5 | S1 leads 5"), LINES["leads"], "Test ( => new-run")
    assert code == HOLDS
    assert "run.log#2 Test (3A): case 2 passed" in text


@pytest.mark.slow
@pytest.mark.parametrize(("term", "expected"), [(1, UNKNOWN), (5, VIOLATED)])
def test_servers_that_go_on_are_shared_also_if_joining_is_only_implied(term, expected):
    write(output(f"S0 leads {term} | S1 leads {term} / queued order=1"))
    Path("proxy.log").write_text("listening\n")
    lines = LINES["leads"]
    assert tracekit.analyze("run.log", lines=lines, per="order").exit_code == expected
    assert tracekit.analyze(["run.log", "proxy.log"], lines=lines).exit_code == expected


def test_each_test_counts_its_own_lines():
    write(output("S0 leads 1 / S0 ran x | S1 leads 1 / S0 ran y / S1 ran y"))
    lines = [LINES["leads"], "{process} ran {command} => apply index={#}"]
    _, second = tracekit.read_traces("run.log", lines=lines)
    assert second.columns["smr.index"].at(1) == 1


@pytest.mark.slow
def test_the_tests_of_different_files_are_not_compared():
    logs = {"a.log": output("S0 leads 1 | S1 leads 1"), "b.log": output("S1 leads 1 | S2 leads 1")}
    assert verdict(logs, LINES["leads"]) == HOLDS


@pytest.mark.slow
def test_the_outputs_of_single_servers_do_not_pass_apart():
    logs = {f"{one}.log": output(f"{one} leads 2 | {one} leads 1") for one in SERVERS}
    assert verdict(logs, LINES["leads"]) == UNKNOWN


@pytest.mark.slow
def test_a_failed_test_comes_first_and_is_not_a_success():
    log = output("S0 leads 1 / early words | S1 leads 1", failed=2)
    options = "--format json=out.json --report out.html"
    _, text = analyze(log, LINES["leads"], options=options)
    assert text.index("FAILED Test2: config.go:9: no agreement") < text.index("case 1 passed")
    assert text.endswith("1 test failed")
    tests = [run["test"] for run in json.loads(Path("out.json").read_text())["runs"]]
    assert [(one["verdict"], one["first_line"]) for one in tests] == [("failed", 5), ("passed", 1)]
    page = Path("out.html").read_text("utf-8")
    assert "TEST FAILED" in page
    assert "Test2 failed" in page


def test_a_failed_test_without_events_is_shown_even_after_converting():
    write(output("S0 leads 1 | nothing happens", failed=2))
    command("convert", "run.log", "--line", LINES["leads"], "-o", "run.parquet")
    assert "FAILED Test2 (with 1 other test)" in command("analyze", "run.parquet")[1]


def correct_test(rng):
    """Returns the lines of a new cluster. The last may be printed after the test has ended."""
    lines = [all_do("starts"), all_do("follows 0")]
    term = 0
    index = 0
    for _ in range(rng.randint(1, 3)):
        leader, *others = rng.sample(SERVERS, 3)
        for _ in range(rng.choice([1, 1, 1, 2])):
            term += 1
            lines.append(f"{leader} stands {term}")
        lines += [f"{one} follows {term} / {one} votes {leader} {term}" for one in others]
        lines += [f"{leader} leads {term}"] * 2
        for _ in range(rng.randint(0, 2)):
            index += 1
            entry = f"{rng.choice('xxy')}{index} {index}"
            lines.append(f"{leader} takes {entry}")
            lines += [f"{one} stores {entry} {term}" for one in others]
            lines += [f"{one} commits {index} / {one} applies {entry}" for one in (leader, *others)]
    lines += rng.choice([[], [f"{leader} leads {term}"], [f"{others[0]} stands {term + 1}"]])
    return " / ".join(lines).split(" / ")


def correct_output(seed):
    """Returns the output of some correct tests, and templates for some of its lines."""
    rng = random.Random(seed)
    tests = [correct_test(rng) for _ in range(rng.randint(2, 4))]
    for number in range(1, len(tests)):
        if rng.random() < 0.3:
            tests[number].insert(rng.choice([0, 6]), tests[number - 1].pop())
    log = output(" | ".join(map(" / ".join, tests)), verbose=rng.random() < 0.5)
    return log, [line for line in templates(log) if "leads" in line or rng.random() < 0.5]


@pytest.mark.sweep(slow=5)
@pytest.mark.parametrize("seed", range(70, 100))
def test_correct_tests_are_never_accused(seed):
    log, lines = correct_output(seed)
    assert verdict(log, *lines) in (HOLDS, UNKNOWN)
    if verdict(log, *lines, options="--join") == HOLDS:
        assert tracekit.analyze(tracekit.read_trace("run.log", lines=lines))


@pytest.mark.slow
def test_a_subtest_that_new_run_separates_has_its_own_verdict():
    log = "=== RUN   TestA / === RUN   TestA/x / S0 leads 1 / === RUN   TestA/y / S1 leads 1"
    log += " / --- FAIL: TestA (1.00s) /     --- FAIL: TestA/x (1.00s)"
    log += " /     --- PASS: TestA/y (1.00s)"
    for answer in (
        analyze(log, LINES["leads"], "=== RUN => new-run"),
        analyze(log, LINES["leads"], options="--separate-tests"),
    ):
        assert answer[0] == HOLDS
        assert "TestA/x failed" in answer[1]
        assert "TestA/y passed" in answer[1]


@pytest.mark.slow
def test_a_later_test_does_not_supply_a_step_that_is_missing():
    write(output("queued order=a1 | queued order=a1 / shipped order=a1", verbose=True))
    options = ["run.log", "--per", "order", "--rule", "queued followed by shipped", "--complete"]
    assert command("analyze", *options)[0] == UNKNOWN
    assert command("analyze", *options, "--separate-tests")[0] == VIOLATED
    write(output("queued order=a1 | shipped order=a1", verbose=True))
    assert command("analyze", *options)[0] == HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(("second", "expected"), [("", UNKNOWN), ("3", VIOLATED)])
def test_the_tests_of_a_known_library_are_told_apart(second, expected):
    def elect(servers):
        line = "raft2027/01/03 16:37:12 INFO: {0} became {1} at term 1".format
        roles = ("candidate", "leader")
        return " / ".join(line(server, role) for server in servers for role in roles)

    assert verdict(output(f"{elect('1')} | {elect('2' + second)}", verbose=True)) == expected
