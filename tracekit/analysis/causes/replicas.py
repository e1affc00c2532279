"""Turns the servers' lines into events to draw.

These are applied writes, replication messages, elections and faults.

A ``replica.deliver`` with a value says that the server holds it until its next one. So every line
after which the value may be another is a ``replica.deliver`` too: without a value, and also without
a key if it may concern any key.
"""

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.causes.lines import name_lane
from tracekit.analysis.causes.server_logs import ServerLogs, with_columns
from tracekit.analysis.causes.wordings import Effect
from tracekit.analysis.causes.written import Written
from tracekit.base.arrays import Bool, Int64, combine_codes, isin, order_by
from tracekit.base.arrow_functions import take_or_null
from tracekit.execution import Execution
from tracekit.inputs.parse.values import Values
from tracekit.inputs.recognize.mentions import NO_KEY


class ServerEvents:
    """What the searched logs add to a run.

    center_ns: the time that matters most, if the logs are too long to be read whole.

    Attributes
    ----------
    events: a table with the columns of a trace, or None if there is nothing to add.
    topics: the ``event``, ``time``, ``topic`` and ``text`` of the events about elections and
        faults.
    """

    def __init__(self, execution: Execution, center_ns: int | None) -> None:
        self.events: pa.Table | None = None
        self.topics: pa.Table | None = None
        self._trace = execution.trace
        self._written = Written(execution.operations)
        logs = ServerLogs(execution, self._written, center_ns).read()
        if not logs:
            return

        labeled = [self._label(server, log) for server, log in logs.items()]
        lines = pa.concat_tables(labeled).combine_chunks()
        send_of = _match_messages(lines)
        lines = _inherit_writes(lines, send_of)

        # Explicit messages would replace the order that the clocks give.
        if "vclock" in self._trace:
            send_of[:] = -1
        self.events = self._as_events(lines, send_of)
        self.topics = lines.filter(pc.not_equal(lines["topic"], "")).select(
            ["event", "time", "topic", "text"]
        )

    def _label(self, server: str, log: pa.Table) -> pa.Table:
        """Names the events of a server's lines."""
        lane = name_lane(server, self._trace)
        event = pc.binary_join_element_wise(lane, log["line"].cast(pa.string()), ":")
        return with_columns(
            log, server=pa.repeat(server, len(log)), process=pa.repeat(lane, len(log)), event=event
        )

    def _as_events(self, lines: pa.Table, send_of: Int64) -> pa.Table:
        rows = np.arange(len(lines))
        key = lines["key"].to_numpy()
        write = lines["write"].to_numpy()
        effect = lines["effect"].to_numpy()
        applies = np.zeros(len(lines), np.bool_)
        obscures = np.zeros(len(lines), np.bool_)
        server_starts = np.flatnonzero(np.diff(_encode(lines["server"]))) + 1
        for own in np.split(rows, server_starts):
            applies[own], obscures[own] = _follow_values(
                key[own], write[own], effect[own], self._written.is_unique
            )

        receives = send_of >= 0
        sends = isin(rows, send_of)
        other_end = send_of.copy()
        other_end[send_of[receives]] = rows[receives]
        topic = lines["topic"].to_numpy()
        name = np.select(
            [applies | obscures, sends | receives], ["replica.deliver", "write"], topic
        )
        has_value = applies | ((sends | receives) & ~obscures)
        events = {
            "process": lines["process"],
            "seq": lines["line"],
            "kind": np.select([sends, receives], ["send", "receive"], "internal"),
            "name": pa.array(name, pa.string()),
            "time_ns": lines["time"],
            "source": lines["source"],
            "line": lines["line"],
            "key": take_or_null(pa.array(self._written.keys, pa.string()), key),
            "value": take_or_null(self._written.values, np.where(has_value, write, -1)),
            "message": take_or_null(lines["event"], np.where(sends, rows, send_of)),
            "peer": take_or_null(lines["process"], other_end),
        }
        return pa.table(events).filter(name != "")


def _match_messages(lines: pa.Table) -> Int64:
    """For the first line in which a message about a key arrives, the line that sent it.

    Otherwise -1.
    """
    key = lines["key"].to_numpy()
    write = lines["write"].to_numpy()
    effect = lines["effect"].to_numpy()
    is_send = lines["peer"].to_numpy() != ""
    has_id = lines["id"].to_numpy() != ""
    receiver = pc.if_else(is_send, lines["peer"], lines["server"])
    message = _encode(pc.binary_join_element_wise(receiver, lines["id"], " "))

    # A send counts if it is about a key, and no other has its receiver and id.
    sends = np.flatnonzero(has_id & is_send)
    is_only_send = np.bincount(message[sends])[message[sends]] == 1
    sends = sends[is_only_send & (key[sends] >= 0)]
    send_by_message = np.full(len(lines), -1, np.int64)
    send_by_message[message[sends]] = sends
    send = send_by_message[message]

    has_same_write = (write == write[send]) | (write < 0) | (write[send] < 0)
    agrees = (key == NO_KEY) | ((key == key[send]) & has_same_write)
    arrives = isin(effect, [Effect.CARRIES, Effect.STORES, Effect.APPLIES]) & ~is_send
    arrivals = np.flatnonzero(arrives & (send >= 0) & agrees)
    _, alike, counts = np.unique(
        combine_codes(send[arrivals], effect[arrivals]), return_inverse=True, return_counts=True
    )
    arrivals = arrivals[counts[alike] == 1]  # Otherwise ids repeat.
    _, first_of_send = np.unique(send[arrivals], return_index=True)
    firsts = arrivals[first_of_send]
    send_of = np.full(len(lines), -1, np.int64)
    send_of[firsts] = send[firsts]
    return send_of


def _inherit_writes(lines: pa.Table, send_of: Int64) -> pa.Table:
    """Gives a line such as ``applied msg=4`` the write that its message carried."""
    inherits = (send_of >= 0) & (lines["key"].to_numpy() == NO_KEY)
    rows = np.where(inherits, send_of, np.arange(len(lines)))
    return with_columns(lines, key=lines["key"].take(rows), write=lines["write"].take(rows))


def _follow_values(key: Int64, write: Int64, effect: Int64, is_unique: Bool) -> tuple[Bool, Bool]:
    """Which of a server's lines apply a known write, and after which a value becomes unknown."""
    rows = np.arange(len(key))
    applies = (write >= 0) & (effect == effect[write >= 0].max(initial=Effect.STORES))
    if not applies.any():
        return applies, applies

    by_key = order_by(key, rows)
    is_held = (write >= 0) & (write == _latest_write(write, applies, by_key))
    is_next = write == _latest_write(write, applies, by_key[::-1])
    applied_at = np.full(len(is_unique), -1)
    applied_at[write[applies]] = rows[applies]
    # A write whose own line follows has not taken effect yet, whatever other lines say about it.
    is_pending = (write >= 0) & (is_next | (is_unique[write] & (applied_at[write] > rows)))
    is_resent = (
        (write >= 0) & is_unique[write] & (applied_at[write] >= 0) & (effect == Effect.CARRIES)
    )
    is_harmless = (effect == Effect.NONE) | is_resent
    is_harmless |= is_held & (effect != Effect.UNCLEAR)
    is_harmless |= is_pending & ~is_held & (effect != Effect.RETURNS)
    return applies, ~applies & ~is_harmless & (rows > applies.argmax())


def _latest_write(write: Int64, applies: Bool, order: Int64) -> Int64:
    """For each line, the write last applied when the lines are taken in some order, or -1."""
    latest = np.maximum.accumulate(np.where(applies[order], np.arange(len(order)), -1))
    result = np.empty_like(write)
    result[order] = np.where(latest >= 0, write[order][latest], -1)
    return result


def _encode(texts: pa.ChunkedArray) -> Int64:
    return Values.of_texts(texts.combine_chunks()).codes.astype(np.int64)
