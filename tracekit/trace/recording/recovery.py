"""Recovers a recorder's state from the end of its file, so that it can continue after a restart."""

import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tracekit.base.descriptors import try_lock
from tracekit.base.nesting import parse_json
from tracekit.errors import TracekitError
from tracekit.trace.recording.context import Context
from tracekit.trace.schema import NEMESIS

METADATA = b'{"tracekit.version":'
"""Every recorder's file starts with this."""

STEP = 1 << 16


@dataclass(frozen=True, slots=True)
class ClockState:
    """The state of a process's clocks after its events so far.

    Attributes
    ----------
    seq: the number of events, which is also the next one's sequence number.
    lamport, vclock: the timestamps of the last event.
    """

    seq: int = 0
    lamport: int = 0
    vclock: Mapping[str, int] = field(default_factory=dict)

    def next(self, process: str, learned: Context | None) -> ClockState:
        """Returns the state after one more event.

        `learned` is the context of the message that it receives, if any.
        """
        vclock = dict(self.vclock)
        lamport = self.lamport
        if learned is not None:
            lamport = max(lamport, learned.lamport)
            for name, value in learned.vclock.items():
                if value > vclock.get(name, 0):
                    vclock[name] = value
        vclock[process] = self.seq + 1
        return ClockState(self.seq + 1, lamport + 1, vclock)


def lock(file: int, path: Path) -> None:
    """Keeps other recorders from using the file.

    The lock ends with the process, even if that crashes.

    Raises
    ------
    TracekitError: TK111 if another recorder holds the lock.
    """
    if not try_lock(file):
        raise TracekitError(
            "TK111",
            "another recorder is writing to this file",
            at=str(path),
            help=(
                "give each process its own file, and check that this process's previous "
                "incarnation has exited"
            ),
        )


def recover_state(file: int, path: Path, process: str) -> tuple[ClockState | None, bool | None]:
    """Returns the state in which the file leaves the process, and whether its last line is torn.

    The state is None if nothing was ever recorded. The flag is None if the file ends with a line
    feed, and false if its unterminated last line is a whole event. The file is read backwards, so
    its length does not matter.

    Raises
    ------
    TracekitError: TK110 if the file is not a recorder's log of this process.
    """
    size = os.fstat(file).st_size
    head = _read(file, 0, STEP)
    if not head.startswith(METADATA[: len(head)]):
        found = head.split(b"\n")[0][:80].decode("utf-8", "replace")
        raise _foreign_file(
            path, f"first line: {found}", "an empty file, or one that a recorder created"
        )
    if b"\n" not in head and size < STEP:
        os.ftruncate(file, 0)  # the header itself is torn, so nothing was recorded
        return None, None

    span = STEP
    while True:
        start = max(0, size - span)
        lines = _read(file, start, size).split(b"\n")
        *whole, last = lines if start == 0 else lines[1:] or [b""]
        end = _event(last)
        torn = None if not last else end is None
        for row in (end, *map(_event, reversed(whole))):
            if row is not None:
                return _state_after(row, path, process), torn
        if start == 0:
            return ClockState(), torn
        span *= 16


def _read(file: int, start: int, end: int) -> bytes:
    parts = []
    os.lseek(file, start, os.SEEK_SET)  # Writes append, wherever this leaves the position.
    while start < end and (part := os.read(file, end - start)):
        parts.append(part)
        start += len(part)
    return b"".join(parts)


def _event(line: bytes) -> dict[str, Any] | None:
    try:
        row = parse_json(line)
    except ValueError:
        return None
    return row if isinstance(row, dict) and "kind" in row else None


def _state_after(row: dict[str, Any], path: Path, process: str) -> ClockState:
    if row.get("process") != process:
        raise _foreign_file(path, f"events of {row.get('process')}", f"events of {process}")
    seq, lamport, vclock = (
        row.get(name, empty) for name, empty in (("seq", None), ("lamport", 0), ("vclock", {}))
    )
    clocked = process == NEMESIS or ("lamport" in row and "vclock" in row)
    if (
        type(seq) is not int
        or type(lamport) is not int
        or not isinstance(vclock, dict)
        or not clocked
    ):
        raise _foreign_file(
            path, f"a last event without seq and clocks: {row}", "events that a recorder wrote"
        )
    return ClockState(seq + 1, lamport, vclock)


def _foreign_file(path: Path, found: str, want: str) -> TracekitError:
    return TracekitError(
        "TK110",
        "the file is not this process's log",
        at=str(path),
        found=found[:120],
        want=want,
        help="a recorder can only continue its own log, so give each process its own file",
    )
