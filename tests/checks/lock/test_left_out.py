"""Correct runs of the lock service of which whole sorts of events are not recorded at some process
break no rule.
"""

from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.deletions import blank, correct_run, selections, violated, without
from tests.support.strategies import examples

pytestmark = pytest.mark.slow


@examples(15)
@given(st.integers(0, 15), st.integers(0, 2**32), st.booleans())
def test_no_false_alarm_with_kinds_of_events_left_out(seed: int, drawn: int, indexed: bool) -> None:
    trace = correct_run("lock", seed, 3)
    for left_out in selections(trace, Random(drawn), 4):
        assert not violated(without(trace, left_out, indexed), "lock"), left_out


@examples(10)
@given(st.integers(0, 15), st.integers(0, 2**32))
def test_no_false_alarm_with_a_field_left_out_by_one_process(seed: int, drawn: int) -> None:
    draw = Random(drawn)
    trace = correct_run("lock", seed, 3)
    fields = sorted(name for name in trace.columns if name.startswith("lock."))
    for _ in range(4):
        field = draw.choice(fields)
        process = draw.choice(trace.processes)
        assert not violated(blank(trace, process, field), "lock"), (field, process)
