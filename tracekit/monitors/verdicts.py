"""Turns a monitor into a check: runs the user's code, and allows for what the recording lacks."""

import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from tracekit.base.plugins import describe_failure
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.rules.check import Check
from tracekit.checks.rules.gaps import Gaps, visible_gap
from tracekit.errors import TracekitError, nearest
from tracekit.execution import Budget, Execution, Options
from tracekit.history.models.alarm import OutOfTime, time_limit
from tracekit.monitors.events import Event, NotRecorded, Pattern, is_operation, partition, select
from tracekit.monitors.explanation import describe_broken, describe_dead_end
from tracekit.monitors.misspellings import Misspellings, list_names
from tracekit.monitors.rules import Broken, Rule
from tracekit.monitors.schedule import ANY_TIME, Schedule, Window, recorded_windows
from tracekit.monitors.search import Search
from tracekit.monitors.specification import Specification
from tracekit.monitors.unlinked import ADVICE, Questions
from tracekit.order.physical_clocks.sources import assume_order
from tracekit.results import CheckResult, Violation

Monitor = Rule | type[Specification]

# A user's code may never end, so it is stopped after this multiple of the budget plus this many
# seconds.
BUDGET_FACTOR = 5
GRACE_S = 30.0


@dataclass
class Findings:
    """What a monitor has found so far.

    `missing` says why events that would explain a violation may be missing.
    """

    missing: Statement | None
    result: CheckResult = field(default_factory=CheckResult)
    listed: int = Options.listed

    def note(self, **more: Sequence[object]) -> None:
        """Appends to the result's tuples, such as `reasons`, `tried` and `rests_on`."""
        longer: dict[str, Any] = {
            name: (*getattr(self.result, name), *values) for name, values in more.items()
        }
        self.result = replace(self.result, **longer)

    def add_violation(
        self,
        describe: Callable[[], Violation],
        certain: bool = False,
        doubt: Statement | None = None,
    ) -> None:
        """Counts a violation, or only suspects it if it is in doubt or events may be missing.

        Only the first few are described.
        """
        if not certain:
            doubt = doubt or self.missing
        if not doubt:
            self.result = replace(self.result, violations_total=self.result.violations_total + 1)
            if len(self.result.violations) < self.listed:
                self.note(violations=[describe()])
        elif not self.result.suspected:
            violation = describe()
            why = doubt.as_caveat().after_finding(violation.summary)
            self.note(suspected=[violation], reasons=[why])

    def block_pass(self, misspelled: Statement | None, unlinked: Statement | None) -> None:
        """Notes the reasons why the monitor may have missed a violation."""
        for doubt in filter(None, (misspelled, unlinked)):
            if not any(doubt in reason for reason in self.result.reasons):
                self.note(reasons=[doubt])
        if unlinked and not self.result.violations:
            self.note(tried=[ADVICE])


def as_check(name: str, monitor: Monitor) -> Check:
    """A check that applies wherever an event matches the monitor.

    It raises TK332 if the user's code fails.
    """
    patterns = (
        [monitor.pattern]
        if isinstance(monitor, Rule)
        else [pattern for pattern, _ in monitor._actions]
    )
    if not patterns:
        raise TypeError(f"{name} has no @action")

    def chosen(execution: Execution) -> dict[Event, list[int]]:
        return select(execution, patterns)

    def applies(execution: Execution) -> bool:
        try:
            has_named_events = any(pattern.named(execution.trace).any() for pattern in patterns)
            return has_named_events and bool(execution.derive(chosen))
        except NotRecorded:
            return True

    def run(execution: Execution, options: Options) -> CheckResult:
        findings = Findings(None)
        seconds = min(BUDGET_FACTOR * options.budget_s + GRACE_S, 1e8)
        try:
            events = execution.derive(chosen)
            if not events:
                return CheckResult(
                    reasons=(
                        Statement(Why.NOTHING_EXAMINED, _describe_no_match(execution, patterns)),
                    )
                )
            findings = _begin(execution, list(events))
            with time_limit(seconds):
                if isinstance(monitor, Rule):
                    _apply(execution, monitor, list(events), findings)
                else:
                    _validate(execution, name, monitor, events, findings, Budget(options.budget_s))
        except NotRecorded as error:
            findings.note(reasons=[error.reason])
        except OutOfTime:
            findings.note(
                reasons=[
                    Statement(
                        Why.BUDGET,
                        f"it was stopped after {seconds:g} s, so its code may have an infinite "
                        "loop",
                    )
                ]
            )
        except MemoryError:
            raise
        except (Exception, SystemExit) as error:
            raise TracekitError(
                "TK332",
                "the monitor's code failed",
                at=name,
                found=describe_failure(error),
                help="tracekit explain monitor",
            ) from error
        return findings.result

    run.__doc__ = _statement(monitor)
    return Check(name, run, applies)


def _apply(execution: Execution, rule: Rule, events: list[Event], findings: Findings) -> None:
    windows, _ = recorded_windows(execution, events)
    findings.result = replace(findings.result, method="your rule")
    names = Misspellings(execution, [rule.pattern], [rule.function], rule.per)
    questions = Questions(events[0])

    def add(label: str, broken: Broken, doubt: Statement | None = None) -> None:
        if not broken.certain:
            doubt = doubt or names.doubt_group(label)
        describe = partial(describe_broken, execution, _statement(rule), rule.per, broken)
        findings.add_violation(describe, broken.certain, doubt)

    groups = partition(events, rule.per)
    doubts: dict[str, Statement] = {}
    suspects: dict[str, list[Broken]] = {}
    try:
        for label, part in groups.items():
            timed, contradiction = Schedule(part, windows).order()
            groups[label] = timed if contradiction is None else part
            questions.start_group()
            for broken in _run(rule, groups[label]):
                if questions.doubt:
                    doubts[label] = questions.doubt
                    suspects.setdefault(label, []).append(broken)
                else:
                    add(label, broken)
            if questions.doubt:
                doubts[label] = questions.doubt
    except NotRecorded as error:
        findings.note(reasons=[error.reason])

    # This comes last, since a rule may remember the groups that it has seen.
    for label, own in suspects.items():
        confirmed = questions.confirm(rule, groups[label], own)
        for broken in own:
            add(label, broken, None if broken in confirmed else doubts[label])
    first_doubt = next((doubts[label] for label in (*suspects, *doubts)), None)
    findings.block_pass(names.doubt, first_doubt)


def _run(rule: Rule, events: Sequence[Event]) -> Iterator[Broken]:
    for broken in rule.function(list(events)):
        if not isinstance(broken, Broken):
            raise TypeError(f'it yields {broken!r}: yield Broken("why", event)')
        yield broken


def _validate(
    execution: Execution,
    name: str,
    specification: type[Specification],
    fitting: Mapping[Event, list[int]],
    findings: Findings,
    budget: Budget,
) -> None:
    """Searches each group of events for a behavior of the specification.

    fitting: for each event, the indexes of the actions that match it.
    """
    declared = [method for _, method in specification._actions]
    actions = {
        event: [declared[index] for index in indexes]
        for event, indexes in fitting.items()
        if event["kind"] != "fail"
    }
    if all(event["kind"] == "info" for event in actions):
        findings.note(reasons=[Statement(Why.NOTHING_EXAMINED, "none of its operations succeeded")])
        return

    windows, clock = _windows(execution, specification, list(actions))
    findings.result = replace(findings.result, method="search for a behavior of your specification")
    findings.note(rests_on=[assume_order("time windows", clock)])
    used = {method for methods in actions.values() for method in methods}
    unused = [method.__name__ for method in dict.fromkeys(declared) if method not in used]
    if unused:
        text = f"{name}: {listed(unused)} never happened (no event matches)"
        findings.note(rests_on=[Statement(Assumed.COVERAGE, text)])

    patterns = [pattern for pattern, _ in specification._actions]
    names = Misspellings(execution, patterns, declared, specification._per)
    questions = Questions(next(iter(actions)))
    unlinked = None
    was_compared: dict[str, bool] = {}
    for label, events in partition(list(actions), specification._per).items():
        search = Search(Schedule(events, windows), actions, budget)
        _, contradiction = search.schedule.order()
        if contradiction is not None:
            text = (
                "the time windows contradict the order of processes and messages near "
                f"{contradiction}"
            )
            reason = Statement(Why.CONTRADICTORY, text)
            findings.note(reasons=[reason], tried=["--skew, or wider windows"])
            return

        questions.start_group()
        conforms = search.run(specification)
        unlinked = unlinked or questions.doubt
        for column, is_recorded in search.compared.items():
            was_compared[column] = is_recorded or was_compared.get(column, False)
        if conforms is None:
            _give_up(execution, label, search, findings)
            return
        if not conforms:
            describe = partial(describe_dead_end, execution, label, search)
            findings.add_violation(describe, doubt=questions.doubt or names.doubt_group(label))

    findings.block_pass(names.doubt, unlinked)
    absent = [column for column, is_recorded in was_compared.items() if not is_recorded]
    if absent and findings.result:
        text = f"recorded() names {listed(absent)}, which none of its events records"
        findings.note(reasons=[Statement(Why.FIELD_MISSING, text)])


def _give_up(execution: Execution, part: str, search: Search, findings: Findings) -> None:
    why = (
        f"{search.budget.spent} after {search.longest:,} of "
        f"{count(search.schedule.certain, 'event')}"
    )
    why += f" of {part}" if part else ""
    if search.refusals:
        violation = describe_dead_end(execution, part, search)
        why = f"{search.budget.spent}. The best attempt so far: {violation.summary}"
        findings.note(suspected=[violation])
    reason = Statement(Why.INTERRUPTED if search.budget.interrupted else Why.BUDGET, why)
    findings.note(
        reasons=[reason],
        tried=["a larger --budget; narrower windows; per=FIELD; bounds on hidden actions"],
    )


def _windows(
    execution: Execution, specification: type[Specification], events: Sequence[Event]
) -> tuple[dict[Event, Window], str]:
    if specification.window is Specification.window:
        return recorded_windows(execution, events)
    window = specification().window
    return {
        event: window(event) or ANY_TIME for event in events
    }, f"{specification.__name__}.window"


def _begin(execution: Execution, events: Sequence[Event]) -> Findings:
    """Starts the findings with the flaws of the recording."""
    unreadable = execution.derive(Gaps).skipped(lambda field: True)
    if (
        not unreadable
        and any(map(is_operation, events))
        and (flaws := execution.operations.problems)
    ):
        unreadable = Statement(Why.CONTRADICTORY, f"the history is malformed ({next(iter(flaws))})")
    result = CheckResult({"events": len(events)}, reasons=(unreadable,) if unreadable else ())
    return Findings(visible_gap(execution, unreadable), result, execution.options.listed)


def _describe_no_match(execution: Execution, patterns: Sequence[Pattern]) -> str:
    names = list_names(execution.trace)[:1000]
    near = dict.fromkeys(
        n for pattern in patterns for name in pattern.names for n in nearest(name, names, 1)
    )
    return f"no event matches {'; '.join(map(str, patterns))}" + (
        f" (the run has {listed(list(near))})" if near else ""
    )


def _statement(monitor: Monitor) -> str:
    """The first paragraph of the monitor's docstring."""
    text = (monitor.function if isinstance(monitor, Rule) else monitor).__doc__ or ""
    return " ".join(inspect.cleandoc(text).partition("\n\n")[0].split())
