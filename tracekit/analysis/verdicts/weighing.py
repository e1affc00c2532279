"""Withdraws the verdicts that depend on a guess about the input, or on lines that were not read.

Logs rarely say all that a check needs to know, so parsers and checks have to guess. A wrong guess
could cause a false alarm or a false pass, but giving up at every guess would decide almost nothing.
So each `Guess` lists the other *readings* (interpretations) that the input points to, and the
checks are run again under each. Say that clients read x=5 and y=7, which nobody wrote::

    the guess: the store began with those values   HOLDS
    the other reading: it began empty              VIOLATED
    reported                                       UNKNOWN, with the option that declares each

Had both readings given the same verdict, it would stand, since it is true whichever is right.
Guesses are varied one at a time, and not in combination. A reading that cannot be tried is assumed
to reverse each verdict that it could affect. A verdict also becomes UNKNOWN if:

- it is a pass, and a line that was not understood could be an event that the check reads;
- the *mapping*, which says what a log's lines mean, has an open question that concerns it;
- it is a violation whose lines may have been misread by a *draft*, a mapping that tracekit guessed;
- it is a violation that needs the events of several tests, which may each have their own servers;
- the input is an *excerpt*, cut from a run to show one violation, and this is any other verdict.

Each `Doubt` can only move a verdict to UNKNOWN, never to HOLDS or VIOLATED. So a needless doubt
loses an answer, but cannot give a wrong one. A withdrawn violation is kept as a suspect. No other
code weighs verdicts in this way.

Below, a *required* check is one that counts toward the run's overall verdict. A *described* log is
one that is read with line templates. A large run is checked in *parts*, and its *sample* is a few
rows that stand for the whole. Read `weigh` first, then `readings.py`. The modules that a plain pass
does not need are imported late, to keep start-up short.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from tracekit.analysis.verdicts.doubts import (
    DECIDED,
    Doubt,
    Judge,
    ambiguity,
    apply_doubts,
    can_do_without,
    concerns,
    is_shown,
    reads,
    withdraw,
)
from tracekit.base.immutable import amend
from tracekit.base.statements import (
    Key,
    Statement,
    Why,
    facts_of,
    has_code,
    key_of,
    plain_of,
)
from tracekit.base.words import count
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict, Violation
from tracekit.trace.origins.excerpt import Mark
from tracekit.trace.provenance.accounts import DRAFTED, NEW_KIND, Shape, proposals_of
from tracekit.trace.provenance.guesses import ANY_FIELD, PASS, Guess, guesses_among
from tracekit.trace.run import SUBJECTS
from tracekit.trace.trace import MAY_BE_TORN, OUTCOME_WORD, TIME_IS, Trace, is_converted
from tracekit.vocabulary.near_misses import misspellings
lazy from tracekit.analysis.causes import FAMILIES
lazy from tracekit.analysis.causes.two_reads import blame_other_read
lazy from tracekit.analysis.verdicts.advice import advise
lazy from tracekit.analysis.verdicts.call_times import guess_ends
lazy from tracekit.analysis.verdicts.draft_advice import describe_guess
lazy from tracekit.analysis.verdicts.draft_suspicions import sift_violations
lazy from tracekit.analysis.verdicts.readings import try_alternatives, without_presumed_outcomes
lazy from tracekit.analysis.verdicts.single_tests import judge_single_tests
lazy from tracekit.english.headers import shorten_line
lazy from tracekit.trace.damage.torn import guess_whole_lines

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
MAX_SIFTED = 10_000
"""Among this many violations of a drafted log, one is looked for that is not in doubt."""


def weigh(
    results: Sequence[CheckResult], execution: Execution, judge: Judge, named: Collection[str] = ()
) -> list[CheckResult]:
    """Returns the results, with UNKNOWN in place of each verdict that does not stand.

    If another reading shows a violation of a check that has no result yet, that check is added as
    UNKNOWN.

    named: the checks that the user has named in full.
    """
    trace = execution.trace
    if trace.run.marks.has_several_tests:
        results, judge = judge_single_tests(results, execution, judge)
    results = [_without_misreadings(result, execution, judge) for result in results]
    if OUTCOME_WORD in trace.whole:
        results = without_presumed_outcomes(results, execution, judge)

    doubts = [
        *_open_questions(results, trace, named),
        *_lines_not_understood(results, trace, named),
    ]
    for guess, scope in _guesses(results, execution):
        if guess.declare.removeprefix("--check ") in named:
            continue
        doubts += try_alternatives(results, scope, guess, execution, judge)

    weighed = apply_doubts(doubts, results)
    if execution.excerpt is not None:
        return _as_excerpt(weighed, execution.excerpt, execution)
    results = list(weighed.values())
    if all(result.verdict is Verdict.HOLDS for result in results if result.required):
        return results
    return advise(results, execution, judge)


def _without_misreadings(result: CheckResult, execution: Execution, judge: Judge) -> CheckResult:
    """Drops the violations that a draft may have caused by misreading lines.

    If no violation is left, the result becomes UNKNOWN and lists them as suspects.
    """
    trace = execution.trace
    if not result.violations or all(account.reader != DRAFTED for account in trace.accounts):
        return result
    if _is_sample(trace):  # The parts have sifted their violations, whose events it lacks.
        return result

    def is_read(field: str) -> bool:
        return reads(result.check, (field,))

    def list_more() -> list[Violation]:
        other = Execution(trace, replace(execution.options, listed=MAX_SIFTED))
        again = (one for one in judge(other, {result.check}) if one.check == result.check)
        return [violation for one in again for violation in one.violations]

    certain, evidence = sift_violations(result, trace, is_read, list_more)
    if certain:
        described = (replace(one, guess=describe_guess(one, trace, is_read)) for one in certain)
        total = len(certain) if evidence else result.violations_total
        return replace(result, violations=tuple(described), violations_total=total)
    if not evidence:
        return result
    steps = (f"check those lines in {_name_mapping(trace)}, then delete its line `drafted = true`",)
    quote = f": {evidence}"
    reason = Statement(
        Why.AMBIGUOUS, f"The log may have been misread{quote}.", key=Key.MISREAD, quoted=(quote,)
    )
    return withdraw(result, Doubt(result, reason, steps))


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
            result = by_name[name] = withdraw(result, doubt)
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
        yield from (ambiguity(result, guess, other, "it may be violated.") for other in others)
    drafted = [account for account in trace.accounts if account.reader == DRAFTED]
    shapes = [shape for account in drafted for shape in account.shapes if field in shape.fields]
    if shapes and field in ALWAYS_MATTER:
        yield _not_understood(result, shapes, trace)


def _as_excerpt(
    results: Mapping[str, CheckResult], mark: Mark, execution: Execution
) -> list[CheckResult]:
    """Keeps only the violation that an excerpt was made for.

    Removing events may have caused or hidden any other.
    """
    own = results.get(mark.check, CheckResult(check=mark.check))
    alike = [one for one in own.violations if one.anomaly == mark.anomaly]
    shown = [one for one in alike if (one.culprit or "") == mark.event]
    if not shown and mark.check.startswith(FAMILIES):
        # The servers' events, which are left out, may have shown that another read was stale.
        blamed = (blame_other_read(one, execution) for one in alike)
        shown = [one for one in blamed if one and one.culprit == mark.event]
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
    return guess_whole_lines(trace)


def _is_sample(trace: Trace) -> bool:
    return trace.outline is not None and trace.process is trace.outline.sample.process


def _misspellings(execution: Execution) -> Guess | None:
    """Returns the guess that near misses of known names mean nothing, if there are any.

    A part needs none, because it already has its run's guess in `Trace.inferred`.
    """
    return None if execution.trace.outline else misspellings(execution.trace)


def _open_questions(
    results: Sequence[CheckResult], trace: Trace, named: Collection[str]
) -> Iterator[Doubt]:
    """Yields a doubt for each open question of the mapping and each result that it concerns.

    Questions in `unsure` put violations in doubt, and those in `unread` put passes in doubt. A
    question in both is also the likely reason why a required check is undecided.
    """
    run = trace.run
    steps = (f"answer the question in {_name_mapping(trace)}, and delete any line that asks it",)
    if run.marks.has_only_changes:  # State lines have no mapping.
        steps = ("correct that, and run the test again",)
    elif run.seed is not None and run.protocol:  # Nor do simulated runs.
        steps = ("search again, for longer or with other faults",)
    elif is_converted(trace):
        steps = ("analyze the original logs, or settle that and convert them again",)
    both = [question for question in run.unsure if question in run.unread]
    for result in results:
        at_stake = {Verdict.VIOLATED: run.unsure, Verdict.HOLDS: run.unread, Verdict.UNKNOWN: both}
        for question in at_stake.get(result.verdict, ()) if is_shown(result) else ():
            subjects = facts_of(question).get(SUBJECTS, (ANY_FIELD,))
            if not concerns(result.check, subjects, trace):
                continue
            if result.check in named and can_do_without(result.check, subjects):
                continue
            if key_of(question) == Key.NOT_READ_BACK:
                step = (
                    "record again, and let it finish; if the servers need longer to recover, "
                    "raise --settle"
                )
                yield Doubt(result, Statement(Why.NOT_SETTLED, question), (step,))
                continue
            sentence = question if result.required else "the mapping has an open question"
            reason = Statement(Why.OPEN_QUESTION, sentence, plain=plain_of(sentence))
            yield Doubt(result, reason, steps)


def _name_mapping(trace: Trace) -> str:
    return "the mapping that --accept saves" if proposals_of(trace.accounts) else "the mapping"


def _lines_not_understood(
    results: Sequence[CheckResult], trace: Trace, named: Collection[str]
) -> Iterator[Doubt]:
    """Yields a doubt for each pass that a line which was not understood could overturn.

    A required check that is already undecided over skipped input gets one too, to name the lines.
    """
    suspicious = [shape for account in trace.accounts for shape in account.shapes if shape.fields]
    for result in results:
        shapes = [shape for shape in suspicious if reads(result.check, shape.fields)]
        if result.check in named:
            shapes = [
                one
                for one in shapes
                if not (one.is_stray and can_do_without(result.check, one.fields))
            ]
        if shapes and (
            result.verdict is Verdict.HOLDS or (result.required and _waits_for_input(result))
        ):
            yield _not_understood(result, shapes, trace)


def _not_understood(result: CheckResult, shapes: Sequence[Shape], trace: Trace) -> Doubt:
    first = shapes[0]
    total = sum(shape.count for shape in shapes)
    quote = f": {shorten_line(first.quote or first.example)}" if first.example else ""
    sentence = (
        f"{count(total, 'line')} that tracekit did not understand may record what this check "
        f"reads, such as {first.place}{quote}"
    )
    reason = Statement(Why.INPUT_SKIPPED, sentence, quotes=(total, first.place), quoted=(quote,))
    if first.dismiss:
        return Doubt(
            result, reason, (f"map such lines, or ignore them in the mapping: {first.dismiss}",)
        )

    if first.is_stray:
        step = (
            "give such lines a template, as in --line 'TEXT => VERB'; "
            "if they do not matter, add --line 'TEXT => ignore'"
        )
        return Doubt(result, reason, (step,))

    account = next(account for account in trace.accounts if first in account.shapes)
    if account.unit in ("file", "folder"):
        return Doubt(result, reason, ("add the logs that are missing, or record the run again",))
    if NEW_KIND in trace.set_aside.counts:
        return Doubt(result, reason, ("add an entry for such rows to the mapping, with a verb",))
    if account.is_described:
        # A template for a part of a described line would also hide the whole lines after it.
        place = "last" if first.breaks_at else "first"
        step = (
            "repair such lines if they are torn; if not, give them a template, as in "
            "--line 'TEXT => VERB', with {name...} for several words; if they do not matter, "
            f"put it {place}, with => ignore"
        )
        return Doubt(result, reason, (step,))

    step = "repair such lines, or log each in a single write; if they are whole, map them"
    return Doubt(result, reason, (step,) if account.is_mapped else ())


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
    violated = {result.check for result in results if result.verdict is Verdict.VIOLATED}
    if violated and TIME_IS in execution.trace and not _is_sample(execution.trace):
        of_checks |= dict.fromkeys(guess_ends(execution), violated)
    return [
        *((guess, None) for guess in guesses_of_run(execution) if guess.alternatives),
        *of_checks.items(),
    ]
