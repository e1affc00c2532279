"""Prints the state of every process after an event, as the report's state panel shows it."""

import json
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, Rows, order_by
from tracekit.base.words import clean, count, shorten
from tracekit.execution import Execution
from tracekit.inputs.read.descriptions.linking.names import in_natural_order
from tracekit.report.state.model import (
    ALL_KEYS,
    NEVER,
    Lifetimes,
    LogTree,
    Series,
    StateTable,
    Values,
)
from tracekit.report.state.tables import find_outages, state_tables
from tracekit.vocabulary.state import NOTHING, UNKNOWN

MAX_PROCESSES = 40
MAX_ITEMS = 12
MAX_TERMS = 8
MAX_VALUE_LENGTH = 60
LEGEND = f"* changed by this event   {UNKNOWN} unknown   {NOTHING} nothing recorded"


class GlobalState:
    """The state after some events.

    position: shape (n,): each row's position in a causal order.
    includes: shape (n,): whether each event has happened.
    """

    def __init__(self, execution: Execution, position: Rows, includes: Bool) -> None:
        self.trace = execution.trace
        self.position = position
        self.includes = includes

    def read_columns(
        self, table: StateTable, keys: Sequence[int], process: int
    ) -> Iterator[tuple[str, Any]]:
        """One row of a table: the heading and the contents of each cell."""
        for series in table.series:
            if not series.is_keyed:
                yield series.name, self.read_cell(series, process)
        for key in keys:
            if key == ALL_KEYS:
                title = ""
            else:
                title = f"{table.keys.word} {table.keys.names.at(key)}: ".lstrip()
            for series in table.series:
                if series.is_keyed:
                    yield title + series.name, self.read_cell(series, process, key)
            if table.logs:
                yield f"{title}log", self._describe_log(table.logs, process, key)
        for lifetimes in table.lifetimes:
            yield lifetimes.name, self._list_items(lifetimes, process)

    def read_cell(self, series: Series, process: int, key: int = ALL_KEYS) -> Any:
        """What a table shows of a variable."""
        return self.read(series, process, key)

    def read(self, series: Series, process: int, key: int = ALL_KEYS) -> str:
        """A variable's value, as text."""
        assignment = self.find_assignment(series, process, key)
        if assignment is None:
            return series.initially
        return _format_value(series.values, assignment) or UNKNOWN

    def find_assignment(self, series: Series, process: int, key: int) -> int | None:
        """The index of a variable's last assignment, if it has had one."""
        applies = (series.keys == key) | (series.keys == ALL_KEYS)
        applies &= self.includes[series.rows] & (self.trace.process[series.rows] == process)
        assignments = np.flatnonzero(applies)
        return int(assignments[-1]) if len(assignments) else None

    def sort_by_recency(self, labels: Int64, rows: Rows) -> list[int]:
        """The distinct labels of some events, most recent first, and those still to come last."""
        position = self.position[rows]
        ordered = labels[order_by(np.where(self.includes[rows], -position, position))]
        _, first = np.unique(ordered, return_index=True)
        return [int(label) for label in ordered[np.sort(first)]]

    def _list_items(self, lifetimes: Lifetimes, process: int) -> str:
        has_ended = (lifetimes.end != NEVER) & self.includes[lifetimes.end]
        items = np.flatnonzero(
            (lifetimes.owner == process) & self.includes[lifetimes.begin] & ~has_ended
        )
        labels = [_format_label(lifetimes, item) for item in items[-MAX_ITEMS:]]
        if len(items) > MAX_ITEMS:
            labels.append(f"and {len(items) - MAX_ITEMS:,} more")
        return ", ".join(labels) or NOTHING

    def _describe_log(self, logs: LogTree, process: int, key: int) -> str:
        """Describes a log by its runs of equal terms: ``1-4 t1, 5 t3``."""
        last = self.read(logs.last, process, key)
        if last == UNKNOWN:
            return UNKNOWN
        entry = int(last)
        floor = int(self.read(logs.floor, process, key))
        end = int(logs.index[entry])
        runs: list[str] = []
        while end >= floor and len(runs) < MAX_TERMS:
            term = f"t{logs.term[entry]}" if logs.term[entry] >= 0 else UNKNOWN
            entry = int(logs.previous_run[entry])
            begin = max(floor, int(logs.index[entry]) + 1)
            runs.append(f"{_format_range(begin - logs.shift, end - logs.shift)} {term}")
            end = begin - 1

        if end > 0:
            rest = _format_range(1 - logs.shift, end - logs.shift)
            runs.append(f"{rest} {UNKNOWN if end < floor else '…'}")
        text = ", ".join(reversed(runs)) or "empty"
        if self.read(logs.is_sure, process, key) == "1":
            return text
        return f"{text} (may have changed)"


def format_state(execution: Execution, position: Rows, row: int, width: int) -> str:
    """All tables after the event in a row. `position` is as for `GlobalState`."""
    now = GlobalState(execution, position, position <= position[row])
    before = GlobalState(execution, position, position < position[row])
    outages = find_outages(execution)
    tables = [
        _format_table(table, now, before, outages, row, width)
        for table in execution.derive(state_tables)
    ]
    if not tables:
        return "This run records no state of its processes."
    return "\n\n".join([*tables, LEGEND])


def _format_table(
    table: StateTable, now: GlobalState, before: GlobalState, outages: Series, row: int, width: int
) -> str:
    all_keys = rank_keys(table, now, row)
    by_name = {str(table.keys.names.at(key)): key for key in all_keys[: table.shown_keys]}
    keys = [by_name[name] for name in in_natural_order(by_name)] or [ALL_KEYS]
    processes = choose_processes(table, now, MAX_PROCESSES)

    lines = [
        [table.title, *(heading for heading, _ in now.read_columns(table, keys, processes[0]))]
    ]
    for process in processes:
        name = now.trace.processes[process]
        cells = [f"{name} (down)" if now.read(outages, process) == "true" else name]
        pairs = zip(
            now.read_columns(table, keys, process),
            before.read_columns(table, keys, process),
            strict=True,
        )
        cells += [text if text == old else f"{text} *" for (_, text), (_, old) in pairs]
        lines.append(cells)

    text = _align([[clean(cell) for cell in cells] for cells in lines], width)
    hidden = {"process": len(table.processes) - len(processes), "key": len(all_keys) - len(keys)}
    notes = [
        f"and {count(number, f'more {noun}')}; --browser has all"
        for noun, number in hidden.items()
        if number > 0
    ]
    return "\n".join([text, *notes])


def rank_keys(table: StateTable, now: GlobalState, row: int | None) -> list[int]:
    """The keys that are ever assigned: the event's own, and then those that changed last."""
    rows = np.concatenate(
        [now.position[:0], *(series.rows[series.keys != ALL_KEYS] for series in table.assigned)]
    )
    keys = now.sort_by_recency(table.keys.of_row[rows], rows)
    if row is None:
        return keys
    return sorted(keys, key=lambda key: key != table.keys.of_row[row])


def choose_processes(table: StateTable, now: GlobalState, most: int) -> list[int]:
    """The processes of a table. If there are too many, those that were active last."""
    members = set(table.processes.tolist())
    if len(members) <= most:
        return sorted(members)
    recent = now.sort_by_recency(now.trace.process.astype(np.int64), np.arange(len(now.trace)))
    return sorted([process for process in recent if process in members][:most])


def _align(lines: Sequence[Sequence[str]], width: int) -> str:
    """Aligns a table. Columns that do not fit continue below, after the first column again."""
    widths = [max(map(len, column)) + 2 for column in zip(*lines, strict=True)]
    blocks = [[0]]
    for column in range(1, len(widths)):
        used = sum(widths[other] for other in blocks[-1])
        if len(blocks[-1]) > 1 and used + widths[column] - 2 > width:
            blocks.append([0])
        blocks[-1].append(column)

    def format_line(cells: Sequence[str], block: Sequence[int]) -> str:
        return "".join(cells[column].ljust(widths[column]) for column in block).rstrip()

    return "\n\n".join("\n".join(format_line(cells, block) for cells in lines) for block in blocks)


def _format_value(values: Values, at: int) -> str:
    """The text of a value, or an empty string if there is none."""
    index = int(values.index[at])
    if index < 0:
        return ""
    value = values.column.at(index)
    if isinstance(value, float) and value.is_integer():  # As a browser prints it.
        value = int(value)
    if isinstance(value, str):
        text = value
    else:
        text = json.dumps(value, ensure_ascii=False, separators=(",", ":"))
    return shorten(text, MAX_VALUE_LENGTH) or "none"


def _format_label(lifetimes: Lifetimes, item: int) -> str:
    phrases = ((phrase, _format_value(phrase.values, item)) for phrase in lifetimes.label)
    return (
        " ".join(phrase.before + value + phrase.after for phrase, value in phrases if value)
        or UNKNOWN
    )


def _format_range(first: int, last: int) -> str:
    return str(first) if first == last else f"{first}-{last}"
