"""Chooses the events to embed when a run is too large for the page.

*Stretches* are complete: they hold every event between two positions of a causal order, and
therefore every chain of messages between two of their events. Between the stretches there are only
*landmarks*: faults, phase changes, and evenly spaced events of each process, whose numbers give the
event density at any scale.

Stretches are not closed under their causal past, because the past of a late event is nearly the
whole run. Relations within a stretch are exact. Between stretches, the page says that it cannot
tell, and never "concurrent".
"""

from collections.abc import Iterable

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Rows
from tracekit.base.immutable import immutable
from tracekit.execution import Execution
from tracekit.report.html.axis import Numbering
from tracekit.report.html.bands import fault_rows, phase_changes
from tracekit.report.times import Times

MIN_STRETCH = 400
"""Minimum events in a stretch around an election or a fault. If there are too many of those, only
some get one."""


@immutable
class Part:
    """A subset of a run's events.

    Attributes
    ----------
    rows: shape (k,): the events, in the order of `Numbering`.
    stretches: shape (s, 2): the rows of the first and last event of each stretch.
    """

    rows: Rows
    stretches: Rows


def part_of(
    execution: Execution,
    most: int,
    named: Iterable[str],
    asked: Iterable[str] = (),
    *,
    kept: Iterable[int] = (),
) -> Part:
    """Chooses about `most` events. O(n).

    named: the events of the findings.
    asked: the events that the user is viewing. They replace the stretches around elections and
        faults.
    kept: the rows of further landmarks.
    """
    numbering = execution.derive(Numbering)
    n = len(execution.trace)
    findings = numbering.positions(named)
    wanted = numbering.positions(asked)
    included = np.zeros(n, np.bool_)
    room = most * 3 // 5
    for centres, share in (
        (findings, most // 5),
        (wanted if len(wanted) else _notable_positions(execution, room), room),
    ):
        radius = share // (2 * len(np.unique(centres)) or 1)
        for centre in centres.tolist():
            included[max(0, centre - radius) : centre + radius + 1] = True

    stretches = np.flatnonzero(np.diff(included, prepend=False, append=False)).reshape(-1, 2)
    stretches[:, 1] -= 1
    by_row = included[numbering.position]
    entering = _last_events_before(execution, stretches[:, 0])
    for rows in (entering, *_other_ends(execution, by_row), *_landmarks(execution, most // 5)):
        included[numbering.position[rows]] = True
    included[numbering.position[list(kept)]] = True
    return Part(numbering.rows[included], numbering.rows[stretches])


def _notable_positions(execution: Execution, room: int) -> Rows:
    """The positions of the start, the end, faults and elections, thinned out to fit the room."""
    position = execution.derive(Numbering).position
    changes = execution.derive(phase_changes)
    rows = [execution.derive(fault_rows), *([changes.rows[changes.leads]] if changes else [])]
    centres: Rows = np.unique(
        np.concatenate([[0, len(position) - 1], position[np.concatenate(rows)]])
    )
    # A stretch also needs an event of each process.
    cost = max(MIN_STRETCH, 4 * len(execution.trace.processes))
    return centres[:: 1 + len(centres) * cost // room]


def _last_events_before(execution: Execution, starts: Rows) -> Rows:
    """Each process's last event before each of these positions.

    It has the state in which a stretch begins.
    """
    rows = execution.program_order.rows
    stretch = np.searchsorted(starts, execution.derive(Numbering).position[rows], side="right")
    last: Rows = rows[:-1][np.diff(stretch) > 0]
    return last


def _other_ends(execution: Execution, included: NDArray[np.bool_]) -> list[Rows]:
    """The rows at both ends of the messages and operations that cross the boundary of a stretch."""
    edges = execution.happens_before.edges()
    operations = execution.operations
    guesses = execution.happens_before.guesses
    ends = []
    for first, last in (
        (edges.sources, edges.targets),
        (guesses.sources, guesses.targets),
        (operations.invoke, operations.completion),
    ):
        crosses = (first >= 0) & (last >= 0) & (included[first] != included[last])
        ends += [first[crosses], last[crosses]]
    return ends


def _landmarks(execution: Execution, samples: int) -> list[Rows]:
    program = execution.program_order
    times = execution.derive(Times)
    changes = execution.derive(phase_changes)
    ends = np.clip(np.concatenate([program.starts, program.starts - 1]), 0, len(program.rows) - 1)
    return [
        program.rows[:: 1 + len(program.rows) // samples],
        program.rows[ends],
        # The origin of the time axis.
        np.flatnonzero(times.present & (times.values == times.origin))[:1],
        execution.derive(fault_rows),
        *([changes.rows] if changes else []),
    ]
