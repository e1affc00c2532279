"""Linearizability of strings that are appended to, where each read spells out the order of the updates before it.

A read is split into a put and the appends after it. A put, those appends and their reads form a *chain*, which is
contiguous in a linearization and ordered by the length of the string. An append that no read shows is a chain of its
own, like a put that nobody reads. Chains are ordered like the zones of `registers`.

Splitting is a guess if pieces repeat or are prefixes of others, so it never proves a violation. Whatever the guess,
every read in the resulting order returns the string that the updates before it built. So the key holds if that order
also respects real time. Otherwise the search decides, starting at a put shortly before the first conflict.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, inverse_permutation, order_by, unique
from tracekit.consistency.findings import MAX_CERTIFIED, Broken, Findings
from tracekit.consistency.linearizability.search import exhaustive
from tracekit.consistency.subhistories import Subhistories, select_entries
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, ANY, COMPUTED, Values
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.kernels import linearizability_appends as layout
from tracekit.kernels.engine import kernels
from tracekit.results import Violation

LEAD = 64
"""The search for a violation starts at least this many operations before the first conflict."""

MIN_SKIPPED = 200
"""A shorter beginning is not worth skipping."""


def decidable(subhistories: Subhistories) -> Bool:
    """Shape (keys,): the keys that have appends, hold only strings or nil, and have no conditional update."""
    a = subhistories.actions
    keys = subhistories.having(a.effect == COMPUTED)
    if not isinstance(a.values, Values) or not keys.any():
        return np.zeros(len(subhistories), np.bool_)
    conditional = (a.differs != ANY) | ((a.equals != ANY) & (a.effect != ANY))
    value = _value(subhistories)
    others = (value != ABSENT) & ~a.values.are_strings(value)
    initial = subhistories.initial
    keys &= (initial == ABSENT) | a.values.are_strings(initial)
    return keys & ~subhistories.having(conditional | others)


def _value(subhistories: Subhistories) -> Int64:
    """Shape (k,): the code of what each operation puts, appends or reads."""
    a = subhistories.actions
    return np.maximum(np.maximum(a.effect, a.argument), a.equals)


def decide(subhistories: Subhistories, budget: Budget) -> Findings:
    """Judges `decidable` keys, and declines those that must be searched from their beginning. O(n log n)."""
    a, key = subhistories.actions, subhistories.key
    if not len(key):
        return Findings()
    order, conflict = _linearize(subhistories)
    orders = {}
    if len(key) <= MAX_CERTIFIED:
        orders = {k: a.operation[order[key[order] == k]] for k in unique(key).tolist() if conflict[k] == NEVER}
    if (conflict == NEVER).all():
        return Findings(orders=orders)
    return Findings(orders=orders) | _search_near(subhistories, conflict, budget)


def _linearize(subhistories: Subhistories) -> tuple[Int64, Int64]:
    """The entries in the order that the reads suggest, and the time of each key's first conflict or `NEVER`."""
    entry, key, calls, bounds = _table(subhistories)
    assert isinstance(subhistories.actions.values, Values), "appends are guarded assignments"
    run = kernels("linearizability_appends", work=20 * len(entry))
    chains = np.full((layout.FIELDS, len(entry)), -1, np.int64)
    run.split_reads(calls, subhistories.actions.values.encoded[0], bounds, chains)
    start, end, root = calls[layout.START], calls[layout.END], chains[layout.ROOT]
    reads = np.repeat(np.arange(len(bounds) - 1) % layout.KINDS == layout.READ, np.diff(bounds))
    alone = np.flatnonzero(root < 0)
    root[alone] = alone
    unexplained = alone[reads[alone]]
    conflict = np.full(len(subhistories), NEVER)
    np.minimum.at(conflict, key[unexplained], start[unexplained])
    low, high = end.copy(), start.copy()
    np.minimum.at(low, root, end)
    np.maximum.at(high, root, start)
    roots = np.flatnonzero(root == np.arange(len(root)))
    low, high, later = low[roots], high[roots], entry[roots] >= 0
    # The initial value comes first. At equal times, forward zones come after backward ones.
    by_zone = order_by(key[roots], later, np.where(later, np.minimum(low, high), start[-1]), low < high)
    position = np.empty(len(root), np.int64)
    position[roots] = inverse_permutation(by_zone)
    # Reads of one string keep the order of their ends, and follow the update that built it.
    order = order_by(position[root], chains[layout.LENGTH])
    run.first_conflicts(order, key, start, end, conflict)
    order = entry[order]
    return order[order >= 0], conflict


def _table(subhistories: Subhistories) -> tuple[Int64, Int64, Int64, Int64]:
    """The entry and key of each row, and the kernel's `calls` and `bounds`. An initial value is a put with entry -1."""
    a, keys = subhistories.actions, np.flatnonzero(subhistories.sizes)
    assert isinstance(a.values, Values), "appends are guarded assignments"
    kind = np.full(len(a.end), layout.PUT, np.int8)
    kind[a.effect == COMPUTED] = layout.APPEND
    kind[(a.effect == COMPUTED) & (a.end == NEVER)] = layout.CRASHED_APPEND
    kind[a.effect == ANY] = layout.READ
    group = subhistories.key * layout.KINDS + kind
    entry = order_by(group, np.where(kind == layout.READ, a.end, a.start))
    sizes = np.bincount(group, minlength=layout.KINDS * len(subhistories))
    firsts = (np.cumsum(sizes) - sizes)[keys * layout.KINDS]
    entry = np.insert(entry, firsts, -1)
    sizes[keys * layout.KINDS] += 1
    bounds = np.append(0, np.cumsum(sizes))
    initial = bounds[keys * layout.KINDS]
    calls, code = np.empty((layout.NIL + 1, len(entry)), np.int64), _value(subhistories)[entry]
    code[initial] = subhistories.initial[keys]
    calls[layout.START], calls[layout.END], calls[layout.NIL] = a.start[entry], a.end[entry], code == ABSENT
    calls[layout.START, initial] = calls[layout.END, initial] = BEGINNING - 1
    offsets = a.values.encoded[1]
    calls[layout.OFFSET] = offsets[code] + 1  # The quotes are left out.
    calls[layout.SIZE] = np.where(code == ABSENT, 0, offsets[code + 1] - 1 - calls[layout.OFFSET])
    return entry, np.repeat(np.arange(len(subhistories)), np.diff(bounds[:: layout.KINDS])), calls, bounds


def _search_near(subhistories: Subhistories, conflict: Int64, budget: Budget) -> Findings:
    """Searches each key that has a conflict from a put shortly before it. Declines the keys for which that succeeds.

    The operations that ended before the put began are dropped, and so are the reads that overlap it. Dropping them from
    a linearization leaves one, because updates are always legal and the other reads follow the put. So a violation of
    the rest is a violation of the key.
    """
    troubled = select_entries(subhistories, conflict[subhistories.key] != NEVER)
    a, key = troubled.actions, troubled.key
    early = np.flatnonzero(a.end < conflict[key])
    early = early[order_by(key[early], a.end[early])]
    firsts = np.searchsorted(key[early], np.arange(len(subhistories) + 1))
    position = np.arange(len(early))
    fitting = (position >= firsts[key[early]] + MIN_SKIPPED) & (position < firsts[key[early] + 1] - LEAD)
    puts, cut = early[fitting & (a.effect[early] >= 0)], np.full(len(subhistories), -1)
    cut[key[puts]] = puts  # The last one wins.
    put = cut[key]
    dropped = (a.end < a.start[put]) | ((a.effect == ANY) & (a.start <= a.end[put]))
    skipped = np.bincount(key[dropped], minlength=len(subhistories)).tolist()
    searched = exhaustive.decide(select_entries(troubled, (put >= 0) & ~dropped), budget)
    broken = {k: _after(skipped[k], one) for k, one in searched.broken.items()}
    undecided = {
        k: replace(one, decided=one.decided + 2 * skipped[k], order=()) for k, one in searched.undecided.items()
    }
    return Findings(broken, undecided, declined=frozenset(unique(key).tolist()).difference(broken, undecided))


def _after(skipped: int, broken: Broken) -> Broken:
    """Makes the counts in a violation's facts include the operations that the search skipped."""

    def describe(budget: Budget) -> Violation:
        violation = broken.describe(budget)
        counts = {name: n + skipped for name, n in violation.facts.items() if name in exhaustive.COUNTS_BEFORE}
        return replace(violation, facts={**violation.facts, **counts})

    return replace(broken, describe=describe)
