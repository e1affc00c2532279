"""Chooses what explains each event.

That is a finding that ends at it, or else the strongest model that holds.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import cached_property, partial
from itertools import islice
from operator import itemgetter

import numpy as np

from tracekit.analysis.result import RunResult
from tracekit.analysis.whole import analyze, frozen
from tracekit.base.statements import Assumed, code_of
from tracekit.base.words import listed
from tracekit.checks.consistency import ladder
from tracekit.checks.consistency.doubts import doubts_of
from tracekit.checks.consistency.history import history_of, transactional
from tracekit.checks.consistency.linearizability import readings
from tracekit.checks.consistency.subhistories import select_entries
from tracekit.execution import Budget, Execution
from tracekit.explain.why.explanation import Explanation, Phrases
from tracekit.explain.why.linearizable import explain_position
from tracekit.explain.why.orders import linearize, timed_subhistories
from tracekit.explain.why.sessions import RULES, SessionCertificate
from tracekit.history.models import ANY
from tracekit.history.operations import NEVER
from tracekit.results import CheckResult, Verdict, Violation, WitnessEvent
from tracekit.trace.run import PROGRESS
lazy from tracekit.explain.why.transactions import CommitOrder

QUICK_BUDGET_S = 2.0
"""The budget for deriving orders if the caller does not ask to be thorough."""

LEVELS = tuple(ladder.in_turn(name for name in ladder.RELATED if name.startswith("isolation.")))
"""The isolation levels, strongest first."""


def explain(
    execution: Execution, result: RunResult, rows: Iterable[int], thorough: bool = False
) -> dict[int, Explanation]:
    """Explains some events of a run that was analyzed whole, by row.

    Work on one key or model is shared among them.

    An invocation gets the same explanation as its completion.

    thorough: use the whole budget, run the models that `result` has not decided, and look for a
        violation at an operation that `result` does not list. It is meant for a few events.
    """
    rows = list(rows)
    operations = execution.operations
    operation_of = np.full(len(execution.trace) + 1, -1)
    operation_of[operations.invoke] = np.arange(len(operations))
    operation_of[operations.completion] = np.arange(len(operations))

    explainer = _Explainer(execution, result, thorough)
    asked = set(operation_of[rows].tolist()) - {-1}
    explained = explainer.of_operations(sorted(asked))
    return {
        row: explained.get(int(operation_of[row])) or explainer.of_other_event(row) for row in rows
    }


class _Explainer:
    def __init__(self, execution: Execution, result: RunResult, thorough: bool) -> None:
        self.execution = execution
        self.thorough = thorough
        self.checks = {check.check: check for check in result.checks}
        # A stall makes no response wrong.
        safety = (check for check in result.required if check.check != PROGRESS)
        self.violated = [check for check in safety if check.verdict is Verdict.VIOLATED]

        # By culprit, the violation of the first check, and of one that is not merely implied.
        self.findings: dict[str, Violation] = {}
        ranked = sorted(
            self.violated, key=lambda check: (check.implied_by is not None, check.position)
        )
        for check in ranked:
            for violation in check.violations:
                finding = replace(violation, check=check.check)
                self.findings.setdefault(violation.culprit or "", finding)
        self._assumed: dict[str, tuple[str, ...]] = {}
        budget_s = execution.options.budget_s
        self.budget = Budget(budget_s if thorough else min(budget_s, QUICK_BUDGET_S))

    @cached_property
    def phrases(self) -> Phrases:
        return self.execution.derive(_phrases)

    def of_other_event(self, row: int) -> Explanation:
        subject = self.execution.witness([row])[0]
        if violation := self.findings.get(subject.event):
            return Explanation(subject, violation.check, (), violation=violation)
        why = "This event is not a client's call or response, and only those have a certificate."
        return Explanation(subject, "", (why, *self._in_findings({subject.event})))

    def of_operations(self, operations: list[int]) -> dict[int, Explanation]:
        explained = {one: finding for one in operations if (finding := self._finding_at(one))}

        def left() -> list[int]:
            return [operation for operation in operations if operation not in explained]

        if self.execution.excerpt is not None:
            why = (
                "This is an excerpt, so it cannot show that a response is allowed. "
                "Ask about the original run."
            )
            return explained | {one: Explanation(self._subject(one), "", (why,)) for one in left()}

        for attempt in self._attempts():
            if remaining := left():
                explained.update(attempt(remaining))
        for operation in left():
            sentences = tuple(self._why_none(operation))
            explained[operation] = Explanation(self._subject(operation), "", sentences)
        weakest_first = ladder.in_turn(ladder.RELATED & self.checks.keys())[::-1]
        models = [self.checks[name] for name in weakest_first]
        optional = [check for check in models if check.violations and not check.required]
        return {
            operation: self._with_context(operation, one, optional)
            for operation, one in explained.items()
        }

    def _attempts(self) -> list[Callable[[list[int]], Iterable[tuple[int, Explanation]]]]:
        """The ways to explain operations, from the strongest.

        A session guarantee says so little about a read that a linearization of its key alone
        explains it better.
        """

        def by_model(name: str, operations: list[int]) -> Iterable[tuple[int, Explanation]]:
            check = self._holds(name)
            if check is None or check.implied_by is not None:
                return ()
            if name == ladder.LINEARIZABLE:
                return self._by_linearization(operations)
            return self._by_certificate(check, operations)

        def by_own_key(operations: list[int]) -> Iterable[tuple[int, Explanation]]:
            check = self.checks.get(ladder.LINEARIZABLE)
            if check is None or check.verdict is Verdict.HOLDS:
                return ()
            return self._by_linearization(operations)

        levels = [partial(by_model, name) for name in LEVELS]
        if self.phrases.transactions:
            return [*levels]
        models = [
            partial(by_model, name)
            for name in (ladder.LINEARIZABLE, *RULES)
            if name.startswith("consistency.")
        ]
        guarantees = [partial(by_model, name) for name in RULES if name.startswith("session.")]
        if self.checks.keys().isdisjoint(LEVELS):
            levels = []
        return [*models, *levels, by_own_key, *guarantees]

    def _holds(self, name: str) -> CheckResult | None:
        """The result of a model if it holds.

        A thorough search runs those that were skipped or only implied.
        """
        known = self.checks.get(name)
        is_open = known is None or (known.verdict is Verdict.HOLDS and bool(known.implied_by))
        weaker_checks = [
            self.checks[other] for other in ladder.implied(name) if other in self.checks
        ]
        is_refuted = any(weaker.violations for weaker in weaker_checks)

        if self.thorough and is_open and not is_refuted:
            results = analyze(self.execution, check=name).checks
            judged = next((result for result in results if result.check == name), None)
            # Linearizability is kept even if it is unknown, since single keys may still hold.
            if judged is not None and (
                judged.verdict is not Verdict.UNKNOWN or name == ladder.LINEARIZABLE
            ):
                known = replace(judged, required=False)
                self.checks[name] = known

        if known is not None and known.verdict is Verdict.HOLDS:
            return known
        return None

    def _subject(self, operation: int) -> WitnessEvent:
        step = self.phrases.step(operation)
        if self.phrases.transactions:
            response = self.phrases.history.row(operation, completed=True)
            step = replace(step, text=self.execution.text(response))
        return step

    def _events(self, operation: int) -> set[str]:
        return {self.phrases.history.event(operation, completed) for completed in (False, True)}

    def _finding_at(self, operation: int) -> Explanation | None:
        if not self.violated:
            return None
        events = sorted(self._events(operation))
        violation = next((self.findings[event] for event in events if event in self.findings), None)
        if violation is None and self.thorough:
            violation = self._unlisted_violation(operation)
        if violation is None:
            return None
        return Explanation(self._subject(operation), violation.check, (), violation=violation)

    def _unlisted_violation(self, operation: int) -> Violation | None:
        """A result lists one violation for each key.

        Without the key's other reads, a later one comes first.
        """
        is_violated = any(
            check.check == ladder.LINEARIZABLE and not check.implied_by for check in self.violated
        )
        if self.execution.excerpt or not is_violated:
            return None
        subhistories = self.execution.derive(timed_subhistories)
        if subhistories is None or subhistories.history.execution is not self.execution:
            return None
        actions = subhistories.actions
        if self.execution.derive(doubts_of).missing or len(actions.lost) or len(actions.malformed):
            return None

        key = int(subhistories.history.keys[0][operation])
        is_update = actions.effect != ANY
        kept = (subhistories.key == key) & (is_update | (actions.operation == operation))
        judgement = readings.judge_all_readings(select_entries(subhistories, kept), self.budget)
        broken = judgement.found.broken.get(key)
        violation = broken.describe(self.budget) if broken else None
        if violation is None or violation.culprit not in self._events(operation):
            return None
        return replace(violation, check=ladder.LINEARIZABLE)

    def _by_linearization(self, operations: list[int]) -> Iterator[tuple[int, Explanation]]:
        subhistories = self.execution.derive(timed_subhistories)
        check = self.checks[ladder.LINEARIZABLE]
        if subhistories is None:
            return
        history = subhistories.history
        if not check and history.execution is not self.execution:
            return

        # Each key is linearized as far as the last of its operations that need explaining.
        key_of, _ = history.keys
        until: dict[int, int] = {}
        for operation in operations:
            key = int(key_of[operation])
            until[key] = max(until.get(key, -NEVER), int(history.operations.end[operation]))
        linearizations = linearize(subhistories, until, self.budget)

        for operation in operations:
            linearization = linearizations.get(int(key_of[operation]))
            if linearization is None:
                continue
            position = linearization.position(operation)
            is_open = position is None or linearization.part.actions.end[position] == NEVER
            if linearization.is_prefix and is_open:
                continue

            sentences, order = explain_position(self.phrases, linearization, operation)
            if not check:
                name = self.phrases.history.object_name(operation)
                scope = " up to this response" if linearization.is_prefix else ""
                opening = f"As recorded, the operations on {name} are linearizable{scope}."
                sentences = (opening, *sentences)
            yield operation, Explanation(self._subject(operation), check.check, sentences, order)

    def _by_certificate(
        self, check: CheckResult, operations: list[int]
    ) -> Iterator[tuple[int, Explanation]]:
        certificate_type = CommitOrder if check.check in LEVELS else SessionCertificate
        certificate = certificate_type(self.execution, check)
        for operation in operations:
            if explained := certificate.explain(operation):
                yield operation, Explanation(self._subject(operation), check.check, *explained)

    def _why_none(self, operation: int) -> Iterator[str]:
        models = [check for name, check in self.checks.items() if name in ladder.RELATED]
        if holding := [check.check for check in models if check and check.implied_by is None]:
            yield f"The run satisfies {listed(holding)}, but no order for this operation was kept or found."
            if ladder.LINEARIZABLE in holding:
                yield "A larger --budget may find one."
            return
        yield "No consistency model is known to hold for this run, so no certificate explains this operation."
        for check in models:
            if check.reasons and (check.required or check.check == ladder.LINEARIZABLE):
                yield f"{check.check} is undecided: {check.reasons[0].rstrip('.')}."

    def _with_context(
        self, operation: int, explanation: Explanation, optional: list[CheckResult]
    ) -> Explanation:
        """Adds what the explanation assumes, and keeps it from being read as a pass of the run.

        optional: the violated models that are not required, weakest first.
        """
        if explanation.violation is not None:
            check = self.checks.get(explanation.check, CheckResult())
            return replace(explanation, rests_on=check.rests_on)
        events = self._events(operation)
        context = [*self._in_findings(events)] or [*self._other_violations()]
        context += _forbidden_by(optional, events)
        sentences = (*explanation.sentences, *context)
        return replace(explanation, sentences=sentences, rests_on=self._assume(explanation.check))

    def _assume(self, name: str) -> tuple[str, ...]:
        """What an explanation by this check rests on."""
        if name not in self._assumed:
            assumed = list(self.checks.get(name, CheckResult()).rests_on)
            if name and all(code_of(one) is not Assumed.REAL_TIME for one in assumed):
                assumed.append(self.execution.operations.real_time.text)
            self._assumed[name] = frozen(assumed)
        return self._assumed[name]

    def _in_findings(self, events: set[str]) -> Iterator[str]:
        citing = [self._first_citing[event] for event in events if event in self._first_citing]
        if citing:
            _, violation = min(citing, key=itemgetter(0))
            yield f"It is part of the evidence for a violation of {violation.check} at {_place(violation)}."

    @cached_property
    def _first_citing(self) -> dict[str, tuple[int, Violation]]:
        """By event, the first finding that has it as evidence, and the number of that finding."""
        first: dict[str, tuple[int, Violation]] = {}
        for number, violation in enumerate(self.findings.values()):
            for step in violation.events:
                first.setdefault(step.event, (number, violation))
        return first

    def _other_violations(self) -> Iterator[str]:
        for violation in islice(self.findings.values(), 1):
            yield f"The run still violates {violation.check}, as the finding at {_place(violation)} shows."


def _forbidden_by(optional: list[CheckResult], events: set[str]) -> Iterator[str]:
    """Names the first of these models that has a finding at one of the events."""
    for check in optional:
        if any(violation.culprit in events for violation in check.violations):
            yield f"This response violates {check.check}, which is not required of this run."
            return


def _phrases(execution: Execution) -> Phrases:
    return Phrases(execution.derive(history_of), transactional(execution))


def _place(violation: Violation) -> str:
    if not violation.events:
        return "the end"
    return violation.events[-1].source or violation.events[-1].event
