"""Explains why no choice of writes passes a check.

The whole proof has a case for every choice. The witness names a few reads that cannot all be
explained, and works out one case as an example.
"""

from bisect import bisect_left
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import fields
from typing import Any

from tracekit.base.immutable import immutable
from tracekit.base.statements import Link, Statement
from tracekit.base.words import count
from tracekit.checks.consistency.history import Operation, Tie
from tracekit.checks.consistency.reads_from.candidates import Problem
from tracekit.checks.consistency.reads_from.formula import UndecidedError
from tracekit.checks.consistency.reads_from.search import solve
from tracekit.checks.consistency.session_history import MAX_LISTED, SessionHistory
from tracekit.execution import Budget
from tracekit.history.sessions import AMBIGUOUS, INITIAL
from tracekit.results import Violation

SHRINKING_S = 5.0
"""The budget for making a witness small. It has no effect on the verdict."""
MAX_ALTERNATIVES = 3
"""How many of the writes that the last read may have seen are shown."""

MAY_READ_FROM = Statement(Link.READS_FROM, "may have read from", tie="supposing that it saw {}")


def build_example(
    check: str, history: SessionHistory, problem: Problem, seconds: float
) -> SessionHistory:
    """Returns the history under one choice, for a problem that has no solution.

    The check finds a violation in it, which is worded as an example.
    """
    budget = Budget(min(seconds, SHRINKING_S))
    reads = _find_conflicting_reads(check, problem, budget)

    # The best example goes wrong only at the last read.
    sources = {read: int(problem.candidates[read][0]) for read in reads}
    with suppress(UndecidedError):
        sources |= solve(check, problem.keep_reads(reads[:-1]), budget) or {}

    source = history.sessions.source.copy()
    source[~history.sessions.write] = AMBIGUOUS
    source[list(sources)] = list(sources.values())
    attributes = {field.name: getattr(history, field.name) for field in fields(history)}
    return _Example(**attributes, conflict=problem.keep_reads(reads)).with_sources(source)


def _find_conflicting_reads(check: str, problem: Problem, budget: Budget) -> list[int]:
    """Returns reads that no choice explains together. None is spare, if the budget suffices."""
    undecided = list(problem.candidates)
    needed: list[int] = []

    def conflicts(prefix: int) -> bool:
        reads = undecided[:prefix] + needed
        return solve(check, problem.keep_reads(reads), budget) is None

    # The shortest prefix that still conflicts ends with a read that is needed.
    with suppress(UndecidedError):
        while not conflicts(0):
            shortest = bisect_left(range(len(undecided)), True, lo=1, key=conflicts)
            needed.insert(0, undecided[shortest - 1])
            del undecided[shortest - 1 :]
        return needed
    return undecided + needed


@immutable
class _Example(SessionHistory):
    """A history whose violations say that the sources of some reads are only supposed.

    conflict: the reads that cannot all be explained, with their candidates.
    """

    conflict: Problem

    def violation(
        self,
        anomaly: str,
        summary: str,
        culprit: Operation,
        others: Iterable[Operation],
        ties: Iterable[Tie],
        facts: Mapping[str, Any],
    ) -> Violation:
        operation_of = self.sessions.operation
        candidates = self.conflict.candidates
        ambiguous = [read for read, writes in candidates.items() if len(writes) > 1]
        supposed = set(operation_of[ambiguous].tolist())
        hedged: list[Tie] = []
        for write, read, reason in ties:
            is_supposed = reason.code is Link.READS_FROM and read in supposed
            hedged.append((write, read, MAY_READ_FROM if is_supposed else reason))

        # The other cases of the proof are about these operations.
        reads = list(candidates)
        alternatives = candidates[ambiguous[-1]][:MAX_ALTERNATIVES]
        entries = [*reads[-MAX_LISTED:], *alternatives[alternatives != INITIAL]]
        shown = [*others, *operation_of[entries]]

        events = [self.event(read, completed=True) for read in operation_of[reads]]
        facts = {**facts, "conflicting_reads": events}
        summary = f"{self._describe_choices(ambiguous)} In the case shown here, {summary}"
        return SessionHistory.violation(self, anomaly, summary, culprit, shown, hedged, facts)

    def _describe_choices(self, ambiguous: list[int]) -> str:
        *others, last = ambiguous
        read = self.name(self.sessions.operation[last])
        if others:
            choices = f"{read} and {count(len(others), 'other read')} have several possible sources"
        else:
            choices = f"{read} has {len(self.conflict.candidates[last]):,} possible sources"
        return f"{choices}, and every choice breaks the rule."
