"""Interleaves a member's server log with its write-ahead log, which has no times.

Raft logs a step when it takes it, and writes the result to disk afterwards. So a step precedes
every record that shows its result or a later state. Within that limit, it is placed as late as
possible. Each file keeps its own order, so a contradiction within a file survives. No time and no
AppendEntries is invented.

The two files must become one process, or no rule could relate a leader to its entries.
"""

from collections.abc import Sequence

import numpy as np

from tracekit.base.arrays import Int64, concat, isin
from tracekit.inputs.read.formats.etcd.marks import EVENTS
from tracekit.inputs.read.formats.etcd.server_log import Step
from tracekit.inputs.read.formats.etcd.wal import Wal
from tracekit.kernels.binary.etcd_wal import ENTRY, STATE


def records_before(steps: Sequence[Step], wal: Wal) -> Int64:
    """Returns how many records precede each step. O((records + steps) log records)."""
    what = np.array([step.what for step in steps])
    numbers = np.array([(s.term, s.commit, s.last_term, s.last_index) for s in steps])
    term, commit, last_term, last_index = numbers.T
    reached = np.maximum.accumulate(wal.term)
    committed = wal.highest(wal.index)
    voted = wal.highest(np.where(wal.value != 0, wal.term, 0))
    appended = np.maximum.accumulate(np.where(wal.type == ENTRY, wal.term, 0))
    earlier = concat(-1, np.maximum.accumulate(term)[:-1])

    # A restart, or the first line of a rotated log, may come long after its term began.
    enters = (term > earlier) & (earlier >= 0) & isin(what, ("follower", "candidate"))
    latest = np.full(len(steps), len(wal))
    for which, bound in (
        (term >= 0, np.searchsorted(reached, term, side="right")),
        (enters, np.searchsorted(reached, term)),
        (isin(what, ("candidate", "grants")), np.searchsorted(voted, term)),
        (what == "leader", np.searchsorted(appended, term)),
        (what == "start", np.searchsorted(committed, commit, side="right")),
        (last_index >= 0, np.searchsorted(committed, last_index, side="right")),
    ):
        latest[which] = np.minimum(latest, bound)[which]

    ends = last_index >= 0
    latest[ends] = _while_log_ends_with(wal, last_term[ends], last_index[ends], latest[ends])
    latest = np.minimum.accumulate(latest[::-1])[::-1]
    # No record shows when a configuration was applied, so it stays with the preceding line. So does
    # a mark.
    return np.maximum.accumulate(np.where(isin(what, ("configuration", *EVENTS)), 0, latest))


def _while_log_ends_with(wal: Wal, terms: Int64, indexes: Int64, latest: Int64) -> Int64:
    """Moves each step back before the entries that it does not know of yet.

    These extended the log beyond the last entry that the step reports.
    """
    installs = (wal.type != STATE) & (wal.index > wal.highest(wal.index))
    changes = np.flatnonzero((wal.type == ENTRY) | installs)
    ends = wal.term[changes] + 1j * wal.index[changes]  # complex numbers sort like pairs
    # A conflict can take a log back to an older term. The suffix minimum is monotonic, so it can be
    # searched.
    lowest = np.minimum.accumulate(ends[::-1])[::-1]
    later = np.searchsorted(lowest, terms + 1j * indexes, side="right")
    positions: Int64 = np.minimum(latest, concat(changes, len(wal))[later])
    return positions
