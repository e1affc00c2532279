"""The events, a witness and the state of a run, as pandas frames."""

from typing import Any

import numpy as np
import pandas as pd

from tracekit.analysis.causes import with_server_events
from tracekit.analysis.converting.converted_drafts import with_questions_of
from tracekit.analysis.converting.python_files import keep_doubts
from tracekit.analysis.result import RunResult
from tracekit.base import exact_json
from tracekit.execution import Execution
from tracekit.inputs.read.descriptions.linking.names import in_natural_order
from tracekit.inputs.whole.python_values import warn
from tracekit.order.cuts import Cut
from tracekit.report.figures.subjects import (
    find_culprit,
    find_row,
    find_rows,
    require_own_cut,
    whole_run,
)
from tracekit.report.html.axis import Numbering
from tracekit.report.state.caveats import describe_caveats
from tracekit.report.state.model import ALL_KEYS, Series, StateTable
from tracekit.report.state.tables import find_outages, state_tables
from tracekit.report.state.text import GlobalState, choose_processes, rank_keys
from tracekit.results import Violation
from tracekit.trace.tables.table_metadata import DECODED
from tracekit.trace.trace import ROW_COUNT, ROW_NUMBER, Trace, rests_on_row_order

MAX_SHOWN = 100
"""The most processes, and the most keys, in one table of the state."""


def trace_to_copy(result: RunResult) -> Trace:
    """Returns the run with its doubts declared, because a frame of it may be analyzed again."""
    return with_questions_of(result.checks, whole_run(result).derive(_keep_doubts))


def _keep_doubts(execution: Execution) -> Trace:
    return keep_doubts(execution.trace)


def events_frame(trace: Trace, events: Any = None) -> pd.DataFrame:
    """See `Result.events`."""
    if events is None:
        frame = trace.to_pandas(named=True)
    else:
        rows = find_rows(trace, events)
        frame = trace.select(rows).to_pandas(named=True)
        # If it is analyzed again, a selection must not pass for the whole run.
        frame.attrs[ROW_COUNT] = str(len(trace))
        if rests_on_row_order(trace):
            frame[ROW_NUMBER] = rows

    if "value" in frame and frame["value"].dtype == "category":
        texts = frame["value"].cat.remove_unused_categories().cat
        # The code of an absent value is -1, which selects the final NaN.
        values = np.fromiter([*map(decode, texts.categories), np.nan], object)
        frame["value"] = pd.Series(values[texts.codes], frame.index, object)
        frame.attrs[DECODED] = "true"
    return frame


def decode(text: str) -> Any:
    """Returns the value of some JSON. Anything else stays a string."""
    try:
        return exact_json.loads(text)
    except ValueError, RecursionError:
        return text


def witness_frame(trace: Trace, violation: Violation | None) -> pd.DataFrame:
    """See `Result.witness`."""
    steps = violation.story if violation else ()
    culprit = find_culprit(violation)
    names = [step.event for step in steps]
    story = {
        "step": np.arange(1, len(steps) + 1),
        "text": [step.text for step in steps],
        "link": [str(step.tie) for step in steps],
        "culprit": np.array([name == culprit for name in names], np.bool_),
    }
    # A step may be a line of a log that is not an event, or lie in another part of a large run.
    recorded = [name for name in dict.fromkeys(names) if trace.find(name) is not None]
    events = events_frame(trace, recorded)
    fields = events.drop(columns=ROW_NUMBER, errors="ignore")
    if recorded:
        fields = fields.dropna(axis="columns", how="all")
    fields = fields.rename(columns={name: f"{name}_" for name in story}).reindex(names)
    frame = pd.concat([pd.DataFrame(story, fields.index), fields], axis="columns")
    frame.attrs = events.attrs
    return frame


class _TypedState(GlobalState):
    """A state whose cells hold the variables' values instead of their text."""

    def read_cell(self, series: Series, process: int, key: int = ALL_KEYS) -> Any:
        assignment = self.find_assignment(series, process, key)
        if assignment is None or series.values.index[assignment] < 0:
            return None
        value = series.values.column.at(int(series.values.index[assignment]))
        return decode(value) if series.name == "value" and isinstance(value, str) else value


def state_frame(execution: Execution, at: int | str | Cut) -> pd.DataFrame:
    """See `Result.state`."""
    if isinstance(at, Cut):
        require_own_cut(execution, at)
        row = None
        position = execution.derive(Numbering).position
        includes = execution.program_order.index < at.counts[execution.trace.process]
    else:
        execution = with_server_events(execution, ())
        row = find_row(execution.trace, at)
        position = execution.derive(Numbering).position
        includes = position <= position[row]
    state = _TypedState(execution, position, includes)

    cells: dict[int, dict[tuple[str, str], Any]] = {}
    for table in execution.derive(state_tables):
        keys = _choose_keys(table, state, row)
        for process in choose_processes(table, state, MAX_SHOWN):
            for heading, value in state.read_columns(table, keys, process):
                cells.setdefault(process, {})[table.title, heading] = value
    outages = execution.derive(find_outages)
    for process, own in cells.items():
        own["Process", "down"] = bool(state.read_cell(outages, process))

    names = [execution.trace.processes[process] for process in cells]
    frame = pd.DataFrame(list(cells.values()), names, dtype=object)
    frame.columns = pd.MultiIndex.from_tuples(list(frame.columns), names=[None, None])
    frame = frame[frame.columns.unique(level=0)].convert_dtypes()
    frame.attrs["caveats"] = "" if row is None else describe_caveats(execution)
    return frame


def _choose_keys(table: StateTable, state: GlobalState, row: int | None) -> list[int]:
    keys = rank_keys(table, state, row)
    for noun, number in (("keys", len(keys)), ("processes", len(table.processes))):
        if number > MAX_SHOWN:
            warn(f"note: {table.title} shows the {MAX_SHOWN} most recent of {number:,} {noun}")
    by_name = {str(table.keys.names.at(key)): key for key in keys[:MAX_SHOWN]}
    return [by_name[name] for name in in_natural_order(by_name)] or [ALL_KEYS]
