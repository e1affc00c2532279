"""Finds a panic or a traceback that its process does not come back from."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.analysis.progress.lines.quotes import quote
from tracekit.analysis.progress.lines.stretch import STAMP, Stretch
from tracekit.analysis.stall import Quote
from tracekit.base.arrays import isin
from tracekit.base.immutable import immutable

ABORT = (
    r"(?:^|\| |\]: |\dZ |std(?:err|out) F |\"(?:log|MESSAGE)\" ?: ?\")"
    r"(?:panic: |fatal error: |terminate called |Segmentation fault|Aborted \(core)"
    r"|Assertion [`'].*' failed"
)
"""Matches what a runtime prints when it ends a program."""
EXCEPTION = (
    r"Traceback \(most recent call last\)|Exception in thread \"|thread '.*' panicked at"
    r"|ERROR\b.{0,80}[^-]\b[Ff]atal (?:error|fault|exception)"
    r"|(?:^|[\s\[])(?:FATAL|PANIC)[\s\]:]|level(?:=|\": ?\")(?:fatal|panic)"
    r"|^F\d{4,6} \d\d:|\d C \| "
)
"""Matches a failure that a program may survive."""
ANY_PANIC = f"{ABORT}|{EXCEPTION}"
STOPPED_BY_USER = re.compile(r"KeyboardInterrupt|SystemExit|CancelledError")
FRAME = re.compile(r'\.(?:go|rs|java|scala|kt|cc?|cpp):\d+|File ".*", line \d+')
LIBRARY = re.compile(
    r"/(?:runtime|testing|sync|time|log|labrpc|rustc)/|zap|capnslog|logrus|logger|at java\."
)
HANG = re.compile("test timed out after|all goroutines are asleep")
BLOCKED = {"a lock": r"semacquire|sync\.(?:RW)?Mutex", "a send": "chan send"}
"""What a goroutine should never wait long for, with the states that Go prints for it."""
MAX_STACK = 200
LAST_WORDS = 20
"""While a runtime prints a panic, other threads may still log this many lines."""


@immutable
class Panic:
    """Where a process died, and the lines that say why. `process` is empty if it is not known."""

    process: str
    at: int
    quotes: tuple[Quote, ...]
    is_hang: bool = False


def find_panic(stretch: Stretch) -> Panic | None:
    """The first panic after which its process logs nothing ordinary."""
    is_panic = stretch.search(ANY_PANIC) & (stretch.rows < 0)
    panics = np.flatnonzero(is_panic)
    if not len(panics):
        return None
    is_abort = stretch.search(ABORT)
    is_familiar = isin(stretch.shapes.codes, stretch.shapes.codes[: panics[0]])
    is_logged = (stretch.search(STAMP) | is_familiar) & stretch.search(r"^\S") & ~is_panic

    survived = set()
    for at in panics[-MAX_STACK:].tolist():
        named = np.flatnonzero(stretch.writers.present[: at + 1])
        suspect = stretch.writer(int(named[-1])) if len(named) else ""
        is_later = np.arange(len(stretch)) > at
        if suspect:
            is_later &= stretch.writers.among([suspect])
        if is_abort[at]:
            is_back = (is_later & is_logged & is_familiar).sum() > LAST_WORDS
            is_back |= (is_later & (stretch.rows >= 0))[at + 3 :].any()
        else:
            is_back = (is_later & (is_logged | (stretch.rows >= 0))).any()

        lines = _read_stack(stretch, at)
        shape = stretch.shapes.codes[lines[0]]
        is_harmless = shape in survived or STOPPED_BY_USER.search(stretch.text(lines[0]))
        if is_back and not is_abort[at]:
            survived.add(shape)
        elif not is_back and not is_harmless:
            if HANG.search(stretch.text(at)):
                blocked = _find_blocked(stretch, at)
                return Panic("", at, (quote(stretch, "panic", at), *blocked), is_hang=True)
            before = [quote(stretch, "before", at - 1)] if at else []
            quotes = (*before, *(quote(stretch, "panic", line) for line in lines))
            return Panic(stretch.writer(at), at, quotes)
    return None


def _find_blocked(stretch: Stretch, at: int) -> Iterator[Quote]:
    """In a dump of all goroutines, the frames at which most of the blocked ones wait."""
    for_long = r"\d+ minutes" if "timed out" in stretch.text(at) else ""
    for what, state in BLOCKED.items():
        heads = np.flatnonzero(stretch.search(rf"goroutine \d+ \[(?:{state}).*{for_long}"))
        by_frame = defaultdict(list)
        for head in heads[heads > at][-MAX_STACK:].tolist():
            for line in _find_own_frame(stretch, head):
                by_frame[stretch.text(line)].append(line)
        if lines := max(by_frame.values(), key=len, default=[]):
            frame = quote(stretch, "blocked", lines[0])
            yield replace(frame, text=f"{frame.text} (waits for {what})", count=len(lines))


def _find_own_frame(stretch: Stretch, at: int) -> list[int]:
    """The first frame below a line that is not in a library, if its stack has one."""
    for line in range(at + 1, min(at + MAX_STACK, len(stretch))):
        text = stretch.text(line)
        if text.startswith("created by "):
            break
        if FRAME.search(text) and not LIBRARY.search(text):
            return [line]
    return []


def _read_stack(stretch: Stretch, at: int) -> list[int]:
    """The line with a panic's message, and the innermost frame of the program's own code."""
    below = range(at + 1, min(at + MAX_STACK, len(stretch)))
    frames = [line for line in below if FRAME.search(stretch.text(line))]
    head = stretch.text(at)
    if "Traceback" in head:  # Python prints both last.
        is_message = re.compile(
            r"(?:^|\| |: )[\w.]*(?:Error|Exception|Interrupt|Exit)\w*(?::|$)"
        ).search
        message = next((line for line in below if is_message(stretch.text(line))), at)
        return [message, *[line for line in frames if line < message][-1:]]
    has_exception = any(
        re.match(r"[\w.]+(?:Exception|Error)\b", stretch.text(one)) for one in below[:1]
    )
    if head.endswith(":") or has_exception:  # Rust and Java's loggers print the message below.
        return [at, *below[:1]]
    return [at, *_find_own_frame(stretch, at)]
