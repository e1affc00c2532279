"""Raft traces of CCF (Confidential Consortium Framework): JSON Lines tagged `raft_trace` or `tla`.

The reader relies on these facts from CCF's source (microsoft/CCF, ``src/consensus/aft/raft.h``):

- A line shows the node's state when it was logged. Receives, `replicate` and `commit` are logged
  before they act.
- Only a log's length is recorded. The terms follow, because a leader appends entries of its own
  term, and all entries of one AppendEntries have the term `term_of_idx`.
- A node that changes its role drops the entries after its last signature, which cannot have been
  committed.
- Messages have no ids. `raft_trace` logs the response to a vote request only at its receiver.
"""

import re
from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from hashlib import blake2b
from pathlib import Path
from typing import Any, NamedTuple

from tracekit.base.nesting import parse_json
from tracekit.base.statements import Assumed
from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.parse.json.fields import MALFORMED, natural, typed
from tracekit.inputs.parse.lines import numbered_lines
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues, Rejects
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.join import as_log, joint_path, with_accounts_of
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.run import Run
from tracekit.trace.trace import NOT_AN_EVENT, Fragment, SetAsides, Trace, relocated

NAME = "ccf-raft-trace"
EXAMPLE = (
    '{"tag":"raft_trace","msg":{"function":"become_leader","state":{"node_id":"0","leadership_state":"Leader",'
    '"current_view":2,"last_idx":0,"commit_idx":0}}}'
)
TAG = re.compile(rb'"tag": ?"(?:raft_trace|tla)"')
ROLES = {
    "none": "follower",
    "follower": "follower",
    "prevotecandidate": "pre-candidate",
    "candidate": "candidate",
    "leader": "leader",
}
NAMES = {
    "become_follower": "raft.become_follower",
    "become_pre_vote_candidate": "raft.become_pre_candidate",
    "become_candidate": "raft.become_candidate",
    "become_leader": "raft.become_leader",
    "replicate": "raft.propose",
    "commit": "raft.commit",
    "bootstrap": "raft.commit",
}
APPEND = "raft.append_entries"
ACK = "raft.append_entries_response"
REQUEST = "raft.request_vote"
VOTE = "raft.request_vote_response"
MESSAGES = {
    0: APPEND, 1: ACK, 3: REQUEST, 4: VOTE, "raft_append_entries": APPEND, "raft_append_entries_response": ACK,
    "raft_request_vote": REQUEST, "raft_request_vote_response": VOTE, "raft_request_pre_vote": "raft.pre_vote",
}  # fmt: skip
"""Message names by a packet's `msg`, which is a number in the older schema."""
STORING = ("execute_append_entries_sync", "append", "add_configuration", "commit")
"""A follower logs these only after it has accepted the current AppendEntries."""
UNREADABLE = "a trace line that is cut off or lacks a field"
CLUES = Clues(
    suspect=r'"(?:current_view|leadership_state|commit_idx|last_idx|raft_trace)"', may_be_torn=True
)
MAX_ENTRIES = 1024
"""A line normally adds one entry. If a log grows by more than this, it becomes unknown, which
bounds memory."""
NEED_CONTENTS = ("raft.log-matching", "raft.state-machine-safety")
"""Without the contents of entries, these checks can find a violation but never rule one out."""
NEED_ELECTIONS = ("raft.leader-quorum", "raft.one-vote-per-term", "raft.vote-up-to-date")
"""A service's first leader is appointed, so a whole run may have no election."""
INFERRED = (
    Guess(
        Assumed.READER,
        "messages are matched by content, and identical ones arrive in the order sent",
        "assuming that none is duplicated",
        "",
    ),
    (
        "the terms of log entries are reconstructed from log lengths and messages, "
        "and their commands are not recorded"
    ),
)
VOTES_INFERRED = Guess(
    Assumed.READER,
    "a vote that a candidate received was sent when the voter first got its request",
    "voters do not log their votes",
    "",
)


class Message(NamedTuple):
    """A message's content. The fields from `term` to `reject` become ``raft.message_*``."""

    name: str
    sender: str
    receiver: str
    term: int | None
    log_index: int | None = None
    log_term: int | None = None
    entries: int | None = None
    commit: int | None = None
    reject: bool | None = None
    entry_term: int = 0


MESSAGE_FIELDS = tuple(
    f"raft.message_{name}" for name in ("term", "index", "log_term", "entries", "commit", "reject")
)


class Event(NamedTuple):
    """One line, in either schema.

    configurations: the active ones, oldest first, each with its index.
    after_gap: whether an earlier line was unreadable.
    """

    source: str
    line: int
    function: str
    node: str
    role: str | None
    term: int
    length: int
    commit: int
    configurations: list[tuple[int, list[str]]]
    message: Message | None
    after_gap: bool


def can_read(path: Path, head: bytes) -> bool:
    """Whether one of the first lines is a trace line."""
    return TAG.search(head) is not None and any(_events(head, Rejects("")))


def read(path: Path) -> list[Trace]:
    """Reads the file's execution, and skips other output and broken lines. O(n log n).

    Raises
    ------
    TracekitError: TK201 if no line is a trace event.
    """
    data = read_text(path)
    rejects = Ledger(path.name, NAME, data)
    with collector_paused():
        events = list(_events(data, rejects))
    if not events:
        raise wrong_format(path, NAME, first_line(data), f"lines such as  {EXAMPLE}")
    nodes = frozenset(event.node for event in events)
    peers = {
        end
        for event in events
        if event.message
        for end in (event.message.sender, event.message.receiver)
    }
    trace = rejects.close(_replay(events, str(path)), CLUES)
    return [replace(trace, fragment=Fragment(nodes, nodes | peers, events, _combine))]


def _replay(events: list[Event], path: str) -> Trace:
    builder = TraceBuilder()
    nodes = defaultdict[str, _Node](_Node)
    with collector_paused():
        for event in _with_votes(events):
            builder.add({**nodes[event.node].row(event), "source": event.source})
    elections = any(event.role == "candidate" for event in events)
    builder.run = Run(
        system="CCF", undecidable=NEED_CONTENTS + (() if elections else NEED_ELECTIONS)
    )
    has_added_votes = len(builder) > len(events)
    inferred = (*INFERRED, VOTES_INFERRED) if has_added_votes else INFERRED
    return as_log(builder.build(at=path, path=path, inferred=inferred))


def _combine(files: Sequence[Trace], others: Sequence[Trace]) -> list[Trace]:
    """Replays the nodes' files together, since a vote is sent in one and logged only in another."""
    fragments = [trace.fragment for trace in files if trace.fragment]
    nodes = [node for fragment in fragments for node in fragment.covers]
    if len(set(nodes)) < len(nodes):  # `join` says what is wrong with that
        return [*(replace(trace, fragment=None) for trace in files), *others]
    events = [event for fragment in fragments for event in fragment.contents]
    whole = relocated(_replay(events, joint_path(files)), files)
    declared = {
        name: ends
        for trace in files
        for name, ends in trace.run.coverage.items()
        if all(ends.values())
    }
    run = replace(
        files[0].run, undecidable=whole.run.undecidable, coverage={**whole.run.coverage, **declared}
    )
    return [with_accounts_of(files, replace(whole, run=run, set_aside=SetAsides())), *others]


def _events(data: bytes, rejects: Rejects) -> Iterator[Event]:
    after_gap = False
    for number, line in numbered_lines(data):
        try:
            raw = parse_json(line) if line.startswith(b"{") or b'"current_view"' in line else {}
            if raw.get("tag") not in ("raft_trace", "tla"):
                if line.strip():
                    rejects.add(number, NOT_AN_EVENT, line.decode("utf-8", "replace"))
            elif _is_from_driver(raw):
                rejects.ignore([number])
            else:
                yield _event(raw["msg"], rejects.source, number, after_gap)
        except MALFORMED:
            after_gap = True
            rejects.add(number, UNREADABLE, line.decode("utf-8", "replace"))


def _is_from_driver(raw: Any) -> bool:
    """Whether a line comes from the test driver.

    That is a command of the driver, or a line of its ledger without the node's state.
    """
    if "msg" not in raw:
        return "cmd" in raw
    return bool(
        raw["msg"].get("event", {}).get("component") == "ledger"
        and not raw["msg"]["state"]["current_view"]
    )


def _event(msg: Any, source: str, line: int, after_gap: bool) -> Event:
    state = msg["state"]
    function = typed(msg.get("event", msg)["function"], str)
    node = _name(state.get("node_id", msg.get("node")))
    role = state.get("leadership_state", msg.get("leadership"))
    commit = natural(state["commit_idx"])
    if NAMES.get(function) == "raft.commit":
        commit = max(commit, natural(msg.get("args", msg).get("idx", 0)))
    added = msg.get("args", {}).get("configuration") or msg.get("new_configuration", {})
    active = [*msg.get("configurations", ()), *([added] if "nodes" in added else [])]
    configurations = [
        (natural(entry["idx"]), sorted(map(_name, entry["nodes"]))) for entry in active
    ]
    packet = msg.get("packet", msg.get("paket"))
    message = None
    if packet and function.startswith("send_"):
        message = _message(packet, node, _name(msg.get("to_node_id", msg.get("to"))))
    elif packet and function.startswith("recv_"):
        message = _message(packet, _name(msg.get("from_node_id", msg.get("from"))), node)

    return Event(
        source=source,
        line=line,
        function=function,
        node=node,
        role=None if role is None else ROLES[role.lower()],
        term=natural(state["current_view"]),
        length=natural(state["last_idx"]),
        commit=commit,
        configurations=configurations,
        message=message,
        after_gap=after_gap,
    )


def _name(node: Any) -> str:
    """Names the test driver's node 0 ``n0``, which reads better in a sentence."""
    return f"n{node}" if typed(node, str).isdecimal() else str(node)


def _message(packet: Any, sender: str, receiver: str) -> Message | None:
    """Returns a packet's message, or None if no rule is about it."""
    name = MESSAGES.get(packet["msg"])
    if name is None:
        return None
    term = natural(packet["term"])
    if name == APPEND:
        previous = natural(packet["prev_idx"])
        return Message(
            name=name,
            sender=sender,
            receiver=receiver,
            term=term,
            log_index=previous,
            log_term=natural(packet["prev_term"]),
            entries=max(natural(packet["idx"]) - previous, 0),
            commit=natural(packet["leader_commit_idx"]),
            entry_term=natural(packet["term_of_idx"]),
        )
    if name == ACK:
        # in a rejection, `term` may be that of an entry
        reject = packet["success"] not in (0, "OK")
        return Message(
            name,
            sender,
            receiver,
            None if reject else term,
            natural(packet["last_log_idx"]),
            reject=reject,
        )
    if name == VOTE:
        if not typed(packet["vote_granted"], bool):
            return None
        return Message(name, sender, receiver, term, reject=False)
    index = natural(packet["last_committable_idx"])
    log_term = natural(packet["term_of_last_committable_idx"])
    return Message(name, sender, receiver, term, index, log_term)


def _with_votes(events: list[Event]) -> Iterator[Event]:
    """Adds a send for each vote that only its receiver logged.

    The send comes as soon as the voter has the request and its term.
    """
    votes = [
        (event.message, event.node)
        for event in events
        if event.message and event.message.name == VOTE
    ]
    unsent = {vote for vote, _ in votes} - {vote for vote, node in votes if node == vote.sender}
    asked: dict[str, Message] = {}
    for event in events:
        yield event
        if event.message and event.message.name == REQUEST and event.message.receiver == event.node:
            asked[event.node] = Message(
                VOTE, event.node, event.message.sender, event.message.term, reject=False
            )
        vote = asked.get(event.node)
        if vote in unsent and vote.term == event.term:
            unsent.remove(vote)
            yield event._replace(function="send_request_vote_response", message=vote)


class _Node:
    """Turns one node's events into rows.

    Attributes
    ----------
    starts, terms: the log as runs of entries with the same term. Each run has a first index and a
        term, None if unknown.
    request: the AppendEntries that the node is handling.
    late: the term in the middle of which the node's recording starts, or -1.
    """

    def __init__(self) -> None:
        self.last: Event | None = None
        self.starts: list[int] = []
        self.terms: list[int | None] = []
        self.request: Message | None = None
        self.active: list[tuple[int, list[str]]] = []
        self.late = -1
        self.seen = Counter[Message]()

    def row(self, event: Event) -> dict[str, Any]:
        """Returns the row for the node's next event."""
        if not self.last and event.term and not event.function.startswith(("become_", "bootstrap")):
            self.late = event.term
        if event.role is None and self.last and self.last.term == event.term:
            event = event._replace(role=self.last.role)
        row = {
            "process": event.node,
            "kind": "internal",
            "name": NAMES.get(event.function, "raft.state"),
            "line": event.line,
            "raft.role": event.role,
            "raft.term": event.term,
            "raft.commit": event.commit,
            "raft.last_index": event.length,
            "raft.vote": event.node if event.role == "candidate" else None,
            **self._log_change(event),
            **self._voters(event),
        }
        if message := event.message:
            sends = message.sender == event.node
            self.seen[message] += 1
            self.request = message if message.name == APPEND and not sends else self.request
            row.update(zip(MESSAGE_FIELDS, message[3:-1], strict=True))
            row["kind"], row["peer"] = (
                ("send", message.receiver) if sends else ("receive", message.sender)
            )
            # The id derives from the content, so sender and receiver agree on it even if they log
            # to separate files.
            content = repr((*message, self.seen[message])).encode()
            row["name"] = message.name
            # If an identical message may have been sent unrecorded, counting would match the wrong
            # pair.
            uncounted = sends and (event.after_gap or event.term == self.late)
            row["message"] = None if uncounted else blake2b(content, digest_size=7).hexdigest()
            if sends and message.name == VOTE:
                row["raft.vote"] = message.receiver
        self.last = event
        return row

    def _voters(self, event: Event) -> dict[str, Any]:
        """Returns the voters.

        CCF needs a majority of every active configuration; we check the oldest and newest.
        """
        active = event.configurations or self.active
        if self.last and len(active) > 1 and active[1][0] <= self.last.commit:
            # A committed configuration replaces all older ones.
            committed = bisect_right(active, self.last.commit, key=lambda entry: entry[0])
            active = active[committed - 1 :]
        if active is self.active:
            return {}
        self.active = active
        return {
            "raft.voters": active[-1][1],
            "raft.voters_outgoing": active[0][1] if len(active) > 1 else [],
        }

    def _log_change(self, event: Event) -> dict[str, Any]:
        """Returns the fields that say how the log changed since the node's previous line."""
        before = self.last.length if self.last else 0
        start, term = self._find_write(event, min(before, event.length) + 1)
        if self.last and start > max(before, event.length):
            return {}
        kept = bisect_left(self.starts, start)
        entries = event.length + 1 - start
        del self.starts[kept:], self.terms[kept:]
        if entries and self.terms[-1:] != [term]:
            self.starts.append(start)
            self.terms.append(term)
        if entries > MAX_ENTRIES or (entries and term is None):
            return {
                "raft.log_known_from": event.length + 1,
                "raft.log_from": event.length + 1,
                "raft.entry_terms": [],
            }

        rollback = True if event.length < before and not entries else None
        return {
            "raft.log_from": start,
            "raft.entry_terms": [term] * entries,
            "raft.rollback": rollback,
        }

    def _find_write(self, event: Event, new: int) -> tuple[int, int | None]:
        """Returns the first index that was written, and the term.

        `new` is that index if no entry was replaced.
        """
        if event.function == "bootstrap":
            return new, event.term
        if self.last and self.last.role == "leader":
            return new, self.last.term
        request = self.request
        response = event.message
        acknowledges = (
            response
            and response.name == ACK
            and response.sender == event.node
            and not response.reject
        )
        if request is None or not (acknowledges or event.function in STORING):
            return new, None

        first = (request.log_index or 0) + 1
        if first > new or event.length >= first + (request.entries or 0):
            return new, None
        for run in range(max(bisect_right(self.starts, first) - 1, 0), len(self.starts)):
            if self.terms[run] != request.entry_term:
                return min(max(first, self.starts[run]), new), request.entry_term
        return new, request.entry_term


FORMAT = Format(
    name=NAME,
    summary="CCF's Raft trace (JSON lines, tag raft_trace or tla)",
    can_read=can_read,
    read=read,
    scattered=True,
    phrases=('"raft_trace"', '"tla"'),
    example=EXAMPLE,
)
