"""Jepsen's histories in chunks, as maps or as lines.

The start of a history shows whether it is an excerpt and what the store held. That is judged once,
on its first lines.
"""

import re
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path

import numpy as np

from tracekit.base.statements import Assumed, Key, code_of, key_of
from tracekit.inputs.chunked.adapter import Adapter, Reading
from tracekit.inputs.chunked.raw import RawChunk
from tracekit.inputs.chunked.totals import statement_from, statement_to_json
from tracekit.inputs.open.memory_files import MemoryPath, Tree
from tracekit.inputs.open.text import head_of
from tracekit.inputs.parse.lines import after_last_line
from tracekit.inputs.read.chunk_scope import ChunkScope, not_in_chunks
from tracekit.inputs.read.formats.jepsen import history, log, scan
from tracekit.inputs.read.formats.jepsen.store import log_beside
from tracekit.trace.columns import matching
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import Trace, event_lines

OPENING = 1 << 15
"""A shorter history is read again from its start with each raw chunk, since a few lines say too
little about it."""
MAX_PREAMBLE = 2000
"""This many lines before the first operation are kept. They describe the test, or open the list of
operations."""


class Maps(Adapter):
    """Histories with a map on each line, in EDN or JSON."""

    def __init__(self, path: Path) -> None:
        self.path = path

    @cached_property
    def _neighbours(self) -> Tree:
        """The start of the test's log, fetched once as the path may not be on this machine."""
        beside = log_beside(self.path)
        return {} if beside is None else MemoryPath.of_file(beside, head_of(beside)).tree

    def chunk_end(self, data: bytes, context: bytes) -> int:
        """Splits after an operation, so an ellipsis is read with the operations on both sides."""
        return scan.after_last_operation(data)

    def is_record(self, line: bytes) -> bool:
        """A map may have several lines."""
        return scan.is_operation(line)

    def is_inert(self, line: bytes) -> bool:
        """Brackets and marks may open a form."""
        return re.search(rb'["{}()\[\]#]', line) is None

    def read(self, file: Path, raw: RawChunk, scope: ChunkScope) -> Reading:
        """Waits until the values show whether they are pairs of jepsen.independent."""
        if isinstance(file, MemoryPath):
            file.tree = {**self._neighbours, **file.tree}
        trace = self._history(file, scope)
        if any(claim.startswith("partition.") for claim in trace.run.claims or ()):
            scope.require_whole("a history of the kafka workload")
        lines = event_lines(trace)
        is_opening = scope.is_start and len(raw.text) < OPENING
        if is_opening:
            scope.keep += range(1, raw.lines + 1)
        elif len(lines):
            scope.keep += range(1, min(self._end_of_preamble(lines, raw), MAX_PREAMBLE))
        return Reading(
            trace,
            lines,
            is_provisional=is_opening and _may_be_pairs(trace),
            finish=partial(_finish, scope),
        )

    def _history(self, file: Path, scope: ChunkScope) -> Trace:
        return history.read_chunk(file, scope)

    def _end_of_preamble(self, lines: np.ndarray, raw: RawChunk) -> int:
        """A list's opening bracket may share a line with the first map, which may span lines."""
        first_line = raw.bytes_of(lines[0]).lstrip(b"[( ")
        if self.is_record(first_line):
            return int(lines[0]) + 1
        return int(lines[:2][-1])


class OperationLines(Maps):
    """Histories with an operation on each line, among other output."""

    def chunk_end(self, data: bytes, context: bytes) -> int:
        """Splits after an operation, so the test's setup and results each stay in one raw chunk."""
        end = after_last_line(data)
        while end:
            start = data.rfind(b"\n", 0, end - 1) + 1
            if log.is_operation(data[start:end]):
                break
            end = start
        return end

    def is_record(self, line: bytes) -> bool:
        """Every line stands alone."""
        return True

    def is_inert(self, line: bytes) -> bool:
        """Every line stands alone."""
        return True

    def _history(self, file: Path, scope: ChunkScope) -> Trace:
        first, *others = log.read_chunk(file, scope)
        if others:
            raise not_in_chunks(
                scope.at, "several tests in one file", "name the history.edn of one test"
            )
        return first


def _may_be_pairs(trace: Trace) -> bool:
    """Whether all values look like ``[key value]``, and no read or cas has settled that yet."""
    f = trace.get("f")
    value = trace.get("value")
    if f is None or value is None or value.texts is None:
        return False
    if "key" in trace or "txn" in trace or f.code("cas") >= 0:
        return False
    if not value.filled.any():
        return False
    is_pair = matching(value.texts, r"^\[[^\[\]{},]+,.*\]$")
    return bool(is_pair[value.array[value.filled]].all())


def _is_about_start(statement: str) -> bool:
    return code_of(statement) == Assumed.INITIAL_VALUE or key_of(statement) == Key.ABSENT_EVENTS


def _names_test(statement: str) -> bool:
    return code_of(statement) == Assumed.MODEL and not isinstance(statement, Guess)


def _finish(scope: ChunkScope, chunk: Trace) -> Trace:
    """Notes what the start of the history shows, or applies that to a later chunk."""
    memory = scope.memory
    run = chunk.run
    if scope.is_start:
        statements = list(filter(_is_about_start, chunk.inferred))
        if statements:
            statements += [
                s for s in chunk.inferred if code_of(s) == Assumed.MODEL and not _names_test(s)
            ]
        is_own_model = bool(statements) or not any(map(_names_test, chunk.inferred))
        memory["start"] = {"model": run.model if is_own_model else None, "late": list(run.coverage)}
        memory["statements"] = list(map(statement_to_json, statements))
        return chunk

    start = memory["start"]
    if start["late"]:
        start["late"] = list(
            dict.fromkeys([*start["late"], *(name for name in chunk.processes if name != NEMESIS)])
        )

    coverage = {name: {"start": False, "end": True} for name in start["late"]}
    return replace(
        chunk,
        run=replace(run.inferring(run.model or start["model"]), coverage=coverage),
        inferred=tuple(
            dict.fromkeys([*chunk.inferred, *map(statement_from, memory["statements"])])
        ),
    )
