"""Linearizability of appends, where each read spells out the order of earlier updates.

A read is split into a put and the appends after it. A put, those appends and their reads form a
*chain*, which is contiguous in a linearization and ordered by the length of the string. An append
that no read shows is a chain of its own, like a put that nobody reads. Chains are ordered like the
zones of `registers`.

Splitting is a guess if pieces repeat or are prefixes of others, so it never proves a violation.
Whatever the guess, every read in the resulting order returns the string that the updates before it
built. So the key holds if that order also respects real time. Otherwise the search decides, first
on the operations around the first conflict.

A log is treated as the string of its entries' JSON, with a comma after each.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import (
    Bool,
    Bytes,
    Int64,
    concat,
    factorize,
    inverse_permutation,
    max_by_group,
    min_by_group,
    order_by,
    unique,
)
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.findings import Broken, Findings, Undecided, keeps_orders
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.checks.consistency.subhistories import Subhistories, each_key, of_keys, select_entries
from tracekit.execution import Budget
from tracekit.history.canonical import BYTES_PER_STEP
from tracekit.history.models import ABSENT, ANY, COMPUTED, MODELS, UNANSWERED, Values
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.kernels.engine import kernels
from tracekit.kernels.linearizability import appends as layout
from tracekit.results import Violation

# The search for a violation covers at least this many completions before the first conflict, and
# this many after.
BEFORE = 64
AFTER = 256

MIN_BEFORE = 256
"""A key with fewer completions before its first conflict is searched whole."""


def decidable(subhistories: Subhistories) -> Bool:
    """Shape (keys,): logs, and keys with appends, only strings or nil, and no conditional update."""
    actions = subhistories.actions
    if subhistories.history.model is MODELS["log"]:
        return _decidable_logs(subhistories)
    keys = subhistories.having(actions.effect == COMPUTED)
    if not isinstance(actions.values, Values) or not keys.any():
        return np.zeros(len(subhistories), np.bool_)
    conditional = (actions.differs != ANY) | ((actions.equals != ANY) & (actions.effect != ANY))
    value = _value(subhistories)
    others = (value != ABSENT) & ~actions.values.are_strings(value)
    initial = subhistories.initial
    keys &= (initial == ABSENT) | actions.values.are_strings(initial)
    return keys & ~subhistories.having(conditional | others)


def _decidable_logs(subhistories: Subhistories) -> Bool:
    """An entry that is not JSON, such as ``1,2``, could be mistaken for several."""
    calls = subhistories.calls
    is_append = subhistories.actions.effect == COMPUTED
    is_unfit = calls.answered == UNANSWERED
    is_unfit[is_append] = ~calls.values.are_json(calls.given[is_append])
    return ~subhistories.having(is_unfit)


def _value(subhistories: Subhistories) -> Int64:
    """Shape (k,): the code of what each operation puts, appends or reads."""
    actions = subhistories.actions
    return np.maximum(np.maximum(actions.effect, actions.argument), actions.equals)


@immutable
class _Strings:
    """What each entry puts, appends or reads, followed by the initial value of each key.

    offset, size: where each string is in `text`.
    """

    text: Bytes
    offset: Int64
    size: Int64
    is_nil: Bool


def _spell_strings(subhistories: Subhistories) -> _Strings:
    values = subhistories.actions.values
    assert isinstance(values, Values), "appends are guarded assignments"
    text, offsets = values.encoded
    value = concat(_value(subhistories), subhistories.initial)
    is_nil = value == ABSENT
    offset = offsets[value] + 1  # The quotes are left out.
    size = np.where(is_nil, 0, offsets[value + 1] - 1 - offset)
    return _Strings(text, offset, size, is_nil)


def _spell_logs(subhistories: Subhistories) -> _Strings:
    """Spells a read of ``[1,2]`` as ``1,2,`` and an append of ``1`` as ``1,``."""
    calls = subhistories.calls
    is_append = subhistories.actions.effect == COMPUTED
    appends = np.flatnonzero(is_append)
    reads = np.flatnonzero(~is_append & (calls.answered != ABSENT))
    offset = np.zeros(len(is_append) + len(subhistories), np.int64)
    size = np.zeros(len(offset), np.int64)

    appended, append_bounds = calls.values.encode_some(calls.given[appends])
    appended = np.insert(appended, append_bounds[1:], ord(","))
    offset[appends] = append_bounds[:-1] + np.arange(len(appends))
    size[appends] = np.diff(append_bounds) + 1

    # A list loses its opening bracket, and its closing bracket becomes a comma.
    codes, list_of_read = factorize(calls.answered[reads])
    lists, list_bounds = calls.values.encode_some(codes)
    text = np.concatenate([appended, lists])
    list_bounds = list_bounds + len(appended)
    text[list_bounds[1:] - 1] = ord(",")
    list_size = np.diff(list_bounds)
    offset[reads] = list_bounds[list_of_read] + 1
    size[reads] = np.where(list_size == len("[]"), 0, list_size - 1)[list_of_read]

    # An empty log may be read as nil or as an empty list.
    return _Strings(text, offset, size, is_nil=np.zeros(len(offset), np.bool_))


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
        by_key = np.split(
            actions.operation[order], np.searchsorted(key[order], np.arange(1, len(subhistories)))
        )
        orders = {k: by_key[k] for k in unique(key).tolist() if conflict[k] == NEVER}
    if (conflict == NEVER).all():
        return Findings(orders=orders)
    return Findings(orders=orders) | _search_near(subhistories, conflict, budget)


def _linearize(subhistories: Subhistories) -> tuple[Int64, Int64]:
    """Returns the entries in the order that the reads suggest.

    Also returns the time of each key's first conflict, or `NEVER`.
    """
    is_log = subhistories.actions.calls is not None
    strings = _spell_logs(subhistories) if is_log else _spell_strings(subhistories)
    entry, key, calls, bounds = _table(subhistories, strings)
    start = calls[layout.START]
    end = calls[layout.END]

    text_bytes = int(calls[layout.SIZE].sum())
    run = kernels("linearizability.appends", work=20 * len(entry) + text_bytes // BYTES_PER_STEP)
    chains = np.full((layout.FIELDS, len(entry)), -1, np.int64)
    run.split_reads(calls, strings.text, bounds, chains)

    # A call that joined no chain is its own root. If it is a read, nothing explains it.
    root = chains[layout.ROOT]
    alone = np.flatnonzero(root < 0)
    root[alone] = alone
    is_read = np.repeat(np.arange(len(bounds) - 1) % layout.KINDS == layout.READ, np.diff(bounds))
    unexplained = alone[is_read[alone]]
    conflict = min_by_group(key[unexplained], start[unexplained], len(subhistories), NEVER)

    # A chain's zone lies between its first end and its last start.
    roots = np.flatnonzero(root == np.arange(len(root)))
    first_end = min_by_group(root, end, len(root), NEVER)[roots]
    last_start = max_by_group(root, start, len(root), BEGINNING - 1)[roots]

    # The initial value comes first. At equal times, forward zones come after backward ones.
    is_recorded = entry[roots] >= 0
    zone_start = np.where(is_recorded, np.minimum(first_end, last_start), start[-1])
    is_forward = first_end < last_start
    position = np.empty(len(root), np.int64)
    position[roots] = inverse_permutation(order_by(key[roots], is_recorded, zone_start, is_forward))

    # Reads of one string keep the order of their ends, and follow the update that built it.
    rows = order_by(position[root], chains[layout.LENGTH])
    run.first_conflicts(rows, key, start, end, conflict)

    # An append without a response need not take effect if no read shows it.
    takes_effect = entry >= 0
    takes_effect[alone[end[alone] == NEVER]] = False
    return entry[rows[takes_effect[rows]]], conflict


def _table(subhistories: Subhistories, strings: _Strings) -> tuple[Int64, Int64, Int64, Int64]:
    """The entry and key of each row, and the kernel's `calls` and `bounds`.

    An initial value is a put with entry -1.
    """
    actions = subhistories.actions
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
    bounds = concat(0, np.cumsum(sizes))
    initial_rows = bounds[first_groups]

    string = entry.copy()
    string[initial_rows] = len(actions.end) + keys
    calls = np.empty((layout.NIL + 1, len(entry)), np.int64)
    calls[layout.START] = actions.start[entry]
    calls[layout.END] = actions.end[entry]
    calls[layout.START, initial_rows] = BEGINNING - 1
    calls[layout.END, initial_rows] = BEGINNING - 1
    calls[layout.NIL] = strings.is_nil[string]
    calls[layout.OFFSET] = strings.offset[string]
    calls[layout.SIZE] = strings.size[string]

    key = np.repeat(np.arange(len(subhistories)), np.diff(bounds[:: layout.KINDS]))
    return entry, key, calls, bounds


def _search_near(subhistories: Subhistories, conflict: Int64, budget: Budget) -> Findings:
    """Searches each key that has a conflict around that time.

    Declines the keys for which that finds no violation.
    """
    if subhistories.actions.calls is not None:  # A log has no put at which a search could begin.
        return Findings(declined=frozenset(np.flatnonzero(conflict != NEVER).tolist()))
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
