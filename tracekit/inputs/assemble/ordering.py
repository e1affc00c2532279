"""Gathers the evidence of a log's order, and lets `tracekit.order.real_time` decide.

If its reader has given a log no times, they may still be in a column or in the text of its lines.
"""

from __future__ import annotations

import re
from dataclasses import replace
from functools import partial
from pathlib import Path

from tracekit.inputs.parse.times.looks import NAME
from tracekit.order.evidence import Evidence
from tracekit.order.real_time import doubt_order, physical_clock, settle_order
from tracekit.order.reordering import SETTLED, has_fact
from tracekit.trace.guesses import Guess, in_every_reading
from tracekit.trace.join import has_line_order
from tracekit.trace.trace import Trace


def in_real_order(log: Trace, file: Path | None = None) -> Trace:
    """Settles the order of a whole log.

    file: the text that its line numbers refer to.
    """
    if len(log) < 2 or log.fragment or has_fact(log, SETTLED):
        return log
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
    return doubt_order(chunk, partial(_gather, file=file))


def _gather(log: Trace, file: Path | None = None) -> Evidence | None:
    if clock := log.get(physical_clock(log)):
        return Evidence(log, clock)
    names = [name for name in log.columns if re.fullmatch(NAME, name)]
    has_unread_text = file and not log.numbered and not _is_read_in_full(log)
    if not names and not has_unread_text:
        return None
    from tracekit.inputs.assemble.unread_times import find_in_columns, find_in_lines

    evidence = find_in_columns(log, names)
    return find_in_lines(log, file) if evidence is None and file and has_unread_text else evidence


def _is_read_in_full(log: Trace) -> bool:
    """Whether a log's format has a place for everything in its lines."""
    return all(account.reader.startswith(("jepsen-", "tracekit-")) for account in log.accounts)
