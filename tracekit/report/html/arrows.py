"""What the lanes' arrows mean: each message's type, and which arrow of a story breaks its rule."""

import re
from collections.abc import Iterator
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.locations import parse_event
from tracekit.base.statements import Link, code_of
from tracekit.checks.rules.timeline import Timeline
from tracekit.english.labels import LIKE_A_HEARTBEAT, RESPONSE
from tracekit.execution import Execution
from tracekit.report.html.article import Article
from tracekit.report.html.columns import Columns
from tracekit.report.html.packing import compress, shorten
from tracekit.trace.schema import Kind

OTHER = "other"
HEARTBEAT = "heartbeat"
MARKER = "marker"
FIXED_TYPES = (OTHER, HEARTBEAT, MARKER)
MAX_NAMED_TYPES = 10
"""Rarer types are drawn as `OTHER`. ``static/arrows.js`` has a style for each of the rest."""
MAX_NAMES = 1_000
"""Only the most common names are looked at, since a log may give each message its own."""
REQUEST = re.compile(r"(?:[_ -](?i:request)|(?<=[a-z])Request)$")
APPEND = "raft.append_entries"
ETCD = "etcd raft library"
MESSAGE_RULES = ("broadcast", "channel", "clock", "snapshot", "timing")
"""The families whose rules a message can break. A protocol's rules are broken by what the receiver
then does."""
READ_RULES = ("consistency.causal", "consistency.pram", "consistency.sequential", "session.")


# Types of messages


def pack_message_types(columns: Columns) -> dict[str, Any]:
    """Packs a byte for each event, which is 0 if the event is not a message.

    Otherwise it is twice the number of the message's type, counted from 1, plus 1 for a response.

    The bytes are stored as they are, so that the page has nothing to decode when it opens.
    """
    names, codes = columns.execution.derive(_classify_messages)
    data = compress(codes[columns.rows].astype(np.uint8).tobytes())
    column = {
        "count": len(columns.rows),
        "origin": 0,
        "top": 255,
        "width": 1,
        "steps": False,
        "data": data,
    }
    return {"names": names, "codes": column}


def _classify_messages(execution: Execution) -> tuple[list[str], Int64]:
    """Returns the names of the types, and the code of each row.

    Both ends of a message get the same code.
    """
    timeline = Timeline(execution)
    is_message = timeline.kind(Kind.SEND, Kind.RECEIVE)
    send_of = execution.happens_before.with_guesses().messages.send_of[timeline.rows]
    receives = np.flatnonzero(send_of >= 0)
    sends = timeline.positions[send_of[receives]]

    def share(values: Int64) -> Int64:
        """Gives both ends of each message the sender's value, or else the receiver's."""
        values[sends] = np.where(values[sends] >= 0, values[sends], values[receives])
        values[receives] = values[sends]
        return values

    name = share(np.where(is_message, timeline.texts("name"), -1))
    types, code_of_name = _choose_types(execution, name[name >= 0])
    codes = code_of_name[name]
    if APPEND in execution.trace.names:
        is_heartbeat = timeline.named(APPEND) & (share(_count_entries(timeline)) == 0)
        codes[is_heartbeat] = _encode(types, HEARTBEAT)
        responses = _find_heartbeat_responses(timeline, is_heartbeat)
        is_refusal = share(np.where(timeline.flags("raft.message_reject"), 1, -1)) == 1
        codes[responses[~is_refusal[responses]]] = _encode(types, HEARTBEAT) + 1
    return types, np.where(is_message, share(codes), 0)[timeline.positions]


def _encode(types: list[str], name: str) -> int:
    return 2 * (types.index(name) + 1)


def _choose_types(execution: Execution, names: Int64) -> tuple[list[str], Int64]:
    """Returns the types, and the code for each event name.

    The last code is for messages without a name.
    """
    types = list(FIXED_TYPES)
    times = np.bincount(names)
    codes = np.full(len(times) + 1, _encode(types, OTHER))
    column = execution.trace.get("name")
    if column is None:
        return types, codes
    commonest = np.argsort(-times, kind="stable")[:MAX_NAMES]
    texts = {int(name): column.text(name) for name in commonest if times[name]}
    answered = {RESPONSE.sub("", text) for text in texts.values() if RESPONSE.search(text)}
    for name, text in texts.items():
        type_name = _name_type(text, answered)
        if type_name not in types and len(types) < len(FIXED_TYPES) + MAX_NAMED_TYPES:
            types.append(type_name)
        if type_name in types:
            codes[name] = _encode(types, type_name) + bool(RESPONSE.search(text))
    return types, codes


def _name_type(name: str, answered: set[str]) -> str:
    """Names the type of a message. A request and its response have the same one."""
    stem = RESPONSE.sub("", name)
    subject = REQUEST.sub("", stem)
    if name == "snapshot.marker":
        return MARKER
    if LIKE_A_HEARTBEAT.search(subject):
        return HEARTBEAT
    return shorten(subject if subject in answered else stem, 60) or OTHER


def _count_entries(timeline: Timeline) -> Int64:
    """Returns how many entries each AppendEntries carries, or -1 if that is not recorded."""
    entries = timeline.numbers("raft.message_entries").copy()
    # Its reader gives a number to all of them except MsgHeartbeat.
    if timeline.trace.run.system == ETCD:
        entries[entries < 0] = 0
    return entries


def _find_heartbeat_responses(timeline: Timeline, is_heartbeat: Bool) -> Int64:
    """Finds the responses to heartbeats.

    Their sender has received only heartbeats from that peer since its last response.
    """
    is_request = timeline.named(APPEND, "raft.install_snapshot") & timeline.kind(Kind.RECEIVE)
    response_names = (f"{APPEND}_response", "raft.install_snapshot_response")
    is_response = timeline.named(*response_names) & timeline.kind(Kind.SEND)
    at = np.flatnonzero((is_request | is_response) & (timeline.peer >= 0))
    channel = timeline.process[at].astype(np.int64) * len(timeline.names) + timeline.peer[at]
    order = order_by(channel, at)
    at = at[order]

    # An exchange is a response together with the requests since the previous one.
    is_first = np.diff(channel[order], prepend=-1) != 0
    is_first[1:] |= is_response[at[:-1]]
    exchange = np.cumsum(is_first)
    has_payload = np.bincount(exchange, is_request[at] & ~is_heartbeat[at]) > 0
    responses: Int64 = at[is_response[at] & ~is_first & ~has_payload[exchange]]
    return responses


# The arrows of a story


def add_story_arrows(steps: list[dict[str, Any]], article: Article, columns: Columns) -> None:
    """Adds to each step the arrow by which it learned of another step.

    The arrow is a message, a broadcast or a value read.

    The arrow that breaks the rule is the first one that ends at a blamed step.
    """
    shown = {step["event"] for step in steps}
    arrows = {
        end: (start, is_read)
        for start, end, is_read in _list_arrows(article, columns)
        if start in shown
    }
    blamed = next((step for step in steps if step["wrong"] and step["event"] in arrows), None)
    for step in steps:
        if step["event"] in arrows:
            start, is_read = arrows[step["event"]]
            step["arrow"] = {"from": start, "read": is_read, "wrong": step is blamed}


def _list_arrows(
    article: Article, columns: Columns
) -> Iterator[tuple[int | None, int | None, bool]]:
    """Yields the numbers of both ends of each arrow that the rule is about.

    It also yields whether the arrow stands for a read.
    """
    if article.story is None:
        return
    check = article.check.check
    family = check.partition(".")[0]
    for edge in article.story.edges:
        link = code_of(edge.reason)
        is_read = link is Link.READS_FROM and check.startswith(READ_RULES)
        is_broadcast = link is Link.MESSAGE and check == "broadcast.causal-order"
        changes_lane = parse_event(edge.start).process != parse_event(edge.end).process
        if changes_lane and (is_read or is_broadcast):
            yield columns.of(edge.start), columns.of(edge.end), is_read

    if family not in MESSAGE_RULES:
        return
    send_of = columns.execution.messages.send_of
    for event in article.story.events:
        row = columns.whole.row_of(event.event)
        if row is not None and send_of[row] >= 0:
            yield int(columns.number[send_of[row]]), int(columns.number[row]), False
