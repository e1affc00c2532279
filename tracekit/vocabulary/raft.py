"""The vocabulary of Raft.

See Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm", extended version,
2014.

Any event of a Raft process may carry the process's state *after* the event (`raft.term`,
`raft.role`, ...) and the change that it made to the log (`raft.log_from`, `raft.entry_terms`, ...).
So a receive, the resulting state and the log change are one atomic event. A field that an event
lacks is unchanged or unrecorded.
"""

from collections.abc import Callable, Mapping
from typing import Any

from tracekit.base.words import count
from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Phase, Vocabulary
from tracekit.vocabulary.expected import SORT, Expected
from tracekit.vocabulary.raft_verbs import EVIDENCE, VERBS
from tracekit.vocabulary.state import NOTHING, Assignment, State, Variable, latest

BY_POSITION = "member-at-index-"
"""Begins a `raft.vote` that gives only the candidate's position in the configuration."""

INDEXES = (
    "raft.commit",
    "raft.last_index",
    "raft.log_from",
    "raft.log_known_from",
    "raft.snapshot_index",
    "raft.apply_index",
    "raft.message_index",
    "raft.message_commit",
)
"""The fields that hold the index of an entry."""

FIELDS = (
    Field("raft.term", Type.INT, "Current term after the event."),
    Field(
        "raft.role",
        Type.TEXT,
        "Role after the event: follower, pre-candidate, candidate, leader, learner.",
    ),
    Field(
        "raft.vote",
        Type.TEXT,
        "The candidate that the process has voted for in its term, after the event. "
        "Empty if there is none.",
    ),
    Field(
        "raft.leader",
        Type.TEXT,
        "The leader of the event's raft.term, as the process knows it. Empty if there is none.",
    ),
    Field(
        "raft.group",
        Type.TEXT_OR_INT,
        "The Raft group (region, range, shard) that the event is about. "
        "Each group is checked separately. If no event has it, there is one group. "
        "A start or crash without it applies to all groups of the process.",
    ),
    Field(
        "raft.cluster",
        Type.TEXT_OR_INT,
        "The id of the process's cluster. Record it at least once after each start. "
        "Clusters are checked separately.",
    ),
    Field(
        "raft.members",
        Type.TEXT,
        "Servers of the process's cluster, separated by commas or spaces. "
        "Unlike raft.voters, it only tells clusters apart.",
    ),
    Field(
        "raft.observed",
        Type.BOOL,
        "True if the process records its whole state after every step that changes it, "
        "and this is such an event. The step's messages may have left earlier. "
        "Recorder.raft_state sets it.",
    ),
    Field(
        "raft.next_indexes",
        Type.TEXT,
        "A leader's next index for each voter, separated by commas. It is shown, and not checked.",
    ),
    Field(
        "raft.lost",
        Type.TEXT,
        "At a restart that certainly lost a part of the last observed state, a sentence that says "
        "why.",
    ),
    Field("raft.commit", Type.INT, "Commit index after the event."),
    Field(
        "raft.last_index",
        Type.INT,
        "Index of the last entry of the log after the event, or 0 if the log is empty.",
    ),
    Field("raft.last_term", Type.INT, "Term of the last entry of the log after the event."),
    Field(
        "raft.log_from",
        Type.INT,
        "The first index that the event changed in the log, counting from 1. "
        "The listed entries replace all entries from this index on. "
        "With empty lists, those entries are removed.",
    ),
    Field(
        "raft.entry_terms",
        Type.VECTOR,
        "Terms of the entries written, from raft.log_from on; -1 if unknown.",
    ),
    Field(
        "raft.entry_digests",
        Type.TEXTS,
        "Digests of the commands of those entries. Equal commands must have equal digests.",
    ),
    Field(
        "raft.entry_configurations",
        Type.TEXTS,
        "The configurations among those entries, with one string per entry. "
        "A configuration lists its voters, separated by spaces. "
        "In joint consensus, ' / ' and the outgoing voters follow. "
        "Other entries have an empty string. If absent, no entry is a configuration.",
    ),
    Field(
        "raft.rollback",
        Type.BOOL,
        "True if the event removed entries under a system-specific rule that needs no conflict, "
        "as when CCF drops unsigned entries.",
    ),
    Field(
        "raft.log_known_from",
        Type.INT,
        "The log before this index is not recorded, so those entries exist but are unknown. "
        "Use it if recording started late, or for a snapshot whose raft.snapshot_term is not "
        "known.",
    ),
    Field(
        "raft.snapshot_index",
        Type.INT,
        "The last entry that is covered by the snapshot that the process takes or installs. "
        "If the log has this exact entry, it stays as it is, since compaction is not a log "
        "change. Otherwise the log ends at this index. "
        "If the log has the entry but later entries are discarded, "
        "also record raft.log_from with the next index and empty lists.",
    ),
    Field("raft.snapshot_term", Type.INT, "Term of the last entry that the snapshot includes."),
    Field(
        "raft.snapshot_digest",
        Type.TEXT,
        "Digest of the state machine in the snapshot. Equal states must have equal digests on all "
        "servers.",
    ),
    Field("raft.apply_index", Type.INT, "The entry that the event applied to the state machine."),
    Field("raft.apply_term", Type.INT, "Term of the entry applied."),
    Field("raft.apply_digest", Type.TEXT, "Digest of the command applied."),
    Field(
        "raft.voters",
        Type.TEXTS,
        "Voting members of the configuration that the process uses after the event. "
        "If never recorded, all processes with Raft events.",
    ),
    Field(
        "raft.voters_outgoing",
        Type.TEXTS,
        "In joint consensus, the voters of the outgoing configuration. "
        "Record it at every event that has raft.voters. "
        "Outside joint consensus it is empty or absent.",
    ),
    Field(
        "raft.effective",
        Type.TEXT,
        "When a configuration takes effect: append (once it is in the log, "
        "as in the paper) or apply (once it is applied, as in etcd). Record it at any event, "
        "always with the same value. If never recorded, either is allowed.",
    ),
    Field("raft.message_term", Type.INT, "Term in the message sent or received."),
    Field(
        "raft.message_index",
        Type.INT,
        "The last log index in a vote request, the previous index in AppendEntries, "
        "the last index in a snapshot, or the match index in a response.",
    ),
    Field(
        "raft.message_log_term",
        Type.INT,
        "The last log term in a vote request, the previous term in AppendEntries, "
        "or the last term in a snapshot.",
    ),
    Field("raft.message_entries", Type.INT, "The number of entries in AppendEntries."),
    Field("raft.message_commit", Type.INT, "The leader's commit index in AppendEntries."),
    Field(
        "raft.message_reject",
        Type.BOOL,
        "In a response, whether the vote or the entries were refused.",
    ),
    Field("raft.reason", Type.TEXT, "In a refusal, the reason in the system's own words."),
)

EVENTS = {
    "raft.init": "The process starts with the log, term and vote that the event records.",
    "raft.bootstrap": (
        "The process deliberately starts without any state, so its term and log may start over. "
        "If all servers do, they are a new cluster."
    ),
    "raft.restart": "The process restarts from its persisted state (kind restart).",
    "raft.crash": "The process stops (kind crash).",
    "raft.become_follower": "The process becomes or stays follower, in the term recorded.",
    "raft.become_pre_candidate": "The process asks whether it could win before it raises its term.",
    "raft.become_candidate": (
        "The process starts an election in the term recorded; it has voted for itself."
    ),
    "raft.become_leader": "The process won the election of the term recorded.",
    "raft.learn_leader": (
        "The process learns the leader (raft.leader) of its term, or else of raft.message_term."
    ),
    "raft.request_vote": (
        "A vote request is sent or received. The receive carries the resulting vote."
    ),
    "raft.request_vote_response": "A vote, or a refusal, is sent or received.",
    "raft.pre_vote": "A pre-vote request, which changes no term and no vote, is sent or received.",
    "raft.pre_vote_response": "The response to a pre-vote request is sent or received.",
    "raft.append_entries": (
        "AppendEntries is sent or received. The receive carries the resulting log change."
    ),
    "raft.append_entries_response": "The response to AppendEntries is sent or received.",
    "raft.take_snapshot": "The process takes a snapshot of what it has applied.",
    "raft.install_snapshot": (
        "A snapshot is sent or received. If it is installed, the receive carries the resulting "
        "changes."
    ),
    "raft.install_snapshot_response": "The response to a snapshot is sent or received.",
    "raft.timeout_now": (
        "The leader's request that the receiver start an election immediately is sent or received."
    ),
    "raft.change_configuration": "The leader appends a configuration to its log.",
    "raft.apply_configuration": "The process starts to use a configuration.",
    "raft.propose": "The leader appends a client's command to its log.",
    "raft.store": (
        "The process stores one entry, at raft.log_from. "
        "If its log already has that entry, the later ones stay."
    ),
    "raft.commit": "The commit index advances.",
    "raft.apply": "One entry is applied to the state machine.",
    "raft.persist": (
        "The process writes entries, a snapshot, or its term, vote and commit index to its disk."
    ),
    "raft.state": "The event only records the process's state.",
    "raft.blocked": "The process cannot take a step, for the reason in raft.reason.",
    "raft.client_request": "A client's request arrives or is sent.",
    "raft.client_response": "The response to a client is sent or arrives.",
    "raft.admin_request": (
        "An administrator's request to change the members or the leader is sent or arrives."
    ),
    "raft.admin_response": "The response to an administrator is sent or arrives.",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``leads term 4``, ``stores entry 2 of term 2 from n1``."""
    what = _WHAT.get(name)
    if fields.get("raft.observed"):
        what = _OBSERVED.get(name, what)
    words = [what(fields) if what else name.removeprefix("raft.").replace("_", " ")]
    if name in (
        "raft.state",
        "raft.store",
        "raft.blocked",
    ):  # Their fields say more than their names.
        words = []
    if fields.get("raft.snapshot_index") is not None and name != "raft.take_snapshot":
        words.append(f"its log is the snapshot up to {fields['raft.snapshot_index']}")
    if fields.get("raft.log_from") is not None and name not in (
        "raft.propose",
        "raft.change_configuration",
    ):
        empty = (
            name == "raft.init"
            and fields["raft.log_from"] in (0, 1)
            and not fields.get("raft.entry_terms")
        )
        words.append("its log is empty" if empty else _log_change(fields))
    if not words and fields.get("raft.entry_terms") == [] and "raft.last_index" in fields:
        words.append(f"keeps only the entries up to {fields['raft.last_index']}")
    words.append(fields.get("raft.reason") or "")
    if fields.get("message") is not None:
        words.append(f"message {fields['message']}")
    return ", ".join(filter(None, words)) or _state(fields)


def _state(fields: Mapping[str, Any]) -> str:
    """Describes an unnamed event by the state that it records: ``is leader in term 2``."""
    role, term, vote = (fields.get(f"raft.{name}") for name in ("role", "term", "vote"))
    if term is None:
        return f"is {role}" if role else "records its state"
    if role:
        return f"is {role} in term {term}"
    if vote:
        return f"has voted for {vote} in term {term}"
    return f"is in term {term}"


def _log_change(fields: Mapping[str, Any], verb: str = "stores") -> str:
    start = fields["raft.log_from"]
    terms = fields.get("raft.entry_terms") or []
    if not terms:
        return f"removes entries from {start} on"
    if list(terms) == [-1]:
        return f"{verb} entry {start}"
    last = start + len(terms) - 1
    spread = f"term {terms[0]}" if len(set(terms)) == 1 else f"terms {terms[0]} to {terms[-1]}"
    if len(terms) == 1:
        return f"{verb} entry {start}, {spread}"
    return f"{verb} entries {start} to {last}, {spread}"


def _configuration(fields: Mapping[str, Any]) -> str:
    """Describes a configuration: ``n1 n2 n3``, or ``n1 n2 n3 jointly with n3 n4 n5``."""
    recorded = [text for text in fields.get("raft.entry_configurations") or [] if text]
    return recorded[-1].replace(" / ", " jointly with ") if recorded else "other members"


def _sent(fields: Mapping[str, Any], what: str) -> str:
    verb, way = ("sends", "to") if fields.get("kind") == "send" else ("receives", "from")
    return f"{verb} {what}{_mention(way, fields.get('peer'))}"


def _mention(words: str, value: object) -> str:
    """Returns `` for term 4``, or nothing if the value is not recorded."""
    return "" if value is None else f" {words} {value}"


def _append_request(fields: Mapping[str, Any]) -> str:
    number = fields.get("raft.message_entries")
    if number is None:
        return _sent(fields, "AppendEntries")
    return _sent(fields, _entries(number) if number else "heartbeat")


def _saved(fields: Mapping[str, Any]) -> str:
    labels = {"raft.term": "term", "raft.vote": "vote for", "raft.commit": "commit index"}
    saved = [f"{label} {fields[name]}" for name, label in labels.items() if fields.get(name)]
    return f"saves {', '.join(saved)}" if saved else ""


def _entries(number: object) -> str:
    return count(number, "entry") if isinstance(number, int) else f"{number} entries"


def _vote_request(fields: Mapping[str, Any]) -> str:
    text = _sent(fields, "vote request" + _mention("for term", fields.get("raft.message_term")))
    if (
        fields.get("kind") == "receive"
        and fields.get("raft.vote")
        and fields.get("raft.vote") == fields.get("peer")
    ):
        text += ", grants it"
    return text


_WHAT: Mapping[str, Callable[[Mapping[str, Any]], str]] = {
    "raft.become_leader": lambda f: f"leads term {f.get('raft.term', '?')}",
    "raft.become_candidate": lambda f: f"starts an election, term {f.get('raft.term', '?')}",
    "raft.become_follower": lambda f: f"follower in term {f.get('raft.term', '?')}",
    "raft.learn_leader": lambda f: (
        f"knows {f.get('raft.leader', '?')} as leader of term "
        f"{f.get('raft.term', f.get('raft.message_term', '?'))}"
    ),
    "raft.request_vote": _vote_request,
    "raft.request_vote_response": lambda f: _sent(
        f, "refusal" if f.get("raft.message_reject") else "vote"
    ),
    "raft.append_entries": _append_request,
    "raft.append_entries_response": lambda f: _sent(
        f,
        "refusal"
        if f.get("raft.message_reject")
        else "acknowledgment" + _mention("up to", f.get("raft.message_index")),
    ),
    "raft.propose": lambda f: (
        _log_change(f, "appends") if f.get("raft.log_from") is not None else "appends"
    ),
    "raft.commit": lambda f: f"commits up to {f.get('raft.commit', '?')}",
    "raft.apply": lambda f: (
        f"applies entry {f.get('raft.apply_index', '?')}, term {f.get('raft.apply_term', '?')}"
    ),
    "raft.become_pre_candidate": lambda f: (
        f"asks whether it could win, in term {f.get('raft.term', '?')}"
    ),
    "raft.pre_vote": lambda f: _sent(
        f, f"pre-vote request for term {f.get('raft.message_term', '?')}"
    ),
    "raft.pre_vote_response": lambda f: _sent(
        f, "refusal" if f.get("raft.message_reject") else "pre-vote"
    ),
    "raft.take_snapshot": lambda f: f"takes a snapshot up to {f.get('raft.snapshot_index', '?')}",
    "raft.install_snapshot": lambda f: _sent(
        f, f"snapshot up to {f.get('raft.message_index', '?')}"
    ),
    "raft.install_snapshot_response": lambda f: _sent(
        f, f"acknowledgment up to {f.get('raft.message_index', '?')}"
    ),
    "raft.timeout_now": lambda f: _sent(f, "call for an election"),
    "raft.change_configuration": lambda f: (
        f"appends entry {f['raft.log_from']}, configuration {_configuration(f)}"
        if "raft.log_from" in f
        else "proposes a membership change"
    ),
    "raft.admin_request": lambda f: _sent(f, "administrator's request"),
    "raft.admin_response": lambda f: _sent(f, "response to an administrator"),
    "raft.restart": lambda f: f"restarts in term {f.get('raft.term', '?')}",
    "raft.bootstrap": lambda f: "starts without any state",
    "raft.persist": _saved,
    "raft.crash": lambda f: "crashes",
    "raft.client_request": lambda f: _sent(f, "request"),
    "raft.client_response": lambda f: _sent(f, "answer"),
}

_OBSERVED: Mapping[str, Callable[[Mapping[str, Any]], str]] = {
    "raft.init": lambda f: f"starts in term {f.get('raft.term', '?')}",
}

EXPECTED = (
    # Most fields are state, which is unchanged where it is absent. These say what the event itself
    # did.
    Expected(("raft.log_from",), having=("raft.entry_terms", "raft.entry_digests"), always=True),
    Expected(("raft.entry_terms",), having=("raft.log_from",)),
    Expected(("raft.entry_digests",), having=("raft.entry_terms",)),
    Expected(("raft.entry_configurations",), ("raft.change_configuration",)),
    Expected(("raft.commit",), ("raft.commit",), always=True),
    Expected(("raft.apply_index",), ("raft.apply",)),
    Expected(("raft.apply_index",), having=("raft.apply_term", "raft.apply_digest"), always=True),
    Expected(("raft.apply_term",), having=("raft.apply_index",)),
    Expected(("raft.snapshot_index",), ("raft.take_snapshot",), always=True),
    Expected(
        ("raft.snapshot_index",), having=("raft.snapshot_term", "raft.snapshot_digest"), always=True
    ),
    Expected(
        ("raft.snapshot_term", "raft.snapshot_digest"), having=("raft.snapshot_index",), like=SORT
    ),
)

_ROLE = (
    Assignment("raft.role"),
    Assignment(text="follower", at=("raft.become_follower", "raft.restart")),
    Assignment(text="pre-candidate", at=("raft.become_pre_candidate",)),
    Assignment(text="candidate", at=("raft.become_candidate",)),
    Assignment(text="leader", at=("raft.become_leader",)),
)
_TERM = (Assignment("raft.term"), Assignment(at=("raft.become_candidate", "raft.bootstrap")))
STATE = State(
    "Raft",
    (
        Variable("role", _ROLE, is_volatile=True, within="raft.term"),
        Variable("term", _TERM),
        Variable("vote", latest("raft.vote"), within="raft.term"),
        Variable("commit", latest("raft.commit"), is_volatile=True),
        Variable("last applied", latest("raft.apply_index"), NOTHING, is_volatile=True),
    ),
    key="raft.group",
    key_word="group",
)

VOCABULARY = Vocabulary(
    domain="raft",
    summary="Raft consensus: elections, log replication, commitment",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    verbs=VERBS,
    evidence=EVIDENCE,
    phase=Phase("raft.term", "term", role="raft.role", leader="leader"),
    progress="raft.commit",
    expected=EXPECTED,
    empty_means_none=("raft.vote", "raft.leader"),
    state=STATE,
    shared=("raft.group",),
)
