"""Finds the lines that the Raft servers of one test print after the next test has begun."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.base.statements import Assumed
from tracekit.inputs.read.descriptions.log import Log, deduplicate
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.guesses import VIOLATION, Alternative, Guess

MAX_LATE_TERMS = 2
"""How many more elections a server may see before it notices that it was stopped."""


def doubt_late_lines(log: Log, events: Events, runs: Int64) -> dict[int, Guess]:
    """Returns a guess for each run in which a term falls from where the run before had ended.

    runs: for each row, how many `new-run` lines precede it.
    """
    terms = events.columns.get("raft.term")
    if terms is None or not runs.any():
        return {}
    process = deduplicate(events.columns["process"].or_else(log.writers.take(events.rows))).codes
    at = np.flatnonzero(terms.present)
    at = at[order_by(process[at])]
    term = terms.integers()[at]
    run = runs[events.rows[at]]

    # A run's highest term will not do, because that may be in a late line too.
    is_last = (np.diff(run, append=-1) != 0) | (np.diff(process[at], append=-1) != 0)
    previous_end = np.full(runs.max() + 2, -MAX_LATE_TERMS - 1)
    np.maximum.at(previous_end, run[is_last] + 1, term[is_last])
    continues_last_run = np.abs(term - previous_end[run]) <= MAX_LATE_TERMS
    falls = (np.diff(term) < 0) & (np.diff(process[at]) == 0) & (np.diff(run) == 0)
    late = np.flatnonzero(falls & continues_last_run[:-1])
    numbers, firsts = np.unique(run[late], return_index=True)
    rows = events.rows[at[late[firsts]]]
    return {int(number): _doubt(log.place(row)) for number, row in zip(numbers, rows, strict=True)}


def _doubt(place: str) -> Guess:
    advice = "run this test by itself"
    other = Alternative(
        "a server of the run before was still printing",
        f"{place} continues the terms of that run",
        advice,
        reverses=(VIOLATION,),
    )
    return Guess(Assumed.READER, "no line is left from an earlier run", "assumed", advice, [other])
