"""Decides which violation comes first, which ones follow from it, and which broken assumption bears on each.

A run in parts has no happens-before order. There the parts' clock orders the checks, and a violation follows from
another only if its own witness shows that.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.words import as_sentence
from tracekit.checks.consistency import ladder
from tracekit.checks.rules.witness import clock_at
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict, Violation

GUARANTEES = (
    ("raft.commit-stability", "smr.exactly-once", "lock.mutual-exclusion", "paxos.promise-monotonic"),
    ("raft.commit-index-monotonic", "raft.election-safety", "raft.log-matching", "raft.leader-completeness"),
    ("atomic-commit.agreement", "consensus.agreement", "generals.agreement", "paxos.agreement", "pbft.agreement"),
    ("raft.state-machine-safety", "smr.prefix", "smr.slot-agreement", "pbft.validity"),
    ("smr.state", "pbft.checkpoint", "consistency.strong-eventual"),
)
"""What protocols achieve by their other rules, from the most direct. At one event, the rule comes before these."""
AT_THE_END = ("atomic-commit.termination", "consistency.eventual", "dht.replication", "predicate.inevitable")
"""These are broken by how the run ends, however early their witnesses are."""
OMISSIONS = ("channel-not-recorded", "never-recorded", "never-delivered", "message-not-in-time")
"""The same for anomalies of other checks: their witnesses show only what should have been followed by something."""
UNDATED = ("dht.ring",)
"""The end of a run shows that these were broken, but not when. The family's other rules rest on them."""
OF_THE_RECORDING = ("clock", "channel")
"""Families that do not depend on what a protocol assumes."""
LEVELS = (*list(ladder.FORBIDS)[:3], "isolation.causal", *list(ladder.FORBIDS)[3:])
"""The isolation levels, from the weakest."""
MAX_SORTED = 200
"""Only this many violations of a check are compared with each other."""


def assign_blame(results: Sequence[CheckResult], execution: Execution, declared: Sequence[str]) -> list[CheckResult]:
    """Fills in `position`, `consequence_of` and `broken_assumption`, and puts each check's earliest violation first.

    declared: the broken assumptions that the recorder knew of.
    """
    order = _Witnesses() if execution.trace.outline else _Recording(execution)
    found = [one for result in results for one in result.broken_assumptions]
    violated = [
        _with_assumption(order.earliest_first(result), declared, found) for result in results if result.violations
    ]
    blamed: dict[str, CheckResult] = {}
    for required in (True, False):  # A check that is only measured is not shown, so it cannot explain one that is.
        for result in _with_causes([result for result in violated if result.required is required], order):
            blamed[result.check] = replace(result, position=len(blamed))
    return [blamed.get(result.check, result) for result in results]


def causes_first(checks: Iterable[CheckResult]) -> list[CheckResult]:
    """Sorts checks for presentation: the violated ones in causal order, and then the others as they are."""
    return sorted(checks, key=lambda check: (0, check.position) if check.verdict is Verdict.VIOLATED else (1, 0))


def in_causal_order(violations: Iterable[Violation]) -> list[Violation]:
    """Sorts the violations that a followed run has shown at once, as far as their witnesses order their checks."""
    by_check: dict[str, list[Violation]] = {}
    for violation in violations:
        by_check.setdefault(violation.check, []).append(violation)
    results = [CheckResult(violations=tuple(some), check=name) for name, some in by_check.items()]
    return [violation for result in _with_causes(results, _Witnesses()) for violation in result.violations]


class _Witnesses:
    """What the witnesses alone say about the order of violations."""

    def earliest_first(self, result: CheckResult) -> CheckResult:
        """Parts have been merged in the order of time."""
        return result

    def times(self, results: Sequence[CheckResult]) -> list[int]:
        """When each check was first violated. `tracekit.analysis.parts.merging` leaves that in `position`."""
        return [result.position for result in results]

    def leads_to(self, violations: Sequence[Violation]) -> Bool:
        """Shape (n, n): whether the culprit of one violation is, or happens before, an event of another's witness."""
        return np.array([[self._leads_to(first, second) for second in violations] for first in violations], np.bool_)

    def _leads_to(self, first: Violation, second: Violation) -> bool:
        process, seq = _split(first.culprit or "")
        return seq >= 0 and any(p == process and seq <= s for p, s in (_split(e.event) for e in second.events))


class _Recording(_Witnesses):
    """The order of violations in a whole run."""

    def __init__(self, execution: Execution) -> None:
        self.execution, self.trace = execution, execution.trace

    def earliest_first(self, result: CheckResult) -> CheckResult:
        """Sorts a check's violations by their culprits. Where nothing orders those, the check's own order stays."""
        violations = result.violations[:MAX_SORTED]
        if len(violations) < 2 or (rows := self._rows(violation.culprit for violation in violations)).min() < 0:
            return result
        late = np.array([violation.anomaly in OMISSIONS for violation in violations])
        keys = list(zip(late.tolist(), clock_at(self.trace, rows).tolist(), strict=True))
        order = _in_order(self._precedes(rows[:, None], rows) & ~late[:, None], keys)
        return replace(result, violations=(*(violations[k] for k in order), *result.violations[MAX_SORTED:]))

    def times(self, results: Sequence[CheckResult]) -> list[int]:
        """When each check was first violated; equal for all if no clock says."""
        rows = self._rows(result.violations[0].culprit for result in results)
        return [0] * len(rows) if rows.min() < 0 else list(clock_at(self.trace, rows).tolist())

    def leads_to(self, violations: Sequence[Violation]) -> Bool:
        """See `_Witnesses.leads_to`."""
        leads = super().leads_to(violations)
        culprits = self._rows(violation.culprit for violation in violations)
        for k, violation in enumerate(violations):
            rows = self._rows(event.event for event in violation.events)
            leads[:, k] |= (culprits >= 0) & self._precedes(culprits[:, None], rows[rows >= 0]).any(axis=1)
        return leads

    def _precedes(self, first: Int64, second: Int64) -> Bool:
        if "message" in self.trace or "vclock" in self.trace or "peer" in self.trace:
            return self.execution.happens_before.precedes(first, second)
        process, seq = self.trace.process, self.execution.program_order.index
        precedes: Bool = (process[first] == process[second]) & (seq[first] < seq[second])
        return precedes

    def _rows(self, events: Iterable[str | None]) -> Int64:
        """The rows of some events; -1 for one that is not in the run."""
        return np.array([self._row(event or "") for event in events], np.int64)

    def _row(self, event: str) -> int:
        name, seq = _split(event)
        if (process := self.trace.process_code(name)) >= 0:  # Usually seq counts from 0, which saves a search.
            for row in self.execution.program_order.of_process(process)[seq : seq + 1].tolist():
                if self.trace.event(row) == event:
                    return int(row)
        row = self.trace.find(event)
        return -1 if row is None else row


def _split(event: str) -> tuple[str, int]:
    process, _, seq = event.rpartition(":")
    return process, int(seq) if seq.isdecimal() else -1


def _in_order(precedes: Bool, keys: Sequence[Any]) -> list[int]:
    """Sorts indexes by their keys, except that each waits for those that precede it. Equal ones keep their order."""
    left, order = sorted(range(len(keys)), key=keys.__getitem__), []
    while left:
        waits = precedes[np.ix_(left, left)].any(axis=0)
        order.append(left.pop(int(np.argmin(waits))))
    return order


def _with_causes(results: Sequence[CheckResult], order: _Witnesses) -> list[CheckResult]:
    """Sorts violated checks, causes first, and names the earliest one that each follows from."""
    if len(results) < 2:
        return list(results)
    leads = order.leads_to([result.violations[0] for result in results])
    implies = np.array([[_implies(weaker, stronger) for stronger in results] for weaker in results], np.bool_)
    explains = implies | (leads & [[_can_explain(a, b) for b in results] for a in results] & ~implies.T)
    times = order.times(results)
    keys = [(r.check not in UNDATED, _is_at_end(r), t, _rank(r.check)) for r, t in zip(results, times, strict=True)]
    ranked = _in_order(explains & ~explains.T, keys)
    ordered = []
    for count, k in enumerate(ranked):
        cause = next((results[earlier].check for earlier in ranked[:count] if explains[earlier, k]), None)
        ordered.append(replace(results[k], consequence_of=cause))
    return ordered


def _implies(weaker: CheckResult, stronger: CheckResult) -> bool:
    """Whether violating one model violates the other. Linearizability is on the ladder only in some runs."""
    is_shown = stronger.implied_by == weaker.check or stronger.violations[0].culprit == weaker.violations[0].culprit
    return weaker.check in ladder.implied(stronger.check) and (is_shown or stronger.check != ladder.LINEARIZABLE)


def _can_explain(cause: CheckResult, effect: CheckResult) -> bool:
    """Whether one violation can lead to another at all. What a client saw, or a wrong timestamp, changes no server."""
    if cause is effect or effect.check in UNDATED:
        return False
    if cause.violations[0].culprit == effect.violations[0].culprit:
        return _rank(cause.check) <= _rank(effect.check)
    families = _family(cause.check), _family(effect.check)
    if "clock" in families:
        return families[0] == families[1]
    return not _is_at_end(cause) and not _is_of_clients(cause.check)


def _is_at_end(result: CheckResult) -> bool:
    return result.check in AT_THE_END or result.violations[0].anomaly in OMISSIONS


def _family(name: str) -> str:
    return name.partition(".")[0]


def _is_of_clients(name: str) -> bool:
    return _family(name) in ladder.FAMILIES and name not in GUARANTEES[-1]


def _rank(name: str) -> tuple[int, int]:
    """Orders checks from a protocol's rules to its guarantees, and then to what clients see, weakest model first."""
    if _is_of_clients(name):
        return len(GUARANTEES) + 1, LEVELS.index(name) if name in LEVELS else len(ladder.implied(name))
    return next((level for level, names in enumerate(GUARANTEES, 1) if name in names), 0), 0


def _with_assumption(result: CheckResult, declared: Sequence[str], found: Sequence[str]) -> CheckResult:
    """Adds the broken assumptions that bear on a check.

    A fault that the protocol does not tolerate can break any of its rules. What another check found, such as too many
    Byzantine replicas, can break only the guarantees: each honest replica must still keep to the rules.
    """
    if _family(result.check) in OF_THE_RECORDING:
        return result
    relevant = (*result.broken_assumptions, *(found if _rank(result.check)[0] else ()), *declared)
    if not relevant:
        return result
    text = " ".join(dict.fromkeys(map(as_sentence, relevant)))
    return replace(result, violations=tuple(replace(one, broken_assumption=text) for one in result.violations))
