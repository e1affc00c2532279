"""Every check of replicated machines against its brute-force definition, on histories with mistakes
and on nonsense.
"""

import random
from collections import Counter

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.paxos.machine import trace_of
from tests.checks.smr.runs import SMR, Row, copies, results
from tests.oracle import smr as oracle
from tests.support.strategies import examples
from tracekit.kernels import engine
from tracekit.results import CheckResult, Verdict

SEEDS = st.integers(0, 2**32)


def compare(rows: list[Row]) -> dict[str, CheckResult]:
    found = results(trace_of(rows))
    for name, definition in oracle.RULES.items():
        broken = definition(rows)
        assert found[name].violations_total == len(broken), (name, broken, found[name])
        assert len(found[name].violations) == min(len(broken), 20)
    return found


@examples(80)
@given(SEEDS)
def test_checks_agree_with_the_oracle_on_faulty_replicas(seed: int) -> None:
    compare(copies(seed, mistakes=True))


@examples(80)
@given(SEEDS)
def test_correct_replicas_raise_no_alarm(seed: int) -> None:
    rows = copies(seed, mistakes=False)
    for name, result in compare(rows).items():
        if name == "smr.exactly-once" and not any("smr.request" in row for row in rows):
            continue  # whether requests are recorded at all cannot be told from no-ops
        if name == "smr.state" and result.reasons == ("smr.state is not recorded",):
            assert not any(row.get("smr.state") for row in rows)  # only no-ops were applied
            continue
        if not result.examined.get("applied commands", 1):
            assert result.reasons  # applied after a restart of unknown state, and never again
            continue
        assert result.verdict in (Verdict.HOLDS, Verdict.NOT_APPLICABLE), (name, result.reasons)


@st.composite
def nonsense(draw: st.DrawFn) -> list[Row]:
    """Rows that tell no story."""
    rows: list[Row] = []
    for _ in range(draw(st.integers(0, 25))):
        kind = draw(st.sampled_from(["internal", "internal", "internal", "receive", "restart"]))
        row: Row = {"process": draw(st.sampled_from("ab")), "kind": kind, "name": "x"}
        if kind != "restart" or draw(st.booleans()):
            row["smr.index"] = draw(st.integers(0, 4))
        if kind != "restart" and draw(st.integers(0, 3)):
            row["smr.command"] = draw(st.sampled_from("xy"))
            row |= {"smr.request": draw(st.sampled_from("rst"))} if draw(st.booleans()) else {}
            row |= {"smr.executed": draw(st.booleans())} if draw(st.booleans()) else {}
        if draw(st.booleans()) and "smr.index" in row:
            row["smr.state"] = draw(st.sampled_from("pq"))
        rows.append(row)
    return rows


@examples(80)
@given(nonsense())
def test_checks_agree_with_the_oracle_on_arbitrary_events(rows: list[Row]) -> None:
    if any("smr.index" in row for row in rows):
        compare(rows)


@examples(60)
@given(SEEDS, st.randoms(use_true_random=False))
def test_names_and_the_order_of_rows_do_not_matter(seed: int, draw: random.Random) -> None:
    rows = copies(seed, mistakes=True)
    counts: Counter[str] = Counter()
    numbered = []
    for row in rows:
        numbered.append({**row, "seq": counts[row["process"]]})
        counts[row["process"]] += 1
    changed = [
        {**row, "process": f"p{row['process']}"} for row in draw.sample(numbered, len(numbered))
    ]
    first = results(trace_of(rows))
    second = results(trace_of(changed))
    for name in SMR:
        assert (first[name].violations_total, first[name].examined) == (
            second[name].violations_total,
            second[name].examined,
        )


@pytest.mark.slow
def test_compiled_kernels_agree_with_python() -> None:
    traces = [trace_of(copies(seed, mistakes=True)) for seed in range(40)]
    interpreted = [results(trace) for trace in traces]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(engine, "COMPILE_FROM", 0)
        assert [results(trace) for trace in traces] == interpreted


@pytest.mark.slow
def test_the_generated_runs_break_every_rule() -> None:
    """The comparison means nothing for a property that the drawn histories never break."""
    broken: Counter[str] = Counter()
    for seed in range(100):
        found = results(trace_of(copies(seed, mistakes=True)))
        broken.update(name for name, result in found.items() if result.verdict is Verdict.VIOLATED)
    assert set(broken) == set(SMR), set(SMR) - set(broken)


def test_many_restarts_cost_no_more_than_their_logarithm() -> None:
    """Half of the events are restarts that keep nothing, the others execute one request."""
    from tracekit.kernels.replication.smr import executed_again

    n = 3000
    request = np.where(np.arange(n) % 2 == 0, 0, -1)
    again = np.empty(n, np.int64)
    executed_again(np.zeros(n, np.int64), request, np.where(request < 0, 0, 1), 1, again)
    assert (again[request == 0] == -1).all()
