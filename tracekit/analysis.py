"""Decides which checks apply and which are required, runs them, and collects their results."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from tracekit.base.arrays import unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count
from tracekit.consistency import effort, ladder
from tracekit.execution import Execution, Interrupted, Options
from tracekit.inputs.reading import read_trace
from tracekit.isolation.checks import on_request
from tracekit.registry import check_names, checks_about, monitor_checks, select_checks
from tracekit.results import CheckResult, Result, TraceSummary, Verdict
from tracekit.rules.check import Check
from tracekit.rules.gaps import Gaps
from tracekit.trace.run import Run
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.version import TOOL

Progress = Callable[[str, int, int], None]


def analyze(
    trace: Trace | Execution | str | os.PathLike[str],
    *,
    check: str | Sequence[str] = (),
    expect: str | None = None,
    everything: bool = False,
    options: Options | None = None,
    command: str = "",
    progress: Progress | None = None,
) -> Result:
    """Checks one run. The required checks decide the verdict, and the others are only shown.

    Parameters
    ----------
    trace: a trace, or the path of a file that holds one.
    check: names or globs of the required checks. Default: those that the trace claims, or else the usual ones.
    expect: a consistency model. It and all weaker ones are required, and no other model is.
    everything: also run the checks that `check` or `expect` leaves out, and the expensive ones.
    progress: called before each check with its name, the number of checks done, and their total.

    Raises
    ------
    TracekitError: TK301 for an unknown check or consistency model, TK302 for an unknown specification.

    Ctrl-C makes the running check and all later ones unknown. The results so far are returned.
    """
    started = time.perf_counter()
    if isinstance(trace, str | os.PathLike):
        trace = read_trace(trace)
    execution = trace if isinstance(trace, Execution) else Execution(trace, options)
    monitors = monitor_checks(execution.options)
    globs = [set(select_checks(glob, monitors)) for glob in ([check] if isinstance(check, str) else check)]
    named = set[str]().union(*globs)
    promised = expect
    if execution.workload and not (named or expect):
        expect = execution.workload.promises
    wanted = ladder.expected(expect) if expect else None
    known = checks_about(execution.topics)
    candidates = {name: c for name, c in known.items() if c.asked is None or c.asked(execution.options)}
    applicable = {name: c for name, c in candidates.items() if c.applies(execution)} | monitors
    for asked in (*globs, wanted or set()):
        if asked.isdisjoint(applicable):
            applicable |= on_request(asked, execution)
    required = {name for name, c in applicable.items() if _is_required(c, execution, named, wanted)}
    chosen = {n: c for n, c in applicable.items() if everything or n in required or not (named or wanted)}
    spare_s = float("inf") if everything else effort.allowance(required, execution)
    results_by_name, skipped = _run_checks(chosen, execution, required, named | (wanted or set()), spare_s, progress)
    unknown = {name for name in required - named if results_by_name[name].verdict is Verdict.UNKNOWN}
    required -= {name for name in unknown for glob in execution.trace.run.undecidable if fnmatchcase(name, glob)}
    results = [
        replace(results_by_name[name], check=name, required=name in required) for name in sorted(results_by_name)
    ]
    results = [_apply_open_questions(result, execution.trace.run) for result in results]
    if promised:
        results = _require_expected(results, promised)
    if not named:
        results += _unknown_claims(execution.trace.run.claims or ())
    return Result(
        trace=_summarize(execution.trace),
        checks=tuple(results),
        rests_on=_rests_on(execution, results),
        not_checked=_not_checked(applicable, execution, skipped, len(applicable) - len(chosen)),
        ladder=ladder.summary(results),
        broken_assumptions=_broken_assumptions(execution.trace.run, results),
        seconds=time.perf_counter() - started,
        tool=TOOL,
        command=command,
        again=execution.trace.run.command,
    )


def _run_checks(
    applicable: Mapping[str, Check],
    execution: Execution,
    required: set[str],
    asked: set[str],
    spare_s: float,
    progress: Progress | None,
) -> tuple[dict[str, CheckResult], list[str]]:
    """Returns the results by name, and the optional checks that were skipped as too expensive.

    Required checks run first. A check whose result follows from the ladder is not run, unless it is `asked` for.
    spare_s: what the optional checks may cost together, as `effort` estimates it.
    """
    results_by_name: dict[str, CheckResult] = {}
    skipped: list[str] = []
    several = sum(name in ladder.IMPLIES for name in applicable) > 1
    models = ladder.comparable(execution) if several else frozenset()
    interrupted = False
    for done, name in enumerate(sorted(ladder.in_turn(applicable), key=lambda name: name not in required)):
        if progress:
            progress(name, done, len(applicable))
        answer = None if name in asked else ladder.follows(name, results_by_name, models)
        cost = 0.0 if name in required else effort.seconds(name, execution)
        if answer is not None:
            results_by_name[name] = answer
        elif interrupted:
            results_by_name[name] = CheckResult(reasons=(Statement(Why.INTERRUPTED, "interrupted before it began"),))
        elif name not in required and (applicable[name].search or cost > spare_s):
            skipped.append(name)
        else:
            spare_s -= cost
            try:
                results_by_name[name] = _run(applicable[name], execution, name in required)
            except Interrupted as stopped:
                interrupted = True
                results_by_name[name] = stopped.result
            except KeyboardInterrupt:
                interrupted = True
                results_by_name[name] = CheckResult(reasons=(Statement(Why.INTERRUPTED, "interrupted"),))
    for name in models & applicable.keys():
        # A violation of a weaker model violates all stronger ones, however hard those are to decide.
        if name not in results_by_name or results_by_name[name].verdict is Verdict.UNKNOWN:
            answer = ladder.follows(name, results_by_name, models)
            results_by_name |= {name: answer} if answer is not None else {}
    return results_by_name, [name for name in skipped if name not in results_by_name]


def _apply_open_questions(result: CheckResult, run: Run) -> CheckResult:
    """Makes a verdict unknown if it rests on an open question of the mapping. Its violations become suspects."""
    questions = {Verdict.VIOLATED: run.unsure, Verdict.HOLDS: run.unread}.get(result.verdict)
    if not questions:
        return result
    suspects = [f"suspected: {violation.summary}" for violation in result.violations[:1]]
    sentences = (*questions, *suspects) if result.required else ("the mapping has an open question",)
    reasons = tuple(Statement(Why.OPEN_QUESTION, sentence) for sentence in sentences)
    return replace(
        result, violations=(), violations_total=0, suspected=result.violations, certificate=None, implied_by=None,
        remark="", reasons=reasons, tried=("answer the question in the mapping, and delete any line that asks it",),
    )  # fmt: skip


def _is_required(candidate: Check, execution: Execution, named: set[str], expected: frozenset[str] | None) -> bool:
    """The caller's choice comes first, then the run's claims, then the check's own default."""
    if candidate.asked is not None or candidate.name in named:
        return True
    if expected is not None and candidate.family in ladder.FAMILIES:
        return candidate.name in expected
    if named:
        return False
    claims = execution.trace.run.claims
    if claims is not None:
        return any(_is_claimed(candidate.name, claim) for claim in claims)
    return not candidate.measured or candidate.declared(execution)


def _require_expected(results: list[CheckResult], model: str) -> list[CheckResult]:
    """Makes an expected model unknown if nothing examined it. Otherwise correct clocks alone would pass the run."""
    wanted = ladder.expected(model)
    if any(result.check in wanted and result.verdict is not Verdict.NOT_APPLICABLE for result in results):
        return results
    name = min(name for name in wanted if model in (name, name.partition(".")[2]))
    unknown = CheckResult(
        check=name,
        required=True,
        reasons=(Statement(Why.NOTHING_EXAMINED, "it is expected, but the run has no operations that it examines"),),
        tried=("add the clients' logs, with --join", f"tracekit explain {name}"),
    )
    return [*(result for result in results if result.check != name), unknown]


def _unknown_claims(claims: Sequence[str]) -> list[CheckResult]:
    """An unknown result for each claim that names no check, because it is mistyped or from another version."""
    why = Statement(Why.UNKNOWN_CLAIM, "the run claims it, and no check of this tracekit has that name")
    return [
        CheckResult(check=claim, required=True, reasons=(why,))
        for claim in claims
        if not any(_is_claimed(known, claim) for known in check_names())
    ]


def _is_claimed(name: str, claim: str) -> bool:
    return fnmatchcase(name, claim) or name.partition(".")[0] == claim


def _run(candidate: Check, execution: Execution, required: bool) -> CheckResult:
    started = time.perf_counter()
    missing = _unusable_columns(candidate, execution)
    options = execution.options
    if not required:
        options = replace(options, budget_s=min(options.budget_s, effort.SEARCH_S))
    try:
        outcome = CheckResult(reasons=missing) if missing else candidate.run(execution, options)
    except MemoryError as error:  # the other checks may still fit
        sentence = "it takes more memory than there is" + (f": {error}" if str(error) else "")
        outcome = CheckResult(reasons=(Statement(Why.MEMORY, sentence),))
    return replace(outcome, seconds=time.perf_counter() - started)


def _unusable_columns(candidate: Check, execution: Execution) -> tuple[str, ...]:
    """Why the check cannot read what it needs."""
    return tuple(Statement(Why.FIELD_MISSING, why) for name in candidate.columns if (why := execution.unusable(name)))


def _summarize(trace: Trace) -> TraceSummary:
    first = tuple(
        {"place": s.place, "reason": s.reason, "text": s.text, "field": s.field} for s in trace.set_aside.first
    )
    return TraceSummary(
        path=trace.path or "",
        digest=trace.digest,
        events=len(trace),
        processes=trace.processes,
        set_aside=trace.set_aside.count,
        set_aside_counts=trace.set_aside.counts,
        set_aside_first=first,
        title=title(trace),
    )


def title(trace: Trace) -> str:
    """Describes the run in one line: ``raft: 5 nodes, 4 clients, seed 7, async network``."""
    run = trace.run
    invoking = {trace.processes[code] for code in unique(trace.process.compress(trace.is_kind(Kind.INVOKE)))}
    # A client that continues under a new name (c1.2) after an unanswered operation is still client c1.
    clients = len({name if name.rpartition(".")[0] not in invoking else name.rpartition(".")[0] for name in invoking})
    number, what = (run.n, "node") if run.n else (trace.components or len(trace.processes), "process")
    parts = [f"1 {what}" if number == 1 else f"{number} {what}{'es' if what == 'process' else 's'}"]
    if clients:
        parts.append(f"{clients} clients" if clients > 1 else "1 client")
    if run.seed is not None:
        parts.append(f"seed {run.seed}")
    if run.network:
        parts.append(f"{run.network} network")
    subject = run.protocol or run.system
    return (f"{subject}: " if subject else "") + ", ".join(parts)


def _rests_on(execution: Execution, results: Sequence[CheckResult]) -> tuple[str, ...]:
    """What the verdicts assume, each said once."""
    assumptions = [*_assumed_of_recording(execution), *(one for result in results for one in result.rests_on)]
    return tuple(dict.fromkeys(assumptions))


def _assumed_of_recording(execution: Execution) -> Iterator[Statement]:
    trace = execution.trace
    if "vclock" in trace or bool(trace.is_kind(Kind.SEND, Kind.RECEIVE).any()):
        yield Statement(Assumed.ORDER, execution.happens_before.words)
    gaps = execution.derive(Gaps)
    if jumps := len(gaps.rows_after_gap):
        yield Statement(Assumed.COVERAGE, f"gaps in seq, where events were not recorded: {jumps:,}")
    if not (gaps.declared_starts or gaps.declared_ends or gaps.partial):
        yield Statement(Assumed.COVERAGE, f"coverage: the recording is whole{' otherwise' if jumps else ''} (assumed)")
    if not gaps.marked_complete:
        yield Statement(Assumed.COVERAGE, "the file is not marked complete: its end may be missing")
    if repeated := len(execution.program_order.repeated(trace)):
        events = "1 event has" if repeated == 1 else f"{repeated:,} events have"
        yield Statement(Assumed.ORDER, f"{events} the place (process:seq) of another event: taken in file order")
    for phrase in trace.inferred:
        yield phrase if isinstance(phrase, Statement) else Statement(Assumed.READER, phrase)


def _broken_assumptions(run: Run, results: Sequence[CheckResult]) -> tuple[str, ...]:
    """Those that the recorder knew of, and those that the checks found."""
    declared = [Statement(Assumed.FAULTS, phrase) for phrase in run.broken_assumptions]
    return tuple(dict.fromkeys([*declared, *(one for result in results for one in result.broken_assumptions)]))


def _not_checked(
    applicable: Mapping[str, Check], execution: Execution, skipped: Sequence[str], unasked: int
) -> tuple[str, ...]:
    families = {c.family for c in applicable.values()} | {"predicate"}  # predicates need no events of their own
    absent = sorted({name.partition(".")[0] for name in check_names()} - families)
    phrases = [f"{count(unasked, 'other check')} (--all runs them)"] if unasked else []
    phrases += ["liveness"] if not execution.trace.run.quiescent else []
    if absent:
        phrases.append(
            f"{len(absent)} families that have no events here ({', '.join(absent)})"
            if len(absent) > 1
            else f"{absent[0]}, which has no events here"
        )
    for searches, why in ((True, "a search that may take long (NP-hard)"), (False, "much work")):
        names = [name for name in skipped if applicable[name].search is searches]
        if names:
            phrases.append(f"{', '.join(names)}: {why}, so run only where required (--check NAME, --expect MODEL)")
    return tuple(phrases)
