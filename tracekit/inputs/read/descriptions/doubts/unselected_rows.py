"""Finds the rows that a selector may be meant for, although their cells do not fit it."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, concat, unique
from tracekit.inputs.open.encodings import UNDECODED, may_be_undecoded
from tracekit.inputs.read.accounts.damage import hold_any
from tracekit.inputs.read.descriptions.doubts.unmatched_lines import Leftovers
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.descriptions.matching.records import select_rows
from tracekit.inputs.read.language.verbs import IGNORE, NEW_RUN
from tracekit.inputs.read.records.selectors import Selector, without_spelling
from tracekit.inputs.read.records.table import RecordTable
from tracekit.trace.columns import matching


def add_unselected(
    leftovers: Leftovers, log: DescribedLog, matches: Sequence[Matches], is_free: Bool, data: bytes
) -> Leftovers:
    """Adds the records that spell a selector's values differently, and the damaged ones."""
    selectors = [
        (some.line, some.selector)
        for some in matches
        if some.selector and not some.line.has(IGNORE)
    ]
    records = log.records
    if records is None or not selectors or not is_free.any():
        return leftovers

    is_left = is_free.copy()
    is_left[np.concatenate([leftovers.near_rows, leftovers.misfits, leftovers.undecoded])] = False
    near_misses = list(leftovers.near_misses)
    for line, selector in selectors:
        rows = np.flatnonzero(is_left & selector.select(records, without_spelling))
        if len(rows) and not line.has(NEW_RUN):
            near_misses.append(select_rows(line, selector, rows))
            is_left[rows] = False

    is_damaged = records.is_damaged.copy()
    if records.is_csv:
        is_damaged |= _find_torn(log, records, [selector for _, selector in selectors], data)
    undecoded = leftovers.undecoded
    if may_be_undecoded(data):
        is_undecoded = is_left & ~is_damaged & matching(log.texts, UNDECODED)
        undecoded = unique(concat(undecoded, np.flatnonzero(is_undecoded)))
    broken = np.flatnonzero(is_left & is_damaged)
    return replace(leftovers, near_misses=near_misses, undecoded=undecoded, broken=broken)


def _find_torn(
    log: DescribedLog, records: RecordTable, selectors: Sequence[Selector], data: bytes
) -> Bool:
    """Returns the remains of rows that look like a remark, or like a whole row of another kind."""
    conditions = [condition for selector in selectors for condition in selector.conditions]
    cells = [rf'(?:^|[,;|\t"]){re.escape(value)}(?:$|[,;|\t"])' for _, value in conditions if value]
    is_torn = ~records.is_record
    is_torn[is_torn] = hold_any(cells, log.texts.filter(is_torn))
    if not data.endswith((b"\n", b"\r")):
        last = len(log) - 1
        for name, value in conditions:
            cells_of_name = records.cells(name)
            cell = cells_of_name.take(np.array([last])).texts()[0].as_py() or ""
            is_last_column = np.array_equal(
                cells_of_name.codes, records.cells(records.names[-1]).codes
            )
            is_torn[last] |= is_last_column and cell != value and value.startswith(cell)
    return is_torn
