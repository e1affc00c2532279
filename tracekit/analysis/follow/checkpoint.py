"""Saves the progress of following in a file, so that a process that was killed can resume.

Users know a checkpoint as the file of ``--state``, so messages call it the state.

The file has a line of JSON that says what is followed, the progress as JSON, and its rows as Arrow
streams. These are replaced together and atomically. Then comes a line for each violation that has
been printed since.

`checkpoint_task` defines the first line, `checkpoint_encoding` the rest, and `checkpoint_1` how the
earlier format differs.
"""

import json
import os
import sys
import zlib
from collections.abc import Sequence
from contextlib import suppress
from glob import escape
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np
import pyarrow as pa

from tracekit.analysis.follow.checker import CheckerState
from tracekit.analysis.follow.checkpoint_encoding import decode, encode
from tracekit.analysis.follow.checkpoint_task import SCHEMA, Task
from tracekit.errors import TracekitError
from tracekit.trace.files import kinds
from tracekit.trace.files.output import is_device, unwritable, write_whole
from tracekit.trace.recording.recovery import lock

UNUSABLE = (
    ValueError,
    LookupError,
    TypeError,
    AttributeError,
    OverflowError,
    RecursionError,
    pa.ArrowException,
)
"""What reading a damaged or unknown checkpoint may raise."""


class CheckpointFile:
    """The saved progress of one task. Only one process can use it at a time.

    Raises
    ------
    TracekitError: TK347 if another process uses it, TK109 if it cannot be written.
    """

    def __init__(self, path: Path, task: Task) -> None:
        self.path = path
        self.task = task
        self._lock_path = path.with_name(f"{path.name}.lock")
        try:
            if self._lock_path.is_file() and self._lock_path.stat().st_size:  # Ours is empty.
                summary = f"the state's lock would replace {self._lock_path}"
                raise self._refusal(summary, "name another file")
            self._lock = os.open(self._lock_path, os.O_RDWR | os.O_CREAT, 0o600)
        except OSError as error:
            raise unwritable("the state", path, error) from None
        try:
            lock(self._lock, path)
        except TracekitError:
            os.close(self._lock)
            raise self._refusal(
                "another tracekit process is using this state file", "stop it, or name another file"
            ) from None
        # from a kill while saving
        for partial in path.parent.glob(f"{escape(path.name[:50])}.????????.partial"):
            partial.unlink(missing_ok=True)

    def load(self) -> CheckerState | None:
        """Returns None if nothing is saved.

        Raises TracekitError TK347 if the file is damaged or of another task.
        """
        try:
            data = self.path.read_bytes()
        except FileNotFoundError:
            return None
        except OSError as error:
            raise self._refusal(
                "cannot read the state file", "name another file", error.strerror
            ) from None

        if not data:
            return None
        line, _, rest = data.partition(b"\n")
        head = self._read_head(line)
        try:
            sections, printed = _split(rest, head["sizes"], head["checksum"])
        except UNUSABLE:
            raise self._refusal(
                "the state file is damaged", "delete it to start from the beginning"
            ) from None

        try:
            progress = _decode_progress(sections)
        except UNUSABLE:
            hint = "resume with the version that saved it, or delete it to start from the beginning"
            raise self._refusal(
                "the state has data that this version of tracekit does not know", hint
            ) from None
        progress.printed |= printed
        return progress

    def _read_head(self, line: bytes) -> dict[str, Any]:
        head = None
        with suppress(ValueError, RecursionError):
            head = json.loads(line)
        if not isinstance(head, dict) or not str(head.get("schema")).startswith("tracekit.state/"):
            raise self._refusal("this is not a state file saved by --follow", "name another file")

        hint = "repeat the command that saved it, or delete it to start from the beginning"
        expected = [one for one in self.task.values() if one["schema"] == head["schema"]]
        if not expected:
            raise self._refusal(
                "the state was saved in another format", hint, json.dumps(head["schema"])[:300]
            )
        if head.get("logs") != expected[0]["logs"]:
            raise self._refusal(
                "the state was saved for other logs", hint, json.dumps(head.get("logs"))[:300]
            )
        if all(head.get("settings") != one["settings"] for one in expected):
            raise self._refusal("the state was saved with other settings", hint)
        return head

    def _refusal(self, summary: str, hint: str, found: str | None = None) -> TracekitError:
        return TracekitError("TK347", summary, at=f"--state {self.path}", found=found, help=hint)

    def save(self, progress: CheckerState) -> None:
        """Replaces the file."""
        tables: list[pa.Buffer] = []
        text = json.dumps(encode(progress, tables)).encode()
        sections = [text, *tables]

        checksum = 0
        for section in sections:
            checksum = zlib.crc32(section, checksum)
        head = {**self.task[SCHEMA], "sizes": list(map(len, sections)), "checksum": checksum}
        contents = [json.dumps(head).encode(), b"\n", *sections]

        def write(file: BinaryIO) -> None:
            # Resuming takes some whole lines of the logs, even ones that gave no event.
            if not is_device(self.path):
                with suppress(OSError):  # Some file systems have no modes.
                    Path(file.name).chmod(0o600)
            file.writelines(contents)

        write_whole(self.path, write, kinds.STATE, "the state")

    def note_printed(self, id: str, check: str) -> None:
        """Adds a violation to the file, which takes far less time than saving."""
        try:
            with self.path.open("ab") as file:
                file.write(json.dumps([id, check]).encode() + b"\n")
        except OSError as error:
            raise unwritable("the state", self.path, error) from None

    def close(self, remove: bool) -> None:
        """Lets other processes use the file.

        remove: there is nothing to resume.
        """
        with suppress(OSError):
            if remove:
                self.path.unlink(missing_ok=True)
            self._lock_path.unlink(missing_ok=True)
        os.close(self._lock)
        if sys.platform == "win32":  # It deletes a file only if nobody has it open.
            with suppress(OSError):
                self._lock_path.unlink()


def _split(
    data: bytes, sizes: Sequence[int], checksum: int
) -> tuple[list[memoryview], dict[str, str]]:
    """Returns the sections that `CheckpointFile.save` wrote, and the violations printed since."""
    view = memoryview(data)
    ends = np.cumsum(sizes).tolist()
    if zlib.crc32(view[: ends[-1]]) != checksum:
        raise ValueError("wrong checksum")
    sections = [view[end - size : end] for size, end in zip(sizes, ends, strict=True)]
    lines = data[ends[-1] :].split(b"\n")[:-1]  # The last line may be torn.
    return sections, dict(map(json.loads, lines))


def _decode_progress(sections: Sequence[memoryview]) -> CheckerState:
    text, *tables = sections
    progress = decode(json.loads(bytes(text)), tables)
    if not isinstance(progress, CheckerState):
        raise TypeError("no progress")
    return progress
