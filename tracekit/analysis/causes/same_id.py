"""Finds the other lines about the order, job or request for which a monitor is violated.

Such a line often gives the reason, and is in the log of another service. No check sees it.
"""

import re
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.immutable import amend
from tracekit.inputs.lines.files import LogFiles, as_quoted
from tracekit.inputs.lines.records import message_first
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.recognize.mentions import is_searchable
from tracekit.results import PER, CheckResult, Violation
from tracekit.trace.trace import Trace

MAX_LINES = 6
MIN_DISTINCT = 3
"""A shorter id could be any word."""
NOT_IDS = ("process", "name", "kind")
_START = r"(?:^|[^\w-])"
_END = r"(?:[^\w.-]|[.-](?:\W|$)|$)"
_AFTER_LABEL = r"[^\w-]{1,4}"


def with_other_lines(check: CheckResult, trace: Trace) -> CheckResult:
    """Adds `Violation.other_lines`. The violations' own lines must be quoted already."""
    patterns = [_list_patterns(one) for one in (*check.violations, *check.suspected)]
    any_id = "|".join(own[0] for own in patterns if own)
    if not any_id:
        return check
    files = LogFiles(trace)
    paths = files.with_other_lines()
    if trace.run.is_described:
        paths = list(filter(files.has_lines, files.paths))
    tables = [LineTable(files.name(path), *files.search(path, any_id)) for path in paths]
    return amend(
        check,
        violations=tuple(_add_lines(one, tables) for one in check.violations),
        suspected=tuple(_add_lines(one, tables) for one in check.suspected),
    )


def _list_patterns(violation: Violation) -> list[str]:
    """Returns an expression for each part of the id. A line must match all of them."""
    own_lines = "\n".join(event.logged or "" for event in violation.events)
    patterns = []
    for field, value in violation.facts.get(PER, {}).items():
        if field in NOT_IDS or not is_searchable(value):
            return []
        pattern = re.escape(value) + _END
        if len(value) < MIN_DISTINCT or not any(map(str.isalpha, value)):
            # A number counts only after the word that it follows in the violation's own lines.
            labels = set(re.findall(rf"\b([A-Za-z_]+){_AFTER_LABEL}{pattern}", own_lines))
            label = labels.pop() if len(labels) == 1 else re.escape(field)
            pattern = label + _AFTER_LABEL + pattern
        patterns.append(_START + pattern)
    return patterns


def _add_lines(violation: Violation, tables: Sequence[LineTable]) -> Violation:
    """Keeps the last lines, which show how it ended."""
    patterns = _list_patterns(violation)
    if not patterns:
        return violation
    shown = {event.source for event in violation.events}
    lines = []
    for table in tables:
        has_id = np.logical_and.reduce([table.search(pattern) for pattern in patterns])
        last = table.take(np.flatnonzero(has_id)[-MAX_LINES - len(shown) :])
        times = np.maximum.accumulate(last.times.utc).tolist() if len(last) else []
        for at, time in enumerate(times):
            if last.place(at) not in shown:
                line = last.texts[at].as_py()
                lines.append((time, last.place(at), as_quoted(message_first(line) or line)))
    lines.sort(key=lambda line: line[0])
    quoted = tuple((place, text) for _, place, text in lines[-MAX_LINES:])
    return replace(violation, other_lines=quoted)
