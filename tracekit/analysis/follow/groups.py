"""Gives each check of a growing run a cut.

The checks that share one are judged together, as a group.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from copy import deepcopy
from dataclasses import dataclass, field, replace

from tracekit.analysis.follow.shelf import WindowsByKey
from tracekit.analysis.parts.cut import UNREAD, ByColumn, Cut, InTime
from tracekit.analysis.parts.cuts import cuts_of
from tracekit.analysis.parts.dealing import part_of
from tracekit.analysis.parts.estimate import analysis_bytes
from tracekit.analysis.parts.judging import Findings, Job, collect_garbage, findings_of, judge
from tracekit.analysis.parts.merging import Merged
from tracekit.analysis.parts.rows import (
    LOST,
    compacted,
    conform,
    stack,
    where,
    with_columns,
    without_columns,
)
from tracekit.analysis.parts.windows import Windows
from tracekit.base.statements import Statement, Why
from tracekit.base.words import size
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.execution import Execution
from tracekit.results import CheckResult, Violation
from tracekit.trace.trace import Trace

AFTERWARDS = "analyze the logs without --follow once they are complete"
MORE_MEMORY = "raise --max-memory"


@dataclass
class Collected:
    """Keeps all rows of checks that have no cut in time, as long as they fit.

    It is used like `Windows`.

    max_bytes: the memory that the analysis of its rows may take.
    """

    cut: Cut
    names: Sequence[str]
    max_bytes: int = 0
    findings: Findings = field(default_factory=dict)
    pieces: list[Trace] = field(default_factory=list)
    needed_bytes: int = 0
    stopped: bool = False
    largest: int = 0

    def feed(self, piece: Trace, job: Job, final: bool) -> list[Violation]:
        """Keeps the next rows of the run, and judges all of them at its end."""
        if self.stopped:
            return []
        new = compacted(self._choose(piece, job))
        self.pieces.append(new)
        self.needed_bytes = self.needed_bytes + analysis_bytes(new)
        self.largest = self.largest + len(new)
        if self.needed_bytes > self.max_bytes:
            why = (
                f"this check cannot be split into time windows, and its {self.largest:,} events "
                f"need more than {size(self.max_bytes)}"
            )
            self.stop(Statement(Why.MEMORY, why), MORE_MEMORY, AFTERWARDS)
        elif final:
            part = self._part(self.pieces, job)
            results = judge(Execution(part, job.options), job, self.names)
            self.findings = findings_of(part, results, self.names, self.cut, job)
        return []

    def stop(self, reason: Statement, *steps: str) -> None:
        """Gives up."""
        self.stopped = True
        self.pieces = []
        for name in self.names:
            self.findings.setdefault(name, Merged()).doubt(reason, *steps)

    def look_ahead(self, piece: Trace, job: Job) -> dict[str, CheckResult]:
        """Judges the rows so far and some more as a run that was stopped there, before anything had
        to be over.
        """
        part = self._part([*self.pieces, self._choose(piece, job)], job)
        coverage = {
            name: {end: covered for end, covered in ends.items() if end != "end" or not covered}
            for name, ends in part.run.coverage.items()
        }
        bounds = {name: bound for name, bound in part.run.bounds.items() if name != "settle_ns"}
        part = replace(
            part, run=replace(part.run, quiescent=False, coverage=coverage, bounds=bounds)
        )
        try:
            return judge(Execution(part, job.options), job, self.names)
        finally:
            collect_garbage(len(part))

    def _choose(self, piece: Trace, job: Job) -> Trace:
        chosen = self.cut.rows(piece)
        if isinstance(self.cut, ByColumn):
            chosen = chosen & (
                self.cut.label(replace(piece, outline=job.outline), False).values != UNREAD
            )
        return where(
            without_columns(
                piece, piece.columns.keys() - {LOST, *self.cut.columns(job.outline.sample)}
            ),
            chosen,
        )

    def _part(self, pieces: Sequence[Trace], job: Job) -> Trace:
        rows = stack(pieces)
        conformed = conform(
            rows, job.outline.sample, [name for name in pieces[-1].columns if name != LOST]
        )
        lost = {LOST: rows.columns[LOST]} if LOST in rows else {}
        return part_of(with_columns(conformed, **lost), self.cut, job)


Group = Windows | Collected


def look_ahead(group: Group, piece: Trace, job: Job) -> dict[str, CheckResult]:
    """Returns what some more rows would add to a group's results, and leaves the group as it is."""
    if isinstance(group, Collected):
        return group.look_ahead(piece, job)
    trial = copy_of(group)
    fresh = trial.feed(piece, job, False)
    return {
        name: replace(
            merged.sums,
            violations=tuple(violation for violation in fresh if violation.check == name),
        )
        for name, merged in trial.findings.items()
    }


def copy_of(windows: Windows) -> Windows:
    """Returns windows that can be fed without changing these. What is immutable is shared."""
    shelf = windows.shelf if isinstance(windows, WindowsByKey) else ()
    shared = (
        windows.cut,
        windows.kept,
        *shelf,
        *(merged.sums for merged in windows.findings.values()),
    )
    return deepcopy(windows, {id(value): value for value in shared})


def best_cut(name: str, sample: Execution) -> Cut:
    """A cut in time, or else the first cut that can show that the check holds."""
    cuts = sorted(
        (cut for cut in cuts_of(name) if cut.proves), key=lambda cut: not isinstance(cut, InTime)
    )
    return next(cut for cut in cuts if cut.fits(sample))


def assign(
    groups: list[Group], names: Collection[str], sample: Execution, seen: Trace | None, horizon: int
) -> None:
    """Adds the checks that are in no group yet, and stops the groups whose cut does not fit the run
    after all.

    seen: the sample of the rows that the groups have been fed, if any.
    """
    for group in groups:
        if not group.stopped and not group.cut.fits(sample):
            why = Statement(
                Why.OTHER_PART,
                "later events show that the run cannot be split in the way that its start "
                "suggested",
            )
            for merged in group.findings.values():
                merged.excuse(why)
            group.stop(why, AFTERWARDS)
    late = Statement(
        Why.OTHER_PART,
        "this check may depend on events that were discarded before its own events began",
    )
    for name in sorted(set(names).difference(*(group.names for group in groups))):
        cut = best_cut(name, sample)
        has_missed = seen is not None and bool(cut.rows(seen).any())
        own = next((group for group in groups if group.cut is cut and not group.stopped), None)
        if own is None:
            windows = WindowsByKey if name == LINEARIZABLE else Windows
            groups.append(
                windows(cut, [name], horizon, 0)
                if isinstance(cut, InTime)
                else Collected(cut, [name])
            )
            if has_missed:
                groups[-1].stop(late, AFTERWARDS)
            continue
        own.names = [*own.names, name]
        if has_missed and isinstance(own, Windows):
            own.findings.setdefault(name, Merged()).doubt(late, AFTERWARDS)
