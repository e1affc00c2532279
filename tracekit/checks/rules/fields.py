"""Which of a domain's fields a recording has, and how to read those that it may lack.

For missing events, see `tracekit.checks.rules.gaps`.
"""

from collections.abc import Callable

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.statements import Statement, Why
from tracekit.execution import Execution
from tracekit.trace.building.assemble import describe, fits
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.trace import Trace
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
    return tuple(_why_missing(execution, name) for name in absent)


def _why_missing(execution: Execution, name: str) -> Statement:
    columns = execution.trace.whole.columns
    column = columns.get(name)
    if column is not None and column.filled.any():
        wanted = domain_fields()[name].type
        sentence = f"{name} is recorded as {describe(column)}, not as {wanted}"
        return Statement(Why.FIELD_MISSING, sentence, step=f"record {name} as {wanted}")

    why = Statement(Why.FIELD_MISSING, f"{name} is not recorded", lacks=name)
    near = [other for other in columns if other != name and _normalize(other) == _normalize(name)]
    if not near:
        return why
    return why.reworded(f"{why} (did you mean {near[0]}?)", step=f"rename {near[0]} to {name}")


def _normalize(name: str) -> str:
    return name.replace("_", "").replace("-", "").lower()


def numbers_or(trace: Trace, name: str, absent: int) -> Int64:
    """The numbers of a column, with `absent` in the rows that have none."""
    column = trace.get(name)
    if column is None or column.texts is not None:
        return np.full(len(trace), absent)
    return np.where(column.filled, column.array.astype(np.int64, copy=False), absent)


def has_text(column: Column | None, size: int, is_wanted: Callable[[str], bool]) -> Bool:
    """Which of `size` rows have a wanted string. It asks once about each distinct string."""
    if column is None or column.texts is None:
        return np.zeros(size, np.bool_)
    by_code = np.array([*map(is_wanted, column.texts.to_pylist()), False])
    wanted: Bool = by_code[column.array] & column.filled
    return wanted


def strings_in(trace: Trace, name: str) -> Column | None:
    """The strings of a field, or the members of all its lists. None if there are no strings."""
    column = trace.columns.get(name)
    cells = column.items if isinstance(column, ListColumn) else column
    return cells if isinstance(cells, Column) and cells.texts is not None else None
