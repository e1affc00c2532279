"""The summary of some logs as a page presents it."""

from typing import NamedTuple

from tracekit.analysis.stall import Quote
from tracekit.analysis.summary.layout import Wording, in_order
from tracekit.analysis.summary.model import LogSummary, Part
from tracekit.english.headers import shorten_line
from tracekit.report.html.lines_privacy import WITHHELD

HEADINGS = {
    Part.TEST: "The test says",
    Part.PANIC: "Panics",
    Part.BLOCKED: "Blocked goroutines",
    Part.LAST: "Last lines",
    Part.ERRORS: "Errors",
    Part.WARNINGS: "Warnings",
    Part.REPEATED: "Repeated near the end",
}
OPEN = 5
"""A part shows this many lines until it is unfolded."""
MAX_LENGTH = 2000


class Row(NamedTuple):
    """A quote in words. texts: its line, and those of its stack trace."""

    when: str
    texts: list[str]
    where: str
    source: str


class Section(NamedTuple):
    """A part of the summary, for ``static/log_summary.html``."""

    heading: str
    rows: list[Row]
    folded: list[Row]


def list_sections(summary: LogSummary, shows_text: bool) -> list[Section]:
    """Words a summary. Without `shows_text`, it has only counts, times and places."""
    if summary.is_brief:
        summary = summary.select_brief()
    wording = Wording(summary)

    def word(one: Quote) -> Row:
        texts = [wording.what(one), *(line.text for line in one.details)]
        texts = [shorten_line(text, MAX_LENGTH) for text in texts] if shows_text else [WITHHELD]
        return Row(wording.when(one), texts, wording.where(one), one.source)

    sections = []
    for part, quotes in summary.parts.items():
        rows = list(map(word, in_order(quotes[:OPEN])))
        sections.append(Section(HEADINGS[part], rows, list(map(word, in_order(quotes[OPEN:])))))
    return sections
