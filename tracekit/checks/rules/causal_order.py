r"""Causal delivery: a process delivers a message only after those that were sent in its causal
past.

Birman, Schiper & Stephenson 1991, "Lightweight Causal and Atomic Group Multicast". Here a asks a
question, and b sends a reply that reaches c first::

    a   question ------------------------.
           \                              \
    b       deliver -- reply               \
                          \                 \
    c                      deliver reply --- deliver question

What a message follows is a prefix of each sender's messages. So it is enough to know, for each
receiver and each such prefix, the last delivery in it.
"""

import numpy as np

from tracekit.base.arrays import Int64, running_argmax, split_by_label
from tracekit.base.immutable import immutable
from tracekit.checks.rules.facts import Facts
from tracekit.order.happens_before import HappensBefore

NEVER = 1 << 62
"""The position of a delivery that is not recorded."""


@immutable
class Deliveries(Facts):
    """Messages at one of their receivers.

    `at` is the row of the delivery, or -1 if none is recorded.

    Attributes
    ----------
    send: the row of the event that sent it.
    receiver: the process.
    position: when the receiver had it, in the receiver's program order; `NEVER` if it did not.
    """

    send: Int64
    receiver: Int64
    position: Int64


def find_awaited(order: HappensBefore, deliveries: Deliveries, due: Deliveries) -> Int64:
    """For each delivery, an entry of `due` that it should have waited for, or -1.

    O(d p log d) for p senders.

    That is a message for the same receiver, which was sent causally earlier but has a later
    position.
    """
    awaited = np.full(len(deliveries), -1)
    process = order.trace.process
    index = order.program.index
    due_by_receiver = split_by_label(due.receiver, process[due.send], index[due.send])
    for receiver, own in split_by_label(deliveries.receiver).items():
        expected = due_by_receiver.get(receiver, own[:0])
        sends = deliveries.send[own]
        known = order.frontiers(sends)
        known[np.arange(len(own)), process[sends]] -= 1  # A message does not wait for itself.
        for sender, messages in split_by_label(process[due.send[expected]]).items():
            messages = expected[messages]
            earlier = np.searchsorted(index[due.send[messages]], known[:, sender])
            last = messages[running_argmax(due.position[messages])][earlier - 1]
            is_early = (earlier > 0) & (due.position[last] > deliveries.position[own])
            awaited[own[is_early]] = last[is_early]
    return awaited
