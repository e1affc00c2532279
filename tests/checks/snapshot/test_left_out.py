"""Correct snapshots break no rule where a process does not record a sort of events or a field, or
where the beginning or the end of its recording is missing.
"""

from dataclasses import replace
from random import Random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.deletions import blank, correct_run, only, selections, violated, without
from tests.support.strategies import examples
from tracekit.trace.trace import Trace

PROTOCOLS = st.sampled_from(["chandy-lamport", "lai-yang"])


@pytest.mark.slow
@examples(25)
@given(PROTOCOLS, st.integers(0, 15), st.integers(0, 2**32), st.booleans())
def test_no_false_alarm_with_kinds_of_events_left_out(
    protocol: str, seed: int, drawn: int, indexed: bool
) -> None:
    trace = correct_run(protocol, seed, 3)
    for left_out in selections(trace, Random(drawn), 4):
        assert not violated(without(trace, left_out, indexed), "snapshot"), left_out


@pytest.mark.slow
@examples(25)
@given(PROTOCOLS, st.integers(0, 15), st.integers(0, 2**32))
def test_no_false_alarm_with_a_field_left_out_by_one_process_or_by_all(
    protocol: str, seed: int, drawn: int
) -> None:
    draw = Random(drawn)
    trace = correct_run(protocol, seed, 3)
    fields = sorted(
        name
        for name in trace.columns
        if name.startswith("snapshot.") or name in ("message", "peer")
    )
    for field in draw.sample(fields, 3):
        process = draw.choice(trace.processes)
        assert not violated(blank(trace, process, field), "snapshot"), (field, process)
        others = {name: column for name, column in trace.columns.items() if name != field}
        assert not violated(replace(trace, columns=others), "snapshot"), field


@examples(40)
@given(PROTOCOLS, st.integers(0, 15), st.integers(0, 2**32), st.booleans(), st.booleans())
def test_no_false_alarm_with_beginnings_and_ends_left_out(
    protocol: str, seed: int, drawn: int, begin: bool, all_of_them: bool
) -> None:
    draw = Random(drawn)
    trace = correct_run(protocol, seed, 3)
    rows = np.arange(len(trace))
    mine = rows if all_of_them else np.flatnonzero(trace.process == draw.randrange(3))
    place = draw.randrange(1, len(mine))
    part = only(trace, np.setdiff1d(rows, mine[:place] if begin else mine[place:]), False)
    part = part if begin else replace(part, run=replace(part.run, quiescent=None))
    assert not violated(part, "snapshot"), (place, begin)


def without_columns(trace: Trace, *names: str) -> Trace:
    return replace(
        trace, columns={name: column for name, column in trace.columns.items() if name not in names}
    )


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, 1, 13])
def test_omissions_found_by_random_search_cause_no_false_alarm(seed: int) -> None:
    """Nobody records the computation, and states of channels list its messages; markers without ids
    are taken for one another; who led a process to record its state is not recorded.
    """
    marked, colored = (
        correct_run(protocol, seed, 3) for protocol in ("chandy-lamport", "lai-yang")
    )
    processes = ("n1", "n2", "n3")
    assert not violated(
        without(marked, [(p, "bank.transfer") for p in processes], False), "snapshot"
    )
    unsent = without(marked, [(p, "snapshot.marker", "send") for p in processes], False)
    assert not violated(without_columns(unsent, "message"), "snapshot")
    for process in processes:
        assert not violated(
            without(colored, [(process, "bank.transfer", "receive")], False), "snapshot"
        )
        for field in {"snapshot.color", "snapshot.before_receive"} & colored.columns.keys():
            assert not violated(blank(colored, process, field), "snapshot")
