"""Correct runs of a hash table of which something is not recorded break no rule."""

from dataclasses import replace
from random import Random

import numpy as np
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from tests.checks.dht.runs import run, trace
from tests.support.deletions import blank, correct_run, only, selections, shorter, violated, without
from tests.support.strategies import examples
from tracekit.trace.trace import Trace

pytestmark = pytest.mark.slow

DRAWN = st.integers(0, 2**32)


def cut(trace: Trace, draw: Random, indexed: bool) -> list[Trace]:
    """One process's log without its end, though nobody says so; and a part of the recording, not
    settled.
    """
    trace = replace(trace, run=replace(trace.run, coverage={}))
    mine = np.flatnonzero(trace.process == draw.choice(np.unique(trace.process).tolist()))
    lost = mine[draw.randrange(len(mine)) :]
    unsettled = replace(trace, run=replace(trace.run, quiescent=None))
    return [
        only(trace, np.setdiff1d(np.arange(len(trace)), lost), indexed),
        shorter(unsettled, draw, indexed),
    ]


@examples(12)
@given(st.integers(0, 9), DRAWN, st.booleans())
def test_no_false_alarm_with_kinds_of_events_left_out(seed: int, drawn: int, indexed: bool) -> None:
    whole = correct_run("dht", seed, 5)
    for left_out in selections(whole, Random(drawn), 4):
        assert not violated(without(whole, left_out, indexed), "dht"), left_out


@examples(12)
@given(st.integers(0, 9), DRAWN)
def test_no_false_alarm_with_beginnings_ends_and_fields_left_out(seed: int, drawn: int) -> None:
    draw = Random(drawn)
    whole = correct_run("dht", seed, 5)
    for part in cut(whole, draw, indexed=False):
        assert not violated(part, "dht")
    fields = sorted(name for name in whole.columns if name.startswith("dht."))
    field = draw.choice(fields)
    process = draw.choice(whole.processes)
    assert not violated(blank(whole, process, field), "dht"), (field, process)


@examples(60)
@given(DRAWN, DRAWN, st.booleans())
@example(15284, 7092, True)  # a host left, and came back after the end of its log
@example(15625, 15625, True)  # a log begins within a lookup
def test_no_false_alarm_with_parts_of_small_runs_left_out(
    seed: int, drawn: int, indexed: bool
) -> None:
    draw = Random(drawn)
    whole = trace(run(seed, mistakes=False))
    for left_out in selections(whole, draw, 3):
        assert not violated(without(whole, left_out, indexed), "dht"), left_out
    for part in cut(whole, draw, indexed):
        assert not violated(part, "dht")


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("seed", [23, 78, 151])
def test_a_log_may_end_at_any_event(seed: int) -> None:
    whole = trace(run(seed, mistakes=False))
    whole, rows = replace(whole, run=replace(whole.run, coverage={})), np.arange(len(whole))
    for end in rows:
        kept = (rows < end) | (whole.process != whole.process[end])
        assert not violated(only(whole, rows[kept], indexed=True), "dht"), end


def test_a_host_whose_log_begins_late_may_hold_copies_from_before() -> None:
    whole = correct_run("dht", 51, 6, operations=30)
    mine = np.flatnonzero(whole.process == whole.process_code("n1"))
    for lost in range(0, len(mine), 40):
        late = only(whole, np.setdiff1d(np.arange(len(whole)), mine[:lost]), indexed=False)
        assert not violated(replace(late, run=replace(late.run, coverage={})), "dht"), lost
