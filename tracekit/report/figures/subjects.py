"""Finds the events, the violation or the cut that a caller means."""

from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.analysis.causes import with_server_events
from tracekit.analysis.result import RunResult
from tracekit.base.arrays import Rows
from tracekit.base.immutable import immutable
from tracekit.base.words import count, listed, shorten
from tracekit.checks.snapshot.catalog import JUDGES, Catalog
from tracekit.checks.snapshot.ledger import Ledgers
from tracekit.checks.snapshot.picture import cut_before_markers
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.order.cuts import Cut
from tracekit.results import PARTS_OF_SUM, Verdict, Violation
from tracekit.trace.run import PROGRESS
from tracekit.trace.trace import Trace


def whole_run(result: RunResult) -> Execution:
    """Returns the run. Raises TracekitError TK320 if the result holds only a part of it."""
    execution = result.require_execution()
    if result.cuts:
        raise TracekitError(
            "TK320",
            "the run was checked in parts, and this result holds only one of them",
            help="raise max_memory=, or use witness() and plot() for the first violation",
        )
    return execution


def drawn_run(result: RunResult) -> Execution:
    """Returns the run with the servers' events that the violations' stories name."""
    return with_server_events(result.require_execution(), result.checks)


def find_rows(trace: Trace, events: Any) -> Rows:
    """Returns the rows of some names or rows, or of a part or a mask of the frame of events."""
    if hasattr(events, "columns"):
        events = events.index
    elif hasattr(events, "iloc") and events.dtype.kind == "b":
        events = events[events].index
    try:
        rows: Rows = np.arange(len(trace))[np.atleast_1d(trace.rows(events))]
    except IndexError:
        want = f"names such as n1:40, or rows below {len(trace):,}"
        found = shorten(repr(events))
        raise TracekitError("TK310", "the trace has no such row", found=found, want=want) from None
    return rows


def find_row(trace: Trace, event: int | str) -> int:
    """Returns the row of exactly one event."""
    rows = find_rows(trace, event)
    if len(rows) != 1:
        raise TracekitError("TK320", "give exactly one event", found=count(len(rows), "event"))
    return int(rows[0])


def require_own_cut(execution: Execution, cut: Cut) -> None:
    """Raises TracekitError TK320 if a cut counts the events of another run."""
    has_same_sizes = np.array_equal(cut.order.program.starts, execution.program_order.starts)
    if cut.order.trace.processes != execution.trace.processes or not has_same_sizes:
        help = "build it from result.execution.happens_before"
        raise TracekitError("TK320", "this cut belongs to another run", help=help)


def find_violation(result: RunResult, which: Violation | int | None) -> Violation | None:
    """Returns a violation, given itself or its position. The default is the first, if any."""
    violations = result.violations
    if isinstance(which, Violation):
        for check in result.checks:
            if any(one.events == which.events for one in (*check.violations, *check.suspected)):
                return replace(which, check=which.check or check.check)
        raise TracekitError("TK320", "this violation belongs to another result")
    if which is None:
        return violations[0] if violations else None
    if which not in range(-len(violations), len(violations)):
        raise TracekitError(
            "TK320",
            f"there is no violation {shorten(repr(which))}",
            found=count(len(violations), "violation"),
            want="a Violation, or a position in result.violations",
            help='to draw an event, use plot(around="PROCESS:SEQ")',
        )
    return violations[int(which)]


def find_culprit(violation: Violation | None) -> str | None:
    """Returns the event that breaks the rule. A stall and a wrong sum have none."""
    if violation is None or violation.check == PROGRESS or PARTS_OF_SUM in violation.facts:
        return None
    return violation.culprit


@immutable
class Snapshot:
    """Where a snapshot cuts the run.

    Attributes
    ----------
    counts: by process, how many of its events its recorded state includes.
    unplaced: the other processes that take part, for which the run does not show that.
    """

    name: str
    counts: dict[str, int]
    unplaced: list[str]

    def require_placed(self) -> None:
        """Raises TracekitError TK320 unless the whole cut is known."""
        if self.unplaced or not self.counts:
            who = shorten(listed(self.unplaced or ["any process"]))
            raise TracekitError(
                "TK320",
                f"the run does not show when {who} recorded a state for snapshot {self.name}",
                help="a cut needs each process to log its state at the moment that it records it",
            )

    def to_cut(self, execution: Execution) -> Cut:
        """Returns the cut. Outsiders, such as clients, get the events that it depends on."""
        self.require_placed()
        order = execution.happens_before
        needed = Cut.of(order, self.counts).smallest_above().counts.tolist()
        return Cut.of(order, dict(zip(order.trace.processes, needed, strict=True)) | self.counts)


def find_snapshot(result: RunResult, name: int | str | None) -> Snapshot:
    """Returns the first snapshot with an id, or the first of all. Raises TracekitError TK320."""
    catalog = _list_snapshots(whole_run(result))
    if not catalog:
        help = "tracekit explain snapshot.consistent says what to record"
        raise TracekitError("TK320", "the run has no snapshots", help=help)
    names = [str(one) for one in catalog.names]
    if name is not None and str(name) not in names:
        want = shorten(", ".join(names))
        raise TracekitError("TK320", f"the run has no snapshot {name}", want=want)
    return _locate(result, catalog, 0 if name is None else names.index(str(name)))


def usual_snapshot(result: RunResult, violation: Violation | None) -> Snapshot | None:
    """Returns the snapshot that a violation is about, or without one the run's first."""
    catalog = _list_snapshots(result.require_execution())
    if not catalog:
        return None
    number = catalog.find(violation) if violation else 0
    return None if number is None else _locate(result, catalog, number)


def _list_snapshots(execution: Execution) -> Catalog | None:
    has_snapshots = any(name.startswith("snapshot.") for name in execution.trace.names)
    return execution.derive(Catalog) if has_snapshots else None


def _locate(result: RunResult, catalog: Catalog, number: int) -> Snapshot:
    applied = [check for check in result.checks if check.verdict is not Verdict.NOT_APPLICABLE]
    ledgers = Ledgers(catalog, [check for check in applied if check.check in JUDGES])
    counts = cut_before_markers(ledgers, number)
    members = [catalog.s.names[code] for code in np.flatnonzero(catalog.r.members)]
    unplaced = [process for process in members if process not in counts]
    return Snapshot(str(catalog.names[number]), counts, unplaced)
