"""Lays out a trace so that a rule can ask for any process's state at any event.

Protocol rules are about state, such as "a server's term never decreases". But a trace interleaves
the events of all processes, and each event records only a few fields. Replaying millions of events
in Python would be too slow. So `Timeline` sorts the events by process, keeping each process's own
order, and a state variable becomes an array with one value per event::

    position                  0    1    2    3    4
    process                   A    A    A    B    B
    row of the trace          0    2    4    1    3
    term, as recorded         3   -1    2   -1    5     `numbers`; -1 means absent or unknown
    term after the event      3    3    2   -1    5     `carry_forward`
    term before the event    -1    3    3   -1   -1     `before`

Comparing the last two lines shows that A's term fell at position 2. A *position*, usually called
`at`, is an index into these arrays, and not a row of the trace. Arrays of shape (n,) have a value
per position, and those of shape (names,) have one per process.

The invariant is that each process's events are adjacent and in order. So its previous event is at
``at - 1``, except at its `first` event, where every operation starts afresh: B does not inherit A's
term. Positions say nothing about the order of events in different processes.

Carrying a value forward assumes that it did not change without a record. Before a rule relies on
the absence of an event, it must therefore ask whether the process would have logged one
(`records`). A large run may be checked in *parts*, and one part cannot tell that. So each part
comes with the run's *sample*: a few rows that show every sort of event at every process.

Read `carry_forward` and `before` first. The rest of the class reads columns, numbers the processes,
and turns positions back into events for a report. Each *family* of checks, such as Raft's, has a
subclass, which is called its *view* of the trace.
"""

from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import pairwise
from typing import Any, Self

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import (
    Bool,
    Int64,
    concat,
    factorize,
    inverse_permutation,
    isin,
    mask_of,
    order_by,
    running_max_by_group,
)
from tracekit.base.arrow_functions import call_function
from tracekit.base.packed import Expanding, Packed, in_runs
from tracekit.base.statements import Statement, Why
from tracekit.base.words import with_subjects
from tracekit.checks.rules import witness
from tracekit.checks.rules.assumed_whole import AssumedWhole
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.gaps import DeclaredWhole, Gaps, Logging, logging_of, whole_run
from tracekit.checks.rules.sections import sections_of
from tracekit.execution import Execution, transient
from tracekit.results import Violation
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import Kind
from tracekit.trace.values.code_places import place_of


def _by_position(execution: Execution) -> tuple[Int64, Int64 | Packed, Bool]:
    """The `process`, `begin` and `first` of `Timeline`. All families share them."""
    starts = execution.program_order.starts
    first = mask_of(starts[:-1][np.diff(starts) > 0], starts[-1])
    sizes = np.diff(starts)
    return np.repeat(np.arange(len(sizes)), sizes), in_runs(np.repeat(starts[:-1], sizes)), first


def _names_by_position(execution: Execution) -> NDArray[Any]:
    """The code of each event's name. The values are meaningless if the trace has no names."""
    column = execution.trace.get("name")
    rows = execution.program_order.rows
    return rows if column is None else column.array[rows]


@transient
class Timeline:
    """Columns and states by position. A family of checks subclasses this to add its own relations.

    Attributes
    ----------
    rows, process: int64, shape (n,): the trace's row and the process at each position.
    first: bool, shape (n,): whether the event is its process's first.
    begin: int64, shape (n,): the position of the first event of the same process.
    sections: the independent runs in the trace. Only the groups of Raft are ever more than one.
    """

    names_from: Sequence[str] = ("peer",)
    """Columns that may name processes which have no recorded event."""
    begin: Expanding[Int64] = Expanding()

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        self.trace = execution.trace
        self.rows = execution.program_order.rows
        self.process, self.begin, self.first = execution.derive(_by_position)
        self.sections = execution.derive(sections_of)

    @property
    def positions(self) -> Int64:
        """Shape (n,): the position of each row of the trace."""
        return inverse_permutation(self.rows)

    # What a part of a large run must take from the whole (`tracekit.analysis.parts`)

    @property
    def of_run(self) -> Self:
        """The view to ask what the whole run records: this one, or in a part, the sample's."""
        return self if self.trace.outline is None else whole_run(self.execution).derive(type(self))

    @property
    def by_column(self) -> bool:
        """Whether this is a part of a run that was split by a column's values, and not by time.

        Other parts then have events of the same period, and their messages may order events that
        seem concurrent here.
        """
        return self.trace.outline is not None and self.trace.outline.by_column

    def in_run(self, processes: Callable[[Self], Bool]) -> Bool:
        """Shape (names,): the processes that pass a test, either here or in the run's sample.

        processes: the test. It takes a view, and returns a mask of that view's processes.
        """
        whole = self.of_run
        if whole is self:
            return processes(self)
        chosen_here = processes(self)
        chosen_in_sample = {whole.names[code] for code in np.flatnonzero(processes(whole)).tolist()}
        return chosen_here | self.among(chosen_in_sample)

    def records_in_run(self, events: Callable[[Self], Bool]) -> Bool:
        """Like `AssumedWhole.records`, but events in other parts of the run count too."""
        return self.assumed_whole.intact & self.logs_sort(events)

    def logs_sort(self, events: Callable[[Self], Bool]) -> Bool:
        """Shape (names,): the processes that log this sort of event, though perhaps with gaps."""
        return self.or_declared(self.in_run(lambda view: view.shows(events(view))))

    def or_declared(self, recorders: Bool) -> Bool:
        """Extends a mask of the processes that log some sort of event.

        If any process logs that sort, those that are declared to leave out nothing would have
        logged it too, so they are added.
        """
        return recorders | (self.among(self.gaps.declared_all) & recorders.any())

    # Columns

    def integer_type(self, column: str) -> type[Any]:
        """The type in which `numbers` and `texts` return a column.

        A family may save memory with a narrower one.
        """
        return np.int64

    def numbers(self, column: str) -> Int64:
        """A column of integers; -1 where absent."""
        data = self.trace.get(column)
        kind = self.integer_type(column)
        if data is None or data.texts is not None:
            return np.full(len(self.rows), -1, kind)
        return data.gather(self.rows, kind)

    def texts(
        self, column: str, code: Callable[[str], int] | None = None, at: Int64 | slice = slice(None)
    ) -> Int64:
        """A column of strings as codes; -1 where absent.

        code: maps a string to its code. By default the codes are arbitrary, but equal for equal
            strings.
        at: the positions to read.
        """
        data = self.trace.get(column)
        rows = self.rows[at]
        if data is None or data.texts is None:
            return np.full(len(rows), -1, self.integer_type(column))
        codes = range(len(data.texts)) if code is None else map(code, data.texts.to_pylist())
        coded: Int64 = np.array([*codes, -1], self.integer_type(column))[data.array[rows]]
        return coded

    def values(self, column: str, code: Callable[[str], int] | None = None) -> Int64:
        """A column of strings or numbers as codes, equal for equal values; -1 where absent.

        code: maps a value, as a string, to its code. Pass it when several columns must share their
            codes.
        """
        data = self.trace.get(column)
        if data is None or data.texts is not None:
            return self.texts(column, code)
        distinct, codes = factorize(data.array)
        if code is not None:
            codes = np.array([code(str(value)) for value in distinct.tolist()], np.int64)[codes]
        return np.where(data.filled, codes, -1)[self.rows]

    def flags(self, column: str, absent: bool = False) -> Bool:
        """A column of booleans."""
        data = self.trace.get(column)
        if data is None or data.dtype != np.bool_:
            return np.full(len(self.rows), absent)
        flags: Bool = np.where(data.filled, data.array, absent)[self.rows]
        return flags

    def present(self, column: str) -> Bool:
        """Which events have a value in this column."""
        data = self.trace.columns.get(column)
        return np.zeros(len(self.rows), np.bool_) if data is None else data.filled[self.rows]

    def named(self, *names: str) -> Bool:
        """Which events have one of these names."""
        column = self.trace.get("name")
        codes = [] if column is None or column.texts is None else map(column.code, names)
        return isin(
            self.execution.derive(_names_by_position), [code for code in codes if code >= 0]
        )

    def kind(self, *kinds: Kind) -> Bool:
        """Which events have one of these kinds."""
        return isin(self._kind, kinds)

    @cached_property
    def _kind(self) -> NDArray[np.int8]:
        return self.trace.kind[self.rows]

    @cached_property
    def one_recorder(self) -> bool:
        """Whether one recorder numbered the events of all processes.

        That is so if the column `index` totally orders all events and keeps each process's order.
        """
        data = self.trace.get("index")
        if data is None or data.texts is not None or not self._everywhere("index"):
            return False
        index = self.numbers("index")
        if self.sections.any(~self.first & (index <= self.before(index))):
            return False
        return bool(
            self.sections.agree(
                self.sections.count_distinct(index) == np.diff(self.sections.bounds)
            )
        )

    @cached_property
    def time_rank(self) -> Int64:
        """Each event's rank in real time.

        The result is empty unless one recorder or the simulator's clock saw all events.
        """
        column = "index" if self.one_recorder else "true_time_ns"
        data = self.trace.get(column)
        if data is None or data.texts is not None or not self._everywhere(column):
            return np.empty(0, np.int64)
        keys = [data.array.astype(np.int64, copy=False)]
        if not self.execution.program_order.in_file_order:
            # The order of the rows means nothing here, so break ties by causal order.
            keys.append(self.execution.happens_before.lamport(np.arange(len(self.trace))))
        rank = inverse_permutation(order_by(*keys))[self.rows]
        keeps_program_order = (self.first[1:] | (np.diff(rank) > 0)).all()
        return rank if keeps_program_order else rank[:0]

    def _everywhere(self, column: str) -> bool:
        """Whether every event has a value in this column, here and in the run's sample."""
        if self.sections.any(~self.trace.columns[column].filled):
            return False
        return bool(self.trace.whole.columns[column].filled.all())

    # Processes. A process's code is its index in `names`.

    @cached_property
    def names(self) -> tuple[str, ...]:
        """The trace's processes, followed by those that are only mentioned (see `names_from`)."""
        mentioned = (name for column in self.names_from for name in self.distinct(column))
        return tuple(dict.fromkeys((*self.trace.processes, *mentioned)))

    @cached_property
    def codes(self) -> dict[str, int]:
        """The code of each process, by name."""
        return {name: code for code, name in enumerate(self.names)}

    @cached_property
    def section_of_name(self) -> Int64:
        """Shape (names,): the section of each process."""
        return self.sections.of_names(self.names)

    def count_by_section(self, processes: Int64) -> Int64:
        """Shape (sections,): how many of these processes each section has."""
        return np.bincount(self.section_of_name[processes], minlength=len(self.sections))

    @cached_property
    def byzantine(self) -> tuple[str, ...]:
        """Processes that the run or a `fault.byzantine` event declares Byzantine."""
        return self.trace.whole.byzantine

    @cached_property
    def honest(self) -> Bool:
        """Shape (names,): which processes are not Byzantine. Rules bind only these."""
        return np.array([name not in self.byzantine for name in self.names], np.bool_)

    @cached_property
    def peer(self) -> Int64:
        """The process at the other end of each message; -1 if unknown.

        It comes from the column `peer`, or else from pairing sends with their receives.
        """
        peer = self.texts("peer", lambda name: self.codes.get(name, -1))
        if not (self.kind(Kind.SEND, Kind.RECEIVE) & (peer < 0)).any():
            return peer
        process = self.trace.process
        sends = self.execution.messages.send_of
        other = np.full(len(self.rows), -1)
        receives = np.flatnonzero(sends >= 0)
        sends = sends[receives]
        other[sends] = process[receives]
        other[sends[other[sends] != process[receives]]] = -1  # Several processes received it.
        other[receives] = process[sends]
        return np.where(peer < 0, other[self.rows], peer)

    def distinct(self, column: str) -> list[str]:
        """The distinct strings in a column, or in its lists."""
        lists = self.trace.lists(column)
        data = self.trace.get(column) if lists is None else lists.items
        if not isinstance(data, Column) or data.texts is None:
            return []
        return [text for text in data.texts.to_pylist() if text]

    def listed(self, column: str) -> tuple[Int64, Int64]:
        """Flattens a column of lists of names.

        Returns each listed process and the position of its event.
        """
        lists = self.trace.lists(column)
        if lists is None or not isinstance(lists.items, Column) or lists.items.texts is None:
            return np.empty(0, np.int64), np.empty(0, np.int64)
        codes = np.array(
            [*(self.codes.get(text, -1) for text in lists.items.texts.to_pylist()), -1], np.int64
        )
        process = codes[lists.items.array]
        at = np.repeat(self.positions, np.diff(lists.bounds))
        return process[process >= 0], at[process >= 0]

    def groups(self, *columns: str) -> tuple[Int64, list[tuple[tuple[int, ...], ...]]]:
        """Numbers the distinct sets of processes that events list, such as sets of voters.

        Returns a code for each position (-1 where the first column is absent) and, for each code,
        the processes in each column. Sets are compared by the sum of a pseudorandom number per
        name, which ignores their order and takes O(listed names).
        """
        lists = [self.trace.lists(column) for column in columns]
        codes = np.full(len(self.rows), -1)
        if lists[0] is None:
            return codes, []
        at = np.flatnonzero(lists[0].filled[self.rows])
        keys = np.stack([_set_hashes(column, self.rows[at]) for column in lists])
        _, example, code = np.unique(keys, axis=1, return_index=True, return_inverse=True)
        codes[at] = code.reshape(-1)
        named = [
            [column.at(int(row)) if column else () for column in lists]
            for row in self.rows[at[example]]
        ]
        return codes, [tuple(self.group(names or ()) for names in one) for one in named]

    def group(self, names: Iterable[str | None]) -> tuple[int, ...]:
        """The distinct codes of these processes, sorted."""
        return tuple(sorted({self.codes[name] for name in names if name}))

    # State before and after each event

    def carry_forward(self, values: Int64, known: Bool) -> Int64:
        """The latest known value within each process; -1 until there is one."""
        if not known.any():
            return np.full(len(values), -1, np.result_type(values, -1))
        if known.all():
            return values.copy()
        # Repeat each known value up to the next one, or up to the start of the next process.
        at = np.flatnonzero(known | self.first)
        return np.repeat(np.where(known[at], values[at], -1), np.diff(at, append=len(values)))

    def before(self, values: NDArray[Any]) -> NDArray[Any]:
        """The value before each event; -1 at a process's first event."""
        earlier = np.empty(len(values), np.result_type(values, np.int8))
        earlier[1:] = values[:-1]
        earlier[self.first] = -1
        return earlier

    def running_max(self, values: Int64) -> Int64:
        """The largest value so far within each process."""
        if len(self.sections) > 1:  # Many processes with few events each are not worth a loop.
            return running_max_by_group(self.process, values)
        maxima = np.empty_like(values)
        for start, end in pairwise(concat(np.flatnonzero(self.first), len(maxima)).tolist()):
            maxima[start:end] = np.maximum.accumulate(values[start:end])
        return maxima

    def next_event(self, events: Bool, at: Int64) -> Int64:
        """The first of `events` in the same process from each position on; -1 if there is none."""
        positions = np.flatnonzero(events)
        following = concat(positions, -1)[np.searchsorted(positions, at)]
        return np.where(self.process[following] == self.process[at], following, -1)

    def since(self, values: Int64, at: int) -> int:
        """The position since which the process has had the value that it has at `at`."""
        other = np.flatnonzero(values[self.begin[at] : at] != values[at])
        return int(self.begin[at] + (other[-1] + 1 if len(other) else 0))

    # What each process records. Only there does the absence of an event prove that it did not
    # happen.

    def records(self, events: Bool) -> Bool:
        """Shape (names,): the processes that record every event of the sort marked in `events`.

        Such a process logs this sort of event (see `AssumedWhole.records`), and its log is declared
        whole and shows no gap (see `tracekit.checks.rules.gaps`).
        """
        recorded = self.assumed_whole.records(events)
        policy = self.execution.derive(DeclaredWhole)
        for process in np.flatnonzero(recorded).tolist():
            recorded[process] = policy.why_incomplete(process) is None
        return recorded

    @cached_property
    def assumed_whole(self) -> AssumedWhole:
        """The policy that trusts a log unless something shows a gap.

        On its own it is not safe against cut logs.
        """
        return AssumedWhole(self)

    @property
    def gaps(self) -> Gaps:
        """The facts about what the recording lacks."""
        return self.execution.derive(Gaps)

    @property
    def logging(self) -> Logging:
        """The facts about how the run was logged."""
        return logging_of(self.trace)

    def among(self, names: Container[str]) -> Bool:
        """Shape (names,): which processes are among these, such as `Gaps.declared_starts`."""
        return np.array([name in names for name in self.names], np.bool_)

    def shows(self, events: Bool) -> Bool:
        """Shape (names,): which processes have one of these events, given as a mask by position."""
        return np.bincount(self.process[events], minlength=len(self.names)) > 0

    def merely_counts(self, command: str, index: str) -> tuple[Statement, ...]:
        """Returns a reason not to pass if the column `command` only repeats the column `index`.

        No two commands at an index could then differ, so comparing them would prove nothing.
        """
        if (
            self.trace.run.marks.has_only_changes
        ):  # No template can have mistaken one for the other.
            return ()
        commands = self.trace.get(command)
        indices = self.trace.get(index)
        if commands is None or indices is None or indices.texts is not None:
            return ()
        rows = np.flatnonzero(commands.filled & indices.filled)

        # The first row usually differs, which saves converting both columns to strings.
        firsts = self.sections.lowest(rows, rows)
        begins_alike = [
            row >= 0 and str(commands.at(row)) == str(indices.at(row)) for row in firsts.tolist()
        ]
        if not self.sections.agree((self.sections.count(rows) >= 2) & np.array(begins_alike)):
            return ()

        command_texts, index_texts = (
            column.take(rows).to_arrow().cast("string") for column in (commands, indices)
        )
        differs = call_function("not_equal", [command_texts, index_texts]).to_numpy(
            zero_copy_only=False
        )
        if self.sections.any(rows[differs]):
            return ()

        return (
            Statement(
                Why.NOTHING_EXAMINED,
                f"{command} always equals {index}, so no two commands can differ",
            ),
        )

    def partly_recorded(self, events: Bool, column: str) -> tuple[Statement, ...]:
        """Returns a reason not to pass if some of these events lack a column that others have.

        A rule that groups events by that column would overlook them.
        """
        present = self.present(column)
        lacking = np.flatnonzero(events & ~present)
        anywhere = self.trace.whole.columns.get(column)
        if not len(lacking) or not (
            present.any() or (anywhere is not None and anywhere.filled.any())
        ):
            return ()
        return (
            Statement(Why.FIELD_MISSING, f"{column} is missing at {self.event(int(lacking[0]))}"),
        )

    def starts_with(self, *names: str) -> Bool:
        """Shape (names,): the processes whose log begins with a start event, like ``raft.init``.

        Only events with the same prefix, here ``raft.``, are considered. A start event elsewhere in
        the log proves nothing, because a log that begins late may contain a later restart.
        """
        if self.by_column:
            whole = whole_run(self.execution).derive(Timeline)
            return self.among(
                {whole.names[code] for code in np.flatnonzero(whole.starts_with(*names)).tolist()}
            )
        domains = tuple(f"{name.partition('.')[0]}." for name in names)
        at = np.flatnonzero(
            self.named(*(name for name in self.trace.names if name.startswith(domains)))
        )
        first = at[np.unique(self.process[at], return_index=True)[1]]
        return isin(np.arange(len(self.names)), self.process[first[self.named(*names)[first]]])

    @property
    def unhealed(self) -> Statement | None:
        """Why a fault may have lasted until the end; None if all are known to be repaired."""
        faults = np.flatnonzero(self.kind(Kind.FAULT))[-1:]
        if len(faults) and not self.named("fault.heal")[faults[0]]:
            sentence = (
                f"the last fault, {self.event(faults[0])}, is not known to be repaired (no "
                "fault.heal after it)"
            )
            return Statement(Why.NOT_SETTLED, sentence)
        for name in ("fault.drop-messages", "fault.hold-messages"):
            if self.named(name).sum() > self.named(f"{name}-end").sum():
                return Statement(Why.NOT_SETTLED, f"a {name} has no {name}-end")
        return None

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Why the values of these fields cannot be used, so that the check cannot hold.

        A family overrides this.
        """
        return ()

    # Descriptions

    def value(self, column: str, at: int | np.integer[Any]) -> Any:
        """The value of a column at a position."""
        return self.trace.columns[column].at(int(self.rows[at]))

    def name(self, at: int | np.integer[Any]) -> str:
        """The name of the process at a position."""
        return self.names[int(self.process[at])]

    def rows_at(self, at: Int64) -> Int64:
        """The trace's rows at some positions."""
        return self.rows[at]

    def event(self, at: int | np.integer[Any]) -> str:
        """The event's public name: ``n1:40``."""
        return self.trace.event(int(self.rows[at]))

    def text(self, at: int | np.integer[Any]) -> str:
        """What the event did, in a few words."""
        return self.execution.text(int(self.rows[at]))

    def in_file_order[FactsT: Facts](self, facts: FactsT) -> FactsT:
        """Sorts facts by the trace's rows, which is usually the order in which they happened."""
        return facts[order_by(self.rows[facts.at])]

    def violation(
        self,
        anomaly: str,
        summary: str,
        events: Iterable[tuple[int | np.integer[Any], str]],
        facts: Mapping[str, Any],
        damage: str = "",
        rivals: Iterable[int | np.integer[Any]] = (),
        draw: Callable[[Sequence[int], Mapping[str, Any]], Mapping[str, Any] | None] | None = None,
        missing: str = "",
    ) -> Violation:
        """Builds a violation from the position and description of each event.

        The rule was broken at the last one.

        rivals: the positions of events that contradict each other, if the rule does not say which
            one is wrong.
        draw: replaces `picture`, for a family whose picture needs more than its timeline.
        missing: what a single missing line would have to record to explain the violation, if one
            could.
        """
        events = list(events)
        positions = {self.event(at): int(at) for at, _ in events}
        rows = [(int(self.rows[at]), text) for at, text in events]
        summary, damage = (with_subjects(text, self.codes) for text in (summary, damage))
        summary += self._say_where(events[-1][0])
        violation = witness.violation(
            self.execution, anomaly, summary, rows, facts=facts, damage=damage
        )
        picture = (draw or self.picture)(
            [positions[event.event] for event in violation.events], facts
        )
        others = tuple(self.event(at) for at in rivals if at != events[-1][0])
        # A log of state changes numbers its lines, so a missing one would have been noticed.
        may_lack_line = missing and not self.trace.run.marks.has_only_changes
        unless = f"One missing line would explain this: {missing}." if may_lack_line else ""
        return replace(violation, moment=picture, rivals=others, unless=unless)

    def _say_where(self, at: int | np.integer[Any]) -> str:
        """A sentence that names the function in which a rule was broken, if that is recorded."""
        if "raft.lost" in self.trace and (why := self.value("raft.lost", at)):
            return f" {why}"
        place = place_of(self.trace, int(self.rows[at]))
        return f" This happened in {place}." if place else ""

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """The data for the family's picture of a violation (`Violation.moment`), or None.

        It is None if the violation has no picture.

        positions: the violation's events, in the order of its steps.
        facts: the violation's facts.
        """
        return None


def splitmix64(count: int) -> Int64:
    """Shape (count,): fixed pseudorandom numbers.

    Two different subsets have the same sum with probability 2^-64.

    This is SplitMix64 (Steele, Lea & Flood, OOPSLA 2014). Importing numpy.random would take longer
    than checking a small trace.
    """
    mixed = np.arange(1, count + 1, dtype=np.uint64) * np.uint64(0x9E3779B97F4A7C15)
    mixed = (mixed ^ (mixed >> np.uint64(30))) * np.uint64(0xBF58476D1CE4E5B9)
    mixed = (mixed ^ (mixed >> np.uint64(27))) * np.uint64(0x94D049BB133111EB)
    numbers: Int64 = (mixed ^ (mixed >> np.uint64(31))).view(np.int64)
    return numbers


def _set_hashes(lists: ListColumn | None, rows: Int64) -> Int64:
    """A hash of each row's list of names that ignores their order."""
    if (
        lists is None
        or not isinstance(lists.items, Column)
        or lists.items.texts is None
        or not len(lists.items)
    ):
        return np.zeros(len(rows), np.int64)
    with np.errstate(over="ignore"):
        sums = np.concatenate(
            [[0], np.cumsum(splitmix64(len(lists.items.texts) + 1)[lists.items.array])]
        )
        return np.asarray(sums[lists.bounds[rows + 1]] - sums[lists.bounds[rows]], np.int64)
