"""Notes the logs of a folder that `convert` skips, since rules and `progress` would read them."""

from __future__ import annotations

from dataclasses import replace

from tracekit.analysis.ids.reading import is_surely_log
from tracekit.inputs.lines.files import choose_logs
from tracekit.trace.provenance.accounts import LEFT_OUT
from tracekit.trace.trace import Trace


def with_skipped_logs(trace: Trace) -> Trace:
    """Returns the trace with a note in its last account, if a log beside its own was skipped."""
    logs = {*choose_logs(trace.files), *filter(is_surely_log, trace.files)}
    # Each of the trace's notes reads "skipped PATH: REASON".
    skipped = [log.name for log in logs if any(f"{log.name}: " in note for note in trace.notes)]
    if not skipped or not trace.accounts:
        return trace
    *others, last = trace.accounts
    notes = (*last.notes, f"{LEFT_OUT}logs such as {min(skipped)}")
    return replace(trace, accounts=(*others, replace(last, notes=notes)))
