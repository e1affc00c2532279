"""`tracekit.sql`: the command of that name, for Python."""

import os
from contextlib import AbstractContextManager
from typing import Unpack

from duckdb import DuckDBPyRelation
lazy import pandas as pd

from tracekit.api import Settings, execution_of, result_of
from tracekit.api.result import Result
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.explain.queries import can_query_lines, query_lines, run_query
from tracekit.inputs.find.paths import find_files
from tracekit.inputs.whole.python_values import Source


def sql(
    source: Result | Source | Execution, query: str, **settings: Unpack[Settings]
) -> pd.DataFrame:
    """Runs a query on the views events, messages, operations, transactions, violations and lines.

    Returns a pandas table. A query of the lines alone works on any text log.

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
    try:
        execution = execution_of(source, settings)
    except TracekitError as error:
        sources = source if isinstance(source, list | tuple) else [source]
        paths = [os.fspath(one) for one in sources if isinstance(one, str | os.PathLike)]
        if paths and can_query_lines(error, query):
            return query_lines(find_files(paths), query)
        raise
    return run_query(execution, query, lambda: result_of(execution, settings))
