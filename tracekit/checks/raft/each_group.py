"""Applies a rule to every Raft group of a run, and combines what it finds.

The result is the same as if each group were judged alone. A batch of groups yields only counts and
undecided cases. Whatever has to be put into words, a violation or a new reason, comes from the view
of a single group.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import wraps
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.base.statements import Assumed, Statement, Why, code_of
from tracekit.checks.raft.batches import Batch, Batches
from tracekit.checks.raft.groups import (
    Group,
    clusters_of,
    event_without_group,
    has_only_elections,
    possible_clusters_of,
    set_wipes_apart,
)
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.facts import Groups
from tracekit.checks.rules.rule import Finding, suspect
from tracekit.checks.rules.sections import SectionsDiffer
from tracekit.execution import Execution
from tracekit.results import Violation

WIPED = Statement(
    Assumed.READER,
    "a server that restarts without its state was reset on purpose, "
    "so its terms start over (assumed)",
)
NAME_CLUSTERS = (
    "Analyze each cluster's logs separately, or record the cluster of each server (raft.cluster)."
)

Findings = Sequence[tuple[Batch, Finding]]
"""What a rule found in each batch, in the order of their first groups."""


def in_each_group(
    judge: Callable[[Raft], Finding], needs_logs: bool, *, spans_wipes: bool = False
) -> Callable[[Raft], Finding]:
    """Makes a rule about one group a rule about all groups and clusters of a run.

    spans_wipes: whether a server is still bound by what it did before it was wiped.
    """

    def judge_groups(whole: Raft, batches: Batches) -> Finding:
        if not batches.groups:
            return judge(whole)
        if needs_logs and has_only_elections(whole.trace):
            first = batches.first_group()  # All of them lack the same fields.
            return _combine(whole, batches.groups[:1], [(first, judge(first.raft))])
        return _combine(whole, batches.groups, _judge_batches(batches, judge))

    @wraps(judge)
    def judge_all(whole: Raft) -> Finding:
        execution = whole.execution
        finding = judge_groups(whole, execution.derive(_whole_clusters if spans_wipes else Batches))
        if not len(finding.broken) or not (possible := execution.derive(possible_clusters_of)):
            return finding
        groups = possible if spans_wipes else set_wipes_apart(whole.trace, possible)
        if_several = judge_groups(whole, Batches(execution, groups))
        return if_several if len(if_several.broken) else _withdraw(finding, possible)

    return judge_all


def _whole_clusters(execution: Execution) -> Batches:
    batches = execution.derive(Batches)
    has_wipes = any(group.is_wiped for group in batches.groups)
    return Batches(execution, execution.derive(clusters_of)) if has_wipes else batches


def _withdraw(finding: Finding, clusters: Sequence[Group]) -> Finding:
    """Makes a suspect of a violation that disappears if a weak sign of several clusters is true."""
    assert finding.describe is not None, "a finding with broken cases describes them"
    suspected = finding.describe(finding.broken[0])
    group = suspected.facts.get("group", "")
    own_first = sorted(clusters, key=lambda cluster: cluster.name != group)
    sign = next(sign for cluster in own_first for sign in cluster.signs if sign.doubt)
    caveat = (
        f"But these may be different clusters: {sign.evidence}, though {sign.doubt}. "
        f"{NAME_CLUSTERS}"
    )
    return suspect(finding, Statement(Why.AMBIGUOUS, caveat))


def _judge_batches(batches: Batches, judge: Callable[[Raft], Finding]) -> Findings:
    """Singles out the groups that break the rule, and the first group with each sort of reason."""
    known_reasons: set[object] = set()

    def judge_batch(batch: Batch) -> Finding:
        finding = judge(batch.raft)
        reasons = {code_of(reason) for reason in finding.reasons}
        sections = np.arange(len(batch))
        if len(batch) == 1:
            known_reasons.update(reasons)
        elif len(finding.broken):
            raise SectionsDiffer(
                np.where(batch.sections.having(_locate_broken(finding)), sections, -1)
            )
        elif not reasons <= known_reasons:
            raise SectionsDiffer(sections < len(batch) // 2)
        return finding

    return batches.map(judge_batch)


def _locate_broken(finding: Finding) -> Int64:
    if isinstance(finding.broken, Groups):
        at: Int64 = finding.broken.facts.at
        return at
    assert finding.locate is not None, "a rule of Raft says where it is broken"
    return finding.locate(finding.broken)


def _combine(whole: Raft, groups: Sequence[Group], findings: Findings) -> Finding:
    alone = [(groups[batch.numbers[0]], finding) for batch, finding in findings if len(batch) == 1]
    examined = sum(finding.examined for _, finding in findings)
    undecided, why = _undecided(whole, findings)
    doubt = next((finding.doubt for _, finding in findings if finding.doubt), None)
    broken = [(group, finding, case) for group, finding in alone for case in finding.broken]

    def certain() -> list[tuple[Group, Finding, Any]]:
        return [(group, finding, case) for group, finding in alone for case in finding.certain()]

    _, first = findings[0]
    return Finding(
        examined,
        broken,
        _describe,
        certain,
        undecided=undecided,
        why=why,
        reasons=_first_reasons(alone, examined),
        doubt=whole.execution.derive(event_without_group) or doubt,
        rests_on=(*_assumptions(findings), *_explain_split(groups)),
        method=first.method,
        unit=first.unit,
    )


def _describe(case: tuple[Group, Finding, object]) -> Violation:
    group, finding, broken = case
    assert finding.describe is not None, "a finding with broken cases describes them"
    violation = finding.describe(broken)
    if not group.title:
        return violation
    names = {
        fact: name for fact, name in (("group", group.name), ("cluster", group.cluster)) if name
    }
    return replace(
        violation,
        summary=f"In {group.title}: {violation.summary}",
        facts={**violation.facts, **names},
    )


def _explain_split(groups: Sequence[Group]) -> Iterator[Statement]:
    """Says why some events were not compared."""
    signs = {group.name: group.signs for group in groups}
    for evidence in dict.fromkeys(
        sign.evidence for own in signs.values() for sign in own if not sign.doubt
    ):
        yield Statement(
            Assumed.MEMBERS,
            f"the log has several clusters, which are checked separately ({evidence})",
        )
    if any(group.is_wiped for group in groups):
        yield WIPED


def _undecided(whole: Raft, findings: Findings) -> tuple[Int64, Statement | None]:
    """The positions of the run's undecided cases, group by group, and what the first one lacks."""
    findings = [(batch, finding) for batch, finding in findings if len(finding.undecided)]
    if not findings:
        return np.empty(0, np.int64), None
    rows = [batch.rows_in_run(finding.undecided) for batch, finding in findings]
    numbers = [batch.numbers[batch.sections.of(finding.undecided)] for batch, finding in findings]
    _, first = findings[int(np.argmin([some.min() for some in numbers]))]
    return whole.positions[np.concatenate(rows)[order_by(np.concatenate(numbers))]], first.why


def _first_reasons(alone: Sequence[tuple[Group, Finding]], examined: int) -> tuple[Statement, ...]:
    """Each sort of reason, in the words of the first group that has it."""
    reasons: dict[object, Statement] = {}
    for group, finding in alone:
        for reason in finding.reasons:
            if not (examined and code_of(reason) is Why.NOTHING_EXAMINED):
                named = reason.reworded(f"in {group.title}, {reason}") if group.title else reason
                reasons.setdefault(code_of(reason), named)
    return tuple(reasons.values())


def _assumptions(findings: Findings) -> list[Statement]:
    """Each sort of assumption, in the words of the last group that makes it."""
    by_last_group = sorted(findings, key=lambda pair: int(pair[0].numbers[-1]))
    by_code = {
        code_of(one): one for _, finding in (*findings, *by_last_group) for one in finding.rests_on
    }
    return list(by_code.values())
