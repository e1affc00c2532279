"""Chooses a violation of a run, and builds and writes its excerpt."""

import os
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import chain
from pathlib import Path

import numpy as np

from tracekit.analysis.analyst import check_whole
from tracekit.analysis.causes.stored import to_stored, with_stored_cause
from tracekit.analysis.request import Request
from tracekit.analysis.result import RunResult
from tracekit.base import shell
from tracekit.base.arrays import isin, unique
from tracekit.base.usercode import names_file
from tracekit.checks.consistency.history import history_of
from tracekit.checks.consistency.ladder import FAMILIES
from tracekit.checks.isolation.dictionary import NIL
from tracekit.checks.isolation.versions import Versions
from tracekit.errors import TracekitError
from tracekit.execution import Budget, Execution, Options
from tracekit.explain.shrinking.anonymous import anonymized
from tracekit.explain.shrinking.guesses import guesses
from tracekit.explain.shrinking.search import OutOfBudgetError, Progress, Search
from tracekit.explain.shrinking.target import Target, select
from tracekit.history.models.choice import Chosen, parse_model
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.one_file import read_trace
from tracekit.registry import exports
from tracekit.results import CheckResult, Verdict, Violation
from tracekit.trace.files.output import same_file, unwritable, write_whole
from tracekit.trace.origins.excerpt import Mark, mark_of
from tracekit.trace.provenance.marks import PROPOSED
from tracekit.trace.run import PROGRESS
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import RUN_SEQ, Trace, without_columns

FORMATS = {
    ".jsonl": "tracekit-jsonl",
    ".ndjson": "tracekit-jsonl",
    ".parquet": "parquet",
    ".csv": "tracekit-csv",
}
"""The formats that can hold an excerpt's mark, by file extension."""

MAX_TIDIED = 20_000
"""An excerpt with more events is written as the search leaves it, since each further test would
take long."""


@dataclass(frozen=True)
class Excerpt:
    """A few events of a run that show one of its violations.

    Attributes
    ----------
    trace: the events, marked as an excerpt. `tracekit.analyze` takes it as it is.
    violation: the violation, as an analysis of the excerpt reports it.
    original_events: how many events the original has.
    minimal: whether no single event or call can be removed. It is false if the budget ran out
        first.
    proves: whether the violation stands whatever was left out. If not, only the original proves it,
        or its mapping is a guess that was not accepted.
    needs: the options that must be given again to analyze the excerpt, because they name Python
        code.
    notes: for an anonymous excerpt, what was not replaced.
    """

    trace: Trace
    violation: Violation
    original_events: int
    minimal: bool
    proves: bool
    needs: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    _target: Target | None = field(default=None, repr=False, compare=False)
    _inputs: tuple[Path, ...] = field(default=(), repr=False, compare=False)

    def write(self, path: str | os.PathLike[str]) -> None:
        """Writes JSON Lines, Parquet or CSV, depending on the extension.

        It first reads back a copy, which must show the violation.

        Raises
        ------
        TracekitError: TK304 for another extension, TK305 for an input or a file of another kind,
            TK109 if the file cannot be written, and TK351 if the format loses the violation.
        """
        path = Path(path)
        export = exports()[format_of(path)]
        if any(same_file(path, source) for source in self._inputs):
            hint = "write to another file"
            raise TracekitError(
                "TK305", "the output would overwrite an input file", at=str(path), help=hint
            )
        try:
            with tempfile.TemporaryDirectory() as folder:
                copy = Path(folder) / f"excerpt{path.suffix.lower()}"
                export.write(self.trace, copy)
                if self._target and not self._target.is_in_file(read_trace(copy)):
                    raise TracekitError(
                        "TK351",
                        f"written as {export.name}, the excerpt would not show the violation",
                        at=str(path),
                        help="write it as .parquet or .jsonl, which keep every column's type",
                    )
                contents = copy.read_bytes()
        except OSError as error:
            raise unwritable("the excerpt", path, error) from None
        write_whole(path, lambda file: file.write(contents), export.kind, "the excerpt")


def format_of(path: Path) -> str:
    """The export for an excerpt's file.

    Raises TracekitError TK304 if its format cannot hold the mark.
    """
    if path.suffix.lower() not in FORMATS:
        raise TracekitError(
            "TK304",
            "an excerpt cannot be written in this format",
            at=str(path),
            want=".jsonl, .parquet or .csv",
            help=(
                "other formats cannot mark the file as an excerpt, so it could be mistaken for a "
                "complete run"
            ),
        )
    return FORMATS[path.suffix.lower()]


def excerpt_of(
    execution: Execution, settings: Settings, anonymize: bool, progress: Progress | None
) -> Excerpt:
    """Does what `tracekit.shrink` does, for a run that has been read."""
    progress = progress or (lambda what, done, total: None)
    violation = _first_violation(
        check_whole(execution, settings, progress), execution, settings.check
    )
    target = _target(execution, violation)
    trace = _plain(execution, violation)
    if anonymize and target.mark.needs:
        raise TracekitError(
            "TK351",
            "the excerpt cannot be anonymized",
            at="--anonymize",
            found=(
                f"it needs {target.mark.needs[0]}, and that code relies on the original names and "
                "values"
            ),
            help="shrink it without --anonymize",
        )

    steps = (*violation.events, *(violation.cause.events if violation.cause else ()))
    pinned = [row for step in steps if (row := execution.trace.find(step.event)) is not None]
    budget = Budget(execution.options.budget_s)
    variants = _variants(target, trace, execution)
    search, minimal = _minimize(
        [Search.of(*one, budget, progress, execution, pinned) for one in variants], execution
    )
    target, trace = _tidy(search, trace)
    shown = target.judge(target.marked(trace)).violations or (violation,)
    target = replace(target, violation=replace(shown[0], cause=violation.cause))
    notes: tuple[str, ...] = ()
    if anonymize:
        target, trace, notes = anonymized(target, trace)
    (check,) = with_stored_cause([CheckResult(violations=(target.violation,))], target.mark)
    inputs = (*execution.trace.files, *map(Path, filter(None, [execution.trace.path])))
    is_proposed = execution.trace.run.marks.is_proposed
    if is_proposed:  # An anonymous run has lost its marks.
        trace = replace(trace, run=trace.run.with_mark(PROPOSED))
    return Excerpt(
        trace=target.marked(trace),
        violation=replace(check.violations[0], check=violation.check),
        original_events=target.mark.events,
        minimal=minimal,
        proves=target.mark.coverage is None and not is_proposed,
        needs=target.mark.needs,
        notes=notes,
        _target=target,
        _inputs=inputs,
    )


def _first_violation(result: RunResult, execution: Execution, patterns: Sequence[str]) -> Violation:
    """The first violation of the check that a report opens with.

    If ``--check`` is given, only the checks that it names are considered.
    """
    # Any run looks stuck once enough of its events are removed.
    patterns = [pattern for pattern in patterns if pattern != PROGRESS]
    result = replace(result, checks=tuple(c for c in result.checks if c.check != PROGRESS))
    named = Request.of(patterns, None, False, execution).named if patterns else None
    chosen = [check for check in result.required if named is None or check.check in named]
    violated = sorted(
        (check for check in chosen if check.violations), key=lambda check: check.position
    )
    if violated:
        return replace(violated[0].violations[0], check=violated[0].implied_by or violated[0].check)

    if result.stall and result.stall.is_stuck:
        raise TracekitError(
            "TK350",
            "no required safety check is violated, and an excerpt cannot show that a run is stuck",
            at=execution.trace.path,
            found=result.stall.summary,
            help="tracekit analyze shows where progress stopped",
        )

    undecided = [check for check in chosen if check.verdict is Verdict.UNKNOWN]
    others = [
        check.check for check in result.checks if check.violations and check.implied_by is None
    ]
    if any(chosen):
        found = "every required check holds"
    else:
        found = "no required check found anything to examine"
    if undecided:
        found = f"{undecided[0].check} is undecided: {''.join(undecided[0].reasons[:1])}"
    hint = "tracekit analyze shows what was checked"
    if others:
        hint = f"--check {shell.quoted(others[0])} is violated, but not required"
    summary = "no required check is violated, so there is nothing to shrink"
    raise TracekitError("TK350", summary, at=execution.trace.path, found=found, help=hint)


def _target(execution: Execution, violation: Violation) -> Target:
    trace = execution.trace
    options = execution.options
    earlier = mark_of(trace)

    # Keep only the options that the violated check uses.
    is_predicate = violation.check.startswith("predicate.")
    monitors = options.monitors if violation.check.startswith("monitor.") else ()
    uses_own_model = violation.check.startswith(FAMILIES) and not _is_builtin(options.model)
    model = options.model if uses_own_model else None

    user_code: list[tuple[str, object]] = [("--monitor", monitor) for monitor in monitors]
    if model:
        user_code.append(("--model", model))
    needed_flags = []
    for flag, code in user_code:
        file_name = Path(code).name if isinstance(code, str) else "FILE.py"
        needed_flags.append(shell.quoted(flag, file_name))

    mark = Mark(
        violation.check,
        violation.anomaly,
        violation.culprit or "",
        original=earlier.original if earlier else Path(trace.path or "").name[:200],
        events=earlier.events if earlier else len(trace),
        coverage=trace.run.coverage,
        closes_gaps=True,
        skew_ns=options.skew_ns,
        never=options.never if is_predicate else (),
        inevitable=options.inevitable if is_predicate else (),
        causality=options.causality,
        needs=tuple(needed_flags),
        cause=to_stored(violation.cause) if violation.cause else None,
    )
    return Target(
        violation, mark, Options(model=model, monitors=monitors, budget_s=options.budget_s)
    )


def _is_builtin(model: object) -> bool:
    return isinstance(model, str) and not names_file(model)


def _plain(execution: Execution, violation: Violation) -> Trace:
    """The run as a file holds it.

    It declares what a few events would not show: its model and broken assumptions.
    """
    trace = execution.trace
    asked = execution.options.model
    model = asked if isinstance(asked, str) and _is_builtin(asked) else trace.run.model
    choice = (
        execution.derive(history_of).choice
        if model is None and not asked and "f" in trace
        else None
    )
    broken = (violation.broken_assumption,) if violation.broken_assumption else ()
    run = replace(
        trace.run, model=model, claims=None, unread=(), repeats=None, broken_assumptions=broken
    )
    if choice is not None and choice.origin is Chosen.INFERRED:
        run = replace(run, model=choice.spelled(), model_inferred=True)
    columns = {name: column for name, column in trace.columns.items() if name != RUN_SEQ}
    return Trace(
        processes=trace.processes,
        components=trace.components,
        process=trace.process,
        seq=trace.run_seq,
        kind=trace.kind,
        columns=columns,
        run=run,
        kept=trace.kept,
    )


def _minimize(searches: list[Search], execution: Execution) -> tuple[Search, bool]:
    """Runs the first search in which a guess shows the violation, or else all the events do.

    See `Search.run`.
    """
    check = searches[0].target.mark.check
    budget = searches[0].budget
    with suppress(OutOfBudgetError):
        guessing = (
            search for search in searches if search.guess(guesses(execution, check, search.pinned))
        )
        search = next(chain(guessing, filter(Search.is_shown_by_all, searches)), None)
        if search is None:
            raise TracekitError(
                "TK351",
                "the violation does not appear in a copy of the run's events",
                at=execution.trace.path,
                found=searches[0].target.violation.summary,
                help=(
                    "the violation depends on how the logs were read, so share the original logs "
                    "instead"
                ),
            )
        minimal = search.run()
        if minimal or len(search.trace) < len(execution.trace):
            return search, minimal
    raise TracekitError(
        "TK351",
        "shrinking stopped before any event could be removed",
        at="--budget",
        found=searches[0].target.violation.summary,
        help=f"nothing was written; try --budget {max(10 * budget.seconds, 60):g}s",
    )


def _variants(target: Target, trace: Trace, execution: Execution) -> Iterator[tuple[Target, Trace]]:
    """The ways to judge some of the events, starting with the one that lets most of them go.

    Vector clocks count the events that were removed, so they are left out unless the violation
    needs them. Gaps are closed unless it needs those of the original.
    """
    lean = trace
    if "vclock" in trace and not target.mark.check.startswith("clock."):
        lean = without_columns(trace, ["vclock"])
    if target.mark.check.startswith("isolation.") and (model := _with_initial_value(execution)):
        yield target, replace(lean, run=replace(lean.run, model=model, model_inferred=True))
    if lean is not trace:
        yield target, lean
    yield target, trace
    if not execution.program_order.counted:
        yield replace(target, mark=replace(target.mark, closes_gaps=False)), trace


def _with_initial_value(execution: Execution) -> str | None:
    """The model with the value that all registers had at first.

    A value whose write is missing is then not mistaken for the initial one.
    """
    choice = execution.derive(history_of).choice or parse_model("rw-register")
    versions = execution.derive(Versions)
    values = [value for value in unique(versions.initial.values).tolist() if value != NIL]
    if choice.model.name != "rw-register" or choice.initial is not None or len(values) > 1:
        return None
    return choice.spelled(initial=versions.txns.values.text(values[0]) if values else "nil")


def _tidy(search: Search, original: Trace) -> tuple[Target, Trace]:
    """Restores clocks and drops what is unused, as far as the violation remains.

    It also finds out whether the violation is proven.
    """
    target = search.target
    trace = select(search.trace, np.ones(len(search.trace), np.bool_))
    if len(trace) > MAX_TIDIED:
        return target, trace
    if trace.columns.keys() != original.columns.keys():
        with_clocks = replace(
            select(original, isin(np.arange(len(original)), search.rows)), run=trace.run
        )
        trace = with_clocks if target.is_in(with_clocks) else trace

    used = replace(
        trace,
        columns={name: column for name, column in trace.columns.items() if column.filled.any()},
    )
    trace = used if target.is_in(used) else trace
    if "vclock" not in trace:
        codes, process = np.unique(trace.process, return_inverse=True)
        names = tuple(trace.processes[code] for code in codes.tolist())
        fewer = replace(
            trace,
            processes=names,
            components=len(set(names) - {NEMESIS}),
            process=process.astype(np.int32),
        )
        trace = fewer if target.is_in(fewer) else trace
    alone = replace(target, mark=replace(target.mark, coverage=None, closes_gaps=False))
    return alone if alone.is_in(trace) else target, trace
