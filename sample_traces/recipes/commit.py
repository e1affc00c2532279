"""Two- and three-phase commit."""

from collections.abc import Iterator
from functools import partial
from typing import Any

from tracekit.protocols import Simulation

from .sample import Row, Sample, simulated, trace


def site(process: str, name: str, kind: str = "internal", **fields: Any) -> Row:
    """An event of a process about transaction t7."""
    plain = ("message", "peer")
    named = {k if k in plain else f"commit.{k}": v for k, v in {"txn": "t7", **fields}.items()}
    return {"process": process, "kind": kind, "name": f"commit.{name}", **named}


def exchange(
    sender: str, receiver: str, message: int, name: str, content: Row | None = None, **fields: Any
) -> list[Row]:
    """A message about t7.

    `content` is its payload, and `fields` are what the receiver does in response.
    """
    content = {f"message_{k}": v for k, v in (content or {}).items()}
    sent = site(sender, name, "send", message=message, peer=receiver, **content)
    return [
        sent,
        site(receiver, name, "receive", message=message, peer=sender, **content, **fields),
    ]


def earlier(rows: list[Row]) -> list[Row]:
    """The same rows for an earlier transaction t6, which shows that such events are recorded."""
    return [
        {
            **row,
            "commit.txn": "t6",
            **({"message": row["message"] + 100} if "message" in row else {}),
        }
        for row in rows
    ]


def commitments() -> Iterator[Sample]:
    """Violations of atomic commitment, in which n1 asks n2 for its vote on t7."""
    begin = site("n1", "begin", participants=["n1", "n2"], vote="yes", held=["k1"])
    asked = [begin, *exchange("n1", "n2", 1, "vote_request", vote="yes", held=["k2"])]
    voted = [*asked, *exchange("n2", "n1", 2, "vote", {"vote": "yes"})]
    crash, restart = (
        {"process": "n1", "kind": kind, "name": f"commit.{kind}"} for kind in ("crash", "restart")
    )
    commit = site("n1", "decide", decision="commit")
    abort = site("n1", "decide", decision="abort")
    taken = exchange("n1", "n2", 3, "decision", {"decision": "commit"}, decision="commit")
    ready = site("n1", "pre_commit", committable=True)
    pre = exchange("n1", "n2", 3, "pre_commit", committable=True)
    ack = exchange("n2", "n1", 4, "pre_commit_ack")
    decided = exchange("n1", "n2", 5, "decision", decision="commit")
    for anomaly, rule, about, rows in (
        (
            "different-decisions",
            "agreement",
            "n1 commits, but n2 times out and aborts.",
            [
                *voted,
                commit,
                site("n2", "decide", decision="abort", reason="it has waited too long"),
            ],
        ),
        (
            "decision-reversed",
            "irrevocable",
            "n1 commits, crashes, and aborts.",
            [*voted, commit, crash, restart, abort],
        ),
        (
            "vote-changed",
            "one-vote",
            "n2 votes yes, is asked again and votes no.",
            [
                *asked,
                *exchange("n1", "n2", 4, "vote_request", vote="no", reason="k2 is locked by t7"),
            ],
        ),
        (
            "committed-despite-no",
            "validity",
            "n1 commits although n2 has voted no.",
            [
                begin,
                *exchange("n1", "n2", 1, "vote_request", vote="no"),
                *exchange("n2", "n1", 2, "vote", {"vote": "no"}),
                commit,
            ],
        ),
        (
            "committed-without-vote",
            "validity",
            "n1 commits without a vote from n2.",
            [
                *earlier([*voted, commit, *taken]),
                begin,
                *exchange("n1", "n2", 1, "vote_request"),
                commit,
            ],
        ),
        (
            "committed-before-vote",
            "validity",
            "n1 commits before n2's yes vote arrives.",
            [
                begin,
                commit,
                *exchange("n1", "n2", 1, "vote_request", vote="yes"),
                *exchange("n2", "n1", 2, "vote"),
            ],
        ),
        (
            "aborted-without-reason",
            "commit-when-possible",
            "Both vote yes, nothing fails, and n1 aborts.",
            [*voted, abort],
        ),
        (
            "never-decided",
            "termination",
            "The decision does not reach n2, which never asks.",
            [*earlier([*voted, commit, *taken]), *voted, commit, taken[0]],
        ),
        (
            "committed-before-pre-commit",
            "pre-commit",
            "n1 commits before n2 has acknowledged its pre-commit.",
            [
                *earlier([*voted, ready, *pre, *ack, commit, *decided]),
                *voted,
                ready,
                pre[0],
                commit,
                pre[1],
                *ack,
            ],
        ),
    ):
        check = f"atomic-commit.{rule}"
        make = partial(trace, rows, n=2, claims=(check,), quiescent=True)
        yield Sample(f"commit-{anomaly}", about, check, anomaly, make)


HEALTHY_COMMITMENTS = (
    simulated(
        "two-phase-commit",
        "Three sites commit and abort transactions in two phases under faults; everything holds.",
        "",
        "",
        Simulation(nodes=3, seed=3, operations=10, clients=2),
        "two-phase-commit",
    ),
    simulated(
        "three-phase-commit",
        "Three sites commit and abort transactions in three phases under crashes; "
        "everything holds.",
        "",
        "",
        Simulation(3, 8, "sync", operations=10, clients=2),
        "three-phase-commit",
    ),
    simulated(
        "two-phase-commit-blocks",
        "The coordinator crashes, and nobody can decide until it is back; everything holds.",
        "",
        "",
        Simulation(
            3, 28, "sync", ("sample_traces/coordinator-crashes.toml",), operations=1, clients=1
        ),
        "two-phase-commit",
    ),
    simulated(
        "three-phase-commit-goes-on",
        "The coordinator crashes, and the others decide without it; everything holds.",
        "",
        "",
        Simulation(
            3, 28, "sync", ("sample_traces/coordinator-crashes.toml",), operations=1, clients=1
        ),
        "three-phase-commit",
    ),
    simulated(
        "three-phase-commit-split",
        "The network splits, and the two sides decide differently.",
        "atomic-commit.agreement",
        "different-decisions",
        Simulation(3, 28, "sync", ("sample_traces/network-splits.toml",), operations=2, clients=1),
        "three-phase-commit",
    ),
)
