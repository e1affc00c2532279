"""Removes the wrappers from a file's lines, and splits it into the logs of the containers or hosts that they name.

A line without the wrapper, such as a frame of a stack trace, belongs to the source above it.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable
from tracekit.base.words import listed
from tracekit.errors import TracekitError
from tracekit.formats.captures import extract_groups
from tracekit.formats.text import joined_lines, read_bytes, split_lines, strip_colours
from tracekit.inputs.memory_files import MemoryPath, Origin
from tracekit.inputs.wrappers import NO_BREAK_SPACE, OWN_TIME, SAMPLE, Wrapper, is_pasted, wrapper_of
from tracekit.trace.columns import numbers_of

MAX_LAYERS, MAX_SOURCES = 4, 1000


@immutable
class Lines:
    """A log's lines without some wrappers, with what those said. Sources and times are null where they said nothing."""

    numbers: Int64
    texts: pa.Array
    sources: pa.Array
    times: pa.Array

    def take(self, rows: Int64) -> Lines:
        """Returns some of the lines."""
        return Lines(self.numbers[rows], self.texts.take(rows), self.sources.take(rows), self.times.take(rows))


Fields = dict[str, pa.Array]
"""What a wrapper says about each line: its `text`, and any of `source`, `host`, `program`, `pid`, `time`, `partial`."""


class Unwrapped:
    """The lines of a file without their wrappers.

    Attributes
    ----------
    removed: the wrappers, from the outside in.
    unended_line: the number of a last line that lacks its line feed, or 0.
    sources: the containers, hosts or programs that wrote the lines. A single one goes by the file's name instead.
    """

    def __init__(self, path: Path, encoding: str = "") -> None:
        self.path, data = path, read_bytes(path, encoding)
        self.removed = ["colours"] if b"\x1b[" in data else []
        if is_pasted(data):
            data = data.replace(NO_BREAK_SPACE.encode(), b" ")
            self.removed.append("no-break spaces")
        numbers, texts = split_lines(strip_colours(data))
        # A JSON wrapper that can be read shows that its line is whole.
        is_ended = data.endswith((b"\n", b"\r", b"}")) or not len(numbers)
        self.unended_line = 0 if is_ended else int(numbers[-1])
        unknown = pa.nulls(len(texts), pa.large_string())
        lines = Lines(numbers, texts, unknown, unknown)
        for _ in range(MAX_LAYERS):
            wrapper = wrapper_of([text for text in lines.texts[:SAMPLE].to_pylist() if text.strip()])
            if wrapper is None:
                break
            self.removed.append(wrapper.name)
            lines = _remove(wrapper, lines)
        self.lines = lines
        named = pc.fill_null_backward(pc.fill_null_forward(lines.sources)).fill_null("").dictionary_encode()
        self.sources: list[str] = _as_file_names(named.dictionary.to_pylist()) or [""]
        if len(self.sources) == 1 and path.name != "stdin":  # the containers of several hosts may all be called db-1
            self.sources = [""]
        self.source_codes = numbers_of(named.indices)
        if len(self.sources) > MAX_SOURCES:
            raise TracekitError(
                "TK201", f"the file has lines from more than {MAX_SOURCES:,} containers or programs", at=str(path),
                help="keep only the lines from your system, for example with grep",
            )  # fmt: skip

    def rows_of(self, sources: Sequence[str]) -> Int64:
        """Returns the rows of some sources' lines."""
        return np.flatnonzero(isin(self.source_codes, [self.sources.index(source) for source in sources]))

    def log(self, sources: Sequence[str], *, with_times: bool = False) -> MemoryPath:
        """Returns the lines of some sources as a file. The log of one source is named after it.

        with_times: put the wrapper's time into lines that have none of their own.
        """
        lines = self.lines.take(self.rows_of(sources))
        texts = _with_times(lines) if with_times and self.adds_times else lines.texts
        path = self.path_of(sources)
        origin = Origin(
            self.path.name if path == self.path else f"{path.name} in {self.path.name}", [self.path.name],
            np.zeros(len(texts), np.int64), lines.numbers, f"removed from each line: {listed(self.removed)}",
            is_unwrapped=True,
        )  # fmt: skip
        text = joined_lines(texts)
        is_unended = len(texts) > 0 and lines.numbers[-1] == self.unended_line
        return MemoryPath.of_file(path, text.removesuffix(b"\n") if is_unended else text, origin)

    def path_of(self, sources: Sequence[str]) -> Path:
        """Returns the path of the `log` of some sources."""
        return self.path / sources[0] if len(sources) == 1 and sources[0] else self.path

    @cached_property
    def adds_times(self) -> bool:
        """Whether the wrapper has times, and most lines have none of their own."""
        some = self.lines.texts.take(np.arange(0, len(self.source_codes), len(self.source_codes) // SAMPLE + 1))
        with_own = numbers_of(pc.match_substring_regex(some, OWN_TIME)).sum()
        return bool(self.lines.times.null_count < len(self.source_codes) and 4 * with_own < len(some))


def _remove(wrapper: Wrapper, lines: Lines) -> Lines:
    fields = _from_json(wrapper.keys, lines.texts) if wrapper.keys else _from_prefix(wrapper.start, lines.texts)
    sources = fields.get("source") if "host" not in fields else _name_programs(fields)
    if sources is not None and lines.sources.null_count < len(sources):  # the outer wrapper knows better
        sources = None
    lines = Lines(
        lines.numbers,
        fields["text"],
        lines.sources if sources is None else sources,
        pc.coalesce(fields["time"], lines.times) if "time" in fields else lines.times,
    )
    if "partial" in fields:
        lines = _join_pieces(lines, numbers_of(fields["partial"].is_valid()))
    return _split_at_feeds(lines) if wrapper.keys else lines


def _from_prefix(start: str, texts: pa.Array) -> Fields:
    fields = {"text": pc.replace_substring_regex(texts, start, "", max_replacements=1)}
    if names := list(re.compile(start).groupindex):
        captures = extract_groups(texts, start)
        for position, name in enumerate(names):
            cells = pc.struct_field(captures, [position])
            fields[name] = pc.if_else(pc.equal(cells, ""), None, cells)
    return fields


def _from_json(keys: dict[str, tuple[str, ...]], texts: pa.Array) -> Fields:
    from tracekit.mappings.rows import json_strings

    fields = {name: pc.coalesce(*json_strings(texts, pointers)) for name, pointers in keys.items()}
    if "host" in fields:  # journald counts microseconds, and writes a message with control characters as its bytes
        is_number = pc.match_substring_regex(fields["time"], r"^\d{1,17}$")
        micros = pc.if_else(is_number, fields["time"], None).cast(pa.int64()).cast(pa.timestamp("us"))
        fields["time"] = _concatenate(pc.replace_substring(micros.cast(pa.large_string()), " ", "T"), "Z")
        fields["text"] = _from_byte_lists(fields["text"], pc.match_substring_regex(texts, r'"MESSAGE" ?: ?\['))
    else:  # Docker cuts a long line into pieces of 16 KiB, of which only the last has a line feed
        is_piece = pc.and_(
            pc.greater_equal(pc.binary_length(fields["text"]), 1 << 14), pc.invert(pc.ends_with(fields["text"], "\n"))
        )
        fields["partial"] = pc.if_else(is_piece, fields["text"], None)
    fields["text"] = pc.coalesce(pc.replace_substring_regex(fields["text"], r"\x1b\[[0-9;]*m|\r?\n$", ""), texts)
    return fields


def _from_byte_lists(texts: pa.Array, are_lists: pa.Array) -> pa.Array:
    lists = texts.filter(are_lists).fill_null("").to_pylist()
    decoded = [bytes(int(n) % 256 for n in re.findall(r"\d{1,3}", text)).decode("utf-8", "replace") for text in lists]
    return pc.replace_with_mask(texts, are_lists, pa.array(decoded, texts.type))


def _name_programs(fields: Fields) -> pa.Array:
    """Names each line's writer by its host, with the program and the pid only where they are needed.

    A new pid is a restart of the same program, unless the lines of two pids alternate.
    """
    parts = [fields.get(name, fields["host"]).fill_null("") for name in ("host", "program", "pid")]
    writers = pc.if_else(fields["program"].is_valid(), _concatenate(parts[0], "\t", parts[1], "\t", parts[2]), None)
    encoded = writers.dictionary_encode()
    codes, rows = numbers_of(encoded.indices.fill_null(len(encoded.dictionary))), np.arange(len(writers))
    first, last = np.zeros((2, len(encoded.dictionary) + 1), np.int64)
    first[codes[::-1]], last[codes] = rows[::-1], rows
    keys = [writer.split("\t", 2) for writer in encoded.dictionary.to_pylist()]
    ends: dict[str, dict[str, int]] = {}
    concurrent = set()
    for code, (host, program, _) in enumerate(keys):
        if ends.setdefault(host, {}).get(program, -1) > first[code]:
            concurrent.add((host, program))
        ends[host][program] = max(last[code], ends[host].get(program, -1))
    names = [
        "-".join([host, *([program] if len(ends[host]) > 1 else []), *([pid] if (host, program) in concurrent else [])])
        for host, program, pid in keys
    ]
    return pa.array(names, pa.large_string()).take(encoded.indices)


def _as_file_names(sources: Sequence[str]) -> list[str]:
    """Makes distinct names without the dots and slashes at which a file's name would be cut."""
    names = [re.sub(r"[^\w@-]+", "-", source).strip("-") for source in sources]
    return names if len(set(names)) == len(names) else [f"{name}-{k}" for k, name in enumerate(names, 1)]


def _join_pieces(lines: Lines, continues: Bool) -> Lines:
    """Appends to each piece of a long line the pieces that follow it."""
    if not continues.any():
        return lines
    starts = np.flatnonzero(np.append(True, ~continues[:-1]))
    pieces = pa.LargeListArray.from_arrays(np.append(starts, len(continues)), lines.texts)
    return replace(lines.take(starts), texts=pc.binary_join(pieces, pa.scalar("", pa.large_string())))


def _split_at_feeds(lines: Lines) -> Lines:
    pieces = pc.split_pattern(lines.texts, "\n")
    return replace(lines.take(numbers_of(pc.list_parent_indices(pieces))), texts=pieces.flatten())


def _with_times(lines: Lines) -> pa.Array:
    """Puts the time before each line, or into it if it is a JSON object."""
    in_front = _concatenate(lines.times, " ", lines.texts)
    inside = _concatenate('{"time":"', lines.times, '",', pc.utf8_slice_codeunits(lines.texts, 1))
    return pc.coalesce(pc.if_else(pc.match_substring_regex(lines.texts, r'^\{ ?"'), inside, in_front), lines.texts)


def _concatenate(*parts: pa.Array | str) -> pa.Array:
    typed = (pa.scalar(part, pa.large_string()) if isinstance(part, str) else part for part in (*parts, ""))
    return pc.binary_join_element_wise(*typed)
