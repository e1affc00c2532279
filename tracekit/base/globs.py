"""Matches globs in the same way on disk, in archives and in object storage.

As in a shell, ``**`` matches any number of folders, and a wildcard does not match the dot that
starts a hidden name.

`glob.glob` sees only the disk, and hangs in a folder with two links to itself. `Path.glob` skips
linked folders below ``**``, and so would leave logs unchecked.
"""

import fnmatch
import os
import re
from collections.abc import Iterator, Sequence
from pathlib import Path

_DiskPath = type(Path())


def has_wildcard(text: str) -> bool:
    """Whether a name could be a glob."""
    return re.search(r"[*?[]", text) is not None


def find_matches(folder: Path, pattern: str) -> Iterator[Path]:
    """Yields the paths that match a glob relative to a folder.

    A glob that ends in a slash matches only folders.
    """
    wants_folders = pattern.endswith(("/", os.sep))
    for path in _descend(folder, Path(pattern).parts):
        if not wants_folders or _is_folder(path):
            yield path


def _descend(path: Path, parts: Sequence[str]) -> Iterator[Path]:
    if not parts:
        yield path
        return
    first, *rest = parts
    if first != "**":
        for entry in _select(path, first, only_folders=bool(rest)):
            yield from _descend(entry, rest)
    elif _is_folder(path):
        if not rest:
            yield path
        for folder in _list_folders(path):
            yield from _descend(folder, rest or ["*"])


def _list_folders(top: Path) -> Iterator[Path]:
    """Yields a folder and all folders below it. Each link is followed once, so that loops end."""
    waiting = [top]
    followed = set()
    while waiting:
        folder = waiting.pop()
        if folder.is_symlink():
            link = (os.path.realpath(folder.parent), folder.name)
            if link in followed:
                continue
            followed.add(link)
        yield folder
        waiting += sorted(_select(folder, "*", only_folders=True), reverse=True)


def _select(folder: Path, pattern: str, only_folders: bool) -> list[Path]:
    """Returns the entries of a folder whose names match.

    A folder on disk that cannot be listed has none.
    """
    try:
        if type(folder) is not _DiskPath:
            paths = (
                [path for path in folder.iterdir() if _matches(path.name, pattern)]
                if folder.is_dir()
                else []
            )
            return [path for path in paths if not only_folders or path.is_dir()]
        if not has_wildcard(pattern):
            return [folder / pattern] if os.path.lexists(folder / pattern) else []
        # It knows what is a folder without a system call for each entry.
        with os.scandir(folder) as listing:
            entries = [entry for entry in listing if not only_folders or _is_folder(entry)]
        return [folder / entry.name for entry in entries if _matches(entry.name, pattern)]
    except OSError:
        return []


def _matches(name: str, pattern: str) -> bool:
    is_hidden = name.startswith(".") and not pattern.startswith(".")
    return not is_hidden and fnmatch.fnmatch(name, pattern)


def _is_folder(entry: Path | os.DirEntry[str]) -> bool:
    try:
        return entry.is_dir()
    except OSError:
        return False
