"""The specifications of the docs accept the reference protocols and reject their mutants."""

import runpy
from pathlib import Path

import pytest

from tests.monitors.runs import DOCS, command, judge
from tracekit import Trace, read_trace
from tracekit.protocols import Simulation, protocols

EXAMPLES = DOCS / "examples/monitors"
RAFT = "raft"
COMMIT = "two-phase-commit"
SPECIFICATIONS = {
    RAFT: runpy.run_path(str(EXAMPLES / "raft.py"))["Raft"],
    COMMIT: runpy.run_path(str(EXAMPLES / "two_phase_commit.py"))["TwoPhaseCommit"],
}


def simulate(protocol: str, seed: int, mutant: str | None = None, nodes: int = 3) -> Trace:
    settings = {"membership": "none", "compaction": "never"} if protocol == RAFT else {}
    simulation = Simulation(nodes, seed, mutant=mutant, clients=2, operations=40, settings=settings)
    return protocols()[protocol].simulate(simulation, None)


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("protocol", SPECIFICATIONS)
def test_correct_runs_conform_with_and_without_clocks(protocol: str, seed: int) -> None:
    class Untimed(SPECIFICATIONS[protocol]):
        def window(self, event):
            return None

    trace = simulate(protocol, seed, nodes=3 + seed % 3)
    assert judge(SPECIFICATIONS[protocol], trace)
    assert judge(Untimed, trace)
    assert judge(SPECIFICATIONS[protocol], trace.select(trace.seq % 5 != 2)).verdict != "violated"
    assert judge(SPECIFICATIONS[protocol], trace.select(trace.process != 1)).verdict != "violated"


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("protocol", "mutant", "seed", "words"),
    [
        (COMMIT, "commit-on-timeout", 0, "without a yes"),
        (COMMIT, "change-vote", 0, "voted a second time"),
        (COMMIT, "forget-decision", 0, "changed its decision"),
        (COMMIT, "heuristic-abort", 37, "aborted on its own"),
        (RAFT, "commit-older-term", 0, "of an older term"),
        (RAFT, "vote-without-log-check", 5, "older log"),
        (RAFT, "commit-without-quorum", 0, "1 of 3 copies"),
        (RAFT, "truncate-committed", 0, "without a conflict"),
        (RAFT, "drop-uncommitted", 4, "without a conflict"),
    ],
)
def test_mutants_are_caught(protocol: str, mutant: str, seed: int, words: str) -> None:
    assert (
        words
        in judge(SPECIFICATIONS[protocol], simulate(protocol, seed, mutant)).violations[0].summary
    )


@pytest.mark.parametrize("sample", ["raft-vote-twice", "raft-forget-vote"])
def test_second_votes_are_caught(sample: str) -> None:
    assert " and for " in judge(SPECIFICATIONS[RAFT], read_trace(sample)).violations[0].summary


@pytest.mark.slow
def test_the_raft_specification_on_the_command_line(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    fixed = "--membership none --compaction never"
    assert command(f"simulate raft --nodes 3 --operations 20 --seed 1 {fixed} -o raft.parquet") == 0
    for run, code in ("raft.parquet", 0), ("raft-two-leaders", 1):
        assert (
            command(f"analyze {run} --check monitor --monitor docs/examples/monitors/raft.py")
            == code
        )
