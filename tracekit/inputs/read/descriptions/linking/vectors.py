"""Parses the vector clocks of a run, once its processes are known."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import chain

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, unique
from tracekit.base.words import clean, count, listed, shorten
from tracekit.errors import TracekitError
from tracekit.inputs.parse.vector_clocks import narrow_to_32_bits
from tracekit.inputs.read.descriptions.linking.names import (
    in_natural_order,
    number_of,
    resolve_names,
)
from tracekit.trace.building.components import describe_components, find_owners, name_components
from tracekit.trace.building.printed import PLAIN_LIST, PLAIN_MAP, parse_clock, parse_plain_clocks
from tracekit.trace.building.vectors import VECTORS, Entries
from tracekit.trace.columns import Column, ListColumn, from_arrow, matching
from tracekit.trace.trace import Trace

AS_WRITTEN = {column: f"tracekit.written.{column}" for column in VECTORS}
"""The columns that hold the clocks as strings until the run is linked."""


def are_vectors(texts: pa.Array) -> Bool:
    """Returns which strings are vector clocks."""
    is_valid = matching(texts, f"{PLAIN_LIST}|{PLAIN_MAP}").copy()
    for position in np.flatnonzero(~is_valid).tolist():
        with suppress(ValueError, TypeError):
            clock = parse_clock(texts[position].as_py())
            is_valid[position] = (
                min(clock.values() if isinstance(clock, dict) else clock, default=0) >= 0
            )
    return is_valid


def with_vectors(trace: Trace, declared: Sequence[str], mentioned: Collection[str]) -> Trace:
    """Replaces the columns `AS_WRITTEN`.

    Raises TracekitError TK213 if the components cannot be named.

    declared: the components, if the mapping lists them. mentioned: other processes that may exist.
    """
    written = {
        name: column for name, own in AS_WRITTEN.items() if (column := trace.get(own)) is not None
    }
    if not written:
        return trace

    clocks = {name: _parse(column) for name, column in written.items()}
    keys = {
        key
        for some in clocks.values()
        if isinstance(some, list)
        for clock in some
        for key in _keys(clock)
    }
    renamed = resolve_names(keys, trace.processes)
    components = list(
        dict.fromkeys([*declared, *in_natural_order({renamed.get(key, key) for key in keys})])
    )
    position_of = {name: position for position, name in enumerate(components)}
    positions = {key: position_of[renamed.get(key, key)] for key in keys}
    lists = {
        name: _as_lists(clocks[name], column, positions, trace.path)
        for name, column in written.items()
    }
    width = max(int(np.diff(column.bounds).max(initial=0)) for column in lists.values())
    inferred = trace.inferred
    if not components:
        components = _name_components(trace, next(iter(lists.values())), width, mentioned)
        inferred += (describe_components(components),)
    if len(components) < width:
        raise _unknown_components(trace, components, width)
    if keys:  # A process that no clock names has never ticked.
        owners = _owners(trace, next(iter(lists.values())))
        components = list(dict.fromkeys([*components, *owners]))

    columns = {
        name: column for name, column in trace.columns.items() if name not in AS_WRITTEN.values()
    }
    ordered = with_processes(trace, list(dict.fromkeys([*components, *trace.processes])))
    return replace(ordered, components=len(components), columns=columns | lists, inferred=inferred)


def with_processes(trace: Trace, processes: Sequence[str]) -> Trace:
    """Renumbers the processes of a trace without vectors.

    Those that are left out must have no events.
    """
    position = {name: code for code, name in enumerate(processes)}
    codes = np.array([position.get(name, -1) for name in trace.processes], np.int32)
    return replace(
        trace, processes=tuple(processes), components=len(processes), process=codes[trace.process]
    )


def _keys(clock: list[int] | dict[str, int]) -> Collection[str]:
    return clock if isinstance(clock, dict) else ()


def _parse(column: Column) -> pa.Array | list[list[int] | dict[str, int]]:
    """Parses each distinct clock. Plain lists need no Python objects."""
    texts = column.texts
    assert texts is not None, "clocks are kept as written"
    if matching(texts, PLAIN_LIST).all():
        return parse_plain_clocks(texts)
    return [parse_clock(text) for text in texts.to_pylist()]


def _as_lists(
    clocks: pa.Array | list[list[int] | dict[str, int]],
    column: Column,
    positions: Mapping[str, int],
    at: str | None,
) -> ListColumn:
    if isinstance(clocks, list):
        entries = _as_entries(clocks, column, positions)
        return entries.lists_at(entries.offsets(), at)
    lists = from_arrow(clocks.take(pa.array(column.array, mask=~column.filled)))
    assert isinstance(lists, ListColumn), "clocks are lists"
    return lists


def _as_entries(
    clocks: list[list[int] | dict[str, int]], column: Column, positions: Mapping[str, int]
) -> Entries:
    """Returns the entries of each row's clock, given those of the column's distinct clocks."""
    components = (
        map(positions.__getitem__, clock) if isinstance(clock, dict) else range(len(clock))
        for clock in clocks
    )
    values = (clock.values() if isinstance(clock, dict) else clock for clock in clocks)
    component = np.fromiter(chain.from_iterable(components), np.int32)
    value = narrow_to_32_bits(np.fromiter(chain.from_iterable(values), np.int64))

    bounds = np.cumsum([0, *map(len, clocks), 0])
    codes = np.where(column.filled, column.array, len(clocks))  # The last one is empty.
    by_row = ListColumn(bounds, Column(np.arange(len(value)))).take(codes)
    assert isinstance(by_row.items, Column), "these are lists of numbers"
    used = by_row.items.array
    return Entries(np.diff(by_row.bounds), component[used], value[used], column.filled)


def _owners(trace: Trace, clocks: ListColumn) -> list[str]:
    return in_natural_order(
        [trace.processes[code] for code in unique(trace.process[clocks.filled]).tolist()]
    )


def _name_components(
    trace: Trace, clocks: ListColumn, width: int, mentioned: Collection[str]
) -> list[str]:
    """Where the clocks leave a doubt, the components follow the processes' names.

    If there are more, the number in a name is its position.
    """
    owners = _owners(trace, clocks)
    if len(owners) >= width:
        return name_components(trace, clocks, owners)
    everyone = {*trace.processes, *mentioned}
    if len(everyone) == width:
        return name_components(trace, clocks, in_natural_order(everyone))
    numbers = {number_of(name): name for name in owners}
    choices = [
        [numbers.get(position + base, f"component {position + base}") for position in range(width)]
        for base in (0, 1)
    ]
    possible = [components for components in choices if set(owners) <= set(components)]
    shown = find_owners(trace, clocks).items()
    if not possible and len(shown) < len(owners):
        raise _unknown_components(trace, owners, width)
    best = max(possible, key=lambda names: len(shown & enumerate(names)), default=[])
    return name_components(trace, clocks, best)


def _unknown_components(trace: Trace, processes: Sequence[str], width: int) -> TracekitError:
    return TracekitError(
        "TK213",
        f"the vector clocks have {count(width, 'component')}, but the run has "
        f"{count(len(processes), 'process')}",
        at=trace.path,
        found=clean(shorten(listed(processes))),
        help="mark {process} in the templates, or add the missing logs\n"
        'a mapping can also list the components: processes = ["a", "b", "c"] under [run]',
    )
