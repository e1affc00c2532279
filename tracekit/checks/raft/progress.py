"""The work of Raft's log: a proposed entry is committed, and each running server applies it."""

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, concat, isin, unique
from tracekit.base.words import listed
from tracekit.checks.raft.state import CANDIDATE, LEADER, PRE_CANDIDATE
from tracekit.checks.raft.unsettled import Cluster, unsettled_clusters
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.gaps import logging_of
from tracekit.checks.rules.work import (
    MIN_RETRIES,
    NO_ROWS,
    OPEN,
    Measure,
    Wait,
    Work,
    has_verb,
    lacks_line,
)
from tracekit.english.activity import INSTALLS, MENTIONS_APPLYING
from tracekit.execution import Execution

PROPOSE = ("propose", "raft.propose")
ADVANCES = ("commit", "apply", "install", "compact")
FOLLOWER_APPLIES = "a follower applies an entry (=> apply)"


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields the commits that each group owes, and then what its servers owe."""
    if "raft" not in execution.topics and not logging_of(execution.trace).has_templates:
        return  # Other protocols need not bring every replica up to date.
    for cluster in execution.derive(unsettled_clusters):
        log = _GroupPositions(cluster)
        yield log.find_first_commit() or log.find_commits()
        if log.shows_followers(log.commits):
            # Leaders log their commits in other words, so one that is not known would seem behind.
            elected = log.raft.leaders.at
            undescribed = lacks_line(log.trace, elected, "a server becomes leader", "leader")
            yield replace(log.find_lags(log.commits, "catch-up"), undescribed=undescribed)
        if log.shows_followers(log.applies) or log.never_applies:
            yield log.find_lags(log.applies, "apply")
        elif len(log.applies.at) and len(log.servers) > 1:
            yield replace(log.find_lags(log.applies, "apply"), undescribed=FOLLOWER_APPLIES)


class _Steps:
    """The events at which an index of a process changes, in the run's order."""

    def __init__(self, cluster: Cluster, name: str, verb: str, index: Int64) -> None:
        assert isinstance(cluster.view, Raft)
        at = np.flatnonzero(index > 0)
        process = cluster.view.process[at]
        changes = (np.diff(index[at], prepend=0) != 0) | (np.diff(process, prepend=-1) != 0)
        self.at = cluster.sort(at[changes])
        self.index = index[self.at].astype(np.int64)
        self.process = cluster.view.process[self.at]
        self.rows = cluster.rows[self.at]
        self.verb = verb
        self.measure = Measure(name, self.rows, self.index - cluster.view.shift)

    def reach(self, process: int) -> int:
        """The highest index of a process. A restart need not record it again."""
        return int(self.index[self.process == process].max(initial=0))

    def first_reaching(self, goals: Int64, process: int | None = None) -> Int64:
        """For each index, the row at which a process, or any, first gets that far; else `OPEN`."""
        own = slice(None) if process is None else self.process == process
        highest = np.maximum.accumulate(self.index[own])
        return concat(self.rows[own], OPEN)[np.searchsorted(highest, goals)]


class _GroupPositions:
    """How far the servers of one group have come."""

    def __init__(self, cluster: Cluster) -> None:
        assert isinstance(cluster.view, Raft)
        self.cluster = cluster
        self.raft = raft = cluster.view
        self.trace = cluster.execution.trace
        self.lead = cluster.find_leader(raft.role == LEADER, raft.term)

        commit = raft.numbers("raft.commit")
        applied = raft.numbers("raft.apply_index")
        if "raft.apply_index" not in raft.trace and "smr.machine" not in raft.trace:
            applied = np.where(raft.present("smr.command"), raft.numbers("smr.index"), -1)
        self.commits = _Steps(cluster, "commit index", "committed", commit)
        self.applies = _Steps(cluster, "last applied", "applied", applied)
        self.snapshots = _Steps(cluster, "snapshot", "", raft.numbers("raft.snapshot_index"))
        self.decided = self.commits
        if self.applies.index.max(initial=0) > self.commits.index.max(initial=0):
            self.decided = self.applies
        self.committed = int(self.decided.index.max(initial=0))

        self.proposals = cluster.sort(np.flatnonzero(raft.named("raft.propose")))
        self.proposed = raft.numbers("raft.log_from")[self.proposals]
        if (self.proposed < 0).any():
            self.proposed = np.maximum(
                self.proposed, raft.numbers("raft.last_index")[self.proposals]
            )

    @property
    def never_applies(self) -> bool:
        """Whether applying is described, and no line shows it."""
        has_none = "smr.command" not in self.trace and not len(self.applies.at)
        return has_none and has_verb(self.trace, "apply")

    def shows_followers(self, steps: _Steps) -> bool:
        """Whether followers record an index too, and not only when they start or step down."""
        raft = self.raft
        if not (raft.role == LEADER).any():
            return len(steps.at) > 1.5 * len(unique(steps.index))
        at = steps.at[~raft.restart[steps.at]]
        if not self.trace.run.protocol:  # Server logs mention their index only now and then.
            at = at[raft.named("raft.commit", "raft.apply", "smr.apply")[at]]
        follows = (raft.role[at] != LEADER) & (raft.before(raft.role)[at] != LEADER)
        return bool(follows.any())

    def _shows_leaders(self, steps: _Steps) -> bool:
        """Whether a server records an index while it is the latest leader."""
        elected = self.cluster.sort(self.raft.leaders.at)
        reign = np.searchsorted(self.cluster.rank(elected), self.cluster.rank(steps.at)) - 1
        leader = concat(self.raft.process[elected], -1)[reign]
        return bool((leader == steps.process).any())

    @cached_property
    def servers(self) -> Int64:
        """The last position of each server that still belongs to the group."""
        raft = self.raft
        members = concat(raft.members, self.applies.process)
        ends = self.cluster.ends
        if len(self.decided.at) and raft.trace.lists("raft.voters") is not None:
            furthest = self.decided.process[np.argmax(self.decided.index)]
            configured = np.flatnonzero(raft.present("raft.voters") & (raft.process == furthest))
            if len(configured):
                voters = [
                    name for name in raft.value("raft.voters", configured[-1]) if name in raft.codes
                ]
                members = np.array(raft.group(voters), np.int64)
        return ends[isin(raft.process[ends], members)]

    # A proposed entry is committed

    def find_first_commit(self) -> Work | None:
        """Returns the commit that a leader may owe, if there is none and no template for proposals."""
        is_unclear = has_verb(self.trace, "commit") and not has_verb(self.trace, *PROPOSE)
        if not is_unclear or self.committed or self.lead < 0:
            return None
        at = np.array([self.lead])
        opened = self.cluster.rows[at]
        leader = self.raft.name(self.lead)
        note = f"{leader} became leader, and no line shows a commit.", int(opened[0])
        return Work(
            kind="commit",
            piece="an entry",
            opened=opened,
            closed=np.array([OPEN]),
            owner=self.cluster.owners(at),
            describe=lambda piece: Wait(
                f"Nothing was committed{self.cluster.where}", [note], [leader]
            ),
            undescribed="a leader takes a command (=> propose)",
        )

    def find_commits(self) -> Work:
        """Returns the proposals. Only the last leader owes commits, since others' may be lost."""
        raft = self.raft
        at = self.proposals
        opened = self.cluster.rows[at]
        by_order = self.cluster.order.first_after(opened, self.decided.rows)
        closed = np.where(self.proposed < 0, by_order, self.decided.first_reaching(self.proposed))

        is_owed = closed == OPEN
        retries = NO_ROWS
        if (raft.role == LEADER).any():
            is_owed &= raft.role[at] == LEADER
            reigns = combine_codes(raft.process[at[is_owed]], raft.term[at[is_owed]])
            retries = opened[is_owed][np.unique(reigns, return_index=True)[1]]
            if len(retries) < MIN_RETRIES:
                is_by_leader = (raft.process[at] == raft.process[self.lead]) & (at >= self.lead)
                is_owed &= is_by_leader & (self.lead >= 0)
        elif len(at):
            is_owed &= raft.process[at] == raft.process[at[-1]]
        has_lapsed = not is_owed.any()
        if has_lapsed:
            is_owed[-1:] = (closed[-1:] == OPEN) & (raft.role[at[-1:]] == LEADER)
        pieces = np.flatnonzero(is_owed | (closed != OPEN))

        def describe(piece: int) -> Wait:
            owed = np.flatnonzero(is_owed)
            latest = owed[raft.term[at[owed]] == raft.term[at[owed[-1]]]][0]
            return replace(
                self._describe_commit(int(latest)), retries=retries, has_lapsed=has_lapsed
            )

        verbs = ("commit", "raft.commit", "apply")
        return Work(
            kind="commit",
            piece="an entry",
            opened=opened[pieces],
            closed=closed[pieces],
            owner=self.cluster.owners(at[pieces]),
            describe=describe,
            measure=self.decided.measure,
            ended_by=(*ADVANCES, "leader", "follower"),
            undescribed=lacks_line(self.trace, self.decided.rows, "a server commits", *verbs),
        )

    def _describe_commit(self, proposal: int) -> Wait:
        raft = self.raft
        at = int(self.proposals[proposal])
        index = int(self.proposed[proposal])
        leader = raft.name(at)
        entry = f"entry {raft.shown(index)}" if index >= 0 else "a new entry"
        is_current = self.lead >= 0 and raft.term[self.lead] == raft.term[at]
        verb = "leads" if is_current else "led"
        role = f" {verb} term {raft.term[at]} and" if raft.leads[at] else ""
        row = int(self.cluster.rows[at])
        notes = [(f"{leader}{role} took {entry}, but has not {self.decided.verb} it.", row)]

        waits_for = [raft.name(end) for end in self.servers if raft.name(end) != leader]
        size = max(len(self.servers), len(raft.members))
        stores = self._find_stores(at, index)
        if len(stores):
            holders = sorted({leader, *map(raft.name, stores)})
            is_majority = 2 * len(holders) > size
            share = "a majority" if is_majority else "not a majority"
            sentence = f"{listed(holders)} have stored it, which is {share}."
            notes.append((sentence, int(self.cluster.rows[stores[0]])))
            waits_for = [] if is_majority else [name for name in waits_for if name not in holders]
        missing = f"Nothing was {self.decided.verb}{self.cluster.where}"
        return Wait(missing, notes, [leader], waits_for, spare=(size - 1) // 2)

    def _find_stores(self, proposal: int, index: int) -> Int64:
        """Where other servers store an entry at an index, after it was proposed."""
        raft = self.raft
        entries = raft.trace.lists("raft.entry_terms")
        if entries is None or index < 0:
            return NO_ROWS
        start = raft.numbers("raft.log_from")
        covers = (start <= index) & (index < start + np.diff(entries.bounds)[raft.rows])
        at = np.flatnonzero(covers & (raft.process != raft.process[proposal]))
        rows = self.cluster.rows
        return self.cluster.sort(at[self.cluster.order.are_after(rows[at], int(rows[proposal]))])

    # A committed entry reaches each server

    def find_lags(self, steps: _Steps, kind: str) -> Work:
        """Returns a piece for each step of a server, and an open one for each that is behind."""
        raft = self.raft
        reach = np.array([self._reach(steps, end) for end in self.servers], np.int64)
        is_behind = reach < self._find_goal(steps)
        if steps is self.commits:  # Whatever is applied was committed.
            is_behind &= np.array([self._reach(self.applies, end) for end in self.servers]) <= reach
        elif self.shows_followers(self.commits):
            is_behind &= raft.running_max(raft.commit)[self.servers] > reach
        if is_behind.any() and len(steps.at) and not self._shows_leaders(steps):
            is_behind &= ~isin(raft.process[self.servers], raft.leaders.process)
        behind = self.servers[is_behind]

        # The wait begins with the next index that any server records, since some may be skipped.
        recorded = unique(concat(steps.index, self.committed + 1))
        following = recorded[np.searchsorted(recorded, reach[is_behind], "right")]
        following = np.where(following > self.committed, reach[is_behind] + 1, following)
        opened = self.decided.first_reaching(concat(following, steps.index))
        closed = concat(np.full(len(behind), OPEN), steps.rows)
        owner = self.cluster.owners(concat(behind, steps.at))

        def describe(piece: int) -> Wait:
            return self._describe_lag(steps, int(behind[piece]), behind)

        return Work(
            kind=kind,
            piece="an entry",
            opened=opened,
            closed=closed,
            owner=owner,
            describe=describe,
            queue=owner,
            measure=steps.measure,
            ended_by=ADVANCES,
        )

    def _reach(self, steps: _Steps, end: int) -> int:
        process = int(self.raft.process[end])
        return max(steps.reach(process), self.snapshots.reach(process))

    def _find_goal(self, steps: _Steps) -> int:
        """The index that every server must record.

        A committed entry may be a new leader's no-op, or a command whose application is not logged.
        """
        recorded = unique(concat(0, steps.index))
        furthest = int(recorded[-1])
        skipped = int(np.diff(recorded[1:]).max(initial=1)) - 1
        last_step = int(steps.rows[-1]) if len(steps.rows) else -1
        elected = self.cluster.rows[self.raft.leaders.at]
        no_ops = 1 + int(self.cluster.order.are_after(elected, last_step).sum())
        is_command = self.committed in self.proposed and not skipped
        if is_command or self.committed - furthest > no_ops + skipped:
            return self.committed
        return furthest

    def _describe_lag(self, steps: _Steps, end: int, behind: Int64) -> Wait:
        raft = self.raft
        rows = self.cluster.rows
        process = int(raft.process[end])
        name = raft.name(end)
        reach = self._reach(steps, end)
        own_commit = self.commits.reach(process)
        knows = own_commit > reach
        is_everyone = len(behind) == len(self.servers) > 1

        last_step = int(steps.first_reaching(np.array([reach]), process)[0])
        stands = (
            f"has {steps.verb} up to entry {raft.shown(reach)}"
            if reach
            else f"has {steps.verb} no entry"
        )
        if knows:
            contrast = f"its own commit index is {raft.shown(own_commit)}"
        else:
            furthest = raft.names[self.decided.process[np.argmax(self.decided.index)]]
            contrast = f"{furthest} has {self.decided.verb} {raft.shown(self.committed)}"
        notes = [(f"{name} {stands}, although {contrast}.", last_step)]

        restarts = rows[np.flatnonzero(raft.restart & (raft.process == process))]
        last_row = self.cluster.order.last(steps.rows[steps.process == process])
        restarts = restarts[self.cluster.order.are_after(restarts, last_row)]
        if len(restarts) and knows:
            notes.append((f"{name} has applied nothing since it restarted.", int(restarts[0])))

        leader = raft.name(self.lead) if self.lead >= 0 else name
        is_stale_leader = raft.role[end] == LEADER and leader != name
        subject = "Nothing was applied" if is_everyone else f"{name} {steps.verb} nothing"
        has_entries = knows or leader == name
        return Wait(
            subject + self.cluster.where,
            notes,
            [raft.name(other) for other in behind] if is_everyone else [name],
            [] if has_entries else [leader],
            own_step=MENTIONS_APPLYING if has_entries and steps is self.applies else "",
            is_local=not (knows or is_everyone),
            is_cut_off=self._has_lost_touch(end, is_stale_leader),
            done_if="" if knows else rf"{INSTALLS}.*[^\w-]{raft.shown(self.committed)}\b",
        )

    def _has_lost_touch(self, end: int, is_stale_leader: bool) -> bool:
        """Whether a server leads an old term, or campaigns past the leader's."""
        raft = self.raft
        if is_stale_leader:
            logs_stepping_down = raft.named("raft.become_follower").any()
            return bool(logs_stepping_down)
        if raft.named("raft.commit", "raft.store", "smr.apply")[end]:
            return False  # It follows a leader, even if no line says so.
        if raft.role[end] == CANDIDATE and self.lead >= 0:
            return bool(raft.term[end] > raft.term[self.lead])
        return raft.role[end] in (PRE_CANDIDATE, CANDIDATE)
