"""Both rules of broadcasts against their brute-force definitions, on runs with mistakes."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.broadcast.runs import check, run, trace
from tests.oracle import broadcast as oracle
from tests.support.strategies import examples


@examples(100)
@given(st.integers(0, 2**32), st.booleans())
def test_checks_agree_with_the_oracle_where_processes_go_wrong(seed: int, indexed: bool) -> None:
    """Without messages and without one recorder's order, only events of one process are ordered."""
    rows = run(seed, mistakes=True)
    recorded = trace([{**row, "index": i} if indexed else row for i, row in enumerate(rows)])
    unsent = oracle.unsent(
        rows, lambda i, j: i < j and (indexed or rows[i]["process"] == rows[j]["process"])
    )
    assert check(recorded, "integrity").violations_total == len(oracle.again(rows)) + len(unsent)
    assert check(recorded, "total-order").violations_total == len(oracle.disagreeing(rows))


@pytest.mark.slow
def test_the_runs_break_every_rule() -> None:
    """The comparison means nothing for a rule that they never break."""
    found = [
        check(trace(run(seed, mistakes=True)), name)
        for seed in range(60)
        for name in ("integrity", "total-order")
    ]
    assert {violation.anomaly for result in found for violation in result.violations} == {
        "delivered-again",
        "delivered-before-broadcast",
        "never-broadcast",
        "delivered-in-another-order",
    }
