"""Many final reads: the verdict is that of the definition, each read is parsed once, and the budget
holds.
"""

import json
import random
from itertools import combinations
from typing import Any

import pytest

from tests.checks.consistency.linearizability.workloads import DURABLE, Call, judged
from tracekit.analysis.whole import analyze
from tracekit.base.statements import Why, code_of
from tracekit.checks.durability import totals
from tracekit.history.canonical import json_text
from tracekit.history.models import Values
from tracekit.history.models.texts import Texts
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder

ELEMENTS: list[Any] = [
    1,
    -20,
    "a",
    "",
    "a,b",
    '","',
    'x"',
    "\\",
    [1, 2],
    {"a": "b"},
    True,
    1.5,
    ",",
    "é",
]


def test_the_members_of_a_list_are_those_that_parsing_finds() -> None:
    rng = random.Random(1)
    for _ in range(2000):
        members = rng.choices(
            ELEMENTS[: rng.randint(1, len(ELEMENTS))][-rng.randint(1, 6) :], k=rng.randint(0, 3)
        )
        assert Values(Texts(["null", json_text(members)])).members(1) == [
            json_text(member) for member in members
        ]


@pytest.mark.slow
def test_a_final_read_must_have_what_was_acknowledged_or_read_before() -> None:
    rng = random.Random(2)
    for _ in range(40):
        calls: list[Call] = []
        certain: set[int] = set()
        wrong = 0
        for number in range(6):
            outcome = rng.choice(("ok", "info"))
            calls.append((f"w{number}", "add", number, None, outcome))
            certain |= {number} if outcome == "ok" else set()
            there = [one for one in range(number + 1) if rng.random() < 0.8]
            final = number > 2
            calls.append(("r", "read", None, json.dumps(there), "ok", *([True] if final else [])))
            wrong += final and not certain <= set(there)
            certain |= set(there)
        assert judged(calls, "set-full", DURABLE).violations_total == wrong, calls


@pytest.mark.slow
def test_a_counter_may_include_any_subset_of_the_open_updates() -> None:
    rng = random.Random(3)
    for _ in range(15):
        amounts = rng.choices((-3, 2, 2, 2, 7), k=rng.randint(1, 8))
        sums = {
            sum(some) for size in range(len(amounts) + 1) for some in combinations(amounts, size)
        }
        calls: list[Call] = [
            (f"w{number}", "add", amount, None, "info") for number, amount in enumerate(amounts)
        ]
        calls += [("r", "read", None, value, "ok", True) for value in range(-10, 30)]
        assert judged(calls, "counter", DURABLE).violations_total == len(set(range(-10, 30)) - sums)


def broadcasts(size: int) -> list[Call]:
    """Each add is followed by a read, and as many final reads lack an element whose add crashed."""
    calls: list[Call] = [("crashed", "add", -1, None, "info")]
    for number in range(size):
        calls += [("a", "add", number, None), ("b", "read", None, json.dumps([*range(number + 1)]))]
    return calls + [("c", "read", None, json.dumps([*range(size)]), "ok", True)] * size


def test_earlier_reads_are_not_parsed_again_for_each_final_read(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    parsed: list[int] = []
    members = Values.members

    def counted(values: Values, code: int) -> list[str]:
        parsed.append(code)
        return members(values, code)

    monkeypatch.setattr(Values, "members", counted)
    assert judged(broadcasts(50), "set-full", DURABLE).verdict is Verdict.HOLDS
    assert len(parsed) <= 4 * 50  # Linearizability is measured too.


def test_final_reads_beyond_the_budget_leave_it_undecided(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(totals, "STEPS_PER_READ", 10**12)
    result = judged(broadcasts(5), "set-full", DURABLE)
    assert result.verdict is Verdict.UNKNOWN and [*map(code_of, result.reasons)] == [Why.BUDGET]
    assert (
        result.reasons[0].startswith("4 final reads not checked") and "--budget" in result.tried[0]
    )


def judge_two_kinds(*calls: Call) -> CheckResult:
    """Each call has a client, a name, a key, a value and an outcome. All reads are final."""
    builder = TraceBuilder()
    for client, f, key, value, outcome in [("a", "append", "list", 1, "ok"), *calls]:
        common = {"process": client, "f": f, "key": key}
        builder.add(common | {"kind": "invoke"} | ({} if f == "read" else {"value": str(value)}))
        builder.add(common | {"kind": outcome, "value": str(value), "history.final": f == "read"})
    trace = builder.build()
    result = analyze(trace.declaring(True, None), check=DURABLE)
    return result[DURABLE]


@pytest.mark.parametrize(
    ("total", "verdict"), [(2, Verdict.HOLDS), (7, Verdict.HOLDS), (4, Verdict.VIOLATED)]
)
def test_a_counter_among_other_kinds_is_judged_like_any_other(total: int, verdict: Verdict) -> None:
    result = judge_two_kinds(
        ("a", "add", "n", 2, "ok"),
        ("b", "add", "n", 5, "info"),
        ("a", "read", "n", total, "ok"),
        ("a", "read", "list", [1], "ok"),
        ("c", "add", "n", 2, "ok"),
        ("c", "append", "list", 2, "ok"),
    )
    assert result.verdict is verdict


def test_an_element_that_was_added_twice_is_due_if_either_was_acknowledged() -> None:
    calls = [("a", "add", 1, None, "info"), ("b", "add", 1, None), ("b", "read", None, "[]")]
    assert judged(calls, "set-full", DURABLE).verdict is Verdict.VIOLATED
