"""Correct broadcasts of which something is not recorded break no rule."""

from __future__ import annotations

from random import Random

from hypothesis import given
from hypothesis import strategies as st

from tests.checks.broadcast.runs import PROCESSES, run, trace
from tests.deletions import blank, selections, shorter, violated, without
from tests.strategies import examples
from tracekit.trace.run import Run

SEEDS = st.integers(0, 2**32)


@examples(60)
@given(SEEDS, st.booleans())
def test_sorts_of_events_left_out(seed: int, indexed: bool) -> None:
    """But restarts: a message delivered again tells of one that is not recorded, or of a mistake."""
    whole = trace(run(seed, mistakes=False))
    assert not violated(whole, "broadcast")
    for left_out in selections(whole, Random(seed), 6):
        parts = [part for part in left_out if part[1] != "broadcast.restart"]
        assert not violated(without(whole, parts, indexed), "broadcast"), parts


@examples(60)
@given(SEEDS, st.booleans())
def test_beginnings_ends_and_fields_left_out(seed: int, indexed: bool) -> None:
    draw, whole = Random(seed), trace(run(seed, mistakes=False), Run(n=3))
    assert not violated(shorter(whole, draw, indexed), "broadcast")
    assert not violated(blank(whole, draw.choice(PROCESSES), "broadcast.message"), "broadcast")


@examples(60)
@given(SEEDS, st.sampled_from(PROCESSES), st.sampled_from([None, 3]))
def test_a_process_of_which_nobody_knows(seed: int, hidden: str, n: int | None) -> None:
    rows = [fields for fields in run(seed, mistakes=False) if fields["process"] != hidden]
    declared = {name: {"start": True, "end": True} for name in PROCESSES if name != hidden}
    assert not violated(trace(rows, Run(n=n, coverage=declared)), "broadcast")
