r"""Causal order as vector clocks over sessions: session order, reads-from and, on request, recorded messages.

One sweep in topological order gives every write a clock that counts the operations of each session in its past::

    s0   w(x, 1)   w(x, 2)                      clocks [1 0 0] and [2 0 0]
                      \
    s1              r(x, 2)   w(y, 1)           clock [2 2 0]
                                 \
    s2                         r(y, 1)   r(x, 1)

The last read has the past [2 2 2]. To check it, look only at each session's last write of x in that past. For s0 this
is w(x, 2), whose clock covers w(x, 1). So the read returned a value that it knew to be overwritten.

The operations are numbered chain by chain, and the stored clocks hold these numbers instead of counts. A write that
never completed forms a chain of its own: session order leads into it but not out of it (see
`tracekit.history.sessions`).
"""

from __future__ import annotations

from enum import IntEnum
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int32, Int64, inverse_permutation, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.consistency.session_history import SessionHistory, session_history
from tracekit.execution import Execution
from tracekit.history.sessions import INITIAL
from tracekit.kernels import causal
from tracekit.kernels.engine import kernels

MAX_BYTES = 4 << 30
"""The memory limit for vector clocks, which take four bytes per write and session."""

BLOCK = 1 << 16
"""The number of operations whose recorded past is looked up at a time."""

SESSIONS = Statement(Assumed.ORDER, "causality: sessions and reads")

ALL, NOBODY = causal.ALL, causal.NOBODY


class EdgeKind(IntEnum):
    """The kind of an edge between two chains."""

    SESSION = 0
    READ_FROM = 1
    MESSAGE = 2
    CONFLICT = 3
    REPLACED = 4


@immutable
class Edges:
    """Edges between nodes, in addition to those within chains.

    Attributes
    ----------
    start, end: int32, shape (e,): nodes.
    kind: int8, shape (e,): the `EdgeKind` of each edge.
    read: int32, shape (e,): the read that forces a conflict edge, else -1.
    known: int32, shape (e,): for a conflict edge, how many edges existed when it was found. Those explain it.
    """

    start: Int32
    end: Int32
    kind: NDArray[np.int8]
    read: Int32
    known: Int32

    def __len__(self) -> int:
        return len(self.start)

    @classmethod
    def of(cls, start: NDArray[Any], end: NDArray[Any], kind: EdgeKind) -> Edges:
        """Edges of one kind."""
        n = len(start)
        nothing = np.full(n, -1, np.int32)
        return cls(start.astype(np.int32), end.astype(np.int32), np.full(n, kind, np.int8), nothing, nothing)

    def with_conflicts(self, conflicts: Int32) -> Edges:
        """Appends conflict edges, shape (e, 3): from, to, read. One that starts at its read is of kind `REPLACED`."""
        n = len(conflicts)
        kind = np.where(conflicts[:, 0] == conflicts[:, 2], np.int8(EdgeKind.REPLACED), np.int8(EdgeKind.CONFLICT))
        return Edges(
            np.concatenate([self.start, conflicts[:, 0]]),
            np.concatenate([self.end, conflicts[:, 1]]),
            np.concatenate([self.kind, kind]),
            np.concatenate([self.read, conflicts[:, 2]]),
            np.concatenate([self.known, np.full(n, len(self), np.int32)]),
        )

    def __add__(self, other: Edges) -> Edges:
        names = ("start", "end", "kind", "read", "known")
        return Edges(*(np.concatenate([getattr(self, name), getattr(other, name)]) for name in names))


@immutable
class Chains:
    """The operations as graph nodes, numbered chain by chain, with an index of the chains that write each key.

    Attributes
    ----------
    entry: int32, shape (n,): each node's entry in the `Sessions`.
    node: the inverse of `entry`.
    starts: int32, shape (k + 1,): chain c has the nodes ``starts[c]:starts[c + 1]``. Open writes follow the sessions.
    nodes, key_groups, groups, members: see `tracekit.kernels.causal`.
    branches: an edge to each open write from the operation before it.
    """

    history: SessionHistory
    entry: Int32
    node: Int32
    starts: Int32
    nodes: Int32
    key_groups: Int32
    groups: Int32
    members: Int32
    branches: Edges

    @property
    def count(self) -> int:
        """The number of chains."""
        return len(self.starts) - 1

    @property
    def work(self) -> int:
        """The steps that one pass over all nodes takes."""
        return len(self.nodes) * self.count

    @cached_property
    def operation(self) -> Int64:
        """Shape (n,): the operation of each node."""
        return self.history.sessions.operation[self.entry].astype(np.int64)

    def client(self, chain: int) -> str:
        """The client that a chain belongs to."""
        return self.history.client(self.operation[self.starts[chain]])

    @cached_property
    def kernels(self) -> Any:
        """The kernels, compiled if the history is large enough."""
        return kernels("causal", work=self.work)

    @cached_property
    def slots(self) -> int:
        """The number of nodes that store a clock."""
        return int(self.nodes[:, 3].max(initial=-1)) + 1

    @property
    def readers(self) -> list[int]:
        """Chains that have reads."""
        reads = np.flatnonzero(self.nodes[:, 2] >= INITIAL)
        return [int(chain) for chain in unique(self.nodes[reads, 0])]

    def span(self, chain: int) -> tuple[int, int]:
        """The first node of a chain, and the one after its last."""
        return int(self.starts[chain]), int(self.starts[chain + 1])

    @cached_property
    def read_from(self) -> Edges:
        """The edges from each write to its reads."""
        reads = np.flatnonzero(self.nodes[:, 2] >= 0)
        return Edges.of(self.nodes[reads, 2], reads, EdgeKind.READ_FROM)

    def too_large(self) -> Statement | None:
        """The reason if the clocks would not fit in memory, else None."""
        size = 4 * self.slots * self.count
        if size <= MAX_BYTES:
            return None
        why = (
            f"the clocks of {self.slots:,} operations of {self.count:,} sessions need {size / 2**30:.0f} GiB of memory"
        )
        return Statement(Why.MEMORY, why)


def chains_of(execution: Execution) -> Chains:
    """The chains of an execution's sessions. Use it through `execution.derive`. O(n log n)."""
    history = execution.derive(session_history)
    return chains_with_clocks(history, np.zeros(len(history.sessions), np.bool_))


def chains_with_clocks(history: SessionHistory, clocked: NDArray[np.bool_]) -> Chains:
    """Builds the chains. Writes and the `clocked` entries store their clocks, so edges can start at them."""
    sessions = history.sessions
    n, count = len(sessions), sessions.count
    last = np.zeros(n, np.bool_)
    last[sessions.starts[1:] - 1] = n > 0
    branch = np.flatnonzero(sessions.open & ~last)
    chain = sessions.session.copy()
    chain[branch] = count + np.arange(len(branch))
    entry = order_by(chain).astype(np.int32) if len(branch) else np.arange(n, dtype=np.int32)
    # If all of a session's operations are open writes that branch off, its chain is empty.
    starts = np.zeros(count + len(branch) + 1, np.int32)
    np.cumsum(np.bincount(chain, minlength=len(starts) - 1), out=starts[1:])
    node = inverse_permutation(entry).astype(np.int32)
    nodes = np.empty((n, 4), np.int32)
    nodes[:, 0], nodes[:, 1] = chain[entry], sessions.key[entry]
    source = sessions.source[entry]
    nodes[:, 2] = np.where(source >= 0, node[np.maximum(source, 0)], source) if n else source
    has_clock = sessions.write[entry] | clocked[entry]
    # Causal memory needs the past of each session's last operation.
    has_clock[starts[1:][np.diff(starts) > 0] - 1] = True
    # An open write that branches off follows the last completed operation of its session.
    answered = np.where(~(sessions.open & ~last), np.arange(n), -1)
    before = np.maximum.accumulate(answered)[branch] if n else branch
    inside = before >= sessions.starts[sessions.session[branch]]
    branches = Edges.of(node[before[inside]], node[branch[inside]], EdgeKind.SESSION)
    has_clock[branches.start] = True
    nodes[:, 3] = np.where(has_clock, np.cumsum(has_clock) - 1, -1)
    key_groups, groups, members = _writers(nodes, sessions.write[entry], len(sessions.names))
    return Chains(history, entry, node, starts, nodes, key_groups, groups, members, branches)


def _writers(nodes: Int32, write: NDArray[np.bool_], keys: int) -> tuple[Int32, Int32, Int32]:
    """Sorts the writes by key and node, and finds where each chain's writes of a key begin."""
    writes = np.flatnonzero(write)
    key = nodes[writes, 1]
    narrow = key.astype(np.uint16) if keys < 2**16 else key
    members = writes[np.argsort(narrow, kind="stable")].astype(np.int32)
    key, chain = nodes[members, 1], nodes[members, 0]
    first = np.ones(len(members), np.bool_)
    first[1:] = (key[1:] != key[:-1]) | (chain[1:] != chain[:-1])
    at = np.flatnonzero(first)
    groups = np.empty((len(at) + 1, 2), np.int32)
    groups[:-1, 0], groups[:-1, 1] = chain[at], at
    groups[-1] = -1, len(members)
    key_groups = np.searchsorted(key[at], np.arange(keys + 1)).astype(np.int32)
    return key_groups, groups, members


@immutable
class CausalOrder:
    """Causal order, computed as far as cycles allow.

    Attributes
    ----------
    extra: the edges other than chain and reads-from edges.
    reader: ALL if reads-from edges count, else NOBODY.
    heads, linked: the extra edges as linked lists, for the kernels.
    clocks: int32, shape (slots, k).
    cursor, waits: where each chain stopped, and the node that it waits for; -1 if it reached its end.
    words: the assumption that says where the order comes from.
    doubt: set if recorded messages may order more than is known.
    """

    chains: Chains
    extra: Edges
    reader: int
    heads: Int32
    linked: Int32
    clocks: Int32
    cursor: Int32
    waits: Int32
    words: Statement
    doubt: Statement | None = None

    @property
    def cyclic(self) -> bool:
        """Whether some operations precede themselves."""
        return bool((self.waits >= 0).any())

    @cached_property
    def edges(self) -> Edges:
        """All edges between chains."""
        return self.extra + self.chains.read_from if self.reader == ALL else self.extra

    def overwritten(self) -> Int32:
        """int32, shape (n,): for each read, a write in its past that overwrote the value it returned, or -1."""
        culprit = np.full(len(self.chains.nodes), -1, np.int32)
        c = self.chains
        for chain in c.readers:
            c.kernels.overwritten(
                c.nodes, self.heads, self.linked, self.clocks, c.key_groups, c.groups, c.members, culprit,
                *c.span(chain), self.reader,
            )  # fmt: skip
        return culprit


def causal_order_of(execution: Execution) -> CausalOrder:
    """Computes causal order as ``options.causality`` defines it. Use it through `execution.derive`. O(n k).

    sessions: session order and reads-from.
    both: also recorded happens-before, from one operation's completion to another's invocation.
    messages: recorded happens-before alone, so a read need not follow its write.
    """
    causality = execution.options.causality
    chains = execution.derive(chains_of)
    words, doubt = SESSIONS, None
    extra = chains.branches
    if causality != "sessions":
        messages, doubt = _message_edges(execution, chains)
        clocked = np.zeros(len(chains.nodes), np.bool_)
        clocked[chains.entry[messages.start]] = True
        chains = chains_with_clocks(chains.history, clocked)
        extra = chains.branches + messages
        what = "sessions, reads and recorded messages" if causality == "both" else "recorded messages alone"
        words = Statement(Assumed.ORDER, f"causality: {what} ({len(messages)} edges between sessions)")
    reader = NOBODY if causality == "messages" else ALL
    heads, linked = lists(extra, len(chains.nodes))
    clocks = np.empty((chains.slots, chains.count), np.int32)
    cursor, waits = np.empty(chains.count, np.int32), np.empty(chains.count, np.int32)
    starts, ends = chains.starts[:-1], chains.starts[1:]
    chains.kernels.clocks(starts, ends, chains.nodes, heads, linked, clocks, cursor, waits, reader)
    return CausalOrder(chains, extra, reader, heads, linked, clocks, cursor, waits, words, doubt)


def lists(edges: Edges, n: int) -> tuple[Int32, Int32]:
    """Converts edges into a linked list of incoming edges for each of n nodes, for the kernels."""
    order = order_by(edges.end)
    end = edges.end[order]
    heads = np.full(n, -1, np.int32)
    linked = np.full((len(edges), 2), -1, np.int32)
    linked[:, 0] = edges.start[order]
    if len(edges):
        same = np.flatnonzero(end[1:] == end[:-1])
        linked[same, 1] = same + 1
        first = np.flatnonzero(np.diff(end, prepend=-1))
        heads[end[first]] = first
    return heads, linked


def _message_edges(execution: Execution, chains: Chains) -> tuple[Edges, Statement | None]:
    """Edges from each operation to those whose invocation its completion happens before.

    For each session, the last completed operation is enough, and only if it is newer than the one that the previous
    operation knew. An open write has no completion, so no edge starts there.
    """
    operations, hb, sessions = execution.operations, execution.happens_before, chains.history.sessions
    operation = chains.operation
    invoke = operations.invoke[operation]
    # Only sessions count, because the chain of an open write has no completion.
    chain_of = {int(p): c for c, p in enumerate(sessions.process)}
    receive = np.where(invoke >= 0, hb.last_receive[invoke], -1)
    changed = receive >= 0
    follows = chains.nodes[1:, 0] == chains.nodes[:-1, 0]
    changed[1:] &= ~(follows & (receive[1:] == receive[:-1]))
    starts, ends = [], []
    asking = np.flatnonzero(changed)
    index = hb.program.index
    for low in range(0, len(asking), BLOCK):
        nodes = asking[low : low + BLOCK]
        frontier = hb.frontiers(invoke[nodes])
        for process, chain in chain_of.items():
            first, end = chains.span(chain)
            own = np.arange(first, end)
            completed = own[~sessions.open[chains.entry[first:end]]]
            done = index[operations.completion[operation[completed]]]
            count = np.searchsorted(done, frontier[:, process])
            some = np.flatnonzero((count > 0) & (chains.nodes[nodes, 0] != chain))
            start, end_node = completed[count[some] - 1], nodes[some]
            grown = np.ones(len(some), np.bool_)
            grown[1:] = (start[1:] != start[:-1]) | (chains.nodes[end_node[1:], 0] != chains.nodes[end_node[:-1], 0])
            starts.append(start[grown])
            ends.append(end_node[grown])
    unordered = len(hb.unordered)
    why = f"what precedes {unordered} events is not known, so causality may be larger than recorded"
    doubt = Statement(Why.ORDER_UNKNOWN, why) if unordered else None
    if not starts:
        return Edges.of(np.empty(0, np.int32), np.empty(0, np.int32), EdgeKind.MESSAGE), doubt
    return Edges.of(np.concatenate(starts), np.concatenate(ends), EdgeKind.MESSAGE), doubt
