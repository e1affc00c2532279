"""Messages with vector clocks, in the JSON Lines that the TLA+ trace validation of EWD998 reads.

``{"event": ">", "node": 0, "pkt": {"snd": 0, "rcv": 1, "msg": {"type": "pl"}, "vc": {"0": 6, "1":
2}}}``

``>`` is a send, ``<`` is a receive, and every other event is internal
(specifications/ewd998/EWD998ChanTrace.tla, github.com/tlaplus/Examples). The clock is the node's
clock after the event. Messages have no ids.
"""

from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from tracekit.base.nesting import parse_json
from tracekit.history.canonical import json_text
from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.columns import constant
from tracekit.inputs.parse.lines import first_lines, numbered_lines
from tracekit.inputs.parse.vector_clocks import Clocks, order_by_clocks
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.tables.dialect import BROKEN_JSON
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column, from_scalars, from_values
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

NAME = "tlc-ndjson"
NOT_JSON = "not JSON"
NEED_IDS = ("channel.*",)
"""Without ids, nothing says which send a receive belongs to."""
KINDS = {">": "send", "<": "receive"}
EXAMPLE = (
    '{"event": "<", "node": 0, "pkt": {"snd": 1, "rcv": 0, "msg": {"type": "pl"}, "vc": {"0": 3, '
    '"1": 2}}}'
)


def can_read(path: Path, head: bytes) -> bool:
    """Whether one of the first lines is such an event."""
    return any(isinstance(_event(line), dict) for line in first_lines(head, 20))


def read(path: Path) -> list[Trace]:
    """Reads the file's execution. The lines may be in any order, because the clocks determine it.

    The fields of a message are kept as ``msg.<name>``. A line ``{"N": 5}`` gives the number of
    nodes.

    Raises
    ------
    TracekitError: TK201 if no line is an event.
    """
    data = read_text(path)
    rejects = Ledger(path.name, NAME, data)
    events: list[dict[str, Any]] = []
    lines: list[int] = []
    run = Run(undecidable=NEED_IDS)
    for number, line in numbered_lines(data):
        event = _event(line) if line.strip() else None
        if isinstance(event, int):
            run = replace(run, n=event)
            rejects.use([number])
        elif isinstance(event, dict):
            events.append(event)
            lines.append(number)
        elif event is not None:
            rejects.doubt([number] if event == NOT_JSON else [])
            rejects.add(number, event, line.decode("utf-8", "replace"))
    if not events:
        raise wrong_format(path, NAME, first_line(data), f"lines such as  {EXAMPLE}")
    return [rejects.close(_trace(path, events, lines, run), Clues(suspect=BROKEN_JSON))]


def _event(line: bytes) -> dict[str, Any] | int | str:
    """Returns a line's event, or the number of nodes, or the reason why it is neither."""
    try:
        row = parse_json(line)
    except ValueError:
        return NOT_JSON
    if not isinstance(row, dict):
        return "not an object"
    if type(row.get("N")) is int and len(row) == 1:
        return int(row["N"])

    packet = row.get("pkt")
    has_event = type(row.get("event")) is str
    has_node = type(row.get("node")) in (int, str)
    if not (has_event and has_node and isinstance(packet, dict)):
        return "an event, a node or a packet is missing"

    clock = packet.get("vc")
    if not isinstance(clock, dict) or not all(
        type(n) is int and 0 <= n < 2**63 for n in clock.values()
    ):
        return "the vector clock is not an object of integers"
    if str(row["node"]) not in clock:
        return "the clock does not name its own node"
    return row


def _trace(path: Path, events: list[dict[str, Any]], lines: list[int], run: Run) -> Trace:
    packets = [event["pkt"] for event in events]
    hosts = from_scalars(pa.array([str(event["node"]) for event in events], pa.string()))
    node_count = min(run.n or 0, len(events))
    declared_nodes = [str(node) for node in range(node_count)]
    ordered = order_by_clocks(hosts, _clocks(packets), str(path), declared_nodes)

    kinds = [KINDS.get(event["event"], "internal") for event in events]
    messages: list[dict[str, Any]] = [
        packet["msg"] if isinstance(packet.get("msg"), dict) else {} for packet in packets
    ]
    names = [
        event["event"] if kind == "internal" else message.get("type")
        for event, kind, message in zip(events, kinds, messages, strict=True)
    ]
    peer_field = {"send": "rcv", "receive": "snd"}
    peers = [
        None if kind == "internal" else packet.get(peer_field[kind])
        for kind, packet in zip(kinds, packets, strict=True)
    ]

    columns: dict[str, AnyColumn] = {
        "process": ordered.process,
        "seq": ordered.seq,
        "vclock": ordered.vclock,
        "kind": from_values(kinds),
        "name": _texts(names),
        "peer": _texts(peers),
        "source": constant(path.name, len(events)),
        "line": Column(np.array(lines, np.int64)),
    }
    fields = {field for message in messages for field in message}
    for field in sorted(fields - {"type"}):
        columns[f"msg.{field}"] = _scalars([message.get(field) for message in messages])

    return assemble(
        columns,
        at=str(path),
        path=str(path),
        processes=ordered.processes,
        run=run,
        inferred=ordered.inferred,
    )


def _clocks(packets: list[dict[str, Any]]) -> Clocks:
    clocks = [packet["vc"] for packet in packets]
    names = list(dict.fromkeys(name for clock in clocks for name in clock))
    code = {name: k for k, name in enumerate(names)}

    # These arrays have one element for each entry of each clock.
    rows = np.repeat(np.arange(len(clocks)), [len(clock) for clock in clocks])
    components = np.array([code[name] for clock in clocks for name in clock], np.int64)
    counts = np.array([number for clock in clocks for number in clock.values()], np.int64)
    return Clocks(names, rows, components, counts, np.zeros(len(clocks), np.bool_))


def _texts(values: list[Any]) -> AnyColumn:
    texts = [v if v is None or isinstance(v, str) else json_text(v) for v in values]
    return from_values(texts, pa.string())


def _scalars(values: list[Any]) -> AnyColumn:
    """Returns integers if all values are integers.

    Otherwise values become strings, as JSON where necessary.
    """
    if all(v is None or (type(v) is int and -(2**63) <= v < 2**63) for v in values):
        return from_values(values, pa.int64())
    return _texts(values)


FORMAT = Format(
    name=NAME,
    summary=(
        "JSON Lines of messages with vector clocks, as used for TLA+ trace validation of EWD998"
    ),
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
