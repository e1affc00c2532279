"""Channels: what they did to messages, and what they must not do.

Cachin, Guerraoui & Rodrigues 2011, "Introduction to Reliable and Secure Distributed Programming",
section 2.4.
"""

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, duration, listed
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.gaps import (
    DeclaredWhole,
    earlier_receipts,
    logging_of,
    pair_codes,
    unless_idle,
    whole_run,
)
from tracekit.checks.rules.rows import Codes, RowView
from tracekit.checks.rules.rule import Finding, never, rule, together
from tracekit.execution import Execution
from tracekit.kernels.engine import kernels
from tracekit.order.messages.matching import NOBODY, Origin
from tracekit.results import Violation
from tracekit.trace.columns import AnyColumn, ListColumn
from tracekit.trace.schema import Kind
from tracekit.vocabulary import is_content
lazy from tracekit.checks.channel.strays import describe_strays

Fact = Callable[[int, int], Any]
"""Computes a fact from the rows of a message's receive and send."""


def messages_recorded(execution: Execution) -> bool:
    """Whether the trace has any send or receive."""
    return bool(execution.trace.is_kind(Kind.SEND, Kind.RECEIVE).any())


@immutable
class Receipts(Facts):
    """Receives, each with the row of its send."""

    send: Int64


class Channels(RowView):
    """The sends and receives of a run.

    The channel from p to q carries everything that p sends to q.
    """

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        self.declared_whole = execution.derive(DeclaredWhole)

    def missing(self, kind: Kind, rows: Int64) -> tuple[Bool, Statement | None]:
        """Which of these messages may have an unrecorded other end of this `kind`, and why."""
        nameless = whole_run(self.execution).messages.nameless[kind is Kind.RECEIVE]
        if self.messages.identified and len(nameless):
            return np.full(len(rows), True), Statement(
                Why.FIELD_MISSING, f"{len(nameless):,} {kind.label}s carry no message id"
            )
        process = np.asarray(self.peer[rows], np.int64)
        name = self.trace.get("name")
        names = np.full(len(rows), -1) if name is None else name.array[rows]
        return self.declared_whole.may_be_missing(kind, process, names)

    def channel(self, sender: Codes, receiver: Codes) -> Int64:
        """A code for each channel."""
        return sender.astype(np.int64) * len(self.trace.processes) + receiver

    def first_receipts(self) -> Receipts:
        """The first receipt at each process of every message that was sent only once."""
        messages = self.messages
        first = messages.send_of >= 0
        first[messages.repeated] = first[messages.uncertain] = False
        rows = np.flatnonzero(first)
        return Receipts(rows, messages.send_of[rows])

    def forbid(
        self,
        anomaly: str,
        rows: Int64,
        sentence: str,
        explained: Bool | bool = False,
        why: Statement | None = None,
        of: int = 0,
        **facts: Fact,
    ) -> Finding:
        """A rule that no message may break.

        Parameters
        ----------
        rows: the receives that break it, or the sends if the messages never arrived.
        sentence: the summary, with placeholders for the events ``{send}`` and ``{receive}``, the id
            ``{message}``, and the facts. For a fact such as ``delay_ns``, ``{delay}`` is the
            duration in words.
        explained, why: whether something that is not recorded may explain it, and what.
        of: how many messages were examined.
        facts: further numbers and names for the violation.
        """

        def describe(i: int) -> Violation:
            row = int(rows[i])
            send = int(self.messages.send_of[rows[i]])
            values = {name: value(row, send) for name, value in facts.items()}
            values |= {"message": self.messages.name(row)} if self.messages.identified else {}
            spans = {
                name[:-3]: duration(value) for name, value in values.items() if name.endswith("_ns")
            }
            text = sentence.format(
                receive=self.event(row), send=self.event(send), **values, **spans
            )
            return self.violation(anomaly, text, (send, row), values)

        return never(
            Facts(rows), describe, explained, why, examined=of or len(self.messages.receives)
        )


channel_rule = partial(rule, Channels, applies=messages_recorded, allows_for_missing=True)


@channel_rule("channel.delivery", "message", fields=("message", "peer"))
def delivery(c: Channels) -> Finding:
    """Every received message was sent, by the stated sender to the stated receiver, with the same
    contents.
    """
    messages = c.messages
    reliable = bool(c.trace.run.channels.get("reliable"))
    if not messages.identified:
        return _without_ids(c)
    sent = messages.receives[messages.send_of[messages.receives] >= 0]
    rules = [
        *no_creation(c),
        *right_ends(c, sent),
        *same_contents(c, sent),
        *(perfect_links(c) if reliable else ()),
    ]
    facts = _facts(c)
    strays = _name_strays(c)
    examined = (
        {"sent": facts["sent"], "received": facts["received"]}
        if facts["received"] or reliable
        else {}
    )
    return together(
        c,
        "message",
        *rules,
        by_unit=examined,
        facts=facts,
        remarkable=bool(strays),
        remark=strays or _remark(facts),
        method="message ids" + (", reliable channels declared" if reliable else ""),
    )


def no_creation(c: Channels) -> Iterator[Finding]:
    """FLL3: a message that is received was sent before."""
    messages = c.messages
    explained, why = c.missing(Kind.SEND, messages.orphans)
    yield c.forbid(
        "received-but-never-sent",
        messages.orphans,
        "{receive} received message {message}, which nobody sent.",
        explained,
        why and why.reworded(f"no send of its message is recorded, but {why}"),
    )
    received = len(messages.receives) + len(messages.nameless[1])
    for rows, doubt in (
        (messages.nameless[1], Statement(Why.FIELD_MISSING, "it carries no message id")),
        (
            messages.ambiguous,
            Statement(
                Why.AMBIGUOUS,
                "several processes sent that message id",
            ).with_step("include the sender's name in the id"),
        ),
    ):
        yield Finding(received - len(rows), undecided=rows, why=doubt)
    yield not_before_it_was_sent(c)


def not_before_it_was_sent(c: Channels) -> Finding:
    """There is no cycle of receives in which each waits for a send that follows another of them."""
    cycles = c.execution.happens_before.cycles

    def describe(i: int) -> Violation:
        receives = [int(row) for row in cycles[i] if c.trace.kind[row] == Kind.RECEIVE][::-1]
        sends = [int(c.messages.send_of[row]) for row in receives]
        names = [c.messages.name(row) for row in receives] if c.messages.identified else []
        which = f"Messages {listed(names)}" if names else f"{len(receives)} messages"
        each = "were each received before they were"
        if len(receives) == 1:
            which = f"Message {names[0]}" if names else "A message"
            each = "was received before it was"
        unordered = count(len(c.execution.happens_before.unordered), "event")
        sentence = (
            f"{which} {each} sent. Message ids, or the order of events within a process, "
            f"are recorded incorrectly. This leaves {unordered}, on this cycle or after it, "
            "unordered across processes."
        )
        rows = [row for pair in zip(sends, receives, strict=True) for row in pair]
        return c.violation("received-before-sent", sentence, rows, {"messages": ", ".join(names)})

    first = np.array([rows[0] for rows in cycles], np.int64)
    return never(Facts(first), describe)


def right_ends(c: Channels, receives: Int64) -> Iterator[Finding]:
    """A send's peer is its receiver, a receive's peer its sender."""
    if "peer" not in c.trace:
        return
    sends = c.messages.send_of[receives]
    process = c.trace.process
    addressed = c.peer[sends]
    claimed = c.peer[receives]
    peer = c.trace.columns["peer"]
    yield c.forbid(
        "wrong-receiver",
        receives[(addressed != -1) & (addressed != process[receives])],
        "{receive} received message {message}, which {send} had sent to {addressed_to}.",
        addressed_to=lambda row, send: peer.at(send),
    )
    yield c.forbid(
        "wrong-sender",
        receives[(claimed != -1) & (claimed != process[sends])],
        "{receive} received message {message} as if from {said_from}, but {send} sent it.",
        said_from=lambda row, send: peer.at(row),
    )


def same_contents(c: Channels, receives: Int64) -> Iterator[Finding]:
    """The contents of a message (`domain.message_*`) do not change in transit."""
    for name, column in c.trace.columns.items():
        if is_content(name):
            differ = receives[column.differs(receives, c.messages.send_of[receives])]
            yield _forbid_change(c, differ[~_another_copy(c, differ, column)], name, column)


def _forbid_change(c: Channels, rows: Int64, name: str, column: AnyColumn) -> Finding:
    return c.forbid(
        "contents-changed",
        rows,
        "Message {message} had {field} {sent} when {send} sent it, "
        "and {received} when {receive} received it.",
        field=lambda row, send: name,
        sent=lambda row, send: column.at(send),
        received=lambda row, send: column.at(row),
    )


def _another_copy(c: Channels, rows: Int64, column: AnyColumn) -> Bool:
    """Whether the message was sent repeatedly and a copy had, or may have had, the received value.

    List columns are not compared across copies.
    """
    again: Bool = isin(rows, c.messages.uncertain)
    if not again.any() or isinstance(column, ListColumn):
        return again
    identity = c.messages.identity
    sends = c.messages.sends
    _, value = factorize(column.array)
    pair = identity * (len(c.trace) + 1) + value
    equal = isin(pair[rows], pair[sends[column.filled[sends]]])
    unknown = isin(identity[rows], identity[sends[~column.filled[sends]]])
    return again & (equal | unknown)


def perfect_links(c: Channels) -> Iterator[Finding]:
    """PL2 and PL1: a reliable channel delivers each message at most once, and eventually."""
    messages = c.messages
    yield c.forbid(
        "delivered-twice",
        messages.repeated,
        "{receive} received message {message} again. "
        "Its channel is declared reliable, so each message must arrive exactly once.",
    )
    has_arrived, is_unclear = _follow_other_copies(c, messages.undelivered)
    lost = messages.undelivered[~has_arrived & ~is_unclear]
    if is_unclear.any():
        reason = "its send names no peer, so it may be a retry or a lost part of a multicast"
        unclear = messages.undelivered[is_unclear]
        yield Finding(0, undecided=unclear, why=Statement(Why.FIELD_MISSING, reason))
    explained: Bool | bool = True
    why: Statement | None = unless_idle("it may still have been in flight")
    if c.trace.run.quiescent:
        explained, why = c.missing(Kind.RECEIVE, lost)
    yield c.forbid(
        "never-delivered",
        lost,
        "Message {message}, sent at {receive}, never arrived. Its channel is declared reliable.",
        explained,
        why and why.reworded(f"no receipt of its message is recorded, but {why}"),
        of=len(messages.sends),
    )


def _follow_other_copies(c: Channels, sends: Int64) -> tuple[Bool, Bool]:
    """Returns which sends' messages have arrived after all, and for which that is unclear.

    A receive is matched to the first send of its message, so a retransmission never has one.
    """
    identity = c.messages.identity
    receives = c.messages.resent
    addressee = c.peer[sends].astype(np.int64)
    deliveries = pair_codes(identity[receives], c.trace.process[receives].astype(np.int64))
    reached_addressee = isin(pair_codes(identity[sends], addressee), deliveries)

    # Without an addressee, only a receipt for every send shows that nobody was missed.
    reached_someone = (addressee == NOBODY) & isin(identity[sends], identity[receives])
    if not reached_someone.any():
        return reached_addressee, reached_someone
    sent = np.bincount(identity[c.messages.sends])
    received = np.bincount(identity[receives], minlength=len(sent))
    reached_all = reached_someone & (received >= sent)[identity[sends]]
    return reached_addressee | reached_all, reached_someone & ~reached_all


def _without_ids(c: Channels) -> Finding:
    """Checks what channels declared FIFO and reliable cannot have done, without message ids."""
    messages = c.messages
    rules = []
    if messages.origin is Origin.MATCHED:
        rules = [not_before_it_was_sent(c)]
        if not messages.doubtful:
            rules.append(_no_surplus_receives(c))

    communication = int(c.trace.is_kind(Kind.SEND, Kind.RECEIVE).sum())
    sentence = f"{communication:,} sends and receives carry no message id (column message)"
    reason = Statement(Why.FIELD_MISSING, sentence, optional=True)
    return together(c, "message", *rules, examined=0, reasons=(reason,))


def _no_surplus_receives(c: Channels) -> Finding:
    """A reliable channel delivers no more messages than were sent on it."""
    is_receive = c.trace.kind == Kind.RECEIVE
    surplus = np.flatnonzero(is_receive & (c.peer >= 0) & (c.messages.send_of < 0))
    explained, _ = c.missing(Kind.SEND, surplus)
    return c.forbid(
        "received-but-never-sent",
        surplus[~explained],
        "{receive} received a message from {sender}, but everything that {sender} "
        "sent to {receiver} had already arrived.",
        sender=lambda row, send: c.trace.processes[c.peer[row]],
        receiver=lambda row, send: c.process(row),
    )


def _facts(c: Channels) -> dict[str, int]:
    messages = c.messages
    dropped = messages.identity[c.trace.named("fault.drop")]
    lost = int(isin(messages.identity[messages.undelivered], dropped).sum()) if len(dropped) else 0
    return {
        "sent": len(messages.sends),
        "received": len(messages.receives),
        "received again": len(messages.repeated),
        "undelivered": len(messages.undelivered),
        **({"of these, recorded as lost": lost} if lost else {}),
    }


def _name_strays(c: Channels) -> str:
    """Names the lost and doubled messages of a described log, unless its faults explain them."""
    trace = c.trace
    if (
        not logging_of(trace).has_templates
        or trace.whole is not trace
        or not len(c.messages.receives)
    ):
        return ""
    if trace.is_kind(Kind.FAULT).any():
        return ""
    return describe_strays(c.messages)


def _remark(facts: Mapping[str, int]) -> str:
    lost = facts.get("of these, recorded as lost", 0)
    again = facts["received again"]
    counts = (
        (lost, "lost"),
        (facts["undelivered"] - lost, "lost or in flight"),
        (again, "received again"),
    )
    return ", ".join(f"{count(number, 'message')} {what}" for number, what in counts if number)


def _fifo_declared(execution: Execution) -> bool:
    return bool(execution.trace.run.channels.get("fifo"))


@channel_rule(
    "channel.fifo",
    "message",
    method="first receipts by channel",
    fields=("message", "peer"),
    measured=True,
    declared=_fifo_declared,
    declaration="assume.channels.fifo = true",
)
def fifo(c: Channels) -> Finding:
    """Messages from one process to another are received in the order in which they were sent."""
    has_receives = len(c.messages.receives) or len(whole_run(c.execution).messages.receives)
    if c.messages.origin is Origin.MATCHED or not has_receives:
        text = "messages carry no ids (column message), so reordering cannot be detected"
        return Finding(0, reasons=(Statement(Why.FIELD_MISSING, text),))

    receipts = c.first_receipts()
    index = c.execution.program_order.index
    process = c.trace.process
    if not c.execution.program_order.in_file_order:
        receipts = receipts[order_by(index[receipts.at])]
    channels, channel = factorize(c.channel(process[receipts.send], process[receipts.at]))

    # The kernel finds each channel's last message, and for each receipt one that overtook it.
    last = np.full(len(channels), -1)
    before = np.full(len(receipts), -1)
    sent = index[receipts.send]
    kernels("order.channels", work=len(receipts)).overtaken(channel, sent, last, before)
    late = np.flatnonzero(before >= 0)
    facts = {
        "received in their channel's order": len(receipts) - len(late),
        "overtaken": len(late),
        "channels": len(channels),
        "channels with overtaking": len(unique(channel[late])),
        "left out, sent several times": len(c.messages.uncertain),
    }
    remark = f"{count(len(late), 'message')} overtaken" if len(late) else ""
    if not _fifo_declared(c.execution):
        return Finding(len(receipts), facts=facts, remark=remark, remarkable=False)

    lost = _passed_by_later_ones(c, channels, sent[last])
    facts["lost"] = lost
    if lost:
        separator = ", " if remark else ""
        remark += f"{separator}{lost:,} lost (later ones arrived)"
    late_rows = receipts.at[late]
    late = late[order_by(c.execution.happens_before.lamport(late_rows), late_rows)]

    def describe(i: int) -> Violation:
        return _overtaken(c, receipts[late[i]], receipts[before[late[i]]])

    earlier = c.execution.derive(earlier_receipts)
    nothing_examined = Statement(
        Why.NOTHING_EXAMINED, "every received message was sent more than once, or none was received"
    )
    return never(
        receipts[late],
        describe,
        bool(earlier),
        earlier and earlier.reworded(f"it may also have been received earlier, because {earlier}"),
        examined=len(receipts),
        facts=facts,
        remark=remark,
        remarkable=bool(lost),
        reasons=() if len(receipts) else (nothing_examined,),
    )


def _passed_by_later_ones(c: Channels, channels: Int64, last_sent: Int64) -> int:
    """How many messages never arrived although a later one on their channel did."""
    sends = c.messages.undelivered[c.peer[c.messages.undelivered] >= 0]
    channel = c.channel(c.trace.process[sends], c.peer[sends])
    at = np.minimum(np.searchsorted(channels, channel), len(channels) - 1)
    if not len(channels):
        return 0
    return int(
        ((channels[at] == channel) & (c.execution.program_order.index[sends] < last_sent[at])).sum()
    )


def _overtaken(c: Channels, late: Receipts, by: Receipts) -> Violation:
    first, second, before, after = (int(row) for row in (late.send, by.send, by.at, late.at))
    sender = c.process(first)
    receiver = c.process(after)
    name = c.messages.name
    return c.violation(
        "overtaken",
        f"{receiver} received message {name(before)} before message {name(after)}, "
        f"but {sender} had sent {name(after)} first. Their channel is declared FIFO.",
        (first, second, before, after),
        {"sender": sender, "receiver": receiver, "overtaken": name(after), "by": name(before)},
    )
