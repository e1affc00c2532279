"""Turns a log's rows into events: one per row, several, or an invocation and its completion."""

import re
from collections.abc import Mapping
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Key, Statement
from tracekit.base.words import duration
from tracekit.english.labels import CLIENT
from tracekit.history import intervals
from tracekit.history.sessions import READS
from tracekit.inputs.parse.values import Codes, Values
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.mappings.events.statements import transactions
from tracekit.inputs.read.mappings.events.timing import as_values, doubt_serial_dates, numbers
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.inputs.read.mappings.rows.table import FILE
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.columns import numbers_of
from tracekit.trace.provenance.guesses import VIOLATION
from tracekit.trace.provenance.marks import TimeIs
from tracekit.trace.schema import KINDS
from tracekit.trace.trace import TIME_IS

THREAD = re.compile(r"(?i)\[ *(?:main|[\w-]{0,40}thread[\w-]{0,40}) *\]")
INVOKED = ("process", "f", "key")
ANSWERED = ("argument", "answer", "outcome", "start", "end", "duration")


@immutable
class Events:
    """Events with their columns, and the row of the log that each comes from.

    error_ns: the largest possible error in times that had to be computed.
    """

    rows: Int64
    columns: Mapping[str, Values]
    assumed: tuple[str, ...] = ()
    error_ns: int = 0

    @property
    def has_kinds(self) -> bool:
        """Whether any event has a known kind."""
        return not KINDS.keys().isdisjoint(self.columns["kind"].labels)

    def column(self, name: str) -> Values:
        """Returns a column, which is empty if no event has it."""
        return self.columns[name] if name in self.columns else Values.absent(len(self.rows))

    def take(self, places: Int64, changed: Mapping[str, Values] = {}) -> Events:
        """Returns some events in the given order. changed: columns that replace or add to theirs."""
        columns = {name: values.take(places) for name, values in self.columns.items()}
        return replace(self, rows=self.rows[places], columns={**columns, **changed})

    def for_each(self, target: str) -> Events:
        """Makes an event for each member of a column's lists, ``[a, b]`` or ``a, b``.

        An empty list gives none.
        """
        column = self.columns[target]
        lists = [*(re.findall(r"""[^\s,\[\]"']+""", text) for text in column.labels), [None]]
        places, codes = self.spread(target, list(map(len, lists)))
        members = Values.of(codes, [member for some in lists for member in some])
        return self.take(places, {target: members})

    def spread(self, target: str, counts: list[int]) -> tuple[Int64, Codes]:
        """Repeats each event once for each member of its value.

        Returns the events, and the numbers of the members.

        counts: how many members each distinct value has, and then a missing one.
        """
        sizes = np.array(counts)
        codes = self.columns[target].codes
        places = np.repeat(np.arange(len(codes)), sizes[codes])
        within = np.arange(len(places)) - np.searchsorted(places, places)
        return places, ((np.cumsum(sizes) - sizes)[codes][places] + within).astype(np.int32)

    def by_time(self) -> Events:
        """Sorts by time if some row holds several events, as row order is then not event order."""
        time = self.columns.get("time_ns")
        if time is None or not time.present.all() or np.diff(self.rows).all():
            return self
        return self.take(order_by(numbers(time)))

    def merge(self, others: Events) -> Events:
        """Merges two sets of events in row order. Within a row, these come first."""
        rows = np.concatenate([self.rows, others.rows])
        is_own = np.arange(len(rows)) < len(self.rows)
        order = order_by(rows, ~is_own)
        here = np.where(is_own, np.arange(len(rows)), 0)
        there = np.where(is_own, 0, np.arange(len(rows)) - len(self.rows))
        columns = {}
        for target in dict.fromkeys([*self.columns, *others.columns]):
            parts = [
                Values.absent(len(rows))
                if target not in events.columns or not len(events.rows)
                else events.columns[target].take(places).only(which)
                for events, places, which in ((self, here, is_own), (others, there, ~is_own))
            ]
            columns[target] = parts[0].or_else(parts[1]).take(order)
        return Events(
            rows[order], columns, self.assumed + others.assumed, max(self.error_ns, others.error_ns)
        )


def operations_as_events(
    columns: dict[str, Values],
    resolutions: Mapping[str, int],
    table: LogTable,
    rejects: Rejects,
    guesses: Guesses,
) -> Events:
    """Returns an invocation and a completion for each row, in time order.

    A row without a start is skipped. One without an end gets only an invocation, and stays open.

    columns: `outcome` is ok, fail or info in every row.
    resolutions: the precision of the times and durations, in ns.
    """
    rows = np.arange(len(table))
    error_ns = 0
    mapping = guesses.mapping
    is_guessed_prose = mapping.drafted and not mapping.lines and mapping.layout.kind == "text"
    if is_guessed_prose and columns.keys().isdisjoint(("start", "transaction")):
        columns[TIME_IS] = _mark_open_times(columns)
    if {"start", "duration"} & columns.keys():
        stamp = "start" if "start" in columns else "end"
        columns["start"], columns["end"], error_ns = _times(columns, resolutions)
        if error_ns:
            doubt_serial_dates(columns, error_ns, guesses)
        rounding = error_ns or max(resolutions["start"], resolutions["end"])
        columns |= _one_after_another(columns, table, stamp, rounding, guesses)
    if "transaction" in columns:
        rows, columns = transactions(columns, columns["outcome"])
        table = table.take(rows)
    if "start" in columns:
        events = _calls(columns, table, rejects)
    else:
        events = _completions(columns, len(table))
    sentence = f"operation times computed from durations are accurate to {duration(error_ns)}"
    assumed = [Statement(Assumed.READER, sentence, error_ns=error_ns)] if error_ns else []
    return Events(rows[events.rows], events.columns, tuple(assumed), error_ns)


def _mark_open_times(columns: Mapping[str, Values]) -> Values:
    """Marks the calls whose line may show their start, although a draft takes it for their end."""
    size = len(columns["f"])
    if "duration" in columns:
        return Values.constant(TimeIs.UNMARKED_WITH_DURATION.value, size)
    is_update = columns["f"].among(intervals.WRITES)
    return Values.constant(TimeIs.UNMARKED.value, size).only(is_update)


def _one_after_another(
    columns: Mapping[str, Values], table: LogTable, stamp: str, rounding: int, guesses: Guesses
) -> dict[str, Values]:
    """Returns the start or end that removes overlaps between a process's calls due to rounding.

    A process that also has larger overlaps makes several calls at once, so its calls stay as they
    are.

    stamp: the one of `start` and `end` that was logged. It is kept.
    """
    sequential = guesses.mapping.sequential
    start = numbers(columns["start"])
    end = numbers(columns["end"])
    logged = start if stamp == "start" else end

    # Sort the calls by process and time, so that each can be compared with the next.
    rows = np.flatnonzero(columns["start"].present & columns["end"].present)
    rows = rows[:: _direction(logged[rows])]
    rows = rows[order_by(columns["process"].codes[rows], logged[rows])]
    rows, copies, originals = _without_copies(rows, logged, table)
    earlier = rows[:-1]
    later = rows[1:]
    processes = columns["process"].codes[rows]
    process = processes[1:]
    overlap = np.where(process == processes[:-1], end[earlier] - start[later], 0)

    # A call may outlast its timeout.
    is_large = (overlap > rounding) & ~columns["outcome"].among(("info",))[earlier]
    is_small = (overlap > 0) & (overlap <= rounding)
    if not sequential:
        is_small &= ~isin(process, process[is_large])
    if sequential is None and guesses.scope.is_chunked:
        _compare_with_earlier(
            columns["process"], process[is_small], process[is_large], guesses.scope
        )

    # If a call ends at the time at which the next begins, only their process puts them in order.
    is_tied = (overlap == 0) & (process == processes[:-1])
    if sequential is False:
        end[earlier[is_tied]] += 1
        return {"end": as_values(end, columns["end"].present)}
    if sequential is None and (is_small.any() or (is_tied.any() and _is_anonymous(guesses))):
        _guess_sequential(columns["process"], table, guesses, only_ties=not is_small.any())
    if not is_small.any():
        return {}

    earlier = earlier[is_small]
    later = later[is_small]
    if stamp == "start":
        end[earlier] = start[later]
        end[copies] = end[originals]
        return {"end": as_values(end, columns["end"].present)}
    start[later] = end[earlier]
    start[copies] = start[originals]
    return {"start": as_values(start, columns["start"].present)}


def _is_anonymous(guesses: Guesses) -> bool:
    """Whether a draft has found no process, and takes the whole file for one."""
    sources = (source for source in guesses.mapping.operation if source.target == "process")
    return guesses.mapping.drafted and all(FILE in source.paths for source in sources)


def _guess_sequential(
    processes: Values, table: LogTable, guesses: Guesses, *, only_ties: bool
) -> None:
    """Records the guess that a process makes one call at a time.

    It is in doubt if the mapping is a draft and nothing suggests a client or a thread.
    """
    mapping = guesses.mapping
    sources = [source for source in mapping.operation if source.target == "process"]
    names = [path for source in sources for path in source.paths]
    names += processes.labels[:1]
    concurrent = guesses.other(
        "a process makes several calls at once",
        "nothing shows that a process is a single client",
        "sequential = false",
        sequential=False,
    )
    is_doubtful = (
        mapping.drafted and not any(map(CLIENT.search, names)) and not THREAD.search(table.text(0))
    )
    if only_ties:  # Without the order of tied calls there are fewer constraints, so a pass stands.
        concurrent = replace(concurrent, reverses=(VIOLATION,))
    alternatives = [concurrent] if is_doubtful else []
    chosen = "a process's calls are sequential if they overlap only because their times are rounded"
    key = Key.TIED_CALLS if only_ties else ""
    guesses.add(chosen, "assumed", "sequential = true", *alternatives, key=key)


def _compare_with_earlier(
    process: Values, sequential: Codes, concurrent: Codes, scope: ChunkScope
) -> None:
    """Doubts a log whose pieces disagree on how a process makes its calls.

    The process seems to make one call at a time in one piece, and several in another.
    """
    sorts = []
    for sort, codes in (("sequential", sequential), ("concurrent", concurrent)):
        names = {process.labels[code] for code in unique(codes[codes >= 0]).tolist()}
        sorts.append(names.union(scope.memory.get(sort, ())))
        scope.memory[sort] = sorted(sorts[-1])
    if sorts[0] & sorts[1]:
        scope.doubts.append("a process makes several calls at once in only some pieces")


def _without_copies(rows: Int64, times: Int64, table: LogTable) -> tuple[Int64, Int64, Int64]:
    """Separates the rows that repeat the row before them, and returns them with their originals.

    They must keep the times of their originals, or a line that was shipped twice would look like
    two calls.
    """
    is_copy = np.zeros(len(rows), np.bool_)
    tied = np.flatnonzero(times[rows[1:]] == times[rows[:-1]])
    if len(tied):
        is_copy[tied + 1] = numbers_of(
            pc.equal(table.texts_at(rows[tied]), table.texts_at(rows[tied + 1]))
        )
    distinct = rows[~is_copy]
    return distinct, rows[is_copy], distinct[np.cumsum(~is_copy)[is_copy] - 1]


def _direction(times: Int64) -> int:
    """Returns -1 if a log lists its newest line first, and otherwise 1."""
    ends_earlier = len(times) > 1 and times[-1] < times[0]
    if ends_earlier and (np.diff(times) <= 0).all():
        return -1
    return 1


def _calls(columns: Mapping[str, Values], table: LogTable, rejects: Rejects) -> Events:
    """Returns the invocations and completions of operations that have a start."""
    lost = np.flatnonzero(~columns["start"].present)
    rejects.add_many(
        table.lines[lost].tolist(), "the operation has no start", lambda k: table.text(int(lost[k]))
    )
    rows, is_completion, time = _order_calls(columns["start"], columns["end"])

    events = {name: columns[name].take(rows) for name in INVOKED if name in columns}
    for name, values in columns.items():
        if name not in INVOKED and name not in ANSWERED:
            events[name] = values.take(rows).only(is_completion)

    def values_at(name: str, chosen: Bool) -> Values:
        values = columns[name] if name in columns else Values.absent(len(table))
        return values.take(rows).only(chosen)

    invoke = Values.constant("invoke", len(rows))
    arguments = values_at("argument", ~is_completion)
    events["value"] = arguments.or_else(values_at("answer", is_completion))
    events["kind"] = values_at("outcome", is_completion).or_else(invoke)
    events["op"] = Values(rows.astype(np.int32), pa.array(np.arange(len(table))))
    events["time_ns"] = Values(np.arange(len(rows), dtype=np.int32), pa.array(time))
    return Events(rows, events)


def _order_calls(start: Values, end: Values) -> tuple[Int64, Bool, Int64]:
    """Sorts all invocations and completions by time.

    Returns the row of each, whether it is a completion, and its time.
    """
    begun = np.flatnonzero(start.present)
    ended = np.flatnonzero(start.present & end.present)
    rows = np.concatenate([begun, ended])
    is_completion = np.arange(len(rows)) >= len(begun)
    begins = numbers(start)[rows]
    ends = np.where(end.present, numbers(end), np.iinfo(np.int64).max)[rows]
    time = np.where(is_completion, ends, begins)

    # At equal times, earlier operations end first, then come those of zero length, and then the
    # others start.
    tie_break = np.where(begins == ends, 1, np.where(is_completion, 0, 2))
    direction = min(_direction(numbers(start)[begun]), _direction(numbers(end)[ended]))
    order = order_by(time, tie_break, rows * direction, is_completion)
    return rows[order], is_completion[order], time[order]


def _completions(columns: Mapping[str, Values], rows: int) -> Events:
    """Returns only completions.

    Whether a read is stale depends on when it started, so no start is invented.
    """
    given, got = (columns.get(name, Values.absent(rows)) for name in ("argument", "answer"))
    f = columns["f"].map(str.lower)
    asks = f.among(READS)
    events = {name: values for name, values in columns.items() if name not in ANSWERED}
    events |= {"kind": columns["outcome"], "time_ns": columns["end"]}
    events["value"] = given.only(~asks).or_else(got.only(~f.among(("write", "put"))))
    end = numbers(columns["end"])
    every = np.arange(rows)
    return Events(every, events).take(order_by(end, every * _direction(end)))


def _times(
    columns: Mapping[str, Values], resolutions: Mapping[str, int]
) -> tuple[Values, Values, int]:
    """Returns the start and end of each row's operation, and their largest possible error in ns."""
    if {"start", "end"} <= columns.keys():
        return columns["start"], columns["end"], 0
    name = "start" if "start" in columns else "end"
    known = columns[name]
    lasted = columns["duration"]
    error_ns = resolutions[name] + resolutions["duration"]
    other = numbers(known) + (1 if name == "start" else -1) * numbers(lasted)
    computed = as_values(other, known.present & lasted.present)
    return (known, computed, error_ns) if name == "start" else (computed, known, error_ns)
