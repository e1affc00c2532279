"""From arguments to runs: every file is read with its settings, and the logs of one run are joined."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.config import Config
from tracekit.inputs.paths import expand
from tracekit.inputs.reading import read_span_files, suggest_mapping
from tracekit.trace.trace import Trace

ALWAYS_RECORDINGS = {".edn", ".jsonl", ".ndjson", ".parquet", ".pb"}
"""Such a file is never skipped: if it cannot be read, a test may have crashed while it recorded."""

Read = Callable[[str, Sequence[str]], list[Trace]]
Origins = dict[Trace, tuple[str, ...]]
"""Traces, each with the files that it was read from."""


@dataclass
class Inputs:
    """What became of the arguments.

    Attributes
    ----------
    files: see `expand`.
    searched: for each argument that means folders, the files in them.
    errors: by path; each one fails the command.
    skipped: by path, the reason why a file is no recording.
    """

    config: Config
    files: dict[str, bool] = field(default_factory=dict)
    searched: list[list[str]] = field(default_factory=list)
    errors: dict[str, TracekitError] = field(default_factory=dict)
    skipped: dict[str, str] = field(default_factory=dict)

    def find(self, arguments: Sequence[str]) -> None:
        """Expands folders and globs. A file that is meant twice is read once."""
        names: dict[str, str] = {}
        for argument in arguments:
            try:
                found = {names.setdefault(os.path.realpath(p), p): inside for p, inside in expand(argument).items()}
            except TracekitError as error:
                self.errors[argument] = error
                continue
            self.files |= {path: inside and self.files.get(path, True) for path, inside in found.items()}
            self.searched += [list(found)] if all(found.values()) else []

    def runs(self, read: Read) -> Origins:
        """One trace for each run. Raises TracekitError TK3xx for a wrong argument, which is wrong for every file."""
        if self.errors and self.config.given.get("join"):
            return {}
        groups = defaultdict(list)
        for path in self.files:
            groups[self.config.joined_by(path)].append(path)
        runs: Origins = {}
        unread: dict[str, TracekitError] = {}
        for paths in groups.values():
            together = self.config.settings(paths[0]).join
            logs, failed = self._read(paths, together, read)
            unread |= failed
            for path, error in failed.items():
                if self._is_harmless(path, error, bool(logs)):
                    self.skipped[path] = error.summary
            if not together or failed.keys() <= self.skipped.keys():  # a part of a run may show false violations
                runs |= self._join(logs, together)
        for paths in self.searched:  # a folder without any recording is no pass
            if self.skipped.keys() >= set(paths):
                self.skipped = {path: why for path, why in self.skipped.items() if path not in paths}
        self.errors |= {path: error for path, error in unread.items() if path not in self.skipped}
        _share_help(self.errors)
        return runs

    def alone(self, runs: Origins) -> list[str]:
        """Logs of one process each, all different, that nothing joined. They may well be the nodes of one run."""
        found = {
            files[0]: trace.processes[0]
            for trace, files in runs.items()
            if len(trace.processes) == 1 and self.config.settings(files[0]).join is None
        }
        return list(found) if len(set(found.values())) == len(found) > 1 else []

    def _read(self, paths: list[str], together: bool | None, read: Read) -> tuple[Origins, dict[str, TracekitError]]:
        by_format = defaultdict(list)
        for path in paths:
            by_format[self.config.settings(path).from_].append(path)
        logs: Origins = {}
        failed = {}
        for formats, alike in by_format.items():
            if together is not False and (spans := read_span_files(alike, formats)):
                logs |= dict.fromkeys(spans, tuple(alike))
                continue
            for path in alike:
                try:
                    logs |= dict.fromkeys(read(path, formats), (path,))
                except TracekitError as error:
                    if error.code.startswith("TK3"):
                        raise
                    failed[path] = error
        return {log.declaring(self.config.settings(*of).complete, None): of for log, of in logs.items()}, failed

    def _is_harmless(self, path: str, error: TracekitError, beside_others: bool) -> bool:
        if error.kind is ErrorKind.ALL_IGNORED:  # the log of an idle process
            return beside_others
        if self.config.settings(path).join:  # it was said to be a part of the run
            return False
        return (
            self.files[path]
            and error.kind in (ErrorKind.UNKNOWN_FORMAT, ErrorKind.EMPTY_FILE)
            and not ALWAYS_RECORDINGS & {*Path(path).suffixes}
        )

    def _join(self, logs: Origins, together: bool | None) -> Origins:
        if together is False or len(logs) < 2:
            return logs
        from tracekit.trace.join import join, runs_of

        logs = _merge_spans(logs, always=bool(together))
        groups = [list(logs)] if together else []
        for part in () if together else _by_folder(logs):
            formats = [name for files in part.values() for name in self.config.settings(*files).from_]
            groups += runs_of(list(part), mapped=any(name.endswith(".toml") for name in formats))
        runs: Origins = {}
        for group in groups:
            files = tuple(dict.fromkeys(file for log in group for file in logs[log]))
            try:
                runs[join(group)] = files
            except TracekitError as error:
                self.errors[files[0]] = error
        return runs


def _merge_spans(logs: Origins, always: bool) -> Origins:
    from tracekit.formats.tracing.span_files import merge_traced

    merged = merge_traced(list(logs), always)
    consumed = tuple(file for log in logs if log not in merged for file in logs[log])
    return {trace: logs.get(trace, consumed) for trace in merged}


def _by_folder(logs: Origins, depth: int = 0) -> Iterator[Origins]:
    """Folders that record the same process hold different runs, whose logs must not be mixed."""
    from tracekit.trace.join import recorded_in

    folders: dict[tuple[str, ...], Origins] = defaultdict(dict)
    for log, files in logs.items():
        folders[Path(files[0]).absolute().parent.parts[depth : depth + 1]][log] = files
    if len(folders) > 1:
        processes = [{name for log in folder for name in recorded_in(log)} for folder in folders.values()]
        if sum(map(len, processes)) == len(set().union(*processes)):
            yield logs
            return
    for name, folder in folders.items():
        yield from _by_folder(folder, depth + 1) if name else [folder]


def _share_help(errors: Mapping[str, TracekitError]) -> None:
    """Logs of unknown formats, which are often the nodes of one run, have one way out for each kind."""
    unknown = {
        Path(path): error
        for path, error in errors.items()
        if error.kind is ErrorKind.UNKNOWN_FORMAT and Path(path).is_file()
    }
    if len(unknown) > 1:
        from tracekit.mappings.drafts.infer import by_kind

        for paths in by_kind(list(unknown)):
            for path in paths:
                unknown[path].help = suggest_mapping(paths) if path == paths[-1] else None
