"""JUnit XML, with a suite for each run and a test for each check.

It follows the schema of Jenkins' xUnit plugin.

Unknown and unreadable runs are errors, because CI hosts show skipped tests as passing. The schema
has no file or line for a test, so the failure's text starts with the location.
"""

from collections import Counter
from collections.abc import Sequence
from itertools import groupby
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from tracekit.report.ci.outcome import Case, Outcome, Status, shorten

TAGS = {
    Status.VIOLATED: "failure",
    Status.UNKNOWN: "error",
    Status.UNREADABLE: "error",
    Status.ACCEPTED: "skipped",
    Status.FAILED: "skipped",
    Status.STUCK: "skipped",
    Status.MAYBE_STUCK: "skipped",
}
"""Unknown is an error, because hosts show a skipped test as a pass. JUnit has no warnings."""
TEXT_BYTES = 5_000_000
"""The limit for all explanations together. GitLab reads up to 30 MB, and escaping can grow text
fivefold."""


def render(outcome: Outcome) -> str:
    """The XML document."""
    share = max(TEXT_BYTES // max(len(outcome.findings), 1), 100)
    root = Element("testsuites", _totals(outcome.cases), name="tracekit")
    for run, group in groupby(outcome.cases, key=lambda case: case.run):
        cases = list(group)
        skipped = sum(TAGS.get(case.status) == "skipped" for case in cases)
        suite = SubElement(root, "testsuite", _totals(cases), name=run, skipped=str(skipped))
        for case in cases:
            test = SubElement(
                suite, "testcase", classname=run, name=case.check, time=f"{case.seconds:.3f}"
            )
            if case.status in TAGS:
                problem = SubElement(
                    test, TAGS[case.status], type=str(case.status), message=case.summary
                )
                problem.text = shorten(f"{case.place}\n\n{case.text}", share)
            elif case.text:
                SubElement(test, "system-out").text = case.text
    indent(root)
    # ASCII, so right in any locale
    return '<?xml version="1.0" encoding="UTF-8"?>\n' + tostring(root).decode()


def _totals(cases: Sequence[Case]) -> dict[str, str]:
    tags = Counter(TAGS.get(case.status) for case in cases)
    time = f"{sum(case.seconds for case in cases):.3f}"
    return {
        "tests": str(len(cases)),
        "failures": str(tags["failure"]),
        "errors": str(tags["error"]),
        "time": time,
    }
