"""Saves the progress of following in a file, so that a process that was killed can resume.

The file has a line of JSON that says what is followed, the progress as JSON, and its rows as Arrow streams. These are
replaced together and atomically. Then comes a line for each violation that has been printed since.
"""

from __future__ import annotations

import hashlib
import json
import os
import sys
import zlib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import fields, is_dataclass, replace
from enum import Enum
from glob import escape
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from tracekit.analysis.follow.checker import Progress
from tracekit.analysis.parts.cut import Cut
from tracekit.analysis.parts.cuts import all_cuts
from tracekit.analysis.parts.scratch import from_tables, to_table
from tracekit.base.statements import Statement
from tracekit.errors import TracekitError
from tracekit.inputs.config import Config
from tracekit.trace.guesses import Guess
from tracekit.trace.output import unwritable, write_whole
from tracekit.trace.recovery import lock
from tracekit.trace.trace import Trace
from tracekit.version import TOOL

SCHEMA = "tracekit.state/1"
ROW_FIELDS = ("process", "seq", "kind", "kept", "columns", "fragment", "outline")


def describe_task(names: Sequence[str], config: Config, horizon: int) -> dict[str, Any]:
    """What must be the same in order to resume."""
    settings = [config.settings(*names), *map(config.settings, names)]
    digest = hashlib.sha256(repr((settings, horizon)).encode("utf-8", "replace"))
    for file in sorted({file for one in settings for file in one.files}):
        with suppress(OSError):  # It may be the name of a format.
            digest.update(Path(file).read_bytes())
    return {"schema": SCHEMA, "tool": TOOL, "logs": list(map(os.path.abspath, names)), "settings": digest.hexdigest()}


def default_path(task: Mapping[str, Any]) -> Path:
    """A file among the user's own state, with a name of its own for each task."""
    folder = os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state")  # noqa: PTH111 (it never raises)
    return Path(folder, "tracekit", f"follow-{hashlib.sha256(json.dumps(task).encode()).hexdigest()[:16]}")


class StateFile:
    """The saved progress of one task. Only one process can use it at a time.

    Raises
    ------
    TracekitError: TK347 if another process uses it, TK109 if it cannot be written.
    """

    def __init__(self, path: Path, task: Mapping[str, Any]) -> None:
        self.path, self.task, self._lock_path = path, task, path.with_name(f"{path.name}.lock")
        try:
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
        for partial in path.parent.glob(f"{escape(path.name[:50])}.????????.partial"):  # from a kill while saving
            partial.unlink(missing_ok=True)

    def load(self) -> Progress | None:
        """Returns None if nothing is saved. Raises TracekitError TK347 if the file is damaged or of another task."""
        try:
            data = self.path.read_bytes()
        except FileNotFoundError:
            return None
        except OSError as error:
            raise self._refusal("cannot read the state file", "name another file", error.strerror) from None
        if not data:
            return None
        line, _, rest = data.partition(b"\n")
        head = self._read_head(line)
        try:
            return _unpack(rest, head["sizes"], head["checksum"])
        except (ValueError, LookupError, TypeError, AttributeError, pa.ArrowException):
            raise self._refusal("the state file is damaged", "delete it to start from the beginning") from None

    def _read_head(self, line: bytes) -> dict[str, Any]:
        head = None
        with suppress(ValueError, RecursionError):
            head = json.loads(line)
        if not isinstance(head, dict) or not str(head.get("schema")).startswith("tracekit.state/"):
            raise self._refusal("this is not a state file saved by --follow", "name another file")
        differences = {
            "schema": "in another format", "tool": "by another version of tracekit", "logs": "for other logs",
            "settings": "with other settings",
        }  # fmt: skip
        for key, how in differences.items():
            if head.get(key) != self.task[key]:
                found = None if key == "settings" else json.dumps(head.get(key))[:300]
                hint = "repeat the command that saved it, or delete it to start from the beginning"
                raise self._refusal(f"the state was saved {how}", hint, found)
        return head

    def _refusal(self, summary: str, hint: str, found: str | None = None) -> TracekitError:
        return TracekitError("TK347", summary, at=f"--state {self.path}", found=found, help=hint)

    def save(self, progress: Progress) -> None:
        """Replaces the file."""
        tables: list[pa.Buffer] = []
        blocks = [json.dumps(_encode(progress, tables)).encode(), *tables]
        checksum = 0
        for block in blocks:
            checksum = zlib.crc32(block, checksum)
        head = json.dumps({**self.task, "sizes": list(map(len, blocks)), "checksum": checksum}).encode()
        write_whole(self.path, lambda file: file.writelines([head, b"\n", *blocks]), "the state")

    def note_printed(self, id: str, check: str) -> None:
        """Adds a violation to the file, which takes far less time than saving."""
        try:
            with self.path.open("ab") as file:
                file.write(json.dumps([id, check]).encode() + b"\n")
        except OSError as error:
            raise unwritable("the state", self.path, error) from None

    def close(self, remove: bool) -> None:
        """Lets other processes use the file. remove: there is nothing to resume."""
        with suppress(OSError):
            if remove:
                self.path.unlink(missing_ok=True)
            self._lock_path.unlink(missing_ok=True)
        os.close(self._lock)
        if sys.platform == "win32":  # It deletes a file only if nobody has it open.
            with suppress(OSError):
                self._lock_path.unlink()


def _unpack(data: bytes, sizes: Sequence[int], checksum: int) -> Progress:
    view, ends = memoryview(data), np.cumsum(sizes).tolist()
    if zlib.crc32(view[: ends[-1]]) != checksum:
        raise ValueError("wrong checksum")
    text, *tables = (view[end - size : end] for size, end in zip(sizes, ends, strict=True))
    progress = _decode(json.loads(bytes(text)), tables)
    if not isinstance(progress, Progress):
        raise TypeError("no progress")
    progress.printed |= dict(map(json.loads, data[ends[-1] :].split(b"\n")[:-1]))  # The last line may be torn.
    return progress


def _encode(value: Any, tables: list[pa.Buffer]) -> Any:
    """Returns plain JSON in which each object has its kind as its only key. The rows of traces go to `tables`."""

    def each(values: Any) -> list[Any]:
        return [_encode(one, tables) for one in values]

    def members(names: Any) -> dict[str, Any]:
        return {name: _encode(getattr(value, name), tables) for name in names}

    if value is None or type(value) in (str, int, bool, float):
        return value
    match value:
        case Guess():
            parts = (value.code, value.chosen, value.evidence, value.declare, value.frozen().alternatives, value.facts)
            return {"guess": each(parts)}
        case Statement():
            return {"statement": each((value.code, str(value), value.facts))}
        case Enum():
            return {"enum": [_name_of(type(value)), value.value]}
        case Cut():
            return {"cut": _name_of_cut(value)}
        case Trace():
            tables.append(_as_stream(value))
            return {"trace": [len(tables) - 1, members(f.name for f in fields(value) if f.name not in ROW_FIELDS)]}
        case np.ndarray():
            return {"array": [value.dtype.str, value.tolist()]}
        case np.generic():
            return value.item()
        case Mapping():
            return {"mapping": [each(pair) for pair in value.items()]}
        case tuple() | frozenset() | set():
            return {next(kind.__name__ for kind in (tuple, frozenset, set) if isinstance(value, kind)): each(value)}
        case list():
            return each(value)
    return {"object": [_name_of(type(value)), members(f.name for f in fields(value))]} if is_dataclass(value) else value


def _decode(value: Any, tables: Sequence[memoryview]) -> Any:
    def each(values: Any) -> list[Any]:
        return [_decode(one, tables) for one in values]

    def members(encoded: Mapping[str, Any]) -> dict[str, Any]:
        return dict(zip(encoded, each(encoded.values()), strict=True))

    match value:
        case list():
            return each(value)
        case {"guess": parts}:
            *arguments, facts = each(parts)
            return Guess(*arguments, **facts)
        case {"statement": parts}:
            code, sentence, facts = each(parts)
            return Statement(code, sentence, **facts)
        case {"enum": [name, member]}:
            return _class_named(name)(member)
        case {"cut": name}:
            return {_name_of_cut(cut): cut for cut in all_cuts()}[name]
        case {"trace": [number, metadata]}:
            return _from_stream(tables[number], members(metadata))
        case {"array": [kind, numbers]}:
            return np.array(numbers, kind)
        case {"mapping": pairs}:
            return dict(each(pairs))
        case {"object": [name, encoded]}:
            return _class_named(name)(**members(encoded))
        case dict():
            ((kind, items),) = value.items()
            return {"tuple": tuple, "frozenset": frozenset, "set": set}[kind](each(items))
    return value


def _name_of(kind: type) -> str:
    return f"{kind.__module__}:{kind.__name__}"


def _name_of_cut(cut: Cut) -> str:
    return f"{cut.name}: {', '.join(cut.checks)}"


def _class_named(name: str) -> Any:
    """Only tracekit's own plain data can be made, and nothing is imported for it."""
    module, _, own = name.partition(":")
    kind = getattr(sys.modules[module], own) if module.startswith("tracekit.") else None
    if not isinstance(kind, type) or _name_of(kind) != name or not (is_dataclass(kind) or issubclass(kind, Enum)):
        raise TypeError(name)
    return kind


def _as_stream(rows: Trace) -> pa.Buffer:
    """The rows in their order, followed by their numbers in their logs."""
    numbers = np.arange(len(rows))
    table = to_table(replace(rows, kept=numbers))
    table = table.append_column("tracekit.kept", pa.array(numbers if rows.kept is None else rows.kept))
    sink = pa.BufferOutputStream()
    with pa.ipc.new_stream(sink, table.schema) as stream:
        stream.write_batch(pa.record_batch([column.chunk(0) for column in table.columns], schema=table.schema))
    return sink.getvalue()


def _from_stream(data: memoryview, metadata: Mapping[str, Any]) -> Trace:
    table, nothing = pa.ipc.open_stream(bytes(data)).read_all(), np.empty(0, np.int64)
    like = Trace(process=nothing.astype(np.int32), seq=nothing, kind=nothing.astype(np.int8), **metadata)
    rows = from_tables([table.drop_columns("tracekit.kept")], like)
    return replace(rows, kept=np.array(table["tracekit.kept"], np.int64))
