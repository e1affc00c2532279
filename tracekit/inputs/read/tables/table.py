"""The rows of a log as a mapping sees them, and the paths that lead into their values."""

import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from copy import copy
from typing import Any, NamedTuple, Self

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64
from tracekit.inputs.parse.json.steps import follow, steps_of
from tracekit.inputs.parse.numbers import Notation
from tracekit.inputs.parse.values import Values, parse
from tracekit.trace.building.printed import as_scalar_or_string, parse_printed


class Needs(NamedTuple):
    """What the reader of a table will ask for.

    Attributes
    ----------
    paths: the columns that it needs. Loading others later is slower.
    bulk: those whose codes are never compared; see `Values.of_bulk`.
    verbatim: those that hold recorded data, which keeps the spelling of its numbers and the spaces
        inside its quotes.
    lists: those that may be Arrow's lists or maps; see `Values.of_lists`.
    """

    paths: Sequence[str] = ()
    bulk: Collection[str] = ()
    verbatim: Collection[str] = ()
    lists: Collection[str] = ()


NO_NEEDS = Needs()
PRINTED = r"""[\[({]+'|\[[\[( ]*-?[\d.]+[\s,\]]"""
"""Matches the start of a list or a map as pandas or DuckDB print it, and not of ``[main]``."""


class LogTable:
    """The rows of a log, stored by column.

    A path leads into nested values: ``term``, ``msg.term``, ``ents[0].i``, ``ents[].t`` (all of
    them, as a list) and ``ents[#]`` (their number). A column whose name is the whole path takes
    precedence.

    Attributes
    ----------
    lines: int64, shape (n,): the line on which each row starts.
    columns: the columns loaded so far, by path.
    comparisons: the values that a mapping has looked for, each with its option and the column.
    """

    typed = False
    """Whether the log distinguishes numbers from strings."""
    has_lines = True
    """Whether the rows were written as text, which may be damaged."""
    notation: Notation | None = None
    """How its numbers are usually written, if its delimiter shows that."""
    corrected: tuple[str, ...] = ()
    """The columns that the user has named. They hide the log's own columns with these names."""

    def __init__(
        self, lines: Int64, texts: pa.Array, columns: dict[str, Values], needs: Needs = NO_NEEDS
    ) -> None:
        self.lines = lines
        self.columns = columns
        self.needs = needs
        self.comparisons: list[tuple[str, Collection[str], Values]] = []
        self._records = texts
        self._names = sorted(columns)

    def __len__(self) -> int:
        return len(self.lines)

    @property
    def texts(self) -> pa.Array:
        """The source text of each row."""
        return self._records

    def texts_at(self, rows: Int64) -> pa.Array:
        """Returns the source text of some rows."""
        return self._records.take(rows)

    def text(self, row: int) -> str:
        """Returns the source text of one row."""
        return str(self.texts_at(np.array([row]))[0].as_py()).rstrip("\n")

    def names(self) -> list[str]:
        """Returns the names of the log's columns."""
        return self._names

    def column(self, path: str) -> Values:
        """Returns each row's value at a path."""
        if path not in self.columns:
            steps = steps_of(path)
            whole = self.columns.get(steps[0].name if steps else "", Values.absent(len(self)))
            self.columns[path] = self.follow(whole, path)
        return self.columns[path]

    def correct(self, columns: Mapping[str, Values]) -> None:
        """Adds the `corrected` columns."""
        self.corrected = tuple(columns)
        own = {path: cells for path, cells in self.columns.items() if not self.is_corrected(path)}
        self.columns = {**own, **columns}

    def is_corrected(self, path: str) -> bool:
        """Whether a path leads into one of the `corrected` columns."""
        return bool(self.corrected) and re.split(r"[.\[]", path)[0] in self.corrected

    def follow(self, whole: Values, path: str) -> Values:
        """Returns the values at a path, given the column in which it starts."""
        steps = steps_of(path)[1:]
        exact = path in self.needs.verbatim
        return whole.map(lambda value: follow(parse_embedded(value, exact=exact), steps))

    def copy(self) -> Self:
        """Returns the same rows, as a table that can get other columns."""
        table = copy(self)
        table.columns = dict(self.columns)
        return table

    def take(self, rows: Int64) -> Self:
        """Returns a table of the given rows."""
        table = copy(self)
        table.lines = self.lines[rows]
        table._records = self._records.take(rows)
        table.columns = {path: values.take(rows) for path, values in self.columns.items()}
        return table

    def select(self, rows: Bool) -> Self:
        """Like `take`, but for a mask, and forgets the values that only the other rows have."""
        table = self.take(np.flatnonzero(rows))
        if len(table) < len(self):
            table.columns = {path: cells.without_unused() for path, cells in table.columns.items()}
        return table

    def matching(self, condition: Mapping[str, Collection[str]]) -> Bool:
        """Returns the rows that have one of the given values in each column.

        ``*`` matches any value.
        """
        rows = np.ones(len(self), np.bool_)
        for name, wanted in condition.items():
            rows &= self.column(name).matching(wanted)
        return rows


def parse_embedded(value: Any, *, exact: bool) -> Any:
    """Parses a string that holds an object or a list, and returns anything else unchanged."""
    if not isinstance(value, str) or value[:1] not in ("{", "["):
        return value
    with suppress(ValueError, RecursionError):
        return parse(value, exact=exact)
    with suppress(ValueError):
        if re.match(PRINTED, value):
            return parse_printed(value, as_scalar_or_string)
    return value
