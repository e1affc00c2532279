"""Keeps lines that were ignored or not understood out of a report.

People share reports, and such lines may hold secrets.

The exception is input that may have hidden an event. It is the reason for a verdict, so the page
quotes examples. It also quotes the few lines that show why a run is stuck or that only failing
runs have, the last errors of a known server, and the summary of logs that could not be judged.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace

from tracekit.analysis.progress.lines.logs import is_of_real_servers
from tracekit.analysis.result import RunResult, TraceSummary
from tracekit.analysis.stall import Outage, Stall, State
from tracekit.base.arrays import Bool
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.registry import formats
from tracekit.report.html.axis import Numbering
from tracekit.results import Verdict
from tracekit.trace.provenance.accounts import DRAFTED
from tracekit.trace.trace import SkipKind, Trace, having, skip_kind

CHOICES = ("used", "all", "none")
WITHHELD = "(left out; --report-lines all shows it)"


def validate_choice(choice: str) -> str:
    """Returns the choice of lines. Raises TracekitError TK341 if it is not one of `CHOICES`."""
    if choice not in CHOICES:
        raise TracekitError(
            "TK341",
            f"{choice!r} is not a choice of lines",
            at="lines",
            help="choose used, all or none",
        )
    return choice


def find_guessed_events(drawn: Execution, checked: int, quoted: Iterable[str]) -> Bool:
    """Which events come from searched lines with only one recognized word, such as "restarted".

    checked: how many rows the checks saw.
    quoted: the events of the findings, whose lines the page has anyway.
    """
    is_guessed = ~having(drawn.trace, "value")
    is_guessed[:checked] = False
    numbering = drawn.derive(Numbering)
    is_guessed[numbering.rows[numbering.positions(quoted)]] = False
    return is_guessed


def withhold_quotes[Story: (Stall, Outage)](story: Story, trace: Trace, choice: str) -> Story:
    """Removes the text of the quotes that the page may not have. Places and counts stay.

    By default, a line that gave no event is left out of a mere remark, unless it is a known
    server's. It is also left out if the user may have ignored it: a trace records only how many
    lines were ignored, not which.
    """
    if choice == "all":
        return story
    is_remark = isinstance(story, Stall) and story.state is State.NOTED
    shows_unused = (not is_remark or is_of_real_servers(trace)) and not _user_ignores_lines(trace)
    quotes = []
    for quote in story.quotes:
        is_shown = choice == "used" and (shows_unused or trace.find(quote.source) is not None)
        quotes.append(quote if is_shown else replace(quote, text=WITHHELD))
    return replace(story, quotes=tuple(quotes))


def may_quote_line(source: str, trace: Trace, choice: str) -> bool:
    """Whether the page may have a line that tells why a group of runs failed."""
    if choice != "used":
        return choice == "all"
    return trace.find(source) is not None or not _user_ignores_lines(trace)


def may_quote_logs(result: RunResult, trace: Trace, choice: str) -> bool:
    """Whether the summary of the logs has its text.

    By default, that goes only for a run without a verdict, and for known servers.
    """
    if choice != "used":
        return choice == "all"
    needs_lines = result.verdict is Verdict.UNKNOWN or is_of_real_servers(trace)
    return needs_lines and not _user_ignores_lines(trace)


def choose_id_lines(execution: Execution, choice: str) -> Callable[[str], bool]:
    """Returns a test of whether the page may quote a line with an id, given its event's name.

    Such a line counts as used, unless it gave no event and the user may have ignored it.
    """
    if choice == "used" and _user_ignores_lines(execution.trace):
        numbering = execution.derive(Numbering)
        return lambda event: numbering.row_of(event) is not None
    return lambda event: choice != "none"


def _user_ignores_lines(trace: Trace) -> bool:
    """Blank lines do not count, nor do those that a built-in format or a draft passes over."""
    own = [one for one in trace.accounts if one.reader not in (DRAFTED, *formats())]
    if any(use.count and use.ignores for account in own for use in account.templates):
        return True
    return bool(own and trace.set_aside.count_of(SkipKind.IGNORED))


def withhold_examples(
    summary: TraceSummary, choice: str, stall: Stall | None = None
) -> TraceSummary:
    """Removes the text of lines that cannot affect the verdict, unless the choice is ``all``."""
    if choice == "all":
        return summary
    # Any example may be one of the lines that a withheld quote stands for.
    shows_relevant = not (choice == "none" and stall and stall.quotes)
    accounts = []
    for account in summary.accounts:
        shapes = [
            shape
            if shape.fields and shows_relevant
            else replace(shape, example=WITHHELD, quote="", dismiss="")
            for shape in account.shapes
        ]
        templates = [
            replace(use, understood="") if use.ignores else use for use in account.templates
        ]
        accounts.append(replace(account, shapes=tuple(shapes), templates=tuple(templates)))
    skipped = [
        entry
        if shows_relevant and skip_kind(entry["reason"]) is SkipKind.UNREADABLE
        else {**entry, "text": WITHHELD}
        for entry in summary.set_aside_first
    ]
    return replace(summary, accounts=tuple(accounts), set_aside_first=tuple(skipped))
