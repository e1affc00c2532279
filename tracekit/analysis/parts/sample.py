"""A few rows that stand for a large run: an example of all that it records, and an even selection.

The examples answer what a run is about, which checks apply, and who records what. The selection
estimates how many rows a splitter chooses, and how they are spread over time.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.analysis.parts.linking import is_unlinked
from tracekit.analysis.parts.rows import FEW_STRINGS, compacted, with_columns
from tracekit.analysis.parts.splitter import first_of_each, last_of_each
from tracekit.base.arrays import Bool, Int64, concat, factorize
from tracekit.base.statements import facts_of
from tracekit.english.labels import OUTCOME_NAMES
from tracekit.history.operations import client_rows
from tracekit.order.precedence import real_time
from tracekit.trace.columns import Column, matching
from tracekit.trace.schema import NAMES
from tracekit.trace.trace import OUTCOME_WORD, WEIGHT, Trace
lazy from tracekit.inputs.read.drafts.gate.whole_run import find_read_of_write

MAX_SORTS = 4096
"""Beyond this many, the sorts of events are no longer told apart by process, and then no longer by
their fields."""
MAX_OUTCOME_WORDS = 50
CLOCKS = (*real_time.CLOCKS, "lamport")


def sample_of(trace: Trace, size: int) -> Trace:
    """Returns the examples, and about `size` evenly spread rows.

    The trace may consist of samples itself. O(n).
    """
    weight = _spread(trace, size)
    rows = np.flatnonzero(_examples(trace) | (weight > 0))
    return compacted(with_columns(trace.select(rows), **{WEIGHT: Column(weight[rows])}))


def _spread(trace: Trace, size: int) -> Int64:
    """Moves the weight of all rows to about `size` of them."""
    given = trace.get(WEIGHT)
    sums = np.arange(1, len(trace) + 1) if given is None else np.cumsum(given.array)
    weight = np.zeros(len(trace), np.int64)
    if len(trace):
        total = int(sums[-1])
        # An even step could pick only the invocations, or only the responses.
        step = max(1, total // size) | 1
        rows = np.unique(np.searchsorted(sums, [*range(step, total, step), total]))
        weight[rows] = np.diff(sums[rows], prepend=0)
    return weight


def _examples(trace: Trace) -> Bool:
    everything = np.ones(len(trace), np.bool_)
    calls = client_rows(trace)
    chosen = _first_of_each_sort(trace) | _returns_to_term_0(trace)
    has_calls_and_others = calls.any() and not calls.all()
    for rows in (everything, calls) if has_calls_and_others else (everything,):
        chosen |= first_of_each(rows, trace.process) | last_of_each(rows, trace.process)

    for name, column in trace.columns.items():
        present = column.filled
        if present.any():
            chosen[[present.argmax(), present.argmin()]] = True
        if isinstance(column, Column) and name in CLOCKS and present.any():
            times = column.array
            if not present.all():
                times = np.where(present, times, times[present.argmax()])
            chosen[[times.argmin(), times.argmax()]] = True

    for name in ("peer", "source", "fault.process"):
        values = trace.get(name)
        if values is not None and values.texts is not None and len(values.texts):
            chosen |= first_of_each(
                values.filled, values.array, trace.kind, _names(trace) * (name == "fault.process")
            )

    for words in filter(None, map(trace.get, (OUTCOME_WORD, *OUTCOME_NAMES))):
        if words.texts is not None:
            codes = np.minimum(words.array, MAX_OUTCOME_WORDS)
            chosen |= first_of_each(words.filled, codes, trace.kind)

    if calls.any() and any(facts_of(phrase).get("unconfirmed") for phrase in trace.inferred):
        chosen[find_read_of_write(trace)] = True  # A guessed store cannot pass without one.

    if is_unlinked(trace):
        for names in filter(None, map(trace.get, NAMES)):
            chosen |= first_of_each(names.filled, names.array)
    return chosen


def _returns_to_term_0(trace: Trace) -> Bool:
    """The rows that show whether a Raft server starts over, which may mean several clusters."""
    term = trace.get("raft.term")
    if term is None or term.texts is not None:
        return np.zeros(len(trace), np.bool_)
    first_with_state = first_of_each(term.filled & (term.array > 0), trace.process)
    return first_with_state | last_of_each(term.filled & (term.array == 0), trace.process)


def _first_of_each_sort(trace: Trace) -> Bool:
    """Picks the first event of each sort.

    Sorts differ in their kind, name and function, and also in their fields and process as long as
    that leaves few sorts.
    """
    f = trace.get("f")
    is_named = f is not None and f.texts is not None and len(f.texts) <= FEW_STRINGS
    sorts: list[NDArray[Any]] = [trace.kind]
    if "name" in trace:
        sorts.append(_names(trace))
    if f and is_named:
        sorts.append(f.array)

    # Each bit says whether a row has one of the optional fields.
    fields = np.zeros(len(trace), np.int32)
    optional = [column for column in trace.columns.values() if column.stored_valid is not None]
    for number, column in enumerate(optional, 1):
        fields += fields + column.filled
        if number % 8 == 0:  # Dense codes keep this linear.
            fields = factorize(fields)[1].astype(np.int32)
    for finer in (2, 1, 0):
        first = first_of_each(
            np.ones(len(trace), np.bool_), *sorts, *(fields, trace.process)[:finer]
        )
        if np.count_nonzero(first) <= MAX_SORTS:
            break
    return first


def _names(trace: Trace) -> Int64:
    """The codes of the events' names, with -1 for free-form names if they are many."""
    names = trace.get("name")
    if names is None or names.texts is None:
        return np.zeros(len(trace), np.int64)
    codes = np.arange(len(names.texts))
    if len(codes) > FEW_STRINGS:
        codes = np.where(matching(names.texts, r"(?i)^[a-z_]+[._-][a-z_.-]+$"), codes, -1)
    by_row: Int64 = concat(codes, -1)[names.array]
    return by_row
