"""Builds the columns of a Jepsen history from its operations, written as maps or as log lines."""

import re

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.statements import Assumed, Key
from tracekit.history.canonical import value_columns
from tracekit.inputs.parse.columns import coded
from tracekit.inputs.parse.json.columns import Bad, JsonColumn, Source
from tracekit.inputs.read.formats.jepsen.kafka import is_kafka
from tracekit.inputs.read.formats.jepsen.values import (
    independent,
    pair_values,
    transactions,
    without,
)
from tracekit.trace.columns import AnyColumn, Column, texts_of
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.schema import NEMESIS

SHORTENED = re.compile(rb"(?:\.\.\.|\xe2\x80\xa6)(?=[\s\d\]})])")


def operation_columns(
    source: Source,
    spans: Int64,
    *,
    process: Column,
    kind: Column,
    f: Column,
    key: Column | None,
    fault: Bool,
    bad: Bad,
) -> tuple[dict[str, AnyColumn], tuple[str, ...]]:
    """Returns the columns that follow from each operation's process, type, function and value.

    It also returns any guesses.

    spans: the byte range of each value, or -1. fault: the operations of the nemesis.
    """
    if f.texts is not None and f.code("read-init") >= 0:  # The first read of Jepsen's causal test.
        f = coded(["read" if name == "read-init" else name for name in texts_of(f)], f.array)
    client = without(spans, fault)
    invoke = kind.filled & (kind.array == kind.code("invoke"))
    _reject_shortened(source.data, client, bad)
    columns: dict[str, AnyColumn] = {"f": f}
    inferred: tuple[str, ...] = ()
    split = None
    if not is_kafka(source, client, f):
        transactional, have = transactions(source, client, f, bad)
        columns |= transactional
        client = without(client, have)
        if (
            not have.any()
            and key is None
            and (split := independent(source, client, f, process.array, invoke))
        ):
            key = split.key
            evidence = "as jepsen.independent writes them"
            inferred = (
                Guess(
                    Assumed.READER,
                    "every value is a [key value] pair",
                    evidence,
                    "give every operation a :key",
                    key=Key.KEYS_IN_VALUES,
                ),
            )
    if key is not None:
        columns["key"] = key
    if split:
        values, new = (column.report(bad) for column in (split.values, split.new))
        columns["value"] = pair_values(values.column(), new, split.has_new)
    else:
        columns["value"] = JsonColumn.of(source.verbatim, client, bad).column()

    columns |= value_columns(columns["value"], as_integers=True)
    if fault.any():
        columns["nemesis.value"] = JsonColumn.of(source, without(spans, ~fault), bad).column()
        columns["name"], columns["f"] = _only(f, fault), _only(columns["f"], ~fault)
    columns["process"] = _replace_rows(process, fault, NEMESIS)
    columns["kind"] = _replace_rows(kind, fault, "fault")
    return columns, inferred


def _reject_shortened(data: bytes | bytearray, spans: Int64, bad: Bad) -> None:
    """Rejects values such as ``[1 2 ... 9]``, whose ellipsis would be read as an element."""
    # One byte is found fastest.
    if not any(dots[:1] in data and dots in data for dots in (b"...", "…".encode())):
        return
    rows = np.flatnonzero(spans[:, 0] >= 0)
    places = np.array([match.start() for match in SHORTENED.finditer(data)], np.int64)
    owners = np.searchsorted(spans[rows, 1], places, "right")
    for row, place in zip(rows[owners[owners < len(rows)]].tolist(), places.tolist(), strict=False):
        if spans[row, 0] < place and data.count(b'"', spans[row, 0], place) % 2 == 0:
            bad(row, "an ellipsis")


def _only(column: AnyColumn, rows: Bool) -> Column:
    """A text column without its other rows' values."""
    assert isinstance(column, Column), "f is text"
    return Column(np.where(rows, column.array, -1), column.filled & rows, column.texts)


def _replace_rows(column: Column, rows: Bool, text: str) -> Column:
    """A text column that says `text` in some rows."""
    if not rows.any():
        return column
    texts = [*texts_of(column), text]
    return coded(texts, np.where(rows, len(texts) - 1, column.array))
