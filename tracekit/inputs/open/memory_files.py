"""Files that exist only in memory: archive members, a pipe's contents, a log without its wrapper.

Readers get them as paths, so each reader serves every container without knowing it. A file that was
put together from other files' lines has an `Origin`, by which the events point at the lines that
the user can open.
"""

import io
import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from types import MappingProxyType
from typing import Any, Self

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.base.locations import parse_place
from tracekit.inputs.parse.columns import coded
from tracekit.trace.columns import Column
from tracekit.trace.files.storage import VirtualPath
from tracekit.trace.provenance.guesses import in_every_reading, with_evidence
from tracekit.trace.trace import SetAsides, Trace

Tree = Mapping[str, bytes | Sequence[str]]
"""By absolute path, the contents of each file and the names in each folder."""


@immutable
class Origin:
    """Where the lines of a file in memory come from. Both arrays have an entry for each line.

    Attributes
    ----------
    title: what the account of the lines is called.
    files: each line's file, as an index into `names`.
    lines: each line's number in that file.
    note: a sentence about how the lines were obtained.
    unit: what the account counts, if not lines.
    is_unwrapped: whether a wrapper was removed from the lines.
    ranks: if the parts of a table were merged, the rank of each row's counter or time, or -1.
    is_start: whether the table has further rows.
    """

    title: str
    names: Sequence[str]
    files: Int64
    lines: Int64
    note: str = ""
    unit: str = ""
    is_unwrapped: bool = False
    ranks: Int64 | None = None
    is_start: bool = False


class MemoryPath(VirtualPath):
    """A path into a tree of files in memory, which hides whatever the disk has in its place."""

    tree: Tree = MappingProxyType({})
    origin: Origin | None = None

    @classmethod
    def of_file(cls, path: Path, contents: bytes, origin: Origin | None = None) -> Self:
        """Returns a file with these contents. Its neighbors are those of `path`."""
        file = cls(path)
        file.tree = {**getattr(path, "tree", {}), _absolute(path): contents}
        file.origin = origin
        return file

    @classmethod
    def of_folder(cls, path: Path, files: Mapping[tuple[str, ...], bytes]) -> Self:
        """Returns a folder with files, each given by the parts of its relative path."""
        folders: dict[tuple[str, ...], set[str]] = {(): set()}
        for parts in files:
            for depth, name in enumerate(parts):
                folders.setdefault(parts[:depth], set()).add(name)
        entries: dict[tuple[str, ...], bytes | Sequence[str]] = dict(files)
        entries |= {parts: sorted(names) for parts, names in folders.items()}
        folder = cls(path)
        folder.tree = {_absolute(cls(path, *parts)): entry for parts, entry in entries.items()}
        return folder

    def __reduce__(self) -> tuple[Any, ...]:
        """Lets the contents travel with the path."""
        return type(self), self.parts, {"tree": dict(self.tree), "origin": self.origin}

    def _entry(self) -> bytes | Sequence[str] | None:
        return self.tree.get(_absolute(self))

    def _in_tree(self, path: Path) -> Self:
        other = type(self)(path)
        other.tree = self.tree
        return other

    def __truediv__(self, name: str | os.PathLike[str]) -> Self:
        return self._in_tree(Path(self, name))

    @property
    def parent(self) -> Self:
        """The folder above, in the same tree."""
        return self._in_tree(Path(self).parent)

    def absolute(self) -> Self:
        """Returns the absolute path, in the same tree."""
        return self._in_tree(Path(self).absolute())

    def exists(self, **options: Any) -> bool:
        """Whether the tree or the disk has this path."""
        return self._entry() is not None or Path(self).exists(**options)

    def is_file(self, **options: Any) -> bool:
        """Whether this is a file."""
        entry = self._entry()
        return Path(self).is_file(**options) if entry is None else isinstance(entry, bytes)

    def is_dir(self, **options: Any) -> bool:
        """Whether this is a folder."""
        entry = self._entry()
        return Path(self).is_dir(**options) if entry is None else not isinstance(entry, bytes)

    def is_symlink(self) -> bool:
        """Whether this is a link, which nothing in memory is."""
        return self._entry() is None and Path(self).is_symlink()

    def iterdir(self) -> Iterator[Self]:  # type: ignore[override]
        """Yields what a folder contains."""
        entry = self._entry()
        names = (
            (path.name for path in Path(self).iterdir())
            if entry is None or isinstance(entry, bytes)
            else entry
        )
        return (self / name for name in names)

    def open(self, mode: str = "r", *args: Any, **options: Any) -> Any:
        """Opens a file for reading."""
        entry = self._entry()
        if not isinstance(entry, bytes):
            return Path(self).open(mode, *args, **options)
        return io.BytesIO(entry) if "b" in mode else io.TextIOWrapper(io.BytesIO(entry), "utf-8")


def _absolute(path: Path) -> str:
    return os.path.abspath(path)  # noqa: PTH100 (Path.absolute keeps "..")


def with_origin(trace: Trace, *files: Path) -> Trace:
    """Makes the events and accounts of a trace read from some files point at the original lines."""
    origins: dict[str, Origin] = {}
    for file in files:
        if isinstance(file, MemoryPath) and file.origin is not None and len(file.origin.lines):
            origins.setdefault(file.name, file.origin)
    if not origins:
        return trace
    change = partial(_relocate, origins=origins)
    relocate: Callable[[Trace], Trace] = partial(in_every_reading, change)
    if trace.fragment:
        inner = trace.fragment.relocate or (lambda rebuilt: rebuilt)
        trace = replace(
            trace,
            fragment=replace(trace.fragment, relocate=lambda rebuilt: relocate(inner(rebuilt))),
        )
    return relocate(trace)


def _relocate(trace: Trace, origins: Mapping[str, Origin]) -> Trace:
    """origins: by the name of the file in memory."""

    def original_place(written: str) -> str:
        source, number = parse_place(written)
        origin = origins.get(Path(source).name)
        if origin is None or number is None or not 0 < number <= len(origin.lines):
            return written
        row = number - 1
        file = origin.names[origin.files[row]]
        return f"{file}:{origin.lines[row]}"

    accounts = []
    for account in trace.accounts:
        located = account.with_places(original_place)
        if origin := origins.get(account.source):
            unit = origin.unit or account.unit
            notes = (*account.notes, origin.note) if origin.note else account.notes
            located = replace(located, source=origin.title, unit=unit, notes=notes)
        accounts.append(located)

    skipped = [replace(entry, place=original_place(entry.place)) for entry in trace.set_aside.first]
    set_aside = SetAsides(trace.set_aside.counts, tuple(skipped))

    citation = rf"(?<!\S)(?:{'|'.join(map(re.escape, origins))}):\d+"
    relocate_citations = partial(re.sub, citation, lambda match: original_place(match[0]))
    inferred = with_evidence(trace.inferred, relocate_citations)
    columns = {**trace.columns, **_original_columns(trace, origins)}
    return replace(
        trace, columns=columns, accounts=tuple(accounts), set_aside=set_aside, inferred=inferred
    )


def _original_columns(trace: Trace, origins: Mapping[str, Origin]) -> dict[str, Column]:
    """Returns the original `source` and `line` of each event, if it has those columns."""
    source = trace.get("source")
    line = trace.get("line")
    if source is None or source.texts is None or line is None or line.texts is not None:
        return {}
    # The names of the original files are listed after the trace's own sources.
    names = source.texts.to_pylist()
    codes = source.array.astype(np.int64)
    lines = line.array.astype(np.int64)
    has_place = source.filled & line.filled
    for name, origin in origins.items():
        moved = np.flatnonzero((source.array == source.code(name)) & has_place)
        rows = np.clip(lines[moved] - 1, 0, len(origin.lines) - 1)
        codes[moved] = len(names) + origin.files[rows]
        lines[moved] = origin.lines[rows]
        names += origin.names
    return {"source": coded(names, codes), "line": Column(lines, line.mask)}
