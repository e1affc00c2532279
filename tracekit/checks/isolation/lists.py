"""Finds the dependencies between transactions that append to lists.

Every read is a prefix of the longest one, which gives the version order (Kingsbury & Alvaro 2020,
4).
"""

from itertools import pairwise

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by, unique
from tracekit.base.statements import Why
from tracekit.checks.isolation.dictionary import NIL, Dictionary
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
        """Drops the steps from which no version order can be inferred.

        Those are on keys where an element does not identify its append, and aborted attempts that
        were retried.
        """
        txns = self.txns
        is_append = steps.f == F.APPEND
        is_read = steps.f == F.READ
        names = self._names(steps)
        may_commit = is_append & ~txns.failed[steps.txn]
        _, times_appended = lookup(names[may_commit], names)

        is_repeated = may_commit & (times_appended > 1)
        why = "with an element that is appended to its list more than once"
        txns.skip(steps.txn[is_repeated], why, Why.AMBIGUOUS)

        is_other_change = ~is_append & ~is_read
        txns.skip(steps.txn[is_other_change], "that change a list other than by appending")

        is_not_list = is_read & (steps.value != NIL) & ~txns.values.matching(r"^\[", steps.value)
        txns.skip(steps.txn[is_not_list], "with a read of a list that did not return a list")

        on_unusable_key = isin(steps.key, steps.key[is_repeated | is_other_change])
        was_retried = is_append & ~may_commit & (times_appended > 0)
        return steps[~is_not_list & ~on_unusable_key & ~was_retried]

    def _committed(self, lists: MicroOps) -> tuple[Int64, Int64]:
        """The elements of some lists, as (list, append) pairs.

        Those that no committed transaction appended are left out.
        """
        owner, value = _elements(self.txns, lists.value)
        append = lookup(self._names(self._appends), paired(lists.key[owner], value, self._width))[0]
        aborted = concat(self.txns.failed[self._appends.txn], False)[append]
        good = (append != NONE) & ~aborted
        extended = concat(good[1:] & (owner[1:] == owner[:-1]), False)[: len(good)]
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
        """Takes each key's order from its longest list. The other lists must be prefixes of it.

        owner, append: the list and the append of each element.
        """
        self._length = np.bincount(owner, minlength=len(lists))
        begin = np.cumsum(self._length) - self._length
        by_length = order_by(self._length)
        longest_of_key = np.full(len(self.txns.keys), NONE)
        longest_of_key[lists.key[by_length]] = by_length
        longest = longest_of_key[lists.key]
        self._shown_by = at_or(lists.at, longest_of_key)

        same_in_longest = np.arange(len(owner)) + (begin[longest] - begin)[owner]
        diverging = unique(owner[append != append[same_in_longest]])
        in_longest = append[longest[owner] == owner]
        duplicates = self._appends[np.bincount(in_longest, minlength=len(self._appends)) > 1]
        self._anomalies["duplicate-elements"] = Anomalies(
            self._shown_by[duplicates.key], duplicates.at
        )
        self._anomalies["incompatible-order"] = Anomalies(
            lists.at[longest[diverging]], lists.at[diverging]
        )

        contradictory_keys = concat(lists.key[diverging], duplicates.key)
        self._ordered = ~isin(np.arange(len(longest_of_key)), contradictory_keys)
        self._chosen = in_longest[self._ordered[self._appends.key[in_longest]]]
        self.order = self._appends[self._chosen]

        # Appends that nobody read come after all that were read.
        self._position = np.full(len(self._appends), len(self.order))
        self._position[self._chosen] = np.arange(len(self.order))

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
        """Infers the version order, and the last append of another transaction that each read saw.

        A read returns a range of `order`, which must end with the reader's own earlier appends.
        """
        steps = self._steps
        appends = self._appends
        is_append = steps.f == F.APPEND
        has_order = self._ordered[self._reads.key]
        reads = self._reads[has_order]
        read_rows = np.flatnonzero(~is_append)[has_order]

        # The reader's earlier appends to the key are appends[first_own:next_append].
        appends_before = np.cumsum(is_append) - is_append
        first_own = appends_before[run_starts(steps)[read_rows]]
        next_append = appends_before[read_rows]
        own_count = next_append - first_own

        # The read returned order[begin:end], and its own appends belong at order[own_begin:end].
        begin = np.searchsorted(self.order.key, reads.key)
        end = begin + self._length[self._list[has_order]]
        own_begin = end - own_count
        position = concat(self._position, NONE)
        ends_with_own = (position[first_own] == own_begin) & (position[next_append - 1] == end - 1)
        misses_own = (own_count > 0) & ~ends_with_own

        source = at_or(self._chosen, np.where(own_begin > begin, own_begin - 1, NONE))
        writer = at_or(appends.txn, source, self.txns.initial)
        resolved = Reads.of(reads, writer, at_or(appends.at, source))
        is_own_source = resolved.writer == resolved.txn

        next_is_own = at_or(appends.txn, next_append) == reads.txn
        next_position = position[next_append]
        sees_future = next_is_own & (begin <= next_position) & (next_position < end)

        is_final = final(appends)
        sees_intermediate = ~misses_own & ~is_own_source & ~concat(is_final, True)[source]

        own_earlier_at = steps.at[own_last(steps, is_append)[read_rows]]
        anomalies = self._anomalies | {
            "internal": Anomalies(reads.at, own_earlier_at)[misses_own],
            "future-read": Anomalies(reads.at, at_or(appends.at, next_append))[sees_future],
            "G1b": Anomalies(resolved.at, resolved.source)[sees_intermediate],
            "reordered-appends": self._find_reordered(is_final),
        }
        is_wrong = misses_own | sees_future | sees_intermediate | is_own_source
        return Inferred(resolved[~is_wrong], self._versions(), anomalies)

    def _find_reordered(self, is_final: Bool) -> Anomalies:
        """Finds consecutive appends of one transaction that a list has in the opposite order."""
        appends = self._appends
        goes_back = self._position[1:] < self._position[:-1]
        earlier = np.flatnonzero(~is_final[:-1] & goes_back)
        return Anomalies(self._shown_by[appends.key[earlier + 1]], appends.at[earlier])

    def _versions(self) -> Edges:
        """Returns the write-write edges that the lists reveal."""
        order = self.order
        appends = self._appends
        neighbors = between(Kind.WW, order[:-1], order[1:], self._shown_by[order.key[1:]])
        dependencies = neighbors[np.diff(order.key) == 0]

        # An append that nobody read follows the last one of its key that was read.
        is_unread = self._position == len(order)
        unread = appends[is_unread & ~self.txns.failed[appends.txn] & isin(appends.key, order.key)]
        last_read = order[np.searchsorted(order.key, unread.key, "right") - 1]
        dependencies += between(Kind.WW, last_read, unread, self._shown_by[unread.key])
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

    is_flat = values.matching(FLAT, lists)
    texts = values.recorded.take(lists[is_flat]).cast(pa.large_string())
    members = pc.split_pattern(pc.utf8_trim(texts, "[]"), ",")
    owner = np.flatnonzero(is_flat)[numbers_of(pc.list_parent_indices(members))]
    known = pc.index_in(members.flatten(), values.recorded.cast(pa.large_string()))
    code = numbers_of(known.fill_null(UNKNOWN_ELEMENT))

    needs_parsing = ~is_flat & (lists != NIL) & ~values.matching(r"^\[\]$", lists)
    parsed = [
        (index, element)
        for index in np.flatnonzero(needs_parsing).tolist()
        for element in _parse_elements(values, lists[index])
    ]
    if not parsed:
        return owner, code
    owner, code = np.hstack([np.stack([owner, code]), np.array(parsed).T])
    order = order_by(owner)
    return owner[order], code[order]


def _parse_elements(values: Dictionary, list_code: int) -> list[int]:
    """Returns the codes of the elements of a list that cannot be split at its commas."""
    members = values.parsed(list_code)
    if not isinstance(members, list):
        return [UNKNOWN_ELEMENT]
    codes = [values.code(json_text(member)) for member in members]
    return [code if code < len(values.recorded) else UNKNOWN_ELEMENT for code in codes]
