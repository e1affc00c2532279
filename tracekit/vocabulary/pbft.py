"""PBFT (Castro & Liskov, "Practical Byzantine Fault Tolerance", OSDI 1999) and its descendants.

The events cover views, the three phases and checkpoints. Byzantine replicas are declared by the run
or by `fault.byzantine` events, and the rules apply to all other replicas.
"""

from collections.abc import Callable, Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import Expected, name_with
from tracekit.vocabulary.state import NOTHING, Assignment, State, Variable, latest
from tracekit.vocabulary.verbs import MORE, Evidence, Verb

FIELDS = (
    Field(
        "pbft.view",
        Type.INT,
        "The view that the event is about, or that the replica enters or wants to enter.",
    ),
    Field(
        "pbft.sequence",
        Type.INT,
        "The request's sequence number. For a checkpoint, that of the last request in it.",
    ),
    Field(
        "pbft.digest",
        Type.TEXT_OR_INT,
        "The digest of the request or batch that has the sequence number, or the request itself. "
        "Equal requests must have equal digests. The null request has a digest too.",
    ),
    Field("pbft.client", Type.TEXT, "The client that signed the request."),
    Field("pbft.state", Type.TEXT_OR_INT, "Digest of the state in a checkpoint."),
    Field(
        "pbft.signers",
        Type.TEXTS,
        "The replicas whose signed messages form the proof: checkpoint messages for a stable "
        "checkpoint, or view-change messages for a new view.",
    ),
    Field(
        "pbft.stable",
        Type.INT,
        "In a view change, the last stable checkpoint. "
        "In a new view, the latest of those reported.",
    ),
    Field(
        "pbft.prepared_sequences",
        Type.VECTOR,
        "In a view change, the sequence numbers for which requests were prepared. In a new view, "
        "those of all the view changes that it is based on, with one entry for each.",
    ),
    Field("pbft.prepared_views", Type.VECTOR, "The views in which they were prepared."),
    Field("pbft.prepared_digests", Type.TEXTS, "The digests of these requests."),
    Field(
        "pbft.new_sequences",
        Type.VECTOR,
        "In a new view, the sequence numbers that it begins with.",
    ),
    Field(
        "pbft.new_digests",
        Type.TEXTS,
        "The digests of the requests that the new view assigns to them.",
    ),
)

EVENTS = {
    "pbft.init": "A replica starts.",
    "pbft.restart": "The replica restarts from stable storage (kind restart).",
    "pbft.crash": "The replica stops (kind crash).",
    "pbft.request": "A client's request is sent or received. Replicas may forward it.",
    "pbft.pre_prepare": (
        "A pre-prepare, in which the primary assigns a sequence number to a request, "
        "is sent or received."
    ),
    "pbft.prepare": (
        "A backup's prepare is sent or received. It is an internal event if the receivers are not "
        "recorded."
    ),
    "pbft.commit": (
        "A commit, which says that the sender has prepared the request, is sent or received. "
        "It is an internal event if the receivers are not recorded."
    ),
    "pbft.execute": "The request is committed, and the replica executes it.",
    "pbft.reply": "The response to a client is sent or received.",
    "pbft.checkpoint": "The digest of a replica's state is sent or received.",
    "pbft.stable_checkpoint": (
        "The replica has the proof of a checkpoint, and discards older messages."
    ),
    "pbft.suspect": "The replica has timed out and wants a new view.",
    "pbft.view_change": "A request to enter a new view is sent or received.",
    "pbft.new_view": "The primary's announcement of a new view is sent or received.",
    "pbft.enter_view": "The replica takes part in the view from now on.",
    "pbft.status": "A replica that is not making progress reports its status.",
    "pbft.send_state": "A stable checkpoint is sent or received with its state.",
    "pbft.install_state": "The replica installs that state.",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``sends commit to n2: write k1 4, view 0, sequence 5``."""
    what = _WHAT.get(name)
    return what(fields) if what else name.removeprefix("pbft.").replace("_", " ")


def _sent(fields: Mapping[str, Any], what: str) -> str:
    if fields.get("kind") not in ("send", "receive"):
        return f"sends {what}"
    verb, way = ("sends", "to") if fields["kind"] == "send" else ("receives", "from")
    return f"{verb} {what} {way} {fields['peer']}" if "peer" in fields else f"{verb} {what}"


def _request(fields: Mapping[str, Any], *numbers: str) -> str:
    """Lists the digest and some numbers, as far as an event has them."""
    labels = {"pbft.digest": ""} | {f"pbft.{name}": f"{name} " for name in numbers}
    return ", ".join(f"{label}{fields[name]}" for name, label in labels.items() if name in fields)


def _phase(what: str) -> Callable[[Mapping[str, Any]], str]:
    return lambda f: f"{_sent(f, what)}: {_request(f, 'view', 'sequence')}".removesuffix(": ")


def _view(what: str) -> Callable[[Mapping[str, Any]], str]:
    return lambda f: f"{what} view {f.get('pbft.view', '?')}"


_WHAT: Mapping[str, Callable[[Mapping[str, Any]], str]] = {
    "pbft.init": lambda f: "starts",
    "pbft.restart": lambda f: "restarts",
    "pbft.crash": lambda f: "crashes",
    "pbft.request": lambda f: _sent(f, f"request {f.get('pbft.digest', '?')}"),
    "pbft.pre_prepare": _phase("pre-prepare"),
    "pbft.prepare": _phase("prepare"),
    "pbft.commit": _phase("commit"),
    "pbft.execute": lambda f: f"executes {_request(f, 'sequence') or 'a request'}",
    "pbft.reply": lambda f: _sent(f, "reply"),
    "pbft.checkpoint": lambda f: _sent(
        f, f"checkpoint {f.get('pbft.sequence', '?')}, state {f.get('pbft.state', '?')}"
    ),
    "pbft.stable_checkpoint": lambda f: f"checkpoint {f.get('pbft.sequence', '?')} is stable",
    "pbft.suspect": _view("times out, wants"),
    "pbft.view_change": lambda f: _sent(f, f"view change to view {f.get('pbft.view', '?')}"),
    "pbft.new_view": lambda f: _sent(f, f"new view {f.get('pbft.view', '?')}"),
    "pbft.enter_view": _view("enters"),
    "pbft.status": lambda f: _sent(f, "status"),
    "pbft.send_state": lambda f: _sent(f, f"the state of checkpoint {f.get('pbft.sequence', '?')}"),
    "pbft.install_state": lambda f: (
        f"installs the state after sequence {f.get('smr.index', f.get('pbft.sequence', '?'))}"
    ),
}

EXPECTED = (
    Expected(("pbft.sequence",), ("pbft.checkpoint", "pbft.stable_checkpoint"), always=True),
    Expected(("pbft.state",), ("pbft.checkpoint",)),
    name_with("pbft.sequence", "pbft.digest", "pbft.state"),
)

_VIEW = {"view": "pbft.view"}
_REQUEST = {**_VIEW, "sequence": "pbft.sequence", "digest": "pbft.digest"}


def _message(name: str, fields: Mapping[str, str], *needs: str) -> dict[str, Verb]:
    """Returns the verbs for sending and receiving a message."""
    event = f"pbft.{name.replace('-', '_')}"
    return {
        f"{kind}-{name}": Verb({"name": event, "kind": kind}, {"peer": "peer", **fields}, needs)
        for kind in ("send", "receive")
    }


VERBS = {
    **_message("pre-prepare", _REQUEST),
    **_message("prepare", _REQUEST),
    **_message("commit", _REQUEST),
    "execute": Verb({"name": "pbft.execute"}, _REQUEST, compares=True),
    **_message("view-change", _VIEW, "view"),
    **_message("new-view", _VIEW, "view"),
    "enter-view": Verb({"name": "pbft.enter_view"}, _VIEW, ("view",)),
    "install-state": Verb({"name": "pbft.install_state"}, {"sequence": "pbft.sequence"}),
}

_EXECUTES = "execute|pbft.execute"
EVIDENCE: Evidence = {
    "pbft.agreement": (_EXECUTES,),
    "pbft.execution-order": (_EXECUTES,),
    "pbft.committed-certificate": (_EXECUTES, "receive-commit"),
    "pbft.prepared-certificate": ("send-commit", "receive-prepare"),
    "pbft.view-change": ("send-new-view", "receive-view-change", MORE),
}

_ORDERING = ("pbft.pre_prepare", "pbft.prepare", "pbft.commit")
_PHASE = (
    Assignment(text="executed", at=("pbft.execute",)),
    Assignment(text="prepared", at=("pbft.commit",)),
    Assignment(text="pre-prepared", at=("pbft.pre_prepare", "pbft.prepare")),
)
_WANTED_VIEW = (
    *latest("pbft.view", "pbft.suspect", "pbft.view_change"),
    Assignment(text=NOTHING, at=("pbft.enter_view",)),
)
STATE = State(
    "PBFT",
    (
        Variable(
            "view",
            latest("pbft.view", "pbft.init", "pbft.restart", "pbft.enter_view", *_ORDERING),
            is_keyed=False,
        ),
        Variable("wants view", _WANTED_VIEW, NOTHING, is_keyed=False),
        Variable(
            "checkpoint", latest("pbft.sequence", "pbft.stable_checkpoint"), NOTHING, is_keyed=False
        ),
        Variable("phase", _PHASE, NOTHING, only_advances=True),
        Variable("request", latest("pbft.digest", *_ORDERING, "pbft.execute"), NOTHING),
    ),
    key="pbft.sequence",
    key_word="sequence",
)

VOCABULARY = Vocabulary(
    domain="pbft",
    summary="PBFT: requests ordered by replicas, some of which are Byzantine",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    verbs=VERBS,
    evidence=EVIDENCE,
    expected=EXPECTED,
    state=STATE,
    shared=("pbft.view", "pbft.sequence", "pbft.digest"),
)
