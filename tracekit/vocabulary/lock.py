"""Locks: requests, grants and leases, the use of a lock, and the writes that a resource accepts.

Three parties may record events, and each check says whose it reads:

- The arbiter records ``lock.grant``, ``lock.extend``, ``lock.release`` and ``lock.expire``. It is a
  lock service, or in Lamport's algorithm each process for itself.
- The holder of a lease records when it believes that it has the lock: ``lock.acquire``,
  ``lock.renew``, ``lock.leave`` and ``lock.lapse``.
- A resource that compares fencing tokens records ``lock.accept`` and ``lock.reject``.

`lock.name` names the lock. Without it, there is only one. A token identifies a grant, so two grants
of a lock with the same holder and token are one grant reported twice, as happens after a failover.
The same goes for the end of a grant.
"""

from collections.abc import Callable, Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import Expected, name_with
from tracekit.vocabulary.state import NOTHING, Collection, State, Variable, latest
from tracekit.vocabulary.verbs import MORE, Evidence, Verb

FIELDS = (
    Field(
        "lock.name",
        Type.TEXT,
        "The lock that the event is about. If absent, there is only one lock.",
    ),
    Field(
        "lock.holder",
        Type.TEXT,
        "The process that is granted, holds or held the lock. "
        "If absent, the process that records the event.",
    ),
    Field(
        "lock.follows",
        Type.TEXT,
        "At lock.lack, the process that this one believes to hold the lock.",
    ),
    Field(
        "lock.grouped_by",
        Type.TEXT,
        "What splits the processes into unnamed groups with a lock each: `Citus`.",
    ),
    Field(
        "lock.configured_ns",
        Type.INT,
        "The length of the leases that a process was started with. It can shorten `bounds.lease_ns`.",
    ),
    Field(
        "lock.mode",
        Type.TEXT,
        "`shared` (a read lock) or `exclusive`. If no event of a grant has it, "
        "the lock is exclusive.",
    ),
    Field(
        "lock.token",
        Type.INT,
        "The grant's fencing token. Every later grant of the lock has a larger one.",
    ),
    Field(
        "lock.lease_ns",
        Type.INT,
        "The length of the lease from this event on, by the recording process's clock. "
        "If no event of a grant has it, the lock is held until it is released.",
        unit="ns",
    ),
    Field(
        "lock.expires_ns",
        Type.INT,
        "An alternative to `lock.lease_ns`: the time (`time_ns`) at which the lease ends, "
        "by the recording process's clock.",
        unit="ns",
    ),
    Field(
        "lock.by",
        Type.TEXT,
        "The process that requested the release. If absent, the holder that the event names.",
    ),
    Field(
        "lock.timestamp",
        Type.INT,
        "In Lamport's algorithm, the timestamp of the request that is made, granted or ended.",
    ),
    Field(
        "lock.wait_ns",
        Type.INT,
        "The longest that a request waits. With 0 it does not wait. If absent, it waits forever.",
        "ns",
    ),
    Field(
        "lock.status", Type.TEXT, "The state of the lock according to a response: LOCKED or FREE."
    ),
    Field("lock.epoch", Type.INT, "In a replicated service, the epoch in which a server leads."),
    Field(
        "lock.message_timestamp",
        Type.INT,
        "In Lamport's algorithm, the timestamp that the message carries.",
    ),
    Field("lock.message_token", Type.INT, "Token in the message."),
    Field("lock.message_epoch", Type.INT, "Epoch in a message between servers."),
    Field(
        "lock.message_version", Type.INT, "Version of the lock table in a message between servers."
    ),
)

EVENTS = {
    "lock.init": "A server starts.",
    "lock.restart": "The process restarts from stable storage (kind restart).",
    "lock.crash": "The process stops (kind crash).",
    "lock.request": "A process requests a lock, or the request is sent or received.",
    "lock.grant": "The lock is granted to the holder. The process that decides this records it.",
    "lock.keep": (
        "A server that takes over finds the lock held and leaves it with its holder. "
        "Or the holder itself states that "
        'it holds the lock, as in a repeated "I am the leader".'
    ),
    "lock.lack": (
        "The process states that it does not hold the lock, as after a restart. "
        "If it held the lock before, it is known to have held it only until its previous event."
    ),
    "lock.extend": "The service extends the holder's lease.",
    "lock.release": "The service frees the lock because it was released.",
    "lock.expire": "The service frees the lock because the lease has expired.",
    "lock.refuse": "The service refuses a request.",
    "lock.acquire": "The holder learns that it has the lock, and acts as its owner from now on.",
    "lock.renew": "The holder learns that its lease is extended.",
    "lock.leave": "The holder stops using the lock and releases it.",
    "lock.lapse": (
        "The lease expires by the holder's own clock, so the holder stops acting as the owner."
    ),
    "lock.write": "A write to the resource that the lock guards, sent or received.",
    "lock.written": "The resource's response to a write, sent or received.",
    "lock.accept": "The resource accepts a write with this token.",
    "lock.reject": "The resource rejects a write with this token.",
    "lock.extend_request": "A request to extend a lease is sent or received.",
    "lock.release_request": "A request to release a lock is sent or received.",
    "lock.answer": "A server's response to any request, sent or received.",
    "lock.acknowledge": (
        "In Lamport's algorithm, the acknowledgment of a request is sent or received."
    ),
    "lock.release_message": "In Lamport's algorithm, a release message is sent or received.",
    "lock.lead": "A server becomes the leader of the recorded epoch.",
    "lock.prepare": (
        "A server's request that the others follow it in its epoch is sent or received."
    ),
    "lock.promise": (
        "The response to a prepare, with the newest lock table that the server stores, "
        "is sent or received."
    ),
    "lock.store": "The leader's lock table is sent or received.",
    "lock.stored": (
        "The response to a store is sent or received: the server stored the table, "
        "or follows a later epoch."
    ),
}
RELEASES = ("lock.release", "lock.leave")
"""The events with which a holder gives up a lock."""


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``grants l1 to c2, token 7``, ``refuses token 6``."""
    words = [_WHAT.get(name, _plain)({**fields, "name": name})]
    if fields.get("message") is not None:
        words.append(f"message {fields['message']}")
    return ", ".join(words)


def _plain(fields: Mapping[str, Any]) -> str:
    words = str(fields["name"]).removeprefix("lock.").replace("_", " ")
    if fields.get("kind") in ("send", "receive"):
        verb, way = ("sends", "to") if fields["kind"] == "send" else ("receives", "from")
        return f"{verb} {words} {way} {fields.get('peer', '?')}{_message_content(fields)}"
    return words + _subject(fields)


def _message_content(fields: Mapping[str, Any]) -> str:
    """Describes what a message carries."""
    for name, words in (
        ("lock.message_timestamp", ", timestamp"),
        ("lock.message_token", ", token"),
        ("lock.message_epoch", ", epoch"),
    ):
        if fields.get(name) is not None:
            return f"{words} {fields[name]}"
    return ""


def _subject(fields: Mapping[str, Any]) -> str:
    """Describes the lock, mode, token or timestamp."""
    words = f" {fields['lock.name']}" if fields.get("lock.name") is not None else ""
    words += f" ({fields['lock.mode']})" if fields.get("lock.mode") is not None else ""
    for name, what in (
        ("lock.token", "token"),
        ("lock.timestamp", "timestamp"),
        ("lock.epoch", "epoch"),
    ):
        if fields.get(name) is not None:
            words += f", {what} {fields[name]}"
    return words


def _lease(fields: Mapping[str, Any]) -> str:
    length = fields.get("lock.lease_ns")
    return f" for {length / 1e6:.6g} ms" if isinstance(length, int | float) else ""


def _decision(verb: str, way: str) -> Callable[[Mapping[str, Any]], str]:
    def words(fields: Mapping[str, Any]) -> str:
        holder = fields.get("lock.holder")
        lock = f" {fields['lock.name']}" if fields.get("lock.name") is not None else " the lock"
        who = "" if holder is None else f" {way} {holder}"
        return f"{verb}{lock}{who}{_subject({**fields, 'lock.name': None})}{_lease(fields)}"

    return words


def _release(fields: Mapping[str, Any]) -> str:
    by = fields.get("lock.by")
    holder = fields.get("lock.holder")
    asked = f", requested by {by}" if by is not None and by != holder else ""
    if holder is not None:
        return _decision("frees", "held by")(fields) + asked
    return f"releases{_subject(fields)}"


_WHAT: Mapping[str, Callable[[Mapping[str, Any]], str]] = {
    "lock.request": lambda f: (
        _plain(f) if f.get("kind") in ("send", "receive") else f"requests{_subject(f)}"
    ),
    "lock.grant": lambda f: (
        _decision("grants", "to")(f) if f.get("lock.holder") is not None else f"enters{_subject(f)}"
    ),
    "lock.keep": lambda f: (
        _decision("leaves", "to")(f) if f.get("lock.holder") is not None else f"holds{_subject(f)}"
    ),
    "lock.lack": lambda f: f"does not hold{_subject(f) or ' the lock'}",
    "lock.extend": _decision("extends", "of"),
    "lock.release": _release,
    "lock.expire": lambda f: (
        _decision("ends the lease on", "of")(f)
        if f.get("lock.holder") is not None
        else f"no longer holds{_subject(f)}"
    ),
    "lock.refuse": _decision("refuses", "to"),
    "lock.acquire": lambda f: f"holds{_subject(f)}{_lease(f)}",
    "lock.renew": lambda f: f"renews{_subject(f)}{_lease(f)}",
    "lock.leave": lambda f: f"releases{_subject(f)}",
    "lock.lapse": lambda f: (
        f"sees its lease expire{' on' if f.get('lock.name') is not None else ''}{_subject(f)}"
    ),
    "lock.accept": lambda f: (
        f"accepts a write{' for' if f.get('lock.name') is not None else ''}{_subject(f)}"
    ),
    "lock.reject": lambda f: f"rejects a write{_subject(f)}",
    "lock.lead": lambda f: f"leads epoch {f.get('lock.epoch', '?')}",
    "lock.crash": lambda f: "crashes",
    "lock.restart": lambda f: "restarts",
}

EXPECTED = (
    # An extension is matched with an expiry by these fields.
    Expected(("lock.name", "lock.holder", "lock.token"), ("lock.extend", "lock.expire")),
    name_with("lock.name", "lock.holder", "lock.token", "lock.timestamp"),
)

_HOLD = {"lock": "lock.name", "holder": "lock.holder", "token": "lock.token"}
VERBS = {
    "request": Verb({"name": "lock.request"}, {"lock": "lock.name", "holder": "lock.holder"}),
    "grant": Verb({"name": "lock.grant"}, _HOLD | {"outcome": "outcome"}, compares=True),
    "release": Verb({"name": "lock.release"}, _HOLD),
}
EVIDENCE: Evidence = {
    "lock.mutual-exclusion": ("grant|lock.grant",),
    "lock.fencing": ("grant token",),
    "lock.owner-release": ("release", "grant", MORE),
}

LEASE_END = "lock.lease_end_ms"
"""Not recorded, but derived for display: when a lease ends, counted from the start of the run."""
_TERMS = ("({lock.mode})", "token {lock.token}", f"until {{{LEASE_END}}} ms")
STATE = State(
    "Locks",
    (
        Variable("led epoch", latest("lock.epoch", "lock.lead"), NOTHING, is_keyed=False),
        Variable("accepted token", latest("lock.token", "lock.accept"), NOTHING),
    ),
    (
        Collection(
            "granted",
            added_at=("lock.grant", "lock.keep", "lock.extend"),
            removed_at=("lock.release", "lock.expire", "lock.lack"),
            identity=("lock.name", "lock.holder"),
            label=("{lock.name}", "to {lock.holder}", *_TERMS),
            cleared_at=("lock.lead",),
            is_volatile=True,
        ),
        Collection(
            "holds",
            added_at=("lock.acquire", "lock.renew"),
            removed_at=("lock.leave", "lock.lapse", "lock.lack", "lock.release"),
            identity=("lock.name",),
            label=("{lock.name}", *_TERMS),
            is_volatile=True,
        ),
    ),
    key="lock.name",
    key_word="lock",
)

VOCABULARY = Vocabulary(
    domain="lock",
    summary="Locks: grants, leases, fencing tokens",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    verbs=VERBS,
    evidence=EVIDENCE,
    expected=EXPECTED,
    state=STATE,
    shared=("lock.name",),
)
