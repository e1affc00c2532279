"""Interprets the values in a Jepsen history.

They are transactions, keys of jepsen.independent, or plain values.
"""

import re
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize, isin
from tracekit.base.threads import parallel_map
from tracekit.inputs.parse.columns import coded
from tracekit.inputs.parse.json.columns import Bad, JsonColumn, Part, Source, row_ranges
from tracekit.kernels.edn.operations import NUMBER, START
from tracekit.kernels.edn.values import NULL
from tracekit.kernels.engine import kernels
from tracekit.trace.columns import AnyColumn, Column, ListColumn

NESTED = tuple(b"([{#")
FIRST_STEP = re.compile(rb'[\[(]\s*\[\s*(?::[rw]|"[rw]")[\s,]')


def without(spans: Int64, rows: Bool) -> Int64:
    """Returns the ranges with the given rows absent, as a copy if there are any."""
    if not rows.any():
        return spans
    kept = spans.copy()
    kept[np.flatnonzero(rows)] = -1
    return kept


def transactions(
    source: Source, spans: Int64, f: Column, bad: Bad
) -> tuple[dict[str, AnyColumn], Bool]:
    """Returns the columns `txn` and `f` for values that are lists of ``[f key value]``.

    It also returns the rows that have such values.

    The values of ``txn`` operations qualify. So do those of operations without an `f`, if all of
    them are such lists. The same goes for `read` and `write` in a history without ``txn``, as in
    the long-fork workload.
    """
    if f.texts is not None:
        named = f.filled & (f.array == f.code("txn"))
    else:
        named = np.zeros(len(f), np.bool_)
    candidates = (spans[:, 0] >= 0) & (
        named | ~f.filled | (_reads_and_writes(source, spans, f) & ~named.any())
    )
    if not candidates.any():
        return {}, candidates

    counts, steps = _micro_operations(source, spans, candidates)
    if (counts[candidates & ~named] < 0).any():
        counts, steps = _micro_operations(source, spans, candidates & named)
    have = counts >= 0
    if not have.any():
        return {}, have

    offsets = np.concatenate([[0], np.cumsum(np.maximum(counts, 0))])

    def bad_part(part: int, reason: str) -> None:
        bad(int(np.searchsorted(offsets, part, "right")) - 1, reason)

    micro_f, key, value = (column.report(bad_part) for column in steps)
    items = {"f": micro_f.names(), "key": key.key(), "value": value.column()}
    texts = [*(f.texts.to_pylist() if f.texts is not None else []), "txn"]

    # include the invocation or completion that has no value
    alike = f.filled & isin(f.array, f.array[have])
    named_f = coded(texts, np.where(have | alike, len(texts) - 1, f.array))
    return {"txn": ListColumn(offsets, items, None if have.all() else have), "f": named_f}, have


def _reads_and_writes(source: Source, spans: Int64, f: Column) -> Bool:
    """Returns the rows of `read` and `write` if their first value starts like a transaction.

    Otherwise it returns no rows.
    """
    codes = [f.code("read"), f.code("write")] if f.texts is not None else []
    rows: Bool = f.filled & isin(f.array, codes)
    return rows & starts_like(FIRST_STEP, source, spans, rows)


def starts_like(start: re.Pattern[bytes], source: Source, spans: Int64, rows: Bool) -> bool:
    """Whether the first value among the rows starts with a match."""
    rows = rows & (spans[:, 0] >= 0)
    return bool(rows.any() and start.match(source.data, spans[rows.argmax(), 0]))


def _micro_operations(source: Source, spans: Int64, rows: Bool) -> tuple[Int64, list[JsonColumn]]:
    """Returns each row's number of steps, or -1, and the columns of the steps' three members."""
    counts = np.empty(len(spans), np.int64)

    def split(some: slice) -> list[Part]:
        own = without(spans[some], ~rows[some])
        total = -1
        room = max(1024, len(own))
        while total < 0:
            room *= 4
            parts = _room_for_triples(room)
            total = kernels("edn.operations", source.work).micro_operations(
                source.data, source.json, own, counts[some], parts, source.stack
            )
        return _members((source, source, source.verbatim), parts[:total])

    return counts, [
        JsonColumn(parts)
        for parts in zip(*parallel_map(split, row_ranges(len(spans))), strict=True)
    ]


def _room_for_triples(count: int) -> Int64:
    """Returns the output for the kernel `elements`, stored so that each column is contiguous."""
    return np.empty((3, 3, count), np.int64).transpose(2, 0, 1)


def _members(sources: Sequence[Source], triples: Int64) -> list[Part]:
    """Reads the three elements that the kernel has found in each value, each with its source."""
    return [
        Part.of_atoms(source, triples[:, k, :NUMBER], triples[:, k, NUMBER])
        for k, source in enumerate(sources)
    ]


class Split(NamedTuple):
    """The values of jepsen.independent, without their keys.

    new: the last part of a cas ``[key old new]``.
    """

    key: Column
    values: JsonColumn
    new: JsonColumn
    has_new: Bool


def independent(
    source: Source, spans: Int64, f: Column, process: NDArray[np.int32], invoke: Bool
) -> Split | None:
    """Splits the values of a jepsen.independent history, or returns None for any other history.

    Its tuples look like any vector, such as the ``[old new]`` of a cas, so the whole history has to
    decide:

    - Every value is a pair whose first part is neither nil nor a collection.
    - Some invocation other than a cas has nil as its second part, or there is a cas. Every cas has
      a key and two values.
    - Completions have the same keys as their invocations.
    """
    present = spans[:, 0] >= 0
    has_new = np.empty(len(spans), np.bool_)
    cas = f.array == f.code("cas") if f.texts is not None else np.zeros(len(f), np.bool_)
    data = np.frombuffer(source.data, np.uint8)

    def split(rows: slice) -> list[Part] | None:
        batch = spans[rows]
        has_value = present[rows]
        is_cas = cas[rows] & has_value

        counts = np.empty(len(batch), np.int64)
        parts = _room_for_triples(len(batch))
        kernels("edn.operations", source.work).members(
            source.data, source.json, batch, counts, parts, source.stack
        )
        key_starts = parts[:, 0, START]
        second_starts = parts[:, 1, START]

        # A cas is either [key old new] or [key [old new]]. Every other value must be a pair.
        has_new[rows] = counts == 3
        is_flat_cas = is_cas & has_new[rows]
        is_nested_cas = is_cas & ~has_new[rows]
        if (has_value & (counts != 2) & ~is_flat_cas).any():
            return None
        if not isin(data[second_starts[is_nested_cas]], tuple(b"[(")).all():
            return None
        if isin(data[key_starts[has_value]], NESTED).any():
            return None
        return _members((source, source.verbatim, source.verbatim), parts)

    if not present.any():
        return None
    splits = [parts for parts in parallel_map(split, row_ranges(len(spans))) if parts]
    if len(splits) < len(row_ranges(len(spans))):
        return None

    keys, values, new = (JsonColumn(parts) for parts in zip(*splits, strict=True))
    if (present & (keys.kind == NULL)).any():
        return None
    shows_pairs = present & (cas | (invoke & (values.kind == NULL)))
    if not shows_pairs.any():
        return None

    key = keys.key()
    open_row = np.full(int(process.max()) + 2, -1)
    agree = kernels("edn.operations", source.work).keys_agree(
        process, invoke, present, key.array.astype(np.int64, copy=False), open_row
    )
    return Split(key, values, new, has_new) if agree else None


def pair_values(values: Column, new: JsonColumn, both: Bool) -> Column:
    """Returns the values as canonical JSON, with ``[old,new]`` in the rows that have both."""
    if not both.any():
        return values
    old_texts, old = _as_texts(values)
    new_texts, codes = _as_texts(new.column())
    firsts = old[both]
    seconds = codes[both]
    distinct, which = factorize(combine_codes(firsts, seconds))
    example = np.empty(len(distinct), np.int64)
    example[which] = np.arange(len(which))
    # the code -1 selects the last
    old_texts = [*old_texts, "null"]
    new_texts = [*new_texts, "null"]
    pairs = zip(firsts[example].tolist(), seconds[example].tolist(), strict=True)
    old[both] = len(old_texts) + which
    return coded([*old_texts, *(f"[{old_texts[a]},{new_texts[b]}]" for a, b in pairs)], old)


def _as_texts(column: Column) -> tuple[list[str], Int64]:
    """Returns the distinct values as JSON, and each row's index among them, or -1 if absent."""
    if column.texts is not None:
        return column.texts.to_pylist(), column.array.astype(np.int64)
    distinct, places = factorize(column.array)
    return [str(number) for number in distinct.tolist()], np.where(column.filled, places, -1)
