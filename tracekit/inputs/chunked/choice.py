"""Chooses a log's format from its start, as `read_traces` would, and finds the adapter for it."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from tracekit.inputs.chunked.adapter import Adapter
from tracekit.inputs.chunked.jepsen import Lines, Maps
from tracekit.inputs.chunked.native import Csv, JsonLines
from tracekit.inputs.config import Config
from tracekit.inputs.open.compression import compression_of
from tracekit.inputs.open.encodings import UTF_16_MARKS
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.text import head_of
from tracekit.inputs.open.wrappers.prefixes import is_wrapped
from tracekit.inputs.read.chunk_scope import not_in_chunks
from tracekit.inputs.recognize.binaries import TAR, ZIP
from tracekit.inputs.recognize.catalog import NATIVE
from tracekit.inputs.whole.one_file import read_with_best_format, validate_format
from tracekit.inputs.whole.one_log import (
    choose_reader,
    file_names_of,
    has_lines,
    is_mapping,
    mapping_in,
    with_file_names,
)
from tracekit.trace.parquet import MAGIC

if TYPE_CHECKING:
    from tracekit.inputs.read.language.mapping import MappingFile


def formats_by_file(
    files: Mapping[str, Path], config: Config, *, join: bool = False
) -> dict[str, Sequence[str]]:
    """Returns the formats of each file.

    Those with templates carry the files' names as processes.
    """
    formats: dict[str, Sequence[str]] = {name: config.settings(name).from_ for name in files}
    for shared in set(formats.values()):
        if not any(map(has_lines, shared)):
            continue
        from tracekit.inputs.find.process_names import name_files

        alike = {name: file for name, file in files.items() if formats[name] == shared}
        names = name_files(alike.values(), join=join or bool(config.settings(*alike).join))
        named = [
            with_file_names(format, names) if has_lines(format) else format for format in shared
        ]
        formats |= dict.fromkeys(alike, named)
    return formats


def choose_format(
    path: Path, formats: Sequence[str], start: bytes, *, can_open: bool
) -> dict[str, str]:
    """Returns the `name` of the format, or the text of a `draft`.

    It also returns the `process` name that the file has been given.

    start: the first lines of the log. can_open: whether the rest can be searched through `path`.

    Raises
    ------
    TracekitError: TK114 if the file is not a plain log, and otherwise like `read_traces`.
    """
    for name in formats:
        validate_format(name)
    _require_plain_text(path, formats, start)
    sample = MemoryPath.of_file(path, start)
    head = head_of(sample)
    format = formats[0] if formats else None
    if len(formats) > 1:
        format, _ = read_with_best_format(sample, formats, None)
    _refuse_wrapper(path, head, format)
    choice = choose_reader(path if can_open else sample, head, format, sample=sample)
    if choice.draft:
        return {"name": "", "draft": choice.draft}
    if process := file_names_of(choice.name).get(str(path)):
        return {"name": choice.name, "process": process}
    return {"name": choice.name}


def _require_plain_text(path: Path, formats: Sequence[str], start: bytes) -> None:
    if start.startswith(UTF_16_MARKS):
        raise not_in_chunks(str(path), "text in UTF-16", "convert it to UTF-8")
    if (
        compression_of(start)
        or re.match(TAR, start)
        or (re.match(ZIP, start) and path.suffix == ".zip")
    ):
        raise not_in_chunks(
            str(path), "an archive, or compressed data that is still growing", "unpack it"
        )
    if start.startswith(MAGIC) or list(formats) == [NATIVE]:
        raise not_in_chunks(str(path), "a Parquet file that is not a tracekit trace")
    if b"\n" not in start and b"\r" in start.rstrip():
        raise not_in_chunks(
            str(path), "lines that end in a carriage return alone", "convert them to line feeds"
        )


def _refuse_wrapper(path: Path, head: bytes, format: str | None) -> None:
    mapping = mapping_in(format) if format and is_mapping(format) else None
    if is_wrapped(head) and not (
        mapping and (mapping.unwrap is False or mapping.layout.keeps_escapes)
    ):
        step = (
            "if a mapping reads the lines as they are, add unwrap = false to it; "
            "otherwise remove the wrapper"
        )
        what = "lines in a wrapper such as Docker's or syslog's, or with colors or no-break spaces"
        raise not_in_chunks(str(path), what, step)


def adapter_for(path: Path, choice: Mapping[str, str]) -> Adapter:
    """Returns the adapter for what `choose_format` has returned.

    Raises TracekitError TK114 if there is none.
    """
    name = choice["name"]
    own = {
        "tracekit-jsonl": JsonLines(),
        "tracekit-csv": Csv(),
        "jepsen-edn": Maps(path),
        "jepsen-log": Lines(path),
    }
    if name in own:
        return own[name]

    from tracekit.inputs.chunked.mapped import Mapped
    from tracekit.inputs.read.language.mapping import UNSAVED
    from tracekit.inputs.read.language.mapping_parser import parse_mapping

    if "process" in choice:
        name = with_file_names(name, {str(path): choice["process"]})
    mapping = mapping_of(name) if name else parse_mapping(choice["draft"], UNSAVED)
    if mapping is None:
        raise not_in_chunks(str(path), f"the format {name}, whose reader needs the whole file")
    if not mapping.lines:
        return Mapped(mapping, str(path))
    from tracekit.inputs.chunked.described import Described

    return Described(mapping, str(path))


def mapping_of(name: str) -> MappingFile | None:
    """Loads the user's mapping or the shipped one with this name, if there is one."""
    from tracekit.inputs.read.language.mapping import LIBRARY

    file = name if is_mapping(name) else str(LIBRARY / f"{name}.toml")
    return mapping_in(file) if is_mapping(name) or Path(file).is_file() else None
