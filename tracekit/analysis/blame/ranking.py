"""Decides which violation comes first and which ones follow from it.

It also decides which broken assumption bears on each.

A violation is a consequence of another only if the protocol links them
(`tracekit.analysis.blame.links`) and the other came first. Otherwise it is at most later. A run in
parts has no happens-before order. There the parts' clock orders the checks, and only a witness or a
direct link shows that one violation led to another.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.analysis.blame.links import Link, is_of_clients, link, rank
from tracekit.base.arrays import Bool, Int64
from tracekit.base.locations import parse_event
from tracekit.base.words import as_sentence, family_of
from tracekit.checks.consistency import ladder
from tracekit.checks.consistency.tally import has_tally
from tracekit.checks.rules.witness import clock_at
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict, Violation

AT_THE_END = (
    "atomic-commit.termination",
    "consistency.eventual",
    "dht.placement",
    "dht.replication",
    "predicate.inevitable",
)
"""These are broken by how the run ends, however early their witnesses are."""
OMISSIONS = ("channel-not-recorded", "never-recorded", "never-delivered", "message-not-in-time")
"""The same for anomalies of other checks: their witnesses show only what should have been followed
by something."""
SYMPTOMS = ("inconsistent-cut", "total-not-conserved")
"""What a wrong step does to a snapshot. The states that show it may be recorded before that step."""
UNDATED = ("dht.ring",)
"""The end of a run shows that these were broken, but not when. The family's other rules rest on
them."""
OF_THE_RECORDING = ("clock", "channel")
"""Families that do not depend on what a protocol assumes."""
MAX_SORTED = 200
"""Only this many violations of a check are compared with each other."""


def assign_blame(
    results: Sequence[CheckResult],
    execution: Execution,
    declared: Sequence[str],
    expected: Collection[str] = (),
) -> list[CheckResult]:
    """Sorts each check's violations, and fills in the fields that assign blame.

    These are `position`, `consequence_of`, `later_than` and `broken_assumption`.

    declared: the broken assumptions that the recorder knew of.
    expected: the model that ``--expect`` names, which comes before the other models.
    """
    order = _Witnesses() if execution.trace.outline else _Recording(execution)
    broken_assumptions = [one for result in results for one in result.broken_assumptions]
    violated = [
        _with_assumption(order.earliest_first(result), declared, broken_assumptions)
        for result in results
        if result.violations
    ]
    blamed: dict[str, CheckResult] = {}
    # A check that is only measured is not shown, so it cannot explain one that is.
    for required in (True, False):
        for result in _with_causes(
            [result for result in violated if result.required is required], order, expected
        ):
            blamed[result.check] = replace(result, position=len(blamed))
    return [blamed.get(result.check, result) for result in results]


def causes_first(checks: Iterable[CheckResult]) -> list[CheckResult]:
    """Sorts checks for display: the violated ones by their position, then the rest as they are."""
    return sorted(
        checks,
        key=lambda check: (0, check.position) if check.verdict is Verdict.VIOLATED else (1, 0),
    )


def in_causal_order(
    violations: Iterable[Violation], expected: Collection[str] = ()
) -> list[Violation]:
    """Sorts the violations that a followed run has shown at the same time.

    They are sorted only as far as their witnesses order their checks. See `assign_blame` for
    `expected`.
    """
    by_check: dict[str, list[Violation]] = {}
    for violation in violations:
        by_check.setdefault(violation.check, []).append(violation)
    results = [CheckResult(violations=tuple(some), check=name) for name, some in by_check.items()]
    return [
        violation
        for result in _with_causes(results, _Witnesses(), expected)
        for violation in result.violations
    ]


class _Witnesses:
    """What the witnesses alone say about the order of violations."""

    @property
    def has_only_clocks(self) -> bool:
        """Whether the run is known to record no messages, so only times can order processes."""
        return False

    def culprits_precede(self, violations: Sequence[Violation]) -> Bool:
        """Shape (n, n): whether one violation's culprit happens before another's.

        It also counts if it happens before one of that culprit's rivals.
        """
        precedes = np.zeros((len(violations), len(violations)), np.bool_)
        culprits = [_split(violation.culprit or "") for violation in violations]
        for k, violation in enumerate(violations):
            for process, seq in map(_split, _suspects(violation)):
                precedes[:, k] |= [p == process and 0 <= s < seq for p, s in culprits]
        return precedes

    def earliest_first(self, result: CheckResult) -> CheckResult:
        """Parts have been merged in the order of time."""
        return result

    def times(self, results: Sequence[CheckResult]) -> list[int]:
        """When each check was first violated.

        `tracekit.analysis.parts.merging` leaves that in `position`.
        """
        return [result.position for result in results]

    def leads_to(self, violations: Sequence[Violation]) -> Bool:
        """Shape (n, n): whether one violation's culprit leads to another's witness.

        It does if it is an event of that witness, or happens before one.
        """
        return np.array(
            [[self._leads_to(first, second) for second in violations] for first in violations],
            np.bool_,
        )

    def _leads_to(self, first: Violation, second: Violation) -> bool:
        process, seq = _split(first.culprit or "")
        return seq >= 0 and any(
            p == process and seq <= s for p, s in (_split(e.event) for e in second.events)
        )


class _Recording(_Witnesses):
    """The order of violations in a whole run."""

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        self.trace = execution.trace

    @property
    def has_only_clocks(self) -> bool:
        """See `_Witnesses.has_only_clocks`."""
        return "vclock" not in self.trace and not (self.execution.messages.send_of >= 0).any()

    def culprits_precede(self, violations: Sequence[Violation]) -> Bool:
        """See `_Witnesses.culprits_precede`."""
        return self._precede_any(violations, [_suspects(violation) for violation in violations])

    def earliest_first(self, result: CheckResult) -> CheckResult:
        """Sorts a check's violations by their culprits.

        Where nothing orders those, the check's own order stays.
        """
        violations = result.violations[:MAX_SORTED]
        if (
            len(violations) < 2
            or (rows := self._rows(violation.culprit for violation in violations)).min() < 0
        ):
            return result
        late = np.array(list(map(_lateness, violations)))
        keys = list(zip(late.tolist(), clock_at(self.trace, rows).tolist(), strict=True))
        order = _in_order(self._precedes(rows[:, None], rows) & (late == 0)[:, None], keys)
        return replace(
            result, violations=(*(violations[k] for k in order), *result.violations[MAX_SORTED:])
        )

    def times(self, results: Sequence[CheckResult]) -> list[int]:
        """When each check was first violated, which requires all the rivals to have happened.

        The times are all equal if no clock gives them.
        """
        suspects = [_suspects(result.violations[0]) for result in results]
        rows = self._rows(event for events in suspects for event in events)
        if rows.min() < 0:
            return [0] * len(results)
        starts = np.cumsum([0, *map(len, suspects[:-1])])
        return list(np.maximum.reduceat(clock_at(self.trace, rows), starts).tolist())

    def leads_to(self, violations: Sequence[Violation]) -> Bool:
        """See `_Witnesses.leads_to`."""
        witnesses = [[event.event for event in violation.events] for violation in violations]
        return super().leads_to(violations) | self._precede_any(violations, witnesses)

    def _precede_any(
        self, violations: Sequence[Violation], groups: Sequence[Sequence[str]]
    ) -> Bool:
        """Shape (violations, groups): whether each culprit happens before a group's event.

        Any one event of the group is enough.
        """
        precedes = np.zeros((len(violations), len(groups)), np.bool_)
        culprits = self._rows(violation.culprit for violation in violations)
        for k, events in enumerate(groups):
            rows = self._rows(events)
            precedes_event = self._precedes(culprits[:, None], rows[rows >= 0])
            precedes[:, k] = (culprits >= 0) & precedes_event.any(axis=1)
        return precedes

    def _precedes(self, first: Int64, second: Int64) -> Bool:
        if "message" in self.trace or "vclock" in self.trace or "peer" in self.trace:
            return self.execution.happens_before.surely_precedes(first, second)
        process = self.trace.process
        seq = self.execution.program_order.index
        precedes: Bool = (process[first] == process[second]) & (seq[first] < seq[second])
        return precedes

    def _rows(self, events: Iterable[str | None]) -> Int64:
        """The rows of some events; -1 for one that is not in the run."""
        return np.array([self._row(event or "") for event in events], np.int64)

    def _row(self, event: str) -> int:
        name, seq = _split(event)
        process = self.trace.process_code(name)
        if process >= 0:  # Usually seq counts from 0, which saves a search.
            for row in self.execution.program_order.of_process(process)[seq : seq + 1].tolist():
                if self.trace.event(row) == event:
                    return int(row)
        row = self.trace.find(event)
        return -1 if row is None else row


def _lateness(violation: Violation) -> int:
    """Ranks a check's violations: wrong steps are 0, then come omissions, and then symptoms."""
    if violation.anomaly in SYMPTOMS:
        return 2 + SYMPTOMS.index(violation.anomaly)
    return int(violation.anomaly in OMISSIONS)


def _suspects(violation: Violation) -> list[str]:
    """The events of which any may be the wrong one."""
    return [violation.culprit or "", *violation.rivals]


def _split(event: str) -> tuple[str, int]:
    process, seq = parse_event(event)
    return process, -1 if seq is None else seq


def _in_order(precedes: Bool, keys: Sequence[Any]) -> list[int]:
    """Sorts indexes by their keys, except that each waits for those that precede it.

    Equal ones keep their order.
    """
    left = sorted(range(len(keys)), key=keys.__getitem__)
    order = []
    while left:
        waits = precedes[np.ix_(left, left)].any(axis=0)
        order.append(left.pop(int(np.argmin(waits))))
    return order


def _with_causes(
    results: Sequence[CheckResult], order: _Witnesses, expected: Collection[str] = ()
) -> list[CheckResult]:
    """Sorts violated checks, causes first, and notes which each follows from or is later than."""
    if len(results) < 2:
        return list(results)
    firsts = [result.violations[0] for result in results]
    times = np.array(order.times(results))
    is_earlier = times[:, None] < times
    culprit_precedes = order.culprits_precede(firsts)
    can_explain = _for_pairs(_can_explain, results)

    # A witness may go on after its culprit, so what precedes one of its events need not precede the
    # violation.
    leads = can_explain & order.leads_to(firsts) & (culprit_precedes | ~is_earlier.T)
    came_first = leads | (can_explain & is_earlier & order.has_only_clocks)
    explains = _find_explanations(results, came_first)
    precedes = explains | (leads & ~explains.T)
    turns = _put_losses_first(results, times.tolist())
    keys = [
        (r.check not in UNDATED, _is_at_end(r), t, rank(r.check))
        for r, t in zip(results, turns, strict=True)
    ]
    causal_order = _in_order(precedes & ~precedes.T, keys)
    first, *others = _put_expected_first(results, causal_order, expected)

    is_later = (culprit_precedes[first] | is_earlier[first]) & ~culprit_precedes[:, first]
    roots = {first: first}
    ordered = [replace(results[first], consequence_of=None, later_than=None)]
    for k in others:
        roots[k] = next((roots[earlier] for earlier in roots if explains[earlier, k]), k)
        cause = None if roots[k] == k else results[roots[k]].check
        later_than = results[first].check if is_later[k] and cause is None else None
        ordered.append(replace(results[k], consequence_of=cause, later_than=later_than))
    return ordered


def _put_expected_first(
    results: Sequence[CheckResult], order: list[int], expected: Collection[str]
) -> list[int]:
    """Moves the models that precede the expected one behind it. A protocol's rules stay ahead."""
    end = next((at for at, k in enumerate(order) if results[k].check in expected), 0)
    models = [k for k in order[:end] if family_of(results[k].check) in ladder.FAMILIES]
    rules = [k for k in order[:end] if k not in models]
    return [*rules, order[end], *models, *order[end + 1 :]]


def _put_losses_first(results: Sequence[CheckResult], times: Sequence[int]) -> list[int]:
    """Puts lost writes first, although only the end of a run proves them.

    They matter more than anything else that clients saw.
    """
    timed = list(zip(results, times, strict=True))
    earliest = min((time for result, time in timed if is_of_clients(result.check)), default=0)
    return [earliest if has_tally(result) else time for result, time in timed]


def _find_explanations(results: Sequence[CheckResult], came_first: Bool) -> Bool:
    """Shape (n, n): whether the violation of one check explains that of another."""
    links = np.array([[_link(cause, effect) for effect in results] for cause in results])
    is_certain = _for_pairs(_implies, results) | (links == Link.DIRECT)
    explains: Bool = is_certain | ((links == Link.IF_EARLIER) & came_first & ~is_certain.T)
    return explains


def _for_pairs(
    relation: Callable[[CheckResult, CheckResult], bool], results: Sequence[CheckResult]
) -> Bool:
    return np.array(
        [[relation(first, second) for second in results] for first in results], np.bool_
    )


def _link(cause: CheckResult, effect: CheckResult) -> Link:
    """Like `link`, but two rules of one family broken at the same event count as one mistake."""
    if cause is effect:
        return Link.NONE
    is_same_event = cause.violations[0].culprit == effect.violations[0].culprit
    is_one_mistake = is_same_event and family_of(cause.check) == family_of(effect.check)
    return max(link(cause, effect), Link.IF_EARLIER if is_one_mistake else Link.NONE)


def _implies(weaker: CheckResult, stronger: CheckResult) -> bool:
    """Whether violating one model violates the other.

    Linearizability is on the ladder only in some runs.
    """
    is_shown = (
        stronger.implied_by == weaker.check
        or stronger.violations[0].culprit == weaker.violations[0].culprit
    )
    return weaker.check in ladder.implied(stronger.check) and (
        is_shown or stronger.check != ladder.LINEARIZABLE
    )


def _can_explain(cause: CheckResult, effect: CheckResult) -> bool:
    """Whether one violation can lead to another at all.

    What a client saw, or a wrong timestamp, changes no server.
    """
    if cause is effect or effect.check in UNDATED:
        return False
    if cause.violations[0].culprit == effect.violations[0].culprit:
        return rank(cause.check) <= rank(effect.check)
    families = family_of(cause.check), family_of(effect.check)
    if "clock" in families:
        return families[0] == families[1]
    return not _is_at_end(cause) and not is_of_clients(cause.check)


def _is_at_end(result: CheckResult) -> bool:
    return result.check in AT_THE_END or result.violations[0].anomaly in OMISSIONS


def _with_assumption(
    result: CheckResult, declared: Sequence[str], found: Sequence[str]
) -> CheckResult:
    """Adds the broken assumptions that bear on a check.

    A fault that the protocol does not tolerate can break any of its rules. What another check
    found, such as too many Byzantine replicas, can break only the guarantees: each honest replica
    must still keep to the rules.
    """
    if family_of(result.check) in OF_THE_RECORDING:
        return result
    relevant = (*result.broken_assumptions, *(found if rank(result.check)[0] else ()), *declared)
    if not relevant:
        return result
    text = " ".join(dict.fromkeys(map(as_sentence, relevant)))
    return replace(
        result, violations=tuple(replace(one, broken_assumption=text) for one in result.violations)
    )
