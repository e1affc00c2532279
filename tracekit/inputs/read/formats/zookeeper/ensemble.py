"""Combines the files of a ZooKeeper ensemble into one run.

Each server becomes two processes: ``zk1`` for its server log and ``zk1-data`` for its disk. A
transaction carries the leader's time, so it cannot be placed among the lines of another server's
log.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from tracekit.errors import TracekitError
from tracekit.trace.trace import Fragment, Trace

SERVER = "zk{}"
DISK = "zk{}-data"
IDS = range(256)
"""The files do not name their ensemble, so a server with any id may belong to it."""


def as_fragment(trace: Trace, first: int, last: int) -> Trace:
    """Prepares a trace for joining.

    `first` and `last` give the range that it covers, as times or as zxids.
    """
    others = frozenset(name.format(number) for name in (SERVER, DISK) for number in IDS)
    fragment = Fragment(frozenset(trace.processes), others, (first, last), _combine)
    return replace(trace, run=replace(trace.run, system="ZooKeeper"), fragment=fragment)


def _combine(fragments: Sequence[Trace], others: Sequence[Trace]) -> list[Trace]:
    """Makes rotated logs continue each other, in whatever order they were given."""
    events = Counter[str]()
    combined = []
    latest: dict[str, tuple[int, int, str | None]] = {}
    stretches = [(trace.fragment.contents, trace) for trace in fragments if trace.fragment]
    system = next((other.run.system for other in others if other.run.system), "ZooKeeper")
    stretches.sort(key=lambda pair: (sorted(pair[1].processes), pair[0]))
    for (first, last), trace in stretches:
        before = np.array([events[name] for name in trace.processes], np.int64)
        for name, number in zip(trace.processes, np.bincount(trace.process).tolist(), strict=True):
            if name in latest and (first == latest[name][0] or first < latest[name][1]):
                raise TracekitError(
                    "TK235",
                    "two files record the same period of one ZooKeeper server",
                    at=f"{latest[name][2]}, {trace.path}",
                    found=f"{name} in both",
                    help="omit one of them, and analyze each ensemble with a separate command",
                )
            latest[name] = first, last, trace.path
            events[name] += number
        run = replace(trace.run, system=system)
        combined.append(
            replace(trace, seq=trace.seq + before[trace.process], run=run, fragment=None)
        )
    return [*combined, *others]
