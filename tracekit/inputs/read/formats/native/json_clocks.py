"""Vector clocks in JSON: objects keyed by process, or lists in the declared order of processes."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from itertools import chain, count
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import concat
from tracekit.base.threads import parallel_map
from tracekit.inputs.parse.json.cells import Cells
from tracekit.inputs.parse.json.columns import narrow
from tracekit.inputs.parse.numbers import parse_integer
from tracekit.inputs.parse.vector_clocks import narrow_to_32_bits, read_usual_clocks
from tracekit.inputs.read.formats.native.json_values import ARROW
from tracekit.kernels.engine import kernels
from tracekit.kernels.json.json_values import INTEGER, LIST, OBJECT
from tracekit.trace.building.printed import pairs_as_map, parse_printed
from tracekit.trace.building.vectors import MAX_ENTRIES, Entries, require_room
from tracekit.trace.columns import AnyColumn, Column, ColumnReader, ListColumn
from tracekit.trace.schema import MAX_TIMESTAMP, NEMESIS

LISTS = ARROW["list<int64>"]
MANY_CLOCKS = 1 << 16
"""From this many clocks on, batches are converted one by one, which takes far less memory."""


class _Maps(NamedTuple):
    """A batch of clocks with named components.

    The fields are those of `Entries`, but `component` indexes `names`.
    """

    names: list[str]
    lengths: NDArray[Any]
    component: NDArray[Any]
    value: NDArray[Any]
    present: NDArray[np.bool_]


def build_columns(
    clocks: Mapping[str, Clocks], declared: Sequence[str], process: AnyColumn, at: str
) -> tuple[Sequence[str], dict[str, AnyColumn]]:
    """Returns the components that all these columns share, and the columns.

    Raises like `Clocks.column`.
    """
    components = declared
    for one in clocks.values():
        components = one.components(components, process)
    columns = {name: one.column(components, at) for name, one in clocks.items()}
    recorded = {name: one for name, one in columns.items() if components or one.filled.any()}
    return components, recorded


class Clocks:
    """Collects vector clocks in batches.

    `bad` is called with the overall row number of each invalid one.
    """

    def __init__(self, bad: Callable[[int, Any], object]) -> None:
        self.bad = bad
        self.count = 0
        self.batches: list[pa.Array | _Maps] = []

    def skip(self, rows: int) -> None:
        """Adds rows without a clock."""
        if rows:
            self.batches.append(pa.nulls(rows, LISTS))
            self.count += rows

    def add(self, values: list[Any]) -> None:
        """Adds the clocks of the next rows. None is absent."""
        batch = self._batch(values)
        if batch is None:
            for place, value in enumerate(values):
                if value is not None and self._batch([value]) is None:
                    values[place] = _with_integers(value)
                    if self._batch([values[place]]) is None:
                        self.bad(self.count + place, value)
                        values[place] = None
            batch = self._batch(values)
        if batch is None:  # the batch mixes objects and lists
            self.batches += [b for value in values if (b := self._batch([value])) is not None]
        else:
            self.batches.append(batch)
        self.count += len(values)

    def extend(self, batch: pa.Array | _Maps) -> None:
        """Adds what `convert` has returned."""
        self.batches.append(batch)
        self.count += _rows(batch)

    def convert(self, cells: Cells) -> pa.Array | _Maps | None:
        """Does what `_batch` does, in bulk."""
        if cells.kinds <= {LIST}:
            lengths, items = cells.elements()
            if (
                not items.present.all()
                or not items.kinds <= {INTEGER}
                or (value := items.integers()).min(initial=0) < 0
            ):
                return None
            offsets = pa.array(concat(0, np.cumsum(lengths)).astype(np.int32))
            return pa.ListArray.from_arrays(offsets, pa.array(value), mask=pa.array(~cells.present))
        if cells.kinds != {OBJECT}:
            return None

        clocks = read_usual_clocks(
            cells.text.data, cells.spans, kernels("json.json_clocks", cells.text.work)
        )
        if clocks.bad.any() or not {"", NEMESIS}.isdisjoint(clocks.names):
            return None

        lengths = narrow(cells.spread(clocks.lengths))
        return _Maps(
            clocks.names, lengths, narrow(clocks.name), narrow(clocks.value), cells.present
        )

    def _batch(self, values: list[Any]) -> pa.Array | _Maps | None:
        """Converts a batch of clocks.

        Returns None unless they are all valid objects or all valid lists.
        """
        kinds = set(map(type, values)) - {type(None)}
        if kinds == {dict}:
            maps = [value or {} for value in values]
            numbers = list(chain.from_iterable(map(dict.values, maps)))
            if not _are_timestamps(numbers) or any("" in m or NEMESIS in m for m in maps):
                return None

            # Looking up a new name gives it the next code.
            codes = defaultdict[str, int](count().__next__)
            names = chain.from_iterable(maps)
            component = np.fromiter(map(codes.__getitem__, names), np.int64, len(numbers))
            return _Maps(
                names=list(codes),
                lengths=np.fromiter(map(len, maps), np.int64, len(maps)),
                component=component,
                value=np.fromiter(numbers, np.int64, len(numbers)),
                present=np.fromiter((value is not None for value in values), np.bool_, len(values)),
            )

        if kinds <= {list}:
            members = chain.from_iterable(value for value in values if value is not None)
            if _are_timestamps(list(members)):
                return pa.array(values, LISTS)
        return None

    def components(self, declared: Sequence[str], process: AnyColumn) -> list[str]:
        """Returns the components of the clocks.

        The declared ones come first, then processes with events, then any others that clocks name.
        """
        if not any(isinstance(batch, _Maps) for batch in self.batches):
            return list(declared)
        assert isinstance(process, Column), "process is text"
        owners = [] if process.texts is None else process.texts.to_pylist()
        named = (name for batch in self.batches if isinstance(batch, _Maps) for name in batch.names)
        return [
            name
            for name in dict.fromkeys([*declared, *owners, *named])
            if name not in ("", NEMESIS)
        ]

    def column(self, components: Sequence[str], at: str) -> AnyColumn:
        """Returns all clocks as lists in the order of `components`.

        Raises
        ------
        TracekitError: TK207 if there are too many entries.
        """
        lists = [batch for batch in self.batches if not isinstance(batch, _Maps)]
        if len(lists) == len(self.batches):
            reader = ColumnReader(
                LISTS, self.count, sum(len(batch.values) for batch in lists), narrow=True
            )
            for batch in lists:
                reader.add(batch)
            return reader.finish()

        starts = np.cumsum([0, *map(_rows, self.batches)])
        maps = [
            b if isinstance(b, _Maps) else self._name_components(b, components, int(start))
            for b, start in zip(self.batches, starts[:-1], strict=True)
        ]
        place = {name: k for k, name in enumerate(components)}
        may_be_too_many = self.count * len(components) > MAX_ENTRIES
        if may_be_too_many or self.count < MANY_CLOCKS:
            return _as_lists(maps, place, at)

        parts = parallel_map(lambda batch: _narrow(_as_lists([batch], place, at)), maps)
        offsets = np.cumsum(np.concatenate([[0], *(lengths for lengths, _ in parts)]))
        kind = np.result_type(np.int32, *{values.dtype for _, values in parts})
        require_room(int(offsets[-1]) * kind.itemsize, self.count, len(components), at)
        values = np.concatenate([v for _, v in parts], dtype=kind)
        present = np.concatenate([m.present for m in maps])
        return ListColumn(offsets, Column(values), None if present.all() else present)

    def _name_components(self, lists: pa.Array, components: Sequence[str], start: int) -> _Maps:
        """Names the components of list clocks, in a file that mixes both forms.

        A list that is too long is invalid.
        """
        clocks = lists.to_pylist()
        for place, clock in enumerate(clocks):
            if clock is not None and len(clock) > len(components):
                self.bad(start + place, clock)
                clocks[place] = None
        named = self._batch(
            [None if c is None else dict(zip(components, c, strict=False)) for c in clocks]
        )
        nothing = np.zeros(0, np.int64)
        absent = _Maps(
            [], np.zeros(len(clocks), np.int64), nothing, nothing, np.zeros(len(clocks), np.bool_)
        )
        return named if isinstance(named, _Maps) else absent


def _rows(batch: pa.Array | _Maps) -> int:
    return len(batch.present if isinstance(batch, _Maps) else batch)


def _as_lists(maps: list[_Maps], place: dict[str, int], at: str) -> ListColumn:
    """Returns some batches of clocks as lists.

    place: the number of each component.
    """

    def renumber_components(batch: _Maps) -> NDArray[np.int32]:
        """Translates a batch's own codes of components to the numbers that all batches share."""
        numbers = np.array([place[name] for name in batch.names], np.int32)
        renumbered: NDArray[np.int32] = numbers.take(batch.component)
        return renumbered

    return Entries(
        lengths=np.concatenate([batch.lengths for batch in maps], dtype=np.int64),
        component=np.concatenate([renumber_components(batch) for batch in maps]),
        value=np.concatenate([narrow_to_32_bits(batch.value) for batch in maps]),
        present=np.concatenate([batch.present for batch in maps]),
    ).lists(at)


def _narrow(lists: ListColumn) -> tuple[NDArray[Any], NDArray[Any]]:
    """Returns the lengths and the members of lists, in as few bytes as possible."""
    assert isinstance(lists.items, Column), "clocks are lists of numbers"
    return narrow(np.diff(lists.bounds)), narrow(lists.items.array)


def _with_integers(clock: Any) -> Any:
    """Parses a clock that another tool has saved, with entries such as ``"3"`` and ``3.0``.

    One that is not an integer becomes None.
    """
    if isinstance(clock, str):
        with suppress(ValueError):
            clock = parse_printed(clock)
    clock = pairs_as_map(clock)
    if isinstance(clock, dict):  # A struct has a null for each process that it has not heard of.
        return {name: parse_integer(entry) for name, entry in clock.items() if entry is not None}
    return list(map(parse_integer, clock)) if isinstance(clock, list) else clock


def _are_timestamps(numbers: Iterable[Any]) -> bool:
    """Whether all values are valid clock entries."""
    numbers = list(numbers)
    return set(map(type, numbers)) <= {int} and (
        not numbers or (min(numbers) >= 0 and max(numbers) <= MAX_TIMESTAMP)
    )
