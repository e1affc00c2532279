"""The verdict on one level: anomalies of single steps first, then cycles, then the search for a commit order."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.consistency.doubts import NEW_VALUES, doubts_of, only
from tracekit.consistency.ladder import ruled_out
from tracekit.execution import Budget, Execution, Options
from tracekit.history.operations import NEVER
from tracekit.isolation import cycles, explanation, strong, weak
from tracekit.isolation.graph import Decision, Graph, Nodes, likely_order, places
from tracekit.isolation.levels import LEVELS, Level
from tracekit.isolation.relations import NONE, Anomalies, Reads
from tracekit.isolation.transactions import F
from tracekit.isolation.versions import UNWRITTEN, Versions, lost_updates, unrepeated
from tracekit.results import CheckResult, Violation

EMPTY = Statement(
    Assumed.INITIAL_VALUE, "initial state: empty, counters at 0 (assumed; else say --model rw-register:initial=VALUE)"
)
MAX_CERTIFIED = 100_000
"""Of more transactions the commit order is not written down."""


def judge(execution: Execution, level: Level, options: Options) -> CheckResult:
    """Decides a level within the budget."""
    versions, budget = execution.derive(Versions), Budget(options.budget_s)
    txns = versions.txns
    reads = _protected(versions, level)
    anomalies = _anomalies(versions, reads, level)
    decision = _decide(versions, reads, level, budget, search=not anomalies)
    violations, total = _violations(versions, anomalies, decision)
    reasons = () if total else (*txns.reasons, *(txns.tangled if level.sessions else ()), decision.reason)
    timed = [execution.operations.real_time.text] if level.real_time else []
    unseen = not versions.initial.known and (versions.writes.f != F.APPEND).any()
    advice = ("--budget 10m", "--model rw-register:keys=linearizable, if that is so")
    found = CheckResult(
        examined={"transactions": int(txns.ok.sum()), "micro-operations": int(txns.ok[txns.steps.txn].sum())},
        violations=tuple(violations),
        violations_total=total,
        reasons=tuple(dict.fromkeys(filter(None, reasons))),
        tried=advice if not total and budget.left <= 0 else (),
        method="dependency graph, replay and constraints" if level.strong else "dependency graph",
        certificate=None if total or any(reasons) else _certificate(versions, decision),
        rests_on=(*timed, *versions.assumes, *([EMPTY] if total and unseen else [])),
    )
    return _despite_gaps(versions, found) if total else found


def _despite_gaps(versions: Versions, found: CheckResult) -> CheckResult:
    """The violations that stand although transactions or steps are not recorded. `client_check` weighs the others."""
    txns = versions.txns
    missing, unreadable = txns.execution.derive(doubts_of).missing, txns.unreadable != NEVER
    if not missing and not unreadable:
        return found
    if versions.distinct:
        kept = [violation for violation in found.violations if not (missing and violation.anomaly in UNWRITTEN)]
        return replace(only(found, kept), rests_on=(*found.rests_on, NEW_VALUES)) if kept else found
    if not unreadable:
        return found
    why = f"{found.violations[0].summary} But the steps of some transactions are not known, which may explain it."
    return replace(
        only(found, []), reasons=(Statement(Why.FIELD_MISSING, why), *txns.reasons), suspected=found.violations[:1]
    )


def _protected(versions: Versions, level: Level) -> Reads:
    """The reads that a level says something about."""
    reads = versions.reads
    if not level.phantoms or not versions.passed:
        return reads
    return reads[np.array([read not in versions.passed for read in zip(reads.at, reads.key, strict=True)], np.bool_)]


def _anomalies(versions: Versions, reads: Reads, level: Level) -> dict[str, Anomalies]:
    """What the level forbids of that which is wrong in any order."""
    found = dict(versions.anomalies)
    forbidden = [name for name in explanation.SENTENCES if f"isolation.{level.name}" in ruled_out(name)]
    if "non-repeatable-read" in forbidden:
        found |= unrepeated(versions, reads)
    if "lost-update" in forbidden:
        found["lost-update"] = lost_updates(versions, _protected(versions, LEVELS["repeatable-read"]))
    return {name: found[name] for name in forbidden if len(found.get(name, ()))}


def _decide(versions: Versions, reads: Reads, level: Level, budget: Budget, search: bool) -> Decision:
    """search: whether more is wanted than the cycles that are evident."""
    if level.name == "read-uncommitted":
        graph = Graph(Nodes(len(versions.txns) + 1), versions.order, budget)
        return Decision(graph, len(graph.edges), graph.sorted(likely_order(versions.txns)))
    if not level.strong:
        found = weak.decide(versions, level.name, budget)
        if found.reason and search and budget.left > 0:  # a stronger level also says which write each read saw
            stronger = _decide(versions, reads, LEVELS["strong-session-snapshot"], budget, search)
            return found if stronger.order is None or stronger.reason else stronger
        return found
    graph = strong.dependencies(versions, reads, level, budget)
    order = graph.sorted(graph.nodes.in_order(likely_order(versions.txns)))
    if order is None or not search:
        return Decision(graph, len(graph.edges), order)
    if not level.sessions:  # most stores keep the order of sessions, and it leaves far fewer choices
        share = Budget(budget.left / 2)
        stronger = _decide(versions, reads, replace(level, sessions=True), share, search)
        budget.take(share.steps)
        if stronger.order is not None and not stronger.reason:
            return stronger
        order = order if stronger.order is None else stronger.order
    return strong.decide(versions, reads, graph, order)


def _violations(versions: Versions, anomalies: dict[str, Anomalies], decision: Decision) -> tuple[list[Violation], int]:
    """The first of each name, and how many there are. Cycles that share transactions count as one of each kind."""
    txns, total = versions.txns, sum(map(len, anomalies.values()))
    first = {name: found[np.argmin(found.at)] for name, found in anomalies.items()}
    violations = [explanation.of_steps(txns, name, int(one.at), int(one.other)) for name, one in first.items()]
    if decision.conflict is not None:
        return [explanation.of_conflict(txns, decision.conflict)], 1
    if decision.order is None:
        told = np.concatenate([[NONE], *(np.append(found.at, found.other) for found in anomalies.values())])
        shown = cycles.shortest(versions, decision, told[told != NONE])
        violations += [explanation.of_cycle(versions, cycle, decision.by_visibility) for cycle in shown]
        tangles = decision.graph.tangle
        total = max(total + len(shown), len(unique(tangles[tangles != NONE])))
    return violations, total


def _certificate(versions: Versions, decision: Decision) -> dict[str, Any] | None:
    """Transactions in the order of their commits; under snapshots also how many of them each one sees."""
    txns, nodes = versions.txns, decision.graph.nodes
    if decision.order is None or len(txns) > MAX_CERTIFIED:
        return None
    place, order = places(decision.order), np.flatnonzero(~txns.failed if versions.vague else versions.committed[:-1])
    order = order[np.argsort(place[nodes.commit(order)])]
    snapshots = {"snapshots": np.searchsorted(place[nodes.commit(order)], place[order]).tolist()} if nodes.split else {}
    return {"commit_order": [txns.event(txn) for txn in order.tolist()], **snapshots}
