"""Jepsen's workloads by name, in the form in which Jepsen records them."""

import json
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.execution import Options
from tracekit.results import CheckResult

Call = tuple[Any, ...]
"""Client, f, argument, answer; a fifth is the type of the completion."""


@pytest.fixture(autouse=True)
def _in_a_folder_of_its_own(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def judged(model: str | None, *calls: Call, **more: Any) -> CheckResult:
    """The one required check of calls that come one after another."""
    rows = [
        {"process": client, "type": kind, "f": f, "value": value}
        for client, f, argument, answer, *end in calls
        for kind, value in (("invoke", argument), (end[0] if end else "ok", answer))
    ]
    Path("history.json").write_text("\n".join(map(json.dumps, rows)))
    (found,) = analyze("history.json", options=Options(model=model), **more).required
    return found


def outcome(model: str | None, *calls: Call, **more: Any) -> str:
    found = judged(model, *calls, **more)
    return found.violations[0].anomaly if found.violations else str(found.verdict)


@pytest.mark.slow
def test_two_reads_that_each_miss_a_write_that_the_other_saw_are_a_long_fork() -> None:
    writes = [(key, "write", [["w", key, 1]], [["w", key, 1]]) for key in (0, 1)]
    for one, other in product([set(), {0}, {1}, {0, 1}], repeat=2):
        reads = [
            (2, "read", None, [["r", k, 1 if k in seen else None] for k in (0, 1)])
            for seen in (one, other)
        ]
        assert outcome("long-fork", *writes, *reads) == (
            "holds" if one <= other or other <= one else "G-nonadjacent"
        )


@pytest.mark.parametrize(
    "line", ["{{:process 0 :type :{} :f :{} :value {}}}\n", "0\t:{}\t:{}\t{}\n"]
)
def test_reads_and_writes_of_micro_operations_are_transactions_without_a_model(line: str) -> None:
    calls = [("write", "[[:w 0 1]]"), ("read", "[[:r 0 1] [:r 1 nil]]")]
    Path("history").write_text(
        "".join(line.format(kind, *call) for call in calls for kind in ("invoke", "ok"))
    )
    (found,) = analyze("history").required
    assert (found.check, str(found.verdict)) == ("isolation.strict-serializable", "holds")


def test_a_register_may_hold_triples() -> None:
    found = judged(None, (0, "write", [[1, 2, 3]], [[1, 2, 3]]), (0, "read", None, [[1, 2, 3]]))
    assert (found.check, str(found.verdict)) == ("consistency.linearizable", "holds")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("end", "expected"), [("ok", "holds"), ("info", "holds"), ("fail", "G1a")])
def test_a_dirty_read_saw_a_write_that_failed(end: str, expected: str) -> None:
    calls = [(0, "write", 7, 7, end), (1, "read", None, [-1, -1]), (1, "read", None, [-1, 7])]
    assert outcome("dirty-reads", *calls, (2, "read", None, None, "info")) == expected
    assert outcome("dirty-reads", *calls, expect="read-atomic") != "holds"


def test_a_workload_takes_the_options_of_its_model() -> None:
    assert outcome("dirty-reads", (0, "read", None, [0, 0])) == "thin-air-read"
    assert outcome("dirty-reads:initial=0", (0, "read", None, [0, 0])) == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(("answer", "end"), [({3: 1}, "ok"), ({}, "ok"), (3, "info"), (3, "fail")])
def test_monotonic_counters_never_go_back(answer: Any, end: str) -> None:
    possible = {"ok": {1}, "info": {0, 1}, "fail": {0}}[end]
    for seen in product((0, 1, 2), repeat=2):
        reads = [(2, "read", {3: None, 4: None}, {3: value, 4: -1}) for value in seen]
        found = judged("monotonic", (0, "inc", 3, {3: 0}), (1, "inc", 3, answer, end), *reads)
        assert str(found.verdict) == (
            "holds" if set(seen) <= possible and seen[0] <= seen[1] else "violated"
        ), seen


@pytest.mark.slow
@pytest.mark.parametrize("initial", [-1, 0])
def test_each_unanswered_increment_explains_one_value_after_it_began(initial: int) -> None:
    for one, other in product(range(4), repeat=2):
        first, second = ((2, "read", None, {3: initial + seen}) for seen in (one, other))
        found = judged(
            f"monotonic:initial={initial}",
            (0, "inc", 3, 3, "info"),
            first,
            (1, "inc", 3, 3, "info"),
            second,
        )
        assert str(found.verdict) == ("holds" if one <= 1 and one <= other <= 2 else "violated"), (
            one,
            other,
        )


def test_the_earliest_increment_need_not_be_the_one_that_its_client_saw() -> None:
    calls = [(0, "read", None, {3: 0}), (0, "inc", 3, 3, "info"), (1, "inc", 3, 3, "info")]
    assert (
        outcome("monotonic", *calls, expect="strong-session-serializable")
        == "holds"
        != outcome("monotonic", *calls)
    )


def test_two_increments_with_one_result_are_a_lost_update() -> None:
    assert outcome("monotonic", (0, "inc", 3, {3: 0}), (1, "inc", 3, {3: 0})) == "lost-update"


@pytest.mark.slow
@pytest.mark.parametrize("end", ["ok", "info", "fail"])
def test_sequential_reads_miss_no_subkey_after_they_have_seen_one(end: str) -> None:
    for there in product((False, True), repeat=3):
        subkeys = [f"7_{2 - n}" if seen else None for n, seen in enumerate(there)]
        found = judged(
            "sequential",
            (0, "write", 7, 7, end),
            (1, "read", 7, [7, subkeys]),
            (2, "read", 7, 7, "info"),
        )
        assert str(found.verdict) == ("holds" if list(there) == sorted(there) else "violated"), (
            there
        )
        assert all(
            event.source in ("history.json:2", "history.json:4")
            for v in found.violations
            for event in v.events
        )


@pytest.mark.parametrize("model", ["long-fork", "dirty-reads", "monotonic", "sequential"])
def test_calls_of_another_workload_are_refused(model: str) -> None:
    for call in ((0, "read", None, 3), (0, "cas", [1, 2], [1, 2]), (0, "read", None, [[{}]])):
        with pytest.raises(TracekitError, match=r"(?s)TK248.*history\.json:2"):
            judged(model, call)


def test_transactions_are_not_calls_of_a_set() -> None:
    with pytest.raises(TracekitError, match="TK248"):
        judged("set-full", (0, "txn", [["w", 1, 1]], [["w", 1, 1]]))


DRAINED = (1, "drain", None, [2])


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        ([(1, "drain", None, [2, 1])], "holds"),
        (
            [(1, "dequeue", None, None), (1, "dequeue", None, 2), (1, "drain", None, [2, 1, 1])],
            "holds",
        ),
        ([DRAINED, (2, "drain", None, [1])], "holds"),
        (
            [
                (2, "enqueue", 3, 3, "info"),
                (3, "enqueue", 4, 4, "info"),
                (1, "drain", None, [1, 2, 3]),
            ],
            "holds",
        ),
        ([DRAINED], "lost-elements"),
        ([(0, "enqueue", 1, 1), (1, "drain", None, [1, 2])], "lost-elements"),
        ([(2, "dequeue", None, None, "info"), (1, "drain", None, [])], "lost-elements"),
        ([(1, "drain", None, [1, 2, 3])], "never-inserted"),
        ([(0, "enqueue", 3, 3, "fail"), (1, "drain", None, [1, 2, 3])], "never-inserted"),
        ([(1, "dequeue", None, 2)], "unknown"),
        ([(1, "dequeue", None, None)], "unknown"),
        ([(1, "drain", None, [1, 2]), (0, "enqueue", 3, 3)], "unknown"),
        ([(2, "dequeue", None, None, "info"), DRAINED], "unknown"),
        ([(2, "drain", None, None, "info"), (1, "drain", None, [])], "unknown"),
        ([(2, "take", None, 1), DRAINED], "unknown"),
    ],
)
def test_a_total_queue_must_return_every_enqueued_element(calls: list[Call], expected: str) -> None:
    assert outcome("total-queue", (0, "enqueue", 1, 1), (0, "enqueue", 2, 2), *calls) == expected


def test_a_full_set_may_be_stale_but_loses_nothing() -> None:
    calls = [(0, "add", 1, 1), (1, "read", None, []), (1, "read", None, [1])]
    assert outcome("set-full", *calls) == "holds" != outcome("set", *calls)
    assert outcome("set-full", *calls, calls[1]) == "lost-elements"


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ("", ""),
        (":initial=10", ""),
        (":initial=100", "a total of 100, not 10"),
        (":overdraft=forbidden", "account b"),
    ],
)
def test_a_bank_may_have_a_known_total_and_no_overdraft(options: str, says: str) -> None:
    found = judged(f"bank{options}", (0, "read", None, {"a": 12, "b": -2}))
    assert says in found.violations[0].summary if says else str(found.verdict) == "holds"
