"""Linearizability of appends to strings, where each read spells out the order of earlier updates.

A read is split into a put and the appends after it. A put, those appends and their reads form a
*chain*, which is contiguous in a linearization and ordered by the length of the string. An append
that no read shows is a chain of its own, like a put that nobody reads. Chains are ordered like the
zones of `registers`.

Splitting is a guess if pieces repeat or are prefixes of others, so it never proves a violation.
Whatever the guess, every read in the resulting order returns the string that the updates before it
built. So the key holds if that order also respects real time. Otherwise the search decides, first
on the operations around the first conflict.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, inverse_permutation, order_by, unique
from tracekit.checks.consistency.findings import Broken, Findings, Undecided, keeps_orders
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.checks.consistency.subhistories import Subhistories, each_key, of_keys, select_entries
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, ANY, COMPUTED, Values
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.kernels import linearizability_appends as layout
from tracekit.kernels.engine import kernels
from tracekit.results import Violation

# The search for a violation covers at least this many completions before the first conflict, and
# this many after.
BEFORE = 64
AFTER = 256

MIN_BEFORE = 256
"""A key with fewer completions before its first conflict is searched whole."""


def decidable(subhistories: Subhistories) -> Bool:
    """Shape (keys,): the keys with appends, only strings or nil, and no conditional update."""
    actions = subhistories.actions
    keys = subhistories.having(actions.effect == COMPUTED)
    if not isinstance(actions.values, Values) or not keys.any():
        return np.zeros(len(subhistories), np.bool_)
    conditional = (actions.differs != ANY) | ((actions.equals != ANY) & (actions.effect != ANY))
    value = _value(subhistories)
    others = (value != ABSENT) & ~actions.values.are_strings(value)
    initial = subhistories.initial
    keys &= (initial == ABSENT) | actions.values.are_strings(initial)
    return keys & ~subhistories.having(conditional | others)


def _value(subhistories: Subhistories) -> Int64:
    """Shape (k,): the code of what each operation puts, appends or reads."""
    actions = subhistories.actions
    return np.maximum(np.maximum(actions.effect, actions.argument), actions.equals)


def decide(subhistories: Subhistories, budget: Budget) -> Findings:
    """Judges `decidable` keys, and declines those that must be searched from their beginning.

    O(n log n).
    """
    actions = subhistories.actions
    key = subhistories.key
    if not len(key):
        return Findings()
    order, conflict = _linearize(subhistories)
    orders = {}
    if keeps_orders(subhistories):
        orders = {
            k: actions.operation[order[key[order] == k]]
            for k in unique(key).tolist()
            if conflict[k] == NEVER
        }
    if (conflict == NEVER).all():
        return Findings(orders=orders)
    return Findings(orders=orders) | _search_near(subhistories, conflict, budget)


def _linearize(subhistories: Subhistories) -> tuple[Int64, Int64]:
    """Returns the entries in the order that the reads suggest.

    Also returns the time of each key's first conflict, or `NEVER`.
    """
    entry, key, calls, bounds = _table(subhistories)
    values = subhistories.actions.values
    assert isinstance(values, Values), "appends are guarded assignments"
    start = calls[layout.START]
    end = calls[layout.END]

    run = kernels("linearizability_appends", work=20 * len(entry))
    chains = np.full((layout.FIELDS, len(entry)), -1, np.int64)
    run.split_reads(calls, values.encoded[0], bounds, chains)

    # A call that joined no chain is its own root. If it is a read, nothing explains it.
    root = chains[layout.ROOT]
    alone = np.flatnonzero(root < 0)
    root[alone] = alone
    is_read = np.repeat(np.arange(len(bounds) - 1) % layout.KINDS == layout.READ, np.diff(bounds))
    unexplained = alone[is_read[alone]]
    conflict = np.full(len(subhistories), NEVER)
    np.minimum.at(conflict, key[unexplained], start[unexplained])

    # A chain's zone lies between its first end and its last start.
    roots = np.flatnonzero(root == np.arange(len(root)))
    first_end = end.copy()
    last_start = start.copy()
    np.minimum.at(first_end, root, end)
    np.maximum.at(last_start, root, start)
    first_end = first_end[roots]
    last_start = last_start[roots]

    # The initial value comes first. At equal times, forward zones come after backward ones.
    is_recorded = entry[roots] >= 0
    zone_start = np.where(is_recorded, np.minimum(first_end, last_start), start[-1])
    is_forward = first_end < last_start
    position = np.empty(len(root), np.int64)
    position[roots] = inverse_permutation(order_by(key[roots], is_recorded, zone_start, is_forward))

    # Reads of one string keep the order of their ends, and follow the update that built it.
    rows = order_by(position[root], chains[layout.LENGTH])
    run.first_conflicts(rows, key, start, end, conflict)
    order = entry[rows]
    return order[order >= 0], conflict


def _table(subhistories: Subhistories) -> tuple[Int64, Int64, Int64, Int64]:
    """The entry and key of each row, and the kernel's `calls` and `bounds`.

    An initial value is a put with entry -1.
    """
    actions = subhistories.actions
    assert isinstance(actions.values, Values), "appends are guarded assignments"
    is_append = actions.effect == COMPUTED
    kind = np.full(len(actions.end), layout.PUT, np.int8)
    kind[is_append] = layout.APPEND
    kind[is_append & (actions.end == NEVER)] = layout.CRASHED_APPEND
    kind[actions.effect == ANY] = layout.READ

    # Rows are grouped by key and kind. Reads are sorted by their ends, and the others by starts.
    group = subhistories.key * layout.KINDS + kind
    entry = order_by(group, np.where(kind == layout.READ, actions.end, actions.start))
    sizes = np.bincount(group, minlength=layout.KINDS * len(subhistories))

    # Each key's first group gets a row for the initial value.
    keys = np.flatnonzero(subhistories.sizes)
    first_groups = keys * layout.KINDS
    entry = np.insert(entry, (np.cumsum(sizes) - sizes)[first_groups], -1)
    sizes[first_groups] += 1
    bounds = np.append(0, np.cumsum(sizes))
    initial_rows = bounds[first_groups]

    value = _value(subhistories)[entry]
    value[initial_rows] = subhistories.initial[keys]
    offsets = actions.values.encoded[1]
    calls = np.empty((layout.NIL + 1, len(entry)), np.int64)
    calls[layout.START] = actions.start[entry]
    calls[layout.END] = actions.end[entry]
    calls[layout.START, initial_rows] = BEGINNING - 1
    calls[layout.END, initial_rows] = BEGINNING - 1
    calls[layout.NIL] = value == ABSENT
    calls[layout.OFFSET] = offsets[value] + 1  # The quotes are left out.
    calls[layout.SIZE] = np.where(value == ABSENT, 0, offsets[value + 1] - 1 - calls[layout.OFFSET])

    key = np.repeat(np.arange(len(subhistories)), np.diff(bounds[:: layout.KINDS]))
    return entry, key, calls, bounds


def _search_near(subhistories: Subhistories, conflict: Int64, budget: Budget) -> Findings:
    """Searches each key that has a conflict around that time.

    Declines the keys for which that finds no violation.
    """
    broken: dict[int, Broken] = {}
    undecided: dict[int, Undecided] = {}
    declined: set[int] = set()
    for key, part in each_key(of_keys(subhistories, conflict != NEVER)):
        if np.count_nonzero(part.actions.end < conflict[key]) < MIN_BEFORE:
            declined.add(key)
            continue
        window, skipped = _window(part, int(conflict[key]))
        # Without any append, a read of a put that was left out would be explained as one of a value
        # never written.
        if (window.actions.effect == COMPUTED).any():
            searched = exhaustive.decide(window, budget)
        else:
            searched = Findings()
        if searched.broken:
            broken[key] = _after(skipped, searched.broken[0])
        elif searched.undecided:
            left = searched.undecided[0]
            undecided[key] = replace(left, decided=left.decided + 2 * skipped, order=())
        else:
            declined.add(key)
    return Findings(broken, undecided, declined=frozenset(declined))


def _window(part: Subhistories, time: int) -> tuple[Subhistories, int]:
    """The operations of one key around a time, and how many that completed earlier are left out.

    A violation among them is one of the key. Updates are always legal, so deleting an operation
    from a linearization leaves one unless a remaining read shows that operation. None of the
    following is shown:

    - whatever ended before a chosen put began, once the reads that overlap the put are deleted too;
    - whatever began after a horizon, once the reads that ended after it are deleted too;
    - a crashed update whose string is not part of any remaining read.
    """
    actions = part.actions
    by_end = order_by(actions.end)[: np.count_nonzero(actions.end != NEVER)]
    position = int(np.searchsorted(actions.end[by_end], time))
    reads = actions.effect == ANY
    horizon = actions.end[by_end[: position + AFTER][-1]]
    kept = np.where(reads, actions.end, actions.start) <= horizon
    skipped = 0
    early = by_end[: position - BEFORE]
    for put in early[actions.effect[early] >= 0][-1:].tolist():
        before = (actions.end < actions.start[put]) | (reads & (actions.start <= actions.end[put]))
        kept = kept & ~before
        skipped = int(np.count_nonzero(before))

    value = _value(part)
    crashed = np.flatnonzero(kept & (actions.end == NEVER))
    if len(crashed):
        # JSON escapes each character on its own, so a part of a string is also a part of its
        # canonical JSON.
        shown = "\n".join(map(actions.values.text, unique(value[kept & reads]).tolist()))
        kept[crashed] = [
            code == ABSENT or actions.values.text(code)[1:-1] in shown
            for code in value[crashed].tolist()
        ]
    return select_entries(part, kept), skipped


def _after(skipped: int, broken: Broken) -> Broken:
    """Makes the counts in a violation's facts include the operations that the search skipped."""

    def describe(budget: Budget) -> Violation:
        violation = broken.describe(budget)
        counts = {
            name: n + skipped
            for name, n in violation.facts.items()
            if name in exhaustive.COUNTS_BEFORE
        }
        return replace(violation, facts={**violation.facts, **counts})

    return replace(broken, describe=describe)
