"""Rules of protocols as checks: a rule says which of its cases break it, and describes one; the rest is done here.

A rule is a function from what its family reads of a trace (a `Timeline`) to a `Finding`. What all rules have in common
is in this file alone: fields that are missing, rows that were set aside, events that were not recorded, cases left
undecided, how many violations are described.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import field, replace
from functools import wraps
from typing import Any, Protocol, TypeVar

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable_value
from tracekit.base.words import count, plural
from tracekit.execution import Execution, Options
from tracekit.results import CheckResult, Violation
from tracekit.rules.answers import MAYBE, NO, Answers, unless
from tracekit.rules.check import check
from tracekit.rules.facts import Facts
from tracekit.rules.fields import ORDER_FIELDS, domain_occurs, not_recorded
from tracekit.rules.gaps import Gaps

SHOWN = 20
"""How many members of a list a finding names."""


class Reading(Protocol):
    """What a family of checks reads of a trace, mostly a `Timeline`; made once for all its rules."""

    execution: Execution

    def event(self, at: int) -> str:
        """The public name of the event at a place."""

    def unreadable(self, *needs: str) -> tuple[str, ...]:
        """Reasons why values of some fields mean nothing."""


ReadingT = TypeVar("ReadingT", bound=Reading)
FactsT = TypeVar("FactsT", bound=Facts)


@immutable_value
class Finding:
    """What a rule says of a run.

    Attributes
    ----------
    examined: how many cases were decided.
    broken: the cases that break the rule, root causes first; describe: puts one into words.
    certain: those of them that no missing event could explain, since recorded values alone contradict each other.
    undecided: the places of cases that the recording does not decide; why: what is missing there.
    reasons: why the whole is in doubt.
    doubt: what else is not recorded, and may explain all violations but the certain ones.
    rests_on, method, facts, remark, certificate, broken_assumptions, suspected: see `CheckResult`.
    unit: what the cases are, where that is not the rule's usual one; by_unit: how many were examined of several sorts.
    """

    examined: int
    broken: Sequence[Any] = ()
    describe: Callable[[Any], Violation] | None = None
    certain: Callable[[], Sequence[Any]] = tuple
    undecided: Int64 = field(default_factory=lambda: np.empty(0, np.int64))
    why: str = ""
    reasons: tuple[str, ...] = ()
    doubt: str = ""
    rests_on: tuple[str, ...] = ()
    method: str = ""
    unit: str = ""
    by_unit: Mapping[str, int] = field(default_factory=dict)
    facts: Mapping[str, Any] = field(default_factory=dict)
    remark: str = ""
    certificate: Any = None
    broken_assumptions: tuple[str, ...] = ()
    suspected: tuple[Violation, ...] = ()


def every(
    cases: Facts,
    answers: Answers,
    describe: Callable[[int], Violation],
    why: str = "",
    *,
    certain: Bool | None = None,
    examined: int | None = None,
    **more: Any,
) -> Finding:
    """Every case has to answer YES.

    Parameters
    ----------
    describe: gets the row number of a case.
    why: what is missing at those that answer MAYBE.
    certain: which cases no missing event could explain.
    examined: how many cases there were, where these are only some of them.
    more: see `Finding`.
    """
    broken = np.flatnonzero(answers == NO)
    undecided = cases.at[answers == MAYBE]

    def proven() -> Sequence[int]:
        return [] if certain is None else broken[certain[broken]].tolist()

    examined = (len(cases) if examined is None else examined) - len(undecided)
    return Finding(examined, broken.tolist(), describe, proven, undecided, why, **more)


def never(
    cases: Facts, describe: Callable[[int], Violation], explained: Bool | bool = False, why: str = "", **more: Any
) -> Finding:
    """No such case may be there. explained: which may be none, for something that is not recorded, and why; more: see
    `every`."""
    return every(cases, unless(explained, np.full(len(cases), NO)), describe, why, **more)


def one(
    *values: str,
    per: Sequence[str],
    of: FactsT,
    describe: Callable[[FactsT], Violation],
    certain: Bool | None = None,
    examined: int | None = None,
    **more: Any,
) -> Finding:
    """Facts that agree in some columns agree in others: a term has one leader.

    Parameters
    ----------
    values: the columns in which they must agree; per: those that say which facts belong together.
    describe: gets the facts of one group.
    certain: which facts stand in full at their events, so that two that differ need no other event.
    examined: how many cases that were; None: as many as there are groups.
    more: see `Finding`.
    """
    groups = of.per(*per)
    broken = groups.where(groups.differ(*values))

    def proven() -> Sequence[FactsT]:
        if certain is None or not len(broken):
            return ()
        stated = of[certain].per(*per)
        return stated.where(stated.differ(*values))

    return Finding(len(groups) if examined is None else examined, broken, describe, proven, **more)


def together(reading: Reading, unit: str, *findings: Finding, **more: Any) -> Finding:
    """Several rules of one check, in their order. unit: one case of any of them; more: see `Finding`."""
    undecided = [reason for found in findings for reason in _undecided(reading, found, unit)]
    return Finding(
        more.pop("examined", sum(found.examined for found in findings)),
        [(found, case) for found in findings for case in found.broken],
        lambda pair: pair[0].describe(pair[1]),
        lambda: [(found, case) for found in findings for case in found.certain()],
        reasons=(*more.pop("reasons", ()), *(reason for found in findings for reason in found.reasons), *undecided),
        **more,
    )


def rule(
    reading: Callable[[Execution], ReadingT],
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
    decides: Callable[[Execution], bool] = lambda execution: False,
    columns: tuple[str, ...] = (),
) -> Callable[[Callable[[ReadingT], Finding]], Callable[[Execution, Options], CheckResult]]:
    """Registers a rule as a check; what it means stands in ``tracekit/pages/FAMILY.md``.

    Parameters
    ----------
    reading: what the family reads of a trace; made once for all its rules.
    unit: what one case is: ``election``.
    needs: fields without which there are no cases, or undecided ones.
    applies: whether any of the rule's events occur; None: whether any of the domain do.
    domain: prefix of its events and fields, where that is not the family's name.
    fields: those that it reads, where they are not the domain's.
    allows_for_missing: whether the rule itself allows for what is not recorded: then all that it finds broken is.
    measured, columns: see `tracekit.registry.Check`.
    declared: whether the run declares the bound or guarantee that a measured check judges; else it only measures.
    decides: whether a measured check decides all the same, where nothing has to be declared.
    """
    prefix = domain or name.partition(".")[0]

    def matters(field: str) -> bool:
        return field in fields if fields else field.startswith(f"{prefix}.") or field in ORDER_FIELDS

    def register(function: Callable[[ReadingT], Finding]) -> Callable[[Execution, Options], CheckResult]:
        @wraps(function)
        def judge(execution: Execution, options: Options) -> CheckResult:
            read = execution.derive(reading)
            found = function(read)
            if declared is not None and not declared(execution):
                return CheckResult(applicable=False, facts=found.facts, remark=found.remark)
            explained = _explained(execution, found, matters, prefix, allows_for_missing)
            return _result(read, found, explained, found.unit or unit, needs, method)

        occurs = applies or (lambda execution: domain_occurs(execution, prefix))
        return check(name, applies=occurs, columns=columns, measured=measured, declared=declared or decides)(judge)

    return register


def _explained(
    execution: Execution, found: Finding, matters: Callable[[str], bool], domain: str, allows_for_missing: bool
) -> Finding:
    """Without the violations that events may explain which were set aside or not recorded."""
    gaps = execution.derive(Gaps)
    spoiled = gaps.skipped(matters)
    if not len(found.broken):
        doubts = (f"{spoiled}: they may belong to {domain}" if spoiled else "", found.doubt)
        return replace(found, reasons=(*found.reasons, *filter(None, doubts)))
    missing = "" if allows_for_missing else spoiled or found.doubt or gaps.in_seq()
    if not missing or found.describe is None:
        return found
    certain = found.certain()
    if len(certain):
        return replace(found, broken=certain)
    suspected = found.describe(found.broken[0])
    why = f"{suspected.summary} But {missing}, which may explain it."
    return replace(found, broken=(), reasons=(*found.reasons, why), suspected=(suspected,))


def _result(
    read: Reading, found: Finding, explained: Finding, unit: str, needs: Sequence[str], method: str
) -> CheckResult:
    reasons = (*explained.reasons, *read.unreadable(*needs))
    decided = (found.examined or len(found.broken)) and not len(found.undecided)
    if not decided and not reasons:
        reasons = not_recorded(read.execution, *needs) or _undecided(read, found, unit)
    listed = explained.broken[: read.execution.options.listed]
    return CheckResult(
        examined=found.by_unit or ({plural(unit): found.examined} if found.examined or reasons else {}),
        violations=tuple(found.describe(case) for case in listed) if found.describe else (),
        violations_total=len(explained.broken),
        reasons=reasons,
        suspected=explained.suspected,
        applicable=False,
        method=found.method or method,
        facts=found.facts,
        remark=found.remark,
        certificate=found.certificate,
        rests_on=found.rests_on,
        broken_assumptions=found.broken_assumptions,
    )


def _undecided(read: Reading, found: Finding, unit: str) -> tuple[str, ...]:
    if not len(found.undecided):
        return ()
    cases = f"{len(found.undecided)} of {count(found.examined + len(found.undecided), unit)}"
    return (f"{cases} cannot be judged, as at {read.event(int(found.undecided[0]))}: {found.why}",)
