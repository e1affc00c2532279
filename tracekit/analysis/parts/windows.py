"""Splits a run into windows: the rows that the last window handed on, then the next events.

The kept rows are no whole run, so they may seem to break rules, and they have been examined before.
Whatever they show on their own is therefore subtracted from what the window shows.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase

import numpy as np

from tracekit.analysis.parts.judging import (
    Findings,
    Job,
    add_findings,
    collect_garbage,
    findings_of,
    judge,
)
from tracekit.analysis.parts.merging import Merged, identity
from tracekit.analysis.parts.rows import (
    LOST,
    as_part,
    blanked,
    compacted,
    conform,
    stack,
    where,
    with_columns,
    without_columns,
)
from tracekit.analysis.parts.splitter import Carry, Forgotten, Window, Windower
from tracekit.analysis.parts.traffic import NEW_IDS, REUSED_IDS, SentIds
from tracekit.base.arrays import Bool, Int64
from tracekit.base.statements import Statement, Why, facts_of
from tracekit.execution import Execution
from tracekit.results import CheckResult, Violation
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

STATE = "tracekit.state"
"""The column that says what a row is to the next window."""
NEW, SETTLED, OPEN, SPARE = range(4)
MAX_LISTED = 2000
"""How many violations are described in order to tell the new ones from those of the kept rows."""


@dataclass
class Windows:
    """Judges some checks window by window.

    Attributes
    ----------
    max_kept: if more rows than this must be handed on, the checks become unknown.
    kept: the rows that the last window handed on.
    forgot: whether any row has been dropped.
    stopped: whether later rows can no longer be judged. The findings say why.
    largest: the number of events in the largest window.
    last_seq: by process, the `seq` of its latest row.
    ids: what is known of the message ids that have been forgotten.
    """

    splitter: Windower
    names: Sequence[str]
    horizon: int
    max_kept: int
    findings: Findings = field(default_factory=dict)
    kept: Trace | None = None
    forgot: bool = False
    stopped: bool = False
    largest: int = 0
    last_seq: dict[str, int] = field(default_factory=dict)
    ids: SentIds = field(default_factory=SentIds)

    def feed(self, chunk: Trace, job: Job, final: bool) -> list[Violation]:
        """Judges the next rows of the run, and returns the violations that are new.

        chunk: has the processes and columns of the job's sample, which may grow from one call to
            the next.
        """
        if self.stopped:
            return []
        columns = {LOST, *self.splitter.columns(job.outline.sample)}
        new = where(
            without_columns(chunk, chunk.columns.keys() - columns), self.splitter.rows(chunk)
        )
        if not self._follows(new) or (not len(new) and (self.kept is None or not final)):
            return []
        new = with_columns(new, **{STATE: Column(np.full(len(new), NEW))})
        rows = new if self.kept is None else stack([self._kept_like(new), new])
        try:
            return add_findings(self.findings, self._judge(rows, job, final), job)
        finally:
            collect_garbage(len(rows))

    def stop(self, reason: str, *steps: str) -> None:
        """Gives up. The violations so far stand."""
        self.stopped = True
        self.kept = None
        for name in self.names:
            self.findings.setdefault(name, Merged()).doubt(reason, *steps)

    def doubt_ids(self) -> None:
        """Withdraws the verdicts so far, because a message id was used again."""
        for merged in self.findings.values():
            merged.excuse(REUSED_IDS)
            merged.doubt(REUSED_IDS, "keep more events with --horizon")

    def confirm_ids(self, distinct: int) -> None:
        """Replaces the assumption that no id is used again.

        `distinct` is the number of distinct ids that the run sends.
        """
        for merged in self.findings.values():
            merged.sums = replace(
                merged.sums, rests_on=tuple(one for one in merged.sums.rests_on if one != NEW_IDS)
            )
        if distinct != self.ids.count:
            self.doubt_ids()

    def _follows(self, new: Trace) -> bool:
        """Whether each process goes on where it was. If not, the windows stop."""
        rows = np.flatnonzero(new.kind != Kind.FAULT)
        last = np.array([self.last_seq.get(name, -1) for name in new.processes], np.int64)
        late = new.seq[rows] <= last[new.process[rows]]
        if late.any():
            event = new.event(int(rows[late.argmax()]))
            why = (
                f"{event} is listed after later events of its process, so the run cannot be split "
                "into time windows"
            )
            self.stop(
                Statement(Why.ORDER_UNKNOWN, why),
                "sort the rows by `seq`, and remove repeated ones",
            )
            return False
        np.maximum.at(last, new.process[rows], new.seq[rows])
        self.last_seq = dict(zip(new.processes, last.tolist(), strict=True))
        return True

    def _kept_like(self, new: Trace) -> Trace:
        assert self.kept is not None
        return conform(self.kept, new, new.columns.keys()) if len(new) else self.kept

    def _judge(self, rows: Trace, job: Job, final: bool) -> Findings:
        self.largest = max(self.largest, len(rows))
        state = _state(rows)
        execution = self._execution(rows, job, final)
        if len(execution.trace) != len(rows):
            self.stop(
                Statement(
                    Why.UNSUPPORTED,
                    "a workload whose operations are transactions cannot be split into time "
                    "windows",
                )
            )
            return {}

        recent = np.arange(len(rows)) >= len(rows) - self.horizon
        window = Window(
            execution=execution,
            new=state == NEW,
            recent=recent,
            forgot=self.forgot,
            final=final,
            spare=state == SPARE,
            horizon=self.horizon,
            is_live=not job.events,
        )
        carry = self.splitter.carry(window)
        if self.splitter.forgets_messages and self.ids.note(window, carry.keep):
            self.doubt_ids()
        still_open = np.zeros(len(rows), np.bool_) if carry.open is None or final else carry.open

        # A splitter need not doubt anything in a window that is the whole run, so nothing may be
        # left to earlier ones.
        deferred = (np.isin(state, (SETTLED, SPARE)) & (self.forgot or not final)) | still_open
        results = self._judge_new(rows, execution, deferred, job, final)
        if self.splitter.keeps_whole_run:
            results = {
                name: _postpone(result, execution.trace, still_open)
                for name, result in results.items()
            }

        for forgotten, touching in carry.touches.items():
            for name in results.keys() - forgotten.exempt:
                results[name] = _doubt_touch(name, results[name], window, forgotten, touching)
        if self.ids.may_repeat:
            results = {
                name: replace(one, rests_on=(NEW_IDS, *one.rests_on))
                for name, one in results.items()
            }

        for glob, why in carry.doubts.items():
            for name in results:
                if fnmatchcase(name, glob):
                    results[name] = replace(results[name], reasons=(*results[name].reasons, why))
        self._retract(carry, execution.trace)
        findings = findings_of(execution.trace, results, self.names, self.splitter, job)
        self._hand_on(rows, carry, still_open)
        return findings

    def _retract(self, carry: Carry, part: Trace) -> None:
        """Turns earlier windows' violations into suspects if this window may explain them all."""
        why = Statement(
            Why.OTHER_PART, "later events show that the recording starts late or is missing events"
        )
        for glob, rows in carry.retract.items():
            for name, merged in self.findings.items():
                explained = (
                    rows is None or rows[_rows_of(one, part)].any()
                    for one in merged.sums.violations
                )
                if fnmatchcase(name, glob) and all(explained):
                    merged.excuse(why)

    def _execution(self, rows: Trace, job: Job, final: bool) -> Execution:
        """Only the last window may be quiescent."""
        part = as_part(without_columns(rows, [STATE]), job.outline, self.splitter.closes_gaps)
        if part.run.quiescent and not final:
            part = replace(part, run=replace(part.run, quiescent=False))
        return Execution(part, job.options)

    def _judge_new(
        self, rows: Trace, execution: Execution, deferred: Bool, job: Job, final: bool
    ) -> dict[str, CheckResult]:
        """Returns what the new rows add to the results."""
        state = _state(rows)
        spare = state == SPARE
        if not spare.any():
            return self._subtract_kept(rows, execution, deferred, job)
        fewer = where(rows, ~spare)
        results = self._subtract_kept(
            fewer, self._execution(fewer, job, final), deferred[~spare], job
        )
        if not any(result.violations for result in results.values()):
            return results

        lenient = self._subtract_kept(rows, execution, deferred, job)
        why = (
            "an earlier operation whose outcome is unknown may explain it, "
            "unless it has already taken effect"
        )
        for name, result in results.items():
            if name in lenient and lenient[name].violations:
                results[name] = lenient[name]
            elif result.violations:
                results[name] = _suspect(
                    result, result.violations, (), Statement(Why.OTHER_PART, f"But {why}.")
                )
        return results

    def _subtract_kept(
        self, rows: Trace, execution: Execution, deferred: Bool, job: Job
    ) -> dict[str, CheckResult]:
        execution.deferred = deferred
        state = _state(rows)
        if (state == NEW).all():
            return judge(execution, job, self.names)
        kept = where(rows, state != NEW)
        before = self._judge_kept(kept, job)
        most = max((result.violations_total for result in before.values()), default=0)
        if most:  # The new violations must not be crowded out.
            job = replace(
                job, options=replace(job.options, listed=min(MAX_LISTED, most + job.options.listed))
            )
            execution.options = job.options
            before = self._judge_kept(kept, job) if _some_unlisted(before) else before

        settled = np.isin(state, (SETTLED, SPARE))
        return {
            name: self._subtract(
                name, result, before.get(name, CheckResult()), execution.trace, settled
            )
            for name, result in judge(execution, job, self.names).items()
        }

    def _judge_kept(self, kept: Trace, job: Job) -> dict[str, CheckResult]:
        execution = self._execution(kept, job, False)
        if self.splitter.count:
            return dict.fromkeys(self.names, CheckResult(examined=self.splitter.count(execution)))
        execution.deferred = np.ones(len(execution.trace), np.bool_)
        return judge(execution, job, self.names)

    def _subtract(
        self, name: str, result: CheckResult, before: CheckResult, part: Trace, settled: Bool
    ) -> CheckResult:
        """Takes what the kept rows show on their own (`before`) out of a window's result."""
        examined = {
            unit: max(0, number - before.examined.get(unit, 0))
            for unit, number in result.examined.items()
        }
        applicable = result.applicable and not any(before.examined.values())
        result = replace(result, examined=examined, applicable=applicable)
        if not result.violations:
            return result

        known = self.findings[name].sums.violations if name in self.findings else ()
        if not self.splitter.keeps_whole_run:
            known = (*before.violations, *known)
        known_identities = set(map(identity, known))
        fresh = [one for one in result.violations if identity(one) not in known_identities]

        # If only old rows show a violation now, and did not before, forgotten rows may be what is
        # missing.
        suspects = []
        if not self.splitter.keeps_whole_run:
            suspects = [one for one in fresh if _has_only(settled, one, part)]
        certain = tuple(one for one in fresh if one not in suspects)

        unlisted = result.violations_total - len(result.violations)
        total = len(certain)
        if certain and unlisted:
            total = max(total, result.violations_total - before.violations_total - len(suspects))
        result = replace(result, violations=certain, violations_total=total)

        if suspects or (unlisted and not certain):
            why = "But events in earlier parts of the run may explain it."
            reason = Statement(Why.OTHER_PART, why)
            result = _suspect(result, suspects or before.violations, certain, reason)
        return result

    def _hand_on(self, rows: Trace, carry: Carry, still_open: Bool) -> None:
        spare = np.zeros(len(rows), np.bool_) if carry.spare is None else carry.spare
        keep = carry.keep | still_open | spare
        kept = int(np.count_nonzero(keep))
        if kept > self.max_kept:
            why = (
                f"later events may depend on {kept:,} earlier ones, but only {self.max_kept:,} fit "
                "in memory"
            )
            self.stop(Statement(Why.MEMORY, why), "raise --max-memory")
            return
        state = np.select([spare | (_state(rows) == SPARE), still_open], [SPARE, OPEN], SETTLED)
        handed = where(with_columns(rows, **{STATE: Column(state)}), keep)
        self.kept = compacted(
            blanked(handed, {name: mask[keep] for name, mask in carry.blank.items()})
        )
        self.forgot = self.forgot or kept < len(rows)


def _state(rows: Trace) -> Int64:
    column = rows.get(STATE)
    assert column is not None
    return column.array


def _some_unlisted(results: Mapping[str, CheckResult]) -> bool:
    return any(result.violations_total > len(result.violations) for result in results.values())


def _rows_of(violation: Violation, part: Trace) -> list[int]:
    return [row for event in violation.events if (row := part.find(event.event)) is not None]


def _has_only(chosen: Bool, violation: Violation, part: Trace) -> bool:
    """Whether a violation has events in the part, and all of them are among the chosen rows."""
    rows = _rows_of(violation, part)
    return bool(rows and chosen[rows].all())


def _suspect(
    result: CheckResult,
    suspects: Sequence[Violation],
    certain: tuple[Violation, ...],
    why: Statement,
) -> CheckResult:
    """The result in which only the certain violations stand."""
    reason = why.after_finding(suspects[0].summary) if suspects else why
    unlisted = max(0, result.violations_total - len(result.violations))
    total = len(certain) + unlisted if certain else 0
    suspected = result.suspected or tuple(suspects[:1])
    return replace(
        result,
        violations=certain,
        violations_total=total,
        reasons=(*result.reasons, reason),
        suspected=suspected,
    )


def _postpone(result: CheckResult, part: Trace, still_open: Bool) -> CheckResult:
    """Leaves out the violations at open rows, which events of the next window may explain."""
    certain = tuple(v for v in result.violations if not still_open[_rows_of(v, part)[-1:]].any())
    # What was assumed in order to explain them is judged again too.
    if result.violations and not certain:
        return replace(result, violations=(), violations_total=0, rests_on=())
    return replace(
        result,
        violations=certain,
        violations_total=result.violations_total - len(result.violations) + len(certain),
    )


def _doubt_touch(
    name: str, result: CheckResult, window: Window, forgotten: Forgotten, touching: Bool
) -> CheckResult:
    """Prevents a pass if new rows touch something forgotten.

    It also withdraws the violations that the forgotten part may explain.
    """
    if not touching.any():
        return result
    part = window.execution.trace
    new = touching & window.new
    certain = result.violations
    if forgotten.explains(name):
        certain = tuple(
            violation for violation in certain if not touching[_rows_of(violation, part)[-1:]].any()
        )

    is_doubted = any(facts_of(reason).get("touches") for reason in result.reasons)
    if len(certain) == len(result.violations) and (is_doubted or not new.any()):
        return result
    event = part.event(int(new.argmax() if new.any() else touching.argmax()))
    sentence = (
        f"{event} depends on something that is not in the same part of the run: {forgotten.what}"
    )
    why = Statement(Why.OTHER_PART, sentence, touches=True)
    steps = dict.fromkeys((*result.tried, "keep more events with --horizon"))
    return replace(_suspect(result, (), certain, why), tried=tuple(steps))
