"""Bounds on the offsets between clocks, from the fact that a message arrives after it was sent.

If p sends at 1010 on its clock and q receives at 20 on its own, the clock of q is at least 990
behind. A reply that q sends at 50 and p receives at 1060 shows that it is at most 1010 behind. Such
bounds add up along paths, so shortest paths give the tightest ones. They assume that no clock
drifts or jumps; a negative cycle shows that one does.
"""

import numpy as np

from tracekit.base.arrays import Int64, concat, factorize
from tracekit.base.immutable import immutable
from tracekit.order.happens_before import HappensBefore

UNBOUNDED = 1 << 61
"""No chain of messages leads from the one process to the other."""

MAX_PROCESSES = 400
"""Shortest paths take cubic time, so runs in which more processes exchange messages get no
bounds."""


@immutable
class Offsets:
    """How far each clock can be ahead of each other one.

    Attributes
    ----------
    place: shape (processes,): each process's index in `ahead`. The last index stands for all
        without messages.
    ahead: ``ahead[p, q]`` is the most by which the clock of q is ahead of that of p, or
        `UNBOUNDED`.
    """

    place: Int64
    ahead: Int64

    def __getitem__(self, processes: tuple[Int64, Int64]) -> Int64:
        """``offsets[first, second]`` is the most by which each second clock is ahead.

        It is measured against the first clock, and may be `UNBOUNDED`.
        """
        first, second = processes
        return np.where(first == second, 0, self.ahead[self.place[first], self.place[second]])

    def corrections(self, among: Int64) -> tuple[Int64, int] | None:
        """What to subtract from some processes' readings, and how far they may still differ then.

        The corrected readings contradict no message. Returns None unless every pair is bounded in
        both directions.
        """
        bounds = self[among[:, None], among[None, :]]
        if (bounds >= UNBOUNDED).any():
            return None
        # Both ends of the intervals against the first process satisfy all bounds, and so do their
        # midpoints.
        offset = (bounds[0] - bounds[:, 0]) // 2
        return offset, int((bounds - (offset[None, :] - offset[:, None])).max())


def offsets_of(order: HappensBefore) -> Offsets | None:
    """The bounds that messages give; None if no constant offsets fit them.

    O(messages + processes^3).
    """
    trace = order.trace
    edges = order.edges()
    time = order.trace.get("time_ns")
    if time is None or time.array.dtype != np.int64:
        return None

    usable = time.filled & (np.abs(time.array) < UNBOUNDED)
    timed = usable[edges.sources] & usable[edges.targets]
    sources = edges.sources[timed]
    targets = edges.targets[timed]
    involved, ends = factorize(trace.process[concat(sources, targets)].astype(np.int64))
    if len(involved) > MAX_PROCESSES:
        return None

    ahead = np.full((len(involved) + 1, len(involved) + 1), UNBOUNDED)
    np.minimum.at(
        ahead,
        (ends[: len(sources)], ends[len(sources) :]),
        time.array[targets] - time.array[sources],
    )
    for via in range(len(involved)):
        known = (ahead[:, via, None] < UNBOUNDED) & (ahead[via] < UNBOUNDED)
        ahead = np.where(known, np.minimum(ahead, ahead[:, via, None] + ahead[via]), ahead)
        if (np.diagonal(ahead) < 0).any():
            return None
    place = np.full(len(trace.processes), len(involved))
    place[involved] = np.arange(len(involved))
    return Offsets(place, ahead)
