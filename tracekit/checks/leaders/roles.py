"""Reads who leads and who campaigns from each protocol's events.

The other modules then need not know the protocol.
"""

from collections.abc import Iterator
from dataclasses import KW_ONLY, field

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.immutable import immutable
from tracekit.checks.raft.hearsay import known_leaders
from tracekit.checks.raft.state import CANDIDATE, LEADER, PRE_CANDIDATE, Leaders, ServerStates
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import server

LEAD = (
    "raft.become_leader",
    "raft.become_candidate",
    "zab.lead",
    "paxos.lead",
    "pbft.pre_prepare",
    "lock.lead",
)
"""The events that show that a run has leaders."""
HOLDS_LEASE = ("lock.grant", "lock.keep", "lock.extend", "lock.acquire", "lock.renew")
LOSES_LEASE = ("lock.release", "lock.expire", "lock.leave", "lock.lapse", "lock.lack")


@immutable
class Roles:
    """The role of each process after each event. All arrays are by position in `view`.

    Attributes
    ----------
    word: what the protocol calls a term; empty if it numbers none.
    term: the term that the process leads or campaigns for; -1 if unknown.
    stands: the events at which a process starts an election.
    campaigns: whether the process is still in the election that it last started.
    tentative: whether that election is a pre-vote, or another one that need not take up its term.
    named: the leaders that only other processes record.
    all_recorded: whether every process that could lead has a log.
    """

    _: KW_ONLY
    view: Timeline
    word: str
    term: Int64
    leads: Bool
    stands: Bool
    campaigns: Bool
    tentative: Bool
    group: str = ""
    named: Leaders | None = field(default=None, repr=False)
    all_recorded: bool = False

    @property
    def leaders_serve(self) -> bool:
        """Whether the cluster needs its leader to serve clients."""
        return self.view.trace.run.marks.leaders_serve


def has_marks(trace: Trace) -> bool:
    """Whether servers say when they start, stop or serve."""
    return not trace.names.isdisjoint(server.EVENTS)


def has_leaders(execution: Execution) -> bool:
    """Whether the run records leaders or elections."""
    trace = execution.trace
    has_roles = "raft.role" in trace or "raft.leader" in trace
    return has_roles or not trace.names.isdisjoint(LEAD) or bool(_leases(trace))


def has_raft_roles(trace: Trace) -> bool:
    """Whether the run records leaders or elections of Raft, or marks by Raft group."""
    if "raft.group" in trace and has_marks(trace):
        return True
    return "raft.role" in trace or "raft.leader" in trace or not trace.names.isdisjoint(LEAD[:2])


def other_roles(execution: Execution) -> Iterator[Roles]:
    """The roles in each cluster or lease of the run, except for those of Raft."""
    trace = execution.trace
    has_zab = not trace.names.isdisjoint(("zab.lead", "zab.look"))
    if has_zab:
        yield zab_roles(execution.derive(Timeline))
    elif has_marks(trace) and not has_leaders(execution) and not has_raft_roles(trace):
        yield _without_roles(execution.derive(Timeline))
    for event, read in (
        ("paxos.lead", _paxos),
        ("pbft.pre_prepare", _pbft),
        ("lock.lead", _locks),
    ):
        if event in trace.names:
            yield read(execution.derive(Timeline))
    leases = _leases(trace)
    for name in leases:
        yield _lease(execution.derive(Timeline), name, name if len(leases) > 1 else "")


def raft_roles(raft: ServerStates) -> Roles:
    """The roles in a view of one or more Raft groups."""
    role = raft.role
    if has_marks(raft.trace):
        role = np.where(_between(raft, raft.states_role, _never(raft)), role, -1)
    campaigns = isin(role, (PRE_CANDIDATE, CANDIDATE))
    changed = (role != raft.before(role)) | (raft.term != raft.before(raft.term))

    # A pre-vote leaves the state as it is, so only the event's name shows that it is repeated.
    stands = campaigns & ((changed & raft.states_role) | raft.named("raft.become_pre_candidate"))
    known = known_leaders(raft)
    named = known[raft.process[known.at] != known.process]
    all_recorded = _is_complete(raft) and bool((raft.members < len(raft.trace.processes)).all())
    return Roles(
        view=raft,
        word="term",
        term=raft.term,
        leads=role == LEADER,
        stands=stands,
        campaigns=campaigns,
        tentative=role == PRE_CANDIDATE,
        named=named[~named.among(raft.leaders, "group", "term")].first("group", "term"),
        all_recorded=all_recorded,
    )


def zab_roles(view: Timeline) -> Roles:
    """The roles of ZooKeeper's servers."""
    lead = view.named("zab.lead")
    look = view.named("zab.look")
    ends = view.named("zab.start", "zab.follow")
    leads = _between(view, lead, ends | look)
    campaigns = _between(view, look, ends | lead)
    epoch = np.where(leads, view.carry_forward(view.numbers("zab.epoch"), lead), -1)
    return Roles(
        view=view,
        word="epoch",
        term=epoch,
        leads=leads,
        stands=look,
        campaigns=campaigns,
        tentative=campaigns,
        all_recorded=_is_complete(view),
    )


def _paxos(view: Timeline) -> Roles:
    lead = view.named("paxos.lead")
    start = view.named("paxos.start_ballot")
    ballot = view.carry_forward(view.numbers("paxos.ballot"), lead | start)
    outbid = np.maximum(view.numbers("paxos.promised"), view.numbers("paxos.message_promised"))
    ends = (outbid > ballot) & (ballot >= 0)
    leads = _between(view, lead, ends | start)
    campaigns = _between(view, start, ends | lead)
    return Roles(
        view=view,
        word="ballot",
        term=ballot,
        leads=leads,
        stands=start,
        campaigns=campaigns,
        tentative=_never(view),
        all_recorded=_is_complete(view),
    )


def _pbft(view: Timeline) -> Roles:
    """A primary shows itself by its proposals.

    Every replica that asks for a new view takes part in its election.
    """
    number = view.numbers("pbft.view")
    own = ~view.kind(Kind.RECEIVE)
    proposes = view.named("pbft.pre_prepare", "pbft.new_view") & own
    asks = view.named("pbft.view_change") & own
    enters = view.named("pbft.enter_view")
    current = view.running_max(np.where(proposes | asks | enters, number, -1))
    rises = current != view.before(current)

    # Backups pass on the primary's proposals, but only after they have received them.
    proposed = np.flatnonzero(proposes & (number >= 0))
    first = proposed[
        np.lexsort((view.execution.happens_before.lamport(view.rows[proposed]), number[proposed]))
    ]
    numbers, earliest = np.unique(number[first], return_index=True)
    primary = concat(view.process[first[earliest]], -1)[np.searchsorted(numbers, number)]
    proposes &= (view.process == primary) & (number == current)
    stands = asks & rises & view.honest[view.process]
    leads = _between(view, proposes, rises)
    campaigns = _between(view, stands, rises | enters | proposes)
    return Roles(
        view=view,
        word="view",
        term=current,
        leads=leads,
        stands=stands,
        campaigns=campaigns,
        tentative=_never(view),
        all_recorded=_is_complete(view),
    )


def _locks(view: Timeline) -> Roles:
    """The servers of a replicated lock service."""
    lead = view.named("lock.lead")
    never = _never(view)
    epoch = view.carry_forward(view.numbers("lock.epoch"), lead)
    leads = _between(view, lead, view.numbers("lock.message_epoch") > epoch)
    return Roles(
        view=view,
        word="epoch",
        term=epoch,
        leads=leads,
        stands=never,
        campaigns=never,
        tentative=never,
        all_recorded=_is_complete(view),
    )


def _lease(view: Timeline, name: str, group: str) -> Roles:
    is_about_lock = view.texts("lock.name", lambda text: int(text == name)) == 1
    own = is_about_lock & ~view.present("lock.holder")
    leads = _between(view, own & view.named(*HOLDS_LEASE), own & view.named(*LOSES_LEASE))
    never = _never(view)
    return Roles(
        view=view,
        word="",
        term=np.full(len(leads), -1),
        leads=leads,
        stands=never,
        campaigns=never,
        tentative=never,
        group=group,
        all_recorded=_is_complete(view),
    )


def _without_roles(view: Timeline) -> Roles:
    never = _never(view)
    return Roles(
        view=view,
        word="",
        term=np.full(len(never), -1),
        leads=never,
        stands=never,
        campaigns=never,
        tentative=never,
    )


def _leases(trace: Trace) -> list[str]:
    """The locks whose holder is a leader, as the name of the lock or of the system says."""
    names = trace.get("lock.name")
    if names is None or names.texts is None:
        return []
    elects = "leader" in (trace.run.system or "").lower()
    return [name for name in names.texts.to_pylist() if elects or "leader" in name.lower()]


def _between(view: Timeline, begins: Bool, ends: Bool) -> Bool:
    """Whether a state holds after each event. It also ends with its process."""
    ends = ends | view.kind(Kind.CRASH, Kind.RESTART) | view.named(*server.ENDS_ROLE)
    inside: Bool = view.carry_forward(begins.astype(np.int8), begins | ends) == 1
    return inside


def _never(view: Timeline) -> Bool:
    return np.zeros(len(view.rows), np.bool_)


def _is_complete(view: Timeline) -> bool:
    """Whether the run says how many servers it has, and the whole log of each is there."""
    n = view.trace.run.n
    return n is not None and view.gaps.marked_complete and len(view.gaps.declared_whole) >= n
