"""A log without its end mark casts doubt only on what could have followed its last line."""

from dataclasses import replace
from random import Random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.deletions import correct_run, only, violated
from tests.support.examples import recording
from tests.support.strategies import examples
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution
from tracekit.protocols import Simulation, protocols
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

FAMILIES = {
    "chandy-lamport": "snapshot",
    "dht": "dht",
    "lai-yang": "snapshot",
    "lamport-mutex": "lock",
    "multi-paxos": "paxos",
    "paxos": "paxos",
    "pbft": "pbft",
    "raft": "raft",
    "three-phase-commit": "atomic-commit",
    "two-phase-commit": "atomic-commit",
}


def concatenated(trace: Trace, marked: bool = False) -> Trace:
    """Each process's log, one after another and without a shared clock."""
    logs = trace.select(np.argsort(trace.process, kind="stable"))
    columns = {
        name: column
        for name, column in logs.columns.items()
        if name not in ("index", "true_time_ns")
    }
    return replace(
        logs, columns=columns, complete=marked, run=replace(logs.run, coverage={}, quiescent=None)
    )


def killed(whole: Trace, draw: Random, indexed: bool) -> Trace:
    """The run with some logs cut at a random line."""
    kept = whole.kind == Kind.FAULT  # They say who is Byzantine.
    for process in np.unique(whole.process):
        rows = np.flatnonzero(whole.process == process)
        kept[rows[: draw.choice([len(rows), draw.randint(1, len(rows))])]] = True
    return only(whole, np.flatnonzero(kept), indexed)


def in_some_style(whole: Trace, draw: Random) -> Trace:
    """The killed run as separate logs or as a followed run, with or without `seq` and one sort of
    event.
    """
    is_followed = draw.random() < 0.4
    cut = killed(whole, draw, indexed=is_followed and draw.random() < 0.5)
    if is_followed:
        coverage = {name: {"start": True, "end": False} for name in cut.processes}
        cut = replace(cut, complete=False, run=replace(cut.run, coverage=coverage, quiescent=None))
    else:
        cut = concatenated(cut)
    if draw.random() < 0.3:
        unlogged = cut.named(draw.choice(sorted(cut.names))) & cut.is_kind(
            draw.choice([Kind.SEND, Kind.RECEIVE])
        )
        cut = only(cut, np.flatnonzero(~unlogged), indexed="index" in cut)
    return replace(cut, numbered=draw.random() < 0.5)


@pytest.mark.slow
@pytest.mark.parametrize("protocol", FAMILIES)
@examples(30)
@given(st.integers(0, 9), st.integers(0, 2**32))
def test_correct_runs_break_no_rule_wherever_their_logs_end(
    protocol: str, seed: int, drawn: int
) -> None:
    cut = in_some_style(correct_run(protocol, seed, 4), Random(drawn))
    assert not violated(cut, FAMILIES[protocol])


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("protocol", "name"),
    [
        ("two-phase-commit", "commit-on-timeout"),
        ("chandy-lamport", "marker-not-forwarded"),
        ("two-phase-commit", "faint-heart"),
        ("three-phase-commit", "commit-before-acks"),
        ("pbft", "small-quorum"),
        ("pbft", "execute-early"),
        ("paxos", "small-quorum"),
        ("raft", "commit-without-quorum"),
        ("raft", "late-configuration"),
        ("raft", "truncate-committed"),
    ],
)
def test_a_mutant_is_caught_without_end_marks(protocol: str, name: str) -> None:
    known = protocols()[protocol]
    check = next(mutant.caught_by for mutant in known.mutants if mutant.name == name)
    for seed in range(8):
        run = known.simulate(
            Simulation(known.default_nodes, seed, known.networks[0], mutant=name, operations=30),
            None,
        )
        if check in violated(concatenated(run, marked=True), FAMILIES[protocol]):
            assert check in violated(concatenated(run), FAMILIES[protocol])
            return
    pytest.fail("the mutant never showed its bug")


def timeline_of(events: str, numbered: bool = True) -> Timeline:
    return Timeline(Execution(replace(recording(events), complete=False, numbered=numbered)))


def test_a_log_reaches_the_events_that_precede_its_last_line() -> None:
    timeline = timeline_of("a send m message=1\n a tick\n b tick\n b receive m message=1")
    policy = timeline.assumed_whole
    b = np.array([timeline.codes["b"]])
    assert policy.intact.all()
    assert not policy.processes.any()
    assert policy.reaches(b, np.arange(4)).tolist() == [True, False, True, True]


@pytest.mark.parametrize(
    ("received", "numbered", "intact"),
    [((1, 2), True, True), ((2, 1), True, True), ((1, 2), False, True), ((2, 1), False, False)],
)
def test_a_missing_send_may_have_followed_the_last_line(
    received: tuple[int, int], numbered: bool, intact: bool
) -> None:
    receives = "".join(f"\n b receive m peer=a message={message}" for message in received)
    timeline = timeline_of("a tick\n a send m peer=b message=1" + receives, numbered)
    assert timeline.assumed_whole.intact[timeline.codes["a"]] == intact


def test_a_missing_send_that_was_answered_did_not_follow_the_last_line() -> None:
    sender = "a send m peer=b message=1\n a receive reply peer=b message=3"
    receiver = (
        "b receive m peer=a message=1\n b receive m peer=a message=2\n"
        " b send reply peer=a message=3"
    )
    timeline = timeline_of(f"{sender}\n{receiver}")
    assert not timeline.assumed_whole.intact[timeline.codes["a"]]
