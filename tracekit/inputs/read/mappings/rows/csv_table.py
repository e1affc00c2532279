"""Finds a CSV file's header and delimiter from a mapping's column names, and reads its table."""

import csv
from collections import Counter
from collections.abc import Sequence

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.spelling import letters_of
from tracekit.errors import TracekitError
from tracekit.inputs.parse.json.steps import first_names
from tracekit.inputs.parse.lines import all_lines
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.language.mapping import Layout
from tracekit.inputs.read.tables.cells import build_columns, column_of
from tracekit.inputs.read.tables.csv_rows import Header, cells_of, has_final_delimiter, split_table
from tracekit.inputs.read.tables.dialect import DELIMITERS, EMPTY_ROW, MAX_TITLE_LINES
from tracekit.inputs.read.tables.table import LogTable, Needs
from tracekit.trace.building.assemble import validate_columns
from tracekit.trace.columns import matching

FIRST_LINES = 1000
"""The header and the first rows are usually among this many lines."""


def read_csv(data: bytes, layout: Layout, needs: Needs, rejects: Rejects) -> LogTable:
    """Reads a table whose lines end in line feeds.

    Raises TracekitError TK104 or TK201 if its header is bad.
    """
    texts = all_lines(data).view(pa.large_string())
    filled = np.flatnonzero(~matching(texts[:FIRST_LINES], EMPTY_ROW))
    if len(filled) < 2 * MAX_TITLE_LINES:
        filled = np.flatnonzero(~matching(texts, EMPTY_ROW))
    if not len(filled):
        return LogTable(filled, texts[:0], {})

    filled = filled[:FIRST_LINES]
    header = _read_header(
        texts.take(filled).to_pylist(), (filled + 1).tolist(), layout, needs.paths, rejects
    )
    rows, lines = split_table(data, header, rejects)
    cells = dict(zip(header.names, rows.columns, strict=True))

    def build(name: str) -> Values:
        return column_of(
            cells[name], is_bulk=name in needs.bulk, keeps_spaces=name in needs.verbatim
        )

    first_lines = pc.ascii_rtrim(texts.take(lines - 1), "\n")
    table = LogTable(lines, first_lines, build_columns(build, cells, len(lines)), needs)
    table.notation = header.notation
    return table


def _read_header(
    texts: list[str], lines: list[int], layout: Layout, paths: Sequence[str], rejects: Rejects
) -> Header:
    """Returns the header, given the first lines that are not empty. It may span several."""
    start = 0 if layout.columns else _find_header(texts, layout, paths)
    delimiter = _find_delimiter(texts[start : start + MAX_TITLE_LINES], layout, paths)
    at = f"{rejects.source}, line {lines[start]}"
    if layout.columns:
        validate_columns([name for name in layout.columns if name in paths], at)
        return Header(0, delimiter, list(layout.columns), padded=True)

    reader = csv.reader(
        (text.replace("\r", " ") for text in texts[start:]),
        delimiter=delimiter,
        skipinitialspace=True,
    )
    try:
        names = _column_names(next(reader), paths)
    except csv.Error as error:
        hint = "look for a quotation mark that is not closed"
        raise TracekitError(
            "TK201", "cannot read the table's header", at=at, found=str(error), help=hint
        ) from None

    validate_columns([name for name in names if name], at)
    end = start + reader.line_num
    rejects.use(lines[start:end])
    return Header(
        lines[end - 1],
        delimiter,
        names,
        True,
        has_final_delimiter(texts[end:], delimiter, len(names)),
    )


def _find_header(texts: list[str], layout: Layout, paths: Sequence[str]) -> int:
    """Returns the index of the header line, which may be below a title."""
    wanted = {letters_of(path) for path in paths}
    for place, line in enumerate(texts[:MAX_TITLE_LINES]):
        cells = line.split(_find_delimiter([line], layout, paths))
        if len(wanted & {letters_of(cell) for cell in cells}) * 2 > len(wanted):
            return place
    return 0


def _find_delimiter(lines: Sequence[str], layout: Layout, paths: Sequence[str]) -> str:
    """Returns the mapping's delimiter, or else the one that is most frequent in the first line.

    Commas take precedence if they give the columns that the mapping names: a cell may be full of
    semicolons.
    """
    frequent = layout.delimiter or max(DELIMITERS, key=lines[0].count)
    if layout.delimiter or frequent == ",":
        return frequent
    wanted = set(map(letters_of, first_names(paths))) - {""}

    def fit(delimiter: str) -> int:
        if layout.columns:
            return sum(len(cells_of(line, delimiter)) == len(layout.columns) for line in lines)
        return len(wanted & set(map(letters_of, cells_of(lines[0], delimiter))))

    return "," if fit(",") >= max(fit(frequent), 1) else frequent


def _column_names(cells: list[str], paths: Sequence[str]) -> list[str]:
    """Returns the column names, in the mapping's spelling where that is unambiguous."""
    names = [cell.strip() for cell in cells]
    folded = [letters_of(name) for name in names]
    spelled = {letters_of(path): path for path in paths if path not in names}
    uses = Counter(folded)
    return [
        spelled.get(fold, name) if uses[fold] == 1 else name
        for name, fold in zip(names, folded, strict=True)
    ]
