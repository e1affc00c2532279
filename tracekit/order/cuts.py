"""Cuts: global states of an execution, given as how many events each process has executed.

A cut is consistent if it contains everything that happened before each of its events (Chandy and
Lamport, "Distributed Snapshots", TOCS 1985; Mattern, "Virtual Time and Global States of Distributed
Systems", 1989). The consistent cuts form a lattice, so every cut has a largest consistent one below
it and a smallest one above it.
"""

# A snapshot or a set of checkpoints describes a possible state only if its cut is consistent:
#
#     A: a1 | a2          a2 sends a message, and b2 receives it. The cut (1, 2) has b2 but not
#     B: b1   b2 |        a2, so it shows the receipt of a message that was never sent.
#
# An event's vector timestamp counts the events of each process in its past. That of b2 is (2, 2),
# which exceeds the cut. It is enough to check each process's last event in the cut, because its
# past includes the pasts of the earlier ones.
#
# There are two repairs. `smallest_above` adds the missing past, which gives (2, 2). `largest_below`
# undoes each receive that depends on an event outside the cut, which gives (1, 1). No consistent
# cut within the original can contain such a receive, so nothing is undone needlessly.
# `rollback_line` does the same, but can only go back to checkpoints. That may undo further sends,
# so it repeats until the cut is consistent.
#
# A message that is unrecorded or unmatched is missing from the order. So an inconsistent cut really
# is inconsistent, but one that seems consistent may be undecided. `Cut.doubtful` and `unjoined` say
# when.
#
# Start with `Cut.consistent`. Events are identified by their row in the trace. In costs, p counts
# processes, r receives and c checkpoints.

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64, isin, mask_of, order_by, union
from tracekit.base.statements import Statement, Why
from tracekit.errors import TracekitError
from tracekit.kernels.engine import kernels
from tracekit.order.happens_before import Edges, HappensBefore
from tracekit.trace.schema import Kind


@dataclass(frozen=True, eq=False)
class Cut:
    """The first `counts[p]` events of each process p.

    Attributes
    ----------
    counts: int64, shape (processes,). Fault events are outside happens-before, so including them
        changes nothing.

    Raises
    ------
    ValueError: if a count is negative or exceeds the number of the process's events, or if a
        process name is unknown.
    """

    order: HappensBefore
    counts: Int64

    def __post_init__(self) -> None:
        sizes = np.diff(self.order.program.starts)
        if self.counts.shape != sizes.shape or ((self.counts < 0) | (self.counts > sizes)).any():
            raise ValueError(
                f"a cut needs one count per process, from 0 to {sizes.tolist()}, "
                f"but got {self.counts.tolist()}"
            )

    def __repr__(self) -> str:
        return f"<Cut {dict(zip(self.order.trace.processes, self.counts.tolist(), strict=True))}>"

    @classmethod
    def of(cls, order: HappensBefore, counts: Mapping[str, int] | Sequence[int] | Int64) -> Cut:
        """The cut with these counts, given in the trace's order of processes or by name.

        A missing name means 0.
        """
        if isinstance(counts, Mapping):
            _require_known(order, counts)
            counts = [counts.get(name, 0) for name in order.trace.processes]
        return cls(order, np.array(counts, np.int64))

    @classmethod
    def whole(cls, order: HappensBefore) -> Cut:
        """The cut that contains every recorded event."""
        return cls(order, np.diff(order.program.starts))

    @classmethod
    def past(cls, order: HappensBefore, rows: Any) -> Cut:
        """The smallest consistent cut that contains these events. O(rows x processes)."""
        return cls(order, order.frontiers(rows).max(axis=0, initial=0))

    def __contains__(self, row: int | str) -> bool:
        row = self.order.trace.row(row)
        return bool(self.order.program.index[row] < self.counts[self.order.trace.process[row]])

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, Cut)
            and self.order is other.order
            and bool((self.counts == other.counts).all())
        )

    def __hash__(self) -> int:
        return hash(tuple(self.counts.tolist()))

    def __le__(self, other: Cut) -> bool:
        return bool((self.counts <= other.counts).all())

    @property
    def last(self) -> Int64:
        """The row of each process's last event in the cut, for the processes that have one."""
        some = np.flatnonzero(self.counts)
        rows: Int64 = self.order.program.rows[
            self.order.program.starts[some] + self.counts[some] - 1
        ]
        return rows

    @cached_property
    def consistent(self) -> bool:
        """Whether the cut contains the past of all its events. O(p^2). Raises if undecided."""
        return self.is_consistent()

    def is_consistent(self, *, unknown: bool | None = None) -> bool:
        """The same, or `unknown` if `doubtful` events leave it undecided."""
        if (self._needed > self.counts).any():
            return False
        if not len(self.doubtful):
            return True
        if unknown is None:
            raise TracekitError(
                "TK325",
                f"the cut has {self.order.trace.event(self.doubtful[0])}, whose past is unknown",
                help="log message ids or vector clocks, or call is_consistent(unknown=False)",
            )
        return unknown

    @cached_property
    def doubtful(self) -> Int64:
        """The rows in the cut whose past is unknown, such as receives without a known send."""
        rows = union(self.order.unordered, self.order.unlinked)
        inside: Int64 = rows[self._includes(rows)]
        return inside

    @property
    def _needed(self) -> Int64:
        """Shape (processes,): how many events of each process the cut's events depend on."""
        last = self.last
        last = last[self.order.trace.kind[last] != Kind.FAULT]
        needed: Int64 = self.order.frontiers(last).max(axis=0, initial=0)
        return needed

    @property
    def offending(self) -> Edges:
        """The messages sent outside the cut and received inside.

        O(edges).
        """
        edges = self.order.edges()
        return _select_edges(edges, ~self._includes(edges.sources) & self._includes(edges.targets))

    @property
    def in_flight(self) -> Edges:
        """The messages sent inside the cut and received outside, once per receiver.

        O(edges). See also `undelivered`.

        A message that one process receives twice is in flight only until its first receipt.
        """
        edges = self.order.edges()
        flying = self._includes(edges.sources) & ~self._includes(edges.targets)
        if self.order.recovered is None:
            again = mask_of(self.order.messages.repeated, len(self.order.trace))
            flying &= ~again[edges.targets]
        return _select_edges(edges, flying)

    @property
    def undelivered(self) -> Int64:
        """The rows of sends in the cut that were never received.

        They were lost or are still in flight.
        """
        if self.order.recovered is None:
            rows = self.order.messages.undelivered
        else:
            rows = np.empty(0, np.int64)
        inside: Int64 = rows[self._includes(rows)]
        return inside

    def channels(self) -> Mapping[tuple[str, str], int]:
        """The number of messages in flight on each (sender, receiver) channel that has any."""
        names = self.order.trace.processes
        process = self.order.trace.process
        edges = self.in_flight
        ends = zip(process[edges.sources].tolist(), process[edges.targets].tolist(), strict=True)
        return {(names[a], names[b]): count for (a, b), count in sorted(Counter(ends).items())}

    def largest_below(self) -> Cut:
        """The largest consistent cut within this one.

        O(p^2 log r), plus O(p log r) for each step back.
        """
        return self._roll_back(np.empty(0, np.int64), np.zeros(len(self.counts) + 1, np.int64))

    def smallest_above(self) -> Cut:
        """The smallest consistent cut that contains this one. O(p^2)."""
        return Cut(self.order, np.maximum(self.counts, self._needed))

    def _roll_back(self, stops: Int64, stop_starts: Int64) -> Cut:
        """Returns the largest consistent cut within this one in which each count is a stop or 0.

        stops: the counts that each process may go back to, ascending. If empty, any count will do.
        stop_starts: where each process begins in `stops`.
        """
        order = self.order
        counts = self.counts.copy()
        place = order.program.index[order.receives]
        kernels("order.cuts", work=len(order.receives) + len(counts) ** 2).rollback(
            order.vectors, order.starts, order.ordered, place, stops, stop_starts, counts
        )
        return Cut(order, counts)

    def _includes(self, rows: Int64) -> NDArray[np.bool_]:
        inside: NDArray[np.bool_] = (
            self.order.program.index[rows] < self.counts[self.order.trace.process[rows]]
        )
        return inside


def _require_known(order: HappensBefore, names: Iterable[str]) -> None:
    unknown = sorted(set(names) - set(order.trace.processes))
    if unknown:
        raise ValueError(
            f"there is no process named {', '.join(unknown)}; "
            f"the processes are {', '.join(order.trace.processes)}"
        )


def _select_edges(edges: Edges, chosen: NDArray[np.bool_]) -> Edges:
    return Edges(edges.sources[chosen], edges.targets[chosen], edges.origin[chosen])


@dataclass(frozen=True)
class RolledBack:
    """How far one process has to roll back.

    Attributes
    ----------
    checkpoint: the row of the checkpoint that it restarts from. None means its initial state, or no
        rollback if `events` is 0.
    checkpoints: how many later checkpoints it discards.
    events: how many events are undone.
    """

    process: str
    checkpoint: int | None
    checkpoints: int
    events: int


def rollback_line(
    order: HappensBefore,
    checkpoints: Int64 | Iterable[int | str],
    failed: Sequence[str] | None = None,
) -> tuple[Cut, tuple[RolledBack, ...]]:
    """The recovery line, and each process's rollback.

    The recovery line is the latest consistent cut that processes can return to.

    A failed process goes back at least to its last checkpoint. The others keep their state unless
    they received a message whose send was undone. Rollbacks can cascade down to the initial state,
    which is the domino effect (Randell 1975; Elnozahy, Alvisi, Wang and Johnson, "A Survey of
    Rollback-Recovery Protocols in Message-Passing Systems", ACM Computing Surveys 2002).
    O(c log c + p^2 log r), plus O(p log r) for each step back.

    Parameters
    ----------
    checkpoints: the events after which a process's state was saved.
    failed: the names of the processes that lost their state; None for all.

    Raises
    ------
    ValueError: if a process name is unknown.
    """
    _require_known(order, failed or ())
    program = order.program
    owner = order.trace.process
    checkpoints = order.trace.rows(checkpoints)
    checkpoints = checkpoints[order_by(owner[checkpoints], program.index[checkpoints])]
    saved = program.index[checkpoints] + 1
    sizes = np.diff(program.starts)

    # A process can stop at its checkpoints and, unless it failed, where it is now.
    stops: list[int] = []
    starts = [0]
    present = sizes.copy()
    for process, size in enumerate(sizes.tolist()):
        own_stops = saved[owner[checkpoints] == process].tolist()
        if failed is None or order.trace.processes[process] in failed:
            present[process] = own_stops[-1] if own_stops else 0
        elif size not in own_stops:
            own_stops.append(size)
        stops += own_stops
        starts.append(len(stops))
    if not stops:
        # Stop at the initial states. An empty list would allow stopping anywhere.
        stops = [0]
        starts = [0, *([1] * len(sizes))]
    line = Cut(order, present)._roll_back(np.array(stops, np.int64), np.array(starts, np.int64))
    return line, tuple(
        _measure_rollback(order, line, p, saved, checkpoints) for p in range(len(sizes))
    )


def _measure_rollback(
    order: HappensBefore, line: Cut, p: int, saved: Int64, checkpoints: Int64
) -> RolledBack:
    """Returns what process p loses by going back to the recovery line.

    saved: for each checkpoint, how many events of its process it covers.
    """
    is_own = order.trace.process[checkpoints] == p
    count = int(line.counts[p])
    places = saved[is_own]
    undone = int(order.program.starts[p + 1] - order.program.starts[p]) - count
    at = np.flatnonzero(places == count)
    row = int(checkpoints[is_own][at[-1]]) if undone and len(at) else None
    return RolledBack(order.trace.processes[p], row, int((places > count).sum()), undone)


def unjoined(order: HappensBefore, cut: Cut | None = None) -> str:
    """Why an unmatched message may make a cut inconsistent; empty if none can. O(n).

    Without a cut, it says why an unmatched message may link any two events.
    """
    trace = order.trace
    messages = order.messages
    if order.recovered is not None:
        return ""  # Vector clocks already give the whole past of each event.
    if lost := trace.set_aside.describe_losses():
        return Statement(Why.EVENTS_MISSING, f"{lost}, which may have recorded a message")

    # A cut is inconsistent if an event inside it received what an event outside it sent.
    if cut is None:
        inside = outside = np.ones(len(trace), np.bool_)
    else:
        inside = order.program.index < cut.counts[trace.process]
        outside = ~inside

    def name_first(rows: Int64) -> str:
        return trace.event(int(rows[0]))

    gaps = order.program.gaps(trace)
    gaps_inside = gaps[inside[gaps]]
    if len(gaps_inside):
        return Statement(
            Why.EVENTS_MISSING,
            f"events before {name_first(gaps_inside)} are not recorded (a gap in seq), "
            "and one may have received a message",
        )

    is_matched = messages.send_of >= 0
    receives = np.flatnonzero((trace.kind == Kind.RECEIVE) & ~is_matched & inside)
    if len(receives) and len(gaps):
        return Statement(
            Why.EVENTS_MISSING,
            f"the message that {name_first(receives)} received may have been sent before "
            f"{name_first(gaps)}, where events are not recorded",
        )

    is_unreceived = (trace.kind == Kind.SEND) & outside
    if order.undeduced is None:  # A deduced send may also fit the receives that are left.
        is_unreceived[messages.send_of[is_matched]] = False
    sends = np.flatnonzero(is_unreceived)
    if len(receives) and len(sends):
        return Statement(
            Why.ORDER_UNKNOWN,
            f"{name_first(receives)} may have received the message that {name_first(sends)} sent: "
            f"{len(receives):,} such receives and {len(sends):,} such sends could not be matched",
        )

    # A resent message is matched to its first send, but the copy that arrived may be a later one.
    uncertain = messages.uncertain[inside[messages.uncertain]]
    sent_outside = messages.identity[messages.sends[outside[messages.sends]]]
    of_resent = uncertain[isin(messages.identity[uncertain], sent_outside)]
    if len(of_resent):
        why = f"{name_first(of_resent)} may have received a later copy of its message"
        return Statement(Why.AMBIGUOUS, why)
    return ""
