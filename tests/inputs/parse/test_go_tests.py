"""The names, verdicts and lines of the tests in the output of ``go test``."""

import pyarrow as pa
import pytest
from tracekit.inputs.parse.go_tests import find_tests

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
    tests = find_tests(pa.array(output.split(" | ")))
    assert [(one.name, one.verdict, one.message, one.last_line) for one in tests] == expected
    assert [one.first_line for one in tests[1:]] == [one.last_line + 1 for one in tests[:-1]]
