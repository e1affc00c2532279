"""Notes the logs of a folder that `convert` skips, since rules and `progress` would read them."""

from dataclasses import replace

from tracekit.analysis.ids.reading import is_surely_log
from tracekit.base.statements import Assumed, Key, Statement
from tracekit.inputs.lines.files import choose_logs
from tracekit.trace.provenance.accounts import skipped_files
from tracekit.trace.trace import Trace


def with_skipped_logs(trace: Trace) -> Trace:
    """Returns the trace with a note in its last account, if a log beside its own was skipped."""
    logs = {*choose_logs(trace.files), *filter(is_surely_log, trace.files)}
    paths = skipped_files(trace.notes)
    skipped = [log.name for log in logs if any(path.endswith(log.name) for path in paths)]
    if not skipped or not trace.accounts:
        return trace
    *others, last = trace.accounts
    sentence = f"converting left out logs such as {min(skipped)}"
    notes = (*last.notes, Statement(Assumed.READER, sentence, key=Key.LOGS_LEFT_OUT))
    return replace(trace, accounts=(*others, replace(last, notes=notes)))
