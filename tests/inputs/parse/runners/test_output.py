"""The names, verdicts and lines of the tests in a runner's output."""

import numpy as np
import pyarrow as pa
import pytest

from tracekit.inputs.parse.runners.output import RunnerOutput

A = "Test (3A): one (reliable network)"
B = "Test: two"
PASSES = f"start | {A}... | work |   ... Passed --  time  3.0s #peers 3"
FIRST = (A, "passed", "", 4)
FAIL = "exit status 1 | FAIL\tlab/raft\t1.2s"
OK = "PASS | ok  \tlab/raft\t1.2s"
WHY = "config.go:9: no leader"


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        ("work | panic: oh | exit status 2", []),
        (f"{PASSES} | start | {B} ... | work", [FIRST, (B, None, "", 7)]),
        (f"{PASSES} | {OK} | {PASSES}", [(A, "passed", "", 6), (A, "passed", "", 10)]),
        ("child says === RUN   TestA | work | work", []),
        (f"a.go:1: === RUN   TestA | a.go:1: x | a.go:1: y | {OK}", [("go test", "passed", "", 5)]),
        (f"work | {OK}", [("go test", "passed", "", 3)]),
        (
            f"{B} ... | --- FAIL: TestB (1.00s) |     {WHY} | {PASSES} | FAIL | {FAIL}",
            [("TestB", "failed", WHY, 3), (A, "passed", "", 10)],
        ),
        (
            f"{PASSES} | --- FAIL: TestA (1.00s) |     testing.go:1: race detected | {FAIL}",
            [("TestA", "failed", "testing.go:1: race detected", 8)],
        ),
        (f"{PASSES} | {B} ... | {FAIL}", [FIRST, (B, "failed", "exit status 1", 7)]),
        (
            f"{B} ... | 2020/01/01 10:00:00 apply error: 1 != 2 | {FAIL}",
            [(B, "failed", "apply error: 1 != 2", 4)],
        ),
        (
            f"{B} ... | panic: test timed out | lab/raft.TestB(0xc0) | {FAIL}",
            [("TestB", "failed", "panic: test timed out", 5)],
        ),
        (f"{PASSES} | panic: oh | {FAIL}", [FIRST, ("go test", "failed", "panic: oh", 7)]),
        (f"{PASSES} | {FAIL}", [FIRST, ("go test", "failed", "exit status 1", 6)]),
        (
            (
                f"=== RUN   TestA | {PASSES} | {PASSES} | --- PASS: TestA (1.00s) | late | "
                f"=== RUN   TestB | === RUN   TestB/x |     {WHY} | --- FAIL: TestB (1.00s) | {FAIL}"
            ),
            [("TestA", "passed", "", 11), ("TestB", "failed", WHY, 17)],
        ),
        (
            (
                "=== RUN   TestA | === PAUSE TestA | === RUN   TestB | === PAUSE TestB | "
                "--- PASS: TestB (1.00s) | work | --- PASS: TestA (1.00s)"
            ),
            [("parallel tests", "passed", "", 7)],
        ),
    ],
)
def test_each_line_belongs_to_one_test(output, expected):
    tests = RunnerOutput(pa.array(output.split(" | "))).tests
    assert [(one.name, one.verdict, one.message, one.last_line) for one in tests] == expected
    assert [one.first_line for one in tests[1:]] == [one.last_line + 1 for one in tests[:-1]]


def read(output):
    return RunnerOutput(pa.array(output.split(" | ")))


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        ("=== RUN   TestA | work", [True]),
        (f"=== RUN   TestA | work--- PASS: TestA (1.00s) | === RUN   TestB | {OK}", [False] * 2),
        (f"=== RUN   TestA | === RUN   TestB | {FAIL}", [False] * 2),
        ("=== RUN   TestA | work | PASS", [False]),
        ("a.py::test_a work", [True]),
        ("a.py::test_a work | 1 passed in 0.1s", [False]),
        ("running 1 test | test a ... work", []),
    ],
)
def test_a_test_is_unfinished_only_if_its_package_is_too(output, expected):
    assert [test.is_unfinished for test in read(output).tests] == expected


@pytest.mark.parametrize(
    ("output", "message"),
    [
        ("FAILED a.py::test_a - KeyError: 4 | 1 failed in 0.1s", "KeyError: 4"),
        (
            '+++ Timeout +++ |   File "/x/a.py", line 7, in test_a | +++ Timeout +++',
            "a.py:7: Timeout",
        ),
        (
            "--- FAIL: TestA (1.00s) |     a.go:1: mismatch: |           same |         - 1 | "
            + " | ".join(["          same"] * 4),
            "a.go:1: mismatch: - 1",
        ),
        (
            (
                "job\tstep\t2027-01-03T07:09:00.1Z --- FAIL: TestA (1.00s) | "
                f"job\tstep\t2027-01-03T07:09:00.1Z     {WHY}"
            ),
            WHY,
        ),
    ],
)
def test_a_reason_is_found_in_other_layouts(output, message):
    assert [failure.message for failure in read(output).failures] == [message]


@pytest.mark.parametrize(
    "output",
    [
        "=== RUN   TestA | === RUN   TestB | work | --- PASS: TestA (1.00s)",
        (
            "=== CONT  TestA | === CONT  TestB |     a.go:1: work | --- PASS: TestA (1.00s) | "
            "DONE 2 tests in 1.0s"
        ),
        "2 workers [2 items] | a.py::test_a  | work",
        "test_a (a.A) ... ok | test_b (a.A) ... ok | Ran 2 tests in 0.1s | work",
    ],
    ids=["packages", "gotestsum", "xdist", "buffered"],
)
def test_lines_that_any_test_may_have_printed_are_mixed(output):
    row = next(row for row, line in enumerate(output.split(" | ")) if line[-4:] == "work")
    assert read(output).find_owners(np.array([row])).is_mixed.all()
