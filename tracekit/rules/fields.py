"""What a recording has and what it lacks, whatever the protocol: fields, rows, ends."""

from __future__ import annotations

from collections.abc import Iterable

from tracekit.execution import Execution
from tracekit.trace.assemble import describe, fits
from tracekit.vocabulary import domain_fields

ORDER_FIELDS = frozenset({"message", "peer", "index"})
"""Fields beside a protocol's own that its checks are built from."""


def domain_occurs(execution: Execution, domain: str) -> bool:
    """Whether the trace has any event or field of a domain."""
    trace, prefix = execution.trace, f"{domain}."
    return any(name.startswith(prefix) for name in (*trace.names, *trace.columns))


def recorded(execution: Execution, name: str) -> bool:
    """Whether any row has a value in a domain's column, of the type that the vocabulary gives it."""
    column = execution.trace.columns.get(name)
    return column is not None and bool(column.present.any()) and fits(column, domain_fields()[name].type)


def not_recorded(execution: Execution, *names: str) -> tuple[str, ...]:
    """One reason for each field that no event has, or that has another type than the vocabulary gives it."""
    return tuple(_why_not(execution, name) for name in names if not recorded(execution, name))


def _why_not(execution: Execution, name: str) -> str:
    columns = execution.trace.columns
    column = columns.get(name)
    if column is not None and column.present.any():
        return f"{name} is not recorded as {domain_fields()[name].type}, but as {describe(column)}"
    return f"{name} is not recorded{_spelled(name, columns)}"


def _spelled(name: str, columns: Iterable[str]) -> str:
    """`` (raft.lastIndex is)`` where a field differs in capitals and underscores only."""
    plain = _plain(name)
    near = [column for column in columns if column != name and _plain(column) == plain]
    return f" ({near[0]} is)" if near else ""


def _plain(name: str) -> str:
    return name.replace("_", "").replace("-", "").lower()
