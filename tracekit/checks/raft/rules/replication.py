"""Section 5.3: log replication."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.statements import Statement, Why
from tracekit.base.words import both, count, listed
from tracekit.checks.raft.logs import SHORT, Entries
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
)
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.answers import MAYBE, YES, Answers, answer, unless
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
    changes = raft.logs.changes[raft.logs.still_leads[raft.logs.changes.at]]
    rewrites = changes[changes.replaced > 0]
    # Only the leader itself can have written, and removed, entries of its own term.
    own = logs.term_of(logs.entries(rewrites.at - 1, rewrites.replaced)) == raft.term[rewrites.at]

    def describe(case: int) -> Violation:
        at = int(rewrites.at[case])
        index = int(rewrites.replaced[case])
        name = raft.name(at)
        term = raft.term[at]
        old, what, new = logs.rewritten(at, index)
        return raft.violation(
            "leader-rewrote-log",
            f"{name} {f'replaced {what} in' if new else f'removed {what} from'} its own log while "
            f"it led term {term}. A leader may only append.",
            [
                *((p, f"leads term {term}") for p in raft.took_lead(at)),
                *((p, f"stores {what}") for p in logs.stored(old, raft.process[at])),
                (at, f"replaces it with {new}" if new else "removes it"),
            ],
            facts={"leader": name, "term": term, "index": index},
        )

    may_omit_entries = changes.at[~raft.flags(OBSERVED)[changes.at]]
    unstated = (
        raft.sections.having(may_omit_entries)
        & ~raft.sections.having(changes.at[changes.listed > 0])
    ).any()
    return every(
        rewrites,
        answer(False, own | logs.kept(rewrites.at)),
        describe,
        OTHER_CHANGES,
        certain=own & raft.present(TERM)[rewrites.at],
        examined=int(changes.listed.sum()),
        reasons=(
            Statement(
                Why.FIELD_MISSING,
                "leaders changed their logs, but what they wrote is not recorded "
                "(raft.entry_terms)",
            ),
        )
        if unstated
        else (),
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
    at = raft.logs.changes.at
    by_snapshot = raft.numbers("raft.snapshot_index")[at] >= 1  # Figure 13
    changes = logs.changes[
        ~logs.still_leads[at] & ~raft.restart[at] & ~by_snapshot & ~raft.flags("raft.rollback")[at]
    ]
    removals = changes[changes.replaced > 0]
    conflict = logs.entries(removals.at, removals.replaced) != SHORT
    # If the entries before the first removed one are not recorded, the conflict may be among them.
    before = [logs.entries(at, removals.replaced - 1) for at in (removals.at - 1, removals.at)]
    same = (removals.replaced == 1) | ((before[0] == before[1]) & (before[0] >= 0))

    def describe(case: int) -> Violation:
        at = int(removals.at[case])
        index = int(removals.replaced[case])
        name = raft.name(at)
        old, what, _ = logs.rewritten(at, index)
        others = int(logs.last_index[at - 1]) - index
        removed = f"{what} and {count(others, 'more entry')}" if others > 0 else what
        return raft.violation(
            "removed-without-conflict",
            f"{name} removed {removed}, although it was sent no conflicting entry. "
            "A server may remove entries only on a conflict.",
            [
                *((p, f"stores {what}") for p in logs.stored(old, raft.process[at])),
                (at, raft.text(at)),
            ],
            facts={"process": name, "index": index, "removed": others + 1, "term": raft.term[at]},
        )

    answers = answer(conflict, conflict | (same & logs.kept(removals.at)))
    return every(removals, answers, describe, OTHER_CHANGES, examined=len(changes))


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

    def describe(alike: Entries) -> Violation:
        which, pair = first_difference(alike, "command", "previous_term")
        pair = raft.in_file_order(pair)
        index = pair.index[0]
        term = pair.term[0]
        names = [raft.name(at) for at in pair.at]
        how = "different commands in"
        words = [f"command {raft.logs.digest(entry)}" for entry in pair.entry]
        if which == "previous_term":
            how = "different entries before"
            words = [
                f"after an entry of term {term}" if term else "as the first entry"
                for term in pair.previous_term
            ]
        return raft.violation(
            "same-entry-different-command" if which == "command" else "same-entry-different-prefix",
            f"{both(names)} had {how} entry {index} of term {term}. "
            "Entries with the same index and term must be the same, and so must all earlier "
            "entries.",
            [
                (at, f"stores entry {index} of term {term}, {text}")
                for at, text in zip(pair.at, words, strict=True)
            ],
            facts={"index": index, "term": term, "processes": names},
            rivals=pair.at,
        )

    def proven() -> list[Entries]:
        """Different commands are always certain; different predecessors only if the same events
        list them.
        """
        inner = entries[entries.inner]
        return [
            *one("command", per=same_entry, of=entries, describe=describe).broken,
            *one("previous_term", per=same_entry, of=inner, describe=describe).broken,
        ]

    reasons = without_commands(entries.command, "raft.entry_digests")
    finding = one(
        "command", "previous_term", per=same_entry, of=entries, describe=describe, reasons=reasons
    )
    changed = raft.logs.changes.at
    several_logs = raft.sections.agree(
        raft.sections.count_distinct(raft.process[changed], changed) > 1
    )
    return replace(
        finding,
        certain=proven,
        examined=finding.examined if several_logs or len(finding.broken) else 0,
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
    judged = (old >= 0) & (new >= 0) & ~raft.restart
    falls = Facts(np.flatnonzero(judged & (new < old)))

    def describe(case: int) -> Violation:
        at = falls.at[case]
        name = raft.name(at)
        what = f"{raft.text(at)}: commit index {new[at]}"
        return raft.violation(
            "commit-index-decreased",
            f"{name}'s commit index fell from {old[at]} to {new[at]}. "
            "Committed entries stay committed, so it can only grow.",
            [(raft.since(raft.commit, at - 1), f"commits up to {old[at]}"), (at, what)],
            facts={"process": name, "from": old[at], "to": new[at], "term": raft.term[at]},
        )

    commits = np.flatnonzero((judged & (new != old)) | ((old < 0) & (new > 0)))
    went_on = (
        raft.still_leads[falls.at] & raft.present(ROLE)[falls.at] & raft.present(TERM)[falls.at]
    )
    return every(
        falls,
        answer(False, went_on | ~raft.may_have_restarted(falls.at)),
        describe,
        Statement(
            Why.EVENTS_MISSING,
            "the commit index fell, but the process may have restarted (record raft.init or "
            "raft.restart at every start)",
        ),
        certain=went_on,
        examined=int(raft.sections.count(commits)[raft.sections.having(judged)].sum()),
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
    changes = raft.logs.changes
    known = raft.before(raft.running_max(raft.commit))[changes.at]
    if logs.lag:  # Use what was known before the previous change.
        process = raft.process[changes.at]
        known = np.where(process == np.roll(process, 1), np.roll(known, 1), -1)
        known[:1] = -1
    broken = (changes.replaced > 0) & (changes.replaced <= known)
    losses = changes[broken]
    committed = known[broken]

    def describe(case: int) -> Violation:
        at = int(losses.at[case])
        index = int(losses.replaced[case])
        name = raft.name(at)
        begin = raft.begin[at]
        _, what, new = logs.rewritten(at, index)
        knew = begin + np.flatnonzero(raft.commit[begin:at] >= index)[0]
        return raft.violation(
            "committed-entry-lost",
            f"{name} {'replaced' if new else 'removed'} {what}, which it knew to be committed "
            f"(commit index {committed[case]}). Committed entries never change.",
            [
                (knew, f"commits up to {raft.commit[knew]}"),
                (at, f"{raft.text(at)}: entry {index} is lost"),
            ],
            facts={
                "process": name,
                "index": index,
                "commit": committed[case],
                "term": raft.term[at],
            },
        )

    # Wrong whatever the log held before.
    shorter = (logs.index_of(logs.log[losses.at]) < committed) & (not logs.lag)
    return every(
        losses,
        answer(False, shorter | logs.kept(losses.at)),
        describe,
        OTHER_CHANGES,
        certain=shorter,
        examined=int(changes.listed[known >= 0].sum()),
        rests_on=logs.rests_on,
    )


@raft_rule("raft.commit-quorum", "commit", ROLE, COMMIT, LOG, reads=(ROLE, *ENTRIES))
def commit_quorum(raft: Raft) -> Finding:
    """5.3: a log entry is committed once the leader that created it has replicated it on a majority
    of the servers.
    """
    commits = raft.logs.commits
    by_states = (
        bool(raft.logs.past.why_no_order) and not raft.voters.reason and are_logs_observed(raft)
    )
    past = PastByValue(raft, raft.term) if by_states else raft.logs.past
    stored = _find_replicas(raft, past)

    def describe(case: int) -> Violation:
        at = int(commits.at[case])
        index = commits.index[case]
        entry = int(commits.entry[case])
        group = raft.voters.at(at)
        what = raft.logs.text(entry)
        name = raft.name(at)
        term = raft.term[at]
        names = [raft.names[v] for v in group.members if stored[case, v] == YES]
        events = np.array(raft.logs.stored(entry))
        return raft.violation(
            "committed-without-quorum",
            f"{name}, leader of term {term}, committed {what} when only {listed(names)} had "
            f"stored it; it needs {group.needs(raft.names)}.",
            [
                *((p, f"stores {what}") for p in events[past.includes(events, at)]),
                (at, f"commits up to {index}"),
            ],
            facts={
                "leader": name,
                "term": term,
                "index": index,
                "stored_on": names,
                "needed": group.needed,
            },
        )

    if by_states and raft.sections.any(commits.at):
        return every(
            commits,
            raft.unless_deferred(commits.at, _judge_by_states(raft, stored)),
            describe,
            Statement(
                Why.ORDER_UNKNOWN,
                "too few servers show the entry before its commit (record each state before the "
                "response leaves, or record the messages)",
            ),
            rests_on=(*raft.voters.rests_on, ENTRIES_ACKNOWLEDGED),
            method="entries that the servers' states show",
        )
    why = Statement(
        Why.EVENTS_MISSING, "the logs of too many voters are not recorded at that point"
    )
    return raft.by_quorum(
        commits, stored, past, describe, why, method="entries stored before each commit"
    )


def _find_replicas(raft: Raft, past: Past) -> Answers:
    """Shape (commits, names): who had stored the entry in the past of each commit."""
    commits = raft.logs.commits
    stored = raft.logs.stored_before(commits, past)
    raft.logs.add_removed_entries(
        stored, commits, raft.voters.quorum(commits.at, stored) != YES, past
    )
    return raft.logs.add_acknowledgements(
        stored, commits, raft.voters.quorum(commits.at, stored) != YES
    )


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
