"""The state trace of etcd's Raft library: JSON Lines with ``"tag":"trace"``.

The build tag ``with_tla`` turns it on.

The reader relies on these facts from the library's source (etcd-io/raft, ``state_trace.go`` and
``raft.go``):

- A line shows the process's state when it was logged. Receives are logged before they are handled,
  and `Replicate` before the leader appends, so the log's new length appears in the process's next
  line.
- `InitState` is logged before term, vote and commit index are loaded from storage. `BecomeFollower`
  comes right after.
- A snapshot is logged, and acknowledged, like an AppendEntries with all entries up to its index.
- Messages have no ids, and only a log's length is recorded. `logs` rebuilds the terms.
"""

import heapq
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from tracekit.base.nesting import TOO_DEEP, parse_json, too_deep
from tracekit.base.statements import Assumed
from tracekit.base.words import count
from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.parse.lines import first_lines, numbered_lines
from tracekit.inputs.parse.times.dates import scale
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues, Rejects
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.formats.etcd_raft.crashes import undone_lines
from tracekit.inputs.read.formats.etcd_raft.events import Event, Message
from tracekit.inputs.read.formats.etcd_raft.logs import Replay
from tracekit.inputs.read.formats.etcd_raft.members import Configurations
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.join import as_log
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.run import Run
from tracekit.trace.trace import NOT_AN_EVENT, TORN, SkipKind, Trace

NAME = "etcd-raft-trace"
EXAMPLE = (
    '{"ts":1712329729.6,"msg":"trace","tag":"trace","event":{"name":"BecomeLeader","nid":"2",'
    '"state":{"term":2,"vote":"2","commit":5},"role":"StateLeader","log":5,"conf":[["1","2","3"],[]]}}'
)
ROLES = {
    "StateFollower": "follower",
    "StatePreCandidate": "pre-candidate",
    "StateCandidate": "candidate",
    "StateLeader": "leader",
}
NAMES = {
    "InitState": "raft.init", "BecomeCandidate": "raft.become_candidate", "BecomeFollower": "raft.become_follower",
    "BecomeLeader": "raft.become_leader", "Commit": "raft.commit", "Replicate": "raft.propose",
    "ChangeConf": "raft.change_configuration", "ApplyConfChange": "raft.apply_configuration", "Ready": "raft.state",
}  # fmt: skip
MESSAGES = {
    "MsgApp": "raft.append_entries", "MsgHeartbeat": "raft.append_entries", "MsgSnap": "raft.append_entries",
    "MsgAppResp": "raft.append_entries_response", "MsgHeartbeatResp": "raft.append_entries_response",
    "MsgVote": "raft.request_vote", "MsgVoteResp": "raft.request_vote_response",
    "MsgPreVote": "raft.pre_vote", "MsgPreVoteResp": "raft.pre_vote_response",
}  # fmt: skip
INFERRED = (
    Guess(
        Assumed.READER,
        "messages are matched by content, identical ones arrive in the order sent, "
        "and any extra copy duplicates the last one",
        "they have no ids",
        "",
    ),
    (
        "the terms of log entries are reconstructed from log lengths and messages, "
        "and their commands are not recorded"
    ),
)
CLUES = Clues(suspect=r'"(?:nid|role|conf)": ?["\[]|"tag": ?"trace"', may_be_torn=True)
NOT_JSON = "not JSON"
NEED_CONTENTS = ("raft.log-matching", "raft.state-machine-safety")
"""Without the contents of entries, these checks can find a violation but never rule one out."""


def can_read(path: Path, head: bytes) -> bool:
    """Whether one of the first hundred lines is a trace line."""
    return any(
        b'"trace"' in line and isinstance(_event(line, 0), Event) for line in first_lines(head, 100)
    )


def read(path: Path) -> list[Trace]:
    """Reads the file's execution, and skips other output and events with fields of the wrong type.

    O(n).

    Raises
    ------
    TracekitError: TK201 if no line is a trace event.
    """
    data = read_text(path)
    logs = defaultdict[str, list[Event]](list)
    rejects = Ledger(path.name, NAME, data)
    with collector_paused():
        for event in _events(data, rejects):
            logs[event.process].append(event)
        # The replay needs each send before its receipt, even if the files of several servers were
        # concatenated.
        events = list(
            heapq.merge(*logs.values(), key=lambda event: (event.time_ns or 0, event.line))
        )

        late_starters = [name for name, log in logs.items() if log[0].name != "InitState"]
        coverage = {name: {"start": False, "end": True} for name in late_starters}
        run = Run(system="etcd raft library", coverage=coverage, undecidable=NEED_CONTENTS)
        builder = TraceBuilder(run=run)
        unreadable = rejects.result().count_of(SkipKind.UNREADABLE)
        rows = _Rows(path.name, whole=not late_starters and not unreadable)
        undone = undone_lines(events)
        for event in events:
            if event.line not in undone:
                builder.add(rows.row(event))
    if not events:
        raise wrong_format(path, NAME, first_line(data), f"lines such as  {EXAMPLE}")

    rejects.use(list(undone))
    inferred: tuple[str, ...] = INFERRED
    if undone:
        steps = count(len(undone), "step")
        inferred += (f"ignoring {steps} lost in a crash and never seen by another node",)
    trace = rejects.close(builder.build(at=str(path), path=str(path), inferred=inferred), CLUES)

    if line := rows.configurations.unexplained:
        why = (
            "configurations in the logs are not reconstructed, because the recorded changes do not "
            f"explain line {line}"
        )
        columns = dict(trace.columns)
        columns.pop("raft.entry_configurations", None)
        trace = replace(trace, columns=columns, inferred=(*inferred, why))
    return [as_log(trace)]


class _Rows:
    """Turns events into rows of the trace. `whole` says whether every send is recorded."""

    def __init__(self, source: str, whole: bool) -> None:
        self.source = source
        self.whole = whole
        self.replay = Replay()
        self.configurations = Configurations()
        self.seen = Counter[tuple[bool, Message]]()
        self.ids: dict[tuple[Message, int], int] = {}
        self.voters: dict[str, tuple[list[str], list[str]]] = {}
        self.loading: set[str] = set()
        self.started: set[str] = set()

    def row(self, event: Event) -> dict[str, Any]:
        """Returns the row for the next event."""
        process = event.process
        message = event.message
        row: dict[str, Any] = {
            "process": process,
            "kind": "internal",
            "time_ns": event.time_ns,
            "source": self.source,
            "line": event.line,
            "raft.role": ROLES[event.role],
            "raft.last_index": event.length,
        }
        if event.name == "InitState":
            row["kind"] = "restart" if process in self.started else "internal"
            self.loading.add(process)
        elif event.name == "BecomeFollower":
            self.loading.discard(process)

        self.started.add(process)
        if process not in self.loading:
            vote = "" if event.vote == "0" else event.vote
            row.update({"raft.term": event.term, "raft.vote": vote, "raft.commit": event.commit})
        if self.voters.get(process) != event.voters and event.shows_voters:
            self.voters[process] = event.voters
            row.update({"raft.voters": event.voters[0], "raft.voters_outgoing": event.voters[1]})
        if message is None:
            row["name"] = NAMES[event.name]
        else:
            row.update(self._message(event, message))

        row.update(self.replay.change(event, loaded=process not in self.loading))
        texts = self.configurations.follow(
            event, row.get("raft.log_from"), row.get("raft.entry_terms", [])
        )
        if texts:
            row.update({"raft.entry_configurations": texts, "raft.effective": "apply"})
        return row

    def _message(self, event: Event, message: Message) -> Mapping[str, Any]:
        self.seen[event.sends, message] += 1
        # A surplus receipt is a duplicate, or its send is not recorded. Either way it must not
        # match a later send.
        sent = self.seen[True, message]
        if sent or not self.whole:
            self.seen[False, message] = min(self.seen[False, message], sent)
        occurrence = self.seen[event.sends, message]

        has_entries = message.type in ("MsgApp", "MsgSnap")
        has_log_term = has_entries or message.type == "MsgVote"
        has_commit = has_entries or message.type == "MsgHeartbeat"
        return {
            "kind": "send" if event.sends else "receive",
            "name": MESSAGES[message.type],
            "message": self.ids.setdefault((message, occurrence), len(self.ids)),
            "peer": message.receiver if event.sends else message.sender,
            "raft.message_term": message.term,
            "raft.message_index": message.log_index,
            "raft.message_log_term": message.log_term if has_log_term else None,
            "raft.message_entries": message.entries if has_entries else None,
            "raft.message_commit": message.commit if has_commit else None,
            "raft.message_reject": message.reject if message.type.endswith("Resp") else None,
        }


def _events(data: bytes, rejects: Rejects) -> Iterator[Event]:
    unterminated = data.count(b"\n") + 1
    for number, line in numbered_lines(data):
        event = _event(line, number, unterminated=number == unterminated)
        if isinstance(event, Event):
            yield event
        elif line.strip():
            rejects.add(number, event, line.decode("utf-8", "replace"))


def _event(line: bytes, number: int, *, unterminated: bool = False) -> Event | str:
    """Returns a line's event, or the reason to skip the line."""
    try:
        raw = parse_json(line)
    except ValueError:
        if not line.startswith(b"{") and b'"nid"' not in line:
            return NOT_AN_EVENT
        if too_deep(line.decode("utf-8", "replace")):
            return TOO_DEEP
        return TORN if unterminated else NOT_JSON
    if not isinstance(raw, dict) or raw.get("tag") != "trace":
        return NOT_AN_EVENT
    event = raw.get("event")
    if not isinstance(event, dict):
        return "a trace line without an event"
    try:
        return _parse_event(event, raw.get("ts"), number)
    except (KeyError, TypeError, ValueError) as error:
        return f"a trace event without a usable {error.args[0] if error.args else 'field'}"


def _parse_event(event: dict[str, Any], ts: object, number: int) -> Event:
    name = _text(event, "name")
    message = None
    if name.startswith(("Send", "Receive")):
        message = _parse_message(event)
        own_end = message.sender if name.startswith("Send") else message.receiver
        if own_end != event["nid"]:
            raise ValueError("msg: it is another process's")
    elif name not in NAMES:
        raise ValueError("name")

    state = event["state"]
    if not isinstance(state, dict):
        raise TypeError("state")
    role = _text(event, "role")
    conf = event["conf"]
    if role not in ROLES:
        raise ValueError("role")
    is_pair = isinstance(conf, list) and len(conf) == 2
    if not is_pair or not all(_is_texts(group or []) for group in conf):
        raise TypeError("conf")

    return Event(
        line=number,
        name=name,
        process=_text(event, "nid"),
        term=_count(state, "term"),
        vote=_text(state, "vote"),
        commit=_count(state, "commit"),
        role=role,
        length=_count(event, "log"),
        voters=(list(conf[0] or []), list(conf[1] or [])),
        message=message,
        time_ns=_nanoseconds(ts),
        changes=_changes(event),
    )


def _changes(event: dict[str, Any]) -> tuple[tuple[str, str], ...]:
    try:
        return tuple(
            (_text(change, "action"), _text(change, "nid"))
            for change in event["prop"]["cc"]["changes"]
        )
    except KeyError, TypeError:
        return ()


def _parse_message(event: dict[str, Any]) -> Message:
    raw = event["msg"]
    if (
        not isinstance(raw, dict)
        or raw.get("type") not in MESSAGES
        or not isinstance(raw.get("reject"), bool)
    ):
        raise TypeError("msg")
    return Message(
        type=raw["type"],
        term=_count(raw, "term"),
        sender=_text(raw, "from"),
        receiver=_text(raw, "to"),
        entries=_count(raw, "entries"),
        log_term=_count(raw, "logTerm"),
        log_index=_count(raw, "index"),
        commit=_count(raw, "commit"),
        vote=_text(raw, "vote"),
        reject=raw["reject"],
        hint=_count(raw, "rejectHint"),
    )


def _text(fields: dict[str, Any], name: str) -> str:
    value = fields[name]
    if not isinstance(value, str) or not value:
        raise TypeError(name)
    return value


def _count(fields: dict[str, Any], name: str) -> int:
    value = fields[name]
    if not isinstance(value, int) or isinstance(value, bool) or not 0 <= value < 2**62:
        raise TypeError(name)
    return value


def _is_texts(value: object) -> bool:
    return isinstance(value, list) and all(isinstance(v, str) and v for v in value)


def _nanoseconds(ts: object) -> int | None:
    if isinstance(ts, bool) or not isinstance(ts, int | float) or not 0 <= ts < 9e9:
        return None
    return scale(ts, "s")


FORMAT = Format(
    name=NAME,
    summary="state trace of the etcd Raft library (JSON lines, tag trace)",
    can_read=can_read,
    read=read,
    scattered=True,
    phrases=('"trace"',),
    example=EXAMPLE,
)
