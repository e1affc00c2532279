"""Splits many state lines into columns, so that a value that recurs is parsed only once."""

from collections.abc import Callable
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize
from tracekit.trace.columns import numbers_of

MARK = "tracekit-raft/"


class Fields:
    """The fields of lines such as ``<prefix>tracekit-raft/<version> <event> name=value``.

    A line has no ``<event>`` unless it has the mark exactly once.

    errors: for each line, the first error that `parse` has met, or an empty string.
    """

    def __init__(self, texts: pa.Array) -> None:
        parts = pc.split_pattern(texts, MARK)
        part_bounds = numbers_of(parts.offsets)
        prefixes = parts.values.take(part_bounds[:-1]).to_pylist()
        rests = parts.values.take(part_bounds[1:] - 1)
        words = pc.utf8_split_whitespace(pc.utf8_trim_whitespace(rests))
        bounds = numbers_of(words.offsets)
        has_event = (np.diff(part_bounds) == 2) & (np.diff(bounds) >= 2)

        encoded = words.values.dictionary_encode()
        distinct = encoded.dictionary.to_pylist()
        names, _, values = zip(*(word.partition("=") for word in distinct), strict=True)
        self._names = np.array(names, object)
        self._codes = numbers_of(encoded.indices).astype(np.int64)
        self._line_of_word = numbers_of(pc.list_parent_indices(words))

        # A column holds positions among these strings, or -1 where a line lacks the field.
        self._strings = np.array([*distinct, *values, *prefixes, None], object)
        self._unnamed: dict[str, Int64] = {
            "<prefix>": 2 * len(distinct) + np.arange(len(texts)),
            "<version>": self._codes[bounds[:-1]],
            "<event>": np.where(has_event, self._codes.take(bounds[:-1] + 1, mode="clip"), -1),
        }
        self.errors = np.full(len(texts), "", object)
        self._is_intact = np.ones(len(texts), np.bool_)

    def _find(self, name: str) -> Int64:
        """Returns a field's column. If a line repeats the field, its last value counts."""
        if name in self._unnamed:
            return self._unnamed[name]
        words = np.flatnonzero((self._names == name).take(self._codes))
        column = np.full(len(self.errors), -1)
        column[self._line_of_word[words]] = len(self._names) + self._codes[words]
        return column

    def get(self, name: str) -> NDArray[Any]:
        """Returns each line's value of a field, or an empty string."""
        column = self._find(name)
        return np.where(column < 0, "", self._strings[column])

    def parse(
        self, function: Callable[..., Any], *names: str, where: Bool | bool = True
    ) -> NDArray[Any]:
        """Returns what a function makes of some fields of each line. It gets None for absent ones.

        A ValueError goes to `errors`. Lines with an error, and those outside `where`, give 0.
        """
        rows = np.flatnonzero(self._is_intact & where)
        columns = [self._find(name)[rows] for name in names]
        examples, codes = find_distinct_rows(*columns)
        results = np.zeros(len(examples), object)
        errors = np.full(len(examples), "", object)
        arguments = (self._strings[column[examples]] for column in columns)
        for code, texts in enumerate(zip(*arguments, strict=True)):
            try:
                results[code] = function(*texts)
            except ValueError as error:
                errors[code] = str(error)

        failed = np.flatnonzero(errors.astype(bool)[codes])
        self.errors[rows[failed]] = errors[codes[failed]]
        self._is_intact[rows[failed]] = False
        parsed = np.zeros(len(self.errors), object)
        parsed[rows] = results[codes]
        return parsed


def find_distinct_rows(*columns: Int64) -> tuple[Int64, Int64]:
    """Returns one row for each combination of values, and each row's index among those."""
    distinct, codes = factorize(combine_codes(*columns))
    examples = np.empty(len(distinct), np.int64)
    examples[codes] = np.arange(len(codes))
    return examples, codes
