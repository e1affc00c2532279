"""tracekit sql"""

import json
import re
import sys
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager
from typing import Any, cast

import click
lazy import pyarrow as pa
lazy import pyarrow.compute as pc
lazy from duckdb import DuckDBPyRelation

from tracekit.base.words import clean, clean_json, count
from tracekit.cli.completion import checks, consistency, models, offer
from tracekit.cli.encoding import write_for_programs
from tracekit.cli.output import emit
from tracekit.cli.reading_options import from_option, line_option
from tracekit.cli.text import read_one
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.choice import Choice, with_lines
lazy from tracekit.api import KEYWORDS, Settings
lazy from tracekit.api.sql import query_source
lazy from tracekit.base.spreadsheet import escape
lazy from tracekit.explain.queries import can_query_lines, query_lines
lazy from tracekit.inputs.find.paths import Files
lazy from tracekit.inputs.whole.runs import Inputs, read_runs

# The most rows shown in a table, and the number of rows written at a time.
SHOWN = 100
BATCH = 10_000
AS_TEXT = "columns(*)::varchar"
NUMBER = re.compile(r"U?(TINY|SMALL|BIG|HUGE)?INT(EGER)?|DOUBLE|FLOAT|DECIMAL.*")


@click.command(
    epilog="""\b
Examples:
  tracekit sql run.parquet "describe messages"
  tracekit sql run.parquet "select sender, count(*) from messages where receive is null group by 1"
  tracekit sql run.parquet "select event, name from events where concurrent(event, 'n1:40')"
  tracekit sql n1.log "select line, text from lines where level = 'error'"
  tracekit sql history.edn "from violations" --expect serializable --format json"""
)
@click.argument("traces", nargs=-1, metavar="TRACE...", shell_complete=offer(files=True))
@click.argument("query")
@click.option(
    "--format",
    "output",
    type=click.Choice(["table", "csv", "json"]),
    default="table",
    help="Choose the output format. A table shows only the first 100 rows. Default: table.",
)
@line_option
@from_option
@click.option(
    "--check",
    "checks",
    multiple=True,
    metavar="GLOB",
    help=(
        "Require the checks that match this name or glob when filling the violations view, "
        "as in `tracekit analyze`. May be repeated."
    ),
    shell_complete=offer(checks),
)
@click.option(
    "--model",
    metavar="NAME",
    help=(
        "Interpret client operations with this model, such as kv or queue, "
        "as in `tracekit analyze`."
    ),
    shell_complete=offer(models, files=True),
)
@click.option(
    "--expect",
    metavar="MODEL|LEVEL",
    help=(
        "Require this consistency model or isolation level when filling the violations view, "
        "as in `tracekit analyze`."
    ),
    shell_complete=offer(consistency),
)
@click.option(
    "--monitor",
    "monitors",
    multiple=True,
    metavar="FILE.py",
    help=(
        "Also run the monitors in this Python file when filling the violations view. "
        "May be repeated."
    ),
    shell_complete=offer(files=True),
)
def command(
    traces: tuple[str, ...],
    query: str,
    output: str,
    lines: tuple[str, ...],
    from_: tuple[Choice, ...],
    **settings: Any,
) -> None:
    """Query a run with SQL.

    QUERY uses DuckDB's dialect. It can read the views events, messages, operations, transactions
    and violations, and for any text log the view lines. The functions precedes(a, b) and
    concurrent(a, b) compare two events by happens-before. Several files, or the files in a folder,
    are joined as the logs of one run.
    """
    if not traces or not query.strip():
        raise click.UsageError('Give a trace and a query: tracekit sql run.parquet "show tables"')
    if output != "table":
        write_for_programs()
    is_terminal = sys.stdout.isatty()
    format = "text" if output == "table" or (output == "csv" and is_terminal) else output
    try:
        with _query(traces, with_lines(from_, lines), query, cast("Settings", settings)) as answer:
            for text in {"table": _table, "csv": _csv, "json": _json}[output](answer):
                emit(clean(text, lines=True) if is_terminal else text, format=format, end="")
    except TracekitError as error:
        error.at = next(
            (option for option, keyword in KEYWORDS.items() if keyword == error.at), error.at
        )
        raise


def _query(
    sources: tuple[str, ...], choices: Sequence[Choice], query: str, settings: Settings
) -> AbstractContextManager[DuckDBPyRelation]:
    given: list[Files] = []  # A pipe can be read only once.

    def gather(files: Files, *more: Any, **keywords: Any) -> Inputs:
        given.append(files)
        return read_runs(files, *more, **keywords)

    try:
        trace = read_one(sources, choices, gather=gather)
    except TracekitError as error:
        if given and can_query_lines(error, query):
            return query_lines(given[0], query)
        raise
    return query_source(trace, query, settings)


def _table(answer: DuckDBPyRelation) -> Iterator[str]:
    rows = answer.project(AS_TEXT).limit(SHOWN + 1).fetchall()
    head, *body = (
        ["NULL" if cell is None else clean(cell) for cell in row]
        for row in (answer.columns, *rows[:SHOWN])
    )
    widths = [max(map(len, column)) for column in zip(head, *body, strict=True)]
    sides = [">" if NUMBER.fullmatch(str(kind)) else "<" for kind in answer.types]
    for row in (head, ["-" * width for width in widths], *body):
        cells = (
            f"{cell:{side}{width}}" for cell, side, width in zip(row, sides, widths, strict=True)
        )
        yield "  ".join(cells).rstrip() + "\n"
    yield (
        f"showing the first {SHOWN} rows; --format csv prints all of them\n"
        if len(rows) > SHOWN
        else f"{count(len(rows), 'row')}\n"
    )


def _csv(answer: DuckDBPyRelation) -> Iterator[str]:
    batches = answer.project(AS_TEXT).to_arrow_table().to_batches(BATCH)
    yield _csv_lines([pa.array([name]) for name in answer.columns])
    for batch in batches:
        yield _csv_lines(batch.columns)


def _csv_lines(columns: Sequence[pa.Array]) -> str:
    # A spreadsheet may split at semicolons and tabs too. An empty line would not count as a row.
    # A line that starts with two colons would be a command to GitHub.
    needs_quotes = r'[",;\t\r\n]|^[\s\pZ]*::[a-zA-Z]' + ("" if len(columns) > 1 else "|^$")
    cells = []
    for column in columns:
        texts = escape(column.cast("string").fill_null(""))
        quoted = pc.binary_join_element_wise('"', pc.replace_substring(texts, '"', '""'), '"', "")
        cells.append(pc.if_else(pc.match_substring_regex(texts, needs_quotes), quoted, texts))
    return "".join(f"{line}\n" for line in pc.binary_join_element_wise(*cells, ",").to_pylist())


def _json(answer: DuckDBPyRelation) -> Iterator[str]:
    """An array with an object on each line."""
    objects = answer.set_alias("_row").project("to_json(_row)::varchar").to_arrow_table()[0]
    yield "["
    for start in range(0, len(objects), BATCH):
        lines = (
            clean_json(_replace_non_finite(text))
            for text in objects.slice(start, BATCH).to_pylist()
        )
        yield (",\n " if start else "") + ",\n ".join(lines)
    yield "]\n"


def _replace_non_finite(text: str) -> str:
    """Replaces NaN and Infinity with null. DuckDB writes them, but JSON does not have them."""
    if "NaN" not in text and "Infinity" not in text:
        return text
    return json.dumps(json.loads(text, parse_constant=lambda name: None), separators=(",", ":"))
