"""Which values a run writes and reads, for questions that come before its model is chosen."""

from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.english.calls import READS
from tracekit.history.canonical import canonical
from tracekit.history.operations import pair_calls
from tracekit.order.program import ProgramOrder
from tracekit.trace.building.steps import recorded_steps
from tracekit.trace.columns import Column, ListColumn, matching
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace


class Uses(NamedTuple):
    """The values of a run's events or micro-operations. All fields have one entry for each.

    key: a number for the key.
    is_argument, is_result: whether a client passed the value, or got it back. The values of a
        failed call are neither.
    """

    value: Column
    f: Column | None
    key: Int64
    is_argument: Bool
    is_result: Bool

    def of_calls(self, names: str) -> Bool:
        """Returns the uses by calls whose names match an expression."""
        if self.f is None or self.f.texts is None:
            return np.zeros(len(self.key), np.bool_)
        is_named = matching(self.f.texts, f"(?i)^:?(?:{names})$")
        is_chosen: Bool = concat(is_named, False).take(self.f.array)
        return is_chosen


def uses_by_column(trace: Trace, steps: ListColumn | None) -> dict[str, Uses]:
    """Returns the uses in `value` and in `txn`, as far as the trace has them."""
    partner = _find_partners(trace)
    uses = {}
    if (value := trace.get("value")) is not None:
        uses["value"] = Uses(
            value,
            _from_either_end(trace.get("f"), partner),
            _key_numbers(_from_either_end(trace.get("key"), partner), len(trace)),
            _are_arguments(trace, value.filled, partner),
            trace.is_kind(Kind.OK),
        )
    if steps is not None and isinstance(steps.items, dict) and "value" in steps.items:
        sizes = np.diff(steps.bounds)
        uses["txn"] = Uses(
            steps.items["value"],
            steps.items.get("f"),
            _key_numbers(steps.items.get("key"), int(sizes.sum())),
            np.repeat(_are_arguments(trace, sizes > 0, partner), sizes),
            np.repeat(trace.is_kind(Kind.OK), sizes),
        )
    return uses


def may_write(trace: Trace, value: str) -> bool:
    """Whether a call that did not fail may have stored a value, given as canonical JSON."""
    for uses in uses_by_column(trace, recorded_steps(trace.columns)).values():
        arguments = uses.value.take(uses.is_argument & ~uses.of_calls(READS))
        texts = canonical(arguments).to_arrow().cast(pa.string())
        is_swapped_in = pc.ends_with(texts, f",{value}]")
        if pc.any(pc.or_(pc.equal(texts, value), is_swapped_in)).as_py():
            return True
    return False


def _find_partners(trace: Trace) -> Int64:
    """Returns the other row of each row's call, or the row itself if there is none."""
    invoke, completion, _, _ = pair_calls(trace, ProgramOrder.of(trace))
    is_paired = (invoke >= 0) & (completion >= 0)
    partner = np.arange(len(trace))
    partner[invoke[is_paired]] = completion[is_paired]
    partner[completion[is_paired]] = invoke[is_paired]
    return partner


def _from_either_end(column: Column | None, partner: Int64) -> Column | None:
    """A response may leave out its function and key."""
    if column is None:
        return None
    return column.take(np.where(column.filled, np.arange(len(partner)), partner))


def _are_arguments(trace: Trace, has_value: Bool, partner: Int64) -> Bool:
    """A response only echoes what was written, unless the invocation has left it out."""
    is_passed = trace.is_kind(Kind.INVOKE) & has_value & ~trace.is_kind(Kind.FAIL)[partner]
    return is_passed | (trace.is_kind(Kind.OK) & has_value & ~is_passed[partner])


def _key_numbers(key: Column | None, rows: int) -> Int64:
    if key is None:
        return np.zeros(rows, np.int64)
    return np.where(key.filled, key.array, -1).astype(np.int64)
