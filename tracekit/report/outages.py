"""Words the outages of a run: a long one in a few lines, and a routine one in one."""

from collections.abc import Sequence
from datetime import date, timedelta

from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import (
    LONG_OUTAGE_NS,
    MAX_OUTAGES,
    Outage,
    Stall,
    choose_main,
    choose_shown,
)
from tracekit.base.words import (
    Style,
    clean,
    count,
    duration_between,
    long_duration,
    plain,
    time_of_day,
    wrapped,
)
from tracekit.report.finding import LABEL, beside
from tracekit.report.stall import describe_note, describe_quote
from tracekit.results import Verdict

HEADING = "OUTAGE"


def describe_outages(result: RunResult, style: Style, width: int, brief: bool) -> str:
    """Returns the block about outages. Only the last open one, or else the longest, is told."""
    shown = choose_shown(result.outages)
    main = choose_main(shown)
    lines = []
    for outage in [main] if brief else shown:
        own = wrapped(clean(state_outage(outage, shown)), width - LABEL)
        if outage is main and not brief:
            own += _tell(outage, result.stall, width - LABEL)
        label, color = (HEADING, style) if _is_long(outage) else ("NOTABLE", plain)
        lines.append(beside(label, own, color, Verdict.UNKNOWN))
    if others := count_others(result.outages, 1 if brief else len(shown)):
        lines.append(" " * LABEL + others)
    return "\n".join(lines)


def _is_long(outage: Outage) -> bool:
    return bool(outage.notes or outage.is_open or outage.least_ns >= LONG_OUTAGE_NS)


def warn_of_outage(outages: Sequence[Outage]) -> str:
    """Returns ``the cluster was down for at least 31 s``, or nothing if all outages were routine."""
    if any(outage.is_open for outage in outages):
        return "its logs end during an outage"
    long = list(filter(_is_long, outages))
    if not long:
        return ""
    longest = max(long, key=lambda outage: (outage.least_ns, outage.duration_ns))
    return f"the cluster was down for {_state_length(longest)}"


def _state_length(outage: Outage) -> str:
    length = duration_between(outage.least_ns, outage.duration_ns)
    is_exact = length == long_duration(outage.duration_ns)
    if outage.may_be_longer and is_exact and not outage.is_open:
        return f"at least {long_duration(outage.least_ns)}"
    return length


def count_others(outages: Sequence[Outage], shown: int) -> str:
    """Says how many outages are not shown, if any."""
    if len(outages) == shown:
        return ""
    bound = "at least " if len(outages) >= MAX_OUTAGES else ""
    return f"and {bound}{count(len(outages) - shown, 'other outage')}; --format json lists them"


def state_outage(outage: Outage, shown: Sequence[Outage]) -> str:
    """Returns ``07:07:04 to 07:07:34 (30 s): no leader``, with dates if the `shown` need them."""
    days = {_spell_day(ns) for one in shown for ns in _local_times(one)}
    has_dates = len(days) > 1 and outage.from_ns >= 0
    began, ended = (
        f"{_spell_day(ns)} {time_of_day(ns)}" if has_dates else time_of_day(ns)
        for ns in _local_times(outage)
    )
    period = began if began == ended else f"{began} to {ended}"
    length = _state_length(outage)
    if not outage.is_open:
        if not outage.duration_ns:  # The clock is too coarse, or only one line shows it.
            return f"{period}: {outage.summary}"
        return f"{period} ({length}): {outage.summary}"
    if began == ended:
        return f"from {began}, where the logs end: {outage.summary}"
    return f"{period} ({length}), where the logs end: {outage.summary}"


def _local_times(outage: Outage) -> tuple[int, int]:
    offset_ns = outage.clock_offset_ns or 0
    return outage.from_ns + offset_ns, outage.to_ns + offset_ns


def _spell_day(ns: int) -> str:
    day = date(1970, 1, 1) + timedelta(seconds=ns // 10**9)
    return f"{day:%b} {day.day}"


def _tell(outage: Outage, stall: Stall | None, width: int) -> list[str]:
    """Returns how it began, its quotes and then the rest, apart from what a stall has said."""
    said = (*stall.notes, *stall.quotes) if stall else ()
    notes = [describe_note(note, width) for note in outage.notes if note not in said]
    quotes = [describe_quote(quote, width) for quote in outage.quotes if quote not in said]
    return [line for lines in (*notes[:1], *quotes, *notes[1:]) for line in lines]
