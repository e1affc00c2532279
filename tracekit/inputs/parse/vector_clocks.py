"""Derives a trace's processes, program order and clock column from recorded vector clocks."""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, min_by_group, order_by, ordinals
from tracekit.base.statements import Assumed, Statement
from tracekit.errors import TracekitError
from tracekit.kernels.engine import Kernels, kernels
from tracekit.trace.building.vectors import FEWER_CLOCKS, Entries
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import NEMESIS

BYTES_PER_STEP = 4
"""Scanning this many bytes costs about as much as one event does in other kernels."""
MAX_ENTRIES = 500_000_000
"""The limit on the entries of all vector clocks together, which is four gigabytes."""


@dataclass
class Clocks:
    """The vector clocks of n events as m sparse entries, ordered by event.

    Attributes
    ----------
    row, name, value: integers, shape (m,): each entry's event, its component as an index into
        `names`, and its value.
    bad: shape (n,): which events have no readable clock.
    """

    names: list[str]
    row: NDArray[Any]
    name: NDArray[Any]
    value: Int64
    bad: Bool

    @cached_property
    def lengths(self) -> Int64:
        """Shape (n,): the number of entries in each clock."""
        return np.diff(
            np.searchsorted(self.row, np.arange(len(self.bad) + 1, dtype=self.row.dtype))
        )

    def take(self, rows: Int64) -> Clocks:
        """Returns the clocks of some events, which must be in ascending order."""
        if len(rows) == len(self.bad):
            return self
        new = np.full(len(self.bad), -1, np.int64)
        new[rows] = np.arange(len(rows))
        kept = new[self.row] >= 0
        return Clocks(
            self.names, new[self.row[kept]], self.name[kept], self.value[kept], self.bad[rows]
        )


def read_clocks(data: bytes | memoryview, spans: Int64, kernel: Kernels | None = None) -> Clocks:
    """Parses the clocks in the given byte ranges. O(bytes).

    They are JSON objects of integers, which may have escaped quotes.

    kernel: kernels/json/json_clocks.py, interpreted or compiled. By default, the amount of work
        decides.
    """
    clocks = read_usual_clocks(data, spans, kernel)
    return _parse_unusual(clocks, data, spans) if clocks.bad.any() else clocks


def read_usual_clocks(
    data: bytes | memoryview, spans: Int64, kernel: Kernels | None = None
) -> Clocks:
    """Like `read_clocks`, but stricter.

    A clock is also bad if it has a negative or huge number, or an escape in a name.
    """
    length = int((spans[:, 1] - spans[:, 0]).sum())
    kernel = kernel or kernels("json.json_clocks", length // BYTES_PER_STEP)
    most = length // 4 + 1  # An entry takes more than four bytes.
    room = 1 << 12
    hosts = -1
    while hosts < 0:
        table = np.zeros(4 * room, np.int64)
        names = np.zeros((room, 2), np.int64)
        name = np.empty(most, np.int32)
        value = np.empty(most, np.int64)
        ends = np.zeros(len(spans), np.int64)
        bad = np.zeros(len(spans), np.bool_)
        hosts = kernel.json_clocks(data, spans, table, names, name, value, ends, bad)
        room *= 8

    total = int(ends[-1]) if len(ends) else 0
    row = np.repeat(np.arange(len(spans), dtype=np.int32), np.diff(ends, prepend=0))
    texts = [_decode(data, *span) for span in names[:hosts].tolist()]
    return Clocks(texts, row, name[:total], value[:total], bad)


def _decode(data: bytes | memoryview, start: int, end: int) -> str:
    return str(data[start:end], "utf-8", "replace")


def _parse_unusual(clocks: Clocks, data: bytes | memoryview, spans: Int64) -> Clocks:
    """Reads the clocks that the kernel gave up on with a complete JSON parser."""
    codes = {name: code for code, name in enumerate(clocks.names)}
    rows = [clocks.row]
    names = [clocks.name]
    values = [clocks.value]
    for row in np.flatnonzero(clocks.bad).tolist():
        entries = _parse(_decode(data, *spans[row].tolist()))
        if entries is not None:
            clocks.bad[row] = False
            rows.append(np.full(len(entries), row, np.int64))
            names.append(
                np.array([codes.setdefault(name, len(codes)) for name in entries], np.int64)
            )
            values.append(np.array(list(entries.values()), np.int64))

    row_of = np.concatenate(rows)
    order = order_by(row_of)
    return Clocks(
        list(codes),
        row_of[order],
        np.concatenate(names)[order],
        np.concatenate(values)[order],
        clocks.bad,
    )


def _parse(text: str) -> dict[str, int] | None:
    """Returns a clock's entries, or None unless it is an object of 64-bit integers."""
    for written in (text, text.replace('\\"', '"')):
        try:
            clock = json.loads(written)
        except ValueError, RecursionError:
            continue
        if not isinstance(clock, dict):
            return None
        if not all(type(n) is int and -(2**63) <= n < 2**63 for n in clock.values()):
            return None
        return {name.encode("utf-8", "replace").decode(): n for name, n in clock.items()}
    return None


@dataclass
class Ordered:
    """The columns that `order_by_clocks` derives."""

    processes: tuple[str, ...]
    process: Column
    seq: Column
    vclock: ListColumn
    own: Int64
    inferred: tuple[str, ...]


def order_by_clocks(
    hosts: Column, clocks: Clocks, at: str, processes: Sequence[str] = ()
) -> Ordered:
    """Derives the processes and the clock column.

    It orders each process's events by its own component.

    A host that appears only in clocks becomes a process without events. A host named `nemesis` is
    renamed. Events with equal own components stay in file order. A missing component counts as 0,
    as in ShiViz. O(n log n + entries).

    Raises
    ------
    TracekitError: TK205 if the clocks are too large.
    ShortageError: if they do not fit in memory.
    """
    assert hosts.texts is not None, "hosts are text"
    order = list(dict.fromkeys([*processes, *_in_order_of_appearance(hosts), *clocks.names]))
    names = tuple(f"{name} (host)" if name == NEMESIS else name for name in order)
    code = {name: k for k, name in enumerate(order)}
    process = np.array([code.get(text, -1) for text in hosts.texts.to_pylist()], np.int32)[
        hosts.array
    ]
    component = np.array([code[name] for name in clocks.names] or [0], np.int32).take(clocks.name)
    own = np.zeros(len(hosts), np.int64)
    own_entries = np.flatnonzero(component == np.repeat(process, clocks.lengths))
    own[clocks.row[own_entries]] = clocks.value[own_entries]
    return Ordered(
        names,
        Column(process, None, pa.array(names, pa.string())),
        Column(ordinals(process, own)),
        _to_lists(clocks, component, at),
        own,
        (*_describe_convention(names, process, own),),
    )


def _in_order_of_appearance(hosts: Column) -> list[str]:
    assert hosts.texts is not None, "hosts are text"
    codes, first = np.unique(hosts.array, return_index=True)
    return [hosts.text(int(code)) for code in codes[np.argsort(first)]]


def _to_lists(clocks: Clocks, component: NDArray[np.int32], at: str) -> ListColumn:
    """Returns the clocks as lists in the order of the processes, without trailing zeros."""
    lengths = clocks.lengths
    value = clocks.value
    if not value.all():
        nonzero = np.flatnonzero(value)
        lengths = np.bincount(clocks.row[nonzero], minlength=len(lengths))
        component = component[nonzero]
        value = value[nonzero]
    entries = Entries(lengths, component, narrow_to_32_bits(value), ~clocks.bad)
    offsets = entries.offsets()
    if offsets[-1] > MAX_ENTRIES:
        raise TracekitError(
            "TK205",
            "the vector clocks are too large",
            at=at,
            found=f"{offsets[-1]:,} entries, for {int(component.max()) + 1:,} processes",
            want=f"at most {MAX_ENTRIES:,} entries in all clocks together",
            help=FEWER_CLOCKS,
        )
    return entries.lists_at(offsets, at)


def narrow_to_32_bits(values: NDArray[Any]) -> NDArray[Any]:
    """Returns the values of clocks as int32 if they fit, and else as int64."""
    fits = values.min(initial=0) >= -(2**31) and values.max(initial=0) < 2**31
    return values.astype(np.int32 if fits else np.int64, copy=False)


def _describe_convention(
    names: Sequence[str], process: NDArray[np.int32], own: Int64
) -> tuple[str, ...]:
    """Describes how the file numbers a process's own events."""
    if not len(own):
        return ()
    first = min_by_group(process, own, len(names), np.iinfo(np.int64).max)
    starts = np.unique(first[np.unique(process)]).tolist()
    if len(starts) == 1:
        what = f"{starts[0]}"
    else:
        what = f"{starts[0]} to {starts[-1]}, depending on the process"
    ordered = "each process's events are ordered by its own clock component"
    return (
        Statement(Assumed.READER, ordered, obvious=True),
        f"vector clocks start at {what}",
    )
