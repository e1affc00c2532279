"""Of a search that runs out of time: the linearization of what it got through, against the
definition.
"""

import random
from typing import Any

import pytest

from tests.checks.consistency.histories import cells_of_ops, object_history, text
from tests.checks.consistency.linearizability.judging import judge
from tests.checks.consistency.linearizability.transitions import follows
from tests.oracle.linearizability import Op
from tests.support.selection import Search
from tracekit.checks.consistency.linearizability.search import exhaustive, sweep
from tracekit.checks.consistency.linearizability.search.timeline import timeline
from tracekit.execution import Budget
from tracekit.kernels.linearizability import layout
from tracekit.results import Verdict
from tracekit.trace.builder import TraceBuilder


class Asked(Budget):
    """Time that runs out when it has been asked for so many times."""

    @property
    def left(self) -> float:
        self.seconds -= 1
        return self.seconds


@pytest.fixture
def one_step_at_a_time(monkeypatch: pytest.MonkeyPatch) -> None:
    """The kernel stops after every step, and the clock is looked at."""
    for name in ("linearizability.search", "linearizability.transitions"):
        sweep.kernels(name, work=1)
    real = sweep.kernels

    class Slow:
        def __init__(self, run: Any) -> None:
            self.run = run

        def __getattr__(self, name: str) -> Any:
            return getattr(self.run, name)

        def advance(self, progress: Any, *others: Any) -> int:
            progress[layout.STEPS] = 1
            return int(self.run.advance(progress, *others))

    monkeypatch.setattr(sweep, "kernels", lambda name, work: Slow(real(name, work=1)))


def crowded(rng: random.Random) -> list[Op]:
    ops = []
    for _ in range(rng.randint(3, 8)):
        f = rng.choice(("read", "write", "cas"))
        value = rng.choice((1, 2))
        start = rng.randint(0, 8)
        argument = {"read": None, "write": value, "cas": [rng.choice((1, 2)), value]}[f]
        outcome = rng.choice(("ok", "ok", "ok", "info"))
        ops.append(
            Op(
                f,
                argument,
                value if f == "read" else None,
                outcome,
                start,
                start + rng.randint(0, 6),
            )
        )
    return ops


@pytest.mark.parametrize("model", ["cas-register", "counter", "set", "log", "stack"])
@pytest.mark.usefixtures("one_step_at_a_time")
def test_the_partial_linearization_of_a_prefix_is_valid(model: str, search: Search) -> None:
    rng = random.Random(4)
    seen = 0
    for _ in search.trials(150):
        ops = crowded(rng) if model == "cas-register" else object_history(model, rng, most=8)
        subhistories = cells_of_ops(ops, model)
        for left in exhaustive.decide(subhistories, Asked(rng.randint(1, 12))).undecided.values():
            seen += 1
            events = timeline(subhistories)[: left.decided].tolist()
            a = subhistories.actions
            order = [a.operation.tolist().index(operation) for operation in left.order]
            assert {e >> 1 for e in events if e & 1} <= set(order) <= {e >> 1 for e in events}
            assert len(set(order)) == len(order)
            assert not any(
                a.end[later] < a.start[first]
                for k, first in enumerate(order)
                for later in order[k + 1 :]
            )
            states = {0}
            for entry in order:
                states = {
                    after for state in states for after in follows(subhistories, state, entry)
                }
            assert states, (ops, order)
    if search.is_full:
        assert seen > 50


def test_an_undecided_key_reports_its_linearizable_prefix() -> None:
    builder = TraceBuilder()
    rows: list[tuple[str, str, str, Any]] = [("a", "invoke", "write", 0), ("a", "ok", "write", 0)]
    rng = random.Random(3)
    pairs = [[rng.randrange(5), rng.randrange(5)] for _ in range(40)]
    rows += [(f"c{n}", "invoke", "cas", pair) for n, pair in enumerate(pairs)]
    rows += [(f"c{n}", "info" if n % 2 else "ok", "cas", pair) for n, pair in enumerate(pairs)]
    for process, kind, f, value in rows:
        builder.add({"process": process, "kind": kind, "f": f, "value": text(value)})
    found = judge(builder.build(), "cas-register", budget_s=0.05)
    assert found.verdict is Verdict.UNKNOWN
    assert (
        "earlier events are linearizable" in found.reasons[0]
        and "0.05 s budget ran out" in found.reasons[0]
    )
    assert found.facts["undecided"][0]["linearization"][0] == "a:0"
