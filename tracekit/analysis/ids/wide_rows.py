"""Finds the id of a CSV row that has too many cells, where the columns' types leave no choice.

    note,order_id,message
    first,1001,charged
    second,1001,charged, after a retry      The id is 1001, since "charged" is not a number.
    size 3,10010,1002,charged               It may be 10010 or 1002, so this row has no id.

Some cell of such a row holds a delimiter without quotes. The id is in its usual place if that cell
can be behind the id, and can be neither the id nor before it.
"""

import re

import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.tables.records import RecordTable
from tracekit.trace.columns import matching, numbers_of

ANY_TEXT = ".*"
NUMBER = r'(?:(?:\PL|\d[eE][-+]\d)*|[ "]*(?i:null|none|nan|n/a)[ "]*)'
"""Matches a cell of a column of numbers. It may hold a delimiter too, as ``1,000`` and ``2,5`` do."""


def recover_ids(records: RecordTable, column: str, rows: pa.Array) -> Values:
    """Returns the cell that each of some damaged rows has in a column, unless it is in doubt."""
    place = records.header.index(column)
    delimiter = re.escape(records.delimiter)
    forms = [_find_form(records, name) for name in records.header]

    def fits(cells: list[str]) -> Bool:
        return matching(rows, f"^{delimiter.join(cells)}$")

    split = pc.split_pattern(rows, records.delimiter)
    is_certain = numbers_of(pc.list_value_length(split)) > len(forms)
    is_certain &= fits(forms)
    for at, form in enumerate(forms[: place + 1]):
        is_certain &= ~fits([*forms[:at], form, form, *forms[at + 1 :]])

    ids = pc.list_element(split.filter(is_certain), place)
    return Values.of_texts(pc.ascii_trim(ids, ' "')).spread(is_certain)


def _find_form(records: RecordTable, column: str) -> str:
    """Returns an expression for the cells of a column, going by the rows that are whole."""
    cells = records.cells(column).distinct
    has_numbers = matching(cells, r"\d").any() and matching(cells, f"^{NUMBER}$").all()
    return NUMBER if has_numbers else ANY_TEXT
