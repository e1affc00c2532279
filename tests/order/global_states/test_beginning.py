"""The common prefix of two runs, compared in columns and batches, against comparing event by
event.
"""

import random
from typing import Any

import pytest

from tracekit.execution import Execution
from tracekit.order.global_states import beginning
from tracekit.trace.builder import TraceBuilder

FIELDS: dict[str, list[Any]] = {
    "name": ["a", "b", None],
    "size": [0, 1, None],
    "share": [0.5, 1.5, None],
    "peers": [[], ["a"], ["a", "b"], ["b", "a"], None],
    "terms": [[1], [1, 2], None],
    "txn": [[{"f": "r", "key": 1, "value": 2}], [{"f": "r", "key": 1, "value": None}], None],
}


def common(*runs: dict[str, list[dict[str, Any]]], seed: int = 0) -> dict[str, int]:
    """The common prefix of two runs, whose files interleave the processes differently."""
    rng = random.Random(seed)
    orders = []
    for run in runs:
        builder = TraceBuilder()
        rest = {process: iter(events) for process, events in run.items()}
        turns = [process for process, events in run.items() for _ in events]
        for process in rng.sample(turns, len(turns)):
            fields = {
                name: value for name, value in next(rest[process]).items() if value is not None
            }
            builder.add({"process": process, "kind": "internal", **fields})
        orders.append(Execution(builder.build()).happens_before)
    return dict(beginning.common_beginning(*orders))


@pytest.mark.slow
@pytest.mark.parametrize("batch", [2, 1000])
def test_each_process_counts_up_to_its_first_difference(
    batch: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(beginning, "BATCH", batch)
    rng = random.Random(batch)
    for seed in range(40):
        one = {
            process: [
                {name: rng.choice(some) for name, some in FIELDS.items()}
                for _ in range(rng.randint(1, 9))
            ]
            for process in "pqr"
        }
        other = {
            process: [dict(event) for event in events[: rng.randint(1, 12)]]
            for process, events in one.items()
        }
        for name in rng.choices(list(FIELDS), k=4):
            rng.choice(other[rng.choice("pqr")])[name] = rng.choice(FIELDS[name])
        same = {p: [x == y for x, y in zip(one[p], other[p], strict=False)] for p in one}
        assert common(one, other, seed=seed) == {
            p: [*flags, False].index(False) for p, flags in same.items()
        }


@pytest.mark.parametrize(
    ("one", "other", "same"),
    [(1, "1", True), (1, 1.0, True), (1, "2", False), (1, None, False), ([1], 1, False)],
)
def test_columns_of_different_types_are_compared_as_strings(
    one: Any, other: Any, same: bool
) -> None:
    assert common({"p": [{"x": one}]}, {"p": [{"x": other}]}) == {"p": int(same)}
