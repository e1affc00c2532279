"""The elections and faults nearest to a client's wrong result.

Being near it does not make them its cause.
"""

from collections.abc import Mapping
from typing import NamedTuple

import numpy as np

from tracekit.analysis.causes.disturbances import Disturbances
from tracekit.analysis.causes.drawn import DrawnRun
from tracekit.analysis.causes.wordings import LEADERSHIP, read_topic
from tracekit.base.arrays import Int64, concat, order_by
from tracekit.base.words import duration
from tracekit.execution import Execution
from tracekit.inputs.lines.files import LogFiles, as_quoted
from tracekit.inputs.recognize.server_line import split_header
from tracekit.results import Violation

# How many elections, and how many faults, are listed on each side of the result.
MAX_BEFORE = 3
MAX_AFTER = 1
OWN_MISTAKES = ("dropped-write", "early-write")
"""The causes that no election or fault excuses, so none is listed."""


class Nearby(NamedTuple):
    """An election or a fault.

    when: ``14 ms earlier``.
    label: its text in the lanes, unless it has a band there.
    """

    event: str
    what: str
    label: str
    source: str | None
    logged: str | None
    when: str

    @property
    def message(self) -> str:
        """The logged line without its time and its logger."""
        return _strip_header(self.logged or "")


class _Candidate(NamedTuple):
    """An event that may be listed.

    until: when it ended.
    line: its text, if only a searched log has it.
    """

    time: int
    until: int
    event: str
    what: str
    is_election: bool
    line: str | None = None


def find_surroundings(
    violations: Mapping[str, Violation], execution: Execution, drawn: Execution
) -> dict[str, list[Nearby]]:
    """The elections and faults around each violation, in order.

    drawn: the result of `with_server_events`.
    """
    run = execution.derive(Disturbances)
    candidates = sorted([*_list_recorded(run), *_list_logged(drawn)], key=lambda one: one.time)
    if run.clock is None or not candidates:
        return {}
    times = np.array([(one.time, one.until, one.is_election) for one in candidates], np.int64)
    surroundings = {}
    for name, violation in violations.items():
        if violation.cause and violation.cause.code in OWN_MISTAKES:
            continue
        rows = _find_call(violation, execution)
        if not len(rows) or not run.clock.has(rows).all():
            continue
        start, end = run.clock.array[rows[[0, -1]]].tolist()
        chosen = [candidates[at] for at in _choose(times, start, end)]
        surroundings[name] = _describe(chosen, drawn, (start, end), run.is_timed)

    unquoted = [
        one.source
        for some in surroundings.values()
        for one in some
        if one.source and not one.logged
    ]
    lines = LogFiles(execution.trace).quote(unquoted)
    return {
        name: [one._replace(logged=one.logged or lines.get(one.source or "")) for one in some]
        for name, some in surroundings.items()
    }


def _list_recorded(run: Disturbances) -> list[_Candidate]:
    if run.clock is None:
        return []
    candidates = []
    for one, end, is_election in run.list_all():
        if run.clock.has(np.array([one.row])).all():
            until = np.iinfo(np.int64).max if end is None else int(run.clock.array[end])
            time = int(run.clock.array[one.row])
            candidates.append(
                _Candidate(time, until, run.trace.event(one.row), one.clause, is_election)
            )
    return candidates


def _list_logged(drawn: Execution) -> list[_Candidate]:
    if not isinstance(drawn, DrawnRun) or not drawn.topic_lines:
        return []
    return [
        _Candidate(
            one["time"],
            one["time"],
            one["event"],
            one["topic"],
            one["topic"] == LEADERSHIP,
            one["text"],
        )
        for one in drawn.topic_lines.to_pylist()
    ]


def _find_call(violation: Violation, execution: Execution) -> Int64:
    """The rows of the invocation and the response that break the rule, where recorded."""
    operations = execution.operations
    row = execution.trace.find(violation.culprit or "")
    own = (operations.completion == row) | (operations.invoke == row)
    rows: Int64 = concat(operations.invoke[own], operations.completion[own])
    return rows[rows >= 0]


def _choose(candidates: Int64, start: int, end: int) -> list[int]:
    """The nearest elections and the nearest faults. Faults that are still in force come first."""
    time, until, is_election = candidates.T
    chosen: list[int] = []
    for is_alike in (is_election == 1, is_election == 0):
        earlier = np.flatnonzero(is_alike & (time <= end))
        chosen += earlier[order_by(until[earlier] >= start, earlier)][-MAX_BEFORE:].tolist()
        chosen += np.flatnonzero(is_alike & (time > end))[:MAX_AFTER].tolist()
    return sorted(chosen)


def _describe(
    chosen: list[_Candidate], drawn: Execution, call: tuple[int, int], is_timed: bool
) -> list[Nearby]:
    described = []
    for one in chosen:
        row = drawn.trace.find(one.event)
        source = None if row is None else drawn.trace.source(row)
        when = _say_when(one.time, *call, is_timed)
        if one.line is None:
            described.append(Nearby(one.event, one.what, "", source, None, when))
            continue
        message = as_quoted(_strip_header(one.line))
        label = one.what if message.startswith(("{", "time=", "ts=", "level=")) else message
        what = f"{one.event.rpartition(':')[0].removesuffix(' (log)')}: {one.what}"
        described.append(Nearby(one.event, what, label, source, as_quoted(one.line), when))
    return described


def _strip_header(line: str) -> str:
    """A line's message, or the whole line if its topic is in what looks like a header.

    An example of such a line is ``partition: n1 | n2``.
    """
    names, message = split_header(line)
    return line if any(map(read_topic, names)) else message


def _say_when(time: int, start: int, end: int, is_timed: bool) -> str:
    if start <= time <= end:
        return "during the call"
    side = "earlier" if time < start else "later"
    return f"{duration(max(start - time, time - end))} {side}" if is_timed else side
