"""Paxos (Lamport, "Paxos Made Simple", 2001): proposals, promises, acceptances and learned values.

A trace may hold many instances of consensus, either independent or the slots of a replicated state
machine. An acceptor's event carries its state *after* the event (`paxos.promised`,
`paxos.accepted_ballot`, `paxos.accepted_value`). If only messages are recorded, the promise or
acceptance that it sends stands for its step.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any

from tracekit.english.absence import NIL_WORDS
from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import SORT, Expected, name_with
from tracekit.vocabulary.state import NOTHING, State, Variable, latest
from tracekit.vocabulary.verbs import MORE, Evidence, Verb

BALLOT = (
    r"""[A-Za-z]*[\[(<{] ?-?\d+[,;:. ] ?["']?[\w.:-]*["']? ?[\])>}]"""
    r"""|["'\[(<]-?\d+(?:[.,:_-] ?[\w-]+)?["'\])>]"""
    r"|-?\d+(?:[.:_-][A-Za-z]*[_-]?\d+(?:\.\d+)*|\.[A-Za-z]+)?"
    r"|<nil>|(?i:none|null|nil|undefined)"
)
"""Matches a ballot in a line, or what programs print if there is none."""
_BRACKETS = re.compile(r"""^[A-Za-z]*[\[(<{]|[\])>}]$|["']""")
_PARTS = re.compile(r"(\d{1,19})(?:\s*[\s.,;:_-]\s*(?!\d+\.\d+$)([\w.:-]*))?")


def is_no_ballot(text: str) -> bool:
    """Whether a string stands for the lack of a ballot, as ``-1.-1`` and ``None`` do."""
    bare = _BRACKETS.sub("", text).strip().lower()
    return bare in NIL_WORDS or re.match(r"-\d", bare) is not None


def split_ballot(text: str) -> tuple[int, str] | None:
    """Returns a ballot's round and its proposer, which a whole number lacks, or else None."""
    parts = _PARTS.fullmatch(_BRACKETS.sub("", text).strip())
    if parts is None or int(parts[1]) >= 2**63:
        return None
    return int(parts[1]), parts[2] or ""


def _ballot_field(name: str, meaning: str) -> Field:
    return Field(name, Type.TEXT_OR_INT, meaning, is_ballot=True)


FIELDS = (
    Field(
        "paxos.instance",
        Type.TEXT_OR_INT,
        "The consensus instance (slot) that the event is about. "
        "If absent, the event is about all instances, like a promise for a whole sequence of "
        "slots, or there is only one.",
    ),
    _ballot_field(
        "paxos.ballot",
        "The proposal number (ballot) that is started or that the message is about. "
        "Every ballot is a whole number, or a pair of round and proposer such as `1.8` or "
        "`(1, 8)`, compared in that order.",
    ),
    Field(
        "paxos.value",
        Type.TEXT_OR_INT,
        "The value that is submitted, proposed, accepted or learned, or its digest.",
    ),
    _ballot_field(
        "paxos.promised",
        "The highest ballot that an acceptor has promised, after the event.",
    ),
    _ballot_field(
        "paxos.accepted_ballot",
        "The ballot of the last proposal that an acceptor has accepted, after the event. Omit it, "
        "rather than recording 0 or -1, if there is none or it is not known.",
    ),
    Field("paxos.accepted_value", Type.TEXT_OR_INT, "The value of that proposal."),
    _ballot_field(
        "paxos.last_ballot",
        "In a promise, the highest ballot that the acceptor reports having accepted. If absent, "
        "there is none.",
    ),
    Field("paxos.last_value", Type.TEXT_OR_INT, "In a promise, the value of that proposal."),
    Field(
        "paxos.reports",
        Type.INT,
        "In a promise for many instances, the number of instances for which it reports a proposal.",
    ),
    _ballot_field(
        "paxos.message_promised",
        "In a refusal, the ballot that the acceptor has promised instead.",
    ),
    Field(
        "paxos.acceptors",
        Type.TEXTS,
        "All acceptors. Every event that records them must list the same ones. If never recorded, "
        "there are as many as the run's n. Without n, they are the processes that promise or "
        "accept.",
    ),
)
BALLOTS = tuple(field.name for field in FIELDS if field.is_ballot)

EVENTS = {
    "paxos.init": "A process starts. The event lists the acceptors.",
    "paxos.restart": "The process restarts from stable storage (kind restart).",
    "paxos.crash": "The process stops (kind crash).",
    "paxos.submit": (
        "A value is submitted for an instance, by a client or by a leader that fills a gap. "
        "Only such values may be chosen."
    ),
    "paxos.start_ballot": (
        "A proposer begins phase 1 with a ballot (internal). Record it once per ballot."
    ),
    "paxos.prepare": (
        "Phase 1a: a prepare request is sent or received. "
        "The receive carries the acceptor's new state."
    ),
    "paxos.promise": "Phase 1b: a promise is sent or received.",
    "paxos.lead": (
        "The proposer has promises from a majority for all instances, and leads (internal)."
    ),
    "paxos.accept": (
        "Phase 2a: an accept request is sent or received. "
        "The receive carries the acceptor's new state."
    ),
    "paxos.accepted": (
        "Phase 2b: an acceptor reports that it accepted a proposal (sent, received or internal)."
    ),
    "paxos.refusal": (
        "An acceptor reports that it ignores a request because it has promised a higher ballot."
    ),
    "paxos.learn": "The process learns that a value is chosen (internal).",
    "paxos.chosen": "A notice that a value is chosen is sent or received.",
    "paxos.answer": (
        "A proposer's response to a client, with the chosen value, is sent or received."
    ),
    "paxos.heartbeat": "The leader reports that it is alive.",
    "paxos.catch_up": "A process asks for the chosen values that it has not learned.",
    "paxos.missed": "The response to a catch-up request, with the chosen values.",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``accepts 7 x from n1, instance 3``."""
    what = _WHAT.get(name)
    words = what(fields) if what else name.removeprefix("paxos.").replace("_", " ")
    if fields.get("paxos.instance") is None:
        return words
    return f"{words}, instance {fields['paxos.instance']}"


def _sent(fields: Mapping[str, Any], what: str) -> str:
    verb, way = ("sends", "to") if fields.get("kind") == "send" else ("receives", "from")
    if fields.get("kind") == "internal":
        return what
    return f"{verb} {what} {way} {fields.get('peer', '?')}"


def _proposal(fields: Mapping[str, Any]) -> str:
    return f"ballot {fields.get('paxos.ballot', '?')}" + _value(fields, "paxos.value")


def _value(fields: Mapping[str, Any], name: str) -> str:
    return "" if fields.get(name) is None else f" with {fields[name]}"


def _prepare(fields: Mapping[str, Any]) -> str:
    promised = fields.get("paxos.promised")
    if promised is None or fields.get("kind") != "receive":
        answer = ""
    else:
        answer = f", has promised {promised}"
    return _sent(fields, f"prepare request, ballot {fields.get('paxos.ballot', '?')}") + answer


def _promise(fields: Mapping[str, Any]) -> str:
    last = fields.get("paxos.last_ballot")
    count = fields.get("paxos.reports")
    if last is None or is_no_ballot(str(last)):
        report = ""
    else:
        report = f", accepted ballot {last}{_value(fields, 'paxos.last_value')} before"
    report = f", reports {count} proposals" if count else report
    if fields.get("kind") == "internal":
        return f"promises ballot {fields.get('paxos.ballot', '?')}{report}"
    return _sent(fields, f"promise for ballot {fields.get('paxos.ballot', '?')}") + report


def _accept(fields: Mapping[str, Any]) -> str:
    ballot = fields.get("paxos.accepted_ballot")
    accepts = ", accepts it" if ballot is not None and ballot == fields.get("paxos.ballot") else ""
    return _sent(fields, f"accept request, {_proposal(fields)}") + accepts


_WHAT: Mapping[str, Callable[[Mapping[str, Any]], str]] = {
    "paxos.init": lambda f: "starts",
    "paxos.restart": lambda f: "restarts",
    "paxos.crash": lambda f: "crashes",
    "paxos.submit": lambda f: f"submits {f.get('paxos.value', '?')}",
    "paxos.start_ballot": lambda f: f"starts ballot {f.get('paxos.ballot', '?')}",
    "paxos.lead": lambda f: f"leads, ballot {f.get('paxos.ballot', '?')}",
    "paxos.prepare": _prepare,
    "paxos.promise": _promise,
    "paxos.accept": _accept,
    "paxos.accepted": lambda f: (
        _sent(f, f"acceptance of {_proposal(f)}")
        if f.get("kind") in ("send", "receive")
        else f"accepts {_proposal(f)}"
    ),
    "paxos.refusal": lambda f: _sent(
        f,
        f"refusal of ballot {f.get('paxos.ballot', '?')}, promised "
        f"{f.get('paxos.message_promised', '?')}",
    ),
    "paxos.learn": lambda f: f"learns that {f.get('paxos.value', '?')} is chosen",
    "paxos.chosen": lambda f: _sent(f, f"notice that {f.get('paxos.value', '?')} is chosen"),
    "paxos.answer": lambda f: _sent(f, "answer"),
    "paxos.heartbeat": lambda f: _sent(f, "heartbeat"),
    "paxos.catch_up": lambda f: _sent(f, "request for chosen values"),
    "paxos.missed": lambda f: _sent(f, "chosen values"),
}

EXPECTED = (
    Expected(
        ("paxos.ballot",),
        ("paxos.start_ballot", "paxos.prepare", "paxos.promise", "paxos.accept", "paxos.accepted"),
        like=SORT,
    ),
    Expected(
        ("paxos.value", "paxos.instance"),
        ("paxos.accept", "paxos.accepted", "paxos.learn"),
        like=SORT,
    ),
    Expected(("paxos.accepted_value",), having=("paxos.accepted_ballot",)),
    Expected(("paxos.accepted_ballot",), having=("paxos.accepted_value",)),
    name_with("paxos.ballot", "paxos.value"),
)


def _verb(event: str, kind: str, needed: str, *optional: str) -> Verb:
    fields = {name: f"paxos.{name}" for name in (needed, *optional, "instance", "acceptors")}
    constants = {"name": f"paxos.{event}", "kind": kind}
    compares = event in ("accepted", "learn")
    return Verb(constants, fields | {"peer": "peer"}, (needed,), compares=compares)


VERBS = {
    # It is not `start_ballot`, because a proposer may print a line for each acceptor.
    "prepare": _verb("prepare", "send", "ballot"),
    "promise": _verb("promise", "internal", "ballot", "last_ballot", "last_value"),
    "send-accept": _verb("accept", "send", "ballot", "value"),
    "accept": _verb("accepted", "internal", "ballot", "value"),
    "learn": _verb("learn", "internal", "value", "ballot"),
}

_ACCEPTS = "accept|paxos.accepted"
_PROMISES = "promise|paxos.promise|paxos.promised"
EVIDENCE: Evidence = {
    "paxos.agreement": (f"learn|paxos.learn|{_ACCEPTS}", "learn|paxos.learn|paxos.accepted?"),
    "paxos.promise-monotonic": (_PROMISES,),
    "paxos.value-choice": (_ACCEPTS, MORE),
    "paxos.quorum": (
        f"{_ACCEPTS}|send-accept|paxos.accept",
        f"learn|paxos.learn|{_PROMISES}",
        MORE,
    ),
    "paxos.unique-ballot": ("prepare|send-accept|accept", MORE),
}

_PROMISED = latest("paxos.promised") + latest("paxos.ballot", "paxos.promise")
_ACCEPTED = latest("paxos.accepted_ballot") + latest("paxos.ballot", "paxos.accepted")
_VALUE = latest("paxos.accepted_value") + latest("paxos.value", "paxos.accepted")
STATE = State(
    "Paxos",
    (
        Variable("promised", _PROMISED, NOTHING),
        Variable("accepted", _ACCEPTED, NOTHING),
        Variable("value", _VALUE, NOTHING),
        Variable("learned", latest("paxos.value", "paxos.learn"), NOTHING),
    ),
    key="paxos.instance",
    key_word="instance",
)

VOCABULARY = Vocabulary(
    domain="paxos",
    summary="Paxos: ballots, promises, acceptances, chosen values",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    verbs=VERBS,
    evidence=EVIDENCE,
    expected=EXPECTED,
    state=STATE,
    shared=("paxos.instance", "paxos.ballot", "paxos.value"),
)
