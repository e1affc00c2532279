"""SQL over one run, through DuckDB.

``views.py`` has the views, ``order.py`` the functions. See docs/guides/sql.md.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import duckdb

from tracekit.analysis.result import RunResult
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.explain.queries.order import Order
from tracekit.explain.queries.views import VIEWS, violations

NAMES = (*VIEWS, "violations")
CATALOGUE = {"show", "information_schema", "duckdb_views", "duckdb_columns"}
"""Words that show that a query asks which views exist."""


@contextmanager
def run_query(
    execution: Execution, query: str, analyze: Callable[[], RunResult]
) -> Iterator[duckdb.DuckDBPyRelation]:
    """The query's result, to be fetched within the block.

    Only views that the query names are built.

    analyze: returns the run's result. It is called only if the query mentions violations.

    Raises
    ------
    TracekitError: TK324 for a mistake in the query; TK310 for an event that the run does not have.
    """
    words = set(re.findall(r"\w+", query.lower()))
    words |= set(NAMES) if words & CATALOGUE else set()
    order = Order(execution)
    with duckdb.connect(config={"autoinstall_known_extensions": False}) as database:
        database.execute("set python_enable_replacements = false; set enable_progress_bar = false")
        for name in words & VIEWS.keys():
            database.register(name, VIEWS[name](execution))
        if "violations" in words:
            database.register("violations", violations(analyze()))
        how: dict[str, Any] = {
            "return_type": "BOOLEAN",
            "type": "arrow",
            "null_handling": "special",
        }
        for function in (order.precedes, order.concurrent):
            database.create_function(function.__name__, function, **how)
        try:
            answer: duckdb.DuckDBPyRelation | None = database.sql(query)
            yield database.sql("select true as done") if answer is None else answer
        except duckdb.Error as error:
            raise order.error or _query_error(error, query, execution) from None


def _query_error(error: Exception, query: str, execution: Execution) -> TracekitError:
    step = f"the views are {', '.join(NAMES)}; `describe events` lists columns"
    for name in execution.trace.columns:
        if "." in name and re.search(rf'(?<![\w"\']){re.escape(name)}\b', query):
            step = f'a column with a dot needs quotes: "{name}"'
    found = str(error).strip().replace("\n\n", "\n").expandtabs(2)
    # DuckDB knows only the views that were built, and suggests its own tables
    if "Table with name" in found:
        found = re.sub(r"\nDid you mean.*", "", found)
    return TracekitError("TK324", "the query failed", found=found, help=step)
