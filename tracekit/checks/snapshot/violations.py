"""Helpers that state a rule about the channels of a snapshot and describe its violations."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Literal

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import listed_few
from tracekit.checks.rules.answers import answer, unless
from tracekit.checks.rules.rule import Finding, every
from tracekit.checks.snapshot.amounts import Amounts
from tracekit.checks.snapshot.reading import EVENTS, Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED, Messages, Notes, Pairs
from tracekit.results import Violation

Subject = Literal["channel", "sender", "receiver", "snapshot"]
"""What a violation is about: a channel, the process at one of its ends, or the snapshot as a
whole."""


@immutable
class Describer:
    """Describes the broken cases of a rule.

    It can also name a case's snapshot, which is much cheaper.
    """

    describe: Callable[[Any], Violation]
    snapshot_of: Callable[[Any], Any]

    def __call__(self, case: Any) -> Violation:
        """Describes one case."""
        return self.describe(case)


def forbid(
    s: Snapshots,
    c: Notes,
    anomaly: str,
    sentence: str,
    shown: str,
    broken: Bool | Pairs,
    *,
    absent: str = "",
    doubt: Bool | bool = False,
    why: Statement | None = None,
    certain: bool = True,
    names: Callable[[int], Sequence[str]] | None = None,
    subject: Subject = "channel",
    by_loss: bool = False,
    amounts: Mapping[str, Int64] | None = None,
) -> Finding:
    """A rule that no channel from p to q may break.

    Parameters
    ----------
    sentence: the summary, with placeholders for ``{p}``, ``{q}``, the ``{messages}`` and the
        snapshot ``{s}``.
    shown: the witness, as names of columns of `c`; ``sent`` and ``received`` are the ends of the
        first message. The rule is broken at the last one.
    broken: which channels break the rule, or the pairs of a channel and a message that do.
    absent: the column of an event that had to happen. If it is absent, it may only be unrecorded.
    doubt, why: where something else that is not recorded may explain the violation, and what.
    certain: whether no missing event could explain it, apart from the absent one and receipts of
        the messages.
    names: the names of the messages by channel number, if `broken` does not give them.
    subject: what the violation's facts name.
    by_loss: a message breaks the rule by never arriving, so its receipt may only be unrecorded.
    amounts: further placeholders, each with an amount for every channel.
    """
    channel, message = broken if isinstance(broken, tuple) else (np.flatnonzero(broken), None)

    def mask_of(channels: Int64) -> Bool:
        return isin(np.arange(len(c)), channels)

    # Find where an unrecorded event may explain the violation.
    missing = np.full(len(c), False)
    if by_loss and message is not None:
        received = s.computation.received[message] < UNRECORDED
        missing = ~mask_of(channel[received])
        has_known_loss = mask_of(channel[isin(message, s.lost)])
        unseen = mask_of(channel) & missing & ~has_known_loss
        if unseen.any():
            doubt = doubt | unseen
            why = Statement(Why.EVENTS_MISSING, "a receipt that was not recorded may explain it")
    if absent:
        missing = c.columns[absent] == UNRECORDED
        why = Statement(
            Why.EVENTS_MISSING, f"a {EVENTS[absent].name} that was not recorded may explain it"
        )
        if EVENTS[absent].name not in s.trace.whole.names:
            why = why.reworded(f"no process logs a {EVENTS[absent].name}")
        doubt = missing & ~s.records_sort(absent)[c.columns[EVENTS[absent].by]]

    def describe(i: int) -> Violation:
        chosen = s.computation[message[channel == i] if message is not None else []]
        positions = {**c[[i]].columns, "sent": chosen.at[:1], "received": chosen.received[:1]}
        events = np.concatenate([positions[column] for column in shown.split()])
        messages = names(i) if names else _names_or_sends(s, chosen)
        line = ""
        if absent and missing[i]:
            line = EVENTS[absent].line
        elif by_loss and len(chosen) == 1 and chosen.received[0] == UNRECORDED:
            line = "{q} receives {messages} from {p}"
        words = {
            name: s.execution.derive(Amounts).show(values[i])
            for name, values in (amounts or {}).items()
        }
        return describe_violation(
            s, anomaly, c[[i]], subject, sentence, events, messages, line, **words
        )

    answers = answer(~mask_of(channel))
    return every(
        c,
        unless(doubt, answers),
        Describer(describe, c.snapshot.take),
        why,
        certain=~missing & certain,
    )


def _names_or_sends(s: Snapshots, messages: Messages) -> list[str]:
    """The name of each message. One that has none is named after its send, or else its receive."""
    names = s.names_of(messages).to_pylist()
    return [name or s.event(at) for name, at in zip(names, messages.at, strict=True)]


def describe_violation(
    s: Snapshots,
    anomaly: str,
    of: Notes,
    subject: Subject,
    sentence: str,
    positions: Int64,
    messages: Sequence[str] = (),
    missing: str = "",
    **words: Any,
) -> Violation:
    """Describes a violation by one channel or process; see `forbid`.

    `words` fills further placeholders.

    missing: see `Timeline.violation`. It has the same placeholders as the sentence.
    """
    snapshot = snapshot_name(s, of.snapshot[0])
    p = s.names[of.sender[0]]
    q = s.names[of.receiver[0]]
    facts: dict[str, Any] = {"snapshot": snapshot}
    if subject == "channel":
        facts |= {"sender": p, "receiver": q}
    elif subject != "snapshot":
        facts["process"] = q if subject == "receiver" else p
    if messages:
        facts["messages"] = list(messages)
    they = "it was" if len(messages) == 1 else "they were"
    words |= {"p": p, "q": q, "s": snapshot, "messages": name_messages(messages), "they_were": they}
    shown = [at for at in dict.fromkeys(positions.tolist()) if at < UNRECORDED]

    # It was done too early.
    later = [at for at in shown if at > shown[-1] and s.process[at] == s.process[shown[-1]]]
    events = [(at, s.text(at) + (" (later)" if at in later else "")) for at in shown]
    return s.violation(
        anomaly, sentence.format(**words), events, facts, missing=missing.format(**words)
    )


def snapshot_name(s: Snapshots, snapshot: int) -> int | str:
    """The name of a snapshot in the trace."""
    column = s.trace.get("snapshot.id")
    return int(snapshot) if column is None or column.texts is None else column.text(snapshot)


def name_messages(names: Sequence[str]) -> str:
    """Names a few messages: ``message 7``, or ``messages 7, 8, 9 and 3 more``."""
    return f"{'message' if len(names) == 1 else 'messages'} {listed_few(names)}"
