"""Fills in state that is not recorded, but follows from what is."""

from dataclasses import replace

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, concat, unique
from tracekit.execution import Execution
from tracekit.report.times import Times
from tracekit.trace.columns import AnyColumn, Column, from_arrow
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, having, state_columns
from tracekit.trace.values.fixed_point import FixedPoint
from tracekit.vocabulary.lock import LEASE_END
from tracekit.vocabulary.snapshot import TRANSFERS

BALANCE = "snapshot.balance"
AMOUNT = "snapshot.value"


def with_derived_fields(execution: Execution) -> Trace:
    """The trace as the state is read from it."""
    trace = execution.trace
    derived: dict[str, AnyColumn | None] = {}
    if AMOUNT in trace:
        derived[BALANCE] = _derive_balances(execution)
    if BALANCE in trace:
        derived[TRANSFERS] = _count_transfers(execution)
    if stored := trace.get("replica.key"):  # Replicas and their clients share the keys.
        derived["key"] = _fill_absent(trace.get("key"), stored.to_arrow().cast(pa.string()))
    if any(name.startswith("lock.") for name in trace.names):
        own_names = pa.array(trace.processes).take(trace.process)
        derived["lock.holder"] = _fill_absent(trace.get("lock.holder"), own_names)
        derived["lock.name"] = _fill_absent(
            trace.get("lock.name"), pa.repeat("the lock", len(trace))
        )
        derived[LEASE_END] = _derive_lease_ends(execution)
    added = {name: column for name, column in derived.items() if column is not None}
    return replace(trace, columns={**state_columns(trace), **added})


def _read_numbers(trace: Trace, field: str) -> tuple[Int64, Bool]:
    """A field's numbers, with 0 where there is none, and which rows have one."""
    column = trace.get(field)
    if column is None or column.texts is not None:
        return np.zeros(len(trace), np.int64), np.zeros(len(trace), np.bool_)
    return np.where(column.filled, column.array, 0), column.filled


def _fill_absent(column: Column | None, defaults: pa.Array) -> AnyColumn:
    if column is None:
        return from_arrow(defaults)
    return from_arrow(column.to_arrow().cast(pa.string()).fill_null(defaults))


def _derive_lease_ends(execution: Execution) -> Column | None:
    trace = execution.trace
    times = execution.derive(Times)
    if times.unit != "ns":
        return None
    length, has_length = _read_numbers(trace, "lock.lease_ns")
    expiry, has_expiry = _read_numbers(trace, "lock.expires_ns")
    clock, has_clock = _read_numbers(trace, "time_ns")
    remaining = np.where(has_length, length, expiry - clock)
    is_known = times.present & (has_length | (has_expiry & has_clock))
    return Column((times.values - times.origin + remaining) // 1000 / 1000, is_known)


def _derive_balances(execution: Execution) -> Column | None:
    """Each process's balance after every event.

    This requires that the transfers explain all recorded balances and states.
    """
    trace = execution.trace
    scale = FixedPoint(trace)
    change = _find_transfers(execution, scale)
    if change is None:
        return None
    program = execution.program_order
    running = concat(0, np.cumsum(change[program.rows]))
    first = program.starts[trace.process]
    gained = running[first + program.index + 1] - running[first]

    stated, is_stated = scale.units(BALANCE)
    if not is_stated.any():
        stated, is_stated = _read_recorded_states(execution, scale, change)
    initial = np.zeros(len(trace.processes), np.int64)
    initial[trace.process[is_stated]] = (stated - gained)[is_stated]
    balance = initial[trace.process] + gained
    if (balance != stated)[is_stated].any():
        return None

    is_known = np.bincount(trace.process[is_stated], minlength=len(initial)) > 0
    totals, has_total = scale.units("snapshot.total")
    if (unique(totals[has_total]) != initial.sum()).any():
        return None
    return Column(balance / 10**scale.places if scale.places else balance, is_known[trace.process])


def _is_transfer(trace: Trace) -> Bool:
    """Which events send or receive a message of the application, not the snapshot algorithm."""
    is_control = trace.named(*(name for name in trace.names if name.startswith("snapshot.")))
    return trace.is_kind(Kind.SEND, Kind.RECEIVE) & ~is_control


def _count_transfers(execution: Execution) -> Column:
    rows = execution.program_order.rows
    counts = np.empty(len(rows), np.int64)
    counts[rows] = np.cumsum(_is_transfer(execution.trace)[rows])
    return Column(counts)


def _find_transfers(execution: Execution, scale: FixedPoint) -> Int64 | None:
    """What each event adds to its process's balance, or None if the run does not show that."""
    trace = execution.trace
    amount, has_amount = scale.units(AMOUNT)
    send = execution.messages.send_of
    source = np.where(~has_amount & (send >= 0), send, np.arange(len(trace)))
    is_transfer = _is_transfer(trace)
    sends = trace.is_kind(Kind.SEND) & is_transfer
    receives = trace.is_kind(Kind.RECEIVE) & is_transfer
    if not (sends.any() and receives.any() and has_amount[source][sends | receives].all()):
        return None
    return np.select([receives, sends], [amount[source], -amount], 0)


def _read_recorded_states(
    execution: Execution, scale: FixedPoint, change: Int64
) -> tuple[Int64, Bool]:
    """The balances that snapshots recorded, and at which events."""
    trace = execution.trace
    amount, has_amount = scale.units(AMOUNT)
    is_own_state = trace.named("snapshot.record") & has_amount & ~having(trace, "snapshot.process")
    _, receives, last = execution.program_order.last_of(trace.process, trace.is_kind(Kind.RECEIVE))
    last_received = concat(change[receives], 0)[last]
    is_early, _ = _read_numbers(trace, "snapshot.before_receive")
    return amount + np.where(is_early, last_received, 0), is_own_state
