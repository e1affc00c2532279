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


def draw_calls(updates, reads, random):
    """Gives three of the periods an update, and the others a read with any of some results."""
    steps = random.sample([*updates, *random.choices(reads, k=3)], 6)
    return [
        call._replace(steps=((f, "x", value),))
        for call, (f, value) in zip(draw_periods(random), steps, strict=True)
    ]


def draw_register(values):
    reads = [("r", value) for value in (None, *values, *values)]
    return partial(draw_calls, [("w", value) for value in values], reads)


draw_counter = partial(
    draw_calls, [("inc", 1), ("inc", 1), ("inc", 2)], [("r", n) for n in range(5)]
)
draw_set = partial(
    draw_calls, [("add", "7"), ("remove", "7"), ("add", "7")], [("has", "7"), ("lacks", "7")]
)
KINDS = {
    "unique values": (draw_register((1, 2, 3)), as_operation, "kv:initial=nil"),
    "repeated values": (draw_register((1, 2, 1)), as_operation, "kv:initial=nil"),
    "a counter": (draw_counter, as_operation, "counter:initial=0,returns=nothing"),
    "a set": (draw_set, as_operation, "set:initial=[]"),
    "transactions": (draw_register((1, 2, 3)), as_transaction, "rw-register:initial=nil"),
    "locks": (draw_periods, as_holding, None),
}
CHECKS = {
    as_operation: "consistency.linearizable",
    as_transaction: "isolation.strict-serializable",
    as_holding: "lock.mutual-exclusion",
}


@pytest.mark.parametrize("kind", KINDS)
def test_a_run_is_convicted_exactly_if_no_offsets_explain_it(kind, search):
    draw, events, model = KINDS[kind]
    can_be_correct = can_be_disjoint if events is as_holding else can_be_serial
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
