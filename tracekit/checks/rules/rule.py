"""Turns a rule into a check. The rule only says which cases break it and how to describe one.

A rule is a function from its family's view of a trace (usually a `Timeline`) to a `Finding`. This
file handles what all rules share: missing fields, events that lack one, skipped rows, gaps in
`seq`, undecided cases, and how many violations to describe.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import field, replace
from functools import wraps
from itertools import groupby
from typing import Any, Protocol

import numpy as np

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Statement, Why, code_of
from tracekit.base.words import count, plural
from tracekit.checks.rules.answers import MAYBE, NO, Answers, unless
from tracekit.checks.rules.check import check
from tracekit.checks.rules.facts import Facts, Groups
from tracekit.checks.rules.fields import ORDER_FIELDS, domain_occurs, missing_fields
from tracekit.checks.rules.gaps import Gaps, logging_of
from tracekit.checks.rules.incomplete import Scope, account_for_events
from tracekit.checks.rules.witness import clock_at
from tracekit.execution import Execution, Options
from tracekit.results import CheckResult, Violation

MAX_NAMED = 20
"""The most members of a list that a finding names."""


class View(Protocol):
    """What a family of checks reads from a trace, usually a `Timeline`.

    It is built once for all the family's rules.
    """

    execution: Execution

    def rows_at(self, at: Int64) -> Int64:
        """The trace's rows at some positions."""

    def event(self, at: int) -> str:
        """The public name of the event at a position."""

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Why the values of these fields cannot be used."""


@immutable_value
class Finding:
    """What a rule found in a run.

    Attributes
    ----------
    examined: how many cases were decided.
    broken: the cases that break the rule, root causes first.
    describe: turns one broken case into a violation.
    certain: the broken cases that no missing event could explain, because recorded values
        contradict each other.
    undecided: the positions of the cases that the recording does not decide.
    why: what is missing at the undecided cases.
    reasons: why the check as a whole cannot hold.
    doubt: something else that is missing and may explain every violation except the certain ones.
    unit: what one case is called, if that differs from the rule's usual unit.
    by_unit: how many cases of each sort were examined, if there are several sorts.
    uncompared: why nothing was compared, if other parts of the run have other processes.
    locate: the positions of some broken cases. If there are too many to describe, it lets the
        earliest be chosen.
    rests_on, method, facts, remark, remarkable, certificate, broken_assumptions, suspected: see
        `CheckResult`.
    """

    examined: int
    broken: Sequence[Any] = ()
    describe: Callable[[Any], Violation] | None = None
    certain: Callable[[], Sequence[Any]] = tuple
    undecided: Int64 = field(default_factory=lambda: np.empty(0, np.int64))
    why: Statement | None = None
    reasons: tuple[Statement, ...] = ()
    doubt: Statement | None = None
    rests_on: tuple[Statement, ...] = ()
    method: str = ""
    unit: str = ""
    by_unit: Mapping[str, int] = field(default_factory=dict)
    facts: Mapping[str, Any] = field(default_factory=dict)
    remark: str = ""
    certificate: Any = None
    broken_assumptions: tuple[Statement, ...] = ()
    suspected: tuple[Violation, ...] = ()
    uncompared: Statement | None = None
    locate: Callable[[Sequence[Any]], Int64] | None = None
    remarkable: bool = True


def every(
    cases: Facts,
    answers: Answers,
    describe: Callable[[int], Violation],
    why: Statement | None = None,
    *,
    certain: Bool | None = None,
    examined: int | None = None,
    **more: Any,
) -> Finding:
    """The rule that every case answers YES.

    Parameters
    ----------
    describe: builds the violation from the row number of a case.
    why: what is missing at the cases that answer MAYBE.
    certain: which cases no missing event could explain.
    examined: the total number of cases, if `cases` holds only some of them.
    more: see `Finding`.
    """
    broken = np.flatnonzero(answers == NO)
    undecided = cases.at[answers == MAYBE]

    def proven() -> Sequence[int]:
        return [] if certain is None else broken[certain[broken]].tolist()

    # A total may count only what is recorded in full, and so be less than the undecided cases.
    total = len(cases) if examined is None else examined
    examined = max(total - len(undecided), 0)
    locate = cases.at.take
    return Finding(
        examined, broken.tolist(), describe, proven, undecided, why, locate=locate, **more
    )


def never(
    cases: Facts,
    describe: Callable[[int], Violation],
    explained: Bool | bool = False,
    why: Statement | None = None,
    **more: Any,
) -> Finding:
    """The rule that none of these cases may occur.

    `explained` marks the cases that something unrecorded may explain, and `why` says what. For
    `more`, see `every`.
    """
    return every(cases, unless(explained, np.full(len(cases), NO)), describe, why, **more)


def one[FactsT: Facts](
    *values: str,
    per: Sequence[str],
    of: FactsT,
    describe: Callable[[FactsT], Violation],
    certain: Bool | None = None,
    examined: int | None = None,
    among: tuple[Int64, str] | None = None,
    **more: Any,
) -> Finding:
    """The rule that facts which agree in some columns also agree in others.

    An example is "a term has one leader".

    Parameters
    ----------
    values: the columns in which the facts of a group must agree.
    per: the columns that define the groups.
    describe: builds the violation from the facts of one group.
    certain: which facts are fully stated by their own event, so that two of them can conflict on
        their own.
    examined: how many cases there were. The default is the number of groups.
    among: for a rule that processes must agree, the `process` and `subject` of `compared`.
    more: see `Finding`.
    """
    groups = of.per(*per)
    broken = groups.where(groups.differ(*values))

    def proven() -> Sequence[FactsT]:
        if certain is None or not len(broken):
            return ()
        stated = of[certain].per(*per)
        return stated.where(stated.differ(*values))

    finding = Finding(
        len(groups) if examined is None else examined, broken, describe, proven, **more
    )
    return compared(finding, groups, *among) if among else finding


def compared(finding: Finding, groups: Groups[Any], process: Int64, subject: str) -> Finding:
    """The finding of a rule that processes must agree.

    It examined nothing unless some group has two facts.

    process: who states each fact. If several do and never about the same thing, the rule is
        undecided.
    subject: what a group is about, such as ``index``.
    """
    if len(groups) < len(process):
        return finding
    apart = Statement(
        Why.NOTHING_EXAMINED, f"no two processes record the same {subject}, so nothing was compared"
    )
    if len(unique(process)) > 1:
        return replace(finding, examined=0, reasons=(*finding.reasons, apart))
    return replace(finding, examined=0, uncompared=apart if len(process) else None)


def suspect(finding: Finding, caveat: Statement) -> Finding:
    """Withdraws a finding's violations, and shows the first with the reason to doubt it."""
    assert finding.describe is not None, "a finding with broken cases describes them"
    suspected = finding.describe(finding.broken[0])
    reasons = (*finding.reasons, caveat.after_finding(suspected.summary))
    return replace(finding, broken=(), certain=tuple, reasons=reasons, suspected=(suspected,))


def together(view: View, unit: str, *findings: Finding, **more: Any) -> Finding:
    """Combines several findings into one, in order.

    `unit` names a case of any of them; for `more`, see `Finding`.
    """
    undecided = [
        reason for finding in findings for reason in _describe_undecided(view, finding, unit)
    ]

    def locate(pairs: Sequence[tuple[Finding, Any]]) -> Int64:
        groups = (list(group) for _, group in groupby(pairs, key=lambda pair: id(pair[0])))
        return np.concatenate(
            [_positions(group[0][0], [case for _, case in group]) for group in groups]
        )

    examined = more.pop("examined", sum(finding.examined for finding in findings))
    reasons = list(more.pop("reasons", ()))
    for finding in findings:
        reasons += finding.reasons

    # A combined case is a pair of a finding and one of its cases.
    broken = [(finding, case) for finding in findings for case in finding.broken]

    def describe(pair: tuple[Finding, Any]) -> Violation:
        finding, case = pair
        assert finding.describe is not None, "a finding with broken cases describes them"
        return finding.describe(case)

    def certain() -> list[tuple[Finding, Any]]:
        return [(finding, case) for finding in findings for case in finding.certain()]

    return Finding(
        examined, broken, describe, certain, reasons=(*reasons, *undecided), locate=locate, **more
    )


def rule[ViewT: View](
    view: Callable[[Execution], ViewT],
    name: str,
    unit: str,
    *needs: str,
    method: str = "",
    applies: Callable[[Execution], bool] | None = None,
    domain: str = "",
    fields: Sequence[str] = (),
    allows_for_missing: bool = False,
    measured: bool = False,
    declared: Callable[[Execution], bool] | None = None,
    declaration: str = "",
    decides: Callable[[Execution], bool] = lambda execution: False,
    columns: tuple[str, ...] = (),
    reads: Sequence[str] | None = None,
    selects: Sequence[str] = (),
    on_request: bool = False,
    superseded: Callable[[Execution], bool] = lambda execution: False,
    if_nothing_examined: str = "",
) -> Callable[[Callable[[ViewT], Finding]], Callable[[Execution, Options], CheckResult]]:
    """Registers a rule as a check. ``docs/reference/checks/FAMILY.md`` explains what it means.

    Parameters
    ----------
    view: builds the family's view of a trace, once for all its rules.
    unit: what one case is called, such as ``election``.
    needs: the fields without which there are no cases, or only undecided ones.
    applies: whether the run has any of the rule's events. By default, any event or field of the
        domain counts.
    domain: the prefix of the rule's events and fields, if it differs from the family's name.
    fields: the fields that the rule reads, if they are not the domain's.
    allows_for_missing: the rule accounts for missing events itself, so every broken case is a
        violation.
    measured, columns, on_request, superseded: see `Check`.
    declared: whether the run declares the bound or guarantee that a measured check judges. If not,
        it only measures.
    declaration: the setting that declares it.
    decides: whether a measured check that needs no declaration is required in this run.
    reads, selects: an event that lacks a field keeps the rule from passing. These narrow that to
        some fields besides `needs`, and to events with some names. By default, all events count,
        and all `fields` or all of the domain's.
    if_nothing_examined: what to tell a user who asked for the check, if its events occur but give
        it no case.
    """
    prefix = domain or name.partition(".")[0]
    all_fields = fields or (f"{prefix}.*",)
    scope = Scope(prefix, (*needs, *(all_fields if reads is None else reads)), tuple(selects))

    def matters(field: str) -> bool:
        if fields:
            return field in fields
        return field.startswith(f"{prefix}.") or field in ORDER_FIELDS

    def register(
        function: Callable[[ViewT], Finding],
    ) -> Callable[[Execution, Options], CheckResult]:
        @wraps(function)
        def judge(execution: Execution, options: Options) -> CheckResult:
            family = execution.derive(view)
            finding = function(family)
            if declared is not None and not declared(execution):
                remark = finding.remark
                remarkable = finding.remarkable
                return CheckResult(
                    applicable=False, facts=finding.facts, remark=remark, remarkable=remarkable
                )
            explained = _allow_for_gaps(execution, finding, matters, prefix, allows_for_missing)
            result = _result(family, finding, explained, finding.unit or unit, needs, method)
            return account_for_events(execution, scope, result)

        def only_measures(execution: Execution) -> bool:
            return declared is not None and not declared(execution)

        def why_not(execution: Execution) -> str:
            if declaration and occurs(execution) and only_measures(execution):
                why = Statement(Why.UNDECLARED, "the run does not declare what this check verifies")
                return why.with_step(f"set {declaration} in tracekit.toml")
            return if_nothing_examined if if_nothing_examined and occurs(execution) else ""

        occurs = applies or (lambda execution: domain_occurs(execution, prefix))
        return check(
            name,
            applies=occurs,
            columns=columns,
            measured=measured,
            declared=declared or decides,
            only_measures=only_measures,
            why_not=why_not,
            on_request=on_request,
            superseded=superseded,
        )(judge)

    return register


def judge_finding(view: View, finding: Finding, scope: Scope) -> CheckResult:
    """Does what `rule` does with a finding, for a check that also has other evidence."""

    def matters(field: str) -> bool:
        return field.startswith(f"{scope.domain}.")

    explained = _allow_for_gaps(view.execution, finding, matters, scope.domain, False)
    result = _result(view, finding, explained, finding.unit, (), finding.method)
    return account_for_events(view.execution, scope, result)


def _allow_for_gaps(
    execution: Execution,
    finding: Finding,
    matters: Callable[[str], bool],
    domain: str,
    allows_for_missing: bool,
) -> Finding:
    """Downgrades the violations that skipped or unrecorded events may explain."""
    gaps = execution.derive(Gaps)
    skipped = gaps.skipped(matters)
    if not len(finding.broken):
        doubts = (
            skipped and skipped.belonging_to(domain),
            finding.doubt,
        )
        return replace(finding, reasons=(*finding.reasons, *filter(None, doubts)))

    missing = (
        None if allows_for_missing else skipped or finding.doubt or gaps.in_seq() or gaps.lost_line
    )
    if not missing or finding.describe is None:
        return finding

    certain = finding.certain()
    if len(certain):
        return replace(finding, broken=certain)
    return suspect(finding, missing.as_caveat())


def _result(
    view: View, finding: Finding, explained: Finding, unit: str, needs: Sequence[str], method: str
) -> CheckResult:
    unreadable = view.unreadable(*needs)
    # Values that cannot be read are the true reason why nothing was examined.
    reasons = (
        *(r for r in explained.reasons if not (unreadable and code_of(r) is Why.NOTHING_EXAMINED)),
        *unreadable,
    )
    decided = (finding.examined or len(finding.broken)) and not len(_undecided(view, finding))
    if not decided and not reasons:
        undecided = _describe_undecided(view, finding, unit)
        # A missing field may be excused, so it must not hide a reason that cannot be.
        inexcusable = tuple(why for why in undecided if not why.facts.get("excusable", True))
        reasons = inexcusable or missing_fields(view.execution, *needs) or undecided
    if finding.uncompared and (outline := view.execution.trace.outline) and outline.by_column:
        reasons = (*reasons, finding.uncompared)
    violations = (
        [finding.describe(case) for case in _earliest(view, explained)] if finding.describe else []
    )
    if violations and not view.execution.derive(Gaps).could_hide_a_line:
        violations = [replace(violation, unless="") for violation in violations]
    return CheckResult(
        examined=finding.by_unit
        or ({plural(unit): finding.examined} if finding.examined or reasons else {}),
        violations=tuple(violations),
        violations_total=len(explained.broken),
        reasons=reasons,
        suspected=explained.suspected,
        applicable=False,
        method=finding.method or method,
        facts=finding.facts,
        remark=finding.remark,
        remarkable=finding.remarkable,
        certificate=finding.certificate,
        rests_on=finding.rests_on,
        broken_assumptions=finding.broken_assumptions,
    )


def _earliest(view: View, finding: Finding) -> Sequence[Any]:
    """The broken cases to describe, in the rule's order. The earliest one is always among them."""
    broken = finding.broken
    most = view.execution.options.listed
    if len(broken) <= most or most < 1:
        return broken[:most]
    earliest = find_earliest(view, finding)
    return broken[:most] if earliest < most else [*broken[: most - 1], broken[earliest]]


def find_earliest(view: View, finding: Finding) -> int:
    """Returns the index of the earliest broken case, or 0 if no clock says."""
    at = _positions(finding, finding.broken)
    known = np.flatnonzero((at >= 0) & (at < len(view.execution.trace)))
    if not len(known):
        return 0
    return int(known[np.argmin(clock_at(view.execution.trace, view.rows_at(at[known])))])


def _positions(finding: Finding, cases: Sequence[Any]) -> Int64:
    """Where some broken cases are; -1 if the finding does not say."""
    return finding.locate(cases) if finding.locate else np.full(len(cases), -1)


def _describe_undecided(view: View, finding: Finding, unit: str) -> tuple[Statement, ...]:
    undecided = _undecided(view, finding)
    if not len(undecided):
        return ()
    cases = f"{len(undecided)} of {count(finding.examined + len(undecided), unit)}"
    why = finding.why or Statement(Why.EVENTS_MISSING, "")
    first = view.event(int(undecided[0]))
    trace = view.execution.trace
    if logging_of(trace).has_templates:  # Its author knows the lines, not the events.
        first = trace.source(int(view.rows_at(undecided[:1])[0])) or first
    return (why.reworded(f"{cases} cannot be checked (first: {first}): {why}"),)


def _undecided(view: View, finding: Finding) -> Int64:
    """The positions of the undecided cases, except those that another part of the run judges."""
    deferred = view.execution.deferred
    at = finding.undecided
    return at if deferred is None or not len(at) else at[~deferred[view.rows_at(at)]]
