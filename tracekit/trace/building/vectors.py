"""Builds vector clocks as lists, from entries with named components or lists in another order."""

import mmap
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Int64, unique
from tracekit.base.exact_json import EXACT
from tracekit.base.immutable import immutable
from tracekit.base.memory import ShortageError, can_allocate, too_large
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.kernels.engine import Kernels, kernels
from tracekit.trace.columns import Column, ListColumn, numbers_of
from tracekit.trace.trace import SetAside, Trace

MAX_ENTRIES = 1 << 28
"""The limit on the entries of all clocks together, which is two gigabytes."""
VECTORS = ("vclock", "carried.vclock")
"""The columns of vector clocks. Their components are the trace's processes."""
UNNAMED = "component {}"
"""The name of a component whose process the clocks do not show."""
FEWER_CLOCKS = "record message ids instead of vector clocks, or check a shorter run"
"""The advice for clocks that are too large."""
MIN_CHECKED = 32 << 20
"""Fewer bytes than this are allocated unchecked, because memory that was freed may hold them."""


def field_name(column: str) -> str:
    """Returns the field that a column belongs to, such as ``vclock`` for ``vclock.n1``."""
    return next((name for name in VECTORS if column.startswith(f"{name}.")), column)


def require_room(size: int, clocks: int, processes: int, at: str | None) -> None:
    """Raises ShortageError unless there are `size` more bytes for a step with some clocks."""
    if size < MIN_CHECKED or can_allocate(size):
        return
    what = f"{count(clocks, 'vector clock')} of {count(processes, 'process')}"
    error = too_large(at or "the run", f"{what} need another {size / 1e6:,.0f} MB")
    error.help = f"{FEWER_CLOCKS}\nor allow more memory: see ulimit -v and --max-memory"
    raise ShortageError(error)


@immutable
class Entries:
    """The entries of many clocks, concatenated.

    Attributes
    ----------
    lengths: int64, shape (n,): the number of entries in each clock.
    component, value: integers, shape (entries,).
    present: shape (n,): which rows have a clock.
    """

    lengths: Int64
    component: NDArray[Any]
    value: NDArray[Any]
    present: NDArray[np.bool_]

    def lists(self, at: str) -> ListColumn:
        """Returns each clock as a list up to its largest component, with zeros for missing entries.

        O(n + members).

        Raises
        ------
        TracekitError: TK207 if the lists would need more than two gigabytes.
        ShortageError: if they do not fit in memory.
        """
        offsets = self.offsets()
        if offsets[-1] > MAX_ENTRIES:
            raise TracekitError(
                "TK207",
                "the vector clocks name too many processes",
                at=at,
                found=(
                    f"{int(self.component.max()) + 1:,} processes in {len(self.lengths):,} clocks"
                ),
                want=f"at most {MAX_ENTRIES:,} entries in all clocks together",
                help=FEWER_CLOCKS,
            )
        return self.lists_at(offsets, at)

    def offsets(self) -> Int64:
        """Returns where each of the `lists` would begin, and where the last one would end."""
        offsets = np.zeros(len(self.lengths) + 1, np.int64)
        self._loops.list_offsets(self.lengths.astype(np.int64, copy=False), self.component, offsets)
        return offsets

    def lists_at(self, offsets: Int64, at: str | None) -> ListColumn:
        """Returns the `lists`, given their `offsets`.

        They have 32 bits a member unless the values have more. Raises ShortageError if they
        do not fit in memory.
        """
        kind = np.result_type(np.int32, self.value)
        size = int(offsets[-1]) * kind.itemsize
        require_room(size, len(self.lengths), int(np.diff(offsets).max(initial=0)), at)
        if size > max(MIN_CHECKED, len(self.value) * mmap.PAGESIZE):
            # Most pages stay untouched and cost nothing, unlike the huge pages that NumPy asks for.
            items = np.frombuffer(mmap.mmap(-1, size, access=mmap.ACCESS_COPY), kind)
        else:
            items = np.zeros(offsets[-1], kind)
        self._loops.fill_lists(
            self.lengths.astype(np.int64, copy=False), self.component, self.value, offsets, items
        )
        return ListColumn(offsets, Column(items), None if self.present.all() else self.present)

    @property
    def _loops(self) -> Kernels:
        return kernels("order.clock_entries", len(self.lengths) + len(self.value))


def reorder(clocks: ListColumn, component: Int64, at: str) -> ListColumn:
    """Moves each component to its new position: ``component[old] == new``."""
    if (component == np.arange(len(component))).all():
        return clocks
    assert isinstance(clocks.items, Column), "the schema's type was checked on read"
    lengths = np.diff(clocks.bounds)
    # Each member needs its old and its new component.
    require_room(16 * int(clocks.bounds[-1]), len(lengths), len(component), at)
    old = np.arange(clocks.bounds[-1]) - np.repeat(clocks.bounds[:-1], lengths)
    return Entries(lengths, component[old], clocks.items.array, clocks.filled).lists(at)


def as_matrix(clocks: ListColumn, rows: Int64, components: int) -> Int64:
    """Shape (rows, components): the clocks of some rows, padded with zeros."""
    assert isinstance(clocks.items, Column), "the schema's type was checked on read"
    at = clocks.bounds[rows, None] + np.arange(components)
    is_listed = at < clocks.bounds[rows + 1, None]
    matrix = np.zeros(at.shape, np.int64)
    matrix[is_listed] = clocks.items.array[at[is_listed]]
    return matrix


class NamedClocks:
    """Collects clocks with named components, from maps or structs.

    It has the interface of a `ColumnReader`.

    Parameters
    ----------
    processes: the components in order. New names are appended.
    skipped: receives the clocks that name a process twice, which are meaningless.
    at: the location to name in errors.
    """

    def __init__(self, processes: list[str], skipped: list[SetAside], at: str) -> None:
        self.processes = processes
        self.skipped = skipped
        self.at = at
        self.codes = {name: code for code, name in enumerate(processes)}
        self.batches: list[Entries] = []

    def add(self, batch: pa.Array) -> None:
        """Adds the next batch."""
        present = numbers_of(batch.is_valid())
        if pa.types.is_struct(batch.type):
            names = [field.name for field in batch.type]
            lengths = np.where(present, len(names), 0)
            component = np.tile(self._codes_of(names), np.count_nonzero(present))
            by_member = [_numbers(member, self.at) for member in batch.flatten()]
            value = np.stack(by_member, axis=1)[present].reshape(-1)
        else:
            offsets = numbers_of(batch.offsets)
            lengths = np.diff(offsets)
            entries = slice(offsets[0], offsets[-1])
            named = batch.keys[entries].cast(pa.string()).dictionary_encode()
            kept = np.repeat(present, lengths)
            component = self._codes_of(named.dictionary.to_pylist())[numbers_of(named.indices)][
                kept
            ]
            value = _numbers(batch.items[entries], self.at)[kept]
            lengths = np.where(present, lengths, 0)
        self.batches.append(Entries(lengths, component, value, present))

    def _codes_of(self, names: list[str]) -> Int64:
        for name in names:
            if name not in self.codes:
                self.codes[name] = len(self.processes)
                self.processes.append(name)
        return np.array([self.codes[name] for name in names], np.int64)

    def finish(self) -> ListColumn:
        """Returns the whole column. Raises TracekitError TK207 like `Entries.lists`."""
        parts = self.batches or [Entries(*(np.zeros(0, np.int64),) * 3, np.zeros(0, np.bool_))]
        lengths, component, value, present = (
            np.concatenate([getattr(part, name) for part in parts])
            for name in ("lengths", "component", "value", "present")
        )
        owner = np.repeat(np.arange(len(lengths)), lengths)
        places = owner * len(self.processes) + component
        if not (np.diff(places) > 0).all():  # strictly increasing means no duplicates
            _, first = np.unique(places, return_index=True)
            for row in unique(np.delete(owner, first)).tolist():
                names, numbers = (array[owner == row].tolist() for array in (component, value))
                text = str(
                    [
                        (self.processes[code], number)
                        for code, number in zip(names, numbers, strict=True)
                    ]
                )
                self.skipped.append(
                    SetAside(
                        f"row {row}", "a vector clock names a process twice", text[:120], "vclock"
                    )
                )
                present[row] = False
        return Entries(lengths, component, value, present).lists(self.at)


def _numbers(array: pa.Array, at: str) -> Int64:
    """Converts to int64, with 0 for nulls.

    Values of 2^63 and above become negative, and so invalid. Raises TracekitError TK104 for floats,
    unless they are the integers that pandas has made floats.
    """
    filled = (array.cast(pa.int64()) if pa.types.is_null(array.type) else array).fill_null(0)
    numbers = numbers_of(filled)
    if (
        numbers.dtype.kind == "f"
        and not ((np.abs(numbers) < EXACT) & (np.floor(numbers) == numbers)).all()
    ):
        raise TracekitError("TK104", "a vector clock has a count that is not an integer", at=at)
    return numbers.astype(np.int64)


def own_components(trace: Trace) -> Int64:
    """Shape (n,): the component of each event's vector for its own process, or 0."""
    column = trace.lists("vclock")
    own = np.zeros(len(trace), np.int64)
    if column is None or not isinstance(column.items, Column):
        return own
    has = column.filled & (np.diff(column.bounds) > trace.process)
    own[has] = column.items.array[column.bounds[:-1][has] + trace.process[has]]
    return own
