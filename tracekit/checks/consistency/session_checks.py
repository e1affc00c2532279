"""Declares the checks in `causal` and `sessions`, and the steps that they share.

All of them hold if a history is linearizable, so most analyses never run them. Each is imported
when it first runs.

A check ignores the reads that may have seen several writes, so a violation that it finds is real.
To pass, it needs a write for each of them: from a guess, or else from the search in `reads_from`.
Likewise, a cas without a response is first treated as a plain write, and to pass it needs its read.
"""

import importlib
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import isin
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why, has_code
from tracekit.base.words import count
from tracekit.checks.consistency.client_check import client_check
from tracekit.checks.consistency.doubts import with_open
from tracekit.checks.consistency.history import history_of
from tracekit.checks.consistency.session_history import (
    DISTINCT,
    RETRY,
    SessionHistory,
    advise_budget,
    applies,
    doubt_empty_start,
    guess_reads_from,
    reads_of_initial_values,
    result_of,
    session_history,
    why_no_order,
    why_not,
)
from tracekit.checks.rules.check import CheckFunction
from tracekit.execution import Execution, Options
from tracekit.history.models import ANY
from tracekit.history.models.assignments import READ, functions_of
from tracekit.history.sessions import AMBIGUOUS, INITIAL
from tracekit.results import CheckResult, Verdict
lazy from tracekit.checks.consistency.linearizability.check import linearizable
lazy from tracekit.checks.consistency.reads_from import formula, witness

ONE_ORDER_OF_WRITES = "constraints on one order of all writes"

ONLY_BY_LATER_WRITES = (
    "holds only if a read saw a write that started after it, so repeated values may hide a bug; "
    "write unique values to find out"
)

REFUSALS = (
    "a response that only rules out a value, such as false from a cas, is accepted only if the "
    "updates are linearizable, and that could not be shown"
)

GUESS_BUDGET_DIVISOR = 4
"""A check of guessed reads-from edges gets the budget divided by this."""


@immutable
class _SessionCheck:
    """One check of sessions.

    Attributes
    ----------
    home: the module and the function that decide it.
    searches: whether that function is a search, which also decides histories with repeated values.
    """

    name: str
    home: str
    method: str
    searches: bool

    def run(self, execution: Execution, options: Options) -> CheckResult:
        history = execution.derive(session_history)
        if why := why_no_order(history):
            remark = f"{why}, so session order is not defined"
            return CheckResult(
                applicable=False, remark=remark, remarkable=False, facts={"overlapping": why}
            )

        result = self._guess(history, options) or self._decide(history, options)
        if result.violations_total and len(early := reads_of_initial_values(history)):
            # A violation that remains without these reads does not depend on the initial values.
            certain = self._decide(session_history(execution, early).detach(), options)
            return certain if certain.violations_total else doubt_empty_start(result, history)
        if result.verdict is not Verdict.HOLDS:
            return result
        has_refusals = (execution.derive(history_of).actions.differs != ANY).any()
        if has_refusals and not (options.required and execution.derive(_has_linearizable_updates)):
            reason = Statement(Why.UNSUPPORTED, REFUSALS)
            tried = ("--check consistency.linearizable, which judges these responses",)
            return replace(result, reasons=(reason,), tried=tried, certificate=None)
        return result if self.searches else self._confirm_guards(history, options, result)

    def _guess(self, history: SessionHistory, options: Options) -> CheckResult | None:
        """Returns the result if the history passes with guessed sources for its ambiguous reads."""
        if not history.ambiguity or history.unjudged:
            return None
        guessed = history.execution.derive(guess_reads_from)
        hurried = replace(options, budget_s=options.budget_s / GUESS_BUDGET_DIVISOR)
        result = self._judge(guessed, hurried)
        if result.verdict is not Verdict.HOLDS:
            return None
        return _add_sources(result, history, guessed, "the latest earlier write")

    def _confirm_guards(
        self, history: SessionHistory, options: Options, passed: CheckResult
    ) -> CheckResult:
        """Supposes that all open compare-and-sets happened, or else only those that a read needs."""
        sessions = history.sessions
        writes = sessions.guards.write
        if not len(writes):
            return passed
        needed = writes[isin(writes, sessions.source)]
        for happened in (writes, needed) if len(needed) < len(writes) else (writes,):
            operations = sessions.operation[happened].astype(np.int64)
            supposed = session_history(history.execution, happened=operations).detach()
            result = self._guess(supposed, options) or self._decide(supposed, options)
            if result.verdict is Verdict.HOLDS:
                return result

        first = history.event(sessions.operation[writes[0]])
        why = (
            f"some reads need a cas that got no response (the first is {first}), "
            "but no order was found in which it sees the value that it expects"
        )
        reasons = (*result.reasons, Statement(Why.AMBIGUOUS, why))
        return replace(passed, reasons=reasons, tried=(*result.tried, RETRY), certificate=None)

    def _judge(self, history: SessionHistory, options: Options) -> CheckResult:
        module, _, function = f"{__package__}.{self.home}".rpartition(".")
        findings = getattr(importlib.import_module(module), function)(history, options)
        return result_of(history, findings, self.method, repeated=self.searches)

    def _decide(self, history: SessionHistory, options: Options) -> CheckResult:
        result = self._judge(history, options)
        if result.violations_total or self.searches or not history.ambiguity:
            return result
        if has_code(result.reasons, Why.BUDGET):
            return result
        if not options.required:
            advice = f"--check {self.name}, which searches for the writes that they saw"
            return replace(result, tried=(*result.tried, advice))
        return self._search(history, options, result)

    def _search(
        self, history: SessionHistory, options: Options, undecided: CheckResult
    ) -> CheckResult:
        """Searches for the writes that the reads saw. The check itself judges what is found."""
        from tracekit.checks.consistency.reads_from import search

        try:
            problem = search.pose_problem(self.name, history)
            sources = search.find_sources(self.name, problem, options.budget_s)
        except formula.UndecidedError as error:
            advice = advise_budget(options) if error.reason.code is Why.BUDGET else ()
            reasons = (*undecided.reasons, error.reason)
            return replace(undecided, reasons=reasons, tried=(DISTINCT, *advice))

        if sources is None:
            example = witness.build_example(self.name, history, problem, options.budget_s)
            result = self._judge(example, options)
            if not result.violations_total:
                return undecided
            # Another choice may have fewer violations. Only one is certain.
            method = f"{result.method}; a search of all writes that each read may have seen"
            return replace(
                result, violations=result.violations[:1], violations_total=1, method=method
            )

        timely = search.avoid_later_writes(self.name, history, problem, sources, options.budget_s)
        sources = timely or sources
        source = history.sessions.source.copy()
        source[list(sources)] = list(sources.values())
        solved = history.with_sources(source)
        result = self._judge(solved, options)
        if result.violations_total:
            return undecided
        if timely is None and result.verdict is Verdict.HOLDS:
            remark = f"{self.name.partition('.')[2]} {ONLY_BY_LATER_WRITES}"
            result = replace(result, remark=remark, remarkable=True)
        return _add_sources(result, history, solved, "a write by a search")


def _has_linearizable_updates(execution: Execution) -> bool:
    """Whether real time explains the updates' responses, such as that of a cas that says no."""
    is_read = functions_of(execution.operations, execution.derive(history_of).model) == READ
    return linearizable(with_open(execution, is_read), execution.options).verdict is Verdict.HOLDS


def _add_sources(
    result: CheckResult, history: SessionHistory, matched: SessionHistory, to_what: str
) -> CheckResult:
    """Adds the writes that ambiguous reads were matched to, to a result and its certificate."""
    source = matched.sessions.source
    reads = np.flatnonzero((history.sessions.source == AMBIGUOUS) & (source != AMBIGUOUS))

    def name(entry: int) -> str | None:
        return None if entry == INITIAL else history.event(history.sessions.operation[entry])

    certificate = result.certificate
    if certificate is not None and "omitted" not in certificate:
        reads_from = {name(read): name(source[read]) for read in reads.tolist()}
        certificate = certificate | {"reads_from": reads_from}

    matches = f"{count(len(reads), 'read')} of repeated values each matched to {to_what}"
    return replace(
        result,
        method=f"{result.method}; {matches}",
        certificate=certificate,
        facts={**result.facts, "reads_of_repeated_values": len(reads)},
    )


def _declare(name: str, home: str, method: str, search: bool = False) -> CheckFunction:
    """Registers a check. It applies only if each client has one operation open at a time."""
    register = client_check(
        name, applies, columns=("f", "value"), measured=True, why_not=why_not, search=search
    )
    return register(_SessionCheck(name, home, method, search).run)


sequential = _declare(
    "consistency.sequential",
    "causal.sequential.sequential",
    "ordering constraints",
    search=True,
)
causal = _declare(
    "consistency.causal",
    "causal.checks.causal",
    "causal order and overwritten reads (bad patterns of CC)",
)
convergence = _declare(
    "consistency.causal-convergence",
    "causal.checks.convergence",
    "causal order and conflicts (bad patterns of CCv)",
)
memory = _declare(
    "consistency.causal-memory",
    "causal.checks.memory",
    "saturation at each session's last operation (bad patterns of CM)",
)
pram = _declare("consistency.pram", "causal.checks.pram", "saturation of each session's own view")

read_your_writes = _declare(
    "session.read-your-writes", "sessions.checks.read_your_writes", ONE_ORDER_OF_WRITES
)
monotonic_reads = _declare(
    "session.monotonic-reads", "sessions.checks.monotonic_reads", ONE_ORDER_OF_WRITES
)
monotonic_writes = _declare(
    "session.monotonic-writes", "sessions.checks.monotonic_writes", ONE_ORDER_OF_WRITES
)
writes_follow_reads = _declare(
    "session.writes-follow-reads", "sessions.checks.writes_follow_reads", ONE_ORDER_OF_WRITES
)
