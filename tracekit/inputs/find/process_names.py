"""Names the process that wrote each file, for lines that do not say."""

import re
from collections.abc import Collection, Mapping
from pathlib import Path

from tracekit.inputs.read.descriptions.linking.names import pattern_of
from tracekit.inputs.read.mappings.rows.table import without_extensions

DATE = r"[._-]?(?:\d{10,}|\d{4}-?\d\d-?\d\d(?:[T_-]?[\d-]{6,8})?)"


def name_files(files: Collection[Path], *, join: bool = False) -> dict[str, str]:
    """Returns, by path, the last part of it that tells the files apart.

    If no single part does, the last one that differs is the process, and the others name runs,
    unless `join` is set.
    """
    stems = stems_of(files)
    parts = {file: (stems[file], *reversed(file.absolute().parent.parts)) for file in files}
    different = set(parts.values())
    levels = [
        {own[level] for own in different} for level in range(min(map(len, different), default=0))
    ]
    varying = [level for level, names in enumerate(levels) if len(names) > 1]
    telling = [level for level in varying if len(levels[level]) == len(different)]
    chosen = telling[:1] or (varying if join else varying[:1]) or [0]
    return {
        str(file): "/".join(own[level] for level in reversed(chosen)) for file, own in parts.items()
    }


def stems_of(files: Collection[Path]) -> dict[Path, str]:
    """The files of a rotated log share a stem.

    If all would, and none is the live one, they are processes.
    """
    stems = {
        file: re.sub(DATE, "", without_extensions(file)) or without_extensions(file)
        for file in files
    }
    if len({(file.parent, stem) for file, stem in stems.items()}) > 1:
        return stems
    if len(files) > 1 and all(file.suffix[1:].isdecimal() for file in files):
        return {file: file.name for file in files}
    return {file: without_extensions(file) for file in files}


def rename_by_content(names: Mapping[str, str], with_events: Collection[Path]) -> dict[str, str]:
    """Names files by their folders if only one kind of file has events.

    An example is ``n1/dump.txt`` next to ``n1/meta.txt``.
    """
    files = list(map(Path, names))
    kinds = {pattern_of(without_extensions(file)) for file in with_events}
    logs = [file for file in files if pattern_of(without_extensions(file)) in kinds]
    if (
        len({file.parent for file in logs}) < 2
        or len({without_extensions(file) for file in logs}) > 1
    ):
        return dict(names)
    return {**names, **name_files(logs)}
