"""Lists.

Every read is a prefix of the longest one, which gives the version order (Kingsbury & Alvaro 2020,
4).
"""

from __future__ import annotations

from itertools import pairwise

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, isin, order_by, unique
from tracekit.base.statements import Why
from tracekit.checks.isolation.dictionary import NIL
from tracekit.checks.isolation.relations import (
    NONE,
    Anomalies,
    Edges,
    Inferred,
    Kind,
    Reads,
    at_or,
    between,
    edges,
    final,
    lookup,
    own_last,
    run_starts,
)
from tracekit.checks.isolation.tables import paired
from tracekit.checks.isolation.transactions import F, MicroOps, Transactions
from tracekit.checks.rules.facts import expand_ranges
from tracekit.history.canonical import json_text
from tracekit.trace.columns import numbers_of

_MEMBER = r'(-?\d+|"[^",\\]*")'
FLAT = rf"^\[{_MEMBER}(,{_MEMBER})*\]$"
"""Matches lists that can be split at their commas."""
UNKNOWN_ELEMENT = -2
"""The code of an element that is not a recorded value."""


class Lists:
    """The appends to lists, ordered as far as reads reveal.

    O(n log n) in the elements of the distinct lists.

    Attributes
    ----------
    order: the appends that were read, sorted by key and then by position in the list.
    """

    def __init__(self, txns: Transactions, steps: MicroOps) -> None:
        self.txns = txns
        self._width = len(txns.values) + 2
        self._anomalies: dict[str, Anomalies] = {}
        self._steps = steps = self._usable(steps)
        self._appends = steps[steps.f == F.APPEND]
        self._reads = steps[steps.f == F.READ]
        _, first, self._list = np.unique(
            self._names(self._reads), return_index=True, return_inverse=True
        )
        distinct = self._reads[first]
        self._find_order(distinct, *self._committed(distinct))
        self._compare_unexplained(distinct)

    def _names(self, steps: MicroOps) -> Int64:
        return paired(steps.key, steps.value, self._width)

    def _usable(self, steps: MicroOps) -> MicroOps:
        """Drops the keys on which an element does not identify its append, and aborted attempts
        that were retried.
        """
        txns = self.txns
        appended = steps.f == F.APPEND
        names = self._names(steps)
        lasts = appended & ~txns.failed[steps.txn]
        times = lookup(names[lasts], names)[1]
        twice = lasts & (times > 1)
        other = ~appended & (steps.f != F.READ)
        txns.skip(
            steps.txn[twice],
            "with an element that is appended to its list more than once",
            Why.AMBIGUOUS,
        )
        txns.skip(steps.txn[other], "that change a list other than by appending")
        shapeless = (
            (steps.f == F.READ) & (steps.value != NIL) & ~txns.values.matching(r"^\[", steps.value)
        )
        txns.skip(steps.txn[shapeless], "with a read of a list that did not return a list")
        return steps[
            ~shapeless
            & ~isin(steps.key, steps.key[twice | other])
            & ~(appended & ~lasts & (times > 0))
        ]

    def _committed(self, lists: MicroOps) -> tuple[Int64, Int64]:
        """The elements of some lists as (list, append) pairs, without those that no committed
        transaction appended.
        """
        owner, value = _elements(self.txns, lists.value)
        append = lookup(self._names(self._appends), paired(lists.key[owner], value, self._width))[0]
        aborted = np.append(self.txns.failed[self._appends.txn], False)[append]
        good = (append != NONE) & ~aborted
        extended = np.append(good[1:] & (owner[1:] == owner[:-1]), False)[: len(good)]
        wrong = {
            "garbage-read": append == NONE,
            "dirty-update": aborted & extended,
            "G1a": aborted & ~extended,
        }
        for name, some in wrong.items():
            self._anomalies[name] = Anomalies(
                lists.at[owner[some]], at_or(self._appends.at, append[some])
            )
        return owner[good], append[good]

    def _find_order(self, lists: MicroOps, owner: Int64, append: Int64) -> None:
        self._length = length = np.bincount(owner, minlength=len(lists))
        begin = np.cumsum(length) - length
        by_length = order_by(length)
        longest = np.full(len(self.txns.keys), NONE)
        longest[lists.key[by_length]] = by_length
        model = longest[lists.key]
        differs = unique(
            owner[append != append[np.arange(len(owner)) + (begin[model] - begin)[owner]]]
        )
        chosen = append[model[owner] == owner]
        twice = self._appends[np.bincount(chosen, minlength=len(self._appends)) > 1]
        self._shown_by = at_or(lists.at, longest)
        self._anomalies["duplicate-elements"] = Anomalies(self._shown_by[twice.key], twice.at)
        self._anomalies["incompatible-order"] = Anomalies(
            lists.at[model[differs]], lists.at[differs]
        )
        self._ordered = ~isin(np.arange(len(longest)), np.append(lists.key[differs], twice.key))
        self._chosen = chosen[self._ordered[self._appends.key[chosen]]]
        self.order = self._appends[self._chosen]
        # Appends that nobody read come after all that were read.
        self._place = np.full(len(self._appends), len(self.order))
        self._place[self._chosen] = np.arange(len(self.order))

    def _compare_unexplained(self, lists: MicroOps) -> None:
        """Compares whole lists if some appends of their key are not recorded.

        No missing append explains a fork.
        """
        keys = self.txns.steps.key[self._anomalies["garbage-read"].at]
        lists = lists[
            isin(lists.key, keys)
            & self._ordered[lists.key]
            & self.txns.values.matching(FLAT, lists.value)
        ]
        if not len(lists):
            return
        texts = pc.replace_substring_regex(self.txns.values.recorded.take(lists.value), r"\]$", ",")
        order = order_by(lists.key, numbers_of(pc.binary_length(texts)))
        lists = lists[order]
        sorted_texts = texts.take(order).to_pylist()
        extends = np.array(
            [longer.startswith(shorter) for shorter, longer in pairwise(sorted_texts)], np.bool_
        )
        forks = ~extends & (np.diff(lists.key) == 0)
        self._anomalies["incompatible-order"] += Anomalies(lists.at[1:], lists.at[:-1])[forks]

    def infer(self) -> Inferred:
        """Infers the version order, and the last append of another transaction that each read
        saw.
        """
        steps = self._steps
        appends = self._appends
        order = self.order
        appended = steps.f == F.APPEND
        kept = self._ordered[self._reads.key]
        before = np.cumsum(appended) - appended
        reads = self._reads[kept]
        rows = np.flatnonzero(~appended)[kept]
        first = before[run_starts(steps)][rows]
        own = (before - before[run_starts(steps)])[rows]
        begin = np.searchsorted(order.key, reads.key)
        end = begin + self._length[self._list[kept]]
        place = np.append(self._place, NONE)
        forgets = (own > 0) & ((place[first] != end - own) | (place[first + own - 1] != end - 1))
        last = at_or(self._chosen, np.where(end - own > begin, end - own - 1, NONE))
        resolved = Reads.of(
            reads, at_or(appends.txn, last, self.txns.initial), at_or(appends.at, last)
        )
        coming = first + own  # This is the next append, which may be the reader's own.
        future = (
            (at_or(appends.txn, coming) == reads.txn)
            & (begin <= place[coming])
            & (place[coming] < end)
        )
        unfinished = (
            ~forgets & (resolved.writer != resolved.txn) & ~np.append(final(appends), True)[last]
        )
        swapped = 1 + np.flatnonzero(~final(appends)[:-1] & (self._place[1:] < self._place[:-1]))
        anomalies = self._anomalies | {
            "internal": Anomalies(reads.at, steps.at[own_last(steps, appended)[rows]])[forgets],
            "future-read": Anomalies(reads.at, at_or(appends.at, coming))[future],
            "G1b": Anomalies(resolved.at, resolved.source)[unfinished],
            "reordered-appends": Anomalies(
                self._shown_by[appends.key[swapped]], appends.at[swapped - 1]
            ),
        }
        wrong = forgets | future | unfinished | (resolved.writer == resolved.txn)
        return Inferred(resolved[~wrong], self._versions(), anomalies)

    def _versions(self) -> Edges:
        order = self.order
        appends = self._appends
        dependencies = between(Kind.WW, order[:-1], order[1:], self._shown_by[order.key[1:]])[
            np.diff(order.key) == 0
        ]
        unread = appends[
            (self._place == len(order))
            & ~self.txns.failed[appends.txn]
            & isin(appends.key, order.key)
        ]
        last = order[np.searchsorted(order.key, unread.key, "right") - 1]
        dependencies += between(Kind.WW, last, unread, self._shown_by[unread.key])
        return dependencies[dependencies.tail != dependencies.head]

    def earlier_elements(self, reads: Reads) -> Edges:
        """Write-read edges from the appends of a list's earlier elements to its readers.

        O(elements read).
        """
        reads = reads if len(self.order) else reads[:0]
        place = lookup(self.order.at, reads.source)[0]
        read, element = expand_ranges(np.searchsorted(self.order.key, reads.key), place)
        return edges(
            Kind.WR,
            self.order.txn[element],
            reads.txn[read],
            self.order.at[element],
            reads.at[read],
        )


def _elements(txns: Transactions, lists: Int64) -> tuple[Int64, Int64]:
    """For each element of the lists with these codes, the index of its list and its own code."""
    if not len(lists):
        return np.empty(0, np.int64), np.empty(0, np.int64)
    values = txns.values
    flat = values.matching(FLAT, lists)
    split = pc.split_pattern(
        pc.utf8_trim(values.recorded.take(lists[flat]).cast(pa.large_string()), "[]"), ","
    )
    owner = np.flatnonzero(flat)[numbers_of(pc.list_parent_indices(split))]
    code = numbers_of(
        pc.index_in(split.flatten(), values.recorded.cast(pa.large_string())).fill_null(
            UNKNOWN_ELEMENT
        )
    )
    others = []
    for which in np.flatnonzero(
        ~flat & (lists != NIL) & ~values.matching(r"^\[\]$", lists)
    ).tolist():
        members = values.parsed(lists[which])
        codes = (
            [values.code(json_text(member)) for member in members]
            if isinstance(members, list)
            else [UNKNOWN_ELEMENT]
        )
        others += [(which, one if one < len(values.recorded) else UNKNOWN_ELEMENT) for one in codes]
    if not others:
        return owner, code
    owner, code = np.append(np.stack([owner, code]), np.array(others).T, axis=1)
    order = order_by(owner)
    return owner[order], code[order]
