"""Finds a CSV file's header and delimiter, for every reader of tables.

The header may be below a title. It is the row with most of the names that the reader is after.
If no row has any, it is the row of words that the most rows below it are as wide as.
"""

import csv
import re
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from itertools import islice
from typing import NamedTuple

from tracekit.base.spelling import letters_of
from tracekit.inputs.parse.json.steps import first_names
from tracekit.inputs.parse.numbers import EITHER_MARK, Notation
from tracekit.inputs.read.tables.dialect import DELIMITERS, EMPTY_ROW, MAX_TITLE_LINES
from tracekit.trace.tables.arrow_types import ROW_LABELS

SAMPLE = 2 * MAX_TITLE_LINES
"""This many lines that are not empty show how a table is written."""
PLAIN_NAME = rf"(?:[A-Za-z_@#][\w @.()/-]*|{ROW_LABELS})?"
NOT_IN_HEADER = r'[={]|":|\d:\d\d'
"""Finds a pair, JSON or a time of day, which shows that a line with commas is a log's."""


class Header(NamedTuple):
    """How a table is written.

    Attributes
    ----------
    line: the last line above the rows, counting from 1.
    padded: whether the spaces around cells are removed. Those inside quotes never are.
    final_delimiter: whether the rows end with a delimiter, although the header does not.
    row: how many lines are above the header.
    """

    line: int
    delimiter: str
    names: list[str]
    padded: bool = True
    final_delimiter: bool = False
    row: int = 0

    @property
    def notation(self) -> Notation | None:
        """How numbers are usually written.

        Spreadsheets use semicolons where the comma is the decimal mark.
        """
        return EITHER_MARK if self.delimiter == ";" else None

    @property
    def width(self) -> int:
        """The number of cells in a row."""
        return len(self.names) + self.final_delimiter

    def has_any(self, paths: Collection[str]) -> bool:
        """Whether it has the column that one of the paths starts with, in any spelling."""
        return _count_known(self.names, _letters_of_columns(paths)) > 0


def cells_of(line: str, delimiter: str, *, keep_padding: bool = False) -> list[str]:
    """Splits one line."""
    try:
        return next(csv.reader([line], delimiter=delimiter, skipinitialspace=not keep_padding), [])
    except csv.Error:
        return []


def choose_delimiter(line: str, wanted: Collection[str] = ()) -> str:
    """Returns the delimiter that gives a line the most wanted names, or else the most cells.

    Sniffers are no better. `csv.Sniffer` fails on most tables with a cut row, and DuckDB's, which
    agrees with this rule, would add a tenth of a second to the reading of every small log.
    """

    def fit(delimiter: str) -> tuple[int, int]:
        cells = cells_of(line, delimiter) if delimiter in line else []
        return _count_known(cells, wanted), len(cells)

    return max(DELIMITERS, key=fit)


def find_header(
    lines: Iterable[str],
    paths: Collection[str] = (),
    *,
    is_table: bool = False,
    delimiter: str = "",
) -> Header | None:
    """Returns the header among the first lines of a text, or None if none looks like one.

    paths: the columns that will be asked for.
    is_table: whether the text is known to be CSV, so that the names may be any words.
    delimiter: the user's, if any.
    """
    wanted = _letters_of_columns(paths)
    sample = take_sample(lines)
    best = None
    best_fit = (0, 0)
    for top in range(min(len(sample), MAX_TITLE_LINES)):
        first_line = sample[top][1]
        if not is_table and re.search(NOT_IN_HEADER, first_line):
            continue
        header = read_header(sample[top:], delimiter or choose_delimiter(first_line, wanted))
        below = [text for row, text in sample if row >= header.line]
        fit = _rate(header, below, wanted, is_table=is_table)
        if 2 * fit[0] > len(wanted):
            return header
        if fit > best_fit:
            best = header
            best_fit = fit
    return best


def take_sample(lines: Iterable[str]) -> list[tuple[int, str]]:
    """Returns the first lines that are not empty, each after its position."""
    filled = ((row, text) for row, text in enumerate(lines) if not re.match(EMPTY_ROW, text))
    return list(islice(filled, SAMPLE))


def read_header(sample: Sequence[tuple[int, str]], delimiter: str) -> Header:
    """Reads the first row of a sample as the header. A quoted name may span several lines."""
    texts = [text.removeprefix("\ufeff").replace("\r", " ") for _, text in sample]
    reader = csv.reader(texts, delimiter=delimiter, skipinitialspace=True)
    names = []
    with suppress(csv.Error):
        names = [cell.strip() for cell in next(reader)]

    rows = [cells_of(text, delimiter) for text in texts[reader.line_num :]]
    extra_cells = [row[len(names) :] for row in rows if len(row) >= len(names)]
    has_final_delimiter = len(extra_cells) > 1 and all(extra == [""] for extra in extra_cells)
    last_row, _ = sample[reader.line_num - 1]
    return Header(last_row + 1, delimiter, names, True, has_final_delimiter, sample[0][0])


def _rate(
    header: Header, below: list[str], wanted: Collection[str], *, is_table: bool
) -> tuple[int, int]:
    """Returns how many wanted names a row has, and if none, how many rows bear it out."""
    known = _count_known(header.names, wanted)
    if known and is_table:
        return known, 0
    if sum(map(bool, header.names)) < 2:
        return 0, 0

    rows = [cells_of(text, header.delimiter) for text in below]
    is_as_wide = [len(row) == header.width for row in rows] or [True]
    if known > 1 and (any(is_as_wide) or '"' in below[0]):  # A cell may have line breaks.
        return known, 0
    if not any(is_as_wide[:3]) or any(re.match(r"[-\d]", name) for name in header.names):
        return 0, 0
    if known:
        return known, 0
    return 0, sum(is_as_wide) if is_table or _are_plain(header.names, rows) else 0


def _are_plain(names: list[str], rows: list[list[str]]) -> bool:
    """Whether cells look like names, and not like those of a row such as ``node 12,put x``."""
    if not all(re.fullmatch(PLAIN_NAME, name) for name in names):
        return False
    shapes = {re.sub(r"\d+", "0", name) for name in names if re.search(r" |\d\d", name)}
    others = [cells for row in rows if (cells := [cell.strip() for cell in row]) != names]
    return shapes.isdisjoint(re.sub(r"\d+", "0", cell) for cells in others for cell in cells)


def _letters_of_columns(paths: Collection[str]) -> set[str]:
    return set(map(letters_of, first_names(paths))) - {""}


def _count_known(names: list[str], wanted: Collection[str]) -> int:
    return len({letters_of(name) for name in names}.intersection(wanted)) if wanted else 0
