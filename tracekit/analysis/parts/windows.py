"""Checks a run that is too long for memory, or still growing, one window at a time.

The checks need a whole run, but an event may contradict one from long before. So a *window* is the
rows that the previous window *kept*, followed by the next events, and the usual checks judge it as
if it were a run. The family's splitter (`splitter.py`) says which rows to keep.

Kept rows are therefore judged several times. They are also torn from their context, so they may
seem to break a rule. Both problems have one cure: judge the kept rows alone, and subtract::

                                                  the window     its kept rows   added
    window 1   new    n1 and n2 both lead term 1  1 violation    none            1 violation
    window 2   kept   n1 and n2 both lead term 1
               new    n1 and n3 both lead term 2  2 violations   1 violation     1 violation

What remains is due to the new rows, so each violation is reported once. The splitter vouches that
the rows which it drops do not matter to later events. Where it cannot, the result is unknown:

- A new event refers to something that was dropped (`_doubt_touch`).
- A violation involves only kept rows, or would vanish if a *spare* row were counted.
- The times come from several clocks, and a write in another window could explain a violation.
- More rows must be kept than fit in memory, or a process's events are out of order (`stop`).

Read `Windows.feed` first, then `_judge`.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase

import numpy as np

from tracekit.analysis.parts.judging import (
    CHECK_WHOLE,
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
)
from tracekit.analysis.parts.splitter import Carry, Forgotten, Window, Windower
from tracekit.analysis.parts.splitters.registers import has_offsets, repeats_values
from tracekit.analysis.parts.traffic import NEW_IDS, REUSED_IDS, SentIds
from tracekit.base.arrays import Bool, Int64
from tracekit.base.statements import Key, Statement, Why, facts_of, has_code, without_key
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.checks.offsets.wording import DECLARE
from tracekit.checks.rules.gaps import whole_run
from tracekit.execution import Execution
from tracekit.results import CheckResult, Violation
from tracekit.trace.columns import Column
from tracekit.trace.provenance.marks import SAMPLED
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, without_columns

STATE = "tracekit.state"
"""The column that says what a row is to the next window."""
NEW, SETTLED, OPEN, SPARE = range(4)
"""No window has had the row yet; it has been judged; it waits for a later event, as a send waits
for its receive; or it may explain a later event, as an operation with an unknown outcome does."""
MAX_LISTED = 2000
"""How many violations are described in order to tell the new ones from those of the kept rows."""
OTHER_CLOCKS = "if the logs' clocks differ, a write in another part of the run may explain it"


@dataclass
class Windows:
    """Judges some checks window by window.

    Attributes
    ----------
    names: the checks.
    horizon: how many recent events a window may hand on in any case.
    max_kept: if more rows than this must be handed on, the checks become unknown.
    findings: by check, the sum of what all windows so far have found.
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
        narrow_chunk = without_columns(chunk, chunk.columns.keys() - columns)
        new = where(narrow_chunk, self.splitter.rows(chunk))
        if not self._advance_processes(new):
            return []
        # The last window is judged even without new rows, because it settles the open ones.
        settles_kept = final and self.kept is not None
        if not len(new) and not settles_kept:
            return []

        rows = self._append_to_kept(new)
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
        """Checks the assumption that no message id is used again, once the whole run is known.

        `distinct` is the number of distinct ids that the run sends.
        """
        for merged in self.findings.values():
            rests_on = without_key(merged.sums.rests_on, Key.NEW_IDS)
            merged.sums = replace(merged.sums, rests_on=rests_on)
        if distinct != self.ids.count:
            self.doubt_ids()

    def _advance_processes(self, new: Trace) -> bool:
        """Updates `last_seq`, and returns True. If a process goes back instead, the windows stop."""
        rows = np.flatnonzero(new.kind != Kind.FAULT)
        last_seq = np.array([self.last_seq.get(name, -1) for name in new.processes], np.int64)
        is_late = new.seq[rows] <= last_seq[new.process[rows]]
        if is_late.any():
            event = new.event(int(rows[is_late.argmax()]))
            why = (
                f"{event} is listed after later events of its process, so the run cannot be split "
                "into time windows"
            )
            self.stop(
                Statement(Why.ORDER_UNKNOWN, why),
                "sort the rows by `seq`, and remove repeated ones",
            )
            return False
        np.maximum.at(last_seq, new.process[rows], new.seq[rows])
        self.last_seq = dict(zip(new.processes, last_seq.tolist(), strict=True))
        return True

    def _append_to_kept(self, new: Trace) -> Trace:
        """Returns the rows of the next window, each with its `STATE`."""
        new = with_columns(new, **{STATE: Column(np.full(len(new), NEW))})
        if self.kept is None:
            return new
        kept = conform(self.kept, new, new.columns.keys()) if len(new) else self.kept
        return stack([kept, new])

    def _judge(self, rows: Trace, job: Job, final: bool) -> Findings:
        """Returns what a window adds to the findings, and keeps the rows that the next one needs."""
        self.largest = max(self.largest, len(rows))
        is_whole_run = final and not self.forgot
        may_lack_calls = (
            LINEARIZABLE in self.names
            and not is_whole_run
            and has_offsets(job.outline.sample, job.options)
        )
        on_one_clock = replace(rows, run=replace(rows.run, sources={})) if may_lack_calls else rows
        execution = self._as_execution(on_one_clock, job, final=final)
        if len(execution.trace) != len(rows):
            self.stop(
                Statement(
                    Why.UNSUPPORTED,
                    "a workload whose operations are transactions cannot be split into time "
                    "windows",
                )
            )
            return {}

        # Ask the splitter what later events may depend on.
        state = _state(rows)
        window = Window(
            execution=execution,
            new=state == NEW,
            recent=np.arange(len(rows)) >= len(rows) - self.horizon,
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

        # What the checks cannot decide at an old row is left to earlier windows, and at an open row
        # to later ones. But if this window is the whole run, its splitter need not doubt anything,
        # so the checks must.
        deferred = still_open if is_whole_run else still_open | _were_judged(state)

        def judge_rows(some: Trace, as_run: Execution) -> dict[str, CheckResult]:
            return {
                name: self._add_doubts(name, result, window, carry, still_open)
                for name, result in self._judge_new(some, as_run, deferred, job, final).items()
            }

        results = judge_rows(on_one_clock, execution)
        if may_lack_calls and any(result.violations for result in results.values()):
            sure = {}
            if not repeats_values(whole_run(execution)):
                partial = replace(rows, run=rows.run.with_mark(SAMPLED, OTHER_CLOCKS))
                sure = judge_rows(partial, self._as_execution(partial, job, final=final))
            results = {name: _only_sure(one, sure.get(name)) for name, one in results.items()}

        self._retract(carry, execution.trace)
        findings = findings_of(execution.trace, results, self.names, self.splitter, job)
        self._hand_on(rows, carry, still_open)
        return findings

    def _add_doubts(
        self, name: str, result: CheckResult, window: Window, carry: Carry, still_open: Bool
    ) -> CheckResult:
        """Returns a check's result, weakened wherever other windows may know better."""
        if self.splitter.keeps_whole_run:
            result = _postpone(result, window.execution.trace, still_open)
        for forgotten, touching in carry.touches.items():
            if name not in forgotten.exempt:
                result = _doubt_touch(name, result, window, forgotten, touching)
        if self.ids.may_repeat:
            result = replace(result, rests_on=(NEW_IDS, *result.rests_on))
        for glob, why in carry.doubts.items():
            if fnmatchcase(name, glob):
                result = replace(result, reasons=(*result.reasons, why))
        return result

    def _retract(self, carry: Carry, part: Trace) -> None:
        """Turns earlier windows' violations into suspects if this window may explain them all."""
        why = Statement(
            Why.OTHER_PART, "later events show that the recording starts late or is missing events"
        )
        for glob, explained in carry.retract.items():
            for name, merged in self.findings.items():
                if not fnmatchcase(name, glob):
                    continue
                violations = merged.sums.violations
                if explained is None or all(_has_any(explained, one, part) for one in violations):
                    merged.excuse(why)

    def _as_execution(self, rows: Trace, job: Job, *, final: bool) -> Execution:
        """Returns some rows as a run for the checks. Only the last window may be quiescent."""
        part = as_part(without_columns(rows, [STATE]), job.outline, self.splitter.closes_gaps)
        if part.run.quiescent and not final:
            part = replace(part, run=replace(part.run, quiescent=False))
        return Execution(part, job.options)

    def _judge_new(
        self, rows: Trace, execution: Execution, deferred: Bool, job: Job, final: bool
    ) -> dict[str, CheckResult]:
        """Returns what the new rows add to the results.

        A pass must hold without the spare rows, and a violation with them.
        """
        is_spare = _state(rows) == SPARE
        if not is_spare.any():
            return self._judge_and_subtract(rows, execution, deferred, job)
        sure_rows = where(rows, ~is_spare)
        results = self._judge_and_subtract(
            sure_rows, self._as_execution(sure_rows, job, final=final), deferred[~is_spare], job
        )
        if not any(result.violations for result in results.values()):
            return results

        with_spare = self._judge_and_subtract(rows, execution, deferred, job)
        why = (
            "an earlier operation whose outcome is unknown may explain it, "
            "unless it has already taken effect"
        )
        for name, result in results.items():
            if name in with_spare and with_spare[name].violations:
                results[name] = with_spare[name]
            elif result.violations:
                reason = Statement(Why.OTHER_PART, f"But {why}.")
                results[name] = _withdraw(result, reason, suspects=result.violations, certain=())
        return results

    def _judge_and_subtract(
        self, rows: Trace, execution: Execution, deferred: Bool, job: Job
    ) -> dict[str, CheckResult]:
        """Returns the results of some rows, less what the kept ones among them show alone."""
        execution.deferred = deferred
        state = _state(rows)
        if (state == NEW).all():
            return judge(execution, job, self.names)

        kept = where(rows, state != NEW)
        of_kept = self._judge_kept(kept, job)
        old_violations = max((result.violations_total for result in of_kept.values()), default=0)
        if old_violations:  # List more, or these would crowd out the new ones.
            listed = min(MAX_LISTED, old_violations + job.options.listed)
            job = replace(job, options=replace(job.options, listed=listed))
            execution.options = job.options
            if any(map(_count_unlisted, of_kept.values())):
                of_kept = self._judge_kept(kept, job)

        were_judged = _were_judged(state)
        part = execution.trace
        return {
            name: self._subtract(name, result, of_kept.get(name, CheckResult()), part, were_judged)
            for name, result in judge(execution, job, self.names).items()
        }

    def _judge_kept(self, kept: Trace, job: Job) -> dict[str, CheckResult]:
        """Returns what the kept rows show alone."""
        execution = self._as_execution(kept, job, final=False)
        if self.splitter.count:
            return dict.fromkeys(self.names, CheckResult(examined=self.splitter.count(execution)))
        execution.deferred = np.ones(len(execution.trace), np.bool_)
        return judge(execution, job, self.names)

    def _subtract(
        self, name: str, result: CheckResult, of_kept: CheckResult, part: Trace, were_judged: Bool
    ) -> CheckResult:
        """Returns a check's result for a window, less its result for the kept rows alone."""
        examined = {
            unit: max(0, number - of_kept.examined.get(unit, 0))
            for unit, number in result.examined.items()
        }
        applicable = result.applicable and not any(of_kept.examined.values())
        result = replace(result, examined=examined, applicable=applicable)
        if not result.violations:
            return result

        reported = self.findings[name].sums.violations if name in self.findings else ()
        if self.splitter.keeps_whole_run:  # Then a violation among the kept rows is real.
            fresh = _without(result.violations, reported)
            suspects = []
        else:
            fresh = _without(result.violations, (*of_kept.violations, *reported))
            # Old rows showed no violation in their own window, so dropped rows may explain this.
            suspects = [one for one in fresh if _has_only(were_judged, one, part)]
        certain = tuple(one for one in fresh if one not in suspects)

        # Violations that are counted but not listed cannot be compared, only subtracted.
        unlisted = result.violations_total - len(result.violations)
        total = len(certain)
        if certain and unlisted:
            total = max(total, result.violations_total - of_kept.violations_total - len(suspects))
        result = replace(result, violations=certain, violations_total=total)

        if suspects or (unlisted and not certain):
            why = "But events in earlier parts of the run may explain it."
            reason = Statement(Why.OTHER_PART, why)
            result = _withdraw(
                result, reason, suspects=suspects or of_kept.violations, certain=certain
            )
        return result

    def _hand_on(self, rows: Trace, carry: Carry, still_open: Bool) -> None:
        """Keeps the rows that the next window needs, or stops if they are too many."""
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

        is_spare = spare | (_state(rows) == SPARE)
        state = np.select([is_spare, still_open], [SPARE, OPEN], SETTLED)
        kept_rows = where(with_columns(rows, **{STATE: Column(state)}), keep)
        misleading = {column: mask[keep] for column, mask in carry.blank.items()}
        self.kept = compacted(blanked(kept_rows, misleading))
        self.forgot = self.forgot or kept < len(rows)


def _state(rows: Trace) -> Int64:
    """Returns `NEW`, `SETTLED`, `OPEN` or `SPARE` for each row."""
    column = rows.get(STATE)
    assert column is not None
    return column.array


def _were_judged(state: Int64) -> Bool:
    """Which rows an earlier window has judged for good."""
    return np.isin(state, (SETTLED, SPARE))


def _count_unlisted(result: CheckResult) -> int:
    """Returns how many violations a check has counted, but not described."""
    return max(0, result.violations_total - len(result.violations))


def _without(violations: Sequence[Violation], known: Sequence[Violation]) -> list[Violation]:
    """Returns the violations that are not among the known ones."""
    known_identities = set(map(identity, known))
    return [one for one in violations if identity(one) not in known_identities]


def _rows_of(violation: Violation, part: Trace) -> list[int]:
    """Returns the rows of those events of a violation that are in the part."""
    return [row for event in violation.events if (row := part.find(event.event)) is not None]


def _has_any(chosen: Bool, violation: Violation, part: Trace) -> bool:
    """Whether some event of a violation is among the chosen rows."""
    return bool(chosen[_rows_of(violation, part)].any())


def _has_only(chosen: Bool, violation: Violation, part: Trace) -> bool:
    """Whether a violation has events in the part, and all of them are among the chosen rows."""
    rows = _rows_of(violation, part)
    return bool(rows and chosen[rows].all())


def _ends_in(chosen: Bool, violation: Violation, part: Trace) -> bool:
    """Whether the last event that a violation has in the part is among the chosen rows."""
    rows = _rows_of(violation, part)
    return bool(rows and chosen[rows[-1]])


def _withdraw(
    result: CheckResult,
    why: Statement,
    *,
    suspects: Sequence[Violation],
    certain: tuple[Violation, ...],
) -> CheckResult:
    """Returns a result that cannot pass, and in which only the certain violations stand."""
    reason = why.after_finding(suspects[0].summary) if suspects else why
    return replace(
        result,
        violations=certain,
        violations_total=len(certain) + _count_unlisted(result) if certain else 0,
        reasons=(*result.reasons, reason),
        suspected=result.suspected or tuple(suspects[:1]),
    )


def _only_sure(result: CheckResult, sure: CheckResult | None) -> CheckResult:
    """Returns the violations that stand whichever calls the window lacks, or else a suspect."""
    if not result.violations:
        return result
    if sure is not None and (sure.violations or has_code(sure.reasons, Why.CLOCKS_DIFFER)):
        return sure
    why = Statement(Why.OTHER_PART, f"But {OTHER_CLOCKS}.")
    result = replace(result, tried=(*result.tried, DECLARE, CHECK_WHOLE))
    return _withdraw(result, why, suspects=result.violations, certain=())


def _postpone(result: CheckResult, part: Trace, still_open: Bool) -> CheckResult:
    """Leaves out the violations at open rows, which events of the next window may explain."""
    certain = tuple(one for one in result.violations if not _ends_in(still_open, one, part))
    if result.violations and not certain:
        # What was assumed in order to explain them is judged again too.
        return replace(result, violations=(), violations_total=0, rests_on=())
    postponed = len(result.violations) - len(certain)
    return replace(result, violations=certain, violations_total=result.violations_total - postponed)


def _doubt_touch(
    name: str, result: CheckResult, window: Window, forgotten: Forgotten, touching: Bool
) -> CheckResult:
    """Prevents a pass if new rows refer to something forgotten.

    It also withdraws the violations that the forgotten thing may explain.

    touching: the rows that refer to it.
    """
    if not touching.any():
        return result
    part = window.execution.trace
    certain = result.violations
    if forgotten.explains(name):
        certain = tuple(one for one in certain if not _ends_in(touching, one, part))

    new_touching = touching & window.new
    is_doubted = any(facts_of(reason).get("touches") for reason in result.reasons)
    needs_doubt = new_touching.any() and not is_doubted
    if len(certain) == len(result.violations) and not needs_doubt:
        return result

    event = part.event(int(new_touching.argmax() if new_touching.any() else touching.argmax()))
    sentence = (
        f"{event} depends on something that is not in the same part of the run: {forgotten.what}"
    )
    why = Statement(Why.OTHER_PART, sentence, touches=True)
    steps = dict.fromkeys((*result.tried, "keep more events with --horizon"))
    return replace(_withdraw(result, why, suspects=(), certain=certain), tried=tuple(steps))
