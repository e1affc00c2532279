"""Searches for a choice of writes under which a history satisfies a model."""

from contextlib import suppress
from dataclasses import replace

from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.causal.order import ALL, causal_order_of, chains_of
from tracekit.checks.consistency.reads_from.axioms import AXIOMS, CAUSAL_MODELS, Encoding
from tracekit.checks.consistency.reads_from.candidates import (
    Problem,
    build_problem,
    find_fixed_order,
    narrow,
)
from tracekit.checks.consistency.reads_from.formula import Formula, UndecidedError
from tracekit.checks.consistency.session_history import SessionHistory
from tracekit.execution import Budget
from tracekit.history.sessions import INITIAL

Sources = dict[int, int]
"""The entry of the write that each read saw, or `INITIAL`."""

MAX_ENTRIES = 5_000
"""The most reads and writes in a search. Each relation then takes 100 MB."""

WIDTHS = (2, 4, 8)
"""Most reads saw a recent write, so the first attempts give each read only this many candidates."""
SHARE_PER_ATTEMPT = 1 / 6
"""The share of the budget for an attempt that leaves out some candidates."""


def pose_problem(check: str, history: SessionHistory) -> Problem:
    """Lists the choices for a history whose unambiguous reads pass a check.

    Raises `UndecidedError` if the history is too long.
    """
    if len(history.sessions) > MAX_ENTRIES:
        why = f"the search is limited to {MAX_ENTRIES:,} reads and writes"
        raise UndecidedError(Statement(Why.MEMORY, why))
    if check in CAUSAL_MODELS:
        order = history.execution.derive(causal_order_of)
        return build_problem(order.chains, order.extra, reads_follow_writes=order.reader == ALL)
    chains = history.execution.derive(chains_of)
    return build_problem(chains, chains.branches, reads_follow_writes=True)


def find_sources(check: str, problem: Problem, seconds: float) -> Sources | None:
    """Returns a choice that passes a check, or None if there is none.

    Raises `UndecidedError` if the budget runs out.
    """
    budget = Budget(seconds)
    if check in CAUSAL_MODELS:
        narrowed = narrow(problem, budget)
        if narrowed is None:
            return None
        problem, _ = narrowed

    widest = max(map(len, problem.candidates.values()))
    for width in WIDTHS:
        if width >= widest:
            break
        share = Budget(seconds * SHARE_PER_ATTEMPT)
        with suppress(UndecidedError):
            if sources := solve(check, problem.keep_likeliest(width), share):
                return sources
        budget.take(share.steps)
    return solve(check, problem, budget)


def solve(check: str, problem: Problem, budget: Budget) -> Sources | None:
    """Like `find_sources`, but considers all candidates at once."""
    if check in CAUSAL_MODELS:
        narrowed = narrow(problem, budget)
        if narrowed is None:
            return None
        problem, certain = narrowed
    else:
        certain = find_fixed_order(problem, budget)

    encoding = Encoding(problem, certain, Formula(budget))
    AXIOMS[check](encoding)
    return encoding.decode() if encoding.formula.solve() else None


def avoid_later_writes(
    check: str, history: SessionHistory, problem: Problem, sources: Sources, seconds: float
) -> Sources | None:
    """Returns a solution in which no read sees a write that started after it; None if all have one.

    The models ignore real time, so a later write of the same value can hide a bug. If the question
    stays open, the result is the given solution.
    """
    if history.skew is None:
        return sources
    start = history.operations.start[history.sessions.operation]
    end = history.operations.end[history.sessions.operation]
    timely = {}
    for read, writes in problem.candidates.items():
        had_started = start[writes] <= int(end[read]) + history.skew
        timely[read] = writes[had_started | (writes == INITIAL)]

    if all(source in timely[read] for read, source in sources.items()):
        return sources
    if not all(map(len, timely.values())):
        return None
    try:
        return find_sources(check, replace(problem, candidates=timely), seconds * SHARE_PER_ATTEMPT)
    except UndecidedError:
        return sources
