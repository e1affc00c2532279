"""The hierarchy of consistency models, and what the verdict on one model says about the others.

A model implies another if every history that it allows is also allowed by the other. If a model
holds, so does everything that it implies. If it is violated, so is everything that implies it. The
table describes the variants that our checks decide.
"""

from collections.abc import Iterable, Mapping
from functools import cache

import numpy as np

from tracekit.base.arrays import order_by
from tracekit.base.immutable import amend
from tracekit.base.words import count, listed
from tracekit.errors import TracekitError, nearest
from tracekit.execution import Execution
from tracekit.history.level_names import own_name
from tracekit.results import CheckResult, Verdict
from tracekit.trace.building.assemble import advances

LINEARIZABLE = "consistency.linearizable"
IMPLIES: Mapping[str, tuple[str, ...]] = {
    # A linearization respects each client's order, because that order is part of real time.
    LINEARIZABLE: ("consistency.sequential",),
    # One legal order of all operations gives both an arbitration of the writes and a view for every
    # session.
    "consistency.sequential": ("consistency.causal-convergence", "consistency.causal-memory"),
    # With causal order as visibility, a single arbitration satisfies all four session guarantees.
    "consistency.causal-convergence": (
        "consistency.causal",
        "session.read-your-writes",
        "session.monotonic-reads",
        "session.monotonic-writes",
        "session.writes-follow-reads",
    ),
    # A view that respects causal order also respects each session's order.
    "consistency.causal-memory": ("consistency.causal", "consistency.pram"),
    # Read committed, read atomic and causal include session order, so only levels with that order
    # imply them.
    "isolation.strict-serializable": (
        "isolation.strong-session-serializable",
        "isolation.strong-snapshot",
    ),
    "isolation.strong-session-serializable": (
        "isolation.serializable",
        "isolation.strong-session-snapshot",
    ),
    "isolation.strong-snapshot": ("isolation.strong-session-snapshot",),
    "isolation.strong-session-snapshot": ("isolation.snapshot", "isolation.causal"),
    "isolation.serializable": ("isolation.snapshot", "isolation.repeatable-read"),
    "isolation.snapshot": ("isolation.read-uncommitted",),
    "isolation.repeatable-read": ("isolation.read-uncommitted",),
    "isolation.causal": ("isolation.read-atomic",),
    "isolation.read-atomic": ("isolation.read-committed",),
    "isolation.read-committed": ("isolation.read-uncommitted",),
}
"""The direct implications (Bouajjani et al., POPL 2017; Viotti & Vukolić, ACM Computing Surveys
49(1), 2016).

PRAM implies no session guarantee here, because those share one arbitration among all sessions.
"""

RELATED = frozenset(IMPLIES).union(*IMPLIES.values())
"""Every model in the table."""

_DIRTY = "G1a G1b G1c dirty-update internal"
FORBIDS: Mapping[str, str] = {
    "isolation.read-uncommitted": (
        "G0 thin-air-read garbage-read future-read duplicate-elements incompatible-order "
        "reordered-appends cyclic-versions"
    ),
    "isolation.read-committed": f"{_DIRTY} G0-process G1c-process",
    "isolation.read-atomic": "non-repeatable-read phantom-read",
    "isolation.repeatable-read": f"{_DIRTY} non-repeatable-read lost-update G2-item",
    "isolation.snapshot": (
        f"{_DIRTY} non-repeatable-read phantom-read lost-update G-single G-nonadjacent"
    ),
    "isolation.serializable": "G2",
    "isolation.strong-session-snapshot": "G-single-process G-nonadjacent-process",
    "isolation.strong-session-serializable": "G2-item-process G2-process",
    "isolation.strong-snapshot": (
        "G0-realtime G1c-realtime G-single-realtime G-nonadjacent-realtime"
    ),
    "isolation.strict-serializable": "G2-item-realtime G2-realtime",
}
"""The anomalies that each level forbids in addition to those of the levels that it implies (Adya
1999)."""

FAMILIES = ("consistency", "session", "isolation")


@cache
def implied(name: str) -> frozenset[str]:
    """Every other model that a model implies, directly or not."""
    direct = IMPLIES.get(name, ())
    return frozenset(direct).union(*(implied(other) for other in direct))


@cache
def ruled_out(anomaly: str) -> tuple[str, ...]:
    """The levels that a history with this anomaly certainly violates."""
    weakest = {name for name, anomalies in FORBIDS.items() if anomaly in anomalies.split()}
    return tuple(sorted(name for name in RELATED if name in weakest or implied(name) & weakest))


def in_turn(names: Iterable[str]) -> list[str]:
    """Sorts checks into running order: other checks by name, then models from strong to weak.

    A strong model that holds settles the weaker ones. Causal consistency is the exception and runs
    early: it costs no more than the models that imply it, fails just as often, and then settles
    them all.
    """
    first = "consistency.causal-convergence"

    def turn(name: str) -> tuple[bool, int, bool, str]:
        rung = first if name == "consistency.causal" else name
        return name in RELATED, -len(implied(rung)), name == first, name

    return sorted(names, key=turn)


def expected(model: str, check_names: Iterable[str]) -> frozenset[str]:
    """The checks that ``--expect MODEL`` requires: the model itself and everything that it implies.

    An isolation level is required alone, because it reports the anomalies of weaker levels itself.
    ``causal`` names both a model and a level, but only one of them applies to any history.

    Raises
    ------
    TracekitError: TK301 if no check decides the model.
    """
    short = {
        name: name.partition(".")[2] for name in check_names if name.partition(".")[0] in FAMILIES
    }
    names = frozenset(name for name in short if own_name(model) in (name, short[name]))
    rungs = set(short.values())
    if not names:
        raise TracekitError(
            "TK301",
            f"unknown consistency model {model}",
            at="--expect",
            want=", ".join(sorted(rungs)),
            near=nearest(model, rungs),
            help="tracekit list checks lists them all",
        )
    return names.union(*(implied(name) for name in names if not name.startswith("isolation.")))


def comparable(execution: Execution) -> frozenset[str]:
    """The models whose implications are valid for this history.

    Linearizability is excluded if the clock leaves two operations of one client unordered, or if
    causality includes messages, which can order more than real time does.
    """
    if execution.options.causality == "sessions" and _clients_in_real_time(execution):
        return RELATED
    return RELATED - {LINEARIZABLE}


def _clients_in_real_time(execution: Execution) -> bool:
    """Whether, by the clock, each operation ends strictly before its client's next one begins.

    O(n log n).
    """
    operations = execution.operations
    seq = execution.trace.seq[operations.row]
    is_in_order = advances(operations.process, seq, seq)
    if is_in_order and advances(operations.process, operations.start, operations.end):
        return True

    order = order_by(operations.process, seq, operations.row)
    process = operations.process[order]
    start = operations.start[order]
    end = operations.end[order]
    same = process[1:] == process[:-1]
    return not bool((same & (end[:-1] >= start[1:]) & (end[:-1] != np.iinfo(np.int64).max)).any())


def follows(
    name: str, earlier: Mapping[str, CheckResult], names: frozenset[str]
) -> CheckResult | None:
    """The result of a check if earlier results imply it, else None.

    Parameters
    ----------
    earlier: the results so far, by check.
    names: the result of `comparable`.
    """
    if name not in names:
        return None
    for other, result in earlier.items():
        if other not in names or result.implied_by is not None:
            continue
        if name in implied(other) and result.verdict is Verdict.HOLDS:
            return CheckResult(
                examined=result.examined, implied_by=other, method=f"implied by {other}"
            )
        if other in implied(name) and result.verdict is Verdict.VIOLATED:
            return amend(
                result,
                implied_by=other,
                method=f"implied by {other}",
                certificate=None,
                facts={},
                remark="",
                seconds=0.0,
            )
    return None


def position(results: Iterable[CheckResult]) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """The strongest models that hold and the weakest that are violated."""
    verdicts = {r.check: r.verdict for r in results if r.check in RELATED}
    hold = {name for name, verdict in verdicts.items() if verdict is Verdict.HOLDS}
    fail = {name for name, verdict in verdicts.items() if verdict is Verdict.VIOLATED}
    strongest = [name for name in hold if not any(name in implied(other) for other in hold)]
    weakest = [name for name in fail if not any(other in implied(name) for other in fail)]
    return tuple(sorted(strongest)), tuple(sorted(weakest))


def any_violated(results: Iterable[CheckResult]) -> bool:
    """Whether some model in the hierarchy is violated."""
    return any(result.check in RELATED and result.verdict is Verdict.VIOLATED for result in results)


def summary(results: Iterable[CheckResult], *, offers_weaker: bool = False) -> str:
    """Returns a line such as ``sequential holds, but linearizable does not (1 violation)``.

    It is empty if no model was decided. offers_weaker: add the option that requires what holds.
    """
    results = list(results)
    strongest, weakest = position(results)
    holding = ""
    if strongest:
        holding = f"{_names(strongest)} {'hold' if len(strongest) > 1 else 'holds'}"
    if not weakest:
        return holding

    by_name = {result.check: result for result in results}
    failing = f"{_names(weakest)} {'do' if len(weakest) > 1 else 'does'} not"
    detail = _describe_violations([by_name[name] for name in weakest])
    line = f"{holding}, but {failing} ({detail})" if strongest else f"{failing} hold ({detail})"
    if offers_weaker and strongest:
        model = _names(in_turn(strongest)[:1])
        line += f", so use --expect {model} if the system promises no more"

    without_sessions = {"isolation.snapshot", "isolation.serializable"}.intersection(strongest)
    with_sessions = implied("isolation.causal") | {"isolation.causal"}
    if without_sessions and with_sessions.intersection(weakest):
        return (
            f"{line}; unlike {_names(without_sessions)}, it requires each client's transactions to "
            "take effect in order"
        )
    staleness = by_name.get("consistency.bounded-staleness")
    if staleness is not None and staleness.remark:
        return f"{line}; {staleness.remark}"
    return line


def _describe_violations(results: list[CheckResult]) -> str:
    """Names the anomalies of isolation levels, or else counts the violations."""
    anomalies = {
        violation.anomaly
        for result in results
        if result.check.startswith("isolation.")
        for violation in result.violations
    }
    total = sum(result.violations_total for result in results)
    return ", ".join(sorted(anomalies)) or count(total, "violation")


def _names(names: Iterable[str]) -> str:
    return listed([name.partition(".")[2] for name in names])
