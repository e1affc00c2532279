"""GitHub Actions: annotations, which are workflow commands in the log, and the step summary."""

import html
import re
from pathlib import Path

from tracekit.base.ci_commands import defuse
from tracekit.base.words import clean, count
from tracekit.report.ci.outcome import WARNINGS, Case, Outcome, Status, shorten, within

# GitHub keeps ten annotations of each level for a step, cuts long ones, and drops a summary above 1
# MiB.
ANNOTATIONS = 10
MESSAGE_BYTES = 4_000
SUMMARY_BYTES = 1 << 20
MESSAGE = str.maketrans({"%": "%25", "\r": "%0D", "\n": "%0A"})
PROPERTY = MESSAGE | str.maketrans({":": "%3A", ",": "%2C"})


def render(outcome: Outcome) -> str:
    """Errors for failures, warnings for stalls and failed tests, and notices for the baseline."""
    errors = [case for case in outcome.findings if case.status.exit_code]
    warns = (Status.FAILED, *WARNINGS.values())
    warnings = [case for case in outcome.findings if case.status in warns]
    notices = [case for case in outcome.findings if case.status is Status.GONE]
    shown = ANNOTATIONS - 1  # the runner adds an error for the exit code
    lines = [_annotation("error", case) for case in errors[:shown]]
    lines += [_annotation("warning", case) for case in warnings[:shown]]
    lines += [_annotation("notice", case) for case in notices[:shown]]
    if left := len(errors) + len(warnings) + len(notices) - len(lines):
        lines.append(
            f"::warning title=tracekit::{count(left, 'more finding')} in the step summary and the "
            "log"
        )
    return "\n".join(lines)


def _annotation(level: str, case: Case) -> str:
    title = shorten(f"{case.check}: {case.status}", 200)
    properties = {"file": clean(case.place.path), "line": str(case.place.line or 1), "title": title}
    listed = ",".join(
        f"{key}={defuse(value).translate(PROPERTY)}" for key, value in properties.items()
    )
    return f"::{level} {listed}::{shorten(defuse(case.text), MESSAGE_BYTES).translate(MESSAGE)}"


def append_summary(outcome: Outcome, path: Path) -> None:
    """Adds as much as fits after what the step has written so far. Raises OSError."""
    findings = outcome.findings
    with path.open("ab") as file:
        room = SUMMARY_BYTES - file.tell()
        shown = list(
            within((_details(case, first=k == 0) for k, case in enumerate(findings)), room - 500)
        )
        blocks = [f"\n### tracekit\n\n{outcome.tally}\n\n", *shown]
        if left := len(findings) - len(shown):
            blocks.append(f"{count(left, 'more finding')} in the log.\n")
        file.write("".join(within(blocks, room)).encode())


def _details(case: Case, first: bool) -> str:
    """Recorded text appears only in code spans, so it cannot become a link, image or mention."""
    text = shorten(case.text, 20_000)
    fence = "`" * (max(map(len, re.findall("`+", text)), default=0) + 3)
    check, place = (
        f"<code>{html.escape(shorten(str(part), 500))}</code>" for part in (case.check, case.place)
    )
    title = f"<summary><b>{case.status.upper()}</b> {check} at {place}</summary>"
    return f"<details{' open' * first}>{title}\n\n{fence}text\n{text}\n{fence}\n\n</details>\n\n"
