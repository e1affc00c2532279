"""Correct runs of consumers of which something is not recorded break no rule."""

from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.partition.runs import run, trace
from tests.support.deletions import blank, selections, shorter, violated, without
from tests.support.strategies import examples

SEEDS = st.integers(0, 2**32)


@pytest.mark.slow
@examples(60)
@given(SEEDS, st.booleans())
def test_no_false_alarm_with_kinds_of_events_left_out(seed: int, indexed: bool) -> None:
    whole = trace(run(seed, mistakes=False))
    assert not violated(whole, "partition")
    for left_out in selections(whole, Random(seed), 6):
        assert not violated(without(whole, left_out, indexed), "partition"), left_out


@examples(60)
@given(SEEDS, st.booleans())
def test_no_false_alarm_with_beginnings_ends_and_fields_left_out(seed: int, indexed: bool) -> None:
    draw = Random(seed)
    whole = trace(run(seed, mistakes=False))
    assert not violated(shorter(whole, draw, indexed), "partition")
    for field in ("name", "offset", "record", "group"):
        if f"partition.{field}" in whole.columns:
            assert not violated(
                blank(whole, draw.choice(whole.processes), f"partition.{field}"), "partition"
            )
