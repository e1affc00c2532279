"""Chooses a log's format from its start, as `read_traces` would, and finds the adapter for it."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from tracekit.inputs.chunked.adapter import Adapter
from tracekit.inputs.chunked.jepsen import Maps, OperationLines
from tracekit.inputs.chunked.native import Csv, JsonLines
from tracekit.inputs.config import Config
from tracekit.inputs.open.compression import compression_of
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.newest_first import find_reversed
from tracekit.inputs.open.text import head_of, is_wide
from tracekit.inputs.open.wrappers.prefixes import is_otlp, is_wrapped
from tracekit.inputs.read.chunk_scope import not_in_chunks
from tracekit.inputs.read.mappings.shipped import FOLDER
from tracekit.inputs.recognize.binaries import TAR, ZIP
from tracekit.inputs.recognize.choice import (
    NATIVE,
    ByDraft,
    ByMapping,
    Choice,
    WithMapping,
    has_lines,
    restore_choice,
    with_file_names,
)
from tracekit.inputs.recognize.choose_reader import choose_reader, validate_choice
from tracekit.inputs.whole.one_file import read_with_best_choice
from tracekit.order.precedence.reordering import OLDEST_FIRST
from tracekit.trace.parquet import MAGIC
lazy from tracekit.inputs.chunked.described import Described
lazy from tracekit.inputs.find.process_names import name_files
lazy from tracekit.inputs.read.language.mapping import UNSAVED, MappingFile
lazy from tracekit.inputs.read.language.mapping_parser import parse_mapping


def choices_by_file(
    files: Mapping[str, Path], config: Config, *, join: bool = False
) -> dict[str, Sequence[Choice]]:
    """Returns the choices for each file.

    Those with templates carry the files' names as processes.
    """
    choices: dict[str, Sequence[Choice]] = {name: config.settings(name).from_ for name in files}
    for shared in set(choices.values()):
        if not any(map(has_lines, shared)):
            continue
        alike = {name: file for name, file in files.items() if choices[name] == shared}
        is_joined = bool(config.settings(*alike).join)
        names = name_files(alike.values(), join=join or is_joined)
        choices |= dict.fromkeys(alike, with_file_names(shared, names, is_joined=is_joined))
    return choices


def choose_from_start(
    path: Path, choices: Sequence[Choice], start: bytes, *, can_open: bool
) -> Choice:
    """Decides what reads a log, as `choose_reader` does.

    start: the first lines of the log. can_open: whether the rest can be searched through `path`.

    Raises
    ------
    TracekitError: TK114 if the file is not a plain log, and otherwise like `read_traces`.
    """
    for given in choices:
        validate_choice(given)
    _require_plain_text(path, choices, start)
    sample = MemoryPath.of_file(path, start)
    head = head_of(sample)
    choice = choices[0] if choices else None
    if len(choices) > 1:
        choice, _ = read_with_best_choice(sample, choices, None)
    _refuse_wrapper(path, head, choice)
    return choose_reader(path if can_open else sample, head, choice, sample=sample)


def require_oldest_first(path: Path, start: bytes) -> None:
    """Raises TracekitError TK114 if the times in the first lines of a log fall."""
    text = find_reversed(MemoryPath.of_file(path, start))
    if text and text.is_certain:
        raise not_in_chunks(str(path), "a log whose newest line comes first", OLDEST_FIRST)


def as_saved(path: Path, choice: Choice) -> dict[str, str]:
    """Returns what a saved state keeps of a log's choice.

    That is its `name` or the text of its `draft`, and the `process` that the file stands for.
    """
    if isinstance(choice, ByDraft) and (draft := choice.draft_for(path)):
        return {"name": "", "draft": draft.text}
    if isinstance(choice, WithMapping) and (process := choice.file_names.get(str(path))):
        return {"name": choice.name, "process": process}
    return {"name": choice.name}


def _require_plain_text(path: Path, choices: Sequence[Choice], start: bytes) -> None:
    if is_wide(start):
        raise not_in_chunks(str(path), "text in UTF-16 or UTF-32", "convert it to UTF-8")
    if (
        compression_of(start)
        or re.match(TAR, start)
        or (re.match(ZIP, start) and path.suffix == ".zip")
    ):
        raise not_in_chunks(
            str(path), "an archive, or compressed data that is still growing", "unpack it"
        )
    if start.startswith(MAGIC) or list(choices) == [NATIVE]:
        raise not_in_chunks(str(path), "a Parquet file that is not a tracekit trace")
    if b"\n" not in start and b"\r" in start.rstrip():
        raise not_in_chunks(
            str(path), "lines that end in a carriage return alone", "convert them to line feeds"
        )


def _refuse_wrapper(path: Path, head: bytes, choice: Choice | None) -> None:
    mapping = choice.load() if isinstance(choice, WithMapping) else None
    is_described = mapping and mapping.lines and mapping.unwrap is not False
    if is_described and is_otlp(head):
        raise not_in_chunks(str(path), "OpenTelemetry's batches of records")
    if is_wrapped(head) and not (
        mapping and (mapping.unwrap is False or mapping.layout.keeps_escapes)
    ):
        step = (
            "if a mapping reads the lines as they are, add unwrap = false to it; "
            "otherwise remove the wrapper"
        )
        what = "lines in a wrapper such as Docker's or syslog's, or with colors or no-break spaces"
        raise not_in_chunks(str(path), what, step)


def adapter_for(path: Path, saved: Mapping[str, str]) -> Adapter:
    """Returns the adapter for what `as_saved` has returned.

    Raises TracekitError TK114 if there is none.
    """
    name = saved["name"]
    own = {
        "tracekit-jsonl": JsonLines(),
        "tracekit-csv": Csv(),
        "jepsen-edn": Maps(path),
        "jepsen-log": OperationLines(path),
    }
    if name in own:
        return own[name]

    from tracekit.inputs.chunked.mapped import Mapped

    mapping = mapping_of(restore_choice(name)) if name else parse_mapping(saved["draft"], UNSAVED)
    if mapping is None:
        raise not_in_chunks(str(path), f"the format {name}, whose reader needs the whole file")
    if "process" in saved:
        mapping = mapping.with_layout(file_names={str(path): saved["process"]})
    if not mapping.lines:
        return Mapped(mapping, str(path))
    return Described(mapping, str(path))


def mapping_of(choice: Choice) -> MappingFile | None:
    """Loads the user's mapping, or that of a shipped format, if there is one."""
    if isinstance(choice, WithMapping):
        return choice.load()
    shipped = FOLDER / f"{choice.name}.toml"
    return ByMapping(str(shipped)).load() if shipped.is_file() else None
