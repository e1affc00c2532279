"""What several rules of Raft share."""

from collections.abc import Callable
from dataclasses import replace
from functools import wraps
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.raft.each_group import in_each_group
from tracekit.checks.raft.groups import has_only_elections
from tracekit.checks.raft.logs import Writes
from tracekit.checks.raft.state import STATE, occurs
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.check import CheckFunction
from tracekit.checks.rules.gaps import logging_of
from tracekit.checks.rules.incomplete import describe_missing
from tracekit.checks.rules.rule import Finding, rule, suspect
from tracekit.execution import Execution

MEMBERS_CHANGE = occurs(("raft.entry_configurations",), "raft.change_configuration")
TERM = "raft.term"
ROLE = "raft.role"
VOTE = "raft.vote"
COMMIT = "raft.commit"
LOG = "raft.log_from"
ENTRIES = (LOG, "raft.entry_terms")
DIGESTS = "raft.entry_digests"
ELECTION_RULES = ("raft.election-safety", "raft.one-vote-per-term", "raft.term-monotonic")
"""The rules that terms, roles and votes are enough to decide."""
ACROSS_WIPES = ("raft.election-safety", "raft.one-vote-per-term", "raft.state-machine-safety")
"""The rules that a server breaks even if it does so because it was wiped."""
OTHER_CHANGES = Statement(
    Why.EVENTS_MISSING,
    "some changes of that log are not recorded (raft.log_from at every event that changes it)",
)
MAY_BE_REPLACED = Statement(
    Why.EVENTS_MISSING,
    "But an unrecorded message may have replaced those entries first.",
)


def raft_rule(
    name: str,
    unit: str,
    *needs: str,
    doubts: Callable[[Raft], tuple[Statement, ...]] = lambda raft: (),
    **more: Any,
) -> Callable[[Callable[[Raft], Finding]], CheckFunction]:
    """Registers a rule, which judges each Raft group on its own. See `rule` for the parameters.

    Its view may hold several groups, so it must follow `tracekit.checks.rules.sections`. It
    describes only one.
    A rule that judges leaders in their terms lists the role in `reads`.

    doubts: finds further reasons against a pass, in the view of all groups.
    """
    needs_logs = LOG in needs or COMMIT in needs
    has_events = more.pop("applies", occurs(STATE, "raft."))

    def applies(execution: Execution) -> bool:
        trace = execution.trace
        never_recorded = (
            name not in ELECTION_RULES
            and trace.run.may_not_decide(name)
            and not (logging_of(trace).has_templates and trace.run.is_claimed(name))
            and has_only_elections(trace)
        )
        return has_events(execution) and not never_recorded

    register = rule(Raft, name, unit, *needs, applies=applies, **more)

    def decorate(judge: Callable[[Raft], Finding]) -> CheckFunction:
        if ROLE in more.get("reads", ()):
            judge = _require_terms(judge)
        if LOG in needs or LOG in more.get("reads", ()):
            judge = _compare_forgotten_entries(judge)
        judge_groups = in_each_group(judge, needs_logs, spans_wipes=name in ACROSS_WIPES)

        @wraps(judge)
        def judge_run(whole: Raft) -> Finding:
            finding = judge_groups(whole)
            if len(finding.broken):
                return finding
            return replace(finding, reasons=(*doubts(whole), *finding.reasons))

        return register(judge_run)

    return decorate


def _require_terms(judge: Callable[[Raft], Finding]) -> Callable[[Raft], Finding]:
    """Keeps a rule about leaders from skipping one whose term is neither recorded nor implied."""

    @wraps(judge)
    def judge_leaders(raft: Raft) -> Finding:
        finding = judge(raft)
        reasons = (
            describe_missing(raft.execution, TERM, int(raft.rows[at]))
            for at in raft.leads_unknown_term[:1]
        )
        return replace(finding, reasons=(*finding.reasons, *reasons))

    return judge_leaders


def _compare_forgotten_entries(judge: Callable[[Raft], Finding]) -> Callable[[Raft], Finding]:
    """Keeps a rule from passing entries only because they may have been replaced unseen.

    Such entries prove no violation, so the usual view forgets them. But they must not count as
    agreeing either. So the rule also judges the logs as recorded, and what it finds is suspected.
    """

    @wraps(judge)
    def judge_both(raft: Raft) -> Finding:
        finding = judge(raft)
        if len(finding.broken) or finding.suspected or raft.as_recorded is None:
            return finding
        recorded = judge(raft.as_recorded)
        if not len(recorded.broken):
            return recorded
        raft.sections.agree(np.arange(len(raft.sections)))  # Only a single group can be described.
        return suspect(recorded, MAY_BE_REPLACED)

    return judge_both


def without_commands(commands: Int64, *names: str) -> tuple[Statement, ...]:
    """A reason if commands are not recorded, because entries of the same term may still differ."""
    without = int((commands < 0).sum())
    if without == len(commands):
        what = "the commands"
    else:
        what = f"the commands of {count(without, 'entry')}"
    sentence = f"terms agree, but {what} are not recorded ({', '.join(names)})"
    return (Statement(Why.FIELD_MISSING, sentence, lacks=names[0]),) if without else ()


def without_terms(raft: Raft, writes: Writes) -> tuple[Statement, ...]:
    """A reason if some of these entries cannot be compared, because their terms are not known."""
    unknown = raft.in_file_order(writes[writes.term < 0])
    if not raft.sections.any(unknown.at):
        return ()
    sentence = (
        f"the term of {count(len(unknown), 'stored entry')} is not known (first: "
        f"{raft.place(int(unknown.at[0]))})"
    )
    return (Statement(Why.FIELD_MISSING, sentence).with_step("give it as `entry_term`"),)
