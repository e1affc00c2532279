"""Completes what a log says about channels.

That is which receive belongs to which send, and what a snapshot found in them.
"""

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, combine_codes, isin, ordinals
from tracekit.english.absence import EMPTY_CHANNEL
from tracekit.inputs.parse.values import Values, label, parse
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.columns import numbers_of

MARKER = "snapshot.marker"
CHANNEL_STATE = "snapshot.channel_state"
IN_CHANNEL = "snapshot.in_channel"
LISTED = "snapshot.messages"
SENDER = "snapshot.channel_from"
OWNER = "snapshot.process"
EVERYONE = "*"
"""The peer of a send to all other processes."""


def complete_channels(events: Events, mapping: MappingFile) -> Events:
    """Gives each marker and each channel state an event.

    It also numbers the targets that have the option `per`.
    """
    if LISTED in events.columns:
        events = _one_event_per_channel(events)
    if (
        mapping.processes
        and "peer" in events.columns
        and events.columns["peer"].among((EVERYONE,)).any()
    ):
        events = _one_send_per_receiver(events, mapping.processes)
    if {"name", SENDER} <= events.columns.keys():
        events = _collect_messages(events)
    columns = dict(events.columns)
    numbered = {source.target: source.per for source in mapping.sources if source.per}
    for target, per in numbered.items():
        columns[target] = (
            message_ids(columns, per) if target == "message" else _snapshot_ids(columns, target)
        )
    return replace(events, columns=columns)


def channel_contents(value: Any) -> list[str] | dict[str, Any]:
    """Parses the messages in a channel.

    The forms are ``[m1, m2]``, ``$5 $3``, ``empty``, or an object with a list per sender.
    """
    if isinstance(value, str) and (
        lists := re.findall(r"([\w.>→-]+)[\"']?\s*[:=]\s*(\[[^\]]*\])", value)
    ):
        value = dict(lists)
    elif isinstance(value, str) and value.startswith('["'):
        value = parse(value)
    if isinstance(value, dict):
        return {name: channel_contents(messages) for name, messages in value.items()}
    if isinstance(value, list):
        return list(map(label, value))
    return (
        []
        if EMPTY_CHANNEL.fullmatch(label(value))
        else re.findall(r"""[^\s,;|$\[\](){}<>"']+""", label(value))
    )


def _one_event_per_channel(events: Events) -> Events:
    """Splits each event that lists the messages of several channels.

    ``P0->P1`` is the channel from P0.
    """
    listed = events.columns[LISTED]
    if not any(isinstance(item, dict) for item in listed.items):
        return events
    parts = [
        [*item.items()] if isinstance(item, dict) else [(None, item)]
        for item in [*listed.items, None]
    ]
    places, codes = events.spread(LISTED, list(map(len, parts)))
    senders = [name and re.split("-+>|→", name)[0] for some in parts for name, _ in some]
    sender = Values.of(codes, senders).or_else(events.column(SENDER).take(places))
    contents = Values.of(codes, [messages for some in parts for _, messages in some])
    return events.take(places, {SENDER: sender, LISTED: contents})


def _one_send_per_receiver(events: Events, processes: Sequence[str]) -> Events:
    """Splits each send to everyone into a multicast, whose sends share one timestamp."""
    parts = [
        processes if peer == EVERYONE else [peer] for peer in [*events.columns["peer"].labels, None]
    ]
    places, codes = events.spread("peer", list(map(len, parts)))
    peer = Values.of(codes, [name for some in parts for name in some])
    is_own = numbers_of(
        pc.equal(peer.texts(), events.columns["process"].take(places).texts()).fill_null(False)
    )
    kept = np.flatnonzero(~(is_own & events.columns["peer"].among((EVERYONE,))[places]))
    return events.take(places[kept], {"peer": peer.take(kept)})


def _collect_messages(events: Events) -> Events:
    """Gives a bare channel state the messages that its process has noted in that channel.

    Only the messages since the channel's last state count.

    The state that a marker's line implies is empty if none was noted. It is dropped if another line
    gives that state.
    """
    columns = dict(events.columns)
    column = events.column
    rows = np.flatnonzero(columns["name"].among((CHANNEL_STATE, IN_CHANNEL)))
    is_bare = ~(column(LISTED).present | column("snapshot.value").present)
    marker_lines = events.rows[columns["name"].among((MARKER,))]
    is_implied = is_bare & isin(events.rows, marker_lines)

    owner = column(OWNER).or_else(column("process"))
    sources = [
        columns["name"],
        column("snapshot.item"),
        owner,
        column(SENDER),
        column("snapshot.id"),
    ]
    cells = list(zip(*(source.take(rows).texts().to_pylist() for source in sources), strict=True))
    stated = {
        (process, sender, snapshot)
        for (name, _, process, sender, snapshot), implied in zip(
            cells, is_implied[rows], strict=True
        )
        if name != IN_CHANNEL and not implied
    }

    noted = defaultdict[object, list[str]](list)
    lists: list[list[str] | None] = []
    kept = np.ones(len(events.rows), np.bool_)
    takes_notes = IN_CHANNEL in columns["name"].labels
    for row, (name, item, process, sender, snapshot) in zip(rows.tolist(), cells, strict=True):
        kept[row] = not (is_implied[row] and (process, sender, snapshot) in stated)
        if name == IN_CHANNEL:
            noted[process, sender].append(item or "?")
        is_bare_state = name == CHANNEL_STATE and kept[row] and is_bare[row]
        if is_bare_state and (takes_notes or is_implied[row]):
            lists.append(noted.pop((process, sender), []))
        else:
            lists.append(None)

    codes = np.full(len(kept), -1, np.int32)
    codes[rows] = np.arange(len(rows))
    if any(messages is not None for messages in lists):
        columns[LISTED] = column(LISTED).or_else(Values.of(codes, lists))

    return replace(events, columns=columns).take(np.flatnonzero(kept))


def _snapshot_ids(columns: Mapping[str, Values], target: str) -> Values:
    """Numbers the snapshots.

    A process's k-th state, and the k-th marker and state of a channel, belong to the k-th snapshot.
    """
    keys = [
        columns[name]
        for name in ("process", OWNER, "kind", "name", "peer", SENDER)
        if name in columns
    ]
    number = _count(keys, columns[target].present)
    return Values(np.arange(len(number), dtype=np.int32), pa.array(number)).only(
        columns[target].present
    )


def message_ids(columns: Mapping[str, Values], per: str) -> Values:
    """Names a message ``a>b:value``, or ``a:value`` per sender.

    Its repeats get ``#2``, ``#3`` and so on.
    """
    value = columns["message"]
    sends = pa.array(columns["kind"].among(("send",)))
    own = columns["process"].texts()
    other = columns.get("peer", Values.absent(len(value))).texts()
    receiver = [">", pc.if_else(sends, other, own)] if per == "channel" else []
    names = Values.joined([pc.if_else(sends, own, other), *receiver, ":", value.texts()])
    names = names.only(columns["kind"].among(("send", "receive")))
    number = _count([names, columns["kind"], columns["process"]], names.present)
    repeat = pc.binary_join_element_wise("#", pa.array(number).cast(pa.string()), "")
    return Values.joined([names.texts(), pc.if_else(pa.array(number > 1), repeat, "")])


def _count(keys: list[Values], counted: Bool) -> Any:
    """Numbers the rows that agree in all keys, from 1."""
    codes = (Values.of_texts(key.texts()).codes for key in keys)
    return ordinals(combine_codes(counted.astype(np.int8), *codes)) + 1
