"""The rows and columns that other families read. They run in one part.

The measurements of requests are facts about the whole run, such as percentiles, which cannot be
added up from parts.
"""

from tracekit.analysis.parts.splitter import Splitter
from tracekit.analysis.parts.splitters.choosing import columns, of_domain, stops
from tracekit.base.arrays import Bool
from tracekit.checks.raft.lives import CLUSTER, CONFIGURATIONS
from tracekit.execution import Execution
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, having

ROLE_FIELDS = (
    "raft.term",
    "raft.role",
    "raft.vote",
    "raft.leader",
    "raft.last_*",
    "paxos.*promised",
)
ELECTION_EVENTS = (
    "raft.request_vote", "raft.request_vote_response", "raft.pre_vote", "raft.pre_vote_response", "raft.become_leader",
    "raft.become_candidate", "raft.become_pre_candidate", "raft.become_follower", "raft.init", "raft.bootstrap",
    "raft.timeout_now",
)  # fmt: skip
_of_elections = columns(
    *ROLE_FIELDS,
    "raft.group",
    CLUSTER,
    *CONFIGURATIONS,
    "raft.message_*",
    "paxos.ballot",
    "pbft.view",
    "zab.epoch",
    "lock.*",
    "fault.process",
    "fault.groups",
    "server.peer",
)


def _records_crashes(sample: Execution) -> bool:
    """Whether the run is a simulation of Raft.

    Elsewhere, any event of a leader may be its last sign of life.
    """
    return "true_time_ns" in sample.trace and "raft.role" in sample.trace


def _without_traffic(chunk: Trace) -> Bool:
    """The rows that show a role, a vote, the cluster, the end of a log or a fault."""
    has_state = having(
        chunk, "raft.term", "raft.role", "raft.vote", "raft.leader", "raft.last_index"
    )
    has_state |= having(chunk, CLUSTER, *CONFIGURATIONS)
    return has_state | chunk.named(*ELECTION_EVENTS) | stops(chunk) | chunk.is_kind(Kind.FAULT)


SPLITTERS = (
    Splitter(
        "in one part, using only the deliveries",
        ("broadcast.total-order",),
        of_domain("broadcast"),
        columns("broadcast.*"),
        needs_all_sends=True,
    ),
    Splitter(
        "in one part, using only broadcasts and messages",
        ("broadcast.*",),
        columns=columns("broadcast.*"),
    ),
    Splitter(
        "in one part, using only proposals and decisions",
        ("consensus.*", "theory.flp"),
        of_domain("consensus"),
        columns("consensus.*"),
        needs_all_sends=True,
    ),
    Splitter(
        "in one part, using only the orders",
        ("generals.*",),
        of_domain("generals"),
        columns("generals.*"),
        needs_all_sends=True,
    ),
    Splitter(
        "in one part, using only messages and attributes", ("own.*",), columns=columns("own.*")
    ),
    Splitter("in one part, without logical clocks", ("request.*", "theory.cap", "timing.failover")),
    Splitter(
        "in one part, using only the elections",
        ("timing.leaders",),
        _without_traffic,
        _of_elections,
        _records_crashes,
    ),
    Splitter(
        "in one part, using only the servers' roles", ("timing.leaders",), columns=_of_elections
    ),
)
