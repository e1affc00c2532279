"""Withdraws the verdicts that depend on a guess about the input, or on lines that were not read.

Logs rarely say all that a check needs to know, so parsers and checks have to guess. A wrong guess
could cause a false alarm or a false pass, but giving up at every guess would decide almost nothing.
So each `Guess` lists the other *readings* (interpretations) that the input points to, and this
module runs the checks again under each. Say that clients read x=5 and y=7, which nobody wrote::

    the guess: the store began with those values   HOLDS
    the other reading: it began empty              VIOLATED
    reported                                       UNKNOWN, with the option that declares each

Had both readings given the same verdict, it would stand, since it is true whichever is right.
Guesses are varied one at a time, and not in combination. A reading that cannot be tried is assumed
to reverse each verdict that it could affect. A verdict also becomes UNKNOWN if:

- it is a pass, and a line that was not understood could be an event that the check reads;
- the *mapping*, which says what a log's lines mean, has an open question that concerns it;
- it is a violation whose lines may have been misread by a *draft*, a mapping that tracekit guessed;
- the input is an *excerpt*, cut from a run to show one violation, and this is any other verdict.

Each `Doubt` can only move a verdict to UNKNOWN, never to HOLDS or VIOLATED. So a needless doubt
loses an answer, but cannot give a wrong one. A withdrawn violation is kept as a suspect. No other
code weighs verdicts in this way.

Below, a *required* check is one that counts toward the run's overall verdict. A *described* log is
one that is read with line templates. A large run is checked in *parts*, and its *sample* is a few
rows that stand for the whole. Read `weigh` first, then `_try_reading` and `_reversals`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from tracekit.base.immutable import amend, immutable
from tracekit.base.statements import Statement, Why, facts_of, has_code
from tracekit.base.words import count, shorten
from tracekit.checks.rules.gaps import Gaps
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.registry import find_check
from tracekit.results import CheckResult, Verdict, Violation
from tracekit.trace.origins.excerpt import Mark
from tracekit.trace.provenance.accounts import DRAFTED, Shape
from tracekit.trace.provenance.guesses import (
    ANY_FIELD,
    PASS,
    RIVALS,
    Alternative,
    Guess,
    guesses_among,
)
from tracekit.trace.run import NOT_READ_BACK, ONLY_CHANGES, SUBJECTS
from tracekit.trace.trace import MAY_BE_TORN, OUTCOME_WORD, Trace
from tracekit.vocabulary.near_misses import misspellings

Judge = Callable[[Execution, Collection[str] | None], Sequence[CheckResult]]
"""Runs the checks that the user asked for, or only those of them that are listed."""

HISTORY_FAMILIES = ("consistency", "session", "isolation", "theory", "watch")
MESSAGE_FAMILIES = ("clock", "channel", "timing", "broadcast", "snapshot")
FAMILIES_READING = {
    **dict.fromkeys(("f", "key", "value", "op", "txn", "history", "replica"), HISTORY_FAMILIES),
    **dict.fromkeys(("message", "peer", "lamport", "vclock", "carried"), MESSAGE_FAMILIES),
    **dict.fromkeys(
        ("time_ns", "true_time_ns"), (*HISTORY_FAMILIES, "clock", "timing", "lock", "request")
    ),
    "commit": ("atomic-commit",),
    "hlc": ("clock",),
    "span": ("request",),
}
"""By field or domain, the families that read it, apart from the family that has the domain's
name."""
IGNORING_VALUES = {
    "smr.command": ("smr.prefix",),
    "raft.entry_digests": (
        "raft.election-safety",
        "raft.one-vote-per-term",
        "raft.term-monotonic",
        "raft.commit-index-monotonic",
    ),
}
"""By field, the checks of its family to which its values make no difference. `lock.token` has none,
because it pairs each release with its grant."""
OPEN_FAMILIES = ("monitor", "predicate")
"""Their checks are the user's own, and may read anything."""

CHECK_READING = {
    "f": "consistency.linearizable",
    "smr.command": "smr.slot-agreement",
    "raft.vote": "raft.one-vote-per-term",
    "raft.role": "raft.election-safety",
    "commit.decision": "atomic-commit.agreement",
    "lock.name": "lock.mutual-exclusion",
    "broadcast.message": "broadcast.integrity",
    "lamport": "clock.lamport",
    "vclock": "clock.vector",
}
"""By field, the check that is undecided if lines with that field were left out."""
ALWAYS_MATTER = ("f", "smr.command", "raft.vote")
"""A line with the words of a call, an applied entry or a vote matters, whatever else its log is
about."""

MAX_EVENTS_TO_TRY = 100_000
"""A larger run is not checked a second time only to give advice."""
MAX_SIFTED = 10_000
"""Among this many violations of a drafted log, one is looked for that is not in doubt."""
MAY_BE_MISREAD = "The log may have been misread"
ONE_CHECK = "check:"
"""Starts a subject of a question that is the name of a check, and not of a field."""
DECIDED = (Verdict.HOLDS, Verdict.VIOLATED)


@immutable
class Doubt:
    """Why one check's verdict does not stand, and the steps that would settle it."""

    result: CheckResult
    reason: Statement
    steps: tuple[str, ...]


def weigh(results: Sequence[CheckResult], execution: Execution, judge: Judge) -> list[CheckResult]:
    """Returns the results, with UNKNOWN in place of each verdict that does not stand.

    If another reading shows a violation of a check that has no result yet, that check is added as
    UNKNOWN.
    """
    trace = execution.trace
    results = [_without_misreadings(result, execution, judge) for result in results]
    results = _without_presumed_outcomes(results, execution, judge)
    doubts = [*_open_questions(results, trace), *_lines_not_understood(results, trace)]
    for guess, scope in _guesses(results, execution):
        affected = [result for result in results if scope is None or result.check in scope]
        for other in guess.alternatives:
            try:
                doubts += _try_reading(affected, scope, guess, other, execution, judge)
            except TracekitError as error:
                if error.code != "TK213":
                    raise
                # A line contradicts the meaning that only this reading gives it.
                doubts += _possible_reversals(_exposed(affected, other, trace), guess, other)

    weighed = apply_doubts(doubts, results)
    if execution.excerpt is not None:
        return _as_excerpt(weighed, execution.excerpt)
    advised = _suggest_complete(list(weighed.values()), execution, judge)
    advised = [_allow_for_jumps(result, advised, trace) for result in advised]
    return [_suggest_meaning(result, execution) for result in advised]


def _try_reading(
    results: Sequence[CheckResult],
    scope: Collection[str] | None,
    guess: Guess,
    other: Alternative,
    execution: Execution,
    judge: Judge,
) -> Iterable[Doubt]:
    """Returns the doubts that one other reading raises, running the checks under it if possible.

    scope: the checks that rest on the guess, or None for all.
    """
    if not other.can_be_tried or not other.fields:
        return _possible_reversals(_exposed(results, other, execution.trace), guess, other)
    if guess.facts.get(RIVALS):
        return _disagreements(results, judge(_under(other, execution), None), guess, other)
    if PASS in other.reverses:
        return _reversals(results, judge(_under(other, execution), scope), guess, other)
    # This reading cannot reverse a pass, so only the other checks need to run again.
    failing = [one for one in results if one.verdict is not Verdict.HOLDS and _is_shown(one)]
    if not failing:
        return ()
    names = {result.check for result in failing}
    return _reversals(failing, judge(_under(other, execution), names), guess, other)


def _without_misreadings(result: CheckResult, execution: Execution, judge: Judge) -> CheckResult:
    """Drops the violations that a draft may have caused by misreading lines.

    If no violation is left, the result becomes UNKNOWN and lists them as suspects.
    """
    trace = execution.trace
    if not result.violations or all(account.reader != DRAFTED for account in trace.accounts):
        return result
    if _is_sample(trace):  # The parts have sifted their violations, whose events it lacks.
        return result
    from tracekit.analysis.verdicts.draft_advice import steps_to_confirm
    from tracekit.analysis.verdicts.draft_suspicions import sift_violations

    def is_read(field: str) -> bool:
        return reads(result.check, (field,))

    def is_confirmed(described: Trace) -> bool:
        other = Execution(described, execution.options)
        again = weigh(judge(other, {result.check}), other, judge)
        return any(one.violations for one in again if one.check == result.check)

    def list_more() -> list[Violation]:
        other = Execution(trace, replace(execution.options, listed=MAX_SIFTED))
        again = (one for one in judge(other, {result.check}) if one.check == result.check)
        return [violation for one in again for violation in one.violations]

    certain, evidence = sift_violations(result, trace, is_read, list_more)
    if not evidence:
        return result
    if certain:
        return replace(result, violations=certain, violations_total=len(certain))
    steps = steps_to_confirm(result.check, execution, is_confirmed) if result.required else ()
    reason = Statement(Why.AMBIGUOUS, f"{MAY_BE_MISREAD}: {evidence}.")
    return _withdraw(result, Doubt(result, reason, steps))


def _without_presumed_outcomes(
    results: Sequence[CheckResult], execution: Execution, judge: Judge
) -> Sequence[CheckResult]:
    """Drops the violations that depend on a guess of whether an operation succeeded.

    The violated checks run again with each doubtful outcome treated as unknown.
    """
    violated = [result for result in results if result.verdict is Verdict.VIOLATED]
    if not violated or OUTCOME_WORD not in execution.trace.whole:
        return results
    from tracekit.analysis.verdicts.outcomes import guess_outcomes

    guess = guess_outcomes(execution)
    if guess is None:
        return results
    (other,) = guess.alternatives
    if not other.can_be_tried:
        return weigh_against(results, None, guess)
    otherwise = judge(_under(other, execution), {result.check for result in violated})
    certain = {one.check: one for one in otherwise if one.verdict is Verdict.VIOLATED}
    doubts = _reversals(violated, otherwise, guess, other)
    return list(apply_doubts(doubts, [certain.get(one.check, one) for one in results]).values())


def weigh_against(
    results: Sequence[CheckResult], otherwise: Sequence[CheckResult] | None, guess: Guess
) -> list[CheckResult]:
    """Weighs results against those under a guess's only alternative.

    otherwise: the results under that alternative, or None if it could not be tried.
    """
    (other,) = guess.alternatives
    if otherwise is None:
        readers = [result for result in results if reads(result.check, other.fields)]
        doubts = _possible_reversals(
            [result for result in readers if result.verdict in DECIDED], guess, other
        )
    else:
        doubts = _reversals(results, otherwise, guess, other)
    return list(apply_doubts(doubts, results).values())


def apply_doubts(doubts: Iterable[Doubt], results: Sequence[CheckResult]) -> dict[str, CheckResult]:
    """Returns the results by name, with UNKNOWN in place of each verdict that is in doubt."""
    weighed = {result.check: result for result in results}
    for doubt in doubts:
        weighed[doubt.result.check] = _withdraw(
            weighed.get(doubt.result.check, doubt.result), doubt
        )
    return weighed


def require_shown(results: Sequence[CheckResult], execution: Execution) -> list[CheckResult]:
    """Adds an UNKNOWN for each subject that a drafted log shows, if no required check reads it.

    Otherwise whatever a draft cannot read would stop being required, and the rest of the run would
    pass for it.
    """
    by_name = {result.check: result for result in results}
    deciding = [
        result.check
        for result in results
        if result.required and result.verdict is not Verdict.NOT_APPLICABLE
    ]
    for field, name in CHECK_READING.items():
        result = amend(
            by_name[name] if name in by_name else CheckResult(check=name),
            required=True,
            applicable=True,
        )
        doubts = (
            [] if name in deciding else list(_unreadable_clocks(result, field, execution.trace))
        )
        if not any(reads(check, (field,)) for check in deciding):
            doubts += _left_out(result, field, execution.trace)
        for doubt in doubts:
            result = by_name[name] = _suggest_meaning(_withdraw(result, doubt), execution)
    return list(by_name.values())


def _unreadable_clocks(result: CheckResult, field: str, trace: Trace) -> Iterator[Doubt]:
    """Yields a doubt if a log records a logical clock, but none of its timestamps could be read."""
    skipped = next((entry for entry in trace.set_aside.first if entry.field == field), None)
    if skipped and field in ("lamport", "vclock") and field not in trace and not trace.run.claims:
        reason = Statement(
            Why.INPUT_SKIPPED,
            f"no `{field}` could be read (first: {skipped.place_with_value}, {skipped.reason})",
        )
        yield Doubt(
            result,
            reason,
            ("record the timestamps as integers, or choose other checks with --check",),
        )


def _left_out(result: CheckResult, field: str, trace: Trace) -> Iterator[Doubt]:
    """Yields why a drafted log may have recorded a field in lines that were not understood."""
    for guess in guesses_among(trace.inferred):
        others = [
            other
            for other in guess.alternatives
            if other.fields == (field,) and other.reverses == (PASS,)
        ]
        yield from (_ambiguity(result, guess, other, "it may be violated.") for other in others)
    drafted = [account for account in trace.accounts if account.reader == DRAFTED]
    shapes = [shape for account in drafted for shape in account.shapes if field in shape.fields]
    if shapes and field in ALWAYS_MATTER:
        yield _not_understood(result, shapes, trace)


def _as_excerpt(results: Mapping[str, CheckResult], mark: Mark) -> list[CheckResult]:
    """Keeps only the violation that an excerpt was made for.

    Removing events may have caused or hidden any other.
    """
    own = results.get(mark.check, CheckResult(check=mark.check))
    shown = [
        one
        for one in own.violations
        if (one.anomaly, one.culprit or "") == (mark.anomaly, mark.event)
    ]
    why = Statement(
        Why.EVENTS_MISSING, f"this is an excerpt, which can show only one violation of {mark.check}"
    )
    steps = (*mark.needs, "analyze the original run")

    def undecided(result: CheckResult) -> CheckResult:
        return CheckResult(
            check=result.check, required=result.required, reasons=(why,), tried=steps
        )

    if shown:  # Its damage, and what else would explain it, depend on events that were left out.
        violation = replace(shown[0], damage="", unless="")
        own = replace(
            own,
            violations=(violation,),
            violations_total=1,
            reasons=(),
            suspected=(),
            facts={},
            remark="",
        )
    else:
        own = replace(
            undecided(own),
            reasons=(why.reworded(f"{why}, and it does not appear with these settings"),),
        )

    others = [
        undecided(result)
        for name, result in results.items()
        if name != mark.check and result.required
    ]
    return [replace(own, required=True, broken_assumptions=()), *others]


def _suggest_complete(
    results: list[CheckResult], execution: Execution, judge: Judge
) -> list[CheckResult]:
    """Names ``--complete`` for the required checks that it would settle.

    It is tried first, so the advice is true.
    """
    unknown = [
        result for result in results if result.required and result.verdict is Verdict.UNKNOWN
    ]
    names = {
        result.check
        for result in unknown
        if has_code(result.reasons, Why.EVENTS_MISSING) and not result.tried
    }
    if not names or len(execution.trace) > MAX_EVENTS_TO_TRY or execution.derive(Gaps).declared_all:
        return results
    if _shows_losses(execution):
        return results

    complete = Execution(execution.trace.declaring(True, None), execution.options)
    settled = {result.check for result in judge(complete, names) if result.verdict in DECIDED}
    coverage = "templates describe" if execution.trace.run.is_described else "files contain"
    step = f"--complete, if the {coverage} every event of the run"
    return [
        replace(result, tried=(step,)) if result.check in settled else result for result in results
    ]


def _allow_for_jumps(
    result: CheckResult, results: Sequence[CheckResult], trace: Trace
) -> CheckResult:
    """Adds advice to a check that is undecided because replicas skip or repeat commands.

    Unlogged restarts or snapshots would explain that, so it suggests the checks that allow them.
    """
    if not result.required or not any(facts_of(why).get("jumps") for why in result.reasons):
        return result
    others = {one.check for one in results if one.required and not _examined_nothing(one)}
    if trace.outline:  # A part has only some of the results.
        others |= set(filter(find_check, trace.run.claims or ())) - set(trace.run.undecidable)
    names = sorted((others | {"smr.slot-agreement"}) - {result.check})
    options = " ".join(f"--check {name}" for name in names)
    steps = [f"{options}, if replicas restart or install snapshots without logging it"]
    for step in result.tried:
        is_complete = step.startswith("--complete")
        steps.append(f"{step}, including each restart and snapshot" if is_complete else step)
    return replace(result, tried=tuple(steps))


def _suggest_meaning(result: CheckResult, execution: Execution) -> CheckResult:
    """Adds advice on ``--line`` to a required check that a drafted log leaves undecided."""
    is_drafted = any(account.reader == DRAFTED for account in execution.trace.accounts)
    if not is_drafted or not result.required or result.verdict is not Verdict.UNKNOWN:
        return result
    from tracekit.analysis.verdicts.draft_advice import with_line_advice

    return with_line_advice(result, execution)


def _shows_losses(execution: Execution) -> bool:
    """Whether the input itself says that the run is not complete.

    A draft may have missed events in any other line.
    """
    accounts = execution.trace.accounts
    is_drafted_in_part = any(
        account.reader == DRAFTED and account.not_understood for account in accounts
    )
    return is_drafted_in_part or any(
        shape.fields for account in accounts for shape in account.shapes
    )


def guesses_of_run(execution: Execution) -> list[Guess]:
    """The guesses that all checks rest on.

    These are the readers' guesses, and the guess that near misses of known names mean nothing.
    """
    misspelled = execution.derive(_misspellings)
    return [
        *guesses_among(execution.trace.inferred),
        *filter(None, [misspelled, execution.derive(_whole_lines)]),
    ]


def _whole_lines(execution: Execution) -> Guess | None:
    """Returns the guess that a last line without a line feed was not cut short, if there is one.

    In a large run, the part that has the line tries its completions. The run's sample cannot.
    """
    trace = execution.trace
    if _is_sample(trace) or MAY_BE_TORN not in trace:
        return None
    from tracekit.trace.damage.torn import guess_whole_lines

    return guess_whole_lines(trace)


def _is_sample(trace: Trace) -> bool:
    return trace.outline is not None and trace.process is trace.outline.sample.process


def _misspellings(execution: Execution) -> Guess | None:
    """Returns the guess that near misses of known names mean nothing, if there are any.

    A part needs none, because it already has its run's guess in `Trace.inferred`.
    """
    return None if execution.trace.outline else misspellings(execution.trace)


def reads(check: str, fields: Collection[str]) -> bool:
    """Whether a check may read one of the fields."""
    family = check.partition(".")[0]
    domains = {field.partition(".")[0] for field in fields}
    if ANY_FIELD in domains or family in domains or (domains and family in OPEN_FAMILIES):
        return True
    return any(family in FAMILIES_READING.get(domain, ()) for domain in domains)


def _concerns(check: str, subjects: Collection[str], trace: Trace) -> bool:
    """Whether a doubt about some fields, domains or checks may change a check's verdict."""
    if ONE_CHECK + check in subjects:
        return True
    if trace.run.is_described:  # A draft's doubt may also mean that such events are missing.
        subjects = [name for name in subjects if check not in IGNORING_VALUES.get(name, ())]
    return reads(check, subjects)


def _withdraw(result: CheckResult, doubt: Doubt) -> CheckResult:
    """Makes a result UNKNOWN. Its violations become suspects."""
    suspects = [
        doubt.reason.reworded(f"suspected: {violation.summary}")
        for violation in result.violations[:1]
    ]
    return replace(
        result,
        required=result.required or doubt.result.required,
        reasons=tuple(dict.fromkeys([*result.reasons, doubt.reason, *suspects])),
        tried=tuple(dict.fromkeys([*result.tried, *doubt.steps])),
        suspected=result.violations or result.suspected,
        violations=(),
        violations_total=0,
        certificate=None,
        implied_by=None,
        remark="",
    )


def _open_questions(results: Sequence[CheckResult], trace: Trace) -> Iterator[Doubt]:
    """Yields a doubt for each open question of the mapping and each result that it concerns.

    Questions in `unsure` put violations in doubt, and those in `unread` put passes in doubt. A
    question in both is also the likely reason why a required check is undecided.
    """
    run = trace.run
    steps = ("answer the question in the mapping, and delete any line that asks it",)
    if ONLY_CHANGES in run.other:  # State lines have no mapping.
        steps = ("correct that, and run the test again",)
    both = [question for question in run.unsure if question in run.unread]
    for result in results:
        at_stake = {Verdict.VIOLATED: run.unsure, Verdict.HOLDS: run.unread, Verdict.UNKNOWN: both}
        for question in at_stake.get(result.verdict, ()) if _is_shown(result) else ():
            if not _concerns(result.check, facts_of(question).get(SUBJECTS, (ANY_FIELD,)), trace):
                continue
            if question.startswith(NOT_READ_BACK):
                step = (
                    "record again, and let it finish; if the servers need longer to recover, "
                    "raise --settle"
                )
                yield Doubt(result, Statement(Why.NOT_SETTLED, question), (step,))
                continue
            sentence = question if result.required else "the mapping has an open question"
            yield Doubt(result, Statement(Why.OPEN_QUESTION, sentence), steps)


def _is_shown(result: CheckResult) -> bool:
    """Whether the output explains this result. It says little about undecided optional checks."""
    return result.required or result.verdict in DECIDED


def _lines_not_understood(results: Sequence[CheckResult], trace: Trace) -> Iterator[Doubt]:
    """Yields a doubt for each pass that a line which was not understood could overturn.

    A required check that is already undecided over skipped input gets one too, to name the lines.
    """
    suspicious = [shape for account in trace.accounts for shape in account.shapes if shape.fields]
    for result in results:
        shapes = [shape for shape in suspicious if reads(result.check, shape.fields)]
        if shapes and (
            result.verdict is Verdict.HOLDS or (result.required and _waits_for_input(result))
        ):
            yield _not_understood(result, shapes, trace)


def _not_understood(result: CheckResult, shapes: Sequence[Shape], trace: Trace) -> Doubt:
    first = shapes[0]
    total = sum(shape.count for shape in shapes)
    sentence = (
        f"{count(total, 'line')} that tracekit did not understand may record what this check "
        f"reads, such as {first.place}: {shorten(first.example)}"
    )
    reason = Statement(Why.INPUT_SKIPPED, sentence)
    if first.dismiss:
        return Doubt(
            result, reason, (f"map such lines, or ignore them in the mapping: {first.dismiss}",)
        )

    account = next(account for account in trace.accounts if first in account.shapes)
    reader = account.reader
    if account.is_described:
        # A template for a part of a described line would also hide the whole lines after it.
        place = "last" if first.breaks_at else "first"
        step = (
            "repair such lines, or give them a template, with {name...} for a value of several "
            f"words; if they do not matter, put it {place}, with => ignore"
        )
        return Doubt(result, reason, (step,))

    is_mapped = reader == DRAFTED or reader.endswith(".toml")
    return Doubt(
        result,
        reason,
        ("give such lines a meaning in the mapping, or repair them",) if is_mapped else (),
    )


def _waits_for_input(result: CheckResult) -> bool:
    return result.verdict is Verdict.UNKNOWN and has_code(result.reasons, Why.INPUT_SKIPPED)


def _guesses(
    results: Sequence[CheckResult], execution: Execution
) -> list[tuple[Guess, set[str] | None]]:
    """Each guess that has alternatives, with the checks that rest on it.

    None stands for all checks.
    """
    of_checks: dict[Guess, set[str]] = {}
    for result in results:
        dependents = {other.check for other in results if other.implied_by == result.check}
        for guess in guesses_among(result.rests_on):
            if guess.alternatives and result.verdict in DECIDED:
                of_checks.setdefault(guess, set()).update({result.check}, dependents)
    return [
        *((guess, None) for guess in guesses_of_run(execution) if guess.alternatives),
        *of_checks.items(),
    ]


def _under(reading: Alternative, execution: Execution) -> Execution:
    """Returns the execution as another reading has it."""
    trace = reading.reread() if reading.reread else execution.trace
    return Execution(trace, replace(execution.options, **reading.options))


def _reversals(
    chosen: Sequence[CheckResult],
    otherwise: Sequence[CheckResult],
    guess: Guess,
    other: Alternative,
) -> Iterator[Doubt]:
    """Yields a doubt for each check whose verdict changes under the other reading.

    A required check that only the other reading decides stays UNKNOWN, but gets a doubt too, which
    tells the user what to declare.

    chosen, otherwise: the results under the guess and under the other reading.
    """
    unpaired = {result.check: result for result in otherwise}
    examined = [result for result in chosen if result.verdict is not Verdict.NOT_APPLICABLE]
    for original in examined:
        rerun = unpaired.pop(original.check, CheckResult(applicable=False))
        settles = (
            original.verdict is Verdict.UNKNOWN and original.required and rerun.verdict in DECIDED
        )
        if settles or (original.verdict in other.reverses and _is_reversed(original, rerun)):
            yield _ambiguity(original, guess, other, _outcome(rerun))
        elif (
            original.verdict is Verdict.UNKNOWN
            and rerun.required
            and rerun.verdict is Verdict.VIOLATED
        ):
            # It was excused for lack of evidence, but the other reading has the evidence.
            yield _ambiguity(replace(original, required=True), guess, other, _outcome(rerun))

    if PASS not in other.reverses:
        return

    # The remaining checks have events only under the other reading. The worst of them speaks for
    # all.
    at_stake = [Verdict.VIOLATED, Verdict.UNKNOWN]
    if not any(result.required for result in examined):
        # There is no pass to lose, but the user learns what would give one.
        at_stake.append(Verdict.HOLDS)
    new_checks = [
        rerun for rerun in unpaired.values() if rerun.required and not _examined_nothing(rerun)
    ]
    for verdict in at_stake:
        worst = next((rerun for rerun in new_checks if rerun.verdict is verdict), None)
        if worst is not None:
            yield _ambiguity(
                CheckResult(check=worst.check, required=True), guess, other, _outcome(worst)
            )
            return


def _disagreements(
    chosen: Sequence[CheckResult],
    otherwise: Sequence[CheckResult],
    guess: Guess,
    other: Alternative,
) -> Iterator[Doubt]:
    """Yields doubts if the run passes under one reading and fails under the other.

    This is for readings that lead to different checks, whose results cannot be paired by name. So
    the worst verdict of each is compared. Results that both share, such as those of the run's other
    logs, are left out.
    """
    firsts = _only_in(chosen, otherwise)
    seconds = _only_in(otherwise, chosen)
    first = _worst(firsts)
    second = _worst(seconds)
    if first is None or second is None:
        return
    if {first.verdict, second.verdict} == {*DECIDED}:
        outcome = f"{second.check} {_outcome(second).removeprefix('it ')}"
        yield from (
            _ambiguity(result, guess, other, outcome)
            for result in firsts
            if result.verdict is first.verdict
        )


def _only_in(results: Sequence[CheckResult], others: Sequence[CheckResult]) -> list[CheckResult]:
    """The required results that the other reading does not repeat."""
    repeated = {(other.check, other.verdict) for other in others}
    return [
        result
        for result in results
        if result.required and (result.check, result.verdict) not in repeated
    ]


def _worst(results: Sequence[CheckResult]) -> CheckResult | None:
    ranks = (Verdict.VIOLATED, Verdict.UNKNOWN, Verdict.HOLDS)
    return next(
        (result for verdict in ranks for result in results if result.verdict is verdict), None
    )


def _is_reversed(first: CheckResult, second: CheckResult) -> bool:
    """Whether the second result takes away the first one's verdict.

    A pass stands if the other reading leaves the check nothing to examine.
    """
    if second.verdict is first.verdict:
        return False
    return first.verdict is Verdict.VIOLATED or not _examined_nothing(second)


def _examined_nothing(result: CheckResult) -> bool:
    return result.verdict not in DECIDED and (
        not result.reasons or has_code(result.reasons, Why.NOTHING_EXAMINED)
    )


def _outcome(result: CheckResult) -> str:
    if result.verdict is Verdict.HOLDS:
        return "it holds."
    if result.verdict is not Verdict.VIOLATED:
        return "it cannot be decided."
    if result.violations:
        return f"it is violated: {result.violations[0].summary}"
    return "it is violated."


def _exposed(results: Sequence[CheckResult], other: Alternative, trace: Trace) -> list[CheckResult]:
    """Returns the results that a reading which cannot be tried may change."""
    # A field that the run lacks may bring checks of its own, so nothing passes without it.
    adds_field = trace.run.is_described and any(name not in trace.whole for name in other.fields)
    return [
        result
        for result in results
        if _concerns(result.check, other.fields, trace)
        or (adds_field and result.verdict is Verdict.HOLDS)
    ]


def _possible_reversals(
    results: Sequence[CheckResult], guess: Guess, other: Alternative
) -> Iterator[Doubt]:
    """Yields a doubt for each verdict that a reading might change, without trying that reading."""
    for result in results:
        if (
            result.verdict is Verdict.UNKNOWN
            and result.required
            and len(other.reverses) == len(DECIDED)
        ):
            outcome = "it may be decided."
        elif result.verdict in other.reverses:
            outcome = "it may be violated." if result.verdict is Verdict.HOLDS else "it may hold."
        else:
            continue
        yield _ambiguity(result, guess, other, outcome)


def _ambiguity(result: CheckResult, guess: Guess, other: Alternative, outcome: str) -> Doubt:
    """Spells out both readings, and the option that chooses each."""
    sentence = (
        f"The verdict depends on a guess: {guess.chosen}. But {other.evidence}. "
        f"If {other.reading}, {outcome}"
    )
    otherwise = "if not" if len(guess.alternatives) == 1 else f"if {other.reading}"
    steps = (f"if the guess is right: {guess.declare}", f"{otherwise}: {other.declare}")
    return Doubt(
        result,
        Statement(Why.AMBIGUOUS, sentence),
        (other.declare,) if other.declare == guess.declare else steps,
    )
