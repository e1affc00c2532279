"""Everything that the rules of Raft read from a trace.

Each part is computed when a rule first needs it.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

from tracekit.base.arrays import Bool, Int64
from tracekit.base.statements import Statement
from tracekit.checks.raft.described import DescribedLogs
from tracekit.checks.raft.logs import Logs
from tracekit.checks.raft.members import Members
from tracekit.checks.raft.observed import PastOfSteps
from tracekit.checks.raft.picture import logs_at, votes_in
from tracekit.checks.raft.snapshots import Snapshots, recorded_snapshots
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.raft.votes import (
    Votes,
    recorded_votes,
    unrecorded_own_votes,
    votes_in_responses,
)
from tracekit.checks.rules.answers import Answers
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.past import Past
from tracekit.checks.rules.rule import Finding, every
from tracekit.results import Violation
from tracekit.trace.schema import Kind


class Raft(ServerStates):
    """The servers' states together with their logs, configurations, votes and snapshots."""

    @cached_property
    def logs(self) -> Logs:
        """Every process's log."""
        return Logs(self)

    @cached_property
    def as_recorded(self) -> Raft | None:
        """The view in which no log changed unseen; None if this one assumes that anyway."""
        if not self.logs.recording.stale.any() or "raft.log_from" not in self.trace:
            return None
        view = Raft(self.execution)
        view.keeps_stale_logs = True
        return view

    @cached_property
    def voters(self) -> Members:
        """Who votes."""
        return Members(self.logs)

    @cached_property
    def votes(self) -> Votes:
        """Who voted for whom."""
        return recorded_votes(self)

    @cached_property
    def received_votes(self) -> Votes:
        """The votes that only their candidates record.

        The voter may have no log, or one that begins later.
        """
        received = votes_in_responses(self, Kind.RECEIVE).first("voter", "term", "candidate")
        return received[~received.among(self.votes, "voter", "term", "candidate")]

    @cached_property
    def own_votes(self) -> tuple[Votes, Int64]:
        """See `unrecorded_own_votes`."""
        return unrecorded_own_votes(self, self.votes)

    @cached_property
    def snapshots(self) -> Snapshots:
        """The snapshots that are taken or installed."""
        return recorded_snapshots(self)

    @cached_property
    def past_votes(self) -> Past:
        """The order of events, for rules about votes."""
        return PastOfSteps(self, self.members, {"raft.request_vote": "raft.request_vote_response"})

    @cached_property
    def described(self) -> DescribedLogs:
        """What the logs prove, if the user has chosen which lines to read."""
        return DescribedLogs(self.logs)

    def keep_proven(
        self, finding: Finding, prove: Callable[[], Bool] | None = None, *, needs_roles: bool = True
    ) -> Finding:
        """Allows for the lines that a description leaves out. See `DescribedLogs.keep_proven`."""
        if not self.logging.omits_events:
            return finding
        if len(finding.broken):
            return self.described.keep_proven(finding, prove, needs_roles)
        if "raft.log_from" not in self.trace:
            return finding
        described = self.described
        omission = described.omitted_writes if needs_roles else described.omitted_entries
        return replace(finding, reasons=(*finding.reasons, omission)) if omission else finding

    def by_quorum(
        self,
        cases: Facts,
        did: Answers,
        past: Past,
        describe: Callable[[int], Violation],
        why: Statement,
        method: str,
    ) -> Finding:
        """The rule that every case needs a quorum of its current voters.

        did: shape (cases, names): whether each process had acted in the past of each case.
        """
        unknown = tuple(reason for reason in (self.voters.reason, past.why_no_order) if reason)
        if unknown and self.sections.any(cases.at):
            return Finding(0, reasons=unknown)
        answers = self.unless_deferred(
            cases.at, past.assuming_whole(self.voters.quorum(cases.at, did), cases.at)
        )
        return every(
            cases,
            answers,
            describe,
            why.reworded(why + past.responses_clause),
            rests_on=self.voters.rests_on + past.rests_on,
            method=f"{method}, {past.method}",
        )

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """The votes if an election went wrong, else every server's log at each step."""
        return votes_in(self, self.votes, positions, facts) or logs_at(self.logs, positions, facts)
