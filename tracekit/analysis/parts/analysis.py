"""From a scanned run to its result."""

import time
from collections.abc import Mapping
from dataclasses import replace

from tracekit.analysis.parts.clocks import clocks_may_differ
from tracekit.analysis.parts.engines import Workplace
from tracekit.analysis.parts.judging import Job
from tracekit.analysis.parts.large_run import LargeRun
from tracekit.analysis.parts.schedule import Schedule, Sizes
from tracekit.analysis.parts.stats import NO_OVERLAP
from tracekit.analysis.progress.check import without_progress
from tracekit.analysis.request import Request
from tracekit.analysis.result import RunResult
from tracekit.analysis.whole import conclude, describe_unchecked
from tracekit.base.statements import Statement, Why
from tracekit.base.threads import Task
from tracekit.checks.consistency import ladder
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.execution import Execution, Options
from tracekit.inputs.settings import Settings
from tracekit.trace.trace import Outline

NOT_SEARCHED = Statement(
    Why.OTHER_PART, "a run that is split into parts is not searched for a stall"
)
CHECK_WHOLE = "raise --max-memory and leave out --engine, so that the run is checked as a whole"


def analyze_in_parts(
    run: LargeRun, settings: Settings, options: Options, sizes: Sizes, place: Workplace
) -> RunResult:
    """Checks a large run.

    With `Workplace.for_report`, the result's execution is the part with the first violation.

    Raises like `tracekit.analysis.whole.analyze`, and TracekitError TK109 if scratch files cannot
    be written.
    """
    started = time.perf_counter()
    digest = Task(lambda: run.outline.sample.digest)
    sample = Execution(replace(run.outline.sample, outline=run.outline), options)
    request = Request.of(settings.check, settings.expect, settings.all, sample)
    applicable = request.applicable(sample)
    chosen, required = request.choose(applicable, sample)

    # A check that lacks its bound has no verdict, so the run can pass without it.
    deciding = frozenset(name for name in required if not chosen[name].only_measures(sample))
    job = Job(
        outline=run.outline,
        options=options,
        required=deciding,
        asked=request.asked,
        named=frozenset(request.patterns),
        everything=settings.all,
        scratch=place.scratch,
        for_report=place.for_report,
        events=run.events,
    )
    schedule = Schedule(
        run, job, place, sizes, comparable_models(run.outline, run.in_program_order, sample)
    )
    if clocks_may_differ(schedule, sample):
        schedule.job = replace(job, outline=replace(run.outline, clocks_differ=True))
    if LINEARIZABLE in applicable and schedule.needs_help(sample):
        chosen[LINEARIZABLE] = applicable[LINEARIZABLE]
        # It must not be skipped.
        schedule.job = replace(schedule.job, required=job.required | {LINEARIZABLE})

    schedule.work(list(chosen), sample)
    results = request.label(schedule.results, required, sample)
    not_checked = _describe_skipped(schedule.skipped) + describe_unchecked(
        applicable,
        sample,
        [name for name, why in schedule.skipped.items() if why is Why.BUDGET],
        len(applicable) - len(chosen),
    )
    result = conclude(request, sample, results, not_checked, digest.result())
    result = without_progress(result, NOT_SEARCHED, request.progress, CHECK_WHOLE)
    result = replace(
        result, trace=replace(result.trace, events=run.events), cuts=tuple(schedule.summaries)
    )
    result = _with_part_to_draw(result, schedule) if place.for_report else result
    return replace(result, seconds=time.perf_counter() - started)


def comparable_models(
    outline: Outline, in_program_order: bool, sample: Execution
) -> frozenset[str]:
    """Like `ladder.comparable`: linearizability implies the others only for sequential clients."""
    overlap = outline.overlap.get(sample.operations.real_time.column or "", NO_OVERLAP)
    in_turn = in_program_order and overlap < 0 and sample.options.causality == "sessions"
    return ladder.RELATED if in_turn else ladder.RELATED - {LINEARIZABLE}


def _describe_skipped(skipped: Mapping[str, Why]) -> tuple[str, ...]:
    names = [name for name, why in skipped.items() if why is Why.MEMORY]
    if not names:
        return ()
    return (f"{', '.join(sorted(names))} (optional, and too large to fit in memory)",)


def _with_part_to_draw(result: RunResult, schedule: Schedule) -> RunResult:
    """Gives the result the part with the first violation, or else the first chunk of the run."""
    outline = schedule.job.outline
    chunks = [
        schedule.shown[check.check]
        for check in result.required
        if check.violations and check.check in schedule.shown
    ]
    if chunks:
        part = schedule.place.scratch.read(chunks[:1], outline.sample)
        which = "the part of the run that has the first violation"
    else:
        part = next(schedule.run.sources[0].chunks(outline, outline.sample.columns))
        which = "the start of the run"
    note = f"the report shows only {which} ({len(part):,} of {result.trace.events:,} events)"
    return replace(
        result, execution=Execution(part, schedule.job.options), notes=(*result.notes, note)
    )
