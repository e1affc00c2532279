"""Which events a page carries of a run that is too large for it.

*Stretches* are complete: they have every event between two places of an order that has causes first, and so every chain
of messages between two of their events. Between them there are only *landmarks*: faults, changes of phase, and evenly
spaced events of each process, whose numbers give the density at any scale.
"""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Rows
from tracekit.base.immutable import immutable
from tracekit.execution import Execution
from tracekit.report.html.axis import Numbering
from tracekit.report.html.bands import fault_rows, phase_changes
from tracekit.report.times import Times

SHORTEST = 400
"""Events of a stretch around an election or a fault; if there are too many of those, only some get one."""


@immutable
class Part:
    """Some events of a run.

    Attributes
    ----------
    rows: shape (k,): in the order of `Numbering`.
    stretches: shape (s, 2): rows of the first and the last event of each.
    """

    rows: Rows
    stretches: Rows


def part_of(execution: Execution, most: int, named: Iterable[str], asked: Iterable[str] = ()) -> Part:
    """About `most` events. O(n).

    named: events of findings. asked: events that somebody looks at; they take the room of elections and faults.
    """
    numbering, n = execution.derive(Numbering), len(execution.trace)
    findings, wanted = numbering.places(named), numbering.places(asked)
    held = np.zeros(n, np.bool_)
    room = most * 3 // 5
    for centres, share in ((findings, most // 5), (wanted if len(wanted) else _turns(execution, room), room)):
        radius = share // (2 * len(np.unique(centres)) or 1)
        for centre in centres.tolist():
            held[max(0, centre - radius) : centre + radius + 1] = True
    stretches = np.flatnonzero(np.diff(held, prepend=False, append=False)).reshape(-1, 2)
    stretches[:, 1] -= 1
    by_row = held[numbering.place]
    for rows in (*_other_ends(execution, by_row), *_landmarks(execution, most // 5)):
        held[numbering.place[rows]] = True
    return Part(numbering.rows[held], numbering.rows[stretches])


def _turns(execution: Execution, room: int) -> Rows:
    """Places of the beginning, the end, faults and elections: as many as there is room for."""
    place, changes = execution.derive(Numbering).place, execution.derive(phase_changes)
    rows = [execution.derive(fault_rows), *([changes.rows[changes.leads]] if changes else [])]
    found: Rows = np.unique(np.concatenate([[0, len(place) - 1], place[np.concatenate(rows)]]))
    return found[:: 1 + len(found) * SHORTEST // room]


def _other_ends(execution: Execution, held: NDArray[np.bool_]) -> list[Rows]:
    """Rows at both ends of the messages and operations that reach into a stretch."""
    edges, operations = execution.happens_before.edges(), execution.operations
    found = []
    for first, last in ((edges.sources, edges.targets), (operations.invoke, operations.completion)):
        crosses = (first >= 0) & (last >= 0) & (held[first] != held[last])
        found += [first[crosses], last[crosses]]
    return found


def _landmarks(execution: Execution, samples: int) -> list[Rows]:
    program, times, changes = execution.program_order, execution.derive(Times), execution.derive(phase_changes)
    ends = np.clip(np.concatenate([program.starts, program.starts - 1]), 0, len(program.rows) - 1)
    return [
        program.rows[:: 1 + len(program.rows) // samples],
        program.rows[ends],
        np.flatnonzero(times.present & (times.values == times.origin))[:1],  # the page counts time from its earliest
        execution.derive(fault_rows),
        *([changes.rows] if changes else []),
    ]
