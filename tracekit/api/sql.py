"""`tracekit.sql`: the command of that name, for Python."""

from __future__ import annotations

from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, Unpack

from duckdb import DuckDBPyRelation

from tracekit.api import Settings, execution_of, result_of
from tracekit.api.result import Result
from tracekit.execution import Execution
from tracekit.explain.queries import run_query
from tracekit.inputs.whole.python_values import Source

if TYPE_CHECKING:
    import pandas as pd


def sql(
    source: Result | Source | Execution, query: str, **settings: Unpack[Settings]
) -> pd.DataFrame:
    """Runs a query on the views events, messages, operations, transactions and violations.

    Returns a pandas table.

    Parameters
    ----------
    source: a result, or any source that `analyze` takes. Checks run only if the query mentions
        violations.
    query: DuckDB's SQL, with ``precedes(a, b)`` and ``concurrent(a, b)``. It may read and write
        files.

    Raises
    ------
    TracekitError: as `analyze`; TK324 for a mistake in the query; TK310 for an event that the run
        does not have.
    """
    with query_source(source, query, settings) as answer:
        return answer.df()


def query_source(
    source: Result | Source | Execution, query: str, settings: Settings
) -> AbstractContextManager[DuckDBPyRelation]:
    """The query's result, to be fetched within a ``with`` block. Raises as `sql` does."""
    if isinstance(source, Result):
        result = result_of(source, settings)
        return run_query(result.require_execution(), query, lambda: result)
    execution = execution_of(source, settings)
    return run_query(execution, query, lambda: result_of(execution, settings))
