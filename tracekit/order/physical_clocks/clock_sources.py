"""Says which processes' times come from the same clock, if nothing bounds how far clocks differ.

A *source* is an original file, or a value of the field that a mapping names as the clock. Times
within a source are compared as they are. Between sources they may be offset, which
`tracekit.order.physical_clocks.offset_search` allows for.
"""

import numpy as np

from tracekit.base.arrays import Int64, unique
from tracekit.base.immutable import immutable
from tracekit.trace.trace import Trace

MAX_OFFSET_NS = 500_000_000
"""How far two clocks may differ, unless the run shows that they are not set to the same time."""


@immutable
class Sources:
    """The sources of a run's times.

    Attributes
    ----------
    names: the name of each source. It is empty for the processes that `Run.sources` leaves out.
    of_process: shape (processes,): an index into `names`.
    """

    names: tuple[str, ...]
    of_process: Int64

    @classmethod
    def of(cls, trace: Trace) -> Sources:
        """Returns the sources that the run lists."""
        listed = [trace.run.sources.get(process, "") for process in trace.processes]
        names, of_process = np.unique(np.array(listed, object), return_inverse=True)
        return cls(tuple(names), of_process)


def count_sources(trace: Trace, processes: Int64) -> int:
    """Returns how many sources the times of some processes come from."""
    if not trace.run.sources:
        return 1
    return len(unique(Sources.of(trace).of_process[processes]))
