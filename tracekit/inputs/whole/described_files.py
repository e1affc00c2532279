"""Reads all the files that one description is for.

A template that is wrong for one of them is wrong for all.
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.find.process_names import name_files, rename_by_content
from tracekit.inputs.open.text import head_of
from tracekit.inputs.open.wrappers.prefixes import has_log_records, is_otlp
from tracekit.inputs.read.descriptions.doubts.unused_templates import UnusedTemplate, find_unused
from tracekit.inputs.recognize.choice import has_lines, with_file_names
from tracekit.inputs.recognize.detection import recognise
from tracekit.inputs.whole.many_files import Logs, Origins
from tracekit.trace.provenance.accounts import BY_CELLS, BY_SPELLING
from tracekit.trace.trace import Trace

Outcome = tuple[Origins, dict[str, TracekitError]]


def read_described_logs(
    reader: Logs, files: Mapping[str, Path], unused: list[UnusedTemplate]
) -> Outcome:
    """Does what `Logs.read_all` does, and adds to `unused`. Raises TracekitError TK212 or TK213."""
    skipped = _skip_other_signals(files) if len(reader.choices) == 1 else {}
    files = {path: file for path, file in files.items() if path not in skipped}
    names = name_files(files.values(), join=bool(reader.join))
    logs, errors = _read_as(reader, files, names)
    if by_cells := _find_disputed(logs, errors):
        choices = [
            replace(one, by_cells=by_cells) if has_lines(one) else one for one in reader.choices
        ]
        reader = replace(reader, choices=choices)
        logs, errors = _read_as(reader, files, names)
    renamed = rename_by_content(
        names, [files[path] for log, paths in logs.items() if len(log) for path in paths]
    )
    if renamed != names:
        logs, errors = _read_as(reader, files, renamed)
    share_names = len({file.name for file in files.values()}) < len(files)
    for path, error in errors.items():
        if error.code == "TK213":
            error.found = _in_folder(error.found or "", files[path]) if share_names else error.found
            raise error

    if share_names:
        logs = {_with_folder(log, files[paths[0]]): paths for log, paths in logs.items()}
    for choice in filter(has_lines, reader.choices if logs else ()):
        unused += find_unused(
            choice.load().lines, (account for log in logs for account in log.accounts)
        )
    return logs, errors | skipped


def _find_disputed(logs: Origins, errors: Mapping[str, TracekitError]) -> frozenset[str]:
    """Returns the lines that have matched cells in one log, and perhaps mere spelling in another."""
    uses = [use for log in logs for account in log.accounts for use in account.templates]
    by_cells = frozenset(use.line for use in uses if use.count and use.basis == BY_CELLS)
    if any(error.code == "TK213" for error in errors.values()):
        return by_cells
    return by_cells & {use.line for use in uses if use.basis == BY_SPELLING}


def _skip_other_signals(files: Mapping[str, Path]) -> dict[str, TracekitError]:
    """Skips the spans beside OpenTelemetry's log records, since they tell the same run again."""
    has_records = {}
    for path, file in files.items():
        with suppress(TracekitError, OSError):  # Reading the file will report it.
            if file.is_file() and is_otlp(head_of(file)):
                has_records[path] = has_log_records(file)
    if not any(has_records.values()):
        return {}
    reason = "the lines describe the log records; to check these spans, name the file by itself"
    return {
        path: TracekitError("TK201", reason, at=path, kind=ErrorKind.ALL_IGNORED)
        for path, is_log in has_records.items()
        if not is_log and recognise(files[path], head_of(files[path]))
    }


def _read_as(reader: Logs, files: Mapping[str, Path], names: Mapping[str, str]) -> Outcome:
    choices = with_file_names(reader.choices, names, is_joined=bool(reader.join))
    return replace(reader, choices=choices).read_all(files)


def _in_folder(place: str, file: Path) -> str:
    if file.parent.name and place.startswith(f"{file.name}:"):
        return f"{file.parent.name}/{place}"
    return place


def _with_folder(log: Trace, file: Path) -> Trace:
    """Makes the places in READ say which of the files with one name they are in."""
    accounts = (account.with_places(partial(_in_folder, file=file)) for account in log.accounts)
    return replace(log, accounts=tuple(accounts))
