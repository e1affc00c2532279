"""Puts many Raft groups into one view, since a view costs far more than judging a small group.

Each group becomes a section of the batch's trace (`tracekit.checks.rules.sections`), with processes
and messages of its own. Only groups that record the same sorts of things share a batch, and a batch
falls apart if its groups turn out to differ in another way. A batch of one group keeps its names,
so only that one can describe a violation.
"""

import heapq
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cached_property
from itertools import pairwise

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, factorize, isin, split_by_label
from tracekit.checks.raft.groups import GROUP, Group, groups_of
from tracekit.checks.raft.lives import CLUSTER, MEMBERS
from tracekit.checks.raft.state import MESSAGES
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.facts import expand_ranges
from tracekit.checks.rules.gaps import logging_of, with_coverage_renamed
from tracekit.checks.rules.sections import Sections, SectionsDiffer, name_in_section, sections_of
from tracekit.execution import Execution, Options
from tracekit.history.empty_columns import is_empty
from tracekit.trace.columns import AnyColumn, Column, ListColumn
from tracekit.trace.provenance.marks import COUNTS_FROM_ZERO, LEADERS_SERVE
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

MAX_CELLS = 4_000_000
"""The most rows times processes of a batch. Vector clocks and quorums have a cell for every process
of a trace."""
VICTIM_FIELDS = ("fault.process", "server.peer")
SHARED_FIELDS = ("name", "message", "peer", "index", "time_ns", "true_time_ns", *VICTIM_FIELDS)
"""The fields that rules read besides Raft's own."""
PROCESS_FIELDS = (*Raft.names_from, *VICTIM_FIELDS)
"""The fields whose strings are names of processes."""
CONFIGURATIONS = "raft.entry_configurations"
NAME_IN_CONFIGURATION = re.compile(r"[^\s/]+")


class Batch:
    """Some groups of a run, in the run's order.

    Attributes
    ----------
    numbers: the index of each group among all groups of the run.
    trace: the rows of one group after another. Its `kept` has their rows in the run.
    sections: where each group lies in `trace`, and in the view.
    """

    def __init__(self, numbers: Int64, trace: Trace, sections: Sections, options: Options) -> None:
        self.numbers = numbers
        self.trace = trace
        self.sections = sections
        self._options = options

    def __len__(self) -> int:
        return len(self.numbers)

    def __lt__(self, other: Batch) -> bool:
        return bool(self.numbers[0] < other.numbers[0])

    @cached_property
    def raft(self) -> Raft:
        """The view of all its groups."""
        trace = _alone(self.trace) if len(self) == 1 else _side_by_side(self.trace, self.sections)
        execution = Execution(_as_run(trace), self._options)
        return Raft(execution.assuming(sections_of, lambda _: self.sections))

    def rows_in_run(self, at: Int64) -> Int64:
        """The run's rows at some positions of the view."""
        assert self.trace.kept is not None, "the trace is a selection"
        return self.trace.kept[self.raft.rows[at]]

    def split(self, labels: Int64) -> list[Batch]:
        """One batch for each label. `labels` has one for each group."""
        return [self._select(chosen) for chosen in split_by_label(labels).values()]

    def take_each(self, chosen: Int64) -> list[Batch]:
        """One batch for each of some of its groups."""
        return [self if len(self) == 1 else self._select(one) for one in chosen[:, np.newaxis]]

    def _select(self, chosen: Int64) -> Batch:
        begins = self.sections.bounds[chosen]
        ends = self.sections.bounds[chosen + 1]
        sections = Sections(concat(0, np.cumsum(ends - begins)), self.sections.work)
        return Batch(
            self.numbers[chosen],
            self.trace.select(expand_ranges(begins, ends)[1]),
            sections,
            self._options,
        )


class Batches:
    """All groups of a run, in batches. Get them with ``execution.derive(Batches)``.

    They are not `transient`, because the checks of timing need them after the rules of Raft.

    groups: by default those of `groups_of`. If there are none, there are no batches either.
    """

    def __init__(self, execution: Execution, groups: list[Group] | None = None) -> None:
        self.groups = execution.derive(groups_of) if groups is None else groups
        self._batches = sorted(_first_batches(execution, self.groups)) if self.groups else []

    def map[T](self, function: Callable[[Batch], T]) -> list[tuple[Batch, T]]:
        """Calls a function on each batch, in the order of their first groups.

        Where it raises `SectionsDiffer`, the batch is split for good, and the function is called on
        the pieces.
        """
        waiting = list(self._batches)
        results = []
        while waiting:
            batch = heapq.heappop(waiting)
            try:
                results.append((batch, function(batch)))
            except SectionsDiffer as differ:
                for piece in batch.split(differ.answers.astype(np.int64)):
                    heapq.heappush(waiting, piece)
        self._batches = [batch for batch, _ in results]
        return results

    def first_group(self) -> Batch:
        """The run's first group, alone."""
        first = self._batches[0]
        if len(first) > 1:
            self._batches = sorted(
                [*first.split(np.minimum(np.arange(len(first)), 1)), *self._batches[1:]]
            )
        return self._batches[0]


# Which groups go together


def _first_batches(execution: Execution, groups: list[Group]) -> Iterator[Batch]:
    """Sorts the groups by what they record, and cuts each sort into batches."""
    trace = replace(execution.trace, kept=None)
    sizes = np.array([len(group.rows) for group in groups])
    rows = np.concatenate([group.rows for group in groups])
    sections = Sections(concat(0, np.cumsum(sizes)), len(rows))

    def having(events: Bool) -> Bool:
        return sections.having(events[rows])

    sort = combine_codes(*(having(events).astype(np.int8) for events in _sorts_of_events(trace)))
    # An empty name also stands for nobody.
    stands_alone = np.full(len(groups), "" in trace.processes)
    # What described lines prove about entries is decided for one group at a time.
    stands_alone |= logging_of(trace).omits_events and "raft.log_from" in trace
    if _has_order_without_ids(trace):
        stands_alone |= ~having(_has_message_id(trace))
    sort = np.where(stands_alone, -1 - np.arange(len(groups)), sort)

    # Each group gets all of the run's processes if they are the components of vector clocks.
    widths = np.full(len(groups), len(trace.processes))
    if "vclock" not in trace:
        widths = sections.count_distinct(trace.process[rows])
    sorts = split_by_label(sort).values()
    batches = [batch for alike in sorts for batch in _cut_to_size(alike, sizes, widths)]

    # The columns are read once, since reading a packed one takes as long for a few rows as for all.
    in_batches = trace.select(
        np.concatenate([groups[number].rows for batch in batches for number in batch])
    )
    begin = 0
    for batch in batches:
        bounds = concat(0, np.cumsum(sizes[batch]))
        end = begin + int(bounds[-1])
        yield Batch(
            batch,
            in_batches.select(slice(begin, end)),
            Sections(bounds, len(rows)),
            execution.options,
        )
        begin = end


def _sorts_of_events(trace: Trace) -> Iterator[Bool]:
    """The events whose presence rules look up in the trace itself, rather than in its sections."""
    is_receive = trace.is_kind(Kind.RECEIVE)
    yield is_receive
    for name in sorted(trace.names.intersection(MESSAGES)):
        is_named = trace.named(name)
        yield is_named
        yield is_named & is_receive
    for column in _fields_of_rules(trace).values():
        yield column.filled
        if (
            isinstance(column, Column)
            and column.texts is not None
            and (blank := column.code("")) >= 0
        ):
            yield column.filled & (column.array != blank)
    yield _has_text(trace, "raft.effective", lambda text: text != "apply")
    yield _has_text(trace, CONFIGURATIONS, bool)
    yield _has_text(trace, CONFIGURATIONS, lambda text: bool(text.partition("/")[2].strip()))


def _fields_of_rules(trace: Trace) -> dict[str, AnyColumn]:
    names = [name for name in trace.columns if name in SHARED_FIELDS or name.startswith("raft.")]
    return {name: trace.columns[name] for name in names if name not in (GROUP, CLUSTER, MEMBERS)}


def _has_text(trace: Trace, field: str, is_wanted: Callable[[str], bool]) -> Bool:
    """Which events have such a string in a field, or in its list."""
    column = trace.columns.get(field)
    has_text = np.zeros(len(trace), np.bool_)
    cells = column.items if isinstance(column, ListColumn) else column
    if column is None or not isinstance(cells, Column) or cells.texts is None:
        return has_text
    wanted = [code for code, text in enumerate(cells.texts.to_pylist()) if is_wanted(text or "")]
    has_text[_rows_of_cells(column)[isin(cells.array, wanted)]] = True
    return has_text


def _rows_of_cells(column: AnyColumn) -> Int64:
    """The row of each value of a column, or of each item of its lists."""
    rows = np.arange(len(column))
    return np.repeat(rows, np.diff(column.bounds)) if isinstance(column, ListColumn) else rows


def _has_order_without_ids(trace: Trace) -> bool:
    """Whether vector clocks or declared channels order a group that has no message ids."""
    channels = trace.run.channels
    return "vclock" in trace or bool(channels.get("fifo") and channels.get("reliable"))


def _has_message_id(trace: Trace) -> Bool:
    ids = trace.get("message")
    if ids is None:
        return np.zeros(len(trace), np.bool_)
    has_id = ids.filled & trace.is_kind(Kind.SEND, Kind.RECEIVE)
    return has_id if ids.texts is None else has_id & (ids.array != ids.code(""))


def _cut_to_size(numbers: Int64, sizes: Int64, widths: Int64) -> list[Int64]:
    """Cuts a list of groups into batches of at most `MAX_CELLS`, or else of one group."""
    cuts = [0]
    rows = 0
    processes = 0
    for at, (size, width) in enumerate(
        zip(sizes[numbers].tolist(), widths[numbers].tolist(), strict=True)
    ):
        if rows and (rows + size) * (processes + width) > MAX_CELLS:
            cuts.append(at)
            rows = processes = 0
        rows += size
        processes += width
    return [numbers[begin:end] for begin, end in pairwise([*cuts, len(numbers)])]


# The trace that the rules see


def _as_run(trace: Trace) -> Trace:
    """Makes some groups a run of their own. The number of servers is not the size of a group."""
    trace = replace(trace, run=replace(trace.run, n=None))
    if trace.outline is None:
        return trace
    # No cut divides a group, so its own rows show what it records.
    return replace(trace, outline=replace(trace.outline, sample=replace(trace, outline=None)))


def _alone(trace: Trace) -> Trace:
    """The trace of one group.

    It forgets the other processes and strings, which may be thousands.
    """
    trace = replace(
        trace, columns={name: column.compacted() for name, column in trace.columns.items()}
    )
    if "vclock" in trace:
        return trace
    codes, process = factorize(trace.process)
    processes = tuple(trace.processes[code] for code in codes.tolist())
    components = min(trace.components, len(processes))
    return replace(
        trace, processes=processes, components=components, process=process.astype(np.int32)
    )


def _side_by_side(trace: Trace, sections: Sections) -> Trace:
    """The trace of several groups, in which each has processes and message ids of its own."""
    section = sections.of(np.arange(len(trace)))
    width = len(trace.processes)
    process = section * width + trace.process
    members = np.arange(len(sections) * width)
    if "vclock" not in trace:
        members, process = factorize(process)
    processes = tuple(
        name_in_section(code // width, trace.processes[code % width]) for code in members.tolist()
    )
    columns = {
        name: _in_sections(name, column, section)
        for name, column in _fields_of_rules(trace).items()
    }
    shared = {
        key: value
        for key, value in trace.run.other.items()
        if key in (LEADERS_SERVE, COUNTS_FROM_ZERO)
    }
    together = replace(
        trace,
        processes=processes,
        components=0,
        process=process.astype(np.int32),
        columns=columns,
        run=replace(trace.run, other=shared),
    )
    return with_coverage_renamed(
        together, ((sections.own_name(name), name) for name in _all_names(together))
    )


def _all_names(trace: Trace) -> Iterator[str]:
    """The processes that have events or are mentioned.

    They are looked for only if somebody asks.
    """
    yield from Raft(Execution(trace)).names


def _in_sections(field: str, column: AnyColumn, section: Int64) -> AnyColumn:
    """A column in which no name or message id occurs in two sections.

    `section` has the section of each row.
    """
    if field == "message" and isinstance(column, Column) and not is_empty(column):
        return Column(factorize(combine_codes(section, factorize(column.array)[1]))[1], column.mask)
    if field not in (*PROCESS_FIELDS, CONFIGURATIONS):
        return column.compacted()
    rename = _rename_configuration if field == CONFIGURATIONS else name_in_section
    if isinstance(column, Column):
        return _rename(column, section, rename)
    if not isinstance(column.items, Column):
        return column
    return replace(column, items=_rename(column.items, section[_rows_of_cells(column)], rename))


def _rename_configuration(section: int, text: str) -> str:
    return NAME_IN_CONFIGURATION.sub(lambda name: name_in_section(section, name[0]), text)


def _rename(column: Column, section: Int64, rename: Callable[[int, str], str]) -> Column:
    """Renames each string for its section. The empty string stays as it is."""
    column = column.compacted()
    if column.texts is None:
        return column
    texts = column.texts.to_pylist()
    at = np.flatnonzero(column.array >= 0)
    old = column.array[at]
    owner = np.where(old == column.code(""), 0, section[at])
    codes = np.full(len(column), -1, np.int32)
    pairs, codes[at] = factorize(owner * len(texts) + old)
    used = zip((pairs // len(texts)).tolist(), (pairs % len(texts)).tolist(), strict=True)
    renamed = [texts[code] and rename(number, texts[code]) for number, code in used]
    return Column(codes, column.mask, pa.array(renamed, pa.string()))
