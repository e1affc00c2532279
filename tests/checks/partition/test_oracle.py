"""The rules of partitions against their brute-force definitions, on runs with mistakes."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.partition.runs import check, run, trace
from tests.oracle import partition as oracle
from tests.support.strategies import examples

RULES = ("one-record", "durability", "order", "ownership")


@pytest.mark.slow
@examples(100)
@given(st.integers(0, 2**32), st.booleans())
def test_checks_agree_with_the_oracle_where_processes_go_wrong(seed: int, indexed: bool) -> None:
    """Without one recorder's order, nobody knows whether another consumer had a partition by
    then.
    """
    rows = run(seed, mistakes=True)
    recorded = trace(rows, indexed)
    found = {
        name: check(recorded, name).violations_total
        for name in ("one-record", "durability", "order", "ownership")
    }
    assert found == {
        "one-record": len(oracle.contradicted(rows)),
        "durability": len(oracle.lost(rows)),
        "order": len(oracle.back(rows)),
        "ownership": len(oracle.late(rows)) if indexed else 0,
    }


@examples(60)
@given(st.integers(0, 2**32))
def test_the_strict_rules_agree_with_the_oracle(seed: int) -> None:
    rows = run(seed, mistakes=True)
    recorded = trace(rows)
    assert check(recorded, "contiguous").violations_total == len(oracle.not_next(rows)) + len(
        oracle.unread(rows)
    )
    assert check(recorded, "producer").violations_total == len(oracle.stored_twice(rows))


def test_the_runs_break_every_rule() -> None:
    """The comparison means nothing for a rule that they never break."""
    runs = [run(seed, mistakes=True) for seed in range(60)]
    for rule in (
        oracle.contradicted,
        oracle.lost,
        oracle.back,
        oracle.late,
        oracle.not_next,
        oracle.stored_twice,
    ):
        assert sum(bool(rule(rows)) for rows in runs) > 5, rule
