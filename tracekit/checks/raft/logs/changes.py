"""Reads the changes of the logs from the fields of events."""

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, isin
from tracekit.checks.raft.logs.entry_terms import Writes, has_unclear_repeats, with_terms
from tracekit.checks.raft.logs.recording import MAX_INDEX, Recording, cap
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.rules.facts import expand_ranges
from tracekit.kernels.replication.raft import ANY, IN_SNAPSHOT
from tracekit.trace.columns import Column, ListColumn


def read_changes(recording: Recording) -> tuple[Int64, Int64, Int64, Int64, Writes]:
    """Reads the log changes in the form that ``log_tree`` in ``kernels/replication/raft.py`` takes.

    Returns their positions, the changes, the entries written, the configuration code of each
    entry, and the events that store a single entry.
    """
    raft = recording.raft
    start = cap(raft.numbers("raft.log_from"))
    known = cap(raft.numbers("raft.log_known_from"))
    snapshot = cap(raft.numbers("raft.snapshot_index"))
    terms = raft.trace.lists("raft.entry_terms")
    digests = raft.trace.lists("raft.entry_digests")
    lists = [terms, digests, raft.trace.lists("raft.entry_configurations")]
    if terms is None and digests is None:
        start[:] = -1
    is_placeholder = start == 0
    start[start < 1] = -1
    known[known < 2] = -1
    snapshot[snapshot < 1] = -1
    last, last_term = _new_ends(recording, (start >= 0) | (known >= 0) | (snapshot >= 0))

    # A first start that says nothing about the log begins with an empty one.
    is_first_start = raft.named("raft.init") & ~raft.restart
    if raft.logging.omits_events and raft.sections.any(start == 1):
        firsts = np.flatnonzero(raft.first & isin(raft.process, raft.members))
        first_write = raft.next_event(start >= 1, firsts)
        is_first_start[firsts] |= (first_write < 0) | (start[first_write] == 1)
    is_empty = is_first_start & (start < 0) & (known < 0) & (last < 0)
    start[is_empty & recording.records] = 1

    # If the log was stale before a write, it is known only from the first entry written. The rules
    # still compare what is forgotten here, in `Raft.as_recorded`.
    at = np.flatnonzero((start >= 0) | (known >= 0) | (last >= 0) | (snapshot >= 0))
    stale = recording.after_unrecorded_install if raft.keeps_stale_logs else recording.stale
    after_stale = at[(start[at] > 1) & ~raft.first[at] & stale[at - 1]]
    known[after_stale] = np.maximum(known[after_stale], start[after_stale])

    # The entries of all changes go into one table, with a row for each of the three lists.
    rows = raft.rows[at]
    lengths = [_lengths(column, rows) for column in lists]
    writes_entries = (start[at] >= 0) & (start[at] < MAX_INDEX) & ~is_placeholder[at]
    counts = np.where(writes_entries, np.maximum(lengths[0], lengths[1]), 0)
    begin = np.cumsum(counts) - counts
    entries = np.full((3, int(counts.sum())), -1)
    for column, length, out in zip(lists, lengths, entries, strict=True):
        _copy_lists(column, rows, np.minimum(length, counts), begin, out)

    if raft.logging.is_free_form:  # A leader's new entry is of its own term.
        proposals = np.flatnonzero((raft.named("raft.propose") & raft.leads)[at] & (counts == 1))
        without_term = proposals[entries[0, begin[proposals]] < 0]
        entries[0, begin[without_term]] = raft.term[at[without_term]]

    is_single = raft.named("raft.propose", "raft.store")[at] & (counts == 1)
    writes = _fill_in_terms(raft, at[is_single], start, entries, begin[is_single])

    snapshot_term = np.maximum(raft.numbers("raft.snapshot_term"), -1)
    if raft.logging.is_free_form:  # An installed snapshot may have replaced the whole log.
        installs = (snapshot >= 0) & ~raft.named("raft.take_snapshot")
        snapshot_term[installs & (snapshot_term < 0)] = ANY
    keeps_later = raft.named("raft.store")[at]
    if keeps_later.any():
        is_covered = start[at] <= raft.running_max(snapshot)[at]
        first_entry = np.where(counts > 0, begin, -1)
        term = concat(entries[0], -1)[first_entry]
        command = concat(entries[1], -1)[first_entry]
        slot = combine_codes(raft.sections.of(at), start[at])
        is_again = _may_repeat(slot, term, is_covered)
        is_again &= _may_repeat(combine_codes(slot, term), command, is_covered)
        keeps_later = np.where(keeps_later & is_again, IN_SNAPSHOT, keeps_later)
    changes = [
        start[at],
        known[at],
        begin,
        counts,
        snapshot[at],
        snapshot_term[at],
        last[at],
        last_term[at],
        keeps_later,
    ]
    terms_and_digests = entries[:2].T.copy()
    configurations = entries[2]
    return at, np.stack(changes, axis=1), terms_and_digests, configurations, writes


def _fill_in_terms(
    raft: ServerStates, at: Int64, start: Int64, entries: Int64, column: Int64
) -> Writes:
    """Returns the writes of single entries, and adds their inferred terms to `entries`.

    column: where each write's entry is in `entries`.
    """
    term, command = entries[:2, column]
    writes = Writes(at, raft.sections.of(at), raft.process[at], start[at], term, command)
    if (term >= 0).all():
        return writes
    writes = with_terms(raft, writes)
    entries[0, column] = np.where(has_unclear_repeats(writes), term, writes.term)
    return writes


def _new_ends(recording: Recording, changed: Bool) -> tuple[Int64, Int64]:
    """`ends`, without the events that only repeat the process's previous statement."""
    raft = recording.raft
    index, term = recording.ends
    known = changed | (index >= 0)

    def stated_before(values: Int64) -> Int64:
        # A change voids the previous statement, and -2 equals no index or term.
        return raft.before(raft.carry_forward(np.where(changed, -2, values), known))

    same_index = index == stated_before(index)
    same_term = (term == stated_before(term)) | (term < 0)
    again = same_index & same_term & ~changed & ~raft.restart & ~recording.stale
    return np.where(again, -1, index), np.where(again, -1, term)


def _may_repeat(slot: Int64, value: Int64, is_covered: Bool) -> Bool:
    """Which of the writes that their server's snapshot covers may be of the snapshot's own entry.

    slot, value: each write's index and its term, or else its entry and its command.

    A write is of another entry if the logs have only had other values in its slot.
    """
    is_original = ~is_covered & (value >= 0)
    pair = combine_codes(slot, value)
    is_another = (value >= 0) & isin(slot, slot[is_original]) & ~isin(pair, pair[is_original])
    return is_covered & ~is_another


def _lengths(lists: ListColumn | None, rows: Int64) -> Int64:
    if lists is None:
        return np.zeros(len(rows), np.int64)
    return np.where(lists.filled[rows], lists.bounds[rows + 1] - lists.bounds[rows], 0)


def _copy_lists(
    lists: ListColumn | None, rows: Int64, counts: Int64, begin: Int64, out: Int64
) -> None:
    """Copies the items of each row's list into `out`, starting at that row's `begin`."""
    if lists is None or not isinstance(lists.items, Column):
        return
    _, source = expand_ranges(lists.bounds[rows], lists.bounds[rows] + counts)
    values = np.where(lists.items.filled[source], lists.items.array[source].astype(np.int64), -1)
    out[expand_ranges(begin, begin + counts)[1]] = np.maximum(values, -1)
