"""Chooses the tables of a run's state: its domains, the calls, all other fields, and the clocks."""

from collections.abc import Container, Iterator

import numpy as np

from tracekit.base.arrays import unique
from tracekit.execution import Execution
from tracekit.report.state.derived import with_derived_fields
from tracekit.report.state.lifetimes import find_calls, find_items, find_messages
from tracekit.report.state.model import ALL_KEYS, Series, StateTable, Values
from tracekit.report.state.raft_logs import find_logs
from tracekit.report.state.variables import drop_repeats, find_keys, find_series
from tracekit.trace.columns import Column
from tracekit.trace.schema import FIELD, Kind
from tracekit.trace.trace import RECORD_KEY, Trace, state_columns
from tracekit.vocabulary import find_field, raft, snapshot, vocabularies
from tracekit.vocabulary.state import State, Variable, latest

MAX_FIELDS = 40
"""The most undeclared fields that are shown."""
NOT_STATE = ("carried", "fault", "hlc", "recorder")
"""Domains whose fields are about a message, a clock or the recording."""
CALLS = State("Calls")
CLOCKS = State(
    "Clocks",
    (
        Variable("Lamport", latest("lamport")),
        Variable("vector", latest("vclock")),
        Variable("hybrid, ns", latest("hlc.physical_ns")),
        Variable("counter", latest("hlc.logical")),
    ),
)


def state_tables(execution: Execution) -> list[StateTable]:
    """All tables that have a row, the most specific first.

    Get them through `execution.derive`. O(n log n).
    """
    trace = with_derived_fields(execution)
    declared = {
        domain: _build_table(state, execution, trace)
        for domain, state in _find_declared_states(trace)
    }
    covered = [domain for domain, table in declared.items() if len(table.processes)]
    general = (CALLS, _declare_other_fields(execution.trace, covered), CLOCKS)
    tables = (*declared.values(), *(_build_table(state, execution, trace) for state in general))
    return [table for table in tables if len(table.processes)]


def find_outages(execution: Execution) -> Series:
    """Whether each process is down: from a crash until its next event."""
    trace = execution.trace
    program = execution.program_order.rows
    crashes = trace.is_kind(Kind.CRASH)
    rows = program[crashes[program] | np.roll(crashes[program], 1)]
    return drop_repeats(
        Series("down", rows, np.full(len(rows), ALL_KEYS), Values(Column(crashes), rows), ""), trace
    )


def _find_declared_states(trace: Trace) -> Iterator[tuple[str, State]]:
    used = {name.partition(".")[0] for name in (*trace.names, *trace.columns)}
    for domain, vocabulary in vocabularies().items():
        if vocabulary.state and domain in used:
            yield domain, vocabulary.state


def _declare_other_fields(trace: Trace, covered: Container[str]) -> State:
    """The user's own fields, and those of the domains that have no table."""

    def is_other(field: str) -> bool:
        if find_field(field) is None:
            return True
        domain = field.partition(".")[0]
        return field not in FIELD and domain not in NOT_STATE and domain not in covered

    # A field that only errors and faults have, such as an error's text, is not a process's state.
    is_ordinary = ~trace.is_kind(Kind.FAIL, Kind.INFO, Kind.FAULT)
    columns = state_columns(trace)
    others = filter(is_other, columns)
    fields = [field for field in others if columns[field].filled[is_ordinary].any()]
    if len(fields) <= MAX_FIELDS:
        title = "Latest values"
    else:
        title = f"Latest values of {MAX_FIELDS} of {len(fields)} fields"
    variables = [Variable(field.removeprefix(RECORD_KEY), latest(field)) for field in fields]
    return State(title, tuple(variables[:MAX_FIELDS]))


def _build_table(state: State, execution: Execution, trace: Trace) -> StateTable:
    program = execution.program_order.rows
    keys = find_keys(trace, state.key, state.key_word)
    series = tuple(
        filter(None, (find_series(variable, trace, program, keys) for variable in state.variables))
    )
    if state is not CLOCKS:  # Clocks hardly ever repeat, and vectors are slow to compare.
        series = tuple(drop_repeats(one, trace) for one in series)
    items = [find_items(collection, trace, program) for collection in state.collections]
    if state is CALLS:
        items.append(find_calls(execution))
    if state is snapshot.STATE:
        items.append(find_messages(execution))
    lifetimes = tuple(filter(None, items))
    logs = find_logs(execution, keys) if state is raft.STATE else None

    assigned = (*series, logs.last) if logs else series
    owners = [trace.process[one.rows[one.values.index >= 0]] for one in assigned]
    processes = unique(np.concatenate([program[:0], *owners, *(one.owner for one in lifetimes)]))
    return StateTable(
        state.title, processes, keys, series, lifetimes, logs, is_background=state is CLOCKS
    )
