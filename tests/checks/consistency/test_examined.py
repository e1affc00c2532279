"""A check passes only if it could have failed, and says why if it could not."""

import itertools
import random
from dataclasses import replace
from typing import Any

import pytest

import tracekit
from tests.checks.consistency.histories import vacuous
from tests.checks.consistency.programs import trace_of
from tests.checks.consistency.sessions.guarantees import CHECKS
from tests.oracle.causal import Op
from tests.oracle.sessions import MW, satisfiable
from tracekit.execution import Execution, Options
from tracekit.results import Verdict

MINUTE = 60 * 10**9
WRITE_THEN_READ = [("a", "put", "x", 1, 0, 1), ("b", "get", "x", 1, 2, 3)]


@pytest.mark.sweep(quick=7)
@pytest.mark.parametrize("expect", ["linearizable", "causal", "read-your-writes", "serializable"])
@pytest.mark.parametrize(
    ("outcomes", "says"),
    [(("fail", "fail"), "2 failed"), (("info", "info"), "got a response"), (("ok", "info"), "")],
)
def test_a_history_without_a_successful_read_passes_no_model(
    expect: str, outcomes: tuple[str, str], says: str
) -> None:
    calls = [(*call, outcome) for call, outcome in zip(WRITE_THEN_READ, outcomes, strict=True)]
    required = tracekit.analyze(calls, expect=expect).required
    assert required and all(vacuous(found) and says in found.reasons[0] for found in required)


@pytest.mark.parametrize("expect", ["linearizable", "strict-serializable"])
@pytest.mark.parametrize("took", [0, 5_000_000])
def test_times_truncated_to_minutes_are_too_coarse_to_pass(expect: str, took: int) -> None:
    calls = [("a", "put", "x", 1), ("b", "put", "x", 2), ("c", "get", "x", 1)]
    cut = tracekit.analyze(
        [(*call, 7 * MINUTE, 7 * MINUTE + took) for call in calls], expect=expect
    )
    assert cut.verdict is Verdict.UNKNOWN and any(
        "too coarse" in why for c in cut.required for why in c.reasons
    )
    assert tracekit.analyze([(*call, 7.0, 9.0) for call in calls], expect=expect)


@pytest.mark.parametrize("everything", [False, True])
def test_a_vacuous_guarantee_passes_only_as_part_of_a_stronger_model(everything: bool) -> None:
    assert tracekit.analyze(WRITE_THEN_READ, expect="linearizable", everything=everything)
    (found,) = tracekit.analyze(
        WRITE_THEN_READ, expect="read-your-writes", everything=everything
    ).required
    assert vacuous(found) and "no client read a key after writing it" in found.reasons[0]


@pytest.mark.parametrize(
    ("calls", "asked", "says"),
    [
        (
            [("a", "put", "x", 1, 0, 9), ("a", "get", "x", 1, 2, 3)],
            "read-your-writes",
            "another one pending",
        ),
        (
            [("a", "push", "x", 1, 0, 1), ("a", "pop", "x", 1, 2, 3)],
            "read-your-writes",
            "model of this run is stack",
        ),
        (
            [("a", "push", "x", 1, 0, 1), ("a", "pop", "x", 1, 2, 3)],
            "serializable",
            "model of this run is stack",
        ),
        (WRITE_THEN_READ[:1], "monotonic-reads", "called only put"),
        (WRITE_THEN_READ, "durability", "--model set-full"),
    ],
)
def test_a_model_says_why_it_does_not_apply(calls: list[Any], asked: str, says: str) -> None:
    (found,) = tracekit.analyze(calls, expect=asked).required
    assert found.verdict is Verdict.UNKNOWN and says in found.reasons[0]


@pytest.mark.slow
def test_no_other_results_could_have_broken_a_vacuous_guarantee() -> None:
    rng = random.Random(2)
    seen = 0
    for _ in range(60):
        ops = [
            (rng.randrange(2), Op(rng.choice("rw"), rng.choice("xy"), n + 1))
            for n in range(rng.randint(2, 5))
        ]
        options = [
            [
                replace(op, value=value)
                for value in (None, *(w.value for _, w in ops if (w.f, w.key) == ("w", op.key)))
            ]
            if op.f == "r"
            else [op]
            for _, op in ops
        ]
        programs = [
            [
                [op for (owner, _), op in zip(ops, chosen, strict=True) if owner == session]
                for session in range(2)
            ]
            for chosen in itertools.product(*options)
        ]
        execution = Execution(trace_of(programs[-1]))
        for check, guarantees in CHECKS.items():
            if vacuous(check(execution, Options())):
                seen += 1
                # Its check includes monotonic reads.
                others = guarantees - {MW} if MW in guarantees else frozenset()
                assert all(
                    satisfiable(one, guarantees) == satisfiable(one, others) for one in programs
                ), programs[-1]
    assert seen > 100


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    ("update", "read", "options"),
    [
        (("put", "x", 1), ("get", "x", None), {}),
        (("enqueue", "x", 1), ("dequeue", "x", None), {}),
        (("txn", None, [["w", "x", 1]]), ("txn", None, [["r", "x", None]]), {}),
        (("put", "x", 1), ("get", "x", None), {"expect": "causal"}),
        (("add", "x", 1), ("read", "x", []), {"model": "set"}),
        (("inc", "x", 1), ("read", "x", 0), {}),
    ],
)
def test_a_store_that_refuses_every_update_does_not_pass(
    update: Any, read: Any, options: dict[str, str]
) -> None:
    refused = [("a", *update, 0, 1, "fail"), ("b", *read, 2, 3, "ok")]
    required = tracekit.analyze(refused, checks=["progress"], **options).required
    assert {found.verdict for found in required} == {Verdict.UNKNOWN}
    assert all(vacuous(found) for found in required if found.check != "progress")
    served = [*refused, ("b", *update, 4, 5, "ok")]
    assert tracekit.analyze(served, checks=["progress"], **options).exit_code == 0


@pytest.mark.parametrize(("seen", "code"), [(2, 0), (None, 3), (1, 1)])
def test_a_read_can_show_that_an_update_took_effect(seen: int | None, code: int) -> None:
    writes = [("a", "put", "x", 1, 0, 1, "fail"), ("b", "put", "x", 2, 0, 1, "info")]
    assert tracekit.analyze([*writes, ("c", "get", "x", seen, 2, 3, "ok")]).exit_code == code
