"""The lines and spans of a run as columns, sorted by time. A *row* is an index into them."""

from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, concat_integers, inverse_permutation, order_by
from tracekit.base.immutable import immutable
from tracekit.inputs.lines.files import as_quoted
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.tables.records import RecordTable
from tracekit.order.precedence.evidence import LOGGING_DELAY_NS


@immutable
class LogCells:
    """The cells of a log that is a table.

    Attributes
    ----------
    rows: for each line, its row in `records`.
    unit: what the lines' numbers count.
    time_note: a clause that says which column has the times.
    is_rearranged: whether sorting or partitioning may have swapped rows with equal times.
    """

    records: RecordTable
    rows: Int64
    unit: str
    time_note: str = ""
    is_rearranged: bool = False

    def column(self, name: str) -> Values:
        """Returns the cell of each line."""
        return self.records.cells(name).take(self.rows)


@immutable
class ServiceLog:
    """What one service or instance wrote into one file, in the order of writing.

    Attributes
    ----------
    writer: the name of the service.
    table: the lines, or the names of the spans. Steps are looked for in these.
    texts: the same with any keys and attributes. Ids are looked for in these.
    times: on the run's clock, or `NEVER` if the log has none.
    is_timed: which lines have their own time. The others have that of a line above them.
    parents: for each line, the position of its entry's head or of its parent span; or its own.
    events: each line's row in the trace, or -1.
    end_ns: up to this time, nothing more can have been logged.
    is_torn: whether the last line lacks its line feed.
    losses: describes what is known to be missing, if anything is.
    lacks_wording: whether the events were made from lines whose other words are gone.
    file: the file in which its lines are numbered. It is empty for spans and other events.
    """

    writer: str
    table: LineTable
    texts: pa.Array
    times: Int64
    is_timed: Bool
    parents: Int64
    events: Int64
    end_ns: int
    is_torn: bool = False
    losses: str = ""
    lacks_wording: bool = False
    cells: LogCells | None = None
    file: str = ""

    @cached_property
    def is_in_order(self) -> bool:
        """Whether the order of the lines is that of the steps. Merged logs have lost it."""
        return is_in_order(self.times)

    @cached_property
    def resolution_ns(self) -> int:
        """The unit of the times."""
        return next(
            int(10**power) for power in range(9, -1, -1) if not (self.times % 10**power).any()
        )


def is_in_order(times: Int64) -> bool:
    """Whether some times fall by no more than threads that share a log make them."""
    return bool((np.maximum.accumulate(times) - times <= LOGGING_DELAY_NS).all())


@immutable
class Journal:
    """Several logs as one table.

    Attributes
    ----------
    log, position: where each row comes from.
    file: a code for each row's file.
    rank: each row's position if the files are read one after another, from top to bottom.
    messages: the texts of `ServiceLog.table`.
    texts, times, parents, events: see `ServiceLog`. Parents are rows.
    """

    _: KW_ONLY
    logs: Sequence[ServiceLog]
    log: Int64
    position: Int64
    file: Int64
    rank: Int64
    messages: pa.Array
    texts: pa.Array
    times: Int64
    parents: Int64
    events: Int64

    @classmethod
    def merge(cls, logs: Sequence[ServiceLog]) -> Journal:
        """Merges logs by time. Each one that is in order keeps its order.

        Lines of one file that have equal times stay as they were written.
        """
        sizes = np.array([len(log.table) for log in logs], np.int64)
        times = concat_integers(
            [np.maximum.accumulate(log.times) if log.is_in_order else log.times for log in logs]
        )
        file = np.repeat(_number_files(logs), sizes)
        numbers = concat_integers([np.maximum.accumulate(log.table.numbers) for log in logs])
        as_written = order_by(file, numbers)
        rank = np.argsort(times[as_written], kind="stable")
        order = as_written[rank]
        log = np.repeat(np.arange(len(logs)), sizes)[order]
        start = (np.cumsum(sizes) - sizes)[log]

        messages = texts = _join_texts([log.table.texts for log in logs]).take(order)
        if any(log.texts is not log.table.texts for log in logs):
            texts = _join_texts([log.texts for log in logs]).take(order)
        parents = inverse_permutation(order)[
            concat_integers([log.parents for log in logs])[order] + start
        ]
        events = concat_integers([log.events for log in logs])[order]
        return cls(
            logs=logs,
            log=log,
            position=order - start,
            file=file[order],
            rank=rank,
            messages=messages,
            texts=texts,
            times=times[order],
            parents=parents,
            events=events,
        )

    def __len__(self) -> int:
        return len(self.log)

    @cached_property
    def writers(self) -> list[str]:
        """The names of the services. The files of a rotated log have one writer."""
        return list(dict.fromkeys(log.writer for log in self.logs))

    @cached_property
    def writer(self) -> Int64:
        """For each row, an index into `writers`."""
        codes = {name: code for code, name in enumerate(self.writers)}
        return self.spread([codes[log.writer] for log in self.logs])

    @cached_property
    def is_timed(self) -> Bool:
        """Which rows have their own time."""
        return self._gather([log.is_timed for log in self.logs]) > 0

    @cached_property
    def is_continuation(self) -> Bool:
        """Which rows continue a line above them, as the exception of a stack trace does."""
        continues: Bool = (self.parents != np.arange(len(self))) & (self.events < 0)
        return continues

    @cached_property
    def torn_rows(self) -> Int64:
        """The last lines that lack their line feeds."""
        last = self.spread([len(log.table) - 1 if log.is_torn else -1 for log in self.logs])
        return np.flatnonzero(self.position == last)

    @cached_property
    def numbers(self) -> Int64:
        """The number of each row's line in its file."""
        return np.abs(self._gather([log.table.numbers for log in self.logs]))

    @cached_property
    def tables(self) -> list[RecordTable]:
        """The records of the logs that have some."""
        return list(dict.fromkeys(log.cells.records for log in self.logs if log.cells))

    def ask_tables(self, ask: Callable[[RecordTable], NDArray[Any]]) -> Int64:
        """Returns, for each row, what a function says about it in its table, or else 0."""
        answers = {records: ask(records) for records in self.tables}
        return self._gather(
            [
                answers[log.cells.records][log.cells.rows]
                if log.cells
                else np.zeros(len(log.table), np.int64)
                for log in self.logs
            ]
        )

    def _gather(self, by_log: Sequence[Int64 | Bool]) -> Int64:
        starts = np.cumsum([0, *map(len, by_log)])
        rows: Int64 = starts[self.log] + self.position
        return concat_integers(by_log)[rows]

    def spread(self, by_log: Sequence[int]) -> Int64:
        """Returns, for each row, the value of its log."""
        return np.array(by_log, np.int64)[self.log]

    def place(self, row: int) -> str:
        """Returns a row's ``file:line``, or only the file if that has no lines."""
        table = self.logs[int(self.log[row])].table
        return table.place(self.position[row]) if self.numbers[row] else table.file

    def quote(self, row: int) -> str:
        """Returns a row's text without its timestamp."""
        return as_quoted(self.logs[int(self.log[row])].table.message(self.position[row]))


def _number_files(logs: Sequence[ServiceLog]) -> Int64:
    """Returns, for each log, the index of the first one that is in its file."""
    firsts: dict[str | int, int] = {}
    return np.array(
        [firsts.setdefault(log.file or at, at) for at, log in enumerate(logs)], np.int64
    )


def _join_texts(columns: Sequence[pa.Array]) -> pa.Array:
    return pa.concat_arrays([pa.array([], pa.large_string()), *columns])
