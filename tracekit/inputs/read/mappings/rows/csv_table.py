"""Reads a CSV file as a table with the columns that a mapping names."""

from collections import Counter
from collections.abc import Sequence

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.spelling import letters_of
from tracekit.errors import TracekitError
from tracekit.inputs.parse.lines import all_lines, text_lines
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.language.mapping import Layout
from tracekit.inputs.read.tables.cells import build_columns, column_of
from tracekit.inputs.read.tables.csv_rows import split_table
from tracekit.inputs.read.tables.header import (
    Header,
    cells_of,
    choose_delimiter,
    find_header,
    read_header,
    take_sample,
)
from tracekit.inputs.read.tables.table import LogTable, Needs
from tracekit.trace.building.assemble import validate_columns


def read_csv(data: bytes, layout: Layout, needs: Needs, rejects: Rejects) -> LogTable:
    """Reads a table whose lines end in line feeds.

    Raises TracekitError TK104 or TK201 if its header is bad.
    """
    header = header_of(data, layout, needs.paths)
    if header is None:
        return LogTable(np.empty(0, np.int64), pa.array([], pa.large_string()), {})
    at = f"{rejects.source}, line {header.row + 1}"
    if not header.names:
        hint = "look for a quotation mark that is not closed"
        raise TracekitError("TK201", "cannot read the table's header", at=at, help=hint)
    if not layout.columns:
        header = header._replace(names=_respell(header.names, needs.paths))
    return read_rows(data, header, needs, rejects)


def header_of(data: bytes, layout: Layout, paths: Sequence[str] = ()) -> Header | None:
    """Returns the header that a mapping finds or declares, or None if the table is empty."""
    sample = take_sample(text_lines(data))
    if not sample:
        return None
    delimiter = layout.delimiter or choose_delimiter(sample[0][1])
    if layout.columns:
        has_commas = any(len(cells_of(text, ",")) == len(layout.columns) for _, text in sample)
        if has_commas and not layout.delimiter:  # A cell may be full of semicolons.
            delimiter = ","
        return Header(0, delimiter, list(layout.columns), row=sample[0][0])
    header = find_header(text_lines(data), paths, is_table=True, delimiter=layout.delimiter or "")
    return header or read_header(sample, delimiter)


def read_rows(data: bytes, header: Header, needs: Needs, rejects: Rejects) -> LogTable:
    """Reads the rows below a header. Raises TracekitError TK104 if it repeats a name."""
    names = [name for name in header.names if (name if header.line else name in needs.paths)]
    validate_columns(names, f"{rejects.source}, line {header.row + 1}")
    rejects.use(list(range(header.row + 1, header.line)))
    rows, lines = split_table(data, header, rejects)
    cells = dict(zip(header.names, rows.columns, strict=True))

    def build(name: str) -> Values:
        return column_of(
            cells[name], is_bulk=name in needs.bulk, keeps_spaces=name in needs.verbatim
        )

    texts = all_lines(data).view(pa.large_string())
    first_lines = pc.ascii_rtrim(texts.take(lines - 1), "\n")
    table = LogTable(lines, first_lines, build_columns(build, cells, len(lines)), needs)
    table.notation = header.notation
    return table


def _respell(names: list[str], paths: Sequence[str]) -> list[str]:
    """Returns the column names, in the mapping's spelling where that is unambiguous."""
    folded = [letters_of(name) for name in names]
    spelled = {letters_of(path): path for path in paths if path not in names}
    uses = Counter(folded)
    return [
        spelled.get(fold, name) if uses[fold] == 1 else name
        for name, fold in zip(names, folded, strict=True)
    ]
