"""Verdicts on servers that call `Recorder.raft_state` after each handler, and are killed at the
end.
"""

import itertools
import random
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tests.checks.raft.machine import Machine, Process
from tracekit import Recorder, Run, Verdict
from tracekit.inputs.assemble.grouping import group_into_runs
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.join import join


class Observed(Machine):
    """Records a `Machine` twice: with every detail, and with `raft_state` after each step."""

    def __init__(self, folder: Path, messages: bool = False, compacts: bool = False) -> None:
        self.folder = folder
        self.records_messages = messages
        self.compacts = compacts
        self.clock = itertools.count(1)
        self.recorders: dict[str, Recorder] = {}
        self.contexts: dict[int, str] = {}
        self.compacted = {"n0": 0, "n1": 0, "n2": 0}
        super().__init__(3, sparse=False)

    def record(self, p: Process, name: str, kind: str = "internal", **fields: Any) -> None:
        super().record(p, name, kind, **fields)
        if self.compacts:
            self.compacted[p.name] = max(
                self.compacted[p.name], fields.get("raft.snapshot_index", 0)
            )
        if name in ("raft.init", "raft.restart"):
            path = self.folder / f"{p.name}.jsonl"
            self.recorders[p.name] = Recorder(
                path, p.name, Run(protocol="raft", n=3), time_ns=self.clock.__next__
            )
            self.observe(p)
        elif kind == "crash":
            self.recorders[p.name].close(complete=False)
        elif kind == "send" and self.records_messages:
            self.contexts[fields["message"]] = self.recorders[p.name].send(name, to=fields["peer"])
        elif kind == "receive" and self.records_messages:
            self.recorders[p.name].receive(self.contexts[fields["message"]], name)

    def observe(self, p: Process) -> None:
        compacted = self.compacted[p.name]
        self.recorders[p.name].raft_state(
            term=p.term,
            vote=p.vote,
            role=p.role,
            commit=p.commit,
            log=p.log[compacted:],
            first_index=compacted + 1,
            snapshot_term=p.log[compacted - 1][0] if compacted else None,
        )

    def play(self, seed: int, mistakes: float = 0) -> tracekit.Result:
        draw = random.Random(seed)
        actions = 18 if self.compacts else 16
        for _ in range(900):
            action = (
                draw.choice([0, draw.randrange(actions)])
                if self.flying
                else draw.randrange(actions)
            )
            self.step(action, draw.randrange(3), draw.randrange(12), draw.random() < mistakes)
            for process in self.processes:
                if process.up:
                    self.observe(process)
        for recorder in self.recorders.values():
            recorder.close(complete=False)
        return tracekit.analyze(sorted(self.folder.glob("*.jsonl")))


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("messages", [False, True])
@pytest.mark.parametrize("compacts", [False, True])
def test_a_correct_raft_passes(tmp_path: Path, seed: int, messages: bool, compacts: bool) -> None:
    result = Observed(tmp_path, messages, compacts).play(seed)
    assert result.verdict is Verdict.HOLDS
    for rule in (
        "commit-quorum",
        "leader-quorum",
        "vote-up-to-date",
        "leader-completeness",
        "log-matching",
    ):
        assert result[f"raft.{rule}"].verdict is Verdict.HOLDS


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("seed", [0, 1, 8, 20])
def test_states_show_the_same_broken_rules_as_a_full_recording(tmp_path: Path, seed: int) -> None:
    machine = Observed(tmp_path)
    by_states = machine.play(seed, mistakes=0.03)
    in_full = tracekit.analyze(machine.builder.build())
    broken = {violation.check for violation in by_states.violations}
    assert len(broken) >= 5
    assert broken == {violation.check for violation in in_full.violations}


@pytest.mark.slow
def test_the_servers_files_are_one_run(tmp_path: Path) -> None:
    Observed(tmp_path).play(0)
    logs = [read_trace(path) for path in tmp_path.glob("*.jsonl")]
    assert [len(run) for run in group_into_runs(logs)] == [3]


@pytest.mark.slow
def test_servers_messages_need_not_test_the_clients_clock(tmp_path: Path) -> None:
    Observed(tmp_path, messages=True).play(0)
    clients = TraceBuilder(["c1", "c2"], Run(clocks={"c1": "shared", "c2": "shared"}))
    for client in ("c1", "c2"):
        clients.add({"process": client, "kind": "internal", "time_ns": 1})
    run = join([clients.build(), *map(read_trace, sorted(tmp_path.glob("*.jsonl")))])
    assert tracekit.analyze(run).verdict is Verdict.HOLDS


def test_quorums_follow_the_voters(tmp_path: Path) -> None:
    with (
        Recorder(tmp_path / "n1.jsonl", "n1", Run(protocol="raft")) as n1,
        Recorder(tmp_path / "n2.jsonl", "n2") as n2,
    ):
        n1.raft_state(term=0, vote=None, role="follower", commit=0, log=[], voters=["n1"])
        n2.raft_state(term=0, vote=None, role="follower", commit=0, log=[], voters=["n1"])
        n1.raft_state(term=1, vote="n1", role="leader", commit=1, log=[(1, "x")], voters=["n1"])
        log = [(1, "x"), (1, "add n2")]
        n1.raft_state(term=1, vote="n1", role="leader", commit=1, log=log, voters=["n1", "n2"])
        n2.raft_state(term=1, vote=None, role="follower", commit=1, log=log, voters=["n1", "n2"])
        n1.raft_state(term=1, vote="n1", role="leader", commit=2, log=log, voters=["n1", "n2"])
    assert tracekit.analyze([n1.path, n2.path]).verdict is Verdict.HOLDS


def deliver(sender: Recorder, receiver: Recorder, name: str) -> None:
    receiver.receive(sender.send(name), name)


ENTRY = [(1, "x")]
STEPS: dict[str, tuple[str, dict[str, Any]]] = {
    "campaign": ("n1", {"term": 1, "vote": "n1", "role": "candidate"}),
    "vote": ("n2", {"term": 1, "vote": "n1"}),
    "lead": ("n1", {"role": "leader", "log": ENTRY}),
    "store": ("n2", {"term": 1, "log": ENTRY}),
    "commit": ("n1", {"commit": 1}),
    "leave": ("n2", {"term": 2, "vote": None}),
}


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("steps", "rule", "verdict"),
    [
        ("campaign vote lead store commit", "commit-quorum", Verdict.HOLDS),
        ("campaign vote lead commit store leave", "commit-quorum", Verdict.UNKNOWN),
        ("campaign vote lead commit", "commit-quorum", Verdict.UNKNOWN),
        ("campaign vote lead commit restart leave", "commit-quorum", Verdict.UNKNOWN),
        ("campaign vote lead commit leave", "commit-quorum", Verdict.VIOLATED),
        ("campaign vote lead message commit store", "commit-quorum", Verdict.VIOLATED),
        ("campaign vote lead ack commit store", "commit-quorum", Verdict.HOLDS),
        ("campaign vote lead ack commit restart store", "commit-quorum", Verdict.HOLDS),
        ("campaign vote lead store commit", "leader-append-only", Verdict.NOT_APPLICABLE),
        ("campaign vote lead", "leader-quorum", Verdict.HOLDS),
        ("campaign lead vote", "leader-quorum", Verdict.UNKNOWN),
        ("campaign lead restart leave", "leader-quorum", Verdict.UNKNOWN),
        ("campaign lead", "leader-quorum", Verdict.UNKNOWN),
        ("campaign lead store", "leader-quorum", Verdict.VIOLATED),
        ("campaign lead leave", "leader-quorum", Verdict.VIOLATED),
    ],
)
def test_a_late_state_neither_passes_nor_blames(
    tmp_path: Path, steps: str, rule: str, verdict: Verdict
) -> None:
    clock = itertools.count(1)
    run = Run(protocol="raft", n=2)
    recorders = {
        name: Recorder(tmp_path / f"{name}.jsonl", name, run, time_ns=clock.__next__)
        for name in ("n1", "n2")
    }
    states: dict[str, dict[str, Any]] = {}
    for name, recorder in recorders.items():
        states[name] = {"term": 0, "vote": None, "role": "follower", "commit": 0, "log": []}
        recorder.raft_state(**states[name])
    for step in steps.split():
        if step == "restart":
            recorders["n2"].restart()
        elif step == "message":  # The leader hears from n2 only before n2 receives the entry.
            deliver(recorders["n2"], recorders["n1"], "raft.append_entries_response")
            deliver(recorders["n1"], recorders["n2"], "raft.append_entries")
        elif step == "ack":
            deliver(recorders["n1"], recorders["n2"], "raft.append_entries")
            deliver(recorders["n2"], recorders["n1"], "raft.append_entries_response")
        else:
            name, change = STEPS[step]
            states[name] |= change
            recorders[name].raft_state(**states[name])
    for recorder in recorders.values():
        recorder.close(complete=False)
    assert tracekit.analyze(sorted(tmp_path.glob("*.jsonl")))[f"raft.{rule}"].verdict is verdict
