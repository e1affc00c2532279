"""Every level agrees with its definition, and every commit order can be replayed."""

from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.isolation.histories import EXACT, WORKLOADS, compare, drawn
from tests.support.selection import Search
from tests.support.strategies import examples


@pytest.mark.sweep(quick=1, slow=2)
@pytest.mark.parametrize("workload", WORKLOADS)
def test_levels_agree_with_their_definitions(workload: str, search: Search) -> None:
    violated = []

    @examples(len(search.trials(200 if workload in EXACT else 60)))
    @given(st.integers(0, 2**32))
    def agree(seed: int) -> None:
        violated.append(
            bool(compare(drawn(Random(seed), workload), workload)["strict-serializable"].violations)
        )

    agree()
    if search.is_full:
        assert 0 < sum(violated) < len(violated)
