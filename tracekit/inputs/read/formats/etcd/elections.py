"""Turns the steps in a cluster's server logs into events.

The events are changes of role, and votes as messages between members.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from heapq import merge
from itertools import pairwise, zip_longest
from typing import Any, NamedTuple

from tracekit.inputs.read.formats.etcd.marks import ALARM, DISARMED, EVENTS
from tracekit.inputs.read.formats.etcd.server_log import ServerLog, Step
from tracekit.trace.trace import SetAside
from tracekit.vocabulary.server import PEER, SERVING

Event = dict[str, Any]

REQUEST = "raft.request_vote"
RESPONSE = "raft.request_vote_response"
ROLES = ("follower", "pre-candidate", "candidate", "leader")
UNSAVED = (
    "a term or vote that a restart undid; it may never have reached the disk or another member"
)


class Message(NamedTuple):
    """Identifies a message. That works because a candidate asks each member only once per term."""

    name: str
    term: int
    sender: str
    receiver: str
    reject: bool = False


class Elections:
    """What the members logged.

    Attributes
    ----------
    steps, marks: those of each member that has any, by id.
    alarms: the time of each line about an alarm, and whether it says that one stands; sorted.
    set_aside: steps that may never have taken effect.
    """

    def __init__(self, logs: Sequence[ServerLog], names: Mapping[str, str]) -> None:
        self.names = names
        self.steps: dict[str, list[Step]] = {}
        self.marks: dict[str, list[Step]] = {}
        self.set_aside: list[SetAside] = []
        wins = sorted(
            (s.term, s.time_ns)
            for log in logs
            for s in log.steps
            if s.what == "leader" and s.time_ns
        )
        for log in logs:
            if log.steps:
                self.steps.setdefault(log.member, []).extend(_with_last_lines(log, wins))
            if log.marks:
                self.marks.setdefault(log.member, []).extend(log.marks)
        self.alarms = sorted(
            (mark.time_ns, mark.what == ALARM)
            for log in logs
            for mark in log.marks
            if mark.what in (ALARM, DISARMED) and mark.time_ns
        )

        received = {key for kind, key in self._ends() if kind == "receive"}
        self.steps = {member: self._without_unsaved(member, received) for member in self.steps}
        self.ends = set(self._ends())
        shared = Counter(path.name for path in {log.path for log in logs})
        self.sources = {
            log.path: log.path.name if shared[log.path.name] == 1 else str(log.path) for log in logs
        }

    def name(self, member: str) -> str:
        """Returns a member's name, or its id if the name is unknown."""
        return self.names.get(member, member)

    def steps_and_marks(self, member: str) -> Iterator[Step]:
        """Yields all that a member logged, in order.

        An alarm outlasts elections and restarts, so it is repeated after each new leader.
        """
        for step in self._merge(self.steps.get(member, []), self.marks.get(member, [])):
            seems_to_serve = step.what in (SERVING, "leader", "learns", "learned")
            if not seems_to_serve or not self._has_alarm(step.time_ns or 0):
                yield step
            elif step.what != SERVING:
                yield step
                yield Step(ALARM, step.path, step.line, step.offset, step.time_ns)

    def _merge(self, steps: list[Step], marks: list[Step]) -> Iterable[Step]:
        """Puts marks among steps by their lines, or by time if excerpts were pasted out of order."""
        files = {path: number for number, path in enumerate(self.sources)}

        def position(step: Step) -> tuple[int, int]:
            return files[step.path], step.line

        def time(step: Step) -> int:
            return step.time_ns or 0

        if all(first <= second for first, second in pairwise(map(position, steps))):
            return merge(steps, marks, key=position)
        return merge(steps, sorted(marks, key=time), key=time)

    def _has_alarm(self, time_ns: int) -> bool:
        earlier = bisect_right(self.alarms, (time_ns, True))
        return earlier > 0 and self.alarms[earlier - 1][1]

    def _ends(self) -> Iterator[tuple[str, Message]]:
        return (
            end
            for member, steps in self.steps.items()
            for step in steps
            for end in _messages(member, step)
        )

    @property
    def incomplete(self) -> set[str]:
        """The members that sent a message which their logs do not show."""
        return {message.sender for _, message in self.ends if ("send", message) not in self.ends}

    @property
    def has_absent_members(self) -> bool:
        """Whether the logs mention a member that has none of its own."""
        return any(
            step.peer and step.peer not in self.steps
            for steps in self.steps.values()
            for step in steps
        )

    def _without_unsaved(self, member: str, received: set[Message]) -> list[Step]:
        """Drops the terms and votes that a restart may legitimately have undone.

        Raft logs a term or a vote, then saves it, and only then tells others. A server that is
        killed before saving forgets it. Forgetting is a violation only if something shows that it
        had been saved.
        """
        kept: list[Step] = []
        saved = 0
        for step, vote in zip(self.steps[member], _next_votes(self.steps[member]), strict=True):
            if step.what == "start" and step.term >= max(step.last_term, 1):
                recent = kept[saved:]
                kept[saved:] = []
                for old in recent:
                    revoked = (
                        old.what == "grants"
                        and old.term == step.term == vote[0]
                        and old.peer != vote[1]
                    )
                    # That leader was elected all the same.
                    if old.what == "learns" and old.term > step.term:
                        kept.append(old._replace(what="learned", term=-1, peer_term=old.term))
                    elif old.term > step.term or revoked:
                        self.set_aside.append(
                            SetAside(f"{old.path.name}:{old.line}", UNSAVED, f"term {old.term}")
                        )
                    else:
                        kept.append(old)
            kept.append(step)
            heard = any(
                kind == "send" and message in received for kind, message in _messages(member, step)
            )
            if heard or step.what in ("start", "bootstrap", "granted", "refused"):
                saved = len(kept)
        return kept

    def events(self, member: str, step: Step) -> list[Event]:
        """Returns a step's event.

        A response to a vote request gives two, since the request is received first.
        """
        state = ("term", "commit", "last_term", "last_index")
        event: Event = {
            "process": self.name(member),
            "kind": "internal",
            "name": "raft.state",
            "time_ns": step.time_ns,
            "source": self.sources[step.path],
            "line": step.line,
            **{f"raft.{field}": value for field in state if (value := getattr(step, field)) >= 0},
        }
        if step.what in EVENTS:
            peer = {PEER: self.name(step.peer)} if step.peer else {}
            return [event | {"name": EVENTS[step.what], **peer}]
        if step.voters:
            voters, outgoing = (
                [self.name(voter) for voter in group] for group in step.configuration
            )
            event |= {
                "name": "raft.apply_configuration",
                "raft.voters": voters,
                "raft.voters_outgoing": outgoing,
            }
        if step.what == "start":
            event |= (
                {"name": "raft.restart", "kind": "restart"} if step.term else {"name": "raft.init"}
            )
            event["raft.role"] = "follower"
        if step.what == "bootstrap":
            event |= {"name": "raft.bootstrap", "raft.role": "follower"}
        if step.what in ("learns", "learned"):
            event |= {"name": "raft.learn_leader", "raft.leader": self.name(step.peer)}
            event |= {"raft.message_term": step.peer_term} if step.what == "learned" else {}
        if step.what in ROLES:
            event |= {"name": f"raft.become_{step.what.replace('-', '_')}", "raft.role": step.what}
        if step.what in ("candidate", "grants"):
            event["raft.vote"] = self.name(step.peer or member)
        return [event | self._exchange(step, *end) for end in _messages(member, step)] or [event]

    def _exchange(self, step: Step, kind: str, message: Message) -> Event:
        if message.name == REQUEST:
            what = "request"
        elif message.reject:
            what = "refusal"
        else:
            what = "vote"

        fields: Event = {"kind": kind, "name": message.name, "peer": self.name(step.peer)}
        fields["message"] = (
            f"{what}-{message.term}-{self.name(message.sender)}-{self.name(message.receiver)}"
        )
        fields["raft.message_term"] = message.term
        if message.name == RESPONSE:
            return fields | {"raft.message_reject": message.reject}

        term, index = (
            (step.last_term, step.last_index)
            if kind == "send"
            else (step.peer_term, step.peer_index)
        )
        return fields | {"raft.message_log_term": term, "raft.message_index": index}


def _messages(member: str, step: Step) -> Iterator[tuple[str, Message]]:
    """Yields the messages that a step sends and receives."""
    if step.what == "asks":
        yield "send", Message(REQUEST, step.term, member, step.peer)
    elif step.what in ("grants", "refuses"):
        yield "receive", Message(REQUEST, step.term, step.peer, member)
        yield "send", Message(RESPONSE, step.term, member, step.peer, step.what == "refuses")
    elif step.what in ("granted", "refused"):
        yield "receive", Message(RESPONSE, step.term, step.peer, member, step.what == "refused")


def _next_votes(steps: Sequence[Step]) -> list[tuple[int, str]]:
    """Returns, for each step, the term and the candidate of the next vote that is granted."""
    votes = [(-1, "")]
    for step in reversed(steps):
        votes.append((step.term, step.peer) if step.what == "grants" else votes[-1])
    return votes[:0:-1]


def _with_last_lines(log: ServerLog, wins: Sequence[tuple[int, int]]) -> Iterator[Step]:
    """Yields the steps, and a leader's last line before it was replaced.

    `wins` has sorted (term, time) pairs.
    """
    successor = len(wins)
    for step, following in zip_longest(log.steps, log.steps[1:]):
        yield step
        if step.what in (*ROLES, "start", "bootstrap"):
            if step.what == "leader":
                successor = bisect_right(wins, step.term, key=lambda win: win[0])
            else:
                successor = len(wins)
        if successor < len(wins) and (last := log.last_line(step, following, wins[successor][1])):
            yield last
