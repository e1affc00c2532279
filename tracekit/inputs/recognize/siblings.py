"""Finds the logs that the same program has written as some known ones."""

import re
from collections.abc import Collection, Sequence
from pathlib import Path

from tracekit.inputs.recognize.server_logs import start_of

MAX_COMPARED = 5
WORD_WITH_DIGIT = rb"(?<![\w.:-])[A-Za-z_.:-]*+\d[\w.:-]*"


def written_like(known: Sequence[Path], files: Collection[Path]) -> list[Path]:
    """Returns the files of which at least half the lines are like those of the known logs.

    Numbers and hosts are ignored. If a file has one whole line of theirs, its other lines need only
    come from the same logger, since a follower says other things than a leader.
    """
    known_lines = [line for log in known[:MAX_COMPARED] for line in _lines_of(log)]
    wordings = set(map(_wording, known_lines))
    headers = set(map(_header, known_lines)) - {b""}

    def is_alike(file: Path) -> bool:
        lines = _lines_of(file)
        others = [line for line in lines if _wording(line) not in wordings]
        foreign = [line for line in others if _header(line) not in headers]
        return len(others) < len(lines) and 2 * len(foreign) <= len(lines)

    return list(filter(is_alike, files))


def _lines_of(log: Path) -> list[bytes]:
    return [line for line in start_of(log).splitlines() if line.strip()]


def _wording(line: bytes) -> bytes:
    return re.sub(WORD_WITH_DIGIT, b"0", line)


def _header(line: bytes) -> bytes:
    """Returns a line up to its first closing bracket, if that has more than a level and a thread."""
    header = line[: line.find(b"]") + 1]
    words = re.findall(rb"\b[A-Za-z]+", header)
    return b" ".join(words) if len(words) > 2 else b""
