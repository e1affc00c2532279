"""Finds the events that lack a field which they must have.

Such an event keeps a check that reads it from passing.

A rule cannot compare what is not recorded, so it passes over these events. `account_for_events` is
applied to the result of every rule, which therefore need not report them. The vocabulary says which
fields each event must have.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import lru_cache

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, isin
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Statement, Why, code_of
from tracekit.checks.rules.fields import missing_fields
from tracekit.checks.rules.gaps import whole_run
from tracekit.execution import Execution
from tracekit.results import CheckResult
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import FIELD, Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import domain_fields, find_field, find_vocabulary
from tracekit.vocabulary.expected import OF_EVERY_DOMAIN, Expected


@immutable_value
class Scope:
    """What a check looks at.

    Attributes
    ----------
    domain: the prefix of its events and fields.
    reads: its fields, or globs. The names of the domain's events always count.
    selects: the names of its events. If empty, all events.
    """

    domain: str
    reads: tuple[str, ...]
    selects: tuple[str, ...] = ()

    def expectations(self) -> Iterator[tuple[Expected, str]]:
        """Each field that is read, with each statement about who must have it."""
        vocabulary = find_vocabulary(self.domain)
        own = vocabulary.expectations() if vocabulary else ()
        for expected in (*own, *OF_EVERY_DOMAIN):
            for field in expected.fields:
                if _is_read(field, self.reads):
                    yield expected, field


@lru_cache(maxsize=4096)
def _is_read(field: str, globs: tuple[str, ...]) -> bool:
    return field == "name" or any(fnmatchcase(field, glob) for glob in globs)


def account_for_events(execution: Execution, scope: Scope, result: CheckResult) -> CheckResult:
    """Adds a reason for each field that an event in the scope lacks. Violations stand."""
    reasons = [
        reason for reason in why_incomplete(execution, scope) if reason not in result.reasons
    ]
    if not reasons:
        return result
    # Events without their fields are the true reason why nothing was examined.
    others = [reason for reason in result.reasons if code_of(reason) is not Why.NOTHING_EXAMINED]
    return replace(result, reasons=(*others, *reasons))


def why_incomplete(execution: Execution, scope: Scope) -> tuple[Statement, ...]:
    """For each field that some event in the scope lacks, a reason that names the first such event.

    A part of a large run also asks the run's sample, since its cut may have left the event out for
    lack of that field.
    """
    reasons: dict[str, Statement] = {}
    for run in dict.fromkeys((whole_run(execution), execution)):
        for field, lacking in run.derive(IncompleteEvents).of_scope(scope):
            rows = _in_scope(run, scope, lacking)
            if len(rows) and field not in reasons:
                reasons[field] = describe_missing(run, field, int(rows[0]))
    return tuple(reasons.values())


def _in_scope(execution: Execution, scope: Scope, rows: Int64) -> Int64:
    trace = execution.trace
    if len(rows) and scope.selects:
        is_nameless = ~_has(trace, "name")[rows]
        rows = rows[trace.named(*scope.selects)[rows] | is_nameless]
    if execution.deferred is not None:
        # Another window judges these rows, and may have removed fields from them.
        rows = rows[~execution.deferred[rows]]
    return rows


def describe_missing(execution: Execution, field: str, row: int) -> Statement:
    """The reason that the event in a row lacks a field, or that all events do."""
    trace = execution.trace
    if field in domain_fields() and (unrecorded := missing_fields(execution, field)):
        return unrecorded[0]
    column = trace.get(field)
    source = trace.source(row)
    problem = "negative" if column is not None and column.at(row) is not None else "missing"
    where = f" ({source})" if source else ""
    # Other events have the field, so this kind of log does record it. But a Recorder cannot name
    # a message whose sender records nothing.
    context = trace.get("recorder.context")
    has_no_sender = field == "message" and context is not None and context.at(row) == "none"
    sentence = f"{field} is {problem} at {trace.event(row)}{where}"
    return Statement(Why.FIELD_MISSING, sentence, excusable=has_no_sender)


class IncompleteEvents:
    """The events of a run that lack a field. Get it with ``execution.derive(IncompleteEvents)``."""

    def __init__(self, execution: Execution) -> None:
        self.trace = execution.trace
        self._lacking: dict[tuple[Expected, str], Int64] = {}
        self._of_scope: dict[Scope, list[tuple[str, Int64]]] = {}

    def of_scope(self, scope: Scope) -> list[tuple[str, Int64]]:
        """Each field of a scope that some events lack, with their rows.

        Many checks share a scope.
        """
        if scope not in self._of_scope:
            fields = [
                (field, self.lacking(expected, field)) for expected, field in scope.expectations()
            ]
            self._of_scope[scope] = [(field, rows) for field, rows in fields if len(rows)]
        return self._of_scope[scope]

    def lacking(self, expected: Expected, field: str) -> Int64:
        """The rows of the events that must have a field and do not, in ascending order.

        O(n), once.
        """
        if (expected, field) not in self._lacking:
            self._lacking[expected, field] = self._find(expected, field)
        return self._lacking[expected, field]

    def _find(self, expected: Expected, field: str) -> Int64:
        trace = self.trace
        nothing = np.empty(0, np.int64)
        if field not in trace and not expected.always:
            return nothing
        has_field = _has(trace, field)
        if has_field.all():
            return nothing
        selected = _select(trace, expected)
        rows = np.flatnonzero(selected & ~has_field)
        rows = rows[_is_judged(trace, rows)]
        if expected.always or not len(rows):
            return rows
        if not expected.like:
            return rows if (selected & has_field).any() else nothing
        return rows[_resembles(trace, rows, np.flatnonzero(has_field), expected.like)]


def _has(trace: Trace, field: str) -> Bool:
    """Which events have a value.

    Rules take a negative number in a domain's field for a missing one.
    """
    column = trace.columns.get(field)
    if column is None:
        return np.zeros(len(trace), np.bool_)
    declared = None if field in FIELD else find_field(field)
    is_integer = declared is not None and declared.is_numeric
    if is_integer and isinstance(column, Column) and column.texts is None:
        return column.filled & (column.array >= 0)
    return column.filled


def _select(trace: Trace, expected: Expected) -> Bool:
    """The events that an expectation is about."""
    selected = trace.is_kind(*expected.kinds) if expected.kinds else np.ones(len(trace), np.bool_)
    if expected.events:
        names = [
            name for name in trace.names if any(fnmatchcase(name, glob) for glob in expected.events)
        ]
        selected &= trace.named(*names)
    if expected.having:
        selected &= _has_any(trace, expected.having)
    if expected.unless:
        field, value = expected.unless
        column = trace.get(field)
        if column is not None and column.texts is not None:
            selected &= ~(column.filled & (column.array == column.code(value)))
    return selected


def _has_any(trace: Trace, fields: Sequence[str]) -> Bool:
    has_one = np.zeros(len(trace), np.bool_)
    for field in trace.columns.keys() & fields:
        column = trace.columns[field]
        has_one |= (
            np.diff(column.bounds) > 0 if isinstance(column, ListColumn) else _has(trace, field)
        )
    return has_one


def _is_judged(trace: Trace, rows: Int64) -> Bool:
    """Rules bind neither faults nor Byzantine processes."""
    is_judged: Bool = trace.kind[rows] != Kind.FAULT
    if len(rows):
        byzantine = [trace.process_code(name) for name in trace.whole.byzantine]
        is_judged &= ~isin(trace.process[rows], byzantine)
    return is_judged


def _resembles(trace: Trace, rows: Int64, others: Int64, like: Sequence[str]) -> Bool:
    """Which of the rows agree with one of the others in some columns."""
    both = np.concatenate([rows, others])
    codes = combine_codes(*(_codes_of(trace, name, both) for name in like))
    return isin(codes[: len(rows)], codes[len(rows) :])


def _codes_of(trace: Trace, name: str, rows: Int64) -> Int64:
    """The codes of the process, the kind or a column of strings in some rows; -1 where absent."""
    if name in ("process", "kind"):
        codes = trace.process if name == "process" else trace.kind
        return codes[rows].astype(np.int64)
    column = trace.get(name)
    return np.full(len(rows), -1) if column is None else column.gather(rows, np.int64)
