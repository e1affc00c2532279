"""Finishes a described run, once all its logs have been joined."""

from dataclasses import replace

from tracekit.inputs.assemble.thread_order import in_vector_order
from tracekit.inputs.read.descriptions.linking.run import link_run
from tracekit.trace.trace import Trace


def finish_run(trace: Trace) -> Trace:
    """Links the joined logs of a run."""
    if not trace.run.marks.is_unlinked:
        return trace
    number = trace.run.marks.run_number
    linked = in_vector_order(link_run(trace))
    return replace(linked, path=f"{trace.path}#{number}") if number else linked
