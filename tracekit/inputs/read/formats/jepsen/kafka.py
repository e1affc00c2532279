"""Restates the kafka workload of Jepsen and Maelstrom as the events of partitions.

The workload is ``jepsen.tests.kafka``.

``[:send key value]`` returns ``[:send key [offset value]]``. ``[:poll]`` returns
``[:poll {key [[offset value]]}]``.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.base.nesting import parse_json
from tracekit.base.statements import Assumed
from tracekit.history.canonical import json_text
from tracekit.history.operations import Outcome, operations_of
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.parse.json.columns import Source
from tracekit.inputs.parse.json.fields import MALFORMED, natural
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.formats.jepsen.values import starts_like
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.columns import Column, texts_of
from tracekit.trace.provenance.guesses import PASS, Alternative, Guess
from tracekit.trace.run import Run
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

Row = dict[str, Any]

CALLS = ("send", "poll", "txn")
FIRST_STEP = re.compile(rb'[\[(]\s*\[\s*[:"](?:send|poll)\b')
SEEKS = "seek-to-beginning?"
CLAIMS = tuple(
    f"partition.{name}" for name in ("one-record", "durability", "order", "contiguous", "producer")
)


def is_kafka(source: Source, spans: Int64, f: Column) -> bool:
    """Whether the first send, poll or transaction is a list of this workload's steps."""
    rows = f.among(CALLS)
    return starts_like(FIRST_STEP, source, spans, rows)


def as_partitions(history: Trace, ellipses: Int64) -> Trace:
    """Returns the partition events of a kafka history, and any other history unchanged. O(records).

    ellipses: the lines at which operations are left out.
    """
    f = history.get("f")
    value = history.get("value")
    if f is None or value is None or not any(name in CALLS for name in texts_of(f)):
        return history
    is_call = value.filled & f.among(CALLS)
    first = np.flatnonzero(is_call)[:1]
    if not any(FIRST_STEP.match(str(value.at(row)).encode()) for row in first.tolist()):
        return history
    return _restate(history, f, ellipses, stay=False)


def _restate(history: Trace, f: Column, ellipses: Int64, stay: bool) -> Trace:
    """Translates the completions of a history into partition events. stay: see `_Client`."""
    builder = TraceBuilder(run=Run(claims=CLAIMS))
    clients = defaultdict[str, _Client](lambda: _Client(stay))
    rejects = Rejects(str(history.fields(0).get("source")))

    ellipses_above = np.searchsorted(ellipses, history.get("line").array)  # type: ignore[union-attr]
    follows_ellipsis = np.diff(ellipses_above, prepend=0) > 0
    may_miss_records = _may_hide_records(history, f) | follows_ellipsis
    rows = np.flatnonzero(~history.is_kind(Kind.INVOKE) | may_miss_records)
    index = history.get("index")
    if index is not None:
        rows = rows[order_by(index.array[rows])]

    with collector_paused():
        for row in rows.tolist():
            operation = history.fields(row)
            process = history.processes[history.process[row]]
            if follows_ellipsis[row]:
                for client in clients.values():
                    client.assigned = set()

            try:
                events = list(clients[process].events(Kind(history.kind[row]), operation))
            except MALFORMED:
                reason = "not an operation of the kafka workload"
                rejects.add(operation["line"], reason, str(operation.get("value")))
                continue
            if may_miss_records[row]:
                events.append({"name": "partition.miss"})

            origin = {name: operation.get(name) for name in ("source", "line", "time_ns")}
            for event in events:
                defaults = {"process": process, "kind": "internal", "index": len(builder)}
                builder.add({**defaults, **origin, **event})

    # An empty trace would be an error.
    if not any(client.has_records for client in clients.values()):
        return replace(history, run=Run(claims=("partition.*",)))
    trace = builder.build(
        at=history.path or "", path=history.path, set_aside=history.set_aside + rejects.result()
    )
    if not stay and any(client.is_unsure for client in clients.values()):
        guess = _guess_subscribers(lambda: _restate(history, f, ellipses, stay=True))
        trace = replace(trace, inferred=(*trace.inferred, guess))
    return replace(trace, accounts=history.accounts)


def _guess_subscribers(read_as_assigned: Callable[[], Trace]) -> Guess:
    """Returns the guess that consumers subscribed, for a history that does not say."""
    declare = "include each consumer's :assign or :subscribe"
    assigned = Alternative(
        "they were assigned their keys",
        "the history does not show how they got their keys",
        declare,
        read_as_assigned,
        reverses=(PASS,),
    )
    return Guess(
        Assumed.READER,
        "consumers may change position between polls",
        "as subscribers do",
        declare,
        [assigned],
    )


def _may_hide_records(history: Trace, f: Column) -> Bool:
    """Marks the polls without a result, and the sends that began before the recording.

    Polls were missed at that time too.
    """
    operations = operations_of(history)
    missed = np.zeros(len(history), np.bool_)
    polls = f.among(["poll", "txn"])[operations.row]
    missed[operations.row[polls & ~isin(operations.outcome, (Outcome.OK, Outcome.FAIL))]] = True
    if (operations.invoke >= 0).any():
        missed[operations.row[operations.invoke < 0]] = True
    return missed


class _Client:
    """Turns the completions of one process into events.

    Attributes
    ----------
    assigned: the partitions that the client chose itself and is reading. A subscriber has none,
        because a rebalance may move it to another offset before any poll. None if the recording
        does not say which of the two it is.
    stay: whether to assume that the client then chose them itself.
    is_unsure: whether it has polled in that state.
    """

    def __init__(self, stay: bool) -> None:
        self.assigned: set[str] | None = None
        self.stay = stay
        self.is_unsure = False
        self.has_records = False
        self._polled: set[str] = set()

    def events(self, kind: Kind, operation: Row) -> Iterator[Row]:
        """Yields the events of one completion."""
        f = operation.get("f")
        value = operation.get("value")
        if kind is Kind.INVOKE:
            return
        if kind is Kind.FAULT:
            yield {"kind": "fault", "name": operation.get("name")}
        elif f == "assign" and kind is Kind.OK:
            keys = parse_json(value.encode()) if value else []
            yield from self._assign(set(map(_partition, keys)), operation.get(SEEKS) == "true")
        elif f in ("assign", "subscribe") and kind is not Kind.FAIL:
            self.assigned = set()
        elif f in CALLS and value is not None:
            for name, *arguments in parse_json(value.encode()):
                if name not in ("send", "poll"):
                    raise ValueError(name)
                yield from (
                    self._send(kind, *arguments) if name == "send" else self._poll(kind, *arguments)
                )

    def _assign(self, partitions: set[str], seeks: bool) -> Iterator[Row]:
        """A consumer keeps its position in the partitions that it already had, unless it seeks."""
        for partition in sorted(partitions if seeks else partitions - (self.assigned or set())):
            yield {
                "name": "partition.assign",
                "partition.name": partition,
                "partition.offset": 0 if seeks else None,
            }
        self.assigned = partitions

    def _send(self, kind: Kind, key: Any, result: Any) -> Iterator[Row]:
        offset, record = result if isinstance(result, list) else (None, result)
        row = {"partition.name": _partition(key), "partition.record": _text(record)}
        if kind is Kind.FAIL:
            yield {"name": "partition.reject", **row}
        elif kind is Kind.OK and offset is not None:
            self.has_records = True
            yield {"name": "partition.append", "partition.offset": natural(offset), **row}

    def _poll(self, kind: Kind, polled: Any = None) -> Iterator[Row]:
        for key, records in (polled or {}).items():
            partition = _partition(key)
            if self.assigned is not None:
                held = self.assigned
            elif self.stay:
                held = self._polled
            else:
                held = set()
            self.is_unsure |= self.assigned is None and partition in self._polled
            may_move = partition not in held
            self._polled.add(partition)
            if may_move or kind is not Kind.OK:  # an aborted poll may or may not be rewound
                yield {"name": "partition.assign", "partition.name": partition}
            for offset, record in records if kind is Kind.OK else ():
                self.has_records = True
                yield {
                    "name": "partition.deliver",
                    "partition.name": partition,
                    "partition.offset": natural(offset),
                    "partition.record": _text(record),
                }


def _partition(key: Any) -> str:
    """Names a partition ``key 3``, since a bare number reads badly among offsets."""
    return f"key {_text(key)}"


def _text(value: Any) -> str:
    """Returns a key or record as a string, because the keys of a poll's map are strings in JSON."""
    return value if isinstance(value, str) else json_text(value)
