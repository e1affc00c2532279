"""The rules of PBFT against their brute-force definitions, on messages that keep to none of
them.
"""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.pbft.runs import anything, check, trace
from tests.oracle import pbft as oracle
from tests.support.strategies import examples


@pytest.mark.slow
@examples(80)
@given(st.integers(0, 2**32))
def test_checks_agree_with_the_oracle_where_replicas_go_wrong(seed: int) -> None:
    rows = anything(seed)
    recorded = trace(
        rows, coverage={client: {"start": True, "end": True} for client in ("c1", "c2")}
    )
    for name, definition in oracle.RULES.items():
        broken = definition(rows)
        assert check(recorded, name).violations_total == len(broken), (name, broken)


def test_the_runs_break_and_keep_every_rule() -> None:
    """The comparison means nothing for a rule that they never break, or always."""
    runs = [anything(seed) for seed in range(80)]
    for name, definition in oracle.RULES.items():
        assert 5 < sum(bool(definition(rows)) for rows in runs) < 80, name
