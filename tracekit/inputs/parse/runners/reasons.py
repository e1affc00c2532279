"""Chooses the few lines that say why a test failed.

Each `find_` function takes the lines of one test, and returns positions among them.
"""

import re

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.english import trouble
from tracekit.inputs.parse.runners.headers import ANY_SORT, at_start
from tracekit.trace.columns import matching

GO_MESSAGE = r"^(?: {4,}|\t+)[\w.-]+\.go:\d+:(?: |$)|^Fatal: ."
"""Matches the first line of what a test says with ``t.Log`` or ``t.Error``, or the course's tester
when it gives up."""
IN_GO_MESSAGE = r"^(?: {8}|\t\t)"
ANY_REASON = at_start(r"\s+[\w.-]+\.go:\d+:| {8}\s*\S|E |\S+\.py:\d+:")
"""Matches the lines of which the reasons of Go and pytest are made."""
ASSERTION = r"(?i)\b(?:want(?:ed)?|expect(?:ed|ing)?|mismatch)\b|\.go:\d+: *$"
"""Matches a message that compares values, or whose library begins it with a line break."""
NEGATION = r"(?i)\b(?:no|not|never|wrong|timeout)\b|n't\b"
BOILERPLATE = (
    r"^\s*$|^\s*(?:Error Trace:|Test:|Diff:|--- Expected|\+\+\+ Actual|@@ )|^\s*\S+\.(?:go|s):\d+$"
)
"""Matches the lines of testify that repeat the test's name and place, or only structure a diff."""
LEAD = r"^(?:E |Fatal: |\d{4}/[\d/:. ]+ )"
PYTHON_PLACE = r'(?:File "(?:.*[/\\])?)?([^\s"]+\.py)(?::|", line )(\d+)'
MAX_LINE = 1000
RECENT = 50
"""Only this many of a test's last messages may be its reason."""
FEW = 3
MAX_DETAILS = 4


def find_go_reason(lines: pa.Array) -> list[int]:
    """Returns the messages that most likely failed a Go test, each with its further lines.

    Go prints a failure just like a remark. ``t.Fatal`` has the last word, so the last message is
    always taken. But ``t.Error`` may be followed by remarks such as "cleaning up".
    """
    starts = np.flatnonzero(matching(lines, GO_MESSAGE))[-RECENT:]
    if not len(starts):
        return []
    messages = lines.take(starts)
    sounds_bad = matching(messages, trouble.FAILURE) | matching(messages, NEGATION)
    gravity = np.where(matching(messages, ASSERTION), 2, sounds_bad)
    if gravity.any():
        gravest = starts[gravity == gravity.max()][-1]
        chosen = sorted({int(gravest), int(starts[-1])})
    else:
        chosen = starts[-FEW:].tolist()
    return [at for start in chosen for at in (start, *_find_details(lines, start))]


def _find_details(lines: pa.Array, start: int) -> list[int]:
    below = lines[start + 1 : start + 1 + 20 * RECENT]
    continues = matching(below, IN_GO_MESSAGE) & ~matching(below, rf"{GO_MESSAGE}|^ +--- \w+: ")
    details = below[: _count_leading(continues)]
    is_kept = ~matching(details, BOILERPLATE)
    is_change = is_kept & matching(details, r"^\s*[-+][\s\x{a0}]")
    if is_change.any() and is_kept.sum() > MAX_DETAILS:  # Most lines of a diff are the same.
        is_kept = is_change | matching(details, r"^\s*(?:Error|Messages):")
    return _as_list(start + 1 + np.flatnonzero(is_kept)[:MAX_DETAILS])


def find_last_words(lines: pa.Array) -> list[int]:
    """Returns the message with which ``log.Fatal`` has ended a program, if it may have done so."""
    last = len(lines) - 1
    is_other = matching(lines[-1:], rf"^\s|^$|{ANY_SORT}")
    if last < 0 or is_other[0]:
        return []
    # A message of several lines begins with one that ends in a colon.
    first = max(last - MAX_DETAILS + 1, 0)
    openings = first + np.flatnonzero(matching(lines[first:last], r"\d:\d\d:\d\d.*:$"))
    return list(range(int(openings[-1]) if len(openings) else last, last + 1))


def find_python_reason(report: pa.Array) -> list[int]:
    """Returns the last exception in a report of pytest or unittest, and then its place."""
    is_marked = matching(report, r"^E(?: |$)")
    if is_marked.any():
        start = np.flatnonzero(is_marked & ~concat(False, is_marked[:-1]))[-1]
        is_message = is_marked & matching(report, r"^E +\S") & (np.arange(len(report)) >= start)
        is_place = matching(report, r"^\S+\.py:\d+:(?: |$)")
    else:
        is_place = matching(report, r'^ +File ".*", line \d+')
        is_below = np.arange(len(report)) > np.flatnonzero(is_place).max(initial=-1)
        is_message = is_below & matching(report, r"^\S") & is_place.any()
        is_message &= np.cumsum(is_below & matching(report, r"^(?:$|={5}|-{5})")) == 0
    is_own = is_place & ~matching(report, r"[/\\](?:lib/python|Lib\\)|<frozen ")
    place = np.flatnonzero(is_own if is_own.any() else is_place)[-1:]
    return _as_list(concat(np.flatnonzero(is_message)[:MAX_DETAILS], place))


def join_reason(lines: list[str]) -> str:
    """Returns the lines of a reason as one, which begins with its place as those of Go do."""
    parts = [" ".join(re.sub(LEAD, "", line[:MAX_LINE]).split()) for line in lines]
    if parts and (place := re.match(PYTHON_PLACE, parts[-1])):
        parts = [f"{place[1]}:{place[2]}:", *parts[:-1]]
    return re.sub(r"([:,]);", r"\1", "; ".join(parts))


def _count_leading(flags: Bool) -> int:
    return int(np.argmin(concat(flags, False)))


def _as_list(positions: Int64) -> list[int]:
    return [int(at) for at in positions]
