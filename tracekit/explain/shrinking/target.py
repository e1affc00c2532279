"""The violation that an excerpt must keep, and the test of whether some events still show it."""

import re
from dataclasses import replace

import numpy as np

from tracekit.analysis.whole import analyze
from tracekit.base.arrays import Bool
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Why, has_code
from tracekit.checks.consistency.tally import is_tally
from tracekit.errors import TracekitError
from tracekit.execution import STEPS_PER_SECOND, Budget, Execution, Options, counting_budgets
from tracekit.results import ATTRIBUTES, CheckResult, Violation
from tracekit.trace.origins.excerpt import Mark
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import Trace

# The budget steps for one analysis of a candidate, and for each event or micro-operation, without
# its searches.
SETUP_STEPS = 250_000
STEPS_PER_EVENT = 30

SEARCH_S = 3.0
"""The budget of each search within that analysis. It grows with the number of events."""


@immutable
class Target:
    """A violation of the original run.

    Attributes
    ----------
    mark: what the excerpt will declare.
    options: what the mark cannot hold, which is the user's Python code and the budget.
    """

    violation: Violation
    mark: Mark
    options: Options

    def marked(self, trace: Trace) -> Trace:
        """Some events as an excerpt's file has them.

        A reader that ignores the mark sees a partial recording.
        """
        coverage = {
            name: {"start": False, "end": False} for name in trace.processes if name != NEMESIS
        }
        mark = self.mark
        if mark.coverage is not None:
            recorded = {
                trace.processes[code]
                for code in np.flatnonzero(np.bincount(trace.process)).tolist()
            }
            idle = {name: {"start": True, "end": True} for name in coverage if name not in recorded}
            declared = {name: ends for name, ends in mark.coverage.items() if name in coverage}
            mark = replace(mark, coverage=declared | idle if mark.closes_gaps else declared)
        run = trace.run.with_sources_renamed((name, name) for name in trace.processes)
        return replace(trace, run=mark.stored_in(replace(run, coverage=coverage)))

    def judge(self, excerpt: Trace, budget: Budget | None = None) -> CheckResult:
        """What a plain analysis of an excerpt says about the check.

        Raises KeyboardInterrupt after Ctrl-C.
        """
        options = self.options
        if budget is not None:
            options = replace(
                options, budget_s=min(options.budget_s, SEARCH_S + cost(excerpt) / STEPS_PER_SECOND)
            )
        with counting_budgets() as searches:
            try:
                checks = analyze(Execution(excerpt, options)).checks
            except TracekitError:
                # An expression may name a field or a process that is no longer there.
                checks = ()
        if budget is not None:
            budget.take(cost(excerpt) + sum(search.steps for search in searches))
        if any(has_code(check.reasons, Why.INTERRUPTED) for check in checks):
            raise KeyboardInterrupt
        return next((check for check in checks if check.check == self.mark.check), CheckResult())

    def is_in_file(self, excerpt: Trace) -> bool:
        """Whether an excerpt that was read back has the same witness.

        Its summary may name lines of the new file.
        """
        return any(
            _witness(violation) == _witness(self.violation)
            for violation in self.judge(excerpt).violations
        )

    def is_shown(self, result: CheckResult) -> bool:
        """Whether a result has the same violation, down to its words.

        So all that it says is true of the original.
        """
        if self.mark.coverage is None and has_code(result.rests_on, Assumed.NEW_VALUES):
            return False  # That is an assumption about what was left out.
        return any(
            _wording(violation) == _wording(self.violation) for violation in result.violations
        )

    def is_in(self, events: Trace, budget: Budget | None = None) -> bool:
        """Whether the excerpt of some events shows the violation."""
        return self.is_shown(self.judge(self.marked(events), budget))


def _wording(violation: Violation) -> tuple[object, ...]:
    if is_tally(violation):  # An excerpt shows one lost write, and does not count the others.
        return violation.anomaly, _witness(violation)
    if "pattern" in violation.facts and "length" in violation.facts:
        # A cycle of transactions stays the same if others explain its edges, although that
        # renumbers them all.
        members = [event.event for event in violation.events[-violation.facts["length"] :]]
        return violation.anomaly, re.sub(r"\bT\d+", "T", violation.summary), members
    return (
        violation.anomaly,
        violation.summary,
        _witness(violation),
        violation.facts.get(ATTRIBUTES),
    )


def _witness(violation: Violation) -> list[tuple[str, str]]:
    return [(event.event, event.text) for event in violation.events]


def cost(trace: Trace, share: float = 1.0) -> int:
    """The budget steps for selecting and analyzing a share of a trace's events."""
    steps = trace.lists("txn")
    micro_operations = 0 if steps is None else int(steps.bounds[-1])
    return SETUP_STEPS + round(share * STEPS_PER_EVENT * (len(trace) + micro_operations))


def select(trace: Trace, kept: Bool) -> Trace:
    """Some events, without the strings that only the others use.

    Those would be slow, and end up in the file.
    """
    some = trace.select(np.flatnonzero(kept))
    return replace(some, columns={name: one.compacted() for name, one in some.columns.items()})
