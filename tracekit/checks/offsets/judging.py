"""Convicts across clocks only what no offsets between them explain.

A check runs on the recorded times first. If it is violated and compared several sources, these
steps repeat:

1. Each witness lists the `ORDERINGS` that it needs. They become a demand on the offsets.
2. `OffsetSearch` finds offsets that meet all demands so far. If there are none, the run is wrong
   whatever the clocks were, and the violations whose demands conflict are reported.
3. The check runs again on the corrected times. If it finds nothing, the offsets explain the run,
   and the verdict is UNKNOWN. Otherwise its witnesses make new demands.

Some witnesses do not show all that they depend on, and the search may give up. Then a simpler test
decides: a violation stands if it remains although any two sources' times may differ by the limit.

Start with `allow_for_offsets`.
"""

import gc
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cache

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.statements import facts_of
from tracekit.checks.consistency.effort import Allowance
from tracekit.checks.offsets import wording
from tracekit.checks.offsets.bounds import (
    demands_of_messages,
    limit_offsets,
    messages_refute_one_clock,
)
from tracekit.checks.rules.check import CheckFunction
from tracekit.execution import Budget, Execution, Interrupted, Options, counting_budgets
from tracekit.order.physical_clocks.clock_sources import ACROSS_SOURCES, Sources, are_uptimes
from tracekit.order.physical_clocks.offset_search import (
    Conflict,
    Demand,
    GaveUpError,
    Lead,
    OffsetSearch,
)
from tracekit.order.precedence.evidence import measure_precision
from tracekit.results import ORDERINGS, CheckResult, Verdict, Violation
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

CLOCK_READINGS = ("time_ns", "lock.expires_ns")

MAX_ROUNDS = 150
WITNESSES_PER_ROUND = 10
MIN_COLLECTED = 5000
STEPS_PER_EVENT = 10
"""What it costs to run a check again, besides its searches."""
APART_BUDGET_S = 3.0
"""The budget for the simpler test, whose wide calls leave a search little order to prune with."""


def allow_for_offsets(check: CheckFunction, execution: Execution, options: Options) -> CheckResult:
    """Runs a check, and returns the verdict that does not depend on offsets between sources."""
    try:
        result = check(execution, options)
    except Interrupted as stopped:
        if _compares_sources(stopped.result):  # What it has found may be due to the clocks.
            raise KeyboardInterrupt from None
        raise
    if not _compares_sources(result):
        return _without_orderings(result)

    def judge(trace: Trace, options: Options) -> CheckResult:
        try:
            with Allowance(floor_s=0.0, share=0.0).in_force():
                return check(Execution(trace, options), options)
        except Interrupted:
            raise KeyboardInterrupt from None

    if messages_refute_one_clock(execution) and result.verdict is not Verdict.VIOLATED:
        # The check has allowed for each process's own clock. Those of a source may prove more.
        recorded = judge(execution.trace, replace(options, skew_ns=0))
        if result.verdict is Verdict.UNKNOWN and recorded.violations:
            recorded = replace(recorded, rests_on=result.rests_on)
            convicted = _Trial(judge, execution, options, recorded).convict()
            result = result if convicted is None else convicted
    elif result.violations:
        trial = _Trial(judge, execution, options, result)
        convicted = trial.convict()
        result = trial.withdraw() if convicted is None else convicted
    elif result.verdict is Verdict.HOLDS and are_uptimes(execution.trace):
        apart = judge(_keep_apart(execution.trace, None), options)
        result = result if apart.verdict is Verdict.HOLDS else wording.doubt_uptimes(result)
    return _without_orderings(result)


def _compares_sources(result: CheckResult) -> bool:
    return any(facts_of(assumption).get(ACROSS_SOURCES) for assumption in result.rests_on)


class _Trial:
    """The search for offsets that explain the violations in one result.

    Attributes
    ----------
    witnesses: the violation behind each demand. The other demands come from messages.
    explanation: the largest lead that offsets need to explain the run, once such offsets are found.
    """

    def __init__(
        self,
        judge: Callable[[Trace, Options], CheckResult],
        execution: Execution,
        options: Options,
        recorded: CheckResult,
    ) -> None:
        self.judge = judge
        self.execution = execution
        self.options = options
        self.recorded = recorded
        trace = execution.trace
        time = trace.get("time_ns")
        assert time is not None, "the check compared times"
        self.search = OffsetSearch(
            source=Sources.of(trace).of_process[trace.process],
            time=time.array.astype(np.int64),
            limit_ns=limit_offsets(execution, recorded.violations),
            tick_ns=measure_precision(time.array[time.filled]),
        )
        self._row = cache(trace.row)
        self.demands: dict[Demand, None] = {}
        self.witnesses: dict[Demand, Violation] = {}
        self.explanation: Lead | None = None

    def convict(self) -> CheckResult | None:
        """Returns the result with the violations that no offsets explain, if there are any."""
        with suppress(GaveUpError):
            if (conflict := self._find_conflict()) is not None:
                return self._report(conflict)
        if self.explanation is not None:
            return None

        limit_ns = self.search.limit_ns
        options = replace(self.options, budget_s=min(self.options.budget_s, APART_BUDGET_S))
        apart = self.judge(_keep_apart(self.execution.trace, limit_ns), options)
        if not apart.violations:
            return None
        certain = replace(
            self.recorded, violations=apart.violations, violations_total=apart.violations_total
        )
        return wording.convict(certain, self.recorded, limit_ns)

    def withdraw(self) -> CheckResult:
        """Returns the UNKNOWN result for violations that `convict` could not confirm."""
        trace = self.execution.trace
        if self.explanation is None:
            return wording.give_up(self.recorded)
        suspects = (one for demand, one in self.witnesses.items() if self.explanation in demand)
        return wording.excuse(self.recorded, next(suspects), self.explanation, trace)

    def _find_conflict(self) -> Conflict | None:
        """Returns the proof that no offsets explain the run. Sets `explanation` if some do."""
        trace = self.execution.trace
        rows = np.arange(len(trace))
        budget = Budget(self.options.budget_s)
        offsets = np.zeros(len(trace), np.int64)
        result: CheckResult | None = self.recorded
        for _ in range(MAX_ROUNDS):
            known = len(self.demands)
            by_messages = demands_of_messages(self.execution, self.search.source, offsets)
            self.demands |= dict.fromkeys(by_messages)
            if not by_messages:
                if result is None:
                    result = self._judge_shifted(offsets, budget)
                if not result.violations:
                    self.explanation = self._largest_lead(offsets)
                    return None
                self._add_demands(result.violations, offsets)
            if len(self.demands) == known or budget.left < 0:
                return None

            outcome = self.search.solve(list(self.demands))
            if isinstance(outcome, Conflict):
                # Messages alone conflict if a clock has jumped, which proves no violation.
                return outcome if outcome.demands & self.witnesses.keys() else None
            offsets = self.search.offsets_at(rows, outcome)
            result = None
        return None

    def _judge_shifted(self, offsets: Int64, budget: Budget) -> CheckResult:
        """Runs the check on corrected times, and asks for many witnesses at once."""
        trace = self.execution.trace
        corrected = {
            name: replace(column, stored_values=column.array - offsets)
            for name in CLOCK_READINGS
            if (column := trace.get(name)) is not None and column.texts is None
        }
        shifted = replace(trace, columns={**trace.columns, **corrected})
        options = replace(
            self.options,
            budget_s=max(budget.left, 0),
            listed=WITNESSES_PER_ROUND,
            list_repeats=True,
        )
        if len(trace) >= MIN_COLLECTED:  # The last round's views refer back to their execution.
            gc.collect()
        with counting_budgets() as searches:
            result = self.judge(shifted, options)
        budget.take(STEPS_PER_EVENT * len(trace) + sum(search.steps for search in searches))
        return result

    def _demand_of(self, violation: Violation, offsets: Int64) -> Demand:
        """Returns the demand of a violation that was found on times corrected by some offsets."""
        leads = []
        for earlier, later, gap_ns in violation.facts[ORDERINGS]:
            ahead, behind = self._row(later), self._row(earlier)
            leads.append(Lead(ahead, behind, gap_ns + int(offsets[ahead] - offsets[behind])))

        # A lead that implies another offers no other way out.
        weakest: list[Lead] = []
        for lead in sorted(leads, key=lambda lead: lead.ns):
            if not any(self.search.implies(lead, weaker) for weaker in weakest):
                weakest.append(lead)
        return tuple(weakest)

    def _add_demands(self, violations: Iterable[Violation], offsets: Int64) -> None:
        for violation in violations:
            if ORDERINGS in violation.facts:
                demand = self._demand_of(violation, offsets)
                self.demands[demand] = None
                self.witnesses.setdefault(demand, violation)
                if _is_as_recorded(demand) and self._sees_future(violation, demand):
                    self.search.limit_ns = None

    def _sees_future(self, violation: Violation, demand: Demand) -> bool:
        """Whether only calls that begin after a response can explain it, which refutes one clock."""
        culprit = self._row(violation.events[-1].event)
        is_response = self.execution.trace.kind[culprit] == Kind.OK
        return is_response and {lead.behind for lead in demand} == {culprit}

    def _largest_lead(self, offsets: Int64) -> Lead | None:
        """Returns the largest of the leads by which some offsets meet the witnesses' demands."""
        leads = []
        for demand in self.witnesses:
            met = [one for one in demand if offsets[one.ahead] - offsets[one.behind] >= one.ns]
            leads += met[:1]
        return max(leads, key=lambda lead: lead.ns, default=None)

    def _report(self, conflict: Conflict) -> CheckResult:
        """Reports the violations that are certain by themselves, or else those in the conflict."""
        limit_ns = self.search.limit_ns
        trace = self.execution.trace
        certain = [
            wording.explain_alone(violation, demand, trace)
            for violation, demand in self._recorded_demands()
            if all(map(self._exceeds_limit, demand))
        ]
        result = replace(self.recorded, violations=tuple(certain))
        if len(certain) == len(self.recorded.violations):
            return wording.convict(result, self.recorded, limit_ns)

        if not certain:
            needed = [demand for demand in self.witnesses if demand in conflict.demands]
            # A witness that only corrected times show would contradict the lines that it quotes.
            shown = list(filter(_is_as_recorded, needed)) or needed
            first = wording.explain(self.witnesses[shown[0]], shown[0], conflict, trace)
            certain = [first, *(self.witnesses[one] for one in shown[1 : self.options.listed])]
        result = replace(result, violations=tuple(certain), violations_total=len(certain))
        return wording.convict(result, self.recorded, limit_ns)

    def _recorded_demands(self) -> Iterator[tuple[Violation, Demand]]:
        no_offsets = np.zeros_like(self.search.time)
        for violation in self.recorded.violations:
            if ORDERINGS in violation.facts:
                yield violation, self._demand_of(violation, no_offsets)

    def _exceeds_limit(self, lead: Lead) -> bool:
        limit_ns = self.search.limit_ns
        return limit_ns is not None and lead.ns - self.search.tick_ns > limit_ns


def _is_as_recorded(demand: Demand) -> bool:
    """Whether the recorded times, too, show the violation that makes a demand."""
    return all(lead.ns > 0 for lead in demand)


def _keep_apart(trace: Trace, limit_ns: int | None) -> Trace:
    """Declares each source to be a clock that differs from the others by at most a limit."""
    bounds = dict(trace.run.bounds)
    rounding_ns = bounds.pop("skew_ns", 0)
    if limit_ns is not None:
        bounds["skew_ns"] = limit_ns + rounding_ns
    clocks = {process: trace.run.sources.get(process, "") for process in trace.processes}
    return replace(trace, run=replace(trace.run, clocks=clocks, bounds=bounds))


def _without_orderings(result: CheckResult) -> CheckResult:
    """Drops the `ORDERINGS`, which have served their purpose."""
    if not any(ORDERINGS in one.facts for one in (*result.violations, *result.suspected)):
        return result

    def drop(violation: Violation) -> Violation:
        facts = {name: fact for name, fact in violation.facts.items() if name != ORDERINGS}
        return replace(violation, facts=facts)

    violations = tuple(map(drop, result.violations))
    return replace(result, violations=violations, suspected=tuple(map(drop, result.suspected)))
