"""The result as text: it fits the terminal, however wide that is."""

from pathlib import Path

import pytest

from tests.support.samples import result_of
from tracekit.analysis.whole import analyze
from tracekit.execution import Execution
from tracekit.report.lanes import lanes
from tracekit.report.overview import overview
from tracekit.report.terminal import render
from tracekit.trace.parquet import read_parquet

SAMPLES = Path(__file__).parents[2] / "sample_traces"


@pytest.mark.parametrize("name", ["raft-healthy", "lock-extended-after-expiry"])
def test_lines_fit_the_terminal(name: str) -> None:
    execution = Execution(read_parquet(SAMPLES / f"{name}.parquet"))
    result = analyze(execution)
    for width in (60, 61, 80, 137, 200):
        shown = [render(result, verbose=verbose, width=width) for verbose in (False, True)]
        shown += [overview(execution, width), lanes(execution, range(3), width=width)]
        lines = [
            line
            for text in shown
            for line in text.splitlines()
            if not line.startswith("RECORDED BY")
        ]
        assert max(map(len, lines)) <= width


def test_no_width_is_too_odd() -> None:
    execution = Execution(read_parquet(SAMPLES / "raft-figure8.parquet"))
    result = analyze(execution, check=("raft",))
    for width in (0, 1, 20, 59, 5000):
        assert render(result, verbose=True, width=width) and overview(execution, width), width


@pytest.mark.slow
def test_of_many_violations_the_cause_is_explained_and_the_others_are_named() -> None:
    result = analyze(SAMPLES / "raft-lost-entry.parquet")
    brief = render(result)
    whole = render(result, verbose=True)
    wrong = [check for check in result.required if check.violations]
    named = [line.split()[1] for line in brief.splitlines() if line.startswith("VIOLATED")][1:]
    assert len(brief.splitlines()) <= 35
    assert named[0] == "raft.commit-current-term"
    assert sorted(named) == [check.check for check in wrong]
    assert brief.count("rule broken here") == 1
    assert whole.count("rule broken here") == sum(check.violations_total for check in wrong)


@pytest.mark.sweep(quick=4)
@pytest.mark.parametrize(
    ("name", "true", "false"),
    [
        ("lock-extended-after-expiry", "c1's lease on l1", "lock.name is not recorded"),
        ("lamport-restart-reset", "An earlier event, b:1, has 4", "previous event"),
        ("lamport-went-back", "The previous event, b:0, has 3", "An earlier event"),
        ("vector-duplicate-event", "Two rows claim", "after step 2"),
        ("snapshot-total-not-conserved", "expected total 100", ", total 100"),
        ("snapshot-inconsistent-cut", "0 complete snapshots", "0 messages"),
        ("snapshot-marker-overtook-message", "9 (later) after step 2", "(later) message 1"),
        ("three-phase-commit-split", "after step 2, through messages 10, 12", "12 from n1"),
        ("ben-or-coin-first", "15 instances decided", "15 decisions"),
        ("multi-paxos-shifted-catch-up", "submitted for that instance", "nobody had submitted."),
        ("raft-stale-reads", "a message that n1 sent after the read", "did not send it"),
        ("sessions-sequential-cyclicorder", "s1's read of nil missed", "saw 1 replace nil"),
        ("txn-store-stale-snapshot", "so missed that T1 wrote 6", "later T1 wrote"),
        ("txn-store-fractured-read", "Here T2 is c4:11 and T3 is c1:8.", "T3 is c4:11"),
        ("txn-store-lost-update", "T2 read the same version", "Here T1"),
    ],
)
def test_a_sample_says_only_what_its_events_support(name: str, true: str, false: str) -> None:
    text = " ".join(render(result_of(name)).split())
    assert true in text
    assert false not in text
