"""CCF's traces in both schemas: scenarios that log where CCF's Raft does, correct ones and ones
with a bug.
"""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given

from tests.inputs.read.fuzz import damaged, survives
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze
from tracekit.api.result import Result
from tracekit.inputs.read.formats.ccf_raft_trace import FORMAT
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.join import join

NUMBERS = {
    "append_entries": 0,
    "append_entries_response": 1,
    "request_vote": 3,
    "request_vote_response": 4,
}
schemas = pytest.mark.parametrize("tag", ["raft_trace", "tla"])


class Cluster:
    """Three nodes that do as they are told.

    A log is the terms of its entries; every second entry is a signature.
    """

    def __init__(self, tag: str) -> None:
        self.tag = tag
        self.old = tag == "tla"
        self.lines: list[tuple[int, str]] = []
        self.role = ["None"] * 3
        self.view = [0] * 3
        self.committed = [0] * 3
        self.logs: list[list[int]] = [[], [], []]
        self.active = [{"idx": 0, "nodes": {"0": {}, "1": {}, "2": {}}}]
        for node in range(3):
            self.log(node, "add_configuration", configurations=[])

    def log(self, node: int, function: str, **msg: Any) -> None:
        state = {
            "current_view": self.view[node],
            "last_idx": len(self.logs[node]),
            "commit_idx": self.committed[node],
        }
        if self.old:
            msg |= {"event": {"function": function}, "node": str(node), "state": state}
            msg |= {} if function == "append" else {"leadership": self.role[node]}
        else:
            msg |= {
                "function": function,
                "state": {**state, "node_id": str(node), "leadership_state": self.role[node]},
            }
        self.lines.append((node, json.dumps({"tag": self.tag, "msg": msg})))

    def send(self, sender: int, receiver: int, name: str, **packet: Any) -> None:
        packet |= {"msg": NUMBERS[name] if self.old else f"raft_{name}", "term": self.view[sender]}
        field, suffix = ("paket", "") if self.old else ("packet", "_node_id")
        if self.old or name != "request_vote_response":
            function = "send_authenticated" if packet["msg"] == 0 else f"send_{name}"
            self.log(sender, function, **{field: packet, f"to{suffix}": str(receiver)})
        self.log(receiver, f"recv_{name}", **{field: packet, f"from{suffix}": str(sender)})
        if self.view[sender] > self.view[receiver]:
            self.become(receiver, "Follower", self.view[sender])

    def become(self, node: int, role: str, view: int) -> None:
        self.role[node] = role
        self.view[node] = view
        if role != "Candidate" and len(self.logs[node]) % 2:
            self.logs[node].pop()
        self.log(node, f"become_{role.lower()}", configurations=self.active)

    def elect(self, node: int, *voters: int) -> None:
        self.become(node, "Candidate", self.view[node] + 1)
        signed = len(self.logs[node]) // 2 * 2
        for voter in voters:
            term = [0, *self.logs[node]][signed]
            self.send(
                node,
                voter,
                "request_vote",
                last_committable_idx=signed,
                term_of_last_committable_idx=term,
            )
            self.send(voter, node, "request_vote_response", vote_granted=True)
        self.become(node, "Leader", self.view[node])

    def append(self, node: int, terms: list[int], function: str = "replicate") -> None:
        for term in terms:
            if not self.old:
                self.log(node, function)
            self.logs[node].append(term)
            if self.old:
                self.log(node, "append")

    def copy(self, leader: int, node: int, previous: int) -> None:
        log = self.logs[leader]
        self.send(
            leader,
            node,
            "append_entries",
            prev_idx=previous,
            prev_term=[0, *log][previous],
            idx=len(log),
            term_of_idx=log[-1],
            leader_commit_idx=self.committed[leader],
        )
        if self.logs[node] != log:
            del self.logs[node][previous:]
            self.append(node, log[previous:], "execute_append_entries_sync")
        self.send(
            node,
            leader,
            "append_entries_response",
            last_log_idx=len(log),
            success=0 if self.old else "OK",
        )

    def commit(self, node: int, index: int) -> None:
        self.committed[node] = index if self.old else self.committed[node]
        self.log(
            node,
            "commit",
            configurations=self.active,
            **({} if self.old else {"args": {"idx": index}}),
        )
        self.committed[node] = index

    def text(self, *nodes: int) -> str:
        return "".join(f"{line}\n" for node, line in self.lines if node in nodes or not nodes)

    def analyze(self, folder: Path) -> Result:
        (folder / "trace").write_text(
            '<RaftDriver> 0-->1\n{"tag":"raft_trace","cmd":"connect,0,1"}\n' + self.text()
        )
        return analyze(folder / "trace")


def started(tag: str) -> Cluster:
    """0 leads, has five entries and has committed two; 1 has three; 2 has none, and has not heard
    of the election.
    """
    c = Cluster(tag)
    c.elect(0, 1)
    c.append(0, [1, 1, 1])
    c.copy(0, 1, 0)
    c.commit(0, 2)
    c.append(0, [1, 1])
    return c


def failover(tag: str) -> Cluster:
    """1 takes over: both drop an unsigned entry, and two more of 0 conflict."""
    c = started(tag)
    c.elect(1, 2)
    c.append(1, [2, 2])
    c.copy(1, 0, 2)
    c.copy(1, 0, 2)
    c.commit(1, 4)
    c.copy(1, 0, 4)
    c.commit(0, 4)
    return c


@schemas
def test_a_failover_holds(tmp_path: Path, tag: str) -> None:
    result = failover(tag).analyze(tmp_path)
    open_ = {c.check: c.reasons for c in result.checks if c.check.startswith("raft.") and not c}
    assert set(open_) == {"raft.log-matching", "raft.state-machine-safety"}, open_
    assert result.exit_code == 0


@schemas
def test_logs_are_rebuilt(tmp_path: Path, tag: str) -> None:
    cluster = failover(tag)
    cluster.analyze(tmp_path)
    trace = read_trace(tmp_path / "trace")
    logs = [[], [], []]
    for row in range(len(trace)):
        if start := trace.fields(row).get("raft.log_from"):
            logs[trace.process[row]][start - 1 :] = trace.fields(row)["raft.entry_terms"]
    assert logs == cluster.logs


def unheard_configuration(c: Cluster) -> None:
    added = {"idx": 3, "nodes": {"0": {}, "2": {}}}
    c.log(0, "add_configuration", configurations=c.active, args={"configuration": added})
    c.active = [*c.active, added]
    c.copy(0, 1, 3)
    c.commit(0, 4)


BUGS: list[tuple[str, Callable[[Cluster], object]]] = [
    ("raft.commit-quorum", lambda c: c.commit(0, 4)),
    ("raft.commit-quorum", unheard_configuration),
    ("raft.one-vote-per-term", lambda c: c.elect(2, 1)),
    ("raft.vote-up-to-date", lambda c: c.elect(1, 0)),
    ("raft.leader-completeness", lambda c: (c.become(2, "Follower", 1), c.elect(2, 1))),
    ("raft.commit-stability", lambda c: (c.logs[0].clear(), c.become(0, "Follower", 2))),
    ("raft.commit-current-term", lambda c: (c.elect(1, 2), c.copy(1, 2, 0), c.commit(1, 2))),
]


@pytest.mark.sweep(quick=1)
@schemas
@pytest.mark.parametrize(("check", "bug"), BUGS)
def test_planted_bugs(
    tmp_path: Path, tag: str, check: str, bug: Callable[[Cluster], object]
) -> None:
    cluster = started(tag)
    bug(cluster)
    assert check in {c.check for c in cluster.analyze(tmp_path).required if c.violations}


@pytest.mark.sweep(slow=1)
@schemas
def test_parts_of_a_correct_run_show_no_violation(tmp_path: Path, tag: str) -> None:
    cluster = failover(tag)
    path = tmp_path / "trace"
    lines = cluster.text().splitlines()
    traces = []
    late = [lines[k:] for k in range(1, len(lines), 4)]
    broken = [[*lines[:k], lines[k][:70], *lines[k + 1 :]] for k in range(len(lines))]
    for text in [*map(cluster.text, range(3)), *map("\n".join, late + broken)]:
        path.write_text(text)
        traces.append(read_trace(path))
    for trace in (*traces, join(traces[:3])):
        assert not [v.summary for c in analyze(trace).required for v in c.violations]


def test_an_appointed_leader_needs_no_election(tmp_path: Path) -> None:
    c = Cluster("raft_trace")
    c.lines = []
    c.role[0] = "Leader"
    c.view[0] = 2
    c.logs[0] = [2, 2]
    c.log(0, "bootstrap", args={"idx": 2}, configurations=[{"idx": 1, "nodes": {"0": {}}}])
    c.committed[0] = 2
    c.append(0, [2, 2])
    c.copy(0, 1, 0)
    c.commit(0, 4)
    assert c.analyze(tmp_path)


def test_a_leap_takes_no_memory(tmp_path: Path) -> None:
    (tmp_path / "trace").write_text(
        FORMAT.example + "\n" + FORMAT.example.replace('last_idx":0', f'last_idx":{10**15}')
    )
    assert read_trace(tmp_path / "trace").fields(1)["raft.log_known_from"] == 10**15 + 1


@examples(100)
@given(damaged(failover("tla").text().encode(), failover("raft_trace").text().encode()))
def test_fuzzed_input_does_not_crash_the_reader(
    tmp_path_factory: pytest.TempPathFactory, data: bytes
) -> None:
    survives(FORMAT, tmp_path_factory.getbasetemp(), data)


@pytest.mark.slow
@schemas
def test_a_file_for_each_node_gives_the_same_verdicts(tmp_path: Path, tag: str) -> None:
    cluster = failover(tag)
    paths = [tmp_path / f"node{node}" for node in range(3)]
    for node, path in enumerate(paths):
        path.write_text(cluster.text(node))
    apart = analyze(join([read_trace(path) for path in paths]))
    whole = cluster.analyze(tmp_path)
    assert apart.exit_code == 0
    assert {c.check: c.verdict for c in apart.checks} == {c.check: c.verdict for c in whole.checks}


def test_the_empty_state_of_a_ledger_line_is_not_the_nodes(tmp_path: Path) -> None:
    cluster = started("tla")
    state = {"commit_idx": 0, "current_view": 0, "last_idx": 0}
    ledger = {
        "event": {"component": "ledger", "function": "append"},
        "node": "0",
        "state": state,
        "term": 1,
    }
    cluster.lines.append((0, json.dumps({"tag": "tla", "msg": ledger})))
    assert cluster.analyze(tmp_path).exit_code == 0
