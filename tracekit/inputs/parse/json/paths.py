"""Extracts the JSON at some paths from many records.

It stays text, so that nothing is rounded or respelled.
"""

from collections.abc import Callable, Collection, Sequence
from functools import cached_property, partial
from itertools import pairwise
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, unique
from tracekit.base.nesting import MAX_DEPTH, quote_deep_members, too_deep
from tracekit.base.threads import parallel_map
from tracekit.inputs.parse.json.cells import Cells, Members, unescape
from tracekit.inputs.parse.json.columns import BYTES_PER_STEP
from tracekit.inputs.parse.json.records import parse_lines, repeated_keys, split_records, write_json
from tracekit.inputs.parse.json.steps import COUNT, EACH, Step, follow
from tracekit.inputs.parse.regex.captures import bytes_of
from tracekit.kernels.json.json_values import LIST, OBJECT

BATCH_BYTES = 1 << 22

Route = tuple[Step, ...]

BULK_FROM = 1 << 18
"""Fewer bytes are parsed record by record, which is faster than loading the kernels."""


class Extracted(NamedTuple):
    """What some records hold.

    Attributes
    ----------
    columns: for each route, the JSON in each record, or null.
    keys: those of all objects.
    repeated: by row, a key that the record gives two values.
    """

    columns: list[Any]
    is_object: Bool
    keys: set[str]
    repeated: dict[int, str]


def extract(records: pa.Array, routes: Sequence[Route], guarded: Collection[str] = ()) -> Extracted:
    """Follows routes into each record.

    guarded: the keys that must not be repeated. O(bytes).
    """
    _, offsets = bytes_of(records)
    size = int(offsets[-1] - offsets[0])

    # A batch holds whole records, and about `BATCH_BYTES` bytes.
    cuts = np.searchsorted(offsets, np.arange(offsets[0] + BATCH_BYTES, offsets[-1], BATCH_BYTES))
    bounds = [0, *unique(concat(cuts, len(records))).tolist()]
    batches = [records[start:end] for start, end in pairwise(bounds)]
    parts = parallel_map(partial(_extract_batch, routes, guarded, size), batches)

    chunks_by_route = zip(*(part.columns for part in parts), strict=True)
    repeated = {}
    for start, part in zip(bounds, parts, strict=False):
        for row, key in part.repeated.items():
            repeated[start + row] = key
    return Extracted(
        columns=[pa.chunked_array(chunks) for chunks in chunks_by_route],
        is_object=np.concatenate([part.is_object for part in parts]),
        keys={key for part in parts for key in part.keys},
        repeated=repeated,
    )


def extract_strings(records: pa.Array, routes: Sequence[Route]) -> list[pa.Array]:
    """Returns the strings at some routes. Other values stay JSON."""
    columns = extract(records, routes).columns
    return [
        pa.concat_arrays([_unquote(chunk).cast(pa.large_string()) for chunk in one.chunks])
        for one in columns
    ]


def _unquote(values: pa.Array) -> pa.Array:
    is_string = pc.starts_with(values, '"').fill_null(False)
    insides = pc.binary_slice(values.filter(is_string).view(pa.binary()), 1, -1).view(pa.string())
    return pc.replace_with_mask(values, is_string, unescape(insides))


def _extract_batch(
    routes: Sequence[Route], guarded: Collection[str], size: int, records: pa.Array
) -> Extracted:
    text, offsets = bytes_of(records)
    spans = np.stack([offsets[:-1], offsets[1:]], axis=1) - offsets[0]
    data = text[offsets[0] : offsets[-1]].tobytes()
    split = split_records(data, spans, size // BYTES_PER_STEP) if size >= BULK_FROM else None
    if split is None or any(map(too_deep, records.take(split.refused).to_pylist())):
        rows = _parse_each(records)
        keys = set[str]().union(*filter(None, rows))
        columns = [
            _follow_each(rows, route) if route[0].name in keys else _nulls(len(rows))
            for route in routes
        ]
        is_object = np.array([row is not None for row in rows], np.bool_)
        return Extracted(columns, is_object, keys, repeated_keys(records, guarded))

    members = split.members
    roots = {name: _Node(members.column(name)) for name in {route[0].name for route in routes}}
    columns = [roots[route[0].name].follow(route[1:]) for route in routes]
    keys = {name for name in members.names if members.has(name).any()}
    repeated = repeated_keys(records.take(split.refused), guarded) if len(split.refused) else {}
    return Extracted(
        columns, members.good, keys, {int(split.refused[row]): key for row, key in repeated.items()}
    )


def _parse_each(records: pa.Array) -> list[dict[str, Any] | None]:
    texts = records.to_pylist()
    for row in np.flatnonzero(np.diff(bytes_of(records)[1]) > 2 * MAX_DEPTH).tolist():
        if too_deep(texts[row]):
            texts[row] = quote_deep_members(texts[row])
    return parse_lines([text.encode() for text in texts])


def _follow_each(values: list[Any], route: Route) -> pa.Array:
    name, place = route[0]
    if len(route) == 1 and place is None and not name.isdecimal():
        members = [value.get(name) if type(value) is dict else None for value in values]
    else:
        members = [follow(value, route) for value in values]
    texts = [None if member is None else write_json(member) for member in members]
    return pa.array(texts, pa.binary()).view(pa.string())


def _nulls(rows: int) -> pa.Array:
    return pa.nulls(rows, pa.string())


class _Node:
    """The values at the end of a route.

    They are split only once, however many routes lead through them.
    """

    def __init__(self, cells: Cells) -> None:
        self.cells = cells
        self._children: dict[Step, _Node] = {}

    def follow(self, route: Route) -> pa.Array:
        """Does in bulk what `table.follow` does, and returns JSON."""
        if not len(self.cells.kind):
            return _nulls(len(self.cells.present))
        if not route:
            return self.cells.texts()
        step = route[0]
        rest = route[1:]
        if step.place is None:
            if step.name.isdecimal() or self._members is None:
                return _follow_each(self.cells.parsed(), route)
            return self._child(step, partial(self._members.column, step.name)).follow(rest)

        is_list, lengths, elements = self._elements
        offsets = concat(0, np.cumsum(lengths))
        if step.place == COUNT:
            if rest:
                return _nulls(len(lengths))
            return pa.array(lengths, mask=~is_list).cast(pa.string())
        if step.place == EACH:
            members = self._child(step, lambda: elements).follow(rest).fill_null("null")
            lists = pa.LargeListArray.from_arrays(
                pa.array(offsets), members, mask=pa.array(~is_list)
            )
            return pc.binary_join_element_wise("[", pc.binary_join(lists, ","), "]", "")
        index = int(step.place)
        child = self._child(step, partial(elements.at, offsets[:-1] + index, lengths > index))
        return child.follow(rest)

    def _child(self, step: Step, find: Callable[[], Cells]) -> _Node:
        if step not in self._children:
            self._children[step] = _Node(find())
        return self._children[step]

    @cached_property
    def _members(self) -> Members | None:
        """The members of the objects, with a row for each row.

        None if the kernel cannot split them all.
        """
        objects = self.cells.of_kind(OBJECT)
        spans = np.zeros((len(objects.present), 2), np.int64)
        spans[objects.present] = objects.spans
        members = objects.text.objects(spans)
        return members if members is not None and members.good[objects.present].all() else None

    @cached_property
    def _elements(self) -> tuple[Bool, Int64, Cells]:
        lists = self.cells.of_kind(LIST)
        return lists.present, *lists.elements()
