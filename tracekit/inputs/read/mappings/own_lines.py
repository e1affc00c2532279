"""Tells when each line of a server's log was written, and which pasted log it belongs to."""

from collections.abc import Sequence

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.inputs.parse.times.stamps import Stamps
from tracekit.inputs.read import authors


class OwnLines:
    """The lines of a file that the system itself wrote.

    Attributes
    ----------
    numbers: their line numbers, in order.
    stamps: the time of each.
    captions: the numbers of the lines that separate two pasted logs.
    direction: -1 if the newest line comes first, as in a search's results, and otherwise 1.
    """

    def __init__(self, numbers: Int64, stamps: Stamps, captions: Sequence[int]) -> None:
        self.numbers = numbers
        self.stamps = stamps
        self.captions = captions
        steps = np.diff(stamps.ns)
        self.direction = -1 if (steps < 0).sum() > 2 * (steps > 0).sum() + 2 else 1

    def stamp_of(self, lines: Int64) -> Int64:
        """Returns the index in `stamps` of some of the system's own lines."""
        return np.searchsorted(self.numbers, lines)

    def time_of(self, lines: Int64) -> Int64:
        """Returns the time of each line, in nanoseconds."""
        return self.stamps.ns[self.stamp_of(lines)]

    def log_of(self, lines: Int64) -> Int64:
        """Numbers the pasted logs. One starts at each caption, and where the time goes back."""
        jumps_back = authors.goes_back(self.stamps.ns[:: self.direction], authors.SECOND)
        log_of_stamp = np.cumsum(jumps_back)[:: self.direction]
        captions_above = np.searchsorted(self.captions, lines)
        return log_of_stamp[self.stamp_of(lines)] + self.direction * captions_above
