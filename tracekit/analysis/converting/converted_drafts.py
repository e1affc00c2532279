"""Keeps a suspicion from turning into a violation when a drafted log is converted.

Whether a draft has misread a violation's lines is decided on their text, which a converted file
does not have. So it is decided before, and stored as an open question. The same goes for whether a
violation depends on taking all calls of a file for those of one client, or their starts for ends.
"""

from collections.abc import Iterable
from dataclasses import replace

from tracekit.analysis.verdicts.doubts import ONE_CHECK, fork_of
from tracekit.analysis.verdicts.draft_suspicions import drafts_of
from tracekit.analysis.whole import analyze
from tracekit.base.statements import Key, Why, code_of, key_of
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.guesses import guesses_among
from tracekit.trace.run import about_subjects
from tracekit.trace.trace import LABEL, Trace, without_columns

NAME_CLIENTS = "To resolve this, convert again with --line '* => process={COLUMN}'"
QUESTIONS = {
    Key.TIED_CALLS: (
        f"Some calls have equal times, and nothing shows that one client made them. {NAME_CLIENTS}"
    ),
    Key.ONE_CLIENT: (
        f"All calls were taken for one client's, but several may have made them. {NAME_CLIENTS}"
    ),
    Key.STRAY_LINES: (
        "Some lines that match no template may explain a violation. "
        "To resolve this, give them a template or => ignore, and convert again"
    ),
    Key.UNREAD_PARTS: (
        "A part of the lines that no template reads may decide. "
        "To resolve this, analyze the logs, follow the advice, and convert again"
    ),
    Key.ONLY_STARTS: (
        "The start of each call was taken for its end, because no column says when it ended. "
        "To resolve this, log when each call ends too"
    ),
}
"""The question that each of these guesses leaves, if a violation depends on it."""


def with_suspicions(trace: Trace) -> tuple[Trace, list[str]]:
    """Returns the trace with a question for each misreading that may decide, and the questions."""
    drafts = drafts_of(trace)
    may_misread = any(
        one.layout.templates or one.layout.pattern or one.suspicions for one in drafts
    )
    by_guess = {
        guess.chosen: question
        for key, question in QUESTIONS.items()
        for guess in guesses_among(trace.inferred)
        if key_of(guess) == key
    }
    if not may_misread and not by_guess:
        return without_labels(trace), []
    result = analyze(trace)
    suspects: dict[str, set[str]] = {}
    blocks_pass = set()
    for check in result.checks:
        for reason in check.reasons:
            fork = fork_of(reason)
            if key_of(reason) == Key.MISREAD:
                question = f"{reason} To resolve this, convert again with --line"
            elif fork and fork.chosen in by_guess:
                question = by_guess[fork.chosen]
                if fork.verdict_if_not == Verdict.HOLDS:
                    blocks_pass.add(question)
            else:
                continue
            suspects.setdefault(question, set()).add(ONE_CHECK + check.check)

    # Other options may run other checks on the misread lines, so only plain violations are spared.
    has_plain = any(check.violations for check in result.checks)
    questions = [
        about_subjects(question, checks if has_plain else ())
        for question, checks in suspects.items()
    ]
    new = [question for question in questions if question not in trace.run.unsure]
    unread = (*trace.run.unread, *(question for question in new if question in blocks_pass))
    run = replace(trace.run, unsure=(*trace.run.unsure, *new), unread=unread)
    inferred = tuple(one for one in trace.inferred if key_of(one) not in QUESTIONS)
    return without_labels(replace(trace, run=run, inferred=inferred)), questions


def without_labels(trace: Trace) -> Trace:
    """Drops the labels of a drafted table's rows, which only serve to find misreadings."""
    return without_columns(trace, [LABEL]) if LABEL in trace else trace


def with_questions_of(checks: Iterable[CheckResult], trace: Trace) -> Trace:
    """Declares the questions that kept checks from a verdict, such as an unused template."""
    run = trace.run
    declared = "\n".join((*run.unsure, *run.unread))
    questions = [
        about_subjects(reason, [ONE_CHECK + check.check])
        for check in checks
        for reason in check.reasons
        if code_of(reason) is Why.OPEN_QUESTION and reason not in declared
    ]
    run = replace(run, unsure=(*run.unsure, *questions), unread=(*run.unread, *questions))
    return replace(trace, run=run)
