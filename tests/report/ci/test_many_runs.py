"""Many runs are shown in groups, each with one reason and one explained run."""

import json
import random
import re
from collections import Counter

import pytest

from tests.report.ci.conftest import BAD, GOOD, IDLE, analyze, leader, log, write
from tracekit.analysis import batch

LOCK = """
join = false
line = ["{process} acquired ledger => grant", "{process} released ledger => release"]
"""
TURNS = ["w1 acquired ledger", "w1 released ledger", "w2 acquired ledger", "w2 released ledger"]
OVERLAP = [TURNS[0], TURNS[2], TURNS[3], TURNS[1]]


def timed(lines):
    return "".join(f"2026-04-07T10:00:{at:02}Z {line}\n" for at, line in enumerate(lines))


def write_locks(runs):
    write("tracekit.toml", LOCK)
    for number, lines in enumerate(runs):
        write(f"runs/run-{number}.log", timed(lines))


def write_elections(runs):
    for number, rows in enumerate(runs):
        log(f"runs/run-{number}.jsonl", *rows)


def write_go_tests(tests):
    write("tracekit.toml", LOCK.replace("[", '["=== RUN => new-run", '))
    output = ""
    for name, lines, message in tests:
        output += f"=== RUN   {name}\n{timed(lines)}"
        output += f"    lock_test.go:40: {message}\n--- FAIL" if message else "--- PASS"
        output += f": {name} (0.10s)\n"
    write("out.log", output)


def write_registers(number):
    write("tracekit.toml", "join = false")
    for run in range(number):
        calls = [("write", 1), ("write", 2), ("read", 1 + run % 3), *[("read", 2)] * run]
        rows = [
            f"{{:process 0, :type :{kind}, :f :{f}, :value {value}}}\n"
            for f, value in calls
            for kind in ("invoke", "ok")
        ]
        write(f"runs/{run}.edn", "".join(rows))


def table_of(out):
    return out.split("\n\n")[1]


def rows_of(out):
    rows = re.findall(r"(?m)^([A-Z][A-Z ]*?) +(\d+)", table_of(out))
    return [(label, int(number)) for label, number in rows]


def explained(out):
    return re.findall(r"(?m)^== runs/(\S+)", out)


@pytest.mark.slow
def test_the_table_comes_first_and_the_shortest_run_explains_its_group():
    longer = (*BAD, leader("c", 2))
    write_elections([GOOD, longer, BAD, GOOD, longer])
    done = analyze("runs")
    assert done.code == 1
    assert done.out.startswith("5 runs, of which 3 went wrong for 1 reason\n")
    assert "shortest: run-2.jsonl; also 1, 4" in table_of(done.out)
    assert explained(done.out) == ["run-2.jsonl"]
    assert len(explained(analyze("runs -v").out)) == 5


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_the_counts_add_up_and_agree_with_the_json(seed):
    rng = random.Random(seed)
    write_elections(rng.choices([GOOD, BAD, [IDLE]], k=9))
    write("runs/broken.parquet", "PAR1")
    done = analyze("runs")
    as_json = analyze("runs --format json")
    expected = Counter(run["verdict"].upper() for run in json.loads(as_json.out)["runs"])
    assert dict(rows_of(done.out)) == {"UNREADABLE": 1, **expected}
    assert sum(map(int, re.findall(r"\d+", done.out.rpartition("10 runs: ")[2]))) == 10
    assert done.code == as_json.code == 2


@pytest.mark.slow
def test_checking_briefly_changes_nothing_that_is_shown(monkeypatch):
    def show():
        return re.sub(r"[\d.]+ s, exit", "", analyze("runs").out)

    write_registers(batch.MIN_BRIEF + 1)
    brief = show()
    assert rows_of(brief) == [("VIOLATED", 7), ("VIOLATED", 7), ("HOLDS", 7)]
    monkeypatch.setattr(batch, "MIN_BRIEF", 10**6)
    assert brief == show()


@pytest.mark.slow
def test_another_format_keeps_all_that_a_run_gets_alone(monkeypatch, tmp_path):
    def findings(run):
        return [(check["check"], check["verdict"], check["violations"]) for check in run["checks"]]

    monkeypatch.setattr(batch, "MIN_BRIEF", 2)
    write_registers(4)
    analyze("runs --format json=all.json")
    together = json.loads((tmp_path / "all.json").read_text())["runs"]
    alone = [json.loads(analyze(f"runs/{run}.edn --format json").out) for run in range(4)]
    assert list(map(findings, together)) == list(map(findings, alone))


@pytest.mark.slow
def test_failed_tests_are_grouped_by_their_message():
    messages = ["", "no agreement on 7", "lost a payout", "no agreement on 12", ""]
    write_go_tests([("TestPay", TURNS, message) for message in messages])
    done = analyze("out.log")
    assert done.code == 0
    assert rows_of(done.out) == [("FAILED", 2), ("FAILED", 1), ("HOLDS", 2)]
    assert "shortest: #2 TestPay; also #4" in done.out, "runs are numbered in the file's order"


def test_runs_in_folders_are_named_after_them():
    for run, term in enumerate([2, 1, 2, 1]):
        log(f"runs/seed-{run}/a.jsonl", leader("a") | {"peer": "b"})
        log(f"runs/seed-{run}/b.jsonl", leader("b", term) | {"peer": "a"})
    assert "shortest: seed-1; also seed-3\n" in analyze("runs").out


@pytest.mark.slow
def test_known_violations_are_apart_from_new_ones():
    write_elections([BAD, BAD, GOOD, GOOD])
    analyze("runs --baseline known.json --update-baseline")
    write_elections([BAD, GOOD, BAD, GOOD])
    out = analyze("runs --baseline known.json").out
    assert rows_of(out) == [("VIOLATED", 1), ("ACCEPTED", 1), ("HOLDS", 2)]
    assert "GONE          runs/run-1.jsonl" in out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("failing", "healthy", "is_quoted"),
    [
        ([1, 1], [0] * 5, True),
        ([1], [0] * 5, False),
        ([1, 1], [0] * 4, False),
        ([1, 1, 0], [0] * 5, False),
        ([1, 1], [0] * 5 + [1], False),
    ],
)
def test_a_line_is_quoted_only_if_it_separates_enough_runs(failing, healthy, is_quoted):
    runs = [(OVERLAP, has) for has in failing] + [(TURNS, has) for has in healthy]
    write_locks(
        [f"lease {at} {'ran out' if has else 'is renewed'}", *lines]
        for at, (lines, has) in enumerate(runs)
    )
    table = table_of(analyze("runs").out)
    assert re.findall(r"\| (.*)", table) == ["lease 0 ran out   (run-0.log:1)"] * is_quoted


@pytest.mark.slow
def test_runs_in_one_file_are_compared_by_their_own_lines():
    failing = [("TestPay", [*OVERLAP, "lease ran out"], "twice")] * 2
    write_go_tests([("TestPay", TURNS, "")] * 5 + failing)
    assert "| lease ran out" in table_of(analyze("out.log").out)


@pytest.mark.slow
def test_the_report_knows_of_the_baseline_and_of_unreadable_files(tmp_path):
    write_elections([BAD, GOOD, GOOD, GOOD])
    analyze("runs --baseline known.json --update-baseline")
    write("runs/broken.parquet", "PAR1")
    analyze("runs --baseline known.json --report page.html")
    page = (tmp_path / "page.html").read_text("utf-8")
    assert "4 runs: 1 accepted, 3 hold; 1 more missing" in page
    assert "broken.parquet" in page


@pytest.mark.slow
@pytest.mark.parametrize(
    ("passed", "failed"),
    [
        (
            "    a_test.go:9: cleaning up\n--- PASS: TestPay (0.1s)",
            "    a_test.go:7: {}\n    a_test.go:9: cleaning up\n--- FAIL: TestPay (0.1s)",
        ),
        (
            ".\n=== 1 passed in 0.1s ===",
            "F\n=== FAILURES ===\n    def test_pay():\nE    ValueError: {}\nFAILED a.py::test_pay",
        ),
    ],
)
def test_a_failure_is_told_by_its_reason_and_not_by_its_last_line(passed, failed):
    write("tracekit.toml", LOCK)
    reasons = ["lost 'apple'", "lost 'pear'", "no leader"]
    for run, ending in enumerate([*map(failed.format, reasons), *[passed] * 5]):
        write(f"runs/{run}.log", f"{timed(TURNS)}{ending}\n")
    out = analyze("runs").out
    assert rows_of(out) == [("FAILED", 2), ("FAILED", 1), ("HOLDS", 5)]
    assert "no leader" in table_of(out)
    assert "|" not in table_of(out), "the tester's report is no observation"


@pytest.mark.slow
def test_a_test_that_was_killed_is_not_healthy():
    write_locks([TURNS] * 3)
    write("runs/killed.log", f"=== RUN   TestPay\n{timed(TURNS)}")
    assert analyze("runs").out.endswith("4 runs: 1 maybe stuck, 3 hold\n")


@pytest.mark.slow
def test_a_second_bug_in_a_run_that_is_not_explained_is_named():
    write_locks([TURNS, TURNS, OVERLAP, [*OVERLAP, TURNS[0], TURNS[3], TURNS[1]]])
    assert "also violated: lock.owner-release in run-3.log" in table_of(analyze("runs").out)


@pytest.mark.slow
def test_a_fatal_message_outranks_an_unusual_remark():
    write_locks([TURNS] * 3)
    ending = "    a_test.go:5: retrying\napply error: index 3 differs\nFAIL\tlab\t0.1s\n"
    write("runs/fatal.log", f"=== RUN   TestPay\n{timed(TURNS)}{ending}")
    assert "TestPay: apply error: index 3 differs" in table_of(analyze("runs").out)


def test_runs_are_alike_only_if_a_similar_share_of_their_operations_succeeded():
    write("tracekit.toml", "join = false")
    for run, succeeded in enumerate([2, 4, 38, 39]):
        calls = [("write", "ok"), *[("read", "ok")] * (succeeded - 1)]
        calls += [("read", "fail")] * (40 - succeeded)
        rows = [
            f"{{:process 0, :type :{kind}, :f :{f}, :value 1}}\n"
            for f, outcome in calls
            for kind in ("invoke", outcome)
        ]
        write(f"runs/{run}.edn", "".join(rows))
    out = analyze("runs").out
    assert "2 of 40 operations succeeded (and 1 run like it)" in out
    assert "38 of 40 operations succeeded (and 1 run like it)" in out
