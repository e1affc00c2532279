"""Replicated state machines (Schneider 1990).

Commands are applied in order to replicas of one deterministic machine.

Any replicated log may add these fields to its own events, such as an apply in Raft or a slot in
Multi-Paxos. An event with `smr.command` applies a command, whatever its name is.
"""

from collections.abc import Callable, Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import SORT, Expected
from tracekit.vocabulary.state import NOTHING, Assignment, State, Variable, latest
from tracekit.vocabulary.verbs import MORE, Evidence, Verb

UNNAMED = "(not logged)"
"""The command of a line that gives only a range of indexes."""
OF_TERM = "an entry of term "
"""How the command begins if a line gives only the entry's term."""

FIELDS = (
    Field(
        "smr.machine",
        Type.TEXT_OR_INT,
        "The state machine that the event is about, if processes replicate several (shards, "
        "groups, partitions), each with its own indexes. If absent, there is only one. "
        "A crash or restart without it applies to all machines of the process.",
    ),
    Field(
        "smr.index",
        Type.INT,
        "The index (slot) of the last command in the machine's state after the event. "
        "The first command is 1, and 0 is the initial state. "
        "With smr.command, it is the index at which that command is applied. "
        "Every command has its own index, including no-ops and each command of a batch.",
    ),
    Field(
        "smr.command",
        Type.TEXT,
        "The command that the event applies, or its digest. "
        "Equal commands must have equal digests.",
    ),
    Field(
        "smr.batch_size",
        Type.INT,
        "How many commands the event applies. smr.index is then the last of them, and smr.command "
        "stands for all. The default is 1, and 0 marks a range that runs backward.",
    ),
    Field(
        "smr.request",
        Type.TEXT,
        "The client's request that the command carries out, unique in the trace. "
        "If absent, the command is a no-op.",
    ),
    Field(
        "smr.executed",
        Type.BOOL,
        "Whether the command was executed. False if the machine recognized the request and only "
        "repeated its response. The default is true.",
    ),
    Field(
        "smr.state",
        Type.TEXT_OR_INT,
        "Digest of the machine's state after the event. Equal states must have equal digests.",
    ),
)

EVENTS = {
    "smr.init": "The machine starts in its initial state.",
    "smr.restart": (
        "The machine restarts from its persisted state, which is the state after smr.index (kind "
        "restart)."
    ),
    "smr.install": (
        "The machine installs another replica's state, which is the state after smr.index."
    ),
    "smr.crash": "The machine stops (kind crash).",
    "smr.apply": "One command is applied.",
    "smr.checkpoint": "The state is persisted.",
    "smr.client_request": "A client's request arrives or is sent.",
    "smr.client_response": "The response to a client is sent or arrives.",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``applies command 8: write k1 4 (c1 #2)``."""
    what = _WHAT.get(name)
    return what(fields) if what else name.removeprefix("smr.").replace("_", " ")


def _sent(fields: Mapping[str, Any], what: str) -> str:
    verb, way = ("sends", "to") if fields.get("kind") == "send" else ("receives", "from")
    return f"{verb} {what} {way} {fields.get('peer', '?')}"


def _apply(fields: Mapping[str, Any]) -> str:
    machine = f" of machine {fields['smr.machine']}" if "smr.machine" in fields else ""
    known = ", which it has already executed" if fields.get("smr.executed") is False else ""
    index = fields.get("smr.index", "?")
    size = fields.get("smr.batch_size")
    what = f"command {index}"
    if isinstance(index, int) and isinstance(size, int) and size > 1:
        what = f"commands {index - size + 1} to {index}"
    command = fields.get("smr.command", "?")
    named = "" if command == UNNAMED else f": {command}"
    return f"applies {what}{machine}{named}{known}"


_WHAT: Mapping[str, Callable[[Mapping[str, Any]], str]] = {
    "smr.init": lambda f: "starts in the initial state",
    "smr.restart": lambda f: f"restarts with the state after command {f.get('smr.index', '?')}",
    "smr.install": lambda f: f"installs the state after command {f.get('smr.index', '?')}",
    "smr.crash": lambda f: "crashes",
    "smr.apply": _apply,
    "smr.checkpoint": lambda f: f"persists the state after command {f.get('smr.index', '?')}",
    "smr.client_request": lambda f: _sent(f, "request"),
    "smr.client_response": lambda f: _sent(f, "response"),
}

EXPECTED = (
    # States may be recorded only now and then, and a command without a request is a no-op.
    Expected(("smr.command", "smr.index"), ("smr.apply",), always=True),
    Expected(("smr.command",), ("*",), having=("smr.index",), like=SORT),
    Expected(("smr.index",), ("smr.install",), like=SORT),
    Expected(("smr.state",), ("smr.checkpoint",)),
)

_APPLIED = {
    "index": "smr.index",
    "command": "smr.command",
    "term": "entry_term",
    "group": "smr.machine",
}
VERBS = {"apply": Verb({"name": "smr.apply"}, _APPLIED, ("index", "command|term"), compares=True)}
EVIDENCE: Evidence = {
    "smr.slot-agreement": ("apply command|entry_term|smr.command",),
    "smr.prefix": ("apply", MORE),
}

_COMMAND = (Assignment("smr.command"), Assignment(at=("smr.install",)))
STATE = State(
    "State machines",
    (
        Variable("index", latest("smr.index"), is_volatile=True),
        Variable("last command", _COMMAND, NOTHING, is_volatile=True),
        Variable("state", latest("smr.state"), is_volatile=True, within="smr.index"),
    ),
    key="smr.machine",
    key_word="machine",
)

VOCABULARY = Vocabulary(
    domain="smr",
    summary="Replicated state machines: commands applied, states after them",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    verbs=VERBS,
    evidence=EVIDENCE,
    progress="smr.index",
    expected=EXPECTED,
    state=STATE,
)
