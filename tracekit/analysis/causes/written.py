"""Finds the clients' keys and written values in many lines at once."""

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, isin
from tracekit.english.calls import REGISTER_WRITES
from tracekit.history.operations import Operations
from tracekit.inputs.recognize.mentions import (
    VALUE,
    VALUE_LABEL,
    as_texts,
    extract,
    find_in,
    find_values,
    is_searchable,
)
from tracekit.trace.columns import matching

MAX_KEYS = 1_000
"""Only the values of this many keys are followed."""


class Written:
    """The distinct writes to the keys that are registers.

    Other updates, such as appends, do not tell the value.

    Attributes
    ----------
    keys: all keys that are searched for.
    values, is_unique: for each write, its value as JSON, and whether only one call wrote it to its
        key.
    """

    def __init__(self, operations: Operations) -> None:
        size = len(operations)
        f = as_texts(operations.f, size)
        key = as_texts(operations.key, size)
        has_invocation = operations.invoke >= 0
        value = pc.if_else(
            has_invocation,
            as_texts(operations.invoked, size),
            as_texts(operations.returned, size),
        )
        self.keys: list[str] = list(filter(is_searchable, pc.unique(key)[:MAX_KEYS].to_pylist()))
        code = find_in(key, pa.array(self.keys, pa.string()))
        is_register = ~isin(code, code[~matching(f, f"^(?:{REGISTER_WRITES}|read|get|delete)$")])
        is_write = (
            (code >= 0)
            & is_register
            & matching(f, f"^(?:{REGISTER_WRITES})$")
            & matching(value, ".")
        )
        value = pc.if_else(
            pc.equal(f, "cas"), extract(value, r"^\[[^,]*, ?", r"[^,]*", r"\]$"), value
        )
        value = value.filter(is_write)
        names = _join(code[is_write], pc.utf8_trim(value, '"'))
        self._names = pc.unique(names)
        _, first, counts = np.unique(
            find_in(names, self._names), return_index=True, return_counts=True
        )
        self.values = value.take(first)
        self.is_unique = counts == 1

    def find(self, lines: pa.Array) -> tuple[Int64, Int64, pa.Array]:
        """For each line: its key, its write or -1, and its text with `KEY` and `VALUE` put in."""
        has_one_value = ~matching(lines, f"{VALUE_LABEL}.*{VALUE_LABEL}")
        key, value, lines = find_values(lines, self.keys)
        # Otherwise it is the first word of a string.
        is_whole = ~matching(lines, rf"""["']{VALUE}[^"'\\]""")
        write = find_in(_join(key, value), self._names)
        return key, np.where(has_one_value & is_whole & matching(value, "."), write, -1), lines


def _join(keys: Int64, values: pa.Array) -> pa.Array:
    return pc.binary_join_element_wise(pa.array(keys).cast(pa.string()), values, " ")
