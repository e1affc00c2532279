"""Lost writes: the count is that of a brute-force search, in every way of analyzing a run."""

import json
import random
from collections import Counter
from dataclasses import replace
from itertools import combinations, permutations
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import tracekit
from tests.analysis.follow import compare as following
from tests.analysis.parts.compare import in_parts
from tests.checks.consistency.read_back import DURABILITY, UPDATES, Call, build, run_store
from tracekit.analysis.whole import analyze
from tracekit.results import CheckResult, Verdict
from tracekit.trace.trace import Trace


def judge(trace: Trace) -> CheckResult:
    return analyze(trace, check=DURABILITY)[DURABILITY]


def count_lost(result: CheckResult) -> int:
    return sum(violation.facts["lost"] for violation in result.violations)


def draw_calls(model: str, key: str, rng: random.Random) -> list[Call]:
    """Any calls on one key, with repeated values."""
    calls = []
    for number in range(rng.randint(1, 4)):
        outcome = rng.choice(["ok", "ok", "ok", "info", "fail"])
        times = rng.randint(0, 9), rng.randint(1, 3)
        calls.append(
            Call(f"c{key}{number}", UPDATES[model], rng.randint(1, 3), *times, key, outcome)
        )
    written = [call.value for call in calls if call.outcome != "fail"]
    for number in range(rng.randint(1, 2)):
        some = [value for value in written if rng.random() < 0.5]
        one = rng.choice([None, *written])
        if model == "queue":
            calls.append(
                Call(
                    f"d{key}{number}",
                    "dequeue",
                    one,
                    15,
                    key=key,
                    outcome=rng.choice(["ok", "info"]),
                )
            )
            calls.append(Call(f"r{key}{number}", "dequeue", None, 20, key=key))
        else:
            calls.append(
                Call(
                    f"r{key}{number}",
                    "read",
                    some if UPDATES[model] == "append" else one,
                    20,
                    key=key,
                )
            )
    return calls


def explains(model: str, kept: tuple[Call, ...], calls: list[Call]) -> bool:
    """Whether the responses are possible if these acknowledged writes were not lost."""
    results = [call.value for call in calls if call.is_final]
    values = Counter(call.value for call in kept)
    if model == "queue":
        dequeues = [call for call in calls if call.f == "dequeue"]
        left = values - Counter(call.value for call in dequeues if call.outcome == "ok")
        return left.total() <= sum(call.outcome == "info" for call in dequeues)
    if UPDATES[model] == "append":
        return all(
            any(result.count(value) >= times for result in results)
            for value, times in values.items()
        )
    unknown = [call for call in calls if call.outcome == "info"]
    applied = (some for size in range(len(unknown) + 1) for some in combinations(unknown, size))
    orders = (order for some in applied for order in permutations([*kept, *some]))
    legal = (
        order
        for order in orders
        if all(second.end >= first.start for first, second in combinations(order, 2))
    )
    return not kept or any(order[-1].value in results for order in legal)


def search_fewest_losses(model: str, calls: list[Call]) -> int:
    writes = [call for call in calls if call.f == UPDATES[model] and call.outcome == "ok"]
    subsets = (kept for size in range(len(writes) + 1) for kept in combinations(writes, size))
    return len(writes) - max(len(kept) for kept in subsets if explains(model, kept, calls))


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("model", UPDATES)
def test_the_count_is_the_fewest_losses_that_explain_the_final_reads(model: str) -> None:
    rng = random.Random(model)
    counts = set()
    for _ in range(60):
        first = draw_calls(model, "x", rng)
        second = draw_calls(model, "y", rng)
        expected = search_fewest_losses(model, first) + search_fewest_losses(model, second)
        result = judge(build(model, first + second))
        assert count_lost(result) == expected, first + second
        assert not result.reasons or not result.examined["acknowledged writes"]
        counts.add(expected)
    assert {0, 1, 2} <= counts


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("model", UPDATES)
def test_a_store_that_forgets_gets_one_violation_which_comes_first(model: str) -> None:
    result = analyze(build(model, run_store(model, 1, forgets=7)))
    bound = "At least " if "register" in model else ""
    assert (
        result[DURABILITY]
        .violations[0]
        .summary.startswith(f"{bound}7 of 24 acknowledged writes were lost. c0 ")
    )
    assert (result[DURABILITY].violations_total, result[DURABILITY].position) == (1, 0)
    assert [check.verdict for check in result.required] == [Verdict.VIOLATED] * 2


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("model", UPDATES)
def test_a_correct_store_passes_and_a_lagging_replica_loses_nothing(model: str) -> None:
    assert [check.verdict for check in analyze(build(model, run_store(model, 2))).required] == [
        Verdict.HOLDS
    ] * 2
    assert judge(build(model, run_store(model, 2, lags=True))).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("model", UPDATES)
def test_a_damaged_recording_gives_no_false_alarm(model: str) -> None:
    rng = np.random.default_rng(3)
    for seed in range(10):
        trace = build(model, run_store(model, seed, lags=True))
        kept = rng.random(len(trace)) > rng.choice([0.02, 0.2])
        kept[-1] = True  # Otherwise nothing shows that events are missing.
        cut = replace(
            trace.select(np.arange(len(trace) - 1 - seed)), complete=False, closed=frozenset()
        )
        assert not judge(trace.select(kept)).violations
        assert not judge(cut).violations


def test_a_serializable_store_that_loses_everything_does_not_pass() -> None:
    calls = run_store("list-append", 1, forgets=24)
    result = analyze(build("list-append", calls, claims=("isolation.serializable", DURABILITY)))
    assert result["isolation.serializable"].verdict is Verdict.HOLDS
    assert (result.verdict, count_lost(result[DURABILITY])) == (Verdict.VIOLATED, 24)


@pytest.mark.parametrize(
    ("level", "start", "lost"),
    [
        ("read-committed", 12, 0),
        ("read-committed", 20, 1),
        ("read-committed", 0, 1),
        ("serializable", 12, 1),
    ],
)
def test_only_a_weak_level_lets_a_concurrent_append_overwrite_another(
    level: str, start: int, lost: int
) -> None:
    calls = [
        Call("c1", "append", 1, 10, 5),
        Call("c2", "append", 2, start, 5),
        Call("r1", "read", [2], 30),
    ]
    calls += [Call("c3", "append", 3, 10, 5, key="y"), Call("r2", "read", [3], 30, key="y")]
    assert count_lost(judge(build("list-append", calls, claims=(f"isolation.{level}",)))) == lost


@pytest.mark.parametrize(("outcome", "lost"), [("ok", 1), ("fail", 0), ("info", 0)])
def test_a_cas_is_a_write_if_it_succeeded(outcome: str, lost: int) -> None:
    calls = [
        Call("c1", "write", 1, 0),
        Call("c1", "cas", [1, 2], 5, outcome=outcome),
        Call("r1", "read", 1, 9),
    ]
    assert count_lost(judge(build("cas-register", calls))) == lost


@pytest.mark.sweep(quick=10)
@pytest.mark.parametrize(
    "value", ["a,b", "7", [1, 2], {"a": 1}, 1.5, True, 0, -3, "é"], ids=json.dumps
)
@pytest.mark.parametrize("model", ["log", "list-append"])
def test_any_value_is_found_in_a_list(model: str, value: Any) -> None:
    calls = [
        Call("c1", "append", value, 0),
        Call("c1", "append", 7, 2),
        Call("r1", "read", [value], 5),
    ]
    assert count_lost(judge(build(model, calls))) == 1


@pytest.mark.parametrize("model", UPDATES)
def test_writes_that_nobody_read_back_are_unknown(model: str) -> None:
    unread = [
        Call(client, UPDATES[model], value, 0, key="z")
        for client, value in (("c8", 98), ("c9", 99))
    ]
    result = judge(build(model, run_store(model, 1) + unread))
    assert result.verdict is Verdict.UNKNOWN
    assert result.reasons[0].startswith("2 acknowledged writes went to a ")


@pytest.mark.parametrize(
    ("length", "run"),
    [
        (20, {}),
        (1, {"clocks": {"c1": "a", "r1": "b"}}),
        (1, {"bounds": {"skew_ns": 10**9}, "clocks": {}}),
    ],
)
def test_a_final_read_that_may_have_come_first_proves_no_loss(
    length: int, run: dict[str, Any]
) -> None:
    result = judge(
        build("log", [Call("c1", "append", 1, 0, length), Call("r1", "read", [], 10)], **run)
    )
    assert result.verdict is Verdict.UNKNOWN
    assert result.reasons[0].startswith(
        "the final reads lack 1 acknowledged write, but may have started"
    )


def test_a_final_value_without_a_write_is_unknown() -> None:
    result = judge(build("register", [Call("c1", "write", 1, 0), Call("r1", "read", 9, 10)]))
    assert result.reasons == (
        "1 acknowledged write went to a key whose final value no recorded write explains",
    )


def test_the_check_does_not_apply_to_a_bank_or_without_marks() -> None:
    bank = build("bank", [Call("c1", "read", {"a": 1}, 0), Call("r1", "read", {"a": 1}, 5)])
    unmarked = build("log", [Call("c1", "append", 1, 0), Call("c2", "read", [], 5)])
    for trace in (bank, unmarked):
        assert DURABILITY not in [check.check for check in analyze(trace).checks]


@pytest.mark.slow
@pytest.mark.parametrize("model", ["log", "register", "queue", "list-append"])
def test_the_parts_of_a_large_run_add_up(model: str) -> None:
    def judge_parts(calls: list[Call]) -> CheckResult:
        result: CheckResult = in_parts(build(model, calls), 12, check=(DURABILITY,))[DURABILITY]
        return result

    lossy = judge_parts(run_store(model, 1, forgets=7))
    assert "7 of 24 acknowledged writes were lost. c" in lossy.violations[0].summary
    assert lossy.violations_total == 1
    correct = run_store(model, 1, lags=True)
    assert judge_parts(correct).verdict is Verdict.HOLDS
    assert (
        judge_parts([call for call in correct if not call.is_final or call.key == "a"]).verdict
        is Verdict.UNKNOWN
    )


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("model", ["log", "register", "list-append"])
@pytest.mark.parametrize(("forgets", "horizon"), [(0, 5000), (7, 5000), (0, 2), (7, 2)])
def test_following_waits_for_all_final_reads(
    model: str, forgets: int, horizon: int, tmp_path: Path
) -> None:
    trace = build(model, run_store(model, 1, forgets, lags=True))
    (path,) = following.write_logs(trace, tmp_path, split=False)
    lines = path.read_bytes().splitlines(keepends=True)
    script = following.Script(b"".join(part) for part in (lines[:40], lines[40:-8], lines[-8:]))
    result, screen = following.follow({str(path): script}, horizon)
    printed = [
        violation.facts["lost"] for violation in screen.violations if violation.check == DURABILITY
    ]
    # Its windows are discarded before any read is marked as final.
    if (model, horizon) == ("register", 2):
        assert (result[DURABILITY].verdict, result[DURABILITY].required, printed) == (
            Verdict.UNKNOWN,
            True,
            [],
        )
        return
    assert result[DURABILITY].verdict is (Verdict.VIOLATED if forgets else Verdict.HOLDS)
    assert printed == ([7] if forgets else [])


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("model", ["log", "register", "queue", "list-append"])
def test_an_excerpt_shows_one_loss_and_counts_none(model: str, tmp_path: Path) -> None:
    excerpt = tracekit.shrink(build(model, run_store(model, 1, forgets=7)), check=DURABILITY)
    excerpt.write(tmp_path / "excerpt.jsonl")
    assert len(excerpt.trace) <= 6
    assert excerpt.violation.summary.startswith("An acknowledged write to ")
    assert not excerpt.proves


@pytest.mark.parametrize(("second_writer", "lost"), [("a", 1), ("b", 0)])
def test_writes_of_one_client_are_ordered_within_one_tick(second_writer: str, lost: int) -> None:
    calls = [Call("a", "write", 1, 1), Call(second_writer, "write", 2, 2), Call("r", "read", 1, 9)]
    assert count_lost(judge(build("register", calls))) == lost


@pytest.mark.parametrize(("reader", "code"), [("a", 1), ("b", 0)])
def test_a_final_read_follows_its_own_update_within_one_tick(reader: str, code: int) -> None:
    calls = [
        ("a", "add", "s", 1, 1, 1),
        ("a", "add", "s", 2, 5, 5),
        (reader, "read", "s", [1], 5, 5),
    ]
    assert tracekit.analyze(calls, check=DURABILITY, model="set-full").exit_code == code
