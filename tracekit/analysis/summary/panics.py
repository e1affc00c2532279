"""Finds the few lines of a panic that say what happened, and where."""

import re
from collections import defaultdict
from typing import NamedTuple

import numpy as np

from tracekit.analysis.stall import Quote
from tracekit.base.arrays import Bool
from tracekit.english.trouble import GOROUTINE, RACE, TRACEBACK
lazy from tracekit.inputs.lines.table import LineTable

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
MAX_PATH = 64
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

    if RACE in head:
        return [at + line for line in _read_race(stack)]

    if stack.search(f"^{TRACEBACK}")[1:2].any():  # A logger has printed it below its line.
        return [at, *read_stack(table, at + 1)]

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


def _read_race(report: LineTable) -> list[int]:
    """Returns the heading of a data race, and each of the two accesses with its innermost frame."""
    frames = np.flatnonzero(_find_own_frames(report))
    lines = [0]
    for access in np.flatnonzero(report.search(r" at 0x\w+ by "))[:2].tolist():
        lines += [access, *frames[frames > access][:1].tolist()]
    return lines


def _find_own_frames(table: LineTable) -> Bool:
    is_creator = np.roll(table.search("created by "), 1)
    return table.search(FRAME) & ~table.search(LIBRARY) & ~is_creator


class _Goroutine(NamedTuple):
    """A goroutine in a dump.

    Attributes
    ----------
    frame, outermost: the positions of its first and its last frame in the program's own code.
    is_test: whether it runs a test, and is not just waiting for other tests.
    """

    state: str
    minutes: int
    frame: int
    outermost: int
    is_test: bool


def find_blocked(dump: LineTable) -> list[Quote]:
    """Groups the blocked goroutines of a dump by what they wait for, and where.

    The rarest group comes first. If forty wait for a lock at the top of a handler and one waits
    further down, that one most likely holds the lock. Receivers are idle, unless all are asleep.
    But a test that has not ended is of interest whatever it waits for.
    """
    goroutines = _read_goroutines(dump)
    tests = [one for one in goroutines if one.is_test and one.state != "running"]
    are_all_asleep = bool(dump.search("all goroutines are asleep").any())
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
    other_tests = [one for one in tests if one not in blocked][:1]
    room = MAX_BLOCKED - len(other_tests)
    if len(groups) > room:
        *rare, crowd = groups
        sends_first = sorted(rare, key=lambda group: group[0].state != "a send")
        groups = sorted([*sends_first[: room - 1], crowd], key=len)

    return [_quote_group(dump, group) for group in (*groups, *([one] for one in other_tests))]


def _quote_group(dump: LineTable, group: list[_Goroutine]) -> Quote:
    one = group[0]
    wait = f"waits for {one.state}" if one.state in WAITS else one.state
    if one.is_test and len(group) == 1:
        caller = quote_frame(dump, one.outermost).rpartition("/")[2]
        wait += (
            ", in the test" if one.outermost == one.frame else f", called by the test at {caller}"
        )
    place = dump.place(one.frame)
    return Quote("blocked", f"{quote_frame(dump, one.frame)} ({wait})", place, place, len(group))


def _read_goroutines(dump: LineTable) -> list[_Goroutine]:
    """Returns the goroutines that are in the program's own code, as they first appear."""
    is_start = dump.search(GOROUTINE)
    starts = np.flatnonzero(is_start)
    owner = np.cumsum(is_start) - 1
    frames = np.flatnonzero(_find_own_frames(dump) & (owner >= 0))
    innermost = frames[np.diff(owner[frames], prepend=-1) > 0].tolist()
    outermost = frames[np.diff(owner[frames], append=len(starts)) > 0].tolist()

    def find_callers(function: str) -> set[int]:
        return set(owner[dump.search(rf"{function}\(")].tolist())

    # Older versions of Go print the state of a lock for these too.
    joiners = find_callers(r"sync\.\(\*WaitGroup\)\.Wait")
    tests = find_callers(r"testing\.tRunner") - find_callers(r"testing\.\(\*T\)\.(?:Run|Parallel)")

    goroutines = []
    seen = set()
    for frame, last in zip(innermost, outermost, strict=True):
        number = int(owner[frame])
        heading = dump.texts[starts[number]].as_py()
        name = re.findall(r"goroutine (\d+)", heading)[-1]
        if name in seen:  # This is a later dump.
            continue
        seen.add(name)
        status = heading.rpartition("[")[2]
        state = "sync.WaitGroup.Wait" if number in joiners else re.split(r"[,\]]", status)[0]
        state = next((what for what, states in WAITS.items() if re.match(states, state)), state)
        minutes = re.search(r"(\d{1,9}) minutes", status)
        waited = int(minutes[1]) if minutes else 0
        goroutines.append(_Goroutine(state, waited, frame, last, number in tests))
    return goroutines


def quote_frame(table: LineTable, at: int) -> str:
    """Returns a line's message, without the offsets and the long path of a frame of Go."""
    message = re.sub(r"(\.go:\d+) \+0x\w+(?: fp=.*)?$", r"\1", table.message(at))
    if len(message) > MAX_PATH and re.fullmatch(r"\S+\.go:\d+", message):
        return "/".join(["…", *message.split("/")[-2:]])
    return message
