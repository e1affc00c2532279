"""The short verbs for the lines that implementations of Raft print."""

from collections.abc import Mapping
from dataclasses import replace

from tracekit.vocabulary.verbs import MORE, Evidence, Verb

ENTRY_TERM = "tracekit.entry_term"
ENTRY_COMMAND = "tracekit.entry_command"
"""The columns that hold a line's single entry, until it goes into the lists of its event."""

_GROUP = {"group": "raft.group"}
_STATE = {"term": "raft.term", **_GROUP}
_ENTRY = {"index": "raft.log_from", "command": ENTRY_COMMAND}
_SNAPSHOT = {"index": "raft.snapshot_index", "last_term": "raft.snapshot_term"}

# A thread may log a message after its server has moved on, so messages set no state.
_PEER = {"peer": "peer", **_GROUP}
_TERM = {"term": "raft.message_term"}
_LOG_END = {"last_index": "raft.message_index", "last_term": "raft.message_log_term"}
_ENTRIES = {
    "prev_index": "raft.message_index",
    "prev_term": "raft.message_log_term",
    "entries": "raft.message_entries",
}


def _become(role: str) -> Verb:
    constants = {"name": f"raft.become_{role}", "raft.role": role}
    return Verb(constants, _STATE, ("term",), compares=role == "leader")


def _send(request: str, fields: Mapping[str, str]) -> Verb:
    return Verb({"name": request, "kind": "send"}, {**_PEER, **_TERM, **fields})


def _accept(request: str, fields: Mapping[str, str], *effects: Verb) -> Verb:
    constants = {"name": f"{request}_response", "kind": "send", "raft.message_reject": False}
    response = Verb(constants, _PEER | _TERM)
    receipt = {"name": request, "kind": "receive"}
    return Verb(receipt, {**_PEER, **_TERM, **fields}, then=(*effects, response))


def _refuse(request: str, fields: Mapping[str, str]) -> Verb:
    """The term is only the response's, because the request may be of an earlier one."""
    constants = {"name": f"{request}_response", "kind": "send", "raft.message_reject": True}
    response = Verb(constants, _PEER | _TERM | {"reason": "raft.reason"})
    return Verb({"name": request, "kind": "receive"}, {**_PEER, **fields}, then=(response,))


_VOTE = Verb({"name": "raft.state"}, _STATE | {"candidate": "raft.vote"}, ("term", "candidate"))
_VOTE_FOR_PEER = replace(_VOTE, fields=_STATE | {"peer": "raft.vote"}, needs=("term", "peer"))
_NEW_STATE = Verb({"name": "smr.install"}, {"index": "smr.index", "group": "smr.machine"})

VERBS = {
    **{role: _become(role) for role in ("leader", "candidate", "follower")},
    "vote": _VOTE,
    "commit": Verb({"name": "raft.commit"}, _STATE | {"index": "raft.commit"}, ("index",)),
    "propose": Verb({"name": "raft.propose"}, _STATE | _ENTRY, ("index",), has_entry=True),
    "entry": Verb(
        {"name": "raft.store"},
        _GROUP | _ENTRY | {"term": ENTRY_TERM, "entry_term": ENTRY_TERM},
        ("index",),
        has_entry=True,
    ),
    "truncate": Verb(
        {"name": "raft.state", "raft.entry_terms": []},
        _STATE | {"index": "raft.log_from", "last_index": "raft.last_index"},
        ("index|last_index",),
    ),
    "compact": Verb({"name": "raft.take_snapshot"}, _STATE | _SNAPSHOT, ("index",)),
    "install": Verb({"name": "raft.state"}, _STATE | _SNAPSHOT, ("index",), then=(_NEW_STATE,)),
    "request-vote": _send("raft.request_vote", _LOG_END),
    "grant-vote": _accept("raft.request_vote", _LOG_END, _VOTE_FOR_PEER),
    "deny-vote": _refuse("raft.request_vote", _LOG_END),
    "send-entries": _send("raft.append_entries", _ENTRIES),
    "accept-entries": _accept("raft.append_entries", _ENTRIES),
    "reject-entries": _refuse("raft.append_entries", _ENTRIES),
}

_WRITES = "entry|propose"
EVIDENCE: Evidence = {
    "raft.election-safety": ("leader|raft.become_leader",),
    "raft.one-vote-per-term": ("vote|raft.vote",),
    "raft.leader-quorum": ("leader", "vote|grant-vote", MORE),
    "raft.term-monotonic": ("follower|raft.term",),
    "raft.commit-index-monotonic": ("commit|raft.commit",),
    "raft.state-machine-safety": (
        f"raft.apply|{_WRITES}",
        "raft.apply_index|commit|apply",
        "raft.apply_index?",
    ),
    "raft.log-matching": (_WRITES, MORE),
    "raft.truncate-on-conflict": ("truncate", MORE),
    "raft.leader-append-only": (_WRITES, "leader", MORE),
    "raft.vote-up-to-date": (_WRITES, "vote|grant-vote", MORE),
    "raft.commit-stability": (f"{_WRITES}|truncate", "commit", MORE),
    "raft.commit-current-term": (_WRITES, "commit", "leader", MORE),
    "raft.commit-quorum": ("entry", "commit", "leader", MORE),
    "raft.leader-completeness": (_WRITES, "commit", MORE),
    "raft.snapshot-safety": ("compact|install", MORE),
}
