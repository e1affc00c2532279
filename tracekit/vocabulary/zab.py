"""Zab, the atomic broadcast of ZooKeeper (Junqueira, Reed & Serafini, DSN 2011)."""

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Phase, Vocabulary
from tracekit.vocabulary.expected import Expected, name_with

PHRASES = {
    "zab.start": "starts",
    "zab.look": "looks for a leader; its last zxid is {zxid}",
    "zab.lead": "leads epoch {epoch}",
    "zab.follow": "follows a leader",
    "zab.diff": "catches up with the leader, up to {zxid}",
    "zab.truncate": "truncates its log to {zxid}",
    "zab.install": "gets the leader's snapshot at {zxid}",
    "zab.snapshot": "has a snapshot at {zxid}",
    "zab.log": "logs {zxid}",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``logs 0x100000003: setData /a``."""
    if name not in PHRASES:
        return name.removeprefix("zab.")
    zxid = fields.get("zab.zxid")
    phrase = PHRASES[name].format(
        zxid=hex(zxid) if isinstance(zxid, int) else "?", epoch=fields.get("zab.epoch", "?")
    )
    what = describe_transaction(fields)
    return f"{phrase}: {what}" if what else phrase


def describe_transaction(fields: Mapping[str, Any]) -> str:
    """A transaction's operation and path, such as ``setData /a``; empty if neither is recorded."""
    return " ".join(
        str(fields[field]) for field in ("zab.operation", "zab.path") if fields.get(field)
    )


EXPECTED = (
    Expected(("zab.zxid",), ("zab.log",), always=True),
    name_with("zab.zxid", "zab.epoch"),
)

VOCABULARY = Vocabulary(
    domain="zab",
    summary="Zab (ZooKeeper): leaders of epochs, and the transactions that servers keep on disk",
    fields=(
        Field(
            "zab.epoch",
            Type.INT,
            "The epoch that the server leads, or that the transaction was proposed in.",
        ),
        Field("zab.role", Type.TEXT, "Role after the event: looking, follower, leader."),
        Field(
            "zab.zxid",
            Type.INT,
            "A transaction's id: its epoch times 2^32, plus its number within the epoch.",
        ),
        Field(
            "zab.digest",
            Type.TEXT_OR_INT,
            "Digest of the transaction. Equal transactions must have equal digests.",
        ),
        Field(
            "zab.operation",
            Type.TEXT,
            "What the transaction does: create, setData, closeSession, ...",
        ),
        Field("zab.path", Type.TEXT, "The znode that the transaction changes."),
        Field("zab.session", Type.INT, "The client session that asked for the transaction."),
    ),
    events={
        "zab.start": "The server starts.",
        "zab.look": "The server starts an election. zab.zxid is its last zxid.",
        "zab.lead": "A quorum has accepted the server as the leader of zab.epoch.",
        "zab.follow": "The server follows a leader.",
        "zab.diff": "The leader sends the server the transactions that it lacks, up to zab.zxid.",
        "zab.truncate": "The leader tells the server to remove the transactions after zab.zxid.",
        "zab.install": "The leader sends the server a snapshot of the state at zab.zxid.",
        "zab.snapshot": "The server's disk holds a snapshot of the state at zab.zxid.",
        "zab.log": (
            "The server's disk holds this transaction, committed or not. "
            "These events are in log order and exclude truncated transactions."
        ),
    },
    describe=describe,
    phase=Phase("zab.epoch", "epoch", role="zab.role", leader="leader"),
    expected=EXPECTED,
)
