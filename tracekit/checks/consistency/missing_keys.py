"""Counts a read or cas that failed with Maelstrom's ``key-does-not-exist`` as a read of nil."""

import re
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, isin
from tracekit.base.arrow_functions import from_strings
from tracekit.checks.consistency.history import history_of, transactional
from tracekit.checks.consistency.initial import first_reads
from tracekit.checks.consistency.subhistories import split_by_key
from tracekit.execution import Execution
from tracekit.history.models import ABSENT
from tracekit.history.models.assignments import CAS, READ, functions_of
from tracekit.history.operations import Outcome
from tracekit.history.sessions import MEMORIES
from tracekit.trace.columns import Column, texts_of
from tracekit.trace.damage.nil import spell_out_nil
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NO_KEY = re.compile(r'^\W*key-does-not-exist\b|^\[20[ ,]+"')
"""Matches Maelstrom's error for a missing key. Early versions wrote its code, not its name."""


def restate_missing_keys(execution: Execution) -> Execution | None:
    """Returns the run in which those operations read nil, or None if the error shows nothing."""
    trace = execution.trace
    f, value = map(trace.get, ("f", "value"))
    rows = _find_errors(trace)
    if not len(rows) or f is None or value is None or not _has_empty_registers(execution):
        return None
    operations = execution.operations
    is_missing = isin(operations.completion, rows)
    is_missing &= operations.outcome == Outcome.FAIL
    is_missing &= isin(functions_of(operations, execution.derive(history_of).model), (READ, CAS))

    kind = trace.kind.copy()
    kind[operations.completion[is_missing]] = Kind.OK
    is_read = kind != trace.kind
    is_read[operations.row[is_missing]] = True
    names = list(dict.fromkeys([*texts_of(f), "read"]))
    functions = np.where(is_read, names.index("read"), f.array)
    f = Column(functions, f.filled | is_read, from_strings(names))
    value = Column(np.where(is_read, -1, value.array), value.filled & ~is_read, value.texts)
    restated = replace(trace, kind=kind, columns={**trace.columns, "f": f, "value": value})
    return Execution(spell_out_nil(restated), execution.options)


def _find_errors(trace: Trace) -> Int64:
    """The rows with that error. CSV and JSON give it as a list of its name and its message."""
    lists = trace.lists("error")
    error = trace.get("error") if lists is None else lists.items
    if not isinstance(error, Column) or error.texts is None:
        return np.empty(0, np.int64)
    codes = [code for code, text in enumerate(texts_of(error)) if NO_KEY.match(text)]
    at = np.flatnonzero(error.filled & isin(error.array, codes))
    return at if lists is None else np.searchsorted(lists.bounds, at, side="right") - 1


def _has_empty_registers(execution: Execution) -> bool:
    """Whether the objects are registers that may start as nil.

    Any other initial value may be the store's default for a key that does not exist.
    """
    history = execution.derive(history_of)
    if history.choice is None or history.model.name not in MEMORIES or transactional(execution):
        return False
    if history.choice.initial is None:
        return bool((first_reads(split_by_key(history)).values == ABSENT).all())
    return history.choice.initial in ("null", "any")
