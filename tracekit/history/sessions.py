"""Sessions: each client's reads and writes in program order, with the write that each read saw.

Each key is a register that is read, written, or both by a compare-and-set. Any other operation,
such as an append or one with an unreadable value, makes its key *unclear*: reads of that key
constrain nothing. Dropping an operation or a reads-from edge only removes constraints, so any
violation that remains is real.

A write without a response is *open*. It may take effect at any time after its invocation, or never.
If no read saw its value, it is dropped. Otherwise it happened, and after everything that its
session did before, so session order leads into it. But the client moved on without a response, so
session order does not lead out of it.

An open compare-and-set is such a write. Its read counts only if it happened, so that read is kept
apart from the sessions, as a *guard*.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64, concat, isin, mask_of, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.history.models import ABSENT, ANY, COMPUTED, Actions
from tracekit.history.operations import Operations, Outcome, overlapping
from tracekit.trace.trace import Trace

INITIAL = -1
"""The source of a read of the initial value."""

UNWRITTEN = -2
"""The source of a read of a value that nobody wrote to its key."""

AMBIGUOUS = -3
"""The source of a read whose value was written to its key several times, or whose key is
unclear."""

NONE = -4
"""The source of a write."""

READS = frozenset({"read", "get"})

MEMORIES = frozenset({"register", "cas-register", "kv"})
"""The models whose objects are such registers."""


@immutable
class Guards:
    """What the open compare-and-sets found, if they happened.

    Each has the entry of its `write`. Its `source` is `AMBIGUOUS` unless it certainly happened.
    """

    write: Int64
    value: Int64
    source: Int32


@immutable
class Sessions:
    """The completed reads and the writes that may have happened, by session and program order.

    An index into these arrays is called an *entry*.

    Attributes
    ----------
    operation: int32, shape (n,): the index into the `Operations`.
    starts: int64, shape (k + 1,): session s has the entries ``starts[s]:starts[s + 1]``.
    process: int32, shape (k,): each session's client, as an index into ``trace.processes``.
    session, key: int32, shape (n,): the session, and the key in 0..len(names)-1.
    place: int32, shape (n,): the position in the session, from 0.
    value: int64, shape (n,): the code of the value read or written. The initial value has code 0.
    write: shape (n,): whether the entry is a write.
    source: int32, shape (n,): the entry of the write that a read saw, or one of the codes above.
    open: shape (n,): the writes that never completed.
    names: for each key, its value in the column `key`, or None if that is absent.
    unclear: the operations that are neither reads nor writes, or whose effect is unknown.
    unclear_keys: shape (len(names),): their keys, on which every read is `AMBIGUOUS`.
    overlapping: the operations invoked while their client had another one open. If any exist,
        sessions have no order.
    initial: the codes that a read of the initial value may return, including that of "" if the
        model allows it.
    unread: how many open writes were dropped.
    """

    operation: Int32
    starts: Int64
    process: Int32
    session: Int32
    key: Int32
    place: Int32
    value: Int64
    write: Bool
    source: Int32
    open: Bool
    names: list[str | int | None]
    unclear: Int64
    unclear_keys: Bool
    overlapping: Int64
    guards: Guards
    initial: tuple[int, ...] = (0,)
    unread: int = 0

    def __len__(self) -> int:
        return len(self.operation)

    @property
    def count(self) -> int:
        """The number of sessions."""
        return len(self.process)

    @property
    def swaps(self) -> Int64:
        """The reads of compare-and-sets. Each one's write is the next entry."""
        return np.flatnonzero(np.diff(self.operation) == 0)


def sessions_of(
    trace: Trace,
    operations: Operations,
    actions: Actions,
    initial: Int64 | None = None,
    began_late: bool = False,
    unread: Int64 | None = None,
    happened: Int64 | None = None,
) -> Sessions:
    """Builds the sessions of a history of registers. O(m log m) at worst.

    Parameters
    ----------
    actions: what the operations do. A successful compare-and-set becomes a read followed by a
        write.
    initial: shape (keys,): the codes of the initial values; None if all are nil.
    began_late: whether the initial values are unknown, so that a read of an unwritten value
        constrains nothing.
    unread: operations whose reads are ignored.
    happened: if given, these open compare-and-sets have ordinary reads, and the others are dropped.
    """
    key_of, names = operations.keys
    answered = operations.outcome[actions.operation] == Outcome.OK
    is_known = ~operations.doubtful[actions.operation] & (actions.effect != COMPUTED)
    has_guard = actions.equals != ANY
    # A compare-and-set from 2 to 2 changes nothing.
    assigns = (actions.effect >= 0) & (actions.effect != actions.equals)
    if happened is not None:
        assigns &= answered | ~has_guard | isin(actions.operation, happened)
    observes = is_known & has_guard & (answered | assigns)
    if unread is not None:
        observes &= ~isin(actions.operation, unread)

    # Half 2a is the read of action a, and half 2a + 1 its write.
    reads = 2 * np.flatnonzero(observes)
    writes = 2 * np.flatnonzero(is_known & assigns) + 1
    halves = np.sort(np.concatenate([reads, writes]), kind="stable")
    halves, starts, process = _in_program_order(
        trace, operations, actions.operation[halves >> 1], halves
    )
    action = halves >> 1
    is_write = (halves & 1).astype(np.bool_)
    operation = actions.operation[action]
    key = key_of[operation]
    value = np.where(is_write, actions.effect[action], actions.equals[action])

    is_blank = ~is_write & (actions.or_equals[action] != ANY)
    undecidable = np.empty(0, np.int64)
    if is_blank.any():
        # A read of "" saw an absent key, unless the key can really hold "".
        blank = value[is_blank][0]
        can_be_blank = isin(key, key[is_write & (value == blank)])
        if initial is not None:
            can_be_blank |= initial[key] == blank
        value = np.where(is_blank & ~can_be_blank, ABSENT, value)
        is_blank &= can_be_blank
        is_deleted = isin(key, key[is_write & (value == ABSENT)])
        undecidable = operation[is_blank & is_deleted]

    if initial is not None and initial.any():
        # Swapping the two codes lets ABSENT stand for the initial value of every key.
        first = initial[key]
        value = np.where(value == first, ABSENT, np.where(value == ABSENT, first, value))
        is_blank &= first == ABSENT

    # An open write that nobody read need not have happened.
    is_open = is_write & ~answered[action]
    is_guard = ~is_write & ~answered[action] & (happened is None)
    is_unread, guards = _find_unread(key, value, is_write, is_open, is_guard)

    unclear = _list_unclear(operations, actions, undecidable)
    unclear_keys = mask_of(key_of[unclear], len(names))
    if None in names and unclear_keys[names.index(None)]:
        unclear_keys[:] = True  # An operation without a key may affect any key.

    source = _sources(key, value, is_write, unclear_keys, is_blank)
    is_kept = ~is_unread & ~is_guard
    if len(guards):
        # Where a read has several possible sources, none of them needs to have happened.
        needed = concat(np.flatnonzero(is_kept), guards)
        ambiguous_keys = key[needed[source[needed] == AMBIGUOUS]]
        source[guards[isin(key[guards], ambiguous_keys)]] = AMBIGUOUS
    if began_late:
        is_kept &= is_write | ((source != INITIAL) & (source != UNWRITTEN))

    renumbered = np.cumsum(is_kept, dtype=np.int32) - 1
    source = np.where(source >= 0, renumbered[np.maximum(source, 0)], source)
    starts, process = _shrink_sessions(starts, process, is_kept)
    lengths = np.diff(starts)
    position = np.arange(starts[-1]) - np.repeat(starts[:-1], lengths)
    return Sessions(
        operation=operation[is_kept].astype(np.int32),
        starts=starts,
        process=process,
        session=np.repeat(np.arange(len(process), dtype=np.int32), lengths),
        key=key[is_kept].astype(np.int32),
        place=position.astype(np.int32),
        value=value[is_kept],
        write=is_write[is_kept],
        source=source[is_kept].astype(np.int32),
        open=is_open[is_kept],
        names=names,
        unclear=unclear,
        unclear_keys=unclear_keys,
        overlapping=np.flatnonzero(overlapping(trace, operations)),
        guards=Guards(
            renumbered[guards + 1].astype(np.int64), value[guards], source[guards].astype(np.int32)
        ),
        initial=(ABSENT, *unique(value[is_blank]).tolist()),
        unread=int(is_unread.sum()),
    )


def _find_unread(
    key: Int64, value: Int64, is_write: Bool, is_open: Bool, is_guard: Bool
) -> tuple[Bool, Int64]:
    """Returns which open writes no read needs, and the guards of the others.

    If a compare-and-set is needed, so are the writes of the value that it expects.
    """
    guards = np.flatnonzero(is_guard)
    if not is_open.any():
        return is_open, guards
    is_read = ~is_write & ~is_guard
    is_unread = is_open & ~_looked_for(key, value, is_write, is_read)
    is_needed = ~is_unread[guards + 1]
    if not is_needed.any():
        return is_unread, guards[is_needed]

    # A pass over all entries for each link of a chain would take quadratic time.
    pair = key * (int(value.max()) + 1) + value
    guards_by_written: dict[int, list[int]] = {}
    for guard in guards[~is_needed].tolist():
        guards_by_written.setdefault(int(pair[guard + 1]), []).append(guard)
    needed = guards[is_needed].tolist()
    for guard in needed:  # The list grows while it is walked.
        needed.extend(guards_by_written.pop(int(pair[guard]), ()))

    is_read[needed] = True
    is_unread = is_open & ~_looked_for(key, value, is_write, is_read)
    return is_unread, guards[is_read[guards]]


def _list_unclear(operations: Operations, actions: Actions, others: Int64) -> Int64:
    """Returns the operations that cannot be taken as plain reads and writes."""
    doubtful = np.flatnonzero(operations.doubtful)
    appends = actions.operation[actions.effect == COMPUTED]
    groups = [doubtful, actions.malformed, actions.lost, appends, others]
    return unique(np.concatenate(groups))


def _shrink_sessions(starts: Int64, process: Int32, is_kept: Bool) -> tuple[Int64, Int32]:
    """Returns the starts and processes of the sessions that have entries left."""
    kept_before = np.zeros(len(is_kept) + 1, np.int64)
    np.cumsum(is_kept, out=kept_before[1:])
    starts = kept_before[starts]
    has_entries = np.diff(starts) > 0
    return np.concatenate([starts[:1], starts[1:][has_entries]]), process[has_entries]


def _in_program_order(
    trace: Trace, operations: Operations, of: Int64, part: Int64
) -> tuple[Int64, Int64, Int32]:
    """Sorts parts of operations by process and program order.

    Also returns where each process begins, and its code.
    """
    process = operations.process[of]
    row = operations.row[of]
    # NumPy uses radix sort for 16-bit keys, which is several times faster.
    narrow = process.astype(np.uint16) if len(trace.processes) < 2**16 else process
    order = np.argsort(narrow, kind="stable")
    seq = trace.seq[row[order]]
    ordered = process[order]
    if bool(((ordered[1:] == ordered[:-1]) & (seq[1:] < seq[:-1])).any()):
        order = order_by(process, trace.seq[row])
        ordered = process[order]
    begins = np.flatnonzero(np.diff(ordered, prepend=-1))
    return part[order], concat(begins, len(part)), ordered[begins].astype(np.int32)


def _sources(key: Int64, value: Int64, write: Bool, unclear_keys: Bool, blank: Bool) -> Int64:
    """The source of each entry. O(n log n), or O(n) if values are unique.

    blank: the reads of "" that an absent key would also satisfy.
    """
    source = np.full(len(key), NONE, np.int64)
    reads = np.flatnonzero(~write)
    writes = np.flatnonzero(write)
    first, several = _writers(key, value, reads, writes)
    source[reads] = np.where(several, AMBIGUOUS, np.where(first >= 0, first, UNWRITTEN))
    # If somebody wrote the initial value again, a read of it is ambiguous.
    initial = reads[(value[reads] == ABSENT) | blank[reads]]
    source[initial] = np.where(source[initial] == UNWRITTEN, INITIAL, AMBIGUOUS)
    source[reads[unclear_keys[key[reads]]]] = AMBIGUOUS
    return source


def _writers(key: Int64, value: Int64, reads: Int64, writes: Int64) -> tuple[Int64, Bool]:
    """For each read, a write of its key and value or -1, and whether there are several."""
    if not len(writes) or not len(reads):
        return np.full(len(reads), -1, np.int64), np.zeros(len(reads), np.bool_)
    values = int(value.max()) + 1
    if values < 8 * len(key) + 1000:
        writer = np.full(values, -1, np.int64)
        writer[value[writes]] = writes
        if bool((writer[value[writes]] == writes).all()):  # No value was written twice, to any key.
            writer_of = writer[value[reads]]
            writer_of[(writer_of >= 0) & (key[np.maximum(writer_of, 0)] != key[reads])] = -1
            return writer_of, np.zeros(len(reads), np.bool_)

    code = key[writes] * values + value[writes]
    order = order_by(code)
    code = code[order]
    wanted = key[reads] * values + value[reads]
    low = np.searchsorted(code, wanted)
    at = np.minimum(low, len(code) - 1)
    writer_of = np.where(code[at] == wanted, writes[order[at]], -1)
    following = np.minimum(at + 1, len(code) - 1)
    several = (writer_of >= 0) & (following > at) & (code[following] == wanted)
    return writer_of, several


def _looked_for(key: Int64, value: Int64, write: Bool, read: Bool) -> Bool:
    """Which writes have the same key and value as some read."""
    reads = np.flatnonzero(read)
    looked = np.zeros(len(key), np.bool_)
    if not len(reads):
        return looked

    # A table of the values that were read rules out most writes, if it is small enough.
    value_count = int(value.max()) + 1
    if value_count < 8 * len(key) + 1000:
        looked[:] = np.bincount(value[reads], minlength=value_count)[value] > 0
        candidates = np.flatnonzero(looked & write)
    else:
        candidates = np.flatnonzero(write)

    read_pairs = unique(key[reads] * value_count + value[reads])
    looked[candidates] = isin(key[candidates] * value_count + value[candidates], read_pairs)
    return looked
