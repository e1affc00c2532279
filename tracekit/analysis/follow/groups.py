"""Gives each check of a growing run a splitter.

The checks that share one are judged together, as a group.
"""

from collections.abc import Collection, Sequence
from copy import deepcopy
from dataclasses import dataclass, field, replace

from tracekit.analysis.follow.keyed_windows import WindowsByKey
from tracekit.analysis.parts.estimate import analysis_bytes
from tracekit.analysis.parts.judging import Findings, Job, collect_garbage, findings_of, judge
from tracekit.analysis.parts.merging import Merged
from tracekit.analysis.parts.rows import LOST, compacted, conform, stack, where, with_columns
from tracekit.analysis.parts.shuffling import part_of
from tracekit.analysis.parts.splitter import UNREAD, Partitioner, Splitter, Windower
from tracekit.analysis.parts.splitters import splitters_of, suits
from tracekit.analysis.parts.windows import Windows
from tracekit.base.statements import Statement, Why
from tracekit.base.words import size
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.execution import Execution
from tracekit.results import CheckResult, Violation
from tracekit.trace.trace import Trace, without_columns

AFTERWARDS = "analyze the logs without --follow once they are complete"
MORE_MEMORY = "raise --max-memory"
MISFIT = Statement(
    Why.OTHER_PART,
    "later events show that the run cannot be split in the way that its start suggested",
)
BEGAN_LATE = Statement(
    Why.OTHER_PART,
    "this check may depend on events that were discarded before its own events began",
)


@dataclass
class Collected:
    """Keeps all rows of checks that have no windower, as long as they fit.

    It is used like `Windows`.

    max_bytes: the memory that the analysis of its rows may take.
    """

    splitter: Splitter
    names: Sequence[str]
    max_bytes: int = 0
    findings: Findings = field(default_factory=dict)
    chunks: list[Trace] = field(default_factory=list)
    needed_bytes: int = 0
    stopped: bool = False
    largest: int = 0

    def feed(self, chunk: Trace, job: Job, final: bool) -> list[Violation]:
        """Keeps the next rows of the run, and judges all of them at its end."""
        if self.stopped:
            return []
        new = compacted(self._choose(chunk, job))
        self.chunks.append(new)
        self.needed_bytes = self.needed_bytes + analysis_bytes(new)
        self.largest = self.largest + len(new)
        if self.needed_bytes > self.max_bytes:
            why = (
                f"this check cannot be split into time windows, and its {self.largest:,} events "
                f"need more than {size(self.max_bytes)}"
            )
            self.stop(Statement(Why.MEMORY, why), MORE_MEMORY, AFTERWARDS)
        elif final:
            part = self._part(self.chunks, job)
            results = judge(Execution(part, job.options), job, self.names)
            self.findings = findings_of(part, results, self.names, self.splitter, job)
        return []

    def stop(self, reason: Statement, *steps: str) -> None:
        """Gives up."""
        self.stopped = True
        self.chunks = []
        for name in self.names:
            self.findings.setdefault(name, Merged()).doubt(reason, *steps)

    def look_ahead(self, chunk: Trace, job: Job) -> dict[str, CheckResult]:
        """Judges the rows so far, and some more, as a run that was stopped there.

        Nothing had to be over by that point.
        """
        part = self._part([*self.chunks, self._choose(chunk, job)], job)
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

    def _choose(self, chunk: Trace, job: Job) -> Trace:
        chosen = self.splitter.rows(chunk)
        if isinstance(self.splitter, Partitioner):
            chosen = chosen & (
                self.splitter.label(replace(chunk, outline=job.outline), False).values != UNREAD
            )
        return where(
            without_columns(
                chunk, chunk.columns.keys() - {LOST, *self.splitter.columns(job.outline.sample)}
            ),
            chosen,
        )

    def _part(self, chunks: Sequence[Trace], job: Job) -> Trace:
        rows = stack(chunks)
        conformed = conform(
            rows, job.outline.sample, [name for name in chunks[-1].columns if name != LOST]
        )
        lost = {LOST: rows.columns[LOST]} if LOST in rows else {}
        return part_of(with_columns(conformed, **lost), self.splitter, job)


Group = Windows | Collected


def look_ahead(group: Group, chunk: Trace, job: Job) -> dict[str, CheckResult]:
    """Returns what some more rows would add to a group's results, and leaves the group as it is."""
    if isinstance(group, Collected):
        return group.look_ahead(chunk, job)
    trial = copy_of(group)
    fresh = trial.feed(chunk, job, False)
    return {
        name: replace(
            merged.sums,
            violations=tuple(violation for violation in fresh if violation.check == name),
        )
        for name, merged in trial.findings.items()
    }


def copy_of(windows: Windows) -> Windows:
    """Returns windows that can be fed without changing these. What is immutable is shared."""
    idle = windows.idle if isinstance(windows, WindowsByKey) else ()
    shared = (
        windows.splitter,
        windows.kept,
        *idle,
        *(merged.sums for merged in windows.findings.values()),
    )
    return deepcopy(windows, {id(value): value for value in shared})


def best_splitter(name: str, sample: Execution) -> Splitter:
    """A windower, or else the first splitter that can show that the check holds."""
    splitters = sorted(
        (splitter for splitter in splitters_of(name) if splitter.proves),
        key=lambda splitter: not isinstance(splitter, Windower),
    )
    return next(splitter for splitter in splitters if suits(splitter, name, sample))


def assign(
    groups: list[Group], names: Collection[str], sample: Execution, seen: Trace | None, horizon: int
) -> None:
    """Adds the checks that are in no group yet, and stops the groups that no longer fit the run.

    seen: the sample of the rows that the groups have been fed, if any.
    """
    for group in groups:
        if not group.stopped and not group.splitter.fits(sample):
            for merged in group.findings.values():
                merged.excuse(MISFIT)
            group.stop(MISFIT, AFTERWARDS)

    unassigned = set(names).difference(*(group.names for group in groups))
    for name in sorted(unassigned):
        splitter = best_splitter(name, sample)
        has_missed_rows = seen is not None and bool(splitter.rows(seen).any())
        running = (group for group in groups if group.splitter is splitter and not group.stopped)
        own = next(running, None)
        if own is None:
            own = _new_group(name, splitter, horizon)
            groups.append(own)
            if has_missed_rows:
                own.stop(BEGAN_LATE, AFTERWARDS)
        else:
            own.names = [*own.names, name]
            if has_missed_rows and isinstance(own, Windows):
                own.findings.setdefault(name, Merged()).doubt(BEGAN_LATE, AFTERWARDS)


def _new_group(name: str, splitter: Splitter, horizon: int) -> Group:
    if not isinstance(splitter, Windower):
        return Collected(splitter, [name])
    kind = WindowsByKey if name == LINEARIZABLE else Windows
    return kind(splitter, [name], horizon, max_kept=0)
