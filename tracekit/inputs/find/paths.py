"""Expands folders, archives and globs into files, and matches paths against globs."""

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
lazy import glob

from tracekit.base.globs import find_matches, has_wildcard
from tracekit.errors import TracekitError, nearest
from tracekit.inputs.find.archives import opened
from tracekit.inputs.find.samples import find_sample
from tracekit.inputs.find.table_parts import NEVER_RECORDINGS, is_delta_table, parts_of
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.recognize.catalog import format_of_folder
from tracekit.trace.files.storage import VirtualPath, as_path, identify, is_remote

OWN_OUTPUT = re.compile(
    rb'[\s\[{]*("schema": "tracekit\.(result|baseline)|"\$schema": "[^"]*sarif|"check_name"|\]\s*$)'
)
KEPT_LOGS = ".tracekit-server-logs"
"""A file that marks where ``tracekit record`` keeps its servers' output. That is no run of the
folder around it."""
STORED = (
    "history.edn",
    "history.edn.gz",
    "history.txt",
    "history.txt.gz",
    "jepsen.log",
    "jepsen.log.gz",
)
"""Where Jepsen keeps a test's history, in the order of preference."""


@dataclass
class Files:
    """The files that some arguments mean.

    Attributes
    ----------
    paths: all of them, each once, by the name that messages use.
    named: those that an argument names or matches. The others merely lie in a folder, and need not
        be recordings.
    folders: for each argument that means only folders, the files in them.
    errors: by argument, why it means no file.
    """

    paths: dict[str, Path] = field(default_factory=dict)
    named: set[str] = field(default_factory=set)
    folders: list[list[str]] = field(default_factory=list)
    errors: dict[str, TracekitError] = field(default_factory=dict)

    def only(self, names: Iterable[str]) -> Files:
        """Returns those of the files that have one of some names."""
        return Files({name: self.paths[name] for name in names if name in self.paths}, self.named)

    @property
    def on_disk(self) -> list[str]:
        """The files that reading them opens, which for the members of an archive is the archive."""
        return [str(next(filter(os.path.isfile, Path(path).parents), path)) for path in self.paths]


def folder_of_logs(history: str) -> Path:
    """Returns where ``tracekit record`` keeps the servers' files, given the history's file."""
    return Path(history.removesuffix(".parquet") + "-logs")


def find_files(arguments: Sequence[str]) -> Files:
    """Expands globs, folders and archives, and reads pipes.

    A file that is meant twice keeps its first name.
    """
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
            own.append(names.setdefault(identify(name), name))
            files.paths.setdefault(own[-1], file)
            files.named |= {own[-1]} if is_named else set()
        if own and not any(is_named for _, _, is_named in expanded):
            files.folders.append(list(dict.fromkeys(own)))
    return files


def _expand(argument: str, errors: dict[str, TracekitError]) -> Iterator[tuple[str, Path, bool]]:
    """Yields the files that an argument means.

    Each comes with its name, and whether it was meant itself rather than merely lying in a folder.

    errors: receives the archives that cannot be opened.

    Raises
    ------
    TracekitError: TK343 for a glob that matches nothing, or a folder that cannot be listed.
    """
    named = expand_glob(argument)
    if not named:
        hint = (
            "check that the recording step has run, and that the path is right for the current "
            "folder"
        )
        raise TracekitError("TK343", "no file matches this pattern", at=argument, help=hint)
    for name, match in named:
        for path in _open(match, errors):
            inside = list(_walk(path, set(), errors)) if path.is_dir() else []
            # an archive of one file is that file
            is_all = isinstance(path, MemoryPath) and len(inside) == 1
            yield from [(str(file), file, is_all or file == path) for file in inside] or [
                (name, path, True)
            ]


def expand_glob(argument: str) -> list[tuple[str, Path]]:
    """Returns the paths that a glob matches, each with its name, sorted.

    Any other argument means itself.

    The name of a file or folder that exists, such as ``run[1].jsonl``, is never taken for a glob.
    """
    prefix, pattern = _split_glob(argument)
    start = as_path(prefix)
    if not pattern:
        return [(str(start) if is_remote(argument) else argument, start)]
    folder = opened(start)
    named: list[tuple[str, Path]] = []
    for path in find_matches(folder, pattern):
        if isinstance(path, VirtualPath):
            named.append((str(path), path))
        elif path != folder:
            # It keeps the user's spelling.
            named.append((prefix + str(path.relative_to(folder)), path))
        elif prefix:
            named.append((prefix, path))
    return sorted(named, key=lambda match: match[0])


def _split_glob(argument: str) -> tuple[str, str]:
    """Splits an argument before its first segment that has a wildcard and does not exist."""
    for segment in re.finditer(f"[^/{re.escape(os.sep)}]+", argument):
        if (
            has_wildcard(segment[0])
            and not _exists(argument[: segment.end()])
            and not os.path.lexists(argument)
        ):
            return argument[: segment.start()], argument[segment.start() :]
    return argument, ""


def _exists(name: str) -> bool:
    path = as_path(name)
    try:
        return path.exists() or opened(path).exists()
    except OSError:
        return False


def _open(path: Path, errors: dict[str, TracekitError]) -> list[Path]:
    try:
        return [opened(path)]
    except TracekitError as error:
        errors[str(path)] = error
        return []


def _walk(folder: Path, seen: set[str], errors: dict[str, TracekitError]) -> Iterator[Path]:
    is_named = not seen
    if identify(folder) in seen:  # links such as Jepsen's store/latest, and loops
        return
    seen.add(identify(folder))
    try:
        entries = sorted(folder.iterdir(), key=lambda entry: (entry.is_symlink(), entry.name))
    except OSError as error:
        raise TracekitError(
            "TK343", "cannot list the folder", at=str(folder), found=error.strerror
        ) from None

    if format_of_folder(folder) or is_delta_table(folder) or parts_of(folder):
        yield folder
        return
    if not is_named and any(entry.name == KEPT_LOGS for entry in entries):
        entries = [entry for entry in entries if entry.suffix != ".log"]
    stored = [entry for name in STORED for entry in entries if entry.name == name]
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
    """The path relative to a folder, with forward slashes.

    It is absolute if it is on another drive.
    """
    try:
        return Path(os.path.relpath(path, root)).as_posix()
    except ValueError:
        return Path(path).absolute().as_posix()


def matches(path: str, patterns: Sequence[str], root: Path) -> bool:
    """Whether a glob relative to `root` matches the path or a folder above it.

    Only ``**`` matches across slashes.
    """
    here, folder = os.getcwd(), str(root)  # noqa: PTH109 (a large baseline asks a million times)
    name = _rebase(here, ".", path, folder)
    return any(_compile(_rebase(here, folder, pattern, folder)).match(name) for pattern in patterns)


def matches_a_file(pattern: str, root: Path) -> bool:
    """Whether anything that exists matches a glob relative to `root`."""
    return any(find_matches(root, pattern))


@cache
def _rebase(here: str, start: str, path: str, root: str) -> str:
    """Makes `path` relative to `root` instead of `start`, with a slash after each segment.

    Both folders are relative to `here`.
    """
    parts = Path(relative(Path(here, start, path), Path(here, root))).parts
    return "".join(f"{part}/" for part in parts)


@cache
def _compile(folder: str) -> re.Pattern[str]:
    """Compiles a glob that ends in a slash, so that it also matches everything below."""
    return re.compile(glob.translate(f"{folder}**", recursive=True, include_hidden=True, seps="/"))


def existing(path: str | os.PathLike[str]) -> Path:
    """Returns a file, a folder or a sample, `opened`.

    Raises TracekitError TK101 if there is none with this name.
    """
    file = opened(as_path(path))
    if file.exists():
        return file
    if sample := find_sample(str(file)):
        return sample
    raise TracekitError("TK101", "the file does not exist", at=str(file), help=_suggest_files(file))


def stored_history(folder: Path) -> Path | None:
    """The history in a folder where Jepsen stored a test."""
    return next((folder / name for name in STORED if (folder / name).is_file()), None)


def only_recording(folder: Path) -> Path:
    """Returns Jepsen's history in a folder, or the only thing in an archive."""
    inside = list(folder.iterdir()) if isinstance(folder, MemoryPath) else []
    recording = stored_history(folder) or (inside[0] if len(inside) == 1 else None)
    if recording is None:
        raise TracekitError(
            "TK101",
            "this folder contains no history",
            at=str(folder),
            want=", ".join(STORED),
            help="name the files: tracekit analyze FILE...",
        )
    return recording


def _suggest_files(path: Path) -> str | None:
    folder = path.parent
    if not folder.is_dir():
        return None
    near = nearest(path.name, (p.name for p in folder.iterdir() if p.is_file()), 2)
    if near:
        return (
            "similar files: "
            f"{', '.join(str(folder / name) if str(folder) != '.' else name for name in near)}"
        )
    return None
