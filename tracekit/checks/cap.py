"""What clients got while the network was partitioned: no responses, or stale ones.

Gilbert & Lynch 2002: an available service responds to every request that a working server receives,
a consistent one is linearizable, and under a partition no service is both.
"""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.consistency.session_history import applies as reads_and_writes
from tracekit.checks.consistency.staleness.measure import staleness_of
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.fields import has_text
from tracekit.checks.rules.rule import Finding, rule
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.trace.schema import Kind

PARTITIONS = (
    "fault.partition",
    "fault.one-way-partition",
    "fault.flapping-partition",
    "start-partition",
)
HEALED = ("fault.heal", "stop-partition")
"""The names of fault events. Those without a dot are Jepsen's."""

REFUSABLE = frozenset(
    {"cas", "acquire", "lock", "try-lock", "release", "unlock", "dequeue", "pop", "poll", "remove"}
)
"""Operations for which failure is a legitimate result. Any other fails only if a server refuses
it."""

TIMEOUT_FACTOR = 10
"""A request counts as unanswered after waiting this many times the median latency."""

MAX_LISTED = 10
"""The most partitions, and operations per side, that are listed individually."""


@immutable
class Splits(Facts):
    """Partitions, each lasting until it heals or another begins.

    `begin` and `end` are times. `until` is the position of the event that ends the partition, or
    -1.
    """

    begin: Int64
    end: Int64
    until: Int64


@immutable
class Requests(Facts):
    """Operations that were requested from one side of a partition, first at `at`.

    Attributes
    ----------
    split, side: the partition, and which of its groups. `side` is -1 if it is not recorded whom the
        client asked.
    """

    operation: Int64
    split: Int64
    side: Int64


class Partitions(Timeline):
    """Partitions, and what clients asked of each side."""

    @cached_property
    def time(self) -> Int64:
        """Shape (n,): the time of every event on the clients' real-time clock; -1 if unknown."""
        column = self.execution.operations.real_time.column
        return self.rows if column is None else self.numbers(column)

    @cached_property
    def splits(self) -> Splits:
        """The partitions, in time order."""
        begins = self.named(*PARTITIONS)
        at = np.flatnonzero((begins | self.named(*HEALED)) & (self.time >= 0))
        at = at[order_by(self.time[at], self.rows[at])]
        after = concat(at[1:], -1)[: len(at)]
        last = int(self.time.max(initial=0))
        splits = Splits(at, self.time[at], np.where(after >= 0, self.time[after], last), after)
        return splits[begins[at] & (splits.end > splits.begin)]

    def groups_of(self, split: int) -> Sequence[Sequence[str]]:
        """The processes on each side; empty if they are not recorded."""
        groups = self.trace.lists("fault.groups")
        texts = None if groups is None else groups.at(int(self.rows[self.splits.at[split]]))
        return [str(text).split() for text in texts or ()]

    @cached_property
    def side(self) -> Int64:
        """Shape (splits, names): the side that each process was on; -1 if neither."""
        side = np.full((len(self.splits), len(self.names)), -1)
        for split in range(len(self.splits)):
            for number, group in enumerate(self.groups_of(split)):
                side[split, [self.codes[name] for name in group if name in self.codes]] = number
        return side

    def split_at(self, time: Int64) -> Int64:
        """The partition in effect at each of these times; -1 if none."""
        split = np.searchsorted(self.splits.begin, time, side="right") - 1
        return np.where((split >= 0) & (time < concat(self.splits.end, 0)[split]), split, -1)

    # Operations, indexed like those of the execution

    @cached_property
    def invoked(self) -> Int64:
        """Shape (m,): the position at which each operation begins."""
        return self.positions[self.execution.operations.row]

    @cached_property
    def ended(self) -> Int64:
        """Shape (m,): the position at which each operation ends; -1 if it does not."""
        completion = self.execution.operations.completion
        return np.where(completion >= 0, self.positions[completion], -1)

    @cached_property
    def response(self) -> Int64:
        """Shape (m,): the last message that the client received in each operation; -1 if none."""
        received = np.flatnonzero(self.kind(Kind.RECEIVE))
        last = concat(received, -1)[np.searchsorted(received, self.ended) - 1]
        return np.where((last > self.invoked) & (last < self.ended), last, -1)

    @cached_property
    def responder(self) -> Int64:
        """Shape (m,): who sent the response; -1 if unknown."""
        return np.where(self.response >= 0, self.peer[self.response], -1)

    @cached_property
    def responded_at(self) -> Int64:
        """Shape (m,): when the response was sent, or else when the operation ended; -1 if never."""
        sent = np.where(
            self.response >= 0, self.execution.messages.send_of[self.rows[self.response]], -1
        )
        return np.where(
            self.ended < 0, -1, self.time[np.where(sent >= 0, self.positions[sent], self.ended)]
        )

    @cached_property
    def arrived(self) -> Int64:
        """Shape (n,): when the message sent at each position arrived, or if unknown, was sent."""
        arrived = self.time.copy()
        send_of = self.execution.messages.send_of[self.rows]
        received = np.flatnonzero(send_of >= 0)
        received = received[order_by(-self.time[received])]  # The first copy counts.
        arrived[self.positions[send_of[received]]] = self.time[received]
        return arrived

    @cached_property
    def requests(self) -> Requests:
        """The requests during partitions.

        These are the messages that arrived, or the operations if their client records no messages.
        """
        operations = self.execution.operations
        order = np.argsort(self.invoked)
        client = isin(np.arange(len(self.names)), operations.process)
        lost = (
            isin(self.rows, self.execution.messages.undelivered)
            & concat(self._receives, False)[self.peer]
        )
        sent = np.flatnonzero(self.kind(Kind.SEND) & client[self.process] & ~lost)
        operation_of = concat(order, -1)[np.searchsorted(self.invoked[order], sent) - 1]
        sent, operation_of = (
            part[(operation_of >= 0) & self._within(sent, operation_of)]
            for part in (sent, operation_of)
        )
        split = self.split_at(self.arrived[sent])
        asked = Requests(
            sent,
            operation_of,
            split,
            self.side[split, self.peer[sent]] if len(self.splits) else split,
        )

        # A client that is on one side reaches no other. One that records no messages may have asked
        # anyone.
        split = self.split_at(self.time[self.invoked])
        own = self.side[split, operations.process] if len(self.splits) else split
        silent = ~self.shows(self.kind(Kind.SEND))[operations.process]
        begun = Requests(self.invoked, np.arange(len(operations)), split, own)[
            (split >= 0) & (silent | (own >= 0))
        ]
        requests = begun + asked[(asked.split >= 0) & (asked.side >= 0)]
        return requests.first("operation", "split", "side") if len(requests) else requests

    @cached_property
    def _receives(self) -> Bool:
        """Shape (names,): processes that record what they receive."""
        return self.shows(self.kind(Kind.RECEIVE))

    def _within(self, at: Int64, operation: Int64) -> Bool:
        """Whether each event lies within its operation, at the same process."""
        same: Bool = self.process[at] == self.process[self.invoked[operation]]
        return same & ((self.ended[operation] < 0) | (at < self.ended[operation]))

    @cached_property
    def refused(self) -> Bool:
        """Shape (m,): operations that a server refused."""
        operations = self.execution.operations
        may_fail = has_text(operations.f, len(operations), lambda call: call in REFUSABLE)
        refused: Bool = (operations.outcome == Outcome.FAIL) & ~may_fail
        return refused

    @cached_property
    def unanswered(self) -> tuple[Bool, Bool]:
        """Shape (requests,): which requests their side did not answer during the partition.

        It also returns which requests are still open.

        An open request was waiting when the partition ended, but not for long enough to mean
        anything.
        """
        asked = self.requests
        by = self.responder[self.requests.operation]
        timed_out = self.execution.operations.outcome[asked.operation] == Outcome.INFO
        ended = self.ended[asked.operation]
        heals = self.splits.end[asked.split]
        end = np.where(timed_out, self.time[ended], self.responded_at[asked.operation])
        end = np.where(ended >= 0, end, heals)
        here = (by < 0) | (asked.side < 0) | (self.side[asked.split, by] == asked.side)
        answered = here & ~timed_out & (end <= heals)
        waited = np.minimum(end, heals) - self.arrived[asked.at]
        gave_up = timed_out & (ended >= 0) & (end <= heals)
        without = np.where(
            answered, self.refused[asked.operation], gave_up | (waited > self.timeout)
        )
        return without, ~answered & ~without & (end >= heals)

    @cached_property
    def timeout(self) -> int:
        """How long a request may wait before it counts as unanswered, on the clock of `time`."""
        done = (self.execution.operations.outcome != Outcome.INFO) & (self.ended >= 0)
        took = (self.time[self.ended] - self.time[self.invoked])[done]
        unpartitioned = self.split_at(self.time[self.invoked])[done] < 0
        usual = took[unpartitioned] if unpartitioned.any() else took
        return TIMEOUT_FACTOR * int(np.median(usual)) if len(usual) else 0

    @cached_property
    def stale(self) -> Requests | None:
        """Stale reads, each with the first partition between the missed write and the read, or -1.

        None if the operations are not reads and writes, or if clocks do not order them.
        """
        real_time = self.execution.operations.real_time
        if not reads_and_writes(self.execution) or real_time.skew_ns is None:
            return None
        staleness = self.execution.derive(staleness_of)
        entries = staleness.reads[staleness.stale]
        operation = staleness.history.sessions.operation[entries].astype(np.int64)
        written = staleness.done[staleness.replaced_by[staleness.stale]]
        read = staleness.start[entries]
        split = np.searchsorted(self.splits.end, written)
        split = np.where(
            concat(self.splits.begin, np.iinfo(np.int64).max)[split] <= read, split, -1
        )
        by = np.where(
            self.response[operation] >= 0,
            self.responder[operation],
            self.process[self.invoked[operation]],
        )
        if len(self.splits):
            side = np.where((by >= 0) & (split >= 0), self.side[split, by], -1)
        else:
            side = split
        return Requests(self.ended[operation], operation, split, side)


def _partitioned(execution: Execution) -> bool:
    """Whether clients worked on a system whose network was partitioned."""
    trace = execution.trace
    return bool(trace.named(*PARTITIONS).any() and trace.is_kind(Kind.INVOKE, Kind.OK).any())


@rule(
    Partitions,
    "theory.cap",
    "partition",
    applies=_partitioned,
    measured=True,
    allows_for_missing=True,
    fields=("f", "value", "peer", "message"),
    method="requests and stale reads on each side",
)
def cap(p: Partitions) -> Finding:
    """What a partition cost the clients in availability or freshness (measured, never a
    failure).
    """
    if not len(p.splits):
        why = Statement(
            Why.FIELD_MISSING,
            "the partitions have no timestamps on the clients' clock",
            step="log when each partition begins and ends, by that clock",
        )
        return Finding(0, reasons=(why,))

    asked = p.requests
    stale = p.stale
    without, waiting = (asked[which] for which in p.unanswered)
    behind = None if stale is None else stale[stale.split >= 0]
    facts = {
        "partitions": len(p.splits),
        "requests": len(asked),
        "unanswered": len(without),
        "waiting": len(waiting),
        "stale_reads": None if behind is None else len(behind),
        "stale_reads_without_partition": None if stale is None else int((stale.split < 0).sum()),
        "given_up": _given_up(without, behind),
        "longest": [_describe_split(p, split, without, behind) for split in _longest(p)],
    }
    remark = _remark(p, without, len(waiting), behind)
    return Finding(len(p.splits), facts=facts, remark=remark, remarkable=bool(facts["given_up"]))


def _given_up(without: Requests, behind: Requests | None) -> list[str]:
    given_up = []
    if len(without):
        given_up.append("availability")
    if behind is not None and len(behind):
        given_up.append("consistency")
    return given_up


def _longest(p: Partitions) -> list[int]:
    longest: list[int] = order_by(p.splits.begin - p.splits.end)[:MAX_LISTED].tolist()
    return sorted(longest)


def _describe_split(
    p: Partitions, split: int, without: Requests, behind: Requests | None
) -> Mapping[str, Any]:
    """The facts about one partition, for each side."""
    splits = p.splits
    groups = p.groups_of(split)
    sides = range(len(groups)) if groups else [-1]

    def on(requests: Requests, side: int) -> Requests:
        return p.in_file_order(requests[(requests.split == split) & (requests.side == side)])

    def events(requests: Requests, side: int) -> list[str]:
        return [p.event(at) for at in on(requests, side).at[:MAX_LISTED]]

    def describe_side(side: int) -> dict[str, Any]:
        return {
            "processes": list(groups[side]) if groups else None,
            "requests": len(on(p.requests, side)),
            "unanswered": len(on(without, side)),
            "first_unanswered": events(without, side),
            "stale_reads": None if behind is None else len(on(behind, side)),
            "first_stale_reads": None if behind is None else events(behind, side),
        }

    healed_at = splits.until[split]
    return {
        "from": p.event(splits.at[split]),
        "to": p.event(healed_at) if healed_at >= 0 else None,
        "lasted": int(splits.end[split] - splits.begin[split]),
        "sides": [describe_side(side) for side in sides],
    }


def _remark(p: Partitions, without: Requests, waiting: int, behind: Requests | None) -> str:
    """Summarizes the result.

    An example is ``during 2 partitions, 31 of 90 requests got no response (first: c1:45)``.
    """
    asked = len(p.requests)
    first = f" (first: {p.event(p.in_file_order(without).at[0])})" if len(without) else ""
    answers = f"{len(without):,} of {count(asked, 'request')} got no response{first}"
    if not len(without):
        if asked != 1:
            answers = f"{asked:,} of {asked:,} requests got a response"
        else:
            answers = "the only request got a response"
    if waiting and not len(without):
        answers = f"{waiting:,} of {count(asked, 'request')} had no response yet when the run ended"
    if not asked:
        answers = "no requests were made"
    if behind is None:
        reads = " (staleness could not be measured)"
    elif len(behind):
        stale = f"{count(len(behind), 'read')} {'was' if len(behind) == 1 else 'were'} stale"
        reads = f" and {stale} (first: {p.event(p.in_file_order(behind).at[0])})"
    else:
        if p.execution.derive(staleness_of).rules_out_stale_reads:
            reads = " and no reads were stale"
        else:
            reads = ""
    lost = _given_up(without, behind)
    ends = f", so the system gave up {listed(lost)}" if lost else ""
    return f"during {count(len(p.splits), 'partition')}, {answers}{reads}{ends}"
