"""GitLab's Code Quality report, a subset of Code Climate's format for issues."""

from tracekit.base.words import as_json, clean
from tracekit.report.ci.outcome import Outcome, Status

SEVERITIES = {
    Status.UNREADABLE: "blocker",
    Status.VIOLATED: "critical",
    Status.UNKNOWN: "major",
    Status.FAILED: "minor",
    Status.STUCK: "minor",
    Status.MAYBE_STUCK: "info",
    Status.ACCEPTED: "info",
}


def render(outcome: Outcome) -> str:
    """The JSON document."""
    issues = [
        {
            "check_name": case.check,
            "description": f"{case.check}: {case.summary}",
            "fingerprint": case.fingerprint,
            "severity": SEVERITIES[case.status],
            "location": {"path": clean(case.place.path), "lines": {"begin": case.place.line or 1}},
        }
        for case in outcome.findings
        if case.status in SEVERITIES
    ]
    return as_json(issues)
