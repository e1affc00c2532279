"""Removes the wrappers from a file's lines.

It also splits the file into the logs of the containers or hosts that the wrappers name.

A line without the wrapper, such as a frame of a stack trace, belongs to the source above it.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, isin
from tracekit.base.words import listed
from tracekit.errors import TracekitError
from tracekit.inputs.open.escape_codes import IN_SYSLOG, SEQUENCE, has_escapes
from tracekit.inputs.open.files import read_binary
from tracekit.inputs.open.memory_files import MemoryPath, Origin
from tracekit.inputs.open.text import as_utf8, clean_text, head_of, read_text
from tracekit.inputs.open.wrappers import journal
from tracekit.inputs.open.wrappers.docker_json import read_docker_json
from tracekit.inputs.open.wrappers.lines import (
    Fields,
    UnwrappedLines,
    concatenate,
    join_pieces,
    matches,
    prefix_fields,
)
from tracekit.inputs.open.wrappers.losses import Loss, list_losses
from tracekit.inputs.open.wrappers.prefixes import (
    DOCKER_JSON,
    JOURNAL_EXPORT,
    JOURNAL_JSON,
    JOURNAL_PRETTY,
    JOURNAL_VERBOSE,
    NO_BREAK_SPACE,
    OWN_TIME,
    SAMPLE,
    Wrapper,
    has_log_records,
    is_export,
    is_pasted,
    wrapper_of,
)
from tracekit.inputs.parse.lines import count_of, joined_lines, split_lines
from tracekit.inputs.parse.regex.captures import bytes_of
from tracekit.trace.columns import numbers_of
from tracekit.trace.trace import WITHHELD, SetAsides
lazy from tracekit.inputs.open.wrappers.otlp_logs import read_log_records

MAX_LAYERS = 5
MAX_SOURCES = 1000
WRAPPED_BATCH = "OpenTelemetry's log records are read only from a file without a wrapper"


class Unwrapped:
    """The lines of a file without their wrappers.

    Attributes
    ----------
    removed: the wrappers, from the outside in.
    sources: the containers, hosts or programs that wrote the lines. A single one goes by the file's
        name instead.
    """

    def __init__(self, path: Path, encoding: str = "") -> None:
        self.path = path
        # each with some lines of its sources, if they are known
        self._losses: list[tuple[Loss, Int64 | None]] = []
        self.removed: list[str] = []
        if has_log_records(path):
            lines, losses, self._note = read_log_records(path)
            self._losses += [(loss, None) for loss in losses]
        else:
            lines = self._remove_all(_read_text(path, encoding))
            self._note = f"removed from each line: {listed(self.removed)}"

        self.lines = lines
        named = (
            pc.fill_null_backward(pc.fill_null_forward(lines.sources))
            .fill_null("")
            .dictionary_encode()
        )
        self.sources: list[str] = _as_file_names(named.dictionary.to_pylist()) or [""]

        # the containers of several hosts may all be called db-1
        if len(self.sources) == 1 and path.name != "stdin":
            self.sources = [""]
        self.source_codes = numbers_of(named.indices)
        if len(self.sources) > MAX_SOURCES:
            raise TracekitError(
                "TK201",
                f"the file has lines from more than {MAX_SOURCES:,} containers or programs",
                at=str(path),
                help="keep only the lines from your system, for example with grep",
            )

    def _remove_all(self, data: bytes) -> UnwrappedLines:
        """Splits a text into lines, and removes one wrapper after another."""
        self.removed = ["colours"] if has_escapes(data) else []
        if is_pasted(data):
            data = data.replace(NO_BREAK_SPACE.encode(), b" ")
            self.removed.append("no-break spaces")
        data = clean_text(data)
        numbers, texts = split_lines(data)

        # A JSON wrapper that can be read shows that its line is whole.
        is_unended = np.zeros(len(numbers), np.bool_)
        is_unended[-1:] = not data.endswith((b"\n", b"\r", b"}"))
        unknown = pa.nulls(len(texts), pa.large_string())
        lines = UnwrappedLines(numbers, texts, unknown, unknown, is_unended)
        for _ in range(MAX_LAYERS):
            wrapper = wrapper_of(
                [text for text in lines.texts[:SAMPLE].to_pylist() if text.strip()]
            )
            if wrapper is None:
                break
            self.removed.append(wrapper.name)
            lines = self._remove(wrapper, lines)

        if b"logRecords" in data:  # A template would see only one record of each line.
            batches = lines.numbers[matches(lines.texts, r'^\{ ?"resourceLogs"')].tolist()
            self._losses += [
                (Loss(line, 1, WRAPPED_BATCH, ""), np.array([line])) for line in batches
            ]
        return lines

    def _remove(self, wrapper: Wrapper, lines: UnwrappedLines) -> UnwrappedLines:
        """Removes one wrapper, joins the lines that it cut, and notes those that it lost."""
        if wrapper in (JOURNAL_EXPORT, JOURNAL_VERBOSE):
            rows, fields, damage = journal.read_fields(lines.numbers, lines.texts)
            self._losses += [(loss, None) for loss in damage]
            lines = lines.take(rows)
        else:
            fields = _read_fields(wrapper, lines.texts)
        if "pid" in fields:  # The lines have passed through journald or syslog.
            fields["text"] = journal.without_blobs(fields["text"])
            is_notice = journal.find_notices(fields)
            if is_notice.any():
                self._losses += journal.locate_drops(fields, lines.numbers, is_notice)
                fields = {name: column.filter(~is_notice) for name, column in fields.items()}
                lines = lines.take(np.flatnonzero(~is_notice))

        lines = join_pieces(_with_fields(lines, fields), fields)
        if lines.texts.null_count:
            withheld = lines.numbers[numbers_of(lines.texts.is_null())].tolist()
            self._losses += [(Loss(line, 1, WITHHELD, ""), np.array([line])) for line in withheld]
            lines = replace(lines, texts=lines.texts.fill_null(""))
        lines = replace(lines, texts=_without_escapes(lines.texts, is_syslog="pid" in fields))
        return _split_messages(lines) if wrapper in (DOCKER_JSON, JOURNAL_JSON) else lines

    def losses_of(self, sources: Sequence[str]) -> SetAsides:
        """Returns the lines that some sources may have lost.

        A source with no line left may be one of their kind.
        """
        if not self._losses:
            return SetAsides()
        has_text = isin(self.source_codes, self.source_codes[matches(self.lines.texts, ".")])
        is_chosen = ~has_text
        is_chosen[self.rows_of(sources)] = True

        def has_chosen(numbers: Int64) -> bool:
            return bool(is_chosen[np.searchsorted(self.lines.numbers, numbers, "right") - 1].any())

        losses = [loss for loss, numbers in self._losses if numbers is None or has_chosen(numbers)]
        return list_losses(self.path.name, losses)

    def rows_of(self, sources: Sequence[str]) -> Int64:
        """Returns the rows of some sources' lines."""
        return np.flatnonzero(
            isin(self.source_codes, [self.sources.index(source) for source in sources])
        )

    def log(self, sources: Sequence[str], *, with_times: bool = False) -> MemoryPath:
        """Returns the lines of some sources as a file. The log of one source is named after it.

        with_times: put the wrapper's time into lines that have none of their own.
        """
        lines = self.lines.take(self.rows_of(sources))
        texts = _with_times(lines) if with_times and self.adds_times else lines.texts
        path = self.path_of(sources)
        origin = Origin(
            self.path.name if path == self.path else f"{path.name} in {self.path.name}",
            [self.path.name],
            np.zeros(len(texts), np.int64),
            lines.numbers,
            self._note,
            is_unwrapped=True,
        )
        text = joined_lines(texts)
        is_unended = len(texts) > 0 and lines.is_unended[-1]
        return MemoryPath.of_file(path, text.removesuffix(b"\n") if is_unended else text, origin)

    def path_of(self, sources: Sequence[str]) -> Path:
        """Returns the path of the `log` of some sources."""
        return self.path / sources[0] if len(sources) == 1 and sources[0] else self.path

    @cached_property
    def adds_times(self) -> bool:
        """Whether the wrapper has times, and most lines have none of their own."""
        some = self.lines.texts.take(
            np.arange(0, len(self.source_codes), len(self.source_codes) // SAMPLE + 1)
        )
        with_own = numbers_of(pc.match_substring_regex(some, OWN_TIME)).sum()
        return bool(
            self.lines.times.null_count < len(self.source_codes) and 4 * with_own < len(some)
        )


def _read_text(path: Path, encoding: str) -> bytes:
    if is_export(head_of(path)):
        return as_utf8(journal.spell_out_binary_fields(read_binary(path)), encoding)
    return read_text(path, encoding, keep_escapes=True)


def _read_fields(wrapper: Wrapper, texts: pa.Array) -> Fields:
    if wrapper is DOCKER_JSON:
        return read_docker_json(texts)
    if wrapper is JOURNAL_JSON:
        return journal.read_json(texts)
    if wrapper is JOURNAL_PRETTY:  # The lines of an entry are the pieces of its JSON.
        continues = matches(texts, r"^\{$|^\s")
        return {"text": texts, "partial": pa.array(continues, mask=~continues)}
    fields = prefix_fields(wrapper.start, texts)
    if "seconds" in fields:
        fields["time"] = journal.format_microseconds(
            pc.replace_substring(fields["seconds"], ".", "")
        )
    return fields


def _with_fields(lines: UnwrappedLines, fields: Fields) -> UnwrappedLines:
    """Returns the lines with a wrapper's texts, times and sources.

    An outer wrapper knows the sources better.
    """
    sources = lines.sources
    if sources.null_count == len(sources):
        sources = _name_programs(fields) if "host" in fields else fields.get("source", sources)
    times = pc.coalesce(fields["time"], lines.times) if "time" in fields else lines.times
    return replace(lines, texts=fields["text"], sources=sources, times=times)


def _name_programs(fields: Fields) -> pa.Array:
    """Names each line's writer by its host, adding the program and the pid only where needed.

    A new pid is a restart of the same program, unless the lines of two pids alternate.
    """
    hosts, programs, pids = (
        fields.get(field, fields["host"]).fill_null("") for field in ("host", "program", "pid")
    )
    has_program = fields["program"].is_valid()
    writers = pc.if_else(has_program, concatenate(hosts, "\t", programs, "\t", pids), None)
    encoded = writers.dictionary_encode()
    codes = numbers_of(encoded.indices.fill_null(len(encoded.dictionary)))

    # The last assignment wins, so assigning in reverse leaves each writer's first row.
    rows = np.arange(len(writers))
    first, last = np.zeros((2, len(encoded.dictionary) + 1), np.int64)
    first[codes[::-1]] = rows[::-1]
    last[codes] = rows

    # Pids alternate if one appears before an earlier pid of the same program has its last row.
    keys = [writer.split("\t", 2) for writer in encoded.dictionary.to_pylist()]
    last_rows: dict[str, dict[str, int]] = {}  # by host and program
    concurrent = set()
    for code, (host, program, _) in enumerate(keys):
        last_so_far = last_rows.setdefault(host, {}).get(program, -1)
        if last_so_far > first[code]:
            concurrent.add((host, program))
        last_rows[host][program] = max(last[code], last_so_far)

    names = []
    for host, program, pid in keys:
        name = host
        if len(last_rows[host]) > 1:
            name += f"-{program}"
        if (host, program) in concurrent:
            name += f"-{pid}"
        names.append(name)
    return pa.array(names, pa.large_string()).take(encoded.indices)


def _as_file_names(sources: Sequence[str]) -> list[str]:
    """Makes distinct names without the dots and slashes at which a file's name would be cut."""
    names = [re.sub(r"[^\w@-]+", "-", source).strip("-") for source in sources]
    if len(set(names)) == len(names):
        return names
    return [f"{name}-{k}" for k, name in enumerate(names, 1)]


def _without_escapes(texts: pa.Array, *, is_syslog: bool) -> pa.Array:
    """Removes the escape sequences that a wrapper had quoted, or cut in two."""
    contents, _ = bytes_of(texts)
    if count_of(b"\x1b", contents.data):
        texts = pc.replace_substring_regex(texts, SEQUENCE, "")
    if is_syslog and count_of(b"#", contents.data):
        texts = pc.replace_substring_regex(texts, IN_SYSLOG, "")
    return texts


def _split_messages(lines: UnwrappedLines) -> UnwrappedLines:
    """Turns strings from JSON into lines."""
    pieces = pc.split_pattern(pc.replace_substring_regex(lines.texts, r"\r?\n$", ""), "\n")
    return replace(lines.take(numbers_of(pc.list_parent_indices(pieces))), texts=pieces.flatten())


def _with_times(lines: UnwrappedLines) -> pa.Array:
    """Puts the time before each line, or into it if it is a JSON object."""
    in_front = concatenate(lines.times, " ", lines.texts)
    inside = concatenate('{"time":"', lines.times, '",', pc.utf8_slice_codeunits(lines.texts, 1))
    return pc.coalesce(
        pc.if_else(pc.match_substring_regex(lines.texts, r'^\{ ?"'), inside, in_front), lines.texts
    )
