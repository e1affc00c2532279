"""Queues and stacks into which values go twice: the sweep, and the graph of frontiers, against the
definition.
"""

import random
from dataclasses import replace
from typing import Any

import pytest

from tests.checks.consistency.histories import cells_of_ops, object_history, trace_of
from tests.checks.consistency.many import judged
from tests.oracle.linearizability import Op, linearizable_object
from tests.oracle.objects import OBJECTS
from tests.support.selection import Search
from tracekit.checks.consistency.findings import Broken, Undecided
from tracekit.checks.consistency.linearizability.repeated import queues, stacks
from tracekit.execution import Budget
from tracekit.results import Verdict


@pytest.mark.slow
@pytest.mark.parametrize(("model", "sweep"), [("queue", queues.Queue), ("stack", stacks.Stack)])
def test_containers_agree_with_the_definition(
    model: str, sweep: Any, search: Search, histories: int = 1500, seed: int = 3, most: int = 8
) -> None:
    rng = random.Random(seed)
    held = 0
    broken = 0
    start, after = OBJECTS[model]
    for _ in search.trials(histories):
        ops = object_history(model, rng, most=most)
        # without peeks and operations that found nothing, more histories hold
        if rng.random() < 0.5:
            ops = [op for op in ops if op.f != "peek"]
        if not ops or "value" not in trace_of(ops):
            continue
        found = sweep(cells_of_ops(ops, model), 0, Budget(60)).run()
        expected = linearizable_object(ops, start, after)
        assert (found is None) == expected, "\n".join(map(str, ops))
        held = held + expected
        broken = broken + isinstance(found, Broken)
    if search.is_full:
        assert min(held, broken) > histories // 20


def pairs(n: int, *, wrong: bool) -> list[Op]:
    """Two pushes at once, again and again, and then all members taken out: any of 2^n stacks may
    have stood there.
    """
    ops = []
    for i in range(n):
        ops += [
            Op("push", 1 + i % 3, None, "ok", 10 * i, 10 * i + 5),
            Op("push", 4, None, "ok", 10 * i, 10 * i + 5),
        ]
    for i in reversed(range(n)):
        moment = 10 * n + 40 * (n - i)
        answers = (4, 1 + i % 3) if i % 2 else (1 + i % 3, 4)
        ops += [
            Op("pop", None, answer, "ok", moment + 10 * at, moment + 10 * at + 5)
            for at, answer in enumerate(answers)
        ]
    if wrong:
        ops[-1] = replace(ops[-1], answer=7 - (ops[-1].answer or 0))
    return ops


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("wrong", [False, True])
def test_many_stacks_at_once_are_one_graph(wrong: bool) -> None:
    found = judged(pairs(300, wrong=wrong), "stack")
    assert found is not None and not found.reasons
    assert found.verdict is (Verdict.VIOLATED if wrong else Verdict.HOLDS)
    assert found.facts["keys_by_stacks"] == 1
    if wrong:
        [violation] = found.violations
        assert "it was empty" in violation.summary or "the top was" in violation.summary


def test_pushes_without_a_response_leave_a_stack_decidable() -> None:
    crashed = [Op("push", i, None, "info", i, None) for i in range(40)]
    found = judged([*crashed, *pairs(20, wrong=False)], "stack")
    assert found is not None and found.verdict is Verdict.HOLDS


def many_values(model: str, clients: int) -> list[Op]:
    """Calls at once on a container of five values, each taking effect in its middle."""
    draw, put, take = (
        random.Random(1),
        *{"queue": ("enqueue", "dequeue"), "stack": ("push", "pop")}[model],
    )
    free = [0] * clients
    ops: list[Op] = []
    members: list[int] = []
    for i in range(500):
        start = free[i % clients] + draw.randint(1, 1000)
        free[i % clients] = end = start + draw.randint(1, 1000)
        ops.append(Op(draw.choice((put, take)), draw.randrange(5), None, "ok", start, end))
    for i in sorted(range(500), key=lambda i: (ops[i].start or 0) + (ops[i].end or 0)):
        if ops[i].f == put:
            members.append(ops[i].argument)
        else:
            if members:
                answer = members.pop(0 if model == "queue" else -1)
            else:
                answer = None
            ops[i] = replace(ops[i], argument=None, answer=answer)
    return ops


@pytest.mark.slow
@pytest.mark.parametrize("model", ["queue", "stack"])
def test_fifty_clients_and_five_values_are_decided(model: str) -> None:
    found = judged(many_values(model, 50), model)
    assert found is not None and found.verdict is Verdict.HOLDS


class Asked(Budget):
    """Time that runs out when it has been asked for so many times."""

    @property
    def left(self) -> float:
        self.seconds -= 1
        return self.seconds


@pytest.mark.slow
def test_a_timeout_within_one_event_leaves_a_queue_undecided() -> None:
    ops = [Op("enqueue", 1 + i % 2, None, "ok", 0, 9) for i in range(6)]
    ops += [Op("dequeue", None, 1 + i % 2, "ok", 2, 20 + i) for i in range(6)]
    subhistories = cells_of_ops(ops, "queue")
    ends = [queues.Queue(subhistories, 0, Asked(n)).run() for n in range(1, 400)]
    assert ends[-1] is None and isinstance(ends[0], Undecided)
    assert not any(isinstance(end, Broken) for end in ends)
    asked = sum(end is not None for end in ends)
    assert asked > 4 * len(ops), "the clock is looked at more often than once an event"
