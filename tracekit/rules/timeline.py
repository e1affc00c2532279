"""A trace as a timeline: process after process, each in its program order, with the state after every event.

A position in it is a *place*. What an event does not record is as it was before at its process.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, factorize, isin, order_by, unique
from tracekit.base.words import with_subjects
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.rules import witness
from tracekit.rules.facts import FactsT
from tracekit.rules.gaps import AssumedWhole, DeclaredWhole, Gaps
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import Kind


class Timeline:
    """Columns and states by place. What a family of checks reads of a trace is a subclass.

    Attributes
    ----------
    rows, process: int64, shape (n,): the trace's row and the process at each place.
    first: bool, shape (n,): whether the process begins there.
    begin: int64, shape (n,): the place at which the process begins.
    """

    names_from: Sequence[str] = ("peer",)
    """Columns that may name processes of which no event is recorded."""

    def __init__(self, execution: Execution) -> None:
        self.execution, self.trace = execution, execution.trace
        self.rows, starts = execution.program_order.rows, execution.program_order.starts
        self.process = np.repeat(np.arange(len(starts) - 1), np.diff(starts))
        self.begin = np.repeat(starts[:-1], np.diff(starts))
        self.first = self.begin == np.arange(len(self.rows))

    @property
    def places(self) -> Int64:
        """Shape (n,): the place of each of the trace's rows."""
        places = np.empty(len(self.rows), np.int64)
        places[self.rows] = np.arange(len(self.rows))
        return places

    # What events say

    def numbers(self, column: str) -> Int64:
        """A column of integers; -1 where absent."""
        found = self.trace.get(column)
        if found is None or found.texts is not None:
            return np.full(len(self.rows), -1)
        if found.valid is None:
            return found.values.take(self.rows).astype(np.int64, copy=False)
        numbers, at = np.full(len(self.rows), -1), np.flatnonzero(found.valid.take(self.rows))  # mostly few
        numbers[at] = found.values.take(self.rows.take(at))
        return numbers

    def texts(self, column: str, code: Callable[[str], int] | None = None, at: Int64 | slice = slice(None)) -> Int64:
        """A column of texts as codes; -1 where absent. code: that of a text; None: any, equal for equal texts. at: the
        places to read."""
        found, rows = self.trace.get(column), self.rows[at]
        if found is None or found.texts is None:
            return np.full(len(rows), -1)
        codes = range(len(found.texts)) if code is None else map(code, found.texts.to_pylist())
        coded: Int64 = np.array([*codes, -1], np.int64)[found.values[rows]]
        return coded

    def values(self, column: str, code: Callable[[str], int] | None = None) -> Int64:
        """A column of texts or numbers as codes, equal for equal values; -1 where absent. code: that of a value's text,
        where several columns share their codes."""
        found = self.trace.get(column)
        if found is None or found.texts is not None:
            return self.texts(column, code)
        distinct, codes = factorize(found.values)
        if code is not None:
            codes = np.array([code(str(value)) for value in distinct.tolist()], np.int64)[codes]
        return np.where(found.present, codes, -1)[self.rows]

    def flags(self, column: str, absent: bool = False) -> Bool:
        """A column of truth values."""
        found = self.trace.get(column)
        if found is None or found.values.dtype != np.bool_:
            return np.full(len(self.rows), absent)
        flags: Bool = np.where(found.present, found.values, absent)[self.rows]
        return flags

    def present(self, column: str) -> Bool:
        """Where a column has a value."""
        found = self.trace.columns.get(column)
        return np.zeros(len(self.rows), np.bool_) if found is None else found.present[self.rows]

    def named(self, *names: str) -> Bool:
        """Events of one of the names."""
        column = self.trace.get("name")
        codes = [] if column is None or column.texts is None else map(column.code, names)
        return isin(self._name, [code for code in codes if code >= 0])

    def kind(self, *kinds: Kind) -> Bool:
        """Events of one of the kinds."""
        return isin(self._kind, kinds)

    @cached_property
    def _name(self) -> NDArray[Any]:
        column = self.trace.get("name")
        return self.rows if column is None else column.values[self.rows]

    @cached_property
    def _kind(self) -> NDArray[np.int8]:
        return self.trace.kind[self.rows]

    @cached_property
    def one_recorder(self) -> bool:
        """Whether the column `index` is one total order of all events, which agrees with each process's own."""
        found = self.trace.get("index")
        if found is None or found.texts is not None or not bool(found.present.all()):
            return False
        index = self.numbers("index")
        rises = bool((self.first[1:] | (index[1:] > index[:-1])).all())
        return rises and len(unique(index)) == len(index)

    @cached_property
    def moment(self) -> Int64:
        """Each event's rank in time, where one recorder or the simulator's clock has seen all events; else empty."""
        column = "index" if self.one_recorder else "true_time_ns"
        found = self.trace.get(column)
        if found is None or found.texts is not None or not bool(found.present.all()):
            return np.empty(0, np.int64)
        rank = np.empty(len(self.rows), np.int64)
        rank[order_by(self.numbers(column), self.rows)] = np.arange(len(self.rows))
        return rank if bool((self.first[1:] | (np.diff(rank) > 0)).all()) else rank[:0]

    # Processes, as places in `names`

    @cached_property
    def names(self) -> tuple[str, ...]:
        """The trace's processes, then others that are only spoken of (`names_from`)."""
        spoken_of = (name for column in self.names_from for name in self.distinct(column))
        return tuple(dict.fromkeys((*self.trace.processes, *spoken_of)))

    @cached_property
    def codes(self) -> dict[str, int]:
        """By name its place in `names`."""
        return {name: code for code, name in enumerate(self.names)}

    @cached_property
    def byzantine(self) -> tuple[str, ...]:
        """Processes that are declared not to keep to the protocol, by the run or by events `fault.byzantine`."""
        told = np.flatnonzero(self.named("fault.byzantine") & self.present("fault.process"))
        return tuple(dict.fromkeys((*self.trace.run.byzantine, *(self.value("fault.process", at) for at in told))))

    @cached_property
    def honest(self) -> Bool:
        """Shape (names,): all others, of whom the rules speak."""
        return np.array([name not in self.byzantine for name in self.names], np.bool_)

    @cached_property
    def peer(self) -> Int64:
        """With whom a message was exchanged: as recorded, else as the message's other end shows; -1 not known."""
        peer = self.texts("peer", lambda name: self.codes.get(name, -1))
        if not (self.kind(Kind.SEND, Kind.RECEIVE) & (peer < 0)).any():
            return peer
        process, sends, other = self.trace.process, self.execution.messages.send_of, np.full(len(self.rows), -1)
        receives = np.flatnonzero(sends >= 0)
        sends = sends[receives]
        other[sends] = process[receives]
        other[sends[other[sends] != process[receives]]] = -1  # received by several
        other[receives] = process[sends]
        return np.where(peer < 0, other[self.rows], peer)

    def distinct(self, column: str) -> list[str]:
        """The distinct texts of a column, or of the lists in it."""
        lists = self.trace.lists(column)
        found = self.trace.get(column) if lists is None else lists.items
        if not isinstance(found, Column) or found.texts is None:
            return []
        return [text for text in found.texts.to_pylist() if text]

    def listed(self, column: str) -> tuple[Int64, Int64]:
        """A column of lists of names: every process that an event lists, and the place of that event."""
        lists = self.trace.lists(column)
        if lists is None or not isinstance(lists.items, Column) or lists.items.texts is None:
            return np.empty(0, np.int64), np.empty(0, np.int64)
        codes = np.array([*(self.codes.get(text, -1) for text in lists.items.texts.to_pylist()), -1], np.int64)
        process, at = codes[lists.items.values], np.repeat(self.places, np.diff(lists.offsets))
        return process[process >= 0], at[process >= 0]

    def groups(self, *columns: str) -> tuple[Int64, list[tuple[tuple[int, ...], ...]]]:
        """Columns of lists of names, together: a code by place, -1 where the first column is absent; and for each code
        the processes that they list. O(members): equal sets are found by sums of a number drawn for each name."""
        lists = [self.trace.lists(column) for column in columns]
        codes = np.full(len(self.rows), -1)
        if lists[0] is None:
            return codes, []
        at = np.flatnonzero(lists[0].present[self.rows])
        keys = np.stack([_set_numbers(column, self.rows[at]) for column in lists])
        _, example, code = np.unique(keys, axis=1, return_index=True, return_inverse=True)
        codes[at] = code.reshape(-1)
        named = [[column.at(int(row)) if column else () for column in lists] for row in self.rows[at[example]]]
        return codes, [tuple(self.group(names or ()) for names in one) for one in named]

    def group(self, names: Iterable[str | None]) -> tuple[int, ...]:
        """Processes by their names, each once."""
        return tuple(sorted({self.codes[name] for name in names if name}))

    # What was so after an event, and before

    def carried(self, values: Int64, known: Bool) -> Int64:
        """What was last known within the process; -1 before the first time."""
        if not known.any():
            return np.full(len(values), -1)
        if known.all():
            return values.copy()
        at = np.flatnonzero(known | self.first)
        return np.repeat(np.where(known[at], values[at], -1), np.diff(at, append=len(values)))

    def before(self, values: NDArray[Any]) -> NDArray[Any]:
        """The state before each event; -1 at a process's first."""
        earlier = np.empty(len(values), np.result_type(values, -1))
        earlier[1:] = values[:-1]
        earlier[self.first] = -1
        return earlier

    def highest(self, values: Int64) -> Int64:
        """The largest value of the process so far."""
        out = np.empty_like(values)
        for start, end in pairwise(np.append(np.flatnonzero(self.first), len(out)).tolist()):
            out[start:end] = np.maximum.accumulate(values[start:end])
        return out

    def since(self, values: Int64, at: int) -> int:
        """The place from which on the process has the value that it has at one."""
        other = np.flatnonzero(values[self.begin[at] : at] != values[at])
        return int(self.begin[at] + (other[-1] + 1 if len(other) else 0))

    # What each process records. Only there does the absence of an event prove that it did not happen.

    def records(self, events: Bool) -> Bool:
        """Shape (names,): processes that record every event of this sort, so that an absent one did not happen.

        These have at least one of `events`, and their logs are declared whole (see `tracekit.rules.gaps`).
        """
        recorded, policy = self.assumed_whole.records(events), self.execution.derive(DeclaredWhole)
        for process in np.flatnonzero(recorded).tolist():
            recorded[process] = policy.why_incomplete(process) is None
        return recorded

    @cached_property
    def assumed_whole(self) -> AssumedWhole:
        """The policy that trusts a log unless something shows a gap. On its own it is not safe against cut logs."""
        return AssumedWhole(self)

    @property
    def gaps(self) -> Gaps:
        """The facts about what the recording lacks."""
        return self.execution.derive(Gaps)

    def among(self, names: Container[str]) -> Bool:
        """Shape (names,): which processes are among these, such as `Gaps.declared_starts`."""
        return np.array([name in names for name in self.names], np.bool_)

    def shows(self, events: Bool) -> Bool:
        """Shape (names,): processes that have such an event. events: by place."""
        return np.bincount(self.process[events], minlength=len(self.names)) > 0

    def partly_recorded(self, events: Bool, column: str) -> tuple[str, ...]:
        """Why it is open which events belong together: some lack a value that others have."""
        present = self.present(column)
        vague = np.flatnonzero(events & ~present)
        return (f"{column} is missing at {self.event(int(vague[0]))}",) if len(vague) and present.any() else ()

    def starts_with(self, *names: str) -> Bool:
        """Shape (names,): processes whose first event of a domain is its start. A log that begins later may have
        another start in it. names: ``raft.init``."""
        domains = tuple(f"{name.partition('.')[0]}." for name in names)
        at = np.flatnonzero(self.named(*(name for name in self.trace.names if name.startswith(domains))))
        first = at[np.unique(self.process[at], return_index=True)[1]]
        return isin(np.arange(len(self.names)), self.process[first[self.named(*names)[first]]])

    @property
    def unhealed(self) -> str:
        """Why a fault may have lasted until the end; empty where all are known to be repaired."""
        faults = np.flatnonzero(self.kind(Kind.FAULT))[-1:]
        if len(faults) and not self.named("fault.heal")[faults[0]]:
            return f"the last fault, {self.event(faults[0])}, is not known to be repaired (no fault.heal after it)"
        return ""

    def unreadable(self, *needs: str) -> tuple[str, ...]:
        """Reasons why values of some fields mean nothing, so that nothing follows from them."""
        return ()

    # In words

    def value(self, column: str, at: int | np.integer[Any]) -> Any:
        """What a column has at a place."""
        return self.trace.columns[column].at(int(self.rows[at]))

    def name(self, at: int | np.integer[Any]) -> str:
        """The name of the process at a place."""
        return self.names[int(self.process[at])]

    def event(self, at: int | np.integer[Any]) -> str:
        """The event's public name: ``n1:40``."""
        return self.trace.event(int(self.rows[at]))

    def text(self, at: int | np.integer[Any]) -> str:
        """What the event did, in a few words."""
        return self.execution.text(int(self.rows[at]))

    def in_file_order(self, facts: FactsT) -> FactsT:
        """Facts in the order of the trace's rows: mostly that in which things happened."""
        return facts[order_by(self.rows[facts.at])]

    def violation(
        self,
        anomaly: str,
        summary: str,
        events: Iterable[tuple[int | np.integer[Any], str]],
        facts: Mapping[str, Any],
        damage: str = "",
        rivals: Iterable[int | np.integer[Any]] = (),
    ) -> Violation:
        """A violation by the places of its events, each with its words; the rule was broken at the last one.

        rivals: the places of those that contradict each other, if the rule does not say which of them is wrong.
        """
        events = list(events)
        places = {self.event(at): int(at) for at, _ in events}
        rows = [(int(self.rows[at]), text) for at, text in events]
        summary, damage = (with_subjects(text, self.codes) for text in (summary, damage))
        found = witness.violation(self.execution, anomaly, summary, rows, facts=facts, damage=damage)
        moment = self.picture([places[event.event] for event in found.events], facts)
        return replace(found, moment=moment, rivals=tuple(self.event(at) for at in rivals if at != events[-1][0]))

    def picture(self, places: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """What the family's picture of a violation shows (`Violation.moment`); None: the family has none.

        places: of its events, in the order of the story; facts: its numbers and names.
        """
        return None


def splitmix64(count: int) -> Int64:
    """Shape (count,): numbers that look random and are always the same; sums of different ones are equal once in 2^64.

    SplitMix64 (Steele, Lea & Flood, OOPSLA 2014): to import numpy.random takes longer than to check a small trace.
    """
    mixed = np.arange(1, count + 1, dtype=np.uint64) * np.uint64(0x9E3779B97F4A7C15)
    mixed = (mixed ^ (mixed >> np.uint64(30))) * np.uint64(0xBF58476D1CE4E5B9)
    mixed = (mixed ^ (mixed >> np.uint64(27))) * np.uint64(0x94D049BB133111EB)
    numbers: Int64 = (mixed ^ (mixed >> np.uint64(31))).view(np.int64)
    return numbers


def _set_numbers(lists: ListColumn | None, rows: Int64) -> Int64:
    """A number for each row's list of names, the same for the same names."""
    if lists is None or not isinstance(lists.items, Column) or lists.items.texts is None or not len(lists.items):
        return np.zeros(len(rows), np.int64)
    with np.errstate(over="ignore"):
        sums = np.concatenate([[0], np.cumsum(splitmix64(len(lists.items.texts) + 1)[lists.items.values])])
        return np.asarray(sums[lists.offsets[rows + 1]] - sums[lists.offsets[rows]], np.int64)
