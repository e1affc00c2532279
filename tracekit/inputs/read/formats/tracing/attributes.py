"""The attributes of spans. Each name becomes a column."""

from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.statements import Assumed, Statement
from tracekit.base.words import count
from tracekit.history.canonical import json_text
from tracekit.trace.columns import AnyColumn, Column, from_scalars
from tracekit.trace.schema import FIELD
from tracekit.vocabulary import vocabularies

# Every column costs a few bytes per event, so only the most frequent attributes that fit
# `MAX_CELLS` are kept.
MIN_COLUMNS = 64
MAX_COLUMNS = 1000
MAX_CELLS = 1 << 26
PREFIX = "span.attribute."
TYPES = (pa.int64(), pa.float64(), pa.bool_(), pa.string())


class Attributes:
    """Collects attributes by name."""

    def __init__(self) -> None:
        self.waiting: dict[str, tuple[list[int], list[Any]]] = {}
        self.packed: dict[str, tuple[list[NDArray[np.int64]], list[pa.Array]]] = {}
        self.inferred: tuple[str, ...] = ()

    def add(self, name: str, spans: list[int], values: list[Any]) -> None:
        """Adds values of one attribute, with the spans that have them."""
        known = self.waiting.setdefault(name, ([], []))
        known[0].extend(spans)
        known[1].extend(values)

    def add_array(self, name: str, spans: NDArray[np.int64], values: pa.Array) -> None:
        """Does what `add` does for values that are already an Arrow array."""
        at, arrays = self.packed.setdefault(name, ([], []))
        at.append(spans)
        arrays.append(values)

    def pack(self) -> None:
        """Converts the added values to Arrow, which takes less memory."""
        for name, (spans, values) in self.waiting.items():
            self.add_array(name, np.array(spans, np.int64), _array(values))
        self.waiting = {}

    def columns(self, place: NDArray[np.int64], events: int) -> dict[str, AnyColumn]:
        """Returns the columns for a trace. `place` gives each span's event, or -1."""
        frequent = sorted(
            self.packed, key=lambda name: (-sum(map(len, self.packed[name][0])), name)
        )
        kept = min(max(MAX_CELLS // max(events, 1), MIN_COLUMNS), MAX_COLUMNS)
        if len(frequent) > kept:
            rest = count(len(frequent) - kept, "rarer one")
            sentence = f"only the {kept} most frequent span attributes are kept ({rest} dropped)"
            self.inferred = (Statement(Assumed.READER, sentence, left_out=tuple(frequent[kept:])),)
        return {
            column_name(name): self._column(name, place, events) for name in sorted(frequent[:kept])
        }

    def _column(self, name: str, place: NDArray[np.int64], events: int) -> AnyColumn:
        at, arrays = self.packed[name]
        types = {array.type for array in arrays}
        if len(types) > 1:
            arrays = [array.cast(pa.string()) for array in arrays]
        column = from_scalars(pa.chunked_array(arrays))
        where = place[np.concatenate(at)]
        there = where >= 0
        values = np.full(events, -1 if column.texts is not None else 0, column.array.dtype)
        valid = np.zeros(events, np.bool_)
        values[where[there]] = column.array[there]
        valid[where[there]] = column.filled[there]
        return Column(values, valid, column.texts)


def column_name(name: str) -> str:
    """Returns an attribute's name, with a prefix if tracekit would give it a meaning.

    That is so for columns of the schema, fields of protocols, and message fields, which must not
    change in transit.
    """
    domain, _, rest = name.partition(".")
    taken = name in FIELD or domain in vocabularies() or rest.startswith("message_")
    return PREFIX + name if taken or not rest else name


def _array(values: list[Any]) -> pa.Array:
    """Returns an array of scalars if all have one type.

    Otherwise values become strings, as JSON where necessary.
    """
    try:
        array = pa.array(values)
        if array.type in TYPES:
            return array
    except pa.ArrowException, TypeError, ValueError, OverflowError:
        pass
    return pa.array(
        [value if isinstance(value, str | None) else json_text(value) for value in values],
        pa.string(),
    )
