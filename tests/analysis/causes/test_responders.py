"""A finding names the servers that answered, and their faults."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest

import tracekit
from tests.checks.consistency.read_back import DURABILITY, Call, Fault, build

LINEARIZABLE = "consistency.linearizable"
PAUSE: list[Fault] = [(1000, "pause", "n1"), (4000, "pause-end", "n1")]
APPENDS = [Call("c1", "append", value, 4001 + 10 * value, server="n1") for value in (1, 2, 3)]
READ = Call("r1", "read", [], 9000, server="n2")


def find_cause(
    check: str, model: str, calls: Sequence[Call], faults: Sequence[Fault], **run: Any
) -> str:
    cause = tracekit.analyze(build(model, calls, faults, **run), check=check).violations[0].cause
    return cause.summary if cause else ""


@pytest.mark.parametrize(
    ("faults", "sentence"),
    [
        ([*PAUSE, (5000, "pause", "n3"), (6000, "pause-end", "n3")],
         "It had been paused for 3 s, until 12 ms before the first of them. "),
        ([(1000, "partition", ["n1", "n2 n3"]), (5000, "heal", "")],
         "It was cut off from n2 and n3 at the time of the first of them. "),
        ([(4100, "kill", "n1"), (5100, "kill-end", "n1")],
         "It was down for 1 s, starting 68 ms after the last of them. "),
        ([(4015, "pause", "n1"), (4017, "pause-end", "n1"), (4100, "kill", "n1"), (5100, "kill-end", "n1")],
         "It was down for 1 s, starting 68 ms after the last of them. "),
        ([(4015, "pause", "n1"), (4017, "pause-end", "n1")],
         "It was paused for 2 ms, starting 3 ms after the first of them. "),
        ([(4015, "partition", ["n1", "n2 n3"]), (5000, "heal", "")],
         "It was cut off from n2 and n3 at the time of the last of them. "),
        ([(9500, "kill", "n1"), (9900, "kill-end", "n1")], ""),
    ],
)  # fmt: skip
def test_lost_writes_name_their_server_and_its_fault(faults: list[Fault], sentence: str) -> None:
    cause = find_cause(DURABILITY, "log", [*APPENDS, READ], faults)
    assert cause == f"n1 acknowledged all 3. {sentence}n2 served the final read."


def test_a_fault_on_another_clock_is_not_timed() -> None:
    cause = find_cause(
        DURABILITY, "log", [*APPENDS, READ], PAUSE, clocks={"c1": "a", "r1": "a", "nemesis": "b"}
    )
    assert cause == "n1 acknowledged all 3. n2 served the final read."


def test_each_server_gets_its_share_of_the_losses() -> None:
    cause = find_cause(
        DURABILITY, "list-append", [replace(APPENDS[0], server="n3"), *APPENDS[1:], READ], []
    )
    assert (
        cause == "n1 acknowledged 2 of the 3. n3 acknowledged 1 of the 3. n2 served the final read."
    )


def test_a_stale_read_names_the_fault_before_the_write() -> None:
    assert find_cause(LINEARIZABLE, "log", [APPENDS[0], READ], PAUSE) == (
        "n2 served the read. n1 acknowledged the append of 1. "
        "n1 had been paused for 3 s, until 12 ms before that acknowledgment."
    )


@pytest.mark.parametrize(
    ("start", "when"),
    [(12, "During the write"), (22, "Between the write and the read"), (32, "During the read")],
)
def test_a_fault_is_placed_in_its_phase(start: int, when: str) -> None:
    calls = [
        Call("c1", "write", 1, 10, 10, server="n1"),
        Call("c2", "read", None, 30, 10, server="n1"),
    ]
    cause = find_cause(
        LINEARIZABLE, "register", calls, [(start, "pause", "n1"), (start + 2, "pause-end", "n1")]
    )
    assert cause == f"n1 served the read. {when}, n1 was paused."


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("acquired", "is_named"), [(900, True), (4100, False)])
@pytest.mark.parametrize("check", [LINEARIZABLE, "lock.mutual-exclusion"])
def test_a_holder_is_named_if_it_was_paused_with_the_lock(
    check: str, acquired: int, is_named: bool
) -> None:
    calls = [
        Call("c1", "acquire", 1, acquired, server="n1"),
        Call("c2", "acquire", 2, acquired + 2000, server="n2"),
        Call("c1", "release", 1, 8000, server="n1"),
    ]
    cause = find_cause(check, "mutex", calls, [(1000, "pause", "c1"), (4000, "pause-end", "c1")])
    assert (
        cause.startswith("c1 was paused for 3 s while it held the lock. n2 granted it to c2")
        == is_named
    )


def test_a_queue_names_the_server_of_each_call() -> None:
    calls = [
        Call("c1", "enqueue", 1, 0, server="n1"),
        Call("c2", "dequeue", None, 5000, server="n2"),
    ]
    cause = find_cause(LINEARIZABLE, "queue", calls, PAUSE)
    assert cause == "n1 served c1:1. n2 served c2:1. During that time, n1 was paused."


@pytest.mark.parametrize(
    ("server", "expected"), [("n2", "n1 served c1:1. n2 served r1:1."), ("n1", "")]
)
def test_transactions_name_their_servers_if_those_differ(server: str, expected: str) -> None:
    calls = [APPENDS[0], replace(READ, server=server)]
    assert find_cause("isolation.strict-serializable", "list-append", calls, []) == expected
