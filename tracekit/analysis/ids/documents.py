"""Gives each record of a JSON array, or of indented JSON, a line of its own.

Otherwise one line would have the steps of all ids, or a step and its id would be in different lines.
"""

from __future__ import annotations

import json
import re
from dataclasses import replace

import pyarrow as pa

from tracekit.errors import TracekitError
from tracekit.inputs.lines.table import LineTable

_DOCUMENT = re.compile(r'\s*(?:\[\s*\{\s*"|\{\s*\n\s*")')
_BETWEEN_RECORDS = re.compile(r"[\s,\[\]]*")
_SEVERAL_OBJECTS = r'^\s*\{.*\}, *\{ *"'


def split_records(table: LineTable) -> LineTable:
    """Returns other logs as they are. Raises TracekitError TK201 if the records cannot be found."""
    if _DOCUMENT.match("\n".join(table.texts[:3].to_pylist())):
        table = _split(table)
    if len(table) == 1 and table.search(_SEVERAL_OBJECTS).any():
        raise _refuse("the records are inside another JSON object", table.file)
    return table


def _split(table: LineTable) -> LineTable:
    text = "\n".join(table.texts.to_pylist()) + "\n"
    decoder = json.JSONDecoder()
    records = []
    positions = []
    position = start = end = 0
    while (gap := _BETWEEN_RECORDS.match(text, end)) and gap.end() < len(text):
        position += text.count("\n", start, gap.end())
        start = gap.end()
        try:
            end = (
                decoder.raw_decode(text, start)[1]
                if text[start] == "{"
                else text.index("\n", start)
            )
        except (ValueError, RecursionError):
            raise _refuse("a JSON record is cut off or damaged", table.place(position)) from None
        records.append(" ".join(text[start:end].split()))
        positions.append(position)
    return replace(
        table, numbers=table.numbers[positions], texts=pa.array(records, pa.large_string())
    )


def _refuse(summary: str, at: str) -> TracekitError:
    return TracekitError(
        "TK201", summary, at=at, help="write one record per line, as jq -c '.events[]' does"
    )
