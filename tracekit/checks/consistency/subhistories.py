"""Splits a history into one subhistory for each object.

Linearizability is local: a history is linearizable if every subhistory is (Herlihy and Wing, 1990).
    An *entry* is an index into the arrays of `Subhistories.actions`, and a *key* is the number of
    an object.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import (
    Bool,
    Int64,
    combine_codes,
    concat,
    factorize,
    isin,
    mask_of,
    min_by_group,
    order_by,
    unique,
)
from tracekit.base.immutable import immutable
from tracekit.base.words import listed_few
from tracekit.checks.consistency.history import History, history_of
from tracekit.history.models import ABSENT, ANY, COMPUTED, Actions, Calls
from tracekit.history.operations import NEVER, Outcome

LONGEST_CAS_CHAIN = 100
"""How many timed-out cas operations in a row are followed back. Each costs a pass over the history."""


@immutable
class Subhistories:
    """The operations of a history, labeled with the object that each acts on.

    Attributes
    ----------
    actions: what the operations do, one entry each.
    key: int64, shape (k,): the key of each entry, in 0..len(names)-1.
    names: for each key, its value in the column `key`, or None if that is absent.
    initial: int64, shape (keys,): the code of each object's initial state.
    program: int64, shape (k, 2): each operation's client (-1 if its program order is unknown) and
        its position in that order. It is set only if the clocks do not imply program order.
    with_orders: whether methods keep the linearizations that they find, however long those are.
    """

    history: History
    actions: Actions
    key: Int64
    names: list[Any]
    initial: Int64
    program: Int64 | None = None
    with_orders: bool = False

    def __len__(self) -> int:
        return len(self.names)

    @property
    def calls(self) -> Calls:
        """The calls. Only models with a step function have them."""
        assert self.actions.calls is not None, "containers are models with step functions"
        return self.actions.calls

    @property
    def sizes(self) -> Int64:
        """Shape (keys,): the number of operations on each key."""
        return np.bincount(self.key, minlength=len(self))

    def name(self, key: int) -> str:
        """The object's name in a sentence: ``key k7`` or ``the register``."""
        return self.history.key_name(key)

    def listed(self, keys: Iterable[int]) -> str:
        """Names some keys: ``a, b and 3 more``."""
        return listed_few([self.name(key) for key in keys], 4)

    def having(self, chosen: Any) -> Bool:
        """Shape (keys,): which keys have any of the chosen entries."""
        return mask_of(self.key[chosen], len(self))


def split_by_key(history: History) -> Subhistories:
    """Splits a history by key. O(m log m) at worst."""
    actions = history.actions
    key, names = history.keys
    # Zeros that are never written take no memory.
    key = key[actions.operation] if len(names) > 1 else np.zeros(len(actions.operation), np.int64)
    subhistories = Subhistories(history, actions, key, names, np.full(len(names), actions.initial))
    any_initial = (
        history.choice is not None and history.choice.initial == "any" and actions.calls is None
    )
    if any_initial:
        return replace(subhistories, initial=np.maximum(infer_initial_values(subhistories), ABSENT))
    return subhistories


def infer_initial_values(subhistories: Subhistories, by_clock: bool = True) -> Int64:
    """Shape (keys,): each register's initial value, if it was read before any write of it.

    The code is `ANY` if every value that was read may have been written earlier. If several values
    qualify, the first one read wins. A value does not qualify if a failed write may have leaked it,
    unless ``initial=any`` is declared. O(n log n).

    by_clock: whether times show that a read came before another client's write.
    """
    actions = subhistories.actions
    history = subhistories.history
    sees_one_value = (actions.equals != ANY) & (actions.or_equals == ANY)
    skew = history.skew if by_clock else None
    end = _latest_effects(subhistories, skew)
    reads = np.flatnonzero(sees_one_value & (end != NEVER))
    precedes_writes, never_written = _compare_with_first_writes(subhistories, reads, end, skew)

    declared = history.execution.derive(history_of).choice
    if declared is None or declared.initial != "any":
        precedes_writes &= ~expect_failed_writes(subhistories)[reads]

    # The best evidence is assigned last. A value that was never written is better than one written
    # later, since clocks may be wrong.
    proofs = reads[precedes_writes]
    proofs = proofs[order_by(never_written[precedes_writes], -end[proofs])]
    initial = np.full(len(subhistories), ANY)
    initial[subhistories.key[proofs]] = actions.equals[proofs]

    # These operations may have written anything. Without a key, they may have done so anywhere.
    key_of_operation, _ = history.keys
    unreadable_keys = unique(key_of_operation[np.concatenate([actions.malformed, actions.lost])])
    if any(subhistories.names[key] is None for key in unreadable_keys.tolist()):
        initial[:] = ANY
    else:
        initial[unreadable_keys] = ANY
    return initial


def _latest_effects(subhistories: Subhistories, skew: int | None) -> Int64:
    """Shape (k,): by when each operation has certainly taken effect, or `NEVER`.

    A cas without a response has done so once its value is seen, unless another write of it had begun.
    """
    actions = subhistories.actions
    effect = np.where(actions.effect == actions.equals, ANY, actions.effect)
    is_cas = (actions.equals != ANY) & (effect >= 0)
    if not (is_cas & (actions.end == NEVER)).any():
        return actions.end

    pairs = combine_codes(np.tile(subhistories.key, 2), concat(actions.equals, effect))
    found, written = np.split(factorize(pairs)[1], 2)
    end = actions.end.copy()
    for _ in range(LONGEST_CAS_CHAIN):
        first_found = min_by_group(found, end, len(pairs), NEVER)
        seen = first_found[written]
        limit = NEVER if skew is None else np.minimum(seen, NEVER - skew) + skew
        had_begun = actions.start <= limit
        is_sole_writer = had_begun & (np.bincount(written, had_begun)[written] == 1)
        happened = is_cas & (end == NEVER) & is_sole_writer & (seen != NEVER)
        if not happened.any():
            break
        end[happened] = seen[happened]
    return end


def _compare_with_first_writes(
    subhistories: Subhistories, reads: Int64, end: Int64, skew: int | None
) -> tuple[Bool, Bool]:
    """Returns which reads precede all writes of their values, and which have no such write."""
    actions = subhistories.actions
    key = subhistories.key
    operations = subhistories.history.operations
    precedes_writes = np.ones(len(reads), np.bool_)
    never_written = np.ones(len(reads), np.bool_)

    # A cas from 2 to 2 does not explain a 2.
    writes = np.flatnonzero((actions.effect != ANY) & (actions.effect != actions.equals))
    if not len(writes):
        return precedes_writes, never_written

    # Find the earliest write of each key and value. An append can produce any value.
    any_value = len(actions.values)
    width = any_value + 1
    written_value = np.where(actions.effect == COMPUTED, any_value, actions.effect)[writes]
    written_pair = key[writes] * width + written_value
    order = order_by(written_pair, actions.start[writes])
    pairs, first = np.unique(written_pair[order], return_index=True)

    reader = actions.operation[reads]
    for value in (actions.equals[reads], any_value):
        wanted = key[reads] * width + value
        index = np.minimum(np.searchsorted(pairs, wanted), len(pairs) - 1)
        is_unwritten = pairs[index] != wanted
        write = writes[order[first[index]]]
        writer = actions.operation[write]

        same_client = operations.process[reader] == operations.process[writer]
        is_written_later = same_client & (operations.completion[reader] < operations.row[writer])
        is_written_later &= actions.end[reads] != NEVER
        if skew is not None:
            is_written_later |= end[reads] + skew < actions.start[write]
        precedes_writes &= is_written_later | is_unwritten
        never_written &= is_unwritten
    return precedes_writes, never_written


def expect_failed_writes(subhistories: Subhistories) -> Bool:
    """Shape (k,): operations that expect a value which a failed write had begun to store.

    The write must be to their register.
    """
    actions = subhistories.actions
    history = subhistories.history
    size = len(subhistories.actions.values) + 1
    assert actions.given is not None, "registers are guarded assignments"
    failed = np.flatnonzero((history.operations.outcome == Outcome.FAIL) & (actions.given > ABSENT))
    if not len(failed):
        return np.zeros(len(actions.equals), np.bool_)

    failed = failed[order_by(history.operations.start[failed])]
    pairs, first = np.unique(
        history.keys[0][failed] * size + actions.given[failed], return_index=True
    )
    wanted = subhistories.key * size + actions.equals
    place = np.minimum(np.searchsorted(pairs, wanted), len(pairs) - 1)
    expects: Bool = (actions.equals > ABSENT) & (pairs[place] == wanted)
    if history.skew is None:
        return expects

    return expects & (
        history.operations.start[failed[first[place]]]
        <= np.minimum(actions.end, NEVER - history.skew) + history.skew
    )


def first_update_times(subhistories: Subhistories) -> Int64:
    """Shape (keys,): when the first update of each key completed, or `NEVER`."""
    ended = np.full(len(subhistories), NEVER)
    change = subhistories.actions.effect != ANY
    np.minimum.at(ended, subhistories.key[change], subhistories.actions.end[change])
    return ended


def without_unobserved(subhistories: Subhistories) -> Subhistories:
    """Drops writes that never completed and whose value no operation on the key expects.

    Such a write need not have happened. Removing it from a linearization leaves the rest legal,
    because nothing saw its value before the next write. This does not hold if an operation requires
    the value to *differ* from another, or appends to it, so those keys are left alone.
    """
    actions = subhistories.actions
    key = subhistories.key
    open_write = (actions.end == NEVER) & (actions.effect >= 0) & (actions.equals == ANY)
    if not open_write.any():
        return subhistories
    delicate = subhistories.having((actions.differs != ANY) | (actions.effect == COMPUTED))

    # Each pair of a key and a value gets one code.
    key_code = key * max(len(actions.values), 1)
    expected = (key_code + actions.equals)[actions.equals != ANY]
    also_accepted = (key_code + actions.or_equals)[actions.or_equals != ANY]
    wanted = unique(np.concatenate([expected, also_accepted]))
    unread = open_write & ~delicate[key] & ~isin(key_code + actions.effect, wanted)
    return select_entries(subhistories, ~unread)


def with_unknown_initial_values(subhistories: Subhistories) -> Subhistories:
    """Drops every expectation of a value that no recorded operation wrote.

    Use it on a part of a history.
    """
    actions = subhistories.actions
    key = subhistories.key
    size = max(len(actions.values), 1)
    written = unique((key * size + actions.effect)[actions.effect >= 0])
    unexplained = (actions.equals != ANY) & ~isin(key * size + actions.equals, written)
    unexplained &= (actions.or_equals == ANY) | ~isin(key * size + actions.or_equals, written)
    relaxed = replace(
        actions,
        equals=np.where(unexplained, ANY, actions.equals),
        or_equals=np.where(unexplained, ANY, actions.or_equals),
    )
    return select_entries(
        replace(subhistories, actions=relaxed), ~(unexplained & (actions.effect == ANY))
    )


def single_key(subhistories: Subhistories, key: int) -> Subhistories:
    """The subhistory of one key, which becomes key 0."""
    return _as_only_key(select_entries(subhistories, subhistories.key == key), key)


def each_key(subhistories: Subhistories) -> Iterator[tuple[int, Subhistories]]:
    """Yields each key that has operations, with its `single_key`. O(n log n) in all."""
    order = order_by(subhistories.key)
    sizes = subhistories.sizes
    ends = np.cumsum(sizes)
    for key in np.flatnonzero(sizes).tolist():
        yield (
            key,
            _as_only_key(
                select_entries(subhistories, order[ends[key] - sizes[key] : ends[key]]), key
            ),
        )


def _as_only_key(part: Subhistories, key: int) -> Subhistories:
    initial = part.initial[key : key + 1]
    return replace(
        part, key=np.zeros(len(part.key), np.int64), names=[part.names[key]], initial=initial
    )


def of_keys(subhistories: Subhistories, chosen: Bool) -> Subhistories:
    """The subhistories of the chosen keys, which keep their numbers."""
    return select_entries(subhistories, chosen[subhistories.key])


def select_entries(subhistories: Subhistories, kept: Bool | Int64) -> Subhistories:
    """The operations chosen by a mask or by entries. Keys keep their numbers."""
    if kept.dtype == np.bool_ and kept.all():
        # Copying nine columns of a million operations costs as much as judging them.
        return subhistories
    actions = subhistories.actions
    calls = actions.calls and replace(
        actions.calls,
        function=actions.calls.function[kept],
        given=actions.calls.given[kept],
        answered=actions.calls.answered[kept],
    )
    fields = {
        name: getattr(actions, name)[kept]
        for name in (
            "operation",
            "equals",
            "or_equals",
            "differs",
            "effect",
            "argument",
            "start",
            "end",
        )
    }
    program = None if subhistories.program is None else subhistories.program[kept]
    return replace(
        subhistories,
        actions=replace(actions, calls=calls, **fields),
        key=subhistories.key[kept],
        program=program,
    )
