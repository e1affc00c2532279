"""Says which processes' times come from the same clock, if nothing bounds how far clocks differ.

A *source* is an original file, or a value of the field that a mapping names as the clock. Times
within a source are compared as they are. Between sources they may be offset, which
`tracekit.order.physical_clocks.offset_search` allows for.
"""

import numpy as np

from tracekit.base.arrays import Int64, unique
from tracekit.base.immutable import immutable
from tracekit.trace.run import MACHINE
from tracekit.trace.trace import Trace

MAX_OFFSET_NS = 500_000_000
"""How far two clocks may differ, unless the run shows that they are not set to the same time."""
ACROSS_SOURCES = "across_sources"
"""The fact of a result's assumption about real time, if the check compared several sources."""

Ordering = tuple[str, str, int]
"""An entry of the fact `tracekit.results.ORDERINGS`."""

MINUTE_NS = 60 * 10**9
DAY_NS = 24 * 60 * MINUTE_NS
YEAR_NS = 365 * DAY_NS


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
    return len(unique(Sources.of(trace).of_process[processes]))


def name_orderings(trace: Trace, earlier: Int64, later: Int64, gaps: Int64) -> list[Ordering]:
    """Returns the orderings between those pairs of rows whose times have different sources."""
    source = Sources.of(trace).of_process
    differ = source[trace.process[earlier]] != source[trace.process[later]]
    pairs = np.column_stack([earlier, later, gaps])[differ].tolist()
    return [(trace.event(first), trace.event(second), gap) for first, second, gap in pairs]


def are_uptimes(trace: Trace) -> bool:
    """Whether some times count from the start of a program or a machine, and not from a date."""
    time = trace.whole.get("time_ns")
    if time is None or not time.filled.any():
        return False
    times = time.array[time.filled].astype(np.int64)
    # Times without a year are stored long before 1970. An uptime may be written as 00:00:01.
    earliest = int(times.min())
    begins_at_midnight = earliest < -YEAR_NS and earliest % DAY_NS < MINUTE_NS
    return begins_at_midnight or bool((np.abs(times) < YEAR_NS).any())


def share_a_machine(trace: Trace, processes: Int64) -> bool:
    """Whether the run declares that some processes read the clock of one machine."""
    if count_sources(trace, processes) != 1:
        return False
    return trace.run.sources.get(trace.processes[processes[0]], "").startswith(MACHINE)
