"""Interprets the values in a Jepsen history as transactions, keys of jepsen.independent, or plain values."""

from __future__ import annotations

import re

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, factorize, isin, order_by
from tracekit.formats.jepsen.json_columns import NULL, Bad, JsonColumn, Source
from tracekit.formats.text import coded
from tracekit.trace.columns import AnyColumn, Column, ListColumn

NESTED = tuple(b"([{#")
FIRST_STEP = re.compile(rb'[\[(]\s*\[\s*(?::[rw]|"[rw]")[\s,]')


def without(spans: Int64, rows: Bool) -> Int64:
    """Returns a copy of the ranges in which the given rows are absent."""
    kept = spans.copy()
    kept[rows] = -1
    return kept


def transactions(source: Source, spans: Int64, f: Column, bad: Bad) -> tuple[dict[str, AnyColumn], Bool]:
    """Returns the columns `txn` and `f` for values that are lists of ``[f key value]``, and the rows that have them.

    The values of ``txn`` operations qualify. So do those of operations without an `f`, if all of them are such lists.
    The same goes for `read` and `write` in a history without ``txn``, as in the long-fork workload.
    """
    named = f.present & (f.values == f.code("txn")) if f.texts is not None else np.zeros(len(f), np.bool_)
    candidates = (spans[:, 0] >= 0) & (named | ~f.present | (_reads_and_writes(source, spans, f) & ~named.any()))
    counts, parts = np.full(len(spans), -1, np.int64), np.empty((0, 3, 2), np.int64)
    if candidates.any():
        counts, parts = _micro_operations(source, without(spans, ~candidates))
    nameless = candidates & ~named
    if (counts[nameless] < 0).any():
        counts, parts = _micro_operations(source, without(spans, ~(candidates & named)))
    have = counts >= 0
    if not have.any():
        return {}, have
    owner = np.repeat(np.arange(len(spans)), np.maximum(counts, 0))

    def bad_part(part: int, reason: str) -> None:
        bad(int(owner[part]), reason)

    micro_f, key, value = (JsonColumn.of(source, np.ascontiguousarray(parts[:, k]), bad_part) for k in range(3))
    offsets = np.concatenate([[0], np.cumsum(np.maximum(counts, 0))])
    items = {"f": micro_f.names(), "key": key.key(), "value": value.column()}
    texts = [*(f.texts.to_pylist() if f.texts is not None else []), "txn"]
    alike = f.present & isin(f.values, f.values[have])  # include the invocation or completion that has no value
    named_f = coded(texts, np.where(have | alike, len(texts) - 1, f.values))
    return {"txn": ListColumn(offsets, items, None if have.all() else have), "f": named_f}, have


def _reads_and_writes(source: Source, spans: Int64, f: Column) -> Bool:
    """Returns the rows of `read` and `write` if their first value starts like a transaction, and no rows otherwise."""
    codes = [f.code("read"), f.code("write")] if f.texts is not None else []
    rows: Bool = f.present & isin(f.values, codes)
    return rows & any(FIRST_STEP.match(source.data, at) for at in spans[rows & (spans[:, 0] >= 0), 0][:1].tolist())


def _micro_operations(source: Source, spans: Int64) -> tuple[Int64, Int64]:
    counts, room = np.full(len(spans), -1, np.int64), max(1024, 4 * len(spans))
    while True:
        parts = np.empty((room, 3, 2), np.int64)
        total = source.kernel.micro_operations(source.data, source.json, spans, counts, parts, source.stack)
        if total >= 0:
            return counts, parts[:total]
        room *= 4


def independent(
    source: Source, spans: Int64, f: Column, process: NDArray[np.int32], invoke: Bool
) -> tuple[Int64, Int64, Int64] | None:
    """Splits the values of a jepsen.independent history, or returns None for any other history.

    The result has the byte ranges of the keys, of the values, and of the new values of a cas ``[key old new]``.

    Its tuples look like any vector, such as the ``[old new]`` of a cas, so the whole history has to decide:

    - Every value is a pair whose first part is neither nil nor a collection.
    - Some invocation other than a cas has nil as its second part, or there is a cas. Every cas has a key and two
    values.
    - Completions have the same keys as their invocations.
    """
    counts, parts = np.empty(len(spans), np.int64), np.empty((len(spans), 3, 2), np.int64)
    source.kernel.members(source.data, source.json, spans, counts, parts, source.stack)
    first, second, third = (np.ascontiguousarray(parts[:, k]) for k in range(3))
    present = spans[:, 0] >= 0
    cas = f.values == f.code("cas") if f.texts is not None else np.zeros(len(f), np.bool_)
    if not present.any() or not np.where(cas, (counts == 2) | (counts == 3), counts == 2)[present].all():
        return None
    data = np.frombuffer(source.data, np.uint8)
    if isin(data[first[present, 0]], NESTED).any():
        return None
    keys, values = (JsonColumn.of(source, part, lambda row, reason: None) for part in (first, second))
    if (keys.kind[present] == NULL).any():
        return None
    reads = invoke & present & ~cas & (values.kind == NULL)
    both = (counts[cas & present] == 3) | isin(data[second[cas & present, 0]], tuple(b"[("))
    if not (reads.any() or both.any()) or not both.all():
        return None
    key = keys.key()
    order = order_by(process)
    order = order[present[order]]
    before, after = order[:-1], order[1:]
    answered = (process[before] == process[after]) & invoke[before] & ~invoke[after]
    return (first, second, third) if (key.values[before] == key.values[after])[answered].all() else None


def pair_values(values: Column, new: Column, both: Bool) -> Column:
    """Returns the values as canonical JSON, with ``[old,new]`` in the rows that have both."""
    if not both.any():
        return values
    (old_texts, old), (new_texts, codes) = _as_texts(values), _as_texts(new)
    pairs, which = np.unique(np.stack([old[both], codes[both]]), axis=1, return_inverse=True)
    old_texts, new_texts = [*old_texts, "null"], [*new_texts, "null"]  # the code -1 selects the last
    texts = [f"[{old_texts[a]},{new_texts[b]}]" for a, b in pairs.T.tolist()]
    combined = old.copy()
    combined[both] = len(old_texts) + which.reshape(-1)
    return coded([*old_texts, *texts], combined)


def _as_texts(column: Column) -> tuple[list[str], Int64]:
    """Returns the distinct values as JSON, and each row's index among them, or -1 if it is absent."""
    if column.texts is not None:
        return column.texts.to_pylist(), column.values.astype(np.int64)
    distinct, places = factorize(column.values)
    return [str(number) for number in distinct.tolist()], np.where(column.present, places, -1)
