"""Supplies what a log leaves unsaid about snapshots.

That is their numbers, where markers go, and the channels' states.

It looks only at the events of the snapshot algorithm, which are few beside the application's
messages.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import concat, order_by
from tracekit.inputs.parse.numbers import add_exactly, number_array
from tracekit.inputs.read.mappings.events.channels import (
    CHANNEL_STATE,
    EVERYONE,
    IN_CHANNEL,
    LISTED,
    MARKER,
    OWNER,
    SENDER,
)
from tracekit.trace.building.assemble import file_order
from tracekit.trace.columns import from_arrow, from_values
from tracekit.trace.join import concatenate
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, without_columns

RECORD = "snapshot.record"
BY_CHANNEL = "channel"
BY_PROCESS = "process"
"""What an `in-flight` line is about: one channel, or all channels to its process."""
COLUMNS = {
    "name": ("name", pa.string()),
    "snapshot": ("snapshot.id", pa.string()),
    "peer": ("peer", pa.string()),
    "message": ("message", pa.string()),
    "sender": (SENDER, pa.string()),
    "reported": (OWNER, pa.string()),
    "value": ("snapshot.value", None),
    "messages": (LISTED, pa.list_(pa.string())),
}
"""The column and the type of each attribute of a `Step`. Amounts keep the type they have."""
Channel = tuple[str | None, str | None, str]
"""A snapshot, a sender and a receiver."""


@dataclass
class Step:
    """An event of the snapshot algorithm.

    It takes the place of a row, whose other columns it keeps.
    """

    row: int
    process: str
    kind: int
    name: str
    snapshot: str | None = None
    peer: str | None = None
    message: str | None = None
    sender: str | None = None
    reported: str | None = None
    value: float | None = None
    messages: list[str] | None = None

    @property
    def owner(self) -> str:
        """The process whose state it is, which a collector's line names."""
        return self.reported or self.process


def complete_snapshots(trace: Trace, in_flight: str) -> Trace:
    """Returns the trace as the checks of snapshots expect it.

    in_flight: `BY_CHANNEL`, `BY_PROCESS`, or empty.
    """
    if LISTED in trace and not trace.columns[LISTED].filled.any():  # It would not be a list.
        trace = without_columns(trace, [LISTED])
    steps = list(_read_steps(trace))
    if not steps:
        return trace
    _number_snapshots(steps)
    completed = list(_address_markers(steps))
    if in_flight:
        states = _channel_states(completed, in_flight)
        completed = [*(step for step in completed if step.name != IN_CHANNEL), *states]
    return _replace_rows(trace, [step.row for step in steps], completed)


def _read_steps(trace: Trace) -> Iterator[Step]:
    names = trace.get("name")
    if names is None or names.texts is None:
        return
    codes = [names.code(name) for name in (RECORD, MARKER, IN_CHANNEL)]
    rows = np.flatnonzero(names.filled & np.isin(names.array, codes))
    cells = {
        attribute: _as_list(trace.columns[column].take(rows).to_arrow(), kind)
        for attribute, (column, kind) in COLUMNS.items()
        if column in trace
    }
    for position, row in enumerate(rows.tolist()):
        own = {attribute: values[position] for attribute, values in cells.items()}
        yield Step(row, trace.processes[trace.process[row]], int(trace.kind[row]), **own)


def _as_list(cells: pa.Array, kind: pa.DataType | None) -> list[Any]:
    return list((cells if kind is None else cells.cast(kind)).to_pylist())


def _number_snapshots(steps: Sequence[Step]) -> None:
    """A process's k-th state and a channel's k-th marker belong to the k-th snapshot.

    Other lines may name that snapshot.
    """
    named: dict[str | None, dict[str, None]] = defaultdict(dict)
    # A process's own states and markers show best in which order it took the snapshots.
    for step in sorted(steps, key=lambda step: (step.name == IN_CHANNEL, bool(step.reported))):
        if step.snapshot is not None:
            named[step.owner][step.snapshot] = named[None][step.snapshot] = None
    ids = {owner: list(snapshots) for owner, snapshots in named.items()}
    counts = Counter[tuple[object, ...]]()
    for step in steps:
        sort = (step.process, step.reported, step.name, step.kind, step.peer)
        counts[sort] += 1
        if step.name == IN_CHANNEL:
            sort = (step.process, step.reported, RECORD, Kind.INTERNAL, None)
        if step.snapshot is None:
            number = max(counts[sort], 1)
            known = ids.get(step.owner) or ids.get(None, [])
            if number <= len(known):
                step.snapshot = known[number - 1]
            else:
                step.snapshot = f"#{number}" if known else str(number)


def _address_markers(steps: Sequence[Step]) -> Iterator[Step]:
    """Gives each marker an id.

    One without a peer goes to every process that ever gets a marker from its sender.
    """
    receivers: dict[str | None, dict[str, None]] = defaultdict(dict)
    for step in steps:
        if step.kind == Kind.RECEIVE:
            receivers[step.peer][step.process] = None
    have_peers = None not in receivers
    counts = Counter[tuple[int, str]]()
    for step in steps:
        if step.name != MARKER or not have_peers:
            yield step
            continue
        for peer in receivers[step.process] if step.peer in (None, EVERYONE) else [step.peer]:
            if step.kind == Kind.SEND:
                channel = f"{step.process}>{peer}"
            else:
                channel = f"{peer}>{step.process}"
            message = f"{channel}:marker {step.snapshot}"
            counts[step.kind, message] += 1
            repeat = counts[step.kind, message]
            yield replace(
                step, peer=peer, message=message if repeat == 1 else f"{message}#{repeat}"
            )


def _channel_states(steps: Sequence[Step], in_flight: str) -> list[Step]:
    """Returns one state for each channel, after its last line and its marker.

    A channel without a line is empty.
    """
    notes: dict[Channel, list[Step]] = defaultdict(list)
    for step in steps:
        if step.name == IN_CHANNEL:
            notes[step.snapshot, step.sender, step.owner].append(step)
    ends = _channel_ends(steps, in_flight)
    has_amounts = any(step.value is not None for step in steps)
    has_markers = any(step.kind == Kind.RECEIVE for step in steps)
    states = []
    for channel in dict.fromkeys([*ends, *notes]):
        own = notes.get(channel, [])
        end = ends.get(channel)
        if end is None and has_markers and not own[-1].reported:
            continue  # The log ends before the marker arrives.
        last = own[-1] if own else ends[channel]
        if end is not None and end.process == last.process and end.row > last.row:
            last = end
        snapshot, sender, owner = channel
        state = Step(last.row, last.process, Kind.INTERNAL, CHANNEL_STATE, snapshot, sender=sender)
        state.reported = owner if last.reported else None
        if has_amounts and all(step.value is not None for step in own):
            state.value = add_exactly(step.value or 0 for step in own)
        if all(step.messages is not None for step in own):
            state.messages = [message for step in own for message in step.messages or ()]
        states.append(state)
    return states


def _channel_ends(steps: Sequence[Step], in_flight: str) -> dict[Channel, Step]:
    """Returns the step after which each channel's state is known.

    That is its marker, or else its receiver's state.
    """
    records = [step for step in steps if step.name == RECORD]
    markers = [step for step in steps if step.kind == Kind.RECEIVE]
    if in_flight == BY_PROCESS:
        ends: dict[Channel, Step] = {
            (step.snapshot, None, step.owner): step for step in (*records, *markers)
        }
    elif markers:
        ends = {(step.snapshot, step.peer, step.owner): step for step in reversed(markers)}
    else:
        owners = dict.fromkeys(step.owner for step in records)
        ends = {
            (step.snapshot, peer, step.owner): step
            for step in records
            for peer in owners
            if peer != step.owner
        }

    states = {(step.snapshot, step.owner): step for step in records if not step.reported}
    for channel, end in ends.items():  # The first marker arrives before the state is recorded.
        state = states.get((end.snapshot, end.owner), end)
        if state.process == end.process and state.row > end.row:
            ends[channel] = state

    # A collector's silence means an empty channel only once it has reported on the receiver.
    reports = {(step.snapshot, step.owner) for step in records if step.reported}
    return {
        channel: end
        for channel, end in ends.items()
        if not reports or (end.snapshot, end.owner) in reports
    }


def _replace_rows(trace: Trace, removed: Sequence[int], steps: Sequence[Step]) -> Trace:
    kept = np.delete(np.arange(len(trace)), removed)
    rows = concat(kept, np.array([step.row for step in steps], np.int64))
    joined = trace.select(rows)
    columns = dict(joined.columns)
    for attribute, (column, kind) in COLUMNS.items():
        cells = [getattr(step, attribute) for step in steps]
        own = from_arrow(number_array(cells)) if kind is None else from_values(cells, kind)
        others = trace.columns[column].take(kept) if column in trace else None
        if others is not None or own.filled.any():
            columns[column] = concatenate([others, own], [len(kept), len(steps)])
    is_new = np.zeros(len(rows), np.bool_)
    is_new[len(kept) :] = [step.name == CHANNEL_STATE for step in steps]
    for clock in {"lamport", "vclock"} & columns.keys():  # A copied clock would not have ticked.
        columns[clock] = replace(columns[clock], stored_valid=columns[clock].filled & ~is_new)
    kinds = concat(trace.kind[kept], np.array([step.kind for step in steps], np.int8))
    joined = replace(joined, kind=kinds, columns=columns).select(order_by(rows))
    return replace(joined, seq=file_order(joined.process, len(joined.processes)), kept=None)
