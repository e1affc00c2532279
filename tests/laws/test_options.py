"""Options are believed, however the input is read."""

import json
import re

import numpy as np
import pytest

import tracekit
from tests.analysis.parts.verdicts import verdicts, written
from tests.laws.command import run
from tests.support import samples
from tests.support.case_manifests import CASES
from tests.support.deletions import only
from tracekit.inputs.whole.one_file import read_trace

EXCUSES = re.compile(
    r"--complete|`coverage`|not marked complete|may leave out|records no (send|receive) of"
    r"|start or end of \S+ may not|records nothing after its grant"
)
"""Advice to declare a log complete, and doubts for which the input gives no reason."""
FINISHED = [case for case in CASES if "--follow" not in case["run"]]
CLOCKS = [
    "--line={process} step {lamport} => event",
    "--line={process} to {peer} at {lamport} => send?",
    "--line={process} from {peer} at {lamport} => receive?",
]


def excuses_in(result):
    return EXCUSES.search(json.dumps([result.get("checks"), result.get("rests_on")]))


@pytest.mark.sweep(slow=11)
@pytest.mark.parametrize("case", FINISHED, ids=lambda case: case["name"])
def test_a_complete_case_has_no_excuse(case, monkeypatch, capsys):
    monkeypatch.chdir(case["folder"])
    assert not excuses_in(run([*case["run"], "--complete"], capsys)[1])


@pytest.mark.sweep(slow=11)
@pytest.mark.parametrize("name", samples.NAMES)
def test_a_complete_sample_keeps_its_verdict_and_has_no_excuse(name):
    trace = read_trace(samples.FOLDER / f"{name}.parquet")
    if (code := samples.result_of(name).exit_code) != 3:
        assert tracekit.analyze(trace, complete=True).exit_code == code

    # One process loses a kind of event, with and without a gap in seq that shows it.
    middle = len(trace) // 2
    is_lost = (trace.process == trace.process[middle]) & (trace.kind == trace.kind[middle])
    is_lost[0] = False
    for rest in (trace.select(~is_lost), only(trace, np.flatnonzero(~is_lost), False)):
        for check in tracekit.analyze(rest, complete=True).checks:
            assert not EXCUSES.search(" ".join([*check.reasons, *check.tried]))


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("log", "code"),
    [
        ("A step 1/A step 2/A step 2/A step 3/A step 3", 3),
        ("A step 1/A step 2/A step 3/A step 3/A step 4", 1),
        ("A step 6/A to B at 7/A to B at 8/B from A at 1", 1),
    ],
)
def test_complete_lines_have_no_excuse(log, code, tmp_path, capsys):
    (tmp_path / "run.log").write_text(log.replace("/", "\n") + "\n")
    exit_code, result = run([tmp_path / "run.log", *CLOCKS, "--complete"], capsys)
    assert exit_code == code
    assert not excuses_in(result)


OMISSIONS = {
    "channel.delivery": """
        a send ping message=1 peer=b
        b receive ping message=1 peer=a
        a receive ping message=2 peer=b""",
    "broadcast.integrity": """
        a broadcast.broadcast broadcast.message=m1
        b broadcast.deliver broadcast.message=m1
        b broadcast.deliver broadcast.message=m2""",
    "lock.mutual-exclusion": """
        a lock.grant lock.name=x index=0
        b lock.grant lock.name=x index=1
        b lock.release lock.name=x index=2""",
    "atomic-commit.validity": """
        c commit.begin commit.txn=1 commit.participants=["a","b"] index=0
        a commit.vote commit.txn=1 commit.vote=yes index=1
        c commit.decide commit.txn=1 commit.decision=commit index=2
        b commit.decide commit.txn=1 commit.decision=commit index=3""",
}


@pytest.mark.parametrize("check", OMISSIONS)
def test_an_event_that_only_others_log_did_not_happen_in_a_complete_log(check):
    trace = written([OMISSIONS[check]])
    assert tracekit.analyze(trace, check=check).exit_code == 3
    assert tracekit.analyze(trace, check=check, complete=True).exit_code == 1


def test_a_gap_that_the_input_shows_still_counts():
    trace = written([OMISSIONS["channel.delivery"], "b internal work seq=2"])
    assert tracekit.analyze(trace, check="channel.delivery", complete=True).exit_code == 3


OPTIONAL = {
    "partition.producer": """
        w partition.append partition.name=p partition.offset=0 partition.record=r
        w partition.append partition.name=p partition.offset=1 partition.record=r""",
    "partition.contiguous": """
        c partition.assign partition.name=p
        c partition.deliver partition.name=p partition.offset=0
        c partition.deliver partition.name=p partition.offset=0""",
    "channel.fifo": """
        a send ping message=1 peer=b
        a send ping message=2 peer=b
        b receive ping message=2 peer=a
        b receive ping message=1 peer=a""",
}


@pytest.mark.parametrize("check", OPTIONAL)
def test_only_a_full_name_turns_on_an_optional_rule(check):
    trace = written([OPTIONAL[check]])
    assert tracekit.analyze(trace, check=check).exit_code == 1
    assert tracekit.analyze(tracekit.Execution(trace), check=check).exit_code == 1
    assert tracekit.analyze(trace, check=check.partition(".")[0]).exit_code != 1
    assert tracekit.analyze(trace).exit_code != 1


def test_a_full_name_counts_in_parts():
    trace = written([OPTIONAL["partition.producer"].replace("=p ", f"=p{k} ") for k in range(6)])
    assert verdicts(trace, "partition.producer", 4) == "violated, violated"
