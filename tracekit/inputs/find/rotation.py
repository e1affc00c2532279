"""Finds the files that are named like a rotated log, and presents them as one file.

`tracekit.inputs.assemble.continuation` decides whether they are one.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from tracekit.base.immutable import immutable
from tracekit.base.words import count
from tracekit.inputs.find.table_parts import as_one_file, natural_order
from tracekit.inputs.open.compression import SUFFIXES
from tracekit.inputs.open.files import read_binary
from tracekit.inputs.open.memory_files import MemoryPath, Origin, Tree
from tracekit.inputs.open.text import as_utf8, has_own_encoding
from tracekit.inputs.open.wrappers.prefixes import is_otlp, is_otlp_json
from tracekit.trace.parquet import MAGIC
from tracekit.trace.provenance.accounts import Account, Shape
from tracekit.trace.provenance.guesses import ANY_FIELD
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.open.wrappers.otlp_logs import locate_records

DATE = r"(?P<day>(?:19|20)\d\d[_.-]?[01]\d[_.-]?[0-3]\d)(?P<later>[T_.-]\d[\d.:_-]*\d?Z?)?"
NAMES = (
    rf"(?P<stem>.*?)[._-]?{DATE}(?P<end>\.[a-z]\w*)?",
    r"(?P<stem>.*[A-Za-z])\.(?:(?P<number>\d{1,3})|old)(?P<end>)",
    r"(?P<stem>.+)\.(?P<number>\d{1,3})(?P<end>\.[a-z]\w*)",
)
"""How an older file is named after the live one, whose name is `stem` and `end`."""


class _Name(NamedTuple):
    live: Path
    number: int | None = None
    date: str = ""
    stands_alone: bool = False
    """Whether such names mean a rotated log even without the live file."""


@immutable
class Rotated:
    """The files of one log, oldest first.

    Attributes
    ----------
    live: the log's name.
    missing: the numbers of the files that should lie between them.
    is_doubtful: whether they may as well be separate runs.
    may_be_nodes: whether their numbers may as well name processes.
    evidence: why they are taken for one log.
    """

    live: Path
    files: Mapping[str, Path]
    missing: Sequence[int] = ()
    is_doubtful: bool = False
    may_be_nodes: bool = False
    evidence: str = "inferred from their names"

    def joined(self) -> JoinedPath:
        """Returns the whole log as one file."""
        return JoinedPath.of(self.live, list(self.files.values()))

    def with_gaps(self, trace: Trace) -> Trace:
        """Enters the missing files in the log's accounts, since they may hold any event."""
        if not self.missing:
            return trace
        names = [f"{self.live.name}.{number}" for number in self.missing]
        shapes = tuple(
            Shape("this file of the rotated log is missing", name, 1, (ANY_FIELD,))
            for name in names
        )
        account = Account(
            source=self.live.name,
            reader="a rotated log",
            unit="file",
            total=len(self.files) + len(names),
            used=len(self.files),
            ignored=0,
            shapes=shapes,
        )
        return replace(trace, accounts=(*trace.accounts, account))


class JoinedPath(MemoryPath):
    """The files of a rotated log as one.

    They are put together on first use, which a reader of pieces never makes.
    """

    live: Path
    files: Sequence[Path] = ()

    @classmethod
    def of(cls, live: Path, files: Sequence[Path]) -> JoinedPath:
        """Returns the log with this name and these files, oldest first."""
        path = cls(live)
        path.live = live
        path.files = files
        return path

    def absolute(self) -> JoinedPath:
        """Returns the same log with absolute paths."""
        if self.files:
            return self.of(self.live.absolute(), [file.absolute() for file in self.files])
        return super().absolute()

    def __reduce__(self) -> tuple[Any, ...]:
        return JoinedPath.of, (self.live, self.files)

    @cached_property
    def tree(self) -> Tree:  # type: ignore[override]
        """See `MemoryPath`."""
        return self._whole.tree

    @cached_property
    def origin(self) -> Origin | None:  # type: ignore[override]
        """See `MemoryPath`."""
        return self._whole.origin

    @cached_property
    def _whole(self) -> MemoryPath:
        files = self.files
        if not files:  # It is a neighbor of the log.
            return MemoryPath(self)
        contents = [read_binary(file) for file in files]
        if all(data.startswith(MAGIC) for data in contents):
            return as_one_file(self.live, self.live.parent, files)

        texts = list(map(_as_joinable, contents))
        sizes = [text.count(b"\n") for text in texts]
        origin = Origin(
            f"{self.live.name} ({count(len(files), 'file')})",
            _names_of(files),
            np.repeat(np.arange(len(files)), sizes),
            np.concatenate([np.arange(1, size + 1) for size in sizes]),
        )
        return MemoryPath.of_file(self.live, b"".join(texts), origin)

    def by_log_record(self) -> MemoryPath:
        """Returns the log with an origin for each OpenTelemetry log record, not for each line."""
        assert self.origin is not None, "it has files"
        files, numbers = locate_records(self, self.files)
        origin = replace(self.origin, files=files, lines=numbers)
        return MemoryPath.of_file(self.live, self.read_bytes(), origin)


def _as_joinable(data: bytes) -> bytes:
    """Returns a text as whole lines of UTF-8, and protobuf as it is."""
    if is_otlp(data) and not is_otlp_json(data):
        return data
    text = as_utf8(data) if has_own_encoding(data) else data
    return text + b"\n" if text and not text.endswith(b"\n") else text


def _names_of(files: Sequence[Path]) -> list[str]:
    """Adds the folders if two files have the same name."""
    names = [file.name for file in files]
    if len(set(names)) == len(names):
        return names
    return [f"{file.parent.name}/{file.name}" for file in files]


def _parse(file: Path) -> _Name:
    name = re.sub(SUFFIXES, "", file.name)
    for kind, expression in enumerate(NAMES):
        match = re.fullmatch(expression, name)
        if not match:
            continue
        live_name = match["stem"] + (match["end"] or "")
        live = file.parent / (live_name or "log")

        if "day" in match.groupdict():
            after_day = match["later"] or ""
            is_daily_or_hourly = len(after_day) <= len("T23")
            return _Name(live, date=match["day"] + after_day, stands_alone=is_daily_or_hourly)
        is_numbered_at_end = kind == 1  # app.log.1 or app.log.old, but not app.1.log
        return _Name(live, number=int(match["number"] or 1), stands_alone=is_numbered_at_end)
    return _Name(file.parent / name)


def parse_names(files: Mapping[str, Path]) -> dict[str, _Name]:
    """Next to ``10.0.0.1.log.1``, the file ``10.0.0.1.log`` is the live one despite its number."""
    names = {path: _parse(file) for path, file in files.items()}
    live = {name.live for name in names.values()}
    return {path: _Name(file) if file in live else names[path] for path, file in files.items()}


def named_alike(files: Mapping[str, Path]) -> Iterator[Rotated]:
    """Yields the sets of files named like a rotated log, in the order that the names suggest."""
    sets: dict[Path, dict[str, _Name]] = defaultdict(dict)
    for path, name in parse_names(files).items():
        sets[name.live][path] = name
    for live, names in sets.items():
        ages = {
            path: (n.number is None, not n.date, -(n.number or 0), natural_order(n.date))
            for path, n in names.items()
        }
        # not app.log beside app.log.gz
        if len(names) > 1 and len(set(map(repr, ages.values()))) == len(names):
            numbers = {name.number for name in names.values() if name.number is not None}
            missing = sorted(set(range(min(numbers), max(numbers))) - numbers) if numbers else []
            yield Rotated(
                live, {path: files[path] for path in sorted(names, key=ages.__getitem__)}, missing
            )


def has_live_file(candidate: Rotated) -> bool:
    """Whether the file that was still being written is among them."""
    return any(
        name.number is None and not name.date for name in parse_names(candidate.files).values()
    )
