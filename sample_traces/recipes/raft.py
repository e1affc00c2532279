"""Raft and Zab."""

from collections.abc import Iterator
from functools import partial
from typing import Any

from tracekit.protocols import Simulation

from .sample import Row, Sample, simulated, trace

SIMULATED_RAFT = (
    simulated(
        "raft-healthy",
        "Three nodes with drifting clocks serve ten operations of two clients; everything holds.",
        "",
        "",
        Simulation(nodes=3, seed=1, operations=10, clients=2),
    ),
    simulated(
        "raft-figure8",
        "A leader commits an entry of an older term by counting replicas (Figure 8 of the Raft "
        "paper).",
        "raft.commit-current-term",
        "older-term-committed-by-counting",
        Simulation(nodes=3, seed=10, mutant="commit-older-term", operations=6, clients=1),
    ),
    simulated(
        "raft-lost-entry",
        "Figure 8 of the Raft paper plays out in full, and a client's acknowledged write is lost.",
        "raft.leader-completeness",
        "committed-entry-missing",
        Simulation(
            nodes=5,
            seed=2915,
            mutant="commit-older-term",
            faults=("sample_traces/raft-lost-entry.toml",),
            operations=2,
            clients=1,
            settings={"membership": "none"},
        ),
    ),
    simulated(
        "raft-kept-entry",
        "The same partitions as in raft-lost-entry, without the bug; everything holds.",
        "",
        "",
        Simulation(
            nodes=5,
            seed=2915,
            faults=("sample_traces/raft-lost-entry.toml",),
            operations=2,
            clients=1,
            settings={"membership": "none"},
        ),
    ),
    simulated(
        "raft-vote-twice",
        "A node votes twice in one term.",
        "raft.one-vote-per-term",
        "two-votes-in-term",
        Simulation(nodes=3, seed=8, mutant="vote-twice", operations=6, clients=1),
    ),
    simulated(
        "raft-two-leaders",
        "A node votes twice, and a term gets two leaders.",
        "raft.election-safety",
        "two-leaders-in-term",
        Simulation(
            nodes=3,
            seed=3794,
            mutant="vote-twice",
            operations=5,
            clients=1,
            settings={"membership": "none"},
        ),
    ),
    simulated(
        "raft-forget-vote",
        "A node forgets its vote when it restarts, and votes again.",
        "raft.one-vote-per-term",
        "two-votes-in-term",
        Simulation(nodes=3, seed=78, mutant="forget-vote", operations=10, clients=2),
    ),
    simulated(
        "raft-vote-without-log-check",
        "A node votes for a candidate whose log is behind its own.",
        "raft.vote-up-to-date",
        "vote-for-stale-candidate",
        Simulation(nodes=3, seed=29, mutant="vote-without-log-check", operations=6, clients=1),
    ),
    simulated(
        "raft-commit-without-quorum",
        "A leader commits an entry that only it has.",
        "raft.commit-quorum",
        "committed-without-quorum",
        Simulation(nodes=3, seed=0, mutant="commit-without-quorum", operations=6, clients=1),
    ),
    simulated(
        "raft-truncate-committed",
        "An old AppendEntries removes committed entries.",
        "raft.commit-stability",
        "committed-entry-lost",
        Simulation(nodes=3, seed=2, mutant="truncate-committed", operations=6, clients=1),
    ),
    simulated(
        "raft-stale-reads",
        "Nodes serve reads from their local state, and a client reads a stale value.",
        "consistency.linearizable",
        "stale-read",
        Simulation(nodes=3, seed=3, mutant="stale-reads", operations=40, clients=2),
    ),
    simulated(
        "raft-joint-one-majority",
        "In joint consensus, a leader commits with a majority of only the new members.",
        "raft.commit-quorum",
        "committed-without-quorum",
        Simulation(nodes=3, seed=15, mutant="joint-one-majority", operations=20, clients=2),
    ),
    simulated(
        "raft-late-configuration",
        "A leader keeps using the old configuration until the change is committed.",
        "raft.configuration-in-use",
        "wrong-configuration-in-use",
        Simulation(nodes=3, seed=27, mutant="late-configuration", operations=20, clients=2),
    ),
    simulated(
        "raft-change-in-any-term",
        "A new leader removes a member before it has committed anything in its own term.",
        "raft.configuration-change",
        "change-before-own-term-committed",
        Simulation(nodes=3, seed=78, mutant="change-in-any-term", operations=20, clients=2),
    ),
    simulated(
        "raft-read-index-without-quorum",
        "A leader that is cut off serves reads without confirming that it is still the leader.",
        "consistency.linearizable",
        "stale-read",
        Simulation(nodes=3, seed=86, mutant="read-index-without-quorum", operations=40, clients=4),
    ),
    simulated(
        "raft-old-snapshot",
        "A node installs a delayed snapshot that is older than its own state.",
        "raft.snapshot-safety",
        "snapshot-goes-back",
        Simulation(nodes=3, seed=89, mutant="old-snapshot", operations=20, clients=2),
    ),
)


def node(process: str, name: str, **fields: Any) -> Row:
    """An event of a Raft node, with the fields that it carries."""
    return {
        "process": process,
        "kind": "internal",
        "name": f"raft.{name}",
        **{f"raft.{k}": v for k, v in fields.items()},
    }


def log(start: int, *terms: int, digests: str | None = None) -> Row:
    """A log change that writes entries of these terms from an index on.

    Commands are named by position by default.
    """
    commands = [f"x{start + i}" for i in range(len(terms))] if digests is None else list(digests)
    return {"log_from": start, "entry_terms": list(terms), "entry_digests": commands}


def raft() -> Iterator[Sample]:
    """Raft violations that no mutant of the reference implementation shows by itself."""
    for anomaly, check, about, rows in (
        (
            "two-leaders-in-term",
            "raft.election-safety",
            "n1 and n2 both lead term 4.",
            [
                node("n1", "become_leader", term=4, role="leader"),
                node("n2", "become_leader", term=4, role="leader"),
            ],
        ),
        (
            "leader-rewrote-log",
            "raft.leader-append-only",
            "The leader of term 2 replaces its own entry 1.",
            [
                node("n1", "become_leader", term=2, role="leader"),
                node("n1", "propose", **log(1, 2, digests="a")),
                node("n1", "propose", **log(1, 2, digests="b")),
            ],
        ),
        (
            "same-entry-different-command",
            "raft.log-matching",
            "Two logs hold different commands at index 1, term 2.",
            [
                node("n1", "append_entries", term=2, **log(1, 2, digests="a")),
                node("n2", "append_entries", term=2, **log(1, 2, digests="b")),
            ],
        ),
        (
            "same-entry-different-prefix",
            "raft.log-matching",
            "Two logs agree on entry 2 and differ before it.",
            [
                node("n1", "append_entries", term=2, **log(1, 1, 2, digests="ac")),
                node("n2", "append_entries", term=2, **log(1, 2, 2, digests="bc")),
            ],
        ),
        (
            "removed-without-conflict",
            "raft.truncate-on-conflict",
            "n1 drops an entry when it hears of a new term.",
            [
                node("n1", "init", term=1, **log(1)),
                node("n1", "append_entries", **log(1, 1)),
                node("n1", "become_follower", term=2, **log(1)),
            ],
        ),
        (
            "committed-entry-missing",
            "raft.leader-completeness",
            "The leader of term 3 lacks a committed entry.",
            [
                node("n1", "init", term=1, commit=0, **log(1)),
                node("n2", "init", term=1, commit=0, **log(1)),
                node("n1", "become_leader", term=2, role="leader"),
                node("n1", "propose", **log(1, 2)),
                node("n1", "commit", commit=1),
                node("n2", "become_leader", term=3, role="leader"),
            ],
        ),
        (
            "different-entries-applied",
            "raft.state-machine-safety",
            "n1 and n2 apply different entries at index 1.",
            [
                node("n1", "apply", apply_index=1, apply_term=2, apply_digest="a"),
                node("n2", "apply", apply_index=1, apply_term=3, apply_digest="b"),
            ],
        ),
        (
            "term-decreased",
            "raft.term-monotonic",
            "n1 goes from term 3 back to term 2.",
            [node("n1", "state", term=3), node("n1", "state", term=2)],
        ),
        (
            "commit-index-decreased",
            "raft.commit-index-monotonic",
            "n1's commit index falls from 5 to 4.",
            [
                node("n1", "init", term=1, commit=0),
                node("n1", "state", commit=5),
                node("n1", "state", commit=4),
            ],
        ),
        (
            "leader-without-quorum",
            "raft.leader-quorum",
            "n1 leads three nodes with only its own vote.",
            [
                node("n2", "state", term=0, role="follower", vote=""),
                node("n3", "state", term=0, role="follower", vote=""),
                node("n1", "become_candidate", term=1, role="candidate", vote="n1"),
                node("n1", "become_leader", term=1, role="leader", vote="n1"),
                {
                    "process": "n1",
                    "kind": "send",
                    "message": 1,
                    "peer": "n2",
                    "name": "raft.append_entries",
                },
                {
                    "process": "n2",
                    "kind": "receive",
                    "message": 1,
                    "peer": "n1",
                    "name": "raft.append_entries",
                },
                {
                    "process": "n2",
                    "kind": "send",
                    "message": 2,
                    "peer": "n1",
                    "name": "raft.append_entries_response",
                },
                {
                    "process": "n1",
                    "kind": "receive",
                    "message": 2,
                    "peer": "n2",
                    "name": "raft.append_entries_response",
                },
            ],
        ),
        (
            "configurations-apart",
            "raft.configuration-change",
            "n1 replaces two of three voters in one step.",
            [
                node("n1", "init", term=1, commit=0, voters=["n1", "n2", "n3"], **log(1)),
                node("n1", "become_leader", term=2, role="leader", **log(1, 2)),
                node("n1", "commit", commit=1),
                node(
                    "n1",
                    "change_configuration",
                    voters=["n1", "n4", "n5"],
                    **log(2, 2, digests="c"),
                    entry_configurations=["n1 n4 n5"],
                ),
            ],
        ),
        (
            "change-before-last-committed",
            "raft.configuration-change",
            "n1 removes two voters one after the other.",
            [
                node("n1", "init", term=1, commit=0, voters=["n1", "n2", "n3"], **log(1)),
                node("n1", "become_leader", term=2, role="leader", **log(1, 2)),
                node("n1", "commit", commit=1),
                node(
                    "n1",
                    "change_configuration",
                    voters=["n1", "n2"],
                    **log(2, 2, digests="c"),
                    entry_configurations=["n1 n2"],
                ),
                node(
                    "n1",
                    "change_configuration",
                    voters=["n1"],
                    **log(3, 2, digests="d"),
                    entry_configurations=["n1"],
                ),
            ],
        ),
        (
            "snapshot-contradicts-log",
            "raft.snapshot-safety",
            "n2's snapshot conflicts with n1's applied log.",
            [
                node("n1", "apply", commit=1, apply_index=1, apply_term=1, apply_digest="a"),
                node("n2", "take_snapshot", commit=1, snapshot_index=1, snapshot_term=2),
            ],
        ),
        (
            "snapshots-differ",
            "raft.snapshot-safety",
            "Two snapshots at the same index have different states.",
            [
                node(
                    "n1",
                    "take_snapshot",
                    commit=1,
                    snapshot_index=1,
                    snapshot_term=1,
                    snapshot_digest="a",
                ),
                node(
                    "n2",
                    "take_snapshot",
                    commit=1,
                    snapshot_index=1,
                    snapshot_term=1,
                    snapshot_digest="b",
                ),
            ],
        ),
        (
            "snapshot-of-uncommitted",
            "raft.snapshot-safety",
            "n1 takes a snapshot of an entry that is not committed.",
            [
                node("n1", "init", term=1, commit=0, **log(1)),
                node("n1", "become_leader", role="leader", **log(1, 1)),
                node("n1", "take_snapshot", commit=0, snapshot_index=1, snapshot_term=1),
            ],
        ),
    ):
        n = len({row["process"] for row in rows})
        make = partial(trace, rows, protocol="raft", n=n, claims=(check,))
        yield Sample(f"raft-{anomaly}", about, check, anomaly, make)


def ensembles() -> Iterator[Sample]:
    """ZooKeeper servers that disagree."""

    def row(process: str, name: str, **fields: int) -> Row:
        named = {f"zab.{field}": value for field, value in fields.items()}
        return {"process": process, "kind": "internal", "name": f"zab.{name}", **named}

    def disk(process: str, *zxids: int, digest: int = 17) -> list[Row]:
        return [
            row(process, "snapshot", zxid=0),
            *(row(process, "log", zxid=zxid, digest=digest) for zxid in zxids),
        ]

    first = 0x100000001
    second = 0x100000002
    later = 0x200000001
    for anomaly, check, about, rows in (
        (
            "two-leaders-in-epoch",
            "one-leader",
            "zk1 and zk3 both lead epoch 2.",
            [row("zk1", "lead", epoch=2), row("zk3", "lead", epoch=2)],
        ),
        (
            "same-zxid-different-transaction",
            "same-transaction",
            "zk1 and zk2 log different first transactions.",
            disk("zk1", first) + disk("zk2", first, digest=52),
        ),
        (
            "zxid-out-of-order",
            "log-order",
            "zk1 logs a proposal of epoch 1 in epoch 2.",
            disk("zk1", later, second),
        ),
        (
            "histories-diverge",
            "same-history",
            "zk1 keeps a proposal that the leader of epoch 2 abandoned.",
            disk("zk1", first, second, later) + disk("zk2", first, later),
        ),
    ):
        yield Sample(f"zab-{anomaly}", about, f"zab.{check}", anomaly, partial(trace, rows))
