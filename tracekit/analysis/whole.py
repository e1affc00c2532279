"""Runs the checks that a request calls for, weighs their verdicts, and collects the result."""

import os
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence, Set
from contextlib import contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import replace

from tracekit.analysis.blame.ranking import assign_blame
from tracekit.analysis.progress.check import with_progress
from tracekit.analysis.request import (
    Request,
    note_lost_updates,
    note_unclaimed,
    note_waived,
    require_examined,
)
from tracekit.analysis.result import RunResult, TraceSummary
from tracekit.analysis.verdicts.doubts import OPEN_FAMILIES
from tracekit.analysis.verdicts.strength import count_operations
from tracekit.analysis.verdicts.weighing import guesses_of_run, require_shown, weigh
from tracekit.base import shell
from tracekit.base.arrays import unique
from tracekit.base.immutable import amend
from tracekit.base.memory import is_lack_of_memory
from tracekit.base.packed import MIN_PACKED
from tracekit.base.statements import Assumed, Key, Statement, Why, has_code
from tracekit.base.threads import Task
from tracekit.base.words import count
from tracekit.checks.consistency import effort, ladder
from tracekit.checks.rules.check import Check
from tracekit.checks.rules.gaps import Gaps
from tracekit.execution import Execution, Interrupted, Options
from tracekit.inputs.whole.one_file import read_trace
from tracekit.registry import check_names
from tracekit.results import CheckResult, Verdict
from tracekit.trace.origins.runner_tests import marked_test
from tracekit.trace.provenance.accounts import DRAFTED, without_unread_fields
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.run import Run
from tracekit.trace.schema import Kind
from tracekit.trace.trace import OUTCOME_WORD, Trace
from tracekit.version import TOOL
lazy from tracekit.analysis.verdicts.clusters import offer_new_run
lazy from tracekit.analysis.verdicts.draft_suspicions import drafts_of, guesses_from_prose
lazy from tracekit.analysis.verdicts.next_lines import advise_next_lines
lazy from tracekit.analysis.verdicts.outcomes import note_outcomes
lazy from tracekit.analysis.verdicts.own_columns import guess_about_columns
lazy from tracekit.analysis.verdicts.slips import suspect_description
lazy from tracekit.checks.offsets.judging import allow_for_offsets
lazy from tracekit.checks.offsets.needed_skew import note_needed_skew
lazy from tracekit.inputs.read.language.verbs import describe_other_rules

Progress = Callable[[str, int, int], None]
MIN_HASHED_APART = 50_000
"""From this many events on, it pays to hash the file in another thread while the checks run."""
NOT_CHECKED = "not-checked"
"""The name of the only check in the result of a run whose turn never came."""
_needs_digest = ContextVar("needs_digest", default=True)


def analyze(
    trace: Trace | Execution | str | os.PathLike[str],
    *,
    check: str | Sequence[str] = (),
    expect: str | None = None,
    everything: bool = False,
    options: Options | None = None,
    progress: Progress | None = None,
    brief: bool = False,
) -> RunResult:
    """Checks one run. The required checks decide the verdict, and the others are only shown.

    Parameters
    ----------
    trace: a trace, or the path of a file that holds one.
    check: names or globs of the required checks. Default: those that the trace claims, or else the
        usual ones.
    expect: a consistency model. It and all weaker ones are required, and no other model is.
    everything: also run the checks that `check` or `expect` leaves out, and the expensive ones.
    progress: called before each check with its name, the number of checks done, and their total.
    brief: the run will be counted but not explained, so skip optional models, and minimize and draw
        no more than is needed. The required verdicts stay the same, and so do the first violation's
        check, anomaly and culprit. `everything` overrides it.

    Raises
    ------
    TracekitError: TK301 for an unknown check or consistency model, TK302 for an unknown
        specification.

    Ctrl-C makes the running check and all later ones unknown. The results so far are returned.
    """
    started = time.perf_counter()
    if isinstance(trace, str | os.PathLike):
        trace = read_trace(trace)
    execution = trace if isinstance(trace, Execution) else Execution(trace, options)
    request = Request.of(
        [check] if isinstance(check, str) else check, expect, everything, execution
    )
    finish_hashing = _start_hashing(execution.trace)
    results, not_checked = _judge(request, execution, progress, brief=brief)
    results = weigh(
        with_column_guesses(results, execution),
        execution,
        lambda other, only: _judge(request, other, progress, only, brief)[0],
        request.patterns,
    )
    digest = finish_hashing()
    result = conclude(request, execution, results, not_checked, digest)
    result = with_progress(result, execution, request.progress)
    return replace(result, seconds=time.perf_counter() - started)


def with_column_guesses(results: list[CheckResult], execution: Execution) -> list[CheckResult]:
    """Adds the guesses about unread columns. A pass needs them only if reads may have a `result`."""
    # In a part, the violation of an optional model may later decide a stronger, required one.
    deciding = (one for one in results if one.required or execution.trace.outline)
    is_violated = any(one.verdict is Verdict.VIOLATED for one in deciding)
    if execution.trace.run.is_described or not (is_violated or "result" in execution.trace):
        return results
    return guess_about_columns(results, execution, is_violated=is_violated)


@contextmanager
def without_digests() -> Iterator[None]:
    """Within the block, `analyze` does not hash the run's file, and leaves its digest empty."""
    token = _needs_digest.set(False)
    try:
        yield
    finally:
        _needs_digest.reset(token)


def _start_hashing(trace: Trace) -> Callable[[], str]:
    """Returns a function that waits for the digest of the trace's file."""
    if not _needs_digest.get():
        return lambda: ""
    if len(trace) < MIN_HASHED_APART:
        return lambda: trace.digest
    return Task(lambda: trace.digest).result


def unchecked(trace: Trace) -> RunResult:
    """The result of a run left out because of Ctrl-C: unknown, so it is never taken for a pass."""
    why = Statement(Why.INTERRUPTED, "interrupted before this run was checked")
    return RunResult(
        summarize(trace, ""),
        (CheckResult(reasons=(why,), check=NOT_CHECKED, required=True),),
        (),
        tool=TOOL,
    )


def conclude(
    request: Request,
    execution: Execution,
    results: Sequence[CheckResult],
    not_checked: tuple[str, ...],
    digest: str,
) -> RunResult:
    """Collects the weighed results of the checks into that of the run."""
    if not request.patterns:
        results = require_shown(results, execution)
    results = require_examined(request, sorted(results, key=lambda result: result.check), execution)
    results = note_waived(request, results, execution)
    results = note_lost_updates(results, execution.trace.run)
    declared = execution.trace.run.broken_assumptions
    results = assign_blame(results, execution, declared, request.expected_by_name)
    if execution.trace.run.is_described and "raft" in execution.topics:
        results = [advise_next_lines(result, execution.trace) for result in results]
    is_violated = any(result.violations for result in results)
    if is_violated and execution.trace.run.is_described and execution.trace.outline is None:
        results = [suspect_description(result, execution.trace) for result in results]
        results = offer_new_run(results, execution.trace)
    accounts = note_unclaimed(request, execution, results)
    if request.monitors:
        accounts = tuple(map(without_unread_fields, accounts))
    if OUTCOME_WORD in execution.trace:
        accounts = note_outcomes(accounts, execution.trace)
    summary = summarize(execution.trace, digest)
    offers_weaker = request.fails_only_by_default(results, execution.trace.run)
    return RunResult(
        trace=amend(summary, accounts=accounts),
        checks=tuple(map(_finish_check, results)),
        rests_on=frozen(_rests_on(execution, results)),
        not_checked=not_checked,
        ladder=ladder.summary(results, offers_weaker=offers_weaker),
        broken_assumptions=_broken_assumptions(execution.trace.run, results),
        tool=TOOL,
        again=execution.trace.run.command and shell.requoted(execution.trace.run.command),
        notes=execution.trace.notes,
        operation_count=count_operations(execution, results),
        asked=_find_asked(request, execution, results),
    )


def _finish_check(result: CheckResult) -> CheckResult:
    """Returns a check's result as callers see it."""
    # A check may clear `applicable` only to say how to judge a part in which it examined nothing.
    is_decided = result.verdict in (Verdict.HOLDS, Verdict.VIOLATED)
    has_evidence = is_decided or any(result.examined.values())
    applicable = result.applicable or has_evidence
    return amend(result, rests_on=frozen(result.rests_on), applicable=applicable)


def _find_asked(
    request: Request, execution: Execution, results: Sequence[CheckResult]
) -> frozenset[str]:
    """The required checks that an option names or implies."""
    required = frozenset(result.check for result in results if result.required)
    if request.patterns:
        return required
    families = set(OPEN_FAMILIES)
    if request.expect or execution.options.model:
        families.update(ladder.FAMILIES)
    return frozenset(name for name in required if name.partition(".")[0] in families)


def _judge(
    request: Request,
    execution: Execution,
    progress: Progress | None,
    only: Collection[str] | None = None,
    brief: bool = False,
) -> tuple[list[CheckResult], tuple[str, ...]]:
    """Runs the checks on one reading of the run.

    Returns their results, and phrases for what was not checked.

    only: leave out all other checks.
    """
    applicable = request.applicable(execution)
    chosen, required = request.choose(applicable, execution)
    if only is not None:
        chosen = {name: candidate for name, candidate in chosen.items() if name in only}

    allowance = effort.Allowance.of_run(request.everything)
    # Whether a drafted log's violation is believed depends on its witness, so none is cut short.
    is_drafted = any(account.reader == DRAFTED for account in execution.trace.accounts)
    if brief and not is_drafted and not request.everything:
        # If several checks are violated, their witnesses decide which comes first.
        allowance = effort.Allowance(floor_s=0.0, share=0.0, needs_witness=len(required) > 1)
    with nullcontext() if is_drafted else allowance.in_force():
        by_name, skipped = run_checks(
            chosen, execution, required, request.asked, allowance, progress
        )
        if ladder.LINEARIZABLE in applicable.keys() - chosen.keys():
            by_name |= _try_stronger(applicable[ladder.LINEARIZABLE], execution, by_name)

    left_out = len(applicable.keys() - chosen.keys() - by_name.keys())
    phrases = describe_unchecked(applicable, execution, skipped, left_out)
    for what in allowance.cut_short:
        phrases += (Statement(Why.BUDGET, f"{what} (expensive; --all allows more)", skipped=what),)
    return request.label(by_name, required, execution), phrases


def _try_stronger(
    model: Check, execution: Execution, results: Mapping[str, CheckResult]
) -> dict[str, CheckResult]:
    """Runs a model that nobody asked for. If it holds, so do the undecided ones that it implies."""
    undecided = [
        name
        for name in sorted(results.keys() & ladder.implied(model.name))
        if results[name].verdict is Verdict.UNKNOWN
        and not has_code(results[name].reasons, Why.NOTHING_EXAMINED)
    ]
    is_interrupted = any(has_code(one.reasons, Why.INTERRUPTED) for one in results.values())
    if not undecided or is_interrupted or model.name not in ladder.comparable(execution):
        return {}
    allowance = effort.allowance_in_force()
    stronger, _ = run_checks({model.name: model}, execution, {model.name}, (), allowance, None)
    implied = ladder.follows(undecided[0], stronger, ladder.RELATED)
    if implied is None:
        return {}
    return stronger | {name: amend(implied, rests_on=results[name].rests_on) for name in undecided}


def run_checks(
    applicable: Mapping[str, Check],
    execution: Execution,
    required: Collection[str],
    asked: Collection[str],
    allowance: effort.Allowance,
    progress: Progress | None,
) -> tuple[dict[str, CheckResult], list[str]]:
    """Returns the results by name, and the optional checks that were skipped as too expensive.

    Required checks run first. A check whose result follows from the ladder is not run, unless it is
    `asked` for. Even then, one that must hold gets no long search.
    """
    results_by_name: dict[str, CheckResult] = {}
    skipped: list[str] = []
    several = sum(name in ladder.IMPLIES for name in applicable) > 1
    several |= any(not ladder.implied(name).isdisjoint(applicable) for name in applicable)
    models = ladder.comparable(execution) if several else frozenset()
    interrupted = False
    family = ""
    for done, name in enumerate(
        sorted(ladder.in_turn(applicable), key=lambda name: name not in required)
    ):
        if progress:
            progress(name, done, len(applicable))
        implied = ladder.follows(name, results_by_name, models)
        answer = None if name in asked else implied
        if name in required:
            allowance.earn(effort.seconds(name, execution))
        is_limited = _is_limited(name, required, results_by_name, models)
        is_too_costly = is_limited and effort.seconds(name, execution) > allowance.left()
        if answer is not None:
            results_by_name[name] = answer
        elif interrupted:
            results_by_name[name] = CheckResult(
                reasons=(Statement(Why.INTERRUPTED, "interrupted before this check started"),)
            )
        elif is_too_costly or (name not in required and applicable[name].search):
            skipped.append(name)
        else:
            if family not in ("", applicable[name].family) and len(execution.trace) >= MIN_PACKED:
                execution.release()
            family = applicable[name].family
            try:
                if not is_limited:
                    is_needed = name in required and (implied is None or bool(implied.violations))
                    results_by_name[name] = _run(applicable[name], execution, is_needed)
                elif (result := _run_within(allowance, applicable[name], execution)) is not None:
                    results_by_name[name] = result
                else:
                    skipped.append(name)
            except Interrupted as stopped:
                interrupted = True
                results_by_name[name] = stopped.result
            except KeyboardInterrupt:
                interrupted = True
                results_by_name[name] = CheckResult(
                    reasons=(Statement(Why.INTERRUPTED, "interrupted"),)
                )

    for name in models & applicable.keys():
        # A violation of a weaker model violates all stronger ones, however hard those are to
        # decide.
        if name not in results_by_name or results_by_name[name].verdict is Verdict.UNKNOWN:
            # A model that was asked for and examined nothing passes only as part of a required one
            # that did.
            vacuous = (
                name in asked
                and name in results_by_name
                and has_code(results_by_name[name].reasons, Why.NOTHING_EXAMINED)
            )
            evidence = {
                other: result
                for other, result in results_by_name.items()
                if other in required or not vacuous
            }
            answer = ladder.follows(name, evidence, models)
            results_by_name |= {name: answer} if answer is not None else {}
    return results_by_name, [name for name in skipped if name not in results_by_name]


def _is_limited(
    name: str, required: Collection[str], results: Mapping[str, CheckResult], models: Set[str]
) -> bool:
    """Whether a check draws on the allowance for optional work.

    A model that could settle an undecided required one does not, so the allowance changes no verdict.
    """
    if name in required or name not in effort.COSTS:
        return False
    return name not in models or not any(
        name in ladder.implied(other) or other in ladder.implied(name)
        for other, result in results.items()
        if other in required and other in models and result.verdict is Verdict.UNKNOWN
    )


def _run_within(
    allowance: effort.Allowance, candidate: Check, execution: Execution
) -> CheckResult | None:
    """Runs an optional check. The result is None if only the allowance left it undecided."""
    most_s = min(execution.options.budget_s, effort.SEARCH_S)
    search_s = min(most_s, effort.allowance_in_force().left())
    with allowance.spending(effort.seconds(candidate.name, execution)):
        result = _run(candidate, execution, False, search_s)
    ran_out = result.verdict is Verdict.UNKNOWN and has_code(result.reasons, Why.BUDGET)
    return None if ran_out and search_s < most_s else result


def _run(
    candidate: Check, execution: Execution, required: bool, search_s: float = effort.SEARCH_S
) -> CheckResult:
    """search_s: the budget of a check that is not required."""
    started = time.perf_counter()
    missing = _unusable_columns(candidate, execution)
    options = execution.options
    if not required:
        options = replace(options, budget_s=min(options.budget_s, search_s), required=False)
    try:
        outcome = (
            CheckResult(reasons=missing) if missing else _decide(candidate, execution, options)
        )
    except (MemoryError, OSError, ImportError) as error:  # the other checks may still fit
        if not is_lack_of_memory(error):
            raise
        sentence = "the check ran out of memory" + (f": {error}" if str(error) else "")
        outcome = CheckResult(reasons=(Statement(Why.MEMORY, sentence, exhausted=True),))
    return amend(outcome, seconds=time.perf_counter() - started)


def _decide(candidate: Check, execution: Execution, options: Options) -> CheckResult:
    """Runs a check, and allows for what the run and the user say about its clocks."""
    run = execution.trace.run
    if run.sources:
        result = allow_for_offsets(candidate.run, execution, options)
    else:
        result = candidate.run(execution, options)
    if options.skew_ns or run.clocks or "skew_ns" in run.bounds:
        return note_needed_skew(candidate, execution, options, result)
    return result


def _unusable_columns(candidate: Check, execution: Execution) -> tuple[str, ...]:
    """Why the check cannot read what it needs."""
    return tuple(
        Statement(Why.FIELD_MISSING, why)
        for name in candidate.columns
        if (why := execution.unusable(name))
    )


def summarize(trace: Trace, digest: str) -> TraceSummary:
    """Returns what a result says about its trace."""
    first = tuple(
        {"place": s.place, "reason": s.reason, "text": s.text, "field": s.field}
        for s in trace.set_aside.first
    )
    return TraceSummary(
        path=trace.path or "",
        digest=digest,
        events=len(trace),
        processes=trace.processes,
        set_aside=trace.set_aside.count,
        set_aside_counts=trace.set_aside.counts,
        set_aside_first=first,
        title=title(trace),
        accounts=trace.accounts,
        is_drafted_prose=_is_drafted_prose(trace),
        is_proposed=trace.run.marks.is_proposed,
        test=marked_test(trace.run),
    )


def _is_drafted_prose(trace: Trace) -> bool:
    readers = {account.reader for account in trace.accounts if account.used}
    if readers != {DRAFTED}:
        return False
    drafts = drafts_of(trace)
    return bool(drafts) and all(map(guesses_from_prose, drafts))


def title(trace: Trace) -> str:
    """Describes the run in one line: ``raft: 5 nodes, 4 clients, seed 7, async network``."""
    run = trace.run
    parts = [_describe_size(trace)]
    if clients := _count_clients(trace):
        parts.append(f"{clients} clients" if clients > 1 else "1 client")
    if run.seed is not None:
        parts.append(f"seed {run.seed}")
    if run.network:
        parts.append(f"{run.network} network")

    description = ", ".join(parts)
    if subject := run.protocol or run.system:
        description = f"{subject}: {description}"
    return f"excerpt, {description}" if run.marks.is_excerpt else description


def _describe_size(trace: Trace) -> str:
    if nodes := trace.run.n:
        return "1 node" if nodes == 1 else f"{nodes} nodes"
    processes = trace.components or len(trace.processes)
    return "1 process" if processes == 1 else f"{processes} processes"


def _count_clients(trace: Trace) -> int:
    """A client that continues as c1.2 after an unanswered operation is still client c1."""
    codes = unique(trace.process.compress(trace.is_kind(Kind.INVOKE)))
    names = {trace.processes[code] for code in codes}
    clients = set()
    for name in names:
        stem = name.rpartition(".")[0]
        clients.add(stem if stem in names else name)
    return len(clients)


def _rests_on(execution: Execution, results: Sequence[CheckResult]) -> tuple[str, ...]:
    """What the verdicts assume, each said once."""
    assumptions = [
        *_assumed_of_recording(execution),
        *(one for result in results for one in result.rests_on),
    ]
    return tuple(dict.fromkeys(assumptions))


def frozen(assumptions: Sequence[str]) -> tuple[str, ...]:
    """A result must not keep the input alive through the alternatives of its guesses."""
    return tuple(one.frozen() if isinstance(one, Guess) else one for one in assumptions)


def _assumed_of_recording(execution: Execution) -> Iterator[Statement]:
    trace = execution.trace
    if execution.excerpt is not None:
        yield execution.excerpt.statement
        return
    if trace.outline is None and (
        "vclock" in trace or bool(trace.is_kind(Kind.SEND, Kind.RECEIVE).any())
    ):
        yield execution.happens_before.words

    gaps = execution.derive(Gaps)
    if jumps := len(gaps.rows_after_gap):
        yield Statement(
            Assumed.COVERAGE, f"some events were not recorded ({count(jumps, 'gap')} in seq)"
        )
    elif trace.outline and (jumps := sum(trace.outline.missing.values())):
        yield Statement(Assumed.COVERAGE, f"{count(jumps, 'event')} not recorded (gaps in seq)")
    if gaps.in_transport:
        yield Statement(Assumed.COVERAGE, str(gaps.in_transport))
    if not (gaps.declared_starts or gaps.declared_ends or gaps.partial):
        has_gaps = jumps or gaps.in_transport
        whole = f"the recording is {'otherwise ' if has_gaps else ''}complete"
        plain = f"no {'other ' if has_gaps else ''}events are missing"
        yield Guess(
            Assumed.COVERAGE,
            whole,
            "assumed",
            "--complete",
            plain=plain,
            key=Key.COMPLETE,
            routine=not has_gaps,
        )
    if not gaps.marked_complete:
        yield Statement(
            Assumed.COVERAGE,
            "the file is not marked complete, so its end may be missing",
            plain="no events are missing at the end (confirm with --complete)",
            key=Key.END_UNMARKED,
        )
    if repeated := len(execution.program_order.repeated(trace)):
        events = "1 event has" if repeated == 1 else f"{repeated:,} events have"
        yield Statement(
            Assumed.ORDER,
            f"{events} the same process and seq as another event, so file order is used",
        )
    for phrase in trace.inferred:
        yield phrase if isinstance(phrase, Statement) else Statement(Assumed.READER, phrase)
    yield from guesses_of_run(execution)


def _broken_assumptions(run: Run, results: Sequence[CheckResult]) -> tuple[str, ...]:
    """Those that the recorder knew of, and those that the checks found."""
    declared = [Statement(Assumed.FAULTS, phrase) for phrase in run.broken_assumptions]
    return tuple(
        dict.fromkeys(
            [*declared, *(one for result in results for one in result.broken_assumptions)]
        )
    )


def describe_unchecked(
    applicable: Mapping[str, Check], execution: Execution, skipped: Sequence[str], unasked: int
) -> tuple[str, ...]:
    """Phrases for what was not checked.

    skipped: too expensive.
    unasked: how many checks nobody asked for.
    """
    # predicates need no events of their own
    families = {c.family for c in applicable.values()} | {"predicate"}
    absent = sorted({name.partition(".")[0] for name in check_names()} - families)
    phrases = [f"{count(unasked, 'other check')} (--all runs them)"] if unasked else []
    if execution.trace.run.is_described:
        phrases += describe_other_rules(execution.trace.run.claims or (), applicable)
    if not execution.trace.run.quiescent:
        phrases.append("liveness")
    if len(absent) > 1:
        phrases.append(f"{len(absent)} families that have no events here ({', '.join(absent)})")
    elif absent:
        phrases.append(f"{absent[0]}, which has no events here")

    if searches := ", ".join(name for name in skipped if applicable[name].search):
        phrases.append(f"{searches} (NP-hard search, so not run without --check or --expect)")
    if others := [name for name in skipped if not applicable[name].search]:
        phrase = f"{', '.join(others)} (expensive, so not run without --check, --expect or --all)"
        phrases.append(Statement(Why.BUDGET, phrase, skipped=_name_briefly(others)))
    return tuple(phrases)


def _name_briefly(checks: Sequence[str]) -> str:
    if len(checks) <= 2:
        return ", ".join(checks)
    families = dict.fromkeys(name.partition(".")[0] for name in checks)
    return f"{len(checks)} optional checks ({', '.join(families)})"
