"""Short ways to write Raft events by hand."""

from typing import Any

from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

KINDS = {"restart": "restart", "crash": "crash"}


class Events:
    """Rows one by one: ``events("n1", "become_leader", term=2)``; fields of the domain go without
    their prefix.
    """

    def __init__(self, *processes: str, run: Run | None = None) -> None:
        self.builder = TraceBuilder(processes, run)
        self.messages = 0
        for process in processes:
            self(process, "init", term=0, role="follower", vote="", commit=0, log=[])

    def __call__(self, process: str, name: str, kind: str | None = None, **fields: Any) -> int:
        row: dict[str, Any] = {
            "process": process,
            "kind": kind or KINDS.get(name, "internal"),
            "name": f"raft.{name}",
        }
        if "log" in fields:
            start = fields.pop("start", 1)
            entries = fields.pop("log")
            fields |= {
                "log_from": start,
                "entry_terms": [t for t, _ in entries],
                "entry_digests": [d for _, d in entries],
            }
        for key, value in fields.items():
            row[key if key in ("message", "peer", "index", "message_") else f"raft.{key}"] = value
        return self.builder.add(row)

    def message(
        self,
        sender: str,
        receiver: str,
        name: str,
        told: dict[str, Any] | None = None,
        **fields: Any,
    ) -> int:
        """A message sent and received at once; `fields` are the receiver's state after it.

        Returns the receive.
        """
        self.messages += 1
        told = told or {}
        self(sender, name, "send", message=self.messages, peer=receiver, **told)
        return self(receiver, name, "receive", message=self.messages, peer=sender, **told, **fields)

    def elect(self, leader: str, term: int, *voters: str) -> None:
        """An election won with some votes."""
        self(leader, "become_candidate", term=term, role="candidate", vote=leader)
        for voter in voters:
            self.message(
                leader,
                voter,
                "request_vote",
                {"message_term": term},
                term=term,
                role="follower",
                vote=leader,
            )
            self.message(
                voter,
                leader,
                "request_vote_response",
                {"message_term": term, "message_reject": False},
            )
        self(leader, "become_leader", role="leader")

    def trace(self) -> Trace:
        return self.builder.build()

    def check(self, name: str) -> CheckResult:
        return checks()[f"raft.{name}"].run(Execution(self.trace()), Options())


def anomalies(result: CheckResult) -> list[str]:
    """The anomaly codes found."""
    return [violation.anomaly for violation in result.violations]


def three_groups() -> Events:
    """Every rule would be broken if these were one group."""
    events = Events()
    for group, leader, other, term in (
        (10, "n1", "n2", 6),
        (20, "n2", "n1", 6),
        (30, "n1", "n2", 2),
    ):
        for server in (leader, other):
            events(server, "init", term=0, role="follower", vote="", commit=0, log=[], group=group)
        events(leader, "become_candidate", term=term, vote=leader, group=group)
        told = {"message_term": term, "group": group}
        events.message(leader, other, "request_vote", told, term=term, vote=leader)
        events.message(other, leader, "request_vote_response", told | {"message_reject": False})
        events(leader, "become_leader", term=term, group=group)
        events(leader, "propose", log=[(term, f"c{group}")], group=group)
        events.message(leader, other, "append_entries", told, log=[(term, f"c{group}")])
        events.message(other, leader, "append_entries_response", told)
        events(leader, "commit", commit=1, group=group)
    return events
