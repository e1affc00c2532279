"""Finds the process that each position of a vector clock stands for, if nothing declares it.

A process raises its own component at each event, and the others only when it receives::

    b  send     [0, 1]    the second component rises, so it is b's
    a  receive  [1, 1]    both rise, but only the first is left for a

If two processes raise the same component, no naming makes their clocks right. The one that raises
it more often gets it, and the check reports the other.
"""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by, ordinals, unique
from tracekit.base.statements import Assumed, Key, Statement, has_key, without_key
from tracekit.base.words import listed, shorten
from tracekit.trace.building.vectors import UNNAMED, as_matrix, require_room
from tracekit.trace.columns import ListColumn
from tracekit.trace.schema import NEMESIS, Kind
from tracekit.trace.trace import Trace

SAMPLE = 10_000
"""About this many clocks are compared: the first ones of every process, wherever they are."""
MIN_PER_PROCESS = 8


def find_owners(trace: Trace, clocks: ListColumn, *, by_receives: bool = True) -> dict[int, str]:
    """Returns the process of each component, as far as the clocks leave no doubt.

    by_receives: also name a process that only receives, by the components that are left.
    """
    rows = _first_rows(trace, clocks)
    owners, owner = np.unique(trace.process[rows], return_inverse=True)
    width = count_components(trace, clocks)
    require_room(24 * len(rows) * width, len(rows), width, trace.path)
    vectors = as_matrix(clocks, rows, width)
    has_previous = np.diff(owner, prepend=-1) == 0
    rises = vectors > np.roll(vectors, 1, axis=0) * has_previous[:, None]

    def count_rises(events: Bool) -> Int64:
        return np.add.reduceat(
            rises & events[:, None], np.flatnonzero(~has_previous), dtype=np.int64
        )

    # An excerpt's first clock has all that its process had learned before, as if by a receive.
    is_first_tick = rises.sum(axis=1) == 1
    is_tick = (trace.kind[rows] != Kind.RECEIVE) & (has_previous | is_first_tick)
    component = np.full(len(owners), -1)
    _assign(count_rises(is_tick), component)
    if by_receives:
        _assign(count_rises(np.ones(len(rows), np.bool_)), component)
    pairs = zip(component.tolist(), owners.tolist(), strict=True)
    return {position: trace.processes[code] for position, code in pairs if position >= 0}


def _first_rows(trace: Trace, clocks: ListColumn) -> Int64:
    """Returns the first rows of each process that have a clock, in the order of its events."""
    rows = np.flatnonzero(_has_clock(trace, clocks))
    rows = rows[order_by(trace.process[rows], trace.seq[rows])]
    position = ordinals(trace.process[rows])
    return rows[position < max(MIN_PER_PROCESS, SAMPLE // max(1, len(trace.processes)))]


def _has_clock(trace: Trace, clocks: ListColumn) -> Bool:
    is_process = np.array([name != NEMESIS for name in trace.processes], np.bool_)
    has_clock: Bool = clocks.filled & is_process[trace.process]
    return has_clock


def _assign(counts: Int64, component: Int64) -> None:
    """Gives each process without a component the free one that rises most often at its events.

    counts: shape (processes, components). A process that has a tie waits until others break it.
    """
    while len(waiting := np.flatnonzero(component < 0)):
        free = counts[waiting]
        free[:, component[component >= 0]] = -1
        most = free.max(axis=1)
        is_clear = ((free == most[:, None]).sum(axis=1) == 1) & (most > 0)
        if not is_clear.any():
            return
        claimants = np.flatnonzero(is_clear)
        claimants = claimants[np.argsort(-most[claimants], kind="stable")]
        claimed, first = np.unique(free[claimants].argmax(axis=1), return_index=True)
        component[waiting[claimants[first]]] = claimed


def processes_with_clocks(trace: Trace, clocks: ListColumn) -> list[str]:
    """Returns the processes that need a component."""
    codes = unique(trace.process[_has_clock(trace, clocks)])
    return [trace.processes[code] for code in codes.tolist()]


def count_components(trace: Trace, clocks: ListColumn) -> int:
    """Returns the length of the clocks. Lists may lack their final zeros."""
    longest = int(np.diff(clocks.bounds).max(initial=0))
    return max(longest, len(processes_with_clocks(trace, clocks)))


def name_components(trace: Trace, clocks: ListColumn, expected: Sequence[str]) -> list[str]:
    """Names all components. Where the clocks leave a doubt, the `expected` order decides."""
    owners = find_owners(trace, clocks)
    width = max(len(expected), count_components(trace, clocks))
    taken = set(owners.values())
    for position, name in enumerate(expected):
        if position not in owners and name not in taken:
            owners[position] = name
            taken.add(name)
    candidates = dict.fromkeys([*processes_with_clocks(trace, clocks), *expected])
    others = (name for name in candidates if name not in taken)
    return [
        owners.get(position) or next(others, UNNAMED.format(position)) for position in range(width)
    ]


def name_without_doubt(trace: Trace, clocks: ListColumn) -> list[str]:
    """Names all components, or none unless the clocks show that of each process that has some."""
    owners = find_owners(trace, clocks)
    unnamed = set(processes_with_clocks(trace, clocks)) - set(owners.values())
    width = count_components(trace, clocks)
    is_last_choice = len(unnamed) == width - len(owners) == 1
    return name_components(trace, clocks, ()) if is_last_choice or not unnamed else []


def agree(trace: Trace, clocks: ListColumn, names: Sequence[str]) -> bool:
    """Whether each process that ticks raises the component with its name."""
    owners = find_owners(trace, clocks, by_receives=False)
    return owners.items() <= dict(enumerate(names)).items()


def describe_components(names: Sequence[str]) -> Statement:
    """Says how the components have been named."""
    text = f"the components of vectors are {shorten(listed(names))}"
    return Statement(Assumed.READER, text, key=Key.COMPONENTS)


def share_names(logs: Sequence[Trace]) -> list[Trace]:
    """Lets the logs of a run, each of which shows only some components, name each other's."""
    inferring = [log for log in logs if has_key(log.inferred, Key.COMPONENTS)]
    owners: dict[int, str] = {}
    for log in inferring:
        for position, name in enumerate(log.processes[: log.components]):
            if name != UNNAMED.format(position):
                owners.setdefault(position, name)
    width = max(log.components for log in inferring)
    names = [owners.get(position, UNNAMED.format(position)) for position in range(width)]

    def rename(log: Trace) -> Trace:
        new = {UNNAMED.format(k): name for k, name in owners.items() if name not in log.processes}
        coverage = {name: one for name, one in log.run.coverage.items() if name not in new}
        inferred = (*without_key(log.inferred, Key.COMPONENTS), describe_components(names))
        processes = tuple(new.get(name, name) for name in log.processes)
        run = replace(log.run, coverage=coverage)
        return replace(log, processes=processes, run=run, inferred=inferred)

    return [rename(log) if log in inferring else log for log in logs]
