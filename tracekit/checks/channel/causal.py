"""``channel.causal-order``: point-to-point messages are received in causal order.

Schiper, Eggli & Sandoz 1989, "A New Algorithm to Implement Causal Ordering".
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, difference, factorize, order_by
from tracekit.base.statements import Statement, Why
from tracekit.checks.channel.rules import Channels, channel_rule
from tracekit.checks.rules.causal_order import Deliveries, find_awaited
from tracekit.checks.rules.gaps import earlier_receipts
from tracekit.checks.rules.rule import Finding, never, together
from tracekit.execution import Execution
from tracekit.order.happens_before import HappensBefore
from tracekit.order.messages.multicasts import find_copies
from tracekit.results import Violation
from tracekit.trace.building.vectors import own_components
from tracekit.trace.schema import Kind


def _is_declared(execution: Execution) -> bool:
    return bool(execution.trace.run.channels.get("causal"))


@channel_rule(
    "channel.causal-order",
    "message",
    fields=("message", "peer"),
    measured=True,
    decides=_is_declared,
    on_request=True,
)
def causal_order(c: Channels) -> Finding:
    """If one message was sent causally before another to the same process, that process receives it
    first.
    """
    if not (c.messages.identified or (c.messages.send_of >= 0).any()):
        sentence = (
            "messages carry no ids (column message) or timestamps (carried.vclock), "
            "so their order cannot be checked"
        )
        return Finding(0, reasons=(Statement(Why.FIELD_MISSING, sentence),))

    order = HappensBefore.of_messages(c.trace, c.execution.program_order, c.messages)
    rows, unclear = _first_receipts(c, order)
    sends = _first_of_multicast(c)[c.messages.send_of[rows]]
    receipts = Deliveries(
        rows, sends, c.trace.process[rows].astype(np.int64), order.program.index[rows]
    )
    awaited = find_awaited(order, receipts, receipts)
    early = np.flatnonzero(awaited >= 0)
    early = early[order_by(order.lamport(rows[early]), rows[early])]

    def describe(i: int) -> Violation:
        return _describe(c, order, receipts[early[i]], receipts[awaited[early[i]]])

    earlier = c.execution.derive(earlier_receipts)
    why = earlier and earlier.reworded(
        f"the earlier message may also have been received before it, because {earlier}"
    )
    examined = _count_comparable(receipts)
    overtaking = never(receipts[early], describe, bool(earlier), why, examined=examined)
    unknown = Statement(Why.EVENTS_MISSING, "its send is not recorded, or several sends fit it")
    return together(
        c,
        "message",
        overtaking,
        Finding(examined, undecided=unclear, why=unknown),
        examined=overtaking.examined,
        method="first receipts against the causal past of their sends",
    )


def _first_receipts(c: Channels, order: HappensBefore) -> tuple[Int64, Int64]:
    """The rows of each message's first receipt at each process.

    It also returns the rows of the receives that cannot be judged.
    """
    send_of = c.messages.send_of
    receives = np.flatnonzero(c.trace.is_kind(Kind.RECEIVE))
    unclear = np.concatenate(
        [receives[send_of[receives] < 0], c.messages.uncertain, order.unordered]
    )
    rows = difference(receives, unclear)
    rows = rows[order_by(order.program.index[rows])]
    first = np.unique(combine_codes(send_of[rows], c.trace.process[rows]), return_index=True)[1]
    return np.sort(rows[first]), difference(receives, rows)


def _count_comparable(receipts: Deliveries) -> int:
    """A process's only message cannot be out of order."""
    receiver = factorize(receipts.receiver)[1]
    return int(np.count_nonzero(np.bincount(receiver)[receiver] > 1))


def _first_of_multicast(c: Channels) -> Int64:
    """Shape (n,): each row itself, except for sends that continue a multicast.

    Those took place with its first.
    """
    program = c.execution.program_order
    rows = program.rows[1:]
    before = program.rows[:-1]
    is_next = (c.trace.process[rows] == c.trace.process[before]) & (
        c.trace.seq[rows] == c.trace.seq[before] + 1
    )
    is_same = is_next & _have_same_mark(c, rows, before)
    copies, firsts = find_copies(c.trace, rows[is_same], before[is_same])
    first = np.arange(len(c.trace))
    first[copies] = firsts
    return first


def _have_same_mark(c: Channels, rows: Int64, others: Int64) -> Bool:
    """Whether each row has the same message id or timestamp as its counterpart."""
    marks = [c.messages.identity + 1, own_components(c.trace)]
    lamport = c.trace.get("lamport")
    if lamport is not None:
        marks.append(np.where(lamport.filled, lamport.array, 0))
    is_same: Bool = np.logical_or.reduce(
        [(mark[rows] == mark[others]) & (mark[rows] > 0) for mark in marks]
    )
    return is_same


def _describe(c: Channels, order: HappensBefore, early: Deliveries, late: Deliveries) -> Violation:
    def name(receipt: Deliveries) -> str:
        if c.messages.identified:
            return f"message {c.messages.name(int(receipt.at))}"
        return f"the message sent at {c.event(int(c.messages.send_of[receipt.at]))}"

    receiver = c.process(int(early.at))
    first = c.process(int(late.send))
    second = c.process(int(early.send))
    if first == second:
        why = f"{first} had sent {name(late)} first"
    else:
        why = f"{second} sent {name(early)} causally after {first} had sent {name(late)}"

    chain = order.path(int(late.send), int(early.send)).tolist()
    sends = c.messages.send_of[[late.at, early.at]].tolist()
    violation = c.violation(
        "received-before-its-cause",
        f"{receiver} received {name(early)} before {name(late)}, but {why}. "
        "Messages must be received in causal order.",
        dict.fromkeys([*chain, *sends, int(early.at), int(late.at)]),
        {"receiver": receiver, "overtaken": name(late), "by": name(early)},
    )
    return replace(violation, rivals=(c.event(int(early.at)),))
