"""Finds a client's calls among the servers' events.

It matches them by messages, request ids, update ids, or key and value.
"""

import re
from functools import cached_property

import numpy as np

from tracekit.analysis.causes.calls import Call, clock_of, time_at
from tracekit.analysis.causes.sightings import Sighting
from tracekit.base.arrays import Bool, Int64, concat, isin, order_by
from tracekit.execution import Execution
from tracekit.inputs.recognize.mentions import MAX_SIGHTINGS, containing, is_searchable, names_write
from tracekit.inputs.recognize.server_line import Stage
from tracekit.order.physical_clocks.shared_clock import compare_clocks
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import FIELD, Kind

APPLIES = ("replica.deliver", "raft.apply", "smr.apply", "pbft.execute")
COMMANDS = ("raft.apply_digest", "smr.command", "replica.update")
"""Fields that say what an event applies."""
STORED = ("raft.entry_digests", "paxos.accepted_value")
"""Fields that say what a server has received and keeps."""
REQUEST_IDS = ("request", "request_id", "req", "req_id", "trace_id", "correlation_id")
MAX_HOPS = 8
"""How many messages a call may take, one after the other, on its way to the servers and back."""


class Events:
    """The `Evidence` in the trace itself."""

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        self.trace = execution.trace
        self.at_server = self.trace.is_kind(Kind.INTERNAL, Kind.SEND, Kind.RECEIVE)

    def serving(self, read: Call, server: str | None) -> Sighting | None:
        """The send of the response, or else the server's last event with the read's request id."""
        rows = [*(step[-1] for step in self._handling(read)), *self._with_request_id(read)[::-1]]
        names = [self.trace.processes[self.trace.process[row]] for row in rows]
        if (
            not rows
            and self._applies[self.trace.process == self.trace.process[read.completion]].any()
        ):
            rows = [read.completion]
            names = [self.trace.processes[self.trace.process[read.completion]]]
        if server is None and not self._handling(read) and len(set(names)) > 1:
            return None
        row = next(
            (row for row, name in zip(rows, names, strict=True) if server in (None, name)), None
        )
        return None if row is None else self._sighting(int(row), Stage.SERVED)

    def of_write(self, write: Call) -> list[Sighting]:
        """The events that name the write or its update, and the receives of messages that do."""
        if not self.at_server.any():
            return []
        deliveries = self._deliveries(write)
        if not len(deliveries):
            deliveries = self._deliveries_of_value(write)
        named = np.concatenate([self._with_request_id(write), self._with_value(write), deliveries])
        send_of = self.execution.happens_before.messages.send_of
        sent = named[self.trace.kind[named] == Kind.SEND]
        rows = np.unique(concat(named, np.flatnonzero(isin(send_of, sent))))
        return [self._sighting(row, self._stage(row)) for row in rows[:MAX_SIGHTINGS].tolist()]

    def shows(self, server: str, write: Call, stage: Stage | None = None) -> bool:
        """Whether a server applies updates or commands, or has events with a key and a value."""
        own = self.trace.process == self.trace.process_code(server)
        records = self._applies
        if stage is None and (key := self.trace.get("key")) is not None:
            records = records | (key.filled & self.at_server)
        return bool((own & records).any())

    def skew_ns(self, server: str, call: Call) -> int | None:
        """The simulator has one clock. Otherwise `compare_clocks` decides."""
        if clock_of(self.trace) is self.trace.get("true_time_ns"):
            return 0
        both = np.unique([self.trace.process_code(server), self.trace.process[call.completion]])
        execution = self.execution
        skew = execution.options.skew_ns
        return compare_clocks(self.trace, both, skew, lambda: execution.happens_before).bound_ns

    def carrier(self, arrival: Sighting) -> Sighting | None:
        """The send of the message that a server had just received when a write arrived there."""
        receive = -1 if arrival.row is None else self._last_receive(arrival.row)
        if receive < 0:
            return None
        since = self._rows_between(receive, arrival.row or 0)[1:]
        if (self.trace.kind[since] != Kind.INTERNAL).any():
            return None
        return self._sighting(
            int(self.execution.happens_before.messages.send_of[receive]), Stage.SENT
        )

    def request(self, call: Call) -> Sighting | None:
        """Where a server received a call's request, if the client sent only one."""
        if self.execution.happens_before.recovered is not None:
            return None
        during = self._rows_between(call.invoke, call.completion)
        sends = during[self.trace.kind[during] == Kind.SEND]
        receives = np.flatnonzero(isin(self.execution.happens_before.messages.send_of, sends))
        return self._sighting(int(receives[0]), Stage.RECEIVED) if len(receives) == 1 else None

    def participants(self, call: Call) -> list[str]:
        """The servers that messages show were busy between a call's invocation and response."""
        order = self.execution.happens_before
        program = self.execution.program_order
        if not len(order.receives) or not self._handling(call):
            return []
        known = order.frontiers(call.completion)[0]
        servers = np.flatnonzero(
            (known > 0) & ~isin(np.arange(len(known)), self.execution.operations.process)
        )
        latest = program.rows[program.starts[servers] + known[servers] - 1]
        return [
            self.trace.processes[code]
            for code in servers[order.surely_precedes(call.invoke, latest)]
        ]

    # Following messages

    def _handling(self, call: Call) -> list[Int64]:
        """The steps that lead from a call's request to its response, the last one first.

        A step is a server's events from a receive to a send, with no other receive between them. If
        the steps do not lead back to the request, only the last one is known to belong to the call.
        """
        steps: list[Int64] = []
        index = self.execution.program_order.index
        process = self.trace.process
        receive = self._last_receive(call.completion)
        if receive < 0 or index[receive] < index[call.invoke]:
            return []
        while receive >= 0 and len(steps) < MAX_HOPS:
            send = int(self.execution.happens_before.messages.send_of[receive])
            if process[send] == process[call.invoke]:
                if index[send] > index[call.invoke]:
                    return steps
                return [step[-1:] for step in steps[:1]]
            receive = self._last_receive(send)
            steps.append(self._rows_between(send if receive < 0 else receive, send))
        return [steps[0][-1:]]

    def _last_receive(self, row: int) -> int:
        order = self.execution.happens_before
        last = int(order.last_receive[row])
        return -1 if last < 0 or order.recovered is not None else int(order.receives[last])

    def _rows_between(self, first: int, last: int) -> Int64:
        program = self.execution.program_order
        return program.of_process(int(self.trace.process[first]))[
            program.index[first] : program.index[last] + 1
        ]

    def _deliveries(self, write: Call) -> Int64:
        """The deliveries of the one update that was issued while the servers handled a write."""
        update = self.trace.get("replica.update")
        if update is None:
            return np.empty(0, np.int64)
        delivers = np.flatnonzero(self.trace.named("replica.deliver") & update.filled)
        steps = self._handling(write) or [self._rows_between(write.invoke, write.completion)]
        issued = []
        for row in delivers[isin(delivers, np.concatenate(steps))].tolist():
            same = delivers[update.array[delivers] == update.array[row]]
            if not self.execution.happens_before.surely_precedes(same, row).any():
                issued.append(same)
        return issued[0] if len(issued) == 1 else np.empty(0, np.int64)

    # Following fields

    def _with_request_id(self, call: Call) -> Int64:
        """The servers' events that share a request id with this call only, in time order."""
        for name in REQUEST_IDS:
            column = self.trace.get(name)
            own = [
                row
                for row in (call.completion, call.invoke)
                if column is not None and column.at(row) is not None
            ]
            if column is None or not own:
                continue
            rows = np.flatnonzero(column.filled & (column.array == column.array[own[0]]))
            if set(rows[~self.at_server[rows]].tolist()) <= set(own):
                rows = rows[self.at_server[rows]]
                clock = clock_of(self.trace)
                return rows if clock is None else rows[order_by(clock.array[rows], rows)]
        return np.empty(0, np.int64)

    def _with_value(self, write: Call) -> Int64:
        """The servers' events that have a write's key and value, as fields or within a command."""
        if not write.is_unique or not is_searchable(write.text):
            return np.empty(0, np.int64)
        named = np.zeros(len(self.trace), np.bool_)
        key = self.trace.get("key")
        value = self.trace.get("value")
        if value is not None and value.at(write.invoke) is not None and write.f != "cas":
            named = value.filled & (value.array == value.array[write.invoke])
            named &= True if key is None else key.array == key.array[write.invoke]
        own = [name for name in self.trace.columns if "." not in name and name not in FIELD]
        for name in (*COMMANDS, *STORED, "name", *own):
            named |= self._has_text(name, write)
        return np.flatnonzero(named & self.at_server)

    def _deliveries_of_value(self, write: Call) -> Int64:
        """The deliveries after which a replica holds a write's value."""
        if not write.is_unique or not write.overwrites or write.text is None:
            return np.empty(0, np.int64)
        holds = self.trace.named("replica.deliver") & self._equals("replica.value", write.text)
        if write.key is not None:
            holds &= self._equals("replica.key", write.key)
        return np.flatnonzero(holds)

    def _equals(self, name: str, text: str) -> Bool:
        """Which events have a field that is this text or number, with or without quotes."""
        column = self.trace.get(name)
        if column is None:
            return np.zeros(len(self.trace), np.bool_)
        if column.texts is None:
            codes = [int(text)] if re.fullmatch(r"-?\d{1,18}", text) else []
        else:
            codes = [column.code(text), column.code(f'"{text}"')]
        return column.filled & isin(column.array, codes)

    def _has_text(self, name: str, write: Call) -> Bool:
        column = self.trace.columns.get(name)
        cells = column.items if isinstance(column, ListColumn) else column
        if not isinstance(cells, Column) or cells.texts is None:
            return np.zeros(len(self.trace), np.bool_)
        value = write.text or ""
        near = containing(cells.texts, value, *filter(None, [write.key])).tolist()
        hits = isin(
            cells.array, [code for code in near if names_write(cells.text(code), write.key, value)]
        )
        if not isinstance(column, ListColumn):
            return hits
        before = concat(0, np.cumsum(hits))
        has: Bool = before[column.bounds[1:]] > before[column.bounds[:-1]]
        return has

    @cached_property
    def _applies(self) -> Bool:
        applies = self.trace.named(*APPLIES)
        for column in filter(None, map(self.trace.get, COMMANDS[:2])):
            applies |= column.filled & self.trace.is_kind(Kind.INTERNAL)
        return applies

    def _stage(self, row: int) -> Stage:
        if self._applies[row]:
            return Stage.APPLIED
        if self.trace.kind[row] == Kind.RECEIVE or any(
            name in self.trace.fields(row) for name in STORED
        ):
            return Stage.RECEIVED
        return Stage.SENT if self.trace.kind[row] == Kind.SEND else Stage.MENTIONED

    def _sighting(self, row: int, stage: Stage) -> Sighting:
        fields = self.trace.fields(row)
        trace = self.trace
        message, peer = (
            None if fields.get(name) is None else str(fields[name]) for name in ("message", "peer")
        )
        position = int(self.execution.program_order.index[row])
        (event,) = self.execution.witness([row])
        return Sighting(
            server=trace.processes[trace.process[row]],
            stage=stage,
            event=event,
            log="",
            position=position,
            time=time_at(trace, row),
            message=message,
            peer=peer,
            row=row,
        )
