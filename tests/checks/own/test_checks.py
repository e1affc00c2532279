"""own.invariant on runs as the simulator records them, and the faults of chosen messages."""

from dataclasses import replace

import pytest

import tracekit
from tests.analysis.parts.compare import in_parts
from tests.support.examples import recording
from tracekit.analysis.progress.faults import Faults
from tracekit.execution import Execution

HEALTHY = "n2 send Ok message=1 peer=n1\nn1 receive Ok message=1 peer=n2\n"
STEP = '"handled Ok from n2"'.replace(" ", "\\u0020")  # A space would end the field.
LOG = "0," * 90
BROKEN = f"""{HEALTHY}\
n1 own.violation own.anomaly=broken-invariant own.step={STEP} own.detail=Agree. own.where=vr.py:8
n1 own.attributes own.node=n1 own.values=["view=1","log={LOG}7","note=\\u001b=x"]
n1 own.attributes own.node=n2 own.values=["view=2","log={LOG}8"] own.down=true
"""
STORY = """\
n1 broke the invariant when it handled Ok from n2 (vr.py:8). It requires: Agree.

  1  n2:0  sends Ok to n1, message 1
  2  n1:0  receives Ok from n2, message 1   message 1 from n2
  3  n1:1  broke the invariant              <- rule broken here

The nodes at that step:
        n1      n2 (down)
  view  1       2
  note  \\x1b=x  -
  log   n1         …0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,7
        n2 (down)  …0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,8"""


@pytest.mark.parametrize("options", [{}, {"check": "channel"}, {"expect": "linearizable"}])
def test_a_broken_invariant_fails_the_run_and_shows_the_nodes(options):
    result = tracekit.analyze(recording(BROKEN), **options)
    assert result.exit_code == 1
    assert str(result.violations[0]) == STORY


@pytest.mark.slow
@pytest.mark.parametrize("suffix", ["parquet", "jsonl", "csv"])
def test_an_excerpt_keeps_the_attributes(suffix, tmp_path):
    path = tmp_path / f"excerpt.{suffix}"
    tracekit.shrink(recording(BROKEN)).write(path)
    assert str(tracekit.analyze(path).violations[0]).endswith(STORY.rpartition("\n\n")[2])


@pytest.mark.slow
def test_a_run_in_parts_has_the_same_verdict():
    assert in_parts(recording(BROKEN), 2).exit_code == 1
    assert in_parts(recording(f"run invariant_steps=2\n{HEALTHY}"), 1).exit_code == 0


@pytest.mark.parametrize("steps", [None, -1, True, 2.5, "2"])
def test_the_invariant_does_not_hold_without_a_number_of_steps(steps):
    trace = recording(HEALTHY)
    other = {} if steps is None else {"invariant_steps": steps}
    run = replace(trace.run, claims=("own.invariant", "channel.delivery"), other=other)
    assert tracekit.analyze(replace(trace, run=run)).exit_code == 3


def test_each_fault_of_chosen_messages_lasts_until_its_own_end():
    drop = 'nemesis fault fault.drop-messages{} fault.groups=["n1","n2"] fault.message={}\n'
    starts = drop.format("", "Prepare") + drop.format("", "Commit") * 2
    ends = f"nemesis fault fault.heal\n{drop.format('-end', 'Commit')}"
    execution = Execution(recording(starts + ends + HEALTHY))
    faults = Faults(execution)
    assert execution.text(0) == "drop Prepare from n1 to n2"
    assert [episode.start for episode in faults.lasting] == [0, 2]
    assert faults.repairs.tolist() == [4]
    assert not faults.stopped
