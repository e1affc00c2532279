"""Correct runs of PBFT of which something is not recorded break no rule."""

from dataclasses import replace
from random import Random

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from tests.checks.pbft.runs import REPLICAS, simulated
from tests.support.deletions import blank, selections, shorter, violated, without
from tests.support.strategies import examples

pytestmark = pytest.mark.slow

RUNS = st.integers(0, 12)
DRAWN = st.integers(0, 2**32)


@examples(12)
@given(RUNS, DRAWN, st.booleans(), st.sampled_from(["none", "drawn"]))
def test_no_false_alarm_with_kinds_of_events_left_out(
    seed: int, drawn: int, indexed: bool, byzantine: str
) -> None:
    trace = simulated(seed, byzantine=byzantine)
    for left_out in selections(trace, Random(drawn), 4):
        assert not violated(without(trace, left_out, indexed), "pbft"), left_out


@examples(12)
@given(RUNS, DRAWN, st.booleans())
@example(1, 7366, False)  # the logs of a client and of the primary both lack a request
def test_no_false_alarm_with_fields_beginnings_and_ends_left_out(
    seed: int, drawn: int, indexed: bool
) -> None:
    draw = Random(drawn)
    trace = simulated(seed, byzantine="none")
    fields = sorted(name for name in trace.columns if name.startswith("pbft."))
    for left_out in selections(trace, draw, 3):
        field = draw.choice(fields)
        process = draw.choice(REPLICAS)
        part = blank(without(trace, left_out, indexed), process, field)
        assert not violated(part, "pbft"), (field, process, left_out)
    # what is cut off is not declared to be whole
    trace = replace(trace, run=replace(trace.run, coverage={}))
    for _ in range(3):
        trace = shorter(trace, draw, indexed)
        assert not len(trace) or not violated(trace, "pbft")
