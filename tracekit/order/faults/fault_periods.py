"""When a run was under faults, on the clock that orders its operations."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, concat, isin, order_by, unique
from tracekit.order.faults.episodes import FAULTS, Episode, episodes
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, has_several_logs

NEVER = np.iinfo(np.int64).max
MAX_FAULTS = 100_000
MOMENTARY = ("fault.drop", "fault.promote", "fault.clock-step", "fault.disk-loss")
"""The faults that are over at once."""
CONDITIONS = ("fault.loss", "fault.duplication", "fault.reordering", "fault.clock-drift")
"""These describe the network and the clocks of a whole run. The vocabulary's other faults last
until they are ended."""
ENDED_BY = {"kill": ("start", "restart"), "pause": ("resume",)}
"""Jepsen's faults whose ends have names of their own. After a kill, ``start`` does not start a
fault."""


def fault_periods(trace: Trace, clock: str | None) -> tuple[Int64, Int64]:
    """Returns the starts and ends of the periods with some fault, ascending and without overlaps.

    There are none if the faults cannot be placed in time. A client's crash is not a fault of the
    system.

    clock: a column, or None for the order of the rows.
    """
    none = np.zeros(0, np.int64), np.zeros(0, np.int64)
    rows = np.flatnonzero(trace.is_kind(*FAULTS))
    if not len(rows):
        return none
    clients = unique(trace.process[trace.is_kind(Kind.INVOKE)])
    is_of_client = (trace.kind[rows] != Kind.FAULT) & isin(trace.process[rows], clients)
    rows = rows[~is_of_client & ~trace.named(*MOMENTARY, *CONDITIONS)[rows]]
    column = None if clock is None else trace.get(clock)
    is_timed = not has_several_logs(trace) if column is None else column.has(rows).all()
    if not is_timed or len(rows) > MAX_FAULTS:
        return none

    times = np.arange(len(trace)) if column is None else column.array
    lasting = lasting_episodes(episodes(trace, rows[order_by(times[rows])].tolist()))
    if not lasting:
        return none
    starts = np.array([times[episode.start] for episode in lasting], np.int64)
    ends = np.array(
        [NEVER if episode.end is None else times[episode.end] for episode in lasting], np.int64
    )
    reach = np.maximum.accumulate(ends)
    is_first = concat(True, starts[1:] > reach[:-1])
    return starts[is_first], reach[concat(is_first[1:], True)]


def lasting_episodes(paired: Sequence[Episode]) -> list[Episode]:
    """Returns the episodes that take time, in the order of their starts."""
    names = {episode.name for episode in paired}
    enders = {
        end: name for name in names & ENDED_BY.keys() for end in ENDED_BY[name] if end in names
    }
    if "stop" in names:
        enders.pop("start", None)
    lasting: list[Episode] = []
    pending: dict[str, int] = {}
    for episode in paired:
        if episode.name in enders:
            place = pending.pop(enders[episode.name], None)
            if place is not None:
                lasting[place] = replace(lasting[place], end=episode.start)
        elif episode.name in enders.values():
            if episode.name not in pending:
                pending[episode.name] = len(lasting)
                lasting.append(replace(episode, end=None))
        elif episode.end != episode.start:
            lasting.append(episode)
        elif episode.name.startswith("fault."):
            lasting.append(replace(episode, end=None))
    return lasting
