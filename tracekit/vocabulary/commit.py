"""Atomic commitment: any protocol that decides transactions by votes.

This includes two-phase commit and three-phase commit.

A process records its vote, that it is committable, and its decision at the event that makes the
change. A receive and its immediate effects are one event.

See Bernstein, Hadzilacos & Goodman 1987, "Concurrency Control and Recovery in Database Systems",
chapter 7.
"""

from collections.abc import Callable, Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import SORT, Expected
from tracekit.vocabulary.state import NOTHING, State, Variable, latest
from tracekit.vocabulary.verbs import MORE, Evidence, Verb

FIELDS = (
    Field("commit.txn", Type.TEXT_OR_INT, "The transaction that the event is about."),
    Field(
        "commit.participants",
        Type.TEXTS,
        "Every process that votes on the transaction, including the coordinator if it votes. "
        "Record it at any event of the transaction, ideally the first.",
    ),
    Field("commit.vote", Type.TEXT, "The vote that the process casts at this event: yes or no."),
    Field(
        "commit.committable",
        Type.BOOL,
        "True if the process becomes committable at this event: it has learned that all voted "
        "yes, but has not decided yet. In three-phase commit, this is the receipt of a pre-commit.",
    ),
    Field(
        "commit.decision",
        Type.TEXT,
        "The decision that the process reaches at this event: commit or abort. "
        "A no vote is not a decision, and neither is the outcome that a client is told.",
    ),
    Field(
        "commit.held",
        Type.TEXTS,
        "The locks, keys or rows that the process holds for the transaction from its vote until "
        "its decision.",
    ),
    Field(
        "commit.reason",
        Type.TEXT,
        "The reason for a no vote, or for a decision that did not follow from the votes.",
    ),
    Field("commit.message_vote", Type.TEXT, "The vote in a message: yes or no."),
    Field("commit.message_decision", Type.TEXT, "The decision in a message: commit or abort."),
    Field(
        "commit.message_state",
        Type.TEXT,
        "The sender's state in a message: aborted, uncertain, committable or committed.",
    ),
    Field(
        "commit.message_recovering",
        Type.BOOL,
        "Whether the sender has crashed since it voted, and therefore takes no part in elections.",
    ),
)

EVENTS = {
    "commit.init": "A participant starts.",
    "commit.restart": "The process restarts and reads its log (kind restart).",
    "commit.crash": "The process stops (kind crash).",
    "commit.request": (
        "A client's request for a transaction is sent, or is received by its coordinator."
    ),
    "commit.begin": (
        "The coordinator begins the transaction, with its participants and its own vote."
    ),
    "commit.vote_request": (
        "A vote request is sent or received. The receive carries the resulting vote."
    ),
    "commit.vote": "A vote is sent or received.",
    "commit.pre_commit": (
        "A pre-commit, which says that all voted yes, is sent or received. "
        "The receive carries the resulting state. As an internal event, "
        "the coordinator itself becomes committable."
    ),
    "commit.pre_commit_ack": "The receipt of a pre-commit is acknowledged.",
    "commit.decide": "The process decides on its own, without being told the decision (internal).",
    "commit.decision": (
        "A decision is sent or received. The receive carries the resulting decision."
    ),
    "commit.ack": "The receipt of a decision is acknowledged.",
    "commit.terminate": (
        "The process has timed out or restarted, and begins the termination protocol."
    ),
    "commit.decision_request": "The process asks another one for the decision.",
    "commit.decision_response": (
        "The response to a decision request: a decision, or else the responder's state."
    ),
    "commit.elected": "The receiver is told that it is the new coordinator of the transaction.",
    "commit.state_request": "A new coordinator asks for the state of the transaction.",
    "commit.state_response": "The response to a state request.",
    "commit.outcome": "The client is told the outcome of its transaction.",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event.

    Examples are ``votes yes on t7, holding k1, k2`` and ``receives the decision commit from n1,
    commits t7``.
    """
    what = _WHAT.get(name)
    words = [what(fields) if what else name.removeprefix("commit.").replace("_", " ")]
    txn = fields.get("commit.txn")
    if txn is not None:
        words += _done(fields, txn) or [str(txn)]
    if fields.get("commit.held"):
        words.append(f"holding {', '.join(map(str, fields['commit.held'][:4]))}")
    if fields.get("commit.reason"):
        words.append(f"because: {fields['commit.reason']}")
    if fields.get("message") is not None:
        words.append(f"message {fields['message']}")
    return ", ".join(word for word in words if word)


def _done(fields: Mapping[str, Any], txn: Any) -> list[str]:
    """Describes what the process does about the transaction."""
    done = []
    vote = fields.get("commit.vote")
    decision = fields.get("commit.decision")
    if vote:
        done.append(f"votes {vote} on {txn}")
    if fields.get("commit.committable"):
        done.append(f"is committable for {txn}")
    if decision:
        done.append(
            {"commit": "commits", "abort": "aborts"}.get(str(decision), f"decides {decision} on")
            + f" {txn}"
        )
    return done


def _sent(fields: Mapping[str, Any], what: str) -> str:
    verb, way = ("sends", "to") if fields.get("kind") == "send" else ("receives", "from")
    return f"{verb} {what} {way} {fields.get('peer', '?')}"


def _answer(fields: Mapping[str, Any]) -> str:
    content = fields.get("commit.message_decision") or fields.get("commit.message_state")
    return _sent(fields, f"the response {content}" if content else "a response")


_WHAT: Mapping[str, Callable[[Mapping[str, Any]], str]] = {
    "commit.init": lambda f: "starts",
    "commit.restart": lambda f: "restarts",
    "commit.crash": lambda f: "crashes",
    "commit.request": lambda f: _sent(f, "a request"),
    "commit.begin": lambda f: (
        f"begins, asking {', '.join(map(str, f.get('commit.participants') or ['?']))}"
    ),
    "commit.vote_request": lambda f: _sent(f, "a vote request"),
    "commit.vote": lambda f: _sent(f, f"the vote {f.get('commit.message_vote', '?')}"),
    "commit.pre_commit": lambda f: (
        _sent(f, "a pre-commit") if f.get("kind") in ("send", "receive") else ""
    ),
    "commit.pre_commit_ack": lambda f: _sent(f, "the acknowledgment of a pre-commit"),
    "commit.decide": lambda f: "",
    "commit.decision": lambda f: _sent(f, f"the decision {f.get('commit.message_decision', '?')}"),
    "commit.ack": lambda f: _sent(f, "the acknowledgment of a decision"),
    "commit.terminate": lambda f: "does not know the decision and begins the termination protocol",
    "commit.decision_request": lambda f: _sent(f, "a request for the decision"),
    "commit.decision_response": _answer,
    "commit.elected": lambda f: _sent(f, "notice of the election"),
    "commit.state_request": lambda f: _sent(f, "a request for the state"),
    "commit.state_response": _answer,
    "commit.outcome": lambda f: _sent(f, f"the outcome {f.get('commit.message_decision', '?')}"),
}

EXPECTED = (
    # The other events of a decision may repeat one that the process has reached already.
    Expected(("commit.decision",), ("commit.decide",), always=True),
    Expected(("commit.vote",), ("commit.vote",), like=SORT),
)

_TRANSACTION = {"txn": "commit.txn"}
VERBS = {
    "prepared": Verb({"commit.vote": "yes"}, _TRANSACTION),
    "refused": Verb({"commit.vote": "no"}, _TRANSACTION),
    "committed": Verb({"commit.decision": "commit"}, _TRANSACTION, compares=True),
    "aborted": Verb({"commit.decision": "abort"}, _TRANSACTION, compares=True),
}
EVIDENCE: Evidence = {
    "atomic-commit.agreement": ("committed|commit.decision",),
    "atomic-commit.irrevocable": ("committed|commit.decision",),
    "atomic-commit.one-vote": ("prepared|commit.vote",),
    "atomic-commit.validity": ("prepared|commit.vote", "committed|commit.decision"),
    "atomic-commit.termination": ("prepared", "committed", "aborted", MORE),
}

STATE = State(
    "Atomic commit",
    (
        Variable("vote", latest("commit.vote"), NOTHING),
        Variable("committable", latest("commit.committable"), NOTHING),
        Variable("decision", latest("commit.decision"), NOTHING),
    ),
    key="commit.txn",
    key_word="transaction",
)

VOCABULARY = Vocabulary(
    domain="commit",
    summary="Atomic commitment: votes, pre-commits, decisions, termination and recovery",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    verbs=VERBS,
    evidence=EVIDENCE,
    expected=EXPECTED,
    state=STATE,
    shared=("commit.txn",),
)
