"""Correct runs break no rule where several logs begin late or end early at once, and nobody says
so.

Leases are not among them: a holder whose lock.leave is missing is taken to keep its lease, as their
page says.
"""

from dataclasses import replace
from random import Random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.deletions import correct_run, only, violated
from tests.support.strategies import examples
from tracekit.trace.schema import Kind

FAMILIES = {
    "dht": "dht",
    "multi-paxos": "paxos",
    "pbft": "pbft",
    "raft": "raft",
    "three-phase-commit": "atomic-commit",
    "two-phase-commit": "atomic-commit",
}


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("protocol", FAMILIES)
@examples(15)
@given(st.integers(0, 9), st.integers(0, 2**32), st.booleans())
def test_truncating_several_logs_causes_no_false_alarm(
    protocol: str, seed: int, drawn: int, indexed: bool
) -> None:
    draw = Random(drawn)
    whole = correct_run(protocol, seed, 4)
    kept = whole.kind == Kind.FAULT  # they say who is Byzantine
    for process in np.unique(whole.process):
        rows = np.flatnonzero(whole.process == process)
        start, end = (draw.choice([None, draw.randrange(len(rows))]) for _ in range(2))
        kept[rows[start:end]] = True
    undeclared = replace(whole, run=replace(whole.run, coverage={}, quiescent=None))
    assert not kept.any() or not violated(
        only(undeclared, np.flatnonzero(kept), indexed), FAMILIES[protocol]
    )
