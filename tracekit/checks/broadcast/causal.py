"""``broadcast.causal-order``: broadcasts are delivered in causal order.

Hadzilacos & Toueg 1994, "A modular approach to fault-tolerant broadcasts and related problems".
Only broadcasts and deliveries make one message depend on another. A message that has arrived but is
still held back causes nothing.
"""

from dataclasses import replace
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.statements import Link, Statement, Why
from tracekit.checks.broadcast.rules import Broadcasts, MessageEvents
from tracekit.checks.rules import witness
from tracekit.checks.rules.causal_order import NEVER, Deliveries, find_awaited
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.rule import Finding, never, rule, together
from tracekit.order.happens_before import SAME_PROCESS, HappensBefore
from tracekit.order.messages.matching import Messages, Origin
from tracekit.results import Violation


class CausalPast:
    """The first deliveries of a run, and the order that they create between its broadcasts.

    Attributes
    ----------
    sends: the rows of the broadcasts whose message no other broadcast has, in ascending order.
    deliveries: each process's first delivery of each of those messages.
    unclear: the positions of the other first deliveries, and of those on a cycle.
    """

    def __init__(self, b: Broadcasts) -> None:
        self.view = b
        self.positions = b.positions
        broadcasts = _named(b.broadcast)
        delivered = _named(b.delivered)
        broadcasts = broadcasts[np.bincount(broadcasts.message)[broadcasts.message] == 1]
        first = replace(delivered, incarnation=b.process[delivered.at]).first(
            "incarnation", "message"
        )
        case, source = first.join(broadcasts, "message")
        at = b.rows[first.at[case]]
        send = b.rows[broadcasts.at[source]]
        program = b.execution.program_order
        send_of = np.full(len(b.rows), -1)
        none = np.empty(0, np.int64)
        send_of[at] = send
        messages = Messages(
            trace=b.trace,
            send_of=send_of,
            identity=np.full(len(b.rows), -1),
            ambiguous=none,
            resent=none,
            origin=Origin.MATCHED,
        )
        self.order = HappensBefore.of_messages(b.trace, program, messages)
        self.sends = np.sort(b.rows[broadcasts.at])
        deliveries = Deliveries(at, send, b.trace.process[at].astype(np.int64), program.index[at])
        self.deliveries = deliveries[~isin(at, self.order.unordered)]
        self.unclear = np.sort(first.at[~isin(b.rows[first.at], self.deliveries.at)])

    def undelivered(self) -> Deliveries:
        """The broadcasts that a process did not deliver.

        Its own count only if it records delivering some of them.
        """
        receivers = unique(self.deliveries.receiver)
        is_missing = np.ones((len(receivers), len(self.sends)), np.bool_)
        delivered_by = np.searchsorted(receivers, self.deliveries.receiver)
        is_missing[delivered_by, np.searchsorted(self.sends, self.deliveries.send)] = False
        is_own = self.order.trace.process[self.sends] == receivers[:, None]
        delivers_own = (is_own & ~is_missing).any(axis=1, keepdims=True)
        is_missing &= delivers_own | ~is_own
        receiver, send = np.nonzero(is_missing)
        return Deliveries(
            np.full(len(send), -1), self.sends[send], receivers[receiver], np.full(len(send), NEVER)
        )

    def in_one_incarnation(self, rows: Int64, others: Int64) -> Bool:
        """Whether no crash or restart lies between each of some rows and its counterpart."""
        incarnation = self.view.incarnation
        is_same: Bool = incarnation[self.positions[rows]] == incarnation[self.positions[others]]
        return is_same

    def describe(self, early: Deliveries, late: Deliveries) -> Violation:
        """The violation of a delivery that did not wait for another."""
        b = self.view
        chain = self.order.path(int(late.send), int(early.send))
        delivery, send, cause = self.positions[[early.at, early.send, late.send]]
        receiver = b.name(delivery)
        sender = b.name(send)
        message = b.message(send)
        awaited = b.message(cause)
        if len(chain) == 2:
            why = f"{sender} had broadcast {awaited} first"
        elif len(chain) == 3:
            why = f"{sender} had delivered {awaited} when it broadcast {message}"
        else:
            why = f"{awaited} had led to the broadcast of {message} by {sender}"

        is_skipped = bool(late.at < 0)
        what = f"without having delivered {awaited}" if is_skipped else f"before {awaited}"
        rows = [*chain.tolist(), int(early.at), *([] if is_skipped else [int(late.at)])]
        facts = {"process": receiver, "messages": [message, awaited]}
        links = [(*pair, self._link(*pair)) for pair in pairwise(rows)]
        violation = witness.violation(
            b.execution,
            "delivered-without-its-cause" if is_skipped else "delivered-before-its-cause",
            f"{receiver} delivered {message} {what}, but {why}. "
            "Messages must be delivered in causal order.",
            [(row, b.execution.text(row)) for row in rows],
            facts=facts,
            ties=links,
            moment=b.picture(self.positions[rows].tolist(), facts),
        )
        return replace(violation, rivals=() if is_skipped else (b.event(delivery),))

    def _link(self, first: int, second: int) -> Statement:
        process = self.order.trace.process
        if process[first] == process[second]:
            return SAME_PROCESS
        return Statement(Link.MESSAGE, f"broadcast {self.view.message(self.positions[first])}")


def _named(events: MessageEvents) -> MessageEvents:
    return events[events.message >= 0]


@rule(
    Broadcasts,
    "broadcast.causal-order",
    "delivery",
    "broadcast.message",
    measured=True,
    on_request=True,
    method="deliveries against the causal past of their broadcasts",
)
def causal_order(b: Broadcasts) -> Finding:
    """A process delivers a message only after it has delivered all that were broadcast causally
    before it.
    """
    past = CausalPast(b)
    deliveries = past.deliveries
    undelivered = past.undelivered()
    deliveries = deliveries[order_by(past.order.lamport(deliveries.at), deliveries.at)]
    due = deliveries + undelivered

    # Two recorded deliveries prove more than an absent one, so they are preferred.
    reordered = find_awaited(past.order, deliveries, deliveries)
    skipped = find_awaited(past.order, deliveries, due)
    awaited = np.where(reordered >= 0, reordered, skipped)
    early = deliveries[awaited >= 0]
    late = due[awaited[awaited >= 0]]
    is_certain = (late.at >= 0) & past.in_one_incarnation(early.at, late.at)
    is_whole = b.records(b.named("broadcast.deliver"))[early.receiver]

    examined = _count_dependent(past)
    why = Statement(
        Why.EVENTS_MISSING,
        "it depends on a message whose earlier delivery there may not be recorded",
    )
    unknown = Statement(
        Why.EVENTS_MISSING, "no unique broadcast of its message is recorded before it"
    )
    cases = Facts(past.positions[early.at])
    explained = ~(is_certain | is_whole)
    in_order = never(
        cases,
        lambda i: past.describe(early[i], late[i]),
        explained,
        why,
        certain=is_certain,
        examined=examined,
    )
    unclear = Finding(examined, undecided=past.unclear, why=unknown)
    return together(b, "delivery", in_order, unclear, examined=in_order.examined)


def _count_dependent(past: CausalPast) -> int:
    """How many deliveries had to wait for another message.

    No other one could have broken the rule.
    """
    process = past.order.trace.process
    order = past.order
    sends = past.sends[order_by(order.program.index[past.sends])]
    is_independent = order.last_receive[sends] < 0
    is_first = isin(np.arange(len(sends)), np.unique(process[sends], return_index=True)[1])
    return int(np.count_nonzero(~isin(past.deliveries.send, sends[is_independent & is_first])))
