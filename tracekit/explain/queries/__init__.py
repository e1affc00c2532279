"""SQL over one run, through DuckDB.

``views.py`` and ``lines.py`` have the views, and ``order.py`` the functions. See docs/reference/sql.md.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import duckdb

from tracekit.analysis.result import RunResult
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.explain.queries.order import Order
from tracekit.explain.queries.views import VIEWS, violations
from tracekit.inputs.find.paths import Files
from tracekit.inputs.lines.files import find_node_logs, with_node_logs
from tracekit.trace.trace import Trace

NAMES = (*VIEWS, "violations", "lines")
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
    words = _find_words(query)
    order = Order(execution)
    with _connect() as database:
        for name in words & VIEWS.keys():
            database.register(name, VIEWS[name](execution))
        if "violations" in words:
            database.register("violations", violations(analyze()))
        if "lines" in words:
            _add_lines(database, with_node_logs(execution.trace).files, execution.trace)
        how: dict[str, Any] = {
            "return_type": "BOOLEAN",
            "type": "arrow",
            "null_handling": "special",
        }
        for function in (order.precedes, order.concurrent):
            database.create_function(function.__name__, function, **how)
        try:
            yield _ask(database, query)
        except duckdb.Error as error:
            raise order.error or _query_error(error, query, execution.trace.columns) from None


@contextmanager
def query_lines(files: Files, query: str) -> Iterator[duckdb.DuckDBPyRelation]:
    """Does what `run_query` does for files that are not one run, which have only their lines."""
    paths = list(files.paths.values())
    with _connect() as database:
        _add_lines(database, dict.fromkeys([*paths, *find_node_logs(paths)]), None)
        try:
            yield _ask(database, query)
        except duckdb.Error as error:
            raise _query_error(error, query, ()) from None


def can_query_lines(error: TracekitError, query: str) -> bool:
    """Whether an error only says that the files are not one run, and the query needs none."""
    is_no_run = error.code in ("TK201", "TK206", "TK210", "TK231", "TK233")
    without_strings = re.sub(r"'[^']*'", "", query.lower())
    return is_no_run and set(re.findall(r"\w+", without_strings)) & set(NAMES) == {"lines"}


def _find_words(query: str) -> set[str]:
    words = set(re.findall(r"\w+", query.lower()))
    return words | set(NAMES) if words & CATALOGUE else words


def _connect() -> duckdb.DuckDBPyConnection:
    database = duckdb.connect(config={"autoinstall_known_extensions": False})
    database.execute("set python_enable_replacements = false; set enable_progress_bar = false")
    return database


def _add_lines(
    database: duckdb.DuckDBPyConnection, paths: Iterable[Path], trace: Trace | None
) -> None:
    from tracekit.explain.queries.lines import WITH_JSON, lines

    database.register("lines", database.from_arrow(lines(paths, trace)).project(WITH_JSON))


def _ask(database: duckdb.DuckDBPyConnection, query: str) -> duckdb.DuckDBPyRelation:
    answer: duckdb.DuckDBPyRelation | None = database.sql(query)
    return database.sql("select true as done") if answer is None else answer


def _query_error(error: Exception, query: str, columns: Iterable[str]) -> TracekitError:
    step = f"the views are {', '.join(NAMES)}; `describe events` lists columns"
    for name in columns:
        if "." in name and re.search(rf'(?<![\w"\']){re.escape(name)}\b', query):
            step = f'a column with a dot needs quotes: "{name}"'
    found = str(error).strip().replace("\n\n", "\n").expandtabs(2)
    # DuckDB knows only the views that were built, and suggests its own tables
    if "Table with name" in found:
        found = re.sub(r"\nDid you mean.*", "", found)
    return TracekitError("TK324", "the query failed", found=found, help=step)
