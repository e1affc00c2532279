"""Tells a job that a queue delivered again from one that two workers ran at once.

A draft reads a job as a lock that its worker holds. But a worker that is killed logs no end, and
the queue then rightly gives the job to another. Only the end of the first attempt proves an overlap.
"""

from collections.abc import Mapping

import numpy as np

from tracekit.inputs.read.drafts.guesses import has_word
from tracekit.results import Violation
from tracekit.trace.trace import Trace


def doubt_overlap(violation: Violation, texts: Mapping[str, str], trace: Trace) -> str:
    """Returns a clause if the first of two holders only started a job, and never ended it.

    texts: the violation's lines, by their places.
    """
    if violation.anomaly != "held-by-two":
        return ""
    start = violation.events[0]
    line = texts.get(start.source or "", "")
    row = trace.find(start.event)
    job = trace.get("lock.name")
    starts_job = has_word(line, "@job_begins @vague_role") and has_word(line, "@job")
    if row is None or job is None or not starts_job or has_word(line, "@lock @granted"):
        return ""

    is_same_job = (trace.process == trace.process[row]) & (job.array == job.array[row])
    later = np.flatnonzero(is_same_job & (trace.seq > trace.seq[row]))
    if len(later) and trace.named("lock.release")[later[trace.seq[later].argmin()]]:
        return ""
    return (
        f"the job that starts at {start.source} has no end there, "
        "so a queue may have delivered it again after a crash or for a retry"
    )
