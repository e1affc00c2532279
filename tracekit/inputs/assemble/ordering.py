"""Gathers the evidence of a log's order, and lets `tracekit.order.precedence.real_time` decide.

If its reader has given a log no times, they may still be in a column or in the text of its lines.
"""

import re
from dataclasses import replace
from functools import partial
from pathlib import Path

from tracekit.base.locations import parse_place
from tracekit.inputs.open.text import head_of
from tracekit.inputs.parse.times.looks import CLOCK, NAME, SINCE_1970
from tracekit.order.precedence.evidence import FULL_BUFFER, Evidence
from tracekit.order.precedence.real_time import doubt_order, physical_clock, settle_order
from tracekit.order.precedence.reordering import has_fact
from tracekit.trace.join import has_line_order
from tracekit.trace.provenance.guesses import SETTLED, Guess, in_every_reading
from tracekit.trace.schema import FIELD
from tracekit.trace.trace import RECORD_KEY, Trace
from tracekit.vocabulary import find_field
lazy from tracekit.inputs.assemble.unread_times import (
    find_in_columns,
    find_in_lines,
    quote,
    read_records,
    with_date_order,
)

READ_IN_FULL = {"tracekit-jsonl", "tracekit-csv", "parquet", "jepsen-edn"}


def in_real_order(log: Trace, file: Path | None = None) -> Trace:
    """Settles the order of a whole log.

    file: the text that its line numbers refer to.
    """
    is_settled = file is None and has_fact(log, SETTLED)
    if len(log) < 2 or log.fragment or is_settled:
        return log
    if not physical_clock(log) and (names := _name_time_columns(log)):
        log = with_date_order(log, names)
    return in_every_reading(partial(settle_order, gather=partial(_gather, file=file)), log)


def with_doubts_of_order(sample: Trace) -> Trace:
    """Questions the order of a log that is read in pieces, which cannot be changed.

    sample: has the first and the last event of every process.
    """
    return replace(sample, inferred=(*sample.inferred, *doubt_order(sample, _gather)))


def doubt_chunk(chunk: Trace, file: Path) -> list[Guess]:
    """Questions the order of a piece by the times that its reader has left unread."""
    if len(chunk) < 2 or physical_clock(chunk) or ("index" in chunk and not has_line_order(chunk)):
        return []
    gather = partial(_gather, file=file)
    if len(chunk) < 2 * FULL_BUFFER and has_line_order(chunk) and gather(chunk) is None:
        return []  # A few lines of any log may look like blocks.
    return doubt_order(chunk, gather)


def _gather(log: Trace, file: Path | None = None) -> Evidence | None:
    if clock := log.get(physical_clock(log)):
        return Evidence(trace=log, times=clock, written=partial(_quote_line, log, file))
    names = _name_time_columns(log)
    has_unread_text = file and _may_have_unread_times(log, file)
    if not names and not has_unread_text:
        return None
    evidence = find_in_columns(log, names)
    return find_in_lines(log, file) if evidence is None and file and has_unread_text else evidence


def _name_time_columns(log: Trace) -> list[str]:
    return [name for name in log.columns if _may_hold_times(log, name)]


def _may_hold_times(log: Trace, name: str) -> bool:
    """Whether a column that no check reads is named like a time, or starts with a date."""
    column = log.get(name)
    if name in FIELD or name.startswith(RECORD_KEY) or not column:
        return False
    is_date = re.fullmatch(rf"{SINCE_1970}|.{{6,30}}{CLOCK}.{{0,20}}", str(column.at(0)))
    return bool(is_date or re.fullmatch(NAME, name)) and not find_field(name)


def _quote_line(log: Trace, file: Path | None, row: int) -> str:
    """Returns nothing if the event's line is not in this file."""
    name, line = parse_place(log.place(row))
    if file is None or name != file.name or line is None:
        return ""
    return quote(read_records(file, line), line - 1)


def _may_have_unread_times(log: Trace, file: Path) -> bool:
    """Some formats have a place for everything in their lines, apart from what a logger adds."""
    readers = {account.reader for account in log.accounts}
    if log.numbered or readers <= READ_IN_FULL or not file.is_file():
        return False
    if "jepsen-log" not in readers:
        return True
    time_of_day_or_since_1970 = rb"[0-9](?:[:h.]\d\d|\d{9})"
    return re.search(time_of_day_or_since_1970, head_of(file)) is not None
