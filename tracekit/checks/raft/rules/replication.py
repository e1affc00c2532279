"""Section 5.3: log replication."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.statements import Key, Statement, Why
from tracekit.base.words import both, count, listed
from tracekit.checks.raft.early_applications import find_early_applications
from tracekit.checks.raft.logs import SHORT, Changes, Commits, Entries
from tracekit.checks.raft.logs.replicas import (
    add_acknowledgements,
    add_removed_entries,
    stored_before,
)
from tracekit.checks.raft.observed import (
    ENTRIES_ACKNOWLEDGED,
    OBSERVED,
    PastByValue,
    are_logs_observed,
    is_seen_leaving_term,
)
from tracekit.checks.raft.rules.common import (
    COMMIT,
    DIGESTS,
    ENTRIES,
    LOG,
    OTHER_CHANGES,
    ROLE,
    TERM,
    raft_rule,
    without_commands,
    without_terms,
)
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, answer, unless
from tracekit.checks.rules.facts import Facts, first_difference
from tracekit.checks.rules.past import Past
from tracekit.checks.rules.rule import Finding, every, one
from tracekit.results import Violation


@raft_rule(
    "raft.leader-append-only",
    "log entry",
    ROLE,
    LOG,
    method="log changes while leading",
    reads=(ROLE, *ENTRIES, DIGESTS),
)
def leader_append_only(raft: Raft) -> Finding:
    """5.3: a leader never overwrites or deletes entries in its log; it only appends new entries."""
    logs = raft.logs
    changes = logs.changes[_are_by_leader(raft)]
    rewrites = changes[changes.replaced > 0]

    # Only the leader itself can have written, and removed, entries of its own term.
    removed_term = logs.term_of(logs.entries(rewrites.at - 1, rewrites.replaced))
    of_own_term = removed_term == raft.term[rewrites.at]

    states_term = raft.present(TERM)
    shows_state = logs.recording.prints_log & states_term
    shows_both_logs = shows_state[rewrites.at - 1] & shows_state[rewrites.at]
    is_certain = (of_own_term | shows_both_logs) & states_term[rewrites.at]

    may_omit_entries = raft.sections.having(changes.at[~raft.flags(OBSERVED)[changes.at]])
    lists_entries = raft.sections.having(changes.at[changes.listed > 0])
    reasons: tuple[Statement, ...] = ()
    if (may_omit_entries & ~lists_entries).any():
        missing = (
            "leaders changed their logs, but what they wrote is not recorded (raft.entry_terms)"
        )
        reasons = (Statement(Why.FIELD_MISSING, missing),)

    def describe(case: int) -> Violation:
        return _describe_rewrite(raft, int(rewrites.at[case]), int(rewrites.replaced[case]))

    def prove() -> Bool:
        survives = raft.described.survives(rewrites.replaced, removed_term, raft.term[rewrites.at])
        proven: Bool = survives | is_certain
        return proven

    finding = every(
        rewrites,
        answer(False, known=of_own_term | logs.kept(rewrites.at)),
        describe,
        OTHER_CHANGES,
        certain=is_certain,
        examined=int(changes.listed.sum()),
        reasons=reasons,
    )
    return raft.keep_proven(finding, prove)


def _are_by_leader(raft: Raft) -> Bool:
    """Which log changes a server made while it was known to lead."""
    at = raft.logs.changes.at
    are_by_leader = raft.logs.still_leads[at]
    if raft.logging.omits_events and len(at):
        are_by_leader &= raft.described.is_in_term(at) | raft.named("raft.propose")[at]
    return are_by_leader


def _describe_rewrite(raft: Raft, at: int, index: int) -> Violation:
    leader = raft.name(at)
    term = raft.term[at]
    entry, old, new = raft.logs.rewritten(at, index)
    if new:
        did = f"replaced {old} in"
        label = f"replaces it with {new}" if new != old else "replaces its command"
    else:
        did = f"removed {old} from"
        label = "removes it"

    events = [(event, f"leads term {term}") for event in raft.took_lead(at)]
    events += [(event, f"stores {old}") for event in raft.logs.stored(entry, raft.process[at])]
    events.append((at, label))
    return raft.violation(
        "leader-rewrote-log",
        f"{leader} {did} its own log while it led term {term}. A leader may only append.",
        events,
        facts={"leader": leader, "term": term, "index": raft.shown(index)},
    )


@raft_rule(
    "raft.truncate-on-conflict",
    "log change",
    LOG,
    method="removed entries against their replacements",
    reads=ENTRIES,
)
def truncate_on_conflict(raft: Raft) -> Finding:
    """Figure 2, AppendEntries, receiver 3: if an existing entry conflicts with a new one (same
    index but different terms), delete the existing entry and all that follow it.
    """
    logs = raft.logs
    at = logs.changes.at
    by_snapshot = raft.numbers("raft.snapshot_index")[at] >= 1  # Figure 13
    by_rollback = raft.flags("raft.rollback")[at]
    changes = logs.changes[
        ~_are_by_leader(raft) & ~_are_by_crash(raft) & ~by_snapshot & ~by_rollback
    ]
    removals = changes[(changes.replaced > 0) & ~raft.named("raft.store")[changes.at]]
    has_conflict = logs.entries(removals.until, removals.replaced) != SHORT

    # If the entries before the first removed one are not recorded, the conflict may be among them.
    old_prefix = logs.entries(removals.at - 1, removals.replaced - 1)
    new_prefix = logs.entries(removals.until, removals.replaced - 1)
    same_prefix = (removals.replaced == 1) | ((old_prefix == new_prefix) & (old_prefix >= 0))

    def describe(case: int) -> Violation:
        return _describe_removal(raft, int(removals.at[case]), int(removals.replaced[case]))

    answers = answer(has_conflict, known=has_conflict | (same_prefix & logs.kept(removals.at)))
    answers = unless(logs.may_be_unfinished(removals), answers)
    if raft.logging.omits_arrivals and len(removals):
        answers = np.where(answers == NO, _conflicts_with_leader(raft, removals), answers)

    def prove() -> Bool:
        described = raft.described
        term = logs.term_of(logs.entries(removals.at - 1, removals.replaced))
        survives = described.survives(removals.replaced, term, described.acting_leader(removals.at))
        return survives & described.shows_copies

    finding = every(removals, answers, describe, OTHER_CHANGES, examined=len(changes))
    return raft.keep_proven(finding, prove)


def _are_by_crash(raft: Raft) -> Bool:
    """Which log changes a crash may explain, since it can lose entries that nobody relies on yet.

    A follower acknowledges an entry in the step that stores it. A leader may save its own later.
    """
    changes = raft.logs.changes
    by_crash = raft.restart[changes.at]
    if "raft.lost" in raft.trace:
        for case in np.flatnonzero(raft.present("raft.lost")[changes.at] & (changes.replaced > 0)):
            at = changes.at[case]
            term = raft.logs.term_of(raft.logs.entries(at - 1, changes.replaced[case]))
            own_terms = raft.leaders.term[raft.leaders.process == raft.process[at]]
            by_crash[case] = term in own_terms
    return by_crash


def _conflicts_with_leader(raft: Raft, removals: Changes) -> Answers:
    """Whether the leader had another entry in place of the first removed one.

    Many servers remove the entry that fails the consistency check, and get the right one later.
    """
    logs = raft.logs
    index = removals.replaced
    term = logs.term_of(logs.entries(removals.at - 1, index))
    described = raft.described
    agrees = described.leader_has(index, term, described.acting_leader(removals.at))
    if described.shows_followers:
        agrees |= described.leader_has(index, term, raft.term[removals.at])
    by_index = logs.all.per("index")
    is_contested = isin(index, by_index.where(by_index.differ("term")).facts.index)
    return answer(~agrees, known=agrees | is_contested)


def _describe_removal(raft: Raft, at: int, index: int) -> Violation:
    logs = raft.logs
    server = raft.name(at)
    entry, what, _ = logs.rewritten(at, index)
    following = int(logs.last_index[at - 1]) - index
    removed = f"{what} and {count(following, 'more entry')}" if following > 0 else what

    events = [(event, f"stores {what}") for event in logs.stored(entry, raft.process[at])]
    events.append((at, raft.text(at)))
    fault = f"removed {removed}, although it was sent no conflicting entry"
    if raft.restart[at]:
        fault = f"lost {removed} when it restarted"
    return raft.violation(
        "removed-without-conflict",
        f"{server} {fault}. A server may remove entries only on a conflict.",
        events,
        facts={
            "process": server,
            "index": raft.shown(index),
            "removed": following + 1,
            "term": raft.term[at],
        },
    )


@raft_rule(
    "raft.log-matching",
    "log entry",
    LOG,
    "raft.entry_terms",
    method="one command and one predecessor for each index and term, over all logs ever held",
    reads=ENTRIES,
)
def log_matching(raft: Raft) -> Finding:
    """5.3: if two entries in different logs have the same index and term, then they store the same
    command, and the logs are identical in all preceding entries.
    """
    entries = raft.logs.all
    same_entry = ["group", "index", "term"]
    describe = partial(_describe_mismatch, raft)

    # By induction, logs agree in all preceding entries if each entry has only one predecessor.
    reasons = without_terms(raft, raft.logs.writes)
    reasons = reasons or without_commands(entries.command, "raft.entry_digests")
    finding = one(
        "command", "previous_term", per=same_entry, of=entries, describe=describe, reasons=reasons
    )

    def certain_mismatches() -> list[Entries]:
        # Different commands are always certain; different predecessors only if the same events
        # list them.
        with_predecessor = entries[entries.inner]
        commands = one("command", per=same_entry, of=entries, describe=describe)
        predecessors = one("previous_term", per=same_entry, of=with_predecessor, describe=describe)
        return [*commands.broken, *predecessors.broken]

    changed = raft.logs.changes.at
    logs_per_group = raft.sections.count_distinct(raft.process[changed], changed)
    has_several_logs = raft.sections.agree(logs_per_group > 1)
    examined = finding.examined if has_several_logs or len(finding.broken) else 0
    finding = replace(finding, certain=certain_mismatches, examined=examined)
    return raft.keep_proven(finding, needs_roles=False)


def _describe_mismatch(raft: Raft, entries: Entries) -> Violation:
    column, pair = first_difference(entries, "command", "previous_term")
    pair = raft.in_file_order(pair)
    index = raft.shown(pair.index[0])
    term = pair.term[0]
    names = [raft.name(at) for at in pair.at]
    if column == "command":
        anomaly = "same-entry-different-command"
        difference = "different commands in"
        details = [f"command {raft.logs.digest(entry)}" for entry in pair.entry]
    else:
        anomaly = "same-entry-different-prefix"
        difference = "different entries before"
        details = [
            f"after an entry of term {previous}" if previous else "as the first entry"
            for previous in pair.previous_term
        ]

    labels = [f"stores entry {index} of term {term}, {detail}" for detail in details]
    return raft.violation(
        anomaly,
        f"{both(names)} had {difference} entry {index} of term {term}. "
        "Entries with the same index and term must be the same, and so must all earlier entries.",
        zip(pair.at, labels, strict=True),
        facts={"index": index, "term": term, "processes": names},
        rivals=pair.at,
    )


@raft_rule(
    "raft.commit-index-monotonic",
    "commit",
    COMMIT,
    method="recorded commit indexes in program order",
    reads=(),
)
def commit_index_monotonic(raft: Raft) -> Finding:
    """Figure 2: commitIndex increases monotonically; it is volatile."""
    old = raft.before(raft.commit)
    new = raft.commit
    comparable = (old >= 0) & (new >= 0) & ~raft.restart
    decreases = Facts(np.flatnonzero(comparable & (new < old)))

    # An unrecorded restart would explain a decrease, but it would also end a leadership.
    at = decreases.at
    still_leads = raft.still_leads[at] & raft.present(ROLE)[at] & raft.present(TERM)[at]
    answers = answer(False, known=still_leads | ~raft.may_have_restarted(at))

    commits = np.flatnonzero((comparable & (new != old)) | ((old < 0) & (new > 0)))
    examined = int(raft.sections.count(commits)[raft.sections.having(comparable)].sum())

    def describe(case: int) -> Violation:
        return _describe_lower_commit(raft, at[case], raft.shown(old[at[case]]))

    advice = "record raft.init or raft.restart at every start"
    if raft.logging.has_templates:
        advice = "describe such lines with `restart`"
    sentence = "the commit index fell, but the process may have restarted"
    why = Statement(Why.EVENTS_MISSING, sentence).with_step(advice, in_brackets=True)
    return every(decreases, answers, describe, why, certain=still_leads, examined=examined)


def _describe_lower_commit(raft: Raft, at: int, old: int) -> Violation:
    server = raft.name(at)
    new = raft.shown(raft.commit[at])
    return raft.violation(
        "commit-index-decreased",
        f"{server}'s commit index fell from {old} to {new}. "
        "Committed entries stay committed, so it can only grow.",
        [
            (raft.since(raft.commit, at - 1), f"commits up to {old}"),
            (at, f"{raft.text(at)}: commit index {new}"),
        ],
        facts={"process": server, "from": old, "to": new, "term": raft.term[at]},
    )


@raft_rule(
    "raft.commit-stability",
    "log entry",
    COMMIT,
    LOG,
    method="log changes against the previous commit index",
    reads=(*ENTRIES, DIGESTS),
)
def commit_stability(raft: Raft) -> Finding:
    """5.3: committed entries are durable."""
    logs = raft.logs
    changes = logs.changes
    commit_before = raft.before(raft.running_max(logs.commit))[changes.at]
    if logs.lag:  # Use what was known before the previous change.
        process = raft.process[changes.at]
        commit_before = np.where(process == np.roll(process, 1), np.roll(commit_before, 1), -1)
        commit_before[:1] = -1
        # An entry was committed in any case if the server last applied one of the same term there.
        applied_at = raft.carry_forward(np.arange(len(raft.rows)), raft.present("raft.apply_term"))
        applied_at = raft.before(applied_at)[changes.at]
        index = np.where(applied_at >= 0, raft.numbers("raft.apply_index")[applied_at], -1)
        term = logs.term_of(logs.entries(changes.at - 1, index))
        is_applied = (term >= 0) & (term == raft.numbers("raft.apply_term")[applied_at])
        commit_before = np.maximum(commit_before, np.where(is_applied, index, -1))

    loses_committed = (changes.replaced > 0) & (changes.replaced <= commit_before)
    losses = changes[loses_committed]
    commit = commit_before[loses_committed]
    # A log that ends before the commit index is wrong whatever it held before.
    too_short = (logs.index_of(logs.log[losses.until]) < commit) & (not logs.lag)
    may_be_restored = logs.may_be_unfinished(losses)

    def describe(case: int) -> Violation:
        return _describe_loss(raft, int(losses.at[case]), int(losses.replaced[case]), commit[case])

    def prove() -> Bool:
        may_keep_rest = raft.named("raft.store") | raft.present("raft.snapshot_index")
        is_cut = too_short & ~may_keep_rest[losses.at] & raft.described.shows_copies
        is_cut &= logs.sure[losses.until]
        old_term = logs.term_of(logs.entries(losses.at - 1, losses.replaced))
        is_overwritten = logs.entries(losses.until, losses.replaced) > 0
        committed_at = raft.carry_forward(np.arange(len(raft.rows)), raft.present(COMMIT))
        leader = raft.described.acting_leader(committed_at[losses.at - 1])
        was_committed = raft.described.survives(losses.replaced, old_term, leader)
        prints_log = logs.recording.prints_log
        was_committed |= prints_log[losses.at - 1] & prints_log[losses.at]
        proven: Bool = is_cut | (is_overwritten & was_committed)
        return proven

    finding = every(
        losses,
        answer(False, known=(too_short | logs.kept(losses.at)) & ~may_be_restored),
        describe,
        OTHER_CHANGES,
        certain=too_short,
        examined=int(changes.listed[commit_before >= 0].sum()),
        reasons=_doubt_commits_beyond_logs(raft),
        rests_on=logs.rests_on,
    )
    return raft.keep_proven(finding, prove, needs_roles=False)


def _doubt_commits_beyond_logs(raft: Raft) -> tuple[Statement, ...]:
    """A reason if a server commits entries that it never stores.

    That proves no violation, since the server may have been stopped before it recorded them.
    """
    unfilled = np.flatnonzero(raft.logs.unfilled)
    if not len(unfilled) or (raft.logging.omits_events and raft.described.omitted_writes):
        return ()
    at = int(unfilled[np.argmin(raft.rows[unfilled])])
    last = raft.logs.last_index[at]
    end = f"ended at entry {raft.shown(last)}" if last else "was empty"
    sentence = (
        f"{raft.name(at)} committed up to entry {raft.shown(raft.commit[at])} "
        f"({raft.place(at)}), but its log {end}, and it is never seen to store the rest."
    )
    return (
        Statement(Why.AMBIGUOUS, sentence).with_step(
            "log every entry that it stores; if you do, check that it limits its commit index to "
            "its own log"
        ),
    )


def _describe_loss(raft: Raft, at: int, index: int, commit: int) -> Violation:
    server = raft.name(at)
    _, old, new = raft.logs.rewritten(at, index)
    did = "replaced" if new else "removed"
    begin = raft.begin[at]
    committed_at = begin + np.flatnonzero(raft.commit[begin:at] >= index)[0]
    return raft.violation(
        "committed-entry-lost",
        f"{server} {did} {old}, which it knew to be committed (commit index {raft.shown(commit)}). "
        "Committed entries never change.",
        [
            (committed_at, f"commits up to {raft.shown(raft.commit[committed_at])}"),
            (at, f"{raft.text(at)}: entry {raft.shown(index)} is lost"),
        ],
        facts={
            "process": server,
            "index": raft.shown(index),
            "commit": raft.shown(commit),
            "term": raft.term[at],
        },
    )


@raft_rule("raft.commit-quorum", "commit", ROLE, COMMIT, LOG, reads=(ROLE, *ENTRIES))
def commit_quorum(raft: Raft) -> Finding:
    """5.3: a log entry is committed once the leader that created it has replicated it on a majority
    of the servers.
    """
    finding = _judge_commits(raft)
    if not len(finding.broken) and len((early := find_early_applications(raft)).broken):
        return replace(early, examined=max(finding.examined, early.examined), method=finding.method)
    return finding


def _judge_commits(raft: Raft) -> Finding:
    commits = raft.logs.commits
    if not raft.may_follow_messages and len(commits) and not raft.voters.reason:
        return _judge_described_commits(raft)
    is_unordered = bool(raft.logs.past.why_no_order)
    by_states = is_unordered and not raft.voters.reason and are_logs_observed(raft)
    past = PastByValue(raft, raft.term) if by_states else raft.logs.past
    stored = _find_replicas(raft, past)

    def describe(case: int) -> Violation:
        return _describe_too_few_replicas(raft, past, commits[[case]], stored[case])

    if by_states and raft.sections.any(commits.at):
        answers = raft.unless_deferred(commits.at, _judge_by_states(raft, stored))
        why = Statement(
            Why.ORDER_UNKNOWN,
            "too few servers show the entry before its commit",
        ).with_step(
            "record each state before the response leaves, or record the messages", in_brackets=True
        )
        rests_on = (*raft.voters.rests_on, ENTRIES_ACKNOWLEDGED)
        method = "entries that the servers' states show"
        return every(commits, answers, describe, why, rests_on=rests_on, method=method)

    why = Statement(
        Why.EVENTS_MISSING, "the logs of too many voters are not recorded at that point"
    )
    method = "entries stored before each commit"
    return raft.by_quorum(commits, stored, past, describe, why, method=method)


def _judge_described_commits(raft: Raft) -> Finding:
    """Compares each commit with the entries that servers have printed by then."""
    commits = raft.logs.commits
    described = raft.described
    if described.clock is None:
        why = Statement(
            Why.ORDER_UNKNOWN, "the logs have no times that order their lines", key=Key.NEEDS_TIMES
        )
        return Finding(0, reasons=(why,))
    past = PastByValue(raft, described.clock)
    stored = _find_replicas(raft, past)
    answers = unless(not described.is_one_log, raft.voters.quorum(commits.at, stored))

    def describe(case: int) -> Violation:
        return _describe_too_few_replicas(raft, past, commits[[case]], stored[case])

    why = Statement(Why.EVENTS_MISSING, "too few servers show the entry before its commit")
    rests_on = (*raft.voters.rests_on, ENTRIES_ACKNOWLEDGED)
    method = "entries that the servers' lines show"
    return raft.keep_proven(
        every(commits, answers, describe, why, rests_on=rests_on, method=method)
    )


def _describe_too_few_replicas(
    raft: Raft, past: Past, commit: Commits, stored: Answers
) -> Violation:
    at = int(commit.at[0])
    index = raft.shown(commit.index[0])
    entry = int(commit.entry[0])
    leader = raft.name(at)
    term = raft.term[at]
    what = raft.logs.text(entry)
    configuration = raft.voters.at(at)
    holders = [raft.names[member] for member in configuration.members if stored[member] == YES]

    stored_at = np.array(raft.logs.stored(entry))
    is_known = past.includes(stored_at, at)
    events = [(event, f"stores {what}") for event in stored_at[is_known]]
    events.append((at, f"commits up to {index}"))
    return raft.violation(
        "committed-without-quorum",
        f"{leader}, leader of term {term}, committed {what} when only {listed(holders)} had "
        f"stored it; it needs {configuration.needs(raft.names)}."
        f"{_describe_unheard(raft, stored_at[~is_known], at, holders)}",
        events,
        facts={
            "leader": leader,
            "term": term,
            "index": index,
            "stored_on": holders,
            "needed": configuration.needed,
        },
    )


def _describe_unheard(raft: Raft, stores: Int64, commit: int, holders: list[str]) -> str:
    """Returns a sentence on the servers whose copy is earlier than a commit only by the clock."""
    if not raft.may_follow_messages or not len(raft.time_rank):
        return ""
    earlier = stores[raft.time_rank[stores] < raft.time_rank[commit]]
    names = sorted({raft.name(at) for at in earlier}.difference(holders))
    if not names:
        return ""
    return f" By the clock, {listed(names)} had it too, but no message had told the leader."


def _find_replicas(raft: Raft, past: Past) -> Answers:
    """Shape (commits, names): who had stored the entry in the past of each commit."""
    commits = raft.logs.commits
    stored = stored_before(raft.logs, commits, past)

    # Look for further evidence only where a quorum is still lacking.
    lacks_quorum = raft.voters.quorum(commits.at, stored) != YES
    add_removed_entries(raft.logs, stored, commits, lacks_quorum, past)
    lacks_quorum = raft.voters.quorum(commits.at, stored) != YES
    return add_acknowledgements(raft.logs, stored, commits, lacks_quorum)


def _judge_by_states(raft: Raft, stored_in_term: Answers) -> Answers:
    """Whether each commit had a quorum, if no messages order the events.

    Clocks may differ, so timestamps prove no violation. Terms do: a server that left the leader's
    term without the entry never acknowledged it.
    """
    at = raft.logs.commits.at
    stored_in_time = _find_replicas(raft, PastByValue(raft, raft.numbers("time_ns")))
    at_most = unless(~is_seen_leaving_term(raft, at), stored_in_term)
    stored = np.where(stored_in_time == YES, YES, np.minimum(at_most, MAYBE))
    return raft.voters.quorum(at, stored)
