"""Finds in a violation the read that went wrong, and the write that it missed."""

import json
import re
from collections.abc import Collection
from dataclasses import KW_ONLY
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.immutable import immutable
from tracekit.base.statements import Link, code_of
from tracekit.checks.consistency.session_history import CAUSES
from tracekit.checks.rules.fields import has_text
from tracekit.checks.rules.witness import operation_at
from tracekit.english.calls import REGISTER_WRITES
from tracekit.execution import Execution
from tracekit.history.canonical import parse_value
from tracekit.history.operations import Operations, Outcome
from tracekit.history.sessions import READS
from tracekit.inputs.recognize.mentions import MAX_LENGTH, token
from tracekit.order.precedence.real_time import physical_clock
from tracekit.results import Violation
from tracekit.trace.columns import Column, matching
from tracekit.trace.trace import Trace

MAX_WRITES = 10
"""How many of a witness's last writes may be the missed one."""


@immutable
class Call:
    """One operation of a client.

    Attributes
    ----------
    value: what it wrote or read. For a cas that is the new value.
    invoke, completion: rows. If only one of them is recorded, it stands for both.
    start, end: its times on the `clock_of` the trace, if they are recorded.
    is_unique: for a write, whether no other call wrote this value to this key.
    is_alone: for a write, whether no other write to its key overlaps it.
    """

    _: KW_ONLY
    f: str
    key: str | None
    value: Any
    invoke: int
    completion: int
    start: int | None
    end: int | None
    is_unique: bool = False
    is_alone: bool = False

    @property
    def text(self) -> str | None:
        """The value as a log would print it, without quotes."""
        if self.value is None:
            return None
        if isinstance(self.value, str):
            return self.value
        return json.dumps(self.value)

    @property
    def overwrites(self) -> bool:
        """Whether it replaces its key's value, unlike an append or an increment."""
        return self.f in REGISTER_WRITES.split("|")


@immutable
class Miss:
    """A read that breaks a rule.

    Attributes
    ----------
    write: the write of the witness that its result lacks, if there is one.
    source: the write whose value it returned instead, if that is known.
    """

    read: Call
    write: Call | None
    source: Call | None


def clock_of(trace: Trace) -> Column | None:
    """The best physical time that the trace has."""
    return trace.get(physical_clock(trace))


def time_at(trace: Trace, row: int) -> int | None:
    """An event's time on the `clock_of` the trace."""
    clock = clock_of(trace)
    time = None if clock is None else clock.at(row)
    return None if time is None else int(time)


def server_at(trace: Trace, row: int) -> str | None:
    """The server that a response names."""
    name = trace.fields(row).get("replica.server")
    return None if name is None else str(name)


def miss_of(violation: Violation, execution: Execution) -> Miss | None:
    """What a violation is about, or None if a read is not what breaks the rule."""
    history = execution.derive(_History)
    witness = [operation_at(execution, event.event) for event in violation.events]
    if not witness or witness[-1] < 0 or history.operations.outcome[witness[-1]] != Outcome.OK:
        return None
    read = history.call(witness[-1])
    if read.f not in READS:
        return None

    # The candidates are the witness's other writes to the key, and the writes that its reads saw.
    key = history.operations.keys[0]
    read_key = key[witness[-1]]
    earlier = [one for one in reversed(witness[:-1]) if one >= 0 and key[one] == read_key]
    writes = [one for one in earlier if history.is_write[one]]
    writes += [write for write in map(history.source, earlier) if write is not None]
    lacking = [call for call in map(history.call, writes[:MAX_WRITES]) if not reflects(read, call)]

    # A write that the violation names comes first, above all in its first sentence.
    headline = violation.summary.partition(". ")[0]
    named = [
        call for text in (headline, violation.summary) for call in lacking if is_named(call, text)
    ]
    missed = next(iter(named or lacking), None)
    source = history.source(witness[-1])
    return Miss(read, missed, None if source is None else history.call(source))


def is_named(write: Call, text: str) -> bool:
    """Whether a sentence has a write's value."""
    spellings = (write.text, json.dumps(write.value, ensure_ascii=False, separators=(",", ":")))
    return any(re.search(token(spelling), text) for spelling in spellings if spelling)


def is_written(value: Any, write: Call, execution: Execution) -> bool:
    """Whether some call writes a value to the key of a write."""
    history = execution.derive(_History)
    operation = operation_at(execution, execution.trace.event(write.invoke))
    return operation >= 0 and len(history.writes_of(operation, value)) > 0


class Witness:
    """The calls of a violation, and the order that its edges put them in."""

    def __init__(self, violation: Violation, execution: Execution) -> None:
        self._history = history = execution.derive(_History)
        self._edges = violation.edges
        self.uses_real_time = any(code_of(edge.reason) is Link.REAL_TIME for edge in self._edges)
        operations = {
            event.event: operation_at(execution, event.event) for event in violation.events
        }
        self._operations = {name: one for name, one in operations.items() if one >= 0}
        calls = {name: history.call(one) for name, one in self._operations.items()}
        self._names = {call.invoke: name for name, call in calls.items()}
        self.reads = [call for call in calls.values() if call.f in READS]
        self.writes = [call for call in calls.values() if call.f not in READS]

    def source(self, read: Call) -> Call | None:
        """The only write of the value that a read returned."""
        source = self._history.source(self._operations[self._names[read.invoke]])
        return None if source is None else self._history.call(source)

    def precedes(self, first: Call, second: Call, links: Collection[Link] = CAUSES) -> bool:
        """Whether such edges lead from one call to another. The default gives causal order."""
        edges = [edge for edge in self._edges if code_of(edge.reason) in links]
        reached: set[str] = set()
        newest = {self._names.get(first.invoke, "")}
        while newest := {edge.end for edge in edges if edge.start in newest} - reached:
            reached |= newest
        return self._names.get(second.invoke) in reached

    def is_earlier(self, first: Call, second: Call) -> bool:
        """Whether one call precedes another causally, or in real time if the witness uses that."""
        if self.precedes(first, second, (*CAUSES, Link.REAL_TIME)):
            return True
        operations = self._history.operations
        end = operations.end[operations.completion == first.completion]
        start = operations.start[operations.invoke == second.invoke]
        skew = operations.real_time.skew_ns
        if not self.uses_real_time or skew is None or not len(end) or not len(start):
            return False
        return int(end[0]) + skew < int(start[0])


def reflects(read: Call, write: Call) -> bool:
    """Whether a read's result may have a write in it."""
    if isinstance(read.value, list) and not isinstance(write.value, list):
        return (write.value in read.value) != (write.f == "remove")
    if write.f == "append" and isinstance(read.value, str):
        return str(write.value) in read.value
    return bool(read.value == write.value)


class _History:
    def __init__(self, execution: Execution) -> None:
        self.trace: Trace = execution.trace
        self.operations: Operations = execution.operations
        self.is_read = has_text(self.operations.f, len(self.operations), lambda f: f in READS)
        self.is_write = ~self.is_read & (self.operations.outcome != Outcome.FAIL)

    def source(self, read: int) -> int | None:
        """The only write of the value that a read returned."""
        returned = self.operations.returned
        if not self.is_read[read] or returned is None or returned.at(read) is None:
            return None
        writes = self.writes_of(read, parse_value(returned.at(read)))
        return int(writes[0]) if len(writes) == 1 else None

    def writes_of(self, operation: int, value: Any) -> Int64:
        """The calls that write a value to an operation's key, also as the new value of a cas."""
        key = self.operations.keys[0]
        is_candidate = self.is_write & (key == key[operation])
        # A call that is logged in one line has its value only in the completion.
        is_invoked = self.operations.invoke >= 0
        return concat(
            _having(self.operations.invoked, value, is_candidate & is_invoked),
            _having(self.operations.returned, value, is_candidate & ~is_invoked),
        )

    def call(self, number: int) -> Call:
        all_ = self.operations
        invoke = int(all_.invoke[number])
        completion = int(all_.completion[number])
        first = invoke if invoke >= 0 else completion
        last = completion if completion >= 0 else invoke
        f, key = (None if column is None else column.at(number) for column in (all_.f, all_.key))
        values = all_.returned if self.is_read[number] or invoke < 0 else all_.invoked
        value = parse_value(None if values is None else values.at(number))
        is_unique = is_alone = False
        if self.is_write[number]:
            rivals = self.is_write & (all_.keys[0] == all_.keys[0][number])
            overlaps = (all_.start <= all_.end[number]) & (all_.end >= all_.start[number])
            is_alone = int((rivals & overlaps).sum()) == 1
            if f == "cas" and isinstance(value, list) and len(value) == 2:
                value = value[1]
            is_unique = value is not None and len(self.writes_of(number, value)) <= 1

        start = time_at(self.trace, first)
        end = time_at(self.trace, last)
        return Call(
            f=str(f),
            key=None if key is None else str(key),
            value=value,
            invoke=first,
            completion=last,
            start=start,
            end=end,
            is_unique=is_unique,
            is_alone=is_alone,
        )


def _having(values: Column | None, value: Any, among: Bool) -> Int64:
    """Those of some operations whose value is the given one, or a list that ends with it."""
    if values is None:
        return np.empty(0, np.int64)
    rows = np.flatnonzero(among & values.filled)
    if values.texts is None:
        return rows[values.array[rows] == value] if isinstance(value, int) else rows[:0]
    text = re.escape(json.dumps(value, ensure_ascii=False, separators=(",", ":"))[:MAX_LENGTH])
    return rows[matching(values.texts.take(values.array[rows]), rf"^{text}$|,{text}\]$")]
