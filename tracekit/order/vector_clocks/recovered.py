"""Recovers happens-before from recorded vector clocks, for traces without message ids.

Such a log does not say who sent what to whom, but its vectors show what each event *knows*. An
event f knows an event e of another process P, which means that e happened before f, exactly if f's
component for P is at least e's own (Fidge 1988, Mattern 1989)::

    A: a1 [1 0 0]
    B: b1 [1 1 0]   b2 [1 2 0]
    C: c1 [0 0 1]   c2 [1 2 2]

An event that knows more about other processes than its predecessor is a *join*, as b1 and c2 are.
It gets an edge from the last event of each process that it learned of, unless it knows that event
through another. So a1 -> b1 and b2 -> c2 are edges, and a1 -> c2 is implied. A receive that brought
nothing new cannot be recovered, but its edge would not change the order.

That rule needs correct clocks that *tick* (advance their own component) at every event. Where a
recording falls short of that, order is left out:

* Vectors may contradict each other. If c2 had [0 2 2], it would know b2 but not a1, which b2 knows.
  Either vector may be wrong, so both are dropped. The events that remain, listed process by
  process, are called the *chain*.
* An event that did not tick shares its component with an earlier one, and a message may have left
  between the two. Only a larger component then proves that it is known (`_known_from`).

Start with `recover`. Its loops are in `tracekit.kernels.order.recovery`.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int32, Int64, factorize, isin, mask_of, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import worded
from tracekit.base.words import count
from tracekit.kernels.engine import kernels
from tracekit.order.program import ProgramOrder
from tracekit.trace.building.vectors import as_matrix, own_components, require_room
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NO_LIMIT = np.iinfo(np.int64).max
FEW_PROCESSES = 32
"""With up to this many processes, `closed_pasts` costs more than the comparisons that it saves."""


@immutable
class Contradictions:
    """Vector clocks that contradict each other, whatever events may be missing.

    There is one entry per contradiction.

    Attributes
    ----------
    rows: the events that show them, sorted by process and program order.
    components: the process whose component is wrong.
    others: the row of the event that it contradicts; -1 if the component exceeds the number of
        recorded events.
    chain, starts: the rows that remain without contradictions, in program order, and where each
        process begins.
    known_from: for each position in the chain, the smallest component that implies knowledge of
        that event.
    """

    rows: Int64
    components: Int64
    others: Int64
    chain: Int64
    starts: Int64
    known_from: Int64

    @classmethod
    def of(
        cls, trace: Trace, program: ProgramOrder, ticks: NDArray[np.bool_] | None = None
    ) -> Contradictions:
        """Finds the contradictions in O(n p) time and O(n) memory.

        If a vector decreases within a process, both of its events are dropped first.

        ticks: for each `Kind`, whether such events certainly advance their process's clock. By
            default it is inferred from the recording, and is true for all kinds if there are no
            sends or receives.
        """
        column = trace.lists("vclock")
        assert column is not None and isinstance(column.items, Column), (
            "asked only where vectors are recorded"
        )
        offsets = column.bounds
        values = column.items.array
        n = len(trace)
        loops = kernels("order.recovery", work=len(values) + n)
        present = with_vectors(trace)

        # First drop the events whose vectors decrease within their own process.
        chain = np.empty(n, np.int64)
        starts = np.zeros(len(trace.processes) + 1, np.int64)
        size = loops.chains(program.rows, trace.process, present, offsets, values, chain, starts)
        chain = chain[:size]

        own = own_components(trace)
        known_from = _known_from(trace, chain, own[chain], ticks)

        # An event is `closed` if its vector covers those of all events that it knows. Finding these
        # first only saves comparisons in the next step.
        closed = np.zeros(size, np.bool_)
        if len(trace.processes) > FEW_PROCESSES and values.min(initial=0) >= 0:
            total = np.empty(size, np.int64)
            loops.totals(chain, offsets, values, total)
            loops.closed_pasts(
                chain, starts, known_from, offsets, values, total, order_by(total), closed
            )

        # Compare each event with the events of other processes that it knows. The kernel drops a
        # position by pointing it to an earlier one in `back`. `evidence` gets the wrong component
        # and the other event's position, each plus 1 so that 0 means none.
        limit = _most_recorded(trace, present, own)
        back = np.arange(size)
        evidence = np.zeros((size, 2), np.int64)
        loops.contradictions(
            chain, starts, known_from, offsets, values, limit, closed, back, evidence
        )
        is_kept = back == np.arange(size)
        at = np.flatnonzero(evidence[:, 0])
        others = np.where(evidence[at, 1] > 0, chain[evidence[at, 1] - 1], -1)
        starts = np.concatenate([[0], np.cumsum(is_kept)])[starts]
        return cls(
            chain[at], evidence[at, 0] - 1, others, chain[is_kept], starts, known_from[is_kept]
        )


@immutable
class Recovered:
    """The order that recorded vector clocks give, in the arrays that `HappensBefore` uses.

    Attributes
    ----------
    joins, starts: the rows of the joins, and where each process begins in them.
    last_join: the last join at or before each event.
    vectors: the vector of each join.
    sources, source_starts: the rows of each join's senders, and where each join begins in them.
    impossible: the rows whose vectors contradict others. They order nothing.
    contradictions: what they contradict.
    silent: the rows without a usable vector, because it is missing or their process has no
        component.
    firsts: the distinct own components of first events, in ascending order. They show where the
        recorder starts counting.
    still: how many events have the same own component as their predecessor.
    received, unseen: how many events are recorded as receives, and how many of those brought
        nothing new. If none is recorded as a receive, both numbers are unknown.
    """

    joins: Int64
    starts: Int64
    last_join: Int32
    vectors: Int32
    sources: Int64
    source_starts: Int64
    impossible: Int64
    contradictions: Contradictions
    silent: Int64
    firsts: tuple[int, ...]
    still: int
    received: int
    unseen: int

    @property
    def words(self) -> str:
        """Describes the recovered order, and what the vectors cannot show."""
        parts = [f"{len(self.sources):,} orderings between processes recovered"]
        if self.received:
            parts.append(
                f"{self.unseen:,} of {self.received:,} receives added no new information, "
                "so they imply no ordering"
            )
        else:
            parts.append("receives that added no new information cannot be detected")
        if self.firsts and self.firsts[0] == 0:
            parts.append("first events have clock 0 and are visible only through later ones")
        if self.still:
            parts.append(f"{count(self.still, 'event')} did not advance the clock")
        if len(self.impossible):
            parts.append(
                f"{len(self.impossible):,} events with contradictory clocks left unordered"
            )
        if len(self.silent):
            parts.append(f"{len(self.silent):,} events without clocks left unordered")

        # The second part is news only if some recorded receives added nothing.
        telling = [f"{count(len(self.sources), 'ordering')} between processes"]
        telling += parts[1 if self.unseen else 2 :]
        plain = f"vector clocks give the order ({'; '.join(telling)})"
        return worded(f"vector clocks ({'; '.join(parts)})", plain)


def recover(trace: Trace, program: ProgramOrder) -> Recovered:
    """Recovers the order from the column `vclock`, in O(n p) time and O(n + joins p) memory.

    Both vectors of a contradiction are dropped, since either may be wrong. It is a contradiction if
    a vector decreases within its process, if it knows an event but not all of that event's past, or
    if two events know each other. So is knowing more events of a process than were recorded, unless
    that process's end may be missing.

    Raises ShortageError if the vectors of the joins do not fit in memory.
    """
    column = trace.lists("vclock")
    assert column is not None and isinstance(column.items, Column), (
        "asked only where vectors are recorded"
    )
    offsets = column.bounds
    values = column.items.array
    processes = len(trace.processes)
    n = len(trace)
    loops = kernels("order.recovery", work=len(values) + n)
    present = with_vectors(trace)
    own = own_components(trace)
    contradictions = Contradictions.of(trace, program)
    chain = contradictions.chain
    starts = contradictions.starts
    known_from = contradictions.known_from

    # Only joins, which learn something about another process, keep their vectors.
    is_join = np.zeros(len(chain), np.bool_)
    join_count = loops.joins(chain, starts, known_from, offsets, values, is_join)
    # A cell takes 4 bytes, and 1 more while `_edges` compares the rows.
    require_room(5 * join_count * processes, join_count, processes, trace.path)

    # A clock also counts events that were not logged, so translate its components into counts of
    # recorded events. If A's events have the components 1, 4 and 6, a component of 5 becomes 2.
    # The extra column is for the join's Lamport timestamp.
    vectors = np.zeros((join_count, processes + 1), np.int32)
    in_chain = mask_of(chain, n)
    known_counts = _surely_known(trace, program, chain, present & ~in_chain, own)
    loops.join_rows(
        chain, starts, known_from, offsets, values, known_counts, np.flatnonzero(is_join), vectors
    )
    joins = chain[is_join]
    vectors[np.arange(join_count), trace.process[joins]] = program.index[joins] + 1

    join_starts, _, last_join = program.last_of(trace.process, mask_of(joins, n))
    sources, source_starts = _edges(trace, program, joins, last_join, vectors)

    # The rest shows how the clocks count: from which number, and at which events.
    own_count = own[chain]
    first_of_process = starts[:-1][np.diff(starts) > 0]
    stands_still = (np.diff(own_count) == 0) & (np.diff(trace.process[chain]) == 0)
    received = int((in_chain & (trace.kind == Kind.RECEIVE)).sum())
    received_at_joins = int((trace.kind[joins] == Kind.RECEIVE).sum())
    return Recovered(
        joins,
        join_starts,
        last_join,
        vectors,
        sources,
        source_starts,
        impossible=np.flatnonzero(present & ~in_chain),
        contradictions=contradictions,
        silent=np.flatnonzero(~present & (trace.kind != Kind.FAULT)),
        firsts=tuple(unique(own_count[first_of_process]).tolist()),
        still=int(stands_still.sum()),
        received=received,
        unseen=received - received_at_joins,
    )


def with_vectors(trace: Trace) -> NDArray[np.bool_]:
    """Shape (n,): the events that have a vector and whose process has a component."""
    column = trace.lists("vclock")
    assert column is not None, "asked only where vectors are recorded"
    present: NDArray[np.bool_] = (
        column.filled & (trace.kind != Kind.FAULT) & (trace.process < trace.components)
    )
    return present


def _known_from(trace: Trace, chain: Int64, own: Int64, ticks: NDArray[np.bool_] | None) -> Int64:
    """For each position in the chain, the smallest component that proves knowledge of that event.

    That is the event's own component if it advanced the clock. Otherwise it is one more, since a
    message may have left before the event. A send whose component has risen has ticked. Any other
    kind of event may merely follow an unrecorded send, unless that kind is known to tick.
    """
    kind = trace.kind[chain]
    step = np.diff(own, prepend=0)
    # The first event of a process has no predecessor, so it shows nothing about ticking.
    step[np.diff(trace.process[chain], prepend=-1) != 0] = -1
    if ticks is None:
        kept, advanced = (np.bincount(kind[step == by], minlength=len(Kind)) for by in (0, 1))
        ticks = surely_tick(kept, advanced) | (not trace.is_kind(Kind.SEND, Kind.RECEIVE).any())
    has_ticked = (step != 0) & (ticks[kind] | (kind == Kind.SEND))
    known_from: Int64 = own + ~has_ticked
    return known_from


def surely_tick(kept: Any, advanced: Any) -> Any:
    """Whether a kind of event advances the clock.

    This is judged from how many events kept it, and how many advanced it by one.

    A few advances prove nothing, because unrecorded events may have caused them.
    """
    return (advanced >= 8) & (advanced >= 3 * kept)


def _most_recorded(trace: Trace, present: NDArray[np.bool_], own: Int64) -> Int64:
    """Shape (processes,): the largest own component that recorded events can have.

    This assumes that the events without a vector ticked. A send is also recorded by its stamp.

    There is no limit for a process that has no vector, or whose end may be missing.
    """
    limit = np.full(len(trace.processes), -1, np.int64)
    np.maximum.at(limit, trace.process[present], own[present])
    for code, name in enumerate(trace.processes):
        if (
            limit[code] < 0
            or not trace.complete
            or trace.run.coverage.get(name, {}).get("end") is False
        ):
            limit[code] = NO_LIMIT
    untimed = np.bincount(trace.process[~present], minlength=len(limit))
    limit = np.where(limit < NO_LIMIT, limit + untimed, limit)
    return _with_unlogged_sends(trace, own, limit)


def _with_unlogged_sends(trace: Trace, own: Int64, limit: Int64) -> Int64:
    """Raises the limit of each process that leaves out sends to the last that a receive shows.

    Each component of a message's stamp is that of a send. If a process logs all the others, a stamp
    beyond its last event may just as well be wrong.
    """
    carried = trace.lists("carried.vclock")
    if carried is None:
        return limit
    receives = np.flatnonzero(carried.filled & trace.is_kind(Kind.RECEIVE))
    width = trace.components
    require_room(24 * len(receives) * width, len(receives), width, trace.path)
    stamps = as_matrix(carried, receives, width)
    last_stamped = stamps.max(axis=0, initial=0)

    raised = limit.copy()
    for code in np.flatnonzero(last_stamped > limit[:width]).tolist():
        logged = own[trace.is_kind(Kind.SEND) & (trace.process == code)]
        stamped = stamps[:, code]
        within_log = stamped[(stamped > 0) & (stamped <= limit[code])]
        omits_sends = not len(logged) or not isin(within_log, logged).all()
        if omits_sends and not trace.run.coverage.get(trace.processes[code], {}).get("all"):
            raised[code] = last_stamped[code]
    return raised


def _surely_known(
    trace: Trace, program: ProgramOrder, chain: Int64, impossible: NDArray[np.bool_], own: Int64
) -> Int64:
    """For each event of the chain, how many events of its process are known to all who know of it.

    Normally these are all events up to it. But a dropped earlier event may have the same own
    component, after a restart that reset the clock. Either could then be meant, so only the events
    up to the earlier one count.
    """
    counts: Int64 = program.index[chain] + 1
    left_out = np.flatnonzero(impossible)
    if not len(left_out):
        return counts
    _, code = factorize(own[np.concatenate([chain, left_out])])
    code = code * len(trace.processes) + trace.process[np.concatenate([chain, left_out])]
    earliest = np.full(int(code.max()) + 1, NO_LIMIT)
    np.minimum.at(earliest, code[len(chain) :], program.index[left_out] + 1)
    np.minimum(counts, earliest[code[: len(chain)]], out=counts)
    # Knowing an earlier event must not imply more than knowing a later one.
    at = trace.process[chain]
    for p in unique(trace.process[left_out]):
        is_own = at == p
        counts[is_own] = np.minimum.accumulate(counts[is_own][::-1])[::-1]
    return counts


def _edges(
    trace: Trace, program: ProgramOrder, joins: Int64, last_join: Int32, vectors: Int32
) -> tuple[Int64, Int64]:
    """The senders of each join after transitive reduction.

    It also stores Lamport timestamps in the vectors.
    """
    at = trace.process[joins]
    firsts = np.flatnonzero(np.diff(at, prepend=-1))
    # Each component that grew gives at most one edge.
    max_edges = np.count_nonzero(vectors[1:] > vectors[:-1]) + np.count_nonzero(vectors[firsts])
    sources = np.empty(max_edges, np.int64)
    starts = np.zeros(len(joins) + 1, np.int64)
    loops = kernels("order.recovery", work=vectors.size)
    count = loops.covering(vectors, at, last_join, program.rows, program.starts, sources, starts)
    # A join knows strictly more than every join before it, so its components have a larger sum.
    order = order_by(vectors[:, :-1].sum(axis=1, dtype=np.int64))
    loops.longest_chains(order, joins, at, program.index, last_join, sources, starts, vectors)
    return sources[:count].copy(), starts
