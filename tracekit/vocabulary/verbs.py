"""Verbs: the short words with which people say what a log line means. These belong to no domain."""

from collections.abc import Mapping
from dataclasses import field
from typing import Any

from tracekit.base.immutable import immutable_value


@immutable_value
class Verb:
    """The event that a verb stands for.

    Attributes
    ----------
    constants: the columns that every such event has, with their values. The default kind is
        internal.
    fields: the column that each field goes to.
    needs: the fields that a line must give. ``a|b`` is either one.
    compares: whether its main rule compares processes, so that a single process cannot break it.
    has_entry: whether it writes one entry to a replicated log.
    then: the further events that the same line stands for, such as the response to a request.
    """

    constants: Mapping[str, Any] = field(default_factory=dict)
    fields: Mapping[str, str] = field(default_factory=dict)
    needs: tuple[str, ...] = ()
    compares: bool = False
    has_entry: bool = False
    then: tuple[Verb, ...] = ()


Evidence = Mapping[str, tuple[str, ...]]
"""By check, what makes it required: verbs, columns, or a verb with a field, as in ``send message``.

``a|b`` is either one. All must be described, and one of them must occur in the log.

``a?`` need not be described, but without it the check may stay undecided for lack of evidence.
"""
MORE = "?"
"""In `Evidence`, what no verb gives. A violation counts, but a lack of evidence blocks no pass."""

_MESSAGE = {"peer": "peer", "message": "message", "value": "snapshot.value"}
_CALL = {
    "f": "f",
    "key": "key",
    "value": "value",
    "old": "old",
    "request": "op",
    "txn": "transaction",
}
WHOLE_CALL = {
    "txn": "transaction",
    "key": "key",
    "value": "value",
    "old": "old",
    "result": "answer",
    "outcome": "outcome",
}
"""The fields of a verb such as `read`, whose line records a call together with its response."""
TRANSACTION_VERBS = {
    f"txn-{f}": Verb({"kind": "ok", "f": f}, {"txn": "transaction", "outcome": "outcome"})
    for f in ("begin", "commit", "abort")
}

VERBS = {
    **TRANSACTION_VERBS,
    "event": Verb(fields={"total": "snapshot.total"}),
    "send": Verb({"kind": "send"}, _MESSAGE),
    "receive": Verb({"kind": "receive"}, _MESSAGE | {"stamp": "carried.lamport"}),
    "call": Verb({"kind": "invoke"}, _CALL, needs=("f",)),
    "ok": Verb({"kind": "ok"}, _CALL | {"outcome": "outcome"}),
    **{kind: Verb({"kind": kind}, _CALL) for kind in ("fail", "info")},
    **{kind: Verb({"kind": kind}) for kind in ("crash", "restart")},
}

EVIDENCE: Evidence = {
    "clock.lamport": ("lamport",),
    "clock.vector": ("send vclock|receive vclock|event vclock",),
    "channel.delivery": ("receive message", "send message"),
    "consistency.linearizable": ("f",),
}
