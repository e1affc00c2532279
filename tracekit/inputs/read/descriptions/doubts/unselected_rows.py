"""Finds the rows that a selector may be meant for, although their cells do not fit it."""

import re
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, concat, unique
from tracekit.base.spelling import letters_of
from tracekit.english.outcomes import Meaning, find_meaning
from tracekit.inputs.open.undecoded import UNDECODED, may_be_undecoded
from tracekit.inputs.read.accounts.damage import hold_any
from tracekit.inputs.read.descriptions.doubts.unmatched_lines import Leftovers
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.descriptions.matching.records import select_rows
from tracekit.inputs.read.descriptions.outcomes import matches_stated
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import REFERENCE
from tracekit.inputs.read.language.verbs import IGNORE, NEW_RUN
from tracekit.inputs.read.tables.records import RecordTable
from tracekit.inputs.read.tables.selectors import Selector, without_spelling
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
    if records is None or not selectors:
        return leftovers

    is_left = is_free.copy()
    is_left[np.concatenate([leftovers.near_rows, leftovers.misfits, leftovers.undecoded])] = False
    near_misses = list(leftovers.near_misses)
    for line, selector in selectors if is_left.any() else ():
        rows = np.flatnonzero(is_left & selector.select(records, without_spelling))
        if len(rows) and not line.has(NEW_RUN):
            near_misses.append(select_rows(line, selector, rows))
            is_left[rows] = False

    is_damaged = is_left & records.is_damaged
    if records.is_csv:
        own = [selector for _, selector in selectors]
        is_damaged |= _have_cells(log, is_left & ~records.is_record, own)
        if not data.endswith((b"\n", b"\r")):
            is_damaged[-1] |= _may_be_cut_off(records, own)
    undecoded = leftovers.undecoded
    if is_left.any() and may_be_undecoded(data):
        is_undecoded = is_left & ~is_damaged & matching(log.texts, UNDECODED)
        undecoded = unique(concat(undecoded, np.flatnonzero(is_undecoded)))
    broken = np.flatnonzero(is_damaged)
    return replace(leftovers, near_misses=near_misses, undecoded=undecoded, broken=broken)


def add_new_kinds(leftovers: Leftovers, records: RecordTable, is_free: Bool) -> Leftovers:
    """Adds the rows that a saved guess does not select.

    It lists every kind of row that the user has seen, so these may mean anything.
    """
    new = np.setdiff1d(np.flatnonzero(is_free & records.is_record), leftovers.broken)
    return replace(leftovers, near_misses=[], new_kinds=new)


def find_new_outcomes(some: Matches, records: RecordTable, description: Description) -> Bool:
    """Returns which selected rows have no outcome, or one that is neither common nor stated."""
    clause = some.line.clauses[0]
    column = REFERENCE.fullmatch(description.settings_of(some.line, clause).get("outcome", ""))
    if not column or not description.outcome_names(some.line, clause):
        return np.zeros(len(some.rows), np.bool_)
    stated = [*description.stated_outcomes, *clause.outcomes]
    words = records.cells(column[1]).take(some.rows).without_unused()
    known = [
        word
        for word in filter(None, words.labels)
        if find_meaning(word) is not Meaning.PRESUMED_OK
        or any(matches_stated(word, pattern) for pattern in stated)
    ]
    return ~words.among(known)


def _have_cells(log: DescribedLog, among: Bool, selectors: Sequence[Selector]) -> Bool:
    """Returns which lines are the remains of a selected row, although they look like a remark."""
    values = [value for selector in selectors for _, value in selector.conditions if value]
    cells = [rf'(?:^|[,;|\t"]){re.escape(value)}(?:$|[,;|\t"])' for value in values]
    has_cell = among.copy()
    has_cell[among] = hold_any(cells, log.texts.filter(among))
    return has_cell


def _may_be_cut_off(records: RecordTable, selectors: Sequence[Selector]) -> bool:
    """Whether the last row would be selected if its last cell went on."""
    if any(selector.names and selector.select(records)[-1] for selector in selectors):
        return False
    last = records.names[-1]
    cell = records.cells(last).take(np.array([-1])).texts()[0].as_py() or ""
    for selector in selectors:
        others = tuple(
            (name, value)
            for name, value in selector.conditions
            if letters_of(name) != letters_of(last) or not value.startswith(cell)
        )
        if others != selector.conditions and Selector(others).select(records)[-1]:
            return True
    return False
