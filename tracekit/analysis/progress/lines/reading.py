"""Adds what the run knows to a table of lines: their events, writers and times on its clock."""

import re
from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.progress.lines.stretch import Stretch
from tracekit.analysis.progress.lines.writers import find_writers
from tracekit.base.arrays import Int64, combine_codes, concat, factorize, unique
from tracekit.base.words import shorten_within
from tracekit.checks.rules.work import chronology_of
from tracekit.execution import Execution
from tracekit.inputs.lines.files import MAX_QUOTED
from tracekit.inputs.lines.table import COUNTER, LineTable
from tracekit.inputs.lines.texts import is_near
from tracekit.inputs.parse.times.rollovers import DAY
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.leftovers import MAX_LINE
from tracekit.order.faults.episodes import FAULTS
from tracekit.trace.columns import Column, matching

BOOKKEEPING = {"index", "time_ns", "true_time_ns", "lamport", "message", "source", "line", "op"}
"""The fields in which two events differ even if they say the same."""


class Reader:
    """Reads stretches of a log whose events, `rows`, are at the lines `numbers`."""

    def __init__(self, execution: Execution, rows: Int64, numbers: Int64) -> None:
        self.execution = execution
        self.trace = execution.trace
        self.order = execution.derive(chronology_of)
        self.rows = rows
        self.numbers = numbers

    def read_lines(self, table: LineTable) -> Stretch:
        """Adds what the run knows to some lines."""
        starts = pc.utf8_slice_codeunits(table.texts, 0, MAX_LINE)
        rows = table.find_events(self.rows, self.numbers)
        return Stretch(
            numbers=table.numbers,
            rows=rows,
            find_writers=lambda: self._find_writers(table.messages, rows),
            shapes=table.shapes,
            find_messages=lambda: Values.of_texts(table.messages).codes.astype(np.int64),
            times=self._find_times(table, rows),
            text=lambda at: shorten_within(re.sub(COUNTER, "", table.message(at)), MAX_QUOTED),
            place=table.place,
            search=partial(matching, starts),
            table=table,
        )

    def _find_writers(self, messages: pa.Array, rows: Int64) -> tuple[Values, Values]:
        trace = self.trace
        is_own = ~trace.is_kind(*FAULTS)  # A tester may log these for a server.
        names = [
            trace.processes[code] for code in unique(trace.process[self.rows[is_own[self.rows]]])
        ]
        known = np.flatnonzero((rows >= 0) & is_own[rows])
        known_names = np.array(trace.processes, object)[trace.process[rows[known]]].tolist()
        writers, subjects = find_writers(messages, names, known, known_names)
        is_shared = (
            len(writers.distinct) > 1 and len(trace.accounts) == 1 and trace.run.is_described
        )
        if len(names) == 1 and not is_shared:
            writers = subjects = Values.constant(names[0], len(rows))
        return writers, subjects

    def _find_times(self, table: LineTable, rows: Int64) -> Int64 | None:
        """Returns each line's time: that of the event above it, plus what the timestamps add."""
        if self.order.time is None:
            return None
        written = table.times.comparable
        is_anchor = (rows >= 0) & (written != 0)
        if not is_anchor.any():  # An event may be on the second line of its entry.
            is_anchor = (rows >= 0) & concat(False, written[:-1] != 0)
        if not is_anchor.any():
            return None
        positions = np.arange(len(rows))
        stamped = np.maximum.accumulate(np.where(written != 0, positions, np.argmax(written != 0)))
        anchors = np.maximum.accumulate(np.where(is_anchor, positions, np.argmax(is_anchor)))
        added = written[stamped] - written[stamped[anchors]]
        has_passed_midnight = (added < -DAY // 2) & (positions > anchors)
        times: Int64 = self.order.time[rows[anchors]] + added + DAY * has_passed_midnight
        return times

    def read_events(self, line: int) -> Stretch:
        """Reads the same stretch of a log that has one line for each event."""
        is_kept = is_near(self.numbers, line)
        rows = self.rows[is_kept]
        events = self.trace.select(rows)
        codes = {
            name: np.where(column.filled, factorize(column.array)[1], -1)
            for name, column in events.columns.items()
            if isinstance(column, Column) and name not in BOOKKEEPING
        }
        telling = [codes[name] for name in ("name", "f", "raft.message_reject") if name in codes]
        sorts = combine_codes(events.kind, *telling)
        _, firsts, shapes = np.unique(sorts, return_index=True, return_inverse=True)
        writers = Values.of(events.process, list(events.processes))

        messages = combine_codes(events.process, events.kind, *codes.values())

        def text(at: int) -> str:
            return f"{events.processes[events.process[at]]} {self.execution.text(int(rows[at]))}"

        return Stretch(
            numbers=self.numbers[is_kept],
            rows=rows,
            find_writers=lambda: (writers, writers),
            shapes=Values.of(
                shapes.astype(np.int32), [self.execution.text(row) for row in rows[firsts]]
            ),
            find_messages=lambda: factorize(messages)[1],
            times=None if self.order.time is None else self.order.time[rows],
            text=text,
            place=lambda at: self.trace.source(rows[at]) or self.trace.event(rows[at]),
            search=lambda pattern: np.zeros(len(rows), np.bool_),
        )
