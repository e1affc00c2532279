"""A snapshot that a process skipped blocks a pass. One that the log's end cut off does not."""

from dataclasses import replace

import numpy as np
import pytest

import tracekit
from tests.analysis.parts.verdicts import both, written
from tests.support import samples
from tests.support.deletions import correct_run, only
from tracekit.inputs.whole.one_file import read_trace

CHECK = "snapshot.chandy-lamport"
START = ['a snapshot.init snapshot.outgoing=["b"]', 'b snapshot.init snapshot.outgoing=["a"]']
STEPS = [
    "a snapshot.record",
    "a send snapshot.marker peer=b message={}1",
    "b receive snapshot.marker peer=a message={}1",
    "b snapshot.record",
    "b snapshot.channel_state snapshot.channel_from=a snapshot.messages=[]",
    "b send snapshot.marker peer=a message={}2",
    "a receive snapshot.marker peer=b message={}2",
    "a snapshot.channel_state snapshot.channel_from=b snapshot.messages=[]",
]
ALL = len(STEPS)


def snapshots(*lengths):
    """The lines of a run in which each snapshot gets this many steps far."""
    return START + [
        f"{step.format(id)} snapshot.id={id}"
        for id, length in enumerate(lengths, 1)
        for step in STEPS[:length]
    ]


def verdict(lines, complete=False):
    """The verdict, which must be the same in parts."""
    pair = both(written(lines, complete=complete), CHECK, 12)
    assert pair.whole.verdict == pair.merged.verdict
    return str(pair.whole.verdict)


@pytest.mark.slow
@pytest.mark.parametrize("length", range(1, ALL))
def test_a_skipped_step_blocks_a_pass(length):
    lines = snapshots(ALL, ALL, length, ALL, ALL)
    assert verdict(lines) == "unknown"
    # A state without any marker may have been recorded for another purpose.
    assert verdict(lines, complete=True) == ("violated" if length > 1 else "unknown")


@pytest.mark.slow
@pytest.mark.parametrize("length", range(1, ALL))
def test_a_log_may_end_anywhere_but_a_complete_one_only_while_a_marker_travels(length):
    lines = snapshots(ALL, ALL, ALL, length)
    assert verdict(lines) == "holds"
    assert verdict(lines, complete=True) == ("holds" if " send " in lines[-1] else "unknown")


@pytest.mark.slow
def test_a_process_that_goes_on_has_skipped_the_last_snapshot():
    chatter = ["a send ping peer=b message=7", "b receive ping peer=a message=7"]
    assert verdict(snapshots(ALL, ALL, 5) + chatter) == "unknown"


@pytest.mark.parametrize("complete", [False, True])
def test_markers_without_any_state_do_not_pass(complete):
    markers = written(line for line in snapshots(ALL, ALL) if "marker" in line)
    assert tracekit.analyze(markers, check=CHECK, complete=complete).exit_code == 3


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("anomaly", ["channel-not-recorded", "marker-not-sent", "never-recorded"])
def test_options_restore_what_a_table_does_not_declare(anomaly, tmp_path):
    table = tmp_path / "run.csv"
    read_trace(samples.FOLDER / f"snapshot-{anomaly}.parquet").to_pandas().to_csv(table)
    assert "--settle" in tracekit.analyze(table, complete=True)[CHECK].reasons[0]
    assert tracekit.analyze(table, complete=True, settle=1)[CHECK].violations[0].anomaly == anomaly


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("protocol", ["chandy-lamport", "lai-yang"])
def test_no_prefix_of_a_correct_run_has_a_skipped_step(protocol, seed):
    trace = correct_run(protocol, seed, 3)
    trace = replace(trace, run=replace(trace.run, quiescent=None))
    check = f"snapshot.{protocol}"
    for end in np.linspace(len(trace) // 2, len(trace), 25, dtype=int):
        prefix = only(trace, np.arange(end), False)
        assert "no event shows" not in str(tracekit.analyze(prefix, check=check)[check].reasons)
