"""Rules about channels in snapshots, put into words."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.words import listed
from tracekit.checks.snapshot.reading import EVENTS, Snapshots
from tracekit.checks.snapshot.traffic import NEVER, Notes, Pairs
from tracekit.results import Violation
from tracekit.rules.answers import answer, unless
from tracekit.rules.rule import Finding, every


def forbid(
    s: Snapshots, c: Notes, anomaly: str, sentence: str, shown: str, broken: Bool | Pairs, *,
    absent: str = "", doubt: Bool | bool = False, why: str = "", certain: bool = True,
    names: Callable[[int], Sequence[str]] | None = None,
) -> Finding:  # fmt: skip
    """A rule that no channel from p to q may break.

    Parameters
    ----------
    sentence: says what broke it, of ``{p}``, ``{q}``, the ``{messages}`` in question and snapshot ``{s}``.
    shown: the events that show it, by the columns of `c`, with ``sent`` and ``received`` for the first of the messages;
        the last one completes it.
    broken: which channels break it, or by which messages they do.
    absent: the column of an event that had to happen: where it is not recorded, that may be all that is wrong.
    doubt: where something else that is not recorded may explain it; why: what. certain: whether nothing else may.
    names: of the messages, by the number of the channel, where `broken` does not have them.
    """
    channel, message = broken if isinstance(broken, tuple) else (np.flatnonzero(broken), None)
    missing = np.full(len(c), False)
    if absent:
        missing, why = c.columns[absent] == NEVER, f"a {EVENTS[absent].name} that was not recorded may explain it"
        doubt = missing & ~s.tells(absent)[c.columns[EVENTS[absent].by]]

    def describe(i: int) -> Violation:
        chosen = s.computation[message[channel == i] if message is not None else []]
        places = {**c[[i]].columns, "sent": chosen.at[:1], "received": chosen.received[:1]}
        events = np.concatenate([places[column] for column in shown.split()])
        return breach(s, anomaly, c[[i]], sentence, events, names(i) if names else s.called(chosen).to_pylist())

    answers = answer(~isin(np.arange(len(c)), channel))
    return every(c, unless(doubt, answers), describe, why, certain=~missing & certain)


def breach(
    s: Snapshots, anomaly: str, of: Notes, sentence: str, places: Int64, messages: Sequence[str] = (), **words: Any
) -> Violation:
    """A rule that one channel, or one process, breaks; see `forbid`. words: more for the sentence."""
    snapshot, p, q = snapshot_name(s, of.snapshot[0]), s.names[of.sender[0]], s.names[of.receiver[0]]
    facts: dict[str, Any] = {"snapshot": snapshot}
    if "{p}" in sentence and "{q}" in sentence:
        facts |= {"sender": p, "receiver": q}
    elif "{p}" in sentence or "{q}" in sentence:
        facts["process"] = q if "{q}" in sentence else p
    if messages:
        facts["messages"] = list(messages)
    they = "it was" if len(messages) == 1 else "they were"
    text = sentence.format(p=p, q=q, s=snapshot, messages=few(messages), they_were=they, **words)
    events = [(at, s.text(at)) for at in dict.fromkeys(places.tolist()) if at < NEVER]
    return s.violation(anomaly, text, events, facts)


def snapshot_name(s: Snapshots, snapshot: int) -> int | str:
    """What the trace calls a snapshot."""
    column = s.trace.get("snapshot.id")
    return int(snapshot) if column is None or column.texts is None else column.text(snapshot)


def few(names: Sequence[str]) -> str:
    """``message 7``, ``messages 7, 8 and 3 more``."""
    if len(names) < 4:
        return f"message{'s' * (len(names) != 1)} {listed(names)}"
    return f"messages {', '.join(names[:3])} and {len(names) - 3} more"
