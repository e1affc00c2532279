"""Events as a monitor sees them: selected by patterns, with their fields as Python values."""

import re
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.statements import Statement, Why, facts_of
from tracekit.checks.rules.fields import has_text
from tracekit.errors import nearest
from tracekit.execution import Execution
from tracekit.history.models import UNKNOWN
from tracekit.history.models.values import decoded, frozen
from tracekit.history.operations import Outcome
from tracekit.trace.columns import ListColumn, texts_of
from tracekit.trace.schema import KINDS, Kind
from tracekit.trace.trace import DIGITS, RECORD_KEY, Trace, parse_own_value
from tracekit.trace.values.long_integers import exact_values

LITERAL = re.compile(r"-?(?:0|[1-9]\d*)(?:\.\d+)?|true|false|null|[\[{].*")
"""The values of a record that are not strings. ``007`` and ``12e4`` may be ids."""


class NotRecorded(AttributeError):
    """A monitor needs a field that an event lacks, so its verdict is unknown."""

    @property
    def reason(self) -> Statement:
        """The message as a reason, with its facts."""
        return Statement(Why.FIELD_MISSING, str(self), **facts_of(self.args[0]))


@dataclass(frozen=True)
class Pattern:
    """Selects events by name and by field values.

    Attributes
    ----------
    names: names or globs, one of which must match. An operation also matches by its `f`. Empty
        matches any event.
    where: required field values. ``...`` matches any recorded value, and None matches an absent
        one.
    """

    names: tuple[str, ...]
    where: Mapping[str, Any]

    def __post_init__(self) -> None:
        if not all(isinstance(name, str) for name in self.names):
            raise TypeError(
                'the decorator takes the names of events, as in @rule("name") or @action("name", '
                '"other")'
            )

    def __str__(self) -> str:
        fields = (
            f"{field}={'...' if value is ... else repr(value)}"
            for field, value in self.where.items()
        )
        return " ".join([" or ".join(self.names) or "*", *fields])

    def fits(self, name: str) -> bool:
        """Whether a name matches."""
        return not self.names or any(name == own or fnmatchcase(name, own) for own in self.names)

    def named(self, trace: Trace) -> Bool:
        """Shape (n,): the rows that have one of the names."""
        matches = np.full(len(trace), not self.names)
        for column in (trace.get("name"), trace.get("f")):
            matches |= has_text(column, len(trace), self.fits)
        return matches


class EventTable:
    """The events whose names match some patterns.

    A column is converted to Python values when it is first read.

    Attributes
    ----------
    first, last: shape (k,): the rows at which each event begins and ends. They differ for
        operations.
    kind: shape (k,): each event's `Kind`; for an operation, how it ended.
    order_unlinked: gives the result of `Event.precedes` for processes that nothing links.
    """

    def __init__(self, execution: Execution, patterns: Sequence[Pattern]) -> None:
        self.execution = execution
        self.trace = execution.trace
        operations = execution.operations
        points = np.flatnonzero(~self.trace.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO))
        first = concat(points, operations.row)
        last = concat(
            points, np.where(operations.completion >= 0, operations.completion, operations.row)
        )
        kind = concat(
            self.trace.kind[points], np.array([Kind[o.name] for o in Outcome])[operations.outcome]
        )
        named = np.logical_or.reduce([pattern.named(self.trace) for pattern in patterns])
        kept = named[first] | named[last]
        self.first = first[kept]
        self.last = last[kept]
        self.kind = kind[kept]
        self._columns: dict[str, list[Any]] = {}
        self._links: dict[tuple[int, int], bool] = {}
        self.order_unlinked: Callable[[Event, Event], bool] = lambda first, second: False

    def can_order(self, one: Event, other: Event) -> bool:
        """Whether the recording would show that one event precedes another, if it did."""
        if not self._are_linked(one._process, other._process):
            return False
        order = self.execution.happens_before
        return not len(order.unlinked) or not order.is_unknown(rows_of(one)[1], rows_of(other)[0])

    def _are_linked(self, one: int, other: int) -> bool:
        """Whether the recording could order some events of two processes."""
        if (one, other) not in self._links:
            self._links[one, other] = self._hears(one, other) or self._hears(other, one)
        return self._links[one, other]

    def _hears(self, receiver: int, sender: int) -> bool:
        """Whether one process hears from another, or vector clocks would show it if it did."""
        clocks = self.trace.lists("vclock")
        rows_at = self.execution.program_order.of_process
        if clocks is not None and all(clocks.filled[rows_at(p)].any() for p in (receiver, sender)):
            return True
        order = self.execution.happens_before
        last = order.ordered[receiver] - 1
        return bool(last >= order.starts[receiver] and order.vectors[last, sender] > 0)

    def matching(self, pattern: Pattern) -> list[int]:
        """The numbers of the events that match a pattern, which must be one of the table's."""
        named = pattern.named(self.trace)
        numbers: list[int] = np.flatnonzero(named[self.first] | named[self.last]).tolist()
        for field, wanted in pattern.where.items():
            values = self.column(field)
            wanted = frozen(wanted)
            numbers = [
                i
                for i in numbers
                if (values[i] is not None if wanted is ... else values[i] == wanted)
            ]
        return numbers

    def events(self, numbers: Sequence[int]) -> list[Event]:
        """The events with these numbers, in an order that respects happens-before."""
        order = self.execution.happens_before
        index = self.execution.program_order.index
        by_row = dict(zip(self.first[list(numbers)].tolist(), numbers, strict=True))
        first = order.linearized(list(by_row))
        at = np.array([by_row[row] for row in first.tolist()], np.int64)
        process = self.trace.process[first]
        receive = order.last_receive[first]
        receive = np.where(receive < order.ordered[process], receive, -1)
        end = np.where(self.kind[at] == Kind.INFO, len(self.trace), index[self.last[at]])
        return [
            Event(self, *values)
            for values in np.column_stack([at, process, index[first], end, receive]).tolist()
        ]

    def column(self, field: str) -> list[Any]:
        """Every event's value of a field; None where it has none."""
        if field not in self._columns:
            self._columns[field] = self._read(field)
        return self._columns[field]

    def _read(self, field: str) -> list[Any]:
        if field == "process":
            return [self.trace.processes[code] for code in self.trace.process[self.first].tolist()]
        if field == "kind":
            labels = list(KINDS)
            return [labels[kind] for kind in self.kind.tolist()]
        if field == "seq":
            return list(self.trace.seq[self.first].tolist())

        name = self._full_name(field)
        values = _either(self._values(name, self.last), self._values(name, self.first))
        if field == "name":
            return _either(values, self.column("f"))
        if field in ("argument", "answer"):
            recorded = self._values("value", self.first if field == "argument" else self.last)
            for i in np.flatnonzero(isin(self.kind, (Kind.OK, Kind.FAIL, Kind.INFO))).tolist():
                values[i] = (
                    UNKNOWN if field == "answer" and self.kind[i] == Kind.INFO else recorded[i]
                )
        return self._fill_from_records(values, field)

    def _fill_from_records(self, values: list[Any], key: str) -> list[Any]:
        """Gives the events that lack a field the key of that name in their lines."""
        if RECORD_KEY + key not in self.trace:
            return values
        texts = self._values(RECORD_KEY + key, self.first)
        if any(isinstance(value, str) for value in values):  # "7" and 7 would be two ids.
            return _either(values, texts)
        parsed = [decoded(text) if text and LITERAL.fullmatch(text) else text for text in texts]
        if self.trace.run.marks.is_own_protocol:
            parsed = [parse_own_value(one) if isinstance(one, str) else one for one in parsed]
            parsed = [None if one == "None" else one for one in parsed]
        return _either(values, parsed)

    def _full_name(self, field: str) -> str:
        """Expands a short field name: ``raft.term`` for ``term``."""
        names = [
            name
            for name, column in self.trace.columns.items()
            if field in (name, name.rpartition(".")[2])
            and (column.filled[self.first].any() or column.filled[self.last].any())
        ]
        if field in names or not names:
            return field
        if len(names) > 1:
            why = Statement(Why.FIELD_MISSING, f"{field} may mean {' or '.join(names)}")
            raise NotRecorded(why.with_step(f'write it in full, as in event["{names[0]}"]'))
        return names[0]

    def _values(self, name: str, rows: Int64) -> list[Any]:
        column = self.trace.columns.get(name)
        if column is None:
            return [None] * len(rows)
        if name + DIGITS in self.trace:
            return list(map(frozen, exact_values(self.trace, name, rows)))
        if isinstance(column, ListColumn):
            return [frozen(column.at(row)) for row in rows.tolist()]
        values = zip(column.array[rows].tolist(), column.filled[rows].tolist(), strict=True)
        if column.texts is None:
            return [value if present else None for value, present in values]
        texts = [decoded(text) if name == "value" else text for text in texts_of(column)]
        return [texts[code] if present else None for code, present in values]


def _either(values: list[Any], others: list[Any]) -> list[Any]:
    return [other if value is None else value for value, other in zip(values, others, strict=True)]


class Event:
    """One recorded event, or one operation from its invocation to its completion.

    Its fields are attributes: ``event.process``, ``event.name``, ``event.kind``, and
        ``event.term``, which is short for ``event["raft.term"]``. Reading a field that is not
        recorded makes the verdict unknown, unless you use `get`. An operation has an ``argument``
        and an ``answer``, and its kind is ok, fail or info. ``str(event)`` is the event's name,
        such as ``n1:40``.
    """

    # Every name without an underscore is left free for the user's fields.
    __slots__ = ("_end", "_number", "_process", "_receive", "_start", "_table")

    def __init__(
        self, table: EventTable, number: int, process: int, start: int, end: int, receive: int
    ) -> None:
        self._table = table
        self._number = number
        self._process = process
        self._start = start
        self._end = end
        self._receive = receive

    def get(self, field: str, default: Any = None) -> Any:
        """The value of a field, or the default if the event does not record it."""
        value = self._table.column(field)[self._number]
        return default if value is None else value

    def precedes(self, other: Event) -> bool:
        """Whether this event happens before the other, by program order and messages. O(1).

        It is false if the recording cannot tell, and a verdict that rests on that is unknown.
        """
        if happens_before(self, other):
            return True
        if self._process == other._process or self._table.can_order(self, other):
            return False
        return self._table.order_unlinked(self, other)

    def __getitem__(self, field: str) -> Any:
        value = self._table.column(field)[self._number]
        # nil is a value.
        if value is None and not (field in ("argument", "answer", "value") and is_operation(self)):
            trace = self._table.trace
            names = [name.removeprefix(RECORD_KEY) for name in trace.fields(rows_of(self)[1])]
            recorded = {name.rpartition(".")[2]: name for name in names}
            why = Statement(Why.FIELD_MISSING, f"{field} is not recorded at {self}")
            if near := [recorded[name] for name in nearest(field, recorded, 1)]:
                step = f"replace {field} with {near[0]} in the monitor"
                why = why.reworded(f"{why} (did you mean {near[0]}?)", step=step)
            elif trace.run.is_described:
                step = f"if its line has that key, add {field}={{{field}}} after the verb"
                why = why.with_step(step, in_brackets=True)
            raise NotRecorded(why)
        return value

    def __getattr__(self, field: str) -> Any:
        if field.startswith("_"):
            raise AttributeError(field)
        return self[field]

    def __contains__(self, field: str) -> bool:
        return self.get(field) is not None

    def __repr__(self) -> str:
        return self._table.trace.event(rows_of(self)[1])


def happens_before(first: Event, second: Event) -> bool:
    """Whether program order and the recorded messages put one event before another."""
    if first._process == second._process:
        return first._end < second._start
    if second._receive < 0:
        return False
    vectors = first._table.execution.happens_before.vectors
    return bool(vectors.item(second._receive, first._process) > first._end)


def rows_of(event: Event) -> tuple[int, int]:
    """The rows of the trace at which an event begins and ends."""
    return event._table.first.item(event._number), event._table.last.item(event._number)


def is_operation(event: Event) -> bool:
    """Whether the event is a client's operation."""
    return event["kind"] in ("ok", "fail", "info")


def select(execution: Execution, patterns: Sequence[Pattern]) -> dict[Event, list[int]]:
    """Maps each event that matches a pattern to the numbers of its patterns.

    The events are in an order that respects causality.
    """
    table = EventTable(execution, patterns)
    fitting: dict[int, list[int]] = {}
    for which, pattern in enumerate(patterns):
        for number in table.matching(pattern):
            fitting.setdefault(number, []).append(which)
    return {event: fitting[event._number] for event in table.events(list(fitting))}


def identify(event: Event, per: str | Sequence[str]) -> dict[str, str]:
    """Returns the fields that the events of a group share, as strings."""
    fields = [per] if isinstance(per, str) else per
    return {field: str(event[field]) for field in fields}


def partition(events: Sequence[Event], per: str | Sequence[str]) -> dict[str, list[Event]]:
    """Groups events by these fields, under labels such as ``term 4``. Raises `NotRecorded`."""
    fields = [per] if isinstance(per, str) else per
    parts: dict[tuple[Hashable, ...], list[Event]] = {}
    for event in events:
        parts.setdefault(tuple(event[field] for field in fields), []).append(event)
    return {
        ", ".join(map("{} {!r}".format, fields, values, strict=True)): part
        for values, part in parts.items()
    }
