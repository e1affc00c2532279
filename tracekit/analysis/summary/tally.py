"""Counts lines of each kind before a point and after it, to see what has changed there.

    before the stall   1,000 lines   400 × sends a heartbeat    0 × rejects entries
    since then           100 lines    40 × sends a heartbeat   30 × rejects entries

The heartbeat is the commonest line on both sides, but only the rejection has become frequent.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int64

MORE_FREQUENT = 2


class Tally:
    """Counts groups of lines, such as those of one shape. Each attribute has a value per group.

    Parameters
    ----------
    groups: the group of each line, from 0 up.
    counted: the positions of the lines that count as after the point, in order. By default, all.
    usual: how many lines at the start show what is usual.

    Attributes
    ----------
    before, after: how many of the usual lines and of the counted ones it has.
    first, last: the positions of its first and its last counted line, or -1.
    """

    def __init__(self, groups: Int64, counted: Int64 | None = None, usual: int = 0) -> None:
        self.groups = groups
        self.counted = np.arange(len(groups)) if counted is None else counted
        own = groups[self.counted]
        size = int(groups.max(initial=-1)) + 1
        self.before = np.bincount(groups[:usual], minlength=size)
        self.after = np.bincount(own, minlength=size)
        self.first = np.full(size, -1)
        self.last = np.full(size, -1)
        self.first[own[::-1]] = self.counted[::-1]  # The last assignment wins.
        self.last[own] = self.counted

    def find_lines(self, group: int) -> Int64:
        """Returns the positions of a group's counted lines."""
        lines: Int64 = self.counted[self.groups[self.counted] == group]
        return lines

    def find_grown(self, length_before: float, length_after: float) -> Bool:
        """Returns which groups have become frequent. The lengths may count lines or time."""
        # Rates are compared by cross-multiplying, since a length may be 0.
        usual = self.before * float(length_after)
        return self.after * float(length_before) >= MORE_FREQUENT * usual
