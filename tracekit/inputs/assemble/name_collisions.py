"""Gives the files of one run distinct names, where ``@file`` in a mapping supplies the process.

``@file`` ends at the first dot, so ``10.0.0.1.txt`` and ``10.0.0.2.txt`` would be one process, and
so would ``n1/raft.log`` and ``n2/raft.log``. Only names that collide are changed.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from pathlib import Path

from tracekit.inputs.assemble.aligning import time_range
from tracekit.inputs.assemble.series import follow_each_other
from tracekit.inputs.find.rotation import DATE, has_live_file, named_alike
from tracekit.inputs.parse.times.rollovers import HOUR
from tracekit.inputs.read.mappings.rows.table import EXTENSIONS, FILE, stem
from tracekit.inputs.read.mappings.shipped import FOLDER, FORMATS
from tracekit.inputs.recognize.choice import ByMapping, Choice
from tracekit.inputs.recognize.near_traces import readers_of
from tracekit.trace.join import first_seqs
from tracekit.trace.provenance.accounts import DRAFTED
from tracekit.trace.trace import Trace

TIMESTAMP = rf"[._-]?(?:\d{{10,}}|{DATE})"


def choose_renamings(
    logs: Mapping[Path, Trace], choices: Sequence[Choice], *, join: bool
) -> dict[Path, Choice]:
    """Returns the choice with which to reread each file to give it one of the `distinct_names`."""
    given = {}
    for choice in choices:
        if not isinstance(choice, ByMapping):
            continue
        mapping = choice.load()
        if any(source.target == "process" and FILE in source.paths for source in mapping.sources):
            given[DRAFTED if mapping.drafted else mapping.name] = choice.name

    shipped = {
        format.name: str(FOLDER / f"{format.name}.toml") for format in FORMATS if format.scattered
    }
    mappings = {}
    for file, log in logs.items():
        # A well-known server is called after its file only if no line names it.
        candidates = given | shipped if list(first_seqs(log)) == [stem(file)] else given
        if readers := readers_of(log) & candidates.keys():
            mappings[file] = candidates[min(readers)]

    names = distinct_names({file: logs[file] for file in mappings}, join=join)
    return {file: ByMapping(mappings[file], {file.name: name}) for file, name in names.items()}


def distinct_names(logs: Mapping[Path, Trace], *, join: bool) -> dict[Path, str]:
    """Returns a new name for each file that has the name of another process.

    join: whether the user says that the files are one run.
    """
    names = {file: stem(file) for file in logs}
    for files in _collisions(logs, lambda file: (file.parent, stem(file))):
        names |= _names_in_folder(files, logs)
    in_folder = defaultdict(set)
    for file, name in names.items():
        in_folder[file.parent].add(name)
    for files in _collisions(logs, lambda file: file.name):
        # Folders with the logs of several processes are runs, or periods of one run.
        are_alone = all(len(in_folder[file.parent]) == 1 for file in files)
        if _are_processes([logs[file] for file in files], are_alone=are_alone, join=join):
            prefixes = _folder_names([file.parent for file in files], join=join)
            names |= {
                file: f"{prefixes[file.parent]}/{name}"
                for file, name in names.items()
                if file.parent in prefixes and name == names[files[0]]
            }
    return {file: name for file, name in names.items() if name != stem(file)}


def _collisions(files: Iterable[Path], key: Callable[[Path], Hashable]) -> list[list[Path]]:
    groups = defaultdict(list)
    for file in files:
        groups[key(file)].append(file)
    return [group for group in groups.values() if len(group) > 1]


def _names_in_folder(files: Sequence[Path], logs: Mapping[Path, Trace]) -> dict[Path, str]:
    """Keeps all of each name but its extensions.

    Names that differ only by rotation stay the same.
    """
    longer = {file: re.sub(EXTENSIONS, "", file.name) for file in files}
    for rotated in filter(has_live_file, named_alike({str(file): file for file in files})):
        longer |= dict.fromkeys(rotated.files.values(), re.sub(EXTENSIONS, "", rotated.live.name))
    by_undated: dict[str, str] = {}
    names = {
        file: by_undated.setdefault(re.sub(TIMESTAMP, "", name), name)
        for file, name in longer.items()
    }
    if len(by_undated) > 1:
        return names
    are_numbered = all(file.suffix[1:].isdecimal() for file in files)
    # raft.log.1 and raft.log.2
    if are_numbered and _are_simultaneous([logs[file] for file in files]):
        return {file: file.name for file in files}
    return {}


def _are_processes(logs: Sequence[Trace], *, are_alone: bool, join: bool) -> bool:
    """Whether files of one name in different folders are processes of one run."""
    if join:
        return are_alone or not all(map(time_range, logs)) or _are_simultaneous(logs)
    # One client's calls may be a whole test, but one server's events are not.
    return are_alone and (all("f" not in log for log in logs) or _are_simultaneous(logs))


def _are_simultaneous(logs: Sequence[Trace]) -> bool:
    """Times near zero are from stopwatches, and say nothing about that."""
    ranges = sorted(times for log in logs if (times := time_range(log)) and times[0] >= HOUR)
    return len(ranges) == len(logs) and not follow_each_other(ranges)


def _folder_names(folders: Sequence[Path], *, join: bool) -> dict[Path, str]:
    """Names folders by the last part in which they differ.

    Parts above that name runs, unless all are one run.
    """
    parts = {folder: folder.absolute().parts for folder in folders}
    names: dict[Path, list[str]] = defaultdict(list)
    for level in range(1, min(map(len, parts.values())) + 1):
        if len({re.sub(TIMESTAMP, "", own[-level]) for own in parts.values()}) == 1:
            continue
        for folder, own in parts.items():
            names[folder].insert(0, own[-level])
        if not join or len(set(map(tuple, names.values()))) == len(folders):
            break
    return {folder: "/".join(name) for folder, name in names.items()}
