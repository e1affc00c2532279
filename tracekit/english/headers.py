"""Tells a log line's message from the header that its logger wrote, in order to quote the line.

    09:00:38 4410 ERROR depot.storage [job=j-7 user=u-2] pool 7 has 0 of 512 blocks left
                                    … [job=j-7 user=u-2] pool 7 has 0 of 512 blocks left
                                                       … pool 7 has 0 of 512 blocks left

A line that is too long loses its header from the left, and no more of it than it must. The parts
next to the message tend to say the most.
"""

import re
from collections.abc import Iterator

from tracekit.base.words import SHOWN, shorten_within

LEVELS = {
    "DEBUG": "d . - 10 20 debug debu dbg dbug trace trac trc fine finer finest verbose",
    "INFO": "i n * 30 info inf information notice note noti",
    "WARN": "w # 40 warning warn wrn",
    "ERROR": "e 50 error erro eror err severe",
    "FATAL": "f c 60 fatal fata ftl panic pani critical crit emerg",
}
"""The spellings of each level."""
LEVEL_WORD = "|".join(word for words in LEVELS.values() for word in words.split() if len(word) > 2)
IN_CAPITALS = LEVEL_WORD.upper()
"""Matches a level as most loggers write it in front of a message."""
MAX_HEADER = 480
MIN_SAVED = 12
"""A shorter header, such as a level alone, is worth its room."""

_BRACKETS = r"\[(?:[^\[\]]|\[[^\[\]]*\])*\]"
_PART = (
    rf"{_BRACKETS}(?: |(?=\[))|(?:{IN_CAPITALS}):? |[-|#] |[DINWEFC] \| |\d+:[A-Z] "
    r"|(?:\w+\.){2,}[\w$]+ - "
)
"""Matches a part of a header that no message begins with."""
_LIKELY_PART = (
    rf"{_PART}|{_BRACKETS}: |\S*\d\d:\d\d:\d\d\S* |\S+\.[a-z]{{1,4}}:\d+[\]:] |\S+\.go:\d+ "
    r"|[\w./-]+\[\d+\]: |\w+(?:(?:\.|::)[\w$]+)+(?<!Exception)(?<!Error): "
)
"""Also matches a time, a place in the source, a program with its process id, and a logger."""
_NAME = (
    r"(?=\S*?(?:\d|\w[._:]+\w))\S+ +|[DIWEF] +|[A-Z][a-z]{2} +(?=\d)|[\w-]+ +(?=\||\S+\[\d+\]: )"
)
"""Matches a date, a host or a thread, but only the part that follows tells it from a message."""
_NEXT_PART = rf" *(?:{_NAME}){{0,4}}?(?:{_LIKELY_PART}) *"
_RECORD = r'(?:\{"|[\w.]+=).*?(?<![\w."])(?="?(?:msg|message)"?[=:])'
"""Matches the keys of JSON or logfmt that come before the message."""


def without_header(message: str) -> str:
    """Removes the level, the thread and the logger from the start of a line without a time.

    >>> without_header("[myid:2] - ERROR [SyncThread:2:Journal@48] - The disk is full")
    'The disk is full'
    """
    header = re.match(f"(?:{_PART})+", message[:MAX_HEADER])
    return (header and message[header.end() :]) or message


def find_message(line: str) -> int:
    """Returns the position at which a line's message begins."""
    return max(_find_cuts(line), default=0)


def shorter_forms(line: str) -> Iterator[str]:
    """Yields a line, and then the line with less and less of its header."""
    yield line
    for cut in _find_cuts(line):
        if cut >= MIN_SAVED:
            yield f"… {line[cut:]}"


def shorten_line(line: str, width: int = SHOWN) -> str:
    """Cuts a log line to `width` characters. It loses its header, and only then its middle."""
    for form in shorter_forms(line):
        if len(form) <= width:
            break
    return shorten_within(form, width)


def _find_cuts(line: str) -> Iterator[int]:
    """Yields the end of each part of a line's header."""
    start = line[:MAX_HEADER]
    if record := re.match(_RECORD, start):
        yield record.end()
        return
    next_part = re.compile(_NEXT_PART)
    position = 0
    while (part := next_part.match(start, position)) and part.end() < len(line):
        position = part.end()
        yield position
