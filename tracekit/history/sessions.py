"""Sessions: the reads and writes of a history, client by client in program order, each read with the write it saw.

The memory is a register a key: it is read, written, or both by a compare-and-set. What else a history has (append,
values that nobody can read) leaves its keys unclear: reads there constrain nothing, and nothing is concluded from
their absence. Leaving an operation or a reads-from edge out only loses constraints, so what is violated without it is
violated.

Open writes
    A write without an answer may take effect at any time after its invocation, or never. If no read saw its value, it
    is left out: it may never have happened. If one did, it happened, and its client had invoked it after all that its
    session did before: session order leads *into* it. But the client went on without an answer, so the write may
    take effect after the session's next operations: session order does not lead *out* of it.
"""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.history.models import ABSENT, ANY, COMPUTED, Actions
from tracekit.history.operations import Operations, Outcome, overlapping
from tracekit.trace.trace import Trace

INITIAL = -1
"""Source of a read of the initial value."""

UNWRITTEN = -2
"""Source of a read of a value that nobody wrote at its key."""

AMBIGUOUS = -3
"""Source of a read whose value several writes of the key wrote, or of a key that is unclear."""

NONE = -4
"""Source of a write."""

READS = frozenset({"read", "get"})

MEMORIES = frozenset({"register", "cas-register", "kv"})
"""Names of the models whose objects are such registers."""


@immutable
class Sessions:
    """Reads that were answered and writes that may have happened, session after session in program order.

    Attributes
    ----------
    operation: int32, shape (n,): index into the `Operations`.
    starts: int64, shape (k + 1,): session s has entries ``starts[s]:starts[s + 1]``.
    process: int32, shape (k,): each session's client, an index into ``trace.processes``.
    session, key: int32, shape (n,): the session, and the key in 0..len(names)-1.
    place: int32, shape (n,): place in its session, from 0.
    value: int64, shape (n,): code of the value read or written; 0 is the initial one. Codes mean nothing else.
    write: shape (n,): whether it is a write.
    source: int32, shape (n,): for a read the entry of the write that it reads from, else one of the codes above.
    open: shape (n,): writes that were never answered.
    names: what stands for each key: a value of the column `key`, None where it is absent.
    unclear: operations that do something else than reading or writing, or nobody knows what.
    unclear_keys: shape (len(names),): the keys of those, on which every read is `AMBIGUOUS`.
    overlapping: operations invoked while their client had another one open: then sessions have no order.
    initial: codes of the values that a read of the initial value may return: its own, and "" where the model says so.
    unread: how many open writes were left out.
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
    initial: tuple[int, ...] = (0,)
    unread: int = 0

    def __len__(self) -> int:
        return len(self.operation)

    @property
    def count(self) -> int:
        """How many sessions there are."""
        return len(self.process)


def sessions_of(
    trace: Trace,
    operations: Operations,
    actions: Actions,
    initial: Int64 | None = None,
    began_late: bool = False,
    unread: Int64 | None = None,
) -> Sessions:
    """The sessions of a history of registers. O(m log m) at worst, no loop over operations.

    Parameters
    ----------
    actions: what the operations do. A compare-and-set that succeeded is a read, then a write.
    initial: shape (keys,): codes of the values that the keys began with; None: nil.
    began_late: the initial values are unknown: a read of what nobody wrote demands nothing.
    unread: operations of which it does not count what they read.
    """
    a, (key_of, names) = actions, operations.keys
    answered = operations.outcome[a.operation] == Outcome.OK
    assigns = (a.effect >= 0) & (a.effect != a.equals)  # a compare-and-set from 2 to 2 changes nothing
    guarded = assigns & (a.equals != ANY)
    known = ~operations.doubtful[a.operation] & (a.effect != COMPUTED)
    seen = known & answered & (a.equals != ANY)
    if unread is not None:
        seen &= ~isin(a.operation, unread)
    reads, writes = np.flatnonzero(seen), np.flatnonzero(known & assigns)
    part = np.sort(np.concatenate([2 * reads, 2 * writes + 1]), kind="stable")
    part, starts, process = _in_program_order(trace, operations, a.operation[part >> 1], part)
    entry, write = part >> 1, (part & 1).astype(np.bool_)
    order = a.operation[entry]
    key, value = key_of[order], np.where(write, a.effect[entry], a.equals[entry])
    blank = ~write & (a.or_equals[entry] != ANY)
    if initial is not None and initial.any():
        first = initial[key]
        value = np.where(value == first, ABSENT, np.where(value == ABSENT, first, value))
        blank &= first == ABSENT
    is_open = write & ~answered[entry]
    left_out = is_open & ~_looked_for(key, value, write) if is_open.any() else is_open
    # One that was never answered and whose value was read has happened, but what it found is not known.
    unclear = unique(np.concatenate([
        np.flatnonzero(operations.doubtful), actions.malformed, actions.lost, a.operation[a.effect == COMPUTED],
        order[is_open & ~left_out & guarded[entry]],
    ]))  # fmt: skip
    unclear_keys = np.zeros(len(names), np.bool_)
    unclear_keys[key_of[unclear]] = True
    if None in names and unclear_keys[names.index(None)]:
        unclear_keys[:] = True  # without a key it may be about any
    source = _sources(key, value, write, unclear_keys, blank)
    free = ~write & ((source == INITIAL) | (source == UNWRITTEN)) if began_late else np.zeros(len(order), np.bool_)
    entries = ~(left_out | free)
    renumbered = np.cumsum(entries, dtype=np.int32) - 1
    source = np.where(source >= 0, renumbered[np.maximum(source, 0)], source)[entries].astype(np.int32)
    kept_before = np.zeros(len(order) + 1, np.int64)
    np.cumsum(entries, out=kept_before[1:])
    starts = kept_before[starts]
    nonempty = np.diff(starts) > 0
    process, starts = process[nonempty], np.concatenate([starts[:1], starts[1:][nonempty]])
    lengths = np.diff(starts)
    n = int(starts[-1])
    return Sessions(
        operation=order[entries].astype(np.int32),
        starts=starts,
        process=process,
        session=np.repeat(np.arange(len(process), dtype=np.int32), lengths),
        key=key[entries].astype(np.int32),
        place=(np.arange(n) - np.repeat(starts[:-1], lengths)).astype(np.int32),
        value=value[entries],
        write=write[entries],
        source=source,
        open=is_open[entries],
        names=names,
        unclear=unclear,
        unclear_keys=unclear_keys,
        overlapping=np.flatnonzero(overlapping(trace, operations)),
        initial=(ABSENT, *unique(value[blank]).tolist()),
        unread=int(left_out.sum()),
    )


def _in_program_order(trace: Trace, operations: Operations, of: Int64, part: Int64) -> tuple[Int64, Int64, Int32]:
    """Parts of operations process after process, where each one's begin, and the processes."""
    process, row = operations.process[of], operations.row[of]
    # Sixteen-bit keys sort by radix, several times faster.
    narrow = process.astype(np.uint16) if len(trace.processes) < 2**16 else process
    order = np.argsort(narrow, kind="stable")
    seq, ordered = trace.seq[row[order]], process[order]
    if bool(((ordered[1:] == ordered[:-1]) & (seq[1:] < seq[:-1])).any()):
        order = order_by(process, trace.seq[row])
        ordered = process[order]
    begins = np.flatnonzero(np.diff(ordered, prepend=-1))
    return part[order], np.append(begins, len(part)), ordered[begins].astype(np.int32)


def _sources(key: Int64, value: Int64, write: Bool, unclear_keys: Bool, blank: Bool) -> Int64:
    """Entry of the write that each read reads from, or why there is none. O(n log n); O(n) for unique values.

    blank: reads of "" that an absent key answers as well.
    """
    source = np.full(len(key), NONE, np.int64)
    reads, writes = np.flatnonzero(~write), np.flatnonzero(write)
    first, several = _writers(key, value, reads, writes)
    source[reads] = np.where(several, AMBIGUOUS, np.where(first >= 0, first, UNWRITTEN))
    # Somebody may have written the initial value: then a read of it saw that or the initial one.
    initial = reads[(value[reads] == ABSENT) | blank[reads]]
    source[initial] = np.where(source[initial] == UNWRITTEN, INITIAL, AMBIGUOUS)
    source[reads[unclear_keys[key[reads]]]] = AMBIGUOUS
    return source


def _writers(key: Int64, value: Int64, reads: Int64, writes: Int64) -> tuple[Int64, Bool]:
    """For each read a write of its value at its key, -1 where there is none, and whether there are several."""
    if not len(writes) or not len(reads):
        return np.full(len(reads), -1, np.int64), np.zeros(len(reads), np.bool_)
    values = int(value.max()) + 1
    if values < 8 * len(key) + 1000:
        writer = np.full(values, -1, np.int64)
        writer[value[writes]] = writes
        if bool((writer[value[writes]] == writes).all()):  # no value was written twice, at any key
            found = writer[value[reads]]
            found[(found >= 0) & (key[np.maximum(found, 0)] != key[reads])] = -1
            return found, np.zeros(len(reads), np.bool_)
    code = key[writes] * values + value[writes]
    order = order_by(code)
    code, wanted = code[order], key[reads] * values + value[reads]
    low = np.searchsorted(code, wanted)
    at = np.minimum(low, len(code) - 1)
    found = np.where(code[at] == wanted, writes[order[at]], -1)
    following = np.minimum(at + 1, len(code) - 1)
    several = (found >= 0) & (following > at) & (code[following] == wanted)
    return found, several


def _looked_for(key: Int64, value: Int64, write: Bool) -> Bool:
    """Which entries have a key and value that some read has."""
    reads = np.flatnonzero(~write)
    looked = np.zeros(len(key), np.bool_)
    if not len(reads):
        return looked
    values = int(value.max()) + 1
    if values < 8 * len(key) + 1000:
        looked[:] = np.bincount(value[reads], minlength=values)[value] > 0
        few = np.flatnonzero(looked & write)
    else:
        few = np.flatnonzero(write)
    looked[few] = isin(key[few] * values + value[few], unique(key[reads] * values + value[reads]))
    return looked
