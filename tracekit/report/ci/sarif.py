"""SARIF 2.1.0 (OASIS), within the limits of GitHub's code scanning.

A violation's events are its code flow.
"""

import json
import os
from typing import Any
from urllib.parse import quote

from tracekit.base import shell
from tracekit.base.words import count
from tracekit.registry import checks
from tracekit.report.ci.outcome import Case, Outcome, Place, Status, shorten, within
from tracekit.report.headline import PROGRESS_RULE
from tracekit.trace.run import PROGRESS
from tracekit.version import TOOL

SCHEMA = (
    "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json"
)
LEVELS = {
    Status.UNREADABLE: "error",
    Status.VIOLATED: "error",
    Status.UNKNOWN: "warning",
    Status.FAILED: "warning",
    Status.STUCK: "warning",
    Status.MAYBE_STUCK: "note",
}
"""Violations in the baseline are left out, because GitHub ignores `suppressions` and would open an
alert for each."""
FINGERPRINT = "tracekit/v1"
"""GitHub's upload computes `primaryLocationLineHash` itself, and warns about any other value."""
# GitHub shows 5,000 results with 1,000 steps each, and refuses a file above 10 MB.
RESULTS = 5_000
STEPS = 1_000
BYTES = 9_000_000
ESCAPES = str.maketrans({"\\": "\\\\", "[": "\\[", "]": "\\]", "{": "{{", "}": "}}"})
"""In a message, brackets make links and braces placeholders (3.11.5, 3.11.6)."""


def render(outcome: Outcome) -> str:
    """The JSON document."""
    cases = [case for case in outcome.findings if case.status in LEVELS]
    results = [
        json.loads(text)
        for text in within((json.dumps(_result(case)) for case in cases[:RESULTS]), BYTES)
    ]
    # GitHub refuses the whole file after an unsuccessful execution. An unreadable input is a result
    # like any other.
    invocation: dict[str, Any] = {"executionSuccessful": True, "exitCode": outcome.exit_code}
    if left := len(cases) - len(results):
        message = _message(f"{count(left, 'more result')} did not fit in this file.")
        invocation["toolExecutionNotifications"] = [{"level": "warning", "message": message}]
    rules = [_rule(name) for name in sorted({result["ruleId"] for result in results})]
    driver = {"name": "tracekit", "version": TOOL.partition(" ")[2], "rules": rules}
    run = {"tool": {"driver": driver}, "invocations": [invocation], "results": results}
    return json.dumps({"$schema": SCHEMA, "version": "2.1.0", "runs": [run]})


def _rule(name: str) -> dict[str, Any]:
    known = checks().get(name)
    summary = shorten(" ".join(known.summary.split()), 500) if known and known.summary else name
    if name == PROGRESS:
        summary = PROGRESS_RULE
    more = shell.command("explain", name)
    return {
        "id": name,
        "shortDescription": _message(name),
        "fullDescription": _message(summary),
        "help": _message(f"{summary}\n\n{known.reference}\n\nMore: {more}" if known else summary),
    }


def _result(case: Case) -> dict[str, Any]:
    result: dict[str, Any] = {
        "ruleId": shorten(case.check, 255),
        "level": LEVELS[case.status],
        "message": _message(shorten(f"{case.summary}\n\n{case.text}", 8_000)),
        "locations": [_location(case.place)],
        "partialFingerprints": {FINGERPRINT: case.fingerprint},
    }
    if case.steps:
        steps = [
            {"location": _location(place) | {"message": _message(text)}}
            for place, text in case.steps[-STEPS:]
        ]
        result["codeFlows"] = [{"threadFlows": [{"locations": steps}]}]
    return result


def _location(place: Place) -> dict[str, Any]:
    file = {"uri": quote(os.fsencode(place.path))}
    return {
        "physicalLocation": {"artifactLocation": file, "region": {"startLine": place.line or 1}}
    }


def _message(text: str) -> dict[str, str]:
    return {"text": text.translate(ESCAPES)}
