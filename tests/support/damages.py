"""Damages the text of a log as real recordings are damaged.

The lines that show a planted bug are always spared.
"""

import re
from collections.abc import Callable, Sequence
from random import Random
from typing import NamedTuple


class Line(NamedTuple):
    """One line of a log.

    Attributes
    ----------
    process: who wrote it.
    sort: what kind of event it records, such as ``read``.
    spared: it shows the bug, or is part of the file's frame, such as a header.
    shifted: the text if its writer's clock were this many ms ahead, or None if it has no time.
    """

    text: str
    process: str = ""
    sort: str = ""
    spared: bool = False
    shifted: Callable[[int], str] | None = None


Damage = Callable[[Sequence[Line], Random], list[Line]]

MAX_SKEW_MS = 50
FOREIGN = (
    ["===== service 2.4.1 (build 7f3a9c) ====="],
    ["2026-03-04 10:00:00,120 INFO listening on 0.0.0.0:8080"],
    ["WARNING: the option --legacy is deprecated"],
    ["[GC (Allocation Failure) 65536K->1024K(251392K), 0.0031 secs]"],
    ["java.net.SocketException: reset", "\tat com.shop.LeaderLock.acquire(LeaderLock.java:41)", "\t... 9 more"],
    ["Traceback (most recent call last):", '  File "store.py", line 7, in get', "    self.put(key)", "KeyError: 3"],
    [""],
)  # fmt: skip
"""What other programs write into the same file."""


def _exposed(lines: Sequence[Line]) -> list[int]:
    return [k for k, line in enumerate(lines) if not line.spared]


def _some(lines: Sequence[Line], random: Random) -> set[int]:
    """Returns one line in a hundred, and at least one."""
    exposed = _exposed(lines)
    return set(random.sample(exposed, min(len(exposed), max(1, len(lines) // 100))))


def _without(lines: Sequence[Line], lost: set[int]) -> list[Line]:
    return [line for k, line in enumerate(lines) if line.spared or k not in lost]


def _logs(lines: Sequence[Line]) -> list[list[int]]:
    processes = dict.fromkeys(line.process for line in lines if line.process)
    return [[k for k, line in enumerate(lines) if line.process == name] for name in processes]


def _all_of_one(lines: Sequence[Line], labels: Sequence[str], random: Random) -> list[Line]:
    """Loses all lines with one label, which no spared line has."""
    others = sorted(
        set(labels) - {label for label, line in zip(labels, lines, strict=True) if line.spared}
    )
    lost = random.choice(others) if others else None
    return _without(lines, {k for k, label in enumerate(labels) if label == lost})


def process_missing(lines: Sequence[Line], random: Random) -> list[Line]:
    """The log of one node or client was not collected."""
    return _all_of_one(lines, [line.process for line in lines], random)


def sort_absent(lines: Sequence[Line], random: Random) -> list[Line]:
    """One sort of event is below the log level."""
    return _all_of_one(lines, [line.sort for line in lines], random)


def begin_late(lines: Sequence[Line], random: Random) -> list[Line]:
    """Every process's log was rotated at another time, within its first third."""
    return _without(
        lines, {k for log in _logs(lines) for k in log[: random.randint(0, len(log) // 3)]}
    )


def end_early(lines: Sequence[Line], random: Random) -> list[Line]:
    """Every process's log was copied at another time, within its last third."""
    return _without(
        lines,
        {k for log in _logs(lines) for k in log[len(log) - random.randint(0, len(log) // 3) :]},
    )


def lines_lost(lines: Sequence[Line], random: Random) -> list[Line]:
    """The log shipper lost some lines."""
    return _without(lines, _some(lines, random))


def lines_twice(lines: Sequence[Line], random: Random) -> list[Line]:
    """The log shipper delivered some lines twice."""
    twice = _some(lines, random)
    return [line for k, line in enumerate(lines) for _ in range(1 + (k in twice))]


def skewed(lines: Sequence[Line], random: Random) -> list[Line]:
    """Every process has its own clock."""
    ahead = {
        name: random.randint(0, MAX_SKEW_MS)
        for name in dict.fromkeys(line.process for line in lines)
    }
    return [
        line._replace(text=line.shifted(ahead[line.process])) if line.shifted else line
        for line in lines
    ]


def no_ids(lines: Sequence[Line], random: Random) -> list[Line]:
    """Messages have no ids."""
    return [line._replace(text=re.sub(r', "message": "\w+"', "", line.text)) for line in lines]


def garble(text: str, random: Random) -> str:
    """Cuts off the end or the start of a line, or overwrites a few of its characters."""
    at = random.randrange(1, max(2, len(text)))
    return random.choice(
        [
            text[:at],
            text[at:],
            text[:at] + "@~@" + text[at + 3 :],
            text[:at] + "\0\0" + text[at + 2 :],
        ]
    )


def garbled(lines: Sequence[Line], random: Random) -> list[Line]:
    """Some lines were only partly written, or were overwritten."""
    hit = _some(lines, random)
    return [
        line._replace(text=garble(line.text, random)) if k in hit else line
        for k, line in enumerate(lines)
    ]


def foreign_lines(lines: Sequence[Line], random: Random) -> list[Line]:
    """Banners, chatter and stack traces are mixed in, below the first line."""
    mixed = list(lines)
    for at in sorted((random.randint(1, len(lines)) for _ in range(3)), reverse=True):
        mixed[at:at] = map(Line, random.choice(FOREIGN))
    return mixed


DAMAGES: dict[str, Damage] = {
    damage.__name__.replace("_", "-"): damage
    for damage in (process_missing, sort_absent, begin_late, end_early, lines_lost, lines_twice, skewed, no_ids,
                   garbled, foreign_lines)
}  # fmt: skip


def text_of(lines: Sequence[Line]) -> str:
    """Returns the contents of the file."""
    return "".join(f"{line.text}\n" for line in lines)
