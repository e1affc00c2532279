"""Answers whether one recorded event happened before another.

An event happens before another if steps within processes and messages lead from the first to the
second (Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", CACM 1978). A
vector clock answers that in one lookup: it counts the events of each process in an event's past
(Fidge 1988, Mattern 1989). But vectors for n events of p processes would take n x p memory.

A process learns about others only when it receives. So only the r matched receives store a vector,
and every event points to the last receive at or before it in its process (compare the direct
dependencies of Fowler & Zwaenepoel 1990)::

    A: a1   a2   a3
             |              a2 sends a message, and b2 receives it.
    B: b1   b2   b3         Only b2 stores a vector: two events of A, and two of B.

b3 points to b2, whose vector counts two events of A. So a1 and a2 happen before b3, and a3 does
not. A count is enough because a past that has an event also has all earlier ones of its process.

The edges come from matched messages. If no event has a message id but vector clocks are recorded,
they are `recovered` from those. A receive is then any event that learned of other processes'
events, and it may have several senders.

Where evidence is lacking, the order says too little. A receive without a known send adds no edge,
so related events may look concurrent; `is_unknown` says which. Events on or after a cycle, which
only a faulty recording has, are `unordered`: they are not even called concurrent.

The vectors are computed on first use. If they would be too large, only the requested components are
computed, since a trace with one process per request may have 100,000 processes.

Start with `HappensBefore.of` and `surely_precedes`. Events are identified by their *row* in the trace.
"""

from dataclasses import KW_ONLY, field, replace
from functools import cached_property
from itertools import pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray
lazy import networkx as nx

from tracekit.base.arrays import Bool, Rows, concat, factorize, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.memory import installed
from tracekit.base.statements import Assumed, Link, Statement, facts_of, worded
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.kernels.engine import kernels
from tracekit.order.messages.matching import Messages, Origin, deduce
from tracekit.order.program import ProgramOrder
from tracekit.order.vector_clocks.recovered import Recovered, recover
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
lazy from tracekit.order.event_graph import describe_events
lazy from tracekit.order.messages.guessed_links import guess_sends
lazy from tracekit.order.missing_links import MissingLinks

SAME_PROCESS = Statement(Link.PROGRAM_ORDER, "same process")
HAPPENS_BEFORE = Statement(Link.HAPPENS_BEFORE, "happens before")
CAUSAL = Statement(Link.HAPPENS_BEFORE, "causal (vector clock)")
"""The reason for an edge that was recovered from vector clocks."""
MAX_HELD_COMPONENTS = 1 << 28
"""The most vector components that are held at once if only some are needed (1 GiB)."""
MAX_WALKS = 32
"""In that case, the pasts of up to this many events are found by walking back from each."""
MAX_COMPONENTS = 1 << 31
"""The most components that the full vectors may have (8 GiB)."""


@immutable
class Edges:
    """The edges between processes. Together with program order, they generate happens-before.

    Attributes
    ----------
    sources, targets: int64, shape (m,): the rows of the sends and receives, in the order of
        `HappensBefore.receives`.
    origin: int8, shape (m,): the `Origin` of each edge.
    """

    sources: Rows
    targets: Rows
    origin: NDArray[np.int8]

    def __len__(self) -> int:
        return len(self.sources)


@immutable
class HappensBefore:
    """The strict partial order over the events of one trace.

    Methods take the rows or the names of events, singly or as arrays. They return rows.

    Fault events are outside the order: they precede nothing, and nothing precedes them.

    Attributes
    ----------
    receives: int64, shape (r,): the rows of the receives that have a sender, sorted by process and
        program order.
    starts: int64, shape (processes + 1,): where each process begins in `receives`.
    last_receive: int32, shape (n,): for each event, the index of its process's last receive at or
        before it, or -1.
    recovered: what the recorded vector clocks say, if the order comes from them.
    undeduced: the order without deduced links, if it has any.
    """

    _: KW_ONLY
    trace: Trace
    program: ProgramOrder
    messages: Messages
    receives: Rows
    starts: Rows
    last_receive: NDArray[np.int32]
    recovered: Recovered | None = None
    undeduced: HappensBefore | None = field(default=None, kw_only=True)

    def __repr__(self) -> str:
        return f"<HappensBefore of {len(self.trace):,} events, {self.words}>"

    @classmethod
    def of(cls, trace: Trace, program: ProgramOrder, messages: Messages) -> HappensBefore:
        """Builds the order in O(n).

        From recorded vectors, it takes O(n p) time and O(r p) memory for r receives.

        Message ids win if any is recorded. Recorded vectors are then checked (clock.vector) instead
        of trusted.
        """
        if trace.components and trace.lists("vclock") is not None and not messages.identified:
            recovered = recover(trace, program)
            return cls(
                trace=trace,
                program=program,
                messages=messages,
                receives=recovered.joins,
                starts=recovered.starts,
                last_receive=recovered.last_join,
                recovered=recovered,
            )
        recorded = cls.of_messages(trace, program, messages)
        deduced = deduce(messages, program)
        if deduced is None:
            return recorded
        order = replace(cls.of_messages(trace, program, deduced), undeduced=recorded)
        # A cycle shows that sends are missing after all.
        return recorded if order.cycles else order

    @classmethod
    def of_messages(cls, trace: Trace, program: ProgramOrder, messages: Messages) -> HappensBefore:
        """Builds the order that the matched messages give, whatever vector clocks say. O(n)."""
        starts, receives, last_receive = program.last_of(trace.process, messages.send_of >= 0)
        return cls(
            trace=trace,
            program=program,
            messages=messages,
            receives=receives,
            starts=starts,
            last_receive=last_receive,
        )

    @property
    def recorded(self) -> HappensBefore:
        """The order without deduced links, for the checks of clocks."""
        return self.undeduced or self

    @cached_property
    def guesses(self) -> Edges:
        """The likeliest sends of the receives that have no edge. They are not part of the order."""
        sends = receives = np.empty(0, np.int64)
        if self._has_sends_to_guess() and not self.cycles:
            edges = self.edges()
            send_of = guess_sends(
                self.messages,
                self.program,
                edge_sources=edges.sources,
                edge_targets=edges.targets,
                precedes=None if self.recovered is None else self.surely_precedes,
            )
            receives = np.flatnonzero(send_of >= 0)
            sends = send_of[receives]
        return Edges(sends, receives, np.full(len(sends), Origin.GUESSED, np.int8))

    def _has_sends_to_guess(self) -> bool:
        if not any(map(len, self.messages.nameless)):
            return False
        is_open = self.trace.kind == Kind.RECEIVE
        is_open[self.receives] = False
        return bool(is_open.any() and self.trace.is_kind(Kind.SEND).any())

    def with_guesses(self) -> HappensBefore:
        """Returns the order that would hold if the `guesses` were right, to lay out a diagram."""
        # Vector clocks already imply every guess.
        if self.recovered is not None or not len(self.guesses):
            return self
        send_of = self.messages.send_of.copy()
        send_of[self.guesses.targets] = self.guesses.sources
        messages = replace(self.messages, send_of=send_of, origin=Origin.GUESSED)
        return self.of_messages(self.trace, self.program, messages)

    @cached_property
    def clocks(self) -> NDArray[np.int32]:
        """Shape (r,): the receives' Lamport timestamps; 0 if a cycle makes one undefined. O(r)."""
        if self.recovered is not None or "vectors" in vars(self):
            return self.vectors[:, -1]
        return self._components(np.empty(0, np.int64))[:, 0]

    @cached_property
    def ordered(self) -> NDArray[np.int64]:
        """Shape (processes,): where each process's ordered receives end in `receives`.

        That is at its first receive on or after a cycle, or else after its last receive.
        """
        # If every edge points down the file, there is no cycle.
        if self.recovered is not None or (self.program.in_file_order and self.messages.sent_above):
            return self.starts[1:]
        unordered = concat(np.flatnonzero(self.clocks == 0), len(self.receives))
        first: Rows = np.minimum(
            unordered[np.searchsorted(unordered, self.starts[:-1])], self.starts[1:]
        )
        return first

    def _components(self, processes: Rows) -> NDArray[np.int32]:
        """Each receive's vector for k processes, followed by its Lamport timestamp. O(r k).

        The result has shape (r, k + 1).
        """
        column = np.full(len(self.trace.processes), -1, np.int32)
        column[processes] = np.arange(len(processes))
        vectors = np.zeros((len(self.receives), len(processes) + 1), np.int32)
        kernels("order.events", work=vectors.size).vector_rows(
            self.receives,
            self.messages.send_of[self.receives],
            self.starts,
            self.trace.process,
            self.program.index,
            self.last_receive,
            column,
            vectors,
            np.empty(len(column), np.int64),
        )
        return vectors

    @cached_property
    def vectors(self) -> NDArray[np.int32]:
        """Shape (r, processes + 1): each receive's vector, followed by its Lamport timestamp.

        O(r p).

        Raises
        ------
        MemoryError: if they would take more than 8 GiB, or half of the machine's memory.
        """
        if self.recovered is not None:
            return self.recovered.vectors
        processes = len(self.trace.processes)
        if len(self.receives) * processes > min(MAX_COMPONENTS, installed() // 8):
            raise MemoryError(
                f"vector clocks of {processes:,} processes at {len(self.receives):,} receives"
            )
        return self._components(np.arange(processes))

    @property
    def _is_too_wide(self) -> bool:
        """Whether the full vectors are too large to compute for a question about a few events."""
        return (
            self.recovered is None
            and len(self.receives) * len(self.trace.processes) > MAX_HELD_COMPONENTS
        )

    def _count_in_past(self, receive: Rows, process: Rows) -> Rows:
        """The number of a process's events in a receive's past, for each such pair."""
        if not self._is_too_wide:
            return self.vectors[receive, process].astype(np.int64)
        receive, process = np.broadcast_arrays(receive, process)
        asked, which = factorize(process)
        # For a few receives, walk back from each. Otherwise compute a batch of components at a
        # time.
        if len(asked) > MAX_WALKS and len(few := unique(receive)) <= MAX_WALKS:
            return self.frontiers(self.receives[few])[np.searchsorted(few, receive), process]
        which = which.reshape(process.shape)
        counts = np.zeros(process.shape, np.int64)
        width = max(1, MAX_HELD_COMPONENTS // len(self.receives))
        for start in range(0, len(asked), width):
            here = (which >= start) & (which < start + width)
            counts[here] = self._components(asked[start : start + width])[
                receive[here], which[here] - start
            ]
        return counts

    @cached_property
    def unordered(self) -> Rows:
        """The rows of the events whose past at other processes is unknown.

        They lie on or after a cycle of messages. If the order is recovered from vectors, they have
        no vector or one that contradicts others. What `surely_precedes` says about them is true, but
        may be incomplete.
        """
        return np.flatnonzero(self._unordered)

    @cached_property
    def _unordered(self) -> NDArray[np.bool_]:
        unordered: NDArray[np.bool_] = self.last_receive >= self.ordered[self.trace.process]
        if self.recovered is not None:
            unordered[self.recovered.impossible] = True
            unordered[self.recovered.silent] = True
        return unordered

    @cached_property
    def words(self) -> Statement:
        """Says where the order comes from.

        The result is ``order: message ids`` or ``order: vector clocks (...)``.
        """
        edges = self._describe_edges()
        facts = {"plain": f"messages are matched by {edges}", **facts_of(edges)}
        return Statement(Assumed.ORDER, f"order: {edges}", **facts)

    def _describe_edges(self) -> str:
        if self.recovered is not None:
            return self.recovered.words
        doubtful = self.messages.doubtful
        if not len(self.receives):
            why = "no message has both a recorded send and a recorded receipt"
            if all(map(len, self.messages.nameless)):
                why = "without message ids, no receive's send is certain"
            if doubtful:
                why = (
                    f"{count(doubtful, 'message event')} could not be matched, "
                    "because earlier ones may be missing"
                )
            plain = f"only each process's own order is known ({why})"
            return worded(f"within processes only ({why})", plain)

        unknown = int(
            np.count_nonzero((self.trace.kind == Kind.RECEIVE) & (self.messages.send_of < 0))
        )
        unmatched = f" ({count(unknown, 'receive')} without a unique send)" if unknown else ""
        if self.messages.origin is Origin.DEDUCED:
            return f"the peers, types and fields of messages{unmatched}"
        if self.messages.origin is Origin.STAMPED:
            return f"the timestamps that messages carried{unmatched}"
        if self.messages.identified and unknown:
            plain = f"the send is missing for {count(unknown, 'received message')}"
            return worded(f"message ids ({unknown:,} receives have no recorded send)", plain)
        if self.messages.identified:
            plain = "messages are matched by their ids"
            return Statement(Assumed.ORDER, "message ids", plain=plain, obvious=True)
        if doubtful:
            left_out = f"; {doubtful:,} left out, because earlier ones may be missing"
        else:
            left_out = ""
        return f"k-th send and k-th receive of each channel (declared FIFO and reliable{left_out})"

    @cached_property
    def _sources(self) -> tuple[Rows, Rows]:
        """The rows of the senders, sorted by receive, and where each receive begins in them.

        There are receives + 1 offsets.
        """
        if self.recovered is not None:
            return self.recovered.sources, self.recovered.source_starts
        return self.messages.send_of[self.receives], np.arange(len(self.receives) + 1)

    def edges(self) -> Edges:
        """Every edge from a sender to a receive, with its origin. O(edges)."""
        if self.recovered is None:
            sources = self.messages.send_of[self.receives]
            targets = self.receives
        else:
            sources = self.recovered.sources
            targets = np.repeat(self.receives, np.diff(self.recovered.source_starts))
        return Edges(sources, targets, np.full(len(sources), self.origin, np.int8))

    @property
    def origin(self) -> Origin:
        """Where the edges come from. All edges of a trace have the same origin."""
        return self.messages.origin if self.recovered is None else Origin.CAUSAL

    def precedes(self, first: Any, second: Any, *, unknown: bool | None = None) -> Bool:
        """Whether `first` happens strictly before `second`, elementwise.

        unknown: as for `concurrent`.
        """
        first = self.trace.rows(first)
        second = self.trace.rows(second)
        is_open = self._missing_links.may_lead(first, second) | self._has_unordered(first, second)
        is_open &= self._are_unrelated(first, second)
        return self._settle(self.surely_precedes(first, second), is_open, unknown, first, second)

    def surely_precedes(self, first: Any, second: Any) -> Bool:
        """Whether the recording shows that `first` happens before `second`, elementwise.

        O(1) per pair once the vectors exist.
        """
        first = self.trace.rows(first)
        second = self.trace.rows(second)
        process = self.trace.process
        index = self.program.index
        same_process = process[first] == process[second]
        receive = self.last_receive[second]
        has_vector = (receive >= 0) & (receive < self.ordered[process[second]])
        across = has_vector & ~same_process
        if across.any():
            across = across & (
                self._count_in_past(np.where(across, receive, 0), process[first]) > index[first]
            )
        before: NDArray[np.bool_] = np.where(same_process, index[first] < index[second], across)
        faults = (self.trace.kind[first] == Kind.FAULT) | (self.trace.kind[second] == Kind.FAULT)
        before &= ~faults
        return before

    def concurrent(
        self, first: Any, second: Any, *, unknown: bool | None = None
    ) -> NDArray[np.bool_]:
        """Whether two events are distinct and neither precedes the other, elementwise.

        A fault is concurrent with everything.

        unknown: the result for a pair whose order `is_unknown`. Without it, such a pair raises
            TracekitError TK325.
        """
        first = self.trace.rows(first)
        second = self.trace.rows(second)
        is_open = self.is_unknown(first, second)
        return self._settle(self._are_unrelated(first, second), is_open, unknown, first, second)

    def _settle(
        self, results: Bool, is_open: Bool, unknown: bool | None, first: Rows, second: Rows
    ) -> Bool:
        """Gives the undecided pairs the result that the caller has chosen, or raises."""
        if unknown is None and is_open.any():
            pair = (rows[is_open][0] for rows in np.broadcast_arrays(first, second))
            raise TracekitError(
                "TK325",
                f"the order of {' and '.join(map(self.trace.event, pair))} is unknown",
                help="log message ids or vector clocks, or pass unknown=True or unknown=False",
            )
        return results | is_open if unknown else results & ~is_open

    def is_unknown(self, first: Any, second: Any) -> NDArray[np.bool_]:
        """Whether the recording leaves the order of two events open, elementwise.

        Neither is known to precede the other, but one is `unordered`, or a message whose send is not
        known may link them.
        """
        first = self.trace.rows(first)
        second = self.trace.rows(second)
        may_lead = self._missing_links.may_lead
        may_be_linked = may_lead(first, second) | may_lead(second, first)
        is_open = may_be_linked | self._has_unordered(first, second)
        return is_open & self._are_unrelated(first, second)

    @cached_property
    def _missing_links(self) -> MissingLinks:
        return MissingLinks(self.messages, self.program, has_vectors=self.recovered is not None)

    @property
    def unlinked(self) -> Rows:
        """The rows of the receives that may have a recorded sender, but whose send is not known."""
        return self._missing_links.receives

    def _are_unrelated(self, first: Rows, second: Rows) -> NDArray[np.bool_]:
        is_related = self.surely_precedes(first, second) | self.surely_precedes(second, first)
        unrelated: NDArray[np.bool_] = (first != second) & ~is_related
        return unrelated

    def _has_unordered(self, first: Rows, second: Rows) -> NDArray[np.bool_]:
        is_fault = self.trace.is_kind(Kind.FAULT)
        unordered: NDArray[np.bool_] = self._unordered[first] | self._unordered[second]
        unordered &= ~is_fault[first] & ~is_fault[second]
        return unordered

    def frontiers(self, rows: Any) -> NDArray[np.int64]:
        """int64, shape (k, processes): the vector timestamp of each row. O(k p).

        It counts the events of each process in the row's past, including the row itself.
        """
        rows = np.atleast_1d(np.asarray(self.trace.rows(rows), np.int64))
        receive = self.last_receive[rows]
        has_vector = (receive >= 0) & (receive < self.ordered[self.trace.process[rows]])
        out = np.zeros((len(rows), len(self.trace.processes)), np.int64)
        if self._is_too_wide and len(rows) <= MAX_WALKS and "vectors" not in vars(self):
            run = kernels("order.events", work=4 * len(self.receives))
            sends = self._sources[0]
            for k in np.flatnonzero(has_vector):
                run.frontier(
                    rows[k],
                    sends,
                    self.starts,
                    self.trace.process,
                    self.program.index,
                    self.last_receive,
                    out[k],
                )
        else:
            out[has_vector] = self.vectors[receive[has_vector], :-1]
        out[np.arange(len(rows)), self.trace.process[rows]] = self.program.index[rows] + 1
        return out

    def lamport(self, rows: Any) -> NDArray[np.int64]:
        """The Lamport timestamp of each row: the length of the longest causal chain ending in it.

        It starts at 1, and is 0 for faults and for events on or after a cycle.
        """
        rows = np.asarray(self.trace.rows(rows), np.int64)
        fault = self.trace.kind[rows] == Kind.FAULT
        receive = self.last_receive[rows]
        if not len(self.receives) or not rows.size:
            own_clock: NDArray[np.int64] = np.where(fault, 0, self.program.index[rows] + 1)
            return own_clock
        at = np.maximum(receive, 0)
        at_receive = self.clocks[at].astype(np.int64)
        steps_since = self.program.index[rows] - self.program.index[self.receives[at]]
        clock = np.where(receive < 0, self.program.index[rows] + 1, at_receive + steps_since)
        follows_cycle = (receive >= 0) & (at_receive == 0)
        known_clock: NDArray[np.int64] = np.where(follows_cycle | fault, 0, clock)
        return known_clock

    def past(self, row: int | str) -> Rows:
        """The rows of all events that happen before one event, sorted by process and program order.

        O(size).

        `linearized` sorts them causally, and `frontiers` counts them in O(processes).
        """
        row = self.trace.row(row)
        frontier = self.frontiers(row)[0]
        frontier[self.trace.process[row]] -= 1
        return self._between(np.zeros(len(frontier), np.int64), frontier)

    def future(self, row: int | str) -> Rows:
        """The rows of all events that happen after one event, sorted by process and program order.

        O(size + r).
        """
        row = self.trace.row(row)
        own = int(self.trace.process[row])
        place = int(self.program.index[row])
        high = np.diff(self.program.starts)
        low = high.copy()
        later = self.receives[
            self._count_in_past(np.arange(len(self.receives)), np.array([own])) > place
        ]
        np.minimum.at(low, self.trace.process[later], self.program.index[later])
        low[own] = place + 1
        return self._between(low, high)

    def _between(self, low: NDArray[np.int64], high: NDArray[np.int64]) -> Rows:
        """The rows of each process's events at the positions [`low`, `high`), without faults."""
        parts = [self.program.of_process(p)[low[p] : high[p]] for p in range(len(low))]
        rows = np.concatenate([np.empty(0, np.int64), *parts])
        return rows[self.trace.kind[rows] != Kind.FAULT] if self._has_faults else rows

    def linearized(self, rows: Any) -> Rows:
        """Sorts rows in an order that respects happens-before. O(k log k).

        They are sorted by Lamport timestamp, and then by process.

        Events on or after a cycle come last, in program order.
        """
        chosen: Rows = np.asarray(self.trace.rows(rows), np.int64)
        clock = self.lamport(chosen)
        clock[(clock == 0) & (self.trace.kind[chosen] != Kind.FAULT)] = np.iinfo(np.int64).max
        return chosen[order_by(clock, self.trace.process[chosen], self.program.index[chosen])]

    @cached_property
    def _has_faults(self) -> bool:
        return bool((self.trace.kind == Kind.FAULT).any())

    def path(self, first: int | str, second: int | str) -> Rows:
        """The rows of a causal chain with the fewest messages from one event to another.

        The result is empty if there is no chain.

        The chain has both events and the send and receive of each message. Steps within a process
        are implied. It takes O(messages between them) for each message of the chain.
        """
        first = self.trace.row(first)
        second = self.trace.row(second)
        if not bool(self.surely_precedes(first, second)):
            return np.empty(0, np.int64)
        if self.trace.process[first] == self.trace.process[second]:
            return np.array([first, second], np.int64)
        receives, sends = self._edges_between(first, second)
        return self._fewest_messages(int(first), int(second), receives, sends)

    def _edges_between(self, first: int, second: int) -> tuple[Rows, Rows]:
        """The receives at or before `second` whose sends are at or after `first`.

        It also returns those sends.
        """
        edges = self.edges()
        frontier = self.frontiers(second)[0]
        early = self.program.index[edges.targets] < frontier[self.trace.process[edges.targets]]
        receives = edges.targets[early]
        sends = edges.sources[early]
        after = (sends == first) | self.surely_precedes(np.full(len(sends), first), sends)
        return receives[after], sends[after]

    def _fewest_messages(self, first: int, second: int, receives: Rows, sends: Rows) -> Rows:
        """Finds the chain with the fewest messages by a breadth-first search.

        receives, sends: the two ends of each message that the chain may use.
        """
        process = self.trace.process
        index = self.program.index
        sent_after_first = (process[sends] == process[first]) & (index[sends] >= index[first])

        # A level lists its messages, and the message of the previous level that led to each.
        messages = np.flatnonzero(sent_after_first)
        levels = [(messages, np.empty(0, np.int64))]
        is_visited = sent_after_first
        while True:
            received = receives[messages]
            reach_second = (process[received] == process[second]) & (
                index[received] <= index[second]
            )
            if reach_second.any():
                break

            # At each process, the earliest receive of this level reaches the most.
            earliest: dict[int, int] = {}
            for message in messages[order_by(index[received])].tolist():
                earliest.setdefault(int(process[receives[message]]), message)
            earliest_at = np.full(len(self.trace.processes), -1, np.int64)
            earliest_at[list(earliest)] = list(earliest.values())

            cause = earliest_at[process[sends]]
            is_sent_after = (cause >= 0) & (index[sends] >= index[receives[np.maximum(cause, 0)]])
            messages = np.flatnonzero(is_sent_after & ~is_visited)
            if not len(messages):
                return np.array([first, second], np.int64)
            is_visited[messages] = True
            levels.append((messages, cause[messages]))

        chain = [second]
        message = int(messages[reach_second][0])
        for level, causes in reversed(levels):
            if chain[-1] != receives[message]:
                chain.append(int(receives[message]))
            chain.append(int(sends[message]))
            if len(causes):
                message = int(causes[np.searchsorted(level, message)])
        if chain[-1] != first:
            chain.append(first)
        return np.array(chain[::-1], np.int64)

    def reason(self, first: int | str, second: int | str) -> str:
        """Describes how two events are related.

        If the first precedes the second: ``message 207``, ``same process``,
        ``causal (vector clock)`` or ``happens before``. Otherwise: ``after``, ``concurrent`` or
        ``order unknown``.
        """
        first = self.trace.row(first)
        second = self.trace.row(second)
        if first in self.senders(second).tolist():
            return self._edge_reason(second)
        if bool(self.surely_precedes(first, second)):
            if self.trace.process[first] == self.trace.process[second]:
                return SAME_PROCESS
            return HAPPENS_BEFORE
        if bool(self.surely_precedes(second, first)):
            return "after"
        is_unknown = first == second or bool(self.is_unknown(first, second))
        return "order unknown" if is_unknown else "concurrent"

    def senders(self, row: int | str) -> Rows:
        """The rows of the events that have an edge to this one."""
        row = self.trace.row(row)
        at = int(self.last_receive[row])
        if at < 0 or self.receives[at] != row:
            return np.empty(0, np.int64)
        sources, starts = self._sources
        return sources[starts[at] : starts[at + 1]]

    def _edge_reason(self, receive: int) -> str:
        if self.origin is Origin.DECLARED:
            return Statement(Link.MESSAGE, f"message {self.messages.name(receive)}")
        if self.origin is Origin.MATCHED:
            return Statement(Link.MESSAGE, "message matched by its position on the channel")
        if self.origin is Origin.STAMPED:
            return Statement(Link.MESSAGE, "message (matched by its timestamp)")
        if self.origin is Origin.DEDUCED:
            return Statement(Link.MESSAGE, "message (the only send that fits)")
        return CAUSAL

    @property
    def cycle(self) -> Rows:
        """The first of the `cycles`; empty if there is none."""
        return self.cycles[0] if self.cycles else np.empty(0, np.int64)

    @cached_property
    def cycles(self) -> tuple[Rows, ...]:
        """Cycles that share no process, as rows: each waiting receive, then the send that it needs.

        A cycle that lies after another is not reported separately. No real execution has a cycle,
        so one means that ids or program order were recorded wrongly. O(processes).
        """
        # A process's first unordered receive waits for a send that is itself behind an unordered
        # receive. Following these waits must end at a process that was already visited. If the same
        # walk visited it, the cycle is new.
        cycles: list[Rows] = []
        walk_of: dict[int, int] = {}
        for start in np.flatnonzero(self.ordered < self.starts[1:]).tolist():
            chain: list[int] = []
            seen: dict[int, int] = {}
            p = start
            while p not in walk_of:
                walk_of[p] = start
                seen[p] = len(chain)
                receive = int(self.receives[self.ordered[p]])
                send = int(self.messages.send_of[receive])
                chain += [receive, send]
                p = int(self.trace.process[send])
            if walk_of[p] == start:
                cycles.append(np.array(chain[seen[p] :], np.int64))
        return tuple(cycles)

    def to_networkx(self, *, guesses: bool = False) -> nx.DiGraph:
        """A graph of named events whose edges have a reason, such as ``message 207``.

        Use it for small traces. Each node has its ``row``, ``process``, ``seq`` and ``kind``, and
        whichever times and clocks it records, under the names of their columns. A vector is text,
        such as ``[2, 0, 1]``, so that the graph can be written as GraphML. The event's name is
        ``event_name``, since pydot reserves ``name``.

        guesses: also link receives without a known send to their likeliest one. Those edges have
            ``guessed=True``.
        """
        graph: nx.DiGraph[str] = nx.DiGraph()
        names = [self.trace.event(row) for row in range(len(self.trace))]
        graph.add_nodes_from(zip(names, describe_events(self.trace), strict=True))
        for p in range(len(self.trace.processes)):
            rows = self.program.of_process(p)
            rows = rows[self.trace.kind[rows] != Kind.FAULT].tolist()
            graph.add_edges_from(
                (names[a], names[b], {"reason": "same process"}) for a, b in pairwise(rows)
            )
        edges = self.edges()
        for send, receive in zip(edges.sources.tolist(), edges.targets.tolist(), strict=True):
            graph.add_edge(names[send], names[receive], reason=str(self._edge_reason(receive)))
        if guesses:
            for send, receive in zip(self.guesses.sources, self.guesses.targets, strict=True):
                ends = names[send], names[receive]
                if not graph.has_edge(*ends):
                    graph.add_edge(*ends, reason="message (guessed)", guessed=True)
        return graph
