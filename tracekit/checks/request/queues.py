"""Finds the producers' spans whose message no consumer took, or one service took repeatedly."""

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin, unique
from tracekit.base.words import listed
from tracekit.checks.request.requests import Requests
from tracekit.order.spans import SpanKind, combined

MESSAGE_IDS = ("messaging.message.id", "messaging.message_id")
DELIVERY = (
    "span.service", "span.name", *MESSAGE_IDS, "messaging.destination.name", "messaging.operation",
    "messaging.operation.type", "messaging.consumer.group.name", "messaging.kafka.consumer.group",
    "messaging.destination.subscription.name", "messaging.destination.partition.id",
    "messaging.kafka.offset", "messaging.kafka.message.offset",
)  # fmt: skip
"""Consumers that differ in one of these are different subscribers or steps, or take different
messages of a batch."""
MAX_CONSUMERS = 3


class Queues:
    """What became of the producers' messages. All attributes are spans.

    Attributes
    ----------
    lost: the producers without a consumer, although others of their name have one.
    untraced: the other producers without a consumer. Their consumers may record no spans.
    doubled: the producers whose message the same kind of consumer took more than once.
    """

    def __init__(self, requests: Requests) -> None:
        self.requests = r = requests
        self._span_key = combined(
            *(r.codes(name, np.arange(len(r.trace))) for name in ("span.trace", "span.id")),
            r.trace.process.astype(np.int64),
        )
        messages = r.execution.messages
        receives = np.flatnonzero(messages.send_of >= 0)
        sender = self._spans_of(messages.send_of[receives])
        receiver = self._spans_of(receives)

        is_open = r.family.unconsumed(sender[sender >= 0]) & ~r.failed & ~self._is_taken_by_id()
        is_sent = isin(np.arange(len(r.begin)), self._spans_of(messages.undelivered))
        self.lost = np.flatnonzero(is_open & is_sent)
        self.untraced = np.flatnonzero(is_open & ~is_sent)

        is_queued = (sender >= 0) & (r.family.kind[sender] == SpanKind.PRODUCER)
        is_queued &= (receiver >= 0) & (r.family.kind[receiver] == SpanKind.CONSUMER)
        is_queued &= ~self._is_batch()[sender] | (self._codes(MESSAGE_IDS[0])[receiver] >= 0)
        sender = sender[is_queued]
        receiver = receiver[is_queued]
        present = [name for name in DELIVERY if name in r.trace]
        delivery = combined(sender, *(self._codes(name)[receiver] for name in present))
        _, delivery = factorize(delivery)
        is_repeated = np.bincount(delivery)[delivery] > 1
        self._producers = sender[is_repeated]
        self._consumers = receiver[is_repeated]
        self.doubled = unique(self._producers)

    def _spans_of(self, rows: Int64) -> Int64:
        """Returns the span that each event belongs to, or -1."""
        begin = self.requests.begin
        span = np.full(self._span_key.max() + 1, -1)
        span[self._span_key[begin]] = np.arange(len(begin))
        spans: Int64 = span[self._span_key[rows]]
        return spans

    def _codes(self, name: str) -> Int64:
        """Returns a code for each span's value of an attribute, or -1."""
        column = self.requests.column(name)
        if column is None:
            return np.full(len(self.requests.begin), -1)
        return np.where(column.filled, np.unique(column.array, return_inverse=True)[1], -1)

    def _is_batch(self) -> Bool:
        return self._codes("messaging.batch.message_count") >= 0

    def _is_taken_by_id(self) -> Bool:
        """Which spans have a consumer's message id. That consumer may have lost its context."""
        is_consumer = self.requests.family.kind == SpanKind.CONSUMER
        is_taken = np.zeros(len(is_consumer), np.bool_)
        for ids in map(self._codes, MESSAGE_IDS):
            is_taken |= (ids >= 0) & isin(ids, ids[is_consumer])
        return is_taken

    def name(self, producer: int) -> str:
        """Names a message by its id, or else by its trace."""
        ids = (self.requests.text(name, producer) for name in MESSAGE_IDS)
        return next(filter(None, ids), f"trace {self.requests.text('span.trace', producer)}")

    def name_with_sender(self, producer: int) -> str:
        """Returns ``ord-7 from shop:14``."""
        return f"{self.name(producer)} from {self.requests.locate(producer)}"

    def name_with_consumers(self, producer: int) -> str:
        """Returns ``ord-7 at worker/1:4 (pod-b) and worker/2:8 (pod-a)``."""
        consumers = self._consumers[self._producers == producer].tolist()
        places = [self.requests.locate(span) for span in consumers[:MAX_CONSUMERS]]
        if len(consumers) > MAX_CONSUMERS:
            places.append(f"{len(consumers) - MAX_CONSUMERS:,} more")
        return f"{self.name(producer)} at {listed(places)}"
