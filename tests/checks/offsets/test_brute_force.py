"""The search for offsets agrees with trying all of them.

Times are whole milliseconds, so whole offsets are enough, and the runs are too short for drift.
"""

from collections import Counter
from functools import partial
from random import Random

import pytest

import tracekit
from tests.checks.offsets.runs import (
    Call,
    as_holding,
    as_operation,
    as_transaction,
    can_be_disjoint,
    can_be_serial,
    trace_of,
)
from tracekit import Verdict

REACH = 30


def draw_periods(random):
    """Returns up to six periods of clients on two or three hosts. No client's periods touch."""
    clients = random.choice([("a", "b"), ("a", "b", "c"), ("a1", "a2", "b")])
    free_from = {client: random.randrange(4) for client in clients}
    periods = []
    for client in [*clients, *random.choices(clients, k=6 - len(clients))]:
        start = free_from[client] + random.randrange(4)
        end = start + random.randint(1, 3)
        free_from[client] = end + 1
        periods.append(Call(client, start, end))
    return periods


def draw_steps(random, values, keys):
    """Gives each period a step for each key. A read returns some value that was written."""
    periods = draw_periods(random)
    steps = [[] for _ in periods]
    for key in keys:
        written = dict(zip(random.sample(range(len(periods)), 3), values, strict=True))
        for k, own in enumerate(steps):
            if k in written:
                own.append(("w", key, written[k]))
            elif not own or random.random() < 0.3:
                own.append(("r", key, random.choice([None, *values, *values])))
    return [call._replace(steps=tuple(own)) for call, own in zip(periods, steps, strict=True)]


KINDS = {
    "unique values": (lambda r: draw_steps(r, (1, 2, 3), "x"), as_operation, can_be_serial),
    "repeated values": (lambda r: draw_steps(r, (1, 2, 1), "x"), as_operation, can_be_serial),
    "transactions": (lambda r: draw_steps(r, (1, 2, 3), "x"), as_transaction, can_be_serial),
    "locks": (draw_periods, as_holding, can_be_disjoint),
}
CHECKS = {
    as_operation: "consistency.linearizable",
    as_transaction: "isolation.strict-serializable",
    as_holding: "lock.mutual-exclusion",
}


@pytest.mark.parametrize("kind", KINDS)
def test_a_run_is_convicted_exactly_if_no_offsets_explain_it(kind, search):
    draw, events, can_be_correct = KINDS[kind]
    model = "kv:initial=nil" if events is as_operation else None
    analyze = partial(tracekit.analyze, check=CHECKS[events], model=model, complete=True)
    seen = Counter()
    for seed in search.trials(150):
        calls = draw(Random(seed))
        trace = trace_of(calls, events)
        verdict = analyze(trace).verdict

        if not can_be_correct(calls, REACH):
            assert verdict is Verdict.VIOLATED, (seed, calls)
        elif not can_be_correct(calls, 0):
            assert verdict is Verdict.UNKNOWN, (seed, calls)
        else:
            assert verdict is analyze(trace, skew=0).verdict is not Verdict.VIOLATED, (seed, calls)
        seen[verdict] += 1

    if search.is_full:
        assert min(seen[Verdict.VIOLATED], seen[Verdict.UNKNOWN]) >= 10, seen
