"""Finds the clients' keys and written values in many lines at once."""

from __future__ import annotations

import re

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.causes.wordings import KEY, VALUE
from tracekit.base.arrays import Int64, isin
from tracekit.history.operations import Operations
from tracekit.inputs.recognize.mentions import BETWEEN, KEY_LABELS, is_searchable
from tracekit.trace.columns import Column, matching, numbers_of

MAX_KEYS = 1_000
"""Only the values of this many keys are followed."""
NO_KEY = -1
SEVERAL_KEYS = -2
_WRITES = "write|put|set|cas"
_LABEL = rf"(?:^|[^\w.-])(?i:value|val|new_?value){BETWEEN}"
_TEXT = r"""[^\s,;"'\\(){}\[\]=]*[^\s,;"'\\(){}\[\]=.:]"""
_END = r"""[.:]?(?:[\s,;"'\\)}\]]|$)"""
_PLACES = (
    (rf"""(?:{_LABEL}|{KEY}:? ){_TEXT}["']? ?[-=]> ?["']?""", _END),
    (rf"""(?:^|[^\w.-])(?i:new){BETWEEN}""", _END),
    (_LABEL, _END),
    (rf"""{KEY}["']?\s*(?::=|[-=]>|[=,]|: | to |\s)\s*["']?""", _END),
    (r"""(?:^|[\s"'])""", rf"""["']? (?:to|into) (?:key[ =])?["']?{KEY}"""),
    (rf"\bk{BETWEEN}{KEY}\W+v{BETWEEN}", _END),
)
"""What precedes and follows a written value. The first pair that a line has counts."""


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
        f = _as_texts(operations.f, size)
        key = _as_texts(operations.key, size)
        has_invocation = operations.invoke >= 0
        value = pc.if_else(
            has_invocation,
            _as_texts(operations.invoked, size),
            _as_texts(operations.returned, size),
        )
        self.keys: list[str] = list(filter(is_searchable, pc.unique(key)[:MAX_KEYS].to_pylist()))
        code = _find_in(key, pa.array(self.keys, pa.string()))
        is_register = ~isin(code, code[~matching(f, f"^(?:{_WRITES}|read|get|delete)$")])
        is_write = (
            (code >= 0) & is_register & matching(f, f"^(?:{_WRITES})$") & matching(value, ".")
        )
        value = pc.if_else(
            pc.equal(f, "cas"), extract(value, r"^\[[^,]*, ?", r"[^,]*", r"\]$"), value
        )
        value = value.filter(is_write)
        names = _join(code[is_write], pc.utf8_trim(value, '"'))
        self._names = pc.unique(names)
        _, first, counts = np.unique(
            _find_in(names, self._names), return_index=True, return_counts=True
        )
        self.values = value.take(first)
        self.is_unique = counts == 1

    def find(self, lines: pa.Array) -> tuple[Int64, Int64, pa.Array]:
        """For each line: its key, its write or -1, and its text with `KEY` and `VALUE` put in."""
        key, lines = self._find_keys(pc.replace_substring_regex(lines, f"[{KEY}{VALUE}]", " "))
        has_one_value = ~matching(lines, f"{_LABEL}.*{_LABEL}")
        value = pa.repeat("", len(lines))
        for before, after in _PLACES:
            is_open = (key >= 0) & ~matching(value, ".")
            some = lines.filter(is_open)
            marked = pc.replace_substring_regex(
                some, f"({before}){_TEXT}({after})", rf"\1{VALUE}\2"
            )
            value = pc.replace_with_mask(value, is_open, extract(some, before, _TEXT, after))
            lines = pc.replace_with_mask(lines, is_open, marked)
        # Otherwise it is the first word of a string.
        is_whole = ~matching(lines, rf"""["']{VALUE}[^"'\\]""")
        write = _find_in(_join(key, value), self._names)
        return key, np.where(has_one_value & is_whole & matching(value, "."), write, -1), lines

    def _find_keys(self, lines: pa.Array) -> tuple[Int64, pa.Array]:
        # A number could be anything, so it needs a label.
        numbers = [key for key in self.keys if key.lstrip("-").isdecimal()]
        words = [key for key in self.keys if not key.lstrip("-").isdecimal()]
        end = r"[.:/]?(?:[^\w.:/-]|$)"
        key = np.full(len(lines), NO_KEY, np.int64)
        for start, keys in (
            (r"^|[^\w.:-]|key:", words),
            (rf"\b(?i:{KEY_LABELS}){BETWEEN}", numbers),
        ):
            if not keys:
                continue
            names = "|".join(map(re.escape, sorted(keys, key=len, reverse=True)))
            pattern = f"({start})(?:{names})({end})"
            code = _find_in(extract(lines, start, names, end), pa.array(self.keys))
            lines = pc.replace_substring_regex(lines, f"^(.*?){pattern}", rf"\1\2{KEY}\3")
            has_another = matching(lines, pattern) | ((code >= 0) & (key != NO_KEY))
            key = np.where(code >= 0, code, key)
            key[has_another] = SEVERAL_KEYS
        return key, lines


def extract(lines: pa.Array, before: str, wanted: str, after: str = "") -> pa.Array:
    """The first match of an RE2 expression between two others in each line, or an empty string."""
    return (
        pc.extract_regex(lines, f"(?:{before})(?P<text>{wanted})(?:{after})")
        .flatten()[0]
        .fill_null("")
    )


def _as_texts(column: Column | None, size: int) -> pa.Array:
    if column is None:
        return pa.repeat("", size)
    return column.to_arrow().cast(pa.string()).fill_null("")


def _find_in(texts: pa.Array, known: pa.Array) -> Int64:
    return numbers_of(pc.index_in(texts, value_set=known).fill_null(-1)).astype(np.int64)


def _join(keys: Int64, values: pa.Array) -> pa.Array:
    return pc.binary_join_element_wise(pa.array(keys).cast(pa.string()), values, " ")
