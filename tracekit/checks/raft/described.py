"""What a run proves about the servers' logs if its user has chosen which lines to read.

Any sort of line may lack a template, so a server may have stepped down, stored or removed entries,
or installed a snapshot without an event. Two facts of Raft limit what can have gone unseen. Only a
leader makes a log change, and it removes only entries that its own log lacks.

A violation that follows in spite of unseen events stands. Any other is only suspected, until the
user declares the run complete.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import (
    Bool,
    Int64,
    combine_codes,
    concat,
    factorize,
    inverse_permutation,
    isin,
    max_by_group,
    order_by,
)
from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.logs import MAX_INDEX, Committed, Logs
from tracekit.checks.raft.state import FOLLOWER
from tracekit.checks.raft.votes import Candidacy, requested_votes
from tracekit.checks.rules.rule import Finding, suspect
from tracekit.trace.trace import has_several_logs

ANY_TERM = MAX_INDEX
UNLESS_COMPLETE = Statement(
    Why.AMBIGUOUS,
    "But lines that no template describes may explain it.",
).with_step("if every change of a log, role and commit index is described, add --complete")


class DescribedLogs:
    """The evidence in the described lines of one Raft group."""

    def __init__(self, logs: Logs) -> None:
        self.logs = logs
        self.raft = logs.raft
        sections = self.raft.sections
        sections.agree(np.arange(len(sections)))  # This singles out each group.
        self._leaders = self.raft.leaders.first("term").by("term")
        self._writes = logs.changes[logs.changes.listed > 0]

    def keep_proven(
        self, finding: Finding, prove: Callable[[], Bool] | None, needs_roles: bool
    ) -> Finding:
        """Withdraws the violations that lines without a template may explain.

        prove: returns which cases no such line explains. By default, those are the certain ones.
        needs_roles: whether the rule depends on the servers' roles and terms, or only on their logs.
        """
        omission = self.omission if needs_roles else self._omitted_changes
        if self.raft.gaps.declared_complete and not omission:
            return finding
        if prove is None:
            proven = list(finding.certain())
        else:
            is_proven = prove()
            proven = [case for case in finding.broken if is_proven[case]]
        if proven:
            return replace(finding, broken=proven)

        if omission:
            return replace(finding, broken=(), reasons=(*finding.reasons, omission))
        caveat = UNLESS_COMPLETE
        if self.clock is None:
            caveat = caveat.reworded(f"{caveat} Times in the logs may also settle it.")
        return suspect(finding, caveat)

    # What the description leaves out

    @cached_property
    def omission(self) -> Statement | None:
        """Says which lines evidently lack a template. Then apparent violations mean nothing."""
        if self.omitted_writes:
            return self.omitted_writes
        raft = self.raft
        steps = self.logs.changed | raft.present("raft.commit")
        by_leaders = np.flatnonzero(steps & raft.leads)
        if not self.shows_followers and not self.is_in_term(by_leaders).all():
            return _ask_for("a leader steps down", "`follower`")
        return self._omitted_changes

    @cached_property
    def _omitted_changes(self) -> Statement | None:
        """Like `omission`, but only for the lines that change a log."""
        if self.omitted_entries:
            return self.omitted_entries
        if (self.logs.changes.agrees < 0).any() or self._requests_contradict_logs:
            return _ask_for("the logs change in other ways", "`entry`, `truncate` or `install`")
        return None

    @cached_property
    def omitted_writes(self) -> Statement | None:
        """Says so if only the leaders' entries are described, or only the followers'."""
        if not (self.raft.numbers("raft.log_from") >= 1).any():
            return None
        if not self._is_by_creator.any():
            return _ask_for("a leader appends a command", "`propose`")
        if not self.shows_copies:
            return _ask_for("a follower stores an entry", "`entry`")
        return None

    @property
    def omitted_entries(self) -> Statement | None:
        """Like `omitted_writes`, for the rules that do not ask who created an entry.

        If no line says who leads, the entries of leaders look like any others. They are then missing
        only if a server commits more than it stores.
        """
        shows_leaders = len(self._leaders) > 0 or self._is_by_creator.any()
        return self.omitted_writes if shows_leaders or self.logs.lag else None

    @property
    def shows_copies(self) -> bool:
        """Whether followers' entries are described. If not, removed ones may be stored again."""
        raft = self.raft
        shows_whole_copies = self.logs.recording.prints_log & raft.states_role & ~raft.campaigns
        return not self._is_by_creator.all() or bool(shows_whole_copies.any())

    @cached_property
    def _is_by_creator(self) -> Bool:
        """Which writes add an entry of the term that their server leads."""
        raft = self.raft
        at = self._writes.at
        writes = self.logs.writes
        has_own_term = self.logs.last_term[at] == raft.term[at]
        has_own_term |= isin(at, writes.at[writes.term == raft.term[writes.at]])
        is_of_own_term = raft.leads[at] & has_own_term
        is_by_creator: Bool = raft.named("raft.propose")[at] | is_of_own_term
        return is_by_creator

    @cached_property
    def shows_followers(self) -> bool:
        """Whether any line says that a server becomes a follower."""
        raft = self.raft
        return bool((raft.states_role & (raft.role == FOLLOWER)).any())

    @property
    def _requests_contradict_logs(self) -> bool:
        requests = requested_votes(self.raft)
        sent = requests[requests.candidate == self.raft.process[requests.at]]
        sent = sent.first("candidate", "term")
        rebuilt = self.logs.last_index[sent.at]
        return bool(((rebuilt >= 0) & (rebuilt != sent.last_index)).any())

    # Which leaders a server may have followed

    @cached_property
    def clock(self) -> Int64 | None:
        """By position, the rank of each event in time, if the run has times or one recorder."""
        raft = self.raft
        if len(raft.time_rank):
            return raft.time_rank
        if not raft.present("time_ns").all():
            return None
        return inverse_permutation(order_by(raft.numbers("time_ns"), raft.rows))

    @property
    def is_one_log(self) -> bool:
        """Whether several servers wrote to one file, and so probably share a clock."""
        return not has_several_logs(self.raft.trace) and len(self.raft.members) >= 2

    def latest_leader(self, at: Int64) -> Int64:
        """The highest term whose leader may have reached the server by each event.

        Terms only grow, so it is at most the next term that the server states. Nor can its leader
        be elected later.
        """
        raft = self.raft
        following = raft.next_event(raft.present("raft.term"), at)
        stated = raft.term[following].astype(np.int64)
        limit = np.where(following >= 0, stated, ANY_TERM)

        # Separate logs may have different clocks, and the new leader's log may be missing.
        leaders = self._leaders
        if not len(leaders) or not (self.is_one_log or self.shows_followers):
            return limit
        if self.clock is None:
            last_led: Int64 = np.minimum(limit, leaders.term.max())
            return last_led
        leaders = leaders[order_by(self.clock[leaders.at])]
        elected = np.searchsorted(self.clock[leaders.at], self.clock[at], side="right")
        highest = concat(np.int64(0), np.maximum.accumulate(leaders.term))
        latest: Int64 = np.minimum(limit, highest[elected])
        return latest

    def acting_leader(self, at: Int64) -> Int64:
        """Like `latest_leader`, for events that a leader causes: log changes and commits."""
        term: Int64 = np.maximum(self.latest_leader(at), self.raft.term[at])
        return term

    def is_in_term(self, at: Int64) -> Bool:
        """Whether the server was still in its last recorded term at each log change or commit."""
        is_in_term: Bool = self.latest_leader(at) <= self.raft.term[at]
        return is_in_term

    # What its log held

    def leader_has(self, index: Int64, term: Int64, led: Int64) -> Bool:
        """Whether the leader of the term `led` created each entry, or had it when it won."""
        leaders = self._leaders
        has_entry: Bool = (term == led) & (term >= 0)
        known = isin(led, leaders.term) & (term >= 0)
        won_at = leaders.at[np.searchsorted(leaders.term, led[known])]
        held_term = self.logs.term_of(self.logs.entries(won_at, index[known]))
        has_entry[known] |= held_term == term[known]
        return has_entry

    def survives(self, index: Int64, term: Int64, until: Int64) -> Bool:
        """Whether each entry is safe from the leaders up to the term `until`, as all have it."""
        if not len(self._leaders):
            return (term >= 0) & (until <= term)
        led_terms = np.union1d(self._leaders.term, self.logs.all.term)
        is_safe: Bool = (term >= 0) & (until < ANY_TERM)
        leader = np.searchsorted(led_terms, term, side="right")
        end = np.searchsorted(led_terms, until, side="right")
        pending = np.flatnonzero(is_safe & (leader < end))
        while len(pending):
            led = led_terms[leader[pending]]
            is_safe[pending] = self.leader_has(index[pending], term[pending], led)
            leader[pending] += 1
            pending = pending[is_safe[pending] & (leader[pending] < end[pending])]
        return is_safe

    @cached_property
    def committed(self) -> Committed:
        """The commits of entries that no leader can have replaced by then, sorted by term."""
        logs = self.logs
        commits = replace(logs.committed, term=self.acting_leader(logs.committed.at))
        index = logs.index_of(commits.entry)
        return commits[self.survives(index, logs.term_of(commits.entry), commits.term)].by("term")

    def last_committed(self, term: Int64) -> Int64:
        """The index of the last `committed` entry of each term, or 0. No server may remove it."""
        entries = self.committed.entry
        terms, codes = factorize(concat(term, self.logs.term_of(entries)))
        last = max_by_group(codes[len(term) :], self.logs.index_of(entries), len(terms), 0)
        return last[codes[: len(term)]]

    def ends_as_rebuilt(self, at: Int64) -> Bool:
        """Whether the log of each candidate or new leader had no entries beyond the rebuilt ones.

        It may say so itself. Otherwise the first entry that it appends shows where the log ended.
        """
        raft = self.raft
        logs = self.logs
        end = (logs.last_term[at], logs.last_index[at])
        rebuilt = Candidacy(at, raft.process[at], raft.term[at], *end, asked=at < 0)
        is_requested = rebuilt.among(
            requested_votes(raft), "candidate", "term", "last_term", "last_index"
        )

        following = raft.next_event(logs.changed, np.minimum(at + 1, len(raft.rows) - 1))
        appends = self._writes.at[self._is_by_creator & (self._writes.agrees > 0)]
        is_extended = isin(following, appends)
        is_extended &= self._leads_alone(rebuilt.candidate, rebuilt.term, raft.term[following])
        return (
            logs.recording.states_end[at]
            | is_requested
            | (is_extended & self._is_copied(following))
        )

    def _leads_alone(self, server: Int64, first: Int64, last: Int64) -> Bool:
        """Whether no other server led any of the terms from `first` to `last`."""
        leaders = self._leaders
        if not len(leaders):
            return np.zeros(len(server), np.bool_)
        handovers = np.cumsum(np.diff(leaders.process, prepend=-1) != 0)
        begin, end = np.minimum(np.searchsorted(leaders.term, [first, last]), len(leaders) - 1)
        is_alone: Bool = (leaders.process[end] == server) & (handovers[begin] == handovers[end])
        return is_alone

    def _is_copied(self, at: Int64) -> Bool:
        """Whether a follower stores the entry of each write after an entry of the same term.

        If so, the writer's previous entry was not overwritten unseen.
        """
        logs = self.logs
        writes = concat(at, self._writes.at[~self._is_by_creator])
        index = logs.last_index[writes]
        previous_term = np.where(index > 1, logs.term_of(logs.entries(writes, index - 1)), 0)
        codes = combine_codes(index, logs.last_term[writes], previous_term)
        return isin(codes[: len(at)], codes[len(at) :]) & (previous_term[: len(at)] >= 0)


def _ask_for(event: str, verbs: str) -> Statement:
    sentence = f"no template says when {event}"
    return Statement(Why.EVENTS_MISSING, sentence, undescribed=True).with_step(
        f"describe such lines with {verbs}", in_brackets=True
    )
