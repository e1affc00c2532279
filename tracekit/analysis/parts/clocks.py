"""Decides once for a large run whether its messages refute that all processes share a clock.

A part without the messages cannot tell (`tracekit.order.physical_clocks.shared_clock`). If no
message arrives before it was sent, no chain of messages does either, as long as each process's own
clock goes forward.
"""

from collections.abc import Sequence

import numpy as np

from tracekit.analysis.parts.judging import Job
from tracekit.analysis.parts.schedule import Schedule
from tracekit.analysis.parts.scratch import StoredChunk
from tracekit.analysis.parts.shuffling import load_part
from tracekit.analysis.parts.splitter import Labels, Partitioner, labels_of
from tracekit.execution import Execution
from tracekit.order.messages.matching import Messages, may_deduce
from tracekit.order.physical_clocks.shared_clock import Basis, compare_clocks
from tracekit.order.precedence.real_time import ordering_clock
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind

BY_MESSAGE = Partitioner(
    "by message, to compare clocks",
    (),
    rows=lambda chunk: chunk.is_kind(Kind.SEND, Kind.RECEIVE),
    columns=lambda sample: ("message", "time_ns"),
    label=lambda chunk, final: Labels(labels_of(chunk, "message")),
)


def clocks_may_differ(schedule: Schedule, sample: Execution) -> bool:
    """Whether checks must not assume one clock.

    That takes a pass over the messages, unless something is declared.
    """
    trace = sample.trace
    is_used = ordering_clock(trace) == "time_ns"
    if not is_used or not ("vclock" in trace or trace.is_kind(Kind.RECEIVE).any()):
        return False
    processes = np.arange(len(trace.processes))
    clocks = compare_clocks(trace, processes, sample.options.skew_ns, lambda: sample.happens_before)
    if clocks.basis is Basis.DECLARED or sample.options.skew_ns or len(processes) < 2:
        return False
    # Only all events together show which ones vector clocks, channels or fields link.
    if "message" not in trace:
        return "vclock" in trace or bool(trace.run.channels) or may_deduce(trace)
    shuffle, parts = schedule.shuffle(BY_MESSAGE)
    tasks = [(chunks, schedule.job) for chunks in parts]
    early = any(list(schedule.place.tasks("comparing clocks", _arrives_early_in, tasks)))
    schedule.place.scratch.remove(shuffle.chunks)
    return early


def _arrives_early_in(chunks: Sequence[StoredChunk], job: Job) -> bool:
    """A task: examines a part of `BY_MESSAGE`."""
    execution = Execution(load_part(chunks, BY_MESSAGE, job))
    time = execution.trace.get("time_ns")
    assert time is not None, "the splitter has this column"
    return arrives_early(execution.messages, time)


def arrives_early(messages: Messages, time: Column) -> bool:
    """Whether a message was received before it was sent, or lacks a time."""
    receives = np.flatnonzero(messages.send_of >= 0)
    sends = messages.send_of[receives]
    is_timed = time.has(sends) & time.has(receives)
    is_early = time.array[receives] < time.array[sends]
    return bool((~is_timed | is_early).any())
