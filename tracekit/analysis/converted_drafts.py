"""Keeps a suspicion from turning into a violation when a drafted log is converted.

Whether a draft has misread a violation's lines is decided on their text, which a converted file
does not have. So it is decided before, and stored as an open question.
"""

from __future__ import annotations

from dataclasses import replace

from tracekit.analysis.draft_suspicions import drafts_of
from tracekit.analysis.weighing import MAY_BE_MISREAD
from tracekit.analysis.whole import analyze
from tracekit.results import Verdict
from tracekit.trace.trace import Trace


def with_suspicions(trace: Trace) -> tuple[Trace, list[str]]:
    """Returns the trace with a question for each misreading that may decide, and the questions."""
    if not any(draft.layout.templates or draft.layout.pattern for draft in drafts_of(trace)):
        return trace, []
    result = analyze(trace)
    if result.verdict is Verdict.VIOLATED:  # A question would also withdraw the plain violations.
        return trace, []

    reasons = dict.fromkeys(reason for check in result.required for reason in check.reasons)
    questions = [
        f"{reason} To resolve this, convert again with --line"
        for reason in reasons
        if reason.startswith(MAY_BE_MISREAD)
    ]
    run = replace(trace.run, unsure=(*trace.run.unsure, *questions))
    return replace(trace, run=run), questions
