"""Beams and refutations err only in their own direction, and together they decide histories with
many timeouts.
"""

import random
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from benchmarks.workloads.timeouts import BUGS, RegisterTest
from tests.checks.consistency.histories import OBJECT_CALLS, cells_of_ops, empty, object_history
from tests.checks.consistency.linearizability.judging import judge
from tests.checks.consistency.linearizability.transitions import follows
from tests.checks.consistency.many import FAMILIES, draw
from tests.oracle.linearizability import Op, linearizable, linearizable_object
from tests.oracle.objects import OBJECTS
from tracekit.checks.consistency.linearizability.search import exhaustive, refinement
from tracekit.checks.consistency.linearizability.search.sweep import (
    EXACT,
    MEMORY,
    MERGED,
    Precision,
    Stuck,
    Sweep,
)
from tracekit.execution import Budget, counting_budgets
from tracekit.history.operations import NEVER
from tracekit.inputs.whole.one_file import read_trace
from tracekit.kernels.linearizability.layout import HOLDS, STUCK
from tracekit.results import Verdict

COMPILED = 10**9
SINGLE = Precision(width=1, spare_rounds=0)


def ops_of(test):
    """A simulated test as the oracle's operations."""
    ops = []
    for call in test.simulate():
        argument = {"read": None, "write": call.new, "cas": [call.old, call.new]}[call.function]
        answer = call.new if call.function == "read" else None
        ops.append(
            Op(
                call.function,
                argument,
                answer,
                call.outcome,
                int(call.start * 1e6),
                int(call.end * 1e6),
            )
        )
    return ops


def small_test(rng):
    """Too long for the oracle, but not for the exact sweep. Half of these have a bug."""
    return RegisterTest(
        calls=rng.choice((20, 40, 70)),
        clients=rng.choice((3, 6, 9)),
        timeouts=rng.choice((0, 0.1, 0.3)),
        values=rng.choice((2, 3, 5, 12)),
        pause_ms=rng.choice((0.5, 10)),
        bug=rng.choice(BUGS) if rng.random() < 0.5 else "",
        seed=rng.randrange(10**9),
    )


def sweep_from_start(subhistories, precision, end=None):
    sweep = Sweep.of_one_key(subhistories, MEMORY)
    sweep.restore(sweep.beginning([int(subhistories.initial[0])]))
    status = sweep.advance_to(
        len(sweep.events) if end is None else end, precision, Budget(600), COMPILED
    )
    return sweep, status


def assert_bounds(subhistories, holds):
    if not len(subhistories.key):
        return
    assert (sweep_from_start(subhistories, EXACT)[1] == HOLDS) == holds
    beam, status = sweep_from_start(subhistories, SINGLE)
    assert (status == HOLDS) == holds or (status == STUCK and beam.dropped)
    if holds and beam.all_states([0]):
        assert sweep_from_start(subhistories, MERGED)[1] == HOLDS


def assert_linearization(subhistories, order):
    a = subhistories.actions
    entries = np.searchsorted(a.operation, order)
    assert len(set(order)) == len(order) and set(a.operation[a.end != NEVER]) <= set(order)
    assert (np.maximum.accumulate(a.start[entries]) <= a.end[entries]).all()
    states = {int(subhistories.initial[0])}
    for entry in entries.tolist():
        states = {after for state in states for after in follows(subhistories, state, entry)}
    assert states


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    "family", FAMILIES, ids=lambda family: f"{family.model}{len(family.values)}"
)
def test_a_beam_underapproximates_and_merging_overapproximates_for_registers(family, search):
    rng = random.Random(1)
    for _ in search.trials(150):
        ops = [op for op in draw(family, rng) if op.start is not None]
        if any(op.f != "read" for op in ops):
            assert_bounds(
                cells_of_ops(ops, empty(family.model)), linearizable(ops, **family.oracle)
            )


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize("model", OBJECT_CALLS)
def test_a_beam_underapproximates_for_objects(model, search):
    rng = random.Random(2)
    for _ in search.trials(75):
        ops = object_history(model, rng)
        assert_bounds(cells_of_ops(ops, empty(model)), linearizable_object(ops, *OBJECTS[model]))


@pytest.mark.parametrize("program_order", [False, True])
def test_no_refutation_gets_stuck_before_the_exact_sweep(program_order, search):
    rng = random.Random(3)
    for _ in search.trials(150):
        subhistories = cells_of_ops(ops_of(small_test(rng)), empty("cas-register"))
        if program_order:
            turns = np.argsort(np.argsort(subhistories.actions.end, kind="stable"))
            subhistories = replace(subhistories, program=np.stack([turns % 3, turns], axis=1))
        end = sweep_from_start(subhistories, EXACT)[0].event
        assert sweep_from_start(subhistories, MERGED, end)[1] == HOLDS
        sweep, _ = sweep_from_start(subhistories, EXACT, rng.randint(0, end))
        states = sweep.all_states([0])
        checkpoint = sweep.save()
        for precision in (EXACT, MERGED):
            sweep.restore(sweep.loosen(checkpoint, states))
            assert sweep.advance_to(end, precision, Budget(600), COMPILED) == HOLDS
        kept, other = rng.sample(states, 2)
        with sweep.acting_as(refinement._blur(subhistories, [kept], other)):
            sweep.restore(sweep.loosen(checkpoint, [kept, other]))
            assert sweep.advance_to(end, MERGED, Budget(600), COMPILED) == HOLDS


@pytest.mark.slow
def test_refinement_agrees_with_the_exact_sweep_however_little_it_starts_with(monkeypatch, search):
    for name, value in {
        "NARROW": SINGLE,
        "FIRST_STEPS": 150,
        "NEAREST": 1,
        "CHECKPOINT_EVERY": 2,
    }.items():
        monkeypatch.setattr(refinement, name, value)
    monkeypatch.setattr(refinement, "MAX_CHECKPOINTS", 8)
    rng = random.Random(4)
    violated = 0
    for _ in search.trials(400):
        subhistories = cells_of_ops(ops_of(small_test(rng)), empty("cas-register"))
        exact, status = sweep_from_start(subhistories, EXACT)
        sweep = Sweep.of_one_key(subhistories, MEMORY, logged=True)
        outcome = refinement.decide_key(sweep, [0], Budget(600), COMPILED)
        if status == HOLDS:
            assert outcome is None
            [(_, order)] = sweep.orders()
            assert_linearization(subhistories, order.tolist())
            continue
        violated += 1
        assert isinstance(outcome, Stuck) and outcome.before >= exact.stuck(0).before
        if outcome.entry == exact.stuck(0).entry:
            assert set(outcome.values) >= set(exact.states())
    if search.is_full:
        assert violated > 50


@pytest.mark.sweep(quick=1, slow=13)
@pytest.mark.parametrize("seed", range(40))
def test_jepsens_register_test_is_decided_in_few_steps(seed, tmp_path: Path):
    test = RegisterTest.draw(seed)
    test.edn(tmp_path / "history.edn")
    with counting_budgets() as budgets:
        result = judge(read_trace(tmp_path / "history.edn"), empty("cas-register"))
    assert not result.reasons and (result.verdict is Verdict.HOLDS or test.bug)
    assert sum(budget.steps for budget in budgets) < 30_000_000
    assert all(violation.facts.get("minimal", True) for violation in result.violations)


@pytest.mark.slow
@pytest.mark.parametrize("values", [5, 200])
def test_a_read_that_nothing_explains_is_found_after_hundreds_of_timeouts(values):
    ops = ops_of(RegisterTest(calls=1500, clients=30, timeouts=0.2, values=values))
    end = max(op.end for op in ops)
    ops += [
        Op("write", 0, None, "ok", end + 1, end + 2),
        Op("read", None, None, "ok", end + 3, end + 4),
    ]
    findings = exhaustive.decide(cells_of_ops(ops, empty("cas-register")), Budget(5))
    violation = findings.broken[0].describe(Budget(3))
    assert [step.event for step in violation.events][-2:] == ["c1500:1", "c1501:1"]
    assert violation.facts["minimal"] and len(violation.facts["core"]) == 2


@pytest.mark.slow
def test_a_violation_after_an_undecidable_section_is_found():
    """Whether these compare-and-sets form one chain is beyond the budget."""
    rng = random.Random(3)
    ops = [Op("write", 0, None, "ok", 0, 1)]
    ops += [Op("cas", [rng.randrange(6), rng.randrange(6)], None, "ok", 2, 3) for _ in range(60)]
    assert exhaustive.decide(cells_of_ops(ops, empty("cas-register")), Budget(2)).undecided
    ops += [Op("write", 0, None, "ok", 4, 5), Op("read", None, None, "ok", 6, 7)]
    assert exhaustive.decide(cells_of_ops(ops, empty("cas-register")), Budget(2)).broken
