"""A window of a run keeps what was declared outside it."""

import numpy as np
import pytest

import tracekit
from tests.support.deletions import correct_run
from tests.support.examples import recording
from tracekit.protocols import protocols


def test_a_window_knows_which_processes_are_byzantine():
    run = recording("""
        nemesis fault fault.byzantine fault.process=n2 time_ns=0
        n1 smr.apply smr.index=1 smr.command=a time_ns=10
        n2 smr.apply smr.index=1 smr.command=b time_ns=11
        n3 smr.apply smr.index=1 smr.command=a time_ns=12
    """)
    assert tracekit.analyze(run.window(5, 20), check="smr.slot-agreement").verdict == "holds"


def test_a_window_knows_the_voters_that_were_last_declared():
    run = recording("""
        n1 raft.init  raft.voters=["n1"] time_ns=0
        n1 raft.state raft.voters=["n1","n2"] time_ns=1
        n1 raft.state raft.term=1 time_ns=10
        n1 raft.state raft.term=2 time_ns=11
    """)
    window = run.window(5, 20)
    assert [window.fields(row).get("raft.voters") for row in range(len(window))] == [
        ["n1", "n2"],
        None,
    ]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("protocol", protocols())
def test_no_window_of_a_correct_run_is_violated(protocol):
    run = correct_run(protocol, 3, protocols()[protocol].default_nodes)
    start, end = np.quantile(run.get("true_time_ns").array, [0.3, 0.8]).astype(int).tolist()
    assert not tracekit.analyze(run.window(start, end, "true_time_ns")).violations
