"""Decides one level: anomalies of single steps, then cycles, then the search for a commit order."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import chain, islice
from typing import Any

import numpy as np

from tracekit.base.arrays import concat, inverse_permutation, isin, unique
from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.caveats import UNWRITTEN
from tracekit.checks.consistency.doubts import NEW_VALUES, doubts_of, only
from tracekit.checks.consistency.examined import why_no_real_time, why_no_response
from tracekit.checks.consistency.ladder import ruled_out
from tracekit.checks.isolation import cycles, explanation, strong, weak
from tracekit.checks.isolation.graph import Decision, Graph, Nodes, likely_order
from tracekit.checks.isolation.levels import LEVELS, Level
from tracekit.checks.isolation.relations import NONE, Anomalies, Reads
from tracekit.checks.isolation.tables import paired
from tracekit.checks.isolation.versions import Versions, lost_updates, non_repeatable_reads
from tracekit.execution import Budget, Execution, Options
from tracekit.history.operations import NEVER
from tracekit.results import CheckResult, Violation
from tracekit.trace.provenance.guesses import Guess

MAX_CERTIFIED = 100_000
"""The commit order is not reported for more transactions than this."""
OUT_OF_BUDGET_ADVICE = (
    "--budget 10m",
    "--model rw-register:keys=linearizable, if each key is linearizable",
)


def judge(execution: Execution, level: Level, options: Options) -> CheckResult:
    """Decides a level within the budget."""
    versions = execution.derive(Versions)
    budget = Budget(options.budget_s)
    txns = versions.txns
    reads = _constrained_reads(versions, level)
    anomalies = _anomalies(versions, reads, level)
    decision = _decide(versions, reads, level, budget, search=not anomalies)

    most = options.listed if options.list_repeats else 0
    violations, total = _violations(versions, anomalies, decision, most)
    has_cycle_and_unwritten = decision.order is None and anomalies.keys() & UNWRITTEN
    if has_cycle_and_unwritten and execution.derive(doubts_of).missing and versions.distinct:
        # A read of what an unrecorded transaction wrote must not hide the cycles through it.
        certain = {name: group for name, group in anomalies.items() if name not in UNWRITTEN}
        violations, total = _violations(versions, certain, decision, most)

    is_violated = total > 0
    reasons = () if is_violated else _why_undecided(versions, level, decision)
    holds = not is_violated and not reasons
    result = CheckResult(
        examined={
            "transactions": int(txns.ok.sum()),
            "micro-operations": int(txns.ok.take(txns.steps.txn).sum()),
        },
        violations=tuple(violations),
        violations_total=total,
        reasons=reasons,
        tried=OUT_OF_BUDGET_ADVICE if not is_violated and budget.left <= 0 else (),
        method="dependency graph, replay and constraints" if level.strong else "dependency graph",
        certificate=_certificate(versions, decision) if holds else None,
        rests_on=_list_assumptions(versions, level, is_violated),
    )
    return _keep_certain(versions, result) if is_violated else result


def _why_undecided(versions: Versions, level: Level, decision: Decision) -> tuple[Statement, ...]:
    """The reasons why a history without a violation cannot be said to hold."""
    reasons = list(versions.txns.reasons)
    if level.sessions:
        reasons += versions.txns.why_no_session_order
    if decision.reason:
        reasons.append(decision.reason)
    if reasons:
        return tuple(dict.fromkeys(reasons))
    vacuous = _why_vacuous(versions, level)
    return (vacuous,) if vacuous else ()


def _list_assumptions(versions: Versions, level: Level, is_violated: bool) -> tuple[Statement, ...]:
    assumptions = []
    real_time = versions.txns.execution.operations.real_time
    if level.real_time or (versions.is_ordered_by_time and real_time.has_several_sources):
        assumptions.append(real_time.text)
    for assumption in versions.assumes:
        # A violation that remains with the most lenient initial values needs no other reading.
        if is_violated and isinstance(assumption, Guess):
            assumption = assumption.with_alternatives(())
        assumptions.append(assumption)
    return tuple(assumptions)


def _why_vacuous(versions: Versions, level: Level) -> Statement | None:
    """The reason if nothing in the history could have broken the level."""
    operations = versions.txns.execution.operations
    if not versions.observed:
        return why_no_response(
            operations, "no committed transaction read anything, so every order is valid"
        )
    return why_no_real_time(operations) if level.real_time and len(versions.writes) else None


def _keep_certain(versions: Versions, result: CheckResult) -> CheckResult:
    """Keeps the violations that missing transactions or steps cannot explain.

    `client_check` weighs the rest.
    """
    txns = versions.txns
    missing = txns.execution.derive(doubts_of).missing
    unreadable = txns.unreadable_from != NEVER
    if not missing and not unreadable:
        return result
    if versions.distinct:
        kept = [
            violation
            for violation in result.violations
            if not (missing and violation.anomaly in UNWRITTEN)
        ]
        if not kept:
            return result
        return replace(only(result, kept), rests_on=(*result.rests_on, NEW_VALUES))
    if not unreadable:
        return result

    why = Statement(
        Why.FIELD_MISSING, "But the steps of some transactions are not known, which may explain it."
    )
    reasons = (why.after_finding(result.violations[0].summary), *txns.reasons)
    return replace(only(result, []), reasons=reasons, suspected=result.violations[:1])


def _constrained_reads(versions: Versions, level: Level) -> Reads:
    """The reads that a level constrains."""
    reads = versions.reads
    if not level.phantoms or not versions.not_returned:
        return reads
    at, key = np.array([*versions.not_returned]).T
    keys = len(versions.txns.keys)
    return reads[~isin(paired(reads.at, reads.key, keys), paired(at, key, keys))]


def _anomalies(versions: Versions, reads: Reads, level: Level) -> dict[str, Anomalies]:
    """The anomalies that are wrong in every order and that the level forbids."""
    by_name = dict(versions.anomalies)
    forbidden = [
        name for name in explanation.SENTENCES if f"isolation.{level.name}" in ruled_out(name)
    ]
    excerpt = versions.txns.execution.excerpt
    if excerpt and excerpt.anomaly not in UNWRITTEN:
        # Most writers were left out. Reads of their values must not keep the search for a cycle
        # from running.
        forbidden = [name for name in forbidden if name not in UNWRITTEN]
    if "non-repeatable-read" in forbidden:
        by_name |= non_repeatable_reads(versions, reads)
    if "lost-update" in forbidden:
        by_name["lost-update"] = lost_updates(
            versions, _constrained_reads(versions, LEVELS["repeatable-read"])
        )
    return {name: by_name[name] for name in forbidden if len(by_name.get(name, ()))}


def _decide(
    versions: Versions, reads: Reads, level: Level, budget: Budget, search: bool
) -> Decision:
    """Looks for an order or a cycle.

    search: whether to go beyond the cycles that need no search.
    """
    if level.name == "read-uncommitted":
        graph = Graph(Nodes(len(versions.txns) + 1), versions.order, budget)
        return Decision(graph, len(graph.edges), graph.sorted(likely_order(versions.txns)))
    if not level.strong:
        decision = weak.decide(versions, level.name, budget)
        if decision.reason and search and budget.left > 0:
            # A stronger level would also settle which write each read saw.
            stronger = _decide(versions, reads, LEVELS["strong-session-snapshot"], budget, search)
            return decision if stronger.order is None or stronger.reason else stronger
        return decision

    graph = strong.dependencies(versions, reads, level, budget)
    order = graph.sorted(graph.nodes.in_order(likely_order(versions.txns)))
    if order is None or not search:
        return Decision(graph, len(graph.edges), order)

    # Most stores keep session order, and assuming it leaves far fewer choices.
    if not level.sessions:
        share = Budget(budget.left / 2)
        stronger = _decide(versions, reads, replace(level, sessions=True), share, search)
        budget.take(share.steps)
        if stronger.order is not None and not stronger.reason:
            return stronger
        order = order if stronger.order is None else stronger.order
    return strong.decide(versions, reads, graph, order)


def _violations(
    versions: Versions, anomalies: dict[str, Anomalies], decision: Decision, most: int
) -> tuple[list[Violation], int]:
    """The first violation of each name, and the total.

    Cycles that share transactions count once per kind.

    most: further violations of the same names are added, up to this many in all.
    """
    txns = versions.txns
    total = sum(map(len, anomalies.values()))
    first = {name: group[np.argmin(group.at)] for name, group in anomalies.items()}
    violations = [
        explanation.of_steps(txns, name, int(one.at), int(one.other)) for name, one in first.items()
    ]
    if decision.conflict is not None:
        return [explanation.of_conflict(txns, decision.conflict)], 1

    repeats = _describe_repeats(versions, anomalies)
    if decision.order is None:
        reported = np.concatenate(
            [[NONE], *(concat(group.at, group.other) for group in anomalies.values())]
        )
        shown = cycles.shortest(versions, decision, reported[reported != NONE])
        violations += [
            explanation.of_cycle(versions, cycle, decision.by_visibility) for cycle in shown
        ]
        components = decision.graph.scc_of_edge
        total = max(total + len(shown), len(unique(components[components != NONE])))
        others = cycles.in_other_components(versions, decision, reported[reported != NONE], shown)
        repeats = chain(
            repeats,
            (explanation.of_cycle(versions, cycle, decision.by_visibility) for cycle in others),
        )
    violations += islice(repeats, max(min(most, total) - len(violations), 0))
    return violations, total


def _describe_repeats(versions: Versions, anomalies: dict[str, Anomalies]) -> Iterator[Violation]:
    """Yields the anomalies of each name after its first."""
    for name, group in anomalies.items():
        for entry in np.argsort(group.at, kind="stable")[1:]:
            yield explanation.of_steps(
                versions.txns, name, int(group.at[entry]), int(group.other[entry])
            )


def _certificate(versions: Versions, decision: Decision) -> dict[str, Any] | None:
    """The transactions in commit order. For snapshots, also how many of them each one sees."""
    txns = versions.txns
    nodes = decision.graph.nodes
    if decision.order is None or len(txns) > MAX_CERTIFIED:
        return None
    place = inverse_permutation(decision.order)
    order = np.flatnonzero(~txns.failed if versions.ambiguous else versions.committed[:-1])
    order = order[np.argsort(place[nodes.commit(order)])]
    snapshots = (
        {"snapshots": np.searchsorted(place[nodes.commit(order)], place[order]).tolist()}
        if nodes.split
        else {}
    )
    return {"commit_order": [txns.event(txn) for txn in order.tolist()], **snapshots}
