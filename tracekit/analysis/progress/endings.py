"""Decides how much of the summary of its logs a run gets. A healthy run gets none.

no verdict, or a failed test              all of it
no verdict, and most lines are events     the errors and panics among the other lines
known servers                             their last errors, and a loop
  and the run does not pass               also all of it for the logs that were skipped
a lasting loop of errors                  those errors
"""

from collections.abc import Collection, Iterable
from dataclasses import replace

from tracekit.analysis.progress.lines.logs import Logs, RunLog
from tracekit.analysis.progress.lines.quotes import MIN_REPEATS
from tracekit.analysis.stall import Quote, Stall, State
from tracekit.analysis.summary.model import TROUBLE, LogSummary, Part
from tracekit.base.arrays import unique
from tracekit.english.headers import shorten_line
from tracekit.english.trouble import CRASH, MAY_BE_ERROR
from tracekit.inputs.lines.files import MAX_QUOTED, LogFiles, looks_like_log
from tracekit.inputs.lines.texts import ENDING, Text
from tracekit.trace.provenance.accounts import DRAFTED
lazy from tracekit.analysis.summary.choosing import (
    summarize,  # A healthy run does not pay for it.
    summarize_last_errors,
    summarize_shapes,
)

MAX_QUOTES = 4
ANY_ERROR = f"{MAY_BE_ERROR}|{CRASH}"


def summarize_unjudged(logs: Logs, has_failed: bool) -> LogSummary:
    """Summarizes the logs of a run that has no verdict, or whose test `has_failed`."""
    trace = logs.trace
    texts = _own_texts(logs)
    has_few_events = sum(account.total - 2 * account.used for account in trace.accounts) > 0
    if has_failed or has_few_events:
        return summarize(texts)
    is_drafted = any(account.reader == DRAFTED for account in trace.accounts)
    # A draft may have taken the errors for events. Otherwise, a failed call is no error of the log.
    events = {name: logs.named(name).numbers for name in texts}
    return summarize(texts, {} if is_drafted and "f" not in trace else events).only(*TROUBLE)


def summarize_servers(logs: Logs, loops: Collection[str], is_waiting: bool) -> LogSummary:
    """Returns the last errors and the `loops` of known servers. See `summarize_last_errors`."""
    texts = {name: logs.named(name).searched for name in _own_texts(logs)}
    if not loops and not is_waiting:
        erring = {name: text for name, text in texts.items() if text.find_last(ANY_ERROR, 0)}
        texts = {name: text.sift(ANY_ERROR, ENDING) for name, text in erring.items()}
    if not texts:
        return LogSummary((), 0, {})
    return summarize_last_errors(texts, loops, is_waiting)


def add_skipped_logs(summary: LogSummary, logs: Logs) -> LogSummary:
    """Adds all that the logs say which were skipped beside those of known servers."""
    read = {account.source for account in logs.trace.accounts}
    skipped = {
        name: text
        for name, text in _own_texts(logs).items()
        if name not in read and not len(logs.named(name).rows)
    }
    if not skipped:
        return summary
    others = summarize(skipped)
    own = summary.where(lambda one: one.log not in skipped).select_brief()
    parts = {part: (*own.parts.get(part, ()), *others.parts.get(part, ())) for part in Part}
    files = tuple(dict.fromkeys([*summary.files, *others.files]))
    return replace(others, files=files, parts={part: own for part, own in parts.items() if own})


def summarize_loops(logs: Logs, shapes: set[str]) -> LogSummary | None:
    """Returns the errors that have some shapes, if there are any."""
    if not shapes:
        return None
    return summarize_shapes(_own_texts(logs), shapes)


def _own_texts(logs: Logs) -> dict[str, Text]:
    """The run's part of each log, without the other text files that lie beside the logs."""
    files = LogFiles(logs.trace)
    paths = {files.name(path): path for path in files.paths}
    texts = {}
    for log in map(logs.named, logs.texts):
        if log.text and (len(log.rows) or log.name not in paths or looks_like_log(paths[log.name])):
            texts[log.name] = log.text
    return texts


def remark_on(summary: LogSummary | None, logs: Logs | None = None) -> Stall | None:
    """Presents a summary's final panic, or else its last errors, as the `stall` of a result."""
    parts = summary.where(lambda one: one.is_recent).parts if summary else {}
    quotes = []
    if Part.PANIC in parts:
        panic = parts[Part.PANIC][0]
        quotes = [_as_quote("panic", line, line) for line in (panic, *panic.details)]
    else:
        errors = [*parts.get(Part.ERRORS, ()), *parts.get(Part.WARNINGS, ())]
        if summary and summary.is_brief:
            errors += parts.get(Part.REPEATED, ())
        for error in errors:
            if error.complains:
                quotes += _quote_error(error, logs)
    if not quotes:
        return None
    sentence = "The log ends with errors, which may or may not matter."
    shown = tuple(quotes[:MAX_QUOTES])
    return Stall(
        state=State.NOTED, kind="errors", summary=sentence, source=shown[0].source, quotes=shown
    )


def _quote_error(error: Quote, logs: Logs | None) -> list[Quote]:
    role = "repeated" if error.count >= MIN_REPEATS else "rare"
    quotes = [_as_quote(role, error.first or error, error)]
    quotes += [_as_quote(role, cause, cause) for cause in error.details]
    writers = _find_sole_writers(map(logs.named, (error.log, *error.others))) if logs else ()
    return [replace(quote, count=error.count, processes=writers) for quote in quotes]


def _as_quote(role: str, first: Quote, last: Quote) -> Quote:
    return Quote(role, shorten_line(first.text, MAX_QUOTED), first.source, last.source)


def _find_sole_writers(logs: Iterable[RunLog]) -> tuple[str, ...]:
    """The process of each log whose events have only one."""
    names = set()
    for log in logs:
        codes = unique(log.trace.process[log.rows])
        if len(codes) == 1:
            names.add(log.trace.processes[codes[0]])
    return tuple(sorted(names))
