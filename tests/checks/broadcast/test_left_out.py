"""Correct broadcasts of which something is not recorded break no rule."""

from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.broadcast.runs import PROCESSES, run, trace
from tests.support.deletions import blank, selections, shorter, violated, without
from tests.support.strategies import examples
from tracekit.trace.run import Run

SEEDS = st.integers(0, 2**32)


def broken(trace):
    """These runs skip messages, which only causal order forbids.

    `test_causal_order` damages causal runs.
    """
    return violated(trace, "broadcast").keys() - {"broadcast.causal-order"}


@pytest.mark.slow
@examples(60)
@given(SEEDS, st.booleans())
def test_no_false_alarm_with_kinds_of_events_left_out(seed: int, indexed: bool) -> None:
    """But restarts: a message delivered again tells of one that is not recorded, or of a
    mistake.
    """
    whole = trace(run(seed, mistakes=False))
    assert not broken(whole)
    for left_out in selections(whole, Random(seed), 6):
        parts = [part for part in left_out if part[1] != "broadcast.restart"]
        assert not broken(without(whole, parts, indexed)), parts


@examples(60)
@given(SEEDS, st.booleans())
def test_no_false_alarm_with_beginnings_ends_and_fields_left_out(seed: int, indexed: bool) -> None:
    draw = Random(seed)
    whole = trace(run(seed, mistakes=False), Run(n=3))
    assert not broken(shorter(whole, draw, indexed))
    assert not broken(blank(whole, draw.choice(PROCESSES), "broadcast.message"))


@examples(60)
@given(SEEDS, st.sampled_from(PROCESSES), st.sampled_from([None, 3]))
def test_an_entirely_unrecorded_process_causes_no_false_alarm(
    seed: int, hidden: str, n: int | None
) -> None:
    rows = [fields for fields in run(seed, mistakes=False) if fields["process"] != hidden]
    declared = {name: {"start": True, "end": True} for name in PROCESSES if name != hidden}
    assert not broken(trace(rows, Run(n=n, coverage=declared)))
