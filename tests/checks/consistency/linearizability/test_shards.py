"""Searching keys in shards gives what searching them in turn does, on any number of processors."""

import os
import random
from typing import Any

import pytest

from tests.checks.consistency.histories import cells_of_ops
from tests.oracle.linearizability import Op, linearizable
from tracekit.base.statements import Why
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.execution import Budget


def random_op(rng: random.Random) -> Op:
    f = rng.choice(("read", "write", "write", "cas"))
    start = rng.randint(0, 12)
    if f == "cas":
        argument = [rng.randint(1, 2), rng.randint(1, 2)]
    elif f == "write":
        argument = rng.randint(1, 2)
    else:
        argument = None
    outcome = "info" if rng.random() < 0.1 else "ok"
    return Op(
        f,
        argument,
        rng.randint(1, 2) if f == "read" else None,
        outcome,
        start,
        start + rng.randint(0, 6),
    )


@pytest.fixture
def history(monkeypatch: pytest.MonkeyPatch) -> tuple[Subhistories, set[int]]:
    """Sixty keys in about ten shards, and those that are not linearizable."""
    monkeypatch.setattr(exhaustive, "SHARD", 30)
    rng = random.Random(1)
    several = [[random_op(rng) for _ in range(rng.randint(3, 7))] for _ in range(60)]
    keys = [key for key, ops in enumerate(several) for _ in ops]
    subhistories = cells_of_ops([op for ops in several for op in ops], "cas-register", keys)
    return subhistories, {
        key for key, name in enumerate(subhistories.names) if not linearizable(several[name])
    }


def test_shards_agree_with_the_definition_on_any_machine(
    history: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    subhistories, broken = history
    outcomes = []
    for processors in (1, 2, 8):
        monkeypatch.setattr(os, "cpu_count", lambda processors=processors: processors)
        budget = Budget(60)
        findings = exhaustive.decide(subhistories, budget)
        assert findings.broken.keys() == broken and not findings.undecided
        witness = findings.broken[min(broken)].describe(Budget(3))
        outcomes.append(
            (budget.steps, findings.method, findings.facts, list(findings.broken), witness)
        )
    assert 10 < len(broken) < 50 and outcomes[0] == outcomes[1] == outcomes[2]


def test_keys_that_a_shard_leaves_undecided_get_the_whole_budget(
    history: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exhaustive, "FIRST_SHARE", 1e-12)
    findings = exhaustive.decide(history[0], Budget(60))
    assert findings.broken.keys() == history[1] and not findings.undecided


def test_ctrl_c_among_the_shards_passes_no_broken_key(
    history: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupt(*arguments: Any) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(exhaustive, "parallel_map", interrupt)
    budget = Budget(60)
    findings = exhaustive.decide(history[0], budget)
    assert budget.interrupted and history[1] <= {*findings.broken, *findings.undecided}
    assert {left.reason.code for left in findings.undecided.values()} <= {Why.INTERRUPTED}
