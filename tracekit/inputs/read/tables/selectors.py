"""Selects records by their cells, as ``event=vote granted=true`` does."""

import re
from collections.abc import Callable

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool
from tracekit.base.immutable import immutable_value
from tracekit.base.spelling import is_near_miss
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.tables.records import EMPTY, RecordTable, as_ids

CONDITION = r"""[\w@$][\w@$.\[\]#/-]*=(?:"[^"{}]*"|'[^'{}]*'|[^\s"'{}=]*)"""
CONDITIONS = rf"{CONDITION}(?:\s+{CONDITION})*"
_MEMBER = r'"([^"{}\\]+)"\s*:\s*("[^"{}\\]*"|[\w.+-]*\w)'
_MEMBERS = rf"{_MEMBER}(?:\s*(?:,|\.\.\.)\s*{_MEMBER})*,?"

Fold = Callable[[pa.Array], pa.Array]
"""Removes the differences between strings that do not count."""


@immutable_value
class Selector:
    """Columns, each with the value that a record must have there."""

    conditions: tuple[tuple[str, str], ...]

    def __str__(self) -> str:
        return " ".join(spell_condition(name, value) for name, value in self.conditions)

    @property
    def names(self) -> list[str]:
        """Its columns."""
        return [name for name, _ in self.conditions]

    def fits(self, records: RecordTable) -> bool:
        """Whether some records have its columns."""
        missing = self.list_missing(records)
        if len(missing) in (0, len(self.names)):
            return not missing
        # An object need not have a key that no record fills. But a slip must not pass for one.
        others = {*records.names, *records.examples}.difference(self.names)
        has_slip = any(is_near_miss(name, other) for name in missing for other in others)
        are_keys = records.is_json or all(records.has(name.partition(".")[0]) for name in missing)
        return are_keys and not has_slip

    def list_missing(self, records: RecordTable) -> list[str]:
        """Returns those of its columns that no record has."""
        return [name for name in self.names if not records.has(name)]

    def select(self, records: RecordTable, fold: Fold | None = None) -> Bool:
        """Returns which rows meet all conditions."""
        is_selected = records.is_record.copy()
        for name, value in self.conditions:
            if value in EMPTY:
                is_selected &= records.is_empty(name)
                continue
            cells = as_ids(records.cells(name))
            wanted = as_ids(Values.constant(value, 1)).distinct
            if fold:
                cells = Values(cells.codes, fold(cells.distinct))
                wanted = fold(wanted)
            is_selected &= cells.among(wanted.to_pylist())
        return is_selected

    def lacks_columns(self, records: RecordTable) -> Bool:
        """Returns which rows fill none of its columns."""
        lacks = np.ones(len(records), np.bool_)
        for name in self.names:
            lacks &= records.is_empty(name)
        return lacks

    def as_in(self, records: RecordTable, row: int) -> Selector:
        """Returns the same columns with the values of a row."""
        cells = (
            as_ids(records.cells(name).take(np.array([row])).without_unused())
            for name in self.names
        )
        values = (cell.texts()[0].as_py() or "" for cell in cells)
        return Selector(tuple(zip(self.names, values, strict=True)))


def parse_selector(text: str) -> Selector | None:
    """Parses words such as ``event=vote to=``. Returns None if the text has anything else."""
    if "..." in text or not re.fullmatch(CONDITIONS, text):
        return None
    words = (word.partition("=") for word in re.findall(CONDITION, text))
    return Selector(tuple((name, _unquote(value)) for name, _, value in words))


def parse_members(text: str) -> Selector | None:
    """Parses members of JSON such as ``"op": "put"``. Returns None if the text has anything else."""
    if not re.fullmatch(_MEMBERS, text):
        return None
    return Selector(tuple((name, _unquote(value)) for name, value in re.findall(_MEMBER, text)))


def spell_condition(name: str, value: str) -> str:
    """Writes one word of a selector."""
    name = re.sub(r"[^\w@$.\[\]#/-]+", "_", name)
    if re.search(r"""[\s"'=]""", value):
        value = f"'{value}'" if '"' in value else f'"{value}"'
    return f"{name}={value}"


def without_spelling(texts: pa.Array) -> pa.Array:
    """Folds letter case, wide forms, blanks, and the marks between words."""
    plain = pc.utf8_lower(pc.utf8_normalize(texts, "NFKC"))
    return pc.replace_substring_regex(plain, r"[\s\pZ\p{Cf}]|(\pL)[_.-]+", r"\1")


def hide_names(texts: pa.Array, part: str = "") -> pa.Array:
    """Empties the keys of JSON, or those that contain a part, so that only values can match."""
    return pc.replace_substring_regex(texts, as_name(part), r'\1"":')


def as_name(part: str) -> str:
    """Returns an expression for a key of JSON that contains a part in any letter case."""
    return rf'([{{,]\s*)\\?"+[^"]*(?i:{re.escape(part)})[^"]*"+\s*:'


def as_whole_value(expression: str) -> str:
    """Returns an expression for a member of JSON whose whole string matches another."""
    return rf'"\s*:\s*\\?"+{expression}\\?"'


def _unquote(value: str) -> str:
    return value[1:-1] if value.startswith(('"', "'")) else value
