"""Words a stall in about ten lines."""

import re
from dataclasses import replace
from itertools import groupby

from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import Note, Quote, Stall, State, choose_main, choose_shown
from tracekit.analysis.summary.model import Part
from tracekit.base.words import Style, clean, listed, short_id, wrapped
from tracekit.english.headers import shorten_line
from tracekit.report.finding import LABEL, beside
from tracekit.results import Verdict
from tracekit.trace.run import PROGRESS
lazy from tracekit.analysis.summary.layout import SCREEN, lay_out

LABELS = {State.STUCK: "STUCK", State.SUSPECTED: "MAYBE STUCK", State.NOTED: "PROGRESS"}
MIN_ROWS = 14
MAX_NAMED = 5
MAX_QUOTED = 300
MAX_COMPARED = 100
VERDICT = r"--- FAIL|FAIL|ERROR|[_=]+ "


def describe_progress(result: RunResult, style: Style, width: int, brief: bool) -> str:
    """The block about a stall. It also stands for a violation of ``--check progress``."""
    stall = _without_summary(result)
    if stall is None:
        return ""
    if _is_in_head([one.text for one in stall.quotes if one.role == "tester"], result):
        stall = replace(stall, quotes=tuple(one for one in stall.quotes if one.role != "tester"))
    is_required = PROGRESS in result
    if brief:
        lines = wrapped(clean(f"{stall.summary} -v shows more."), width - LABEL)
    else:
        lines = describe_stall(stall, width - LABEL, is_required)
    block = beside(LABELS[stall.state], lines, style, Verdict.UNKNOWN)
    if is_required and result[PROGRESS].violations:
        return f"{beside('VIOLATED', [PROGRESS], style, Verdict.VIOLATED)}\n{block}"
    return block


def describe_stall(stall: Stall, width: int, is_required: bool) -> list[str]:
    """The lines of the story, with the place of each observation on the right."""
    lines = wrapped(clean(stall.summary), width)
    for note in stall.notes:
        lines += describe_note(note, width)
    for heading, quotes in group_quotes(stall):
        lines += wrapped(clean(heading), width)
        for quote in quotes:
            lines += [f"  {line}" for line in describe_quote(quote, width - 2)]
    if stall.advice:
        lines += wrapped(clean(stall.advice), width)
    if stall.is_stuck and not is_required:
        lines.append("To fail on this, add --check progress.")
    return lines


def describe_note(note: Note, width: int) -> list[str]:
    """Returns the lines of a note, with its place on the right."""
    return _with_place(note.text, note.source or note.event or "", width)


def describe_quote(quote: Quote, width: int) -> list[str]:
    """Returns the lines of a quote, with its count on the left and its place on the right."""
    times = f"{quote.count:,} × " if quote.count > 1 else ""
    return _with_place(times + shorten_line(quote.text, MAX_QUOTED), _span(quote), width)


def group_quotes(stall: Stall) -> list[tuple[str, list[Quote]]]:
    """The quoted lines, under headings that say why they were chosen."""
    groups = [list(quotes) for _, quotes in groupby(stall.quotes, lambda quote: quote.role)]
    return [(_introduce(quotes, stall), quotes) for quotes in groups]


def _introduce(quotes: list[Quote], stall: Stall) -> str:
    names = sorted({name for quote in quotes for name in quote.processes})
    is_named = all(quote.processes for quote in quotes) and len(names) <= MAX_NAMED
    who = listed(list(map(short_id, names))) if is_named else ""
    by = who and f" by {who}"
    has_point = bool(stall.waiting)
    return {
        "last": f"No more lines{by} were found after:",
        "rare": f"Logged{by} at that point, and not again:" if has_point else "Near the end:",
        "repeated": f"Repeated{by} since:" if has_point else f"Repeated{by} up to the end:",
        "blocked": "Goroutines are blocked at:",
        "tester": "The test says:",
        "before": "The last line before it:",
        "panic": f"The fatal error of {who}:" if who else "The fatal error:",
    }[quotes[0].role]


def _span(quote: Quote) -> str:
    """From the quoted line to the last one like it: ``run.log:24-560``."""
    if quote.last_source == quote.source:
        return quote.source
    return f"{quote.source}-{quote.last_source.rpartition(':')[2]}"


def _with_place(text: str, place: str, width: int) -> list[str]:
    place = clean(place)
    *lines, last = wrapped(clean(text), width)
    if place and len(last) + 2 + len(place) > width:
        return [*lines, last, place.rjust(width)]
    return [*lines, (last + place.rjust(width - len(last))).rstrip()]


def describe_logs(result: RunResult, width: int, taken: int | None) -> str:
    """What the logs say, apart from the lines that a stall quotes.

    taken: how many lines the rest of the output has, or None to show everything.
    """
    if not result.log_summary:
        return ""
    stall = _without_summary(result)
    quoted = {quote.source for quote in stall.quotes} if stall else set()
    for failure in result.log_summary.parts.get(Part.TEST, ()):
        if _is_in_head([line.text for line in (failure, *failure.details)], result):
            quoted.add(failure.source)
    summary = result.log_summary
    if summary.is_brief and taken is not None:
        shapes = {quote.shape for quote in _list_told(stall, result)}
        summary = summary.select_brief().where(
            lambda one: one.shape.partition("\n")[0] not in shapes
        )
    summary = summary.where(lambda one: one.source not in quoted)
    rows = None if taken is None else max(SCREEN - taken, MIN_ROWS)
    return "\n".join(lay_out(summary, width, rows))


def _list_told(stall: Stall | None, result: RunResult) -> list[Quote]:
    """Returns the quotes of the stall, and of the one outage whose story is told."""
    quotes = list(stall.quotes) if stall else []
    if result.outages:
        quotes += choose_main(choose_shown(result.outages)).quotes
    return quotes


def _is_in_head(failure: list[str], result: RunResult) -> bool:
    """Whether the result already opens with a failed test's verdict and reason."""
    test = result.trace.test
    if test is None or not test.has_failed:
        return False
    reasons = (text.removeprefix("E ") for text in failure if not re.match(VERDICT, text))
    return next(reasons, "")[:MAX_COMPARED] in test.message


def _without_summary(result: RunResult) -> Stall | None:
    """The stall, without what it only repeats from the summary of the logs."""
    stall = result.stall
    if stall is None or stall.kind != "errors" or not result.log_summary:
        return stall
    if not stall.notes:
        return None
    return replace(stall, summary=stall.notes[0].text, notes=stall.notes[1:], quotes=())
