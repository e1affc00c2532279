"""Which of a domain's fields a recording has.

For missing events, see `tracekit.checks.rules.gaps`.
"""

from __future__ import annotations

from collections.abc import Iterable

from tracekit.base.statements import Statement, Why
from tracekit.execution import Execution
from tracekit.trace.building.assemble import describe, fits
from tracekit.vocabulary import domain_fields

ORDER_FIELDS = frozenset({"message", "peer", "index"})
"""Fields that every protocol's checks depend on, in addition to its own."""


def domain_occurs(execution: Execution, domain: str) -> bool:
    """Whether the trace has any event or field of a domain."""
    trace = execution.trace
    prefix = f"{domain}."
    return any(name.startswith(prefix) for name in (*trace.names, *trace.columns))


def is_recorded(execution: Execution, name: str) -> bool:
    """Whether any row has a value in a domain's column, of the type that the vocabulary gives."""
    column = execution.trace.whole.columns.get(name)
    return (
        column is not None
        and bool(column.filled.any())
        and fits(column, domain_fields()[name].type)
    )


def missing_fields(execution: Execution, *names: str) -> tuple[Statement, ...]:
    """One reason for each of these fields that no event has, or that has the wrong type.

    The vocabulary gives the right type.
    """
    absent = [name for name in names if not is_recorded(execution, name)]
    return tuple(Statement(Why.FIELD_MISSING, _why_missing(execution, name)) for name in absent)


def _why_missing(execution: Execution, name: str) -> str:
    columns = execution.trace.whole.columns
    column = columns.get(name)
    if column is not None and column.filled.any():
        return f"{name} is recorded as {describe(column)}, not as {domain_fields()[name].type}"
    return f"{name} is not recorded{_spelling_hint(name, columns)}"


def _spelling_hint(name: str, columns: Iterable[str]) -> str:
    """A hint if a column differs from the name only in case and separators.

    An example is `` (raft.lastIndex is)``.
    """
    normalized = _normalize(name)
    near = [column for column in columns if column != name and _normalize(column) == normalized]
    return f" (did you mean {near[0]}?)" if near else ""


def _normalize(name: str) -> str:
    return name.replace("_", "").replace("-", "").lower()
