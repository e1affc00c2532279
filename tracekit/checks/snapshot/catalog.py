"""Lists a run's snapshots, and splits the checks' verdicts into one for each snapshot."""

from collections.abc import Callable, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, difference, isin, order_by, union, unique
from tracekit.checks.rules.rule import Finding
from tracekit.checks.snapshot.amounts import Amounts
from tracekit.checks.snapshot.chandy_lamport import judge_markers
from tracekit.checks.snapshot.consistent import judge_results
from tracekit.checks.snapshot.lai_yang import judge_colors
from tracekit.checks.snapshot.recorded import Parts, Recorded
from tracekit.checks.snapshot.violations import snapshot_name
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict, Violation

MARKERS = "snapshot.chandy-lamport"
COLORS = "snapshot.lai-yang"
RESULTS = "snapshot.consistent"
JUDGES: dict[str, Callable[[Recorded], Finding]] = {
    MARKERS: lambda r: judge_markers(r.s),
    COLORS: lambda r: judge_colors(r.s),
    RESULTS: judge_results,
}


class Catalog:
    """Every snapshot that the run mentions, even those that `Recorded` leaves out of its tables.

    Attributes
    ----------
    id: shape (snapshots,): each snapshot's id.
    row: shape (snapshots,): its row in the tables of `Recorded`, or -1.
    """

    def __init__(self, execution: Execution) -> None:
        self.r = r = execution.derive(Recorded)
        self.s = r.s
        others = difference(union(r.ambiguous, r.s.marked), r.id)
        self.id: Int64 = concat(r.id, others)
        self.row: Int64 = concat(np.arange(len(r.id)), np.full(len(others), -1))
        is_numbered = not (r.s.texts("snapshot.id") >= 0).any()
        if is_numbered and not r.is_reused.any():
            order = order_by(self.id)
            self.id = self.id[order]
            self.row = self.row[order]

    def __len__(self) -> int:
        return len(self.id)

    @cached_property
    def names(self) -> list[int | str]:
        """What the trace calls each snapshot."""
        return [snapshot_name(self.s, id) for id in self.id]

    def select(self, parts: Parts, number: int) -> Parts:
        """Selects the states or channel states of one snapshot."""
        own = parts[parts.snapshot == self.id[number]]
        row = self.row[number]
        return own if row < 0 else own[isin(own.at, self.r.parts_of(row))]

    def find(self, violation: Violation) -> int | None:
        """Finds the snapshot that a violation is about.

        Its last event decides among those that share an id.
        """
        numbers = [
            number
            for number, name in enumerate(self.names)
            if name == violation.facts.get("snapshot")
        ]
        if len(numbers) == 1:
            return numbers[0]
        for number in numbers:
            if any(
                self.s.event(at) == violation.culprit for at in self.r.parts_of(self.row[number])
            ):
                return number
        return None

    def spread(self, by_row: Bool) -> Bool:
        """Turns a flag for each row of `Recorded` into one for each snapshot."""
        return concat(by_row, False)[self.row]


class Verdicts:
    """The verdict of each snapshot.

    One holds only if every check that covers it examined it and has no doubt left.

    Parameters
    ----------
    is_input_doubted: whether the input might not earn a pass. Nothing has asked that about a
        violated check.
    """

    def __init__(
        self, catalog: Catalog, checks: Sequence[CheckResult], is_input_doubted: bool
    ) -> None:
        self.catalog = catalog
        self.is_violated = np.full(len(catalog), False)
        self._is_covered = np.full(len(catalog), False)
        self._doubts: list[tuple[Bool, str]] = []
        self._broken: list[tuple[Finding, Sequence[Any], Int64]] = []
        for check in checks:
            self._add(check, is_input_doubted)
        self._doubts.append((~self._is_covered, "No check examined it."))
        is_doubted = np.logical_or.reduce([snapshots for snapshots, _ in self._doubts])
        self.holds: Bool = ~is_doubted & ~self.is_violated

    def __getitem__(self, number: int) -> Verdict:
        if self.is_violated[number]:
            return Verdict.VIOLATED
        return Verdict.HOLDS if self.holds[number] else Verdict.UNKNOWN

    def explain(self, number: int) -> str:
        """Says why a snapshot is violated or unknown."""
        if not self.is_violated[number]:
            return next((reason for snapshots, reason in self._doubts if snapshots[number]), "")
        for finding, cases, numbers in self._broken:
            if finding.describe and number in numbers:
                return finding.describe(cases[int(np.argmax(numbers == number))]).summary
        return ""

    def _add(self, check: CheckResult, is_input_doubted: bool) -> None:
        if check.verdict is Verdict.NOT_APPLICABLE:
            return
        covered = self._find_covered(check)
        self._is_covered |= covered
        unfinished = covered & ~self._find_finished(check)
        self._doubts.append(
            (unfinished, "It is unfinished, or some of its states are missing or repeated.")
        )
        if check.reasons or check.verdict is Verdict.UNKNOWN:
            reason = next(iter(check.reasons), "nothing was examined")
            self._doubts.append(
                (covered, f"{check.check} confirms no snapshot while this is open: {reason}")
            )
        if check.verdict is not Verdict.VIOLATED:
            return

        self._add_violations(check, covered)
        if is_input_doubted:
            self._doubts.append(
                (covered, "No violation was found in it, but some input was skipped or guessed.")
            )

        has_total = (
            len(self.catalog.s.execution.derive(Amounts).totals) or "conserved total" in check.facts
        )
        if check.examined.get("totals") and not has_total:
            self._doubts.append(
                (covered, "The snapshots disagree, and no total is declared (snapshot.total).")
            )

    def _find_covered(self, check: CheckResult) -> Bool:
        if check.check == RESULTS:
            return np.full(len(self.catalog), True)
        has_markers = isin(self.catalog.id, self.catalog.s.marked)
        return has_markers if check.check == MARKERS else ~has_markers

    def _find_finished(self, check: CheckResult) -> Bool:
        catalog = self.catalog
        if check.check == RESULTS:
            return catalog.spread(catalog.r.has_all_states)
        channels = catalog.s.channels(unique(catalog.id))
        is_unfinished = isin(catalog.id, catalog.s.unfinished(channels))
        return isin(catalog.id, channels.snapshot) & ~is_unfinished

    def _add_violations(self, check: CheckResult, covered: Bool) -> None:
        """Applies the rules again, because a result describes only its first violations."""
        catalog = self.catalog
        for violation in check.violations:
            number = catalog.find(violation)
            if number is not None:
                self.is_violated[number] = True

        finding = JUDGES[check.check](catalog.r)
        if len(finding.broken) == check.violations_total:
            proven = finding.broken
        else:
            proven = finding.certain()
        if len(proven) != check.violations_total:
            self._doubts.append(
                (covered, "The result does not say which other snapshots are violated.")
            )
            return

        numbers = self._locate(check, finding, proven)
        self.is_violated[numbers[numbers >= 0]] = True
        self._broken.append((finding, proven, numbers))
        suspected = isin(np.arange(len(catalog)), self._locate(check, finding, finding.broken))
        self._doubts.append(
            (
                suspected,
                "It seems to break a rule, but events that are not recorded may explain it.",
            )
        )
        if check.check != RESULTS:
            self._doubts.append(
                (covered & catalog.spread(catalog.r.is_reused), "Another snapshot has the same id.")
            )

    def _locate(self, check: CheckResult, finding: Finding, cases: Sequence[Any]) -> Int64:
        """Returns each broken case's snapshot, or -1 if the run does not otherwise mention it."""
        catalog = self.catalog
        number_of_id = {id: number for number, id in enumerate(catalog.id.tolist())}
        if check.check != RESULTS:
            return np.array(
                [number_of_id.get(rule.describe.snapshot_of(case), -1) for rule, case in cases],
                np.int64,
            )
        assert finding.locate is not None
        positions = finding.locate(cases)
        id_at = catalog.s.coded("snapshot.id")
        for notes in catalog.s.notes.values():  # A marker may have its id only at the other end.
            id_at[notes.at] = notes.snapshot
        numbers = np.array([number_of_id.get(id, -1) for id in id_at[positions].tolist()], np.int64)
        for number in np.flatnonzero(catalog.spread(catalog.r.is_reused)):
            numbers[isin(positions, catalog.r.parts_of(catalog.row[number]))] = number
        return numbers
