"""Checks recorded Lamport timestamps (``clock.lamport``).

If an event happens before another, it must have the smaller timestamp. That is the Clock Condition
of Lamport 1978, "Time, clocks, and the ordering of events in a distributed system". It follows if
timestamps grow along each process (C1), and from each send to its receive (C2)::

    A: 1   2 sends m
    B: 1   2 receives m   3     breaks C2: the receive needs at least 3

So each event is compared with only two others. The kernel `lamport_errors` has those comparisons,
and `LamportClocks.judge` applies it. The rest of this file asks what the recording shows if
messages have no ids: the timestamp that a receive says it got, an order by vector clocks
(`along_recovered_edges`), or the sends that a receive can belong to (`unmatched`).
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int8, Int64, isin
from tracekit.base.threads import parallel_map, slices
from tracekit.base.words import count
from tracekit.checks.channel.rules import Channels
from tracekit.checks.clock.convention import MIN_EVIDENCE, Convention
from tracekit.checks.clock.logical import (
    NOT_AFTER_SEND,
    STOOD_STILL,
    Account,
    CountingClocks,
    Errors,
    errors_of,
    link_to_falls,
    merge_systematic,
)
from tracekit.checks.clock.runs import judge_each_run
from tracekit.checks.clock.unpaired import count_sends
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.rule import Finding, never, rule
from tracekit.execution import Execution
from tracekit.kernels.engine import kernels
from tracekit.order.messages.candidates import Candidates
from tracekit.order.messages.matching import NOBODY, Origin
from tracekit.results import Violation
from tracekit.trace.schema import Kind


class LamportClocks(CountingClocks):
    """Recorded Lamport timestamps."""

    name = "lamport"

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        column = self.trace.get("lamport")
        assert column is not None, "asked only where they are recorded"
        self.clock = column.array
        self.zero = column.filled & (column.array == 0)
        self.link(column.filled)
        self.convention = Convention.of(
            self.ticks(self.messages.send_of), self.whole, self.unless_complete
        )

    def judge(self) -> Errors:
        """Compares each event with the previous one at its process, and with its send. O(n)."""
        codes = self._compare_with_causes()

        # The rows of one line or one multicast may share a tick.
        codes[self.copies[codes[self.copies] != NOT_AFTER_SEND]] = 0
        self._compare_with_carried(codes)
        return self._find_root_causes(codes)

    def _compare_with_causes(self) -> Int8:
        """Returns each event's error under C1 and C2, or 0."""
        timed = self.timed
        send_of = self.messages.send_of
        codes = np.zeros(len(self.trace), np.int8)
        loops = kernels("order.clocks", work=len(self.trace))
        columns = (
            self.ticks_as,
            self.convention.must,
            self.clock,
            timed.present,
            timed.before,
            timed.restarted,
        )
        parallel_map(
            lambda rows: loops.lamport_errors(*columns, send_of, rows.start, rows.stop, codes),
            slices(len(codes)),
        )
        return codes

    def _compare_with_carried(self, codes: Int8) -> None:
        """Adds the errors under C2 of receives that record the timestamp of their message."""
        behind = self.carrying[self.clock[self.carrying] <= self.brought(self.carrying)]
        codes[behind[isin(codes[behind], (0, STOOD_STILL))]] = NOT_AFTER_SEND

    def _find_root_causes(self, codes: Int8) -> Errors:
        """Links each error to the fall of a clock that explains it, and merges repeated ones."""
        rows = np.flatnonzero(codes)
        send = self.messages.send_of[rows]
        errors = errors_of(rows, codes[rows].astype(np.int64))
        errors = link_to_falls(errors, self.timed.before[rows], send)

        # A process that is always off by the same amount has one bug.
        is_behind = errors.code == NOT_AFTER_SEND
        shortfall = self.brought(rows) - self.clock[rows]
        by_receiver = (is_behind, self.trace.process[rows], shortfall)
        by_sender = (is_behind & (send >= 0), self.trace.process[send], shortfall)
        return merge_systematic(errors, by_receiver, by_sender)

    def brought(self, rows: Int64) -> Int64:
        """The timestamp of the message that each event received, or -1.

        It is taken from the message's send or its receive.
        """
        send = self.messages.send_of[rows]
        brought = np.where((send >= 0) & self.timed.present[send], self.clock[send], -1)
        if len(self.carrying) and (carried := self.trace.get("carried.lamport")) is not None:
            brought = np.where(
                isin(rows, self.carrying), np.maximum(brought, carried.array[rows]), brought
            )
        return brought

    @property
    def compared(self) -> bool:
        """Whether some timestamp has a predecessor or a message that it could contradict."""
        return super().compared or len(self.carrying) > 0

    def text(self, row: int) -> str:
        """What an event did, with its timestamp."""
        return f"{super().text(row)}, lamport {self.clock[row]}"

    def account(self, row: int, code: int, component: int) -> Account:
        """Describes one error."""
        merges = code == NOT_AFTER_SEND
        cause = int(self.messages.send_of[row] if merges else self.timed.before[row])
        brought = int(self.brought(np.array([row]))[0])
        if merges and (cause < 0 or not self.timed.present[cause] or self.clock[cause] != brought):
            facts = {"recorded": int(self.clock[row]), "expected": f"at least {brought + 1}"}
            sentence = (
                f"{self.should_be(row, 'Lamport time', *facts.values())} Its message carried "
                f"{brought}."
            )
            return Account(sentence, [], facts)
        must_advance = merges or bool(self.convention.may[self.ticks_as[row]])
        smallest = int(self.clock[cause]) + int(must_advance)
        return self.not_greater(row, cause, "Lamport", lambda r: int(self.clock[r]), smallest)


@rule(
    LamportClocks,
    "clock.lamport",
    "event",
    fields=("lamport", "carried.lamport", "message"),
    allows_for_missing=True,
    applies=LamportClocks.recorded,
)
def lamport(clocks: LamportClocks) -> Finding:
    """Recorded Lamport timestamps grow along each process and across each message."""
    return judge_each_run(clocks, _judge)


def _judge(clocks: LamportClocks) -> Finding:
    others = [unmatched(clocks), along_recovered_edges(clocks)]
    if not any(len(other.broken) for other in others):
        others.append(count_sends(clocks, lambda rows, _: clocks.clock[rows] - 1, NOT_AFTER_SEND))
    return clocks.finding(*others)


def along_recovered_edges(clocks: LamportClocks) -> Finding:
    """Checks that an event is stamped later than those that its vector shows it to follow.

    This must hold even without message ids.
    """
    order = clocks.execution.happens_before
    if order.recovered is None:
        return Finding(0)
    edges = order.edges()
    clock = clocks.clock
    present = clocks.timed.present
    stamped = present[edges.sources] & present[edges.targets]
    early = (
        stamped
        & (clock[edges.targets] <= clock[edges.sources])
        & ~isin(edges.targets, clocks.errors.at)
    )
    rows, first = np.unique(edges.targets[early], return_index=True)

    def describe(i: int) -> Violation:
        row = int(rows[i])
        cause = int(edges.sources[early][first[i]])
        account = clocks.not_greater(
            row, cause, "Lamport", lambda r: int(clock[r]), int(clock[cause]) + 1
        )
        sentence = (
            f"{clocks.should_be(row, 'Lamport time', *account.facts.values())} Its vector clock "
            f"shows that it follows {clocks.event(cause)}, which has {clock[cause]}."
        )
        return clocks.report(NOT_AFTER_SEND, replace(account, sentence=sentence), row, 0)

    return never(Facts(rows), describe, examined=int(stamped.sum()))


def unmatched(clocks: LamportClocks) -> Finding:
    """Judges receives that nothing matches with a send. O(n log n).

    No id, vector, carried timestamp or declared channel matches them.

    Whichever send it was, at least one candidate must have an earlier timestamp.
    """
    execution = clocks.execution
    trace = clocks.trace
    messages = clocks.messages
    joined = messages.identified or (
        messages.origin is Origin.MATCHED and bool((messages.send_of >= 0).any())
    )
    present = clocks.timed.present.copy()
    present[clocks.carrying] = False
    stamped = (trace.kind == Kind.RECEIVE) & present
    if joined or execution.happens_before.recovered is not None or not stamped.any():
        return Finding(0)

    candidates = Candidates.of(trace, clocks.clock, present)
    counts, narrowed = _narrow(clocks, candidates)
    none = (candidates.addressed > 0) & (candidates.earlier == 0)
    one = int((counts == 1).sum())
    several = int((counts > 1).sum())
    facts = {
        "receives": len(counts),
        "that no recorded send fits by its ends": int((candidates.addressed == 0).sum()),
        "with no possible send by their timestamps": int(none.sum()),
        "with one possible send": one,
        "with several possible sends": several,
        "narrowed by the exact amounts of the clocks": int(narrowed.sum()),
    }
    rows = candidates.receives[none]
    rows = rows[~isin(rows, clocks.errors.at)]
    explained, why = execution.derive(Channels).missing(Kind.SEND, rows)
    if why:
        why = why.reworded(
            f"its timestamp is not greater than that of any matching send, but {why}"
        )
    return never(
        Facts(rows),
        lambda i: _violation(clocks, int(rows[i])),
        explained,
        why,
        examined=len(counts),
        facts={name: number for name, number in facts.items() if number},
        remark=(
            f"{count(len(counts), 'receive')} without ids: {one:,} with one possible send, "
            f"{several:,} with several"
        ),
    )


def _violation(clocks: LamportClocks, row: int) -> Violation:
    clock = clocks.clock
    fitting = _fitting_sends(clocks, row)
    first = int(fitting[np.argmin(clock[fitting])])
    if len(fitting) > 1:
        which = f"each of the {len(fitting):,} possible sends"
    else:
        which = "the only possible send"
    account = clocks.not_greater(
        row, first, "Lamport", lambda r: int(clock[r]), int(clock[first]) + 1
    )
    sentence = (
        f"{clocks.should_be(row, 'Lamport time', *account.facts.values())} It must be greater than "
        f"that of its send, but {which} has at least {clock[first]} ({clocks.event(first)})."
    )
    return clocks.report(NOT_AFTER_SEND, replace(account, sentence=sentence), row, 0)


def _narrow(clocks: LamportClocks, candidates: Candidates) -> tuple[Int64, Bool]:
    """How many sends each receive can belong to, and where the exact clock values narrowed that.

    If clocks count by one, a receive that jumps further took its timestamp from a send stamped
    exactly one less. That is used only if nothing contradicts it: no other event jumps, and every
    receive that jumps has such a send.
    """
    known = clocks.timed.next
    step = clocks.clock - clocks.clock[clocks.timed.before]
    others = known & (clocks.ticks_as != Kind.RECEIVE)
    jumps = (known & (step > 1))[candidates.receives]
    by_one = int(others.sum()) >= MIN_EVIDENCE and bool((step[others] <= 1).all())
    if not by_one or (candidates.exact[jumps & (candidates.addressed > 0)] == 0).any():
        jumps[:] = False
    return np.where(jumps, candidates.exact, candidates.earlier), jumps & (
        candidates.exact < candidates.earlier
    )


def _fitting_sends(clocks: LamportClocks, row: int) -> Int64:
    """The rows of the sends whose recorded sender and receiver fit a receive. O(n)."""
    trace = clocks.trace
    peer = clocks.peer
    fits: Bool = (trace.kind == Kind.SEND) & ((peer == NOBODY) | (peer == trace.process[row]))
    if peer[row] != NOBODY:
        fits &= trace.process == peer[row]
    return np.flatnonzero(fits)
