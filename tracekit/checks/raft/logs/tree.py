"""Rebuilds every Raft server's log after every event from the recorded changes.

Safety rules ask what a server had at some index when it voted, led or committed. A trace records
only changes, such as "from index 2 on, the log now has these entries", and copying the log at every
event would take quadratic space. So all logs share one tree of entries, and a log is the path from
the root to its last entry. With entries written as index/term::

    event                           its log afterward     the tree
    n1 stores 1/1 and 2/1           node 2/1              root - 1/1 - 2/1
    n2 stores 1/1                   node 1/1                      |
    n1 overwrites index 2 with 2/3  node 2/3                      +--- 2/3

A node never changes once it is made. Appending moves a server to a child, and truncating moves it
to an ancestor. So one node per event preserves the whole history, and the overwritten 2/1 can still
be looked up. Servers share a node if they store the same term and command after the same prefix, so
logs that differ, even through a bug, stay on different branches.

A recording may show only how a log ends, as after a snapshot. By Raft's Log Matching property, that
index and term identify the whole log, so the node that another server wrote is used. If there is no
such node, or more than one, the entries count as unrecorded. Lookups keep "unrecorded" (-1) apart
from "the log ends before this index" (`SHORT`), since only the latter shows that an entry is
absent. `trust` decides whether changes may have gone unrecorded.

A *position* (`at`) is the index of an event, with each server's events adjacent and in order. Read
`EntryTree.entries` first, then `_build_tree`. The loops are in `kernels.replication.raft`.
"""

from dataclasses import KW_ONLY
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, factorize, mask_of
from tracekit.base.immutable import immutable
from tracekit.base.packed import Expanding, in_runs
from tracekit.checks.raft.logs.changes import read_changes
from tracekit.checks.raft.logs.recording import Recording
from tracekit.checks.raft.rewrites import find_step_ends
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.fields import strings_in
from tracekit.kernels.engine import kernels
from tracekit.kernels.replication.raft import (
    AGREES,
    ANY,
    CHANGE,
    DEPTH,
    DIGEST,
    ENTRIES,
    FLOOR,
    LAST_TERM,
    LOG,
    LOG_FROM,
    PARENT,
    REPLACED,
    ROOT,
    SNAPSHOT,
    SNAPSHOT_TERM,
    TAKEN_FOR,
    TERM,
)

SHORT = -2
"""Returned instead of an entry if the log ends before the index."""


@immutable
class Changes(Facts):
    """Events at which a log changed.

    Attributes
    ----------
    listed: how many entries the event lists.
    replaced: the lowest index at which an entry was removed or replaced; 0 if none was.
    agrees: whether the log before the change was as rebuilt: 1 for yes, -1 for no, 0 for maybe.
    until: where the change is complete. A truncation includes the appends that directly follow it.
    """

    listed: Int64
    replaced: Int64
    agrees: Int64
    until: Int64


@immutable
class Entries(Facts):
    """Every entry that some log held, at the event that first wrote it.

    Attributes
    ----------
    previous_term: the term of the preceding entry; 0 for the first entry.
    inner: whether the same event also wrote the preceding entry.
    """

    _: KW_ONLY
    group: Int64
    entry: Int64
    index: Int64
    term: Int64
    command: Int64
    previous_term: Int64
    inner: Bool


class EntryTree:
    """The logs of all servers.

    An entry is a node of the tree in ``kernels/replication/raft.py``, or -1 if it is not recorded.

    Attributes
    ----------
    changes: the events at which logs changed.
    spans: each change in the form that the kernel reads.
    configurations: for each listed entry, the code of its raft.entry_configurations; -1 if it has
        none.
    writes: the events that store a single entry. Some have a term that their node lacks.
    log: by position, the last entry of the log; 0 if it is empty.
    floor: by position, the first index of the log that is recorded.
    """

    log: Expanding[Int64] = Expanding()
    floor: Expanding[Int64] = Expanding()

    def __init__(self, raft: ServerStates) -> None:
        self.raft = raft
        self.recording = Recording(raft)
        at, self.spans, entries, self.configurations, self.writes = read_changes(self.recording)
        self.loops = kernels("replication.raft", work=max(raft.sections.work, len(entries)))
        self.nodes, states = self._build_tree(at, self.spans, entries)
        self._indexes = concat(self.nodes[:, DEPTH], -1).astype(raft.narrow)
        self._terms = concat(np.maximum(self.nodes[:, TERM], -1), -1).astype(raft.narrow)
        log = np.full(len(raft.rows), -1, raft.narrow)
        floor = np.ones(len(raft.rows), raft.narrow)
        self.changed = mask_of(at, len(raft.rows))
        log[at] = states[:, LOG]
        floor[at] = states[:, FLOOR]
        self.log, self.floor = (
            in_runs(raft.carry_forward(part, self.changed)) for part in (log, floor)
        )
        self.changes = self._summarize_changes(at, states)

    # Entries

    def entries(self, at: Any, index: Any) -> Int64:
        """The entry at each index of the log after each event; `SHORT` if the log ends earlier."""
        at, index = np.broadcast_arrays(np.atleast_1d(at), np.atleast_1d(index).astype(np.int64))
        out = np.empty(len(at), np.int64)
        self.loops.entries_at(self.nodes, self.log[at], self.floor[at], index.copy(), out)
        return out

    def index_of(self, entries: Int64) -> Int64:
        """The indexes of entries; 0 for an empty log, -1 if unknown."""
        return self._indexes[np.maximum(entries, -1)]

    def term_of(self, entries: Int64) -> Int64:
        """The terms of entries; -1 if unknown."""
        return self._terms[np.maximum(entries, -1)]

    def writer(self, entry: Any) -> Any:
        """The position of the change that first wrote an entry."""
        return self.changes.at[self.nodes[entry, CHANGE]]

    def stored(self, entry: int, process: int | None = None) -> list[int]:
        """Where each process, or just one, first stored an entry with the same index and term.

        O(changes), so use it only for witnesses.
        """
        if entry < 0:
            return []
        index = self.nodes[entry, DEPTH]
        term = self.nodes[entry, TERM]
        at = self.changes.at[self.term_of(self.entries(self.changes.at, index)) == term]
        holders, first = np.unique(self.raft.process[at], return_index=True)
        return [int(p) for p in at[first if process is None else first[holders == process]]]

    def rewritten(self, at: int, index: int) -> tuple[int, str, str]:
        """Describes what the change at a position did to one index.

        Returns the old entry (-1 if unknown), its description, and the description of the new
        entry, which is empty if the old one was only removed.
        """
        until = self.changes.until[np.searchsorted(self.changes.at, at)]
        old, new = self.entries([at - 1, until], index).tolist()
        return (
            old,
            self.text(old) if old >= 0 else f"entry {self.raft.shown(index)}",
            self.text(new) if new >= 0 else "",
        )

    def ancestor(self, entry: int, index: int) -> int:
        """The entry at a lower index of the same log."""
        return int(kernels("replication.raft", work=0).ancestor(self.nodes, entry, index))

    def text(self, entry: int | np.integer[Any]) -> str:
        """Describes an entry: ``entry 2 of term 2``."""
        term = int(self.nodes[entry, TERM])
        return f"entry {self.raft.shown(self.nodes[entry, DEPTH])} of " + (
            f"term {term}" if term >= 0 else "an unknown term"
        )

    def digest(self, entry: int | np.integer[Any]) -> str | None:
        """The digest of an entry's command, or None if it is not recorded."""
        digests = strings_in(self.raft.trace, "raft.entry_digests")
        code = int(self.nodes[entry, DIGEST])
        return digests.text(code) if code >= 0 and digests else None

    @cached_property
    def all(self) -> Entries:
        """Every entry that any log ever had."""
        parent, index, term = (self.nodes[:, part] for part in (PARENT, DEPTH, TERM))
        previous_term = np.where(parent == ROOT, np.where(index == 1, 0, -1), self.term_of(parent))
        entry = np.flatnonzero((term >= 0) & (index > 0))
        command = self.nodes[:, DIGEST]
        inner = self.spans[self.nodes[entry, CHANGE], LOG_FROM] < index[entry]
        at = self.writer(entry)
        in_tree = Entries(
            at=at,
            group=self.raft.sections.of(at),
            entry=entry,
            index=index[entry],
            term=term[entry],
            command=command[entry],
            previous_term=previous_term[entry],
            inner=inner,
        )
        return in_tree + self._entries_beside_tree if len(self.writes) else in_tree

    @property
    def _entries_beside_tree(self) -> Entries:
        """The entries whose term is known, although their server's log is rebuilt without it."""
        entry = self.entries(self.writes.at, self.writes.index)
        is_beside = (entry > 0) & (self.term_of(entry) < 0) & (self.writes.term >= 0)
        writes = self.writes[is_beside]
        return Entries(
            at=writes.at,
            group=writes.group,
            entry=entry[is_beside],
            index=writes.index,
            term=writes.term,
            command=writes.command,
            previous_term=np.full(len(writes), -1),
            inner=np.zeros(len(writes), np.bool_),
        )

    # Building the tree

    def _summarize_changes(self, at: Int64, states: Int64) -> Changes:
        """Returns the `Changes`, given the kernel's state after each.

        Some servers truncate their log and then append the same entries again, in separate events.
        That loses nothing, so a truncation is judged by the log after the appends that follow it.
        """
        listed = self.spans[:, ENTRIES]
        replaced = states[:, REPLACED].copy()
        agrees = states[:, AGREES].copy()
        truncations = np.flatnonzero((replaced > 0) & (listed == 0) & (self.spans[:, SNAPSHOT] < 0))
        if not len(truncations):
            return Changes(at, listed, replaced, agrees, at)

        until = at.copy()
        until[truncations] = find_step_ends(self.raft, at, (listed > 0) & (agrees > 0))[truncations]
        old = self.log[at[truncations] - 1].astype(np.int64)
        new = self.log[until[truncations]].astype(np.int64)
        lost_from = np.empty(len(truncations), np.int64)
        self.loops.lowest_replaced(self.nodes, old, new, replaced[truncations], lost_from)
        replaced[truncations] = lost_from
        return Changes(at, listed, replaced, agrees, until)

    def _build_tree(self, at: Int64, changes: Int64, entries: Int64) -> tuple[Int64, Int64]:
        """Builds the nodes, and the state after each change.

        If two entries share an index and a term, a log that is only known to end there could be
        either. It is then matched with neither, and the tree is built again.
        """
        # The root, the entries, and up to three nodes per change for unrecorded prefixes.
        capacity = 1 + len(entries) + 3 * len(changes)
        nodes = np.empty((capacity, 7), np.int64)
        states = np.empty((len(changes), 5), np.int64)
        starts = concat(np.flatnonzero(np.diff(self.raft.process[at], prepend=-1)), len(at))
        groups = _divide_by_group(np.searchsorted(at, self.raft.sections.bounds), starts, changes)
        while True:
            table = np.full(groups[-1, 1], -1)
            count = self.loops.log_tree(
                groups, starts, changes, entries, nodes, table, np.full_like(table, -1), states
            )

            # Find the logs that were matched with a node only by their last index and term.
            matched = np.flatnonzero(states[:, TAKEN_FOR] >= 0)
            if not len(matched):
                return nodes[:count].copy(), states
            group = self.raft.sections.of(at[nodes[:count, CHANGE]])
            index_and_term = factorize(
                combine_codes(group, nodes[:count, DEPTH], nodes[:count, TERM])
            )[1]
            nodes_alike = np.bincount(index_and_term)[index_and_term]
            ambiguous = matched[nodes_alike[states[matched, TAKEN_FOR]] > 1]
            if not len(ambiguous):
                return nodes[:count].copy(), states
            changes[ambiguous, SNAPSHOT_TERM] = ANY
            changes[ambiguous, LAST_TERM] = ANY


def _divide_by_group(bounds: Int64, starts: Int64, changes: Int64) -> Int64:
    """The `groups` that ``log_tree`` takes. `bounds` says where each group's changes begin."""
    most_nodes = 1 + np.diff(concat(0, np.cumsum(changes[:, ENTRIES] + 3))[bounds])
    # Each group's hash table has a power of two of slots, and stays less than half full.
    slots = [1 << (2 * nodes).bit_length() for nodes in most_nodes.tolist()]
    return np.stack([np.searchsorted(starts, bounds), np.cumsum([0, *slots])], axis=1)
