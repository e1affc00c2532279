"""Finds the few lines of a panic that say what happened, and where."""

from __future__ import annotations

import re
from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from tracekit.analysis.summary.model import Citation
from tracekit.base.arrays import Bool
from tracekit.english.trouble import DUMP

if TYPE_CHECKING:
    from tracekit.inputs.lines.table import LineTable

FRAME = r"(?:^|\| )\s+(?:at .*|\S*)\.(?:go|rs|java|scala|kt|cc?|cpp):\d+(?:\W?$|:\d|\)| [+f])"
PYTHON_FRAME = r'File ".*", line \d+'
PYTHON_MESSAGE = r"(?:^|\| |: )[\w.]*(?:Error|Exception|Interrupt|Exit)\w*(?::|$)"
LIBRARY = (
    r"/(?:runtime|testing|sync|time|log|labrpc|rustc|reflect|pkg/mod)/|/src/(?:net|internal|os|io)/"
    r"|zap|capnslog|logrus|logger|_testmain|at (?:java|jdk|sun)\.|[/\\](?:lib/python|Lib\\)"
    r"|/tracekit\.go:"
)
FRAMES = 2
"""The innermost frame is often a helper that all code uses, so its caller is shown too."""
MAX_STACK = 200
MAX_DUMP = 500_000
MAX_BLOCKED = 5
WAITS = {"a send": "chan send", "a lock": r"semacquire|sync\.(?:RW)?Mutex"}
"""What a goroutine should never wait long for, with the states that Go prints for it."""


def read_stack(table: LineTable, at: int) -> list[int]:
    """Returns the positions of a panic's message, and of the program's innermost frames."""
    stack = table.take(slice(at, at + MAX_STACK))
    head = stack.message(0)
    if "Traceback" in head:  # Python prints both last.
        is_unindented = stack.search(r"^\S") & ~stack.is_head
        message = int(np.argmax(is_unindented | stack.search(PYTHON_MESSAGE)))
        is_frame = stack.search(PYTHON_FRAME)[:message]
        is_own = is_frame & ~stack.search(LIBRARY)[:message]
        frames = np.flatnonzero(is_own if is_own.any() else is_frame)[::-1]
        return [at + int(line) for line in (message, *frames[:FRAMES])]

    lines = [0]
    # Rust and Java's loggers print the message below.
    has_exception = stack.search(r"^[\w.]+(?:Exception|Error)\b")[1:2].any()
    if has_exception or (head.endswith(":") and len(stack) > 1):
        lines.append(1)
    causes = np.flatnonzero(stack.search("^Caused by: ") & (stack.heads == 0))
    lines += causes[-1:].tolist()

    is_past_end = np.cumsum(stack.search("^created by ")) > 0
    is_past_end |= np.cumsum(stack.search(r"^goroutine \d")) > 1
    frames = np.flatnonzero(_find_own_frames(stack) & ~is_past_end)
    return [at + int(line) for line in (*lines, *frames[frames > lines[-1]][:FRAMES])]


def _find_own_frames(table: LineTable) -> Bool:
    is_creator = np.roll(table.search("created by "), 1)
    return table.search(FRAME) & ~table.search(LIBRARY) & ~is_creator


class _Goroutine(NamedTuple):
    """frame: the position of the innermost frame in the program's own code."""

    state: str
    minutes: int
    frame: int


def find_blocked(dump: LineTable) -> list[Citation]:
    """Groups the blocked goroutines of a dump by what they wait for, and where.

    The rarest group comes first. If forty wait for a lock at the top of a handler and one waits
    further down, that one most likely holds the lock. Receivers are idle, unless all are asleep.
    """
    goroutines = _read_goroutines(dump)
    are_all_asleep = "asleep" in dump.message(0)
    # Go prints waiting times from a minute on. Beside those, shorter waits are ordinary.
    if not are_all_asleep and any(one.minutes for one in goroutines):
        goroutines = [one for one in goroutines if one.minutes]
    blocked = [one for one in goroutines if one.state in WAITS]
    if are_all_asleep and not blocked:
        blocked = goroutines

    by_place = defaultdict(list)
    for one in sorted(blocked, key=lambda one: (one.state != "a send", -one.minutes)):
        by_place[one.state, quote_frame(dump, one.frame)].append(one)
    groups = sorted(by_place.values(), key=len)
    if len(groups) > MAX_BLOCKED:
        *rare, crowd = groups
        sends_first = sorted(rare, key=lambda group: group[0].state != "a send")
        groups = sorted([*sends_first[: MAX_BLOCKED - 1], crowd], key=len)

    citations = []
    for group in groups:
        state, _, frame = group[0]
        wait = f"waits for {state}" if state in WAITS else state
        text = f"{quote_frame(dump, frame)} ({wait})"
        citations.append(Citation(text, dump.place(frame), count=len(group)))
    return citations


def _read_goroutines(dump: LineTable) -> list[_Goroutine]:
    """Returns the goroutines of the first dump that are in the program's own code."""
    is_start = dump.search(r"goroutine \d+ [^\[]*\[.*\]:")
    starts = np.flatnonzero(is_start)
    is_in_first = np.cumsum(dump.search(DUMP)) <= 1
    owner = np.cumsum(is_start) - 1
    frames = np.flatnonzero(_find_own_frames(dump) & (owner >= 0) & is_in_first)
    innermost = frames[np.diff(owner[frames], prepend=-1) > 0]
    # Older versions of Go print the state of a lock for these too.
    joiners = set(owner[dump.search(r"sync\.\(\*WaitGroup\)\.Wait")].tolist())

    goroutines = []
    for frame, number in zip(innermost.tolist(), owner[innermost].tolist(), strict=True):
        status = dump.texts[starts[number]].as_py().rpartition("[")[2]
        state = "sync.WaitGroup.Wait" if number in joiners else re.split(r"[,\]]", status)[0]
        state = next((what for what, states in WAITS.items() if re.match(states, state)), state)
        minutes = re.search(r"(\d{1,9}) minutes", status)
        goroutines.append(_Goroutine(state, int(minutes[1]) if minutes else 0, frame))
    return goroutines


def quote_frame(table: LineTable, at: int) -> str:
    """Returns a line's message, without the offsets that Go adds to a frame."""
    return re.sub(r"(\.go:\d+) \+0x\w+(?: fp=.*)?$", r"\1", table.message(at))
