"""Builds the causal order of reads and writes, and finds the reads that contradict it.

A *session* is one client's operations in turn. An operation causally follows the earlier ones of
its session, and a read follows the write whose value it returned (*reads-from*). On request,
recorded messages add edges too. A read must not return a value that was overwritten in its past::

    s0   w(x, 1)   w(y, 1)
    s1   r(y, 1)   w(x, 2)
    s2   r(x, 2)   r(x, 1)

The last read has w(x, 2) in its past, yet returns 1. That can only be right if w(x, 2) took effect
before w(x, 1). Such a forced order of two writes is a *conflict* edge. But causal order leads the
other way, from w(x, 1) through y to w(x, 2), so the read is wrong (`CausalOrder.overwritten`).

If the two writes were concurrent, the read would be allowed. Causal convergence also asks that all
sessions agree on one order of the writes. That order must contain causal order and every conflict,
so it cannot exist if they form a cycle. If they do not, and no read of an initial value has a write
of its key in its past, any topological order will do (`CausalOrder.converges`).

Only certain edges are added, so missing evidence can hide a violation but not create one. A read
whose write is unknown gets no edge. An *open* write, which got no response, may take effect after
its client has moved on, so session order leads into it but not out of it (see
`tracekit.history.sessions`). The graph is therefore made of *chains*: one for each session, and one
for each open write that branches off. A past contains a prefix of each chain, so a vector clock can
describe it.

Start with `causal_order_of`. Costs are for n operations in k chains.
"""

from enum import IntEnum
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import (
    Int32,
    Int64,
    combine_codes,
    concat,
    inverse_permutation,
    mask_of,
    order_by,
    starts_run,
    unique,
)
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.consistency.causal.past import CausalPast, index_writes
from tracekit.checks.consistency.digraph import narrow, topological_order
from tracekit.checks.consistency.session_history import SessionHistory, session_history
from tracekit.execution import Budget, Execution
from tracekit.history.sessions import INITIAL
from tracekit.kernels.consistency import causal
from tracekit.kernels.engine import kernels

MAX_BYTES = 4 << 30
"""The memory limit for vector clocks, which take four bytes per write and session."""

BLOCK = 1 << 16
"""The number of operations whose recorded past is looked up at a time."""

SESSIONS = Statement(
    Assumed.ORDER,
    "causality: session order and reads-from",
    plain="causality follows each client's order and reads",
    obvious=True,
)

# Whose reads-from edges count, if not those of a single chain.
ALL = causal.ALL
NOBODY = causal.NOBODY

# The columns of `Chains.nodes`, as `tracekit.kernels.consistency.causal` expects them. SOURCE is
# the write that a read returned, -1 for the initial value, and smaller if there is none. CLOCK_SLOT
# is the node's row among the stored vector clocks, or -1.
CHAIN, KEY, SOURCE, CLOCK_SLOT = range(4)


class EdgeKind(IntEnum):
    """The kind of an edge between two chains."""

    SESSION = 0
    READ_FROM = 1
    MESSAGE = 2
    CONFLICT = 3
    REPLACED = 4
    """From a read to a write that replaced the value which it returned."""


@immutable
class Edges:
    """Edges between nodes, in addition to those within chains.

    Attributes
    ----------
    start, end: int32, shape (e,): nodes.
    kind: int8, shape (e,): the `EdgeKind` of each edge.
    read: int32, shape (e,): the read that forces a conflict edge, else -1.
    known: int32, shape (e,): for a conflict edge, how many edges existed when it was found. Those
        explain it.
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
        return cls(
            start.astype(np.int32),
            end.astype(np.int32),
            np.full(n, kind, np.int8),
            nothing,
            nothing,
        )

    def with_conflicts(self, conflicts: Int32) -> Edges:
        """Appends conflict edges, shape (e, 3): from, to, read.

        One that starts at its read is of kind `REPLACED`.
        """
        n = len(conflicts)
        kind = np.where(
            conflicts[:, 0] == conflicts[:, 2],
            np.int8(EdgeKind.REPLACED),
            np.int8(EdgeKind.CONFLICT),
        )
        return Edges(
            np.concatenate([self.start, conflicts[:, 0]]),
            np.concatenate([self.end, conflicts[:, 1]]),
            np.concatenate([self.kind, kind]),
            np.concatenate([self.read, conflicts[:, 2]]),
            np.concatenate([self.known, np.full(n, len(self), np.int32)]),
        )

    def __add__(self, other: Edges) -> Edges:
        names = ("start", "end", "kind", "read", "known")
        return Edges(
            *(np.concatenate([getattr(self, name), getattr(other, name)]) for name in names)
        )


@immutable
class Chains:
    """The operations as graph nodes, numbered chain by chain.

    Attributes
    ----------
    entry: int32, shape (n,): each node's entry in the `Sessions`.
    node: the inverse of `entry`.
    starts: int32, shape (k + 1,): chain c has the nodes ``starts[c]:starts[c + 1]``. Open writes
        follow the sessions.
    nodes: int32, shape (n, 4): each node's `CHAIN`, `KEY`, `SOURCE` and `CLOCK_SLOT`.
    branches: an edge to each open write from the operation before it.
    """

    history: SessionHistory
    entry: Int32
    node: Int32
    starts: Int32
    nodes: Int32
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
        return kernels("consistency.causal", work=self.work)

    @cached_property
    def slots(self) -> int:
        """The number of nodes that store a clock."""
        return int(self.nodes[:, CLOCK_SLOT].max(initial=-1)) + 1

    @cached_property
    def reads(self) -> Int32:
        """The reads whose source is known."""
        return narrow(np.flatnonzero(self.nodes[:, SOURCE] >= INITIAL))

    @cached_property
    def writes(self) -> Int32:
        """The nodes that write."""
        return narrow(np.flatnonzero(self.history.sessions.write[self.entry]))

    @cached_property
    def writes_by_key(self) -> tuple[Int32, Int32, Int32]:
        """The writes by key and chain, as the kernels' `key_groups`, `groups` and `members`."""
        keys = len(self.history.sessions.names)
        order, key_groups, groups = index_writes(
            self.writes, self.nodes[self.writes, KEY], self.nodes[:, CHAIN], keys
        )
        return key_groups, groups, self.writes[order]

    @property
    def readers(self) -> list[int]:
        """Chains that have reads."""
        return [int(chain) for chain in unique(self.nodes[self.reads, CHAIN])]

    @cached_property
    def as_recorded(self) -> Int64:
        """The nodes in the order of their first events.

        Without times, the chains are interleaved evenly.
        """
        if self.history.operations.real_time.column is not None:
            return order_by(self.operation)
        chain = self.nodes[:, CHAIN]
        return order_by(
            ((np.arange(len(chain)) - self.starts[chain]) << 31) // np.diff(self.starts)[chain]
        )

    def with_chain_edges(self, start: Int32, end: Int32) -> tuple[Int32, Int32]:
        """Adds an edge from each node to the next one of its chain."""
        inner = narrow(np.flatnonzero(self.nodes[1:, CHAIN] == self.nodes[:-1, CHAIN]))
        return concat(inner, start), concat(inner + 1, end)

    def find_cycle(self, edges: Edges) -> tuple[Int32, Int32]:
        """Advances each chain while the predecessors of its next node are done.

        Returns where each chain stops, and the node that it waits for, or -1 if it reaches its end.
        Only a cycle can leave a chain waiting.
        """
        cursor, waits = np.empty((2, self.count), np.int32)
        no_clocks = np.empty((self.slots, 0), np.int32)
        incoming = lists(edges, len(self.nodes))
        self.kernels.clocks(
            self.starts[:-1],
            self.starts[1:],
            self.nodes,
            *incoming,
            no_clocks,
            cursor,
            waits,
            NOBODY,
        )
        return cursor, waits

    def span(self, chain: int) -> tuple[int, int]:
        """The first node of a chain, and the one after its last."""
        return int(self.starts[chain]), int(self.starts[chain + 1])

    @cached_property
    def read_from(self) -> Edges:
        """The edges from each write to its reads."""
        reads = np.flatnonzero(self.nodes[:, SOURCE] >= 0)
        return Edges.of(self.nodes[reads, SOURCE], reads, EdgeKind.READ_FROM)

    def too_large(self) -> Statement | None:
        """The reason if the clocks would not fit in memory, else None."""
        size = 4 * self.slots * self.count
        if size <= MAX_BYTES:
            return None
        why = (
            f"vector clocks for {self.slots:,} operations in {self.count:,} sessions need "
            f"{size / 2**30:.0f} GiB of memory"
        )
        return Statement(Why.MEMORY, why)


def chains_of(execution: Execution) -> Chains:
    """The chains of an execution's sessions. Use it through `execution.derive`. O(n log n)."""
    history = execution.derive(session_history)
    return chains_with_clocks(history, np.zeros(len(history.sessions), np.bool_))


def chains_with_clocks(history: SessionHistory, clocked: NDArray[np.bool_]) -> Chains:
    """Builds the chains.

    Writes and the `clocked` entries store their clocks, so edges can start at them.
    """
    sessions = history.sessions
    size = len(sessions)

    # An open write that its session does not end with branches off, as a chain of its own.
    ends_session = np.zeros(size, np.bool_)
    ends_session[sessions.starts[1:] - 1] = size > 0
    branches_off = sessions.open & ~ends_session
    branch = np.flatnonzero(branches_off)
    chain = sessions.session.copy()
    chain[branch] = sessions.count + np.arange(len(branch))

    # Nodes are numbered chain by chain. A chain is empty if all of its session branches off.
    entry = order_by(chain).astype(np.int32) if len(branch) else np.arange(size, dtype=np.int32)
    node = inverse_permutation(entry).astype(np.int32)
    starts = np.zeros(sessions.count + len(branch) + 1, np.int32)
    np.cumsum(np.bincount(chain, minlength=len(starts) - 1), out=starts[1:])

    # A branch follows the last completed operation of its session.
    last_in_chain = np.maximum.accumulate(np.where(branches_off, -1, np.arange(size)))
    before = last_in_chain[branch]
    in_same_session = before >= sessions.starts[sessions.session[branch]]
    branches = Edges.of(
        node[before[in_same_session]], node[branch[in_same_session]], EdgeKind.SESSION
    )

    has_clock = sessions.write[entry] | clocked[entry]
    has_clock[branches.start] = True
    # Causal memory needs the past of each session's last operation.
    has_clock[starts[1:][np.diff(starts) > 0] - 1] = True

    source = sessions.source[entry]
    nodes = np.empty((size, 4), np.int32)
    nodes[:, CHAIN] = chain[entry]
    nodes[:, KEY] = sessions.key[entry]
    nodes[:, SOURCE] = np.where(source >= 0, node[np.maximum(source, 0)], source)
    nodes[:, CLOCK_SLOT] = np.where(has_clock, np.cumsum(has_clock) - 1, -1)
    return Chains(history, entry, node, starts, nodes, branches)


@immutable
class CausalOrder:
    """Causal order, and the order of writes that the reads add to it.

    Attributes
    ----------
    extra: the edges other than chain and reads-from edges.
    reader: ALL if reads-from edges count, else NOBODY.
    words: the assumption that says where the order comes from.
    doubt: set if recorded messages may order more than is known.
    """

    chains: Chains
    extra: Edges
    reader: int
    words: Statement
    doubt: Statement | None = None

    @cached_property
    def edges(self) -> Edges:
        """All edges between chains."""
        return self.extra + self.chains.read_from if self.reader == ALL else self.extra

    @cached_property
    def past(self) -> CausalPast | None:
        """The past of every node; None if some operations precede themselves."""
        nodes = self.chains.nodes
        edges = self.chains.with_chain_edges(self.edges.start, self.edges.end)
        order = topological_order(*edges, self.chains.as_recorded)
        reads = self.chains.reads
        if order is None:
            return None
        return CausalPast(
            order, edges, nodes[:, CHAIN], (reads, nodes[reads, KEY], nodes[reads, SOURCE])
        )

    @cached_property
    def conflicts(self) -> tuple[Int32, Statement | None]:
        """The conflict edges, and the reason if there may be more. O(n k).

        Each row has a write in a read's past, the write that the read returned instead (-1 for the
        initial value), and the read. This is the relation CF of Bouajjani et al. (POPL 2017).
        """
        chains = self.chains
        budget = Budget(self.chains.history.execution.options.budget_s)
        assert self.past is not None, "causal order has no cycle"
        keys = len(chains.history.sessions.names)
        conflicts = self.past.conflicts(
            chains.writes, chains.nodes[chains.writes, KEY], keys, budget
        )
        write = chains.writes[conflicts.write]
        read = chains.reads[conflicts.read]
        return np.stack([write, chains.nodes[read, SOURCE], read], axis=1), conflicts.reason

    @cached_property
    def converges(self) -> bool:
        """Whether one order of all writes extends causal order and the conflicts."""
        write, source, _ = self.conflicts[0].T
        if (source < 0).any():
            return False
        start = concat(self.edges.start, write)
        end = concat(self.edges.end, source)
        return (
            topological_order(*self.chains.with_chain_edges(start, end), self.chains.as_recorded)
            is not None
        )

    def overwritten(self) -> Int32:
        """For each read, a write in its past that overwrote the value it returned, or -1.

        The result is int32, with shape (n,).

        Such a write conflicts with the one that was read, and follows it. If there are several,
        the one in the first chain is chosen.
        """
        nodes = self.chains.nodes
        culprit = np.full(len(nodes), -1, np.int32)
        if self.converges:
            return culprit
        assert self.past is not None, "causal order has no cycle"
        conflicts = self.conflicts[0]
        wrong = conflicts[
            (conflicts[:, 1] < 0) | self.past.precedes(conflicts[:, 1], conflicts[:, 0])
        ]
        # The last assignment to a read wins below, so put the first chain last.
        wrong = wrong[order_by(-wrong[:, 0])]

        # For the initial value, the chain's first write shows most clearly what was missed.
        missed = wrong[:, 1] < 0
        writes = self.chains.writes
        if missed.any():
            code = combine_codes(nodes[:, CHAIN], nodes[:, KEY])
            codes, first = np.unique(code[writes], return_index=True)
            wrong[missed, 0] = writes[first[np.searchsorted(codes, code[wrong[missed, 0]])]]
        culprit[wrong[:, 2]] = wrong[:, 0]
        return culprit


def causal_order_of(execution: Execution) -> CausalOrder:
    """Computes causal order as ``options.causality`` defines it. Use it through `execution.derive`.

    sessions: session order and reads-from.
    both: also recorded happens-before, from one operation's completion to another's invocation.
    messages: recorded happens-before alone, so a read need not follow its write.
    """
    causality = execution.options.causality
    chains = execution.derive(chains_of)
    words = SESSIONS
    doubt = None
    extra = chains.branches
    if causality != "sessions":
        messages, doubt = _message_edges(execution, chains)
        clocked = mask_of(chains.entry[messages.start], len(chains.nodes))
        chains = chains_with_clocks(chains.history, clocked)
        extra = chains.branches + messages
        if causality == "both":
            what = "session order, reads-from and recorded messages"
        else:
            what = "recorded messages alone"
        words = Statement(
            Assumed.ORDER, f"causality: {what} ({len(messages)} edges between sessions)"
        )
    reader = NOBODY if causality == "messages" else ALL
    return CausalOrder(chains, extra, reader, words, doubt)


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

    For each session, the last completed operation is enough, and only if it is newer than the one
    that the previous operation knew. An open write has no completion, so no edge starts there.
    """
    order = execution.happens_before
    chain_of_node = chains.nodes[:, CHAIN]
    invoke = execution.operations.invoke[chains.operation]

    # Only a node whose client has received a message since the previous one can learn anything.
    last_receive = np.where(invoke >= 0, order.last_receive[invoke], -1)
    continues_chain = chain_of_node[1:] == chain_of_node[:-1]
    has_news = last_receive >= 0
    has_news[1:] &= ~(continues_chain & (last_receive[1:] == last_receive[:-1]))
    learners = np.flatnonzero(has_news)

    # Only sessions count, because the chain of an open write has no completion.
    processes = chains.history.sessions.process.tolist()
    chain_of_process = {process: chain for chain, process in enumerate(processes)}
    tails = [np.empty(0, np.int32)]
    heads = [np.empty(0, np.int32)]
    for first in range(0, len(learners), BLOCK):
        nodes = learners[first : first + BLOCK]
        frontier = order.frontiers(invoke[nodes])
        for process, chain in chain_of_process.items():
            tail, head = _edges_from_chain(execution, chains, chain, nodes, frontier[:, process])
            tails.append(tail)
            heads.append(head)
    edges = Edges.of(np.concatenate(tails), np.concatenate(heads), EdgeKind.MESSAGE)

    unordered = len(order.unordered)
    if not unordered:
        return edges, None
    why = f"the predecessors of {unordered} events are not known, so causal order may be incomplete"
    return edges, Statement(Why.ORDER_UNKNOWN, why)


def _edges_from_chain(
    execution: Execution, chains: Chains, chain: int, nodes: Int64, known_events: NDArray[Any]
) -> tuple[NDArray[Any], NDArray[Any]]:
    """Returns the last operation of a chain that each node knows of, and that node.

    known_events: how many events of the chain's process are in each node's past.
    """
    first, end = chains.span(chain)
    is_open = chains.history.sessions.open[chains.entry[first:end]]
    completed = np.arange(first, end)[~is_open]
    completions = execution.operations.completion[chains.operation[completed]]
    known = np.searchsorted(execution.happens_before.program.index[completions], known_events)

    chain_of_node = chains.nodes[:, CHAIN]
    learns = (known > 0) & (chain_of_node[nodes] != chain)
    tail = completed[known[learns] - 1]
    head = nodes[learns]

    # Session order implies an edge from the same operation to a later node of the same chain.
    is_new = starts_run(tail, chain_of_node[head])
    return tail[is_new], head[is_new]
