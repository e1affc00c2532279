"""Happens-before as SQL functions, evaluated on whole batches of pairs. O(log n) per pair.

They return NULL where the recording contradicts itself, lacks a clock, or does not say which send a
receive belongs to.
"""

import threading
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.event_names import MISSING, SHARED, EventNames
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.trace.columns import is_text, numbers_of
from tracekit.trace.schema import Kind


class Order:
    """The functions take names of events, or rows with a column `event`.

    They return NULL if the order is unknown.

    Attributes
    ----------
    error: the exception that one of them raised. DuckDB passes on only its text.
    """

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        trace = execution.trace
        self._events = EventNames(trace.processes, trace.process, trace.seq)
        self.error: TracekitError | None = None
        # DuckDB calls from several threads, and the order is computed on demand
        self._lock = threading.Lock()

    def precedes(self, a: Any, b: Any) -> pa.Array:
        """Whether a happens before b."""
        before, _, unknown = self._compare(a, b)
        return pa.array(before, mask=unknown)

    def concurrent(self, a: Any, b: Any) -> pa.Array:
        """Whether a and b are two events, and neither happens before the other."""
        _, related, unknown = self._compare(a, b)
        return pa.array(~related, mask=unknown)

    def _compare(self, a: Any, b: Any) -> tuple[Bool, Bool, Bool]:
        with self._lock:
            first = self._rows(a)
            second = self._rows(b)
            absent = (first < 0) | (second < 0)
            if absent.all():
                return absent, absent, absent
            order = self.execution.happens_before
            before = order.surely_precedes(first, second)
            related = before | order.surely_precedes(second, first) | (first == second)
            kind = self.execution.trace.kind
            has_fault = (kind[first] == Kind.FAULT) | (kind[second] == Kind.FAULT)
            unknown = order.is_unknown(first, second) | (has_fault & ~related)
            return before, related, absent | unknown

    def _rows(self, argument: pa.ChunkedArray) -> Int64:
        """The row of each named event.

        It is -1 for NULL, and for a name that several events share.
        """
        names = self._names(argument.combine_chunks()).dictionary_encode()
        rows = self._events.find(names.dictionary)
        is_missing = rows == MISSING
        if is_missing.any():
            found = names.dictionary[int(is_missing.argmax())].as_py()
            self.error = TracekitError(
                "TK310",
                "the trace has no such event",
                found=found,
                want="PROCESS:SEQ, such as n1:40",
            )
            raise self.error
        by_name: Int64 = concat(np.where(rows == SHARED, -1, rows), -1)
        named_rows: Int64 = by_name.take(numbers_of(names.indices.fill_null(-1)))
        return named_rows

    def _names(self, argument: pa.Array) -> pa.Array:
        if pa.types.is_struct(argument.type) and argument.type.get_field_index("event") >= 0:
            argument = pc.struct_field(argument, "event")
        if argument.null_count == len(argument):
            return pa.nulls(len(argument), pa.string())
        if not is_text(argument.type):
            want = (
                "a name such as 'n1:40', or a column of event names (event, send, receive, "
                "invoke or completion)"
            )
            self.error = TracekitError(
                "TK324", "the arguments of precedes and concurrent must be events", want=want
            )
            raise self.error
        return argument
