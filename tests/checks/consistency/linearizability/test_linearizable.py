"""consistency.linearizable against its definition, on small random histories; interpreted and
compiled.
"""

from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from benchmarks.workloads.objects import compare_and_set
from tests.checks.consistency.histories import (
    by_definition,
    cells_of_ops,
    empty,
    histories,
    trace_of,
)
from tests.checks.consistency.linearizability.judging import judge, relevant
from tests.oracle.linearizability import Op, explains, linearizable
from tests.support.strategies import examples
from tracekit.checks.consistency.findings import Undecided
from tracekit.checks.consistency.linearizability.search import exhaustive, refinement
from tracekit.checks.consistency.linearizability.search.sweep import Precision, Sweep
from tracekit.checks.consistency.linearizability.search.timeline import open_at_once
from tracekit.checks.consistency.subhistories import without_unobserved
from tracekit.execution import Budget
from tracekit.inputs.whole.one_file import read_trace
from tracekit.kernels import engine
from tracekit.results import CheckResult, Verdict

MANY = examples(250)


def verdict_of(holds: bool) -> Verdict:
    return Verdict.HOLDS if holds else Verdict.VIOLATED


def expected_verdict(ops: list[Op], **oracle: Any) -> Verdict:
    """A call without a start began before the log, unless no call of its function has one.

    Then it may also have taken no time, and a verdict must hold either way.
    """
    invoked = {op.f for op in ops if op.start is not None}
    shortest = [
        op if op.f in invoked else Op(op.f, op.argument, op.answer, op.outcome, op.end, op.end)
        for op in ops
    ]
    holds = linearizable(ops, **oracle)
    return verdict_of(holds) if linearizable(shortest, **oracle) == holds else Verdict.UNKNOWN


def compare(ops: list[Op], model: str, **oracle: Any) -> None:
    if not relevant(ops):
        return
    found = judge(trace_of(ops), empty(model))
    assert by_definition(found) == expected_verdict(ops, **oracle), (
        found.reasons,
        found.violations,
    )
    if found.verdict is Verdict.HOLDS and found.certificate:
        certified(ops, found, **oracle)


def certified(ops: list[Op], found: CheckResult, **oracle: Any) -> None:
    """The certificate is legal, keeps real time, and has everything that certainly happened."""
    [entry] = found.certificate["keys"]
    order = [int(event.partition(":")[0][1:]) for event in entry["order"]]
    assert len(set(order)) == len(order)
    assert explains([ops[i] for i in order], kv=oracle.get("kv", False))
    for i, op in enumerate(ops):
        nil = oracle.get("nil_any") and op.f == "read" and op.answer is None
        assert i in order or op.outcome != "ok" or nil


@MANY
@given(histories(unique=True, most=7))
def test_registers_with_unique_values_agree_with_the_oracle(ops: list[Op]) -> None:
    compare(ops, "register")


@MANY
@given(histories(most=7))
def test_registers_with_repeated_values_agree_with_the_oracle(ops: list[Op]) -> None:
    compare(ops, "register")


@MANY
@given(histories(("read", "write", "cas", "cas"), values=(1, 2)))
def test_compare_and_set_agrees_with_the_oracle(ops: list[Op]) -> None:
    compare(ops, "cas-register")


@MANY
@given(histories(("read", "write", "cas", "cas"), values=(1, 2)))
def test_a_failed_cas_may_assert_that_the_value_differed(ops: list[Op]) -> None:
    compare(ops, "cas-register:fail=asserts", fail_asserts=True)


@MANY
@given(histories(("read", "write", "cas"), values=(1, 2)))
def test_a_read_of_nil_may_constrain_nothing(ops: list[Op]) -> None:
    compare(ops, "cas-register:nil=any", nil_any=True)


@MANY
@given(
    histories(("read", "write", "cas", "append", "append"), values=("", "a", "ab", "b"), lost=False)
)
def test_key_value_stores_with_append_agree_with_the_oracle(ops: list[Op]) -> None:
    compare(ops, "kv", kv=True)


@MANY
@given(histories(("read", "write"), values=("", "a"), unique=False))
def test_an_absent_key_reads_as_null_or_as_empty(ops: list[Op]) -> None:
    compare(ops, "kv", kv=True)


@examples(100)
@given(histories(("read", "write", "cas", "append"), values=("a", "ab", "b"), most=7))
def test_the_compiled_search_agrees_with_python(ops: list[Op]) -> None:
    subhistories = without_unobserved(cells_of_ops(ops, "kv"))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(engine, "COMPILE_FROM", 1 << 60)
        interpreted = exhaustive.decide(subhistories, Budget(60))
    compiled = exhaustive.decide(subhistories, Budget(60), scale=10**9)
    assert interpreted.methods == compiled.methods and interpreted.facts == compiled.facts
    assert {key: order.tolist() for key, order in interpreted.orders.items()} == {
        key: order.tolist() for key, order in compiled.orders.items()
    }
    for key, broken in interpreted.broken.items():
        assert broken.describe(Budget(60)) == compiled.broken[key].describe(Budget(60))


@examples(100)
@given(histories(("read", "write", "cas"), values=(1, 2, 3), most=8))
def test_configurations_are_bounded_by_what_is_open_at_once(ops: list[Op]) -> None:
    """One value, k operations open at once: 2^k frontiers, and at each the value of one of k last
    writes, or none.
    """
    subhistories = cells_of_ops(ops, "cas-register")
    widest = int(open_at_once(subhistories).max())
    assert exhaustive.decide(subhistories, Budget(60)).facts.get(
        "configurations", 1
    ) <= 2**widest * (widest + 1)


@MANY
@given(
    histories(("read", "write", "cas", "cas"), values=(1, 2), most=8, lost=False),
    st.sampled_from((1, 2, 9)),
)
def test_trying_likely_configurations_first_changes_no_verdict(ops: list[Op], every: int) -> None:
    """Also where nearly all are left out at first: what then fails is not believed."""
    subhistories = cells_of_ops(ops, "cas-register")
    if not len(subhistories.key):
        return
    alone = Sweep(subhistories, int(open_at_once(subhistories).max()), logged=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(refinement, "NARROW", Precision(width=1, spare_rounds=0))
        patch.setattr(refinement, "CHECKPOINT_EVERY", every)
        found = refinement.decide_key(alone, [0], Budget(60), 1)
    assert (found is None) == linearizable(ops) and not isinstance(found, Undecided)
    for _, order in alone.orders() if found is None else ():
        assert explains(
            [ops[int(subhistories.history.event(i).partition(":")[0][1:])] for i in order.tolist()]
        )


def test_a_hundred_clients_of_one_register_are_decided(tmp_path: Path) -> None:
    compare_and_set(3000, keys=1, clients=100).parquet(tmp_path / "run.parquet")
    found = judge(read_trace(tmp_path / "run.parquet"), "cas-register", budget_s=10)
    assert found.verdict is Verdict.HOLDS and found.facts["configurations"] < 10_000
