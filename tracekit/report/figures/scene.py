"""Chooses the events of a space-time diagram, and what is marked among them."""

from collections.abc import Mapping
from dataclasses import KW_ONLY
from typing import Any

import numpy as np

from tracekit.analysis.result import RunResult
from tracekit.base.arrays import Bool, Rows, concat, isin, unique
from tracekit.base.immutable import immutable
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.order.cuts import Cut
from tracekit.order.global_states.selection import events_where
from tracekit.report.figures.subjects import (
    drawn_run,
    find_row,
    find_rows,
    find_snapshot,
    find_violation,
    require_own_cut,
    usual_snapshot,
    whole_run,
)
from tracekit.report.html.axis import Numbering
from tracekit.report.html.clocks import choose_clock, describe_clock
from tracekit.results import Violation
from tracekit.trace.schema import NEMESIS

MAX_EVENTS = 2_000
READABLE = 80
"""This many events can be told apart without zooming."""
AROUND = 20
"""The events on each side of the one that a caller names."""
MARGIN = 4
"""The events on each side of a witness or a cut."""


@immutable
class Scene:
    """What a diagram shows.

    Attributes
    ----------
    rows: the events, in the report's order: causes first, and otherwise by time.
    total: the number of events in the run.
    center: the row that the caller asked about.
    cut: by process, how many of its events lie before the cut. It is empty if there is no cut.
    clock: the logical clock whose values label the events, as in the report.
    """

    _: KW_ONLY
    execution: Execution
    rows: Rows
    total: int
    violation: Violation | None
    center: int | None
    cut: Mapping[str, int]
    cut_name: str
    clock: Mapping[str, Any] | None


def choose_scene(
    result: RunResult,
    which: Violation | int | None,
    *,
    around: int | str | None,
    where: Any,
    cut: Cut | int | str | None,
) -> Scene:
    """Interprets the arguments of `Result.plot`."""
    if around is not None and where is not None:
        raise TracekitError("TK320", "around= and where= cannot be combined")
    is_about_cut = cut is not None and which is None
    violation = None if is_about_cut else find_violation(result, which)
    if violation is None or around is not None or where is not None:
        whole_run(result)  # A stretch of one part would lack events without showing it.
    execution = drawn_run(result)
    trace = execution.trace
    cut_name, counts = _choose_cut(result, violation, cut)

    center = None if around is None else find_row(trace, around)
    if center is not None:
        rows = _with_other_ends(execution, _stretch(execution, np.array([center]), AROUND))
    elif isinstance(where, str):
        rows, _ = events_where(trace, where)
    elif where is not None:
        rows = find_rows(trace, where)
    elif violation or is_about_cut:
        rows = _with_context(execution, violation, counts)
    else:
        rows = np.arange(len(trace))
    _require_drawable(execution, rows)

    usual_clock = None if counts else choose_clock(result.checks, trace)
    numbering = execution.derive(Numbering)
    return Scene(
        execution=execution,
        rows=numbering.rows[unique(numbering.position[rows])],
        total=max(result.trace.events, len(trace)),
        violation=violation,
        center=center,
        cut=counts if isin(_cut_rows(execution, counts), rows).any() else {},
        cut_name=cut_name,
        clock=describe_clock(violation.check, trace) if violation else usual_clock,
    )


def _choose_cut(
    result: RunResult, violation: Violation | None, cut: Cut | int | str | None
) -> tuple[str, Mapping[str, int]]:
    """Returns the name of the cut, and its counts by process."""
    if isinstance(cut, Cut):
        require_own_cut(whole_run(result), cut)
        counts = dict(zip(cut.order.trace.processes, cut.counts.tolist(), strict=True))
        counts.pop(NEMESIS, None)
        return "cut", counts
    snapshot = usual_snapshot(result, violation) if cut is None else find_snapshot(result, cut)
    if snapshot is None:
        return "", {}
    if cut is not None and not snapshot.counts:
        snapshot.require_placed()
    return f"snapshot {snapshot.name}", snapshot.counts


def _witness_rows(execution: Execution, violation: Violation | None) -> Rows:
    """Returns the steps, and both ends of the messages that link them."""
    steps = violation.story if violation else ()
    names = [name for step in steps for name in (step.event, *(step.message or ()))]
    numbering = execution.derive(Numbering)
    positions = numbering.positions(names)
    if names and not len(positions):
        raise TracekitError(
            "TK242",
            "the steps of that violation are not among this result's events",
            help="print the violation, or see it in tracekit.show(result)",
        )
    return numbering.rows[positions]


def _cut_rows(execution: Execution, counts: Mapping[str, int]) -> Rows:
    """Returns each process's events on both sides of a cut."""
    rows = []
    for process, included in counts.items():
        own = execution.program_order.of_process(execution.trace.process_code(process))
        rows += own[max(included - 1, 0) : included + 1].tolist()
    return np.array(rows, np.int64)


def find_crossings(execution: Execution, counts: Mapping[str, int]) -> tuple[Bool, Bool]:
    """Returns which edges leave a cut, and which enter it. The cut may omit some processes."""
    is_inside = np.zeros(len(execution.trace), np.bool_)
    is_outside = is_inside.copy()
    for process, included in counts.items():
        own = execution.program_order.of_process(execution.trace.process_code(process))
        is_inside[own[:included]] = True
        is_outside[own[included:]] = True
    edges = execution.happens_before.edges()
    leaves = is_inside[edges.sources] & is_outside[edges.targets]
    enters = is_outside[edges.sources] & is_inside[edges.targets]
    return leaves, enters


def _with_context(
    execution: Execution, violation: Violation | None, counts: Mapping[str, int]
) -> Rows:
    """Returns a witness and a cut, with the events among them unless those would drown them."""
    witness = _with_other_ends(execution, _witness_rows(execution, violation))
    rows = concat(witness, _cut_rows(execution, counts))
    if not len(rows) or len(execution.trace) <= 2 * AROUND:
        return np.arange(len(execution.trace))
    stretch = _stretch(execution, rows, MARGIN)
    if len(stretch) <= READABLE:
        rows = stretch
    leaves, enters = find_crossings(execution, counts)
    crossing = execution.happens_before.edges().sources[leaves | enters]
    return _with_other_ends(execution, concat(rows, crossing))


def _stretch(execution: Execution, rows: Rows, margin: int) -> Rows:
    """Returns all events from the first of some rows to the last, and a margin on each side."""
    numbering = execution.derive(Numbering)
    positions = numbering.position[rows]
    return numbering.rows[max(positions.min() - margin, 0) : positions.max() + margin + 1]


def _with_other_ends(execution: Execution, rows: Rows) -> Rows:
    """Adds the other end of each message and call, if there is room."""
    order = execution.happens_before
    edges = order.edges()
    calls = execution.operations
    starts = np.concatenate([edges.sources, order.guesses.sources, calls.invoke])
    ends = np.concatenate([edges.targets, order.guesses.targets, calls.completion])
    is_touched = (isin(starts, rows) | isin(ends, rows)) & (starts >= 0) & (ends >= 0)
    completed = unique(np.concatenate([rows, starts[is_touched], ends[is_touched]]))
    return completed if len(completed) <= MAX_EVENTS else rows


def _require_drawable(execution: Execution, rows: Rows) -> None:
    if not len(rows):
        help = "result.events() lists the events that you can select"
        raise TracekitError("TK242", "there are no events to draw", help=help)
    if len(rows) > MAX_EVENTS:
        example = execution.trace.event(int(rows[len(rows) // 2]))
        raise TracekitError(
            "TK241",
            "too many events for a diagram",
            found=count(len(rows), "event"),
            want=f"at most {MAX_EVENTS:,}",
            help=f"choose a stretch with plot(around={example!r}) or plot(where='seq < 20');\n"
            "tracekit.show(result) displays a run of any size",
        )
