"""Expands folders, archives and globs into files, and matches paths against globs."""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path

from tracekit.errors import TracekitError
from tracekit.inputs.containers import opened
from tracekit.inputs.memory_files import MemoryPath
from tracekit.inputs.reading import STORED
from tracekit.inputs.tables import NEVER_RECORDINGS, parts_of
from tracekit.registry import format_of_folder
from tracekit.trace.storage import S3, as_path

OWN_OUTPUT = re.compile(
    rb'[\s\[{]*("schema": "tracekit\.(result|baseline)|"\$schema": "[^"]*sarif|"check_name"|\]\s*$)'
)


@dataclass
class Files:
    """The files that some arguments mean.

    Attributes
    ----------
    paths: all of them, each once, by the name that messages use.
    named: those that an argument names or matches. The others merely lie in a folder, and need not be recordings.
    folders: for each argument that means only folders, the files in them.
    errors: by argument, why it means no file.
    """

    paths: dict[str, Path] = field(default_factory=dict)
    named: set[str] = field(default_factory=set)
    folders: list[list[str]] = field(default_factory=list)
    errors: dict[str, TracekitError] = field(default_factory=dict)

    @property
    def on_disk(self) -> list[str]:
        """The files that reading them opens, which for the members of an archive is the archive."""
        return [str(next(filter(os.path.isfile, Path(path).parents), path)) for path in self.paths]


def find_files(arguments: Sequence[str]) -> Files:
    """Expands globs, folders and archives, and reads pipes. A file that is meant twice keeps its first name."""
    files = Files()
    names: dict[str, str] = {}
    for argument in arguments:
        try:
            expanded = list(_expand(argument, files.errors))
        except TracekitError as error:
            files.errors[argument] = error
            continue
        own = []
        for name, file, is_named in expanded:
            own.append(names.setdefault(os.path.realpath(name), name))
            files.paths.setdefault(own[-1], file)
            files.named |= {own[-1]} if is_named else set()
        if own and not any(is_named for _, _, is_named in expanded):
            files.folders.append(list(dict.fromkeys(own)))
    return files


def _expand(argument: str, errors: dict[str, TracekitError]) -> Iterator[tuple[str, Path, bool]]:
    """Yields the files that an argument means, each with its name and whether it does not merely lie in a folder.

    errors: receives the archives that cannot be opened.

    Raises
    ------
    TracekitError: TK343 for a glob that matches nothing, or a folder that cannot be listed.
    """
    named = [argument]
    if glob.escape(argument) != argument and not os.path.lexists(argument):
        named = sorted(_glob(argument))
        if not named:
            hint = "check that the recording step has run, and that the path is right for the current folder"
            raise TracekitError("TK343", "no file matches this pattern", at=argument, help=hint)
    for name in named:
        for path in _open(as_path(name), errors):
            inside = list(_walk(path, set(), errors)) if path.is_dir() else []
            is_all = isinstance(path, MemoryPath) and len(inside) == 1  # an archive of one file is that file
            yield from [(str(file), file, is_all or file == path) for file in inside] or [(name, path, True)]


def _glob(pattern: str) -> list[str]:
    if not pattern.startswith(S3):
        return glob.glob(pattern, recursive=True)  # noqa: PTH207 (Path.glob takes no absolute pattern)
    folder = re.split(r"[*?[]", pattern)[0].rpartition("/")[0]
    return [str(path) for path in as_path(folder).glob(pattern[len(folder) + 1 :])]


def _open(path: Path, errors: dict[str, TracekitError]) -> list[Path]:
    try:
        return [opened(path)]
    except TracekitError as error:
        errors[str(path)] = error
        return []


def _walk(folder: Path, seen: set[str], errors: dict[str, TracekitError]) -> Iterator[Path]:
    if os.path.realpath(folder) in seen:  # links such as Jepsen's store/latest, and loops
        return
    seen.add(os.path.realpath(folder))
    try:
        entries = sorted(folder.iterdir(), key=lambda entry: (entry.is_symlink(), entry.name))
    except OSError as error:
        raise TracekitError("TK343", "cannot list the folder", at=str(folder), found=error.strerror) from None
    if format_of_folder(folder) or parts_of(folder):
        yield folder
        return
    stored = [folder / name for name in STORED if folder / name in entries]
    has_results = any(entry.name in ("results.edn", "results.edn.gz") for entry in entries)
    if len(stored) > 1 or (stored and has_results):  # Jepsen's other files repeat the history
        entries = stored[:1]
    for entry in entries:
        if entry.name.startswith("."):
            continue
        if entry.is_dir():
            yield from _walk(entry, seen, errors)
        elif entry.is_file() and entry.suffix not in NEVER_RECORDINGS and not _is_own_output(entry):
            for path in _open(entry, errors):
                yield from _walk(path, seen, errors) if path.is_dir() else [path]


def _is_own_output(path: Path) -> bool:
    try:
        with path.open("rb") as file:
            return bool(OWN_OUTPUT.match(file.read(100)))
    except OSError:  # the reader will report it
        return False


def relative(path: str | Path, root: str | Path = ".") -> str:
    """The path relative to a folder, with forward slashes. It is absolute if it is on another drive."""
    try:
        return Path(os.path.relpath(path, root)).as_posix()
    except ValueError:
        return Path(path).absolute().as_posix()


def matches(path: str, patterns: Sequence[str], root: Path) -> bool:
    """Whether a glob relative to `root` matches the path or a folder above it. Only ``**`` matches across slashes."""
    here, folder = os.getcwd(), str(root)  # noqa: PTH109 (a large baseline asks a million times)
    parts = _parts(here, ".", path, folder)
    return any(_begins_with(parts, _parts(here, folder, pattern, folder)) for pattern in patterns)


def matches_a_file(pattern: str, root: Path) -> bool:
    """Whether anything that exists matches a glob relative to `root`."""
    return any(glob.iglob(pattern, root_dir=root, recursive=True))  # noqa: PTH207 (Path.glob takes no absolute pattern)


@cache
def _parts(here: str, start: str, path: str, root: str) -> tuple[str, ...]:
    """The parts of `path`, made relative to `root` instead of `start`. Both folders are relative to `here`."""
    return Path(relative(Path(here, start, path), Path(here, root))).parts


def _begins_with(parts: Sequence[str], pattern: Sequence[str]) -> bool:
    if not pattern:
        return True
    if pattern[0] == "**":
        return any(_begins_with(parts[skipped:], pattern[1:]) for skipped in range(len(parts) + 1))
    return bool(parts) and fnmatchcase(parts[0], pattern[0]) and _begins_with(parts[1:], pattern[1:])
